/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that after any kind of block is zeroed, scrambled or overwritten by
 * another, the repair gives a volume that fsck.gfs2 and the kernel accept, in
 * which every file whose own blocks were spared is whole.  The case "figures"
 * prints the table of clusterd-figures(7).
 */

#include <stdio.h>

#include "regress/rig/gfs/wreck.h"
#include "regress/rig/sh.h"

enum {
	NAMES = 1,   /* files may lose their paths */
	SILENT = 2,  /* the format cannot show the damage */
	DRASTIC = 4, /* a journal is lost */
	KINDS_MAX = 40
};

struct kind {
	const char *name;
	uint64_t blkno;
	uint64_t other; /* a block of the same kind, if there is one */
	unsigned flags;
	uint64_t n; /* blocks; 0: one */
};

static const char *const ways[] = { "zeroed", "scrambled", "misplaced" };
static struct kind kinds[KINDS_MAX];
static unsigned nkinds;

static void
add(const char *name, uint64_t blkno, uint64_t other, unsigned flags)
{
	ATF_REQUIRE(nkinds < KINDS_MAX);
	/* Not every block size has every kind. */
	if (blkno != 0)
		kinds[nkinds++] = (struct kind){ name, blkno,
			other != 0 ? other : wreck.sample.files[SAMPLE_TOP].ino,
			flags, 1 };
}

static void
add_pair(const char *name, uint64_t a, uint64_t b, enum walk_kind kind,
    unsigned flags)
{
	add(name, wreck_block(a, kind, 0), wreck_block(b, kind, 0), flags);
}

static void
system_kinds(void)
{
	const struct rindex *g =
	    wreck_group(wreck.sample.files[wreck.sample.n - 1].ino);
	const struct rindex *last = &wreck.groups[wreck.ngroups - 1];
	uint64_t sb = OD_SB_OFFSET / wreck.sb.bsize;
	uint64_t j0 = wreck_system("jindex", "journal0");
	uint64_t j1 = wreck_system("jindex", "journal1");
	uint64_t changes = wreck_system("per_node", "quota_change0");
	uint64_t quota = wreck_system(NULL, "quota");

	add("superblock", sb, 0, 0);
	add("first megabyte", sb, g->addr, DRASTIC);
	kinds[nkinds - 1].n = (1 << 20) / wreck.sb.bsize - sb;
	add("group header", g->addr, wreck.groups[1].addr, 0);
	add("last group header", last->addr, wreck.groups[0].addr, 0);
	add("bitmap block", g->length > 1 ? g->addr + 1 : 0,
	    wreck.groups[0].length > 1 ? wreck.groups[0].addr + 1 : 0, 0);
	add("master directory", wreck.sb.master.addr, wreck.sb.root.addr, 0);
	add("master directory's leaf",
	    wreck_block(wreck.sb.master.addr, WALK_LEAF, 0), 0, 0);
	add("rindex", wreck_system(NULL, "rindex"), 0, 0);
	add("rindex's data",
	    wreck_block(wreck_system(NULL, "rindex"), WALK_DATA, 0), 0, 0);
	add("jindex", wreck_system(NULL, "jindex"), wreck.sb.master.addr, 0);
	add("per_node", wreck_system(NULL, "per_node"), wreck.sb.master.addr,
	    0);
	add("journal's dinode", j0, j1, DRASTIC);
	add_pair("journal's indirect block", j0, j1, WALK_INDIRECT, DRASTIC);
	/*
	 * fsck.gfs2 rejects a journal with zeroes in block 0; no mount minds.
	 */
	add("log header", wreck_block(j1, WALK_DATA, 5),
	    wreck_block(j0, WALK_DATA, 6), SILENT);
	add("statfs", wreck_system(NULL, "statfs"), 0, 0);
	add("statfs_change", wreck_system("per_node", "statfs_change1"), 0, 0);
	add("inum", wreck_system(NULL, "inum"), 0, 0);
	add("quota", quota, 0, 0);
	add("quota_change's data", wreck_block(changes, WALK_DATA, 1), 0, 0);
}

static void
prepare(unsigned bsize, unsigned files)
{
	const struct sample_file *f = wreck.sample.files;
	const uint64_t *d = wreck.sample.dirs;

	wreck_make(bsize, files, 17);
	nkinds = 0;
	system_kinds();
	add("root directory", wreck.sb.root.addr, d[SAMPLE_D_DIR], NAMES);
	add("directory's dinode", d[SAMPLE_D_DIR], d[SAMPLE_D_SUB], NAMES);
	add("hashed directory's dinode", d[SAMPLE_D_MANY], d[SAMPLE_D_CLASH],
	    NAMES);
	add("hash table", wreck_block(d[SAMPLE_D_CLASH], WALK_TABLE, 0),
	    wreck_block(d[SAMPLE_D_CLASH], WALK_TABLE,
		(8u << GFS2_DIR_MAX_DEPTH) / (bsize - OD_META_SIZE)),
	    0);
	add_pair("hash table's indirect block", d[SAMPLE_D_CLASH],
	    f[SAMPLE_BIG].ino, WALK_INDIRECT, 0);
	add_pair("leaf", d[SAMPLE_D_MANY], d[SAMPLE_D_CLASH], WALK_LEAF, NAMES);
	add("file's dinode", f[SAMPLE_BIG].ino, f[SAMPLE_BIG2].ino, 0);
	add_pair("indirect block", f[SAMPLE_BIG].ino, f[SAMPLE_BIG2].ino,
	    WALK_INDIRECT, 0);
	add_pair("data block", f[SAMPLE_BIG].ino, f[SAMPLE_BIG2].ino, WALK_DATA,
	    SILENT);
	add_pair("attribute block", f[SAMPLE_ATTR].ino, f[SAMPLE_LIST].ino,
	    WALK_EA, 0);
	add_pair("attribute list", f[SAMPLE_LIST2].ino, f[SAMPLE_LIST].ino,
	    WALK_EA_LIST, 0);
	add("attribute value",
	    wreck_block(f[SAMPLE_LIST].ino, WALK_EA_VALUE, 0), 0, 0);
}

static void
damage(const struct kind *k, enum wreck_way way)
{
	fprintf(stderr, "%u: %s, %s\n", wreck.sb.bsize, k->name, ways[way]);
	wreck_reset(WRECK_BASE);
	wreck_destroy(way, k->blkno, k->n, k->other);
	wreck.names_hit = (k->flags & NAMES) != 0;
	wreck.opts.table = "";
}

/* A mount that refuses the volume must name the next step. */
static void
try_mount(void *arg)
{
	struct gfs_mount m = { WRECK_IMG, -1, .readonly = true,
		.lm = &lm_none };
	struct gfs *fs;
	char why[512];

	if (gfs_mount(vol_env(), &m, &fs, why, sizeof(why)) == 0)
		(void)gfs_unmount(fs);
	else
		ATF_CHECK_MSG(strstr(why, "run fsck.gfs") != NULL, "%s", why);
}

static unsigned
repair(const struct kind *k, enum wreck_way way)
{
	damage(k, way);
	vol_run(try_mount, NULL);
	wreck_repair();
	ATF_REQUIRE_EQ((k->flags & SILENT) == 0, wreck.res.findings > 0);
	ATF_REQUIRE_EQ((k->flags & DRASTIC) != 0, wreck.res.lost_journal);
	return wreck_judge();
}

ATF_TC_WITHOUT_HEAD(each_kind);
ATF_TC_BODY(each_kind, tc)
{
	wreck.alone = true;
	prepare(1024, 64);
	for (unsigned i = 0; i < nkinds; i++)
		repair(&kinds[i], (i + vol_seed(0)) % WRECK_WAYS);
}

ATF_TC(all_ways);
ATF_TC_HEAD(all_ways, tc)
{
	atf_tc_set_md_var(tc, "timeout", "1800");
}
ATF_TC_BODY(all_ways, tc)
{
	for (unsigned bsize = OD_BSIZE_MIN; bsize <= OD_BSIZE_MAX; bsize *= 2) {
		prepare(bsize, 100);
		for (unsigned i = 0; i < nkinds * WRECK_WAYS; i++)
			repair(&kinds[i / WRECK_WAYS], i % WRECK_WAYS);
	}
}

/* One guest reads and removes all files of each repaired volume. */
ATF_TC(kernel);
ATF_TC_HEAD(kernel, tc)
{
	atf_tc_set_md_var(tc, "timeout", "1800");
}
ATF_TC_BODY(kernel, tc)
{
	static char out[16384];
	char want[32], line[2048];

	wreck.alone = true; /* all_ways asks fsck.gfs2 */
	prepare(4096, 64);
	for (unsigned i = 0; i < nkinds * WRECK_WAYS; i++) {
		repair(&kinds[i / WRECK_WAYS], i % WRECK_WAYS);
		sh("mv %s repaired-%u.img", WRECK_IMG, i);
	}
	ATF_REQUIRE_EQ(0, sh_status(out, sizeof(out), "printf %%s \"$PWD\""));
	(void)snprintf(line, sizeof(line),
	    "insmod /usr/lib/uml/modules/$(uname "
	    "-r)/kernel/drivers/block/loop.ko; "
	    "dmesg -n 1; mount -t devtmpfs none /dev; mkdir /run/m /run/host; "
	    "mount -t hostfs -o '%.1000s' none /run/host; n=0; "
	    "for f in /run/host/repaired-*.img; do "
	    "mount -t gfs2 -o loop $f /run/m && "
	    "tar -C /run/m --xattrs -Scf - . | cat "
	    ">/dev/null && rm -r /run/m/* && "
	    "mkdir /run/m/new && umount /run/m && n=$((n + 1)) "
	    "|| echo refused $f; done; "
	    "dmesg | grep -i 'withdraw\\|fatal'; echo accepted $n",
	    out);
	sh_kernel(atf_tc_get_config_var(tc, "srcdir"), WRECK_BASE,
	    "UML_TIMEOUT=1500", line, out, sizeof(out));
	(void)snprintf(want, sizeof(want), "accepted %u\n",
	    nkinds * WRECK_WAYS);
	ATF_REQUIRE_MSG(strstr(out, want) != NULL &&
		strstr(out, "withdraw") == NULL &&
		strstr(out, "fatal") == NULL && strstr(out, "tar:") == NULL,
	    "%s", out);
	/* The kernel has freed every file that the repair had left. */
	for (unsigned i = 0; i < nkinds * WRECK_WAYS; i++) {
		(void)snprintf(want, sizeof(want), "repaired-%u.img", i);
		vol_check(want);
	}
}

/* The power fails while the kernel has deleted files open, and frees others. */
ATF_TC_WITHOUT_HEAD(written_by_kernel);
ATF_TC_BODY(written_by_kernel, tc)
{
	static const char work[] =
	    "cd $MNT; mkdir -p d/e gone; cd d; "
	    "for i in $(seq 300); do echo $i >f$i; : >../gone/f$i; done; "
	    "ln f1 e/link; ln -s f2 sym; mkfifo fifo; mv f3 "
	    "e; fallocate -n -l 3M f4; "
	    "truncate -s 9G f5; echo end >>f5; chattr +j f6; seq 30000 >f6; "
	    "for i in 1 2 3; do setfattr -n user.$i -v $(printf "
	    "%0$((i * 2500))d 0) f7 f8; done; "
	    "setfattr -x user.2 f7; exec 3<f6 4<f8; rm -r f6 f8 "
	    "../gone; truncate -s 9 f4; "
	    "sync . f4";
	char out[4096];

	for (unsigned bsize = OD_BSIZE_MIN; bsize <= OD_BSIZE_MAX; bsize *= 8) {
		vol_make("volume", 64, bsize, 2);
		sh_kernel(atf_tc_get_config_var(tc, "srcdir"), "volume",
		    "KEEP_DIRTY=1", work, out, sizeof(out));
		ATF_REQUIRE_MSG(strchr(out, ':') == NULL, "%s", out);
		vol_check("volume");
		sh_kernel(atf_tc_get_config_var(tc, "srcdir"), "volume", "",
		    "ls $MNT/d", out, sizeof(out));
		vol_check("volume");
	}
}

ATF_TC(figures);
ATF_TC_HEAD(figures, tc)
{
	atf_tc_set_md_var(tc, "timeout", "1800");
}
ATF_TC_BODY(figures, tc)
{
	unsigned ours[WRECK_WAYS], theirs[WRECK_WAYS];

	prepare(4096, 1000);
	printf("%-28s %14s   %14s\n", "whole files of 1000", "fsck.gfs",
	    "fsck.gfs2");
	printf("%-28s %14s   %14s\n", "", "zero scra misp", "zero scra misp");
	for (const struct kind *k = kinds; k < kinds + nkinds; k++) {
		for (enum wreck_way way = 0; way < WRECK_WAYS; way++) {
			ours[way] = repair(k, way);
			damage(k, way);
			(void)sh_status(NULL, 0,
			    "ulimit -c 0; timeout 60 fsck.gfs2 -y %s",
			    WRECK_IMG);
			theirs[way] = wreck_survey();
		}
		printf("%-28s %4u %4u %4u   %4u %4u %4u\n", k->name, ours[0],
		    ours[1], ours[2], theirs[0], theirs[1], theirs[2]);
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, each_kind);
	ATF_TP_ADD_TC(tp, all_ways);
	ATF_TP_ADD_TC(tp, kernel);
	ATF_TP_ADD_TC(tp, written_by_kernel);
	ATF_TP_ADD_TC(tp, figures);
	return atf_no_error();
}
