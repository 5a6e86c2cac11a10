/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Stores fences and this node's events on disk, in a process of its own so that
 * no other waits for the writes.  Only the core interprets entries.
 */

#ifndef HISTORY_H
#define HISTORY_H

#include "process/proc.h"

#define HISTORY_FILE_SLOTS	1024	/* of a file, at most */
#define HISTORY_FILE_SLOT	512	/* bytes */
#define HISTORY_FILE_ENTRY	456	/* bytes of an entry, at most */

struct history_file {
	int		 fd;
	char		 path[512];
	unsigned	 slots;
	uint64_t	 seq;		/* of the newest entry; 0: none */
	bool		 fails;		/* the failure was logged */
};

/* Opens or creates the file for an enum past_of.  0, or -1 with errno. */
int	 history_file_open(struct history_file *, const char *state,
	    unsigned of);
void	 history_file_close(struct history_file *);
/* Oldest first; returns the number of damaged or newer-version entries. */
unsigned history_file_read(struct history_file *,
	    void (*fn)(void *arg, const void *, size_t), void *arg);
/* Overwrites the oldest entry; durable after a sync.  0, or -1 with errno. */
int	 history_file_add(struct history_file *, const void *, size_t);
int	 history_file_sync(struct history_file *);

/*
 * Forks the process, which drops its privileges once the files are open.  It
 * stores the entry of an M_PAST; an empty M_PAST is answered by all entries and
 * an empty one.  The id is an enum past_of.  Returns the channel, or -1.
 */
int	 history_file_start(const char *state, const struct proc_opts *,
	    pid_t *);

#endif /* HISTORY_H */
