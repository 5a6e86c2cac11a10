/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * libevent's precise timers cost a timerfd_settime(2) in every turn: 8 % of an
 * engine that serves one lock at a time.  So the loop has its own timerfd, and
 * sets it only when the first deadline changes.  Timers that are due run after
 * the descriptors of their turn.
 */

#include <sys/time.h>
#include <sys/timerfd.h>

#include <event2/event.h>
#include <signal.h>
#include <time.h>
#include <unistd.h>

#include "log.h"
#include "loop.h"

struct loop {
	struct event_base *base;
	bool stop;
	void (*between)(void);
	uint64_t awake;
	TAILQ_HEAD(, loop_timer) timers; /* by deadline */
	int timerfd;
	struct event *expiry; /* of timerfd */
	uint64_t armed;	      /* its deadline, or 0 */
};

struct loop_io {
	struct loop *loop;
	struct event *ev;
	int fd;
	unsigned want;
	void (*fn)(void *, unsigned);
	void *arg;
};

struct loop_timer {
	TAILQ_ENTRY(loop_timer) entry;
	uint64_t deadline; /* CLOCK_MONOTONIC; 0: not in the list */
	struct loop *loop;
	struct event *ev;
	void (*fn)(void *);
	void *arg;
};

struct loop_signal {
	struct event *ev;
	void (*fn)(void *);
	void *arg;
};

static uint64_t clock_us(clockid_t);

static void
expired(evutil_socket_t fd, short what, void *arg)
{
	uint64_t now = clock_us(CLOCK_MONOTONIC);
	struct loop *l = arg;
	struct loop_timer *t;

	l->armed = 0;
	while ((t = TAILQ_FIRST(&l->timers)) != NULL && t->deadline <= now) {
		loop_timer_stop(t);
		event_active(t->ev, EV_TIMEOUT, 1);
	}
}

/* Setting the timerfd also clears its last expiry. */
static void
arm(struct loop *l)
{
	const struct loop_timer *t = TAILQ_FIRST(&l->timers);
	struct itimerspec when = { 0 };
	uint64_t now, left;

	if (t == NULL) {
		event_del(l->expiry);
		l->armed = 0;
		return;
	}
	if (t->deadline == l->armed)
		return;
	l->armed = t->deadline;
	now = clock_us(CLOCK_MONOTONIC);
	left = t->deadline > now ? t->deadline - now : 0;
	when.it_value.tv_sec = (time_t)(left / 1000000);
	when.it_value.tv_nsec = (long)(left % 1000000) * 1000 + 1;
	if (timerfd_settime(l->timerfd, 0, &when, NULL) == -1 ||
	    event_add(l->expiry, NULL) == -1)
		fatal("loop: cannot set a timer");
}

static int
turn(struct loop *l)
{
	arm(l);
	return event_base_loop(l->base, EVLOOP_ONCE);
}

struct loop *
loop_new(void)
{
	struct event_config *cfg;
	struct loop *l;

	l = calloc(1, sizeof(*l));
	cfg = event_config_new();
	if (l == NULL || cfg == NULL)
		goto fail;
	event_config_set_flag(cfg, EVENT_BASE_FLAG_NOLOCK);
	event_config_set_flag(cfg, EVENT_BASE_FLAG_IGNORE_ENV);
	l->base = event_base_new_with_config(cfg);
	event_config_free(cfg);
	TAILQ_INIT(&l->timers);
	/* It exists from the start: the engine cannot open anything later. */
	l->timerfd = timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC);
	if (l->base != NULL && l->timerfd != -1)
		l->expiry = event_new(l->base, l->timerfd, EV_READ | EV_PERSIST,
		    expired, l);
	if (l->expiry != NULL)
		return l;
	loop_free(l);
	return NULL;
fail:
	if (cfg != NULL)
		event_config_free(cfg);
	free(l);
	return NULL;
}

void
loop_free(struct loop *l)
{
	if (l == NULL)
		return;
	if (l->expiry != NULL)
		event_free(l->expiry);
	if (l->base != NULL)
		event_base_free(l->base);
	if (l->timerfd != -1)
		close(l->timerfd);
	free(l);
}

void
loop_run(struct loop *l, void (*after)(void *), void *arg)
{
	l->stop = false;
	while (!l->stop && turn(l) == 0) {
		if (after != NULL)
			after(arg);
		l->awake = 0;
	}
}

void
loop_between(struct loop *l, void (*between)(void))
{
	l->between = between;
}

uint64_t
loop_awake(const struct loop *l)
{
	return l->awake;
}

static void
wake(struct loop *l)
{
	if (l->between != NULL && l->awake == 0)
		l->awake = clock_steady_us();
}

void
loop_once(struct loop *l)
{
	(void)turn(l);
}

void
loop_stop(struct loop *l)
{
	l->stop = true;
	event_base_loopbreak(l->base);
}

static void
io_ready(evutil_socket_t fd, short what, void *arg)
{
	struct loop_io *io = arg;
	struct loop *l = io->loop;

	wake(l);
	io->fn(io->arg,
	    ((what & EV_READ) != 0 ? LOOP_READ : 0) |
		((what & EV_WRITE) != 0 ? LOOP_WRITE : 0));
	if (l->between != NULL)
		l->between();
}

static void
io_arm(struct loop_io *io)
{
	short what = EV_PERSIST;

	if ((io->want & LOOP_READ) != 0)
		what |= EV_READ;
	if ((io->want & LOOP_WRITE) != 0)
		what |= EV_WRITE;
	if (io->want == 0)
		return;
	if (event_assign(io->ev, io->loop->base, io->fd, what, io_ready, io) ==
		-1 ||
	    event_add(io->ev, NULL) == -1)
		fatalx("loop: cannot wait for descriptor %d", io->fd);
}

struct loop_io *
loop_io_new(struct loop *l, int fd, unsigned want, void (*fn)(void *, unsigned),
    void *arg)
{
	struct loop_io *io = calloc(1, sizeof(*io));

	if (io == NULL)
		fatal("loop");
	io->loop = l;
	io->fd = fd;
	io->fn = fn;
	io->arg = arg;
	io->ev = event_new(l->base, fd, EV_READ | EV_PERSIST, io_ready, io);
	if (io->ev == NULL)
		fatalx("loop: no memory for descriptor %d", fd);
	io->want = want;
	io_arm(io);
	return io;
}

void
loop_io_want(struct loop_io *io, unsigned want)
{
	if (io->want == want)
		return;
	event_del(io->ev);
	io->want = want;
	io_arm(io);
}

void
loop_io_free(struct loop_io *io)
{
	if (io == NULL)
		return;
	event_free(io->ev);
	free(io);
}

static void
timer_due(evutil_socket_t fd, short what, void *arg)
{
	struct loop_timer *t = arg;

	wake(t->loop);
	t->fn(t->arg);
}

struct loop_timer *
loop_timer_new(struct loop *l, void (*fn)(void *), void *arg)
{
	struct loop_timer *t = calloc(1, sizeof(*t));

	if (t == NULL)
		fatal("loop");
	t->loop = l;
	t->fn = fn;
	t->arg = arg;
	t->ev = event_new(l->base, -1, 0, timer_due, t);
	if (t->ev == NULL)
		fatalx("loop: no memory for a timer");
	return t;
}

void
loop_timer_set(struct loop_timer *t, uint64_t after_us)
{
	static const struct timeval next_turn;
	struct loop_timer *later;

	loop_timer_stop(t);
	if (after_us == 0) {
		if (event_add(t->ev, &next_turn) == -1)
			fatalx("loop: cannot set a timer");
		return;
	}
	/* A week is for ever, and keeps the arithmetic safe. */
	t->deadline = clock_us(CLOCK_MONOTONIC) +
	    MIN(after_us, UINT64_C(7) * 86400 * 1000000);
	TAILQ_FOREACH(later, &t->loop->timers, entry)
		if (later->deadline > t->deadline)
			break;
	if (later != NULL)
		TAILQ_INSERT_BEFORE(later, t, entry);
	else
		TAILQ_INSERT_TAIL(&t->loop->timers, t, entry);
}

void
loop_timer_stop(struct loop_timer *t)
{
	if (t->deadline != 0)
		TAILQ_REMOVE(&t->loop->timers, t, entry);
	t->deadline = 0;
	event_del(t->ev);
}

void
loop_timer_free(struct loop_timer *t)
{
	if (t == NULL)
		return;
	loop_timer_stop(t);
	event_free(t->ev);
	free(t);
}

static void
signal_came(evutil_socket_t fd, short what, void *arg)
{
	struct loop_signal *s = arg;

	s->fn(s->arg);
}

static struct {
	pid_t owner;
	void (*handler)(int);
} caught[NSIG];

/*
 * libevent's handler writes a byte to its pipe.  In a forked child that would
 * signal the parent, or write to any file that has the pipe's number by then.
 */
static void
forward_signal(int signo)
{
	if (getpid() == caught[signo].owner)
		caught[signo].handler(signo);
}

static void
confine_handler(int signo)
{
	struct sigaction sa;

	if (sigaction(signo, NULL, &sa) == -1 || sa.sa_handler == SIG_DFL ||
	    sa.sa_handler == SIG_IGN || sa.sa_handler == forward_signal)
		return;
	caught[signo].owner = getpid();
	caught[signo].handler = sa.sa_handler;
	sa.sa_handler = forward_signal;
	(void)sigaction(signo, &sa, NULL);
}

struct loop_signal *
loop_signal_new(struct loop *l, int signo, void (*fn)(void *), void *arg)
{
	struct loop_signal *s = calloc(1, sizeof(*s));

	if (s == NULL)
		fatal("loop");
	s->fn = fn;
	s->arg = arg;
	s->ev = evsignal_new(l->base, signo, signal_came, s);
	if (s->ev == NULL || event_add(s->ev, NULL) == -1)
		fatalx("loop: cannot wait for signal %d", signo);
	confine_handler(signo);
	return s;
}

static uint64_t
clock_us(clockid_t id)
{
	struct timespec ts;

	if (clock_gettime(id, &ts) == -1)
		fatal("clock_gettime");
	return (uint64_t)ts.tv_sec * 1000000 + (uint64_t)ts.tv_nsec / 1000;
}

uint64_t
clock_boot_us(void)
{
	return clock_us(CLOCK_BOOTTIME);
}

/*
 * CLOCK_MONOTONIC_RAW stands still while the machine is suspended; how long that
 * was is what the two others differ by.  Read in this order a delay between them
 * makes it less, until the next time.
 */
uint64_t
clock_steady_us(void)
{
	static uint64_t suspended;
	uint64_t raw = clock_us(CLOCK_MONOTONIC_RAW);
	uint64_t boot = clock_us(CLOCK_BOOTTIME);
	uint64_t mono = clock_us(CLOCK_MONOTONIC);

	if (boot > mono)
		suspended = MAX(suspended, boot - mono);
	return raw + suspended;
}

uint64_t
clock_wall_us(void)
{
	return clock_us(CLOCK_REALTIME);
}
