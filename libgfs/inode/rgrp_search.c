/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Searches the resource groups for free space, and for unlinked dinodes. */

#include <errno.h>

#include "libgfs/journal/log.h"
#include "inode.h"
#include "quota.h"
#include "rgrp.h"
#include "rgrp_int.h"
#include "unlinked.h"

enum {
	UNLINKED_SCAN = 64,  /* dinodes in one step of the walk */
	NEARBY = 16,	     /* rgrps that a search tries behind its start */
	SINGLES = 6,	     /* rgrps that it loads one by one */
	FAR_RUN = 64,	     /* a shorter run is not worth another rgrp */
	MEMORY_US = 10000000 /* how long another node's rgrp counts as known */
};

/*
 * Reports the unlinked dinodes from block *from of the data area on.  False: it
 * has stopped at *from, and more may follow.
 */
static bool
scan_unlinked(struct rgrp *rg, uint32_t *from, bool walk)
{
	struct rgrp_bits *bi;
	unsigned found = 0;
	uint32_t i;

	while (rg->unlinked > 0 && *from < rg->ri.data) {
		bi = rgrp_bits_of(rg, *from);
		i = bm_find(bi->bh->data + bi->off, *from - bi->start,
		    bi->nblocks, GFS2_BLKST_UNLINKED);
		*from = bi->start + (i == BM_NONE ? bi->nblocks : i);
		if (i == BM_NONE)
			continue;
		if ((walk && found++ == UNLINKED_SCAN) ||
		    !unlinked_found(rg->fs, rg->ri.data0 + *from, walk))
			return false;
		++*from;
	}
	return true;
}

int
rgrp_scan(struct gfs *fs, struct rgrp_walk *w)
{
	struct gholder gh;
	struct rgrp *rg;
	int error;

	error = rgrp_fresh(fs);
	if (error != 0)
		return error;
	if (w->rgrp >= fs->rgrps->n)
		return ENOENT;
	rg = fs->rgrps->byindex[w->rgrp];
	gholder_init(&gh);
	if (!rgrp_peek(fs, w, fs->rgrps->n) || rg->unlinked > 0)
		error = rgrp_lock(rg, GLS_SH, rgrp_visit(rg), &gh);
	if (error == EINTR || error == EHOSTDOWN)
		return error;
	/* An rgrp that cannot be read is left out. */
	if (error != 0 || scan_unlinked(rg, &w->block, true)) {
		w->rgrp++;
		w->block = 0;
	}
	glock_release(&gh);
	return error;
}

/* During a conversion, the lock manager may have passed the lock on. */
static bool
is_known(const struct rgrp *rg)
{
	return rg->current && (rg->gl->state == GLS_EX || !rg->gl->busy);
}

static bool
is_full(const struct rgrp *rg, unsigned n)
{
	return is_known(rg) && !rg->check && rg->hdr.free - rg->pending < n;
}

/* Dinodes whose last user has died are freed where space is looked for. */
static void
report_unlinked(struct rgrp *rg)
{
	uint32_t from = 0;

	if (rg->check)
		rg->check = !scan_unlinked(rg, &from, false);
}

/* ENOSPC: not n blocks here; EAGAIN: another holder works here. */
static int
try_rgrp(struct rgrp *rg, unsigned n, unsigned flags, struct rgrp_hold *h)
{
	int error;

	if (is_full(rg, n))
		return ENOSPC;
	error = rgrp_lock(rg, GLS_EX, flags, &h->gh);
	if (error != 0)
		return error;
	h->rg = rg;
	report_unlinked(rg);
	if ((rg->hdr.flags & GFS2_RGF_NOALLOC) == 0 && rgrp_available(h) >= n)
		return 0;
	rgrp_release(h);
	return ENOSPC;
}

/*
 * Nodes that write side by side stand still while an rgrp changes hands, so
 * each looks for one that no other works in.  From cheap to dear: rgrps that
 * are ours by preference, any that is not locked, any that no other node has
 * taken from us lately, any that had room when we saw it last, any at all, and
 * any once more after a commit.
 *
 * Our own rgrps are tried close behind the file's goal, and then from this
 * node's last allocation on, in steps that grow to cross a full region.  The
 * passes from PASS_TRY on omit no rgrp.  A large file first looks for a long
 * run (rgrp_window.5), up to the first batch of PASS_TRY.
 */
enum pass {
	PASS_GOAL,
	PASS_NEAR,
	PASS_TRY,
	PASS_WAIT,
	PASS_SHARED,
	PASS_ALL,
	PASS_FLUSHED,
	PASS_END
};

static bool
lately(const struct gfs *fs, uint64_t when)
{
	return when != 0 && env_now(fs->env) - when < MEMORY_US;
}

static bool
is_preferred(const struct rgrp *rg)
{
	return rg->fs->njournals < 2 ||
	    rg->index % rg->fs->njournals == rg->fs->jid;
}

static bool
eligible(const struct rgrp *rg, unsigned n, enum pass pass)
{
	const struct gfs *fs = rg->fs;

	/* A disk can take seconds to report a bad sector. */
	if (!rg->loaded && lately(fs, rg->unreadable))
		return pass == PASS_FLUSHED;
	/* These rgrps need no request to another node, or must be tried. */
	if (rg->gl->state == GLS_EX || pass >= PASS_ALL || fs->njournals < 2)
		return true;
	if (pass <= PASS_TRY)
		return !lately(fs, rg->refused) &&
		    (pass == PASS_TRY || is_preferred(rg));
	/* Others may have freed blocks there, but waiting for that is dear. */
	if (rg->seen && rg->hdr.free < n)
		return false;
	return pass == PASS_SHARED || !lately(fs, rg->lost);
}

static bool
found_none(int error)
{
	return error == ENOSPC || error == EHOSTDOWN;
}

/* Tells a bad sector from an outage of the whole disk. */
static bool
disk_reads(struct gfs *fs)
{
	uint8_t *p = dev_alloc(fs->bsize);
	bool reads =
	    p != NULL && dev_read(fs->dev, OD_SB_OFFSET, p, fs->bsize) == 0;

	dev_free(p);
	return reads && !fs->withdrawn;
}

struct search {
	const struct ginode *near; /* or NULL */
	unsigned start;		   /* the first rgrp */
	unsigned n;
	unsigned run;	  /* that the rgrp must have, or 0 */
	unsigned singles; /* loads that are left before the batches */
	enum pass pass;
	bool for_file;
	bool found; /* by this batch */
};

/* The rgrp at place i of the pass; NULL behind its end. */
static struct rgrp *
find_place(const struct rgrps *rs, const struct search *s, unsigned start,
    unsigned i)
{
	if (i >= rs->n || (s->pass == PASS_GOAL && i >= NEARBY) ||
	    (s->pass == PASS_TRY && s->run != 0 && i >= RGRP_BATCH))
		return NULL;
	return rs->byindex[(start + i) % rs->n];
}

static unsigned
step_from(const struct rgrp *rg, const struct search *s, unsigned i)
{
	return i + 1 +
	    (s->pass == PASS_NEAR && is_preferred(rg) ? i / NEARBY : 0);
}

/* In the rgrp of its goal, the file may continue without a long run. */
static bool
is_candidate(const struct rgrp *rg, const struct search *s)
{
	return (!rgrp_lacks_run(rg, s->run) ||
		   (s->pass == PASS_GOAL && rg->index == s->start)) &&
	    eligible(rg, s->n, s->pass);
}

static bool
has_run(struct rgrp *rg, const struct search *s)
{
	unsigned n = 1;
	uint32_t i;

	return s->run == 0 ||
	    rgrp_find_long(rg, s->near->addr, s->near->goal, s->run, &n, &i) !=
	    NULL;
}

/*
 * A full rgrp stays locked, so that the next search knows it without a read.
 * The passes that wait only look, in SH, so that all nodes can know that at
 * once.
 */
static void
probe(struct rgrp *rg, void *arg)
{
	struct search *s = arg;
	unsigned visit = rgrp_visit(rg);
	struct gholder gh;
	int error = s->pass > PASS_TRY ? rgrp_lock(rg, GLS_SH, 0, &gh) :
					 rgrp_lock(rg, GLS_EX, GLF_TRY, &gh);
	bool suits;

	if (error == EAGAIN)
		rg->refused = env_now(rg->fs->env);
	if (error == EIO)
		rg->unreadable = env_now(rg->fs->env);
	if (error == 0)
		report_unlinked(rg);
	if (error == 0 && rg->hdr.free >= s->n) {
		suits = !s->found && has_run(rg, s);
		/* The other nodes need rgrps with room, too. */
		gh.flags |= suits ? 0 : visit;
		s->found |= suits;
	}
	glock_release(&gh);
}

static bool
needs_probe(const struct rgrp *rg, const struct search *s)
{
	if (is_known(rg) &&
	    (rg->gl->state == GLS_EX || s->pass > PASS_TRY ||
		is_full(rg, s->n)))
		return false;
	return !lately(rg->fs, rg->unreadable) && is_candidate(rg, s);
}

/* Loads a batch from place i on; returns the first place that is left. */
static unsigned
load_ahead(struct gfs *fs, struct search *s, unsigned start, unsigned i)
{
	struct rgrp *v[RGRP_BATCH], *rg;
	unsigned n = 0;

	if (s->singles > 0) {
		s->singles--;
		return i;
	}
	for (; n < RGRP_BATCH &&
	     (rg = find_place(fs->rgrps, s, start, i)) != NULL;
	     i = step_from(rg, s, i))
		if (needs_probe(rg, s))
			v[n++] = rg;
	s->found = false;
	rgrp_batch(fs, v, n, probe, s);
	return i;
}

/*
 * EHOSTDOWN: no space, except perhaps in an rgrp that a lost node keeps.  EIO:
 * likewise in an outage.  An rgrp counts as full if it is unreadable both
 * before and after a successful read of the superblock, unless it had room when
 * last read.
 */
static int
try_all(struct gfs *fs, struct search *s, struct rgrp_hold *h)
{
	const enum pass pass = s->pass;
	const unsigned start = pass == PASS_NEAR ? fs->rgrps->next : s->start;
	unsigned flags = pass <= PASS_TRY ? GLF_TRY : 0;
	unsigned n = s->n, ahead = 0, kept, visit;
	struct rgrp *rg;
	int error, result = ENOSPC;
	bool bad;

	for (unsigned i = 0; (rg = find_place(fs->rgrps, s, start, i)) != NULL;
	     i = step_from(rg, s, i)) {
		if (i % RGRP_BATCH == RGRP_BATCH - 1)
			(void)env_pace(fs->env);
		if (i > RGRP_BATCH && (error = gate_check(fs, GATE_LONG)) != 0)
			return error;
		if (i >= ahead && needs_probe(rg, s))
			ahead = load_ahead(fs, s, start, i);
		if (!is_candidate(rg, s))
			continue;
		bad =
		    !rg->loaded && lately(fs, rg->unreadable) && disk_reads(fs);
		/* rgrp_window.4 */
		kept =
		    pass <= PASS_TRY && s->for_file ? rgrp_window_kept(rg) : 0;
		visit = rgrp_visit(rg);
		error = try_rgrp(rg, n + kept, flags, h);
		if (error == 0 && !has_run(rg, s)) {
			h->gh.flags |= visit;
			rgrp_release(h);
			continue;
		}
		if (error == EIO && !fs->withdrawn) {
			rg->unreadable = env_now(fs->env);
			if (pass == PASS_FLUSHED && result == ENOSPC &&
			    (!bad || (rg->seen && rg->hdr.free >= n)))
				result = EIO;
			continue;
		}
		/* A damaged rgrp has been reported, and counts as full. */
		if (!found_none(error) && error != EAGAIN && error != EUCLEAN)
			return error;
		if (error == EHOSTDOWN)
			result = error;
		rg->refused = env_now(fs->env);
	}
	return result;
}

/*
 * Files that were removed lately are freed; a commit makes their room usable.
 */
static int
try_flushed(struct gfs *fs, struct search *s, struct rgrp_hold *h)
{
	struct unlinked_wait wait = { 0 };
	int error = ENOSPC;

	while (found_none(error) && !wait.over) {
		error = unlinked_await(fs, &wait);
		if (error == 0)
			error = log_flush(fs, LHF_NORMAL);
		if (error == 0)
			error = try_all(fs, s, h);
	}
	return error == ENOSPC && unlinked_postponed(fs) ? EHOSTDOWN : error;
}

static int
reserve_once(struct gfs *fs, struct ginode *near, unsigned n,
    struct rgrp_hold *h)
{
	bool for_dir = near != NULL && inode_is(near, S_IFDIR);
	struct rgrp *rg;
	struct search s = { .near = near,
		.n = n,
		.singles = SINGLES,
		.for_file = !for_dir };
	int error;

	memset(h, 0, sizeof(*h));
	error = fs_writable(fs);
	if (error == 0)
		error = rgrp_fresh(fs);
	if (error != 0)
		return error;
	rg = near != NULL && near->goal != 0 ? rgrp_of(fs, near->goal) : NULL;
	/* Nodes that take turns in a directory each stay in their own rgrp. */
	if (rg != NULL && for_dir && !eligible(rg, n, PASS_GOAL))
		rg = NULL;
	s.start = rg != NULL ? rg->index : fs->rgrps->next;
	s.run = near != NULL ? rgrp_run_for(near, n) : 0;
	error = ENOSPC;
	for (; s.run >= FAR_RUN && found_none(error) && s.pass <= PASS_TRY;
	     s.pass++)
		error = try_all(fs, &s, h);
	s.run = 0;
	for (s.pass = PASS_GOAL; found_none(error) && s.pass < PASS_END;
	     s.pass++) {
		/* A batch would disturb the nodes in rgrps with room. */
		if (s.pass > PASS_TRY)
			s.singles = s.pass < PASS_ALL ? 2 : 0;
		error = s.pass == PASS_FLUSHED ? try_flushed(fs, &s, h) :
						 try_all(fs, &s, h);
	}
	if (error == 0)
		fs->rgrps->next = h->rg->index;
	return error;
}

static int
reserve(struct gfs *fs, struct ginode *near, unsigned n, bool may_shrink,
    struct rgrp_hold *h)
{
	bool nested;
	int error;

	do {
		nested = env_set_refusable(true);
		error = reserve_once(fs, near, n, h);
		if (error == EHOSTDOWN && may_shrink)
			error = ENOSPC;
	} while (glock_retry(fs, nested, &error));
	return error;
}

int
rgrp_reserve_claimed(struct gfs *fs, struct ginode *near, unsigned n,
    struct rgrp_hold *h)
{
	return reserve(fs, near, n, false, h);
}

int
rgrp_reserve_part(struct gfs *fs, struct ginode *near, unsigned n,
    bool may_shrink, struct rgrp_hold *h)
{
	struct quota_claim *claim;
	int error =
	    quota_claim(near, near->uid, near->gid, n, may_shrink, &claim);

	memset(h, 0, sizeof(*h));
	if (error == 0)
		error = reserve(fs, near, n, may_shrink, h);
	if (error == 0)
		h->claim = claim;
	else
		quota_release(claim);
	return error;
}

int
rgrp_reserve(struct gfs *fs, struct ginode *near, unsigned n,
    struct rgrp_hold *h)
{
	return rgrp_reserve_part(fs, near, n, false, h);
}

unsigned
rgrp_find_most_free(const struct gfs *fs)
{
	unsigned most = 0;

	for (unsigned i = 0; i < fs->rgrps->n; i++)
		if (fs->rgrps->byindex[i]->seen)
			most = MAX(most, fs->rgrps->byindex[i]->hdr.free);
	return most;
}

/*
 * Stops at n.  EHOSTDOWN: a lost node keeps an rgrp.  ENOSPC: the whole volume
 * is smaller.
 */
static int
count_free(struct gfs *fs, uint64_t n, uint64_t *sum)
{
	struct rgrp_walk w = { 0 };
	struct rgrp_hold h;
	struct rgrp *rg;
	uint64_t all = 0;
	int error = rgrp_fresh(fs);

	for (unsigned i = 0; i < fs->rgrps->n; i++)
		all += fs->rgrps->byindex[i]->ri.data;
	if (error == 0 && n > all)
		return ENOSPC;
	*sum = 0;
	for (; error == 0 && *sum < n && w.rgrp < fs->rgrps->n; w.rgrp++) {
		rg = fs->rgrps->byindex[w.rgrp];
		memset(&h, 0, sizeof(h));
		if (!rgrp_peek(fs, &w, fs->rgrps->n) || rg->unlinked > 0)
			error = try_rgrp(rg, 0, rgrp_visit(rg), &h);
		if (error == 0 && (rg->hdr.flags & GFS2_RGF_NOALLOC) == 0)
			*sum += rg->hdr.free;
		else if (error == ENOSPC || error == EUCLEAN)
			error = 0;
		rgrp_release(&h);
		if (error == 0)
			error = env_stopped() ? EINTR : gate_check(fs, n);
	}
	return error;
}

/* The counters of statfs(2) lag behind, so only the rgrps can refuse. */
int
rgrp_check_room(struct gfs *fs, uint64_t n)
{
	uint64_t sum = 0, before, ended = unlinked_count_ended(fs);
	struct unlinked_wait wait = { 0 };
	struct statvfs st;
	bool nested;
	int error = gfs_statfs(fs, &st);

	if (error != 0 || n <= st.f_bfree)
		return error;
	before = st.f_bfree;
	nested = env_set_refusable(true);
	error = count_free(fs, n, &sum);
	while (error == 0 && sum < n && !wait.over) {
		error = unlinked_await(fs, &wait);
		if (error == 0)
			error = gfs_statfs(fs, &st);
		sum = n <= st.f_bfree ? n : sum;
	}
	/* Another node's removal may have ended before the count saw it. */
	if (error == 0 && sum < n &&
	    (ended != unlinked_count_ended(fs) || st.f_bfree > before))
		error = count_free(fs, n, &sum);
	(void)env_set_refusable(nested);
	/* Only the volume's size bounds the blocks that a lost node keeps. */
	if (error == EHOSTDOWN || (error == 0 && unlinked_postponed(fs)))
		return sum < n && n > st.f_blocks ? ENOSPC : 0;
	return error == 0 && sum < n ? ENOSPC : error;
}
