/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Barriers.  Entering goes through the order; with the last party the answer
 * to all of them is given, at one position on all nodes, and the barrier is
 * free to be used again.  A party that dies, alone or with its node, counts
 * no longer: the others wait for another one in its place.
 *
 * Invariants:
 *   B1  a barrier has at least one party and fewer than it waits for;
 *   B2  no party is at a barrier twice, and its node is in the view;
 *   B3  barriers, their parties, and those of one client are bounded.
 *
 * clusterd-protocol(7), section 8.7.
 */

#include <errno.h>

#include "ipc/proto.h"
#include "barrier.h"

/* Ordered messages of SVC_BARRIER, after their head. */
enum barrier_msg {
	BM_ENTER = 1, /* u16 parties; str name */
	BM_LEAVE,     /* str name */
	BM_GONE	      /* - */
};

struct party {
	struct svc_client who;
	uint32_t msgid; /* of its request, for the answer */
};

struct barrier {
	RB_ENTRY(barrier) entry;
	char name[BARRIER_NAME_MAX + 1];
	unsigned parties; /* that it waits for */
	unsigned n;
	struct party p[BARRIER_PARTIES_MAX];
};

RB_HEAD(barrier_tree, barrier);

struct barriers {
	struct svc svc;
	struct barrier_tree tree;
	unsigned n;
};

static int
barrier_cmp(const struct barrier *a, const struct barrier *b)
{
	return strcmp(a->name, b->name);
}

RB_GENERATE_INTERNAL(barrier_tree, barrier, entry, barrier_cmp, UNUSED static)

static void
drop(struct barriers *bs, struct barrier *b)
{
	RB_REMOVE(barrier_tree, &bs->tree, b);
	bs->n--;
	free(b);
}

static void
clear(void *arg)
{
	struct barriers *bs = arg;
	struct barrier *b;

	while ((b = RB_ROOT(&bs->tree)) != NULL)
		drop(bs, b);
}

static struct barrier *
find(struct barriers *bs, const char *name)
{
	struct barrier key;

	strlcpy(key.name, name, sizeof(key.name));
	return RB_FIND(barrier_tree, &bs->tree, &key);
}

static struct barrier *
make(struct barriers *bs, const char *name, unsigned parties)
{
	struct barrier *b = calloc(1, sizeof(*b));

	ASSERT(b != NULL);
	strlcpy(b->name, name, sizeof(b->name));
	b->parties = parties;
	RB_INSERT(barrier_tree, &bs->tree, b);
	bs->n++;
	return b;
}

static int
party_index(const struct barrier *b, const struct svc_client *who)
{
	unsigned i;

	for (i = 0; i < b->n; i++) {
		if (svc_same(&b->p[i].who, who))
			return (int)i;
	}
	return -1;
}

static void
answer(const struct barriers *bs, const struct party *p, struct bus *bus,
    int error, const char *text)
{
	struct svc_from from = { .who = p->who, .msgid = p->msgid };

	from.here = svc_here(&bs->svc, &p->who);
	svc_answer(&from, bus, error, "%s", text);
}

/* The last party: all go on, and so does the name. */
static void
open_it(struct barriers *bs, struct barrier *b, struct bus *bus)
{
	unsigned i;

	for (i = 0; i < b->n; i++)
		answer(bs, &b->p[i], bus, 0, "");
	drop(bs, b);
}

/* The party goes, and an empty barrier with it. */
static void
remove_party(struct barriers *bs, struct barrier *b, unsigned i)
{
	memmove(&b->p[i], &b->p[i + 1], (b->n - i - 1) * sizeof(b->p[0]));
	if (--b->n == 0)
		drop(bs, b);
}

static int
may_enter(struct barriers *bs, const struct barrier *b,
    const struct svc_client *who, unsigned parties)
{
	struct barrier *o;
	unsigned n = 0;

	if (b != NULL && party_index(b, who) >= 0)
		return EEXIST;
	if (b != NULL && b->parties != parties)
		return EINVAL;
	if (b == NULL && bs->n == BARRIERS_MAX)
		return ENOSPC;
	RB_FOREACH(o, barrier_tree, &bs->tree)
		n += party_index(o, who) >= 0;
	return n >= BARRIER_CLIENT_MAX ? ENOSPC : 0;
}

static void
ordered_enter(struct barriers *bs, const struct svc_from *from, struct rbuf *r,
    struct bus *bus)
{
	unsigned parties = rbuf_u16(r);
	char name[BARRIER_NAME_MAX + 1];
	struct barrier *b;
	int error;

	rbuf_str(r, name, sizeof(name));
	if (!rbuf_done(r) || parties == 0 || parties > BARRIER_PARTIES_MAX)
		return;
	b = find(bs, name);
	error = may_enter(bs, b, &from->who, parties);
	if (error != 0) {
		svc_answer(from, bus, error, "barrier %s: %s", name,
		    error == EEXIST ?
			"this client waits at the barrier already" :
			error == EINVAL ?
			"others wait there with another number of participants" :
			"256 barriers are in use, "
			"which is the limit");
		return;
	}
	if (b == NULL)
		b = make(bs, name, parties);
	b->p[b->n].who = from->who;
	b->p[b->n++].msgid = from->msgid;
	if (b->n == b->parties)
		open_it(bs, b, bus);
}

static void
ordered_leave(struct barriers *bs, const struct svc_from *from, struct rbuf *r,
    struct bus *bus)
{
	char name[BARRIER_NAME_MAX + 1];
	struct barrier *b;
	int i = -1;

	rbuf_str(r, name, sizeof(name));
	if (!rbuf_done(r))
		return;
	b = find(bs, name);
	if (b != NULL)
		i = party_index(b, &from->who);
	if (i < 0)
		return;
	answer(bs, &b->p[i], bus, ECANCELED, "the client waits no longer");
	remove_party(bs, b, (unsigned)i);
}

/* Who is not there any more; NULL: all whose nodes are not in the view. */
static void
forget(struct barriers *bs, const struct svc_client *who)
{
	struct barrier *b, *next;
	unsigned i, n;
	bool gone;

	RB_FOREACH_SAFE(b, barrier_tree, &bs->tree, next) {
		for (i = 0, n = b->n; n > 0; n--) {
			gone = who != NULL ? svc_same(&b->p[i].who, who) :
					     !svc_stays(&bs->svc, &b->p[i].who);
			if (gone)
				remove_party(bs, b, i);
			else
				i++;
		}
	}
}

static void
ordered(void *arg, const struct svc_from *from, struct rbuf *r, struct bus *bus)
{
	struct barriers *bs = arg;

	if (from->type == BM_ENTER)
		ordered_enter(bs, from, r, bus);
	else if (from->type == BM_LEAVE)
		ordered_leave(bs, from, r, bus);
	else if (from->type == BM_GONE)
		forget(bs, &from->who);
}

static void
new_view(void *arg, struct bus *bus)
{
	forget(arg, NULL); /* B2 */
}

static void
request(void *arg, const struct note *note, struct bus *bus)
{
	struct barriers *bs = arg;
	bool enter = note->msgtype == M_BARRIER_ENTER;
	char name[BARRIER_NAME_MAX + 1];
	unsigned parties = 1;
	struct rbuf r;
	struct wbuf w;

	rbuf_init(&r, note->data, note->len);
	if (enter)
		parties = rbuf_u16(&r);
	rbuf_str(&r, name, sizeof(name));
	if (!rbuf_done(&r) || name[0] == '\0' || parties == 0 ||
	    parties > BARRIER_PARTIES_MAX) {
		svc_refuse(note, bus, EINVAL, "malformed request");
		return;
	}
	svc_put(&w, enter ? BM_ENTER : BM_LEAVE, note->client, note->msgid);
	if (enter)
		wbuf_u16(&w, (uint16_t)parties);
	wbuf_str(&w, name);
	svc_order(&bs->svc, note, &w, bus);
}

static void
put_all(void *arg, struct wbuf *w)
{
	struct barriers *bs = arg;
	struct barrier *b;
	unsigned i;

	wbuf_u32(w, bs->n);
	RB_FOREACH(b, barrier_tree, &bs->tree) {
		wbuf_str(w, b->name);
		wbuf_u16(w, (uint16_t)b->parties);
		wbuf_u32(w, b->n);
		for (i = 0; i < b->n; i++) {
			svc_put_client(w, &b->p[i].who);
			wbuf_u32(w, b->p[i].msgid);
		}
	}
}

static bool
get_barrier(struct barriers *bs, struct rbuf *r)
{
	char name[BARRIER_NAME_MAX + 1];
	struct barrier *b;
	unsigned parties, n;
	struct party p;

	rbuf_str(r, name, sizeof(name));
	parties = rbuf_u16(r);
	n = rbuf_count(r, BARRIER_PARTIES_MAX);
	if (r->err || n == 0 || n >= parties || parties > BARRIER_PARTIES_MAX ||
	    find(bs, name) != NULL)
		return false;
	b = make(bs, name, parties);
	while (b->n < n) {
		svc_get_client(r, &p.who);
		p.msgid = rbuf_u32(r);
		if (r->err || party_index(b, &p.who) >= 0) /* B2 */
			return false;
		b->p[b->n++] = p;
	}
	return true;
}

static void
get_all(void *arg, struct rbuf *r)
{
	struct barriers *bs = arg;
	unsigned i, n;

	clear(bs);
	n = rbuf_count(r, BARRIERS_MAX);
	for (i = 0; i < n && !r->err; i++)
		r->err = !get_barrier(bs, r);
}

static void
check(void *arg)
{
	struct barriers *bs = arg;
	struct barrier *b;
	unsigned i, n = 0;

	RB_FOREACH(b, barrier_tree, &bs->tree) {
		ASSERT(b->n > 0 && b->n < b->parties);	   /* B1 */
		ASSERT(b->parties <= BARRIER_PARTIES_MAX); /* B3 */
		for (i = 0; i < b->n; i++)
			ASSERT(party_index(b, &b->p[i].who) == (int)i); /* B2 */
		n++;
	}
	ASSERT(n == bs->n && n <= BARRIERS_MAX); /* B3 */
}

static const struct svc_request requests[] = {
	{ M_BARRIER_ENTER, request },
	{ M_BARRIER_LEAVE, request },
	{ 0, NULL },
};

const struct svc_ops barrier_ops = {
	.id = SVC_BARRIER,
	.size = sizeof(struct barriers),
	.name = "barrier",
	.gone = BM_GONE,
	.view = new_view,
	.ordered = ordered,
	.put = put_all,
	.get = get_all,
	.check = check,
	.clear = clear,
	.requests = requests,
};

bool
barrier_info(const struct svc *svc, unsigned i, struct barrier_info *info)
{
	struct barriers *bs = (struct barriers *)(uintptr_t)svc;
	struct barrier *b;
	unsigned k;

	RB_FOREACH(b, barrier_tree, &bs->tree) {
		if (i-- > 0)
			continue;
		memset(info, 0, sizeof(*info));
		strlcpy(info->name, b->name, sizeof(info->name));
		info->parties = b->parties;
		info->waiting = b->n;
		for (k = 0; k < b->n; k++)
			info->local += svc_here(&bs->svc, &b->p[k].who);
		return true;
	}
	return false;
}
