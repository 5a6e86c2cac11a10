/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The state that runner*.c share.  Events only change this state.  After each
 * turn of the loop, service_advance() compares it with what is wanted.
 *
 *   IDLE <-> LOCKING       the keys choose this node, or no longer do
 *   LOCKING -> STARTING    the lock is persistent: addresses, permit, start
 *   STARTING, RUNNING, HALTED
 *                          follow the state of the units
 *   those, IDLE -> STOPPING
 *                          a wish, an obstacle, a failure; a unit without lock
 *   STOPPING -> STUCK      the release is late
 *   both -> IDLE           released, then unlocked
 *
 * runner.1  The held file exists before the lock becomes persistent, and until
 *     it is unlocked.
 * runner.2  An address or permit is added only under the persistent lock.
 * runner.3  A lock under which the service has started is unlocked or purged
 *     only after a release has ended.
 * runner.4  No service starts while the lockspace waits for a fence.  The lost
 *     node may run the same unit or address under an earlier name.
 * runner.5  A stored wish that cannot be read may be the newest "stop".  The
 *     node then reports the highest serial, so that no node starts the service
 *     (service_keys.3).  A holder shows that the shared wish is in force.
 */

#ifndef RUNNER_INTERNAL_H
#define RUNNER_INTERNAL_H

#include "base/loop.h"
#include "libclusterd/clusterd.h"
#include "runner.h"
#include "service_files.h"
#include "service_net.h"
#include "service_unit.h"

#define RUNNER_TICK_US	UINT64_C(1000000)

enum task_kind { TASK_GUARD, TASK_PROBE, TASK_START, TASK_CHECK, TASK_RELEASE };

struct task_result {
	bool		 final;		/* false: a release reports progress */
	bool		 ok;
	char		 text[SERVICE_TEXT];
	struct units_probe probe;
};

/* Work that may block runs in a child. */
struct task {
	pid_t		 pid;		/* 0: none runs */
	int		 fd;
	struct loop_io	*io;
	enum task_kind	 kind;
	bool		 cancelled;
	bool		 ended;		/* task_take() has a result */
	struct task_result result;
};

enum lock_state {
	LOCK_NONE = 0,
	LOCK_REQUESTED,
	LOCK_PLAIN,
	LOCK_CONVERTING,
	LOCK_PERSISTENT,
	LOCK_ORPHAN,	/* an earlier runner may have left one */
	LOCK_ADOPTING,
	LOCK_UNLOCKING
};

/* Times are in microseconds of clock_boot_us(). */
struct service {
	const struct conf_service *entry;
	bool		 obsolete;	/* a held file that matches no entry */
	enum service_state state;
	struct service_report report;
	struct service_wish wish;	/* the newest that this node knows */
	char		 unread[SERVICE_TEXT];	/* runner.5: the error, or "" */

	/* The keys, as last seen. */
	struct service_wish shared;
	uint64_t	 shared_version;
	struct service_report reports[CONF_NODES_MAX]; /* as conf.nodes */
	unsigned	 puts;		/* that await their answers */
	uint64_t	 put_at;

	enum lock_state	 lock;
	struct cl_lock	*handle;
	uint64_t	 lock_at;
	bool		 held;		/* the held file may exist */

	struct task	 task;
	struct units_probe probe;
	struct net_survey net;
	bool		 probed;
	bool		 started;	/* systemctl start has returned */
	bool		 released;
	uint64_t	 probe_at, check_at, deadline;
	uint64_t	 plugged_at;	/* last in order, or without a spare */
	unsigned	 announcements;	/* that are still to be sent */
	uint64_t	 stopping_at;	/* since when a unit is stopping */
	unsigned	 failed_checks;
	bool		 answered;	/* a check has succeeded */
	uint64_t	 cpu_time;	/* at the last check */
	unsigned	 restarts;	/* before the present series */
	uint64_t	 restarted_at;
	struct service_timers timers;
};

struct runner {
	struct runner_args args;
	struct loop	*loop;
	int		 files;		/* their lock, which tasks inherit */
	const char	*machine;	/* service_check_machine() */
	struct cl	*cl;
	struct cl_view	 view;
	bool		 synced;	/* view and keys are known */
	bool		 guards_loaded;
	uint64_t	 now, wake_at;
	uint64_t	 quorate_since;	/* the first time */
	bool		 ticks;		/* the first turn of a second */
	unsigned	 n;
	struct service	*services;	/* the entries first, in their order */
};

extern struct runner runner;

/* runner.c */
/* If the time has not come, the runner wakes up for it. */
bool	 runner_is_due(uint64_t at);
/* The members with their reports; returns this node's, or NULL. */
const struct service_member *runner_list_members(const struct service *,
	    struct service_member[CONF_NODES_MAX]);

/* runner_lock.c */
/* Takes the next step towards the persistent lock, or away from it. */
void	 lock_acquire(struct service *);
void	 lock_drop(struct service *);
/* Joins and leaves the lockspace, and adopts or purges its orphans. */
void	 lock_tend_space(void);
/* runner.4.  With an entry, the lockspaces of its volumes count too. */
bool	 lock_is_blocked(const struct conf_service *);

/* runner_service.c */
void	 service_advance(struct service *);
void	 service_resume(struct service *);
void	 service_load_wish(struct service *);
/* Has a probe shown that nothing runs without the lock? */
bool	 service_is_clean(const struct service *);

/* runner_task.c */
void	 task_start(struct task *, enum task_kind, const struct conf_service *);
void	 task_cancel(struct task *);
/* True once, when a task has ended that was not cancelled. */
bool	 task_take(struct task *);

#endif /* RUNNER_INTERNAL_H */
