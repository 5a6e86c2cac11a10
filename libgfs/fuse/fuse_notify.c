/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The notifier: a child process that invalidates the kernel's pages.
 *
 * Invalidating pages blocks, unkillably, until the mount has answered the
 * kernel's requests for those pages.  A thread of the mount would keep that
 * process from exiting, and the other nodes would wait for its locks forever.
 * So the notifier is a separate process with its own FUSE channel.  When the
 * mount exits, the kernel fails the requests that the mount had read, and the
 * notifier fails the others until its threads are unblocked.
 *
 * The notifier knows nothing of the volume.  A command may block for as long as
 * a request waits for another node, so each command has its own thread.
 * fuse_probe.c runs a second process in this way, with commands of its own.
 */

#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <time.h>
#include <unistd.h>

#include "fuse_caller.h"
#include "fuse_listed.h"
#include "libgfs/ops/mmap_lease.h"
#include "fuse_notify.h"

enum {
	BEGUN = -1, /* a status; the others are 0 or an errno */
	STACK = 256 * 1024,
	POLL_MS = 5,
	IDLE_MAX = 3, /* threads */
	POLL_US = 1000,
	UNSEEN_POLLS = 200
};

enum command_kind {
	CMD_DROP,
	CMD_DROP_UNLOCKED,
	CMD_GROW,
	CMD_BARRIER
};

/* A command for which a fiber of the mount waits. */
struct notifier_wait {
	LIST_ENTRY(notifier_wait) entry;
	const struct notifier_command *command;
	struct waitq wq;
	struct notifier_answer last; /* thread 0: none yet */
};

/* The notifier process. */

static struct {
	const struct notifier_role *role;
	uint64_t incarnation;
	int mount, channel;
	void *unreadable;
	pthread_attr_t attr;
	atomic_uint threads, idle;
} self;

static int
send_kernel(const void *msg, size_t len)
{
	/* ENOENT: the kernel has forgotten the inode. */
	return write(self.channel, msg, len) != -1 || errno == ENOENT ? 0 :
									errno;
}

/* off -1: only the attributes.  len 0: up to the end. */
static int
invalidate_inode(uint64_t id, int64_t off, int64_t len)
{
	struct {
		struct fuse_out_header h;
		struct fuse_notify_inval_inode_out o;
	} msg = { { .len = sizeof(msg), .error = FUSE_NOTIFY_INVAL_INODE },
		{ id, off, len } };

	return send_kernel(&msg, sizeof(msg));
}

static int
drop_pages(const struct notifier_command *o)
{
	if (o->off > INT64_MAX)
		return 0;
	return invalidate_inode(o->id, (int64_t)o->off,
	    o->end > INT64_MAX ? 0 : (int64_t)(o->end - o->off));
}

static void
send_answer(const struct notifier_command *o, struct notifier_answer a)
{
	a.tag = o->tag;
	a.thread = (uint32_t)gettid();
	/* Fails only if the mount has exited, which the next read shows. */
	(void)!write(self.mount, &a, sizeof(a));
}

void
notifier_begin(const struct notifier_command *o)
{
	send_answer(o, (struct notifier_answer){ .status = BEGUN });
}

static int
drop_unlocked(const struct notifier_command *o)
{
	notifier_begin(o);
	return drop_pages(o);
}

/*
 * Stores the last byte of the file from an unreadable address, so the kernel
 * takes the new size and leaves the page unchanged.  The invalidation makes the
 * kernel discard replies with an older size, even if the cached size is large
 * enough.
 */
static int
grow_file(const struct notifier_command *o)
{
	struct {
		struct fuse_out_header h;
		struct fuse_notify_store_out o;
	} msg = { { .len = sizeof(msg) + 1, .error = FUSE_NOTIFY_STORE },
		{ .nodeid = o->id, .offset = o->end - 1, .size = 1 } };
	const struct iovec iov[] = { { &msg, sizeof(msg) },
		{ self.unreadable, 1 } };
	int error = (o->off & GROW_DROP_REPLIES) != 0 ?
	    invalidate_inode(o->id, -1, 0) :
	    0;

	if (error != 0)
		return error;
	notifier_begin(o);
	if (writev(self.channel, iov, NITEMS(iov)) == -1 && errno != EFAULT &&
	    errno != ENOENT)
		return errno;
	return (o->off & GROW_NO_PAGES) != 0 ?
	    invalidate_inode(o->id, (int64_t)o->end - 1, 1) :
	    0;
}

/* Invalidates an entry of the file: the kernel locks before it checks types. */
static int
pass_barrier(const struct notifier_command *o)
{
	struct {
		struct fuse_out_header h;
		struct fuse_notify_inval_entry_out o;
		char name[8];
	} msg = { { .len = sizeof(msg), .error = FUSE_NOTIFY_INVAL_ENTRY },
		{ .parent = o->id, .namelen = sizeof(msg.name) - 1 },
		"barrier" };
	int error = send_kernel(&msg, sizeof(msg));

	return error == ENOTDIR ? 0 : error;
}

static struct notifier_answer
notify_kernel(const struct notifier_command *o)
{
	static int (*const run[])(
	    const struct notifier_command *) = { [CMD_DROP] = drop_pages,
		[CMD_DROP_UNLOCKED] = drop_unlocked,
		[CMD_GROW] = grow_file,
		[CMD_BARRIER] = pass_barrier };
	struct notifier_answer a = { .status = EINVAL };

	if (o->kind < NITEMS(run))
		a.status = run[o->kind](o);
	return a;
}

static const struct notifier_role teller = { NOTIFIER_NAME, notify_kernel };

static void *worker_main(void *);

static bool
add_thread(void)
{
	pthread_t thread;

	self.threads++;
	self.idle++;
	if (pthread_create(&thread, &self.attr, worker_main, NULL) == 0)
		return true;
	self.threads--;
	self.idle--;
	return false;
}

static void *
worker_main(void *arg)
{
	struct notifier_command o;

	while (read(self.mount, &o, sizeof(o)) == sizeof(o)) {
		if (o.incarnation != self.incarnation)
			continue;
		/* If this fails, the next command waits for this one. */
		if (--self.idle == 0)
			(void)add_thread();
		send_answer(&o, self.role->run(&o));
		if (self.idle >= IDLE_MAX)
			break;
		self.idle++;
	}
	self.threads--;
	return NULL;
}

/*
 * The kernel refuses a buffer that could not hold max_write, which depends on
 * the page size and on a sysctl.  So the buffer grows until it is accepted.
 */
static bool
next_request(struct fuse_in_header *in)
{
	static size_t size = FUSE_MIN_READ_BUFFER;
	static void *buf;
	ssize_t n;

	for (;;) {
		if (buf == NULL && (buf = malloc(size)) == NULL)
			return false;
		n = read(self.channel, buf, size);
		if (n != -1 || errno != EINVAL || size > SIZE_MAX / 2)
			break;
		free(buf);
		buf = NULL;
		size *= 2;
	}
	if (n < (ssize_t)sizeof(*in))
		return false;
	memcpy(in, buf, sizeof(*in));
	return true;
}

static void
refuse_request(int pause)
{
	struct pollfd channel = { .fd = self.channel, .events = POLLIN };
	struct fuse_out_header out = { .len = sizeof(out), .error = -ENOTCONN };
	struct fuse_in_header in;

	(void)poll(&channel, 1, pause);
	if (!next_request(&in))
		return;
	out.unique = in.unique;
	(void)send_kernel(&out, sizeof(out));
}

static void
drop_file(uint64_t id)
{
	(void)invalidate_inode(id, 0, 0);
}

static void *
drain_main(void *arg)
{
	listed_drain(drop_file);
	self.threads--;
	return NULL;
}

static void
refuse_all(void)
{
	pthread_t thread;

	/* fuse_listed.2 */
	if (!listed_is_empty()) {
		self.threads++;
		if (pthread_create(&thread, &self.attr, drain_main, NULL) != 0)
			self.threads--;
	}
	for (int pause = 0; self.threads > 0; pause = POLL_MS)
		refuse_request(pause);
}

static void
close_others(int a, int b, int c)
{
	unsigned last = (unsigned)MAX(MAX(a, b), c);

	for (int fd = 0; fd < (int)last; fd++)
		if (fd > STDERR_FILENO && fd != a && fd != b && fd != c)
			close(fd);
	closefrom((int)last + 1);
}

static void NORETURN
notifier_main(int proc, bool (*guard)(void *), void *arg)
{
	struct pollfd mount = { .fd = self.mount, .events = POLLRDHUP };

	/* The notifier must outlive the mount. */
	(void)signal(SIGTERM, SIG_IGN);
	(void)signal(SIGINT, SIG_IGN);
	close_others(self.mount, self.channel, proc);
	self.unreadable =
	    mmap(NULL, 1, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (self.unreadable == MAP_FAILED ||
	    pthread_attr_init(&self.attr) != 0 ||
	    pthread_attr_setstacksize(&self.attr, STACK) != 0 ||
	    pthread_attr_setdetachstate(&self.attr, PTHREAD_CREATE_DETACHED) !=
		0 ||
	    !guard(arg) || !add_thread())
		_exit(1);
	while (poll(&mount, 1, -1) != 1)
		continue;
	if (self.channel != -1)
		refuse_all();
	_exit(0);
}

/* The mount's side. */

/* False if the process has exited. */
static bool
take_answers(struct notifier *t)
{
	struct notifier_wait *w;
	struct notifier_answer a;
	ssize_t n;

	while ((n = read(t->fd, &a, sizeof(a))) == sizeof(a)) {
		t->incarnation += a.tag == 0;
		LIST_FOREACH(w, &t->waits, entry) {
			if (w->last.tag == a.tag)
				w->last = a;
			if (w->last.status != BEGUN || a.tag == 0)
				env_wake_all(t->env, &w->wq);
		}
	}
	return n == -1 && (errno == EAGAIN || errno == EINTR);
}

static void
read_answers(evutil_socket_t fd, short what, void *arg)
{
	struct notifier *t = arg;

	if (!take_answers(t)) {
		notifier_stop(t);
		if (t->lost != NULL)
			t->lost(t->arg);
	}
}

const struct notifier_command *
notifier_find_command(struct notifier *t, uint32_t thread)
{
	const struct notifier_wait *w;

	if (t->ev == NULL || LIST_EMPTY(&t->waits) || thread == 0)
		return NULL;
	(void)take_answers(t);
	LIST_FOREACH(w, &t->waits, entry)
		if (w->last.thread == thread)
			return w->command;
	return NULL;
}

/* Clones the FUSE channel; -1 on error. */
static int
channel_like(int fuse)
{
	uint32_t like = (uint32_t)fuse;
	int fd = open("/dev/fuse", O_RDWR | O_NONBLOCK | O_CLOEXEC), error;

	if (fd == -1 || ioctl(fd, FUSE_DEV_IOC_CLONE, &like) == 0)
		return fd;
	error = errno;
	close(fd);
	errno = error;
	return -1;
}

static time_t
read_seconds(void)
{
	struct timespec now = { 0 };

	(void)clock_gettime(CLOCK_MONOTONIC, &now);
	return now.tv_sec;
}

/*
 * Closing the server's channel fails the requests that the server had read.
 * The drops cannot be interrupted, so a child without the socket makes them.
 */
int
notifier_drop_listed(int fuse)
{
	time_t deadline = read_seconds() + LISTED_DROP_S;
	pid_t pid;

	if (listed_is_empty() || (self.channel = channel_like(fuse)) == -1)
		return fuse;
	close(fuse);
	pid = fork();
	if (pid == 0) {
		close_others(self.channel, -1, -1);
		listed_drain(drop_file);
		_exit(0);
	}
	while (pid != -1 && waitpid(pid, NULL, WNOHANG) == 0 &&
	    read_seconds() < deadline)
		refuse_request(POLL_MS);
	return self.channel;
}

/* The child needs its own name even before it first runs. */
static pid_t
fork_named(const struct notifier_role *role)
{
	char name[16];
	pid_t pid;

	(void)prctl(PR_GET_NAME, name);
	(void)prctl(PR_SET_NAME, role->name);
	pid = fork();
	if (pid != 0)
		(void)prctl(PR_SET_NAME, name);
	else
		self.role = role;
	return pid;
}

int
notifier_run_process(const struct notifier_role *role, int fd,
    uint64_t incarnation, bool (*guard)(void *), void *arg)
{
	const struct notifier_answer ended = { .tag = 0 };
	pid_t pid = fork_named(role);
	int status = -1;

	if (pid == 0) {
		self.incarnation = incarnation;
		self.mount = fd;
		self.channel = -1;
		notifier_main(-1, guard, arg);
	}
	if (pid != -1)
		(void)waitpid(pid, &status, 0);
	(void)send(fd, &ended, sizeof(ended), MSG_NOSIGNAL);
	return status;
}

void
notifier_start_thread(void *(*run)(void *), int fd)
{
	sigset_t all, before;
	pthread_t thread;

	/* Signals must interrupt the main thread's wait. */
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	if (pthread_create(&thread, NULL, run, NULL) != 0)
		close(fd);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
}

int
notifier_attach(struct notifier *t, struct env *env, struct event_base *base,
    int fd)
{
	t->env = env;
	t->fd = fd;
	if (fcntl(fd, F_SETFL, O_NONBLOCK) == 0)
		t->ev =
		    event_new(base, fd, EV_READ | EV_PERSIST, read_answers, t);
	if (t->ev != NULL && event_add(t->ev, NULL) == 0)
		return 0;
	notifier_stop(t);
	return ENOMEM;
}

int
notifier_start(struct notifier *t, struct env *env, struct event_base *base,
    int fuse, int proc, bool (*guard)(void *), void (*lost)(void *), void *arg)
{
	int pair[2], error;
	pid_t pid = -1;

	*t = (struct notifier){ .env = env,
		.fd = -1,
		.proc = proc,
		.lost = lost,
		.arg = arg };
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) == -1)
		return errno;
	self.mount = pair[1];
	self.channel = channel_like(fuse);
	if (self.channel != -1)
		pid = fork_named(&teller);
	if (pid == 0)
		notifier_main(proc, guard, arg);
	error = errno;
	close(self.mount);
	if (self.channel != -1)
		close(self.channel);
	if (pid != -1)
		return notifier_attach(t, env, base, pair[0]);
	close(pair[0]);
	return error;
}

void
notifier_stop(struct notifier *t)
{
	struct notifier_wait *w;

	if (t->env == NULL)
		return;
	if (t->ev != NULL)
		event_free(t->ev);
	t->ev = NULL;
	if (t->fd != -1)
		close(t->fd);
	t->fd = -1;
	LIST_FOREACH(w, &t->waits, entry)
		env_wake_all(t->env, &w->wq);
}

/*
 * Some commands count as done when they block on a locked page, since that page
 * may be waiting for the caller; a size is set before its page is locked.
 * Nothing else blocks their thread for long.
 */
static bool
is_blocked(const struct notifier *t, uint32_t thread, unsigned *npolls)
{
	char state = fuse_task_state(t->proc, thread);

	*npolls = state == 'D' || state == '\0' ? *npolls + 1 : 0;
	return *npolls >= (state == 'D' ? 2 : UNSEEN_POLLS);
}

struct notifier_answer
notifier_run(struct notifier *t, struct notifier_command o, bool polls,
    uint64_t deadline)
{
	struct notifier_wait w = { .command = &o, .last = { .status = BEGUN } };
	unsigned npolls = 0;

	o.tag = w.last.tag = ++t->last_tag;
	o.incarnation = t->incarnation;
	while (t->ev != NULL && write(t->fd, &o, sizeof(o)) != sizeof(o)) {
		if (errno != EAGAIN || env_now(t->env) >= deadline)
			return (struct notifier_answer){ .status = ENOTCONN };
		env_sleep(t->env, POLL_US);
	}
	waitq_init(&w.wq);
	LIST_INSERT_HEAD(&t->waits, &w, entry);
	while (t->ev != NULL && t->incarnation == o.incarnation &&
	    w.last.status == BEGUN) {
		if (polls && w.last.thread != 0 &&
		    is_blocked(t, w.last.thread, &npolls))
			w.last.status = EAGAIN;
		else if (env_now(t->env) >= deadline)
			w.last.status = ETIMEDOUT;
		else
			env_wait(t->env, &w.wq,
			    polls ? env_now(t->env) + POLL_US : deadline);
	}
	LIST_REMOVE(&w, entry);
	if (w.last.status == BEGUN)
		w.last.status = ENOTCONN;
	return w.last;
}

static int
run_command(struct notifier *t, struct notifier_command o)
{
	bool polls = o.kind == CMD_GROW || o.kind == CMD_DROP_UNLOCKED;

	return notifier_run(t, o, polls, UINT64_MAX).status;
}

int
notifier_drop(struct notifier *t, uint64_t id, uint64_t off, uint64_t end)
{
	ASSERT(off < end);
	return run_command(t,
	    (struct notifier_command){ .kind = CMD_DROP,
		.id = id,
		.off = off,
		.end = end });
}

void
notifier_drop_file(struct notifier *t, uint64_t id, uint64_t deadline)
{
	const struct notifier_command o = { .kind = CMD_DROP,
		.id = id,
		.end = MMAP_LEASE_END };

	(void)notifier_run(t, o, false, deadline);
}

int
notifier_drop_unlocked(struct notifier *t, uint64_t id, uint64_t off,
    uint64_t end)
{
	ASSERT(off < end);
	return run_command(t,
	    (struct notifier_command){ .kind = CMD_DROP_UNLOCKED,
		.id = id,
		.off = off,
		.end = end });
}

int
notifier_grow(struct notifier *t, uint64_t id, uint64_t size, unsigned flags)
{
	int error;

	ASSERT(size > 0);
	error = run_command(t,
	    (struct notifier_command){ .kind = CMD_GROW,
		.id = id,
		.off = flags,
		.end = size });
	return error == EAGAIN ? 0 : error;
}

int
notifier_barrier(struct notifier *t, uint64_t id)
{
	return run_command(t,
	    (struct notifier_command){ .kind = CMD_BARRIER, .id = id });
}
