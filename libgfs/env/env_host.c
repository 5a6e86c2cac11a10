/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The host of a real mount: a libevent base, and a few helper threads that
 * only move bytes to and from the disk.  The helpers never see a struct of
 * the file system: a request is (descriptor, offset, buffer, length), its
 * answer an errno.  On a block device, reads and writes need no helper
 * (aio_queue.c).
 *
 * Invariants
 *	H1  requests wait in one queue, answers in another, both under one
 *	    mutex; only helpers take from the first, only the loop's thread
 *	    from the second;
 *	H2  the eventfd is written when the answers become non-empty, so no
 *	    answer waits for another event;
 *	H3  batches and fibers are touched by the loop's thread alone;
 *	H4  where notes are kept, a write is noted before it is submitted, and
 *	    not taken back when it failed (writes.1);
 *	H5  a write that is still queued when the permit is withdrawn fails;
 *	H6  a failed command to write zeroes is reported, since it may still
 *	    reach the disk.  For ZERO_RANGE, Linux before 6.12 may repeat it
 *	    with plain writes and report success.  PUNCH_HOLE sends the same
 *	    command without that retry, but lets a thin disk unmap the range;
 *	H7  a helper also sends a large message, but only while most helpers are
 *	    idle.  So a message never waits for the disk;
 *	H8  a request that fails beyond the present end of a block device gets
 *	    ENOMEDIUM.  A disk that the kernel has removed has no bytes, and its
 *	    writes get ENOSPC, as on a full array.  H4 notes the original error.
 */

#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <sys/utsname.h>

#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/fs.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "env_host.h"
#include "aio_queue.h"
#include "meter.h"

enum {
	HELPERS_MAX = WRITES_ASYNC,
	FREE_MAX = 256,
	HELPER_STACK = 256 * 1024, /* the usual 8 MB count against a limit */
	CROWDED_US = 1000, /* others have had the processor for so long */
	SHY_US = 30000,	   /* then there is no polling */
	DISK_POLLS = 4,	   /* polling for the disk lasts so many times longer */
	SPINS = 32	   /* direct checks between two turns of the loop */
};

struct host {
	struct event_base *base;
	struct event *timer;
	struct event *completion;
	struct event *runner;
	int efd;
	pthread_t *threads;
	unsigned nthreads;

	pthread_mutex_t lock; /* guards the five below */
	pthread_cond_t cond;
	struct reqq todo;
	struct reqq done;
	bool stop;
	uint64_t since[HELPERS_MAX]; /* us: at a request since then; or 0 */

	unsigned started; /* helpers that have a number */
	struct write_guard guard;
	bool zero_hides_errors; /* H6; set before the first request */

	struct reqq spare; /* the loop's thread only */
	bool lost_disk;	   /* H8 */
	unsigned nspare;
	unsigned at_helpers;   /* requests and messages */
	struct aio_queue *aio; /* or NULL */
	struct event *submitter;
	unsigned pending;     /* requests that are not answered */
	void (*poll)(void *); /* or NULL */
	void *poll_arg;
	uint64_t began; /* us: fibers, in this turn of the loop; or 0 */
};

/* Microseconds, the unit of every deadline. */
static uint64_t
host_now(struct env *env)
{
	return clock_us(CLOCK_MONOTONIC);
}

static uint64_t
host_wall(struct env *env)
{
	struct timespec ts;

	clock_gettime(CLOCK_REALTIME, &ts);
	return (uint64_t)ts.tv_sec * 1000000000 + (uint64_t)ts.tv_nsec;
}

static int
clear_range(const struct req *r, int mode)
{
	if (fallocate(r->fd, mode | FALLOC_FL_KEEP_SIZE, (off_t)r->off,
		(off_t)r->len) == -1)
		return errno;
	return 0;
}

/* A device, or a plain file. */
static int
discard(const struct req *r)
{
	uint64_t range[2] = { r->off, r->len };

	if (ioctl(r->fd, BLKDISCARD, range) == 0)
		return 0;
	return errno == ENOTTY ? clear_range(r, FALLOC_FL_PUNCH_HOLE) : errno;
}

/*
 * Linux writes the zeroes itself for a disk that has no command for it.  Only
 * an image on a file system without ZERO_RANGE needs the loop.
 */
static int
zero(const struct host *h, const struct req *r)
{
	static _Alignas(4096) uint8_t zeroes[256 * 1024];
	int error = EOPNOTSUPP;
	ssize_t n;

	if (h->zero_hides_errors) /* H6 */
		error = clear_range(r, FALLOC_FL_PUNCH_HOLE);
	if (error == EOPNOTSUPP)
		error = clear_range(r, FALLOC_FL_ZERO_RANGE);
	if (error != EOPNOTSUPP)
		return error;
	for (size_t put = 0; put < r->len; put += (size_t)n) {
		n = pwrite(r->fd, zeroes, MIN(r->len - put, sizeof(zeroes)),
		    (off_t)(r->off + put));
		if (n <= 0)
			return n == 0 ? EIO : errno;
	}
	return 0;
}

/* Moves all bytes of one request; a short write is continued. */
static int
transfer(const struct host *h, const struct req *r)
{
	struct iovec iov;
	size_t put = 0;
	ssize_t n;

	if (r->op == IO_FLUSH)
		return fdatasync(r->fd) == -1 ? errno : 0;
	if (r->op == IO_UNCACHE)
		return posix_fadvise(r->fd, 0, 0, POSIX_FADV_DONTNEED);
	if (r->op == IO_DISCARD)
		return discard(r);
	if (r->op == IO_ZERO)
		return zero(h, r);
	while (put < r->len) {
		iov.iov_base = (uint8_t *)r->buf + put;
		iov.iov_len = r->len - put;
		if (r->op == IO_READ)
			n = preadv(r->fd, &iov, 1, (off_t)(r->off + put));
		else
			n = pwritev2(r->fd, &iov, 1, (off_t)(r->off + put),
			    r->op == IO_WRITE_FUA ? RWF_DSYNC : 0);
		if (n == -1 && errno == EINTR)
			continue;
		if (n == -1)
			return errno;
		/* Nothing more to be had: the device is too short. */
		if (n == 0)
			return EIO;
		put += (size_t)n;
	}
	return 0;
}

/* H4, H5 */
static int
transfer_noted(struct host *h, unsigned me, const struct req *r)
{
	struct writes *w = atomic_load(&h->guard.writes);
	int error;

	if (r->op == IO_READ || r->op == IO_FLUSH || r->op == IO_UNCACHE)
		return transfer(h, r);
	if (r->fd == atomic_load(&h->guard.barred))
		return EIO;
	if (w == NULL)
		return transfer(h, r);
	atomic_store(&w->since[me], clock_us(CLOCK_BOOTTIME));
	error = transfer(h, r);
	if (!write_is_over(error))
		atomic_fetch_add(&w->failed, 1);
	atomic_store(&w->since[me], 0);
	return error;
}

/* One helper thread: takes a request, moves its bytes, files the answer. */
static void *
helper(void *arg)
{
	struct host *h = arg;
	struct req *r;
	uint64_t one = 1;
	unsigned me;
	bool first;
	ssize_t n;

	pthread_mutex_lock(&h->lock);
	me = h->started++;
	for (;;) {
		while ((r = STAILQ_FIRST(&h->todo)) == NULL && !h->stop)
			pthread_cond_wait(&h->cond, &h->lock);
		if (r == NULL)
			break;
		STAILQ_REMOVE_HEAD(&h->todo, entry);
		if (r->op != IO_UNCACHE && r->iov == NULL)
			h->since[me] = clock_us(CLOCK_MONOTONIC);
		pthread_mutex_unlock(&h->lock);
		if (r->iov != NULL)
			(void)!writev(r->fd, r->iov, (int)r->len);
		else
			r->error = transfer_noted(h, me, r);
		pthread_mutex_lock(&h->lock);
		h->since[me] = 0;
		first = STAILQ_EMPTY(&h->done);
		STAILQ_INSERT_TAIL(&h->done, r, entry);
		if (!first)
			continue;
		pthread_mutex_unlock(&h->lock);
		/* H2; a full counter would mean it is signalled anyway. */
		do
			n = write(h->efd, &one, sizeof(one));
		while (n == -1 && errno == EINTR);
		pthread_mutex_lock(&h->lock);
	}
	pthread_mutex_unlock(&h->lock);
	return NULL;
}

static void
to_helpers(struct host *h, struct req *r)
{
	h->at_helpers++;
	pthread_mutex_lock(&h->lock);
	STAILQ_INSERT_TAIL(&h->todo, r, entry);
	pthread_cond_signal(&h->cond);
	pthread_mutex_unlock(&h->lock);
}

/* H7 */
bool
env_host_send(struct env *env, int fd, const struct iovec *iov, size_t n)
{
	struct host *h = env_host(env);
	struct iobatch batch;
	struct req r = { .batch = &batch, .fd = fd, .iov = iov, .len = n };

	if (h->at_helpers >= h->nthreads / 2)
		return false;
	iobatch_init(&batch);
	batch.pending++;
	to_helpers(h, &r);
	(void)env_io_wait(env, &batch);
	return true;
}

/* Under load a flush is faster in the kernel's worker, else in a helper. */
static bool
suits_aio(const struct host *h, enum io_op op)
{
	return op == IO_READ || op == IO_WRITE || op == IO_WRITE_FUA ||
	    (op == IO_FLUSH && h->pending > 1);
}

static void
host_submit(struct env *env, int fd, enum io_op op, uint64_t off, void *buf,
    size_t len, struct iobatch *b)
{
	struct host *h = env_host(env);
	struct req *r = STAILQ_FIRST(&h->spare);

	if (r != NULL) {
		STAILQ_REMOVE_HEAD(&h->spare, entry);
		h->nspare--;
	} else if ((r = calloc(1, sizeof(*r))) == NULL) {
		env_io_done(env, b, ENOMEM);
		return;
	}
	r->batch = b;
	r->fd = fd;
	r->op = op;
	r->off = off;
	r->buf = buf;
	r->len = len;
	h->pending++;
	meter_disk(env_meter(env), host_now(env), h->pending);
	if (h->aio == NULL || !suits_aio(h, op)) {
		to_helpers(h, r);
		return;
	}
	/* With those of the other fibers of this turn. */
	aio_queue_add(h->aio, r);
	event_active(h->submitter, EV_TIMEOUT, 0);
}

static void
host_permit(struct env *env, int fd, bool on)
{
	struct host *h = env_host(env);

	if (!on || atomic_load(&h->guard.barred) == fd)
		atomic_store(&h->guard.barred, on ? -1 : fd);
}

static void
on_submit(evutil_socket_t fd, short what, void *arg)
{
	struct host *h = arg;

	aio_queue_submit(h->aio);
}

/* H8.  A flush has no range. */
static bool
is_beyond_device(const struct req *r)
{
	struct stat st;
	off_t size;

	return fstat(r->fd, &st) == 0 && S_ISBLK(st.st_mode) &&
	    (size = lseek(r->fd, 0, SEEK_END)) != -1 &&
	    (size == 0 || (uint64_t)size < r->off + r->len);
}

bool
env_host_lost_disk(struct env *env)
{
	const struct host *h = env_host(env);

	return h->lost_disk;
}

static void
report(struct env *env, struct req *r, int error)
{
	struct host *h = env_host(env);

	if (error != 0 && error != EBADE && is_beyond_device(r)) {
		h->lost_disk = true;
		error = ENOMEDIUM;
	}
	h->pending--;
	meter_disk(env_meter(env), host_now(env), h->pending);
	env_io_done(env, r->batch, error);
	if (h->nspare < FREE_MAX) {
		STAILQ_INSERT_HEAD(&h->spare, r, entry);
		h->nspare++;
	} else
		free(r);
}

static void
on_aio(void *env, struct req *r, int error)
{
	if (error == EAGAIN)
		to_helpers(env_host(env), r);
	else
		report(env, r, error);
}

static void
reap_aio(struct host *h)
{
	if (h->aio != NULL && aio_queue_reap(h->aio))
		event_active(h->submitter, EV_TIMEOUT, 0);
}

/* Reports every answer that is there. */
static void
reap(struct env *env)
{
	struct host *h = env_host(env);
	struct reqq done;
	struct req *r;

	STAILQ_INIT(&done);
	pthread_mutex_lock(&h->lock);
	STAILQ_CONCAT(&done, &h->done);
	pthread_mutex_unlock(&h->lock);
	while ((r = STAILQ_FIRST(&done)) != NULL) {
		STAILQ_REMOVE_HEAD(&done, entry);
		h->at_helpers--;
		if (r->iov != NULL)
			env_io_done(env, r->batch, 0);
		else
			report(env, r, r->error);
	}
	reap_aio(h);
}

static void
run(struct env *env)
{
	struct host *h = env_host(env);

	if (h->began == 0)
		h->began = host_now(env);
	env_run(env);
}

static void
on_completion(evutil_socket_t fd, short what, void *arg)
{
	struct env *env = arg;
	uint64_t count;
	ssize_t n;

	/* Cleared before reaping, so that a later answer signals again. */
	n = read(fd, &count, sizeof(count));
	(void)n;
	reap(env);
	run(env);
}

static void
on_timer(evutil_socket_t fd, short what, void *arg)
{
	env_fired(arg);
	run(arg);
}

/* Checks the kernel and the disk directly, which is faster than epoll. */
static void
spin(struct env *env)
{
	struct host *h = env_host(env);

	for (unsigned i = 0; i < SPINS && !env_runnable(env); i++) {
		if (h->poll != NULL)
			h->poll(h->poll_arg);
		if (!env_runnable(env))
			reap(env);
	}
	if (!env_runnable(env))
		return;
	run(env);
	if (h->aio != NULL)
		aio_queue_submit(h->aio);
}

void
env_host_poll(struct env *env, void (*fn)(void *), void *arg)
{
	struct host *h = env_host(env);

	h->poll = fn;
	h->poll_arg = arg;
}

/*
 * Waking an idle processor takes longer than most requests, in a virtual
 * machine five times as long.  A polling thread needs no wakeup, but it must
 * yield, and then runs after all other threads.  So the loop polls only while
 * events follow each other closely and a processor is idle.  It polls longer
 * for the disk, if the disk's last answer came within that time.
 */
void
env_host_loop(struct env *env, uint64_t poll_us)
{
	struct host *h = env_host(env);
	uint64_t now = host_now(env), before, worked = 0, until = 0, shy = 0;
	uint64_t gap, disk_us = DISK_POLLS * poll_us;
	bool polls, for_disk = false, fast_disk = false;

	do {
		polls = now < until;
		if (polls) {
			before = now;
			sched_yield();
			now = host_now(env);
			if (now - before > CROWDED_US)
				shy = now + SHY_US;
		}
		h->began = 0;
		if (event_base_loop(h->base,
			polls ? EVLOOP_NONBLOCK : EVLOOP_ONCE) != 0)
			return;
		if (polls && h->began == 0)
			spin(env);
		now = host_now(env);
		if (h->began == 0)
			continue;
		gap = h->began - worked;
		if (for_disk)
			fast_disk = gap < disk_us;
		if (gap < (for_disk ? disk_us : 2 * poll_us) && now >= shy)
			until = now +
			    (h->pending > 0 && fast_disk ? disk_us : poll_us);
		for_disk = h->pending > 0;
		worked = now;
	} while (!event_base_got_break(h->base));
}

static void
host_arm(struct env *env, uint64_t deadline)
{
	struct host *h = env_host(env);
	struct timeval tv;
	uint64_t now, left;

	if (deadline == UINT64_MAX) {
		evtimer_del(h->timer);
		return;
	}
	now = host_now(env);
	left = deadline > now ? deadline - now : 0;
	tv.tv_sec = (time_t)(left / 1000000);
	tv.tv_usec = (suseconds_t)(left % 1000000);
	evtimer_add(h->timer, &tv);
}

/*
 * The base runs the scheduler, never from in here.  libevent serves an activated
 * event without polling its descriptors first.  So once the time slice is used up,
 * a timer is set instead: new requests and answers of the disk come before it.
 */
static void
host_kick(struct env *env)
{
	static const struct timeval at_once;
	struct host *h = env_host(env);

	if (h->began != 0 && host_now(env) - h->began >= ENV_SLICE_US)
		evtimer_add(h->runner, &at_once);
	else
		event_active(h->runner, EV_TIMEOUT, 0);
}

/* They finish what they hold; nothing is left in the queues. */
static void
stop_helpers(struct host *h)
{
	unsigned i;

	pthread_mutex_lock(&h->lock);
	h->stop = true;
	pthread_cond_broadcast(&h->cond);
	pthread_mutex_unlock(&h->lock);
	for (i = 0; i < h->nthreads; i++)
		pthread_join(h->threads[i], NULL);
	h->nthreads = 0;
}

void
env_host_aio(struct env *env, bool nowait)
{
	struct host *h = env_host(env);
	struct utsname u;

	h->zero_hides_errors =
	    uname(&u) == -1 || strverscmp(u.release, "6.12") < 0;
	if (h->aio == NULL)
		h->aio = aio_queue_new(h->efd, nowait, &h->guard, on_aio, env);
}

uint64_t
env_host_owed(struct env *env)
{
	struct host *h = env_host(env);
	uint64_t now = clock_us(CLOCK_MONOTONIC), owed = 0;
	unsigned i;

	/* The process may have stood still, and not the disk. */
	reap_aio(h);
	if (h->aio != NULL)
		owed = now - MIN(now, aio_queue_oldest(h->aio));
	pthread_mutex_lock(&h->lock);
	for (i = 0; i < HELPERS_MAX; i++)
		if (h->since[i] != 0 && h->since[i] < now)
			owed = MAX(owed, now - h->since[i]);
	pthread_mutex_unlock(&h->lock);
	return owed;
}

void
env_host_settle(struct env *env)
{
	struct host *h = env_host(env);

	pthread_mutex_lock(&h->lock);
	STAILQ_INIT(&h->todo);
	pthread_mutex_unlock(&h->lock);
	aio_queue_stop(h->aio);
	stop_helpers(h);
}

static void
host_free(struct host *h)
{
	struct req *r;

	stop_helpers(h);
	aio_queue_free(h->aio);
	ASSERT(STAILQ_EMPTY(&h->todo) && STAILQ_EMPTY(&h->done));
	while ((r = STAILQ_FIRST(&h->spare)) != NULL) {
		STAILQ_REMOVE_HEAD(&h->spare, entry);
		free(r);
	}
	if (h->timer != NULL)
		event_free(h->timer);
	if (h->submitter != NULL)
		event_free(h->submitter);
	if (h->runner != NULL)
		event_free(h->runner);
	if (h->completion != NULL)
		event_free(h->completion);
	if (h->efd != -1)
		close(h->efd);
	pthread_cond_destroy(&h->cond);
	pthread_mutex_destroy(&h->lock);
	free(h->threads);
	free(h);
}

static void
host_destroy(struct env *env)
{
	host_free(env_host(env));
}

static const struct env_ops host_ops = {
	.now = host_now,
	.wall_ns = host_wall,
	.submit = host_submit,
	.arm = host_arm,
	.kick = host_kick,
	.destroy = host_destroy,
	.permit = host_permit,
};

/* Helpers take no signals: those belong to the loop. */
static bool
start_helpers(struct host *h, unsigned n)
{
	pthread_attr_t attr;
	sigset_t all, old;
	unsigned i;

	h->threads = calloc(n, sizeof(*h->threads));
	if (h->threads == NULL || pthread_attr_init(&attr) != 0)
		return false;
	(void)pthread_attr_setstacksize(&attr, HELPER_STACK);
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &old);
	for (i = 0; i < n; i++) {
		if (pthread_create(&h->threads[i], &attr, helper, h) != 0)
			break;
		h->nthreads++;
	}
	pthread_sigmask(SIG_SETMASK, &old, NULL);
	pthread_attr_destroy(&attr);
	return h->nthreads > 0;
}

/*
 * A place of our own, or NULL.  Not always the first free one: what it says of the
 * mount that had it may not have been read yet.
 */
static struct writes *
claim(struct writes_page *p)
{
	uint32_t none;
	unsigned i, k;

	for (k = 0; k < WRITES_MOUNTS; k++) {
		i = ((unsigned)getpid() + k) % WRITES_MOUNTS;
		none = 0;
		if (!atomic_compare_exchange_strong(&p->mount[i].pid, &none,
			(uint32_t)getpid()))
			continue;
		atomic_store(&p->noted[i], (uint32_t)getpid());
		return &p->mount[i];
	}
	return NULL;
}

/* The page stays mapped as long as this process lives. */
int
env_host_note(struct env *env, const char *socket, bool cached,
    struct writes **out)
{
	const char *slash = strrchr(socket, '/');
	struct host *h = env_host(env);
	struct flock lock = writes_lock((uint32_t)getpid(), F_RDLCK);
	struct writes_page *p;
	char file[PATH_MAX];
	int fd, error;

	*out = NULL;
	snprintf(file, sizeof(file), "%.*s" WRITES_FILE,
	    slash == NULL ? 0 : (int)(slash - socket) + 1, socket);
	fd = open(file, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
	if (fd == -1)
		return errno == ENOENT ? 0 : errno;
	p = mmap(NULL, sizeof(*p), PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	/* writes.5; a child process must not keep the lock. */
	if (p != MAP_FAILED &&
	    (madvise(p, sizeof(*p), MADV_DONTFORK) == -1 ||
		fcntl(fd, F_OFD_SETLK, &lock) == -1)) {
		munmap(p, sizeof(*p));
		p = MAP_FAILED;
	}
	error = errno;
	close(fd);
	if (p == MAP_FAILED)
		return error;
	*out = claim(p);
	if (*out == NULL) {
		munmap(p, sizeof(*p));
		return ENOSPC;
	}
	if (cached)
		atomic_fetch_or(&p->doubt, WRITES_CACHED);
	atomic_store(&h->guard.writes, *out);
	return 0;
}

struct env *
env_host_new(void *event_base, unsigned nthreads)
{
	struct host *h = calloc(1, sizeof(*h));
	struct env *env;

	if (h == NULL)
		return NULL;
	h->base = event_base;
	atomic_init(&h->guard.barred, -1);
	STAILQ_INIT(&h->todo);
	STAILQ_INIT(&h->done);
	STAILQ_INIT(&h->spare);
	pthread_mutex_init(&h->lock, NULL);
	pthread_cond_init(&h->cond, NULL);
	h->efd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	env = env_new(&host_ops, h);
	if (env == NULL || h->efd == -1)
		goto fail;
	h->timer = evtimer_new(h->base, on_timer, env);
	h->runner = evtimer_new(h->base, on_timer, env);
	h->completion = event_new(h->base, h->efd, EV_READ | EV_PERSIST,
	    on_completion, env);
	h->submitter = evtimer_new(h->base, on_submit, h);
	if (h->timer == NULL || h->runner == NULL || h->completion == NULL ||
	    h->submitter == NULL || event_add(h->completion, NULL) == -1)
		goto fail;
	nthreads = MIN(MAX(nthreads, 1u), (unsigned)HELPERS_MAX);
	if (!start_helpers(h, nthreads))
		goto fail;
	return env;
fail:
	if (env != NULL)
		env_free(env); /* frees the host too */
	else
		host_free(h);
	return NULL;
}
