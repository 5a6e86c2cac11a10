/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Whoever tells the kernel about pages waits there until the mount has answered the requests
 * for them, and cannot be killed meanwhile.  A thread of the mount would keep its process
 * from ending, and the other nodes would wait for its locks for ever.  So this is a process
 * of its own, with a channel of its own: when the mount has ended, the kernel fails what was
 * read there, and the teller refuses what was not, until its thread is free.
 *
 * It knows nothing of the volume, and does one thing after the other.
 */

#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

#include "teller.h"

enum {
	BEGUN = -1, /* an answer; the others are 0 or an errno */
	REQUEST_MAX = (1 << 20) + 65536, /* of the kernel */
	STACK = 256 * 1024,
	LOOK_MS = 5
};

struct order {
	uint64_t id;
	uint64_t off, end; /* equal: that is the size */
};

/* --- the teller ------------------------------------------------------------------------- */

static struct {
	int mount, channel;
	uint8_t *edge; /* of what can be read */
	atomic_bool tells;
} self;

static int
tell(const void *msg, size_t len)
{
	/* ENOENT: it has forgotten the inode. */
	return write(self.channel, msg, len) != -1 || errno == ENOENT ? 0 :
									errno;
}

static int
drop(const struct order *o)
{
	struct {
		struct fuse_out_header h;
		struct fuse_notify_inval_inode_out o;
	} msg = { { .len = sizeof(msg), .error = FUSE_NOTIFY_INVAL_INODE },
		{ o->id, (int64_t)o->off,
		    o->end > INT64_MAX ? 0 : (int64_t)(o->end - o->off) } };

	return o->off > INT64_MAX ? 0 : tell(&msg, sizeof(msg));
}

static void
answer(int32_t word)
{
	/* If that fails the mount has ended, as the next read shows. */
	(void)!write(self.mount, &word, sizeof(word));
}

/*
 * Stores the last byte of the file.  That byte cannot be read, so the kernel takes the new
 * size and leaves the page as it is.
 */
static int
grow(const struct order *o)
{
	struct {
		struct fuse_out_header h;
		struct fuse_notify_store_out o;
	} msg = { { .len = sizeof(msg) + 1, .error = FUSE_NOTIFY_STORE },
		{ .nodeid = o->id, .offset = o->end - 1, .size = 1 } };
	int error;

	memcpy(self.edge - sizeof(msg), &msg, sizeof(msg));
	answer(BEGUN);
	error = tell(self.edge - sizeof(msg), msg.h.len);
	return error == EFAULT ? 0 : error;
}

static void *
obey(void *arg)
{
	struct order o;

	while (read(self.mount, &o, sizeof(o)) == sizeof(o))
		answer(o.off == o.end ? grow(&o) : drop(&o));
	atomic_store(&self.tells, false);
	return NULL;
}

static void
refuse_all(void)
{
	static uint64_t request[REQUEST_MAX / sizeof(uint64_t)];
	struct pollfd channel = { .fd = self.channel, .events = POLLIN };
	struct fuse_out_header out = { .len = sizeof(out), .error = -ENOTCONN };
	struct fuse_in_header in;

	for (int pause = 0; atomic_load(&self.tells); pause = LOOK_MS) {
		(void)poll(&channel, 1, pause);
		if (read(self.channel, request, sizeof(request)) <
		    (ssize_t)sizeof(in))
			continue;
		memcpy(&in, request, sizeof(in));
		out.unique = in.unique;
		(void)tell(&out, sizeof(out));
	}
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
teller_main(int proc, bool (*guard)(void *), void *arg)
{
	const size_t page = (size_t)sysconf(_SC_PAGESIZE);
	struct pollfd mount = { .fd = self.mount, .events = POLLRDHUP };
	pthread_attr_t attr;
	pthread_t thread;
	uint8_t *mem;

	/* It ends after the mount, which needs it to the last. */
	(void)signal(SIGTERM, SIG_IGN);
	(void)signal(SIGINT, SIG_IGN);
	(void)prctl(PR_SET_NAME, TELLER_NAME);
	close_others(self.mount, self.channel, proc);
	mem = mmap(NULL, 2 * page, PROT_READ | PROT_WRITE,
	    MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (mem == MAP_FAILED || mprotect(mem + page, page, PROT_NONE) == -1)
		_exit(1);
	self.edge = mem + page;
	atomic_store(&self.tells, true);
	if (pthread_attr_init(&attr) != 0 ||
	    pthread_attr_setstacksize(&attr, STACK) != 0 ||
	    pthread_create(&thread, &attr, obey, NULL) != 0 || !guard(arg))
		_exit(1);
	while (poll(&mount, 1, -1) != 1)
		continue;
	refuse_all();
	_exit(0);
}

/* --- the mount's side ------------------------------------------------------------------- */

static void
answered(evutil_socket_t fd, short what, void *arg)
{
	struct teller *t = arg;
	int32_t word;
	ssize_t n = read(fd, &word, sizeof(word));

	if (n == -1 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n != sizeof(word)) {
		teller_stop(t);
		t->lost(t->arg);
	} else if (word != BEGUN) {
		t->error = word;
		t->answered = true;
		env_wake_all(t->env, &t->wq);
	} else if (t->begun != NULL)
		*t->begun = env_now(t->env);
}

/* One more for the same file system, or -1. */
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

int
teller_start(struct teller *t, struct env *env, struct event_base *base,
    int fuse, int proc, bool (*guard)(void *), void (*lost)(void *), void *arg)
{
	int pair[2], error;
	pid_t pid = -1;

	*t = (struct teller){ .env = env, .fd = -1, .lost = lost, .arg = arg };
	waitq_init(&t->wq);
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) == -1)
		return errno;
	self.mount = pair[1];
	self.channel = channel_like(fuse);
	if (self.channel != -1)
		pid = fork();
	if (pid == 0)
		teller_main(proc, guard, arg);
	error = pid == -1 ? errno : ENOMEM;
	close(self.mount);
	if (self.channel != -1)
		close(self.channel);
	t->fd = pair[0];
	if (pid != -1 && fcntl(t->fd, F_SETFL, O_NONBLOCK) == 0)
		t->ev =
		    event_new(base, t->fd, EV_READ | EV_PERSIST, answered, t);
	if (t->ev != NULL && event_add(t->ev, NULL) == 0)
		return 0;
	teller_stop(t);
	return error;
}

void
teller_stop(struct teller *t)
{
	if (t->env == NULL)
		return;
	if (t->ev != NULL)
		event_free(t->ev);
	t->ev = NULL;
	if (t->fd != -1)
		close(t->fd);
	t->fd = -1;
	env_wake_all(t->env, &t->wq);
}

static int
order(struct teller *t, const struct order *o, uint64_t *begun)
{
	while (t->ev != NULL && t->busy)
		env_wait(t->env, &t->wq, UINT64_MAX);
	if (t->ev == NULL || write(t->fd, o, sizeof(*o)) != sizeof(*o))
		return ENOTCONN;
	t->busy = true;
	t->answered = false;
	t->begun = begun;
	while (t->ev != NULL && !t->answered)
		env_wait(t->env, &t->wq, UINT64_MAX);
	t->busy = false;
	t->begun = NULL;
	env_wake_all(t->env, &t->wq);
	return t->answered ? t->error : ENOTCONN;
}

int
teller_drop(struct teller *t, uint64_t id, uint64_t off, uint64_t end)
{
	const struct order o = { id, off, end };

	ASSERT(off < end);
	return order(t, &o, NULL);
}

int
teller_grow(struct teller *t, uint64_t id, uint64_t size, uint64_t *begun)
{
	const struct order o = { id, size, size };

	ASSERT(size > 0);
	return order(t, &o, begun);
}
