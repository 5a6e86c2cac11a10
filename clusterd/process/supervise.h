/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The supervisor starts, reaps and restarts the child processes of a parent.
 * A row describes each kind of child; rules for one kind are in its callbacks.
 * The child itself sets its title, drops its privileges and enters its sandbox
 * (child.h).
 *
 * Invariants:
 *   supervise.1  no signal is sent to a process that has been reaped;
 *   supervise.2  each exit is reported once, unless the process was abandoned;
 *   supervise.3  the exit of a vital child is reported after its last message.
 */

#ifndef SUPERVISE_H
#define SUPERVISE_H

#include "ipc/ipc.h"
#include "ipc/keyring.h"
#include "proc.h"

#define SUPERVISE_RETRY_US UINT64_C(1000000)	/* after a failed start */

enum supervise_channel {
	/* An error on receiving kills the child. */
	CHANNEL_PLAIN = 0,
	/* So does an error on sending; see also supervise.3. */
	CHANNEL_VITAL,
	/* No error kills the child. */
	CHANNEL_OPTIONAL
};

struct supervise_row {
	const char	*name;		/* in the log */
	enum proc_role	 role;		/* for supervise_spawn() */
	enum supervise_channel channel;
	uint32_t	 fd_type;	/* the message that may bring a file */
	/* A restart is due: calls supervise_spawn() or supervise_adopt(). */
	void		(*start)(void *arg);
	/* False: unexpected.  m->fd is closed unless the type is fd_type. */
	bool		(*message)(void *arg, const struct msg *m);
	/* NULL: the exit is logged, and supervise_restart() is called. */
	void		(*exited)(void *arg, const char *how);
};

/* Callers read these fields, and may set or stop the timer. */
struct supervised {
	TAILQ_ENTRY(supervised) entry;
	const struct supervise_row *row;
	void		*arg;
	struct loop	*loop;
	struct loop_timer *timer;	/* calls row->start */
	bool		 running;	/* until the exit is reported */
	pid_t		 pid;		/* 0: none, or reaped */
	struct ipc	*ipc;		/* NULL: closed */
	int		 status;	/* of waitpid(2) */
	uint64_t	 started, crashes;
	LIST_HEAD(, abandoned) abandoned;	/* newest first */
};

void	 supervise_init(struct supervised *, struct loop *,
	    const struct supervise_row *, void *arg);
/* Closes the channel, and kills nothing. */
void	 supervise_free(struct supervised *);
/* Executes the row's role.  False: logged, and the timer is set to retry. */
bool	 supervise_spawn(struct supervised *, const struct proc_opts *);
/* The same for the result of the caller's own fork.  fd -1: no channel. */
bool	 supervise_adopt(struct supervised *, pid_t, int fd);
/* After SIGCHLD: reaps all children, in the order of supervise_init(). */
void	 supervise_reap(void);

/* Counts a crash, and returns the delay of the next start in microseconds. */
uint64_t supervise_backoff(struct supervised *);
/* Sets the timer to that delay. */
void	 supervise_restart(struct supervised *);

void	 supervise_signal(struct supervised *, int signo);
/* Discards unread and unsent messages. */
void	 supervise_close(struct supervised *);
/* Closes the channel; the process is reaped silently.  Another may start. */
void	 supervise_abandon(struct supervised *);
/* Kills the process and the abandoned ones, and waits for them. */
void	 supervise_kill_wait(struct supervised *);

/* Consumes fd.  False: there is no channel, or an error, which is logged. */
bool	 supervise_send(struct supervised *, uint32_t type, const void *,
	    size_t, int fd);
/* The same with the contents of a buffer, which is then wiped and freed. */
bool	 supervise_send_buf(struct supervised *, uint32_t type, struct wbuf *,
	    int fd);
bool	 supervise_send_keys(struct supervised *, const struct keyring *);

#endif /* SUPERVISE_H */
