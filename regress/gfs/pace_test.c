/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests on the real host that work which never blocks still lets the event loop
 * poll its descriptors, where requests for other files arrive.  No time is
 * measured: a descriptor is always readable, and its callbacks are counted.
 */

#include <sys/eventfd.h>

#include <event2/event.h>
#include <unistd.h>

#include "libgfs/env/env_host.h"
#include "libgfs/inode/ops.h"
#include "libgfs/journal/log.h"
#include "regress/rig/gfs/volume.h"

enum {
	STEPS = 50,
	STEP_US = 2000 /* more than a time slice */
};

static struct {
	struct event_base *base;
	struct env *env;
	unsigned polls;
} t;

static void
polled(evutil_socket_t fd, short what, void *arg)
{
	t.polls++;
}

/* Stands for one step of a long loop. */
static void
compute(void)
{
	(void)usleep(STEP_US);
}

static void
loops(void *arg)
{
	struct gfs_mount m = { .device = "vol.img", .fd = -1, .lm = &lm_none };
	struct gfs *fs;
	unsigned before;
	char why[256];

	ATF_REQUIRE_EQ(0, gfs_mount(t.env, &m, &fs, why, sizeof(why)));
	before = t.polls;
	for (unsigned i = 0; i < STEPS; i++) {
		compute();
		env_yield(t.env);
	}
	ATF_CHECK_MSG(t.polls - before >= STEPS, "%u polls in %u yields",
	    t.polls - before, STEPS);
	before = t.polls;
	for (unsigned i = 0; i < STEPS; i++) {
		compute();
		ATF_REQUIRE_EQ(0, trans_begin(fs, 1, 0));
		trans_end(fs);
	}
	ATF_CHECK_MSG(t.polls - before >= STEPS, "%u polls in %u transactions",
	    t.polls - before, STEPS);
	vol_unmount(fs);
	event_base_loopbreak(t.base);
}

ATF_TC_WITHOUT_HEAD(descriptors_are_polled);
ATF_TC_BODY(descriptors_are_polled, tc)
{
	int fd = eventfd(1, EFD_CLOEXEC);
	struct event *ev;

	vol_make("vol.img", 32, 4096, 1);
	t.base = event_base_new();
	ATF_REQUIRE(fd != -1 && t.base != NULL);
	t.env = env_host_new(t.base, 1);
	ev = event_new(t.base, fd, EV_READ | EV_PERSIST, polled, NULL);
	ATF_REQUIRE(t.env != NULL && ev != NULL && event_add(ev, NULL) == 0);
	ATF_REQUIRE(env_spawn(t.env, loops, NULL, "loops") != NULL);
	env_host_loop(t.env, 0);
	event_free(ev);
	env_free(t.env);
	event_base_free(t.base);
	close(fd);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, descriptors_are_polled);
	return atf_no_error();
}
