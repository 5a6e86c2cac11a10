/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Only its agent knows whether a device needs unfencing, so the local fence
 * process runs each device that can fence this node, one after the other.
 *
 *   OUT -synced primary view-> CHECK -all others have their keys-> RUN
 *   RUN -ok, last device-> DONE
 *   CHECK, RUN -failed-> PAUSE -time-> CHECK
 *
 * unfence.1  Nothing runs before the others have admitted this incarnation:
 *            their fences of earlier incarnations are then done or cancelled.
 *            A rejoin does not cancel an operator's request, so unfencing waits
 *            for that fence, which would remove the new key.
 * unfence.2  No lockspace starts on this node before DONE (U7 of lspace.c), so
 *            unfencing cannot undo a fence of this incarnation that mattered:
 *            there was nothing to recover.
 * unfence.3  DONE is final.  A node that is fenced later returns as a new
 *            incarnation, which waits for all writes of earlier ones
 *            (writes.h).
 * unfence.4  No agent runs for disks on which a member that uses lockspaces has
 *            no key.  If the disks have lost all keys, all nodes can write; the
 *            first agent to register a key also reserves the disk, and cuts off
 *            the others in mid-write.  A member that begins to use a lockspace
 *            while that agent runs is cut off too: its mount fails early, and
 *            the others recover its synced data from its journal.  A node that
 *            finds a member without a key has all members test the device.
 *            With FEATURE_0_6, the driver also waits for a reservation there:
 *            a failed repair may have left a key on only some paths.  No agent
 *            starts while a member is not heard: it may have begun to work.
 * unfence.5  An incarnation never registers a lost key on its own, whatever it
 *            reads from the disk.  It might see that all keys are gone, and be
 *            paused; the others register again, fence it (removing nothing) and
 *            replay its journal; it resumes, registers and writes.  If it were
 *            the first, it would also cut off the others (unfence.4).  So all
 *            nodes register together (node_repair.c), or an operator does that
 *            (devices.4).  An idle node starts over (node_proof.2).
 * unfence.6  A lost node that could go on alone may have removed our key, and
 *            changed what our mounts have cached.  So when that node is fenced,
 *            confirmed or back, we check our key before any volume resumes
 *            here.  Without the key this incarnation ends.  With two_node, that
 *            includes a node that was lost before we joined.
 * unfence.7  With driver: reservation, a reload may give this node a volume.
 *            We then register on that disk alone, also after DONE.  Until then
 *            no mount joins its lockspace (lspace_cover.6), so a fence that
 *            this registration undoes had nothing to recover there.
 * unfence.8  An incarnation that has lost a fence (node_key.2) keeps the doubt
 *            of unfence.6, registers nowhere, and fails that check even if its
 *            key is back.  The check waits only for the fence of a rival: the
 *            next incarnation could register, and cut off the winner.
 *
 * clusterd-protocol(7), section 8.2.
 */

#include <stdio.h>

#include "config/conf_reservation.h"
#include "core/common/version.h"
#include "core/view/member.h"
#include "devices.h"
#include "fencing_msg.h"
#include "unfence.h"

#define AGAIN_US    UINT64_C(1000000)
#define AGAIN_MAX   5 /* services wait only 30 s for a late mount */
#define UNFENCE_REQ (UINT32_C(1) << 30)

struct unfence {
	const struct conf *conf;
	uint16_t self;
	bool (*used)(const void *, uint16_t, uint64_t);
	bool (*fence_pending)(const void *, uint16_t);
	const void *arg;
	struct view view;
	bool in;	  /* the view is primary and synced */
	unsigned member;  /* view index of the last key check */
	uint64_t checked; /* bits by view index: this attempt found the key */
	bool checks_key;  /* a key check is running */
	bool asked;	  /* for the members' tests, in this view */
	unsigned device;  /* the next device; ndevices: DONE */
	bool doubted;	  /* unfence.6 */
	bool conceded;	  /* unfence.8 */
	unsigned recheck; /* the next device on which to check our key */
	uint32_t unkeyed; /* the volumes that are still to be registered */
	bool adding;	  /* the last request was for unfence.7 */
	uint32_t req;	  /* the running request; 0: none */
	uint32_t last;
	unsigned failed; /* times in a row */
	uint64_t at;	 /* us: next attempt */
	char why[256];	 /* the last failure, or "" */
	/* The last storage agent that was recognized by its metadata. */
	char storage_agent[CONF_PATH_LEN];
};

/* Advances to the next device that could cut us off from the disks. */
static void
skip_to_needed(struct unfence *u)
{
	const struct conf *c = u->conf;

	while (u->device < c->ndevices &&
	    (c->fence_manual || !conf_device_runs(&c->devices[u->device]) ||
		conf_agent_permits(&c->devices[u->device]) ||
		conf_device_target(&c->devices[u->device], u->self) == -1))
		u->device++;
}

struct unfence *
unfence_new(const struct conf *conf, uint16_t self,
    bool (*used)(const void *, uint16_t, uint64_t),
    bool (*fence_pending)(const void *, uint16_t), const void *arg)
{
	struct unfence *u = calloc(1, sizeof(*u));

	if (u == NULL)
		return NULL;
	u->conf = conf;
	u->self = self;
	u->used = used;
	u->fence_pending = fence_pending;
	u->arg = arg;
	u->unkeyed = conf_volumes_of(conf, self);
	skip_to_needed(u);
	return u;
}

void
unfence_free(struct unfence *u)
{
	free(u);
}

bool
unfence_done(const struct unfence *u)
{
	return u->device == u->conf->ndevices;
}

bool
unfence_is_idle(const struct unfence *u)
{
	return unfence_done(u) && !u->doubted && u->unkeyed == 0;
}

uint32_t
unfence_list_unkeyed(const struct unfence *u)
{
	return u->unkeyed;
}

/* The keys are checked when all are registered. */
static bool
rechecks(const struct unfence *u)
{
	return u->doubted && unfence_done(u);
}

/* unfence.7.  The check of our keys goes first, unless it waits for a fence. */
static bool
adds_disks(const struct unfence *u)
{
	return u->unkeyed != 0 && unfence_done(u) && !u->conceded &&
	    (!u->doubted || u->fence_pending(u->arg, 0));
}

static void
set_unkeyed(struct unfence *u, uint32_t volumes, struct bus *bus)
{
	u->unkeyed = volumes;
	bus_note(bus, NOTE_KEYS_DUE, NULL, 0)->unkeyed = volumes;
}

static bool
is_due(const struct unfence *u)
{
	if (!u->in || u->req != 0)
		return false;
	if (u->conceded && !view_forks(&u->view))
		return true;
	if (adds_disks(u))
		return !u->fence_pending(u->arg, u->self);
	if (rechecks(u))
		return !u->fence_pending(u->arg, 0);
	return !unfence_done(u) && !u->fence_pending(u->arg, u->self);
}

static unsigned
get_device(const struct unfence *u)
{
	if (u->adding)
		return (unsigned)(conf_reservation(u->conf) - u->conf->devices);
	return rechecks(u) ? u->recheck : u->device;
}

/* Sets the doubt if a device from this index on has a key of ours. */
static void
doubt_keys(struct unfence *u, unsigned device, struct bus *bus)
{
	const struct conf *c = u->conf;
	bool was = u->doubted;

	if (u->conceded)
		device = 0;
	while (device < c->ndevices &&
	    (c->fence_manual || !conf_agent_reserves(&c->devices[device]) ||
		conf_device_target(&c->devices[device], u->self) == -1))
		device++;
	u->recheck = device;
	u->doubted = device < c->ndevices;
	u->why[0] = '\0';
	if (was != u->doubted)
		bus_note(bus, NOTE_KEY_DOUBTED, NULL, 0)->key_doubted = !was;
}

static void
cancel_request(struct unfence *u, struct bus *bus)
{
	if (u->req != 0)
		actions_add(bus->out, ACT_FENCE_CANCEL, NULL, 0)->req = u->req;
	u->req = 0;
}

void
unfence_concede(struct unfence *u, struct bus *bus)
{
	u->conceded = true;
	u->at = bus->now;
	cancel_request(u, bus);
	doubt_keys(u, 0, bus);
}

bool
unfence_doubts_key(const struct unfence *u)
{
	return u->doubted;
}

/* unfence.6.  With two_node, a node that is back may have been alone. */
static bool
has_lost_rival(const struct view *v)
{
	for (unsigned i = 0; v->primary && i < v->nlost; i++) {
		if (!v->lost[i].clean &&
		    (view_forks(v) ||
			(v->elect.two_node &&
			    view_find(v, v->lost[i].node) != NULL)))
			return true;
	}
	return false;
}

/* An absent voter can go on alone, even if its votes no longer count here. */
static bool
is_split_pair(const struct view *v)
{
	const struct electorate *e = &v->elect;

	for (unsigned i = 0; e->two_node && i < e->n; i++)
		if (e->v[i].votes > 0 && view_find(v, e->v[i].node) == NULL)
			return view_forks(v);
	return false;
}

bool
unfence_has(const struct unfence *u, unsigned device)
{
	return device < u->device &&
	    (u->unkeyed == 0 ||
		u->conf->devices[device].driver != DRIVER_RESERVATION);
}

/* The next member that the reservation would cut off if keyless, or NULL. */
static const struct view_member *
next_user(struct unfence *u)
{
	const struct conf_device *d = &u->conf->devices[u->device];
	const struct view_member *m;

	if (!conf_agent_reserves(d))
		return NULL;
	/* An idle member may have begun to work during the last check. */
	for (u->member = 0; u->member < u->view.n; u->member++) {
		m = &u->view.members[u->member];
		if (m->node != u->self && (u->checked >> u->member & 1) == 0 &&
		    conf_device_target(d, m->node) != -1 &&
		    u->used(u->arg, m->node, m->inc))
			return m;
	}
	return NULL;
}

/* unfence.6 */
static void
end_incarnation(struct bus *bus)
{
	static const char why[] =
	    "its key is gone from the shared disks: another node may have "
	    "fenced it; see: status";

	bus_note(bus, NOTE_DIE, why, sizeof(why));
}

static void
run_next(struct unfence *u, struct bus *bus)
{
	const struct view_member *m;
	struct action *act;

	if (!is_due(u) || bus->now < u->at)
		return;
	if (u->conceded) {
		end_incarnation(bus);
		return;
	}
	/* A key that is registered after the rival's fence is safe from it. */
	if (u->last == 0 && !u->fence_pending(u->arg, 0))
		doubt_keys(u, u->conf->ndevices, bus);
	u->adding = adds_disks(u);
	if (u->adding)
		m = NULL;
	else
		m = rechecks(u) ? view_find(&u->view, u->self) : next_user(u);
	u->checks_key = m != NULL;
	act = actions_add(bus->out,
	    u->checks_key ? ACT_FENCE_TEST : ACT_UNFENCE, NULL, 0);
	/* Fences use lower numbers, tests higher ones. */
	u->req = act->req = ++u->last | UNFENCE_REQ |
	    (m != NULL && m->node == u->self ? OWN_KEY_REQ : 0);
	act->node = u->checks_key ? m->node : u->self;
	act->unkeyed = act->node == u->self ? u->unkeyed : 0;
	act->life = u->checks_key ? m->inc : 0;
	act->device = (uint16_t)get_device(u);
	act->code = u->checks_key ? FENCE_TEST : FENCE_UNFENCE;
	act->timeout_us = u->conf->devices[act->device].timeout_us;
}

void
unfence_note(struct unfence *u, const struct note *n, struct bus *bus)
{
	if (n->type == NOTE_VIEW) {
		u->view = *n->view;
		u->in = u->asked = false;
		u->checked = 0;
		/* The check refers to a member of the old view. */
		if (u->checks_key)
			u->req = 0;
		if (has_lost_rival(&u->view))
			doubt_keys(u, 0, bus);
	} else if (n->type == NOTE_WEDGE)
		u->in = false;
	else if (n->type == NOTE_FENCED) {
		/* Only a node with a key can have removed the rival's. */
		if (rechecks(u) && is_due(u) && u->view.n == 1 &&
		    !adds_disks(u) && u->conf->ndevices == 1 &&
		    n->fenced.evidence == EVID_FABRIC)
			doubt_keys(u, u->conf->ndevices, bus);
		run_next(u, bus);
	} else if (n->type == NOTE_SYNCED && u->view.primary &&
	    n->synced.epoch == u->view.epoch) {
		u->in = true;
		run_next(u, bus);
	}
}

/* If the agent cannot run, its name shows whether it needs unfencing. */
static bool
is_unfence_needed(const struct conf_device *d, enum fence_proof proof)
{
	return proof == FENCE_FABRIC || conf_agent_reserves(d);
}

/* Only a new cause gets an event, so that an outage displaces no history. */
static void
try_later(struct unfence *u, const char *text, struct bus *bus)
{
	uint64_t pause = AGAIN_US * MIN(1u << MIN(u->failed, 5u), AGAIN_MAX);
	const char *why = text[0] != '\0' ? text : "its agent failed";

	u->failed++;
	u->checked = 0;
	u->at = bus->now + pause;
	if (strncmp(u->why, why, sizeof(u->why) - 1) == 0)
		return;
	strlcpy(u->why, why, sizeof(u->why));
	if (u->adding) {
		bus_event(bus, EVK_FENCE, EVL_WARN,
		    "fence: this node cannot mount an added volume, because its "
		    "key is not registered: %s; the node keeps trying",
		    u->why);
		return;
	}
	if (rechecks(u)) {
		bus_event(bus, EVK_FENCE, EVL_WARN,
		    "fence: volumes wait, because device %s cannot tell whether "
		    "this node still has its key: %s; the node keeps trying",
		    u->conf->devices[u->recheck].name, u->why);
		return;
	}
	bus_event(bus, EVK_FENCE, EVL_WARN,
	    "fence: this node may not write to the shared disks yet, because "
	    "device %s failed to unfence it: %s; no volume is mounted here "
	    "before it does; the node keeps trying",
	    u->conf->devices[u->device].name, u->why);
}

/* unfence.6 */
static void
take_own_key(struct unfence *u, bool ok, enum fence_plug plug, const char *text,
    struct bus *bus)
{
	if (ok && plug == PLUG_CUT) {
		end_incarnation(bus);
	} else if (ok && (plug == PLUG_ON || plug > PLUG_CUT)) {
		u->failed = 0;
		doubt_keys(u, u->recheck + 1, bus);
		run_next(u, bus);
	} else {
		try_later(u, text, bus);
	}
}

bool
unfence_key_checked(struct unfence *u, uint32_t req, bool ok,
    enum fence_plug plug, const char *text, struct bus *bus)
{
	const struct conf_node *cn;
	char why[sizeof(u->why)];

	if ((req & UNFENCE_REQ) == 0 || req >> 31 != 0)
		return false;
	if (req != u->req)
		return true;
	u->req = 0;
	if (rechecks(u)) {
		take_own_key(u, ok, plug, text, bus);
		return true;
	}
	if (ok && plug == PLUG_UNSAFE && plug_shows_loss(plug, text) &&
	    (u->view.features & FEATURE_0_6) != 0)
		ok = false; /* unfence.4 */
	if (ok && plug != PLUG_CUT) {
		u->checked |= UINT64_C(1) << u->member;
		run_next(u, bus);
		return true;
	}
	if (ok && !u->asked)
		report_request_test(u->conf->devices[u->device].name, bus);
	u->asked |= ok;
	cn = conf_node(u->conf, u->view.members[u->member].node);
	(void)snprintf(why, sizeof(why),
	    "it would cut off %s, whose key the disks have lost",
	    cn == NULL ? "a node" : cn->name);
	try_later(u, ok ? why : text, bus); /* unfence.4 */
	return true;
}

void
unfence_finished(struct unfence *u, uint32_t req, bool ok,
    enum fence_proof proof, const char *text, struct bus *bus)
{
	const struct conf_device *d;

	if (req == 0 || req != u->req)
		return;
	u->req = 0;
	d = &u->conf->devices[u->adding ? get_device(u) : u->device];
	if (ok && proof == FENCE_FABRIC && !conf_agent_reserves(d))
		strlcpy(u->storage_agent, d->agent, sizeof(u->storage_agent));
	if (!ok && is_unfence_needed(d, proof)) {
		try_later(u, text, bus);
		return;
	}
	if (ok && proof == FENCE_FABRIC)
		bus_event(bus, EVK_FENCE, EVL_INFO,
		    "fence: this node may write to the shared disks, because "
		    "device %s has unfenced it",
		    d->name);
	u->why[0] = '\0';
	u->failed = 0;
	if (d->driver == DRIVER_RESERVATION)
		set_unkeyed(u, 0, bus);
	if (u->adding)
		return;
	u->device++;
	u->checked = 0;
	skip_to_needed(u);
	if (unfence_done(u) && is_split_pair(&u->view) &&
	    u->fence_pending(u->arg, 0))
		doubt_keys(u, 0, bus); /* unfence.6 */
	if (unfence_done(u))
		bus_note(bus, NOTE_UNFENCED, NULL, 0);
	run_next(u, bus);
}

/*
 * Devices are sorted by name, so continue at the same name.  A new device has
 * never cut us off, and one that reserves disks cannot be added
 * (node_conf_list_fixed()).
 */
void
unfence_revised(struct unfence *u, const struct conf *old, struct bus *bus)
{
	const char *next =
	    u->device == old->ndevices ? NULL : old->devices[u->device].name;
	const struct conf *c = u->conf;

	cancel_request(u, bus);
	u->device = 0;
	while (u->device < c->ndevices &&
	    (next == NULL || strcmp(c->devices[u->device].name, next) < 0))
		u->device++;
	skip_to_needed(u);
	u->checked = 0;
	u->failed = 0;
	u->why[0] = '\0';
	u->at = bus->now;
	if (conf_reservation(c) != NULL)
		set_unkeyed(u,
		    conf_volumes_of(c, u->self) &
			~conf_volumes_kept(c, old,
			    conf_volumes_of(old, u->self) & ~u->unkeyed),
		    bus);
	if (u->doubted)
		doubt_keys(u, 0, bus);
	if (next != NULL && unfence_done(u))
		bus_note(bus, NOTE_UNFENCED, NULL, 0);
}

void
unfence_timer(struct unfence *u, struct bus *bus)
{
	run_next(u, bus);
}

uint64_t
unfence_deadline(const struct unfence *u)
{
	return is_due(u) ? u->at : UINT64_MAX;
}

const char *
unfence_get_storage_agent(const struct unfence *u)
{
	return u->storage_agent[0] == '\0' ? NULL : u->storage_agent;
}

const char *
unfence_why(const struct unfence *u, const char **device)
{
	if (u->why[0] == '\0')
		return NULL;
	*device = u->conf->devices[get_device(u)].name;
	return u->why;
}
