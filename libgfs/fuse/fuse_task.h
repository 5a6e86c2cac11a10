/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The mount's record of a calling task.  See fuse_task.c. */

#ifndef GFS_FUSE_TASK_H
#define GFS_FUSE_TASK_H

#include "fuse_host.h"
#include "libgfs/ops/namei.h"

enum {
	TASK_POLL_US = 250,
	TASK_FORGET_US = 5000000	/* after a task's last request */
};

/* A name in the kernel's tree. */
struct fuse_name {
	uint64_t	 parent;	/* a node id */
	uint64_t	 hash;		/* of the parent and the text */
};

/* The reply to a LOOKUP. */
struct answer {
	struct fuse_name name;
	struct namei_seen seen;
	uint64_t	 given;		/* us */
	uint64_t	 stamp;		/* dentry_lease.7: when it held */
	uint32_t	 epoch;		/* of the directory */
	bool		 is_dir;
	bool		 checked;	/* a GETATTR has followed */
	bool		 ended_retry;	/* fuse_names.8 */
};

enum attempt {
	ATTEMPT_FIRST,
	ATTEMPT_REFUSED,	/* the retry has not reached the names */
	ATTEMPT_SECOND
};

struct fuse_task {
	LIST_ENTRY(fuse_task) entry;
	uint32_t	 id;
	uint64_t	 used;		/* us: the last task_get() */
	uint64_t	 applied;	/* fuse_mode.3: up to this reply */

	/* For task_identify(). */
	uint64_t	 known_until;	/* us */
	uint32_t	 process;	/* 0: unknown */
	bool		 is_nfsd;

	/* The kernel's retry after ESTALE. */
	enum attempt	 attempt;
	unsigned	 credit;	/* requests, for fuse_retry.c */
	struct fuse_name names[2];	/* of the refused call */
	bool		 repeats;	/* fuse_names.3: names[1] */
	bool		 overdue;	/* its keeper has timed out */
	uint8_t		 lookups;	/* since its keeper began */
	uint64_t	 offered;	/* fuse_names.6: a node id, or 0 */
	struct keeper	*keeper;	/* fuse_names.5; or NULL */

	/* The last answers, for fuse_names.c. */
	uint64_t	 active;	/* us: its last request for a name */
	uint64_t	 check_stamp;	/* at its last GETATTR of a directory */
	uint64_t	 count;		/* of all answers */
	uint64_t	 closed;	/* so many are of finished attempts */
	unsigned	 size;
	struct answer	 ring[];
};

/* NULL if the task has no record. */
struct fuse_task *task_find(uint32_t id);
/* Adds a missing record.  NULL if there is no memory. */
struct fuse_task *task_get(struct fuse_host *, uint32_t id);
/* Returns a record whose process and is_nfsd are current; never NULL. */
const struct fuse_task *task_identify(struct fuse_host *, uint32_t id);
/* Is a request of the task in progress for this node, or with 0 for any? */
bool	 task_has_request(const struct fuse_host *, uint32_t id, uint64_t node);

/* For task_poll(); the argument is the host. */
task_read_fn task_read_proc;

static inline enum task_state
fuse_poll_task(struct fuse_host *h, struct task_watch *w)
{
	return task_poll(w, env_now(h->env), task_read_proc, h);
}

#endif /* GFS_FUSE_TASK_H */
