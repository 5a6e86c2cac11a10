/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The world "sick": once the cluster is complete, the network of its leader or
 * of another node turns bad, and stays so through that node's restarts.
 * Nothing else fails.  A quarter of the seeds are controls, in which no node is
 * sick.  The worlds "shutdown" and "storage" stop or isolate any node, so beside
 * them no node counts as healthy, and the first two oracles do not apply.
 *
 * INV_HEALTHY_STAY  If the healthy nodes have quorum, each keeps its
 *     incarnation, and stays in a primary view with the other healthy nodes.
 * INV_HEALTHY_WORK  Their messages are ordered within PAUSE_TIMEOUTS.  They
 *     also get a lock in that time, unless a fence is pending.  That excuse
 *     does not cover a node that was found sick, and came back only to end its
 *     fence: it needs no further fence for PROBATION_TIMEOUTS.  Nor does it
 *     cover a fence that the admission of a node would end: while no agent
 *     runs, no member refuses that node for more than a failure timeout,
 *     unless two proposals in a row have failed to admit it.
 * INV_NOT_SICK  No node is called sick if it is healthy or has one good link,
 *     if all paths are equally bad, or if the processors are only busy.
 *
 * No oracle demands that the sick node goes.
 */

#include "core/common/version.h"
#include "core/node/node_internal.h"
#include "sick.h"

#define PAUSE_TIMEOUTS	   5
#define PROBATION_TIMEOUTS 8
#define LARGE		   600 /* bytes */

enum kind {
	SICK_LOSS = 0,
	SICK_DELAY,
	SICK_FLAP,
	SICK_LARGE,
	KINDS
};

enum scope {
	ONE_NODE = 0,
	ALL_BUT_ONE_LINK, /* of that node; the controls begin here */
	ALL_PATHS,
	NO_PATH /* the processors are busy */
};

struct sim_sick {
	enum kind kind;
	enum scope scope;
	bool in, out;	 /* the directions that are bad */
	unsigned loss;	 /* percent */
	uint64_t length; /* of the delay, or of a period of flapping */
	unsigned node;
	uint64_t began; /* 0: not yet */
	bool spared;	/* the others have quorum without it */
	uint64_t duration;
	uint64_t lives[SIM_NODES_MAX];
	struct {
		uint64_t id, at;
		uint32_t delivered;
	} clients[SIM_NODES_MAX][SIM_CLIENTS];
	uint64_t grants, granted_at;
	uint64_t found_at; /* a healthy node last called it sick */
	uint64_t victim;   /* its last incarnation whose fence was stuck */
	uint64_t stuck_at; /* ... as last seen */
	uint64_t open_at[SIM_NODES_MAX]; /* this node last did not refuse it */
	uint64_t held_until[SIM_NODES_MAX]; /* for its failed admissions */
};

static uint64_t
draw(struct sim *s, uint64_t lo, uint64_t hi)
{
	return lo + rng_below(&s->wrng[WORLD_SICK], hi - lo + 1);
}

/* Large clusters cost much, and so are rare. */
unsigned
sick_draw_nodes(const struct sim *s)
{
	return 3 + (unsigned)(s->seed % 31 == 0 ? s->seed % 14 : s->seed % 3);
}

static enum scope
draw_scope(struct sim *s)
{
	enum scope scope =
	    draw(s, 0, 3) > 0 ? ONE_NODE : (enum scope)draw(s, 1, NO_PATH);

	return scope == ALL_BUT_ONE_LINK && s->conf->nlinks == 1 ? ALL_PATHS :
								   scope;
}

void
sick_draw(struct sim *s)
{
	struct sim_sick *k;
	uint64_t ways;

	if (!world_is(s, WORLD_SICK))
		return;
	k = s->sick = calloc(1, sizeof(*k));
	ASSERT(k != NULL);
	k->kind = (enum kind)(draw(s, 0, KINDS) % KINDS);
	k->scope = draw_scope(s);
	ways = draw(s, 1, 3);
	k->in = (ways & 1) != 0;
	k->out = (ways & 2) != 0;
	k->loss = (unsigned)draw(s, k->scope == ALL_PATHS ? 10 : 30,
	    k->kind == SICK_LARGE ? 120 : 99);
	k->length = s->conf->heartbeat_us * draw(s, 1, 24);
	/* In step with the heartbeats, flapping hits the nodes unequally. */
	if (k->kind == SICK_FLAP && k->scope == ALL_PATHS)
		k->length += s->conf->heartbeat_us * 38 / 100;
	k->duration = s->until;
	s->until = UINT64_MAX / 2; /* see begin() */
	memset(s->profile.weight, 0, sizeof(s->profile.weight));
	s->profile.commands = s->profile.fence_late = 0;
	s->profile.fence_fail = s->seed % 8 == 2 ? 1000 : 0;
	s->profile.op_every = draw(s, 30 * MS, 60 * MS);
	s->net.loss = MIN(s->net.loss, 20U);
	s->net.replay = false;
	s->off[ST_FENCE] = true; /* fence.c does not know these losses */
}

/* In half of the seeds the links take turns, as when cables are replaced. */
static bool
is_good_link(const struct sim *s, unsigned link)
{
	uint64_t timeout = s->conf->failure_timeout_us;
	uint64_t age = s->seed / 4 % 2 * (s->now - s->sick->began) / timeout;

	return age % 6 >= 4 ||
	    link == (s->seed / 2 + age / 6) % s->conf->nlinks;
}

bool
sick_drops(struct sim *s, unsigned from, unsigned to, unsigned link, size_t len,
    uint64_t *delay)
{
	const struct sim_sick *k = s->sick;

	if (k == NULL || k->began == 0 || s->calm || k->scope == NO_PATH)
		return false;
	if (k->scope != ALL_PATHS && !(k->in && to == k->node) &&
	    !(k->out && from == k->node))
		return false;
	if (k->scope == ALL_BUT_ONE_LINK && is_good_link(s, link))
		return false;
	if (k->kind == SICK_DELAY) {
		*delay += k->length / 2;
		return false;
	}
	if (k->kind == SICK_FLAP)
		return (s->now - k->began) % k->length * 100 <
		    k->length * k->loss;
	if (k->kind == SICK_LARGE && len < LARGE)
		return false;
	return draw(s, 1, 100) <= k->loss;
}

/* The last phases of any world may cut one pair of nodes for good. */
static bool
has_cut_path(const struct sim *s, unsigned node)
{
	for (unsigned i = 0; node < s->n && i < s->n; i++)
		if (s->net.apart[node][i] || s->net.apart[i][node])
			return true;
	return false;
}

/* unit/view/sick_test proves that the node counts the attempts correctly. */
static void
note_hold(struct sim *s, unsigned node, const char *line)
{
	static const char held[] = ": held back for ";
	const char *at = strstr(line, held);

	if (at != NULL && strstr(at, "to admit it have failed") != NULL)
		s->sick->held_until[node] =
		    s->now + strtoull(at + strlen(held), NULL, 10) * MS;
}

void
sick_traced(struct sim *s, unsigned node, const char *line)
{
	struct sim_sick *k = s->sick;
	unsigned accused;
	char name[16];

	if (k == NULL)
		return;
	note_hold(s, node, line);
	if (strstr(line, ": sick, because") == NULL)
		return;
	/* A cut and a second fault give this node bad paths to two peers. */
	accused = (unsigned)strtoul(line + 1, NULL, 10) - 1;
	if (has_cut_path(s, accused) &&
	    (k->scope == ALL_PATHS || !node_on(s, accused)))
		return;
	snprintf(name, sizeof(name), "n%u:", k->node + 1);
	if (k->scope != ONE_NODE || strncmp(line, name, strlen(name)) != 0)
		sim_fail(s, INV_NOT_SICK, "n%u says: %s", node + 1, line);
	if (node != k->node)
		k->found_at = s->now;
}

static void
begin(struct sim *s)
{
	static const char *const names[] = { "loss", "delay", "flapping",
		"loss of large datagrams" };
	static const char *const scopes[] = { "all its links",
		"all its links but one", "all paths", "no path" };
	struct sim_sick *k = s->sick;

	k->node = draw(s, 0, 1) == 0 ?
	    (unsigned)node_index(s, s->nodes[0].view.leader) :
	    (unsigned)draw(s, 0, s->n - 1);
	k->began = k->granted_at = s->now;
	k->spared = chk_quorum_spares(s, k->node) &&
	    !world_is(s, WORLD_SHUTDOWN) && !world_is(s, WORLD_STORAGE);
	s->until = s->now + k->duration;
	for (unsigned i = 0; i < s->n; i++)
		k->lives[i] = s->nodes[i].life;
	sim_trace(s, "n%u: %s on %s,%s%s %u %%, %llu ms", k->node + 1,
	    names[k->kind], scopes[k->scope], k->in ? " in" : "",
	    k->out ? " out" : "", k->loss,
	    (unsigned long long)(k->length / MS));
}

static bool
is_ready(const struct sim *s)
{
	if (s->now < SEC + 6 * s->conf->failure_timeout_us ||
	    !chk_view_settled(s) || s->fences > 0)
		return false;
	for (unsigned i = 0; i < s->n; i++)
		if (s->nodes[i].view.unsettled ||
		    !(s->nodes[i].clients[0].joined ||
			s->nodes[i].clients[1].joined))
			return false;
	return true;
}

static void
check_member(struct sim *s, unsigned i)
{
	const struct sim_sick *k = s->sick;
	const struct node_view *v = &s->nodes[i].view;
	unsigned healthy = 0;

	for (unsigned m = 0; m < v->n; m++)
		healthy += v->members[m] != s->nodes[k->node].id;
	if (!node_on(s, i) || s->nodes[i].life != k->lives[i])
		sim_fail(s, INV_HEALTHY_STAY, "n%u is out of service", i + 1);
	if (healthy < s->n - 1)
		sim_fail(s, INV_HEALTHY_STAY,
		    "view %llu of n%u has %u of %u healthy nodes",
		    (unsigned long long)v->epoch, i + 1, healthy, s->n - 1);
}

static void
check_pause(struct sim *s, uint64_t since, const char *what)
{
	/* A view may also wait for the quorum device, twice. */
	uint64_t limit = PAUSE_TIMEOUTS * s->conf->failure_timeout_us +
	    (s->conf->quorum.device_votes > 0 ?
		    2 * s->conf->qdevice.timeout_us :
		    0);

	if (s->now - since > limit)
		sim_fail(s, INV_HEALTHY_WORK,
		    "the healthy nodes wait for %s for %llu ms", what,
		    (unsigned long long)((s->now - since) / MS));
}

static bool
awaits_fence(const struct sim *s, unsigned i)
{
	struct fencing_info fi;

	for (unsigned v = 0; fencing_info(s->nodes[i].core->fencing, v, &fi);
	     v++)
		if (fi.state != FS_DONE)
			return true;
	return false;
}

static bool
refuses_return(const struct sim *s, unsigned i)
{
	const struct sim_node *n = &s->nodes[i], *v = &s->nodes[s->sick->node];
	struct fencing_info fi;
	char why[256];

	if (s->fences > 0 || (n->view.features & FEATURE_0_4) == 0 ||
	    (v->build->features & FEATURE_0_3) == 0 ||
	    member_session(n->core->member, v->id) != v->inc ||
	    !member_explain_admission(n->core->member, v->id, why,
		sizeof(why)) ||
	    (strstr(why, " bad") == NULL && strstr(why, " lost ") == NULL))
		return false;
	for (unsigned k = 0; fencing_info(n->core->fencing, k, &fi); k++)
		if (fi.node == v->id && fi.inc < v->inc && fi.blocks)
			return true;
	return false;
}

static void
check_admission(struct sim *s, unsigned i)
{
	struct sim_sick *k = s->sick;

	if (!refuses_return(s, i) || s->now < k->held_until[i])
		k->open_at[i] = s->now;
	else if (s->now - k->open_at[i] > s->conf->failure_timeout_us)
		sim_fail(s, INV_HEALTHY_WORK,
		    "n%u refuses n%u, whose return would end its fence", i + 1,
		    k->node + 1);
}

/* Other kinds of bad links, and light losses, can be rated clean at times. */
static void
check_probation(struct sim *s, unsigned i)
{
	uint64_t limit = PROBATION_TIMEOUTS * s->conf->failure_timeout_us;
	struct sim_sick *k = s->sick;
	struct fencing_info fi, last = { .node = 0 };

	if (k->kind != SICK_LOSS || k->loss < 40 || k->found_at == 0 ||
	    (s->nodes[i].view.features & s->nodes[k->node].build->features &
		FEATURE_0_3) == 0)
		return;
	for (unsigned v = 0; fencing_info(s->nodes[i].core->fencing, v, &fi);
	     v++) {
		if (fi.node != s->nodes[k->node].id)
			continue;
		if (fi.state != FS_DONE && fi.inc > k->victim &&
		    last.inc == k->victim && last.evidence == EVID_REJOIN &&
		    s->now - k->stuck_at < limit)
			sim_fail(s, INV_HEALTHY_WORK,
			    "n%u has ended its fence, and needs the next one",
			    k->node + 1);
		if (fi.state != FS_DONE &&
		    (fi.state == FS_MANUAL || fi.attempt > 0)) {
			k->victim = fi.inc;
			k->stuck_at = s->now;
		}
		last = fi;
	}
}

static void
check_order(struct sim *s, unsigned i)
{
	const struct sim_client *c;
	struct sim_sick *k = s->sick;

	for (unsigned j = 0; j < SIM_CLIENTS; j++) {
		c = &s->nodes[i].clients[j];
		if (!c->open || !c->group_in || c->delivered == c->sent ||
		    c->id != k->clients[i][j].id ||
		    c->delivered != k->clients[i][j].delivered)
			k->clients[i][j].at = s->now;
		k->clients[i][j].id = c->id;
		k->clients[i][j].delivered = c->delivered;
		check_pause(s, k->clients[i][j].at, "a message");
	}
}

/* Pauses that end before any timeout, on most nodes most of the time. */
static void
load_processors(struct sim *s)
{
	uint64_t most = s->conf->failure_timeout_us / 2;

	for (unsigned i = 0; i < s->n; i++)
		if ((i == s->sick->node || draw(s, 0, 9) == 0) &&
		    s->now > s->nodes[i].run_since + s->conf->heartbeat_us / 4)
			node_pause(s, i, draw(s, 1 * MS, most));
}

void
chk_sick(struct sim *s)
{
	struct sim_sick *k = s->sick;

	if (k == NULL || s->calm)
		return;
	if (k->began == 0 && is_ready(s))
		begin(s);
	if (k->began == 0 && s->now > 20 * SEC)
		s->until = s->now; /* the other oracles say why */
	if (k->began != 0 && k->scope == NO_PATH)
		load_processors(s);
	/* member_sick.1: beside an early release, no node is found sick. */
	for (unsigned i = 0; k->began != 0 && i < s->n; i++)
		k->spared &= (s->nodes[i].build->features & FEATURE_SICK) != 0;
	if (k->began == 0 || !k->spared || k->scope >= ALL_PATHS)
		return;
	for (unsigned i = 0; i < s->n; i++) {
		if (i == k->node)
			continue;
		check_member(s, i);
		check_order(s, i);
		check_probation(s, i);
		check_admission(s, i);
		if (s->grants != k->grants || awaits_fence(s, i))
			k->granted_at = s->now;
	}
	k->grants = s->grants;
	check_pause(s, k->granted_at, "a lock");
}
