/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests the configuration history: the last 50 revisions are kept byte for byte
 * and in order, also across a restart; an uncommitted text is not a revision.
 */

#include <sys/stat.h>

#include <atf-c.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/file.h"
#include "reload/revisions.h"

static struct revisions r;

static void
add(const char *who, const char *text)
{
	ATF_REQUIRE_EQ(0, revisions_pend(&r, who, text, strlen(text)));
	ATF_REQUIRE_EQ(0, revisions_take(&r, 0, 0));
	revisions_written(&r);
}

static void
check_text(const struct revision_file *v, const char *want)
{
	size_t len;
	char *text = revisions_text(&r, v, &len);

	ATF_REQUIRE(text != NULL);
	ATF_REQUIRE_EQ(strlen(want), len);
	ATF_CHECK(memcmp(want, text, len) == 0);
	free(text);
}

ATF_TC_WITHOUT_HEAD(kept);
ATF_TC_BODY(kept, tc)
{
	const struct revision_file *v;
	struct stat st;

	ATF_REQUIRE_EQ(0, revisions_open(&r, "./state"));
	ATF_CHECK(revisions_last(&r) == NULL);
	add("root on alpha", "# one\r\ncluster: demo\n");
	add("a signal on\talpha", "no line end");
	ATF_REQUIRE_EQ(0, stat("config", &st));
	ATF_CHECK_EQ(0700, st.st_mode & 07777);
	ATF_REQUIRE_EQ(0, revisions_open(&r, "./state"));
	ATF_REQUIRE_EQ(2, r.n);
	v = revisions_find(&r, 1);
	ATF_REQUIRE(v != NULL);
	ATF_CHECK_STREQ("root on alpha", v->who);
	check_text(v, "# one\r\ncluster: demo\n");
	v = revisions_last(&r);
	ATF_CHECK_EQ(2, v->number);
	ATF_CHECK_STREQ("a signal on?alpha", v->who);
	ATF_CHECK(v->when > 1700000000);
	check_text(v, "no line end");
	ATF_CHECK(revisions_find(&r, 3) == NULL);
}

/* The author's name must not be able to inject configuration lines. */
ATF_TC_WITHOUT_HEAD(author_injection);
ATF_TC_BODY(author_injection, tc)
{
	ATF_REQUIRE_EQ(0, revisions_open(&r, "./state"));
	add("root\ncontrol: {admin_group: users} #", "cluster: demo\n");
	check_text(revisions_last(&r), "cluster: demo\n");
	ATF_CHECK_STREQ("root?control: {admin_group: users} #",
	    revisions_last(&r)->who);
}

/* After a crash between any two steps, exactly one revision is current. */
ATF_TC_WITHOUT_HEAD(crash_safety);
ATF_TC_BODY(crash_safety, tc)
{
	ATF_REQUIRE_EQ(0, revisions_open(&r, "state"));
	add("a start", "one");
	ATF_REQUIRE_EQ(0, revisions_pend(&r, "alpha", "two", 3));
	ATF_REQUIRE_EQ(0, revisions_open(&r, "state"));
	ATF_CHECK_EQ(1, revisions_last(&r)->number);
	ATF_REQUIRE_EQ(0, revisions_take(&r, 4711, 3));
	ATF_REQUIRE_EQ(0, revisions_open(&r, "state"));
	ATF_CHECK_EQ(2, revisions_last(&r)->number);
	ATF_CHECK_EQ(4711, revisions_last(&r)->epoch);
	ATF_CHECK_EQ(3, revisions_last(&r)->agreed);
	ATF_CHECK(revisions_last(&r)->begun);
	check_text(revisions_last(&r), "two");
	revisions_written(&r);
	ATF_REQUIRE_EQ(0, revisions_open(&r, "state"));
	ATF_CHECK(!revisions_last(&r)->begun);
	check_text(revisions_last(&r), "two");
	ATF_REQUIRE_EQ(0, revisions_pend(&r, "alpha", "three", 5));
	revisions_drop(&r);
	ATF_CHECK_EQ(-1, revisions_take(&r, 0, 0));
}

ATF_TC_WITHOUT_HEAD(the_last_50);
ATF_TC_BODY(the_last_50, tc)
{
	char text[16];
	unsigned i;

	ATF_REQUIRE_EQ(0, revisions_open(&r, "state"));
	for (i = 1; i <= 53; i++) {
		snprintf(text, sizeof(text), "text %u", i);
		add("root", text);
	}
	ATF_REQUIRE_EQ(0, revisions_open(&r, "state"));
	ATF_CHECK_EQ(50, r.n);
	ATF_CHECK(revisions_find(&r, 3) == NULL);
	check_text(revisions_find(&r, 4), "text 4");
	ATF_CHECK_EQ(53, revisions_last(&r)->number);
	ATF_CHECK_EQ(-1, access("config/3.0.0", F_OK));
}

/* Replacing the file preserves its mode and a symbolic link to it. */
ATF_TC_WITHOUT_HEAD(keeps_mode_and_link);
ATF_TC_BODY(keeps_mode_and_link, tc)
{
	struct stat st;
	int fd;

	ATF_REQUIRE_EQ(0, mkdir("real", 0755));
	fd = open("real/c.yaml", O_CREAT | O_WRONLY, 0644);
	ATF_REQUIRE(fd != -1 && fchmod(fd, 0640) == 0);
	close(fd);
	ATF_REQUIRE_EQ(0, symlink("real/c.yaml", "c.yaml"));
	ATF_REQUIRE_EQ(0, file_replace_like("c.yaml", "text", 4));
	ATF_REQUIRE_EQ(0, lstat("c.yaml", &st));
	ATF_CHECK(S_ISLNK(st.st_mode));
	ATF_REQUIRE_EQ(0, stat("real/c.yaml", &st));
	ATF_CHECK_EQ(0640, st.st_mode & 07777);
	ATF_CHECK_EQ(4, st.st_size);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, kept);
	ATF_TP_ADD_TC(tp, author_injection);
	ATF_TP_ADD_TC(tp, crash_safety);
	ATF_TP_ADD_TC(tp, the_last_50);
	ATF_TP_ADD_TC(tp, keeps_mode_and_link);
	return atf_no_error();
}
