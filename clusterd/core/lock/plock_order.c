/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The ordered messages of file locks: sending them, and applying them on each
 * member.  The replicated state depends on the order alone.
 *
 * Without FEATURE_EARLY, agreed delivery is enough: a member that was ahead of
 * the others and is excluded is fenced before any other node gets a lock.  With
 * it, see plock_epoch.2.
 *
 * clusterd-protocol(7), section 8.3.
 */

#include <errno.h>

#include "plock_int.h"

#define HELD_BYTES 32768 /* flush above this; one more file still fits */
#define ENTRY_LEN  37

static void
order_message(struct plock *p, struct wbuf *w, bool safe)
{
	struct note *n;

	ASSERT(!w->err);
	n = bus_note(p->b, NOTE_ORDER, w->data, w->len);
	n->service = SVC_LSPACE;
	n->order.kind = safe ? ORDER_SAFE : ORDER_AGREED;
	wbuf_free(w);
}

static void
put_head(struct wbuf *w, const struct pl_space *ps, enum pl_message type)
{
	wbuf_init(w, ORDER_MSG_MAX);
	wbuf_u8(w, (uint8_t)type);
	wbuf_u32(w, ps->lsid);
	wbuf_u64(w, ps->epoch);
}

static void
put_range(struct wbuf *w, const struct range *r)
{
	wbuf_u64(w, r->who.client);
	wbuf_u64(w, r->who.number);
	wbuf_u32(w, r->pid);
	wbuf_u64(w, r->start);
	wbuf_u64(w, r->end);
}

static void
get_range(struct rbuf *r, uint16_t node, uint8_t flags, struct range *out)
{
	out->who.node = node;
	out->exclusive = (flags & PL_EXCLUSIVE) != 0;
	out->who.client = rbuf_u64(r);
	out->who.number = rbuf_u64(r);
	out->pid = rbuf_u32(r);
	out->start = rbuf_u64(r);
	out->end = rbuf_u64(r);
	out->since = 0;
}

/* Are all locks in the file this node's, with no waiters? */
static bool
is_alone(const struct range_file *f, uint16_t node)
{
	unsigned i;

	for (i = 0; i < f->n; i++)
		if (f->held[i].who.node != node)
			return false;
	return TAILQ_EMPTY(&f->waits);
}

static void
put_ops_head(struct wbuf *w, const struct pl_space *ps,
    const struct pl_file *pf, bool alone, unsigned n)
{
	put_head(w, ps, PL_OPS);
	wbuf_u8(w, (uint8_t)pf->f.kind);
	wbuf_u64(w, pf->f.number);
	wbuf_u8(w, alone);
	wbuf_u8(w, (uint8_t)n);
}

/* Stays within the file's limit: delivery does not check it. */
static unsigned
batch_size(const struct pl_file *pf)
{
	const struct pl_op *op;
	unsigned n = 0;

	TAILQ_FOREACH(op, &pf->ops, entry)
		if (++n == PL_BATCH_MAX || pf->f.n + n >= PL_FILE_MAX)
			break;
	return n;
}

void
pl_send_ops(struct plock *p, struct pl_space *ps, struct pl_file *pf)
{
	bool alone = pf->shared == 0 || pf->shared + PL_SHARED_US < p->b->now;
	const struct pl_op *op = TAILQ_FIRST(&pf->ops);
	unsigned n = batch_size(pf);
	bool safe = ps->safe; /* plock_epoch.2 */
	struct wbuf w;

	ASSERT(n > 0);
	if (safe && pl_intend(p, ps, pf, n)) {
		alone = alone && is_alone(&pf->f, p->self);
		safe = alone; /* plock_intent.2 */
	}
	put_ops_head(&w, ps, pf, alone, n);
	pf->in_flight = n;
	for (; n > 0; n--, op = TAILQ_NEXT(op, entry)) {
		wbuf_u64(&w, op->id);
		wbuf_u8(&w, (uint8_t)op->type);
		wbuf_u8(&w,
		    (op->want.exclusive ? PL_EXCLUSIVE : 0) |
			(op->wait ? PL_WAITS : 0));
		put_range(&w, &op->want);
	}
	order_message(p, &w, safe);
}

void
pl_send_intent(struct plock *p, struct pl_space *ps, struct pl_file *pf)
{
	enum pl_intent_mode mode =
	    pf->intent.exclusive ? PL_INTENT_EXCLUSIVE : PL_INTENT_SHARED;
	struct wbuf w;

	put_ops_head(&w, ps, pf, false, 0);
	wbuf_u8(&w, (uint8_t)(pf->intends ? mode : PL_INTENT_NONE));
	wbuf_u64(&w, pf->intent.start);
	wbuf_u64(&w, pf->intent.end);
	order_message(p, &w, true);
}

void
pl_send_drop(struct plock *p, struct pl_space *ps, struct pl_user *u)
{
	struct wbuf w;

	u->sent = true;
	put_head(&w, ps, PL_DROP);
	wbuf_u64(&w, u->number);
	order_message(p, &w, ps->safe);
}

/* Sending a node's locks. */

struct held_writer {
	struct plock *p;
	struct pl_space *ps;
	bool publishes;
	struct wbuf w; /* empty: nothing to send */
};

static void
begin_held(struct held_writer *t)
{
	if (t->w.len > 0)
		return;
	put_head(&t->w, t->ps, PL_HELD);
	wbuf_u8(&t->w, t->publishes);
}

static void
flush_held(struct held_writer *t)
{
	if (t->w.len > 0)
		order_message(t->p, &t->w, false);
}

/* Our locks, except those of departed users. */
static bool
is_sent(const struct held_writer *t, const struct range *r)
{
	const struct pl_user *g;

	if (r->who.node != t->p->self)
		return false;
	STAILQ_FOREACH(g, &t->ps->gone, entry)
		if (g->number == r->who.client)
			return false;
	return true;
}

/* Uses as many messages as needed, and flags the last one. */
static void
put_file(struct held_writer *t, const struct pl_file *pf)
{
	const struct range_file *f = &pf->f;
	unsigned i = 0, n, left = 0;

	for (i = 0; i < f->n; i++)
		left += is_sent(t, &f->held[i]);
	i = 0;
	do {
		begin_held(t);
		n = MIN(left, (unsigned)(HELD_BYTES / ENTRY_LEN / 2));
		left -= n;
		wbuf_u8(&t->w, (uint8_t)f->kind);
		wbuf_u64(&t->w, f->number);
		wbuf_u8(&t->w, left == 0);
		wbuf_u16(&t->w, (uint16_t)n);
		for (; n > 0; i++) {
			if (!is_sent(t, &f->held[i]))
				continue;
			wbuf_u8(&t->w, f->held[i].exclusive);
			put_range(&t->w, &f->held[i]);
			n--;
		}
		if (t->w.len > HELD_BYTES)
			flush_held(t);
	} while (left > 0);
}

void
pl_send_held(struct plock *p, struct pl_space *ps, struct pl_file *only)
{
	struct held_writer t = { .p = p, .ps = ps, .publishes = only != NULL };
	struct range_file *f;

	if (only != NULL) {
		put_file(&t, only);
	} else {
		RB_FOREACH(f, range_files, &ps->table.files)
			if (f->n > 0)
				put_file(&t, (struct pl_file *)f);
	}
	flush_held(&t);
}

void
pl_disown(struct plock *p, struct pl_space *ps, bool idle)
{
	struct held_writer t = { .p = p, .ps = ps, .publishes = true };
	struct range_file *f;
	struct pl_file *pf;

	RB_FOREACH(f, range_files, &ps->table.files) {
		pf = (struct pl_file *)f;
		if (pf->owner != p->self || pf->publishes ||
		    !TAILQ_EMPTY(&pf->ops) ||
		    (idle ? p->b->now < pf->used_at + PL_IDLE_US : f->n > 0))
			continue;
		pl_recall(p, pf);
		pl_drop_gone(p, ps, pf);
		pf->publishes = true;
		put_file(&t, pf);
	}
	flush_held(&t);
}

/* Delivery. */

/* Our own request, the first in its file's queue, has taken effect. */
static void
settle_op(struct plock *p, struct pl_space *ps, struct pl_file *pf, uint64_t id,
    enum range_result rr, const struct range *found)
{
	struct pl_op *op = TAILQ_FIRST(&pf->ops);

	if (pf->in_flight == 0 || op == NULL || op->id != id)
		return;
	TAILQ_REMOVE(&pf->ops, op, entry);
	pf->in_flight--;
	if (rr == RANGE_WAITS)
		pl_start_wait(p, ps, pf, op);
	else
		pl_answer(p, ps, op,
		    rr == RANGE_DONE	 ? 0 :
			rr == RANGE_BUSY ? EAGAIN :
					   EDEADLK,
		    found);
}

/* Cancels a waiting request, and answers it if it is ours. */
static void
end_wait(struct plock *p, struct pl_space *ps, struct pl_file *pf,
    uint16_t node, uint64_t id)
{
	struct pl_op *op;

	(void)range_cancel(&ps->table, &pf->f, node, id);
	if (node != p->self)
		return;
	TAILQ_FOREACH(op, &pf->waiting, entry)
		if (op->id == id)
			break;
	if (op == NULL)
		return;
	TAILQ_REMOVE(&pf->waiting, op, entry);
	pl_answer(p, ps, op, ECANCELED, NULL);
}

static void
do_op(struct plock *p, struct pl_space *ps, struct pl_file *pf, uint16_t node,
    struct rbuf *r)
{
	enum range_result rr = RANGE_DONE;
	const struct range *found = NULL;
	uint64_t id = rbuf_u64(r);
	uint8_t type = rbuf_u8(r), flags = rbuf_u8(r);
	const struct pl_op *op = TAILQ_FIRST(&pf->ops);
	struct range want;

	get_range(r, node, flags, &want);
	if (node == p->self && op != NULL && op->id == id)
		want.since = op->want.since;
	if (r->err || (type != PL_CANCEL && want.start > want.end))
		return;
	if (type == PL_LOCK)
		rr = range_lock(&ps->table, &pf->f, &want,
		    (flags & PL_WAITS) != 0, id);
	else if (type == PL_UNLOCK)
		range_unlock(&ps->table, &pf->f, &want);
	else if (type == PL_TEST)
		found = range_conflict(&pf->f, &want);
	else if (type == PL_CANCEL)
		end_wait(p, ps, pf, node, want.start);
	if (node == p->self)
		settle_op(p, ps, pf, id, rr, found);
	pl_granted(p, ps, pf);
}

/* The node becomes the owner; the other members discard the file's locks. */
static void
set_owner(struct plock *p, struct pl_file *pf, uint16_t node)
{
	pf->owner = node;
	if (node != p->self)
		range_drop_owner(&pf->f, node, 0);
	else
		p->deadline = MIN(p->deadline, p->b->now + PL_IDLE_US);
}

/*
 * Rejects requests for an owned file: the owner must publish its locks first.
 */
static void
reject_owned(struct plock *p, struct pl_space *ps, struct pl_file *pf,
    uint16_t node)
{
	struct pl_op *op, *next;

	if (pf->owner == p->self)
		pl_publish(p, ps, pf);
	if (node != p->self)
		return;
	pf->in_flight = 0;
	pf->asked = true;
	pf->shared = p->b->now;
	/*
	 * If resent after its client has left, a lock would never be released.
	 */
	TAILQ_FOREACH_SAFE(op, &pf->ops, entry, next) {
		if (!op->cancelled)
			continue;
		TAILQ_REMOVE(&pf->ops, op, entry);
		pl_answer(p, ps, op, ECANCELED, NULL);
	}
}

static void
on_intent(struct pl_file *pf, uint16_t node, struct rbuf *r)
{
	uint8_t mode = rbuf_u8(r);
	struct range range = { .who = { .node = node },
		.exclusive = mode != PL_INTENT_SHARED };

	range.start = rbuf_u64(r);
	range.end = rbuf_u64(r);
	if (r->err || range.start > range.end)
		return;
	if (mode == PL_INTENT_NONE)
		pl_intent_remove(pf, node);
	else
		pl_intent_add(pf, &range);
}

static void
on_requests(struct plock *p, struct pl_space *ps, struct pl_file *pf,
    uint16_t node, bool alone, unsigned n, struct rbuf *r)
{
	if (node != p->self && pf->used)
		pf->shared = p->b->now;
	if (pf->owner != 0) {
		reject_owned(p, ps, pf, node);
		return;
	}
	for (; n > 0 && !r->err; n--)
		do_op(p, ps, pf, node, r);
	if (alone && is_alone(&pf->f, node))
		set_owner(p, pf, node);
	pl_process(p, ps, pf);
}

static void
on_ops(struct plock *p, struct pl_space *ps, uint16_t node, struct rbuf *r)
{
	uint8_t kind = rbuf_u8(r);
	uint64_t number = rbuf_u64(r);
	bool alone = rbuf_u8(r) != 0;
	unsigned n = rbuf_u8(r);
	struct pl_file *pf;

	if (r->err || (kind != RANGE_FCNTL && kind != RANGE_FLOCK))
		return;
	pf = pl_file(p, ps, (enum range_kind)kind, number);
	if (n == 0)
		on_intent(pf, node, r);
	else
		on_requests(p, ps, pf, node, alone, n, r);
	if (pl_idle(pf) && !pf->used)
		range_file_drop(&ps->table, &pf->f);
}

static void
receive_file(struct plock *p, struct pl_space *ps, uint16_t node,
    bool publishes, struct rbuf *r)
{
	uint8_t kind = rbuf_u8(r);
	uint64_t number = rbuf_u64(r);
	bool last = rbuf_u8(r) != 0;
	unsigned n = rbuf_u16(r);
	struct pl_file *pf;
	struct range one;
	uint8_t flags;

	if (r->err || (kind != RANGE_FCNTL && kind != RANGE_FLOCK))
		return;
	pf = pl_file(p, ps, (enum range_kind)kind, number);
	for (; n > 0 && !r->err; n--) {
		flags = rbuf_u8(r);
		get_range(r, node, flags, &one);
		/* We have our own locks; a valid one cannot conflict. */
		if (node != p->self && !r->err && one.start <= one.end &&
		    pf->owner == (publishes ? node : 0) &&
		    range_conflict(&pf->f, &one) == NULL)
			range_restore(&pf->f, &one);
	}
	if (!publishes || !last || pf->owner != node)
		return;
	pf->owner = 0;
	pf->publishes = pf->asked = false;
	pl_process(p, ps, pf);
	if (pl_idle(pf) && !pf->used)
		range_file_drop(&ps->table, &pf->f);
}

static void
on_drop(struct plock *p, struct pl_space *ps, uint16_t node, uint64_t user)
{
	struct range_file *f, *next;
	struct pl_file *pf;
	struct pl_user *g;

	RB_FOREACH_SAFE(f, range_files, &ps->table.files, next) {
		pf = (struct pl_file *)f;
		pl_drop(ps, pf, node, user);
		range_settle(&ps->table, f);
		pl_granted(p, ps, pf);
		if (pl_idle(pf) && !pf->used)
			range_file_drop(&ps->table, f);
	}
	if (node != p->self)
		return;
	STAILQ_FOREACH(g, &ps->gone, entry)
		if (g->number == user)
			break;
	if (g == NULL)
		return;
	STAILQ_REMOVE(&ps->gone, g, pl_user, entry);
	free(g);
}

bool
plock_ordered(struct plock *p, const struct note *n, struct bus *b)
{
	struct pl_space *ps;
	enum ls_stage stage;
	uint64_t epoch;
	uint32_t lsid;
	struct rbuf r;
	uint8_t type;

	rbuf_init(&r, n->data, n->len);
	type = rbuf_u8(&r);
	if (type < PL_OPS || type >= PL_END)
		return false;
	lsid = rbuf_u32(&r);
	epoch = rbuf_u64(&r);
	ps = pl_space_find(p, lsid);
	if (r.err || ps == NULL || ps->epoch != epoch)
		return true;
	stage = pl_stage(p, ps);
	p->b = b;
	ps->table.now = b->now;
	if (type == PL_HELD) {
		bool publishes = rbuf_u8(&r) != 0;

		while (stage == (publishes ? LSS_RUN : LSS_LOCKS) &&
		    rbuf_left(&r) > 0 && !r.err)
			receive_file(p, ps, n->node, publishes, &r);
	} else if (stage == LSS_RUN && type == PL_OPS) {
		on_ops(p, ps, n->node, &r);
	} else if (stage == LSS_RUN) {
		on_drop(p, ps, n->node, rbuf_u64(&r));
	}
	p->b = NULL;
	return true;
}
