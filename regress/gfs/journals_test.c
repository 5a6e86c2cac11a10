/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests adding journals to a mounted volume.  A member creates a journal for a
 * node that has none; a survivor replays a journal that is new to it; if the
 * creator dies at any moment, the next member creates the journal; a failed
 * attempt leaves nothing behind.  Also, nodes follow pointers into space that
 * another node has added, and a new writer replays a dead writer's journal when
 * only readers are left, even after a replay on a copy.
 */

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "libgfs/inode/ops.h"
#include "libgfs/journal/log.h"
#include "regress/rig/gfs/env_sim.h"
#include "regress/rig/gfs/lock_sim.h"
#include "regress/rig/gfs/volume.h"

#define BASE "base.img"
#define IMG  "vol.img"
#define COPY "copy.img"

enum {
	NODES = 4,
	SIZE = 5000,
	NAMED_US = 20000,
	CALM_US = 10000000
};

struct node {
	struct simlm_opts opts;
	struct gfs *fs;
	struct gfs *waiting; /* valid while it mounts */
	int error;
	bool mounting;
	bool waits; /* for a journal */
	bool readonly, copy, slow;
	char why[512];
};

static struct simlm *lm;
static struct lm_ops ops;
static struct node nodes[NODES];
static struct waitq wq;
static uint64_t seed;

static void
log_line(void *arg, const char *line)
{
	struct node *n = arg;

	n->waits |= strstr(line, "no journal is free") != NULL;
	fprintf(stderr, "node %u: %s\n", n->opts.node, line);
}

static int
join(struct lm **out, const char *table, const struct lm_up *up, void *fs,
    void *opts, char *why, size_t whylen)
{
	struct node *n = &nodes[((struct simlm_opts *)opts)->node - 1];
	int error;

	n->waiting = fs;
	error = lm_sim.mount(out, table, up, fs, opts, why, whylen);
	if (n->slow)
		env_sleep(vol_env(), CALM_US);
	return error;
}

/* One lock request that is delayed until deliver(). */
static struct {
	const struct gfs *fs; /* NULL: delay no request */
	char name[LM_NAME_LEN];
	struct lm *lm;
	struct lm_lock *lock;
	enum lm_mode mode;
	unsigned flags;
	bool busy; /* instead: all requests for that lock fail */
} late;

static int
lock(struct lm *from, struct lm_lock *l, enum lm_mode mode, unsigned flags)
{
	if (late.fs == NULL || late.fs->lm != from || mode != LM_EX ||
	    memcmp(l->name, late.name, LM_NAME_LEN) != 0)
		return lm_sim.lock(from, l, mode, flags);
	if (late.busy)
		return EAGAIN;
	late.fs = NULL;
	late.lm = from;
	late.lock = l;
	late.mode = mode;
	late.flags = flags;
	return 0;
}

static void
delay(const struct gfs *fs, enum glock_type type, uint64_t number)
{
	late.fs = fs;
	late.lock = NULL;
	glock_name(late.name, type, number);
}

static void
deliver(void)
{
	ATF_REQUIRE_MSG(late.lock != NULL, "the lock was not asked for");
	ATF_REQUIRE_EQ(0,
	    lm_sim.lock(late.lm, late.lock, late.mode, late.flags));
}

static void
mount_main(void *arg)
{
	struct node *n = arg;
	struct gfs_mount gm = { .device = n->copy ? COPY : IMG,
		.readonly = n->readonly,
		.fd = -1,
		.lm = &ops,
		.lm_opts = &n->opts,
		.log = log_line,
		.log_arg = n };

	n->error = gfs_mount(vol_env(), &gm, &n->fs, n->why, sizeof(n->why));
	n->mounting = false;
	env_wake_all(vol_env(), &wq);
}

static void
begin_mount(unsigned i)
{
	nodes[i].opts.cluster = lm;
	nodes[i].opts.node = i + 1;
	nodes[i].mounting = true;
	ATF_REQUIRE(
	    env_spawn(vol_env(), mount_main, &nodes[i], "mount") != NULL);
}

static int
mount_result(unsigned i)
{
	uint64_t end = env_now(vol_env()) + (uint64_t)10 * CALM_US;

	while (nodes[i].mounting)
		ATF_REQUIRE_MSG(env_wait(vol_env(), &wq, end) == 0,
		    "the mount of node %u hangs", i + 1);
	return nodes[i].error;
}

static struct gfs *
end_mount(unsigned i)
{
	ATF_REQUIRE_MSG(mount_result(i) == 0, "node %u: %s", i + 1,
	    nodes[i].why);
	return nodes[i].fs;
}

static void
refused(unsigned i, int error, const char *why)
{
	ATF_REQUIRE_EQ_MSG(error, mount_result(i), "%s", nodes[i].why);
	ATF_CHECK_MSG(strstr(nodes[i].why, why) != NULL, "%s", nodes[i].why);
}

static struct gfs *
up(unsigned i)
{
	begin_mount(i);
	return end_mount(i);
}

static void
die(unsigned i)
{
	simlm_kill(lm, i + 1);
	gfs_abort(nodes[i].fs, "killed by the test");
	(void)gfs_unmount(nodes[i].fs);
	nodes[i].fs = NULL;
}

static void
write_file(struct gfs *fs, const char *name)
{
	static uint8_t buf[SIZE];
	struct ginode *root = gfs_root(fs), *ip;
	size_t n;

	memset(buf, name[0], sizeof(buf));
	ATF_REQUIRE_EQ(0,
	    gfs_create(root, name, S_IFREG | 0600, 0, 0, NULL, NULL, true,
		&ip));
	ATF_REQUIRE_EQ(0, gfs_write(ip, buf, SIZE, 0, false, &n));
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	gfs_iput(ip);
	gfs_iput(root);
}

static void
read_file(struct gfs *fs, const char *name)
{
	struct ginode *root = gfs_root(fs), *ip;
	char buf[SIZE] = { 0 };
	size_t n;

	ATF_REQUIRE_EQ_MSG(0, gfs_lookup(root, name, &ip), "%s is missing",
	    name);
	ATF_REQUIRE_EQ(0, gfs_read(ip, buf, SIZE, 0, &n));
	ATF_CHECK(n == SIZE && buf[0] == name[0] && buf[SIZE - 1] == name[0]);
	gfs_iput(ip);
	gfs_iput(root);
}

static void
down(unsigned i)
{
	vol_unmount(nodes[i].fs);
	nodes[i].fs = NULL;
}

static void
all_down(void)
{
	for (unsigned i = 0; i < NODES; i++)
		if (nodes[i].fs != NULL)
			down(i);
	simlm_free(lm);
}

/* Two journals, and a cluster of any size. */
static void
run(void (*fn)(void *))
{
	static bool made;

	memset(nodes, 0, sizeof(nodes));
	ops = lm_sim;
	ops.mount = join;
	ops.lock = lock;
	if (!made)
		vol_make(BASE, 96, 4096, 2);
	made = true;
	vol_copy(BASE, IMG);
	vol_run(fn, NULL);
	vol_fsck(IMG);
}

static void
cluster(void)
{
	waitq_init(&wq);
	lm = simlm_new(vol_env(), 1 + seed, 500);
	up(0);
	up(1);
}

static void
two_more(void *arg)
{
	cluster();
	write_file(up(2), "third");
	write_file(up(3), "fourth");
	read_file(nodes[0].fs, "third");
	read_file(nodes[1].fs, "fourth");
	ATF_CHECK_EQ(4, nodes[3].fs->njournals);
	all_down();
	/* The new journals are permanent. */
	lm = simlm_new(vol_env(), 2, 500);
	read_file(up(0), "fourth");
	ATF_CHECK_EQ(4, nodes[0].fs->njournals);
	all_down();
}

ATF_TC_WITHOUT_HEAD(a_third_and_a_fourth_node);
ATF_TC_BODY(a_third_and_a_fourth_node, tc)
{
	run(two_more);
}

/* The second node knows only two journals, and is the only survivor. */
static void
all_but_one(void *arg)
{
	cluster();
	write_file(up(2), "third");
	write_file(up(3), "fourth");
	ATF_CHECK_EQ(2, nodes[1].fs->njournals);
	write_file(nodes[0].fs, "first");
	die(3);
	die(0);
	die(2);
	read_file(nodes[1].fs, "first");
	read_file(nodes[1].fs, "third");
	read_file(nodes[1].fs, "fourth");
	all_down();
}

ATF_TC_WITHOUT_HEAD(journals_new_to_the_survivor);
ATF_TC_BODY(journals_new_to_the_survivor, tc)
{
	run(all_but_one);
}

/* Waits until node 0 has allocated this many blocks for a journal. */
static void
await_making(fsblkcnt_t blocks)
{
	uint64_t end = env_now(vol_env()) + CALM_US;
	int64_t before =
	    nodes[0].fs->statfs_total[1] + nodes[0].fs->statfs_delta[1];

	while (nodes[0].fs->statfs_total[1] + nodes[0].fs->statfs_delta[1] >
	    before - (int64_t)blocks) {
		ATF_REQUIRE(env_now(vol_env()) < end);
		env_sleep(vol_env(), 100);
	}
}

static void
maker_dies(void *arg)
{
	struct rnd r = { .s = seed };
	uint32_t when = rnd_below(&r, 1u << rnd_below(&r, 21));

	cluster();
	begin_mount(2);
	if (seed % 8 != 1)
		await_making(1);
	/* Or die after linking the journal, while the new node looks it up. */
	if (seed % 2 == 0) {
		while (nodes[0].fs->njournals == 2)
			env_sleep(vol_env(), 10);
		when = rnd_below(&r, NAMED_US);
	}
	env_sleep(vol_env(), when);
	die(0);
	write_file(end_mount(2), "third");
	read_file(nodes[1].fs, "third");
	ATF_CHECK_EQ(3, nodes[2].fs->njournals);
	all_down();
}

ATF_TC_WITHOUT_HEAD(maker_dies_at_any_moment);
ATF_TC_BODY(maker_dies_at_any_moment, tc)
{
	uint64_t from = vol_seed(1);

	for (seed = from; seed < from + vol_rounds(30); seed++) {
		fprintf(stderr, "SEED=%llu\n", (unsigned long long)seed);
		run(maker_dies);
	}
}

/* No journal is added while an old member would treat it as clean. */
static void
old_member(void *arg)
{
	cluster();
	simlm_old(lm);
	begin_mount(2);
	refused(2, EUSERS, "none for this node");
	ATF_CHECK_EQ(2, nodes[0].fs->njournals);
	all_down();
}

ATF_TC_WITHOUT_HEAD(old_member_refuses);
ATF_TC_BODY(old_member_refuses, tc)
{
	run(old_member);
}

#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		run(name##_body);                                              \
	}

static struct ginode *
open_as(unsigned i, const char *name, uint32_t type)
{
	struct ginode *ip;

	ATF_REQUIRE_EQ(0,
	    gfs_create(nodes[i].fs->root, name, type | 0700, 0, 0, NULL, NULL,
		false, &ip));
	return ip;
}

/* The first node fills the volume, except for about this many blocks. */
static void
fill(fsblkcnt_t leave)
{
	static const uint8_t buf[1 << 16];
	struct ginode *ip = open_as(0, "fill", S_IFREG);
	size_t n, len = sizeof(buf);

	while (len >= 4096 && vol_free(nodes[0].fs) > leave)
		if (gfs_write(ip, buf, len, 0, true, &n) != 0)
			len /= 2;
	gfs_iput(ip);
	ATF_REQUIRE_EQ(0, gfs_sync(nodes[0].fs));
}

static void
fill_and_grow(void)
{
	uint64_t added;
	char why[256];

	fill(0);
	ATF_REQUIRE_EQ(0, truncate(IMG, 160 << 20));
	ATF_REQUIRE_EQ_MSG(0, gfs_grow(nodes[0].fs, &added, why, sizeof(why)),
	    "%s", why);
}

static void
await_recovery(unsigned i)
{
	env_sleep(vol_env(), CALM_US);
	ATF_REQUIRE_MSG(!nodes[i].fs->recovering, "node %u hangs", i + 1);
}

static void
journal_in_new_space_body(void *arg)
{
	cluster();
	fill_and_grow();
	write_file(up(2), "third");
	die(0);
	die(2);
	await_recovery(1);
	read_file(nodes[1].fs, "third");
	all_down();
}

CASE(journal_in_new_space)

/* Both calls read a block of the new space inside their transaction. */
static void
files_in_new_space_body(void *arg)
{
	struct stat st = { 0 };
	struct ginode *ip, *dir;
	char name[200];

	cluster();
	up(2);
	gfs_iput(open_as(0, "to", S_IFDIR));
	ip = open_as(0, "file", S_IFREG);
	dir = open_as(0, "dir", S_IFDIR);
	fill_and_grow();
	ATF_REQUIRE_EQ(0, gfs_fallocate(ip, 0, 0, 1 << 20));
	for (unsigned i = 0; i < 200; i++) {
		snprintf(name, sizeof(name), "%0150u", i);
		ATF_REQUIRE_EQ(0, gfs_link(ip, dir, name));
	}
	gfs_iput(dir);
	gfs_iput(ip);

	ip = open_as(1, "file", S_IFREG);
	st.st_size = (1 << 20) - 1;
	ATF_REQUIRE_EQ(0, gfs_setattr(ip, &st, GFS_SET_SIZE));
	gfs_iput(ip);
	ATF_REQUIRE_EQ(0, gfs_lookup(nodes[2].fs->root, "to", &dir));
	ATF_REQUIRE_EQ(0, gfs_rename(nodes[2].fs->root, "dir", dir, "dir", 0));
	gfs_iput(dir);
	all_down();
}

CASE(files_in_new_space)

static void
no_space_body(void *arg)
{
	fsblkcnt_t before;

	cluster();
	fill(1500);
	before = vol_free(nodes[0].fs);
	begin_mount(2);
	refused(2, EUSERS, "none for this node");
	ATF_REQUIRE_EQ(before, vol_free(nodes[0].fs));
	/* Space is freed while the node waits. */
	begin_mount(2);
	env_sleep(vol_env(), CALM_US);
	ATF_REQUIRE_EQ(0, gfs_unlink(nodes[0].fs->root, "fill"));
	write_file(end_mount(2), "third");
	all_down();
}

CASE(no_space)

static void
space_runs_out_body(void *arg)
{
	fsblkcnt_t before;

	cluster();
	env_sim_latency(vol_env(), 3000, 1);
	before = vol_free(nodes[0].fs);
	fill(2400);
	begin_mount(2);
	await_making(1);
	fill(0);
	refused(2, EUSERS, "none for this node");
	ATF_REQUIRE_EQ(0, gfs_unlink(nodes[0].fs->root, "fill"));
	ATF_CHECK_EQ(before, vol_free(nodes[0].fs));
	all_down();
}

CASE(space_runs_out)

/* The creator's reads are counted, and the one with this number fails. */
static unsigned reads, bad_read;
static int creator_fd;

static struct sim_fate
fail_one_read(void *arg, int fd, enum io_op op, uint64_t off, size_t len)
{
	struct sim_fate fate = { 0 };

	if (creator_fd == -1)
		creator_fd = fd; /* the creator mounts first */
	if (fd == creator_fd && op == IO_READ && nodes[2].mounting &&
	    ++reads == bad_read)
		fate.error = EIO;
	return fate;
}

static void
mount_with_bad_read(void *arg)
{
	reads = 0;
	creator_fd = -1;
	env_sim_disk(vol_env(), fail_one_read, NULL);
	cluster();
	write_file(up(2), "third");
	read_file(nodes[0].fs, "third");
	all_down();
}

ATF_TC_WITHOUT_HEAD(any_read_fails_once);
ATF_TC_BODY(any_read_fails_once, tc)
{
	do {
		fprintf(stderr, "read %u fails\n", ++bad_read);
		run(mount_with_bad_read);
	} while (reads >= bad_read);
	ATF_CHECK_MSG(bad_read > 1, "the creator has read nothing");
}

static int joiner_fd;

static struct sim_fate
fail_joiner_read(void *arg, int fd, enum io_op op, uint64_t off, size_t len)
{
	struct sim_fate fate = { 0 };

	joiner_fd = MAX(joiner_fd, fd); /* the new node mounts last */
	if (fd == joiner_fd && op == IO_READ && nodes[2].waits && ++reads == 1)
		fate.error = EIO;
	return fate;
}

/* A mount that cannot read while it waits fails, and leaves nothing locked. */
static void
joiner_read_fails_body(void *arg)
{
	env_sim_disk(vol_env(), fail_joiner_read, NULL);
	cluster();
	begin_mount(2);
	refused(2, EIO, "");
	write_file(up(2), "third");
	read_file(nodes[0].fs, "third");
	all_down();
}

CASE(joiner_read_fails)

/* The creator and the new node die; with `all`, so does the second node. */
static void
half_made(bool all)
{
	int fd = open(IMG, O_RDWR);
	uint8_t master[512];
	fsblkcnt_t before;
	off_t at;

	cluster();
	at = (off_t)(nodes[0].fs->master->addr << nodes[0].fs->bshift);
	ATF_REQUIRE(pread(fd, master, sizeof(master), at) == sizeof(master));
	env_sim_latency(vol_env(), 3000, 1);
	before = vol_free(nodes[0].fs);
	begin_mount(2);
	await_making(1000);
	ATF_REQUIRE_EQ(0, log_flush(nodes[0].fs, LHF_NORMAL));
	ATF_REQUIRE_EQ(2, nodes[0].fs->njournals);
	simlm_kill(lm, 3);
	if (all)
		gfs_abort(nodes[1].fs, "killed by the test");
	die(0);
	if (all)
		die(1);
	gfs_abort(nodes[2].waiting, "killed by the test");
	ATF_REQUIRE(mount_result(2) != 0);
	if (all) {
		/* The cut loses the master directory's last home write. */
		ATF_REQUIRE(
		    pwrite(fd, master, sizeof(master), at) == sizeof(master));
		up(1);
	}
	close(fd);
	await_recovery(1);
	ATF_CHECK_EQ(before, vol_free(nodes[1].fs));
	up(0);
	write_file(up(2), "third");
	all_down();
}

static void
half_made_survivor_body(void *arg)
{
	half_made(false);
}

CASE(half_made_survivor)

static void
half_made_power_cut_body(void *arg)
{
	half_made(true);
}

CASE(half_made_power_cut)

static void
copy_without_journal_body(void *arg)
{
	fsblkcnt_t before;

	vol_copy(IMG, COPY);
	cluster();
	before = vol_free(nodes[0].fs);
	nodes[2].copy = true;
	begin_mount(2);
	refused(2, ENXIO, "this device is not the one");
	env_sleep(vol_env(), CALM_US);
	ATF_CHECK_EQ(before, vol_free(nodes[0].fs));
	all_down();
}

CASE(copy_without_journal)

/*
 * The member that must create the journal mounts after the one that needs it.
 */
static void
maker_comes_late_body(void *arg)
{
	waitq_init(&wq);
	lm = simlm_new(vol_env(), 1, 500);
	nodes[0].slow = true;
	begin_mount(0);
	up(1);
	write_file(up(2), "third");
	read_file(end_mount(0), "third");
	all_down();
}

CASE(maker_comes_late)

/* The writers have the first slots, so the new one gets a dirty journal. */
static void
leave_reader(unsigned writers)
{
	waitq_init(&wq);
	lm = simlm_new(vol_env(), 1, 500);
	nodes[2].readonly = true;
	for (unsigned i = 0; i < writers; i++)
		up(i);
	up(2);
	for (unsigned i = 0; i < writers; i++)
		write_file(nodes[i].fs, i == 0 ? "first" : "second");
	for (unsigned i = 0; i < writers; i++)
		gfs_abort(nodes[i].fs, "killed by the test");
	for (unsigned i = 0; i < writers; i++)
		die(i);
	env_sleep(vol_env(), CALM_US);
	ATF_REQUIRE(nodes[2].fs->recovering);
}

static void
reader_survives(unsigned writers)
{
	leave_reader(writers);
	nodes[3].readonly = true;
	begin_mount(3);
	refused(3, EROFS, "is dirty and the mount is read-only");
	up(0);
	await_recovery(2);
	read_file(nodes[2].fs, writers == 1 ? "first" : "second");
	/* A reader can leave while it waits, too. */
	write_file(nodes[0].fs, "later");
	die(0);
	env_sleep(vol_env(), CALM_US);
	vol_unmount(nodes[2].fs);
	read_file(up(0), "later");
	nodes[2].fs = NULL;
	all_down();
}

static void
one_writer_dies_body(void *arg)
{
	reader_survives(1);
}

CASE(one_writer_dies)

static void
two_writers_die_body(void *arg)
{
	reader_survives(2);
}

CASE(two_writers_die)

static void
replayed_on_a_copy_body(void *arg)
{
	bool replayed;

	leave_reader(2);
	vol_copy(IMG, COPY);
	nodes[3].copy = true;
	up(3);
	env_sleep(vol_env(), CALM_US);
	ATF_CHECK_MSG(nodes[2].fs->recovering, "the reader goes on too early");
	/* A reader of the copy holds the lock of the second journal. */
	nodes[1].copy = nodes[1].readonly = true;
	up(1);
	down(3);
	begin_mount(0);
	refused(0, EBUSY, "journal 1 is dirty");
	down(1);
	up(0);
	ATF_REQUIRE_EQ(0, recovery_replay(nodes[0].fs, 1, &replayed));
	ATF_REQUIRE_MSG(!replayed, "the writer has left a journal dirty");
	await_recovery(2);
	read_file(nodes[2].fs, "first");
	read_file(nodes[2].fs, "second");
	all_down();
}

CASE(replayed_on_a_copy)

static void
reader_waits(unsigned dead, const char *name)
{
	write_file(nodes[dead].fs, name);
	delay(nodes[0].fs, GL_JOURNAL, dead);
	late.busy = true;
	die(dead);
	env_sleep(vol_env(), CALM_US);
	nodes[3].readonly = true;
	begin_mount(3);
	env_sleep(vol_env(), CALM_US);
	ATF_REQUIRE_MSG(nodes[3].mounting, "%s", nodes[3].why);
	late.fs = NULL;
	read_file(end_mount(3), name);
	ATF_CHECK_EQ(1, nodes[3].fs->jid);
	down(3);
}

/* The reader gets the slot of the dead node, then one with a clean journal. */
static void
reader_meets_slow_writer_body(void *arg)
{
	cluster();
	reader_waits(1, "second");
	up(1);
	up(2);
	down(1);
	reader_waits(2, "third");
	all_down();
}

CASE(reader_meets_slow_writer)

/* Only the fourth node is left to confirm the device of the third. */
static void
overtaken_body(void *arg)
{
	cluster();
	begin_mount(2);
	await_making(1);
	delay(nodes[2].waiting, GL_NONDISK, GLN_MOUNT);
	env_sleep(vol_env(), CALM_US);
	write_file(up(3), "fourth");
	down(0);
	down(1);
	deliver();
	read_file(end_mount(2), "fourth");
	all_down();
}

CASE(overtaken)

/* The recovery ends a second before the newcomer takes the lock of its slot. */
static void
copy_during_recovery_body(void *arg)
{
	vol_copy(IMG, COPY);
	cluster();
	nodes[2].copy = nodes[2].slow = true;
	begin_mount(2);
	env_sleep(vol_env(), CALM_US / 10);
	delay(nodes[0].fs, GL_JOURNAL, 1);
	die(1);
	env_sleep(vol_env(), (uint64_t)CALM_US / 10 * 8);
	deliver();
	refused(2, ENXIO, "this device is not the one");
	ATF_CHECK_EQ(2, nodes[0].fs->njournals);
	all_down();
}

CASE(copy_during_recovery)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, a_third_and_a_fourth_node);
	ATF_TP_ADD_TC(tp, journals_new_to_the_survivor);
	ATF_TP_ADD_TC(tp, maker_dies_at_any_moment);
	ATF_TP_ADD_TC(tp, old_member_refuses);
	ATF_TP_ADD_TC(tp, journal_in_new_space);
	ATF_TP_ADD_TC(tp, files_in_new_space);
	ATF_TP_ADD_TC(tp, no_space);
	ATF_TP_ADD_TC(tp, space_runs_out);
	ATF_TP_ADD_TC(tp, any_read_fails_once);
	ATF_TP_ADD_TC(tp, joiner_read_fails);
	ATF_TP_ADD_TC(tp, half_made_survivor);
	ATF_TP_ADD_TC(tp, half_made_power_cut);
	ATF_TP_ADD_TC(tp, copy_without_journal);
	ATF_TP_ADD_TC(tp, maker_comes_late);
	ATF_TP_ADD_TC(tp, one_writer_dies);
	ATF_TP_ADD_TC(tp, two_writers_die);
	ATF_TP_ADD_TC(tp, replayed_on_a_copy);
	ATF_TP_ADD_TC(tp, reader_meets_slow_writer);
	ATF_TP_ADD_TC(tp, overtaken);
	ATF_TP_ADD_TC(tp, copy_during_recovery);
	return atf_no_error();
}
