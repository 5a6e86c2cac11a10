/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves the guard's rules that need no daemon, the order of the writes of
 * mkfs.gfs, and that libgfs reads what the builder writes.
 * net/fs/guard_test.sh has the cluster.
 */

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/format/dirent.h"
#include "libgfs/journal/mmp.h"
#include "libgfs/tools/guard.h"
#include "libgfs/tools/mkfs.h"
#include "regress/rig/gfs/volume.h"

#define MB ((uint64_t)1 << 20)

static struct guard_opts opts = { .device = "image",
	.socket = "no-daemon",
	.fresh = true };
static char why[GUARD_WHY];
static struct mkfs made;
static char trace[4096]; /* S, s: superblock; w: other writes; f: flush */

static int
record(void *arg, enum io_op op, uint64_t off, const void *data, size_t len)
{
	size_t n = strlen(trace);
	char c = op == IO_FLUSH ? 'f' : 'w';

	if (op == IO_WRITE && off == OD_SB_OFFSET)
		c = memmem(data, len, "fsck_", 5) != NULL ? 's' : 'S';
	if (op != IO_READ && (n == 0 || trace[n - 1] != c))
		trace[n] = c;
	return 0;
}

static struct guard *
opened(struct tool *t)
{
	struct guard *g;

	ATF_REQUIRE_MSG(guard_open(t, &opts, &g, why, sizeof(why)) == 0, "%s",
	    why);
	return g;
}

static void
refused(struct tool *t, int error, const char *text)
{
	struct guard *g;

	ATF_REQUIRE_EQ(error, guard_open(t, &opts, &g, why, sizeof(why)));
	ATF_REQUIRE_MATCH(text, why);
}

static void
make(struct tool *t, uint32_t bshift, const char *proto)
{
	int fd = open("image", O_RDWR | O_CREAT, 0600);
	struct guard *g;

	ATF_REQUIRE(fd != -1 && ftruncate(fd, 64 * MB) == 0 && close(fd) == 0);
	free(made.groups);
	made = (struct mkfs){ .sb = { .fs_format = 1802,
				  .multihost = GFS2_FORMAT_MULTI,
				  .bsize = 1u << bshift,
				  .bshift = bshift,
				  .locktable = "demo:data" },
		.blocks = 64 * MB >> bshift,
		.journals = 1,
		.journal_bytes = 8 * MB,
		.quota_bytes = MB,
		.group_bytes = 256 * MB };
	strlcpy(made.sb.lockproto, proto, sizeof(made.sb.lockproto));
	ATF_REQUIRE_EQ(0, mkfs_plan(&made));
	g = opened(t);
	memset(trace, 0, sizeof(trace));
	dev_set_hook(guard_dev(g), record, NULL);
	ATF_REQUIRE_EQ(0, guard_begin(g, why, sizeof(why)));
	ATF_REQUIRE_EQ(0, mkfs_write(&made, t->env, guard_dev(g)));
	ATF_REQUIRE_EQ(0, guard_end(g, &made.sb, why, sizeof(why)));
	guard_close(g);
}

/* As a program that the guard cannot see. */
static void
stranger_writes(uint64_t off, const void *data, size_t len)
{
	int fd = open("image", O_WRONLY);

	ATF_REQUIRE(pwrite(fd, data, len, (off_t)off) == (ssize_t)len);
	ATF_REQUIRE(fdatasync(fd) == 0 && close(fd) == 0);
}

/* Makes block n the head of the journal, whose blocks are 4096 bytes. */
static void
stranger_logs(uint32_t n, uint32_t flags, uint64_t sec, const char *host)
{
	uint64_t first =
	    made.groups[0].data0 + build_journal_blocks(4096, 8 * MB) - 2048;
	struct log_header h = { .seq = 5000 + n,
		.flags = flags,
		.blkno = n,
		.sec = sec };
	uint8_t block[4096];

	if (host != NULL) {
		h.mark = (struct log_mark){ .session = 7,
			.group = 8,
			.table = od_crc32("demo:data", 9) };
		strlcpy(h.mark.host, host, sizeof(h.mark.host));
	}
	lh_encode(&h, block, sizeof(block), 0);
	stranger_writes((first + n) * sizeof(block), block, sizeof(block));
}

static int
try_mount(struct tool *t, struct gfs **fs)
{
	const struct gfs_mount m = { .device = "image",
		.fd = -1,
		.readonly = true,
		.lm = &lm_none };

	return gfs_mount(t->env, &m, fs, why, sizeof(why));
}

static void
mounts(struct tool *t)
{
	struct gfs *fs;

	ATF_REQUIRE_MSG(try_mount(t, &fs) == 0, "%s", why);
	ATF_REQUIRE_EQ(0, gfs_unmount(fs));
}

#define TOOL_TC(name)                                                          \
	static int name##_tool(struct tool *, void *);                         \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		ATF_REQUIRE_EQ(0, tool_run(name##_tool, NULL, 1));             \
	}                                                                      \
	static int name##_tool(struct tool *t, void *arg)

/* A power failure leaves the old volume, a marked one, or the new one. */
TOOL_TC(order)
{
	make(t, 12, "lock_nolock");
	ATF_REQUIRE_STREQ("wfSf", trace);
	make(t, 12, "lock_nolock");
	ATF_REQUIRE_STREQ("sfwfSf", trace);
	mounts(t);
	return 0;
}

static int
refuse_writes(void *arg, enum io_op op, uint64_t off, const void *data,
    size_t len)
{
	return op == IO_READ ? 0 : EBADE;
}

/* The disk is reserved, and this host has no key. */
TOOL_TC(reserved)
{
	struct guard *g;

	make(t, 12, "lock_nolock");
	g = opened(t);
	dev_set_hook(guard_dev(g), refuse_writes, NULL);
	ATF_REQUIRE_EQ(EBADE, guard_begin(g, why, sizeof(why)));
	ATF_REQUIRE_MATCH("reservation conflict.*clusterd-reserve", why);
	guard_close(g);
	return 0;
}

TOOL_TC(marked)
{
	uint8_t *p = dev_alloc(4096);
	struct guard *g;
	struct gfs *fs;

	make(t, 9, "lock_nolock");
	g = opened(t);
	ATF_REQUIRE_EQ(EIO, dev_write(guard_dev(g), 0, p, 4096));
	refused(t, EBUSY, "on this machine");
	ATF_REQUIRE_EQ(0, guard_begin(g, why, sizeof(why)));
	ATF_REQUIRE_EQ(0, dev_write(guard_dev(g), 0, p, 4096));
	/* The mark outlasts a tool that is interrupted. */
	guard_close(g);
	ATF_REQUIRE_EQ(EBUSY, try_mount(t, &fs));
	ATF_REQUIRE_MATCH("was interrupted", why);
	g = opened(t);
	ATF_REQUIRE_STREQ("fsck_nolock", guard_sb(g)->lockproto);
	ATF_REQUIRE_EQ(0, guard_begin(g, why, sizeof(why)));
	ATF_REQUIRE_EQ(0, guard_end(g, NULL, why, sizeof(why)));
	ATF_REQUIRE_EQ(EIO, dev_write(guard_dev(g), 0, p, 4096));
	guard_close(g);
	mounts(t);
	dev_free(p);
	return 0;
}

TOOL_TC(changed)
{
	struct guard *g;

	make(t, 12, "lock_nolock");
	g = opened(t);
	stranger_logs(1, GFS2_LOG_HEAD_UNMOUNT, 1000, "far");
	ATF_REQUIRE_EQ(EBUSY, guard_begin(g, why, sizeof(why)));
	ATF_REQUIRE_MATCH("journal 0 has just been written by machine far",
	    why);
	ATF_REQUIRE(!dev_permitted(guard_dev(g)));
	guard_close(g);
	mounts(t);
	g = opened(t);
	stranger_writes(OD_SB_OFFSET + offsetof(struct gfs2_sb, sb_locktable),
	    "x", 1);
	ATF_REQUIRE_EQ(EBUSY, guard_begin(g, why, sizeof(why)));
	ATF_REQUIRE_MATCH("changed the superblock", why);
	guard_close(g);
	return 0;
}

static int
join_late(struct lm **lm, const char *table, const struct lm_up *up, void *arg,
    void *lm_opts, char *text, size_t len)
{
	stranger_writes(OD_SB_OFFSET + offsetof(struct gfs2_sb, sb_locktable),
	    "x", 1);
	return lm_none.mount(lm, table, up, arg, lm_opts, text, len);
}

/* A tool renames the volume after a mount has read the superblock. */
TOOL_TC(renamed)
{
	struct lm_ops late = lm_none;
	const struct gfs_mount m = { .device = "image", .fd = -1, .lm = &late };
	struct gfs *fs;

	make(t, 12, "lock_nolock");
	late.mount = join_late;
	ATF_REQUIRE_EQ(ESTALE, gfs_mount(t->env, &m, &fs, why, sizeof(why)));
	ATF_REQUIRE_MATCH("superblock has changed", why);
	return 0;
}

static bool logging;

static void
keeps_logging(void *arg)
{
	struct env *env = env_self();

	for (uint32_t n = 1; logging; n++) {
		stranger_logs(n, 0, env_wall_ns(env) / 1000000000, "busy");
		env_sleep(env, 200000);
	}
}

TOOL_TC(alone)
{
	make(t, 12, "lock_dlm");
	stranger_logs(1, 0, 1000, "far\033[m");
	refused(t, ENOTCONN,
	    "last writer was machine far\\?.*no-daemon.*1 journal is open, by far\\?.*--alone");
	opts.readonly = true;
	guard_close(opened(t));
	opts.readonly = false;
	opts.alone = true;
	guard_close(opened(t));
	/* --alone does not override a writer that can be seen. */
	logging = true;
	ATF_REQUIRE(env_spawn(t->env, keeps_logging, NULL, "stranger") != NULL);
	env_yield(t->env);
	refused(t, EBUSY, "written by machine busy");
	logging = false;
	while (env_fibers(t->env) > 1)
		env_sleep(t->env, 10000);
	/* A superblock without its root still names a cluster. */
	opts.alone = false;
	stranger_writes(OD_SB_OFFSET + offsetof(struct gfs2_sb, sb_root_dir),
	    (uint8_t[16]){ 0 }, 16);
	refused(t, ENOTCONN, "no-daemon.*--alone");
	/* Without a superblock, only mkfs.gfs goes on. */
	stranger_writes(OD_SB_OFFSET, "gone", 4);
	opts.fresh = false;
	refused(t, ENOTCONN, "no valid GFS2 superblock.*--alone");
	opts.table = "demo:typo";
	refused(t, ENOTCONN, "no valid GFS2 superblock.*--alone");
	opts.fresh = true;
	guard_close(opened(t));
	return 0;
}

/* The blocks are free ones; they stay so, since nobody writes afterwards. */
static int
take_pieces(void *arg, uint64_t *n, uint64_t *blkno)
{
	uint64_t *next = arg;

	*n = MIN(*n, (uint64_t)3);
	*blkno = *next;
	*next += *n + 1;
	return 0;
}

static void
fill_number(const struct builder *b, const void *arg, uint64_t lblk,
    uint64_t addr, uint8_t *p)
{
	od_put64(p, lblk + 1);
}

enum {
	NAMES = 400,
	COLLIDING = 8 /* more than a leaf of 512 bytes holds */
};

static void
choose_names(char names[NAMES][32])
{
	unsigned found = 0;

	for (unsigned i = 0; i < NAMES; i++)
		snprintf(names[i], sizeof(names[i]), "name%u", i);
	for (uint8_t s[24] = "aaaaaaaaaaaaaaaaaaaaaaa"; found < COLLIDING;) {
		for (unsigned i = 0; ++s[i] > 'z'; i++)
			s[i] = 'a';
		if (od_crc32(s, 23) >> (32 - GFS2_DIR_MAX_DEPTH) == 77)
			memcpy(names[found++], s, sizeof(s));
	}
}

/* A directory with a chain and the deepest table, and a sparse file. */
TOOL_TC(built)
{
	static const uint64_t lblks[] = { 0, 60, 61, 3000, 900000 };
	static struct build_entry entries[NAMES];
	static char names[NAMES][32];
	struct builder b = { .bsize = 512, .take = take_pieces };
	struct ginode *root, *ip = NULL;
	uint64_t next, number;
	struct dinode d;
	struct guard *g;
	struct gfs *fs;
	size_t got;

	make(t, 9, "lock_nolock");
	g = opened(t);
	ATF_REQUIRE_EQ(0, guard_begin(g, why, sizeof(why)));
	next = made.sb.root.addr + 100;
	b.dev = guard_dev(g);
	b.arg = &next;
	build_dinode(&b, &d, &(struct inum){ 99, next - 1 }, S_IFREG | 0644, 0);
	d.size = (uint64_t)1000000 * 512;
	ATF_REQUIRE_EQ(0,
	    build_tree(&b, &d, lblks, NITEMS(lblks), fill_number, NULL));
	choose_names(names);
	for (unsigned i = 0; i < NAMES; i++)
		entries[i] = (struct build_entry){ names[i],
			(unsigned)strlen(names[i]), DT_REG, d.num };
	ATF_REQUIRE_EQ(0,
	    build_dir(&b, &made.sb.root, &made.sb.root, false, entries, NAMES));
	ATF_REQUIRE_EQ(0, guard_end(g, NULL, why, sizeof(why)));
	guard_close(g);
	ATF_REQUIRE_MSG(try_mount(t, &fs) == 0, "%s", why);
	root = gfs_root(fs);
	for (unsigned i = 0; i < NAMES; i++) {
		if (ip != NULL)
			gfs_iput(ip);
		ATF_REQUIRE_MSG(gfs_lookup(root, names[i], &ip) == 0, "%s",
		    names[i]);
	}
	ATF_REQUIRE_EQ(GFS2_DIR_MAX_DEPTH, root->depth);
	for (size_t i = 0; i < NITEMS(lblks); i++) {
		ATF_REQUIRE_EQ(0,
		    gfs_read(ip, &number, 8, lblks[i] * 512, &got));
		ATF_REQUIRE_EQ(lblks[i] + 1, od_get64(&number));
		ATF_REQUIRE_EQ(0,
		    gfs_read(ip, &number, 8, (lblks[i] + 2) * 512, &got));
		ATF_REQUIRE_EQ(0, number);
	}
	gfs_iput(ip);
	gfs_iput(root);
	ATF_REQUIRE_EQ(0, gfs_unmount(fs));
	return 0;
}

/* No length may leave a block without its bits, or a bitmap block unused. */
ATF_TC_WITHOUT_HEAD(geometry);
ATF_TC_BODY(geometry, tc)
{
	struct rindex ri, read;
	uint8_t p[OD_RINDEX_SIZE];

	for (uint64_t len = 8; len < 20000; len++) {
		layout_rgrp(&ri, 512, 129, len);
		rindex_encode(&ri, p);
		ATF_REQUIRE_EQ(OD_OK, rindex_decode(&read, p, sizeof(p), 512));
		ATF_REQUIRE(len - ri.length - ri.data <= GFS2_NBBY);
		ATF_REQUIRE(ri.length == 1 ||
		    ri.bitbytes > 512 - OD_RGRP_SIZE +
			    (ri.length - 2) * (512 - OD_META_SIZE));
	}
}

/* Also where a stripe is larger than a group, or nearly fills the device. */
ATF_TC_WITHOUT_HEAD(plans);
ATF_TC_BODY(plans, tc)
{
	struct rnd r = { 1 };
	unsigned fitting = 0;

	for (int i = 0; i < 300; i++) {
		struct mkfs m = { .sb.bsize = 4096,
			.blocks = 1 + rnd_below(&r, 200000),
			.journals = 1 + rnd_below(&r, 3),
			.journal_bytes = 8 * MB,
			.quota_bytes = MB,
			.group_bytes = 32 * MB,
			.unit = rnd_below(&r, 3) };
		uint64_t end = OD_SB_OFFSET / 4096 + 1;
		int error;

		m.width = m.unit << rnd_below(&r, 16);
		error = mkfs_plan(&m);
		ATF_REQUIRE(error == 0 || error == ENOSPC);
		for (size_t g = 0; error == 0 && g < m.ngroups; g++) {
			ATF_REQUIRE(
			    m.groups[g].addr >= end && m.groups[g].data > 0);
			end = m.groups[g].data0 + m.groups[g].data;
			ATF_REQUIRE(end <= m.blocks);
		}
		fitting += error == 0;
		free(m.groups);
	}
	ATF_REQUIRE(fitting > 200);
}

ATF_TC_WITHOUT_HEAD(zero_tails);
ATF_TC_BODY(zero_tails, tc)
{
	static uint8_t p[4200] = { 1, 2, 3 };
	uint32_t crc = ~0u;

	for (size_t len = 0; len < sizeof(p); len++) {
		ATF_REQUIRE_EQ(crc, od_crc32c(p, len));
		crc ^= p[len];
		for (int bit = 0; bit < 8; bit++)
			crc = crc >> 1 ^ (0x82f63b78u & -(crc & 1));
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, order);
	ATF_TP_ADD_TC(tp, reserved);
	ATF_TP_ADD_TC(tp, marked);
	ATF_TP_ADD_TC(tp, changed);
	ATF_TP_ADD_TC(tp, renamed);
	ATF_TP_ADD_TC(tp, alone);
	ATF_TP_ADD_TC(tp, built);
	ATF_TP_ADD_TC(tp, geometry);
	ATF_TP_ADD_TC(tp, plans);
	ATF_TP_ADD_TC(tp, zero_tails);
	return atf_no_error();
}
