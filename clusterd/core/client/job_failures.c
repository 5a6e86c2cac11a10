/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A job fails repeatedly from the third failure of a series on, until twice the
 * last interval between its failures has passed without another one.
 */

#include <errno.h>

#include "job_failures.h"

#define SERIES_US UINT64_C(900000000) /* the longest interval in a series */
#define REPEATED  3

/* Returns the job's record, or else the one with the oldest failure. */
static struct job_failure *
find_record(struct job_failure *all, const char *name)
{
	struct job_failure *oldest = all;

	for (struct job_failure *f = all; f < all + JOB_FAILURES_MAX; f++) {
		if (strcmp(f->name, name) == 0)
			return f;
		if (f->last < oldest->last)
			oldest = f;
	}
	return oldest;
}

void
job_failures_add(struct job_failure all[JOB_FAILURES_MAX],
    const struct note *note, struct bus *bus)
{
	char name[JOB_NAME_MAX + 1];
	struct job_failure *f;
	struct rbuf r;
	uint8_t status;

	rbuf_init(&r, note->data, note->len);
	rbuf_str(&r, name, sizeof(name));
	status = rbuf_u8(&r);
	if (!rbuf_done(&r) || name[0] == '\0') {
		bus_client_result(bus, note->client, note->msgid, EINVAL,
		    "malformed request");
		return;
	}
	f = find_record(all, name);
	if (strcmp(f->name, name) != 0 || bus->now - f->last > SERIES_US) {
		*f = (struct job_failure){ .first = bus->now };
		strlcpy(f->name, name, sizeof(f->name));
	}
	if (++f->count >= REPEATED)
		f->until = bus->now + 2 * (bus->now - f->last) + JOB_RESTART_US;
	f->last = bus->now;
	f->status = status;
	/* A failure every few seconds would displace all other events. */
	if (f->count <= REPEATED)
		bus_event(bus, EVK_CLIENT, EVL_WARN,
		    "job %s: failed with status %u%s", name, status,
		    f->count < REPEATED ?
			"" :
			"; further failures are counted only in health");
	bus_client_result(bus, note->client, note->msgid, 0, "recorded");
}
