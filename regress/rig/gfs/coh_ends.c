/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The ways in which a mount of coherence_test fails without unmounting, and how
 * the lock manager sees each.
 */

#include <atf-c.h>
#include <stdio.h>

#include "coherence.h"

enum {
	TIMEOUT_US = 60000000,
	BLIND_US = 400000, /* until a silent node is lost and fenced */
	READS_US = 2000000
};

enum habit
end_draw(void)
{
	enum habit set[HABIT_ENDS];
	unsigned n = 0;

	for (enum habit h = 0; h < HABIT_ENDS; h++)
		if (habit_in(t.habits, h))
			set[n++] = h;
	return n == 0 ? HABITS : set[rnd() % n];
}

const char *
end_name(enum habit how)
{
	return how == HABITS ? "power" : habit_name(how);
}

/* From here on the model ignores the mount's results. */
static void
lost(struct mount *m)
{
	m->alive = false;
	model_unsure = true;
	t.died[m->id] = true;
	replay_reset();
}

void
end_withdrawn(struct mount *m)
{
	if (!m->alive)
		return;
	ATF_REQUIRE_MSG(m->victim, "mount %u withdraws without a reason",
	    m->id);
	lost(m);
}

/* The mount's writes may land for us more. */
static void
power_off(struct mount *m, uint64_t us)
{
	if (habit_in(t.habits, HABIT_FENCE))
		fence_slowly(m, us);
	else
		simlm_end(t.lm, m->id, SIMLM_POWER, us);
}

static void
power_cut(struct mount *m)
{
	uint64_t us = 0;

	if (habit_in(t.habits, HABIT_TORN)) {
		us = 1 + rnd() % BLIND_US;
		m->path->torn = true;
		m->path->until = env_now(t.env) + us;
	}
	m->path->off = true;
	lost(m);
	power_off(m, us);
	gfs_abort(m->fs, "killed by the test");
}

/* The mount's process exits after its pending I/O has completed. */
static void
process_ends(struct mount *m)
{
	if (m->alive)
		lost(m);
	simlm_end(t.lm, m->id, SIMLM_EXIT, LATENCY_US + 1 + rnd() % 20000);
	gfs_abort(m->fs, "killed by the test");
}

static void
must_withdraw(struct mount *m, const char *why)
{
	uint64_t end = env_now(t.env) + TIMEOUT_US;

	while (m->alive && env_now(t.env) < end)
		env_sleep(t.env, 200);
	ATF_REQUIRE_MSG(!m->alive, "mount %u goes on after %s", m->id, why);
}

/*
 * Pending and failed writes may reach the disk until the machine is fenced, so
 * the journal is replayed only after that.
 */
static void
writes_fail(struct mount *m)
{
	uint64_t us = 1;

	m->path->fails = true;
	m->path->skip = (unsigned)(rnd() % 12);
	must_withdraw(m, "a write that failed");
	env_sleep(t.env, LATENCY_US + 1);
	if (m->path->lands > env_now(t.env))
		us = m->path->lands - env_now(t.env) + 1;
	power_off(m, us);
}

static void
reads_fail(struct mount *m)
{
	uint64_t end = env_now(t.env) + READS_US;
	unsigned enough = 1 + (unsigned)(rnd() % 8);

	m->path->flaky = true;
	while (m->alive && m->path->errors < enough && env_now(t.env) < end)
		env_sleep(t.env, 200);
	m->path->flaky = false;
	/* A failed read may still lead to a withdraw. */
	env_sleep(t.env, 2 * LATENCY_US);
	printf("  mount %u: %u reads have failed\n", m->id, m->path->errors);
	if (!m->alive)
		process_ends(m);
}

void
end_mount(struct mount *m, enum habit how)
{
	m->victim = true;
	switch (how) {
	case HABIT_EXIT:
		process_ends(m);
		break;
	case HABIT_WITHDRAW:
		gfs_abort(m->fs, "the test wants it");
		env_sleep(t.env, rnd() % 100000);
		process_ends(m);
		break;
	case HABIT_LATE:
		writes_fail(m);
		break;
	case HABIT_FLUSH:
		m->path->flush = true;
		must_withdraw(m, "a flush that failed");
		process_ends(m);
		break;
	case HABIT_READ:
		reads_fail(m);
		break;
	default:
		power_cut(m);
		break;
	}
	m->victim = false;
}
