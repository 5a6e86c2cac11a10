/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The state shared by mmap_lease.c and mmap_lease_*.c. */

#ifndef GFS_MMAP_LEASE_INT_H
#define GFS_MMAP_LEASE_INT_H

#include "libgfs/common/fs.h"
#include "mmap_lease.h"
#include "size_watch.h"

TAILQ_HEAD(spans, span);

/*
 * The sizes that the kernel may have cached: a list, and a range for older
 * ones.
 */
struct ends {
	uint64_t	 list[8];
	unsigned	 n;
	uint64_t	 from, to;	/* empty if from > to */
};

struct appends {
	uint64_t	 arrived, answered;	/* requests */
	bool		 unfinished;	/* the last call may continue */
	uint64_t	 next;		/* offset of its next part */
	struct task_watch sender;	/* since the last reply */
	uint64_t	 locked_at;	/* us */
	unsigned	 raises; /* uses of mmap_lease_append.3 */
	bool		 yielding;	/* the yield fiber runs */
};

/* mmap_lease.13: the task of the last short fill. */
struct reader {
	bool		 awaited;
	struct task_watch watch;
	uint64_t	 fills;		/* noted since the pages were dropped */
};

/* mmap_lease_lower.c */
struct lowering {
	uint64_t	 most;		/* bounds the cached size */
	uint64_t	 changed_at;	/* us: the last reply of rule 3 */
	uint64_t	 give_up_at;	/* us, or 0 */
	struct span	 written;	/* mmap_lease_lower.9; or end is 0 */
	bool		 running;	/* the fiber */
	bool		 wanted;	/* a call waits for it */
	bool		 holding;	/* an attempt runs */
	bool		 withheld;	/* fills wait after its stat(2) */
	bool		 unfinished;	/* mmap_lease_lower.8 */
	bool		 resizes;	/* the last call of rule 3 does */
	bool		 unanswered;	/* its task still sleeps */
	bool		 orphaned;	/* fd has ended with its prober */
	int		 fd;
	uint64_t	 raised;	/* the size to read back, or 0 */
	unsigned	 releases;	/* of the waiting fills: rule 6 */
	unsigned	 stats;		/* calls with sync in flight */
	unsigned	 resizers;	/* changes that wait for them */
};

/* mmap_lease_cached.c */
struct cached {
	bool		 arrived;	/* a write, until it is finished */
	bool		 running;	/* it has passed the gates */
	struct span	 range;		/* its pages, or empty */
	struct span	 tail;		/* mmap_lease_cached.2; or empty */
	uint64_t	 fills;		/* since the last write */
	uint64_t	 marks[16];	/* a bit for each of their pages */
	uint32_t	 filler;	/* the task of all of them, or 0 */
};

struct mmap_lease {
	struct size_watch	 watch;		/* first: callbacks cast it */
	struct env	*env;
	struct ginode	*ip;
	const struct mmap_lease_kernel *kernel;
	void		*arg;
	uint64_t	 id;
	unsigned	 writers;
	unsigned	 mappers, cachers;	/* among the writers */
	struct waitq	 wq;
	struct spans	 fills, gates;
	bool		 filled;	/* the kernel may have pages */
	bool		 lost;		/* a page has failed its writeback */
	uint64_t	 valid_end;	/* no page from here on is valid */
	uint64_t	 revived_end;	/* the same, since a drop began */
	uint64_t	 hold_until;	/* us: mmap_lease.9 */
	struct span	 refill;	/* mmap_lease.12: pages still to come */
	uint64_t	 refill_until;	/* us: its time limit */
	struct reader	 reader;
	bool		 recalling;

	/* One fiber at a time may drop pages. */
	bool		 taken;
	bool		 write_passed;	/* a cached write was let through */
	bool		 next_due;	/* no request since the last pass */
	struct span	 dropping;	/* being invalidated, or empty */
	uint64_t	 drops;		/* number of invalidations */
	uint64_t	 grace;		/* us: the stall timeout */
	unsigned	 passed;	/* fills let through; mmap_lease.4 */
	unsigned	 writing;	/* writebacks, truncations in flight */
	uint64_t	 written;	/* count of their starts and ends */
	bool		 draining;	/* mmap_lease.5: awaiting copies */
	uint64_t	 barriers, barrier_passed;

	/* mmap_lease_size.c */
	struct ends	 ends;
	unsigned	 writes;	/* write(2) requests in flight */
	unsigned	 raising;	/* calls of grow in flight */
	uint64_t	 reported;	/* least size replied during them */
	uint64_t	 doubted;	/* size to raise again, or 0 */
	uint64_t	 expected;	/* mmap_lease_size.6 */
	bool		 readable;	/* an open has allowed reading */
	bool		 answering, repairing;	/* these fibers run */
	struct stat	 last;		/* for mmap_lease_size() */

	struct appends	 appends;
	struct lowering	 lower;
	struct cached	 cached;
};

static inline enum task_state
lease_poll_task(const struct mmap_lease *p, struct task_watch *w)
{
	return task_poll(w, env_now(p->env), p->kernel->task, p->arg);
}

/*
 * mmap_lease.c: runs fn(p) in a fiber, which must call mmap_lease_done() last.
 * False if out of memory.
 */
bool	 mmap_lease_spawn(struct mmap_lease *, void (*fn)(void *),
	    const char *name);
void	 mmap_lease_done(struct mmap_lease *);
/* mmap_lease.1: takes the glock for pages, and reads.  0 or an errno. */
int	 mmap_lease_lend(struct mmap_lease *, void *buf, size_t len,
	    uint64_t off, size_t *got);
/* Rounds the range out to whole pages. */
struct span span_of(const struct mmap_lease *, uint64_t off, uint64_t len);
bool	 spans_overlap(const struct span *, const struct span *);
bool	 spans_overlap_any(const struct spans *, const struct span *,
	    bool waiting_too);
/* mmap_lease.11 */
bool	 lease_awaits_thaw(const struct mmap_lease *);
/* A fill or cached write waits at the gates, and for a thaw.  0 or an errno. */
int	 lease_admit(struct mmap_lease *, struct span *, bool writes);
/* mmap_lease_cached.2: these pages are valid, or will be with the reply. */
void	 lease_note_valid(struct mmap_lease *, const struct span *);
/* mmap_lease.9: a write has made these pages valid. */
void	 lease_hold_written(struct mmap_lease *, const struct span *);

/* mmap_lease_drop.c */
/*
 * Closes the gate and drops its pages.  The caller must open the gate, even
 * after an error.  locked: the caller holds the kernel's inode lock, so another
 * drop may be waiting for the caller.
 */
int	 lease_close_gate(struct mmap_lease *, struct span *gate, bool locked);
void	 lease_open_gate(struct mmap_lease *, struct span *gate);
/* Drops all pages, and ends their hold on the glock.  0 or an errno. */
int	 lease_drop_file(struct mmap_lease *, bool locked);
/* mmap_lease.4, mmap_lease.10: no progress since the call that set *seen? */
bool	 lease_is_stalled(const struct mmap_lease *, uint64_t *seen);
/* mmap_lease.3: the gate's first range from off on with no waiting fill. */
struct span lease_next_gap(const struct mmap_lease *, const struct span *gate,
	    uint64_t off);
/* mmap_lease.5: waits for the copies that the kernel has sent. */
void	 lease_await_copies(struct mmap_lease *);

/* mmap_lease_cached.c */
int	 cached_write(struct mmap_lease *, struct mmap_lease_write *);
/* Call right before the reply to a fill. */
void	 cached_note_fill(struct mmap_lease *, const struct span *,
	    uint32_t task);

/* mmap_lease_size.c */
void	 size_init(struct mmap_lease *);
/* Records that the kernel may have cached this size. */
void	 size_reported(struct mmap_lease *, uint64_t size);
/* Raises the cached size to at least size.  0 or an errno. */
int	 size_raise(struct mmap_lease *, uint64_t size, bool drop_replies);
/* Takes the inode's glock once, and raises the cached size.  0 or an errno. */
int	 size_refresh(struct mmap_lease *);
int	 size_before_fill(struct mmap_lease *);
/* Call after reading the attributes.  True if it has blocked. */
bool	 size_before_reply(struct mmap_lease *);
/* A call under the kernel's inode lock starts to change the file up to end. */
void	 size_change_begins(struct mmap_lease *, uint64_t end);
/* That call has succeeded up to end, in the kernel's offsets. */
void	 size_change_ends(struct mmap_lease *, uint64_t end, bool append);
/* Raises the cached size if the file is longer than that call will make it. */
void	 size_push_rest(struct mmap_lease *);

/* mmap_lease_lower.c */
/* The largest size that the kernel may have cached. */
uint64_t size_most(const struct mmap_lease *);
/* Reads lower.raised back in the background, if that check is due. */
void	 lower_check_raise(struct mmap_lease *);
/* Must a fill wait?  Call with the glock. */
bool	 lower_is_due(const struct mmap_lease *);
/* mmap_lease_lower.9: may this fill go on nevertheless? */
bool	 lower_lets_pass(const struct mmap_lease *, const struct span *fill);
/* Waits until the caller may try again.  fill may be NULL.  0 or an errno. */
int	 lower_await(struct mmap_lease *, const struct span *fill);
/* mmap_lease_lower.2: call before a change of the size that has no gate. */
void	 lower_begin_resize(struct mmap_lease *);
/* mmap_lease_lower.8: after that change; on proof of its end; in a recall. */
void	 lower_keep_glock(struct mmap_lease *);
void	 lower_end_resize(struct mmap_lease *);
void	 lower_await_resize(struct mmap_lease *);

/* mmap_lease_append.c */
void	 append_init(struct mmap_lease *);
/* gfs_setattr() between the appends of other nodes.  The lease may be NULL. */
int	 truncate_between_appends(struct ginode *, struct mmap_lease *,
	    const struct stat *, unsigned mask);
int	 append_begin(struct mmap_lease *, const struct mmap_lease_write *);
void	 append_end(struct mmap_lease *, const struct mmap_lease_write *);

#endif /* GFS_MMAP_LEASE_INT_H */
