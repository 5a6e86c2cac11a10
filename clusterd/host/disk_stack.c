/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See disk_stack.h. */

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <dirent.h>
#include <limits.h>
#include <stdio.h>

#include "base/small_file.h"
#include "disk_stack.h"

#define DEPTH_MAX 16

dev_t
disk_stack_device(const char *path)
{
	struct statx st;

	/* The path may lead to a file system that does not answer. */
	if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC, STATX_TYPE, &st) == -1 ||
	    !S_ISBLK(st.stx_mode))
		return 0;
	return makedev(st.stx_rdev_major, st.stx_rdev_minor);
}

/* Returns false if the attribute is missing. */
static bool
read_attribute(const char *dir, const char *name, char *text, size_t size)
{
	char path[PATH_MAX + 32];
	bool found;

	snprintf(path, sizeof(path), "%s/%s", dir, name);
	found = small_file_text(path, text, size) != -1;
	text[strcspn(text, "\n")] = '\0';
	return found;
}

static void
name_folder(const struct disk_stack *s, dev_t dev, char *path, size_t size)
{
	snprintf(path, size, "%s/dev/block/%u:%u",
	    s->sysfs == NULL ? "/sys" : s->sysfs, major(dev), minor(dev));
}

static bool
append_disk(struct disk_stack *s, const char *dir, unsigned group)
{
	static const char *const ids[] = { "wwid", "device/wwid",
		"loop/backing_file" };
	struct stack_disk *d = reallocarray(s->disks, s->n + 1, sizeof(*d));

	if (d == NULL)
		return false;
	s->disks = d;
	d += s->n++;
	d->group = group != 0 ? group : s->n;
	strlcpy(d->name, strrchr(dir, '/') + 1, sizeof(d->name));
	d->vague = false;
	for (size_t i = 0; i < NITEMS(ids); i++) {
		if (read_attribute(dir, ids[i], d->id, sizeof(d->id)))
			break;
		d->vague |= errno != ENOENT;
	}
	s->vague |= d->vague;
	return true;
}

/* group is that of the multipath map above, or 0. */
static bool
add_folder(struct disk_stack *s, const char *link, unsigned group,
    unsigned depth)
{
	char dir[PATH_MAX], path[PATH_MAX + 300], text[256];
	bool mapped, ok = true, any = false;
	const struct dirent *e;
	dev_t lower;
	DIR *slaves;

	if (depth == DEPTH_MAX || realpath(link, dir) == NULL)
		return false;
	if (read_attribute(dir, "partition", text, sizeof(text)))
		*strrchr(dir, '/') = '\0';
	if (read_attribute(dir, "loop/backing_file", text, sizeof(text)) &&
	    strncmp(text, "/dev/", 5) == 0 &&
	    (lower = disk_stack_device(text)) != 0) {
		name_folder(s, lower, path, sizeof(path));
		return add_folder(s, path, group, depth + 1);
	}
	mapped = read_attribute(dir, "md/level", text, sizeof(text)) ||
	    read_attribute(dir, "dm/uuid", text, sizeof(text));
	if (group == 0 && strncmp(text, "mpath-", 6) == 0)
		group = s->n + 1;
	if (s->visit != NULL && !s->visit(dir, group != 0, s->arg))
		return true;
	snprintf(path, sizeof(path), "%s/slaves", dir);
	slaves = opendir(path);
	if (slaves == NULL)
		return false;
	while ((e = readdir(slaves)) != NULL) {
		if (e->d_name[0] == '.')
			continue;
		any = true;
		snprintf(path, sizeof(path), "%s/slaves/%s", dir, e->d_name);
		ok &= add_folder(s, path, group, depth + 1);
	}
	closedir(slaves);
	return any ? ok : !mapped && append_disk(s, dir, group);
}

bool
disk_stack_add(struct disk_stack *s, dev_t dev)
{
	char path[PATH_MAX];

	name_folder(s, dev, path, sizeof(path));
	s->partial |= dev == 0 || !add_folder(s, path, 0, 0);
	return !s->partial;
}

static bool
has_disk(const struct disk_stack *s, const struct stack_disk *d)
{
	for (unsigned i = 0; i < s->n; i++)
		if (strcmp(s->disks[i].name, d->name) == 0 ||
		    (d->id[0] != '\0' && strcmp(s->disks[i].id, d->id) == 0))
			return true;
	return false;
}

const struct stack_disk *
disk_stack_find_extra(const struct disk_stack *s,
    const struct disk_stack *const *others, unsigned n)
{
	bool found = false;

	/* The disks of a group are neighbours. */
	for (unsigned i = 0; i < s->n; i++) {
		for (unsigned k = 0; k < n; k++)
			found |= has_disk(others[k], &s->disks[i]);
		if (i + 1 < s->n && s->disks[i + 1].group == s->disks[i].group)
			continue;
		if (!found)
			return &s->disks[i];
		found = false;
	}
	return NULL;
}

void
disk_stack_free(struct disk_stack *s)
{
	free(s->disks);
}
