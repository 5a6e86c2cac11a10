/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The messages of the search for deadlocks (dlm_owner.c, dlm_deadlock.c), with
 * the right epoch and number, so that they reach every round.  The lock manager
 * of node 1 coordinates, and has an owner that waits for itself.
 *
 * Input: records (rig.h).  op is the kind of a message from node 2; with op 0,
 * arg + 1 times 50 ms pass.
 */

#include "core/common/version.h"
#include "core/lock/dlm_deadlock.h"
#include "fuzz.h"
#include "regress/rig/core/rig.h"

/* Lets time pass, runs the timers that are due, and discards the output. */
static void
run(struct dlm *d, struct bus *b, uint64_t us)
{
	b->now += us;
	while (dlm_deadline(d) <= b->now)
		dlm_timer(d, b);
	dlm_check(d);
	bus_clear(b);
	actions_clear(b->out);
}

static void
request(struct dlm *d, struct bus *b, uint32_t type, const void *data,
    size_t len)
{
	struct note *n = bus_note(b, NOTE_REQUEST, data, len);

	n->client = 1;
	n->msgtype = type;
	dlm_request(d, 1, n, b);
}

static void
set_up(struct dlm *d, struct bus *b)
{
	static const enum ls_stage stages[] = { LSS_STOP, LSS_DIR, LSS_LOCKS,
		LSS_RUN };
	static const struct view view = { .epoch = 1,
		.n = 2,
		.members = { { .node = 1 }, { .node = 2 } },
		.features = FEATURES };
	static const struct ls_member self = { .node = 1, .inc = 1, .slot = 1 };
	static const uint8_t owner[12] = { [3] = 1, [11] = 7 };
	uint8_t lock[18] = { [3] = 1, [8] = DLM_EX, [16] = 1, [17] = 'x' };
	struct ls_event ev = { .lsid = 1,
		.name = "ls",
		.epoch = 2,
		.nmembers = 1,
		.members = &self };

	dlm_note(d, &(struct note){ .type = NOTE_VIEW, .view = &view }, b);
	for (unsigned i = 0; i < NITEMS(stages); i++) {
		ev.stage = stages[i];
		ev.type = ev.stage == LSS_STOP ? LSE_STOP :
		    ev.stage == LSS_RUN	       ? LSE_RUN :
						 LSE_STAGE;
		dlm_note(d, &(struct note){ .type = NOTE_LS, .ls = &ev }, b);
		run(d, b, 1);
	}
	request(d, b, M_LS_OWNER, owner, sizeof(owner));
	for (lock[7] = 1; lock[7] <= 2; lock[7]++)
		request(d, b, M_LOCK, lock, sizeof(lock));
	run(d, b, DEADLOCK_AGE);
	ASSERT(d->deadlock->search != NULL);
}

static void
message(struct dlm *d, struct bus *b, const struct rig_op *op)
{
	const struct dlm_msg m = { .type = DM_SEARCH, .epoch = 1 };
	struct note *n;
	struct wbuf w;

	wbuf_init(&w, DLM_WIRE_MAX);
	dlm_wire_put(&w, &m);
	wbuf_u8(&w, op->op);
	wbuf_u32(&w, d->deadlock->nsearches);
	wbuf_bytes(&w, op->data, op->len);
	n = bus_note(b, NOTE_MESSAGE, w.data, w.len);
	n->node = 2;
	n->chan = CHAN_DLM;
	dlm_note(d, n, b);
	wbuf_free(&w);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct dlm *d = dlm_new(1, 1);
	struct actions out;
	struct rig_op op;
	struct rbuf in;
	struct bus b = { 0 };

	ASSERT(d != NULL);
	bus_init(&b);
	actions_init(&out);
	b.out = &out;
	set_up(d, &b);
	rbuf_init(&in, data, len);
	while (rig_next(&in, &op)) {
		if (op.op != 0)
			message(d, &b, &op);
		run(d, &b, op.op != 0 ? 1 : 50 * RIG_MS * (op.arg + 1U));
	}
	dlm_free(d);
	return 0;
}
