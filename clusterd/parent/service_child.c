/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Supervises the service runner and the release; see service_child.h. */

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "ipc/down_note.h"
#include "ipc/kernel_spaces.h"
#include "ipc/proto.h"
#include "reload/setup.h"
#include "service_child.h"
#include "services/runner.h"
#include "services/service_files.h"
#include "services/service_freeze.h"
#include "services/service_release.h"
#include "services/service_reload.h"

#define TICK_US	  UINT64_C(1000000)
#define TICKS_MAX 10 /* without a status of the runner */

enum service_phase {
	PHASE_OFF = 0,
	PHASE_SERVING,
	PHASE_RELEASING
};

struct service_child {
	const struct parent_setup *set;
	struct volumes *volumes;
	void (*released)(void *);
	enum service_phase phase;
	struct supervised runner, release;
	struct loop_timer *timer;
	uint64_t revision; /* of the runner's configuration */
	bool replaced;	   /* we have killed the runner */
	bool waits;	   /* for the back-off after a crash */
	unsigned ticks;	   /* since the last status, or the release's start */
	struct runner_orders orders;
	struct runner_status status;
	struct freezer freezer;
	struct loop_timer *freeze_timer;
};

static bool
uses_run_dir(const struct service_child *c)
{
	return strcmp(c->set->rundir, RUN_DIR) == 0;
}

static bool
has_volume(const struct conf *conf, const char *name)
{
	for (unsigned i = 0; conf != NULL && i < conf->nservices; i++)
		if (conf_service_has_volume(&conf->services[i], name))
			return true;
	return false;
}

/* service_child.2 */
static bool
must_mount_wait(void *arg, const char *name)
{
	const struct service_child *c = arg;
	const struct parent_setup *set = c->set;

	if (set->start.tentative)
		return has_volume(set->conf, name) ||
		    has_volume(set->start.spare.conf, name);
	return has_volume(set->conf, name) &&
	    (!c->status.guarded ||
		c->revision != services_get_revision(set->conf));
}

static void
send_orders(struct service_child *c)
{
	if (!c->replaced)
		(void)supervise_send(&c->runner, M_SERVICES, &c->orders,
		    sizeof(c->orders), -1);
}

static uint64_t
find_mounted(const struct service_child *c)
{
	const struct conf *conf = c->set->conf;
	uint64_t mounted = 0;

	for (unsigned i = 0; i < conf->nservices; i++) {
		const struct conf_service *s = &conf->services[i];
		bool all = true;

		for (unsigned k = 0; k < s->nvolumes; k++)
			all &= volumes_is_mounted(c->volumes, s->volumes[k]);
		mounted |= (uint64_t)all << i;
	}
	return mounted;
}

/* Without services a runner may still have to remove their guards. */
static bool
needs_runner(const struct service_child *c)
{
	return c->phase == PHASE_SERVING && !c->set->start.tentative &&
	    (c->set->conf->nservices > 0 ||
		(uses_run_dir(c) && access(SERVICE_RECORD, F_OK) == 0));
}

static void
spawn_runner(struct service_child *c)
{
	const struct parent_setup *set = c->set;
	const struct runner_args args = { set->conf, set->self, set->rundir,
		set->statedir, c->orders };
	int fd = -1;
	pid_t pid = proc_fork(&fd, runner_main, &args);

	c->revision = services_get_revision(set->conf);
	c->status = (struct runner_status){ .guarded = false };
	c->replaced = false;
	c->ticks = 0;
	c->waits = !supervise_adopt(&c->runner, pid, fd);
	loop_timer_set(c->timer, TICK_US);
}

static void
kill_runner(struct service_child *c)
{
	c->replaced = true;
	supervise_signal(&c->runner, SIGKILL);
}

static void
enforce_lease(void *arg)
{
	struct service_child *c = arg;
	uint64_t us;

	if (c->phase == PHASE_SERVING && uses_run_dir(c) &&
	    (us = freezer_enforce(&c->freezer, c->set->conf,
		 find_mounted(c))) != 0)
		loop_timer_set(c->freeze_timer, us);
}

void
service_child_take_lease(struct service_child *c, const struct msg *m)
{
	struct rbuf r;

	rbuf_init(&r, m->data, m->len);
	c->freezer.lease.resume_until = rbuf_u64(&r);
	c->freezer.lease.run_until = rbuf_u64(&r);
	c->freezer.lease.is_lost |= rbuf_u8(&r) != 0;
	enforce_lease(c);
}

/* Follows each update of the volumes, and therefore each reload. */
static void
update_runner(void *arg)
{
	struct service_child *c = arg;
	const uint64_t mounted = c->orders.mounted;

	enforce_lease(c);
	c->orders.mounted = find_mounted(c);
	if (!c->runner.running) {
		if (!c->waits && needs_runner(c))
			spawn_runner(c);
	} else if (c->revision != services_get_revision(c->set->conf))
		kill_runner(c);
	else if (c->orders.mounted != mounted)
		send_orders(c);
}

static void
restart_runner(void *arg)
{
	struct service_child *c = arg;

	c->waits = false;
	update_runner(c);
}

static bool
on_runner_message(void *arg, const struct msg *m)
{
	struct service_child *c = arg;
	const bool guarded = c->status.guarded;

	if (m->type != M_SERVICES || m->len != sizeof(c->status))
		return false;
	memcpy(&c->status, m->data, m->len);
	c->ticks = 0;
	if (c->status.guarded && !guarded)
		volumes_wake(c->volumes);
	return true;
}

static void
report_remains(const char *service, const char *remains,
    enum stop_outcome outcome)
{
	log_info("service %s: %s", service, remains);
}

static void
run_release(const void *arg, int fd)
{
	(void)signal(SIGCHLD, SIG_DFL);
	(void)child_forked("service release", fd, -1);
	if (!service_release_all(report_remains))
		fatal("services: " SERVICE_DIR);
	_exit(0);
}

static void
end_release(struct service_child *c)
{
	c->phase = PHASE_OFF;
	c->released(NULL);
}

bool
service_child_has_locks(void)
{
	return kspaces_has_persistent(SERVICE_SPACE) ||
	    kspaces_has_persistent(GUEST_SPACE);
}

static bool
has_remains(const struct service_child *c)
{
	return uses_run_dir(c) &&
	    (service_child_has_locks() || service_has_held());
}

static void
start_release(void *arg)
{
	struct service_child *c = arg;
	int fd = -1;
	pid_t pid = proc_fork(&fd, run_release, NULL);

	if (supervise_adopt(&c->release, pid, fd))
		loop_timer_set(c->timer, TICK_US);
}

static void
on_release_exit(void *arg, const char *how)
{
	struct service_child *c = arg;

	if (c->release.status != 0) {
		log_warnx("services: their release is repeated: %s", how);
		supervise_restart(&c->release);
		return;
	}
	log_info("services: released");
	kspaces_set_persistent(SERVICE_SPACE, false); /* service_child.1 */
	kspaces_set_persistent(GUEST_SPACE, false);
	end_release(c);
}

static void
on_runner_exit(void *arg, const char *how)
{
	struct service_child *c = arg;

	if (c->phase == PHASE_RELEASING && has_remains(c))
		start_release(c);
	else if (c->phase == PHASE_RELEASING)
		end_release(c);
	else if (c->replaced)
		update_runner(c);
	else {
		log_warnx("services: %s", how);
		c->waits = true;
		supervise_restart(&c->runner);
	}
}

/* Counts timer runs, not time: the parent may have been stalled. */
static void
on_tick(void *arg)
{
	static const char stuck[] =
	    "SERVICE_STUCK: a process or an address of a service remains, so "
	    "this node stays out of the cluster; see its log, or fence it from "
	    "another node";
	struct service_child *c = arg;

	if (c->phase == PHASE_OFF || (c->phase == PHASE_SERVING && c->waits))
		return;
	loop_timer_set(c->timer, TICK_US);
	supervise_signal(&c->release, SIGCONT);
	if (++c->ticks != TICKS_MAX)
		return;
	if (c->phase == PHASE_RELEASING) {
		log_warnx("%s", stuck);
		down_note_write(c->set->opts.empty, stuck,
		    "systemd-cgls /clusterd.slice");
	} else {
		log_warnx("services: the runner hangs, and is killed");
		supervise_signal(&c->runner, SIGKILL);
	}
}

void
service_child_begin(struct service_child *c)
{
	c->phase = PHASE_SERVING;
	restart_runner(c);
}

bool
service_child_drain(struct service_child *c, const char *why)
{
	if (strcmp(c->orders.leave, why != NULL ? why : "") != 0) {
		/* The answer stays valid if only the reason changes. */
		c->status.drained &= why != NULL && c->orders.leave[0] != '\0';
		(void)strlcpy(c->orders.leave, why != NULL ? why : "",
		    sizeof(c->orders.leave));
		send_orders(c);
	}
	return why != NULL && c->phase == PHASE_SERVING && !c->status.drained &&
	    (c->runner.running || has_remains(c));
}

void
service_child_stop(struct service_child *c)
{
	if (c->phase == PHASE_SERVING)
		c->phase = PHASE_OFF;
	kill_runner(c);
}

void
service_child_end(struct service_child *c)
{
	if (uses_run_dir(c))
		freezer_kill_guests(c->set->conf);
	c->freezer = (struct freezer){ .is_paused = false };
	if (!c->runner.running && !has_remains(c)) {
		c->phase = PHASE_OFF;
		return;
	}
	c->phase = PHASE_RELEASING;
	c->ticks = 0;
	loop_timer_set(c->timer, TICK_US);
	if (c->runner.running)
		kill_runner(c);
	else
		start_release(c);
}

bool
service_child_is_busy(const struct service_child *c)
{
	return c->phase == PHASE_RELEASING;
}

static bool
refuse_message(void *arg, const struct msg *m)
{
	return false;
}

static const struct supervise_row runner_row = { .name = "services",
	.start = restart_runner,
	.message = on_runner_message,
	.exited = on_runner_exit };
static const struct supervise_row release_row = { .name = "service release",
	.channel = CHANNEL_OPTIONAL,
	.start = start_release,
	.message = refuse_message,
	.exited = on_release_exit };

struct service_child *
service_child_new(struct loop *loop, const struct parent_setup *set,
    struct volumes *volumes, void (*released)(void *))
{
	struct service_child *c = calloc(1, sizeof(*c));

	if (c == NULL)
		fatal("services");
	c->set = set;
	c->volumes = volumes;
	c->released = released;
	c->timer = loop_timer_new(loop, on_tick, c);
	c->freeze_timer = loop_timer_new(loop, enforce_lease, c);
	supervise_init(&c->runner, loop, &runner_row, c);
	supervise_init(&c->release, loop, &release_row, c);
	volumes_watch(volumes, must_mount_wait, update_runner, c);
	return c;
}

void
service_child_free(struct service_child *c)
{
	supervise_free(&c->runner);
	supervise_free(&c->release);
	loop_timer_free(c->timer);
	loop_timer_free(c->freeze_timer);
	free(c);
}
