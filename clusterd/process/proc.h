/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Processes: the parent runs itself anew for each role, so that a child has
 * its own address layout and inherits no memory.  A child finds its channel
 * to the parent at descriptor PROC_FD; everything else is closed.
 */

#ifndef PROC_H
#define PROC_H

#include <limits.h>

#include "base/compat.h"

#define PROC_FD		3
#define PROC_LOG	4	/* and the log of all of them here */
#define PROC_MORE	5	/* something of its own */
#define PROC_USER	"_clusterd"

enum proc_role { ROLE_PARENT = 0, ROLE_ENGINE, ROLE_FENCE, ROLE_BEAT,
	ROLE_QDEVICE, ROLE_WITNESS, ROLE_METRICS, ROLE_GATEWAY, ROLE_ALERTS };

/* What a child is told on its command line: nothing that is secret. */
struct proc_opts {
	bool		 foreground;	/* log to standard error */
	bool		 verbose;
	const char	*user;		/* all but fence become this user */
	const char	*empty;		/* an empty directory for them to chroot to */
};

const char *proc_role_name(enum proc_role);
/* A pair of connected SOCK_SEQPACKET sockets, close-on-exec. 0 or -1. */
int	 proc_pair(int fds[2]);
/*
 * Forks a child that has the other end of a channel and runs child(arg, that).
 * *fd becomes our end.  Returns the pid, or -1 with errno.
 */
pid_t	 proc_fork(int *fd, void (*child)(const void *arg, int fd),
	    const void *arg);
/*
 * Forks and executes this same program in a role.  *fd becomes the parent's
 * end of the channel.  Returns the pid, or -1 with errno.
 */
pid_t	 proc_spawn(enum proc_role, const struct proc_opts *, int *fd);
/* The same with a program of its own, which takes the same options. */
pid_t	 proc_spawn_program(const char *path, const struct proc_opts *, int *fd);
/* In that program: reads those options.  False: the command line is wrong. */
bool	 proc_parse_options(struct proc_opts *, int argc, char **argv);
/* The program that lies beside ours, also when a new package has taken our name. */
bool	 proc_beside(const char *program, char path[PATH_MAX]);
/*
 * After a fork: fd becomes PROC_FD, log PROC_LOG, more, or -1, PROC_MORE, and the
 * others are closed.  0, or -1.
 */
int	 proc_keep(int fd, int log, int more);
/* First thing in a child: checks PROC_FD, signals, title, logging. */
void	 proc_child_init(enum proc_role, const struct proc_opts *);
/* How a child ended, as of waitpid(2), in words for "NAME: ...". */
void	 proc_ended(int status, char *text, size_t size);
/* For good, and without other groups; fatal when any step fails. */
void	 proc_become(uid_t, gid_t);
/* Enters dir for good and becomes user; fatal when any step fails. */
void	 proc_drop(const char *user, const char *dir);
/* proc_drop() in a child that was forked and not executed, if it has rights to drop. */
void	 proc_confine(const struct proc_opts *);
/*
 * Asks the kernel to run this process before all ordinary ones and to keep
 * its memory: lateness looks like death to the other nodes.  Only a wish.
 */
void	 proc_prompt(void);
/* Asks for a larger share of the processor, without real-time scheduling. */
void	 proc_raise_priority(void);
/* No program this process executes may gain privileges; fatal on failure. */
void	 proc_no_new_privs(void);
/*
 * The kernel kills this process when its parent ends, however that is.  After
 * proc_drop(), which undoes it; fatal on failure.
 */
void	 proc_die_with_parent(void);
/* 0, or -1: no such user. */
int	 proc_user(const char *user, uid_t *, gid_t *);
/*
 * Is standard error the journal's?  The variable alone is not enough: it is
 * inherited by shells whose standard error is a terminal.
 */
bool	 proc_under_journal(void);
/* Tells the service manager, if there is one: "READY=1", "STOPPING=1". */
void	 proc_notify(const char *state);

#endif /* PROC_H */
