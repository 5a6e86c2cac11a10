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
 * fuse_mode.4  A late reply can recreate an evicted inode with previous values.
 *     So a FORGET that leaves lookups counts as a change.
 * fuse_mode.5  If the proof fails, or takes GIVE_UP_US, the GETATTR is
 *     answered.  Its task may act on a wrong verdict at any later time, so A1
 *     of attr.c applies for good.
 * fuse_mode.6  The proof holds no glock: a truncation that waits for one makes
 *     the kernel discard every reply.  So do steady reads and writes, which
 *     therefore pause during the later attempts.
 */

#include <errno.h>
#include <linux/fuse.h>

#include "fuse_caller.h"
#include "fuse_probe.h"
#include "fuse_req.h"
#include "fuse_task.h"
#include "libgfs/common/fs.h"

enum {
	POLL_US = 250,
	GIVE_UP_US = 10000000,
	PAUSE_US = 250 /* times the number of the attempt */
};

struct proof {
	struct fuse_host *host;
	struct fnode *node;
};

bool
fuse_mode_is_proven(const struct fnode *n)
{
	return n->mode.proven == n->ip->told.changes;
}

static bool
has_twin(struct fuse_host *h, const struct fnode *n)
{
	return fnode_next_twin(h, n->key, fnode_next_twin(h, n->key, NULL)) !=
	    NULL;
}

void
fuse_mode_note_request(struct fuse_host *h, struct fnode *n,
    const struct fuse_caller *c)
{
	struct fuse_mode *m = &n->mode;

	/* fuse_mode.3.  These two may name a node that the kernel lacks. */
	if (m->made_in != 0 && c->opcode != FUSE_LOOKUP &&
	    c->opcode != FUSE_FORGET) {
		m->made_in = 0;
		m->made = false;
	}
	if (n->ip == NULL ||
	    (c->opcode != FUSE_SETATTR && c->opcode != FUSE_SETXATTR))
		return;
	/* A5 of attr.c: both hold the kernel's inode lock. */
	if (m->locked == n->ip->told.changes)
		n->ip->told.new_owner = false;
	if (fuse_mode_is_proven(n) && !has_twin(h, n))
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
		m->setter = c->task;
		m->set = true;
	} else if (c->opcode == FUSE_CREATE || c->opcode == FUSE_MKNOD ||
	    c->opcode == FUSE_MKDIR) {
		m->maker = c->task;
		m->made = true;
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

/* The reply to CREATE is sent some time after its attributes were read. */
static bool
is_creating(const struct fuse_host *h, uint32_t task)
{
	const struct fuse_waiting *w;

	TAILQ_FOREACH(w, &h->waits.all, entry)
		if (w->caller->task == task && w->caller->opcode == FUSE_CREATE)
			return true;
	return false;
}

/* fuse_mode.3.  False: there is no evidence. */
static bool
await_task(struct fuse_host *h, uint32_t task, enum task_step step,
    uint64_t deadline)
{
	struct task_watch w = { task, .step = step };
	enum task_state state;

	while ((state = fuse_poll_task(h, &w)) == TASK_RUNNABLE &&
	    env_now(h->env) < deadline)
		env_sleep(h->env, POLL_US);
	return state != TASK_RUNNABLE && state != TASK_UNSEEN;
}

/* Only a creator can block before that, to allocate the inode. */
static bool
await_replies(struct fuse_host *h, struct fuse_mode *m, uint64_t deadline)
{
	const struct fuse_mode old = *m;

	m->made = m->set = false;
	if (old.made &&
	    (is_creating(h, old.maker) ||
		!await_task(h, old.maker, STEP_CREATE, deadline)))
		return false;
	return !old.set || await_task(h, old.setter, STEP_SET_MODE, deadline);
}

void
fuse_mode_await_quiet(struct fuse_host *h, const struct fnode *n)
{
	uint64_t until = n->mode.quiet_until;

	while (until != 0 && until == n->mode.quiet_until &&
	    env_wait(h->env, &h->wq, until) != ETIMEDOUT)
		continue;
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
	while ((error = read_back(h, n, fd, pause)) == EAGAIN &&
	    env_now(h->env) < deadline) {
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

/* The proof has its own fiber, so that the callers can be killed. */
static int
await_proof(struct fuse_host *h, struct fnode *n)
{
	/* df(1) must not wait for a cluster that stands still. */
	uint64_t deadline =
	    env_now(h->env) + (n->ip->told.guessed ? 0 : GIVE_UP_US);
	uint32_t changes = n->ip->told.changes;
	struct proof *p;

	while (n->mode.proven < changes) {
		if (env_stopped())
			return EINTR;
		if (env_now(h->env) >= deadline) {
			end_proof(h, n, changes, false);
			break;
		}
		if (!n->mode.proving) {
			p = malloc(sizeof(*p));
			if (p == NULL ||
			    env_spawn(h->env, prove_main, p, "prove") == NULL) {
				free(p);
				return ENOMEM;
			}
			*p = (struct proof){ h, n };
			n->mode.proving = true;
			h->kernel.pin(h, n->key, true);
		}
		(void)env_wait(h->env, &h->wq, deadline);
	}
	return 0;
}

int
fuse_mode_prepare_reply(struct fuse_host *h, struct fnode *n, int error,
    struct stat *st)
{
	const struct fuse_caller *c = env_caller();
	struct gfs_told *t = &n->ip->told;

	/* A twin misses the change, and after an error so does this node. */
	if (c->opcode == FUSE_SETATTR && t->changed &&
	    (error != 0 || has_twin(h, n))) {
		t->changes++;
		t->chowned = t->new_owner = true;
		if (error != 0)
			fuse_cache_changed(h, n);
	}
	if (c->opcode == FUSE_SETATTR) {
		n->mode.setter = c->task; /* fuse_mode.3 */
		n->mode.set = true;
	}
	if (c->opcode == FUSE_SETATTR || error != 0 || fuse_mode_is_proven(n) ||
	    probe_sent(h, c->task))
		return error;
	error = await_proof(h, n);
	return error != 0 ? error : fuse_pages_getattr(h, n->ip, st);
}
