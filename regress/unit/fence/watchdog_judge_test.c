/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Enumerates the watchdog fence: each way to lose a node, and each behaviour of
 * each step on that node.  It proves that a fenced machine cannot write, and
 * that a node with a working watchdog is fenced without an operator.
 * reset_story_test covers the cold start.
 *
 * The fencing modules of all nodes and the victim's selffence/ are real.  This
 * file models the device, the victim's processes and their writes; it opens no
 * real watchdog.
 */

#include <atf-c.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/watchdog.h>
#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "ipc/watchdog_rules.h"
#include "regress/rig/core/choices.h"
#include "regress/rig/core/evidence_rig.h"
#include "regress/rig/core/fake_loop.h"
#include "selffence/watchdog_feed.h"

#define TICK_US	   (SECOND / 4)
#define FAILURE_US SECOND

enum {
	VICTIM = 4,
	ALL_NODES = 0x1e,
	SURVIVORS = 0x0e,
	TIMEOUT = 8,	    /* s, as configured */
	DEVICE_TIMEOUT = 60 /* s, until another is set */
};

enum loss {
	POWER_OFF,
	LINKS_CUT,
	OVERRIDDEN, /* an operator excludes it, and it keeps its lease */
	LOSSES
};

enum step {
	OPEN,
	IDENTIFY,
	SET_TIMEOUT,
	GET_TIMEOUT,
	ENGINE, /* sends keepalives; this and later steps follow the loss */
	FEED,
	STOP,	 /* the mounts exit after the engine */
	RESTART, /* of a parent that has died */
	STEPS
};

enum behaviour {
	WORKS,
	FAILS,
	HANGS,
	DIES,
	GARBAGE,
	HANGS_THEN_DIES, /* only a feed: the longest delay of the reset */
	BEHAVIOURS
};

static struct world {
	enum loss loss;
	int behaviours[STEPS]; /* -1: not chosen */
	struct rig *rig;
	uint64_t lost_at; /* when the victim's lease ends */
	bool lost, viewed, fenced;
	/* The device. */
	int timeout;	   /* s */
	uint64_t reset_at; /* 0: it is not armed */
	/* The victim. */
	bool on, engine, writes;
	bool restarted; /* the engine is a later one, without mounts */
	bool gone;	/* the parent has died, or hangs for ever */
	struct watchdog_feed *feed;
	struct writes_page page;
} w;

static enum behaviour
choose_behaviour(enum step step)
{
	if (step >= ENGINE && !w.lost)
		return WORKS;
	if (w.behaviours[step] == -1)
		w.behaviours[step] = (int)choices_take(
		    step == FEED ? BEHAVIOURS : HANGS_THEN_DIES);
	return (enum behaviour)w.behaviours[step];
}

static void
require_claim(bool holds, const char *otherwise)
{
	static const char *const losses[] = { "power off", "links cut",
		"overridden" };
	static const char *const steps[] = { "open", "identify", "set timeout",
		"get timeout", "engine", "feed", "stop", "restart" };
	static const char *const words[] = { "works", "fails", "hangs", "dies",
		"gives garbage", "hangs, then dies" };
	char trace[256] = "";

	for (unsigned i = 0; !holds && i < STEPS; i++)
		if (w.behaviours[i] != -1)
			snprintf(trace + strlen(trace),
			    sizeof(trace) - strlen(trace), " %s %s;", steps[i],
			    words[w.behaviours[i]]);
	ATF_REQUIRE_MSG(holds, "%s: %s:%s", otherwise, losses[w.loss], trace);
}

/* The device.  Its clock is 9 percent slow. */

static void
feed_device(void)
{
	w.reset_at = clock_boot_us() + (uint64_t)w.timeout * SECOND / 100 * 109;
}

/* Passes time for the device and the other nodes, but not for the parent. */
static void
pass_tick(void)
{
	fake_loop_skip(TICK_US);
	if (w.reset_at != 0 && w.reset_at <= clock_boot_us())
		w.on = w.writes = false;
	advance(w.rig, TICK_US);
	if (w.lost && !w.viewed && clock_boot_us() >= w.lost_at) {
		w.viewed = true;
		w.rig->rule =
		    w.loss == OVERRIDDEN ? VOTE_OVERRIDE : VOTE_MAJORITY;
		view(w.rig, SURVIVORS, 0, FEATURES);
	}
	w.fenced = w.viewed && last(w.rig, 2).state == FS_DONE;
	require_claim(!w.fenced || !w.writes,
	    "a node that can write is fenced");
}

static void
hang_until_last_moment(void)
{
	while (clock_boot_us() + TICK_US < w.reset_at)
		pass_tick();
}

/* The kernel closes the device, which feeds it. */
static void
kill_parent(void)
{
	feed_device();
	w.gone = true;
	w.engine = false;
}

/* Returns false if the call gives no result; a parent that hangs is gone. */
static bool
call_device(enum step step)
{
	enum behaviour b = choose_behaviour(step);

	w.gone |= b == HANGS || b == DIES;
	errno = EIO;
	return b == WORKS || b == GARBAGE;
}

static int
open_device(const char *path)
{
	if (!call_device(OPEN))
		return -1;
	feed_device();
	return open("/dev/null", O_WRONLY | O_CLOEXEC);
}

/* Only the last feed of a lease is delayed: that puts off the reset most. */
static int
take_feed(void)
{
	uint64_t next = clock_boot_us() + wdrule_interval(TIMEOUT * SECOND);
	enum behaviour b =
	    next + TICK_US < w.lost_at ? WORKS : choose_behaviour(FEED);

	if (b == HANGS || b == HANGS_THEN_DIES)
		hang_until_last_moment();
	if (b != FAILS)
		feed_device();
	if (b == HANGS_THEN_DIES)
		hang_until_last_moment();
	if (b == DIES || b == HANGS_THEN_DIES)
		kill_parent();
	errno = EIO;
	return b == FAILS || b == GARBAGE ? -1 : 0;
}

static int
control_device(int fd, unsigned long what, void *arg)
{
	enum step step = what == WDIOC_GETSUPPORT ? IDENTIFY :
	    what == WDIOC_SETTIMEOUT		  ? SET_TIMEOUT :
						    GET_TIMEOUT;
	struct watchdog_info *info = arg;
	int *seconds = arg;
	bool garbage;

	if (what == WDIOC_KEEPALIVE)
		return take_feed();
	if (!call_device(step))
		return -1;
	garbage = w.behaviours[step] == GARBAGE;
	if (step == IDENTIFY)
		info->options = garbage ? UINT32_MAX : WDIOF_MAGICCLOSE;
	if (step == GET_TIMEOUT)
		*seconds = garbage ? -1 : w.timeout;
	/* Some devices round the timeout up, and do not say so. */
	if (step == SET_TIMEOUT) {
		w.timeout = garbage ? 2 * *seconds : *seconds;
		feed_device();
	}
	return 0;
}

/* The victim's processes. */

static void
start_engine(void)
{
	watchdog_feed_begin(w.feed, NULL);
	w.engine = true;
}

static void
end_engine(const char *why)
{
	enum behaviour b = w.restarted ? WORKS : choose_behaviour(STOP);

	w.engine = false;
	watchdog_feed_ended(w.feed);
	if (b == DIES)
		kill_parent();
	if (b == DIES || b == HANGS)
		return;
	/* A garbled record of writes counts as a write in flight. */
	w.writes &= w.restarted || b != WORKS;
	watchdog_feed_over(w.feed, !w.writes);
	w.restarted = true;
	start_engine();
}

/* Returns whether an engine has started. */
static bool
start_parent(void)
{
	static const struct watchdog_system system = { .root = "/nonexistent",
		.guest = true,
		.open = open_device,
		.ioctl = control_device };

	w.gone = false;
	w.feed =
	    watchdog_feed_new(NULL, &system, w.rig->conf, VICTIM, end_engine);
	if (!watchdog_feed_ready(w.feed, &w.page, !w.writes) || w.gone)
		return false;
	start_engine();
	return true;
}

/* A parent that was killed does not write to its page. */
static void
free_parent(void)
{
	static struct writes_page unused;

	watchdog_feed_free(w.feed, &unused);
}

/* A new parent may die as often as it is started. */
static void
restart_parent(void)
{
	enum behaviour b = choose_behaviour(RESTART);

	if (b != WORKS && b != DIES)
		return;
	free_parent();
	w.restarted = true;
	if (start_parent() && b == DIES)
		kill_parent();
	w.gone |= b == DIES;
}

static void
run_engine(void)
{
	enum behaviour b = w.restarted ? WORKS : choose_behaviour(ENGINE);
	uint64_t lease =
	    w.lost && w.loss != OVERRIDDEN ? w.lost_at : UINT64_MAX;
	struct msg m = { .type = M_FEED, .fd = -1 };
	struct keepalives k;
	struct wbuf out;

	if (b == FAILS || b == DIES)
		end_engine("");
	if (b != WORKS && b != GARBAGE)
		return;
	fencing_keepalives(w.rig->f[VICTIM], w.restarted ? 0 : lease,
	    !w.restarted, clock_boot_us(), &k);
	wbuf_init(&out, 32);
	wbuf_u64(&out, b == GARBAGE ? UINT64_MAX : k.lease);
	wbuf_u64(&out, b == GARBAGE ? UINT64_MAX : k.clean);
	if (b == GARBAGE)
		wbuf_u8(&out, 0);
	m.data = out.data;
	m.len = out.len;
	(void)watchdog_feed_message(w.feed, &m);
	wbuf_free(&out);
}

static void
run_for(uint64_t us)
{
	uint64_t until = clock_boot_us() + us;

	while (clock_boot_us() < until && !w.fenced) {
		if (w.on && w.gone)
			restart_parent();
		if (w.on && w.engine)
			run_engine();
		if (w.on && !w.gone)
			(void)fake_loop_fire(clock_boot_us());
		pass_tick();
	}
}

/* The scenarios. */

static void
set_up_world(void)
{
	struct conf *c;

	memset(&w, 0, sizeof(w));
	memset(w.behaviours, -1, sizeof(w.behaviours));
	w.loss = (enum loss)choices_take(LOSSES);
	w.timeout = DEVICE_TIMEOUT;
	w.lost_at = UINT64_MAX;
	w.on = true;
	w.rig = rig_new(FEATURES);
	c = w.rig->conf;
	c->heartbeat_us = TICK_US;
	c->failure_timeout_us = c->stall_timeout_us = FAILURE_US;
	c->devices[0].driver = DRIVER_WATCHDOG;
	c->devices[0].timeout_us = TIMEOUT * SECOND;
	c->nodes[VICTIM - 1].nlevels = 1;
}

static void
run_scenario(void)
{
	uint64_t armed;

	armed = start_parent() ? watchdog_feed_timeout(w.feed) : 0;
	/* After a reload a node may run although its watchdog is not armed. */
	if (armed == 0) {
		w.reset_at = 0;
		w.behaviours[RESTART] = FAILS;
	}
	fencing_arm(w.rig->f[VICTIM], armed);
	view(w.rig, ALL_NODES, 0, FEATURES);
	w.writes = true;
	run_for(SECOND);
	require_claim(w.on || armed == 0, "a healthy node is reset");
	w.lost = true;
	w.lost_at = clock_boot_us() + FAILURE_US;
	if (w.loss == POWER_OFF)
		w.on = w.writes = false;
	run_for(4 * MAX(armed, TIMEOUT * SECOND));
	require_claim(w.fenced || armed == 0 || w.loss == OVERRIDDEN,
	    "the fence needs an operator");
	require_claim(armed != 0 || w.behaviours[GET_TIMEOUT] != WORKS ||
		w.behaviours[SET_TIMEOUT] != WORKS,
	    "a working watchdog is not armed");
}

ATF_TC_WITHOUT_HEAD(all);
ATF_TC_BODY(all, tc)
{
	unsigned scenarios = 0, fences = 0;

	ATF_REQUIRE(freopen("/dev/null", "w", stderr) != NULL);
	log_init("parent", true, false);
	do {
		set_up_world();
		run_scenario();
		scenarios++;
		fences += w.fenced;
		free_parent();
		rig_free(w.rig);
	} while (choices_advance());
	printf("%u scenarios, %u fenced\n", scenarios, fences);
}

/* The model has no channel to the engine; this replaces ipc.c. */
int
ipc_fd(const struct ipc *ipc)
{
	return -1;
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, all);
	return atf_no_error();
}
