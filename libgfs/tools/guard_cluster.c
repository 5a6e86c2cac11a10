/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * guard.2: the users of a volume in the cluster.  The tool is a program in the
 * volume's lock space, so after a loss of its node nobody gets the volume
 * before the fence.
 *
 * A tool that is the only member takes "mounted" and "live" in EX, and writes
 * the generation that disables mounting into "control" (recover_ctl.c).  It
 * then converts "mounted" to PR.  So a mount of any version fails at once,
 * instead of waiting and then going on under a lock table that may have
 * changed.
 *
 * With other members, the device is a copy if TRIES headers in a row that one
 * of them writes are missing on it (device_check.c).  A program cannot join
 * beside a mount of its own node, so that mount is asked by ioctl(2).
 */

#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/buf.h"
#include "libclusterd/cl_row.h"
#include "libgfs/fuse/ctl.h"
#include "libgfs/journal/mmp.h"
#include "libgfs/lm/lock_cluster.h"
#include "guard_int.h"

enum {
	TRIES = 4,
	PAUSE_US = 150000,
	ANSWER_US = 15000000,
	TEXT = sizeof(((struct cl_field *)NULL)->str)
};

/* One request that is waited for.  It must live until we have left. */
struct request {
	struct space *space;
	struct cl_lock *lock;
	bool done;
	int status;
	uint8_t lvb[CL_LVB_LEN];
};

/* A lock space as the daemon shows it, and our membership. */
struct space {
	struct guard *g;
	char name[CL_NAME_MAX + 1];
	char members[TEXT], waits_for[TEXT];
	char dir[TEXT]; /* of a mount on this node */
	bool kernel, running;

	struct cl_lockspace *ls;
	bool joined, left, holds;
	char failure[256];
	unsigned slot;
	uint64_t others; /* their slots, by bit (slot - 1) */
	struct request unchecked, mounted, live, control, sign;
};

struct guard_cluster {
	struct cl *cl;
	struct event *ev;
	struct waitq wq;
	bool dead, quorate;
	uint64_t features;
	struct space own, other;
	struct request group;
};

static void
wake_waiters(struct guard *g)
{
	env_wake_all(g->tool->env, &g->cluster->wq);
}

/* ETIMEDOUT, or ENOTCONN if the lock space or the daemon is gone. */
static int
await_answer(struct space *s, const bool *done)
{
	struct guard_cluster *c = s->g->cluster;
	struct env *env = s->g->tool->env;
	uint64_t end = env_now(env) + ANSWER_US;

	/* A synchronous call may have read more than its answer. */
	event_active(c->ev, EV_READ, 0);
	while (!*done) {
		if (c->dead || s->failure[0] != '\0')
			return ENOTCONN;
		if (env_wait(env, &c->wq, end) == ETIMEDOUT && !*done)
			return ETIMEDOUT;
	}
	return 0;
}

static void
got_failed(void *arg, int error, const char *why)
{
	struct space *s = arg;

	strlcpy(s->failure, why, sizeof(s->failure));
	if (s->holds) {
		snprintf(s->g->lost, sizeof(s->g->lost),
		    "the lock on the volume is lost: %s", why);
		dev_permit(s->g->dev, false);
	}
	wake_waiters(s->g);
}

static void
got_lost(void *arg, const char *why)
{
	struct guard *g = arg;

	g->cluster->dead = true;
	got_failed(&g->cluster->own, ENOTCONN, why);
}

static void
got_done(void *arg, uint32_t slot, uint32_t generation,
    const struct cl_slot *slots, unsigned n)
{
	struct space *s = arg;

	s->joined = true;
	s->slot = slot;
	s->others = 0;
	for (unsigned i = 0; i < n; i++)
		if (slots[i].slot != slot)
			s->others |= (uint64_t)1 << (slots[i].slot - 1) % 64;
	wake_waiters(s->g);
}

static void
got_left(void *arg)
{
	struct space *s = arg;

	s->left = true;
	wake_waiters(s->g);
}

static void
got_ast(void *arg, const struct cl_ast *ast)
{
	struct request *r = arg;

	r->done = true;
	r->status = ast->status;
	memcpy(r->lvb, ast->lvb, sizeof(r->lvb));
	wake_waiters(r->space->g);
}

static void
got_group(void *arg, int error, const char *why, const struct cl_kv_entry *e)
{
	struct request *r = arg;

	if (error == 0 && e != NULL && e->len == sizeof(uint64_t))
		memcpy(r->lvb, e->data, e->len);
	r->done = true;
	wake_waiters(r->space->g);
}

static void
on_readable(evutil_socket_t fd, short what, void *arg)
{
	struct guard_cluster *c = arg;

	(void)cl_dispatch(c->cl);
	if (c->dead)
		event_del(c->ev);
}

/* error is the result of the call that has sent the request. */
static int
finish_request(struct request *r, int error)
{
	r->done = false;
	if (error == 0)
		error = await_answer(r->space, &r->done);
	return error != 0 ? error : r->status;
}

static int
request_lock(struct space *s, struct request *r, enum glock_type type,
    uint64_t number, enum cl_mode mode, unsigned flags)
{
	char name[LM_NAME_LEN];

	r->space = s;
	glock_name(name, type, number);
	return finish_request(r,
	    cl_lock(s->ls, name, sizeof(name), mode, flags, got_ast, NULL, r,
		&r->lock));
}

static int
join_space(struct space *s)
{
	static const struct cl_lockspace_ops ops = { .done = got_done,
		.failed = got_failed,
		.left = got_left };
	int error;

	s->joined = s->left = false;
	s->failure[0] = '\0';
	error = cl_lockspace_join(s->g->cluster->cl, s->name, LM_LVB_LEN, &ops,
	    s, &s->ls);
	return error != 0 ? error : await_answer(s, &s->joined);
}

/* False: the old membership may still call us, so s cannot be used again. */
static bool
leave_space(struct space *s)
{
	struct cl_lockspace *ls = s->ls;
	char failure[sizeof(s->failure)];
	bool left;

	s->ls = NULL;
	s->holds = false;
	if (ls == NULL)
		return true;
	strlcpy(failure, s->failure, sizeof(failure));
	s->failure[0] = '\0';
	left = cl_lockspace_leave(ls) == 0 && await_answer(s, &s->left) == 0;
	strlcpy(s->failure, failure, sizeof(s->failure));
	return left;
}

static bool
status_row(void *arg, const struct cl_field *f, unsigned n)
{
	struct guard_cluster *c = arg;

	c->quorate = field_num(f, n, "quorate") != 0;
	c->features = field_num(f, n, "features");
	return true;
}

/* The members are "alpha:1 beta:2", and become "alpha, beta". */
static bool
space_row(void *arg, const struct cl_field *f, unsigned n)
{
	const char *p = field_str(f, n, "members");
	struct space *s = arg;
	size_t len = 0;

	if (strcmp(field_str(f, n, "lockspace"), s->name) != 0)
		return true;
	for (; *p != '\0' && len < sizeof(s->members); p += strspn(p, " ")) {
		len += (size_t)snprintf(s->members + len,
		    sizeof(s->members) - len, "%s%.*s", len == 0 ? "" : ", ",
		    (int)strcspn(p, ":"), p);
		p += strcspn(p, " ");
	}
	strlcpy(s->waits_for, field_str(f, n, "waits_for"),
	    sizeof(s->waits_for));
	s->kernel = strcmp(field_str(f, n, "driver"), "kernel") == 0;
	s->running = strcmp(field_str(f, n, "state"), "running") == 0;
	return true;
}

static bool
mount_row(void *arg, const struct cl_field *f, unsigned n)
{
	struct space *s = arg;

	if (strcmp(field_str(f, n, "fs"), s->name) == 0)
		strlcpy(s->dir, field_str(f, n, "mount"), sizeof(s->dir));
	return true;
}

static int
query_space(struct space *s)
{
	struct guard_cluster *c = s->g->cluster;
	int error = cl_show(c->cl, "status", "", status_row, c);

	s->members[0] = s->waits_for[0] = s->dir[0] = '\0';
	if (error == 0)
		error = cl_show(c->cl, "lockspaces", "", space_row, s);
	if (error == 0)
		error = cl_show(c->cl, "fs", "", mount_row, s);
	if (error != 0)
		return guard_say(s->g, EIO, "clusterd does not answer: %s",
		    strerror(error));
	return 0;
}

/* 0: that mount uses our device; ENXIO: its header is missing here. */
static int
verify_answer(struct guard *g, unsigned jid, const uint8_t *answer)
{
	char why[GUARD_WHY];
	struct gfs *fs;
	struct sb sb;
	int error;

	(void)guard_inspect(g->tool->env, g->dev, &sb, &fs, why, sizeof(why));
	if (fs == NULL)
		return ENODATA;
	error = device_check_verify(fs, jid, answer);
	(void)gfs_unmount(fs);
	return error;
}

static int
ask_here(struct space *s)
{
	int fd = open(s->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	struct gfs_ctl_sign sign = { 0 };
	const char *colon;
	bool answered;

	if (fd == -1)
		return ENODATA;
	answered = ioctl(fd, GFS_CTL_SIGN, &sign) == 0;
	close(fd);
	sign.table[sizeof(sign.table) - 1] = '\0';
	colon = strchr(sign.table, ':');
	if (!answered || colon == NULL || strcmp(colon + 1, s->name) != 0)
		return ENODATA;
	return verify_answer(s->g, sign.journal, sign.answer);
}

/* Readers and earlier versions leave the value block empty. */
static int
ask_members(struct space *s)
{
	struct request *r = &s->sign;
	uint8_t answer[CL_LVB_LEN];
	int error = ENODATA;

	for (unsigned jid = 0; jid < LM_SLOTS_MAX && error == ENODATA; jid++) {
		if ((s->others >> jid & 1) == 0)
			continue;
		if (request_lock(s, r, GL_SIGN, jid, CL_EX, CL_LKF_VALBLK) != 0)
			return ETIMEDOUT;
		memcpy(answer, r->lvb, sizeof(answer));
		if (finish_request(r, cl_unlock(r->lock, 0, NULL)) != 0)
			return ETIMEDOUT;
		error = verify_answer(s->g, jid, answer);
	}
	return error;
}

/*
 * Nodes of the first version see the end of a mount only by its empty slot,
 * which we might take.  The lock keeps members from making us a journal.
 */
static bool
join_members(struct space *s)
{
	return (s->g->cluster->features & LM_FEATURE_LATER) != 0 &&
	    join_space(s) == 0 &&
	    request_lock(s, &s->unchecked, GL_NONDISK,
		GLN_UNCHECKED + s->slot - 1, CL_PR, 0) == 0;
}

/* ENXIO: our device is a copy; 0: it is the members' own; else unknown. */
static int
compare_devices(struct space *s)
{
	bool here = s->dir[0] != '\0';
	int error = ENXIO;

	if (s->kernel || !s->running || !s->g->cluster->quorate ||
	    s->g->sb.bsize == 0 || (!here && !join_members(s)))
		return ENODATA;
	for (int i = 0; i < TRIES && error == ENXIO; i++) {
		if (i > 0)
			env_sleep(s->g->tool->env, PAUSE_US);
		error = here ? ask_here(s) : ask_members(s);
	}
	return error;
}

/* EAGAIN: another member has come. */
static int
take_locks(struct space *s)
{
	uint8_t disabled[CL_LVB_LEN] = { 0xff, 0xff, 0xff, 0xff };
	int error = join_space(s);

	if (error == 0 && s->others != 0)
		error = EAGAIN;
	if (error == 0)
		error = request_lock(s, &s->mounted, GL_NONDISK, GLN_MOUNTED,
		    CL_EX, CL_LKF_NOQUEUE);
	if (error == 0)
		error = request_lock(s, &s->live, GL_NONDISK, GLN_LIVE, CL_EX,
		    CL_LKF_NOQUEUE);
	if (error == 0)
		error = request_lock(s, &s->control, GL_NONDISK, GLN_CONTROL,
		    CL_EX, CL_LKF_VALBLK);
	if (error == 0)
		error = finish_request(&s->control,
		    cl_convert(s->control.lock, CL_NL, CL_LKF_VALBLK,
			disabled));
	if (error == 0)
		error = finish_request(&s->mounted,
		    cl_convert(s->mounted.lock, CL_PR, 0, NULL));
	s->holds = error == 0 && s->failure[0] == '\0';
	return error == 0 && !s->holds ? ENOTCONN : error;
}

/* verdict is that of compare_devices(). */
static int
refuse_in_use(struct space *s, int verdict)
{
	const char *cluster = cl_cluster(s->g->cluster->cl);

	if (s->waits_for[0] != '\0')
		return guard_say(s->g, EBUSY,
		    "node %s is lost and not fenced, so it may still write to the "
		    "volume %s:%s; see: clustershell -c fence",
		    s->waits_for, cluster, s->name);
	if (!s->g->cluster->quorate)
		return guard_say(s->g, EBUSY,
		    "the volume %s:%s was in use on %s when this node lost its "
		    "quorum; see: clustershell -c status",
		    cluster, s->name, s->members);
	s->g->live = verdict == 0;
	if (s->g->mounts)
		return guard_say(s->g, EBUSY,
		    "the volume %s:%s is in use on %s, and %s", cluster,
		    s->name, s->members,
		    verdict == 0 ?
			"this is the live disk" :
			"no mount there has proved that this device is a copy");
	return guard_say(s->g, EBUSY,
	    "the volume %s:%s is in use on %s%s: unmount it there%s", cluster,
	    s->name, s->members, s->kernel ? ", by the kernel's gfs2" : "",
	    verdict == 0 || s->kernel ?
		"" :
		", or let its mkfs.gfs, gfs tune or fsck.gfs finish; whether "
		"this device is another one could not be checked");
}

/* Looks again after each failure, since the members may have changed. */
static int
check_space_unused(struct space *s, bool hold)
{
	int error, verdict = ENODATA, failed = 0;
	bool usable = true;

	for (int i = 0; (error = query_space(s)) == 0; i++) {
		bool used = s->members[0] != '\0';

		if (s->waits_for[0] != '\0' ||
		    (used && (i >= 2 || verdict == 0 || !usable)))
			return refuse_in_use(s, verdict);
		if (!used && !hold)
			return 0;
		if (!used && !s->g->cluster->quorate)
			return guard_say(s->g, ENOTCONN,
			    "the cluster has no quorum");
		if (!used && (i >= TRIES || !usable || failed == ETIMEDOUT))
			return guard_say(s->g, EIO,
			    "cannot lock the volume: %s; see: clustershell -c status",
			    s->failure[0] != '\0' ? s->failure :
						    strerror(failed));
		if (used)
			verdict = compare_devices(s);
		else if ((failed = take_locks(s)) == 0)
			return 0;
		usable = leave_space(s);
		if (verdict == ENXIO)
			return ENXIO;
		env_sleep(s->g->tool->env, verdict == 0 ? 0 : PAUSE_US);
	}
	return error;
}

static int
connect_daemon(struct guard *g)
{
	const char *path = g->opts.socket != NULL ? g->opts.socket : CL_SOCKET;
	struct guard_cluster *c;
	struct cl *cl;
	bool absent;
	int error;

	if (g->cluster != NULL)
		return 0;
	error = cl_open(path, &cl);
	/* A daemon that hangs or refuses us may well have mounts. */
	absent = error == ENOENT || error == ECONNREFUSED ||
	    (error == EACCES && (g->opts.readonly || g->sb.bsize == 0));
	if (error != 0)
		return guard_say(g, absent ? ENOTCONN : EIO,
		    "clusterd cannot be asked at %s: %s", path,
		    strerror(error));
	c = g->cluster = calloc(1, sizeof(*c));
	if (c == NULL) {
		cl_close(cl);
		return guard_say(g, ENOMEM, "out of memory");
	}
	c->cl = cl;
	c->own.g = c->other.g = g;
	waitq_init(&c->wq);
	cl_on_lost(cl, got_lost, g);
	c->ev = event_new(g->tool->event_base, cl_fd(cl), EV_READ | EV_PERSIST,
	    on_readable, c);
	if (c->ev == NULL || event_add(c->ev, NULL) == -1)
		return guard_say(g, ENOMEM, "out of memory");
	return 0;
}

/* Without an answer the group is 0, which only makes guard.3 stricter. */
static uint64_t
stored_group(struct space *s)
{
	struct request *r = &s->g->cluster->group;
	char key[CL_KEY_MAX + 1];

	r->space = s;
	snprintf(key, sizeof(key), LM_GROUP_KEY "%s", s->name);
	(void)finish_request(r,
	    cl_kv_get(s->g->cluster->cl, key, 0, got_group, r));
	return od_get64(r->lvb);
}

bool
guard_has_machine(void *guard, uint32_t machine)
{
	return lm_view_has_machine(((struct guard *)guard)->cluster->cl,
	    machine);
}

int
guard_hold(struct guard *g, const char *table, uint64_t *group)
{
	const char *colon = strchr(table, ':'), *cluster;
	int error;

	if (colon == NULL || colon[1] == '\0')
		return guard_say(g, ENOTCONN,
		    "its lock table names no cluster");
	error = connect_daemon(g);
	if (error != 0)
		return error;
	cluster = cl_cluster(g->cluster->cl);
	if (strlen(cluster) != (size_t)(colon - table) ||
	    strncmp(table, cluster, strlen(cluster)) != 0)
		return guard_say(g, ENOTCONN,
		    "it belongs to cluster \"%.*s\", while this node is in \"%s\"",
		    (int)(colon - table), table, cluster);
	strlcpy(g->cluster->own.name, colon + 1, sizeof(g->cluster->own.name));
	error = check_space_unused(&g->cluster->own, true);
	if (error != 0 && error != ENXIO) /* ENXIO: a copy */
		return error;
	*group = stored_group(&g->cluster->own);
	return 0;
}

struct search {
	struct guard_cluster *c;
	uint32_t sum;
};

static bool
table_row(void *arg, const struct cl_field *f, unsigned n)
{
	const char *name = field_str(f, n, "lockspace");
	struct search *s = arg;
	char table[2 * TEXT];

	snprintf(table, sizeof(table), "%s:%s", cl_cluster(s->c->cl), name);
	if (od_crc32(table, strlen(table)) == s->sum)
		strlcpy(s->c->other.name, name, sizeof(s->c->other.name));
	return true;
}

int
guard_other_table(struct guard *g, uint32_t sum)
{
	char why[GUARD_WHY];
	struct search s = { .sum = sum };
	int error;

	/* Without a daemon, guard.3 needs the reason that guard_hold() gave. */
	strlcpy(why, g->why, sizeof(why));
	error = connect_daemon(g);
	if (error != 0)
		return error == ENOTCONN ? guard_say(g, 0, "%s", why) : error;
	s.c = g->cluster;
	s.c->other.name[0] = '\0';
	error = cl_show(s.c->cl, "lockspaces", "", table_row, &s);
	if (error != 0)
		return guard_say(g, EIO, "clusterd does not answer: %s",
		    strerror(error));
	error = s.c->other.name[0] == '\0' ?
	    0 :
	    check_space_unused(&s.c->other, false);
	if (error == ENXIO)
		g->copy_of = sum;
	return error == ENXIO ? 0 : error;
}

void
guard_poll(struct guard *g)
{
	if (g->cluster != NULL && !g->cluster->dead)
		on_readable(-1, EV_READ, g->cluster);
}

void
guard_leave(struct guard *g)
{
	struct guard_cluster *c = g->cluster;

	if (c == NULL)
		return;
	if (!c->dead)
		(void)leave_space(&c->own);
	if (c->ev != NULL)
		event_free(c->ev);
	cl_close(c->cl);
	free(c);
}
