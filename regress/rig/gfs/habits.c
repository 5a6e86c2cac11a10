/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A fault mode is drawn at random only if the file system is known to tolerate
 * it.  A mode that is off can be selected by name; the change that makes it
 * pass turns it on.
 */

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "habits.h"

enum {
	LATE_US = 400000 /* maximum delay of a failed write */
};

static const struct {
	const char *name;
	bool on;
} habits[HABITS] = {
	/* A mount's process exits, and its node stays up. */
	[HABIT_EXIT] = { "exit", true },
	/* A mount withdraws while others wait for it, and exits later. */
	[HABIT_WITHDRAW] = { "withdraw", true },
	/* A mount's writes fail, and land later, over newer ones. */
	[HABIT_LATE] = { "late", true },
	/* One flush fails. */
	[HABIT_FLUSH] = { "flush", true },
	/* Reads fail, once or permanently; the mount may survive. */
	[HABIT_READ] = { "read", true },
	/* A power cut leaves pending writes complete, torn, late or undone. */
	[HABIT_TORN] = { "torn", true },
	/* Mounts commit late, work alone, and cache each other's inodes. */
	[HABIT_LAZY] = { "lazy", true },
	/* The lock manager refuses requests with EAGAIN. */
	[HABIT_REFUSE] = { "refuse", true },
	/* Some messages of the lock manager are very late. */
	[HABIT_SLOW] = { "slow", true },
	/* The volume fills up repeatedly. */
	[HABIT_FULL] = { "full", true },
	/* The volume fills up and grows. */
	[HABIT_GROW] = { "grow", true },
	/* One journal at first; the third is created while a mount dies. */
	[HABIT_JOURNALS] = { "journals", true },
	/* A node that loses power is fenced late; the others work meanwhile. */
	[HABIT_FENCE] = { "fence", true },
};

static uint64_t
mix(uint64_t *seed)
{
	uint64_t z = *seed += 0x9e3779b97f4a7c15u;

	z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9u;
	z = (z ^ z >> 27) * 0x94d049bb133111ebu;
	return z ^ z >> 31;
}

const char *
habit_name(enum habit h)
{
	return habits[h].name;
}

static bool
named(const char *list, const char *name)
{
	size_t len = strlen(name);

	for (;; list++) {
		if (strncmp(list, name, len) == 0 &&
		    (list[len] == ',' || list[len] == '\0'))
			return true;
		list = strchr(list, ',');
		if (list == NULL)
			return false;
	}
}

unsigned
habits_draw(uint64_t seed)
{
	const char *list = getenv("HABITS");
	unsigned set = 0;

	seed ^= 0x68616269; /* independent of the run's own draws */
	for (enum habit h = 0; h < HABITS; h++)
		if (list != NULL ? named(list, habits[h].name) ||
			    strcmp(list, "all") == 0 :
				   habits[h].on && mix(&seed) % 3 == 0)
			set |= 1u << h;
	return set;
}

/* The outcome of a request that was pending at the power loss. */
static struct sim_fate
cut_off(struct path *p, uint64_t now, enum io_op op)
{
	struct sim_fate f = { .error = EIO };

	if (!p->torn)
		f.error = 0;
	else if (op != IO_READ && op != IO_FLUSH && mix(&p->seed) % 3 != 0) {
		f.torn = mix(&p->seed) % 2 == 0;
		f.lands = now;
		if (p->until > now && mix(&p->seed) % 2 == 0)
			f.lands += mix(&p->seed) % (p->until - now);
	}
	return f;
}

static struct sim_fate
write_fails(struct path *p, uint64_t now)
{
	struct sim_fate f = { .error = EIO };

	/* The first failed write always lands. */
	if (!p->failed || mix(&p->seed) % 2 == 0) {
		f.lands = now + 1 + mix(&p->seed) % LATE_US;
		f.torn = mix(&p->seed) % 8 == 0;
		p->lands = MAX(p->lands, f.lands);
	}
	p->failed = true;
	return f;
}

/* A failed metadata read withdraws the mount, so those must be rare. */
static bool
is_metadata(const struct path *p, uint64_t off)
{
	static const uint8_t magic[4] = { 0x01, 0x16, 0x19, 0x70 };
	uint8_t b[4];

	return pread(p->fd, b, sizeof(b), (off_t)off) == sizeof(b) &&
	    memcmp(b, magic, sizeof(b)) == 0;
}

static bool
read_fails(struct path *p, uint64_t off, size_t len)
{
	if (p->bad != 0 && p->bad >= off && p->bad < off + len) {
		p->errors++;
		return true;
	}
	if (mix(&p->seed) % (is_metadata(p, off) ? 50 : 2) != 0)
		return false;
	p->errors++;
	if (p->bad == 0 && mix(&p->seed) % 4 == 0)
		p->bad = off;
	return true;
}

struct sim_fate
path_judge(struct path *p, uint64_t now, enum io_op op, uint64_t off,
    size_t len)
{
	const struct sim_fate fine = { .error = 0 }, fails = { .error = EIO };

	if (p->off)
		return cut_off(p, now, op);
	if (op == IO_READ)
		return p->flaky && read_fails(p, off, len) ? fails : fine;
	if (op == IO_FLUSH) {
		if (!p->flush)
			return p->failed ? fails : fine;
		p->flush = false;
		return fails;
	}
	if (!p->fails || (!p->failed && p->skip > 0 && p->skip-- > 0))
		return fine;
	return write_fails(p, now);
}
