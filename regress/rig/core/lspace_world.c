/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <stdio.h>

#include "lspace_world.h"
#include "ipc/proto.h"

static struct conf no_volumes;

struct lspace_world w;

static void
add(char *list, size_t size, const char *word)
{
	if (list[0] != '\0')
		strlcat(list, " ", size);
	strlcat(list, word, size);
}

static struct entry *
entry(enum note_type type)
{
	ATF_REQUIRE(w.n < LOG_MAX);
	memset(&w.log[w.n], 0, sizeof(w.log[w.n]));
	w.log[w.n].type = type;
	return &w.log[w.n++];
}

static void
record_event(struct inst *in, const struct ls_event *ev)
{
	static const char *const stages[] = { "stop", "fence", "dir", "locks",
		"run" };
	static const char *const types[] = { "?", "STOP", "", "RUN", "GONE",
		"FREEZE", "THAW", "DROP" };
	char word[64];

	if (ev->type == LSE_STAGE)
		add(in->said, sizeof(in->said), stages[ev->stage]);
	else if (ev->type == LSE_STOP)
		snprintf(word, sizeof(word), "STOP%u", ev->nmembers);
	else
		snprintf(word, sizeof(word), "%s", types[ev->type]);
	if (ev->type != LSE_STAGE)
		add(in->said, sizeof(in->said), word);
}

static void
record_reply(struct inst *in, const struct action *act)
{
	struct rbuf r;
	char word[64];

	rbuf_init(&r, act->data, act->len);
	(void)rbuf_u32(&r);
	switch (act->msgtype) {
	case M_LS_PREP:
		add(in->told, sizeof(in->told), "prep");
		break;
	case M_LS_SLOT:
		snprintf(word, sizeof(word), "slot:%u", rbuf_u16(&r));
		snprintf(word + strlen(word), 16, "/%u", rbuf_u32(&r));
		add(in->told, sizeof(in->told), word);
		break;
	case M_LS_DONE:
		in->slot = rbuf_u32(&r);
		in->generation = rbuf_u32(&r);
		snprintf(word, sizeof(word), "done%u", rbuf_u16(&r));
		add(in->told, sizeof(in->told), word);
		break;
	case M_LS_FAILED:
		in->errcode = rbuf_u32(&r);
		add(in->told, sizeof(in->told), "failed");
		break;
	case M_LS_LEFT:
		add(in->told, sizeof(in->told), "left");
		break;
	case M_RESULT:
		add(in->told, sizeof(in->told), "result");
		break;
	default:
		atf_tc_fail("message %u", act->msgtype);
	}
}

/* If vote is set, the simulated lock manager completes each stage at once. */
static void
vote(unsigned node, const struct ls_event *ev)
{
	struct inst *in = &w.node[node];
	struct note n = { .type = NOTE_LS_STAGE };

	if (!in->vote || (ev->type != LSE_STOP && ev->type != LSE_STAGE))
		return;
	n.lsid = ev->lsid;
	n.ls_stage.epoch = ev->epoch;
	n.ls_stage.done = ev->type == LSE_STOP ? LSS_STOP : ev->stage;
	lspace_note(in->l, &n, &in->bus);
}

void
collect(unsigned node)
{
	struct inst *in = &w.node[node];
	struct action *act;
	struct entry *e;
	struct note *n;

	while ((n = bus_take(&in->bus)) != NULL) {
		if (n->type == NOTE_ORDER) {
			ATF_REQUIRE_EQ(SVC_LSPACE, n->service);
			e = entry(NOTE_ORDERED);
			e->node = (uint16_t)node;
			e->inc = in->inc;
			ATF_REQUIRE(n->len <= sizeof(e->data));
			e->len = n->len;
			memcpy(e->data, n->data, n->len);
		} else if (n->type == NOTE_LS) {
			record_event(in, n->ls);
			vote(node, n->ls);
		} else {
			ATF_REQUIRE_EQ(NOTE_EVENT, n->type);
		}
		free(n);
	}
	while ((act = actions_take(&in->out)) != NULL) {
		record_reply(in, act);
		free(act);
	}
	lspace_check(in->l);
}

void
send_note(unsigned node, enum note_type type, const void *data, size_t len,
    const struct entry *e)
{
	struct inst *in = &w.node[node];
	struct note *n = calloc(1, sizeof(*n) + len);

	ATF_REQUIRE(n != NULL);
	n->type = type;
	n->service = SVC_LSPACE;
	if (e != NULL) {
		n->node = e->node;
		n->inc = e->inc;
		if (type == NOTE_VIEW)
			n->view = &e->view;
		else if (type == NOTE_QUORUM)
			n->quorum.primary = e->ok;
		else if (type == NOTE_LEASE)
			n->lease.held = e->ok;
		else if (type == NOTE_FENCED)
			n->fenced.evidence = (enum evidence)e->code;
	}
	n->len = len;
	if (len > 0)
		memcpy(n->data, data, len);
	in->bus.now++;
	lspace_note(in->l, n, &in->bus);
	free(n);
	collect(node);
}

/* Applies the next log entry on one node. */
static bool
apply(unsigned node)
{
	struct inst *in = &w.node[node];
	const struct entry *e;

	if (!in->up || in->at == w.n)
		return false;
	e = &w.log[in->at++];
	send_note(node, e->type, e->data, e->len, e);
	return true;
}

void
settle(void)
{
	unsigned i;
	bool any;

	do {
		any = false;
		for (i = 1; i <= NODES; i++)
			while (apply(i))
				any = true;
	} while (any);
}

void
put_view(bool primary)
{
	struct entry *e;

	w.view.epoch = ++w.epoch;
	w.view.primary = primary;
	e = entry(NOTE_VIEW);
	e->view = w.view;
	e = entry(NOTE_QUORUM);
	e->ok = primary;
	e = entry(NOTE_LEASE);
	e->ok = primary;
	w.view.nlost = 0;
}

void
start(unsigned node, bool member)
{
	struct inst *in = &w.node[node];
	struct view_member *vm = &w.view.members[w.view.n];

	memset(in, 0, sizeof(*in));
	in->inc = 10 * ++w.epoch;
	in->l = lspace_new(&no_volumes, (uint16_t)node, in->inc);
	ATF_REQUIRE(in->l != NULL);
	bus_init(&in->bus);
	actions_init(&in->out);
	in->bus.out = &in->out;
	in->up = true;
	in->vote = true;
	in->at = w.n;
	if (!member)
		return;
	vm->node = (uint16_t)node;
	vm->inc = in->inc;
	w.view.n++;
}

void
stop(unsigned node)
{
	struct inst *in = &w.node[node];

	lspace_free(in->l);
	bus_clear(&in->bus);
	actions_clear(&in->out);
	in->up = false;
}

void
begin(unsigned nodes)
{
	unsigned i;

	memset(&w, 0, sizeof(w));
	w.log = calloc(LOG_MAX, sizeof(*w.log));
	ATF_REQUIRE(w.log != NULL);
	for (i = 1; i <= nodes; i++)
		start(i, true);
	put_view(true);
	settle();
}

void
end(void)
{
	unsigned i;

	for (i = 1; i <= NODES; i++)
		if (w.node[i].up)
			stop(i);
	free(w.log);
}

void
lose(unsigned node, bool clean)
{
	unsigned i;

	for (i = 0; w.view.members[i].node != node; i++)
		continue;
	w.view.lost[w.view.nlost].node = (uint16_t)node;
	w.view.lost[w.view.nlost].inc = w.view.members[i].inc;
	w.view.lost[w.view.nlost++].clean = clean;
	w.view.n--;
	for (; i < w.view.n; i++)
		w.view.members[i] = w.view.members[i + 1];
	stop(node);
	put_view(true);
}

void
fenced(unsigned node, uint64_t inc)
{
	struct entry *e = entry(NOTE_FENCED);

	e->node = (uint16_t)node;
	e->inc = inc;
}

/* pid is the mount's process, or 0 if the client is not a mount. */
static void
request_as(unsigned node, uint64_t client, int pid, uint32_t type,
    const struct wbuf *wb)
{
	struct inst *in = &w.node[node];
	struct note *n = calloc(1, sizeof(*n) + wb->len);

	ATF_REQUIRE(n != NULL);
	n->type = NOTE_REQUEST;
	n->client = client;
	n->request.mount_pid = pid;
	n->msgtype = type;
	n->len = wb->len;
	memcpy(n->data, wb->data, wb->len);
	lspace_note(in->l, n, &in->bus);
	free(n);
	collect(node);
}

static void
request(unsigned node, uint64_t client, uint32_t type, const struct wbuf *wb)
{
	request_as(node, client, 0, type, wb);
}

void
join_as(unsigned node, uint64_t client, int pid, uint32_t lsid, unsigned lvblen,
    const char *name)
{
	struct wbuf wb;

	wbuf_init(&wb, 256);
	wbuf_u32(&wb, lsid);
	wbuf_u8(&wb, (uint8_t)lvblen);
	wbuf_str(&wb, name);
	request_as(node, client, pid, M_LS_JOIN, &wb);
	wbuf_free(&wb);
}

void
join(unsigned node, uint64_t client, uint32_t lsid, unsigned lvblen,
    const char *name)
{
	join_as(node, client, 0, lsid, lvblen, name);
}

void
client_gone(unsigned node, enum note_type type, uint64_t client, int pid)
{
	struct note n = { .type = type, .client = client };

	if (type == NOTE_CLIENT_GONE)
		n.client_gone.may_use_locks = pid != 0;
	else
		n.mount_ended.pid = (uint32_t)pid;
	lspace_note(w.node[node].l, &n, &w.node[node].bus);
	collect(node);
}

void
leave(unsigned node, uint64_t client, uint32_t lsid)
{
	struct wbuf wb;

	wbuf_init(&wb, 16);
	wbuf_u32(&wb, lsid);
	request(node, client, M_LS_LEAVE, &wb);
	wbuf_free(&wb);
}

enum ls_stage
stage_at(unsigned node)
{
	struct ls_info info;

	ATF_REQUIRE(lspace_info(w.node[node].l, 0, &info));
	return info.stage;
}

void
same_state(void)
{
	struct note *first = NULL, *n;
	unsigned i;

	for (i = 1; i <= NODES; i++) {
		if (!w.node[i].up)
			continue;
		lspace_snap_give(w.node[i].l, &w.node[i].bus);
		n = bus_take(&w.node[i].bus);
		ATF_REQUIRE(n != NULL && n->type == NOTE_SNAP);
		if (first == NULL) {
			first = n;
			continue;
		}
		ATF_REQUIRE_EQ_MSG(first->len, n->len, "node %u", i);
		ATF_REQUIRE_EQ_MSG(0, memcmp(first->data, n->data, n->len),
		    "node %u", i);
		free(n);
	}
	free(first);
}
