/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that file locks (plock.h) are granted before a lost node's fence, and
 * never in conflict with a lock that a program on that node relies on.  The
 * total order is one list.  A lost node may be behind the survivors, or ahead
 * of them by agreed messages, and it keeps serving its programs.
 */

#include <atf-c.h>
#include <errno.h>

#include "core/common/rng.h"
#include "core/common/version.h"
#include "core/lock/plock.h"
#include "core/lock/range.h"
#include "core/order/order.h"
#include "ipc/deleg.h"
#include "ipc/proto.h"

#define NODES	 4
#define PROGRAMS 2 /* of a node; each is a client */
#define FILES	 2
#define BYTES	 4
#define LSID	 1
#define MESSAGES 8192
#define PENDING	 (-1)
#define SECOND	 UINT64_C(1000000)
#define NEW	 (FEATURES | FEATURE_EARLY)
#define OLD	 (FEATURES & ~FEATURE_EARLY)

enum mode {
	NONE,
	READ,
	WRITE
};

struct lspace {
	enum ls_stage stage;
	uint64_t epoch;
};

/* A program has one request at a time. */
struct program {
	struct inst *in;
	uint64_t client;
	int answer;
	uint16_t holder; /* the node that a test found */
	enum pl_type type;
	enum mode mode;
	unsigned file, start, end;
	uint8_t has[FILES][BYTES]; /* the modes that it relies on */
	uint8_t old[BYTES];	   /* the same before its request */
};

struct inst {
	struct lspace l;
	struct plock *p;
	struct bus bus;
	struct actions out;
	struct program programs[PROGRAMS];
	unsigned heard; /* ordered messages applied */
	bool lost;
};

static struct inst node[NODES + 1];
static struct note *order[MESSAGES];
static unsigned nordered, nsafe;
static unsigned stable; /* a node has delivered a safe message up to here */
static bool early;
static uint64_t seed;
static struct rng rng;

#define ID(in) ((uint16_t)((in)-node))

static struct program *const a = node[1].programs, *const a2 = a + 1;
static struct program *const b = node[2].programs;
static struct program *const x = node[3].programs;
static struct program *const y = node[4].programs;

enum ls_stage
lspace_stage(const struct lspace *l, uint32_t lsid, uint64_t epoch)
{
	return epoch == l->epoch ? l->stage : LSS_STOP;
}

bool
lspace_frozen(const struct lspace *l)
{
	return false;
}

/* Programs. */

static void
compare(const struct program *p, const struct program *o)
{
	for (unsigned i = 0; i < BYTES && o != p; i++)
		ATF_REQUIRE_MSG(p->has[p->file][i] + o->has[p->file][i] <=
			WRITE,
		    "seed %llu: clients %llu and %llu rely on byte %u",
		    (unsigned long long)seed, (unsigned long long)p->client,
		    (unsigned long long)o->client, i);
}

static void
answered(struct program *p, int error)
{
	ATF_REQUIRE_EQ(PENDING, p->answer);
	p->answer = error;
	if (p->type != PL_LOCK)
		return;
	if (error == 0)
		memset(&p->has[p->file][p->start], (int)p->mode,
		    p->end - p->start + 1);
	else
		memcpy(p->has[p->file], p->old, BYTES);
	for (struct inst *in = &node[1]; in <= &node[NODES]; in++)
		for (unsigned k = 0; k < PROGRAMS; k++)
			compare(p, &in->programs[k]);
}

static void
collect(struct inst *in)
{
	struct program *p;
	struct action *act;
	struct note *n;
	struct rbuf r;

	while ((n = bus_take(&in->bus)) != NULL) {
		if (n->type != NOTE_ORDER || in->lost) {
			free(n);
			continue;
		}
		ATF_REQUIRE(nordered < MESSAGES);
		n->node = ID(in);
		nsafe += n->order.kind == ORDER_SAFE;
		order[nordered++] = n;
	}
	while ((act = actions_take(&in->out)) != NULL) {
		p = &in->programs[act->msgid - 1];
		rbuf_init(&r, act->data, act->len);
		answered(p, (int)rbuf_u32(&r));
		(void)rbuf_u8(&r);
		p->holder = rbuf_u16(&r);
		free(act);
	}
	plock_check(in->p);
}

static void
request(struct program *p, uint32_t type, struct wbuf *w)
{
	struct note *n = calloc(1, sizeof(*n) + w->len);

	ATF_REQUIRE(n != NULL);
	n->client = p->client;
	n->msgtype = type;
	n->msgid = (uint32_t)(p - p->in->programs) + 1;
	n->len = w->len;
	memcpy(n->data, w->data, w->len);
	wbuf_free(w);
	plock_request(p->in->p, LSID, n, &p->in->bus);
	free(n);
	collect(p->in);
}

static struct deleg pages[NODES + 1];

/* The first client of a node decides locks in delegated files by itself. */
static bool
by_delegation(struct program *p)
{
	const struct deleg_key key = { p->client, LSID, false, p->file };
	const struct deleg_range want = { .exclusive = p->mode == WRITE,
		.start = p->start,
		.end = p->end };

	if (p != p->in->programs || p->type != PL_LOCK ||
	    deleg_apply(pages[ID(p->in)].table, &key, DELEG_LOCK, &want,
		NULL) == DELEG_ASK)
		return false;
	answered(p, 0);
	return true;
}

static void
ask(struct program *p, enum pl_type type, enum mode mode, bool wait,
    unsigned start, unsigned end)
{
	struct wbuf w;

	ATF_REQUIRE(p->answer != PENDING);
	p->answer = PENDING;
	p->type = type;
	p->mode = mode;
	p->start = start;
	p->end = end;
	memcpy(p->old, p->has[p->file], BYTES);
	for (unsigned i = start; i <= end && type != PL_TEST; i++)
		p->has[p->file][i] = MIN(p->has[p->file][i], mode);
	if (by_delegation(p))
		return;
	wbuf_init(&w, 64);
	wbuf_u32(&w, LSID);
	wbuf_u8(&w, (uint8_t)type);
	wbuf_u8(&w, RANGE_FCNTL);
	wbuf_u8(&w, (mode == WRITE ? PL_EXCLUSIVE : 0) | (wait ? PL_WAITS : 0));
	wbuf_u64(&w, p->file);
	wbuf_u64(&w, 0);
	wbuf_u32(&w, 1);
	wbuf_u64(&w, start);
	wbuf_u64(&w, end);
	request(p, M_PLOCK, &w);
}

static void
interrupt(struct program *p)
{
	struct wbuf w;

	wbuf_init(&w, 16);
	wbuf_u32(&w, LSID);
	wbuf_u32(&w, (uint32_t)(p - p->in->programs) + 1);
	request(p, M_PLOCK_CANCEL, &w);
}

/* The order and the lockspace. */

static void
deliver(struct inst *in, unsigned upto)
{
	struct note *n;

	while (!in->lost && in->heard < MIN(upto, nordered)) {
		n = order[in->heard++];
		if (n->order.kind == ORDER_SAFE)
			stable = MAX(stable, in->heard);
		ATF_REQUIRE(plock_ordered(in->p, n, &in->bus));
		collect(in);
	}
}

static void
settle(void)
{
	unsigned n;

	do {
		n = nordered;
		for (struct inst *in = &node[1]; in <= &node[NODES]; in++)
			deliver(in, MESSAGES);
	} while (n < nordered);
}

static void
event(struct inst *in, enum ls_event_type type, uint64_t client)
{
	struct ls_member members[NODES], lost[NODES];
	struct ls_event ev = { .type = type,
		.lsid = LSID,
		.epoch = in->l.epoch,
		.stage = in->l.stage,
		.members = members,
		.lost = lost,
		.early = early,
		.client = client,
		.client_lsid = LSID };
	const struct note n = { .type = NOTE_LS, .ls = &ev };

	for (struct inst *o = &node[1]; o <= &node[NODES]; o++) {
		if (o->lost)
			lost[ev.nlost++].node = ID(o);
		else
			members[ev.nmembers++].node = ID(o);
	}
	plock_note(in->p, &n, &in->bus);
	collect(in);
}

static void
stage(enum ls_stage s, enum ls_event_type type)
{
	for (struct inst *in = &node[1]; in <= &node[NODES]; in++) {
		if (in->lost)
			continue;
		in->l.stage = s;
		in->l.epoch += s == LSS_STOP;
		event(in, type, 0);
	}
	settle();
}

static void
run(void)
{
	stage(LSS_LOCKS, LSE_STAGE);
	stage(LSS_RUN, LSE_RUN);
}

/* The survivors deliver as little as the order allows, and stop. */
static void
view(uint64_t features, bool before_fence)
{
	const struct view v = { .primary = true, .features = features };
	const struct note n = { .type = NOTE_VIEW, .view = &v };
	unsigned cut = stable;

	for (struct inst *in = &node[1]; in <= &node[NODES]; in++)
		if (!in->lost)
			cut = MAX(cut, in->heard);
	for (struct inst *in = &node[1]; in <= &node[NODES]; in++) {
		deliver(in, cut);
		if (!in->lost)
			plock_note(in->p, &n, &in->bus);
	}
	early = before_fence;
	stage(LSS_STOP, LSE_STOP);
}

static void
lose(const struct program *p)
{
	p->in->lost = true;
	view(NEW, true);
	run();
}

static void
fence(void)
{
	for (struct inst *in = &node[1]; in <= &node[NODES]; in++)
		for (unsigned k = 0; k < PROGRAMS && in->lost; k++)
			memset(in->programs[k].has, 0, sizeof(a->has));
	view(NEW, false);
	run();
}

static void
leave(struct program *p)
{
	memset(p->has, 0, sizeof(p->has));
	p->answer = 0;
	event(p->in, LSE_DROP, p->client);
}

static void
pass(uint64_t us)
{
	for (struct inst *in = &node[1]; in <= &node[NODES]; in++) {
		in->bus.now += us;
		if (plock_deadline(in->p) <= in->bus.now)
			plock_timer(in->p, &in->bus);
		collect(in);
	}
}

static void
end(void)
{
	for (struct inst *in = &node[1]; in <= &node[NODES]; in++)
		plock_free(in->p);
	while (nordered > 0)
		free(order[--nordered]);
	memset(node, 0, sizeof(node));
	stable = 0;
}

static void
begin(uint64_t features)
{
	end();
	for (struct inst *in = &node[1]; in <= &node[NODES]; in++) {
		bus_init(&in->bus);
		actions_init(&in->out);
		in->bus.out = &in->out;
		in->bus.now = 1;
		in->p = plock_new(&in->l, ID(in), &pages[ID(in)]);
		ATF_REQUIRE(in->p != NULL);
		for (unsigned k = 0; k < PROGRAMS; k++)
			in->programs[k] = (struct program){ .in = in,
				.client = 10U * ID(in) + k };
		pages[ID(in)].client[0] = in->programs[0].client;
	}
	view(features, false);
	run();
}

/* Requests for one byte; each returns its answer once all nodes are idle. */

static int
settled(struct program *p, enum pl_type type, enum mode mode, bool wait,
    unsigned byte)
{
	ask(p, type, mode, wait, byte, byte);
	settle();
	return p->answer;
}

#define TRY(p, mode, byte)  settled(p, PL_LOCK, mode, false, byte)
#define WAIT(p, mode, byte) settled(p, PL_LOCK, mode, true, byte)
#define TEST(p, byte)	    settled(p, PL_TEST, WRITE, false, byte)
#define UNLOCK(p, byte)	    settled(p, PL_UNLOCK, NONE, false, byte)

/* Two nodes hold the last byte, so that no node can own the file. */
static void
share(void)
{
	for (unsigned i = 1; i <= 2; i++) {
		node[i].programs[1].file = node[i].programs[0].file;
		ATF_REQUIRE_EQ(0, TRY(&node[i].programs[1], READ, BYTES - 1));
	}
}

/* Locks the byte often enough for an intent. */
static void
busy(struct program *p, enum mode mode, unsigned byte)
{
	for (unsigned i = 0; i < 51; i++) {
		ATF_REQUIRE_EQ(0, TRY(p, mode, byte));
		ATF_REQUIRE_EQ(0, UNLOCK(p, byte));
	}
}

/* Test cases. */

ATF_TC_WITHOUT_HEAD(ranges_stay);
ATF_TC_BODY(ranges_stay, tc)
{
	begin(NEW);
	share();
	ATF_CHECK_EQ(0, TRY(x, WRITE, 0));
	ATF_CHECK_EQ(0, TRY(x, READ, 1));
	lose(x);
	ATF_CHECK_EQ(0, TRY(a, READ, 1));
	ATF_CHECK_EQ(0, TRY(a, WRITE, 2));
	ATF_CHECK_EQ(EAGAIN, TRY(a, READ, 0));
	ATF_CHECK_EQ(0, TEST(a, 0));
	ATF_CHECK_EQ(3, a->holder);
	ATF_CHECK_EQ(PENDING, WAIT(b, WRITE, 2));
	ATF_CHECK_EQ(0, plock_waiting_absent(node[2].p, LSID, true));
	ATF_CHECK_EQ(PENDING, WAIT(a, WRITE, 0));
	ATF_CHECK_EQ(1, plock_waiting_absent(node[1].p, LSID, true));
	interrupt(a);
	settle();
	ATF_CHECK_EQ(ECANCELED, a->answer);
	ATF_CHECK_EQ(PENDING, WAIT(a, WRITE, 0));
	fence();
	ATF_CHECK_EQ(0, a->answer);
	end();
}

/* The survivors do not know which bytes of an owned file are locked. */
ATF_TC_WITHOUT_HEAD(owned_file);
ATF_TC_BODY(owned_file, tc)
{
	begin(NEW);
	ATF_CHECK_EQ(0, TRY(x, READ, 0));
	lose(x);
	ATF_CHECK_EQ(0, TRY(x, WRITE, 1));
	ATF_CHECK_EQ(PENDING, TRY(a, READ, 1));
	ATF_CHECK_EQ(PENDING, TEST(b, 2));
	ATF_CHECK_EQ(1, plock_waiting_absent(node[2].p, LSID, false));
	/* Neither a close nor a signal waits. */
	ATF_CHECK_EQ(0, UNLOCK(a2, 1));
	interrupt(b);
	ATF_CHECK_EQ(ECANCELED, b->answer);
	/* The unlocks make a survivor the owner, but not a delegate. */
	ATF_CHECK_EQ(0, UNLOCK(y, 1));
	pass(2 * SECOND);
	ATF_CHECK_EQ(0, UNLOCK(y, 1));
	ATF_CHECK_EQ(0, UNLOCK(y, 1));
	ATF_CHECK_EQ(PENDING, TRY(y, READ, 1));
	b->file = 1;
	ATF_CHECK_EQ(0, TRY(b, WRITE, 1));
	fence();
	ATF_CHECK_EQ(0, a->answer);
	ATF_CHECK_EQ(0, y->answer);
	end();
}

/* Its owner publishes an idle file, but not one that its delegate uses. */
ATF_TC_WITHOUT_HEAD(idle_file);
ATF_TC_BODY(idle_file, tc)
{
	begin(NEW);
	ATF_CHECK_EQ(0, TRY(x, READ, 0));
	nsafe = nordered;
	for (unsigned i = 0; i < 6; i++) {
		ATF_CHECK_EQ(0, TRY(x, i % 2 ? WRITE : READ, 1));
		pass(SECOND / 2);
	}
	ATF_CHECK_EQ(nsafe, nordered);
	pass(SECOND);
	pass(SECOND);
	settle();
	lose(x);
	ATF_CHECK_EQ(0, TRY(a, READ, 0));
	ATF_CHECK_EQ(EAGAIN, TRY(a, READ, 1));
	end();
}

/* The lost node is the first to deliver the message that grants its lock. */
ATF_TC_WITHOUT_HEAD(granted_there_first);
ATF_TC_BODY(granted_there_first, tc)
{
	for (unsigned way = 0; way < 6; way++) {
		begin(NEW);
		share();
		if (way >= 3)
			busy(way == 3 ? x : a, WRITE, 0);
		if (way % 3 > 0)
			ATF_CHECK_EQ(0, TRY(a, WRITE, 0));
		ask(x, PL_LOCK, WRITE, true, 0, 0);
		if (way % 3 > 0)
			settle();
		if (way % 3 == 1)
			ask(a, PL_UNLOCK, NONE, false, 0, 0);
		else if (way % 3 == 2)
			leave(a);
		deliver(x->in, MESSAGES);
		ATF_CHECK_EQ(0, x->answer);
		lose(x);
		ATF_CHECK_EQ(PENDING, WAIT(b, WRITE, 0));
		ATF_CHECK_EQ(0, TRY(y, WRITE, 1));
		fence();
		ATF_CHECK_EQ(0, b->answer);
	}
	end();
}

ATF_TC_WITHOUT_HEAD(waiter_is_dropped);
ATF_TC_BODY(waiter_is_dropped, tc)
{
	begin(NEW);
	ATF_CHECK_EQ(0, TRY(a, WRITE, 0));
	ATF_CHECK_EQ(PENDING, WAIT(x, WRITE, 0));
	ATF_CHECK_EQ(PENDING, WAIT(b, WRITE, 0));
	lose(x);
	ATF_CHECK_EQ(0, UNLOCK(a, 0));
	ATF_CHECK_EQ(0, b->answer);
	end();
}

/* A busy file costs no safe message, and its intent expires. */
ATF_TC_WITHOUT_HEAD(intent);
ATF_TC_BODY(intent, tc)
{
	for (unsigned idle = 0; idle <= 1; idle++) {
		begin(NEW);
		share();
		busy(x, READ, 0);
		nsafe = 0;
		for (unsigned i = 0; i < 5; i++) {
			pass(SECOND / 2);
			busy(x, READ, 0);
		}
		ATF_CHECK_EQ(0, nsafe);
		pass(idle * SECOND);
		settle();
		lose(x);
		ATF_CHECK_EQ(0, TRY(b, READ, 0));
		ATF_CHECK_EQ(0, UNLOCK(b, 0));
		ATF_CHECK_EQ(idle ? 0 : PENDING, TRY(a, WRITE, 0));
	}
	end();
}

/* The lost node was the first to deliver its intent, or its ownership. */
ATF_TC_WITHOUT_HEAD(beyond_the_intent);
ATF_TC_BODY(beyond_the_intent, tc)
{
	for (unsigned owns = 0; owns <= 1; owns++) {
		begin(NEW);
		share();
		busy(x, WRITE, 0);
		if (owns) {
			ATF_CHECK_EQ(0, UNLOCK(a2, BYTES - 1));
			ATF_CHECK_EQ(0, UNLOCK(b + 1, BYTES - 1));
			pass(SECOND / 2);
			busy(x, WRITE, 0);
			pass(SECOND / 2 + 1);
			ask(x, PL_LOCK, WRITE, false, 0, 0);
			deliver(x->in, MESSAGES);
		}
		ask(x, PL_LOCK, WRITE, false, 1, 1);
		deliver(x->in, MESSAGES);
		ATF_CHECK_EQ(0, x->answer);
		lose(x);
		ATF_CHECK_EQ(PENDING, WAIT(a, WRITE, 1));
	}
	end();
}

/* A survivor's downgrade and the lost node's lock take effect there alone. */
ATF_TC_WITHOUT_HEAD(doubtful_downgrade);
ATF_TC_BODY(doubtful_downgrade, tc)
{
	for (unsigned runs = 0; runs <= 1; runs++) {
		begin(NEW);
		share();
		busy(x, READ, 0);
		busy(a, WRITE, 0);
		ATF_CHECK_EQ(0, TRY(a, WRITE, 0));
		ask(a, PL_LOCK, READ, true, 0, 0);
		interrupt(a);
		ask(x, PL_LOCK, READ, false, 0, 0);
		deliver(x->in, MESSAGES);
		ATF_CHECK_EQ(0, x->answer);
		x->in->lost = true;
		view(NEW, runs);
		if (runs)
			run();
		view(OLD & ~FEATURE_PLOCK, false);
		ATF_CHECK_EQ(PENDING, a->answer);
		fence();
		ATF_CHECK_EQ(ECANCELED, a->answer);
	}
	end();
}

/* The second node is lost before the first early epoch runs. */
ATF_TC_WITHOUT_HEAD(two_losses);
ATF_TC_BODY(two_losses, tc)
{
	begin(NEW);
	share();
	ATF_CHECK_EQ(0, TRY(x, WRITE, 0));
	ATF_CHECK_EQ(0, TRY(y, WRITE, 1));
	x->in->lost = true;
	view(NEW, true);
	lose(y);
	ATF_CHECK_EQ(EAGAIN, TRY(a, READ, 0));
	ATF_CHECK_EQ(EAGAIN, TRY(a, READ, 1));
	ATF_CHECK_EQ(0, TRY(a, WRITE, 2));
	end();
}

/* The owner serves a request of the early epoch before its own LSE_RUN. */
ATF_TC_WITHOUT_HEAD(left_while_stopped);
ATF_TC_BODY(left_while_stopped, tc)
{
	begin(NEW);
	ATF_CHECK_EQ(0, TRY(a, WRITE, 0));
	x->in->lost = true;
	view(NEW, true);
	leave(a);
	for (struct inst *in = &node[1]; in <= &node[NODES]; in++)
		in->l.stage = LSS_RUN;
	ATF_CHECK_EQ(0, TRY(b, WRITE, 0));
	stage(LSS_RUN, LSE_RUN);
	ATF_CHECK_EQ(EAGAIN, TRY(a2, WRITE, 0));
	end();
}

/* An older node has sent agreed messages, or the table was being rebuilt. */
ATF_TC_WITHOUT_HEAD(incomplete_table);
ATF_TC_BODY(incomplete_table, tc)
{
	for (unsigned old = 0; old <= 1; old++) {
		begin(old ? OLD : NEW);
		nsafe = 0;
		ATF_CHECK_EQ(0, TRY(x, WRITE, 0));
		ATF_CHECK_EQ(old ? 0 : 1, nsafe);
		if (!old)
			view(NEW, false);
		lose(x);
		a->file = 1;
		ATF_CHECK_EQ(PENDING, TRY(a, WRITE, 0));
		ATF_CHECK_EQ(1, plock_waiting_absent(node[1].p, LSID, false));
		fence();
		ATF_CHECK_EQ(0, a->answer);
	}
	end();
}

/* Random schedules. */

static unsigned
draw(unsigned n)
{
	return (unsigned)rng_below(&rng, n);
}

static void
act(struct program *p)
{
	bool narrow = seed % 2 == 0; /* mostly within the intents */
	unsigned start = narrow ? draw(8) == 0 : draw(BYTES);
	unsigned last = narrow ? start : start + draw(BYTES - start);

	if (p->answer == PENDING) {
		if (draw(3) == 0)
			interrupt(p);
		return;
	}
	/* A lost node's programs mostly keep their locks. */
	if (p->in->lost && draw(10) > 0)
		return;
	p->file = !narrow && draw(4) == 0;
	if (draw(40) == 0)
		leave(p);
	else if (draw(5) < 2)
		ask(p, PL_UNLOCK, NONE, false, 0, last);
	else
		ask(p, draw(8) == 0 ? PL_TEST : PL_LOCK, draw(2) ? READ : WRITE,
		    draw(2), start, last);
}

static void
steps(unsigned n, struct inst *ahead)
{
	struct inst *in;

	for (; n > 0; n--) {
		in = &node[1 + draw(NODES)];
		if (draw(4) == 0)
			act(&in->programs[draw(PROGRAMS)]);
		else if (draw(300) == 0)
			pass(SECOND / 2);
		else if (ahead != NULL)
			deliver(ahead, MESSAGES);
		else
			deliver(in, in->heard + 1 + draw(8));
	}
}

static void
walk(void)
{
	struct inst *in;

	begin(NEW);
	if (draw(4) > 0) {
		share();
		for (struct inst *o = &node[1]; o <= &node[NODES]; o++)
			if (draw(4) > 0)
				busy(o->programs, draw(2) ? READ : WRITE, 0);
	}
	for (unsigned loss = 0; loss < 3; loss++) {
		steps(draw(1U << draw(9)), NULL);
		in = &node[1 + draw(NODES)];
		steps(draw(40), in);
		in->lost = true;
		view(NEW, true);
		steps(draw(10), NULL);
		if (draw(4) > 0)
			run();
	}
	steps(200, NULL);
	fence();
	/* No lock outlives its program. */
	for (struct inst *o = &node[1]; o <= &node[NODES]; o++)
		for (unsigned k = 0; k < PROGRAMS && !o->lost; k++)
			leave(&o->programs[k]);
	settle();
	for (struct inst *o = &node[1]; o <= &node[NODES]; o++)
		for (unsigned i = 0; i < BYTES && !o->lost; i++)
			ATF_REQUIRE_MSG(TEST(o->programs, i) == 0 &&
				o->programs->holder == 0,
			    "seed %llu", (unsigned long long)seed);
}

ATF_TC_WITHOUT_HEAD(random_losses);
ATF_TC_BODY(random_losses, tc)
{
	for (seed = 1; seed <= 4000; seed++) {
		rng_seed(&rng, (const uint64_t[4]){ seed });
		walk();
	}
	end();
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, ranges_stay);
	ATF_TP_ADD_TC(tp, owned_file);
	ATF_TP_ADD_TC(tp, idle_file);
	ATF_TP_ADD_TC(tp, granted_there_first);
	ATF_TP_ADD_TC(tp, waiter_is_dropped);
	ATF_TP_ADD_TC(tp, intent);
	ATF_TP_ADD_TC(tp, beyond_the_intent);
	ATF_TP_ADD_TC(tp, doubtful_downgrade);
	ATF_TP_ADD_TC(tp, two_losses);
	ATF_TP_ADD_TC(tp, left_while_stopped);
	ATF_TP_ADD_TC(tp, incomplete_table);
	ATF_TP_ADD_TC(tp, random_losses);
	return atf_no_error();
}
