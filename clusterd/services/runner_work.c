/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The runner's work that may block; runner_task.c runs it in a child. */

#include <errno.h>
#include <fcntl.h>
#include <stdalign.h>
#include <stdio.h>
#include <unistd.h>

#include "base/file.h"
#include "host/procfs.h"
#include "runner_internal.h"
#include "service_program.h"

/* This file exists from before a change of the record to the daemon-reload. */
#define RELOAD_DUE SERVICE_DIR "/reload"

/* runner_guard.2 */
static bool
record_services(const struct conf *c)
{
	for (unsigned i = 0; i < c->nservices; i++)
		if (!service_has_record(&c->services[i]) &&
		    !service_set_new(c->services[i].name, true))
			return false;
	return file_replace(RELOAD_DUE, "", 0) == 0 && service_write_record(c);
}

static bool
load_guards(const struct conf *c, char why[SERVICE_TEXT])
{
	struct units_probe p = { .unguarded = 0 };

	if (c->nservices > 0)
		(void)file_replace(SERVICE_IN_FORCE, "", 0);
	else
		(void)unlink(SERVICE_IN_FORCE);
	if (!service_is_recorded(c) && !record_services(c)) {
		(void)snprintf(why, SERVICE_TEXT, SERVICE_RECORD ": %s",
		    strerror(errno));
		return false;
	}
	if (access(RELOAD_DUE, F_OK) == -1) {
		for (unsigned i = 0; i < c->nservices && p.unguarded == 0; i++)
			units_probe(&c->services[i], &p);
		if (p.unguarded == 0)
			return true;
	}
	if (!units_control(NULL, (const char *[]){ "daemon-reload", NULL }, 0,
		3 * SYSTEMCTL_US, why))
		return false;
	(void)unlink(RELOAD_DUE);
	return true;
}

/* Adds the facts that do not come from systemd. */
static void
complete_probe(const struct conf_service *s, struct units_probe *p)
{
	programs_examine(s, p->obstacle, p->distrust);
	if (p->state == UNITS_FAILED && conf_service_is_guest(s))
		(void)guest_read_file(GUEST_FAILURE, s, p->cause);
	p->exposed = (p->loaded & p->unguarded) != 0 ||
	    (p->loaded != 0 && !service_has_record(s));
}

/* Returns a bit for each service that waits here for an operator. */
static uint64_t
find_paused(void)
{
	uint64_t paused = 0;

	for (unsigned i = 0; i < runner.args.conf->nservices; i++) {
		const struct service *s = &runner.services[i];

		if (s->held && (s->pause.halted || s->wish.pause != PAUSE_NONE))
			paused |= UINT64_C(1) << i;
	}
	return paused;
}

/* The entry may name a tag, or one path of a map; the mount has the device. */
static int
open_disk(const struct conf_fs *fs)
{
	struct procfs_volume v;
	const bool found =
	    procfs_find_volume(fs->mount, VOLUME_GFS | VOLUME_KERNEL, &v);

	return open(found ? v.source : fs->device,
	    O_RDONLY | O_DIRECT | O_CLOEXEC);
}

static void
disk_read_blocks(const struct conf_service *entry)
{
	static alignas(4096) char block[4096];

	for (unsigned i = 0; i < entry->nvolumes; i++) {
		const struct conf_fs *fs =
		    conf_fs_byname(runner.args.conf, entry->volumes[i]);
		const int fd = fs == NULL ? -1 : open_disk(fs);

		if (fd == -1)
			continue;
		(void)!read(fd, block, sizeof(block));
		close(fd);
	}
}

/* runner_load.2.  Returns a bit for each unchanged service. */
static uint64_t
load_scan_units(void)
{
	uint64_t same = 0;

	if (!units_list_active(runner.args.conf))
		return 0;
	for (unsigned i = 0; i < runner.args.conf->nservices; i++) {
		const struct service *s = &runner.services[i];

		if (s->held && units_are_unchanged(s->entry, &s->probe))
			same |= UINT64_C(1) << i;
	}
	return same;
}

static const struct service *
get_service(const struct conf_service *entry)
{
	return &runner.services[entry - runner.args.conf->services];
}

void
task_work(enum task_kind kind, const struct conf_service *entry,
    release_progress_fn progress, struct task_result *r)
{
	switch (kind) {
	case TASK_GUARD:
		r->ok = load_guards(runner.args.conf, r->text);
		break;
	case TASK_PROBE:
		units_probe(entry, &r->probe);
		break;
	case TASK_TARGET:
		/* The target stops the units before their volumes. */
		(void)units_control(entry, (const char *[]){ "start", NULL },
		    UINT32_MAX, SYSTEMCTL_US, r->text);
		units_probe(entry, &r->probe);
		break;
	case TASK_START:
		units_start(runner.args.conf, entry, find_paused(), &r->probe);
		break;
	case TASK_UNDO:
		units_undo_start(entry);
		units_probe(entry, &r->probe);
		break;
	case TASK_CHECK:
		r->ok = program_run_check(entry, r->text, r->output);
		break;
	case TASK_READY:
		r->ok = program_run_ready(entry, r->text, r->output);
		break;
	case TASK_RELEASE:
		r->outcome = service_release(entry, progress);
		break;
	case TASK_DISK:
		disk_read_blocks(entry);
		break;
	case TASK_SCAN:
		r->unchanged = load_scan_units();
		break;
	case TASK_EXAMINE:
		r->status = guest_examine(runner.args.conf, entry,
		    get_service(entry)->guest.role, GUEST_SCRIPT_US, r->text,
		    &r->mib);
		break;
	case TASK_WATCH:
		r->status = guest_watch(entry,
		    get_service(entry)->guest.watch.volumes, r->text);
		break;
	case TASK_RESUME:
		r->status = guest_resume(entry, r->text);
		break;
	case TASK_SEND:
		r->status = guest_send(runner.args.conf, entry,
		    &get_service(entry)->report.move, r->text);
		break;
	case TASK_ABORT:
		r->status = guest_abort(entry, &get_service(entry)->report.move,
		    r->text);
		break;
	}
	if (kind == TASK_PROBE || kind == TASK_START || kind == TASK_TARGET ||
	    kind == TASK_UNDO)
		complete_probe(entry, &r->probe);
	if (r->probe.state == UNITS_HALTED && service_is_held(entry->name))
		r->probe.halt =
		    units_explain_halt(runner.args.conf, entry, r->probe.unit);
}
