/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Tests the reader of /proc against this process and its children. */

#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <atf-c.h>
#include <fcntl.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <unistd.h>

#include "host/procfs.h"

static bool
is_same(void *arg, const struct procfs_file *f)
{
	const struct procfs_file *want = arg;

	return f->dev == want->dev && f->ino == want->ino;
}

static bool
uses(pid_t pid, unsigned ways, const char *path)
{
	struct procfs_file want;

	ATF_REQUIRE(procfs_stat(AT_FDCWD, path, &want));
	return procfs_uses(pid, ways, is_same, &want);
}

ATF_TC_WITHOUT_HEAD(fields);
ATF_TC_BODY(fields, tc)
{
	char name[32];

	ATF_CHECK_EQ(getppid(), procfs_number(0, "status", "PPid:"));
	ATF_CHECK_EQ(-1, procfs_number(0, "status", "Absent:"));
	ATF_CHECK(procfs_command(getpid(), name, sizeof(name)));
	ATF_CHECK(name[0] != '\0' && strchr(name, '\n') == NULL);
	ATF_CHECK(!procfs_command(-1, name, sizeof(name)) && name[0] == '\0');
}

ATF_TC_WITHOUT_HEAD(files);
ATF_TC_BODY(files, tc)
{
	int fd = open("file", O_RDWR | O_CREAT, 0600);

	ATF_CHECK(uses(getpid(), USES_FDS, "file"));
	ATF_CHECK(uses(getpid(), USES_CWD, "."));
	ATF_CHECK(!uses(getpid(), USES_CWD | USES_MAPS, "file"));
	ATF_REQUIRE(mmap(NULL, 1, PROT_READ, MAP_SHARED, fd, 0) != MAP_FAILED);
	close(fd);
	ATF_CHECK(!uses(getpid(), USES_FDS, "file"));
	if (geteuid() == 0)
		ATF_CHECK(uses(getpid(), USES_MAPS, "file"));
}

static void *
wait_forever(void *arg)
{
	for (;;)
		pause();
	return arg;
}

ATF_TC_WITHOUT_HEAD(first_thread_exited);
ATF_TC_BODY(first_thread_exited, tc)
{
	int fd = open("file", O_RDWR | O_CREAT, 0600);
	struct procfs_file root;
	pid_t pid = fork();
	pthread_t thread;
	char link[64];

	ATF_REQUIRE(fd != -1 && pid != -1);
	if (pid == 0) {
		if (pthread_create(&thread, NULL, wait_forever, NULL) != 0)
			_exit(1);
		pthread_exit(NULL);
	}
	snprintf(link, sizeof(link), "/proc/%d/root", (int)pid);
	while (procfs_stat(AT_FDCWD, link, &root))
		sched_yield();
	ATF_CHECK(uses(pid, USES_FDS, "file"));
	kill(pid, SIGKILL);
	(void)waitpid(pid, NULL, 0);
}

ATF_TC(mounts);
ATF_TC_HEAD(mounts, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(mounts, tc)
{
	const char *const odd = "a - b\\040\t\n,user_id=0,";
	struct procfs_mount m = { 0 };
	struct procfs_volume v;
	char dir[PATH_MAX], options[128];
	int fuse = open("/dev/fuse", O_RDWR);
	unsigned found = 0;

	if (fuse == -1 || unshare(CLONE_NEWNS) == -1)
		atf_tc_skip("needs /dev/fuse and a mount namespace");
	ATF_REQUIRE_EQ(0, mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL));
	ATF_REQUIRE(mkdir(odd, 0700) == 0 && realpath(odd, dir) != NULL);
	snprintf(options, sizeof(options),
	    "fd=%d,rootmode=40000,user_id=1,group_id=0", fuse);
	ATF_REQUIRE_EQ(0, mount(odd, dir, "fuse.gfs", 0, options));
	while (procfs_next_mount(&m))
		found += strcmp(m.dir, dir) == 0;
	ATF_CHECK_EQ(1, found);
	ATF_CHECK(!procfs_find_volume(dir, VOLUME_GFS | VOLUME_KERNEL, NULL));
	ATF_REQUIRE(procfs_find_volume(dir, VOLUME_USER_GFS, &v));
	ATF_CHECK_STREQ(odd, v.source);
	close(fuse);
	ATF_CHECK_EQ(0, umount2(dir, MNT_DETACH));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, fields);
	ATF_TP_ADD_TC(tp, files);
	ATF_TP_ADD_TC(tp, first_thread_exited);
	ATF_TP_ADD_TC(tp, mounts);
	return atf_no_error();
}
