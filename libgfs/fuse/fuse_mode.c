/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Makes the kernel check permissions against an inode's current mode, owner and
 * group, when they have changed without its SETATTR.  Such a check begins with
 * GETATTR, because the attributes were invalidated.  But the kernel discards a
 * reply that has raced with a write, and then uses the previous values.
 *
 * fuse_mode.1  From a change to its proof, no reply has a cache timeout, and
 *     each GETATTR waits.  So no check that starts after the change uses the
 *     previous values, even in a call that sends no other request.
 * fuse_mode.2  The proof is that the prober reads the current values from the
 *     kernel's cache.  An invalidation comes first, so that the kernel discards
 *     all earlier replies to GETATTR and LOOKUP.
 * fuse_mode.3  The kernel applies other replies whenever their task runs.  So
 *     the proof first waits for the node's creator, and for the task of the
 *     last SETATTR or LINK, which the kernel's inode lock orders.  The creator
 *     has run when a request names a node that is only in its locked parent.
 *     A task is awaited once: that wait, or a later call of the task, settles
 *     all earlier replies to it.
 * fuse_mode.4  A late reply can recreate an evicted inode with previous values.
 *     So a FORGET that leaves lookups counts as a change.
 * fuse_mode.5  If the proof fails, or takes GIVE_UP_US, the GETATTR is
 *     answered.  Its task may act on a wrong verdict at any later time, so A1
 *     of attr.c applies for good.
 * fuse_mode.6  The proof holds no glock: a truncation that waits for one makes
 *     the kernel discard every reply.  So do steady reads and writes, which
 *     therefore pause during the later attempts.  So does an allocation, which
 *     may take minutes: the proof waits for its end, and after ALLOCATION_US
 *     each GETATTR is answered as in fuse_mode.5.
 */

#include <errno.h>
#include <linux/fuse.h>

#include "fuse_caller.h"
#include "fuse_probe.h"
#include "fuse_req.h"
#include "fuse_task.h"
#include "libgfs/common/fs.h"

enum {
	GIVE_UP_US = 10000000,
	ALLOCATION_US = 1000000,
	PAUSE_US = 250 /* times the number of the attempt */
};

struct proof {
	struct fuse_host *host;
	struct fnode *node;
};

static uint64_t replies; /* fuse_mode.3; a process serves one mount */

/* Reads, writes and releases can arrive after later requests of their task. */
static bool
is_synchronous(uint32_t opcode)
{
	return opcode == FUSE_LOOKUP || opcode == FUSE_GETATTR ||
	    opcode == FUSE_SETATTR || opcode == FUSE_OPEN ||
	    opcode == FUSE_CREATE || opcode == FUSE_MKNOD ||
	    opcode == FUSE_MKDIR || opcode == FUSE_LINK;
}

/* fuse_mode.3.  Task 0 stands for many tasks. */
static void
settle_replies(struct fuse_host *h, uint32_t task, uint64_t upto)
{
	struct fuse_task *t = h->alone || task == 0 ? NULL : task_get(h, task);

	if (t != NULL)
		t->applied = MAX(t->applied, upto);
}

static bool
is_applied(const struct mode_reply *r)
{
	const struct fuse_task *t = task_find(r->task);

	return r->number <= (t != NULL ? t->applied : 0);
}

void
fuse_mode_note_request(struct fuse_host *h, struct fnode *n,
    const struct fuse_caller *c)
{
	struct fuse_mode *m = &n->mode;

	if (is_synchronous(c->opcode))
		settle_replies(h, c->task, replies);
	/* fuse_mode.3.  These two may name a node that the kernel lacks. */
	if (m->made_in != 0 && c->opcode != FUSE_LOOKUP &&
	    c->opcode != FUSE_FORGET) {
		m->made_in = 0;
		m->made.number = 0;
	}
	if (n->ip == NULL ||
	    (c->opcode != FUSE_SETATTR && c->opcode != FUSE_SETXATTR))
		return;
	/* A5 of attr.c: both hold the kernel's inode lock. */
	if (m->locked == n->ip->told.changes)
		n->ip->told.new_owner = false;
	if (fuse_mode_is_proven(n) && !fnode_has_twin(h, n->key))
		m->locked = m->proven;
}

/* fuse_mode.3 */
void
fuse_mode_note_entry(struct fuse_host *h, struct fnode *n, bool is_new)
{
	const struct fuse_caller *c = env_caller();
	struct fuse_mode *m = &n->mode;

	if (is_new)
		m->proven = n->ip->told.proven;
	if (c == NULL || h->alone)
		return;
	if (c->opcode == FUSE_LINK) {
		m->set = (struct mode_reply){ ++replies, c->task };
	} else if (c->opcode == FUSE_CREATE || c->opcode == FUSE_MKNOD ||
	    c->opcode == FUSE_MKDIR) {
		m->made = (struct mode_reply){ ++replies, c->task };
		m->made_in = is_new ? c->node : 0;
		n->ip->told.changes += !is_new;
	} else if (m->made_in != 0 && m->made_in != c->node) {
		/* A local chmod(2) could now overtake the creator. */
		m->made_in = 0;
		n->ip->told.changes++;
	}
}

/* fuse_mode.4.  A local volume has no prober, and no timely invalidation. */
void
fuse_mode_note_forget(struct fuse_host *h, struct fnode *n)
{
	struct gfs_told *t = n->ip != NULL ? &n->ip->told : &n->told;

	if (h->alone)
		t->other |= t->changed;
	else
		t->changes += t->changed;
}

/* The opcode of the task's synchronous request in progress, or 0. */
static uint32_t
find_call(struct fuse_host *h, uint32_t task)
{
	const struct fuse_waiting *w;

	TAILQ_FOREACH_REVERSE(w, &h->waits.all, fuse_waiting_list, entry)
		if (w->caller->task == task &&
		    is_synchronous(w->caller->opcode))
			return w->caller->opcode;
	return 0;
}

/* fuse_mode.3.  False: there is no evidence. */
static bool
await_task(struct fuse_host *h, const struct mode_reply *r, enum task_step step,
    uint64_t deadline)
{
	struct task_watch w = { r->task, .step = step };
	uint32_t call = find_call(h, r->task);
	uint64_t sent = call == 0 ? replies : 0;
	enum task_state state;

	while (!is_applied(r)) {
		state = fuse_poll_task(h, &w);
		/* The reply to CREATE is sent some time after it was noted. */
		if (state == TASK_UNSEEN ||
		    (step == STEP_CREATE && call == FUSE_CREATE))
			return false;
		/* A blocked task may be the creator of another node. */
		if (state == TASK_ASLEEP || state == TASK_COMPUTES)
			settle_replies(h, r->task, sent);
		if (state != TASK_RUNNABLE)
			break;
		if (env_now(h->env) >= deadline)
			return false;
		env_sleep(h->env, TASK_POLL_US);
	}
	return true;
}

static bool
await_replies(struct fuse_host *h, struct fuse_mode *m, uint64_t deadline)
{
	const struct fuse_mode old = *m;

	m->made.number = m->set.number = 0;
	return await_task(h, &old.made, STEP_CREATE, deadline) &&
	    await_task(h, &old.set, STEP_SET_MODE, deadline);
}

void
fuse_mode_await_quiet(struct fuse_host *h, const struct fnode *n)
{
	uint64_t until = n->mode.quiet_until;

	while (until != 0 && until == n->mode.quiet_until &&
	    env_wait(h->env, &h->wq, until) != ETIMEDOUT)
		continue;
}

void
fuse_mode_note_allocation(struct fuse_host *h, struct fnode *n, bool begins)
{
	n->mode.allocating = begins;
	n->mode.skip_from = 0;
	env_wake_all(h->env, &h->wq);
}

/* fuse_mode.6.  True if the allocation was a long one. */
static bool
outlast_allocation(struct fuse_host *h, const struct fuse_mode *m)
{
	uint64_t began = env_now(h->env);

	while (m->allocating)
		(void)env_wait(h->env, &h->wq, UINT64_MAX);
	return env_now(h->env) >= began + ALLOCATION_US;
}

/* fuse_mode.2.  EAGAIN: the kernel has kept other values. */
static int
read_back(struct fuse_host *h, struct fnode *n, int fd, uint64_t pause)
{
	const struct ginode *ip = n->ip;
	struct stat st;
	int error = 0;

	if (pause > 0) {
		/* fuse_mode.6: the calls that are in progress end meanwhile. */
		n->mode.quiet_until = env_now(h->env) + 4 * pause;
		env_sleep(h->env, pause);
	}
	/* The prober's stat(2) must not lower an open file's size. */
	if (n->pages != NULL)
		error = mmap_lease_getattr(n->ip, &st);
	if (error == 0)
		error = probe_stat(h, fd, true, &st);
	if (error == 0)
		error = probe_stat(h, fd, false, &st);
	n->mode.quiet_until = 0;
	env_wake_all(h->env, &h->wq);
	if (error == 0 &&
	    (st.st_mode != ip->mode || st.st_uid != ip->uid ||
		st.st_gid != ip->gid))
		return EAGAIN;
	return error == ETIMEDOUT ? EAGAIN : error;
}

static bool
prove_mode(struct fuse_host *h, struct fnode *n, int fd)
{
	uint64_t deadline = env_now(h->env) + GIVE_UP_US, pause = 0;
	bool applied = await_replies(h, &n->mode, deadline);
	int error;

	if (fuse_lowlevel_notify_inval_inode(h->se, fnode_id(h, n), -1, 0) != 0)
		return false;
	while ((error = read_back(h, n, fd, pause)) == EAGAIN) {
		if (outlast_allocation(h, &n->mode))
			deadline = env_now(h->env) + GIVE_UP_US;
		if (env_now(h->env) >= deadline)
			break;
		env_sleep(h->env, pause);
		pause += PAUSE_US;
	}
	return applied && error == 0;
}

/* The log has one line for each mount, and a process serves one mount. */
static void
end_proof(struct fuse_host *h, struct fnode *n, uint32_t changes, bool proven)
{
	static bool logged;
	struct gfs_told *t = &n->ip->told;

	t->other |= !proven; /* fuse_mode.5 */
	t->proven = MAX(t->proven, changes);
	n->mode.proven = MAX(n->mode.proven, changes);
	if (proven || logged || h->alone || h->ended ||
	    gfs_withdrawn(h->fs, NULL))
		return;
	logged = true;
	gfs_log(h->fs,
	    "inode %llu: users of NFS and overlays may be refused, because the "
	    "kernel's copy of its new mode cannot be verified: see \"Hidden "
	    "caller\" in gfs(5)",
	    (unsigned long long)gfs_ino(n->ip));
}

static void
prove_main(void *arg)
{
	const struct proof p = *(struct proof *)arg;
	struct fuse_host *h = p.host;
	struct fnode *n = p.node;
	uint32_t changes = n->ip->told.changes;
	bool proven = false;
	int fd;

	free(arg);
	if (probe_open(h, n, &fd) == 0) {
		proven = prove_mode(h, n, fd);
		probe_close(h, fd);
	}
	end_proof(h, n, changes, proven);
	n->mode.proving = false;
	h->kernel.pin(h, n->key, false);
}

/* fuse_mode.6 */
static bool
is_skipped(const struct fuse_host *h, const struct fuse_mode *m)
{
	return m->skip_from != 0 && env_now(h->env) >= m->skip_from;
}

/* The proof has its own fiber, so that the callers can be killed. */
static int
await_proof(struct fuse_host *h, struct fnode *n)
{
	/* df(1) must not wait for a cluster that stands still. */
	uint64_t deadline =
	    env_now(h->env) + (n->ip->told.guessed ? 0 : GIVE_UP_US);
	uint32_t changes = n->ip->told.changes;
	struct fuse_mode *m = &n->mode;
	struct proof *p;

	while (m->proven < changes) {
		if (env_stopped())
			return EINTR;
		if (env_now(h->env) >= deadline) {
			end_proof(h, n, changes, false);
			break;
		}
		if (!m->proving) {
			p = malloc(sizeof(*p));
			if (p == NULL ||
			    env_spawn(h->env, prove_main, p, "prove") == NULL) {
				free(p);
				return ENOMEM;
			}
			*p = (struct proof){ h, n };
			m->proving = true;
			h->kernel.pin(h, n->key, true);
		}
		if (m->allocating && m->skip_from == 0)
			m->skip_from = env_now(h->env) + ALLOCATION_US;
		if (is_skipped(h, m)) {
			end_proof(h, n, 0, false); /* the proof stays due */
			break;
		}
		(void)env_wait(h->env, &h->wq,
		    m->allocating ? MIN(deadline, m->skip_from) : deadline);
	}
	return 0;
}

int
fuse_mode_prepare_reply(struct fuse_host *h, struct fnode *n, int error,
    struct stat *st)
{
	const struct fuse_caller *c = env_caller();
	struct gfs_told *t = &n->ip->told;
	bool skips;

	/* A twin misses the change, and after an error so does this node. */
	if (c->opcode == FUSE_SETATTR && t->changed &&
	    (error != 0 || fnode_has_twin(h, n->key))) {
		t->changes++;
		t->chowned = t->new_owner = true;
		if (error != 0)
			fuse_cache_changed(h, n);
	}
	if (c->opcode == FUSE_SETATTR)
		n->mode.set = (struct mode_reply){ ++replies, c->task };
	if (c->opcode == FUSE_SETATTR || error != 0 || fuse_mode_is_proven(n) ||
	    probe_sent(h, c->task))
		return error;
	skips = is_skipped(h, &n->mode);
	error = await_proof(h, n);
	return error != 0 || skips ? error : fuse_pages_getattr(h, n->ip, st);
}
