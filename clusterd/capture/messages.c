/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decodes stream messages: clusterd-protocol(7), sections 6 to 10.
 */

#include "core/lock/dlm_mode.h"
#include "core/lock/dlm_wire.h"
#include "core/order/order_internal.h"
#include "core/view/member_internal.h"
#include "decode.h"

/* Message names by type: first[] starts at 1, more[] at `from`. */
struct type_names {
	const char *service;
	const char *first[11];
	unsigned from;
	const char *more[3];
};

static const struct type_names services[SVC_MAX] = {
	[SVC_FENCE] = { "fence",
	    { "RESULT", "REQUEST", "CONFIRM", "LEAVE", "CLAIM", "LIVES",
		"HEARD", "DOUBT", "ARMED", "CANCELLED", "IDLE" },
	    32, { "TEST", "TESTED", "PAST" } },
	[SVC_LSPACE] = { "lockspaces",
	    { "JOIN", "LEAVE", "STAGE", "MOUNT", "RIGHTS" }, 64,
	    { "OPS", "HELD", "DROP" } },
	[SVC_GROUP] = { "groups",
	    { "JOIN", "LEAVE", "SEND", "GONE", "GIVE", "REFUSE" }, 0,
	    { NULL } },
	[SVC_EVENT] = { "events", { "PUBLISH" }, 0, { NULL } },
	[SVC_LEVEL] = { "levels", { "REGISTER", "UNREGISTER", "DONE", "GONE" },
	    0, { NULL } },
	[SVC_BARRIER] = { "barriers", { "ENTER", "LEAVE", "GONE" }, 0,
	    { NULL } },
	[SVC_KV] = { "kv", { "PUT", "DELETE", "GET", "GONE", "PASS" }, 0,
	    { NULL } },
	[SVC_QUORUM] = { "quorum",
	    { "EXPECTED", "VOTES", "RESET", "OPTION", "STANDBY" }, 64,
	    { "TEXT", "SAYS" } },
	[SVC_KEYS] = { "keys",
	    { "ADD", "USE", "DROP", "ABORT", "HAVE", "QUIET" }, 0, { NULL } },
};

static const char *
look_up_name(const char *const *names, size_t n, unsigned place)
{
	return place >= n || names[place] == NULL ? "?" : names[place];
}

static const char *
get_message_name(const struct type_names *s, unsigned type)
{
	if (s->from != 0 && type >= s->from)
		return look_up_name(s->more, NITEMS(s->more), type - s->from);
	return look_up_name(s->first, NITEMS(s->first), type - 1);
}

/* Shows a malformed or unknown message by type and size. */
static void
show_unknown(struct decode *d, enum row_kind kind, unsigned type, size_t len)
{
	rows_begin(d->rows, kind, "?");
	rows_num(d->rows, "type", type);
	rows_num(d->rows, "bytes", len);
	rows_end(d->rows);
}

/* Node names, separated by spaces. */
struct list {
	size_t len;
	char text[ROWS_TEXT_MAX];
};

static void
append_node(struct decode *d, struct list *l, uint16_t node)
{
	char buf[16];
	int n = snprintf(l->text + l->len, sizeof(l->text) - l->len, "%s%s",
	    l->len > 0 ? " " : "", decode_node(d, node, buf));

	l->len = MIN(l->len + (size_t)n, sizeof(l->text) - 1);
}

static void
show_set(struct decode *d, const char *name, const struct node_set *set)
{
	struct list l = { .len = 0 };
	unsigned i;

	for (i = 0; i < set->n; i++)
		append_node(d, &l, set->v[i].node);
	rows_text(d->rows, name, l.text, l.len);
}

static bool
show_status(struct decode *d, struct rbuf *r)
{
	struct status st;
	char buf[16];

	if (!get_status(r, &st))
		return false;
	rows_begin(d->rows, ROW_VIEW, "STATUS");
	rows_num(d->rows, "epoch", st.epoch);
	if (st.epoch != 0)
		rows_word(d->rows, "leader", decode_node(d, st.leader, buf));
	rows_flag(d->rows, "primary", st.primary);
	rows_flag(d->rows, "needs_view", st.need);
	rows_flag(d->rows, "leaves", st.leaving);
	show_set(d, "hears", &st.hears);
	rows_end(d->rows);
	return true;
}

static bool
show_propose(struct decode *d, struct rbuf *r)
{
	uint64_t epoch = rbuf_u64(r);
	struct node_set set;

	get_set(r, &set);
	if (!rbuf_done(r))
		return false;
	rows_begin(d->rows, ROW_VIEW, "PROPOSE");
	rows_num(d->rows, "epoch", epoch);
	show_set(d, "members", &set);
	rows_end(d->rows);
	return true;
}

static bool
show_nack(struct decode *d, struct rbuf *r)
{
	static const char *const names[] = { "promised", "wait", "hears",
		"omits" };
	uint64_t epoch = rbuf_u64(r), promised = rbuf_u64(r);
	unsigned why = rbuf_u8(r);

	if (!rbuf_done(r))
		return false;
	rows_begin(d->rows, ROW_VIEW, "NACK");
	rows_num(d->rows, "epoch", epoch);
	rows_num(d->rows, "promised", promised);
	rows_word(d->rows, "reason",
	    look_up_name(names, NITEMS(names), why - 1));
	rows_end(d->rows);
	return true;
}

static bool
show_flush(struct decode *d, struct rbuf *r)
{
	uint64_t epoch = rbuf_u64(r);
	struct flush f;

	if (!get_flush(r, &f))
		return false;
	rows_begin(d->rows, ROW_VIEW, "FLUSH");
	rows_num(d->rows, "epoch", epoch);
	rows_num(d->rows, "held", f.held);
	rows_num(d->rows, "last_primary", f.base.epoch);
	rows_end(d->rows);
	return true;
}

static bool
show_install(struct decode *d, struct rbuf *r)
{
	struct install *in = get_install(r, UINT64_MAX);
	struct list members = { .len = 0 }, lost = { .len = 0 };
	char buf[16];
	unsigned i;

	if (in == NULL)
		return false;
	for (i = 0; i < in->view.n; i++)
		append_node(d, &members, in->view.members[i].node);
	for (i = 0; i < in->view.nlost; i++)
		append_node(d, &lost, in->view.lost[i].node);
	rows_begin(d->rows, ROW_VIEW, "INSTALL");
	rows_num(d->rows, "epoch", in->view.epoch);
	rows_word(d->rows, "leader", decode_node(d, in->view.leader, buf));
	rows_flag(d->rows, "primary", in->view.primary);
	rows_text(d->rows, "members", members.text, members.len);
	if (lost.len > 0)
		rows_text(d->rows, "lost", lost.text, lost.len);
	rows_text(d->rows, "cause", in->cause, strlen(in->cause));
	rows_end(d->rows);
	install_free(in);
	return true;
}

static bool
show_epoch(struct decode *d, const char *message, struct rbuf *r)
{
	uint64_t epoch = rbuf_u64(r);

	if (!rbuf_done(r))
		return false;
	rows_begin(d->rows, ROW_VIEW, message);
	rows_num(d->rows, "epoch", epoch);
	rows_end(d->rows);
	return true;
}

static bool
show_force(struct decode *d, struct rbuf *r)
{
	uint64_t epoch = rbuf_u64(r);
	bool override = rbuf_u8(r) != 0;

	if (!rbuf_done(r))
		return false;
	rows_begin(d->rows, ROW_VIEW, "FORCE");
	rows_num(d->rows, "epoch", epoch);
	rows_flag(d->rows, "override", override);
	rows_end(d->rows);
	return true;
}

static bool
show_forced(struct decode *d, struct rbuf *r)
{
	bool accepted = rbuf_u8(r) != 0;
	char text[MM_FORCED_TEXT];

	rbuf_str(r, text, sizeof(text));
	if (!rbuf_done(r))
		return false;
	rows_begin(d->rows, ROW_VIEW, "FORCED");
	rows_flag(d->rows, "accepted", accepted);
	rows_text(d->rows, "result", text, strlen(text));
	rows_end(d->rows);
	return true;
}

static bool
show_view(struct decode *d, unsigned type, struct rbuf *r)
{
	switch (type) {
	case MM_STATUS:
		return show_status(d, r);
	case MM_PROPOSE:
		return show_propose(d, r);
	case MM_NACK:
		return show_nack(d, r);
	case MM_FLUSH:
		return show_flush(d, r);
	case MM_INSTALL:
		return show_install(d, r);
	case MM_READY:
		return show_epoch(d, "READY", r);
	case MM_COMMIT:
		return show_epoch(d, "COMMIT", r);
	case MM_FORCE:
		return show_force(d, r);
	case MM_FORCED:
		return show_forced(d, r);
	default:
		return false;
	}
}

static void
show_record(struct decode *d, const struct omsg *m)
{
	static const char *const kinds[] = { [OK_SNAP] = "SNAPSHOT",
		[OK_SNAP_END] = "SNAPSHOT_END",
		[OK_SYNC] = "SYNC",
		[OK_YOURS] = "YOURS" };
	const struct type_names *s = &services[m->service];
	unsigned type = m->len > 0 ? m->data[0] : 0;
	char buf[16];

	rows_begin(d->rows, ROW_ORDER,
	    m->kind == OK_MSG || m->kind == OK_AGREED ?
		get_message_name(s, type) :
		kinds[m->kind]);
	if (s->service != NULL)
		rows_word(d->rows, "service", s->service);
	if (m->pos != 0)
		rows_num(d->rows, "position", m->pos);
	rows_word(d->rows, "sender", decode_node(d, m->node, buf));
	rows_num(d->rows, "number", m->sseq);
	rows_num(d->rows, "bytes", m->len);
	rows_end(d->rows);
}

static bool
show_order(struct decode *d, unsigned type, struct rbuf *r)
{
	static const char *const names[] = { "SUBMIT", "SEQ", "ACK" };
	uint64_t epoch = rbuf_u64(r), upto = 0;
	struct omsg *m;

	if (type < OM_SUBMIT || type > OM_ACK)
		return false;
	if (type != OM_SUBMIT)
		upto = rbuf_u64(r);
	if (r->err)
		return false;
	rows_begin(d->rows, ROW_ORDER, names[type - 1]);
	rows_num(d->rows, "epoch", epoch);
	if (type != OM_SUBMIT)
		rows_num(d->rows, type == OM_SEQ ? "stable" : "held", upto);
	rows_end(d->rows);
	while (type != OM_ACK && rbuf_left(r) > 0) {
		m = omsg_get(r);
		if (m == NULL)
			return false;
		show_record(d, m);
		free(m);
	}
	return rbuf_done(r);
}

static bool
show_search(struct decode *d, struct rbuf *r)
{
	static const char *const kinds[] = { "wake", "ask_names", "names",
		"ask_queues", "queues", "ask_owners", "owners", "victim" };
	unsigned kind = rbuf_u8(r);
	uint32_t number = rbuf_u32(r);

	if (r->err || kind < SK_WAKE || kind > SK_VICTIM)
		return false;
	rows_begin(d->rows, ROW_LOCK, "SEARCH");
	rows_word(d->rows, "kind", kinds[kind - SK_WAKE]);
	rows_num(d->rows, "number", number);
	if (rbuf_left(r) > 0)
		rows_num(d->rows, "bytes", rbuf_left(r));
	rows_end(d->rows);
	return true;
}

static bool
show_lock(struct decode *d, struct rbuf *r)
{
	static const char *const names[DM_MAX] = { [DM_REQUEST] = "REQUEST",
		[DM_LOOKUP] = "LOOKUP",
		[DM_FORWARD] = "FORWARD",
		[DM_BOUNCE] = "BOUNCE",
		[DM_CONVERT] = "CONVERT",
		[DM_UNLOCK] = "UNLOCK",
		[DM_CANCEL] = "CANCEL",
		[DM_REPLY] = "REPLY",
		[DM_BAST] = "BAST",
		[DM_MASTER] = "MASTER",
		[DM_REMOVE] = "REMOVE",
		[DM_NAMES] = "NAMES",
		[DM_LOCKS] = "LOCKS",
		[DM_END] = "END",
		[DM_LEFT] = "LEFT",
		[DM_CLAIM] = "CLAIM",
		[DM_NOTED] = "NOTED" };
	static const char *const answers[DST_MAX] = { [DST_GRANTED] = "granted",
		[DST_QUEUED] = "queued",
		[DST_AGAIN] = "again",
		[DST_DEADLOCK] = "deadlock",
		[DST_CANCELED] = "cancelled",
		[DST_UNLOCKED] = "unlocked",
		[DST_NOLOCK] = "no_such_lock",
		[DST_RETRY] = "not_the_master",
		[DST_LOST] = "needs_lost_node" };
	struct dlm_msg m;

	if (!dlm_wire_get(r, &m))
		return false;
	if (m.type == DM_SEARCH)
		return show_search(d, r);
	rows_begin(d->rows, ROW_LOCK, names[m.type]);
	rows_num(d->rows, "lockspace", m.lsid);
	if (m.name != NULL)
		rows_text(d->rows, "resource", m.name, m.namelen);
	if (m.id != 0 && m.type != DM_END && m.type != DM_LEFT)
		rows_id(d->rows, "lock", m.id);
	if (m.mode != DLM_IV && m.type != DM_END && m.type != DM_LEFT)
		rows_word(d->rows, "mode", dlm_mode_name(m.mode));
	if (m.type == DM_REPLY)
		rows_word(d->rows, "answer", answers[m.status]);
	if (rbuf_left(r) > 0)
		rows_num(d->rows, "bytes", rbuf_left(r));
	rows_end(d->rows);
	return true;
}

static bool
show_datagram(struct decode *d, unsigned type, struct rbuf *r)
{
	uint64_t number = rbuf_u64(r);
	unsigned what = rbuf_u8(r);

	if (r->err || type < 1 || type > 2)
		return false;
	rows_begin(d->rows, ROW_DATAGRAM, type == 1 ? "DATA" : "ANSWER");
	rows_id(d->rows, "number", number);
	if (type == 1)
		rows_num(d->rows, "port", what);
	else
		rows_word(d->rows, "taken", what != 0 ? "yes" : "no");
	if (rbuf_left(r) > 0)
		rows_num(d->rows, "bytes", rbuf_left(r));
	rows_end(d->rows);
	return true;
}

/* Maintenance requests to another node, and their replies. */
static bool
show_maintenance(struct decode *d, unsigned type, struct rbuf *r)
{
	static const char *const names[] = { "NODE_STATE", "USERS", "USED",
		"CLUSTER_STOP" };

	if (type - 16 >= NITEMS(names))
		return false;
	rows_begin(d->rows, ROW_DATAGRAM, names[type - 16]);
	rows_num(d->rows, "bytes", rbuf_left(r));
	rows_end(d->rows);
	return true;
}

static bool
show_ask(struct decode *d, unsigned type, struct rbuf *r)
{
	static const char *const names[] = { "ASK", "MORE", "STOP", "ROWS",
		"END" };
	uint64_t number = rbuf_u64(r);
	char what[32] = "";

	if (type == 3)
		rbuf_str(r, what, sizeof(what));
	if (r->err || type < 3 || type - 3 >= NITEMS(names))
		return false;
	rows_begin(d->rows, ROW_DATAGRAM, names[type - 3]);
	rows_id(d->rows, "number", number);
	if (type == 3)
		rows_text(d->rows, "question", what, strlen(what));
	if (rbuf_left(r) > 0)
		rows_num(d->rows, "bytes", rbuf_left(r));
	rows_end(d->rows);
	return true;
}

static void
show_pace(struct decode *d, struct rbuf *r)
{
	(void)rbuf_u64(r);
	rows_begin(d->rows, ROW_PACE, "WAIT");
	rows_id(d->rows, "client", rbuf_u64(r));
	rows_end(d->rows);
}

static bool
show_config(struct decode *d, unsigned type, struct rbuf *r)
{
	static const char *const names[] = { "STAND", "WANT", "GIVE" };

	if (type < 1 || type > NITEMS(names))
		return false;
	rows_begin(d->rows, ROW_CONFIG, names[type - 1]);
	rows_num(d->rows, "bytes", rbuf_left(r));
	rows_end(d->rows);
	return true;
}

void
decode_message(struct decode *d, uint8_t chan, const uint8_t *data, size_t len)
{
	static const enum row_kind kinds[CHAN_MAX] = { [0] = ROW_UNKNOWN,
		[CHAN_MEMBER] = ROW_VIEW,
		[CHAN_ORDER] = ROW_ORDER,
		[CHAN_DLM] = ROW_LOCK,
		[CHAN_CLIENT] = ROW_DATAGRAM,
		[CHAN_PACE] = ROW_PACE,
		[CHAN_REVISE] = ROW_CONFIG };
	struct rbuf r, body;
	unsigned type;
	bool ok = false;

	rbuf_init(&r, data, len);
	body = r;
	type = rbuf_u8(&body);
	switch (chan) {
	case CHAN_MEMBER:
		ok = show_view(d, type, &body);
		break;
	case CHAN_ORDER:
		ok = show_order(d, type, &body);
		break;
	case CHAN_DLM:
		ok = show_lock(d, &r);
		break;
	case CHAN_CLIENT:
		ok = type < 3 ? show_datagram(d, type, &body) :
		    type < 16 ? show_ask(d, type, &body) :
				show_maintenance(d, type, &body);
		break;
	case CHAN_PACE:
		show_pace(d, &r);
		ok = true;
		break;
	case CHAN_REVISE:
		ok = show_config(d, type, &body);
		break;
	default:
		break;
	}
	if (!ok)
		show_unknown(d, chan < CHAN_MAX ? kinds[chan] : ROW_UNKNOWN,
		    type, len);
}
