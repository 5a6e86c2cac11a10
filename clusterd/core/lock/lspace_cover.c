/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decides which mounts of this node a storage fence ends (U6 and U10 of
 * lspace.c).  The other members learn the verdict only from the order: a member
 * of a lockspace counts as a program unless its last message was LO_MOUNT.
 *
 * lspace_cover.1  If a fence device lists its disks, a mount orders LO_MOUNT
 *     only after the parent has judged it, and only if no gap is proven.
 * lspace_cover.2  A gap that appears later is ordered as LO_EXPOSED, in a view
 *     with FEATURE_0_3.
 * lspace_cover.3  A suspect has told nothing about its mounts.  So a gap in its
 *     levels counts for our mount.
 * lspace_cover.4  A proven gap stays until the mount is proven to be covered.
 * lspace_cover.5  A name in "devices" may lead to another disk on each node.
 *     So a member that sees a gap in a lost node's levels orders LO_EXPOSED
 *     for that loss.  The executor does so before it claims the fence.
 *     Without FEATURE_0_3, the executor lets the whole storage fence fail.
 * lspace_cover.6  driver: reservation covers only the volumes that the file
 *     gives to the node, once the node has registered there.  The parent may
 *     take a reload earlier or later, so the core checks that too.
 *
 * clusterd-protocol(7), section 8.3.
 */

#include "config/conf_reservation.h"
#include "config/conf_storage.h"
#include "config/service_keys.h"
#include "ipc/proto.h"
#include "lspace_int.h"

static const struct ls_cover *
find_cover(const struct lspace *l, uint32_t pid, const char *name)
{
	for (unsigned i = 0; i < l->ncovers; i++)
		if (l->covers[i].is.pid == pid &&
		    strcmp(l->covers[i].is.fs, name) == 0)
			return &l->covers[i];
	return NULL;
}

bool
cover_awaits_key(const struct lspace *l, const char *name)
{
	if (strncmp(name, KERNEL_SPACE, strlen(KERNEL_SPACE)) == 0)
		name += strlen(KERNEL_SPACE);
	return l->unkeyed != 0 &&
	    (l->unkeyed & conf_volume_bit(l->conf, name)) != 0;
}

/* lspace_cover.6 */
static bool
is_unlisted(const struct lspace *l, const char *name, uint16_t node)
{
	return conf_reservation(l->conf) != NULL &&
	    (conf_volumes_of(l->conf, node) & conf_volume_bit(l->conf, name)) ==
	    0;
}

/* The lost mount of a volume that a reload has just taken from its node. */
static bool
is_unlisted_loss(const struct lspace *l, const struct space *sp, unsigned i)
{
	return sp->lost[i].mount && !sp->lost[i].fenced &&
	    strcmp(sp->name, GUEST_SPACE) != 0 && /* U11 */
	    is_unlisted(l, sp->name, sp->lost[i].who.node);
}

static bool
is_exposed(const struct lspace *l, const struct attach *a)
{
	const struct ls_cover *c = find_cover(l, a->pid, a->name);
	uint64_t nodes = coverage_bit(l->self);

	for (unsigned i = 0; i < l->nsuspects; i++)
		nodes |= coverage_bit(l->suspects[i].node); /* lspace_cover.3 */
	if (is_unlisted(l, a->name, l->self) || cover_awaits_key(l, a->name))
		return true;
	if (c != NULL)
		return (c->is.nodes & nodes) != 0;
	for (unsigned i = 0; i < l->conf->ndevices; i++)
		if (conf_storage_disks(&l->conf->devices[i]) != NULL)
			return true; /* lspace_cover.1 */
	return conf_reservation(l->conf) != NULL;
}

static void
order_exposed(const struct lspace *l, const struct space *sp,
    const struct ls_member *who, struct bus *b)
{
	struct ls_order o = { .op = LO_EXPOSED,
		.lsid = sp->lsid,
		.client = who->inc,
		.client_lsid = who->node };

	if (l->may_expose)
		lspace_order_send(b, &o);
}

static void
announce_mount(struct lspace *l, const struct attach *a, struct bus *b)
{
	struct space *sp =
	    l->told && a->pid != 0 ? space_find(l, a->lsid) : NULL;
	const struct part *p = sp == NULL ? NULL : space_self(l, sp);
	struct ls_order o = { .op = LO_MOUNT,
		.lsid = a->lsid,
		.client = a->client,
		.client_lsid = a->client_lsid };

	if (p == NULL || p->mount != is_exposed(l, a))
		return;
	/* A mount that has ended has no verdict any more. */
	if (!p->mount)
		lspace_order_send(b, &o);
	else if (find_cover(l, a->pid, a->name) != NULL)
		order_exposed(l, sp, &p->who, b);
}

/* lspace_cover.5 */
static void
expose_losses(const struct lspace *l, const struct coverage *c, struct bus *b)
{
	const struct space *sp = space_named(l, c->fs);

	for (unsigned i = 0; sp != NULL && i < sp->nlost; i++)
		if (sp->lost[i].mount && !sp->lost[i].fenced &&
		    (c->nodes & coverage_bit(sp->lost[i].who.node)) != 0)
			order_exposed(l, sp, &sp->lost[i].who, b);
}

void
lspace_clients_mounts(struct lspace *l, struct bus *b)
{
	const struct attach *a;
	const struct space *sp;

	TAILQ_FOREACH(sp, &l->spaces, entry)
		for (unsigned i = 0; i < sp->nlost; i++)
			if (is_unlisted_loss(l, sp, i))
				order_exposed(l, sp, &sp->lost[i].who, b);
	TAILQ_FOREACH(a, &l->attached, entry)
		announce_mount(l, a, b);
	for (unsigned i = 0; i < l->ncovers; i++)
		expose_losses(l, &l->covers[i].is, b);
}

static void
on_exposed(struct lspace *l, struct space *sp, const struct ls_order *o,
    struct bus *b)
{
	struct part *p = space_part(sp, (uint16_t)o->client_lsid, o->client);

	for (unsigned i = 0; i < sp->nlost; i++)
		if (sp->lost[i].who.node == o->client_lsid &&
		    sp->lost[i].who.inc == o->client)
			sp->lost[i].mount = false;
	if (p == NULL || !p->mount)
		return;
	p->mount = false;
	if (l->nsuspects > 0) /* U8 */
		space_recover(l, sp, false, "a fence misses its disk", b);
}

void
cover_ordered(struct lspace *l, const struct note *n, const struct ls_order *o,
    struct bus *b)
{
	struct space *sp = space_find(l, o->lsid);
	struct part *p = sp == NULL ? NULL : space_part(sp, n->node, n->inc);
	const struct attach *a;

	/* The message may have been sent in an earlier view. */
	if (sp != NULL && o->op == LO_EXPOSED && l->may_expose)
		on_exposed(l, sp, o, b);
	if (p == NULL)
		return;
	if (o->op == LO_MOUNT)
		p->mount = l->told;
	/* The verdict may have changed meanwhile. */
	TAILQ_FOREACH(a, &l->attached, entry)
		if (a->lsid == o->lsid && p == space_self(l, sp))
			announce_mount(l, a, b);
	if (sp->stage == LSS_FENCE)
		space_advance(l, sp, b);
}

/* Returns true if the verdict is new. */
static bool
merge_cover(const struct lspace *l, struct ls_cover *c, struct bus *b)
{
	const struct ls_cover *old = find_cover(l, c->is.pid, c->is.fs);

	if (old != NULL && old->is.verdict == COVERAGE_GAP &&
	    c->is.verdict == COVERAGE_UNKNOWN && c->is.pid != 0)
		*c = *old; /* lspace_cover.4 */
	if (old != NULL && old->is.verdict == c->is.verdict &&
	    old->is.nodes == c->is.nodes) {
		c->since = old->since;
		return false;
	}
	c->since = b->now;
	if (c->is.verdict == COVERAGE_GAP && c->is.pid != 0)
		bus_event(b, EVK_FS, EVL_WARN,
		    "fs %s: a storage fence will not free this volume, because "
		    "%s; see: health",
		    c->is.fs, c->is.cause);
	return true;
}

void
lspace_set_covers(struct lspace *l, const void *data, size_t len, struct bus *b)
{
	struct ls_cover c = { .since = 0 }, *all = NULL;
	bool changed = false;
	unsigned n = 0;
	struct rbuf r;

	rbuf_init(&r, data, len);
	while (coverage_get(&r, &c.is)) {
		changed |= merge_cover(l, &c, b);
		all = realloc(all, (n + 1) * sizeof(*all));
		ASSERT(all != NULL);
		all[n++] = c;
	}
	free(l->covers);
	l->covers = all;
	l->ncovers = n;
	/* Repeated messages would pile up while the order stands still. */
	if (changed || !l->frozen)
		lspace_clients_mounts(l, b);
}

const struct ls_cover *
lspace_get_uncovered(const struct lspace *l, size_t i)
{
	for (unsigned k = 0; k < l->ncovers; k++)
		if (l->covers[k].is.verdict != COVERAGE_FULL && i-- == 0)
			return &l->covers[k];
	return NULL;
}

/* lspace_cover.5.  With the first release, a storage fence ends every loss. */
const char *
lspace_find_missed(const struct lspace *l, uint16_t node)
{
	const struct space *sp;

	TAILQ_FOREACH(sp, &l->spaces, entry)
		for (unsigned i = 0; i < sp->nlost; i++)
			if (sp->lost[i].who.node == node &&
			    is_unlisted_loss(l, sp, i))
				return sp->name;
	for (unsigned k = 0; k < l->ncovers; k++) {
		const struct coverage *c = &l->covers[k].is;

		sp = space_named(l, c->fs);
		if (sp == NULL || (c->nodes & coverage_bit(node)) == 0)
			continue;
		for (unsigned i = 0; i < sp->nlost; i++)
			if (sp->lost[i].who.node == node &&
			    !sp->lost[i].fenced &&
			    (sp->lost[i].mount || !l->told))
				return sp->name;
	}
	return NULL;
}

const char *
cover_find_gap(const struct lspace *l, const char *name)
{
	for (unsigned i = 0; i < l->ncovers; i++)
		if (l->covers[i].is.verdict == COVERAGE_GAP &&
		    strcmp(l->covers[i].is.fs, name) == 0)
			return l->covers[i].is.cause;
	return NULL;
}

bool
cover_log_wait(const struct lspace *l, const struct space *sp, struct bus *b)
{
	const char *gap = cover_find_gap(l, sp->name);
	bool cut;
	uint16_t node = space_waits_for(l, sp, &cut);

	if (!cut || gap == NULL)
		return false;
	bus_event(b, EVK_LOCKSPACE, EVL_WARN,
	    "lockspace %s: waits until %s is back or off, because %s; see: "
	    "fence",
	    sp->name, bus_name(b, node), gap);
	return true;
}
