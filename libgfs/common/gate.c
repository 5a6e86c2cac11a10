/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The gate at which changes wait while the volume is frozen (freeze.c).
 *
 * gate.1  A change enters before it takes its first glock.  If it waited at its
 *     transaction instead, it could hold an inode that another node needs to
 *     finish a change, and direct writes would pass.
 * gate.2  A fiber that is inside is never stopped, so a change can consist of
 *     others.
 * gate.3  While the gate closes, a file with writable mapped pages can still be
 *     changed.  The kernel must write the pages back, and holds them back while
 *     a truncation waits.  No file gets such pages anew (mmap_lease.11).
 * gate.4  Work that can be put off, such as freeing unlinked inodes, continues
 *     while the gate closes, and is refused afterwards.
 * gate.5  Closing may wait for a node that hangs.  So until the journal is
 *     frozen, the gate opens by itself at the time limit.
 * gate.6  A freeze does not wait for work that grows with a file or the volume.
 *     Such work ends with ERESTART, in a state that a crash could leave.  The
 *     outermost change then releases its glocks, leaves the gate, and continues
 *     after the thaw.  That includes the asker, whose gate closes last, because
 *     the other nodes may need its glocks.  The files of gate.3 are exempt.
 * gate.7  No deleter stops while a change that has waited for space is inside.
 *     A writeback cannot restart, and would lose its data.
 * gate.8  An unmount lets deleters finish LAST_BLOCKS in all, so that ordinary
 *     removals leave no orphan for fsck.gfs2 to report.
 */

#include <errno.h>

#include "fs.h"

enum {
	SHORT_BLOCKS = 4096, /* work on so many is always finished */
	LAST_BLOCKS = 300000,
	POLL_US = 100000 /* for gate.3, while the asker's gate is open */
};

bool
gate_blocks(const struct gfs *fs, const struct ginode *ip)
{
	const struct gate *g = &fs->gate;

	if (g->state == GATE_OPEN || env_change()->depth > 0) /* gate.2 */
		return false;
	if (g->state == GATE_CLOSING && ip != NULL && ip->gl->lent == GLS_EX)
		return false; /* gate.3 */
	return g->state == GATE_FROZEN || env_now(fs->env) < g->until;
}

int
gate_await_change(struct gfs *fs)
{
	struct gate *g = &fs->gate;

	if (!fs->withdrawn && env_stopped())
		return EINTR;
	if (!fs->withdrawn)
		(void)env_wait(fs->env, &g->wq,
		    g->state == GATE_FROZEN ? UINT64_MAX : g->until);
	return fs->withdrawn ? EIO : 0;
}

int
gate_await(struct gfs *fs, const struct ginode *ip)
{
	int error = fs->withdrawn ? EIO : 0;

	while (error == 0 && gate_blocks(fs, ip))
		error = gate_await_change(fs);
	return error;
}

static void
pass_gate(struct gfs *fs, const struct ginode *ip)
{
	if (env_change()->depth++ > 0)
		return;
	env_change()->file = ip;
	fs->gate.inside++;
}

int
gate_enter(struct gfs *fs, const struct ginode *ip)
{
	int error = fs->readonly && !fs->withdrawn ? EROFS : gate_await(fs, ip);

	if (error == 0)
		pass_gate(fs, ip);
	return error;
}

/* gate.4 */
bool
gate_try(struct gfs *fs)
{
	if (fs->readonly || fs->withdrawn ||
	    (fs->gate.state != GATE_CLOSING && gate_blocks(fs, NULL)))
		return false;
	pass_gate(fs, NULL);
	return true;
}

void
gate_leave(struct gfs *fs)
{
	struct env_change *c = env_change();

	ASSERT(c->depth > 0);
	if (--c->depth > 0)
		return;
	fs->gate.inside--;
	fs->gate.needy -= c->needy;
	*c = (struct env_change){ 0 };
}

enum gate_manner
gate_set_manner(enum gate_manner manner)
{
	enum gate_manner old = (enum gate_manner)env_change()->manner;

	env_change()->manner = manner;
	return old;
}

int
gate_begin(struct gfs *fs, const struct ginode *ip)
{
	int error = gate_enter(fs, ip);

	if (error == 0 && env_change()->depth == 1)
		(void)gate_set_manner(GATE_RESTART);
	return error;
}

/* gate.6 */
static bool
is_wanted(const struct gfs *fs, const struct ginode *ip)
{
	return fs->gate.wanted && env_now(fs->env) < fs->gate.until &&
	    (ip == NULL || ip->gl->lent != GLS_EX);
}

bool
gate_restart(struct gfs *fs, const struct ginode *ip, int *error)
{
	if (*error != ERESTART || env_change()->depth > 0)
		return false;
	env_halfway(false);
	while (is_wanted(fs, ip) && !fs->withdrawn && !env_stopped())
		(void)env_wait(fs->env, &fs->gate.wq,
		    env_now(fs->env) + POLL_US);
	*error = env_stopped() ? EINTR : 0;
	return *error == 0;
}

bool
gate_defers(const struct gfs *fs)
{
	const struct gate *g = &fs->gate;

	return (g->needy == 0 || g->state > GATE_CLOSING) &&
	    (g->ending || is_wanted(fs, NULL));
}

int
gate_check(struct gfs *fs, uint64_t blocks)
{
	struct env_change *c = env_change();
	struct gate *g = &fs->gate;

	if (blocks <= SHORT_BLOCKS || c->manner == GATE_FINISH)
		return 0;
	if (c->manner == GATE_RESTART && g->ending && env_stopped())
		return EINTR;
	if (c->manner == GATE_RESTART)
		return is_wanted(fs, c->file) ? ERESTART : 0;
	if (!gate_defers(fs))
		return 0;
	if (g->wanted || blocks > LAST_BLOCKS - g->finished)
		return ERESTART;
	g->finished += blocks; /* gate.8 */
	c->manner = GATE_FINISH;
	return 0;
}

bool
gate_need_space(struct gfs *fs)
{
	struct env_change *c = env_change();

	if (c->depth > 0 && !c->needy) {
		c->needy = true;
		fs->gate.needy++;
	}
	return c->manner == GATE_RESTART || c->file != NULL;
}

bool
gfs_frozen(const struct gfs *fs)
{
	return fs->gate.state != GATE_OPEN;
}
