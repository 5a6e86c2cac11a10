/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The fence process: the only one that knows the passwords of devices, and
 * the only one that runs agents.  The engine can ask it to switch off a
 * configured node with a configured device, by number, and to undo or test that.
 *
 * Each request is a job (job.c), whose agent gets a word and time to end when it is
 * given up, and none when we have to go.
 */

#include <sys/prctl.h>

#include <limits.h>
#include <signal.h>
#include <unistd.h>

#include "process/child.h"
#include "config/conf_pipe.h"
#include "facts.h"
#include "job.h"
#include "revision.h"
#include "host/cgroup.h"
#include "base/log.h"
#include "base/log_retry.h"
#include "ipc/proto.h"
#include "process/run.h"

#define ALIVE_US UINT64_C(1000000)
#define SAVE_US	 UINT64_C(1000000) /* a stop waits for facts.c */

enum {
	QUEUE = 1024 * 1024
};

static struct fence {
	struct loop *loop;
	struct loop_timer *alive;
	struct ipc *parent, *engine;
	struct wbuf conf_bytes;
	struct conf *conf; /* while it comes */
	bool stops;	   /* as soon as all jobs have ended */
	bool waited;	   /* ... the parent is told */
	uint64_t stop_at;  /* us: a stop no longer waits for the disk */
} fence;

/*
 * A file of an agent may lie on a disk that does not answer.  While we wait for it
 * nobody looks after the agents, and others do what we were asked to (fence_link.c).
 * So their keepers end them, and we do not outlive it: what waits in our sockets
 * must not be done any more.
 */
static void
alive(void *arg)
{
	(void)alarm(FENCE_HANGS_US / 1000000 - 1);
	run_alive();
	loop_timer_set(fence.alive, ALIVE_US);
}

/* --- what its keeper lost -------------------------------------------------- */

/* Whoever else is our child was an agent's, and has no business any more. */
static void
on_child(void *arg)
{
	facts_reap_writer();
	run_end_strays(jobs_runs);
}

/* --- messages ------------------------------------------------------------------ */

static void
answer(const struct job_answer *a)
{
	struct wbuf w;

	if (a->ok)
		revision_note_success(a->req);
	wbuf_init(&w, 1024);
	wbuf_u32(&w, a->req);
	wbuf_u8(&w, a->ok);
	wbuf_u8(&w, a->verdict);
	wbuf_str(&w, a->text);
	if (fence.engine != NULL &&
	    ipc_send(fence.engine, M_FENCE_DONE, 0, w.data, w.len, -1) == -1)
		log_warn("engine");
	wbuf_free(&w);
}

static void
fence_soon(struct rbuf *r)
{
	uint16_t node = rbuf_u16(r), device = rbuf_u16(r);
	uint64_t revision = rbuf_left(r) > 0 ? rbuf_u64(r) : 0;

	if (!rbuf_done(r))
		fatalx("engine: malformed M_FENCE_SOON");
	revision_soon(node, device, revision);
}

static void
fence_request(struct rbuf *r)
{
	struct asked a = { .req = rbuf_u32(r) };

	a.node = rbuf_u16(r);
	a.device = rbuf_u16(r);
	a.action = (enum fence_action)rbuf_u8(r);
	a.timeout_us = rbuf_u64(r);
	if (rbuf_left(r) > 0)
		a.fail_time = rbuf_u64(r);
	if (rbuf_left(r) > 0)
		a.inc = rbuf_u64(r);
	if (rbuf_left(r) > 0)
		a.revision = rbuf_u64(r);
	if (rbuf_left(r) > 0)
		a.outvoted = rbuf_u8(r) != 0;
	if (rbuf_left(r) > 0)
		a.unkeyed = rbuf_u32(r);
	if (!rbuf_done(r) || a.action < FENCE_OFF || a.action > FENCE_SETTLE)
		fatalx("engine: malformed M_FENCE_START");
	revision_ask(&a);
}

/* One that waits for its configuration has no job yet. */
static void
fence_cancel(uint32_t req)
{
	if (!revision_cancel(req))
		jobs_cancel(req);
}

static void
engine_message(void *arg, const struct msg *m)
{
	struct rbuf r;

	if (m->fd != -1)
		close(m->fd);
	jobs_engine();
	rbuf_init(&r, m->data, m->len);
	switch (m->type) {
	case M_FENCE_START:
		fence_request(&r);
		break;
	case M_FENCE_CANCEL:
		fence_cancel(rbuf_u32(&r));
		break;
	case M_FENCE_SOON:
		fence_soon(&r);
		break;
	case M_FENCE_ASK:
		(void)ipc_send(fence.engine, M_FENCE_HERE, 0, NULL, 0, -1);
		break;
	default:
		fatalx("engine: unexpected message %u", m->type);
	}
}

/* A new engine asks anew: two runs at one device would disturb each other. */
static void
engine_lost(void *arg, int error)
{
	ipc_free(fence.engine);
	fence.engine = NULL;
	revision_cancel_all();
	jobs_cancel_all();
}

static const struct ipc_ops engine_ops = { .message = engine_message,
	.lost = engine_lost };

static void
take_peer(int fd)
{
	if (fd == -1)
		fatalx("parent: M_PEER_FD without a descriptor");
	engine_lost(NULL, 0);
	fence.engine = ipc_new(fence.loop, fd, QUEUE, &engine_ops, NULL);
}

static void
take_statedir(struct rbuf *r)
{
	char dir[PATH_MAX];

	rbuf_str(r, dir, sizeof(dir));
	jobs_set_node(dir, rbuf_left(r) > 0 ? rbuf_u16(r) : 0);
	if (!rbuf_done(r))
		fatalx("parent: malformed M_FENCE_STATEDIR");
	facts_load(dir);
}

static void
parent_message(void *arg, const struct msg *m)
{
	struct rbuf r;

	if (m->fd != -1 && m->type != M_PEER_FD)
		fatalx("parent: message %u with a descriptor", m->type);
	rbuf_init(&r, m->data, m->len);
	switch (m->type) {
	case M_CONF:
		conf_take(&fence.conf_bytes, m, &fence.conf);
		if (fence.conf != NULL)
			revision_conf(fence.conf);
		fence.conf = NULL;
		break;
	case M_PEER_FD:
		take_peer(m->fd);
		break;
	case M_VERBOSE:
		log_setverbose(rbuf_u8(&r) != 0);
		break;
	case M_FENCE_IDLE:
		/* What it had still asked for is not read any more. */
		engine_lost(NULL, 0);
		fence.waited = true;
		break;
	case M_FENCE_RESUME:
		revision_resume();
		break;
	case M_FENCE_STATEDIR:
		take_statedir(&r);
		break;
	case M_STOP:
		fence.stop_at = clock_boot_us() + SAVE_US;
		fence.stops = true;
		jobs_cancel_all();
		break;
	default:
		fatalx("parent: unexpected message %u", m->type);
	}
}

static void
parent_lost(void *arg, int error)
{
	jobs_drop();
	_exit(1);
}

static const struct ipc_ops parent_ops = { .message = parent_message,
	.lost = parent_lost };

static void
turn(void *arg)
{
	revision_turn();
	if (!jobs_idle())
		return;
	if (fence.waited &&
	    ipc_send(fence.parent, M_FENCE_IDLE, 0, NULL, 0, -1) == -1)
		log_warn("parent");
	fence.waited = false;
	if (!fence.stops ||
	    (facts_get_writer() != 0 && clock_boot_us() < fence.stop_at))
		return;
	jobs_drop();
	_exit(0);
}

void
fence_main(const struct proc_opts *o)
{
	proc_child_init(ROLE_FENCE, o);
	proc_prompt();
	proc_no_new_privs();
	if (prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0) == -1)
		log_warn("prctl(PR_SET_CHILD_SUBREAPER)");
	cgroup_init();
	fence.loop = loop_new();
	if (fence.loop == NULL)
		fatal("loop");
	log_retry(fence.loop);
	fence.alive = loop_timer_new(fence.loop, alive, NULL);
	alive(NULL);
	jobs_init(fence.loop, answer);
	revision_init(fence.loop);
	wbuf_init(&fence.conf_bytes, CONF_PIPE_MAX);
	loop_signal_new(fence.loop, SIGCHLD, on_child, NULL);
	fence.parent = ipc_new(fence.loop, PROC_FD, QUEUE, &parent_ops, NULL);
	loop_run(fence.loop, turn, NULL);
	fatalx("the loop ended");
}
