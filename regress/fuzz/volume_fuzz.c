/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The checker of fsck.gfs (libgfs/check/), on a small volume with the tree of
 * sample.h and a dirty journal.
 *
 * Input: u8 options, then changes of 8 bytes: u8 op, u16 block, u16 offset, u8
 * and u16 argument.  A block is an index among the volume's metadata.  op % 8:
 *
 *	0	set a byte
 *	1	flip a bit
 *	2	store the address of another block of the index
 *	3	store a small 32-bit number
 *	4	fill the rest of the block with a byte
 *	5	overwrite the block with another
 *	6	copy a record's 16 bytes from the same place of another block
 *	7	store a 64-bit power of two
 *
 * Unless the checker refuses the device, its plan must be sound.
 */

#include <sys/mman.h>

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/buf.h"
#include "fuzz.h"
#include "libgfs/check/check.h"
#include "libgfs/common/fs.h"
#include "libgfs/tools/mkfs.h"
#include "regress/rig/gfs/sample.h"

enum {
	BSHIFT = 10,
	BSIZE = 1 << BSHIFT,
	BYTES = 24 << 20,
	INDEX_MAX = 512,
	CHANGES_MAX = 64
};

static int image = -1;
static uint64_t blocks[INDEX_MAX];
static unsigned nblocks;

static void
format(struct env *env, int fd)
{
	struct mkfs m = { .sb = { 1802, GFS2_FORMAT_MULTI, BSIZE, BSHIFT,
			      .lockproto = "lock_nolock" },
		.blocks = BYTES / BSIZE,
		.journals = 1,
		.journal_bytes = 8 << 20,
		.quota_bytes = (uint64_t)4 * BSIZE,
		.group_bytes = 8 << 20 };
	uint8_t sb[BSIZE] = { 0 };
	struct dev *dev;

	ASSERT(dev_open(env, NULL, fd, false, &dev) == 0);
	ASSERT(mkfs_plan(&m) == 0 && mkfs_write(&m, env, dev) == 0);
	sb_encode(&m.sb, sb);
	ASSERT(dev_write(dev, OD_SB_OFFSET, sb, BSIZE) == 0);
	dev_close(dev);
	free(m.groups);
}

/* Of the journal, only a few indirect blocks and what the log has written. */
static void
keep(int from)
{
	unsigned seen[GFS2_METATYPE_QC + 1] = { 0 };
	uint8_t b[BSIZE];
	struct meta m;

	for (off_t off = 0; off < BYTES; off += BSIZE) {
		ASSERT(pread(from, b, BSIZE, off) == BSIZE &&
		    pwrite(image, b, BSIZE, off) == BSIZE);
		meta_decode(&m, b);
		if (m.magic != GFS2_MAGIC || m.type >= NITEMS(seen) ||
		    nblocks == INDEX_MAX ||
		    (off < 8 << 20 &&
			(m.type == GFS2_METATYPE_LH || seen[m.type]++ >= 3)))
			continue;
		blocks[nblocks++] = (uint64_t)off / BSIZE;
	}
}

static void
make_volume(struct env *env)
{
	static struct sample sample;
	struct gfs_mount m = { .fd = memfd_create("mounted", MFD_CLOEXEC),
		.lm = &lm_none,
		.quota = GFS_QUOTA_ACCOUNT };
	struct ginode *root;
	struct gfs *fs;
	char why[256];

	image = memfd_create("image", MFD_CLOEXEC);
	ASSERT(image != -1 && m.fd != -1 && ftruncate(m.fd, BYTES) == 0);
	format(env, m.fd);
	ASSERT(gfs_mount(env, &m, &fs, why, sizeof(why)) == 0);
	sample_make(&sample, fs, BSIZE, 64, 7);
	ASSERT(gfs_unmount(fs) == 0);
	ASSERT(gfs_mount(env, &m, &fs, why, sizeof(why)) == 0);
	root = gfs_root(fs);
	ASSERT(gfs_unlink(root, "symlink") == 0 && gfs_fsync(root, false) == 0);
	keep(m.fd);
	gfs_iput(root);
	ASSERT(gfs_unmount(fs) == 0);
	close(m.fd);
}

static void
change(struct dev *dev, struct rbuf *in)
{
	uint8_t op = rbuf_u8(in), b[BSIZE], from[BSIZE];
	uint64_t at = blocks[rbuf_u16(in) % nblocks] * BSIZE, other;
	unsigned off = rbuf_u16(in) % BSIZE, byte = rbuf_u8(in),
		 arg = rbuf_u16(in);

	other = blocks[arg % nblocks];
	ASSERT(dev_read(dev, at, b, BSIZE) == 0 &&
	    dev_read(dev, other * BSIZE, from, BSIZE) == 0);
	switch (op % 8) {
	case 0:
		b[off] = (uint8_t)byte;
		break;
	case 1:
		b[off] ^= 1 << byte % 8;
		break;
	case 2:
		od_put64(b + (off & ~7u),
		    other + (byte > 200 ? byte - 200 : 0));
		break;
	case 3:
		od_put32(b + (off & ~3u), byte);
		break;
	case 4:
		memset(b + off, (int)byte, BSIZE - off);
		break;
	case 5:
		memcpy(b, from, BSIZE);
		break;
	case 6:
		off = MIN(off & ~7u, BSIZE - 16u);
		memcpy(b + off, from + off, 16);
		break;
	default:
		od_put64(b + (off & ~7u), (uint64_t)1 << byte % 64);
	}
	ASSERT(dev_write(dev, at, b, BSIZE) == 0);
}

static void
check_line(void *arg, const char *line)
{
	if (getenv("VERBOSE") != NULL)
		fprintf(stderr, "%s\n", line);
	for (; *line != '\0'; line++)
		ASSERT(*line >= ' ' && *line <= '~');
}

static void
run(void *arg)
{
	struct rbuf *in = arg;
	uint8_t how = rbuf_u8(in);
	const struct check_opts opts = { .table = "",
		.salvage = (how & 1) != 0,
		.quota = (how & 2) != 0,
		.line = check_line };
	struct check_result res;
	struct dev *dev, *damaged;
	int error;

	if (image == -1)
		make_volume(env_self());
	ASSERT(dev_open(env_self(), NULL, image, true, &dev) == 0);
	ASSERT(dev_overlay(dev, BYTES, &damaged) == 0);
	for (unsigned n = 0; rbuf_left(in) >= 8 && n < CHANGES_MAX; n++)
		change(damaged, in);
	error = check_volume(env_self(), damaged, &opts, &res);
	ASSERT(error == 0 ?
		res.sound :
		error == EINVAL || error == ENXIO || error == ENOSPC);
	dev_close(res.plan);
	dev_close(damaged);
	dev_close(dev);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct env *env = env_sim_new();
	struct rbuf in;

	rbuf_init(&in, data, len);
	ASSERT(env != NULL && env_spawn(env, run, &in, "fuzz") != NULL);
	env_sim_run(env, NULL);
	ASSERT(env_fibers(env) == 0);
	env_free(env);
	return 0;
}
