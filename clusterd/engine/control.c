/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Invariants:
 *   K1  a client's number is never given to another client, nor by a later
 *       life of the node, as long as its clock is not set back;
 *   K2  each client reported open is reported closed once, unless the core
 *       itself closed it;
 *   K3  a client that came through the observe socket has RIGHT_OBSERVE and
 *       nothing else, whoever it is;
 *   K4  a client can hold CONTROL_QUEUE_MAX bytes of ours, no more, and all
 *       of them CONTROL_ALL_MAX and what little each has;
 *   K5  who only looks is served after all others, CONTROL_LOOKS requests in
 *       a turn of the loop;
 *   K6  a client in a kept place looks, gives orders, or is a mount;
 *   K7  no client waits for slow readers for ever, and no mount at all: what it
 *       has said goes on with CONTROL_PACE bytes in a second;
 *   K8  no client keeps a right that it had by a group which is not named any more;
 *   K9  a client's batch is sent before any later message, before we close the
 *       client, and before the engine sleeps;
 *   K10 after M_UNLOCK_ONLY no request but M_UNLOCK has an effect, so a program of
 *       any user may inherit the connection.
 *
 *   accepted: a place, or a kept one, or none: refused when it has greeted
 *   any -we close it-> told why, and forgotten once it has read that
 */

#include <sys/socket.h>

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "control_internal.h"
#include "ipc/kernel_spaces.h"
#include "ipc/ipc.h"
#include "ipc/hello.h"
#include "ipc/lock_batch.h"
#include "base/log.h"
#include "ipc/proto.h"
#include "ipc/replies.h"

enum {
	LOGS_PER_SECOND = 5,
	STRIDE = 8,	  /* requests of a small batch that go on together */
	STRIDE_BELOW = 32 /* a larger batch outweighs its round trip */
};

#define TAKEN_US 250000 /* who is full says so often that it takes something */

static void control_send_batch(struct client *);

static int
client_cmp(const struct client *a, const struct client *b)
{
	return a->id < b->id ? -1 : a->id > b->id;
}

RB_GENERATE(client_tree, client, node, client_cmp)

/* A client that is opened in a loop must not fill the log. */
bool
control_may_log(struct control *c)
{
	uint64_t second = clock_boot_us() / 1000000;

	if (second != c->log_second) {
		if (c->unlogged > 0)
			log_warnx("control: %u more lines about clients were "
				  "left out",
			    c->unlogged);
		c->log_second = second;
		c->logged = c->unlogged = 0;
	}
	if (c->logged < LOGS_PER_SECOND) {
		c->logged++;
		return true;
	}
	c->unlogged++;
	return false;
}

static struct client *
control_find(struct control *c, uint64_t id)
{
	struct client key = { .id = id };

	return RB_FIND(client_tree, &c->clients, &key);
}

static void
place_leave(struct client *cl)
{
	struct control *c = cl->control;

	if (cl->place == PLACE_KEPT) {
		TAILQ_REMOVE(&c->kept, cl, odd_entry);
		c->nkept--;
	} else if (cl->place == PLACE_NONE) {
		TAILQ_REMOVE(&c->none, cl, odd_entry);
		c->nnone--;
	}
	if (cl->place != PLACE_NONE)
		c->stats.clients--;
}

static void
place_take(struct client *cl, enum place place)
{
	struct control *c = cl->control;

	cl->place = place;
	if (place == PLACE_KEPT) {
		TAILQ_INSERT_TAIL(&c->kept, cl, odd_entry);
		c->nkept++;
	} else if (place == PLACE_NONE) {
		TAILQ_INSERT_TAIL(&c->none, cl, odd_entry);
		c->nnone++;
	}
	if (place != PLACE_NONE)
		c->stats.clients++;
}

static void
unlist(struct client *cl)
{
	struct control *c = cl->control;

	if (cl->dead)
		TAILQ_REMOVE(&c->dead, cl, dead_entry);
	if (cl->full_changed)
		TAILQ_REMOVE(&c->room, cl, room_entry);
	if (cl->deferred)
		TAILQ_REMOVE(&c->deferred, cl, deferred_entry);
	if (cl->slowed)
		TAILQ_REMOVE(&c->slowed, cl, slow_entry);
	cl->dead = cl->full_changed = cl->deferred = cl->slowed = false;
}

static void
client_free(struct client *cl)
{
	ASSERT(cl->batched == 0); /* K9 */
	wbuf_free(&cl->batch);
	unlist(cl);
	place_leave(cl);
	RB_REMOVE(client_tree, &cl->control->clients, cl);
	holder_close(&cl->holder, ipc_fd(cl->ipc));
	ipc_free(cl->ipc);
	free(cl);
}

/*
 * Marks it for control_reap(); its descriptor stays until then.  why: we close
 * it, and it is to be told so; NULL: it has gone.
 */
static void
control_client_lost(struct client *cl, const char *why)
{
	control_send_batch(cl);
	if (cl->dead)
		return;
	cl->dead = true;
	strlcpy(cl->why, why == NULL ? "" : why, sizeof(cl->why));
	ipc_pause(cl->ipc, true);
	TAILQ_INSERT_TAIL(&cl->control->dead, cl, dead_entry);
}

/*
 * We close it, and it is told why.  It may not read that before long, or never:
 * only some who are told so are waited for.
 */
static void
client_end(struct client *cl, const char *why)
{
	struct control *c = cl->control;
	struct wbuf w;

	control_send_batch(cl);
	ipc_drain(cl->ipc, 0);
	ipc_forget(cl->ipc);
	wbuf_init(&w, 1024);
	wbuf_str(&w, why);
	(void)ipc_send(cl->ipc, M_CLOSED, 0, w.data, w.len, -1);
	wbuf_free(&w);
	if (ipc_queued(cl->ipc) == 0) {
		client_free(cl);
		return;
	}
	unlist(cl);
	place_leave(cl);
	place_take(cl, PLACE_NONE);
	ipc_pause(cl->ipc, true);
	while (c->nnone > CONTROL_NONE_MAX)
		client_free(TAILQ_FIRST(&c->none));
}

/* The core is told by control_reap(). */
static void
control_note_room(struct client *cl, bool full)
{
	cl->full = full;
	cl->told = clock_boot_us();
	if (cl->full_changed)
		return;
	cl->full_changed = true;
	TAILQ_INSERT_TAIL(&cl->control->room, cl, room_entry);
}

/* Some of what waits for a client has gone to it. */
static void
client_took(void *arg)
{
	struct client *cl = arg;
	struct control *c = cl->control;

	if (cl->place == PLACE_NONE) {
		if (ipc_queued(cl->ipc) == 0)
			client_free(cl);
		return;
	}
	if (!cl->full)
		return;
	if (ipc_queued(cl->ipc) <= CONTROL_ROOM_LOW)
		control_note_room(cl, false);
	else if (clock_boot_us() - cl->told > TAKEN_US)
		control_note_room(cl, true);
	control_reap(c);
}

static void
pause_or_read(struct client *cl)
{
	if (!cl->dead && cl->place != PLACE_NONE)
		ipc_pause(cl->ipc,
		    cl->control->held || cl->slowed || cl->awaits ||
			cl->holder.state == HOLDER_ASKED);
}

void
control_hold(struct control *c, bool hold)
{
	struct client *cl;

	if (hold == c->held)
		return;
	c->held = hold;
	RB_FOREACH(cl, client_tree, &c->clients)
		pause_or_read(cl);
}

/*
 * M_AWAIT_CLOSED.  A program that has seen another one exit expects to find its
 * orphans, but our loop may serve the two connections in either order.
 */
static void
await_closed(struct client *cl)
{
	struct control *c = cl->control;
	struct client *other;

	if ((cl->rights & RIGHT_ADMIN) == 0)
		return;
	RB_FOREACH(other, client_tree, &c->clients) {
		if (other->holder.state != HOLDER_TRACKED ||
		    other->place == PLACE_NONE ||
		    holder_open(ipc_fd(other->ipc)))
			continue;
		other->hung_up = cl->awaits = true;
		other->awaits = false;
		pause_or_read(other);
	}
	/* Two closed connections must not wait for each other. */
	cl->awaits = cl->awaits && !cl->hung_up;
	c->awaiting |= cl->awaits;
	pause_or_read(cl);
}

static void
resume_awaiting(struct control *c)
{
	struct client *cl;

	RB_FOREACH(cl, client_tree, &c->clients)
		if (cl->hung_up && cl->place != PLACE_NONE)
			return;
	c->awaiting = false;
	RB_FOREACH(cl, client_tree, &c->clients) {
		cl->awaits = false;
		pause_or_read(cl);
	}
}

/* --- those who write more than others read ---------------------------------- */

static bool
is_to_many(uint32_t type)
{
	return type == M_GROUP_SEND || type == M_EVENT_PUBLISH ||
	    type == M_KV_PUT || type == M_KV_DELETE;
}

/* Whoever may go on does, and the timer is set for the next one. */
static void
pace(void *arg)
{
	struct control *c = arg;
	struct client *cl, *next;
	uint64_t now = clock_boot_us(), first = UINT64_MAX, at;

	TAILQ_FOREACH_SAFE(cl, &c->slowed, slow_entry, next) {
		at = MIN(cl->resume_at, cl->slow_until);
		if (at > now) {
			first = MIN(first, at);
			continue;
		}
		TAILQ_REMOVE(&c->slowed, cl, slow_entry);
		cl->slowed = false;
		pause_or_read(cl);
	}
	if (first != UINT64_MAX)
		loop_timer_set(c->pace, first - now);
}

/*
 * It has said something to many.  What it says next waits in its socket, whatever
 * that is, so that the order of its words stays (K7).
 */
static void
slow_down(struct control *c, uint64_t id, size_t len)
{
	struct client *cl = control_find(c, id);
	uint64_t now = clock_boot_us();

	if (cl == NULL || cl->dead || cl->slowed || cl->place == PLACE_NONE ||
	    cl->slow_until <= now || cl->holder.state == HOLDER_MOUNT)
		return;
	cl->resume_at = now + len * 1000000 / CONTROL_PACE;
	cl->slowed = true;
	TAILQ_INSERT_TAIL(&c->slowed, cl, slow_entry);
	pause_or_read(cl);
	pace(c);
}

void
control_wait(struct control *c, uint64_t client, uint64_t us)
{
	struct client *cl = control_find(c, client);

	if (cl != NULL)
		cl->slow_until = clock_boot_us() + us;
}

static void
malformed(struct client *cl, const char *what)
{
	struct control *c = cl->control;

	c->stats.malformed++;
	if (control_may_log(c))
		log_warnx("client %llu (%s, pid %u, uid %u): closed: %s",
		    (unsigned long long)cl->id, cl->greeted ? cl->program : "?",
		    cl->pid, cl->uid, what);
	control_client_lost(cl, what);
}

static void
send_result(struct client *cl, uint32_t msgid, uint32_t error, const char *text)
{
	struct wbuf w;

	control_send_batch(cl);
	result_put(&w, (int)error, text);
	(void)ipc_send(cl->ipc, M_RESULT, msgid, w.data, w.len, -1);
	wbuf_free(&w);
}

/* There is no place for it, and it hears so as the answer to what it asks. */
static void
refuse(struct client *cl, uint32_t msgid)
{
	send_result(cl, msgid, EUSERS,
	    "clusterd has reached its limit of clients, in total or for this user");
}

/* K6.  What a mount does when it has said that it is one is its own affair. */
static bool
may_ask(struct client *cl, uint32_t type)
{
	switch (type) {
	case M_MOUNT:
		place_leave(cl);
		place_take(cl, PLACE_OWN);
		return true;
	case M_HELLO:
	case M_SHOW:
	case M_COMMAND:
	case M_WATCH_VIEWS:
	case M_AWAIT_CLOSED:
	case M_LS_PURGE:
		/* The one that was quiet for longest goes first. */
		place_leave(cl);
		place_take(cl, PLACE_KEPT);
		return true;
	default:
		return false;
	}
}

/* The first message; the core reads it again and answers it. */
static bool
greeting_ok(struct client *cl, const struct msg *m)
{
	struct hello h;
	size_t i;

	if (m->type != M_HELLO || !hello_get(m->data, m->len, &h))
		return false;
	/* The name is for our log. */
	strlcpy(cl->program, h.program, sizeof(cl->program));
	for (i = 0; cl->program[i] != '\0'; i++)
		if (cl->program[i] < ' ' || cl->program[i] > '~')
			cl->program[i] = '?';
	cl->greeted = true;
	cl->batches = (h.options & HELLO_BATCHES) != 0 &&
	    (cl->rights & RIGHT_USE) != 0 && cl->place != PLACE_NONE;
	if (cl->batches)
		(void)ipc_send(cl->ipc, M_AST_BATCH, 0, NULL, 0, -1);
	return true;
}

static void
give(struct client *cl, const struct msg *m)
{
	struct control *c = cl->control;
	struct event ev = { .type = EV_CLIENT_DATA,
		.client = cl->id,
		.msgtype = m->type,
		.msgid = m->id,
		.data = m->data,
		.len = m->len };

	holder_request(&cl->holder, m);
	c->input(c->arg, &ev);
}

/*
 * A program that sends its next requests when the completions arrive would take
 * turns with us and with the master, and only one would work at a time.  So the
 * results of a small batch leave in parts.
 */
static bool
goes_in_parts(const struct client *cl, struct rbuf requests)
{
	unsigned n = 0;
	struct msg m;

	while (n < STRIDE_BELOW && lock_batch_next(&requests, &m))
		n++;
	return n < STRIDE_BELOW && cl->holder.state != HOLDER_MOUNT;
}

/* Any request may close the client, which frees the message too. */
static void
give_batch(struct client *cl, const struct msg *batch)
{
	struct control *c = cl->control;
	uint64_t id = cl->id;
	struct rbuf r;
	struct msg m;
	unsigned n = 0;
	bool in_parts;

	if (!lock_batch_open(&r, batch)) {
		malformed(cl, "malformed batch of lock requests");
		return;
	}
	if (batch->len == 0)
		send_result(cl, batch->id, 0, "");
	in_parts = goes_in_parts(cl, r);
	while ((cl = control_find(c, id)) != NULL && !cl->dead &&
	    cl->place != PLACE_NONE && lock_batch_next(&r, &m)) {
		give(cl, &m);
		if (in_parts && ++n % STRIDE == 0)
			c->input(c->arg, &(struct event){ .type = EV_FLUSH });
	}
}

/* A client's first request of a turn is often its only one: do not delay it. */
static void
answer_first(struct control *c, uint64_t id)
{
	struct client *cl = control_find(c, id);

	if (cl == NULL || cl->turn == c->turn)
		return;
	cl->turn = c->turn;
	control_send_batch(cl);
}

static void
client_message(void *arg, const struct msg *m)
{
	struct client *cl = arg;
	struct control *c = cl->control;
	uint64_t id = cl->id;

	if (m->fd != -1) {
		close(m->fd);
		malformed(cl, "it sent a descriptor");
	} else if (!cl->greeted && !greeting_ok(cl, m))
		malformed(cl, "its first message is not a greeting");
	else if (cl->place == PLACE_NONE) {
		refuse(cl, m->id);
		client_free(cl);
		return;
	} else if (cl->place == PLACE_KEPT && !may_ask(cl, m->type)) {
		refuse(cl, m->id);
		control_client_lost(cl,
		    "the last connections are reserved for administrators and mounts");
	}
	if (!cl->dead && cl->unlocks_only && m->type != M_UNLOCK) {
		send_result(cl, m->id, EPERM,
		    "this connection only keeps its locks: open another one");
	} else if (!cl->dead && m->type == M_UNLOCK_ONLY) {
		cl->unlocks_only = true;
		send_result(cl, m->id, 0, "");
	} else if (!cl->dead && m->type == M_JOB) {
		if (!holder_take_job(&cl->holder, m))
			malformed(cl, "malformed description of a job");
	} else if (!cl->dead && c->keep != NULL &&
	    (cl->rights & (RIGHT_USE | RIGHT_JOBS)) != 0 &&
	    holder_defer(&cl->holder, m)) {
		ipc_pause(cl->ipc, true);
		c->keep(c->arg, cl->id, ipc_fd(cl->ipc));
	} else if (!cl->dead && m->type == M_AWAIT_CLOSED) {
		await_closed(cl);
	} else if (!cl->dead && m->type == M_LOCK_BATCH &&
	    (cl->batches || cl->holder.state == HOLDER_MOUNT)) {
		give_batch(cl, m);
	} else if (!cl->dead) {
		give(cl, m);
		if (is_to_many(m->type))
			slow_down(c, id, m->len);
		answer_first(c, id);
	}
	control_reap(c);
}

static void
client_gone(void *arg, int error)
{
	struct client *cl = arg;
	struct control *c = cl->control;

	if (error == EBADMSG)
		malformed(cl, "malformed message");
	else
		control_client_lost(cl, NULL);
	control_reap(c);
}

static void
client_looks(void *arg)
{
	struct client *cl = arg;

	cl->deferred = true;
	TAILQ_INSERT_TAIL(&cl->control->deferred, cl, deferred_entry);
}

static const struct ipc_ops client_ops = { .message = client_message,
	.lost = client_gone,
	.sent = client_took };
static const struct ipc_ops observer_ops = { .message = client_message,
	.lost = client_gone,
	.sent = client_took,
	.waits = client_looks };

static bool
has_room(struct control *c, uint32_t uid)
{
	struct client *cl;
	unsigned mine = 0;

	if (uid == 0)
		return c->stats.clients - c->nkept < CONTROL_CLIENTS_MAX;
	if (c->stats.clients >= CONTROL_CLIENTS_MAX - CONTROL_ROOT_KEPT)
		return false;
	RB_FOREACH(cl, client_tree, &c->clients)
		if (cl->uid == uid && cl->place != PLACE_NONE)
			mine++;
	return mine < CONTROL_PER_USER_MAX;
}

/* Whoever has been quiet for longest in a kept place makes room. */
static enum place
find_place(struct control *c, uint32_t uid, bool admin)
{
	struct client *cl;

	if (has_room(c, uid))
		return PLACE_OWN;
	if (!admin)
		return PLACE_NONE;
	if (c->nkept >= CONTROL_KEPT) {
		TAILQ_FOREACH(cl, &c->kept, odd_entry)
			if (!cl->dead)
				break;
		if (cl != NULL)
			control_client_lost(cl,
			    "its reserved connection is needed for another administrator");
	}
	return PLACE_KEPT;
}

void
control_client_new(struct listener *l, int fd)
{
	struct control *c = l->control;
	struct event ev = { .type = EV_CLIENT_OPEN };
	uint32_t gids[GROUPS_MAX + 1];
	struct ucred cred;
	socklen_t len = sizeof(cred);
	struct client *cl;

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &cred, &len) == -1 ||
	    (cl = calloc(1, sizeof(*cl))) == NULL) {
		close(fd);
		return;
	}
	cl->control = c;
	wbuf_init(&cl->batch, MSG_MAX - MSG_HDR_LEN);
	cl->id = ++c->last_id;
	cl->uid = cred.uid;
	cl->pid = (uint32_t)cred.pid;
	cl->rights = control_rights(c, l, fd, &cred);
	cl->ipc = ipc_new(c->loop, fd, CONTROL_QUEUE_MAX,
	    l->kind == SOCKET_OBSERVE ? &observer_ops : &client_ops, cl);
	ipc_guard(cl->ipc, c->guard);
	/* Who does not read answers is not asked for more questions. */
	ipc_throttle(cl->ipc, CONTROL_QUEUE_HIGH);
	ipc_pause(cl->ipc, c->held);
	ipc_count(cl->ipc, &c->queued);
	place_take(cl,
	    find_place(c, cl->uid,
		cl->uid == 0 || (cl->rights & RIGHT_ADMIN) != 0));
	RB_INSERT(client_tree, &c->clients, cl);
	if (cl->place == PLACE_NONE) {
		c->stats.refused++;
		if (control_may_log(c))
			log_warnx("control: uid %u: refused: too many clients",
			    cl->uid);
		while (c->nnone > CONTROL_NONE_MAX)
			client_free(TAILQ_FIRST(&c->none));
		return;
	}
	c->stats.accepted++;
	ev.client = cl->id;
	ev.rights = cl->rights;
	ev.uid = cl->uid;
	ev.pid = cl->pid;
	ev.data = (const uint8_t *)gids;
	ev.len = control_peer_groups(fd, &cred, gids) * sizeof(gids[0]);
	c->input(c->arg, &ev);
	control_reap(c);
}

/* Another turn of the loop; control_flush() may have lost clients. */
static void
soon(void *arg)
{
	control_reap(arg);
}

struct control *
control_new(struct loop *loop, void (*input)(void *, struct event *), void *arg)
{
	struct control *c = calloc(1, sizeof(*c));

	if (c == NULL)
		return NULL;
	c->loop = loop;
	c->input = input;
	c->arg = arg;
	c->admin = c->observer = UINT32_MAX;
	RB_INIT(&c->clients);
	TAILQ_INIT(&c->dead);
	TAILQ_INIT(&c->room);
	TAILQ_INIT(&c->deferred);
	TAILQ_INIT(&c->kept);
	TAILQ_INIT(&c->none);
	TAILQ_INIT(&c->slowed);
	TAILQ_INIT(&c->batching);
	c->soon = loop_timer_new(loop, soon, c);
	c->pace = loop_timer_new(loop, pace, c);
	c->again = loop_timer_new(loop, control_accept_again, c);
	return c;
}

/*
 * Numbers go out as JSON as well, which has 53 bits for them.  Without its last 5 bits
 * an incarnation fits until the year 2109, and leaves 2048 numbers for each
 * millisecond of a life.
 */
void
control_number(struct control *c, uint64_t incarnation)
{
	c->last_id = MAX(c->last_id, incarnation >> 5);
}

void
control_guard(struct control *c, const struct msg_guard *guard)
{
	c->guard = guard;
}

/* K4.  Who has little may have it, whatever others do. */
void
control_close(struct control *c, uint64_t client, const char *why)
{
	struct client *cl = control_find(c, client);

	if (cl == NULL || cl->place == PLACE_NONE)
		return;
	log_debug("client %llu (%s): closed: %s", (unsigned long long)cl->id,
	    cl->program, why);
	cl->closed = cl->holder.state == HOLDER_TRACKED;
	if (cl->closed)
		control_client_lost(cl, why);
	else
		client_end(cl, why);
}

void
control_drop(struct control *c, uint64_t client, const char *why)
{
	struct client *cl = control_find(c, client);

	if (cl == NULL || cl->place == PLACE_NONE)
		return;
	log_warnx("client %llu (%s, pid %u, uid %u): closed: %s",
	    (unsigned long long)cl->id, cl->program, cl->pid, cl->uid, why);
	control_client_lost(cl, why);
}

/* One that was refused is nobody's business but ours. */
static void
report_lost(struct control *c, struct client *cl)
{
	struct event ev = { .type = EV_CLIENT_CLOSE, .client = cl->id };
	bool known = cl->place != PLACE_NONE;

	kspaces_closed(cl->id);
	ev.closed.held = holder_holds(&cl->holder, ipc_fd(cl->ipc));
	ev.closed.unaware = holder_open(ipc_fd(cl->ipc));
	if (cl->closed) {
		/* The parent says when it has let go. */
		ev.type = EV_LET_GO;
		known = !ev.closed.held;
	}
	if (cl->why[0] != '\0')
		client_end(cl, cl->why);
	else
		client_free(cl);
	if (known)
		c->input(c->arg, &ev);
}

void
control_reap(struct control *c)
{
	struct event ev = { .type = EV_CLIENT_ROOM };
	struct client *cl;

	for (;;) {
		if ((cl = TAILQ_FIRST(&c->dead)) != NULL) {
			report_lost(c, cl);
			continue;
		}
		if ((cl = TAILQ_FIRST(&c->room)) == NULL)
			break;
		TAILQ_REMOVE(&c->room, cl, room_entry);
		cl->full_changed = false;
		ev.client = cl->id;
		ev.writable = !cl->full;
		c->input(c->arg, &ev);
	}
}

void
control_mount(struct control *c, uint64_t client)
{
	struct client *cl = control_find(c, client);

	if (cl != NULL && cl->holder.state == HOLDER_NONE)
		cl->holder.state = HOLDER_MOUNT;
}

void
control_answer(struct control *c, uint64_t client, uint32_t msgid,
    const char *text)
{
	struct client *cl = control_find(c, client);

	if (cl != NULL && !cl->dead && cl->place != PLACE_NONE)
		send_result(cl, msgid, 0, text);
}

const struct holder_job *
control_get_job(struct control *c, uint64_t client)
{
	return &control_find(c, client)->holder.job;
}

void
control_keeper(struct control *c, void (*keep)(void *, uint64_t, int))
{
	c->keep = keep;
}

/* As the core says it; the next one asks anew. */
static void
refuse_join(struct client *cl, const char *why)
{
	struct rbuf r;
	struct wbuf w;

	cl->holder.state = HOLDER_NONE;
	rbuf_init(&r, cl->holder.join, cl->holder.joinlen);
	wbuf_init(&w, 512);
	wbuf_u32(&w, rbuf_u32(&r));
	wbuf_u32(&w, ENOSPC);
	wbuf_str(&w, why);
	(void)ipc_send(cl->ipc, M_LS_FAILED, cl->holder.joinid, w.data, w.len,
	    -1);
	wbuf_free(&w);
}

/* The join that waited goes on, or has failed. */
void
control_kept(struct control *c, uint64_t client, struct holder_slot *slot,
    const char *why)
{
	struct client *cl = control_find(c, client);
	struct msg m;

	if (cl == NULL || cl->dead || cl->holder.state != HOLDER_ASKED) {
		if (slot != NULL)
			atomic_store(&slot->used, 0);
		return;
	}
	if (slot != NULL) {
		holder_resume(&cl->holder, slot, &m);
		give(cl, &m);
	} else
		refuse_join(cl, why);
	/* Unless it went with its join. */
	cl = control_find(c, client);
	if (cl != NULL)
		pause_or_read(cl);
	control_reap(c);
}

void
control_turn(struct control *c)
{
	struct client *cl;
	unsigned i;

	if (c->awaiting)
		resume_awaiting(c);
	c->turn++;
	for (i = 0; i < CONTROL_LOOKS; i++) {
		cl = TAILQ_FIRST(&c->deferred);
		if (cl == NULL)
			return;
		TAILQ_REMOVE(&c->deferred, cl, deferred_entry);
		cl->deferred = false;
		ipc_serve(cl->ipc);
	}
	if (!TAILQ_EMPTY(&c->deferred))
		loop_timer_set(c->soon, 0);
}

const struct control_stats *
control_stats(const struct control *c)
{
	return &c->stats;
}

static bool
has_too_much(const struct control *c, const struct client *cl)
{
	return c->queued > CONTROL_ALL_MAX &&
	    ipc_queued(cl->ipc) > CONTROL_QUEUE_HIGH;
}

/* False: the client is lost. */
static bool
send_packet(struct client *cl, const struct msg *m, struct share *rest)
{
	struct control *c = cl->control;
	size_t waits;

	if (!has_too_much(c, cl) &&
	    ipc_send_rest(cl->ipc, m->type, m->id, m->data, m->len, rest) ==
		0) {
		if (!cl->full && ipc_queued(cl->ipc) > CONTROL_ROOM_HIGH)
			control_note_room(cl, true);
		return true;
	}
	waits = ipc_queued(cl->ipc);
	if (waits <= CONTROL_QUEUE_HIGH) {
		control_client_lost(cl, NULL);
		return false;
	}
	c->stats.overflow++;
	control_client_lost(cl, "it did not read its messages");
	if (control_may_log(c))
		log_warnx("client %llu (%s, pid %u, uid %u): closed: %zu kB "
			  "wait to be read, and the client does not read",
		    (unsigned long long)cl->id, cl->program, cl->pid, cl->uid,
		    waits / 1024);
	return false;
}

static void
control_send_batch(struct client *cl)
{
	struct msg m = { .type = M_AST_BATCH,
		.data = cl->batch.data,
		.len = cl->batch.len };
	struct rbuf r;

	if (cl->batched == 0)
		return;
	cl->batched = 0;
	TAILQ_REMOVE(&cl->control->batching, cl, batch_entry);
	if (cl->batch.err) {
		control_client_lost(cl, "clusterd is out of memory");
	} else if (send_packet(cl, &m, NULL)) {
		rbuf_init(&r, m.data, m.len);
		while (lock_batch_next(&r, &m)) /* holder.2 */
			holder_reply(&cl->holder, m.type, m.data, m.len);
	}
	wbuf_reset(&cl->batch);
}

void
control_send(struct control *c, const struct action *act)
{
	struct client *cl = control_find(c, act->client);
	struct msg m = { .type = act->msgtype,
		.id = act->msgid,
		.data = act->data,
		.len = act->len };

	if (cl == NULL || cl->dead || cl->place == PLACE_NONE)
		return;
	if (cl->batches && lock_batch_takes(M_AST_BATCH, m.type) &&
	    act->rest == NULL) {
		lock_batch_put(&cl->batch, m.type, m.data, m.len);
		if (++cl->batched == 1)
			TAILQ_INSERT_TAIL(&c->batching, cl, batch_entry);
		else if (cl->batched == LOCK_BATCH_MAX)
			control_send_batch(cl);
		return;
	}
	control_send_batch(cl);
	if (!cl->dead && send_packet(cl, &m, act->rest))
		holder_reply(&cl->holder, m.type, m.data, m.len);
}

void
control_flush(struct control *c)
{
	while (!TAILQ_EMPTY(&c->batching))
		control_send_batch(TAILQ_FIRST(&c->batching));
	if (!TAILQ_EMPTY(&c->dead) || !TAILQ_EMPTY(&c->room))
		loop_timer_set(c->soon, 0);
}
