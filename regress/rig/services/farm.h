/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Three machines in virtual time, each with the real service runner.  Runners,
 * tasks and releases are coroutines.  Models replace systemd, the kernel, the
 * files and the daemon.
 *
 * A step is a change that one of these processes makes.  After farm_explore(),
 * the test forks at each step, and the copy suffers a fault there.  After a
 * kill of the runner it goes on with the test's script.  After a kill of the
 * engine or a power loss, only the oracles remain:
 *
 * farm.1  No two machines have the work or the address of a service.  A machine
 *     has them only under the persistent lock.
 * farm.2  No runner starts a service that an operator has stopped.
 * farm.3  In the end each wanted service runs, or the reports have a cause that
 *     health shows.
 * farm.4  No unit starts while another machine has a stray server of it.
 * farm.5  At most one qemu runs a guest, and its memory is as new as its disk.
 *     A machine has the permit, and boots or resumes a copy, only with EX.
 * farm.6  After the array's wait, a machine without its key may keep a guest
 *     with failover: reservation, but only frozen.  When a frozen host wakes,
 *     the model runs its parent before its qemu; a real host need not.
 */

#ifndef FARM_H
#define FARM_H

#include "services/runner_internal.h"
#include "services/service_freeze.h"

#define MS	UINT64_C(1000)
#define SECOND	(1000 * MS)
#define MINUTE	(60 * SECOND)
#define STATE_DIR "/var/lib/clusterd"

enum { ALPHA, BETA, GAMMA, MACHINES, NOWHERE = MACHINES };
enum { SERVICES = 20, UNITS = 40, FILES = 120, ANSWERS = 40 };

enum unit_state { INACTIVE, ACTIVATING, ACTIVE, DEACTIVATING, FAILED };
enum job { JOB_NONE, JOB_START, JOB_STOP };

enum habit {
	EXITS_143 = 1 << 0,	/* at SIGTERM */
	IS_SCRIPT = 1 << 1,	/* it works outside the slice */
	LEAVES_CHILD = 1 << 2,	/* which ignores SIGTERM */
	IS_IMMORTAL = 1 << 3,	/* SIGKILL has no effect */
	FAILS_START = 1 << 4,
	ANNOUNCES_END = 1 << 5,	/* sends STOPPING=1 before it crashes */
	ESCAPES = 1 << 6,	/* its main process is outside the slice */
	IGNORES_STOP = 1 << 7,	/* its ExecStop= begins with a dash */
	IS_BOUND = 1 << 8,	/* BindsTo= names the unit that it requires */
	DIES_SOON = 1 << 9,	/* a second after it is active */
	IS_SKIPPED = 1 << 10,	/* by a condition of its own */
	IS_FORGOTTEN = 1 << 11	/* by systemd, while it is inactive */
};

/* The units of the services come first, and then their targets. */
struct unit {
	char		 name[SERVICE_NAME_LEN];
	unsigned	 service;
	bool		 is_target;
	struct unit	*requires;
	unsigned	 habits;
	uint64_t	 start_us, stop_us;

	enum unit_state	 state;
	enum job	 job;
	bool		 cancelled;	/* its last start job */
	bool		 works;		/* it may write the service's data */
	uint64_t	 due;
	const char	*result;
	int		 status;	/* of the main process */
	bool		 stop_killed;	/* ExecStop= */
	unsigned	 runs, restarts;
	uint64_t	 began, rose, fell, ended, exited;
	uint64_t	 tested;	/* its conditions */
	bool		 passed;
	bool		 delayed;	/* its start job waits */
};

struct file {
	char		 path[96];	/* "": free */
	char		 data[2048];
	size_t		 len;
};

struct lock {
	bool		 wanted, granted, persistent, orphan;
	enum conf_failover space;
	bool		 converts;
	bool		 queues;	/* another program waits for EX */
	enum cl_mode	 mode, asked;
	bool		 answers;
	struct cl_ast	 answer;
	void		(*ast)(void *, const struct cl_ast *);
	void		*arg;
};

enum qemu_state { QEMU_NONE, QEMU_RUNS, QEMU_PAUSED, QEMU_INCOMING };
enum copy_state { COPY_NONE, COPY_RUNS, COPY_SWITCHES, COPY_OK, COPY_FAILED };

/* A guest on one machine, and the last migration from there. */
struct qemu {
	enum qemu_state	 state;
	bool		 is_frozen;
	int		 freeze_fd;	/* a write to cgroup.freeze, or 0 */
	uint64_t	 memory;	/* its copy of the disk's counter */
	enum copy_state	 copy;
	uint64_t	 serial, due;
	struct machine	*target;
	bool		 recovers;	/* guest_move.2 */
	enum guest_status pause;	/* outside a migration; 0: none */
};

struct guest {
	uint64_t	 disk;		/* a running qemu raises it */
	unsigned	 boots, copies;
	enum guest_status flaw;		/* only the holder finds it */
};

/* It ends with its runner. */
struct connection {
	void		(*on_view)(void *, const struct cl_view *);
	const struct cl_kv_ops *keys;
	struct space {
		const struct cl_lockspace_ops *ops;
		void		*arg;
		cl_done_fn	 purged;
		bool		 joins, leaves;
	}		 spaces[2];	/* by enum conf_failover */
	const struct ipc_ops *parent;
	bool		 ready;
	uint64_t	 epoch, version;	/* as last delivered */
	unsigned	 nanswers;
	struct answer {
		cl_kv_fn	 fn;
		void		*arg;
		int		 error;
	}		 answers[ANSWERS];
};

struct machine {
	bool		 on, member;
	bool		 isolated;	/* it runs on, without quorum */
	bool		 lost;		/* its locks are not freed yet */
	uint64_t	 incarnation;
	uint64_t	 spawn_at, fence_at;	/* 0: not planned */
	uint64_t	 preempt_at;	/* its key goes then; 0: not planned */
	bool		 is_cut;	/* that fence counts */
	bool		 lacks_array;	/* no query has an answer */
	bool		 engine_hangs;
	uint64_t	 wakes_at;	/* nothing runs there until then */
	bool		 has_only_guests;	/* it is not in SERVICE_SPACE */
	struct freezer	 freezer;
	struct runner	 runner;
	struct runner_orders orders;
	struct connection connection;
	struct lock	 locks[SERVICES];
	struct qemu	 qemus[SERVICES];
	bool		 libvirt_is_down, is_unreachable, loses_answer;
	bool		 vacates;	/* SERVICE_VACATE_KEY */
	bool		 drops_virsh;	/* but libvirt continues its job */
	bool		 locks_image;	/* with a paused copy */
	bool		 lacks_medium;
	unsigned	 scripts;	/* runs of clusterd-guest */
	unsigned	 looks;		/* its runs for "watch" */
	unsigned	 shows;		/* runs of systemctl show */
	struct unit	 units[UNITS];
	struct file	 files[FILES];
	bool		 addresses[SERVICES];
	bool		 strays[SERVICES];	/* started without systemd */
	bool		 unplugged, systemd_hangs, check_fails, disk_full;
	uint64_t	 check_us;	/* of its programs check and ready */
	bool		 check_hangs, etc_full;
	bool		 disk_silent;	/* its mount reports that */
	bool		 disk_stalls;	/* its idle mount does not */
	unsigned	 failed_checks, announcements;
};

struct key {
	uint8_t		 data[SERVICE_VALUE_MAX];
	size_t		 len;
	uint64_t	 version;
};

struct farm {
	struct conf	*conf;
	uint64_t	 now;
	struct machine	 machines[MACHINES];
	struct machine	*here;		/* of the running process, or NULL */
	unsigned	 nunits;
	uint64_t	 epoch, version;
	struct key	 keys[SERVICES][1 + MACHINES];	/* by node id */
	bool		 rests[SERVICES];	/* farm.2 */
	struct guest	 guests[SERVICES];
	uint64_t	 copy_us;	/* of a migration */
	/* More faults for each step; false if there is none of that number. */
	bool		(*disturb)(unsigned number);
	void		(*judge)(void);	/* at the end of each copy */
	bool		 disk_silent;
	const struct cl_field *trouble;	/* of the volume: fs, kind, cause */
	bool		 reserves;	/* the only fence is a reservation */
	const char	*missed;	/* a volume that it does not close */
	bool		 needs_all_votes;
	bool		 fence_is_pending;	/* of a node without locks */
	bool		 has_old_member;	/* gamma's reports are old */
	bool		 disturbed;	/* this copy has had its fault */
	unsigned	 fences;	/* that runners have requested */
};

extern struct farm farm;

/* NOLINTBEGIN(bugprone-macro-parentheses): they declare their argument */
#define EACH_MACHINE(m) \
	for (struct machine *m = farm.machines; \
	    m < farm.machines + MACHINES; m++)
#define EACH_UNIT(u, m) \
	for (struct unit *u = (m)->units; u < (m)->units + farm.nunits; u++)
/* NOLINTEND(bugprone-macro-parentheses) */
#define REQUIRE(fact) \
	((fact) ? (void)0 : farm_fail("%s:%d: %s", __FILE__, __LINE__, #fact))
/* Runs the farm until the fact holds. */
#define AWAIT(us, fact) do {						\
	for (uint64_t end_ = farm.now + (us); !(fact) && farm.now < end_;) \
		farm_run(100 * MS);					\
	REQUIRE(fact);							\
} while (0)

/* farm.c */
/* Takes the section services; nothing has run yet when it returns. */
void	 farm_begin(const char *services);
/* Replaces that section, and restarts the runners of the members. */
void	 farm_reload(const char *services);
/* Returns the farm's configuration with that section. */
struct conf *farm_parse(const char *services);
/* Runs the function as a process of the machine, until it returns. */
void	 farm_call(struct machine *, void (*)(void));
void	 farm_run(uint64_t us);
void	 farm_explore(bool);
/* Checks farm.3, and ends a copy; farm_explore(false) ends a copy too. */
void	 farm_end(void);
void	 farm_fail(const char *, ...) PRINTF_LIKE(1, 2) NORETURN;
/* For the models.  A process calls these before its change, and to wait. */
void	 farm_step(const char *what);
void	 farm_sleep(uint64_t us);
void	 farm_wake(const struct machine *);
void	 farm_check_copies(void);
bool	 farm_has_work(const struct machine *, unsigned service);
void	 farm_kill_runner(struct machine *);
void	 farm_kill_engine(struct machine *);
void	 farm_power_off(struct machine *);
void	 farm_boot(struct machine *);

/* farm_array.c */
/* Runs the parent's freezer; returns the time of the next change. */
uint64_t array_advance(struct machine *);
/* farm.6: has the machine lost that lock with its key? */
bool	 array_has_freed(const struct machine *, unsigned service);

/* farm_cluster.c */
void	 cluster_change_view(void);
void	 cluster_disconnect(struct machine *);
void	 cluster_free_locks(struct machine *);
/* Would a further node get that lock in EX? */
bool	 cluster_is_free(unsigned service);
void	 cluster_put_wish(unsigned service, const struct service_wish *);
struct service_wish cluster_get_wish(unsigned service);
struct service_report cluster_get_report(unsigned service, unsigned machine);

/* farm_files.c */
struct file *files_find(struct machine *, const char *format, const char *name);
void	 files_write(struct machine *, const char *path, const char *text);

/* farm_libvirt.c */
/* Returns the time of the next change. */
uint64_t libvirt_advance(struct machine *);
/* The start of a guest's unit; false if it fails. */
bool	 libvirt_start(struct machine *, unsigned service);
void	 libvirt_kill(struct machine *, unsigned service);
/* Runs clusterd-guest(8), and returns its status. */
int	 libvirt_control(const char *const *words, char *out, size_t size);

/* farm_systemd.c */
void	 systemd_boot(struct machine *);
/* Runs the jobs; returns the time of the next change. */
uint64_t systemd_advance(struct machine *);
void	 systemd_add_job(struct machine *, struct unit *, enum job);
void	 systemd_crash(struct machine *, struct unit *);
bool	 systemd_is_populated(struct machine *, unsigned service);
void	 systemd_kill_slice(struct machine *, unsigned service);
/* Runs systemctl, and returns its status; -1 after the timeout. */
int	 systemd_control(const char *const *words, uint64_t timeout_us,
	    char *out, size_t size);

#endif /* FARM_H */
