/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <stdio.h>
#include <string.h>

#include "fs.h"

#define PERIOD_US UINT64_C(5000000) /* for measuring rates */
#define RATE_MIN  5		    /* fewest handovers a second to report */
#define MOVES_MIN 3 /* a single handover can take two requests */
#define SILENT_US UINT64_C(5000000)

void
stats_contended(struct gfs *fs, uint64_t file)
{
	struct state *st = &fs->state;
	unsigned i, least = 0;

	st->moves++;
	for (i = 0; i < STATS_FILES; i++) {
		if (st->contended[i].file == file) {
			st->contended[i].n++;
			return;
		}
		if (st->contended[i].n < st->contended[least].n)
			least = i;
	}
	/* Inheriting the evicted count lets a new file reach the top. */
	st->contended[least].file = file;
	st->contended[least].inherited = st->contended[least].n++;
}

/* Lists the contended files of the last period, most handovers first. */
static void
list_contended(struct state *st, struct lm_state *s, uint64_t now)
{
	unsigned i, most, rate;

	if (now - st->since < PERIOD_US) {
		s->nturns = st->sent.nturns;
		memcpy(s->turns, st->sent.turns, sizeof(s->turns));
		return;
	}
	for (i = 0; i < STATS_FILES; i++)
		st->contended[i].n -= st->contended[i].inherited;
	memset(st->moved, 0, sizeof(st->moved));
	for (unsigned k = 0; k < LM_TURNS; k++) {
		for (most = i = 0; i < STATS_FILES; i++)
			if (st->contended[i].n > st->contended[most].n)
				most = i;
		rate = (unsigned)(st->contended[most].n * UINT64_C(1000000) /
		    (now - st->since));
		if (st->contended[most].n < MOVES_MIN)
			break;
		st->contended[most].n = 0;
		st->moved[k].file = st->contended[most].file;
		st->moved[k].rate = MAX(rate, 1U);
		if (rate < RATE_MIN)
			continue;
		s->turns[s->nturns].file = st->contended[most].file;
		s->turns[s->nturns++].rate = rate;
	}
	memset(st->contended, 0, sizeof(st->contended));
	st->since = now;
}

static uint64_t
blocks_to_bytes(const struct gfs *fs, int64_t blocks)
{
	return blocks < 0 ? 0 : (uint64_t)blocks << fs->bshift;
}

/* Uses cached totals, which need no lock. */
static void
put_space(const struct gfs *fs, struct lm_state *s)
{
	s->size =
	    blocks_to_bytes(fs, fs->statfs_total[0] + fs->statfs_delta[0]);
	s->free =
	    blocks_to_bytes(fs, fs->statfs_total[1] + fs->statfs_delta[1]);
}

static void
log_unresponsive(struct gfs *fs, const struct lm_state *s)
{
	bool silent = s->silent_us != 0;

	if (silent == fs->state.silent)
		return;
	fs->state.silent = silent;
	if (silent)
		gfs_log(fs,
		    "disk %s has not answered for %u s: programs that use this "
		    "volume wait; check the disk and the path to it",
		    s->device, (unsigned)(s->silent_us / 1000000));
	else
		gfs_log(fs, "disk %s answers again", s->device);
}

/* Sends even an unchanged state, so that clusterd notices a hung mount. */
static void
send_state(struct gfs *fs)
{
	if (fs->lm != NULL && fs->lmops->state != NULL)
		fs->lmops->state(fs->lm, &fs->state.sent);
}

void
gfs_tell(struct gfs *fs, const char *device, unsigned waiting,
    uint64_t waits_us, uint64_t disk_us)
{
	struct lm_state s = { .device = device,
		.journal = fs->jid,
		.waiting = waiting,
		.waits_us = waits_us,
		.silent_us = disk_us < SILENT_US ? 0 : disk_us };

	put_space(fs, &s);
	list_contended(&fs->state, &s, env_now(fs->env));
	log_unresponsive(fs, &s);
	fault_collect(fs, &s);
	fs->state.sent = s;
	send_state(fs);
}

void
stats_grown(struct gfs *fs)
{
	if (fs->state.sent.device == NULL)
		return;
	put_space(fs, &fs->state.sent);
	send_state(fs);
}

void
gfs_tell_end(struct gfs *fs)
{
	if (fs->state.sent.device == NULL)
		return;
	fs->state.sent.last = true;
	fault_collect(fs, &fs->state.sent);
	send_state(fs);
}

void
gfs_give_up(struct gfs *fs, const char *device, uint64_t disk_us)
{
	char why[200];

	if (fs->withdrawn)
		return;
	snprintf(why, sizeof(why),
	    "disk %.120s has not answered for %u s, which is the mount's "
	    "disk_timeout",
	    device, (unsigned)(disk_us / 1000000));
	gfs_withdraw_for(fs, HOLD_END_DISK, "%s", why);
	if (fs->lm != NULL && fs->lmops->stuck != NULL)
		fs->lmops->stuck(fs->lm, why);
}
