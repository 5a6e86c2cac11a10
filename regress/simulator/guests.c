/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The world "guests", a fifth of the seeds with "driver" and "storage".  The programs stand for
 * guests with failover: reservation.  They lock in GUEST_SPACE, and rely on
 * their locks until their node's key is removed; INV_LOCK_EXCLUDE sees an
 * earlier grant.
 *
 * INV_STALE  After a node outside its view has removed its key, an incarnation
 *     ends no pause.  Its guests run for at most GUEST_GRACE_US, unless an
 *     operator restores the key.  They end if it has been told of the fence,
 *     and has quorum alone; other views first decide by node_key.2 and 5.
 * INV_CUT_OFF  GUEST_SPACE never waits for a node that is cut off.
 */

#include "client.h"
#include "config/service_keys.h"
#include "core/node/node_internal.h"
#include "storage.h"

void
guests_draw(const struct sim *s, struct conf *c)
{
	static struct conf_service guest = { .name = "web",
		.nunits = 1,
		.units = { "clusterd-guest@web.service" },
		.nvolumes = 1,
		.volumes = { "vol" },
		.check_us = 10 * SEC,
		.start_us = 600 * SEC,
		.stop_us = CONF_STOP_US,
		.guest = "/vol/web.xml",
		.migrate_us = CONF_MIGRATE_US,
		.failover = FAILOVER_RESERVATION };

	if (!world_is(s, WORLD_GUESTS))
		return;
	c->services = malloc(sizeof(guest));
	ASSERT(c->services != NULL);
	c->services[c->nservices++] = guest;
}

const char *
guests_name_space(const struct sim *s)
{
	return world_is(s, WORLD_GUESTS) ? GUEST_SPACE : "other";
}

void
guests_cut(struct sim *s, unsigned i)
{
	if (!world_is(s, WORLD_GUESTS))
		return;
	s->nodes[i].cut_at = node_local(s, i);
	for (unsigned k = 1; k < SIM_CLIENTS; k++) {
		client_kill(s, i, k);
		locks_forget(s, &s->nodes[i].clients[k]);
	}
}

static void
check_lease(struct sim *s, unsigned i)
{
	const bool is_restored = world_is(s, WORLD_REGISTER);
	const struct sim_node *n = &s->nodes[i];
	struct guest_lease l;

	ASSERT(node_get_guest_lease(n->core, &l));
	if (l.resume_until > n->cut_at &&
	    (!is_restored || !s->race || reserve_is_loser(s, i)))
		sim_fail(s, INV_STALE, "n%u resumes guests after its fence",
		    n->id);
	if (l.run_until > n->cut_at + GUEST_GRACE_US && !is_restored)
		sim_fail(s, INV_STALE, "n%u runs guests after its fence",
		    n->id);
	if (n->view.primary && n->view.n == 1 && reserve_is_loser(s, i) &&
	    !l.is_lost && n->core->state == NODE_RUNNING)
		sim_fail(s, INV_STALE, "n%u keeps its guests, but has lost",
		    n->id);
}

void
guests_check(struct sim *s, unsigned i)
{
	struct ls_info ls;

	if (!world_is(s, WORLD_GUESTS))
		return;
	if (reserve_is_ousted(s, i) && !reserve_is_undone(s))
		check_lease(s, i);
	/* These runs have older members, beside which the key is refused. */
	if (s->mixed || s->seed % 4 == 0)
		return;
	for (unsigned k = 0; lspace_info(s->nodes[i].core->lspace, k, &ls); k++)
		if (ls.cut && strcmp(ls.name, GUEST_SPACE) == 0)
			sim_fail(s, INV_CUT_OFF,
			    "guests wait for n%u, which is cut off",
			    ls.waits_for);
}
