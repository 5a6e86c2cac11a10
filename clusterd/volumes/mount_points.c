/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/file.h"
#include "cover.h"
#include "mount_points.h"

enum {
	LINE = CONF_PATH_LEN + 64
};

static const char *
name_record(const char *conffile)
{
	static char path[PATH_MAX];
	const char *slash = strrchr(conffile, '/');

	snprintf(path, sizeof(path), "%.*s.mounts",
	    slash == NULL ? 0 : (int)(slash + 1 - conffile), conffile);
	return path;
}

bool
mount_points_has(const struct mount_points *p, const char *dir)
{
	char other[PATH_MAX];

	for (unsigned i = 0; i < p->n; i++) {
		cover_resolve(p->fs[i].mount, other);
		if (strcmp(other, dir) == 0)
			return true;
	}
	return false;
}

bool
mount_points_equal(const struct mount_points *a, const struct mount_points *b)
{
	bool equal = a->n == b->n && a->node == b->node &&
	    a->serves == b->serves && strcmp(a->cluster, b->cluster) == 0;

	for (unsigned i = 0; equal && i < a->n; i++)
		equal = a->fs[i].driver == b->fs[i].driver &&
		    strcmp(a->fs[i].name, b->fs[i].name) == 0 &&
		    strcmp(a->fs[i].mount, b->fs[i].mount) == 0;
	return equal;
}

/* Early in the first boot, the machine has no addresses yet. */
static uint16_t
guess_node(const struct conf *c)
{
	char host[HOST_NAME_MAX + 1] = "";
	const struct conf_node *n;

	(void)gethostname(host, sizeof(host) - 1);
	n = conf_node_byname(c, host);
	host[strcspn(host, ".")] = '\0';
	if (n == NULL)
		n = conf_node_byname(c, host);
	return n != NULL ? n->id : 0;
}

static void
add_point(struct mount_points *p, const char *name, bool kernel,
    const char *mount)
{
	char dir[PATH_MAX];
	struct conf_fs *fs;

	cover_resolve(mount, dir);
	if (p->n == NITEMS(p->fs) || mount_points_has(p, dir))
		return;
	fs = &p->fs[p->n++];
	(void)strlcpy(fs->name, name, sizeof(fs->name));
	(void)strlcpy(fs->mount, mount, sizeof(fs->mount));
	if (kernel)
		fs->driver = SIDE_KERNEL;
}

void
mount_points_add(struct mount_points *p, const struct conf *c)
{
	uint16_t node = p->node != 0 ? p->node : guess_node(c);

	p->serves |= c->serve == SERVE_COROSYNC;
	if (p->cluster[0] == '\0')
		(void)strlcpy(p->cluster, c->cluster, sizeof(p->cluster));
	for (const struct conf_fs *fs = c->fs; fs < c->fs + c->nfs; fs++)
		if (cover_wanted(fs) && conf_fs_on_node(fs, node))
			add_point(p, fs->name, fs->driver == SIDE_KERNEL,
			    fs->mount);
}

/* Splits the next line into two words and the rest. */
static bool
read_fields(FILE *f, char line[LINE], char *field[3])
{
	if (fgets(line, LINE, f) == NULL)
		return false;
	line[strcspn(line, "\n")] = '\0';
	field[2] = line;
	field[0] = strsep(&field[2], " ");
	field[1] = strsep(&field[2], " ");
	return field[2] != NULL;
}

bool
mount_points_read(struct mount_points *p, const char *conffile)
{
	FILE *f = fopen(name_record(conffile), "re");
	char line[LINE], *field[3];

	if (f == NULL)
		return false;
	if (read_fields(f, line, field) && strcmp(field[0], "1") == 0) {
		p->node = (uint16_t)strtonum(field[1], 1, UINT16_MAX, NULL);
		(void)strlcpy(p->cluster, field[2], sizeof(p->cluster));
	}
	while (p->node != 0 && read_fields(f, line, field))
		if (strcmp(field[1], "serve") == 0)
			p->serves = true;
		else if (conf_fsname_ok(field[0]) && field[2][0] == '/')
			add_point(p, field[0], strcmp(field[1], "kernel") == 0,
			    field[2]);
	(void)fclose(f);
	return p->node != 0;
}

int
mount_points_write(const struct mount_points *p, const char *conffile)
{
	char text[(NITEMS(p->fs) + 2) * LINE];
	int len = snprintf(text, LINE, "1 %u %s\n", p->node, p->cluster), saved;

	for (const struct conf_fs *fs = p->fs; fs < p->fs + p->n; fs++)
		len += snprintf(text + len, LINE, "%s %s %s\n", fs->name,
		    fs->driver == SIDE_KERNEL ? "kernel" : "user", fs->mount);
	if (p->serves)
		len += snprintf(text + len, LINE, "- serve corosync\n");
	if (file_replace(name_record(conffile), text, (size_t)len) == 0)
		return 0;
	/* cluster.yaml is a better source than an outdated record. */
	saved = errno;
	mount_points_remove(conffile);
	errno = saved;
	return -1;
}

void
mount_points_remove(const char *conffile)
{
	(void)unlink(name_record(conffile));
}
