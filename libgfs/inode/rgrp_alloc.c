/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Allocating and freeing blocks.
 *
 * A4  A block freed in a transaction is not used again before that
 *     transaction is on disk, or a crash could leave two owners: from its
 *     first free on, a bitmap block has a clone in which such blocks stay in
 *     use; searches look at the clone, and a commit refreshes it.
 * A5  States change 0 -> 1, 0 -> 3, 3 -> 2 and 1, 2 -> 0; and 2 -> 3 for a
 *     file that was made without a name and gets its first one.  Anything else
 *     means that the volume is damaged.
 * A6  Header, bitmaps and value block change together, in one transaction,
 *     under the rgrp's lock in EX; the statfs change goes with them.
 * A7  Free blocks that are set aside are neither allocated nor discarded.  Only
 *     this node knows of them, so the rgrp's lock stays here in EX, and serves
 *     local holders meanwhile (S7 of glock_state.c).  While another node waits
 *     for that, no more blocks are set aside.
 */

#include <errno.h>

#include "libgfs/journal/log.h"
#include "inode.h"
#include "quota.h"
#include "rgrp.h"
#include "rgrp_int.h"
#include "statfs.h"
#include "unlinked.h"

#define UNLINKED_SCAN 64 /* dinodes in one step of the walk */
#define DRAINS	      20 /* times that a writer waits for files to be freed */
#define NEARBY	      16 /* rgrps that a search tries behind its start */
#define SINGLES	      6	 /* rgrps that it loads one by one */
#define FAR_RUN	      64 /* a shorter run is not worth another rgrp */
#define MEMORY_US     10000000 /* how long another node's rgrp is as we know it */

unsigned
rgrp_available(const struct rgrp_hold *h)
{
	return h->rg->hdr.free - h->rg->pending - h->rg->naside;
}

void
rgrp_release(struct rgrp_hold *h)
{
	if (h->rg == NULL)
		return;
	glock_release(&h->gh);
	quota_release(h->claim);
	h->rg = NULL;
	h->claim = NULL;
}

bool
rgrp_contains(const struct rgrp_hold *h, uint64_t blkno)
{
	return blkno >= h->rg->ri.data0 &&
	    blkno - h->rg->ri.data0 < h->rg->ri.data;
}

unsigned
rgrp_log_blocks(const struct rgrp_hold *h, unsigned nblocks)
{
	/* The header is in the first bitmap block. */
	return MIN(h->rg->nbits, nblocks + 1) + TR_STATFS +
	    (h->rg->fs->quota != NULL ? TR_QUOTA : 0);
}

/*
 * Reports the unlinked dinodes from block *from of the data area on.  False: it has
 * stopped at *from, and more may follow.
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

/* ENOSPC: not n blocks here; EAGAIN: somebody else works here. */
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
 * Our own rgrps are tried close behind the file's goal, and then from this node's
 * last allocation on, in steps that grow to cross a full region.  The passes from
 * PASS_TRY on omit no rgrp.  A large file first looks for a long run
 * (rgrp_window.5), up to the first batch of PASS_TRY.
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
	/* What is ours need not be asked for, nor what is nobody else's. */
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
 * The passes that wait only look, in SH, so that all nodes can know that at once.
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
 * likewise in an outage.  An rgrp counts as full if it is unreadable both before
 * and after a successful read of the superblock, unless it had room when last read.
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

/* Files that were removed lately are freed; a commit makes their room usable. */
static int
try_flushed(struct gfs *fs, struct search *s, struct rgrp_hold *h)
{
	bool more = true;
	int error = ENOSPC;

	for (unsigned i = 0; found_none(error) && more && i < DRAINS; i++) {
		more = unlinked_drain(fs);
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
		/* A batch disturbs the other nodes, unless the rgrps are full. */
		if (s.pass > PASS_TRY)
			s.singles = s.pass < PASS_ALL ? SINGLES : 0;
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

/* Stops at n.  EHOSTDOWN: a lost node keeps an rgrp. */
static int
count_free(struct gfs *fs, uint64_t n, uint64_t *sum)
{
	struct rgrp_walk w = { 0 };
	struct rgrp_hold h;
	struct rgrp *rg;
	int error = rgrp_fresh(fs);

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
	}
	return error;
}

/* The counters of statfs(2) lag behind, so only the rgrps can refuse. */
int
rgrp_check_room(struct gfs *fs, uint64_t n)
{
	bool nested, more = true;
	struct statvfs st;
	uint64_t sum = 0;
	int error = gfs_statfs(fs, &st);

	if (error != 0 || n <= st.f_bfree)
		return error;
	nested = env_set_refusable(true);
	error = count_free(fs, n, &sum);
	for (unsigned i = 0; error == 0 && sum < n && more && i < DRAINS; i++) {
		more = unlinked_drain(fs);
		error = count_free(fs, n, &sum);
	}
	(void)env_set_refusable(nested);
	/* Only the volume's size bounds the blocks that a lost node keeps. */
	if (error == EHOSTDOWN || (error == 0 && unlinked_postponed(fs)))
		return sum < n && n > st.f_blocks ? ENOSPC : 0;
	return error == 0 && sum < n ? ENOSPC : error;
}

int
rgrp_hold_block(struct gfs *fs, uint64_t blkno, struct rgrp_hold *h)
{
	struct rgrp *rg;
	int error;

	memset(h, 0, sizeof(*h));
	error = rgrp_fresh(fs);
	if (error != 0)
		return error;
	rg = rgrp_of(fs, blkno);
	if (rg == NULL)
		return fs_corrupt(fs, blkno, "block in no resource group");
	error = rgrp_lock(rg, GLS_EX, 0, &h->gh);
	if (error == 0)
		h->rg = rg;
	return error;
}

int
rgrp_expect(const struct rgrp_hold *h, struct ginode *ip, uint64_t blkno,
    uint64_t n, unsigned state)
{
	struct rgrp_bits *bi;
	uint32_t i, good;

	for (; n > 0; n -= good, blkno += good) {
		if (!rgrp_contains(h, blkno))
			return damage_found(ip->gl, blkno,
			    "in no resource group");
		i = (uint32_t)(blkno - h->rg->ri.data0);
		bi = rgrp_bits_of(h->rg, i);
		i -= bi->start;
		good = bm_run(bi->bh->data + bi->off, i,
		    (uint32_t)MIN(n, bi->nblocks - i), state);
		if (good == 0)
			return damage_found(ip->gl, blkno,
			    "its state in the bitmap is %u, not %u",
			    bm_get(bi->bh->data + bi->off, i), state);
	}
	return 0;
}

/* The header and the value block, from hdr; RGRP_LVB_WATCH stays. */
static void
write_header(struct rgrp *rg)
{
	const struct rgrps *rs = rg->fs->rgrps;
	uint8_t *lvb = rg->gl->lm.lvb;

	trans_add_meta(rg->bits[0].bh);
	/* The last one may have got a successor. */
	if (rg->index + 1 < rs->n)
		rg->hdr.skip = (uint32_t)(rs->byindex[rg->index + 1]->ri.addr -
		    rg->ri.addr);
	rgrp_encode(&rg->hdr, rg->bits[0].bh->data);
	od_put32(lvb, GFS2_MAGIC);
	od_put32(lvb + 4, rg->hdr.flags);
	od_put32(lvb + 8, rg->hdr.free);
	od_put32(lvb + 12, rg->hdr.dinodes);
	od_put64(lvb + 16, rg->hdr.igeneration);
	od_put32(lvb + 24, rg->unlinked);
}

static uint8_t *
real_bits(struct rgrp_bits *bi)
{
	return bi->bh->data + bi->off;
}

void
rgrp_set_trimmed(struct rgrp *rg)
{
	ASSERT(trans_active(rg->fs));
	rg->hdr.flags |= GFS2_RGF_TRIMMED;
	write_header(rg);
}

uint32_t
rgrp_find_run(const struct rgrp *rg, const struct rgrp_bits *bi,
    const uint8_t *bits, unsigned state, uint32_t from, uint32_t to,
    uint32_t *n)
{
	const uint64_t base = rg->ri.data0 + bi->start;
	const struct rgrp_aside *a;
	uint64_t max;
	uint32_t at;

	while (from < to && (at = bm_find(bits, from, to, state)) != BM_NONE) {
		max = MIN(*n, to - at);
		from = at;
		LIST_FOREACH(a, &rg->aside, entry) {
			if (a->blkno > base + at)
				max = MIN(max, a->blkno - (base + at));
			else if (a->blkno + a->n > base + at)
				from = (uint32_t)(a->blkno + a->n - base);
		}
		if (from == at) {
			*n = bm_run(bits, at, (uint32_t)max, state);
			return at;
		}
	}
	return BM_NONE;
}

/* A7 */
int
rgrp_set_aside(struct rgrp_hold *h, uint64_t goal, unsigned min, unsigned max,
    struct rgrp_aside *a)
{
	struct rgrp *rg = h->rg;
	uint32_t i;

	a->n = MIN(max, rgrp_available(h));
	if ((rg->naside > 0 && rg->gl->demand) ||
	    rgrp_find_free(rg, RGRP_ZEROED, goal, &a->n, &i) == NULL ||
	    a->n < min)
		return EAGAIN;
	a->rg = rg;
	a->blkno = rg->ri.data0 + i;
	LIST_INSERT_HEAD(&rg->aside, a, entry);
	rg->naside += a->n;
	glock_lend(rg->gl, GLS_EX);
	return 0;
}

int
rgrp_hold_aside(const struct rgrp_aside *a, struct rgrp_hold *h)
{
	int error = rgrp_lock(a->rg, GLS_EX, 0, &h->gh);

	h->rg = error == 0 ? a->rg : NULL;
	/* rgrp_window.3 */
	rgrp_window_clear(a->rg, (uint32_t)(a->blkno - a->rg->ri.data0), a->n);
	return error;
}

void
rgrp_put_back(struct rgrp_aside *a)
{
	LIST_REMOVE(a, entry);
	a->rg->naside -= a->n;
	if (a->rg->naside == 0)
		glock_lend(a->rg->gl, GLS_UN);
}

/* To a state in use: the clone, where it exists, must know at once. */
static void
set_state(struct rgrp_bits *bi, uint32_t i, unsigned n, unsigned state)
{
	unsigned k;

	trans_add_meta(bi->bh);
	for (k = 0; k < n; k++) {
		bm_set(real_bits(bi), i - bi->start + k, state);
		if (bi->clone != NULL)
			bm_set(bi->clone, i - bi->start + k, state);
		if (bi->freed != NULL)
			bm_set(bi->freed, i - bi->start + k, GFS2_BLKST_FREE);
	}
}

int
rgrp_alloc_blocks(struct rgrp_hold *h, struct ginode *ip, uint64_t goal,
    unsigned *n, uint64_t *blkno)
{
	struct rgrp *rg = h->rg;
	struct rgrp_bits *bi;
	uint32_t i;

	ASSERT(trans_active(rg->fs));
	bi = ip != NULL ? rgrp_find_for(rg, ip, goal, n, &i) :
			  rgrp_find_free(rg, RGRP_NO_FILE, goal, n, &i);
	if (bi == NULL)
		return ENOSPC;
	set_state(bi, i, *n, GFS2_BLKST_USED);
	rg->hdr.free -= *n;
	write_header(rg);
	*blkno = rg->ri.data0 + i;
	if (ip != NULL) {
		rgrp_window_note(rg, ip, i, *n);
		ip->goal = *blkno + *n - 1;
		ip->blocks += *n;
		quota_charge(ip, *n);
	}
	statfs_change(rg->fs, 0, -(int64_t)*n, 0);
	return 0;
}

int
rgrp_pick_dinode(struct rgrp_hold *h, uint64_t goal, uint64_t avoid,
    uint64_t *blkno)
{
	/* rgrp_window.2: repeated picks must reach every free block. */
	uint64_t owner = avoid == 0 ? RGRP_NO_FILE : RGRP_ANYWHERE;
	unsigned tries, n;
	uint32_t i;

	for (tries = 0; tries < 2; tries++) {
		n = 1;
		if (rgrp_find_free(h->rg, owner, goal, &n, &i) == NULL)
			return ENOSPC;
		*blkno = h->rg->ri.data0 + i;
		if (*blkno != avoid)
			return 0;
		goal = *blkno + 1;
	}
	return ENOSPC;
}

int
rgrp_alloc_dinode(struct rgrp_hold *h, struct ginode *dir, uint64_t *blkno,
    uint64_t *generation)
{
	struct rgrp *rg = h->rg;
	struct rgrp_bits *bi;
	unsigned n = 1;
	uint32_t i;

	ASSERT(trans_active(rg->fs));
	/* From the block that was picked: it is free, so it is found. */
	bi = rgrp_find_free(rg, RGRP_ANYWHERE, *blkno, &n, &i);
	if (bi == NULL)
		return ENOSPC;
	*blkno = rg->ri.data0 + i;
	set_state(bi, i, 1, GFS2_BLKST_DINODE);
	rg->hdr.free--;
	rg->hdr.dinodes++;
	*generation = rg->hdr.igeneration++;
	if (*generation == 0)
		*generation = rg->hdr.igeneration++;
	write_header(rg);
	statfs_change(rg->fs, 0, -1, 1);
	return 0;
}

/* The blocks of a bitmap's byte that have become free, as blocks in use. */
static uint8_t
find_freed(unsigned before, unsigned now)
{
	return (uint8_t)((before | before >> 1) & ~(now | now >> 1) & 0x55u);
}

/* A4: free in the log as committed and free now, and nothing else. */
static void
committed(struct bh *bh, const uint8_t *image)
{
	struct rgrp *rg = bh->gl == NULL ? NULL : bh->gl->object;
	struct rgrp_bits *bi = NULL;
	uint32_t i = 0, len;
	unsigned b;

	for (b = 0; rg != NULL && b < rg->nbits && bi == NULL; b++)
		if (rg->bits[b].bh == bh)
			bi = &rg->bits[b];
	if (bi == NULL || bi->clone == NULL)
		return;
	rg->pending -= bi->pending;
	bi->pending = 0;
	rg->no_run = 0; /* rgrp_window.6 */
	/* One commit can free thousands of bitmaps, and nothing else runs. */
	len = (bi->nblocks + 3) / 4;
	if (!rg->fs->opts.discard &&
	    memcmp(image + bi->off, real_bits(bi), len) == 0)
		i = len;
	for (; i < len; i++) {
		uint8_t now = real_bits(bi)[i];
		uint8_t kept = find_freed(image[bi->off + i], now);

		bi->pending += (uint32_t)__builtin_popcount(kept);
		trim_note(rg, bi, i, find_freed(bi->clone[i], now | kept));
		bi->clone[i] = now | kept;
	}
	rg->pending += bi->pending;
	if (bi->pending == 0) {
		free(bi->clone);
		bi->clone = NULL;
		rgrp_cache_settle(rg);
	}
}

static bool
make_clone(struct rgrp_bits *bi)
{
	size_t len = (bi->nblocks + 3) / 4;

	if (bi->clone != NULL)
		return true;
	bi->clone = malloc(len);
	if (bi->clone == NULL)
		return false;
	memcpy(bi->clone, real_bits(bi), len);
	return true;
}

/*
 * Frees up to n blocks of one bitmap block, which must be in the state "from".
 * Returns their number; 0 means that the mount has withdrawn.
 */
static uint32_t
free_bits(struct rgrp *rg, uint64_t blkno, uint32_t n, unsigned from)
{
	uint32_t i = (uint32_t)(blkno - rg->ri.data0);
	uint32_t watched = od_get32(rg->gl->lm.lvb + RGRP_LVB_WATCH);
	struct rgrp_bits *bi = rgrp_bits_of(rg, i);

	n = bm_run(real_bits(bi), i - bi->start,
	    MIN(n, bi->start + bi->nblocks - i), from);
	if (n == 0) {
		(void)fs_corrupt(rg->fs, blkno,
		    "block to be freed is in state %u, not %u",
		    bm_get(real_bits(bi), i - bi->start), from);
		return 0;
	}
	trans_add_meta(bi->bh);
	if (!make_clone(bi)) {
		/* A4 cannot be kept, nor the transaction be taken back. */
		gfs_withdraw(rg->fs, "out of memory");
		return 0;
	}
	bm_fill(real_bits(bi), i - bi->start, n, GFS2_BLKST_FREE);
	if (watched > i && watched <= i + n)
		od_put32(rg->gl->lm.lvb + RGRP_LVB_WATCH, RGRP_WATCH_FREED);
	bi->pending += n;
	rg->pending += n;
	rg->hdr.free += n;
	log_on_commit_image(bi->bh, committed);
	return n;
}

void
rgrp_free_blocks(struct rgrp_hold *h, struct ginode *ip, uint64_t blkno,
    unsigned n, bool meta)
{
	struct rgrp *rg = h->rg;
	unsigned k, freed = 0;

	ASSERT(trans_active(rg->fs));
	do {
		k = free_bits(rg, blkno + freed, n - freed, GFS2_BLKST_USED);
		freed += k;
	} while (k > 0 && freed < n);
	for (k = 0; k < freed; k++) {
		if (meta)
			trans_add_revoke(ip->gl, blkno + k);
		else
			cache_forget(rg->fs, blkno + k);
	}
	ip->blocks -= MIN(ip->blocks, freed);
	quota_charge(ip, -(int64_t)freed);
	/* There is something to discard again. */
	rg->hdr.flags &= ~(uint32_t)GFS2_RGF_TRIMMED;
	write_header(rg);
	statfs_change(rg->fs, 0, freed, 0);
}

/* Between a dinode that has names, and one that has none. */
static void
change_dinode(struct rgrp_hold *h, uint64_t blkno, unsigned from, unsigned to)
{
	struct rgrp *rg = h->rg;
	uint32_t i = (uint32_t)(blkno - rg->ri.data0);
	struct rgrp_bits *bi = rgrp_bits_of(rg, i);
	unsigned state = bm_get(real_bits(bi), i - bi->start);

	ASSERT(trans_active(rg->fs));
	if (state != from) {
		fs_corrupt(rg->fs, blkno, "dinode is in state %u, not %u",
		    state, from);
		return;
	}
	set_state(bi, i, 1, to);
	if (to == GFS2_BLKST_UNLINKED)
		rg->unlinked++;
	else
		rg->unlinked--;
	write_header(rg);
}

void
rgrp_unlink_dinode(struct rgrp_hold *h, uint64_t blkno)
{
	change_dinode(h, blkno, GFS2_BLKST_DINODE, GFS2_BLKST_UNLINKED);
}

void
rgrp_name_dinode(struct rgrp_hold *h, uint64_t blkno)
{
	change_dinode(h, blkno, GFS2_BLKST_UNLINKED, GFS2_BLKST_DINODE);
}

void
rgrp_free_dinode(struct rgrp_hold *h, struct ginode *ip)
{
	struct rgrp *rg = h->rg;

	ASSERT(trans_active(rg->fs));
	if (free_bits(rg, ip->addr, 1, GFS2_BLKST_UNLINKED) == 0)
		return;
	/*
	 * The block's next inode must get a higher formal number, although
	 * fsck.gfs2 and gfs2_convert start the counter at 0.
	 */
	rg->hdr.igeneration = MAX(rg->hdr.igeneration, ip->formal + 1);
	rg->hdr.dinodes--;
	rg->unlinked--;
	rg->hdr.flags &= ~(uint32_t)GFS2_RGF_TRIMMED;
	write_header(rg);
	trans_add_revoke(ip->gl, ip->addr);
	quota_charge(ip, -1);
	statfs_change(rg->fs, 0, 1, -1);
}
