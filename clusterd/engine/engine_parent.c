/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The engine's handlers of messages from the parent and the state writer. */

#include <sys/mman.h>
#include <sys/random.h>

#include <sodium.h>
#include <unistd.h>

#include "base/log.h"
#include "conf_link.h"
#include "config/provider_report.h"
#include "control.h"
#include "core/link/link.h"
#include "engine_internal.h"
#include "engine_send.h"
#include "fence_link.h"
#include "ipc/proto.h"
#include "net.h"
#include "privsep/clusterd.h"
#include "process/start_guard.h"
#include "qdevice_link.h"
#include "state/store.h"

static void
trace_line(void *arg, const char *line)
{
	log_debug("%s", line);
}

static void
link_socket(struct rbuf *r, int fd)
{
	unsigned link = rbuf_u8(r);

	if (fd == -1 || engine.conf == NULL || !rbuf_done(r) ||
	    !net_socket(engine.net, link, fd))
		fatalx("parent: malformed M_LINK_FD");
	/* The new descriptor may have the number of the old one. */
	loop_io_free(engine.links[link]);
	engine.links[link] = NULL;
	if (engine.node != NULL)
		engine.links[link] = loop_io_new(engine.loop, fd, LOOP_READ,
		    engine_link_ready, NULL);
}

static void
start_node(struct rbuf *r)
{
	struct node_config nc = { .conf = engine.conf,
		.trace = log_getverbose() ? trace_line : NULL };
	struct event ev = { .type = EV_START };
	const char *name;
	unsigned link;

	engine.self = nc.self = rbuf_u16(r);
	nc.incarnation = rbuf_u64(r);
	nc.stored = rbuf_blob(r, &nc.storedlen, STORE_BLOB_MAX);
	nc.watchdog_us = rbuf_u64(r);
	nc.start_overs = rbuf_left(r) > 0 ? rbuf_u8(r) : 0;
	conf_link_start(&nc);
	if (!rbuf_done(r) || engine.conf == NULL || !engine.have_key ||
	    conf_node(engine.conf, nc.self) == NULL || engine.node != NULL)
		fatalx("parent: malformed M_START");
	name = conf_node(engine.conf, nc.self)->name;
	control_number(engine.control, nc.incarnation);
	nc.keys = engine.keys;
	nc.lend = start_guard_deleg();
	nc.machine = engine.machine;
	nc.has_past = true;
	randombytes_buf(nc.secret, sizeof(nc.secret));
	if (getrandom(nc.seed, sizeof(nc.seed), 0) != sizeof(nc.seed))
		fatal("getrandom");
	engine.node = node_new(&nc);
	if (engine.node == NULL)
		fatalx("no memory for the node");
	explicit_bzero(&nc, sizeof(nc));
	keyring_forget(&engine.keys);
	setproctitle("engine: node %s of %s", name, engine.conf->cluster);
	for (link = 0; link < engine.conf->nlinks; link++)
		if (net_fd(engine.net, link) != -1)
			engine.links[link] =
			    loop_io_new(engine.loop, net_fd(engine.net, link),
				LOOP_READ, engine_link_ready, NULL);
	engine.now = engine.drained = clock_steady_us();
	engine_input(&ev);
	engine_send_bytes(engine.parent, M_READY, NULL, 0);
}

static void
take_key(struct rbuf *r)
{
	if (!keyring_get(r, &engine.keys) || !rbuf_done(r))
		fatalx("parent: malformed M_KEY");
	engine.have_key = true;
}

/* Warns before the other nodes time out. */
static void
warn_slow_disk(void)
{
	uint64_t took = clock_steady_us() - engine.asked;

	if (took > engine.conf->failure_timeout_us / 2)
		log_warnx(
		    "slow disk: writing the state took %llu ms; this node "
		    "sends nothing meanwhile, and after %llu ms the other "
		    "nodes exclude it",
		    (unsigned long long)took / 1000,
		    (unsigned long long)link_stall_limit(engine.conf) / 1000);
}

static void
take_stored(void)
{
	struct event ev = { .type = EV_STORED };

	if (!engine.storing)
		fatalx("parent: M_STORED, but nothing was to be stored");
	engine.storing = false;
	warn_slow_disk();
	engine_input(&ev);
}

static void
take_keys_stored(struct rbuf *r)
{
	struct event ev = { .type = EV_KEYS_STORED };
	char why[256];

	ev.ok = rbuf_u8(r) != 0;
	rbuf_str(r, why, sizeof(why));
	if (!rbuf_done(r) || engine.node == NULL)
		fatalx("parent: malformed M_KEYS_STORED");
	ev.data = (const uint8_t *)why;
	ev.len = strlen(why);
	engine_input(&ev);
}

static void
take_groups(struct rbuf *r)
{
	uint32_t admin = rbuf_u32(r);

	control_groups(engine.control, admin, rbuf_u32(r));
}

static void
mount_refused(struct rbuf *r)
{
	uint64_t client = rbuf_u64(r);
	char why[256];

	rbuf_str(r, why, sizeof(why));
	if (!rbuf_done(r) || engine.node == NULL)
		fatalx("parent: malformed M_MOUNT_REFUSED");
	control_drop(engine.control, client, why);
	control_reap(engine.control);
}

static void
take_program(struct rbuf *r)
{
	uint64_t client = rbuf_u64(r);
	uint32_t place = rbuf_u32(r);
	char why[256];

	rbuf_str(r, why, sizeof(why));
	if (!rbuf_done(r) || engine.node == NULL ||
	    (place >= HOLDERS_MAX && why[0] == '\0'))
		fatalx("parent: malformed M_PROGRAM_KEPT");
	control_kept(engine.control, client,
	    place < HOLDERS_MAX ? &engine.holders->slot[place] : NULL, why);
}

static void
take_answer(struct rbuf *r)
{
	uint64_t client = rbuf_u64(r);
	uint32_t msgid = rbuf_u32(r);
	char text[256];

	rbuf_str(r, text, sizeof(text));
	if (!rbuf_done(r))
		fatalx("parent: malformed M_ANSWER");
	control_answer(engine.control, client, msgid, text);
}

static void
take_let_go(struct rbuf *r)
{
	struct event ev = { .type = EV_LET_GO, .client = rbuf_u64(r) };

	if (!rbuf_done(r) || engine.node == NULL)
		fatalx("parent: malformed M_LET_GO");
	engine_input(&ev);
}

static void
take_stop(void)
{
	struct event ev = { .type = EV_STOP };

	if (engine.node == NULL)
		_exit(0);
	engine_input(&ev);
}

static void
take_peer(int fd)
{
	if (fd == -1)
		fatalx("parent: M_PEER_FD without a descriptor");
	fence_link_peer(engine.fence, fd);
}

static void
take_page(int fd)
{
	void *p = mmap(NULL, sizeof(*engine.page), PROT_READ | PROT_WRITE,
	    MAP_SHARED, fd, 0);

	close(fd);
	if (p == MAP_FAILED || engine.page != NULL)
		fatalx("parent: the shared page cannot be used");
	engine.page = p;
}

/*
 * Requests go to the new process before the core learns of a new device.
 * engine.conf may be changed in place: the node has its own copy.
 */
static void
take_quorum(const struct msg *m)
{
	struct event ev = { .type = EV_CONF };
	struct rbuf r;
	bool renewed;
	size_t len;

	rbuf_init(&r, m->data, m->len);
	renewed = rbuf_u8(&r) != 0;
	len = rbuf_left(&r);
	if (engine.conf == NULL || (m->fd != -1 && !renewed) ||
	    !conf_decode_quorum(rbuf_take(&r, len), len, engine.conf))
		fatalx("parent: malformed M_QUORUM");
	if (renewed)
		qdevice_link_peer(engine.qdevice, m->fd);
	ev.conf = engine.conf;
	if (engine.node != NULL)
		engine_input(&ev);
}

/* A report that has expired on its way here must not become fresh again. */
static void
take_report(struct rbuf *r)
{
	uint64_t read_at = rbuf_u64(r);
	struct provider_report report;
	struct event ev = { .type = EV_PROVIDER,
		.data = (const uint8_t *)&report,
		.len = sizeof(report) };

	if (!provider_report_get(r, &report))
		fatalx("parent: malformed M_PROVIDER");
	if (engine.node != NULL &&
	    (report.verdict == VERDICT_NONE ||
		clock_boot_us() - read_at < PROVIDER_EXPIRY_US))
		engine_input(&ev);
}

static void
pass_to_core(enum event_type type, const struct msg *m)
{
	struct event ev = { .type = type,
		.past = (enum past_of)m->id,
		.data = m->data,
		.len = m->len };

	if (engine.node != NULL)
		engine_input(&ev);
}

static void
writer_message(void *arg, const struct msg *m)
{
	if (m->fd != -1 || (m->type != M_STORED && m->type != M_PAST))
		fatalx("state: unexpected message %u", m->type);
	if (m->type == M_STORED)
		take_stored();
	else
		pass_to_core(EV_PAST, m);
}

static void
writer_lost(void *arg, int error)
{
	fatalx("state: its process is gone");
}

static const struct ipc_ops writer_ops = { .message = writer_message,
	.lost = writer_lost };

static void
parent_message(void *arg, const struct msg *m)
{
	struct rbuf r;
	bool takes_fd = m->type == M_STATE_WRITER_FD || m->type == M_LINK_FD ||
	    m->type == M_CONTROL_FD || m->type == M_OBSERVE_FD ||
	    m->type == M_JOBS_FD || m->type == M_PEER_FD ||
	    m->type == M_PAGE_FD;

	if ((m->fd != -1) != takes_fd && m->type != M_QUORUM)
		fatalx("parent: message %u: descriptor %d", m->type, m->fd);
	rbuf_init(&r, m->data, m->len);
	switch (m->type) {
	case M_CONF:
		conf_take(&engine.conf_bytes, m, &engine.conf);
		if (engine.conf != NULL &&
		    (engine.net = net_new(engine.conf)) == NULL)
			fatalx("parent: no usable addresses in M_CONF");
		if (engine.conf != NULL)
			fence_link_conf(engine.fence, engine.conf);
		break;
	case M_KEY:
		take_key(&r);
		break;
	case M_LINK_FD:
		link_socket(&r, m->fd);
		break;
	case M_CONTROL_FD:
		control_listen(engine.control, m->fd, SOCKET_CONTROL);
		break;
	case M_OBSERVE_FD:
		control_listen(engine.control, m->fd, SOCKET_OBSERVE);
		break;
	case M_JOBS_FD:
		control_listen(engine.control, m->fd, SOCKET_JOBS);
		break;
	case M_GROUP_IDS:
		take_groups(&r);
		break;
	case M_PEER_FD:
		take_peer(m->fd);
		break;
	case M_STATE_WRITER_FD:
		engine.state_writer = ipc_new(engine.loop, m->fd, ENGINE_QUEUE,
		    &writer_ops, NULL);
		break;
	case M_PAGE_FD:
		take_page(m->fd);
		break;
	case M_QUORUM:
		take_quorum(m);
		break;
	case M_VOLUME_FAULTS:
		pass_to_core(EV_VOLUME_FAULTS, m);
		break;
	case M_COVERAGE:
		pass_to_core(EV_COVERAGE, m);
		break;
	case M_GATEWAY_STATUS:
		pass_to_core(EV_GATEWAY, m);
		break;
	case M_ALERTS_STATUS:
		pass_to_core(EV_ALERTS, m);
		break;
	case M_MAINT:
		pass_to_core(EV_MAINT, m);
		break;
	case M_PROVIDER:
		take_report(&r);
		break;
	case M_START:
		start_node(&r);
		break;
	case M_KEYS_STORED:
		take_keys_stored(&r);
		break;
	case M_MOUNT_REFUSED:
		mount_refused(&r);
		break;
	case M_PROGRAM_KEPT:
		take_program(&r);
		break;
	case M_ANSWER:
		take_answer(&r);
		break;
	case M_LET_GO:
		take_let_go(&r);
		break;
	case M_STOP:
		take_stop();
		break;
	case M_VERBOSE:
		log_setverbose(rbuf_u8(&r) != 0);
		break;
	default:
		if (!conf_link_message(m,
			engine.node == NULL ? NULL : engine_input))
			fatalx("parent: unexpected message %u", m->type);
	}
}

static void
parent_lost(void *arg, int error)
{
	/* No process is left to stop the mounts or restart the engine. */
	log_warnx("the parent is gone: leaving");
	_exit(1);
}

const struct ipc_ops engine_parent_ops = { .message = parent_message,
	.lost = parent_lost };
