/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that a log which is older than its volume is not replayed, and that a
 * sound log is replayed whatever lies behind its head or in its home blocks
 * (stale.c; R6, R7 and R9 of recovery.c).
 */

#include <linux/fs.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/inode/bmap.h"
#include "libgfs/journal/jindex.h"
#include "libgfs/journal/journal_file.h"
#include "libgfs/journal/log_int.h"
#include "regress/rig/gfs/env_sim.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/gfs/wreck.h"
#include "regress/rig/sh.h"

#define OK(call) ATF_REQUIRE_EQ(0, (call))
#define CRASHED	 "crashed.img"
#define DAMAGED	 "damaged.img"
#define HOUR_US	 3600000000u

enum {
	BSIZE = 4096,
	JOURNAL = (8 << 20) / BSIZE,
	FILES = 20,
	SIZE = 9000
};

static struct gfs *fs;
static uint64_t journal; /* its first block */
static uint32_t middle;	 /* the head at some time during a mount */
static unsigned hours;	 /* of the clock at the next mount */

static struct log_header
header_at(uint32_t at)
{
	struct log_header h;
	uint8_t b[BSIZE];

	wreck_read(journal + at % JOURNAL, b);
	if (lh_decode(&h, b, BSIZE, at % JOURNAL) != OD_OK)
		h.seq = 0;
	return h;
}

static struct log_header
newest_header(void)
{
	struct log_header head = { 0 };

	for (uint32_t at = 0; at < JOURNAL; at++)
		if (header_at(at).seq > head.seq)
			head = header_at(at);
	return head;
}

static void
put_header(const struct log_header *h)
{
	uint8_t b[BSIZE];

	lh_encode(h, b, BSIZE, 0);
	wreck_write(journal + h->blkno, b);
}

/* Zeroes the journal behind one header, through another. */
static void
cut_log(uint32_t kept, uint32_t last)
{
	while (kept != last) {
		kept = (kept + 1) % JOURNAL;
		wreck_destroy(WRECK_ZERO, journal + kept, 1, 0);
	}
}

static void
make_volume(void)
{
	wreck.alone = true;
	wreck_make(BSIZE, 64, 7);
	journal = wreck_block(wreck_system("jindex", "journal0"), WALK_DATA, 0);
}

/* The simulated clock starts anew with each run. */
static void
mount_later(void)
{
	env_sleep(vol_env(), ++hours * (uint64_t)HOUR_US);
	fs = vol_mount(WRECK_IMG);
}

static struct ginode *
open_file(const char *stem, unsigned n)
{
	struct ginode *root = gfs_root(fs), *ip;
	char name[32];

	(void)snprintf(name, sizeof(name), "%s%u", stem, n);
	if (gfs_lookup(root, name, &ip) != 0)
		OK(gfs_create(root, name, S_IFREG | 0600, 0, 0, NULL, NULL,
		    true, &ip));
	gfs_iput(root);
	return ip;
}

/* Appends to each file, with one commit for each. */
static void
append_files(const char *stem)
{
	static const uint8_t data[SIZE] = { 1 };
	struct ginode *ip;
	size_t put;

	env_sleep(vol_env(), 1000);
	for (unsigned i = 0; i < FILES; i++) {
		ip = open_file(stem, i);
		OK(gfs_write(ip, data, SIZE, 0, true, &put));
		OK(gfs_fsync(ip, false));
		gfs_iput(ip);
	}
}

struct expected {
	const char *stem;
	uint64_t size;
};

static void
compare_files(void *arg)
{
	const struct expected *e = arg;
	struct ginode *ip;
	struct stat st;

	mount_later();
	for (unsigned i = 0; i < FILES; i++) {
		ip = open_file(e->stem, i);
		OK(gfs_getattr(ip, &st));
		ATF_REQUIRE_EQ_MSG(e->size, (uint64_t)st.st_size,
		    "%s%u has %jd bytes", e->stem, i, (intmax_t)st.st_size);
		gfs_iput(ip);
	}
	vol_unmount(fs);
}

static void
expect_files(const char *stem, unsigned appends)
{
	vol_run(compare_files,
	    &(struct expected){ stem, (uint64_t)appends * SIZE });
}

static void
refuse_mount(void *arg)
{
	char why[256];

	ATF_REQUIRE_EQ(EUCLEAN,
	    vol_try_mount(WRECK_IMG, &fs, why, sizeof(why)));
	ATF_REQUIRE_MSG(strstr(why, "fsck.gfs") != NULL, "%s", why);
}

/* The files "a", and then the files that arg names; the volume ends clean. */
static void
work_twice(void *arg)
{
	mount_later();
	append_files("a");
	middle = newest_header().blkno;
	append_files(arg);
	vol_unmount(fs);
}

static void
expect_lost_journal(const char *text)
{
	wreck_repair();
	ATF_REQUIRE(wreck.res.replayed == 0 && wreck.res.drastic);
	wreck_expect(text);
	wreck_judge();
}

ATF_TC_WITHOUT_HEAD(lost_creations);
ATF_TC_BODY(lost_creations, tc)
{
	make_volume();
	vol_run(work_twice, (char[]){ "b" });
	cut_log(middle, newest_header().blkno);
	vol_copy(WRECK_IMG, DAMAGED);
	vol_run(refuse_mount, NULL);
	ATF_REQUIRE(vol_same(WRECK_IMG, DAMAGED));
	expect_lost_journal("journal0: the volume is newer than its log");
	expect_files("a", 1);
	expect_files("b", 1);
}

/* Fails the first read of each resource group's header. */
static struct sim_fate
fail_groups_once(void *arg, int fd, enum io_op op, uint64_t off, size_t len)
{
	static bool seen[(64 << 20) / BSIZE];
	struct sim_fate f = { .error = 0 };
	uint8_t b[BSIZE];

	if (op != IO_READ || seen[off / BSIZE])
		return f;
	seen[off / BSIZE] = true;
	wreck_read(off / BSIZE, b);
	if (meta_check(b, GFS2_METATYPE_RG) == OD_OK)
		f.error = EIO;
	return f;
}

static void
refuse_despite_errors(void *arg)
{
	env_sim_disk(vol_env(), fail_groups_once, NULL);
	refuse_mount(NULL);
}

ATF_TC_WITHOUT_HEAD(read_error);
ATF_TC_BODY(read_error, tc)
{
	make_volume();
	vol_run(work_twice, (char[]){ "b" });
	cut_log(middle, newest_header().blkno);
	vol_run(refuse_despite_errors, NULL);
}

/* The end of the log shows its earlier contents, as after a crash. */
ATF_TC_WITHOUT_HEAD(reverted_end);
ATF_TC_BODY(reverted_end, tc)
{
	uint32_t last;

	make_volume();
	vol_run(work_twice, (char[]){ "b" });
	last = newest_header().blkno;
	ATF_REQUIRE(middle < last);
	sh("dd if=%s of=%s bs=%d skip=%ju seek=%ju count=%u conv=notrunc",
	    WRECK_BASE, WRECK_IMG, BSIZE, (uintmax_t)journal + middle + 1,
	    (uintmax_t)journal + middle + 1, last - middle);
	vol_run(refuse_mount, NULL);
	expect_lost_journal("journal0: the volume is newer than its log");
	expect_files("b", 1);
}

/* stale.5 */
ATF_TC_WITHOUT_HEAD(lost_appends);
ATF_TC_BODY(lost_appends, tc)
{
	make_volume();
	vol_run(work_twice, (char[]){ "a" });
	cut_log(middle, newest_header().blkno);
	expect_lost_journal("mount the volume to replay the log");
	expect_files("a", 2);
}

static void
work_and_remove(void *arg)
{
	static const char *const names[] = { "big", "big2", "attr", "attr2",
		"list", "list2" };
	struct ginode *root;

	mount_later();
	append_files("a");
	middle = newest_header().blkno;
	append_files("a");
	root = gfs_root(fs);
	for (unsigned i = 0; i < NITEMS(names); i++) {
		OK(gfs_unlink(root, names[i]));
		wreck_hit(wreck.sample.files[SAMPLE_BIG + i].ino);
	}
	gfs_iput(root);
	vol_unmount(fs);
}

/* stale.6: the zeroes begin within the block behind the head. */
ATF_TC_WITHOUT_HEAD(damage_after_replay);
ATF_TC_BODY(damage_after_replay, tc)
{
	make_volume();
	vol_run(work_and_remove, NULL);
	cut_log((middle + 1) % JOURNAL, newest_header().blkno);
	expect_lost_journal("mount the volume to replay the log");
	expect_files("a", 2);
}

static void
work_and_crash(void *arg)
{
	mount_later();
	append_files(arg);
	vol_copy(WRECK_IMG, CRASHED);
	vol_unmount(fs);
}

static void
crash_after(const char *stem)
{
	vol_run(work_and_crash, (void *)(uintptr_t)stem);
	wreck_reset(CRASHED);
}

/* Both the checker and a mount replay WRECK_IMG. */
static void
expect_replay(const char *stem, unsigned appends)
{
	vol_copy(WRECK_IMG, DAMAGED);
	expect_files(stem, appends);
	wreck_reset(DAMAGED);
	wreck_repair();
	ATF_REQUIRE(wreck.res.replayed == 1 && wreck.res.findings == 0);
	expect_files(stem, appends);
}

/* The log is replayed, but not by fsck.gfs -p. */
static void
expect_loss(const char *text)
{
	OK(wreck_check());
	wreck_expect(text);
	ATF_REQUIRE(wreck.res.sound && wreck.res.replayed == 1 &&
	    wreck.res.findings > 0 && wreck.res.losses > 0);
}

static void
fill_file(const char *stem, int byte, size_t size)
{
	struct ginode *ip = open_file(stem, 0);
	uint8_t data[2 * BSIZE];
	size_t put;

	memset(data, byte, size);
	OK(gfs_setflags(ip, FS_JOURNAL_DATA_FL));
	OK(gfs_write(ip, data, size, 0, false, &put));
	OK(gfs_fsync(ip, false));
	gfs_iput(ip);
}

static void
create_logged(void *arg)
{
	mount_later();
	fill_file("logged", 'a', (size_t)2 * BSIZE);
	fill_file("stuffed", 'a', BSIZE - OD_DINODE_SIZE);
	vol_unmount(fs);
}

static void
overwrite_and_crash(void *arg)
{
	mount_later();
	fill_file("logged", 'L', (size_t)2 * BSIZE);
	fill_file("logged", 0, BSIZE);
	fill_file("stuffed", 'S', BSIZE - OD_DINODE_SIZE);
	vol_copy(WRECK_IMG, CRASHED);
	vol_unmount(fs);
}

/* Zeroes the end of the newest image that ends in this byte. */
static void
garble_image(int byte)
{
	uint8_t b[BSIZE];
	uint32_t at;

	wreck_reset(CRASHED);
	at = newest_header().blkno + JOURNAL;
	do
		wreck_read(journal + --at % JOURNAL, b);
	while (at > 0 && b[BSIZE - 1] != byte);
	wreck_set(journal + at % JOURNAL, BSIZE - 8, 8, 0);
}

/* A mount replays the log, and reports the overwritten block until it ends. */
static void
expect_damage_report(void *arg)
{
	struct lm_state state;
	struct ginode *ip;
	char block[32];

	mount_later();
	ip = open_file("stuffed", 0);
	(void)snprintf(block, sizeof(block), "blocks.* %llu",
	    (unsigned long long)ip->addr);
	gfs_iput(ip);
	env_sleep(vol_env(), HOUR_US);
	fault_collect(fs, &state);
	ATF_REQUIRE(state.ntroubles == 1 && state.troubles->kind == LM_DAMAGED);
	ATF_REQUIRE_MATCH(block, state.troubles->cause);
	OK(gfs_unmount(fs));
}

/* R9: zeroes that a program wrote are no loss, but those of damage are. */
ATF_TC_WITHOUT_HEAD(garbled_images);
ATF_TC_BODY(garbled_images, tc)
{
	make_volume();
	vol_run(create_logged, NULL);
	vol_run(overwrite_and_crash, NULL);
	wreck_reset(CRASHED);
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.replayed == 1 &&
	    wreck.res.findings == 0 && wreck.res.losses == 0);
	garble_image('L');
	expect_loss("/logged0: a damaged part of the log overwrites 4096 ");
	ATF_REQUIRE_EQ(1, wreck.res.losses);
	garble_image('S');
	expect_loss("/stuffed0: a damaged part of the log overwrites 4096 ");
	vol_run(expect_damage_report, NULL);
	expect_files("new", 0);
}

/* stale.7: at a crash, the dinodes were home, but the data was not. */
ATF_TC_WITHOUT_HEAD(sound_and_spent);
ATF_TC_BODY(sound_and_spent, tc)
{
	struct log_header head;
	uint8_t b[BSIZE];

	make_volume();
	vol_run(create_logged, NULL);
	vol_run(overwrite_and_crash, NULL);
	wreck_reset(CRASHED);
	head = newest_header();
	for (uint32_t at = head.tail; at != head.blkno;
	     at = (at + 1) % JOURNAL) {
		wreck_read(journal + at, b);
		if (meta_check(b, GFS2_METATYPE_DI) == OD_OK)
			wreck_write(od_get64(b +
					offsetof(struct gfs2_dinode,
					    di_num.no_addr)),
			    b);
	}
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.replayed == 1 &&
	    wreck.res.findings == 0);

	/* A time in the future casts doubt on this log, but on no other. */
	WRECK_DINODE(wreck.sb.root.addr, di_ctime, 4000000000u);
	expect_loss("/logged0: the repair loses");
	wreck_reset(CRASHED);
	WRECK_DINODE(wreck.sb.root.addr, di_ctime, 4000000000u);
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.replayed == 1 &&
	    wreck.res.findings == 0);
}

/* arg has the microseconds between the writes. */
static void
overwrite_twice(void *arg)
{
	mount_later();
	fill_file("logged", 'b', BSIZE);
	middle = newest_header().blkno;
	env_sleep(vol_env(), *(uint64_t *)arg);
	fill_file("logged", 'c', BSIZE);
	env_sleep(vol_env(), 1000);
	if (*(uint64_t *)arg == 0)
		fill_file("stuffed", 'c', 1);
	vol_unmount(fs);
}

static void
lose_overwrite(uint64_t pause_us)
{
	make_volume();
	vol_run(create_logged, NULL);
	vol_run(overwrite_twice, &pause_us);
	cut_log((middle + 1) % JOURNAL, newest_header().blkno);
	expect_loss("/logged0: the repair loses up to 4096 of its 8192 bytes");
}

/* stale.7: the replay leaves a sound volume with older data. */
ATF_TC_WITHOUT_HEAD(lost_overwrite);
ATF_TC_BODY(lost_overwrite, tc)
{
	lose_overwrite(1000);
}

/* stale.7: only a file that is not in the log has a later time. */
ATF_TC_WITHOUT_HEAD(lost_in_one_tick);
ATF_TC_BODY(lost_in_one_tick, tc)
{
	lose_overwrite(0);
}

/* Laps the journal with data: zeroes, and future headers for every position. */
static void
log_images(void *arg)
{
	struct rgrp_hdr h;
	uint8_t b[BSIZE];
	struct ginode *ip;
	size_t put;

	mount_later();
	ip = open_file("logged", 0);
	OK(gfs_setflags(ip, FS_JOURNAL_DATA_FL));
	for (uint32_t i = 0; i < 2 * JOURNAL; i++) {
		memset(b, 0, sizeof(b));
		if (i % 4 == 0) {
			lh_encode(&(struct log_header){ .seq = 1ull << 40,
				      .blkno = (middle + i % 128) % JOURNAL },
			    b, BSIZE, 0);
		} else if (i % 4 == 1) {
			wreck_read(wreck_group(ip->addr)->addr, b);
			ATF_REQUIRE_EQ(OD_OK, rgrp_decode(&h, b));
			h.igeneration += 1000 - i % 999;
			rgrp_encode(&h, b);
		}
		OK(gfs_write(ip, b, BSIZE, (uint64_t)(i % 128) * BSIZE, false,
		    &put));
		if (i % 128 < 127)
			continue;
		OK(gfs_fsync(ip, false));
		middle = newest_header().blkno;
	}
	gfs_iput(ip);
	append_files("a");
	vol_copy(WRECK_IMG, CRASHED);
	vol_unmount(fs);
}

ATF_TC_WITHOUT_HEAD(journaled_images);
ATF_TC_BODY(journaled_images, tc)
{
	uint32_t head;

	make_volume();
	vol_run(log_images, NULL);
	wreck_reset(CRASHED);
	expect_replay("a", 1);

	/* A torn commit of zeroes, without its descriptor and header. */
	wreck_reset(CRASHED);
	head = newest_header().blkno;
	cut_log(head, (head + 100) % JOURNAL);
	expect_replay("a", 1);
}

/* In a log without checksums, one image is aimed at a file's data. */
ATF_TC_WITHOUT_HEAD(wrong_address);
ATF_TC_BODY(wrong_address, tc)
{
	uint8_t b[BSIZE];
	uint32_t at;

	make_volume();
	crash_after("a");
	at = newest_header().tail;
	do
		wreck_read(journal + at++ % JOURNAL, b);
	while (meta_check(b, GFS2_METATYPE_LD) != OD_OK ||
	    od_get32(b + OD_META_SIZE) != GFS2_LOG_DESC_METADATA);
	wreck_set(journal + (at - 1) % JOURNAL, OD_LD_SIZE - 4, 4, 0);
	wreck_set(journal + (at - 1) % JOURNAL, OD_LD_SIZE, 8,
	    wreck_block(wreck.sample.files[SAMPLE_MID].ino, WALK_DATA, 1));
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.findings == 1 &&
	    wreck.res.losses == 1);
	wreck_expect("/dir/mid: the log puts metadata into its data");
}

static void
work_once(void *arg)
{
	mount_later();
	append_files("a");
	vol_unmount(fs);
}

static void
find_first_file(void *arg)
{
	struct ginode *ip;

	fs = vol_mount(WRECK_IMG);
	ip = open_file("a", 0);
	*(uint64_t *)arg = ip->addr;
	gfs_iput(ip);
	vol_unmount(fs);
}

/* stale.3: another node's clock was ahead, and zeroes lie behind the head. */
ATF_TC_WITHOUT_HEAD(wrong_clock);
ATF_TC_BODY(wrong_clock, tc)
{
	uint64_t inode;
	uint32_t head;

	make_volume();
	vol_run(work_once, NULL);
	vol_run(find_first_file, &inode);
	WRECK_DINODE(inode, di_ctime, 4000000000u);
	crash_after("a");
	head = newest_header().blkno;
	cut_log(head, (head + 1) % JOURNAL);
	expect_replay("a", 2);

	/* On a damaged volume, the same replay may be a loss. */
	wreck_reset(CRASHED);
	wreck_set(wreck_system(NULL, "inum"), 0, 4, 0);
	wreck_repair();
	ATF_REQUIRE(wreck.res.replayed == 1 && wreck.res.losses == 1);
	wreck_expect("the replay loses this version");
	expect_files("a", 2);
}

static void
append_once(void *arg)
{
	struct ginode *ip;
	size_t put;

	mount_later();
	ip = open_file("a", 0);
	OK(gfs_write(ip, "x", 1, 0, true, &put));
	OK(gfs_fsync(ip, false));
	vol_copy(WRECK_IMG, CRASHED);
	gfs_iput(ip);
	vol_unmount(fs);
}

/* stale.6: a clock was ahead, and the replay has not caused the damage. */
ATF_TC_WITHOUT_HEAD(damage_elsewhere);
ATF_TC_BODY(damage_elsewhere, tc)
{
	uint64_t inode;

	make_volume();
	vol_run(work_once, NULL);
	vol_run(find_first_file, &inode);
	WRECK_DINODE(inode, di_ctime, 4000000000u);
	vol_run(append_once, NULL);
	wreck_reset(CRASHED);
	expect_loss("/a0: it has changed after the last header");
	wreck_expect("undoes later changes of files");
	wreck_set(wreck_system(NULL, "inum"), 0, 4, 0);
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.replayed == 1 &&
	    !wreck.res.lost_journal);
}

/* stale.4 */
ATF_TC_WITHOUT_HEAD(foreign_group);
ATF_TC_BODY(foreign_group, tc)
{
	struct rgrp_hdr h;
	uint8_t b[BSIZE];

	make_volume();
	crash_after("a");
	for (unsigned g = 0; g < wreck.ngroups; g++) {
		wreck_read(wreck.groups[g].addr, b);
		ATF_REQUIRE_EQ(OD_OK, rgrp_decode(&h, b));
		h.igeneration += 1000;
		rgrp_encode(&h, b);
		wreck_write(wreck.groups[g].addr, b);
	}
	wreck_repair();
	ATF_REQUIRE(wreck.res.replayed == 1 && !wreck.res.drastic);
	expect_files("a", 1);

	/* A counter without a checksum proves nothing, even to a mount. */
	wreck_reset(CRASHED);
	for (unsigned g = 0; g < wreck.ngroups; g++)
		wreck_set(wreck.groups[g].addr,
		    offsetof(struct gfs2_rgrp, rg_igeneration), 1, 1);
	expect_files("a", 1);
}

/* stale.4: a repair has written a later group and root, but not the files. */
ATF_TC_WITHOUT_HEAD(interrupted_repair);
ATF_TC_BODY(interrupted_repair, tc)
{
	uint64_t addr;
	struct rgrp_hdr h;
	uint8_t b[BSIZE];

	make_volume();
	crash_after("a");
	addr = wreck_group(wreck.sb.root.addr)->addr;
	wreck_read(addr, b);
	ATF_REQUIRE_EQ(OD_OK, rgrp_decode(&h, b));
	h.igeneration += 1000;
	rgrp_encode(&h, b);
	wreck_write(addr, b);
	WRECK_DINODE(wreck.sb.root.addr, di_ctime, 4000000000u);
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.replayed == 0);
	wreck_set(OD_SB_OFFSET / BSIZE, offsetof(struct gfs2_sb, sb_lockproto),
	    4, od_get32("fsck"));
	wreck_repair();
	ATF_REQUIRE(wreck.res.replayed == 1 && !wreck.res.drastic);
	expect_files("a", 1);
}

/* Gives a block of the journal the header that an earlier lap left there. */
static void
revert_block(uint32_t at)
{
	put_header(&(struct log_header){ .seq = 1,
	    .flags = GFS2_LOG_HEAD_UNMOUNT,
	    .blkno = at % JOURNAL });
}

/* R7: a stale sector before the active log does not end the search. */
ATF_TC_WITHOUT_HEAD(stale_sector);
ATF_TC_BODY(stale_sector, tc)
{
	uint32_t start;

	make_volume();
	start = newest_header().blkno;
	vol_run(work_once, NULL);
	crash_after("b");
	ATF_REQUIRE(start < newest_header().blkno);
	revert_block(start + 1);
	vol_copy(WRECK_IMG, DAMAGED);
	expect_files("b", 1);
	wreck_reset(DAMAGED);
	wreck_repair();
	ATF_REQUIRE(wreck.res.replayed == 1 && !wreck.res.drastic);
	wreck_expect("journal0: its headers are out of order");
	expect_files("b", 1);
}

/* R6: older headers have replaced the first commit of the active log. */
ATF_TC_WITHOUT_HEAD(missing_commit);
ATF_TC_BODY(missing_commit, tc)
{
	uint32_t at;

	make_volume();
	crash_after("a");
	at = newest_header().tail;
	while (header_at(at).seq == 0)
		revert_block(at++);
	vol_run(refuse_mount, NULL);
	expect_lost_journal("journal0: it cannot be replayed");
}

/* R7: a header of an earlier volume has a higher number. */
ATF_TC_WITHOUT_HEAD(rival_heads);
ATF_TC_BODY(rival_heads, tc)
{
	struct log_header h;

	make_volume();
	crash_after("a");
	h = newest_header();
	h.blkno = (h.blkno + 10) % JOURNAL;
	h.seq += 5;
	h.sec -= 1000;
	h.flags = GFS2_LOG_HEAD_UNMOUNT;
	put_header(&h);
	vol_run(refuse_mount, NULL);
	expect_lost_journal("journal0: it has two heads");
}

struct writer {
	uint32_t next;	 /* its position in the journal */
	unsigned bursts; /* that are left, at most one for each search */
	bool armed;
};

static void
write_headers(struct writer *w, uint32_t end)
{
	for (; w->next < end; w->next++)
		put_header(&(struct log_header){ .seq = 1 + JOURNAL + w->next,
		    .blkno = w->next,
		    .sec = 1000 });
}

static int
overtake_search(void *arg, enum io_op op, uint64_t off, const void *data,
    size_t len)
{
	struct writer *w = arg;
	uint32_t at = (uint32_t)(off / BSIZE - journal);

	w->armed |= at == 0;
	if (w->armed && w->bursts > 0 && at > w->next) {
		write_headers(w, at + 10);
		w->armed = false;
		w->bursts--;
	}
	return 0;
}

static void
search_beside_writer(void *arg)
{
	struct writer *w = arg;
	struct journal_file f = { .env = vol_env(),
		.bshift = 12,
		.extents = &(struct extent){ journal, JOURNAL, false },
		.nextents = 1 };

	for (uint32_t at = 0; at < JOURNAL; at++)
		put_header(&(struct log_header){ .seq = 1 + at,
		    .blkno = at,
		    .sec = 2000 });
	write_headers(w, 10);
	OK(dev_open(f.env, WRECK_IMG, -1, true, &f.dev));
	dev_set_hook(f.dev, overtake_search, w);
	ATF_REQUIRE_MSG(journal_file_read(&f, false) == 0, "%s", f.why);
	ATF_REQUIRE(w->bursts == 0 && f.head.blkno == w->next - 1);
	dev_close(f.dev);
}

/* R7: a writer overtakes the search, and the last lap has later times. */
ATF_TC_WITHOUT_HEAD(live_writer);
ATF_TC_BODY(live_writer, tc)
{
	make_volume();
	vol_run(search_beside_writer, &(struct writer){ .bursts = 1 });
	vol_run(search_beside_writer, &(struct writer){ .bursts = 2 });
}

static void
keep_line(void *arg, const char *line)
{
	strlcat(wreck.report, line, sizeof(wreck.report));
}

static void
die_with_stale_log(void *arg)
{
	struct ginode *ip;
	uint32_t last;

	pair_up();
	fs = pair.fs[0];
	journal = jindex_map(fs->journals[fs->jid], 0);
	append_files("a");
	middle = newest_header().blkno;
	ip = open_file("b", 0);
	OK(gfs_fsync(ip, false));
	gfs_iput(ip);
	OK(ail_write(fs->log, SIZE_MAX));
	last = newest_header().blkno;
	cut_log(middle, last);
	pair.fs[1]->logfn = keep_line;
	pair_kill(0);
	pair_bury(0);
	env_sleep(vol_env(), 3000000);
	ATF_REQUIRE(pair.fs[1]->recovering);
	ATF_REQUIRE_EQ(middle, newest_header().blkno);
	wreck_expect("the volume is newer than its log");
	wreck_expect(
	    "programs wait: unmount the volume on all nodes and run fsck");
	pair_bury(1);
	pair_down();
}

ATF_TC_WITHOUT_HEAD(survivor);
ATF_TC_BODY(survivor, tc)
{
	vol_make(PAIR_IMG, 64, BSIZE, 2);
	wreck.sb.bsize = BSIZE;
	ATF_REQUIRE((wreck.fd = open(PAIR_IMG, O_RDWR | O_CLOEXEC)) != -1);
	vol_run(die_with_stale_log, NULL);
}

/* Both nodes append in turn; the first one dies after the hand-over. */
static void
hand_over_and_crash(void *arg)
{
	pair_up();
	fs = pair.fs[0];
	journal = jindex_map(fs->journals[fs->jid], 0);
	append_files("a");
	fs = pair.fs[1];
	append_files("a");
	OK(gfs_sync(fs));
	OK(ail_write(fs->log, SIZE_MAX));
	vol_copy(PAIR_IMG, CRASHED);
	pair_down();
}

/* L7 of log.c: the lost header has moved the tail, and had no revokes. */
ATF_TC_WITHOUT_HEAD(lost_tail);
ATF_TC_BODY(lost_tail, tc)
{
	struct log_header head;
	uint32_t kept;

	vol_make(PAIR_IMG, 64, BSIZE, 2);
	wreck.sb.bsize = BSIZE;
	vol_run(hand_over_and_crash, NULL);
	wreck_reset(CRASHED);
	head = newest_header();
	kept = (head.blkno + JOURNAL - 1) % JOURNAL;
	ATF_REQUIRE(header_at(kept).seq == head.seq - 1 &&
	    header_at(kept).tail != head.tail);
	cut_log(kept, head.blkno);
	wreck_repair();
	wreck_expect("mount the volume to replay the log");
	vol_check(WRECK_IMG);
	expect_files("a", 2);
}

/* The kernel's log is replayed if it is sound, and refused if it is stale. */
ATF_TC_WITHOUT_HEAD(kernel_log);
ATF_TC_BODY(kernel_log, tc)
{
	static const char work[] =
	    "cd $MNT; for s in a b; do for i in $(seq 0 19); do "
	    "head -c 9000 /dev/zero > $s$i; sync $s$i; done; done";
	struct log_header last, h;
	char out[4096];

	need_program("linux.uml");
	make_volume();
	sh_kernel(atf_tc_get_config_var(tc, "srcdir"), WRECK_IMG,
	    "KEEP_DIRTY=1", work, out, sizeof(out));
	vol_copy(WRECK_IMG, CRASHED);
	expect_replay("b", 1);

	/* All is home, and the second half of the kernel's commits is lost. */
	wreck_reset(CRASHED);
	last = newest_header();
	wreck_repair();
	h = last;
	for (uint32_t at = last.blkno + JOURNAL;
	     h.seq == 0 || h.seq > last.seq - FILES;)
		h = header_at(--at);
	cut_log(h.blkno, newest_header().blkno);
	vol_run(refuse_mount, NULL);
	expect_lost_journal("journal0: the volume is newer than its log");
	expect_files("b", 1);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, lost_creations);
	ATF_TP_ADD_TC(tp, reverted_end);
	ATF_TP_ADD_TC(tp, lost_appends);
	ATF_TP_ADD_TC(tp, damage_after_replay);
	ATF_TP_ADD_TC(tp, damage_elsewhere);
	ATF_TP_ADD_TC(tp, wrong_address);
	ATF_TP_ADD_TC(tp, journaled_images);
	ATF_TP_ADD_TC(tp, wrong_clock);
	ATF_TP_ADD_TC(tp, foreign_group);
	ATF_TP_ADD_TC(tp, interrupted_repair);
	ATF_TP_ADD_TC(tp, stale_sector);
	ATF_TP_ADD_TC(tp, missing_commit);
	ATF_TP_ADD_TC(tp, rival_heads);
	ATF_TP_ADD_TC(tp, live_writer);
	ATF_TP_ADD_TC(tp, garbled_images);
	ATF_TP_ADD_TC(tp, sound_and_spent);
	ATF_TP_ADD_TC(tp, lost_overwrite);
	ATF_TP_ADD_TC(tp, lost_in_one_tick);
	ATF_TP_ADD_TC(tp, survivor);
	ATF_TP_ADD_TC(tp, lost_tail);
	ATF_TP_ADD_TC(tp, kernel_log);
	ATF_TP_ADD_TC(tp, read_error);
	return atf_no_error();
}
