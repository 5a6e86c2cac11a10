/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves N6 of libgfs/ops/rename.c: while several nodes of a slow cluster move
 * files between the same directories, each rename gets its turn.  All times are
 * virtual.  RENAME_NODES, RENAME_NET_US, RENAME_DISK_US and RENAME_SEEDS set
 * another world, whose waits are only printed.
 */

#include <stdio.h>

#include "regress/rig/gfs/pair.h"

enum {
	NODES_MAX = 8,
	RENAMES = 20, /* of each node */
	POLL_US = 100000,
	WAIT_MAX_US = 20000000
};

struct mover {
	struct simlm_opts opts;
	struct gfs *fs;
	struct ginode *dirs[2];
	char name[16];
};

static struct {
	unsigned nodes, net_us, disk_us, seed;
	bool custom;
	unsigned running;
	uint64_t worst, sum;
} world;

static unsigned
read_setting(const char *name, unsigned otherwise)
{
	const char *text = getenv(name);

	world.custom |= text != NULL;
	return text != NULL ? (unsigned)strtoul(text, NULL, 10) : otherwise;
}

static void
mount_mover(struct mover *m, struct simlm *lm, unsigned i)
{
	static const char *const names[] = { "x", "y" };
	struct gfs_mount gm = { .device = PAIR_IMG,
		.fd = -1,
		.lm = &lm_sim,
		.lm_opts = &m->opts };
	struct ginode *root;
	char why[256];

	m->opts = (struct simlm_opts){ lm, i + 1 };
	ATF_REQUIRE_EQ_MSG(0,
	    gfs_mount(vol_env(), &gm, &m->fs, why, sizeof(why)), "%s", why);
	root = gfs_root(m->fs);
	for (unsigned d = 0; d < NITEMS(names); d++)
		ATF_REQUIRE_EQ(0,
		    i > 0 ? gfs_lookup(root, names[d], &m->dirs[d]) :
			    gfs_create(root, names[d], S_IFDIR | 0700, 0, 0,
				NULL, NULL, true, &m->dirs[d]));
	gfs_iput(root);
	(void)snprintf(m->name, sizeof(m->name), "f%u", i);
	gfs_iput(pair_file(m->dirs[0], m->name, 1, 1));
}

static void
move_main(void *arg)
{
	struct mover *m = arg;
	uint64_t began, waited;

	for (unsigned i = 0; i < RENAMES; i++) {
		began = env_now(vol_env());
		ATF_REQUIRE_EQ(0,
		    gfs_rename(m->dirs[i % 2], m->name, m->dirs[1 - i % 2],
			m->name, 0));
		waited = env_now(vol_env()) - began;
		world.worst = MAX(world.worst, waited);
		world.sum += waited;
		env_sleep(vol_env(), POLL_US);
	}
	world.running--;
}

static void
world_main(void *arg)
{
	struct simlm *lm = simlm_new(vol_env(), world.seed, world.net_us);
	struct mover movers[NODES_MAX];

	for (unsigned i = 0; i < world.nodes; i++)
		mount_mover(&movers[i], lm, i);
	env_sim_latency(vol_env(), world.disk_us, world.seed);
	world.running = world.nodes;
	for (unsigned i = 0; i < world.nodes; i++)
		ATF_REQUIRE(env_spawn(vol_env(), move_main, &movers[i],
				"move") != NULL);
	while (world.running > 0)
		env_sleep(vol_env(), POLL_US);
	for (unsigned i = 0; i < world.nodes; i++) {
		gfs_iput(movers[i].dirs[0]);
		gfs_iput(movers[i].dirs[1]);
		vol_unmount(movers[i].fs);
	}
	simlm_free(lm);
}

ATF_TC_WITHOUT_HEAD(slow_cluster);
ATF_TC_BODY(slow_cluster, tc)
{
	unsigned seeds = read_setting("RENAME_SEEDS", 2);

	world.nodes = MIN(read_setting("RENAME_NODES", 4), (unsigned)NODES_MAX);
	world.net_us = read_setting("RENAME_NET_US", 200000);
	world.disk_us = read_setting("RENAME_DISK_US", 20000);
	for (world.seed = 1; world.seed <= seeds; world.seed++) {
		vol_make(PAIR_IMG, 16 * world.nodes + 32, 4096, world.nodes);
		vol_run(world_main, NULL);
	}
	printf("worst wait %.2f s, mean %.2f s\n", (double)world.worst / 1e6,
	    (double)world.sum / 1e6 / seeds / world.nodes / RENAMES);
	ATF_CHECK(world.custom || world.worst < WAIT_MAX_US);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, slow_cluster);
	return atf_no_error();
}
