/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Fencing through shared disks.  A node is asked on the disks to stop writing,
 * and acknowledges or refuses there.  Each node has a slot on each of one to
 * three disks, which only it writes, with the same contents on all: its
 * incarnation, its requests to other nodes, and its answers.  This code is
 * pure, and the simulator runs it.
 *
 * struct diskfence is the state of the qdevice process, as sender and as
 * victim.  struct diskfence_record is the state of the parent, which alone
 * knows what has exited.
 *
 * diskfence.1  A request succeeds only when the victim's slot acknowledges its
 *     random nonce, or reports the end of the very incarnation that it names;
 *     never by a timeout, an error or an empty slot.
 * diskfence.2  Only the parent issues an acknowledgement, when all processes of
 *     that and earlier incarnations have exited and none of their writes can
 *     reach a disk.  It records its verdict when an incarnation ends, because
 *     that cannot be determined later.
 * diskfence.3  An answer stays true once it is true, so a late or torn write of
 *     a slot says nothing wrong.  A node that finds other contents in its slot
 *     rewrites it.
 * diskfence.4  Ignoring a request is always safe.  A node ignores a request
 *     older than its latest primary view, since it has rejoined.  With two_node
 *     both sides of a split may have views of one epoch; then the request of
 *     the lower node id wins.  A new process waits briefly to learn its
 *     engine's epoch.
 * diskfence.5  A machine answers only for incarnations that ran on it: another
 *     machine with the same node id may be alive.  For incarnations before this
 *     parent it answers once they have ended, that is from its first engine on.
 *     Their doubtful writes stay doubtful until a reboot.
 * diskfence.6  A request names one incarnation, so an old request never stops a
 *     new one.  A request for any incarnation takes the one in the victim's
 *     slot, and is refused if a later one exists.
 * diskfence.7  The verdict on the last ended incarnation stays in the slot, so
 *     a node that has stopped need not run to answer.
 * diskfence.8  A request is sent when a majority of the disks has returned it,
 *     so every reader of a majority finds it.  One disk is enough to obey a
 *     request, and for an answer (diskfence.3).
 *
 * clusterd-protocol(7), section 6.13.
 */

#ifndef DISKFENCE_H
#define DISKFENCE_H

#include "config/conf.h"

#define DISKFENCE_NODES		255
#define DISKFENCE_DISKS		CONF_FENCE_DISKS
#define DISKFENCE_REQUESTS	64	/* enough for all other nodes */
#define DISKFENCE_ANSWERS	64
#define DISKFENCE_SLOT_MAX	2560			/* bytes */
#define DISKFENCE_POLL_US	UINT64_C(100000)	/* awaiting an answer */
#define DISKFENCE_WATCH_US	UINT64_C(250000)
#define DISKFENCE_NEW_US	UINT64_C(1000000) /* diskfence.4 */
#define DISKFENCE_HANGS_US	UINT64_C(2000000) /* a slower disk hangs */

struct diskfence_request {
	uint16_t	 node;		/* the victim */
	uint64_t	 inc;		/* its incarnation; 0: any */
	bool		 newest;	/* no later one may exist */
	uint64_t	 nonce;
	uint64_t	 epoch;		/* of the sender's primary view */
	uint16_t	 from;		/* the sender; set by the victim */
};

/* These numbers are stored on disk.  An unknown one is a refusal. */
enum diskfence_verdict {
	DISKFENCE_SAFE = 0,		/* nothing can write any more */
	DISKFENCE_UNKNOWN,		/* diskfence.5 */
	DISKFENCE_LATER,		/* diskfence.6 */
	DISKFENCE_WRITES,		/* a write may be in flight */
	DISKFENCE_CACHED,		/* a volume used the page cache */
	DISKFENCE_UNTRACKED		/* a mount or program was not tracked */
};

struct diskfence_answer {
	uint64_t	 nonce;
	uint8_t		 verdict;		/* enum diskfence_verdict */
};

/* All zeros is an empty slot. */
struct diskfence_slot {
	uint64_t	 inc;		/* the node's current or last one */
	uint64_t	 over;		/* the last that has ended, or 0 */
	uint8_t		 verdict;		/* the verdict on that one */
	unsigned	 norders, nanswers;
	struct diskfence_request order[DISKFENCE_REQUESTS];
	struct diskfence_answer answer[DISKFENCE_ANSWERS]; /* oldest first */
};

void	 diskfence_put_slot(const struct diskfence_slot *, struct wbuf *);
/* Returns false, and an empty slot, if the bytes are malformed. */
bool	 diskfence_get_slot(struct diskfence_slot *, const void *, size_t);

/* The qdevice process's side. */

enum diskfence_step {
	DISKFENCE_FREE = 0,
	DISKFENCE_QUEUED,	/* not on a majority yet */
	DISKFENCE_SENT,		/* sent; awaits the answer */
	DISKFENCE_DONE,
	DISKFENCE_FAILED
};

/* A request of this node's engine. */
struct diskfence_job {
	enum diskfence_step step;
	uint32_t	 req;
	struct diskfence_request order;
	unsigned	 disks;		/* a bit for each disk that has it */
	uint64_t	 until;		/* us */
	char		 why[256];	/* DISKFENCE_FAILED */
};

struct diskfence_disk {
	bool		 known;		/* the disk has been read */
	struct diskfence_slot slot;		/* our slot, as last read */
	uint64_t	 inc[DISKFENCE_NODES + 1];	/* of each node */
	bool		 there[DISKFENCE_NODES + 1];	/* and it runs */
	bool		 busy;		/* a poll is in progress */
	uint64_t	 began;		/* us: its start */
	bool		 wrote;		/* it writes put */
	struct diskfence_slot put;
	uint64_t	 due;				/* us: the next poll */
	char		 trouble[CONF_PATH_LEN + 192];	/* of the last poll */
};

struct diskfence {
	uint16_t	 self;
	bool		 watch;		/* poll for requests to us */
	uint64_t	 inc;		/* ours */
	uint64_t	 over;		/* the last that has ended */
	uint8_t		 verdict;		/* the verdict on that one */
	uint64_t	 epoch;		/* of our newest primary view */
	uint64_t	 hears;		/* us: requests count from then on */
	struct diskfence_job job[DISKFENCE_REQUESTS];
	unsigned	 nanswers;
	struct diskfence_answer answer[DISKFENCE_ANSWERS];
	/* Requests to us, the newest last. */
	unsigned	 nheard, untold; /* the parent lacks the last ones */
	struct diskfence_request heard[DISKFENCE_REQUESTS];
	unsigned	 ndisks;
	struct diskfence_disk disk[DISKFENCE_DISKS];
};

void	 diskfence_init(struct diskfence *, uint16_t self, unsigned ndisks,
	    bool watch, uint64_t now);

/* Starts a request of the engine; false if too many are pending. */
bool	 diskfence_request(struct diskfence *, uint32_t req,
	    const struct diskfence_request *, uint64_t now,
	    uint64_t timeout_us);
void	 diskfence_cancel(struct diskfence *, uint32_t req);
/* The engine has exited: drops its requests. */
void	 diskfence_engine_lost(struct diskfence *);
/*
 * Sets the epoch of the engine's latest primary view, or 0.  An engine sends
 * this to a new qdevice process at once.
 */
void	 diskfence_epoch(struct diskfence *, uint64_t epoch);
/* The parent has started an engine. */
void	 diskfence_begin(struct diskfence *, uint64_t inc, uint64_t now);
/* That engine has exited, with all its mounts and lock holders. */
void	 diskfence_over(struct diskfence *, uint64_t inc, uint8_t verdict,
	    uint64_t now);
/* Whether our slot is up to date on all working disks. */
bool	 diskfence_idle(const struct diskfence *);
/* The parent's answer to a request. */
void	 diskfence_answer(struct diskfence *, const struct diskfence_answer *,
	    uint64_t now);

/*
 * Polls the disks, by index.  From diskfence_due() on, diskfence_poll() is true
 * for each disk to poll.  The caller writes our slot if *writes, reads the
 * slots of all nodes including ours, and passes each to diskfence_seen(), a
 * malformed one as empty.  diskfence_polled() ends the poll, with an error text
 * or NULL.  A poll may take any time, and blocks nothing else.
 */
uint64_t diskfence_due(const struct diskfence *);	/* us, or UINT64_MAX */
bool	 diskfence_poll(struct diskfence *, unsigned disk, uint64_t now,
	    struct diskfence_slot *, bool *writes);
void	 diskfence_seen(struct diskfence *, unsigned disk, uint16_t node,
	    const struct diskfence_slot *);
void	 diskfence_polled(struct diskfence *, unsigned disk, uint64_t now,
	    const char *trouble);

/* Whether a poll of the disk is overdue. */
bool	 diskfence_hangs(const struct diskfence *, unsigned disk, uint64_t now);
/* Whether requests can be sent now; if not, why has the reason. */
bool	 diskfence_works(const struct diskfence *, uint64_t now, char *why,
	    size_t size);
/* Whether the node's slot shows a running incarnation. */
bool	 diskfence_present(const struct diskfence *, uint16_t node);

/* Return each result once; call them after every event until they are false. */
bool	 diskfence_result(struct diskfence *, uint64_t now,
	    struct diskfence_job *);
/* A request that must go to the parent. */
bool	 diskfence_incoming(struct diskfence *, struct diskfence_request *);

/* The parent's side. */

#define DISKFENCE_INCS	64

struct diskfence_inc {
	uint64_t	 inc;
	uint8_t		 verdict; /* the verdict on it and all before */
};

struct diskfence_wait {
	struct diskfence_request order;
	bool		 told;		/* it has been answered */
};

struct diskfence_record {
	uint8_t		 before;	/* the verdict on all that ended */
	bool		 begun;		/* an engine has started */
	bool		 over;		/* the newest has ended */
	unsigned	 n;
	struct diskfence_inc inc[DISKFENCE_INCS];	/* newest last */
	unsigned	 nwaits;
	struct diskfence_wait wait[DISKFENCE_REQUESTS];
};

/*
 * Adds an earlier incarnation of this machine, oldest first, before the first
 * engine.  booted: the machine has rebooted since; otherwise the verdict now
 * applies.
 */
void	 diskfence_former(struct diskfence_record *, uint64_t inc, bool booted,
	    enum diskfence_verdict now);
/*
 * An engine starts, after all earlier ones have ended.  The struct starts
 * zeroed.
 */
void	 diskfence_inc(struct diskfence_record *, uint64_t inc);
/*
 * The engine, its mounts and its lock holders have exited.  The verdict is
 * DISKFENCE_SAFE if none of their writes can reach a disk.  Any other verdict
 * also applies to all later incarnations, until a reboot.
 */
void	 diskfence_inc_ended(struct diskfence_record *, enum diskfence_verdict);
/* Takes a request; returns true if the running engine must stop now. */
bool	 diskfence_requested(struct diskfence_record *,
	    const struct diskfence_request *);
/*
 * Returns the next answer; call it after each of the above until it is false.
 */
bool	 diskfence_ended(struct diskfence_record *, struct diskfence_answer *);

#endif /* DISKFENCE_H */
