/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <limits.h>
#include <signal.h>

#include "fence_child.h"
#include "base/log.h"
#include "ipc/proto.h"
#include "process/run.h"

/* By then the agents of a hung process have been killed by their monitors. */
#define IDLE_US (RUN_STILL_MS * UINT64_C(1000) + RUN_GRACE_US)

static void
mark_idle(struct fence_child *f)
{
	if (!f->busy)
		return;
	f->busy = false;
	loop_timer_stop(f->limit);
	f->ops->idle(NULL);
}

/* No need to wait for its exit: it does not resume its earlier jobs. */
static void
kill_hung_fence(void *arg)
{
	struct fence_child *f = arg;

	log_warnx(
	    "fence: the process has not stopped its agents in time: killed");
	supervise_signal(&f->proc, SIGKILL);
	mark_idle(f);
}

static bool
on_fence_message(void *arg, const struct msg *m)
{
	if (m->type != M_FENCE_IDLE)
		return false;
	mark_idle(arg);
	return true;
}

static void
on_fence_exit(void *arg, const char *how)
{
	struct fence_child *f = arg;

	if (f->stopping) {
		f->ops->stopped(NULL);
		return;
	}
	log_warnx("fence: %s", how);
	supervise_restart(&f->proc);
	/* Its agents do not outlive it. */
	mark_idle(f);
}

static const struct supervise_row row = { .name = "fence",
	.role = ROLE_FENCE,
	.channel = CHANNEL_VITAL,
	.start = fence_child_start,
	.message = on_fence_message,
	.exited = on_fence_exit };

void
fence_child_init(struct fence_child *f, struct loop *loop,
    const struct parent_setup *set, const struct fence_child_ops *ops)
{
	*f = (struct fence_child){ .set = set, .ops = ops };
	supervise_init(&f->proc, loop, &row, f);
	f->limit = loop_timer_new(loop, kill_hung_fence, f);
}

void
fence_child_free(struct fence_child *f)
{
	supervise_signal(&f->proc, SIGKILL);
	supervise_free(&f->proc);
	loop_timer_free(f->limit);
}

void
fence_child_conf(struct fence_child *f)
{
	if (f->proc.ipc != NULL &&
	    conf_deliver(f->proc.ipc, f->set->conf, true) == -1)
		log_warn("fence: the configuration cannot be sent");
}

void
fence_child_verbose(struct fence_child *f)
{
	uint8_t verbose = f->set->opts.verbose;

	if (f->proc.ipc != NULL &&
	    ipc_send(f->proc.ipc, M_VERBOSE, 0, &verbose, 1, -1) == -1)
		log_warn("fence: cannot send the log level");
}

static void
send_statedir(struct fence_child *f)
{
	struct wbuf w;

	wbuf_init(&w, PATH_MAX + 8);
	wbuf_str(&w, f->set->statedir);
	wbuf_u16(&w, f->set->self);
	supervise_send_buf(&f->proc, M_FENCE_STATEDIR, &w, -1);
}

void
fence_child_start(void *arg)
{
	struct fence_child *f = arg;

	if (!supervise_spawn(&f->proc, &f->set->opts))
		return;
	send_statedir(f);
	fence_child_conf(f);
	f->ops->started(NULL);
}

void
fence_child_end_jobs(struct fence_child *f)
{
	if (!f->proc.running)
		return;
	f->busy = true;
	loop_timer_set(f->limit, IDLE_US);
	supervise_send(&f->proc, M_FENCE_IDLE, NULL, 0, -1);
}

bool
fence_child_stop(struct fence_child *f)
{
	loop_timer_stop(f->proc.timer);
	if (!f->proc.running)
		return false;
	f->stopping = true;
	supervise_send(&f->proc, M_STOP, NULL, 0, -1);
	return true;
}
