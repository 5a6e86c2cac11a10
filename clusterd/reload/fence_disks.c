/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A storage level has only devices that reserve disks, and covers the disks of
 * all of them.  Any level of a node may be the one that succeeds, so each
 * storage level of each node that may mount a volume has to cover that volume.
 *
 * fence_disks.1  A gap needs proof: a disk of the volume was found, and so were
 *     all disks of the level.  A disk whose WWID cannot be read may be another
 *     path to any disk.
 * fence_disks.2  driver: reservation lists the volumes themselves, so a mount
 *     has a gap unless it has its entry's device.  A tag needs no search: only
 *     one disk has its lock table (disk.3 of clusterd-reserve).
 */

#include <stdio.h>

#include "base/log.h"
#include "config/conf_reservation.h"
#include "config/conf_same.h"
#include "config/conf_storage.h"
#include "host/volume_id.h"
#include "process/proc.h"
#include "process/run_wait.h"
#include "fence_disks.h"

#define PROBE_US UINT64_C(10000000)

struct fence_disks {
	const struct conf *conf;
	struct disk_stack listed[]; /* by device */
};

static void
resolve_list(const struct conf_device *d, struct disk_stack *s)
{
	const char *option = conf_storage_disks(d);
	char list[CONF_PATH_LEN], *rest = list;

	strlcpy(list, option == NULL ? "" : option, sizeof(list));
	for (const char *path; (path = strsep(&rest, ", \t")) != NULL;)
		if (path[0] != '\0')
			(void)disk_stack_add(s, disk_stack_device(path));
	s->partial |= s->n == 0;
}

struct fence_disks *
fence_disks_new(const struct conf *c)
{
	struct fence_disks *f = NULL;

	for (unsigned i = 0; i < c->ndevices; i++) {
		if (!conf_agent_reserves(&c->devices[i]))
			continue;
		if (f == NULL)
			f = calloc(1,
			    sizeof(*f) + c->ndevices * sizeof(f->listed[0]));
		if (f == NULL)
			fatal("the disks of the fence devices");
		f->conf = c;
		resolve_list(&c->devices[i], &f->listed[i]);
	}
	return f;
}

void
fence_disks_free(struct fence_disks *f)
{
	for (unsigned i = 0; f != NULL && i < f->conf->ndevices; i++)
		disk_stack_free(&f->listed[i]);
	free(f);
}

/* Keeps the worse of the present verdict and this level's. */
static void
judge_level(const struct fence_disks *f, const struct conf_level *level,
    uint16_t node, const struct disk_stack *volume, struct coverage *c)
{
	const struct disk_stack *listed[CONF_LEVEL_DEVS_MAX];
	const char *name = "", *unknown = NULL;
	const struct stack_disk *extra;
	unsigned n = 0;

	for (unsigned i = 0; i < level->ndevices; i++) {
		const struct conf_device *d =
		    &f->conf->devices[level->devices[i]];
		const struct disk_stack *s = &f->listed[level->devices[i]];

		if (!conf_agent_reserves(d))
			continue;
		name = d->name;
		listed[n++] = s;
		if (s->partial || s->vague)
			unknown = d->name;
	}
	extra = disk_stack_find_extra(volume, listed, n);
	if (extra != NULL && !extra->vague && unknown == NULL) {
		c->verdict = COVERAGE_GAP; /* fence_disks.1 */
		c->nodes |= coverage_bit(node);
		snprintf(c->cause, sizeof(c->cause),
		    "its disk %s is not in fencing.devices.%s.options.devices",
		    extra->name, name);
	} else if (c->verdict == COVERAGE_FULL &&
	    (extra != NULL || volume->partial)) {
		c->verdict = COVERAGE_UNKNOWN;
		snprintf(c->cause, sizeof(c->cause),
		    "this node cannot identify the disks of %s%s",
		    unknown != NULL ? "the fence device " : "the volume",
		    unknown != NULL ? unknown : "");
	}
}

/* fence_disks.2 */
static void
judge_entry(const struct conf_fs *fs, dev_t dev, struct coverage *c)
{
	char path[PATH_MAX];

	if (fs != NULL && !volume_is_tag(fs->device)) {
		strlcpy(path, fs->device, sizeof(path));
		volume_use_map(path);
		/* An entry that is not mounted may name a path of a map. */
		if (c->pid != 0 && disk_stack_device(path) != dev)
			fs = NULL;
	}
	if (dev == 0) {
		c->verdict = COVERAGE_UNKNOWN;
		strlcpy(c->cause, "it is not on a block device",
		    sizeof(c->cause));
	} else if (fs == NULL) {
		c->verdict = COVERAGE_GAP;
		c->nodes = UINT64_MAX;
		strlcpy(c->cause, COVERAGE_UNLISTED, sizeof(c->cause));
	}
}

void
fence_disks_judge(const struct fence_disks *f, dev_t dev, struct coverage *c)
{
	const struct conf_fs *fs = conf_fs_byname(f->conf, c->fs);
	struct disk_stack volume = { .n = 0 };

	c->verdict = COVERAGE_FULL;
	c->nodes = 0;
	c->cause[0] = '\0';
	if (conf_reservation(f->conf) != NULL) {
		judge_entry(fs, dev, c);
		return;
	}
	(void)disk_stack_add(&volume, dev);
	for (unsigned i = 0; i < f->conf->nnodes; i++) {
		const struct conf_node *n = &f->conf->nodes[i];

		if (fs != NULL && !conf_fs_on_node(fs, n->id))
			continue;
		for (unsigned k = 0; k < n->nlevels; k++)
			if (conf_is_storage_level(f->conf, &n->levels[k]))
				judge_level(f, &n->levels[k], n->id, &volume,
				    c);
	}
	disk_stack_free(&volume);
}

/* Reloads. */

static bool
has_gap(const struct fence_disks *f, const char *device, struct coverage *c)
{
	char path[PATH_MAX], why[VOLUME_WHY];

	if (f == NULL || volume_resolve(device, path, why) != 0)
		return false;
	fence_disks_judge(f, disk_stack_device(path), c);
	return c->verdict == COVERAGE_GAP;
}

/* Has a node of the volume no level that could follow a storage level? */
static bool
needs_storage_level(const struct conf *c, const struct conf_fs *fs)
{
	for (unsigned i = 0; i < c->nnodes; i++) {
		const struct conf_node *n = &c->nodes[i];
		unsigned k = 0;

		while (
		    k < n->nlevels && conf_is_storage_level(c, &n->levels[k]))
			k++;
		if (k == n->nlevels && conf_fs_on_node(fs, n->id))
			return true;
	}
	return false;
}

/* Other reloads must not wait for the search for a tag. */
static bool
may_change(const struct conf *old, const struct conf *now,
    const struct conf_fs *fs)
{
	const struct conf_fs *was = conf_fs_byname(old, fs->name);

	return was == NULL || strcmp(was->device, fs->device) != 0 ||
	    was->nnodes != fs->nnodes ||
	    memcmp(was->nodes, fs->nodes, sizeof(fs->nodes)) != 0 ||
	    fencing_revision(old) != fencing_revision(now);
}

/*
 * A new volume may have a gap if another level can free it.  An old volume may
 * not get one: a lost node may have mounted it while it was covered.
 */
static bool
opens_gap(const struct fence_disks *old, const struct fence_disks *now,
    const struct conf_fs *fs, struct coverage *c)
{
	const struct conf_fs *was =
	    old == NULL ? NULL : conf_fs_byname(old->conf, fs->name);
	struct coverage before = { .pid = 0 };

	strlcpy(c->fs, fs->name, sizeof(c->fs));
	strlcpy(before.fs, fs->name, sizeof(before.fs));
	if (was == NULL)
		return needs_storage_level(now->conf, fs) &&
		    has_gap(now, fs->device, c);
	if (!has_gap(now, fs->device, c))
		return false;
	(void)has_gap(old, was->device, &before);
	/* A node that is new to the volume may share its old gap. */
	for (unsigned i = 0; i < now->conf->nnodes && before.nodes != 0; i++)
		if (conf_node(old->conf, now->conf->nodes[i].id) == NULL ||
		    !conf_fs_on_node(was, now->conf->nodes[i].id))
			before.nodes |= coverage_bit(now->conf->nodes[i].id);
	return (c->nodes & ~before.nodes) != 0;
}

/* One disk that the driver cannot reserve would fail every fence. */
static bool
fails_probe(const struct conf *old, const struct conf *now, uint16_t self,
    char *why, size_t size)
{
	const struct reserve_request r = { .action = "probe",
		.self = self,
		.target = self,
		.disks = conf_volumes_of(now, self) &
		    ~conf_volumes_kept(now, old, conf_volumes_of(old, self)) };
	struct run_result result = { .last = "" };
	char path[PATH_MAX];
	const char *argv[] = { path, NULL };
	bool ok = false;
	struct wbuf w;

	if (r.disks == 0)
		return false;
	wbuf_init(&w, sizeof(*now));
	conf_reservation_put(now, &r, &w);
	if (proc_beside(RESERVE_PROGRAM, path)) {
		const struct run_what what = { .argv = argv,
			.input = w.data,
			.len = w.len,
			.timeout_us = PROBE_US,
			.leaves_reads = true };

		ok = run_and_wait(&what, &result, NULL);
	}
	wbuf_free(&w);
	if (ok)
		return false;
	strlcpy(why,
	    result.last[0] != '\0' ?
		result.last :
		"an added disk does not answer: try " RESERVE_PROGRAM " probe",
	    size);
	return true;
}

bool
fence_disks_refuse(const struct conf *old, const struct conf *now,
    uint16_t self, char *why, size_t size)
{
	struct fence_disks *before, *after;
	struct coverage c = { .pid = 0 };
	bool refused = false;

	if (conf_reservation(now) != NULL)
		return conf_reservation(old) != NULL &&
		    fails_probe(old, now, self, why, size);
	before = fence_disks_new(old);
	after = fence_disks_new(now);
	for (unsigned i = 0; after != NULL && !refused && i < now->nfs; i++)
		refused = conf_fs_on_node(&now->fs[i], self) &&
		    may_change(old, now, &now->fs[i]) &&
		    opens_gap(before, after, &now->fs[i], &c);
	if (refused)
		snprintf(why, size,
		    "filesystems.%s: %s, so that fence would not stop writes "
		    "to it: list the disk, which needs a stop of all nodes",
		    c.fs, c.cause);
	fence_disks_free(before);
	fence_disks_free(after);
	return refused;
}
