/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Reads the images and revokes in the active part of a journal.  The invariants
 * are those of recovery.c.
 */

#include <errno.h>

#include "base/array.h"
#include "log_sum.h"
#include "recovery_int.h"

static int
word_cmp(const struct lastword *a, const struct lastword *b)
{
	return (a->blkno > b->blkno) - (a->blkno < b->blkno);
}

RB_GENERATE_INTERNAL(words, lastword, node, word_cmp, UNUSED static)

/* R4: at most one for each block that the active log names. */
static struct lastword *
get_last_record(struct replay *r, uint64_t blkno)
{
	struct lastword key, *w;

	key.blkno = blkno;
	w = RB_FIND(words, &r->blocks, &key);
	if (w == NULL) {
		w = calloc(1, sizeof(*w));
		if (w == NULL)
			return NULL;
		w->blkno = blkno;
		RB_INSERT(words, &r->blocks, w);
	}
	return w;
}

/* A corrupt journal is reported once, by the place and the fault. */
static int
corrupt(struct replay *r, uint32_t pos, const char *what)
{
	gfs_log(r->fs, "journal %u: block %u: %s", r->jid,
	    (r->tail + pos) % jindex_blocks(r->j), what);
	return EUCLEAN;
}

/* Home addresses lie behind the superblock and inside the device. */
static bool
plausible(const struct gfs *fs, uint64_t blkno)
{
	return blkno > (uint64_t)OD_SB_OFFSET >> fs->bshift &&
	    dev_has(fs->dev, blkno, 1, fs->bshift);
}

/* A later image of the same block replaces the earlier one's word. */
static int
add_item(struct replay *r, const struct item *it)
{
	struct lastword *w;

	if (!ARRAY_GROW(r->items, r->cap, r->nitems))
		return ENOMEM;
	w = get_last_record(r, it->blkno);
	if (w == NULL)
		return ENOMEM;
	w->image = it->pos + 1;
	r->items[r->nitems++] = *it;
	return 0;
}

struct version
replay_decode_version(const struct gfs *fs, const uint8_t *p, uint64_t blkno)
{
	struct rgrp_hdr h;
	struct dinode di;

	if (rgrp_decode(&h, p) == OD_OK && h.data0 > blkno)
		return (
		    struct version){ GFS2_METATYPE_RG, h.data0, h.igeneration };
	if (dinode_decode(&di, p, fs->bsize, blkno, GFS2_MAX_META_HEIGHT) ==
	    OD_OK)
		return (struct version){ GFS2_METATYPE_DI, di.num.formal,
			(uint64_t)di.ctime * 1000000000 + di.ctime_nsec };
	return (struct version){ 0 };
}

/* A group of images: the descriptor first, for it names their homes. */
static int
scan_images(struct replay *r, uint32_t pos, const struct log_desc *d)
{
	struct gfs *fs = r->fs;
	bool jdata = d->type == GFS2_LOG_DESC_JDATA;
	const uint8_t *p, *desc;
	struct item *first, it;
	uint32_t i, stored, from = r->nitems;
	uint64_t sum;
	int error;

	error = replay_block(r, pos, &desc);
	if (error != 0)
		return error;
	for (i = 0; i < d->items; i++) {
		memset(&it, 0, sizeof(it));
		it.jdata = jdata;
		it.pos = pos + 1 + i;
		p = desc + OD_LD_SIZE + (size_t)i * (jdata ? 16 : 8);
		it.blkno = od_get64(p);
		if (jdata)
			it.escaped = od_get64(p + 8) != 0;
		if (!plausible(fs, it.blkno))
			return corrupt(r, pos,
			    "the descriptor names a block outside the volume");
		error = add_item(r, &it);
		if (error != 0)
			return error;
	}
	stored = od_get32(desc + LOG_SUM_AT);
	sum = log_sum_add(0, desc + OD_LD_SIZE, fs->bsize - OD_LD_SIZE);
	first = r->items + from;
	for (i = 0; i < d->items; i++) {
		error = replay_block(r, first[i].pos, &p);
		if (error != 0)
			return error;
		sum = log_sum_add(sum, p, fs->bsize);
		if (jdata)
			continue;
		/* R1: this stops the replay before it begins. */
		if (od_get32(p) != GFS2_MAGIC)
			return corrupt(r, first[i].pos,
			    "the image of a metadata block has no magic number");
		first[i].version = replay_decode_version(fs, p, first[i].blkno);
	}
	if (stored == 0 || stored == log_sum_finish(sum))
		return 0;
	(void)corrupt(r, pos,
	    "wrong checksum, so the replay may damage files; run gfs scrub, "
	    "and verify the files that were written last");
	for (i = 0; i < d->items; i++)
		first[i].garbled = true;
	return 0;
}

/* Revokes stand behind the images of their flush, at their descriptor. */
static int
scan_revokes(struct replay *r, uint32_t pos, const struct log_desc *d)
{
	struct lastword *w;
	const uint8_t *p;
	uint32_t i, blk = 0;
	size_t off = OD_LD_SIZE;
	int error;

	error = replay_block(r, pos, &p);
	for (i = 0; i < d->items && error == 0; i++) {
		if (off + 8 > r->fs->bsize) {
			/* ld_decode() saw to it that there are enough. */
			blk++;
			error = replay_block(r, pos + blk, &p);
			if (error != 0)
				return error;
			if (meta_check(p, GFS2_METATYPE_LB) != OD_OK)
				return corrupt(r, pos + blk,
				    "not a continuation of revokes");
			off = OD_META_SIZE;
		}
		w = get_last_record(r, od_get64(p + off));
		if (w == NULL)
			return ENOMEM;
		w->revoked = pos + 1;
		r->nrevokes++;
		off += 8;
	}
	return error;
}

/* Walks the log from the tail to the head. */
int
replay_scan(struct replay *r)
{
	struct gfs *fs = r->fs;
	struct log_header h;
	struct log_desc d;
	const uint8_t *p;
	uint32_t pos = 0, n = jindex_blocks(r->j);
	uint64_t next = 0; /* the number of the next header; 0: any */
	enum od_error e;
	int error;

	while (pos < r->len) {
		error = replay_block(r, pos, &p);
		if (error != 0)
			return error;
		if (meta_check(p, GFS2_METATYPE_LH) == OD_OK) {
			e = lh_decode(&h, p, fs->bsize, (r->tail + pos) % n);
			if (e != OD_OK)
				return corrupt(r, pos, "damaged log header");
			if (next != 0 && h.seq != next)
				break;
			next = h.seq + 1;
			pos++;
			continue;
		}
		e = ld_decode(&d, p, fs->bsize);
		if (e == OD_MAGIC || e == OD_TYPE)
			return corrupt(r, pos,
			    "neither a log header nor a descriptor");
		if (e != OD_OK || d.length > r->len - pos)
			return corrupt(r, pos, "damaged log descriptor");
		if (d.type == GFS2_LOG_DESC_REVOKE)
			error = scan_revokes(r, pos, &d);
		else
			error = scan_images(r, pos, &d);
		if (error != 0)
			return error;
		pos += d.length;
	}
	/* R6 */
	if (pos < r->len || (next != 0 && next != r->seq))
		return corrupt(r, pos, "the log header is out of sequence");
	return 0;
}

/* R2, now that the whole log has been heard. */
void
replay_resolve(struct replay *r)
{
	struct lastword *w, key;
	struct item *it;
	uint32_t i;

	for (i = 0; i < r->nitems; i++) {
		it = &r->items[i];
		key.blkno = it->blkno;
		w = RB_FIND(words, &r->blocks, &key);
		ASSERT(w != NULL);
		it->skip = w->revoked > it->pos + 1 || w->image != it->pos + 1;
	}
}

void
replay_free(struct replay *r)
{
	struct lastword *w;

	while ((w = RB_ROOT(&r->blocks)) != NULL) {
		RB_REMOVE(words, &r->blocks, w);
		free(w);
	}
	free(r->items);
	dev_free(r->win);
}
