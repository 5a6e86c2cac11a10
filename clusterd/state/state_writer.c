/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A new engine's channel replaces the old one, whose pending requests are
 * dropped.  The state writer is unprivileged, so the parent starts the history
 * process, and passes its channel in M_PAST.
 */

#include <sys/random.h>

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "history.h"
#include "privsep/clusterd.h"
#include "state_writer.h"
#include "base/log.h"
#include "ipc/proto.h"
#include "process/sandbox.h"
#include "process/supervise.h"
#include "core/common/event.h"
#include "privsep/words.h"

#define RETRY_US UINT64_C(1000000)
#define LAST_MS	 400

struct state_writer {
	struct store *store;
	const struct proc_opts *opts;
	struct supervised state, history;
	struct msgchan chan; /* to the state writer; blocking */
	bool connected;
};

/* The state writer. */

static struct {
	struct loop *loop;
	struct store *store;
	struct ipc *parent, *engine;
	struct ipc *past; /* the history process, or NULL */
	struct loop_timer *again;
	bool fails; /* the failure was logged */
	bool over;  /* the engine has exited */
	size_t len;
	uint8_t blob[STORE_BLOB_MAX];
} self;

static void
warn_once(void)
{
	if (!self.fails)
		log_warn("%s: cannot write state, retrying; check free space "
			 "and permissions",
		    self.store->path);
	self.fails = true;
}

static void
write_state(void *arg)
{
	if (store_write(self.store, self.store->incarnation, self.blob,
		self.len) == -1) {
		warn_once();
		loop_timer_set(self.again, RETRY_US);
		return;
	}
	if (self.fails)
		log_info("%s: state written again", self.store->path);
	self.fails = false;
	if (ipc_send(self.engine, M_STORED, 0, NULL, 0, -1) == -1)
		log_warn("engine");
}

static void
engine_gone(void *arg, int error)
{
	loop_timer_stop(self.again);
	ipc_free(self.engine);
	self.engine = NULL;
}

/*
 * Without a history process the history is empty.  Events may fill only half of
 * the queue, so that fences fit.
 */
static void
pass_to_history(const struct msg *m)
{
	if (m->len == 0 && self.past == NULL)
		(void)ipc_send(self.engine, M_PAST, m->id, NULL, 0, -1);
	if (self.past == NULL || m->len > HISTORY_FILE_ENTRY ||
	    (m->id == PAST_EVENT && m->len > 0 &&
		ipc_queued(self.past) > ENGINE_QUEUE / 2))
		return;
	(void)ipc_send(self.past, M_PAST, m->id, m->data, m->len, -1);
}

static void
history_message(void *arg, const struct msg *m)
{
	if (m->fd == -1 && m->type == M_PAST && self.engine != NULL)
		(void)ipc_send(self.engine, M_PAST, m->id, m->data, m->len, -1);
}

static void
history_gone(void *arg, int error)
{
	unsigned i;

	ipc_free(self.past);
	self.past = NULL;
	/* The engine may be waiting for the end of the history. */
	for (i = 0; i < PAST_OF && self.engine != NULL; i++)
		(void)ipc_send(self.engine, M_PAST, i, NULL, 0, -1);
}

static const struct ipc_ops history_ops = { .message = history_message,
	.lost = history_gone };

static void
engine_message(void *arg, const struct msg *m)
{
	const uint8_t *blob = NULL;

	if (m->fd == -1 && m->type == M_PAST) {
		pass_to_history(m);
		return;
	}
	/* An engine that has exited made no promise based on this state. */
	if (self.over && m->fd == -1)
		return;
	if (m->fd != -1)
		close(m->fd);
	else if (m->type == M_STORE)
		blob = words_store(m, &self.len, sizeof(self.blob));
	if (blob == NULL) {
		log_warnx("engine: malformed state");
		engine_gone(NULL, 0);
		return;
	}
	memcpy(self.blob, blob, self.len);
	write_state(NULL);
}

static const struct ipc_ops engine_ops = { .message = engine_message,
	.lost = engine_gone };

/* Passes on the engine's last events, which explain its exit. */
static void
drain_engine(void)
{
	self.over = true;
	if (self.engine != NULL)
		ipc_finish(self.engine);
	self.over = false;
	engine_gone(NULL, 0);
}

/* Returns 0 if the incarnation could not be stored. */
static uint64_t
next_incarnation(uint64_t outlived)
{
	struct store *s = self.store;
	uint64_t next;
	uint16_t low;

	store_outlived(s, outlived);
	if (getrandom(&low, sizeof(low), 0) != sizeof(low))
		return 0;
	next = store_next(s, clock_wall_us() / 1000, low);
	if (store_write(s, next, s->blob, s->len) == 0) {
		self.fails = false;
		return next;
	}
	warn_once();
	return 0;
}

static void
parent_message(void *arg, const struct msg *m)
{
	struct rbuf r;
	struct wbuf w;

	if (m->type == M_PAST && m->fd != -1) {
		if (self.past != NULL)
			history_gone(NULL, 0);
		self.past =
		    ipc_new(self.loop, m->fd, ENGINE_QUEUE, &history_ops, NULL);
		return;
	}
	rbuf_init(&r, m->data, m->len);
	if (m->type != M_NEXT_LIFE || m->fd == -1)
		fatalx("parent: unexpected message %u", m->type);
	drain_engine();
	self.engine =
	    ipc_new(self.loop, m->fd, ENGINE_QUEUE, &engine_ops, NULL);
	wbuf_init(&w, MSG_MAX);
	wbuf_u64(&w, next_incarnation(rbuf_u64(&r)));
	wbuf_blob(&w, self.store->blob, self.store->len);
	if (ipc_send(self.parent, M_LIFE, 0, w.data, w.len, -1) == -1)
		fatal("parent");
	wbuf_free(&w);
}

static void
parent_gone(void *arg, int error)
{
	drain_engine();
	if (self.past != NULL) {
		ipc_drain(self.past, LAST_MS / 4);
		ipc_last(ipc_fd(self.past), LAST_MS / 4);
	}
	_exit(0);
}

static const struct ipc_ops parent_ops = { .message = parent_message,
	.lost = parent_gone };

static void
run_writer(const void *arg, int fd)
{
	const struct state_writer *k = arg;
	struct loop *loop = child_forked("state", fd, k->store->fd);

	self.loop = loop;
	self.store = k->store;
	self.store->fd = PROC_MORE;
	proc_prompt();
	proc_confine(k->opts);
	proc_die_with_parent();
	/* A previous state writer may have changed the file. */
	if (store_read(self.store) == -1)
		fatal("%s", self.store->path);
	self.again = loop_timer_new(loop, write_state, NULL);
	self.parent = ipc_new(loop, PROC_FD, ENGINE_QUEUE, &parent_ops, NULL);
	if (sandbox_store() == -1)
		fatal("state: sandbox");
	loop_run(loop, NULL, NULL);
	fatalx("the loop ended");
}

/* The parent's side. */

static void
history_start(void *arg)
{
	struct state_writer *k = arg;
	pid_t pid;
	int fd = history_file_start(k->store->path, k->opts, &pid);

	k->history.started = clock_boot_us();
	if (supervise_adopt(&k->history, pid, -1))
		(void)msg_send(&k->chan, M_PAST, 0, NULL, 0, fd);
	else
		supervise_restart(&k->history);
}

/* It exits with 0 after the state writer: start_writer() replaces both. */
static void
history_exited(void *arg, const char *how)
{
	struct state_writer *k = arg;

	if (k->history.status == 0)
		return;
	log_warnx("history: %s; fences and events are not recorded until it "
		  "has been restarted",
	    how);
	supervise_restart(&k->history);
}

/* The engine exits too; the next incarnation restarts the process. */
static void
state_exited(void *arg, const char *how)
{
}

static const struct supervise_row state_row = { .name = "state",
	.exited = state_exited };
static const struct supervise_row history_row = { .name = "history",
	.start = history_start,
	.exited = history_exited };

static bool
start_writer(struct state_writer *k)
{
	pid_t pid;
	int fd;

	if (k->connected)
		msgchan_close(&k->chan);
	supervise_kill_wait(&k->state);
	supervise_kill_wait(&k->history);
	loop_timer_stop(k->history.timer);
	pid = proc_fork(&fd, run_writer, k);
	k->connected = pid != -1;
	if (pid == -1)
		return false;
	supervise_adopt(&k->state, pid, -1);
	msgchan_init(&k->chan, fd, ENGINE_QUEUE);
	history_start(k);
	return true;
}

struct state_writer *
state_writer_new(struct loop *loop, struct store *store,
    const struct proc_opts *opts)
{
	struct state_writer *k = calloc(1, sizeof(*k));

	if (k == NULL)
		fatal("the durable state");
	k->store = store;
	k->opts = opts;
	supervise_init(&k->state, loop, &state_row, k);
	supervise_init(&k->history, loop, &history_row, k);
	if (!start_writer(k))
		fatal("the durable state");
	return k;
}

void
state_writer_free(struct state_writer *k)
{
	if (k == NULL)
		return;
	ipc_last(k->chan.fd, LAST_MS);
	msgchan_close(&k->chan);
	supervise_free(&k->state);
	supervise_free(&k->history);
	free(k);
}

/* False if the state writer has exited. */
static bool
request_incarnation(struct state_writer *k, struct msg *m, int *engine)
{
	struct pollfd pfd = { .fd = k->chan.fd, .events = POLLIN };
	int pair[2], rc;
	struct wbuf w;

	if (proc_pair(pair) == -1)
		return false;
	wbuf_init(&w, 16);
	wbuf_u64(&w, k->store->outlived);
	rc = msg_send(&k->chan, M_NEXT_LIFE, 0, w.data, w.len, pair[1]);
	wbuf_free(&w);
	while (rc == 0) {
		(void)poll(&pfd, 1, -1);
		rc = msg_recv(&k->chan, m);
		if (rc == 1) {
			*engine = pair[0];
			return true;
		}
		if (rc == -1 && errno == EAGAIN)
			rc = 0;
		else
			break;
	}
	close(pair[0]);
	return false;
}

int
state_writer_incarnate(struct state_writer *k, uint64_t *incarnation,
    int *engine)
{
	struct store *s = k->store;
	const uint8_t *blob;
	struct rbuf r;
	struct msg m;

	if (!request_incarnation(k, &m, engine) &&
	    (!start_writer(k) || !request_incarnation(k, &m, engine))) {
		log_warn("the durable state: its process does not answer");
		return -1;
	}
	rbuf_init(&r, m.data, m.len);
	*incarnation = rbuf_u64(&r);
	blob = rbuf_blob(&r, &s->len, STORE_BLOB_MAX);
	ASSERT(rbuf_done(&r));
	if (*incarnation == 0) {
		close(*engine);
		return -1;
	}
	memcpy(s->blob, blob, s->len);
	s->incarnation = *incarnation;
	return 0;
}
