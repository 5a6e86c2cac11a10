/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decides how long the guests with failover: reservation may run here.  Another
 * node boots them once our key is removed (U11 of lspace.c).  The array stops
 * their writes; these rules keep their old copies off the network.  The parent
 * carries them out (services/service_freeze.h).
 *
 * node_guests.1  A pause may end only while this incarnation is not exposed
 *     (node_key.2), and no member can have formed a view without it.  A listed
 *     key ends no pause: an operator may have registered it after a fence.
 * node_guests.2  The guests run for GUEST_GRACE_US after that time, or after
 *     the start of a query that has shown our key on their reserved disks.
 * node_guests.3  The guests end when the incarnation has lost a fence.  Our
 *     query is no sighting, since the array may have forgotten all keys.
 *
 * clusterd-protocol(7), section 8.8.
 */

#include "config/conf_reservation.h"
#include "config/service_keys.h"
#include "node_internal.h"

#define QUERY_US  UINT64_C(1000000)
#define QUERY_REQ UINT32_C(0xe8000000) /* above those of polls */

static bool
has_guest_lease(const struct node *n)
{
	return n->conf->nservices > 0 && conf_reservation(n->conf) != NULL;
}

static uint64_t
get_run_end(const struct guest_keys *g)
{
	const uint64_t last = MAX(g->safe_until, g->keyed_at);

	return last == 0 ? 0 : last + GUEST_GRACE_US;
}

/* node_guests.1.  The timeout limits the lease of an engine that hangs. */
void
node_guests_renew(struct node *n)
{
	struct guest_keys *g = &n->guests;
	uint64_t end;

	if (!has_guest_lease(n))
		return;
	end = unfence_doubts_key(n->unfence) ?
	    0 :
	    lease_get_exclusive_end(n->lease);
	if (end > n->now)
		g->safe_until = MIN(end, n->now + n->conf->failure_timeout_us);
	else
		g->safe_until = MIN(g->safe_until, n->now);
}

bool
node_get_guest_lease(const struct node *n, struct guest_lease *l)
{
	*l = (struct guest_lease){ .resume_until = n->guests.safe_until,
		.run_until = get_run_end(&n->guests),
		.is_lost = n->key.lost }; /* node_guests.3 */
	return has_guest_lease(n);
}

static uint32_t
list_volumes(const struct node *n)
{
	const struct conf *c = n->conf;
	uint32_t volumes = 0;

	for (const struct conf_service *s = c->services;
	     s < c->services + c->nservices; s++)
		for (unsigned i = 0;
		     s->failover != FAILOVER_POWER && i < s->nvolumes; i++)
			volumes |= conf_volume_bit(c, s->volumes[i]);
	return volumes & conf_volumes_of(c, n->self) &
	    ~unfence_list_unkeyed(n->unfence);
}

/* No query can help a guest that is paused. */
uint64_t
node_guests_deadline(const struct node *n)
{
	const struct guest_keys *g = &n->guests;

	if (n->now >= get_run_end(g) || n->key.lost)
		return UINT64_MAX;
	return MAX(g->safe_until,
	    g->asked_at + (g->req != 0 ? GUEST_GRACE_US : QUERY_US));
}

void
node_guests_timer(struct node *n)
{
	struct guest_keys *g = &n->guests;
	struct action *act;

	node_guests_renew(n);
	if (node_guests_deadline(n) > n->now)
		return;
	g->asked_at = n->now;
	g->req = 0;
	if (list_volumes(n) == 0 || !lspace_is_joined(n->lspace, GUEST_SPACE))
		return;
	act = actions_add(n->bus.out, ACT_FENCE_TEST, NULL, 0);
	g->req = act->req = ++g->last | QUERY_REQ;
	act->code = FENCE_CHECK;
	act->node = n->self;
	act->life = n->inc;
	act->device = (uint16_t)(conf_reservation(n->conf) - n->conf->devices);
	act->timeout_us = GUEST_GRACE_US;
	act->unkeyed = ~list_volumes(n);
}

/* node_guests.2 */
bool
node_guests_finish(struct node *n, const struct event *ev)
{
	struct guest_keys *g = &n->guests;

	if (ev->req == 0 || ev->req != g->req)
		return false;
	g->req = 0;
	if (ev->ok && ev->plug == PLUG_ON)
		g->keyed_at = g->asked_at;
	if (ev->ok && ev->plug == PLUG_CUT)
		n->key.at = MIN(n->key.at, n->now); /* node_key.4 decides */
	return true;
}
