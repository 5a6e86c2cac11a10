/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The nodes of the kernel.
 *
 *  N1  A node exists as long as the kernel has looked it up more often than forgotten,
 *      has it open, or a request is about it; the root's to the end.
 *  N2  Its id says which inode it is: the block, and the low bits of the formal number.
 *      So a handle (NFS) outlives node and mount; the kernel compares the rest of the
 *      formal number itself.  The lowest bits tell apart what is equal in all of that.
 *  N3  The kernel has one name for a directory.  When it finds it under
 *      another parent, because another node has moved it, it moves the name,
 *      with whoever is in it; but not while it renames: then rename(2) fails
 *      with ESTALE.  So a directory can have several nodes, each with the
 *      parent that the kernel knows it under.  They share everything but their
 *      id, and rename.c sees to it that no directory gets below itself.  A file has one
 *      node, for its pages.
 *  N4  A node that is found under another parent is offered first.  Who has
 *      got it asks about it next; who asks about something else could not take
 *      it, looks the name up again, and is given another node.
 *  N5  The kernel remembers as many inodes as its memory holds, and each would keep two
 *      locks of the cluster.  So beyond gfs_inodes_max() the oldest nodes sleep: they let
 *      go of their inodes.  Not those whose last name could go while programs use them.
 *  N6  Beyond SLEEPERS times as many the kernel is asked to forget (Linux 6.18).
 */

#include <errno.h>
#include <linux/fuse.h>
#include <malloc.h>
#include <unistd.h>

#include "fuse_caller.h"
#include "fuse_req.h"

enum {
	TWIN_BITS = 6,
	GEN_BITS = 14,
	INO_SHIFT = TWIN_BITS + GEN_BITS,
	SLEEPERS = 4,
	NOTIFY_PRUNE = 9,
	PRUNE_MAX = 256, /* in one message */
	TURN = 64, /* nodes that fall asleep before requests have their turn */
	FREED_MANY = 2048,
	RETRY_US = 100000,
	GIVE_BACK_US = 5000000 /* their locks have gone by then */
};

static int
fnode_cmp(const struct fnode *a, const struct fnode *b)
{
	return (a->key > b->key) - (a->key < b->key);
}

RB_GENERATE_INTERNAL(fnode_tree, fnode, entry, fnode_cmp, UNUSED static)

/* N2: the first of those that it can have. */
uint64_t
fnode_key(const struct ginode *ip)
{
	return gfs_ino(ip) << INO_SHIFT |
	    (gfs_gen(ip) & ((1U << GEN_BITS) - 1)) << TWIN_BITS;
}

static bool
twins(uint64_t a, uint64_t b)
{
	return a >> TWIN_BITS == b >> TWIN_BITS;
}

static struct fnode *
from_key(struct fuse_nodes *ns, uint64_t key)
{
	struct fnode like;

	like.key = key;
	return RB_NFIND(fnode_tree, &ns->tree, &like);
}

struct fnode *
fnode_of(struct fuse_host *h, uint64_t id)
{
	struct fuse_nodes *ns = &h->nodes;
	struct fnode *n = ns->last;

	if (id == FUSE_ROOT_ID)
		return ns->root;
	if (n == NULL || n->key != id)
		n = ns->last = from_key(ns, id);
	return n != NULL && n->key == id ? n : NULL;
}

uint64_t
fnode_id(const struct fuse_host *h, const struct fnode *n)
{
	return n == h->nodes.root ? FUSE_ROOT_ID : n->key;
}

struct fnode *
fnode_like(struct fuse_host *h, uint64_t key, struct fnode *n)
{
	n = n == NULL ? from_key(&h->nodes, key >> TWIN_BITS << TWIN_BITS) :
			RB_NEXT(fnode_tree, &h->nodes.tree, n);
	return n != NULL && twins(n->key, key) ? n : NULL;
}

/* The same, of those that are awake with just this inode. */
static struct fnode *
of_inode(struct fuse_host *h, const struct ginode *ip, struct fnode *n)
{
	do
		n = fnode_like(h, fnode_key(ip), n);
	while (n != NULL && n->ip != ip);
	return n;
}

/* --- awake and asleep ------------------------------------------------------------------ */

static bool
crowded(const struct fuse_host *h)
{
	return h->nodes.nawake > gfs_inodes_max(h->fs);
}

static void
enter(struct fuse_host *h, struct fnode *n)
{
	struct fuse_nodes *ns = &h->nodes;

	TAILQ_INSERT_TAIL(n->ip != NULL ? &ns->awake : &ns->asleep, n, lru);
	if (n->ip == NULL)
		ns->nasleep++;
	else if (++ns->nawake > gfs_inodes_max(h->fs))
		env_wake_all(h->env, &ns->wq);
}

static void
leave(struct fuse_nodes *ns, struct fnode *n)
{
	TAILQ_REMOVE(n->ip != NULL ? &ns->awake : &ns->asleep, n, lru);
	if (n->ip != NULL)
		ns->nawake--;
	else
		ns->nasleep--;
}

static void
to_back(struct fnode_list *list, struct fnode *n)
{
	TAILQ_REMOVE(list, n, lru);
	TAILQ_INSERT_TAIL(list, n, lru);
}

/* Returns a free key for one more, or 0. */
static uint64_t
wake_all(struct fuse_host *h, struct ginode *ip)
{
	struct fuse_nodes *ns = &h->nodes;
	uint64_t first = fnode_key(ip), key = first;
	struct fnode *n = NULL;

	while ((n = fnode_like(h, first, n)) != NULL) {
		key += n->key == key;
		if (n->ip != NULL || n->gen != gfs_gen(ip))
			continue;
		leave(ns, n);
		n->ip = gfs_ihold(ip);
		gfs_told_also(ip, &n->told);
		enter(h, n);
	}
	return twins(key, first) ? key : 0;
}

int
fnode_pin(struct fuse_host *h, uint64_t id, struct fnode **out)
{
	struct fnode *n = fnode_of(h, id);
	struct ginode *ip;
	int error;

	*out = n;
	if (n == NULL)
		return ESTALE;
	n->pins++;
	if (n->ip != NULL) {
		to_back(&h->nodes.awake, n);
		return 0;
	}
	error = gfs_iget(h->fs, n->key >> INO_SHIFT, n->gen, &ip);
	if (error != 0)
		return error;
	(void)wake_all(h, ip);
	gfs_iput(ip);
	return 0;
}

void
fnode_unpin(struct fuse_host *h, struct fnode *n)
{
	if (n == NULL)
		return;
	n->pins--;
	fnode_forget(h, n, 0);
}

/* N5; the kernel opens pipes, sockets and devices without us. */
static bool
may_sleep(const struct fuse_host *h, const struct fnode *n)
{
	return n != h->nodes.root && n->pins == 0 && n->opens == 0 &&
	    n->task == 0 && !n->untold && gfs_can_leave(n->ip);
}

static void
fall_asleep(struct fuse_host *h, struct fnode *n)
{
	struct ginode *ip = n->ip;

	if (!h->alone) {
		n->pins++;
		fuse_cache_changed(h, n);
		n->pins--;
	}
	if (!may_sleep(h, n) || n->nlookup == 0 || lent_owed(&n->lent) ||
	    n->pages != NULL) {
		fnode_forget(h, n, 0);
		return;
	}
	leave(&h->nodes, n);
	n->told = gfs_told(ip);
	n->ip = NULL;
	enter(h, n);
	gfs_iput(ip);
}

/* N6.  What is in use stays, and has its turn again after all others. */
static void
prune(struct fuse_host *h)
{
	struct fuse_nodes *ns = &h->nodes;
	struct {
		struct fuse_out_header h;
		uint32_t count, unused[3];
		uint64_t id[PRUNE_MAX];
	} m = { { .len = sizeof(m), .error = NOTIFY_PRUNE },
		.count = PRUNE_MAX };

	for (unsigned i = 0; i < PRUNE_MAX; i++) {
		m.id[i] = TAILQ_FIRST(&ns->asleep)->key;
		to_back(&ns->asleep, TAILQ_FIRST(&ns->asleep));
	}
	if (write(fuse_session_fd(h->se), &m, sizeof(m)) == -1 &&
	    errno == EINVAL)
		ns->prunes = false;
}

/* Each one has a turn at most: all may be in use. */
static void
make_room(struct fuse_host *h)
{
	struct fuse_nodes *ns = &h->nodes;
	size_t max = gfs_inodes_max(h->fs);
	struct fnode *n;

	for (size_t left = ns->nawake;
	     left > 0 && ns->nawake > max - max / 16 && !h->ended; left--) {
		n = TAILQ_FIRST(&ns->awake);
		to_back(&ns->awake, n);
		if (may_sleep(h, n))
			fall_asleep(h, n);
		if (left % TURN != 0)
			continue;
		if (ns->prunes && ns->nasleep > SLEEPERS * max + PRUNE_MAX)
			prune(h);
		env_sleep(h->env, 1);
	}
}

static void
tidy(void *arg)
{
	struct fuse_host *h = arg;
	struct fuse_nodes *ns = &h->nodes;
	uint64_t due = UINT64_MAX, now;

	while (!h->ended) {
		if (crowded(h))
			make_room(h);
		/* All are in use. */
		if (crowded(h)) {
			env_sleep(h->env, RETRY_US);
			continue;
		}
		now = env_now(h->env);
		if (now >= due) {
			(void)malloc_trim(0);
			due = UINT64_MAX;
		}
		if (ns->freed >= FREED_MANY) {
			ns->freed = 0;
			due = now + GIVE_BACK_US;
		}
		if (!h->ended)
			env_wait(h->env, &ns->wq, due);
	}
	ns->tidying = false;
	env_wake_all(h->env, &h->wq);
}

/* --- directories and their places ------------------------------------------------------ */

static struct fnode *
at_place(struct fuse_host *h, const struct ginode *ip, uint64_t place)
{
	struct fnode *n = of_inode(h, ip, NULL);

	while (n != NULL && n->place != place)
		n = of_inode(h, ip, n);
	return n;
}

/* The offer is over; place stays in offered if it was not taken. */
static void
offer_end(struct fuse_host *h, struct fnode *n)
{
	if (n->task != 0)
		TAILQ_REMOVE(&h->nodes.offers, n, offer);
	n->task = 0;
}

/* N4: a node that is known elsewhere; NULL: none, or it was not taken. */
static struct fnode *
offer(struct fuse_host *h, struct ginode *ip, uint64_t place, uint32_t task)
{
	struct fnode *n = at_place(h, ip, 0);

	/* It came by a handle, and has no name yet. */
	if (n != NULL) {
		n->place = place;
		return n;
	}
	n = of_inode(h, ip, NULL);
	if (n == NULL)
		return NULL;
	if (n->offered == place && n->task == 0) {
		n->offered = 0;
		return NULL;
	}
	/* Whose next request cannot be told from others' takes it. */
	if (task == 0)
		return n;
	offer_end(h, n);
	n->offered = place;
	n->task = task;
	TAILQ_INSERT_TAIL(&h->nodes.offers, n, offer);
	return n;
}

void
fnode_asked(struct fuse_host *h, const struct fuse_caller *c)
{
	struct fnode *n;

	TAILQ_FOREACH(n, &h->nodes.offers, offer)
		if (n->task == c->task)
			break;
	if (n == NULL)
		return;
	offer_end(h, n);
	if (n->key != c->node)
		return;
	if (at_place(h, n->ip, n->offered) == NULL)
		n->place = n->offered;
	n->offered = 0;
}

void
fnode_moved(struct fuse_host *h, struct ginode *ip, const struct fnode *from,
    const struct fnode *to)
{
	struct fnode *n, *old;

	(void)wake_all(h, ip);
	n = at_place(h, ip, from->key);
	/* Or it was offered there, and taken: the kernel has renamed it. */
	if (n == NULL) {
		n = of_inode(h, ip, NULL);
		if (n == NULL || n->offered != from->key)
			return;
		offer_end(h, n);
		n->offered = 0;
	}
	old = at_place(h, ip, to->key);
	/* It was there before: whoever is still in it keeps that node. */
	if (old != NULL)
		old->place = old->key;
	n->place = to->key;
}

/* --- beginning and end ----------------------------------------------------------------- */

/* One more lookup of n, or of a new node with this key; the reference is taken over. */
static struct fnode *
looked_up(struct fuse_host *h, struct fnode *n, struct ginode *ip, uint64_t key)
{
	if (n != NULL) {
		n->nlookup++;
		to_back(&h->nodes.awake, n);
	} else if (key != 0 && (n = calloc(1, sizeof(*n))) != NULL) {
		n->key = key;
		n->gen = gfs_gen(ip);
		n->ip = gfs_ihold(ip);
		n->nlookup = 1;
		RB_INSERT(fnode_tree, &h->nodes.tree, n);
		enter(h, n);
	}
	gfs_iput(ip);
	return n;
}

struct fnode *
fnode_get(struct fuse_host *h, struct ginode *ip, const struct fnode *in,
    uint32_t task)
{
	uint64_t key = wake_all(h, ip);
	struct fnode *n;

	if (in == NULL || key == 0 || ip == h->nodes.root->ip)
		return looked_up(h, of_inode(h, ip, NULL), ip, key);
	n = at_place(h, ip, in->key);
	if (n == NULL)
		n = offer(h, ip, in->key, task);
	if (n != NULL)
		return looked_up(h, n, ip, 0);
	n = looked_up(h, NULL, ip, key);
	if (n != NULL)
		n->place = in->key;
	return n;
}

int
fnode_recall(struct fuse_host *h, uint64_t id, struct ginode **out)
{
	int error;

	if (id == FUSE_ROOT_ID) {
		*out = gfs_root(h->fs);
		return 0;
	}
	error = gfs_iget(h->fs, id >> INO_SHIFT, 0, out);
	if (error != 0 || twins(fnode_key(*out), id))
		return error;
	gfs_iput(*out);
	return ESTALE;
}

struct fnode *
fnode_get_as(struct fuse_host *h, struct ginode *ip, uint64_t id)
{
	struct fnode *n;

	(void)wake_all(h, ip);
	n = fnode_of(h, id);
	if (n != NULL)
		return looked_up(h, n->ip == ip ? n : NULL, ip, 0);
	/* N3 */
	if (of_inode(h, ip, NULL) != NULL &&
	    (!gfs_is_dir(ip) || ip == h->nodes.root->ip))
		id = 0;
	return looked_up(h, NULL, ip, id);
}

static void
fnode_free(struct fuse_host *h, struct fnode *n)
{
	struct fuse_nodes *ns = &h->nodes;
	struct ginode *ip = n->ip;

	offer_end(h, n);
	if (n->untold)
		TAILQ_REMOVE(&h->untold, n, tell);
	leave(ns, n);
	RB_REMOVE(fnode_tree, &ns->tree, n);
	if (ns->last == n)
		ns->last = NULL;
	fuse_locks_free(n);
	free(n->again);
	free(n);
	if (++ns->freed == FREED_MANY)
		env_wake_all(h->env, &ns->wq);
	if (ip != NULL)
		gfs_iput(ip);
}

void
fnode_forget(struct fuse_host *h, struct fnode *n, uint64_t count)
{
	if (n == NULL)
		return;
	n->nlookup -= MIN(count, n->nlookup);
	if (n == h->nodes.root)
		n->nlookup = MAX(n->nlookup, UINT64_C(1));
	if (n->nlookup == 0)
		lent_end(&n->lent);
	else if (count > 0)
		fuse_cache_crossed(h, n);
	if (n->opens > 0 || n->pins > 0)
		return;
	pages_free(n->pages);
	n->pages = NULL;
	if (n->nlookup == 0)
		fnode_free(h, n);
}

int
fnodes_start(struct fuse_host *h)
{
	struct fuse_nodes *ns = &h->nodes;
	struct ginode *root = gfs_root(h->fs);

	RB_INIT(&ns->tree);
	TAILQ_INIT(&ns->awake);
	TAILQ_INIT(&ns->asleep);
	TAILQ_INIT(&ns->offers);
	waitq_init(&ns->wq);
	ns->prunes = true;
	ns->root = looked_up(h, NULL, root, fnode_key(root));
	ns->tidying =
	    ns->root != NULL && env_spawn(h->env, tidy, h, "tidy") != NULL;
	return ns->tidying ? 0 : ENOMEM;
}

void
fnodes_stop(struct fuse_host *h)
{
	struct fuse_nodes *ns = &h->nodes;
	struct fnode *n;

	env_wake_all(h->env, &ns->wq);
	while (ns->tidying)
		env_wait(h->env, &h->wq, UINT64_MAX);
	while ((n = RB_ROOT(&ns->tree)) != NULL) {
		pages_free(n->pages);
		for (; n->opens > 0; n->opens--)
			gfs_closed(n->ip);
		fnode_free(h, n);
	}
}
