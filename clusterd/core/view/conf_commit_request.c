/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A local request to bring a text into force: a reload, a confirmation or
 * rollback, or a restart of every node with the same pending file
 * (conf_commit_join.2).
 *
 * The request waits while another change or a view change is in progress.  It
 * succeeds without a proposal if that change brought the same meaning into
 * force, so all nodes may reload one file at the same time.
 */

#include <errno.h>
#include <stdio.h>

#include "ipc/proto.h"
#include "ipc/replies.h"
#include "config/conf_confirm.h"
#include "core/common/names.h"
#include "core/common/version.h"
#include "conf_commit_internal.h"

/* A reload by signal has no client, so its answer is logged. */
static void
send_reply(uint64_t client, uint32_t msgid, int error, const char *text,
    struct bus *bus)
{
	struct wbuf w;

	if (client == 0) {
		/* A log line would truncate the command. */
		if (error != 0 && strlen(text) > 480)
			text =
			    "nothing was changed, because members refuse the "
			    "file: to see why, type  reload --check";
		bus_event(bus, EVK_QUORUM, error == 0 ? EVL_INFO : EVL_WARN,
		    "cluster.yaml: %s", text);
		return;
	}
	/* This may be longer than bus_client_result() allows. */
	result_put(&w, error, text);
	bus_client_send(bus, client, M_RESULT, msgid, &w);
	wbuf_free(&w);
}

/* After a confirmation timeout, every node retries the rollback quietly. */
void
request_answer(struct conf_commit *r, int error, const char *raw,
    struct bus *bus)
{
	struct request *q = &r->q;

	if (q->text != NULL && (!q->timed || error != EAGAIN))
		send_reply(q->client, q->msgid, error, raw, bus);
	free(q->text);
	q->text = NULL;
	q->proposed = false;
}

void
request_new(struct conf_commit *r, const struct event *ev, struct bus *bus)
{
	struct request *q = &r->q;
	size_t len = ev->len - REVISION_ID;
	bool timed = ev->client == 0 && conf_commit_trial(r) > 0;

	ASSERT(ev->len >= REVISION_ID);
	if (q->text != NULL) {
		if (!timed)
			send_reply(ev->client, ev->msgid, EAGAIN,
			    "nothing was changed, because another change is "
			    "under way: try again",
			    bus);
		return;
	}
	*q = (struct request){ .number = q->number,
		.text = conf_commit_copy(ev->data + REVISION_ID, len),
		.len = len,
		.dry = !ev->revise.apply,
		.timed = timed,
		.client = ev->client,
		.msgid = ev->msgid,
		.found = r->st.now };
	memcpy(q->after, ev->data, REVISION_ID);
	conf_commit_hash(q->id, q->text, len);
	if (ev->revise.meaning != NULL)
		memcpy(q->meaning, ev->revise.meaning, sizeof(q->meaning));
	if (ev->revise.sig != NULL)
		memcpy(q->sig, ev->revise.sig, SIG_LEN);
	strlcpy(q->file, ev->revise.file == NULL ? "" : ev->revise.file,
	    sizeof(q->file));
	strlcpy(q->advice, ev->revise.advice == NULL ? "" : ev->revise.advice,
	    sizeof(q->advice));
	if (len == 0 || len > CONF_COMMIT_TEXT_MAX)
		request_answer(r, EINVAL,
		    "nothing was changed, because the file is empty or too "
		    "long",
		    bus);
}

static void
propose_text(struct conf_commit *r, struct bus *bus)
{
	struct request *q = &r->q;
	bool sigs = (r->view.features & FEATURE_SIGNED) != 0;
	size_t at, piece;
	struct wbuf w;

	q->proposed = true;
	q->number++;
	if (q->file[0] != '\0' && !sigs)
		strlcpy(q->advice,
		    "(a reload needs this copy until all members run this "
		    "version of clusterd)",
		    sizeof(q->advice));
	for (at = 0; at < q->len; at += piece) {
		piece = MIN(q->len - at, (size_t)CONF_COMMIT_PIECE);
		wbuf_init(&w, CONF_COMMIT_PIECE + 128);
		wbuf_u8(&w, RM_TEXT);
		wbuf_u32(&w, q->number);
		wbuf_u8(&w, q->dry);
		wbuf_bytes(&w, r->st.now.id, REVISION_ID);
		wbuf_u32(&w, r->st.now.number + 1);
		wbuf_u32(&w, (uint32_t)q->len);
		wbuf_u32(&w, (uint32_t)at);
		wbuf_blob(&w, q->text + at, piece);
		if (q->sig[0] != 0 && sigs) /* conf_commit.11 */
			wbuf_bytes(&w, q->sig, SIG_LEN);
		conf_commit_order(&w, bus);
		wbuf_free(&w);
	}
}

static bool
was_overtaken(const struct conf_commit *r)
{
	return r->q.found.number != r->st.now.number ||
	    !conf_commit_same(r->q.found.id, r->st.now.id);
}

/* The parent may not have heard yet that the text is in force. */
static bool
is_in_force(const struct conf_commit *r)
{
	const struct request *q = &r->q;
	struct trial t;

	if (r->st.now.number > 0 && conf_commit_same(q->id, r->hash))
		return true;
	return was_overtaken(r) && !conf_commit_none(q->meaning) &&
	    conf_commit_same(q->meaning, r->conf->meaning) &&
	    trial_find(q->text, q->len, &t) == (conf_commit_trial(r) > 0);
}

/* conf_commit.10 */
static bool
has_current_base(const struct conf_commit *r)
{
	return conf_commit_none(r->q.after) ||
	    conf_commit_same(r->q.after, r->hash);
}

static void
advance_request(struct conf_commit *r, struct bus *bus)
{
	if (!conf_commit_supported(r))
		request_answer(r, EAGAIN,
		    "nothing was changed, because this node is in no quorate "
		    "view whose members can all change their file together: "
		    "see status",
		    bus);
	else if (!conf_commit_possible(r) || r->p.state != PR_NONE)
		return;
	else if (is_in_force(r))
		request_answer(r, r->q.timed ? EAGAIN : 0,
		    "the file is in force on all nodes of the view already",
		    bus);
	else if (!has_current_base(r) || (was_overtaken(r) && !r->q.dry))
		request_answer(r, EAGAIN,
		    "nothing was changed, because another change came first: "
		    "try again",
		    bus);
	else
		propose_text(r, bus);
}

/* conf_commit_join.2.  A node that the file removes may be absent. */
static bool
all_restarted(const struct conf_commit *r)
{
	const struct conf_status *st;
	uint16_t node;
	unsigned i;

	for (i = 0; i < r->conf->nnodes; i++) {
		node = r->conf->nodes[i].id;
		if (view_find(&r->view, node) == NULL) {
			if ((r->file.removes >> i & 1) == 0)
				return false;
			continue;
		}
		st = conf_commit_status(r, node);
		if (st == NULL || !conf_commit_same(st->started, r->st.started))
			return false;
	}
	return true;
}

/* The leader's parent reloads, once per view. */
static void
commit_started(struct conf_commit *r, struct bus *bus)
{
	static const char request[] =
	    RELOAD_STARTED "\0\0a restart of all nodes";
	struct action *act;

	if (!conf_commit_possible(r) || r->view.leader != r->self ||
	    r->tried == r->view.epoch || r->p.state != PR_NONE ||
	    r->file.pending != PENDING_RELOAD ||
	    conf_commit_none(r->st.started) || conf_commit_trial(r) > 0 ||
	    !all_restarted(r))
		return;
	r->tried = r->view.epoch;
	act = actions_add(bus->out, ACT_RELOAD, request, sizeof(request));
	act->code = RELOAD_TOGETHER;
	if (r->view.device && r->view.n < r->conf->nnodes)
		act->code |= RELOAD_NEEDS_DEVICE;
}

void
request_poll(struct conf_commit *r, struct bus *bus)
{
	if (r->q.text == NULL)
		commit_started(r, bus);
	else if (!r->q.proposed)
		advance_request(r, bus);
}
