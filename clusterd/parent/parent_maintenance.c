/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The file STATE/standby is u8 1, then the table as in ipc/standby.h.  The
 * file STATE/fenced is u8 1, then a fence notice.  The empty file RUN/shutdown
 * announces a stop; clusterd-shutdown.service creates it.
 */

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/file.h"
#include "base/small_file.h"
#include "base/usage.h"
#include "config/service_keys.h"
#include "ipc/kernel_spaces.h"
#include "base/log.h"
#include "ipc/reason.h"
#include "ipc/standby.h"
#include "host/procfs.h"
#include "ipc/proto.h"
#include "libraries.h"
#include "parent_maintenance.h"
#include "volumes/volume_users.h"

#define POLL_US	 UINT64_C(1000000)
#define BUSY_US	 UINT64_C(100000) /* while mounts exit */
#define IDLE_US	 UINT64_C(30000000)
#define USERS_US UINT64_C(5000000)
#define DRAIN_US UINT64_C(5000000) /* movable jobs stay away after a query */

static const char no_jobs[] = "jobs are stopped on this node; type: jobs start";

enum {
	FORMAT = 1,
	SEARCHES = 4,
	COMPARED = 8
};

/* A child that lists a volume's users, because that may block. */
struct search {
	struct parent_maint *up;
	pid_t pid; /* 0: the slot is free */
	int fd;
	struct loop_io *io; /* NULL after the answer */
	uint16_t asker;
	uint64_t number, until;
	bool drain;    /* it may end the movable jobs */
	bool draining; /* they were ending when it began */
};

struct search_result {
	bool programs; /* not only devices and mounts */
	char text[STANDBY_TEXT];
};

/* A cached comparison of a running program with its replacement. */
struct compared {
	ino_t running, installed;
	struct timespec changed;
	bool differ;
};

struct parent_maint {
	struct loop *loop;
	struct loop_timer *timer;
	const struct parent_setup *set;
	struct mounts *mounts;
	struct volumes *volumes;
	struct lock_holders *holders;
	struct service_child *services;
	struct ipc *(*engine)(void);
	char path[PATH_MAX], fence_path[PATH_MAX], shutdown_path[PATH_MAX];
	char restart_path[PATH_MAX];
	struct fence_notice fence;
	bool fence_sent; /* to this engine */
	struct standby_table table, saved;
	bool unsaved;
	char error[STANDBY_TEXT]; /* of the last write, or empty */
	bool on, stops, hurried;
	uint8_t flags;	      /* of the last MAINT_STATE */
	uint64_t began;	      /* us: the standby or the stop */
	uint64_t drain_until; /* us */
	uint64_t grace_from;  /* us: the announcement, then the signal; or 0 */
	bool no_jobs;	      /* since the command "jobs stop" */
	bool draining;	      /* standby waits for jobs and services */
	bool late;	  /* for a cluster stop: like standby, but not stored */
	struct wbuf sent; /* the last MAINT_STATE to this engine */
	struct search searches[SEARCHES];
	struct compared compared[COMPARED];
	unsigned ncompared;
	struct libraries libraries;
	char restart[STANDBY_TEXT];
};

static void
send_engine(struct parent_maint *up, const struct wbuf *w)
{
	if (up->engine() != NULL && !w->err)
		(void)ipc_send(up->engine(), M_MAINT, 0, w->data, w->len, -1);
}

/* Has the process's executable, or a library, been replaced by another? */
static bool
is_outdated(struct parent_maint *up, pid_t pid)
{
	static const char deleted[] = " (deleted)";
	const ssize_t tail = sizeof(deleted) - 1;
	char link[64], path[PATH_MAX];
	struct stat old, now;
	struct compared *c;
	ssize_t n;

	if (libraries_are_replaced(&up->libraries, pid))
		return true;
	(void)snprintf(link, sizeof(link), "/proc/%d/exe", (int)pid);
	n = readlink(link, path, sizeof(path) - 1);
	if (n < tail || memcmp(path + n - tail, deleted, (size_t)tail) != 0)
		return false;
	path[n - tail] = '\0';
	if (stat(link, &old) == -1 || stat(path, &now) == -1)
		return false;
	if (old.st_size != now.st_size)
		return true;
	for (c = up->compared; c < up->compared + COMPARED; c++)
		if (c->running == old.st_ino && c->installed == now.st_ino &&
		    c->changed.tv_sec == now.st_ctim.tv_sec &&
		    c->changed.tv_nsec == now.st_ctim.tv_nsec)
			return c->differ;
	c = &up->compared[up->ncompared++ % COMPARED];
	*c = (struct compared){ old.st_ino, now.st_ino, now.st_ctim,
		!libraries_compare_files(link, path) };
	return c->differ;
}

static void
check_mount(void *arg, pid_t pid, const char *fs)
{
	struct parent_maint *up = arg;
	size_t len = strlen(up->restart);

	if (is_outdated(up, pid))
		(void)snprintf(up->restart + len, sizeof(up->restart) - len,
		    "%sthe mount of %s", len == 0 ? "" : ", ", fs);
}

static void
load_standby(struct parent_maint *up)
{
	uint8_t data[STANDBY_BYTES + 2];
	ssize_t n = small_file_read(up->path, O_NOFOLLOW, data, sizeof(data));
	struct rbuf r;

	if (n == -1 && errno == ENOENT)
		return;
	rbuf_init(&r, data, n > 0 ? (size_t)n : 0);
	if (rbuf_u8(&r) == FORMAT) {
		standby_get(&r, &up->table);
		if (rbuf_done(&r))
			return;
	}
	up->table.n = 0;
	up->unsaved = true;
	log_warnx("%s: unreadable: this node learns from the others which "
		  "nodes are in standby",
	    up->path);
}

static void
save_standby(struct parent_maint *up)
{
	bool failed = up->error[0] != '\0';
	struct wbuf w;

	wbuf_init(&w, STANDBY_BYTES + 1);
	wbuf_u8(&w, FORMAT);
	standby_put(&w, &up->table);
	up->unsaved = w.err || file_replace(up->path, w.data, w.len) == -1;
	up->error[0] = '\0';
	if (up->unsaved)
		(void)snprintf(up->error, sizeof(up->error), "%.160s: %s",
		    up->path, strerror(errno));
	else
		up->saved = up->table;
	if (up->unsaved && !failed)
		log_warnx("cannot record standby, retrying: %s; check free "
			  "space and permissions",
		    up->error);
	wbuf_free(&w);
}

static void
load_fence(struct parent_maint *up)
{
	uint8_t data[32];
	struct rbuf r;
	ssize_t n;

	n = small_file_read(up->fence_path, O_NOFOLLOW, data, sizeof(data));
	rbuf_init(&r, data, n > 0 ? (size_t)n : 0);
	if (rbuf_u8(&r) == FORMAT)
		fence_notice_get(&r, &up->fence);
}

static void
send_fence(struct parent_maint *up)
{
	struct wbuf w;

	wbuf_init(&w, 32);
	wbuf_u8(&w, MAINT_FENCED);
	fence_notice_put(&w, &up->fence);
	send_engine(up, &w);
	up->fence_sent = true;
	wbuf_free(&w);
}

void
parent_maint_note_fence(struct parent_maint *up, const struct fence_notice *f)
{
	struct wbuf w;

	up->fence = *f;
	up->fence_sent = false;
	loop_timer_set(up->timer, BUSY_US);
	wbuf_init(&w, 32);
	wbuf_u8(&w, FORMAT);
	fence_notice_put(&w, f);
	if (file_replace(up->fence_path, w.data, w.len) == -1)
		log_warn(
		    "%s: after a restart, status will not report the fence",
		    up->fence_path);
	wbuf_free(&w);
}

static void
apply_standby(struct parent_maint *up)
{
	bool on = up->late || standby_find(&up->table, up->set->self).on;
	const char *why =
	    up->late ? "the cluster stops" : "the node is in standby";

	if (up->stops)
		return;
	if (on)
		up->drain_until = 0;
	else
		up->began = clock_boot_us();
	if (up->began < up->drain_until)
		why = "the node prepares for standby";
	if (up->no_jobs)
		up->draining =
		    lock_holders_end_jobs(up->holders, END_ALL_JOBS, no_jobs);
	else
		up->draining = lock_holders_end_jobs(up->holders,
		    on || up->began < up->drain_until ? END_MOVABLE_JOBS :
							END_NO_JOBS,
		    why);
	if (on)
		up->draining |= service_child_drain(up->services, why);
	else
		(void)service_child_drain(up->services,
		    access(up->shutdown_path, F_OK) == 0 ?
			"the node shuts down" :
			NULL);
	if (on == up->on || up->draining)
		return;
	/* Mounting needs an engine, and the exit of all earlier mounts. */
	if (!on && (mounts_count(up->mounts) > 0 || up->engine() == NULL))
		return;
	up->on = on;
	if (on)
		volumes_suspend(up->volumes, why);
	else
		volumes_resume(up->volumes);
}

static bool
has_kernel_mounts(const struct conf *c)
{
	for (unsigned i = 0; i < c->nfs; i++)
		if (c->fs[i].driver == SIDE_KERNEL &&
		    procfs_find_volume(c->fs[i].mount, VOLUME_KERNEL, NULL))
			return true;
	return false;
}

static uint8_t
get_stop_flags(const struct parent_maint *up)
{
	uint8_t flags = up->stops ? STOP_FLAG_STOPS : 0;

	if (access(up->shutdown_path, F_OK) == 0)
		flags |= access(up->restart_path, F_OK) == 0 ?
		    STOP_FLAG_STOPS :
		    STOP_FLAG_STOPS | STOP_FLAG_ANNOUNCED;
	if (mounts_count(up->mounts) > 0 ||
	    lock_holders_count(up->holders) > 0 ||
	    has_kernel_mounts(up->set->conf))
		flags |= STOP_FLAG_BUSY;
	return flags | (up->hurried ? STOP_FLAG_HURRIED : 0);
}

/* The service manager may end jobs from the announcement on. */
static uint32_t
count_grace_seconds(struct parent_maint *up)
{
	const struct conf *c = up->set->conf;
	uint64_t us = lock_holders_get_grace(up->holders);
	uint64_t now = clock_boot_us();

	if ((up->flags & STOP_FLAG_STOPS) == 0) {
		up->grace_from = 0;
		return 0;
	}
	if (up->grace_from == 0)
		up->grace_from = now;
	if (service_child_has_locks())
		for (unsigned i = 0; i < c->nservices; i++)
			us = MAX(us,
			    c->services[i].stop_us +
				(c->nservices - 1) / SERVICE_TASKS_MAX *
				    SERVICE_TURN_US);
	return (uint32_t)((us - MIN(us, now - up->grace_from)) / 1000000);
}

static bool
is_busy(struct parent_maint *up)
{
	char text[512];

	if (!up->on || up->stops)
		return up->on || up->draining;
	if (mounts_count(up->mounts) > 0) {
		mounts_tend(up->mounts, IDLE_US, text, sizeof(text));
		return true;
	}
	return has_kernel_mounts(up->set->conf) ||
	    volumes_stop_services(up->volumes);
}

static void
send_users(struct parent_maint *up, uint16_t asker, uint64_t number,
    enum users_result result, const char *programs)
{
	struct wbuf w;

	wbuf_init(&w, 2 * (size_t)STANDBY_TEXT);
	wbuf_u8(&w, MAINT_USERS);
	wbuf_u16(&w, asker);
	wbuf_u64(&w, number);
	wbuf_u8(&w, (uint8_t)result);
	wbuf_str(&w, programs);
	send_engine(up, &w);
	wbuf_free(&w);
}

static void
search_end(struct search *s)
{
	loop_io_free(s->io);
	s->io = NULL;
	close(s->fd);
	(void)kill(s->pid, SIGKILL);
}

/* Nothing shows whose a device or mount is, so movable jobs end first. */
static void
search_done(void *arg, unsigned what)
{
	struct search *s = arg;
	struct search_result r = { .text = "" };
	enum users_result result = USERS_UNKNOWN;

	if (recv(s->fd, &r, sizeof(r), MSG_DONTWAIT) == sizeof(r))
		result = USERS_LISTED;
	if (s->drain && r.text[0] != '\0' && !r.programs) {
		s->up->drain_until = clock_boot_us() + DRAIN_US;
		apply_standby(s->up);
		if (s->draining || s->up->draining)
			result = USERS_DRAINING;
	}
	send_users(s->up, s->asker, s->number, result, r.text);
	search_end(s);
}

/* A child that is blocked in the kernel keeps its slot. */
static void
reap_searches(struct parent_maint *up)
{
	for (struct search *s = up->searches; s < up->searches + SEARCHES;
	     s++) {
		if (s->io != NULL && clock_boot_us() >= s->until)
			search_done(s, 0);
		if (s->pid != 0 && s->io == NULL &&
		    waitpid(s->pid, NULL, WNOHANG) != 0)
			s->pid = 0;
	}
}

struct search_args {
	struct rbuf dirs;
	const struct lock_holders *holders;
};

static bool
is_movable(const void *holders, pid_t pid, bool ancestor)
{
	return lock_holders_is_movable(holders, pid);
}

static void
run_search(const void *arg, int fd)
{
	struct search_args a = *(const struct search_args *)arg;
	struct search_result r = { .text = "" };
	char names[64], *text = r.text;
	size_t len;

	/* USERS_US is short.  This helps only within our control group. */
	proc_raise_priority();
	if (proc_keep(fd, fd, -1) == -1)
		_exit(1);
	if (kspaces_other_persistent(service_is_space, names, sizeof(names)) >
	    0)
		(void)snprintf(text, sizeof(r.text),
		    USERS_PERSISTENT "%s (a stop waits for them; see: "
				     "locks), ",
		    names);
	len = strlen(text);
	r.programs = volume_users(&a.dirs, is_movable, a.holders, text + len,
			 sizeof(r.text) - len) ||
	    len > 0;
	if (len > 0 && text[len] == '\0')
		text[len - 2] = '\0';
	_exit(write(PROC_FD, &r, sizeof(r)) == -1);
}

static void
start_search(struct parent_maint *up, struct rbuf *r)
{
	struct search *s = up->searches;
	uint16_t asker = rbuf_u16(r);
	uint64_t number = rbuf_u64(r);
	bool drain = rbuf_u8(r) != 0;
	char names[STANDBY_NAMES], text[STANDBY_TEXT];
	pid_t pid = -1;

	if (volumes_list_held(up->volumes, names, sizeof(names))) {
		(void)snprintf(text, sizeof(text), USERS_HELD "%s", names);
		send_users(up, asker, number, USERS_LISTED, text);
		return;
	}
	reap_searches(up);
	while (s < up->searches + SEARCHES && s->pid != 0)
		s++;
	if (s < up->searches + SEARCHES)
		pid = proc_fork(&s->fd, run_search,
		    &(struct search_args){ *r, up->holders });
	if (pid == -1) {
		send_users(up, asker, number, USERS_UNKNOWN, "");
		return;
	}
	s->up = up;
	s->pid = pid;
	s->asker = asker;
	s->number = number;
	s->drain = drain;
	s->draining = up->draining && !up->stops;
	s->until = clock_boot_us() + USERS_US;
	s->io = loop_io_new(up->loop, s->fd, LOOP_READ, search_done, s);
}

static void
update_state(void *arg)
{
	struct parent_maint *up = arg;
	char missing[STANDBY_TEXT], unwritten[STANDBY_NAMES];
	struct wbuf w;
	bool busy;

	apply_standby(up);
	busy = is_busy(up);
	loop_timer_set(up->timer, busy && !up->unsaved ? BUSY_US : POLL_US);
	reap_searches(up);
	if (!up->fence_sent)
		send_fence(up);
	if (up->unsaved)
		save_standby(up);
	libraries_poll(&up->libraries, up->mounts);
	(void)strlcpy(up->restart, is_outdated(up, getpid()) ? "clusterd" : "",
	    sizeof(up->restart));
	mounts_each(up->mounts, check_mount, up);
	wbuf_init(&w, 2048);
	wbuf_u8(&w, MAINT_STATE);
	standby_put(&w, &up->saved);
	wbuf_u8(&w, busy);
	wbuf_str(&w, build_version);
	wbuf_str(&w, up->restart);
	volumes_list_missing(up->volumes, missing, sizeof(missing));
	wbuf_str(&w, missing);
	wbuf_str(&w, up->error);
	up->flags = get_stop_flags(up);
	wbuf_u8(&w, up->flags);
	volumes_list_unwritten(up->volumes, up->began, unwritten,
	    sizeof(unwritten));
	wbuf_str(&w, unwritten);
	wbuf_u32(&w, count_grace_seconds(up));
	if (!wbuf_equal(&w, &up->sent))
		send_engine(up, &w);
	wbuf_free(&up->sent);
	up->sent = w;
}

static bool
same_table(const struct standby_table *a, const struct standby_table *b)
{
	struct standby_entry e;

	for (unsigned i = 0; i < a->n; i++) {
		e = standby_find(b, a->v[i].node);
		if (e.serial != a->v[i].serial || e.on != a->v[i].on)
			return false;
	}
	return a->n == b->n;
}

/* Returns false if the command is for a volume. */
static bool
run_jobs_command(struct parent_maint *up, struct rbuf r)
{
	uint64_t number = rbuf_u64(&r);
	unsigned command = rbuf_u8(&r);
	struct wbuf w;
	const char *text = "jobs may run on this node";
	int error = 0;

	if (command != JOBS_STOP && command != JOBS_START)
		return false;
	up->no_jobs = command == JOBS_STOP;
	apply_standby(up);
	if (up->no_jobs && lock_holders_has_jobs(up->holders)) {
		error = lock_holders_end_jobs(up->holders, END_ALL_JOBS,
			    up->stops ? "the daemon stops" : no_jobs) ?
		    EINPROGRESS :
		    EBUSY;
		text = error == EBUSY ?
		    "a job has outlived its grace time; see: jobs" :
		    "the jobs are still ending; see: jobs";
	} else if (up->no_jobs)
		text = "no job runs on this node, until: jobs start";
	wbuf_init(&w, 128);
	wbuf_u8(&w, MAINT_VOLUME);
	wbuf_u64(&w, number);
	wbuf_u32(&w, (uint32_t)error);
	wbuf_str(&w, text);
	send_engine(up, &w);
	wbuf_free(&w);
	return true;
}

bool
parent_maint_message(struct parent_maint *up, const struct msg *m)
{
	struct standby_table t;
	struct rbuf r;
	unsigned type;

	rbuf_init(&r, m->data, m->len);
	type = rbuf_u8(&r);
	if (type == MAINT_USERS)
		start_search(up, &r);
	if (type == MAINT_VOLUME && !run_jobs_command(up, r))
		volumes_run_command(up->volumes, &r);
	if (type == MAINT_LATE) {
		up->late = rbuf_u8(&r) != 0;
		update_state(up);
	}
	if (type != MAINT_STATE)
		return type == MAINT_STOPPING;
	standby_get(&r, &t);
	if (!rbuf_done(&r)) {
		log_warnx("engine: malformed standby table");
		return false;
	}
	if (same_table(&t, &up->table))
		return false;
	up->table = t;
	up->unsaved = true;
	update_state(up);
	return false;
}

void
parent_maint_begin(struct parent_maint *up)
{
	up->late = up->fence_sent = false;
	wbuf_free(&up->sent);
	wbuf_init(&up->sent, 1);
	update_state(up);
}

void
parent_maint_stop(struct parent_maint *up)
{
	up->stops = true;
	up->began = up->grace_from = clock_boot_us();
	update_state(up);
}

void
parent_maint_report_user(struct parent_maint *up)
{
	if ((up->flags & STOP_FLAG_BUSY) == 0)
		loop_timer_set(up->timer, 0);
}

void
parent_maint_update(struct parent_maint *up, bool hurried)
{
	up->hurried = hurried;
	update_state(up);
}

struct parent_maint *
parent_maint_new(struct loop *loop, const struct parent_setup *set,
    struct mounts *mounts, struct volumes *volumes,
    struct lock_holders *holders, struct service_child *services,
    struct ipc *(*engine)(void))
{
	struct parent_maint *up = calloc(1, sizeof(*up));
	const char *state = set->store->path;

	if (up == NULL)
		fatal("standby");
	up->loop = loop;
	up->set = set;
	up->mounts = mounts;
	up->volumes = volumes;
	up->holders = holders;
	up->services = services;
	up->engine = engine;
	up->timer = loop_timer_new(loop, update_state, up);
	wbuf_init(&up->sent, 1);
	(void)snprintf(up->path, sizeof(up->path), "%.*s/standby",
	    (int)(strrchr(state, '/') - state), state);
	(void)snprintf(up->fence_path, sizeof(up->fence_path), "%.*s/fenced",
	    (int)(strrchr(state, '/') - state), state);
	(void)snprintf(up->shutdown_path, sizeof(up->shutdown_path),
	    "%s/shutdown", set->rundir);
	(void)snprintf(up->restart_path, sizeof(up->restart_path), "%s/restart",
	    set->rundir);
	(void)unlink(up->shutdown_path);
	(void)unlink(up->restart_path);
	load_standby(up);
	load_fence(up);
	up->saved = up->table;
	apply_standby(up);
	return up;
}

void
parent_maint_free(struct parent_maint *up)
{
	for (struct search *s = up->searches; s < up->searches + SEARCHES; s++)
		if (s->io != NULL)
			search_end(s);
	loop_timer_free(up->timer);
	wbuf_free(&up->sent);
	free(up);
}
