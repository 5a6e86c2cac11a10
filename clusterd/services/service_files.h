/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The files of services on a node.
 *
 *   RUN/services/NAME.held    The node may have the lock, processes and
 *                             addresses of this service.
 *   RUN/services/NAME.permit  systemd may start its units.  The file is empty
 *                             until they have been active.
 *   RUN/services/NAME.since   The monotonic time of the last new permit.
 *   RUN/services/NAME.started A bit for each unit that a resume has started.
 *   RUN/services/UNIT.stop    The guard writes it when a run ends under the
 *                             permit: systemd's jobs, and then the run's
 *                             InvocationID=.
 *   RUN/services/NAME.new     No node is known to have held the service.
 *   RUN/services/NAME.guest   For clusterd-guest(8): a line with the path of
 *                             the XML, and one for each mount point.
 *   RUN/services/in-force     The revision in force has services.
 *   RUN/services/lock         One runner or one release works at a time.
 *   /etc/cluster/.services    The services of the revision in force, for the
 *                             generator, which runs before /var is mounted.
 *   STATE/service.NAME        The last wish: "1 SERIAL VERB NODE-ID", and a
 *                             second line with the numbers of its tail.
 *   STATE/failover            "1", and a line with the name of each guest whose
 *                             key failover has taken effect.
 *
 * A held file has one line of this form, and the record one for each service:
 *
 *   1 NAME STOP-TIMEOUT-US [unit=UNIT | volume=NAME | address=ADDRESS] ...
 *       [interface=NAME] [ordered=yes] [failover=reservation]
 *       [move=PHASE,PEER-ID,SERIAL,DEADLINE-US]
 */

#ifndef SERVICE_FILES_H
#define SERVICE_FILES_H

#include "config/service_keys.h"
#include "privsep/clusterd.h"

#define SERVICE_DIR	RUN_DIR "/services"
#define SERVICE_PERMIT	SERVICE_DIR "/%s.permit"
#define SERVICE_JOBS	SERVICE_DIR "/%s.stop"
#define SERVICE_NEW	SERVICE_DIR "/%s.new"
#define SERVICE_IN_FORCE SERVICE_DIR "/in-force"
#define SERVICE_RECORD	"/etc/cluster/.services"

/* Starts zeroed.  An entry has only the values that a held file stores. */
struct service_list {
	unsigned	 n;
	struct conf_service v[CONF_SERVICES_MAX];
};

enum permit_state { PERMIT_NONE = 0, PERMIT_GIVEN, PERMIT_USED };

/* Functions that return a bool set errno if it is false. */

/* Returns the locked descriptor, or -1 if another process keeps the lock. */
int	 service_lock_files(void);
bool	 service_write_held(const struct conf_service *);
/* Writes the held file, with the node's part in a migration. */
bool	 service_write_move(const struct conf_service *,
	    const struct service_move *);
/* Gives MOVE_NONE if the held file has no valid part. */
void	 service_read_move(const char *name, struct service_move *);
bool	 service_remove_held(const char *name);
bool	 service_is_listed(const struct service_list *, const char *name);
bool	 service_read_held(struct service_list *);
/* First replaces each damaged held file by its entry among these n. */
bool	 service_read_mended(struct service_list *, const struct conf_service *,
	    unsigned n);
bool	 service_is_held(const char *name);
/* Also true if the directory cannot be read. */
bool	 service_has_held(void);
bool	 service_set_permit(const char *name, enum permit_state);
enum permit_state service_get_permit(const char *name);
bool	 service_set_permit_time(const char *name);
/* In microseconds, as systemd's timestamps; 0 if it is unknown. */
uint64_t service_get_permit_time(const char *name);
bool	 service_set_started(const char *name, uint32_t units);
uint32_t service_get_started(const char *name);
bool	 service_set_new(const char *name, bool is_new);
bool	 service_is_new(const char *name);

/* A missing record is an empty list. */
bool	 service_read_record(struct service_list *);
bool	 service_is_recorded(const struct conf *);
/* Does the record have this entry's units and addresses? */
bool	 service_has_record(const struct conf_service *);
bool	 service_write_record(const struct conf *);

/* A missing file gives zeros.  So does a failure. */
bool	 service_read_wish(const char *statedir, const char *name,
	    struct service_wish *);
bool	 service_write_wish(const char *statedir, const char *name,
	    const struct service_wish *);

#endif /* SERVICE_FILES_H */
