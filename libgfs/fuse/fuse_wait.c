/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Interrupts blocked requests whose callers were killed.
 *
 * A killed process cannot exit until its request is answered.  The kernel sends
 * FUSE_INTERRUPT only for the first signal, whether or not that is fatal.  File
 * I/O must not return EINTR to a surviving program, so only a fatal signal
 * counts.  That signal may be a later one, or its FUSE_INTERRUPT may be queued
 * behind unread requests (F2 of fuse_host.c).  So the callers of old requests
 * are polled.
 */

#include <errno.h>

#include "fuse_caller.h"
#include "fuse_host.h"

#define POLL_US 250000
#define LONG_US 1000000

/* A nonblocking lock request gets EINTR only if the cluster stalls. */
static void
pass_signal(const struct fuse_waits *ws, const struct fuse_waiting *w)
{
	if (w->interrupted && w->signalled != NULL &&
	    (w->for_program || env_now(ws->env) >= w->since + LONG_US))
		w->signalled(w->arg);
}

/* One thread may have thousands of requests, and reading /proc takes time. */
static void
poll_older(struct fuse_waits *ws, uint64_t since)
{
	struct {
		uint32_t task;
		bool dies;
	} seen[256] = { 0 }, *s;
	struct fuse_waiting *w;

	ws->next = TAILQ_FIRST(&ws->all);
	while ((w = ws->next) != NULL && w->since <= since) {
		ws->next = TAILQ_NEXT(w, entry);
		s = &seen[w->caller->task % NITEMS(seen)];
		if (s->task != w->caller->task) {
			s->task = w->caller->task;
			s->dies = fuse_caller_killed(w->caller);
		}
		pass_signal(ws, w);
		if (s->dies)
			env_stop(ws->env, w->fiber);
		(void)env_pace(ws->env);
	}
}

static void
poll_main(void *arg)
{
	struct fuse_waits *ws = arg;
	uint64_t now, came = 0;

	while (!ws->stop) {
		/*
		 * Sleep while idle; only the first new request wakes this
		 * fiber.
		 */
		ws->awake = !TAILQ_EMPTY(&ws->all) || ws->came != came;
		if (!ws->awake)
			env_wait(ws->env, &ws->wq, UINT64_MAX);
		came = ws->came;
		now = env_now(ws->env);
		env_wait(ws->env, &ws->wq, now + POLL_US);
		poll_older(ws, now);
	}
}

int
fuse_waits_start(struct fuse_waits *ws, struct env *env)
{
	ws->env = env;
	TAILQ_INIT(&ws->all);
	waitq_init(&ws->wq);
	return env_spawn(env, poll_main, ws, "killed") == NULL ? ENOMEM : 0;
}

void
fuse_waits_stop(struct fuse_waits *ws)
{
	ws->stop = true;
	env_wake_all(ws->env, &ws->wq);
}

void
fuse_waits_add(struct fuse_waits *ws, struct fuse_waiting *w)
{
	w->since = env_now(ws->env);
	w->signalled = NULL;
	w->for_program = w->interrupted = false;
	TAILQ_INSERT_TAIL(&ws->all, w, entry);
	ws->came++;
	if (!ws->awake)
		env_wake_all(ws->env, &ws->wq);
	ws->awake = true;
}

void
fuse_waits_remove(struct fuse_waits *ws, struct fuse_waiting *w)
{
	if (ws->next == w)
		ws->next = TAILQ_NEXT(w, entry);
	TAILQ_REMOVE(&ws->all, w, entry);
}

struct fuse_waiting *
fuse_waits_self(struct fuse_waits *ws)
{
	struct fuse_waiting *w;

	TAILQ_FOREACH_REVERSE(w, &ws->all, fuse_waiting_list, entry)
		if ((const void *)w->caller == env_caller())
			break;
	ASSERT(w != NULL);
	return w;
}

unsigned
fuse_waits_long(const struct fuse_waits *ws, uint64_t *longest)
{
	const struct fuse_waiting *w;
	uint64_t now = env_now(ws->env);
	unsigned n = 0;

	*longest = 0;
	TAILQ_FOREACH(w, &ws->all, entry) {
		if (now - w->since < LONG_US)
			break;
		if (w->for_program)
			continue;
		if (n++ == 0)
			*longest = now - w->since;
	}
	return n;
}

void
fuse_waits_interrupt_all(struct fuse_waits *ws)
{
	struct fuse_waiting *w;

	TAILQ_FOREACH(w, &ws->all, entry)
		if (!w->write_back)
			env_stop(ws->env, w->fiber);
}

void
fuse_waits_signal(struct fuse_waits *ws, uint64_t unique)
{
	struct fuse_waiting *w;

	TAILQ_FOREACH(w, &ws->all, entry)
		if (w->unique == unique) {
			w->interrupted = true;
			pass_signal(ws, w);
			if (fuse_caller_killed(w->caller))
				env_stop(ws->env, w->fiber);
			return;
		}
}
