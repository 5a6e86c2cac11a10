/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Enforces, reads and sets the limits in the quota file.  They count blocks,
 * and have no grace time, as in the kernel's gfs2.
 *
 * quota_limit.1  Before blocks are reserved or change their owner, the record
 *     and this node's change are compared with the limit, under the quota
 *     file's glock in SH.  The order is: inode, quota file, rgrp.
 * quota_limit.2  Each of N nodes settles a change, up or down, once it exceeds
 *     the slack: 1/N of a hundredth of the limit, or of SLACK_MIN.  It grants
 *     nothing before.  So usage exceeds a limit by that hundredth and one
 *     allocation a node at most.
 * quota_limit.3  A grant is a claim until its blocks are charged.  A request
 *     that would pass the limit or the slack together with other claims waits
 *     for their end, so concurrent callers add nothing to that bound.
 * quota_limit.4  Before a refusal, files that were just removed are freed.
 * quota_limit.5  System files, callers with CAP_SYS_RESOURCE, and work without
 *     a caller, such as the writeback of mapped pages, are never refused.  But
 *     an owner at the limit gets no further holes for a mapping.
 * quota_limit.6  Usage is negative while another node has not reported the
 *     blocks that this node has freed; quota_limit.2 bounds that.  Any lower
 *     usage comes from blocks that were never counted.  A claim raises it to 0,
 *     and marks the record.  fsck.gfs --quota writes records without the mark.
 */

#include <linux/capability.h>

#include <errno.h>

#include "libgfs/journal/log.h"
#include "bmap.h"
#include "file.h"
#include "inode.h"
#include "quota.h"
#include "unlinked.h"

enum {
	SLACK_MIN = 1 << 20, /* bytes */
	SILENT_US = 10000000,
	NOTICE_RECORDS = 1000 /* of each kind; the search ends there */
};

#define RECORDS (2 * (uint64_t)QUOTA_NOBODY)

struct quota_claim {
	LIST_ENTRY(quota_claim) entry;
	struct gfs *fs;
	uint64_t record[2]; /* the user's, the group's */
	int64_t blocks;
};

/* One record as this node sees it, in blocks. */
struct account {
	uint64_t record;
	int64_t limit, warn; /* 0: none */
	int64_t used;	     /* includes the change */
	int64_t change;
	bool marked; /* quota_limit.6 */
};

/* From best to worst. */
enum verdict {
	V_FITS,
	V_WAIT, /* quota_limit.3 */
	V_OVER,
	V_SETTLE,  /* quota_limit.2 */
	V_NEGATIVE /* quota_limit.6 */
};

static uint64_t
record_of(uint32_t id, bool group)
{
	return 2 * (uint64_t)id + group;
}

int64_t
quota_slack(const struct gfs *fs, int64_t limit)
{
	if (!fs->lmops->clustered(fs->lm))
		return INT64_MAX;
	return MAX(limit / 100, (int64_t)SLACK_MIN >> fs->bshift) /
	    MAX(__builtin_popcountll(fs->slots), 1);
}

static struct quota_change *
change_of(struct gfs *fs, uint64_t record)
{
	struct quota_change *c = quota_change_from(fs, record);

	return c != NULL && c->record == record ? c : NULL;
}

/* Under the quota file's glock.  Nothing runs after the changes were added. */
static int
read_accounts(struct gfs *fs, struct account *a, unsigned n)
{
	const struct quota_change *c;
	size_t got;
	int error = 0;

	for (unsigned i = 0; error == 0 && i < n; i++) {
		uint8_t buf[QUOTA_AT_MISCOUNTED + 1] = { 0 };

		if (a[i].record < RECORDS)
			error = file_read(fs->quota_file, buf, sizeof(buf),
			    a[i].record * QUOTA_RECORD, &got);
		a[i].limit = MAX(quota_number(buf + QUOTA_AT_LIMIT), 0);
		a[i].warn = MAX(quota_number(buf + QUOTA_AT_WARN), 0);
		a[i].used = quota_number(buf + QUOTA_AT_VALUE);
		a[i].marked = buf[QUOTA_AT_MISCOUNTED] != 0;
	}
	for (unsigned i = 0; error == 0 && i < n; i++) {
		c = change_of(fs, a[i].record);
		a[i].change = c != NULL ? c->blocks : 0;
		a[i].used += a[i].change;
	}
	return error;
}

static int
fetch_accounts(struct gfs *fs, struct account *a, unsigned n)
{
	struct gholder gh;
	int error = inode_lock(fs->quota_file, GLS_SH, 0, &gh);

	if (error == 0)
		error = read_accounts(fs, a, n);
	glock_release(&gh);
	return error;
}

/* quota_limit.6.  Without a limit, the other nodes' changes have no bound. */
static bool
is_negative(const struct gfs *fs, const struct account *a)
{
	if (!fs->lmops->clustered(fs->lm))
		return a->used < 0;
	return a->limit != 0 &&
	    -a->used > MAX(a->limit / 100, (int64_t)SLACK_MIN >> fs->bshift);
}

/* Under the quota file's glock in EX. */
static int
raise_to_zero(struct gfs *fs, struct account *a)
{
	uint8_t buf[QUOTA_RECORD];
	int error = read_accounts(fs, a, 1);

	if (error != 0 || a->limit == 0 || !is_negative(fs, a))
		return error;
	error = quota_prepare(fs, a->record, buf);
	if (error == 0)
		error = trans_begin(fs, 2 + TR_DINODE, 0);
	if (error != 0)
		return error;
	gfs_log(fs,
	    "quota: the usage of %s %llu was negative, because files were not "
	    "counted: unmount the volume on all nodes, and recount with "
	    "fsck.gfs -y --quota",
	    a->record % 2 == 0 ? "user" : "group",
	    (unsigned long long)a->record / 2);
	od_put64(buf + QUOTA_AT_VALUE, (uint64_t)-a->change);
	buf[QUOTA_AT_MISCOUNTED] = 1;
	return trans_close(fs,
	    file_overwrite(fs->quota_file, buf, sizeof(buf),
		a->record * QUOTA_RECORD));
}

/* quota_limit.6, for a user's and a group's account. */
static int
drop_credit(struct gfs *fs, struct account *a)
{
	struct gholder gh;
	int error = quota_settle(fs);

	if (error == 0)
		error = inode_lock(fs->quota_file, GLS_EX, GLF_NOCACHE, &gh);
	if (error != 0)
		return error;
	for (unsigned i = 0; error == 0 && i < 2; i++)
		error = raise_to_zero(fs, &a[i]);
	glock_release(&gh);
	return error;
}

/* Enforcement. */

static enum verdict
judge_account(struct gfs *fs, const struct account *a, int64_t n)
{
	const struct quota_claim *c;
	int64_t slack, claimed = 0;

	if (a->limit == 0)
		return V_FITS;
	if (is_negative(fs, a))
		return V_NEGATIVE;
	slack = quota_slack(fs, a->limit);
	if (llabs(a->change) > slack)
		return V_SETTLE;
	if (a->used + n > a->limit)
		return V_OVER;
	LIST_FOREACH(c, &fs->quota->claims, entry)
		if (c->record[a->record % 2] == a->record)
			claimed += c->blocks;
	return a->used + claimed + n > a->limit || a->change + claimed > slack ?
	    V_WAIT :
	    V_FITS;
}

/* Logs the first of the two accounts that n more blocks take past a limit. */
static void
log_over_limit(struct gfs *fs, const struct account *a, int64_t n, bool refused)
{
	struct quota *q = fs->quota;
	int64_t bound;

	for (unsigned i = 0; i < 2; i++) {
		bound = refused ? a[i].limit : a[i].warn;
		if (bound == 0 || a[i].used + n <= bound || q->quiet ||
		    env_now(fs->env) < q->silent_until)
			continue;
		q->silent_until = env_now(fs->env) + SILENT_US;
		gfs_log(fs,
		    "quota: %s %llu has reached its %s of %llu KB: remove "
		    "files, or raise it with gfs quota set",
		    i == 0 ? "user" : "group",
		    (unsigned long long)a[i].record / 2,
		    refused ? "limit" : "warning level",
		    (unsigned long long)bound << fs->bshift >> 10);
	}
}

static int
grant_claim(struct gfs *fs, const struct account *a, int64_t n,
    struct quota_claim **out)
{
	struct quota_claim *c;

	if (a[0].limit != 0 || a[1].limit != 0) {
		*out = c = malloc(sizeof(*c));
		if (c == NULL)
			return ENOMEM;
		*c = (struct quota_claim){ .fs = fs,
			.record = { a[0].record, a[1].record },
			.blocks = n };
		LIST_INSERT_HEAD(&fs->quota->claims, c, entry);
	}
	log_over_limit(fs, a, n, false);
	return 0;
}

/* The other nodes shall refuse too, so they get this node's change. */
static int
refuse_claim(struct gfs *fs, const struct account *a, int64_t n)
{
	log_over_limit(fs, a, n, true);
	if (fs->lmops->clustered(fs->lm) &&
	    (a[0].change > 0 || a[1].change > 0))
		(void)quota_sync(fs);
	return EDQUOT;
}

/* quota_limit.5.  This reads /proc, so it is left out of the usual path. */
static bool
is_exempt(void)
{
	return rights_capable(env_caller(), NULL, CAP_SYS_RESOURCE);
}

int
quota_claim(const struct ginode *ip, uint32_t uid, uint32_t gid, uint64_t count,
    bool may_shrink, struct quota_claim **out)
{
	struct account a[2] = { { .record = record_of(uid, false) },
		{ .record = record_of(gid, true) } };
	int64_t n = (int64_t)MIN(count, (uint64_t)QUOTA_MAX);
	struct gfs *fs = ip->fs;
	struct unlinked_wait wait = { 0 };
	enum verdict v;
	int error = 0;

	*out = NULL;
	if (!gfs_quota_enforced(fs) || env_caller() == NULL ||
	    (ip->diskflags & GFS2_DIF_SYSTEM) != 0 || ip == fs->quota_file ||
	    (!gfs_steady(fs->quota_file) && is_exempt()))
		return 0;
	while (error == 0) {
		error = fetch_accounts(fs, a, 2); /* quota_limit.1 */
		if (error != 0)
			return is_exempt() ? 0 : error;
		v = judge_account(fs, &a[0], n);
		v = MAX(v, judge_account(fs, &a[1], n));
		if (v == V_FITS)
			return grant_claim(fs, a, n, out);
		if (is_exempt())
			return 0;
		if (env_stopped())
			error = EINTR;
		else if (v == V_WAIT)
			error = env_wait(fs->env, &fs->quota->wq, UINT64_MAX);
		else if (v == V_SETTLE)
			error = quota_settle(fs);
		else if (v == V_NEGATIVE)
			error = drop_credit(fs, a);
		else if (may_shrink)
			error = EDQUOT;
		else if (!wait.over)
			error = unlinked_await(fs, &wait); /* quota_limit.4 */
		else
			error = refuse_claim(fs, a, n);
	}
	return error;
}

void
quota_release(struct quota_claim *c)
{
	if (c == NULL)
		return;
	LIST_REMOVE(c, entry);
	env_wake_all(c->fs->env, &c->fs->quota->wq);
	free(c);
}

static int
find_hole(struct ginode *ip, uint64_t off, uint64_t end, bool *found)
{
	struct extent ext = { .len = 0 };
	unsigned shift = ip->fs->bshift;
	struct gholder gh;
	int error = inode_lock(ip, GLS_SH, 0, &gh);

	*found = false;
	if (error != 0)
		return error;
	end = ip->height > 0 ? MIN(end, ip->size) : 0;
	for (; error == 0 && !*found && off < end; off += ext.len << shift) {
		error = bmap_map(ip, off >> shift,
		    ((end - 1) >> shift) - (off >> shift) + 1, false, &ext);
		*found = error == 0 && ext.blkno == 0;
	}
	glock_release(&gh);
	return error;
}

/*
 * quota_limit.5.  This writes nothing, since the volume may be frozen.  The
 * owner is the one last seen, so that most calls need no glock of the inode.
 */
int
gfs_quota_may_map(struct ginode *ip, uint64_t off, size_t len)
{
	struct account a[2] = { { .record = record_of(ip->uid, false) },
		{ .record = record_of(ip->gid, true) } };
	bool full = false, hole = false;
	int error;

	if (!gfs_quota_enforced(ip->fs) || env_caller() == NULL)
		return 0;
	error = fetch_accounts(ip->fs, a, 2);
	for (unsigned i = 0; error == 0 && i < 2; i++)
		full |= a[i].limit != 0 && a[i].used >= a[i].limit;
	if (full)
		error = find_hole(ip, off, off + len, &hole);
	if (!hole || is_exempt())
		return error;
	log_over_limit(ip->fs, a, 1, true);
	return EDQUOT;
}

/* quota_limit.2, for changes that no further claim follows. */
void
quota_work(struct gfs *fs)
{
	struct account a = { .record = 0 };
	struct quota_change *c;
	bool due;

	if (fs->quota == NULL)
		return;
	due = fs->quota->inherited;
	fs->quota->inherited = false;
	for (; !due && (c = quota_change_from(fs, a.record)) != NULL;
	     a.record++) {
		a.record = c->record;
		if (llabs(c->blocks) <= c->slack)
			continue;
		if (fetch_accounts(fs, &a, 1) != 0)
			return;
		c = change_of(fs, a.record);
		if (c == NULL)
			continue;
		c->slack = a.limit == 0 ? INT64_MAX : quota_slack(fs, a.limit);
		due = llabs(c->blocks) > c->slack;
	}
	if (due)
		(void)quota_sync(fs);
}

bool
gfs_quota_enforced(const struct gfs *fs)
{
	return fs->quota != NULL && fs->quota->enforced;
}

/* Administration. */

/* Advances *record, within its kind, past a hole of the quota file. */
static int
skip_hole(struct ginode *ip, uint64_t *record)
{
	unsigned shift = ip->fs->bshift;
	uint64_t lblk = *record * QUOTA_RECORD >> shift, next;
	struct extent ext;
	int error;

	if (ip->height == 0)
		return 0;
	error = bmap_map(ip, lblk, (RECORDS * QUOTA_RECORD >> shift) + 1 - lblk,
	    false, &ext);
	if (error != 0 || ext.blkno != 0)
		return error;
	next = ((lblk + ext.len) << shift) / QUOTA_RECORD;
	*record = MAX(*record, next + (next ^ *record) % 2);
	return 0;
}

/* Under the quota file's glock: gfs_quota_next() from a->record on. */
static int
find_account(struct gfs *fs, struct account *a)
{
	uint64_t end = MIN(RECORDS, fs->quota_file->size / QUOTA_RECORD + 1);
	uint64_t changed = a->record;
	const struct quota_change *c;
	int error = 0;

	/* A change may have no record yet. */
	while ((c = quota_change_from(fs, changed)) != NULL &&
	    (c->record ^ a->record) % 2 != 0)
		changed = c->record + 1;
	changed = c != NULL ? c->record : RECORDS;
	while (error == 0) {
		if (a->record < end)
			error = skip_hole(fs->quota_file, &a->record);
		if (a->record >= end || a->record > changed)
			a->record = changed;
		if (a->record >= RECORDS)
			return ENOENT;
		if (error == 0)
			error = read_accounts(fs, a, 1);
		if (a->record == changed || a->used != 0 || a->limit != 0 ||
		    a->warn != 0)
			break;
		a->record += 2;
		(void)env_pace(fs->env);
	}
	return error;
}

static void
to_bytes(const struct gfs *fs, const struct account *a, struct gfs_usage *u)
{
	u->id = (uint32_t)(a->record / 2);
	u->miscounted = a->marked || is_negative(fs, a);
	u->used = (uint64_t)MAX(a->used, 0) << fs->bshift;
	u->warn = (uint64_t)a->warn << fs->bshift;
	u->limit = (uint64_t)a->limit << fs->bshift;
}

static bool
is_admin(void)
{
	struct rights_cred *w = env_caller();

	return w == NULL || rights_capable(w, NULL, CAP_SYS_ADMIN);
}

int
gfs_quota_get(struct gfs *fs, struct gfs_usage *u)
{
	struct account a = { .record = record_of(u->id, u->group) };
	struct rights_cred *w = env_caller();
	int error;

	if (!is_admin() &&
	    !(u->group ? rights_in_group(w, u->id) : w->uid == u->id))
		return EPERM;
	error = fetch_accounts(fs, &a, 1);
	if (error == 0)
		to_bytes(fs, &a, u);
	return error;
}

int
gfs_quota_next(struct gfs *fs, struct gfs_usage *u)
{
	struct account a = { .record = record_of(u->id, u->group) };
	struct gholder gh;
	int error;

	if (!is_admin())
		return EPERM;
	error = inode_lock(fs->quota_file, GLS_SH, 0, &gh);
	if (error == 0)
		error = find_account(fs, &a);
	glock_release(&gh);
	if (error == 0)
		to_bytes(fs, &a, u);
	return error;
}

/* A limit is rounded up, since 0 would remove it. */
static void
put_limit(const struct gfs *fs, uint8_t *p, uint64_t bytes)
{
	od_put64(p, (bytes >> fs->bshift) + (bytes % fs->bsize != 0));
}

static int
set_locked(struct gfs *fs, const struct gfs_usage *u, unsigned mask)
{
	uint64_t record = record_of(u->id, u->group);
	uint8_t buf[QUOTA_RECORD];
	int error = quota_prepare(fs, record, buf);

	if (error == 0)
		error = trans_begin(fs, 2 + TR_DINODE, 0);
	if (error != 0)
		return error;
	if ((mask & GFS_QUOTA_LIMIT) != 0)
		put_limit(fs, buf + QUOTA_AT_LIMIT, u->limit);
	if ((mask & GFS_QUOTA_WARN) != 0)
		put_limit(fs, buf + QUOTA_AT_WARN, u->warn);
	return trans_close(fs,
	    file_overwrite(fs->quota_file, buf, sizeof(buf),
		record * QUOTA_RECORD));
}

int
gfs_quota_set(struct gfs *fs, const struct gfs_usage *u, unsigned mask)
{
	struct gholder gh;
	int error;

	if (!is_admin())
		return EPERM;
	if (u->id == QUOTA_NOBODY ||
	    MAX(u->limit, u->warn) >> fs->bshift >= QUOTA_MAX)
		return ERANGE;
	error = gate_enter(fs, NULL);
	if (error != 0)
		return error;
	error = fs->quota == NULL ?
	    ESRCH :
	    inode_lock(fs->quota_file, GLS_EX, GLF_NOCACHE, &gh);
	if (error == 0) {
		error = set_locked(fs, u, mask);
		glock_release(&gh);
	}
	if (error == 0)
		error = log_flush(fs, LHF_NORMAL);
	gate_leave(fs);
	return error;
}

void
quota_notice(struct gfs *fs)
{
	struct account a = { .limit = 0 };
	struct gholder gh;

	if (fs->quota == NULL || fs->quota->enforced ||
	    inode_lock_soon(fs->quota_file, GLS_SH, 0, &gh) != 0)
		return;
	for (unsigned group = 0; group < 2; group++) {
		a.record = group;
		for (unsigned i = 0; a.limit == 0 && i < NOTICE_RECORDS &&
		     find_account(fs, &a) == 0;
		     i++)
			a.record += 2;
	}
	glock_release(&gh);
	if (a.limit != 0)
		gfs_log(fs,
		    "the volume has quota limits, which this mount does not "
		    "enforce: mount it with quota=on");
}
