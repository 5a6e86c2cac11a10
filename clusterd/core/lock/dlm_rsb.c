/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Containers of the lock manager: resources and directory entries by (hash,
 * name), locks by (node, id) and by the client's number.  Trees rather than
 * hash tables: their order is the same on every run, they never stop to
 * resize, and no choice of names makes them slow.
 */

#include "dlm_deadlock.h"

/* Any total order that is the same everywhere will do. */
static int
name_cmp(uint64_t ha, const uint8_t *a, size_t alen, uint64_t hb,
    const uint8_t *b, size_t blen)
{
	if (ha != hb)
		return ha < hb ? -1 : 1;
	if (alen != blen)
		return alen < blen ? -1 : 1;
	return memcmp(a, b, alen);
}

static int
rsb_cmp(const struct rsb *a, const struct rsb *b)
{
	return name_cmp(a->hash, a->name, a->namelen, b->hash, b->name,
	    b->namelen);
}

static int
dir_cmp(const struct dir *a, const struct dir *b)
{
	return name_cmp(a->hash, a->name, a->namelen, b->hash, b->name,
	    b->namelen);
}

static int
lock_id_cmp(const struct lock *a, const struct lock *b)
{
	if (a->node != b->node)
		return a->node < b->node ? -1 : 1;
	if (a->id != b->id)
		return a->id < b->id ? -1 : 1;
	return 0;
}

static int
lock_lkid_cmp(const struct lock *a, const struct lock *b)
{
	if (a->lkid != b->lkid)
		return a->lkid < b->lkid ? -1 : 1;
	return 0;
}

static int
user_cmp(const struct user *a, const struct user *b)
{
	if (a->client != b->client)
		return a->client < b->client ? -1 : 1;
	if (a->lsid != b->lsid)
		return a->lsid < b->lsid ? -1 : 1;
	return 0;
}

RB_GENERATE(lock_ids, lock, byid, lock_id_cmp)
RB_GENERATE(lock_lkids, lock, bylkid, lock_lkid_cmp)
RB_GENERATE(user_tree, user, entry, user_cmp)
RB_GENERATE(rsb_tree, rsb, entry, rsb_cmp)
RB_GENERATE(dir_tree, dir, entry, dir_cmp)

/* Running out of memory would leave an operation half-done: a safe stop. */
static void *
get_zeroed(size_t size)
{
	void *p = calloc(1, size);

	ASSERT(p != NULL);
	return p;
}

/* Every bit of the result depends on every bit given. */
static uint64_t
mix(uint64_t x)
{
	x ^= x >> 32;
	x *= UINT64_C(0xd6e8feb86659fd93);
	x ^= x >> 29;
	x *= UINT64_C(0xa0761d6478bd642f);
	x ^= x >> 32;
	return x;
}

/*
 * Every node must compute the same value for a name, so the seed is the
 * lockspace's number and nothing local.
 */
uint64_t
dlm_hash(uint32_t lsid, const uint8_t *name, size_t len)
{
	uint64_t h = mix(lsid * UINT64_C(0x9e3779b97f4a7c15) + len);
	size_t i;

	for (i = 0; i < len; i++)
		h = (h ^ name[i]) * UINT64_C(0x100000001b3);
	return mix(h);
}

/*
 * The node with the greatest weight for this name, of n nodes or, if n is 0, of
 * all members.  When a member comes or goes, only the names that it wins or had
 * won change their directory node.
 */
static uint16_t
heaviest(const struct dlm_ls *ls, uint64_t hash, const uint16_t *nodes,
    unsigned n, uint16_t except)
{
	uint16_t node = 0, one;
	uint64_t best = 0, w;
	unsigned i;

	for (i = 0; i < (n > 0 ? n : ls->nmembers); i++) {
		one = n > 0 ? nodes[i] : ls->members[i].node;
		/* The successor of another node must be present. */
		if (except != 0 && (one == except || ls_absent(ls, one)))
			continue;
		w = mix(hash ^ mix(one * UINT64_C(0x9e3779b97f4a7c15)));
		if (node == 0 || w > best || (w == best && one < node)) {
			best = w;
			node = one;
		}
	}
	return node;
}

uint16_t
dlm_keeper(const struct dlm_ls *ls, uint64_t hash)
{
	return heaviest(ls, hash, ls->dir.keepers, ls->dir.nkeepers, 0);
}

uint16_t
dlm_former_keeper(const struct dlm_ls *ls, uint64_t hash)
{
	return heaviest(ls, hash, ls->dir.former, ls->dir.nformer, 0);
}

uint16_t
dlm_second_keeper(const struct dlm_ls *ls, uint64_t hash)
{
	return heaviest(ls, hash, ls->dir.keepers, ls->dir.nkeepers,
	    dlm_keeper(ls, hash));
}

uint16_t
dlm_dirnode(const struct dlm_ls *ls, uint64_t hash)
{
	uint16_t node = dlm_keeper(ls, hash);

	if (!ls_absent(ls, node))
		return node;
	node = dlm_second_keeper(ls, hash);
	return node != 0 ? node : heaviest(ls, hash, NULL, 0, 0);
}

/* RB_FIND wants a tree it could change; a copy of the root will do. */
struct rsb *
rsb_find(const struct dlm_ls *ls, const uint8_t *name, size_t len)
{
	struct rsb_tree tree = ls->rsbs;
	struct rsb key;

	key.hash = dlm_hash(ls->lsid, name, len);
	key.name = name;
	key.namelen = (uint8_t)len;
	return RB_FIND(rsb_tree, &tree, &key);
}

struct rsb *
rsb_get(struct dlm_ls *ls, const uint8_t *name, size_t len)
{
	struct rsb *r = rsb_find(ls, name, len);
	unsigned i;

	if (r != NULL)
		return r;
	r = get_zeroed(sizeof(*r) + len);
	for (i = 0; i < AT_MAX; i++)
		TAILQ_INIT(&r->q[i]);
	memcpy(r + 1, name, len);
	r->name = (const uint8_t *)(r + 1);
	r->namelen = (uint8_t)len;
	r->hash = dlm_hash(ls->lsid, name, len);
	RB_INSERT(rsb_tree, &ls->rsbs, r);
	ls->nrsbs++;
	return r;
}

/*
 * The resource after the last one handled, which may be gone by now, and
 * moves the cursor there.
 */
struct rsb *
rsb_after(struct dlm_ls *ls)
{
	struct rsb key, *r;

	if (!ls->walk.begun) {
		r = RB_MIN(rsb_tree, &ls->rsbs);
	} else if (ls->walk.cursor != NULL) {
		prefetch_after(ls, ls->walk.cursor);
		r = RB_NEXT(rsb_tree, &ls->rsbs, ls->walk.cursor);
	} else {
		key.hash = ls->walk.cursor_hash;
		key.name = ls->walk.cursor_name;
		key.namelen = ls->walk.cursor_len;
		r = RB_NFIND(rsb_tree, &ls->rsbs, &key);
		if (r != NULL && rsb_cmp(r, &key) == 0)
			r = RB_NEXT(rsb_tree, &ls->rsbs, r);
	}
	if (r != NULL) {
		ls->walk.begun = true;
		ls->walk.cursor = r;
	}
	return r;
}

bool
rsb_empty(const struct rsb *r)
{
	unsigned i;

	for (i = 0; i < AT_MAX; i++)
		if (!TAILQ_EMPTY(&r->q[i]))
			return false;
	return true;
}

void
rsb_free(struct dlm_ls *ls, struct rsb *r)
{
	ASSERT(rsb_empty(r));
	if (ls->walk.cursor == r) {
		ls->walk.cursor = NULL;
		ls->walk.cursor_hash = r->hash;
		ls->walk.cursor_len = r->namelen;
		memcpy(ls->walk.cursor_name, r->name, r->namelen);
	}
	RB_REMOVE(rsb_tree, &ls->rsbs, r);
	ls->nrsbs--;
	free(r->lvb);
	free(r);
}

uint8_t *
rsb_lvb(const struct dlm_ls *ls, struct rsb *r)
{
	if (r->lvb == NULL)
		r->lvb = get_zeroed(DLM_LVB_MAX);
	return r->lvb;
}

struct dir *
dir_find(const struct dlm_ls *ls, const uint8_t *name, size_t len)
{
	struct dir_tree tree = ls->dirs;
	struct dir key;

	key.hash = dlm_hash(ls->lsid, name, len);
	key.name = name;
	key.namelen = (uint8_t)len;
	return RB_FIND(dir_tree, &tree, &key);
}

void
dir_set(struct dlm_ls *ls, const uint8_t *name, size_t len, uint16_t master)
{
	struct dir *d = dir_find(ls, name, len);

	if (d == NULL) {
		d = get_zeroed(sizeof(*d) + len);
		memcpy(d + 1, name, len);
		d->name = (const uint8_t *)(d + 1);
		d->namelen = (uint8_t)len;
		d->hash = dlm_hash(ls->lsid, name, len);
		RB_INSERT(dir_tree, &ls->dirs, d);
	}
	d->master = master;
	d->epoch = (uint32_t)ls->epoch;
}

void
dir_free(struct dlm_ls *ls, struct dir *d)
{
	if (ls->walk.nextdir == d)
		ls->walk.nextdir = RB_NEXT(dir_tree, &ls->dirs, d);
	RB_REMOVE(dir_tree, &ls->dirs, d);
	free(d);
}

struct lock *
lock_find(const struct dlm_ls *ls, uint16_t node, uint64_t id)
{
	struct lock_ids tree = ls->locks;
	struct lock key;

	key.node = node;
	key.id = id;
	return RB_FIND(lock_ids, &tree, &key);
}

/* The first lock of this node or, if it has none, of the next one. */
struct lock *
lock_first(struct dlm_ls *ls, uint16_t node)
{
	struct lock key;

	key.node = node;
	key.id = 0;
	return RB_NFIND(lock_ids, &ls->locks, &key);
}

/* A new lock waits among its resource's copies until it is placed. */
struct lock *
lock_new(struct dlm_ls *ls, struct rsb *r, uint16_t node, uint64_t id)
{
	struct lock *lk = get_zeroed(sizeof(*lk));

	lk->node = node;
	lk->id = id;
	lk->rsb = r;
	lk->gr = lk->rq = DLM_IV;
	queue_enter(lk, AT_COPY, false);
	ASSERT(RB_INSERT(lock_ids, &ls->locks, lk) == NULL);
	if (node == ls->dlm->self)
		ls->nlocks++;
	else
		ls->nremote++;
	return lk;
}

/* Leaves nothing behind that points to it, also not a walk in progress. */
void
lock_free(struct dlm_ls *ls, struct lock *lk)
{
	struct rsb *r = lk->rsb;

	if (lk->op != OP_NONE) {
		if (ls->walk.nextop == lk)
			ls->walk.nextop = TAILQ_NEXT(lk, inflight);
		TAILQ_REMOVE(&ls->ops, lk, inflight);
		lk->user->nops--;
	}
	if (lk->user != NULL) {
		if (lk->persistent)
			orphan_set_persistent(lk, false);
		RB_REMOVE(lock_lkids, &lk->user->locks, lk);
		lk->user->nlocks--;
	}
	owner_forget(lk);
	if (r->lookup == lk)
		r->lookup = NULL;
	queue_leave(lk);
	RB_REMOVE(lock_ids, &ls->locks, lk);
	if (lk->node == ls->dlm->self)
		ls->nlocks--;
	else
		ls->nremote--;
	free(lk->lvb);
	free(lk);
}

void
lock_move(struct lock *lk, enum lock_at at, bool head)
{
	queue_leave(lk);
	queue_enter(lk, at, head);
}

uint8_t *
lock_lvb(struct lock *lk)
{
	if (lk->lvb == NULL)
		lk->lvb = get_zeroed(DLM_LVB_MAX);
	return lk->lvb;
}

struct lock *
user_lock(struct user *u, uint32_t lkid)
{
	struct lock key;

	key.lkid = lkid;
	return RB_FIND(lock_lkids, &u->locks, &key);
}

struct user *
user_find(struct dlm *d, uint64_t client, uint32_t lsid)
{
	struct user key;

	key.client = client;
	key.lsid = lsid;
	return RB_FIND(user_tree, &d->users, &key);
}

/* The first of a client from lsid on. */
struct user *
user_next(struct dlm *d, uint64_t client, uint32_t lsid)
{
	struct user key, *u;

	key.client = client;
	key.lsid = lsid;
	u = RB_NFIND(user_tree, &d->users, &key);
	return u != NULL && u->client == client ? u : NULL;
}

/* Made at a client's first lock in a lockspace. */
struct user *
user_get(struct dlm *d, struct dlm_ls *ls, uint64_t client, uint32_t lsid)
{
	struct user *u = user_find(d, client, lsid);

	if (u != NULL)
		return u;
	u = get_zeroed(sizeof(*u));
	u->client = client;
	u->lsid = lsid;
	u->ls = ls;
	RB_INIT(&u->locks);
	RB_INSERT(user_tree, &d->users, u);
	return u;
}

void
user_add(struct user *u, struct lock *lk)
{
	lk->user = u;
	ASSERT(RB_INSERT(lock_lkids, &u->locks, lk) == NULL);
	u->nlocks++;
}

void
user_free(struct dlm *d, struct user *u)
{
	ASSERT(u->nlocks == 0);
	if (u->gone && !u->scanned)
		d->ngone--;
	RB_REMOVE(user_tree, &d->users, u);
	free(u);
}

/* ---- queues ---------------------------------------------------------- */

/*
 * What the locks of a resource hold and wait for, kept so that nobody has to
 * look at all of them: how many hold each mode, and where in the queues there
 * are locks of each kind.  Locks of one kind have the same modes and the flags
 * that a grant depends on.  So what is true of one is true of all, but for what
 * depends on who stands before it.
 */

/* From the highest bits down: the queue, granted and requested mode, flags. */
#define KIND_QUEUE(at)	((uint32_t)(at) << 23)
#define KIND_GRANTED(m) ((uint32_t)((m) + 1) << 20)
#define KIND_ASKED(m)	((uint32_t)(m) << 17)

static int
place_cmp(const struct place *a, const struct place *b)
{
	if (a->kind != b->kind)
		return a->kind < b->kind ? -1 : 1;
	if (a->number != b->number)
		return a->number < b->number ? -1 : 1;
	return 0;
}

RB_GENERATE_INTERNAL(place_tree, place, entry, place_cmp, UNUSED static)

/* Flags that change nothing for this lock make no kind of their own. */
static uint32_t
kind_of(const struct lock *lk)
{
	uint32_t flags = lk->flags & DLM_F_NOORDER;

	if ((lk->flags & DLM_F_ALTPR) != 0 && lk->rq != DLM_PR)
		flags |= DLM_F_ALTPR;
	else if ((lk->flags & DLM_F_ALTCW) != 0 && lk->rq != DLM_CW)
		flags |= DLM_F_ALTCW;
	/* No deadlock without a mode to give up; and it is told of it once. */
	if (lk->gr > DLM_NL && (lk->flags & DLM_F_CONVDEADLK) != 0)
		flags |= DLM_F_CONVDEADLK;
	else if (lk->gr > DLM_NL && (lk->flags & DLM_F_NODLCKWT) != 0 &&
	    lk->highbast < lk->rq)
		flags |= DLM_F_NODLCKWT;
	return KIND_QUEUE(lk->at) | KIND_GRANTED(lk->gr) | KIND_ASKED(lk->rq) |
	    flags;
}

static bool
holds(const struct lock *lk)
{
	return lk->at == AT_GRANTED || lk->at == AT_CONVERT;
}

/* Another than lk itself holds this mode. */
bool
queue_held(const struct rsb *r, const struct lock *lk, int mode)
{
	return r->held[mode] > (holds(lk) && lk->gr == mode ? 1u : 0u);
}

/* A queue's first and last have its lowest and highest number. */
static void
place_new(struct lock *lk, bool head)
{
	const struct lock_list *q = &lk->rsb->q[lk->at];
	struct place *p = calloc(1, sizeof(*p));

	ASSERT(p != NULL);
	if (!TAILQ_EMPTY(q))
		p->number = head ? TAILQ_FIRST(q)->place->number - 1 :
				   TAILQ_LAST(q, lock_list)->place->number + 1;
	p->lk = lk;
	p->kind = kind_of(lk);
	lk->place = p;
	RB_INSERT(place_tree, &lk->rsb->places, p);
}

/*
 * Its modes and flags are those that it will have there.  In a new epoch each
 * holder has to be told again, and a walk through one list after the other sees
 * to that.  Whoever changes lists meanwhile might be missed, so it is done here.
 */
void
queue_enter(struct lock *lk, enum lock_at at, bool head)
{
	struct rsb *r = lk->rsb;

	lk->at = at;
	lk->seen = 0;
	if (r->renews != r->told)
		lk->highbast = DLM_NL;
	if (holds(lk) && lk->gr != DLM_IV)
		r->held[lk->gr]++;
	if (at == AT_CONVERT || at == AT_WAIT)
		place_new(lk, head);
	if (head)
		TAILQ_INSERT_HEAD(&r->q[at], lk, queue);
	else
		TAILQ_INSERT_TAIL(&r->q[at], lk, queue);
}

struct lock *
lock_beside(struct lock *lk, bool next)
{
	return next ? TAILQ_NEXT(lk, queue) : TAILQ_PREV(lk, lock_list, queue);
}

void
queue_leave(struct lock *lk)
{
	struct rsb *r = lk->rsb;

	if (r->unseen == lk)
		r->unseen = lock_beside(lk, !r->fromhead);
	TAILQ_REMOVE(&r->q[lk->at], lk, queue);
	if (holds(lk) && lk->gr != DLM_IV)
		r->held[lk->gr]--;
	if (lk->place != NULL) {
		RB_REMOVE(place_tree, &r->places, lk->place);
		free(lk->place);
		lk->place = NULL;
	}
}

/* It stays where it is, in another mode, or has been told something. */
void
queue_change(struct lock *lk, int gr)
{
	struct rsb *r = lk->rsb;

	if (holds(lk)) {
		r->held[lk->gr]--;
		r->held[gr]++;
	}
	if (lk->place != NULL)
		RB_REMOVE(place_tree, &r->places, lk->place);
	lk->gr = (int8_t)gr;
	if (lk->place != NULL) {
		lk->place->kind = kind_of(lk);
		RB_INSERT(place_tree, &r->places, lk->place);
	}
}

static struct place *
find(const struct rsb *r, uint32_t kind, int64_t number)
{
	struct place_tree tree = r->places;
	struct place key;

	key.kind = kind;
	key.number = number;
	return RB_NFIND(place_tree, &tree, &key);
}

/* The first of each kind in a queue; NULL: of the first kind. */
struct place *
queue_kind(const struct rsb *r, enum lock_at at, const struct place *last)
{
	struct place *p;

	p = find(r, last == NULL ? KIND_QUEUE(at) : last->kind + 1, INT64_MIN);
	return p != NULL && p->lk->at == at ? p : NULL;
}

/* The first of this kind that stands behind number. */
struct place *
queue_behind(const struct rsb *r, const struct place *kind, int64_t number)
{
	struct place *p;

	if (number == INT64_MAX)
		return NULL;
	p = find(r, kind->kind, number + 1);
	return p != NULL && p->kind == kind->kind ? p : NULL;
}

void
queue_check(const struct rsb *r)
{
	struct place_tree tree = r->places;
	uint32_t held[DLM_EX + 1] = { 0 };
	const struct lock *lk;
	struct place *p;
	unsigned i, n = 0;

	for (i = 0; i < AT_MAX; i++)
		TAILQ_FOREACH(lk, &r->q[i], queue) {
			if (holds(lk) && lk->gr != DLM_IV)
				held[lk->gr]++;
			ASSERT((lk->place != NULL) ==
			    (i == AT_CONVERT || i == AT_WAIT));
			n += lk->place != NULL;
		}
	ASSERT(memcmp(held, r->held, sizeof(held)) == 0);
	RB_FOREACH(p, place_tree, &tree) {
		ASSERT(p->lk->place == p && p->kind == kind_of(p->lk));
		n--;
	}
	ASSERT(n == 0);
}
