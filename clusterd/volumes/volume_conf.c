/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The two sources of volumes: the configuration, and the command lines of
 * mounts.  The file RUN/mounts keeps the latter until a reboot, as any number
 * of { str fs; str dir; str program; str options }.
 */

#include <fcntl.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "volumes_internal.h"

enum {
	FILE_MAX = 65536,
	ARGS_MAX = 16384
};

bool
volume_is_automatic(const struct volume *v)
{
	return v->entry.name[0] != '\0' && cover_wanted(&v->entry);
}

static bool
was_mounted_for_entry(const struct volumes *vs, const struct volume *v)
{
	return strncmp(v->options, vs->own, strlen(vs->own)) == 0;
}

/* A mount by hand keeps its options while its dead mount exists. */
bool
volume_uses_entry(const struct volumes *vs, const struct volume *v)
{
	/* Earlier versions passed only the socket. */
	size_t socket = strlen(vs->own) - sizeof(MOUNT_CONFIGURED);

	if (v->entry.name[0] == '\0')
		return false;
	if (v->by_name || v->kernel || was_mounted_for_entry(vs, v))
		return true;
	return volume_is_automatic(v) &&
	    (v->program[0] == '\0' || !volume_is_attached(v) ||
		(strlen(v->options) == socket &&
		    strncmp(v->options, vs->own, socket) == 0));
}

bool
volume_is_removed(const struct volumes *vs, const struct volume *v)
{
	return v->entry.name[0] == '\0' && was_mounted_for_entry(vs, v);
}

/*
 * The options come from the worker's parent, which root started and which never
 * changes its credentials.  Unless that is mount.gfs, they are not used.
 */
void
volume_read_command_line(struct volume *v)
{
	pid_t pid = (pid_t)procfs_number(v->worker, "status", "PPid:");
	char args[ARGS_MAX];
	size_t n = 0;
	FILE *f;

	if (pid > 1 && procfs_number(pid, "status", "Uid:") == 0 &&
	    mounts_program(pid, v->program, sizeof(v->program)) == 0 &&
	    (f = procfs_open(pid, "cmdline")) != NULL) {
		n = fread(args, 1, sizeof(args) - 1, f);
		(void)fclose(f);
	}
	args[n] = '\0';
	if (n > 0 && n < sizeof(args) - 1 &&
	    mounts_options(args, n, v->options, sizeof(v->options)))
		return;
	v->program[0] = v->options[0] = '\0';
	if (!volume_is_automatic(v))
		log_warnx("fs %s: the mount %s will not be mounted again after "
			  "a stop: its command line cannot be read",
		    v->fs, v->dir);
}

void
volumes_save(struct volumes *vs)
{
	const struct volume *v;
	char path[PATH_MAX];
	struct wbuf w;

	wbuf_init(&w, FILE_MAX);
	TAILQ_FOREACH(v, &vs->list, link) {
		if (v->kernel || v->program[0] == '\0' ||
		    (v->state != VOL_MOUNTED && v->state != VOL_WANTED))
			continue;
		wbuf_str(&w, v->fs);
		wbuf_str(&w, v->dir);
		wbuf_str(&w, v->program);
		wbuf_str(&w, v->options);
	}
	snprintf(path, sizeof(path), "%s/mounts", vs->set->rundir);
	if (!wbuf_equal(&w, &vs->saved) &&
	    (w.err || file_replace(path, w.data, w.len) == -1))
		log_warn("%s: cannot record the mounts, so a restart will not "
			 "restore them",
		    path);
	wbuf_free(&vs->saved);
	vs->saved = w;
}

void
volumes_load(struct volumes *vs)
{
	static uint8_t data[FILE_MAX];
	char path[PATH_MAX], fs[64], dir[PATH_MAX];
	struct volume *v;
	struct rbuf r;
	ssize_t n;
	int fd;

	if (vs->units)
		(void)mount_points_read(&vs->points, CONF_FILE);
	memcpy(&vs->loaded, &vs->points, sizeof(vs->loaded));
	snprintf(path, sizeof(path), "%s/mounts", vs->set->rundir);
	if ((fd = open(path, O_RDONLY | O_CLOEXEC)) == -1)
		return;
	n = read(fd, data, sizeof(data));
	close(fd);
	rbuf_init(&r, data, n > 0 ? (size_t)n : 0);
	wbuf_init(&vs->saved, FILE_MAX);
	wbuf_bytes(&vs->saved, data, rbuf_left(&r));
	while (rbuf_left(&r) > 0 && !r.err) {
		rbuf_str(&r, fs, sizeof(fs));
		rbuf_str(&r, dir, sizeof(dir));
		v = volume_get(vs, dir);
		(void)strlcpy(v->fs, fs, sizeof(v->fs));
		rbuf_str(&r, v->program, sizeof(v->program));
		rbuf_str(&r, v->options, sizeof(v->options));
		v->state = r.err ? VOL_UNMOUNTED : VOL_WANTED;
		v->lost = clock_boot_us();
		v->seen = true;
	}
	if (r.err)
		log_warnx("%s: malformed: the rest is not mounted again", path);
}

static enum cover_result
cover_entry(const struct volumes *vs, const struct conf_fs *fs, bool warns)
{
	enum cover_result result = cover_put(fs, vs->systemd);

	if (result == COVER_FAILED && warns)
		log_warn("fs %s: %s cannot be protected from writes until the "
			 "volume is mounted",
		    fs->name, fs->mount);
	return result;
}

void
volume_cover(const struct volumes *vs, struct volume *v)
{
	v->cover = cover_entry(vs, &v->entry, v->cover != COVER_FAILED);
}

/* Until the cluster accepts a tentative file, the old mount points stay. */
static void
update_mount_points(struct volumes *vs)
{
	static struct mount_points now;
	const struct mount_points *old = &vs->points;
	const struct conf_fs *fs;
	char dir[PATH_MAX];

	memset(&now, 0, sizeof(now));
	now.node = vs->set->self;
	mount_points_add(&now, vs->set->conf);
	if (vs->tentative)
		mount_points_add(&now, vs->set->start.spare.conf);
	for (fs = old->fs; fs < old->fs + old->n; fs++) {
		cover_resolve(fs->mount, dir);
		if (!mount_points_has(&now, dir))
			cover_remove(dir, vs->systemd);
	}
	if (vs->units && !mount_points_equal(&now, old) &&
	    mount_points_write(&now, CONF_FILE) == -1)
		log_warn("the units of the volumes follow %s, because "
			 "its directory cannot be written",
		    CONF_FILE);
	memcpy(&vs->points, &now, sizeof(now));
}

static bool
is_same_entry(const struct conf_fs *a, const struct conf_fs *b)
{
	return a->driver == b->driver && a->automatic == b->automatic &&
	    strcmp(a->name, b->name) == 0 &&
	    strcmp(a->device, b->device) == 0 &&
	    strcmp(a->options, b->options) == 0;
}

/* A volume that was unmounted by hand stays so, unless its entry changes. */
static struct volume *
apply_entry(struct volumes *vs, const struct conf_fs *fs)
{
	char dir[PATH_MAX];
	struct volume *v;
	enum cover_result cover = COVER_LASTING;
	bool same;

	cover_resolve(fs->mount, dir);
	v = volume_find(vs, dir);
	same = v != NULL && is_same_entry(&v->entry, fs);
	if (!same && cover_wanted(fs)) {
		/* This makes the folder, so that links in its path resolve. */
		cover = cover_entry(vs, fs, true);
		cover_resolve(fs->mount, dir);
	}
	v = volume_get(vs, dir);
	v->entry = *fs;
	v->hides = true;
	if (cover != COVER_LASTING)
		v->cover = cover;
	if (cover_wanted(fs) || v->program[0] == '\0')
		(void)strlcpy(v->fs, fs->name, sizeof(v->fs));
	if (same || (v->state == VOL_MOUNTED && volume_is_attached(v)))
		return v;
	v->kernel = fs->driver == SIDE_KERNEL;
	if (cover_wanted(fs) && v->state != VOL_STOPPED)
		volume_set_state(v, VOL_WANTED);
	else if (v->state == VOL_MOUNTED && v->worker == 0)
		volume_set_state(v, VOL_UNMOUNTED);
	return v;
}

void
volumes_apply_conf(struct volumes *vs)
{
	const struct conf *c = vs->set->conf;
	struct volume *v, *kept[CONF_FS_MAX];
	unsigned i, n = 0;

	vs->tentative = vs->set->start.tentative;
	update_mount_points(vs);
	for (i = 0; i < c->nfs; i++)
		if (conf_fs_on_node(&c->fs[i], vs->set->self))
			kept[n++] = apply_entry(vs, &c->fs[i]);
	TAILQ_FOREACH(v, &vs->list, link) {
		for (i = 0; i < n && kept[i] != v; i++)
			continue;
		if (i < n || v->entry.name[0] == '\0')
			continue;
		memset(&v->entry, 0, sizeof(v->entry));
		if (v->state != VOL_MOUNTED)
			volume_set_state(v,
			    v->state == VOL_WANTED || volume_is_removed(vs, v) ?
				VOL_WANTED :
				VOL_UNMOUNTED);
	}
}
