/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The mount's part of a scrub.  A loan is a glock that this node has, and whose
 * metadata is home.  Nothing holds that glock, so the loan delays nobody: it
 * breaks when the glock leaves, or gets an exclusive holder (glock.changed).
 * The rules S1 to S8 are those of check/scrub.c.
 *
 * scrub_lend.1  A loan is reported as unbroken only if the device has shown the
 *     committed state of its metadata for the whole time.
 * scrub_lend.2  A kept loan has a holder, which a fiber of the mount releases
 *     after KEEP_US, whatever the scrub does (S7).
 * scrub_lend.3  No request is sent for a lock that a member holds for good: it
 *     would stay queued, and block the unmount (S8).
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/glock/glock_work.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/rgrp_int.h"
#include "libgfs/journal/jindex.h"
#include "libgfs/journal/log.h"
#include "scrub_lend.h"

enum {
	KEEP_US = 300000, /* a call may meet two kept locks, and a hold time */
	WAIT_US = 2000000,
	BEGIN_TRIES = 20, /* the last scrub's lock may still be leaving */
	BEGIN_PAUSE_US = 25000,
	CHANGE_FILES = 2
};

struct loan {
	struct glock *gl; /* NULL: a change file, which needs no lock */
	bool granted;
	bool foreign; /* the mount did not have the lock, or it was leaving */
	struct gholder gh;
	uint64_t until; /* of gh */
};

struct lender {
	struct gfs *fs;
	uint64_t owner;
	struct gholder only; /* S8: GLN_SCRUB */
	struct loan loans[SCRUB_LOANS];
	unsigned nloans;
	uint64_t change_files[LM_SLOTS_MAX * CHANGE_FILES];
	unsigned nchange_files;
	bool serving, stop, running;
	struct waitq wq;
};

/* scrub_lend.2 */
static void
expire_main(void *arg)
{
	struct lender *l = arg;
	struct env *env = l->fs->env;
	uint64_t next;

	while (!l->stop) {
		next = UINT64_MAX;
		for (unsigned i = 0; i < l->nloans; i++) {
			if (!l->loans[i].granted || l->loans[i].gh.gl == NULL)
				continue;
			if (env_now(env) >= l->loans[i].until)
				glock_release(&l->loans[i].gh);
			else
				next = MIN(next, l->loans[i].until);
		}
		(void)env_wait(env, &l->wq, next);
	}
	l->running = false;
	env_wake_all(env, &l->wq);
}

/*
 * scrub_lend.3.  The change files of a named journal are home, and never change
 * their blocks (jindex_add.2).  EAGAIN: a member still waits for its journal.
 */
static int
find_change_files(struct lender *l)
{
	static const char *const stems[CHANGE_FILES] = { "statfs_change",
		"quota_change" };
	struct gfs *fs = l->fs;
	unsigned *n = &l->nchange_files;
	struct ginode *ip;
	char text[128];
	int error = 0;

	if (fs->njournals < LM_SLOTS_MAX && fs->slots >> fs->njournals != 0)
		error = jindex_load(fs, text, sizeof(text));
	while (error == 0 &&
	    *n < MIN(fs->njournals, (unsigned)LM_SLOTS_MAX) * CHANGE_FILES) {
		(void)snprintf(text, sizeof(text), "%s%u",
		    stems[*n % CHANGE_FILES], *n / CHANGE_FILES);
		error = gfs_lookup(fs->per_node, text, &ip);
		if (error == 0) {
			l->change_files[(*n)++] = ip->addr;
			inode_put(ip);
		} else if (error == ENOENT || error == EUCLEAN) {
			l->change_files[(*n)++] = 0;
			error = 0;
		}
	}
	if (error == 0 && fs->njournals < LM_SLOTS_MAX &&
	    fs->slots >> fs->njournals != 0)
		return EAGAIN;
	return error;
}

static bool
is_change_file(const struct lender *l, uint64_t addr)
{
	for (unsigned i = 0; i < l->nchange_files; i++)
		if (l->change_files[i] == addr)
			return true;
	return false;
}

/* A kept lock also excludes direct writers, which keep its dinode pinned. */
static void
acquire_loan(struct lender *l, struct loan *o, bool keep, uint64_t deadline)
{
	enum glock_state state =
	    keep && o->gl->state == GLS_EX ? GLS_EX : GLS_SH;

	/* Local readers queue behind this request. */
	if (state == GLS_EX)
		deadline = MIN(deadline, env_now(l->fs->env) + KEEP_US);
	if (glock_acquire_until(o->gl, state, GLF_SKIP, deadline, &o->gh) != 0)
		return;
	o->granted = true;
	o->gl->changed = false;
	if (!keep) {
		glock_release(&o->gh);
		return;
	}
	o->until = env_now(l->fs->env) + KEEP_US;
	env_wake_all(l->fs->env, &l->wq);
}

static bool
is_unbroken(const struct loan *o)
{
	return o->granted && (o->gl == NULL || !o->gl->changed);
}

/* scrub_lend.1.  The first commit serves all loans. */
static int
bring_home(struct loan *o)
{
	bool home = false;
	int error = 0;

	if (o->gl == NULL || !is_unbroken(o))
		return 0;
	if (o->gl->nlog > 0)
		error = log_flush(o->gl->fs, LHF_NORMAL);
	if (error == 0)
		error = log_write_home(o->gl, &home);
	o->gl->changed |= !home;
	return error;
}

static int
add_loan(struct lender *l, enum glock_type type, uint64_t number)
{
	struct loan *o = &l->loans[l->nloans++];
	int error;

	memset(o, 0, sizeof(*o));
	o->granted = type == GL_INODE && is_change_file(l, number);
	if (o->granted)
		return 0;
	error = glock_get(l->fs, type, number, &o->gl);
	if (error != 0)
		return error;
	/* Taking a lock again would hide that its earlier loan broke. */
	for (const struct loan *p = l->loans; p < o; p++)
		o->granted |= p->gl == o->gl && p->granted;
	o->foreign = o->gl->demand || (o->gl->state == GLS_UN && !o->gl->busy);
	glock_ask(l->fs, type, number, GLS_SH, 0);
	return 0;
}

static int
lend_locks(struct lender *l, enum glock_type type, const struct scrub_call *c)
{
	struct gfs *fs = l->fs;
	struct loan *const first = l->loans + l->nloans;
	uint64_t deadline;
	struct loan *o;
	int error;

	if (c->n > SCRUB_LOANS - l->nloans)
		return EINVAL;
	error = find_change_files(l);
	for (unsigned i = 0; i < c->n && error == 0; i++)
		error = add_loan(l, type, c->number[i]);
	deadline = env_now(fs->env) + WAIT_US;
	for (o = first; o < l->loans + l->nloans && error == 0; o++)
		if (!o->granted)
			acquire_loan(l, o, c->keep != 0, deadline);
	for (o = first; o < l->loans + l->nloans && error == 0; o++)
		error = bring_home(o);
	return error;
}

/* Locks that only the scrub has used leave, so that no writer has to ask. */
static uint64_t
end_loans(struct lender *l)
{
	uint64_t mask = 0;
	struct loan *o;

	for (unsigned i = 0; i < l->nloans; i++)
		mask |= (uint64_t)is_unbroken(&l->loans[i]) << i;
	while (l->nloans > 0) {
		o = &l->loans[--l->nloans];
		glock_release(&o->gh);
		if (o->gl != NULL && o->foreign && o->gl->state == GLS_SH &&
		    !o->gl->instantiated) {
			glock_demand(o->gl, GLS_UN);
			glock_run(o->gl);
		}
		glock_put(o->gl);
	}
	return mask;
}

/* S4.  The cached lock keeps the value block; an old word has no effect. */
static int
watch_block(struct gfs *fs, struct scrub_call *c)
{
	const bool start = c->op == SCRUB_WATCH;
	struct rgrp_bits *bi;
	struct gholder gh;
	struct rgrp *rg;
	uint32_t i, word;
	int error = rgrp_fresh(fs);

	c->result = WATCH_UNKNOWN;
	rg = rgrp_of(fs, c->number[0]);
	if (error != 0 || rg == NULL)
		return error;
	error = rgrp_lock_until(rg, start ? GLS_EX : GLS_SH, 0,
	    env_now(fs->env) + WAIT_US, &gh);
	if (error != 0)
		return error == EUCLEAN || error == ETIMEDOUT ? 0 : error;
	i = (uint32_t)(c->number[0] - rg->ri.data0);
	bi = rgrp_bits_of(rg, i);
	if (start)
		od_put32(rg->gl->lm.lvb + RGRP_LVB_WATCH,
		    bm_get(bi->bh->data + bi->off, i - bi->start) ==
			    GFS2_BLKST_USED ?
			i + 1 :
			RGRP_WATCH_FREED);
	word = od_get32(rg->gl->lm.lvb + RGRP_LVB_WATCH);
	if (word == i + 1)
		c->result = WATCH_IN_USE;
	else if (word == RGRP_WATCH_FREED)
		c->result = WATCH_FREED;
	glock_release(&gh);
	return 0;
}

/* If this node kept these locks and were lost, none could allocate there. */
static void
end_watches(struct gfs *fs)
{
	struct glock *gl;

	for (unsigned i = 0; i < fs->rgrps->n; i++) {
		gl = fs->rgrps->byindex[i]->gl;
		if (gl->state != GLS_UN &&
		    od_get32(gl->lm.lvb + RGRP_LVB_WATCH) != 0) {
			glock_demand(gl, GLS_UN);
			glock_run(gl);
		}
	}
}

static int
begin_scrub(struct gfs *fs, uint64_t owner, struct scrub_call *c)
{
	struct lender *l;
	int error = EAGAIN;

	if (!dev_identify(fs->dev, &c->number[BEGIN_DEVICE]))
		return EMEDIUMTYPE;
	c->number[BEGIN_BSIZE] = fs->bsize;
	c->number[BEGIN_ROOT] = fs->root->addr;
	c->number[BEGIN_MASTER] = fs->master->addr;
	c->number[BEGIN_RINDEX] = fs->rindex->addr;
	l = calloc(1, sizeof(*l));
	if (l == NULL)
		return ENOMEM;
	l->fs = fs;
	l->owner = owner;
	waitq_init(&l->wq);
	for (unsigned i = 0; i < BEGIN_TRIES && error == EAGAIN; i++) {
		if (i > 0)
			env_sleep(fs->env, BEGIN_PAUSE_US);
		error = glock_lock(fs, GL_NONDISK, GLN_SCRUB, GLS_EX,
		    GLF_TRY | GLF_NOCACHE, &l->only);
	}
	if (error == 0 && env_spawn(fs->env, expire_main, l, "scrub") == NULL)
		error = ENOMEM;
	if (error != 0) {
		glock_release(&l->only);
		free(l);
		return error == EAGAIN && !gfs_stands(fs) ? EBUSY : error;
	}
	l->running = true;
	fs->lender = l;
	return 0;
}

static int
dispatch_call(struct lender *l, struct scrub_call *c)
{
	struct gfs *fs = l->fs;

	c->text[sizeof(c->text) - 1] = '\0';
	switch (c->op) {
	case SCRUB_RETURN:
		c->result = end_loans(l);
		return 0;
	case SCRUB_LOG:
		gfs_log(fs, "scrub: %s", c->text);
		return 0;
	case SCRUB_UNREADABLE:
		fault_report(fs, LM_UNREADABLE, 0, "scrub: block %llu: %s",
		    (unsigned long long)c->number[0],
		    disk_strerror((int)c->number[1]));
		return 0;
	case SCRUB_DAMAGED:
		fault_report(fs, LM_DAMAGED, c->number[0], "scrub: %s",
		    c->text);
		return 0;
	default:
		break;
	}
	if (gfs_stands(fs) || gfs_absent(fs))
		return EAGAIN;
	if (c->op == SCRUB_WATCH || c->op == SCRUB_UNWATCH)
		return watch_block(fs, c);
	if (c->op == SCRUB_LEND_INODES || c->op == SCRUB_LEND_GROUPS)
		return lend_locks(l,
		    c->op == SCRUB_LEND_GROUPS ? GL_RGRP : GL_INODE, c);
	return EINVAL;
}

int
scrub_serve(struct gfs *fs, uint64_t owner, struct scrub_call *c)
{
	struct lender *l = fs->lender;
	const bool nested = env_set_refusable(true);
	int error;

	if (c->op == SCRUB_BEGIN)
		error = begin_scrub(fs, owner, c);
	else if (l == NULL || l->owner != owner || l->serving)
		error = EINVAL;
	else {
		l->serving = true;
		error = dispatch_call(l, c);
		l->serving = false;
		env_wake_all(fs->env, &l->wq);
	}
	(void)env_set_refusable(nested);
	c->generation = fs->generation;
	if (fs->withdrawn)
		return EIO;
	return error == EHOSTDOWN ? EAGAIN : error;
}

void
scrub_leave(struct gfs *fs, uint64_t owner)
{
	struct lender *l = fs->lender;

	if (l == NULL || (owner != 0 && owner != l->owner))
		return;
	fs->lender = NULL;
	while (l->serving)
		(void)env_wait(fs->env, &l->wq, UINT64_MAX);
	(void)end_loans(l);
	end_watches(fs);
	l->stop = true;
	env_wake_all(fs->env, &l->wq);
	while (l->running)
		(void)env_wait(fs->env, &l->wq, UINT64_MAX);
	glock_release(&l->only);
	free(l);
}
