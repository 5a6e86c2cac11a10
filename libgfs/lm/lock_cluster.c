/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The lock backend of a shared volume: the lock manager of clusterd, through
 * libclusterd.  The lock space is named after the file system; the cluster's
 * name in the volume's lock table must be that of the cluster we are in.
 *
 * Invariants:
 *  L1  Upcalls happen in cl_dispatch() only, never inside a downcall.  But a
 *      request for a delegated file lock is answered at once (ipc/deleg.h).
 *  L2  A slot that disappears is reported, whether its node died or left: a
 *      mount whose process died on a healthy node has left, too, with a
 *      dirty journal.  For a clean one recovery finds nothing to do.
 *  L3  When the connection is lost the mount is told at once (up->lost);
 *      every later request fails with ENOTCONN.
 *  L4  Only a mount whose journal is clean, and whose writes have all succeeded,
 *      leaves the lock space.  Any other just ends: clusterd keeps its locks
 *      until the process is gone and every node knows that its journal awaits
 *      replay; or has the machine fenced, if a write may still be on its way.
 *  L5  The lock requests of one turn of the loop go out in few packets.  Each
 *      packet wakes the engine, which then sends datagrams of its own.
 */

#include <errno.h>
#include <event2/event.h>
#include <stdio.h>
#include <unistd.h>

#include "base/buf.h"
#include "ipc/deleg.h"
#include "ipc/proto.h"
#include "libclusterd/cl_row.h"
#include "libgfs/env/env_host.h"
#include "lock_cluster.h"
#include "lockops.h"

#define LEAVE_US 3000000

/* One lock, on both sides. */
struct entry {
	LIST_ENTRY(entry) all;
	STAILQ_ENTRY(entry) late;
	struct lm *lm;
	struct lm_lock *lock;
	struct cl_lock *cl;
	unsigned flags; /* LM_* of the request in flight */
	bool unlocking;
	bool on_late; /* its unlock did not fit into the queue */
};

struct lm {
	struct env *env;
	struct cl *cl;
	struct cl_lockspace *ls;
	struct event *ev;
	struct event *flush; /* L5 */
	const struct lm_up *up;
	void *arg;
	struct waitq wq;
	LIST_HEAD(, entry) entries;
	STAILQ_HEAD(, entry) late;
	LIST_HEAD(, asked) asked;
	uint64_t slots;	   /* taken, by bit (slot - 1) */
	uint64_t reported; /* slots told since prep */
	bool preparing;
	bool joined, left, dead;
	bool withdrawn; /* L4 */
	bool inquorate;
	uint32_t nodes[LM_SLOTS_MAX]; /* of the last recovery; 0: unused */
	bool member_lost;
	bool takes_load; /* the daemon knows M_MOUNT_LOAD */
	struct writes *writes;
	char key[CL_KEY_MAX + 1]; /* of cluster_group() */
	uint64_t group;
	bool group_pending;
	int error;
	char why[256];
};

/* A request of a program. */
struct asked {
	LIST_ENTRY(asked) entry;
	struct lm *lm;
	void (
	    *done)(void *, int, const struct lm_range *); /* NULL: was called */
	void *arg;
};

static void
entry_free(struct entry *e)
{
	if (e->on_late)
		STAILQ_REMOVE(&e->lm->late, e, entry, late);
	LIST_REMOVE(e, all);
	e->lock->backend = NULL;
	e->lock->exists = false;
	e->lock->mode = LM_NL;
	free(e);
}

static void
got_ast(void *arg, const struct cl_ast *ast)
{
	struct entry *e = arg;
	struct lm *lm = e->lm;
	struct lm_lock *l = e->lock;
	bool up;

	if (ast->unlocked) {
		bool unlocking = e->unlocking;

		entry_free(e);
		if (unlocking)
			lm->up->unlocked(lm->arg, l);
		else
			lm->up->ast(lm->arg, l, ast->status);
		return;
	}
	if (e->unlocking)
		return; /* of a request that the unlock overtook */
	up = (enum lm_mode)ast->mode >= l->mode;
	l->mode = (enum lm_mode)ast->mode;
	l->sbflags = 0;
	if (ast->sbflags & CL_SBF_ALTMODE)
		l->sbflags |= LM_ALTMODE;
	if (ast->sbflags & CL_SBF_VALNOTVALID)
		l->sbflags |= LM_VALNOTVALID;
	/* On the way down the value block travels to the manager. */
	if (ast->status == 0 && up && (e->flags & LM_VALBLK))
		memcpy(l->lvb, ast->lvb, LM_LVB_LEN);
	lm->up->ast(lm->arg, l, ast->status);
}

static void
got_bast(void *arg, enum cl_mode mode)
{
	struct entry *e = arg;

	if (!e->unlocking)
		e->lm->up->bast(e->lm->arg, e->lock, (enum lm_mode)mode);
}

static void
got_prep(void *arg)
{
	struct lm *lm = arg;

	lm->preparing = true;
	lm->reported = 0;
	lm->up->recover_prep(lm->arg);
}

static void
got_slot(void *arg, uint32_t node, uint32_t slot)
{
	struct lm *lm = arg;

	if (slot == 0 || slot > LM_SLOTS_MAX)
		return;
	if (!lm->preparing)
		got_prep(lm);
	lm->reported |= (uint64_t)1 << (slot - 1);
	lm->up->recover_slot(lm->arg, slot);
}

static void
got_done(void *arg, uint32_t our_slot, uint32_t generation,
    const struct cl_slot *slots, unsigned n)
{
	struct lm *lm = arg;
	uint64_t now = 0, gone;

	for (unsigned i = 0; i < n; i++)
		if (slots[i].slot >= 1 && slots[i].slot <= LM_SLOTS_MAX)
			now |= (uint64_t)1 << (slots[i].slot - 1);
	/* L2 */
	gone = lm->slots & ~now & ~lm->reported;
	for (unsigned i = 0; i < LM_SLOTS_MAX; i++)
		if (gone & (uint64_t)1 << i)
			got_slot(lm, 0, i + 1);
	lm->slots = now;
	for (unsigned i = 0; i < LM_SLOTS_MAX; i++)
		lm->nodes[i] = i < n ? slots[i].node : 0;
	lm->member_lost = false;
	lm->preparing = false;
	lm->reported = 0;
	/* If this fails, or the engine is old, requests wait for each fence. */
	if (!lm->joined)
		(void)cl_lockspace_options(lm->ls, CL_LS_FAIL_ABSENT);
	lm->joined = true;
	lm->up->slots(lm->arg, now);
	lm->up->recover_done(lm->arg, our_slot, generation);
	env_wake_all(lm->env, &lm->wq);
}

static void
plock_done(struct asked *a, int error, const struct lm_range *found)
{
	if (a->done != NULL)
		a->done(a->arg, error, found);
	a->done = NULL;
}

static void
give_up(struct lm *lm, int error, const char *why)
{
	struct asked *a;

	if (lm->dead)
		return;
	lm->dead = true;
	lm->error = error;
	strlcpy(lm->why, why, sizeof(lm->why));
	if (lm->joined && !lm->left)
		lm->up->lost(lm->arg, lm->why);
	LIST_FOREACH(a, &lm->asked, entry)
		plock_done(a, EIO, NULL);
	env_wake_all(lm->env, &lm->wq);
}

static void
got_failed(void *arg, int error, const char *why)
{
	give_up(arg, error, why);
}

static void
got_left(void *arg)
{
	struct lm *lm = arg;

	lm->left = true;
	lm->ls = NULL;
	env_wake_all(lm->env, &lm->wq);
}

static void
got_lost(void *arg, const char *why)
{
	char line[256];

	snprintf(line, sizeof(line), "lost the cluster: %s", why);
	give_up(arg, ENOTCONN, line);
}

static void
got_view(void *arg, const struct cl_view *v)
{
	struct lm *lm = arg;

	lm->inquorate = !v->quorate;
	for (unsigned k = 0; k < v->nleft; k++)
		for (unsigned i = 0; i < LM_SLOTS_MAX; i++)
			lm->member_lost |=
			    lm->nodes[i] == v->left[k].member.node;
}

bool
lm_has_lost_member(const struct lm *lm)
{
	return lm->member_lost;
}

static bool
cluster_stands(struct lm *lm)
{
	return lm->inquorate;
}

static const struct cl_lockspace_ops ls_ops = {
	.prep = got_prep,
	.slot = got_slot,
	.done = got_done,
	.failed = got_failed,
	.left = got_left,
};

static int
send_unlock(struct entry *e)
{
	if ((e->flags & LM_VALBLK) == 0)
		return cl_unlock(e->cl, 0, NULL);
	return cl_unlock(e->cl, CL_LKF_VALBLK, e->lock->lvb);
}

static void
readable(evutil_socket_t fd, short what, void *arg)
{
	struct lm *lm = arg;
	struct entry *e;
	int error;

	cl_dispatch(lm->cl);
	while (!lm->dead && (e = STAILQ_FIRST(&lm->late)) != NULL) {
		error = send_unlock(e);
		if (error == EAGAIN)
			break;
		STAILQ_REMOVE_HEAD(&lm->late, late);
		e->on_late = false;
	}
}

/* L5 */
static void
flush_batch(evutil_socket_t fd, short what, void *arg)
{
	cl_mount_flush(((struct lm *)arg)->cl);
}

static void
batch_begun(void *arg)
{
	event_active(((struct lm *)arg)->flush, EV_TIMEOUT, 0);
}

static void
lm_free(struct lm *lm)
{
	struct entry *e;
	struct asked *a;

	if (lm->ev != NULL)
		event_free(lm->ev);
	if (lm->flush != NULL)
		event_free(lm->flush);
	cl_close(lm->cl);
	while ((a = LIST_FIRST(&lm->asked)) != NULL) {
		LIST_REMOVE(a, entry);
		plock_done(a, EIO, NULL);
		free(a);
	}
	/* From the head: entry_free() would search for each. */
	while ((e = STAILQ_FIRST(&lm->late)) != NULL)
		entry_free(e);
	while ((e = LIST_FIRST(&lm->entries)) != NULL)
		entry_free(e);
	free(lm);
}

/* The part of the table after the colon, or NULL and a sentence. */
static const char *
check_table(const struct lm *lm, const char *table, char *why, size_t whylen)
{
	const char *cluster = cl_cluster(lm->cl);
	const char *colon = strchr(table, ':');
	size_t len;

	if (colon == NULL || colon == table || colon[1] == '\0') {
		snprintf(why, whylen,
		    "the volume's lock table \"%s\" is not "
		    "CLUSTER:NAME: set it with gfs tune -o locktable=%s:NAME",
		    table, cluster);
		return NULL;
	}
	len = (size_t)(colon - table);
	if (strlen(cluster) != len || memcmp(table, cluster, len) != 0) {
		snprintf(why, whylen,
		    "the volume belongs to cluster \"%.*s\", this node is in "
		    "cluster \"%s\": to move the volume, unmount it on every "
		    "node, then: gfs tune -o locktable=%s:%s DEVICE",
		    (int)len, table, cluster, cluster, colon + 1);
		return NULL;
	}
	return colon + 1;
}

static bool
skip_rows(void *arg, const struct cl_field *f, unsigned n)
{
	return false;
}

struct cl *
lm_load_receiver(const struct lm *lm)
{
	return lm->takes_load && !lm->dead ? lm->cl : NULL;
}

struct cl_lockspace *
lm_get_lockspace(const struct lm *lm)
{
	return lm->dead ? NULL : lm->ls;
}

/* Without them the engine decides all file locks, as an earlier one does. */
static void
take_delegations(struct lm *lm, const char *socket)
{
	int error = cl_mount_delegate(lm->cl, socket);
	char line[160];

	if (error == 0 || error == ENOENT)
		return;
	snprintf(line, sizeof(line),
	    "its file locks are slower, because it cannot use the file %s "
	    "beside the socket of clusterd: %s",
	    DELEG_FILE, error == EAGAIN ? "too many mounts" : strerror(error));
	(void)cl_mount_say(lm->cl, line);
}

static int
join(struct lm *lm, const char *name, const struct lm_cluster_opts *o,
    char *why, size_t whylen)
{
	const char *path = o->socket != NULL ? o->socket : CL_SOCKET;
	int error;

	/*
	 * Registered first: from now on the daemon's parent will not let this
	 * node come back before this process is gone.
	 */
	error = cl_mount_register(lm->cl, name, (int)getpid(),
	    o->dir == NULL ? "" : o->dir);
	if (error == EACCES) {
		snprintf(why, whylen,
		    "this node is not in filesystems.%s.nodes: add it in "
		    "cluster.yaml, and reload",
		    name);
		return error;
	}
	if (error != 0) {
		snprintf(why, whylen, "clusterd does not accept the mount: %s",
		    error == ESHUTDOWN ?
			"this node is in standby, or the cluster is "
			"stopping; see: clustershell status" :
			strerror(error));
		return error;
	}
	lm->flush = evtimer_new(o->event_base, flush_batch, lm);
	if (lm->flush != NULL)
		(void)cl_mount_batch(lm->cl, batch_begun, lm);
	lm->takes_load = cl_show(lm->cl, SHOW_LOAD, "", skip_rows, NULL) == 0;
	/* Without it a mount that stands still says less. */
	(void)cl_watch_views(lm->cl, got_view, lm);
	take_delegations(lm, path);
	/* L4 */
	error = env_host_note(lm->env, path, o->cached, &lm->writes);
	if (error != 0) {
		snprintf(why, whylen,
		    "the file " WRITES_FILE " beside the socket of clusterd "
		    "cannot be used: %s",
		    error == ENOSPC ? "too many mounts" : strerror(error));
		return error;
	}
	error =
	    cl_lockspace_join(lm->cl, name, LM_LVB_LEN, &ls_ops, lm, &lm->ls);
	if (error != 0) {
		snprintf(why, whylen, "lock space %s: %s", name,
		    strerror(error));
		return error;
	}
	while (!lm->joined && !lm->dead)
		env_wait(lm->env, &lm->wq, UINT64_MAX);
	if (lm->joined)
		return 0;
	/* With no value blocks there: clusterd-kdlm has it for the kernel. */
	if (lm->error == EPROTO)
		strlcpy(lm->why,
		    "the kernel's own gfs2 has the volume on another node: "
		    "unmount it there, or mount it here the same way: "
		    "mount -t gfs2",
		    sizeof(lm->why));
	snprintf(why, whylen, "lock space %s: %s", name, lm->why);
	return lm->error != 0 ? lm->error : EIO;
}

static int
cluster_mount(struct lm **out, const char *table, const struct lm_up *up,
    void *arg, void *opts, char *why, size_t whylen)
{
	const struct lm_cluster_opts *o = opts;
	const char *path = o->socket != NULL ? o->socket : CL_SOCKET;
	const char *name;
	struct lm *lm;
	int error;

	lm = calloc(1, sizeof(*lm));
	if (lm == NULL) {
		snprintf(why, whylen, "out of memory");
		return ENOMEM;
	}
	lm->env = env_self();
	lm->up = up;
	lm->arg = arg;
	waitq_init(&lm->wq);
	LIST_INIT(&lm->entries);
	STAILQ_INIT(&lm->late);
	LIST_INIT(&lm->asked);
	error = cl_open(path, &lm->cl);
	if (error != 0) {
		snprintf(why, whylen, "cannot reach clusterd at %s: %s", path,
		    strerror(error));
		free(lm);
		return error;
	}
	name = check_table(lm, table, why, whylen);
	if (name == NULL) {
		lm_free(lm);
		return EINVAL;
	}
	snprintf(lm->key, sizeof(lm->key), LM_GROUP_KEY "%s", name);
	cl_on_lost(lm->cl, got_lost, lm);
	lm->ev = event_new(o->event_base, cl_fd(lm->cl), EV_READ | EV_PERSIST,
	    readable, lm);
	if (lm->ev == NULL || event_add(lm->ev, NULL) == -1) {
		snprintf(why, whylen, "out of memory");
		error = ENOMEM;
	} else {
		/* fs->lm must be there when the first upcall comes. */
		*out = lm;
		error = join(lm, name, o, why, whylen);
	}
	if (error != 0) {
		*out = NULL;
		lm_free(lm);
	}
	return error;
}

/* The quorum may end, or a node fail, just now.  To end without an answer is safe (L4). */
static void
await_left(struct lm *lm)
{
	while (!lm->left && !lm->dead)
		if (env_wait(lm->env, &lm->wq, env_now(lm->env) + LEAVE_US) ==
			ETIMEDOUT &&
		    (lm->inquorate || lm->preparing))
			return;
}

static void
cluster_unmount(struct lm *lm)
{
	bool clean = !lm->withdrawn &&
	    (lm->writes == NULL || atomic_load(&lm->writes->failed) == 0);

	if (!lm->dead && clean && lm->ls != NULL &&
	    cl_lockspace_leave(lm->ls) == 0)
		await_left(lm);
	lm_free(lm);
}

static unsigned
cl_flags(unsigned flags)
{
	static const struct {
		unsigned lm, cl;
	} map[] = {
		{ LM_NOQUEUE, CL_LKF_NOQUEUE },
		{ LM_NOQUEUEBAST, CL_LKF_NOQUEUEBAST },
		{ LM_VALBLK, CL_LKF_VALBLK },
		{ LM_QUECVT, CL_LKF_QUECVT },
		{ LM_ALTCW, CL_LKF_ALTCW },
		{ LM_ALTPR, CL_LKF_ALTPR },
	};
	unsigned out = 0;

	for (unsigned i = 0; i < NITEMS(map); i++)
		if (flags & map[i].lm)
			out |= map[i].cl;
	return out;
}

static int
cluster_lock(struct lm *lm, struct lm_lock *l, enum lm_mode mode,
    unsigned flags)
{
	struct entry *e = l->backend;
	int error;

	if (lm->dead || lm->ls == NULL)
		return ENOTCONN;
	if (e != NULL) {
		e->flags = flags;
		return cl_convert(e->cl, (enum cl_mode)mode, cl_flags(flags),
		    flags & LM_VALBLK ? l->lvb : NULL);
	}
	e = calloc(1, sizeof(*e));
	if (e == NULL)
		return ENOMEM;
	e->lm = lm;
	e->lock = l;
	e->flags = flags;
	error = cl_lock(lm->ls, l->name, LM_NAME_LEN, (enum cl_mode)mode,
	    cl_flags(flags), got_ast, got_bast, e, &e->cl);
	if (error != 0) {
		free(e);
		return error;
	}
	LIST_INSERT_HEAD(&lm->entries, e, all);
	l->backend = e;
	l->exists = true;
	l->mode = LM_NL;
	return 0;
}

static int
cluster_unlock(struct lm *lm, struct lm_lock *l, unsigned flags)
{
	struct entry *e = l->backend;
	int error;

	if (lm->dead || lm->ls == NULL)
		return ENOTCONN;
	if (e == NULL)
		return ENOENT;
	e->flags = flags;
	error = send_unlock(e);
	if (error == EAGAIN) {
		e->on_late = true;
		STAILQ_INSERT_TAIL(&lm->late, e, late);
		error = 0;
	}
	if (error == 0)
		e->unlocking = true;
	return error;
}

static int
cluster_cancel(struct lm *lm, struct lm_lock *l)
{
	struct entry *e = l->backend;

	if (lm->dead || lm->ls == NULL)
		return ENOTCONN;
	return e == NULL ? ENOENT : cl_cancel(e->cl);
}

static bool
cluster_clustered(struct lm *lm)
{
	return true;
}

static void
cluster_say(struct lm *lm, const char *line)
{
	/* What cannot be told is in the mount's own log. */
	if (lm->cl != NULL && !lm->dead)
		(void)cl_mount_say(lm->cl, line);
}

static void
send_troubles(struct lm *lm, const struct lm_state *st)
{
	static const char *const kinds[] = { [LM_WAITS] = "waits",
		[LM_RECOVERY] = "recovery",
		[LM_LOST] = "lost",
		[LM_DAMAGED] = "damaged",
		[LM_FROZEN] = "frozen",
		[LM_UNREADABLE] = "unreadable",
		[LM_REFUSED] = "refused",
		[LM_HELD] = "held",
		[LM_UNQUEUED] = "unqueued",
		[LM_INEXACT] = "inexact" };
	struct cl_mount_trouble list[LM_FAULTS];
	const struct lm_fault *t = st->troubles;
	char cause[LM_FAULTS][sizeof(t->cause) + 40];

	for (unsigned i = 0; i < st->ntroubles; i++) {
		snprintf(cause[i], sizeof(cause[i]),
		    t[i].count == 0 ? "%s" : "%s (%llu request%s)", t[i].cause,
		    (unsigned long long)t[i].count, t[i].count == 1 ? "" : "s");
		list[i] = (struct cl_mount_trouble){ kinds[t[i].kind],
			t[i].inode, env_now(lm->env) - t[i].since, cause[i] };
	}
	(void)cl_mount_troubles(lm->cl, list, st->ntroubles, !st->last);
}

static void
cluster_state(struct lm *lm, const struct lm_state *st)
{
	struct cl_mount_state s = { .device = st->device,
		.size = st->size,
		.free = st->free,
		.journal = st->journal,
		.waiting = st->waiting,
		.waits_us = st->waits_us,
		.silent_us = st->silent_us,
		.nturns = st->nturns };
	unsigned i;

	for (i = 0; i < s.nturns; i++) {
		s.turns[i].inode = st->turns[i].file;
		s.turns[i].rate = st->turns[i].rate;
	}
	if (lm->cl == NULL || lm->dead)
		return;
	(void)cl_mount_state(lm->cl, &s);
	send_troubles(lm, st);
}

static void
cluster_withdraw(struct lm *lm)
{
	lm->withdrawn = true;
}

static void
cluster_stuck(struct lm *lm, const char *why)
{
	if (lm->cl != NULL && !lm->dead)
		(void)cl_mount_stuck(lm->cl, why);
}

static bool
find_features(void *arg, const struct cl_field *f, unsigned n)
{
	uint64_t *features = arg;

	*features = field_num(f, n, "features");
	return true;
}

static bool
cluster_all_look(struct lm *lm)
{
	uint64_t features = 0;

	if (lm->dead ||
	    cl_show(lm->cl, "status", "", find_features, &features) != 0)
		return false;
	/* What came with the answer waits for cl_dispatch(), and nothing else may come. */
	event_active(lm->ev, EV_READ, 0);
	return (features & LM_FEATURE_LATER) != 0;
}

struct search {
	uint32_t machine;
	bool found;
};

static bool
node_row(void *arg, const struct cl_field *f, unsigned n)
{
	struct search *s = arg;
	const struct cl_field *machine = field_find(f, n, "machine");

	if (machine != NULL && machine->type != CL_F_NULL)
		s->found |= machine->num == s->machine;
	return true;
}

bool
lm_view_has_machine(void *cl, uint32_t machine)
{
	struct search s = { .machine = machine };

	return cl_show(cl, "nodes", "", node_row, &s) == 0 && s.found;
}

static bool
cluster_has_machine(void *arg, uint32_t machine)
{
	struct lm *lm = arg;

	if (lm->dead)
		return false;
	event_active(lm->ev, EV_READ, 0); /* as in cluster_all_look() */
	return lm_view_has_machine(lm->cl, machine);
}

static void
got_group(void *arg, int error, const char *why, const struct cl_kv_entry *e)
{
	struct lm *lm = arg;
	struct rbuf r;

	if (error == 0 && e != NULL) {
		rbuf_init(&r, e->data, e->len);
		lm->group = rbuf_u64(&r);
	}
	lm->group_pending = false;
	env_wake_all(lm->env, &lm->wq);
}

/* A failure only makes multi-mount protection stricter (mmp.8). */
static uint64_t
cluster_group(struct lm *lm, uint64_t number)
{
	uint64_t value = htobe64(number);

	lm->group = 0;
	if (number == 0)
		lm->group_pending =
		    cl_kv_get(lm->cl, lm->key, 0, got_group, lm) == 0;
	else
		lm->group_pending =
		    cl_kv_put(lm->cl, lm->key, &value, sizeof(value), 0, 0,
			got_group, lm) == 0;
	while (lm->group_pending && !lm->dead)
		env_wait(lm->env, &lm->wq, UINT64_MAX);
	return lm->group;
}

static void
got_plock(void *arg, int error, const struct cl_plock *found)
{
	struct asked *a = arg;
	struct lm_range r = { 0 };

	if (found != NULL) {
		r.exclusive = found->exclusive;
		r.pid = found->pid;
		r.start = found->start;
		r.end = found->end;
		r.here = found->node == cl_node(a->lm->cl);
	}
	LIST_REMOVE(a, entry);
	plock_done(a, error, found == NULL ? NULL : &r);
	free(a);
}

static int
cluster_plock(struct lm *lm, enum lm_plock what, const struct lm_range *r,
    void (*done)(void *, int, const struct lm_range *), void *arg, uint32_t *id)
{
	static const enum cl_plock_what whats[] = { CL_PLOCK_TRY, CL_PLOCK_WAIT,
		CL_PLOCK_UNLOCK, CL_PLOCK_TEST };
	const struct cl_plock pl = { .file = r->file,
		.whole = r->whole,
		.owner = r->owner,
		.pid = r->pid,
		.exclusive = r->exclusive,
		.start = r->start,
		.end = r->end };
	struct asked *a;
	int error;

	if (lm->dead || lm->ls == NULL)
		return EIO;
	a = malloc(sizeof(*a));
	if (a == NULL)
		return ENOLCK;
	a->lm = lm;
	a->done = done;
	a->arg = arg;
	LIST_INSERT_HEAD(&lm->asked, a, entry);
	if (cl_mount_decide(lm->ls, whats[what], &pl, got_plock, a))
		return 0;
	error = cl_plock(lm->ls, whats[what], &pl, got_plock, a, id);
	if (error != 0) {
		LIST_REMOVE(a, entry);
		free(a);
	}
	return error;
}

static void
cluster_plock_cancel(struct lm *lm, uint32_t id)
{
	/* If that fails it has ended, or waits as before. */
	if (!lm->dead && lm->ls != NULL)
		(void)cl_plock_cancel(lm->ls, id);
}

const struct lm_ops lm_cluster = {
	.name = "lock_dlm",
	.mount = cluster_mount,
	.unmount = cluster_unmount,
	.lock = cluster_lock,
	.unlock = cluster_unlock,
	.cancel = cluster_cancel,
	.clustered = cluster_clustered,
	.stands = cluster_stands,
	.say = cluster_say,
	.state = cluster_state,
	.withdraw = cluster_withdraw,
	.plock = cluster_plock,
	.plock_cancel = cluster_plock_cancel,
	.all_look = cluster_all_look,
	.stuck = cluster_stuck,
	.group = cluster_group,
	.has_machine = cluster_has_machine,
};
