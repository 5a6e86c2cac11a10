/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A process that hangs in the kernel cannot be ended.  Nothing waits for it,
 * and only a reload starts another beside it.  A write of the old one is then on
 * the old device, or holds up those of the new process (Q4 of qdisk.c).
 */

#include <sys/wait.h>

#include <signal.h>
#include <unistd.h>

#include "base/log.h"
#include "config/conf_same.h"
#include "ipc/proto.h"
#include "qdevice/qdisk.h"
#include "qdevice_child.h"

/* For the last word of a node on the quorum disk. */
#define LAST_WORD_US 2000000
#define LOOK_US	     10000

/* It ends by itself when its channel does; but a disk may hold it. */
void
qdevice_child_free(struct qdevice_child *q)
{
	pid_t pid = q->proc.pid;
	unsigned i;

	supervise_free(&q->proc);
	if (pid == 0)
		return;
	for (i = 0; i < LAST_WORD_US / LOOK_US; i++) {
		if (waitpid(pid, NULL, WNOHANG) == pid)
			return;
		usleep(LOOK_US);
	}
	kill(pid, SIGKILL);
}

static bool
message(void *arg, const struct msg *m)
{
	struct qdevice_child *q = arg;

	if (m->type != M_DISKFENCE_REQUEST || m->fd != -1)
		return false;
	q->order(m);
	return true;
}

bool
qdevice_child_keys(struct qdevice_child *q)
{
	return q->set->conf->qdevice.kind != QDEVICE_WITNESS ||
	    supervise_send_keys(&q->proc, &q->set->keys);
}

/* The process goes on without them, too. */
static int
notes_file(const struct qdevice_child *q)
{
	char dir[sizeof(q->set->store->path)], *slash;
	int fd;

	if (q->set->conf->qdevice.kind != QDEVICE_DISK)
		return -1;
	strlcpy(dir, q->set->store->path, sizeof(dir));
	slash = strrchr(dir, '/');
	if (slash != NULL)
		*slash = '\0';
	fd = qdisk_notes_open(dir);
	if (fd == -1)
		log_warn(
		    "quorum disk: %s/quorum-disk cannot be written: the record of failed writes will be lost at a restart",
		    dir);
	return fd;
}

static void
start(void *arg)
{
	struct qdevice_child *q = arg;
	struct wbuf w;

	if (!supervise_spawn(&q->proc, &q->set->opts))
		return;
	if (conf_deliver(q->proc.ipc, q->set->conf, false) == -1)
		log_warn("qdevice: the configuration cannot be sent");
	else if (qdevice_child_keys(q)) {
		wbuf_init(&w, 16);
		wbuf_u16(&w, q->set->self);
		supervise_send_buf(&q->proc, M_QDEVICE_START, &w,
		    notes_file(q));
	}
	q->started();
}

static const struct supervise_row row = { .name = "qdevice",
	.role = ROLE_QDEVICE,
	.start = start,
	.message = message };

void
qdevice_child_init(struct qdevice_child *q, struct loop *loop,
    const struct parent_setup *set, void (*started)(void),
    void (*order)(const struct msg *))
{
	q->set = set;
	q->started = started;
	q->order = order;
	supervise_init(&q->proc, loop, &row, q);
}

void
qdevice_child_start(struct qdevice_child *q)
{
	if (q->set->conf->qdevice.kind != QDEVICE_NONE)
		start(q);
}

bool
qdevice_child_follows(struct qdevice_child *q, const struct conf *old)
{
	const struct conf *now = q->set->conf;

	if (!conf_qdevice_eq(&old->qdevice, &now->qdevice) ||
	    !same_fence_disks(old, now))
		return false;
	/* No restart for other nodes: the view that follows may need the disk's vote. */
	return q->proc.ipc == NULL || !qdisk_fences(now) ||
	    conf_deliver(q->proc.ipc, now, false) == 0;
}

void
qdevice_child_renew(struct qdevice_child *q)
{
	loop_timer_stop(q->proc.timer);
	supervise_signal(&q->proc, SIGKILL);
	supervise_abandon(&q->proc);
	q->proc.crashes = 0;
	qdevice_child_start(q);
}
