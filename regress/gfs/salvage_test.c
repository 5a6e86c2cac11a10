/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that the checker's guesses about a log with a lost revoke block or
 * head (salvage.c) spare the changes of another node, or name their loss.  A
 * repair that replaces a journal survives a power cut without its undo file.
 */

#include <linux/fs.h>

#include <errno.h>
#include <malloc.h>
#include <stdio.h>
#include <time.h>

#include "libgfs/inode/inode.h"
#include "libgfs/journal/jindex.h"
#include "libgfs/journal/log_int.h"
#include "regress/rig/gfs/faulty_disk.h"
#include "regress/rig/gfs/pair.h"

#define OK(call) ATF_REQUIRE_EQ(0, (call))
#define LIMIT	 ((uint64_t)1 << 30)

enum {
	JOURNAL = (8 << 20) / FAULTY_BSIZE,
	USER = 1000, /* its quota record lies behind the dinode */
	FREED = 4
};

static unsigned victim; /* the node whose journal gets the bad sector */
static bool slow_clock; /* of the other node */
static uint64_t journal[JOURNAL];
static struct log_header head;
static uint64_t inode; /* that the case looks for */
static struct gfs *fs;

/* The kernel and earlier versions repeat no revokes, so a lost one matters. */
/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
void __wrap_revokes_repeat(struct logstate *);

void
__wrap_revokes_repeat(struct logstate *ls)
{
	revokes_end(&ls->revoked, NULL);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* The simulated clock begins years before the real one, which mkfs uses. */
static void
set_clock(unsigned seconds)
{
	env_sleep(vol_env(),
	    ((uint64_t)time(NULL) + seconds) * 1000000 -
		env_wall_ns(vol_env()) / 1000);
}

/* Logs a dinode of the other node.  It cannot go home before the commit. */
static void
log_dinode(struct ginode *ip)
{
	struct gholder gh;

	OK(inode_begin(ip, &gh));
	OK(trans_begin(ip->fs, TR_DINODE, 0));
	if (slow_clock)
		ip->ctime.tv_sec = 1;
	OK(trans_close(ip->fs, inode_update(ip)));
	inode_end(ip, &gh);
}

static void
sync_and_put(struct ginode *ip)
{
	OK(gfs_fsync(ip, false));
	gfs_iput(ip);
	env_sleep(vol_env(), 5000);
}

static void
settle_log(struct gfs *node)
{
	OK(log_flush(node, LHF_NORMAL));
	OK(ail_write(node->log, SIZE_MAX));
	node->log->space_wanted = true;
	log_kick(node->log);
	env_sleep(vol_env(), 100000);
	ATF_REQUIRE(log_used(node->log) <= 1);
}

static void
play_and_crash(void *scene)
{
	set_clock(600);
	pair_up();
	for (uint32_t i = 0; i < JOURNAL; i++)
		journal[i] = jindex_map(pair.fs[0]->journals[victim], i);
	(*(void (**)(void))scene)();
	pair_kill(0);
	pair_kill(1);
	pair_bury(0);
	pair_bury(1);
	env_sleep(vol_env(), 1000000);
	pair_down();
}

static void
make_scene(void (*prepare)(void *), void (*scene)(void))
{
	uint8_t b[FAULTY_BSIZE];
	struct log_header h;

	pair.commit_us = 3600000000u;
	vol_make(PAIR_IMG, 40, FAULTY_BSIZE, 2);
	if (prepare != NULL)
		vol_run(prepare, NULL);
	vol_run(play_and_crash, (void *)&scene);
	faulty_open(PAIR_IMG);
	head.seq = 0;
	for (uint32_t at = 0; at < JOURNAL; at++) {
		faulty_read(journal[at], b);
		if (lh_decode(&h, b, sizeof(b), at) == OD_OK &&
		    h.seq > head.seq)
			head = h;
	}
}

static void
try_place(uint32_t at, void (*expect)(void *))
{
	(void)fprintf(stderr, "journal %u, place %u\n", victim, at);
	faulty_rewind();
	faulty.bad = journal[at];
	faulty.nbad = 1;
	vol_run(expect, NULL);
}

static void
lose_each_revoke(void (*expect)(void *))
{
	uint8_t b[FAULTY_BSIZE];
	struct log_desc d;
	unsigned n = 0;

	for (uint32_t at = head.tail; at != head.blkno;
	     at = (at + 1) % JOURNAL) {
		faulty_read(journal[at], b);
		if (ld_decode(&d, b, sizeof(b)) != OD_OK ||
		    d.type != GFS2_LOG_DESC_REVOKE)
			continue;
		try_place(at, expect);
		n++;
	}
	ATF_REQUIRE(n > 0);
}

static void
begin_run(void)
{
	set_clock(3600);
	faulty_attach();
}

static void
repair_and_mount(void)
{
	char why[256];

	OK(faulty_check(true));
	(void)fputs(faulty.report, stderr);
	ATF_REQUIRE_MSG(faulty_mount(&fs, why, sizeof(why)) == 0, "%s", why);
}

static void
fill_file(struct ginode *ip, uint8_t value)
{
	OK(pair_write(ip, PAIR_MAX, value));
	OK(gfs_setxattr(ip, "user.a", &value, 1, 0));
}

/* The other node has its dinode only in its log, and the rest only at home. */
static void
play_other_log(void)
{
	struct ginode *ip = pair_file(pair.root[victim], "f", 0, 0);

	OK(gfs_setflags(ip, FS_JOURNAL_DATA_FL));
	fill_file(ip, 1);
	sync_and_put(ip);
	ip = pair_find(pair.root[!victim], "f");
	fill_file(ip, 2);
	OK(gfs_fsync(ip, false));
	for (unsigned i = 0; i < 3; i++) {
		log_dinode(ip);
		OK(ail_write(ip->fs->log, SIZE_MAX));
		OK(log_flush(ip->fs, LHF_NORMAL));
	}
	gfs_iput(ip);
}

static void
play_other_log_revoked(void)
{
	pair_refuse_sweeps(victim);
	play_other_log();
}

static void
expect_other_change(void *arg)
{
	struct ginode *ip;
	uint8_t value;
	size_t len;

	begin_run();
	repair_and_mount();
	ip = pair_find(fs->root, "f");
	pair_expect(ip, PAIR_MAX, 2);
	OK(gfs_getxattr(ip, "user.a", &value, 1, &len));
	ATF_REQUIRE_EQ(2, value);
	gfs_iput(ip);
	vol_unmount(fs);
}

static void
try_other_log(void)
{
	for (victim = 0; victim < 2; victim++) {
		make_scene(NULL, play_other_log_revoked);
		lose_each_revoke(expect_other_change);
		try_place(head.blkno, expect_other_change);
		/* Here the head has released the locks by its tail. */
		make_scene(NULL, play_other_log);
		try_place(head.blkno, expect_other_change);
	}
}

ATF_TC_WITHOUT_HEAD(other_log);
ATF_TC_BODY(other_log, tc)
{
	try_other_log();
}

ATF_TC_WITHOUT_HEAD(other_log_behind);
ATF_TC_BODY(other_log_behind, tc)
{
	slow_clock = true;
	try_other_log();
}

/* Creates and removes files.  Returns the block of the first dinode. */
static uint64_t
free_dinodes(struct ginode *dir)
{
	struct ginode *ip;
	uint64_t first = 0;

	/* The tail stays before this file. */
	sync_and_put(pair_file(dir, "kept", 0, 0));
	for (char name[] = "0"; name[0] < '0' + FREED; name[0]++) {
		ip = pair_file(dir, name, 0, 0);
		first = first != 0 ? first : ip->addr;
		sync_and_put(ip);
	}
	for (char name[] = "0"; name[0] < '0' + FREED; name[0]++)
		OK(gfs_unlink(dir, name));
	env_sleep(vol_env(), 100000);
	OK(log_flush(dir->fs, LHF_NORMAL));
	return first;
}

/* The new file seems older than mkfs, and its directory older than the log. */
static void
play_slow_creator(void)
{
	struct ginode *ip = pair_file(pair.root[victim], "f", 0, 0);
	struct ginode *dir = pair.root[!victim];

	inode = ip->addr;
	sync_and_put(ip);
	settle_log(pair.fs[victim]);
	OK(gfs_unlink(dir, "f"));
	env_sleep(vol_env(), 1000000);
	settle_log(dir->fs);
	dir->goal = inode;
	ip = pair_file(dir, "g", PAIR_MAX, 2);
	ATF_REQUIRE_EQ(inode, ip->addr);
	log_dinode(ip);
	log_dinode(dir);
	sync_and_put(ip);
	settle_log(dir->fs);
}

static void
expect_named_inode(void *arg)
{
	struct check_result res;
	struct ginode *ip;
	struct dinode di;
	struct dev *dev;
	uint8_t *b = dev_alloc(FAULTY_BSIZE);
	char text[64];

	begin_run();
	OK(dev_open(vol_env(), NULL, faulty.fd, false, &dev));
	OK(check_volume(vol_env(), dev, &(struct check_opts){ .salvage = true },
	    &res));
	OK(dev_read(res.plan, inode * FAULTY_BSIZE, b, FAULTY_BSIZE));
	ATF_CHECK_MSG(dinode_decode(&di, b, FAULTY_BSIZE, inode,
			  GFS2_MAX_META_HEIGHT) == OD_OK &&
		di.nlink == 1 && di.size == PAIR_MAX,
	    "--salvage loses the file");
	dev_free(b);
	dev_close(res.plan);
	dev_close(dev);
	repair_and_mount();
	(void)snprintf(text, sizeof(text), "(inode %llu|#%llu)[):]",
	    (unsigned long long)inode, (unsigned long long)inode);
	if (gfs_lookup(fs->root, "g", &ip) == 0)
		gfs_iput(ip);
	else
		ATF_REQUIRE_MATCH(text, faulty.report);
	vol_unmount(fs);
}

ATF_TC_WITHOUT_HEAD(erased);
ATF_TC_BODY(erased, tc)
{
	slow_clock = true;
	make_scene(NULL, play_slow_creator);
	try_place(head.blkno, expect_named_inode);
}

/* By the times, the other node's change is earlier than the victim's. */
static void
play_slow_writer(void)
{
	struct ginode *ip = pair_file(pair.root[victim], "f", 100, 1);

	settle_log(ip->fs);
	OK(pair_write(ip, 200, 2));
	sync_and_put(ip);
	ip = pair_find(pair.root[!victim], "f");
	OK(pair_write(ip, 300, 3));
	log_dinode(ip);
	sync_and_put(ip);
	settle_log(pair.fs[!victim]);
}

static void
expect_named_file(void *arg)
{
	begin_run();
	repair_and_mount();
	ATF_REQUIRE_MATCH("/f: ", faulty.report);
	vol_unmount(fs);
}

/* salvage.12.  The victim has died before the header of L13. */
ATF_TC_WITHOUT_HEAD(writer_behind);
ATF_TC_BODY(writer_behind, tc)
{
	slow_clock = true;
	make_scene(NULL, play_slow_writer);
	try_place(head.blkno, expect_named_file);
}

static void
set_limit(struct gfs *node, uint32_t id, uint64_t limit)
{
	OK(gfs_quota_set(node, &(struct gfs_usage){ .id = id, .limit = limit },
	    GFS_QUOTA_LIMIT));
	OK(log_flush(node, LHF_NORMAL));
}

static uint64_t
get_limit(void)
{
	struct gfs_usage u = { .id = USER };

	OK(gfs_quota_get(fs, &u));
	return u.limit;
}

/* With a limit in the quota file, all later mounts count. */
static void
enable_quota(void *arg)
{
	vol_options = true;
	fs = vol_mount(PAIR_IMG);
	set_limit(fs, USER / 2, LIMIT);
	vol_unmount(fs);
}

static void
play_other_limit(void)
{
	struct gfs *other = pair.fs[!victim];
	uint64_t freed = free_dinodes(pair.root[victim]);

	pair_refuse_sweeps(victim);
	log_dinode(other->quota_file);
	other->quota_file->goal = freed;
	set_limit(other, USER, LIMIT);
	ATF_REQUIRE_EQ(freed, other->quota_file->goal);
	settle_log(other);
}

static void
expect_limit(void *arg)
{
	begin_run();
	repair_and_mount();
	ATF_REQUIRE_EQ(LIMIT, get_limit());
	vol_unmount(fs);
}

static void
play_two_limits(void)
{
	set_limit(pair.fs[victim], USER, LIMIT / 2);
	env_sleep(vol_env(), 100000);
	set_limit(pair.fs[!victim], USER, LIMIT);
	settle_log(pair.fs[!victim]);
}

static void
expect_named_limit(void *arg)
{
	begin_run();
	repair_and_mount();
	ATF_REQUIRE_MATCH("/quota: ", faulty.report);
	vol_unmount(fs);
}

ATF_TC_WITHOUT_HEAD(other_limit);
ATF_TC_BODY(other_limit, tc)
{
	make_scene(enable_quota, play_other_limit);
	lose_each_revoke(expect_limit);
}

ATF_TC_WITHOUT_HEAD(two_limits);
ATF_TC_BODY(two_limits, tc)
{
	make_scene(enable_quota, play_two_limits);
	try_place(head.blkno, expect_limit);
	try_place(head.blkno, expect_named_limit);
}

/* The contents of this file are in its dinode. */
static void
play_overwrite(void)
{
	struct ginode *ip = pair_file(pair.root[victim], "f", 100, 1);

	settle_log(ip->fs);
	OK(pair_write(ip, 200, 2));
	sync_and_put(ip);
}

/* The first pass counts the requests.  The last ones follow the new journal. */
static void
cut_replacement(void *back)
{
	static uint64_t requests;
	struct unwritable u = { { journal[(head.blkno + 2) % JOURNAL] }, 1 };
	struct check_result res;
	struct ginode *ip;
	struct dev *dev;

	begin_run();
	OK(dev_open(vol_env(), NULL, faulty.fd, false, &dev));
	OK(check_volume(vol_env(), dev,
	    &(struct check_opts){ .unwritable = &u }, &res));
	if (requests != 0)
		faulty.countdown = (uint32_t)requests - *(unsigned *)back;
	ATF_REQUIRE_EQ(requests != 0 ? EIO : 0, undo_commit(dev, &res));
	requests = MAX(requests, faulty.requests);
	dev_close(res.plan);
	dev_close(dev);
	faulty.countdown = FAULTY_NEVER;
	repair_and_mount();
	ip = pair_find(fs->root, "f");
	pair_expect(ip, 200, 2);
	gfs_iput(ip);
	vol_unmount(fs);
}

ATF_TC_WITHOUT_HEAD(replacement_cut);
ATF_TC_BODY(replacement_cut, tc)
{
	make_scene(NULL, play_overwrite);
	for (unsigned back = 0; back < vol_rounds(10); back++) {
		(void)fprintf(stderr, "%u requests before the end\n", back);
		faulty_rewind();
		vol_run(cut_replacement, &back);
	}
}

ATF_TP_ADD_TCS(tp)
{
	/* Fresh pages for each buffer would take most of the time. */
	(void)mallopt(M_MMAP_THRESHOLD, 32 << 20);
	(void)mallopt(M_TRIM_THRESHOLD, 256 << 20);
	ATF_TP_ADD_TC(tp, other_log);
	ATF_TP_ADD_TC(tp, other_log_behind);
	ATF_TP_ADD_TC(tp, erased);
	ATF_TP_ADD_TC(tp, writer_behind);
	ATF_TP_ADD_TC(tp, other_limit);
	ATF_TP_ADD_TC(tp, two_limits);
	ATF_TP_ADD_TC(tp, replacement_cut);
	return atf_no_error();
}
