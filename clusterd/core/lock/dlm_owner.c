/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The owners of this node's locks, and every node's part in the search for
 * deadlocks (dlm_deadlock.c): it wakes the coordinator, answers the questions,
 * and cancels the victims.  Only the holder's node knows a lock's owner.
 *
 * clusterd-protocol(7), section 9.6.
 */

#include "core/common/version.h"
#include "core/view/member.h"
#include "dlm_deadlock.h"

#define WAKE_EVERY 250000 /* us */
#define NAMES_MAX  500	  /* waits that one answer looks at */
#define QUEUE_MAX  1000	  /* requests of one resource; also holders */
#define ANSWER_MAX 512	  /* records of a question */
#define EVENTS_MAX 8	  /* of one search; further victims are only logged */

struct deadlock *
deadlock_new(void)
{
	struct deadlock *dl = calloc(1, sizeof(*dl));

	ASSERT(dl != NULL);
	TAILQ_INIT(&dl->waits);
	STAILQ_INIT(&dl->own);
	return dl;
}

void
deadlock_free(struct deadlock *dl)
{
	struct note *n, *next;

	search_free(dl);
	STAILQ_FOREACH_SAFE(n, &dl->own, entry, next)
		free(n);
	free(dl);
}

/* Owners. */

void
owner_assign(struct dlm_ls *ls, struct lock *lk)
{
	struct owned *o;

	owner_forget(lk);
	if (lk->user->owner == 0)
		return;
	o = lk->owned = calloc(1, sizeof(*o));
	ASSERT(o != NULL);
	o->ls = ls;
	o->lk = lk;
	o->owner = lk->user->owner;
	o->waits = lk->op != OP_NONE && (lk->flags & DLM_F_NODLCKWT) == 0;
	if (o->waits)
		TAILQ_INSERT_TAIL(&ls->dlm->deadlock->waits, o, entry);
}

void
owner_end_wait(struct owned *o)
{
	struct deadlock *dl = o->ls->dlm->deadlock;

	if (!o->waits)
		return;
	if (dl->asked.next == o)
		dl->asked.next = TAILQ_NEXT(o, entry);
	TAILQ_REMOVE(&dl->waits, o, entry);
	o->waits = false;
}

void
owner_forget(struct lock *lk)
{
	if (lk->owned == NULL)
		return;
	owner_end_wait(lk->owned);
	free(lk->owned);
	lk->owned = NULL;
}

/* Messages. */

struct wbuf *
deadlock_begin(struct dlm *d, enum search_kind kind, uint64_t epoch,
    uint32_t number)
{
	const struct dlm_msg m = { .type = DM_SEARCH, .epoch = epoch };

	wbuf_reset(&d->w);
	dlm_wire_put(&d->w, &m);
	wbuf_u8(&d->w, (uint8_t)kind);
	wbuf_u32(&d->w, number);
	return &d->w;
}

/* The bus would deliver a message to this node within the same step. */
void
deadlock_send(struct dlm *d, uint16_t node)
{
	struct note *n;

	ASSERT(!d->w.err);
	if (node != d->self) {
		n = bus_note(d->b, NOTE_SEND, d->w.data, d->w.len);
		n->node = node;
		n->chan = CHAN_DLM;
		return;
	}
	n = calloc(1, sizeof(*n) + d->w.len);
	ASSERT(n != NULL);
	n->len = d->w.len;
	memcpy(n->data, d->w.data, n->len);
	STAILQ_INSERT_TAIL(&d->deadlock->own, n, entry);
}

/* Answers. */

static bool
is_old(const struct deadlock *dl, const struct owned *o)
{
	return o != NULL && o->lk->since + DEADLOCK_AGE <= dl->asked.began;
}

static void
put_names(struct dlm *d, struct wbuf *w)
{
	struct deadlock *dl = d->deadlock;
	struct owned *o = dl->asked.next;
	const struct rsb *r;
	unsigned n;

	for (n = 0; n < NAMES_MAX && is_old(dl, dl->asked.next); n++)
		dl->asked.next = TAILQ_NEXT(dl->asked.next, entry);
	bus_work(d->b, n);
	wbuf_u8(w, is_old(dl, dl->asked.next));
	for (; o != dl->asked.next; o = TAILQ_NEXT(o, entry)) {
		r = o->lk->rsb;
		wbuf_u32(w, o->ls->lsid);
		wbuf_u16(w, r->master);
		dlm_wire_put_name(w, r->name, r->namelen);
	}
}

/* Returns the number of locks that it looked at. */
static unsigned
put_queues(struct dlm *d, uint32_t lsid, const struct dlm_msg *m,
    struct wbuf *w)
{
	const struct dlm_ls *ls = ls_find(d, lsid);
	const struct lock *locks[2 * QUEUE_MAX], *lk;
	unsigned n = 0, queued = 0, holders = 0;
	struct rsb *r = NULL;

	if (ls != NULL && ls_open(ls))
		r = rsb_find(ls, m->name, m->namelen);
	/* The first grants after a recovery ignore the order of conversions. */
	if (r != NULL && r->master == d->self && !r->regrant) {
		for (unsigned at = AT_CONVERT; at <= AT_WAIT; at++)
			for (lk = TAILQ_FIRST(&r->q[at]);
			     lk != NULL && queued++ < QUEUE_MAX;
			     lk = TAILQ_NEXT(lk, queue))
				locks[n++] = lk;
		for (lk = TAILQ_LAST(&r->q[AT_GRANTED], lock_list);
		     lk != NULL && holders++ < QUEUE_MAX;
		     lk = TAILQ_PREV(lk, lock_list, queue))
			if (lk->gr != DLM_NL)
				locks[n++] = lk;
	}
	wbuf_u64(w, ls == NULL ? 0 : ls->epoch);
	wbuf_u8(w, queued > QUEUE_MAX || holders > QUEUE_MAX);
	wbuf_u16(w, (uint16_t)n);
	for (unsigned i = 0; i < n; i++) {
		lk = locks[i];
		wbuf_u16(w, lk->node);
		wbuf_u64(w, lk->id);
		wbuf_u32(w, lk->seq);
		wbuf_u8(w, (uint8_t)(lk->gr + 1));
		wbuf_u8(w, lk->at == AT_GRANTED ? 0 : (uint8_t)(lk->rq + 1));
		wbuf_u32(w, lk->flags);
	}
	return 1 + queued + holders;
}

static bool
answer_queues(struct dlm *d, struct rbuf *r, struct wbuf *w)
{
	struct dlm_msg m;
	unsigned looked = 0;
	uint32_t lsid;

	while (rbuf_left(r) > 0 && looked < QUEUE_MAX) {
		lsid = rbuf_u32(r);
		if (!dlm_wire_name(r, &m))
			return false;
		looked += put_queues(d, lsid, &m, w);
	}
	bus_work(d->b, looked / 4);
	return true;
}

/* Reads a REF.  NULL: that lock, its client or that epoch is gone. */
static struct lock *
get_lock(struct dlm *d, struct rbuf *r, uint32_t *seq)
{
	const struct dlm_ls *ls = ls_find(d, rbuf_u32(r));
	uint64_t epoch = rbuf_u64(r);
	uint64_t id = rbuf_u64(r);
	struct lock *lk;

	*seq = rbuf_u32(r);
	if (ls == NULL || !ls_open(ls) || ls->epoch != epoch)
		return NULL;
	lk = lock_find(ls, d->self, id);
	if (lk == NULL || lk->user == NULL)
		return NULL;
	return lk->user->gone || lk->user->ownerless ? NULL : lk;
}

static bool
still_waits(const struct lock *lk, uint32_t seq)
{
	return (lk->op == OP_REQUEST || lk->op == OP_CONVERT) &&
	    lk->seq == seq && !lk->cancel;
}

/*
 * The master's seq does not help here: it lags after a conversion that the
 * master never recorded.  A deferred conversion keeps its mode (A5).
 */
static bool
still_holds(const struct deadlock *dl, const struct lock *lk, int mode)
{
	return (lk->op == OP_NONE || lk->deferred) && lk->gr == mode &&
	    lk->since < dl->asked.began;
}

static void
put_owner(struct dlm *d, struct rbuf *r, struct wbuf *w)
{
	uint32_t seq;
	const struct lock *lk = get_lock(d, r, &seq);
	int gr = rbuf_u8(r) - 1;
	bool queued = rbuf_u8(r) != 0;
	const struct owned *o = NULL;
	uint8_t says = 0;

	if (lk != NULL &&
	    (queued ? still_waits(lk, seq) :
		      still_holds(d->deadlock, lk, gr))) {
		says = OWNER_SAME;
		o = lk->owned;
	}
	if (o != NULL && o->waits && queued)
		says |= OWNER_WAITS;
	if (o != NULL && (lk->flags & DLM_F_NODLCKBLK) == 0)
		says |= OWNER_HOLDS;
	wbuf_u8(w, says);
	wbuf_u64(w, o == NULL ? 0 : o->owner);
	wbuf_u64(w, o == NULL ? 0 : lk->user->client);
	wbuf_u64(w, o == NULL ? 0 : d->now - lk->since);
	bus_work(d->b, 1);
}

static bool
cancel_victim(struct dlm *d, struct rbuf *r)
{
	char cycle[DEADLOCK_TEXT];
	uint32_t seq;
	struct lock *lk = get_lock(d, r, &seq);

	rbuf_str(r, cycle, sizeof(cycle));
	if (!rbuf_done(r))
		return false;
	for (const char *c = cycle; *c != '\0'; c++)
		if (*c < ' ' || *c > '~')
			return false;
	if (lk == NULL || !still_waits(lk, seq) || lk->owned == NULL ||
	    !lk->owned->waits)
		return true;
	bus_event(d->b, EVK_LOCKSPACE,
	    d->deadlock->asked.victims++ < EVENTS_MAX ? EVL_WARN : EVL_DEBUG,
	    "lockspace %s: client %llu gets EDEADLK, because of a %s",
	    lk->owned->ls->name, (unsigned long long)lk->user->client, cycle);
	lk->owned->victim = true;
	proc_cancel(lk->owned->ls, lk);
	return true;
}

/*
 * The coordinator may be in a view that this node is about to enter.  An answer
 * could be dropped until then, if the session with it is new.
 */
static bool
on_question(struct dlm *d, uint16_t node, enum search_kind kind, uint64_t epoch,
    uint32_t number, struct rbuf *r)
{
	struct deadlock *dl = d->deadlock;
	struct wbuf *w;

	if (epoch < dl->epoch)
		return true;
	if (kind == SK_ASK_NAMES && rbuf_u8(r) != 0) {
		dl->asked.epoch = epoch;
		dl->asked.number = number;
		dl->asked.began = d->now;
		dl->asked.next = TAILQ_FIRST(&dl->waits);
		dl->asked.victims = 0;
	}
	if (epoch != dl->epoch || epoch != dl->asked.epoch ||
	    number != dl->asked.number)
		return true;
	if (kind == SK_VICTIM)
		return cancel_victim(d, r);
	w = deadlock_begin(d, kind + 1, epoch, number);
	if (kind == SK_ASK_NAMES)
		put_names(d, w);
	if (kind == SK_ASK_QUEUES && !answer_queues(d, r, w))
		return false;
	for (unsigned n = 0;
	     kind == SK_ASK_OWNERS && rbuf_left(r) > 0 && n < ANSWER_MAX; n++)
		put_owner(d, r, w);
	if (!r->err)
		deadlock_send(d, node);
	return !r->err;
}

void
deadlock_message(struct dlm *d, uint16_t node, uint64_t epoch, struct rbuf *r)
{
	const struct deadlock *dl = d->deadlock;
	enum search_kind kind = rbuf_u8(r);
	uint32_t number = rbuf_u32(r);
	bool ok = true;

	switch (r->err ? 0 : kind) {
	case SK_WAKE:
		search_wake(d);
		break;
	case SK_ASK_NAMES:
	case SK_ASK_QUEUES:
	case SK_ASK_OWNERS:
	case SK_VICTIM:
		ok = on_question(d, node, kind, epoch, number, r);
		break;
	case SK_NAMES:
	case SK_QUEUES:
	case SK_OWNERS:
		if (epoch == dl->epoch && number == dl->nsearches)
			ok = search_answer(d, node, kind, r);
		break;
	default:
		ok = false;
		break;
	}
	d->nrejects += !ok;
}

/* Also answers a first question that came before the view. */
void
deadlock_view(struct dlm *d, const struct view *v)
{
	struct deadlock *dl = d->deadlock;

	search_free(dl);
	dl->epoch = v->epoch;
	dl->nmembers = (v->features & FEATURE_DEADLOCK) != 0 ? v->n : 0;
	for (unsigned i = 0; i < dl->nmembers; i++)
		dl->members[i] = v->members[i].node;
	dl->warned = false;
	if (dl->nmembers == 0 || dl->asked.number == 0 ||
	    dl->asked.epoch != dl->epoch)
		return;
	put_names(d, deadlock_begin(d, SK_NAMES, dl->epoch, dl->asked.number));
	deadlock_send(d, dl->members[0]);
}

/* Timers. */

static uint64_t
wake_at(const struct deadlock *dl)
{
	const struct owned *o = TAILQ_FIRST(&dl->waits);

	if (o == NULL || dl->nmembers == 0)
		return UINT64_MAX;
	return MAX(o->lk->since + DEADLOCK_AGE, dl->next_wake);
}

void
deadlock_timer(struct dlm *d)
{
	struct deadlock *dl = d->deadlock;
	struct note *n = STAILQ_FIRST(&dl->own);
	struct dlm_msg m;
	struct rbuf r;

	if (wake_at(dl) <= d->now) {
		dl->next_wake = d->now + WAKE_EVERY;
		(void)deadlock_begin(d, SK_WAKE, dl->epoch, 0);
		deadlock_send(d, dl->members[0]);
	}
	if (n == NULL) {
		search_step(d);
		return;
	}
	STAILQ_REMOVE_HEAD(&dl->own, entry);
	rbuf_init(&r, n->data, n->len);
	ASSERT(dlm_wire_get(&r, &m));
	deadlock_message(d, d->self, m.epoch, &r);
	free(n);
}

uint64_t
deadlock_deadline(const struct dlm *d)
{
	const struct deadlock *dl = d->deadlock;

	if (!STAILQ_EMPTY(&dl->own))
		return d->now;
	return MIN(wake_at(dl), search_deadline(d));
}
