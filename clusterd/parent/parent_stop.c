/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The steps of a stop: jobs, services and the gateway, the mounts, the engine,
 * and then the fence process.  The same steps follow the exit of an engine (P2
 * of parent.c).
 */

#include <signal.h>
#include <stdio.h>

#include "base/log.h"
#include "config/service_keys.h"
#include "gateway_child.h"
#include "ipc/kernel_spaces.h"
#include "ipc/proto.h"
#include "kdlm_child.h"
#include "lock_holders.h"
#include "volumes/mounts.h"
#include "parent_internal.h"
#include "parent_maintenance.h"
#include "selffence/diskfence_ack.h"

#define STOP_DRAIN_US  UINT64_C(20000)
#define STOP_POLL_US   UINT64_C(1000000)
#define STOP_IDLE_US   UINT64_C(30000000) /* limit for an idle mount */
#define STOP_ENGINE_US UINT64_C(5000000)
#define STOP_LOG_US    UINT64_C(10000000) /* between two log lines */
#define STOP_FENCE_US  UINT64_C(2000000)
/* Requested repeatedly from the service manager; covers all of the above. */
#define STOP_EXTEND_US UINT64_C(60000000)

/* The engine keeps its vote until other nodes have written back. */
void
engine_waits(void)
{
	char state[128];

	if (parent.stopping != STOP_ENGINE)
		return;
	parent.votes = true;
	/* In a cluster stop, it then stays only while its vote is needed. */
	if (parent.asked)
		supervise_send(&parent.engine, M_STOP, NULL, 0, -1);
	loop_timer_set(parent.stop_limit, STOP_EXTEND_US / 2);
	snprintf(state, sizeof(state),
	    "EXTEND_TIMEOUT_USEC=%llu\n"
	    "STATUS=waiting for the mounts of other nodes",
	    (unsigned long long)STOP_EXTEND_US);
	proc_notify(state);
}

/* Starts the next step of a stop; without a stop, schedules the next engine. */
static void
stop_next(void)
{
	char state[256];

	loop_timer_stop(parent.stop_limit);
	switch (parent.stopping) {
	case STOP_NO:
		parent.state = CHILD_OFF;
		loop_timer_set(parent.engine.timer, parent.engine_wait);
		break;
	case STOP_MOUNTS:
		parent.stopping = STOP_ENGINE;
		if (parent.state == CHILD_STARTING ||
		    parent.state == CHILD_UP) {
			service_child_stop(parent.services);
			parent_maint_update(parent.maint, parent.hurried);
			supervise_send(&parent.engine, M_STOP, NULL, 0, -1);
			/*
			 * First the engine gets time to send them the reason.
			 */
			lock_holders_revoke(parent.programs,
			    parent_release_us() / 2, parent_release_us());
			loop_timer_set(parent.stop_limit,
			    STOP_ENGINE_US + parent_release_us());
			snprintf(state, sizeof(state),
			    "EXTEND_TIMEOUT_USEC=%llu\n"
			    "STATUS=waiting for programs to release their "
			    "locks",
			    (unsigned long long)(STOP_EXTEND_US +
				parent_release_us()));
			proc_notify(state);
			break;
		}
		/* FALLTHROUGH */
	case STOP_ENGINE:
		parent.state = CHILD_OFF;
		parent.stopping = STOP_FENCE;
		if (fence_child_stop(&parent.fence))
			loop_timer_set(parent.stop_limit, STOP_FENCE_US);
		else
			loop_stop(parent.loop);
		break;
	case STOP_FENCE:
		break;
	}
}

/* kernel_spaces.5.  Without an engine nobody can release persistent locks. */
static bool
is_node_in_use(void)
{
	return mounts_count(parent.mounts) > 0 ||
	    (parent.state == CHILD_UP && !parent.hurried &&
		volumes_stop_services(parent.volumes)) ||
	    kdlm_child_busy(parent.kdlm) ||
	    (parent.state == CHILD_UP && kspaces_persistent(NULL, 0) > 0);
}

static void
persistent_progress(char *text, size_t size)
{
	static uint64_t logged;
	uint64_t now = clock_boot_us();
	char names[256];

	if (kspaces_other_persistent(service_is_space, names, sizeof(names)) >
	    0)
		snprintf(text, size,
		    "waiting for the persistent locks in %s: have their "
		    "programs unlock them; for orphans, once nothing on this "
		    "node uses what they protect: clustershell --yes purge "
		    "LOCKSPACE",
		    names);
	else if (service_child_has_locks())
		strlcpy(text,
		    "waiting for a service; see: clustershell service", size);
	else
		return;
	if (logged != 0 && now - logged < STOP_LOG_US)
		return;
	logged = now;
	log_info("%s", text);
}

/* True while jobs, services or the gateway end.  Then it stops the mounts. */
static bool
drain_clients(void)
{
	static const char why[] = "the daemon stops";
	char state[128];
	bool services;

	if (!parent.draining)
		return false;
	services = service_child_drain(parent.services, why);
	parent.draining = parent.state == CHILD_UP && !parent.hurried &&
	    (lock_holders_end_jobs(parent.programs, END_ALL_JOBS, why) ||
		services || gateway_child_runs(parent.gateway));
	if (!parent.draining) {
		volumes_suspend(parent.volumes, why);
		kdlm_child_stop(parent.kdlm);
		return false;
	}
	snprintf(state, sizeof(state),
	    "EXTEND_TIMEOUT_USEC=%llu\nSTATUS=waiting for %s to end",
	    (unsigned long long)STOP_EXTEND_US, services ? "services" : "jobs");
	proc_notify(state);
	loop_timer_set(parent.stop_limit, STOP_DRAIN_US);
	return true;
}

/* Called when the last mount, agent or lock holder is gone. */
void
parent_advance(void *arg)
{
	bool down = parent.state == CHILD_DOWN;

	if (drain_clients() || is_node_in_use() ||
	    service_child_is_busy(parent.services) ||
	    (down &&
		(lock_holders_count(parent.programs) > 0 || parent.fence.busy)))
		return;
	if (down) {
		diskfence_ack_over(parent.diskfence, parent.writes);
		watchdog_feed_over(parent.watchdog,
		    diskfence_ack_clean(parent.writes));
	}
	/* Exits during normal operation need no action. */
	if (down || parent.stopping == STOP_MOUNTS)
		stop_next();
}

/* Waits while they make progress, so that their data is not lost. */
static void
wait_for_mounts(void)
{
	char text[512], state[640];

	mounts_tend(parent.mounts, STOP_IDLE_US, text, sizeof(text));
	kdlm_child_progress(parent.kdlm, text, sizeof(text));
	persistent_progress(text, sizeof(text));
	snprintf(state, sizeof(state), "EXTEND_TIMEOUT_USEC=%llu\nSTATUS=%s",
	    (unsigned long long)STOP_EXTEND_US, text);
	proc_notify(state);
	loop_timer_set(parent.stop_limit, STOP_POLL_US);
}

/* Kills the processes that the current step waits for. */
static void
stop_now(void)
{
	if (parent.stopping != STOP_MOUNTS || parent.state == CHILD_DOWN)
		lock_holders_revoke(parent.programs, 0, 0);
	switch (parent.stopping) {
	case STOP_MOUNTS:
		mounts_signal(parent.mounts, SIGKILL,
		    "a second signal to stop arrived");
		break;
	case STOP_ENGINE:
		if (parent.engine.pid == 0)
			break;
		log_warnx("engine: does not stop: killed");
		supervise_signal(&parent.engine, SIGKILL);
		break;
	case STOP_FENCE:
		supervise_signal(&parent.fence.proc, SIGKILL);
		break;
	case STOP_NO:
		break;
	}
}

void
parent_stop_timeout(void *arg)
{
	if (drain_clients())
		return;
	if (parent.stopping != STOP_MOUNTS)
		stop_now();
	else if (parent.state == CHILD_UP && !is_node_in_use())
		stop_next(); /* no event marks the last persistent lock's end */
	else
		wait_for_mounts();
}

void
parent_stop(void)
{
	proc_notify("STOPPING=1");
	parent.stopping = STOP_MOUNTS;
	loop_timer_stop(parent.engine.timer);
	loop_timer_stop(parent.fence.proc.timer);
	gateway_child_stop(parent.gateway);
	parent_maint_stop(parent.maint);
	parent.draining = true;
	/* A teardown in progress continues the stop when it completes. */
	if (drain_clients() || parent.state == CHILD_DOWN)
		return;
	if (is_node_in_use())
		wait_for_mounts();
	else
		stop_next();
}

void
parent_on_term(void *arg)
{
	/* A second signal means stop at once. */
	parent.hurried = parent.asked;
	if (parent.hurried && parent.votes)
		parent_maint_update(parent.maint, true);
	else if (parent.hurried)
		stop_now();
	parent.asked = true;
	if (parent.stopping != STOP_NO)
		return;
	log_info("stopping");
	parent_stop();
}
