/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests plocks (plock.h) whose client leaves during a request: no orphaned lock
 * remains, and no lock that is in use is dropped.  Also tests their limits.
 * Several nodes apply one list of ordered messages, and the test sets the
 * lockspace's stage.
 */

#include <atf-c.h>
#include <errno.h>

#include "core/common/version.h"
#include "core/lock/plock.h"
#include "core/view/member.h"
#include "ipc/deleg.h"
#include "ipc/proto.h"
#include "ipc/shares.h"

#define NODES	 2
#define LSID	 1
#define MESSAGES 1024
#define ASKS	 128
#define NONE	 (-1)

enum what {
	LOCK = 1,
	UNLOCK
};

struct lspace {
	enum ls_stage stage;
	uint64_t epoch;
	bool frozen;
};

struct inst {
	struct lspace l;
	struct plock *p;
	struct bus bus;
	struct actions out;
	int answer[ASKS]; /* by request id */
};

static struct inst node[NODES + 1];
static struct note *order[MESSAGES];
static unsigned nordered, ndone;
static uint64_t file = 1; /* the file in requests */
static uint32_t pid = 1;  /* likewise */
static struct deleg page; /* of node 1 */
static bool unchecked;	  /* skips the quadratic plock_check() */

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

/* The nodes. */

static void
collect(unsigned self)
{
	struct inst *in = &node[self];
	struct action *act;
	struct note *n;
	struct rbuf r;

	while ((n = bus_take(&in->bus)) != NULL) {
		ATF_REQUIRE_EQ(NOTE_ORDER, n->type);
		ATF_REQUIRE(nordered < MESSAGES);
		n->node = (uint16_t)self;
		order[nordered++] = n;
	}
	while ((act = actions_take(&in->out)) != NULL) {
		ATF_REQUIRE_EQ(M_PLOCK_DONE, act->msgtype);
		ATF_REQUIRE_EQ(NONE, in->answer[act->msgid]);
		rbuf_init(&r, act->data, act->len);
		in->answer[act->msgid] = (int)rbuf_u32(&r);
		free(act);
	}
	if (!unchecked)
		plock_check(in->p);
}

/* Delivers the next ordered message to all nodes. */
static void
deliver(void)
{
	struct note *n = order[ndone++];
	unsigned i;

	for (i = 1; i <= NODES; i++) {
		ATF_REQUIRE(plock_ordered(node[i].p, n, &node[i].bus));
		collect(i);
	}
	free(n);
}

static void
settle(void)
{
	while (ndone < nordered)
		deliver();
}

static void
send_event(unsigned self, enum ls_event_type type, uint64_t client,
    uint32_t lsid)
{
	struct inst *in = &node[self];
	struct ls_event ev = { .type = type,
		.lsid = LSID,
		.epoch = in->l.epoch,
		.stage = in->l.stage,
		.client = client,
		.client_lsid = lsid };
	struct note n = { .type = NOTE_LS, .ls = &ev };

	plock_note(in->p, &n, &in->bus);
	collect(self);
}

/* The lockspace enters this stage. */
static void
stage(enum ls_stage s)
{
	unsigned i;

	for (i = 1; i <= NODES; i++) {
		node[i].l.stage = s;
		node[i].l.epoch += s == LSS_STOP;
		send_event(i,
		    s == LSS_STOP    ? LSE_STOP :
			s == LSS_RUN ? LSE_RUN :
				       LSE_STAGE,
		    0, 0);
	}
	settle();
}

static void
recover(void)
{
	stage(LSS_STOP);
	stage(LSS_LOCKS);
	stage(LSS_RUN);
}

static void
begin(void)
{
	static const struct view v = { .primary = true, .features = FEATURES };
	const struct note n = { .type = NOTE_VIEW, .view = &v };
	struct inst *in;
	unsigned i, k;

	for (i = 1; i <= NODES; i++) {
		in = &node[i];
		bus_init(&in->bus);
		actions_init(&in->out);
		in->bus.out = &in->out;
		in->bus.now = 1;
		for (k = 0; k < ASKS; k++)
			in->answer[k] = NONE;
		in->p = plock_new(&in->l, (uint16_t)i, i == 1 ? &page : NULL);
		ATF_REQUIRE(in->p != NULL);
		plock_note(in->p, &n, &in->bus);
	}
	recover();
}

static void
end(void)
{
	unsigned i;

	settle();
	for (i = 1; i <= NODES; i++)
		plock_free(node[i].p);
}

/* Sends a blocking request for a byte range of the file. */
static void
ask_bytes(unsigned self, uint64_t client, uint32_t lsid, enum what what,
    uint32_t id, uint64_t start, uint64_t last)
{
	struct inst *in = &node[self];
	struct note *n;
	struct wbuf w;

	wbuf_init(&w, 64);
	wbuf_u32(&w, lsid);
	wbuf_u8(&w, (uint8_t)what);
	wbuf_u8(&w, 1);
	wbuf_u8(&w, 3);
	wbuf_u64(&w, file);
	wbuf_u64(&w, 7);
	wbuf_u32(&w, pid);
	wbuf_u64(&w, start);
	wbuf_u64(&w, last);
	n = calloc(1, sizeof(*n) + w.len);
	ATF_REQUIRE(n != NULL);
	n->client = client;
	n->msgtype = M_PLOCK;
	n->msgid = id;
	n->len = w.len;
	memcpy(n->data, w.data, w.len);
	wbuf_free(&w);
	plock_request(in->p, LSID, n, &in->bus);
	free(n);
	collect(self);
}

static void
ask(unsigned self, uint64_t client, uint32_t lsid, enum what what, uint32_t id)
{
	ask_bytes(self, client, lsid, what, id, 0, UINT64_MAX);
}

static void
cancel(unsigned self, uint64_t client, uint32_t lsid, uint32_t id)
{
	struct inst *in = &node[self];
	struct note *n;
	struct wbuf w;

	wbuf_init(&w, 16);
	wbuf_u32(&w, lsid);
	wbuf_u32(&w, id);
	n = calloc(1, sizeof(*n) + w.len);
	ATF_REQUIRE(n != NULL);
	n->client = client;
	n->msgtype = M_PLOCK_CANCEL;
	n->len = w.len;
	memcpy(n->data, w.data, w.len);
	wbuf_free(&w);
	plock_request(in->p, LSID, n, &in->bus);
	free(n);
	collect(self);
}

/* Test cases. */

ATF_TC_WITHOUT_HEAD(leaves_before_answer);
ATF_TC_BODY(leaves_before_answer, tc)
{
	begin();
	/* Node 1 owns the file, which has no locks. */
	ask(1, 10, 1, LOCK, 1);
	settle();
	ask(1, 10, 1, UNLOCK, 2);
	ATF_CHECK_EQ(0, node[1].answer[2]);
	/* A client of node 2 requests a lock, and leaves before the answer. */
	ask(2, 20, 1, LOCK, 1);
	send_event(2, LSE_DROP, 20, 1);
	settle();
	/* The file is unlocked. */
	ask(1, 10, 1, LOCK, 3);
	settle();
	ATF_CHECK_EQ(0, node[1].answer[3]);
	end();
}

ATF_TC_WITHOUT_HEAD(gone_before_it_runs);
ATF_TC_BODY(gone_before_it_runs, tc)
{
	begin();
	ask(1, 10, 1, LOCK, 1);
	settle();
	stage(LSS_STOP);
	stage(LSS_LOCKS);
	/* All nodes know of the lock; the client leaves, and quorum flaps. */
	send_event(1, LSE_DROP, 10, 1);
	send_event(1, LSE_FREEZE, 0, 0);
	send_event(1, LSE_THAW, 0, 0);
	settle();
	stage(LSS_RUN);
	ask(2, 20, 1, LOCK, 1);
	settle();
	ATF_CHECK_EQ(0, node[2].answer[1]);
	end();
}

ATF_TC_WITHOUT_HEAD(joined_twice);
ATF_TC_BODY(joined_twice, tc)
{
	begin();
	ask(1, 10, 1, LOCK, 1);
	settle();
	ATF_CHECK_EQ(0, node[1].answer[1]);
	/* A second handle of the same program waits for the first one. */
	ask(1, 10, 2, LOCK, 2);
	settle();
	ATF_CHECK_EQ(NONE, node[1].answer[2]);
	send_event(1, LSE_DROP, 10, 2);
	settle();
	ask(2, 20, 1, LOCK, 1);
	settle();
	ATF_CHECK_EQ(NONE, node[2].answer[1]);
	send_event(1, LSE_DROP, 10, 1);
	settle();
	ATF_CHECK_EQ(0, node[2].answer[1]);
	end();
}

/*
 * A killed process cancels its request and unlocks.  The request, in flight
 * among many others, must not be granted afterwards.
 */
ATF_TC_WITHOUT_HEAD(killed_in_flight);
ATF_TC_BODY(killed_in_flight, tc)
{
	uint32_t id;

	begin();
	ask(2, 20, 1, LOCK, 1);
	settle();
	ask(1, 10, 1, UNLOCK, 1);
	settle();
	/* Both nodes know the file now. */
	ask(1, 10, 1, LOCK, 2);
	cancel(1, 10, 1, 2);
	ask(1, 10, 1, UNLOCK, 3);
	for (id = 4; id < 100; id++)
		ask(1, 11, 1, UNLOCK, id);
	deliver();
	ask(2, 20, 1, UNLOCK, 2);
	settle();
	ATF_CHECK_EQ(ECANCELED, node[1].answer[2]);
	ask(2, 20, 1, LOCK, 3);
	settle();
	ATF_CHECK_EQ(0, node[2].answer[3]);
	end();
}

/* An unlock can split a range and hit the limit; a full unlock cannot. */
ATF_TC_WITHOUT_HEAD(full);
ATF_TC_BODY(full, tc)
{
	uint64_t i;

	begin();
	ask(1, 10, 1, LOCK, 1);
	settle();
	unchecked = true;
	for (i = 1; node[1].answer[2] <= 0; i++) {
		ATF_REQUIRE(i < 10000);
		node[1].answer[2] = NONE;
		ask_bytes(1, 10, 1, UNLOCK, 2, 2 * i, 2 * i);
	}
	ATF_CHECK_EQ(ENOLCK, node[1].answer[2]);
	ask_bytes(1, 10, 1, LOCK, 3, 2, 2);
	ATF_CHECK_EQ(ENOLCK, node[1].answer[3]);
	ask_bytes(1, 10, 1, UNLOCK, 4, 3, 3);
	ATF_CHECK_EQ(0, node[1].answer[4]);
	ask(1, 10, 1, UNLOCK, 5);
	ATF_CHECK_EQ(0, node[1].answer[5]);
	unchecked = false;
	ask(2, 20, 1, LOCK, 1);
	settle();
	ATF_CHECK_EQ(0, node[2].answer[1]);
	end();
}

/* Locks one isolated byte, and returns the result. */
static int
lock_one(unsigned self, uint64_t n)
{
	node[self].answer[1] = NONE;
	ask_bytes(self, 10, 1, LOCK, 1, 2 * n, 2 * n);
	settle();
	return node[self].answer[1];
}

/* Takes count locks on node 1, which then owns the file. */
static void
fill(uint64_t count)
{
	uint64_t i;

	unchecked = true;
	for (i = 0; i < count; i++)
		ATF_REQUIRE_EQ(0, lock_one(1, i));
}

/* The requesting node learns of the file's locks only after it has asked. */
ATF_TC_WITHOUT_HEAD(full_elsewhere);
ATF_TC_BODY(full_elsewhere, tc)
{
	begin();
	fill(4096);
	ATF_CHECK_EQ(ENOLCK, lock_one(2, 5000));
	ATF_CHECK_EQ(ENOLCK, lock_one(1, 5000));
	ask_bytes(1, 10, 1, UNLOCK, 2, 0, 0);
	settle();
	ATF_CHECK_EQ(0, lock_one(2, 5000));
	ATF_CHECK_EQ(ENOLCK, lock_one(1, 5001));
	end();
}

/* Ten requests at once for a file with space for three; then an unlock. */
static void
ask_ten(unsigned self)
{
	uint64_t id;

	for (id = 10; id < 20; id++)
		ask_bytes(self, 10, 1, LOCK, (uint32_t)id, 1000 * id,
		    1000 * id);
	ask_bytes(self, 10, 1, UNLOCK, 20, 10000, 10000);
	ask_bytes(self, 10, 1, LOCK, 21, 21000, 21000);
}

static void
three_granted(unsigned self)
{
	unsigned id;

	for (id = 10; id <= 21; id++)
		ATF_CHECK_EQ_MSG(id < 13 || id >= 20 ? 0 : ENOLCK,
		    node[self].answer[id], "request %u", id);
}

ATF_TC_WITHOUT_HEAD(full_at_once);
ATF_TC_BODY(full_at_once, tc)
{
	begin();
	fill(4093);
	ask_ten(2);
	settle();
	three_granted(2);
	end();
}

/* The same on the owning node, with requests queued while quorum was lost. */
ATF_TC_WITHOUT_HEAD(full_at_once_alone);
ATF_TC_BODY(full_at_once_alone, tc)
{
	begin();
	fill(4093);
	node[1].l.frozen = true;
	ask_ten(1);
	node[1].l.frozen = false;
	send_event(1, LSE_THAW, 0, 0);
	three_granted(1);
	end();
}

/* The per-node limit counts a node's own locks in all files. */
ATF_TC_WITHOUT_HEAD(full_lockspace);
ATF_TC_BODY(full_lockspace, tc)
{
	begin();
	for (file = 1; file <= 128; file++)
		fill(512);
	ATF_CHECK_EQ(ENOLCK, lock_one(1, 0));
	ATF_CHECK_EQ(0, lock_one(2, 0));
	file = 1;
	ATF_CHECK_EQ(ENOLCK, lock_one(1, 512));
	ask_bytes(1, 10, 1, UNLOCK, 2, 0, 0);
	ATF_CHECK_EQ(0, node[1].answer[2]);
	ATF_CHECK_EQ(0, lock_one(1, 512));
	ATF_CHECK_EQ(ENOLCK, lock_one(1, 513));
	end();
}

/* A recovery copies all locks to every node, and changes no result. */
ATF_TC_WITHOUT_HEAD(full_after_recovery);
ATF_TC_BODY(full_after_recovery, tc)
{
	begin();
	for (file = 1; file <= 128; file++)
		fill(512);
	recover();
	ATF_CHECK_EQ(ENOLCK, lock_one(1, 0));
	ATF_CHECK_EQ(0, lock_one(2, 0));
	/* In a file that both nodes lock, each lock counts for its own node. */
	file = 1;
	ATF_CHECK_EQ(0, lock_one(2, 512));
	ask_bytes(1, 10, 1, UNLOCK, 2, 0, 0);
	settle();
	recover();
	ATF_CHECK_EQ(0, lock_one(1, 513));
	ATF_CHECK_EQ(ENOLCK, lock_one(1, 514));
	/* The locks of a client that has left no longer count. */
	send_event(1, LSE_DROP, 10, 1);
	settle();
	ATF_CHECK_EQ(0, lock_one(1, 514));
	end();
}

/* At the limit of waiters per node, the holder can still unlock. */
ATF_TC_WITHOUT_HEAD(full_of_waiters);
ATF_TC_BODY(full_of_waiters, tc)
{
	unsigned i;

	begin();
	fill(1);
	ask_bytes(1, 11, 1, LOCK, 2, 0, 0);
	for (i = 1; i < 8192; i++)
		ask_bytes(1, 12, 1, LOCK, 3, 0, 0);
	settle();
	ATF_CHECK_EQ(NONE, node[1].answer[3]);
	ATF_CHECK_EQ(ENOLCK, lock_one(1, 1));
	ATF_CHECK_EQ(0, lock_one(2, 1));
	ask_bytes(1, 10, 1, UNLOCK, 4, 0, 0);
	settle();
	ATF_CHECK_EQ(0, node[1].answer[2]);
	ATF_CHECK_EQ(0, lock_one(1, 2));
	end();
}

/* Members of 0.3 would show the mark of an NFS client as a part of the pid. */
ATF_TC_WITHOUT_HEAD(nfs_mark);
ATF_TC_BODY(nfs_mark, tc)
{
	const struct view old = { .primary = true, .features = FEATURES_FIFTH };
	const struct note n = { .type = NOTE_VIEW, .view = &old };
	struct plock_cursor at = { 0 };
	struct plock_info info;

	begin();
	pid = 5 | PID_NFS_CLIENT;
	ask_bytes(1, 10, 1, LOCK, 1, 0, 0);
	settle();
	plock_note(node[1].p, &n, &node[1].bus);
	ask_bytes(1, 10, 1, LOCK, 2, 9, 9);
	settle();
	for (unsigned i = 0; i < 2; i++) {
		ATF_REQUIRE(plock_next(node[1].p, &at, &info));
		ATF_CHECK_EQ(info.start == 0 ? pid : 5, info.pid);
	}
	end();
}

/* Client 10 or 11 of node 1 locks a byte by itself; false if it may not. */
static bool
lock_delegated(uint64_t client, uint64_t byte, uint64_t since)
{
	const struct deleg_key key = { client, 1, false, file };
	const struct deleg_range want = { 7, byte, byte, since, pid, true };

	return deleg_apply(&page.table[1], &key, DELEG_LOCK, &want, NULL) ==
	    DELEG_DONE;
}

/* A delegate's locks keep their ages and lose their marks, as all others do. */
ATF_TC_WITHOUT_HEAD(delegated);
ATF_TC_BODY(delegated, tc)
{
	const struct view old = { .primary = true, .features = FEATURES_FIFTH };
	const struct note n = { .type = NOTE_VIEW, .view = &old };
	struct plock_info info;

	begin();
	plock_note(node[1].p, &n, &node[1].bus);
	page.client[1] = 10;
	pid = 5 | PID_NFS_CLIENT;
	ask_bytes(1, 10, 1, LOCK, 1, 0, 0);
	settle();
	node[1].bus.now = 3;
	ask_bytes(1, 10, 1, LOCK, 2, 2, 2);
	ATF_REQUIRE(lock_delegated(10, 4, 5));
	node[1].bus.now = 9;
	for (unsigned recalled = 0; recalled < 2; recalled++) {
		struct plock_cursor at = { 0 };

		for (unsigned i = 0; i < 3; i++) {
			ATF_REQUIRE(plock_next(node[1].p, &at, &info));
			ATF_CHECK_EQ(info.start + 1, info.since);
			ATF_CHECK_EQ(5, info.pid);
		}
		plock_note(node[1].p, &n, &node[1].bus);
	}
	ATF_CHECK(!lock_delegated(10, 6, 9));
	end();
}

/* A listing shows each lock that stays, while the delegate changes others. */
ATF_TC_WITHOUT_HEAD(listed_delegated);
ATF_TC_BODY(listed_delegated, tc)
{
	const struct deleg_key key = { 10, 1, false, file };
	const struct deleg_range first = { .owner = 7 };
	struct plock_cursor at = { 0 };
	struct plock_info info;

	begin();
	page.client[1] = 10;
	ask_bytes(1, 10, 1, LOCK, 1, 0, 0);
	settle();
	ask_bytes(1, 10, 1, LOCK, 2, 2, 2);
	ATF_REQUIRE(plock_next(node[1].p, &at, &info) && info.start == 0);
	ATF_REQUIRE_EQ(DELEG_DONE,
	    deleg_apply(&page.table[1], &key, DELEG_UNLOCK, &first, NULL));
	ATF_CHECK(plock_next(node[1].p, &at, &info) && info.start == 2);
	ATF_CHECK(!plock_next(node[1].p, &at, &info));
	end();
}

/* deleg.6: client 11 gets the table before the engine knows that 10 is gone. */
ATF_TC_WITHOUT_HEAD(next_delegate);
ATF_TC_BODY(next_delegate, tc)
{
	begin();
	page.client[1] = 10;
	ask_bytes(1, 10, 1, LOCK, 1, 0, 0);
	settle();
	ask_bytes(1, 10, 1, LOCK, 2, 2, 2);
	ATF_REQUIRE(lock_delegated(10, 4, 0));
	page.client[1] = 11;
	ATF_CHECK(!lock_delegated(11, 4, 0));
	/* This file takes the slot, and the first file keeps its locks. */
	file += DELEG_SLOTS;
	ask_bytes(1, 11, 1, LOCK, 3, 0, 0);
	settle();
	ask_bytes(1, 11, 1, LOCK, 4, 2, 2);
	ATF_CHECK(lock_delegated(11, 6, 0));
	file -= DELEG_SLOTS;
	ask_bytes(2, 20, 1, LOCK, 5, 4, 4);
	settle();
	ATF_CHECK_EQ(NONE, node[2].answer[5]);
	end();
}

/* Each lock is listed once, waiters after holders, in constant time each. */
ATF_TC_WITHOUT_HEAD(listed);
ATF_TC_BODY(listed, tc)
{
	struct plock_cursor at = { 0 };
	struct plock_info info;
	uint64_t i, sum = 0;

	begin();
	ask(1, 10, 1, LOCK, 1);
	settle();
	unchecked = true;
	for (i = 1; i <= 5000; i++)
		ask_bytes(1, 11, 1, LOCK, 2, i, i);
	settle();
	ATF_REQUIRE(plock_next(node[1].p, &at, &info));
	ATF_CHECK(!info.waits);
	for (i = 1; plock_next(node[1].p, &at, &info); i++) {
		ATF_CHECK(info.waits && info.start == info.end);
		sum += info.start;
	}
	ATF_CHECK_EQ(5001, i);
	ATF_CHECK_EQ(5000 * 5001 / 2, sum);
	ATF_CHECK(!plock_next(node[1].p, &at, &info));
	unchecked = false;
	end();
}

/*
 * The requests that one client queues during a recovery are limited; another
 * client's unlock is not affected.
 */
ATF_TC_WITHOUT_HEAD(unanswered);
ATF_TC_BODY(unanswered, tc)
{
	unsigned i;

	begin();
	ask(1, 11, 1, LOCK, 1);
	settle();
	stage(LSS_STOP);
	unchecked = true;
	for (i = 0; node[1].answer[2] == NONE; i++) {
		ATF_REQUIRE(i < 20000);
		ask(1, 10, 1, UNLOCK, 2);
	}
	ATF_CHECK_EQ(16384, i - 1);
	ATF_CHECK_EQ(ENOLCK, node[1].answer[2]);
	ask(1, 11, 1, UNLOCK, 3);
	ATF_CHECK_EQ(NONE, node[1].answer[3]);
	/* The client leaves and rejoins. */
	send_event(1, LSE_DROP, 10, 1);
	stage(LSS_LOCKS);
	stage(LSS_RUN);
	ATF_CHECK_EQ(0, node[1].answer[3]);
	ask(1, 10, 2, UNLOCK, 4);
	ATF_CHECK_EQ(0, node[1].answer[4]);
	unchecked = false;
	end();
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, unanswered);
	ATF_TP_ADD_TC(tp, listed);
	ATF_TP_ADD_TC(tp, nfs_mark);
	ATF_TP_ADD_TC(tp, delegated);
	ATF_TP_ADD_TC(tp, listed_delegated);
	ATF_TP_ADD_TC(tp, next_delegate);
	ATF_TP_ADD_TC(tp, leaves_before_answer);
	ATF_TP_ADD_TC(tp, gone_before_it_runs);
	ATF_TP_ADD_TC(tp, joined_twice);
	ATF_TP_ADD_TC(tp, killed_in_flight);
	ATF_TP_ADD_TC(tp, full);
	ATF_TP_ADD_TC(tp, full_elsewhere);
	ATF_TP_ADD_TC(tp, full_at_once);
	ATF_TP_ADD_TC(tp, full_at_once_alone);
	ATF_TP_ADD_TC(tp, full_lockspace);
	ATF_TP_ADD_TC(tp, full_after_recovery);
	ATF_TP_ADD_TC(tp, full_of_waiters);
	return atf_no_error();
}
