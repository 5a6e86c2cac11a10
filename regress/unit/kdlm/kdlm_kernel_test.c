/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that the kernel's DLM is left alone, with an explanation, if it is
 * missing, in use, or controlled by another daemon; and that uevents are parsed
 * correctly or rejected.
 */

#include <sys/stat.h>

#include <atf-c.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "kdlm/kernel.h"

static void
put(const char *path, const char *text)
{
	FILE *f = fopen(path, "w");

	ATF_REQUIRE(f != NULL);
	ATF_REQUIRE(fputs(text, f) >= 0);
	ATF_REQUIRE_EQ(0, fclose(f));
}

/* Returns why the DLM in our mock sys and proc trees is unusable, or "". */
static const char *
why(void)
{
	static char text[512];

	return kernel_usable("sys", "proc", text, sizeof(text)) ? "" : text;
}

ATF_TC_WITHOUT_HEAD(refused);
ATF_TC_BODY(refused, tc)
{
	char text[512];

	mkdir("proc", 0755);
	mkdir("proc/self", 0755);
	mkdir("proc/7", 0755);
	mkdir("proc/8", 0755);
	put("proc/7/comm", "corosync\n");
	mkdir("sys", 0755);
	mkdir("sys/kernel", 0755);
	ATF_CHECK(strstr(why(), "modprobe dlm") != NULL);
	mkdir("sys/kernel/dlm", 0755);
	ATF_CHECK(strstr(why(), "mount -t configfs") != NULL);
	mkdir("sys/kernel/config", 0755);
	mkdir("sys/kernel/config/dlm", 0755);
	ATF_CHECK_STREQ("", why());
	ATF_CHECK(!kernel_no_corosync("proc", text, sizeof(text)));
	ATF_CHECK(strstr(text, "corosync runs (process 7)") != NULL);
	put("proc/8/comm", "dlm_controld\n");
	ATF_CHECK(strstr(why(), "(process 8)") != NULL);
	mkdir("sys/kernel/dlm/data", 0755);
	ATF_CHECK(strstr(why(), "the lockspace data,") != NULL);
	/* A lockspace that clusterd-kdlm controls is accepted. */
	put("proc/8/comm", "clusterd-kdlm\n");
	ATF_CHECK_STREQ("", why());
}

/* dlm_controld starts only with a write lock on its pid file. */
ATF_TC_WITHOUT_HEAD(excluded);
ATF_TC_BODY(excluded, tc)
{
	struct flock lock = { .l_type = F_WRLCK, .l_whence = SEEK_SET };
	char text[512];
	int fd;

	ATF_REQUIRE_EQ(0, mkdir("dlm_controld", 0755));
	fd = open("dlm_controld/dlm_controld.pid", O_WRONLY | O_CREAT, 0644);
	ATF_REQUIRE_EQ(0, fcntl(fd, F_SETLK, &lock));
	ATF_CHECK(!kernel_exclude(".", text, sizeof(text)));
	ATF_CHECK(strstr(text, "disable --now dlm") != NULL);
	lock.l_type = F_UNLCK;
	ATF_REQUIRE_EQ(0, fcntl(fd, F_SETLK, &lock));
	ATF_CHECK(kernel_exclude(".", text, sizeof(text)));
	lock.l_type = F_WRLCK;
	ATF_CHECK_ERRNO(EAGAIN, fcntl(fd, F_SETLK, &lock) == -1);
}

#define PARSE(text) uevent_parse(text, sizeof(text), &u)

ATF_TC_WITHOUT_HEAD(events);
ATF_TC_BODY(events, tc)
{
	struct uevent u;
	char text[100];

	ATF_CHECK(
	    PARSE("online@/kernel/dlm/data\0ACTION=online\0LOCKSPACE=data"));
	ATF_CHECK(u.online && !u.withdraws);
	ATF_CHECK_STREQ("data", u.name);
	ATF_CHECK(PARSE("offline@/kernel/dlm/a\0X=\0RELEASE_RECOVER=1"));
	ATF_CHECK(!u.online && u.withdraws);
	ATF_CHECK(PARSE("offline@/kernel/dlm/a\0RELEASE_RECOVER=0"));
	ATF_CHECK(!u.withdraws);
	/* The last value is not terminated. */
	ATF_CHECK(
	    uevent_parse("offline@/kernel/dlm/a\0RELEASE_RECOVER=1", 39, &u));
	ATF_CHECK(!u.withdraws);
	snprintf(text, sizeof(text), "online@/kernel/dlm/%0*d", KD_NAME_MAX, 1);
	ATF_CHECK(PARSE(text));
	snprintf(text, sizeof(text), "online@/kernel/dlm/%0*d", KD_NAME_MAX + 1,
	    1);
	ATF_CHECK(!PARSE(text));
	ATF_CHECK(!PARSE("online@/fs/gfs2/demo:vol"));
	/* gfs2 withdraws from a shared volume. */
	ATF_CHECK(PARSE(
	    "offline@/fs/gfs2/demo:vol\0LOCKTABLE=demo:vol\0LOCKPROTO=lock_dlm"));
	ATF_CHECK(u.volume && !u.online);
	ATF_CHECK_STREQ("demo:vol", u.name);
	ATF_CHECK(!PARSE("offline@/fs/gfs2/sdb\0LOCKPROTO=lock_nolock"));
	ATF_CHECK(!PARSE("change@/kernel/dlm/data"));
	ATF_CHECK(!PARSE("online@/kernel/dlm/"));
	ATF_CHECK(!PARSE("online@/kernel/dlm/../x"));
	ATF_CHECK(!PARSE(""));
	ATF_CHECK(!uevent_parse("online@/kernel/dlm/data", 23, &u));
	ATF_CHECK(!uevent_parse("", 0, &u));
}

/* A plain directory lacks configfs's files, as another kernel's might. */
ATF_TC_WITHOUT_HEAD(other_files);
ATF_TC_BODY(other_files, tc)
{
	const char *path = "";

	mkdir("sys", 0755);
	mkdir("sys/kernel", 0755);
	mkdir("sys/kernel/config", 0755);
	mkdir("sys/kernel/config/dlm", 0755);
	ATF_CHECK_EQ(ENOENT, kernel_begin("sys", "demo", &path));
	ATF_CHECK_STREQ("sys/kernel/config/dlm/cluster/cluster_name", path);
	ATF_CHECK_EQ(0, rmdir("sys/kernel/config/dlm"));
}

ATF_TC_WITHOUT_HEAD(release_recover);
ATF_TC_BODY(release_recover, tc)
{
	static const char file[] =
	    "sys/kernel/config/dlm/cluster/spaces/a/nodes/3/release_recover";
	const struct kd_act a = { .type = KD_DO_RECOVER,
		.name = "a",
		.node = 3 };
	char dir[sizeof(file)];
	const char *at;

	ATF_CHECK_EQ(ENOENT, kernel_begin("sys", "demo", &at));
	for (at = file; (at = strchr(at + 1, '/')) != NULL;) {
		strlcpy(dir, file, (size_t)(at - file) + 1);
		ATF_REQUIRE_EQ(0, mkdir(dir, 0755));
	}
	ATF_CHECK_EQ(ENOENT, kernel_do(&a));
	put(file, "0");
	ATF_CHECK_EQ(0, kernel_do(&a));
	ATF_CHECK(atf_utils_compare_file(file, "1"));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, refused);
	ATF_TP_ADD_TC(tp, excluded);
	ATF_TP_ADD_TC(tp, events);
	ATF_TP_ADD_TC(tp, other_files);
	ATF_TP_ADD_TC(tp, release_recover);
	return atf_no_error();
}
