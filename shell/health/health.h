/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The table of health conditions.  `health` runs the check of each row,
 * `explain` prints the rows, and clusterd-health(7) is generated from them.
 * The alerts and the rules for Prometheus follow their severities and scopes.
 * Every row has a check function, so every documented code can be raised.
 */

#ifndef HEALTH_H
#define HEALTH_H

#include "shell/ui/shell.h"

/* The exit status of `health` is the highest one. */
enum severity {
	SEV_WARNING = 1,	/* working, but the next fault may stop it */
	SEV_ERROR = 2,		/* something is blocked or missing */
	SEV_UNKNOWN = 3		/* the daemon is unreachable */
};

/* The nodes that see a condition.  It decides which of them send the alert. */
enum scope {
	SCOPE_NODE = 0,		/* each node sees its own */
	SCOPE_MOUNT,		/* ... while it has mounted the subject */
	SCOPE_CLUSTER,		/* all members see it alike */
	SCOPE_PLANNED,		/* ... and planned work causes it for a while */
	SCOPE_VOLUME,		/* all that have mounted the subject see it */
	SCOPE_SHELL		/* only clustershell can find it */
};

/* The tables that are requested from the daemon. */
enum answer {
	A_STATUS = 0, A_NODES, A_QUORUM, A_LINKS, A_TIMERS, A_FENCE, A_DEVICES,
	A_LOCKSPACES, A_KEY, A_FS, A_FAULTS, A_GATEWAY, A_PROVIDER, A_LIMITS,
	A_JOB_FAILURES, A_SERVICES, A_TOLERANCE, A_ALERTS, A_ACCEPTED,
	A_ADVICE, A_PEER_FS, A_FILE, A_MAX
};

struct health {
	const char	*down;		/* why it is unreachable, or NULL */
	const char	*remedy;	/* the command for that, or NULL */
	const char	*file;		/* error in cluster.yaml, or NULL */
	const char	*full_dir;	/* state directory, if full; or NULL */
	/* Does the daemon's machine have the IP address?  NULL: unknown. */
	bool		(*has_address)(const char *);
	bool		 local;		/* the daemon runs on this machine */
	struct table	*a[A_MAX];	/* NULL: unsupported or denied */
	/*
	 * Rows with code, severity, subject, since_us, text and next.  A
	 * warning that alerts.accept lists also has the field accepted.
	 */
	struct table	*found;
	const struct condition *now;	/* the one being checked */
	char		 why[640];	/* storage for down */
};

#define HEALTH_LINES 4
struct condition {
	const char	*code;		/* stable across versions */
	enum severity	 severity;
	enum scope	 scope;
	void		(*check)(struct health *);
	const char	*means;
	const char	*causes[HEALTH_LINES];	/* ends at NULL */
	const char	*remedies[HEALTH_LINES];
};

/* health_table.c: condition i, most urgent first; NULL after the last. */
const struct condition *health_condition(unsigned i);
/* NULL: there is no such code. */
const struct condition *health_find_code(const char *);
const char *health_severity(enum severity);

/*
 * The table's name in an M_SHOW request.  NULL for A_PEER_FS, which has node,
 * fs and device of the other nodes' mounts.
 */
const char *health_table_name(enum answer);
/* health.c: fills found; returns the highest severity that is not accepted. */
int	 health_find(struct health *);
/* A row function for the answer to "@NAME fs", which fills A_PEER_FS. */
struct health_peer {
	const char	*name;
	struct table	*mounts;
};
bool	 health_add_peer_mount(void *peer, const struct cl_field *, unsigned n);
/* Is the file system of the state directory too full for the daemon? */
bool	 health_is_full(const char *dir);

/* cmd_health.c: queries the daemon, then checks.  Call health_free() after. */
int	 health_ask(struct shell *, struct health *);
void	 health_free(struct health *);
/* Prints one row of found. */
void	 health_line(FILE *, const struct cl_field *, unsigned n);

/* The checks, one per condition. */
void	 daemon_down(struct health *);
void	 node_removed(struct health *);
void	 quorum_lost(struct health *);
void	 quorum_wait_all(struct health *);
void	 node_lost(struct health *);
void	 node_stalled(struct health *);
void	 node_below_fenced(struct health *);
void	 fence_manual(struct health *);
void	 fence_cut_off(struct health *);
void	 fence_misses_disk(struct health *);
void	 fence_disks_unknown(struct health *);
void	 fence_failed(struct health *);
void	 lockspace_blocked(struct health *);
void	 lockspace_orphans(struct health *);
void	 fs_missing(struct health *);
void	 fs_peer_missing(struct health *);
void	 fs_unmounted(struct health *);
void	 fs_remounted(struct health *);
void	 fs_units(struct health *);
void	 fs_options(struct health *);
void	 fs_stale(struct health *);
void	 fs_silent(struct health *);
void	 fs_withdrawn(struct health *);
void	 fs_dead(struct health *);
void	 fs_hidden(struct health *);
void	 fs_unresponsive(struct health *);
void	 fs_recovery(struct health *);
void	 fs_frozen(struct health *);
void	 fs_stuck(struct health *);
void	 fs_damaged(struct health *);
void	 fs_stores_lost(struct health *);
void	 fs_read_error(struct health *);
void	 fs_write_error(struct health *);
void	 fs_writes_held(struct health *);
void	 fs_inexact(struct health *);
void	 fs_no_queue(struct health *);
void	 fs_one_path(struct health *);
void	 check_fs_source(struct health *);
void	 fs_full(struct health *);
void	 fs_nearly_full(struct health *);
void	 check_limits(struct health *);
void	 check_job_failures(struct health *);
void	 check_alerts(struct health *);
void	 check_accepted(struct health *);
void	 check_service_down(struct health *);
void	 check_service_failed(struct health *);
void	 check_service_failed_over(struct health *);
void	 check_service_stuck(struct health *);
void	 check_service_failover(struct health *);
void	 check_service_unready(struct health *);
void	 check_service_unguarded(struct health *);
void	 check_service_unproven(struct health *);
void	 check_service_untrusted(struct health *);
void	 check_service_killed(struct health *);
void	 check_service_held(struct health *);
void	 check_service_outside(struct health *);
void	 gateway_down(struct health *);
void	 gateway_ring(struct health *);
void	 provider_wait(struct health *);
void	 provider_silent(struct health *);
void	 provider_unknown(struct health *);
void	 provider_differs(struct health *);
void	 node_fenced(struct health *);
void	 node_held(struct health *);
void	 node_absent(struct health *);
void	 check_node_away(struct health *);
void	 quorum_fragile(struct health *);
void	 check_quorum_tolerance(struct health *);
void	 quorum_override(struct health *);
void	 quorum_device(struct health *);
void	 quorum_changed(struct health *);
void	 fence_none(struct health *);
void	 check_job_failover(struct health *);
void	 check_fence_access(struct health *);
void	 fence_device(struct health *);
void	 check_fence_forgets(struct health *);
void	 check_fence_keys(struct health *);
void	 check_fence_old_key(struct health *);
void	 fence_untested(struct health *);
void	 check_link_address(struct health *);
void	 link_down(struct health *);
void	 link_narrow(struct health *);
void	 link_impaired(struct health *);
void	 engine_late(struct health *);
void	 config_error(struct health *);
void	 config_drift(struct health *);
void	 key_file(struct health *);
void	 key_change(struct health *);
void	 peer_version(struct health *);
void	 restart_pending(struct health *);
void	 standby_unsaved(struct health *);
void	 check_state_space(struct health *);

#endif /* HEALTH_H */
