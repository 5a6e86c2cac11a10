/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The rules of check/scrub.c, each against the worst writer: one that acts at
 * exactly the wrong moment of every pass.  Node 0 scrubs, node 1 writes, and
 * the volume is sound.  Times are simulated.  scrub_seeds_test has random
 * writers and real damage.
 */

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/inode/bmap.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/rgrp_int.h"
#include "libgfs/journal/log.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/gfs/scrubber.h"

enum {
	BSIZE = 4096,
	SECOND_US = 1000000,
	EARLY = 0,
	LATE = 1
};

static struct scrubber scrubber;
/* A pass visits the late ones in a later batch than the early ones. */
static struct ginode *files[2], *dirs[2];
static uint64_t block; /* the second one of a file */
static unsigned owner; /* of that block, or of the name */
static unsigned home;  /* the owner at the start of each pass */
static unsigned moves_left;
static void (*move)(void);
static bool stop, running;

static struct ginode *
make_dir(const char *name)
{
	struct ginode *ip;

	ATF_REQUIRE_EQ(0,
	    gfs_create(pair.root[1], name, S_IFDIR | 0700, 0, 0, NULL, NULL,
		true, &ip));
	return ip;
}

static void
populate(void)
{
	char name[16];

	dirs[EARLY] = make_dir("early");
	files[EARLY] = pair_file(pair.root[1], "a", BSIZE, 1);
	for (unsigned i = 0; i < SCRUB_LOANS; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		gfs_iput(pair_file(pair.root[1], name, 0, 0));
	}
	dirs[LATE] = make_dir("late");
	files[LATE] = pair_file(pair.root[1], "b", BSIZE, 1);
	ATF_REQUIRE(dirs[LATE]->addr > files[EARLY]->addr + SCRUB_LOANS);
	scrubber = (struct scrubber){ .fs = pair.fs[0],
		.fd = open(PAIR_IMG, O_RDONLY) };
}

static void
finish(void)
{
	for (unsigned i = 0; i < 2; i++) {
		gfs_iput(files[i]);
		gfs_iput(dirs[i]);
	}
	close(scrubber.fd);
}

static void
no_alarm(void)
{
	ATF_REQUIRE_EQ(0, scrubber_run(&scrubber));
	ATF_REQUIRE_MSG(scrubber.result.damaged == 0, "inode %ju: %s",
	    (uintmax_t)scrubber.first.inode, scrubber.first.what);
}

static void
sound_after(unsigned passes)
{
	no_alarm();
	ATF_REQUIRE_EQ(0, scrubber.result.skipped);
	ATF_REQUIRE_EQ(0, scrubber.result.undecided);
	ATF_REQUIRE_EQ_MSG(passes, scrubber.result.passes, "%u passes",
	    scrubber.result.passes);
}

static bool
lends(const struct scrub_call *c, const struct ginode *ip)
{
	for (unsigned i = 0; c->op == SCRUB_LEND_INODES && i < c->n; i++)
		if (c->number[i] == ip->addr)
			return true;
	return false;
}

/* S8; and the scrubbing node's own changes are only in its cache. */
static void
quiet_body(void)
{
	uint64_t inodes;
	unsigned locks;

	populate();
	locks = pair.fs[0]->glocks.n;
	sound_after(1);
	inodes = scrubber.result.inodes;
	gfs_iput(pair_file(pair.root[0], "mine", PAIR_MAX, 1));
	sound_after(1);
	ATF_REQUIRE_EQ(inodes + 1, scrubber.result.inodes);
	env_sleep(vol_env(), SECOND_US);
	ATF_REQUIRE(pair.fs[0]->glocks.n < locks + SCRUB_LOANS / 2);
	finish();
}
PAIR_CASE(quiet)

static void
second_scrub(void)
{
	struct scrubber other = { .fd = scrubber.fd };

	for (unsigned node = 0; node < 2; node++) {
		other.fs = pair.fs[node];
		ATF_REQUIRE_EQ(EBUSY, scrubber_run(&other));
	}
}

/* S8 */
static void
one_at_a_time_body(void)
{
	populate();
	scrubber.on_pass = second_scrub;
	sound_after(1);
	scrubber.on_pass = NULL;
	scrubber.fs = pair.fs[1];
	sound_after(1);

	vol_copy(PAIR_IMG, "copy.img");
	close(scrubber.fd);
	scrubber.fd = open("copy.img", O_RDONLY);
	ATF_REQUIRE_EQ(ENXIO, scrubber_run(&scrubber));
	finish();
}
PAIR_CASE(one_at_a_time)

/* Gives a file its second block, at this address unless that is 0. */
static uint64_t
give_block(struct ginode *ip, uint64_t wanted)
{
	struct extent e;
	struct gholder gh;
	size_t put;

	ATF_REQUIRE_EQ(0, inode_lock(ip, GLS_EX, 0, &gh));
	if (wanted != 0)
		ip->goal = wanted;
	glock_release(&gh);
	ATF_REQUIRE_EQ(0, gfs_write(ip, "x", 1, BSIZE, false, &put));
	ATF_REQUIRE_EQ(0, inode_lock(ip, GLS_SH, 0, &gh));
	ATF_REQUIRE_EQ(0, bmap_map(ip, 1, 1, false, &e));
	glock_release(&gh);
	ATF_REQUIRE(wanted == 0 || e.blkno == wanted);
	return e.blkno;
}

static void
move_block(void)
{
	const struct stat st = { .st_size = BSIZE };

	ATF_REQUIRE_EQ(0, gfs_setattr(files[owner], &st, GFS_SET_SIZE));
	ATF_REQUIRE_EQ(0, log_flush(pair.fs[1], LHF_NORMAL));
	owner = !owner;
	(void)give_block(files[owner], block);
}

/* As the first versions and the kernel do it. */
static void
move_block_and_zero_word(void)
{
	move_block();
	od_put32(rgrp_of(pair.fs[1], block)->gl->lm.lvb + RGRP_LVB_WATCH, 0);
}

static void
move_name(void)
{
	ATF_REQUIRE_EQ(0, gfs_rename(dirs[owner], "f", dirs[!owner], "f", 0));
	owner = !owner;
}

static void
move_between_batches(const struct scrub_call *c)
{
	if (c->n > 1 && lends(c, dirs[LATE]) && moves_left > 0) {
		ATF_REQUIRE(lends(c, files[LATE]));
		moves_left--;
		move();
	}
}

static void
move_back(void)
{
	if (owner != home)
		move();
}

/* From EARLY, each pass sees the block or name twice; from LATE, never. */
static void
chase(void (*fn)(void), unsigned from, unsigned moves)
{
	move = fn;
	moves_left = moves;
	owner = home = from;
	if (fn == move_name)
		gfs_iput(pair_file(dirs[from], "f", 0, 0));
	else
		block = give_block(files[from], 0);
	scrubber.on_call = move_between_batches;
	scrubber.on_pass = move_back;
}

/* S2 */
static void
seen_twice_body(void)
{
	populate();
	chase(move_block, EARLY, UINT_MAX);
	no_alarm();
	ATF_REQUIRE_EQ(5, scrubber.result.passes);
	ATF_REQUIRE_EQ(1, scrubber.result.undecided);
	finish();
}
PAIR_CASE(seen_twice)

/* S3: the third pass agrees, and so decides. */
static void
cleared_body(void)
{
	populate();
	chase(move_block, EARLY, 2);
	sound_after(3);
	finish();
}
PAIR_CASE(cleared)

/* S4 */
static void
never_seen_body(void)
{
	populate();
	chase(move_block, LATE, UINT_MAX);
	sound_after(3);
	finish();
}
PAIR_CASE(never_seen)

/* S5 */
static void
old_writer_body(void)
{
	populate();
	chase(move_block_and_zero_word, LATE, UINT_MAX);
	no_alarm();
	ATF_REQUIRE_EQ(1, scrubber.result.undecided);
	finish();
}
PAIR_CASE(old_writer)

/* A recovery may bring back an older copy of the value block. */
static void
move_block_and_recover(void)
{
	uint8_t *word = rgrp_of(pair.fs[1], block)->gl->lm.lvb + RGRP_LVB_WATCH;

	move_block();
	od_put32(word,
	    (uint32_t)(block - rgrp_of(pair.fs[1], block)->ri.data0 + 1));
	pair.fs[0]->generation++;
}

/* S5 */
static void
recovery_body(void)
{
	populate();
	chase(move_block_and_recover, LATE, UINT_MAX);
	no_alarm();
	ATF_REQUIRE_EQ(1, scrubber.result.undecided);
	finish();
}
PAIR_CASE(recovery)

/* S6 */
static void
renamed_body(void)
{
	populate();
	for (unsigned from = EARLY; from <= LATE; from++) {
		chase(move_name, from, UINT_MAX);
		no_alarm();
		ATF_REQUIRE_EQ(1, scrubber.result.undecided);
		ATF_REQUIRE_EQ(0, gfs_unlink(dirs[from], "f"));
	}
	finish();
}
PAIR_CASE(renamed)

/* After the pass has read the bitmap, the dinode's block becomes file data. */
static void
reuse_dinode(const struct scrub_call *c)
{
	if (c->op != SCRUB_LEND_INODES || c->n == 1 || !lends(c, dirs[EARLY]))
		return;
	scrubber.on_call = NULL;
	ATF_REQUIRE_EQ(0, gfs_unlink(dirs[LATE], "f"));
	env_sleep(vol_env(), SECOND_US);
	ATF_REQUIRE_EQ(0, log_flush(pair.fs[1], LHF_NORMAL));
	(void)give_block(files[LATE], block);
	ATF_REQUIRE_EQ(0, gfs_fsync(files[LATE], false));
}

/* S1 */
static void
freed_dinode_body(void)
{
	struct ginode *ip;

	populate();
	ip = pair_file(dirs[LATE], "f", 0, 0);
	block = ip->addr;
	gfs_iput(ip);
	scrubber.on_call = reuse_dinode;
	sound_after(2);
	finish();
}
PAIR_CASE(freed_dinode)

static struct ginode *busy[2]; /* a file and a directory */
static uint64_t longest_wait;

/* The scrub stands still, as after SIGSTOP, until the writer is through. */
static void
change_before_return(const struct scrub_call *c)
{
	static bool lent[2];
	const struct stat st = { .st_mode = 0700 };
	uint64_t began = env_now(vol_env());

	for (unsigned i = 0; i < 2; i++) {
		if (c->op == SCRUB_RETURN && lent[i])
			ATF_REQUIRE_EQ(0,
			    gfs_setattr(busy[i], &st, GFS_SET_MODE));
		lent[i] =
		    c->op != SCRUB_RETURN && (lent[i] || lends(c, busy[i]));
	}
	longest_wait = MAX(longest_wait, env_now(vol_env()) - began);
}

/* S7, S5: the file's blocks and the directory's names are not reported. */
static void
always_broken_body(void)
{
	populate();
	gfs_iput(pair_file(dirs[LATE], "f", 0, 0));
	scrubber.on_call = change_before_return;
	for (unsigned node = 0; node < 2; node++) {
		busy[0] = pair_find(pair.root[node], "b");
		busy[1] = pair_find(pair.root[node], "late");
		longest_wait = 0;
		no_alarm();
		ATF_REQUIRE_EQ(2, scrubber.result.skipped);
		ATF_REQUIRE(scrubber.result.undecided > 0);
		ATF_REQUIRE(longest_wait > SECOND_US / 10);
		ATF_REQUIRE(longest_wait < SECOND_US / 2);
		gfs_iput(busy[0]);
		gfs_iput(busy[1]);
	}
	finish();
}
PAIR_CASE(always_broken)

static void
hammer(void *arg)
{
	while (!stop) {
		ATF_REQUIRE_EQ(0, pair_write(arg, BSIZE, 2));
		env_sleep(vol_env(), 200);
	}
	running = false;
}

static void
slow_reader(const struct scrub_call *c)
{
	if (c->op == SCRUB_RETURN)
		env_sleep(vol_env(), 5000);
}

/* S7: a large file that is always being written is still checked. */
static void
kept_body(void)
{
	struct ginode *ip;
	size_t put;

	populate();
	for (uint64_t i = 1; i < 80; i++)
		ATF_REQUIRE_EQ(0,
		    gfs_write(files[LATE], "x", 1, i << 21, false, &put));
	scrubber.on_call = slow_reader;
	for (unsigned node = 0; node < 2; node++) {
		ip = pair_find(pair.root[node], "b");
		stop = false;
		running = env_spawn(vol_env(), hammer, ip, "hammer") != NULL;
		sound_after(1);
		for (stop = true; running;)
			env_sleep(vol_env(), 1000);
		gfs_iput(ip);
	}
	finish();
}
PAIR_CASE(kept)

static void
add_name(void)
{
	static struct rnd r;
	char name[256];

	(void)snprintf(name, sizeof(name), "%0255u", rnd_u32(&r));
	ATF_REQUIRE_EQ(0, gfs_link(files[EARLY], dirs[LATE], name));
}

static void
add_names_until_depth(unsigned depth)
{
	while (dirs[LATE]->depth < depth)
		add_name();
}

static void
double_between_parts(const struct scrub_call *c)
{
	static unsigned parts;

	if (c->n == 1 && lends(c, dirs[LATE]) && ++parts == 3)
		add_names_until_depth(dirs[LATE]->depth + 1U);
}

/* S7: in a larger hash table, the next part would begin amid a leaf's slots. */
static void
table_doubles_body(void)
{
	populate();
	add_names_until_depth(9);
	scrubber.part = 1;
	sound_after(1);
	scrubber.on_call = double_between_parts;
	no_alarm();
	ATF_REQUIRE_EQ(10, dirs[LATE]->depth);
	ATF_REQUIRE_EQ(0, scrubber.result.undecided);
	finish();
}
PAIR_CASE(table_doubles)

static struct rnd shapes = { 1 };
static unsigned reshaped;

/* The offsets reach a tree of height 3.  Half of them need only height 2. */
static void
reshape_file(void)
{
	const unsigned span = rnd_below(&shapes, 2) == 0 ? 400 : 1200;
	const uint64_t off = (uint64_t)rnd_below(&shapes, span) << 21;
	const struct stat st = { .st_size = (off_t)off };
	size_t put;

	if (rnd_below(&shapes, 16) == 0)
		ATF_REQUIRE_EQ(0, gfs_setattr(files[LATE], &st, GFS_SET_SIZE));
	else
		ATF_REQUIRE_EQ(0,
		    gfs_write(files[LATE], "x", 1, off, false, &put));
}

static void
reshape_between_parts(const struct scrub_call *c)
{
	if (c->n == 1 && lends(c, files[LATE])) {
		reshape_file();
		reshaped++;
	}
	for (unsigned i = 0; i < 20 && c->n == 1 && lends(c, dirs[LATE]); i++)
		add_name();
}

/* S7: between parts, leaves split, and a file shrinks or gains height. */
static void
reshaped_body(void)
{
	uint64_t blocks;
	size_t put;

	populate();
	for (uint64_t i = 1; i < 30; i++)
		ATF_REQUIRE_EQ(0,
		    gfs_write(files[LATE], "x", 1, i << 24, false, &put));
	while (dirs[LATE]->blocks < 70)
		add_name();
	blocks = dirs[LATE]->blocks;
	scrubber.part = 4;
	scrubber.on_call = reshape_between_parts;
	no_alarm();
	ATF_REQUIRE(scrubber.result.passes > 2 && reshaped > 10);
	ATF_REQUIRE(dirs[LATE]->blocks > blocks);
	ATF_REQUIRE_EQ(3, files[LATE]->height);
	scrubber.on_call = NULL;
	sound_after(1);
	finish();
}
PAIR_CASE(reshaped)

/* If node 0 were lost, a lock that it has kept would block node 1. */
static void
not_kept(enum glock_type type, uint64_t number)
{
	const struct glock *gl;

	env_sleep(vol_env(), SECOND_US);
	gl = glock_find(pair.fs[0], type, number);
	ATF_REQUIRE(gl == NULL || gl->state == GLS_UN);
}

/* The next part asks for the lock while it is still leaving. */
static void
parts_leave_body(void)
{
	size_t put;

	populate();
	for (uint64_t i = 1; i < 4; i++)
		ATF_REQUIRE_EQ(0,
		    gfs_write(files[LATE], "x", 1, i << 21, false, &put));
	scrubber.part = 1;
	sound_after(1);
	not_kept(GL_INODE, files[LATE]->addr);
	finish();
}
PAIR_CASE(parts_leave)

static void
watch_leaves_body(void)
{
	populate();
	chase(move_block, LATE, 2);
	sound_after(3);
	not_kept(GL_RGRP, rgrp_of(pair.fs[0], block)->ri.addr);
	finish();
}
PAIR_CASE(watch_leaves)

static uint64_t freeze_id;

static void
move_back_and_freeze(void)
{
	char why[256];

	move_back();
	if (scrubber.result.passes == 2)
		ATF_REQUIRE_EQ_MSG(0,
		    gfs_freeze(pair.fs[1], 60ULL * SECOND_US, &freeze_id, why,
			sizeof(why)),
		    "%s", why);
}

/* The third pass sets a watch in a frozen volume.  A write fails the thaw. */
static void
frozen_body(void)
{
	char why[256];

	populate();
	chase(move_block, LATE, 2);
	scrubber.on_pass = move_back_and_freeze;
	sound_after(3);
	scrubber.on_pass = NULL;
	scrubber.fs = pair.fs[1];
	sound_after(1);
	ATF_REQUIRE(gfs_frozen(pair.fs[0]));
	ATF_REQUIRE_EQ_MSG(0, gfs_thaw(pair.fs[1], freeze_id, why, sizeof(why)),
	    "%s", why);
	finish();
}
PAIR_CASE(frozen)

static void
slow_holder(void *arg)
{
	struct gholder gh;

	ATF_REQUIRE_EQ(0, inode_lock(arg, GLS_EX, GLF_BESIDE, &gh));
	while (!stop)
		env_sleep(vol_env(), 1000);
	glock_release(&gh);
	running = false;
}

static void
time_reader(void *arg)
{
	uint64_t began = env_now(vol_env());
	struct stat st;

	ATF_REQUIRE_EQ(0, gfs_getattr(arg, &st));
	longest_wait = env_now(vol_env()) - began;
}

/* S7: a request to keep a lock, behind a slow write, delays a reader. */
static void
queued_body(void)
{
	struct scrub_call c = { .op = SCRUB_BEGIN };
	struct ginode *ip;

	populate();
	ip = pair_find(pair.root[0], "b");
	running = env_spawn(vol_env(), slow_holder, ip, "holder") != NULL;
	env_sleep(vol_env(), SECOND_US);
	ATF_REQUIRE_EQ(0, scrub_serve(pair.fs[0], 1, &c));
	c = (struct scrub_call){ .op = SCRUB_LEND_INODES };
	ATF_REQUIRE_EQ(0, scrub_serve(pair.fs[0], 1, &c));
	c = (struct scrub_call){ SCRUB_LEND_INODES, 1, .keep = true,
		.number = { ip->addr } };
	ATF_REQUIRE(env_spawn(vol_env(), time_reader, ip, "reader") != NULL);
	ATF_REQUIRE_EQ(0, scrub_serve(pair.fs[0], 1, &c));
	for (stop = true; running;)
		env_sleep(vol_env(), 1000);
	ATF_REQUIRE(longest_wait < SECOND_US / 2);
	gfs_iput(ip);
	finish(); /* The unmount ends the scrub. */
}
PAIR_CASE(queued)

static void
deliver_late(void *arg)
{
	env_sleep(vol_env(), 30 * SECOND_US);
	pair_deliver();
	running = false;
}

/* S4: a mount that hangs with the group leaves its block undecided. */
static void
watch_times_out_body(void)
{
	struct scrub_call c = { .op = SCRUB_BEGIN };

	populate();
	ATF_REQUIRE_EQ(0, rgrp_fresh(pair.fs[0]));
	ATF_REQUIRE_EQ(0, scrub_serve(pair.fs[0], 1, &c));
	pair_delay(GL_RGRP, rgrp_of(pair.fs[0], files[LATE]->addr)->ri.addr);
	running = env_spawn(vol_env(), deliver_late, NULL, "late") != NULL;
	c = (struct scrub_call){ SCRUB_WATCH, 1,
		.number = { files[LATE]->addr } };
	ATF_REQUIRE_EQ(0, scrub_serve(pair.fs[0], 1, &c));
	ATF_REQUIRE_MSG(running, "the call has waited for the lock");
	ATF_REQUIRE_EQ(WATCH_UNKNOWN, c.result);
	while (running)
		env_sleep(vol_env(), SECOND_US);
	finish();
}
PAIR_CASE(watch_times_out)

static void
grow_under_the_pass(const struct scrub_call *c)
{
	const uint64_t size = 64 << 20;
	uint64_t added;
	char why[256];

	if (c->n == 1 || !lends(c, dirs[LATE]))
		return;
	scrubber.on_call = NULL;
	ATF_REQUIRE(truncate(PAIR_IMG, 2 * (off_t)size) == 0);
	ATF_REQUIRE_EQ(0, gfs_grow(pair.fs[1], &added, why, sizeof(why)));
	(void)give_block(files[LATE], size / BSIZE + 100);
}

static void
growing_body(void)
{
	populate();
	scrubber.on_call = grow_under_the_pass;
	no_alarm();
	ATF_REQUIRE(scrubber.on_call == NULL);
	ATF_REQUIRE_EQ(0, scrubber.result.undecided);
	finish();
}
PAIR_CASE(growing)

static struct gfs *third;

static void
mount_third(void *arg)
{
	static struct simlm_opts opts;
	const struct gfs_mount gm = { .device = PAIR_IMG,
		.fd = -1,
		.lm = &lm_sim,
		.lm_opts = &opts };
	char why[256];

	opts = (struct simlm_opts){ pair.lm, 3 };
	ATF_REQUIRE_EQ_MSG(0,
	    gfs_mount(vol_env(), &gm, &third, why, sizeof(why)), "%s", why);
}

/* S8: a node gets a new journal, and locks its new change files for good. */
static void
new_journal_body(void)
{
	populate();
	scrubber.on_call = slow_reader;
	ATF_REQUIRE(env_spawn(vol_env(), mount_third, NULL, "mount") != NULL);
	while (third == NULL)
		no_alarm();
	sound_after(1);
	vol_unmount(third);
	finish();
}
PAIR_CASE(new_journal)

static void
throttled_body(void)
{
	uint64_t began, took[2];

	populate();
	sound_after(1);
	scrubber.on_call = slow_reader;
	for (unsigned i = 0; i < 2; i++) {
		scrubber.percent = i == 0 ? 100 : 10;
		env_sleep(vol_env(), SECOND_US);
		began = env_now(vol_env());
		sound_after(1);
		took[i] = env_now(vol_env()) - began;
	}
	ATF_REQUIRE(took[1] > 6 * took[0] && took[1] < 12 * took[0]);
	finish();
}
PAIR_CASE(throttled)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, quiet);
	ATF_TP_ADD_TC(tp, one_at_a_time);
	ATF_TP_ADD_TC(tp, seen_twice);
	ATF_TP_ADD_TC(tp, cleared);
	ATF_TP_ADD_TC(tp, never_seen);
	ATF_TP_ADD_TC(tp, old_writer);
	ATF_TP_ADD_TC(tp, recovery);
	ATF_TP_ADD_TC(tp, renamed);
	ATF_TP_ADD_TC(tp, freed_dinode);
	ATF_TP_ADD_TC(tp, always_broken);
	ATF_TP_ADD_TC(tp, kept);
	ATF_TP_ADD_TC(tp, table_doubles);
	ATF_TP_ADD_TC(tp, reshaped);
	ATF_TP_ADD_TC(tp, parts_leave);
	ATF_TP_ADD_TC(tp, watch_leaves);
	ATF_TP_ADD_TC(tp, frozen);
	ATF_TP_ADD_TC(tp, queued);
	ATF_TP_ADD_TC(tp, watch_times_out);
	ATF_TP_ADD_TC(tp, growing);
	ATF_TP_ADD_TC(tp, new_journal);
	ATF_TP_ADD_TC(tp, throttled);
	return atf_no_error();
}
