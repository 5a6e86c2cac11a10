/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The builds of the core that a node may run: this one, the version after it
 * (core/common/version.h), whose names begin with next_ in this program, and
 * eight that are told to lack what an earlier version did not have.
 *
 * INV_WIRE  a view has the features that the builds of all its members have,
 *	no more and no less; and nobody is sent a frame that it does not know.
 */

#include "core/common/version.h"
#include "sim.h"

struct node *next_node_new(const struct node_config *);
void next_node_free(struct node *);
void next_node_step(struct node *, const struct event *, struct actions *);
uint64_t next_node_deadline(const struct node *);
void next_node_check(const struct node *);
void next_node_get_view(const struct node *, struct node_view *);
bool next_node_over(const struct node *);
void next_node_get_load(const struct node *, struct node_load *);
uint64_t next_node_refused(const struct node *);
uint64_t next_node_skipped(const struct node *);
void next_node_get_last_view(const struct node *, struct node_view *);
bool next_node_view_is(const struct node *, const struct node_view *);
uint64_t next_node_lease(const struct node *);
uint64_t next_node_refused_key(const struct node *, uint16_t);
const struct keyring *next_node_ring(const struct node *);
const struct keyring *next_node_agreed(const struct node *);
bool next_node_keepalives(const struct node *, struct keepalives *);
uint64_t next_node_knows_reset(const struct node *, uint16_t);

#define THIS_CORE                                                              \
	node_new, node_free, node_step, node_deadline, node_check,             \
	    node_get_view, node_over, node_get_load, node_refused,             \
	    node_skipped, node_get_last_view, node_view_is, node_lease,        \
	    node_refused_key, node_ring, node_agreed, node_keepalives,         \
	    node_knows_reset

const struct build build_this = { "this", WIRE_FEATURES, THIS_CORE };
static const struct build build_first = { "first", FEATURES_FIRST, THIS_CORE };
static const struct build build_second = { "second", FEATURES_SECOND,
	THIS_CORE };
static const struct build build_third = { "third", FEATURES_THIRD, THIS_CORE };
static const struct build build_fourth = { "fourth", FEATURES_FOURTH,
	THIS_CORE };
static const struct build build_fifth = { "fifth", FEATURES_FIFTH, THIS_CORE };
static const struct build build_sixth = { "sixth", FEATURES_SIXTH, THIS_CORE };
static const struct build build_seventh = { "seventh", FEATURES_SEVENTH,
	THIS_CORE };
static const struct build build_eighth = { "eighth", FEATURES_EIGHTH,
	THIS_CORE };
const struct build build_next = { "next", WIRE_FEATURES | 2, next_node_new,
	next_node_free, next_node_step, next_node_deadline, next_node_check,
	next_node_get_view, next_node_over, next_node_get_load,
	next_node_refused, next_node_skipped, next_node_get_last_view,
	next_node_view_is, next_node_lease, next_node_refused_key,
	next_node_ring, next_node_agreed, next_node_keepalives,
	next_node_knows_reset };

/* Without its text a node changes nothing together with others. */
static uint64_t
features_of(const struct sim *s, const struct build *b)
{
	uint64_t features = b->features & ~s->lacks;

	return world_is(s, WORLD_REVISE) ? features :
					   features & ~FEATURE_REVISE;
}

/* The build of a member, if it still is in the life that the view names. */
static const struct build *
build_of(const struct sim *s, const struct node_view *v, unsigned m)
{
	int i = node_index(s, v->members[m]);

	return s->nodes[i].inc == v->incs[m] ? s->nodes[i].build : NULL;
}

void
chk_wire(struct sim *s, unsigned node, const struct node_view *v)
{
	const struct sim_node *n = &s->nodes[node];
	uint64_t all = UINT64_MAX;
	bool known = true;
	unsigned i;

	if (n->build->skipped(n->core) != 0)
		sim_fail(s, INV_WIRE, "n%u was sent a frame it does not know",
		    n->id);
	for (i = 0; i < v->n; i++) {
		if (build_of(s, v, i) == NULL)
			known = false;
		else
			all &= features_of(s, build_of(s, v, i));
	}
	s->upgraded +=
	    known && v->n > 1 && v->features == features_of(s, &build_next);
	if (v->n == 0 || (known && v->features == all))
		return;
	/* Who is gone may have lacked some. */
	if (!known && (v->features & ~all) == 0)
		return;
	sim_fail(s, INV_WIRE,
	    "n%u has features %llx in view %llu, its members %llx", n->id,
	    (unsigned long long)v->features, (unsigned long long)v->epoch,
	    (unsigned long long)all);
}

/*
 * A fifth of the seeds replace most picks by the second to fifth release.
 * The other four fifths mix this build with the eighth, three of them also with
 * the seventh, and two with the sixth.  The generator is separate, so that
 * other seeds do not depend on it.
 */
static const struct build *
pick_release(const struct sim *s, unsigned node, const struct build *picked)
{
	static const struct build *const releases[] = { &build_second,
		&build_third, &build_fourth, &build_fourth, &build_fifth };
	struct rng rng;
	uint64_t k;

	sim_generator(s, 31, node, s->nodes[node].life, &rng);
	if (s->seed % 5 != 1 && picked == &build_this) {
		if (s->seed % 5 >= 3 && rng_below(&rng, 2) == 0)
			return &build_sixth;
		if (s->seed % 5 >= 2 && rng_below(&rng, 2) == 0)
			return &build_seventh;
		return rng_below(&rng, 2) == 0 ? &build_eighth : picked;
	}
	if (s->seed % 5 != 1)
		return picked;
	k = rng_below(&rng, NITEMS(releases) + 1);
	return k < NITEMS(releases) ? releases[k] : picked;
}

bool
build_may_be_old(const struct sim *s)
{
	return s->mixed ||
	    (s->seed % 4 == 0 &&
		(world_is(s, WORLD_STORAGE) || world_is(s, WORLD_INTERRUPT)));
}

/*
 * A node starts: with the build it had, or after an upgrade, or back.  Some
 * runs end with all upgraded, others stay mixed.
 */
void
build_pick(struct sim *s, unsigned node)
{
	static const unsigned upgraded[] = { 20, 50, 90, 100 };
	static const unsigned first[] = { 0, 0, 20, 60 };
	struct sim_node *n = &s->nodes[node];
	const struct build *was = n->build;

	n->build = &build_this;
	if (!s->mixed && build_may_be_old(s) && rng_below(&s->grng, 100) < 30)
		n->build = pick_release(s, node, &build_third);
	if (s->mixed) {
		if (rng_below(&s->grng, 100) < upgraded[s->seed % 4])
			n->build = &build_next;
		if (rng_below(&s->grng, 100) < first[s->seed / 4 % 4])
			n->build = &build_first;
		n->build = pick_release(s, node, n->build);
	}
	s->met_first |= n->build == &build_first;
	if (n->build != was && (s->mixed || n->build != &build_this))
		sim_trace(s, "n%u runs the %s build", n->id, n->build->name);
}
