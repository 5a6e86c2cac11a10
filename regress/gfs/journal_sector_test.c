/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Puts a bad sector at each place of a journal in turn (R12 and R13 of
 * recovery.c, salvage.c).  A sector that no replay needs costs nothing.  Any
 * other stops a mount, which names it.  The checker then needs --lose, keeps
 * most files, names the others, and spares those of the other node.
 */

#include <linux/fs.h>

#include <errno.h>
#include <stdio.h>

#include "libgfs/journal/log_int.h"
#include "libgfs/journal/mmp.h"
#include "regress/rig/gfs/faulty_disk.h"
#include "regress/rig/gfs/pair.h"

#define OK(call) ATF_REQUIRE_EQ(0, (call))

enum {
	JOURNAL = (8 << 20) / FAULTY_BSIZE,
	FILES = 8,  /* of node 1, in /d */
	OTHERS = 6, /* of node 0, in /o */
	SIZE = 9000
};

enum scene {
	CRASH,	   /* node 1 has written little home */
	HANDOVER,  /* it has revoked blocks, which node 0 has used since */
	SETTLED,   /* its last header has moved the tail instead */
	UNMOUNTED, /* its journal is clean */
	WRAPPED	   /* the active log passes the end of the journal */
};

enum role {
	UNNEEDED,
	IMAGE,
	DESCRIPTOR,
	REVOKES,
	HEAD
};

static enum scene scene;
static uint64_t journal[JOURNAL]; /* of node 1 */
static enum role roles[JOURNAL];
static struct log_header head;
static struct gfs *fs;
static char why[256];
static char found_name[24]; /* of /d in lost+found */
static bool blank; /* the sectors are zeroes, as in a copy of the disk */

static const char *
name_file(unsigned i)
{
	static char name[16];

	(void)snprintf(name, sizeof(name), "f%u", i);
	return name;
}

static struct ginode *
make_dir(unsigned node, const char *name)
{
	struct ginode *dir;

	OK(gfs_create(pair.root[node], name, S_IFDIR | 0700, 0, 0, NULL, NULL,
	    true, &dir));
	return dir;
}

static void
sync_and_put(struct ginode *ip)
{
	OK(gfs_fsync(ip, false));
	gfs_iput(ip);
	env_sleep(vol_env(), 5000);
}

/* Node 0 rewrites a file of node 1, and fills blocks that node 1 has freed. */
static void
reuse_blocks(struct ginode *own, uint64_t freed)
{
	struct ginode *dir = pair_find(pair.root[0], "d");
	struct ginode *ip = pair_find(dir, name_file(0));

	OK(pair_write(ip, PAIR_MAX, 100));
	sync_and_put(ip);
	gfs_iput(dir);
	for (unsigned i = 0; i < OTHERS; i++) {
		ip = pair_find(own, name_file(i));
		ip->goal = freed + (uint64_t)i * 3;
		OK(pair_write(ip, SIZE, (uint8_t)(50 + i)));
		sync_and_put(ip);
	}
}

/* Creates and removes files.  Returns the block of the first dinode. */
static uint64_t
free_dinodes(struct ginode *dir)
{
	struct ginode *ip;
	uint64_t first = 0;

	for (unsigned i = 100; i < 106; i++) {
		ip = pair_file(dir, name_file(i), 1, 1);
		first = first != 0 ? first : ip->addr;
		gfs_iput(ip);
	}
	OK(gfs_fsync(dir, false));
	for (unsigned i = 100; i < 106; i++)
		OK(gfs_unlink(dir, name_file(i)));
	env_sleep(vol_env(), 100000);
	OK(log_flush(pair.fs[1], LHF_NORMAL));
	return first;
}

static void
settle_log(struct gfs *node)
{
	OK(ail_write(node->log, SIZE_MAX));
	node->log->space_wanted = true;
	log_kick(node->log);
	env_sleep(vol_env(), 100000);
	ATF_REQUIRE(log_used(node->log) <= 1);
}

static void
play_scene(void *arg)
{
	bool shared = scene == HANDOVER || scene == SETTLED;
	struct ginode *own, *dir, *ip;
	uint64_t freed = 0;

	pair_up();
	for (uint32_t i = 0; i < JOURNAL; i++)
		journal[i] = jindex_map(pair.fs[1]->journals[1], i);
	own = make_dir(0, "o");
	for (unsigned i = 0; i < OTHERS; i++)
		sync_and_put(pair_file(own, name_file(i), shared ? 1 : SIZE,
		    (uint8_t)(50 + i)));
	while (scene == WRAPPED && pair.fs[1]->log->head != JOURNAL - 20)
		OK(log_sign(pair.fs[1], &head.seq, &head.blkno));
	dir = make_dir(1, "d");
	(void)snprintf(found_name, sizeof(found_name), "#%llu",
	    (unsigned long long)dir->addr);
	for (unsigned i = 0; i < FILES; i++) {
		if (shared && i == FILES / 2)
			freed = free_dinodes(dir);
		ip = pair_file(dir, name_file(i), 0, 0);
		if (i == 2)
			OK(gfs_setflags(ip, FS_JOURNAL_DATA_FL));
		OK(pair_write(ip, SIZE, (uint8_t)(i + 1)));
		sync_and_put(ip);
	}
	gfs_iput(dir);
	if (scene == SETTLED)
		settle_log(pair.fs[1]);
	if (shared)
		reuse_blocks(own, freed);
	gfs_iput(own);
	if (scene != UNMOUNTED) {
		settle_log(pair.fs[0]);
		pair_kill(0);
		pair_kill(1);
		pair_bury(0);
		pair_bury(1);
		env_sleep(vol_env(), 1000000);
	}
	pair_down();
}

static bool
read_descriptor(uint32_t at, struct log_desc *d, uint8_t *b)
{
	faulty_read(journal[at % JOURNAL], b);
	return ld_decode(d, b, FAULTY_BSIZE) == OD_OK;
}

/* An image or a revoke makes the earlier images of its block unneeded. */
static void
note_descriptor(uint32_t at, const struct log_desc *d, const uint8_t *b)
{
	static uint64_t homes[JOURNAL];
	size_t size = d->type == GFS2_LOG_DESC_JDATA ? 16 : 8;
	bool revokes = d->type == GFS2_LOG_DESC_REVOKE;

	roles[at] = revokes ? REVOKES : DESCRIPTOR;
	for (uint32_t i = 0; i < d->items; i++) {
		uint64_t home = od_get64(b + OD_LD_SIZE + i * size);

		for (uint32_t k = 0; k < JOURNAL; k++)
			if (roles[k] == IMAGE && homes[k] == home)
				roles[k] = UNNEEDED;
		if (revokes)
			continue;
		roles[(at + 1 + i) % JOURNAL] = IMAGE;
		homes[(at + 1 + i) % JOURNAL] = home;
	}
}

static void
find_roles(void)
{
	uint8_t b[FAULTY_BSIZE];
	struct log_header h;
	struct log_desc d;

	head.seq = 0;
	for (uint32_t at = 0; at < JOURNAL; at++) {
		faulty_read(journal[at], b);
		if (lh_decode(&h, b, sizeof(b), at) == OD_OK &&
		    h.seq > head.seq)
			head = h;
	}
	for (uint32_t at = head.tail; at != head.blkno; at %= JOURNAL) {
		if (read_descriptor(at, &d, b))
			note_descriptor(at, &d, b);
		else
			d.length = 1;
		at += d.length;
	}
	roles[head.blkno] = roles[(head.blkno + 1) % JOURNAL] = HEAD;
}

static bool
has_contents(const char *dirname, unsigned i, size_t size, uint8_t value)
{
	uint8_t buf[PAIR_MAX];
	struct ginode *dir, *ip;
	size_t got = 0;

	/* The directory may have lost its name. */
	if (gfs_lookup(fs->root, dirname, &dir) != 0) {
		ATF_REQUIRE_MATCH("/lost.found/#", faulty.report);
		ip = pair_find(fs->root, "lost+found");
		dir = pair_find(ip, found_name);
		gfs_iput(ip);
	}
	if (gfs_lookup(dir, name_file(i), &ip) == 0) {
		OK(gfs_read(ip, buf, sizeof(buf), 0, &got));
		gfs_iput(ip);
	}
	gfs_iput(dir);
	return got == size && buf[0] == value &&
	    memcmp(buf, buf + 1, size - 1) == 0;
}

/* Returns how many files are lost.  The report must have a line for each. */
static unsigned
count_lost_files(void)
{
	bool shared = scene == HANDOVER || scene == SETTLED;
	unsigned lost = 0;
	char path[32];

	for (unsigned i = 0; i < OTHERS; i++)
		ATF_REQUIRE_MSG(has_contents("o", i, SIZE, (uint8_t)(50 + i)),
		    "/o/f%u is lost: %s", i, faulty.report);
	ATF_REQUIRE_MSG(!shared || has_contents("d", 0, PAIR_MAX, 100),
	    "the change of node 0 is lost: %s", faulty.report);
	for (unsigned i = shared; i < FILES; i++) {
		if (has_contents("d", i, SIZE, (uint8_t)(i + 1)))
			continue;
		lost++;
		(void)snprintf(path, sizeof(path), "/d/f%u: ", i);
		/* A group that is lost with its descriptor shows no file. */
		ATF_REQUIRE_MSG((faulty.nbad > 1 && faulty.res.lost_journal) ||
			strstr(faulty.report, path) != NULL ||
			strstr(faulty.report, "/d: ") != NULL,
		    "%sis not named: %s", path, faulty.report);
	}
	return lost;
}

/* The mount leaves the sector bad, and the volume sound. */
static unsigned
mount_and_count(void)
{
	unsigned lost;

	ATF_REQUIRE_MSG(faulty_mount(&fs, why, sizeof(why)) == 0, "%s", why);
	lost = count_lost_files();
	vol_unmount(fs);
	OK(faulty_check(false));
	ATF_REQUIRE_MSG(faulty.res.findings == 0, "%s", faulty.report);
	return lost;
}

static void
begin_run(void)
{
	env_sleep(vol_env(), 3600000000u);
	faulty_attach();
}

static void
expect_no_cost(void *by_checker)
{
	begin_run();
	if (*(bool *)by_checker) {
		OK(faulty_check(true));
		ATF_REQUIRE_MSG(faulty.res.findings == 0, "%s", faulty.report);
	}
	ATF_REQUIRE_EQ(0, mount_and_count());
}

static void
expect_named_loss(void *block)
{
	char text[32];
	unsigned lost;

	begin_run();
	(void)snprintf(text, sizeof(text), "block %llu",
	    (unsigned long long)*(uint64_t *)block);
	if (!blank) {
		ATF_REQUIRE_EQ(ENODATA, faulty_mount(&fs, why, sizeof(why)));
		ATF_REQUIRE_MATCH("journal 1", why);
		ATF_REQUIRE_MATCH(text, why);
	}
	OK(faulty_check(true));
	ATF_REQUIRE(faulty.res.drastic);
	ATF_REQUIRE_MATCH(text, faulty.report);
	lost = mount_and_count();
	(void)fprintf(stderr, "%u files are lost\n", lost);
	ATF_REQUIRE(lost <= 1);
}

/* Several bad blocks may cost more, but only with --lose. */
static void
expect_safe_repair(void *arg)
{
	begin_run();
	OK(faulty_check(true));
	ATF_REQUIRE(faulty.res.drastic || faulty.res.findings == 0);
	(void)fprintf(stderr, "%u files are lost\n", mount_and_count());
}

static void
make_scene(enum scene which)
{
	scene = which;
	pair.commit_us = 3600000000u;
	vol_make(PAIR_IMG, 40, FAULTY_BSIZE, 2);
	vol_run(play_scene, NULL);
	faulty_open(PAIR_IMG);
	find_roles();
}

static void
try_place(uint32_t at, uint32_t width)
{
	static const uint8_t zeroes[FAULTY_BSIZE];
	uint8_t b[FAULTY_BSIZE];

	(void)fprintf(stderr, "place %u, role %d\n", at, roles[at]);
	faulty_rewind();
	faulty_read(journal[at], b);
	/* Zeroes are valid data, and a blank head is a case for stale.c. */
	if (blank && (roles[at] == HEAD || od_get32(b) != GFS2_MAGIC))
		return;
	if (blank)
		faulty_write(journal[at], zeroes);
	faulty.bad = journal[at];
	faulty.nbad = blank ? 0 : MIN(width, JOURNAL - at);
	if (width > 1) {
		vol_run(expect_safe_repair, NULL);
	} else if (roles[at] != UNNEEDED) {
		vol_run(expect_named_loss, &journal[at]);
	} else {
		vol_run(expect_no_cost, &(bool){ true });
		faulty_rewind();
		faulty.bad = journal[at];
		faulty.nbad = 1;
		if (!blank)
			vol_run(expect_no_cost, &(bool){ false });
	}
}

/* Far from the active log all places are alike, unless ROUNDS is 1. */
static void
try_each_place(enum scene which, uint32_t width)
{
	uint32_t first, near, step = vol_rounds(499);

	make_scene(which);
	first = head.tail + JOURNAL - 6;
	near = (head.blkno + JOURNAL - head.tail) % JOURNAL + 12;
	for (uint32_t i = 0; i < JOURNAL; i += i < near ? 1 : step)
		try_place((first + i) % JOURNAL, width);
}

#define CASE(name, which, width, zeroes)                                       \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		blank = zeroes;                                                \
		try_each_place(which, width);                                  \
	}

CASE(crash, CRASH, 1, false)
CASE(handover, HANDOVER, 1, false)
CASE(settled, SETTLED, 1, false)
CASE(unmounted, UNMOUNTED, 1, false)
CASE(wrapped, WRAPPED, 1, false)
CASE(copy, HANDOVER, 1, true)
CASE(four_blocks, HANDOVER, 4, false)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, crash);
	ATF_TP_ADD_TC(tp, handover);
	ATF_TP_ADD_TC(tp, settled);
	ATF_TP_ADD_TC(tp, unmounted);
	ATF_TP_ADD_TC(tp, wrapped);
	ATF_TP_ADD_TC(tp, copy);
	ATF_TP_ADD_TC(tp, four_blocks);
	return atf_no_error();
}
