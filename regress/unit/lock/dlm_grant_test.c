/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests the master's queues against a reference model, which walks whole lists
 * and compares each lock with every other.  Both get the same random
 * operations, with all modes and flags, and must produce the same completions
 * in the same order, the same callbacks and the same queues.
 *
 * Both suppress repeated callbacks, as the kernel's dlm does: a holder is
 * notified of a mode once, until its next grant.
 *
 * Also tests that the work of an operation, or of one call in a recovery, does
 * not depend on the number of holders and waiters.
 */

#include <errno.h>
#include <stdio.h>

#include <atf-c.h>

#include "regress/rig/core/dlm_fixture.h"
#include "ipc/proto.h"

#define LOCKS 12

/* The reference model. */

struct plain {
	TAILQ_ENTRY(plain) entry;
	int at; /* AT_COPY: in no list */
	int gr, rq;
	uint32_t flags;
	unsigned sbflags;
	int highbast;
	int told; /* highest mode notified since its last grant */
	unsigned basts;
};

TAILQ_HEAD(plain_list, plain);

struct said {
	unsigned lock;
	int status, mode;
	unsigned sbflags;
};

static struct plain plain[LOCKS];
static struct plain_list queue[AT_MAX];
static struct said expected[4 * LOCKS], seen[4 * LOCKS];
static unsigned nexpected, nseen;

static void
p_move(struct plain *p, int at, bool head)
{
	if (p->at != AT_COPY)
		TAILQ_REMOVE(&queue[p->at], p, entry);
	p->at = at;
	if (at == AT_COPY)
		return;
	if (head)
		TAILQ_INSERT_HEAD(&queue[at], p, entry);
	else
		TAILQ_INSERT_TAIL(&queue[at], p, entry);
}

static void
p_complete(const struct plain *p, int status)
{
	expected[nexpected++] = (struct said){ (unsigned)(p - plain), status,
		MAX(p->gr, 0), p->sbflags };
}

static void
p_bast(struct plain *p, int mode)
{
	if (dlm_compat(p->gr, mode) || p->told >= mode)
		return;
	p->told = mode;
	p->basts++;
}

static bool
p_conflict(int at, const struct plain *p)
{
	const struct plain *o;

	TAILQ_FOREACH(o, &queue[at], entry)
		if (o != p && !dlm_compat(o->gr, p->rq))
			return true;
	return false;
}

static bool
p_order(const struct plain *p, bool now)
{
	bool convert = p->gr != DLM_IV;

	if (p->flags & DLM_F_EXPEDITE)
		return true;
	if (p_conflict(AT_GRANTED, p) || p_conflict(AT_CONVERT, p))
		return false;
	if (now && convert)
		return (p->flags & DLM_F_QUECVT) == 0 ||
		    TAILQ_EMPTY(&queue[AT_CONVERT]);
	if (p->flags & DLM_F_NOORDER)
		return true;
	if (convert)
		return TAILQ_FIRST(&queue[AT_CONVERT]) == p;
	if (!TAILQ_EMPTY(&queue[AT_CONVERT]))
		return false;
	return now ? TAILQ_EMPTY(&queue[AT_WAIT]) :
		     TAILQ_FIRST(&queue[AT_WAIT]) == p;
}

static bool
p_deadlocked(const struct plain *p)
{
	const struct plain *o;
	bool behind = false;

	TAILQ_FOREACH(o, &queue[AT_CONVERT], entry) {
		if (o == p)
			behind = true;
		else if (!dlm_compat(p->gr, o->rq) &&
		    (!behind || !dlm_compat(o->gr, p->rq)))
			return true;
	}
	return false;
}

static bool
p_possible(struct plain *p, bool now, bool *deadlock)
{
	int asked = p->rq, alt = DLM_IV;

	*deadlock = false;
	if (p_order(p, now))
		return true;
	if (p->gr != DLM_IV && (p->flags & DLM_F_NOQUEUE) == 0 &&
	    p_deadlocked(p)) {
		*deadlock = (p->flags & DLM_F_CONVDEADLK) == 0;
		if (!*deadlock) {
			p->gr = DLM_NL;
			p->sbflags |= DLM_SBF_DEMOTED;
		}
		return false;
	}
	if (asked != DLM_PR && (p->flags & DLM_F_ALTPR))
		alt = DLM_PR;
	else if (asked != DLM_CW && (p->flags & DLM_F_ALTCW))
		alt = DLM_CW;
	p->rq = alt;
	if (alt != DLM_IV && p_order(p, now)) {
		p->sbflags |= DLM_SBF_ALTMODE;
		return true;
	}
	p->rq = asked;
	return false;
}

static void
p_grant(struct plain *p)
{
	p_move(p, AT_GRANTED, false);
	p->gr = p->rq;
	p->rq = DLM_IV;
	p->highbast = p->told = DLM_NL;
	p_complete(p, 0);
}

static int high;
static bool cw;

static void
p_blocked(const struct plain *p)
{
	high = MAX(high, p->rq);
	cw = cw || p->rq == DLM_CW;
}

static void
p_convert_pass(void)
{
	struct plain *p, *next;
	bool again, deadlock;
	int gr;

	do {
		again = cw = false;
		high = DLM_IV;
		TAILQ_FOREACH_SAFE(p, &queue[AT_CONVERT], entry, next) {
			gr = p->gr;
			if (p_possible(p, false, &deadlock)) {
				p_grant(p);
				again = true;
				continue;
			}
			again = again || p->gr != gr;
			if (deadlock && (p->flags & DLM_F_NODLCKWT) != 0 &&
			    p->highbast < p->rq) {
				p->highbast = p->rq;
				p_bast(p, p->rq);
			}
			p_blocked(p);
		}
	} while (again);
}

static void
p_pass(void)
{
	struct plain *p, *next;
	bool deadlock;

	p_convert_pass();
	TAILQ_FOREACH_SAFE(p, &queue[AT_WAIT], entry, next) {
		if (p_possible(p, false, &deadlock))
			p_grant(p);
		else
			p_blocked(p);
	}
	if (high == DLM_IV)
		return;
	TAILQ_FOREACH(p, &queue[AT_GRANTED], entry) {
		if (p->gr == DLM_PR && cw ?
			p->highbast == DLM_EX :
			p->highbast >= high || dlm_compat(p->gr, high))
			continue;
		p->highbast = high;
		p_bast(p,
		    cw && high == DLM_PR && p->gr == DLM_PR ? DLM_CW : high);
	}
}

static void
p_basts(int at, const struct plain *skip, int mode)
{
	struct plain *p;

	TAILQ_FOREACH(p, &queue[at], entry) {
		if (p == skip || dlm_compat(p->gr, mode))
			continue;
		if (dlm_middle(p->gr, mode) ? p->highbast == DLM_EX :
					      p->highbast >= mode)
			continue;
		p->highbast = mode;
		p_bast(p, mode);
	}
}

/* Handles a request that cannot be granted now. */
static void
p_refused(struct plain *p, int at)
{
	if ((p->flags & DLM_F_NOQUEUE) == 0) {
		p_move(p, at, (p->flags & DLM_F_HEADQUE) != 0);
		p_basts(AT_GRANTED, p, p->rq);
		if ((p->flags & DLM_F_HEADQUE) != 0 ||
		    (p->sbflags & DLM_SBF_DEMOTED) != 0)
			p_pass();
		return;
	}
	if (p->flags & DLM_F_NOQUEUEBAST) {
		p_basts(AT_GRANTED, p, p->rq);
		p_basts(AT_CONVERT, p, p->rq);
	}
	p->rq = DLM_IV;
	p_complete(p, EAGAIN);
}

static void
p_request(struct plain *p, int mode, uint32_t flags)
{
	bool deadlock;

	memset(p, 0, sizeof(*p));
	p->gr = DLM_IV;
	p->rq = mode;
	p->flags = flags;
	if (!p_possible(p, true, &deadlock)) {
		p_refused(p, AT_WAIT);
		return;
	}
	p_grant(p);
	if (!TAILQ_EMPTY(&queue[AT_CONVERT]) || !TAILQ_EMPTY(&queue[AT_WAIT]))
		p_pass();
}

static void
p_convert(struct plain *p, int mode, uint32_t flags)
{
	bool deadlock;

	p->rq = mode;
	p->flags = flags;
	p->sbflags = 0;
	if (p_possible(p, true, &deadlock)) {
		p_grant(p);
		p_pass();
		return;
	}
	if (deadlock && (flags & DLM_F_NODLCKWT) == 0) {
		p->rq = DLM_IV;
		p_complete(p, EDEADLK);
		return;
	}
	if (p->sbflags & DLM_SBF_DEMOTED) {
		p_convert_pass();
		if (p_order(p, true)) {
			p_grant(p);
			p_pass();
			return;
		}
	}
	p_refused(p, AT_CONVERT);
}

static void
p_unlock(struct plain *p)
{
	p_move(p, AT_COPY, false);
	p->gr = p->rq = DLM_IV;
	p_complete(p, 0);
	p_pass();
}

static void
p_cancel(struct plain *p)
{
	p->rq = DLM_IV;
	p_move(p, p->at == AT_CONVERT ? AT_GRANTED : AT_COPY, false);
	p_complete(p, ECANCELED);
	p_pass();
}

/* Comparison of the model and the dlm. */

static struct fx_lock *locks[LOCKS];
static unsigned basts[LOCKS];

static void
on_ast(struct fx *fx, struct fx_lock *l)
{
	unsigned i;

	/* A new lock may complete before fx_lock() has returned it. */
	for (i = 0; i < LOCKS && locks[i] != l; i++)
		continue;
	seen[nseen++] = (struct said){ i, l->status, l->mode, l->sbflags };
}

static uint32_t
some_flags(struct fx *fx)
{
	uint32_t of = DLM_F_NOQUEUE | DLM_F_QUECVT | DLM_F_CONVDEADLK |
	    DLM_F_NODLCKWT | DLM_F_NODLCKBLK | DLM_F_EXPEDITE |
	    DLM_F_NOQUEUEBAST | DLM_F_HEADQUE | DLM_F_NOORDER | DLM_F_ALTPR |
	    DLM_F_ALTCW;
	unsigned n = (unsigned)rng_below(&fx->rng, 4);

	for (; n > 0; n--)
		of &= (uint32_t)rng_u64(&fx->rng);
	return of;
}

/* Applies a random operation to lock i, if it is valid in that state. */
static void
operate(struct fx *fx, unsigned i)
{
	struct plain *p = &plain[i];
	int mode = (int)rng_below(&fx->rng, 6);
	uint32_t flags = some_flags(fx);

	if (locks[i] == NULL) {
		if (dlm_check_lock(mode, flags) != 0)
			return;
		p_request(p, mode, flags);
		locks[i] = fx_lock(fx, 1, i + 1, 0, mode, flags);
		basts[i] = 0;
	} else if (rng_below(&fx->rng, 5) == 0) {
		p_unlock(p);
		fx_unlock(fx, locks[i], 0, NULL);
	} else if (!locks[i]->pending) {
		if (dlm_check_convert(p->gr, mode, flags) != 0)
			return;
		p_convert(p, mode, flags);
		fx_convert(fx, locks[i], mode, flags, NULL);
	} else if (rng_below(&fx->rng, 3) == 0) {
		p_cancel(p);
		fx_cancel(fx, locks[i]);
	}
}

static void
compare_queue(const struct fx *fx, enum lock_at at, const char *where)
{
	const struct dlm_ls *ls = TAILQ_FIRST(&fx->node[1].d->spaces);
	const struct rsb *r = rsb_find(ls, (const uint8_t *)"res0", 4);
	const struct lock *lk = r == NULL ? NULL : TAILQ_FIRST(&r->q[at]);
	const struct plain *p;

	TAILQ_FOREACH(p, &queue[at], entry) {
		ATF_REQUIRE_MSG(lk != NULL &&
			lk->lkid == locks[p - plain]->lkid && lk->gr == p->gr,
		    "%s: the queue has another order", where);
		lk = TAILQ_NEXT(lk, queue);
	}
	ATF_REQUIRE_MSG(lk == NULL, "%s: the queue is longer", where);
}

static void
compare(const struct fx *fx, unsigned i, const char *where)
{
	unsigned k;

	ATF_REQUIRE_EQ_MSG(nexpected, nseen, "%s: %u completions, not %u",
	    where, nseen, nexpected);
	for (k = 0; k < nseen; k++) {
		if (seen[k].lock == LOCKS)
			seen[k].lock = i;
		ATF_REQUIRE_MSG(memcmp(&seen[k], &expected[k],
				    sizeof(seen[k])) == 0,
		    "%s: %u: lock %u: %d %s %#x, not lock %u: %d %s %#x", where,
		    k, seen[k].lock, seen[k].status,
		    dlm_mode_name(seen[k].mode), seen[k].sbflags,
		    expected[k].lock, expected[k].status,
		    dlm_mode_name(expected[k].mode), expected[k].sbflags);
	}
	nseen = nexpected = 0;
	for (k = 0; k < LOCKS; k++) {
		if (locks[k] == NULL)
			continue;
		ATF_REQUIRE_EQ_MSG(plain[k].basts, locks[k]->basts,
		    "%s: lock %u got %u callbacks, not %u", where, k,
		    locks[k]->basts, plain[k].basts);
		ATF_REQUIRE(plain[k].told <= DLM_NL || plain[k].basts == 0 ||
		    plain[k].told == locks[k]->bast);
		if (!locks[k]->used)
			locks[k] = NULL;
	}
	compare_queue(fx, AT_CONVERT, where);
	compare_queue(fx, AT_WAIT, where);
}

static void
run_seed(uint64_t seed)
{
	unsigned i, step;
	char where[64];
	struct fx fx;

	memset(locks, 0, sizeof(locks));
	memset(plain, 0, sizeof(plain));
	for (i = 0; i < AT_MAX; i++)
		TAILQ_INIT(&queue[i]);
	nseen = nexpected = 0;
	fx_init(&fx, 1);
	fx_seed(&fx, seed);
	fx.on_ast = on_ast;
	fx.trace = getenv("TRACE") != NULL;
	for (step = 0; step < 150; step++) {
		snprintf(where, sizeof(where), "seed %llu, step %u",
		    (unsigned long long)seed, step);
		i = (unsigned)rng_below(&fx.rng, LOCKS);
		operate(&fx, i);
		compare(&fx, i, where);
		dlm_check(fx.node[1].d);
	}
	fx_free(&fx);
}

ATF_TC_WITHOUT_HEAD(plain_rules);
ATF_TC_BODY(plain_rules, tc)
{
	const char *s = getenv("SEED"), *n = getenv("COUNT");
	uint64_t seed = s == NULL ? 0 : strtoull(s, NULL, 10);
	uint64_t count = n == NULL ? 3000 : strtoull(n, NULL, 10);

	for (; count > 0; count--, seed++)
		run_seed(seed);
}

/* Many locks on one resource. */

static void
crowd_init(struct fx *fx, unsigned nodes)
{
	fx_init(fx, nodes);
	fx->bulk = true;
}

/* Returns the locks that the master visited since the last call, over n. */
static uint64_t
visited(struct fx *fx, unsigned n)
{
	uint64_t each = fx->node[1].d->looked / n;

	fx->node[1].d->looked = 0;
	return each;
}

/* Runs to completion, and checks that no call does too much work. */
static void
in_steps(struct fx *fx)
{
	uint64_t said = fx->bulk_asts + fx->bulk_basts + fx->messages, now;

	while (fx_step(fx)) {
		now = fx->bulk_asts + fx->bulk_basts + fx->messages;
		ATF_REQUIRE_MSG(now - said <= DLM_STEP + 1,
		    "%llu completions, callbacks and messages in one call",
		    (unsigned long long)(now - said));
		said = now;
	}
}

#define FEW 100

/*
 * Checks that an operation costs no more with n holders, n conversions and n
 * waiters than with a few.
 */
static void
beside(unsigned n)
{
	struct fx fx;
	unsigned i;

	crowd_init(&fx, 1);
	fx_crowd(&fx, 1, 1, M_LOCK, 0, n, DLM_PR);
	fx_crowd(&fx, 1, 2, M_LOCK, 0, FEW, DLM_PR);
	ATF_CHECK(visited(&fx, n) <= 2);
	/* The first waiter notifies all holders; later waiters notify none. */
	fx_crowd(&fx, 1, 3, M_LOCK, 0, 1, DLM_EX);
	in_steps(&fx);
	ATF_CHECK_EQ(n + FEW, fx.bulk_basts);
	ATF_CHECK_MSG(visited(&fx, n + FEW) <= 3, "to notify %u holders", n);
	fx_crowd(&fx, 1, 3, M_LOCK, 1, n, DLM_EX);
	ATF_CHECK(visited(&fx, n) <= 2);
	for (i = 0; i < FEW; i++) {
		fx_crowd(&fx, 1, 2, M_CONVERT, i, 1, DLM_NL);
		fx_crowd(&fx, 1, 2, M_CONVERT, i, 1, DLM_PR);
		fx_crowd(&fx, 1, 2, M_UNLOCK, i, 1, 0);
	}
	ATF_CHECK_MSG(visited(&fx, FEW) <= 20, "beside %u holders", n);
	in_steps(&fx);
	fx_crowd(&fx, 1, 1, M_CONVERT, 0, n - 1, DLM_NL);
	fx_crowd(&fx, 1, 1, M_CONVERT, 0, n - 1, DLM_CW);
	ATF_CHECK_MSG(visited(&fx, n) <= 20, "with %u conversions", n);
	in_steps(&fx);
	for (i = 1; i <= 3; i++) {
		fx_client_gone(&fx, 1, i);
		in_steps(&fx);
	}
	ATF_CHECK_MSG(visited(&fx, n) <= 30, "at the end of %u", n);
	fx_require_empty(&fx);
	fx_free(&fx);
}

ATF_TC_WITHOUT_HEAD(crowds);
ATF_TC_BODY(crowds, tc)
{
	beside(FEW);
	beside(100000);
}

/* A local or remote program exits while all its locks wait to convert to EX. */
static void
all_convert(unsigned node)
{
	struct fx fx;

	crowd_init(&fx, 2);
	fx_crowd(&fx, 1, 1, M_LOCK, 0, 1, DLM_NL);
	fx_crowd(&fx, node, 2, M_LOCK, 0, 2000, DLM_NL);
	in_steps(&fx);
	fx_crowd(&fx, 1, 1, M_CONVERT, 0, 1, DLM_EX);
	fx_crowd(&fx, node, 2, M_CONVERT, 0, 2000, DLM_EX);
	in_steps(&fx);
	ATF_CHECK_EQ(2002, fx.bulk_asts);
	fx_client_gone(&fx, node, 2);
	in_steps(&fx);
	ATF_CHECK(visited(&fx, 2000) <= 20);
	fx_client_gone(&fx, 1, 1);
	in_steps(&fx);
	fx_require_empty(&fx);
	fx_free(&fx);
}

ATF_TC_WITHOUT_HEAD(conversions_end);
ATF_TC_BODY(conversions_end, tc)
{
	all_convert(1);
	all_convert(2);
}

/* One unlock grants all waiters, in steps; a new request meanwhile waits. */
static void
all_wait(unsigned node, unsigned n)
{
	struct fx fx;

	crowd_init(&fx, 2);
	fx_crowd(&fx, 1, 1, M_LOCK, 0, 1, DLM_EX);
	in_steps(&fx);
	fx_crowd(&fx, node, 2, M_LOCK, 0, n, DLM_PR);
	in_steps(&fx);
	ATF_CHECK_EQ(1, fx.bulk_asts);
	fx_crowd(&fx, 1, 1, M_UNLOCK, 0, 1, 0);
	fx_crowd(&fx, 1, 1, M_LOCK, 1, 1, DLM_EX);
	in_steps(&fx);
	ATF_CHECK_EQ(n + 2, fx.bulk_asts);
	ATF_CHECK_EQ(n + 1, fx.bulk_basts);
	ATF_CHECK(visited(&fx, n) <= 20);
	fx_client_gone(&fx, node, 2);
	in_steps(&fx);
	ATF_CHECK_EQ(n + 3, fx.bulk_asts);
	fx_client_gone(&fx, 1, 1);
	in_steps(&fx);
	fx_require_empty(&fx);
	fx_free(&fx);
}

ATF_TC_WITHOUT_HEAD(grants_in_steps);
ATF_TC_BODY(grants_in_steps, tc)
{
	all_wait(1, 100000);
	all_wait(2, 100000);
}

static uint64_t
all_visited(const struct fx *fx)
{
	uint64_t n = 0;
	unsigned i;

	for (i = 1; i <= 3; i++)
		n += fx->node[i].up ? fx->node[i].d->looked : 0;
	return n;
}

/*
 * A node fails while the others each have n locks on one resource.  The locks
 * visited per call are bounded, as they are with many resources.
 */
static void
recovers(unsigned dies, unsigned n)
{
	uint64_t before, most = 0;
	struct fx fx;
	unsigned i;
	bool more;

	crowd_init(&fx, 3);
	fx_crowd(&fx, 1, 1, M_LOCK, 0, 1, DLM_CR);
	for (i = 2; i <= 3; i++)
		fx_crowd(&fx, i, 1, M_LOCK, 0, n, DLM_CR);
	in_steps(&fx);
	fx_kill(&fx, dies);
	fx_fence(&fx);
	do {
		before = all_visited(&fx);
		more = fx_step(&fx);
		most = MAX(most, all_visited(&fx) - before);
	} while (more);
	fx_check(&fx);
	/* Skipping a lock counts as a sixteenth of a unit of work. */
	ATF_CHECK_MSG(most <= 16 * DLM_STEP + 16,
	    "%llu locks in one call after the death of node %u",
	    (unsigned long long)most, dies);
	/* All locks have survived: an EX request notifies each holder. */
	fx.bulk_basts = 0;
	i = dies == 3 ? 2 : 3;
	fx_crowd(&fx, i, 2, M_LOCK, 0, 1, DLM_EX);
	in_steps(&fx);
	ATF_CHECK_EQ(dies == 1 ? 2 * n : n + 1, fx.bulk_basts);
	for (i = 1; i <= 3; i++) {
		if (!fx.node[i].up)
			continue;
		fx_client_gone(&fx, i, 1);
		fx_client_gone(&fx, i, 2);
	}
	fx_drain(&fx);
	fx_require_empty(&fx);
	fx_free(&fx);
}

ATF_TC_WITHOUT_HEAD(recovery_in_steps);
ATF_TC_BODY(recovery_in_steps, tc)
{
	recovers(1, 100000);
	recovers(3, 100000);
}

/*
 * In a new epoch, holders must be notified of waiters again, because earlier
 * callbacks may be lost.  While the master scans them in steps, one holder
 * cancels its conversion and so moves to the part that was already scanned.
 */
static void
cancel_during_scan(unsigned others)
{
	struct fx_lock *holder, *x;
	struct fx fx;

	fx_init(&fx, 3);
	holder = fx_lock(&fx, 1, 1, 0, DLM_PR, 0);
	while (others-- > 0)
		fx_lock(&fx, 1, 2, 0, DLM_NL, 0);
	fx_drain(&fx);
	x = fx_lock(&fx, 2, 1, 0, DLM_PR, 0);
	fx_drain(&fx);
	ATF_REQUIRE(holder->asts == 1 && x->asts == 1);
	fx_lock(&fx, 3, 1, 0, DLM_EX, 0);
	while (holder->basts == 0)
		ATF_REQUIRE(fx_step(&fx));
	fx_convert(&fx, x, DLM_EX, 0, NULL);
	fx_give(&fx, 1, 2);
	fx_recover(&fx);
	fx_give(&fx, 2, FX_EVENT);
	ATF_REQUIRE_EQ(0, x->basts);
	fx_cancel(&fx, x);
	fx_small(&fx, 1);
	fx_drain(&fx);
	ATF_REQUIRE(x->asts == 2 && x->status == ECANCELED);
	ATF_CHECK_MSG(x->told == DLM_EX,
	    "the blocking holder was notified of %s", dlm_mode_name(x->told));
	fx_free(&fx);
}

ATF_TC_WITHOUT_HEAD(notified_again);
ATF_TC_BODY(notified_again, tc)
{
	unsigned others;

	/* Let a step end at every position. */
	for (others = 0; others < 40; others++)
		cancel_during_scan(others);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, notified_again);
	ATF_TP_ADD_TC(tp, recovery_in_steps);
	ATF_TP_ADD_TC(tp, plain_rules);
	ATF_TP_ADD_TC(tp, crowds);
	ATF_TP_ADD_TC(tp, conversions_end);
	ATF_TP_ADD_TC(tp, grants_in_steps);
	return atf_no_error();
}
