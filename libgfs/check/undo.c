/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * undo.1  The undo file is complete and synced before the device's first write.
 * undo.2  While any other block is being written, the superblock says "fsck_", or
 *         is none, so nothing mounts the volume.
 * undo.3  A file is applied only if each of its sectors has its old or its new
 *         contents on the device.  A mount changes the block behind its
 *         journal's head, which is in every plan.
 * undo.4  Dinodes are written after the blocks that they lead to.  Then follow
 *         the system directories, which may drop a replayed journal, and last
 *         its clean header.  So a check can also continue an interrupted repair
 *         without the undo file.
 * undo.5  A new undo file displaces only undo files and empty files.
 * undo.6  If the disk refuses a write of a plan that only replays, the mark
 *         goes again, since any mount can repeat the replay.  The plan also
 *         settles statfs, which must not happen twice: so the system files and
 *         the blocks of the clean headers first get their old contents.
 * undo.7  An undo writes only the sectors that differ.  So it also follows a
 *         repair that has ended at an unwritable block.
 *
 * The file has a magic string, and then records; one of length 0 is the last.
 * A record is, in big-endian: offset (8 bytes), length (4), the old contents, a
 * crc32 of each new sector (4 each), and a crc32 of all that (4).
 */

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/format/layout.h"
#include "libgfs/journal/journal_file.h"
#include "undo.h"

#define MAGIC	 "fsck.gfs undo 1\n"
#define OLD	 ".old"
#define PROTO_AT offsetof(struct gfs2_sb, sb_lockproto)

enum {
	SECTOR = 512,
	CHUNK = 1 << 20,
	HEAD = 12,
	RECORD_MAX = HEAD + CHUNK + CHUNK / SECTOR * 4 + 4,
	PREFIX = 5 /* "lock_" or "fsck_" */
};

enum phase {
	PHASE_BLOCKS,
	PHASE_DINODES,
	PHASE_SYSTEM,
	PHASE_HEADS,
	PHASES
};

struct buffers {
	uint8_t *data; /* CHUNK bytes, for the device */
	uint8_t *record;
};

static int
buffers_new(struct buffers *b)
{
	b->data = dev_alloc(CHUNK);
	b->record = malloc(RECORD_MAX);
	return b->data == NULL || b->record == NULL ? ENOMEM : 0;
}

static void
buffers_free(struct buffers *b)
{
	dev_free(b->data);
	free(b->record);
}

/* Without the last checksum. */
static size_t
record_size(size_t len)
{
	return HEAD + len + len / SECTOR * 4;
}

/* The superblock's sum is the same with "lock_" and "fsck_". */
static uint32_t
sector_sum(uint64_t off, const uint8_t *p)
{
	uint8_t copy[SECTOR];

	memcpy(copy, p, sizeof(copy));
	if (off == OD_SB_OFFSET)
		memset(copy + PROTO_AT, 0, PREFIX);
	return od_crc32(copy, sizeof(copy));
}

static int
save_range(FILE *f, struct dev *dev, struct dev *plan, uint64_t off, size_t len,
    const struct buffers *b)
{
	size_t size = record_size(len);
	int error = len == 0 ? 0 : dev_read(dev, off, b->data, len);

	if (error != 0)
		return error;
	od_put64(b->record, off);
	od_put32(b->record + 8, (uint32_t)len);
	memcpy(b->record + HEAD, b->data, len);
	if (len > 0 && (error = dev_read(plan, off, b->data, len)) != 0)
		return error;
	for (size_t i = 0; i < len; i += SECTOR)
		od_put32(b->record + HEAD + len + i / SECTOR * 4,
		    sector_sum(off + i, b->data + i));
	od_put32(b->record + size, od_crc32(b->record, size));
	return fwrite(b->record, size + 4, 1, f) == 1 ? 0 : errno;
}

static int
save_all(FILE *f, struct dev *dev, const struct check_result *res)
{
	struct buffers b;
	size_t len = res->sb.bsize;
	int error = buffers_new(&b);

	/* undo.2 changes the superblock even if the plan does not. */
	if (error == 0)
		error = dev_read(res->plan, OD_SB_OFFSET, b.data, len);
	if (error == 0)
		error = dev_write(res->plan, OD_SB_OFFSET, b.data, len);
	if (error == 0 && fputs(MAGIC, f) == EOF)
		error = errno;
	for (uint64_t off = 0;
	     error == 0 && dev_next_change(res->plan, &off, &len, CHUNK);
	     off += len)
		error = save_range(f, dev, res->plan, off, len, &b);
	if (error == 0)
		error = save_range(f, dev, res->plan, 0, 0, &b);
	if (error == 0 && (fflush(f) == EOF || fsync(fileno(f)) == -1))
		error = errno;
	buffers_free(&b);
	return error;
}

static bool
read_magic(FILE *f)
{
	char magic[sizeof(MAGIC) - 1];

	return fread(magic, sizeof(magic), 1, f) == 1 &&
	    memcmp(magic, MAGIC, sizeof(magic)) == 0;
}

/* undo.5.  A script may have reserved the name with mktemp(1). */
static bool
is_replaceable(const char *path)
{
	struct stat st;
	FILE *f;
	bool ours;

	if (lstat(path, &st) == -1)
		return true;
	if (!S_ISREG(st.st_mode) || st.st_size == 0)
		return S_ISREG(st.st_mode);
	if ((f = fopen(path, "re")) == NULL)
		return false;
	ours = read_magic(f);
	(void)fclose(f);
	return ours;
}

const char *
undo_find_obstacle(const char *path)
{
	char previous[PATH_MAX];

	if (!is_replaceable(path))
		return "";
	(void)snprintf(previous, sizeof(previous), "%s" OLD, path);
	return access(path, F_OK) == -1 || is_replaceable(previous) ? NULL :
								      OLD;
}

/* undo.1.  The file has users' data: mkstemp(3) makes it private. */
int
undo_save(const char *path, struct dev *dev, const struct check_result *res)
{
	char tmp[PATH_MAX], previous[PATH_MAX];
	FILE *f;
	int fd, error;

	if (snprintf(tmp, sizeof(tmp), "%s.XXXXXX", path) >= (int)sizeof(tmp))
		return ENAMETOOLONG;
	if (undo_find_obstacle(path) != NULL)
		return EEXIST;
	fd = mkostemp(tmp, O_CLOEXEC);
	if (fd == -1)
		return errno;
	f = fdopen(fd, "w");
	error = f == NULL ? ENOMEM : save_all(f, dev, res);
	if ((f != NULL ? fclose(f) : close(fd)) != 0 && error == 0)
		error = errno;
	(void)snprintf(previous, sizeof(previous), "%s" OLD, path);
	if (error == 0 && access(path, F_OK) == 0 &&
	    rename(path, previous) == -1)
		error = errno;
	if (error == 0 && rename(tmp, path) == -1)
		error = errno;
	if (error != 0) {
		(void)unlink(tmp);
		return error;
	}
	fd = open(dirname(tmp), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	error = fd == -1 || fsync(fd) == -1 ? errno : 0;
	if (fd != -1)
		close(fd);
	return error;
}

static bool
is_system(const uint8_t *dinode)
{
	return (od_get32(dinode + offsetof(struct gfs2_dinode, di_flags)) &
		   GFS2_DIF_SYSTEM) != 0;
}

/* undo.4 */
static enum phase
phase_of(const uint8_t *p)
{
	if (meta_check(p, GFS2_METATYPE_LH) == OD_OK &&
	    (od_get32(p + offsetof(struct gfs2_log_header, lh_flags)) &
		GFS2_LOG_HEAD_RECOVERY) != 0)
		return PHASE_HEADS;
	if (meta_check(p, GFS2_METATYPE_DI) != OD_OK)
		return PHASE_BLOCKS;
	return is_system(p) &&
		S_ISDIR(od_get32(p + offsetof(struct gfs2_dinode, di_mode))) ?
	    PHASE_SYSTEM :
	    PHASE_DINODES;
}

/* After a medium error, single writes show which block is bad. */
static int
write_run(struct dev *dev, uint64_t off, const uint8_t *buf, size_t len,
    uint32_t bsize, struct unwritable *u)
{
	int error = dev_write(dev, off, buf, len);

	if (!is_medium_error(error) || u == NULL || u->n == NITEMS(u->blocks))
		return error;
	for (size_t i = 0; i < len; i += bsize) {
		uint64_t blkno = (off + i) / bsize;

		error = dev_write(dev, off + i, buf + i, bsize);
		if (is_medium_error(error) &&
		    (u->n == 0 || u->blocks[u->n - 1] != blkno))
			u->blocks[u->n++] = blkno;
		if (error != 0)
			break;
	}
	return error;
}

/*
 * Writes the overlay's blocks of one phase, except the superblock, and flushes.
 */
static int
write_phase(struct dev *dev, struct dev *from, uint32_t bsize, enum phase phase,
    uint8_t *buf, struct unwritable *u)
{
	size_t len, first;
	int error = 0;

	for (uint64_t off = OD_SB_OFFSET + bsize;
	     error == 0 && dev_next_change(from, &off, &len, CHUNK);
	     off += len) {
		error = dev_read(from, off, buf, len);
		for (size_t i = 0; i < len && error == 0; i += bsize) {
			for (first = i; i < len &&
			     (phase == PHASES || phase_of(buf + i) == phase);)
				i += bsize;
			if (i > first)
				error = write_run(dev, off + first, buf + first,
				    i - first, bsize, u);
		}
	}
	return error != 0 ? error : dev_flush(dev);
}

/*
 * Copies the superblock, with this prefix unless it is NULL, and flushes.  An
 * overlay that has not changed the superblock shows the device's mark.
 */
static int
write_superblock(struct dev *dev, struct dev *from, uint32_t bsize,
    const char *prefix, uint8_t *buf)
{
	int error = dev_read(from, OD_SB_OFFSET, buf, bsize);

	if (prefix != NULL)
		memcpy(buf + PROTO_AT, prefix, PREFIX);
	if (error == 0)
		error = dev_write(dev, OD_SB_OFFSET, buf, bsize);
	return error != 0 ? error : dev_flush(dev);
}

/* undo.6: copies the blocks that cannot stay from the device to old. */
static int
keep_old_blocks(struct dev *dev, const struct check_result *res,
    struct dev *old, uint8_t *buf)
{
	size_t len;
	int error = 0;

	for (uint64_t off = OD_SB_OFFSET + res->sb.bsize; error == 0 &&
	     dev_next_change(res->plan, &off, &len, res->sb.bsize);
	     off += len) {
		error = dev_read(res->plan, off, buf, len);
		if (error != 0 || phase_of(buf) == PHASE_BLOCKS ||
		    (phase_of(buf) == PHASE_DINODES && !is_system(buf)))
			continue;
		error = dev_read(dev, off, buf, len);
		if (error == 0)
			error = dev_write(old, off, buf, len);
	}
	return error;
}

/* undo.6.  The disk would refuse the blocks that are unchanged. */
static int
remove_mark(struct dev *dev, struct dev *old, uint32_t bsize, uint8_t *buf)
{
	uint8_t *now = buf + OD_BSIZE_MAX;
	size_t len;
	int error = 0;

	for (uint64_t off = 0;
	     error == 0 && dev_next_change(old, &off, &len, bsize); off += len)
		if ((error = dev_read(old, off, buf, len)) == 0 &&
		    (error = dev_read(dev, off, now, len)) == 0 &&
		    memcmp(buf, now, len) != 0)
			error = dev_write(dev, off, buf, len);
	if (error == 0)
		error = dev_flush(dev);
	return error != 0 ? error :
			    write_superblock(dev, dev, bsize, "lock_", buf);
}

int
undo_commit(struct dev *dev, const struct check_result *res)
{
	uint8_t *buf = dev_alloc(CHUNK);
	uint32_t bsize = res->sb.bsize;
	struct dev *old = NULL;
	bool only_replays;
	int error;

	if (buf == NULL)
		return ENOMEM;
	only_replays = res->findings == 0 && !res->recounted &&
	    dev_overlay(dev, CHECK_MEMORY, &old) == 0 &&
	    keep_old_blocks(dev, res, old, buf) == 0;
	error = write_superblock(dev, res->plan, bsize, "fsck_", buf);
	for (enum phase p = PHASE_BLOCKS; p < PHASES && error == 0; p++)
		error =
		    write_phase(dev, res->plan, bsize, p, buf, res->unwritable);
	if (error == 0)
		error = write_superblock(dev, res->plan, bsize, "lock_", buf);
	else if (only_replays &&
	    (held_reason(error) != NULL || is_medium_error(error)))
		(void)remove_mark(dev, old, bsize, buf);
	dev_close(old);
	dev_free(buf);
	return error;
}

/* undo.3.  Sets *len; the old contents go to the overlay. */
static int
load_range(FILE *f, struct dev *dev, struct dev *old, size_t *len,
    const struct buffers *b)
{
	const uint8_t *was = b->record + HEAD;
	uint64_t off;
	uint32_t sum;
	size_t size, unit = dev_sector(dev);
	int error;

	if (fread(b->record, HEAD, 1, f) != 1)
		return EBADMSG;
	off = od_get64(b->record);
	*len = od_get32(b->record + 8);
	size = record_size(*len);
	if (*len > CHUNK || *len % SECTOR != 0 || off % SECTOR != 0 ||
	    fread(b->record + HEAD, size + 4 - HEAD, 1, f) != 1 ||
	    od_get32(b->record + size) != od_crc32(b->record, size))
		return EBADMSG;
	if (*len == 0)
		return 0;
	if (off > dev_size(dev) || *len > dev_size(dev) - off)
		return ESTALE;
	if ((error = dev_read(dev, off, b->data, *len)) != 0)
		return error;
	for (size_t i = 0; i < *len; i += SECTOR) {
		sum = sector_sum(off + i, b->data + i);
		if (sum != od_get32(was + *len + i / SECTOR * 4) &&
		    sum != sector_sum(off + i, was + i))
			return ESTALE;
	}
	/* undo.7.  The superblock on the device is about to get the mark. */
	for (size_t i = 0; i < *len && error == 0; i += unit) {
		unit = MIN(unit, *len - i);
		if (off + i != OD_SB_OFFSET &&
		    memcmp(b->data + i, was + i, unit) == 0)
			continue;
		memcpy(b->data + i, was + i, unit);
		error = dev_write(old, off + i, b->data + i, unit);
	}
	return error;
}

int
undo_load(const char *path, struct dev *dev, struct dev **old)
{
	FILE *f = fopen(path, "re");
	struct buffers b;
	size_t len = 1;
	int error;

	*old = NULL;
	if (f == NULL)
		return errno;
	error = buffers_new(&b);
	if (error == 0)
		error = dev_overlay(dev, CHECK_MEMORY, old);
	if (error == 0 && !read_magic(f))
		error = EBADMSG;
	while (error == 0 && len > 0)
		error = load_range(f, dev, *old, &len, &b);
	if (error != 0) {
		dev_close(*old);
		*old = NULL;
	}
	buffers_free(&b);
	(void)fclose(f);
	return error;
}

/*
 * The unit is the smallest that the device takes: the old superblock may be
 * none.
 */
int
undo_restore(struct dev *dev, struct dev *old, bool unmark)
{
	uint8_t *buf = dev_alloc(CHUNK);
	uint32_t unit = dev_sector(dev);
	int error = buf == NULL ?
	    ENOMEM :
	    write_superblock(dev, dev, unit, "fsck_", buf);

	if (error == 0)
		error = write_phase(dev, old, unit, PHASES, buf, NULL);
	if (error == 0 && unmark)
		error = write_superblock(dev, old, unit, NULL, buf);
	dev_free(buf);
	return error;
}
