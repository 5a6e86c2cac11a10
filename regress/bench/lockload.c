/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The lock client of bench-dlm.sh.  It uses only functions that 294c9d13 has,
 * so that it runs with that release's library too.
 *
 * lockload cycle PREFIX COUNT SECONDS: locks and unlocks COUNT names, each with
 *	one request outstanding, and prints the pairs per second.
 * lockload pause PREFIX COUNT SECONDS: the same, but prints the longest time
 *	without a completion, in milliseconds.
 * lockload hold PREFIX COUNT: holds NL on COUNT names, and prints "held".  After
 *	the loss of a member, it prints "runs" and the UTC time of day, in
 *	milliseconds, at which a new lock was granted.
 */

#include <err.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "libclusterd/clusterd.h"

#define WINDOW 500 /* outstanding requests of hold */
#define DAY_MS 86400000

struct slot {
	struct cl_lock *lock;
	unsigned long number;
};

static struct cl *cl;
static struct cl_lockspace *ls;
static const char *prefix;
static bool joined, member_lost;
static unsigned long completed, active;
static int64_t end_us, last_us, pause_us;

static int64_t
clock_us(clockid_t id)
{
	struct timespec ts;

	clock_gettime(id, &ts);
	return (int64_t)ts.tv_sec * 1000000 + ts.tv_nsec / 1000;
}

static void
require(int error, const char *what)
{
	if (error != 0)
		errx(1, "%s: %s", what, strerror(error));
}

static void
request(struct slot *s, enum cl_mode mode,
    void (*ast)(void *, const struct cl_ast *))
{
	char name[CL_NAME_MAX];

	(void)snprintf(name, sizeof(name), "%.32s.%lu", prefix, s->number);
	require(cl_lock(ls, name, strlen(name), mode, 0, ast, NULL, s,
		    &s->lock),
	    "cl_lock");
}

static void
turn(void)
{
	struct pollfd pfd = { .fd = cl_fd(cl), .events = POLLIN };

	(void)poll(&pfd, 1, -1);
	require(cl_dispatch(cl), "cl_dispatch");
}

static void
on_cycle(void *arg, const struct cl_ast *a)
{
	struct slot *s = arg;
	int64_t now_us;

	require(a->status, "completion");
	if (!a->unlocked) {
		require(cl_unlock(s->lock, 0, NULL), "cl_unlock");
		return;
	}
	completed++;
	now_us = clock_us(CLOCK_MONOTONIC);
	if (last_us != 0 && now_us - last_us > pause_us)
		pause_us = now_us - last_us;
	last_us = now_us;
	if (now_us < end_us)
		request(s, CL_EX, on_cycle);
	else
		active--;
}

/* Returns the pairs per second. */
static double
cycle(unsigned long count, double seconds)
{
	struct slot *slots = calloc(count, sizeof(*slots));
	int64_t start_us = clock_us(CLOCK_MONOTONIC);

	if (slots == NULL)
		err(1, "calloc");
	end_us = start_us + (int64_t)(seconds * 1e6);
	for (; active < count; active++) {
		slots[active].number = active;
		request(&slots[active], CL_EX, on_cycle);
	}
	while (active > 0)
		turn();
	free(slots);
	return (double)completed * 1e6 /
	    (double)(clock_us(CLOCK_MONOTONIC) - start_us);
}

static void
on_held(void *arg, const struct cl_ast *a)
{
	require(a->status, "completion");
	completed++;
}

static void
on_runs(void *arg, const struct cl_ast *a)
{
	require(a->status, "completion");
	printf("runs %lld\n",
	    (long long)(clock_us(CLOCK_REALTIME) / 1000 % DAY_MS));
}

static void
hold(unsigned long count)
{
	static struct slot s;

	while (completed < count) {
		if (s.number == count || s.number - completed >= WINDOW) {
			turn();
			continue;
		}
		request(&s, CL_NL, on_held);
		s.number++;
	}
	printf("held\n");
	for (;;)
		turn();
}

static void
on_slot(void *arg, uint32_t node, uint32_t slot)
{
	member_lost = true;
}

/* The engine still commits after done(); a new lock waits for that. */
static void
on_done(void *arg, uint32_t our_slot, uint32_t generation,
    const struct cl_slot *slots, unsigned n)
{
	static struct slot probe = { .number = -1UL };

	joined = true;
	if (member_lost)
		request(&probe, CL_NL, on_runs);
	member_lost = false;
}

static void
on_failed(void *arg, int error, const char *why)
{
	errx(1, "%s", why);
}

int
main(int argc, char **argv)
{
	static const struct cl_lockspace_ops ops = { .slot = on_slot,
		.done = on_done,
		.failed = on_failed };
	unsigned long count = argc > 3 ? strtoul(argv[3], NULL, 10) : 0;
	bool pauses = argc == 5 && strcmp(argv[1], "pause") == 0;
	bool cycles = pauses || (argc == 5 && strcmp(argv[1], "cycle") == 0);
	double rate;

	if (count == 0 || !(cycles || strcmp(argv[1], "hold") == 0))
		errx(64,
		    "usage: lockload cycle|pause|hold PREFIX COUNT [SECONDS]");
	prefix = argv[2];
	(void)setvbuf(stdout, NULL, _IOLBF, 0);
	require(cl_open(NULL, &cl), "cl_open");
	require(cl_lockspace_join(cl, "bench", 0, &ops, NULL, &ls), "join");
	while (!joined)
		turn();
	if (!cycles)
		hold(count);
	rate = cycle(count, strtod(argv[4], NULL));
	printf("%.0f\n", pauses ? (double)pause_us / 1000 : rate);
	return 0;
}
