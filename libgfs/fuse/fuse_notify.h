/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The process that invalidates the kernel's pages.  See fuse_notify.c. */

#ifndef GFS_FUSE_NOTIFY_H
#define GFS_FUSE_NOTIFY_H

#include <event2/event.h>

#include "libgfs/env/env.h"

#define NOTIFIER_NAME	"gfs-teller"

struct notifier_command {
	uint64_t	 tag, id;
	uint64_t	 off, end;	/* to grow a file: flags and size */
	uint64_t	 kind;
	uint64_t	 incarnation;	/* of the process that may run it */
};

struct notifier_answer {
	uint64_t	 tag;		/* 0: the process has ended */
	int32_t		 status;	/* 0 or an errno */
	uint32_t	 thread;
	uint64_t	 size;		/* the rest is for fuse_probe.c */
	uint32_t	 mode, uid, gid;
	int32_t		 fd;
};

struct notifier_role {
	const char	*name;
	/* Runs in a thread of the process. */
	struct notifier_answer (*run)(const struct notifier_command *);
};

struct notifier {
	struct env	*env;
	struct event	*ev;		/* NULL: not running */
	int		 fd, proc;
	uint64_t	 last_tag;	/* the last tag used */
	uint64_t	 incarnation;	/* processes that have ended */
	LIST_HEAD(, notifier_wait) waits;
	void		(*lost)(void *);
	void		*arg;
};

/*
 * Call as root, once the channel fuse has a file system.  guard confines the
 * new process, and returns false on failure.  lost is called if the process
 * exits before notifier_stop().  0 or an errno.
 */
int	 notifier_start(struct notifier *, struct env *, struct event_base *,
	    int fuse, int proc, bool (*guard)(void *), void (*lost)(void *),
	    void *arg);
/*
 * In the parent: runs a process that has only this socket, and reports its end
 * there.  Incarnations count from 0.  Returns the status of wait(2), or -1.
 */
int	 notifier_run_process(const struct notifier_role *, int fd,
	    uint64_t incarnation, bool (*guard)(void *), void *arg);
/* In the parent: starts a thread for the socket, or closes the socket. */
void	 notifier_start_thread(void *(*)(void *), int fd);
/* Uses a process that already answers on this socket.  0 or an errno. */
int	 notifier_attach(struct notifier *, struct env *, struct event_base *,
	    int fd);
/* In the parent: fuse_listed.3.  Returns the channel that replaces this one. */
int	 notifier_drop_listed(int fuse);
/* Waiting fibers get ENOTCONN. */
void	 notifier_stop(struct notifier *);

/* In a fiber.  polls: EAGAIN as soon as the command blocks in the kernel. */
struct notifier_answer notifier_run(struct notifier *, struct notifier_command,
	    bool polls, uint64_t deadline);
/* In the process: tells the mount which thread runs the command. */
void	 notifier_begin(const struct notifier_command *);
/* The awaited command that this thread has begun, or NULL. */
const struct notifier_command *notifier_find_command(struct notifier *,
	    uint32_t thread);

/* In fibers; see struct mmap_lease_kernel.  0 or an errno. */
int	 notifier_drop(struct notifier *, uint64_t id, uint64_t off,
	    uint64_t end);
int	 notifier_grow(struct notifier *, uint64_t id, uint64_t size,
	    unsigned flags);
int	 notifier_barrier(struct notifier *, uint64_t id);
/* Drops all pages, but waits for that only until the deadline. */
void	 notifier_drop_file(struct notifier *, uint64_t id, uint64_t deadline);
/* Like notifier_drop(), but returns EAGAIN at the first locked page. */
int	 notifier_drop_unlocked(struct notifier *, uint64_t id, uint64_t off,
	    uint64_t end);

#endif /* GFS_FUSE_NOTIFY_H */
