/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests the invariants of gateway_child.c.  The test holds the channels of the
 * gateway and the engine; the gateway's process only waits for an exit status.
 */

#include <atf-c.h>
#include <signal.h>
#include <unistd.h>

#include "ipc/gateway_status.h"
#include "ipc/proto.h"
#include "parent/gateway_child.h"

#define STALL_US UINT64_C(500000)

static struct {
	struct loop *loop;
	struct parent_setup set;
	struct supervised engine;
	struct gateway_child *g;
	struct gateway_status shown; /* by the engine */
	struct ipc *gateway;
	int exit; /* a byte that is written here is the exit status */
	unsigned starts, confs, pings;
	bool missing, silent, closed;
} t;

bool __wrap_proc_beside(const char *, char[PATH_MAX]);
pid_t __wrap_proc_spawn_program(const char *, const struct proc_opts *, int *);

static void
gateway_message(void *arg, const struct msg *m)
{
	struct gateway_status s = { .phase = GATEWAY_RING, .members = 2 };
	struct wbuf w;

	if (m->fd != -1)
		close(m->fd);
	t.confs += m->type == M_CONF;
	t.pings += m->type == M_GATEWAY_PING;
	if (m->type != M_GATEWAY_PING || t.silent)
		return;
	wbuf_init(&w, GATEWAY_STATUS_MAX);
	gateway_status_put(&w, &s);
	(void)ipc_send(t.gateway, M_GATEWAY_STATUS, 0, w.data, w.len, -1);
	wbuf_free(&w);
}

static void
gateway_lost(void *arg, int error)
{
	t.closed = true;
}

bool
__wrap_proc_beside(const char *program, char path[PATH_MAX])
{
	strlcpy(path, program, PATH_MAX);
	return !t.missing;
}

pid_t
__wrap_proc_spawn_program(const char *path, const struct proc_opts *o, int *fd)
{
	static const struct ipc_ops ops = { .message = gateway_message,
		.lost = gateway_lost };
	int pair[2], status[2];
	uint8_t code = 0;
	pid_t pid;

	ATF_REQUIRE_EQ(0, pipe(status));
	pid = fork();
	if (pid == 0) {
		dup2(status[0], 0);
		closefrom(1);
		_exit(read(0, &code, 1) == 1 ? code : 0);
	}
	close(status[0]);
	t.exit = status[1];
	ATF_REQUIRE_EQ(0, proc_pair(pair));
	ipc_free(t.gateway);
	t.gateway = ipc_new(t.loop, pair[1], MSG_MAX, &ops, NULL);
	*fd = pair[0];
	t.starts++;
	t.silent = t.closed = false;
	return pid;
}

static void
engine_message(void *arg, const struct msg *m)
{
	ATF_REQUIRE_EQ(M_GATEWAY_STATUS, m->type);
	ATF_REQUIRE(gateway_status_get(m->data, m->len, &t.shown));
}

static void
reap(void *arg)
{
	supervise_reap();
}

static void
too_late(void *arg)
{
	atf_tc_fail("timeout: %u starts, phase %d, \"%s\"", t.starts,
	    (int)t.shown.phase, t.shown.why);
}

#define UNTIL(condition)                                                       \
	while (!(condition))                                                   \
	loop_once(t.loop)

static void
begin(void)
{
	static const struct ipc_ops ops = { .message = engine_message };
	static const struct supervise_row row = { .name = "engine",
		.start = reap };
	static struct store store = { .path = "./state" };
	static char rundir[] = ".";
	int pair[2];

	signal(SIGPIPE, SIG_IGN);
	t.loop = loop_new();
	loop_signal_new(t.loop, SIGCHLD, reap, NULL);
	loop_timer_set(loop_timer_new(t.loop, too_late, NULL), 8000000);
	t.set.conf = conf_new();
	t.set.conf->serve = SERVE_COROSYNC;
	t.set.conf->failure_timeout_us = t.set.conf->stall_timeout_us =
	    STALL_US;
	t.set.rundir = rundir;
	t.set.store = &store;
	supervise_init(&t.engine, t.loop, &row, NULL);
	ATF_REQUIRE_EQ(0, proc_pair(pair));
	t.engine.ipc = ipc_new(t.loop, pair[0], MSG_MAX, &ops, NULL);
	(void)ipc_new(t.loop, pair[1], MSG_MAX, &ops, NULL);
	t.g = gateway_child_new(t.loop, &t.set, &t.engine);
	gateway_child_begin(t.g);
}

static void
exit_with(uint8_t code)
{
	ATF_REQUIRE_EQ(1, write(t.exit, &code, 1));
}

ATF_TC_WITHOUT_HEAD(hangs);
ATF_TC_BODY(hangs, tc)
{
	begin();
	UNTIL(t.pings == 4);
	/* The next engine gets the same gateway. */
	gateway_child_begin(t.g);
	ATF_REQUIRE_EQ(1, t.starts);
	ATF_CHECK_EQ(2, t.set.gateway_members);
	t.silent = true;
	UNTIL(strstr(t.shown.why, "did not answer") != NULL);
	ATF_CHECK_EQ(0, t.set.gateway_members);
	UNTIL(t.shown.phase == GATEWAY_RING);
	ATF_CHECK_EQ(2, t.starts);
	gateway_child_free(t.g);
}

ATF_TC_WITHOUT_HEAD(exits);
ATF_TC_BODY(exits, tc)
{
	begin();
	exit_with(GATEWAY_EXIT_BUSY);
	UNTIL(strstr(t.shown.why, "disable --now corosync") != NULL);
	UNTIL(t.starts == 2);
	exit_with(GATEWAY_EXIT_ASKED);
	UNTIL(strstr(t.shown.why, "type: reload") != NULL);
	gateway_child_begin(t.g);
	ATF_CHECK_EQ(2, t.starts);
	gateway_child_retry(t.g);
	ATF_CHECK_EQ(3, t.starts);
	gateway_child_free(t.g);
}

ATF_TC_WITHOUT_HEAD(reloads);
ATF_TC_BODY(reloads, tc)
{
	t.missing = true;
	begin();
	UNTIL(strstr(t.shown.why, "there is no program") != NULL);
	t.missing = false;
	gateway_child_conf(t.g);
	gateway_child_conf(t.g);
	UNTIL(t.confs == 2);
	t.set.conf->serve = SERVE_NONE;
	gateway_child_conf(t.g);
	UNTIL(t.closed);
	/* The last process still has the sockets. */
	t.set.conf->serve = SERVE_COROSYNC;
	gateway_child_conf(t.g);
	ATF_CHECK_EQ(1, t.starts);
	exit_with(0);
	UNTIL(t.starts == 2);
	gateway_child_free(t.g);
}

/* gateway_child.5 */
ATF_TC_WITHOUT_HEAD(unit);
ATF_TC_BODY(unit, tc)
{
	atf_utils_create_file(GATEWAY_UNIT, "%s", "");
	begin();
	UNTIL(t.shown.phase == GATEWAY_OFF);
	gateway_child_retry(t.g);
	ATF_CHECK_EQ(0, t.starts);
	gateway_child_follow_unit(t.g, true);
	UNTIL(t.shown.phase == GATEWAY_RING);
	gateway_child_follow_unit(t.g, false);
	UNTIL(t.closed && t.shown.phase == GATEWAY_OFF);
	t.set.conf->serve = SERVE_NONE;
	gateway_child_conf(t.g);
	ATF_CHECK(!atf_utils_file_exists(GATEWAY_UNIT));
	gateway_child_free(t.g);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, unit);
	ATF_TP_ADD_TC(tp, hangs);
	ATF_TP_ADD_TC(tp, exits);
	ATF_TP_ADD_TC(tp, reloads);
	return atf_no_error();
}
