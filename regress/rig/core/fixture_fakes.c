/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Stand-ins for the modules that stories about membership do not need: a
 * link layer whose datagrams are whole messages or the fixture's own word
 * about sessions, a lockspace layer that only knows who uses one, and no
 * lock manager.
 */

#include "core/common/version.h"
#include "fixture.h"
#include "fixture_fakes.h"

#define FAKE_DETECT UINT64_C(700000) /* fixture.c's */
#define FAKE_BEAT   UINT64_C(100000)

struct link_layer {
	uint64_t inc[FIX_NODES + 1]; /* of the session, 0: none */
	uint64_t ran;
	uint64_t over; /* views up to this one ended while we slept */
	struct note_list out;
};

struct link_layer *
link_new(const struct conf *conf, uint16_t self, uint64_t inc,
    const struct keyring *ring)
{
	struct link_layer *l = calloc(1, sizeof(*l));

	ASSERT(l != NULL);
	STAILQ_INIT(&l->out);
	return l;
}

uint64_t
link_old_heard(const struct link_layer *l)
{
	return 0;
}

void
link_free(struct link_layer *l)
{
	struct note *n;

	if (l == NULL)
		return;
	while ((n = STAILQ_FIRST(&l->out)) != NULL) {
		STAILQ_REMOVE_HEAD(&l->out, entry);
		free(n);
	}
	free(l);
}

/* u8 kind (enum fake_packet); u16 node; u64 inc; u8 arg; bytes. */
void
link_packet(struct link_layer *l, unsigned link, uint64_t at,
    const uint8_t *data, size_t len, struct bus *bus)
{
	struct rbuf r;
	unsigned kind, arg;
	uint16_t node;
	uint64_t inc;
	const uint8_t *p;
	struct note *n = NULL;
	size_t left;

	rbuf_init(&r, data, len);
	kind = rbuf_u8(&r);
	node = rbuf_u16(&r);
	inc = rbuf_u64(&r);
	arg = rbuf_u8(&r);
	left = rbuf_left(&r);
	p = rbuf_take(&r, left);
	ASSERT(!r.err && node <= FIX_NODES);
	switch (kind) {
	case FAKE_UP:
		l->inc[node] = inc;
		n = bus_note(bus, NOTE_PEER_UP, NULL, 0);
		n->peer_up.features =
		    FEATURE_UPKEEP | (arg != 0 ? FEATURE_REVISE : 0);
		break;
	case FAKE_DOWN:
		l->inc[node] = 0;
		n = bus_note(bus, NOTE_PEER_DOWN, "silent", 7);
		break;
	case FAKE_GONE:
		l->inc[node] = 0;
		n = bus_note(bus, NOTE_PEER_GONE, NULL, 0);
		n->peer_gone.goodbye = arg == 1;
		break;
	case FAKE_RUNS:
		n = bus_note(bus, NOTE_PEER_RUNS, NULL, 0);
		n->peer_runs = arg != 0;
		break;
	case FAKE_DATA:
		if (l->inc[node] != inc)
			return;
		n = bus_note(bus, NOTE_MESSAGE, p, left);
		n->chan = (enum chan)arg;
		break;
	}
	ASSERT(n != NULL);
	n->node = node;
	n->inc = inc;
}

static void
send(uint16_t node, enum fake_packet kind, unsigned arg, const void *data,
    size_t len, struct bus *bus)
{
	struct action *act;
	struct wbuf w;

	wbuf_init(&w, 2 * 1024 * 1024);
	wbuf_u8(&w, (uint8_t)kind);
	wbuf_u8(&w, (uint8_t)arg);
	wbuf_bytes(&w, data, len);
	ASSERT(!w.err);
	act = actions_add(bus->out, ACT_SEND, w.data, w.len);
	act->node = node;
	wbuf_free(&w);
}

void
link_note(struct link_layer *l, const struct note *note, struct bus *bus)
{
	struct note *n;

	if (note->type == NOTE_PEER_RESET) {
		if (note->inc != 0 && note->inc != l->inc[note->node])
			return;
		send(note->node, FAKE_DOWN, 0, NULL, 0, bus);
		return;
	}
	if (note->type != NOTE_SEND || l->inc[note->node] == 0)
		return;
	ASSERT(note->len <= 1024 * 1024);
	n = calloc(1, sizeof(*n) + note->len);
	ASSERT(n != NULL);
	n->node = note->node;
	n->chan = note->chan;
	n->len = note->len;
	memcpy(n->data, note->data, note->len);
	STAILQ_INSERT_TAIL(&l->out, n, entry);
}

void
link_flush(struct link_layer *l, struct bus *bus)
{
	struct note *n;

	while ((n = STAILQ_FIRST(&l->out)) != NULL) {
		STAILQ_REMOVE_HEAD(&l->out, entry);
		send(n->node, FAKE_DATA, n->chan, n->data, n->len, bus);
		free(n);
	}
}

void
link_timer(struct link_layer *l, struct bus *bus)
{
}

uint64_t
link_deadline(const struct link_layer *l)
{
	return l->ran + FAKE_BEAT;
}

void
link_goodbye(struct link_layer *l, struct bus *bus)
{
	uint16_t node;

	for (node = 1; node <= FIX_NODES; node++) {
		if (l->inc[node] != 0)
			send(node, FAKE_GONE, 1, NULL, 0, bus);
	}
}

/*
 * Whoever has a session with us has vouched for whatever we ask about, as long
 * as we ran; but not for one in which we slept until it gave us up.
 */
void
link_vouch(struct link_layer *l, const struct link_view *v, bool ask,
    uint64_t now)
{
	if (now - l->ran > FAKE_DETECT)
		l->over = v == NULL ? 0 : v->epoch;
	l->ran = now;
}

uint64_t
link_vouched(const struct link_layer *l, uint16_t node, uint64_t inc,
    uint64_t epoch)
{
	return l->inc[node] == inc && epoch > l->over ? l->ran : 0;
}

uint64_t
link_paused_at(const struct link_layer *l)
{
	return 0;
}

bool
link_session(const struct link_layer *l, uint16_t node, uint64_t *inc)
{
	if (inc != NULL)
		*inc = l->inc[node];
	return l->inc[node] != 0;
}

bool
link_gone(const struct link_layer *l, uint16_t node, uint64_t inc)
{
	return false;
}

uint64_t
link_promised(const struct link_layer *l, uint16_t node, uint64_t *inc)
{
	return 0;
}

size_t
link_queued(const struct link_layer *l)
{
	return 0;
}

void
link_watch_records(struct link_layer *l,
    uint64_t (*ask)(const void *, uint16_t), const void *arg)
{
}

uint16_t
link_find_other_key(const struct link_layer *l, uint64_t now)
{
	return 0;
}

uint64_t
link_rejects(const struct link_layer *l, uint16_t node, enum link_reject why)
{
	return 0;
}

void
link_mute(struct link_layer *l, bool mute, uint64_t now)
{
}

void
link_nodes(struct link_layer *l, struct bus *bus)
{
}

void
link_conf(struct link_layer *l)
{
}

void
link_moved(struct link_layer *l, const struct conf *old)
{
}

void
link_settled(struct link_layer *l)
{
}

void
link_pace(struct link_layer *l, uint64_t heartbeat)
{
}

void
link_check(const struct link_layer *l)
{
}

/*
 * Lockspaces: a word of the fixture.
 */

struct lspace {
	char none;
};

struct lspace *
lspace_new(const struct conf *conf, uint16_t self, uint64_t inc)
{
	struct lspace *ls = calloc(1, sizeof(*ls));

	ASSERT(ls != NULL);
	return ls;
}

void
lspace_free(struct lspace *ls)
{
	free(ls);
}

void
lspace_note(struct lspace *ls, const struct note *note, struct bus *bus)
{
	if (note->type == NOTE_SNAP_WANT)
		bus_note(bus, NOTE_SNAP, NULL, 0)->service = SVC_LSPACE;
}

bool
lspace_used_by(const struct lspace *ls, uint16_t node, uint64_t inc)
{
	return fixture_used(node);
}

uint64_t
lspace_fenced_inc(const struct lspace *ls, uint16_t node)
{
	return 0;
}

void
lspace_bar(struct lspace *ls, bool barred)
{
}

void
lspace_set_covers(struct lspace *ls, const void *data, size_t len,
    struct bus *bus)
{
}

const struct ls_cover *
lspace_get_uncovered(const struct lspace *ls, size_t i)
{
	return NULL;
}

const char *
lspace_find_missed(const struct lspace *ls, uint16_t node)
{
	return NULL;
}

uint32_t
lspace_list_unproven(const struct lspace *l)
{
	return 0;
}

void
lspace_admit_proven(struct lspace *l, uint32_t volumes, struct bus *b)
{
}

bool
lspace_is_joined(const struct lspace *l, const char *name)
{
	return false;
}

bool
lspace_is_idle(const struct lspace *l)
{
	return !lspace_holds(l);
}

bool
lspace_holds(const struct lspace *l)
{
	return false;
}

const char *
lspace_relied_on(const struct lspace *ls, uint16_t node, uint64_t inc)
{
	return NULL;
}

bool
lspace_may_run(const struct lspace *ls, uint16_t node, uint64_t inc)
{
	return false;
}

bool
lspace_volume_waits(const struct lspace *ls)
{
	return false;
}

uint32_t
lspace_of_client(const struct lspace *ls, uint64_t client, uint32_t lsid)
{
	return 0;
}

void
lspace_check(const struct lspace *ls)
{
}

enum ls_stage
lspace_stage(const struct lspace *ls, uint32_t lsid, uint64_t epoch)
{
	return LSS_STOP;
}

unsigned
lspace_count_needed(const struct lspace *ls)
{
	return 0;
}

void
lspace_release_all(struct lspace *ls, struct bus *bus)
{
}

void
node_orphans_request(struct node *n, const struct note *note)
{
}

bool
lspace_frozen(const struct lspace *ls)
{
	return false;
}

bool
lspace_info(const struct lspace *ls, unsigned i, struct ls_info *li)
{
	return false;
}

/*
 * The lock manager: absent, but for its last words.
 */

struct dlm {
	bool tells;
};

void
fake_tells(struct dlm *d, bool tells)
{
	d->tells = tells;
}

bool
dlm_tells(const struct dlm *d)
{
	return d->tells;
}

struct dlm *
dlm_new(uint16_t self, uint64_t inc)
{
	struct dlm *d = calloc(1, sizeof(*d));

	ASSERT(d != NULL);
	return d;
}

void
dlm_free(struct dlm *d)
{
	free(d);
}

void
dlm_note(struct dlm *d, const struct note *note, struct bus *bus)
{
}

void
dlm_request(struct dlm *d, uint32_t lsid, const struct note *note,
    struct bus *bus)
{
}

void
dlm_timer(struct dlm *d, struct bus *bus)
{
}

uint64_t
dlm_deadline(const struct dlm *d)
{
	return UINT64_MAX;
}

void
dlm_check(const struct dlm *d)
{
}

void
show_request(const struct node *n, const struct note *note, struct bus *bus)
{
}

unsigned fake_links = 1;

void
link_get(const struct link_layer *l, uint16_t node, unsigned link,
    struct link_info *info)
{
	memset(info, 0, sizeof(*info));
	info->up = (fake_links >> link & 1) != 0;
}

void
link_standing(struct link_layer *l,
    void (*ask)(const void *, struct standing *), const void *arg)
{
}

void
link_lack(struct link_layer *l, uint64_t features)
{
	(void)l;
	(void)features;
}

bool
link_speaks(const struct link_layer *l, uint16_t node, unsigned *version,
    uint64_t *features)
{
	*version = 1;
	*features = 0;
	return true;
}

uint64_t
link_skipped(const struct link_layer *l)
{
	return 0;
}

struct remote_queries {
	struct node *n;
};

struct remote_queries *
show_remote_new(struct node *n)
{
	struct remote_queries *as = calloc(1, sizeof(*as));

	ASSERT(as != NULL);
	return as;
}

void
show_remote_free(struct remote_queries *as)
{
	free(as);
}

bool
show_remote_request(struct remote_queries *as, const struct note *note)
{
	return false;
}

bool
show_remote_message(struct remote_queries *as, const struct note *note)
{
	return false;
}

void
show_remote_lost(struct remote_queries *as, uint16_t node)
{
}

void
show_remote_gone(struct remote_queries *as, uint64_t client)
{
}

bool
show_remote_answered(struct remote_queries *as, const struct event *ev)
{
	return false;
}

void
show_remote_check(const struct remote_queries *as)
{
}
