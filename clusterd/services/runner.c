/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The runner's process: its start, its loop, the keys and the parent. */

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "ipc/proto.h"
#include "runner_internal.h"

#define QUEUE_MAX 65536
#define BEAT_US	  (SERVICE_PROOF_US / 3)

static struct service *
find_service(const char *name)
{
	const struct conf *c = runner.args.conf;
	const struct conf_service *entry = conf_service_byname(c, name);

	return entry == NULL ? NULL : &runner.services[entry - c->services];
}

/* --- keys -------------------------------------------------------------- */

static void
note_key(const struct cl_kv_entry *e, bool exists)
{
	const size_t len = exists ? e->len : 0;
	char name[CONF_NAME_MAX + 1], vacate[SERVICE_KEY_LEN];
	struct service_report *report;
	struct service *s;
	uint16_t node;

	(void)snprintf(vacate, sizeof(vacate), SERVICE_VACATE_KEY,
	    runner.args.self);
	if (strcmp(e->key, vacate) == 0)
		runner.vacates = exists;
	if (!service_parse_key(e->key, name, &node))
		return;
	if ((s = find_service(name)) == NULL) {
		if (exists && node == runner.args.self)
			(void)cl_kv_delete(runner.cl, e->key, 0, 0, NULL, NULL);
	} else if (node == 0) {
		service_decode_wish(e->data, len, &s->shared);
		s->shared_version = exists ? e->version : 0;
	} else if ((report = runner_find_report(s, node)) != NULL) {
		service_decode_report(e->data, len, report);
		s->heard_at[report - s->reports] = clock_boot_us();
	}
}

static void
on_key(void *arg, const struct cl_kv_entry *e)
{
	note_key(e, true);
}

static void
on_key_deleted(void *arg, const struct cl_kv_entry *e)
{
	note_key(e, false);
}

static void
on_keys_ready(void *arg)
{
	runner.has_keys = true;
}

static void
on_keys_failed(void *arg, int error, const char *why)
{
	fatalx("services: cannot watch the keys: %s", why);
}

static void
on_put(void *arg, int error, const char *why, const struct cl_kv_entry *e)
{
	struct service *s = arg;

	s->puts--;
	if (e != NULL)
		note_key(e, true);
	if (error != 0)
		s->put_at = clock_boot_us() + RUNNER_TICK_US;
	if (error == ENOSPC)
		log_warnx("service %s: cannot report on it: %s", s->entry->name,
		    why);
}

static void
put_key(struct service *s, uint16_t node, struct wbuf *w)
{
	char key[SERVICE_KEY_LEN];

	service_name_key(key, s->entry->name, node);
	s->puts +=
	    cl_kv_put(runner.cl, key, w->data, w->len, node == 0 ? CL_KV_IF : 0,
		s->shared_version, on_put, s) == 0;
}

/* The stored wish is offered before the report that names its serial. */
static void
publish_keys(struct service *s)
{
	const bool offers = service_is_newer(&s->wish, &s->shared);
	struct wbuf now, was;

	if (s->puts > 0 || !runner_is_due(s->put_at))
		return;
	if (offers || s->note.serial != 0) {
		service_encode_wish(&now, offers ? &s->wish : &s->note);
		put_key(s, 0, &now);
		wbuf_free(&now);
	}
	if (runner.ticks && runner.now >= s->beat_at) {
		s->beat_at = runner.now + BEAT_US;
		s->report.beat++;
	}
	service_encode_report(&now, &s->report);
	service_encode_report(&was, runner_find_report(s, runner.args.self));
	if (!wbuf_equal(&now, &was))
		put_key(s, runner.args.self, &now);
	wbuf_free(&now);
	wbuf_free(&was);
}

/* An earlier runner of this incarnation has left its counts in its reports. */
static void
restore_reports(uint64_t incarnation)
{
	for (unsigned i = 0; i < runner.args.conf->nservices; i++) {
		struct service_report *now = &runner.services[i].report;
		const struct service_report *was =
		    runner_find_report(&runner.services[i], runner.args.self);

		now->incarnation = incarnation;
		/* Only the held file can continue a migration. */
		if (now->move.serial == 0 && !service_is_moving(was))
			now->move = was->move;
		if (was->incarnation != incarnation)
			continue;
		runner.services[i].check.answered |=
		    runner.services[i].started &&
		    was->state == SERVICE_RUNNING && !was->unchecked;
		now->round = was->round;
		now->beat = was->beat;
		now->starts += was->starts;
		now->interruptions += was->interruptions;
		if (was->revision == now->revision && !now->failed) {
			now->failed = was->failed;
			now->retries = was->retries;
			now->crashes = was->crashes;
			now->outcome = was->outcome;
			(void)strlcpy(now->error, was->error, SERVICE_TEXT);
			(void)strlcpy(now->output, was->output, SERVICE_BRIEF);
		}
	}
	runner.synced = true;
}

static void
on_view(void *arg, const struct cl_view *v)
{
	runner.view = *v;
	if (v->quorate && runner.quorate_since == 0)
		runner.quorate_since = clock_boot_us();
}

/* --- the loop ---------------------------------------------------------- */

/* The guards of an earlier entry stay until it is released. */
static void
tend_guards(void)
{
	const struct conf *c = runner.args.conf;

	if (task_take(&runner.guard_task)) {
		runner.guards_loaded = true;
		for (unsigned i = 0; i < c->nservices; i++)
			runner.services[i].guard.is_new =
			    service_is_new(c->services[i].name);
		if (!runner.guard_task.result.ok)
			log_warnx("services: their guards are out of date: %s",
			    runner.guard_task.result.text);
	}
	if (runner.ticks && runner.guard_task.result.ok &&
	    !service_is_recorded(c))
		runner.guard_task.result.ok = false;
	if (runner.machine != NULL || runner.guard_task.result.ok ||
	    runner.guard_task.pid != 0 || runner_has_obsolete() ||
	    !runner_is_due(runner.guard_at))
		return;
	runner.guard_at = runner.now + 10 * RUNNER_TICK_US;
	task_start(&runner.guard_task, TASK_GUARD, NULL);
}

static void
send_status(void)
{
	struct runner_status now = { .guarded = true,
		.drained = runner.args.orders.leave[0] != '\0' };

	for (struct service *s = runner.services;
	     s < runner.services + runner.n; s++) {
		now.guarded &= runner.machine != NULL || s->obsolete ||
		    s->shares ||
		    (s->probed && s->probe.state != UNITS_UNKNOWN &&
			s->state < SERVICE_STOPPING);
		now.drained &= s->state <= SERVICE_LOCKING ||
		    s->state == SERVICE_STUCK || s->released;
	}
	now.guarded |= runner.sent.guarded;
	if (runner.ticks || memcmp(&now, &runner.sent, sizeof(now)) != 0)
		(void)ipc_send(runner.parent, M_SERVICES, 0, &now, sizeof(now),
		    -1);
	runner.sent = now;
}

static void
update_all(void *arg)
{
	if (cl_dispatch(runner.cl) == ENOTCONN)
		_exit(1);
	runner.now = clock_boot_us();
	runner.ticks = runner.now >= runner.tick_at;
	if (runner.ticks)
		runner.tick_at = runner.now + RUNNER_TICK_US;
	runner.wake_at = runner.tick_at;
	for (unsigned i = 0; i < runner.view.nmembers; i++)
		if (runner.has_keys && !runner.synced &&
		    runner.view.members[i].node == runner.args.self)
			restore_reports(runner.view.members[i].incarnation);
	tend_guards();
	load_advance();
	for (struct service *s = runner.services;
	     s < runner.services + runner.n; s++) {
		service_advance(s);
		/* service_keys.2.  A paused guest waits for no other entry. */
		if (runner.synced && !s->obsolete &&
		    (!runner_has_obsolete() || s->report.move.serial != 0) &&
		    (s->probed || s->held || runner.machine != NULL))
			publish_keys(s);
	}
	lock_tend_spaces();
	send_status();
	loop_timer_set(runner.timer, runner.wake_at - runner.now);
}

/* update_all() follows each turn. */
static void
on_timer(void *arg)
{
}

static void
on_readable(void *arg, unsigned what)
{
}

static void
on_orders(void *arg, const struct msg *m)
{
	if (m->type == M_SERVICES && m->len == sizeof(runner.args.orders))
		memcpy(&runner.args.orders, m->data, m->len);
}

static void
on_parent_lost(void *arg, int error)
{
	_exit(1);
}

static void
load_services(const struct conf *c)
{
	struct service_list *held = calloc(1, sizeof(*held));
	const struct conf_service *entry;
	struct service *all, *s;

	runner.services = all =
	    calloc(c->nservices + CONF_SERVICES_MAX, sizeof(*all));
	runner.found = held;
	if (all == NULL || held == NULL)
		fatal("services");
	for (; runner.n < c->nservices; runner.n++) {
		s = &all[runner.n];
		s->entry = &c->services[runner.n];
		s->report.revision = conf_service_revision(c, s->entry);
		s->report.extended = s->report.resumes = true;
		s->plugged_at = runner.now;
		service_load_wish(s);
	}
	failover_load();
	if (runner.machine != NULL)
		return;
	if ((runner.files = service_lock_files()) == -1 ||
	    !service_read_mended(held, c->services, c->nservices))
		fatal("services: " SERVICE_DIR);
	for (unsigned i = 0; i < held->n; i++) {
		entry = conf_service_byname(c, held->v[i].name);
		if (entry != NULL &&
		    conf_service_same_parts(entry, &held->v[i]))
			s = &all[entry - c->services];
		else {
			s = &all[runner.n++];
			s->entry = &held->v[i];
			s->obsolete = true;
		}
		service_resume(s);
	}
}

void
runner_main(const void *args, int fd)
{
	static const struct ipc_ops parent_ops = { .message = on_orders,
		.lost = on_parent_lost };
	static const struct cl_kv_ops key_ops = { on_key, on_key_deleted,
		on_keys_ready, on_keys_failed };
	char path[PATH_MAX];
	struct cl_watch *watch;

	(void)signal(SIGCHLD, SIG_DFL);
	runner.args = *(const struct runner_args *)args;
	runner.loop = child_forked("services", fd, -1);
	runner.files = -1;
	runner.now = clock_boot_us();
	runner.machine = service_check_machine(runner.args.rundir);
	load_services(runner.args.conf);
	(void)snprintf(path, sizeof(path), "%s/control.sock",
	    runner.args.rundir);
	if ((errno = cl_open(path, &runner.cl)) != 0 ||
	    (errno = cl_watch_views(runner.cl, on_view, NULL)) != 0 ||
	    (errno = cl_kv_watch(runner.cl, SERVICE_PREFIX, 0, &key_ops, NULL,
		 &watch)) != 0)
		fatal("services: %s", path);
	runner.parent =
	    ipc_new(runner.loop, PROC_FD, QUEUE_MAX, &parent_ops, NULL);
	runner.timer = loop_timer_new(runner.loop, on_timer, NULL);
	(void)loop_io_new(runner.loop, cl_fd(runner.cl), LOOP_READ, on_readable,
	    NULL);
	loop_timer_set(runner.timer, 0);
	loop_run(runner.loop, update_all, NULL);
	_exit(1);
}
