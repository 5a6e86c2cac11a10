/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * File locks (plocks) for every lockspace that this node is in.
 *
 * All members of a lockspace keep the same table.  A request is an ordered
 * message and takes effect on delivery, so all members decide alike without a
 * master.  A file that only one node uses is owned by that node: it alone knows
 * the file's locks, changes them without messages, and publishes them when
 * another node requests one.
 *
 * The table lasts for one epoch of the lockspace.  When the lockspace stops
 * because a member joined, left or was lost, each member keeps its own clients'
 * locks and resends them before the lockspace runs again.  So a joiner needs no
 * state, and a lost node's locks are free once the lockspace runs, which is
 * after the fence.  An early epoch keeps the table instead (plock_epoch.c).
 *
 * plock.1  A request counts only in the epoch in which it was sent, and while
 *          the lockspace runs; all members agree on that.  Otherwise its sender
 *          sends it again.
 * plock.2  A node's held locks are ordered before its report that it has
 *          finished the stage LOCKS.
 * plock.3  A node changes the files that it owns only while the lockspace runs
 *          in that epoch, and not after it has begun to publish them.
 * plock.4  An owned file has no waiters.  All members know all waiters, and so
 *          find the same deadlocks.
 * plock.5  The requests for one file form one queue, and only its head is in
 *          flight: an unlock never overtakes a lock.
 * plock.6  No lock is granted in a view with a member that lacks FEATURE_PLOCK.
 *          Held locks stay; released ones are free from the next epoch in which
 *          all members have the feature.
 * plock.7  An owned file may be delegated to a client (plock_deleg.c) at the
 *          end of that client's request.  The delegation is recalled before
 *          anything else reads or changes the file's locks.  A cancel needs no
 *          recall, since the file has no waiters.  When a client leaves, all
 *          its delegations are recalled first.
 */

#include <errno.h>

#include "core/common/version.h"
#include "ipc/proto.h"
#include "ipc/shares.h"
#include "plock_int.h"

struct plock *
plock_new(const struct lspace *lspace, uint16_t self, struct deleg *delegs)
{
	struct plock *p = calloc(1, sizeof(*p));

	if (p == NULL)
		return NULL;
	p->lspace = lspace;
	p->delegs = delegs;
	if (delegs != NULL)
		deleg_revoke_all(delegs);
	p->self = self;
	p->deadline = UINT64_MAX;
	TAILQ_INIT(&p->spaces);
	LIST_INIT(&p->delegated);
	return p;
}

static void
free_ops(struct pl_ops *ops)
{
	struct pl_op *op;

	while ((op = TAILQ_FIRST(ops)) != NULL) {
		TAILQ_REMOVE(ops, op, entry);
		free(op);
	}
}

void
pl_free_users(struct pl_users *users)
{
	struct pl_user *u;

	while ((u = STAILQ_FIRST(users)) != NULL) {
		STAILQ_REMOVE_HEAD(users, entry);
		free(u);
	}
}

static void
space_free(struct plock *p, struct pl_space *ps)
{
	struct range_file *f;

	RB_FOREACH(f, range_files, &ps->table.files) {
		free_ops(&((struct pl_file *)f)->ops);
		free_ops(&((struct pl_file *)f)->waiting);
		pl_intent_clear((struct pl_file *)f);
	}
	range_free(&ps->table);
	pl_free_users(&ps->users);
	pl_free_users(&ps->gone);
	TAILQ_REMOVE(&p->spaces, ps, entry);
	free(ps);
}

void
plock_free(struct plock *p)
{
	if (p == NULL)
		return;
	while (!TAILQ_EMPTY(&p->spaces))
		space_free(p, TAILQ_FIRST(&p->spaces));
	free(p);
}

struct pl_space *
pl_space_find(struct plock *p, uint32_t lsid)
{
	struct pl_space *ps;

	TAILQ_FOREACH(ps, &p->spaces, entry)
		if (ps->lsid == lsid)
			return ps;
	return NULL;
}

struct pl_file *
pl_file(struct plock *p, struct pl_space *ps, enum range_kind kind,
    uint64_t number)
{
	struct pl_file *pf;

	pf = (struct pl_file *)range_file(&ps->table, kind, number, true);
	pl_recall(p, pf);
	if (pf->ops.tqh_last == NULL) {
		TAILQ_INIT(&pf->ops);
		TAILQ_INIT(&pf->waiting);
	}
	return pf;
}

bool
pl_idle(const struct pl_file *pf)
{
	return pf->f.n == 0 && TAILQ_EMPTY(&pf->f.waits) &&
	    TAILQ_EMPTY(&pf->ops) && TAILQ_EMPTY(&pf->waiting) &&
	    pf->owner == 0 && SLIST_EMPTY(&pf->intents) && !pf->intends;
}

enum ls_stage
pl_stage(const struct plock *p, const struct pl_space *ps)
{
	if (ps->nabsent > 0 && !ps->complete) /* plock_epoch.1 */
		return LSS_FENCE;
	return lspace_stage(p->lspace, ps->lsid, ps->epoch);
}

/* plock.1, plock.3 */
bool
pl_runs(const struct plock *p, const struct pl_space *ps)
{
	return !lspace_frozen(p->lspace) && pl_stage(p, ps) == LSS_RUN;
}

/* Answers. */

void
pl_answer(struct plock *p, struct pl_space *ps, struct pl_op *op, int error,
    const struct range *r)
{
	static const struct range none;
	struct pl_user *u;
	struct wbuf w;

	STAILQ_FOREACH(u, &ps->users, entry)
		if (u->number == op->want.who.client) {
			u->nops--;
			break;
		}
	if (r == NULL)
		r = &none;
	wbuf_init(&w, 64);
	wbuf_u32(&w, (uint32_t)error);
	wbuf_u8(&w, r == &none ? 0 : r->exclusive ? 2 : 1);
	wbuf_u16(&w, r->who.node);
	wbuf_u32(&w, r->pid);
	wbuf_u64(&w, r->start);
	wbuf_u64(&w, r->end);
	if (op->client != 0)
		bus_client_send(p->b, op->client, M_PLOCK_DONE, op->msgid, &w);
	wbuf_free(&w);
	ps->nops--;
	free(op);
}

void
pl_granted(struct plock *p, struct pl_space *ps, struct pl_file *pf)
{
	struct range_wait *w;
	struct pl_op *op;

	while ((w = TAILQ_FIRST(&ps->table.granted)) != NULL) {
		TAILQ_FOREACH(op, &pf->waiting, entry)
			if (w->want.who.node == p->self && op->id == w->id)
				break;
		if (op != NULL) {
			TAILQ_REMOVE(&pf->waiting, op, entry);
			pl_answer(p, ps, op, 0, NULL);
		}
		range_wait_free(&ps->table, w);
	}
}

/* Requests on files that we own. */

/* An unlock can add a range too, by splitting one. */
static bool
may_add(const struct pl_file *pf, const struct pl_op *op)
{
	return op->type == PL_LOCK ||
	    (op->type == PL_UNLOCK && range_splits(&pf->f, &op->want));
}

/*
 * The next request within the file's limit of ranges; none is in flight.  The
 * limit is checked again here, because on arrival another node may have owned
 * the file, or earlier requests were pending.
 */
static struct pl_op *
next_op(struct plock *p, struct pl_space *ps, struct pl_file *pf)
{
	struct pl_op *op, *next;

	TAILQ_FOREACH_SAFE(op, &pf->ops, entry, next) {
		if (pf->f.n < PL_FILE_MAX || !may_add(pf, op) || op->doubtful)
			return op;
		TAILQ_REMOVE(&pf->ops, op, entry);
		pl_answer(p, ps, op, ENOLCK, NULL);
	}
	return NULL;
}

/* Returns false if the first request has to wait (plock.4). */
static bool
handle_owned(struct plock *p, struct pl_space *ps, struct pl_file *pf)
{
	const struct range *c;
	enum range_result rr;
	struct pl_op *op;

	while ((op = next_op(p, ps, pf)) != NULL) {
		c = range_conflict(&pf->f, &op->want);
		if (op->type == PL_LOCK && op->wait && c != NULL)
			return false;
		TAILQ_REMOVE(&pf->ops, op, entry);
		if (op->type == PL_LOCK) {
			rr = range_lock(&ps->table, &pf->f, &op->want, false,
			    op->id);
			pl_answer(p, ps, op, rr == RANGE_DONE ? 0 : EAGAIN,
			    NULL);
		} else if (op->type == PL_TEST) {
			pl_answer(p, ps, op, 0, c);
		} else {
			if (op->type == PL_UNLOCK)
				range_unlock(&ps->table, &pf->f, &op->want);
			pl_answer(p, ps, op, 0, NULL);
		}
	}
	return true;
}

static void
log_refused(struct plock *p)
{
	if (p->refuses)
		return;
	p->refuses = true;
	bus_event(p->b, EVK_LOCKSPACE, EVL_WARN,
	    "file locks: refused, because another node's clusterd is too old "
	    "to support them: upgrade it; locks that are already held stay");
}

/* plock.6: other nodes' locks are unknown, and waiters could block for long. */
static void
refuse_ops(struct plock *p, struct pl_space *ps, struct pl_file *pf)
{
	struct range_wait *w;
	struct pl_op *op;

	while ((w = TAILQ_FIRST(&pf->f.waits)) != NULL)
		range_wait_free(&ps->table, w);
	pl_drop_gone(p, ps, pf);
	TAILQ_CONCAT(&pf->waiting, &pf->ops, entry);
	while ((op = TAILQ_FIRST(&pf->waiting)) != NULL) {
		TAILQ_REMOVE(&pf->waiting, op, entry);
		if (op->type == PL_LOCK && op->doubtful) { /* plock_epoch.4 */
			TAILQ_INSERT_TAIL(&pf->ops, op, entry);
			continue;
		}
		if (op->type == PL_UNLOCK)
			range_unlock(&ps->table, &pf->f, &op->want);
		if (op->type == PL_UNLOCK || op->type == PL_CANCEL) {
			pl_answer(p, ps, op, 0, NULL);
		} else {
			log_refused(p);
			pl_answer(p, ps, op, EOPNOTSUPP, NULL);
		}
	}
}

void
pl_publish(struct plock *p, struct pl_space *ps, struct pl_file *pf)
{
	if (pf->publishes)
		return;
	pf->publishes = true;
	pf->shared = p->b->now;
	/* They are not published, and their PL_DROP may be sent later. */
	pl_drop_gone(p, ps, pf);
	pl_send_held(p, ps, pf);
}

static void
process_queue(struct plock *p, struct pl_space *ps, struct pl_file *pf)
{
	if (pf->owner == p->self && !pf->publishes) {
		if (handle_owned(p, ps, pf))
			return;
		pl_publish(p, ps, pf);
	}
	if (next_op(p, ps, pf) != NULL)
		pl_send_ops(p, ps, pf);
}

void
pl_process(struct plock *p, struct pl_space *ps, struct pl_file *pf)
{
	struct pl_ops deferred = TAILQ_HEAD_INITIALIZER(deferred);

	if (pf->in_flight > 0) /* plock.5 */
		return;
	if (!p->common) {
		refuse_ops(p, ps, pf);
		return;
	}
	if (TAILQ_EMPTY(&pf->ops) || pf->asked || !pl_runs(p, ps))
		return;
	pl_defer(ps, pf, &deferred);
	process_queue(p, ps, pf);
	TAILQ_CONCAT(&pf->ops, &deferred, entry);
}

static void
process_all(struct plock *p, struct pl_space *ps)
{
	struct range_file *f;

	RB_FOREACH(f, range_files, &ps->table.files)
		pl_process(p, ps, (struct pl_file *)f);
}

/* Clients. */

static struct pl_op *
op_new(struct plock *p, struct pl_space *ps, enum pl_type type)
{
	struct pl_op *op = calloc(1, sizeof(*op));

	ASSERT(op != NULL);
	op->id = ++p->next_id;
	op->type = type;
	op->want.who.node = p->self;
	op->want.since = p->b->now;
	ps->nops++;
	return op;
}

/*
 * Cancels a waiting request on all members.  The cancel goes before the queued
 * requests: if the owner was killed and its unlock came first, the waiter could
 * still be granted the lock, and keep it.
 */
static void
queue_cancel(struct plock *p, struct pl_space *ps, struct pl_file *pf,
    const struct pl_op *op)
{
	struct pl_op *c = op_new(p, ps, PL_CANCEL), *at = TAILQ_FIRST(&pf->ops);
	unsigned i;

	c->want.start = op->id;
	for (i = 0; i < pf->in_flight; i++)
		at = TAILQ_NEXT(at, entry);
	if (at != NULL)
		TAILQ_INSERT_BEFORE(at, c, entry);
	else
		TAILQ_INSERT_TAIL(&pf->ops, c, entry);
}

void
pl_start_wait(struct plock *p, struct pl_space *ps, struct pl_file *pf,
    struct pl_op *op)
{
	TAILQ_INSERT_TAIL(&pf->waiting, op, entry);
	if (op->cancelled)
		queue_cancel(p, ps, pf, op);
}

/* Selects requests; 0 matches any. */
struct op_filter {
	uint64_t client, user;
	uint32_t msgid;
};

static bool
is_matching_op(const struct pl_op *op, const struct op_filter *w)
{
	return (w->client == 0 || op->client == w->client) &&
	    (w->user == 0 || op->want.who.client == w->user) &&
	    (w->msgid == 0 || op->msgid == w->msgid);
}

/* A request that is granted before its cancel arrives still succeeds. */
static void
cancel_in(struct plock *p, struct pl_space *ps, struct pl_file *pf,
    const struct op_filter *w)
{
	/* A test waits as well if an absent node may hold the bytes. */
	bool tests = pl_absent_intent(ps, pf, NULL) != 0;
	struct pl_op *op, *next;
	unsigned i = 0;

	TAILQ_FOREACH(op, &pf->waiting, entry)
		if (!op->cancelled && is_matching_op(op, w)) {
			op->cancelled = true;
			queue_cancel(p, ps, pf, op);
		}
	TAILQ_FOREACH_SAFE(op, &pf->ops, entry, next) {
		i++;
		if (!is_matching_op(op, w) ||
		    (op->type != PL_LOCK && !(tests && op->type == PL_TEST)))
			continue;
		op->cancelled = true;
		if (i <= pf->in_flight || op->doubtful)
			continue;
		TAILQ_REMOVE(&pf->ops, op, entry);
		pl_answer(p, ps, op, ECANCELED, NULL);
	}
}

/* Suppresses the replies: the client may join the lockspace again. */
static void
mute_replies(struct pl_file *pf, const struct op_filter *w)
{
	struct pl_op *op;

	TAILQ_FOREACH(op, &pf->waiting, entry)
		if (is_matching_op(op, w))
			op->client = 0;
	TAILQ_FOREACH(op, &pf->ops, entry)
		if (is_matching_op(op, w))
			op->client = 0;
}

/* Cancels one request, or all requests of a client that has left. */
static void
cancel_ops(struct plock *p, struct pl_space *ps, const struct op_filter *w)
{
	struct range_file *f;
	struct pl_file *pf;

	if (ps->nops == 0)
		return;
	RB_FOREACH(f, range_files, &ps->table.files) {
		pf = (struct pl_file *)f;
		cancel_in(p, ps, pf, w);
		if (w->msgid == 0)
			mute_replies(pf, w);
		pl_process(p, ps, pf);
	}
}

/* Drops unused files once the table has grown. */
static void
sweep_files(struct plock *p, struct pl_space *ps)
{
	struct range_file *f, *next;

	if (ps->table.nfiles <= ps->sweep)
		return;
	pl_recall_all(p);
	RB_FOREACH_SAFE(f, range_files, &ps->table.files, next)
		if (pl_idle((struct pl_file *)f))
			range_file_drop(&ps->table, f);
	if (p->common && pl_runs(p, ps))
		pl_disown(p, ps, false);
	ps->sweep = MAX(2 * ps->table.nfiles, PL_FILES_MAX);
}

static bool
parse_request(struct rbuf *r, struct pl_op *op, enum range_kind *kind,
    uint64_t *file)
{
	uint8_t type, flags;

	type = rbuf_u8(r);
	*kind = (enum range_kind)rbuf_u8(r);
	flags = rbuf_u8(r);
	*file = rbuf_u64(r);
	op->want.who.number = rbuf_u64(r);
	op->want.pid = rbuf_u32(r);
	op->want.start = rbuf_u64(r);
	op->want.end = rbuf_u64(r);
	op->type = (enum pl_type)type;
	op->want.exclusive = (flags & PL_EXCLUSIVE) != 0;
	op->wait = (flags & PL_WAITS) != 0;
	return rbuf_done(r) && type >= PL_LOCK && type <= PL_TEST &&
	    (*kind == RANGE_FCNTL || *kind == RANGE_FLOCK) &&
	    flags <= (PL_EXCLUSIVE | PL_WAITS) &&
	    op->want.start <= op->want.end;
}

static struct pl_user *
get_user(struct plock *p, struct pl_space *ps, uint64_t client, uint32_t lsid)
{
	struct pl_user *u;

	STAILQ_FOREACH(u, &ps->users, entry)
		if (u->client == client && u->lsid == lsid)
			return u;
	u = calloc(1, sizeof(*u));
	ASSERT(u != NULL);
	u->client = client;
	u->lsid = lsid;
	u->number = ++p->next_id;
	STAILQ_INSERT_TAIL(&ps->users, u, entry);
	return u;
}

static bool
is_full(const struct pl_space *ps, const struct pl_user *u,
    const struct pl_file *pf, const struct pl_op *op)
{
	if (u->nops > PL_USER_MAX ||
	    (op->type == PL_LOCK && ps->nops > PL_OPS_MAX))
		return true;
	return may_add(pf, op) &&
	    (ps->table.nown >= PL_HELD_MAX || pf->f.n >= PL_FILE_MAX);
}

/* Locks in delegated files are not counted, and could exceed the limit. */
static bool
is_nearly_full(const struct pl_space *ps)
{
	return ps->table.nown + DELEG_SLOTS * DELEG_RANGES >= PL_HELD_MAX;
}

static void
handle_request(struct plock *p, struct pl_space *ps, const struct note *n)
{
	enum range_kind kind;
	struct pl_file *pf;
	struct pl_user *u;
	struct pl_op *op;
	uint64_t file;
	struct rbuf r;

	op = op_new(p, ps, PL_LOCK);
	op->client = n->client;
	op->msgid = n->msgid;
	rbuf_init(&r, n->data, n->len);
	u = get_user(p, ps, n->client, rbuf_u32(&r));
	u->nops++;
	op->want.who.client = u->number;
	if (!parse_request(&r, op, &kind, &file)) {
		pl_answer(p, ps, op, EINVAL, NULL);
		return;
	}
	if (!p->marks)
		op->want.pid &= ~PID_NFS_CLIENT;
	sweep_files(p, ps);
	if (is_nearly_full(ps))
		pl_recall_all(p);
	pf = pl_file(p, ps, kind, file);
	if (is_full(ps, u, pf, op)) {
		pl_answer(p, ps, op, ENOLCK, NULL);
		return;
	}
	pf->used = true;
	pf->used_at = p->b->now;
	pf->last = u->number;
	TAILQ_INSERT_TAIL(&pf->ops, op, entry);
	pl_process(p, ps, pf);
	if (!is_nearly_full(ps))
		pl_delegate(p, ps, pf);
}

void
plock_request(struct plock *p, uint32_t lsid, const struct note *n,
    struct bus *b)
{
	struct pl_space *ps = pl_space_find(p, lsid);
	struct op_filter w = { .client = n->client };
	struct rbuf r;

	p->b = b;
	if (ps == NULL) {
		bus_client_result(b, n->client, n->msgid, ENOENT,
		    "file lock: no such lockspace here");
	} else if (n->msgtype == M_PLOCK) {
		handle_request(p, ps, n);
	} else {
		rbuf_init(&r, n->data, n->len);
		(void)rbuf_u32(&r);
		w.msgid = rbuf_u32(&r);
		if (w.msgid != 0)
			cancel_ops(p, ps, &w);
	}
	p->b = NULL;
}

/* The lockspace. */

static void
restart_space(struct plock *p, const struct ls_event *ev)
{
	struct pl_space *ps = pl_space_find(p, ev->lsid);

	if (ps == NULL) {
		ps = calloc(1, sizeof(*ps));
		ASSERT(ps != NULL);
		ps->lsid = ev->lsid;
		ps->sweep = PL_FILES_MAX;
		range_init(&ps->table, sizeof(struct pl_file));
		ps->table.self = p->self;
		STAILQ_INIT(&ps->users);
		STAILQ_INIT(&ps->gone);
		TAILQ_INSERT_TAIL(&p->spaces, ps, entry);
	}
	pl_restart(p, ps, ev);
	if (!p->common)
		process_all(p, ps);
}

/*
 * If our locks are yet to be resent, the client's are simply left out.
 * Otherwise all members remove them at one position of the order.
 */
static void
client_left(struct plock *p, struct pl_space *ps, const struct ls_event *ev)
{
	bool running = pl_stage(p, ps) == LSS_RUN;
	struct pl_user *u = get_user(p, ps, ev->client, ev->client_lsid);
	const struct op_filter w = { .user = u->number };
	struct range_file *f;

	cancel_ops(p, ps, &w);
	STAILQ_REMOVE(&ps->users, u, pl_user, entry);
	if (!running && !ps->sent) {
		RB_FOREACH(f, range_files, &ps->table.files)
			pl_drop(ps, (struct pl_file *)f, p->self, u->number);
		free(u);
		return;
	}
	STAILQ_INSERT_TAIL(&ps->gone, u, entry);
	if (!p->common)
		process_all(p, ps);
	else if (running)
		pl_send_drop(p, ps, u);
}

static void
run_space(struct plock *p, struct pl_space *ps)
{
	bool running = pl_stage(p, ps) == LSS_RUN;
	struct pl_user *u;

	/* Before the lockspace runs, a drop would be lost (plock.1). */
	STAILQ_FOREACH(u, &ps->gone, entry)
		if (p->common && running && !u->sent)
			pl_send_drop(p, ps, u);
	process_all(p, ps);
}

static void
on_lockspace(struct plock *p, const struct ls_event *ev)
{
	struct pl_space *ps = pl_space_find(p, ev->lsid);

	if (ev->type == LSE_STOP)
		restart_space(p, ev);
	if (ps == NULL)
		return;
	switch (ev->type) {
	case LSE_STAGE:
		if (ev->stage != LSS_LOCKS || ev->early)
			break;
		pl_fenced(p, ps);
		if (!p->common)
			break;
		pl_send_held(p, ps, NULL); /* plock.2 */
		ps->sent = true;
		break;
	case LSE_RUN:
		if (!ev->early)
			ps->complete = ps->safe; /* plock_epoch.1 */
		run_space(p, ps);
		break;
	case LSE_THAW:
		run_space(p, ps);
		break;
	case LSE_DROP:
		client_left(p, ps, ev);
		break;
	case LSE_GONE:
		space_free(p, ps);
		break;
	default:
		break;
	}
}

static void
on_view(struct plock *p, const struct view *v)
{
	struct pl_space *ps;

	if (!v->primary)
		return;
	p->common = (v->features & FEATURE_PLOCK) != 0;
	p->safe = p->common && (v->features & FEATURE_EARLY) != 0;
	p->marks = (v->features & FEATURE_0_4) != 0;
	if (p->common) {
		if (p->refuses)
			bus_event(p->b, EVK_LOCKSPACE, EVL_INFO,
			    "file locks: granted again, because all nodes "
			    "support them");
		p->refuses = false;
		return;
	}
	TAILQ_FOREACH(ps, &p->spaces, entry)
		process_all(p, ps);
}

void
plock_note(struct plock *p, const struct note *n, struct bus *b)
{
	const struct op_filter w = { .client = n->client };
	struct pl_space *ps;

	p->b = b;
	pl_recall_all(p);
	if (n->type == NOTE_LS)
		on_lockspace(p, n->ls);
	else if (n->type == NOTE_VIEW)
		on_view(p, n->view);
	else if (n->type == NOTE_CLIENT_GONE)
		TAILQ_FOREACH(ps, &p->spaces, entry)
			cancel_ops(p, ps, &w);
	p->b = NULL;
}

void
plock_check(const struct plock *p)
{
	struct range_files files;
	const struct pl_space *ps;
	const struct pl_file *pf;
	struct range_file *f;

	TAILQ_FOREACH(ps, &p->spaces, entry) {
		range_check(&ps->table);
		ASSERT(TAILQ_EMPTY(&ps->table.granted));
		files = ps->table.files;
		RB_FOREACH(f, range_files, &files) {
			pf = (const struct pl_file *)f;
			ASSERT(pf->owner == 0 ||
			    TAILQ_EMPTY(&f->waits)); /* plock.4 */
			ASSERT(pf->in_flight == 0 || !TAILQ_EMPTY(&pf->ops));
			ASSERT(pf->delegated == NULL ||
			    (pf->owner == p->self && !pf->publishes &&
				TAILQ_EMPTY(&pf->ops) &&
				pl_runs(p, ps))); /* plock.7 */
		}
	}
}
