/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The blocks of the quorum device on a disk (qdisk_format.c).  A request opens
 * the disk, writes our block if there is one to write, and reads all of the
 * disk.  What must hold is in qdevice.h:
 *
 *  Q1	the header is read before each write; and each block names the device
 *	that it is for, so a write that loses a race with `clusterd -q replace`
 *	is none (F2 of qdisk_format.c);
 *  Q2	O_DIRECT and O_DSYNC: no write is reported before the disk has it, and
 *	no read is answered by this machine's memory;
 *  Q3	each block has a checksum;
 *  Q4	a write that hangs in the kernel holds the lock on the first place of its
 *	node, also after the process was killed, so the process that follows
 *	writes nothing before it.  One that failed and comes late lands where
 *	nothing that counts is (qdisk_place.h).
 *
 * A read and a write of one block on two machines may meet: then half of it is
 * new.  So a damaged block is read again, some times, before it is believed.
 */

#include <sys/mman.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "ipc/writes.h"
#include "qdisk.h"
#include "qdisk_format.h"

enum {
	REREADS = 4,
	REREAD_MS = 5
};

struct qdisk {
	const struct conf *conf;
	struct qdisk_notes *notes;
	struct disk_io *disk_io;
	struct loop_timer *timer;
	const char *path, *cluster;
	uint16_t self;
	qdevice_done *done;
	void *arg;
	bool cached; /* as was said */
	/* The request that is under way. */
	bool busy;
	uint32_t req;
	uint64_t began, timeout_us;
	size_t len; /* 0: nothing is written */
	uint8_t data[QDISK_UUID + QDISK_BODY_MAX];
	bool ok;
	struct qdisk_header header;
	char why[CONF_PATH_LEN + 192];
	uint8_t *disk; /* QDISK_SIZE bytes, as they were read */
};

static bool no(struct qdisk *, const char *, ...) PRINTF_LIKE(2, 3);

/* Keeps the reason; false, for the caller to return. */
static bool
no(struct qdisk *q, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(q->why, sizeof(q->why), fmt, ap);
	va_end(ap);
	return false;
}

static void
finish(struct qdisk *q, bool ok, const void *data, size_t len)
{
	q->busy = false;
	loop_timer_stop(q->timer);
	q->done(q->arg, q->req, ok, data, len);
}

static void
fail(struct qdisk *q)
{
	finish(q, false, q->why, strlen(q->why));
}

static uint8_t *
block_at(struct qdisk *q, uint16_t place)
{
	return q->disk + (size_t)place * QDISK_BLOCK;
}

/* From that block on, into its place. */
static bool
read_blocks(struct qdisk *q, int fd, uint16_t first, size_t n)
{
	size_t off = (size_t)first * QDISK_BLOCK, end = off + n * QDISK_BLOCK;
	ssize_t got;

	while (off < end) {
		got = pread(fd, q->disk + off, end - off, (off_t)off);
		if (got == -1 && errno == EINTR)
			continue;
		if (got == -1)
			return no(q, "%s: read: %s: %s", q->path,
			    strerror(errno), qdisk_remedy(errno));
		if (got == 0 && off == 0)
			return no(q, "%s ends after 0 KiB: it is gone: %s",
			    q->path, qdisk_remedy(ENODEV));
		if (got == 0)
			return no(q, "%s ends after %zu KiB, of %d", q->path,
			    off / 1024, QDISK_SIZE / 1024);
		off += (size_t)got;
	}
	return true;
}

/* Q4.  The lock goes with the descriptor, and with the write that it waits for. */
static bool
lock_own(struct qdisk *q, int fd)
{
	struct flock l = { .l_type = F_WRLCK,
		.l_whence = SEEK_SET,
		.l_start = (off_t)q->self * QDISK_BLOCK,
		.l_len = QDISK_BLOCK };

	if (fcntl(fd, F_OFD_SETLK, &l) == 0)
		return true;
	if (errno == EAGAIN || errno == EACCES)
		return no(q,
		    "%s: an earlier write of this node has not "
		    "finished",
		    q->path);
	return no(q, "%s: lock: %s", q->path, strerror(errno));
}

/* Q1 */
static bool
right_device(struct qdisk *q, int fd)
{
	char is[QDISK_UUID_TEXT], was[QDISK_UUID_TEXT];
	struct qdisk_header h;

	if (!read_blocks(q, fd, 0, 1) ||
	    !qdisk_ours(&h, q->disk, q->cluster, q->path, q->why,
		sizeof(q->why)))
		return false;
	if (memcmp(h.uuid, q->data, sizeof(h.uuid)) == 0)
		return true;
	qdisk_uuid_text(h.uuid, is, sizeof(is));
	qdisk_uuid_text(q->data, was, sizeof(was));
	return no(q, "%s was reinitialised: it is %s, no longer %s", q->path,
	    is, was);
}

/* Of a clock that nobody sets: L1 counts on the hour. */
static uint64_t
seconds(void)
{
	return clock_boot_us() / 1000000;
}

static void
ended(struct qdisk *q, unsigned n, int error)
{
	enum qdisk_end end = error == 0 ? QDISK_DONE :
	    write_is_over(error)	? QDISK_REFUSED :
					  QDISK_FAILED;

	qdisk_ends(q->notes, n, end, seconds(), QDISK_LATE_S);
}

static bool
write_place(struct qdisk *q, int fd, unsigned n, uint64_t seq)
{
	uint16_t place = qdisk_place(q->conf, q->self, n);
	struct qdisk_block b;
	ssize_t put;
	int error;

	ASSERT(place != 0); /* the header is there */
	memset(&b, 0, sizeof(b));
	b.node = q->self;
	b.seq = seq;
	b.len = q->len - QDISK_UUID;
	memcpy(b.body, q->data + QDISK_UUID, b.len);
	qdisk_put_block(&b, q->data, block_at(q, place));
	qdisk_notes_write(q->notes, n, seq);
	(void)msync(q->notes, sizeof(*q->notes), MS_SYNC);
	qdisk_begins(q->notes, n, seq);
	do
		put = pwrite(fd, block_at(q, place), QDISK_BLOCK,
		    (off_t)place * QDISK_BLOCK);
	while (put == -1 && errno == EINTR);
	error = put == QDISK_BLOCK ? 0 : put == -1 ? errno : EIO;
	ended(q, n, error);
	if (error == 0)
		return true;
	if (put == -1)
		return no(q, "%s: write: %s: %s", q->path, strerror(error),
		    qdisk_remedy(error));
	return no(q, "%s: only %zd bytes of a block were written", q->path,
	    put);
}

static bool
read_own(struct qdisk *q, int fd)
{
	uint16_t place;
	unsigned i;

	for (i = 0; i < QDISK_PLACES; i++) {
		place = qdisk_place(q->conf, q->self, i);
		if (place != 0 && !read_blocks(q, fd, place, 1))
			return false;
	}
	return true;
}

static bool
write_own(struct qdisk *q, int fd)
{
	struct qdisk_own own;
	struct qdisk_plan p;
	unsigned i;

	if (!lock_own(q, fd) || !right_device(q, fd) || !read_own(q, fd))
		return false;
	qdisk_look(q->conf, q->self, q->data, q->disk, &own);
	qdisk_plan(q->notes, &own, seconds(), QDISK_LATE_S, &p);
	if (p.n == 0 && p.free_at == UINT64_MAX)
		return no(q,
		    "%s: the place of node %u holds a block of another node, from before node %u was added: reinitialise the disk with clusterd -q replace",
		    q->path, q->self, q->self);
	if (p.n == 0)
		return no(q,
		    "%s: writes of this node failed and may still arrive in "
		    "each of its places; the next place is free in %llu "
		    "minutes",
		    q->path,
		    (unsigned long long)(p.free_at - seconds() + 59) / 60);
	for (i = 0; i < p.n; i++)
		if (!write_place(q, fd, p.place[i], p.seq))
			return false;
	return true;
}

/* Blocks that were written while they were read are whole a moment later. */
static bool
read_again(struct qdisk *q, int fd, const uint8_t *uuid)
{
	struct qdisk_block b;
	unsigned tries;
	uint16_t i;

	for (i = 1; i <= QDISK_BLOCKS; i++) {
		for (tries = 0; tries < REREADS; tries++) {
			if (qdisk_get_block(&b, i, uuid, block_at(q, i)) !=
			    QDISK_DAMAGED)
				break;
			(void)poll(NULL, 0, REREAD_MS);
			if (!read_blocks(q, fd, i, 1))
				return false;
		}
	}
	return true;
}

static bool
in_time(struct qdisk *q)
{
	uint64_t took = clock_boot_us() - q->began;

	if (took <= q->timeout_us)
		return true;
	return no(q, "%s took %llu ms, over %llu ms", q->path,
	    (unsigned long long)(took / 1000),
	    (unsigned long long)(q->timeout_us / 1000));
}

/* On the thread of the disk; the process touches nothing of this meanwhile. */
static void
work(void *arg, int fd)
{
	struct qdisk *q = arg;

	q->ok = (q->len == 0 || write_own(q, fd)) &&
	    read_blocks(q, fd, 0, QDISK_BLOCKS + 1) &&
	    qdisk_ours(&q->header, q->disk, q->cluster, q->path, q->why,
		sizeof(q->why)) &&
	    read_again(q, fd, q->header.uuid) && in_time(q);
}

static void
answer(struct qdisk *q)
{
	struct wbuf w;

	wbuf_init(&w, QDISK_ANSWER_MAX);
	qdisk_answer(q->conf, q->header.uuid, q->disk, &w);
	if (w.err) {
		(void)no(q, "no memory for the blocks of %s", q->path);
		fail(q);
	} else
		finish(q, true, w.data, w.len);
	wbuf_free(&w);
}

static void
worked(void *arg, const char *why, bool cached)
{
	struct qdisk *q = arg;

	if (cached && !q->cached) {
		q->cached = true;
		log_warnx("quorum device: %s is read through a cache, because "
			  "its file system has no O_DIRECT: other machines may "
			  "see other data",
		    q->path);
	}
	if (why[0] != '\0')
		(void)strlcpy(q->why, why, sizeof(q->why));
	if (why[0] != '\0' || !q->ok)
		fail(q);
	else
		answer(q);
}

static void
too_late(void *arg)
{
	struct qdisk *q = arg;

	/* A write that has begun is waited for (Q4). */
	if (disk_io_state(q->disk_io) != DISK_OPENING)
		return;
	disk_io_cancel(q->disk_io);
	(void)no(q, "%s was not opened within %llu ms", q->path,
	    (unsigned long long)(q->timeout_us / 1000));
	fail(q);
}

static void
request(void *store, uint32_t req, const void *data, size_t len,
    uint64_t timeout_us)
{
	struct qdisk *q = store;

	ASSERT(!q->busy && len <= sizeof(q->data) &&
	    (len == 0 || len > QDISK_UUID));
	q->busy = true;
	q->req = req;
	q->began = clock_boot_us();
	q->timeout_us = timeout_us;
	q->len = len;
	if (len > 0)
		memcpy(q->data, data, len);
	if (disk_io_state(q->disk_io) != DISK_IDLE) {
		(void)no(q, "%s is still being opened", q->path);
		fail(q);
		return;
	}
	/* Also at reads: a node that coordinates no view never writes. */
	qdisk_expire(q->notes, seconds(), QDISK_LATE_S);
	disk_io_begin(q->disk_io, len > 0, work, worked, q);
	loop_timer_set(q->timer, timeout_us);
}

static void
close_store(void *store)
{
	struct qdisk *q = store;

	disk_io_free(q->disk_io);
	loop_timer_free(q->timer);
	munmap(q->notes, sizeof(*q->notes));
	free(q->disk);
	free(q);
}

/* The process that maps them does not see /proc.  0 or an error. */
static int
set_boot(int fd)
{
	const ssize_t len = sizeof(struct qdisk_notes);
	struct qdisk_notes n;
	char boot[BOOT_LEN];
	bool valid;

	if (pread(fd, &n, sizeof(n), 0) != len)
		return EIO;
	(void)read_boot_id(boot);
	valid = qdisk_notes_take(&n);
	if (!qdisk_notes_boot(&n, boot) && valid)
		return 0;
	return pwrite(fd, &n, sizeof(n), 0) == len ? 0 : EIO;
}

int
qdisk_notes_open(const char *dir)
{
	char path[CONF_PATH_LEN + 16];
	int fd, error;

	snprintf(path, sizeof(path), "%s/quorum-disk", dir);
	fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
	if (fd == -1)
		return -1;
	error = posix_fallocate(fd, 0, sizeof(struct qdisk_notes));
	if (error == 0)
		error = set_boot(fd);
	if (error == 0)
		return fd;
	close(fd);
	errno = error;
	return -1;
}

/*
 * Without their file they last as long as this process.  Some file systems share
 * no memory that is written to, as 9p does not.
 */
static struct qdisk_notes *
map_notes(int fd)
{
	struct qdisk_notes *n = MAP_FAILED;

	if (fd != -1) {
		n = mmap(NULL, sizeof(*n), PROT_READ | PROT_WRITE, MAP_SHARED,
		    fd, 0);
		if (n == MAP_FAILED)
			log_warn("quorum disk: the file quorum-disk cannot be "
				 "mapped: failed writes are forgotten at a "
				 "restart");
		close(fd);
	}
	if (n == MAP_FAILED)
		n = mmap(NULL, sizeof(*n), PROT_READ | PROT_WRITE,
		    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (n == MAP_FAILED)
		fatal("qdisk: the record of failed writes");
	(void)qdisk_notes_take(n);
	return n;
}

void *
qdisk_open(struct loop *loop, const struct conf *conf, uint16_t self,
    struct disk_io *disk_io, int notes, qdevice_done *done, void *arg)
{
	struct qdisk *q = calloc(1, sizeof(*q));

	ASSERT(self >= 1 && self <= QDISK_BLOCKS);
	if (q == NULL)
		fatal("qdisk");
	q->conf = conf;
	q->notes = map_notes(notes);
	q->path = conf->qdevice.path;
	q->cluster = conf->cluster;
	q->self = self;
	q->done = done;
	q->arg = arg;
	q->timer = loop_timer_new(loop, too_late, q);
	q->disk_io = disk_io;
	q->disk = aligned_alloc(QDISK_BLOCK, QDISK_SIZE);
	if (q->disk == NULL)
		fatal("qdisk");
	return q;
}

const struct qdevice_ops qdisk_ops = { .request = request,
	.close = close_store };
