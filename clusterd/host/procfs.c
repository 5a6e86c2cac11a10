/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <fcntl.h>

#include "procfs.h"

enum {
	PATH_SIZE = 128
};

static const char *
proc_path(char path[PATH_SIZE], pid_t pid, const char *name)
{
	if (pid == 0)
		snprintf(path, PATH_SIZE, "/proc/self/%.80s", name);
	else
		snprintf(path, PATH_SIZE, "/proc/%d/%.80s", (int)pid, name);
	return path;
}

FILE *
procfs_open(pid_t pid, const char *name)
{
	char path[PATH_SIZE];

	return fopen(proc_path(path, pid, name), "re");
}

DIR *
procfs_opendir(pid_t pid, const char *name)
{
	char path[PATH_SIZE];

	return opendir(proc_path(path, pid, name));
}

pid_t
procfs_next_pid(DIR *d)
{
	const struct dirent *e;

	while (d != NULL && (e = readdir(d)) != NULL)
		if (e->d_name[0] >= '1' && e->d_name[0] <= '9')
			return (pid_t)strtol(e->d_name, NULL, 10);
	return 0;
}

/* The rest of the first line that begins with prefix, or "". */
static bool
find_line(FILE *f, const char *prefix, char *text, size_t size)
{
	char *line = NULL;
	bool found = false;
	size_t len = 0;

	text[0] = '\0';
	if (f == NULL)
		return false;
	while (!found && getline(&line, &len, f) > 0)
		found = strncmp(line, prefix, strlen(prefix)) == 0;
	if (found)
		(void)strlcpy(text, line + strlen(prefix), size);
	text[strcspn(text, "\n")] = '\0';
	free(line);
	(void)fclose(f);
	return found;
}

int64_t
procfs_number(pid_t pid, const char *name, const char *field)
{
	char text[64];

	if (!find_line(procfs_open(pid, name), field, text, sizeof(text)))
		return -1;
	return strtoll(text, NULL, 10);
}

bool
procfs_command(pid_t pid, char *name, size_t size)
{
	return find_line(procfs_open(pid, "comm"), "", name, size);
}

bool
procfs_cgroup(char *path, size_t size)
{
	return find_line(procfs_open(0, "cgroup"), "0::", path, size);
}

/* The next field of mountinfo, in which the kernel writes a space as \040. */
static const char *
next_field(char **rest)
{
	char *start = strsep(rest, " \n"), *to = start;

	if (start == NULL)
		return "";
	for (const char *p = start; *p != '\0'; p++, to++) {
		if (p[0] == '\\' && strspn(p + 1, "01234567") >= 3) {
			*to = (char)((p[1] - '0') << 6 | (p[2] - '0') << 3 |
			    (p[3] - '0'));
			p += 3;
		} else
			*to = *p;
	}
	*to = '\0';
	return start;
}

static void
parse_mount(struct procfs_mount *m)
{
	char *text = m->line, *tail = strstr(text, " - "), *end;
	unsigned long high;

	if (tail != NULL)
		tail += 3;
	m->type = next_field(&tail);
	m->source = next_field(&tail);
	m->options = next_field(&tail);
	m->id = strtoul(next_field(&text), NULL, 10);
	m->parent = strtoul(next_field(&text), NULL, 10);
	high = strtoul(next_field(&text), &end, 10);
	m->dev = makedev((unsigned)high,
	    (unsigned)strtoul(end + (*end == ':'), NULL, 10));
	m->root = next_field(&text);
	m->dir = next_field(&text);
	m->read_only = strncmp(next_field(&text), "ro", 2) == 0;
	m->volume = strcmp(m->type, "gfs2") == 0 ? VOLUME_KERNEL : 0;
	if (strcmp(m->type, "fuse.gfs") == 0 ||
	    strcmp(m->type, "fuseblk.gfs") == 0)
		m->volume = strstr(m->options, ",user_id=0,") != NULL ?
		    VOLUME_GFS :
		    VOLUME_USER_GFS;
}

bool
procfs_next_mount(struct procfs_mount *m)
{
	if (m->table == NULL &&
	    (m->table = procfs_open(m->pid, "mountinfo")) == NULL)
		return false;
	if (getline(&m->line, &m->size, m->table) > 0) {
		parse_mount(m);
		return true;
	}
	free(m->line);
	(void)fclose(m->table);
	*m = (struct procfs_mount){ .pid = m->pid };
	return false;
}

bool
procfs_find_volume(const char *dir, unsigned kinds, struct procfs_volume *v)
{
	struct procfs_mount m = { 0 };
	bool found = false;

	while (procfs_next_mount(&m)) {
		if ((m.volume & kinds) == 0 || strcmp(m.dir, dir) != 0)
			continue;
		found = true;
		if (v != NULL) {
			(void)strlcpy(v->source, m.source, sizeof(v->source));
			v->dev = m.dev;
			v->read_only = m.read_only;
		}
	}
	return found;
}

bool
procfs_stat(int dirfd, const char *path, struct procfs_file *f)
{
	const int flags = AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT | AT_EMPTY_PATH;
	struct statx st;

	*f = (struct procfs_file){ .link = path };
	if (statx(dirfd, path, flags, STATX_INO | STATX_TYPE, &st) == -1)
		return false;
	f->dev = makedev(st.stx_dev_major, st.stx_dev_minor);
	f->ino = st.stx_ino;
	f->is_dir = S_ISDIR(st.stx_mode);
	return true;
}

static bool
link_matches(pid_t pid, const char *name, procfs_match *match, void *arg)
{
	char link[PATH_SIZE], info[PATH_SIZE];
	struct procfs_file f;

	if (!procfs_stat(AT_FDCWD, proc_path(link, pid, name), &f))
		return false;
	if (strncmp(name, "fd/", 3) == 0) {
		snprintf(info, sizeof(info), "/proc/%d/fdinfo/%.16s", (int)pid,
		    name + 3);
		f.info = info;
	}
	return match(arg, &f);
}

static bool
folder_matches(pid_t pid, const char *folder, procfs_match *match, void *arg)
{
	DIR *d = procfs_opendir(pid, folder);
	const struct dirent *e;
	bool found = false;
	char name[64];

	if (d == NULL)
		return false;
	while (!found && (e = readdir(d)) != NULL) {
		snprintf(name, sizeof(name), "%s/%.40s", folder, e->d_name);
		found = name[strlen(folder) + 1] != '.' &&
		    link_matches(pid, name, match, arg);
	}
	closedir(d);
	return found;
}

static bool
thread_uses(pid_t id, unsigned ways, procfs_match *match, void *arg)
{
	return ((ways & USES_CWD) && link_matches(id, "cwd", match, arg)) ||
	    ((ways & USES_ROOT) && link_matches(id, "root", match, arg)) ||
	    ((ways & USES_EXE) && link_matches(id, "exe", match, arg)) ||
	    ((ways & USES_FDS) && folder_matches(id, "fd", match, arg)) ||
	    ((ways & USES_MAPS) && folder_matches(id, "map_files", match, arg));
}

bool
procfs_uses(pid_t pid, unsigned ways, procfs_match *match, void *arg)
{
	char path[PATH_SIZE];
	struct procfs_file root;
	bool found = false;
	DIR *d;

	if (procfs_stat(AT_FDCWD, proc_path(path, pid, "root"), &root))
		return thread_uses(pid, ways, match, arg);
	/* After the first thread has exited, only the others show the files. */
	d = procfs_opendir(pid, "task");
	if (d == NULL)
		return false;
	while (!found && (pid = procfs_next_pid(d)) != 0)
		found = thread_uses(pid, ways, match, arg);
	closedir(d);
	return found;
}
