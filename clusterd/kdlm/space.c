/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The states of a kernel lockspace on this node:
 *   none -> JOINS           uevent: we join clusterd's lockspace
 *   JOINS, RUNS -> STOPPED  the membership is changing
 *   STOPPED -> RUNS         try_start(): space.1 to space.4 hold
 *   any -> ANNOUNCES        the kernel leaves: we send KD_LEAVES
 *   ANNOUNCES -> LEAVES     on its delivery we leave clusterd's lockspace
 *   LEAVES -> none          we answer the kernel
 *
 * space.1  The kernel starts with a generation's members once all of them have
 *          sent KD_STOPPED for that generation.
 * space.2  Our own KD_STOPPED is delivered after everything sent before
 *          clusterd reported the generation.  By then we know which missing
 *          members left cleanly.  No message from an earlier instance of the
 *          lockspace (same generation numbers) counts: its sender has left
 *          since.
 * space.3  A kernel member that is no longer in the cluster has left cleanly or
 *          was fenced.  If only its clusterd-kdlm exited, clusterd does not
 *          fence it, so we request the fence.
 * space.4  A node that rejoins has a new join id, and is removed and added
 *          again; otherwise the kernel would keep its old locks.
 * space.5  The comms entry of a failed incarnation is removed once, after its
 *          fence.  Otherwise the kernel assumes a clean leave and replays no
 *          journal.
 * space.6  Each kernel request gets one answer.  The kernel does not start
 *          before this node is recorded as bound to the lockspace.
 * space.9  A departed node that is in no lockspace here has no comms entry.  A
 *          kernel that leaves its last lockspace waits three minutes for each
 *          node that has one.
 * space.10  A new incarnation is admitted only when its kernel has no
 *           lockspaces.  That replaces the fence of space.3, which would hit a
 *           healthy node.
 * space.11  A withdrawn member writes no more, and its journal needs replay.
 *           It needs no fence if the kernel has release_recover (Linux 6.18),
 *           unless it has rejoined: the kernel ignores the flag of a member
 *           that is removed and added.
 *
 * A gfs2 mount deadlocks if a node dies while the mount reads the volume: its
 * locks are blocked until the journals are replayed, and its own replay waits
 * for the mount.  So:
 * space.7  We unblock the mount once another kernel has replayed all journals
 *          in this generation.
 * space.8  If no member can replay, all nodes that had the volume mounted are
 *          lost.  Only the next mount can replay, and that waits for this one,
 *          so we reset the machine.
 */

#include <errno.h>

#include "space.h"

#define STUCK_POLLS 20 /* before space.8 applies */

enum state {
	JOINS = 1,
	STOPPED,
	RUNS,
	ANNOUNCES,
	LEAVES
};

/* A member in the kernel. */
struct member {
	uint32_t node;
	uint64_t inc, join;
	uint32_t since; /* the generation */
	bool failed, left, withdrew;
	bool fence_sent; /* its fence was requested */
};

/* A member of clusterd's lockspace in this generation. */
struct peer {
	uint32_t node;
	uint64_t inc, join;
	bool stopped;
	enum kd_msg_type journals; /* KD_REPLAYED, KD_NO_REPLAY, or neither */
};

struct space {
	LIST_ENTRY(space) entry;
	char name[KD_NAME_MAX + 1];
	enum state state;
	uint64_t join;
	uint32_t generation; /* 0: the membership is changing */
	struct peer peers[KD_NODES_MAX];
	unsigned npeers;
	struct member members[KD_NODES_MAX];
	unsigned nmembers;
	uint32_t runs_since;		  /* the generation of members */
	unsigned joined, removed, failed; /* in that generation */
	bool bound;			  /* space.6 */
	bool answered;			  /* the join */
	int result;			  /* of the leave */
	enum kd_msg_type sent; /* journal state sent in this generation */
	unsigned stuck;	       /* polls */
};

struct comm {
	uint32_t node; /* 0: free */
	uint64_t inc;
	bool departed; /* space.9 */
};

struct kd {
	uint32_t self;
	uint64_t inc;
	int (*act)(void *, const struct kd_act *);
	void *arg;
	int error; /* the first error since it was cleared */
	LIST_HEAD(, space) spaces;
	struct comm comms[KD_NODES_MAX]; /* one per configured node */
	struct incarnation {
		uint32_t node; /* 0: free */
		uint64_t inc;
	} incarnations[KD_NODES_MAX]; /* space.10 */
};

static void set_comm(struct kd *, uint32_t, uint64_t);

struct kd *
kd_new(uint32_t self, uint64_t inc, int (*act)(void *, const struct kd_act *),
    void *arg)
{
	struct kd *kd = calloc(1, sizeof(*kd));

	if (kd == NULL)
		return NULL;
	kd->self = self;
	kd->inc = inc;
	kd->act = act;
	kd->arg = arg;
	LIST_INIT(&kd->spaces);
	/* The kernel creates no lockspace without a local address. */
	set_comm(kd, self, inc);
	if (kd->error == 0)
		return kd;
	free(kd);
	return NULL;
}

static void
drop_space(struct space *sp)
{
	LIST_REMOVE(sp, entry);
	free(sp);
}

void
kd_free(struct kd *kd)
{
	if (kd == NULL)
		return;
	while (!LIST_EMPTY(&kd->spaces))
		drop_space(LIST_FIRST(&kd->spaces));
	free(kd);
}

static struct space *
find_space(const struct kd *kd, const char *name)
{
	struct space *sp;

	LIST_FOREACH(sp, &kd->spaces, entry)
		if (strcmp(sp->name, name) == 0)
			return sp;
	return NULL;
}

static struct member *
find_member(struct space *sp, uint32_t node)
{
	unsigned i;

	for (i = 0; i < sp->nmembers; i++)
		if (sp->members[i].node == node)
			return &sp->members[i];
	return NULL;
}

static struct peer *
find_peer(struct space *sp, uint32_t node)
{
	unsigned i;

	for (i = 0; i < sp->npeers; i++)
		if (sp->peers[i].node == node)
			return &sp->peers[i];
	return NULL;
}

static void
run_action(struct kd *kd, const struct kd_act *a)
{
	int error = kd->act(kd->arg, a);

	if (kd->error == 0)
		kd->error = error;
}

static void
act_space(struct kd *kd, const struct space *sp, enum kd_act_type type,
    int value)
{
	struct kd_act a = {
		.type = type,
		.name = sp == NULL ? NULL : sp->name,
		.value = value,
	};

	run_action(kd, &a);
}

static void
act_node(struct kd *kd, struct space *sp, enum kd_act_type type, uint32_t node,
    uint64_t inc)
{
	const struct member *m = sp == NULL ? NULL : find_member(sp, node);
	struct kd_act a = {
		.type = type,
		.name = sp == NULL ? NULL : sp->name,
		.node = node,
		.inc = inc,
		.join = m == NULL ? 0 : m->join,
	};

	run_action(kd, &a);
}

static void
send_msg(struct kd *kd, const struct space *sp, enum kd_msg_type what)
{
	struct kd_msg w = {
		.type = what,
		.generation = sp->generation,
		.inc = kd->inc,
		.join = sp->join,
	};
	struct kd_act a = { .type = KD_DO_SEND, .name = sp->name, .msg = &w };

	strlcpy(w.name, sp->name, sizeof(w.name));
	run_action(kd, &a);
}

/* The comms entries (node addresses), shared by all lockspaces. */

static struct comm *
find_comm(struct kd *kd, uint32_t node)
{
	unsigned i;

	for (i = 0; i < NITEMS(kd->comms); i++)
		if (kd->comms[i].node == node)
			return &kd->comms[i];
	return NULL;
}

/* space.5.  The entry may already belong to a later incarnation. */
static void
remove_comm(struct kd *kd, uint32_t node, uint64_t inc)
{
	struct comm *c = find_comm(kd, node);

	if (c == NULL || c->inc != inc)
		return;
	act_node(kd, NULL, KD_DO_UNCOMM, node, inc);
	c->node = 0;
}

static void
set_comm(struct kd *kd, uint32_t node, uint64_t inc)
{
	struct comm *c = find_comm(kd, node);

	if (c != NULL && c->inc == inc) {
		c->departed = false;
		return;
	}
	if (c != NULL)
		remove_comm(kd, node, c->inc);
	c = find_comm(kd, 0);
	ASSERT(c != NULL);
	*c = (struct comm){ .node = node, .inc = inc };
	act_node(kd, NULL, KD_DO_COMM, node, inc);
	if (kd->error != 0)
		c->node = 0;
}

/* space.9 */
static void
uncomm_departed(struct kd *kd)
{
	struct space *sp;
	struct comm *c;

	for (c = kd->comms; c < kd->comms + NITEMS(kd->comms); c++) {
		if (c->node == 0 || !c->departed)
			continue;
		LIST_FOREACH(sp, &kd->spaces, entry)
			if (find_member(sp, c->node) != NULL)
				break;
		if (sp == NULL)
			remove_comm(kd, c->node, c->inc);
	}
}

static void
stop_space(struct kd *kd, struct space *sp)
{
	sp->generation = 0;
	sp->npeers = 0;
	sp->sent = 0;
	sp->stuck = 0;
	if (sp->state != RUNS)
		return;
	sp->state = STOPPED;
	kd->error = 0;
	act_space(kd, sp, KD_DO_STOP, 0);
	/* The kernel may still run, so KD_STOPPED must not be sent. */
	if (kd->error != 0)
		act_space(kd, sp, KD_DO_DIE, -kd->error);
}

static bool
is_staying(struct space *sp, const struct member *m)
{
	const struct peer *p = find_peer(sp, m->node);

	return p != NULL && p->inc == m->inc && p->join == m->join;
}

/* space.11.  A refusal is not an error of the lockspace. */
static bool
try_recover(struct kd *kd, struct space *sp, const struct member *m)
{
	const struct kd_act a = { .type = KD_DO_RECOVER,
		.name = sp->name,
		.node = m->node,
		.inc = m->inc };

	return m->withdrew && find_peer(sp, m->node) == NULL &&
	    kd->act(kd->arg, &a) == 0;
}

/* space.3; true while a fence is outstanding. */
static bool
awaits_fence(struct kd *kd, struct space *sp)
{
	struct member *m;
	bool any = false;
	unsigned i;

	for (i = 0; i < sp->nmembers; i++) {
		m = &sp->members[i];
		if (m->failed || m->left || is_staying(sp, m) ||
		    try_recover(kd, sp, m))
			continue;
		any = true;
		if (m->fence_sent)
			continue;
		m->fence_sent = true;
		act_node(kd, sp, KD_DO_FENCE, m->node, m->inc);
	}
	return any;
}

static void
remove_members(struct kd *kd, struct space *sp)
{
	struct member *m;
	unsigned i, n = 0;

	sp->failed = 0;
	for (i = 0; i < sp->nmembers; i++) {
		m = &sp->members[i];
		if (is_staying(sp, m)) {
			sp->members[n++] = *m;
			continue;
		}
		sp->failed += m->failed || m->withdrew;
		act_node(kd, sp, KD_DO_DEL, m->node, m->inc);
	}
	sp->removed = sp->nmembers - n;
	sp->nmembers = n;
}

static void
add_members(struct kd *kd, struct space *sp)
{
	const struct peer *p;
	struct member *m;
	unsigned i;

	sp->joined = 0;
	for (i = 0; i < sp->npeers && kd->error == 0; i++) {
		p = &sp->peers[i];
		set_comm(kd, p->node, p->inc);
		if (kd->error != 0 || find_member(sp, p->node) != NULL)
			continue;
		m = &sp->members[sp->nmembers++];
		memset(m, 0, sizeof(*m));
		m->node = p->node;
		m->inc = p->inc;
		m->join = p->join;
		m->since = sp->generation;
		sp->joined++;
		act_node(kd, sp, KD_DO_ADD, p->node, p->inc);
	}
}

/* Announces the leave before the others see us missing (space.3). */
static void
leave_space(struct kd *kd, struct space *sp, enum kd_msg_type how, int result)
{
	stop_space(kd, sp);
	sp->state = ANNOUNCES;
	sp->result = result;
	send_msg(kd, sp, how);
}

/* Until its join is answered the kernel holds no locks, and can be refused. */
static void
fail_space(struct kd *kd, struct space *sp)
{
	if (sp->answered)
		act_space(kd, sp, KD_DO_DIE, -kd->error);
	else
		leave_space(kd, sp, KD_LEAVES, -kd->error);
}

/* space.1 to space.3: called after each KD_STOPPED and each fence. */
static void
try_start(struct kd *kd, struct space *sp)
{
	unsigned i;

	if (sp->state != STOPPED || sp->generation == 0)
		return;
	for (i = 0; i < sp->npeers; i++)
		if (!sp->peers[i].stopped)
			return;
	if (awaits_fence(kd, sp))
		return;
	kd->error = 0;
	remove_members(kd, sp);
	if (!sp->bound) {
		sp->bound = true;
		act_space(kd, sp, KD_DO_BIND, 0);
		act_space(kd, sp, KD_DO_SPACE, 0);
	}
	add_members(kd, sp);
	if (kd->error == 0) {
		sp->state = RUNS;
		sp->runs_since = sp->generation;
		act_space(kd, sp, KD_DO_START, 0);
	}
	if (kd->error != 0) {
		fail_space(kd, sp);
		return;
	}
	if (!sp->answered) {
		sp->answered = true;
		act_space(kd, sp, KD_DO_ANSWER, 0);
	}
}

bool
kd_online(struct kd *kd, const char *name, uint64_t join)
{
	struct space *sp;
	unsigned n = 0;

	if (strlen(name) > KD_NAME_MAX || find_space(kd, name) != NULL)
		return false;
	LIST_FOREACH(sp, &kd->spaces, entry)
		n++;
	if (n == KD_SPACES_MAX)
		return false;
	sp = calloc(1, sizeof(*sp));
	if (sp == NULL)
		return false;
	strlcpy(sp->name, name, sizeof(sp->name));
	sp->state = JOINS;
	sp->join = join;
	LIST_INSERT_HEAD(&kd->spaces, sp, entry);
	act_space(kd, sp, KD_DO_JOIN, 0);
	return true;
}

bool
kd_offline(struct kd *kd, const char *name, bool withdraws)
{
	struct space *sp = find_space(kd, name);

	if (sp == NULL || sp->state == ANNOUNCES || sp->state == LEAVES)
		return false;
	leave_space(kd, sp, withdraws ? KD_WITHDRAWS : KD_LEAVES, 0);
	return true;
}

static unsigned
count_peers(const struct space *sp, enum kd_msg_type journals)
{
	unsigned i, n = 0;

	for (i = 0; i < sp->npeers; i++)
		n += sp->peers[i].journals == journals;
	return n;
}

void
kd_poll_mount(struct kd *kd, const char *name, enum kd_mount mount)
{
	struct space *sp = find_space(kd, name);
	enum kd_msg_type now = mount == KD_MOUNTED  ? KD_REPLAYED :
	    mount == KD_ENTERS || mount == KD_READS ? KD_NO_REPLAY :
						      0;

	if (sp == NULL || sp->state != RUNS)
		return;
	if (now != 0 && now != sp->sent) {
		sp->sent = now;
		send_msg(kd, sp, now);
	}
	if (mount == KD_READS && count_peers(sp, KD_REPLAYED) > 0) /* space.7 */
		act_space(kd, sp, KD_DO_UNBLOCK, 0);
	else if (mount != KD_READS ||
	    count_peers(sp, KD_NO_REPLAY) < sp->npeers)
		sp->stuck = 0;
	else if (++sp->stuck == STUCK_POLLS) /* space.8 */
		act_space(kd, sp, KD_DO_GIVE_UP, 0);
}

static bool
is_leaving(const struct space *sp)
{
	return sp == NULL || sp->state == ANNOUNCES || sp->state == LEAVES;
}

void
kd_prep(struct kd *kd, const char *name)
{
	struct space *sp = find_space(kd, name);

	if (is_leaving(sp))
		return;
	stop_space(kd, sp);
}

void
kd_fenced(struct kd *kd, const char *name, uint32_t node)
{
	struct space *sp = find_space(kd, name);
	struct member *m = sp == NULL ? NULL : find_member(sp, node);

	/* A node that the kernel never had as a member needs nothing. */
	if (m == NULL || m->failed)
		return;
	m->failed = true;
	remove_comm(kd, m->node, m->inc);
}

void
kd_done(struct kd *kd, const char *name, uint32_t generation,
    const uint32_t *nodes, unsigned n)
{
	struct space *sp = find_space(kd, name);
	unsigned i;

	if (is_leaving(sp))
		return;
	ASSERT(n <= KD_NODES_MAX);
	stop_space(kd, sp);
	sp->state = STOPPED;
	sp->generation = generation;
	sp->npeers = n;
	for (i = 0; i < n; i++) {
		memset(&sp->peers[i], 0, sizeof(sp->peers[i]));
		sp->peers[i].node = nodes[i];
	}
	send_msg(kd, sp, KD_STOPPED);
}

void
kd_refused(struct kd *kd, const char *name, int error)
{
	struct space *sp = find_space(kd, name);

	if (sp == NULL)
		return;
	if (sp->bound || sp->answered) {
		act_space(kd, sp, KD_DO_DIE, -error);
		return;
	}
	act_space(kd, sp, KD_DO_ANSWER, -error);
	drop_space(sp);
}

void
kd_left(struct kd *kd, const char *name)
{
	struct space *sp = find_space(kd, name);
	unsigned i;

	if (sp == NULL || sp->state != LEAVES)
		return;
	for (i = 0; i < sp->nmembers; i++)
		act_node(kd, sp, KD_DO_DEL, sp->members[i].node,
		    sp->members[i].inc);
	if (sp->bound)
		act_space(kd, sp, KD_DO_UNSPACE, 0);
	act_space(kd, sp, KD_DO_ANSWER, sp->result);
	if (sp->bound)
		act_space(kd, sp, KD_DO_FREE, 0);
	drop_space(sp);
	uncomm_departed(kd);
}

static void
on_stopped(struct kd *kd, struct space *sp, uint32_t from,
    const struct kd_msg *w)
{
	struct peer *p = find_peer(sp, from);

	if (p == NULL || sp->generation != w->generation)
		return;
	p->stopped = true;
	p->inc = w->inc;
	p->join = w->join;
	try_start(kd, sp);
}

/* May arrive before our own kernel has started. */
static void
on_journals(struct space *sp, uint32_t from, const struct kd_msg *w)
{
	struct peer *p = find_peer(sp, from);

	if (p != NULL && sp->generation == w->generation && p->join == w->join)
		p->journals = w->type;
}

static void
on_leaves(struct kd *kd, struct space *sp, uint32_t from,
    const struct kd_msg *w)
{
	struct member *m = find_member(sp, from);
	struct peer *p = find_peer(sp, from);

	if (from == kd->self && sp->state == ANNOUNCES && w->join == sp->join) {
		sp->state = LEAVES;
		act_space(kd, sp, KD_DO_LEAVE, 0);
		return;
	}
	if (p != NULL && p->join == w->join)
		p->stopped = false; /* the next generation excludes it */
	if (m == NULL || m->join != w->join)
		return;
	m->withdrew = w->type == KD_WITHDRAWS;
	m->left = !m->withdrew;
}

void
kd_receive(struct kd *kd, uint32_t from, const struct kd_msg *w)
{
	struct space *sp = find_space(kd, w->name);

	if (sp == NULL)
		return;
	if (w->type == KD_STOPPED)
		on_stopped(kd, sp, from, w);
	else if (w->type == KD_REPLAYED || w->type == KD_NO_REPLAY)
		on_journals(sp, from, w);
	else
		on_leaves(kd, sp, from, w);
}

void
kd_group_left(struct kd *kd, uint32_t node)
{
	struct comm *c = node == kd->self ? NULL : find_comm(kd, node);
	struct space *sp;
	struct peer *p;

	LIST_FOREACH(sp, &kd->spaces, entry) {
		p = find_peer(sp, node);
		if (p != NULL)
			p->stopped = false;
	}
	if (c != NULL)
		c->departed = true;
	uncomm_departed(kd);
}

void
kd_fence_done(struct kd *kd, uint32_t node, uint64_t inc)
{
	struct space *sp;
	struct member *m;

	LIST_FOREACH(sp, &kd->spaces, entry) {
		m = find_member(sp, node);
		if (m == NULL || m->inc != inc || m->failed || m->left)
			continue;
		m->failed = true;
		remove_comm(kd, node, inc);
		try_start(kd, sp);
	}
}

void
kd_incarnation(struct kd *kd, uint32_t node, uint64_t inc)
{
	struct incarnation *l = kd->incarnations;

	while (l < kd->incarnations + KD_NODES_MAX - 1 && l->node != 0 &&
	    l->node != node)
		l++;
	*l = (struct incarnation){ node, inc };
}

bool
kd_superseded(const struct kd *kd, uint32_t node, uint64_t inc)
{
	for (unsigned i = 0; i < KD_NODES_MAX; i++)
		if (kd->incarnations[i].node == node)
			return kd->incarnations[i].inc > inc;
	return false;
}

/* Fails pending joins, so that their callers do not hang. */
void
kd_disconnected(struct kd *kd)
{
	struct space *sp, *next;

	LIST_FOREACH_SAFE(sp, &kd->spaces, entry, next) {
		if (sp->bound) {
			act_space(kd, sp, KD_DO_DIE, -ENOTCONN);
			continue;
		}
		act_space(kd, sp, KD_DO_ANSWER,
		    sp->result != 0 ? sp->result : -ENOTCONN);
		drop_space(sp);
	}
}

unsigned
kd_bound(const struct kd *kd)
{
	const struct space *sp;
	unsigned n = 0;

	LIST_FOREACH(sp, &kd->spaces, entry)
		n += sp->bound;
	return n;
}

bool
kd_info(const struct kd *kd, unsigned i, struct kd_info *info)
{
	const struct space *sp = kd == NULL ? NULL : LIST_FIRST(&kd->spaces);

	for (; sp != NULL && i > 0; i--)
		sp = LIST_NEXT(sp, entry);
	memset(info, 0, sizeof(*info));
	if (sp == NULL)
		return false;
	(void)strlcpy(info->name, sp->name, sizeof(info->name));
	info->joins = !sp->answered;
	info->runs = sp->state == RUNS;
	info->leaves = is_leaving(sp);
	info->runs_since = sp->runs_since;
	info->joined = sp->joined;
	info->removed = sp->removed;
	info->failed = sp->failed;
	info->nmembers = sp->nmembers;
	for (i = 0; i < sp->nmembers; i++) {
		info->members[i].node = sp->members[i].node;
		info->members[i].since = sp->members[i].since;
		info->members[i].gone =
		    sp->members[i].failed || sp->members[i].left;
	}
	info->generation = sp->generation;
	info->npeers = sp->npeers;
	for (i = 0; i < sp->npeers; i++) {
		info->peers[i] = sp->peers[i].node;
		info->silent += !sp->peers[i].stopped;
	}
	return true;
}

void
kdlm_message_put(const struct kd_msg *msg, struct wbuf *w)
{
	wbuf_u8(w, (uint8_t)msg->type);
	wbuf_u32(w, msg->generation);
	wbuf_u64(w, msg->inc);
	wbuf_u64(w, msg->join);
	wbuf_str(w, msg->name);
}

bool
kdlm_message_get(struct kd_msg *msg, const void *data, size_t len)
{
	struct rbuf r;

	memset(msg, 0, sizeof(*msg));
	rbuf_init(&r, data, len);
	msg->type = (enum kd_msg_type)rbuf_u8(&r);
	msg->generation = rbuf_u32(&r);
	msg->inc = rbuf_u64(&r);
	msg->join = rbuf_u64(&r);
	rbuf_str(&r, msg->name, sizeof(msg->name));
	return rbuf_done(&r) && msg->type >= KD_STOPPED &&
	    msg->type <= KD_NO_REPLAY;
}
