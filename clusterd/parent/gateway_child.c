/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Invariants:
 *   gateway_child.1  The gateway outlives engines, because its clients must
 *       learn that quorum is lost.
 *   gateway_child.2  A gateway that does not answer for stall_timeout is
 *       killed: no ring completes on any node without it.
 *   gateway_child.3  A gateway that a client has stopped stays down until a
 *       reload.  The client wants the node out of the ring.
 *   gateway_child.4  The next gateway starts only after the last one has
 *       exited, and so has released its sockets.
 *   gateway_child.5  Once corosync.service has started the gateway, only that
 *       unit starts it, until "serve" is removed.  The empty file
 *       STATE/gateway-unit records this.  pacemaker would wait for a node that
 *       has only a gateway.
 */

#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "config/conf_finding.h"
#include "config/conf_pipe.h"
#include "core/link/link.h"
#include "gateway_child.h"
#include "host/sockets.h"
#include "ipc/gateway_status.h"
#include "ipc/proto.h"

#define TICK_US	 UINT64_C(250000)
#define START_US UINT64_C(10000000) /* more time for the first answer */
#define EXIT_US	 UINT64_C(2000000)  /* after its channel was closed */
#define FIND_US	 UINT64_C(2000000)  /* between searches for the program */

struct gateway_child {
	struct supervised proc;
	struct supervised *engine;
	struct parent_setup *set;
	struct loop_timer *tick;
	struct gateway_status status;
	bool in_service; /* from the first engine to the daemon's stop */
	bool hung;	 /* killed by gateway_child.2 */
	bool halted;	 /* gateway_child.3 */
	bool by_unit;	 /* gateway_child.5 */
	bool unit_runs;
	char record[PATH_MAX];
	bool unsent; /* the engine has older counts */
	/* Counts ticks, not time: the parent may have been stalled. */
	uint64_t silent_us;
};

static bool
is_wanted(const struct gateway_child *g)
{
	return g->in_service && g->set->conf->serve == SERVE_COROSYNC &&
	    (g->unit_runs || !g->by_unit);
}

static void
publish_status(struct gateway_child *g)
{
	struct wbuf w;

	g->unsent = false;
	wbuf_init(&w, GATEWAY_STATUS_MAX);
	gateway_status_put(&w, &g->status);
	supervise_send_buf(g->engine, M_GATEWAY_STATUS, &w, -1);
}

/* The engine logs each new cause. */
static void PRINTF_LIKE(2, 3)
    report_down(struct gateway_child *g, const char *fmt, ...)
{
	va_list ap;

	g->status = (struct gateway_status){ .phase = GATEWAY_DOWN };
	g->set->gateway_members = 0;
	va_start(ap, fmt);
	(void)vsnprintf(g->status.why, sizeof(g->status.why), fmt, ap);
	va_end(ap);
	publish_status(g);
}

static void
report_off(struct gateway_child *g)
{
	g->status = (struct gateway_status){ .phase = GATEWAY_OFF,
		.why = "its unit is stopped; to start it, type: systemctl "
		       "start corosync" };
	g->set->gateway_members = 0;
	publish_status(g);
}

/* Counts wait for the next tick, so that clients cannot flood the engine. */
static bool
take_status(struct gateway_child *g, const struct msg *m)
{
	struct gateway_status was = g->status;
	const struct gateway_status *s = &g->status;

	if (!gateway_status_get(m->data, m->len, &g->status))
		return false;
	g->silent_us = 0;
	g->set->gateway_members = s->members;
	g->unsent |= s->clients != was.clients || s->members != was.members;
	if (gateway_status_changed(&was, s))
		publish_status(g);
	return true;
}

/* The sandbox keeps the gateway from connecting by itself. */
static void
send_connection(struct gateway_child *g, uint32_t id)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/control.sock", g->set->rundir);
	if (ipc_send(g->proc.ipc, M_GATEWAY_ENGINE, id, NULL, 0,
		sock_ask(path)) == -1 &&
	    errno != EPIPE)
		supervise_signal(&g->proc, SIGKILL);
}

static bool
on_gateway_message(void *arg, const struct msg *m)
{
	struct gateway_child *g = arg;

	if (m->type == M_GATEWAY_STATUS)
		return take_status(g, m);
	if (m->type != M_GATEWAY_ENGINE)
		return false;
	send_connection(g, m->id);
	return true;
}

/* gateway_child.2 */
static void
watch_gateway(void *arg)
{
	struct gateway_child *g = arg;
	uint64_t limit = link_stall_limit(g->set->conf);

	if (g->proc.pid == 0)
		return;
	if (g->proc.ipc == NULL) {
		supervise_signal(&g->proc, SIGKILL);
		return;
	}
	if (g->unsent)
		publish_status(g);
	if (g->status.phase == GATEWAY_DOWN)
		limit += START_US;
	if (g->silent_us >= limit) {
		log_warnx("gateway: process %d has not answered for %llu ms: "
			  "it is killed",
		    (int)g->proc.pid, (unsigned long long)g->silent_us / 1000);
		g->hung = true;
		supervise_signal(&g->proc, SIGKILL);
		return;
	}
	if (g->silent_us == 0)
		supervise_send(&g->proc, M_GATEWAY_PING, NULL, 0, -1);
	g->silent_us += TICK_US;
	loop_timer_set(g->tick, TICK_US);
}

static void
send_conf(struct gateway_child *g)
{
	uint8_t verbose = g->set->opts.verbose;

	if (conf_deliver(g->proc.ipc, g->set->conf, false) == 0)
		supervise_send(&g->proc, M_VERBOSE, &verbose, 1, -1);
	else if (errno != EPIPE) {
		log_warn("gateway: cannot send the configuration");
		supervise_signal(&g->proc, SIGKILL);
	}
}

/* Consumes ring, the file that keeps the ring number. */
static void
spawn_gateway(struct gateway_child *g, const char *program, int ring)
{
	struct wbuf w;
	int fd = -1;
	pid_t pid = proc_spawn_program(program, &g->set->opts, &fd);

	if (!supervise_adopt(&g->proc, pid, fd)) {
		close(ring);
		report_down(g,
		    "cannot start a process; see the log of clusterd");
		return;
	}
	g->hung = false;
	g->silent_us = 0;
	loop_timer_set(g->tick, TICK_US);
	send_conf(g);
	wbuf_init(&w, 2);
	wbuf_u16(&w, g->set->self);
	supervise_send_buf(&g->proc, M_GATEWAY_START, &w, ring);
}

static void
start_gateway(void *arg)
{
	struct gateway_child *g = arg;
	char program[PATH_MAX], path[PATH_MAX];
	int ring;

	if (!is_wanted(g) || g->halted || g->proc.running) /* gateway_child.4 */
		return;
	loop_timer_set(g->proc.timer, FIND_US);
	if (!proc_beside(GATEWAY_PROGRAM, program)) {
		report_down(g, "there is no program %.80s: " GATEWAY_INSTALL,
		    program);
		return;
	}
	(void)snprintf(path, sizeof(path), "%s/ring", g->set->rundir);
	ring = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (ring == -1) {
		report_down(g, "cannot open %.100s: %s", path, strerror(errno));
		return;
	}
	loop_timer_stop(g->proc.timer);
	spawn_gateway(g, program, ring);
}

static void
on_gateway_exit(void *arg, const char *how)
{
	struct gateway_child *g = arg;
	int code = WIFEXITED(g->proc.status) ? WEXITSTATUS(g->proc.status) : -1;

	loop_timer_stop(g->tick);
	if (!is_wanted(g))
		return;
	if (code == GATEWAY_EXIT_ASKED && g->by_unit) {
		g->unit_runs = false;
		report_off(g);
		return;
	}
	if (code == GATEWAY_EXIT_ASKED) {
		g->halted = true;
		report_down(g,
		    "a client, such as corosync-cfgtool or dlm_controld, has "
		    "stopped it; to start it again, type: reload");
		return;
	}
	if (code == GATEWAY_EXIT_BUSY)
		report_down(g,
		    "corosync or another gateway has its sockets; type: "
		    "systemctl disable --now corosync; then: reload");
	else if (g->hung)
		report_down(g,
		    "it did not answer, and was killed; it is restarted");
	else if (code != 0 || g->status.phase != GATEWAY_DOWN)
		report_down(g, "%s; it is restarted", how);
	supervise_restart(&g->proc);
}

/* The gateway exits at the end of its channel. */
static void
stop_gateway(struct gateway_child *g)
{
	loop_timer_stop(g->proc.timer);
	if (g->proc.ipc != NULL) {
		supervise_close(&g->proc);
		loop_timer_set(g->tick, EXIT_US);
	}
	if (g->in_service && g->by_unit)
		report_off(g);
	else
		report_down(g, "%s", g->in_service ? "" : "clusterd stops");
}

/* gateway_child.5 */
static void
set_by_unit(struct gateway_child *g, bool by_unit)
{
	by_unit = by_unit && g->set->conf->serve == SERVE_COROSYNC;
	if (by_unit != g->by_unit &&
	    (by_unit ? file_replace(g->record, "", 0) : unlink(g->record)) ==
		-1)
		log_warn("gateway: the next daemon may not follow "
			 "corosync.service: %s",
		    g->record);
	g->by_unit = by_unit;
}

void
gateway_child_follow_unit(struct gateway_child *g, bool starts)
{
	set_by_unit(g, true);
	g->unit_runs = starts;
	if (!is_wanted(g))
		stop_gateway(g);
	else if (g->status.phase == GATEWAY_OFF)
		report_down(g, "%s", "");
	gateway_child_retry(g);
}

bool
gateway_child_runs(const struct gateway_child *g)
{
	return g->proc.pid != 0;
}

void
gateway_child_begin(struct gateway_child *g)
{
	g->in_service = true;
	set_by_unit(g, g->by_unit);
	if (g->by_unit && !g->unit_runs)
		report_off(g);
	if (!is_wanted(g))
		return;
	publish_status(g);
	start_gateway(g);
}

void
gateway_child_retry(struct gateway_child *g)
{
	g->halted = false;
	g->proc.crashes = 0;
	start_gateway(g);
}

void
gateway_child_conf(struct gateway_child *g)
{
	set_by_unit(g, g->by_unit);
	if (g->in_service && !is_wanted(g))
		stop_gateway(g);
	else if (g->proc.ipc != NULL)
		send_conf(g);
	gateway_child_retry(g);
}

void
gateway_child_stop(struct gateway_child *g)
{
	bool was = is_wanted(g);

	g->in_service = false;
	if (was)
		stop_gateway(g);
}

static const struct supervise_row row = { .name = "gateway",
	.start = start_gateway,
	.message = on_gateway_message,
	.exited = on_gateway_exit };

struct gateway_child *
gateway_child_new(struct loop *loop, struct parent_setup *set,
    struct supervised *engine)
{
	struct gateway_child *g = calloc(1, sizeof(*g));
	const char *state = set->store->path;

	if (g == NULL)
		fatal("gateway");
	(void)snprintf(g->record, sizeof(g->record), "%.*s/" GATEWAY_UNIT,
	    (int)(strrchr(state, '/') - state), state);
	g->by_unit = access(g->record, F_OK) == 0;
	g->set = set;
	g->engine = engine;
	g->tick = loop_timer_new(loop, watch_gateway, g);
	supervise_init(&g->proc, loop, &row, g);
	return g;
}

void
gateway_child_free(struct gateway_child *g)
{
	supervise_kill_wait(&g->proc);
	supervise_free(&g->proc);
	loop_timer_free(g->tick);
	free(g);
}

void
gateway_check(const struct conf *c,
    void (*report)(void *, const struct conf_finding *), void *arg)
{
	struct check k = { .c = c, .report = report, .arg = arg };
	char program[PATH_MAX];

	if (c->serve != SERVE_COROSYNC || proc_beside(GATEWAY_PROGRAM, program))
		return;
	begin(&k, "W110", "serve");
	text(&k,
	    "corosync's clients cannot be served: there is no program %.160s",
	    program);
	fix(&k, GATEWAY_INSTALL);
	end(&k);
}
