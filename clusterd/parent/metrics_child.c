/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The parent opens the listening socket, since the sandboxed process cannot,
 * and keeps it across restarts.  A busy port is retried.
 */

#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "config/conf_listen.h"
#include "host/sockets.h"
#include "ipc/proto.h"
#include "metrics_child.h"
#include "process/supervise.h"

#define AGAIN_US UINT64_C(2000000)

struct metrics_child {
	struct supervised proc;
	const struct parent_setup *set;
	char listen[CONF_PATH_LEN]; /* the address of fd */
	gid_t group;		    /* of the socket, if it is a path */
	int sock;		    /* -1: not open */
	bool warned;		    /* the failure to open it was logged */
	bool killed;		    /* by us: its exit is no crash */
};

static void
close_socket(struct metrics_child *m)
{
	if (m->sock == -1)
		return;
	close(m->sock);
	m->sock = -1;
	if (m->listen[0] == '/')
		(void)unlink(m->listen);
}

void
metrics_child_free(struct metrics_child *m)
{
	supervise_kill_wait(&m->proc);
	supervise_free(&m->proc);
	close_socket(m);
	free(m);
}

static int
open_listener(const char *listen, gid_t group)
{
	char addr[CONF_ADDR_LEN];
	uint16_t port = 0;

	if (listen[0] == '/')
		return sock_serve_path(listen, group == (gid_t)-1 ? 0666 : 0660,
		    group);
	return conf_listen(listen, addr, &port) ? sock_serve(addr, port) : -1;
}

static bool
open_socket(struct metrics_child *m)
{
	const char *listen = m->set->conf->metrics_listen;

	if (m->sock != -1)
		return true;
	m->sock = open_listener(listen, m->set->observer);
	if (m->sock == -1) {
		if (!m->warned)
			log_warn("metrics.listen: %s", listen);
		m->warned = true;
		return false;
	}
	m->warned = false;
	m->group = m->set->observer;
	(void)strlcpy(m->listen, listen, sizeof(m->listen));
	log_info("metrics: http://%s/metrics", listen);
	return true;
}

/* The process requests a connection to the engine whenever it has none. */
static bool
on_metrics_message(void *arg, const struct msg *msg)
{
	struct metrics_child *m = arg;
	char path[256];

	if (msg->type != M_OBSERVER || msg->fd != -1)
		return false;
	(void)snprintf(path, sizeof(path), "%s/observe.sock", m->set->rundir);
	/* Without an engine the connect fails. */
	supervise_send(&m->proc, M_OBSERVER, NULL, 0, sock_ask(path));
	return true;
}

static void
send_socket(struct metrics_child *m)
{
	int copy = dup(m->sock);

	if (copy == -1 ||
	    !supervise_send(&m->proc, M_METRICS_FD, NULL, 0, copy))
		log_warn("metrics: cannot pass the listening socket");
}

static void
spawn_metrics(struct metrics_child *m)
{
	char path[PATH_MAX];
	int fd = -1;
	pid_t pid;

	if (!proc_beside(METRICS_PROGRAM, path)) {
		log_warnx("metrics: there is no program %s: install clusterd "
			  "again",
		    path);
		return;
	}
	m->killed = false;
	pid = proc_spawn_program(path, &m->set->opts, &fd);
	if (supervise_adopt(&m->proc, pid, fd))
		send_socket(m);
	else
		loop_timer_set(m->proc.timer, AGAIN_US);
}

static void
try_start(void *arg)
{
	struct metrics_child *m = arg;

	if (m->set->conf->metrics_listen[0] == '\0' || m->proc.pid != 0)
		return;
	if (open_socket(m))
		spawn_metrics(m);
	else
		loop_timer_set(m->proc.timer, AGAIN_US);
}

void
metrics_child_conf(struct metrics_child *m)
{
	const char *listen = m->set->conf->metrics_listen;

	if (m->sock != -1 && strcmp(listen, m->listen) == 0 &&
	    (listen[0] != '/' || m->group == m->set->observer))
		return;
	loop_timer_stop(m->proc.timer);
	m->warned = false;
	close_socket(m);
	if (listen[0] == '\0' || !open_socket(m)) {
		m->killed = true;
		supervise_close(&m->proc);
		supervise_signal(&m->proc, SIGKILL);
		if (listen[0] != '\0')
			loop_timer_set(m->proc.timer, AGAIN_US);
	} else if (m->proc.ipc != NULL)
		send_socket(m);
	else
		try_start(m);
}

static void
on_metrics_exit(void *arg, const char *how)
{
	struct metrics_child *m = arg;

	if (m->killed) {
		try_start(m);
		return;
	}
	log_warnx("metrics: %s", how);
	supervise_restart(&m->proc);
}

static const struct supervise_row row = { .name = "metrics",
	.start = try_start,
	.message = on_metrics_message,
	.exited = on_metrics_exit };

struct metrics_child *
metrics_child_new(struct loop *loop, const struct parent_setup *set)
{
	struct metrics_child *m = calloc(1, sizeof(*m));

	if (m == NULL)
		fatal("metrics");
	m->set = set;
	m->sock = -1;
	supervise_init(&m->proc, loop, &row, m);
	return m;
}
