/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Events only change a volume's state.  volumes_update() then compares each
 * state with the mounts that exist, and starts the next job.
 */

#include <sys/mount.h>

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "base/log.h"
#include "config/conf_reservation.h"
#include "volume_unit.h"
#include "volumes_internal.h"

#define JOIN_US	  UINT64_C(2000000) /* lets the node join first */
#define RETRY_US  UINT64_C(5000000) /* runner.13 */
#define SCAN_US	  UINT64_C(50000)
#define SEARCH_US UINT64_C(3000000)
#define USERS_US  UINT64_C(10000000)
#define FLUSH_US  UINT64_C(60000000)
#define SWEEP_US  UINT64_C(2000000)
#define GONE_US	  UINT64_C(60000000) /* writers wait this long for a remount */
#define SWEEPS	  3

struct volume *
volume_find(const struct volumes *vs, const char *dir)
{
	struct volume *v;

	TAILQ_FOREACH(v, &vs->list, link)
		if (strcmp(v->dir, dir) == 0)
			return v;
	return NULL;
}

struct volume *
volume_get(struct volumes *vs, const char *dir)
{
	struct volume *v = volume_find(vs, dir);

	if (v != NULL)
		return v;
	if ((v = calloc(1, sizeof(*v))) == NULL)
		fatal("volumes");
	(void)strlcpy(v->dir, dir, sizeof(v->dir));
	v->hold = -1;
	TAILQ_INSERT_TAIL(&vs->list, v, link);
	return v;
}

void
volume_set_state(struct volume *v, enum volume_state state)
{
	if (v->job.kind == JOB_MOUNT && state != VOL_MOUNTED)
		job_cancel(&v->job);
	job_cancel(&v->users);
	if (v->state == VOL_MOUNTED && state != VOL_MOUNTED)
		v->lost = clock_boot_us();
	v->state = state;
	v->by_name = false;
	v->attempts = 0;
	v->why[0] = '\0';
	v->job.next = v->search.next = v->flush.next = 0;
	v->hides |= state == VOL_MOUNTED; /* until it is checked */
	if (state == VOL_MOUNTED)
		v->cover = COVER_MOUNTED;
}

/* A FUSE mount may be dead. */
bool
volume_is_attached(const struct volume *v)
{
	return procfs_find_volume(v->dir,
	    v->kernel ? VOLUME_KERNEL : VOLUME_GFS, NULL);
}

/* --- jobs -------------------------------------------------------------- */

static void
retry_later(struct volumes *vs, struct volume *v, const char *why)
{
	uint64_t delay = MIN(VOLUME_POLL_US << MIN(v->attempts, 5u), RETRY_US);

	if (v->job.kind == JOB_MOUNT) {
		v->attempts++;
		volume_answer(vs, v, EIO, "%s is not mounted%s: %s", v->fs,
		    volume_is_automatic(v) ? " yet, and is tried again" : "",
		    why);
		v->by_name = false;
	} else if (strcmp(v->why, why) != 0)
		log_warnx("fs %s: %s cannot be unmounted: %s; fuser -vm %s "
			  "lists the processes that use it",
		    v->fs, v->dir, why, v->dir);
	(void)strlcpy(v->why, why, sizeof(v->why));
	v->job.next = clock_boot_us() + delay;
}

static bool
refuse_held(struct volumes *vs, struct volume *v)
{
	if (v->wish != VOLUME_UNMOUNT || !hold_has_held_writes(v->hold))
		return false;
	volume_answer(vs, v, EBUSY,
	    "refused: the array is full or read-only, so an unmount would lose "
	    "the held writes of %s; make the array accept writes, or type: "
	    "umount %s --force",
	    v->fs, v->fs);
	return true;
}

static void
record_loss(struct volume *v, const char *why)
{
	v->unwritten = clock_boot_us();
	log_warnx("fs %s: unsynced data on %s may be lost: %s", v->fs, v->dir,
	    why);
}

/*
 * A file system in an image keeps data in memory, which the mount cannot write
 * back by itself.  Returns true when the mount may end.
 */
static bool
flush_loops(struct volumes *vs, struct volume *v)
{
	v->dev = hold_get_device(v->hold);
	if (v->dev == 0)
		return true;
	if (v->flush.next == 0) {
		v->flush.next = clock_boot_us() + FLUSH_US;
		if (v->flush.pid == 0 &&
		    !job_start(&v->flush, JOB_FLUSH_LOOPS, vs, v))
			log_warn("fs %s: cannot flush its loop devices", v->fs);
	}
	if (v->flush.pid != 0 && !v->flush.cancelled &&
	    clock_boot_us() >= v->flush.next) {
		job_cancel(&v->flush);
		record_loss(v, "a loop device was not flushed in time");
	}
	return v->flush.pid == 0 || v->flush.cancelled;
}

static void
finish_job(struct volumes *vs, struct volume *v, const char *error)
{
	switch (v->job.kind) {
	case JOB_RESTART_UNIT:
		if (error[0] != '\0')
			log_warnx("fs %s: its units may need a restart: %s",
			    v->fs, error);
		break;
	default:
		if (error[0] != '\0')
			retry_later(vs, v, error);
		/* mount.gfs -r does nothing if the dead mount has gone. */
		else if (v->job.kind == JOB_MOUNT && v->state == VOL_WANTED &&
		    (v->worker != 0 || v->exited || volume_is_attached(v)))
			volume_set_state(v, VOL_MOUNTED);
		break;
	}
}

static void
start_job(struct volumes *vs, struct volume *v, enum job_kind kind)
{
	if (!job_start(&v->job, kind, vs, v))
		finish_job(vs, v, strerror(errno));
}

static void
judge_users(struct volumes *vs, struct volume *v, const char *users)
{
	if (v->command == 0 || v->wish != VOLUME_UNMOUNT || refuse_held(vs, v))
		return;
	if (users[0] != '\0')
		volume_answer(vs, v, EBUSY,
		    "refused: programs use %s: %s; stop them, or type: umount "
		    "%s --force",
		    v->fs, users, v->fs);
	else
		v->wish = VOLUME_UNMOUNT_FORCE;
}

/* The search can hang on another file system, so nothing else waits for it. */
static void
find_users(struct volumes *vs, struct volume *v)
{
	if (v->users.pid == 0) {
		v->users.next = clock_boot_us() + USERS_US;
		if (!job_start(&v->users, JOB_FIND_USERS, vs, v))
			judge_users(vs, v, strerror(errno));
	} else if (clock_boot_us() >= v->users.next) {
		job_cancel(&v->users);
		volume_answer(vs, v, EBUSY,
		    "refused: the search for users of %s hangs; check the other "
		    "mounts, or type: umount %s --force",
		    v->fs, v->fs);
	}
}

void
volumes_reap(struct volumes *vs)
{
	char error[VOLUME_TEXT];
	struct volume *v;

	if (job_reap(&vs->reload, error) && error[0] != '\0')
		log_warnx("the units of the volumes are out of date: %s; type: "
			  "systemctl daemon-reload",
		    error);
	TAILQ_FOREACH(v, &vs->list, link) {
		if (job_reap(&v->job, error) && !v->job.cancelled)
			finish_job(vs, v, error);
		if (job_reap(&v->users, error) && !v->users.cancelled)
			judge_users(vs, v, error);
		if (job_reap(&v->flush, error) && !v->flush.cancelled &&
		    error[0] != '\0')
			record_loss(v, error);
		(void)job_reap(&v->killer, error);
		if (job_reap(&v->search, v->stale) && v->stale[0] != '\0')
			v->search.next = clock_boot_us() + SEARCH_US;
	}
	loop_timer_set(vs->timer, 0);
}

/* --- the next step of a volume ----------------------------------------- */

/* The mount has ended while the node was in service. */
static void
choose_state_after_exit(const struct volumes *vs, struct volume *v)
{
	/* With that driver, the next mount waits for a proof of access. */
	const bool proves = v->end == HOLD_END_FENCED &&
	    conf_reservation(vs->set->conf) != NULL;
	uint64_t now = clock_boot_us();
	unsigned recent = 0;

	for (unsigned i = 0; i < REMOUNTS_PER_HOUR; i++)
		recent += v->remounts[i] != 0 &&
		    now - v->remounts[i] < VOLUME_HOUR_US;
	if (!volume_is_automatic(v) || !volume_is_attached(v))
		volume_set_state(v, VOL_UNMOUNTED);
	else if (v->end == HOLD_END_ASKED ||
	    (v->end >= HOLD_END_DAMAGE && !proves) ||
	    recent == REMOUNTS_PER_HOUR)
		volume_set_state(v, VOL_FAILED);
	else {
		memmove(v->remounts, v->remounts + 1,
		    sizeof(v->remounts) - sizeof(now));
		v->remounts[REMOUNTS_PER_HOUR - 1] = now;
		v->replaced = now;
		v->withdrew = v->end == HOLD_END_FAULT;
		volume_set_state(v, VOL_WANTED);
		v->job.next = now + (VOLUME_POLL_US << 2 * recent);
	}
}

/* mount.clusterd creates the file when the volume's unit starts. */
static bool
take_request(const struct volumes *vs, const struct volume *v)
{
	char path[PATH_MAX];

	snprintf(path, sizeof(path), VOLUME_REQUEST, vs->set->rundir,
	    v->entry.name);
	return vs->systemd && volume_is_automatic(v) && unlink(path) == 0;
}

/* Applies the changes that other programs have made. */
static void
observe_volume(struct volumes *vs, struct volume *v)
{
	if (v->exited && v->state == VOL_MOUNTED)
		choose_state_after_exit(vs, v);
	v->exited = false;
	/* Neither the kernel's gfs2 nor a mount with lock_nolock registers. */
	if (v->worker == 0 && v->state == VOL_MOUNTED && !volume_is_attached(v))
		volume_set_state(v, v->kernel ? VOL_UNMOUNTED : VOL_WANTED);
	else if (v->kernel && v->state != VOL_MOUNTED && v->command == 0 &&
	    vs->suspended == NULL && vs->serving && volume_is_attached(v))
		volume_set_state(v, VOL_MOUNTED);
	if (take_request(vs, v) && v->state == VOL_UNMOUNTED)
		volume_set_state(v, VOL_WANTED);
}

/* Only call this when no worker runs. */
static void
detach_dead_mounts(struct volumes *vs, struct volume *v)
{
	if (volume_is_automatic(v) &&
	    procfs_find_volume(v->dir, VOLUME_GFS, NULL))
		cover_put_beneath(v->dir);
	while (procfs_find_volume(v->dir, VOLUME_GFS, NULL) &&
	    umount2(v->dir, MNT_DETACH | UMOUNT_NOFOLLOW) == 0)
		vs->scan_at = 1;
	if (volume_is_automatic(v))
		volume_cover(vs, v);
}

static void
mount_when_due(struct volumes *vs, struct volume *v)
{
	if (!vs->serving || (v->kernel && !vs->kernel_ready))
		return;
	if (volume_is_removed(vs, v)) {
		if (vs->tentative || v->worker != 0)
			return;
		log_info("fs %s: cluster.yaml no longer has it on %s", v->fs,
		    v->dir);
		detach_dead_mounts(vs, v);
		volume_set_state(v, VOL_UNMOUNTED);
	} else if (!volume_is_automatic(v) && !v->by_name &&
	    (v->program[0] == '\0' || !volume_is_attached(v))) {
		/* A mount by hand may be starting. */
		if (v->worker != 0 && v->program[0] != '\0')
			return;
		if (v->program[0] != '\0')
			log_info("fs %s: %s was unmounted: it is not mounted "
				 "again",
			    v->fs, v->dir);
		volume_set_state(v, VOL_UNMOUNTED);
	} else if (vs->must_wait != NULL &&
	    vs->must_wait(vs->arg, v->entry.name))
		volume_answer(vs, v, EAGAIN,
		    "%s is mounted as soon as its services are guarded; see: "
		    "service",
		    v->fs);
	else if (clock_boot_us() >= v->job.next) {
		if (volume_is_automatic(v) && v->worker == 0 &&
		    v->attempts == 0)
			volume_cover(vs, v);
		start_job(vs, v, JOB_MOUNT);
	}
}

static void
unmount_volume(struct volumes *vs, struct volume *v)
{
	if (v->kernel && volume_is_attached(v)) {
		if (v->why[0] != '\0')
			volume_answer(vs, v, EBUSY, "%s", v->why);
		if (clock_boot_us() >= v->job.next)
			start_job(vs, v, JOB_UNMOUNT_KERNEL);
	} else if (v->command != 0 && v->worker == 0) {
		detach_dead_mounts(vs, v);
		if (v->unwritten >= v->commanded)
			volume_answer(vs, v, EIO,
			    "%s is unmounted, but its mount ended before it had "
			    "written everything; see: log",
			    v->fs);
		volume_answer(vs, v, 0,
		    "%s is unmounted on this node, until: mount %s", v->fs,
		    v->fs);
	} else if (v->command != 0 && flush_loops(vs, v))
		mounts_terminate(vs->mounts, v->worker,
		    "the operator unmounts it");
}

/*
 * Any program may unmount the volume, its dead mount or its cover, even before
 * the mount table has shown it to us.  A failed attempt is repeated.
 */
static void
restore_cover(const struct volumes *vs, struct volume *v)
{
	if (!volume_is_automatic(v))
		return;
	if (cover_top(v->dir) != TOP_OTHER)
		v->cover = COVER_MOUNTED;
	else if (v->cover != COVER_LASTING)
		volume_cover(vs, v);
}

static void
advance_volume(struct volumes *vs, struct volume *v)
{
	const bool leaves = v->command != 0 && v->wish != VOLUME_MOUNT;

	restore_cover(vs, v);
	if (leaves && v->state != VOL_STOPPED &&
	    (v->wish == VOLUME_UNMOUNT_FORCE || !volume_is_attached(v)))
		volume_set_state(v, VOL_STOPPED);
	if (v->job.pid != 0)
		return;
	observe_volume(vs, v);
	if (v->lost != 0 && v->state != VOL_MOUNTED && vs->units &&
	    volume_is_automatic(v) && volume_is_attached(v))
		start_job(vs, v, JOB_RESTART_UNIT);
	else if (leaves && v->state != VOL_STOPPED)
		find_users(vs, v);
	else if (leaves || vs->suspended != NULL)
		unmount_volume(vs, v);
	else if (v->state == VOL_WANTED)
		mount_when_due(vs, v);
	else
		volume_answer(vs, v, v->state == VOL_MOUNTED ? 0 : EIO,
		    v->state == VOL_MOUNTED ?
			"%s is mounted on %s" :
			"the mount of %s on %s has ended; see: health",
		    v->fs, v->dir);
	v->lost = 0;
}

static void
find_stale_users(struct volumes *vs, struct volume *v)
{
	if (v->state == VOL_MOUNTED && !v->kernel && !v->undecided &&
	    v->search.pid == 0 && clock_boot_us() >= v->search.next &&
	    job_start(&v->search, JOB_FIND_STALE, vs, v))
		v->search.next = UINT64_MAX;
}

/* A platform restarts its programs at once, so kills wait for the remount. */
static enum kill_stage
choose_kill_stage(const struct volume *v)
{
	if (!v->entry.kill_stale || v->kernel)
		return KILL_NOBODY;
	if (v->live != 0)
		return v->state == VOL_MOUNTED ? KILL_CONTAINERS : KILL_NOBODY;
	if (clock_boot_us() - v->down >= GONE_US)
		return KILL_WRITERS;
	return v->attempts > 0 ? KILL_LOCKERS : KILL_NOBODY;
}

/*
 * A process may fork during a sweep, so each stage has several.  Their number
 * is limited, because a restarted program may get the same dead bind mount.
 */
static void
kill_stale_users(struct volumes *vs, struct volume *v)
{
	const dev_t live = hold_get_device(v->hold);
	const uint64_t now = clock_boot_us();
	enum kill_stage stage;

	if (live != 0 && live != v->live)
		volume_record_device(vs->set->rundir, v->dir, live);
	if (v->live != 0 || v->down == 0)
		v->down = now;
	v->live = live;
	job_log_kills(&v->killer);
	if ((stage = choose_kill_stage(v)) != v->stage) {
		job_cancel(&v->killer);
		v->stage = stage;
		v->killer.next = v->sweeps = 0;
	}
	if (stage != KILL_NOBODY && v->sweeps < SWEEPS && v->killer.pid == 0 &&
	    now >= v->killer.next &&
	    job_start(&v->killer, JOB_KILL_STALE, vs, v)) {
		v->sweeps++;
		v->killer.next = now + SWEEP_US;
	}
}

static bool
is_obsolete(const struct volume *v)
{
	return v->entry.name[0] == '\0' && v->state == VOL_UNMOUNTED &&
	    !v->seen && v->worker == 0 && v->job.pid == 0 &&
	    v->search.pid == 0 && v->flush.pid == 0 && v->users.pid == 0 &&
	    v->killer.pid == 0 && v->command == 0;
}

bool
volumes_stop_services(const struct volumes *vs)
{
	const struct volume *v;

	TAILQ_FOREACH(v, &vs->list, link)
		if (v->job.pid != 0 && v->job.kind == JOB_RESTART_UNIT)
			return true;
	return false;
}

static bool
flush_all_loops(struct volumes *vs)
{
	struct volume *v;
	bool done = true;

	TAILQ_FOREACH(v, &vs->list, link)
		done = flush_loops(vs, v) && done;
	return done;
}

static void
add_name(const struct volume *v, char *text, size_t size)
{
	size_t len = strlen(text);

	snprintf(text + len, size - len, "%s%s", len == 0 ? "" : ",", v->fs);
}

bool
volumes_list_held(const struct volumes *vs, char *text, size_t size)
{
	const struct volume *v;

	text[0] = '\0';
	TAILQ_FOREACH(v, &vs->list, link)
		if (hold_has_held_writes(v->hold))
			add_name(v, text, size);
	return text[0] != '\0';
}

void
volumes_list_unwritten(const struct volumes *vs, uint64_t since, char *text,
    size_t size)
{
	const struct volume *v;

	text[0] = '\0';
	TAILQ_FOREACH(v, &vs->list, link)
		if (v->unwritten > since)
			add_name(v, text, size);
}

void
volumes_update(void *arg)
{
	struct volumes *vs = arg;
	uint64_t now = clock_boot_us(), delay = VOLUME_POLL_US;
	struct volume *v, *next;

	if (vs->tentative && !vs->set->start.tentative)
		volumes_apply_conf(vs);
	if (vs->units && !mount_points_equal(&vs->loaded, &vs->points) &&
	    vs->reload.pid == 0 &&
	    job_start(&vs->reload, JOB_RELOAD_UNITS, vs, NULL))
		vs->loaded = vs->points;
	TAILQ_FOREACH(v, &vs->list, link)
		advance_volume(vs, v);
	if (vs->must_signal && !volumes_stop_services(vs) &&
	    flush_all_loops(vs)) {
		vs->must_signal = false;
		mounts_signal(vs->mounts, SIGTERM, vs->suspended);
	}
	if (vs->scan_at > now)
		delay = vs->scan_at - now;
	else if (vs->scan_at != 0)
		vs->scan_at = dead_mounts_scan(vs) ? now + delay : 0;
	TAILQ_FOREACH_SAFE(v, &vs->list, link, next) {
		kill_stale_users(vs, v);
		find_stale_users(vs, v);
		if (is_obsolete(v)) {
			TAILQ_REMOVE(&vs->list, v, link);
			free(v);
		}
	}
	volumes_save(vs);
	volumes_report(vs);
	loop_timer_set(vs->timer, delay);
	if (vs->updated != NULL)
		vs->updated(vs->arg);
}

/* --- events ------------------------------------------------------------ */

static void
update_and_scan(struct volumes *vs)
{
	vs->scan_at = clock_boot_us() + SCAN_US;
	volumes_update(vs);
}

void
volumes_add_mount(struct volumes *vs, pid_t worker, const char *fs,
    const char *dir)
{
	struct volume *v = volume_get(vs, dir);

	/* The engine may have accepted it before it knew of the stop. */
	vs->must_signal |= vs->suspended != NULL;
	/* Another volume on top of a live one does not take over its state. */
	if (v->worker != 0 && strcmp(v->table, fs) != 0 &&
	    volume_is_attached(v))
		return;
	(void)strlcpy(v->table, fs, sizeof(v->table));
	if (!volume_is_automatic(v) && !v->by_name)
		(void)strlcpy(v->fs, fs, sizeof(v->fs));
	v->worker = worker;
	if (v->hold != -1)
		close(v->hold);
	v->hold = hold_open(worker);
	v->kernel = v->exited = false;
	v->seen = v->undecided = true;
	volume_read_command_line(v);
	/* Otherwise our own job decides, which accepts a mount by hand. */
	if (v->state != VOL_WANTED)
		volume_set_state(v, vs->suspended ? VOL_WANTED : VOL_MOUNTED);
	v->job.next = MIN(v->job.next, clock_boot_us() + JOIN_US);
	update_and_scan(vs);
}

void
volumes_end_mount(struct volumes *vs, pid_t worker, bool in_service)
{
	struct volume *v;

	TAILQ_FOREACH(v, &vs->list, link) {
		if (v->worker != worker)
			continue;
		v->worker = 0;
		v->kernel = v->entry.driver == SIDE_KERNEL;
		v->exited = in_service;
		v->end = hold_end_of(worker);
		if (hold_has_lost_writes(v->hold))
			record_loss(v,
			    "its mount ended before it had written everything");
		if (v->hold != -1)
			close(v->hold);
		v->hold = -1;
		v->lost = clock_boot_us();
	}
	update_and_scan(vs);
}

static void
want_automatic(struct volumes *vs)
{
	struct volume *v;

	TAILQ_FOREACH(v, &vs->list, link)
		if (v->state == VOL_WANTED ||
		    (volume_is_automatic(v) &&
			(v->state == VOL_UNMOUNTED || v->state == VOL_FAILED)))
			volume_set_state(v, VOL_WANTED);
}

/* All mounts end, and are wanted back afterwards. */
static void
interrupt_all(struct volumes *vs, const char *why)
{
	struct volume *v;

	TAILQ_FOREACH(v, &vs->list, link) {
		if (v->state == VOL_MOUNTED || v->state == VOL_WANTED)
			volume_set_state(v, VOL_WANTED);
		volume_answer(vs, v, ESHUTDOWN, "%s", why);
	}
}

void
volumes_begin(struct volumes *vs)
{
	struct volume *v;

	vs->serving = true;
	want_automatic(vs);
	TAILQ_FOREACH(v, &vs->list, link)
		if (v->program[0] != '\0' && volume_is_attached(v))
			v->job.next = clock_boot_us() + JOIN_US;
	update_and_scan(vs);
}

void
volumes_end(struct volumes *vs)
{
	vs->serving = vs->kernel_ready = false;
	vs->reported.len = 0;
	interrupt_all(vs, "the node is out of service");
	loop_timer_set(vs->timer, 0);
}

void
volumes_allow_kernel(struct volumes *vs)
{
	vs->kernel_ready = true;
	volumes_update(vs);
}

void
volumes_suspend(struct volumes *vs, const char *why)
{
	vs->suspended = why;
	vs->must_signal = true;
	interrupt_all(vs, why);
	volumes_update(vs);
}

void
volumes_resume(struct volumes *vs)
{
	vs->suspended = NULL;
	vs->must_signal = false;
	want_automatic(vs);
	update_and_scan(vs);
}

void
volumes_reload(struct volumes *vs)
{
	volumes_apply_conf(vs);
	update_and_scan(vs);
}

/* By its name or else, while it is mounted, by the name in its lock table. */
static struct volume *
find_entry(const struct volumes *vs, const char *name)
{
	struct volume *v, *by_table = NULL;

	TAILQ_FOREACH(v, &vs->list, link) {
		if (v->entry.name[0] == '\0')
			continue;
		if (strcmp(v->entry.name, name) == 0)
			return v;
		if (v->worker != 0 && strcmp(v->table, name) == 0)
			by_table = v;
	}
	return by_table;
}

void
volumes_run_command(struct volumes *vs, struct rbuf *r)
{
	struct volume *v, asked = { .command = rbuf_u64(r) };

	asked.wish = (enum volume_command)rbuf_u8(r);
	rbuf_str(r, asked.fs, sizeof(asked.fs));
	if (!rbuf_done(r) || asked.wish > VOLUME_UNMOUNT_FORCE) {
		log_warnx("engine: malformed command for a volume");
		return;
	}
	v = find_entry(vs, asked.fs);
	if (v == NULL)
		volume_answer(vs, &asked, ENOENT,
		    "this node has no volume \"%s\"; see filesystems in "
		    "cluster.yaml",
		    asked.fs);
	else if (vs->suspended != NULL && asked.wish == VOLUME_MOUNT)
		volume_answer(vs, &asked, EAGAIN, "%s is not mounted: %s",
		    v->fs, vs->suspended);
	else {
		volume_answer(vs, v, EAGAIN, "a later command has replaced it");
		v->command = asked.command;
		v->wish = asked.wish;
		v->commanded = clock_boot_us();
		(void)refuse_held(vs, v);
		if (v->wish == VOLUME_MOUNT &&
		    (v->state != VOL_MOUNTED || !volume_is_attached(v))) {
			if (v->state != VOL_WANTED)
				volume_set_state(v, VOL_WANTED);
			v->by_name = true;
			v->job.next = 0;
		}
		update_and_scan(vs);
	}
}

struct volumes *
volumes_new(struct loop *loop, const struct parent_setup *set,
    struct mounts *mounts, struct supervised *engine)
{
	struct volumes *vs = calloc(1, sizeof(*vs));

	if (vs == NULL)
		fatal("volumes");
	vs->set = set;
	vs->mounts = mounts;
	vs->engine = engine;
	TAILQ_INIT(&vs->list);
	vs->timer = loop_timer_new(loop, volumes_update, vs);
	vs->systemd = getenv("NOTIFY_SOCKET") != NULL;
	vs->units = vs->systemd && strcmp(set->rundir, RUN_DIR) == 0 &&
	    unit_has_systemd();
	snprintf(vs->own, sizeof(vs->own),
	    "socket=%.240s/control.sock," MOUNT_CONFIGURED, set->rundir);
	volumes_load(vs);
	volumes_apply_conf(vs);
	return vs;
}

void
volumes_free(struct volumes *vs)
{
	struct volume *v, *next;

	TAILQ_FOREACH_SAFE(v, &vs->list, link, next) {
		job_cancel(&v->search);
		job_cancel(&v->flush);
		job_cancel(&v->users);
		job_cancel(&v->killer);
		free(v);
	}
	wbuf_free(&vs->saved);
	wbuf_free(&vs->reported);
	loop_timer_free(vs->timer);
	free(vs);
}

void
volumes_watch(struct volumes *vs, bool (*must_wait)(void *, const char *),
    void (*updated)(void *), void *arg)
{
	vs->must_wait = must_wait;
	vs->updated = updated;
	vs->arg = arg;
}

void
volumes_wake(struct volumes *vs)
{
	loop_timer_set(vs->timer, 0);
}

bool
volumes_is_mounted(const struct volumes *vs, const char *name)
{
	const struct volume *v = find_entry(vs, name);

	return v != NULL && v->state == VOL_MOUNTED && !v->exited;
}
