/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Routes each note to its receivers.  Their order is fixed, which keeps a node
 * deterministic.
 */

#include <errno.h>

#include "core/common/names.h"
#include "core/view/command.h"
#include "ipc/proto.h"
#include "node_internal.h"

/* A leave becomes unclean if the lockspaces are not left within this time. */
#define LEAVE_LIMIT_US UINT64_C(3000000)

static void
trace_line(const struct node *n, const char *line)
{
	if (n->trace != NULL)
		n->trace(n->trace_arg, line);
}

/*
 * Stores the membership's state and, with the last primary view, the victims of
 * pending fences: if all nodes stop now, those are unclean at the next start.
 */
void
node_store(struct node *n)
{
	struct member_stored s = *member_get_stored(n->member);
	struct wbuf w;

	node_fence_stored(n, &s);
	s.words = lease_words(n->lease, n->bus.now);
	node_repair_store(n, &s);
	wbuf_init(&w, 8192);
	member_stored_encode(&s, &w);
	ASSERT(!w.err);
	actions_add(n->bus.out, ACT_STORE, w.data, w.len);
	wbuf_free(&w);
}

static void
report_event(struct node *n, enum ev_kind kind, enum ev_level level,
    const char *text)
{
	struct action *act;

	events_add(n->events, kind, level, text, &n->bus);
	act = actions_add(n->bus.out, ACT_EVENT, text, strlen(text) + 1);
	act->code = level;
	trace_line(n, text);
}

/* Passes a note to the services that no other module depends on. */
static void
services_note(struct node *n, const struct note *note)
{
	unsigned i;

	for (i = 0; i < SVC_MAX; i++) {
		if (n->svc[i] != NULL)
			svc_note(n->svc[i], note, &n->bus);
	}
	dgrams_note(n->dgrams, note, &n->bus);
}

/*
 * A new view, or its quorum.  Fencing comes before lspace: it asks which lost
 * members used a lockspace, and lspace is about to drop them.
 */
static void
handle_view(struct node *n, const struct note *note)
{
	struct bus *b = &n->bus;

	if (note->type == NOTE_OUTVOTED) {
		client_close_gateways(n->client, b);
		return;
	}
	conf_commit_note(n->conf_commit, note, b);
	lease_note(n->lease, note, b);
	order_note(n->order, note, b);
	quorum_note(n->quorum, note, b);
	node_fence_note(n, note);
	lspace_note(n->lspace, note, b);
	services_note(n, note);
	plock_note(n->plock, note, b);
	dlm_note(n->dlm, note, b);
	client_note(n->client, note, b);
	if (note->type == NOTE_VIEW)
		events_epoch(n->events, note->view->epoch);
	member_note(n->member, note, b);
}

static void
handle_message(struct node *n, const struct note *note)
{
	struct bus *b = &n->bus;

	switch (note->chan) {
	case CHAN_MEMBER:
		member_note(n->member, note, b);
		break;
	case CHAN_ORDER:
		order_note(n->order, note, b);
		break;
	case CHAN_DLM:
		dlm_note(n->dlm, note, b);
		break;
	case CHAN_CLIENT:
		if (!show_remote_message(n->queries, note) &&
		    !maint_message(n->maint, note))
			dgrams_note(n->dgrams, note, b);
		break;
	case CHAN_PACE:
		backpressure_note(n, note);
		break;
	case CHAN_REVISE:
		conf_commit_note(n->conf_commit, note, b);
		break;
	default:
		break;
	}
}

/* Messages to ourselves bypass the link layer. */
static void
handle_send(struct node *n, const struct note *note)
{
	struct note *copy;

	if (note->node != n->self) {
		/*
		 * After a gap in the stream, send nothing further on channels
		 * that need every message.  Datagrams count their own losses.
		 */
		if (note->chan == CHAN_MEMBER || note->chan == CHAN_REVISE ||
		    note->chan == CHAN_CLIENT ||
		    member_whole(n->member, note->node))
			link_note(n->link, note, &n->bus);
		return;
	}
	copy = bus_note(&n->bus, NOTE_MESSAGE, note->data, note->len);
	copy->node = n->self;
	copy->inc = n->inc;
	copy->chan = note->chan;
}

static void
handle_service(struct node *n, const struct note *note)
{
	struct bus *b = &n->bus;

	switch (note->service) {
	case SVC_FENCE:
		node_fence_note(n, note);
		break;
	case SVC_LSPACE:
		if (note->type != NOTE_ORDERED ||
		    !plock_ordered(n->plock, note, b))
			lspace_note(n->lspace, note, b);
		break;
	case SVC_QUORUM:
		if (!conf_commit_ordered(n->conf_commit, note, b) &&
		    !maint_ordered(n->maint, note))
			quorum_note(n->quorum, note, b);
		break;
	default:
		if (n->svc[note->service] != NULL)
			svc_note(n->svc[note->service], note, b);
		break;
	}
}

/* A lock request goes to the lockspace that its client has joined. */
static void
lock_request(struct node *n, const struct note *note)
{
	struct rbuf r;
	uint32_t lsid;

	rbuf_init(&r, note->data, note->len);
	lsid = lspace_of_client(n->lspace, note->client, rbuf_u32(&r));
	if (r.err || lsid == 0) {
		bus_client_result(&n->bus, note->client, note->msgid, ENOENT,
		    "no such lockspace of this client");
		return;
	}
	if (note->msgtype == M_PLOCK || note->msgtype == M_PLOCK_CANCEL)
		plock_request(n->plock, lsid, note, &n->bus);
	else
		dlm_request(n->dlm, lsid, note, &n->bus);
	if (note->msgtype == M_LS_OPTIONS)
		lspace_note(n->lspace, note, &n->bus);
}

/* Passes an operator's command to the module that runs it. */
static void
route_command(struct node *n, const struct note *note)
{
	struct note order = *note;
	struct device_info device;
	struct command c;
	char why[512];

	if (!command_get(n->conf, note->data, note->len, &c, why,
		sizeof(why))) {
		bus_client_result(&n->bus, note->client, note->msgid, EINVAL,
		    "%s", why);
		return;
	}
	order.request.command = &c;
	switch (c.type) {
	case CMD_FENCE:
	case CMD_CONFIRM:
	case CMD_LEAVE:
		fencing_note(n->fencing, &order, &n->bus);
		break;
	case CMD_FENCE_TEST:
		devices_note(n->devices, &order, &n->bus);
		break;
	case CMD_EXPECTED:
	case CMD_VOTES:
	case CMD_OPTION:
	case CMD_RESET:
		quorum_note(n->quorum, &order, &n->bus);
		break;
	case CMD_UNBLOCK:
	case CMD_OVERRIDE:
		member_note(n->member, &order, &n->bus);
		break;
	case CMD_KEY_ADD:
	case CMD_KEY_USE:
	case CMD_KEY_DROP:
	case CMD_KEY_ABORT:
		member_device(n->member, &device);
		keys_request(n->keys, &order, &device.witness, &n->bus);
		break;
	case CMD_STANDBY:
	case CMD_STANDBY_CHECKED:
	case CMD_STANDBY_COLD:
	case CMD_STANDBY_VACANT:
	case CMD_RESUME:
	case CMD_USERS:
	case CMD_DRAIN:
	case CMD_WITHOUT:
	case CMD_STOP:
	case CMD_MOUNT:
	case CMD_UMOUNT:
	case CMD_UMOUNT_FORCE:
	case CMD_JOBS_STOP:
	case CMD_JOBS_START:
		maint_command(n->maint, note, &c);
		break;
	case CMD_ROLLBACK:
		node_reload(n, note->client, note->msgid, "config-rollback",
		    c.name);
		break;
	case CMD_TRIAL:
		node_reload(n, note->client, note->msgid, "reload-confirm",
		    c.name);
		break;
	case CMD_EDITED:
		node_reload(n, note->client, note->msgid, "reload-edited",
		    c.name);
		break;
	case CMD_KEEP:
		node_reload(n, note->client, note->msgid, "config-confirm", "");
		break;
	case CMD_GATEWAY:
		node_reload(n, note->client, note->msgid, GATEWAY_UNIT, c.name);
		break;
	case CMD_ALERTS_TEST:
		node_reload(n, note->client, note->msgid, ALERTS_TEST, "");
		break;
	case CMD_RELOAD:
		node_reload(n, note->client, note->msgid, "", "");
		break;
	}
}

static void
handle_request(struct node *n, const struct note *note)
{
	struct bus *b = &n->bus;
	unsigned i;

	if (backlog_refuses(n, note))
		return;
	switch (note->msgtype) {
	case M_SHOW:
		if (!show_remote_request(n->queries, note) &&
		    !node_reload_show(n, note))
			show_request(n, note, b);
		break;
	case M_COMMAND:
		route_command(n, note);
		break;
	case M_DGRAM_OPEN:
	case M_DGRAM_CLOSE:
	case M_DGRAM_SEND:
		dgrams_note(n->dgrams, note, b);
		break;
	case M_LS_JOIN:
	case M_LS_LEAVE:
		lspace_note(n->lspace, note, b);
		break;
	case M_LS_RELEASE:
	case M_LS_PURGE:
		node_orphans_request(n, note);
		break;
	case M_LEASE_ASK:
		node_grant_lease(n, note);
		break;
	case M_LS_OPTIONS:
	case M_LS_OWNER:
	case M_LOCK:
	case M_CONVERT:
	case M_UNLOCK:
	case M_CANCEL:
	case M_PLOCK:
	case M_PLOCK_CANCEL:
		lock_request(n, note);
		break;
	default:
		for (i = 0; i < SVC_MAX; i++) {
			if (n->svc[i] != NULL &&
			    svc_request(n->svc[i], note, b))
				return;
		}
		client_note(n->client, note, b);
		break;
	}
}

static void
handle_die(struct node *n, const struct note *note)
{
	char text[512];
	struct action *act;

	snprintf(text, sizeof(text), "%s: goes out of service, because %s",
	    node_name(n->conf, n->self),
	    note->len > 0 ? (const char *)note->data : "it must");
	report_event(n, EVK_NODE, EVL_WARN, text);
	act = actions_add(n->bus.out, ACT_DIE, note->data, note->len);
	act->life = note->inc;
	n->state = NODE_DEAD;
}

void
node_begin_leave(struct node *n, const char *why)
{
	if (n->state != NODE_RUNNING)
		return;
	bus_event(&n->bus, EVK_NODE, EVL_INFO, "%s: leaves, because %s",
	    bus_name(&n->bus, n->self), why);
	n->state = NODE_LEAVING;
	/* Clients that do not exit are killed after half a failure timeout. */
	n->leave_deadline =
	    n->bus.now + LEAVE_LIMIT_US + n->conf->failure_timeout_us / 2;
	client_close_all(n->client, "the node leaves", &n->bus);
	lspace_release_all(n->lspace, &n->bus);
}

static void
handle_peer(struct node *n, const struct note *note)
{
	conf_commit_note(n->conf_commit, note, &n->bus);
	lease_note(n->lease, note, &n->bus);
	member_note(n->member, note, &n->bus);
	fencing_note(n->fencing, note, &n->bus);
	client_note(n->client, note, &n->bus);
	dgrams_note(n->dgrams, note, &n->bus);
	if (note->type == NOTE_PEER_DOWN)
		node_provider_note(n, note);
	if (note->type != NOTE_PEER_UP)
		show_remote_lost(n->queries, note->node);
	else
		maint_session(n->maint, note);
}

static void
device_request(struct node *n, const struct note *note)
{
	struct action *act;

	act = actions_add(n->bus.out, ACT_QDEVICE, note->data, note->len);
	act->req = note->qdevice.req;
	act->timeout_us = n->conf->qdevice.timeout_us;
}

void
node_device_done(struct node *n, const struct event *ev)
{
	struct note *note;

	note = bus_note(&n->bus, NOTE_QDEVICE_DONE, ev->data, ev->len);
	note->qdevice_done.req = ev->req;
	note->qdevice_done.ok = ev->ok;
}

static void
handle_synced(struct node *n, const struct note *note)
{
	struct bus *b = &n->bus;

	conf_commit_note(n->conf_commit, note, b);
	quorum_note(n->quorum, note, b);
	node_fence_note(n, note);
	lspace_note(n->lspace, note, b);
	services_note(n, note);
	member_note(n->member, note, b);
	/* All members have entered this view, with its configuration. */
	if (note->type == NOTE_SYNCED)
		node_timers_all(n);
}

static void
handle_client_gone(struct node *n, const struct note *note)
{
	struct bus *b = &n->bus;

	dlm_note(n->dlm, note, b);
	plock_note(n->plock, note, b);
	lspace_note(n->lspace, note, b);
	services_note(n, note);
	node_fence_note(n, note);
	quorum_note(n->quorum, note, b);
	conf_commit_note(n->conf_commit, note, b);
	/* Last: the other modules' listeners are in the fanout. */
	fanout_client_gone(n->fanout, note->client);
	show_remote_gone(n->queries, note->client);
}

static void
handle_wedge(struct node *n, const struct note *note)
{
	conf_commit_note(n->conf_commit, note, &n->bus);
	lease_note(n->lease, note, &n->bus);
	quorum_note(n->quorum, note, &n->bus);
	node_fence_note(n, note);
	order_note(n->order, note, &n->bus);
}

static void
handle_lease(struct node *n, const struct note *note)
{
	if (note->type == NOTE_VOUCH) {
		fencing_check_view(n->fencing, note->vouch.view, &n->bus);
		lease_note(n->lease, note, &n->bus);
		return;
	}
	if (note->type == NOTE_PEER_AWAITED) {
		member_note(n->member, note, &n->bus);
		node_provider_note(n, note);
		return;
	}
	order_note(n->order, note, &n->bus);
	fencing_note(n->fencing, note, &n->bus);
	node_provider_note(n, note);
	lspace_note(n->lspace, note, &n->bus);
	client_note(n->client, note, &n->bus);
}

static void
handle_lspace(struct node *n, const struct note *note)
{
	if (note->type == NOTE_FENCED) {
		member_note(n->member, note, &n->bus);
		unfence_note(n->unfence, note, &n->bus);
	}
	if (note->type == NOTE_UNFENCED || note->type == NOTE_KEYS_DUE)
		fencing_note(n->fencing, note, &n->bus);
	/* Joins wait for both notes (U7 of lspace.c). */
	if ((note->type == NOTE_UNFENCED || note->type == NOTE_ADMITTED) &&
	    (!unfence_done(n->unfence) || !member_may_work(n->member)))
		return;
	lspace_note(n->lspace, note, &n->bus);
}

/* plock must resend its locks before dlm ends the stage (plock.2). */
static void
handle_lockspace(struct node *n, const struct note *note)
{
	plock_note(n->plock, note, &n->bus);
	dlm_note(n->dlm, note, &n->bus);
}

static void
handle_end(struct node *n, const struct note *note)
{
	if (note->type == NOTE_DIE)
		handle_die(n, note);
	else if (n->state == NODE_RUNNING)
		actions_add(n->bus.out, ACT_LEAVE, note->data, note->len);
	else
		n->proof.leaves = false; /* the node is to stay away */
}

static void
handle_event(struct node *n, const struct note *note)
{
	report_event(n, note->event.kind, note->event.level,
	    (const char *)note->data);
}

static void
handle_storage(struct node *n, const struct note *note)
{
	if (note->type == NOTE_STORE)
		node_store(n);
	else
		device_request(n, note);
}

/* The routing table. */
static void
route_note(struct node *n, const struct note *note)
{
	switch (note->type) {
	case NOTE_PEER_UP:
	case NOTE_PEER_DOWN:
	case NOTE_PEER_GONE:
		handle_peer(n, note);
		break;
	case NOTE_PEER_HEARD:
	case NOTE_FENCE_OVER:
		node_fence_note(n, note);
		break;
	case NOTE_STRANGER:
	case NOTE_REMOVED:
		removal_note(n->removal, note);
		break;
	case NOTE_MESSAGE:
		handle_message(n, note);
		break;
	case NOTE_SEND:
		handle_send(n, note);
		break;
	case NOTE_PEER_RESET:
	case NOTE_PEER_LISTED:
	case NOTE_KEYS:
		link_note(n->link, note, &n->bus);
		break;
	case NOTE_WEDGE:
		handle_wedge(n, note);
		break;
	case NOTE_TRIM:
	case NOTE_ORDER:
	case NOTE_SNAP:
		order_note(n->order, note, &n->bus);
		break;
	case NOTE_PEER_RUNS:
	case NOTE_FENCE_RUNS:
	case NOTE_PEER_QUALITY:
	case NOTE_FLUSHED:
	case NOTE_TRIMMED:
	case NOTE_CLEAR:
	case NOTE_QDEVICE_DONE:
	case NOTE_CONF:
	case NOTE_VOTE_WISH:
	case NOTE_FITS:
		member_note(n->member, note, &n->bus);
		break;
	case NOTE_PEER_AWAITED:
	case NOTE_VOUCH:
	case NOTE_LEASE:
		handle_lease(n, note);
		break;
	case NOTE_VIEW:
	case NOTE_QUORUM:
	case NOTE_OUTVOTED:
		handle_view(n, note);
		break;
	case NOTE_ORDERED:
	case NOTE_SNAP_LOAD:
		handle_service(n, note);
		break;
	case NOTE_SNAP_WANT:
	case NOTE_SYNCED:
		handle_synced(n, note);
		break;
	case NOTE_UNFENCED:
	case NOTE_ADMITTED:
	case NOTE_FENCED:
	case NOTE_KEY_DOUBTED:
	case NOTE_KEYS_DUE:
	case NOTE_LS_STAGE:
	case NOTE_LS_BOUND:
	case NOTE_MOUNT_ENDED:
		handle_lspace(n, note);
		break;
	case NOTE_LS:
		handle_lockspace(n, note);
		break;
	case NOTE_REQUEST:
		handle_request(n, note);
		break;
	case NOTE_CLIENT_GONE:
		handle_client_gone(n, note);
		break;
	case NOTE_STORE:
	case NOTE_QDEVICE:
		handle_storage(n, note);
		break;
	case NOTE_REVISE:
		node_conf(n, note->revise.conf);
		break;
	case NOTE_LEAVE:
	case NOTE_DIE:
		handle_end(n, note);
		break;
	case NOTE_EVENT:
		handle_event(n, note);
		break;
	}
}

void
node_drain(struct node *n)
{
	struct note *note;

	while ((note = bus_take(&n->bus)) != NULL) {
		if (n->state != NODE_DEAD)
			route_note(n, note);
		free(note);
	}
}
