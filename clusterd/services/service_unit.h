/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Examines and starts the units of a service.  All functions may block. */

#ifndef SERVICE_UNIT_H
#define SERVICE_UNIT_H

#include "config/service_keys.h"

#define CGROUPS		"/sys/fs/cgroup"
#define SERVICE_TARGET	"clusterd-service-%s.target"
#define SERVICE_NAME_LEN 192	/* of its slice or target */
#define SYSTEMCTL_US	UINT64_C(30000000)
#define SAY(text, ...)	(void)snprintf(text, SERVICE_TEXT, __VA_ARGS__)

/* A service has the state of its first unit to end, or else the highest. */
enum units_state {
	UNITS_UNKNOWN = 0,	/* systemd has not answered */
	UNITS_ACTIVE,
	UNITS_STOPPING,
	UNITS_STARTING,
	UNITS_HALTED,		/* a stop job ends it, or has ended it */
	UNITS_FAILED
};

enum halt_origin {
	HALT_NONE = 0,
	HALT_OVER,		/* another unit, which permits a start now */
	HALT_PASSING,		/* another unit, a volume or a shutdown */
	HALT_OPERATOR
};

struct units_probe {
	enum units_state state;
	unsigned	 unit;		/* the index of a unit in that state */
	enum halt_origin halt;		/* the caller's: units_explain_halt() */
	char		 cause[SERVICE_TEXT];	/* of that state */
	char		 obstacle[SERVICE_TEXT];	/* "": they can run here */
	/* These have a bit for each unit. */
	uint32_t	 running;	/* not stopped, or processes remain */
	uint32_t	 loaded;
	uint32_t	 unguarded;
	uint32_t	 enabled;
	uint32_t	 disabled;	/* it could be enabled */
	uint32_t	 down;		/* it has ended, and may not rest */
	uint32_t	 with_target;	/* unit_ends_with_target() */
	uint32_t	 failed;	/* UNITS_FAILED */
	uint32_t	 unstopped;	/* STOP_FAILED */
	uint64_t	 runs[CONF_UNITS_MAX];	/* unit_identify_run() */
	uint64_t	 run;		/* their sum, but for triggered units */
	uint64_t	 ends;		/* units_hash_ends(), taken first */
	bool		 queued;	/* a stopped unit has a job */
	unsigned	 restarts;	/* the sum of NRestarts= */
	bool		 outside;	/* a main process left the slice */
	char		 slow[CONF_UNIT_LEN];	/* may outlast stop_timeout */
	/* The caller sets these. */
	bool		 exposed;	/* runner_guard.1 */
	char		 distrust[SERVICE_BRIEF];	/* programs_examine() */
};

/*
 * Runs a program, with a timeout; the user "" is root.  Returns true for status
 * 0; otherwise why has the way it ended, and last its last line.
 */
bool	 run_command(const char *const *argv, const char *user,
	    uint64_t timeout_us, char why[SERVICE_TEXT],
	    char last[SERVICE_BRIEF]);
/* Runs systemctl with the words, and with the units that are not in skip. */
bool	 units_control(const struct conf_service *, const char *const *words,
	    uint32_t skip, uint64_t timeout_us, char why[SERVICE_TEXT]);
/* Lists the active units of all services, for units_are_unchanged(). */
bool	 units_list_active(const struct conf *);
/* Fetches the properties of a unit for the functions below. */
bool	 unit_show(const char *unit);
/* The result is valid until the next call. */
const char *unit_get(const char *property);
bool	 unit_is(const char *property, const char *value);
uint64_t unit_get_number(const char *property);
bool	 unit_is_stopped(void);
bool	 unit_lists(const char *property, const char *unit);
/* Returns a bit for each unit of that service which the property lists. */
uint32_t unit_find_listed(const char *property, const struct conf_service *);
/* Fetches the properties too.  Is the unit active, and without a job? */
bool	 unit_is_steady(const char *unit);
/* Has its last start succeeded? */
bool	 unit_was_active(void);
/* Has its main program ended that run, without a stop job? */
bool	 unit_has_exited(void);
/* STOP_CLEAN also for a unit that has not stopped. */
enum stop_outcome unit_judge_stop(void);
/* Has the last command printed this text? */
bool	 units_have_said(const char *);

/* The kernel removes only an empty control group; any other error is false. */
bool	 units_is_group_empty(const char *group);
void	 units_name_slice(const char *service, char name[SERVICE_NAME_LEN]);

/* service_halt.c */
/* For a stopped unit whose properties have been fetched. */
bool	 unit_was_stopped_by_job(const char *unit);
/* Returns a hash of the InvocationID= of its last run; 0 if that is unknown. */
uint64_t unit_identify_run(const char *unit);
/* The result changes whenever the guard records the end of a run. */
uint64_t units_hash_ends(const struct conf_service *);
/* Is a stop of the target, as in a shutdown, the end of that run? */
bool	 unit_ends_with_target(const struct conf_service *, const char *unit,
	    uint64_t run);
/* May the unit's own failure have caused its stop job? */
bool	 unit_has_failed_in_cycle(void);
enum halt_origin units_explain_halt(const struct conf *,
	    const struct conf_service *, unsigned unit);

/* service_probe.c */
void	 units_probe(const struct conf_service *, struct units_probe *);
/* Are the same units active, and has no run ended since that probe? */
bool	 units_are_unchanged(const struct conf_service *,
	    const struct units_probe *);
/*
 * Waits for the start, and probes.  A start that fails gives UNITS_FAILED.
 * paused has a bit for each service whose units must not start with these.
 */
void	 units_start(const struct conf *, const struct conf_service *,
	    uint64_t paused, struct units_probe *);
/* Stops the units that units_start() has started during a pause. */
void	 units_undo_start(const struct conf_service *);

#endif /* SERVICE_UNIT_H */
