/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests operations on a failing disk.  Whichever read fails, the operation is
 * atomic, even if the mount withdraws, and fsck.gfs2 finds no error.  No call
 * reports data as durable that is not.
 */

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/inode/ops.h"
#include "regress/rig/gfs/volume.h"

#define BASE "base.img"
#define IMG  "vol.img"
#define SIZE 21000u

static uint8_t buf[64 * 1024];

/* The injected faults. */
static struct {
	unsigned countdown; /* the n-th read from now on fails; 0: none */
	bool failed;
	bool no_writes;
	bool no_runs; /* multi-block reads fail */
	unsigned no_flushes;
} disk;

static int
hook(void *arg, enum io_op op, uint64_t off, const void *data, size_t len)
{
	if (op == IO_READ && disk.countdown > 0 && --disk.countdown == 0) {
		disk.failed = true;
		return EIO;
	}
	if (op == IO_READ && disk.no_runs && len > 4096) {
		/* A real disk retries for a while. */
		env_sleep(vol_env(), 50000);
		disk.failed = true;
		return EIO;
	}
	if (op == IO_FLUSH && disk.no_flushes > 0) {
		disk.no_flushes--;
		env_sleep(vol_env(), 50000);
		return EIO;
	}
	return (op == IO_WRITE || op == IO_WRITE_FUA) && disk.no_writes ? EIO :
									  0;
}

static struct ginode *
lookup(struct gfs *fs, const char *name)
{
	struct ginode *root = gfs_root(fs), *ip;

	ATF_REQUIRE_EQ(0, gfs_lookup(root, name, &ip));
	gfs_iput(root);
	return ip;
}

static struct ginode *
make(struct ginode *dir, const char *name, uint32_t mode, size_t size)
{
	struct ginode *ip;
	size_t put = 0;

	ATF_REQUIRE_EQ(0,
	    gfs_create(dir, name, mode, 0, 0, NULL, NULL, true, &ip));
	if (size > 0)
		ATF_REQUIRE_EQ(0, gfs_write(ip, buf, size, 0, false, &put));
	ATF_REQUIRE_EQ(size, put);
	return ip;
}

/*
 * Creates a file f that ends inside a block, and a directory d with a full
 * leaf.
 */
static void
make_base(void *arg)
{
	struct gfs *fs = vol_mount(BASE);
	struct ginode *root = gfs_root(fs), *dir;
	char name[200];

	memset(buf, 'a', sizeof(buf));
	gfs_iput(make(root, "f", S_IFREG | 0600, SIZE));
	gfs_iput(make(root, "small", S_IFREG | 0600, 100));
	gfs_iput(make(root, "empty", S_IFDIR | 0700, 0));
	dir = make(root, "d", S_IFDIR | 0700, 0);
	for (unsigned i = 0; i < 20; i++) {
		snprintf(name, sizeof(name), "%0150u", i);
		gfs_iput(make(dir, name, S_IFREG | 0600, 0));
	}
	gfs_iput(dir);
	gfs_iput(root);
	vol_unmount(fs);
}

/* Looked up before the fault is armed. */
static struct {
	struct ginode *root, *f, *small, *d;
} t;

static int
write_f(size_t len, uint64_t off)
{
	size_t put;

	memset(buf, 'b', len);
	return gfs_write(t.f, buf, len, off, false, &put);
}

static int
resize_f(off_t size)
{
	struct stat st = { .st_size = size };

	return gfs_setattr(t.f, &st, GFS_SET_SIZE);
}

static int
op_inside(void)
{
	return write_f(9000, 1000);
}

static int
op_append(void)
{
	return write_f(10000, SIZE);
}

/* The metadata tree grows, and the old last block is padded with zeroes. */
static int
op_beyond(void)
{
	return write_f(1, 3 << 20);
}

static int
op_shrink(void)
{
	return resize_f(5000);
}

static int
op_grow(void)
{
	return resize_f(5000000);
}

/* The leaf splits. */
static int
op_create(void)
{
	struct ginode *ip;
	char name[250];
	int error;

	memset(name, 'n', sizeof(name));
	name[sizeof(name) - 1] = '\0';
	error =
	    gfs_create(t.d, name, S_IFREG | 0600, 0, 0, NULL, NULL, true, &ip);
	if (error == 0)
		gfs_iput(ip);
	return error;
}

static int
op_link(void)
{
	return gfs_link(t.f, t.d, "link");
}

static int
op_rename(void)
{
	return gfs_rename(t.root, "empty", t.d, "moved", 0);
}

static int
op_replace(void)
{
	return gfs_rename(t.root, "small", t.root, "f", 0);
}

static int
op_unlink(void)
{
	return gfs_unlink(t.root, "f");
}

/* A hash of names, links, and the contents of f if it exists. */
static uint64_t
digest(struct gfs *fs)
{
	struct ginode *root = gfs_root(fs), *ip;
	uint64_t d = tree_digest(fs);
	struct stat st;
	size_t got;

	if (gfs_lookup(root, "f", &ip) == 0) {
		ATF_REQUIRE_EQ(0, gfs_getattr(ip, &st));
		ATF_REQUIRE_EQ(0, gfs_read(ip, buf, sizeof(buf), 0, &got));
		d = d * 31 + (uint64_t)st.st_size;
		d = d * 31 + (uint64_t)st.st_blocks;
		for (size_t i = 0; i < got; i++)
			d = d * 31 + buf[i];
		gfs_iput(ip);
	}
	gfs_iput(root);
	return d;
}

struct run {
	int (*op)(void);
	unsigned nth; /* read that fails */
	int error;
	bool withdrawn;
	uint64_t digest;
};

static void
run_main(void *arg)
{
	struct run *r = arg;
	struct gfs *fs = vol_mount(IMG);

	t.root = gfs_root(fs);
	t.f = lookup(fs, "f");
	t.small = lookup(fs, "small");
	t.d = lookup(fs, "d");
	disk.countdown = r->nth;
	disk.failed = false;
	dev_set_hook(fs->dev, hook, NULL);
	r->error = r->op();
	gfs_iput(t.d);
	gfs_iput(t.small);
	gfs_iput(t.f);
	gfs_iput(t.root);
	disk.countdown = 0;
	r->withdrawn = gfs_withdrawn(fs, NULL);
	if (r->withdrawn) {
		(void)gfs_unmount(fs);
		fs = vol_mount(IMG);
	}
	r->digest = digest(fs);
	vol_unmount(fs);
}

static uint64_t
run(const char *name, struct run *r)
{
	vol_copy(BASE, IMG);
	vol_run(run_main, r);
	vol_fsck(IMG);
	printf("%s, read %u: %s%s\n", name, r->nth, strerror(r->error),
	    r->withdrawn ? ", withdrawn" : "");
	return r->digest;
}

static int
nothing(void)
{
	return 0;
}

static void
each_read(const char *name, int (*op)(void))
{
	struct run r = { .op = nothing };
	uint64_t before, after;

	if (access(BASE, F_OK) != 0) {
		vol_make(BASE, 24, 4096, 1);
		vol_run(make_base, NULL);
	}
	before = run("nothing", &r);
	r.op = op;
	after = run(name, &r);
	ATF_REQUIRE_EQ(0, r.error);
	ATF_REQUIRE(before != after);
	for (;;) {
		r.nth++;
		run(name, &r);
		if (!disk.failed)
			break;
		if (r.withdrawn)
			ATF_CHECK(r.digest == before || r.digest == after);
		else
			ATF_CHECK_EQ(r.error == 0 ? after : before, r.digest);
	}
	ATF_CHECK_MSG(r.nth > 1, "it reads nothing");
}

#define EACH_READ(name)                                                        \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		each_read(#name, op_##name);                                   \
	}

EACH_READ(inside)
EACH_READ(append)
EACH_READ(beyond)
EACH_READ(shrink)
EACH_READ(grow)
EACH_READ(create)
EACH_READ(link)
EACH_READ(rename)
EACH_READ(replace)
EACH_READ(unlink)

/* Mounts, creates a durable file, and installs the fault hook. */
static struct gfs *
mount_synced(struct ginode **dir, struct ginode **ip)
{
	struct gfs *fs;

	memset(&disk, 0, sizeof(disk));
	vol_make(IMG, 24, 4096, 1);
	fs = vol_mount(IMG);
	*dir = gfs_root(fs);
	*ip = make(*dir, "f", S_IFREG | 0600, SIZE);
	/* The file's first fsync has to flush all the same (F8 of file.c). */
	ATF_REQUIRE_EQ(0, gfs_sync(fs));
	dev_set_hook(fs->dev, hook, NULL);
	return fs;
}

static void
give_up(struct gfs *fs, struct ginode *dir, struct ginode *ip)
{
	ATF_CHECK(gfs_withdrawn(fs, NULL));
	gfs_iput(ip);
	gfs_iput(dir);
	(void)gfs_unmount(fs);
}

static void
flush_fails(void *arg)
{
	struct ginode *dir, *ip;
	struct gfs *fs = mount_synced(&dir, &ip);

	/* Another node's data may be in the device's cache as well. */
	disk.no_flushes = 1;
	ATF_CHECK_EQ(EIO, gfs_fsync(ip, true));
	/* The device works again, but its cached data may be lost. */
	ATF_CHECK_EQ(EIO, gfs_fsync(ip, true));
	give_up(fs, dir, ip);
}

ATF_TC_WITHOUT_HEAD(failed_flush_is_not_forgotten);
ATF_TC_BODY(failed_flush_is_not_forgotten, tc)
{
	vol_run(flush_fails, NULL);
}

struct flusher {
	struct ginode *ip;
	int error;
	bool done;
};

static void
flusher_main(void *arg)
{
	struct flusher *f = arg;

	f->error = gfs_fsync(f->ip, true);
	f->done = true;
}

static void
flushes_cross(void *arg)
{
	struct ginode *dir, *ip;
	struct gfs *fs = mount_synced(&dir, &ip);
	struct flusher f = { ip, 0, false };
	size_t put;

	disk.no_flushes = 1;
	ATF_REQUIRE(env_spawn(vol_env(), flusher_main, &f, "fsync") != NULL);
	env_sleep(vol_env(), 10000);
	/*
	 * The pending flush may lose this write, even if another one succeeds.
	 */
	ATF_CHECK_EQ(0, gfs_write(ip, buf, 5000, 0, false, &put));
	ATF_CHECK_EQ(EIO, gfs_fsync(ip, true));
	while (!f.done)
		env_sleep(vol_env(), 10000);
	ATF_CHECK_EQ(EIO, f.error);
	give_up(fs, dir, ip);
}

ATF_TC_WITHOUT_HEAD(flush_beside_a_failing_one);
ATF_TC_BODY(flush_beside_a_failing_one, tc)
{
	vol_run(flushes_cross, NULL);
}

static void
writes_fail(void *arg)
{
	struct ginode *dir, *ip;
	struct gfs *fs = mount_synced(&dir, &ip);

	gfs_iput(make(dir, "new", S_IFREG | 0600, 0));
	disk.no_writes = true;
	ATF_CHECK_EQ(EIO, gfs_fsync(dir, false));
	disk.no_writes = false;
	ATF_CHECK_EQ(EIO, gfs_fsync(dir, false));
	ATF_CHECK_EQ(EIO, gfs_fsync(ip, false));
	ATF_CHECK_EQ(EIO, gfs_sync(fs));
	give_up(fs, dir, ip);
}

ATF_TC_WITHOUT_HEAD(new_name_is_not_durable);
ATF_TC_BODY(new_name_is_not_durable, tc)
{
	vol_run(writes_fail, NULL);
}

static void
sync_file(void *arg)
{
	struct ginode *dir, *ip;
	struct gfs *fs = mount_synced(&dir, &ip);
	size_t put;

	/* As chattr +S on the kernel's gfs2 leaves it. */
	ip->diskflags |= GFS2_DIF_SYNC;
	ATF_CHECK_EQ(0, gfs_write(ip, buf, 5000, 0, false, &put));
	ATF_CHECK_EQ(5000u, put);
	disk.no_writes = true;
	ATF_CHECK_EQ(EIO, gfs_write(ip, buf, 5000, 0, false, &put));
	ATF_CHECK_EQ(0u, put);
	give_up(fs, dir, ip);
}

ATF_TC_WITHOUT_HEAD(synchronous_file);
ATF_TC_BODY(synchronous_file, tc)
{
	vol_run(sync_file, NULL);
}

/* Read-ahead of the third block fails, because its request has a bad block. */
static struct gfs *
mount_ahead(struct ginode **ip)
{
	struct ginode *dir;
	struct gfs *fs;
	size_t got;

	memset(buf, 'a', sizeof(buf));
	fs = mount_synced(&dir, ip);
	gfs_iput(*ip);
	gfs_iput(dir);
	vol_unmount(fs);
	fs = vol_mount(IMG);
	*ip = lookup(fs, "f");
	disk.no_runs = true;
	dev_set_hook(fs->dev, hook, NULL);
	ATF_REQUIRE_EQ(0, gfs_read(*ip, buf, 4096, 0, &got));
	ATF_REQUIRE_EQ(0, gfs_read(*ip, buf, 4096, 4096, &got));
	return fs;
}

static void
ahead_end(struct gfs *fs, struct ginode *ip)
{
	ATF_CHECK(disk.failed);
	ATF_CHECK(!gfs_withdrawn(fs, NULL));
	gfs_iput(ip);
	vol_unmount(fs);
}

static void
read_beside(void *arg)
{
	struct ginode *ip;
	struct gfs *fs = mount_ahead(&ip);
	size_t got;

	memset(buf, 0, 4096);
	ATF_CHECK_EQ(0, gfs_read(ip, buf, 4096, 8192, &got));
	ATF_CHECK_EQ(4096u, got);
	ATF_CHECK_EQ('a', buf[4095]);
	ahead_end(fs, ip);
}

ATF_TC_WITHOUT_HEAD(good_block_beside_a_bad_one);
ATF_TC_BODY(good_block_beside_a_bad_one, tc)
{
	vol_run(read_beside, NULL);
}

static void
write_beside(void *arg)
{
	struct ginode *ip;
	struct gfs *fs = mount_ahead(&ip);
	size_t n;

	memset(buf, 'b', 4096);
	ATF_CHECK_EQ(0, gfs_write(ip, buf, 4096, 8192, false, &n));
	ATF_CHECK_EQ(0, gfs_fsync(ip, false));
	gfs_iput(ip);
	vol_unmount(fs);
	fs = vol_mount(IMG);
	ip = lookup(fs, "f");
	memset(buf, 0, 4096);
	ATF_CHECK_EQ(0, gfs_read(ip, buf, 4096, 8192, &n));
	ATF_CHECK_EQ('b', buf[0]);
	ahead_end(fs, ip);
}

ATF_TC_WITHOUT_HEAD(written_while_read_ahead_fails);
ATF_TC_BODY(written_while_read_ahead_fails, tc)
{
	vol_run(write_beside, NULL);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, good_block_beside_a_bad_one);
	ATF_TP_ADD_TC(tp, written_while_read_ahead_fails);
	ATF_TP_ADD_TC(tp, failed_flush_is_not_forgotten);
	ATF_TP_ADD_TC(tp, flush_beside_a_failing_one);
	ATF_TP_ADD_TC(tp, new_name_is_not_durable);
	ATF_TP_ADD_TC(tp, synchronous_file);
	ATF_TP_ADD_TC(tp, inside);
	ATF_TP_ADD_TC(tp, append);
	ATF_TP_ADD_TC(tp, beyond);
	ATF_TP_ADD_TC(tp, shrink);
	ATF_TP_ADD_TC(tp, grow);
	ATF_TP_ADD_TC(tp, create);
	ATF_TP_ADD_TC(tp, link);
	ATF_TP_ADD_TC(tp, rename);
	ATF_TP_ADD_TC(tp, replace);
	ATF_TP_ADD_TC(tp, unlink);
	return atf_no_error();
}
