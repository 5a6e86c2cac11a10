/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that the parent keeps only processes that are mounts, learns of
 * their end, stops them, and never touches anybody else.
 */

#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/wait.h>

#include <linux/magic.h>

#include <atf-c.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "volumes/mounts.h"

#define SECOND UINT64_C(1000000)

static struct loop *loop;
static struct mounts *mounts;
static unsigned gone;

static void
all_gone(void *arg)
{
	gone++;
}

static void
tick(void *arg)
{
}

static void
setup(void)
{
	log_init("test", true, false);
	loop = loop_new();
	ATF_REQUIRE(loop != NULL);
	mounts = mounts_new(loop, all_gone, NULL);
}

static void
until_gone(unsigned want)
{
	uint64_t end = clock_boot_us() + 30 * SECOND;
	struct loop_timer *t = loop_timer_new(loop, tick, NULL);

	while (gone < want) {
		ATF_REQUIRE(clock_boot_us() < end);
		loop_timer_set(t, 10000);
		loop_once(loop);
	}
	loop_timer_free(t);
}

/* A copy of a program under another name and mode. */
static void
copy(const char *program, const char *name, mode_t mode)
{
	char buf[65536];
	ssize_t n;
	int in, out;

	in = open(program, O_RDONLY);
	out = open(name, O_WRONLY | O_CREAT | O_TRUNC, 0755);
	ATF_REQUIRE(in != -1 && out != -1);
	while ((n = read(in, buf, sizeof(buf))) > 0)
		ATF_REQUIRE_EQ(n, write(out, buf, (size_t)n));
	close(in);
	ATF_REQUIRE_EQ(0, fchmod(out, mode));
	close(out);
}

static void
copy_sleep(const char *name, mode_t mode)
{
	copy("/bin/sleep", name, mode);
}

/* Runs a program; returns once it has replaced this one. */
static pid_t
start_with(const char *path, const char *arg, const char *more)
{
	int sync[2];
	char c;
	pid_t pid;

	ATF_REQUIRE_EQ(0, pipe2(sync, O_CLOEXEC));
	pid = fork();
	ATF_REQUIRE(pid != -1);
	if (pid == 0) {
		execl(path, path, arg, more, (char *)NULL);
		_exit(1);
	}
	close(sync[1]);
	/* The pipe closes when the program is executed. */
	ATF_REQUIRE_EQ(0, read(sync[0], &c, 1));
	close(sync[0]);
	return pid;
}

static pid_t
start(const char *path)
{
	return start_with(path, "1000", NULL);
}

ATF_TC(kept_and_killed);
ATF_TC_HEAD(kept_and_killed, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(kept_and_killed, tc)
{
	pid_t a, b;
	int status;

	setup();
	copy_sleep("mount.gfs", 0755);
	a = start("./mount.gfs");
	b = start("./mount.gfs");
	ATF_REQUIRE_EQ(0, mounts_add(mounts, a, "data", "/srv/data"));
	ATF_REQUIRE_EQ(0, mounts_add(mounts, b, "more", "/srv/more"));
	ATF_CHECK_EQ(2, mounts_count(mounts));
	mounts_signal(mounts, SIGTERM, "test");
	until_gone(1);
	ATF_CHECK_EQ(0, mounts_count(mounts));
	ATF_CHECK_EQ(1, gone);
	ATF_REQUIRE_EQ(a, waitpid(a, &status, 0));
	ATF_CHECK(WIFSIGNALED(status) && WTERMSIG(status) == SIGTERM);
	ATF_REQUIRE_EQ(b, waitpid(b, &status, 0));
	ATF_CHECK(WIFSIGNALED(status) && WTERMSIG(status) == SIGTERM);
	mounts_free(mounts);
}

ATF_TC(upgraded);
ATF_TC_HEAD(upgraded, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(upgraded, tc)
{
	pid_t a;

	setup();
	copy_sleep("mount.gfs", 0755);
	a = start("./mount.gfs");
	/* Its file is replaced while it runs. */
	ATF_REQUIRE_EQ(0, unlink("mount.gfs"));
	ATF_REQUIRE_EQ(0, mounts_add(mounts, a, "data", "/srv/data"));
	mounts_signal(mounts, SIGKILL, "test");
	until_gone(1);
	ATF_REQUIRE_EQ(a, waitpid(a, NULL, 0));
	mounts_free(mounts);
}

ATF_TC(waited_for);
ATF_TC_HEAD(waited_for, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
	atf_tc_set_md_var(tc, "descr",
	    "one that writes is waited for, one that does nothing is not");
}
ATF_TC_BODY(waited_for, tc)
{
	uint64_t end = clock_boot_us() + 60 * SECOND;
	struct loop_timer *t;
	char text[256];
	pid_t busy, idle;
	struct statfs fs;
	int status;

	if (statfs(".", &fs) == 0 && fs.f_type == TMPFS_MAGIC)
		atf_tc_skip("writes to tmpfs are not counted: set TMPDIR");
	setup();
	copy("/bin/sh", "mount.gfs", 0755);
	busy = start_with("./mount.gfs", "-c",
	    "trap '' TERM; echo >ready; while :; do echo more >file; done");
	idle = start_with("./mount.gfs", "-c",
	    "trap '' TERM; echo >still; kill -STOP $$");
	while (access("ready", F_OK) == -1 || access("still", F_OK) == -1)
		ATF_REQUIRE(clock_boot_us() < end);
	ATF_REQUIRE_EQ(0, mounts_add(mounts, busy, "data", "/srv/data"));
	ATF_REQUIRE_EQ(0, mounts_add(mounts, idle, "more", "/srv/more"));
	mounts_signal(mounts, SIGTERM, "test");
	t = loop_timer_new(loop, tick, NULL);
	while (mounts_count(mounts) == 2) {
		ATF_REQUIRE(clock_boot_us() < end);
		mounts_tend(mounts, 3 * SECOND, text, sizeof(text));
		loop_timer_set(t, 10000);
		loop_once(loop);
	}
	ATF_REQUIRE_EQ(idle, waitpid(idle, &status, 0));
	ATF_CHECK(WIFSIGNALED(status) && WTERMSIG(status) == SIGKILL);
	mounts_tend(mounts, 3 * SECOND, text, sizeof(text));
	ATF_CHECK_MATCH("waiting for 1 mount .*/srv/data.* to write", text);
	ATF_CHECK_EQ(0, waitpid(busy, NULL, WNOHANG));
	mounts_signal(mounts, SIGKILL, "test");
	until_gone(1);
	ATF_REQUIRE_EQ(busy, waitpid(busy, NULL, 0));
	loop_timer_free(t);
	mounts_free(mounts);
}

static void
refused(pid_t pid, int error)
{
	ATF_CHECK_EQ(-1, mounts_add(mounts, pid, "data", "/srv/data"));
	ATF_CHECK_EQ_MSG(error, errno, "%s", strerror(errno));
	ATF_CHECK_EQ(0, mounts_count(mounts));
}

ATF_TC(others_are_refused);
ATF_TC_HEAD(others_are_refused, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(others_are_refused, tc)
{
	pid_t pid;

	setup();
	refused(getpid(), EPERM);
	copy_sleep("other", 0755);
	pid = start("./other");
	refused(pid, EPERM);
	mounts_signal(mounts, SIGKILL, "test");
	ATF_CHECK_EQ(0, waitpid(pid, NULL, WNOHANG));
	kill(pid, SIGKILL);
	ATF_REQUIRE_EQ(pid, waitpid(pid, NULL, 0));
	refused(pid, ESRCH);

	/* The right name, but anybody could have written it. */
	copy_sleep("mount.gfs", 0777);
	pid = start("./mount.gfs");
	refused(pid, EPERM);
	kill(pid, SIGKILL);
	ATF_REQUIRE_EQ(pid, waitpid(pid, NULL, 0));
	ATF_CHECK_EQ(0, gone);
	mounts_free(mounts);
}

/* Is a mount.gfs with this owner, group and mode accepted? */
static bool
accepted(uid_t uid, gid_t gid, mode_t mode)
{
	char path[PATH_MAX];
	pid_t pid;
	bool ok;

	copy_sleep("mount.gfs", mode);
	ATF_REQUIRE_EQ(0, chown("mount.gfs", uid, gid));
	pid = start("./mount.gfs");
	ok = mounts_program(pid, path, sizeof(path)) == 0;
	kill(pid, SIGKILL);
	ATF_REQUIRE_EQ(pid, waitpid(pid, NULL, 0));
	ATF_REQUIRE_EQ(0, unlink("mount.gfs"));
	return ok;
}

static void
give(const char *path, uid_t id, mode_t mode)
{
	ATF_REQUIRE_EQ(0, chown(path, id, id));
	ATF_REQUIRE_EQ(0, chmod(path, mode));
}

/* A copy of this program, sbin/daemon, runs the case and changes its owner. */
ATF_TC(built_by_a_user);
ATF_TC_HEAD(built_by_a_user, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(built_by_a_user, tc)
{
	int status;
	pid_t pid;

	if (mkdir("sbin", 0755) == 0) {
		copy("/proc/self/exe", "sbin/daemon", 0755);
		pid = start_with("sbin/daemon", "built_by_a_user", NULL);
		ATF_REQUIRE_EQ(pid, waitpid(pid, &status, 0));
		ATF_REQUIRE_EQ(0, status);
		return;
	}
	ATF_CHECK(accepted(0, 0, 0755));
	ATF_CHECK(!accepted(4711, 4711, 0755));
	ATF_CHECK(!accepted(0, 0, 0775));

	give("sbin/daemon", 4711, 0755);
	ATF_CHECK(accepted(4711, 4711, 0755));
	ATF_CHECK(accepted(0, 0, 0755));
	ATF_CHECK(!accepted(4712, 4711, 0755));
	ATF_CHECK(!accepted(4711, 4711, 0775));

	/* The user has umask 002, and root has linked the daemon again. */
	give("sbin/daemon", 0, 0755);
	give("sbin", 4711, 0775);
	ATF_CHECK(accepted(4711, 4711, 0775));
	ATF_CHECK(!accepted(4711, 4712, 0775));
	ATF_CHECK(!accepted(4711, 4711, 0777));
	give("sbin", 4711, 01775);
	ATF_CHECK(!accepted(4711, 4711, 0775));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, kept_and_killed);
	ATF_TP_ADD_TC(tp, upgraded);
	ATF_TP_ADD_TC(tp, waited_for);
	ATF_TP_ADD_TC(tp, others_are_refused);
	ATF_TP_ADD_TC(tp, built_by_a_user);
	return atf_no_error();
}
