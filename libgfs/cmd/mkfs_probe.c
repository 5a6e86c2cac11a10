/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * See mkfs_probe.h.  libblkid only reads, through a descriptor without
 * O_DIRECT; all writes go through dev.c, and so need the guard's permit.
 */

#include <sys/stat.h>

#include <blkid/blkid.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/format/ondisk.h"
#include "mkfs_probe.h"

#define START ((size_t)OD_SB_OFFSET + DEV_ALIGN)

enum {
	SIGNATURES_MAX = 1024 /* ZFS has 512 */
};

struct signature {
	char what[64]; /* "": there is none */
	uint64_t offset;
	bool placed; /* the offset is known */
};

static void
describe_signature(blkid_probe pr, struct signature *s)
{
	const char *type, *offset;
	bool table = blkid_probe_lookup_value(pr, "TYPE", &type, NULL) != 0;

	if (table && blkid_probe_lookup_value(pr, "PTTYPE", &type, NULL) != 0)
		return;
	snprintf(s->what, sizeof(s->what),
	    table ? "a partition table (%s)" : "%s", type);
	s->placed = blkid_probe_lookup_value(pr,
			table ? "PTMAGIC_OFFSET" : "SBMAGIC_OFFSET", &offset,
			NULL) == 0;
	if (s->placed)
		s->offset = strtoull(offset, NULL, 10);
}

/*
 * Finds a signature, and prefers any other to that of gfs2: a partition table
 * or a file system can be written without erasing our superblock.  remains:
 * also a signature with a wrong checksum, or the backup of an erased GPT.
 */
static int
find_signature(blkid_probe pr, bool remains, struct signature *s)
{
	int rc = 0;

	blkid_reset_probe(pr);
	blkid_probe_set_partitions_flags(pr,
	    BLKID_PARTS_MAGIC | (remains ? BLKID_PARTS_FORCE_GPT : 0));
	blkid_probe_set_superblocks_flags(pr,
	    BLKID_SUBLKS_TYPE | BLKID_SUBLKS_MAGIC |
		(remains ? BLKID_SUBLKS_BADCSUM : 0));
	while ((s->what[0] == '\0' || strcmp(s->what, "gfs2") == 0) &&
	    (rc = blkid_do_probe(pr)) == 0)
		describe_signature(pr, s);
	return rc;
}

/* The other kinds of tables, and a protective MBR alone, prove nothing. */
static bool
has_empty_table(blkid_probe pr)
{
	blkid_partlist list = blkid_probe_get_partitions(pr);
	blkid_parttable t =
	    list != NULL ? blkid_partlist_get_table(list) : NULL;
	const char *type = t != NULL ? blkid_parttable_get_type(t) : "";

	return (strcmp(type, "dos") == 0 || strcmp(type, "gpt") == 0) &&
	    blkid_partlist_numof_partitions(list) == 0;
}

bool
probe_is_volume_with_empty_table(const char *path)
{
	blkid_probe pr = blkid_new_probe_from_filename(path);
	const char *type;
	bool found;

	if (pr == NULL)
		return false;
	(void)posix_fadvise(blkid_probe_get_fd(pr), 0, 0, POSIX_FADV_DONTNEED);
	found = blkid_do_safeprobe(pr) == 0 &&
	    blkid_probe_lookup_value(pr, "TYPE", &type, NULL) == 0 &&
	    strcmp(type, "gfs2") == 0 && has_empty_table(pr);
	blkid_free_probe(pr);
	return found;
}

/*
 * One signature, and the topology if p is not NULL.  Remains do not count
 * beside a volume, because mkfs.gfs2 leaves them at the end of the disk.
 */
static int
probe_path(const char *path, struct signature *s, struct probe *p)
{
	blkid_probe pr = blkid_new_probe_from_filename(path);
	blkid_topology t;
	struct stat st;
	int rc;

	*s = (struct signature){ .placed = false };
	if (pr == NULL)
		return errno != 0 ? errno : ENOMEM;
	/* Another node may have written since this one last read. */
	(void)posix_fadvise(blkid_probe_get_fd(pr), 0, 0, POSIX_FADV_DONTNEED);
	blkid_probe_enable_partitions(pr, 1);
	rc = find_signature(pr, false, s);
	if (s->what[0] == '\0')
		rc = find_signature(pr, true, s);
	if (p != NULL && fstat(blkid_probe_get_fd(pr), &st) == 0)
		p->is_file = S_ISREG(st.st_mode);
	if (p != NULL && !p->is_file &&
	    (t = blkid_probe_get_topology(pr)) != NULL) {
		p->physical_sector = blkid_topology_get_physical_sector_size(t);
		p->minimum_io = blkid_topology_get_minimum_io_size(t);
		p->optimal_io = blkid_topology_get_optimal_io_size(t);
	}
	blkid_free_probe(pr);
	return rc < 0 && s->what[0] == '\0' ? EIO : 0;
}

int
probe_device(const char *path, struct dev *dev, struct probe *p)
{
	uint8_t *start = dev_alloc(START);
	struct signature s;
	int error;

	*p = (struct probe){ .is_file = false };
	error = start == NULL ? ENOMEM : probe_path(path, &s, p);
	p->recognized = error == 0 && s.what[0] != '\0';
	if (error == 0 && dev_size(dev) >= START)
		error = dev_read(dev, 0, start, START);
	/* A quorum disk, for example, has no signature that libblkid knows. */
	if (error == 0 && s.what[0] == '\0' &&
	    (start[0] != 0 || memcmp(start, start + 1, START - 1) != 0))
		strlcpy(s.what, "data of an unknown kind", sizeof(s.what));
	if (error == 0)
		strlcpy(p->contents, s.what, sizeof(p->contents));
	dev_free(start);
	return error;
}

int
probe_wipe(const char *path, struct dev *dev)
{
	uint8_t *zeroes = dev_alloc(START);
	struct signature s;
	uint64_t at, len;
	int error = zeroes == NULL ? ENOMEM : dev_write(dev, 0, zeroes, START);

	for (int i = 0; error == 0 && i < SIGNATURES_MAX; i++) {
		error = probe_path(path, &s, NULL);
		if (error != 0 || !s.placed)
			break;
		at = s.offset - s.offset % DEV_ALIGN;
		len = MIN(dev_size(dev) - at, (uint64_t)DEV_ALIGN);
		error = dev_write(dev, at, zeroes,
		    (size_t)(len - len % dev_sector(dev)));
	}
	dev_free(zeroes);
	return error != 0 ? error : dev_flush(dev);
}
