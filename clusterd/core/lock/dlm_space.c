/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Lockspaces of this node as lspace tells of them: made at the first stop,
 * recovered stage by stage, dropped when the node has left.
 *
 * A commit is part of its epoch, which every member has left behind, so it is
 * never given up.  It may be long, and so a stop, or our own leave, that comes in
 * the middle of it is late: it is kept until the commit is over.  No other member
 * gets past STOP without our vote, and what it says of a newer epoch waits.
 */

#include "dlm_recover.h"

static struct dlm_ls *
space_new(struct dlm *d, const struct ls_event *ev)
{
	struct dlm_ls *ls = calloc(1, sizeof(*ls));

	ASSERT(ls != NULL);
	ls->gone = calloc(DLM_NODE_IDS / 64, sizeof(uint64_t));
	ASSERT(ls->gone != NULL);
	ls->dlm = d;
	ls->lsid = ev->lsid;
	strlcpy(ls->name, ev->name, sizeof(ls->name));
	ls->lvblen = (uint8_t)MIN(ev->lvblen, DLM_LVB_MAX);
	RB_INIT(&ls->rsbs);
	RB_INIT(&ls->dirs);
	RB_INIT(&ls->locks);
	TAILQ_INIT(&ls->ops);
	STAILQ_INIT(&ls->unfinished);
	TAILQ_INIT(&ls->parked);
	STAILQ_INIT(&ls->late);
	recover_drop_batches(ls);
	TAILQ_INSERT_TAIL(&d->spaces, ls, entry);
	return ls;
}

static void
mark_gone(struct dlm_ls *ls, uint16_t node)
{
	ls->gone[node / 64] |= UINT64_C(1) << node % 64;
	ls->anygone = true;
}

/*
 * Members that went since the lockspace last ran, also those that are back as
 * somebody new: what they held, and mastered, is gone.
 */
static void
note_gone(struct dlm_ls *ls, const struct ls_event *ev)
{
	unsigned i, j;

	for (i = 0; i < ls->nmembers; i++) {
		for (j = 0; j < ev->nmembers; j++)
			if (ev->members[j].node == ls->members[i].node &&
			    ev->members[j].inc == ls->members[i].inc)
				break;
		if (j < ev->nmembers)
			continue;
		for (j = 0; j < ev->nlost; j++)
			if (ev->lost[j].node == ls->members[i].node &&
			    ev->lost[j].inc == ls->members[i].inc)
				break;
		if (j == ev->nlost)
			recover_await(ls, ls->members[i].node);
		else
			ls->anylost = true;
		mark_gone(ls, ls->members[i].node);
	}
}

static void
parked_free(struct dlm_ls *ls, struct parked *p)
{
	TAILQ_REMOVE(&ls->parked, p, entry);
	ls->parkedlen -= p->len;
	free(p);
}

/* Their senders send again what matters of them, but for those who left. */
bool
space_old_step(struct dlm_ls *ls)
{
	struct parked *p;

	while ((p = ls->walk.nextold) != NULL) {
		if (!dlm_spend(ls->dlm))
			return false;
		ls->walk.nextold = TAILQ_NEXT(p, entry);
		if (p->epoch >= ls->epoch)
			continue;
		if (p->data[0] == DM_LEFT)
			recover_left(ls, p->node, p->data, p->len);
		else if (p->data[0] == DM_REMOVE)
			dir_late_remove(ls, p->node, p->data, p->len);
		parked_free(ls, p);
	}
	return true;
}

static void
begin(struct dlm_ls *ls, enum ls_work work)
{
	ls->work = work;
	ls->walk.begun = false;
	ls->walk.midway = NULL;
}

/* Mostly it is little, and done at once; of many lockspaces the rest waits. */
static void
go_on(struct dlm_ls *ls)
{
	if (ls->dlm->b->work < DLM_STEP)
		recover_step(ls);
}

/* An early epoch keeps the directory, the keepers and every master. */
static void
stop_early(struct dlm_ls *ls, const struct ls_event *ev)
{
	unsigned i;

	ASSERT(ls->dir.nkeepers > 0 && !ls->anygone);
	ASSERT(ev->nlost <= NITEMS(ls->absent));
	for (i = 0; i < ev->nlost; i++)
		ls->absent[i] = ev->lost[i].node;
	ls->nabsent = ev->nlost;
	ls->dir.kept = true;
	claim_stop(ls, false);
}

static void
stop_ordinary(struct dlm_ls *ls, const struct ls_event *ev, bool ran)
{
	for (; ls->nabsent > 0; ls->nabsent--) {
		mark_gone(ls, ls->absent[ls->nabsent - 1]);
		ls->anylost = true;
	}
	note_gone(ls, ev);
	ls->dir.kept =
	    ran && !ls->anygone && ls->dir.nkeepers > 0 && ls->dlm->bequeaths;
	/* The loss of a sole keeper would leave every new name in doubt. */
	if (ls->dir.nkeepers == 1 && ev->nmembers > 1 &&
	    claim_used_by(ls, ls->dir.keepers[0]))
		ls->dir.kept = false;
	ls->dir.nclaimers = 0;
	claim_stop(ls, ev->claims);
}

/* The old members are compared before they are replaced. */
static void
stop(struct dlm *d, struct dlm_ls *ls, const struct ls_event *ev)
{
	bool ran = ls != NULL && ls->stage == LSS_RUN;
	bool was_early = ls != NULL && ls->nabsent > 0;

	if (ls == NULL)
		ls = space_new(d, ev);
	ls->plan.joins = ls->epoch == 0;
	ls->plan.differs = 0;
	if (ev->early)
		stop_early(ls, ev);
	else
		stop_ordinary(ls, ev, ran);
	prune_begin(ls, ran || was_early);
	if (!ls->dir.kept)
		ls->dir.nkeepers = 0;
	ls->dir.retell = false;
	ls->dir.nnames = 0;
	ls->epoch = ev->epoch;
	ls->stage = LSS_STOP;
	ls->nmembers = MIN(ev->nmembers, LS_MEMBERS_MAX);
	memcpy(ls->members, ev->members, ls->nmembers * sizeof(ls->members[0]));
	memset(ls->part, 0, sizeof(ls->part));
	ls->walk.nextop = NULL;
	recover_drop_batches(ls);
	ls->walk.nextold = TAILQ_FIRST(&ls->parked);
	begin(ls, LW_OLD);
}

/* Late news of a recovery that another has overtaken is ignored. */
static void
stage(struct dlm_ls *ls, const struct ls_event *ev)
{
	if (ev->epoch != ls->epoch)
		return;
	ls->stage = ev->stage;
	if (ev->stage == LSS_DIR)
		begin(ls, ls->nabsent > 0 ? LW_ABSENT : LW_NAMES);
	else if (ls->dir.retell || (ls->dir.kept && ls->dir.claims_anew))
		begin(ls, LW_NAMES);
	else
		begin(ls, LW_LOCKS);
	go_on(ls);
}

static void
run(struct dlm_ls *ls, const struct ls_event *ev)
{
	if (ev->epoch != ls->epoch)
		return;
	ls->stage = LSS_RUN;
	ls->ran = true;
	ls->plan.reset = false;
	if (ls->nabsent == 0)
		ls->plan.ordinary_run = ls->epoch;
	recover_run(ls);
	go_on(ls);
}

static bool
commits(const struct dlm_ls *ls)
{
	return (ls->stage == LSS_RUN && ls->work == LW_COMMIT) ||
	    !STAILQ_EMPTY(&ls->late);
}

static void
put_off(struct dlm_ls *ls, const struct ls_event *ev)
{
	unsigned n = ev->nmembers, all = n + ev->nlost;
	struct late *l;

	l = calloc(1, sizeof(*l) + all * sizeof(l->members[0]));
	ASSERT(l != NULL);
	l->ev = *ev;
	if (n > 0)
		memcpy(l->members, ev->members, n * sizeof(l->members[0]));
	if (ev->nlost > 0)
		memcpy(l->members + n, ev->lost,
		    ev->nlost * sizeof(l->members[0]));
	l->ev.name = ls->name;
	l->ev.members = l->members;
	l->ev.lost = l->members + n;
	STAILQ_INSERT_TAIL(&ls->late, l, entry);
}

/* Those who stay learn what only we know. */
static void
leave(struct dlm_ls *ls, const struct ls_event *ev)
{
	ls->nmembers = MIN(ev->nmembers, LS_MEMBERS_MAX);
	memcpy(ls->members, ev->members, ls->nmembers * sizeof(ls->members[0]));
	recover_drop_batches(ls);
	ls->walk.begun = false;
	ls->walk.midway = NULL;
	ls->leaves = ls->dlm->bequeaths;
	if (ls->leaves)
		ls->leaves = recover_leave(ls);
}

void
space_catch_up(struct dlm_ls *ls)
{
	struct late *l;

	if (ls->work == LW_COMMIT && !recover_commit(ls))
		return;
	ls->work = LW_IDLE;
	while ((l = STAILQ_FIRST(&ls->late)) != NULL) {
		STAILQ_REMOVE_HEAD(&ls->late, entry);
		if (l->ev.type == LSE_STOP)
			stop(ls->dlm, ls, &l->ev);
		else
			leave(ls, &l->ev);
		if (l->viewed)
			recover_await_none(ls);
		free(l);
	}
}

/* Its locks are freed in steps, and its clients' numbers at once. */
static void
gone(struct dlm *d, struct dlm_ls *ls, const struct ls_event *ev)
{
	struct user *u, *next;

	TAILQ_REMOVE(&d->spaces, ls, entry);
	TAILQ_INSERT_TAIL(&d->dying, ls, entry);
	ls->dead = true;
	for (u = RB_MIN(user_tree, &d->users); u != NULL; u = next) {
		next = RB_NEXT(user_tree, &d->users, u);
		if (u->ls == ls)
			proc_user_gone(d, u);
	}
	if (commits(ls))
		put_off(ls, ev);
	else
		leave(ls, ev);
}

/* Everything but a stop is for a lockspace that we have. */
void
space_event(struct dlm *d, const struct ls_event *ev)
{
	struct dlm_ls *ls = ls_find(d, ev->lsid);
	struct user *u;

	if (ev->type == LSE_STOP && ls != NULL && commits(ls)) {
		put_off(ls, ev);
		return;
	}
	if (ev->type == LSE_STOP) {
		stop(d, ls, ev);
		go_on(ls_find(d, ev->lsid));
		return;
	}
	if (ls == NULL)
		return;
	switch (ev->type) {
	case LSE_STAGE:
		stage(ls, ev);
		break;
	case LSE_RUN:
		run(ls, ev);
		break;
	case LSE_GONE:
		gone(d, ls, ev);
		break;
	case LSE_FREEZE:
		ls->frozen = true;
		break;
	case LSE_THAW:
		ls->frozen = false;
		/* No resource is committed twice. */
		if (ls->stage == LSS_RUN && ls->work != LW_COMMIT)
			begin(ls, LW_COMMIT);
		go_on(ls);
		break;
	case LSE_DROP:
		u = user_find(d, ev->client, ev->client_lsid);
		if (u != NULL)
			proc_user_gone(d, u);
		break;
	default:
		break;
	}
}

/* Bounded by what well-behaved peers can have under way. */
void
space_park(struct dlm_ls *ls, uint16_t node, uint64_t epoch,
    const uint8_t *data, size_t len)
{
	static const char why[] =
	    "it sent more lock messages than can be queued";
	struct parked *p;
	struct note *n;

	if (ls->parkedlen + len > DLM_PARK_MAX) {
		/* More than its limits on operations allow: without the
		   session its lockspace recovers, or it is excluded. */
		bus_event(ls->dlm->b, EVK_LOCKSPACE, EVL_WARN,
		    "lockspace %s: session with %s dropped, because that node "
		    "sent more lock messages than can be queued",
		    ls->name, bus_name(ls->dlm->b, node));
		n = bus_note(ls->dlm->b, NOTE_PEER_RESET, why, sizeof(why));
		n->node = node;
		return;
	}
	p = calloc(1, sizeof(*p) + len);
	ASSERT(p != NULL);
	p->node = node;
	p->epoch = epoch;
	p->len = len;
	memcpy(p->data, data, len);
	TAILQ_INSERT_TAIL(&ls->parked, p, entry);
	/* The walk through them may be at its end already. */
	if (ls->work == LW_OLD && ls->walk.nextold == NULL)
		ls->walk.nextold = p;
	ls->parkedlen += len;
}

static void
free_users(struct dlm *d, const struct dlm_ls *ls)
{
	struct user *u, *next;

	for (u = RB_MIN(user_tree, &d->users); u != NULL; u = next) {
		next = RB_NEXT(user_tree, &d->users, u);
		if (u->ls == ls)
			user_free(d, u);
	}
}

/* False: others are still to be told of what is here. */
static bool
has_left(struct dlm_ls *ls)
{
	struct late *l;

	if (ls->dlm->b != NULL && !STAILQ_EMPTY(&ls->late)) {
		space_catch_up(ls);
		return false;
	}
	if (ls->dlm->b != NULL && ls->leaves) {
		ls->leaves = recover_leave(ls);
		return false;
	}
	/* The whole node ends. */
	while ((l = STAILQ_FIRST(&ls->late)) != NULL) {
		STAILQ_REMOVE_HEAD(&ls->late, entry);
		free(l);
	}
	return true;
}

/* Locks first: they point to resources and users. */
bool
space_free_step(struct dlm_ls *ls)
{
	struct parked *p;
	struct lock *lk;
	struct rsb *r;
	struct dir *d;

	if (!has_left(ls))
		return false;
	for (;;) {
		if (!dlm_spend(ls->dlm))
			return false;
		if ((lk = RB_ROOT(&ls->locks)) != NULL)
			lock_free(ls, lk);
		else if ((r = RB_ROOT(&ls->rsbs)) != NULL)
			rsb_free(ls, r);
		else if ((d = RB_ROOT(&ls->dirs)) != NULL)
			dir_free(ls, d);
		else if ((p = TAILQ_FIRST(&ls->parked)) != NULL)
			parked_free(ls, p);
		else
			break;
	}
	free_users(ls->dlm, ls);
	recover_drop_batches(ls);
	TAILQ_REMOVE(&ls->dlm->dying, ls, entry);
	free(ls->gone);
	free(ls);
	return true;
}

/* ---- masters that leave ---------------------------------------------- */

/*
 * The value block of a resource is known to its master alone when who wrote it
 * has gone.  So a master that leaves the lockspace sends it to each node that
 * still has a lock there, and that one tells the new master, whoever that will
 * be.  From the leave on nothing is granted there.  So the value is the last
 * one, but where somebody holds PW or EX: then only that one can know it.
 */

/* Who may write: NULL if nobody, or if it has gone and its word with it. */
static const struct lock *
writer(struct dlm_ls *ls, struct rsb *r)
{
	static const enum lock_at where[] = { AT_GRANTED, AT_CONVERT };
	struct lock *lk = NULL;
	unsigned i;

	if (r->held[DLM_PW] + r->held[DLM_EX] == 0)
		return NULL;
	for (i = 0; i < NITEMS(where) && lk == NULL; i++)
		TAILQ_FOREACH(lk, &r->q[where[i]], queue)
			if (lk->gr >= DLM_PW)
				break;
	if (lk->user == NULL && !ls_gone(ls, lk->node))
		return lk;
	/* Ours may have written with what gives the mode up. */
	if (lk->user != NULL && lk->lvbdirty &&
	    (lk->op == OP_UNLOCK || lk->rq < DLM_PW))
		grant_unlock_lvb(ls, lk);
	else
		r->notvalid = r->unknown = true;
	return NULL;
}

/* The lock after lk on any of the resource's lists; NULL: the first. */
static struct lock *
next_heir(const struct rsb *r, const struct lock *lk)
{
	struct lock *next = lk == NULL ? NULL : TAILQ_NEXT(lk, queue);

	for (unsigned at = lk == NULL ? 0 : lk->at + 1U;
	     next == NULL && at < AT_MAX; at++)
		next = TAILQ_FIRST(&r->q[at]);
	return next;
}

static void
bequeath(struct dlm_ls *ls, const struct lock *lk)
{
	const struct lock *w = ls->writer;
	const struct rsb *r = lk->rsb;
	struct dlm_msg m = {
		.id = lk->id,
		.seq = lk->seq,
		.mode = lk->gr,
		.lvbseq = r->lvbseq,
		.haslvb = r->lvb != NULL,
		.name = (const uint8_t *)"",
	};

	if (lk->user != NULL || !ls_member(ls, lk->node))
		return;
	if (m.haslvb ? r->notvalid : r->unknown)
		m.sbflags = DLM_SBF_VALNOTVALID;
	if (m.haslvb)
		memcpy(m.lvb, r->lvb, sizeof(m.lvb));
	if ((w == NULL || w == lk) && (m.haslvb || !r->unknown))
		m.flags = DLM_LAST;
	dlm_wire_put_lock(recover_batch(ls, lk->node, DM_LEFT), &m);
}

static void
bequeath_begin(struct dlm_ls *ls, struct rsb *r)
{
	ls->writer = writer(ls, r);
	/* Who is told nothing knows that it was never written. */
	if (r->lvb != NULL || r->unknown || ls->writer != NULL)
		ls->heir = next_heir(r, NULL);
}

/* Nothing changes here any more, so it can stop behind each lock. */
bool
recover_leave(struct dlm_ls *ls)
{
	struct dlm_msg m = { .type = DM_LEFT, .mode = DLM_CR };
	struct rsb *r;
	unsigned i;

	while (dlm_spend(ls->dlm)) {
		if (ls->heir != NULL) {
			bequeath(ls, ls->heir);
			ls->heir = next_heir(ls->heir->rsb, ls->heir);
			continue;
		}
		r = rsb_after(ls);
		if (r != NULL && r->master == ls->dlm->self)
			bequeath_begin(ls, r);
		if (r != NULL)
			continue;
		for (i = 0; i < ls->nmembers; i++) {
			recover_batch_send(ls, i);
			m.seq = ls->out[i].sent + 1;
			ls_send(ls, ls->members[i].node, &m);
		}
		return false;
	}
	return true;
}

/* It has left the epoch in which we still are. */
void
recover_await(struct dlm_ls *ls, uint16_t node)
{
	struct leaver *v;

	/* Before it ran here we have no locks, and may have missed its words.
	   Who had gone and came back is not the master that it was. */
	if (!ls->ran || !ls->dlm->bequeaths || ls_gone(ls, node) ||
	    ls->nleavers == NITEMS(ls->leavers))
		return;
	v = &ls->leavers[ls->nleavers++];
	memset(v, 0, sizeof(*v));
	v->node = node;
	v->epoch = ls->epoch;
	v->awaited = true;
}

void
recover_await_none(struct dlm_ls *ls)
{
	unsigned i;

	for (i = 0; i < ls->nleavers; i++)
		ls->leavers[i].awaited = false;
	recover_check_ended(ls);
}

/* What a write under way brings is newer, unless the master has had it. */
static void
inherit(struct dlm_ls *ls, uint16_t node, const struct dlm_msg *m)
{
	struct lock *lk = lock_find(ls, ls->dlm->self, m->id);

	if (lk == NULL || lk->at != AT_COPY)
		return;
	/* Its answer to our lookup was lost. */
	if (lk->rsb->master == 0)
		lk->rsb->master = node;
	if (lk->rsb->master != node)
		return;
	lk->bequest = true;
	lk->lvblast = (m->flags & DLM_LAST) != 0;
	lk->lvbseq = m->lvbseq;
	lk->lvbbad = (m->sbflags & DLM_SBF_VALNOTVALID) != 0;
	if (lk->lvbdirty && lk->seq != m->seq)
		return;
	lk->lvbdirty = false;
	if (m->haslvb)
		memcpy(lock_lvb(lk), m->lvb, DLM_LVB_MAX);
}

/* A batch that is missing was lost with a session, and the rest is no use. */
void
recover_left(struct dlm_ls *ls, uint16_t node, const uint8_t *data, size_t len)
{
	struct leaver *v = ls->leavers, *end = v + ls->nleavers;
	struct dlm_msg m, lock;
	struct rbuf r;

	rbuf_init(&r, data, len);
	if (!dlm_wire_get(&r, &m)) {
		ls->dlm->nrejects++;
		return;
	}
	while (v < end && (v->node != node || v->epoch != m.epoch))
		v++;
	/* Once it runs, new masters have their locks. */
	if (ls->stage == LSS_RUN || v == end || v->got + 1 != m.seq) {
		ls->dlm->nrejects++;
		return;
	}
	v->got++;
	while (rbuf_left(&r) > 0) {
		if (!dlm_wire_lock(&r, &lock)) {
			ls->dlm->nrejects++;
			return;
		}
		inherit(ls, node, &lock);
	}
	if (m.mode != DLM_CR)
		return;
	v->all = true;
	v->awaited = false;
	recover_check_ended(ls);
}

/* Is the value that lk knows, or that there is none, its resource's last? */
uint32_t
recover_knows_last(const struct lock *lk)
{
	const struct dlm_ls *ls = lk->user->ls;
	unsigned i;

	for (i = 0; i < ls->nleavers; i++)
		if (ls->leavers[i].node == lk->rsb->master &&
		    ls->leavers[i].all)
			break;
	/* It was about to be written, and nobody will. */
	if (i == ls->nleavers ||
	    (lk->op != OP_NONE && lk->gr >= DLM_PW &&
		(!lk->lvbdirty || lk->rq >= DLM_PW) &&
		(lk->flags & DLM_F_IVVALBLK) != 0))
		return 0;
	/* A write that the master has not had is the last. */
	if (lk->bequest)
		return lk->lvblast || lk->lvbdirty ? DLM_LAST : 0;
	/* It tells of all locks, or of none; but this one may be gone there. */
	return lk->op == OP_UNLOCK ? DLM_UNTOLD : DLM_LAST;
}
