/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/vfs.h>

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <unistd.h>

#include "base/file.h"
#include "base/sanitize.h"
#include "base/small_file.h"
#include "host/all_mounts.h"
#include "ipc/standby.h"
#include "volume_loops.h"
#include "volume_users.h"

enum {
	DEVICES_MAX = 128,
	NAME_SIZE = 120,
	SUFFIX_MAX = 24
};

struct devices {
	volume_user_ends *ends; /* NULL: all users count */
	const void *arg;
	bool dead;
	size_t n;
	dev_t dev[DEVICES_MAX];
	const char *dir[DEVICES_MAX]; /* if dead: the first is for all */
	char *text;
	size_t size;
	unsigned more; /* users that the text has no room for */
};

/* Another file system may have got the device number of a dead mount. */
static bool
is_on_device(void *arg, const struct procfs_file *f)
{
	const struct devices *v = arg;
	struct statfs fs;

	for (size_t i = 0; i < v->n; i++)
		if (v->dev[i] == f->dev)
			return !v->dead ||
			    (statfs(f->link, &fs) == -1 && errno == ENOTCONN);
	return false;
}

static void
add_device(struct devices *v, const char *dir)
{
	struct procfs_volume mount;

	if (v->n < DEVICES_MAX &&
	    procfs_find_volume(dir, VOLUME_GFS | VOLUME_KERNEL, &mount)) {
		v->dir[v->n] = dir;
		v->dev[v->n++] = mount.dev;
	}
}

static bool
is_excused(const struct devices *v, pid_t user)
{
	for (pid_t pid = user; v->ends != NULL && pid > 1;
	     pid = (pid_t)procfs_number(pid, "status", "PPid:"))
		if (v->ends(v->arg, pid, pid != user))
			return true;
	return false;
}

/* Standby and a stop end the services, and their checks, before the mounts. */
static bool
is_in_service(const struct devices *v, pid_t pid)
{
	char path[32], groups[1024];

	(void)snprintf(path, sizeof(path), "/proc/%d/cgroup", (int)pid);
	return v->ends != NULL &&
	    small_file_text(path, groups, sizeof(groups)) > 0 &&
	    (strstr(groups, "/clusterd.slice/") != NULL ||
		strstr(groups, "/clusterd.service\n") != NULL);
}

static bool
ends_before_mounts(const struct devices *v, pid_t pid)
{
	return is_excused(v, pid) || is_in_service(v, pid);
}

static void PRINTF_LIKE(2, 3) add_user(struct devices *v, const char *fmt, ...)
{
	char one[NAME_SIZE], *mark;
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(one, sizeof(one), fmt, ap);
	va_end(ap);
	/* Any user can choose a name, and it reaches terminals. */
	sanitize_text(one);
	while ((mark = strstr(one, USERS_HELD)) != NULL)
		*mark = '?';
	if (strlen(v->text) + strlen(one) + SUFFIX_MAX >= v->size) {
		v->more++;
		return;
	}
	if (v->text[0] != '\0')
		(void)strlcat(v->text, ", ", v->size);
	(void)strlcat(v->text, one, v->size);
}

/*
 * The kernel names a file of a detached mount by its path within the volume.
 * Other FUSE file systems die, too, so the volume must have that file.
 */
bool
volume_has_loop_file(const char *dir, const struct loop_device *l)
{
	const char *end = strstr(l->file, " (deleted)");
	size_t skip = strncmp(l->file, dir, strlen(dir)) == 0 ? strlen(dir) : 0;
	char path[2 * PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s%.*s", dir,
	    end != NULL ? (int)(end - l->file - (ssize_t)skip) : PATH_MAX,
	    l->file + skip);
	return access(path, F_OK) == 0;
}

static bool
is_dead_loop(const struct devices *v, const struct loop_device *l)
{
	bool dead = l->error == ENOTCONN;

	for (size_t i = 0; i < v->n; i++)
		dead = dead || l->dev == v->dev[i];
	return dead && volume_has_loop_file(v->dir[0], l);
}

static void
list_loops(struct devices *v)
{
	struct loop_device l = { .list = NULL };
	bool used;

	while (loops_next(&l)) {
		used = v->dead && is_dead_loop(v, &l);
		for (size_t i = 0; i < v->n && !v->dead; i++)
			used = used || loop_is_on(&l, v->dev[i], v->dir[i]);
		if (used)
			add_user(v, "the loop device %s (%s%s)", l.node, l.file,
			    v->dead ? "; unmount and detach it" : "");
	}
}

/* Uses len bytes of the path, as the process sees it; pid 0 is this one. */
static bool
stat_as(pid_t pid, const char *path, size_t len, struct procfs_file *f)
{
	static char full[PATH_MAX + 32];

	(void)snprintf(full, sizeof(full), "/proc/%d/root/%.*s",
	    (int)(pid != 0 ? pid : getpid()), (int)len, path);
	return procfs_stat(AT_FDCWD, full, f);
}

/*
 * The mount table has the paths that the overlay was made with: ours for a
 * container's root.  A relative path is tried from the volume's root.
 */
static bool
is_layer_on(pid_t pid, const char *path, dev_t dev, const char *dir)
{
	size_t len = strlen(dir);
	char full[2 * PATH_MAX];
	struct procfs_file f;

	/* The overlay may hide its own layer. */
	if (strncmp(path, dir, len) == 0 && path[len] == '/')
		return true;
	(void)snprintf(full, sizeof(full), "%s/%s", path[0] == '/' ? "" : dir,
	    path);
	len = strlen(full);
	return path[0] != '\0' &&
	    (stat_as(pid, full, len, &f) || stat_as(0, full, len, &f)) &&
	    f.dev == dev;
}

static bool
has_layer_on(const struct procfs_mount *m, dev_t dev, const char *dir)
{
	char *options = strdup(m->options), *rest = options, *option, *word;
	bool found = false;

	while (!found && (option = strsep(&rest, ",")) != NULL) {
		word = strsep(&option, "=");
		if (strncmp(word, "lowerdir", 8) != 0 &&
		    strcmp(word, "upperdir") != 0 &&
		    strcmp(word, "datadir+") != 0)
			continue;
		while (!found && (word = strsep(&option, ":")) != NULL)
			found = is_layer_on(m->pid, word, dev, dir);
	}
	free(options);
	return found;
}

/* Do the first len bytes of m's directory name the mount point of own? */
static bool
is_same_point(const struct procfs_mount *m, size_t len,
    const struct procfs_mount *own)
{
	const char *name = strrchr(own->dir, '/');
	size_t n = name != NULL ? strlen(name) : 0;
	struct procfs_file a, b;

	return name != NULL && len >= n &&
	    strncmp(m->dir + len - n, name, n) == 0 &&
	    stat_as(m->pid, m->dir, len - n, &a) &&
	    stat_as(0, own->dir, strlen(own->dir) - n, &b) && a.dev == b.dev &&
	    a.ino == b.ino;
}

/*
 * Is it one of our own mounts, or the copy of one in a service's namespace?
 * ReadWritePaths= also binds folders of that copy onto themselves.
 */
static bool
is_copy(const struct procfs_mount *m)
{
	size_t len = strlen(m->dir), tail = strlen(m->root);
	struct procfs_mount own = { 0 };
	bool copy = false, on_itself;

	on_itself = len > tail && strcmp(m->dir + len - tail, m->root) == 0;
	while (procfs_next_mount(&own))
		if (!copy && own.dev == m->dev)
			copy = is_same_point(m, len, &own) ||
			    (on_itself && is_same_point(m, len - tail, &own));
	return copy;
}

static void
list_mounts(struct devices *v)
{
	struct all_mounts all = { .n = 0 };
	const struct procfs_mount *m = &all.m;
	dev_t overlay = 0;
	bool ends = false;
	char name[32];
	pid_t pid = 0;

	while (all_mounts_next(&all)) {
		/* The namespace is visited again for its next process. */
		if (m->pid != pid && (ends = ends_before_mounts(v, m->pid)))
			all.n--;
		pid = m->pid;
		for (size_t i = 0; i < v->n && !ends; i++) {
			if (m->dev == v->dev[i] && !is_copy(m) &&
			    procfs_command(m->pid, name, sizeof(name)))
				add_user(v,
				    "the mount %s in the container of %s (%d)",
				    m->dir, name, (int)m->pid);
			if (strcmp(m->type, "overlay") != 0 ||
			    m->dev == overlay ||
			    !has_layer_on(m, v->dev[i], v->dir[i]))
				continue;
			/* Each service's namespace has a copy. */
			overlay = m->dev;
			add_user(v, "the overlay %s", m->dir);
		}
	}
}

/* Returns true if a process is among them. */
static bool
list_users(struct devices *v, char *text, size_t size)
{
	const unsigned ways =
	    USES_CWD | USES_ROOT | USES_EXE | USES_FDS | USES_MAPS;
	char name[32];
	bool programs;
	pid_t pid;
	DIR *d;

	text[0] = '\0';
	v->text = text;
	v->size = size;
	d = v->n == 0 ? NULL : opendir("/proc");
	if (d == NULL)
		return false;
	while ((pid = procfs_next_pid(d)) != 0)
		if (procfs_uses(pid, ways, is_on_device, v) &&
		    !ends_before_mounts(v, pid) &&
		    procfs_command(pid, name, sizeof(name)))
			add_user(v, "%s (%d)", name, (int)pid);
	closedir(d);
	programs = text[0] != '\0';
	list_loops(v);
	if (!v->dead)
		list_mounts(v);
	(void)snprintf(name, sizeof(name), " and %u more", v->more);
	if (v->more > 0)
		(void)strlcat(text, name, size);
	return programs;
}

bool
volume_users(struct rbuf *r, volume_user_ends *ends, const void *arg,
    char *text, size_t size)
{
	struct devices v = { .ends = ends, .arg = arg };
	static char dirs[DEVICES_MAX][PATH_MAX];

	while (rbuf_left(r) > 0 && !r->err && v.n < DEVICES_MAX) {
		rbuf_str(r, dirs[v.n], PATH_MAX);
		add_device(&v, dirs[v.n]);
	}
	return list_users(&v, text, size);
}

void
volume_users_of(const char *dir, char *text, size_t size)
{
	struct devices v = { .n = 0 };

	add_device(&v, dir);
	list_users(&v, text, size);
}

void
volume_stale_users(const char *dir, const char *record, char *text, size_t size)
{
	struct devices live = { .n = 0 },
		       old = { .dead = true, .dir = { dir } };
	FILE *f = fopen(record, "re");

	add_device(&live, dir);
	while (f != NULL && old.n < DEVICES_MAX - 1 &&
	    fread(&old.dev[old.n], sizeof(dev_t), 1, f) == 1)
		old.n += old.dev[old.n] != live.dev[0];
	if (f != NULL)
		(void)fclose(f);
	list_users(&old, text, size);
	if (text[0] == '\0')
		old.n = 0;
	old.dev[old.n] = live.dev[0];
	(void)file_replace(record, old.dev, (old.n + live.n) * sizeof(dev_t));
}
