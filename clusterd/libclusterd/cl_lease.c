/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The client's lease: how long it may rely on what it owns.  The client polls
 * the daemon, and counts each grant from just before its request, so delays
 * only shorten the lease.  A timer makes cl_fd() readable at the next request
 * or at expiry, even if the daemon is silent.
 */

#include <sys/epoll.h>
#include <sys/timerfd.h>

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "base/clock.h"
#include "cl.h"
#include "ipc/replies.h"

#define RETRY_US UINT64_C(20000) /* the queue to the daemon was full */

/*
 * The daemon's clock: never slewed, and counting suspend.  It combines three
 * clocks, and we may be preempted between reads, so the order of the reads
 * gives a lower or an upper bound.
 */
static uint64_t
clock_lower(void)
{
	uint64_t raw = clock_read_us(CLOCK_MONOTONIC_RAW);
	uint64_t boot = clock_read_us(CLOCK_BOOTTIME);
	uint64_t mono = clock_read_us(CLOCK_MONOTONIC);

	return boot > mono ? raw + (boot - mono) : raw;
}

static uint64_t
clock_upper(void)
{
	uint64_t mono = clock_read_us(CLOCK_MONOTONIC);
	uint64_t boot = clock_read_us(CLOCK_BOOTTIME);
	uint64_t raw = clock_read_us(CLOCK_MONOTONIC_RAW);

	return boot > mono ? raw + (boot - mono) : raw;
}

static void
notify_holder(struct cl_lease *l, bool held)
{
	if (l->fn == NULL || (l->told && l->held == held))
		return;
	l->told = true;
	l->held = held;
	l->fn(l->arg, held);
}

static void
arm_timer(struct cl_lease *l, uint64_t now)
{
	uint64_t at = l->id == 0 ? l->ask_at : UINT64_MAX, in;
	struct itimerspec it = { 0 };

	if (l->held)
		at = MIN(at, l->until);
	if (at == l->armed && at > now)
		return;
	l->armed = at;
	in = at > now ? at - now : 1;
	if (at != UINT64_MAX) {
		it.it_value.tv_sec = (time_t)(in / 1000000);
		it.it_value.tv_nsec = (long)(in % 1000000) * 1000 + 1;
	}
	(void)timerfd_settime(l->timer, 0, &it, NULL);
}

static void
send_request(struct cl *cl)
{
	struct cl_lease *l = &cl->lease;
	struct wbuf w;

	l->asked = clock_lower();
	l->id = cl_new_id(cl);
	wbuf_init(&w, 16);
	if (cl_send(cl, M_LEASE_ASK, l->id, &w) == 0)
		return;
	l->id = 0;
	l->ask_at = l->asked + RETRY_US;
}

void
cl_lease_go_on(struct cl *cl)
{
	struct cl_lease *l = &cl->lease;
	uint64_t now;

	if (l->timer == -1)
		return;
	now = clock_upper();
	if (l->held && now >= l->until)
		notify_holder(l, false);
	if (l->id == 0 && now >= l->ask_at)
		send_request(cl);
	arm_timer(l, now);
}

void
cl_lease_end(struct cl *cl)
{
	cl->lease.until = 0;
	if (cl->lease.timer != -1)
		notify_holder(&cl->lease, false);
}

int
cl_watch_lease(struct cl *cl, void (*fn)(void *, bool), void *arg)
{
	struct epoll_event ev = { .events = EPOLLIN };
	struct cl_lease *l = &cl->lease;
	int fd, error;

	if (cl->dead)
		return ENOTCONN;
	if (l->timer == -1) {
		fd = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK);
		if (fd == -1)
			return errno;
		if (epoll_ctl(cl->epoll, EPOLL_CTL_ADD, fd, &ev) == -1) {
			error = errno;
			close(fd);
			return error;
		}
		l->timer = fd;
	}
	l->fn = fn;
	l->arg = arg;
	l->told = l->held = false;
	l->ask_at = 0;
	if (l->id == 0)
		send_request(cl);
	arm_timer(l, clock_upper());
	return 0;
}

uint64_t
cl_lease(const struct cl *cl)
{
	struct pollfd pfd = { .fd = cl->chan.fd, .events = POLLRDHUP };
	uint64_t now = clock_upper();

	if (cl->dead || now >= cl->lease.until)
		return 0;
	/* We see the daemon's exit here before other nodes learn of it. */
	if (poll(&pfd, 1, 0) != 0)
		return 0;
	return cl->lease.until - now;
}

static void
take_grant(struct cl_lease *l, struct rbuf *r)
{
	uint64_t now = clock_upper();
	struct lease_msg m;

	lease_msg_get(r, &m);
	if (!rbuf_done(r))
		return;
	if (m.left > 0 && m.left <= m.most)
		l->until = l->asked + m.left;
	else if (m.over)
		l->until = 0;
	l->ask_at = l->asked + m.most / 4;
	notify_holder(l, now < l->until);
	arm_timer(l, now);
}

bool
cl_lease_message(struct cl *cl, const struct msg *m)
{
	struct cl_lease *l = &cl->lease;
	struct rbuf r;

	if (m->type != M_LEASE && (m->type != M_RESULT || l->id != m->id))
		return false;
	if (l->id == 0 || l->id != m->id)
		return true;
	l->id = 0;
	if (m->type == M_LEASE) {
		rbuf_init(&r, m->data, m->len);
		take_grant(l, &r);
		return true;
	}
	/* First-version daemons have no leases. */
	l->ask_at = UINT64_MAX;
	notify_holder(l, false);
	arm_timer(l, clock_upper());
	return true;
}
