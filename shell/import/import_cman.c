/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Converts the cluster.conf(5) of RHEL 5 and 6 (cman, fenced, qdiskd,
 * rgmanager).
 */

#include <sys/socket.h>

#include "import.h"

enum {
	TOKEN_MS = 10000 /* cman's default */
};

static void
take_node(struct import *im, struct foreign *f)
{
	const char *name = foreign_value(f, "name");
	struct foreign *other = NULL;
	struct conf_node *n;
	unsigned link = 0;

	n = import_node(im, name, "", foreign_value(f, "nodeid"),
	    foreign_value(f, "votes"), f->line);
	if (n == NULL)
		return;
	import_link(im, n, link, name, f->line);
	while ((other = foreign_section(f, "altname", other)) != NULL)
		import_link(im, n, ++link, foreign_value(other, "name"),
		    other->line);
}

static void
take_disk(struct import *im, struct foreign *f)
{
	const char *path = foreign_value(f, "device");
	const char *votes = foreign_value(f, "votes");
	struct conf *c = im->c;

	c->quorum.two_node = false;
	if (!import_path(path, c->qdevice.path)) {
		c->qdevice.path[0] = '\0';
		import_note(im, NOTE_TODO, f->line,
		    "the quorum disk is left out, as clusterd needs a path, "
		    "not a label: write  quorum: {device: {path: DISK}}, and "
		    "initialize it: clusterd -q init");
		return;
	}
	c->qdevice.kind = QDEVICE_DISK;
	import_device_votes(im, votes);
	import_note(im, NOTE_TODO, f->line,
	    "initialize the quorum disk after the old cluster has stopped: "
	    "clusterd -q init");
}

static void
take_daemon(struct import *im, struct foreign *f)
{
	static const char *const off[] = { "post_fail_delay", "clean_start",
		"skip_undefined" };
	const struct foreign *delay = foreign_key(f, "post_join_delay");
	struct foreign *item;
	size_t i;

	STAILQ_FOREACH(item, &f->items, entry)
		for (i = 0; i < NITEMS(off); i++)
			item->taken |= item->value != NULL &&
			    strcmp(item->name, off[i]) == 0 &&
			    strcmp(item->value, "0") == 0;
	/* In seconds.  cman's default was 3; we use at least 5. */
	if (delay != NULL)
		im->c->fence_on_join_delay_us =
		    (uint64_t)MAX(5, strtonum(delay->value, 0, 3600, NULL)) *
		    1000000;
}

/* The name of a volume is the second half of its lock table. */
static void
take_volume(struct import *im, struct foreign *f)
{
	struct conf *c = im->c;
	struct conf_fs *fs = &c->fs[c->nfs];
	const char *device = foreign_value(f, "device"),
		   *mount = foreign_value(f, "mountpoint"),
		   *name = foreign_value(f, "name");
	unsigned i;

	/* A reference to a resource that is defined elsewhere. */
	if (foreign_key(f, "ref") != NULL)
		return;
	for (i = 0; i < c->nfs; i++)
		if (strcmp(c->fs[i].name, name) == 0)
			break;
	if (i < c->nfs || c->nfs == CONF_FS_MAX || !conf_fsname_ok(name) ||
	    !import_path(device, fs->device) ||
	    !import_path(mount, fs->mount)) {
		import_note(im, NOTE_TODO, f->line,
		    "this clusterfs is left out: write  filesystems: {NAME: "
		    "{device: /dev/DISK, mount: /DIRECTORY}}");
		return;
	}
	(void)strlcpy(fs->name, name, sizeof(fs->name));
	c->nfs++;
	import_note(im, NOTE_TODO, f->line,
	    "the volume's lock table must be %s:%s (gfs tune -l DEVICE shows "
	    "it); add  auto: true  to have it mounted, once the old cluster is "
	    "retired",
	    c->cluster, fs->name);
}

/* rgmanager allows clusterfs among the resources or nested in a service. */
static void
take_volumes(struct import *im, struct foreign *f)
{
	struct foreign *item;

	STAILQ_FOREACH(item, &f->items, entry) {
		if (item->value != NULL)
			continue;
		if (strcmp(item->name, "clusterfs") == 0)
			take_volume(im, item);
		take_volumes(im, item);
	}
}

void
import_cman(struct import *im, struct foreign *file)
{
	struct foreign *cluster = foreign_section(file, "cluster", NULL),
		       *list = foreign_section(cluster, "clusternodes", NULL),
		       *cman = foreign_section(cluster, "cman", NULL),
		       *f = NULL;
	const char *two = cman == NULL ? "" : foreign_value(cman, "two_node");
	const struct foreign *token = NULL;

	im->families[0] = AF_INET;
	im->families[1] = AF_INET6;
	im->guessed = true;
	import_cluster(im, foreign_value(cluster, "name"), cluster->line);
	while (list != NULL &&
	    (f = foreign_section(list, "clusternode", f)) != NULL)
		take_node(im, f);
	import_nodes(im, foreign_section(cluster, "quorumd", NULL) != NULL);
	while ((f = foreign_section(cluster, "totem", f)) != NULL) {
		import_totem(im, f);
		if (foreign_key(f, "token") != NULL)
			token = foreign_key(f, "token");
	}
	import_timeout(im, token, TOKEN_MS, NULL, 0);
	while ((f = foreign_section(cluster, "fence_daemon", f)) != NULL)
		take_daemon(im, f);
	while ((f = foreign_section(cluster, "logging", f)) != NULL)
		import_log(im, f);
	im->c->quorum.two_node = strcmp(two, "1") == 0;
	f = foreign_section(cluster, "quorumd", NULL);
	if (f != NULL && import_device_fits(im, f))
		take_disk(im, f);
	import_fences(im, cluster);
	import_quorum(im, cman == NULL ? cluster->line : cman->line);
	take_volumes(im, cluster);
}
