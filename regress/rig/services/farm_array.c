/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The farm's fence by a reservation, with the real freezer of the parent.  The
 * lease imitates node_guests.c, which the simulator tests.
 */

#include <unistd.h>

#include "farm.h"

#define WAIT_US (5 * SECOND) /* keys.10 */
#define POLL_US (3 * SECOND) /* node_key.4 */

bool
array_has_freed(const struct machine *m, unsigned service)
{
	return m->is_cut && m->locks[service].space == FAILOVER_RESERVATION;
}

static void
renew_lease(struct machine *m)
{
	struct guest_lease *l = &m->freezer.lease;
	const bool has_key = m->preempt_at == 0 || farm.now < m->preempt_at;

	if (!m->isolated)
		l->resume_until = farm.now + MS;
	if (!m->isolated || (has_key && !m->lacks_array))
		l->run_until = farm.now + GUEST_GRACE_US;
	l->is_lost |=
	    !has_key && !m->lacks_array && farm.now >= m->preempt_at + POLL_US;
}

static void
run_freezer(struct machine *m)
{
	char value = 0;

	farm.here = m;
	(void)freezer_enforce(&m->freezer, farm.conf, m->orders.mounted);
	farm.here = NULL;
	for (struct qemu *q = m->qemus; q < m->qemus + SERVICES; q++) {
		if (q->freeze_fd == 0)
			continue;
		REQUIRE(pread(q->freeze_fd, &value, 1, 0) == 1);
		q->is_frozen = value == '1';
		close(q->freeze_fd);
		q->freeze_fd = 0;
	}
}

uint64_t
array_advance(struct machine *m)
{
	const bool runs = m->member && farm.now >= m->wakes_at;

	if (!farm.reserves)
		return UINT64_MAX;
	if (runs && !m->engine_hangs)
		renew_lease(m);
	if (runs)
		run_freezer(m);
	if (m->preempt_at != 0 && !m->is_cut &&
	    farm.now >= m->preempt_at + WAIT_US) {
		m->is_cut = true;
		cluster_change_view();
	}
	return farm.now + 250 * MS;
}
