/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The process that tells the kernel about pages; teller.c says why it is one. */

#ifndef GFS_TELLER_H
#define GFS_TELLER_H

#include <event2/event.h>

#include "env.h"

#define TELLER_NAME	"gfs-teller"

struct teller {
	struct env	*env;
	struct event	*ev;		/* NULL: there is no such process */
	int		 fd;
	struct waitq	 wq;
	bool		 busy;		/* somebody has his turn */
	bool		 answered;
	int		 error;
	uint64_t	*begun;
	void		(*lost)(void *);
	void		*arg;
};

/*
 * As root, when the file system of the channel fuse exists.  guard: confines the new
 * process, or is false.  lost: it has ended before teller_stop().  0 or an errno.
 */
int	 teller_start(struct teller *, struct env *, struct event_base *, int fuse,
	    int proc, bool (*guard)(void *), void (*lost)(void *), void *arg);
/* Whoever waits gets ENOTCONN. */
void	 teller_stop(struct teller *);

/*
 * In fibers; as drop and grow of pages.h.  0 or an errno.  begun may be NULL.
 */
int	 teller_drop(struct teller *, uint64_t id, uint64_t off, uint64_t end);
int	 teller_grow(struct teller *, uint64_t id, uint64_t size, uint64_t *begun);

#endif /* GFS_TELLER_H */
