/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Timeouts of lock requests.  The daemon knows nothing of them.  A cancel
 * needs the master, which may be lost, so a new lock ends at once for the
 * program and is unlocked in the background.  A conversion is cancelled and
 * waits for the answer, because only the master knows which mode the lock has.
 * An adoption never times out: the unlock would free the orphan, while the
 * program believes that the orphan still exists.
 */

#include <sys/epoll.h>
#include <sys/timerfd.h>

#include <errno.h>
#include <unistd.h>

#include "base/clock.h"
#include "cl.h"

#define US 1000000

static int
deadline_cmp(const struct cl_lock *a, const struct cl_lock *b)
{
	if (a->deadline != b->deadline)
		return a->deadline < b->deadline ? -1 : 1;
	return (uintptr_t)a < (uintptr_t)b ? -1 : (uintptr_t)a > (uintptr_t)b;
}

RB_GENERATE_INTERNAL(cl_deadlines, cl_lock, by_deadline, deadline_cmp,
    UNUSED static)

/* Setting the timer also makes it unreadable; 0 stops it. */
static void
arm_timer(struct cl_timeouts *t, uint64_t at)
{
	const struct itimerspec it = { .it_value = { (time_t)(at / US),
					   (long)(at % US) * 1000 } };

	t->armed = at;
	(void)timerfd_settime(t->timer, TFD_TIMER_ABSTIME, &it, NULL);
}

static int
open_timer(struct cl *cl)
{
	struct epoll_event ev = { .events = EPOLLIN };
	int error, fd;

	fd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC | TFD_NONBLOCK);
	if (fd == -1)
		return errno;
	if (epoll_ctl(cl->epoll, EPOLL_CTL_ADD, fd, &ev) == -1) {
		error = errno;
		close(fd);
		return error;
	}
	cl->timeouts.timer = fd;
	return 0;
}

/* The timer stays set: going off for nothing is cheaper than a system call. */
void
cl_timeout_stop(struct cl_lock *l)
{
	if (l->deadline == 0)
		return;
	RB_REMOVE(cl_deadlines, &l->ls->cl->timeouts.locks, l);
	l->deadline = 0;
}

int
cl_lock_timeout(struct cl_lock *l, uint64_t us)
{
	struct cl *cl = l->ls->cl;
	struct cl_timeouts *t = &cl->timeouts;
	int error;

	if (cl->dead)
		return ENOTCONN;
	if (!l->busy || l->unlocking)
		return EINVAL;
	if (l->adopting)
		return 0;
	error = t->timer == -1 ? open_timer(cl) : 0;
	if (error != 0)
		return error;
	cl_timeout_stop(l);
	l->deadline = clock_read_us(CLOCK_MONOTONIC) +
	    MIN(us, (uint64_t)INT32_MAX / 2 * US);
	RB_INSERT(cl_deadlines, &t->locks, l);
	if (t->armed == 0 || l->deadline < t->armed)
		arm_timer(t, l->deadline);
	return 0;
}

/* cl_send_end(), because nobody could repeat these requests. */
static void
expire_lock(struct cl_lock *l)
{
	const struct cl_ast ast = { .status = ETIMEDOUT, .unlocked = true };
	struct wbuf w;

	cl_timeout_stop(l);
	l->timed_out = true;
	wbuf_init(&w, 32);
	wbuf_u32(&w, l->ls->lsid);
	wbuf_u32(&w, l->lkid);
	if (l->granted) {
		(void)cl_send_end(l->ls->cl, M_CANCEL, &w);
		return;
	}
	wbuf_u32(&w, CL_LKF_FORCEUNLOCK);
	wbuf_u8(&w, 0);
	(void)cl_send_end(l->ls->cl, M_UNLOCK, &w);
	l->abandoned = true;
	l->ast(l->arg, &ast);
}

void
cl_timeout_go_on(struct cl *cl)
{
	struct cl_timeouts *t = &cl->timeouts;
	struct cl_lock *l;
	uint64_t now;

	if (t->armed == 0 || cl->dead)
		return;
	now = clock_read_us(CLOCK_MONOTONIC);
	if (now < t->armed)
		return;
	while (
	    (l = RB_MIN(cl_deadlines, &t->locks)) != NULL && l->deadline < now)
		expire_lock(l);
	arm_timer(t, l == NULL ? 0 : l->deadline);
}
