/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The file is a preallocated ring.  A slot has magic (4 bytes), version u32,
 * seq u64, entry (u32 length and bytes), and a BLAKE2b-128 over those.  An
 * entry is in slot seq modulo the number of slots, so a torn write loses only
 * that entry and the oldest one.
 */

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <unistd.h>

#include "history.h"
#include "base/buf.h"
#include "process/child.h"
#include "base/file.h"
#include "ipc/ipc.h"
#include "base/log.h"
#include "process/proc.h"
#include "ipc/proto.h"
#include "process/sandbox.h"
#include "core/common/event.h"

enum {
	FORMAT = 1,
	SUM = 16,
	QUEUE = 1024 * 1024,
	/* Batches syncs: events come in bursts, when votes need the disk. */
	SYNC_US = 500000
};

static const struct {
	const char *file, *what;
	unsigned slots;
} kinds[PAST_OF] = {
	[PAST_FENCE] = { "fences", "the history of fences", 500 },
	[PAST_EVENT] = { "events", "the events of this node",
	    HISTORY_FILE_SLOTS },
	[PAST_REMOVED] = { "removed", "the record of removed nodes", 128 },
};

static const uint8_t magic[4] = { 'c', 'l', 'f', '\n' };

struct slot {
	uint64_t seq; /* 0: no entry */
	size_t len;
	uint8_t entry[HISTORY_FILE_ENTRY];
};

int
history_file_open(struct history_file *a, const char *state, unsigned of)
{
	const char *slash = strrchr(state, '/');
	int dir = slash == NULL ? 0 : (int)(slash - state + 1), error, n;

	memset(a, 0, sizeof(*a));
	a->slots = kinds[of].slots;
	n = snprintf(a->path, sizeof(a->path), "%.*s%s", dir, state,
	    kinds[of].file);
	if (n < 0 || (size_t)n >= sizeof(a->path)) {
		a->fd = -1;
		errno = ENAMETOOLONG;
		return -1;
	}
	a->fd = open(a->path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (a->fd == -1)
		return -1;
	error = posix_fallocate(a->fd, 0, (off_t)a->slots * HISTORY_FILE_SLOT);
	if (error == 0)
		return 0;
	history_file_close(a);
	errno = error;
	return -1;
}

void
history_file_close(struct history_file *a)
{
	if (a->fd != -1)
		close(a->fd);
	a->fd = -1;
}

static bool
is_blank(const uint8_t *p, size_t len)
{
	size_t i;

	for (i = 0; i < len; i++)
		if (p[i] != 0)
			return false;
	return true;
}

/* False if the slot is damaged, or of a later version. */
static bool
decode_slot(const uint8_t *p, size_t len, struct slot *s)
{
	uint8_t m[sizeof(magic)], sum[SUM], want[SUM];
	const uint8_t *entry;
	struct rbuf r;

	s->seq = 0;
	if (is_blank(p, len))
		return true;
	rbuf_init(&r, p, len);
	rbuf_bytes(&r, m, sizeof(m));
	if (memcmp(m, magic, sizeof(m)) != 0 || rbuf_u32(&r) != FORMAT)
		return false;
	s->seq = rbuf_u64(&r);
	entry = rbuf_blob(&r, &s->len, HISTORY_FILE_ENTRY);
	if (!r.err)
		crypto_generichash(sum, SUM, p, r.off, NULL, 0);
	rbuf_bytes(&r, want, SUM);
	if (r.err || s->seq == 0 || memcmp(sum, want, SUM) != 0) {
		s->seq = 0;
		return false;
	}
	memcpy(s->entry, entry, s->len);
	return true;
}

static int
by_age(const void *a, const void *b)
{
	const struct slot *x = a, *y = b;

	return x->seq < y->seq ? -1 : x->seq > y->seq;
}

unsigned
history_file_read(struct history_file *a,
    void (*fn)(void *, const void *, size_t), void *arg)
{
	struct slot *slots = calloc(a->slots, sizeof(*slots));
	uint8_t raw[HISTORY_FILE_SLOT];
	unsigned i, damaged = 0;
	ssize_t n;

	if (slots == NULL)
		return 0;
	for (i = 0; i < a->slots; i++) {
		n = pread(a->fd, raw, sizeof(raw),
		    (off_t)i * HISTORY_FILE_SLOT);
		if (n != sizeof(raw) ||
		    !decode_slot(raw, sizeof(raw), &slots[i]))
			damaged++;
		a->seq = MAX(a->seq, slots[i].seq);
	}
	qsort(slots, a->slots, sizeof(*slots), by_age);
	for (i = 0; i < a->slots; i++)
		if (slots[i].seq != 0)
			fn(arg, slots[i].entry, slots[i].len);
	free(slots);
	return damaged;
}

int
history_file_add(struct history_file *a, const void *entry, size_t len)
{
	uint64_t seq = a->seq + 1;
	uint8_t sum[SUM], rest[HISTORY_FILE_SLOT] = { 0 };
	struct wbuf w;
	int rc;

	if (len > HISTORY_FILE_ENTRY) {
		errno = EMSGSIZE;
		return -1;
	}
	wbuf_init(&w, HISTORY_FILE_SLOT);
	wbuf_bytes(&w, magic, sizeof(magic));
	wbuf_u32(&w, FORMAT);
	wbuf_u64(&w, seq);
	wbuf_blob(&w, entry, len);
	crypto_generichash(sum, SUM, w.data, w.len, NULL, 0);
	wbuf_bytes(&w, sum, SUM);
	wbuf_bytes(&w, rest, HISTORY_FILE_SLOT - w.len);
	ASSERT(!w.err);
	rc = file_write_all(a->fd, w.data, w.len,
	    (off_t)(seq % a->slots) * HISTORY_FILE_SLOT);
	wbuf_free(&w);
	if (rc == 0)
		a->seq = seq;
	return rc;
}

int
history_file_sync(struct history_file *a)
{
	return fdatasync(a->fd);
}

/* The history process. */

static struct {
	struct history_file a[PAST_OF];
	struct ipc *state_writer;
	struct loop_timer *sync; /* of the events */
	bool unsynced;
} self;

static void
send_entry(unsigned of, const void *entry, size_t len)
{
	if (ipc_send(self.state_writer, M_PAST, of, entry, len, -1) == -1)
		log_warn("%s", kinds[of].what);
}

static void
replay_entry(void *arg, const void *entry, size_t len)
{
	send_entry(*(const unsigned *)arg, entry, len);
}

static void
ignore_entry(void *arg, const void *entry, size_t len)
{
}

static void
note_write(unsigned of, int rc)
{
	struct history_file *a = &self.a[of];

	if (rc == -1 && !a->fails)
		log_warn("%s: cannot write %s; check the disk", a->path,
		    kinds[of].what);
	a->fails = rc == -1;
}

static void
sync_events(void *arg)
{
	self.unsynced = false;
	note_write(PAST_EVENT, history_file_sync(&self.a[PAST_EVENT]));
}

static void
add_entry(unsigned of, const struct msg *m)
{
	struct history_file *a = &self.a[of];
	int rc = history_file_add(a, m->data, m->len);

	if (of != PAST_EVENT && rc == 0)
		rc = history_file_sync(a);
	if (of == PAST_EVENT && !self.unsynced) {
		self.unsynced = true;
		loop_timer_set(self.sync, SYNC_US);
	}
	note_write(of, rc);
}

static void
on_writer_message(void *arg, const struct msg *m)
{
	unsigned damaged, of = m->id;

	if (m->fd != -1 || m->type != M_PAST || of >= PAST_OF)
		fatalx("history: unexpected message %u", m->type);
	if (m->len > 0 && self.a[of].fd != -1)
		add_entry(of, m);
	if (m->len > 0)
		return;
	damaged = self.a[of].fd == -1 ?
	    0 :
	    history_file_read(&self.a[of], replay_entry, &of);
	if (damaged > 0)
		log_warnx("%s: %u damaged entries are left out",
		    self.a[of].path, damaged);
	send_entry(of, NULL, 0);
}

static void
on_writer_lost(void *arg, int error)
{
	_exit(0);
}

static const struct ipc_ops ops = { .message = on_writer_message,
	.lost = on_writer_lost };

struct task {
	const char *state;
	const struct proc_opts *opts;
};

static void
run_history(const void *arg, int fd)
{
	const struct task *t = arg;
	struct loop *loop = child_forked("history", fd, -1);
	unsigned i;

	for (i = 0; i < PAST_OF; i++) {
		if (history_file_open(&self.a[i], t->state, i) == -1)
			log_warn(
			    "%s: %s cannot be recorded until clusterd starts "
			    "again; check the disk",
			    self.a[i].path, kinds[i].what);
		/* Finds the last sequence number. */
		else
			(void)history_file_read(&self.a[i], ignore_entry, NULL);
	}
	self.sync = loop_timer_new(loop, sync_events, NULL);
	self.state_writer = ipc_new(loop, PROC_FD, QUEUE, &ops, NULL);
	proc_confine(t->opts);
	proc_die_with_parent();
	if (sandbox_store() == -1)
		fatal("history: sandbox");
	loop_run(loop, NULL, NULL);
	fatalx("the loop ended");
}

int
history_file_start(const char *state, const struct proc_opts *opts, pid_t *pid)
{
	const struct task t = { state, opts };
	int fd;

	*pid = proc_fork(&fd, run_history, &t);
	return *pid == -1 ? -1 : fd;
}
