/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The kernel locks a directory, looks names up, and acts on the answers.  Its
 * lock does not stop other nodes.  So a task's next step is taken only if its
 * earlier answers held at the same moment.  Otherwise the reply is ESTALE, and
 * the kernel retries the call, once.  libgfs(7) lists the kernel's decisions.
 *
 * fuse_names.1  rename(2) decides much from its two LOOKUPs alone.  Two
 *     successive answers held together if a glock of either name has stayed
 *     here since the first (dentry_lease.7).  Otherwise the second is refused.
 * fuse_names.2  A refusal harms other calls: mkdir(2) and link(2) do not retry
 *     after a LOOKUP, and the kernel unmounts what is on a refused entry.  But
 *     they check the directory's permissions first, which shows as a GETATTR
 *     unless its attributes are cached.  So a contended directory has none
 *     cached (dentry_lease.8).  In doubt, only an inode that has left its last
 *     name is refused.  That also covers a first name which the kernel had
 *     cached.  Before any refusal, fuse_syscall.c excludes those calls.
 * fuse_names.3  If the kernel had an entry, it repeats only the LOOKUP, which
 *     is refused too.  The retry of a whole call shows by its GETATTR.
 * fuse_names.4  After RENAME, RMDIR and UNLINK the kernel marks the inodes that
 *     it has looked up as moved or removed.  So these requests succeed only on
 *     those inodes.
 * fuse_names.5  From the retry's LOOKUP of either name, the directories stay on
 *     this node (N7 of rename.c) until the call ends, and KEEP_US at most.  If
 *     a name changes all the same, a retry goes on where that does no harm.
 * fuse_names.6  A failed offer (fuse_node.4) uses up the kernel's retry, too.
 *     So an offer counts as a refusal, and a retry gets no offer.
 * fuse_names.7  All tasks outside our PID namespace are task 0, and nfsd checks
 *     permissions between its two LOOKUPs.  So their calls are always in doubt.
 *     nfsd does not retry, but makes its client do so after ETIMEDOUT.
 * fuse_names.8  ENOENT may only make the kernel drop its entry, and repeat the
 *     LOOKUP.  That LOOKUP still belongs to the retry: the name may be back.
 */

#include <errno.h>
#include <limits.h>

#include "fuse_caller.h"
#include "fuse_names.h"
#include "fuse_syscall.h"
#include "libgfs/inode/inode.h"

enum {
	KEEP_US = 2000000,
	IDLE_US = 100000,  /* a call may end without a request */
	CALL_LOOKUPS = 4,  /* each name may be looked up twice */
	OPEN_REQUESTS = 8, /* fuse_retry.c: a name may also be a link */
	POLL_US = 10000
};

/* fuse_names.5 */
struct keeper {
	struct fuse_host *host;
	struct fuse_task *task; /* NULL: the call has ended */
	struct namei_kept kept;
	struct task_watch watch;
	struct waitq wq;
};

/* Tasks and their answers. */

static uint32_t
caller_id(void)
{
	const struct fuse_caller *c = env_caller();

	return c->task;
}

/* Age 0 is the latest.  NULL: it is forgotten, or among the first skip. */
static struct answer *
answer_at(struct fuse_task *t, unsigned age, uint64_t skip)
{
	if (age >= t->size || skip + age >= t->count)
		return NULL;
	return &t->ring[(t->count - 1 - age) % t->size];
}

/* FNV-1a */
static struct fuse_name
make_name(uint64_t parent, const char *text)
{
	uint64_t hash = parent * UINT64_C(0x9e3779b97f4a7c15);

	for (; *text != '\0'; text++)
		hash = (hash ^ (uint8_t)*text) * UINT64_C(0x100000001b3);
	return (struct fuse_name){ parent, hash };
}

static bool
is_same_name(const struct fuse_name *a, const struct fuse_name *b)
{
	return a->parent == b->parent && a->hash == b->hash;
}

/* NULL if the node is forgotten or asleep. */
static struct ginode *
directory_of(struct fuse_host *h, const struct fuse_name *name)
{
	const struct fnode *n = fnode_of(h, name->parent);

	return n != NULL ? n->ip : NULL;
}

/*
 * The task has changed the directory, under the kernel's lock.  So no other
 * call depends on these answers, and overlayfs goes on without another LOOKUP.
 */
static void
forget_directory(struct fuse_task *t, uint64_t parent)
{
	for (unsigned i = 0; i < t->size; i++)
		if (t->ring[i].name.parent == parent)
			t->ring[i] = (struct answer){ 0 };
}

/* The retry. */

static void
set_attempt(struct fuse_task *t, enum attempt attempt)
{
	if (t->keeper != NULL) {
		t->keeper->task = NULL;
		env_wake_all(t->keeper->host->env, &t->keeper->wq);
	}
	t->keeper = NULL;
	t->attempt = attempt;
	t->repeats = t->overdue = false;
	t->offered = t->lookups = 0;
	if (attempt == ATTEMPT_REFUSED ||
	    (attempt == ATTEMPT_FIRST && t->id != 0))
		t->closed = t->count;
}

static void
expect_retry(struct fuse_task *t, struct fuse_name first,
    struct fuse_name second)
{
	set_attempt(t, ATTEMPT_REFUSED);
	t->names[0] = first;
	t->names[1] = second;
}

/* Before a refusal: the kernel has no third attempt. */
static void
report_overdue(struct fuse_host *h, const struct fuse_task *t)
{
	if (t->overdue && t->id != 0)
		gfs_log(h->fs,
		    "thread %u may get ESTALE, because its retry of a rename or "
		    "removal was too slow, and the name has changed again",
		    t->id);
}

static bool
is_refused_name(const struct fuse_task *t, const struct fuse_name *name)
{
	return is_same_name(name, &t->names[0]) ||
	    is_same_name(name, &t->names[1]);
}

/* The call is over.  Task 0 may have others in progress. */
static void
end_call(struct fuse_task *t, const struct fuse_name *name)
{
	if (t->id != 0 || t->names[0].parent == 0 || is_refused_name(t, name))
		set_attempt(t, ATTEMPT_FIRST);
}

/* The caller's record, for a new request.  NULL: nothing is checked. */
static struct fuse_task *
enter_task(struct fuse_host *h, uint64_t now)
{
	struct fuse_task *t =
	    h->alone || h->fs->readonly ? NULL : task_get(h, caller_id());

	if (t != NULL && t->attempt != ATTEMPT_FIRST &&
	    now - t->active >= TASK_FORGET_US)
		set_attempt(t, ATTEMPT_FIRST);
	if (t != NULL)
		t->active = now;
	return t;
}

static bool
may_be_in_call(struct keeper *k)
{
	const struct fuse_task *t = k->task;

	return task_has_request(k->host, t->id, t->names[0].parent) ||
	    task_has_request(k->host, t->id, t->names[1].parent) ||
	    fuse_poll_task(k->host, &k->watch) == TASK_RUNNABLE;
}

static void
keeper_main(void *arg)
{
	struct keeper *k = arg;
	struct fuse_host *h = k->host;
	uint64_t began = env_now(h->env), now = began, seen = began;

	while (k->task != NULL && !h->ended && now - began < KEEP_US &&
	    now - seen < IDLE_US) {
		(void)env_wait(h->env, &k->wq, now + POLL_US);
		now = env_now(h->env);
		if (k->task != NULL && may_be_in_call(k))
			seen = now;
	}
	if (k->task != NULL) {
		k->task->keeper = NULL;
		k->task->overdue = true;
	}
	namei_end_keep(&k->kept);
	free(k);
	h->parked--;
	env_wake_all(h->env, &h->wq);
}

/* fuse_names.5.  After a failure the retry runs like a first attempt. */
static void
keep_directories(struct fuse_host *h, struct fuse_task *t, struct ginode *dir,
    struct ginode *other, bool moves)
{
	struct keeper *k = calloc(1, sizeof(*k));

	if (k == NULL ||
	    namei_keep(&k->kept, dir, other, moves, KEEP_US) != 0) {
		free(k);
		return;
	}
	if (t->keeper != NULL ||
	    env_spawn(h->env, keeper_main, k, "names") == NULL) {
		namei_end_keep(&k->kept);
		free(k);
		return;
	}
	k->host = h;
	k->task = t;
	k->watch = (struct task_watch){ t->id, .step = STEP_RETRY };
	waitq_init(&k->wq);
	t->keeper = k;
	h->parked++;
}

/* The retry has reached one of its names.  Without an inode it just fails. */
static void
begin_retry(struct fuse_lookup *l)
{
	struct fuse_host *h = host(l->req);
	struct fuse_task *t = l->task;
	struct ginode *dir = directory_of(h, &l->name), *other, *ip;
	const int error = gfs_lookup(dir, l->text, &ip);

	l->missing = error == ENOENT;
	if (error != 0)
		return;
	other = directory_of(h, &t->names[1]);
	other = gfs_ihold(other != NULL ? other : dir);
	set_attempt(t, ATTEMPT_SECOND);
	keep_directories(h, t, dir, other, !ip->known || gfs_is_dir(ip));
	gfs_iput(other);
	gfs_iput(ip);
}

/* LOOKUP */

/* fuse_names.1 */
static bool
held_together(const struct fuse_lookup *l, const struct answer *a,
    const struct ginode *ip)
{
	struct fuse_host *h = host(l->req);
	const struct ginode *dir = directory_of(h, &l->name);

	/* The kernel's lock does not cover the directory's other FUSE nodes. */
	if (a->name.parent == l->name.parent && a->epoch != l->epoch &&
	    fnode_has_twin(h, fnode_key(dir)))
		return false;
	return dentry_lease_stayed(dir, a->stamp) ||
	    dentry_lease_stayed(ip, a->stamp) ||
	    dentry_lease_stayed(directory_of(h, &a->name), a->stamp) ||
	    dentry_lease_stayed(inode_find(h->fs, a->seen.addr), a->stamp);
}

/*
 * Has the kernel this directory under another name of the same parent?  Under
 * another parent it cannot move its entry during a rename (fuse_node.3).
 */
static bool
is_old_sibling(const struct fuse_lookup *l, const struct ginode *ip)
{
	struct fuse_host *h = host(l->req);

	return fuse_path_has(h, ip, l->name.parent, NULL) &&
	    !fuse_path_has(h, ip, l->name.parent, l->text);
}

/*
 * fuse_names.2: is the inode a hard link of the name under which the kernel has
 * last found it?  That must be the name first, unless first is NULL.
 */
static bool
has_both_names(const struct fuse_lookup *l, const struct fuse_name *first,
    const struct ginode *ip)
{
	struct fuse_host *h = host(l->req);
	struct ginode *dir, *found;
	char text[NAME_MAX + 1];
	struct fuse_name last;
	bool nested, both;

	last = make_name(fuse_path_last(h, ip, text, sizeof(text)), text);
	dir = directory_of(h, &last);
	if (dir == NULL || gfs_is_dir(ip) || is_same_name(&last, &l->name) ||
	    (first != NULL && !is_same_name(&last, first)))
		return false;
	nested = env_set_refusable(true);
	if (gfs_lookup(gfs_ihold(dir), text, &found) != 0)
		found = NULL;
	(void)env_set_refusable(nested);
	both = found == ip &&
	    dentry_lease_stayed(directory_of(h, &l->name), l->stamp);
	if (found != NULL)
		gfs_iput(found);
	gfs_iput(dir);
	return both;
}

/* fuse_names.1: may the kernel decide from answers that never held together? */
static bool
conflicts(const struct fuse_lookup *l, struct answer *a,
    const struct ginode *ip)
{
	struct fuse_host *h = host(l->req);
	const struct ginode *dir = directory_of(h, &l->name);
	uint32_t id = l->task->id;
	const struct fuse_name first = a->name;

	if (a->seen.addr == 0 || is_same_name(&first, &l->name))
		return false;
	if (namei_is_outdated(&a->seen, ip))
		return id != 0 && !a->checked && !l->retries &&
		    !dentry_lease_hid_check(dir, a->stamp) &&
		    !held_together(l, a, ip);
	if (held_together(l, a, ip))
		return false;
	/* fuse_names.7 */
	if ((id == 0 || a->checked) &&
	    (a->given + TASK_FORGET_US < l->began ||
		(id != 0 && !task_identify(h, id)->is_nfsd) ||
		(a->is_dir && !is_old_sibling(l, ip))))
		return false;
	if (!has_both_names(l, &first, ip))
		return true;
	if (is_same_name(&a->name, &first))
		a->stamp = l->stamp;
	return false;
}

/* fuse_names.2: the kernel may have used a cached entry of the inode. */
static bool
conflicts_with_cache(const struct fuse_lookup *l, const struct ginode *ip)
{
	struct fuse_host *h = host(l->req);
	uint64_t stamp = MAX(ip->lease.cached_stamp, l->task->check_stamp);

	if (ip->lease.cached_stamp == 0 || l->retries ||
	    ip->lease.cached_until + TASK_FORGET_US < l->began ||
	    dentry_lease_stayed(ip, stamp) ||
	    dentry_lease_stayed(directory_of(h, &l->name), stamp))
		return false;
	if (gfs_is_dir(ip))
		return is_old_sibling(l, ip);
	return !fuse_path_has(h, ip, l->name.parent, l->text) &&
	    !has_both_names(l, NULL, ip);
}

/* Returns the first name of the call that must be retried, or NULL. */
static const struct fuse_name *
find_conflict(const struct fuse_lookup *l, const struct ginode *ip)
{
	struct fuse_task *t = l->task;
	struct answer *a;

	for (unsigned age = 0; (a = answer_at(t, age, t->closed)) != NULL;
	     age++) {
		if (conflicts(l, a, ip))
			return &a->name;
		if (t->id != 0 && !is_same_name(&a->name, &l->name))
			break;
	}
	return conflicts_with_cache(l, ip) ? &l->name : NULL;
}

/* fuse_names.8 */
static void
resume_retry(struct fuse_lookup *l, struct fuse_task *t)
{
	const struct answer *a = answer_at(t, 0, t->closed);

	l->resumes = a != NULL && a->ended_retry && !a->checked &&
	    is_same_name(&a->name, &l->name) &&
	    l->began - a->given < TASK_FORGET_US;
	if (l->resumes)
		set_attempt(t, ATTEMPT_REFUSED);
}

void
fuse_names_begin(struct fuse_lookup *l, fuse_req_t req, fuse_ino_t parent,
    const char *name)
{
	struct fuse_host *h = host(req);
	struct fuse_task *t;

	*l = (struct fuse_lookup){ req, .name.parent = parent, .text = name };
	if (h->alone)
		return;
	l->began = env_now(h->env);
	l->name = make_name(parent, name);
	l->first_stamp = dentry_lease_stamp(inode(req, parent));
	l->task = t = enter_task(h, l->began);
	if (t != NULL && (t->keeper != NULL || t->overdue) && t->id != 0 &&
	    ++t->lookups == CALL_LOOKUPS)
		set_attempt(t, ATTEMPT_SECOND);
	if (t != NULL && t->id != 0)
		resume_retry(l, t);
	l->retries = fuse_names_is_retrying();
	if (t == NULL || t->attempt != ATTEMPT_REFUSED)
		return;
	if (t->repeats && is_same_name(&l->name, &t->names[1])) {
		t->repeats = false;
		l->refused = true; /* fuse_names.3 */
	} else if (is_refused_name(t, &l->name))
		begin_retry(l);
}

int
fuse_names_lookup(struct fuse_lookup *l, struct ginode **ip)
{
	struct fuse_host *h = host(l->req);
	struct fnode *dir = fnode_of(h, l->name.parent);
	struct fuse_caller *c = env_caller();
	const struct fuse_name *first;
	int error = l->refused ? ESTALE : ENOENT;

	if (!l->refused && !l->missing)
		error = fuse_retry_lookup(l->req, dir->ip, l->text, ip);
	if (l->task == NULL)
		return error;
	l->stamp = c->renamed ? l->first_stamp : dentry_lease_stamp(dir->ip);
	l->epoch = gfs_names_epoch(dir->ip);
	if (!dentry_lease_stayed(dir->ip, l->first_stamp))
		dentry_lease_watch(dir->ip);
	if (error != 0 || (first = find_conflict(l, *ip)) == NULL)
		return error;
	if (syscall_creates_name(&h->parent, c->task)) {
		c->renamed = true; /* dentry_lease.1 */
		return 0;
	}
	l->refused = true;
	report_overdue(h, l->task);
	expect_retry(l->task, *first, l->name);
	gfs_iput(*ip);
	dentry_lease_watch(dir->ip); /* fuse_names.3 */
	fuse_cache_changed(h, dir);
	l->task->repeats = true;
	return ESTALE;
}

static int
refusal_error(struct fuse_host *h)
{
	return task_identify(h, caller_id())->is_nfsd ? ETIMEDOUT : ESTALE;
}

int
fuse_names_finish(struct fuse_lookup *l, struct fnode *n, int error)
{
	struct fuse_host *h = host(l->req);
	struct fuse_task *t = l->task;
	struct answer *a;
	uint64_t stamp;
	bool ends;

	if (t == NULL)
		return error;
	t->active = env_now(h->env);
	if (l->refused)
		return refusal_error(h);
	/* The call ends, unless the target of a rename is missing. */
	ends = error != 0 &&
	    (t->attempt == ATTEMPT_REFUSED ||
		(t->attempt == ATTEMPT_SECOND &&
		    is_same_name(&l->name, &t->names[0])));
	if (ends)
		end_call(t, &l->name);
	if (error != 0 && error != ENOENT)
		return error;
	a = answer_at(t, 0, t->closed);
	if (n != NULL && n->task == t->id && t->id != 0) {
		report_overdue(h, t);
		expect_retry(t, a != NULL ? a->name : l->name, l->name);
		t->offered = fnode_id(h, n); /* fuse_names.6 */
	} else if (a != NULL && t->id != 0 && is_same_name(&a->name, &l->name))
		t->count--; /* the kernel has dropped that answer */
	a = &t->ring[t->count++ % t->size];
	*a = (struct answer){ l->name, .seen.known = true, .given = t->active,
		.stamp = l->stamp, .epoch = l->epoch,
		.ended_retry = ends && !l->resumes };
	if (n == NULL)
		return error;
	a->seen = (struct namei_seen){ true, n->ip->addr, n->ip->formal };
	a->is_dir = gfs_is_dir(n->ip);
	stamp = dentry_lease_stamp(n->ip);
	if (dentry_lease_stayed(directory_of(h, &l->name), l->stamp))
		a->stamp = stamp;
	return 0;
}

/* RENAME, RMDIR and UNLINK */

/* Which of task 0's answers the kernel uses is unknown, so all must hold. */
static const struct answer *
find_answer(struct fuse_task *t, const struct ginode *dir,
    const struct fuse_name *name)
{
	const struct answer *latest = NULL, *a;

	for (unsigned age = 0;
	     (a = answer_at(t, age, latest != NULL ? t->closed : 0)) != NULL;
	     age++) {
		if (!is_same_name(&a->name, name))
			continue;
		if (latest == NULL)
			latest = a;
		else if (t->id == 0 && a->is_dir &&
		    a->given + TASK_FORGET_US > latest->given &&
		    a->seen.addr != latest->seen.addr &&
		    !dentry_lease_stayed(dir, a->stamp))
			return a;
	}
	return latest;
}

/* Consumes the reference.  ip NULL: the name is free. */
static struct answer
describe_inode(struct ginode *ip)
{
	struct answer a = { .seen.known = true };

	if (ip != NULL) {
		a.seen = (struct namei_seen){ true, ip->addr, ip->formal };
		a.is_dir = !ip->known || gfs_is_dir(ip);
		gfs_iput(ip);
	}
	return a;
}

/* fuse_names.4: the inode that the kernel has under the name. */
static struct namei_seen
recall_answer(struct fuse_host *h, struct fuse_task *t,
    const struct fuse_name *name, const char *text)
{
	struct ginode *dir = directory_of(h, name), *ip;
	const struct answer *own = find_answer(t, dir, name);
	uint64_t leased = gfs_names_end(dir);
	struct answer a = { 0 };
	const struct fnode *n;

	/*
	 * Without a LOOKUP the kernel has used its cache, which matches the
	 * directory during a lease, and after changes of this node.  A late
	 * request has to rely on the last replies to any task.
	 */
	if (own == NULL ? t->active < leased :
			  own->epoch != gfs_names_epoch(dir) &&
		    dentry_lease_stayed(dir, own->stamp))
		a = describe_inode(gfs_lookup(dir, text, &ip) == 0 ? ip : NULL);
	else if (own != NULL)
		a = *own;
	else if (t->active < leased + TASK_FORGET_US &&
	    (n = fuse_path_find(h, name->parent, text)) != NULL &&
	    n->ip != NULL)
		a = describe_inode(gfs_ihold(n->ip));
	/* fuse_names.5.  The kernel has judged the sticky bit by its inode. */
	if ((t->id == 0 || t->attempt != ATTEMPT_FIRST) && !a.is_dir &&
	    (dir->mode & S_ISVTX) == 0)
		a.seen.known = false;
	return a.seen;
}

static int
finish_change(struct fuse_host *h, struct fuse_task *t,
    const struct fuse_name names[2], int error)
{
	t->active = env_now(h->env);
	for (unsigned i = 0; i < 2 && error == 0; i++)
		forget_directory(t, names[i].parent);
	if (error != ESTALE) {
		end_call(t, &names[0]);
		return error;
	}
	report_overdue(h, t);
	expect_retry(t, names[0], names[1]);
	return directory_of(h, &names[0])->gone ||
		directory_of(h, &names[1])->gone ?
	    ESTALE :
	    refusal_error(h);
}

int
fuse_names_remove(struct fuse_host *h, fuse_ino_t parent, const char *text,
    bool rmdir)
{
	struct fuse_task *t = enter_task(h, env_now(h->env));
	struct fuse_name name = make_name(parent, text);
	struct namei_seen seen = { .known = false };
	int error;

	if (t != NULL)
		seen = recall_answer(h, t, &name, text);
	error = namei_remove(directory_of(h, &name), text, rmdir, &seen);
	if (t == NULL)
		return error;
	return finish_change(h, t, (struct fuse_name[]){ name, name }, error);
}

int
fuse_names_rename(struct fuse_host *h, fuse_ino_t parent, const char *text,
    fuse_ino_t newparent, const char *newtext, unsigned flags)
{
	struct fuse_task *t = enter_task(h, env_now(h->env));
	const struct fuse_name names[2] = { make_name(parent, text),
		make_name(newparent, newtext) };
	struct namei_seen seen[2] = { 0 };
	int error;

	if (t != NULL) {
		seen[0] = recall_answer(h, t, &names[0], text);
		seen[1] = recall_answer(h, t, &names[1], newtext);
	}
	/* The kernel sends this only if it has found two inodes there. */
	if (t != NULL && t->keeper == NULL &&
	    is_same_name(&names[0], &names[1]))
		seen[0] = (struct namei_seen){ .known = true };
	error = namei_rename(directory_of(h, &names[0]), text,
	    directory_of(h, &names[1]), newtext, flags, seen);
	return t != NULL ? finish_change(h, t, names, error) : error;
}

/* Other requests. */

void
fuse_names_checked(struct fuse_host *h, const struct fnode *n)
{
	struct fuse_task *t = task_find(caller_id());
	uint64_t node = fnode_id(h, n);

	if (t == NULL && !h->alone && gfs_is_dir(n->ip))
		t = enter_task(h, env_now(h->env));
	if (t == NULL)
		return;
	/* A long wait for the attributes is no pause of the task. */
	if (t->attempt != ATTEMPT_FIRST)
		t->active = env_now(h->env);
	if (t->id != 0 && gfs_is_dir(n->ip))
		t->check_stamp = dentry_lease_stamp(n->ip);
	if (t->id != 0)
		t->ring[0].checked = t->ring[1].checked = true;
	if (node == t->names[1].parent)
		t->repeats = false; /* fuse_names.3 */
	if (node == t->offered)
		set_attempt(t, ATTEMPT_FIRST);
}

void
fuse_names_opened(const struct ginode *ip)
{
	struct fuse_task *t = task_find(caller_id());
	struct answer *a;

	if (t == NULL)
		return;
	end_call(t, &(struct fuse_name){ 0 });
	if (t->id != 0)
		t->credit = 0;
	/* One of task 0's answers with this file has served the open(2). */
	for (unsigned age = t->id == 0 ? t->size : 0; age > 0; age--) {
		a = answer_at(t, age - 1, t->closed);
		if (a != NULL && !a->is_dir && a->seen.addr == ip->addr) {
			*a = (struct answer){ 0 };
			break;
		}
	}
}

void
fuse_names_created(fuse_ino_t parent)
{
	struct fuse_task *t = task_find(caller_id());

	if (t != NULL)
		forget_directory(t, parent);
}

void
fuse_expect_retry(struct fuse_host *h, uint32_t task)
{
	static const struct fuse_name unknown;
	struct fuse_task *t = h->alone ? NULL : task_get(h, task);

	if (t == NULL)
		return;
	t->credit = OPEN_REQUESTS;
	if (!h->fs->readonly && t->keeper == NULL &&
	    t->attempt != ATTEMPT_REFUSED)
		expect_retry(t, unknown, unknown);
}

void
fuse_names_cached(const struct fnode *dir, struct fnode *n)
{
	n->ip->lease.cached_stamp = dentry_lease_stamp(n->ip);
	n->ip->lease.cached_until = gfs_names_end(dir->ip);
}

bool
fuse_names_is_retrying(void)
{
	const struct fuse_task *t = task_find(caller_id());

	return t != NULL &&
	    (t->keeper != NULL || t->attempt == ATTEMPT_REFUSED);
}

double
fuse_names_attr_timeout(const struct fuse_host *h, struct fnode *n,
    enum attr_lease_reply answer)
{
	struct dentry_lease *lease = &n->ip->lease;
	double timeout;

	if (lease->watched_until != 0 && env_now(h->env) < lease->watched_until)
		answer = ATTR_LEASE_OTHER; /* dentry_lease.8 */
	timeout = fuse_cache_attr(h, n, answer);
	lease->attrs_cached |= timeout > 0;
	return timeout;
}
