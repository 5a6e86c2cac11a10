/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests with random schedules that plocks (plock.h) disappear with their owner.
 * Threaded processes lock and unlock, and are interrupted and killed at any
 * time, while nodes lag and the lockspace recovers.  No two hold conflicting
 * locks.  Finally all are killed: each request must have had one answer, and
 * nothing may be locked.
 *
 * One client on each node uses delegations (ipc/deleg.h).
 */

#include <atf-c.h>
#include <errno.h>

#include "core/common/rng.h"
#include "core/common/version.h"
#include "core/lock/plock.h"
#include "core/view/member.h"
#include "ipc/deleg.h"
#include "ipc/proto.h"

#define SEEDS	  2000
#define STEPS	  600
#define NODES	  3
#define FILES	  3
#define PROCESSES 12
#define THREADS	  8
#define LSID	  1
#define MESSAGES  20000
#define ASKS	  20000
#define NONE	  (-1)

struct lspace {
	enum ls_stage stage;
	uint64_t epoch;
	bool frozen;
	unsigned done; /* members that completed this stage */
};

/* A lockspace event, queued behind its batch of messages as lspace.c does. */
struct news {
	enum ls_event_type type;
	enum ls_stage stage;
	uint64_t epoch;
};

struct inst {
	struct plock *p;
	struct note_list sent; /* not ordered yet */
	struct lspace l;
	struct actions out;
	struct bus bus;
	struct news news[16];
	unsigned heard; /* ordered messages applied */
	unsigned nnews;
	uint64_t delegate;	   /* the client with a table */
	unsigned asked[FILES + 1]; /* the delegate's pending requests */
};

/* A process whose threads make concurrent requests. */
struct process {
	uint16_t node;
	uint64_t client, owner;
	uint32_t asks[THREADS]; /* 0: none */
};

static struct inst node[NODES + 1];
static struct deleg pages[NODES + 1];
static struct note *order[MESSAGES];
static unsigned nordered;
static struct process process[PROCESSES];
static int answer[ASKS];
static bool left[ASKS]; /* its client left, so it gets no answer */
static uint64_t client_of[ASKS];
static uint64_t file_of[ASKS];
static uint32_t nasks;
static bool apart;	    /* each node mostly uses its own file */
static unsigned ndelegated; /* requests decided by a delegate */
static struct rng rng;

enum ls_stage
lspace_stage(const struct lspace *l, uint32_t lsid, uint64_t epoch)
{
	return epoch == l->epoch ? l->stage : LSS_STOP;
}

bool
lspace_frozen(const struct lspace *l)
{
	return l->frozen;
}

static unsigned
draw(unsigned n)
{
	return (unsigned)rng_below(&rng, n);
}

/* The total order. */

static void
collect(struct inst *in)
{
	struct action *act;
	struct note *n;
	struct rbuf r;

	while ((n = bus_take(&in->bus)) != NULL) {
		if (n->type == NOTE_EVENT) {
			free(n);
			continue;
		}
		n->node = (uint16_t)(in - node);
		STAILQ_INSERT_TAIL(&in->sent, n, entry);
	}
	while ((act = actions_take(&in->out)) != NULL) {
		ATF_REQUIRE_EQ(M_PLOCK_DONE, act->msgtype);
		ATF_REQUIRE_EQ(NONE, answer[act->msgid]);
		rbuf_init(&r, act->data, act->len);
		answer[act->msgid] = (int)rbuf_u32(&r);
		if (client_of[act->msgid] == in->delegate)
			in->asked[file_of[act->msgid]]--;
		free(act);
	}
	plock_check(in->p);
}

static void
send_event(struct inst *in, const struct news *e, uint64_t client)
{
	struct ls_event ev = { .type = e->type,
		.lsid = LSID,
		.epoch = e->epoch,
		.stage = e->stage,
		.client = client,
		.client_lsid = 1 };
	struct note n = { .type = NOTE_LS, .ls = &ev };

	plock_note(in->p, &n, &in->bus);
	/* As dlm.c does, after plock.c. */
	if (e->type == LSE_STOP || e->type == LSE_STAGE)
		bus_note(&in->bus, NOTE_LS_STAGE, &e->epoch, sizeof(e->epoch))
		    ->ls_stage.done = e->stage;
	collect(in);
}

static void
news_add(struct inst *in, enum ls_event_type type)
{
	ATF_REQUIRE(in->nnews < NITEMS(in->news));
	in->news[in->nnews++] = (struct news){ type, in->l.stage, in->l.epoch };
}

static void
enter(struct inst *in, enum ls_stage stage, enum ls_event_type type)
{
	in->l.stage = stage;
	in->l.done = 0;
	news_add(in, type);
}

static void
apply(struct inst *in, struct note *n)
{
	uint64_t epoch;

	if (n->type == NOTE_VIEW) {
		struct view v = { .primary = true };
		struct note view = { .type = NOTE_VIEW, .view = &v };

		memcpy(&v.features, n->data, sizeof(v.features));
		in->l.epoch++;
		enter(in, LSS_STOP, LSE_STOP);
		plock_note(in->p, &view, &in->bus);
	} else if (n->type == NOTE_LS_STAGE) {
		memcpy(&epoch, n->data, sizeof(epoch));
		if (epoch != in->l.epoch || n->ls_stage.done != in->l.stage ||
		    ++in->l.done < NODES)
			return;
		if (in->l.stage == LSS_STOP)
			enter(in, LSS_LOCKS, LSE_STAGE);
		else
			enter(in, LSS_RUN, LSE_RUN);
	} else {
		ATF_REQUIRE(plock_ordered(in->p, n, &in->bus));
	}
}

/* Applies up to most ordered messages in one step. */
static void
run(struct inst *in, unsigned most)
{
	unsigned i;

	if (in->l.frozen)
		return;
	for (; most > 0 && in->heard < nordered; most--)
		apply(in, order[in->heard++]);
	for (i = 0; i < in->nnews; i++)
		send_event(in, &in->news[i], 0);
	in->nnews = 0;
	collect(in);
}

static void
put(struct note *n)
{
	ATF_REQUIRE(nordered < MESSAGES);
	order[nordered++] = n;
}

static void
sequence(struct inst *in)
{
	struct note *n = STAILQ_FIRST(&in->sent);

	if (n == NULL)
		return;
	STAILQ_REMOVE_HEAD(&in->sent, entry);
	put(n);
}

static void
new_view(uint64_t features)
{
	struct note *n = calloc(1, sizeof(*n) + sizeof(features));

	ATF_REQUIRE(n != NULL);
	n->type = NOTE_VIEW;
	n->len = sizeof(features);
	memcpy(n->data, &features, n->len);
	put(n);
}

static bool
is_settled(void)
{
	unsigned i;

	for (i = 1; i <= NODES; i++)
		if (!STAILQ_EMPTY(&node[i].sent) || node[i].heard < nordered)
			return false;
	return true;
}

static void
settle(void)
{
	unsigned i;

	while (!is_settled())
		for (i = 1; i <= NODES; i++) {
			sequence(&node[i]);
			run(&node[i], 1);
		}
}

/* Processes. */

static void
request(struct process *p, uint32_t type, const struct wbuf *w)
{
	struct inst *in = &node[p->node];
	struct note *n = calloc(1, sizeof(*n) + w->len);

	ATF_REQUIRE(n != NULL);
	n->client = p->client;
	n->msgtype = type;
	n->msgid = nasks;
	n->len = w->len;
	memcpy(n->data, w->data, w->len);
	plock_request(in->p, LSID, n, &in->bus);
	free(n);
	collect(in);
}

/* Decides by delegation, like a mount; false: the daemon must decide. */
static bool
by_delegation(const struct process *p, enum pl_type what, unsigned kind,
    unsigned flags, uint64_t file, uint64_t start, uint64_t end)
{
	struct inst *in = &node[p->node];
	const struct deleg_key key = { p->client, 1, kind == 2, file };
	const struct deleg_range want = { .owner = p->owner,
		.pid = (uint32_t)p->owner,
		.exclusive = (flags & PL_EXCLUSIVE) != 0,
		.start = start,
		.end = end };
	enum deleg_result lr;

	if (p->client != in->delegate || in->asked[file] > 0) /* deleg.4 */
		return false;
	lr = deleg_apply(pages[p->node].table, &key,
	    what == PL_LOCK ? DELEG_LOCK : DELEG_UNLOCK, &want, NULL);
	if (lr == DELEG_ASK || (lr == DELEG_BUSY && (flags & PL_WAITS) != 0))
		return false;
	answer[nasks] = lr == DELEG_BUSY ? EAGAIN : 0;
	ndelegated++;
	return true;
}

static uint32_t
ask(struct process *p, enum pl_type what, unsigned kind, unsigned flags,
    uint64_t file, uint64_t start, uint64_t end)
{
	struct wbuf w;

	ATF_REQUIRE(++nasks < ASKS);
	answer[nasks] = NONE;
	left[nasks] = false;
	client_of[nasks] = p->client;
	file_of[nasks] = file;
	if (by_delegation(p, what, kind, flags, file, start, end))
		return nasks;
	if (p->client == node[p->node].delegate)
		node[p->node].asked[file]++;
	wbuf_init(&w, 64);
	wbuf_u32(&w, 1);
	wbuf_u8(&w, (uint8_t)what);
	wbuf_u8(&w, (uint8_t)kind);
	wbuf_u8(&w, (uint8_t)flags);
	wbuf_u64(&w, file);
	wbuf_u64(&w, p->owner);
	wbuf_u32(&w, (uint32_t)p->owner);
	wbuf_u64(&w, start);
	wbuf_u64(&w, end);
	request(p, M_PLOCK, &w);
	wbuf_free(&w);
	return nasks;
}

static void
interrupt(struct process *p, unsigned thread)
{
	struct wbuf w;

	if (p->asks[thread] == 0)
		return;
	wbuf_init(&w, 16);
	wbuf_u32(&w, 1);
	wbuf_u32(&w, p->asks[thread]);
	request(p, M_PLOCK_CANCEL, &w);
	wbuf_free(&w);
}

static uint64_t
a_file(const struct process *p)
{
	return apart && draw(30) > 0 ? p->node : 1 + draw(FILES);
}

static void
begin(struct process *p)
{
	static uint64_t owners;

	memset(p, 0, sizeof(*p));
	p->node = (uint16_t)(1 + draw(NODES));
	p->client = 10U * p->node + (draw(apart ? 10 : 2) == 0);
	p->owner = ++owners;
}

/* Terminates a process: cancels its requests and closes its files. */
static void
end(struct process *p)
{
	uint64_t file;
	unsigned i;

	for (i = 0; i < THREADS; i++)
		interrupt(p, i);
	for (file = 1; file <= FILES; file++)
		for (i = 1; i <= 2; i++)
			(void)ask(p, PL_UNLOCK, i, 0, file, 0, UINT64_MAX);
	begin(p);
}

static void
lock(struct process *p, unsigned thread)
{
	uint64_t start = draw(apart ? 50 : 10);
	uint64_t last = start + draw(apart ? 2 : 10);
	bool whole = draw(4) == 0;

	if (p->asks[thread] != 0 && answer[p->asks[thread]] == NONE)
		return;
	p->asks[thread] = ask(p, PL_LOCK, whole ? 2 : 1, draw(4), a_file(p),
	    whole ? 0 : start, whole ? UINT64_MAX : last);
}

/* Replaces the processes of a client, one of two per node, that has left. */
static void
drop_client(uint64_t client)
{
	struct process *p;
	uint32_t i;

	for (i = 1; i <= nasks; i++)
		left[i] |= client_of[i] == client;
	for (p = process; p < process + PROCESSES; p++)
		if (p->client == client)
			begin(p);
	if (node[client / 10].delegate == client)
		memset(node[client / 10].asked, 0, sizeof(node->asked));
}

static void
leave(const struct process *p)
{
	const struct news drop = { .type = LSE_DROP };
	uint64_t client = p->client;

	send_event(&node[p->node], &drop, client);
	drop_client(client);
}

static void
open_one(struct inst *in)
{
	memset(in, 0, sizeof(*in));
	STAILQ_INIT(&in->sent);
	bus_init(&in->bus);
	actions_init(&in->out);
	in->bus.out = &in->out;
	in->bus.now = 1;
	in->delegate = 10 * (uint64_t)(in - node);
	pages[in - node].client[0] = in->delegate;
	in->p = plock_new(&in->l, (uint16_t)(in - node), &pages[in - node]);
	ATF_REQUIRE(in->p != NULL);
}

static void
close_one(struct inst *in)
{
	struct note *n;

	while ((n = STAILQ_FIRST(&in->sent)) != NULL) {
		STAILQ_REMOVE_HEAD(&in->sent, entry);
		free(n);
	}
	plock_free(in->p);
}

/* Restarts a node; its new incarnation joins the next view without state. */
static void
restart(struct inst *in)
{
	unsigned i, epoch = 0;

	close_one(in);
	open_one(in);
	for (i = 0; i < nordered; i++)
		epoch += order[i]->type == NOTE_VIEW;
	in->l.epoch = epoch;
	in->heard = nordered;
	new_view(FEATURES);
	run(in, 1);
	drop_client(10 * (uint64_t)(in - node));
	drop_client(10 * (uint64_t)(in - node) + 1);
}

static void
many(struct process *p)
{
	uint64_t file = 1 + draw(FILES);
	unsigned i;

	for (i = 0; i < 70; i++)
		(void)ask(p, PL_UNLOCK, 1, 0, file, i, i);
}

static void
freeze(struct inst *in)
{
	struct news e = { .type = LSE_THAW };

	in->l.frozen = !in->l.frozen;
	if (in->l.frozen)
		e.type = LSE_FREEZE;
	send_event(in, &e, 0);
}

static void
step(void)
{
	struct process *p = &process[draw(PROCESSES)];
	struct inst *in = &node[1 + draw(NODES)];

	in->bus.now += draw(400000);
	switch (draw(40)) {
	case 0:
	case 1:
		end(p);
		break;
	case 2:
	case 3:
		interrupt(p, draw(THREADS));
		break;
	case 4:
		if (draw(4) == 0)
			new_view(draw(8) == 0 ? FEATURES & ~FEATURE_PLOCK :
						FEATURES);
		break;
	case 5:
		if (draw(4) == 0)
			leave(p);
		break;
	case 6:
		if (draw(4) == 0)
			many(p);
		break;
	case 7:
		if (draw(8) == 0)
			restart(in);
		else if (!apart || in->l.frozen || draw(8) == 0)
			freeze(in);
		break;
	case 8:
	case 9:
		(void)ask(p, PL_UNLOCK, 1, 0, a_file(p), draw(10), 20);
		break;
	default:
		if (draw(3) == 0)
			lock(p, draw(THREADS));
		else if (draw(2) == 0)
			sequence(in);
		else
			run(in, 1 + draw(4));
	}
}

/* The test. */

static void
open_all(uint64_t seed)
{
	const uint64_t seeds[4] = { seed };
	unsigned i;

	rng_seed(&rng, seeds);
	apart = draw(2) == 0;
	for (i = 1; i <= NODES; i++)
		open_one(&node[i]);
	new_view(FEATURES);
	settle();
	for (i = 0; i < PROCESSES; i++)
		begin(&process[i]);
}

static void
close_all(void)
{
	unsigned i;

	for (i = 1; i <= NODES; i++)
		close_one(&node[i]);
	while (nordered > 0)
		free(order[--nordered]);
	nasks = 0;
}

static bool
conflict(const struct plock_info *a, const struct plock_info *b)
{
	return a->pid != b->pid && a->whole == b->whole && a->file == b->file &&
	    a->start <= b->end && b->start <= a->end &&
	    (a->exclusive || b->exclusive);
}

/* Checks that the locks that each node lists as its own do not conflict. */
static void
check_no_conflicts(uint64_t seed)
{
	static struct plock_info all[1000];
	struct plock_cursor at;
	unsigned i, k, n = 0;

	for (i = 1; i <= NODES; i++) {
		at = (struct plock_cursor){ 0 };
		while (plock_next(node[i].p, &at, &all[n])) {
			if (all[n].node != i || all[n].waits)
				continue;
			for (k = 0; k < n; k++)
				ATF_REQUIRE_MSG(!conflict(&all[k], &all[n]),
				    "seed %llu: file %llu: processes %u and %u",
				    (unsigned long long)seed,
				    (unsigned long long)all[n].file, all[k].pid,
				    all[n].pid);
			ATF_REQUIRE(++n < NITEMS(all));
		}
	}
}

static void
nothing_is_locked(uint64_t seed)
{
	unsigned kind;
	uint64_t file;
	uint32_t id;

	for (file = 1; file <= FILES; file++)
		for (kind = 1; kind <= 2; kind++) {
			id = ask(&process[0], PL_LOCK, kind, PL_EXCLUSIVE, file,
			    0, UINT64_MAX);
			settle();
			ATF_REQUIRE_MSG(answer[id] == 0,
			    "seed %llu: file %llu: %d",
			    (unsigned long long)seed, (unsigned long long)file,
			    answer[id]);
		}
	for (id = 1; id <= nasks; id++)
		ATF_REQUIRE_MSG(answer[id] != NONE || left[id],
		    "seed %llu: no answer to request %u",
		    (unsigned long long)seed, id);
}

ATF_TC_WITHOUT_HEAD(killed_at_any_time);
ATF_TC_BODY(killed_at_any_time, tc)
{
	uint64_t seed;
	unsigned i;

	for (seed = 1; seed <= SEEDS; seed++) {
		open_all(seed);
		for (i = 0; i < STEPS; i++)
			step();
		for (i = 1; i <= NODES; i++)
			if (node[i].l.frozen)
				freeze(&node[i]);
		new_view(FEATURES);
		if (draw(2) == 0) {
			settle();
			check_no_conflicts(seed);
		}
		for (i = 0; i < PROCESSES; i++)
			end(&process[i]);
		settle();
		nothing_is_locked(seed);
		close_all();
	}
	ATF_CHECK_MSG(ndelegated > SEEDS, "%u", ndelegated);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, killed_at_any_time);
	return atf_no_error();
}
