/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * An overlay shows its writes, lists them, and never changes the device below.
 * A mount that replays in memory shows what was synced; on a shared volume it
 * lets a writer in, and returns nothing that it reads after that writer came.
 */

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/journal/log.h"
#include "libgfs/volume/in_memory.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/sh.h"

enum {
	SECTOR = 512,
	SECTORS = 256,
	BYTES = SECTOR * SECTORS,
	RUN_MAX = 20 * SECTOR
};

static uint8_t model[BYTES];
static bool changed[SECTORS];

static int
forbid_writes(void *arg, enum io_op op, uint64_t off, const void *data,
    size_t len)
{
	ATF_REQUIRE_EQ(IO_READ, op);
	return 0;
}

static void
check_list(struct dev *d)
{
	bool listed[SECTORS] = { false };
	uint64_t off;
	size_t len;

	for (off = 0; dev_next_change(d, &off, &len, RUN_MAX); off += len) {
		ATF_REQUIRE(len > 0 && len <= RUN_MAX);
		ATF_REQUIRE(len == RUN_MAX || off + len == BYTES ||
		    !changed[(off + len) / SECTOR]);
		memset(listed + off / SECTOR, true, len / SECTOR);
	}
	ATF_REQUIRE(memcmp(listed, changed, sizeof(listed)) == 0);
}

static void
random_request(struct dev *d, struct rnd *r, uint8_t *buf)
{
	size_t first = rnd_below(r, SECTORS), n = 1 + rnd_below(r, 24);
	unsigned kind = rnd_below(r, 16);
	struct iobatch b;

	n = MIN(n, SECTORS - first);
	for (size_t i = 0; i < n * SECTOR; i++)
		buf[i] = kind == 0 ? 0 : (uint8_t)rnd_u32(r);
	if (kind > 1) {
		ATF_REQUIRE_EQ(0, dev_read(d, first * SECTOR, buf, n * SECTOR));
		ATF_REQUIRE(
		    memcmp(buf, model + first * SECTOR, n * SECTOR) == 0);
		return;
	}
	iobatch_init(&b);
	dev_submit(d, kind == 0 ? IO_ZERO : IO_WRITE, first * SECTOR,
	    kind == 0 ? NULL : buf, n * SECTOR, &b);
	ATF_REQUIRE_EQ(0, env_io_wait(vol_env(), &b));
	ATF_REQUIRE_EQ(0, dev_flush(d));
	memcpy(model + first * SECTOR, buf, n * SECTOR);
	memset(changed + first, true, n);
	check_list(d);
}

static void
sectors_main(void *arg)
{
	struct rnd r = { vol_seed(1) };
	uint8_t *buf = dev_alloc(BYTES);
	struct dev *below, *d, *top;
	int fd = open("disk", O_RDWR | O_CREAT, 0600);

	for (size_t i = 0; i < BYTES; i++)
		model[i] = (uint8_t)rnd_u32(&r);
	ATF_REQUIRE(fd != -1 && write(fd, model, BYTES) == BYTES);
	env_sim_latency(vol_env(), 100, 1);
	ATF_REQUIRE_EQ(0, dev_open(vol_env(), NULL, fd, false, &below));
	dev_set_hook(below, forbid_writes, NULL);
	/* Most pages go to the scratch file. */
	ATF_REQUIRE(setenv("TMPDIR", ".", 1) == 0);
	ATF_REQUIRE_EQ(0, dev_overlay(below, 4UL * DEV_ALIGN, &d));
	dev_close(below);
	for (unsigned i = 0; i < 600; i++)
		random_request(d, &r, buf);
	ATF_REQUIRE_EQ(EIO, dev_write(d, BYTES, buf, SECTOR));

	ATF_REQUIRE(setenv("TMPDIR", "missing", 1) == 0);
	ATF_REQUIRE_EQ(0, dev_overlay(d, DEV_ALIGN, &top));
	ATF_REQUIRE_EQ(0, dev_read(top, 0, buf, BYTES));
	ATF_REQUIRE(memcmp(buf, model, BYTES) == 0);
	ATF_REQUIRE_EQ(0, dev_write(top, 0, buf, SECTOR));
	ATF_REQUIRE_EQ(ENOSPC, dev_write(top, DEV_ALIGN, buf, SECTOR));
	dev_close(d);
	dev_close(top);
	dev_free(buf);
	close(fd);
}

ATF_TC_WITHOUT_HEAD(sectors);
ATF_TC_BODY(sectors, tc)
{
	vol_run(sectors_main, NULL);
}

static struct simlm_opts reader_opts;
static char why[512];

static int
mount_reader(const struct lm_ops *lm, struct gfs **fs)
{
	const struct gfs_mount gm = { .device = PAIR_IMG,
		.fd = -1,
		.lm = lm,
		.lm_opts = &reader_opts };

	reader_opts =
	    (struct simlm_opts){ pair.lm, MAX(reader_opts.node, 2U) + 1 };
	return mount_in_memory(vol_env(), &gm, fs, why, sizeof(why));
}

/* Each journal has a file that is nowhere else.  No member is left. */
static void
crash_both(void)
{
	struct ginode *dir[2];

	for (unsigned i = 0; i < 2; i++)
		ATF_REQUIRE_EQ(0,
		    gfs_create(pair.root[i], i == 0 ? "a" : "b", S_IFDIR | 0700,
			0, 0, NULL, NULL, true, &dir[i]));
	for (unsigned i = 0; i < 2; i++) {
		gfs_iput(pair_file(dir[i], "f", PAIR_MAX, (uint8_t)(i + 1)));
		gfs_iput(dir[i]);
	}
	for (unsigned i = 0; i < 2; i++)
		ATF_REQUIRE_EQ(0, log_flush(pair.fs[i], LHF_NORMAL));
	pair_kill(0);
	pair_kill(1);
	pair_bury(0);
	pair_bury(1);
}

static struct ginode *
find_file(struct gfs *fs, const char *dirname)
{
	struct ginode *dir = pair_find(fs->root, dirname);
	struct ginode *ip = pair_find(dir, "f");

	gfs_iput(dir);
	return ip;
}

static void
expect_both(struct gfs *fs)
{
	for (unsigned i = 0; i < 2; i++) {
		struct ginode *ip = find_file(fs, i == 0 ? "a" : "b");

		pair_expect(ip, PAIR_MAX, (uint8_t)(i + 1));
		ATF_REQUIRE_EQ(EROFS, pair_write(ip, 1, 0));
		gfs_iput(ip);
	}
}

static void
snapshot_body(void)
{
	struct gfs *fs, *second;

	crash_both();
	vol_copy(PAIR_IMG, "before.img");
	ATF_REQUIRE_EQ_MSG(0, mount_reader(&lm_none, &fs), "%s", why);
	expect_both(fs);
	vol_unmount(fs);
	ATF_REQUIRE_EQ_MSG(0, mount_reader(&lm_sim, &fs), "%s", why);
	ATF_REQUIRE_EQ_MSG(0, mount_reader(&lm_sim, &second), "%s", why);
	ATF_REQUIRE(!mount_is_shared(fs));
	expect_both(fs);
	expect_both(second);
	vol_unmount(second);
	vol_unmount(fs);
	sh("cmp %s before.img", PAIR_IMG);
	vol_unmount(vol_mount(PAIR_IMG));
}
PAIR_CASE(snapshot)

static void
writer_comes_body(void)
{
	struct ginode *ip;
	struct gfs *fs;
	const char *cause;
	char byte;
	size_t got;

	crash_both();
	ATF_REQUIRE_EQ_MSG(0, mount_reader(&lm_sim, &fs), "%s", why);
	ip = find_file(fs, "a");
	simlm_free(pair.lm);
	pair_up();
	ATF_REQUIRE_EQ(EIO, gfs_read(ip, &byte, 1, 0, &got));
	ATF_REQUIRE(gfs_withdrawn(fs, &cause));
	ATF_REQUIRE_MATCH("another mount has written", cause);
	gfs_iput(ip);
	(void)gfs_unmount(fs);
}
PAIR_CASE(writer_comes)

/* Among writers the journals are dirty too, but the mount must use locks. */
static void
among_writers_body(void)
{
	struct ginode *ip = pair_file(pair.root[0], "f", 100, 1), *seen;
	struct gfs *fs, *late;

	ATF_REQUIRE_EQ_MSG(0, mount_reader(&lm_sim, &fs), "%s", why);
	ATF_REQUIRE(mount_is_shared(fs));
	seen = pair_find(fs->root, "f");
	pair_expect(seen, 100, 1);
	ATF_REQUIRE_EQ(0, pair_write(ip, 200, 2));
	pair_expect(seen, 200, 2);
	gfs_iput(seen);
	gfs_iput(ip);

	/* A member that only reads is no proof that nobody will write. */
	crash_both();
	ATF_REQUIRE_EQ(EROFS, mount_reader(&lm_sim, &late));
	ATF_REQUIRE_MATCH("dirty and the mount is read-only", why);
	vol_unmount(fs);
	vol_unmount(vol_mount(PAIR_IMG));
}
PAIR_CASE(among_writers)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, sectors);
	ATF_TP_ADD_TC(tp, snapshot);
	ATF_TP_ADD_TC(tp, writer_comes);
	ATF_TP_ADD_TC(tp, among_writers);
	return atf_no_error();
}
