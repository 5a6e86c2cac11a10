/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * FUSE nodes: the objects behind the node ids by which the kernel names inodes.
 * In this file, "node" means a FUSE node.
 *
 * fuse_node.1  A node exists while its lookup count is positive, it is open, or
 *     a request refers to it.  The root exists until unmount.
 * fuse_node.2  A node id encodes the inode's block and the low bits of its
 *     formal number.  So an NFS handle outlives node and mount; the kernel
 *     compares the rest of the formal number itself.  The lowest bits of the id
 *     distinguish twins: nodes that agree in all other bits.
 * fuse_node.3  The kernel allows one dentry per directory.  If it finds a
 *     directory under a new parent, after a rename by another machine, it moves
 *     the dentry, with the processes in it.  During a rename(2) it cannot, and
 *     that call fails with ESTALE.  So a directory can have several nodes, each
 *     with its place: the parent under which the kernel knows it.  They share
 *     everything but the id, and rename.c prevents cycles.  A file has only one
 *     node, because of its pages.
 * fuse_node.4  The kernel's move can fail at any time, and the call is retried
 *     once.  So a node that needs a move is offered to one task, and has no
 *     place meanwhile.  If the move succeeded, the task's next request is for
 *     that node.  Otherwise the task gets no offer for WARY_US, so its retry
 *     gets a new node.  So do tasks outside our PID namespace, which are
 *     indistinguishable.  A node is offered only after earlier replies with it
 *     have had CALM_US to reach their tasks, because a late reply would move it
 *     back.  A retrying task that is inside the directory also sends a request
 *     for the node, but then one for the old parent, which cancels the
 *     acceptance.
 * fuse_node.5  The kernel caches as many inodes as fit into memory, and each
 *     would pin two cluster locks.  So beyond gfs_inodes_max() the oldest nodes
 *     sleep: they release their inodes.  A node stays awake if its last link
 *     could be removed while programs use it.
 * fuse_node.6  Beyond SLEEPERS times that limit, the kernel is asked to prune
 *     nodes (Linux 6.18).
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
	PRUNE_MAX = 256,  /* per notification */
	YIELD_EVERY = 64, /* nodes put to sleep between yields */
	FREED_MANY = 2048,
	RETRY_US = 100000,
	CALM_US = 400000, /* fuse_node.4 */
	CALM_POLL_US = 5000,
	WARY_US = 60000000,
	DEPTH_MAX = 4096,
	TRIM_DELAY_US = 5000000 /* their glocks are freed by then */
};

static int
fnode_cmp(const struct fnode *a, const struct fnode *b)
{
	return (a->key > b->key) - (a->key < b->key);
}

RB_GENERATE_INTERNAL(fnode_tree, fnode, entry, fnode_cmp, UNUSED static)

static int
name_cmp(const struct fnode *a, const struct fnode *b)
{
	return (a->name > b->name) - (a->name < b->name);
}

RB_GENERATE_INTERNAL(fnode_names, fnode, by_name, name_cmp, UNUSED static)

/* fuse_node.2: the lowest id that a node of this inode can have. */
uint64_t
fnode_key(const struct ginode *ip)
{
	return gfs_ino(ip) << INO_SHIFT |
	    (gfs_gen(ip) & ((1U << GEN_BITS) - 1)) << TWIN_BITS;
}

static bool
are_twins(uint64_t a, uint64_t b)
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
fnode_next_twin(struct fuse_host *h, uint64_t key, struct fnode *n)
{
	n = n == NULL ? from_key(&h->nodes, key >> TWIN_BITS << TWIN_BITS) :
			RB_NEXT(fnode_tree, &h->nodes.tree, n);
	return n != NULL && are_twins(n->key, key) ? n : NULL;
}

bool
fnode_has_twin(struct fuse_host *h, uint64_t key)
{
	return fnode_next_twin(h, key, fnode_next_twin(h, key, NULL)) != NULL;
}

/* Like fnode_next_twin(), but only for awake nodes of exactly this inode. */
static struct fnode *
next_of_inode(struct fuse_host *h, const struct ginode *ip, struct fnode *n)
{
	do
		n = fnode_next_twin(h, fnode_key(ip), n);
	while (n != NULL && n->ip != ip);
	return n;
}

/* Awake and asleep. */

static bool
is_crowded(const struct fuse_host *h)
{
	return h->nodes.nawake > gfs_inodes_max(h->fs);
}

static void
lru_insert(struct fuse_host *h, struct fnode *n)
{
	struct fuse_nodes *ns = &h->nodes;

	TAILQ_INSERT_TAIL(n->ip != NULL ? &ns->awake : &ns->asleep, n, lru);
	if (n->ip == NULL)
		ns->nasleep++;
	else if (++ns->nawake > gfs_inodes_max(h->fs))
		env_wake_all(h->env, &ns->wq);
}

static void
lru_remove(struct fuse_nodes *ns, struct fnode *n)
{
	TAILQ_REMOVE(n->ip != NULL ? &ns->awake : &ns->asleep, n, lru);
	if (n->ip != NULL)
		ns->nawake--;
	else
		ns->nasleep--;
}

static void
move_to_tail(struct fnode_list *list, struct fnode *n)
{
	TAILQ_REMOVE(list, n, lru);
	TAILQ_INSERT_TAIL(list, n, lru);
}

/* Wakes the inode's nodes.  Returns a free key for another node, or 0. */
static uint64_t
wake_all(struct fuse_host *h, struct ginode *ip)
{
	struct fuse_nodes *ns = &h->nodes;
	uint64_t first = fnode_key(ip), key = first;
	struct fnode *n = NULL;

	while ((n = fnode_next_twin(h, first, n)) != NULL) {
		key += n->key == key;
		if (n->ip != NULL || n->gen != gfs_gen(ip))
			continue;
		lru_remove(ns, n);
		n->ip = gfs_ihold(ip);
		gfs_told_also(ip, &n->told);
		n->mode.proven = gfs_told(ip).proven;
		n->mode.locked = UINT32_MAX;
		lru_insert(h, n);
	}
	return are_twins(key, first) ? key : 0;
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
		move_to_tail(&h->nodes.awake, n);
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

/* fuse_node.5; the kernel opens pipes, sockets and devices without us. */
static bool
may_sleep(const struct fuse_host *h, const struct fnode *n)
{
	return n != h->nodes.root && n->pins == 0 && n->opens == 0 &&
	    n->task == 0 && !n->inval_queue && gfs_can_leave(n->ip);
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
	if (!may_sleep(h, n) || n->nlookup == 0 ||
	    attr_lease_outstanding(&n->lease) || n->pages != NULL) {
		fnode_forget(h, n, 0);
		return;
	}
	lru_remove(&h->nodes, n);
	n->told = gfs_told(ip);
	n->told.proven = n->mode.proven;
	n->ip = NULL;
	lru_insert(h, n);
	gfs_iput(ip);
}

/* fuse_node.6.  Nodes in use survive, and move to the end of the list. */
static void
prune_sleepers(struct fuse_host *h)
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
		move_to_tail(&ns->asleep, TAILQ_FIRST(&ns->asleep));
	}
	if (write(fuse_session_fd(h->se), &m, sizeof(m)) == -1 &&
	    errno == EINVAL)
		ns->prunes = false;
}

/* Visits each node at most once, since all may be in use. */
static void
reclaim_nodes(struct fuse_host *h)
{
	struct fuse_nodes *ns = &h->nodes;
	size_t max = gfs_inodes_max(h->fs);
	struct fnode *n;

	for (size_t left = ns->nawake;
	     left > 0 && ns->nawake > max - max / 16 && !h->ended; left--) {
		n = TAILQ_FIRST(&ns->awake);
		move_to_tail(&ns->awake, n);
		if (may_sleep(h, n))
			fall_asleep(h, n);
		if (left % YIELD_EVERY != 0)
			continue;
		if (ns->prunes && ns->nasleep > SLEEPERS * max + PRUNE_MAX)
			prune_sleepers(h);
		env_sleep(h->env, 1);
	}
}

static void
reclaim_main(void *arg)
{
	struct fuse_host *h = arg;
	struct fuse_nodes *ns = &h->nodes;
	uint64_t due = UINT64_MAX, now;

	while (!h->ended) {
		if (is_crowded(h))
			reclaim_nodes(h);
		/* All are in use. */
		if (is_crowded(h)) {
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
			due = now + TRIM_DELAY_US;
		}
		if (!h->ended)
			env_wait(h->env, &ns->wq, due);
	}
	ns->tidying = false;
	env_wake_all(h->env, &h->wq);
}

/* Directories and their places. */

static struct fnode *
find_at_place(struct fuse_host *h, const struct ginode *ip, uint64_t place)
{
	struct fnode *n = next_of_inode(h, ip, NULL);

	while (n != NULL && n->place != place)
		n = next_of_inode(h, ip, n);
	return n;
}

/* FNV-1a of a parent's key and a name; never 0. */
static uint64_t
name_hash(const struct fnode *dir, const char *name)
{
	uint64_t hash = (dir->key >> TWIN_BITS ^ dir->key << 58) *
	    UINT64_C(0x9e3779b97f4a7c15);

	for (; *name != '\0'; name++)
		hash = (hash ^ (uint8_t)*name) * UINT64_C(0x100000001b3);
	return MAX(hash, UINT64_C(1));
}

static struct fnode *
find_by_name(struct fuse_nodes *ns, uint64_t name)
{
	struct fnode like;

	like.name = name;
	return RB_FIND(fnode_names, &ns->names, &like);
}

static void
clear_name(struct fuse_nodes *ns, struct fnode *n)
{
	if (n == NULL || n->name == 0)
		return;
	RB_REMOVE(fnode_names, &ns->names, n);
	n->name = 0;
}

/* Records that the kernel has directory n under this name; NULL for a file. */
static void
set_name(struct fuse_nodes *ns, struct fnode *n, uint64_t name)
{
	if (n != NULL && n->name == name)
		return;
	clear_name(ns, find_by_name(ns, name));
	if (n == NULL)
		return;
	clear_name(ns, n);
	n->name = name;
	RB_INSERT(fnode_names, &ns->names, n);
}

/* A twin that had this place loses it, and stays for the processes in it. */
static void
set_place(struct fuse_host *h, struct fnode *n, uint64_t place)
{
	struct fnode *other = NULL;

	while ((other = fnode_next_twin(h, n->key, other)) != NULL)
		if (other->place == place && other->gen == n->gen)
			other->place = other->key;
	n->place = place;
	n->task = 0;
}

static struct fnode_offer *
offer_of(struct fuse_host *h, uint32_t task)
{
	return &h->nodes.offers[task % NITEMS(h->nodes.offers)];
}

/* The kernel fails a move below the node itself with ELOOP, without a retry. */
static bool
is_above(struct fuse_host *h, const struct fnode *n, const struct fnode *dir)
{
	for (unsigned i = 0; dir != NULL && dir != n && i < DEPTH_MAX; i++)
		dir = dir->place == dir->key ? NULL : fnode_of(h, dir->place);
	return dir != NULL;
}

/* fuse_node.4: the node to offer this task after CALM_US, or NULL. */
static struct fnode *
choose_offer(struct fuse_host *h, const struct ginode *ip,
    const struct fnode *in, uint32_t task)
{
	struct fnode *n = NULL, *latest = NULL;

	while ((n = next_of_inode(h, ip, n)) != NULL) {
		if (n->place == in->key || n->place == 0)
			return NULL;
		if (latest == NULL || n->calm > latest->calm)
			latest = n;
	}
	if (latest == NULL || task == 0 ||
	    env_now(h->env) < offer_of(h, task)->until ||
	    is_above(h, latest, in))
		return NULL;
	return latest;
}

bool
fnode_await_offer(struct fuse_host *h, struct ginode *ip,
    const struct fnode *in, uint32_t task)
{
	uint64_t deadline;
	bool waited = false;
	struct fnode *n;

	if (h->alone || in == NULL || !gfs_is_dir(ip))
		return false;
	(void)wake_all(h, ip);
	/* The node may be offered to another task first. */
	deadline = env_now(h->env) + 2 * CALM_US;
	while ((n = choose_offer(h, ip, in, task)) != NULL &&
	    env_now(h->env) < MIN(n->calm, deadline)) {
		env_sleep(h->env, CALM_POLL_US);
		waited = true;
	}
	return waited;
}

/* fuse_node.3, fuse_node.4: NULL if the directory needs a new node. */
static struct fnode *
node_for(struct fuse_host *h, const struct ginode *ip, const struct fnode *in,
    uint32_t task)
{
	struct fnode *n = find_at_place(h, ip, in->key);

	/* A node made from a file handle has no place yet. */
	if (n == NULL)
		n = find_at_place(h, ip, 0);
	if (n != NULL)
		return n;
	n = choose_offer(h, ip, in, task);
	if (n == NULL || env_now(h->env) < n->calm)
		return NULL;
	*offer_of(h, task) = (struct fnode_offer){ .task = task,
		.key = n->key,
		.place = in->key,
		.left = n->asker == task ? n->place : 0,
		.until = env_now(h->env) + WARY_US };
	n->place = n->key;
	n->task = task;
	return n;
}

/*
 * fuse_node.4: evaluates the task's requests after an offer, up to the first
 * for another node.  n and about may be NULL.
 */
static void
decide_offer(struct fuse_host *h, struct fnode_offer *o, struct fnode *n,
    struct fnode *about)
{
	bool open = o->until != 0;

	if (n == NULL || (open && n->task != o->task)) {
		o->task = 0;
	} else if (open && about == n && n->name != 0) {
		/*
		 * A node without a name would have been replaced by a new node.
		 */
		set_place(h, n, o->place);
		o->until = 0;
		/* A path walk through the old parent must cause a request. */
		about = o->left != 0 ? fnode_of(h, o->left) : NULL;
		if (about != NULL)
			fuse_cache_changed(h, about);
	} else if (open) {
		n->task = o->task = 0;
	} else if (about != n) {
		o->task = 0;
		if (about == NULL || about->key != o->left)
			return;
		n->place = n->key;
		o->until = env_now(h->env) + WARY_US;
	}
}

void
fnode_requested(struct fuse_host *h, const struct fuse_caller *c)
{
	struct fnode_offer *o = offer_of(h, c->task);
	struct fnode *n;

	if (o->task != 0 && o->task == c->task)
		decide_offer(h, o, fnode_of(h, o->key), fnode_of(h, c->node));
	n = fnode_of(h, c->node);
	if (n != NULL)
		n->asker = c->task;
}

void
fnode_moved(struct fuse_host *h, const struct fnode *from, const char *name,
    const struct fnode *to, const char *newname, bool exchange)
{
	struct fuse_nodes *ns = &h->nodes;
	uint64_t old = name_hash(from, name), new = name_hash(to, newname);
	struct fnode *there = find_by_name(ns, old);
	struct fnode *back = exchange ? find_by_name(ns, new) : NULL;

	set_name(ns, there, new);
	set_name(ns, back, old);
	if (there != NULL)
		set_place(h, there, to->key);
	if (back != NULL)
		set_place(h, back, from->key);
}

/* Creation and destruction. */

/* Counts a lookup of n, or creates a node with key.  Consumes the reference. */
static struct fnode *
count_lookup(struct fuse_host *h, struct fnode *n, struct ginode *ip,
    uint64_t key)
{
	if (n != NULL) {
		n->nlookup++;
		move_to_tail(&h->nodes.awake, n);
		fuse_mode_note_entry(h, n, false);
	} else if (key != 0 && (n = calloc(1, sizeof(*n))) != NULL) {
		n->key = key;
		n->gen = gfs_gen(ip);
		n->ip = gfs_ihold(ip);
		n->nlookup = 1;
		RB_INSERT(fnode_tree, &h->nodes.tree, n);
		lru_insert(h, n);
		fuse_mode_note_entry(h, n, true);
	}
	gfs_iput(ip);
	return n;
}

struct fnode *
fnode_get(struct fuse_host *h, struct ginode *ip, const struct fnode *in,
    const char *name, uint32_t task)
{
	uint64_t key = wake_all(h, ip);
	struct fnode *n;

	if (in == NULL || h->alone || ip == h->nodes.root->ip)
		return count_lookup(h, next_of_inode(h, ip, NULL), ip, key);
	if (!gfs_is_dir(ip)) {
		set_name(&h->nodes, NULL, name_hash(in, name));
		return count_lookup(h, next_of_inode(h, ip, NULL), ip, key);
	}
	n = node_for(h, ip, in, task);
	if (n == NULL && key == 0)
		n = next_of_inode(h, ip, NULL);
	n = count_lookup(h, n, ip, key);
	if (n == NULL)
		return NULL;
	if (n->place == 0)
		n->place = in->key;
	set_name(&h->nodes, n, name_hash(in, name));
	/* fuse_cache.7 can delay the reply. */
	n->calm = MAX(env_now(h->env), gfs_names_end(n->ip)) + CALM_US;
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
	if (error != 0 || are_twins(fnode_key(*out), id))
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
		return count_lookup(h, n->ip == ip ? n : NULL, ip, 0);
	/* fuse_node.3 */
	if (next_of_inode(h, ip, NULL) != NULL &&
	    (!gfs_is_dir(ip) || ip == h->nodes.root->ip))
		id = 0;
	return count_lookup(h, NULL, ip, id);
}

static void
fnode_free(struct fuse_host *h, struct fnode *n)
{
	struct fuse_nodes *ns = &h->nodes;
	struct ginode *ip = n->ip;
	struct locker *l;

	clear_name(ns, n);
	if (n->inval_queue)
		TAILQ_REMOVE(&h->inval_queue, n, inval_entry);
	lru_remove(ns, n);
	RB_REMOVE(fnode_tree, &ns->tree, n);
	if (ns->last == n)
		ns->last = NULL;
	while ((l = SLIST_FIRST(&n->lockers)) != NULL) {
		SLIST_REMOVE_HEAD(&n->lockers, entry);
		free(l);
	}
	free(n->again);
	free(n->link);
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
	if (n->nlookup == 0) {
		attr_lease_end(&n->lease);
	} else if (count > 0) {
		fuse_mode_note_forget(h, n);
		fuse_cache_raced(h, n);
	}
	if (n->opens > 0 || n->pins > 0)
		return;
	mmap_lease_free(n->pages);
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
	LIST_INIT(&ns->writable);
	RB_INIT(&ns->names);
	waitq_init(&ns->wq);
	ns->prunes = true;
	ns->root = count_lookup(h, NULL, root, fnode_key(root));
	ns->tidying = ns->root != NULL &&
	    env_spawn(h->env, reclaim_main, h, "tidy") != NULL;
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
	LIST_INIT(&ns->writable);
	while ((n = RB_ROOT(&ns->tree)) != NULL) {
		mmap_lease_free(n->pages);
		for (; n->opens > 0; n->opens--)
			gfs_closed(n->ip);
		fnode_free(h, n);
	}
}
