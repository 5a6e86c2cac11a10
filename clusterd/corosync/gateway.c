/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * clusterd-corosync, the gateway: serves the clients of corosync's libraries.
 *
 * gateway.1  It listens as root, because pacemaker trusts only root's sockets.
 *            Before it accepts a client it drops root and all capabilities.
 * gateway.2  It joins the other gateways only after it has all five sockets.
 * gateway.3  It never blocks on a client or on the engine.
 */

#include <sched.h>
#include <unistd.h>

#include "base/log.h"
#include "channel.h"
#include "config/conf_pipe.h"
#include "engine_link.h"
#include "gateway.h"
#include "ipc/gateway_status.h"
#include "ipc/proto.h"
#include "process/child.h"
#include "process/closer.h"
#include "process/sandbox.h"
#include "query.h"
#include "shm_folder.h"

/* The ids of M_GATEWAY_ENGINE. */
enum {
	FOR_RINGS = 1,
	FOR_QUERIES
};

static struct {
	struct loop *loop;
	struct ipc *parent;
	struct wbuf conf_bytes;
	struct conf *conf;
	uint32_t self;
	struct engine_link *link;	/* NULL until M_GATEWAY_START */
	struct gateway_status reported; /* to the parent */
	bool stopping;
	int exit_status;
} me;

static void
request_connection(uint32_t id)
{
	if (!me.stopping &&
	    ipc_send(me.parent, M_GATEWAY_ENGINE, id, NULL, 0, -1) == -1)
		fatal("gateway: parent");
}

static void
connect_rings(void *arg)
{
	request_connection(FOR_RINGS);
}

static void
connect_queries(void)
{
	request_connection(FOR_QUERIES);
}

static void NORETURN
exit_now(void *arg)
{
	_exit(me.exit_status);
}

/* The other gateways keep their quorum if they learn that the stop is clean. */
static void
begin_stop(void)
{
	me.stopping = true;
	loop_timer_set(loop_timer_new(me.loop, exit_now, NULL), RING_GATHER_US);
}

static void
stop_on_request(void)
{
	me.exit_status = GATEWAY_EXIT_ASKED;
	begin_stop();
}

static void
report_status(bool always)
{
	static const enum gateway_phase phases[] = {
		[RINGS_ALONE] = GATEWAY_ALONE,
		[RINGS_FORMING] = GATEWAY_FORMING,
		[RINGS_COMPLETE] = GATEWAY_RING,
	};
	const struct rings *rings = engine_link_rings(me.link);
	const struct ring *ring = rings_ring(rings);
	struct gateway_status *s = &me.reported;
	struct rings_status now;
	struct wbuf w;

	if (!always && ipc_queued(me.parent) > 0)
		return;
	rings_status(rings, &now);
	if (!always && s->phase == phases[now.state] &&
	    s->quorate == ring->quorate && s->ring == ring->number &&
	    s->members == now.members)
		return;
	s->phase = phases[now.state];
	s->quorate = ring->quorate;
	s->ring = ring->number;
	s->nodes = (uint16_t)ring->nodes.n;
	s->clients = service_clients();
	s->members = now.members;
	wbuf_init(&w, GATEWAY_STATUS_MAX);
	gateway_status_put(&w, s);
	/* After a failure the parent's next ping gets the status. */
	(void)ipc_send(me.parent, M_GATEWAY_STATUS, 0, w.data, w.len, -1);
	wbuf_free(&w);
}

static void
start_gateway(const struct msg *m)
{
	struct rings_conf rc;
	struct rbuf r;

	rbuf_init(&r, m->data, m->len);
	me.self = rbuf_u16(&r);
	if (!rbuf_done(&r) || me.conf == NULL || me.link != NULL)
		fatalx("parent: malformed start");
	service_configure(me.conf, me.self);
	service_rings_conf(&rc);
	me.link = engine_link_new(me.loop, &rc, m->fd, &service_rings_ops,
	    connect_rings, NULL);
	query_init(me.loop, connect_queries, service_view);
	service_start(me.loop, engine_link_rings(me.link), stop_on_request);
	listener_start(me.loop);
}

static void
take_conf(const struct msg *m)
{
	struct conf *conf = NULL;

	conf_take(&me.conf_bytes, m, &conf);
	if (conf == NULL)
		return;
	if (me.link != NULL)
		service_configure(conf, me.self);
	conf_free(me.conf);
	me.conf = conf;
}

static void
parent_message(void *arg, const struct msg *m)
{
	if (m->type == M_CONF)
		take_conf(m);
	else if (m->type == M_VERBOSE && m->len == 1)
		log_setverbose(m->data[0] != 0);
	else if (m->type == M_GATEWAY_START)
		start_gateway(m);
	else if (me.link == NULL)
		fatalx("parent: message %u before the start", m->type);
	else if (m->type == M_GATEWAY_PING)
		report_status(true);
	else if (m->type == M_GATEWAY_ENGINE && m->id == FOR_RINGS)
		engine_link_adopt(me.link, m->fd);
	else if (m->type == M_GATEWAY_ENGINE && m->id == FOR_QUERIES)
		query_adopt(m->fd);
	else
		fatalx("parent: unexpected message %u", m->type);
}

static void
parent_lost(void *arg, int error)
{
	if (me.link == NULL)
		_exit(0);
	begin_stop();
	ipc_free(me.parent);
}

static void
end_of_turn(void *arg)
{
	if (me.link == NULL)
		return;
	if (me.stopping && rings_stop(engine_link_rings(me.link)))
		exit_now(NULL);
	engine_link_flush(me.link);
	channel_flush();
	if (!me.stopping)
		report_status(false);
}

void
gateway_main(const struct proc_opts *o)
{
	static const struct ipc_ops ops = { .message = parent_message,
		.lost = parent_lost };
	static char folder[SHM_FOLDER_LEN];
	uid_t uid;
	gid_t gid;

	me.loop = child_begin(ROLE_GATEWAY, o);
	if (proc_user(o->user, &uid, &gid) == -1)
		fatalx("user %s does not exist: useradd --system %s", o->user,
		    o->user);
	if (closer_start(o->user, o->empty, false) == -1)
		fatal("gateway: closer");
	if (!listener_open()) /* gateway.1, gateway.2 */
		_exit(GATEWAY_EXIT_BUSY);
	shm_folder_create(uid, folder);
	/* A late gateway is killed; a busy one must not delay the engine. */
	proc_prompt();
	(void)sched_setparam(0, &(struct sched_param){ .sched_priority = 1 });
	proc_drop(o->user, folder);
	proc_die_with_parent();
	if (sandbox_gateway() == -1)
		fatal("seccomp");
	channel_init(me.loop, folder);
	wbuf_init(&me.conf_bytes, CONF_PIPE_MAX);
	me.parent = ipc_new(me.loop, PROC_FD, MSG_MAX, &ops, NULL);
	loop_run(me.loop, end_of_turn, NULL);
	fatalx("gateway: the loop has stopped");
}
