/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests libgfs/ops/listed.c with two simulated mounts: a listing does not wait
 * for a file's lock, and the locks that it holds block writers but no reader.
 */

#include <stdio.h>

#include "libgfs/ops/listed.h"
#include "regress/rig/gfs/pair.h"

enum {
	FILES = 40
};

static struct listed_entry entries[FILES + 2];
static struct listed listed;

static bool
keep(void *arg, const struct gfs_dirent *de)
{
	if (de->name[0] != '.')
		entries[listed.n++].de = *de;
	return true;
}

/* Node 0 lists files that node 1 has made. */
static void
list(void)
{
	char name[16];

	for (unsigned i = 0; i < FILES; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		gfs_iput(pair_file(pair.root[1], name, 1, 1));
	}
	listed.dir = pair.root[0];
	listed.v = entries;
	ATF_REQUIRE_EQ(0, gfs_readdir(listed.dir, 0, keep, NULL));
	listed.epoch = gfs_names_epoch(listed.dir);
}

static unsigned
hold_all(void)
{
	unsigned n = 0;

	ATF_REQUIRE(listed_hold_dir(&listed));
	for (size_t i = 0; i < listed.n; i++)
		n += listed_hold(&entries[i]);
	return n;
}

static void
late_lock_body(void)
{
	list();
	pair_delay(GL_INODE, entries[0].de.ino);
	listed_load(&listed);
	ATF_REQUIRE_EQ(FILES - 1, hold_all());
	listed_release(&listed);
	pair_deliver();
}
PAIR_CASE(late_lock)

static void
changed_body(void)
{
	list();
	ATF_REQUIRE_EQ(0, gfs_unlink(pair.root[1], "7"));
	gfs_iput(pair_find(listed.dir, "8"));
	listed_load(&listed);
	ATF_REQUIRE(entries[0].ip == NULL && !listed_hold_dir(&listed));
	listed_release(&listed);
}
PAIR_CASE(changed)

static unsigned blocked;

static void
write_main(void *ip)
{
	ATF_REQUIRE_EQ(0, pair_write(ip, 1, 1));
	gfs_iput(ip);
	blocked--;
}

static void
unlink_main(void *dir)
{
	ATF_REQUIRE_EQ(0, gfs_unlink(dir, "9"));
	blocked--;
}

static void
read_main(void *dir)
{
	struct ginode *ip = pair_find(dir, "7");

	pair_expect(ip, 1, 1);
	gfs_iput(ip);
	blocked--;
}

static void
run(void (*fn)(void *), void *arg)
{
	blocked++;
	ATF_REQUIRE(env_spawn(vol_env(), fn, arg, "call") != NULL);
	env_sleep(vol_env(), 2000000);
}

static void
admits_body(void)
{
	list();
	listed_load(&listed);
	ATF_REQUIRE_EQ(FILES, hold_all());
	run(write_main, pair_find(pair.root[0], "7"));
	run(write_main, pair_find(pair.root[1], "7"));
	run(unlink_main, pair.root[1]);
	ATF_REQUIRE_EQ(3, blocked);
	run(read_main, pair.root[0]);
	ATF_REQUIRE_MSG(blocked == 3, "a lookup waits for the listing");
	listed_release(&listed);
	/* The kernel's entries are valid for 100 ms more. */
	env_sleep(vol_env(), 100000);
	ATF_REQUIRE(pair.root[0]->gl->state == GLS_SH);
	while (blocked > 0)
		env_sleep(vol_env(), 1000);
}
PAIR_CASE(admits)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, late_lock);
	ATF_TP_ADD_TC(tp, changed);
	ATF_TP_ADD_TC(tp, admits);
	return atf_no_error();
}
