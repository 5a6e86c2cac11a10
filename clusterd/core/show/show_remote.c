/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Show queries to another node, which answers them as it does for its own
 * clients.  The answer comes in pieces; the next piece is requested when the
 * client can accept more output.
 *
 * show_remote.1  A query ends exactly once on both sides: with AM_END, or with
 *     the session.
 * show_remote.2  The work that one node causes on another is bounded:
 *     SHOW_REMOTE_MAX queries, one piece in flight for each, and one batch per
 *     step for all (fanout.h).  A departed client's query counts until the
 *     other node has ended it, so a client that connects, asks and exits in a
 *     loop cannot fill the stream.
 * show_remote.3  Whatever the other node sends, a client gets only valid rows,
 *     and no more than from its own node.
 * show_remote.4  Only an administrator gets an answer to SHOW_PROGRAM, and the
 *     paths in SHOW_MOVES, faults and events.  The asking node vouches for that
 *     with a byte that versions without the check do not send.  It removes the
 *     paths that those versions send to anybody.  SHOW_EXPIRE is also only
 *     for administrators.
 *
 * clusterd-protocol(7), section 10.2.
 */

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "show_remote.h"
#include "core/common/names.h"
#include "core/common/version.h"
#include "core/node/node_internal.h"
#include "ipc/shares.h"
#include "show_row.h"

#define PIECE 16384		  /* bytes of rows, or one longer row */
#define FROM  (UINT64_C(1) << 63) /* marks a remote node as the client */

/* Messages of CHAN_CLIENT, beside those of dgram.c: u8 type; u64 id; then: */
enum ask_msg {
	AM_ASK = 3, /* str what; str arg; u8 1 if show_remote.4 applies */
	AM_MORE,    /* send the next piece */
	AM_STOP,    /* cancel the query */
	AM_ROWS,    /* blobs: rows */
	AM_END	    /* u32 error; str text */
};

/* Either side of a query in progress. */
struct ask {
	struct fanout_answer turn; /* must be first */
	TAILQ_ENTRY(ask) entry;
	struct remote_queries *queries;
	uint64_t number;
	uint16_t node; /* the other node */
	bool waits;    /* queued in the fanout */
	bool over;     /* ended; freed once it is dequeued */

	/* Our client asks, or we ask the parent: */
	uint32_t msgid;
	bool admin;
	unsigned nrows;
	uint64_t since; /* when it was queued */
	bool stopped;	/* the client gets nothing more */

	/* We answer: */
	struct show *show; /* NULL: we ask */
	struct wbuf rows;  /* not yet sent */
	size_t sent;
	bool all;
};

TAILQ_HEAD(ask_list, ask);

struct remote_queries {
	struct node *n;
	uint64_t numbers;
	struct ask_list list;
};

struct remote_queries *
show_remote_new(struct node *n)
{
	struct remote_queries *as = calloc(1, sizeof(*as));

	if (as == NULL)
		return NULL;
	as->n = n;
	TAILQ_INIT(&as->list);
	return as;
}

static void
ask_free(struct ask *a)
{
	if (a->show != NULL)
		wbuf_free(&a->show->row);
	wbuf_free(&a->rows);
	free(a->show);
	free(a);
}

static void
end_query(struct ask *a)
{
	TAILQ_REMOVE(&a->queries->list, a, entry);
	a->over = true;
	if (!a->waits)
		ask_free(a);
}

void
show_remote_free(struct remote_queries *as)
{
	struct ask *a;

	if (as == NULL)
		return;
	while ((a = TAILQ_FIRST(&as->list)) != NULL)
		end_query(a);
	free(as);
}

static void
handle_dequeued(struct fanout_answer *turn)
{
	struct ask *a = (struct ask *)(void *)turn;

	a->waits = false;
	if (a->over)
		ask_free(a);
}

/* Returns false if the client or node has too many answers queued. */
static bool
enqueue_answer(struct ask *a)
{
	a->since = a->queries->n->now;
	a->waits = fanout_answer(a->queries->n->fanout, &a->turn);
	return a->waits;
}

static struct ask *
ask_new(struct remote_queries *as, uint16_t node, uint64_t number)
{
	struct ask *a = calloc(1, sizeof(*a));

	ASSERT(a != NULL);
	a->queries = as;
	a->node = node;
	a->number = number;
	a->turn.drop = handle_dequeued;
	TAILQ_INSERT_TAIL(&as->list, a, entry);
	return a;
}

static struct ask *
find_query(struct remote_queries *as, uint16_t node, uint64_t number,
    bool answers)
{
	struct ask *a;

	TAILQ_FOREACH(a, &as->list, entry)
		if (a->node == node && a->number == number &&
		    (a->show != NULL) == answers)
			return a;
	return NULL;
}

static unsigned
count_queries(const struct remote_queries *as, uint16_t node, bool answers,
    bool others)
{
	const struct ask *a;
	unsigned n = 0;

	TAILQ_FOREACH(a, &as->list, entry)
		n += a->node == node && (a->show != NULL) == answers &&
		    !(others && a->admin);
	return n;
}

static void
begin_message(struct wbuf *w, size_t max, enum ask_msg type, uint64_t number)
{
	wbuf_init(w, max);
	wbuf_u8(w, (uint8_t)type);
	wbuf_u64(w, number);
}

static void
send_msg(struct remote_queries *as, uint16_t node, struct wbuf *w)
{
	struct note *note = bus_note(&as->n->bus, NOTE_SEND, w->data, w->len);

	ASSERT(!w->err);
	note->node = node;
	note->chan = CHAN_CLIENT;
	wbuf_free(w);
}

static void
send_short(struct remote_queries *as, uint16_t node, uint64_t number,
    enum ask_msg type)
{
	struct wbuf w;

	begin_message(&w, 16, type, number);
	send_msg(as, node, &w);
}

/* Lock holders' programs, which only the parent can name. */

static uint64_t
take_number(const char **text)
{
	uint64_t n = 0;

	for (; **text >= '0' && **text <= '9'; ++*text)
		n = n * 10 + (uint64_t)(**text - '0');
	*text += **text == ' ';
	return n;
}

/* Returns "" if the lockspace is not a volume that is mounted here. */
static const char *
mount_point(const struct node *n, const char *lockspace)
{
	const struct client_mount *m;
	const struct conf_fs *fs;
	unsigned i, mounts = client_mounts(n->client, &m);
	uint64_t since;

	for (i = 0; i < mounts; i++)
		if (strcmp(m[i].fs, lockspace) == 0)
			return m[i].dir;
	for (i = 0; (fs = show_kernel_mount(n, i, &since)) != NULL; i++)
		if (strcmp(fs->name, show_space_name(n, lockspace)) == 0)
			return fs->mount;
	return "";
}

static void
ask_parent(struct node *n, uint64_t client, uint32_t msgid, const char *what,
    const char *arg)
{
	uint64_t pid = take_number(&arg), inode = take_number(&arg);
	char text[320];

	if (inode == 0)
		pid = client_pid(n->client, pid);
	(void)snprintf(text, sizeof(text), "%llu %llu %s",
	    (unsigned long long)pid, (unsigned long long)inode,
	    mount_point(n, arg));
	node_reload(n, client, msgid, what, text);
}

static bool
is_program(const char *what)
{
	return strcmp(what, SHOW_PROGRAM) == 0 ||
	    strcmp(what, SHOW_EXPIRE) == 0;
}

static bool
has_paths(const struct node *n, uint16_t peer, const char *what)
{
	uint64_t features;
	unsigned version;

	if (strcmp(what, "events") == 0 || strcmp(what, "fs-troubles") == 0)
		return link_speaks(n->link, peer, &version, &features) &&
		    (features & FEATURE_0_3) != 0;
	return is_program(what) || strcmp(what, SHOW_MOVES) == 0;
}

/* The asking side. */

/* The client can accept the next piece. */
static bool
request_more(struct fanout_answer *turn, struct bus *bus)
{
	struct ask *a = (struct ask *)(void *)turn;

	(void)bus;
	if (!a->over && !a->stopped)
		send_short(a->queries, a->node, a->number, AM_MORE);
	return false;
}

/* show_remote.2: the query counts until the other node has ended it. */
static void
stop_query(struct ask *a)
{
	if (!a->stopped)
		send_short(a->queries, a->node, a->number, AM_STOP);
	a->stopped = true;
}

static void send_result(const struct ask *a, int error, const char *fmt, ...)
    PRINTF_LIKE(3, 4);

static void
send_result(const struct ask *a, int error, const char *fmt, ...)
{
	char why[256];
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(why, sizeof(why), fmt, ap);
	va_end(ap);
	if (!a->stopped)
		bus_client_result(&a->queries->n->bus, a->turn.client, a->msgid,
		    error, "%s", why);
}

/* Runs a query that names this node. */
static void
ask_here(struct node *n, const struct note *ask, const char *what,
    const char *arg)
{
	struct note *note;
	struct wbuf w;

	if (is_program(what)) {
		ask_parent(n, ask->client, ask->msgid, what, arg);
		return;
	}
	wbuf_init(&w, 512);
	wbuf_str(&w, what);
	wbuf_str(&w, arg);
	note = malloc(sizeof(*note) + w.len);
	ASSERT(note != NULL && !w.err);
	*note = *ask;
	note->len = w.len;
	memcpy(note->data, w.data, w.len);
	wbuf_free(&w);
	if (!node_reload_show(n, note))
		show_request(n, note, &n->bus);
	free(note);
}

/* Cancels the queries of clients that do not read, which would block others. */
static void
stop_stuck(struct remote_queries *as, uint16_t node)
{
	struct ask *a;

	TAILQ_FOREACH(a, &as->list, entry) {
		if (a->node != node || a->show != NULL || a->stopped ||
		    !a->waits || as->n->now - a->since < FANOUT_IDLE_US)
			continue;
		send_result(a, EAGAIN,
		    "the answer was not read, and others wait: ask later");
		stop_query(a);
	}
}

/* Returns 0 if the node can be queried, else an errno with a message. */
static int
can_query(struct remote_queries *as, const struct conf_node *cn, bool admin,
    char *why, size_t size)
{
	unsigned version;
	uint64_t features;

	if (!link_speaks(as->n->link, cn->id, &version, &features)) {
		(void)snprintf(why, size,
		    "%s cannot be asked: it is not heard; see: why node %s",
		    cn->name, cn->name);
		return EHOSTUNREACH;
	}
	if ((features & FEATURE_ASK) == 0) {
		(void)snprintf(why, size,
		    "%s runs an earlier clusterd, which cannot answer other "
		    "nodes: ask on %s itself",
		    cn->name, cn->name);
		return EOPNOTSUPP;
	}
	if (count_queries(as, cn->id, false, false) < SHOW_REMOTE_MAX &&
	    (admin ||
		count_queries(as, cn->id, false, true) < SHOW_REMOTE_OTHERS))
		return 0;
	stop_stuck(as, cn->id);
	(void)snprintf(why, size,
	    "%s has too many queries in progress: ask later", cn->name);
	return EAGAIN;
}

static const struct conf_node *
node_named(const struct conf *conf, const char *name)
{
	unsigned i;

	for (i = 0; i < conf->nnodes; i++)
		if (strcmp(conf->nodes[i].name, name) == 0)
			return &conf->nodes[i];
	return NULL;
}

bool
show_remote_request(struct remote_queries *as, const struct note *note)
{
	char what[96], arg[128], why[256], *question = what;
	const struct conf_node *cn;
	struct rbuf r;
	struct wbuf w;
	struct ask *a;
	int error;

	rbuf_init(&r, note->data, note->len);
	rbuf_str(&r, what, sizeof(what));
	rbuf_str(&r, arg, sizeof(arg));
	if (!rbuf_done(&r) || (what[0] != '@' && !is_program(what)))
		return false;
	cn = conf_node(as->n->conf, as->n->self);
	if (what[0] == '@') {
		(void)strsep(&question, " ");
		cn = node_named(as->n->conf, what + 1);
	} else if (strcmp(what, SHOW_EXPIRE) == 0)
		cn = conf_node(as->n->conf,
		    (uint16_t)take_number(&(const char *){ arg }));
	if (cn == NULL || question == NULL || strlen(question) > 31) {
		bus_client_result(&as->n->bus, note->client, note->msgid,
		    ENODEV, "there is no node \"%s\"; see: nodes", what + 1);
		return true;
	}
	if (is_program(question) && !note->request.admin) { /* show_remote.4 */
		bus_client_result(&as->n->bus, note->client, note->msgid, EPERM,
		    "only administrators may see which program has a lock");
		return true;
	}
	if (cn->id == as->n->self) {
		ask_here(as->n, note, question, arg);
		return true;
	}
	error = can_query(as, cn, note->request.admin, why, sizeof(why));
	if (error != 0) {
		bus_client_result(&as->n->bus, note->client, note->msgid, error,
		    "%s", why);
		return true;
	}
	a = ask_new(as, cn->id, ++as->numbers);
	a->turn.client = note->client;
	a->turn.more = request_more;
	a->msgid = note->msgid;
	a->admin = note->request.admin;
	begin_message(&w, 512, AM_ASK, a->number);
	wbuf_str(&w, question);
	wbuf_str(&w, arg);
	if (a->admin && has_paths(as->n, cn->id, question))
		wbuf_u8(&w, 1);
	send_msg(as, a->node, &w);
	return true;
}

/* show_remote.3, show_remote.4.  False: the row is malformed. */
static bool
copy_row(const uint8_t *data, size_t len, bool admin, struct wbuf *w)
{
	char name[32], text[ROW_TEXT_MAX + 1], kind[32] = "";
	struct rbuf r;
	unsigned i, n, type;

	rbuf_init(&r, data, len);
	n = rbuf_u8(&r);
	wbuf_u8(w, (uint8_t)n);
	for (i = 0; i < n && !r.err; i++) {
		rbuf_str(&r, name, sizeof(name));
		type = rbuf_u8(&r);
		wbuf_str(w, name);
		wbuf_u8(w, (uint8_t)type);
		if (type == FIELD_STR) {
			rbuf_str(&r, text, sizeof(text));
			if (strcmp(name, "kind") == 0)
				strlcpy(kind, text, sizeof(kind));
			if (!admin &&
			    (strcmp(name, "cause") == 0 ||
				strcmp(name, "text") == 0))
				mount_faults_hide_path(kind, text);
			wbuf_str(w, text);
		} else if (type == FIELD_U64 || type == FIELD_BOOL ||
		    type == FIELD_ID)
			wbuf_u64(w, rbuf_u64(&r));
		else if (type != FIELD_NULL)
			return false;
	}
	return n > 0 && n <= ROW_FIELDS_MAX && rbuf_done(&r);
}

static void
receive_rows(struct ask *a, struct rbuf *r)
{
	struct bus *bus = &a->queries->n->bus;
	const uint8_t *row;
	struct wbuf w;
	size_t len;
	bool ok = !a->waits && rbuf_left(r) <= 2 * (size_t)PIECE;

	if (a->stopped)
		return;
	while (ok && rbuf_left(r) > 0) {
		row = rbuf_blob(r, &len, PIECE);
		wbuf_init(&w, PIECE);
		ok = row != NULL && copy_row(row, len, a->admin, &w) &&
		    ++a->nrows <= SHOW_ROWS_MAX;
		if (ok)
			bus_client_send(bus, a->turn.client, M_ROW, a->msgid,
			    &w);
		wbuf_free(&w);
	}
	if (ok && enqueue_answer(a))
		return;
	if (ok)
		send_result(a, EAGAIN,
		    "too many lists are being answered: ask later");
	else
		send_result(a, EPROTO, "the answer of %s is malformed",
		    show_name(a->queries->n, a->node));
	stop_query(a);
}

static void
receive_end(struct ask *a, struct rbuf *r)
{
	char text[512];
	uint32_t error = rbuf_u32(r);

	rbuf_str(r, text, sizeof(text));
	if (!rbuf_done(r) || error > INT16_MAX)
		send_result(a, EPROTO, "the answer of %s is malformed",
		    show_name(a->queries->n, a->node));
	else
		send_result(a, (int)error, "%s", text);
	end_query(a);
}

/* The answering side. */

static void
send_end(struct remote_queries *as, uint16_t node, uint64_t number, int error,
    const char *text)
{
	struct wbuf w;

	begin_message(&w, 1024, AM_END, number);
	wbuf_u32(&w, (uint32_t)error);
	wbuf_str(&w, text);
	send_msg(as, node, &w);
}

/* Sends the rows that fit into one message; false if there are none. */
static bool
send_piece(struct ask *a)
{
	size_t end = a->sent, next;
	struct rbuf r;
	struct wbuf w;

	while (end < a->rows.len) {
		rbuf_init(&r, a->rows.data + end, a->rows.len - end);
		next = end + 4 + rbuf_u32(&r);
		if (end > a->sent && next - a->sent > PIECE)
			break;
		end = next;
	}
	if (end == a->sent)
		return false;
	begin_message(&w, 2 * PIECE, AM_ROWS, a->number);
	wbuf_bytes(&w, a->rows.data + a->sent, end - a->sent);
	send_msg(a->queries, a->node, &w);
	a->sent = end;
	/* Compact a short remainder; a streamed list never leaves more. */
	if (a->rows.len - end <= PIECE) {
		memmove(a->rows.data, a->rows.data + end, a->rows.len - end);
		a->rows.len -= end;
		a->sent = 0;
	}
	return true;
}

/* Produces more of the answer, and sends it once a piece is full. */
static bool
continue_answer(struct fanout_answer *turn, struct bus *bus)
{
	struct ask *a = (struct ask *)(void *)turn;
	char text[128];
	int error;

	if (a->over)
		return false;
	a->show->bus = bus;
	if (!a->all && a->rows.len - a->sent < PIECE) {
		a->all = !show_more(a->show);
		return true;
	}
	if (send_piece(a) && (!a->all || a->rows.len > 0))
		return false;
	error = show_end(a->show, text, sizeof(text));
	send_end(a->queries, a->node, a->number, error, text);
	end_query(a);
	return false;
}

static void
receive_query(struct remote_queries *as, uint16_t node, uint64_t number,
    struct rbuf *r)
{
	static const char busy[] =
	    "the other node has too many queries in progress: ask later";
	struct show *s = calloc(1, sizeof(*s));
	struct ask *a;
	bool program;

	ASSERT(s != NULL);
	rbuf_str(r, s->what, sizeof(s->what));
	rbuf_str(r, s->arg, sizeof(s->arg));
	/* show_remote.4 */
	s->admin = has_paths(as->n, node, s->what) && rbuf_left(r) > 0 &&
	    rbuf_u8(r) == 1;
	program = s->admin && is_program(s->what);
	s->nd = as->n;
	if (find_query(as, node, number, true) != NULL) {
		free(s);
		return;
	}
	if (!rbuf_done(r) || !(program || show_find(s))) {
		send_end(as, node, number, ENOENT,
		    "the other node does not answer this question");
		free(s);
		return;
	}
	if (count_queries(as, node, true, false) >= SHOW_REMOTE_MAX) {
		send_end(as, node, number, EAGAIN, busy);
		free(s);
		return;
	}
	a = ask_new(as, node, number);
	a->turn.client = FROM | node;
	a->turn.more = continue_answer;
	a->show = s;
	wbuf_init(&a->rows, SHOW_SINK_MAX);
	wbuf_init(&s->row, PIECE);
	s->sink = &a->rows;
	if (program) {
		a->all = true; /* the core has no rows to add */
		a->msgid = (uint32_t)++as->numbers;
		ask_parent(as->n, a->turn.client, a->msgid, s->what, s->arg);
		return;
	}
	if (enqueue_answer(a))
		return;
	send_end(as, node, number, EAGAIN, busy);
	end_query(a);
}

bool
show_remote_answered(struct remote_queries *as, const struct event *ev)
{
	char text[128];
	struct ask *a;

	if ((ev->type != EV_RELOAD_ROW && ev->type != EV_RELOADED) ||
	    (ev->client & FROM) == 0)
		return false;
	TAILQ_FOREACH(a, &as->list, entry)
		if (a->turn.client == ev->client && a->msgid == ev->msgid)
			break;
	if (a == NULL)
		return true;
	if (ev->type == EV_RELOAD_ROW) {
		wbuf_blob(&a->rows, ev->data, ev->len);
		return true;
	}
	(void)send_piece(a);
	names_told(ev, text, sizeof(text));
	send_end(as, a->node, a->number, ev->ok ? 0 : EINVAL, text);
	end_query(a);
	return true;
}

/* Both sides. */

bool
show_remote_message(struct remote_queries *as, const struct note *note)
{
	struct ask *a;
	struct rbuf r;
	uint64_t number;
	unsigned type;

	rbuf_init(&r, note->data, note->len);
	type = rbuf_u8(&r);
	number = rbuf_u64(&r);
	if (type < AM_ASK || type > AM_END || r.err)
		return false;
	if (type == AM_ASK) {
		receive_query(as, note->node, number, &r);
		return true;
	}
	a = find_query(as, note->node, number,
	    type == AM_MORE || type == AM_STOP);
	if (a == NULL) {
		/* The query is from a session that has ended. */
		if (type == AM_ROWS)
			send_short(as, note->node, number, AM_STOP);
		return true;
	}
	if (type == AM_ROWS)
		receive_rows(a, &r);
	else if (type == AM_END)
		receive_end(a, &r);
	else if (type == AM_STOP) {
		send_end(as, a->node, number, 0, "");
		end_query(a);
	} else if (!a->waits)
		(void)enqueue_answer(a);
	return true;
}

/* show_remote.1 */
void
show_remote_lost(struct remote_queries *as, uint16_t node)
{
	struct ask *a, *next;

	TAILQ_FOREACH_SAFE(a, &as->list, entry, next) {
		if (a->node != node)
			continue;
		if (a->show == NULL)
			send_result(a, EHOSTUNREACH,
			    "%s was lost before it had answered",
			    show_name(as->n, node));
		end_query(a);
	}
}

void
show_remote_gone(struct remote_queries *as, uint64_t client)
{
	struct ask *a;

	TAILQ_FOREACH(a, &as->list, entry) {
		if (a->turn.client == client)
			stop_query(a);
	}
}

void
show_remote_check(const struct remote_queries *as)
{
	const struct ask *a;

	TAILQ_FOREACH(a, &as->list, entry) {
		ASSERT(!a->over); /* show_remote.1 */
		ASSERT(count_queries(as, a->node, a->show != NULL, false) <=
		    SHOW_REMOTE_MAX); /* show_remote.2 */
	}
}
