/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A scrub beside three random writers, whose nodes may die, raises no alarm on
 * a sound volume.  On a volume with one planted damage it reports that damage
 * and nothing else; if the writers leave it undecided, the next scrub does.
 *
 * SEED is the first seed, ROUNDS their number.  Each seed starts from the same
 * image, which is in memory.
 */

#include <sys/mman.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/format/dirent.h"
#include "libgfs/inode/rgrp_int.h"
#include "libgfs/journal/jindex.h"
#include "regress/rig/gfs/lock_sim.h"
#include "regress/rig/gfs/scrubber.h"
#include "regress/rig/gfs/unload.h"
#include "regress/rig/gfs/volume.h"

enum {
	NODES = 3,
	BSIZE = 1024,
	MIB = 64,
	BLOCKS = (MIB << 20) / BSIZE,
	DIRS = 4,
	NAMES = 6,
	STILL_FILES =
	    70, /* more than a batch, between the writers' directories */
	FAR = 130 * BSIZE /* from one indirect block to the next */
};

/* Blocks of files that no writer touches. */
static struct {
	uint64_t dir, subdir, file, other, linked, journals[NODES];
	uint64_t indirect, data, other_data, leaf, attribute;
	struct rindex group;
} still;

static struct node {
	struct simlm_opts opts;
	struct gfs *fs;
	struct rnd rnd;
	bool writing;
} nodes[NODES];

static int image;
static uint8_t *original, *bytes;
static bool written[BLOCKS];
static struct simlm *lm;
static struct rnd rnd;
static uint64_t seed;
static bool stop;
static struct {
	unsigned undecided, deaths, passes, operations;
} total;

static struct ginode *
create(struct ginode *dir, const char *name, uint32_t mode)
{
	struct ginode *ip;

	ATF_REQUIRE_EQ(0,
	    gfs_create(dir, name, mode | 0700, 0, 0, NULL, NULL, true, &ip));
	return ip;
}

static int
write_at(struct ginode *ip, uint64_t off, size_t len)
{
	static const uint8_t data[4 * BSIZE] = { 1 };
	size_t put;

	return gfs_write(ip, data, len, off, false, &put);
}

static uint64_t
address(struct ginode *ip)
{
	uint64_t addr = ip->addr;

	gfs_iput(ip);
	return addr;
}

static uint8_t *
block_at(uint64_t blkno)
{
	written[blkno] = true;
	return bytes + blkno * BSIZE;
}

static uint64_t
first_pointer(uint64_t blkno, unsigned off)
{
	return od_get64(block_at(blkno) + off);
}

static void
make_still_files(struct ginode *root)
{
	struct ginode *dir = create(root, "still", S_IFDIR), *ip;
	char name[16];

	ip = create(dir, "file", S_IFREG);
	for (uint64_t i = 0; i < 5; i++)
		ATF_REQUIRE_EQ(0, write_at(ip, i * FAR, BSIZE));
	ATF_REQUIRE_EQ(0, gfs_setxattr(ip, "user.a", "1", 1, 0));
	still.attribute = ip->eattr;
	still.file = address(ip);
	for (unsigned i = 0; i < STILL_FILES; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		gfs_iput(create(dir, name, S_IFREG));
	}
	ip = create(dir, "other", S_IFREG);
	ATF_REQUIRE_EQ(0, write_at(ip, 0, BSIZE));
	still.other = address(ip);
	still.dir = dir->addr;
	ip = create(dir, "subdir", S_IFDIR);
	gfs_iput(dir);
	dir = ip;
	ip = create(dir, "linked", S_IFREG);
	ATF_REQUIRE_EQ(0, gfs_link(ip, dir, "again"));
	still.linked = address(ip);
	still.subdir = address(dir);
}

static void
populate(void *arg)
{
	struct gfs *fs = vol_mount("vol.img");
	char name[16];

	for (unsigned i = 0; i < DIRS; i++) {
		if (i == DIRS / 2)
			make_still_files(fs->root);
		(void)snprintf(name, sizeof(name), "d%u", i);
		gfs_iput(create(fs->root, name, S_IFDIR));
	}
	still.group = rgrp_of(fs, still.file)->ri;
	for (unsigned i = 0; i < NODES; i++)
		still.journals[i] = jindex_map(fs->journals[i], 0);
	vol_unmount(fs);
}

static void
make_image(void)
{
	/* The mounts find this head without reading far. */
	const struct log_header head = { .seq = 1 << 20,
		.flags = GFS2_LOG_HEAD_UNMOUNT };
	const size_t size = (size_t)MIB << 20;
	int fd;

	vol_make("vol.img", MIB, BSIZE, NODES);
	vol_run(populate, NULL);
	fd = open("vol.img", O_RDWR);
	image = memfd_create("volume", 0);
	ATF_REQUIRE(fd != -1 && ftruncate(image, (off_t)size) == 0);
	original = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	bytes = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, image, 0);
	ATF_REQUIRE(original != MAP_FAILED && bytes != MAP_FAILED);
	for (unsigned i = 0; i < NODES; i++)
		lh_encode(&head, original + still.journals[i] * BSIZE, BSIZE,
		    i);
	memcpy(bytes, original, size);
	close(fd);
	still.indirect = first_pointer(still.file, OD_DINODE_SIZE);
	still.data = first_pointer(still.indirect, OD_META_SIZE);
	still.other_data = first_pointer(still.other, OD_DINODE_SIZE);
	still.leaf = first_pointer(still.dir, OD_DINODE_SIZE);
}

static void
note_write(void *arg, uint64_t id, bool ended, enum io_op op, uint64_t off,
    const void *data, size_t len)
{
	if (!ended && op != IO_READ && op != IO_FLUSH)
		memset(written + off / BSIZE, true, (len + BSIZE - 1) / BSIZE);
}

static void
restore_image(void)
{
	for (size_t i = 0; i < BLOCKS; i++)
		if (written[i])
			memcpy(bytes + i * BSIZE, original + i * BSIZE, BSIZE);
	memset(written, false, sizeof(written));
}

/* With the counts in the header, so that the group alone seems sound. */
static void
set_state(uint64_t blkno, unsigned state)
{
	const uint32_t in_first = (BSIZE - OD_RGRP_SIZE) * 4;
	const uint32_t each = (BSIZE - OD_META_SIZE) * 4;
	uint32_t i = (uint32_t)(blkno - still.group.data0);
	uint8_t *header = block_at(still.group.addr);
	uint8_t *bits = header + OD_RGRP_SIZE;
	struct rgrp_hdr h;

	ATF_REQUIRE(i < still.group.data);
	if (i >= in_first) {
		bits = block_at(still.group.addr + 1 + (i - in_first) / each) +
		    OD_META_SIZE;
		i = (i - in_first) % each;
	}
	ATF_REQUIRE_EQ(OD_OK, rgrp_decode(&h, header));
	h.free += (unsigned)(state == GFS2_BLKST_FREE);
	h.free -= (unsigned)(bm_get(bits, i) == GFS2_BLKST_FREE);
	bm_set(bits, i, state);
	rgrp_encode(&h, header);
}

static uint8_t *
entry_of(uint64_t dir, const char *name)
{
	uint8_t *block = block_at(dir);
	struct dirent_it it;
	struct dent d;

	dirent_it_init(&it, block, OD_DINODE_SIZE, BSIZE);
	while (dirent_it_next(&it, &d))
		if (d.h.name_len == strlen(name) &&
		    memcmp(d.name, name, d.h.name_len) == 0)
			return block + d.off;
	atf_tc_fail("no entry %s", name);
}

enum {
	NLINK = offsetof(struct gfs2_dinode, di_nlink),
	COUNT = offsetof(struct gfs2_dinode, di_blocks),
	ADDR = offsetof(struct gfs2_inum, no_addr),
	DAMAGES = 16
};

/* Returns the classes that may be reported. */
static unsigned
plant(unsigned kind)
{
	const uint64_t zeroed[] = { still.file, still.indirect, still.leaf,
		still.attribute };

	if (kind < NITEMS(zeroed)) {
		memset(block_at(zeroed[kind]), 0, BSIZE);
		return 1U << SCRUB_BAD_INODE;
	}
	switch (kind - NITEMS(zeroed)) {
	case 0:
		od_put64(block_at(still.other) + COUNT, 7);
		return 1U << SCRUB_BAD_INODE;
	case 1:
		memset(block_at(still.group.addr + still.group.length - 1), 0,
		    BSIZE);
		return 1U << SCRUB_BAD_GROUP;
	case 2:
		set_state(still.group.data0 + still.group.data - 1,
		    GFS2_BLKST_USED);
		return 1U << SCRUB_LEAK;
	case 3: /* A writer may take the block. */
		set_state(still.data, GFS2_BLKST_FREE);
		return 1U << SCRUB_BAD_STATE | 1U << SCRUB_TWO_OWNERS;
	case 4:
		od_put64(block_at(still.other) + OD_DINODE_SIZE, still.data);
		set_state(still.other_data, GFS2_BLKST_FREE);
		return 1U << SCRUB_TWO_OWNERS;
	case 5:
		od_put64(block_at(still.indirect) + OD_META_SIZE + 8,
		    still.data);
		od_put64(block_at(still.file) + COUNT,
		    first_pointer(still.file, COUNT) + 1);
		return 1U << SCRUB_TWO_OWNERS;
	case 6:
		od_put32(block_at(still.linked) + NLINK, 1);
		return 1U << SCRUB_BAD_LINKS;
	case 7:
		od_put32(block_at(still.other) + NLINK, 2);
		return 1U << SCRUB_BAD_LINKS;
	case 8:
		od_put32(block_at(still.other) + NLINK, 0);
		return 1U << SCRUB_BAD_STATE;
	case 9:
		od_put64(entry_of(still.subdir, "again"), 9999);
		return 1U << SCRUB_BAD_ENTRY;
	case 10:
		od_put32(block_at(still.linked) + NLINK, 1);
		od_put64(entry_of(still.subdir, "again") + ADDR, still.data);
		return 1U << SCRUB_BAD_ENTRY;
	default:
		od_put64(entry_of(still.subdir, "..") + ADDR, still.subdir);
		return 1U << SCRUB_BAD_ENTRY;
	}
}

/* A directory and a name in it. */
struct place {
	struct ginode *dir;
	char name[128];
};

/* Long names make hashed directories soon. */
static bool
choose(struct node *n, struct place *p)
{
	unsigned k = rnd_below(&n->rnd, NAMES);

	(void)snprintf(p->name, sizeof(p->name), "d%u",
	    rnd_below(&n->rnd, DIRS));
	if (gfs_lookup(n->fs->root, p->name, &p->dir) != 0)
		return false;
	(void)snprintf(p->name, sizeof(p->name), "%0120u", k);
	return true;
}

static void
change_file(struct node *n, struct ginode *ip, const struct place *to)
{
	static const char value[2 * BSIZE];
	struct stat st = { .st_size = rnd_below(&n->rnd, 2) * (off_t)FAR };

	switch (rnd_below(&n->rnd, 9)) {
	case 0:
		(void)gfs_setattr(ip, &st, GFS_SET_SIZE);
		break;
	case 1:
		(void)gfs_link(ip, to->dir, to->name);
		break;
	case 2:
		(void)gfs_setxattr(ip, "user.a", value,
		    rnd_below(&n->rnd, sizeof(value)), 0);
		break;
	case 3:
		(void)gfs_fsync(ip, false);
		break;
	case 4:
		(void)gfs_fallocate(ip,
		    FALLOC_FL_KEEP_SIZE |
			(st.st_size == 0 ? FALLOC_FL_PUNCH_HOLE : 0),
		    rnd_below(&n->rnd, 4) * (uint64_t)FAR, 8ULL * BSIZE);
		break;
	case 5:
		(void)gfs_setflags(ip, FS_JOURNAL_DATA_FL);
		break;
	default:
		(void)write_at(ip, rnd_below(&n->rnd, 4) * (uint64_t)FAR,
		    1 + rnd_below(&n->rnd, 4 * BSIZE));
	}
}

/* Most operations may fail, because of another writer or a death. */
static void
operate(struct node *n, const struct place *a, const struct place *b)
{
	unsigned op = rnd_below(&n->rnd, 10);
	struct ginode *ip;

	if (op < 2) {
		(void)gfs_rename(a->dir, a->name, b->dir, b->name,
		    rnd_below(&n->rnd, 4) == 0 ? GFS_RENAME_EXCHANGE : 0);
		return;
	}
	if (op < 4) {
		if (gfs_unlink(a->dir, a->name) == EISDIR)
			(void)gfs_rmdir(a->dir, a->name);
		return;
	}
	if (gfs_create(a->dir, a->name, (op == 4 ? S_IFDIR : S_IFREG) | 0700, 0,
		0, NULL, NULL, false, &ip) != 0)
		return;
	if (op > 4 && gfs_opened(ip) == 0) {
		if (op == 5)
			(void)gfs_unlink(a->dir, a->name);
		change_file(n, ip, b);
		gfs_closed(ip);
	}
	gfs_iput(ip);
}

static void
writer(void *arg)
{
	struct node *n = arg;
	struct place a, b;

	while (!stop && !n->fs->withdrawn) {
		if (choose(n, &a)) {
			if (choose(n, &b)) {
				operate(n, &a, &b);
				gfs_iput(b.dir);
			}
			gfs_iput(a.dir);
		}
		total.operations++;
		env_sleep(vol_env(), rnd_below(&n->rnd, 8000));
	}
	n->writing = false;
}

static void
await_writers(void)
{
	stop = true;
	for (unsigned i = 0; i < NODES; i++)
		while (nodes[i].writing)
			env_sleep(vol_env(), 10000);
}

static void
start_nodes(void)
{
	struct gfs_mount gm = { .fd = -1,
		.lm = &lm_sim,
		.cache_bytes = 1 << 20,
		.commit_us = 1000 + rnd_below(&rnd, 50000) };
	char path[64], why[256];

	/* Each mount needs a descriptor of its own. */
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", image);
	gm.device = path;
	lm = simlm_new(vol_env(), seed, 100);
	for (unsigned i = 0; i < NODES; i++) {
		nodes[i] =
		    (struct node){ { lm, i + 1 }, .rnd = { rnd_u32(&rnd) } };
		gm.lm_opts = &nodes[i].opts;
		ATF_REQUIRE_EQ_MSG(0,
		    gfs_mount(vol_env(), &gm, &nodes[i].fs, why, sizeof(why)),
		    "seed %ju: %s", (uintmax_t)seed, why);
	}
	unload_always(nodes[seed % NODES].fs);
	stop = false;
	for (unsigned i = 0; i < NODES; i++)
		nodes[i].writing =
		    env_spawn(vol_env(), writer, &nodes[i], "writer") != NULL;
}

static void
stop_nodes(void)
{
	await_writers();
	while (simlm_busy(lm))
		env_sleep(vol_env(), 10000);
	for (unsigned i = 0; i < NODES; i++)
		(void)gfs_unmount(nodes[i].fs);
	simlm_free(lm);
}

static unsigned calls_to_death;
static bool dying;

/* The victim may be the node that scrubs. */
static void
death(void *arg)
{
	unsigned victim = rnd_below(&rnd, 8) == 0 ? 0 : 1;

	env_sleep(vol_env(), rnd_below(&rnd, 1000));
	gfs_abort(nodes[victim].fs, "killed by the test");
	if (rnd_below(&rnd, 2) == 0) {
		simlm_end(lm, victim + 1, SIMLM_EXIT,
		    1000 + rnd_below(&rnd, 50000));
	} else {
		simlm_lose(lm, victim + 1);
		env_sleep(vol_env(), rnd_below(&rnd, 50000));
		simlm_fence(lm, victim + 1);
	}
	total.deaths++;
	dying = false;
}

static void
disturb(const struct scrub_call *c)
{
	if (calls_to_death > 0 && --calls_to_death == 0)
		dying = env_spawn(vol_env(), death, NULL, "death") != NULL;
	if (rnd_below(&rnd, 8) == 0)
		env_sleep(vol_env(), rnd_below(&rnd, 5000));
}

static void
scrub_once(struct scrubber *t, unsigned classes)
{
	int error = scrubber_run(t);

	ATF_REQUIRE_MSG(error == 0 || (error == EIO && t->fs->withdrawn),
	    "seed %ju: %s", (uintmax_t)seed, strerror(error));
	ATF_REQUIRE_MSG((t->classes & ~classes) == 0,
	    "seed %ju: false alarm %#x: inode %ju: block %ju: %s",
	    (uintmax_t)seed, t->classes, (uintmax_t)t->first.inode,
	    (uintmax_t)t->first.blkno, t->first.what);
	total.passes += t->result.passes;
}

static void
one_seed(void *arg)
{
	const bool *damaged = arg;
	const unsigned classes = *damaged ? plant(seed % DAMAGES) : 0;
	struct scrubber t = { .fd = image, .seed = seed, .on_call = disturb };

	rnd.s = seed;
	env_sim_latency(vol_env(), 200, seed);
	env_sim_trace(vol_env(), note_write, NULL);
	start_nodes();
	t.fs = nodes[0].fs;
	/* A block count is checked only if the inode is in one part. */
	t.part = rnd_below(&rnd, 2) == 0 ? 2 : 0;
	calls_to_death = *damaged ? 0 : rnd_below(&rnd, 100);
	env_sleep(vol_env(), rnd_below(&rnd, 40000));
	scrub_once(&t, classes);
	total.undecided += t.classes == 0 && t.result.undecided > 0;
	if (*damaged && t.classes == 0 && t.result.undecided > 0) {
		await_writers();
		scrub_once(&t, classes);
	}
	ATF_REQUIRE_MSG(!*damaged || t.classes != 0,
	    "seed %ju: damage %ju was not found", (uintmax_t)seed,
	    (uintmax_t)seed % DAMAGES);
	while (dying)
		env_sleep(vol_env(), 10000);
	stop_nodes();
}

static void
run_seeds(bool damaged, unsigned usual)
{
	const uint64_t first = vol_seed(0);
	const unsigned n = vol_rounds(usual);

	ATF_REQUIRE(unsetenv("SEED") == 0); /* the image is always the same */
	make_image();
	for (seed = first; seed < first + n; seed++) {
		vol_run(one_seed, &damaged);
		restore_image();
	}
	printf("%u seeds: %u operations, %u deaths, %u passes, %u undecided\n",
	    n, total.operations, total.deaths, total.passes, total.undecided);
}

ATF_TC_WITHOUT_HEAD(sound);
ATF_TC_BODY(sound, tc)
{
	run_seeds(false, 20);
	ATF_REQUIRE(total.passes > 0);
}

ATF_TC_WITHOUT_HEAD(damaged);
ATF_TC_BODY(damaged, tc)
{
	run_seeds(true, DAMAGES);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, sound);
	ATF_TP_ADD_TC(tp, damaged);
	return atf_no_error();
}
