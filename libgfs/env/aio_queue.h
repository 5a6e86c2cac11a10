/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Reads and writes of a block device through Linux AIO.  See aio_queue.c. */

#ifndef GFS_AIO_QUEUE_H
#define GFS_AIO_QUEUE_H

#include <time.h>

#include "env.h"
#include "ipc/writes.h"

/* One request of env_host.c to the disk. */
struct req {
	STAILQ_ENTRY(req) entry;
	struct iobatch	*batch;
	int		 fd;
	enum io_op	 op;
	uint64_t	 off;
	void		*buf;
	size_t		 len;
	int		 error;
	const struct iovec *iov;	/* H7: a message of len pieces */
};
STAILQ_HEAD(reqq, req);

/* The state that each thread checks before it starts a write. */
struct write_guard {
	struct writes *_Atomic writes;	/* the record for fencing, or NULL */
	_Atomic int	 barred;	/* a descriptor without permit, or -1 */
};

static inline uint64_t
clock_us(clockid_t id)
{
	struct timespec ts;

	clock_gettime(id, &ts);
	return (uint64_t)ts.tv_sec * 1000000 + (uint64_t)ts.tv_nsec / 1000;
}

struct aio_queue;

/* error is 0, the device's errno, or EAGAIN: retry through a helper thread. */
typedef void (*aio_queue_fn)(void *arg, struct req *, int error);

/* Does the device's driver honour RWF_NOWAIT?  Needs /sys. */
bool	 aio_queue_never_blocks(int fd);
/*
 * Completions signal the eventfd efd.  nowait: the calling thread may submit.
 * NULL if AIO is not available.
 */
struct aio_queue *aio_queue_new(int efd, bool nowait, struct write_guard *,
	    aio_queue_fn, void *arg);
/* Drops the queued requests and waits for the others, without calling back. */
void	 aio_queue_stop(struct aio_queue *);
void	 aio_queue_free(struct aio_queue *);	/* both accept NULL */
/* Queues a read or a write for aio_queue_submit(). */
void	 aio_queue_add(struct aio_queue *, struct req *);
void	 aio_queue_submit(struct aio_queue *);
/* Calls back for each completed request.  True if requests await submission. */
bool	 aio_queue_reap(struct aio_queue *);
/* When the oldest request in flight was submitted, or UINT64_MAX. */
uint64_t aio_queue_oldest(const struct aio_queue *);

#endif /* GFS_AIO_QUEUE_H */
