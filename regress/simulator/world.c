/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A world is drawn at random only if the cluster is known to tolerate it.  A
 * world that is off can be selected by name; the change that makes it pass
 * turns it on.
 */

#include "owners.h"
#include "recovery.h"
#include "shutdown.h"
#include "sick.h"
#include "stagger.h"

#define SLEW (1000000 / 12) /* ppm */

static const struct {
	const char *name;
	bool on;
} worlds[WORLDS] = {
	/* An engine exits, and its programs run on until they notice. */
	[WORLD_PROGRAMS] = { "programs", true },
	/* The kernel's clock, which drives timers, is slewed by a twelfth. */
	[WORLD_CHRONY] = { "chrony", true },
	/*
	 * A paused node is a virtual machine whose clock stops; it may resume
	 * on another host.
	 */
	[WORLD_STOPCLOCK] = { "stopclock", true },
	/* One node takes up to 50 ms for a step. */
	[WORLD_SLOWNODE] = { "slownode", true },
	/*
	 * The quorum disk returns stale data, like a lagging mirror: both sides
	 * of a two-node cluster continue.
	 */
	[WORLD_STALEREAD] = { "staleread", false },
	/*
	 * Crashes and pauses come close to steps of a view, fence or recovery.
	 */
	[WORLD_HOT] = { "hot", true },
	/* Nodes pause between two actions of one step. */
	[WORLD_SPLITSTEP] = { "splitstep", true },
	/* Lock messages are delayed in the sockets of clients. */
	[WORLD_CLIENTLAG] = { "clientlag", true },
	/* Clients do not read for up to a second. */
	[WORLD_HOLD] = { "hold", true },
	/* Writes of the stored state take seconds. */
	[WORLD_SLOWSTORE] = { "slowstore", true },
	/* Several nodes, or all, lose power at once. */
	[WORLD_MASS] = { "mass", true },
	/* A few datagrams are up to 6 s late. */
	[WORLD_LATEPKT] = { "latepkt", true },
	/* A node's restored state is much older. */
	[WORLD_OLDDISK] = { "olddisk", true },
	/* ... or is the state of another node. */
	[WORLD_CLONE] = { "clone", true },
	/* A disk loses acknowledged writes at a power failure. */
	[WORLD_LIESYNC] = { "liesync", true },
	/* One disk is replaced, even while other nodes are off or cut off. */
	[WORLD_LOSEANY] = { "loseany", true },
	/* The quorum disk is rolled back. */
	[WORLD_DISKBACK] = { "diskback", true },
	/* One node's links flap, about as often as heartbeats. */
	[WORLD_FLAP] = { "flap", true },
	/* Several pairs never reach each other again. */
	[WORLD_APART] = { "apart", true },
	/* Faults last twelve times as long. */
	[WORLD_LONG] = { "long", true },
	/* Sockets keep 50 datagrams. */
	[WORLD_SMALLBUF] = { "smallbuf", true },
	/* The second program of each node has a lockspace of its own. */
	[WORLD_TWOSPACES] = { "twospaces", true },
	/* A failed write to the quorum disk lands up to 5 s later. */
	[WORLD_LATEWRITE] = { "latewrite", true },
	/* A fence request is the first or the only fence level. */
	[WORLD_DISKFENCE] = { "diskfence", true },
	/*
	 * Half of the fences only cut a machine off from the disks; the victim
	 * may do the same to the fencing node, and programs take over when
	 * another node is gone.  Not for runs with mounts, which do not model
	 * disks.
	 */
	[WORLD_FABRIC] = { "fabric", false },
	/* Machines that hang are reset by their watchdogs. */
	[WORLD_WATCHDOG] = { "watchdog", true },
	/* Programs lock files of a shared volume (files.c). */
	[WORLD_FILES] = { "files", true },
	/* SCSI reservations are the first or the only fence level. */
	[WORLD_RESERVE] = { "reserve", true },
	/*
	 * All members commit a new cluster.yaml now and then (conf_commit.c).
	 */
	[WORLD_REVISE] = { "revise", false },
	/* Programs query the status of other nodes (service_query.c). */
	[WORLD_ASK] = { "ask", true },
	/* clusterd-kdlm drives the kernel's DLM on each machine (kdlm.c). */
	[WORLD_KERNEL] = { "kernel", true },
	/* Fences are slow, so that lockspaces run early (early.c). */
	[WORLD_EARLY] = { "early", false },
	/* Each node has a membership provider that lies, lags and dies. */
	[WORLD_PROVIDER] = { "provider", false },
	/* Clients name owners, and deadlock (owners.c). */
	[WORLD_OWNERS] = { "owners", false },
	/* Programs leave, adopt and purge persistent locks (orphans.c). */
	[WORLD_ORPHANS] = { "orphans", false },
	/* Nodes are paused and cut off as a fence, join or leave completes. */
	[WORLD_INTERRUPT] = { "interrupt", false },
	/* A node that reaches no other node finds no carrier. */
	[WORLD_CARRIER] = { "carrier", true },
	/* A node without its key runs on; the others restart (storage.c). */
	[WORLD_STORAGE] = { "storage", false },
	/* The network of one node is bad for the whole run (sick.c). */
	[WORLD_SICK] = { "sick", false },
	/* With "early": the clients are jobs, and come and go before a fence. */
	[WORLD_JOBS] = { "jobs", false },
	/* With "reserve" or "storage": the device has driver: reservation. */
	[WORLD_DRIVER] = { "driver", false },
	/* A UPS shuts all nodes down, and a majority returns (shutdown.c). */
	[WORLD_SHUTDOWN] = { "shutdown", false },
	/* With "storage": an operator registers any node's key at any time. */
	[WORLD_REGISTER] = { "register", false },
	/* With "driver" and "storage": the array often forgets (forget.c). */
	[WORLD_FORGET] = { "forget", false },
	/* With "driver" and "storage": the programs are guests (guests.c). */
	[WORLD_GUESTS] = { "guests", false },
	/* Outages, after which things return one by one (stagger.c). */
	[WORLD_STAGGER] = { "stagger", false },
};

const char *
world_name(enum world w)
{
	return worlds[w].name;
}

static bool
find(const char *name, size_t len, enum world *w)
{
	for (*w = 0; *w < WORLDS; (*w)++)
		if (strlen(worlds[*w].name) == len &&
		    strncmp(worlds[*w].name, name, len) == 0)
			return true;
	return false;
}

/* Adds the worlds of a comma-separated list to set. */
static bool
parse(const char *list, uint64_t *set)
{
	enum world w;
	size_t len;

	for (;; list += len + 1) {
		len = strcspn(list, ",");
		if (find(list, len, &w))
			*set |= UINT64_C(1) << w;
		else if (len != 3 || strncmp(list, "any", 3) != 0)
			return false;
		if (list[len] == '\0')
			return true;
	}
}

bool
worlds_named(const char *list)
{
	uint64_t set = 0;

	return parse(list, &set);
}

void
worlds_print(bool on)
{
	enum world w;

	for (w = 0; w < WORLDS; w++)
		if (worlds[w].on == on)
			fprintf(stderr, " %s", worlds[w].name);
	fprintf(stderr, "\n");
}

uint64_t
worlds_of(const struct sim *s)
{
	uint64_t set = 0;
	struct rng rng;
	enum world w;

	if (s->want_worlds == NULL)
		return 0;
	sim_generator(s, 12, 0, 0, &rng);
	(void)parse(s->want_worlds, &set);
	if (strncmp(s->want_worlds, "any", 3) == 0)
		for (w = 0; w < WORLDS; w++)
			if (rng_below(&rng, 10) == 0 && worlds[w].on)
				set |= UINT64_C(1) << w;
	for (w = 0; w < WORLDS; w++)
		if (s->off[WORLD_FIRST + w])
			set &= ~(UINT64_C(1) << w);
	return set;
}

void
worlds_draw(struct sim *s)
{
	enum world w;

	s->worlds = worlds_of(s);
	/* Only nodes with a mount use second keepers. */
	if (world_is(s, WORLD_EARLY) && s->seed % 5 < 3)
		s->with_mounts = true;
	/* The votes decide whether a sick node may go. */
	if (world_is(s, WORLD_SICK))
		s->off[ST_OPTIONS] = true;
	if (world_is(s, WORLD_SHUTDOWN) && !shutdown_has_faults(s))
		s->off[ST_OPTIONS] = s->off[ST_DEVICE] = s->off[ST_EDIT] = true;
	stagger_draw_worlds(s);
	if (world_is(s, WORLD_STORAGE)) {
		s->with_mounts = true;
		s->worlds |= UINT64_C(1) << WORLD_TWOSPACES;
		if (world_is(s, WORLD_DRIVER) && s->seed % 5 == 4 && !s->mixed)
			s->worlds |= UINT64_C(1) << WORLD_GUESTS;
	}
	for (w = 0; w < WORLDS; w++) {
		sim_generator(s, 12, 1, w, &s->wrng[w]);
		if (world_is(s, w))
			sim_trace(s, "world %u: %s", WORLD_FIRST + w,
			    worlds[w].name);
	}
}

/* Each world has its own generator, so omitting one changes no other. */
static uint64_t
draw(struct sim *s, enum world w, uint64_t lo, uint64_t hi)
{
	return lo + rng_below(&s->wrng[w], hi - lo + 1);
}

/* True only in that world, and only while faults are injected. */
static bool
chance(struct sim *s, enum world w, unsigned permille)
{
	return world_is(s, w) && !s->calm && draw(s, w, 1, 1000) <= permille;
}

/* Clocks. */

void
world_boot(struct sim *s, unsigned i)
{
	struct sim_node *n = &s->nodes[i];

	n->stopped_at = n->slept = n->woke_at = 0;
	n->slow = false;
	memset(n->heard, 0, sizeof(n->heard));
	if (!world_is(s, WORLD_CHRONY))
		return;
	/* Half of the clocks have the maximum error. */
	n->slew = (int)draw(s, WORLD_CHRONY, 0, 4 * SLEW) - 2 * SLEW;
	n->slew = MAX(MIN(n->slew, SLEW), -SLEW);
}

void
world_pauses(struct sim *s, unsigned i)
{
	struct sim_node *n = &s->nodes[i];

	if (world_is(s, WORLD_STOPCLOCK) && !s->calm && (!s->voices || n->mute))
		n->stopped_at = s->now;
}

static void
lose_waiting(struct sim_node *n)
{
	struct waiting *w, *next;

	STAILQ_FOREACH_SAFE(w, &n->waiting, entry, next) {
		if (w->ev.type != EV_PACKET)
			continue;
		STAILQ_REMOVE(&n->waiting, w, waiting, entry);
		n->nwaiting--;
		free(w->data);
		free(w);
	}
}

void
world_resumes(struct sim *s, unsigned i)
{
	struct sim_node *n = &s->nodes[i];

	if (n->stopped_at == 0)
		return;
	n->slept += s->now - n->stopped_at;
	n->stopped_at = 0;
	n->woke_at = s->now;
	/* The machine has migrated; switches learn that within a second. */
	if (draw(s, WORLD_STOPCLOCK, 0, 1) == 0) {
		sim_trace(s, "n%u is on another host", n->id);
		lose_waiting(n);
		s->moved = i;
		s->moved_until = s->now + SEC;
	}
}

uint64_t
world_timer(const struct sim *s, unsigned i, uint64_t at)
{
	return s->now +
	    (at - s->now) * (uint64_t)(1000000 + s->nodes[i].slew) / 1000000;
}

void
world_stamp(const struct sim *s, unsigned i, struct event *ev)
{
	uint64_t now = node_local(s, i), age = now - ev->at;

	if (ev->type == EV_PACKET && ev->at < now)
		ev->at = now -
		    age * (uint64_t)(1000000 + s->nodes[i].slew) / 1000000;
}

/*
 * A peer whose view excludes n has closed the session; the next heartbeat opens
 * a new one.
 */
static bool
has_member(const struct sim_node *n, const struct sim_node *of)
{
	unsigned i;

	for (i = 0; i < of->view.n; i++)
		if (of->view.members[i] == n->id && of->view.incs[i] == n->inc)
			return true;
	return false;
}

/*
 * Notes when a resumed node has surely learned the time: from a heartbeat of an
 * engine that it knew before its clock stopped.  Other datagrams carry no time.
 */
void
world_heard(struct sim *s, const struct sim_event *e)
{
	struct sim_node *n = &s->nodes[e->node];

	if (!world_is(s, WORLD_STOPCLOCK) || e->bad || e->record != 0 ||
	    !e->engine || n->paused)
		return;
	if (n->woke_at == 0)
		n->heard[e->other] = e->gen;
	else if (e->sent > n->woke_at + 3 * s->conf->heartbeat_us &&
	    n->heard[e->other] == e->gen && has_member(n, &s->nodes[e->other]))
		n->woke_at = 0;
}

/* Steps. */

void
world_stepped(struct sim *s, unsigned i)
{
	chk_owners_step(s);
	chk_recovery_step(s, i);
	if (i == s->seed % s->n && chance(s, WORLD_SLOWNODE, 300))
		node_pause(s, i, draw(s, WORLD_SLOWNODE, 1 * MS, 50 * MS));
}

bool
world_splits(struct sim *s, unsigned i)
{
	if (!world_is(s, WORLD_SPLITSTEP))
		return false;
	if (!s->calm && draw(s, WORLD_SPLITSTEP, 1, 20000) == 1)
		node_pause(s, i, draw(s, WORLD_SPLITSTEP, 1 * MS, 4 * SEC));
	return s->nodes[i].paused;
}

void
world_traced(struct sim *s, unsigned i, const char *line)
{
	bool fences = strstr(line, "must be fenced") != NULL;
	struct sim_event *e;

	chk_owners_line(s, i, line);
	interrupt_traced(s, i, line);
	sick_traced(s, i, line);
	if (!world_is(s, WORLD_HOT) ||
	    (strstr(line, "lockspace ") == NULL &&
		strstr(line, "view ") == NULL && strstr(line, "fence") == NULL))
		return;
	if (!chance(s, WORLD_HOT, fences ? 200 : 40))
		return;
	e = heap_add(&s->heap, s->now + draw(s, WORLD_HOT, 0, 8 * MS), SE_HIT);
	e->node = fences || draw(s, WORLD_HOT, 0, 1) == 0 ?
	    i :
	    (unsigned)draw(s, WORLD_HOT, 0, s->n - 1);
	e->what = fences ? 0 : (int)draw(s, WORLD_HOT, 0, 5);
}

void
world_hits(struct sim *s, const struct sim_event *e)
{
	if (s->calm)
		return;
	if (e->what == 0)
		node_pause(s, e->node, draw(s, WORLD_HOT, 1 * MS, 3 * SEC));
	else if (e->what < 3)
		node_crash(s, e->node, "at a bad moment");
	else if (node_on(s, e->node) && !s->nodes[e->node].paused)
		client_kill(s, e->node,
		    (unsigned)draw(s, WORLD_HOT, 0, SIM_CLIENTS - 1));
}

bool
world_holds(struct sim *s, unsigned i, struct event *ev)
{
	struct sim_node *n = &s->nodes[i];

	if (!world_is(s, WORLD_HOLD) || (s->calm && !n->slow) ||
	    (!s->calm && s->now < n->turns_at))
		return false;
	n->slow = !n->slow;
	n->turns_at = s->now + draw(s, WORLD_HOLD, 10 * MS, SEC);
	sim_trace(s, "n%u: clients %s", n->id,
	    n->slow ? "are slow" : "read again");
	*ev = (struct event){ .type = EV_FLUSH, .flush.slow = n->slow };
	return true;
}

/* Networks. */

uint64_t
world_delay(struct sim *s)
{
	return chance(s, WORLD_LATEPKT, 10) ?
	    draw(s, WORLD_LATEPKT, 50 * MS, 6 * SEC) :
	    0;
}

bool
world_flaps(const struct sim *s, unsigned from, unsigned to)
{
	unsigned who = (unsigned)(s->seed / 7 % s->n);
	bool both = s->seed / 64 % 2 != 0;

	return world_is(s, WORLD_FLAP) && !s->calm &&
	    (from == who || (both && to == who));
}

static bool
gone(const struct sim *s)
{
	static const unsigned beats[] = { 1, 2, 4, 5, 8, 12, 20 };
	uint64_t half =
	    s->conf->heartbeat_us * beats[s->seed % NITEMS(beats)] / 2;

	return s->now / half % 2 == 1;
}

bool
world_drops(const struct sim *s, unsigned from, unsigned to)
{
	if (s->now < s->moved_until && (from == s->moved || to == s->moved))
		return true;
	return world_flaps(s, from, to) && gone(s);
}

/* Does each pair have two others that reach both of them? */
static bool
connected(const struct sim *s)
{
	unsigned a, b, k, common;

	for (a = 0; a < s->n; a++)
		for (b = 0; b < a; b++) {
			for (k = common = 0; k < s->n; k++)
				common += k != a && k != b &&
				    !s->net.apart[a][k] && !s->net.apart[b][k];
			if (s->net.apart[a][b] && common < 2)
				return false;
		}
	return true;
}

void
world_apart(struct sim *s)
{
	unsigned a, b, i;

	for (i = 0; i < s->n; i++) {
		a = (unsigned)draw(s, WORLD_APART, 0, s->n - 1);
		b = (a + (unsigned)draw(s, WORLD_APART, 1, s->n - 1)) % s->n;
		if (s->net.apart[a][b])
			continue;
		s->net.apart[a][b] = s->net.apart[b][a] = true;
		if (!connected(s)) {
			s->net.apart[a][b] = s->net.apart[b][a] = false;
			continue;
		}
		sim_trace(s, "n%u and n%u are apart for ever", s->nodes[a].id,
		    s->nodes[b].id);
	}
}

/* Disks. */

uint64_t
world_store_delay(struct sim *s)
{
	return chance(s, WORLD_SLOWSTORE, 100) ?
	    draw(s, WORLD_SLOWSTORE, 100 * MS, 8 * SEC) :
	    0;
}

bool
world_keeps_older(struct sim *s)
{
	return world_is(s, WORLD_OLDDISK) && draw(s, WORLD_OLDDISK, 1, 30) > 1;
}

/* Called before the node's state is rolled back to n->older. */
void
world_clones(struct sim *s, unsigned i)
{
	struct sim_node *n = &s->nodes[i], *o = &s->nodes[(i + 1) % s->n];

	if (!world_is(s, WORLD_CLONE) || o->stored == NULL)
		return;
	free(n->older);
	n->older = malloc(o->storedlen);
	ASSERT(n->older != NULL);
	memcpy(n->older, o->stored, o->storedlen);
	n->olderlen = o->storedlen;
}

/*
 * No protocol tolerates that a majority of a view's members forget that view.
 */
void
world_forgets_last(struct sim *s, unsigned i)
{
	struct sim_node *n = &s->nodes[i];

	if (n->older == NULL || !chance(s, WORLD_LIESYNC, 300) ||
	    !chk_view_may_forget(s, i))
		return;
	sim_trace(s, "n%u: its last write is lost", n->id);
	free(n->stored);
	n->stored = n->older;
	n->storedlen = n->olderlen;
	n->older = NULL;
	n->last_epoch = n->sure_epoch = 0;
	n->forgot = true;
}

bool
world_mass(struct sim *s)
{
	uint64_t mask;
	unsigned i;

	if (!world_is(s, WORLD_MASS))
		return false;
	mask = draw(s, WORLD_MASS, 0, 2) == 0 ? UINT64_MAX :
						rng_u64(&s->wrng[WORLD_MASS]);
	for (i = 0; i < s->n; i++)
		if ((mask >> i & 1) != 0)
			node_crash(s, i, "a power failure");
	return true;
}

/* Fences. */

bool
world_cuts_off(struct sim *s)
{
	return chance(s, WORLD_FABRIC, 500);
}

bool
world_takes_over(const struct sim *s, unsigned node)
{
	return world_is(s, WORLD_FABRIC) && s->nodes[node].view.n < s->n;
}

/* Clients. */

bool
world_lag(struct sim *s, unsigned node, struct sim_client *c, bool to_client,
    const struct event *ev)
{
	struct sim_event *e;
	uint64_t most, at;

	if (!world_is(s, WORLD_CLIENTLAG))
		return false;
	most = s->calm || draw(s, WORLD_CLIENTLAG, 0, 9) < 7 ? 200 : 60 * MS;
	/* A socket preserves order. */
	at = s->now + draw(s, WORLD_CLIENTLAG, 0, most);
	c->lag[to_client] = MAX(c->lag[to_client], at);
	e = heap_add(&s->heap, c->lag[to_client], SE_LAG);
	e->node = node;
	e->life = s->nodes[node].life;
	e->sent = s->now;
	e->gen = c->id;
	e->what = to_client;
	e->req = ev->msgtype;
	e->link = ev->msgid;
	e->len = ev->len;
	e->data = malloc(MAX(ev->len, (size_t)1));
	ASSERT(e->data != NULL);
	memcpy(e->data, ev->data, ev->len);
	return true;
}
