/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The engine: the process that faces the network and the clients.  It turns
 * what its descriptors say into events for the core and does what the core
 * answers, in order.  It knows nothing about clusters itself.
 *
 * Datagrams are read before a due timer is told to the core, and in between
 * when clients keep us busy: our own lateness must not look like a peer's
 * silence.
 *
 * E1	EV_TIMER is told only when every datagram has been told that had come
 *	before the reading began, however many waited: without that a peer
 *	could be silent whose word lies in our socket.  Each is told with the
 *	moment at which it came, where the kernel knows it.
 *
 * E2	Whatever is done lasts for BREATH_US, or for one step of the core, and
 *	then the links are looked at again.
 *
 * A turn of the loop handles everything that is ready.  What the core has to
 * say to other nodes is put off to the end of the turn, so that the messages
 * of many clients, and the answers to many datagrams, share datagrams.  Likewise
 * the completions of a client's locks share a packet.
 */

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "process/closer.h"
#include "privsep/clusterd.h"
#include "conf_link.h"
#include "control.h"
#include "core/node/node.h"
#include "engine_internal.h"
#include "engine_send.h"
#include "fence_link.h"
#include "fence_pending.h"
#include "ipc/ipc.h"
#include "ipc/kernel_spaces.h"
#include "base/log.h"
#include "host/machine.h"
#include "memory.h"
#include "net.h"
#include "process/pidwatch.h"
#include "ipc/proto.h"
#include "qdevice_link.h"
#include "process/start_guard.h"
#include "state/store.h"
#include "ipc/writes.h"

#define BREATH_US 5000 /* datagrams wait no longer than this for clients */
#define STOP_US	  1000 /* the core is told of longer ones */
#define RUN_US	  14000
#define REST_US	  1000

enum {
	DRAIN_BATCHES = 8,	   /* of one link, before we answer */
	EVENTS_QUEUE = 256 * 1024, /* bytes */
	/* More than fit into the buffer of a link's socket (sockets.c). */
	UNDATED_BATCHES = 1024,
	OWED_HIGH = 20000, /* actions that wait: no client adds to them */
	OWED_MAX = 400000,
	FLUSH_MS = 1000
};

struct engine engine;

static void NORETURN
leave(int status)
{
	control_flush(engine.control);
	ipc_drain(engine.parent, FLUSH_MS);
	_exit(status);
}

/* --- actions --------------------------------------------------------------- */

/* Events may be many, and none is worth what waits for the same disk. */
static void
keep(const struct action *act)
{
	if (act->code == PAST_EVENT && act->len > 0 &&
	    ipc_queued(engine.state_writer) > EVENTS_QUEUE)
		return;
	if (ipc_send(engine.state_writer, M_PAST, (uint32_t)act->code,
		act->data, act->len, -1) == -1)
		fatal("state");
}

static void
store(const struct action *act)
{
	struct wbuf w;

	wbuf_init(&w, MSG_MAX);
	wbuf_blob(&w, act->data, act->len);
	ASSERT(!w.err && act->len <= STORE_BLOB_MAX);
	if (ipc_send(engine.state_writer, M_STORE, 0, w.data, w.len, -1) == -1)
		fatal("state");
	wbuf_free(&w);
	engine.storing = true;
	engine.asked = clock_steady_us();
	if (engine.behind == 0)
		engine.behind = engine.asked;
}

/*
 * Kept by the parent, and watched by us.  One that cannot be watched has joined
 * nothing yet, since it has no answer; without its connection it stops.
 */
static void
mount_pid(const struct action *act)
{
	control_mount(engine.control, act->client);
	if (pidwatch_add(engine.mounts, act->client, act->pid) == -1)
		control_drop(engine.control, act->client,
		    "its process cannot be monitored");
	engine_send_mount(engine.parent, act);
}

static void
text_of(const struct action *act, char *dst, size_t size)
{
	snprintf(dst, size, "%.*s", (int)MIN(act->len, size),
	    (const char *)act->data);
}

/* What is done now may have been decided long ago, before a slow store. */
static bool
is_late(void)
{
	return engine.behind != 0 &&
	    clock_steady_us() - engine.behind >
	    engine.conf->failure_timeout_us / 2;
}

/* The node goes by it already, and has nothing of the one before. */
static void
take_conf(const struct action *act)
{
	struct conf *now = conf_link_apply(engine.parent, act);
	unsigned i;

	if (now == NULL)
		return;
	for (i = now->nlinks; i < engine.conf->nlinks; i++) {
		loop_io_free(engine.links[i]);
		engine.links[i] = NULL;
	}
	if (!net_conf(engine.net, now))
		fatalx("cluster.yaml has an invalid address");
	fence_link_conf(engine.fence, now);
	conf_free(engine.conf);
	engine.conf = now;
}

static void
act_on(struct action *act)
{
	char why[512];

	switch (act->type) {
	case ACT_CLIENT_SEND:
		control_send(engine.control, act);
		break;
	case ACT_CLIENT_CLOSE:
		text_of(act, why, sizeof(why));
		control_close(engine.control, act->client, why);
		break;
	case ACT_CLIENT_WAIT:
		control_wait(engine.control, act->client, act->timeout_us);
		break;
	case ACT_STORE:
		store(act);
		break;
	case ACT_KEYS:
		engine_send_bytes(engine.parent, M_KEYS, act->data, act->len);
		explicit_bzero(act->data, act->len);
		break;
	case ACT_FENCE_START:
	case ACT_FENCE_TEST:
	case ACT_UNFENCE:
		if (!qdevice_link_fence(engine.qdevice, engine.conf,
			engine.node, act, is_late()))
			fence_link_start(engine.fence, act, is_late());
		break;
	case ACT_PAST:
		keep(act);
		break;
	case ACT_FENCE_SOON:
		fence_link_soon(engine.fence, act);
		break;
	case ACT_FENCE_CANCEL:
		fence_pending_cancel(act->req);
		break;
	case ACT_EVENT:
		engine_send_event(act);
		break;
	case ACT_QDEVICE:
		qdevice_link_request(engine.qdevice, act);
		break;
	case ACT_REVISE:
		take_conf(act);
		break;
	case ACT_REVISE_CHECK:
	case ACT_REVISE_DROP:
	case ACT_RELOAD:
		conf_link_send(engine.parent, act);
		break;
	case ACT_MOUNT_PID:
		mount_pid(act);
		break;
	case ACT_BIND:
		kspaces_set_persistent((const char *)act->data, act->code != 0);
		break;
	case ACT_STOPPED:
		net_flush(engine.net);
		engine_send_stopped(engine.parent, act);
		leave(0);
	case ACT_LEAVE:
		engine_send_text(engine.parent, M_LEAVE,
		    (const char *)act->data, act->len);
		break;
	case ACT_MAINT:
		engine_send_bytes(engine.parent, M_MAINT, act->data, act->len);
		break;
	case ACT_DIE:
		net_flush(engine.net);
		engine_send_dying(engine.parent, act);
		leave(EXIT_EVICTED);
	case ACT_SEND:
		break;
	}
}

static bool
dies(void)
{
	const struct action *act;

	STAILQ_FOREACH(act, &engine.out.list, entry)
		if (act->type == ACT_DIE)
			return true;
	return false;
}

/*
 * To end waits for no disk: a node that dies is as good as one whose power fails.
 * What the state would have allowed it to say is not said.
 */
static void
end_now(void)
{
	struct action *act;

	while ((act = actions_take(&engine.out)) != NULL) {
		if (act->type == ACT_EVENT || act->type == ACT_PAST ||
		    act->type == ACT_DIE)
			act_on(act);
		action_free(act);
	}
}

/* Does what is owed, up to a store that is not durable yet. */
static void
run_actions(void)
{
	struct action *act;

	if (engine.storing && node_over(engine.node) && dies())
		end_now();
	while (!engine.storing && (act = actions_next(&engine.out)) != NULL) {
		if (act->type == ACT_SEND) {
			net_send(engine.net, act);
			continue;
		}
		act_on(act);
		action_free(act);
	}
	if (!engine.storing)
		engine.behind = 0;
	control_hold(engine.control,
	    engine.storing && engine.out.n > OWED_HIGH);
	/* The parent's disk hangs, and what we owe piles up: a safe stop. */
	if (engine.out.n > OWED_MAX)
		fatalx("the state is not stored, and %u actions wait for it",
		    engine.out.n);
}

/* A timer that goes off too early costs less than setting it anew each time. */
static void
arm_timer(void)
{
	uint64_t deadline = node_deadline(engine.node);

	if (deadline >= engine.armed)
		return;
	engine.armed = deadline;
	loop_timer_set(engine.timer,
	    deadline > engine.now ? deadline - engine.now : 0);
}

static void drain(void);

/* Often: whoever is busy with clients does not see the time. */
static void
breathe(void)
{
	if (engine.node == NULL || engine.draining || engine.busy ||
	    clock_steady_us() - engine.drained <= BREATH_US)
		return;
	drain();
}

/* One event through the core.  Fills in the time. */
void
engine_input(struct event *ev)
{
	ASSERT(!engine.busy && engine.node != NULL);
	engine.now = MAX(engine.now, clock_steady_us());
	ev->now = engine.now;
	ev->wall = clock_wall_us();
	ev->mute = engine.storing;
	engine.busy = true;
	node_step(engine.node, ev, &engine.out);
	engine.flush_due = ev->more;
	run_actions();
	engine.busy = false;
	/* What the actions led to: lost clients, fences that cannot run. */
	if (!engine.settling) {
		engine.settling = true;
		control_reap(engine.control);
		while (fence_pending_flush_one())
			control_reap(engine.control);
		engine.settling = false;
	}
	breathe();
}

/* Says what was put off, if anything was. */
static void
flush(void)
{
	struct event ev = { .type = EV_FLUSH,
		.flush = { .stall = engine.stop,
		    .scarce = memory_scarce(engine.now) } };

	/* Waiting clients first: the step below is for the other nodes. */
	control_flush(engine.control);
	if (engine.flush_due || engine.stop > STOP_US ||
	    ev.flush.scarce != engine.scarce) {
		engine.scarce = ev.flush.scarce;
		engine.stop = 0;
		engine_input(&ev);
	}
	net_flush(engine.net);
}

/*
 * The kernel stops who runs like us and takes all of a processor, for 50 ms of
 * each second.  Short rests of our own are enough for it.
 */
static void
rest(void)
{
	uint64_t now = clock_steady_us(), awake = loop_awake(engine.loop);

	if (awake > engine.turned + REST_US)
		engine.rested = awake;
	if (now - engine.rested > RUN_US) {
		usleep(REST_US);
		engine.rested = now = clock_steady_us();
	}
	engine.turned = now;
}

/* The end of a turn of the loop. */
static void
turn_ends(void *arg)
{
	if (engine.node == NULL)
		return;
	breathe();
	control_turn(engine.control);
	flush();
	control_flush(engine.control);
	memory_trim(engine.now);
	qdevice_link_view(engine.qdevice, engine.node);
	qdevice_link_carrier(engine.qdevice, engine.conf, engine.self,
	    engine.heard_at, engine.now);
	engine_send_keepalives(engine.parent, engine.node);
	engine_send_guest_lease(engine.parent, engine.node);
	arm_timer();
	rest();
}

/* --- datagrams and time ---------------------------------------------------- */

static void
packet(void *arg, unsigned link, uint64_t at, const uint8_t *data, size_t len)
{
	struct event ev = { .type = EV_PACKET,
		.more = true,
		.link = link,
		.at = at,
		.data = data,
		.len = len };

	engine.arrived[link] = at != 0 ? at : UINT64_MAX;
	engine_input(&ev);
	engine.heard_at = engine.now;
}

/* E1.  Of those whose moment nobody knows, as many as can have waited. */
static bool
goes_on(unsigned link, unsigned round, uint64_t began)
{
	if (engine.arrived[link] == UINT64_MAX)
		return round < UNDATED_BATCHES;
	return round < DRAIN_BATCHES || engine.arrived[link] < began;
}

/* How long did they wait for us?  Not while nothing was to be done. */
static void
note_look(void)
{
	uint64_t now = clock_steady_us();
	uint64_t since = MAX(engine.last_read, loop_awake(engine.loop));

	if (now > since)
		engine.stop = MAX(engine.stop, now - since);
	/* With the moment, as the machine may have stood still. */
	if (now > since + BREATH_US)
		log_debug("links: not looked at for %.0f us, until %.0f",
		    (double)(now - since), (double)clock_wall_us());
	engine.last_read = now;
}

/*
 * Reads from each link in turn, as long as one has more; after some rounds
 * only as long as what it has came before `began`, or it might never end.
 */
static void
read_links(uint64_t began)
{
	bool full[CONF_LINKS_MAX], any = true;
	unsigned link, round;

	memset(full, true, sizeof(full));
	for (round = 1; any; round++) {
		any = false;
		note_look();
		for (link = 0; link < engine.conf->nlinks; link++) {
			if (!full[link])
				continue;
			full[link] = net_receive(engine.net, link, packet,
					 NULL) == NET_BATCH &&
			    goes_on(link, round, began);
			any |= full[link];
		}
		if (round % DRAIN_BATCHES == 0)
			flush();
	}
}

/*
 * Reads what waits on every link, then tells the core when its time has come
 * (E1).
 */
static void
drain(void)
{
	struct event ev = { .type = EV_TIMER };

	engine.draining = true;
	/* With its mouth shut it is as good as stopped: the others are told. */
	if (engine.page != NULL && !engine.storing)
		engine.page->rounds++;
	read_links(clock_steady_us());
	flush();
	/* E2.  The timer may lead to as much again. */
	if (clock_steady_us() - engine.last_read > BREATH_US)
		read_links(clock_steady_us());
	engine.now = MAX(engine.now, clock_steady_us());
	engine.drained = engine.now;
	if (node_deadline(engine.node) <= engine.now)
		engine_input(&ev);
	engine.draining = false;
	net_flush(engine.net);
}

void
engine_link_ready(void *arg, unsigned what)
{
	drain();
}

static void
timer_due(void *arg)
{
	engine.armed = UINT64_MAX;
	drain();
}

/* holder.1 */
static void
keep_program(void *arg, uint64_t client, int fd)
{
	const struct holder_job *job = control_get_job(engine.control, client);
	struct wbuf w;

	wbuf_init(&w, 32);
	wbuf_u64(&w, client);
	wbuf_u32(&w, job->msgid);
	wbuf_u32(&w, job->grace_ms);
	wbuf_u8(&w, job->movable);
	if (ipc_send(engine.parent, M_PROGRAM, 0, w.data, w.len, dup(fd)) == -1)
		fatal("parent");
	wbuf_free(&w);
}

static void
client_input(void *arg, struct event *ev)
{
	ev->more = true;
	if (ev->type == EV_FLUSH)
		flush();
	else
		engine_input(ev);
}

static void
mount_ended(void *arg, uint64_t client, uint32_t pid)
{
	struct event ev = { .type = EV_MOUNT_ENDED,
		.client = client,
		.pid = pid };
	char why[256];

	if (!writes_over(engine.writes, pid, clock_boot_us(), why,
		sizeof(why))) {
		ev.data = (const uint8_t *)why;
		ev.len = strlen(why);
	}
	engine_input(&ev);
}

void
engine_main(const struct proc_opts *o)
{
	char why[400];
	bool begin;

	engine.loop = child_begin(ROLE_ENGINE, o);
	proc_prompt();
	if (closer_start(o->user, o->empty, false) == -1)
		fatal("closer");
	memory_open();
	engine.machine = machine_number();
	begin = start_guard_check(o->empty, &engine.writes, &engine.holders,
	    why, sizeof(why));
	child_confine(ROLE_ENGINE, o);
	if (!begin)
		start_guard_refuse(engine.loop, why);
	actions_init(&engine.out);
	wbuf_init(&engine.conf_bytes, CONF_PIPE_MAX);
	engine.timer = loop_timer_new(engine.loop, timer_due, NULL);
	fence_pending_init(engine.loop, engine_input);
	engine.fence = fence_link_new(engine.loop, is_late);
	engine.qdevice =
	    qdevice_link_new(engine.loop, engine_input, engine.writes);
	engine.control = control_new(engine.loop, client_input, NULL);
	control_keeper(engine.control, keep_program);
	engine.mounts = pidwatch_new(engine.loop, mount_ended, NULL);
	if (engine.control == NULL)
		fatal("control");
	control_guard(engine.control, closer_guard());
	engine.parent = ipc_new(engine.loop, PROC_FD, ENGINE_QUEUE,
	    &engine_parent_ops, NULL);
	engine.armed = UINT64_MAX;
	loop_between(engine.loop, breathe);
	loop_run(engine.loop, turn_ends, NULL);
	fatalx("the loop ended");
}
