/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that a repair finds the superblock's fields and the resource groups of
 * this volume, also among the remains of an earlier one, and that it stops if
 * nothing decides (check_super.c, check_layout.c, check_chain.c).
 */

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/inode/rgrp_int.h"
#include "libgfs/tools/mkfs.h"
#include "regress/rig/gfs/wreck.h"
#include "regress/rig/sh.h"

#define OK(call) ATF_REQUIRE_EQ(0, (call))
#define MB	 ((uint64_t)1 << 20)

enum {
	DIRS = 12,
	FILES = 10, /* in each */
	SIZE = 9000
};

struct volume {
	unsigned shift, journals, journal_mb, group_mb, mb;
	char tag;    /* fills its files; 0: it has none */
	size_t size; /* of each file */
	struct mkfs m;
};

static unsigned hours; /* of the clock */
static struct volume now;

static void
fill_directory(struct ginode *dir, const struct volume *v)
{
	char name[16], *data = malloc(v->size);
	struct ginode *ip;
	size_t put;

	ATF_REQUIRE(data != NULL);
	memset(data, v->tag, v->size);
	for (unsigned i = 0; i < FILES; i++) {
		(void)snprintf(name, sizeof(name), "f%u", i);
		OK(gfs_create(dir, name, S_IFREG | 0600, 0, 0, NULL, NULL, true,
		    &ip));
		OK(gfs_write(ip, data, v->size, 0, false, &put));
		gfs_iput(ip);
	}
	free(data);
}

/* Small files are spread over the groups; large ones fill them in turn. */
static void
fill_volume(struct gfs *fs, const struct volume *v)
{
	struct ginode *root = gfs_root(fs), *dir;
	char name[16];

	for (unsigned i = 0; v->tag != 0 && i < DIRS; i++) {
		(void)snprintf(name, sizeof(name), "%c%u", v->tag, i);
		if (v->size == SIZE && i > 0)
			root->goal = fs->rgrps
					 ->byindex[v->journals +
					     i % (fs->rgrps->n - v->journals)]
					 ->ri.data0;
		OK(gfs_create(root, name, S_IFDIR | 0700, 0, 0, NULL, NULL,
		    true, &dir));
		fill_directory(dir, v);
		gfs_iput(dir);
	}
	gfs_iput(root);
}

static void
format_and_fill(void *arg)
{
	struct volume *v = arg;
	_Alignas(DEV_ALIGN) uint8_t sb[OD_BSIZE_MAX] = { 0 };
	struct dev *dev;
	struct gfs *fs;

	env_sleep(vol_env(), ++hours * (uint64_t)3600000000);
	v->m =
	    (struct mkfs){ .sb = { 1801, GFS2_FORMAT_MULTI, 1u << v->shift,
			       v->shift, .lockproto = "lock_nolock",
			       .locktable = "my:label", .uuid = { 1, 2, 3 } },
		    .blocks = v->mb * MB >> v->shift,
		    .journals = v->journals,
		    .journal_bytes = v->journal_mb * MB,
		    .quota_bytes = MB,
		    .group_bytes = v->group_mb * MB };
	OK(dev_open(vol_env(), WRECK_BASE, -1, false, &dev));
	OK(mkfs_plan(&v->m));
	OK(mkfs_write(&v->m, vol_env(), dev));
	sb_encode(&v->m.sb, sb);
	OK(dev_write(dev, OD_SB_OFFSET, sb, v->m.sb.bsize));
	dev_close(dev);
	fs = vol_mount(WRECK_BASE);
	fill_volume(fs, v);
	vol_unmount(fs);
}

/* Makes a volume on top of the last one. */
static void
make_volume(struct volume v)
{
	free(now.m.groups);
	now = v;
	now.size = v.size != 0 ? v.size : SIZE;
	sh("truncate -s '>%uM' %s", v.mb, WRECK_BASE);
	vol_run(format_and_fill, &now);
	wreck.sb = now.m.sb;
	wreck_reset(WRECK_BASE);
}

struct census {
	unsigned whole, foreign;
};

static void
count_file(struct ginode *ip, struct census *c)
{
	char *data = malloc(now.size);
	size_t got;

	ATF_REQUIRE(data != NULL);
	OK(gfs_read(ip, data, now.size, 0, &got));
	if (got > 0 && data[0] != now.tag && data[0] != 0)
		c->foreign++;
	else if (got == now.size && data[0] == now.tag &&
	    memcmp(data, data + 1, got - 1) == 0)
		c->whole++;
	free(data);
}

struct listing {
	char names[DIRS * (FILES + 1) * 2][32];
	unsigned n;
};

static bool
list_name(void *arg, const struct gfs_dirent *d)
{
	struct listing *l = arg;

	if (d->name[0] != '.')
		strlcpy(l->names[l->n++], d->name, sizeof(l->names[0]));
	return l->n < NITEMS(l->names);
}

static void
count_tree(struct ginode *dir, struct census *c)
{
	struct listing l = { .n = 0 };
	struct ginode *ip;
	struct stat st;

	OK(gfs_readdir(dir, 0, list_name, &l));
	for (unsigned i = 0; i < l.n; i++) {
		OK(gfs_lookup(dir, l.names[i], &ip));
		OK(gfs_getattr(ip, &st));
		if (S_ISDIR(st.st_mode))
			count_tree(ip, c);
		else
			count_file(ip, c);
		gfs_iput(ip);
	}
}

static void
count_volume(void *arg)
{
	struct gfs *fs = vol_mount(WRECK_IMG);
	struct ginode *root = gfs_root(fs);

	count_tree(root, arg);
	gfs_iput(root);
	vol_unmount(fs);
}

/* Repairs the volume; all its files are whole, and no other file has come. */
static void
expect_all_files(void)
{
	struct census c = { 0 };

	wreck_repair();
	ATF_REQUIRE_MSG(wreck.res.blocks >= now.m.blocks - now.m.blocks / 100,
	    "the volume has shrunk to %" PRIu64 " blocks", wreck.res.blocks);
	vol_check(WRECK_IMG);
	vol_run(count_volume, &c);
	ATF_REQUIRE_MSG(c.foreign == 0 &&
		c.whole == (now.tag != 0 ? DIRS * FILES : 0),
	    "%u files are whole, %u are of the earlier volume", c.whole,
	    c.foreign);
}

static void
zero_block(uint64_t blkno)
{
	wreck_destroy(WRECK_ZERO, blkno, 1, 0);
}

/* As by dd to the wrong disk. */
static void
zero_start(uint64_t blocks)
{
	sh("fallocate -p -o 0 -l %" PRIu64 " %s", blocks << now.shift,
	    WRECK_IMG);
	wreck.opts.table = "";
	wreck.opts.salvage = true;
}

/* Loses the rindex, and n headers in a row at each place. */
static void
lose_each_header(unsigned n)
{
	uint64_t rindex = wreck_system(NULL, "rindex");

	for (size_t g = 0; g + n <= now.m.ngroups; g++) {
		fprintf(stderr, "%u headers from group %zu on\n", n, g);
		wreck_reset(WRECK_BASE);
		zero_block(rindex);
		for (unsigned i = 0; i < n; i++)
			zero_block(now.m.groups[g + i].addr);
		expect_all_files();
	}
}

ATF_TC_WITHOUT_HEAD(earlier_larger_groups);
ATF_TC_BODY(earlier_larger_groups, tc)
{
	make_volume((struct volume){ 12, 4, 16, 48, 200, .tag = 'o' });
	make_volume((struct volume){ 12, 2, 8, 32, 200, .tag = 'n' });
	lose_each_header(1);
}

ATF_TC_WITHOUT_HEAD(earlier_smaller_groups);
ATF_TC_BODY(earlier_smaller_groups, tc)
{
	make_volume((struct volume){ 12, 1, 8, 32, 260, .tag = 'o' });
	make_volume((struct volume){ 12, 1, 8, 80, 240, .tag = 'n' });
	lose_each_header(1);
	lose_each_header(2);
}

/* No name leads behind the gap. */
ATF_TC_WITHOUT_HEAD(earlier_under_empty);
ATF_TC_BODY(earlier_under_empty, tc)
{
	make_volume((struct volume){ 12, 3, 9, 40, 160, .tag = 'o' });
	make_volume((struct volume){ 12, 1, 8, 32, 160, .tag = 0 });
	lose_each_header(1);
}

static void
make_random_volume(struct rnd *rnd, char tag)
{
	make_volume(
	    (struct volume){ 12 - rnd_below(rnd, 5) / 3, 1 + rnd_below(rnd, 3),
		8 + 4 * rnd_below(rnd, 3), 32 + 16 * rnd_below(rnd, 3),
		160 + 20 * rnd_below(rnd, 3), .tag = tag });
}

ATF_TC_WITHOUT_HEAD(random_layouts);
ATF_TC_BODY(random_layouts, tc)
{
	uint64_t first = vol_seed(1);

	for (uint64_t seed = first; seed < first + vol_rounds(2); seed++) {
		struct rnd rnd = { map_mix(seed) };

		fprintf(stderr, "seed %" PRIu64 "\n", seed);
		(void)unlink(WRECK_BASE);
		make_random_volume(&rnd, 'o');
		make_random_volume(&rnd, 'n');
		lose_each_header(1 + rnd_below(&rnd, 2));
	}
}

/* layout.1: a stale sector shows the first header of the earlier volume. */
ATF_TC_WITHOUT_HEAD(earlier_first_header);
ATF_TC_BODY(earlier_first_header, tc)
{
	uint8_t b[OD_BSIZE_MAX];

	make_volume((struct volume){ 12, 2, 16, 48, 160, .tag = 'o' });
	wreck_read(now.m.groups[0].addr, b);
	make_volume((struct volume){ 12, 1, 8, 32, 160, .tag = 'n' });
	wreck_write(now.m.groups[0].addr, b);
	expect_all_files();
	ATF_REQUIRE(!wreck.res.drastic);
}

/* chain.5: the report offers two places, and one is a header of this volume. */
static void
choose_our_group(void)
{
	const char *first, *second;
	uint64_t offered[2];

	ATF_REQUIRE_EQ(EINVAL, wreck_check());
	ATF_REQUIRE((first = strstr(wreck.res.why, "--group ")) != NULL);
	ATF_REQUIRE((second = strstr(first + 1, "--group ")) != NULL);
	offered[0] = strtoull(first + 8, NULL, 10);
	offered[1] = strtoull(second + 8, NULL, 10);
	for (size_t g = 0; g < now.m.ngroups; g++)
		for (size_t i = 0; i < NITEMS(offered); i++)
			if (now.m.groups[g].addr << now.shift == offered[i])
				wreck.opts.group = offered[i];
	ATF_REQUIRE_MSG(wreck.opts.group != 0, "%s", wreck.res.why);
}

/* The repair has our groups, and our files behind the first of them. */
static void
expect_later_files(void)
{
	struct census c = { 0 };

	wreck.opts.salvage = false;
	wreck_repair();
	vol_run(count_volume, &c);
	ATF_REQUIRE_MSG(c.foreign == 0 && c.whole >= DIRS * FILES / 2,
	    "%u files are whole, %u are of the earlier volume", c.whole,
	    c.foreign);
}

/* The earlier volume has kept all but its first journal. */
ATF_TC_WITHOUT_HEAD(rival_chains);
ATF_TC_BODY(rival_chains, tc)
{
	make_volume((struct volume){ 12, 2, 16, 48, 200, .tag = 'o' });
	make_volume((struct volume){ 12, 1, 8, 70, 200, .tag = 'n' });
	zero_start(16 * MB >> now.shift);
	choose_our_group();
	expect_later_files();

	/* chain.2: some of our files lie before its second journal. */
	wreck_reset(WRECK_BASE);
	zero_start(now.m.sb.root.addr + 1);
	expect_later_files();
}

/* chain.4: one of our headers lies in a journal of the earlier volume. */
ATF_TC_WITHOUT_HEAD(overwritten_chain);
ATF_TC_BODY(overwritten_chain, tc)
{
	make_volume((struct volume){ 12, 3, 16, 48, 200, .tag = 'o' });
	make_volume((struct volume){ 12, 1, 8, 32, 200, .tag = 'n' });
	zero_start(16 * MB >> now.shift);
	expect_later_files();
}

ATF_TC_WITHOUT_HEAD(rival_block_sizes);
ATF_TC_BODY(rival_block_sizes, tc)
{
	make_volume((struct volume){ 11, 1, 8, 32, 200, .tag = 'o' });
	make_volume((struct volume){ 12, 1, 8, 60, 200, .tag = 'n' });
	zero_start(now.m.sb.root.addr + 1);
	choose_our_group();
	wreck_repair();
	ATF_REQUIRE_EQ(4096, wreck.res.sb.bsize);
}

/* The earlier volume's second group begins behind this volume's journal. */
ATF_TC_WITHOUT_HEAD(rival_with_system_file);
ATF_TC_BODY(rival_with_system_file, tc)
{
	make_volume((struct volume){ 11, 2, 9, 32, 200, .tag = 'o' });
	make_volume((struct volume){ 12, 1, 9, 32, 200, .tag = 'n' });
	zero_start(now.m.groups[0].addr + 1);
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.sb.bsize == 4096);

	/* Only the headers of the log have decided that. */
	zero_start(8 * MB / 4096);
	ATF_REQUIRE(wreck_check() != 0);
	ATF_REQUIRE_MSG(strstr(wreck.res.why, "--group") != NULL, "%s",
	    wreck.res.why);
}

/* chain.2 */
ATF_TC_WITHOUT_HEAD(earlier_without_superblock);
ATF_TC_BODY(earlier_without_superblock, tc)
{
	make_volume((struct volume){ 12, 3, 16, 48, 200, .tag = 'o' });
	make_volume((struct volume){ 12, 1, 8, 32, 200, .tag = 'n' });
	zero_start(now.m.groups[0].addr + 1);
	expect_all_files();
}

/* layout.2: even shares of the gap would put a header into the files. */
ATF_TC_WITHOUT_HEAD(zeroed_start);
ATF_TC_BODY(zeroed_start, tc)
{
	make_volume(
	    (struct volume){ 12, 2, 10, 32, 84, .tag = 'n', .size = 400000 });
	zero_start(now.m.sb.root.addr + 1);
	expect_all_files();
}

static void
grow_and_fill(void *arg)
{
	struct gfs *fs = vol_mount(WRECK_IMG);
	uint64_t added;
	char why[256];

	OK(gfs_grow(fs, &added, why, sizeof(why)));
	fill_volume(fs, &now);
	vol_unmount(fs);
}

/* layout.3: the rindex and statfs are those before the volume was grown. */
ATF_TC_WITHOUT_HEAD(forgotten_growth);
ATF_TC_BODY(forgotten_growth, tc)
{
	uint8_t rindex[OD_BSIZE_MAX], statfs[OD_BSIZE_MAX];

	make_volume((struct volume){ 12, 1, 8, 32, 60, .tag = 0 });
	wreck_read(wreck_system(NULL, "rindex"), rindex);
	wreck_read(wreck_system(NULL, "statfs"), statfs);
	OK(ftruncate(wreck.fd, 200 * MB));
	now.tag = 'n';
	vol_run(grow_and_fill, NULL);
	wreck_write(wreck_system(NULL, "rindex"), rindex);
	wreck_write(wreck_system(NULL, "statfs"), statfs);
	expect_all_files();
}

/* layout.3: a chain that is whole, but of the earlier and smaller volume. */
ATF_TC_WITHOUT_HEAD(inode_left_out);
ATF_TC_BODY(inode_left_out, tc)
{
	uint8_t b[OD_BSIZE_MAX];

	make_volume((struct volume){ 12, 1, 8, 32, 24, .tag = 0 });
	wreck_read(now.m.groups[1].addr, b);
	make_volume((struct volume){ 12, 1, 8, 32, 160, .tag = 'n' });
	wreck_write(now.m.groups[1].addr, b);
	zero_block(wreck_system(NULL, "rindex"));
	ATF_REQUIRE_EQ(EINVAL, wreck_check());
	ATF_REQUIRE_MSG(strstr(wreck.res.why, "leave out the sound inode") !=
		NULL,
	    "%s", wreck.res.why);
}

#define SB_FIELD(field)                                                        \
	offsetof(struct gfs2_sb, field), sizeof(((struct gfs2_sb *)NULL)->field)

ATF_TC_WITHOUT_HEAD(superblock_fields);
ATF_TC_BODY(superblock_fields, tc)
{
	static const size_t fields[][2] = { { SB_FIELD(sb_header.mh_magic) },
		{ SB_FIELD(sb_header.mh_type) },
		{ SB_FIELD(sb_multihost_format) }, { SB_FIELD(sb_bsize) },
		{ SB_FIELD(sb_bsize_shift) } };
	uint64_t at = OD_SB_OFFSET / 1024;

	make_volume((struct volume){ 10, 1, 8, 32, 60, .tag = 'n' });
	for (size_t i = 0; i < NITEMS(fields); i++) {
		wreck_reset(WRECK_BASE);
		wreck_set(at, fields[i][0], fields[i][1], 0);
		ATF_REQUIRE_EQ(EMEDIUMTYPE, wreck_check());
		ATF_REQUIRE(strstr(wreck.res.why, "was my:label") != NULL);
		wreck.opts.table = "";
		wreck_repair();
		sh("cmp -n %d %s %s", OD_SB_OFFSET + 1024, WRECK_BASE,
		    WRECK_IMG);
	}

	/* The option outranks the old table. */
	wreck_set(at, fields[0][0], fields[0][1], 0);
	wreck.opts.table = "other:name";
	ATF_REQUIRE(wreck_check() == 0 && wreck.res.sb.uuid[2] == 3);
	ATF_REQUIRE_STREQ("other:name", wreck.res.sb.locktable);

	/* Nothing confirms the fields of a superblock that leads nowhere. */
	wreck_set(at, SB_FIELD(sb_master_dir.no_addr), 100);
	wreck_set(at, SB_FIELD(sb_root_dir.no_addr), 101);
	wreck.opts.table = "";
	expect_all_files();
	wreck_expect("format 1802 and a new UUID");
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, earlier_larger_groups);
	ATF_TP_ADD_TC(tp, earlier_smaller_groups);
	ATF_TP_ADD_TC(tp, earlier_under_empty);
	ATF_TP_ADD_TC(tp, random_layouts);
	ATF_TP_ADD_TC(tp, earlier_first_header);
	ATF_TP_ADD_TC(tp, earlier_without_superblock);
	ATF_TP_ADD_TC(tp, rival_chains);
	ATF_TP_ADD_TC(tp, overwritten_chain);
	ATF_TP_ADD_TC(tp, rival_block_sizes);
	ATF_TP_ADD_TC(tp, rival_with_system_file);
	ATF_TP_ADD_TC(tp, zeroed_start);
	ATF_TP_ADD_TC(tp, forgotten_growth);
	ATF_TP_ADD_TC(tp, inode_left_out);
	ATF_TP_ADD_TC(tp, superblock_fields);
	return atf_no_error();
}
