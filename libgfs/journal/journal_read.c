/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Reads the blocks of a journal.  A bad sector does not fail the read: its
 * block gets a mark in the buffer, and the caller decides whether it needs the
 * block (R12 and R13 of recovery.c).  No user can write that mark into a
 * journal, because journaled data never begins with the magic number.
 */

#include <errno.h>

#include "jindex.h"
#include "recovery_int.h"

#define UNREADABLE_TYPE UINT32_MAX

enum {
	PARTS =
	    16 /* of a failed read; a bad sector may cost seconds each time */
};

bool
is_medium_error(int error)
{
	return error == ENODATA || error == EILSEQ;
}

bool
journal_is_unreadable(const uint8_t *p)
{
	return meta_check(p, UNREADABLE_TYPE) == OD_OK;
}

void
journal_submit_reads(struct gfs *fs, const struct journal *j, uint32_t first,
    uint32_t n, uint8_t *buf, struct iobatch *batch)
{
	uint32_t i, k;
	uint64_t at;

	for (i = 0; i < n; i += k) {
		at = jindex_map(j, first + i);
		for (k = 1; i + k < n && k << fs->bshift < REQUEST_BYTES; k++)
			if (jindex_map(j, first + i + k) != at + k)
				break;
		dev_submit(fs->dev, IO_READ, at << fs->bshift,
		    buf + ((size_t)i << fs->bshift), (size_t)k << fs->bshift,
		    batch);
	}
}

int
journal_read(struct gfs *fs, const struct journal *j, uint32_t first,
    uint32_t n, uint8_t *buf)
{
	uint32_t part = (n + PARTS - 1) / PARTS;
	struct iobatch batch;
	int error;

	iobatch_init(&batch);
	journal_submit_reads(fs, j, first, n, buf, &batch);
	error = env_io_wait(fs->env, &batch);
	if (!is_medium_error(error))
		return error;
	if (n == 1) {
		od_put32(buf, GFS2_MAGIC);
		od_put32(buf + 4, UNREADABLE_TYPE);
		return 0;
	}
	error = 0;
	for (uint32_t i = 0; i < n && error == 0; i += part)
		error = journal_read(fs, j, first + i, MIN(part, n - i),
		    buf + ((size_t)i << fs->bshift));
	return error;
}

static void
report_homes(const struct journal_file *f, const struct log_desc *d,
    const uint8_t *desc)
{
	size_t size = d->type == GFS2_LOG_DESC_JDATA ? 16 : 8;

	for (uint32_t i = 0; d->type != GFS2_LOG_DESC_REVOKE && i < d->items;
	     i++) {
		uint64_t home = od_get64(desc + OD_LD_SIZE + i * size);

		f->lost(f->arg, home);
		f->drop_leftover(f->arg, home);
	}
}

int
journal_follow_chain(struct gfs *fs, const struct journal *j, uint32_t header,
    const struct journal_file *f, uint32_t *distance)
{
	uint32_t n = jindex_blocks(j);
	uint8_t *p = dev_alloc(fs->bsize);
	struct log_desc d;
	int error = p == NULL ? ENOMEM : 0;

	*distance = 0;
	for (uint64_t i = 1; i < n && error == 0; i += d.length) {
		error = journal_read(fs, j, (uint32_t)((header + i) % n), 1, p);
		if (error == 0 && journal_is_unreadable(p))
			*distance = (uint32_t)i;
		if (error != 0 || ld_decode(&d, p, fs->bsize) != OD_OK)
			break;
		if (f != NULL)
			report_homes(f, &d, p);
	}
	dev_free(p);
	return error;
}
