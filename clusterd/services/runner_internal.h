/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The state that runner*.c share.  Events only change this state.  After each
 * turn of the loop, service_advance() compares it with what is wanted.
 * enter_state() allows only these changes:
 *
 *   IDLE <-> LOCKING       the keys choose this node, or no longer do
 *                          the target of a migration also waits in LOCKING
 *   LOCKING -> STARTING    the lock is persistent: addresses, permit, start
 *   LOCKING -> HALTED      the same under a hold, without the start
 *   IDLE -> STARTING       an earlier runner has left the held file
 *   STARTING, RUNNING, HALTED
 *                          follow the state of the units
 *   all those -> STOPPING
 *                          a wish, an obstacle, a failure; a unit without lock
 *   STOPPING -> STUCK      the release is late
 *   both -> IDLE           released, then unlocked
 *
 * runner.1  The held file exists before the lock becomes persistent, and until
 *     it is unlocked.
 * runner.2  An address or permit is added only under the persistent lock.
 * runner.3  A lock under which the service has started is unlocked or purged
 *     only after a release has ended.
 * runner.4  No service starts while its lockspace waits for a fence: the lost
 *     node may run the same unit or address under an earlier name.  A guest
 *     with failover: reservation has its lock in GUEST_SPACE, and also waits
 *     for the lockspaces of its volumes.  Any other guest waits for both
 *     SERVICE_SPACE and GUEST_SPACE; runner_failover.c covers the reverse.
 * runner.5  A stored wish that cannot be read may be the newest "stop".  The
 *     node then reports the highest serial, so that no node starts the service
 *     (service_keys.3).  A holder shows that the shared wish is in force.
 * runner.6  A runner's own wish, a note, counts only when it has become the
 *     shared wish.  So an isolated node cannot halt a service that has left it.
 *     A note starts nothing, moves nothing, and clears no failure.
 * runner.7  A holder examines its units before it leaves by itself, so that it
 *     stores an operator's stop or start first.
 * runner.8  Under a halt or a hold, the holder starts and stops no unit, and
 *     counts no failure.  It leaves only if it cannot keep the service.
 * runner.9  A stuck holder is fenced only after the other members have stored
 *     that.  No service has a second one fenced until a start, a stop, or 15
 *     minutes of running.
 * runner.10  The exception to runner.8 is one start for each RESUME_ASKED.  The
 *     pause ends only if the units stay active.  A failure keeps the lock and
 *     the pause, since its cause may be a server that was started by hand.
 *     Before it reports a failure, the holder stops the units of that start.
 * runner.11  No check or timeout counts while lock_is_blocked().
 * runner.12  A node whose disk is silent takes no service of that volume, and
 *     keeps those that it has.
 * runner.13  A node waits for a preferred member that is still mounting, for 30
 *     seconds after it first has quorum and the volumes.  Once it has seen a
 *     holder, the time counts from its first quorum, so a late mount of its own
 *     delays no failover.  Registrations and mounts are retried every 5 s, so
 *     the wait covers disks that return 15 seconds apart.
 */

#ifndef RUNNER_INTERNAL_H
#define RUNNER_INTERNAL_H

#include "base/loop.h"
#include "libclusterd/clusterd.h"
#include "runner.h"
#include "service_files.h"
#include "service_guest.h"
#include "service_net.h"
#include "service_release.h"
#include "service_unit.h"

#define RUNNER_TICK_US	UINT64_C(1000000)
#define PROBE_US	UINT64_C(2000000)	/* while held, or not ready */

enum task_kind {
	TASK_GUARD, TASK_PROBE, TASK_START, TASK_CHECK, TASK_READY,
	TASK_RELEASE, TASK_EXAMINE, TASK_SEND, TASK_ABORT, TASK_SCAN,
	TASK_DISK, TASK_UNDO, TASK_WATCH, TASK_RESUME,
	TASK_TARGET	/* in place of the start, under a pause */
};

struct task_result {
	bool		 final;		/* false: a release reports progress */
	bool		 ok;
	char		 text[SERVICE_TEXT];
	char		 output[SERVICE_BRIEF];	/* a program's last line */
	enum stop_outcome outcome;
	enum guest_status status;
	uint64_t	 mib;		/* of a guest's memory */
	uint64_t	 unchanged;	/* a bit for each service */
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

/* The runs of the program ready; see runner_ready.c. */
struct readiness {
	struct task	 task;
	uint64_t	 next_at;
	uint64_t	 due_at;	/* of the present run; 0: none runs */
	unsigned	 failures;	/* in a row */
	bool		 late;		/* the task's result does not count */
	bool		 judged;	/* any run */
	bool		 had_successor;	/* since the last run began */
	bool		 leaves;
	char		 obstacle[SERVICE_TEXT];
};

/* The holder's looks at its guest; see runner_watch.c. */
struct guest_watch {
	struct task	 task;
	const char	*volumes;	/* the argument of guest_watch() */
	uint64_t	 stamp;		/* of GUEST_STATUS */
	uint64_t	 next_at, resume_at;
	uint64_t	 written_at;	/* the record was last in order */
	bool		 is_urgent;	/* runner_watch.1: it takes no turn */
	bool		 has_io_error;
	char		 trouble[SERVICE_TEXT];		/* "": it runs */
	char		 unwritten[SERVICE_TEXT];	/* the cause, or "" */
};

/* The runs of guest_examine(); see runner_guest.c. */
struct guest_state {
	struct task	 task;
	uint64_t	 next_at;
	bool		 judged;	/* since its volumes were mounted */
	bool		 recorded;	/* guest_write_entry() */
	bool		 lacks_memory;
	bool		 is_unsettled;	/* runner_failover.1 */
	uint64_t	 settle_at;
	struct guest_watch watch;
	enum guest_role	 role;
	uint64_t	 stamp;		/* of the test's other inputs */

	/* The last result. */
	enum guest_status status;
	uint64_t	 mib;
	char		 doubt[SERVICE_TEXT];
	char		 obstacle[SERVICE_TEXT];
};

/* runner.12; see runner_disk.c. */
struct disk_state {
	struct task	 task;
	uint64_t	 asked_at;	/* of the last read */
	bool		 silent;
};

/* runner_guard.2 */
struct guard_state {
	bool		 is_new, was_held;
	bool		 awaited;	/* a member lacks the guard */
	bool		 lags;		/* another one still reports that */
};

/* The runs of the program check; see runner_check.c. */
struct check_state {
	uint64_t	 next_at;
	uint64_t	 run;		/* of the last probe with an answer */
	uint64_t	 cpu_time;	/* of the service, at the last run */
	uint64_t	 sick_at;	/* of the first failure in a row */
	unsigned	 failures;	/* in a row */
	bool		 answered;	/* a run has succeeded */
	bool		 is_early;	/* this run may fail freely */
	bool		 told_recovery;	/* in the log */
	char		 sickness[SERVICE_TEXT];	/* "": too few failures */
};

/* runner.10 */
enum attempt { ATTEMPT_NONE = 0, ATTEMPT_STARTS, ATTEMPT_UNDOES };

/* The start and the end of a halt or hold; see runner_pause.c. */
struct pause_state {
	uint64_t	 tried_serial;	/* of the last RESUME_ASKED */
	uint64_t	 leaves_since;	/* runner.7; 0: the service stays */
	uint64_t	 ended_runs[CONF_UNITS_MAX];
	uint32_t	 ended_units;	/* with no start since ended_runs */
	bool		 halted;	/* by an operator */
	bool		 examined;	/* by a probe after leaves_since */
	enum attempt	 attempt;
};

/* The turns at systemd; see runner_load.c. */
struct load_state {
	uint64_t	 ticket;	/* 0: the service does not wait */
	uint64_t	 turn_ends_at;
	uint64_t	 probed_at;
	bool		 queues;	/* it has used its ticket just now */
};

/* The step that a migration leaves to runner_service.c. */
enum move_step { STEP_ORDINARY, STEP_WAIT, STEP_START, STEP_RELEASE };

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
	uint64_t	 heard_at[CONF_NODES_MAX];	/* of those */
	unsigned	 puts;		/* that await their answers */
	uint64_t	 put_at, beat_at;
	struct service_wish note;	/* to be proposed; serial 0: none */

	struct cl_lock	*handle;
	uint64_t	 lock_at;
	enum lock_state	 lock;
	bool		 is_pr;		/* the mode; a guess for an orphan */
	bool		 converts;	/* the persistent lock's mode */
	bool		 shares;	/* runner_move.2: no permit until EX */
	bool		 held;		/* the held file may exist */

	struct task	 task;
	struct units_probe probe;
	struct net_survey net;
	struct readiness ready;
	struct guest_state guest;
	struct disk_state disk;
	struct guard_state guard;
	struct check_state check;
	struct pause_state pause;
	struct load_state load;
	bool		 probed;
	bool		 started;	/* systemctl start has returned */
	bool		 ran;		/* it has run under this lock */
	bool		 released;
	bool		 is_copy;	/* a peer has the released guest */
	bool		 kills_guest;	/* the release ends its only copy */
	bool		 steady;	/* active in two probes in a row */
	uint64_t	 chosen_command; /* in force when it last locked */
	uint64_t	 entered_at;	/* of the state */
	uint64_t	 waits_since;	/* runner.13; 0: not yet */
	uint64_t	 task_at, deadline;
	uint64_t	 asked_at;	/* of the oldest unanswered probe */
	uint64_t	 blocked_at;	/* a start or stop has last waited */
	uint64_t	 fence_at;
	uint64_t	 plugged_at;	/* last in order, or without a spare */
	uint64_t	 announce_at, announce_pause;
	uint64_t	 stopping_at;	/* since when a unit is stopping */
	unsigned	 restarts;	/* before the present series */
	uint64_t	 restarted_at;
	struct service_timers timers;
};

struct lock_space {
	struct cl_lockspace *handle;
	bool		 joined, leaves;
	bool		 purges, purged;
};

/* All state of the process. */
struct runner {
	struct runner_args args;
	struct loop	*loop;
	int		 files;		/* their lock, which tasks inherit */
	const char	*machine;	/* service_check_machine() */
	struct cl	*cl;
	struct cl_view	 view;
	struct lock_space spaces[2];	/* by enum conf_failover */
	struct ipc	*parent;
	struct runner_status sent;
	bool		 has_keys;
	bool		 vacates;	/* SERVICE_VACATE_KEY */
	bool		 synced;	/* view and keys are known */
	struct task	 guard_task;
	uint64_t	 guard_at;
	struct task	 scan;
	uint64_t	 scan_at, examine_at, watch_at, tickets;
	bool		 scans;		/* its result is awaited */
	bool		 guards_loaded;
	struct loop_timer *timer;
	uint64_t	 now, wake_at, tick_at;
	uint64_t	 quorate_since;	/* the first time */
	bool		 ticks;		/* the first turn of a second */
	struct service_list *found;	/* the held files at the start */
	unsigned	 n;
	struct service	*services;	/* the entries first, in their order */
};

extern struct runner runner;

/* runner_ask.c */
/* runner.4 */
bool	 lock_bars_start(const struct conf_service *);
/*
 * The same, and also true while a volume makes its programs wait for a cause
 * that a move would not cure.
 */
bool	 lock_is_blocked(const struct conf_service *);
/* Unlike lock_bars_start(), it is false while a node only joins or leaves. */
bool	 lock_awaits_fence(const struct conf_service *);
/* These ask the daemon about the volumes, and are false without an answer. */
bool	 lock_has_silent_mount(const struct conf_service *);
bool	 lock_is_frozen(const struct conf_service *);
/* These ask about all fences, and are true without an answer. */
bool	 lock_has_pending_fence(void);
bool	 lock_has_incomplete_fence(void);

/* runner_check.c */
void	 check_start(struct service *);
/* Sets check.sickness after too many failures. */
void	 check_judge(struct service *, const struct task_result *);

/* runner_disk.c */
/* Sets disk.silent, also on the holder. */
void	 disk_advance(struct service *, bool has_volumes);

/* runner_failover.c.  Both set guest.is_unsettled. */
void	 failover_load(void);
void	 failover_settle(struct service *, const struct service_place *);

/* runner_guard.c */
void	 guard_note_probe(struct service *, const struct units_probe *);
#define GUARD_AWAITED \
	"the service is new, and a member lacks its guard; see: health"
/* Sets guard.awaited and guard.lags. */
void	 guard_advance(struct service *, const struct service_member *);

/* runner_guest.c */
void	 guest_advance(struct service *, bool has_volumes);
/* NULL for any other service, and if this node can take the guest. */
const char *guest_find_obstacle(const struct service *);

/* runner_load.c */
/* May a task for systemd begin?  Ask in each turn of the loop until it may. */
bool	 load_take_turn(struct service *);
uint64_t load_get_probe_pause(const struct service *);
/* Call it before the services advance. */
void	 load_advance(void);

/* runner_lock.c */
/* Takes the next step towards the persistent lock, or away from it. */
void	 lock_acquire(struct service *);
void	 lock_drop(struct service *);
/* Takes the next step; true if the persistent lock has that mode. */
bool	 lock_convert(struct service *, enum cl_mode);
/* Joins and leaves the lockspaces, and adopts or purges their orphans. */
void	 lock_tend_spaces(void);

/* runner_move.c */
/* Asserts the transition; it records nothing in the held file. */
void	 move_set_phase(struct service *, enum move_phase);
/* Begins the migration of the wish, on the holder. */
void	 move_begin(struct service *);
/* Continues the part that an earlier runner has left in the held file. */
void	 move_resume(struct service *, enum permit_state);
/* loss is NULL, or the reason why this node cannot have the guest. */
enum move_step move_advance(struct service *, const struct service_member *,
	    const char *loss);
/* Call it before a release removes the permit. */
void	 move_end(struct service *);
/* Call it after the release; false while the node must keep its lock. */
bool	 move_commit(struct service *);

/* runner_note.c */
/* Sets the note that the service needs, and carries out on_stuck. */
void	 note_advance(struct service *, const struct service_member *,
	    const struct service_place *);
/* Shall an operator's stop become the shared wish? */
bool	 note_is_halt_due(const struct service *, const struct service_place *);

/* runner_pause.c */
/* Call it on a holder, before the probe replaces the last one. */
void	 pause_note_probe(struct service *, const struct units_probe *);
/* Does an operator ask this node to end the pause? */
bool	 pause_is_resume_asked(const struct service *);
/* Shall "start" become the shared wish? */
bool	 pause_is_over(const struct service *);
/* Shall this member take the lock of its hold again? */
bool	 pause_may_lock(const struct service *, const struct service_member *,
	    const struct service_place *);

/* runner_ready.c */
/* Runs the program when it is due, and sets ready.leaves. */
void	 ready_advance(struct service *, const struct service_member *,
	    const struct service_place *);
/* NULL if the program has no objection; holds: this node is the holder. */
const char *ready_find_obstacle(const struct service *, bool holds);

/* runner_rules.c */
/* Returns the rule that the service breaks after a turn, or NULL. */
const char *service_check(const struct service *);

/* runner_service.c */
void	 service_advance(struct service *);
void	 service_resume(struct service *);
void	 service_load_wish(struct service *);

/* runner_state.c */
/* If the time has not come, the runner wakes up for it. */
bool	 runner_is_due(uint64_t at);
/* The members with their reports; returns this node's, or NULL. */
const struct service_member *runner_list_members(const struct service *,
	    struct service_member[CONF_NODES_MAX]);
/* The last report in the keys, also of a lost node; NULL for an unknown one. */
struct service_report *runner_find_report(const struct service *,
	    uint32_t node);
/* Does a held file without an entry await its release? */
bool	 runner_has_obsolete(void);
/* Has a probe shown that nothing runs without the lock? */
bool	 service_is_clean(const struct service *);

/* runner_task.c */
void	 task_start(struct task *, enum task_kind, const struct conf_service *);
void	 task_cancel(struct task *);
/* True once, when a task has ended that was not cancelled. */
bool	 task_take(struct task *);

/* runner_watch.c */
void	 watch_advance(struct service *, bool has_volumes);

/* runner_work.c */
void	 task_work(enum task_kind, const struct conf_service *,
	    release_progress_fn, struct task_result *);

#endif /* RUNNER_INTERNAL_H */
