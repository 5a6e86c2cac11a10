/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * clusterd-kdlm replaces dlm_controld: it controls the kernel's DLM with
 * clusterd's membership and fencing.  space.c makes the decisions; this file
 * connects it to clusterd.
 *
 * Each kernel lockspace has two lockspaces in clusterd:
 * NAME  excludes mount.gfs, which would use the volume with other locks.  It
 *       joins with value blocks and we without, so the second to join is
 *       refused, by first-version nodes too.  Our lock in it makes clusterd
 *       wait for our exit before it starts another engine.
 * dlm:NAME has exactly the members of the kernel's lockspace.
 */

#include <sys/prctl.h>
#include <sys/syscall.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include <linux/capability.h>

#include "base/buf.h"
#include "base/clock.h"
#include "host/reboot.h"
#include "ipc/kernel_spaces.h"
#include "ipc/deleg.h"
#include "base/log.h"
#include "ipc/msg.h"
#include "process/proc.h"
#include "ipc/proto.h"
#include "process/sandbox.h"
#include "kdlm.h"
#include "kernel.h"
#include "libclusterd/cl.h"
#include "plock.h"
#include "tool.h"
#include "space.h"

#define RETRY_MS 1000
#define FENCE_MS 600000

/* A kernel lockspace and its two lockspaces in clusterd. */
struct twin {
	LIST_ENTRY(twin) entry;
	char name[KD_NAME_MAX + 1];
	struct cl_lockspace *guard, *members;
	struct cl_lock *lock;
	/* Requests still to be sent to clusterd. */
	bool guards, locks, joins, leaves, parts;
	bool online_sent; /* passed to space.c */
	bool answered;	  /* the kernel's join was answered */
	bool over;	  /* the kernel has left */
	bool again;	  /* ... and wants to rejoin */
};

struct queued {
	STAILQ_ENTRY(queued) entry;
	size_t len;
	uint8_t data[KDLM_MESSAGE_LEN];
};

struct fence {
	LIST_ENTRY(fence) entry;
	uint32_t node;
	uint64_t inc, again; /* again: next request, by now_ms() */
	uint32_t request;    /* id of the last request */
};

static struct {
	struct cl *cl;
	struct cl_group *group;
	struct kd *kd;
	uint64_t inc, polled;
	bool member; /* of the group */
	int uevents;
	int trigger;		/* /proc/sysrq-trigger */
	struct msgchan *parent; /* NULL if started by hand */
	LIST_HEAD(, twin) twins;
	LIST_HEAD(, fence) fences;
	uint32_t requests; /* fence requests so far */
	STAILQ_HEAD(, queued) queue;
} me;

static uint64_t
now_ms(void)
{
	return clock_read_us(CLOCK_MONOTONIC) / 1000;
}

/* Reboots at once, without syncing.  Returns if no lockspace is bound. */
static void
reset_if_bound(const char *why)
{
	char names[256];

	if (kspaces_names(names, sizeof(names)) == 0)
		return;
	log_warnx("this machine is restarted, because %s, while its kernel "
		  "uses the lockspaces %s",
	    why, names);
	(void)reboot_now(me.trigger, false);
	for (;;) {
		(void)reboot_now(-1, true);
		sleep(1);
	}
}

static struct twin *
find_twin(const char *name)
{
	struct twin *t;

	LIST_FOREACH(t, &me.twins, entry)
		if (strcmp(t->name, name) == 0)
			return t;
	return NULL;
}

static void
refuse_join(const char *name, int error)
{
	struct kd_act a = { .type = KD_DO_ANSWER,
		.name = name,
		.value = -error };

	(void)kernel_do(&a);
}

static void
guard_done(void *arg, uint32_t our_slot, uint32_t generation,
    const struct cl_slot *slots, unsigned n)
{
	struct twin *t = arg;

	if (t->lock == NULL && !t->over)
		t->locks = true;
}

/* The kernel's join proceeds only once we hold the guard lock. */
static void
guard_locked(void *arg, const struct cl_ast *ast)
{
	struct twin *t = arg;
	uint64_t join;

	if (ast->unlocked || t->online_sent || t->over)
		return;
	arc4random_buf(&join, sizeof(join));
	t->online_sent = kd_online(me.kd, t->name, join);
	if (t->online_sent)
		return;
	log_warnx(
	    "lockspace %s: refused, because the limit of %u lockspaces is "
	    "reached",
	    t->name, KD_SPACES_MAX);
	refuse_join(t->name, ENOSPC);
	t->over = t->parts = true;
}

static void
guard_failed(void *arg, int error, const char *why)
{
	struct twin *t = arg;

	if (t->online_sent) {
		/* A competing user waits until we have left. */
		log_warnx("lockspace %s: %s; the other user must wait", t->name,
		    why);
		return;
	}
	log_warnx("lockspace %s: refused, because %s", t->name,
	    error == EPROTO ? "mount.gfs or a program on clusterd's libdlm "
			      "uses this name: unmount or release it first" :
			      why);
	refuse_join(t->name, error);
	t->over = t->parts = true;
}

static void
guard_left(void *arg)
{
	struct twin *t = arg;

	t->guard = NULL;
	t->lock = NULL;
	plock_left(kernel_global_id(t->name));
}

/* The lockspace that holds the plocks of this volume. */
static struct cl_lockspace *
plock_space(uint32_t number, uint32_t *lsid)
{
	struct twin *t;

	LIST_FOREACH(t, &me.twins, entry) {
		if (!t->online_sent || t->over ||
		    kernel_global_id(t->name) != number)
			continue;
		*lsid = t->guard == NULL ? 0 : t->guard->lsid;
		return t->guard;
	}
	return NULL;
}

static const struct cl_lockspace_ops guard_ops = { .done = guard_done,
	.failed = guard_failed,
	.left = guard_left };

static void
members_prep(void *arg)
{
	struct twin *t = arg;

	kd_prep(me.kd, t->name);
}

static void
members_slot(void *arg, uint32_t node, uint32_t slot)
{
	struct twin *t = arg;

	log_info("lockspace %s: node %u is lost, and fenced", t->name, node);
	tool_fenced(node);
	kd_fenced(me.kd, t->name, node);
}

static void
members_done(void *arg, uint32_t our_slot, uint32_t generation,
    const struct cl_slot *slots, unsigned n)
{
	uint32_t nodes[CL_NODES_MAX];
	struct twin *t = arg;
	unsigned i;

	for (i = 0; i < n; i++)
		nodes[i] = slots[i].node;
	log_debug("lockspace %s: generation %u has %u members", t->name,
	    generation, n);
	kd_done(me.kd, t->name, generation, nodes, n);
}

static void
members_failed(void *arg, int error, const char *why)
{
	struct twin *t = arg;

	log_warnx("lockspace %s: %s", t->name, why);
	kd_refused(me.kd, t->name, error);
	t->leaves = true; /* frees the object */
}

static void
members_left(void *arg)
{
	struct twin *t = arg;

	t->members = NULL;
	kd_left(me.kd, t->name);
}

static const struct cl_lockspace_ops members_ops = { .prep = members_prep,
	.slot = members_slot,
	.done = members_done,
	.failed = members_failed,
	.left = members_left };

static struct fence *
find_fence(uint32_t request)
{
	struct fence *f;

	LIST_FOREACH(f, &me.fences, entry)
		if (f->request == request)
			return f;
	return NULL;
}

static void
fence_succeeded(struct fence *f)
{
	LIST_REMOVE(f, entry);
	kd_fence_done(me.kd, f->node, f->inc);
	free(f);
}

static void
fence_reply(void *arg, int error, const char *why)
{
	struct fence *f = find_fence((uint32_t)(uintptr_t)arg);

	if (f == NULL)
		return; /* an old request, or no longer needed */
	if (error != 0) {
		log_warnx(
		    "node %u: its kernel may still hold locks, and fencing "
		    "failed: %s",
		    f->node, why);
		f->again = now_ms() + RETRY_MS;
		return;
	}
	fence_succeeded(f);
}

/* Repeats requests that get no reply, as after a view change. */
static void
send_fences(void)
{
	uint64_t now = now_ms();
	char node[16];
	struct fence *f, *next;
	struct wbuf w;

	LIST_FOREACH_SAFE(f, &me.fences, entry, next) {
		if (kd_superseded(me.kd, f->node, f->inc)) {
			fence_succeeded(f);
			continue;
		}
		if (now < f->again)
			continue;
		snprintf(node, sizeof(node), "%u", f->node);
		wbuf_init(&w, 64);
		wbuf_str(&w, "fence");
		wbuf_str(&w, node);
		f->request = ++me.requests;
		f->again = now + FENCE_MS;
		if (cl_ask(me.cl, M_COMMAND, &w, fence_reply,
			(void *)(uintptr_t)f->request) != 0)
			f->again = now + RETRY_MS;
	}
}

static void
add_fence(const struct kd_act *a)
{
	struct fence *f;

	LIST_FOREACH(f, &me.fences, entry)
		if (f->node == a->node && f->inc == a->inc)
			return;
	log_warnx(
	    "lockspace %s: node %u did not leave cleanly, and its kernel may "
	    "still hold locks: fencing it",
	    a->name, a->node);
	f = calloc(1, sizeof(*f));
	if (f == NULL)
		fatal("fence");
	f->node = a->node;
	f->inc = a->inc;
	LIST_INSERT_HEAD(&me.fences, f, entry);
}

static void
queue_msg(const struct kd_msg *msg)
{
	struct queued *w = calloc(1, sizeof(*w));
	struct wbuf b;

	if (w == NULL)
		fatal("group message");
	wbuf_init(&b, KDLM_MESSAGE_LEN);
	kdlm_message_put(msg, &b);
	ASSERT(b.len <= sizeof(w->data));
	memcpy(w->data, b.data, b.len);
	w->len = b.len;
	wbuf_free(&b);
	STAILQ_INSERT_TAIL(&me.queue, w, entry);
}

/*
 * The kernel gets an answer to its join and, if that succeeded, to its leave.
 */
static void
note_answer(struct twin *t, int value)
{
	bool over = t->answered || value != 0;

	log_info("lockspace %s: %s", t->name,
	    value != 0 ? strerror(-value) :
		over   ? "left" :
			 "joined");
	t->answered = true;
	if (over)
		t->over = t->parts = true;
}

static int
run_action(void *arg, const struct kd_act *a)
{
	struct twin *t = a->name == NULL ? NULL : find_twin(a->name);

	if (t != NULL && a->type == KD_DO_JOIN)
		t->joins = true;
	else if (t != NULL && a->type == KD_DO_LEAVE)
		t->leaves = true;
	else if (a->type == KD_DO_SEND)
		queue_msg(a->msg);
	else if (a->type == KD_DO_FENCE)
		add_fence(a);
	else if (a->type == KD_DO_BIND) /* kernel_spaces.1 */
		return kspaces_add(a->name, cl_client(me.cl));
	else if (a->type == KD_DO_FREE)
		kspaces_drop(a->name);
	else if (a->type == KD_DO_DIE)
		reset_if_bound("it cannot leave a lockspace");
	else if (a->type == KD_DO_GIVE_UP)
		reset_if_bound(
		    "a volume cannot be mounted: all nodes that had it "
		    "mounted are lost, and their journals wait for "
		    "this mount");
	else {
		if (t != NULL && a->type == KD_DO_ANSWER)
			note_answer(t, a->value);
		return kernel_do(a);
	}
	return 0;
}

static void
send_queued(void)
{
	struct queued *w;

	while ((w = STAILQ_FIRST(&me.queue)) != NULL) {
		if (cl_group_send(me.group, w->data, w->len) != 0)
			return;
		STAILQ_REMOVE_HEAD(&me.queue, entry);
		free(w);
	}
}

/* Sends the pending requests; one that fails stays pending. */
static void
send_requests(struct twin *t)
{
	char name[KD_NAME_MAX + 1];

	if (t->guards)
		t->guards = cl_lockspace_join(me.cl, t->name, 0, &guard_ops, t,
				&t->guard) != 0;
	if (t->locks)
		t->locks = cl_lock(t->guard, "kernel", 6, CL_CR, 0,
			       guard_locked, NULL, t, &t->lock) != 0;
	if (t->joins) {
		snprintf(name, sizeof(name), KERNEL_SPACE "%.*s",
		    KD_NAME_MAX - (int)strlen(KERNEL_SPACE), t->name);
		t->joins = cl_lockspace_join(me.cl, name, 0, &members_ops, t,
			       &t->members) != 0;
	}
	if (t->leaves && !t->joins)
		t->leaves =
		    t->members != NULL && cl_lockspace_leave(t->members) != 0;
	if (t->parts && t->members == NULL)
		t->parts =
		    t->guard != NULL && cl_lockspace_leave(t->guard) != 0;
}

static void
send_pending(void)
{
	struct twin *t, *next;

	send_queued();
	LIST_FOREACH_SAFE(t, &me.twins, entry, next) {
		send_requests(t);
		if (!t->over || t->parts || t->guard != NULL ||
		    t->members != NULL)
			continue;
		if (!t->again) {
			LIST_REMOVE(t, entry);
			free(t);
			continue;
		}
		t->again = t->over = t->online_sent = t->answered = false;
		t->guards = true;
	}
	send_fences();
}

static void
on_online(const char *name)
{
	struct twin *t = find_twin(name);

	log_debug("lockspace %s: the kernel asks to join", name);
	if (t != NULL) {
		t->again = t->over;
		return;
	}
	if (strlen(name) > KD_NAME_MAX - strlen(KERNEL_SPACE)) {
		log_warnx(
		    "lockspace %s: refused, because its name has more than "
		    "%zu bytes",
		    name, KD_NAME_MAX - strlen(KERNEL_SPACE));
		refuse_join(name, ENAMETOOLONG);
		return;
	}
	t = calloc(1, sizeof(*t));
	if (t == NULL)
		fatal("lockspace");
	(void)strlcpy(t->name, name, sizeof(t->name));
	t->guards = true;
	LIST_INSERT_HEAD(&me.twins, t, entry);
}

static void
on_withdraw(const char *table)
{
	log_warnx(
	    "volume %s: gfs2 withdrew on this node after an error; the other "
	    "nodes continue: see dmesg, reboot this machine, and run fsck.gfs "
	    "when no node has it mounted",
	    table);
	kernel_withdraw(table);
}

static void
read_uevents(void)
{
	struct uevent u;

	while (uevent_next(me.uevents, &u)) {
		if (u.online)
			on_online(u.name);
		else if (u.volume)
			on_withdraw(u.name);
		else if (!kd_offline(me.kd, u.name, u.withdraws))
			log_warnx(
			    "lockspace %s: the kernel asks to leave, but has "
			    "not joined",
			    u.name);
	}
}

static void
group_view(void *arg, const struct cl_group_member *m, unsigned n)
{
	unsigned i;

	for (i = 0; i < n && !me.member; i++)
		if (m[i].node == cl_node(me.cl) &&
		    m[i].client != cl_client(me.cl))
			fatalx("another clusterd-kdlm runs on this node");
	me.member = true;
}

static void
group_change(void *arg, const struct cl_group_change *c)
{
	unsigned i;

	for (i = 0; i < c->nleft && me.kd != NULL; i++)
		kd_group_left(me.kd, c->left[i].member.node);
}

static void
group_message(void *arg, const struct cl_group_member *from, const void *data,
    size_t len)
{
	struct kd_msg w;

	if (!kdlm_message_get(&w, data, len))
		log_warnx(
		    "node %u sent a group message that this version does not "
		    "know",
		    from->node);
	else if (me.kd != NULL)
		kd_receive(me.kd, from->node, &w);
}

static void
group_failed(void *arg, int error, const char *why)
{
	reset_if_bound("it cannot use its group");
	fatalx("group %s: %s", KDLM_MESSAGE_GROUP, why);
}

static const struct cl_group_ops group_ops = { .view = group_view,
	.change = group_change,
	.message = group_message,
	.failed = group_failed };

static void
on_view(void *arg, const struct cl_view *v)
{
	unsigned i;

	tool_view(v);
	for (i = 0; i < v->nmembers; i++) {
		if (v->members[i].node == cl_node(me.cl))
			me.inc = v->members[i].incarnation;
		if (v->quorate && me.kd != NULL)
			kd_incarnation(me.kd, v->members[i].node,
			    v->members[i].incarnation);
	}
}

/* Fails pending joins first, so that their callers do not hang. */
static NORETURN void
shut_down(int status, const char *why)
{
	struct twin *t;

	reset_if_bound(why);
	LIST_FOREACH(t, &me.twins, entry)
		if (!t->online_sent && !t->over)
			refuse_join(t->name, ENOTCONN);
	if (me.kd != NULL)
		kd_disconnected(me.kd);
	log_info("exiting, because %s", why);
	exit(status);
}

/* Leaves us able to write root's files only, and to start no process. */
static void
drop_privileges(void)
{
	struct __user_cap_header_struct header = {
		.version = _LINUX_CAPABILITY_VERSION_3
	};
	struct __user_cap_data_struct none[_LINUX_CAPABILITY_U32S_3] = { 0 };

	if (syscall(SYS_capset, &header, none) == -1 ||
	    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == -1)
		fatal("cannot drop privileges");
	if (sandbox_kdlm() == -1)
		fatal("seccomp");
}

void
kdlm_begin(const char *socket, struct msgchan *parent,
    const struct sockaddr_storage *(*address)(uint32_t))
{
	int error, monitor, plocks;
	const char *path = "";
	struct deleg *deleg;

	me.parent = parent;
	LIST_INIT(&me.twins);
	LIST_INIT(&me.fences);
	STAILQ_INIT(&me.queue);
	error = cl_open(socket, &me.cl);
	if (error != 0)
		fatalx("clusterd cannot be reached: %s", strerror(error));
	if (!kspaces_open(socket != NULL ? socket : CL_SOCKET))
		fatal("cannot open the record of lockspaces in use");
	deleg = page_open(socket != NULL ? socket : CL_SOCKET, DELEG_FILE,
	    sizeof(*deleg));
	if (deleg == NULL)
		fatal("cannot open the table of plock delegations");
	plock_use_deleg(deleg, cl_client(me.cl), cl_node(me.cl));
	me.trigger = reboot_open("");
	if (me.trigger == -1)
		fatal("/proc/sysrq-trigger");
	me.uevents = uevent_open();
	if (me.uevents == -1)
		fatal("cannot listen for uevents");
	error = kernel_begin("/sys", cl_cluster(me.cl), &path);
	if (error == ENOENT)
		fatalx(
		    "this kernel has no file %s, so its lockspaces cannot be "
		    "used: clusterd-kdlm supports Linux 6.1 to 6.19; boot one "
		    "of these, or mount the volumes with mount.gfs on all "
		    "nodes",
		    path);
	if (error != 0)
		fatalx("%s: %s", path, strerror(error));
	monitor = kernel_device("dlm-monitor", O_RDONLY);
	if (monitor == -1)
		fatal("dlm-monitor");
	plocks = kernel_device("dlm_plock", O_RDWR | O_NONBLOCK);
	if (plocks == -1)
		log_warn("dlm_plock: POSIX locks will hang");
	error = tool_begin(TOOL_SOCKET);
	if (error != 0)
		log_warnx("dlm_tool will not work: %s", strerror(error));
	plock_begin(plocks, kernel_since(6, 6), plock_space);
	kernel_enter(cl_node(me.cl), address);
	drop_privileges();
	error = cl_watch_views(me.cl, on_view, NULL);
	if (error == 0)
		error = cl_group_join(me.cl, KDLM_MESSAGE_GROUP, &group_ops,
		    NULL, &me.group);
	if (error != 0)
		fatalx("clusterd: %s", strerror(error));
}

/* The kernel sends no event when a mount is blocked. */
static void
check_mounts(void)
{
	uint64_t now = now_ms();
	struct twin *t;

	if (now - me.polled < KD_POLL_MS)
		return;
	me.polled = now;
	LIST_FOREACH(t, &me.twins, entry)
		if (t->answered && !t->over)
			kd_poll_mount(me.kd, t->name, kernel_mount(t->name));
}

/* Answers the liveness checks of clusterd's parent. */
static void
answer_parent(void)
{
	struct msg m;
	int n;

	while ((n = msg_recv(me.parent, &m)) == 1)
		if (m.type == M_FENCE_ASK)
			(void)msg_send(me.parent, M_FENCE_HERE, 0, NULL, 0, -1);
	if (n == 0)
		shut_down(1, "clusterd has ended");
}

/* Uevents stay unread until we have joined the group. */
void
kdlm_poll(void)
{
	struct pollfd p[] = { { .fd = cl_fd(me.cl), .events = POLLIN },
		{ .fd = me.kd == NULL ? -1 : me.uevents, .events = POLLIN },
		{ .fd = plock_fd(), .events = POLLIN },
		{ .fd = tool_fd(), .events = POLLIN },
		{ .fd = me.parent == NULL ? -1 : PROC_FD, .events = POLLIN } };

	(void)poll(p, NITEMS(p), LIST_EMPTY(&me.twins) ? IDLE_MS : KD_POLL_MS);
	if (p[0].revents != 0 && cl_dispatch(me.cl) != 0)
		shut_down(1, "clusterd has ended");
	if (p[4].revents != 0)
		answer_parent();
	if (me.kd == NULL && me.member && me.inc != 0) {
		me.kd = kd_new(cl_node(me.cl), me.inc, run_action, NULL);
		if (me.kd == NULL)
			fatal("kdlm");
		log_info("the kernel's lockspaces can be used");
		if (me.parent != NULL &&
		    msg_send(me.parent, M_KERNEL_READY, 0, NULL, 0,
			dup(me.trigger)) == -1)
			fatal("parent");
	}
	if (me.kd != NULL) {
		if (p[1].revents != 0)
			read_uevents();
		check_mounts();
		send_pending();
	}
	if (p[2].revents != 0 || plock_fd() == -1)
		plock_dispatch();
	if (p[3].revents != 0)
		tool_dispatch(me.kd, cl_node(me.cl));
}

void
kdlm_stop(void)
{
	if (me.kd == NULL || kd_bound(me.kd) == 0)
		shut_down(0, "it was asked to");
	log_warnx(
	    "not stopping: the kernel uses %u lockspaces; unmount the volumes "
	    "and stop the programs that use them",
	    kd_bound(me.kd));
}
