/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that quota limits hold: for every way to gain blocks, among writers on
 * three simulated nodes, and after a node's death.  SEED and ROUNDS select the
 * runs of the writers.
 */

#include <linux/capability.h>
#include <linux/falloc.h>

#include <errno.h>
#include <stdio.h>

#include "libgfs/inode/quota.h"
#include "libgfs/inode/rgrp.h"
#include "regress/rig/gfs/lock_sim.h"
#include "regress/rig/gfs/volume.h"

#define IMG "vol.img"
#define KB  UINT64_C(1024)
#define MB  (1024 * KB)

enum {
	NODES = 3,
	USER = 1000,
	GROUP = 2000,
	BLOCK = 4096,
	WRITE = 16 * BLOCK, /* of the concurrent writers */
	WRITERS = 8	    /* on each node */
};

static struct {
	struct simlm *lm;
	struct simlm_opts opts[NODES];
	struct gfs *fs[NODES];
	struct ginode *root[NODES];
	unsigned running, names;
	uint64_t seed, written;
	char log[1024];
} w;

static struct id_range everybody = { 0, UINT32_MAX };
static struct rights_cred user = { .uid = USER, .gid = GROUP };
static struct rights_cred boss = { .uid = USER,
	.gid = GROUP,
	.caps = 1 << CAP_SYS_RESOURCE,
	.uids = &everybody,
	.nuids = 1 };
static _Alignas(BLOCK) uint8_t data[MB];

static void
log_line(void *arg, const char *line)
{
	(void)strlcat(w.log, line, sizeof(w.log));
}

static void
up(unsigned node, enum gfs_quota how)
{
	struct gfs_mount gm = { .device = IMG,
		.fd = -1,
		.lm = &lm_sim,
		.lm_opts = &w.opts[node],
		.quota = how,
		.log = log_line };
	char why[256];

	w.opts[node] = (struct simlm_opts){ w.lm, node + 1 };
	ATF_REQUIRE_MSG(gfs_mount(vol_env(), &gm, &w.fs[node], why,
			    sizeof(why)) == 0,
	    "%s", why);
	w.root[node] = gfs_root(w.fs[node]);
}

static void
down(unsigned node)
{
	if (w.fs[node] == NULL)
		return;
	gfs_iput(w.root[node]);
	if (gfs_withdrawn(w.fs[node], NULL))
		(void)gfs_unmount(w.fs[node]);
	else
		vol_unmount(w.fs[node]);
	w.fs[node] = NULL;
}

static void
mounted(void *arg)
{
	void (**body)(void) = (void (**)(void))arg;
	const struct stat all = { .st_mode = 0777 };

	env_sim_latency(vol_env(), 200, w.seed);
	w.lm = simlm_new(vol_env(), w.seed, 300);
	for (unsigned i = 0; i < NODES; i++)
		up(i, GFS_QUOTA_ON);
	ATF_REQUIRE_EQ(0, gfs_setattr(w.root[0], &all, GFS_SET_MODE));
	(*body)();
	env_set_caller(NULL);
	for (unsigned i = 0; i < NODES; i++)
		down(i);
	simlm_free(w.lm);
}

static void
run(void (*body)(void), uint64_t seed)
{
	memset(&w, 0, sizeof(w));
	w.seed = seed;
	vol_make(IMG, 100, BLOCK, NODES);
	vol_run(mounted, (void *)&body);
	vol_fsck(IMG);
}

#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		run(name##_body, vol_seed(1));                                 \
	}

/* As root; the caller is the user afterwards. */
static void
limit(unsigned node, bool group, uint64_t bytes)
{
	const struct gfs_usage u = { .id = group ? GROUP : USER,
		.group = group,
		.limit = bytes };

	env_set_caller(NULL);
	ATF_REQUIRE_EQ(0, gfs_quota_set(w.fs[node], &u, GFS_QUOTA_LIMIT));
	env_set_caller(&user);
}

static uint64_t
used(unsigned node, bool group)
{
	struct gfs_usage u = { .id = group ? GROUP : USER, .group = group };

	ATF_REQUIRE_EQ(0, gfs_quota_get(w.fs[node], &u));
	return u.used;
}

static int
make(struct ginode *dir, const char *name, uint32_t type, uint32_t gid,
    struct ginode **out)
{
	const struct gfs_cred cred = { USER, gid };
	struct ginode *ip;
	int error = gfs_create(dir, name, type | 0777, 0, 0,
	    type == S_IFLNK ? "target" : NULL, &cred, true, &ip);

	if (error == 0 && out != NULL)
		*out = ip;
	else if (error == 0)
		gfs_iput(ip);
	return error;
}

static struct ginode *
new_file(unsigned node, const char *name, uint64_t size)
{
	struct ginode *ip = NULL;
	size_t put;

	ATF_REQUIRE_EQ(0, make(w.root[node], name, S_IFREG, GROUP, &ip));
	for (uint64_t off = 0; off < size; off += put)
		ATF_REQUIRE_EQ(0,
		    gfs_write(ip, data, MIN(size - off, sizeof(data)), off,
			false, &put));
	return ip;
}

/* Every way to gain blocks. */

static const char *const ways[] = { "write", "append", "direct write",
	"write into a hole", "small fallocate", "large fallocate",
	"fallocate past the end", "zero range", "unstuffing write",
	"unstuffing truncation", "unstuffing fallocate", "xattr", "create",
	"mkdir", "symlink", "mknod", "tmpfile", "link", "rename", "whiteout" };

static bool
never(const struct gfs_write *wr, bool extends)
{
	return false;
}

/* Adds long names to the directory, more than its dinode holds. */
static int
add_names(struct ginode *dir, struct ginode *ip, bool rename)
{
	char name[201];
	int error = 0;

	for (unsigned i = 0; error == 0 && i < 30; i++) {
		(void)snprintf(name, sizeof(name), "%0200u", w.names++);
		error = gfs_link(ip, rename ? w.root[0] : dir,
		    rename ? "moved" : name);
		if (error == 0 && rename)
			error = gfs_rename(w.root[0], "moved", dir, name, 0);
		(void)gfs_unlink(w.root[0], "moved");
	}
	return error;
}

static int
gain(unsigned way, struct ginode *big, struct ginode *small, struct ginode *dir)
{
	struct gfs_write direct = { .buf = data,
		.len = BLOCK,
		.off = 2 * MB,
		.direct = true,
		.may_be_short = never };
	const struct gfs_cred cred = { USER, GROUP };
	const struct stat st = { .st_size = MB };
	static const uint32_t types[] = { S_IFREG, S_IFDIR, S_IFLNK, S_IFIFO };
	struct ginode *ip;
	size_t put;
	int error;

	switch (way) {
	case 0:
	case 1:
		return gfs_write(big, data, BLOCK, MB, way == 1, &put);
	case 2:
		return gfs_write_as(big, &direct);
	case 3:
		return gfs_write(big, data, 1, MB / 2, false, &put);
	case 4:
	case 5:
		return gfs_fallocate(big, 0, MB, way == 4 ? BLOCK : MB);
	case 6:
		return gfs_fallocate(big, FALLOC_FL_KEEP_SIZE, MB, MB);
	case 7:
		return gfs_fallocate(big, FALLOC_FL_ZERO_RANGE, 0, MB);
	case 8:
		return gfs_write(small, data, BLOCK, 0, false, &put);
	case 9:
		return gfs_setattr(small, &st, GFS_SET_SIZE);
	case 10:
		return gfs_fallocate(small, 0, 0, BLOCK);
	case 11:
		return gfs_setxattr(small, "user.a", data, 10, 0);
	case 16:
		error = gfs_tmpfile(w.root[0], S_IFREG | 0600, &cred, &ip);
		if (error == 0) {
			gfs_closed(ip);
			gfs_iput(ip);
		}
		return error;
	case 17:
	case 18:
		return add_names(dir, small, way == 18);
	case 19:
		return gfs_rename(w.root[0], "small", w.root[0], "other",
		    GFS_RENAME_WHITEOUT);
	default:
		return make(w.root[0], "new", types[way - 12], GROUP, NULL);
	}
}

static void
try_way(unsigned way, bool group)
{
	const struct stat st = { .st_size = MB };
	struct ginode *big = new_file(0, "big", BLOCK);
	struct ginode *small = new_file(0, "small", 10), *dir = NULL;
	uint64_t before;
	size_t put;
	int error;

	ATF_REQUIRE_EQ(0, gfs_setattr(big, &st, GFS_SET_SIZE));
	ATF_REQUIRE_EQ(0, make(w.root[0], ways[way], S_IFDIR, GROUP, &dir));
	/* Removed files must not make room now. */
	env_sleep(vol_env(), 1000000);
	before = used(0, group);
	limit(1, group, before);
	error = gain(way, big, small, dir);
	ATF_REQUIRE_MSG(error == EDQUOT, "%s: %s", ways[way], strerror(error));
	ATF_REQUIRE_MSG(used(0, group) == before, "%s", ways[way]);
	ATF_REQUIRE_EQ(0, gfs_write(big, data, BLOCK, 0, false, &put));
	limit(2, group, 0);
	error = gain(way, big, small, dir);
	ATF_REQUIRE_MSG(error == 0, "%s: %s", ways[way], strerror(error));
	gfs_iput(big);
	gfs_iput(small);
	gfs_iput(dir);
	env_set_caller(NULL);
	ATF_REQUIRE_EQ(0, gfs_unlink(w.root[0], "big"));
	ATF_REQUIRE_EQ(0, gfs_unlink(w.root[0], "small"));
	if (gfs_unlink(w.root[0], "new") == EISDIR)
		ATF_REQUIRE_EQ(0, gfs_rmdir(w.root[0], "new"));
	(void)gfs_unlink(w.root[0], "other");
}

static void
user_limit_body(void)
{
	for (unsigned way = 0; way < NITEMS(ways); way++)
		try_way(way, false);
	ATF_CHECK(strstr(w.log, "user 1000 has reached its limit") != NULL);
}
CASE(user_limit)

static void
group_limit_body(void)
{
	for (unsigned way = 0; way < NITEMS(ways); way++)
		try_way(way, true);
}
CASE(group_limit)

/* A file or its group must not carry blocks past another's limit. */
static void
owners_body(void)
{
	struct stat st = { .st_uid = USER, .st_gid = GROUP, .st_mode = 02777 };
	struct rights_cred giver = boss;
	struct ginode *ip = NULL, *dir = NULL;
	size_t put;

	ATF_REQUIRE_EQ(0, make(w.root[0], "f", S_IFREG, GROUP + 1, &ip));
	ATF_REQUIRE_EQ(0, gfs_write(ip, data, MB, 0, false, &put));
	ATF_REQUIRE_EQ(0, make(w.root[0], "d", S_IFDIR, GROUP, &dir));
	ATF_REQUIRE_EQ(0, gfs_setattr(dir, &st, GFS_SET_MODE));
	limit(0, true, BLOCK);
	ATF_CHECK_EQ(EDQUOT, gfs_setattr(ip, &st, GFS_SET_GID));
	ATF_CHECK_EQ(EDQUOT, make(dir, "f", S_IFREG, GROUP + 1, NULL));
	/* The user's own limit does not count for a change of group. */
	limit(0, true, 2 * MB);
	limit(0, false, BLOCK);
	ATF_CHECK_EQ(0, gfs_setattr(ip, &st, GFS_SET_UID | GFS_SET_GID));
	giver.caps = 1 << CAP_CHOWN;
	giver.gids = &everybody;
	giver.ngids = 1;
	env_set_caller(&giver);
	st.st_uid = USER + 1;
	ATF_CHECK_EQ(0, gfs_setattr(ip, &st, GFS_SET_UID));
	st.st_uid = USER;
	ATF_CHECK_EQ(EDQUOT, gfs_setattr(ip, &st, GFS_SET_UID));
	gfs_iput(ip);
	gfs_iput(dir);
}
CASE(owners)

/* A large request is cut short, or leaves nothing behind. */
static void
partial_body(void)
{
	struct gfs_write whole = { .buf = data,
		.len = MB,
		.may_be_short = never };
	struct ginode *ip = new_file(0, "f", 0);
	size_t put;

	limit(0, false, MB / 2);
	ATF_CHECK_EQ(EDQUOT, gfs_write_as(ip, &whole));
	ATF_CHECK_EQ(BLOCK, used(0, false));
	ATF_CHECK_EQ(EDQUOT, gfs_fallocate(ip, 0, 0, 4 * MB));
	ATF_CHECK_EQ(BLOCK, used(0, false));
	ATF_CHECK_EQ(0, gfs_write(ip, data, MB, 0, false, &put));
	ATF_CHECK(put < MB / 2 && put >= MB / 2 - 4 * (size_t)BLOCK);
	ATF_CHECK_EQ(EDQUOT, gfs_write(ip, data, MB, put, false, &put));
	/* Even a change below the slack reaches the others with a refusal. */
	ATF_CHECK_EQ(used(0, false), used(1, false));
	gfs_iput(ip);
}
CASE(partial)

static void
exempt_body(void)
{
	const struct stat st = { .st_size = 2 * MB };
	struct ginode *ip = new_file(0, "f", 0);
	size_t put;

	limit(0, false, BLOCK);
	ATF_REQUIRE_EQ(0, gfs_setattr(ip, &st, GFS_SET_SIZE));
	ATF_CHECK_EQ(0, gfs_write_back(ip, data, MB, 0));
	ATF_CHECK_EQ(EDQUOT, gfs_write(ip, data, MB, MB, false, &put));
	env_set_caller(&boss);
	ATF_CHECK_EQ(0, gfs_write(ip, data, MB, MB, false, &put));
	ATF_CHECK(used(0, false) > 2 * MB);
	gfs_iput(ip);
}
CASE(exempt)

/* A file that another node has seen is freed a moment after its removal. */
static void
removed_body(void)
{
	struct ginode *ip;
	struct stat st;

	limit(0, false, 3 * MB);
	ip = new_file(0, "old", 2 * MB);
	ip->ceded = true;
	ATF_REQUIRE_EQ(0, gfs_getattr(ip, &st));
	ATF_REQUIRE_EQ(0, gfs_unlink(w.root[0], "old"));
	gfs_iput(new_file(0, "new", 2 * MB));
	gfs_iput(ip);
	/* Another node can use the room long before the periodic settlement. */
	ATF_REQUIRE_EQ(0, gfs_unlink(w.root[0], "new"));
	env_sleep(vol_env(), 1000000);
	gfs_iput(new_file(1, "elsewhere", 2 * MB));
}
CASE(removed)

static void
release_later(void *hold)
{
	env_sleep(vol_env(), 30000000);
	rgrp_release(hold);
}

/* quota_limit.4, if the removal takes half a minute. */
static void
slow_removal_body(void)
{
	struct ginode *old, *ip;
	struct rgrp_hold h;

	limit(0, false, 3 * MB);
	old = new_file(0, "old", 2 * MB);
	ip = new_file(0, "new", 0);
	old->ceded = true;
	ATF_REQUIRE_EQ(0, gfs_unlink(w.root[0], "old"));
	ATF_REQUIRE_EQ(0, rgrp_hold_block(w.fs[0], old->addr, &h));
	ATF_REQUIRE(env_spawn(vol_env(), release_later, &h, "later") != NULL);
	ATF_REQUIRE_EQ(0, gfs_fallocate(ip, 0, 0, 2 * MB));
	gfs_iput(ip);
	gfs_iput(old);
}
CASE(slow_removal)

static void
dead_node_body(void)
{
	limit(0, false, 50 * MB);
	gfs_iput(new_file(2, "f", 100 * KB));
	ATF_REQUIRE_EQ(0, gfs_sync(w.fs[2]));
	ATF_REQUIRE_EQ(0, used(0, false));
	simlm_kill(w.lm, 3);
	gfs_abort(w.fs[2], "killed by the test");
	env_sleep(vol_env(), 3000000);
	ATF_CHECK_EQ(100 * KB + BLOCK, used(0, false));
	ATF_CHECK_EQ(100 * KB + BLOCK, used(1, true));
	env_set_caller(NULL);
	down(2);
	up(2, GFS_QUOTA_ON);
	ATF_CHECK_EQ(100 * KB + BLOCK, used(2, false));
}
CASE(dead_node)

static bool
is_miscounted(unsigned node)
{
	struct gfs_usage u = { .id = USER };

	ATF_REQUIRE_EQ(0, gfs_quota_get(w.fs[node], &u));
	return u.miscounted;
}

/* A file from before the accounting is removed. */
static void
negative_body(void)
{
	struct ginode *ip;
	uint64_t off = 0;
	size_t put;

	down(0);
	up(0, GFS_QUOTA_OFF);
	gfs_iput(new_file(0, "old", 20 * MB));
	down(0);
	limit(1, false, 4 * MB);
	ATF_REQUIRE_EQ(0, gfs_unlink(w.root[1], "old"));
	env_sleep(vol_env(), 1000000);
	ATF_CHECK(is_miscounted(2));
	ip = new_file(2, "new", 0);
	while (gfs_write(ip, data, WRITE, off, false, &put) == 0)
		off += put;
	ATF_CHECK_MSG(off > 3 * MB && off <= 4 * MB, "%llu KB were written",
	    (unsigned long long)(off / KB));
	ATF_CHECK_EQ(ip->blocks * BLOCK, used(1, false));
	ATF_CHECK(is_miscounted(1));
	ATF_CHECK(strstr(w.log, "recount with fsck.gfs") != NULL);
	gfs_iput(ip);
}
CASE(negative)

/* One node frees blocks that another node has not reported yet. */
static void
unreported_body(void)
{
	limit(0, false, 4 * MB);
	gfs_iput(new_file(0, "f", 100 * KB));
	ATF_REQUIRE_EQ(0, gfs_unlink(w.root[1], "f"));
	env_sleep(vol_env(), 1000000);
	ATF_REQUIRE_EQ(0, quota_settle(w.fs[1]));
	gfs_iput(new_file(2, "g", 0));
	ATF_CHECK(!is_miscounted(2));
	for (unsigned i = 0; i < NODES; i++)
		ATF_REQUIRE_EQ(0, quota_settle(w.fs[i]));
	ATF_CHECK_EQ(BLOCK, used(0, false));
}
CASE(unreported)

/* Writers on three nodes. */

static void
writer(void *arg)
{
	unsigned n = w.names++;
	struct ginode *ip = arg;
	size_t put;
	int error;

	env_set_caller(&user);
	env_sleep(vol_env(), (w.seed * (n + 1) * 7919) % 3000);
	while ((error = gfs_write(ip, data, WRITE, 0, true, &put)) == 0)
		w.written += put;
	ATF_CHECK_EQ(EDQUOT, error);
	gfs_iput(ip);
	w.running--;
}

static void
write_everywhere(void)
{
	const uint64_t most = 12 * MB,
		       excess = MB + NODES * (WRITE + 3ul * BLOCK);
	struct ginode *ip[NODES * WRITERS];
	char name[16];

	env_sim_preempt(vol_env(), 2);
	for (unsigned i = 0; i < NITEMS(ip); i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		ip[i] = new_file(i % NODES, name, 0);
	}
	limit(0, w.seed % 2, most);
	for (; w.running < NITEMS(ip); w.running++)
		ATF_REQUIRE(env_spawn(vol_env(), writer, ip[w.running],
				"writer") != NULL);
	while (w.running > 0)
		env_sleep(vol_env(), 100000);
	for (unsigned i = 0; i < NODES; i++)
		ATF_REQUIRE_EQ(0, quota_sync(w.fs[i]));
	printf("seed %llu: %llu KB used, the limit is %llu KB\n",
	    (unsigned long long)w.seed, (unsigned long long)used(0, false) / KB,
	    (unsigned long long)(most / KB));
	ATF_CHECK(used(0, false) >= w.written);
	ATF_CHECK(used(0, false) <= most + excess);
	ATF_CHECK(used(0, false) >= most - 4ul * BLOCK);
}

ATF_TC_WITHOUT_HEAD(three_writers);
ATF_TC_BODY(three_writers, tc)
{
	for (unsigned i = 0; i < vol_rounds(1); i++)
		run(write_everywhere, vol_seed(1) + i);
}

static void
write_once(void *arg)
{
	size_t put;

	env_set_caller(&user);
	(void)gfs_write(arg, data, MB / 8, 0, false, &put);
	gfs_iput(arg);
	w.running--;
}

/* On one node, concurrent callers do not pass the limit at all. */
static void
one_node_body(void)
{
	struct ginode *ip[WRITERS];
	char name[16];

	env_sim_preempt(vol_env(), 1);
	for (unsigned i = 0; i < WRITERS; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		ip[i] = new_file(0, name, 0);
	}
	limit(0, false, MB / 4);
	for (; w.running < WRITERS; w.running++)
		ATF_REQUIRE(env_spawn(vol_env(), write_once, ip[w.running],
				"writer") != NULL);
	while (w.running > 0)
		env_sleep(vol_env(), 100000);
	ATF_CHECK(used(0, false) <= MB / 4);
}
CASE(one_node)

/* Without a limit the quota file's lock stays, and nothing is settled early. */
static void
unlimited_body(void)
{
	uint64_t grants;

	env_set_caller(&user);
	gfs_iput(new_file(0, "first", 0));
	grants = w.fs[0]->quota_file->gl->grant_gen;
	gfs_iput(new_file(0, "f", 4 * MB));
	env_sleep(vol_env(), 1000000);
	ATF_CHECK_EQ(grants, w.fs[0]->quota_file->gl->grant_gen);
	ATF_CHECK_EQ(0, used(1, false));
}
CASE(unlimited)

/* Administration. */

static void
records_body(void)
{
	/* Record 92 spans two blocks. */
	static const uint32_t ids[] = { 46, 47, 70000, UINT32_MAX - 1 };
	struct gfs_usage u;

	for (unsigned i = 0; i < NITEMS(ids); i++) {
		u = (struct gfs_usage){ .id = ids[i], .warn = 1, .limit = MB };
		ATF_REQUIRE_EQ(0,
		    gfs_quota_set(w.fs[i % NODES], &u,
			GFS_QUOTA_WARN | GFS_QUOTA_LIMIT));
	}
	gfs_iput(new_file(0, "f", 0));
	u.limit = 0;
	ATF_REQUIRE_EQ(0, gfs_quota_set(w.fs[0], &u, GFS_QUOTA_WARN));
	u = (struct gfs_usage){ .id = 1 };
	for (unsigned i = 0; i < NITEMS(ids); i++, u.id++) {
		ATF_REQUIRE_EQ(0, gfs_quota_next(w.fs[0], &u));
		if (i == 2) {
			/* So far this user has only a change. */
			ATF_CHECK(u.id == USER && u.used == BLOCK);
			u.id++;
			ATF_REQUIRE_EQ(0, gfs_quota_next(w.fs[0], &u));
		}
		ATF_CHECK(u.id == ids[i] && u.warn == BLOCK && u.limit == MB);
	}
	ATF_CHECK_EQ(ENOENT, gfs_quota_next(w.fs[0], &u));
	ATF_CHECK_EQ(ERANGE, gfs_quota_set(w.fs[0], &u, GFS_QUOTA_LIMIT));
	u = (struct gfs_usage){ .id = 1, .group = true };
	ATF_CHECK(gfs_quota_next(w.fs[0], &u) == 0 && u.id == GROUP);
	u.id++;
	ATF_CHECK_EQ(ENOENT, gfs_quota_next(w.fs[0], &u));
	env_set_caller(&user);
	ATF_CHECK_EQ(EPERM, gfs_quota_get(w.fs[0], &u));
	ATF_CHECK_EQ(EPERM, gfs_quota_next(w.fs[0], &u));
	u = (struct gfs_usage){ .id = GROUP };
	ATF_CHECK_EQ(EPERM, gfs_quota_get(w.fs[0], &u));
	u.id = USER;
	ATF_CHECK_EQ(EPERM, gfs_quota_set(w.fs[0], &u, GFS_QUOTA_LIMIT));
}
CASE(records)

static void
not_enforced_body(void)
{
	const struct gfs_usage u = { .id = USER, .limit = MB };

	limit(0, true, BLOCK);
	env_set_caller(NULL);
	down(1);
	down(2);
	up(1, GFS_QUOTA_OFF);
	ATF_CHECK_EQ(ESRCH, gfs_quota_set(w.fs[1], &u, GFS_QUOTA_LIMIT));
	ATF_CHECK(strstr(w.log, "does not enforce") == NULL);
	up(2, GFS_QUOTA_AS_BEFORE);
	ATF_CHECK(strstr(w.log, "does not enforce") != NULL);
	env_set_caller(&user);
	gfs_iput(new_file(2, "f", MB));
}
CASE(not_enforced)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, user_limit);
	ATF_TP_ADD_TC(tp, group_limit);
	ATF_TP_ADD_TC(tp, owners);
	ATF_TP_ADD_TC(tp, partial);
	ATF_TP_ADD_TC(tp, exempt);
	ATF_TP_ADD_TC(tp, removed);
	ATF_TP_ADD_TC(tp, slow_removal);
	ATF_TP_ADD_TC(tp, dead_node);
	ATF_TP_ADD_TC(tp, negative);
	ATF_TP_ADD_TC(tp, unreported);
	ATF_TP_ADD_TC(tp, three_writers);
	ATF_TP_ADD_TC(tp, one_node);
	ATF_TP_ADD_TC(tp, unlimited);
	ATF_TP_ADD_TC(tp, records);
	ATF_TP_ADD_TC(tp, not_enforced);
	return atf_no_error();
}
