/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See layout.h. */

#include "layout.h"

static void
put_inum(uint8_t *p, const struct inum *n)
{
	od_put64(p, n->formal);
	od_put64(p + 8, n->addr);
}

#define SB_AT(member) offsetof(struct gfs2_sb, member)

void
sb_encode(const struct sb *sb, uint8_t *p)
{
	memset(p, 0, OD_SB_SIZE);
	meta_encode(p, GFS2_METATYPE_SB, 0);
	od_put32(p + SB_AT(sb_fs_format), sb->fs_format);
	od_put32(p + SB_AT(sb_multihost_format), sb->multihost);
	od_put32(p + SB_AT(sb_bsize), sb->bsize);
	od_put32(p + SB_AT(sb_bsize_shift), sb->bshift);
	put_inum(p + SB_AT(sb_master_dir), &sb->master);
	put_inum(p + SB_AT(sb_root_dir), &sb->root);
	memcpy(p + SB_AT(sb_lockproto), sb->lockproto,
	    strnlen(sb->lockproto, GFS2_LOCKNAME_LEN - 1));
	memcpy(p + SB_AT(sb_locktable), sb->locktable,
	    strnlen(sb->locktable, GFS2_LOCKNAME_LEN - 1));
	memcpy(p + SB_AT(sb_uuid), sb->uuid, sizeof(sb->uuid));
}

void
layout_rgrp(struct rindex *ri, uint32_t bsize, uint64_t addr, uint64_t len)
{
	uint64_t space = (uint64_t)(bsize - OD_RGRP_SIZE) * GFS2_NBBY;
	uint32_t bits = 1;

	/* Another bitmap block must describe more blocks than it takes. */
	for (; space + GFS2_NBBY <= len - bits - 1; bits++)
		space += (uint64_t)(bsize - OD_META_SIZE) * GFS2_NBBY;
	ri->addr = addr;
	ri->length = bits;
	ri->data0 = addr + bits;
	ri->data = (uint32_t)MIN(len - bits, space) / GFS2_NBBY * GFS2_NBBY;
	ri->bitbytes = ri->data / GFS2_NBBY;
}

void
layout_empty_rgrp(const struct rindex *ri, uint32_t bsize, uint32_t skip,
    uint8_t *p)
{
	const struct rgrp_hdr h = { .free = ri->data,
		.skip = skip,
		.igeneration = 1,
		.data0 = ri->data0,
		.data = ri->data,
		.bitbytes = ri->bitbytes };

	memset(p, 0, (size_t)ri->length * bsize);
	rgrp_encode(&h, p);
	for (size_t i = 1; i < ri->length; i++)
		meta_encode(p + i * bsize, GFS2_METATYPE_RB, 0);
}
