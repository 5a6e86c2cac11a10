/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Cancels an operator's fence request if every level has failed and the node is
 * back.  Otherwise a device that recovers could switch off a member long after
 * the request.
 *
 * If all members know this rule, each completes the entry at the same position
 * of the order.  The first version keeps trying until it sees a success, so in
 * a mixed view every newer member orders a success with the class REJOIN.
 *
 * fencing_cancel.1  No device is started for an entry that is due to be
 *     cancelled.
 * fencing_cancel.2  The returned node registers no key before the entry is done
 *     (unfence.1): a member of the first version might still remove the key.
 * fencing_cancel.3  If a member cancels a request, the others follow.  Members
 *     count attempts differently if a view ends during a reload
 *     (fencing_conf.c), so each also orders its decision.
 *
 * clusterd-protocol(7), section 8.2.
 */

#include <errno.h>
#include <stdio.h>

#include "core/common/version.h"
#include "fencing_internal.h"

static const char back_anyway[] =
    "no device could switch it off, and a newer incarnation is back";

static bool
has_evidence_feature(const struct fencing *f)
{
	return (f->view.features & FEATURE_EVIDENCE) != 0;
}

/*
 * True if every level has used its tries, there is no level, or no executor is
 * left.  The first version appoints no new executor for a node that is back.
 */
static bool
tried_all(const struct fencing *f, const struct victim *v)
{
	return v->state == FS_MANUAL || v->attempt >= fencing_rounds(f, v) ||
	    fencing_turn(f, v->node, fencing_number(v)) == NULL ||
	    (!has_evidence_feature(f) &&
		!view_has(&f->view, v->executor, v->exec_inc));
}

bool
fence_cancel_due(const struct fencing *f, const struct victim *v)
{
	return v->state != FS_DONE && fencing_is_back(f, v) && tried_all(f, v);
}

/*
 * A waiting operator gets an error, and so does not assume the machine is off.
 */
void
fence_cancel(struct fencing *f, struct victim *v, struct bus *bus)
{
	char text[256], name[FENCING_NAME];

	(void)snprintf(text, sizeof(text),
	    "node %s is not fenced, because no device could switch it off; it "
	    "is back, and is left alone",
	    fencing_name(f, v->node, name));
	cmd_answer(f, v->node, FM_REQUEST, EIO, text, bus);
	fencing_finish(f, v, EVID_REJOIN, back_anyway, bus);
}

bool
fence_cancel_now(struct fencing *f, struct victim *v, struct bus *bus)
{
	struct wbuf w;

	if (!has_evidence_feature(f) || !fence_cancel_due(f, v))
		return false;
	fence_cancel(f, v, bus);
	if ((f->view.features & FEATURE_CANCEL) != 0) { /* fencing_cancel.3 */
		wbuf_init(&w, 32);
		wbuf_u8(&w, FM_CANCELLED);
		wbuf_u16(&w, v->node);
		wbuf_u64(&w, v->inc);
		fencing_order(bus, &w);
		wbuf_free(&w);
	}
	return true;
}

/*
 * A failure that is ordered first voids the message, so repeat it per attempt.
 */
void
fence_cancel_send(struct fencing *f, struct bus *bus)
{
	struct victim *v;

	if (!f->primary || !f->synced || has_evidence_feature(f))
		return;
	for (v = f->v; v < f->v + f->n; v++) {
		if (v->state != FS_PENDING || !fence_cancel_due(f, v) ||
		    (v->spared_in == f->view.epoch &&
			v->spared_at == v->attempt))
			continue;
		v->spared_in = f->view.epoch;
		v->spared_at = v->attempt;
		run_result(v, true, EVID_REJOIN, back_anyway, bus);
	}
}

/* Accepted exactly when the first version would accept it as a success. */
void
fence_cancel_received(struct fencing *f, struct victim *v, unsigned attempt,
    struct bus *bus)
{
	if (!has_evidence_feature(f) && v->state == FS_PENDING &&
	    attempt == fencing_number(v))
		fence_cancel(f, v, bus);
}

bool
fencing_is_pending(const struct fencing *f, uint16_t node)
{
	const struct victim *v;

	for (v = f->v; v < f->v + f->n; v++) {
		if (v->node == node &&
		    v->state == FS_PENDING) /* fencing_cancel.2 */
			return true;
	}
	return false;
}
