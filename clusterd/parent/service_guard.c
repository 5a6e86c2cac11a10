/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Each unit gets a drop-in, with which systemd skips its start without the
 * permit.  The volumes are required by a target that only the runner starts.
 * So a package's restart of the unit never waits for a volume on another node.
 */

#include <sys/stat.h>

#include <errno.h>
#include <stdio.h>

#include "volumes/cover.h"
#include "service_guard.h"
#include "services/service_files.h"
#include "services/service_unit.h"
#include "volumes/volume_unit.h"

#define HEADER                                                                 \
	"# Written by mount.clusterd; see clusterd-services(7).\n[Unit]\n"
/*
 * systemd does not remember whether a job has ended a unit.  A guest lacks its
 * permit during a migration, so its held file stands in.
 */
#define RECORD_JOBS                                                            \
	"ExecStopPost=-+/bin/sh -c '[ ! -e " SERVICE_DIR "/%s.%s ] || "        \
	"{ /bin/systemctl --full list-jobs && echo $$INVOCATION_ID; } "        \
	">\"" SERVICE_JOBS "\"' %%n\n"

static bool
is_service(const char *unit)
{
	return strcmp(conf_unit_suffix(unit), ".service") == 0;
}

/* Some versions of systemd skip conditions for Restart=, but not commands. */
static bool
write_dropin(const struct conf_service *s, unsigned index)
{
	const char *service = s->name, *unit = s->units[index];
	char path[PATH_MAX], slice[SERVICE_NAME_LEN];
	FILE *f;

	(void)snprintf(path, sizeof(path), "%s.d", unit);
	(void)mkdir(path, 0755);
	(void)strlcat(path, "/zz-clusterd.conf", sizeof(path));
	if ((f = fopen(path, "wxe")) == NULL)
		return errno == EEXIST;
	units_name_slice(service, slice);
	fprintf(f,
	    HEADER "ConditionPathExists=" SERVICE_PERMIT
		   "\nPartOf=" SERVICE_TARGET "\n",
	    service, service);
	/* systemd then stops them in reverse, also in a shutdown. */
	for (unsigned i = 0; s->ordered && is_service(unit) && i < index; i++)
		if (is_service(s->units[i]))
			fprintf(f, "After=%s\n", s->units[i]);
	if (is_service(unit))
		fprintf(f,
		    "\n[Service]\nExecCondition=+test -e " SERVICE_PERMIT
		    "\nSlice=%s\n" RECORD_JOBS,
		    service, slice, service,
		    conf_service_is_guest(s) ? "held" : "permit", "$$0");
	if (conf_service_is_guest(s))
		fprintf(f, "TimeoutStopSec=%lluus\n",
		    (unsigned long long)s->stop_us);
	return fclose(f) == 0;
}

/* Sockets and paths precede the daemon, so their order would form a cycle. */
static bool
write_target(const struct conf_service *s, const struct mount_points *points)
{
	char name[UNIT_MAX], dir[PATH_MAX];
	FILE *f;

	(void)snprintf(name, sizeof(name), SERVICE_TARGET, s->name);
	if ((f = fopen(name, "wxe")) == NULL)
		return errno == EEXIST;
	fprintf(f,
	    HEADER "Description=Cluster service %s\nAfter=clusterd.service\n",
	    s->name);
	/* systemd forgets the history of a stopped unit that no unit names. */
	for (unsigned i = 0; i < s->nunits; i++)
		fprintf(f, "%s=%s\n",
		    is_service(s->units[i]) ? "Before" : "PropagatesReloadTo",
		    s->units[i]);
	for (unsigned i = 0; i < points->n; i++) {
		cover_resolve(points->fs[i].mount, dir);
		if (conf_service_has_volume(s, points->fs[i].name) &&
		    unit_name(dir, name))
			fprintf(f, "Requires=%s\nAfter=%s\n", name, name);
	}
	return fclose(f) == 0;
}

bool
guard_write(const struct conf_service *s, const struct mount_points *points)
{
	bool ok = true;

	for (unsigned i = 0; i < s->nunits; i++)
		ok = write_dropin(s, i) && ok;
	return write_target(s, points) && ok;
}
