/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Forwards queries and commands about cluster.yaml to the shell, which alone
 * has the file, and returns its answers to the client.  Also handles the
 * shell's reports on the key file.
 */

#include <errno.h>
#include <stdio.h>

#include "ipc/proto.h"
#include "core/common/version.h"
#include "core/common/names.h"
#include "node_internal.h"

_Static_assert(CONF_COMMIT_PIECE + 128 <= ORDER_MSG_MAX, "a piece of a text");

/* Queries of M_SHOW. */
static const char *const questions[] = { "config-check", "config-diff",
	"config-history", "config-show" };

/* The shell must know whether our quorum depends on the quorum device. */
void
node_reload(struct node *n, uint64_t client, uint32_t msgid, const char *what,
    const char *arg)
{
	const struct view *v = member_view(n->member);
	char who[32] = "";
	struct action *act;
	uint32_t uid;
	struct wbuf w;

	if (client_user(n->client, client, &uid) && uid == 0)
		strlcpy(who, "root", sizeof(who));
	else if (client != 0)
		(void)snprintf(who, sizeof(who), "user %u", uid);
	wbuf_init(&w, 1024);
	wbuf_bytes(&w, what, strlen(what) + 1);
	wbuf_bytes(&w, arg, strlen(arg) + 1);
	wbuf_bytes(&w, who, strlen(who) + 1);
	act = actions_add(n->bus.out, ACT_RELOAD, w.data, w.len);
	wbuf_free(&w);
	act->client = client;
	act->msgid = msgid;
	act->code = member_needs_device(n->member) ? RELOAD_NEEDS_DEVICE : 0;
	if (conf_commit_supported(n->conf_commit))
		act->code |= RELOAD_TOGETHER;
	else if (v != NULL && v->primary)
		act->code |= RELOAD_QUORATE;
}

bool
node_reload_show(struct node *n, const struct note *ask)
{
	char what[32], arg[128];
	struct rbuf r;
	unsigned i;

	rbuf_init(&r, ask->data, ask->len);
	rbuf_str(&r, what, sizeof(what));
	rbuf_str(&r, arg, sizeof(arg));
	for (i = 0; i < NITEMS(questions); i++)
		if (rbuf_done(&r) && strcmp(what, questions[i]) == 0)
			break;
	if (i == NITEMS(questions))
		return false;
	if (ask->request.admin)
		node_reload(n, ask->client, ask->msgid, what, arg);
	else
		bus_client_result(&n->bus, ask->client, ask->msgid, EPERM,
		    "only administrators may see what is in cluster.yaml");
	return true;
}

/* A node without its configuration's text takes no part in transactions. */
void
node_reload_begin(struct node *n, const struct node_config *nc,
    const struct member_stored *stored)
{
	uint64_t lacks = nc->lacks | (nc->text == NULL ? FEATURE_REVISE : 0);
	const struct revision now = { .epoch = nc->text_epoch,
		.number = nc->text_number };

	n->conf_commit = conf_commit_new(n->conf, n->self, n->inc, nc->text,
	    nc->textlen, &now, stored->prim_epoch);
	if (n->conf_commit != NULL)
		conf_commit_signed(n->conf_commit, nc->text_sig);
	if (n->conf_commit != NULL && nc->file != NULL)
		conf_commit_begin(n->conf_commit, nc->file, stored);
	link_lack(n->link, lacks);
	member_lack(n->member, lacks);
	member_conf_commit(n->member, n->conf_commit);
}

/*
 * The parent checks the files, but cannot see our links.  A node that is in no
 * view yet has no members to lose.
 */
static void
handle_checked(struct node *n, const struct event *ev)
{
	struct event no = *ev;
	char why[256];

	if (ev->ok && conf_commit_possible(n->conf_commit) &&
	    !node_conf_applicable(n, ev->conf, why, sizeof(why))) {
		no.ok = false;
		no.data = (const uint8_t *)why;
		no.len = strlen(why);
	}
	conf_commit_event(n->conf_commit, &no, &n->bus);
}

void
node_reload_event(struct node *n, const struct event *ev)
{
	char text[512];
	struct wbuf w;

	if (show_remote_answered(n->queries, ev))
		return;
	if (ev->type == EV_KEYS_STORED) {
		names_told(ev, text, 256);
		keys_stored(n->keys, ev->ok, text, &n->bus);
	} else if (ev->type == EV_REVISE_CHECKED) {
		handle_checked(n, ev);
	} else if (ev->type == EV_REVISE || ev->type == EV_REVISED ||
	    ev->type == EV_CONF_EDITED) {
		conf_commit_event(n->conf_commit, ev, &n->bus);
	} else if (ev->type == EV_RELOAD) {
		node_reload(n, 0, 0, "", "");
	} else if (ev->type == EV_RELOAD_ROW) {
		wbuf_init(&w, ev->len);
		wbuf_bytes(&w, ev->data, ev->len);
		bus_client_send(&n->bus, ev->client, M_ROW, ev->msgid, &w);
		wbuf_free(&w);
	} else {
		names_told(ev, text, sizeof(text));
		bus_client_result(&n->bus, ev->client, ev->msgid,
		    ev->ok ? 0 : EINVAL, "%s", text);
	}
}
