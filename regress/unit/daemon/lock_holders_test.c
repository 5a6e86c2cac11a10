/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests how the parent tracks programs that hold locks.  A program has released
 * its locks when every copy of its socket is closed, including a child's.  On
 * revocation it is notified, and is killed, with children that inherited the
 * socket, only if it may hold locks and its time is up.  Processes of other
 * users are waited for.  A new daemon finds the previous daemon's holders.
 */

#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>

#include <atf-c.h>
#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "parent/conn_peer.h"
#include "base/log.h"
#include "parent/lock_holders.h"
#include "ipc/writes.h"

#define SECOND	  UINT64_C(1000000)
#define LONG	  (1000 * SECOND)
#define SOME_USER 1234

static struct loop *loop;
static struct lock_holders *programs;
static struct holders_page *page;
static unsigned released, gone;
static int listener = -1;

static void
on_released(void *arg, uint64_t client)
{
	released++;
}

static void
on_gone(void *arg)
{
	gone++;
}

static const struct lock_holders_ops ops = { .let_go = on_released,
	.gone = on_gone };

static void
setup(void)
{
	struct sockaddr_un sun = { .sun_family = AF_UNIX };

	signal(SIGPIPE, SIG_IGN);
	log_init("test", true, false);
	loop = loop_new();
	ATF_REQUIRE(loop != NULL);
	programs = lock_holders_new(loop, "./here", &ops, NULL);
	page = page_open("./here", HOLDERS_FILE, sizeof(*page));
	ATF_REQUIRE(page != NULL);
	strlcpy(sun.sun_path, "control.sock", sizeof(sun.sun_path));
	listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	ATF_REQUIRE_EQ(0, bind(listener, (struct sockaddr *)&sun, sizeof(sun)));
	ATF_REQUIRE_EQ(0, listen(listener, 16));
}

static void
tick(void *arg)
{
}

/* Runs one iteration of the loop. */
static void
run_once(void)
{
	struct loop_timer *t = loop_timer_new(loop, tick, NULL);

	loop_timer_set(t, 1000);
	loop_once(loop);
	loop_timer_free(t);
}

static void
until(const unsigned *count, unsigned want)
{
	uint64_t end = clock_boot_us() + 30 * SECOND;

	while (*count < want) {
		ATF_REQUIRE(clock_boot_us() < end);
		run_once();
	}
}

static int
connect_client(void)
{
	struct sockaddr_un sun = { .sun_family = AF_UNIX };
	int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);

	strlcpy(sun.sun_path, "control.sock", sizeof(sun.sun_path));
	if (connect(fd, (struct sockaddr *)&sun, sizeof(sun)) == -1)
		_exit(2);
	return fd;
}

/* Accepts and registers a client as the engine does; returns its slot. */
static int
add_client(uint64_t client, int *ours)
{
	*ours = accept(listener, NULL, NULL);
	ATF_REQUIRE(*ours != -1);
	return lock_holders_add(programs, client, dup(*ours));
}

/*
 * Starts a program that connects, forks and exits.  The child either exits on
 * EOF or never exits.
 */
static pid_t
forked(bool exits_on_eof)
{
	pid_t pid = fork(), child;
	char c;
	int fd;

	ATF_REQUIRE(pid != -1);
	if (pid != 0)
		return pid;
	fd = connect_client();
	child = fork();
	if (child != 0)
		_exit(0);
	if (exits_on_eof && read(fd, &c, 1) == 0)
		_exit(0);
	for (;;)
		pause();
}

static void
reaped(pid_t pid)
{
	int status;

	ATF_REQUIRE_EQ(pid, waitpid(pid, &status, 0));
	ATF_CHECK(WIFEXITED(status) && WEXITSTATUS(status) == 0);
}

ATF_TC(connection);
ATF_TC_HEAD(connection, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(connection, tc)
{
	int fd, copy, ours, slot, pair[2];

	setup();
	fd = connect_client();
	copy = dup(fd);
	slot = add_client(1, &ours);
	ATF_REQUIRE(slot >= 0);
	ATF_CHECK(page->slot[slot].peer != 0);
	/* Data from the program is for the engine, and is ignored here. */
	ATF_REQUIRE_EQ(1, write(fd, "x", 1));
	run_once();
	close(fd);
	run_once();
	ATF_CHECK_EQ_MSG(0, released, "there is a copy of it");
	close(copy);
	until(&released, 1);
	ATF_CHECK_EQ_MSG(0, gone, "no lock was revoked");
	ATF_CHECK_EQ(0, page->slot[slot].peer);
	/* The engine still owns the slot. */
	(void)connect_client();
	ATF_CHECK(add_client(2, &ours) != slot);
	/* A socket that is not a client's, as a broken engine might pass. */
	ATF_REQUIRE_EQ(0, socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair));
	errno = 0;
	ATF_CHECK_EQ(-1, lock_holders_add(programs, 3, pair[0]));
	ATF_CHECK_EQ(EPERM, errno);
	/* The program has disconnected before it is registered. */
	close(connect_client());
	errno = 0;
	ATF_CHECK_EQ(-1, add_client(4, &ours));
	ATF_CHECK_EQ(EPIPE, errno);
	lock_holders_free(programs);
}

/* holder.3, holder.4 */
ATF_TC(killed);
ATF_TC_HEAD(killed, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(killed, tc)
{
	int slot[3], ours[3];

	setup();
	/* One program exits on EOF, one does not, and one has no locks. */
	reaped(forked(true));
	slot[0] = add_client(1, &ours[0]);
	reaped(forked(false));
	slot[1] = add_client(2, &ours[1]);
	(void)connect_client();
	slot[2] = add_client(3, &ours[2]);
	page->slot[slot[0]].locks = page->slot[slot[1]].locks = 1;
	lock_holders_revoke(programs, 0, LONG);
	until(&released, 2);
	run_once();
	ATF_CHECK_EQ_MSG(2, released, "its time is not over");
	ATF_CHECK_EQ(1, lock_holders_count(programs));
	ATF_CHECK_EQ(0, gone);
	ATF_CHECK(page->slot[slot[1]].peer != 0);
	lock_holders_revoke(programs, 0, 0);
	until(&gone, 1);
	ATF_CHECK_EQ(3, released);
	ATF_CHECK_EQ(0, lock_holders_count(programs));
	lock_holders_free(programs);
}

/* Another user's program has passed its connection to a root process. */
ATF_TC(of_another_user);
ATF_TC_HEAD(of_another_user, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(of_another_user, tc)
{
	pid_t pid;
	int fd, ours, slot;

	setup();
	ATF_REQUIRE_EQ(0, chmod("control.sock", 0666));
	ATF_REQUIRE_EQ(0, chmod(".", 0755));
	ATF_REQUIRE_EQ(0, seteuid(SOME_USER));
	fd = connect_client();
	ATF_REQUIRE_EQ(0, seteuid(0));
	slot = add_client(1, &ours);
	ATF_CHECK_EQ(SOME_USER, page->slot[slot].uid);
	page->slot[slot].locks = 1;
	/* Use a child, so that a wrong kill does not hit the test itself. */
	pid = fork();
	ATF_REQUIRE(pid != -1);
	if (pid == 0)
		for (;;)
			pause();
	close(fd);
	lock_holders_revoke(programs, 0, 0);
	run_once();
	run_once();
	ATF_CHECK_EQ(0, waitpid(pid, NULL, WNOHANG));
	ATF_CHECK_EQ(0, released);
	ATF_REQUIRE_EQ(0, kill(pid, SIGTERM));
	until(&gone, 1);
	lock_holders_free(programs);
}

static void
ignore_owner(void *arg, pid_t pid, int pidfd)
{
}

/* A scan that fails for lack of descriptors must not report "no owners". */
ATF_TC_WITHOUT_HEAD(scan_fails);
ATF_TC_BODY(scan_fails, tc)
{
	struct rlimit all, few;
	unsigned found[3];
	struct stat st;
	int pair[2];

	ATF_REQUIRE_EQ(0, socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair));
	ATF_REQUIRE_EQ(0, fstat(pair[0], &st));
	ATF_REQUIRE_EQ(0, getrlimit(RLIMIT_NOFILE, &all));
	found[0] = conn_owners(st.st_ino, getpid(), ignore_owner, NULL);
	few = all;
	few.rlim_cur = 0;
	ATF_REQUIRE_EQ(0, setrlimit(RLIMIT_NOFILE, &few));
	found[1] = conn_owners(st.st_ino, getpid(), ignore_owner, NULL);
	found[2] = conn_owners(st.st_ino, 0, ignore_owner, NULL);
	ATF_REQUIRE_EQ(0, setrlimit(RLIMIT_NOFILE, &all));
	ATF_CHECK_EQ(1, found[0]);
	ATF_CHECK(found[1] > 0);
	ATF_CHECK(found[2] > 0);
}

static bool
is_zombie(pid_t pid)
{
	char path[64], line[256], *end;
	FILE *f;

	snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
	f = fopen(path, "r");
	ATF_REQUIRE(f != NULL && fgets(line, sizeof(line), f) != NULL);
	fclose(f);
	end = strrchr(line, ')');
	return end != NULL && end[2] == 'Z';
}

static void *
works_on(void *arg)
{
	pause();
	return NULL;
}

/* A program whose first thread has exited while others still run. */
ATF_TC(threads);
ATF_TC_HEAD(threads, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(threads, tc)
{
	pthread_t thread;
	int ours, slot, status;
	pid_t pid;

	setup();
	pid = fork();
	ATF_REQUIRE(pid != -1);
	if (pid == 0) {
		if (pthread_create(&thread, NULL, works_on, NULL) != 0)
			_exit(3);
		(void)connect_client();
		pthread_exit(NULL);
	}
	slot = add_client(1, &ours);
	page->slot[slot].locks = 1;
	while (!is_zombie(pid))
		run_once();
	close(ours);
	lock_holders_free(programs);
	programs = lock_holders_new(loop, "./here", &ops, NULL);
	ATF_REQUIRE_EQ_MSG(1, lock_holders_count(programs),
	    "the program still runs");
	lock_holders_revoke(programs, 0, 0);
	until(&gone, 1);
	ATF_REQUIRE_EQ(pid, waitpid(pid, &status, 0));
	ATF_CHECK(WIFSIGNALED(status));
	lock_holders_free(programs);
}

/* This daemon runs in a container, and the program does not. */
ATF_TC(container);
ATF_TC_HEAD(container, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(container, tc)
{
	int ours, slot;
	pid_t pid;

	setup();
	(void)connect_client();
	if (unshare(CLONE_NEWPID) == -1)
		atf_tc_skip("no PID namespaces here");
	pid = fork();
	ATF_REQUIRE(pid != -1);
	if (pid == 0) {
		slot = add_client(1, &ours);
		/*
		 * A search of /proc would wrongly conclude that it has exited.
		 */
		_exit(page->slot[slot].peer == UINT64_MAX ? 0 : 1);
	}
	reaped(pid);
	lock_holders_free(programs);
}

/* holder.5 */
ATF_TC(earlier_daemon);
ATF_TC_HEAD(earlier_daemon, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(earlier_daemon, tc)
{
	int fd, ours, slot[2];

	setup();
	fd = connect_client();
	slot[0] = add_client(1, &ours);
	close(ours);
	(void)connect_client();
	slot[1] = add_client(2, &ours);
	close(ours);
	page->slot[slot[0]].locks = 1;
	lock_holders_free(programs);
	ATF_CHECK_EQ(0, released);
	programs = lock_holders_new(loop, "./here", &ops, NULL);
	ATF_CHECK_EQ_MSG(1, lock_holders_count(programs), "one had a lock");
	lock_holders_revoke(programs, 0, LONG);
	run_once();
	ATF_CHECK_EQ(0, gone);
	close(fd);
	until(&gone, 1);
	lock_holders_free(programs);
	programs = lock_holders_new(loop, "./here", &ops, NULL);
	ATF_CHECK_EQ(0, lock_holders_count(programs));
	lock_holders_free(programs);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, connection);
	ATF_TP_ADD_TC(tp, killed);
	ATF_TP_ADD_TC(tp, of_another_user);
	ATF_TP_ADD_TC(tp, scan_fails);
	ATF_TP_ADD_TC(tp, threads);
	ATF_TP_ADD_TC(tp, container);
	ATF_TP_ADD_TC(tp, earlier_daemon);
	return atf_no_error();
}
