/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Tells whether a task is past a point in the kernel.  See task_watch.c. */

#ifndef GFS_TASK_WATCH_H
#define GFS_TASK_WATCH_H

#include <stdbool.h>
#include <stdint.h>

enum task_state {
	TASK_UNSEEN,	/* not visible in /proc */
	TASK_RUNNABLE,
	TASK_BUSY,	/* uninterruptible */
	TASK_ASLEEP,	/* sleeping, or exited */
	TASK_COMPUTES	/* has used more processor time than the step needs */
};

/* The step that a task still takes in the kernel, without telling the mount. */
enum task_step {
	STEP_COPY,	/* mmap_lease.13: it copies the last page */
	STEP_REFILL,	/* the same, while the cached size is too large */
	STEP_REFILL_WRITTEN,	/* the same, and the file is open for writing */
	STEP_AWAIT_PAGE,	/* mmap_lease.12: it waits for its page */
	STEP_SET_SIZE,	/* mmap_lease_lower.3: it applies a reply's size */
	STEP_SET_MODE,	/* fuse_mode.3: it applies a reply's mode */
	STEP_CREATE,	/* the same, after it has allocated the inode */
	STEP_APPEND,	/* mmap_lease_append.2: it sends the next part */
	STEP_CLOSE,	/* plock_close.1: it queues RELEASE */
	STEP_RETRY	/* fuse_names.5: it sends its retry's next request */
};

struct task_watch {
	uint32_t	 task;
	enum task_step	 step;
	uint64_t	 since;		/* us: the reply before that step */
	uint64_t	 ran;		/* us: its first CPU time seen, or 0 */
};

/* Sets *ran to the task's CPU time in us, if that is known. */
typedef enum task_state task_read_fn(void *arg, uint32_t task, uint64_t *ran);

/* Returns TASK_RUNNABLE for as long as the caller should wait. */
enum task_state task_poll(struct task_watch *, uint64_t now, task_read_fn *,
	    void *arg);

#endif /* GFS_TASK_WATCH_H */
