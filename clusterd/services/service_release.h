/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Ends a service on this machine.  A release needs no daemon, and can be
 * repeated after an interruption at any step.
 *
 * service_release.1  The permit goes first.  After that systemd starts no
 *     program of the units, except the test for the permit.
 * service_release.2  The service is gone when systemd shows each unit as
 *     stopped, its control groups are empty afterwards, and the kernel then
 *     lists none of its addresses.  An error proves none of these.
 * service_release.3  The work of a unit with RemainAfterExit= may outlive its
 *     processes, so its ExecStop= must also have succeeded.
 * service_release.4  A service with the kernel's NFS server is gone only when
 *     the kernel counts no thread of nfsd, after the groups were found empty.
 */

#ifndef SERVICE_RELEASE_H
#define SERVICE_RELEASE_H

#include "config/service_keys.h"

/* A release that takes so much longer than stop_timeout is stuck. */
#define RELEASE_LATE_US	UINT64_C(5000000)

#define SERVICE_GROUP_LEN 512

/* Is told what remains, whenever that changes. */
typedef void (*release_progress_fn)(const char *service, const char *remains,
	    enum stop_outcome);

/* NULL, or the reason why this machine cannot run services. */
const char *service_check_machine(const char *rundir);
/* Gets the path of its slice, below CGROUPS. */
bool	 service_find_slice(const struct conf_service *,
	    char group[SERVICE_GROUP_LEN]);
/* Writes a file of a control group. */
bool	 service_write_group(const char *path, const char *value);
/* Is any process left in the slice?  An error counts as true. */
bool	 service_has_processes(const struct conf_service *);
/* Of its slice, in microseconds; 0 if unknown. */
uint64_t service_get_cpu_time(const struct conf_service *);
/* Returns when the service is gone, however long that takes. */
enum stop_outcome service_release(const struct conf_service *,
	    release_progress_fn);
/*
 * The two functions for a node without an engine.  The first removes the
 * permits and addresses of all held services, kills their processes, and proves
 * nothing.  The second also releases them, and keeps the lock of the files.  It
 * returns false with errno if files cannot be locked or read.
 */
void	 service_cut_all(void);
bool	 service_release_all(release_progress_fn);

#endif /* SERVICE_RELEASE_H */
