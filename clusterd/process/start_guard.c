/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <stdio.h>
#include <unistd.h>

#include "ipc/down_note.h"
#include "ipc/kernel_spaces.h"
#include "ipc/ipc.h"
#include "base/log.h"
#include "proc.h"
#include "ipc/proto.h"
#include "start_guard.h"

#define GUARD_QUEUE 65536
#define DRAIN_MS    1000
/*
 * The kernel drops our message if we exit with unread input, so it is sent
 * after the parent has been silent for this long.
 */
#define SETTLE_US 100000

static struct {
	struct ipc *parent;
	struct loop_timer *timer;
	const char *why;
	struct deleg *delegations;
} guard;

static bool
may_start(struct writes_page *writes, char *why, size_t size)
{
	char what[256];

	if (kspaces_names(what, sizeof(what)) > 0) { /* kernel_spaces.3 */
		snprintf(why, size,
		    "the kernel of this machine uses the lockspaces %s of an "
		    "earlier clusterd, and may still write: restart this "
		    "machine; its node comes back then",
		    what);
		return false;
	}
	if (kspaces_persistent(what, sizeof(what)) > 0) {
		snprintf(why, size,
		    "an earlier clusterd had persistent locks in %s, and what "
		    "they protect may still be in use: restart this machine; "
		    "its node comes back then",
		    what);
		return false;
	}
	if (writes_all_over(writes, clock_boot_us(), what, sizeof(what)))
		return true;
	snprintf(why, size,
	    "%s: this machine must be restarted before its node comes back",
	    what);
	return false;
}

bool
start_guard_check(const char *path, struct writes_page **writes,
    struct holders_page **holders, char *why, size_t size)
{
	*writes = writes_open(path);
	*holders = page_open(path, HOLDERS_FILE, sizeof(**holders));
	if (*writes == NULL || *holders == NULL)
		fatal("cannot map the records of mounts and programs");
	if (!kspaces_open(path))
		fatal("cannot map the record of kernel lockspaces");
	guard.delegations =
	    page_open(path, DELEG_FILE, sizeof(*guard.delegations));
	if (guard.delegations == NULL)
		fatal("cannot map the record of delegated locks");
	if (!may_start(*writes, why, size)) {
		down_note_write(path, why, "reboot");
		return false;
	}
	down_note_remove(path);
	return true;
}

struct deleg *
start_guard_deleg(void)
{
	return guard.delegations;
}

static void
send_reason(void *arg)
{
	struct wbuf w;

	wbuf_init(&w, 2048);
	wbuf_str(&w, guard.why);
	if (ipc_send(guard.parent, M_STOPPED, 0, w.data, w.len, -1) == -1)
		fatal("parent");
	ipc_drain(guard.parent, DRAIN_MS);
	_exit(0);
}

static void
discard_message(void *arg, const struct msg *m)
{
	if (m->fd != -1)
		close(m->fd);
	loop_timer_set(guard.timer, SETTLE_US);
}

static void
on_channel_lost(void *arg, int error)
{
	_exit(1);
}

static const struct ipc_ops ops = { .message = discard_message,
	.lost = on_channel_lost };

void
start_guard_refuse(struct loop *loop, const char *why)
{
	guard.why = why;
	guard.timer = loop_timer_new(loop, send_reason, NULL);
	guard.parent = ipc_new(loop, PROC_FD, GUARD_QUEUE, &ops, NULL);
	loop_run(loop, NULL, NULL);
	fatalx("the loop ended");
}
