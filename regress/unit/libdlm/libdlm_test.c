/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves handle.1 to handle.5 of libdlm, and its checks of arguments.  The test
 * plays the daemon, so it decides which messages cross.  A call that blocks
 * runs in a second thread.
 */

#include <sys/socket.h>
#include <sys/wait.h>

#include <atf-c.h>
#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <unistd.h>

#include "core/lock/dlm_mode.h"
#include "ipc/lock_batch.h"
#include "libdlm/abi.h"
#include "regress/rig/core/fake_daemon.h"

#define REFUSED(error, call) ATF_REQUIRE_ERRNO(error, (call) == -1)
#define FLOOD		     5000 /* more requests than a socket holds */

struct space {
	dlm_lshandle_t ls;
	struct msgchan chan;
	uint32_t lsid;
};

struct lock {
	struct dlm_lksb lksb;
	char lvb[DLM_LVB_LEN];
	uint32_t id; /* on the wire */
	atomic_int asts, basts;
	bool unlocks; /* when it is granted */
	/* Of a waiting call: */
	uint32_t flags;
	int result, error, basts_then;
};

static struct space space, other;

static void
on_ast(void *arg)
{
	struct lock *l = arg;

	l->asts++;
	if (l->unlocks && l->lksb.sb_status == 0)
		ATF_REQUIRE_EQ(0,
		    dlm_ls_unlock(space.ls, l->lksb.sb_lkid, 0, &l->lksb, l));
}

static void
on_bast(void *arg)
{
	((struct lock *)arg)->basts++;
}

static void
run_open(struct msgchan *chan, void *arg)
{
	((struct space *)arg)->ls = dlm_open_lockspace("test");
}

/* At exit the library would wait for an answer to its last question. */
static void
hang_up(void)
{
	(void)shutdown(space.chan.fd, SHUT_RDWR);
}

static void
open_space(struct space *s)
{
	int listener = fake_listen();
	struct fake_part *part;
	struct rbuf r;
	struct wbuf w;
	struct msg m;

	ATF_REQUIRE_EQ(0, setenv("CLUSTERD_SOCKET", FAKE_SOCKET, 1));
	ATF_REQUIRE_EQ(0, atexit(hang_up));
	part = fake_run(NULL, run_open, s);
	fake_accept(listener, &s->chan);
	close(listener);
	fake_expect(&s->chan, M_HELLO, &m);
	wbuf_init(&w, 256);
	wbuf_u32(&w, PROTO_VERSION);
	wbuf_u16(&w, FAKE_NODE);
	wbuf_str(&w, "demo");
	wbuf_u8(&w, RIGHT_USE);
	wbuf_u64(&w, FAKE_CLIENT);
	fake_send(&s->chan, M_WELCOME, m.id, &w);
	wbuf_init(&w, 0);
	fake_send(&s->chan, M_AST_BATCH, 0, &w);
	fake_expect(&s->chan, M_LS_JOIN, &m);
	rbuf_init(&r, m.data, m.len);
	s->lsid = rbuf_u32(&r);
	/* clusterd-kdlm joins with 0, so the two exclude each other. */
	ATF_REQUIRE_EQ(DLM_LVB_LEN, rbuf_u8(&r));
	wbuf_init(&w, 256);
	wbuf_u32(&w, s->lsid);
	wbuf_u32(&w, 1);
	wbuf_u32(&w, 1);
	wbuf_u16(&w, 0);
	fake_send(&s->chan, M_LS_DONE, 0, &w);
	fake_expect(&s->chan, M_LS_OPTIONS, &m);
	fake_join(part);
	ATF_REQUIRE(s->ls != NULL);
}

/* Returns the lock's number in the next request. */
static uint32_t
expect(uint32_t type)
{
	struct rbuf r;
	struct msg m;

	fake_expect(&space.chan, type, &m);
	rbuf_init(&r, m.data, m.len);
	ATF_REQUIRE_EQ(space.lsid, rbuf_u32(&r));
	return rbuf_u32(&r);
}

/* A completion with a value block of 'V's. */
static void
send_ast(const struct lock *l, int status, int mode, bool gone)
{
	struct wbuf w;

	wbuf_init(&w, 256);
	wbuf_u32(&w, space.lsid);
	wbuf_u32(&w, l->id);
	wbuf_u32(&w, (uint32_t)status);
	wbuf_u8(&w, (uint8_t)mode);
	wbuf_u8(&w, 0);
	wbuf_u8(&w, gone);
	wbuf_u8(&w, 1);
	for (int i = 0; i < DLM_LVB_LEN; i++)
		wbuf_u8(&w, 'V');
	fake_send(&space.chan, M_AST, 0, &w);
}

static void
send_bast(const struct lock *l)
{
	struct wbuf w;

	wbuf_init(&w, 16);
	wbuf_u32(&w, space.lsid);
	wbuf_u32(&w, l->id);
	wbuf_u8(&w, DLM_EX);
	fake_send(&space.chan, M_BAST, 0, &w);
}

static int
try_lock(dlm_lshandle_t ls, struct lock *l, int mode, uint32_t flags)
{
	l->lksb.sb_lvbptr = l->lvb;
	return dlm_ls_lock(ls, (uint32_t)mode, &l->lksb, flags, "r", 1, 0,
	    on_ast, l, on_bast, NULL);
}

static void
request(struct lock *l, int mode, uint32_t flags)
{
	ATF_REQUIRE_EQ(0, try_lock(space.ls, l, mode, flags));
	l->id = expect((flags & LKF_CONVERT) != 0 ? M_CONVERT : M_LOCK);
}

static void
dispatch(void)
{
	ATF_REQUIRE(fake_readable(dlm_ls_get_fd(space.ls)));
	ATF_REQUIRE_EQ(0, dlm_dispatch(dlm_ls_get_fd(space.ls)));
	ATF_REQUIRE(!fake_readable(dlm_ls_get_fd(space.ls)));
}

static void
granted(struct lock *l, int mode, uint32_t flags)
{
	request(l, mode, flags);
	send_ast(l, 0, mode, false);
	dispatch();
	ATF_REQUIRE_EQ(0, l->lksb.sb_status);
}

static void
run_lock_wait(struct msgchan *chan, void *arg)
{
	struct lock *l = arg;

	l->result = dlm_ls_lock_wait(space.ls, DLM_EX, &l->lksb, l->flags, "w",
	    1, 0, l, on_bast, NULL);
	l->error = errno;
}

static void
run_unlock_wait(struct msgchan *chan, void *arg)
{
	struct lock *l = arg;

	l->result =
	    dlm_ls_unlock_wait(space.ls, l->lksb.sb_lkid, l->flags, &l->lksb);
	l->basts_then = l->basts;
}

static void
run_close(struct msgchan *chan, void *arg)
{
	ATF_REQUIRE_EQ(0, dlm_close_lockspace(space.ls));
}

/* The library asks a question before it closes with requests under way. */
static void
close_busy(void)
{
	struct fake_part *part = fake_run(NULL, run_close, NULL);
	struct msg m;

	fake_expect(&space.chan, M_SHOW, &m);
	fake_result(&space.chan, m.id, 0, "");
	fake_join(part);
}

static bool
is_closed(void)
{
	struct pollfd pfd = { .fd = space.chan.fd, .events = POLLRDHUP };

	return poll(&pfd, 1, 0) == 1 && (pfd.revents & POLLRDHUP) != 0;
}

ATF_TC_WITHOUT_HEAD(arguments);
ATF_TC_BODY(arguments, tc)
{
	struct lock l = { 0 }, bad = { .lksb.sb_lkid = 0x7777777 };
	struct dlm_lksb *k = &bad.lksb;
	dlm_lshandle_t ls;

	open_space(&space);
	ls = space.ls;
	granted(&l, DLM_EX, 0);
	REFUSED(EINVAL,
	    dlm_ls_lock_wait(ls, 0, k, 0, "r", UINT32_MAX, 0, 0, 0, NULL));
	REFUSED(EINVAL, dlm_ls_lock_wait(ls, 0, k, 0, NULL, 1, 0, 0, 0, NULL));
	REFUSED(EINVAL, dlm_ls_lock_wait(ls, 0, NULL, 0, "r", 1, 0, 0, 0, 0));
	REFUSED(EINVAL,
	    dlm_ls_lock_wait(ls, 0, k, LKF_VALBLK, "r", 1, 0, 0, 0, NULL));
	REFUSED(EINVAL, dlm_ls_lock(ls, 0, k, 0, "r", 1, 0, NULL, 0, 0, NULL));
	REFUSED(ENOSYS, dlm_ls_lock_wait(ls, 0, k, 0, "r", 1, 0, 0, 0, k));
	REFUSED(EINVAL, try_lock(ls, &bad, -1, 0));
	REFUSED(EINVAL, try_lock(ls, &bad, DLM_PR, DLM_F_EXPEDITE));
	REFUSED(EINVAL, try_lock(ls, &l, DLM_NL, LKF_CONVERT | DLM_F_QUECVT));
	REFUSED(EINVAL, try_lock(ls, &l, DLM_NL, LKF_CONVERT | LKF_ORPHAN));
	REFUSED(ENOENT, try_lock(ls, &bad, DLM_NL, LKF_CONVERT));
	REFUSED(ENOENT, dlm_ls_unlock(ls, k->sb_lkid, 0, k, NULL));
	REFUSED(ENOENT, dlm_ls_deadlock_cancel(ls, k->sb_lkid, 0));
	REFUSED(EINVAL, dlm_ls_unlock(ls, 0, 0, k, NULL));
	REFUSED(EINVAL, dlm_ls_unlock(ls, l.lksb.sb_lkid, 0, NULL, NULL));
	REFUSED(EINVAL, dlm_ls_unlock(ls, l.lksb.sb_lkid, DLM_F_NOQUEUE, k, 0));
	REFUSED(EOPNOTSUPP, dlm_ls_purge(ls, FAKE_NODE + 1, 0));
	ATF_REQUIRE(!fake_readable(space.chan.fd));
}

ATF_TC_WITHOUT_HEAD(stale);
ATF_TC_BODY(stale, tc)
{
	struct lock l = { 0 }, theirs = { 0 };
	dlm_lshandle_t closed;
	int fd;

	open_space(&space);
	closed = space.ls;
	fd = dlm_ls_get_fd(closed);
	ATF_REQUIRE_EQ(0, dlm_close_lockspace(closed));
	ATF_REQUIRE(is_closed());
	REFUSED(EBADF, dlm_dispatch(fd));
	open_space(&space);
	open_space(&other);
	REFUSED(EBADF, try_lock(closed, &l, DLM_EX, 0));
	REFUSED(EBADF, dlm_close_lockspace(closed));
	REFUSED(EBADF, dlm_release_lockspace("test", closed, 1));
	REFUSED(EBADF, dlm_ls_pthread_init(&l));
	REFUSED(ENOTCONN, try_lock(NULL, &l, DLM_EX, 0));
	REFUSED(ENOTCONN, unlock_resource(1));
	granted(&l, DLM_EX, 0);
	ATF_REQUIRE_EQ(0, try_lock(other.ls, &theirs, DLM_EX, 0));
	REFUSED(ENOENT,
	    dlm_ls_unlock(space.ls, theirs.lksb.sb_lkid, 0, &l.lksb, NULL));
	msgchan_close(&other.chan);
}

ATF_TC_WITHOUT_HEAD(status_block);
ATF_TC_BODY(status_block, tc)
{
	struct lock l = { 0 };

	open_space(&space);
	granted(&l, DLM_PR, LKF_VALBLK);
	ATF_REQUIRE_EQ('V', l.lvb[DLM_LVB_LEN - 1]);
	l.lvb[0] = 'U';
	granted(&l, DLM_NL, LKF_CONVERT | LKF_VALBLK);
	granted(&l, DLM_CR, LKF_CONVERT);
	request(&l, DLM_EX, LKF_CONVERT | LKF_VALBLK);
	REFUSED(EBUSY, try_lock(space.ls, &l, DLM_PR, LKF_CONVERT));
	send_bast(&l);
	dispatch();
	ATF_REQUIRE(l.basts == 1 && l.lksb.sb_status == EINPROG);
	send_ast(&l, EDEADLK, DLM_CR, false);
	dispatch();
	ATF_REQUIRE(l.lksb.sb_status == EDEADLK && l.lvb[0] == 'U');
}

/* A grant and a blocking callback cross the unlock. */
ATF_TC_WITHOUT_HEAD(crossing);
ATF_TC_BODY(crossing, tc)
{
	struct fake_part *part;

	open_space(&space);
	for (int threaded = 0; threaded <= 1; threaded++) {
		struct lock l = { 0 };

		if (threaded)
			ATF_REQUIRE_EQ(0, dlm_ls_pthread_init(space.ls));
		request(&l, DLM_EX, 0);
		part = fake_run(NULL, run_unlock_wait, &l);
		expect(M_UNLOCK);
		send_ast(&l, 0, DLM_EX, false);
		send_bast(&l);
		send_ast(&l, 0, DLM_NL, true);
		fake_join(part);
		ATF_REQUIRE_EQ(EUNLOCK, l.lksb.sb_status);
		ATF_REQUIRE(l.result == 0 && l.basts_then == 1);
	}
	ATF_REQUIRE_EQ(0, dlm_close_lockspace(space.ls));
	ATF_REQUIRE(is_closed());
}

/* A cancel that comes after a refusal must not report a grant. */
ATF_TC_WITHOUT_HEAD(late_cancel);
ATF_TC_BODY(late_cancel, tc)
{
	struct lock l = { .flags = LKF_CANCEL };
	struct fake_part *part;

	open_space(&space);
	granted(&l, DLM_NL, 0);
	request(&l, DLM_EX, LKF_CONVERT | DLM_F_NOQUEUE);
	send_ast(&l, EAGAIN, DLM_NL, false);
	dispatch();
	run_unlock_wait(NULL, &l);
	ATF_REQUIRE_EQ(EAGAIN, l.lksb.sb_status);
	ATF_REQUIRE(!fake_readable(space.chan.fd));

	/* No message wakes the thread that must deliver this result. */
	ATF_REQUIRE_EQ(0, dlm_ls_pthread_init(space.ls));
	l.flags = 0;
	part = fake_run(NULL, run_lock_wait, &l);
	l.id = expect(M_LOCK);
	send_ast(&l, 0, DLM_EX, false);
	fake_join(part);
	l.flags = LKF_CANCEL;
	run_unlock_wait(NULL, &l);
	ATF_REQUIRE(l.result == 0 && l.lksb.sb_status == 0);
}

/* The conversion reads a completion, which must still wake the program. */
ATF_TC_WITHOUT_HEAD(undelivered);
ATF_TC_BODY(undelivered, tc)
{
	struct lock l = { 0 };

	open_space(&space);
	request(&l, DLM_NL, 0);
	send_ast(&l, 0, DLM_NL, false);
	request(&l, DLM_EX, LKF_CONVERT);
	ATF_REQUIRE_EQ(0, l.asts);
	dispatch();
	ATF_REQUIRE_EQ(1, l.asts);
	close_busy();
}

ATF_TC_WITHOUT_HEAD(packed);
ATF_TC_BODY(packed, tc)
{
	struct lock l[3] = { 0 };
	struct rbuf r;
	struct msg m;

	open_space(&space);
	for (size_t i = 0; i < NITEMS(l); i++) {
		l[i].unlocks = true;
		request(&l[i], DLM_EX, 0);
		send_ast(&l[i], 0, DLM_EX, false);
	}
	dispatch();
	ATF_REQUIRE(fake_readable(space.chan.fd));
	fake_expect(&space.chan, M_LOCK_BATCH, &m);
	ATF_REQUIRE(lock_batch_open(&r, &m));
	for (size_t i = 0; i < NITEMS(l); i++)
		ATF_REQUIRE(lock_batch_next(&r, &m) && m.type == M_UNLOCK);
	close_busy();
}

static void
wait_in_callback(void *arg)
{
	run_lock_wait(NULL, arg);
}

static void
run_dispatch(struct msgchan *chan, void *arg)
{
	ATF_REQUIRE_EQ(0, dlm_dispatch(dlm_ls_get_fd(space.ls)));
}

/* A callback waits while its request is packed; the next one runs meanwhile. */
ATF_TC_WITHOUT_HEAD(nested);
ATF_TC_BODY(nested, tc)
{
	struct lock first = { 0 }, second = { 0 }, inner = { .result = -1 };
	struct fake_part *part;
	struct msg m;

	open_space(&space);
	ATF_REQUIRE_EQ(0,
	    dlm_ls_lock(space.ls, DLM_EX, &first.lksb, 0, "r", 1, 0,
		wait_in_callback, &inner, NULL, NULL));
	first.id = expect(M_LOCK);
	request(&second, DLM_EX, 0);
	send_ast(&first, 0, DLM_EX, false);
	send_ast(&second, 0, DLM_EX, false);
	part = fake_run(NULL, run_dispatch, NULL);
	fake_expect(&space.chan, M_LOCK_BATCH, &m);
	inner.id = second.id + 1;
	send_ast(&inner, 0, DLM_EX, false);
	fake_join(part);
	ATF_REQUIRE(inner.result == 0 && inner.lksb.sb_status == 0);
	ATF_REQUIRE_EQ(1, second.asts);
}

static void
run_flood(struct msgchan *chan, void *arg)
{
	static struct lock l;

	for (int i = 0; i < FLOOD; i++)
		ATF_REQUIRE_EQ(0, try_lock(space.ls, &l, DLM_NL, 0));
	*(atomic_bool *)arg = true;
}

/* All requests arrive, although the program never dispatches. */
ATF_TC_WITHOUT_HEAD(full_socket);
ATF_TC_BODY(full_socket, tc)
{
	struct fake_part *part;
	atomic_bool sent = false;

	open_space(&space);
	part = fake_run(NULL, run_flood, &sent);
	/* Give a library that does not wait the time to return. */
	for (int i = 0; i < 100 && !sent; i++)
		usleep(1000);
	ATF_REQUIRE(!sent);
	for (int i = 0; i < FLOOD; i++)
		expect(M_LOCK);
	fake_join(part);
	close_busy();
}

ATF_TC_WITHOUT_HEAD(daemon_lost);
ATF_TC_BODY(daemon_lost, tc)
{
	struct lock held = { 0 }, queued = { 0 }, waits = { 0 };
	struct fake_part *part;

	open_space(&space);
	granted(&held, DLM_EX, 0);
	request(&queued, DLM_EX, 0);
	part = fake_run(NULL, run_lock_wait, &waits);
	expect(M_LOCK);
	ATF_REQUIRE_EQ(0, shutdown(space.chan.fd, SHUT_WR));
	fake_join(part);
	ATF_REQUIRE(waits.result == -1 && waits.error == ENOTCONN);
	ATF_REQUIRE(queued.asts == 1 && queued.lksb.sb_status == ENOTCONN);
	ATF_REQUIRE_EQ(1, held.asts);
	REFUSED(ENOTCONN, try_lock(space.ls, &queued, DLM_EX, 0));
	REFUSED(ENOTCONN,
	    dlm_ls_unlock(space.ls, held.lksb.sb_lkid, 0, &held.lksb, NULL));
	REFUSED(ENOTCONN, dlm_dispatch(dlm_ls_get_fd(space.ls)));
	ATF_REQUIRE(!fake_readable(dlm_ls_get_fd(space.ls)));
	ATF_REQUIRE(!is_closed());
	ATF_REQUIRE_EQ(0, dlm_close_lockspace(space.ls));
	ATF_REQUIRE(is_closed());
}

ATF_TC_WITHOUT_HEAD(close_ends_waits);
ATF_TC_BODY(close_ends_waits, tc)
{
	struct lock l[3] = { 0 };
	struct fake_part *part[NITEMS(l)];

	open_space(&space);
	for (size_t i = 0; i < NITEMS(l); i++) {
		part[i] = fake_run(NULL, run_lock_wait, &l[i]);
		expect(M_LOCK);
	}
	close_busy();
	for (size_t i = 0; i < NITEMS(l); i++) {
		fake_join(part[i]);
		ATF_REQUIRE(l[i].result == -1 && l[i].error == EBADF);
	}
	ATF_REQUIRE(is_closed());
}

/* Returns the error of a child that requests a lock, or only closes. */
static int
in_child(bool locks)
{
	struct lock l = { 0 };
	int status;
	pid_t pid = fork();

	if (pid == 0 && locks)
		_exit(try_lock(space.ls, &l, DLM_EX, 0) == 0 ? 0 : errno);
	if (pid == 0)
		_exit(dlm_close_lockspace(space.ls) == 0 ? 0 : errno);
	ATF_REQUIRE(waitpid(pid, &status, 0) == pid && WIFEXITED(status));
	return WEXITSTATUS(status);
}

ATF_TC_WITHOUT_HEAD(forks);
ATF_TC_BODY(forks, tc)
{
	struct lock l = { 0 };

	open_space(&space);
	request(&l, DLM_EX, 0);
	ATF_REQUIRE_EQ(0, in_child(false));
	ATF_REQUIRE(!fake_readable(space.chan.fd));
	send_ast(&l, 0, DLM_EX, false);
	dispatch();
	/* The child takes the handle over, like a daemon that detaches. */
	ATF_REQUIRE_EQ(0, in_child(true));
	expect(M_LOCK);
	REFUSED(ESTALE, try_lock(space.ls, &l, DLM_EX, 0));
	REFUSED(ESTALE, dlm_dispatch(dlm_ls_get_fd(space.ls)));
	ATF_REQUIRE_EQ(0, dlm_close_lockspace(space.ls));

	open_space(&space);
	ATF_REQUIRE_EQ(0, dlm_ls_pthread_init(space.ls));
	ATF_REQUIRE_EQ(ESTALE, in_child(true));
	ATF_REQUIRE_EQ(0, in_child(false));
	request(&l, DLM_EX, 0);
	close_busy();
}

/* The daemon must have read the unlock before the connection closes. */
ATF_TC_WITHOUT_HEAD(exits);
ATF_TC_BODY(exits, tc)
{
	struct lock l = { 0 };
	struct msg m;
	pid_t pid;

	open_space(&space);
	granted(&l, DLM_EX, 0);
	pid = fork();
	if (pid == 0) {
		msgchan_close(&space.chan);
		exit(dlm_ls_unlock(space.ls, l.lksb.sb_lkid, 0, &l.lksb, NULL));
	}
	ATF_REQUIRE_EQ(0, dlm_close_lockspace(space.ls));
	expect(M_UNLOCK);
	fake_expect(&space.chan, M_SHOW, &m);
	fake_result(&space.chan, m.id, 0, "");
	ATF_REQUIRE_EQ(pid, waitpid(pid, NULL, 0));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, arguments);
	ATF_TP_ADD_TC(tp, stale);
	ATF_TP_ADD_TC(tp, status_block);
	ATF_TP_ADD_TC(tp, crossing);
	ATF_TP_ADD_TC(tp, late_cancel);
	ATF_TP_ADD_TC(tp, undelivered);
	ATF_TP_ADD_TC(tp, packed);
	ATF_TP_ADD_TC(tp, nested);
	ATF_TP_ADD_TC(tp, full_socket);
	ATF_TP_ADD_TC(tp, daemon_lost);
	ATF_TP_ADD_TC(tp, close_ends_waits);
	ATF_TP_ADD_TC(tp, forks);
	ATF_TP_ADD_TC(tp, exits);
	return atf_no_error();
}
