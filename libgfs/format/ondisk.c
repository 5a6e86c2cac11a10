/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decoding and encoding of the on-disk structures, see ondisk.h.
 *
 * Invariants
 *	O1  a decoder reads only bytes it was given: each field lies within the
 *	    kernel's structure, whose size is asserted here;
 *	O2  a decoder that returns OD_OK leaves counts and lengths that fit the
 *	    block size, so that loops over them need no further bounds;
 *	O3  encoding what was decoded changes no meaningful byte.
 */

#include <sys/stat.h>

#include "base/buf.h"
#include "ondisk.h"

#define SIZE(type, size) _Static_assert(sizeof(struct type) == (size), #type)

SIZE(gfs2_meta_header, OD_META_SIZE);
SIZE(gfs2_sb, OD_SB_SIZE);
SIZE(gfs2_rindex, OD_RINDEX_SIZE);
SIZE(gfs2_rgrp, OD_RGRP_SIZE);
SIZE(gfs2_dinode, OD_DINODE_SIZE);
SIZE(gfs2_dirent, OD_DIRENT_SIZE);
SIZE(gfs2_leaf, OD_LEAF_SIZE);
SIZE(gfs2_log_header, OD_LH_SIZE);
SIZE(gfs2_log_descriptor, OD_LD_SIZE);
SIZE(gfs2_statfs_change, OD_STATFS_SIZE);

/* The width is a constant, so these compile to one load or store. */
static inline uint64_t
get_field(const uint8_t *p, size_t width)
{
	return width == 2 ? od_get16(p) :
	    width == 4	  ? od_get32(p) :
			    od_get64(p);
}

static inline void
put_field(uint8_t *p, size_t width, uint64_t n)
{
	if (width == 2)
		od_put16(p, (uint16_t)n);
	else if (width == 4)
		od_put32(p, (uint32_t)n);
	else
		od_put64(p, n);
}

/*
 * Each table below pairs our members with the kernel's fields, which give the
 * offset and the width.  CODEC(x, ...) turns a table into get_x() and put_x();
 * these neither validate nor touch the header and the padding.
 */
/* clang-format off */
#define WIDTH(field) sizeof(((disk *)0)->field)
#define GET(member, field) \
	_Static_assert(sizeof(s->member) == WIDTH(field), #field); \
	s->member = get_field(p + offsetof(disk, field), WIDTH(field));
#define PUT(member, field) \
	put_field(p + offsetof(disk, field), WIDTH(field), s->member);
#define CODEC(ours, kernels, FIELDS) \
	static void get_##ours(struct ours *s, const uint8_t *p) \
	{ typedef struct kernels disk; FIELDS(GET) } \
	static void put_##ours(const struct ours *s, uint8_t *p) \
	{ typedef struct kernels disk; FIELDS(PUT) }

#define RINDEX_FIELDS(F) \
	F(addr, ri_addr) \
	F(length, ri_length) \
	F(data0, ri_data0) \
	F(data, ri_data) \
	F(bitbytes, ri_bitbytes)
CODEC(rindex, gfs2_rindex, RINDEX_FIELDS)

#define RGRP_FIELDS(F) \
	F(flags, rg_flags) \
	F(free, rg_free) \
	F(dinodes, rg_dinodes) \
	F(skip, rg_skip) \
	F(igeneration, rg_igeneration) \
	F(data0, rg_data0) \
	F(data, rg_data) \
	F(bitbytes, rg_bitbytes) \
	F(crc, rg_crc)
CODEC(rgrp_hdr, gfs2_rgrp, RGRP_FIELDS)

#define DINODE_FIELDS(F) \
	F(num.formal, di_num.no_formal_ino) \
	F(num.addr, di_num.no_addr) \
	F(mode, di_mode) \
	F(uid, di_uid) \
	F(gid, di_gid) \
	F(nlink, di_nlink) \
	F(size, di_size) \
	F(blocks, di_blocks) \
	F(atime, di_atime) \
	F(mtime, di_mtime) \
	F(ctime, di_ctime) \
	F(major, di_major) \
	F(minor, di_minor) \
	F(goal_meta, di_goal_meta) \
	F(goal_data, di_goal_data) \
	F(generation, di_generation) \
	F(flags, di_flags) \
	F(payload_format, di_payload_format) \
	F(height, di_height) \
	F(depth, di_depth) \
	F(entries, di_entries) \
	F(eattr, di_eattr) \
	F(atime_nsec, di_atime_nsec) \
	F(mtime_nsec, di_mtime_nsec) \
	F(ctime_nsec, di_ctime_nsec)
CODEC(dinode, gfs2_dinode, DINODE_FIELDS)

#define DIRENT_FIELDS(F) \
	F(num.formal, de_inum.no_formal_ino) \
	F(num.addr, de_inum.no_addr) \
	F(hash, de_hash) \
	F(rec_len, de_rec_len) \
	F(name_len, de_name_len) \
	F(type, de_type) \
	F(rahead, de_rahead)
CODEC(dirent_hdr, gfs2_dirent, DIRENT_FIELDS)

#define LEAF_FIELDS(F) \
	F(depth, lf_depth) \
	F(entries, lf_entries) \
	F(dirent_format, lf_dirent_format) \
	F(next, lf_next) \
	F(inode, lf_inode) \
	F(dist, lf_dist) \
	F(nsec, lf_nsec) \
	F(sec, lf_sec)
CODEC(leaf_hdr, gfs2_leaf, LEAF_FIELDS)

#define STATFS_FIELDS(F) \
	F(total, sc_total) \
	F(free, sc_free) \
	F(dinodes, sc_dinodes)
CODEC(statfs_change, gfs2_statfs_change, STATFS_FIELDS)

#define LH_FIELDS(F) \
	F(seq, lh_sequence) \
	F(flags, lh_flags) \
	F(tail, lh_tail) \
	F(blkno, lh_blkno) \
	F(nsec, lh_nsec) \
	F(sec, lh_sec) \
	F(addr, lh_addr) \
	F(jinode, lh_jinode) \
	F(statfs_addr, lh_statfs_addr) \
	F(quota_addr, lh_quota_addr) \
	F(local.total, lh_local_total) \
	F(local.free, lh_local_free) \
	F(local.dinodes, lh_local_dinodes)
CODEC(log_header, gfs2_log_header, LH_FIELDS)

#define LD_FIELDS(F) \
	F(type, ld_type) \
	F(length, ld_length) \
	F(items, ld_data1)
CODEC(log_desc, gfs2_log_descriptor, LD_FIELDS)

#define SB_AT(field) offsetof(struct gfs2_sb, field)
/* clang-format on */

enum {
	LH_HASHED = 48, /* bytes under lh_hash */
	LH_HASH_AT = offsetof(struct gfs2_log_header, lh_hash),
	LH_CRC_AT = offsetof(struct gfs2_log_header, lh_crc),
	LH_CRC_FROM = offsetof(struct gfs2_log_header, lh_nsec),
	/* The mark: magic, session, group, table, host, machines. */
	LH_MARK_AT = OD_LH_SIZE,
	LH_MARK_SIZE = 8 + 8 + 8 + 4 + 32 + 4 + 4 * OD_MARK_MACHINES,
	RG_CRC_AT = offsetof(struct gfs2_rgrp, rg_crc),
	DIRENT_MIN = 48
};

static const struct {
	uint32_t type, format;
	const char *name;
} metas[] = {
	{ GFS2_METATYPE_SB, GFS2_FORMAT_SB, "superblock" },
	{ GFS2_METATYPE_RG, GFS2_FORMAT_RG, "resource group header" },
	{ GFS2_METATYPE_RB, GFS2_FORMAT_RB, "resource group bitmap" },
	{ GFS2_METATYPE_DI, GFS2_FORMAT_DI, "dinode" },
	{ GFS2_METATYPE_IN, GFS2_FORMAT_IN, "indirect block" },
	{ GFS2_METATYPE_LF, GFS2_FORMAT_LF, "directory leaf" },
	{ GFS2_METATYPE_JD, GFS2_FORMAT_JD, "journaled data block" },
	{ GFS2_METATYPE_LH, GFS2_FORMAT_LH, "log header" },
	{ GFS2_METATYPE_LD, GFS2_FORMAT_LD, "log descriptor" },
	{ GFS2_METATYPE_LB, GFS2_FORMAT_LB, "log revoke block" },
	{ GFS2_METATYPE_EA, GFS2_FORMAT_EA, "attribute block" },
	{ GFS2_METATYPE_ED, GFS2_FORMAT_ED, "attribute data block" },
	{ GFS2_METATYPE_QC, GFS2_FORMAT_QC, "quota change block" },
};

const char *
od_strerror(enum od_error e)
{
	static const char *const text[] = {
		[OD_OK] = "no error",
		[OD_SHORT] = "truncated",
		[OD_MAGIC] = "wrong magic number",
		[OD_TYPE] = "metadata of another type",
		[OD_CRC] = "checksum does not match",
		[OD_FORMAT] = "unsupported format number",
		[OD_MULTIHOST] = "unsupported multihost format number",
		[OD_BSIZE] = "impossible block size",
		[OD_PROTO] = "lock protocol or table is not a string",
		[OD_ADDR] = "does not carry its own address",
		[OD_HEIGHT] = "impossible metadata height",
		[OD_DEPTH] = "impossible directory depth",
		[OD_SIZE] = "size does not fit the layout",
		[OD_RECLEN] = "impossible directory record length",
		[OD_NAMELEN] = "impossible name length",
		[OD_COUNT] = "count above what the block can hold",
		[OD_BITMAP] = "resource group geometry contradicts itself",
		[OD_MODE] = "not a known kind of file",
	};

	if ((size_t)e >= NITEMS(text))
		return "unknown error";
	return text[e];
}

const char *
meta_type_name(uint32_t type)
{
	size_t i;

	for (i = 0; i < NITEMS(metas); i++)
		if (metas[i].type == type)
			return metas[i].name;
	return "block of unknown type";
}

void
meta_decode(struct meta *m, const uint8_t *block)
{
	m->magic = od_get32(block);
	m->type = od_get32(block + 4);
	m->format = od_get32(block + 16);
	m->jid = od_get32(block + 20);
}

void
meta_encode(uint8_t *block, uint32_t type, uint32_t jid)
{
	uint32_t format = GFS2_FORMAT_NONE;
	size_t i;

	for (i = 0; i < NITEMS(metas); i++)
		if (metas[i].type == type)
			format = metas[i].format;
	ASSERT(format != GFS2_FORMAT_NONE);
	od_put32(block, GFS2_MAGIC);
	od_put32(block + 4, type);
	od_put64(block + 8, 0);
	od_put32(block + 16, format);
	od_put32(block + 20, jid);
}

enum od_error
meta_check(const uint8_t *block, uint32_t type)
{
	struct meta m;

	meta_decode(&m, block);
	if (m.magic != GFS2_MAGIC)
		return OD_MAGIC;
	if (m.type != type)
		return OD_TYPE;
	return OD_OK;
}

/* A field of fixed width that must hold a string. */
static bool
is_string(const char *s, size_t size)
{
	return memchr(s, '\0', size) != NULL;
}

/* (formal, addr), in this order everywhere. */
static void
get_inum(struct inum *n, const uint8_t *p)
{
	n->formal = od_get64(p);
	n->addr = od_get64(p + 8);
}

enum od_error
sb_decode(struct sb *sb, const uint8_t *data, size_t len)
{
	enum od_error e;

	if (len < OD_SB_SIZE)
		return OD_SHORT;
	e = meta_check(data, GFS2_METATYPE_SB);
	if (e != OD_OK)
		return e;
	sb->fs_format = od_get32(data + SB_AT(sb_fs_format));
	sb->multihost = od_get32(data + SB_AT(sb_multihost_format));
	sb->bsize = od_get32(data + SB_AT(sb_bsize));
	sb->bshift = od_get32(data + SB_AT(sb_bsize_shift));
	get_inum(&sb->master, data + SB_AT(sb_master_dir));
	get_inum(&sb->root, data + SB_AT(sb_root_dir));
	memcpy(sb->lockproto, data + SB_AT(sb_lockproto),
	    sizeof(sb->lockproto));
	memcpy(sb->locktable, data + SB_AT(sb_locktable),
	    sizeof(sb->locktable));
	memcpy(sb->uuid, data + SB_AT(sb_uuid), sizeof(sb->uuid));
	if (sb->fs_format < 1801 || sb->fs_format > 1802)
		return OD_FORMAT;
	if (sb->multihost != GFS2_FORMAT_MULTI)
		return OD_MULTIHOST;
	if (sb->bsize < OD_BSIZE_MIN || sb->bsize > OD_BSIZE_MAX ||
	    (sb->bsize & (sb->bsize - 1)) != 0 || sb->bshift > 12 ||
	    sb->bsize != 1u << sb->bshift)
		return OD_BSIZE;
	if (!is_string(sb->lockproto, sizeof(sb->lockproto)) ||
	    !is_string(sb->locktable, sizeof(sb->locktable)))
		return OD_PROTO;
	if (sb->master.addr == 0 || sb->root.addr == 0)
		return OD_ADDR;
	return OD_OK;
}

enum od_error
rindex_decode(struct rindex *r, const uint8_t *data, size_t len, uint32_t bsize)
{
	uint64_t room;

	if (len < OD_RINDEX_SIZE)
		return OD_SHORT;
	get_rindex(r, data);
	if (r->addr == 0 || r->addr > UINT64_MAX / OD_BSIZE_MAX)
		return OD_ADDR;
	/*
	 * The bitmap must fit its blocks and cover the data exactly, and the
	 * data must follow the bitmap.
	 */
	if (r->length == 0 || r->data == 0 || r->data % GFS2_NBBY != 0 ||
	    r->bitbytes != r->data / GFS2_NBBY ||
	    r->data0 < r->addr + r->length || r->data0 - r->addr > UINT32_MAX)
		return OD_BITMAP;
	room = bsize - OD_RGRP_SIZE +
	    (uint64_t)(r->length - 1) * (bsize - OD_META_SIZE);
	/* Nor is there much more bitmap than that: it is all kept in memory. */
	if (r->bitbytes > room ||
	    r->length > r->bitbytes / (bsize - OD_META_SIZE) + 3)
		return OD_BITMAP;
	return OD_OK;
}

void
rindex_encode(const struct rindex *r, uint8_t *p)
{
	memset(p, 0, OD_RINDEX_SIZE);
	put_rindex(r, p);
}

/* The checksum of an rgrp header, with its own field taken as zero. */
static uint32_t
rgrp_crc(const uint8_t *block)
{
	uint8_t copy[OD_RGRP_SIZE];

	memcpy(copy, block, sizeof(copy));
	od_put32(copy + RG_CRC_AT, 0);
	return od_crc32(copy, sizeof(copy));
}

enum od_error
rgrp_decode(struct rgrp_hdr *r, const uint8_t *block)
{
	enum od_error e;

	e = meta_check(block, GFS2_METATYPE_RG);
	if (e != OD_OK)
		return e;
	get_rgrp_hdr(r, block);
	/*
	 * The geometry came with the checksum, and the kernel reads neither.
	 * In an older header its bytes may hold counters of GFS.
	 */
	if (r->crc != rgrp_crc(block))
		r->data0 = r->data = r->bitbytes = 0;
	return OD_OK;
}

/* The reserved bytes are under the checksum and are kept zero. */
void
rgrp_encode(const struct rgrp_hdr *r, uint8_t *p)
{
	meta_encode(p, GFS2_METATYPE_RG, od_get32(p + 20));
	put_rgrp_hdr(r, p);
	memset(p + RG_CRC_AT, 0, OD_RGRP_SIZE - RG_CRC_AT);
	od_put32(p + RG_CRC_AT, rgrp_crc(p));
}

/* What the fields say about each other; O2. */
static enum od_error
dinode_check(const struct dinode *d, uint32_t bsize, unsigned max_height)
{
	unsigned hash_shift = 0;

	switch (d->mode & S_IFMT) {
	case S_IFREG:
	case S_IFDIR:
	case S_IFLNK:
	case S_IFCHR:
	case S_IFBLK:
	case S_IFIFO:
	case S_IFSOCK:
		break;
	default:
		return OD_MODE;
	}
	if (d->height > max_height)
		return OD_HEIGHT;
	if (d->depth > GFS2_DIR_MAX_DEPTH)
		return OD_DEPTH;
	if (d->flags & GFS2_DIF_EXHASH) {
		/* The smallest table fills half a block: bsize / 16 slots. */
		while (1u << hash_shift < bsize / 16)
			hash_shift++;
		if ((d->mode & S_IFMT) != S_IFREG && d->depth < hash_shift)
			return OD_DEPTH;
	}
	if (d->height == 0 && d->size > bsize - OD_DINODE_SIZE)
		return OD_SIZE;
	if (d->size > INT64_MAX || (S_ISLNK(d->mode) && d->height != 0))
		return OD_SIZE;
	return OD_OK;
}

enum od_error
dinode_decode(struct dinode *d, const uint8_t *block, uint32_t bsize,
    uint64_t addr, unsigned max_height)
{
	enum od_error e;

	e = meta_check(block, GFS2_METATYPE_DI);
	if (e != OD_OK)
		return e;
	get_dinode(d, block);
	if (d->num.addr != addr)
		return OD_ADDR;
	return dinode_check(d, bsize, max_height);
}

/* Only the jid of the header survives from what was there. */
void
dinode_encode(const struct dinode *d, uint8_t *p)
{
	meta_encode(p, GFS2_METATYPE_DI, od_get32(p + 20));
	memset(p + OD_META_SIZE, 0, OD_DINODE_SIZE - OD_META_SIZE);
	put_dinode(d, p);
}

enum od_error
dirent_decode(struct dirent_hdr *d, const uint8_t *p, size_t left)
{
	if (left < DIRENT_MIN)
		return OD_SHORT;
	get_dirent_hdr(d, p);
	if (d->rec_len < DIRENT_MIN || d->rec_len % 8 != 0 || d->rec_len > left)
		return OD_RECLEN;
	/* The sentinel has no name; everything else has one that fits. */
	if (d->num.addr != 0 &&
	    (d->name_len == 0 || d->name_len > GFS2_FNAMESIZE ||
		OD_DIRENT_SIZE + d->name_len > d->rec_len))
		return OD_NAMELEN;
	return OD_OK;
}

void
dirent_encode(const struct dirent_hdr *d, uint8_t *p)
{
	memset(p, 0, OD_DIRENT_SIZE);
	put_dirent_hdr(d, p);
}

enum od_error
leaf_decode(struct leaf_hdr *l, const uint8_t *block, uint32_t bsize)
{
	enum od_error e;

	e = meta_check(block, GFS2_METATYPE_LF);
	if (e != OD_OK)
		return e;
	get_leaf_hdr(l, block);
	if (l->depth > GFS2_DIR_MAX_DEPTH)
		return OD_DEPTH;
	if (l->entries > (bsize - OD_LEAF_SIZE) / DIRENT_MIN)
		return OD_COUNT;
	/* The format is not checked: fsck.gfs2 leaves it 0 in a new leaf. */
	return OD_OK;
}

void
leaf_encode(const struct leaf_hdr *l, uint8_t *p)
{
	meta_encode(p, GFS2_METATYPE_LF, od_get32(p + 20));
	memset(p + OD_META_SIZE, 0, OD_LEAF_SIZE - OD_META_SIZE);
	put_leaf_hdr(l, p);
}

void
statfs_decode(struct statfs_change *s, const uint8_t *p)
{
	get_statfs_change(s, p);
}

void
statfs_encode(const struct statfs_change *s, uint8_t *p)
{
	put_statfs_change(s, p);
}

static const uint8_t mark_magic[8] NONSTRING = "clmark1\n";

_Static_assert(LH_MARK_AT + LH_MARK_SIZE <= OD_BSIZE_MIN, "room for a mark");

/* Anything that is not a whole mark is none. */
static void
mark_decode(struct log_mark *m, const uint8_t *block)
{
	struct rbuf b;
	uint32_t i;

	memset(m, 0, sizeof(*m));
	if (memcmp(block + LH_MARK_AT, mark_magic, sizeof(mark_magic)) != 0)
		return;
	rbuf_init(&b, block + LH_MARK_AT, LH_MARK_SIZE);
	rbuf_take(&b, sizeof(mark_magic));
	m->session = rbuf_u64(&b);
	m->group = rbuf_u64(&b);
	m->table = rbuf_u32(&b);
	rbuf_bytes(&b, m->host, sizeof(m->host));
	m->nmachines = rbuf_u32(&b);
	if (m->session == 0 || m->nmachines > OD_MARK_MACHINES ||
	    memchr(m->host, '\0', sizeof(m->host)) == NULL) {
		memset(m, 0, sizeof(*m));
		return;
	}
	for (i = 0; i < m->nmachines; i++)
		m->machines[i] = rbuf_u32(&b);
}

static void
mark_encode(const struct log_mark *m, uint8_t *block)
{
	uint8_t *p = block + LH_MARK_AT;
	uint32_t i;

	if (m->session == 0)
		return;
	ASSERT(m->nmachines <= OD_MARK_MACHINES);
	memcpy(p, mark_magic, sizeof(mark_magic));
	od_put64(p + 8, m->session);
	od_put64(p + 16, m->group);
	od_put32(p + 24, m->table);
	memcpy(p + 28, m->host, sizeof(m->host));
	od_put32(p + 60, m->nmachines);
	for (i = 0; i < m->nmachines; i++)
		od_put32(p + 64 + (size_t)4 * i, m->machines[i]);
}

enum od_error
lh_peek(struct log_header *h, const uint8_t *block, uint32_t blkno)
{
	uint8_t head[LH_HASHED];
	enum od_error e;

	e = meta_check(block, GFS2_METATYPE_LH);
	if (e != OD_OK)
		return e;
	get_log_header(h, block);
	mark_decode(&h->mark, block);
	memcpy(head, block, sizeof(head));
	od_put32(head + LH_HASH_AT, 0);
	if (od_get32(block + LH_HASH_AT) != od_crc32(head, sizeof(head)))
		return OD_CRC;
	if (h->blkno != blkno)
		return OD_ADDR;
	return OD_OK;
}

enum od_error
lh_decode(struct log_header *h, const uint8_t *block, uint32_t bsize,
    uint32_t blkno)
{
	enum od_error e;
	uint32_t crc;

	e = lh_peek(h, block, blkno);
	if (e != OD_OK)
		return e;
	crc = od_get32(block + LH_CRC_AT);
	if (crc == od_crc32c(block + LH_CRC_FROM, bsize - LH_CRC_FROM))
		return OD_OK;
	if (crc != 0)
		return OD_CRC;
	/* The older header has no such checksum, so its mark is unverified. */
	memset(&h->mark, 0, sizeof(h->mark));
	return OD_OK;
}

/* The short checksum first: it does not cover the long one. */
void
lh_encode(const struct log_header *h, uint8_t *p, uint32_t bsize, uint32_t jid)
{
	memset(p, 0, bsize);
	meta_encode(p, GFS2_METATYPE_LH, jid);
	put_log_header(h, p);
	mark_encode(&h->mark, p);
	od_put32(p + LH_HASH_AT, od_crc32(p, LH_HASHED));
	od_put32(p + LH_CRC_AT,
	    od_crc32c(p + LH_CRC_FROM, bsize - LH_CRC_FROM));
}

enum od_error
ld_decode(struct log_desc *d, const uint8_t *block, uint32_t bsize)
{
	uint32_t more, per = (bsize - OD_LD_SIZE) / 8;
	enum od_error e;

	e = meta_check(block, GFS2_METATYPE_LD);
	if (e != OD_OK)
		return e;
	get_log_desc(d, block);
	if (d->length == 0)
		return OD_COUNT;
	switch (d->type) {
	case GFS2_LOG_DESC_METADATA:
	case GFS2_LOG_DESC_JDATA:
		if (d->type == GFS2_LOG_DESC_JDATA)
			per = (bsize - OD_LD_SIZE) / 16;
		if (d->items > per || d->length != d->items + 1)
			return OD_COUNT;
		return OD_OK;
	case GFS2_LOG_DESC_REVOKE:
		more = (bsize - OD_META_SIZE) / 8;
		if (d->items > per + (uint64_t)(d->length - 1) * more)
			return OD_COUNT;
		return OD_OK;
	default:
		return OD_FORMAT;
	}
}

void
ld_encode(const struct log_desc *d, uint8_t *p, uint32_t bsize, uint32_t jid)
{
	memset(p, 0, bsize);
	meta_encode(p, GFS2_METATYPE_LD, jid);
	put_log_desc(d, p);
}
