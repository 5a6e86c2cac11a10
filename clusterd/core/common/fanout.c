/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The message log, and each client's position in it.  See fanout.h.
 *
 * fanout.1  A client gets its messages once each, in the order of the log.
 * fanout.2  A record is kept only until every client has passed it: the first
 *           record is some client's position.
 * fanout.3  A client's batch, and a step for all clients, is bounded work.
 * fanout.4  A sender is throttled only for a lagging client that it writes to,
 *           and never for itself.
 */

#include "fanout.h"
#include "ipc/proto.h"

/* Units of work for one client in one step. */
#define BATCH_WORK 100
/* Units of work for one long answer in one step. */
#define ANSWER_WORK 500
#define ANSWERS_MAX 16 /* per client */

struct bundle {
	unsigned refs;
	uint32_t msgtype;
	unsigned n, capacity;
	size_t bytes;
	struct share *items[];
};

struct record {
	STAILQ_ENTRY(record) entry;
	uint64_t number;
	uint64_t end;	   /* total bytes ever logged, up to here */
	unsigned cursors;  /* cursors that point here */
	const void *about; /* NULL: for one client */
	uint64_t client;
	uint32_t msgtype, msgid;
	struct share *body;
	struct bundle *bundle; /* instead of a body */
	bool exact;	       /* bundle: match the whole topic */
	char topic[];
};

STAILQ_HEAD(records, record);

struct listener {
	TAILQ_ENTRY(listener) entry;
	struct cursor *cursor;
	const void *about;
	uint32_t id;
	bool exact;
	uint64_t from;	/* last record before it subscribed */
	uint64_t until; /* last record that it gets */
	char topic[];
};

TAILQ_HEAD(listeners, listener);

/* Log position of a client that has listeners or whose output is full. */
struct cursor {
	RB_ENTRY(cursor) entry;
	TAILQ_ENTRY(cursor) turn;
	uint64_t client;
	struct record *at; /* the last record that it has passed */
	unsigned item;	   /* next item of the following bundle */
	struct listeners listeners;
	unsigned n;
	unsigned draining; /* listeners that are draining */
	bool full;
	uint64_t accepted_at; /* when it last accepted output */
};

RB_HEAD(cursor_tree, cursor);
TAILQ_HEAD(cursors, cursor);

TAILQ_HEAD(answers, fanout_answer);

struct tally {
	struct fanout_sender sender;
	size_t bytes;
};

struct fanout {
	struct answers answers;
	struct records log; /* never empty */
	uint64_t discarded; /* total bytes of discarded records */
	struct cursor_tree tree;
	struct cursors turns;
	unsigned ncursors;
	bool busy; /* some client can be sent more */
	/*
	 * A lagging client or NULL; the current sender; and the bytes that each
	 * sender has written to lagging clients since no client lagged.
	 */
	struct cursor *behind;
	struct fanout_sender from;
	struct tally tallies[FANOUT_SENDERS];
	unsigned ntallies;
};

static int
cursor_cmp(const struct cursor *a, const struct cursor *b)
{
	return a->client < b->client ? -1 : a->client > b->client;
}

RB_GENERATE_INTERNAL(cursor_tree, cursor, entry, cursor_cmp, UNUSED static)

/* The log. */

static struct record *
get_last_record(const struct fanout *m)
{
	struct record *l = STAILQ_LAST(&m->log, record, entry);

	ASSERT(l != NULL);
	return l;
}

/* Appends an empty record that accounts for this many bytes. */
static struct record *
append_record(struct fanout *m, const char *topic, size_t bytes)
{
	size_t len = strlen(topic) + 1;
	struct record *l = calloc(1, sizeof(*l) + len);

	ASSERT(l != NULL);
	memcpy(l->topic, topic, len);
	if (!STAILQ_EMPTY(&m->log)) {
		l->number = get_last_record(m)->number + 1;
		l->end = get_last_record(m)->end + bytes + sizeof(*l) + len;
	}
	STAILQ_INSERT_TAIL(&m->log, l, entry);
	m->busy = true;
	return l;
}

static void
discard_record(struct fanout *m, struct record *l)
{
	STAILQ_REMOVE_HEAD(&m->log, entry);
	m->discarded = l->end;
	share_drop(l->body);
	bundle_drop(l->bundle);
	free(l);
}

/* fanout.2 */
static void
trim_log(struct fanout *m)
{
	struct record *l;

	while ((l = STAILQ_FIRST(&m->log)) != get_last_record(m) &&
	    l->cursors == 0)
		discard_record(m, l);
}

static size_t
count_bytes_behind(const struct fanout *m, const struct cursor *b)
{
	return get_last_record(m)->end - b->at->end;
}

struct fanout *
fanout_new(void)
{
	struct fanout *m = calloc(1, sizeof(*m));

	if (m == NULL)
		return NULL;
	STAILQ_INIT(&m->log);
	RB_INIT(&m->tree);
	TAILQ_INIT(&m->turns);
	TAILQ_INIT(&m->answers);
	append_record(m, "", 0);
	m->busy = false;
	return m;
}

/* Cursors. */

static struct cursor *
find_cursor(const struct fanout *m, uint64_t client)
{
	struct fanout *w = (struct fanout *)(uintptr_t)m;
	struct cursor key = { .client = client };

	return RB_FIND(cursor_tree, &w->tree, &key);
}

static struct cursor *
cursor_get(struct fanout *m, uint64_t client)
{
	struct cursor *b = find_cursor(m, client);

	if (b != NULL)
		return b;
	b = calloc(1, sizeof(*b));
	ASSERT(b != NULL);
	b->client = client;
	b->at = get_last_record(m);
	b->at->cursors++;
	TAILQ_INIT(&b->listeners);
	RB_INSERT(cursor_tree, &m->tree, b);
	TAILQ_INSERT_TAIL(&m->turns, b, turn);
	m->ncursors++;
	return b;
}

static void
listener_free(struct listener *ln)
{
	struct cursor *b = ln->cursor;

	TAILQ_REMOVE(&b->listeners, ln, entry);
	b->n--;
	b->draining -= ln->until != UINT64_MAX;
	free(ln);
}

static void
cursor_free(struct fanout *m, struct cursor *b)
{
	struct listener *ln;

	while ((ln = TAILQ_FIRST(&b->listeners)) != NULL)
		listener_free(ln);
	b->at->cursors--;
	if (m->behind == b)
		m->behind = NULL;
	RB_REMOVE(cursor_tree, &m->tree, b);
	TAILQ_REMOVE(&m->turns, b, turn);
	m->ncursors--;
	free(b);
}

/* client 0: those of all clients. */
static void
drop_answers(struct fanout *m, uint64_t client)
{
	struct fanout_answer *a, *next;

	TAILQ_FOREACH_SAFE(a, &m->answers, entry, next) {
		if (client != 0 && a->client != client)
			continue;
		TAILQ_REMOVE(&m->answers, a, entry);
		a->drop(a);
	}
}

void
fanout_free(struct fanout *m)
{
	struct record *l;
	struct cursor *b;

	if (m == NULL)
		return;
	drop_answers(m, 0);
	while ((b = RB_ROOT(&m->tree)) != NULL)
		cursor_free(m, b);
	while ((l = STAILQ_FIRST(&m->log)) != NULL)
		discard_record(m, l);
	free(m);
}

struct listener *
fanout_listen(struct fanout *m, uint64_t client, const void *about,
    const char *topic, bool exact, uint32_t id)
{
	size_t len = strlen(topic) + 1;
	struct listener *ln = calloc(1, sizeof(*ln) + len);

	ASSERT(ln != NULL);
	memcpy(ln->topic, topic, len);
	ln->cursor = cursor_get(m, client);
	ln->about = about;
	ln->exact = exact;
	ln->id = id;
	ln->from = get_last_record(m)->number;
	ln->until = UINT64_MAX;
	TAILQ_INSERT_TAIL(&ln->cursor->listeners, ln, entry);
	ln->cursor->n++;
	return ln;
}

void
fanout_unlisten(struct fanout *m, struct listener *ln, bool finish)
{
	if (ln == NULL)
		return;
	if (!finish || ln->cursor->at == get_last_record(m)) {
		listener_free(ln);
		return;
	}
	ln->until = get_last_record(m)->number;
	ln->cursor->draining++;
}

void
fanout_client_gone(struct fanout *m, uint64_t client)
{
	struct cursor *b = find_cursor(m, client);

	drop_answers(m, client);
	if (b == NULL)
		return;
	cursor_free(m, b);
	trim_log(m);
}

void
fanout_set_writable(struct fanout *m, uint64_t client, bool capacity,
    uint64_t now)
{
	struct cursor *b =
	    capacity ? find_cursor(m, client) : cursor_get(m, client);

	if (b == NULL)
		return;
	b->full = !capacity;
	b->accepted_at = now;
	m->busy |= capacity;
}

static bool
is_full(const struct fanout *m, uint64_t client)
{
	const struct cursor *b = find_cursor(m, client);

	return b != NULL && b->full;
}

/* Writing. */

static bool
topic_matches(const char *pattern, bool exact, const char *topic)
{
	if (exact)
		return strcmp(pattern, topic) == 0;
	return strncmp(pattern, topic, strlen(pattern)) == 0;
}

static bool
is_for_listener(const struct listener *ln, const struct record *l)
{
	return ln->about == l->about && l->number > ln->from &&
	    l->number <= ln->until &&
	    topic_matches(ln->topic, ln->exact, l->topic);
}

/* In a full table, a new sender replaces the sender that wrote least. */
static struct tally *
tally_of(struct fanout *m, const struct fanout_sender *sender)
{
	struct tally *bl, *least = m->tallies;

	for (bl = m->tallies; bl < m->tallies + m->ntallies; bl++) {
		if (bl->sender.node == sender->node &&
		    bl->sender.inc == sender->inc &&
		    bl->sender.client == sender->client)
			return bl;
		if (bl->bytes < least->bytes)
			least = bl;
	}
	if (m->ntallies < FANOUT_SENDERS)
		least = &m->tallies[m->ntallies++];
	least->sender = *sender;
	least->bytes = 0;
	return least;
}

/* fanout.4 */
static void
note_sender(struct fanout *m, const struct record *l, size_t bytes)
{
	const struct listener *ln;

	if (m->from.client == 0 ||
	    (m->from.here && m->from.client == m->behind->client))
		return;
	TAILQ_FOREACH(ln, &m->behind->listeners, entry) {
		if (is_for_listener(ln, l)) {
			tally_of(m, &m->from)->bytes += bytes + sizeof(*l);
			break;
		}
	}
}

void
fanout_set_sender(struct fanout *m, const struct fanout_sender *sender)
{
	static const struct fanout_sender none;

	m->from = sender == NULL ? none : *sender;
}

void
fanout_broadcast(struct fanout *m, const void *about, const char *topic,
    uint32_t msgtype, const struct wbuf *body)
{
	struct record *l;

	if (m->ncursors == 0)
		return;
	l = append_record(m, topic, body->len);
	l->about = about;
	l->msgtype = msgtype;
	l->body = share_new(body, "");
	if (m->behind != NULL)
		note_sender(m, l, body->len);
}

/*
 * Rows, datagrams and messages about locks and lockspaces bypass the log: they
 * are ordered separately, and a lock holder must get blocking callbacks at
 * once.
 */
static bool
bypasses_log(uint32_t msgtype)
{
	switch (msgtype) {
	case M_ROW:
	case M_AST:
	case M_BAST:
	case M_LS_PREP:
	case M_LS_SLOT:
	case M_LS_DONE:
	case M_LS_FAILED:
	case M_LS_LEFT:
	case M_DGRAM:
		return true;
	default:
		return false;
	}
}

bool
fanout_must_queue(const struct fanout *m, uint64_t client, uint32_t msgtype)
{
	const struct cursor *b;

	if (m->ncursors == 0 || bypasses_log(msgtype))
		return false;
	b = find_cursor(m, client);
	return b != NULL && b->at != get_last_record(m);
}

void
fanout_unicast(struct fanout *m, uint64_t client, uint32_t msgtype,
    uint32_t msgid, const struct wbuf *w)
{
	struct record *l = append_record(m, "", w->len);

	l->client = client;
	l->msgtype = msgtype;
	l->msgid = msgid;
	l->body = share_new(w, "");
}

struct bundle *
bundle_new(uint32_t msgtype, unsigned n)
{
	struct bundle *bd = calloc(1, sizeof(*bd) + n * sizeof(void *));

	ASSERT(bd != NULL);
	bd->refs = 1;
	bd->msgtype = msgtype;
	bd->capacity = n;
	return bd;
}

void
bundle_add(struct bundle *bd, const char *topic, const struct wbuf *body)
{
	ASSERT(bd->n < bd->capacity);
	bd->items[bd->n++] = share_new(body, topic);
	bd->bytes += body->len;
}

void
bundle_drop(struct bundle *bd)
{
	if (bd == NULL || --bd->refs > 0)
		return;
	while (bd->n > 0)
		share_drop(bd->items[--bd->n]);
	free(bd);
}

void
fanout_bundle(struct fanout *m, uint64_t client, struct bundle *bd,
    const char *topic, bool exact, uint32_t id)
{
	struct record *l;

	(void)cursor_get(m, client);
	/* A bundle is stored once, so its bytes count once. */
	l = append_record(m, topic, bd->refs == 1 ? bd->bytes : 0);
	l->client = client;
	l->msgid = id;
	l->exact = exact;
	l->bundle = bd;
	bd->refs++;
}

/* Delivery. */

static void
deliver_broadcast(struct cursor *b, const struct record *l, struct bus *bus)
{
	const struct listener *ln;

	bus_work(bus, 1 + b->n / 16);
	TAILQ_FOREACH(ln, &b->listeners, entry) {
		if (is_for_listener(ln, l))
			bus_client_share(bus, b->client, l->msgtype, ln->id,
			    l->body);
	}
}

/* Returns false if the rest of the bundle must wait for the next batch. */
static bool
deliver_bundle(struct cursor *b, const struct record *l, unsigned end,
    struct bus *bus)
{
	struct bundle *bd = l->bundle;

	for (; b->item < bd->n; b->item++) {
		if (bus->work >= end)
			return false;
		bus_work(bus, 1);
		if (topic_matches(l->topic, l->exact,
			share_topic(bd->items[b->item])))
			bus_client_share(bus, b->client, bd->msgtype, l->msgid,
			    bd->items[b->item]);
	}
	b->item = 0;
	return true;
}

/* Frees the draining listeners that have got all their messages. */
static void
free_drained(struct cursor *b)
{
	struct listener *ln, *next;

	TAILQ_FOREACH_SAFE(ln, &b->listeners, entry, next) {
		if (ln->until <= b->at->number)
			listener_free(ln);
	}
}

/* Sends one batch to a client.  Returns true if more is waiting. */
static bool
deliver_batch(struct cursor *b, struct bus *bus)
{
	unsigned end = bus->work + BATCH_WORK;
	struct record *l;

	while ((l = STAILQ_NEXT(b->at, entry)) != NULL) {
		if (bus->work >= end)
			return true;
		if (l->about != NULL)
			deliver_broadcast(b, l, bus);
		else if (l->client != b->client)
			bus_work(bus, 1);
		else if (l->bundle == NULL)
			bus_client_body(bus, b->client, l->msgtype, l->msgid,
			    l->body);
		else if (!deliver_bundle(b, l, end, bus))
			return true;
		b->at->cursors--;
		b->at = l;
		l->cursors++;
		if (b->draining > 0)
			free_drained(b);
	}
	return false;
}

bool
fanout_answer(struct fanout *m, struct fanout_answer *answer)
{
	const struct fanout_answer *a;
	unsigned n = 0;

	TAILQ_FOREACH(a, &m->answers, entry)
		n += a->client == answer->client;
	if (n < ANSWERS_MAX)
		TAILQ_INSERT_TAIL(&m->answers, answer, entry);
	return n < ANSWERS_MAX;
}

/* The first answer whose client can accept output. */
static struct fanout_answer *
next_answer(const struct fanout *m)
{
	struct fanout_answer *a;

	TAILQ_FOREACH(a, &m->answers, entry) {
		if (!is_full(m, a->client))
			break;
	}
	return a;
}

static void
continue_answer(struct fanout *m, struct bus *bus)
{
	struct fanout_answer *a = next_answer(m);
	unsigned end = bus->work + ANSWER_WORK;
	bool more = true;

	if (a == NULL)
		return;
	while (more && bus->work < end) {
		bus_work(bus, 1);
		more = a->more(a, bus);
	}
	TAILQ_REMOVE(&m->answers, a, entry);
	if (more)
		TAILQ_INSERT_TAIL(&m->answers, a, entry);
	else
		a->drop(a);
}

/*
 * Each client gets one batch per step: by the next step the shell has reported
 * whether the client can accept more.
 */
static void
deliver_all(struct fanout *m, struct bus *bus)
{
	unsigned left = m->ncursors;
	bool more = false;
	struct cursor *b;

	if (!m->busy)
		return;
	for (; left > 0; left--) {
		if (bus_tired(bus)) /* fanout.3 */
			break;
		b = TAILQ_FIRST(&m->turns);
		TAILQ_REMOVE(&m->turns, b, turn);
		TAILQ_INSERT_TAIL(&m->turns, b, turn);
		if (b->full)
			continue;
		if (b->at == get_last_record(m)) {
			if (b->n == 0)
				cursor_free(m, b);
			continue;
		}
		b->accepted_at = bus->now;
		more |= deliver_batch(b, bus);
	}
	m->busy = more || left > 0;
	trim_log(m);
}

void
fanout_step(struct fanout *m, struct bus *bus)
{
	deliver_all(m, bus);
	continue_answer(m, bus);
}

/* Lagging clients. */

static bool
is_reading(const struct cursor *b, uint64_t now)
{
	return !b->full || now - b->accepted_at < FANOUT_IDLE_US;
}

bool
fanout_reader_lags(const struct fanout *m, uint64_t now)
{
	const struct cursor *b;

	if (get_last_record(m)->end - m->discarded <= FANOUT_HIGH)
		return false;
	TAILQ_FOREACH(b, &m->turns, turn) {
		if (count_bytes_behind(m, b) > FANOUT_HIGH &&
		    is_reading(b, now))
			return true;
	}
	return false;
}

/* Picks the lagging clients round robin; NULL if none lags. */
static struct cursor *
next_behind(const struct fanout *m, uint64_t now)
{
	struct cursor *b, *first = NULL;

	if (get_last_record(m)->end - m->discarded <= FANOUT_HIGH)
		return NULL;
	TAILQ_FOREACH(b, &m->turns, turn) {
		if (count_bytes_behind(m, b) <= FANOUT_HIGH ||
		    !is_reading(b, now))
			continue;
		if (m->behind != NULL && b->client > m->behind->client)
			return b;
		if (first == NULL)
			first = b;
	}
	return first;
}

/*
 * Selects the senders that wrote at least half the average.  Together they
 * wrote at least half of all bytes, and light senders are not throttled.
 */
unsigned
fanout_heavy_senders(struct fanout *m, uint64_t now,
    struct fanout_sender sender[FANOUT_SENDERS])
{
	size_t all = 0;
	unsigned i, n = 0;

	m->behind = next_behind(m, now);
	if (m->behind == NULL)
		m->ntallies = 0;
	for (i = 0; i < m->ntallies; i++)
		all += m->tallies[i].bytes;
	for (i = 0; i < m->ntallies; i++) {
		if (m->tallies[i].bytes * 2 * m->ntallies >= all)
			sender[n++] = m->tallies[i].sender;
	}
	return n;
}

bool
fanout_is_reading(const struct fanout *m, uint64_t client, uint64_t now)
{
	const struct cursor *b = find_cursor(m, client);

	return b != NULL && is_reading(b, now);
}

uint64_t
fanout_deadline(const struct fanout *m, uint64_t now)
{
	uint64_t d = UINT64_MAX;
	const struct cursor *b;

	if (m->busy || next_answer(m) != NULL)
		return now;
	if (get_last_record(m)->end - m->discarded <= FANOUT_HIGH)
		return d;
	TAILQ_FOREACH(b, &m->turns, turn) {
		if (b->full && is_reading(b, now) &&
		    count_bytes_behind(m, b) > FANOUT_HIGH)
			d = MIN(d, b->accepted_at + FANOUT_IDLE_US);
	}
	return d;
}

uint64_t
fanout_overflowed(const struct fanout *m)
{
	const struct cursor *b, *worst = NULL;

	if (get_last_record(m)->end - m->discarded <= FANOUT_MAX)
		return 0;
	TAILQ_FOREACH(b, &m->turns, turn) {
		if (worst == NULL || b->at->number < worst->at->number)
			worst = b;
	}
	return worst == NULL ? 0 : worst->client;
}

void
fanout_check(const struct fanout *m)
{
	const struct record *l, *first = STAILQ_FIRST(&m->log);
	const struct listener *ln;
	const struct cursor *b;
	unsigned n = 0, places = 0, count;

	ASSERT(
	    first == get_last_record(m) || first->cursors > 0); /* fanout.2 */
	STAILQ_FOREACH(l, &m->log, entry)
		places += l->cursors;
	TAILQ_FOREACH(b, &m->turns, turn) {
		count = 0;
		TAILQ_FOREACH(ln, &b->listeners, entry)
			count++;
		ASSERT(count == b->n && b->at->number >= first->number);
		n++;
	}
	ASSERT(n == m->ncursors && places == n);
}
