/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The reader of journals (libgfs/journal/replay.c), for a small volume.
 *
 * Input: u8 tail, u8 length of the active log, then records as in rig.h.
 * arg is the block; op & 3, and what the bytes become:
 *
 *	0	a block of the journal as it is
 *	1	the same as a log header whose checksums are right
 *	2	nothing
 *	3	nothing; the block is unreadable
 *
 * A log that is accepted names blocks of the volume only and images inside the
 * log, and of each block no image counts but the last, which is readable.
 */

#include <stdio.h>

#include "libgfs/journal/jindex.h"
#include "libgfs/journal/recovery_int.h"
#include "fuzz.h"
#include "regress/rig/core/rig.h"

#define BSIZE	   512
#define BLOCKS	   32 /* of the journal */
#define VOLUME	   256
#define FIRST	   (OD_SB_OFFSET / BSIZE + 1)
#define LH_HASH_AT 44
#define LH_HASHED  48
#define LH_CRC_AT  48

static uint8_t (*journal)[BSIZE]; /* each input has its own */
static bool unreadable[BLOCKS];

/* The rest of libgfs, as far as it is asked for. */

int
replay_block(struct replay *r, uint32_t pos, const uint8_t **out)
{
	*out = journal[(r->tail + pos) % BLOCKS];
	return 0;
}

bool
journal_is_unreadable(const uint8_t *block)
{
	return unreadable[(block - journal[0]) / BSIZE];
}

uint64_t
jindex_map(const struct journal *j, uint32_t blk)
{
	return VOLUME + blk;
}

uint64_t
jindex_inode(const struct journal *j)
{
	abort();
}

void
fault_report(struct gfs *fs, enum lm_fault_kind kind, uint64_t inode,
    const char *fmt, ...)
{
	abort();
}

/* Only the checker reads home blocks. */
void *
dev_alloc(size_t len)
{
	abort();
}

int
dev_read(struct dev *d, uint64_t offset, void *buf, size_t len)
{
	abort();
}

uint32_t
jindex_blocks(const struct journal *j)
{
	return BLOCKS;
}

bool
dev_has(struct dev *d, uint64_t blkno, uint64_t n, unsigned shift)
{
	return blkno < VOLUME && n <= VOLUME - blkno;
}

void
dev_free(void *p)
{
	free(p);
}

void
gfs_log(struct gfs *fs, const char *fmt, ...)
{
}

static void
header(uint8_t *p, unsigned at)
{
	meta_encode(p, GFS2_METATYPE_LH, 0);
	od_put32(p + 40, at);
	od_put32(p + LH_HASH_AT, 0);
	od_put32(p + LH_HASH_AT, od_crc32(p, LH_HASHED));
	od_put32(p + LH_CRC_AT, 0);
}

static void
take(const struct rig_op *op)
{
	unsigned at = op->arg % BLOCKS;

	unreadable[at] |= (op->op & 3) == 3;
	if ((op->op & 2) != 0)
		return;
	memcpy(journal[at], op->data, MIN(op->len, (size_t)BSIZE));
	if ((op->op & 1) != 0)
		header(journal[at], at);
}

/* Every block that an accepted log changes is changed by its last image. */
static void
judge(const struct replay *r)
{
	const struct item *it;
	uint32_t i, k;

	for (i = 0; i < r->nitems; i++) {
		it = &r->items[i];
		ASSERT(it->pos < r->len);
		ASSERT(it->skip || !unreadable[(r->tail + it->pos) % BLOCKS]);
		ASSERT(it->blkno >= FIRST && it->blkno < VOLUME);
		ASSERT(i == 0 || it->pos > r->items[i - 1].pos);
		for (k = i + 1; k < r->nitems && !it->skip; k++)
			ASSERT(r->items[k].blkno != it->blkno);
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct gfs *fs = calloc(1, sizeof(*fs));
	struct bad_block bad = { .addr = 0 };
	struct replay r = { .fs = fs, .bad = &bad };
	struct rig_op op;
	struct rbuf in;

	journal = calloc(BLOCKS, BSIZE);
	ASSERT(fs != NULL && journal != NULL);
	memset(unreadable, 0, sizeof(unreadable));
	fs->bsize = BSIZE;
	fs->bshift = 9;
	RB_INIT(&r.blocks);
	rbuf_init(&in, data, len);
	r.tail = rbuf_u8(&in) % BLOCKS;
	r.len = rbuf_u8(&in) % BLOCKS;
	while (rig_next(&in, &op))
		take(&op);
	if (replay_scan(&r) == 0 && replay_resolve(&r) == 0)
		judge(&r);
	replay_free(&r);
	free(journal);
	free(fs);
	return 0;
}
