/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The host for tests and the simulator: disk requests are carried out on the
 * spot, time is a number that moves to the next deadline when every fiber
 * waits.  With a latency set, a request's end is reported later, so that
 * fibers interleave; the order follows from the seed alone.  env_sim.h has
 * more unkind disks.
 */

#include <errno.h>
#include <fcntl.h>
#include <sys/mman.h>
#include <sys/uio.h>
#include <unistd.h>

#include "env_sim.h"

enum {
	SECTOR = 512
};

struct request {
	int fd;
	enum io_op op;
	uint64_t off;
	void *buf;
	size_t len;
};

/*
 * A request whose end is still to be reported, or (no batch) a write that has
 * failed and is carried out all the same; its data is ours then.
 */
struct late {
	TAILQ_ENTRY(late) entry;
	struct iobatch *batch;
	struct request rq;
	uint64_t at;
	uint64_t id;
	int error;
	bool due; /* carried out at its end */
	bool torn;
};

struct sim {
	uint64_t now;
	unsigned max_us;
	bool fixed; /* every request takes max_us */
	unsigned preempt_one_in;
	bool again; /* env_run() stopped early */
	uint64_t seed;
	uint64_t id;
	env_sim_tracer tracer;
	void *tracer_arg;
	env_sim_judge judge;
	void *judge_arg;
	TAILQ_HEAD(lateq, late) late; /* by time, equals by age */
};

/* See env_sim_map(). */
static struct {
	int fd;
	size_t size;
	uint8_t *bytes;
} mapped;

static uint64_t
sim_now(struct env *env)
{
	struct sim *s = env_host(env);

	return s->now;
}

static uint64_t
sim_wall(struct env *env)
{
	struct sim *s = env_host(env);

	/* A fixed morning, so that images come out alike. */
	return 1700000000000000000u + s->now * 1000;
}

/* splitmix64 */
static uint64_t
sim_random(struct sim *s)
{
	uint64_t z = s->seed += 0x9e3779b97f4a7c15u;

	z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9u;
	z = (z ^ z >> 27) * 0x94d049bb133111ebu;
	return z ^ z >> 31;
}

static int
sim_fill(const struct request *rq, uint8_t byte)
{
	static _Alignas(4096) uint8_t rubbish[1 << 20]; /* for O_DIRECT */
	size_t off, n;

	memset(rubbish, byte, MIN(rq->len, sizeof(rubbish)));
	for (off = 0; off < rq->len; off += n) {
		n = MIN(rq->len - off, sizeof(rubbish));
		if (pwrite(rq->fd, rubbish, n, (off_t)(rq->off + off)) !=
		    (ssize_t)n)
			return EIO;
	}
	return 0;
}

/*
 * With O_DIRECT each request would wait for the real disk, so this function clears
 * the flag.  O_NONBLOCK, which files ignore, records that the flag was set.
 * Returns true if O_DIRECT demands aligned requests of this descriptor.
 */
static bool
use_page_cache(int fd)
{
	int flags = fcntl(fd, F_GETFL);

	if (flags == -1)
		return false;
	if ((flags & O_DIRECT) != 0) {
		ASSERT(
		    fcntl(fd, F_SETFL, (flags ^ O_DIRECT) | O_NONBLOCK) == 0);
		/* Readahead would fill memory with the holes of the image. */
		(void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
	}
	return (flags & (O_DIRECT | O_NONBLOCK)) != 0;
}

static int
sim_io(const struct request *rq)
{
	ssize_t n;

	if (rq->op == IO_FLUSH)
		return 0;
	if (use_page_cache(rq->fd) &&
	    ((uintptr_t)rq->buf | rq->off | rq->len) % SECTOR != 0)
		return EINVAL;
	/* A discard destroys the data, so that tests notice a wrong one. */
	if (rq->op == IO_DISCARD || rq->op == IO_ZERO)
		return sim_fill(rq, rq->op == IO_ZERO ? 0 : 0xd5);
	if (rq->op == IO_READ && rq->fd == mapped.fd && rq->off < mapped.size &&
	    rq->len <= mapped.size - rq->off) {
		memcpy(rq->buf, mapped.bytes + rq->off, rq->len);
		return 0;
	}
	if (rq->op == IO_READ)
		n = pread(rq->fd, rq->buf, rq->len, (off_t)rq->off);
	else
		n = pwrite(rq->fd, rq->buf, rq->len, (off_t)rq->off);
	if (n == -1)
		return errno;
	return (size_t)n == rq->len ? 0 : EIO;
}

static void
late_insert(struct sim *s, struct late *l)
{
	struct late *o;

	TAILQ_FOREACH_REVERSE(o, &s->late, lateq, entry)
		if (o->at <= l->at)
			break;
	if (o == NULL)
		TAILQ_INSERT_HEAD(&s->late, l, entry);
	else
		TAILQ_INSERT_AFTER(&s->late, o, l, entry);
}

/* It has failed, and is on its way to the disk nevertheless. */
static void
land_later(struct sim *s, const struct request *rq, const struct sim_fate *f)
{
	struct late *l = calloc(1, sizeof(*l));

	ASSERT(l != NULL);
	l->rq = *rq;
	/* As O_DIRECT wants it. */
	l->rq.buf = aligned_alloc(4096, (rq->len + 4095) & ~(size_t)4095);
	ASSERT(l->rq.buf != NULL);
	if (rq->op != IO_ZERO)
		memcpy(l->rq.buf, rq->buf, rq->len);
	l->at = MAX(f->lands, s->now);
	l->torn = f->torn;
	late_insert(s, l);
}

static int
carry_out(struct sim *s, const struct request *rq)
{
	struct sim_fate f = { .error = 0 };

	if (s->judge != NULL)
		f = s->judge(s->judge_arg, rq->fd, rq->op, rq->off, rq->len);
	if (f.error == 0)
		return sim_io(rq);
	if (f.lands != 0 &&
	    (rq->op == IO_WRITE || rq->op == IO_WRITE_FUA || rq->op == IO_ZERO))
		land_later(s, rq, &f);
	return f.error;
}

/* What it covers may be another's work by now. */
static void
land(struct sim *s, struct late *l)
{
	struct request rq = l->rq;
	size_t off;

	rq.len = l->torn ? SECTOR : l->rq.len;
	for (off = 0; off < l->rq.len; off += rq.len) {
		if (l->torn && sim_random(s) % 2 == 0)
			continue;
		rq.off = l->rq.off + off;
		rq.buf = (uint8_t *)l->rq.buf + off;
		ASSERT(sim_io(&rq) == 0);
	}
	free(l->rq.buf);
}

/* The tracer hears of it before the fibers do. */
static void
sim_ended(struct env *env, struct iobatch *b, uint64_t id, enum io_op op,
    int error)
{
	struct sim *s = env_host(env);

	if (s->tracer != NULL)
		s->tracer(s->tracer_arg, id, true, op, 0, NULL, 0);
	env_io_done(env, b, error);
}

static void
sim_submit(struct env *env, int fd, enum io_op op, uint64_t off, void *buf,
    size_t len, struct iobatch *b)
{
	struct sim *s = env_host(env);
	struct request rq = { fd, op, off, buf, len };
	struct late *l;
	uint64_t id = s->id++;

	if (op == IO_UNCACHE) {
		env_io_done(env, b, 0);
		return;
	}
	if (s->tracer != NULL)
		s->tracer(s->tracer_arg, id, false, op, off, buf, len);
	if (s->max_us == 0) {
		sim_ended(env, b, id, op, carry_out(s, &rq));
		return;
	}
	l = calloc(1, sizeof(*l));
	ASSERT(l != NULL);
	l->batch = b;
	l->rq = rq;
	l->id = id;
	l->due = s->judge != NULL && sim_random(s) % 2 == 0;
	if (!l->due)
		l->error = carry_out(s, &rq);
	l->at = s->now + (s->fixed ? s->max_us : 1 + sim_random(s) % s->max_us);
	late_insert(s, l);
}

static void
sim_destroy(struct env *env)
{
	struct sim *s = env_host(env);

	ASSERT(TAILQ_EMPTY(&s->late));
	free(s);
}

/* env_run() stopped with work left, or something was woken outside it. */
static void
sim_kick(struct env *env)
{
	struct sim *s = env_host(env);

	s->again = true;
}

static bool
sim_preempts(struct env *env)
{
	struct sim *s = env_host(env);

	return s->preempt_one_in != 0 && sim_random(s) % s->preempt_one_in == 0;
}

static const struct env_ops sim_ops = {
	.now = sim_now,
	.wall_ns = sim_wall,
	.submit = sim_submit,
	.kick = sim_kick,
	.destroy = sim_destroy,
	.preempts = sim_preempts,
};

struct env *
env_sim_new(void)
{
	struct sim *s = calloc(1, sizeof(*s));
	struct env *env;

	if (s == NULL)
		return NULL;
	s->now = 1000000;
	TAILQ_INIT(&s->late);
	env = env_new(&sim_ops, s);
	if (env == NULL)
		free(s);
	return env;
}

void
env_sim_latency(struct env *env, unsigned max_us, uint64_t seed)
{
	struct sim *s = env_host(env);

	s->max_us = max_us;
	s->seed = seed;
	s->fixed = false;
}

void
env_sim_fixed(struct env *env, unsigned us)
{
	struct sim *s = env_host(env);

	s->max_us = us;
	s->fixed = true;
}

void
env_sim_preempt(struct env *env, unsigned one_in)
{
	struct sim *s = env_host(env);

	s->preempt_one_in = one_in;
}

void
env_sim_trace(struct env *env, env_sim_tracer tracer, void *arg)
{
	struct sim *s = env_host(env);

	s->tracer = tracer;
	s->tracer_arg = arg;
}

void
env_sim_disk(struct env *env, env_sim_judge judge, void *arg)
{
	struct sim *s = env_host(env);

	s->judge = judge;
	s->judge_arg = arg;
}

void
env_sim_map(int fd)
{
	if (mapped.bytes != NULL)
		ASSERT(munmap(mapped.bytes, mapped.size) == 0);
	mapped.fd = fd;
	mapped.size = (size_t)lseek(fd, 0, SEEK_END);
	mapped.bytes = mmap(NULL, mapped.size, PROT_READ, MAP_SHARED, fd, 0);
	ASSERT(mapped.bytes != MAP_FAILED);
}

static void
late_ends(struct env *env, struct late *l)
{
	struct sim *s = env_host(env);

	if (l->due)
		l->error = carry_out(s, &l->rq);
	if (l->batch != NULL)
		sim_ended(env, l->batch, l->id, l->rq.op, l->error);
	else
		land(s, l);
	free(l);
}

void
env_sim_run(struct env *env, const bool *done)
{
	struct sim *s = env_host(env);
	struct late *l;
	uint64_t next;

	for (;;) {
		s->again = false;
		env_run(env);
		if (s->again)
			continue;
		l = TAILQ_FIRST(&s->late);
		if (done != NULL && *done && l == NULL)
			return;
		next = env_deadline(env);
		if (l == NULL && next == UINT64_MAX)
			return;
		if (l != NULL && l->at <= next) {
			s->now = MAX(s->now, l->at);
			TAILQ_REMOVE(&s->late, l, entry);
			late_ends(env, l);
		} else
			s->now = MAX(s->now, next);
	}
}
