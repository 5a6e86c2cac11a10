/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves L13 of libgfs/journal/log.c and R15 of recovery.c.  A node hands a
 * file over in each way, and its log makes one more round.  Then each header
 * and each block of revokes in that log is damaged in turn.  No replay undoes
 * the file's last change, and only an unreadable block may need an operator.
 */

#include <errno.h>
#include <malloc.h>
#include <stdio.h>
#include <time.h>

#include "libgfs/journal/jindex.h"
#include "libgfs/journal/log_int.h"
#include "regress/rig/gfs/faulty_disk.h"
#include "regress/rig/gfs/pair.h"

#define OK(call)  ATF_REQUIRE_EQ(0, (call))
#define PERIOD_US UINT64_C(1000000)

enum {
	/* The giver has the last journal, so no other replay hides its own. */
	TAKER,
	GIVER,
	JOURNAL = (8 << 20) / FAULTY_BSIZE,
	RECORD = 100 /* the file has one for each version, in its dinode */
};

static uint64_t journal[JOURNAL]; /* of the giver */
static uint32_t first;		  /* block of that journal in the scene */
static uint8_t version;		  /* of the file */
static bool refusable;		  /* a mount may leave the log to the checker */

/* The simulated clock begins years before the real one, which mkfs uses. */
static void
set_clock(unsigned seconds)
{
	env_sleep(vol_env(),
	    ((uint64_t)time(NULL) + seconds) * 1000000 -
		env_wall_ns(vol_env()) / 1000);
}

static void
change_file(unsigned node)
{
	struct ginode *ip = pair_find(pair.root[node], "f");

	version++;
	OK(pair_write(ip, (size_t)version * RECORD, version));
	OK(gfs_fsync(ip, false));
	gfs_iput(ip);
}

static void
expect_file(struct ginode *root)
{
	struct ginode *ip = pair_find(root, "f");

	pair_expect(ip, (size_t)version * RECORD, version);
	gfs_iput(ip);
}

/* The giver keeps the lock in SH, and the file's images in its log. */
static void
change_and_share(void)
{
	struct ginode *ip = pair_find(pair.root[GIVER], "f");

	change_file(GIVER);
	expect_file(pair.root[TAKER]);
	while (ip->gl->busy) /* the answer to its conversion may be late */
		env_sleep(vol_env(), 100);
	ATF_REQUIRE_EQ(GLS_SH, ip->gl->state);
	ATF_REQUIRE(glock_in_log(ip->gl));
	gfs_iput(ip);
}

static void
change_other_file(unsigned node)
{
	struct ginode *ip = pair_find(pair.root[node], "g");
	size_t put;

	OK(gfs_write(ip, "x", 1, 0, true, &put));
	OK(gfs_fsync(ip, false));
	gfs_iput(ip);
}

/* Leaves an image in the giver's log that is not home, and holds the tail. */
static void
hold_tail(void)
{
	pair_refuse_sweeps(GIVER);
	change_other_file(GIVER);
}

/* Returns the headers that the giver writes in so many rounds. */
static uint64_t
pass_rounds(unsigned n)
{
	const struct log_stats *st = &pair.fs[GIVER]->log->stats;
	uint64_t before = st->headers;

	env_sleep(vol_env(), n * PERIOD_US + PERIOD_US / 100);
	return st->headers - before;
}

static void
make_files(void *arg)
{
	struct gfs *fs;

	set_clock(300);
	fs = vol_mount(PAIR_IMG);
	gfs_iput(pair_file(fs->root, "f", 0, 0));
	gfs_iput(pair_file(fs->root, "g", 0, 0));
	vol_unmount(fs);
}

static void
play_and_crash(void *scene)
{
	set_clock(600);
	pair_up();
	for (uint32_t i = 0; i < JOURNAL; i++)
		journal[i] = jindex_map(pair.fs[0]->journals[GIVER], i);
	env_sleep(vol_env(), 3 * PERIOD_US + PERIOD_US / 2);
	first = pair.fs[GIVER]->log->head;
	(*(void (**)(void))scene)();
	for (unsigned i = 0; i < 2; i++)
		if (pair.fs[i] != NULL)
			pair_kill(i);
	for (unsigned i = 0; i < 2; i++)
		if (pair.fs[i] != NULL)
			pair_bury(i);
	env_sleep(vol_env(), PERIOD_US);
	pair_down();
}

static void
mount_and_read(void *arg)
{
	struct gfs *fs;
	char why[256];

	set_clock(3600);
	faulty_attach();
	if (faulty_mount(&fs, why, sizeof(why)) != 0) {
		ATF_REQUIRE_MSG(refusable, "%s", why);
		OK(faulty_check(true));
		ATF_REQUIRE_MSG(faulty_mount(&fs, why, sizeof(why)) == 0, "%s",
		    why);
	}
	expect_file(fs->root);
	vol_unmount(fs);
}

/* In a block of revokes, the flipped bit belongs to the first address. */
static void
damage_block(uint32_t at)
{
	uint8_t b[FAULTY_BSIZE];

	(void)fprintf(stderr, "block %u\n", at);
	faulty_rewind();
	faulty_read(journal[at], b);
	b[OD_LD_SIZE] ^= 1;
	faulty_write(journal[at], b);
	refusable = false;
	vol_run(mount_and_read, NULL);

	faulty_rewind();
	faulty.bad = journal[at];
	faulty.nbad = 1;
	refusable = true;
	vol_run(mount_and_read, NULL);
}

static void
make_scene(void (*scene)(void))
{
	pair.commit_us = PERIOD_US;
	vol_make(PAIR_IMG, 40, FAULTY_BSIZE, 2);
	vol_run(make_files, NULL);
	vol_run(play_and_crash, (void *)&scene);
	faulty_open(PAIR_IMG);
}

static void
try_scene(void (*scene)(void))
{
	uint32_t places[32], n = 0;
	uint8_t b[FAULTY_BSIZE];
	struct log_header h;
	struct log_desc d;
	uint64_t seq = 0;

	make_scene(scene);
	for (uint32_t at = first;; at = (at + d.length) % JOURNAL) {
		ATF_REQUIRE(n < NITEMS(places));
		faulty_read(journal[at], b);
		if (ld_decode(&d, b, sizeof(b)) == OD_OK) {
			if (d.type == GFS2_LOG_DESC_REVOKE)
				places[n++] = at;
			continue;
		}
		if (lh_decode(&h, b, sizeof(b), at) != OD_OK || h.seq < seq)
			break;
		places[n++] = at;
		seq = h.seq;
		d.length = 1;
	}
	ATF_REQUIRE(n > 1);
	vol_run(mount_and_read, NULL);
	for (uint32_t i = 0; i < n; i++)
		damage_block(places[i]);
}

#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		try_scene(play_##name);                                        \
	}

static void
play_by_tail(void)
{
	change_file(GIVER);
	change_file(TAKER);
	(void)pass_rounds(1);
}
CASE(by_tail)

static void
play_by_revoke(void)
{
	hold_tail();
	change_file(GIVER);
	change_file(TAKER);
	(void)pass_rounds(1);
}
CASE(by_revoke)

/* The next commit is not the log fiber's. */
static void
play_then_commit(void)
{
	hold_tail();
	change_file(GIVER);
	change_file(TAKER);
	change_other_file(GIVER);
	ATF_REQUIRE_EQ(0, pass_rounds(1));
}
CASE(then_commit)

/* ail.4 has moved the tail, so the hand-over itself writes nothing. */
static void
play_read_then_written(void)
{
	change_and_share();
	(void)pass_rounds(1);
	change_file(TAKER);
	(void)pass_rounds(1);
}
CASE(read_then_written)

/* A replay of the first version would undo a change that a reader has seen. */
static void
play_read(void)
{
	hold_tail();
	change_file(GIVER);
	change_and_share();
	(void)pass_rounds(1);
}
CASE(read)

/* L6: the commit that would repeat the revoke has a new image. */
static void
play_taken_back(void)
{
	hold_tail();
	change_file(GIVER);
	change_file(TAKER);
	change_file(GIVER);
}

ATF_TC_WITHOUT_HEAD(taken_back);
ATF_TC_BODY(taken_back, tc)
{
	make_scene(play_taken_back);
	vol_run(mount_and_read, NULL);
}

static void
play_unmounted(void)
{
	change_file(GIVER);
	gfs_iput(pair.root[GIVER]);
	vol_unmount(pair.fs[GIVER]);
	pair.fs[GIVER] = NULL;
	change_file(TAKER);
}
CASE(unmounted)

static void
play_replayed(void)
{
	change_file(GIVER);
	pair_kill(GIVER);
	pair_bury(GIVER);
	change_file(TAKER);
}
CASE(replayed)

static void
play_crash(void)
{
	change_file(GIVER);
	first = pair.fs[GIVER]->log->head;
}

static void
expect_no_mount(void *arg)
{
	struct gfs *fs;
	char why[256];

	set_clock(3600);
	faulty_attach();
	ATF_REQUIRE_EQ(EIO, faulty_mount(&fs, why, sizeof(why)));
}

/* R15 for a refused second header, and R5 for a write in doubt. */
ATF_TC_WITHOUT_HEAD(second_refused);
ATF_TC_BODY(second_refused, tc)
{
	static const int errors[] = { ENODATA, ENOSPC, EIO };

	make_scene(play_crash);
	for (size_t i = 0; i < NITEMS(errors); i++) {
		faulty_rewind();
		faulty.unwritable = journal[(first + 1) % JOURNAL];
		faulty.write_error = errors[i];
		vol_run(errors[i] == EIO ? expect_no_mount : mount_and_read,
		    NULL);
	}
}

/* A round adds one header, and an idle log then rests. */
static void
play_costs(void)
{
	const struct log_stats *st = &pair.fs[GIVER]->log->stats;
	uint64_t blocks;

	change_file(GIVER);
	ATF_REQUIRE_EQ(0, pass_rounds(3));
	change_file(TAKER);
	ATF_REQUIRE_EQ(1, pass_rounds(3));
	hold_tail();
	change_file(GIVER);
	change_file(TAKER);
	ATF_REQUIRE_EQ(1, pass_rounds(3));

	/* After revokes, a header that moves the tail still has no body. */
	change_file(GIVER);
	change_file(TAKER);
	dev_set_hook(pair.fs[GIVER]->dev, NULL, NULL);
	blocks = st->blocks;
	change_other_file(TAKER);
	ATF_REQUIRE_EQ(blocks + 1, st->blocks);
}

ATF_TC_WITHOUT_HEAD(costs);
ATF_TC_BODY(costs, tc)
{
	make_scene(play_costs);
}

ATF_TP_ADD_TCS(tp)
{
	/* Fresh pages for each buffer would take most of the time. */
	(void)mallopt(M_MMAP_THRESHOLD, 32 << 20);
	(void)mallopt(M_TRIM_THRESHOLD, 256 << 20);
	ATF_TP_ADD_TC(tp, by_tail);
	ATF_TP_ADD_TC(tp, by_revoke);
	ATF_TP_ADD_TC(tp, then_commit);
	ATF_TP_ADD_TC(tp, read_then_written);
	ATF_TP_ADD_TC(tp, read);
	ATF_TP_ADD_TC(tp, taken_back);
	ATF_TP_ADD_TC(tp, unmounted);
	ATF_TP_ADD_TC(tp, replayed);
	ATF_TP_ADD_TC(tp, second_refused);
	ATF_TP_ADD_TC(tp, costs);
	return atf_no_error();
}
