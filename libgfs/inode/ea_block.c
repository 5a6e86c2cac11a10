/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Pure functions on the records of an attribute block.
 *
 * ea_block.1  Records tile the block, and the last one has a flag.  Free space
 *     follows the contents of a record, or is an unused record.
 * ea_block.2  A value that does not fit has separate blocks, to which its
 *     record points.  On removal, the record first becomes unused and keeps its
 *     pointers, so the blocks can be found after a crash.  The kernel does the
 *     same.
 */

#include "ea.h"

enum {
	HEADER = 16,
	ALIGNMENT = 8,
	/* Fields of a record. */
	F_DATA_LEN = 4,
	F_NAME_LEN = 8,
	F_TYPE = 9,
	F_FLAGS = 10,
	F_NUM_PTRS = 11
};

static unsigned
align_size(unsigned n)
{
	return (n + ALIGNMENT - 1) & ~(ALIGNMENT - 1u);
}

static uint32_t
block_capacity(uint32_t bsize)
{
	return bsize - OD_META_SIZE;
}

unsigned
ea_name_off(const struct ea_rec *r)
{
	return r->off + HEADER;
}

unsigned
ea_value_off(const struct ea_rec *r)
{
	/* Pointers are aligned to 8 bytes; inline values are not. */
	return r->off + HEADER +
	    (r->num_ptrs > 0 ? align_size(r->name_len) : r->name_len);
}

/* The bytes that the record's contents occupy. */
static uint32_t
used_bytes(const struct ea_rec *r)
{
	uint32_t value = r->num_ptrs > 0 ? r->num_ptrs * 8u : r->data_len;

	if (r->type == GFS2_EATYPE_UNUSED && r->num_ptrs == 0)
		return HEADER;
	return align_size(ea_value_off(r) - r->off + value);
}

/* ea_block.1 */
static bool
is_valid_record(const struct ea_rec *r, uint32_t bsize)
{
	uint32_t left = bsize - r->off;

	if (r->rec_len < HEADER || r->rec_len > left ||
	    r->rec_len % ALIGNMENT != 0 || r->last != (r->rec_len == left))
		return false;
	/* The other fields of an unused record hold stale bytes. */
	if (r->type == GFS2_EATYPE_UNUSED)
		return r->num_ptrs == 0 || used_bytes(r) <= r->rec_len;
	if (!GFS2_EATYPE_VALID(r->type) || r->data_len > GFS2_EA_MAX_DATA_LEN ||
	    (r->num_ptrs > 0 &&
		r->num_ptrs * block_capacity(bsize) < r->data_len))
		return false;
	return used_bytes(r) <= r->rec_len;
}

/* A block that occurs twice in a value would be freed twice. */
static bool
has_distinct_blocks(const uint8_t *block, const struct ea_rec *r)
{
	const uint8_t *ptrs = block + ea_value_off(r);

	for (size_t i = 1; i < r->num_ptrs; i++)
		for (size_t k = 0; k < i; k++)
			if (od_get64(ptrs + i * 8) != 0 &&
			    od_get64(ptrs + i * 8) == od_get64(ptrs + k * 8))
				return false;
	return true;
}

int
ea_next(const uint8_t *block, uint32_t bsize, struct ea_rec *r)
{
	const uint8_t *p;

	if (r->last)
		return 0;
	r->off = r->off == 0 ? OD_META_SIZE : r->off + r->rec_len;
	if (bsize - r->off < HEADER)
		return -1;
	p = block + r->off;
	r->rec_len = od_get32(p);
	r->data_len = od_get32(p + F_DATA_LEN);
	r->name_len = p[F_NAME_LEN];
	r->type = p[F_TYPE];
	r->num_ptrs = p[F_NUM_PTRS];
	r->last = (p[F_FLAGS] & GFS2_EAFLAG_LAST) != 0;
	return is_valid_record(r, bsize) && has_distinct_blocks(block, r) ? 1 :
									    -1;
}

bool
ea_is(const uint8_t *block, const struct ea_rec *r, const struct ea_name *n)
{
	return r->type == n->type && r->name_len == n->len &&
	    memcmp(block + ea_name_off(r), n->s, n->len) == 0;
}

/* The size of a new record, and its number of pointers (ea_block.2). */
static uint32_t
measure_record(uint32_t bsize, const struct ea_item *it, unsigned *nptrs)
{
	uint64_t n = HEADER + it->name.len + it->size;

	*nptrs = 0;
	if (n <= block_capacity(bsize))
		return align_size((unsigned)n);
	*nptrs = (unsigned)((it->size + block_capacity(bsize) - 1) /
	    block_capacity(bsize));
	return HEADER + align_size((unsigned)it->name.len) + *nptrs * 8;
}

int
ea_value_blocks(uint32_t bsize, const struct ea_item *it)
{
	unsigned nptrs;

	if (it->name.len > GFS2_EA_MAX_NAME_LEN ||
	    it->size > GFS2_EA_MAX_DATA_LEN ||
	    measure_record(bsize, it, &nptrs) > block_capacity(bsize) ||
	    nptrs > UINT8_MAX)
		return -1;
	return (int)nptrs;
}

static void
put_header(uint8_t *p, uint32_t rec_len, bool last)
{
	memset(p, 0, HEADER);
	od_put32(p, rec_len);
	p[F_FLAGS] = last ? GFS2_EAFLAG_LAST : 0;
}

void
ea_clear(uint8_t *block, uint32_t bsize)
{
	put_header(block + OD_META_SIZE, block_capacity(bsize), true);
}

/* Splits off the free space after a record's contents. */
static void
split_record(uint8_t *block, struct ea_rec *r)
{
	uint32_t keep = used_bytes(r);
	uint8_t *p = block + r->off;

	od_put32(p, keep);
	p[F_FLAGS] &= (uint8_t)~GFS2_EAFLAG_LAST;
	r->off += keep;
	r->rec_len -= keep;
}

bool
ea_put(uint8_t *block, uint32_t bsize, const struct ea_item *it,
    struct ea_rec *r)
{
	unsigned nptrs;
	uint32_t want = measure_record(bsize, it, &nptrs);
	uint8_t *p;

	memset(r, 0, sizeof(*r));
	for (;;) {
		if (ea_next(block, bsize, r) != 1)
			return false;
		if (r->type != GFS2_EATYPE_UNUSED &&
		    r->rec_len - used_bytes(r) >= want) {
			split_record(block, r);
			break;
		}
		if (r->type == GFS2_EATYPE_UNUSED && r->num_ptrs == 0 &&
		    r->rec_len >= want)
			break;
	}
	p = block + r->off;
	memset(p, 0, r->rec_len);
	put_header(p, r->rec_len, r->last);
	od_put32(p + F_DATA_LEN, (uint32_t)it->size);
	r->data_len = (uint32_t)it->size;
	r->name_len = p[F_NAME_LEN] = (uint8_t)it->name.len;
	r->type = p[F_TYPE] = (uint8_t)it->name.type;
	r->num_ptrs = p[F_NUM_PTRS] = (uint8_t)nptrs;
	memcpy(block + ea_name_off(r), it->name.s, it->name.len);
	if (nptrs == 0 && it->size > 0)
		memcpy(block + ea_value_off(r), it->value, it->size);
	return true;
}

void
ea_drop(uint8_t *block, uint32_t bsize, unsigned off)
{
	struct ea_rec r, prev;
	uint8_t *p;

	memset(&r, 0, sizeof(r));
	do {
		prev = r;
		if (ea_next(block, bsize, &r) != 1)
			return;
	} while (r.off != off);
	if (prev.off == 0 || r.num_ptrs > 0) {
		block[off + F_TYPE] = GFS2_EATYPE_UNUSED; /* ea_block.2 */
		return;
	}
	p = block + prev.off;
	od_put32(p, prev.rec_len + r.rec_len);
	if (r.last)
		p[F_FLAGS] |= GFS2_EAFLAG_LAST;
}

void
ea_set_num_ptrs(uint8_t *block, unsigned off, unsigned num_ptrs)
{
	block[off + F_TYPE] = GFS2_EATYPE_UNUSED;
	block[off + F_NUM_PTRS] = (uint8_t)num_ptrs;
}
