/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Puts a bad sector at each place of a journal in turn (R12 and R13 of
 * recovery.c, salvage.c).  A sector that no replay needs costs nothing.  Any
 * other stops a mount, which names it.  The checker then needs --lose, keeps
 * most files, names the others, and spares those of the other node.  It trusts
 * no leftover of an earlier volume, and replaces an unwritable journal (R14).
 */

#include <linux/fs.h>

#include <errno.h>
#include <malloc.h>
#include <stdio.h>
#include <time.h>

#include "libgfs/journal/jindex.h"
#include "libgfs/journal/journal_file.h"
#include "libgfs/journal/log_int.h"
#include "libgfs/journal/mmp.h"
#include "regress/rig/gfs/faulty_disk.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/sh.h"

#define OK(call) ATF_REQUIRE_EQ(0, (call))
#define IN_DOUBT (1u << JDATA) /* a lost revoke may cost these files */

enum {
	JOURNAL = (8 << 20) / FAULTY_BSIZE,
	FILES = 8,  /* of node 1, in /d */
	OTHERS = 6, /* of node 0, in /o */
	NEW = 2,    /* of these, node 0 makes so many in freed blocks */
	JDATA = 2,  /* this file is journaled, and has been at home */
	SIZE = 9000,
	FAR = 4 << 20, /* data from here on needs an indirect block */
	EARLIER = 77   /* the user of an earlier volume */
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

/* The volume that mkfs has replaced.  It had the same scene. */
struct earlier {
	unsigned generations; /* it has issued so many more */
	bool shifted;	      /* its blocks lie one further */
	bool ahead;	      /* its clock was */
};

static enum scene scene;
static const struct earlier *earlier; /* or NULL */
static bool in_earlier;
static unsigned excused;	  /* files that may be lost in addition */
static uint64_t start_us;	  /* of the scene, on the simulated clock */
static bool slow_clock;		  /* all changes seem older than mkfs */
static uint64_t journal[JOURNAL]; /* of node 1 */
static enum role roles[JOURNAL];
static struct log_header head;
static struct gfs *fs;
static char why[256];
static char found_name[24]; /* of /d in lost+found */
static bool blank; /* the sectors are zeroes, as in a copy of the disk */

/* The kernel and earlier versions repeat no revokes, so a lost one matters. */
/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
void __wrap_revokes_repeat(struct logstate *);

void
__wrap_revokes_repeat(struct logstate *ls)
{
	revokes_end(&ls->revoked, NULL);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static const char *
name_file(unsigned i)
{
	static char name[16];

	(void)snprintf(name, sizeof(name), "f%u", i);
	return name;
}

static uint64_t
choose_offset(unsigned i)
{
	return i % 3 != 1 ? 0 : FAR + in_earlier * PAIR_MAX;
}

static void
fill_file(struct ginode *ip, unsigned i, unsigned value)
{
	uint8_t buf[SIZE];
	size_t put;

	memset(buf, in_earlier ? 0xee : (int)value, sizeof(buf));
	OK(gfs_write(ip, buf, sizeof(buf), choose_offset(i), false, &put));
}

static struct ginode *
make_inode(struct ginode *dir, const char *name, uint32_t mode)
{
	struct ginode *ip;

	OK(gfs_create(dir, name, mode, 0, 0, NULL,
	    in_earlier ? &(struct gfs_cred){ .uid = EARLIER } : NULL, true,
	    &ip));
	return ip;
}

static struct ginode *
make_dir(unsigned node, const char *name)
{
	return make_inode(pair.root[node], name, S_IFDIR | 0777);
}

static void
sync_and_put(struct ginode *ip)
{
	OK(gfs_fsync(ip, false));
	gfs_iput(ip);
	env_sleep(vol_env(), 5000);
}

/* Node 0 rewrites a file of node 1, and reuses blocks that node 1 has freed. */
static void
reuse_blocks(struct ginode *own, uint64_t freed)
{
	struct ginode *dir = pair_find(pair.root[0], "d");
	struct ginode *ip = pair_find(dir, name_file(0));

	OK(pair_write(ip, PAIR_MAX, 100));
	sync_and_put(ip);
	gfs_iput(dir);
	for (unsigned i = 0; i < OTHERS; i++) {
		own->goal = freed;
		ip = i < NEW ? pair_file(own, name_file(i), 0, 0) :
			       pair_find(own, name_file(i));
		ip->goal = freed;
		fill_file(ip, i, 50 + i);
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
		ip = make_inode(dir, name_file(i), S_IFREG | 0600);
		fill_file(ip, i, 1);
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

	env_sleep(vol_env(), start_us);
	pair_up();
	for (uint32_t i = 0; i < JOURNAL; i++)
		journal[i] = jindex_map(pair.fs[1]->journals[1], i);
	own = make_dir(0, "o");
	for (unsigned i = shared ? NEW : 0; i < OTHERS; i++) {
		ip = pair_file(own, name_file(i), 0, 0);
		if (!shared)
			fill_file(ip, i, 50 + i);
		sync_and_put(ip);
	}
	while (scene == WRAPPED && pair.fs[1]->log->head != JOURNAL - 20)
		OK(log_sign(pair.fs[1], &head.seq, &head.blkno));
	dir = make_dir(1, "d");
	(void)snprintf(found_name, sizeof(found_name), "#%llu",
	    (unsigned long long)dir->addr);
	if (in_earlier && earlier->shifted)
		gfs_iput(make_inode(dir, "shift", S_IFREG | 0600));
	for (unsigned i = 0; i < FILES; i++) {
		if (shared && i == FILES / 2)
			freed = free_dinodes(dir);
		ip = make_inode(dir, name_file(i), S_IFREG | 0600);
		if (i == JDATA)
			OK(gfs_setflags(ip, FS_JOURNAL_DATA_FL));
		fill_file(ip, i, i + 1);
		sync_and_put(ip);
	}
	gfs_iput(dir);
	if (scene == SETTLED)
		settle_log(pair.fs[1]);
	if (scene == HANDOVER)
		pair_refuse_sweeps(1);
	if (shared)
		reuse_blocks(own, freed);
	gfs_iput(own);
	if (scene != UNMOUNTED && !in_earlier) {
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
	memset(roles, 0, sizeof(roles));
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
		OK(gfs_read(ip, buf, sizeof(buf), choose_offset(i), &got));
		gfs_iput(ip);
	}
	gfs_iput(dir);
	return got == size && buf[0] == value &&
	    memcmp(buf, buf + 1, size - 1) == 0;
}

/* Returns a bit for each lost file.  The report must have a line for each. */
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
		lost |= 1u << i;
		(void)fprintf(stderr, "/d/f%u is lost\n", i);
		(void)snprintf(path, sizeof(path), "/d/f%u: ", i);
		/* A group that is lost with its descriptor shows no file. */
		ATF_REQUIRE_MSG((faulty.nbad > 1 && faulty.res.lost_journal) ||
			strstr(faulty.report, path) != NULL ||
			strstr(faulty.report, "/d: ") != NULL,
		    "%sis not named: %s", path, faulty.report);
	}
	return lost;
}

static void
refuse_leftover(struct ginode *dir, const char *name)
{
	uint8_t b[FAULTY_BSIZE];
	struct ginode *ip;

	if (gfs_lookup(dir, name, &ip) != 0)
		return;
	faulty_read(ip->addr, b);
	ATF_REQUIRE_MSG(od_get32(b + offsetof(struct gfs2_dinode, di_uid)) !=
		EARLIER,
	    "%s is of the earlier volume: %s", name, faulty.report);
	gfs_iput(ip);
}

/* The report shows each inode that has got a name in lost+found. */
static void
refuse_leftovers(void)
{
	const char *prefix = "/lost+found/";
	struct ginode *dir;
	char name[24];

	for (const char *p = faulty.report; (p = strstr(p, prefix)) != NULL;) {
		p += strlen(prefix);
		(void)snprintf(name, sizeof(name), "%.*s",
		    (int)strcspn(p, ":/"), p);
		dir = pair_find(fs->root, "lost+found");
		refuse_leftover(dir, name);
		gfs_iput(dir);
	}
}

/* The mount leaves the sector bad, and the volume sound. */
static unsigned
mount_and_count(void)
{
	unsigned lost;

	ATF_REQUIRE_MSG(faulty_mount(&fs, why, sizeof(why)) == 0, "%s", why);
	refuse_leftovers();
	lost = count_lost_files();
	vol_unmount(fs);
	OK(faulty_check(false));
	ATF_REQUIRE_MSG(faulty.res.findings == 0, "%s", faulty.report);
	return lost;
}

static void
begin_run(void)
{
	env_sleep(vol_env(), start_us + 3600000000u);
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
expect_named_loss(void *place)
{
	uint32_t at = *(uint32_t *)place;
	char text[32];
	unsigned lost;

	begin_run();
	(void)snprintf(text, sizeof(text), "block %llu",
	    (unsigned long long)journal[at]);
	if (!blank) {
		ATF_REQUIRE_EQ(ENODATA, faulty_mount(&fs, why, sizeof(why)));
		ATF_REQUIRE_MATCH("journal 1", why);
		ATF_REQUIRE_MATCH(text, why);
	}
	OK(faulty_check(true));
	ATF_REQUIRE(faulty.res.drastic);
	ATF_REQUIRE_MATCH(text, faulty.report);
	lost = mount_and_count();
	ATF_REQUIRE(__builtin_popcount(lost & ~excused) <= 1);
	ATF_REQUIRE(roles[at] != REVOKES || (lost & ~IN_DOUBT) == 0);
}

/* Several bad blocks may cost more, but only with --lose. */
static void
expect_safe_repair(void *arg)
{
	begin_run();
	OK(faulty_check(true));
	ATF_REQUIRE(faulty.res.drastic || faulty.res.findings == 0);
	(void)mount_and_count();
}

/* The simulated clock begins years before the real one, which mkfs uses. */
static void
set_clock(void *seconds)
{
	start_us = ((uint64_t)time(NULL) + *(unsigned *)seconds) * 1000000 -
	    env_wall_ns(vol_env()) / 1000;
}

static void
play_earlier_volume(void)
{
	uint8_t b[FAULTY_BSIZE];
	struct rgrp_hdr h;

	faulty_open(PAIR_IMG);
	for (uint64_t at = OD_SB_OFFSET / FAULTY_BSIZE + 1;; at += h.skip) {
		faulty_read(at, b);
		ATF_REQUIRE(rgrp_decode(&h, b) == OD_OK);
		h.igeneration += earlier->generations;
		rgrp_encode(&h, b);
		faulty_write(at, b);
		if (h.skip == 0)
			break;
	}
	if (earlier->ahead)
		vol_run(set_clock, &(unsigned){ 86400 });
	in_earlier = true;
	vol_run(play_scene, NULL);
	in_earlier = false;
	sh("mkfs.gfs2 -O -q -K -p lock_nolock -b %u -j 2 -J 8 " PAIR_IMG,
	    FAULTY_BSIZE);
	pin_journals(PAIR_IMG, vol_seed(0));
}

static void
make_scene(enum scene which)
{
	scene = which;
	start_us = 0;
	pair.commit_us = 3600000000u;
	vol_make(PAIR_IMG, 40, FAULTY_BSIZE, 2);
	if (earlier != NULL)
		play_earlier_volume();
	if (!slow_clock)
		vol_run(set_clock, &(unsigned){ 600 });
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
		vol_run(expect_named_loss, &at);
	} else {
		vol_run(expect_no_cost, &(bool){ true });
		faulty_rewind();
		faulty.bad = journal[at];
		faulty.nbad = 1;
		if (!blank)
			vol_run(expect_no_cost, &(bool){ false });
	}
}

static uint32_t
count_active(void)
{
	return (head.blkno + JOURNAL - head.tail) % JOURNAL;
}

/* The active log and its neighbours; try_each_block() has the other places. */
static void
try_each_place(enum scene which, uint32_t width)
{
	uint32_t near, step = vol_rounds(499);

	make_scene(which);
	near = count_active() + 12;
	for (uint32_t i = 0; i < JOURNAL; i += i < near ? 1 : step)
		try_place((head.tail + JOURNAL - 6 + i) % JOURNAL, width);
}

static void
try_from_role(enum scene which, enum role least)
{
	make_scene(which);
	for (uint32_t at = 0; at < JOURNAL; at++)
		if (roles[at] >= least)
			try_place(at, 1);
}

/* The requests of one replay. */
struct trace {
	uint32_t
	    read_end;	 /* it has read no block of the journal from here on */
	uint64_t writes; /* a checksum of their order, places and contents */
};

static void
trace_request(void *arg, uint64_t id, bool ended, enum io_op op, uint64_t off,
    const void *data, size_t len)
{
	uint64_t at = off / FAULTY_BSIZE - journal[0];
	struct trace *t = arg;
	const uint8_t *p = data;

	if (ended)
		return;
	if (op == IO_READ && at < JOURNAL)
		t->read_end =
		    MAX(t->read_end, (uint32_t)(at + len / FAULTY_BSIZE));
	if (op == IO_READ)
		return;
	t->writes = t->writes * 31 + off + op;
	for (size_t i = 0; i < len; i += 8)
		t->writes = t->writes * 31 + od_get64(p + i);
}

/* Only the replay, of the mount or of the checker.  The clock stands still. */
static struct trace
trace_replay(bool by_checker, uint32_t at, uint32_t nbad)
{
	struct journal_file f = { .jid = 1 };
	struct trace t = { 0 };
	bool replayed;
	int error;

	faulty_rewind();
	faulty.bad = journal[at];
	faulty.nbad = nbad;
	env_sim_trace(vol_env(), trace_request, &t);
	error = by_checker ? recovery_read_file(fs, fs->journals[1], &f, true) :
			     recovery_replay(fs, 1, &replayed);
	env_sim_trace(vol_env(), NULL, NULL);
	ATF_REQUIRE_MSG(error == 0 && f.bad.addr == 0 && !f.disordered,
	    "place %u: %s", at, strerror(error));
	return t;
}

static uint32_t read_end[2]; /* by the mount, and by the checker */

/*
 * R12: with the block behind its clean headers unreadable, a replay writes one
 * more.  A mount's replay has two (R15).
 */
static uint32_t
find_behind(uint32_t distance)
{
	return (head.blkno + distance) % JOURNAL;
}

/* An unneeded block changes no write.  The mount only lends its journals. */
static void
compare_replays(void *arg)
{
	struct trace sound;

	begin_run();
	OK(faulty_mount(&fs, why, sizeof(why)));
	for (unsigned by = 0; by < 2; by++) {
		sound = trace_replay(by, 0, 0);
		read_end[by] = sound.read_end;
		for (uint32_t at = 0; at < sound.read_end; at++)
			ATF_REQUIRE_MSG(roles[at] != UNNEEDED ||
				at == find_behind(2) ||
				(by == 0 && at == find_behind(3)) ||
				trace_replay(by, at, 1).writes == sound.writes,
			    "place %u changes the replay", at);
	}
	faulty_rewind();
	gfs_abort(fs, "ended by the test");
	(void)gfs_unmount(fs);
}

/*
 * The needed blocks get a whole run each.  The others get a replay each, if a
 * replay reads them; all the rest are bad together in one whole run.
 */
static void
try_each_block(enum scene which)
{
	try_from_role(which, IMAGE);
	ATF_REQUIRE_EQ(journal[0] + JOURNAL - 1, journal[JOURNAL - 1]);
	faulty_rewind();
	vol_run(compare_replays, NULL);
	for (unsigned by = 0; by < 2; by++) {
		(void)fprintf(stderr, "%u blocks are read\n", read_end[by]);
		faulty_rewind();
		faulty.bad = journal[0] + read_end[by];
		faulty.nbad = JOURNAL - read_end[by];
		vol_run(expect_no_cost, &(bool){ by });
	}
	try_place(find_behind(2), 1);
	try_place(find_behind(3), 1);
	try_place(0, 1);
	try_place(JOURNAL - 1, 1);
}

static void
take_line(void *arg, const char *line)
{
	strlcat(faulty.report, line, sizeof(faulty.report));
}

/* As fsck.gfs -y --lose does it.  Returns the error of writing the plan. */
static int
repair_around(struct unwritable *u)
{
	const struct check_opts opts = { .unwritable = u, .line = take_line };
	struct check_result res;
	struct dev *dev, *old;
	int error;

	OK(dev_open(vol_env(), NULL, faulty.fd, false, &dev));
	OK(check_volume(vol_env(), dev, &opts, &res));
	ATF_REQUIRE(res.sound);
	OK(undo_save("undo", dev, &res));
	error = undo_commit(dev, &res);
	dev_close(res.plan);
	if (error != 0) {
		OK(undo_load("undo", dev, &old));
		OK(undo_restore(dev, old, true));
		dev_close(old);
	}
	dev_close(dev);
	return error;
}

/* The replay of a mount writes the first block behind the head. */
static void
expect_named_header(void *arg)
{
	char text[64];

	begin_run();
	(void)snprintf(text, sizeof(text), "journal 1.*block %llu,.* --lose",
	    (unsigned long long)faulty.unwritable);
	ATF_REQUIRE_EQ(ENODATA, faulty_mount(&fs, why, sizeof(why)));
	ATF_REQUIRE_MATCH(text, why);
}

static void
expect_new_journal(void *arg)
{
	struct unwritable u = { .n = 0 };
	struct ginode *dir, *ip;
	char name[64];

	begin_run();
	ATF_REQUIRE_EQ(ENODATA, repair_around(&u));
	ATF_REQUIRE(u.n == 1 && u.blocks[0] == faulty.unwritable);
	OK(repair_around(&u));
	(void)snprintf(name, sizeof(name),
	    "block %llu of the disk is unwritable",
	    (unsigned long long)faulty.unwritable);
	ATF_REQUIRE_MATCH(name, faulty.report);
	ATF_REQUIRE_MSG(faulty_mount(&fs, why, sizeof(why)) == 0, "%s", why);
	ATF_REQUIRE(jindex_map(fs->journals[1], 0) > journal[JOURNAL - 1]);
	(void)snprintf(name, sizeof(name), "#%llu",
	    (unsigned long long)head.jinode);
	dir = pair_find(fs->root, "lost+found");
	ip = pair_find(dir, name);
	ATF_REQUIRE_EQ(EPERM, gfs_unlink(dir, name));
	gfs_iput(ip);
	gfs_iput(dir);
	vol_unmount(fs);
	ATF_REQUIRE_EQ(0, mount_and_count() & ~(faulty.nbad * IN_DOUBT));
}

static void
try_unwritable(uint32_t distance, uint64_t unreadable)
{
	faulty_rewind();
	faulty.unwritable = journal[(head.blkno + distance) % JOURNAL];
	faulty.write_error = ENODATA;
	faulty.bad = unreadable;
	faulty.nbad = unreadable != 0;
	if (scene != UNMOUNTED && distance == 1 && unreadable == 0)
		vol_run(expect_named_header, NULL);
	vol_run(expect_new_journal, NULL);
}

ATF_TC_WITHOUT_HEAD(unwritable);
ATF_TC_BODY(unwritable, tc)
{
	make_scene(UNMOUNTED);
	try_unwritable(1, 0);
	make_scene(HANDOVER);
	try_unwritable(1, 0);
	try_unwritable(2, 0);
	for (uint32_t at = 0; at < JOURNAL; at++)
		if (roles[at] == REVOKES)
			try_unwritable(1, journal[at]);
	vol_fsck(PAIR_IMG);
}

ATF_TC_WITHOUT_HEAD(each_dirty);
ATF_TC_BODY(each_dirty, tc)
{
	try_each_block(HANDOVER);
}

ATF_TC_WITHOUT_HEAD(each_clean);
ATF_TC_BODY(each_clean, tc)
{
	try_each_block(UNMOUNTED);
}

/* The inodes of node 0 seem to be leftovers, but have names. */
ATF_TC_WITHOUT_HEAD(clock_behind);
ATF_TC_BODY(clock_behind, tc)
{
	slow_clock = true;
	try_from_role(HANDOVER, REVOKES);
	try_from_role(SETTLED, REVOKES);
}

/* Of the commit of the lost head, only a group with its bitmap is at home. */
ATF_TC_WITHOUT_HEAD(earlier_listed);
ATF_TC_BODY(earlier_listed, tc)
{
	static const struct earlier e = { .generations = 3 };
	uint8_t b[FAULTY_BSIZE];
	struct rgrp_hdr h;
	uint32_t at;

	earlier = &e;
	make_scene(CRASH);
	at = head.blkno;
	do {
		ATF_REQUIRE(at != head.tail);
		at = (at + JOURNAL - 1) % JOURNAL;
		faulty_read(journal[at], b);
	} while (rgrp_decode(&h, b) != OD_OK);
	faulty_write(h.data0 - 1, b);
	faulty_open(PAIR_IMG);
	excused = IN_DOUBT; /* the later group may be another node's work */
	try_place(head.blkno, 1);
}

#define EARLIER_CASE(name, least, ...)                                         \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		static const struct earlier e = { __VA_ARGS__ };               \
                                                                               \
		earlier = &e;                                                  \
		try_from_role(CRASH, least);                                   \
		try_from_role(HANDOVER, least);                                \
	}

EARLIER_CASE(earlier, IMAGE, .generations = 3)
EARLIER_CASE(earlier_same, REVOKES, .generations = 0)
EARLIER_CASE(earlier_shifted, REVOKES, .generations = 3, .shifted = true)
EARLIER_CASE(earlier_ahead, REVOKES, .generations = 1000, .ahead = true)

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
	/* Fresh pages for each buffer would take most of the time. */
	(void)mallopt(M_MMAP_THRESHOLD, 32 << 20);
	(void)mallopt(M_TRIM_THRESHOLD, 256 << 20);
	ATF_TP_ADD_TC(tp, crash);
	ATF_TP_ADD_TC(tp, handover);
	ATF_TP_ADD_TC(tp, settled);
	ATF_TP_ADD_TC(tp, unmounted);
	ATF_TP_ADD_TC(tp, wrapped);
	ATF_TP_ADD_TC(tp, copy);
	ATF_TP_ADD_TC(tp, four_blocks);
	ATF_TP_ADD_TC(tp, each_dirty);
	ATF_TP_ADD_TC(tp, each_clean);
	ATF_TP_ADD_TC(tp, unwritable);
	ATF_TP_ADD_TC(tp, clock_behind);
	ATF_TP_ADD_TC(tp, earlier);
	ATF_TP_ADD_TC(tp, earlier_listed);
	ATF_TP_ADD_TC(tp, earlier_same);
	ATF_TP_ADD_TC(tp, earlier_shifted);
	ATF_TP_ADD_TC(tp, earlier_ahead);
	return atf_no_error();
}
