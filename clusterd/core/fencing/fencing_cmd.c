/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The operator's commands: fence NODE, fence-confirm NODE, node-leave NODE.
 * Each becomes an ordered message, so that every member decides on it alike;
 * the client is answered when the order, or the fence, has come to its end.
 */

#include <errno.h>
#include <stdio.h>

#include "core/common/version.h"
#include "core/view/command.h"
#include "fencing_internal.h"

void
cmd_client_gone(struct fencing *f, uint64_t client)
{
	unsigned i = 0;

	while (i < f->nwaiters) {
		if (f->waiters[i].client == client)
			f->waiters[i] = f->waiters[--f->nwaiters];
		else
			i++;
	}
}

void
cmd_answer(struct fencing *f, uint16_t node, enum fence_msg cmd, int error,
    const char *text, struct bus *bus)
{
	struct fence_waiter w;
	unsigned i = 0;

	while (i < f->nwaiters) {
		w = f->waiters[i];
		if (w.node != node || w.cmd != cmd) {
			i++;
			continue;
		}
		f->waiters[i] = f->waiters[--f->nwaiters];
		bus_client_result(bus, w.client, w.msgid, error, "%s", text);
	}
}

static const struct victim *
waiting_victim(const struct fencing *f, uint16_t node)
{
	unsigned i;

	for (i = 0; i < f->n; i++) {
		if (f->v[i].node == node && f->v[i].state != FS_DONE)
			return &f->v[i];
	}
	return NULL;
}

/* The operator may have typed the wrong name, so a pending fence comes first. */
static void
explain_no_victim(const struct fencing *f, uint16_t node, char *why,
    size_t whylen)
{
	const bool is_member = view_find(&f->view, node) != NULL;
	const struct conf_node *n = conf_node(f->conf, node);
	char name[FENCING_NAME], other[FENCING_NAME], hint[128] = "";
	unsigned i = 0;

	fencing_name(f, node, name);
	while (i < f->n && f->v[i].state == FS_DONE)
		i++;
	if (i < f->n)
		snprintf(hint, sizeof(hint), "; node %s waits for a fence",
		    fencing_name(f, f->v[i].node, other));
	else if (!is_member && !f->conf->fence_manual && n != NULL &&
	    n->nlevels > 0)
		snprintf(hint, sizeof(hint),
		    "; if locks still wait for it, type: fence %s", name);
	snprintf(why, whylen, "nothing was confirmed: node %s %s%s", name,
	    is_member ? "is a running member" : "waits for no fence", hint);
}

/*
 * The incarnation the command is about, or a refusal: 0 and a sentence.
 */
static int
check_command(const struct fencing *f, enum fence_msg cmd, uint16_t node,
    uint64_t *inc, char *why, size_t whylen)
{
	const struct view_member *vm = view_find(&f->view, node);
	const struct victim *v = waiting_victim(f, node);
	int idx = conf_node_index(f->conf, node);
	char name[FENCING_NAME], other[FENCING_NAME];
	uint16_t who;

	fencing_name(f, node, name);

	*inc = vm == NULL ? 0 : vm->inc;
	switch (cmd) {
	case FM_CONFIRM:
		if (v == NULL) {
			explain_no_victim(f, node, why, whylen);
			return ENOENT;
		}
		who = alive_any_listener(f, v);
		if (who != 0) {
			snprintf(why, whylen,
			    "node %s is not off: node %s hears that machine; if "
			    "you have just switched it off, wait a second, and try "
			    "again",
			    name, fencing_name(f, who, other));
			return EBUSY;
		}
		*inc = v->inc;
		return 0;
	case FM_LEAVE:
		if (vm != NULL)
			return 0;
		snprintf(why, whylen, "node %s is not in the view", name);
		return ENOENT;
	default:
		if (idx < 0) {
			snprintf(why, whylen,
			    "node %s is not in the configuration, and has no "
			    "fence device: confirm that it is off",
			    name);
			return ENOENT;
		}
		if (f->conf->fence_manual || f->conf->nodes[idx].nlevels == 0) {
			snprintf(why, whylen,
			    "node %s has no fence device that could switch it "
			    "off: do it by hand, or have it leave: node %s "
			    "leave",
			    name, name);
			return ENODEV;
		}
		if (f->view.n > 1 || vm == NULL)
			return 0;
		snprintf(why, whylen,
		    "no other node is there that could fence node %s", name);
		return EBUSY;
	}
}

static void
begin(struct fencing *f, const struct note *note, enum fence_msg cmd,
    uint16_t node, struct bus *bus)
{
	struct fence_waiter *fw;
	char why[256];
	struct wbuf w;
	uint64_t inc;
	int error;

	if (!f->primary || !f->synced) {
		bus_client_result(bus, note->client, note->msgid, EAGAIN,
		    "this node is not in a quorate view: the command cannot "
		    "run now");
		return;
	}
	error = check_command(f, cmd, node, &inc, why, sizeof(why));
	if (error == 0 && f->nwaiters == FENCING_WAITERS) {
		error = EAGAIN;
		strlcpy(why, "too many commands are under way", sizeof(why));
	}
	if (error != 0) {
		bus_client_result(bus, note->client, note->msgid, error, "%s",
		    why);
		return;
	}
	fw = &f->waiters[f->nwaiters++];
	fw->client = note->client;
	fw->msgid = note->msgid;
	fw->cmd = cmd;
	fw->node = node;
	wbuf_init(&w, 64);
	wbuf_u8(&w, (uint8_t)cmd);
	wbuf_u16(&w, node);
	wbuf_u64(&w, inc);
	if (cmd == FM_CONFIRM && (f->view.features & FEATURE_EVIDENCE) != 0)
		wbuf_u64(&w, f->view.epoch);
	fencing_order(bus, &w);
	wbuf_free(&w);
}

void
cmd_request(struct fencing *f, const struct note *note, struct bus *bus)
{
	static const enum fence_msg orders[] = {
		[CMD_FENCE] = FM_REQUEST,
		[CMD_CONFIRM] = FM_CONFIRM,
		[CMD_LEAVE] = FM_LEAVE,
	};
	const struct command *c = note->request.command;

	/* One that waits for its fence may not be in the file any more. */
	if (c->node == 0 ||
	    (conf_node(f->conf, c->node) == NULL &&
		waiting_victim(f, c->node) == NULL))
		bus_client_result(bus, note->client, note->msgid, ENOENT,
		    "no node \"%s\" is configured", c->name);
	else
		begin(f, note, orders[c->type], c->node, bus);
}
