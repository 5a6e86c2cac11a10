/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves the table "Disk errors" of gfs(5), for each kind of request and
 * each kind of error, and the rules of libgfs/journal/held.c.
 */

#include <errno.h>
#include <fcntl.h>
#include <linux/falloc.h>
#include <stdio.h>

#include "libgfs/inode/bmap.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/rgrp.h"
#include "libgfs/inode/rgrp_int.h"
#include "libgfs/journal/jindex.h"
#include "libgfs/journal/log_int.h"
#include "regress/rig/gfs/env_sim.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/gfs/scrubber.h"

#define SECOND UINT64_C(1000000)
#define BLOCK  4096UL
#define SIZE   (80 * BLOCK)
#define OP(op) (1U << (op))
#define WRITES (OP(IO_WRITE) | OP(IO_WRITE_FUA))

static _Alignas(DEV_ALIGN) uint8_t buf[SIZE];
static struct gfs *fs;
static struct ginode *file;

static struct disk {
	unsigned ops;	   /* these fail, */
	uint64_t block;	   /* if they touch this block, or it is 0, */
	unsigned spared;   /* except for the first ones */
	int error, second; /* second: for the second failure, unless 0 */
	int first;	   /* likewise */
	unsigned failed, writes;
} disk;

static struct sim_fate
judge(void *arg, int fd, enum io_op op, uint64_t off, size_t len)
{
	struct sim_fate f = { .error = 0 };
	unsigned is = OP(op);

	if (op == IO_WRITE_FUA && fs != NULL && !dev_has_fua(fs->dev))
		is |= OP(IO_FLUSH);
	disk.writes += op != IO_READ;
	if ((disk.ops & is) == 0 ||
	    (disk.block != 0 && disk.block * BLOCK - off >= len))
		return f;
	if (disk.spared > 0)
		disk.spared--;
	else
		f.error = ++disk.failed == 2 && disk.second != 0 ? disk.second :
								   disk.error;
	if (disk.failed == 1 && disk.first != 0)
		f.error = disk.first;
	return f;
}

static void
pass(unsigned seconds)
{
	env_sleep(vol_env(), seconds * SECOND);
}

static uint64_t
block_of(uint64_t lblk)
{
	struct extent ext;

	ATF_REQUIRE_EQ(0, bmap_map(file, lblk, 1, false, &ext));
	return ext.blkno;
}

static int
put(struct gfs_write w, uint8_t value)
{
	w.buf = memset(buf, value, w.len);
	return gfs_write_as(file, &w);
}

static void
expect(struct ginode *ip, uint64_t off, uint8_t value)
{
	size_t got;

	ATF_REQUIRE_EQ(0, gfs_read(ip, buf, 1, off, &got));
	ATF_REQUIRE_EQ(1, got);
	ATF_REQUIRE_EQ(value, buf[0]);
}

/* Node 0 gets a synced file of ones. */
static void
begin(void)
{
	fs = pair.fs[0];
	held_enable(fs, 0);
	env_sim_disk(vol_env(), judge, NULL);
	(void)gfs_unlink(pair.root[0], "f");
	file = pair_file(pair.root[0], "f", 1, 1);
	ATF_REQUIRE_EQ(0, put((struct gfs_write){ .len = SIZE }, 1));
	ATF_REQUIRE_EQ(0, gfs_sync(fs));
	pass(60);
	ATF_REQUIRE_EQ(0, log_clean_glock(file->gl, LHF_NORMAL));
}

/* Node 1 must read this value, after a replay if node 0 has withdrawn. */
static void
end(uint64_t off, uint8_t value)
{
	bool withdrawn = fs->withdrawn;
	struct ginode *ip;

	disk.ops = 0;
	fs = NULL;
	gfs_iput(file);
	if (withdrawn) {
		pair_kill(0);
		pair_bury(0);
	}
	ip = pair_find(pair.root[1], "f");
	expect(ip, off, value);
	gfs_iput(ip);
}

static const struct lm_fault *
reported(enum lm_fault_kind kind)
{
	gfs_tell(fs, "disk", 0, 0, 0);
	for (unsigned i = 0; i < fs->state.sent.ntroubles; i++)
		if (fs->state.sent.troubles[i].kind == kind)
			return &fs->state.sent.troubles[i];
	return NULL;
}

struct call {
	int (*fn)(void);
	int error; /* -1 while it runs */
};

static void
call_main(void *arg)
{
	struct call *c = arg;

	c->error = c->fn();
}

static void
start(struct call *c, int (*fn)(void))
{
	*c = (struct call){ fn, -1 };
	ATF_REQUIRE(env_spawn(vol_env(), call_main, c, "call") != NULL);
	pass(5);
}

/* The requests. */

static int
read_data(void)
{
	size_t got;

	cache_inval(file->gl, true);
	return gfs_read(file, buf, SIZE, 0, &got);
}

static int
read_direct(void)
{
	size_t got;

	return gfs_read_direct(file, buf, SIZE, 0, &got);
}

static int
read_dinode(void)
{
	cache_inval(file->gl, false);
	return gfs_setattr(file, &(struct stat){ .st_mode = 0640 },
	    GFS_SET_MODE);
}

static int
read_in_transaction(void)
{
	cache_inval(file->gl, false);
	ATF_REQUIRE_EQ(0, trans_begin(fs, TR_DINODE, 0));
	return trans_close(fs, inode_update(file));
}

static int
read_halfway(void)
{
	return fs_halfway(fs, read_dinode());
}

static int
overwrite(void)
{
	disk.block = block_of(0);
	return put((struct gfs_write){ .len = BLOCK, .direct = true }, 2);
}

static int
allocate(void)
{
	return put((struct gfs_write){ .len = BLOCK,
		       .off = SIZE,
		       .direct = true },
	    2);
}

static int
cached(void)
{
	return put((struct gfs_write){ .len = BLOCK, .sync = true }, 2);
}

static int
commit(void)
{
	ATF_REQUIRE_EQ(0, read_dinode());
	return gfs_fsync(file, false);
}

static int
commit_fua(void)
{
	dev_set_traits(fs->dev, BLOCK, true);
	return commit();
}

static int
write_home(void)
{
	disk.block = file->addr;
	ATF_REQUIRE_EQ(0, commit());
	return log_clean_glock(file->gl, LHF_NORMAL);
}

static int
zero(void)
{
	return gfs_fallocate(file, FALLOC_FL_ZERO_RANGE, 0, SIZE - BLOCK);
}

static int
discard(void)
{
	uint64_t done;

	return gfs_trim(fs, 0, UINT64_MAX, 0, &done);
}

static const int errors[] = { ENOSPC, EREMOTEIO, ENODATA, EPERM, EIO, ETIMEDOUT,
	EBADE };

/* For each error: the call Fails, the write is Held, or the mount Withdraws. */
static const struct request {
	const char *name, *outcome;
	int (*fn)(void);
	unsigned ops, spared;
	uint64_t off; /* after a success, the value is there */
	uint8_t value;
} requests[] = {
	{ "read", "FFFFFFW", read_data, OP(IO_READ), 0, 0, 1 },
	{ "direct read", "FFFFFFW", read_direct, OP(IO_READ), 0, 0, 1 },
	{ "dinode", "FFFFFFW", read_dinode, OP(IO_READ), 0, 0, 1 },
	{ "late read", "WWWWWWW", read_in_transaction, OP(IO_READ), 0, 0, 1 },
	{ "halfway", "WWWWWWW", read_halfway, OP(IO_READ), 0, 0, 1 },
	{ "overwrite", "FFFFWWW", overwrite, WRITES, 0, 0, 2 },
	{ "allocation", "HHWWWWW", allocate, WRITES, 0, SIZE, 2 },
	{ "cached", "HHWWWWW", cached, WRITES, 0, 0, 2 },
	{ "log body", "HHWWWWW", commit, WRITES, 0, 0, 1 },
	{ "log header", "HHWWWWW", commit, WRITES, 1, 0, 1 },
	{ "FUA header", "HHWWWWW", commit_fua, OP(IO_WRITE_FUA), 0, 0, 1 },
	{ "home", "HHWWWWW", write_home, WRITES, 0, 0, 1 },
	{ "zero", "HHWWWWW", zero, OP(IO_ZERO), 0, 0, 0 },
	{ "flush", "WWWWWWW", commit, OP(IO_FLUSH), 0, 0, 1 },
	{ "header's flush", "WWWWWWW", commit, OP(IO_FLUSH), 1, 0, 1 },
	{ "discard", "FFFFWWW", discard, OP(IO_DISCARD), 0, 0, 1 },
};

static void
expect_failed(const struct request *r, int error, const struct call *c)
{
	bool reads = r->ops == OP(IO_READ);
	const struct lm_fault *t;

	ATF_REQUIRE_EQ(c->error,
	    r->fn == discard || (error == ENOSPC && !reads) ? error : EIO);
	if (r->fn == discard)
		return;
	ATF_REQUIRE_EQ(c->error, r->fn());
	t = reported(reads ? LM_UNREADABLE : LM_REFUSED);
	ATF_REQUIRE(t != NULL && t->inode == file->addr && t->count == 2);
	ATF_REQUIRE_MATCH("^/f: ", t->cause);
	disk.ops = 0;
	ATF_REQUIRE_EQ(0, r->fn());
	pass(600);
	ATF_REQUIRE(reported(reads ? LM_UNREADABLE : LM_REFUSED) == NULL);
}

static void
expect_held(const struct call *c)
{
	pass(100);
	ATF_REQUIRE_EQ(-1, c->error);
	ATF_REQUIRE(reported(LM_HELD) != NULL);
	disk.ops = 0;
	pass(2);
	ATF_REQUIRE_EQ(0, c->error);
	ATF_REQUIRE(reported(LM_HELD) == NULL);
}

static void
expect_withdrawn(enum hold_end cause, const struct call *c)
{
	ATF_REQUIRE(c->error > 0 && fs->withdrawn);
	ATF_REQUIRE_EQ(cause, gfs_end_cause(fs));
	disk.ops = disk.writes = 0;
	pass(5);
	ATF_REQUIRE_EQ(0, disk.writes);
	end(SIZE - 1, 1);
}

static void
try_cell(const struct request *r, int error, char outcome)
{
	struct call c;

	(void)fprintf(stderr, "%s: %s\n", r->name, strerror(error));
	begin();
	disk = (struct disk){ r->ops, 0, r->spared, .error = error };
	start(&c, r->fn);
	ATF_REQUIRE_EQ(outcome == 'W', fs->withdrawn);
	if (outcome == 'W') {
		expect_withdrawn(error == EBADE ? HOLD_END_FENCED :
						  HOLD_END_DISK,
		    &c);
		pair_down();
		pair_up();
		return;
	}
	if (outcome == 'H')
		expect_held(&c);
	else
		expect_failed(r, error, &c);
	end(r->off, r->value);
}

static void
table_body(void)
{
	for (size_t i = 0; i < NITEMS(requests); i++)
		for (size_t k = 0; k < NITEMS(errors); k++)
			try_cell(&requests[i], errors[k],
			    requests[i].outcome[k]);
}
PAIR_CASE(table)

static void
start_held(struct call *c)
{
	disk = (struct disk){ WRITES, block_of(0), .error = ENOSPC };
	start(c, cached);
	ATF_REQUIRE_EQ(-1, c->error);
}

static int
read_elsewhere(void)
{
	struct ginode *ip = pair_find(pair.root[1], "f");

	expect(ip, 0, 2);
	gfs_iput(ip);
	return 0;
}

static void
glock_stays_body(void)
{
	struct call c, other;

	begin();
	start_held(&c);
	start(&other, read_elsewhere);
	expect_held(&other);
	end(0, 2);
}
PAIR_CASE(glock_stays)

/* held.2: space is added just after the node has lost the cluster. */
static void
permit_body(void)
{
	struct call c;

	begin();
	start_held(&c);
	env_sleep(vol_env(), SECOND / 2);
	gfs_abort(fs, "lost");
	disk.ops = 0;
	env_sleep(vol_env(), SECOND / 100);
	ATF_REQUIRE_EQ(EIO, c.error);
	end(0, 1);
}
PAIR_CASE(permit)

/* held.4 */
static void
doubt_beside_body(void)
{
	struct call c;

	begin();
	ATF_REQUIRE_EQ(0,
	    put((struct gfs_write){ .len = 1, .off = 9 * BLOCK }, 2));
	env_sim_latency(vol_env(), 0, 0);
	disk = (struct disk){ WRITES, .error = ENOSPC, .second = EIO };
	start(&c, cached);
	ATF_REQUIRE_EQ(2, disk.failed);
	expect_withdrawn(HOLD_END_DISK, &c);
}
PAIR_CASE(doubt_beside)

/* held.5 */
static void
stop_body(void)
{
	struct call c;

	begin();
	start_held(&c);
	gfs_ending(fs);
	pass(14);
	ATF_REQUIRE(!fs->withdrawn);
	pass(3);
	expect_withdrawn(HOLD_END_DISK, &c);
}
PAIR_CASE(stop)

static void
timeout_body(void)
{
	struct call c;

	begin();
	held_enable(fs, 7 * SECOND);
	start_held(&c);
	pass(4);
	expect_withdrawn(HOLD_END_DISK, &c);
}
PAIR_CASE(timeout)

/* Two requests: the file's last block does not follow the one before. */
static int
overwrite_two(void)
{
	struct disk fault = disk;

	disk.ops = 0;
	ATF_REQUIRE_EQ(0,
	    put((struct gfs_write){ .len = BLOCK, .off = SIZE + BLOCK }, 1));
	ATF_REQUIRE_EQ(0,
	    put((struct gfs_write){ .len = BLOCK, .off = SIZE, .sync = true },
		1));
	env_sim_latency(vol_env(), 0, 0);
	disk = fault;
	return put((struct gfs_write){ .len = 2 * BLOCK,
		       .off = SIZE,
		       .direct = true },
	    2);
}

/* direct.8 */
static void
partly_refused_body(void)
{
	begin();
	disk = (struct disk){ WRITES, .spared = 1, .error = ENOSPC };
	ATF_REQUIRE_EQ(ENOSPC, overwrite_two());
	expect(file, SIZE, 2);
	end(SIZE + BLOCK, 1);
}
PAIR_CASE(partly_refused)

static void
fenced_beside_body(void)
{
	struct call c;

	begin();
	disk = (struct disk){ WRITES, .error = ENOSPC, .second = EBADE };
	c.error = overwrite_two();
	expect_withdrawn(HOLD_END_FENCED, &c);
}
PAIR_CASE(fenced_beside)

/* Node 1 dies with a dirty journal. */
static void
start_replay(struct disk fault)
{
	begin();
	gfs_iput(file);
	file = pair_file(pair.root[1], "g", 1, 3);
	ATF_REQUIRE_EQ(0, gfs_fsync(file, false));
	gfs_iput(file);
	disk = fault;
	pair_kill(1);
	pair_bury(1);
	pass(10);
	disk.ops = 0;
}

static void
replay_body(void)
{
	start_replay((struct disk){ WRITES, .error = ENOSPC });
	ATF_REQUIRE(fs->recovering && reported(LM_REFUSED) != NULL);
	file = pair_find(pair.root[0], "g");
	expect(file, 0, 3);
	gfs_iput(file);
	fs = NULL;
}
PAIR_CASE(replay)

static void
expect_replay_ended(enum hold_end cause)
{
	ATF_REQUIRE(fs->withdrawn && fs->recovering);
	ATF_REQUIRE_EQ(cause, gfs_end_cause(fs));
	fs = NULL;
	pair_kill(0);
	pair_bury(0);
	pass(10);
	pair_down();
	pair_up();
}

/* held.3, for the header that ends a replay. */
static void
replay_flush_body(void)
{
	start_replay(
	    (struct disk){ OP(IO_FLUSH), .spared = 2, .error = ENOSPC });
	expect_replay_ended(HOLD_END_DISK);
}
PAIR_CASE(replay_flush)

static void
trace_flushes(void *arg, uint64_t id, bool ended, enum io_op op, uint64_t off,
    const void *data, size_t len)
{
	if (op == IO_FLUSH && !ended && pair.fs[1] == NULL) {
		ATF_REQUIRE_MSG(fs->cache->flushing, "a flush outside W4");
		++*(unsigned *)arg;
	}
}

/* W4: no other flush can hide the failure of a replay's flush. */
static void
replay_flush_alone_body(void)
{
	unsigned flushes = 0;

	env_sim_trace(vol_env(), trace_flushes, &flushes);
	start_replay((struct disk){ 0 });
	env_sim_trace(vol_env(), NULL, NULL);
	ATF_REQUIRE(flushes > 0);
	fs = NULL;
}
PAIR_CASE(replay_flush_alone)

static void
replay_fenced_body(void)
{
	start_replay((struct disk){ OP(IO_READ),
	    jindex_map(pair.fs[0]->journals[1], 0), .error = EBADE });
	expect_replay_ended(HOLD_END_FENCED);
}
PAIR_CASE(replay_fenced)

/* The root's dinode has the name of the new file. */
static void
replay_bad_write_body(void)
{
	uint64_t root = pair.root[0]->addr;
	char block[32];

	(void)snprintf(block, sizeof(block), "block %llu,",
	    (unsigned long long)root);
	start_replay(
	    (struct disk){ WRITES, root, .error = ENODATA, .second = EILSEQ });
	ATF_REQUIRE(!fs->withdrawn && fs->recovering && disk.failed > 4);
	ATF_REQUIRE_MATCH(block, reported(LM_REFUSED)->cause);
	gfs_iput(pair_find(pair.root[0], "g"));
	fs = NULL;
}
PAIR_CASE(replay_bad_write)

/* A medium error must not hide the write in doubt beside it. */
static void
replay_doubt_body(void)
{
	start_replay((struct disk){ WRITES, .error = ENODATA, .second = EIO });
	expect_replay_ended(HOLD_END_DISK);
}
PAIR_CASE(replay_doubt)

static void
replay_bad_flush_body(void)
{
	start_replay((struct disk){ OP(IO_FLUSH), .error = ENODATA });
	expect_replay_ended(HOLD_END_DISK);
}
PAIR_CASE(replay_bad_flush)

/* The next commit of node 1 begins with a descriptor. */
static void
replay_bad_read_body(void)
{
	uint64_t bad =
	    jindex_map(pair.fs[0]->journals[1], pair.fs[1]->log->head);
	char block[32];

	(void)snprintf(block, sizeof(block), "block %llu,",
	    (unsigned long long)bad);
	start_replay((struct disk){ OP(IO_READ), bad, .error = ENODATA });
	ATF_REQUIRE(reported(LM_UNREADABLE) != NULL);
	ATF_REQUIRE_MATCH("all nodes wait", reported(LM_UNREADABLE)->cause);
	ATF_REQUIRE_MATCH(block, reported(LM_UNREADABLE)->cause);
	gfs_iput(pair_find(pair.root[0], "g"));
	fs = NULL;
}
PAIR_CASE(replay_bad_read)

static int
flush_log(void)
{
	return log_flush(fs, LHF_NORMAL);
}

/* The log's body is in doubt, and the ordered data is held. */
static void
doubt_in_body_body(void)
{
	struct call c;

	begin();
	ATF_REQUIRE_EQ(0, put((struct gfs_write){ .len = 1, .off = SIZE }, 2));
	env_sim_latency(vol_env(), 0, 0);
	disk = (struct disk){ WRITES, .error = ENOSPC, .first = EIO };
	start(&c, flush_log);
	expect_withdrawn(HOLD_END_DISK, &c);
}
PAIR_CASE(doubt_in_body)

/* held.6: another cluster writes to the journal while a commit is held. */
static void
take_over(enum hold_end end)
{
	const struct journal *j = pair.fs[0]->journals[0];
	struct log_header h;
	struct call c;

	begin();
	ATF_REQUIRE_EQ(0, recovery_head(fs, j, &h));
	disk = (struct disk){ WRITES, .error = ENOSPC };
	start(&c, commit);
	env_sleep(vol_env(), SECOND / 2);
	disk.ops = 0;
	h.seq++;
	h.blkno = (h.blkno + 1) % jindex_blocks(j);
	h.addr = jindex_map(j, h.blkno);
	h.mark = (struct log_mark){ .session = 7, .group = 8 };
	lh_encode(&h, buf, BLOCK, 0);
	ATF_REQUIRE_EQ(0, dev_write(fs->dev, h.addr * BLOCK, buf, BLOCK));
	pass(2);
	expect_withdrawn(end, &c);
}

static void
taken_over_body(void)
{
	take_over(HOLD_END_FOREIGN);
}
PAIR_CASE(taken_over)

static bool
lack_quorum(struct lm *lm)
{
	return disk.ops == 0 && disk.failed > 0;
}

/* A node without quorum blames its fence, and not another cluster. */
static void
fenced_body(void)
{
	static struct lm_ops ops;

	ops = *pair.fs[0]->lmops;
	ops.stands = lack_quorum;
	pair.fs[0]->lmops = &ops;
	take_over(HOLD_END_FENCED);
}
PAIR_CASE(fenced)

static void
freeze_body(void)
{
	struct call c;
	char why[256];
	uint64_t id;

	begin();
	start_held(&c);
	for (unsigned i = 0; i < 2; i++) {
		ATF_REQUIRE_EQ(EBUSY,
		    gfs_freeze(pair.fs[i], 5 * SECOND, &id, why, sizeof(why)));
		ATF_REQUIRE_EQ(GATE_OPEN, fs->gate.state);
	}
	expect_held(&c);
	end(0, 2);
}
PAIR_CASE(freeze)

static uint64_t
last_group(void)
{
	return pair.fs[0]->rgrps->byindex[pair.fs[0]->rgrps->n - 1]->ri.addr;
}

/* An unreadable group is full, unless the whole disk is unreadable. */
static void
group_full_body(void)
{
	struct rgrp_hold h;
	struct gholder gh;

	begin();
	ATF_REQUIRE_EQ(0,
	    glock_lock(pair.fs[1], GL_RGRP, last_group(), GLS_EX, GLF_SKIP,
		&gh));
	glock_release(&gh);
	disk = (struct disk){ OP(IO_READ), .error = EIO };
	ATF_REQUIRE_EQ(EIO, rgrp_reserve(fs, file, 1U << 20, &h));
	disk.block = last_group();
	ATF_REQUIRE_EQ(ENOSPC, rgrp_reserve(fs, file, 1U << 20, &h));
	end(0, 1);
}
PAIR_CASE(group_full)

/* Node 1 dies with an open, unlinked file; then one block is unreadable. */
static void
clean_up_later(bool group)
{
	struct ginode *ip, *own = pair.fs[1]->statfs_local;
	fsblkcnt_t before;
	uint64_t block;

	begin();
	before = vol_free(fs);
	ip = pair_file(pair.root[1], "g", PAIR_MAX, 3);
	block = group ? rgrp_of(fs, ip->addr)->ri.addr : own->addr;
	ATF_REQUIRE_EQ(0, gfs_opened(ip));
	ATF_REQUIRE_EQ(0, gfs_unlink(pair.root[1], "g"));
	ATF_REQUIRE_EQ(0, log_flush(pair.fs[1], LHF_NORMAL));
	disk = (struct disk){ OP(IO_READ), block, .error = ENODATA };
	pair_kill(1);
	gfs_closed(ip);
	gfs_iput(ip);
	pair_bury(1);
	pass(10);
	disk.ops = 0;
	pass(120);
	ATF_REQUIRE_EQ(before, vol_free(fs));
	gfs_iput(file);
	fs = NULL;
}

static void
orphans_later_body(void)
{
	clean_up_later(true);
}
PAIR_CASE(orphans_later)

static void
counters_later_body(void)
{
	clean_up_later(false);
}
PAIR_CASE(counters_later)

static int
write_page(void)
{
	cache_inval(file->gl, false);
	return gfs_write_back(file, memset(buf, 2, BLOCK), BLOCK, 0);
}

static void
mapped_page_body(void)
{
	struct call c;

	begin();
	disk = (struct disk){ OP(IO_READ), .error = EIO };
	ATF_REQUIRE_EQ(EIO, write_page());
	start(&c, write_page);
	disk.ops = 0;
	pass(2);
	ATF_REQUIRE_EQ(0, c.error);
	end(0, 2);
}
PAIR_CASE(mapped_page)

static int
fail_once_shrunk(void *arg, enum io_op op, uint64_t off, const void *data,
    size_t len)
{
	return op == IO_READ && file->blocks < *(uint64_t *)arg ? EIO : 0;
}

static int
cut(bool hole)
{
	if (hole)
		return gfs_fallocate(file,
		    FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, SIZE, 1U << 30);
	return gfs_setattr(file, &(struct stat){ .st_size = SIZE },
	    GFS_SET_SIZE);
}

/* T1, T4: the indirect blocks leave the cache after their check. */
static void
truncation_body(void)
{
	uint64_t blocks;

	for (unsigned hole = 0; hole < 2; hole++) {
		begin();
		for (uint64_t i = 1; i < 100; i++)
			ATF_REQUIRE_EQ(0,
			    put((struct gfs_write){ .len = 1, .off = i << 22 },
				1));
		ATF_REQUIRE_EQ(0, gfs_sync(fs));
		ATF_REQUIRE_EQ(0, log_clean_glock(file->gl, LHF_NORMAL));
		cache_inval(file->gl, false);
		fs->cache->maxbufs = 8;
		blocks = file->blocks;
		dev_set_hook(fs->dev, fail_once_shrunk, &blocks);
		ATF_REQUIRE_EQ(EIO, cut(hole));
		dev_set_hook(fs->dev, NULL, NULL);
		ATF_REQUIRE_EQ(0, cut(hole));
		end(0, 1);
	}
}
PAIR_CASE(truncation)

/* held.3 costs nothing: an emulated FUA write contains a flush, too. */
static void
flush_count_body(void)
{
	begin();
	for (unsigned held = 0; held < 2; held++) {
		fs->held.enabled = held;
		disk = (struct disk){ .ops = OP(IO_FLUSH) };
		for (unsigned i = 0; i < 10; i++)
			ATF_REQUIRE(put((struct gfs_write){ .len = 1,
					    .append = true,
					    .sync = true },
					1) == 0);
		ATF_REQUIRE_EQ_MSG(20, disk.failed, "%u flushes", disk.failed);
	}
	end(0, 1);
}
PAIR_CASE(flush_count)

static void
scrub_bad_block(uint64_t block)
{
	struct scrubber t = { .fs = fs, .fd = open(PAIR_IMG, O_RDONLY) };
	const struct lm_fault *fault;
	char text[64];

	disk = (struct disk){ OP(IO_READ), block, .error = ENODATA };
	ATF_REQUIRE_EQ(ENODATA, scrubber_run(&t));
	disk.ops = 0;
	(void)snprintf(text, sizeof(text), "scrub: block %llu: medium error",
	    (unsigned long long)block);
	fault = reported(LM_UNREADABLE);
	ATF_REQUIRE(fault != NULL);
	ATF_REQUIRE_STREQ(text, fault->cause);
	pass(601);
	ATF_REQUIRE(reported(LM_UNREADABLE) == NULL);
}

static void
scrub_body(void)
{
	begin();
	ATF_REQUIRE_EQ(0, gfs_setxattr(file, "user.a", buf, 1, 0));
	scrub_bad_block(last_group());
	scrub_bad_block(file->addr);
	scrub_bad_block(file->eattr);
	end(0, 1);
}
PAIR_CASE(scrub)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, table);
	ATF_TP_ADD_TC(tp, glock_stays);
	ATF_TP_ADD_TC(tp, permit);
	ATF_TP_ADD_TC(tp, doubt_beside);
	ATF_TP_ADD_TC(tp, stop);
	ATF_TP_ADD_TC(tp, timeout);
	ATF_TP_ADD_TC(tp, partly_refused);
	ATF_TP_ADD_TC(tp, fenced_beside);
	ATF_TP_ADD_TC(tp, replay);
	ATF_TP_ADD_TC(tp, replay_flush);
	ATF_TP_ADD_TC(tp, replay_flush_alone);
	ATF_TP_ADD_TC(tp, replay_fenced);
	ATF_TP_ADD_TC(tp, replay_bad_write);
	ATF_TP_ADD_TC(tp, replay_doubt);
	ATF_TP_ADD_TC(tp, replay_bad_flush);
	ATF_TP_ADD_TC(tp, replay_bad_read);
	ATF_TP_ADD_TC(tp, doubt_in_body);
	ATF_TP_ADD_TC(tp, taken_over);
	ATF_TP_ADD_TC(tp, fenced);
	ATF_TP_ADD_TC(tp, freeze);
	ATF_TP_ADD_TC(tp, group_full);
	ATF_TP_ADD_TC(tp, orphans_later);
	ATF_TP_ADD_TC(tp, counters_later);
	ATF_TP_ADD_TC(tp, mapped_page);
	ATF_TP_ADD_TC(tp, truncation);
	ATF_TP_ADD_TC(tp, flush_count);
	ATF_TP_ADD_TC(tp, scrub);
	return atf_no_error();
}
