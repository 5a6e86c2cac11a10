/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * One run of a fence agent: a program with "key=value" lines on its standard
 * input, an exit status, and text for humans.  Nothing here waits: the end,
 * the output and the time limit come through the loop.  When a run is over, or
 * this process is, nothing that the program started is left.
 */

#ifndef FENCE_RUN_H
#define FENCE_RUN_H

#include "base/loop.h"

#define RUN_TAIL	1024		/* bytes of output that are kept, if not told */
#define RUN_STILL_MS	3000
#define RUN_GRACE_US	1000000		/* between SIGTERM and SIGKILL */

struct run;

struct run_what {
	const char *const *argv; /* a path, and its arguments */
	const void *input;	/* on standard input; copied, zeroed after use */
	size_t	 len;
	uint64_t timeout_us;
	size_t	 keep;		/* bytes of output; 0: RUN_TAIL */
	bool	 apart;		/* standard error is not output */
	bool	 group;		/* in a control group, where there are any */
	bool	 held;		/* its input does not end, nor its time begin,
				   before run_go() */
	bool	 urgent;	/* others on a busy machine get less than it does */
	bool	 leaves_reads;	/* its children may be stuck on a disk, and
				   harmless: its exit ends the run */
	bool	 detaches;	/* it is a mailer: its children outlive its
				   success */
	const char *user;	/* whom it runs as; NULL, "": as we are */
};

struct run_result {
	bool	 timeout;	/* stopped by us: never a success */
	bool	 signaled;
	int	 code;		/* exit status, or number of the signal */
	bool	 quiet;		/* it printed nothing */
	char	 last[256];	/* last line of output, cleaned; may be "".  If that
				   is apart, of standard error */
	const char *out;	/* the end of it as it came, until run_free() */
	size_t	 outlen;
	bool	 cut;		/* there was more before that */
};

/*
 * Finds an agent: an absolute path, or a name in the folders of agents.  It
 * must be a regular executable file of root that nobody else can write.
 * Returns false, with the reason in why.
 */
bool	 run_find(const char *agent, char *path, size_t size, char *why,
	    size_t whysize);
/*
 * done is called once, later, and may free the run.  NULL with errno when it cannot
 * be started.
 */
struct run *run_start(struct loop *, const struct run_what *, void (*done)(
	    void *arg, const struct run_result *), void *arg);
/* The same, in short. */
struct run *run_new(struct loop *, const char *const *argv, const void *input,
	    size_t len, uint64_t timeout_us, void (*done)(void *arg,
	    const struct run_result *), void *arg);
/*
 * Who is held reads that after what it has, and its end is told to this caller.  False:
 * there is no memory, or it has ended; nothing has changed.
 */
bool	 run_give(struct run *, const void *input, size_t len,
	    void (*done)(void *arg, const struct run_result *), void *arg);
/* Calls fn with all further output as it arrives; fn must not free the run. */
void	 run_listen(struct run *, void (*fn)(void *arg, const char *data,
	    size_t len), void *arg);
/* Who was held has all of its input now, and that much time. */
void	 run_go(struct run *, uint64_t timeout_us);
/* Ends it as its time limit does: SIGTERM, then SIGKILL; done is called. */
void	 run_stop(struct run *);
/* Ends it at once when it still runs (done is not called). NULL is fine. */
void	 run_free(struct run *);
/*
 * Kills what agents have left to us, and forgets whoever has ended: every child
 * of this process but those that `ours` knows by run_is().
 */
void	 run_end_strays(bool (*ours)(pid_t));
bool	 run_is(const struct run *, pid_t);
/*
 * Who calls this once promises to do so every second.  When it stands still, since
 * it hangs, all that it has started is ended after RUN_STILL_MS: nobody knows any
 * more what became of it.
 */
void	 run_alive(void);

#endif /* FENCE_RUN_H */
