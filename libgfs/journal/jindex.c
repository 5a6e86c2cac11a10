/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The journals: the files journal0, journal1, ... of the jindex directory,
 * each with its extents kept in memory, because a journal must be found when
 * nothing but the device can be relied on.
 *
 * Invariants
 *	J1  the extents of a journal cover its blocks 0..n-1 without a gap, in
 *	    order, and lie inside the device;
 *	J2  journals are numbered without a gap from 0;
 *	J3  recovery must look up names while a journal may await its replay, and a
 *	    replay on another node invalidates no cache.  So gfs_lookup() keeps
 *	    neither the lock nor the blocks of the jindex directory.
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/inode/bmap.h"
#include "libgfs/inode/inode.h"
#include "jindex.h"
#include "journal_file.h"
#include "mmp.h"

enum {
	JOURNALS_MAX = 1024
};

#define JOURNAL_MIN (8ull << 20)
#define JOURNAL_MAX (1ull << 30)

/* Blocks first.. of the journal are at.. on the device. */
struct jext {
	uint32_t first;
	uint32_t len;
	uint64_t at;
};

struct journal {
	struct ginode *ip; /* a reference */
	unsigned jid;
	uint32_t nblocks;
	struct jext *ext;
	unsigned next;
	struct log_mark mark;
	uint64_t looked;
	struct log_header head;
	bool head_known;
	struct bad_block bad;
};

/* Bisection: journals that were added later may be in many pieces. */
uint64_t
jindex_map(const struct journal *j, uint32_t n)
{
	unsigned lo = 0, hi = j->next, mid;

	ASSERT(n < j->nblocks);
	while (hi - lo > 1) {
		mid = lo + (hi - lo) / 2;
		if (j->ext[mid].first <= n)
			lo = mid;
		else
			hi = mid;
	}
	return j->ext[lo].at + (n - j->ext[lo].first);
}

uint32_t
jindex_blocks(const struct journal *j)
{
	return j->nblocks;
}

uint64_t
jindex_inode(const struct journal *j)
{
	return j->ip->addr;
}

struct log_mark *
jindex_mark(struct journal *j)
{
	return &j->mark;
}

uint64_t *
jindex_checked_at(struct journal *j)
{
	return &j->looked;
}

struct bad_block *
jindex_bad_block(struct journal *j)
{
	return &j->bad;
}

const struct bad_block *
jindex_find_bad_block(const struct gfs *fs, unsigned jid, int error)
{
	if (!is_medium_error(error) || jid >= fs->njournals ||
	    fs->journals[jid]->bad.addr == 0)
		return NULL;
	return &fs->journals[jid]->bad;
}

void
jindex_keep_head(struct journal *j, const struct log_header *h)
{
	j->head = *h;
	j->head_known = true;
}

bool
jindex_take_head(struct journal *j, struct log_header *h)
{
	bool known = j->head_known;

	if (known)
		*h = j->head;
	j->head_known = false;
	return known;
}

/* Neighbours are joined, so a journal of mkfs.gfs2 is a single extent. */
static int
add_extent(struct journal *j, uint64_t lblk, const struct extent *e)
{
	struct jext *p, *last = j->next > 0 ? &j->ext[j->next - 1] : NULL;

	if (last != NULL && last->at + last->len == e->blkno) {
		last->len += (uint32_t)e->len;
		return 0;
	}
	p = reallocarray(j->ext, j->next + 1, sizeof(*p));
	if (p == NULL)
		return ENOMEM;
	j->ext = p;
	p[j->next].first = (uint32_t)lblk;
	p[j->next].len = (uint32_t)e->len;
	p[j->next].at = e->blkno;
	j->next++;
	return 0;
}

/* Maps the whole file, J1. */
static int
map_journal(struct gfs *fs, struct journal *j, char *why, size_t whylen)
{
	uint64_t lblk = 0;
	struct extent e;
	int error;

	while (lblk < j->nblocks) {
		error = bmap_map(j->ip, lblk, j->nblocks - lblk, false, &e);
		if (error != 0) {
			snprintf(why, whylen,
			    "journal %u: cannot map block "
			    "%llu: %s",
			    j->jid, (unsigned long long)lblk, strerror(error));
			return error;
		}
		if (e.blkno == 0 || e.len == 0 || e.len > j->nblocks - lblk ||
		    !dev_has(fs->dev, e.blkno, e.len, fs->bshift)) {
			snprintf(why, whylen,
			    "journal %u: block %llu is not mapped to the "
			    "device",
			    j->jid, (unsigned long long)lblk);
			return EUCLEAN;
		}
		error = add_extent(j, lblk, &e);
		if (error != 0) {
			snprintf(why, whylen, "out of memory");
			return error;
		}
		lblk += e.len;
	}
	return 0;
}

/* The size limits are those of the kernel. */
static int
load_locked(struct gfs *fs, struct journal *j, char *why, size_t whylen)
{
	uint64_t size = j->ip->size;

	if (size < JOURNAL_MIN || size > JOURNAL_MAX || size % fs->bsize != 0) {
		snprintf(why, whylen, "journal %u: impossible size %llu",
		    j->jid, (unsigned long long)size);
		return EUCLEAN;
	}
	j->nblocks = (uint32_t)(size >> fs->bshift);
	return map_journal(fs, j, why, whylen);
}

static void
jindex_close(struct journal *j)
{
	inode_put(j->ip);
	free(j->ext);
	free(j);
}

/* ENOENT: jindex does not name this journal. */
static int
jindex_open(struct gfs *fs, unsigned jid, struct journal **out, char *why,
    size_t whylen)
{
	struct journal *j;
	struct ginode *ip;
	struct gholder gh;
	char name[32];
	int error;

	snprintf(name, sizeof(name), "journal%u", jid);
	error = gfs_lookup(fs->jindex, name, &ip);
	if (error != 0 && error != ENOENT)
		snprintf(why, whylen, "cannot look up %s: %s", name,
		    strerror(error));
	if (error != 0)
		return error;
	j = calloc(1, sizeof(*j));
	if (j == NULL) {
		inode_put(ip);
		snprintf(why, whylen, "out of memory");
		return ENOMEM;
	}
	j->ip = ip;
	j->jid = jid;
	gholder_init(&gh);
	error = inode_lock(ip, GLS_SH, GLF_NOEXP, &gh);
	if (error != 0)
		snprintf(why, whylen, "journal %u: cannot lock: %s", jid,
		    strerror(error));
	else {
		error = load_locked(fs, j, why, whylen);
		glock_release(&gh);
	}
	if (error != 0)
		jindex_close(j);
	else
		*out = j;
	return error;
}

/*
 * Loads those that are not loaded yet, so it also serves after journals were
 * added to a mounted volume.
 */
int
jindex_load(struct gfs *fs, char *why, size_t whylen)
{
	struct journal *j, **v;
	unsigned jid;
	int error;

	while ((jid = fs->njournals) < JOURNALS_MAX) {
		error = jindex_open(fs, jid, &j, why, whylen);
		if (error == ENOENT)
			break;
		if (error != 0)
			return error;
		/* J2: recovery and jindex_add.c may load at the same time. */
		if (jid < fs->njournals) {
			jindex_close(j);
			continue;
		}
		v = reallocarray(fs->journals, jid + 1, sizeof(*v));
		if (v == NULL) {
			jindex_close(j);
			snprintf(why, whylen, "out of memory");
			return ENOMEM;
		}
		fs->journals = v;
		v[fs->njournals++] = j;
	}
	if (fs->njournals == 0) {
		snprintf(why, whylen, "the volume has no journal");
		return EUCLEAN;
	}
	return 0;
}

void
jindex_free(struct gfs *fs)
{
	while (fs->njournals > 0)
		jindex_close(fs->journals[--fs->njournals]);
	free(fs->journals);
	fs->journals = NULL;
}

static void
keep_first_line(void *arg, const char *line)
{
	struct journal_file *f = arg;

	if (f->why[0] == '\0')
		strlcpy(f->why, line, sizeof(f->why));
}

/* J1 */
static int
take_extents(const struct journal_file *f, struct journal *j)
{
	const struct extent *e;
	int error = 0;

	for (size_t i = 0; i < f->nextents && error == 0; i++) {
		e = &f->extents[i];
		if (e->blkno == 0 ||
		    e->len > (JOURNAL_MAX >> f->bshift) - j->nblocks ||
		    !dev_has(f->dev, e->blkno, e->len, f->bshift))
			return EUCLEAN;
		error = add_extent(j, j->nblocks, e);
		j->nblocks += (uint32_t)e->len;
	}
	if (error == 0 && j->nblocks < JOURNAL_MIN >> f->bshift)
		return EUCLEAN;
	return error;
}

/* recovery.c uses no more of a mount than its device, block size and log. */
int
journal_file_read(struct journal_file *f, bool replay)
{
	struct gfs *fs = calloc(1, sizeof(*fs));
	struct ginode inode = { .addr = f->inode };
	struct journal j = { .ip = &inode, .jid = f->jid };
	int error = fs == NULL ? ENOMEM : take_extents(f, &j);

	f->why[0] = '\0';
	if (error == 0) {
		fs->env = f->env;
		fs->dev = f->dev;
		fs->bshift = f->bshift;
		fs->bsize = 1U << f->bshift;
		fs->logfn = keep_first_line;
		fs->logarg = f;
		error = recovery_read_file(fs, &j, f, replay);
	}
	free(j.ext);
	free(fs);
	return error;
}

unsigned
mount_count_uses(const struct gfs *fs, uint64_t addr)
{
	const struct ginode *own[] = { fs->master, fs->root, fs->jindex,
		fs->rindex, fs->per_node, fs->statfs_master, fs->statfs_local,
		fs->quota_change, fs->quota_file };
	unsigned n = 0;

	for (unsigned i = 0; i < NITEMS(own); i++)
		n += own[i] != NULL && own[i]->addr == addr;
	for (unsigned i = 0; i < fs->njournals; i++)
		n += jindex_inode(fs->journals[i]) == addr;
	return n;
}

bool
mount_has(const struct gfs *fs, uint64_t addr)
{
	return mount_count_uses(fs, addr) > 0;
}
