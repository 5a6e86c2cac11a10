/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Reads the superblock, or makes a new one.  A damaged superblock belongs to
 * this volume if it still leads to the master or the root directory, and then
 * keeps each field that is possible.  Otherwise the headers of the first
 * journal or of the resource groups show the block size.
 */

#include "libgfs/tools/sb_text.h"
#include "check_layout.h"

enum {
	FIRST_JOURNAL = 8 << 20, /* it ends behind this byte */
	PREFIX = 5		 /* "lock_" or "fsck_" */
};

/* The first header of a resource group, and one with another block size. */
struct sizes {
	uint64_t off[2];
	uint32_t bsize[2];
};

/* A header fits its own address for one block size only. */
static bool
shows_block_size(struct check *c, uint64_t sector, const uint8_t *p, void *arg)
{
	struct sizes *s = arg;
	uint64_t off = sector * OD_BSIZE_MIN;
	bool rival = s->bsize[0] != 0;
	struct rindex ri;
	uint32_t skip;

	if (od_get32(p) != GFS2_MAGIC)
		return false;
	for (uint32_t size = OD_BSIZE_MIN; size <= OD_BSIZE_MAX; size *= 2)
		if (off % size == 0 && size != s->bsize[0] &&
		    check_describes(p, size, off / size, &ri, &skip)) {
			s->off[rival] = off;
			s->bsize[rival] = size;
			return true;
		}
	return false;
}

static void
scan_sizes(struct check *c, uint64_t from, uint64_t bytes, struct sizes *s)
{
	uint64_t end = MIN(dev_size(c->vol.dev), from + bytes);

	from -= from % DEV_ALIGN;
	if (from < end)
		(void)check_scan(c, from / OD_BSIZE_MIN,
		    (end - from) / DEV_ALIGN * (DEV_ALIGN / OD_BSIZE_MIN),
		    shows_block_size, s);
}

/* False if the block is no dinode with this block size. */
static bool
read_dinode(struct check *c, uint32_t bsize, uint64_t addr, struct dinode *di)
{
	bool found;

	if (bsize < dev_sector(c->vol.dev))
		return false;
	walk_volume_init(&c->vol, c->vol.env, c->vol.dev, bsize);
	found = check_dinode(c, addr, di);
	walk_volume_init(&c->vol, c->vol.env, c->vol.dev, OD_BSIZE_MIN);
	return found;
}

/* The log has copies of other blocks, but its headers know their place. */
static bool
note_log_header(struct check *c, uint64_t sector, const uint8_t *p, void *arg)
{
	const size_t position = offsetof(struct gfs2_log_header, lh_blkno);
	uint64_t off = sector * OD_BSIZE_MIN;
	struct log_header h;

	for (uint32_t size = OD_BSIZE_MIN; size <= OD_BSIZE_MAX; size *= 2)
		if (off % size == 0 &&
		    lh_decode(&h, p, size, od_get32(p + position)) == OD_OK &&
		    h.addr == off / size)
			*(uint32_t *)arg = size;
	return false;
}

/*
 * The first journal has overwritten the start of any earlier volume, so its
 * headers decide.  The header of a group needs a second opinion: it may be a
 * copy in the log, or of an earlier volume.  Returns 0 if there is no header.
 */
static uint32_t
find_block_size(struct check *c)
{
	uint64_t group = c->run->opts->group;
	struct sizes s = { 0 };
	uint32_t bsize = 0;

	if (group == 0 && dev_size(c->vol.dev) >= FIRST_JOURNAL)
		(void)check_scan(c, 0, FIRST_JOURNAL / OD_BSIZE_MIN,
		    note_log_header, &bsize);
	if (bsize != 0)
		return bsize;
	scan_sizes(c, MAX(group, (uint64_t)OD_SB_OFFSET), CHECK_SEARCH_MAX, &s);
	if (s.bsize[0] == 0 || group != 0)
		return s.bsize[0];
	scan_sizes(c, s.off[0], CHECK_GROUP_MAX, &s);
	if (s.bsize[1] != 0)
		check_refuse_rivals(c, s.off[0], s.off[1]);
	return s.bsize[0];
}

/* The block size with which the superblock leads to a directory, or 0. */
static uint32_t
confirm_block_size(struct check *c, const struct sb *sb)
{
	struct dinode di;

	for (uint32_t size = OD_BSIZE_MIN; size <= OD_BSIZE_MAX; size *= 2)
		if ((read_dinode(c, size, sb->master.addr, &di) &&
			S_ISDIR(di.mode)) ||
		    (read_dinode(c, size, sb->root.addr, &di) &&
			S_ISDIR(di.mode)))
			return size;
	return 0;
}

/* The fields of a damaged superblock; all 0 if nothing confirms them. */
static struct sb
salvage_superblock(struct check *c, struct block *b)
{
	struct sb sb = { 0 };

	meta_encode(b->b, GFS2_METATYPE_SB, 0);
	(void)sb_decode(&sb, b->b, sizeof(*b));
	sb.bsize = confirm_block_size(c, &sb);
	sb.locktable[sizeof(sb.locktable) - 1] = '\0';
	return sb.bsize != 0 ? sb : (struct sb){ 0 };
}

/* The survey and the search for system files supply a lost directory. */
static void
new_superblock(struct check *c, struct block *b, const char *damage)
{
	static const uint8_t no_uuid[sizeof(c->sb.uuid)];
	const char *table = c->run->opts->table;
	struct sb *sb = &c->sb;
	bool uuid_lost;

	*sb = salvage_superblock(c, b);
	if (table == NULL) {
		/* The guard needs the table before the check. */
		table = sb->locktable;
		if (sb_set_table(&(struct sb){ .lockproto = "lock_dlm" },
			table) != NULL)
			table = "";
		check_fail(c, EMEDIUMTYPE, "no usable GFS2 superblock (%s)%s%s",
		    damage, *table != '\0' ? "; its lock table was " : "",
		    table);
		return;
	}
	if (sb->bsize == 0 && (sb->bsize = find_block_size(c)) == 0) {
		check_fail(c, EINVAL,
		    "not a GFS2 volume: it has neither a "
		    "superblock nor a resource group");
		return;
	}
	sb->bshift = (unsigned)__builtin_ctz(sb->bsize);
	sb->multihost = GFS2_FORMAT_MULTI;
	if (sb->fs_format != 1801)
		sb->fs_format = 1802;
	/* A local volume may have a table too, as its label. */
	if (*table != '\0' ||
	    memcmp(sb->lockproto, "lock_nolock", sizeof("lock_nolock")) != 0)
		strlcpy(sb->locktable, table, sizeof(sb->locktable));
	strlcpy(sb->lockproto, *table != '\0' ? "lock_dlm" : "lock_nolock",
	    sizeof(sb->lockproto));
	uuid_lost = memcmp(sb->uuid, no_uuid, sizeof(no_uuid)) == 0;
	if (uuid_lost)
		arc4random_buf(sb->uuid, sizeof(sb->uuid));
	c->sb_changed = true;
	check_found(c, 0,
	    "superblock: %s; make a new one, with format %u and %s UUID",
	    damage, sb->fs_format, uuid_lost ? "a new" : "the same");
}

void
check_superblock(struct check *c)
{
	struct sb *sb = &c->sb;
	struct block b;
	enum od_error od;

	walk_volume_init(&c->vol, c->vol.env, c->vol.dev, OD_BSIZE_MIN);
	if (dev_size(c->vol.dev) < OD_SB_OFFSET + sizeof(b))
		check_fail(c, EINVAL,
		    "not a GFS2 volume: the device is too small");
	else
		(void)check_ok(c,
		    dev_read(c->vol.dev, OD_SB_OFFSET, b.b, sizeof(b)));
	if (c->error != 0)
		return;
	od = sb_decode(sb, b.b, sizeof(b));
	if ((od == OD_OK || od == OD_ADDR) &&
	    strncmp(sb->lockproto, "fsck_", PREFIX) == 0) {
		memcpy(sb->lockproto, "lock_", PREFIX);
		c->sb_changed = c->interrupted = true;
		check_found(c, 0,
		    "superblock: an interrupted tool has blocked "
		    "all mounts; allow them");
	}
	if (od == OD_FORMAT && sb->fs_format > 1000 && sb->fs_format < 2000)
		check_fail(c, EINVAL,
		    "file system format %u is not supported: "
		    "only 1801 and 1802 are",
		    sb->fs_format);
	else if (od != OD_OK && od != OD_ADDR)
		new_superblock(c, &b, od_strerror(od));
	else if (strcmp(sb->lockproto, "lock_dlm") != 0 &&
	    strcmp(sb->lockproto, "lock_nolock") != 0)
		new_superblock(c, &b, "unknown lock protocol");
	if (c->error == 0 && sb->bsize < dev_sector(c->vol.dev))
		check_fail(c, EINVAL,
		    "the volume has blocks of %u bytes, but the "
		    "device has sectors of %u: copy it to a file",
		    sb->bsize, dev_sector(c->vol.dev));
	if (c->error != 0)
		return;
	walk_volume_init(&c->vol, c->vol.env, c->vol.dev, sb->bsize);
	c->builder = (struct builder){ c->vol.dev, sb->bsize,
		(int64_t)(env_wall_ns(c->vol.env) / 1000000000), check_take,
		c };
}
