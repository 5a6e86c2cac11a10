/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The qdevice process: asks the quorum device what the engine wants to know of
 * it.  It may hang in a disk that hangs, and the engine goes on meanwhile.
 *
 *  Q4	the next request is given to the store when the one before is answered,
 *	also if that was of an engine that has ended since; its answer goes to
 *	nobody then.
 *
 * With a disk it also makes nodes harmless, and has this one made so (diskfence_run.c).
 * That goes round the heuristics: a node that is cut off needs it most.
 */

#include <errno.h>
#include <unistd.h>

#include "process/child.h"
#include "host/carrier.h"
#include "config/conf_pipe.h"
#include "heuristics.h"
#include "ipc/keyring.h"
#include "base/log.h"
#include "ipc/proto.h"
#include "disk_io.h"
#include "diskfence_run.h"
#include "qdisk.h"
#include "qdisk_format.h"
#include "process/sandbox.h"
#include "witness_client.h"

#define PIECE	      60000 /* bytes of an answer in one message */
#define LEAVE_LOOK_US UINT64_C(5000)

static struct {
	struct loop *loop;
	struct ipc *parent;
	struct ipc *engine; /* NULL until there is one */
	int opener, pill_openers[DISKFENCE_DISKS];
	int netlink;
	struct heuristics *heuristics; /* NULL: there are none */
	struct wbuf conf_bytes;
	struct conf *conf;
	struct keyring keys;
	bool have_keys;
	const struct proc_opts *opts;
	const struct qdevice_ops *ops;
	void *store;		     /* NULL until M_QDEVICE_START */
	struct diskfence_run *pills; /* the same */
	struct loop_timer *leaving;
	bool busy;   /* the store has not answered yet */
	bool orphan; /* and who asked is gone */
	/* What waits until the store has answered: of the present engine. */
	bool waits;
	uint32_t req;
	uint64_t timeout_us;
	size_t len;
	uint8_t data[QDISK_UUID + QDISK_BODY_MAX];
} self;

static void engine_lost(void *, int);

static void
piece(uint32_t req, bool last, bool ok, const uint8_t *data, size_t len)
{
	struct wbuf w;

	wbuf_init(&w, MSG_MAX);
	wbuf_u32(&w, req);
	wbuf_u8(&w, last);
	wbuf_u8(&w, ok);
	wbuf_bytes(&w, data, len);
	/* Without its end an answer is none: the engine is told so. */
	if (ipc_send(self.engine, M_QDEVICE_DONE, 0, w.data, w.len, -1) == -1)
		engine_lost(NULL, errno);
	wbuf_free(&w);
}

static void
tell(uint32_t req, bool ok, const uint8_t *data, size_t len)
{
	size_t n;

	do {
		n = MIN(len, PIECE);
		piece(req, n == len, ok, data, n);
		data += n;
		len -= n;
	} while (len > 0 && self.engine != NULL);
}

/*
 * A node whose heuristics fail does not ask, so it cannot win the votes; of
 * those that have not ended yet, at the start, it waits for the end.
 */
static bool
fit(char *why, size_t size)
{
	return self.heuristics == NULL ||
	    heuristics_reach(self.heuristics, why, size);
}

static void
ask(void)
{
	char why[256];

	if (self.heuristics != NULL && !heuristics_known(self.heuristics))
		return;
	self.waits = false;
	if (!fit(why, sizeof(why))) {
		tell(self.req, false, (const uint8_t *)why, strlen(why));
		return;
	}
	self.busy = true;
	self.orphan = false;
	self.ops->request(self.store, self.req, self.data, self.len,
	    self.timeout_us);
}

static void
done(void *arg, uint32_t req, bool ok, const void *data, size_t len)
{
	bool orphan = self.orphan;
	struct wbuf w;

	self.busy = false;
	wbuf_init(&w, QDISK_ANSWER_MAX + WITNESS_TRAILER);
	wbuf_bytes(&w, data, len);
	if (ok && self.conf->qdevice.kind == QDEVICE_WITNESS)
		witness_client_describe(self.store, &w);
	if (self.engine != NULL && !orphan)
		tell(req, ok && !w.err, w.data, w.len);
	wbuf_free(&w);
	if (self.waits)
		ask();
}

static void
engine_request(const struct msg *m)
{
	const uint8_t *data;
	struct rbuf r;

	rbuf_init(&r, m->data, m->len);
	self.req = rbuf_u32(&r);
	self.timeout_us = rbuf_u64(&r);
	data = rbuf_blob(&r, &self.len, sizeof(self.data));
	if (!rbuf_done(&r) || self.waits || (self.busy && !self.orphan) ||
	    (self.len > 0 && self.len <= QDISK_UUID))
		fatalx("engine: malformed M_QDEVICE_REQUEST");
	memcpy(self.data, data, self.len);
	self.waits = true;
	if (!self.busy)
		ask();
}

static void
report_carrier(const struct msg *m)
{
	char ours[CONF_ADDR_LEN], theirs[CONF_ADDR_LEN];
	uint8_t found = 0;
	struct rbuf r;

	rbuf_init(&r, m->data, m->len);
	while (found == 0 && rbuf_left(&r) > 0) {
		rbuf_str(&r, ours, sizeof(ours));
		rbuf_str(&r, theirs, sizeof(theirs));
		if (r.err)
			fatalx("engine: malformed M_QDEVICE_CARRIER");
		found = carrier_detect(self.netlink, ours, theirs,
		    CARRIER_ROUTE_NEEDED);
	}
	if (ipc_send(self.engine, M_QDEVICE_CARRIER, 0, &found, 1, -1) == -1)
		engine_lost(NULL, errno);
}

static void
engine_message(void *arg, const struct msg *m)
{
	if (m->fd == -1 && diskfence_run_message(self.pills, m))
		return;
	if (m->type == M_QDEVICE_CARRIER && m->fd == -1)
		report_carrier(m);
	else if (m->type == M_QDEVICE_REQUEST && m->fd == -1)
		engine_request(m);
	else
		fatalx("engine: unexpected message %u", m->type);
}

static void
engine_lost(void *arg, int error)
{
	diskfence_run_engine(self.pills, NULL);
	ipc_free(self.engine);
	self.engine = NULL;
	self.orphan = self.busy;
	self.waits = false;
}

static const struct ipc_ops engine_ops = { .message = engine_message,
	.lost = engine_lost };

/* --- the parent ------------------------------------------------------------ */

static void
take_keys(struct rbuf *r)
{
	if (!keyring_get(r, &self.keys) || !rbuf_done(r) || self.conf == NULL ||
	    self.conf->qdevice.kind != QDEVICE_WITNESS)
		fatalx("parent: malformed M_KEY");
	self.have_keys = true;
	if (self.store != NULL)
		witness_client_keys(self.store, &self.keys);
}

/* All of them have ended for the first time. */
static void
known(void *arg)
{
	if (self.waits && !self.busy)
		ask();
}

static int
start_opener(const char *path)
{
	int fd = opener_start(path);

	if (fd == -1)
		fatal("opener");
	return fd;
}

/* Only beside a quorum disk: else this process is one of the network. */
static unsigned
pill_disks(const char *paths[DISKFENCE_DISKS])
{
	return self.conf->qdevice.kind == QDEVICE_DISK ?
	    conf_fence_disks(self.conf, paths) :
	    0;
}

/*
 * What must be done as root, or by programs that this process will not see.
 * Before there is a key, which is no business of theirs.
 */
static void
start_helpers(void)
{
	const char *paths[DISKFENCE_DISKS];
	unsigned i, n = pill_disks(paths);
	int fd;

	ASSERT(!self.have_keys);
	if (self.conf->qdevice.kind == QDEVICE_DISK)
		self.opener = start_opener(self.conf->qdevice.path);
	for (i = 0; i < n; i++)
		self.pill_openers[i] = start_opener(paths[i]);
	if (self.conf->qdevice.nheuristics == 0)
		return;
	fd = heuristics_start(self.conf);
	if (fd == -1)
		fatal("heuristics");
	self.heuristics = heuristics_new(self.loop, self.conf, fd, known, NULL);
}

/* A witness needs the keys, and no opener. */
static void
open_store(uint16_t node, int notes)
{
	switch (self.conf->qdevice.kind) {
	case QDEVICE_DISK:
		self.ops = &qdisk_ops;
		self.store = qdisk_open(self.loop, self.conf, node,
		    disk_io_new(self.loop, self.opener), notes, done, NULL);
		break;
	case QDEVICE_WITNESS:
		if (!self.have_keys)
			fatalx("parent: M_QDEVICE_START before M_KEY");
		self.ops = &witness_client_ops;
		self.store = witness_client_open(self.loop, self.conf,
		    &self.keys, node, done, NULL);
		break;
	case QDEVICE_NONE:
		fatalx("parent: there is no quorum device");
	}
}

static void
open_pills(uint16_t node)
{
	struct disk_io *io[DISKFENCE_DISKS] = { NULL };
	const char *paths[DISKFENCE_DISKS];
	unsigned i, n = pill_disks(paths);

	for (i = 0; i < n; i++)
		io[i] = disk_io_new(self.loop, self.pill_openers[i]);
	self.pills =
	    diskfence_run_new(self.loop, self.conf, node, io, n, self.parent);
}

/*
 * All that was needed of the system is there: from here on there is a disk.  Its
 * threads are as prompt as this process, which takes rights.
 */
static void
enter_service(uint16_t node, int notes)
{
	bool network = self.conf->qdevice.kind == QDEVICE_WITNESS;

	setproctitle("qdevice: %s", conf_qdevice_name(self.conf->qdevice.kind));
	proc_prompt();
	open_store(node, notes);
	open_pills(node);
	proc_drop(self.opts->user, self.opts->empty);
	/* Opened without privileges, the socket can change nothing. */
	self.netlink = carrier_open();
	if (self.netlink == -1)
		log_warn("cannot read the carrier of the links: netlink");
	if (sandbox_qdevice(network) == -1)
		fatal("seccomp");
}

static void
take_start(struct rbuf *r, int notes)
{
	uint16_t node = rbuf_u16(r);

	if (!rbuf_done(r) || self.conf == NULL || self.store != NULL ||
	    conf_node(self.conf, node) == NULL)
		fatalx("parent: malformed M_QDEVICE_START");
	enter_service(node, notes);
}

/* Of a later one only the nodes count. */
static void
take_conf(const struct msg *m)
{
	struct conf *conf = NULL;

	conf_take(&self.conf_bytes, m, &conf);
	if (conf == NULL)
		return;
	wbuf_init(&self.conf_bytes, CONF_PIPE_MAX);
	if (self.pills != NULL) {
		diskfence_run_nodes(self.pills, conf);
		conf_free(conf);
		return;
	}
	if (self.conf != NULL)
		fatalx("parent: a second configuration");
	self.conf = conf;
	start_helpers();
}

static void
take_peer(int fd)
{
	if (fd == -1 || self.store == NULL)
		fatalx("parent: malformed M_PEER_FD");
	if (self.engine != NULL)
		engine_lost(NULL, 0);
	self.engine = ipc_new(self.loop, fd, ENGINE_QUEUE, &engine_ops, NULL);
	diskfence_run_engine(self.pills, self.engine);
}

static void
parent_message(void *arg, const struct msg *m)
{
	struct rbuf r;

	if ((m->fd != -1) != (m->type == M_PEER_FD) &&
	    m->type != M_QDEVICE_START)
		fatalx("parent: message %u: descriptor %d", m->type, m->fd);
	rbuf_init(&r, m->data, m->len);
	switch (m->type) {
	case M_CONF:
		take_conf(m);
		break;
	case M_KEY:
		take_keys(&r);
		break;
	case M_QDEVICE_START:
		take_start(&r, m->fd);
		break;
	case M_PEER_FD:
		take_peer(m->fd);
		break;
	default:
		if (self.pills == NULL || !diskfence_run_message(self.pills, m))
			fatalx("parent: unexpected message %u", m->type);
	}
}

/* The others may wait for the last word of this node. */
static void
leave(void *arg)
{
	if (self.pills == NULL || diskfence_run_idle(self.pills))
		_exit(0);
	loop_timer_set(self.leaving, LEAVE_LOOK_US);
}

static void
parent_lost(void *arg, int error)
{
	self.leaving = loop_timer_new(self.loop, leave, NULL);
	leave(NULL);
}

static const struct ipc_ops parent_ops = { .message = parent_message,
	.lost = parent_lost };

void
qdevice_main(const struct proc_opts *o)
{
	self.opts = o;
	self.loop = child_begin(ROLE_QDEVICE, o);
	wbuf_init(&self.conf_bytes, CONF_PIPE_MAX);
	self.parent =
	    ipc_new(self.loop, PROC_FD, ENGINE_QUEUE, &parent_ops, NULL);
	loop_run(self.loop, NULL, NULL);
	fatalx("the loop ended");
}
