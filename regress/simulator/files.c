/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Programs that lock files of a shared volume (-W files).  Each client of the
 * lockspace acts for two programs, which request range and whole-file locks,
 * blocking or not, cancel them and unlock.  A client handles the files that its
 * engine has delegated to it (ipc/deleg.h), in the table of its predecessor.
 * In every fourth run a node's second client takes no delegations.
 *
 * INV_FILE_EXCLUDE  The locks that programs rely on are compatible, byte by
 *     byte, across all nodes, whether running, paused, partitioned or excluded.
 * INV_LOCK_ANSWER  Each request gets exactly one reply, and a valid one.
 * INV_LIVE_LOCKS  Without faults every request is answered in time.
 * INV_LIVE_EARLY  In an early run (-W files,early), no unlock waits for the
 *     fence, and no request for a file that the absent nodes have never used.
 */

#include <errno.h>

#include "client.h"
#include "core/lock/range.h"
#include "early.h"
#include "ipc/deleg.h"
#include "ipc/proto.h"

#define LSID  1
#define FLOCK (SIM_FILES - 1) /* this file is locked as a whole */
#define EVEN  2		      /* in an early world, odd nodes avoid this one */

enum {
	ASK_LOCK = 1,
	ASK_UNLOCK,
	ASK_TEST
};

static unsigned
draw(struct sim *s, unsigned lo, unsigned hi)
{
	return lo + (unsigned)rng_below(&s->wrng[WORLD_FILES], hi - lo + 1);
}

/* The locks that programs rely on. */

static void NORETURN
clash(struct sim *s, const struct sim_client *c, const struct sim_client *oc,
    unsigned file, unsigned byte)
{
	sim_fail(s, INV_FILE_EXCLUDE,
	    "file %u byte %u: client %llu relies on its lock while client %llu "
	    "relies on another one",
	    file, byte, (unsigned long long)c->id, (unsigned long long)oc->id);
}

static void
compare(struct sim *s, const struct sim_client *c, const struct sim_program *o,
    const struct sim_client *oc, const struct sim_program *oo)
{
	unsigned f, b;

	for (f = 0; f < SIM_FILES; f++)
		for (b = 0; b < SIM_BYTES; b++)
			if (o->has[f][b] > 0 && oo->has[f][b] > 0 &&
			    o->has[f][b] + oo->has[f][b] > 2)
				clash(s, c, oc, f, b);
}

static void
check(struct sim *s, unsigned node, const struct sim_client *c,
    const struct sim_program *o)
{
	const struct sim_client *oc;
	unsigned i, j, k;

	for (i = 0; i < s->n; i++)
		for (j = 0; j < SIM_CLIENTS; j++) {
			oc = &s->nodes[i].clients[j];
			/* With two lockspaces these are different files. */
			if (!oc->open ||
			    (world_is(s, WORLD_TWOSPACES) &&
				(c == s->nodes[node].clients) != (j == 0)))
				continue;
			for (k = 0; k < SIM_PROGRAMS; k++)
				if (&oc->programs[k] != o)
					compare(s, c, o, oc, &oc->programs[k]);
		}
}

static void
rely(struct sim_program *o, unsigned sort)
{
	unsigned b;

	for (b = o->start; b <= o->end; b++)
		o->has[o->file][b] = (uint8_t)sort;
}

/* During a conversion the program relies only on what both locks cover. */
static void
weaken(struct sim_program *o)
{
	uint8_t *has = o->has[o->file];
	unsigned b;

	memcpy(o->old, has, sizeof(o->old));
	for (b = o->start; b <= o->end; b++)
		if (o->file == FLOCK && has[b] != o->sort)
			o->old[b] = has[b] = 0;
		else
			has[b] = MIN(has[b], o->sort);
}

/* Requests. */

/* Applies the result of a request. */
static void
settle(struct sim *s, unsigned node, struct sim_client *c,
    struct sim_program *o, uint32_t error)
{
	o->asked = 0;
	if (o->what != ASK_LOCK)
		return;
	if (error == 0)
		rely(o, o->sort);
	else
		memcpy(o->has[o->file], o->old, sizeof(o->old));
	s->grants += error == 0;
	check(s, node, c, o);
}

/* deleg.4 */
static bool
is_under_way(const struct sim_client *c, unsigned file)
{
	const struct sim_program *o;

	for (o = c->programs; o < &c->programs[SIM_PROGRAMS]; o++)
		if (o->asked != 0 && o->file == file)
			return true;
	return false;
}

/* Tries the delegation; false if the engine must be asked. */
static bool
decide(struct sim *s, unsigned node, struct sim_client *c,
    struct sim_program *o)
{
	static const enum deleg_op whats[] = { [ASK_LOCK] = DELEG_LOCK,
		[ASK_UNLOCK] = DELEG_UNLOCK,
		[ASK_TEST] = DELEG_TEST };
	const struct deleg_range want = { .owner = (uint64_t)(o - c->programs),
		.exclusive = o->sort == 2,
		.pid = 1,
		.start = o->start,
		.end = o->end };
	const struct deleg_key key = { c->id, LSID, o->file == FLOCK, o->file };
	const ptrdiff_t table = c - s->nodes[node].clients;
	struct deleg *lend = s->nodes[node].lend;
	enum deleg_result lr;

	if (lend == NULL || (table > 0 && s->seed % 4 == 3) ||
	    is_under_way(c, o->file))
		return false;
	atomic_store(&lend->client[table], c->id);
	lr =
	    deleg_apply(&lend->table[table], &key, whats[o->what], &want, NULL);
	if (lr == DELEG_ASK || (lr == DELEG_BUSY && o->wait))
		return false;
	sim_trace(s,
	    "n%u client %llu program %u: %u of file %u, %u to %u, "
	    "sort %u: decided here, %u",
	    s->nodes[node].id, (unsigned long long)c->id,
	    (unsigned)(o - c->programs), o->what, o->file, o->start, o->end,
	    o->sort, lr);
	settle(s, node, c, o, lr == DELEG_BUSY ? EAGAIN : 0);
	return true;
}

static void
ask(struct sim *s, unsigned node, struct sim_client *c, struct sim_program *o,
    uint8_t what)
{
	struct wbuf w;

	o->what = what;
	o->needless = 0;
	s->nodes[node].files_used |= 1U << o->file;
	if (decide(s, node, c, o))
		return;
	o->since = s->now;
	o->cancelled = false;
	o->asked = ++c->next_ask;
	sim_trace(s,
	    "n%u client %llu program %u: %u of file %u, %u to %u, sort %u%s",
	    s->nodes[node].id, (unsigned long long)c->id,
	    (unsigned)(o - c->programs), what, o->file, o->start, o->end,
	    o->sort, o->wait ? ", waits" : "");
	wbuf_init(&w, 64);
	wbuf_u32(&w, LSID);
	wbuf_u8(&w, what);
	wbuf_u8(&w, o->file == FLOCK ? RANGE_FLOCK : RANGE_FCNTL);
	wbuf_u8(&w, (o->sort == 2) | (o->wait ? 2 : 0));
	wbuf_u64(&w, o->file);
	wbuf_u64(&w, (uint64_t)(o - c->programs));
	wbuf_u32(&w, 1);
	wbuf_u64(&w, o->start);
	wbuf_u64(&w, o->end);
	client_tell(s, node, c, M_PLOCK, o->asked, &w);
}

static void
give_up(struct sim *s, unsigned node, struct sim_client *c,
    struct sim_program *o)
{
	struct wbuf w;

	o->cancelled = true;
	sim_trace(s, "n%u client %llu program %u gives up", s->nodes[node].id,
	    (unsigned long long)c->id, (unsigned)(o - c->programs));
	wbuf_init(&w, 16);
	wbuf_u32(&w, LSID);
	wbuf_u32(&w, o->asked);
	client_tell(s, node, c, M_PLOCK_CANCEL, 0, &w);
}

/* Unlocks the next file; false if the program holds no lock. */
static bool
unlock_all(struct sim *s, unsigned node, struct sim_client *c,
    struct sim_program *o)
{
	static const uint8_t none[SIM_BYTES];

	for (o->file = 0; o->file < SIM_FILES; o->file++) {
		if (memcmp(o->has[o->file], none, sizeof(none)) == 0)
			continue;
		o->start = 0;
		o->end = SIM_BYTES - 1;
		rely(o, 0);
		ask(s, node, c, o, ASK_UNLOCK);
		return true;
	}
	return false;
}

static void
ask_any(struct sim *s, unsigned node, struct sim_client *c,
    struct sim_program *o)
{
	bool apart = s->seed % 2 == 0;
	unsigned what = draw(s, 0, 9);

	/*
	 * Usually a node is the only user of its files, and in every other run
	 * a client is the only user of one.
	 */
	o->file = draw(s, 0, apart ? 99 : 3) == 0 ? draw(s, 0, SIM_FILES - 1) :
						    node % SIM_FILES;
	if (apart && c != s->nodes[node].clients && draw(s, 0, 19) > 0)
		o->file = FLOCK;
	if (world_is(s, WORLD_EARLY) && o->file == EVEN && node % 2 == 1)
		o->file = 0;
	o->sort = (uint8_t)draw(s, 1, 2);
	/* A client that is cut off takes more locks, and releases none. */
	if (early_keeps_locks(s, node)) {
		if (o->file == FLOCK)
			return;
		o->sort = 2;
		what = 9;
	}
	o->wait = draw(s, 0, 1) != 0;
	o->start = o->file == FLOCK ? 0 : draw(s, 0, SIM_BYTES - 1);
	o->end =
	    o->file == FLOCK ? SIM_BYTES - 1 : draw(s, o->start, SIM_BYTES - 1);
	if (what < 4) {
		rely(o, 0);
		ask(s, node, c, o, ASK_UNLOCK);
	} else if (what == 4) {
		ask(s, node, c, o, ASK_TEST);
	} else {
		weaken(o);
		ask(s, node, c, o, ASK_LOCK);
	}
}

bool
files_act(struct sim *s, unsigned node, struct sim_client *c)
{
	struct sim_program *o;
	bool drain = s->phase == PH_DRAIN;

	if (!world_is(s, WORLD_FILES) || !c->joined || draw(s, 0, 2) == 0)
		return false;
	o = &c->programs[draw(s, 0, SIM_PROGRAMS - 1)];
	if (o->asked != 0) {
		if (o->cancelled || o->what != ASK_LOCK ||
		    s->now - o->since < 100 * MS ||
		    (!o->wait && early_is_patient(s, c)))
			return false;
		give_up(s, node, c, o);
		return true;
	}
	if (drain)
		return unlock_all(s, node, c, o);
	ask_any(s, node, c, o);
	return true;
}

static bool
fits(const struct sim *s, const struct sim_program *o, uint32_t error)
{
	if (error == EOPNOTSUPP)
		return s->mixed && o->what != ASK_UNLOCK;
	if (o->what != ASK_LOCK)
		return error == 0;
	return error == 0 || (error == EAGAIN && !o->wait) ||
	    (error == ECANCELED && o->cancelled) ||
	    (error == EDEADLK && o->wait && o->file != FLOCK);
}

void
files_answer(struct sim *s, unsigned node, struct sim_client *c, uint32_t id,
    struct rbuf *r)
{
	uint32_t error = rbuf_u32(r);
	struct sim_program *o;

	if (!c->joined)
		return; /* it left the lockspace meanwhile */
	for (o = c->programs; o < &c->programs[SIM_PROGRAMS]; o++)
		if (o->asked == id)
			break;
	if (o == &c->programs[SIM_PROGRAMS] || !fits(s, o, error))
		sim_fail(s, INV_LOCK_ANSWER,
		    "n%u client %llu: answer %u to its request %u for a file",
		    s->nodes[node].id, (unsigned long long)c->id, error, id);
	sim_trace(s, "n%u client %llu program %u: answer %u", s->nodes[node].id,
	    (unsigned long long)c->id, (unsigned)(o - c->programs), error);
	settle(s, node, c, o, error);
}

void
files_check_early(struct sim *s, unsigned node, struct sim_client *c,
    const uint16_t *absent, unsigned n)
{
	unsigned unknown = 0;
	struct sim_program *o;

	for (unsigned i = 0; i < s->n * n; i++)
		if (s->nodes[i / n].id == absent[i % n])
			unknown |= s->nodes[i / n].files_used;
	for (o = c->programs; o < &c->programs[SIM_PROGRAMS]; o++) {
		/* After the loss of an older node, all requests wait. */
		if (n == 0 || s->mixed || c->closed || o->asked == 0 ||
		    (o->what == ASK_LOCK && o->wait && !o->cancelled) ||
		    (o->what != ASK_UNLOCK && (unknown >> o->file & 1) != 0))
			o->needless = 0;
		else if (o->needless == 0)
			o->needless = s->now;
		else if (s->now - o->needless > 2 * SEC)
			sim_fail(s, INV_LIVE_EARLY,
			    "n%u client %llu: request %u for file %u waits for "
			    "the fence without a reason",
			    s->nodes[node].id, (unsigned long long)c->id,
			    o->asked, o->file);
	}
}

void
files_boot(struct sim *s, unsigned i, struct node_config *nc)
{
	struct sim_node *n = &s->nodes[i];

	if (!world_is(s, WORLD_FILES))
		return;
	if (n->lend == NULL)
		n->lend = calloc(1, sizeof(*n->lend));
	ASSERT(n->lend != NULL);
	nc->lend = n->lend;
}

bool
files_done(struct sim *s, unsigned node, const struct sim_client *c, bool over)
{
	static const struct sim_program none;
	const struct sim_program *o;

	for (o = c->programs; o < &c->programs[SIM_PROGRAMS]; o++) {
		if (o->asked == 0 &&
		    memcmp(o->has, none.has, sizeof(none.has)) == 0)
			continue;
		if (over)
			sim_fail(s, INV_LIVE_LOCKS,
			    "n%u client %llu: request %u for file %u is not "
			    "answered for %llu ms",
			    s->nodes[node].id, (unsigned long long)c->id,
			    o->asked, o->file,
			    (unsigned long long)((s->now - o->since) / MS));
		return false;
	}
	return true;
}
