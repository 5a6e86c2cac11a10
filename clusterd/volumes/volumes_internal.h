/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The state that volumes.c, volume_*.c and dead_mounts.c share.
 *
 *   any -> WANTED          the command "mount"
 *   UNMOUNTED, FAILED -> WANTED
 *                          automatic volumes: a new engine, the end of standby,
 *                          a changed entry; from UNMOUNTED also its unit
 *   WANTED -> MOUNTED      the mount job has succeeded
 *   others -> MOUNTED      a mount by hand has registered
 *   MOUNTED -> WANTED      a stop, standby, the engine's exit; or a failure
 *   MOUNTED -> FAILED      a failure that needs an operator
 *   MOUNTED -> UNMOUNTED   umount(8); or the failure of a volume that is not
 *                          automatic, which belongs to its resource manager
 *   WANTED -> UNMOUNTED    not automatic, and its dead mount was unmounted
 *   any -> STOPPED         the command "umount"
 */

#ifndef VOLUMES_INTERNAL_H
#define VOLUMES_INTERNAL_H

#include <sys/queue.h>

#include "cover.h"
#include "host/procfs.h"
#include "ipc/hold_file.h"
#include "ipc/standby.h"
#include "mount_points.h"
#include "reload/setup.h"
#include "volume_kill.h"
#include "volumes.h"

#define VOLUME_POLL_US	UINT64_C(1000000)
#define VOLUME_HOUR_US	UINT64_C(3600000000)

enum {
	REMOUNTS_PER_HOUR = 3,	/* each replay pauses all nodes */
	DEAD_MOUNTS_MAX = 32,
	VOLUME_TEXT = 200	/* as in the engine */
};

enum volume_state {
	VOL_UNMOUNTED = 0,
	VOL_WANTED,
	VOL_MOUNTED,
	VOL_STOPPED,
	VOL_FAILED
};

/* Work that may block runs in a child, which prints one line if it fails. */
enum job_kind {
	JOB_MOUNT,
	JOB_UNMOUNT_KERNEL,
	JOB_RESTART_UNIT,
	JOB_RELOAD_UNITS,
	JOB_FLUSH_LOOPS,
	JOB_KILL_STALE,		/* prints a line for each kill */
	JOB_FIND_USERS,		/* fails with their names */
	JOB_FIND_STALE		/* the same for the users of earlier mounts */
};

struct job {
	pid_t		 pid;		/* 0: none runs */
	int		 out;
	enum job_kind	 kind;
	bool		 cancelled;
	uint64_t	 next;		/* us: no start before */
};

struct volume {
	TAILQ_ENTRY(volume) link;
	char		 fs[64], dir[PATH_MAX];
	struct conf_fs	 entry;		/* name "": there is none */
	enum volume_state state;
	bool		 kernel;	/* uses the kernel's gfs2 */
	enum cover_result cover;	/* any later mount counts as one */

	/* The last mount. */
	char		 program[PATH_MAX];	/* "": unknown */
	char		 options[1024];
	char		 table[64];	/* the name in its lock table */
	char		 source[PATH_MAX];	/* as in the mount table */
	pid_t		 worker;	/* 0: none runs */
	bool		 exited;	/* its exit is not handled yet */
	enum hold_end	 end;
	uint64_t	 lost;		/* us; 0: the unit knows of the end */
	uint64_t	 remounts[REMOUNTS_PER_HOUR];	/* us, oldest first */
	uint64_t	 replaced;	/* us: a failed mount last was */
	bool		 withdrew;	/* that mount, with HOLD_END_FAULT */
	int		 hold;		/* the worker's hold file, or -1 */
	dev_t		 dev;		/* from that file, for the flush */
	struct job	 flush;		/* its next is the deadline, or 0 */
	uint64_t	 unwritten;	/* us: a mount last ended with a loss */

	/* The next mount. */
	struct job	 job;
	struct job	 users;		/* its next is the deadline */
	bool		 by_name;	/* the command "mount" wants it */
	unsigned	 attempts;
	char		 why[VOLUME_TEXT];	/* the last attempt's error */

	/* The operator's command that waits for its answer. */
	uint64_t	 command;	/* 0: none */
	enum volume_command wish;
	uint64_t	 commanded;	/* us */

	/* For kill_stale. */
	dev_t		 live;		/* of the mount that serves, or 0 */
	uint64_t	 down;		/* us: since when live is 0 */
	enum kill_stage	 stage;
	unsigned	 sweeps;	/* that were started in this stage */
	struct job	 killer;

	/* Findings for reports. */
	struct job	 search;
	char		 stale[VOLUME_TEXT];
	bool		 hides;
	bool		 seen;		/* in some mount namespace */
	bool		 undecided;	/* the worker has no device number */
};

struct dead_mount {
	char		 fs[64], dir[256], next[VOLUME_TEXT];
	unsigned long	 id;
};

struct volumes {
	const struct parent_setup *set;
	struct mounts	*mounts;
	struct supervised *engine;
	TAILQ_HEAD(, volume) list;
	struct loop_timer *timer;
	bool		 systemd;	/* it has started the daemon */
	bool		 units;		/* mount.clusterd finds this daemon */
	bool		 serving, kernel_ready;
	const char	*suspended;	/* the reason, or NULL */
	bool		 must_signal;	/* the mounts, for that reason */
	char		 own[320];	/* our options for an entry */
	/* From volumes_watch(). */
	bool		(*must_wait)(void *, const char *);
	void		(*updated)(void *);
	void		*arg;

	struct mount_points points;	/* that are covered */
	bool		 tentative;	/* they belong to two configurations */
	struct mount_points loaded;	/* that have units */
	struct job	 reload;

	uint64_t	 scan_at;	/* us; 0: no scan is due */
	unsigned	 ndead;
	struct dead_mount dead[DEAD_MOUNTS_MAX];
	struct wbuf	 saved, reported;
};

/* volumes.c */
struct volume *volume_find(const struct volumes *, const char *dir);
/* Finds or adds. */
struct volume *volume_get(struct volumes *, const char *dir);
void	 volume_set_state(struct volume *, enum volume_state);
bool	 volume_is_attached(const struct volume *);
void	 volumes_update(void *);

/* volume_conf.c */
bool	 volume_is_automatic(const struct volume *);
/* Does the next mount take its device and options from the entry? */
bool	 volume_uses_entry(const struct volumes *, const struct volume *);
/* Was it mounted for an entry that no longer exists? */
bool	 volume_is_removed(const struct volumes *, const struct volume *);
/* Protects the folder.  Only the first failure in a row is logged. */
void	 volume_cover(const struct volumes *, struct volume *);
void	 volume_read_command_line(struct volume *);
void	 volumes_apply_conf(struct volumes *);
void	 volumes_load(struct volumes *);
void	 volumes_save(struct volumes *);

/* volume_job.c */
/* v is NULL for JOB_RELOAD_UNITS.  Returns false with errno. */
bool	 job_start(struct job *, enum job_kind, const struct volumes *,
	    const struct volume *v);
void	 job_cancel(struct job *);
/* Logs the lines that JOB_KILL_STALE has printed so far. */
void	 job_log_kills(const struct job *);
/* True if the job has ended now; error is "" after success. */
bool	 job_reap(struct job *, char error[VOLUME_TEXT]);

/* volume_report.c */
void	 volumes_report(struct volumes *);
/* Answers the command that waits, if there is one. */
void	 volume_answer(struct volumes *, struct volume *, int error,
	    const char *fmt, ...) PRINTF_LIKE(4, 5);

/* dead_mounts.c: fills the list; returns true if it may change soon. */
bool	 dead_mounts_scan(struct volumes *);

#endif /* VOLUMES_INTERNAL_H */
