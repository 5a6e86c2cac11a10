/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The jobs of driver: reservation.  Each is one run of clusterd-reserve(8),
 * which reads the keys back itself (keys.1).
 *
 * Unlike in judge.5, the victim need not have been seen with its key.  If it
 * has quorum too, it writes only after it has removed our key, and it never
 * registers after that (fencing_key.3).
 */

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "config/conf_reservation.h"
#include "host/carrier.h"
#include "job_internal.h"

#define NO_CARRIER_US  (RESERVE_CARRIER_SECONDS * UINT64_C(1000000))
#define SILENT_PATH_US (RESERVE_PATH_SECONDS * UINT64_C(1000000))
/* From this exit status on, proof_result has the order of fence_plug. */
#define FIRST_FINDING 3

static char statedir[PATH_MAX];
static uint16_t self;

void
jobs_set_node(const char *dir, uint16_t node)
{
	strlcpy(statedir, dir, sizeof(statedir));
	self = node;
}

/*
 * The node that has lost its network should lose the race.  A dynamic route
 * also vanishes with a dead peer, whose fence must not wait.
 */
static bool
has_carrier(const struct conf_node *n, const struct conf_node *peer)
{
	const int fd = carrier_open();
	bool found = false;

	for (unsigned k = 0; !found && k < MIN(n->nlinks, peer->nlinks); k++)
		found = carrier_detect(fd, n->links[k], peer->links[k],
		    CARRIER_ROUTE_OPTIONAL);
	if (fd != -1)
		close(fd);
	return found;
}

/*
 * keys.11.  A path that falls silent after the driver's decision delays the
 * proof.  The driver allows for that if the timeout exceeds the least of E067.
 */
static uint64_t
get_deadline(const struct job *j)
{
	const uint64_t least = UINT64_C(1000000) *
	    (conf_reservation_get_wait(conf_reservation(j->r.conf)) +
		RESERVE_MARGIN_SECONDS);
	const uint64_t spare = j->r.timeout_us - MIN(least, j->r.timeout_us);

	return j->deadline - MIN(spare, SILENT_PATH_US);
}

bool
job_reserve_input(struct job *j, const char *action, struct wbuf *w)
{
	static const char *const tasks[] = { "prove", [FENCE_CHECK] = "check",
		[FENCE_PREPARE] = "prepare", [FENCE_REGISTER] = "register",
		[FENCE_RESERVE] = "reserve", [FENCE_SETTLE] = "settle" };
	const struct conf_node *me = conf_node(j->r.conf, self);
	const uint32_t ours = conf_volumes_of(j->r.conf, self);
	const uint32_t theirs = conf_volumes_of(j->r.conf, j->r.victim->id);
	struct reserve_request r = { .action = action,
		.statedir = statedir,
		.self = self,
		.target = j->r.victim->id,
		.disks = ours & theirs,
		.deadline = j->r.action == FENCE_OFF ? get_deadline(j) : 0 };

	if (j->r.action == FENCE_UNFENCE)
		r.registered = ours & ~j->r.unkeyed;
	else if (j->r.action == FENCE_TEST) {
		r.action = tasks[j->r.task];
		r.disks &= ~j->r.unkeyed;
	} else if (me == NULL || r.disks != theirs ||
	    (theirs == 0 && !j->r.outvoted)) {
		strlcpy(j->text,
		    theirs == 0 ?
			"that node may have quorum too, and has no disk" :
			"this node lacks a volume of that node",
		    sizeof(j->text));
		return false;
	} else if (!j->r.outvoted && !has_carrier(me, j->r.victim))
		r.delay = (unsigned)(MIN(NO_CARRIER_US, j->r.timeout_us / 2) /
		    1000000);
	conf_reservation_put(j->r.conf, &r, w);
	return !w->err;
}

void
job_reserve_done(struct job *j, int code)
{
	if (j->r.action == FENCE_UNFENCE)
		job_finish_unfence(j, code == 0 ? UNFENCE_DONE : UNFENCE_RETRY);
	else if (j->r.action == FENCE_OFF && code == 0)
		job_finish_fence(j, FENCE_FABRIC);
	else if (j->r.action == FENCE_OFF && code == 2)
		job_fail_keyless(j);
	else if (j->r.action == FENCE_TEST && (code == 0 || code == 2))
		job_finish_test(j, code == 0 ? PLUG_ON : PLUG_CUT);
	else if (j->r.action == FENCE_TEST && code >= FIRST_FINDING &&
	    code <= FIRST_FINDING + PLUG_OLD_KEY - PLUG_UNSAFE)
		job_finish_test(j, PLUG_UNSAFE + code - FIRST_FINDING);
	else
		job_fail(j);
}
