/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that the quota records of users and groups match their files' blocks:
 * after random operations, on two nodes, and after a power cut at any write.
 */

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "libgfs/inode/quota.h"
#include "libgfs/inode/unlinked.h"
#include "libgfs/journal/cache_int.h"
#include "regress/rig/gfs/lock_sim.h"
#include "regress/rig/gfs/powercut.h"

#define IMG  "vol.img"
#define BASE "base.img"

enum {
	IDS = 6, /* users, and as many groups */
	NAMES = 24,
	RECORD = 88
};

static struct rnd r;
static struct simlm *lm;
static struct simlm_opts opts[2];

static struct gfs *
up(const char *img, unsigned node, enum gfs_quota quota)
{
	struct gfs_mount gm = { .device = img,
		.fd = -1,
		.lm = lm != NULL ? &lm_sim : &lm_none,
		.lm_opts = &opts[node],
		.quota = quota };
	struct gfs *fs;
	char why[512];
	int error;

	opts[node].cluster = lm;
	opts[node].node = node + 1;
	error = gfs_mount(vol_env(), &gm, &fs, why, sizeof(why));
	ATF_REQUIRE_MSG(error == 0, "%s", why);
	return fs;
}

static void
change(struct gfs *fs, struct ginode *root, struct ginode *ip)
{
	static const uint8_t data[300000];
	struct stat st = { .st_uid = rnd_below(&r, IDS),
		.st_gid = rnd_below(&r, IDS),
		.st_size = rnd_below(&r, 100000),
		.st_mode = 0700 + rnd_below(&r, 64) };
	static const uint8_t acl[] = { 2, 0, 0, 0, 1, 0, 7, 0, 255, 255, 255,
		255, 2, 0, 4, 0, 5, 0, 0, 0, 4, 0, 5, 0, 255, 255, 255, 255, 16,
		0, 7, 0, 255, 255, 255, 255, 32, 0, 5, 0, 255, 255, 255, 255 };
	size_t n;

	switch (rnd_below(&r, 6)) {
	case 0:
		(void)gfs_setattr(ip, &st, GFS_SET_SIZE);
		break;
	case 1:
		(void)gfs_setattr(ip, &st, GFS_SET_UID | GFS_SET_GID);
		break;
	case 2:
		(void)gfs_setattr(ip, &st,
		    GFS_SET_UID | GFS_SET_GID | GFS_SET_MODE);
		break;
	case 3:
		(void)gfs_setxattr(ip, "system.posix_acl_access", acl,
		    sizeof(acl), 0);
		(void)gfs_setxattr(ip, "user.large", data, rnd_below(&r, 20000),
		    0);
		break;
	default:
		(void)gfs_write(ip, data, rnd_below(&r, sizeof(data)),
		    rnd_below(&r, 2000000), false, &n);
		break;
	}
}

static void
one(struct gfs *fs)
{
	struct ginode *root = gfs_root(fs), *ip;
	struct gfs_cred c = { rnd_below(&r, IDS), rnd_below(&r, IDS) };
	char name[16];

	snprintf(name, sizeof(name), "f%u", rnd_below(&r, NAMES));
	if (gfs_lookup(root, name, &ip) != 0) {
		if (gfs_create(root, name,
			(rnd_below(&r, 4) == 0 ? S_IFDIR : S_IFREG) | 0755, 0,
			0, NULL, &c, true, &ip) == 0)
			gfs_iput(ip);
	} else {
		if (rnd_below(&r, 5) == 0 && gfs_unlink(root, name) != 0)
			(void)gfs_rmdir(root, name);
		else
			change(fs, root, ip);
		gfs_iput(ip);
	}
	gfs_iput(root);
}

struct sums {
	struct gfs *fs;
	int64_t v[2 * IDS];
};

static void
count(struct sums *s, struct ginode *ip)
{
	struct stat st;

	ATF_REQUIRE_EQ(0, gfs_getattr(ip, &st));
	ATF_REQUIRE(st.st_uid < IDS && st.st_gid < IDS);
	s->v[2 * st.st_uid] += st.st_blocks / (st.st_blksize / 512);
	s->v[2 * st.st_gid + 1] += st.st_blocks / (st.st_blksize / 512);
}

/* Syncs the records, and compares them with the files. */
static void
compare(struct gfs *fs)
{
	struct ginode *root = gfs_root(fs), *ip;
	struct sums s = { .fs = fs };
	uint8_t rec[RECORD];
	char name[16];
	size_t n;

	count(&s, root);
	for (unsigned i = 0; i < NAMES; i++) {
		snprintf(name, sizeof(name), "f%u", i);
		if (gfs_lookup(root, name, &ip) == 0) {
			count(&s, ip);
			gfs_iput(ip);
		}
	}
	gfs_iput(root);
	ATF_REQUIRE_EQ(0, quota_sync(fs));
	ATF_REQUIRE_EQ(0, gfs_lookup(fs->master, "quota", &ip));
	for (unsigned i = 0; i < 2 * IDS; i++) {
		memset(rec, 0, sizeof(rec));
		ATF_REQUIRE_EQ(0,
		    gfs_read(ip, rec, sizeof(rec), i * RECORD, &n));
		ATF_CHECK_MSG((int64_t)od_get64(rec + 16) == s.v[i],
		    "%s %u: %lld blocks, not %lld",
		    i % 2 == 0 ? "user" : "group", i / 2,
		    (long long)od_get64(rec + 16), (long long)s.v[i]);
	}
	gfs_iput(ip);
}

/* Waits until unlinked inodes have been freed in the background. */
static void
settle(struct gfs *fs)
{
	unlinked_scan(fs);
	env_sleep(vol_env(), 10000000);
}

static void
alone(void *arg)
{
	struct gfs *fs = up(IMG, 0, GFS_QUOTA_ACCOUNT);
	unsigned i;

	for (i = 0; i < 1500; i++) {
		one(fs);
		if (i % 300 == 0) {
			settle(fs);
			compare(fs);
		}
	}
	vol_unmount(fs);
	/* From now on accounting needs no option. */
	fs = up(IMG, 0, GFS_QUOTA_AS_BEFORE);
	for (i = 0; i < 300; i++)
		one(fs);
	settle(fs);
	compare(fs);
	vol_unmount(fs);
}

ATF_TC_WITHOUT_HEAD(records);
ATF_TC_BODY(records, tc)
{
	static const unsigned sizes[] = { 512, 4096 };

	for (unsigned i = 0; i < NITEMS(sizes); i++) {
		r.s = vol_seed(1) + i;
		vol_make(IMG, 64, sizes[i], 1);
		vol_run(alone, NULL);
		vol_fsck(IMG);
	}
}

static void
together(void *arg)
{
	struct gfs *fs[2];
	unsigned i;

	lm = simlm_new(vol_env(), 1, 500);
	fs[0] = up(IMG, 0, GFS_QUOTA_ACCOUNT);
	fs[1] = up(IMG, 1, GFS_QUOTA_ACCOUNT);
	for (i = 0; i < 600; i++)
		one(fs[rnd_below(&r, 2)]);
	settle(fs[0]);
	settle(fs[1]);
	ATF_REQUIRE_EQ(0, quota_sync(fs[0]));
	compare(fs[1]);
	vol_unmount(fs[0]);
	vol_unmount(fs[1]);
	simlm_free(lm);
	lm = NULL;
}

ATF_TC_WITHOUT_HEAD(two_nodes);
ATF_TC_BODY(two_nodes, tc)
{
	r.s = vol_seed(1);
	vol_make(IMG, 80, 4096, 2);
	vol_run(together, NULL);
	vol_fsck(IMG);
}

static void
until_cut(void *arg)
{
	struct plug *p = arg;
	struct gfs *fs = up(IMG, 0, GFS_QUOTA_ACCOUNT);

	plug_in(p, fs->dev);
	for (unsigned i = 0; i < 2000 && !p->dead; i++) {
		one(fs);
		if (rnd_below(&r, 50) == 0)
			(void)quota_sync(fs);
		if (rnd_below(&r, 20) == 0)
			(void)gfs_sync(fs);
	}
	gfs_abort(fs, "power cut");
	p->dead = true;
	(void)gfs_unmount(fs);
	env_sim_trace(vol_env(), NULL, NULL);
}

static void
after_cut(void *arg)
{
	struct gfs *fs = up(IMG, 0, GFS_QUOTA_ACCOUNT);

	settle(fs);
	compare(fs);
	vol_unmount(fs);
}

ATF_TC_WITHOUT_HEAD(power_cut);
ATF_TC_BODY(power_cut, tc)
{
	uint64_t from = vol_seed(1), seed;
	struct plug p;

	vol_make(BASE, 40, 1024, 1);
	for (seed = from; seed < from + vol_rounds(15); seed++) {
		fprintf(stderr, "SEED=%llu\n", (unsigned long long)seed);
		r.s = seed;
		memset(&p, 0, sizeof(p));
		vol_copy(BASE, IMG);
		p.fd = open(IMG, O_RDWR);
		ATF_REQUIRE(p.fd != -1);
		p.countdown = rnd_below(&r, 1000);
		vol_run(until_cut, &p);
		plug_lose_some(&p, &r);
		close(p.fd);
		vol_run(after_cut, NULL);
		vol_fsck(IMG);
	}
}

static void
change_main(void *arg)
{
	struct gfs **fs = arg;

	for (unsigned i = 0; i < 60; i++)
		one(*fs);
	*fs = NULL;
}

/* Without a cache, a sync reads the record's block again in its transaction. */
static void
beside_sync_main(void *arg)
{
	struct gfs *fs = up(IMG, 0, GFS_QUOTA_ACCOUNT), *changing = fs;

	env_sim_latency(vol_env(), 200, r.s);
	fs->cache->maxbufs = 0;
	ATF_REQUIRE(
	    env_spawn(vol_env(), change_main, &changing, "change") != NULL);
	while (changing != NULL) {
		ATF_REQUIRE_EQ(0, quota_sync(fs));
		env_sleep(vol_env(), 100);
	}
	compare(fs);
	vol_unmount(fs);
}

ATF_TC_WITHOUT_HEAD(beside_sync);
ATF_TC_BODY(beside_sync, tc)
{
	r.s = vol_seed(1);
	vol_make(IMG, 40, 1024, 1);
	vol_run(beside_sync_main, NULL);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, records);
	ATF_TP_ADD_TC(tp, two_nodes);
	ATF_TP_ADD_TC(tp, power_cut);
	ATF_TP_ADD_TC(tp, beside_sync);
	return atf_no_error();
}
