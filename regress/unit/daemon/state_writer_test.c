/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests the state writer.  It stores the engine's state without the parent,
 * retries a failed write, never reuses an incarnation, and is restarted if it
 * is killed.  The engine does not wait for a history process that has exited.
 * The disk is a pipe: each byte in it makes one write succeed or fail.
 */

#include <sys/wait.h>

#include <atf-c.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "state/state_writer.h"
#include "ipc/msg.h"
#include "ipc/proto.h"

static const struct proc_opts opts = { .user = "nobody", .empty = "." };
static int disk[2];
static struct store store = { .path = "state", .incarnation = 40 };

int
store_write(struct store *s, uint64_t incarnation, const void *blob, size_t len)
{
	char how;

	if (read(s->fd, &how, 1) != 1 || how != 'y') {
		errno = EIO;
		return -1;
	}
	s->incarnation = incarnation;
	s->len = len;
	memmove(s->blob, blob, len);
	return 0;
}

int
store_read(struct store *s)
{
	return 0;
}

void
store_outlived(struct store *s, uint64_t incarnation)
{
	s->outlived = incarnation;
}

uint64_t
store_next(const struct store *s, uint64_t wall_ms, uint16_t low)
{
	return MAX(s->incarnation, s->outlived) + 1;
}

static void
answer(const char *how)
{
	ATF_REQUIRE_EQ((ssize_t)strlen(how), write(disk[1], how, strlen(how)));
}

static void
send_state(struct msgchan *engine, const char *text)
{
	struct wbuf w;

	wbuf_init(&w, 64);
	wbuf_blob(&w, text, strlen(text));
	ATF_REQUIRE_EQ(0, msg_send(engine, M_STORE, 0, w.data, w.len, -1));
	wbuf_free(&w);
}

/* Returns whether M_STORED arrives within ms. */
static bool
stored(struct msgchan *engine, int ms)
{
	struct pollfd pfd = { .fd = engine->fd, .events = POLLIN };
	struct msg m;

	return poll(&pfd, 1, ms) == 1 && msg_recv(engine, &m) == 1 &&
	    m.type == M_STORED;
}

ATF_TC_WITHOUT_HEAD(stores_state);
ATF_TC_BODY(stores_state, tc)
{
	char name[] = "keeper_test", *argv[] = { name, NULL },
	     *envp[] = { NULL };
	struct msgchan engine;
	struct state_writer *k;
	uint64_t incarnation;
	int fd;

	setproctitle_init(1, argv, envp);
	ATF_REQUIRE_EQ(0, pipe(disk));
	store.fd = disk[0];
	k = state_writer_new(loop_new(), &store, &opts);
	answer("n");
	ATF_CHECK_EQ(-1, state_writer_incarnate(k, &incarnation, &fd));
	answer("y");
	ATF_REQUIRE_EQ(0, state_writer_incarnate(k, &incarnation, &fd));
	ATF_CHECK_EQ(41, incarnation);
	msgchan_init(&engine, fd, 65536);
	/* From here on the parent (this process) takes no part. */
	send_state(&engine, "one");
	ATF_CHECK(!stored(&engine, 50));
	answer("ny");
	ATF_CHECK(stored(&engine, 30000));
	/* The engine exits while its state is being written. */
	send_state(&engine, "two");
	msgchan_close(&engine);
	store.outlived = 70;
	answer("yy");
	ATF_REQUIRE_EQ(0, state_writer_incarnate(k, &incarnation, &fd));
	ATF_CHECK_EQ(71, incarnation);
	ATF_CHECK_EQ(3, store.len);
	close(fd);
	state_writer_free(k);
}

/* Returns the pid of the state writer (0) or the history process (1). */
static pid_t
child(unsigned which)
{
	char path[64];
	int pid[2], parent = getpid();
	FILE *f;

	snprintf(path, sizeof(path), "/proc/%d/task/%d/children", parent,
	    parent);
	f = fopen(path, "r");
	ATF_REQUIRE(f != NULL && fscanf(f, "%d %d", pid, pid + 1) == 2);
	fclose(f);
	return pid[which];
}

ATF_TC_WITHOUT_HEAD(history_gone);
ATF_TC_BODY(history_gone, tc)
{
	char name[] = "keeper_test", *argv[] = { name, NULL },
	     *envp[] = { NULL };
	struct pollfd pfd = { .events = POLLIN };
	struct msgchan engine;
	struct state_writer *k;
	uint64_t incarnation;
	pid_t history;
	struct msg m;

	setproctitle_init(1, argv, envp);
	ATF_REQUIRE_EQ(0, pipe(disk));
	store.fd = disk[0];
	k = state_writer_new(loop_new(), &store, &opts);
	answer("y");
	ATF_REQUIRE_EQ(0, state_writer_incarnate(k, &incarnation, &pfd.fd));
	msgchan_init(&engine, pfd.fd, 65536);
	history = child(1);
	/* The history process has a request that it has not answered. */
	ATF_REQUIRE_EQ(0, kill(history, SIGSTOP));
	ATF_REQUIRE_EQ(0, msg_send(&engine, M_PAST, 0, NULL, 0, -1));
	send_state(&engine, "one");
	answer("y");
	ATF_REQUIRE(stored(&engine, 30000));
	ATF_REQUIRE_EQ(0, kill(history, SIGKILL));
	ATF_REQUIRE_EQ(1, poll(&pfd, 1, 30000));
	ATF_REQUIRE_EQ(1, msg_recv(&engine, &m));
	ATF_CHECK(m.type == M_PAST && m.len == 0);
	msgchan_close(&engine);
	state_writer_free(k);
}

ATF_TC_WITHOUT_HEAD(killed);
ATF_TC_BODY(killed, tc)
{
	char name[] = "keeper_test", *argv[] = { name, NULL },
	     *envp[] = { NULL };
	siginfo_t si = { .si_pid = 0 };
	struct state_writer *k;
	uint64_t incarnation;
	pid_t pid;
	int fd;

	setproctitle_init(1, argv, envp);
	ATF_REQUIRE_EQ(0, pipe(disk));
	store.fd = disk[0];
	k = state_writer_new(loop_new(), &store, &opts);
	answer("yy");
	ATF_REQUIRE_EQ(0, state_writer_incarnate(k, &incarnation, &fd));
	close(fd);
	pid = child(0);
	ATF_REQUIRE_EQ(0, kill(pid, SIGKILL));
	ATF_REQUIRE_EQ(0, waitid(P_PID, (id_t)pid, &si, WEXITED | WNOWAIT));
	ATF_REQUIRE_EQ(0, state_writer_incarnate(k, &incarnation, &fd));
	ATF_CHECK_EQ(42, incarnation);
	close(fd);
	state_writer_free(k);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, stores_state);
	ATF_TP_ADD_TC(tp, history_gone);
	ATF_TP_ADD_TC(tp, killed);
	return atf_no_error();
}
