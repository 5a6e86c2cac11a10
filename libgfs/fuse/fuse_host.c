/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The FUSE session.  A request is received in the loop's thread and handed,
 * bytes and all, to a fiber, which runs libfuse's dispatcher: so a handler is
 * plain sequential code that may block, and its arguments live as long as it
 * runs.
 *
 * Invariants:
 *  F1  Requests that wait never keep others from being read: what ends their wait may
 *      stand behind them in the kernel's queue.  fuse_queue.c limits their fibers.
 *  F2  Reading pauses only to keep pace with the disk, when the load exceeds load_max.  If
 *      the disk and the fibers are idle meanwhile, or after PAUSE_TICKS, the load is
 *      written off.
 *  F3  The nodes that a request is about are awake, and stay, while it is served.
 *  F4  The data of a WRITE is received at the start of a page, and a direct write keeps
 *      that buffer, so the device can use it.  Only in a crowd are small ones copied.
 *  F5  The kernel numbers its requests in steps of two.  When its queue is empty, each
 *      missing number is a request that a killed caller has taken back.
 */

#define FUSE_USE_VERSION 34

#include <errno.h>
#include <fcntl.h>
#include <fuse_lowlevel.h>
#include <limits.h>
#include <linux/fuse.h>
#include <stdio.h>
#include <unistd.h>

#include "base/compat_linux.h"
#include "host/memlimit.h"
#include "libgfs/common/withdraw.h"
#include "libgfs/env/env_host.h"
#include "fuse_caller.h"
#include "fuse_listed.h"
#include "fuse_req.h"

enum {
	LOAD_MAX = 128 << 20, /* F2: bytes */
	TICK_US = 5000,
	IDLE_TICKS = 2, /* the disk is also idle between two transfers */
	PAUSE_TICKS = 200,
	WRITE_HEAD =
	    sizeof(struct fuse_in_header) + sizeof(struct fuse_write_in),
	SMALL_MAX = 4096,      /* requests up to here are copied */
	LARGE_MIN = 512 << 10, /* from here on they never are */
	TURN_MAX = 8 /* requests read in one turn; the disk waits for them */
};

#define WITHDRAWN_WAIT_US 5000000
#define END_WAIT_US	  1000000

struct request {
	struct fuse_job job; /* first, for request_of() */
	STAILQ_ENTRY(request) starved;
	struct fuse_host *host;
	struct fuse_caller caller;
	struct fuse_waiting waiting;
	struct fuse_turn turn;
	void *large; /* returned to the pool, or NULL */
	struct fuse_buf buf;
	char small[];
};

static struct request *
request_of(struct fuse_job *job)
{
	return (struct request *)job;
}

static void
set_reading(struct fuse_host *h, bool on)
{
	if (h->reading == on)
		return;
	h->reading = on;
	if (on)
		event_add(h->ev, NULL);
	else
		event_del(h->ev);
}

static void
tick_soon(struct fuse_host *h)
{
	const struct timeval tv = { 0, TICK_US };

	if (!evtimer_pending(h->tick, NULL))
		evtimer_add(h->tick, &tv);
}

static void
trim_soon(struct fuse_host *h)
{
	const struct timeval tv = { 1, 0 };

	if (h->buffers.nidle > BUFFERS_KEPT && !evtimer_pending(h->trim, NULL))
		evtimer_add(h->trim, &tv);
}

static void
trim(evutil_socket_t fd, short what, void *arg)
{
	struct fuse_host *h = arg;

	fuse_buffers_trim(&h->buffers);
	trim_soon(h);
}

/* F2 */
static void
pace(struct fuse_host *h)
{
	if (h->ended)
		return;
	if (h->queue.load <= h->load_max / 4 * 3)
		set_reading(h, true);
	else if (h->reading && h->queue.load > h->load_max) {
		set_reading(h, false);
		h->pause_ticks = h->idle_ticks = 0;
		tick_soon(h);
	}
}

void
fuse_host_end(struct fuse_host *h)
{
	if (h->ended)
		return;
	h->ended = true;
	if (h->ev != NULL)
		set_reading(h, false);
	env_wake_all(h->env, &h->wq);
}

/* A signal for somebody who waits; nobody waits for an answer to this. */
static bool
is_interrupt(struct fuse_host *h, const struct fuse_buf *b)
{
	struct {
		struct fuse_in_header h;
		struct fuse_interrupt_in in;
	} msg;

	if (b->size < sizeof(msg))
		return false;
	memcpy(&msg, b->mem, sizeof(msg));
	if (msg.h.opcode != FUSE_INTERRUPT)
		return false;
	fuse_waits_signal(&h->waits, msg.in.unique);
	return true;
}

/*
 * Debian 12's libfuse knows no FUSE_TMPFILE.  It is a FUSE_CREATE in all but its
 * number, and in its name, FUSE_NAMELESS, which no other file can have.
 */
static void
translate(struct fuse_buf *b)
{
	struct fuse_in_header in;

	if (b->size < sizeof(in))
		return;
	memcpy(&in, b->mem, sizeof(in));
	if (in.opcode != FUSE_TMPFILE)
		return;
	in.opcode = FUSE_CREATE;
	memcpy(b->mem, &in, sizeof(in));
}

/* F3: which they are; 0: none. */
static void
subjects(const struct fuse_buf *b, uint64_t id[2])
{
	const char *arg = (const char *)b->mem + sizeof(struct fuse_in_header);
	struct fuse_in_header in;
	size_t len;

	id[0] = id[1] = 0;
	if (b->size < sizeof(in))
		return;
	memcpy(&in, b->mem, sizeof(in));
	len = b->size - sizeof(in);
	/* The name "." comes with a handle, and its node may be forgotten. */
	if (in.opcode == FUSE_FORGET ||
	    (in.opcode == FUSE_LOOKUP && len == 2 && arg[0] == '.'))
		return;
	id[0] = in.nodeid;
	/* The arguments of all three begin with it. */
	if (len >= sizeof(id[1]) &&
	    (in.opcode == FUSE_RENAME || in.opcode == FUSE_RENAME2 ||
		in.opcode == FUSE_LINK))
		memcpy(&id[1], arg, sizeof(id[1]));
}

static void
reply_status(struct fuse_host *h, uint64_t unique, int error)
{
	struct fuse_out_header out = { sizeof(out), -error, unique };

	/* If it fails, the caller or the mount has ended. */
	(void)!write(fuse_session_fd(h->se), &out, sizeof(out));
}

/* mmap_lease_lower.3.  fuse_op_copy() notes its own target. */
static void
note_last_task(const struct request *r, struct fnode *n[2])
{
	const struct fuse_in_header *in = r->buf.mem;
	const struct fnode *file = n[in->opcode == FUSE_LINK];

	if (file == NULL)
		return;
	if (in->opcode == FUSE_SETATTR || in->opcode == FUSE_FALLOCATE ||
	    in->opcode == FUSE_LINK || r->job.kind == JOB_WRITE)
		gfs_sized(file->ip)->task = in->pid;
	else if (file->pages != NULL && r->caller.task != 0 &&
	    r->caller.task == gfs_sized(file->ip)->task)
		mmap_lease_size_applied(file->pages);
}

static void
process(struct request *r)
{
	const struct fuse_in_header *in = r->buf.mem;
	struct fuse_host *h = r->host;
	struct fnode *n[2] = { NULL, NULL }, *named;
	uint64_t id[2];
	int error = 0;

	translate(&r->buf);
	/* Whatever it does, it does for whom the kernel names. */
	fuse_caller_init(&r->caller, h->proc, r->buf.mem, r->buf.size);
	if (in->opcode == FUSE_SETXATTR && h->long_setxattr)
		r->caller.who.keeps_setgid =
		    fuse_shorten_setxattr(r->buf.mem, r->buf.size);
	r->caller.turn = &r->turn;
	env_set_caller(&r->caller.who);
	r->waiting.caller = &r->caller;
	r->waiting.unique = r->caller.unique;
	r->waiting.write_back = r->job.kind == JOB_WRITE_BACK;
	fuse_waits_add(&h->waits, &r->waiting);
	fuse_load_begin(h, &r->waiting, in->opcode);
	fnode_requested(h, &r->caller);
	if ((named = fnode_of(h, in->nodeid)) != NULL)
		fuse_mode_note_request(h, named, &r->caller);
	if (in->opcode != FUSE_LOOKUP && in->opcode != FUSE_GETATTR &&
	    in->opcode != FUSE_GETXATTR && in->opcode != FUSE_OPENDIR &&
	    in->opcode != FUSE_FSYNCDIR)
		spool_forget_task(&h->spool, (pid_t)in->pid);
	subjects(&r->buf, id);
	for (unsigned i = 0; i < NITEMS(id) && error == 0 && id[i] != 0; i++)
		error = fnode_pin(h, id[i], &n[i]);
	if (error == 0)
		note_last_task(r, n);
	if (error != 0)
		reply_status(h, r->caller.unique,
		    fuse_final_error(h, r->caller.task, error));
	else if (in->opcode == FUSE_SYNCFS) /* unknown to most of libfuse */
		reply_status(h, r->caller.unique, fuse_host_sync(h));
	else
		fuse_session_process_buf(h->se, &r->buf);
	fnode_unpin(h, n[0]);
	fnode_unpin(h, n[1]);
	fuse_load_end(h, &r->waiting);
	fuse_waits_remove(&h->waits, &r->waiting);
	env_set_caller(NULL);
	fuse_caller_free(&r->caller);
}

/* A word of the INIT request; 0 if this kernel's request is shorter. */
static uint32_t
read_offer(const struct fuse_buf *b, size_t at)
{
	uint32_t word = 0;

	at += sizeof(struct fuse_in_header);
	if (b->size >= at + sizeof(word))
		memcpy(&word, (const char *)b->mem + at, sizeof(word));
	return word;
}

/*
 * Most versions of libfuse cannot ask the kernel for all that we need.  So libfuse writes its
 * reply to INIT into a pipe, and fuse_cache.c completes the reply.  Nothing else runs while
 * the pipe has the number of the channel.
 */
static bool
negotiate(struct fuse_host *h, const struct fuse_buf *b)
{
	struct {
		struct fuse_out_header h;
		struct fuse_init_out out;
	} msg = { 0 };
	int fd = fuse_session_fd(h->se), channel, ends[2];
	uint32_t flags2 = read_offer(b, FUSE_REQUEST_FLAGS2_AT);
	ssize_t n = -1;

	h->minor = read_offer(b, offsetof(struct fuse_init_in, minor));
	h->long_setxattr =
	    (read_offer(b, offsetof(struct fuse_init_in, flags)) &
		LONG_SETXATTR) != 0;
	h->no_mmap = !h->alone && (flags2 & FUSE_FLAGS2_ALLOW_MMAP) == 0;
	h->gets_syncfs =
	    !h->no_syncfs && (flags2 & FUSE_FLAGS2_HAS_SYNCFS) != 0;
	if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) == -1)
		return false;
	channel = fcntl(fd, F_DUPFD_CLOEXEC, 0);
	if (channel != -1 && dup3(ends[1], fd, O_CLOEXEC) != -1) {
		fuse_session_process_buf(h->se, b);
		if (dup3(channel, fd, O_CLOEXEC) != -1)
			n = read(ends[0], &msg, sizeof(msg));
	}
	if (channel != -1)
		close(channel);
	close(ends[0]);
	close(ends[1]);
	fuse_cache_init_reply(h, &msg.out);
	return n > 0 && write(fd, &msg, (size_t)n) == n;
}

static void serve(void *);

static bool
start(struct request *r)
{
	struct fuse_host *h = r->host;

	/* Fibers that await a write must not keep it from starting. */
	if (env_fibers(h->env) - h->order.waiters >= h->fibers_max &&
	    (r->job.kind == JOB_OTHER || r->job.kind == JOB_READ ||
		r->job.kind == JOB_WRITE))
		return false;
	r->waiting.fiber = env_spawn(h->env, serve, r, "fuse");
	if (r->waiting.fiber != NULL && r->job.surplus)
		env_stop(h->env, r->waiting.fiber);
	return r->waiting.fiber != NULL;
}

/* Of requests for which there was no fiber. */
static void
start_starved(struct fuse_host *h)
{
	struct request *r;

	while ((r = STAILQ_FIRST(&h->starved)) != NULL && start(r))
		STAILQ_REMOVE_HEAD(&h->starved, starved);
}

/* Frees the request.  Returns the next one for its fiber, or NULL. */
static struct request *
finish(struct request *r)
{
	struct fuse_host *h = r->host;
	struct request *next = request_of(fuse_queue_done(&h->queue, &r->job));

	fuse_order_remove(h, &r->turn);
	if (next != NULL)
		next->waiting.fiber = r->waiting.fiber;
	if (r->large != NULL)
		fuse_buffer_put(&h->buffers, r->large, r->buf.size);
	trim_soon(h);
	free(r);
	h->inflight--;
	if (fuse_session_exited(h->se))
		fuse_host_end(h);
	pace(h);
	env_wake_all(h->env, &h->wq);
	return next;
}

/* A fiber that was stopped stays so: the next request has the same dying caller. */
static void
serve(void *arg)
{
	struct request *r = arg;
	struct fuse_host *h = r->host;

	while (r != NULL) {
		if (!h->live) {
			if (!negotiate(h, &r->buf))
				fuse_host_end(h);
		} else if (!is_interrupt(h, &r->buf))
			process(r);
		r = finish(r);
		env_halfway(false);
		/* mmap_lease.c must see no gap between the write-backs of a file. */
		if (r != NULL && r->job.kind != JOB_WRITE_BACK)
			env_yield(h->env);
	}
	start_starved(h);
}

static bool
is_direct_write(const void *msg, size_t len)
{
	const struct fuse_in_header *in = msg;
	const struct fuse_write_in *w = (const void *)(in + 1);

	return len > WRITE_HEAD && in->opcode == FUSE_WRITE &&
	    (w->flags & O_DIRECT) != 0 &&
	    (w->write_flags & FUSE_WRITE_CACHE) == 0;
}

/* A write that waits must not hold a buffer of the largest size. */
static bool
keeps_buffer(const struct fuse_host *h, const void *msg, size_t len)
{
	if (len >= LARGE_MIN)
		return true;
	if (is_direct_write(msg, len)) /* F4 */
		return h->buffers.nlent <= fuse_buffers_limit(&h->buffers, len);
	return len > SMALL_MAX && h->buffers.nlent <= BUFFERS_KEPT;
}

/* Takes over the buffer.  NULL: no memory, and it is still the caller's. */
static struct request *
request_new(struct fuse_host *h, char *data, size_t len)
{
	char *msg = data - WRITE_HEAD;
	bool copy = !keeps_buffer(h, msg, len);
	struct request *r = malloc(sizeof(*r) + (copy ? len : 0));

	if (r == NULL)
		return NULL;
	r->host = h;
	r->buf = (struct fuse_buf){ .size = len, .mem = msg };
	r->large = copy ? NULL : data;
	r->waiting.fiber = NULL;
	if (copy) {
		r->buf.mem = memcpy(r->small, msg, len);
		fuse_buffer_put(&h->buffers, data, 0);
	}
	return r;
}

static void
dispatch(struct request *r)
{
	struct fuse_host *h = r->host;
	const struct fuse_in_header *in = r->buf.mem;
	struct request *other;

	if (in->opcode != FUSE_INTERRUPT) { /* F5 */
		h->last_unique = MAX(h->last_unique, in->unique);
		h->nuniques++;
	}
	h->inflight++;
	fuse_order_add(h, &r->turn, r->buf.mem, r->buf.size);
	other = request_of(
	    fuse_queue_add(&h->queue, &r->job, r->buf.mem, r->buf.size));
	if (other != NULL && !start(other)) {
		STAILQ_INSERT_TAIL(&h->starved, other, starved);
		tick_soon(h);
	}
	while ((other = request_of(fuse_queue_surplus(&h->queue, &r->job))) !=
	    NULL)
		if (other->waiting.fiber != NULL)
			env_stop(h->env, other->waiting.fiber);
	pace(h);
}

static uint32_t
count_missing(const struct fuse_host *h)
{
	return (uint32_t)(h->last_unique / 2 - h->nuniques);
}

/* One request; false: there is none. */
static bool
receive(struct fuse_host *h)
{
	struct request *r;
	char *data;
	ssize_t n;
	int error;

	if (h->ended)
		return false;
	data = fuse_buffer_get(&h->buffers);
	if (data == NULL) {
		/* The request stays with the kernel. */
		set_reading(h, false);
		tick_soon(h);
		return false;
	}
	/* ENOENT: the request was interrupted, and the next one may be there. */
	do
		n = read(fuse_session_fd(h->se), data - WRITE_HEAD,
		    WRITE_HEAD + BUFFER_DATA + BUFFER_HEAD); /* F4 */
	while (n == -1 && errno == ENOENT);
	error = n == -1 ? errno : 0;
	if (n > 0 && (r = request_new(h, data, (size_t)n)) != NULL) {
		dispatch(r);
		return true;
	}
	fuse_buffer_put(&h->buffers, data, 0);
	if (error == EAGAIN)
		h->cancelled = count_missing(h); /* F5 */
	else if (error != EINTR)
		fuse_host_end(h); /* also when a caller would get no answer */
	return false;
}

static void
readable(evutil_socket_t fd, short what, void *arg)
{
	struct fuse_host *h = arg;

	for (unsigned i = 0; i < TURN_MAX && h->reading && receive(h); i++)
		continue;
}

static void
poll_channel(void *arg)
{
	struct fuse_host *h = arg;

	if (h->reading)
		(void)receive(h);
}

/* While reading pauses (F2), or requests lack a fiber. */
static void
tick(evutil_socket_t fd, short what, void *arg)
{
	struct fuse_host *h = arg;

	start_starved(h);
	if (!h->reading && !h->ended) {
		h->idle_ticks++;
		if (env_host_owed(h->env) > 0 || env_runnable(h->env))
			h->idle_ticks = 0;
		if (h->idle_ticks >= IDLE_TICKS ||
		    ++h->pause_ticks >= PAUSE_TICKS)
			fuse_queue_write_off(&h->queue);
		pace(h);
	}
	if ((!h->reading && !h->ended) || !STAILQ_EMPTY(&h->starved))
		tick_soon(h);
}

void
fuse_host_settle(struct fuse_host *h)
{
	while (receive(h))
		continue;
	env_yield(h->env);
}

uint32_t
fuse_host_count_cancelled(struct fuse_host *h)
{
	if (count_missing(h) != h->cancelled)
		fuse_host_settle(h);
	return h->cancelled;
}

/* Under a limit of address space, stacks must leave room for the cache and the log. */
static void
set_limits(struct fuse_host *h)
{
	struct memlimit r = memlimit_get();
	uint64_t space = MIN(r.size, r.data);

	h->load_max =
	    (size_t)MIN(MIN(space, r.resident) / 8, (uint64_t)LOAD_MAX);
	h->buffers.max =
	    (unsigned)MAX(h->load_max / BUFFER_DATA, (size_t)BUFFERS_KEPT);
	h->fibers_max =
	    (unsigned)MIN(space / 4 / FIBER_COST, (uint64_t)UINT32_MAX);
}

static int
open_session(struct fuse_host *h, const char *dir, const char *options)
{
	char prog[] = "mount.gfs", dash_o[] = "-o";
	char opts[1024];
	char *argv[] = { prog, dash_o, opts, NULL };
	struct fuse_args args = FUSE_ARGS_INIT(3, argv);
	const struct fuse_lowlevel_ops *ops;
	int fd, error;

	if (strlcpy(opts, options, sizeof(opts)) >= sizeof(opts))
		return ENAMETOOLONG;
	ops = h->locks ? &gfs_fuse_ops_locks : &gfs_fuse_ops;
	h->se = fuse_session_new(&args, ops, sizeof(*ops), h);
	fuse_opt_free_args(&args);
	if (h->se == NULL)
		return EINVAL;
	errno = 0;
	if (fuse_session_mount(h->se, dir) != 0) {
		error = errno != 0 ? errno : EINVAL;
		fuse_session_destroy(h->se);
		h->se = NULL;
		return error;
	}
	fd = fuse_session_fd(h->se);
	if (fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK) == -1)
		return errno;
	return 0;
}

int
fuse_host_start(struct fuse_host *h, struct env *env, struct event_base *base,
    struct gfs *fs, const char *dir, const char *options, bool alone,
    bool locks)
{
	int error;

	memset(h, 0, sizeof(*h));
	h->env = env;
	h->base = base;
	h->fs = fs;
	h->alone = alone;
	h->locks = locks;
	waitq_init(&h->wq);
	h->spool.wq = &h->wq;
	h->ahead.ended = &h->wq;
	h->ahead.listings = &h->listings;
	if (!alone)
		gfs_on_loss(fs, &fuse_cache_loss, h);
	TAILQ_INIT(&h->inval_queue);
	STAILQ_INIT(&h->starved);
	set_limits(h);
	h->proc = fuse_caller_proc();
	error = fuse_waits_start(&h->waits, env);
	if (error == 0)
		error = fnodes_start(h);
	if (error == 0)
		error = open_session(h, dir, options);
	if (error != 0)
		return error;
	h->ev = event_new(base, fuse_session_fd(h->se), EV_READ | EV_PERSIST,
	    readable, h);
	h->tick = evtimer_new(base, tick, h);
	h->trim = evtimer_new(base, trim, h);
	if (h->ev == NULL || h->tick == NULL || h->trim == NULL)
		return ENOMEM;
	set_reading(h, true);
	env_host_poll(env, poll_channel, h);
	return 0;
}

/* fuse_listed.2.  On false the process exits, so the changes are saved first. */
static bool
await_listed(struct fuse_host *h, bool has_teller)
{
	uint64_t deadline = env_now(h->env) + LISTED_DROP_S * UINT64_C(1000000);

	if (!listed_is_empty())
		(void)gfs_sync(h->fs);
	while (!listed_is_empty()) {
		if (!has_teller || env_now(h->env) >= deadline) {
			gfs_log(h->fs,
			    "not unmounted cleanly, because " NOTIFIER_NAME
			    " has not dropped the pages of the open files; all "
			    "changes are in the journal, which is replayed");
			return false;
		}
		env_sleep(h->env, TICK_US);
	}
	return true;
}

bool
fuse_host_stop(struct fuse_host *h)
{
	uint64_t deadline = env_now(h->env) + END_WAIT_US;
	bool withdrawn = false, has_teller = h->teller.ev != NULL;

	/* What it waits for is not read any more. */
	notifier_stop(&h->teller);
	notifier_stop(&h->prober);
	notifier_stop(&h->parent);
	while (h->inflight + h->parked + h->ahead.running > 0) {
		statahead_stop(&h->ahead, h->env);
		/* Requests of a withdrawn volume should end soon, with EIO. */
		if (!withdrawn && gfs_withdrawn(h->fs, NULL)) {
			withdrawn = true;
			deadline = env_now(h->env) + WITHDRAWN_WAIT_US;
		}
		if (env_wait(h->env, &h->wq, deadline) != ETIMEDOUT)
			continue;
		if (withdrawn)
			return false;
		/* Write-backs, and what has begun, are finished: shutdown.3. */
		fuse_waits_interrupt_all(&h->waits);
		deadline = env_now(h->env) + END_WAIT_US;
	}
	if (!await_listed(h, has_teller))
		return false;
	statahead_stop(&h->ahead, h->env);
	listings_free(&h->listings);
	fuse_waits_stop(&h->waits);
	gfs_on_loss(h->fs, NULL, NULL);
	if (h->nodes.root != NULL)
		fnodes_stop(h);
	env_host_poll(h->env, NULL, NULL);
	fuse_buffers_free(&h->buffers);
	if (h->ev != NULL)
		event_free(h->ev);
	if (h->tick != NULL)
		event_free(h->tick);
	if (h->trim != NULL)
		event_free(h->trim);
	h->ev = h->tick = h->trim = NULL;
	if (h->proc != -1)
		close(h->proc);
	return true;
}
