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
 */

#include <errno.h>

#include "fs.h"

bool
gate_blocks(const struct gfs *fs, const struct ginode *ip)
{
	const struct gate *g = &fs->gate;

	if (g->state == GATE_OPEN || *env_changes() > 0) /* gate.2 */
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
pass_gate(struct gfs *fs)
{
	fs->gate.inside += (*env_changes())++ == 0;
}

int
gate_enter(struct gfs *fs, const struct ginode *ip)
{
	int error = fs->readonly && !fs->withdrawn ? EROFS : gate_await(fs, ip);

	if (error == 0)
		pass_gate(fs);
	return error;
}

/* gate.4 */
bool
gate_try(struct gfs *fs)
{
	if (fs->readonly || fs->withdrawn ||
	    (fs->gate.state != GATE_CLOSING && gate_blocks(fs, NULL)))
		return false;
	pass_gate(fs);
	return true;
}

void
gate_leave(struct gfs *fs)
{
	ASSERT(*env_changes() > 0);
	fs->gate.inside -= --*env_changes() == 0;
}

bool
gfs_frozen(const struct gfs *fs)
{
	return fs->gate.state != GATE_OPEN;
}
