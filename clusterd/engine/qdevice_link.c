/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Invariant:
 *   L1  what is asked is answered once: by the process, or by its end.
 *   L2  a fence is so, too; or by its time-out, which is counted here: a disk that
 *       hangs holds the process, and another node must have its turn.
 */

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "privsep/clusterd.h"
#include "base/log.h"
#include "ipc/proto.h"
#include "fence_pending.h"
#include "qdevice_link.h"
#include "qdevice/qdisk_format.h"
#include "qdevice/witness_client.h"

#define FENCE_MORE_US UINT64_C(500000) /* the process knows a better reason */
#define DOUBT_LOOK_US UINT64_C(250000)

struct qdevice_link {
	struct loop *loop;
	void (*input)(struct event *);
	struct ipc *ipc; /* NULL while the process is away */
	struct loop_timer *failed;
	bool asked;
	uint32_t req;
	struct wbuf answer;		  /* so far */
	const struct writes_page *writes; /* NULL: nothing more to report */
	struct loop_timer *look;
	bool looks;	       /* that timer is set */
	struct node_view view; /* the newest one seen, */
	uint64_t epoch;	       /* and that of the newest primary one */
	bool carrier_asked;
	uint64_t carrier_at; /* us; of the last question */
};

static void
finish(struct qdevice_link *l, bool ok, const void *data, size_t len)
{
	struct event ev = { .type = EV_QDEVICE,
		.req = l->req,
		.ok = ok,
		.data = data,
		.len = len };

	l->asked = false;
	l->input(&ev);
}

/* From the loop: a request is made in the middle of a step of the core. */
static void
fail(void *arg)
{
	static const char text[] = "the qdevice process is not running";

	finish(arg, false, text, sizeof(text) - 1);
}

/* --- fences ------------------------------------------------------------------- */

static void
tell_epoch(struct qdevice_link *l)
{
	struct wbuf w;

	if (l->ipc == NULL)
		return;
	wbuf_init(&w, 16);
	wbuf_u64(&w, l->epoch);
	(void)ipc_send(l->ipc, M_DISKFENCE_EPOCH, 0, w.data, w.len, -1);
	wbuf_free(&w);
}

/* writes.4: each of these lasts until the machine is restarted. */
static const char *
doubt_text(uint32_t doubt)
{
	if (doubt & WRITES_CACHED)
		return "it cannot answer a fence request until its reboot, "
		       "since a volume used the page cache: use losetup "
		       "--direct-io=on";
	if (doubt & (WRITES_CUT | WRITES_FAILED))
		return "it cannot answer a fence request until its reboot, "
		       "since a write of a mount was cut off or failed";
	if (doubt & WRITES_UNSEEN)
		return "it cannot answer a fence request until its reboot, "
		       "since the writes of a mount were not recorded";
	return NULL;
}

static void
look_at_writes(void *arg)
{
	struct qdevice_link *l = arg;
	const char *text = doubt_text(writes_doubt(l->writes));
	struct event ev = { .type = EV_FENCE_TESTED,
		.data = (const uint8_t *)text };

	l->looks = false;
	if (text == NULL)
		return;
	l->writes = NULL;
	ev.len = strlen(text);
	l->input(&ev);
}

void
qdevice_link_view(struct qdevice_link *l, const struct node *node)
{
	if (l->ipc != NULL && l->writes != NULL && !l->looks) {
		l->looks = true;
		loop_timer_set(l->look, DOUBT_LOOK_US);
	}
	if (node_view_is(node, &l->view))
		return;
	node_get_view(node, &l->view);
	if (!l->view.primary || l->view.epoch == l->epoch)
		return;
	l->epoch = l->view.epoch;
	tell_epoch(l);
}

void
qdevice_link_carrier(struct qdevice_link *l, const struct conf *conf,
    uint16_t self, uint64_t heard_at, uint64_t now)
{
	const struct conf_node *ours, *theirs;
	struct wbuf w;

	if (l->ipc == NULL || l->carrier_asked || !l->view.primary ||
	    l->view.n < 2 ||
	    now < MAX(heard_at, l->carrier_at) + conf->failure_timeout_us / 4)
		return;
	ours = conf_node(conf, self);
	theirs = conf_node(conf, l->view.members[l->view.members[0] == self]);
	if (ours == NULL || theirs == NULL)
		return;
	wbuf_init(&w, MSG_MAX);
	for (unsigned i = 0; i < MIN(ours->nlinks, theirs->nlinks); i++) {
		wbuf_str(&w, ours->links[i]);
		wbuf_str(&w, theirs->links[i]);
	}
	l->carrier_at = now;
	l->carrier_asked =
	    ipc_send(l->ipc, M_QDEVICE_CARRIER, 0, w.data, w.len, -1) == 0;
	wbuf_free(&w);
}

/* --- the process ---------------------------------------------------------------- */

static void
lost(void *arg, int error)
{
	struct qdevice_link *l = arg;

	ipc_free(l->ipc);
	l->ipc = NULL;
	l->carrier_asked = false;
	fence_pending_fail_all(&l->ipc, "the qdevice process is gone");
	wbuf_reset(&l->answer);
	if (l->asked)
		loop_timer_set(l->failed, 0);
}

/* That process reads what others wrote: what it says ends no engine. */
static void
broken(struct qdevice_link *l, const struct msg *m)
{
	if (m->fd != -1)
		close(m->fd);
	log_warnx("qdevice: unexpected message %u: its channel is closed",
	    m->type);
	lost(l, EBADMSG);
}

static void
take_piece(struct qdevice_link *l, const struct msg *m)
{
	struct rbuf r;
	uint32_t req;
	bool last, ok;
	size_t len;

	rbuf_init(&r, m->data, m->len);
	req = rbuf_u32(&r);
	last = rbuf_u8(&r) != 0;
	ok = rbuf_u8(&r) != 0;
	len = rbuf_left(&r);
	wbuf_bytes(&l->answer, rbuf_take(&r, len), len);
	if (!rbuf_done(&r) || !l->asked || req != l->req || l->answer.err) {
		broken(l, m);
		return;
	}
	if (!last)
		return;
	finish(l, ok, l->answer.data, l->answer.len);
	wbuf_reset(&l->answer);
}

static void
take_carrier(struct qdevice_link *l, const struct msg *m)
{
	struct event ev = { .type = EV_CARRIER };
	struct rbuf r;

	rbuf_init(&r, m->data, m->len);
	ev.carrier = rbuf_u8(&r) != 0;
	if (!rbuf_done(&r) || !l->carrier_asked) {
		broken(l, m);
		return;
	}
	l->carrier_asked = false;
	l->input(&ev);
}

static void
message(void *arg, const struct msg *m)
{
	struct qdevice_link *l = arg;

	if (m->type == M_FENCE_DONE && m->fd == -1) {
		if (!fence_pending_done(&l->ipc, m))
			log_warnx("qdevice: malformed M_FENCE_DONE");
	} else if (m->type == M_QDEVICE_CARRIER && m->fd == -1)
		take_carrier(l, m);
	else if (m->type != M_QDEVICE_DONE || m->fd != -1)
		broken(l, m);
	else
		take_piece(l, m);
}

static const struct ipc_ops ops = { .message = message, .lost = lost };

struct qdevice_link *
qdevice_link_new(struct loop *loop, void (*input)(struct event *),
    const struct writes_page *writes)
{
	struct qdevice_link *l = calloc(1, sizeof(*l));

	if (l == NULL)
		fatal("qdevice");
	l->loop = loop;
	l->input = input;
	l->writes = writes;
	l->look = loop_timer_new(loop, look_at_writes, l);
	l->failed = loop_timer_new(loop, fail, l);
	wbuf_init(&l->answer, QDISK_ANSWER_MAX + WITNESS_TRAILER);
	return l;
}

/* What the old process was asked is over when this is called. */
void
qdevice_link_peer(struct qdevice_link *l, int fd)
{
	if (l->ipc != NULL)
		lost(l, 0);
	if (fd != -1)
		l->ipc = ipc_new(l->loop, fd, ENGINE_QUEUE, &ops, l);
	tell_epoch(l);
}

void
qdevice_link_request(struct qdevice_link *l, const struct action *act)
{
	struct wbuf w;

	ASSERT(!l->asked);
	l->asked = true;
	l->req = act->req;
	wbuf_init(&w, MSG_MAX);
	wbuf_u32(&w, act->req);
	wbuf_u64(&w, act->timeout_us);
	wbuf_blob(&w, act->data, act->len);
	ASSERT(!w.err);
	if (l->ipc == NULL)
		loop_timer_set(l->failed, 0);
	else if (ipc_send(l->ipc, M_QDEVICE_REQUEST, 0, w.data, w.len, -1) ==
	    -1)
		lost(l, errno);
	wbuf_free(&w);
}

static const char *
begin_fence(struct qdevice_link *l, const struct action *act, bool late)
{
	struct wbuf w;
	int rc;

	/* Others have given us up meanwhile, and have done it. */
	if (late && act->type != ACT_FENCE_TEST)
		return FENCE_PENDING_LATE;
	if (l->ipc == NULL)
		return "the qdevice process is not running";
	wbuf_init(&w, 64);
	wbuf_u32(&w, act->req);
	wbuf_u16(&w, act->node);
	wbuf_u8(&w, (uint8_t)act->code);
	wbuf_u64(&w, act->life);
	wbuf_u64(&w, l->epoch);
	wbuf_u64(&w, act->timeout_us);
	rc = ipc_send(l->ipc, M_DISKFENCE_START, 0, w.data, w.len, -1);
	wbuf_free(&w);
	return rc == 0 ? NULL : "cannot send to the qdevice process";
}

bool
qdevice_link_fence(struct qdevice_link *l, const struct conf *conf,
    const struct node *node, const struct action *act, bool late)
{
	struct fence_pending *p;
	const char *why;

	if (act->device >= conf->ndevices ||
	    conf->devices[act->device].driver != DRIVER_DISK)
		return false;
	qdevice_link_view(l, node);
	p = fence_pending_add(&l->ipc, act);
	why = begin_fence(l, act, late);
	if (why != NULL)
		fence_pending_timeout(p, why, 0);
	else
		fence_pending_timeout(p,
		    "the quorum disk does not answer: it hangs",
		    act->timeout_us + FENCE_MORE_US);
	return true;
}
