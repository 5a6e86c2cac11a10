/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See conf_volume.h. */

#include <errno.h>
#include <stdio.h>

#include "base/file.h"
#include "conf_volume.h"

/* The file has three lines: the UUID, the lock table and the entry's device. */
struct record {
	char file[PATH_MAX];
	struct volume_id id; /* uuid is "" if there is no record */
	char device[CONF_PATH_LEN];
};

static void
read_line(FILE *f, char *dst, size_t size)
{
	char line[CONF_PATH_LEN + 2];

	if (fgets(line, sizeof(line), f) == NULL)
		return;
	line[strcspn(line, "\n")] = '\0';
	(void)strlcpy(dst, line, size);
}

static void
read_record(const char *statedir, const struct conf_fs *fs, struct record *r)
{
	FILE *f;

	memset(r, 0, sizeof(*r));
	snprintf(r->file, sizeof(r->file), "%s/volume.%.*s", statedir,
	    CONF_FSNAME_MAX, fs->name);
	f = fopen(r->file, "re");
	if (f == NULL)
		return;
	read_line(f, r->id.uuid, sizeof(r->id.uuid));
	read_line(f, r->id.label, sizeof(r->id.label));
	read_line(f, r->device, sizeof(r->device));
	(void)fclose(f);
}

/* A copy that was given another lock table may have kept its UUID. */
static bool
is_same(const struct volume_id *a, const struct volume_id *b)
{
	return a->uuid[0] != '\0' && strcmp(a->uuid, b->uuid) == 0 &&
	    strcmp(a->label, b->label) == 0;
}

/* The volume's name in the lock table; "" if it is not of this cluster. */
static const char *
table_name(const struct conf *c, const struct volume_id *id)
{
	size_t len = strlen(c->cluster);

	return strncmp(id->label, c->cluster, len) == 0 &&
		id->label[len] == ':' ?
	    id->label + len + 1 :
	    "";
}

/* conf_volume.3 */
static bool
belongs_to(const struct conf *c, const struct conf_fs *fs, const char *statedir,
    const struct volume_id *id)
{
	struct record r;

	if (volume_is_tag(fs->device))
		return volume_has_tag(id, fs->device);
	read_record(statedir, fs, &r);
	if (is_same(&r.id, id))
		return true;
	return strcmp(table_name(c, id), fs->name) == 0 &&
	    (r.id.uuid[0] == '\0' || strcmp(r.id.label, id->label) == 0);
}

/* conf_volume.5 */
static bool
has_moved(const struct volume_id *recorded, const struct volume_id *found)
{
	char tag[80], path[PATH_MAX], why[VOLUME_WHY];

	if (strcmp(recorded->uuid, found->uuid) != 0)
		snprintf(tag, sizeof(tag), "UUID=%s", recorded->uuid);
	else
		snprintf(tag, sizeof(tag), "LABEL=%s", recorded->label);
	return volume_resolve(tag, path, why) != ENOENT;
}

/* For a volume that is not the recorded one; id is empty if there is none. */
static bool
may_replace(const struct conf *c, const struct conf_fs *fs,
    const char *statedir, enum volume_use use, const struct record *r,
    const struct volume_id *id, char why[VOLUME_WHY])
{
	for (const struct conf_fs *o = c->fs; o < c->fs + c->nfs; o++) {
		if (strcmp(o->device, fs->device) == 0 ||
		    !belongs_to(c, o, statedir, id))
			continue;
		snprintf(why, VOLUME_WHY,
		    "%.128s holds the volume of filesystems.%.30s: disk names can "
		    "change at boot, so write  device: UUID=%s  or a link of "
		    "/dev/disk/by-id",
		    fs->device, o->name,
		    r->id.uuid[0] != '\0' ? r->id.uuid : "...");
		return false;
	}
	if (strcmp(r->device, fs->device) != 0)
		return true;
	if ((use == VOLUME_TO_FORMAT || strcmp(id->uuid, r->id.uuid) == 0 ||
		strcmp(table_name(c, id), fs->name) == 0) &&
	    !has_moved(&r->id, id))
		return true;
	snprintf(why, VOLUME_WHY,
	    "%.128s no longer holds the volume that was mounted: write  device: "
	    "UUID=%s  or, if you have replaced that volume, remove %.100s",
	    fs->device, r->id.uuid, r->file);
	return false;
}

bool
conf_volume_find(const struct conf *c, const struct conf_fs *fs,
    const char *statedir, enum volume_use use, char path[PATH_MAX],
    char why[VOLUME_WHY])
{
	char text[sizeof(struct record)];
	struct volume_id id;
	struct record r;
	int error;

	if (volume_resolve(fs->device, path, why) != 0)
		return false;
	error = volume_read_id(path, &id);
	/* mount.gfs names the contents of a device without a volume. */
	if (error == EMEDIUMTYPE && use == VOLUME_TO_MOUNT)
		return true;
	if (error != 0 && error != EMEDIUMTYPE) {
		snprintf(why, VOLUME_WHY, "%.256s: %s", path, strerror(error));
		return false;
	}
	read_record(statedir, fs, &r);
	if (!volume_is_tag(fs->device) && !is_same(&r.id, &id) &&
	    !may_replace(c, fs, statedir, use, &r, &id, why))
		return false;
	/* The volume of another cluster will not be mounted. */
	if (use != VOLUME_TO_MOUNT || table_name(c, &id)[0] == '\0' ||
	    (is_same(&r.id, &id) && strcmp(r.device, fs->device) == 0))
		return true;
	snprintf(text, sizeof(text), "%s\n%s\n%s\n", id.uuid, id.label,
	    fs->device);
	/* A full disk must not keep the volume from being mounted. */
	(void)file_replace(r.file, text, strlen(text));
	return true;
}
