/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Invariants:
 *   P1  each engine starts with an incarnation above every earlier one, and
 *       that incarnation is on the disk before the engine is told of it;
 *   P2  between the end of one engine and the start of the next, every mount
 *       that was registered has ended, and every program that may have locks
 *       has let go (holder.h), and every service is released (service_child.h);
 *       and where it is to be proved harmless (diskfence_ack.h),
 *       none of its fence agents runs, which could switch off a node that is back;
 *   P3  there is at most one engine, one fence process and one qdevice process.
 *
 * Life of the engine:
 *   OFF -> STARTING      engine_start(): incarnation stored, forked, told
 *   STARTING -> UP       M_READY
 *   STARTING, UP -> DOWN engine_end(): reaped and its last words read;
 *                        mounts are killed, and programs told to let go
 *   DOWN -> OFF          parent_advance(): nothing is left; engine_start() follows
 *                        at once, or after a back-off when it had crashed
 */

#include <sys/wait.h>

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "alerts_child.h"
#include "beat_child.h"
#include "process/closer.h"
#include "reload/conf_cmd.h"
#include "listen.h"
#include "selffence/watchdog_feed.h"
#include "fence_child.h"
#include "gateway_child.h"
#include "kdlm_child.h"
#include "state/state_writer.h"
#include "link_sockets.h"
#include "lock_program.h"
#include "ipc/gateway_status.h"
#include "base/log.h"
#include "base/log_retry.h"
#include "metrics_child.h"
#include "volumes/mounts.h"
#include "parent_internal.h"
#include "lock_holders.h"
#include "ipc/proto.h"
#include "provider_child.h"
#include "qdevice/qdisk.h"
#include "qdevice_child.h"
#include "selffence/diskfence_ack.h"
#include "rundir.h"
#include "parent_maintenance.h"
#include "privsep/words.h"
#include "ipc/writes.h"
#include "state/log_writer.h"

struct parent parent;

/* --- what the engine is given ------------------------------------------------ */

static void
link_opened(void *arg, uint8_t link, int fd)
{
	beat_child_link(parent.beat, link, fd);
	supervise_send(&parent.engine, M_LINK_FD, &link, 1, fd);
}

static void
door_opened(void *arg, uint32_t type, int fd)
{
	supervise_send(&parent.engine, type, NULL, 0, fd);
}

/* The engine or the fence process is new. */
static void
introduce_fence(void *arg)
{
	int pair[2];

	if (parent.engine.ipc == NULL || parent.fence.proc.ipc == NULL)
		return;
	if (proc_pair(pair) == -1) {
		log_warn("socketpair");
		return;
	}
	supervise_send(&parent.fence.proc, M_PEER_FD, NULL, 0, pair[0]);
	supervise_send(&parent.engine, M_PEER_FD, NULL, 0, pair[1]);
}

/* renewed: there is another qdevice process, or none; fd: the way to it, or -1. */
static void
tell_quorum(bool renewed, int fd)
{
	struct wbuf w;

	wbuf_init(&w, MSG_MAX);
	wbuf_u8(&w, renewed);
	conf_encode_quorum(parent.set->conf, &w);
	supervise_send_buf(&parent.engine, M_QUORUM, &w, fd);
}

/* The engine or the qdevice process is new, or that has gone for good. */
static void
introduce_qdevice(void)
{
	int pair[2] = { -1, -1 };

	diskfence_ack_publish(parent.diskfence);
	if (parent.engine.ipc == NULL)
		return;
	if (parent.qdevice.proc.ipc != NULL) {
		if (proc_pair(pair) == -1)
			log_warn("socketpair");
		else
			supervise_send(&parent.qdevice.proc, M_PEER_FD, NULL, 0,
			    pair[0]);
	}
	tell_quorum(true, pair[1]);
}

/* --- the engine -------------------------------------------------------------- */

/* Before the sockets: the first client is judged by them. */
static void
tell_groups(void)
{
	uint8_t gids[8];
	struct wbuf w;

	wbuf_init(&w, sizeof(gids));
	wbuf_u32(&w, parent.set->admin);
	wbuf_u32(&w, parent.set->observer);
	supervise_send_buf(&parent.engine, M_GROUP_IDS, &w, -1);
}

static void
engine_word(const struct msg *m)
{
	struct word_end w;

	if (!words_end(m, &w)) {
		log_warnx("engine: malformed exit reason");
		return;
	}
	strlcpy(parent.why, w.why, sizeof(parent.why));
	if (m->type == M_DYING) {
		parent.evicted = true;
		store_outlived(parent.set->store, w.incarnation);
	} else if (w.start_overs != 0) {
		parent.evicted = true;
		parent.start_overs = w.start_overs;
	} else
		parent.left = true;
}

/* The operator wants the node to leave: mounts go first, then the engine. */
static void
engine_leave(const struct msg *m)
{
	struct word_end w;

	if (!words_end(m, &w)) {
		log_warnx("engine: malformed leave request");
		return;
	}
	if (parent.stopping != STOP_NO)
		return;
	log_info("stopping: %s", w.why);
	parent_stop();
}

/* --- the configuration, again ------------------------------------------------ */

static struct ipc *
engine_channel(void)
{
	return parent.engine.ipc;
}

/* Which introduces the process of the quorum device, if there is another one. */
static void
take_quorum(bool same)
{
	if (same) {
		tell_quorum(false, -1);
		return;
	}
	qdevice_child_renew(&parent.qdevice);
	if (parent.qdevice.proc.ipc == NULL)
		introduce_qdevice();
}

/* The engine knows already what is not about quorum, or is told here. */
static void
take_conf(struct conf *now)
{
	struct parent_setup *s = parent.set;
	struct conf *old = s->conf;
	uint8_t verbose = s->opts.verbose;

	s->conf = now;
	parent.renew |= reload_needs(old, now) != COST_NONE ||
	    watchdog_feed_differs(old, now, s->self);
	log_setverbose(verbose);
	supervise_send(&parent.engine, M_VERBOSE, &verbose, 1, -1);
	fence_child_verbose(&parent.fence);
	fence_child_conf(&parent.fence);
	listeners_groups(parent.sockets, s);
	volumes_reload(parent.volumes);
	parent_report_coverage(NULL);
	tell_groups();
	beat_child_conf(parent.beat, old);
	if (parent.state == CHILD_UP)
		link_sockets_conf(parent.links);
	if (parent.state == CHILD_UP && parent.stopping == STOP_NO)
		kdlm_child_begin(parent.kdlm);
	if (qdisk_fences(now))
		diskfence_ack_record(parent.diskfence, s->store->path, s->self);
	take_quorum(qdevice_child_follows(&parent.qdevice, old));
	metrics_child_conf(parent.metrics);
	alerts_child_conf(parent.alerts);
	provider_child_conf(parent.provider);
	gateway_child_conf(parent.gateway);
	conf_free(old);
}

static const struct conf_cmd_ops conf_cmd_ops = { .engine = engine_channel,
	.take = take_conf };

static void
engine_ready(void)
{
	parent.state = CHILD_UP;
	log_info("engine: in service");
	provider_child_engine(parent.provider);
	parent_report_coverage(NULL);
	if (parent.stopping == STOP_NO) {
		gateway_child_begin(parent.gateway);
		service_child_begin(parent.services);
		volumes_begin(parent.volumes);
		kdlm_child_begin(parent.kdlm);
	}
	if (parent.was_ready)
		return;
	parent.was_ready = true;
	proc_notify("READY=1");
	parent.set->ready();
}

static void
engine_reload(const struct msg *m)
{
	struct word_reload w;
	bool valid = words_reload(m, &w);

	if (valid && strcmp(w.what, GATEWAY_UNIT) == 0) {
		gateway_child_follow_unit(parent.gateway,
		    strcmp(w.arg, "start") == 0);
		engine_answer(w.client, w.msgid, "");
		return;
	}
	if (valid && strcmp(w.what, ALERTS_TEST) == 0) {
		alerts_child_test(parent.alerts, w.client, w.msgid);
		return;
	}
	if (valid && w.what[0] == '\0')
		gateway_child_retry(parent.gateway);
	conf_cmd_message(parent.file, m);
}

static bool
engine_message(void *arg, const struct msg *m)
{
	if (watchdog_feed_message(parent.watchdog, m) ||
	    lock_program_message(parent.loop, engine_channel, m))
		return true;
	switch (m->type) {
	case M_GUEST_LEASE:
		service_child_take_lease(parent.services, m);
		break;
	case M_READY:
		engine_ready();
		break;
	case M_STOPPED:
	case M_DYING:
		engine_word(m);
		break;
	case M_LEAVE:
		engine_leave(m);
		break;
	case M_MAINT:
		if (parent_maint_message(parent.maint, m))
			engine_waits();
		break;
	case M_MOUNT_PID:
		engine_mount(m);
		parent_maint_report_user(parent.maint);
		break;
	case M_PROGRAM:
		engine_program(m);
		parent_maint_report_user(parent.maint);
		break;
	case M_KEYS:
		engine_keys(m);
		break;
	case M_RELOAD:
		engine_reload(m);
		break;
	case M_REVISE:
		conf_cmd_message(parent.file, m);
		break;
	default:
		return false;
	}
	return true;
}

/* The others wait twice as long for a new engine before they fence. */
uint64_t
parent_release_us(void)
{
	return parent.set->conf->failure_timeout_us / 2;
}

/* Who has not ended by itself, when its engine was gone. */
static void
kill_mounts(void *arg)
{
	if (parent.state == CHILD_DOWN && mounts_count(parent.mounts) > 0)
		mounts_signal(parent.mounts, SIGKILL,
		    "the node is out of service");
}

/*
 * Nobody holds their locks now: they must not write any more, and begin nothing.
 * But a write that is cut off may arrive later, and whoever is to be proved harmless
 * without a restart finishes those that are under way.
 */
static void
end_mounts(void)
{
	if (qdisk_fences(parent.set->conf) ||
	    watchdog_feed_wanted(parent.watchdog)) {
		loop_timer_set(parent.drained, DISKFENCE_ACK_DRAIN_US);
		fence_child_end_jobs(&parent.fence);
	} else
		kill_mounts(NULL);
}

static void
end_engine(const char *why)
{
	if (parent.engine.pid == 0)
		return;
	parent.evicted = true;
	strlcpy(parent.why, why, sizeof(parent.why));
	supervise_signal(&parent.engine, SIGKILL);
}

static void
ordered(const struct msg *m)
{
	diskfence_ack_request(parent.diskfence, m);
}

/* After the engine's last words are read and it is reaped. */
static void
engine_end(void *arg, const char *how)
{
	struct supervised *e = &parent.engine;

	parent.state = CHILD_DOWN;
	watchdog_feed_ended(parent.watchdog);
	/* First of all: the others need not wait for its silence. */
	if (WIFSIGNALED(e->status))
		beat_child_ended(parent.beat, WE_SIGNAL,
		    (uint32_t)WTERMSIG(e->status));
	else
		beat_child_ended(parent.beat, WE_EXIT,
		    (uint32_t)WEXITSTATUS(e->status));
	/* The next one, and who has outlived this one, have files there. */
	rundir_repair();
	link_sockets_end(parent.links);
	service_child_end(parent.services);
	volumes_end(parent.volumes);
	kdlm_child_lost(parent.kdlm, parent.was_ready);
	conf_cmd_end(parent.file);
	parent.engine_wait = 0;
	if (parent.evicted)
		log_warnx("engine: out of service: %s", parent.why);
	else if (parent.left) {
		log_info("engine: ended: %s", parent.why);
		/* An operator asked the node to leave: it stays away. */
		if (parent.stopping == STOP_NO)
			parent.stopping = STOP_ENGINE;
	} else {
		log_warnx("engine: out of service: %s", how);
		parent.engine_wait = supervise_backoff(e);
	}
	if (!parent.was_ready && !parent.evicted) {
		/* Whoever started us is still there to read why. */
		parent.status = 1;
		parent.stopping = STOP_ENGINE;
	}
	end_mounts();
	lock_holders_revoke(parent.programs, 0, parent_release_us());
}

static void
tell_start(uint64_t incarnation)
{
	struct wbuf w;

	wbuf_init(&w, MSG_MAX);
	wbuf_u16(&w, parent.set->self);
	wbuf_u64(&w, incarnation);
	wbuf_blob(&w, parent.set->store->blob, parent.set->store->len);
	wbuf_u64(&w, watchdog_feed_timeout(parent.watchdog));
	wbuf_u8(&w, parent.start_overs);
	supervise_send_buf(&parent.engine, M_START, &w, -1);
}

static void
engine_later(void)
{
	if (!parent.was_ready) {
		parent.status = 1;
		loop_stop(parent.loop);
		return;
	}
	loop_timer_set(parent.engine.timer, SUPERVISE_RETRY_US);
}

static void
send_qdevice(uint32_t type, const void *data, size_t len)
{
	supervise_send(&parent.qdevice.proc, type, data, len, -1);
}

static void
note_fence(const struct fence_notice *f)
{
	parent_maint_note_fence(parent.maint, f);
}

static void
new_quiet(void)
{
	const struct parent_setup *s = parent.set;

	parent.diskfence = diskfence_ack_new(send_qdevice,
	    qdisk_fences(s->conf) ? incarnations_open(s->store->path, s->self) :
				    NULL,
	    end_engine, note_fence);
}

/* A text that came between two engines counts as if the daemon had started with it. */
static void
renew(void)
{
	parent.renew = false;
	conf_start_keys(parent.set);
	watchdog_feed_conf(parent.watchdog, parent.writes, parent.set->conf,
	    parent.set->self);
	diskfence_ack_free(parent.diskfence);
	new_quiet();
	qdevice_child_renew(&parent.qdevice);
}

static void
engine_start(void *arg)
{
	struct supervised *e = &parent.engine;
	uint64_t incarnation;
	uint8_t verbose = 1;
	int page, store;
	bool noted;

	if (parent_reboot_begin())
		return;
	if (parent.renew)
		renew();
	if (!watchdog_feed_ready(parent.watchdog, parent.writes,
		diskfence_ack_clean(parent.writes)) ||
	    state_writer_incarnate(parent.writer, &incarnation, &store) == -1) {
		engine_later();
		return;
	}
	if (!supervise_spawn(e, &parent.set->opts)) {
		close(store);
		engine_later();
		return;
	}
	lock_holders_begin(parent.programs);
	noted = writes_renew(&parent.writes, parent.set->opts.empty);
	diskfence_ack_begin(parent.diskfence, parent.writes, incarnation,
	    noted);
	parent.state = CHILD_STARTING;
	watchdog_feed_begin(parent.watchdog, &e->ipc);
	parent.evicted = parent.left = false;
	parent.why[0] = '\0';
	if (parent.set->opts.verbose)
		supervise_send(e, M_VERBOSE, &verbose, 1, -1);
	if (conf_deliver(e->ipc, parent.set->conf, false) == -1)
		log_warn("engine: the configuration cannot be sent");
	supervise_send_keys(e, &parent.set->keys);
	supervise_send(e, M_STATE_WRITER_FD, NULL, 0, store);
	page = beat_child_start(parent.beat, incarnation, e->pid);
	if (page != -1)
		supervise_send(e, M_PAGE_FD, NULL, 0, page);
	link_sockets_begin(parent.links);
	introduce_fence(NULL);
	introduce_qdevice();
	conf_cmd_start(parent.file);
	tell_start(incarnation);
	parent_maint_begin(parent.maint);
	/* Last: a client may wait already, and there must be a node for it. */
	tell_groups();
	listeners_begin(parent.sockets);
}

static const struct supervise_row engine_row = { .name = "engine",
	.role = ROLE_ENGINE,
	.channel = CHANNEL_VITAL,
	.fd_type = M_PROGRAM,
	.start = engine_start,
	.message = engine_message,
	.exited = engine_end };

/* --- ends ---------------------------------------------------------------------- */

static void
let_go(void *arg, uint64_t client)
{
	struct wbuf w;

	wbuf_init(&w, 16);
	wbuf_u64(&w, client);
	supervise_send_buf(&parent.engine, M_LET_GO, &w, -1);
}

static const struct lock_holders_ops lock_holders_ops = { .let_go = let_go,
	.gone = parent_advance,
	.end_job = engine_answer };

/* The engine may have exited first, and its SIGCHLD may still be pending. */
static void
mount_ended(void *arg, pid_t pid, const char *dir)
{
	siginfo_t si = { .si_pid = 0 };
	char why[256];
	bool over;

	diskfence_ack_mount(parent.writes, pid);
	/* The engine says the same, and ends, unless it has ended before. */
	over = writes_over(parent.writes, (uint32_t)pid, clock_boot_us(), why,
	    sizeof(why));
	if (!over)
		log_warnx("%s", why);
	volumes_end_mount(parent.volumes, pid,
	    over && parent.state == CHILD_UP && parent.engine.pid != 0 &&
		parent.engine.ipc != NULL &&
		waitid(P_PID, (id_t)parent.engine.pid, &si,
		    WEXITED | WNOHANG | WNOWAIT) == 0 &&
		si.si_pid == 0);
}

/* The engine knows whether the node can do without its quorum device. */
static void
on_hup(void *arg)
{
	if (parent.state == CHILD_UP)
		supervise_send(&parent.engine, M_RELOAD_ASKED, NULL, 0, -1);
	else
		conf_cmd_reload(parent.file);
}

static void
on_child(void *arg)
{
	volumes_reap(parent.volumes);
	conf_cmd_reap(parent.file);
	supervise_reap();
	log_writer_reap();
}

static void
fence_stopped(void *arg)
{
	loop_stop(parent.loop);
}

static const struct fence_child_ops fence_ops = { .started = introduce_fence,
	.stopped = fence_stopped,
	.idle = parent_advance };

static void
init(struct parent_setup *set)
{
	memset(&parent, 0, sizeof(parent));
	parent.set = set;
	parent.loop = loop_new();
	if (parent.loop == NULL)
		fatal("loop");
	log_retry(parent.loop);
	if (closer_start(set->opts.user, set->opts.empty, false) == -1)
		fatal("closer");
	parent.writer = state_writer_new(parent.loop, set->store, &set->opts);
	parent.links = link_sockets_new(parent.loop, set, link_opened, NULL);
	parent.sockets = listeners_new(parent.loop, set, door_opened, NULL);
	parent.beat = beat_child_new(parent.loop, set);
	fence_child_init(&parent.fence, parent.loop, set, &fence_ops);
	qdevice_child_init(&parent.qdevice, parent.loop, set, introduce_qdevice,
	    ordered);
	new_quiet();
	parent.watchdog = watchdog_feed_new(parent.loop, watchdog_system(),
	    set->conf, set->self, end_engine);
	parent.writes = writes_open(set->opts.empty);
	if (parent.writes == NULL)
		fatal("cannot open the record of writes in flight");
	parent.mounts = mounts_new(parent.loop, parent_advance, NULL);
	mounts_use_writes(parent.mounts, &parent.writes);
	mounts_watch(parent.mounts, mount_ended);
	parent.programs = lock_holders_new(parent.loop, set->opts.empty,
	    &lock_holders_ops, NULL);
	parent.volumes =
	    volumes_new(parent.loop, set, parent.mounts, &parent.engine);
	parent.kdlm = kdlm_child_new(parent.loop, set, parent.volumes,
	    parent.watchdog, parent_advance, NULL);
	parent.services =
	    service_child_new(parent.loop, set, parent.volumes, parent_advance);
	parent.maint = parent_maint_new(parent.loop, set, parent.mounts,
	    parent.volumes, parent.programs, parent.services, engine_channel);
	parent.metrics = metrics_child_new(parent.loop, set);
	parent.alerts = alerts_child_new(parent.loop);
	parent.provider = provider_child_new(parent.loop, set, &parent.engine);
	parent.gateway = gateway_child_new(parent.loop, set, &parent.engine);
	parent.file = conf_cmd_new(parent.loop, set, &conf_cmd_ops);
	supervise_init(&parent.engine, parent.loop, &engine_row, NULL);
	parent.stop_limit =
	    loop_timer_new(parent.loop, parent_stop_timeout, NULL);
	parent.drained = loop_timer_new(parent.loop, kill_mounts, NULL);
	parent.coverage =
	    loop_timer_new(parent.loop, parent_report_coverage, NULL);
	loop_signal_new(parent.loop, SIGCHLD, on_child, NULL);
	loop_signal_new(parent.loop, SIGTERM, parent_on_term, NULL);
	loop_signal_new(parent.loop, SIGINT, parent_on_term, NULL);
	loop_signal_new(parent.loop, SIGHUP, on_hup, NULL);
	signal(SIGPIPE, SIG_IGN);
}

/*
 * P2, of a daemon whose parent died: its mounts lose their engine and end by
 * themselves, but one that is stopped or hangs may have a write before it yet.
 * Programs, too, may not have looked since.
 */
static bool
earlier_users(void)
{
	pid_t pid;
	unsigned i;

	for (i = 0; i < WRITES_MOUNTS; i++) {
		pid = (pid_t)atomic_load(&parent.writes->mount[i].pid);
		if (pid > 1)
			(void)mounts_add(parent.mounts, pid, "?",
			    "of an earlier daemon");
	}
	service_child_end(parent.services);
	if (mounts_count(parent.mounts) == 0 &&
	    !service_child_is_busy(parent.services) &&
	    lock_holders_count(parent.programs) == 0)
		return false;
	/* As after the end of an engine: parent_advance() is next. */
	parent.state = CHILD_DOWN;
	mounts_signal(parent.mounts, SIGKILL, "its daemon is gone");
	lock_holders_revoke(parent.programs, 0, parent_release_us());
	return true;
}

int
parent_run(struct parent_setup *set)
{
	init(set);
	fence_child_start(&parent.fence);
	qdevice_child_start(&parent.qdevice);
	metrics_child_conf(parent.metrics);
	alerts_child_conf(parent.alerts);
	provider_child_conf(parent.provider);
	if (!earlier_users())
		engine_start(NULL);
	if (parent.status == 0) /* a loop forgets a stop from before it ran */
		loop_run(parent.loop, NULL, NULL);
	/* Whoever did not end in time does now. */
	supervise_signal(&parent.engine, SIGKILL);
	parent_reboot_end();
	watchdog_feed_free(parent.watchdog, parent.writes);
	fence_child_free(&parent.fence);
	listeners_free(parent.sockets);
	link_sockets_free(parent.links);
	state_writer_free(parent.writer);
	parent_maint_free(parent.maint);
	service_child_free(parent.services);
	mounts_free(parent.mounts);
	lock_holders_free(parent.programs);
	writes_close(parent.writes);
	volumes_free(parent.volumes);
	beat_child_free(parent.beat);
	qdevice_child_free(&parent.qdevice);
	kdlm_child_free(parent.kdlm);
	metrics_child_free(parent.metrics);
	alerts_child_free(parent.alerts);
	gateway_child_free(parent.gateway);
	provider_child_free(parent.provider);
	diskfence_ack_free(parent.diskfence);
	conf_cmd_free(parent.file);
	return parent.status;
}
