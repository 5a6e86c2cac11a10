/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Reads, writes and flushes of a block device through io_submit(2), which keeps
 * more requests in flight than there are threads.  The loop's thread reaps all
 * completions.
 *
 * aio_queue.1  The loop must not block.  It submits only small requests, with
 *     RWF_NOWAIT, and only to the listed drivers: others accept the flag and
 *     may block anyway.  One submitter thread, which may block, takes all other
 *     requests, and those that the kernel could not start at once.  A flush
 *     takes no flags, and always runs in a worker of the kernel.
 * aio_queue.2  One word of the record for fencing (writes.1) holds the start of
 *     the oldest write.  The word is set before the submission, and a failure
 *     is counted before the word changes.
 * aio_queue.3  The write permit is checked again right before io_submit(2).
 * aio_queue.4  The exit of a process waits for its AIO requests, as writes.2
 *     demands, or else writes.5 applies.  It does not wait for io_uring, which
 *     must never carry a write.
 * aio_queue.5  Large requests have a limit of their own, so that they delay
 *     neither small ones nor, on a slow disk, each other until disk_timeout.
 *
 * A slot: free -> submitted by the loop (-> handed over, after EAGAIN)
 *	| handed over -> submitted or refused by the submitter -> free
 */

#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/uio.h>

#include <errno.h>
#include <limits.h>
#include <linux/aio_abi.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "aio_queue.h"

enum {
	SLOTS = 256,
	BATCH = 32,	       /* requests in one system call */
	SMALL_MAX = 64 * 1024, /* bytes: one request on nearly any device */
	LARGE_SLOTS = SLOTS / 2,
	LARGE_BYTES = 16 << 20,
	STACK = 256 * 1024,
	BARRED = -1
};

struct slot {
	struct iocb cb;
	STAILQ_ENTRY(slot) entry; /* free, to submit, or refused */
	TAILQ_ENTRY(slot) write_entry;
	struct req *req;	    /* NULL: free */
	uint64_t noted;		    /* us, CLOCK_BOOTTIME */
	_Atomic uint64_t submitted; /* us, CLOCK_MONOTONIC; 0: not yet */
	int refusal;		    /* the errno of io_submit(2), or BARRED */
};
STAILQ_HEAD(slotq, slot);

struct aio_queue {
	aio_context_t context;
	int efd;
	struct write_guard *guard;
	aio_queue_fn fn;
	void *arg;
	pthread_t thread;

	/* The loop's thread only. */
	bool nowait;
	bool stopped;
	struct reqq small, large; /* these wait for a slot */
	struct slotq free;
	TAILQ_HEAD(, slot) writes; /* oldest first */
	unsigned used, large_slots;
	size_t large_bytes;

	pthread_mutex_t lock; /* guards the four below */
	pthread_cond_t cond;
	struct slotq handed, refused;
	bool stop;

	struct slot slot[SLOTS];
};

/* aio_queue.1 */
bool
aio_queue_never_blocks(int fd)
{
	static const char *const names[] = { "loop", "nvme", "sd", "vd" };
	char link[64], path[PATH_MAX];
	const char *name;
	struct stat st;
	ssize_t n;

	if (fstat(fd, &st) == -1 || !S_ISBLK(st.st_mode))
		return false;
	(void)snprintf(link, sizeof(link), "/sys/dev/block/%u:%u",
	    major(st.st_rdev), minor(st.st_rdev));
	n = readlink(link, path, sizeof(path) - 1);
	path[MAX(n, (ssize_t)0)] = '\0';
	name = strrchr(path, '/');
	for (size_t i = 0; name != NULL && i < NITEMS(names); i++)
		if (strncmp(name + 1, names[i], strlen(names[i])) == 0)
			return true;
	return false;
}

static bool
is_write(const struct req *r)
{
	return r->op == IO_WRITE || r->op == IO_WRITE_FUA;
}

/* Submission, in both threads. */

/* Reports a request that the kernel has not seen to the loop. */
static void
refuse_request(struct aio_queue *q, struct slot *s, int error)
{
	uint64_t one = 1;

	s->refusal = error;
	pthread_mutex_lock(&q->lock);
	STAILQ_INSERT_TAIL(&q->refused, s, entry);
	pthread_mutex_unlock(&q->lock);
	/* A full counter is signalled anyway. */
	(void)!write(q->efd, &one, sizeof(one));
}

/* Submits the first requests of the list.  Its slots may complete at once. */
static void
submit_some(struct aio_queue *q, struct slotq *list)
{
	uint64_t now = clock_us(CLOCK_MONOTONIC);
	struct iocb *cb[BATCH];
	struct slot *s;
	long n = 0, sent;

	while (n < BATCH && (s = STAILQ_FIRST(list)) != NULL) {
		STAILQ_REMOVE_HEAD(list, entry);
		if (is_write(s->req) &&
		    s->req->fd == atomic_load(&q->guard->barred)) {
			refuse_request(q, s, BARRED); /* aio_queue.3 */
			continue;
		}
		atomic_store(&s->submitted, now);
		cb[n++] = &s->cb;
	}
	sent = n > 0 ? syscall(SYS_io_submit, q->context, n, cb) : 0;
	if (n > 0 && sent < 1) {
		refuse_request(q, &q->slot[cb[0]->aio_data],
		    sent == -1 ? errno : EAGAIN);
		sent = 1;
	}
	while (n > sent) {
		s = &q->slot[cb[--n]->aio_data];
		STAILQ_INSERT_HEAD(list, s, entry);
	}
}

static void *
submitter_main(void *arg)
{
	struct aio_queue *q = arg;
	struct slotq list = STAILQ_HEAD_INITIALIZER(list);

	pthread_mutex_lock(&q->lock);
	while (!q->stop) {
		STAILQ_CONCAT(&list, &q->handed);
		if (STAILQ_EMPTY(&list)) {
			pthread_cond_wait(&q->cond, &q->lock);
			continue;
		}
		pthread_mutex_unlock(&q->lock);
		submit_some(q, &list);
		pthread_mutex_lock(&q->lock);
	}
	STAILQ_CONCAT(&q->handed, &list);
	pthread_mutex_unlock(&q->lock);
	return NULL;
}

/* From here on: the loop's thread. */

static void
hand_over(struct aio_queue *q, struct slotq *list)
{
	if (STAILQ_EMPTY(list))
		return;
	pthread_mutex_lock(&q->lock);
	STAILQ_CONCAT(&q->handed, list);
	pthread_mutex_unlock(&q->lock);
	pthread_cond_signal(&q->cond);
}

/* aio_queue.2 */
static void
note_oldest(struct aio_queue *q)
{
	struct writes *w = atomic_load(&q->guard->writes);
	const struct slot *s = TAILQ_FIRST(&q->writes);

	if (w != NULL)
		atomic_store(&w->since[WRITES_ASYNC], s != NULL ? s->noted : 0);
}

/* Moves the first waiting request into a free slot. */
static struct slot *
occupy_slot(struct aio_queue *q, struct reqq *waiting)
{
	struct slot *s = STAILQ_FIRST(&q->free);
	struct req *r = STAILQ_FIRST(waiting);

	STAILQ_REMOVE_HEAD(&q->free, entry);
	STAILQ_REMOVE_HEAD(waiting, entry);
	q->used++;
	if (r->len > SMALL_MAX) {
		q->large_slots++;
		q->large_bytes += r->len;
	}
	s->req = r;
	s->cb = (struct iocb){ .aio_data = (uint64_t)(s - q->slot),
		.aio_lio_opcode = is_write(r) ? IOCB_CMD_PWRITE :
		    r->op == IO_READ	      ? IOCB_CMD_PREAD :
						IOCB_CMD_FDSYNC,
		.aio_rw_flags = r->op == IO_WRITE_FUA ? RWF_DSYNC : 0,
		.aio_fildes = (uint32_t)r->fd,
		.aio_buf = (uintptr_t)r->buf,
		.aio_nbytes = r->len,
		.aio_offset = (int64_t)r->off,
		.aio_flags = IOCB_FLAG_RESFD,
		.aio_resfd = (uint32_t)q->efd };
	if (is_write(r)) {
		s->noted = clock_us(CLOCK_BOOTTIME);
		TAILQ_INSERT_TAIL(&q->writes, s, write_entry);
		note_oldest(q);
	}
	return s;
}

/* Frees the slot, and calls back. */
static void
vacate_slot(struct aio_queue *q, struct slot *s, int error)
{
	struct req *r = s->req;

	if (is_write(r)) {
		TAILQ_REMOVE(&q->writes, s, write_entry);
		note_oldest(q);
	}
	if (r->len > SMALL_MAX) {
		q->large_slots--;
		q->large_bytes -= r->len;
	}
	q->used--;
	s->req = NULL;
	atomic_store(&s->submitted, 0);
	STAILQ_INSERT_HEAD(&q->free, s, entry);
	if (!q->stopped)
		q->fn(q->arg, r, error);
}

void
aio_queue_add(struct aio_queue *q, struct req *r)
{
	struct reqq *waiting = r->len > SMALL_MAX ? &q->large : &q->small;

	STAILQ_INSERT_TAIL(waiting, r, entry);
}

void
aio_queue_submit(struct aio_queue *q)
{
	struct slotq now = STAILQ_HEAD_INITIALIZER(now);
	struct slotq later = STAILQ_HEAD_INITIALIZER(later);
	struct slot *s;

	/* aio_queue.5 */
	while (q->used < SLOTS && !STAILQ_EMPTY(&q->large) &&
	    q->large_slots < LARGE_SLOTS && q->large_bytes < LARGE_BYTES) {
		s = occupy_slot(q, &q->large);
		STAILQ_INSERT_TAIL(&later, s, entry);
	}
	while (q->used < SLOTS && !STAILQ_EMPTY(&q->small)) {
		s = occupy_slot(q, &q->small);
		if (q->nowait) {
			if (s->req->op != IO_FLUSH)
				s->cb.aio_rw_flags |= RWF_NOWAIT;
			STAILQ_INSERT_TAIL(&now, s, entry);
		} else {
			STAILQ_INSERT_TAIL(&later, s, entry);
		}
	}
	hand_over(q, &later);
	while (!STAILQ_EMPTY(&now))
		submit_some(q, &now);
}

/* error is EAGAIN if no part of the request is in flight or in doubt. */
static void
finish_or_retry(struct aio_queue *q, struct slot *s, int error)
{
	struct slotq again = STAILQ_HEAD_INITIALIZER(again);

	if (error != EAGAIN || (s->cb.aio_rw_flags & RWF_NOWAIT) == 0 ||
	    q->stopped) {
		vacate_slot(q, s, error);
		return;
	}
	s->cb.aio_rw_flags &= ~RWF_NOWAIT;
	atomic_store(&s->submitted, 0);
	STAILQ_INSERT_TAIL(&again, s, entry);
	hand_over(q, &again);
}

/* result is a byte count or a negative errno. */
static void
handle_completion(struct aio_queue *q, struct slot *s, int64_t result)
{
	struct writes *w = atomic_load(&q->guard->writes);
	int error = result < 0 ? (int)-result : EAGAIN;

	if (result == (int64_t)s->req->len)
		error = 0;
	q->nowait &= error != EOPNOTSUPP;
	if (error == EOPNOTSUPP || error == EINVAL || error == EINTR)
		error = EAGAIN;
	if (w != NULL && is_write(s->req) && error != EAGAIN &&
	    !write_is_over(error))
		atomic_fetch_add(&w->failed, 1); /* aio_queue.2 */
	finish_or_retry(q, s, error);
}

static void
reap_refused(struct aio_queue *q)
{
	struct slotq list = STAILQ_HEAD_INITIALIZER(list);
	struct slot *s;

	pthread_mutex_lock(&q->lock);
	STAILQ_CONCAT(&list, &q->refused);
	pthread_mutex_unlock(&q->lock);
	while ((s = STAILQ_FIRST(&list)) != NULL) {
		STAILQ_REMOVE_HEAD(&list, entry);
		q->nowait &= s->refusal != EOPNOTSUPP;
		finish_or_retry(q, s, s->refusal == BARRED ? EIO : EAGAIN);
	}
}

/* Waits for least completions, and takes all that are there. */
static void
reap_events(struct aio_queue *q, long least)
{
	struct io_event ev[SLOTS];
	struct timespec none = { 0, 0 };
	long n;

	do
		n = syscall(SYS_io_getevents, q->context, least, (long)SLOTS,
		    ev, least == 0 ? &none : NULL);
	while (n == -1 && errno == EINTR);
	for (long i = 0; i < n; i++)
		handle_completion(q, &q->slot[ev[i].data], ev[i].res);
}

bool
aio_queue_reap(struct aio_queue *q)
{
	if (q->used > 0) {
		reap_refused(q);
		reap_events(q, 0);
	}
	return !STAILQ_EMPTY(&q->small) || !STAILQ_EMPTY(&q->large);
}

uint64_t
aio_queue_oldest(const struct aio_queue *q)
{
	uint64_t oldest = UINT64_MAX, since;

	for (unsigned i = 0; i < SLOTS; i++) {
		since = atomic_load(&q->slot[i].submitted);
		if (since != 0)
			oldest = MIN(oldest, since);
	}
	return oldest;
}

/* The thread takes no signals: those belong to the loop. */
static bool
start_submitter(struct aio_queue *q)
{
	pthread_attr_t attr;
	sigset_t all, old;
	int error;

	if (pthread_attr_init(&attr) != 0)
		return false;
	(void)pthread_attr_setstacksize(&attr, STACK);
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &old);
	error = pthread_create(&q->thread, &attr, submitter_main, q);
	pthread_sigmask(SIG_SETMASK, &old, NULL);
	pthread_attr_destroy(&attr);
	return error == 0;
}

struct aio_queue *
aio_queue_new(int efd, bool nowait, struct write_guard *guard, aio_queue_fn fn,
    void *arg)
{
	struct aio_queue *q = calloc(1, sizeof(*q));

	if (q == NULL || syscall(SYS_io_setup, SLOTS, &q->context) == -1) {
		free(q);
		return NULL;
	}
	q->efd = efd;
	q->nowait = nowait;
	q->guard = guard;
	q->fn = fn;
	q->arg = arg;
	STAILQ_INIT(&q->small);
	STAILQ_INIT(&q->large);
	STAILQ_INIT(&q->free);
	STAILQ_INIT(&q->handed);
	STAILQ_INIT(&q->refused);
	TAILQ_INIT(&q->writes);
	for (unsigned i = 0; i < SLOTS; i++)
		STAILQ_INSERT_TAIL(&q->free, &q->slot[i], entry);
	pthread_mutex_init(&q->lock, NULL);
	pthread_cond_init(&q->cond, NULL);
	if (start_submitter(q))
		return q;
	q->stopped = true;
	aio_queue_free(q);
	return NULL;
}

void
aio_queue_stop(struct aio_queue *q)
{
	if (q == NULL || q->stopped)
		return;
	q->stopped = true;
	pthread_mutex_lock(&q->lock);
	q->stop = true;
	pthread_mutex_unlock(&q->lock);
	pthread_cond_signal(&q->cond);
	pthread_join(q->thread, NULL);
	STAILQ_CONCAT(&q->refused, &q->handed);
	reap_refused(q);
	while (q->used > 0)
		reap_events(q, 1);
}

void
aio_queue_free(struct aio_queue *q)
{
	if (q == NULL)
		return;
	aio_queue_stop(q);
	(void)syscall(SYS_io_destroy, q->context);
	pthread_cond_destroy(&q->cond);
	pthread_mutex_destroy(&q->lock);
	free(q);
}
