/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/queue.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/file.h"
#include "base/hold_file.h"
#include "base/log.h"
#include "cover.h"
#include "dead_mounts.h"
#include "mounts.h"
#include "parent.h"
#include "base/proc.h"
#include "base/procfs.h"
#include "remount.h"
#include "remount_command.h"

#define FIRST_US UINT64_C(2000000) /* lets the node join first */
#define POLL_US	 UINT64_C(1000000)
#define AGAIN_US UINT64_C(30000000)
#define FILE_MAX 65536u
#define ARGS_MAX 16384u

struct entry {
	LIST_ENTRY(entry) link;
	char fs[64];
	char dir[PATH_MAX];
	char program[PATH_MAX];
	char options[1024];
	/* From the configuration; "" if the entry restores an earlier mount. */
	char device[CONF_PATH_LEN];
	bool kernel;   /* uses the kernel's gfs2 */
	bool unmount;  /* a kernel mount that is to be unmounted */
	pid_t pid;     /* of the command, 0: none runs */
	int out;       /* its standard error */
	uint64_t next; /* us: time of the next attempt */
	unsigned failed;
	bool due;      /* to be mounted */
	bool signaled; /* the command was sent SIGTERM */
	bool gone;     /* dropped; kept until the command exits */
	char why[512]; /* the last failure */
};

struct remount {
	const struct parent_setup *set;
	struct loop_timer *timer, *poll_volumes;
	bool systemd; /* systemd started the daemon */
	char file[256];
	char own[320];		 /* our options for auto: true */
	bool hides[CONF_FS_MAX]; /* as last reported, for each volume */
	bool standby;
	LIST_HEAD(, entry) list;
	struct dead_mounts *dead;
	remount_report *report;
	void *arg;
};

static void check_all_hidden(struct remount *);

static void
save(struct remount *rm)
{
	struct entry *e;
	struct wbuf w;

	wbuf_init(&w, FILE_MAX);
	LIST_FOREACH(e, &rm->list, link) {
		if (e->gone || e->device[0] != '\0')
			continue;
		wbuf_str(&w, e->fs);
		wbuf_str(&w, e->dir);
		wbuf_str(&w, e->program);
		wbuf_str(&w, e->options);
	}
	if (w.err || file_replace(rm->file, w.data, w.len) == -1)
		log_warn("%s: cannot record the mounts, so a restart will not "
			 "restore them",
		    rm->file);
	wbuf_free(&w);
}

static void
load(struct remount *rm)
{
	uint8_t *data = malloc(FILE_MAX);
	struct entry *e;
	struct rbuf r;
	ssize_t n = -1;
	int fd;

	fd = open(rm->file, O_RDONLY | O_CLOEXEC);
	if (fd != -1 && data != NULL)
		n = read(fd, data, FILE_MAX);
	if (fd != -1)
		close(fd);
	rbuf_init(&r, data, n > 0 ? (size_t)n : 0);
	while (rbuf_left(&r) > 0 && !r.err &&
	    (e = calloc(1, sizeof(*e))) != NULL) {
		rbuf_str(&r, e->fs, sizeof(e->fs));
		rbuf_str(&r, e->dir, sizeof(e->dir));
		rbuf_str(&r, e->program, sizeof(e->program));
		rbuf_str(&r, e->options, sizeof(e->options));
		if (r.err) {
			log_warnx("%s: malformed: the rest is not mounted "
				  "again",
			    rm->file);
			free(e);
			break;
		}
		LIST_INSERT_HEAD(&rm->list, e, link);
	}
	free(data);
}

static struct entry *
find(struct remount *rm, const char *dir)
{
	struct entry *e;

	LIST_FOREACH(e, &rm->list, link)
		if (!e->gone && strcmp(e->dir, dir) == 0)
			return e;
	return NULL;
}

static void
stop_command(struct entry *e)
{
	e->due = false;
	if (e->pid == 0)
		return;
	/* This also terminates an incomplete mount. */
	kill(e->pid, SIGTERM);
	e->signaled = true;
}

static void
drop(struct remount *rm, struct entry *e)
{
	rm->report(rm->arg, MOUNT_SETTLED, e->fs, e->dir, "");
	stop_command(e);
	e->gone = true;
	save(rm);
	if (e->pid != 0)
		return;
	LIST_REMOVE(e, link);
	free(e);
}

static bool
take_command(struct entry *e, pid_t pid)
{
	char args[ARGS_MAX];
	size_t n;
	FILE *f;

	if (pid <= 1 || procfs_number(pid, "status", "Uid:") != 0 ||
	    mounts_program(pid, e->program, sizeof(e->program)) == -1 ||
	    (f = procfs_open(pid, "cmdline")) == NULL)
		return false;
	n = fread(args, 1, sizeof(args) - 1, f);
	(void)fclose(f);
	if (n == 0 || n == sizeof(args) - 1)
		return false;
	args[n] = '\0';
	return mounts_options(args, n, e->options, sizeof(e->options));
}

void
remount_add(struct remount *rm, pid_t worker, const char *fs, const char *dir)
{
	struct entry *e = find(rm, dir);

	dead_mounts_volume(rm->dead, fs, dir, worker);
	/* Our own first attempt, which may still wait for quorum. */
	if (e != NULL && e->device[0] != '\0' && e->pid != 0)
		return;
	if (e == NULL) {
		e = calloc(1, sizeof(*e));
		if (e == NULL)
			return;
		LIST_INSERT_HEAD(&rm->list, e, link);
	}
	(void)strlcpy(e->fs, fs, sizeof(e->fs));
	(void)strlcpy(e->dir, dir, sizeof(e->dir));
	e->device[0] = '\0';
	e->kernel = false;
	if (take_command(e, (pid_t)procfs_number(worker, "status", "PPid:"))) {
		save(rm);
		check_all_hidden(rm);
		return;
	}
	log_warnx(
	    "fs %s: the mount %s will not be mounted again after a stop: its "
	    "command line cannot be read",
	    fs, dir);
	drop(rm, e);
}

void
remount_exited(struct remount *rm, const char *dir)
{
	struct entry *e = find(rm, dir);

	dead_mounts_ended(rm->dead, dir);
	/* For a due entry the result of our command decides. */
	if (e != NULL && !e->due)
		drop(rm, e);
}

static void
failed(struct remount *rm, struct entry *e, const char *why)
{
	e->next = clock_boot_us() +
	    (e->unmount ? POLL_US :
			  MIN(POLL_US << MIN(e->failed, 5u), AGAIN_US));
	e->failed++;
	/* Report each reason once. */
	if (strcmp(e->why, why) == 0)
		return;
	(void)strlcpy(e->why, why, sizeof(e->why));
	if (e->unmount)
		log_warnx("fs %s: %s cannot be unmounted: %s; fuser -vm %s "
			  "lists the processes that use it",
		    e->fs, e->dir, why, e->dir);
	else
		rm->report(rm->arg, MOUNT_MISSING, e->fs, e->dir, why);
}

/* The mount or unmount is complete. */
static void
settle(struct remount *rm, struct entry *e)
{
	e->due = false;
	/* From now on it is restored like any other mount. */
	if (!e->kernel && e->device[0] != '\0') {
		e->device[0] = '\0';
		save(rm);
	}
	if (!e->unmount)
		rm->report(rm->arg, MOUNT_SETTLED, e->fs, e->dir, "");
}

/* Was it mounted for auto: true?  Earlier versions passed only the socket. */
static bool
is_configured(const struct remount *rm, const struct entry *e)
{
	size_t len = strlen(rm->own), socket = len - sizeof(MOUNT_CONFIGURED);

	return strncmp(e->options, rm->own, len) == 0 ||
	    (strlen(e->options) == socket &&
		strncmp(e->options, rm->own, socket) == 0);
}

/* The entry of the configuration that the mount is for, or NULL. */
static const struct conf_fs *
find_configured(const struct remount *rm, const struct entry *e)
{
	const struct conf *c = rm->set->conf;
	char dir[PATH_MAX];

	if (e->device[0] == '\0' && !is_configured(rm, e))
		return NULL;
	for (const struct conf_fs *fs = c->fs; fs < c->fs + c->nfs; fs++) {
		if (!cover_wanted(fs))
			continue;
		cover_resolve(fs->mount, dir);
		if (strcmp(dir, e->dir) == 0)
			return fs;
	}
	return NULL;
}

static void
start(struct remount *rm, struct entry *e, const char *device)
{
	struct remount_command c = { .set = rm->set,
		.action = e->device[0] == '\0' ? REMOUNT_AGAIN : REMOUNT_FIRST,
		.program = e->program,
		.options = e->options,
		.dir = e->dir,
		.fs = find_configured(rm, e),
		.name = e->fs,
		.device = device };

	if (e->kernel)
		c.action = e->unmount ? REMOUNT_UNMOUNT : REMOUNT_KERNEL;
	if (e->device[0] != '\0' && !e->unmount && cover_untrusted(e->dir)) {
		failed(rm, e,
		    "the path has a symbolic link that root does not own: "
		    "name the real folder in cluster.yaml");
		return;
	}
	if (e->why[0] == '\0' && !e->unmount)
		rm->report(rm->arg, MOUNT_MISSING, e->fs, e->dir, "");
	e->pid = proc_fork(&e->out, remount_run_command, &c);
	if (e->pid == -1) {
		e->pid = 0;
		failed(rm, e, strerror(errno));
	}
}

static void
retry(void *arg)
{
	struct remount *rm = arg;
	struct entry *e, *next;
	struct procfs_volume v;
	bool due = false, there, wanted;

	LIST_FOREACH_SAFE(e, &rm->list, link, next) {
		if (!e->due || (rm->standby && !e->unmount))
			continue;
		wanted = e->device[0] != '\0';
		there = procfs_find_volume(e->dir,
		    e->kernel ? VOLUME_KERNEL : VOLUME_GFS, &v);
		/* A FUSE mount may be dead: mount.gfs checks that. */
		if (e->kernel && there != e->unmount) {
			settle(rm, e);
			continue;
		}
		if (!wanted && !there) {
			log_info("fs %s: %s was unmounted: it is not mounted "
				 "again",
			    e->fs, e->dir);
			drop(rm, e);
			continue;
		}
		due = true;
		if (e->pid == 0 && clock_boot_us() >= e->next)
			start(rm, e, wanted ? e->device : v.source);
	}
	if (due)
		loop_timer_set(rm->timer, POLL_US);
}

static void
cover(const struct remount *rm, const struct conf_fs *fs)
{
	if (cover_put(fs, rm->systemd) == -1)
		log_warn("fs %s: %s cannot be protected from writes until the "
			 "volume is mounted",
		    fs->name, fs->mount);
}

static void
set_options(const struct remount *rm, struct entry *e, const struct conf_fs *fs)
{
	snprintf(e->options, sizeof(e->options), "%s%s%s",
	    fs->driver == SIDE_KERNEL ? "defaults" : rm->own,
	    fs->options[0] != '\0' ? "," : "", fs->options);
}

static struct entry *
find_volume(struct remount *rm, const struct conf_fs *fs)
{
	char dir[PATH_MAX];

	cover_resolve(fs->mount, dir);
	return find(rm, dir);
}

static void
want(struct remount *rm, const struct conf_fs *fs)
{
	char program[PATH_MAX] = "/bin/mount";
	struct entry *e = find_volume(rm, fs);

	if (fs->driver != SIDE_KERNEL &&
	    !proc_beside(MOUNTS_PROGRAM, program)) {
		log_warnx(
		    "fs %s: there is no program %s: install clusterd again",
		    fs->name, program);
		return;
	}
	cover(rm, fs);
	if (e == NULL && (e = calloc(1, sizeof(*e))) == NULL)
		fatal("mounts");
	if (e->dir[0] == '\0')
		LIST_INSERT_HEAD(&rm->list, e, link);
	stop_command(e);
	(void)strlcpy(e->fs, fs->name, sizeof(e->fs));
	cover_resolve(fs->mount, e->dir);
	(void)strlcpy(e->device, fs->device, sizeof(e->device));
	(void)strlcpy(e->program, program, sizeof(e->program));
	set_options(rm, e, fs);
	e->kernel = fs->driver == SIDE_KERNEL;
	e->unmount = false;
	e->due = true;
	e->why[0] = '\0';
	e->next = 0;
	e->failed = 0;
	loop_timer_set(rm->timer, 0);
}

/* mount.clusterd creates the file when the volume's unit starts. */
static void
check_request(struct remount *rm, const struct conf_fs *fs)
{
	const struct entry *e;
	char path[PATH_MAX];

	snprintf(path, sizeof(path), REMOUNT_REQUEST, rm->set->rundir,
	    fs->name);
	if (unlink(path) == -1)
		return;
	e = find_volume(rm, fs);
	if (fs->driver != SIDE_KERNEL ? e == NULL :
					e != NULL && !e->due && !e->unmount)
		want(rm, fs);
}

static void
report_hidden(struct remount *rm, const struct conf_fs *fs, bool *reported,
    bool hides)
{
	if (hides == *reported)
		return;
	*reported = hides;
	rm->report(rm->arg, hides ? MOUNT_HIDES : MOUNT_NOT_HIDES, fs->name,
	    fs->mount, "");
	if (hides)
		log_warnx("fs %s: the volume hides files in the folder %s of "
			  "this node; see FS_HIDDEN in clusterd-health(7)",
		    fs->name, fs->mount);
}

static void
check_hidden(struct remount *rm, const struct conf_fs *fs, bool *reported)
{
	char dir[PATH_MAX];

	cover_resolve(fs->mount, dir);
	report_hidden(rm, fs, reported,
	    (find(rm, dir) != NULL || cover_top(dir) != TOP_OTHER) &&
		cover_hides(dir));
}

/* Every second, while there are units or hidden files. */
static void
poll_volumes(void *arg)
{
	struct remount *rm = arg;
	const struct conf *c = rm->set->conf;
	bool again = false;

	for (unsigned i = 0; i < c->nfs; i++) {
		if (rm->hides[i])
			check_hidden(rm, &c->fs[i], &rm->hides[i]);
		if (rm->systemd && cover_wanted(&c->fs[i])) {
			check_request(rm, &c->fs[i]);
			again = true;
		}
		again |= rm->hides[i];
	}
	if (again)
		loop_timer_set(rm->poll_volumes, POLL_US);
}

static void
check_all_hidden(struct remount *rm)
{
	const struct conf *c = rm->set->conf;

	for (unsigned i = 0; i < c->nfs; i++)
		check_hidden(rm, &c->fs[i], &rm->hides[i]);
	loop_timer_set(rm->poll_volumes, POLL_US);
}

/* Returns the volume that c, which may be NULL, has the daemon mount there. */
static const struct conf_fs *
wanted_on(const struct conf *c, const char *mount)
{
	for (unsigned i = 0; c != NULL && i < c->nfs; i++)
		if (strcmp(c->fs[i].mount, mount) == 0 &&
		    cover_wanted(&c->fs[i]))
			return &c->fs[i];
	return NULL;
}

static bool
is_unchanged(const struct conf *c, const struct conf_fs *fs)
{
	const struct conf_fs *o = wanted_on(c, fs->mount);

	return o != NULL && o->driver == fs->driver &&
	    strcmp(o->name, fs->name) == 0 &&
	    strcmp(o->device, fs->device) == 0 &&
	    strcmp(o->options, fs->options) == 0;
}

void
remount_conf(struct remount *rm, const struct conf *before)
{
	const struct conf *c = rm->set->conf;
	const struct conf_fs *fs;
	char dir[PATH_MAX];
	struct entry *e;

	for (unsigned i = 0; before != NULL && i < before->nfs; i++) {
		fs = &before->fs[i];
		report_hidden(rm, fs, &rm->hides[i], false);
		if (!cover_wanted(fs) || wanted_on(c, fs->mount) != NULL)
			continue;
		cover_resolve(fs->mount, dir);
		e = find(rm, dir);
		if (e != NULL && e->device[0] != '\0' && (e->due || !e->kernel))
			drop(rm, e);
		cover_remove(dir, rm->systemd);
	}
	for (fs = c->fs; fs < c->fs + c->nfs; fs++)
		if (cover_wanted(fs) && wanted_on(before, fs->mount) == NULL)
			cover(rm, fs);
}

void
remount_begin(struct remount *rm)
{
	struct entry *e;

	dead_mounts_begin(rm->dead);
	memset(rm->hides, 0, sizeof(rm->hides));
	LIST_FOREACH(e, &rm->list, link) {
		dead_mounts_volume(rm->dead, e->fs, e->dir, 0);
		e->due = !e->gone && e->device[0] == '\0';
		e->next = clock_boot_us() + FIRST_US;
		e->failed = 0;
		e->why[0] = '\0';
	}
	loop_timer_set(rm->timer, 0);
}

void
remount_kernel(struct remount *rm, const struct conf *c)
{
	const struct conf_fs *fs;

	for (fs = c->fs; fs < c->fs + c->nfs; fs++)
		if (fs->driver == SIDE_KERNEL)
			want(rm, fs);
	retry(rm);
}

/* The configuration may have moved it while the daemon was stopped. */
static void
drop_elsewhere(struct remount *rm, const struct conf_fs *fs)
{
	struct entry *e, *next, *here = find_volume(rm, fs);

	LIST_FOREACH_SAFE(e, &rm->list, link, next)
		if (e != here && e->due && is_configured(rm, e) &&
		    strcmp(e->fs, fs->name) == 0)
			drop(rm, e);
}

static void
want_auto(struct remount *rm, const struct conf_fs *fs)
{
	struct entry *e;
	struct procfs_volume v;

	drop_elsewhere(rm, fs);
	e = find_volume(rm, fs);
	if (e == NULL || e->device[0] != '\0' ||
	    (e->due &&
		(!procfs_find_volume(e->dir, VOLUME_GFS, &v) ||
		    (is_configured(rm, e) &&
			strcmp(v.source, fs->device) != 0))))
		want(rm, fs);
	else if (is_configured(rm, e)) {
		/* For its next mount.  Manual mounts keep their options. */
		set_options(rm, e, fs);
		save(rm);
	}
}

void
remount_auto(struct remount *rm, const struct conf *c,
    const struct conf *before)
{
	const struct conf_fs *fs;
	const struct entry *e;

	for (fs = c->fs; fs < c->fs + c->nfs; fs++) {
		dead_mounts_volume(rm->dead, fs->name, fs->mount, 0);
		/* A volume that was unmounted by hand stays unmounted. */
		if (!cover_wanted(fs) || is_unchanged(before, fs))
			continue;
		if (fs->driver != SIDE_KERNEL)
			want_auto(rm, fs);
		else if ((e = find_volume(rm, fs)) != NULL && e->due &&
		    !e->unmount)
			want(rm, fs);
	}
	retry(rm);
	check_all_hidden(rm);
}

void
remount_unmount_kernel(struct remount *rm)
{
	struct entry *e;

	LIST_FOREACH(e, &rm->list, link) {
		if (!e->kernel)
			continue;
		e->due = true;
		if (e->unmount)
			continue;
		(void)strlcpy(e->program, "/bin/umount", sizeof(e->program));
		e->unmount = true;
		e->why[0] = '\0';
		e->next = 0;
	}
	retry(rm);
}

void
remount_standby(struct remount *rm, const struct conf *c, bool on)
{
	bool kernel = false;
	struct entry *e;

	rm->standby = on;
	LIST_FOREACH(e, &rm->list, link) {
		if (e->gone)
			continue;
		stop_command(e);
		/* So that the exit of its mount does not drop the entry. */
		e->due = true;
		e->next = 0;
		e->failed = 0;
		e->why[0] = '\0';
		kernel |= e->kernel;
		rm->report(rm->arg, MOUNT_SETTLED, e->fs, e->dir, "");
	}
	if (on) {
		remount_unmount_kernel(rm);
		return;
	}
	if (kernel)
		remount_kernel(rm, c);
	remount_auto(rm, c, NULL);
}

void
remount_end(struct remount *rm)
{
	struct entry *e;

	loop_timer_stop(rm->timer);
	loop_timer_stop(rm->poll_volumes);
	LIST_FOREACH(e, &rm->list, link)
		stop_command(e);
}

static void
last_line(int fd, char *line, size_t size)
{
	char text[1024], *end;
	ssize_t n;

	(void)strlcpy(line, "it printed no error", size);
	while ((n = recv(fd, text, sizeof(text) - 1, MSG_DONTWAIT)) > 0) {
		text[n] = '\0';
		end = strchr(text, '\n');
		if (end != NULL)
			*end = '\0';
		if (text[0] != '\0')
			(void)strlcpy(line, text, size);
	}
}

static void
ended(struct remount *rm, struct entry *e, int status)
{
	char why[512];
	bool signaled = e->signaled;

	last_line(e->out, why, sizeof(why));
	close(e->out);
	e->pid = 0;
	e->signaled = false;
	if (e->gone) {
		LIST_REMOVE(e, link);
		free(e);
	} else if (!e->due || signaled)
		return; /* retry() starts another command if it is due */
	else if (WIFEXITED(status) && WEXITSTATUS(status) == 0)
		settle(rm, e);
	else
		failed(rm, e, why);
}

void
remount_reap(struct remount *rm)
{
	struct entry *e, *next;
	int status;

	LIST_FOREACH_SAFE(e, &rm->list, link, next)
		if (e->pid != 0 && waitpid(e->pid, &status, WNOHANG) == e->pid)
			ended(rm, e, status);
}

static bool
is_due(void *arg, const char *dir)
{
	const struct entry *e = find(arg, dir);

	return e != NULL && e->due;
}

static void
report_dead(void *arg, const char *fs, const char *dir, const char *next)
{
	struct remount *rm = arg;

	rm->report(rm->arg, next != NULL ? MOUNT_DEAD : MOUNT_NOT_DEAD, fs, dir,
	    next != NULL ? next : "");
}

static const struct dead_mounts_ops dead_ops = { .due = is_due,
	.report = report_dead };

struct remount *
remount_new(struct loop *loop, const struct parent_setup *set,
    remount_report *report, void *arg)
{
	struct remount *rm = calloc(1, sizeof(*rm));

	if (rm == NULL)
		fatal("remount");
	rm->report = report;
	rm->arg = arg;
	rm->timer = loop_timer_new(loop, retry, rm);
	rm->dead = dead_mounts_new(loop, &dead_ops, rm);
	LIST_INIT(&rm->list);
	rm->poll_volumes = loop_timer_new(loop, poll_volumes, rm);
	rm->set = set;
	rm->systemd = getenv("NOTIFY_SOCKET") != NULL;
	snprintf(rm->own, sizeof(rm->own),
	    "socket=%.240s/control.sock," MOUNT_CONFIGURED, set->rundir);
	snprintf(rm->file, sizeof(rm->file), "%s/mounts", set->rundir);
	load(rm);
	remount_conf(rm, NULL);
	return rm;
}

void
remount_free(struct remount *rm)
{
	struct entry *e;

	while ((e = LIST_FIRST(&rm->list)) != NULL) {
		LIST_REMOVE(e, link);
		free(e);
	}
	dead_mounts_free(rm->dead);
	loop_timer_free(rm->timer);
	loop_timer_free(rm->poll_volumes);
	free(rm);
}
