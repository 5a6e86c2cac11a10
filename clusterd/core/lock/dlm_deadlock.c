/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The search for deadlocks, at its coordinator: the lowest member of the view.
 * One search covers all lockspaces.  Each round begins when every member has
 * answered the round before.
 *
 *	NAMES	Members name the resources for which their owners wait.
 *	QUEUES	Masters list the locks of these resources.
 *	OWNERS	Holders' nodes confirm each lock, and name its owner.
 *
 *	K1	An edge of the graph ends only through an operation at a
 *		holder's node, through a recovery, or because a request of the
 *		cycle is granted.  OWNERS rules out the first two, so each cycle
 *		of the graph existed between QUEUES and OWNERS.
 *	K2	The waits enter the graph from the oldest to the youngest.  A
 *		wait that closes a cycle is a victim and stays out.  So a victim
 *		is the youngest wait of a cycle that has no other victim.
 *	K3	A limit only leaves edges out, and so never causes a victim.
 *	K4	After a search that had no room for all names, the next one
 *		begins at a random place in each member's list.
 *
 * clusterd-protocol(7), section 9.6.
 */

#include <stdio.h>

#include "core/common/rng.h"
#include "dlm_deadlock.h"
#include "dlm_list.h"
#include "dlm_recover.h"
#include "ipc/proto.h"
#include "wait_graph.h"

#define PAUSE	    100000  /* us between two searches */
#define PATIENCE    5000000 /* us without an answer end a search */
#define QUESTIONS   256	    /* records of one message */
#define SPACE_LOCKS 16384   /* of one lockspace; twice as many in all */
#define NAME_WEIGHT 4	    /* in the round NAMES a resource counts as locks */
#define CHEAP	    32	    /* edges that cost one unit of work */
#define NONE	    UINT32_MAX

enum phase {
	NAMES,
	QUEUES,
	OWNERS,
	BUILD,
	FIND
};

/*
 * The vertices of a lock: its request is not granted; it or a request before
 * it is in the queue; its granted mode is held.
 */
enum {
	WAIT,
	PLACE,
	HOLD,
	PER_LOCK
};

struct resource {
	RB_ENTRY(resource) entry;
	STAILQ_ENTRY(resource) of_master;
	uint32_t lsid;
	uint8_t name[DLM_NAME_MAX], namelen;
	uint64_t epoch;
	uint32_t first, end; /* its locks */
	uint32_t holders;    /* vertex for each granted mode, from NL on */
};

struct record {
	RB_ENTRY(record) by_age;
	const struct resource *res;
	uint32_t next; /* of the same node, or NONE */
	uint64_t id, owner, client;
	int64_t since; /* by the coordinator's clock */
	uint32_t seq, flags;
	uint16_t node;
	int gr, rq;
	uint8_t says; /* OWNER_* */
};

/* A number in a lockspace (client 0), or on a connection. */
struct owner {
	RB_ENTRY(owner) entry;
	struct {
		uint64_t number, scope, client;
	} key;
};

struct peer {
	STAILQ_HEAD(, resource) resources; /* not answered yet */
	uint32_t locks;			   /* the same: the first, or NONE */
	bool asked;
	uint32_t names, skip; /* K4: received so far, and ignored */
	uint32_t overflow;    /* the first that found no room, or 0 */
};

struct search {
	enum phase phase;
	struct peer peers[CONF_NODES_MAX]; /* as the members */
	unsigned unanswered;
	uint64_t gives_up;
	uint32_t used[64], used_in_all; /* by lsid, modulo the size */
	bool incomplete;
	RB_HEAD(resource_tree, resource) resources;
	struct record *locks;
	uint32_t nlocks, room, nvertices, built;
	RB_HEAD(record_tree, record) waits; /* the old ones of owners */
	struct record *tried;
	struct owner *owners; /* their vertices follow nvertices */
	uint32_t nowners;
	RB_HEAD(owner_tree, owner) by_key;
	struct wait_graph *graph;
};

static int
resource_cmp(const struct resource *a, const struct resource *b)
{
	if (a->lsid != b->lsid)
		return a->lsid < b->lsid ? -1 : 1;
	if (a->namelen != b->namelen)
		return a->namelen - b->namelen;
	return memcmp(a->name, b->name, a->namelen);
}

static int
record_cmp(const struct record *a, const struct record *b)
{
	if (a->since != b->since)
		return a->since < b->since ? -1 : 1;
	return a < b ? -1 : a > b;
}

static int
owner_cmp(const struct owner *a, const struct owner *b)
{
	return memcmp(&a->key, &b->key, sizeof(a->key));
}

RB_GENERATE_INTERNAL(resource_tree, resource, entry, resource_cmp,
    UNUSED static)
RB_GENERATE_INTERNAL(record_tree, record, by_age, record_cmp, UNUSED static)
RB_GENERATE_INTERNAL(owner_tree, owner, entry, owner_cmp, UNUSED static)

void
search_free(struct deadlock *dl)
{
	struct search *s = dl->search;
	struct resource *res;

	if (s == NULL)
		return;
	while ((res = RB_ROOT(&s->resources)) != NULL)
		free(RB_REMOVE(resource_tree, &s->resources, res));
	wait_graph_free(s->graph);
	free(s->owners);
	free(s->locks);
	free(s);
	dl->search = NULL;
}

/* K4.  Half of these searches take the youngest waits. */
static uint32_t
choose_skip(struct dlm *d, const struct peer *p)
{
	uint32_t most = p->names - p->overflow / 2, skip;

	if (p->skip > 0 || p->overflow == 0)
		return 0;
	skip = (uint32_t)rng_below(d->b->rng, 2 * (uint64_t)most);
	return MIN(skip, most);
}

static void
finish_search(struct dlm *d)
{
	struct deadlock *dl = d->deadlock;

	for (unsigned i = 0; i < dl->nmembers; i++)
		dl->skip[i] = choose_skip(d, &dl->search->peers[i]);
	if (dl->search->incomplete && !dl->warned) {
		dl->warned = true;
		bus_event(d->b, EVK_LOCKSPACE, EVL_WARN,
		    "deadlock search: may miss a cycle, because owners wait "
		    "for more locks than it examines; cl_lock(3) has the "
		    "limits");
	}
	search_free(dl);
	dl->next_search = d->now + PAUSE;
}

/* The rounds. */

static struct peer *
peer_of(const struct deadlock *dl, uint16_t node)
{
	for (unsigned i = 0; i < dl->nmembers; i++)
		if (dl->members[i] == node)
			return &dl->search->peers[i];
	return NULL;
}

/* No lockspace can use up the room of the others. */
static bool
reserve_room(struct search *s, uint32_t lsid, uint32_t n)
{
	uint32_t *used = &s->used[lsid % NITEMS(s->used)];

	if (*used + n > SPACE_LOCKS || s->used_in_all + n > 2 * SPACE_LOCKS) {
		s->incomplete = true;
		return false;
	}
	*used += n;
	s->used_in_all += n;
	return true;
}

static void
put_ref(struct wbuf *w, const struct record *l)
{
	wbuf_u32(w, l->res->lsid);
	wbuf_u64(w, l->res->epoch);
	wbuf_u64(w, l->id);
	wbuf_u32(w, l->seq);
}

/* Sends the peer its next question of this round, if there is one. */
static void
ask_peer(struct dlm *d, struct peer *p, bool first)
{
	struct deadlock *dl = d->deadlock;
	struct search *s = dl->search;
	struct wbuf *w = deadlock_begin(d, SK_ASK_NAMES + 2 * s->phase,
	    dl->epoch, dl->nsearches);
	const struct resource *res = STAILQ_FIRST(&p->resources);
	uint32_t i = p->locks;
	unsigned n = 0;

	if (s->phase == NAMES)
		wbuf_u8(w, first);
	for (; s->phase == QUEUES && res != NULL && n < QUESTIONS; n++) {
		wbuf_u32(w, res->lsid);
		dlm_wire_put_name(w, res->name, res->namelen);
		res = STAILQ_NEXT(res, of_master);
	}
	for (; s->phase == OWNERS && i != NONE && n < QUESTIONS; n++) {
		put_ref(w, &s->locks[i]);
		wbuf_u8(w, (uint8_t)(s->locks[i].gr + 1));
		wbuf_u8(w, (uint8_t)(s->locks[i].rq + 1));
		i = s->locks[i].next;
	}
	if (s->phase != NAMES && n == 0)
		return;
	bus_work(d->b, n / 8);
	p->asked = true;
	s->unanswered++;
	s->gives_up = d->now + PATIENCE;
	deadlock_send(d, dl->members[p - s->peers]);
}

/* A search ends with the first round that has nothing to ask. */
static void
begin_round(struct dlm *d, enum phase phase)
{
	struct search *s = d->deadlock->search;

	s->phase = phase;
	memset(s->used, 0, sizeof(s->used));
	s->used_in_all = 0;
	for (unsigned i = 0; i < d->deadlock->nmembers; i++)
		ask_peer(d, &s->peers[i], true);
	if (s->unanswered == 0)
		finish_search(d);
}

/* A member repeats its SK_WAKE, so one that comes too early is dropped. */
void
search_wake(struct dlm *d)
{
	struct deadlock *dl = d->deadlock;
	struct search *s;

	if (dl->search != NULL || dl->nmembers == 0 ||
	    dl->members[0] != d->self || d->now < dl->next_search)
		return;
	s = dl->search = calloc(1, sizeof(*s));
	ASSERT(s != NULL);
	for (unsigned i = 0; i < dl->nmembers; i++) {
		STAILQ_INIT(&s->peers[i].resources);
		s->peers[i].locks = NONE;
		s->peers[i].skip = dl->skip[i];
	}
	dl->nsearches++;
	begin_round(d, NAMES);
}

/* The master may be unknown yet, or absent. */
static bool
take_name(struct dlm *d, struct peer *p, struct rbuf *r)
{
	struct search *s = d->deadlock->search;
	struct resource key = { .lsid = rbuf_u32(r) }, *res;
	struct peer *master = peer_of(d->deadlock, rbuf_u16(r));
	struct dlm_msg m;

	if (!dlm_wire_name(r, &m))
		return false;
	key.namelen = m.namelen;
	memcpy(key.name, m.name, m.namelen);
	if (++p->names <= p->skip || master == NULL ||
	    RB_FIND(resource_tree, &s->resources, &key) != NULL)
		return true;
	if (!reserve_room(s, key.lsid, NAME_WEIGHT)) {
		if (p->overflow == 0)
			p->overflow = p->names;
		return true;
	}
	res = malloc(sizeof(*res));
	ASSERT(res != NULL);
	*res = key;
	RB_INSERT(resource_tree, &s->resources, res);
	STAILQ_INSERT_TAIL(&master->resources, res, of_master);
	return true;
}

/* An absent member confirms nothing, so its locks make no edge. */
static void
add_record(struct deadlock *dl, struct record *l)
{
	struct search *s = dl->search;
	struct peer *holder = peer_of(dl, l->node);

	if (holder == NULL)
		return;
	if (s->nlocks == s->room) {
		s->room = MAX(2 * s->room, 16U);
		s->locks = reallocarray(s->locks, s->room, sizeof(*l));
		ASSERT(s->locks != NULL);
	}
	l->next = holder->locks;
	holder->locks = s->nlocks;
	s->locks[s->nlocks++] = *l;
}

static bool
take_queues(struct dlm *d, struct peer *p, struct rbuf *r)
{
	struct search *s = d->deadlock->search;
	struct resource *res = STAILQ_FIRST(&p->resources);
	struct record l = { .res = res };
	unsigned n;
	bool fits;

	if (res == NULL)
		return false;
	STAILQ_REMOVE_HEAD(&p->resources, of_master);
	res->epoch = rbuf_u64(r);
	s->incomplete |= rbuf_u8(r) != 0;
	n = rbuf_u16(r);
	fits = reserve_room(s, res->lsid, n);
	bus_work(d->b, n / 4);
	for (res->first = s->nlocks; n > 0 && !r->err; n--) {
		l.node = rbuf_u16(r);
		l.id = rbuf_u64(r);
		l.seq = rbuf_u32(r);
		l.gr = rbuf_u8(r) - 1;
		l.rq = rbuf_u8(r) - 1;
		l.flags = rbuf_u32(r);
		if (l.gr > DLM_EX || l.rq > DLM_EX || MAX(l.gr, l.rq) == DLM_IV)
			return false;
		if (fits)
			add_record(d->deadlock, &l);
	}
	res->end = s->nlocks;
	res->holders = s->nvertices;
	s->nvertices += DLM_EX + 1;
	return true;
}

static bool
take_owner(struct dlm *d, struct peer *p, struct rbuf *r)
{
	struct search *s = d->deadlock->search;
	struct record *l;
	uint64_t age;

	if (p->locks == NONE)
		return false;
	l = &s->locks[p->locks];
	p->locks = l->next;
	l->says = rbuf_u8(r);
	l->owner = rbuf_u64(r);
	l->client = rbuf_u64(r);
	age = rbuf_u64(r);
	l->since = (int64_t)(d->now - age);
	if ((l->says & OWNER_WAITS) != 0 && age >= DEADLOCK_AGE)
		RB_INSERT(record_tree, &s->waits, l);
	return true;
}

bool
search_answer(struct dlm *d, uint16_t node, enum search_kind kind,
    struct rbuf *r)
{
	struct search *s = d->deadlock->search;
	struct peer *p = s == NULL ? NULL : peer_of(d->deadlock, node);
	bool more, ok;

	if (p == NULL)
		return true;
	if (!p->asked || kind != SK_NAMES + 2 * s->phase)
		return false;
	more = s->phase != NAMES || rbuf_u8(r) != 0;
	ok = !r->err && (!more || rbuf_left(r) > 0);
	while (ok && rbuf_left(r) > 0) {
		bus_work(d->b, 1);
		ok = s->phase == NAMES ? take_name(d, p, r) :
		    s->phase == QUEUES ? take_queues(d, p, r) :
					 take_owner(d, p, r);
		ok = ok && !r->err;
	}
	if (!ok) {
		finish_search(d);
		return false;
	}
	p->asked = false;
	s->unanswered--;
	if (more)
		ask_peer(d, p, false);
	if (s->unanswered == 0 && s->phase == OWNERS)
		s->phase = BUILD;
	else if (s->unanswered == 0)
		begin_round(d, s->phase + 1);
	return true;
}

/* The graph: the vertices of the resources, of the locks, of the owners. */

static uint32_t
get_vertex(const struct search *s, const struct record *l, unsigned which)
{
	return s->nvertices + PER_LOCK * (uint32_t)(l - s->locks) + which;
}

static void
add_edge(struct search *s, uint32_t from, uint32_t to)
{
	s->incomplete |= !wait_graph_edge(s->graph, from, to);
}

static void
link_owner(struct search *s, const struct record *l, uint64_t scope,
    uint64_t client)
{
	struct owner *o = &s->owners[s->nowners], *known;
	uint32_t v;

	o->key.number = l->owner;
	o->key.scope = scope;
	o->key.client = client;
	known = RB_INSERT(owner_tree, &s->by_key, o);
	s->nowners += known == NULL;
	v = s->nvertices + PER_LOCK * s->nlocks +
	    (uint32_t)((known == NULL ? o : known) - s->owners);
	if ((l->says & OWNER_HOLDS) != 0)
		add_edge(s, get_vertex(s, l, HOLD), v);
	if ((l->says & OWNER_WAITS) != 0)
		add_edge(s, v, get_vertex(s, l, WAIT));
}

/* This mode conflicts with the request, and with its alternate mode. */
static bool
is_conflicting(int mode, const struct record *l)
{
	return !dlm_compat(mode, l->rq) &&
	    !dlm_compat(mode, alternate_mode(l->rq, l->flags));
}

/*
 * The master may grant or demote a conversion at any time (K1).  So the request
 * waits for that lock's owner only if every outcome is in its way.
 */
static unsigned
link_conversions(struct search *s, const struct record *l)
{
	const struct record *first = &s->locks[l->res->first], *c;
	bool stays;

	for (c = first;
	     c < &s->locks[l->res->end] && c->gr != DLM_IV && c->rq != DLM_IV;
	     c++) {
		if (c == l || !is_conflicting(c->gr, l) ||
		    (c->flags & DLM_F_CONVDEADLK) != 0)
			continue;
		stays = is_conflicting(c->rq, l) &&
		    is_conflicting(alternate_mode(c->rq, c->flags), l);
		add_edge(s, get_vertex(s, l, WAIT),
		    get_vertex(s, c, stays ? HOLD : WAIT));
	}
	return (unsigned)(c - first);
}

/* Adds the edges of one lock; returns the number of other locks looked at. */
static unsigned
link_lock(struct search *s, const struct record *l)
{
	bool behind = l > &s->locks[l->res->first];
	uint32_t wait = get_vertex(s, l, WAIT);

	if (l->owner != 0)
		link_owner(s, l, (uint64_t)l->node << 32, l->client);
	if (l->owner != 0 && l->owner != OWNER_CONNECTION)
		link_owner(s, l, l->res->lsid, 0);
	if (l->rq == DLM_IV) {
		add_edge(s, l->res->holders + (uint32_t)l->gr,
		    get_vertex(s, l, HOLD));
		return 0;
	}
	add_edge(s, get_vertex(s, l, PLACE), wait);
	if (behind)
		add_edge(s, get_vertex(s, l, PLACE),
		    get_vertex(s, l - 1, PLACE));
	if ((l->says & OWNER_SAME) == 0)
		return 0;
	wait_graph_block(s->graph, wait, (l->says & OWNER_WAITS) != 0);
	if (behind && (l->flags & DLM_F_NOORDER) == 0)
		add_edge(s, wait, get_vertex(s, l - 1, PLACE));
	for (int mode = DLM_CR; mode <= DLM_EX; mode++)
		if (is_conflicting(mode, l))
			add_edge(s, wait, l->res->holders + (uint32_t)mode);
	return link_conversions(s, l);
}

static void
extend_graph(struct dlm *d, struct search *s)
{
	unsigned cost;

	if (s->graph == NULL) {
		s->graph =
		    wait_graph_new(s->nvertices + (PER_LOCK + 2) * s->nlocks);
		s->owners = calloc(2 * (size_t)s->nlocks, sizeof(*s->owners));
		ASSERT(s->owners != NULL);
	}
	cost = 1 + link_lock(s, &s->locks[s->built]) / CHEAP;
	while (cost-- > 0)
		(void)dlm_spend(d);
	if (++s->built == s->nlocks)
		s->phase = FIND;
}

/* Victims. */

static void
describe_wait(const struct dlm *d, const struct record *l, uint32_t lsid,
    char *text, size_t size)
{
	const struct dlm_ls *ls = ls_find(d, l->res->lsid);
	bool numbered = l->owner != OWNER_CONNECTION;
	char name[80], space[80] = "", words[256];

	dlm_list_name(l->res->name, l->res->namelen, name, sizeof(name));
	if (l->res->lsid != lsid && ls != NULL)
		dlm_list_name((const uint8_t *)ls->name, strlen(ls->name),
		    space, sizeof(space));
	else if (l->res->lsid != lsid)
		strlcpy(space, "another lockspace", sizeof(space));
	snprintf(words, sizeof(words), "%s%s %llu (%s) wants %s on %s%s%s",
	    text[0] == '\0' ? "" : " -> ", numbered ? "owner" : "client",
	    (unsigned long long)(numbered ? l->owner : l->client),
	    bus_name(d->b, l->node), dlm_mode_name(l->rq), name,
	    space[0] == '\0' ? "" : " of ", space);
	if (strlcat(text, words, size) >= size)
		strlcpy(text + size - sizeof(" ..."), " ...", sizeof(" ..."));
}

static void
send_victim(struct dlm *d, struct search *s)
{
	char waits[DEADLOCK_TEXT - 32] = "", text[DEADLOCK_TEXT];
	uint32_t i, n, at, count = 0;
	const uint32_t *cycle = wait_graph_cycle(s->graph, &n);
	const struct record *l;
	struct wbuf *w;

	for (i = 0; i < n; i++) {
		at = cycle[i] - s->nvertices;
		if (cycle[i] < s->nvertices || at >= PER_LOCK * s->nlocks ||
		    at % PER_LOCK != WAIT)
			continue;
		l = &s->locks[at / PER_LOCK];
		if (l->owner != 0 && count++ < DEADLOCK_TEXT / 24)
			describe_wait(d, l, s->tried->res->lsid, waits,
			    sizeof(waits));
	}
	snprintf(text, sizeof(text), "cycle of %u: %s", count, waits);
	w = deadlock_begin(d, SK_VICTIM, d->deadlock->epoch,
	    d->deadlock->nsearches);
	put_ref(w, s->tried);
	wbuf_str(w, text);
	deadlock_send(d, s->tried->node);
	for (i = 0; i < CHEAP + n / CHEAP && dlm_spend(d); i++)
		continue;
}

/* K2 */
static void
find_cycle(struct dlm *d, struct search *s)
{
	enum wait_graph_state state = wait_graph_step(s->graph, CHEAP);

	(void)dlm_spend(d);
	if (state == WG_BUSY)
		return;
	if (state == WG_CYCLE)
		send_victim(d, s);
	else if (s->tried != NULL)
		wait_graph_block(s->graph, get_vertex(s, s->tried, WAIT),
		    false);
	s->tried = s->tried == NULL ? RB_MIN(record_tree, &s->waits) :
				      RB_NEXT(record_tree, &s->waits, s->tried);
	if (s->tried == NULL)
		finish_search(d);
	else
		wait_graph_search(s->graph, get_vertex(s, s->tried, WAIT));
}

void
search_step(struct dlm *d)
{
	struct search *s;

	while ((s = d->deadlock->search) != NULL && d->left > 0 &&
	    search_deadline(d) <= d->now) {
		if (s->phase < BUILD)
			finish_search(d);
		else if (s->phase == BUILD)
			extend_graph(d, s);
		else
			find_cycle(d, s);
	}
}

uint64_t
search_deadline(const struct dlm *d)
{
	const struct search *s = d->deadlock->search;

	if (s == NULL)
		return UINT64_MAX;
	return s->phase < BUILD ? s->gives_up : d->now;
}
