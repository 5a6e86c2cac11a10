/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Recovery levels.  A round begins with each primary view, and is named by
 * its epoch.  It stops level by level downwards and starts level by level
 * upwards.  Registrations and what clients say go through the order, so all
 * nodes with state are at the same step of a round at the same position.
 *
 * Invariants:
 *   R1  a level is told to stop only when every registration above it has
 *       said that it stopped, and to start only when every one below it has
 *       said that it started, in this round, also if that one came later;
 *   R2  nothing starts in a round before everything has stopped in it;
 *   R3  who has gone is not waited for; what was said of an older round, or
 *       of another step, counts for nothing;
 *   R4  registrations are bounded, for all and for each client.
 *
 *   RUN -primary view-> STOP(highest) -all done-> STOP(next below) ...
 *   STOP(lowest) -all done-> START(lowest) ... START(highest) -all done-> RUN
 *   any -next primary view-> STOP(highest), in a new round
 *
 * Who registers on the way down counts as stopped if its level has been
 * passed.  Who registers later opens the way up again: START(its level).  Who has
 * started in this round stays so.
 *
 * In a view without FEATURE_LATE some members know no such way back: whoever
 * registers at a level that has been passed on the way up, or when the round is
 * over, is started at once there, and counts as started.
 *
 * clusterd-protocol(7), section 8.6.
 */

#include <errno.h>

#include "core/common/version.h"
#include "ipc/proto.h"
#include "levels.h"

/* Ordered messages of SVC_LEVEL, after their head. */
enum level_msg {
	LM_REGISTER = 1, /* u32 lid; u8 level; str name */
	LM_UNREGISTER,	 /* u32 lid */
	LM_DONE,	 /* u32 lid; u64 round; u8 step */
	LM_GONE		 /* - : the client has gone */
};

struct reg {
	RB_ENTRY(reg) entry;
	unsigned level;
	struct svc_client who;
	uint32_t lid; /* the client's number of it */
	char name[LEVEL_NAME_MAX + 1];
	unsigned told; /* what it was told last in this round, or 0 */
	bool done;     /* has said so in this step, or need not */
};

RB_HEAD(reg_tree, reg);

struct levels {
	struct svc svc;
	struct reg_tree regs;
	unsigned nregs;
	uint64_t round;
	enum level_step step; /* LEVEL_FINISH: nothing is under way */
	unsigned level;	      /* of the step */
};

static int
reg_cmp(const struct reg *a, const struct reg *b)
{
	if (a->level != b->level)
		return a->level < b->level ? -1 : 1;
	if (a->who.node != b->who.node)
		return a->who.node < b->who.node ? -1 : 1;
	if (a->who.inc != b->who.inc)
		return a->who.inc < b->who.inc ? -1 : 1;
	if (a->who.client != b->who.client)
		return a->who.client < b->who.client ? -1 : 1;
	return a->lid < b->lid ? -1 : a->lid > b->lid;
}

RB_GENERATE_INTERNAL(reg_tree, reg, entry, reg_cmp, UNUSED static)

static void
drop(struct levels *lv, struct reg *rg)
{
	RB_REMOVE(reg_tree, &lv->regs, rg);
	lv->nregs--;
	free(rg);
}

static void
clear(void *arg)
{
	struct levels *lv = arg;
	struct reg *rg;

	while ((rg = RB_ROOT(&lv->regs)) != NULL)
		drop(lv, rg);
}

static struct reg *
find(struct levels *lv, const struct svc_client *who, uint32_t lid)
{
	struct reg *rg;

	RB_FOREACH(rg, reg_tree, &lv->regs) {
		if (rg->lid == lid && svc_same(&rg->who, who))
			return rg;
	}
	return NULL;
}

/* All members know that a round can go on for those who come later. */
static bool
waits_for_late(const struct levels *lv)
{
	return (lv->svc.view.features & FEATURE_LATE) != 0;
}

static void
tell(const struct levels *lv, struct reg *rg, enum level_step step,
    struct bus *bus)
{
	struct wbuf w;

	rg->told = step;
	rg->done = step == LEVEL_FINISH;
	if (!svc_here(&lv->svc, &rg->who))
		return;
	wbuf_init(&w, 32);
	wbuf_u32(&w, rg->lid);
	wbuf_u8(&w, (uint8_t)step);
	wbuf_u64(&w, lv->round);
	bus_client_send(bus, rg->who.client, M_LEVEL, 0, &w);
	wbuf_free(&w);
}

/* Somebody at the level has not done this step. */
static bool
waits(struct levels *lv)
{
	struct reg *rg;

	RB_FOREACH(rg, reg_tree, &lv->regs) {
		if (rg->level == lv->level && !rg->done)
			return true;
	}
	return false;
}

/* Down to the next level that anybody is at; false: all have stopped. */
static bool
stop_next(struct levels *lv, struct bus *bus)
{
	struct reg *rg;

	while (lv->level > 0) {
		lv->level--;
		RB_FOREACH(rg, reg_tree, &lv->regs) {
			if (rg->level == lv->level)
				tell(lv, rg, LEVEL_STOP, bus);
		}
		if (waits(lv))
			return true;
	}
	return false;
}

static bool
has_started(const struct reg *rg)
{
	return rg->done &&
	    (rg->told == LEVEL_START || rg->told == LEVEL_FINISH);
}

/* Starts all above whom nobody has to start; then the round is over. */
static void
start_next(struct levels *lv, struct bus *bus)
{
	struct reg *rg;

	lv->step = LEVEL_START;
	lv->level = LEVEL_MAX + 1;
	RB_FOREACH(rg, reg_tree, &lv->regs) {
		if (has_started(rg))
			continue;
		if (rg->level > lv->level)
			return;
		lv->level = rg->level;
		if (rg->told != LEVEL_START)
			tell(lv, rg, LEVEL_START, bus);
	}
	if (lv->level <= LEVEL_MAX)
		return;
	lv->step = LEVEL_FINISH;
	lv->level = 0;
	RB_FOREACH(rg, reg_tree, &lv->regs) {
		if (rg->told != LEVEL_FINISH)
			tell(lv, rg, LEVEL_FINISH, bus);
	}
}

static void
advance(struct levels *lv, struct bus *bus)
{
	if (lv->step == LEVEL_FINISH || waits(lv)) /* R1, R2 */
		return;
	if (lv->step != LEVEL_STOP || !stop_next(lv, bus))
		start_next(lv, bus);
}

/* --- the order --------------------------------------------------------------- */

/* In a view without FEATURE_LATE: nobody waits for it. */
static void
start_at_once(struct levels *lv, struct reg *rg, struct bus *bus)
{
	tell(lv, rg, LEVEL_START, bus);
	rg->done = true;
	if (lv->step == LEVEL_FINISH)
		tell(lv, rg, LEVEL_FINISH, bus);
}

/* Where in the round it comes in. */
static void
come_in(struct levels *lv, struct reg *rg, struct bus *bus)
{
	if (lv->step == LEVEL_STOP) {
		if (rg->level == lv->level)
			tell(lv, rg, LEVEL_STOP, bus);
	} else if (waits_for_late(lv)) {
		start_next(lv, bus);
	} else if (lv->step == LEVEL_FINISH || rg->level < lv->level) {
		start_at_once(lv, rg, bus);
	} else if (rg->level == lv->level) {
		tell(lv, rg, LEVEL_START, bus);
	}
}

static int
may_register(struct levels *lv, const struct svc_client *who, uint32_t lid)
{
	struct reg *rg;
	unsigned n = 0;

	RB_FOREACH(rg, reg_tree, &lv->regs) {
		if (!svc_same(&rg->who, who))
			continue;
		n++;
		if (rg->lid == lid)
			return EEXIST;
	}
	if (n >= LEVEL_CLIENT_MAX || lv->nregs >= LEVEL_REGS_MAX) /* R4 */
		return ENOSPC;
	return 0;
}

static void
add(struct levels *lv, struct reg *rg)
{
	ASSERT(RB_INSERT(reg_tree, &lv->regs, rg) == NULL);
	lv->nregs++;
}

static void
ordered_register(struct levels *lv, const struct svc_from *from, struct rbuf *r,
    struct bus *bus)
{
	struct reg *rg = calloc(1, sizeof(*rg));
	int error;

	ASSERT(rg != NULL);
	rg->who = from->who;
	rg->lid = rbuf_u32(r);
	rg->level = rbuf_u8(r);
	rbuf_str(r, rg->name, sizeof(rg->name));
	if (!rbuf_done(r) || rg->level > LEVEL_MAX) {
		free(rg);
		return;
	}
	error = may_register(lv, &rg->who, rg->lid);
	if (error != 0) {
		free(rg);
		svc_answer(from, bus, error,
		    error == EEXIST ?
			"the number of the registration is in use" :
			"too many registrations");
		return;
	}
	add(lv, rg);
	svc_answer(from, bus, 0, "%s", "");
	come_in(lv, rg, bus);
}

static void
ordered_done(struct levels *lv, const struct svc_from *from, struct rbuf *r,
    struct bus *bus)
{
	struct reg *rg = find(lv, &from->who, rbuf_u32(r));
	uint64_t round = rbuf_u64(r);
	unsigned step = rbuf_u8(r);

	if (!rbuf_done(r) || rg == NULL || round != lv->round ||
	    step != (unsigned)lv->step || step != rg->told) /* R3 */
		return;
	rg->done = true;
	advance(lv, bus);
}

/* All of a client, or one registration of it. */
static void
forget(struct levels *lv, const struct svc_client *who, const uint32_t *lid,
    struct bus *bus)
{
	struct reg *rg, *next;

	RB_FOREACH_SAFE(rg, reg_tree, &lv->regs, next) {
		if (svc_same(&rg->who, who) && (lid == NULL || rg->lid == *lid))
			drop(lv, rg);
	}
	advance(lv, bus);
}

static void
ordered(void *arg, const struct svc_from *from, struct rbuf *r, struct bus *bus)
{
	struct levels *lv = arg;
	uint32_t lid;

	switch (from->type) {
	case LM_REGISTER:
		ordered_register(lv, from, r, bus);
		break;
	case LM_UNREGISTER:
		lid = rbuf_u32(r);
		if (rbuf_done(r))
			forget(lv, &from->who, &lid, bus);
		break;
	case LM_DONE:
		ordered_done(lv, from, r, bus);
		break;
	case LM_GONE:
		forget(lv, &from->who, NULL, bus);
		break;
	default:
		break;
	}
}

static void
new_view(void *arg, struct bus *bus)
{
	struct levels *lv = arg;
	struct reg *rg, *next;

	RB_FOREACH_SAFE(rg, reg_tree, &lv->regs, next) {
		rg->told = 0;
		if (!svc_stays(&lv->svc, &rg->who))
			drop(lv, rg);
	}
	lv->round = lv->svc.view.epoch;
	/* One above the highest, which nobody has to wait for. */
	lv->step = LEVEL_STOP;
	lv->level = LEVEL_MAX + 1;
	advance(lv, bus);
}

/* --- clients ------------------------------------------------------------------- */

static void
request(void *arg, const struct note *note, struct bus *bus)
{
	struct levels *lv = arg;
	char name[LEVEL_NAME_MAX + 1];
	enum level_msg type;
	unsigned what = 0;
	uint64_t round = 0;
	struct rbuf r;
	struct wbuf w;
	uint32_t lid;

	rbuf_init(&r, note->data, note->len);
	lid = rbuf_u32(&r);
	if (note->msgtype == M_LEVEL_REGISTER) {
		type = LM_REGISTER;
		what = rbuf_u8(&r);
		rbuf_str(&r, name, sizeof(name));
		if (what > LEVEL_MAX)
			r.err = true;
	} else if (note->msgtype == M_LEVEL_DONE) {
		type = LM_DONE;
		round = rbuf_u64(&r);
		what = rbuf_u8(&r);
	} else {
		type = LM_UNREGISTER;
	}
	if (!rbuf_done(&r)) {
		svc_refuse(note, bus, EINVAL, "malformed request");
		return;
	}
	svc_put(&w, type, note->client, note->msgid);
	wbuf_u32(&w, lid);
	if (type == LM_REGISTER) {
		wbuf_u8(&w, (uint8_t)what);
		wbuf_str(&w, name);
	} else if (type == LM_DONE) {
		wbuf_u64(&w, round);
		wbuf_u8(&w, (uint8_t)what);
	}
	svc_order(&lv->svc, note, &w, bus);
}

/* --- snapshot ------------------------------------------------------------------ */

static void
put_all(void *arg, struct wbuf *w)
{
	struct levels *lv = arg;
	struct reg *rg;

	wbuf_u64(w, lv->round);
	wbuf_u8(w, (uint8_t)lv->step);
	wbuf_u8(w, (uint8_t)lv->level);
	wbuf_u32(w, lv->nregs);
	RB_FOREACH(rg, reg_tree, &lv->regs) {
		wbuf_u8(w, (uint8_t)rg->level);
		svc_put_client(w, &rg->who);
		wbuf_u32(w, rg->lid);
		wbuf_str(w, rg->name);
		wbuf_u8(w, rg->done);
	}
	if (!waits_for_late(lv))
		return;
	RB_FOREACH(rg, reg_tree, &lv->regs)
		wbuf_u8(w, (uint8_t)rg->told);
}

static bool
get_reg(struct levels *lv, struct rbuf *r)
{
	struct reg *rg = calloc(1, sizeof(*rg));

	ASSERT(rg != NULL);
	rg->level = rbuf_u8(r);
	svc_get_client(r, &rg->who);
	rg->lid = rbuf_u32(r);
	rbuf_str(r, rg->name, sizeof(rg->name));
	rg->done = rbuf_u8(r) != 0;
	if (r->err || rg->level > LEVEL_MAX ||
	    find(lv, &rg->who, rg->lid) != NULL) {
		free(rg);
		return false;
	}
	add(lv, rg);
	return true;
}

/* What it was told, where nobody says that: it follows from its level. */
static unsigned
told_by_level(const struct levels *lv, const struct reg *rg)
{
	if (lv->step == LEVEL_FINISH || rg->level == lv->level)
		return lv->step;
	/* Who has come above, on the way down, was told nothing. */
	if (lv->step == LEVEL_STOP)
		return rg->level > lv->level && rg->done ? LEVEL_STOP : 0;
	return rg->level < lv->level ? LEVEL_START : 0;
}

static void
get_told(struct levels *lv, struct rbuf *r)
{
	struct reg *rg;

	RB_FOREACH(rg, reg_tree, &lv->regs) {
		rg->told =
		    waits_for_late(lv) ? rbuf_u8(r) : told_by_level(lv, rg);
		if (rg->told > LEVEL_FINISH)
			r->err = true;
	}
}

static void
get_all(void *arg, struct rbuf *r)
{
	struct levels *lv = arg;
	unsigned i, n, step;

	clear(lv);
	lv->round = rbuf_u64(r);
	step = rbuf_u8(r);
	lv->level = rbuf_u8(r);
	n = rbuf_count(r, LEVEL_REGS_MAX);
	for (i = 0; i < n && !r->err; i++)
		r->err = !get_reg(lv, r);
	/* A step ends with its last registration, so somebody is still at it. */
	if (step < LEVEL_STOP || step > LEVEL_FINISH || lv->level > LEVEL_MAX ||
	    (step != LEVEL_FINISH && !waits(lv))) {
		r->err = true;
		return;
	}
	lv->step = (enum level_step)step;
	get_told(lv, r);
}

static void
check(void *arg)
{
	struct levels *lv = arg;
	struct reg *rg;
	unsigned n = 0;

	RB_FOREACH(rg, reg_tree, &lv->regs) {
		ASSERT(rg->level <= LEVEL_MAX);
		n++;
	}
	ASSERT(n == lv->nregs && n <= LEVEL_REGS_MAX); /* R4 */
	ASSERT(lv->step == LEVEL_FINISH || waits(lv));
}

static const struct svc_request requests[] = {
	{ M_LEVEL_REGISTER, request },
	{ M_LEVEL_UNREGISTER, request },
	{ M_LEVEL_DONE, request },
	{ 0, NULL },
};

static void
init(void *arg)
{
	struct levels *lv = arg;

	lv->step = LEVEL_FINISH;
}

const struct svc_ops levels_ops = {
	.id = SVC_LEVEL,
	.size = sizeof(struct levels),
	.name = "level",
	.gone = LM_GONE,
	.init = init,
	.view = new_view,
	.ordered = ordered,
	.put = put_all,
	.get = get_all,
	.check = check,
	.clear = clear,
	.requests = requests,
};

static const char *
state_name(const struct levels *lv, const struct reg *rg)
{
	if (lv->step == LEVEL_FINISH || has_started(rg))
		return "running";
	if (rg->told == lv->step && !rg->done)
		return lv->step == LEVEL_STOP ? "stopping" : "starting";
	/* Its turn to stop is still to come. */
	if (lv->step == LEVEL_STOP && rg->level < lv->level)
		return "running";
	return "stopped";
}

bool
levels_info(const struct svc *svc, unsigned i, struct levels_info *info)
{
	struct levels *lv = (struct levels *)(uintptr_t)svc;
	struct reg *rg;

	RB_FOREACH(rg, reg_tree, &lv->regs) {
		if (i-- > 0)
			continue;
		memset(info, 0, sizeof(*info));
		info->level = rg->level;
		strlcpy(info->name, rg->name, sizeof(info->name));
		info->who = rg->who;
		info->state = state_name(lv, rg);
		info->round = lv->round;
		return true;
	}
	return false;
}
