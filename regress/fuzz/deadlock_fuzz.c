/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The messages of the search for deadlocks (dlm_owner.c, dlm_deadlock.c), with
 * the right epoch and number, so that they reach every round.  The victim is
 * the coordinator, and has an owner that waits for itself.
 *
 * Input: records (rig.h).  op is the kind of a message from the other node,
 * whose own answers never come; with op 0 a millisecond passes.
 */

#include "core/lock/dlm_deadlock.h"
#include "fuzz.h"
#include "regress/rig/core/rig.h"

#define CLIENT 2 /* of rig.c; its lockspace is 1 */

static void
wait_for_itself(struct rig *r)
{
	static const uint8_t owner[12] = { [3] = 1, [11] = 7 };
	uint8_t lock[18] = { [3] = 1, [8] = DLM_EX, [16] = 1, [17] = 'x' };

	rig_request(r, r->victim, CLIENT, M_LS_OWNER, owner, sizeof(owner));
	for (lock[7] = 100; lock[7] < 102; lock[7]++)
		rig_request(r, r->victim, CLIENT, M_LOCK, lock, sizeof(lock));
}

static void
message(struct rig *r, const struct rig_op *op)
{
	const struct deadlock *dl = r->node[r->victim]->dlm->deadlock;
	const struct dlm_msg m = { .type = DM_SEARCH, .epoch = dl->epoch };
	struct note *n;
	struct wbuf w;

	wbuf_init(&w, 2 * DLM_WIRE_MAX);
	dlm_wire_put(&w, &m);
	wbuf_u8(&w, op->op);
	wbuf_u32(&w, dl->nsearches);
	wbuf_bytes(&w, op->data, op->len);
	n = rig_note(r, r->victim, NOTE_MESSAGE, w.data, w.len);
	n->node = r->friend;
	n->inc = rig_inc(r->friend);
	n->chan = CHAN_DLM;
	rig_route(r, r->victim);
	wbuf_free(&w);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct rig *r = rig_new(RIG_VICTIM_LEADS | RIG_LOCKS);
	struct rig_op op;
	struct rbuf in;

	wait_for_itself(r);
	rig_run(r, DEADLOCK_AGE - RIG_MS);
	r->deaf[r->friend] = true;
	rig_run(r, 2 * RIG_MS);
	ASSERT(r->node[r->victim]->dlm->deadlock->search != NULL);
	rbuf_init(&in, data, len);
	while (rig_next(&in, &op) && r->node[r->victim] != NULL) {
		if (op.op != 0)
			message(r, &op);
		rig_run(r, op.op == 0 ? RIG_MS : 1);
	}
	rig_free(r);
	return 0;
}
