/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * After a write in doubt (writes.h) the node needs a fence.  If a disk fails on
 * most nodes together, no quorum is left to fence them.  So the parent waits
 * for one fence timeout, and then does what the fence would have done.
 *
 * parent_reboot.1  The machine reboots only if its first fence level cuts the
 *     power, with power_on, and never after a request to stop.
 * parent_reboot.2  It reboots at most once an hour.  The time is on disk first.
 * parent_reboot.3  No engine runs meanwhile: a new incarnation would tell the
 *     other nodes that all earlier writes are over.
 */

#include <sys/stat.h>

#include <limits.h>
#include <stdio.h>
#include <time.h>

#include "base/file.h"
#include "base/log.h"
#include "host/reboot.h"
#include "ipc/down_note.h"
#include "ipc/proto.h"
#include "ipc/writes.h"
#include "parent_internal.h"
#include "process/metadata.h"
#include "process/run.h"
#include "selffence/watchdog.h"
#include "volumes/volume_unit.h"

#define INTERVAL_S  3600
#define METADATA_US UINT64_C(10000000)

static struct {
	struct loop_timer *timer;
	bool second_half;     /* of the wait */
	const char *obstacle; /* why the operator must reboot, or NULL */
	char stamp[PATH_MAX]; /* modified before each reboot */
} plan;

static bool
has_failed_write(void)
{
	return (writes_doubt(parent.writes) & WRITES_FAILED) != 0;
}

/* An agent that fails to describe itself may be one for storage. */
static bool
cuts_power(const struct conf_device *d)
{
	char path[PATH_MAX], why[256];
	struct metadata *md;
	bool cuts;

	if (d->driver != DRIVER_AGENT || conf_agent_reserves(d) ||
	    conf_agent_permits(d) ||
	    !run_find(d->agent, path, sizeof(path), why, sizeof(why)))
		return false;
	if (!conf_agent_asked(d))
		return true;
	md = metadata_ask(path, d->user, METADATA_US, why, sizeof(why));
	cuts = md != NULL && (md->actions & ACTION_ON) && !metadata_fabric(md);
	metadata_free(md);
	return cuts;
}

/* parent_reboot.1 */
static bool
fence_reboots(const struct conf *c, const struct conf_node *n)
{
	if (!c->fence_power_on || n == NULL || n->nlevels == 0)
		return false;
	for (unsigned i = 0; i < n->levels[0].ndevices; i++)
		if (cuts_power(&c->devices[n->levels[0].devices[i]]))
			return true;
	return false;
}

/* parent_reboot.2.  If the clock was set back, the uptime decides. */
static bool
rebooted_recently(void)
{
	time_t now = time(NULL);
	struct stat st;

	if (stat(plan.stamp, &st) == -1)
		return false;
	if (st.st_mtime > now)
		return clock_boot_us() / 1000000 < INTERVAL_S;
	return now - st.st_mtime < INTERVAL_S;
}

static void
announce_reboot(const char *detail)
{
	char why[256];

	(void)snprintf(why, sizeof(why),
	    "a failed write may still reach a shared disk, so this machine "
	    "needs a reboot; %s",
	    detail);
	down_note_write(parent.set->opts.empty, why, "reboot");
	log_warnx("%s", why);
}

static void
on_reboot_timer(void *arg)
{
	/* At a shutdown, our SIGTERM may come long after the unmount. */
	if (parent.stopping != STOP_NO || unit_system_stops())
		return;
	if (!plan.second_half) {
		/* By now a device has completed an interrupted "off". */
		supervise_send(&parent.fence.proc, M_FENCE_RESUME, NULL, 0, -1);
		plan.second_half = true;
		loop_timer_set(plan.timer,
		    parent.set->conf->fence_timeout_us / 2);
		return;
	}
	if (file_replace(plan.stamp, "", 0) == -1)
		log_warn("%s", plan.stamp);
	else
		(void)reboot_now(reboot_open(watchdog_system()->root), true);
	plan.obstacle = "the automatic reboot has failed";
	parent_stop();
}

bool
parent_reboot_begin(void)
{
	const struct conf *c = parent.set->conf;
	char detail[64];

	if (!parent.was_ready || !has_failed_write())
		return false;
	(void)snprintf(plan.stamp, sizeof(plan.stamp), "%s/rebooted",
	    parent.set->statedir);
	if (!fence_reboots(c, conf_node(c, parent.set->self)))
		plan.obstacle = "an automatic reboot needs power fencing with "
				"power_on";
	else if (rebooted_recently())
		plan.obstacle = "the last automatic reboot was less than an "
				"hour ago: repair the disk first";
	if (plan.obstacle != NULL)
		return false;
	(void)snprintf(detail, sizeof(detail),
	    "clusterd reboots it within %u s",
	    (unsigned)(c->fence_timeout_us / 1000000));
	announce_reboot(detail);
	plan.timer = loop_timer_new(parent.loop, on_reboot_timer, NULL);
	loop_timer_set(plan.timer, c->fence_timeout_us / 2);
	return true;
}

void
parent_reboot_end(void)
{
	if (has_failed_write())
		announce_reboot(plan.obstacle != NULL ?
			plan.obstacle :
			"clusterd cannot start before that");
}
