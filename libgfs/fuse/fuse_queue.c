/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decides when a FUSE request gets a fiber.  Any request may wait indefinitely
 * for another node, so requests never compete for a shared pool of fibers.  But
 * one thread can have tens of thousands of asynchronous reads and writes in
 * flight, too many for a fiber each.  A lane holds one thread's reads, writes
 * or page fills for one file, or all writebacks of one file.
 *
 * fuse_queue.1  A request that is alone in its lane, or has no lane, starts at
 *     once.  So every synchronous call has a fiber, and its caller can be
 *     killed.
 * fuse_queue.2  A lane runs LANE_WIDTH requests at a time, or only one if
 *     LANE_CROWD requests run in total.  The others are queued, and take over
 *     the fibers in order of arrival.
 * fuse_queue.3  Fills are never queued, because invalidation waits for their
 *     locked pages.  In a full lane the oldest fill fails instead.  Its thread
 *     has sent later requests, so that fill is read-ahead, and the kernel
 *     retries when it needs the page.  This also frees the kernel's 65535 slots
 *     for background requests, which writeback needs.
 * fuse_queue.4  The load is the memory used by the requests that arrived since
 *     the last fuse_queue_write_off().  fuse_host.c uses it to keep pace with
 *     the disk.
 */

#include <linux/fuse.h>

#include "fuse_queue.h"

enum {
	/*
	 * At its limit the kernel can deliver one read-ahead after a later
	 * request.
	 */
	FILLS_MIN = 2
};

struct lane {
	RB_ENTRY(lane) entry;
	uint64_t node;
	uint32_t task;
	enum job_kind kind;
	unsigned running;
	TAILQ_HEAD(, fuse_job) jobs; /* queued jobs; for fills, running jobs */
};

static int
lane_cmp(const struct lane *a, const struct lane *b)
{
	if (a->node != b->node)
		return a->node < b->node ? -1 : 1;
	if (a->task != b->task)
		return a->task < b->task ? -1 : 1;
	return (a->kind > b->kind) - (a->kind < b->kind);
}

RB_GENERATE_INTERNAL(lanes, lane, entry, lane_cmp, UNUSED static)

/* Sets the key of the request's lane.  Returns the size of a data reply. */
static size_t
classify_request(struct lane *key, const void *msg, size_t len)
{
	struct {
		struct fuse_in_header h;
		union {
			struct fuse_read_in read;
			struct fuse_write_in write;
		};
	} in = { 0 };

	memcpy(&in, msg, MIN(len, sizeof(in)));
	key->node = in.h.nodeid;
	key->task = in.h.pid;
	switch (in.h.opcode) {
	case FUSE_READ:
		key->kind = (in.read.read_flags & FUSE_READ_LOCKOWNER) != 0 ?
		    JOB_READ :
		    JOB_FILL;
		return in.read.size;
	case FUSE_WRITE:
		key->kind = JOB_WRITE;
		if ((in.write.write_flags & FUSE_WRITE_CACHE) != 0) {
			key->kind = JOB_WRITE_BACK;
			key->task = 0;
		}
		break;
	case FUSE_FORGET:
	case FUSE_BATCH_FORGET:
	case FUSE_INTERRUPT:
	case FUSE_FLUSH:
	case FUSE_RELEASE:
	case FUSE_SETLK:
	case FUSE_SETLKW:
		key->kind = JOB_FREEING;
		break;
	default:
		key->kind = JOB_OTHER;
		break;
	}
	return 0;
}

/* NULL: the request has no lane, or there is no memory for one. */
static struct lane *
lane_get(struct fuse_queue *q, struct lane *key)
{
	struct lane *l;

	/*
	 * All threads outside our PID namespace are task 0: see fuse_queue.3.
	 */
	if (key->kind == JOB_OTHER || key->kind == JOB_FREEING ||
	    (key->kind == JOB_FILL && key->task == 0))
		return NULL;
	l = RB_FIND(lanes, &q->lanes, key);
	if (l == NULL && (l = malloc(sizeof(*l))) != NULL) {
		*l = *key;
		TAILQ_INIT(&l->jobs);
		RB_INSERT(lanes, &q->lanes, l);
	}
	return l;
}

static unsigned
lane_width(const struct fuse_queue *q, const struct lane *l)
{
	if (q->running < LANE_CROWD)
		return LANE_WIDTH;
	return l->kind == JOB_FILL ? FILLS_MIN : 1;
}

static struct fuse_job *
take_first(struct lane *l)
{
	struct fuse_job *job = TAILQ_FIRST(&l->jobs);

	if (job != NULL)
		TAILQ_REMOVE(&l->jobs, job, entry);
	return job;
}

struct fuse_job *
fuse_queue_add(struct fuse_queue *q, struct fuse_job *job, const void *msg,
    size_t len)
{
	struct lane key = { 0 };
	size_t reply = classify_request(&key, msg, len);
	struct lane *l = lane_get(q, &key);
	bool begins =
	    l == NULL || l->kind == JOB_FILL || l->running < lane_width(q, l);

	*job = (struct fuse_job){ .lane = l,
		.kind = key.kind,
		.cost = len + (begins ? FIBER_COST + reply : 0),
		.epoch = q->epoch };
	q->load += job->cost;
	q->running += begins;
	if (l == NULL)
		return job;
	TAILQ_INSERT_TAIL(&l->jobs, job, entry);
	if (!begins)
		return NULL;
	l->running++;
	return l->kind == JOB_FILL ? job : take_first(l);
}

struct fuse_job *
fuse_queue_surplus(struct fuse_queue *q, const struct fuse_job *job)
{
	struct lane *l = job->lane;
	struct fuse_job *oldest;

	if (l == NULL || l->kind != JOB_FILL || l->running <= lane_width(q, l))
		return NULL;
	oldest = take_first(l);
	oldest->lane = NULL;
	oldest->surplus = true;
	l->running--;
	return oldest;
}

struct fuse_job *
fuse_queue_done(struct fuse_queue *q, struct fuse_job *job)
{
	struct lane *l = job->lane;

	if (job->epoch == q->epoch)
		q->load -= job->cost;
	if (l != NULL && l->kind == JOB_FILL)
		TAILQ_REMOVE(&l->jobs, job, entry);
	else if (l != NULL && !TAILQ_EMPTY(&l->jobs))
		return take_first(l);
	q->running--;
	if (l != NULL && --l->running == 0) {
		RB_REMOVE(lanes, &q->lanes, l);
		free(l);
	}
	return NULL;
}

void
fuse_queue_write_off(struct fuse_queue *q)
{
	q->epoch++;
	q->load = 0;
}
