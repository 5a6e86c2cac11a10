/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Operations of the model: preallocation, holes, journaled data and O_TMPFILE.
 */

#include <errno.h>
#include <linux/falloc.h>
#include <linux/fs.h>

#include "libgfs/common/fs.h"
#include "volume.h"

/* After ENOSPC each byte is zero or unchanged. */
static void
zeroed_in_part(struct model *m, struct mnode *n, struct ginode *ip)
{
	uint8_t *buf = malloc(n->size + 1);
	size_t got;
	int error;

	ATF_REQUIRE(buf != NULL);
	error = gfs_read(ip, buf, n->size + 1, 0, &got);
	model_expect(m, "read", "", 0, error);
	ATF_REQUIRE(error != 0 || n->size == got);
	for (size_t i = 0; i < got; i++)
		ATF_REQUIRE(buf[i] == 0 || buf[i] == n->data[i]);
	if (got > 0)
		memcpy(n->data, buf, got);
	free(buf);
}

void
model_op_fallocate(struct model *m, struct gfs *fs, struct rnd *r)
{
	static const int modes[] = { 0, FALLOC_FL_KEEP_SIZE,
		FALLOC_FL_ZERO_RANGE,
		FALLOC_FL_ZERO_RANGE | FALLOC_FL_KEEP_SIZE,
		FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
		FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE };
	int mode = modes[rnd_below(r, NITEMS(modes))], error;
	size_t off, len, end;
	struct mnode *n;
	struct ginode *ip;

	if (m->nfiles == 0)
		return;
	n = m->files[rnd_below(r, m->nfiles)];
	off = rnd_below(r,
	    (uint32_t)(rnd_below(r, 3) == 0 ? m->maxfile : n->size + 1));
	len = 1 + rnd_below(r, rnd_below(r, 2) == 0 ? 700 : 60000);
	/* Whole blocks now and then. */
	if (rnd_below(r, 3) == 0) {
		off &= ~(size_t)4095;
		len = (len + 4095) & ~(size_t)4095;
	}
	ip = model_walk(m, fs, n);
	if (ip == NULL)
		return;
	error = gfs_fallocate(ip, mode, off, len);
	model_expect(m, "fallocate", "", 0, error);
	n->safe = false;
	if (error == ENOSPC)
		zeroed_in_part(m, n, ip);
	gfs_iput(ip);
	if (error != 0)
		return;
	end = off + len;
	if ((mode & ~FALLOC_FL_KEEP_SIZE) != 0 && off < n->size)
		memset(n->data + off, 0, MIN(end, n->size) - off);
	if ((mode & FALLOC_FL_KEEP_SIZE) == 0 && end > n->size)
		model_resize(n, end);
}

/* A crash must not change the file from now on. */
void
model_op_datasync(struct model *m, struct gfs *fs, struct rnd *r)
{
	struct mnode *n;
	struct ginode *ip;

	if (m->nfiles == 0)
		return;
	n = m->files[rnd_below(r, m->nfiles)];
	ip = model_walk(m, fs, n);
	if (ip == NULL)
		return;
	if (gfs_fsync(ip, true) == 0)
		n->safe = true;
	gfs_iput(ip);
}

/* Direct I/O below the size.  O_DSYNC keeps a safe file safe. */
void
model_op_direct(struct model *m, struct gfs *fs, struct rnd *r)
{
	static _Alignas(DEV_ALIGN) uint8_t buf[16 * 512];
	struct gfs_write w = { .buf = buf, .direct = true, .data_only = true };
	struct mnode *n =
	    m->nfiles > 0 ? m->files[rnd_below(r, m->nfiles)] : NULL;
	struct ginode *ip;
	size_t got;
	int error;

	if (n == NULL || n->size < 512 || (ip = model_walk(m, fs, n)) == NULL)
		return;
	dev_set_traits(fs->dev, 512, rnd_below(r, 2) == 0);
	w.off = rnd_below(r, (uint32_t)n->size / 512) * UINT64_C(512);
	w.len = MIN(sizeof(buf), (size_t)(n->size - w.off) / 512 * 512);
	w.sync = rnd_below(r, 2) == 0;
	if (gfs_read_direct(ip, buf, w.len, w.off, &got) == 0)
		ATF_REQUIRE(
		    got == w.len && memcmp(buf, n->data + w.off, got) == 0);
	memset(buf, 1 + (int)rnd_below(r, MODEL_STALE - 1), w.len);
	error = gfs_write_as(ip, &w);
	gfs_iput(ip);
	model_expect(m, "direct write", "", 0, error);
	memcpy(n->data + w.off, buf, w.put);
	n->safe = n->safe && w.sync && error == 0;
}

/* chattr +j or -j changes no byte, even with a crash. */
void
model_op_journal(struct model *m, struct gfs *fs, struct rnd *r)
{
	uint32_t want = rnd_below(r, 2) == 0 ? FS_JOURNAL_DATA_FL : 0, have;
	struct ginode *ip;

	if (m->nfiles == 0)
		return;
	ip = model_walk(m, fs, m->files[rnd_below(r, m->nfiles)]);
	if (ip == NULL)
		return;
	model_expect(m, "chattr", "", 0, gfs_setflags(ip, want));
	if (!m->dead && gfs_getflags(ip, &have) == 0)
		ATF_REQUIRE_EQ(want, have);
	gfs_iput(ip);
}

void
model_verify_holes(struct mnode *n, struct ginode *ip)
{
	uint64_t at = 0, next = 0;
	int error;

	for (;;) {
		error = gfs_seek(ip, at, true, &next);
		ATF_REQUIRE(error == 0 || error == ENXIO);
		if (error != 0)
			next = n->size;
		for (; at < next; at++)
			ATF_REQUIRE_EQ(0, n->data[at]);
		if (error != 0)
			break;
		ATF_REQUIRE(at < n->size);
		ATF_REQUIRE_EQ(0, gfs_seek(ip, at, false, &next));
		ATF_REQUIRE(next > at && next <= n->size);
		at = next;
	}
}

/* Creates and writes an unnamed file, then links or discards it. */
void
model_op_nameless(struct model *m, struct gfs *fs, struct rnd *r)
{
	struct mnode *dir = m->dirs[rnd_below(r, m->ndirs)], *n;
	struct gfs_cred cred = { 7, 8 };
	struct ginode *dip, *ip;
	bool named = rnd_below(r, 3) > 0;
	uint8_t buf[6000];
	char name[256];
	size_t put = 0;
	int error;

	model_name(m, r, name);
	dip = model_walk(m, fs, dir);
	if (dip == NULL)
		return;
	error = gfs_tmpfile(dip, S_IFREG | 0600, &cred, &ip);
	model_expect(m, "tmpfile", "", 0, error);
	if (error != 0) {
		gfs_iput(dip);
		return;
	}
	memset(buf, 1 + (int)rnd_below(r, 200), sizeof(buf));
	error = gfs_write(ip, buf, rnd_below(r, sizeof(buf)), 0, false, &put);
	model_expect(m, "write", "", 0, error);
	if (named) {
		error = gfs_link(ip, dip, name);
		model_expect(m, "link", name,
		    model_find(dir, name) != NULL ? EEXIST : 0, error);
	}
	if (named && error == 0) {
		model_add_file(m, dir, name, ip);
		n = model_find(dir, name)->node;
		model_resize(n, put);
		if (put > 0)
			memcpy(n->data, buf, put);
	}
	gfs_closed(ip);
	gfs_iput(ip);
	gfs_iput(dip);
}
