/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The order of a check.  Checking and repairing are the same work on an
 * overlay: a volume is sound if that work finds nothing to change.
 *
 * check.1  A round that has found damage is followed by another, which knows
 *          only the overlay.  A plan counts only if such a round finds nothing.
 * check.2  Pass 1 keeps two keyed sums for each resource group.  Blocks that
 *          inodes own cancel blocks in use, and names cancel links.  Only a
 *          group whose sums are not 0 gets an exact map.
 * check.3  A name whose address and generation match a sound dinode outranks
 *          the bitmap.  No block is allocated before every such inode is
 *          adopted and all bitmaps are right.
 * check.4  A dinode without a name in a lost bitmap may be a deleted file, or
 *          older than the volume.  It is kept only on request, and only if no
 *          other inode has any of its blocks.
 * check.5  A read error or a short device is not damage, and ends the check;
 *          only a bad sector in a journal does not (R13 of recovery.c).
 *          The user must agree to a plan that loses over 1 % of the inodes or
 *          of the bytes in use, or a journal that may be dirty.
 * check.6  Only what the kernel refuses, or what misleads a mount, is damage.
 *          See also walk.4.
 * check.7  No pointer is cleared in a block that has two owners, since it may
 *          be right for the other one.
 * check.8  A plan that repairs damage is compared with the volume as its sound
 *          journals leave it.  Each name and byte that was reachable there and
 *          is not in the plan is a loss, whichever repair has caused it.
 * check.9  A bitmap that lacks blocks in use may be stale, and so may the
 *          names.  check.4 also covers the free dinodes of its group: those
 *          that are newer than the header, or all if statfs misses inodes.
 */

#include "check_int.h"

enum {
	REPAIRS = 3, /* rounds, before the one that must find nothing */
	STEPS = 40   /* in a round; each begins with a sweep */
};

static bool
repair_groups(struct check *c)
{
	bool any = false;

	for (uint32_t g = 0; g < c->vol.ngroups; g++)
		any |= c->tally[g].damaged;
	/* The header may be fine, and the rindex wrong. */
	if (any && !c->surveyed) {
		check_survey(c);
		return true;
	}
	for (uint32_t g = 0; g < c->vol.ngroups; g++)
		if (c->tally[g].damaged)
			check_repair_group(c, g);
	return any;
}

static bool
stage_changes(struct check *c, void (*stage)(struct check *))
{
	uint64_t before;

	check_flush(c);
	before = c->changes;
	stage(c);
	check_flush(c);
	return c->changes != before;
}

static void
repair_files(struct check *c)
{
	check_make_system(c);
	check_repair_inodes(c);
	check_rebuild_directories(c);
}

/* Returns true if the sweep's results are out of date, and work may be left. */
static bool
run_stages(struct check *c)
{
	c->adopted = false;
	check_pass1(c);
	if (repair_groups(c) || stage_changes(c, check_repair_heights) ||
	    stage_changes(c, check_anchor))
		return true;
	check_entries(c);
	/* The pointers of a wrong dinode may have refuted right guesses. */
	if (c->misjudged)
		map_free(&c->run->guesses);
	if (c->misguessed || c->misjudged)
		check_fail(c, ERESTART, "a log overwrites a block of a file");
	if (!c->adopted)
		check_bitmaps(c);
	if (!c->adopted)
		check_loose_leaves(c);
	/* check.3, check.7 */
	return c->adopted || stage_changes(c, check_salvage) ||
	    stage_changes(c, check_unshare) || stage_changes(c, repair_files) ||
	    stage_changes(c, check_links) || stage_changes(c, check_loops) ||
	    stage_changes(c, check_quota);
}

static void
sum_totals(struct check *c)
{
	struct check_result *res = c->run->res;

	res->inodes = res->blocks = 0;
	for (uint32_t g = 0; g < c->vol.ngroups; g++) {
		res->inodes += c->tally[g].dinodes;
		res->blocks += c->vol.groups[g].data;
		/* A volume is never sound while its sums disagree. */
		if (res->findings == c->found_before &&
		    (c->tally[g].blocks != 0 || c->tally[g].names != 0) &&
		    !c->recounted)
			check_found(c, 0,
			    "resource group at block %" PRIu64 ": it disagrees "
			    "with the files; no repair is known",
			    c->vol.groups[g].addr);
	}
	res->free_blocks = check_free_blocks(c);
}

static void
run_round(struct check *c)
{
	struct check_result *res = c->run->res;
	struct block b = { 0 };
	unsigned steps = 0;

	check_superblock(c);
	if (c->error == 0)
		check_journals(c);
	res->skipped =
	    c->run->opts->quick && res->findings == 0 && res->replayed == 0;
	res->sb = c->sb;
	if (c->error != 0 || res->skipped)
		return;
	check_system_files(c);
	check_rindex(c);
	while (c->error == 0 && steps++ < STEPS && run_stages(c))
		continue;
	if (steps > STEPS)
		check_found(c, 0, "the repairs do not come to an end");
	if (c->error != 0)
		return;
	sum_totals(c);
	check_statfs(c);
	if (c->sb_changed) {
		sb_encode(&c->sb, b.b);
		check_write(c, OD_SB_OFFSET >> c->vol.bshift, &b);
	}
	res->sb = c->sb;
}

static void
check_clear(struct check *c)
{
	struct map *maps[] = { &c->journals, &c->damaged, &c->usage,
		&c->shared };

	for (size_t i = 0; i < NITEMS(maps); i++)
		map_free(maps[i]);
	for (size_t i = 0; i < c->pending.n; i++)
		free((void *)(uintptr_t)c->pending.v[i].e.name);
	walk_group_free(&c->group);
	free(c->vol.groups);
	free(c->tally);
	free(c->rindex.v);
	free(c->guessed.v);
	free(c->unlisted.v);
	free(c->loose.v);
	free(c->sys.v);
	free(c->dirs.v);
	free(c->pending.v);
	memset(c, 0, sizeof(*c));
}

/* check.5.  The count of statfs limits the evidence, which may be debris. */
static void
weigh_losses(const struct check_run *run, struct check_result *res)
{
	uint64_t lost = run->bad_dinodes + res->salvageable;
	uint64_t used = (res->blocks - res->free_blocks) * res->sb.bsize;

	if (run->expected >= 0)
		lost = MIN(lost,
		    (uint64_t)MAX(run->expected - (int64_t)res->inodes,
			(int64_t)run->forgotten));
	res->lost_inodes = MAX(lost, run->unnamed.used);
	/* Only its blocks show the size of a destroyed inode. */
	if (res->lost_inodes > 0)
		res->lost_bytes = run->unlisted_bytes +
		    MAX(res->lost_bytes, run->leaked * res->sb.bsize);
	res->drastic = res->lost_journal ||
	    res->lost_bytes > (used + res->lost_bytes) / 100 ||
	    res->lost_inodes * 100 > res->inodes + res->lost_inodes;
}

/* check.1 */
static void
plan_repairs(struct check *c, struct check_run *run, struct env *env,
    struct dev *dev)
{
	struct check_result *res = run->res;

	check_forget(run);
	dev_close(res->plan);
	*res = (struct check_result){ 0 };
	run->expected = -1;
	run->bad_dinodes = run->leaked = run->unlisted_bytes = run->forgotten =
	    0;
	check_clear(c);
	c->run = run;
	if (!check_ok(c, dev_overlay(dev, run->opts->memory, &res->plan)))
		return;
	for (unsigned i = 0; i <= REPAIRS && !res->sound && c->error == 0;
	     i++) {
		check_clear(c);
		c->run = run;
		c->vol.env = env;
		c->vol.dev = res->plan;
		arc4random_buf(c->key, sizeof(c->key));
		c->found_before = res->findings;
		run_round(c);
		res->sound = res->findings == c->found_before && !c->recounted;
	}
}

/* stale.7.  The headers of old kernels have no time. */
static bool
is_outdated(const struct check_run *run)
{
	return run->spent && run->latest != 0 && run->changed > run->written;
}

/*
 * check.8.  The second replay spares a sound volume the memory for a copy.  It
 * leaves out the doubtful journals.
 */
static void
compare_with_original(struct check *c, struct dev *dev)
{
	struct check_opts opts = *c->run->opts;
	struct check_result res = { 0 };
	struct check_run run = { &opts, &res, .distrusted = c->run->distrusted,
		.guesses = c->run->guesses, .leftovers = c->run->leftovers,
		.guessing = c->run->guessing, .wary = c->run->doubtful,
		.skip_spent = is_outdated(c->run), .trial = true };
	struct check old = { .run = &run, .vol.env = c->vol.env };

	opts.line = NULL;
	opts.progress = NULL;
	if (!check_ok(c, dev_overlay(dev, opts.memory, &res.plan)))
		return;
	old.vol.dev = res.plan;
	check_superblock(&old);
	if (old.error == 0)
		check_journals(&old);
	if (old.error == 0)
		check_compare(dev, &old, c);
	if (old.error != 0)
		check_fail(c, old.error, "%s", res.why);
	c->run->distrusted = run.distrusted;
	c->run->guesses = run.guesses;
	c->run->leftovers = run.leftovers;
	c->run->guessing = run.guessing;
	check_clear(&old);
	check_forget(&run);
	dev_close(res.plan);
}

static void
plan_and_compare(struct check *c, struct check_run *run, struct env *env,
    struct dev *dev)
{
	const struct check_result *res = run->res;

	/* Each restart distrusts or defers a journal, or revises a guess. */
	do
		plan_repairs(c, run, env, dev);
	while (c->error == ERESTART);
	if (c->error == 0 && res->sound && !run->trial &&
	    (res->findings > 0 || run->data_logged || run->garbled.used > 0 ||
		run->doubtful || is_outdated(run)))
		compare_with_original(c, dev);
}

/* stale.6.  A trial counts the findings without the doubtful replays. */
static void
choose_plan(struct check *c, struct check_run *run, struct env *env,
    struct dev *dev)
{
	uint64_t with_replay;

	plan_and_compare(c, run, env, dev);
	with_replay = run->res->findings;
	if (c->error != 0 || !run->doubtful || with_replay == 0)
		return;
	run->wary = run->trial = true;
	plan_and_compare(c, run, env, dev);
	if (c->error != 0)
		return;
	run->wary = run->files_lost || run->res->findings < with_replay;
	run->trial = false;
	plan_and_compare(c, run, env, dev);
}

int
check_volume(struct env *env, struct dev *dev, const struct check_opts *given,
    struct check_result *res)
{
	struct check_opts opts = *given;
	struct check_run run = { .opts = &opts, .res = res };
	struct check c = { 0 };
	int error;

	if (opts.memory == 0)
		opts.memory = CHECK_MEMORY;
	*res = (struct check_result){ 0 };
	choose_plan(&c, &run, env, dev);
	if (res->losses > 0 && res->findings == 0)
		check_found(&c, 0, "%s; replay the log with these losses",
		    run.garbled.used > 0 ?
			"a log has a wrong checksum" :
			"the end of a log is lost, unless a clock was wrong");
	res->unwritable = opts.unwritable;
	weigh_losses(&run, res);
	check_report(&c);
	error = c.error;
	check_clear(&c);
	check_forget(&run);
	map_free(&run.distrusted);
	map_free(&run.guesses);
	map_free(&run.leftovers);
	map_free(&run.guessing);
	if (error != 0) {
		dev_close(res->plan);
		res->plan = NULL;
		res->sound = false;
	}
	return error;
}
