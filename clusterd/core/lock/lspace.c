/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Lockspaces: a state machine that every node with state applies alike, from
 * primary views, NOTE_FENCED and ordered messages.
 *
 * Whenever the members of a lockspace change, and with every new primary view
 * (sessions between nodes may have broken with the old one), it recovers
 * under a new epoch:
 *
 *	STOP -all done, nobody unfenced-> DIR -all done-> LOCKS -all done-> RUN
 *	STOP -all done, else-> FENCE -last one fenced-> DIR
 *	any -members or view change-> STOP, with a higher epoch
 *
 * "All done" means that every member has ordered LO_STAGE for this stage and
 * epoch.  What is lost stays on record until the lockspace runs again, also
 * while it has no members at all: who joins later waits for the fence.
 *
 * A running lockspace that loses members does not wait for their fence, if the
 * view has FEATURE_EARLY.  It recovers in an early epoch, in which the lost
 * members are absent: they keep their locks (dlm_absent.c).
 *
 *	E1	An early epoch follows only a run or another early epoch, and no
 *		suspect exists: the lockspace knows all that the absent may hold.
 *	E2	It passes FENCE, keeps the losses on record, and sends clients no
 *		SLOT and no DONE: a mount would replay the journal of a live node.
 *	E3	The last fence, a leave, or a view that does not allow an early
 *		epoch begins an ordinary recovery.  Joins wait for that.
 *	E4	With FEATURE_FAILOVER, jobs come and go on the members of JOB_SPACE
 *		meanwhile.  Its members do not change for that (lspace_keep.1), and
 *		its DONE lists the absent too.
 *
 * A file system's lockspace hands journals from one owner to the next, so
 * that mounts (clients that have registered one) have rules of their own:
 *
 *	U1	A node is in a lockspace for one mount, or for programs.  A mount
 *		sends programs away, and waits until nobody else of its node is
 *		in; so each one has a slot of its own.
 *	U2	What a mount holds when it ends without leaving stays locked until
 *		its process has ended and its leave has stopped every member.  No
 *		lock is given back: the masters drop them, as those of the lost.
 *	U3	Who left which slot is on record until the lockspace runs, and
 *		every mount is told before it runs, whoever has the slot by then.
 *	U4	A mount comes in when the lockspace has run without those who left:
 *		members of older versions see an end by the empty slot alone.
 *
 * Programs have one of them, too:
 *
 *	U5	What a program has locked when we close its connection, or send it
 *		away, stays locked until it has left or closed its own end.
 *	U6	Each member says which lockspaces it is in for a mount.  In all others,
 *		programs may rely on locks for as long as their machine runs, also
 *		without its disks.  A view with a member that does not know this
 *		forgets it, so that it is the same everywhere.
 *	U7	Nobody joins on a node that may not write to the shared disks yet
 *		(unfence.c), or is on probation (member_sick.6).
 *	U8	Who may have begun to use a lockspace when nobody saw it, and was then
 *		cut off from the disks, still keeps programs waiting in all of
 *		theirs: until it is back, or switched off.  Mounts go on.
 *	U9	With FEATURE_CUT, a fence that only cuts a node off from the disks
 *		ends only the losses of its mounts.  Another NOTE_FENCED follows.
 *	U10	A mount on a disk that a storage fence provably misses counts as
 *		a program in U6, U8 and U9 (lspace_cover.c).
 *	U11	With FEATURE_0_6 and driver: reservation, each join of GUEST_SPACE
 *		counts as a mount in U6, U8 and U9 (node_guests.c).
 *
 * Invariants, tested by lspace_check():
 *	L1	Epochs never fall, and no lockspace has one above last_epoch.
 *	L2	A lockspace past FENCE has no unfenced loss and no suspect, unless
 *		it is early.
 *	L3	Slots of members differ, and none is that of an unfenced loss.
 *	L4	A lockspace without members has an unfenced loss or suspect to
 *		wait for; else it is gone.
 *	L5	A client is in a lockspace here only if this node is a member.
 *	L6	A running lockspace has no loss on record, unless it is early.
 *	L7	A mount that is in a lockspace is the only client of its node (U1).
 *	L8	All clients wait while the node may not write (U7).
 *	L9	An early lockspace has members and an unfenced loss, no suspect
 *		exists, and it is not in FENCE.
 *
 * clusterd-protocol(7), section 8.3.
 */

#include <errno.h>
#include <stdio.h>

#include "config/service_keys.h"
#include "core/common/version.h"
#include "ipc/proto.h"
#include "lspace_int.h"

struct lspace *
lspace_new(const struct conf *conf, uint16_t self, uint64_t inc)
{
	struct lspace *l = calloc(1, sizeof(*l));

	if (l == NULL)
		return NULL;
	l->conf = conf;
	l->self = self;
	l->inc = inc;
	TAILQ_INIT(&l->spaces);
	TAILQ_INIT(&l->attached);
	return l;
}

void
lspace_bar(struct lspace *l, bool barred)
{
	l->barred = barred;
}

void
space_drop(struct lspace *l, struct space *sp)
{
	TAILQ_REMOVE(&l->spaces, sp, entry);
	l->nspaces--;
	free(sp);
}

void
lspace_free(struct lspace *l)
{
	struct space *sp;
	struct attach *a;

	if (l == NULL)
		return;
	while ((sp = TAILQ_FIRST(&l->spaces)) != NULL)
		space_drop(l, sp);
	while ((a = TAILQ_FIRST(&l->attached)) != NULL) {
		TAILQ_REMOVE(&l->attached, a, entry);
		free(a);
	}
	free(l->covers);
	free(l);
}

struct space *
space_find(const struct lspace *l, uint32_t lsid)
{
	struct space *sp;

	TAILQ_FOREACH(sp, &l->spaces, entry)
		if (sp->lsid == lsid)
			return sp;
	return NULL;
}

struct space *
space_named(const struct lspace *l, const char *name)
{
	struct space *sp;

	TAILQ_FOREACH(sp, &l->spaces, entry)
		if (strcmp(sp->name, name) == 0)
			return sp;
	return NULL;
}

struct part *
space_part(struct space *sp, uint16_t node, uint64_t inc)
{
	unsigned i;

	for (i = 0; i < sp->nparts; i++)
		if (sp->parts[i].who.node == node)
			return sp->parts[i].who.inc == inc ? &sp->parts[i] :
							     NULL;
	return NULL;
}

struct part *
space_self(const struct lspace *l, struct space *sp)
{
	return space_part(sp, l->self, l->inc);
}

/* E4 */
bool
space_runs_jobs(const struct lspace *l, const struct space *sp)
{
	return l->runs_jobs && strcmp(sp->name, JOB_SPACE) == 0;
}

/* E3, E4 */
bool
space_defers_join(const struct lspace *l, struct space *sp, uint16_t node,
    uint64_t inc)
{
	return sp != NULL && sp->early &&
	    (!space_runs_jobs(l, sp) || space_part(sp, node, inc) == NULL);
}

/* A job in each minute would displace all other events. */
static enum ev_level
get_routine_level(const struct space *sp)
{
	return strcmp(sp->name, JOB_SPACE) == 0 ? EVL_DEBUG : EVL_INFO;
}

/* Of mounts alone, as far as it is known (U6). */
bool
space_only_mounts(const struct space *sp)
{
	unsigned i;

	for (i = 0; i < sp->nparts; i++)
		if (!sp->parts[i].mount)
			return false;
	return true;
}

/* Somebody who may use it, although nobody has seen that; or NULL. */
static const struct suspect *
space_suspect(const struct lspace *l, const struct space *sp)
{
	unsigned i;

	for (i = 0; i < l->nsuspects; i++)
		if (!l->suspects[i].cut || !space_only_mounts(sp))
			return &l->suspects[i];
	return NULL;
}

bool
space_unfenced(const struct lspace *l, const struct space *sp)
{
	unsigned i;

	for (i = 0; i < sp->nlost; i++)
		if (!sp->lost[i].fenced)
			return true;
	return space_suspect(l, sp) != NULL;
}

/* The node that keeps it waiting in FENCE, or 0. */
uint16_t
space_waits_for(const struct lspace *l, const struct space *sp, bool *cut)
{
	const struct suspect *s;
	unsigned i;

	*cut = false;
	if (sp->stage != LSS_FENCE && !sp->early)
		return 0;
	for (i = 0; i < sp->nlost; i++) {
		if (sp->lost[i].fenced)
			continue;
		*cut = sp->lost[i].who.inc <=
		    lspace_fenced_inc(l, sp->lost[i].who.node);
		return sp->lost[i].who.node;
	}
	s = space_suspect(l, sp);
	*cut = s != NULL && s->cut;
	return s == NULL ? 0 : s->node;
}

static void
say_waits(const struct lspace *l, const struct space *sp, struct bus *b)
{
	bool cut;
	uint16_t node = space_waits_for(l, sp, &cut);

	if (cover_log_wait(l, sp, b))
		return;
	bus_event(b, EVK_LOCKSPACE, EVL_WARN,
	    "lockspace %s: waits, because %s %s", sp->name, bus_name(b, node),
	    cut ? "is cut off from the disks, but its programs may still "
		  "rely on locks; see: why fence" :
		  "is lost and not fenced");
}

/*
 * The event and all it points to live in the note, so that they are what they
 * were when it is routed.
 */
struct emitted {
	struct ls_event ev;
	char name[LS_NAME_MAX + 1];
	struct ls_member members[LS_MEMBERS_MAX];
	struct ls_member lost[LS_PEOPLE_MAX];
};

void
space_emit(struct lspace *l, struct space *sp, enum ls_event_type type,
    const struct attach *a, struct bus *b)
{
	static const struct emitted zero;
	struct emitted *e;
	struct note *n;
	unsigned i;

	n = bus_note(b, NOTE_LS, &zero, sizeof(zero));
	e = (struct emitted *)(void *)n->data;
	n->ls = &e->ev;
	n->lsid = sp->lsid;
	strlcpy(e->name, sp->name, sizeof(e->name));
	for (i = 0; i < sp->nparts; i++)
		e->members[i] = sp->parts[i].who;
	for (i = 0; i < sp->nlost; i++)
		e->lost[i] = sp->lost[i].who;
	e->ev.type = type;
	e->ev.lsid = sp->lsid;
	e->ev.name = e->name;
	e->ev.lvblen = sp->lvblen;
	e->ev.epoch = sp->epoch;
	e->ev.generation = sp->generation;
	e->ev.stage = sp->stage;
	e->ev.nmembers = sp->nparts;
	e->ev.members = e->members;
	e->ev.nlost = sp->nlost;
	e->ev.lost = e->lost;
	e->ev.early = sp->early;
	e->ev.claims = space_runs_jobs(l, sp) ||
	    (l->may_run_early && lspace_has_mount(l, sp));
	if (a != NULL) {
		e->ev.client = a->client;
		e->ev.client_lsid = a->client_lsid;
	}
}

/* ---- stages --------------------------------------------------------- */

/* A new stage starts with nobody done. */
static void
enter(struct space *sp, enum ls_stage stage, struct bus *b)
{
	unsigned i;

	sp->stage = stage;
	sp->since = b->now;
	for (i = 0; i < sp->nparts; i++)
		sp->parts[i].done = false;
}

static bool
all_done(const struct space *sp)
{
	unsigned i;

	for (i = 0; i < sp->nparts; i++)
		if (!sp->parts[i].done)
			return false;
	return true;
}

/* E2 */
static void
run_early(struct lspace *l, struct space *sp, struct bus *b)
{
	bool cut;

	enter(sp, LSS_RUN, b);
	if (space_self(l, sp) == NULL)
		return;
	space_emit(l, sp, LSE_RUN, NULL, b);
	if (space_runs_jobs(l, sp))
		lspace_clients_done(l, sp, b);
	bus_event(b, EVK_LOCKSPACE, EVL_WARN,
	    "lockspace %s: waits, because %s is lost and not fenced; locks "
	    "that do not depend on it are granted",
	    sp->name, bus_name(b, space_waits_for(l, sp, &cut)));
}

/* What was lost is fenced and rebuilt: the record is closed. */
static void
run(struct lspace *l, struct space *sp, struct bus *b)
{
	bool lost = sp->nlost > 0;

	enter(sp, LSS_RUN, b);
	sp->nlost = 0;
	memset(sp->left, 0, sizeof(sp->left));
	if (space_self(l, sp) == NULL)
		return;
	space_emit(l, sp, LSE_RUN, NULL, b);
	lspace_clients_done(l, sp, b);
	keep_set(l, sp, sp->kept, sp->bound, b); /* E4 is over */
	bus_event(b, EVK_LOCKSPACE, lost ? EVL_INFO : get_routine_level(sp),
	    "lockspace %s: runs with %u member%s after %llu ms, because %s",
	    sp->name, sp->nparts, sp->nparts == 1 ? "" : "s",
	    (unsigned long long)((b->now - sp->began) / 1000),
	    lost ? "the lost nodes are fenced and their locks recovered" :
		   "every member is ready");
}

/* Goes on as far as it may. */
void
space_advance(struct lspace *l, struct space *sp, struct bus *b)
{
	bool self = space_self(l, sp) != NULL;

	if (sp->nparts == 0) {
		/* Nobody to rebuild anything; the record is all it is. */
		if (!space_unfenced(l, sp))
			space_drop(l, sp);
		return;
	}
	if (sp->stage == LSS_STOP && all_done(sp)) {
		enter(sp, LSS_FENCE, b);
		if (self && !sp->early && space_unfenced(l, sp))
			say_waits(l, sp, b);
	}
	if (sp->stage == LSS_FENCE && (sp->early || !space_unfenced(l, sp))) {
		enter(sp, LSS_DIR, b);
		if (self && !sp->early)
			lspace_clients_slots(l, sp, b);
		if (self)
			space_emit(l, sp, LSE_STAGE, NULL, b);
	}
	if (sp->stage == LSS_DIR && all_done(sp)) {
		enter(sp, LSS_LOCKS, b);
		if (self)
			space_emit(l, sp, LSE_STAGE, NULL, b);
	}
	if (sp->stage != LSS_LOCKS || !all_done(sp))
		return;
	if (sp->early)
		run_early(l, sp, b);
	else
		run(l, sp, b);
}

/* Members or sessions changed: all over, under a higher epoch. */
static void
begin_epoch(struct lspace *l, struct space *sp, bool lost, const char *cause,
    struct bus *b)
{
	bool ran = sp->stage == LSS_RUN || sp->generation == 0;

	sp->epoch = ++l->last_epoch;
	sp->generation++;
	if (ran)
		sp->began = b->now;
	enter(sp, sp->nparts == 0 ? LSS_FENCE : LSS_STOP, b);
	if (space_self(l, sp) == NULL)
		return;
	bus_event(b, EVK_LOCKSPACE, lost ? EVL_WARN : EVL_DEBUG,
	    "lockspace %s: stops granting (epoch %llu), because %s", sp->name,
	    (unsigned long long)sp->epoch, cause);
	lspace_clients_prep(l, sp, lost, b);
	space_emit(l, sp, LSE_STOP, NULL, b);
}

/* After an early epoch, the losses are still news to the clients. */
void
space_recover(struct lspace *l, struct space *sp, bool lost, const char *cause,
    struct bus *b)
{
	lost = lost || sp->early;
	sp->early = false;
	begin_epoch(l, sp, lost, cause, b);
}

void
space_recover_early(struct lspace *l, struct space *sp, bool lost,
    const char *cause, struct bus *b)
{
	sp->early = true;
	begin_epoch(l, sp, lost, cause, b);
}

/* ---- joins and leaves ----------------------------------------------- */

/*
 * Slots become journals: that of an unfenced loss may still be written by its
 * owner, that of a fenced one is replayed by whoever gets it.
 */
static uint32_t
free_slot(const struct space *sp)
{
	uint32_t slot;
	unsigned i;

	for (slot = 1;; slot++) {
		for (i = 0; i < sp->nparts; i++)
			if (sp->parts[i].who.slot == slot)
				break;
		if (i < sp->nparts)
			continue;
		for (i = 0; i < sp->nlost; i++)
			if (sp->lost[i].who.slot == slot && !sp->lost[i].fenced)
				break;
		if (i == sp->nlost)
			return slot;
	}
}

/* Kept in the order of nodes, which every walk relies on. */
static void
part_add(struct space *sp, uint16_t node, uint64_t inc, bool mount)
{
	struct part p = { .who = { .node = node, .inc = inc }, .refs = 1 };
	unsigned i;

	p.mount = mount;
	p.who.slot = free_slot(sp);
	for (i = sp->nparts; i > 0 && sp->parts[i - 1].who.node > node; i--)
		sp->parts[i] = sp->parts[i - 1];
	sp->parts[i] = p;
	sp->nparts++;
}

void
space_remove(struct space *sp, struct part *p)
{
	unsigned i = (unsigned)(p - sp->parts);

	sp->nparts--;
	for (; i < sp->nparts; i++)
		sp->parts[i] = sp->parts[i + 1];
}

static struct space *
space_add(struct lspace *l, const struct ls_order *o)
{
	struct space *sp = calloc(1, sizeof(*sp));

	ASSERT(sp != NULL);
	sp->lsid = ++l->last_lsid;
	strlcpy(sp->name, o->name, sizeof(sp->name));
	sp->lvblen = o->lvblen;
	TAILQ_INSERT_TAIL(&l->spaces, sp, entry);
	l->nspaces++;
	return sp;
}

/* Why a join cannot be, decided alike everywhere; 0: it can. */
static int
join_refused(const struct lspace *l, struct space *sp, uint16_t node,
    const struct ls_order *o, char *why, size_t whylen)
{
	unsigned i;

	if (sp == NULL) {
		if (l->nspaces < LS_MAX)
			return 0;
		snprintf(why, whylen, "the cluster has %u lockspaces already",
		    LS_MAX);
		return ENOSPC;
	}
	if (sp->lvblen != o->lvblen) {
		snprintf(why, whylen,
		    "the members of this lockspace use value blocks of %u "
		    "bytes, not %u",
		    sp->lvblen, o->lvblen);
		return EPROTO;
	}
	if (sp->nparts + sp->nlost >= LS_PEOPLE_MAX) {
		snprintf(why, whylen, "too many lost members are not fenced");
		return EAGAIN;
	}
	for (i = 0; i < sp->nparts; i++)
		if (sp->parts[i].who.node == node)
			return 0;
	if (sp->nparts == LS_MEMBERS_MAX) {
		snprintf(why, whylen, "the lockspace has %u members already",
		    LS_MEMBERS_MAX);
		return ENOSPC;
	}
	return 0;
}

/* A node's first client makes it a member; more are only counted. */
static void
on_join(struct lspace *l, const struct note *n, const struct ls_order *o,
    struct bus *b)
{
	struct space *sp = space_named(l, o->name);
	bool ours = n->node == l->self && n->inc == l->inc;
	bool mount = l->frees_guests && strcmp(o->name, GUEST_SPACE) == 0;
	char why[160];
	struct part *p;
	int error;

	/* E3: its sender had not seen the loss, or had no state yet. */
	if (space_defers_join(l, sp, n->node, n->inc)) {
		if (ours)
			lspace_client_join_later(l, o, b);
		return;
	}
	error = join_refused(l, sp, n->node, o, why, sizeof(why));
	if (error != 0) {
		if (ours)
			lspace_client_joined(l, o, NULL, error, why, b);
		return;
	}
	if (sp == NULL)
		sp = space_add(l, o);
	p = space_part(sp, n->node, n->inc);
	if (p != NULL) {
		p->refs++;
		/* Programs may have to wait where mounts went on (U8). */
		if (p->mount && !mount && l->nsuspects > 0)
			space_recover(l, sp, false, "a program joined", b);
		p->mount &= mount; /* U11 */
	} else {
		part_add(sp, n->node, n->inc, mount);
		snprintf(why, sizeof(why), "%s joined", bus_name(b, n->node));
		space_recover(l, sp, false, why, b);
	}
	if (ours)
		lspace_client_joined(l, o, sp, 0, NULL, b);
}

/* With its last client a node leaves, and the others rebuild. */
static void
on_leave(struct lspace *l, const struct note *n, const struct ls_order *o,
    struct bus *b)
{
	struct space *sp = space_find(l, o->lsid);
	bool ours = n->node == l->self && n->inc == l->inc;
	struct part *p = NULL;
	char why[64];

	if (sp != NULL)
		p = space_part(sp, n->node, n->inc);
	if (p == NULL)
		return;
	if (ours)
		lspace_client_left(l, o, b);
	if (--p->refs > 0)
		return;
	if (p->who.slot <= NITEMS(sp->left))
		sp->left[p->who.slot - 1] = p->who.node; /* U3 */
	space_remove(sp, p);
	if (ours) {
		space_emit(l, sp, LSE_GONE, NULL, b);
		bus_event(b, EVK_LOCKSPACE, get_routine_level(sp),
		    "lockspace %s: left, because its last client on this node "
		    "left",
		    sp->name);
	}
	snprintf(why, sizeof(why), "%s left", bus_name(b, n->node));
	space_recover(l, sp, false, why, b);
	space_advance(l, sp, b);
}

/* Of another epoch or stage: overtaken. */
static void
on_stage(struct lspace *l, const struct note *n, const struct ls_order *o,
    struct bus *b)
{
	struct space *sp = space_find(l, o->lsid);
	struct part *p;

	if (sp == NULL || sp->epoch != o->epoch)
		return;
	p = space_part(sp, n->node, n->inc);
	if (p != NULL && o->stage == LS_RESTART) /* dlm_plan.3 */
		space_recover(l, sp, false, "its members' plans differ", b);
	if (p == NULL || (uint8_t)sp->stage != o->stage)
		return;
	p->done = true;
	space_advance(l, sp, b);
}

static void
on_ordered(struct lspace *l, const struct note *n, struct bus *b)
{
	struct ls_order o;

	if (!lspace_order_parse(n->data, n->len, &o)) {
		bus_event(b, EVK_REJECT, EVL_WARN,
		    "%s: message about lockspaces ignored, because the "
		    "message is corrupt",
		    bus_name(b, n->node));
		return;
	}
	if (o.op == LO_JOIN)
		on_join(l, n, &o, b);
	else if (o.op == LO_LEAVE)
		on_leave(l, n, &o, b);
	else if (o.op == LO_MOUNT || o.op == LO_EXPOSED)
		cover_ordered(l, n, &o, b);
	else if (o.op == LO_RIGHTS)
		rights_ordered(l, &o);
	else
		on_stage(l, n, &o, b);
}

/* ---- notes ---------------------------------------------------------- */

/*
 * Who is given a state cannot have one; being a member in it means that we
 * have forgotten something.
 */
static void
on_snap_load(struct lspace *l, const struct note *n, struct bus *b)
{
	static const char torn[] = "it received a corrupt lockspace snapshot";
	static const char unknown[] =
	    "its lockspaces differ from what the cluster knows about them";
	static const char joined[] =
	    "it received a lockspace snapshot, although it is in a lockspace";
	static const char fenced[] =
	    "its incarnation is not above one that was fenced: the state file "
	    "was lost, and a clock is or was wrong";
	const struct attach *a;
	struct space *sp;

	if (!lspace_snap_load(l, n->data, n->len)) {
		while ((sp = TAILQ_FIRST(&l->spaces)) != NULL)
			space_drop(l, sp);
		bus_note(b, NOTE_DIE, torn, sizeof(torn));
		return;
	}
	/* That fence would count for this incarnation too. */
	if (l->inc <= lspace_fenced_inc(l, l->self))
		bus_note(b, NOTE_DIE, fenced, sizeof(fenced))->inc =
		    lspace_fenced_inc(l, l->self);
	TAILQ_FOREACH(sp, &l->spaces, entry) {
		sp->since = sp->began = b->now;
		if (space_self(l, sp) != NULL)
			bus_note(b, NOTE_DIE, unknown, sizeof(unknown));
	}
	/* Whoever is in a lockspace has the state already. */
	TAILQ_FOREACH(a, &l->attached, entry) {
		if (a->lsid == 0)
			continue;
		bus_note(b, NOTE_DIE, joined, sizeof(joined));
		break;
	}
}

/* From our own lock manager; it counts when it comes back. */
static void
on_stage_done(struct lspace *l, const struct note *n, struct bus *b)
{
	struct space *sp = space_find(l, n->lsid);
	struct ls_order o = {
		.op = LO_STAGE,
		.lsid = n->lsid,
		.epoch = n->ls_stage.epoch,
		.stage = n->ls_stage.restart ? LS_RESTART : n->ls_stage.done,
	};

	if (l->key_doubted && sp != NULL && o.stage == LSS_DIR &&
	    (lspace_has_mount(l, sp) || strcmp(sp->name, GUEST_SPACE) == 0 ||
		strncmp(sp->name, KERNEL_SPACE, strlen(KERNEL_SPACE)) == 0))
		sp->withheld = o.epoch;
	else
		lspace_order_send(b, &o);
}

/* No volume gets past LSS_DIR while our key is in doubt (unfence.6). */
static void
on_key_doubted(struct lspace *l, bool doubted, struct bus *b)
{
	struct ls_order o = { .op = LO_STAGE, .stage = LSS_DIR };
	struct space *sp;

	l->key_doubted = doubted;
	TAILQ_FOREACH(sp, &l->spaces, entry) {
		if (doubted || sp->withheld != sp->epoch)
			continue;
		o.lsid = sp->lsid;
		o.epoch = sp->epoch;
		sp->withheld = 0;
		lspace_order_send(b, &o);
	}
}

static void
on_bound(struct lspace *l, const struct note *n, struct bus *b)
{
	struct space *sp = space_find(l, n->lsid);

	if (sp == NULL)
		return;
	sp->only_null = n->ls_bound.only_null;
	keep_set(l, sp, sp->kept, n->ls_bound.persistent, b);
}

static void
on_fenced(struct lspace *l, const struct note *n, struct bus *b)
{
	const struct space *sp;

	lspace_fenced(l, n->node, n->inc, n->fenced.evidence, b);
	TAILQ_FOREACH(sp, &l->spaces, entry)
		(void)cover_log_wait(l, sp, b);
	if (l->ncovers > 0) /* a suspect may be gone */
		lspace_clients_mounts(l, b);
}

static void
dispatch(struct lspace *l, const struct note *n, struct bus *b)
{
	switch (n->type) {
	case NOTE_VIEW:
		if (n->view->primary)
			l->may_expose = (n->view->features & FEATURE_0_3) != 0;
		lspace_view(l, n->view, b);
		break;
	case NOTE_QUORUM:
		l->quorate = n->quorum.primary;
		lspace_freeze(l, !l->quorate || !l->leased, b);
		break;
	case NOTE_LEASE:
		l->leased = n->lease.held;
		lspace_freeze(l, !l->quorate || !l->leased, b);
		break;
	case NOTE_ORDERED:
		if (n->service == SVC_LSPACE)
			on_ordered(l, n, b);
		break;
	case NOTE_SNAP_WANT:
		lspace_snap_give(l, b);
		break;
	case NOTE_SNAP_LOAD:
		if (n->service != SVC_LSPACE)
			break;
		on_snap_load(l, n, b);
		lspace_clients_mounts(l, b); /* lspace_cover.5 */
		break;
	case NOTE_FENCED:
		on_fenced(l, n, b);
		break;
	case NOTE_UNFENCED:
	case NOTE_ADMITTED:
		lspace_bar(l, false);
		break;
	case NOTE_LS_STAGE:
		on_stage_done(l, n, b);
		break;
	case NOTE_KEY_DOUBTED:
		on_key_doubted(l, n->key_doubted, b);
		break;
	case NOTE_KEYS_DUE:
		l->unkeyed = n->unkeyed;
		lspace_clients_mounts(l, b);
		break;
	case NOTE_LS_BOUND:
		on_bound(l, n, b);
		break;
	case NOTE_REQUEST:
		lspace_client_request(l, n, b);
		break;
	case NOTE_CLIENT_GONE:
		lspace_client_gone(l, n->client, n->client_gone.may_use_locks,
		    b);
		break;
	case NOTE_MOUNT_ENDED:
		lspace_client_ended(l, n->client, n->mount_ended.pid, b);
		break;
	default:
		break;
	}
}

void
lspace_note(struct lspace *l, const struct note *n, struct bus *b)
{
	dispatch(l, n, b);
	if (l->nwaiting > 0)
		lspace_clients_next(l, b);
}
