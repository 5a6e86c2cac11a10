/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 *   IDLE -> OPENING     disk_io_begin()
 *   OPENING -> WORKS    the opener has sent the descriptor; the thread runs
 *   OPENING -> IDLE     the open failed
 *   WORKS -> IDLE       the thread has finished
 *
 * The thread and the loop wake each other through eventfds, which also orders
 * their accesses to the struct.
 */

#include <sys/eventfd.h>

#include <errno.h>
#include <malloc.h>
#include <pthread.h>
#include <signal.h>
#include <unistd.h>

#include "base/log.h"
#include "disk_io.h"
#include "ipc/ipc.h"
#include "ipc/proto.h"
#include "process/proc.h"

#define OPENER_QUEUE 65536

struct disk_io {
	enum disk_io_state state;
	struct ipc *opener;
	uint32_t id; /* of the last request to the opener */
	bool forgotten;
	int go, over;
	pthread_t thread;
	struct loop_io *ended;
	/* The current operation. */
	disk_io_work *work; /* NULL: the thread must exit */
	disk_io_done *done;
	void *arg;
	int fd;
	bool cached;
};

static void
post_event(int fd)
{
	uint64_t one = 1;

	while (write(fd, &one, sizeof(one)) == -1)
		ASSERT(errno == EINTR);
}

static void
await_event(int fd)
{
	uint64_t n;

	while (read(fd, &n, sizeof(n)) == -1)
		ASSERT(errno == EINTR);
}

static void *
run_disk_thread(void *arg)
{
	struct disk_io *d = arg;

	proc_prompt();
	post_event(d->over);
	for (;;) {
		await_event(d->go);
		if (d->work == NULL)
			return NULL;
		d->work(d->arg, d->fd);
		close(d->fd);
		post_event(d->over);
	}
}

static void
finish_io(struct disk_io *d, const char *why)
{
	d->state = DISK_IDLE;
	d->done(d->arg, why, d->cached);
}

static void
on_work_done(void *arg, unsigned what)
{
	struct disk_io *d = arg;

	await_event(d->over);
	finish_io(d, "");
}

static void
on_opener_message(void *arg, const struct msg *m)
{
	struct disk_io *d = arg;
	char why[1024];
	struct rbuf r;

	rbuf_init(&r, m->data, m->len);
	d->cached = rbuf_u8(&r) != 0;
	rbuf_str(&r, why, sizeof(why));
	if (m->type != M_QDISK_FD || d->state != DISK_OPENING ||
	    m->id != d->id || !rbuf_done(&r))
		fatalx("opener: unexpected message %u", m->type);
	if (d->forgotten) {
		d->state = DISK_IDLE;
		if (m->fd != -1)
			close(m->fd);
	} else if (m->fd == -1)
		finish_io(d, why);
	else {
		d->fd = m->fd;
		d->state = DISK_WORKS;
		post_event(d->go);
	}
}

static void
on_opener_lost(void *arg, int error)
{
	fatalx("the opener process has exited");
}

static const struct ipc_ops opener_ops = { .message = on_opener_message,
	.lost = on_opener_lost };

struct disk_io *
disk_io_new(struct loop *loop, int opener)
{
	struct disk_io *d = calloc(1, sizeof(*d));
	sigset_t all, before;
	int error;

	if (d == NULL)
		fatal("disk");
	d->opener = ipc_new(loop, opener, OPENER_QUEUE, &opener_ops, d);
	d->go = eventfd(0, EFD_CLOEXEC);
	d->over = eventfd(0, EFD_CLOEXEC);
	if (d->go == -1 || d->over == -1)
		fatal("eventfd");
	/*
	 * A second malloc arena would make glibc read files inside the sandbox.
	 */
	(void)mallopt(M_ARENA_MAX, 1);
	sigfillset(&all);
	pthread_sigmask(SIG_SETMASK, &all, &before);
	error = pthread_create(&d->thread, NULL, run_disk_thread, d);
	pthread_sigmask(SIG_SETMASK, &before, NULL);
	if (error != 0) {
		errno = error;
		fatal("cannot start a disk thread");
	}
	/* The sandbox forbids the system calls of a thread's start-up. */
	await_event(d->over);
	d->ended = loop_io_new(loop, d->over, LOOP_READ, on_work_done, d);
	return d;
}

void
disk_io_free(struct disk_io *d)
{
	if (d == NULL)
		return;
	loop_io_free(d->ended);
	if (d->state == DISK_WORKS)
		await_event(d->over);
	d->work = NULL;
	post_event(d->go);
	pthread_join(d->thread, NULL);
	ipc_free(d->opener);
	close(d->go);
	close(d->over);
	free(d);
}

enum disk_io_state
disk_io_state(const struct disk_io *d)
{
	return d->state;
}

void
disk_io_begin(struct disk_io *d, bool write, disk_io_work *work,
    disk_io_done *done, void *arg)
{
	uint8_t flag = write;

	ASSERT(d->state == DISK_IDLE);
	d->state = DISK_OPENING;
	d->forgotten = false;
	d->work = work;
	d->done = done;
	d->arg = arg;
	if (ipc_send(d->opener, M_QDISK_OPEN, ++d->id, &flag, 1, -1) == -1)
		fatal("opener");
}

void
disk_io_cancel(struct disk_io *d)
{
	ASSERT(d->state == DISK_OPENING);
	d->forgotten = true;
}
