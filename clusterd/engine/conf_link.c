/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "base/log.h"
#include "ipc/proto.h"
#include "conf_link.h"
#include "privsep/ipc_conf.h"
#include "core/view/conf_commit.h"

static struct {
	struct wbuf in; /* from the parent */
	uint8_t *text;	/* active at the start; NULL: not received */
	size_t len;
	uint8_t sig[SIG_LEN];
	uint64_t epoch;
	uint32_t number;
	struct conf_commit_file file;
	struct conf *next; /* the last text that was checked */
} self;

static void
send_revision(struct ipc *parent, const struct revision_msg *w)
{
	if (ipc_conf_send(parent, w) == -1)
		fatal("parent");
}

struct conf *
conf_link_apply(struct ipc *parent, const struct action *act)
{
	struct revision_msg w = { .what = RW_TAKE,
		.number = act->req,
		.id = act->life,
		.ok = act->code == REVISE_NAME || act->code == REVISE_PROBE };
	struct conf *now = self.next;

	if (act->code == REVISE_RETURN || act->code == REVISE_PROBE)
		w.what = RW_SWITCH;
	send_revision(parent, &w);
	if (act->code != REVISE_AGREED)
		return NULL;
	self.next = NULL;
	return now;
}

void
conf_link_start(struct node_config *nc)
{
	nc->text = self.text;
	nc->textlen = self.len;
	nc->text_sig = self.sig;
	nc->file = &self.file;
	nc->text_epoch = self.epoch;
	nc->text_number = self.number;
}

static void
keep_text(const struct revision_msg *w)
{
	self.text = malloc(w->textlen + 1);
	if (self.text == NULL)
		fatal("parent");
	memcpy(self.text, w->text, w->textlen);
	self.len = w->textlen;
	memcpy(self.sig, w->sig, SIG_LEN);
	self.epoch = w->id;
	self.number = w->number;
}

static void
revision_input(const struct revision_msg *w, void (*input)(struct event *))
{
	struct event ev = { .type = EV_REVISED,
		.revision = w->number,
		.ok = w->ok,
		.data = (const uint8_t *)w->why,
		.len = strlen(w->why) };

	if (w->what == RW_PROPOSE) {
		ev.type = EV_REVISE;
		ev.client = w->id;
		ev.msgid = w->number;
		ev.data = w->text;
		ev.len = w->textlen;
		ev.revise.apply = w->ok;
		ev.revise.sig = w->sig;
		ev.revise.meaning = w->meaning;
		ev.revise.file = w->file;
		ev.revise.advice = w->why;
	} else if (w->what == RW_CHECKED) {
		ev.type = EV_REVISE_CHECKED;
		ev.req = w->number;
		conf_free(self.next);
		self.next = w->ok ? conf_decode(w->conf, w->conflen) : NULL;
		ev.conf = self.next;
		ev.ok = self.next != NULL;
	} else if (w->what != RW_TAKEN)
		fatalx("parent: malformed M_REVISE");
	input(&ev);
}

static void
take_piece(const struct msg *m, void (*input)(struct event *))
{
	struct revision_msg w;
	bool bad, all;

	if (self.in.max == 0)
		wbuf_init(&self.in, WORDS_REVISE_MAX);
	all = words_revise(&self.in, m, &w, &bad);
	if (bad || (all && (w.what == RW_TEXT) != (input == NULL)))
		fatalx("parent: malformed M_REVISE");
	if (!all)
		return;
	if (input == NULL)
		keep_text(&w);
	else
		revision_input(&w, input);
	wbuf_free(&self.in);
	wbuf_init(&self.in, WORDS_REVISE_MAX);
}

static void
conf_commit(struct ipc *parent, const struct action *act)
{
	struct revision_msg w = { .what = RW_DROP };

	if (act->type == ACT_REVISE_CHECK) {
		w.what = RW_CHECK;
		w.number = act->req;
		w.id = act->node;
		w.ok = act->code == 1;
		memcpy(w.sig, act->data, SIG_LEN);
		w.text = act->data + SIG_LEN;
		w.textlen = act->len - SIG_LEN;
	}
	send_revision(parent, &w);
}

void
conf_link_send(struct ipc *parent, const struct action *act)
{
	const char *text = (const char *)act->data;
	struct wbuf w;
	unsigned i;

	if (act->type != ACT_RELOAD) {
		conf_commit(parent, act);
		return;
	}
	wbuf_init(&w, 1024);
	wbuf_u64(&w, act->client);
	wbuf_u32(&w, act->msgid);
	wbuf_u8(&w, (uint8_t)act->code);
	for (i = 0; i < 3; i++, text += strlen(text) + 1)
		wbuf_str(&w, text);
	if (ipc_send(parent, M_RELOAD, 0, w.data, w.len, -1) == -1)
		fatal("parent");
	wbuf_free(&w);
}

bool
conf_link_message(const struct msg *m, void (*input)(struct event *))
{
	struct event ev = { .type = EV_RELOAD };
	char text[512] = "";
	struct rbuf r;

	if (m->type == M_REVISE) {
		take_piece(m, input);
		return true;
	}
	if (m->type == M_CONF_EDITED) {
		if (m->len != sizeof(self.file))
			fatalx("parent: malformed message %u", m->type);
		memcpy(&self.file, m->data, m->len);
		ev = (struct event){ .type = EV_CONF_EDITED,
			.data = m->data,
			.len = m->len };
		if (input != NULL)
			input(&ev);
		return true;
	}
	if (input == NULL)
		return false;
	if (m->type != M_RELOAD_ASKED && m->type != M_RELOAD_ROW &&
	    m->type != M_RELOADED)
		return false;
	rbuf_init(&r, m->data, m->len);
	if (m->type != M_RELOAD_ASKED) {
		ev.client = rbuf_u64(&r);
		ev.msgid = rbuf_u32(&r);
	}
	if (m->type == M_RELOAD_ROW) {
		ev.type = EV_RELOAD_ROW;
		ev.len = rbuf_left(&r);
		ev.data = rbuf_take(&r, ev.len);
	} else if (m->type == M_RELOADED) {
		ev.type = EV_RELOADED;
		ev.ok = rbuf_u8(&r) != 0;
		rbuf_str(&r, text, sizeof(text));
		ev.data = (const uint8_t *)text;
		ev.len = strlen(text);
	}
	if (!rbuf_done(&r))
		fatalx("parent: malformed message %u", m->type);
	input(&ev);
	return true;
}
