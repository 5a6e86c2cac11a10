/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <stdio.h>

#include <atf-c.h>

#include "absent_oracle.h"
#include "dlm_random.h"

#define RES	12
#define CLIENTS 3 /* in early runs the first sets LS_FAIL_ABSENT */

static struct {
	uint64_t last;	/* number of the last write begun */
	uint64_t floor; /* ... completed */
	uint64_t epoch; /* from which all nodes know of `dead` */
	bool dead;	/* a writer died since the last one began */
	/* A program ended that might write, 1: before all was at rest. */
	unsigned torn;
} lvb[RES];

static bool orderly; /* nodes leave and join, and none fails */
static unsigned resources, locks_max;

static void
put_value(uint8_t *b, uint64_t v)
{
	unsigned i;

	memset(b, 0, DLM_LVB_MAX);
	for (i = 0; i < 8; i++)
		b[i] = (uint8_t)(v >> (8 * i));
}

static uint64_t
get_value(const uint8_t *b)
{
	uint64_t v = 0;
	unsigned i;

	for (i = 0; i < 8; i++)
		v |= (uint64_t)b[i] << (8 * i);
	return v;
}

static void
on_ast(struct fx *fx, struct fx_lock *l)
{
	uint64_t v;

	/* A real node that is cut off has no lease, and reads nothing. */
	if (fx->node[l->node].cut)
		l->haslvb = false;
	if (l->haslvb && (l->sbflags & DLM_SBF_VALNOTVALID) == 0) {
		v = get_value(l->lvb);
		ATF_REQUIRE_MSG(v >= l->floor && v <= lvb[l->res].last,
		    "res%u: node %u read write %llu, but %llu was complete "
		    "before it asked",
		    l->res, l->node, (unsigned long long)v,
		    (unsigned long long)l->floor);
	}
	if (l->haslvb && l->marked && lvb[l->res].dead)
		ATF_REQUIRE_MSG((l->sbflags & DLM_SBF_VALNOTVALID) != 0,
		    "res%u: node %u read what a dead writer left as valid",
		    l->res, l->node);
	if (orderly && l->haslvb && l->mode >= DLM_PR && !lvb[l->res].torn)
		ATF_REQUIRE_MSG((l->sbflags & DLM_SBF_VALNOTVALID) == 0,
		    "res%u: node %u is told that the value is not valid, but "
		    "no node has failed",
		    l->res, l->node);
	if (l->wrote != 0 && l->status == 0) {
		lvb[l->res].floor = MAX(l->wrote, lvb[l->res].floor);
		if (lvb[l->res].torn == 1)
			lvb[l->res].torn = 0;
	}
	l->wrote = 0;
}

/*
 * A resource without a settled lock may be dropped, and its value block with
 * it.
 */
static void
forget_values(struct fx *fx)
{
	bool held[RES] = { false };
	struct fx_lock *l;
	unsigned i;

	for (i = 0; i < FX_LOCKS; i++) {
		l = &fx->locks[i];
		if (l->used && fx->node[l->node].up && l->held >= DLM_NL &&
		    !l->unlocking)
			held[l->res] = true;
	}
	for (i = 0; i < RES; i++)
		if (!held[i]) {
			lvb[i].floor = 0;
			lvb[i].dead = false;
		}
	for (i = 0; i < FX_LOCKS; i++) {
		l = &fx->locks[i];
		if (!l->used || held[l->res])
			continue;
		l->floor = 0;
		l->marked = false;
		/* The value of an unlock may be dropped with the resource. */
		if (l->unlocking)
			l->wrote = 0;
	}
}

/* Records that this node's writers leave their values incomplete. */
static void
writers_die(struct fx *fx, unsigned node)
{
	const struct fx_lock *l;
	unsigned i;

	for (i = 0; i < FX_LOCKS; i++) {
		l = &fx->locks[i];
		if (!l->used || l->node != node || l->held < DLM_PW ||
		    lvb[l->res].floor == 0)
			continue;
		lvb[l->res].dead = true;
		lvb[l->res].epoch = fx->epoch + 1;
	}
}

/* Must a request that this node makes now get DLM_SBF_VALNOTVALID? */
static bool
must_mark(const struct fx *fx, unsigned node, unsigned res)
{
	const struct dlm_ls *ls = TAILQ_FIRST(&fx->node[node].d->spaces);

	return lvb[res].dead && ls != NULL && ls->epoch >= lvb[res].epoch;
}

static uint64_t
new_write(unsigned res)
{
	lvb[res].dead = false;
	return ++lvb[res].last;
}

static struct fx_lock *
any_lock(struct fx *fx)
{
	unsigned i, start = (unsigned)rng_below(&fx->rng, FX_LOCKS);
	struct fx_lock *l;

	for (i = 0; i < FX_LOCKS; i++) {
		l = &fx->locks[(start + i) % FX_LOCKS];
		if (l->used && fx->node[l->node].up)
			return l;
	}
	return NULL;
}

static uint32_t
some_flags(struct fx *fx, uint32_t of)
{
	uint32_t flags = (uint32_t)rng_u64(&fx->rng) & of;

	/* Rarely more than one of them. */
	if (rng_below(&fx->rng, 4) != 0)
		flags &= (uint32_t)rng_u64(&fx->rng);
	return flags;
}

static unsigned
count_locks(const struct fx *fx)
{
	unsigned i, n = 0;

	for (i = 0; i < FX_LOCKS; i++)
		n += fx->locks[i].used;
	return n;
}

static void
new_lock(struct fx *fx, unsigned node)
{
	unsigned res = (unsigned)rng_below(&fx->rng, resources);
	int mode = (int)rng_below(&fx->rng, 6);
	uint64_t client;
	uint32_t flags;

	if (count_locks(fx) > locks_max)
		return;
	flags = some_flags(fx,
	    DLM_F_NOQUEUE | DLM_F_NOQUEUEBAST | DLM_F_HEADQUE | DLM_F_NOORDER);
	if (rng_below(&fx->rng, 2) == 0)
		flags |= DLM_F_VALBLK;
	if (mode == DLM_NL && rng_below(&fx->rng, 2) == 0)
		flags = DLM_F_EXPEDITE;
	fx->floor = lvb[res].floor;
	fx->marked = must_mark(fx, node, res);
	client = 1 + rng_below(&fx->rng, CLIENTS);
	if (fx->early_runs && client == 1)
		fx_fail_absent(fx, node, client);
	if (fx->early_runs && mode > DLM_CR && rng_below(&fx->rng, 8) == 0)
		flags |= mode == DLM_PR ? DLM_F_ALTCW : DLM_F_ALTPR;
	(void)fx_lock(fx, node, client, res, mode, flags);
}

static void
convert(struct fx *fx, struct fx_lock *l)
{
	int mode = (int)rng_below(&fx->rng, 6);
	uint8_t b[DLM_LVB_MAX];
	uint32_t flags;

	flags = some_flags(fx,
	    DLM_F_NOQUEUE | DLM_F_NOQUEUEBAST | DLM_F_HEADQUE |
		DLM_F_CONVDEADLK | DLM_F_NODLCKWT);
	if (flags & DLM_F_NOQUEUE)
		flags &= ~(uint32_t)DLM_F_CONVDEADLK;
	if (rng_below(&fx->rng, 3) != 0)
		flags |= DLM_F_VALBLK;
	l->floor = lvb[l->res].floor;
	l->marked = must_mark(fx, l->node, l->res);
	l->wrote = 0;
	if ((flags & DLM_F_VALBLK) && dlm_lvb_act(l->held, mode) == LVB_WRITE)
		l->wrote = new_write(l->res);
	put_value(b, l->wrote);
	fx_convert(fx, l, mode, flags, b);
}

static void
unlock(struct fx *fx, struct fx_lock *l)
{
	uint8_t b[DLM_LVB_MAX];
	uint32_t flags = l->pending ? DLM_F_FORCEUNLOCK : 0;

	if (l->unlocking)
		return;
	/* The value of the replaced conversion may or may not arrive. */
	l->wrote = 0;
	if (!l->pending && l->held >= DLM_PW && rng_below(&fx->rng, 2) == 0) {
		flags |= DLM_F_VALBLK;
		l->wrote = new_write(l->res);
	}
	put_value(b, l->wrote);
	fx_unlock(fx, l, flags, b);
}

/* No client is in before the node has heard of it, also when it was before. */
static bool
may_lock(const struct fx *fx, unsigned node)
{
	const struct fx_event *e;

	STAILQ_FOREACH(e, &fx->node[node].events, entry)
		if (!e->view && e->ev.type == LSE_GONE)
			return false;
	return (fx->node[node].member || fx->node[node].cut) &&
	    !TAILQ_EMPTY(&fx->node[node].d->spaces);
}

static void
random_op(struct fx *fx)
{
	struct fx_lock *l = any_lock(fx);
	unsigned node = 1 + (unsigned)rng_below(&fx->rng, FX_NODES);

	switch (rng_below(&fx->rng, 8)) {
	case 0:
	case 1:
	case 2:
		if (may_lock(fx, node))
			new_lock(fx, node);
		break;
	case 3:
	case 4:
	case 5:
		if (l != NULL && !l->pending)
			convert(fx, l);
		break;
	case 6:
		if (l != NULL && (!l->pending || rng_below(&fx->rng, 4) == 0))
			unlock(fx, l);
		break;
	default:
		if (l != NULL && l->pending && !l->unlocking)
			fx_cancel(fx, l);
		break;
	}
}

static unsigned
nodes_up(const struct fx *fx)
{
	unsigned i, n = 0;

	for (i = 1; i <= FX_NODES; i++)
		n += fx->node[i].up;
	return n;
}

/* Ends a program, or all of a node, which leaves. */
static void
end_programs(struct fx *fx, unsigned node, uint64_t client)
{
	const struct fx_lock *l;
	unsigned i;

	for (i = 0; i < FX_LOCKS; i++) {
		l = &fx->locks[i];
		if (l->used && l->node == node &&
		    (client == 0 || l->client == client) &&
		    (l->pending || l->held >= DLM_PW))
			lvb[l->res].torn = 2;
	}
	if (client != 0) {
		fx_client_gone(fx, node, client);
		return;
	}
	writers_die(fx, node);
	fx_leave(fx, node);
}

static void
random_leave(struct fx *fx)
{
	unsigned node = 1 + (unsigned)rng_below(&fx->rng, FX_NODES);

	if (!fx->node[node].up)
		fx_up(fx, node);
	else if (!fx->node[node].member)
		fx_join(fx, node);
	else if (rng_below(&fx->rng, 3) == 0)
		end_programs(fx, node, 1 + rng_below(&fx->rng, CLIENTS));
	else
		end_programs(fx, node, 0);
}

static void
random_nap(struct fx *fx)
{
	unsigned node = 1 + (unsigned)rng_below(&fx->rng, FX_NODES);

	if (rng_below(&fx->rng, 2) == 0)
		fx_freeze(fx, node, true);
	else
		fx_thaw(fx);
}

static void
random_change(struct fx *fx)
{
	unsigned node = 1 + (unsigned)rng_below(&fx->rng, FX_NODES);

	switch (rng_below(&fx->rng, 11)) {
	case 0:
	case 1:
		/* The number of a node that is not fenced is not back. */
		if (!fx->node[node].up && fx->fenced)
			fx_up(fx, node);
		else if (fx->node[node].up && !fx->node[node].member)
			fx_join(fx, node);
		break;
	case 2:
	case 3:
		if (fx->node[node].up && nodes_up(fx) > 1) {
			writers_die(fx, node);
			fx_kill(fx, node);
		}
		break;
	case 4:
		fx_recover(fx);
		break;
	case 5:
		if (fx->node[node].member) {
			writers_die(fx, node);
			fx_leave(fx, node);
		}
		break;
	case 6:
	case 7:
	case 8:
	case 9:
		random_nap(fx);
		break;
	default:
		if (fx->node[node].up)
			fx_client_gone(fx, node,
			    1 + rng_below(&fx->rng, CLIENTS));
		break;
	}
}

/* The locks of lost nodes count as abandoned only from the fence on. */
static void
fence(struct fx *fx)
{
	unsigned node;

	for (node = 1; fx->early_runs && node <= FX_NODES; node++)
		if (!fx->node[node].up || fx->node[node].cut)
			writers_die(fx, node);
	fx_fence(fx);
}

static unsigned
count_members(const struct fx *fx)
{
	unsigned i, n = 0;

	for (i = 1; i <= FX_NODES; i++)
		n += fx->node[i].member;
	return n;
}

/* Mostly losses of a running lockspace, so that they begin early epochs. */
static void
random_loss(struct fx *fx)
{
	unsigned node = 1 + (unsigned)rng_below(&fx->rng, FX_NODES);
	unsigned what = (unsigned)rng_below(&fx->rng, 16);
	const struct fx_node *fn = &fx->node[node];

	if (!fn->member) {
		if (!fn->up && fx->fenced)
			fx_up(fx, node);
		else if (fn->up && !fn->cut && !fx->early)
			fx_join(fx, node);
	} else if (what < 8) {
		if (count_members(fx) < 2 ||
		    (what > 1 && (fx->stage != LSS_RUN || fx->early)))
			return;
		if (what == 7)
			fx_kill(fx, node);
		else
			fx_cut_off(fx, node);
	} else if (what < 11) {
		/* A view may gain or lose the feature. */
		if (what == 10 && !fx->early)
			fx->claimers ^= 1U << node;
		fx_recover(fx);
	} else if (what == 11 && count_members(fx) > 1) {
		writers_die(fx, node);
		fx_leave(fx, node);
	} else if (what == 12) {
		fx_client_gone(fx, node, 1 + rng_below(&fx->rng, CLIENTS));
	} else {
		random_nap(fx);
	}
}

/* At rest, each waiter is blocked, and its blockers have had a callback. */
static void
check_rest(struct fx *fx)
{
	struct fx_lock *p, *h;
	unsigned i, j;
	bool blocked;

	for (i = 0; i < FX_LOCKS; i++) {
		p = &fx->locks[i];
		if (!p->used || !p->pending)
			continue;
		ATF_REQUIRE_MSG(!p->unlocking, "an unlock has no end");
		blocked = false;
		for (j = 0; j < FX_LOCKS; j++) {
			h = &fx->locks[j];
			if (!h->used || h == p || h->res != p->res)
				continue;
			if (h->pending) {
				blocked = true;
				continue;
			}
			if (dlm_compat(h->held, p->asked))
				continue;
			blocked = true;
			ATF_REQUIRE_MSG(!dlm_compat(h->held, h->told),
			    "res%u: node %u holds %s, node %u waits for %s, "
			    "and the holder was told %s",
			    h->res, h->node, dlm_mode_name(h->held), p->node,
			    dlm_mode_name(p->asked), dlm_mode_name(h->told));
		}
		ATF_REQUIRE_MSG(blocked,
		    "res%u: node %u waits for %s, but no lock conflicts",
		    p->res, p->node, dlm_mode_name(p->asked));
	}
}

static bool
needs_absent(const struct fx *fx, const struct fx_lock *l)
{
	const struct dlm_ls *spaces[FX_NODES];
	unsigned i, n = 0;
	char name[16];

	for (i = 1; i <= FX_NODES; i++)
		if (fx->node[i].member)
			spaces[n++] = TAILQ_FIRST(&fx->node[i].d->spaces);
	fx_name(l->res, name);
	return oracle_needs_absent(spaces, n, name, l->asked);
}

/* The master may queue this operation even behind an absent member's lock. */
static bool
is_queued_anyway(const struct fx_lock *l)
{
	if (l->before == DLM_IV)
		return (l->flags & (DLM_F_ALTPR | DLM_F_ALTCW)) != 0;
	return (l->flags & DLM_F_CONVDEADLK) != 0 || l->asked == l->before ||
	    dlm_middle(l->before, l->asked);
}

/* At rest in an early run, an operation waits only for a reason. */
static void
check_early_rest(const struct fx *fx, const struct fx_lock *p)
{
	const struct fx_lock *h;

	ATF_REQUIRE_MSG(!p->unlocking, "live-early: an unlock waits");
	if (needs_absent(fx, p)) {
		ATF_REQUIRE_MSG(p->client != 1 || is_queued_anyway(p),
		    "live-early: res%u: node %u gets no EHOSTDOWN", p->res,
		    p->node);
		return;
	}
	for (h = fx->locks; h < &fx->locks[FX_LOCKS]; h++) {
		if (!h->used || h == p || h->res != p->res ||
		    !fx->node[h->node].member)
			continue;
		if (!dlm_compat(h->pending ? h->before : h->held, p->asked) ||
		    (h->pending &&
			(is_queued_anyway(h) || !needs_absent(fx, h))))
			return;
	}
	atf_tc_fail("live-early: res%u: node %u waits for %s without a reason",
	    p->res, p->node, dlm_mode_name(p->asked));
}

static void
settle(struct fx *fx)
{
	forget_values(fx);
	while (fx_step(fx)) {
		forget_values(fx);
		fx_check(fx);
	}
}

static void
settle_early(struct fx *fx)
{
	const struct fx_lock *l;

	fx_thaw(fx);
	settle(fx);
	for (l = fx->locks; l < &fx->locks[FX_LOCKS]; l++)
		if (l->used && l->pending && fx->node[l->node].member)
			check_early_rest(fx, l);
}

/* All clients release their locks until none is left. */
static void
wind_down(struct fx *fx)
{
	unsigned i, rounds;
	bool any = true;

	for (rounds = 0; any && rounds < 1000; rounds++) {
		any = false;
		for (i = 0; i < FX_LOCKS; i++) {
			if (!fx->locks[i].used || fx->locks[i].pending)
				continue;
			any = true;
			unlock(fx, &fx->locks[i]);
		}
		settle(fx);
	}
	/* Two that wait for each other are ended by hand. */
	for (i = 0; i < FX_LOCKS; i++)
		if (fx->locks[i].used)
			unlock(fx, &fx->locks[i]);
	settle(fx);
	ATF_REQUIRE_EQ(0, count_locks(fx));
	fx_require_empty(fx);
}

static void
run(uint64_t seed, unsigned length, unsigned changes, enum random_kind kind)
{
	static void (*const change[])(struct fx *) = {
		[RANDOM_CHANGES] = random_change,
		[RANDOM_NAPS] = random_nap,
		[RANDOM_LEAVES] = random_leave,
		[RANDOM_EARLY] = random_loss,
	};
	bool early = kind == RANDOM_EARLY;
	struct fx fx;
	unsigned i, k;

	memset(lvb, 0, sizeof(lvb));
	orderly = kind == RANDOM_LEAVES;
	/* With few locks, resources lose their masters and get new ones. */
	resources = early ? 2 + seed % (RES - 1) : 4;
	locks_max = early ? 8 + seed % 5 * 8 : FX_LOCKS / 2;
	fx_init(&fx, 3);
	fx.early_runs = early;
	if (early && seed % 7 != 0) {
		fx.claimers = ~0U;
		fx_recover(&fx);
	}
	fx_seed(&fx, seed);
	fx.on_ast = on_ast;
	/* Joins leave the directory alone, or do not. */
	fx_move(&fx, seed % 2 * DLM_NAMES_MOVED);
	if (seed % 3 != 0)
		fx_small(&fx, (unsigned)(seed % 3));
	fx.trace = getenv("TRACE") != NULL;
	for (i = 0; i < length; i++) {
		if (changes != 0 && rng_below(&fx.rng, changes) == 0)
			change[kind](&fx);
		else
			random_op(&fx);
		forget_values(&fx);
		for (k = (unsigned)rng_below(&fx.rng, 12); k > 0; k--) {
			if (!fx_step(&fx))
				break;
			forget_values(&fx);
			fx_check(&fx);
		}
		if (fx.early && rng_below(&fx.rng, 20) == 0)
			settle_early(&fx);
		if (!fx.fenced && rng_below(&fx.rng, fx.early ? 60 : 20) == 0)
			fence(&fx);
		if (i % 200 == 199) {
			fence(&fx);
			fx_thaw(&fx);
			settle(&fx);
			/* The fence may have let a stage begin only now. */
			check_rest(&fx);
			forget_values(&fx);
			for (k = 0; k < RES; k++)
				lvb[k].torn = lvb[k].torn != 0;
		}
	}
	fence(&fx);
	fx_thaw(&fx);
	settle(&fx);
	check_rest(&fx);
	wind_down(&fx);
	fx_free(&fx);
}

static uint64_t
env_number(const char *name, uint64_t otherwise)
{
	const char *s = getenv(name);

	return s == NULL ? otherwise : strtoull(s, NULL, 10);
}

void
random_runs(unsigned changes, uint64_t count, enum random_kind kind)
{
	uint64_t seed = env_number("SEED", 0), n = env_number("COUNT", count);

	for (; n > 0; n--, seed++) {
		fprintf(stderr, "seed %llu\n", (unsigned long long)seed);
		run(seed, 600, changes, kind);
	}
}
