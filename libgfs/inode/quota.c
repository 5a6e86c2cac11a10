/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tracks block usage by user and group in the file "quota", like the kernel's
 * gfs2 with quota=account.  quota_limit.c enforces the limits.
 *
 * quota.1  A transaction that allocates or frees an inode's blocks, or changes
 *          its owner, also records that in a slot of this node's change file.
 *          System files are not counted.
 * quota.2  One transaction moves a change from its slot to the quota record, so
 *          the sum is exact at every commit.
 * quota.3  Without a mount option, accounting is on if the quota file shows
 *          that it was in use.
 * quota.4  A surviving mount moves a dead mount's slots into its own file, each
 *          in one transaction, and settles them at once.  It does so when it
 *          takes over the statfs change (statfs.c).
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/journal/jindex.h"
#include "libgfs/journal/log.h"
#include "bmap.h"
#include "file.h"
#include "inode.h"
#include "quota.h"
#include "statfs.h"

enum {
	SLOT = 16, /* bytes in a change file: change, flags, id */
	MKFS_SIZE = 2 * QUOTA_RECORD /* root's records, from mkfs */
};

static int
change_cmp(const struct quota_change *a, const struct quota_change *b)
{
	return (a->record > b->record) - (a->record < b->record);
}

RB_GENERATE_INTERNAL(quota_changes, quota_change, node, change_cmp,
    UNUSED static)

static uint8_t *
slot_of(const struct quota *q, uint32_t slot)
{
	return q->bh[slot / q->per_block]->data + OD_META_SIZE +
	    (size_t)(slot % q->per_block) * SLOT;
}

static struct quota_change *
change_new(struct quota *q, uint64_t record, uint32_t slot, int64_t blocks)
{
	struct quota_change *c = calloc(1, sizeof(*c));

	if (c == NULL)
		return NULL;
	c->record = record;
	c->slot = slot;
	c->blocks = blocks;
	q->used[slot] = 1;
	RB_INSERT(quota_changes, &q->changes, c);
	return c;
}

/* In a transaction: a free slot, or NULL. */
static struct quota_change *
change_take(struct gfs *fs, uint64_t record)
{
	struct quota *q = fs->quota;
	uint32_t n = q->nbh * q->per_block, i;
	struct quota_change *c;

	for (i = 0; i < n && q->used[q->next]; i++)
		q->next = (q->next + 1) % n;
	if (i == n) {
		if (!q->full)
			gfs_log(fs,
			    "the quota change file is full, because too many "
			    "users and groups have changed files: their "
			    "usage is inaccurate");
		q->full = true;
		return NULL;
	}
	c = change_new(q, record, q->next, 0);
	if (c == NULL)
		gfs_withdraw(fs, "out of memory");
	else
		c->slack = quota_slack(fs, 0);
	return c;
}

/* In a transaction that has reserved a block for the slot. */
static void
add_change(struct gfs *fs, uint64_t record, int64_t blocks)
{
	struct quota *q = fs->quota;
	struct quota_change key = { .record = record };
	struct quota_change *c = RB_FIND(quota_changes, &q->changes, &key);
	uint8_t *p;

	if (c == NULL)
		c = change_take(fs, record);
	if (c == NULL)
		return;
	c->blocks += blocks;
	if (q->enforced && c->blocks != 0 && llabs(c->blocks) > c->slack)
		statfs_wake(fs);
	trans_add_meta(q->bh[c->slot / q->per_block]);
	p = slot_of(q, c->slot);
	memset(p, 0, SLOT);
	if (c->blocks != 0) {
		od_put64(p, (uint64_t)c->blocks);
		od_put32(p + 8, record % 2 == 0 ? GFS2_QCF_USER : 0);
		od_put32(p + 12, (uint32_t)(record / 2));
		return;
	}
	q->used[c->slot] = 0;
	RB_REMOVE(quota_changes, &q->changes, c);
	free(c);
}

static void
charge_owners(const struct ginode *ip, uint32_t uid, uint32_t gid,
    int64_t blocks)
{
	if (ip->fs->quota == NULL || blocks == 0 ||
	    (ip->diskflags & GFS2_DIF_SYSTEM) != 0)
		return;
	add_change(ip->fs, 2 * (uint64_t)uid, blocks);
	add_change(ip->fs, 2 * (uint64_t)gid + 1, blocks);
}

void
quota_charge(const struct ginode *ip, int64_t blocks)
{
	charge_owners(ip, ip->uid, ip->gid, blocks);
}

void
quota_move(const struct ginode *ip, uint32_t uid, uint32_t gid)
{
	if (uid == ip->uid && gid == ip->gid)
		return;
	charge_owners(ip, ip->uid, ip->gid, -(int64_t)ip->blocks);
	charge_owners(ip, uid, gid, (int64_t)ip->blocks);
}

struct quota_change *
quota_change_from(struct gfs *fs, uint64_t record)
{
	struct quota_change key = { .record = record };

	if (fs->quota == NULL)
		return NULL;
	return RB_NFIND(quota_changes, &fs->quota->changes, &key);
}

int
quota_prepare(struct gfs *fs, uint64_t record, uint8_t buf[QUOTA_RECORD])
{
	struct ginode *ip = fs->quota_file;
	uint64_t off = record * QUOTA_RECORD;
	struct extent a = { 0 }, b = { 0 };
	unsigned shift = fs->bshift;
	size_t n;
	int error;

	memset(buf, 0, QUOTA_RECORD);
	error = file_read(ip, buf, QUOTA_RECORD, off, &n);
	if (error == 0 && n == QUOTA_RECORD && ip->height == 0)
		return 0;
	if (error == 0 && ip->height > 0)
		error = bmap_map(ip, off >> shift, 1, false, &a);
	if (error == 0 && ip->height > 0)
		error = bmap_map(ip, (off + QUOTA_RECORD - 1) >> shift, 1,
		    false, &b);
	if (error != 0 || (n == QUOTA_RECORD && a.blkno != 0 && b.blkno != 0))
		return error;
	return file_write(ip, buf, QUOTA_RECORD, off);
}

/* quota.2 */
static int
sync_record(struct gfs *fs, uint64_t record)
{
	struct ginode *ip = fs->quota_file;
	struct quota_change key = { .record = record }, *c;
	uint8_t buf[QUOTA_RECORD];
	int64_t moved, value;
	int error;

	error = quota_prepare(fs, record, buf);
	if (error == 0)
		error = trans_begin(fs, 2 + TR_DINODE + TR_QUOTA, 0);
	if (error != 0)
		return error;
	c = RB_FIND(quota_changes, &fs->quota->changes, &key);
	if (c != NULL) {
		/* Others may change or free c while the block is read again. */
		moved = c->blocks;
		/*
		 * May be negative until the allocating node syncs its change.
		 */
		value = quota_number(buf + QUOTA_AT_VALUE) + moved;
		od_put64(buf + QUOTA_AT_VALUE, (uint64_t)value);
		error = file_overwrite(ip, buf, QUOTA_RECORD,
		    record * QUOTA_RECORD);
		if (error == 0)
			add_change(fs, record, -moved);
	}
	return trans_close(fs, error);
}

static int
sync_all(struct gfs *fs, bool patient)
{
	const struct quota_change *c;
	uint64_t record = 0;
	struct gholder gh;
	int error;

	if (fs->quota == NULL || RB_EMPTY(&fs->quota->changes))
		return 0;
	error = fs_writable(fs);
	if (error == 0)
		error = (patient ? inode_lock : inode_lock_soon)(fs->quota_file,
		    GLS_EX, GLF_NOCACHE, &gh);
	if (error != 0)
		return error;
	while (error == 0 && (c = quota_change_from(fs, record)) != NULL) {
		record = c->record;
		error = sync_record(fs, record++);
	}
	glock_release(&gh);
	fs->quota->full = false;
	return error;
}

int
quota_sync(struct gfs *fs)
{
	return sync_all(fs, false);
}

int
quota_settle(struct gfs *fs)
{
	return sync_all(fs, true);
}

/* quota.3: does the file have more than root's records? */
static int
in_use(struct gfs *fs, bool *yes)
{
	struct gholder gh;
	int error = inode_lock(fs->quota_file, GLS_SH, 0, &gh);

	if (error != 0)
		return error;
	*yes = fs->quota_file->size > MKFS_SIZE;
	glock_release(&gh);
	return 0;
}

static uint64_t
slot_record(const uint8_t *p)
{
	return 2 * (uint64_t)od_get32(p + 12) +
	    ((od_get32(p + 8) & GFS2_QCF_USER) == 0);
}

static uint32_t
change_blocks(const struct ginode *ip)
{
	if (ip->height == 0)
		return 0;
	return (uint32_t)(MIN(ip->size, 64u << 20) >> ip->fs->bshift);
}

/* Reads block b of a change file, for a caller that reads all in order. */
static int
read_block(struct ginode *ip, uint32_t b, struct bh **bh)
{
	struct extent ext;
	int error = bmap_map(ip, b, change_blocks(ip) - b, false, &ext);

	if (error != 0)
		return error;
	if (ext.blkno == 0) {
		(void)damage_found(ip->gl, ip->addr,
		    "quota changes: block %u is missing", b);
		return ip->fs->withdrawn ? EIO : EUCLEAN;
	}
	if (b % 64 == 0)
		cache_readahead(ip->gl, ext.blkno, (unsigned)MIN(ext.len, 64u),
		    0);
	return cache_read_meta(ip->gl, ext.blkno, GFS2_METATYPE_QC, bh);
}

/* quota.4 */
static int
take_block(struct gfs *fs, struct bh *bh)
{
	uint8_t *p = bh->data + OD_META_SIZE;
	int error = 0;

	for (; error == 0 && p + SLOT <= bh->data + fs->bsize; p += SLOT) {
		if (od_get64(p) == 0)
			continue;
		error = trans_begin(fs, 2, 0);
		if (error != 0)
			break;
		add_change(fs, slot_record(p), quota_number(p));
		trans_add_meta(bh);
		memset(p, 0, SLOT);
		fs->quota->inherited = true;
		error = trans_close(fs, 0);
	}
	return error;
}

/* The slots that an error leaves behind wait for the next attempt. */
int
quota_take_over(struct gfs *fs, unsigned jid)
{
	struct gholder gh;
	struct ginode *ip;
	char name[32];
	int error;

	(void)snprintf(name, sizeof(name), "quota_change%u", jid);
	/* The change file of an unknown journal may be half made. */
	if (fs->quota == NULL || jid >= fs->njournals)
		return 0;
	error = gfs_lookup(fs->per_node, name, &ip);
	if (error != 0)
		return error;
	gholder_init(&gh);
	error = mount_has(fs, ip->addr) ?
	    EUCLEAN :
	    inode_lock(ip, GLS_EX, GLF_TRY | GLF_NOCACHE, &gh);
	for (uint32_t b = 0; error == 0 && b < change_blocks(ip); b++) {
		struct bh *bh = NULL;

		error = read_block(ip, b, &bh);
		if (error == 0)
			error = take_block(fs, bh);
		cache_put(bh);
	}
	env_halfway(false);
	glock_release(&gh);
	inode_put(ip);
	if (fs->quota->inherited)
		statfs_wake(fs);
	return error;
}

/* Loads the slots left by the previous user of this journal. */
static int
load_block(struct quota *q, uint32_t b)
{
	uint32_t slot = b * q->per_block, end = slot + q->per_block;
	struct quota_change key = { 0 };
	const uint8_t *p;

	for (; slot < end; slot++) {
		p = slot_of(q, slot);
		if (od_get64(p) == 0)
			continue;
		key.record = slot_record(p);
		q->inherited = true;
		/* No implementation writes two slots for one record. */
		if (RB_FIND(quota_changes, &q->changes, &key) != NULL)
			q->used[slot] = 1;
		else if (change_new(q, key.record, slot, quota_number(p)) ==
		    NULL)
			return ENOMEM;
	}
	return 0;
}

static int
load_changes(struct gfs *fs, struct quota *q)
{
	struct ginode *ip = fs->quota_change;
	uint32_t n, b;
	int error = ip->valid ? 0 : inode_refresh(ip);

	if (error != 0)
		return error;
	n = change_blocks(ip);
	if (n == 0)
		return fs_corrupt(fs, ip->addr, "quota changes: no blocks");
	q->per_block = (fs->bsize - OD_META_SIZE) / SLOT;
	q->bh = calloc(n, sizeof(struct bh *));
	q->used = calloc(n, q->per_block);
	if (q->bh == NULL || q->used == NULL)
		return ENOMEM;
	for (b = 0; error == 0 && b < n; b++) {
		error = read_block(ip, b, &q->bh[b]);
		q->nbh += error == 0;
		if (error == 0)
			error = load_block(q, b);
	}
	return error;
}

static void
quota_free(struct quota *q)
{
	struct quota_change *c;
	uint32_t b;

	while ((c = RB_ROOT(&q->changes)) != NULL) {
		RB_REMOVE(quota_changes, &q->changes, c);
		free(c);
	}
	for (b = 0; b < q->nbh; b++)
		cache_put(q->bh[b]);
	free(q->bh);
	free(q->used);
	free(q);
}

int
quota_start(struct gfs *fs, enum gfs_quota how)
{
	struct quota *q;
	bool on = how != GFS_QUOTA_OFF;
	int error = 0;

	if (how == GFS_QUOTA_AS_BEFORE)
		error = in_use(fs, &on);
	if (error != 0 || !on)
		return error;
	q = calloc(1, sizeof(*q));
	if (q == NULL)
		return ENOMEM;
	RB_INIT(&q->changes);
	LIST_INIT(&q->claims);
	waitq_init(&q->wq);
	q->quiet = how == GFS_QUOTA_QUIET;
	q->enforced = how == GFS_QUOTA_ON || q->quiet;
	error = load_changes(fs, q);
	if (error == 0)
		fs->quota = q;
	else
		quota_free(q);
	return error;
}

void
quota_stop(struct gfs *fs)
{
	if (fs->quota != NULL)
		quota_free(fs->quota);
	fs->quota = NULL;
}
