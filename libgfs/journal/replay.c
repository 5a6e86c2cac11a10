/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Reads the images and revokes in the active part of a journal.  The invariants
 * are those of recovery.c.
 */

#include <errno.h>
#include <stdio.h>

#include "base/array.h"
#include "jindex.h"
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

int
replay_lose(struct replay *r, uint32_t pos, const char *role)
{
	uint64_t addr = jindex_map(r->j, (r->tail + pos) % jindex_blocks(r->j));

	if (r->bad->addr == 0)
		*r->bad = (struct bad_block){ addr, role, false };
	r->loss_end = MAX(r->loss_end, pos + 1);
	return r->file != NULL ? 0 : ENODATA;
}

/* salvage.4 */
static int
lose_revokes(struct replay *r, uint32_t pos)
{
	r->doubt_end = MAX(r->doubt_end, pos);
	if (r->first_doubt == 0 || pos < r->first_doubt)
		r->first_doubt = pos;
	r->revokes_lost = true;
	return replay_lose(r, pos, "which may revoke blocks");
}

/* For a place of metadata.  A copy of a disk has zeroes for its bad sectors. */
static bool
is_lost(const struct replay *r, const uint8_t *p)
{
	return journal_is_unreadable(p) ||
	    (r->file != NULL && p[0] == 0 &&
		memcmp(p, p + 1, r->fs->bsize - 1) == 0);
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

/* salvage.1.  Without the home block, the sum stays wrong. */
static uint64_t
add_home_to_sum(const struct replay *r, uint64_t sum, uint64_t blkno)
{
	struct gfs *fs = r->fs;
	uint8_t *p = r->file != NULL ? dev_alloc(fs->bsize) : NULL;

	if (p != NULL &&
	    dev_read(fs->dev, blkno << fs->bshift, p, fs->bsize) == 0)
		sum = log_sum_add(sum, p, fs->bsize);
	dev_free(p);
	return sum;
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
	bool unverified = false;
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
		if (jdata ? journal_is_unreadable(p) : is_lost(r, p)) {
			first[i].unreadable = unverified = true;
			sum = add_home_to_sum(r, sum, first[i].blkno);
			continue;
		}
		sum = log_sum_add(sum, p, fs->bsize);
		if (jdata)
			continue;
		/* R1: this stops the replay before it begins. */
		if (od_get32(p) != GFS2_MAGIC)
			return corrupt(r, first[i].pos,
			    "the image of a metadata block has no magic number");
		first[i].type = od_get32(p + 4);
		first[i].version = replay_decode_version(fs, p, first[i].blkno);
	}
	for (i = 0; i < d->items; i++)
		first[i].at_home =
		    first[i].unreadable && stored == log_sum_finish(sum);
	if (unverified)
		gfs_log(fs,
		    "journal %u: block %u: an image is unreadable, so its group "
		    "is unverified",
		    r->jid, (r->tail + pos) % jindex_blocks(r->j));
	if (unverified || stored == 0 || stored == log_sum_finish(sum))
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
			if (is_lost(r, p))
				return lose_revokes(r, pos + blk);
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

/*
 * R13: whether the lost block is the only one between the headers seq - 1 and
 * seq + 1.  If seq is 0, the first of these stands before the tail.
 */
static int
prove_header(struct replay *r, uint32_t pos, uint64_t seq, bool *proven)
{
	uint32_t n = jindex_blocks(r->j), bsize = r->fs->bsize;
	struct log_desc d = { .length = 1 };
	struct log_header h;
	const uint8_t *p;
	int error;

	*proven = false;
	if (seq == 0) {
		error = replay_block(r, n - 1, &p);
		if (error != 0 ||
		    lh_decode(&h, p, bsize, (r->tail + n - 1) % n) != OD_OK)
			return error;
		seq = h.seq + 1;
	}
	do {
		pos += d.length;
		if ((error = replay_block(r, pos, &p)) != 0)
			return error;
	} while (ld_decode(&d, p, bsize) == OD_OK && d.length <= r->len - pos);
	*proven = lh_decode(&h, p, bsize, (r->tail + pos) % n) == OD_OK &&
	    h.seq == seq + 1;
	return 0;
}

/* salvage.2.  No image has the type of a header or of a descriptor. */
static int
scan_gap(struct replay *r, uint32_t first, uint32_t *end)
{
	bool only_images = true;
	const uint8_t *p;
	struct item it;
	int error = 0;

	r->in_gap = true;
	for (*end = first + 1; *end < r->len && error == 0; (*end)++) {
		if ((error = replay_block(r, *end, &p)) != 0)
			return error;
		if (meta_check(p, GFS2_METATYPE_LH) == OD_OK ||
		    meta_check(p, GFS2_METATYPE_LD) == OD_OK)
			break;
		if (is_lost(r, p) || meta_check(p, GFS2_METATYPE_LB) == OD_OK)
			only_images = false;
		if (!ARRAY_GROW(r->homeless, r->homeless_cap, r->nhomeless))
			return ENOMEM;
		r->homeless[r->nhomeless++] = log_sum_add(0, p, r->fs->bsize);
		it = (struct item){ .pos = *end,
			.type = GFS2_METATYPE_DI,
			.blkno = od_get64(
			    p + offsetof(struct gfs2_dinode, di_num.no_addr)) };
		it.version = replay_decode_version(r->fs, p, it.blkno);
		if (it.version.type == GFS2_METATYPE_DI &&
		    plausible(r->fs, it.blkno))
			error = add_item(r, &it);
	}
	if (error == 0 && (!only_images || *end == first + 1))
		error = lose_revokes(r, first);
	if (error == 0)
		error = replay_lose(r, first, "which describes other blocks");
	return error;
}

/* A header or a descriptor is lost.  Advances *pos and the *next number. */
static int
pass_lost_block(struct replay *r, uint32_t *pos, uint64_t *next)
{
	bool header;
	int error = prove_header(r, *pos, *next, &header);

	if (error != 0 || !header)
		return error != 0 ? error : scan_gap(r, *pos, pos);
	(*pos)++;
	*next += *next != 0;
	return 0;
}

/* R13: a header within the log says nothing that its neighbours do not. */
static int
pass_damaged_header(struct replay *r, uint32_t *pos, uint64_t *next,
    const char *what)
{
	bool header;
	int error = prove_header(r, *pos, *next, &header);

	if (error != 0 || !header)
		return error != 0 ? error : corrupt(r, *pos, what);
	(void)corrupt(r, (*pos)++, "the replay passes a damaged log header");
	*next += *next != 0;
	return 0;
}

/* salvage.2: a commit has the dinode of each file that it changes. */
static void
end_commit(struct replay *r)
{
	for (uint32_t i = r->committed; r->in_gap && i < r->nitems; i++)
		r->file->lost(r->file->arg, r->items[i].blkno);
	r->committed = r->nitems;
	r->in_gap = false;
}

/* R6.  Lost revokes may have taken headers with them. */
static bool
is_in_sequence(const struct replay *r, uint64_t seq, uint64_t next)
{
	return next == 0 || seq == next || (seq > next && r->revokes_lost);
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
		if (is_lost(r, p)) {
			if ((error = pass_lost_block(r, &pos, &next)) != 0)
				return error;
			continue;
		}
		if (lh_decode(&h, p, fs->bsize, (r->tail + pos) % n) == OD_OK) {
			if (!is_in_sequence(r, h.seq, next))
				break;
			next = h.seq + 1;
			end_commit(r);
			pos++;
			continue;
		}
		e = ld_decode(&d, p, fs->bsize);
		if (e == OD_MAGIC || e == OD_TYPE) {
			error = pass_damaged_header(r, &pos, &next,
			    meta_check(p, GFS2_METATYPE_LH) == OD_OK ?
				"damaged log header" :
				"neither a log header nor a descriptor");
			if (error != 0)
				return error;
			continue;
		}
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
	if (pos < r->len || !is_in_sequence(r, r->seq, next))
		return corrupt(r, pos, "the log header is out of sequence");
	end_commit(r);
	return 0;
}

/* R2, now that the whole log has been heard. */
int
replay_resolve(struct replay *r)
{
	struct lastword *w, key;
	struct item *it;
	int error;

	for (uint32_t i = r->nitems; i-- > 0;) {
		it = &r->items[i];
		key.blkno = it->blkno;
		w = RB_FIND(words, &r->blocks, &key);
		ASSERT(w != NULL);
		if (w->image == 0) /* salvage.1 */
			w->image = it->pos + 1;
		it->skip = w->revoked > it->pos + 1 || w->image != it->pos + 1;
		if (it->skip || !it->unreadable)
			continue;
		error = replay_lose(r, it->pos, "which holds a needed change");
		if (error != 0)
			return error;
		it->skip = true;
		if (it->at_home)
			continue;
		r->file->lost(r->file->arg, it->blkno);
		r->file->drop_leftover(r->file->arg, it->blkno);
		w->image = 0;
	}
	return 0;
}

/* A fault has room for some of the blocks; the log gets all of them. */
void
replay_report_garbled(const struct replay *r)
{
	char list[64] = "", number[24];
	bool garbled = false, full = false;

	for (const struct item *it = r->items; it < r->items + r->nitems;
	     it++) {
		garbled |= it->garbled;
		if (!it->garbled || it->skip)
			continue;
		(void)snprintf(number, sizeof(number), " %llu",
		    (unsigned long long)it->blkno);
		gfs_log(r->fs, "journal %u: a damaged group overwrites block%s",
		    r->jid, number);
		full |= strlen(list) + strlen(number) >= sizeof(list);
		if (!full)
			strlcat(list, number, sizeof(list));
	}
	if (garbled)
		fault_report(r->fs, LM_DAMAGED, jindex_inode(r->j),
		    "journal %u has a wrong checksum; %s%s%s", r->jid,
		    list[0] != '\0' ? "replayed to blocks" :
				      "a change may be lost",
		    list, full ? ", see the log" : "");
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
	free(r->homeless);
	dev_free(r->win);
}
