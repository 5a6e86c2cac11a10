/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Finds the block size and the resource groups.  Three witnesses say where a
 * group is: its entry in the rindex, its own header, and rg_skip in the header
 * before.  A sound volume needs only the first; the survey uses all three.
 */

#include "check_int.h"

/* In bytes. */
#define PADDING	   ((uint64_t)4 << 20) /* between groups; less than a group */
#define GROUP_MAX  ((uint64_t)2 << 30)
#define SEARCH_MAX (4 * GROUP_MAX)

enum {
	GROUPS_MAX = 1 << 22,
	PREFIX = 5 /* "lock_" or "fsck_" */
};

/* Only a header with a checksum describes its group. */
static bool
describes(const uint8_t *p, uint32_t bsize, uint64_t addr, struct rindex *ri,
    uint32_t *skip)
{
	uint8_t entry[OD_RINDEX_SIZE];
	struct rgrp_hdr h;

	if (rgrp_decode(&h, p) != OD_OK || h.data0 <= addr ||
	    h.data0 - addr > UINT32_MAX)
		return false;
	*skip = h.skip;
	rindex_encode(&(struct rindex){ addr, (uint32_t)(h.data0 - addr),
			  h.data0, h.data, h.bitbytes },
	    entry);
	return rindex_decode(ri, entry, sizeof(entry), bsize) == OD_OK;
}

/* A header fits its own address for one block size only. */
static bool
shows_block_size(struct check *c, uint64_t sector, const uint8_t *p, void *arg)
{
	uint64_t off = sector * OD_BSIZE_MIN;
	struct rindex ri;
	uint32_t skip;

	for (uint32_t size = OD_BSIZE_MIN; size <= OD_BSIZE_MAX; size *= 2)
		if (off % size == 0 &&
		    describes(p, size, off / size, &ri, &skip))
			c->sb.bsize = size;
	return c->sb.bsize != 0;
}

/* The survey and the search for system files supply the two directories. */
static void
new_superblock(struct check *c, const char *damage)
{
	const char *table = c->run->opts->table;
	uint64_t size = MIN(dev_size(c->vol.dev), SEARCH_MAX);

	if (table == NULL) {
		check_fail(c, EMEDIUMTYPE, "no usable GFS2 superblock (%s)",
		    damage);
		return;
	}
	c->sb =
	    (struct sb){ .fs_format = 1802, .multihost = GFS2_FORMAT_MULTI };
	(void)check_scan(c, OD_SB_OFFSET / OD_BSIZE_MIN,
	    (size - OD_SB_OFFSET) / DEV_ALIGN * (DEV_ALIGN / OD_BSIZE_MIN),
	    shows_block_size, NULL);
	if (c->sb.bsize == 0) {
		check_fail(c, EINVAL,
		    "not a GFS2 volume: it has neither a "
		    "superblock nor a resource group");
		return;
	}
	c->sb.bshift = (unsigned)__builtin_ctz(c->sb.bsize);
	strlcpy(c->sb.lockproto, *table != '\0' ? "lock_dlm" : "lock_nolock",
	    sizeof(c->sb.lockproto));
	strlcpy(c->sb.locktable, table, sizeof(c->sb.locktable));
	arc4random_buf(c->sb.uuid, sizeof(c->sb.uuid));
	c->sb_changed = true;
	check_found(c, 0,
	    "superblock: %s; make a new one, with format 1802 and a "
	    "new UUID",
	    damage);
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
		new_superblock(c, od_strerror(od));
	else if (strcmp(sb->lockproto, "lock_dlm") != 0 &&
	    strcmp(sb->lockproto, "lock_nolock") != 0)
		new_superblock(c, "unknown lock protocol");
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

struct survey {
	struct check *c;
	VEC(struct rindex) groups;
	size_t entry;	 /* the next one of the rindex */
	uint64_t end;	 /* of the last group */
	uint64_t hint;	 /* the next group by rg_skip, or 0 */
	uint64_t blocks; /* of data so far */
	bool open;	 /* no header says that the last group is the last */
};

static uint64_t
device_blocks(const struct check *c)
{
	return dev_size(c->vol.dev) >> c->vol.bshift;
}

/* check.5 */
static void
need_blocks(struct check *c, uint64_t n)
{
	if (n > device_blocks(c))
		check_fail(c, ENXIO,
		    "the device has %" PRIu64 " bytes, but the volume "
		    "needs at least %" PRIu64
		    ": if it was grown on another node, "
		    "rescan the device here",
		    dev_size(c->vol.dev), n << c->vol.bshift);
}

static void
take(struct survey *s, const struct rindex *ri)
{
	PUSH(s->c, s->groups, *ri);
	s->end = ri->data0 + ri->data;
	s->blocks += ri->data;
	s->hint = 0;
	s->open = true;
	need_blocks(s->c, s->end);
}

static bool
take_header(struct survey *s, uint64_t addr)
{
	struct rindex ri;
	struct block b;
	uint32_t skip;

	if (addr == 0 || addr >= device_blocks(s->c))
		return false;
	check_read(s->c, addr, &b);
	if (!describes(b.b, s->c->vol.bsize, addr, &ri, &skip))
		return false;
	take(s, &ri);
	s->open = skip != 0;
	s->hint = addr + skip >= s->end ? addr + skip : 0;
	return true;
}

static bool
is_header(struct check *c, uint64_t blkno, const uint8_t *p, void *arg)
{
	struct rgrp_hdr h;
	uint32_t skip;

	if (rgrp_decode(&h, p) == OD_OK && h.data0 == 0)
		check_fail(c, EINVAL,
		    "the resource groups are lost from the rindex, and "
		    "their headers are too old to describe "
		    "them: use fsck.gfs2");
	return describes(p, c->vol.bsize, blkno, arg, &skip);
}

static bool
is_bitmap(struct check *c, uint64_t blkno, const uint8_t *p, void *arg)
{
	return (meta_check(p, GFS2_METATYPE_RB) == OD_OK) == *(bool *)arg;
}

static bool
is_dinode(struct check *c, uint64_t blkno, const uint8_t *p, void *arg)
{
	struct dinode di;

	return dinode_decode(&di, p, c->vol.bsize, blkno, c->vol.max_height) ==
	    OD_OK &&
	    di.nlink > 0;
}

void
check_guess(struct check *c, uint64_t blkno)
{
	for (size_t i = 0; i < c->guessed.n; i++)
		if (blkno - c->guessed.v[i].addr < c->guessed.v[i].length)
			check_fail(c, EINVAL,
			    "a resource group is lost, and block %" PRIu64
			    ", where its header should be, belongs to a file",
			    blkno);
}

/* Fills a gap with groups of about its neighbours' size. */
static void
guess(struct survey *s, uint64_t from, uint64_t to, uint64_t usual)
{
	struct check *c = s->c;
	uint64_t n, size, end;
	struct rindex ri;

	/* After growing, rg_skip may be wrong by a few blocks. */
	end = check_scan(c, s->end + 1, MIN(from + GFS2_NBBY, to - 1) - s->end,
	    is_bitmap, &(bool){ true });
	if (end != 0)
		from = end - 1;
	if (s->groups.n > 0)
		usual = MAX(usual, s->end - s->groups.v[s->groups.n - 1].addr);
	usual = MAX(usual, PADDING >> c->vol.bshift);
	n = MAX((to - from + usual / 2) / usual, 1u);
	size = (to - from) / n;
	for (; n > 0 && size > 2 * (uint64_t)GFS2_NBBY && c->error == 0;
	     n--, from += size) {
		layout_rgrp(&ri, c->vol.bsize, from, size);
		/* Surviving bitmaps show where the data began. */
		end = check_scan(c, from + 1, MIN(ri.length + 1u, size - 1),
		    is_bitmap, &(bool){ false });
		if (end == ri.data0 + 1) {
			ri.length++;
			ri.data0++;
			ri.bitbytes = (uint32_t)(size - ri.length) / GFS2_NBBY;
			ri.data = ri.bitbytes * GFS2_NBBY;
		}
		PUSH(c, c->guessed, ri);
		check_guess(c,
		    check_scan(c, ri.addr, ri.length, is_dinode, NULL));
		take(s, &ri);
	}
	s->end = to;
	s->hint = 0;
}

/*
 * Neither the rindex nor rg_skip leads to a header.  False: no group is left.
 */
static bool
search(struct survey *s, const struct rindex *entry, uint64_t total)
{
	struct check *c = s->c;
	uint64_t padding = PADDING >> c->vol.bshift, next;
	uint64_t from = s->hint != 0 ? s->hint : s->end;
	uint64_t to = entry != NULL ? entry->addr : device_blocks(c);
	bool last =
	    entry == NULL && s->hint == 0 && (!s->open || c->rindex_whole);
	struct rindex ri = { 0 };

	need_blocks(c, s->hint != 0 ? MAX(to, from + 1) : to);
	if (c->error != 0 || from >= to)
		return false;
	/* Growing may leave rg_skip 0 in the group that was the last. */
	next = check_scan(c, s->end,
	    MIN(to - s->end, last ? padding : SEARCH_MAX >> c->vol.bshift),
	    is_header, &ri);
	if (next == 0 && last)
		return false;
	if (next != 0)
		to = next;
	else if (entry != NULL)
		ri = *entry;
	else if (total > s->blocks && total - s->blocks < to - from)
		to = MIN(to,
		    from + (total - s->blocks) +
			(total - s->blocks) / c->vol.bsize / 3 + GFS2_NBBY);
	if (to > from && to - from >= (s->hint != 0 ? padding / 4 : padding))
		guess(s, from, to, ri.data);
	s->end = to;
	return next != 0 ? take_header(s, next) : entry != NULL;
}

static bool
next_group(struct survey *s)
{
	struct check *c = s->c;
	uint64_t total = (uint64_t)MAX(c->statfs.total, 0);
	const struct rindex *e;

	while (s->entry < c->rindex.n && c->rindex.v[s->entry].addr < s->end)
		s->entry++;
	e = s->entry < c->rindex.n ? &c->rindex.v[s->entry] : NULL;
	/* An unfinished growth leaves headers behind the last group. */
	if (e == NULL && s->groups.n > 0 &&
	    (c->rindex_whole ? s->blocks >= total : s->blocks == total))
		return false;
	if (e != NULL &&
	    (c->rindex_whole || e->addr <= s->hint ||
		e->addr - s->end < PADDING >> c->vol.bshift)) {
		s->entry++;
		if (!take_header(s, e->addr) && !take_header(s, s->hint) &&
		    e->data0 == e->addr + e->length)
			take(s, e);
		return true;
	}
	return take_header(s, s->hint) || search(s, e, total);
}

static void
set_groups(struct check *c, const struct rindex *groups, size_t n)
{
	free(c->vol.groups);
	free(c->tally);
	c->vol.groups = calloc(n + 1, sizeof(*groups));
	c->tally = calloc(n + 1, sizeof(*c->tally));
	c->vol.ngroups = c->loaded = 0;
	if (c->vol.groups == NULL || c->tally == NULL) {
		(void)check_ok(c, ENOMEM);
	} else if (n == 0) {
		check_fail(c, EINVAL,
		    "not a GFS2 volume: it has no resource group");
	} else if (c->error == 0) {
		memcpy(c->vol.groups, groups, n * sizeof(*groups));
		c->vol.ngroups = (uint32_t)n;
	}
}

void
check_survey(struct check *c)
{
	struct survey s = { .c = c,
		.open = true,
		.end = (OD_SB_OFFSET >> c->vol.bshift) + 1 };
	bool same;

	c->guessed.n = 0;
	while (c->error == 0 && s.groups.n < GROUPS_MAX && next_group(&s))
		continue;
	same = c->rindex_whole && s.groups.n == c->rindex.n;
	for (size_t i = 0; same && i < s.groups.n; i++)
		same = s.groups.v[i].addr == c->rindex.v[i].addr &&
		    s.groups.v[i].data0 == c->rindex.v[i].data0 &&
		    s.groups.v[i].data == c->rindex.v[i].data;
	if (!same && c->rindex_whole)
		check_unsound(c, &c->sys.v[SYS_RINDEX],
		    "it contradicts the resource groups");
	set_groups(c, same ? c->rindex.v : s.groups.v, s.groups.n);
	c->surveyed = true;
	free(s.groups.v);
}

struct bytes {
	uint8_t *p;
	size_t len;
};

static void
copy_block(struct check *c, uint64_t lblk, uint64_t blkno, const uint8_t *p,
    void *arg)
{
	struct bytes *to = arg;
	uint64_t off = lblk << c->vol.bshift;

	if (off < to->len)
		memcpy(to->p + off, p, MIN(to->len - off, c->vol.bsize));
}

/* Keeps the entries that are possible and ascending. */
static void
load_rindex(struct check *c, struct sysfile *f)
{
	uint64_t end = (OD_SB_OFFSET >> c->vol.bshift) + 1;
	struct bytes file = { NULL,
		MIN(f->size,
		    MIN(device_blocks(c) / GFS2_NBBY, (uint64_t)GROUPS_MAX) *
			OD_RINDEX_SIZE) };
	struct rindex ri;

	file.p = calloc(file.len + 1, 1);
	if (!check_ok(c, file.p == NULL ? ENOMEM : 0)) {
		free(file.p);
		return;
	}
	(void)check_data(c, f->num.addr, copy_block, &file);
	for (size_t off = 0; off < file.len; off += OD_RINDEX_SIZE)
		if (rindex_decode(&ri, file.p + off, file.len - off,
			c->vol.bsize) == OD_OK &&
		    ri.addr >= end) {
			PUSH(c, c->rindex, ri);
			end = ri.data0 + ri.data;
		}
	free(file.p);
	c->rindex_whole =
	    c->rindex.n > 0 && c->rindex.n * OD_RINDEX_SIZE == f->size;
	if (!c->rindex_whole)
		check_unsound(c, f, "it has impossible entries");
}

void
check_rindex(struct check *c)
{
	const struct rindex *last;
	int64_t blocks = 0;

	if (c->error != 0)
		return;
	c->vol.ngroups = 0;
	c->surveyed = false;
	c->guessed.n = 0;
	if (c->sys.v[SYS_RINDEX].num.addr != 0)
		load_rindex(c, &c->sys.v[SYS_RINDEX]);
	for (size_t i = 0; i < c->rindex.n; i++)
		blocks += c->rindex.v[i].data;
	last = c->rindex_whole ? &c->rindex.v[c->rindex.n - 1] : NULL;
	if (last == NULL || blocks < c->statfs.total ||
	    last->data0 + last->data > device_blocks(c))
		check_survey(c);
	else
		set_groups(c, c->rindex.v, c->rindex.n);
}
