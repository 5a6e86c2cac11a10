/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves on random damage that a repair harms no file in silence.  Each seed
 * zeroes ranges, flips bits or brings back stale sectors on a volume of aged.h;
 * ten seeds share a volume.  After the repair:
 *
 * - A file whose own blocks were spared is whole, or the report names it.
 * - It has its path, unless a directory above it was damaged.
 * - The report also names a file that has lost pointers to a zeroed range.
 * - It names a damaged file that a mount could still read, if that is lost.
 * - fsck.gfs -p would have stopped at each of these losses.
 *
 * The log counts among the blocks of the files that its replay changes, and the
 * report of a lost journal names those files.  At most 5 % of the repairs may
 * be refused.
 *
 * REPAIR_SEEDS=FIRST-LAST replaces the seeds.  REPAIR_IMAGE=FILE saves the
 * damaged volume, and prints each report.
 */

#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/check/undo.h"
#include "regress/rig/gfs/aged.h"
#include "regress/rig/sh.h"

enum {
	SECTOR = 512,
	SEEDS_PER_VOLUME = 10,
	RANGE_BITS = 14 /* the longest range has 4 MB */
};

enum verdict {
	UNNOTICED, /* no finding, and no spared file is harmed */
	REPAIRED,
	ADMITTED, /* a spared file is lost, as the report says */
	REFUSED,
	HARMFUL,
	VERDICTS
};

/* The contents of the disk before a write. */
struct saved {
	struct saved *next;
	uint64_t off;
	size_t len;
	uint8_t data[];
};

static struct aged aged;
static struct trial {
	struct rnd rnd;
	struct saved *saved; /* the newest first */
	struct map hit;	     /* inodes with a damaged block */
	struct map cut;	     /* inodes with zeroed pointers */
	bool log_hit, refused;
	bool readable[AGED_FILES]; /* at its path, before the repair */
	struct check_result res;
	FILE *out; /* the damage, the report and the harm */
	char *text;
	size_t len;
} trial;

static void
read_disk(int fd, uint64_t off, void *p, size_t len)
{
	ATF_REQUIRE(pread(fd, p, len, (off_t)off) == (ssize_t)len);
}

static void
write_disk(uint64_t off, const void *p, size_t len)
{
	ATF_REQUIRE(pwrite(aged.fd, p, len, (off_t)off) == (ssize_t)len);
}

static int
save_range(void *arg, enum io_op op, uint64_t off, const void *data, size_t len)
{
	struct saved *s;

	if (op == IO_READ || op == IO_FLUSH)
		return 0;
	ATF_REQUIRE((s = malloc(sizeof(*s) + len)) != NULL);
	*s = (struct saved){ trial.saved, off, len };
	read_disk(aged.fd, off, s->data, len);
	trial.saved = s;
	return 0;
}

static void
restore_disk(void)
{
	for (struct saved *s; (s = trial.saved) != NULL; free(s)) {
		write_disk(s->off, s->data, s->len);
		trial.saved = s->next;
	}
}

/* A sector that keeps its contents is spared. */
static void
damage_sector(uint64_t off, const uint8_t *now, bool zeroed)
{
	uint32_t bsize = aged.mkfs.sb.bsize;
	const uint64_t *owner = map_find(&aged.owners, off / bsize);
	const uint64_t *pointers = map_find(&aged.pointers, off / bsize);
	uint8_t was[SECTOR];

	read_disk(aged.fd, off, was, SECTOR);
	if (memcmp(was, now, SECTOR) == 0)
		return;
	(void)save_range(NULL, IO_WRITE, off, now, SECTOR);
	write_disk(off, now, SECTOR);
	trial.log_hit |= map_find(&aged.journal, off / bsize) != NULL;
	if (owner != NULL)
		*map_add(&trial.hit, *owner) |= zeroed ? 1 : 2;
	if (owner != NULL && zeroed && pointers != NULL)
		(void)map_add(&trial.cut, *owner);
}

static uint64_t
choose_block(enum aged_target target)
{
	const struct aged_blocks *t = &aged.targets[target];

	return t->v[rnd_below(&trial.rnd, (uint32_t)t->n)];
}

static void
damage_volume(void)
{
	static const char *const targets[] = { "superblock", "group", "system",
		"journal", "log", "directory", "dinode", "tree", "data",
		"changed" };
	enum {
		ZERO,
		FLIP,
		STALE,
		WAYS
	} way = rnd_below(&trial.rnd, WAYS);
	enum aged_target target = rnd_below(&trial.rnd, AGED_TARGETS);
	uint32_t bsize = aged.mkfs.sb.bsize, bit;
	uint64_t off = choose_block(target) * bsize, before, end;
	uint32_t n =
	    1 + rnd_below(&trial.rnd, 1u << rnd_below(&trial.rnd, RANGE_BITS));
	uint8_t now[SECTOR] = { 0 };

	if (way == FLIP) {
		/* Most fields are at the start of their block. */
		bit = rnd_below(&trial.rnd, 8 * (n % 4 == 0 ? bsize : 288));
		off += bit / 8 / SECTOR * SECTOR;
		read_disk(aged.fd, off, now, SECTOR);
		now[bit / 8 % SECTOR] ^= (uint8_t)(1 << bit % 8);
		damage_sector(off, now, false);
		fprintf(trial.out,
		    "flip bit %u of byte %u in block %" PRIu64 " (%s)\n",
		    bit % 8, bit / 8, off / bsize, targets[target]);
		return;
	}
	/* The range includes a sector of the block. */
	off += (uint64_t)rnd_below(&trial.rnd, bsize / SECTOR) * SECTOR;
	before = (uint64_t)rnd_below(&trial.rnd, n) * SECTOR;
	off -= MIN(off, before);
	end = MIN(off + (uint64_t)n * SECTOR, aged.bytes);
	fprintf(trial.out,
	    "%s %u sectors from byte %" PRIu64 " of block %" PRIu64 " (%s)\n",
	    way == ZERO ? "zero" : "revert", n, off % bsize, off / bsize,
	    targets[target]);
	for (; off < end; off += SECTOR) {
		if (way == STALE)
			read_disk(aged.earlier, off, now, SECTOR);
		damage_sector(off, now, way == ZERO);
	}
}

static void
take_line(void *arg, const char *line)
{
	fprintf(trial.out, "%s\n", line);
}

/* As fsck.gfs -y --lose --table none, and in half of the cases --salvage. */
static void
repair_volume(void *arg)
{
	const struct check_opts opts = { .table = "",
		.salvage = rnd_below(&trial.rnd, 2) == 0,
		.line = take_line };
	struct dev *dev;

	fprintf(trial.out, "report%s:\n",
	    opts.salvage ? " with --salvage" : "");
	ATF_REQUIRE_EQ(0, dev_open(vol_env(), NULL, aged.fd, false, &dev));
	dev_set_hook(dev, save_range, NULL);
	trial.refused = check_volume(vol_env(), dev, &opts, &trial.res) != 0 ||
	    !trial.res.sound;
	if (trial.refused)
		fprintf(trial.out, "refused: %s\n", trial.res.why);
	else
		ATF_REQUIRE_EQ(0, undo_commit(dev, &trial.res));
	dev_close(trial.res.plan);
	dev_close(dev);
	ATF_REQUIRE_EQ(0, fflush(trial.out));
}

static bool
is_hit(const struct aged_file *f)
{
	return map_find(&trial.hit, f->ino) != NULL ||
	    (trial.log_hit && map_find(&aged.logged, f->ino) != NULL);
}

static bool
is_below_damage(const struct aged_file *f)
{
	while (f != &aged.files[AGED_ROOT])
		if (is_hit(f = &aged.files[f->parent]))
			return true;
	return false;
}

static bool
needs_replay(const struct aged_file *f)
{
	return map_find(&aged.logged, f->ino) != NULL ||
	    (f != &aged.files[AGED_ROOT] &&
		needs_replay(&aged.files[f->parent]));
}

/* By any of its paths, or by its number. */
static bool
is_reported(const struct aged_file *f)
{
	char text[AGED_PATH + 8];

	for (unsigned i = 0; i < aged.nfiles; i++) {
		(void)snprintf(text, sizeof(text),
		    "\n%s: ", i == AGED_ROOT ? "/" : aged.files[i].path);
		if (aged.files[i].ino == f->ino &&
		    strstr(trial.text, text) != NULL)
			return true;
	}
	(void)snprintf(text, sizeof(text), "(inode %" PRIu64 "): ", f->ino);
	if (strstr(trial.text, text) != NULL)
		return true;
	(void)snprintf(text, sizeof(text), "/#%" PRIu64 ": ", f->ino);
	return strstr(trial.text, text) != NULL;
}

static enum verdict
judge_file(const struct aged_file *f)
{
	const struct check_result *res = &trial.res;
	const uint64_t *how = map_find(&trial.hit, f->ino);
	bool stops = res->losses > 0 || res->lost_inodes > 0 ||
	    res->salvageable > 0 || res->drastic;
	/* A replay may restore the pointers, but not the data. */
	bool cut = map_find(&trial.cut, f->ino) != NULL && *how == 1 &&
	    res->replayed == 0 && !is_below_damage(f);

	if (f->placed ||
	    (!trial.readable[f - aged.files] &&
		((f->whole && is_below_damage(f)) || (is_hit(f) && !cut))))
		return UNNOTICED;
	if (res->lost_journal && needs_replay(f))
		return ADMITTED;
	if (is_reported(f) && stops)
		return is_hit(f) ? REPAIRED : ADMITTED;
	fprintf(trial.out, "HARM: %s (inode %" PRIu64 ") is %s%s\n", f->path,
	    f->ino, f->whole ? "moved" : "lost or changed",
	    stops ? "" : ", even with -p");
	return HARMFUL;
}

static enum verdict
judge_repair(void)
{
	enum verdict worst = trial.res.findings > 0 ? REPAIRED : UNNOTICED, one;

	if (trial.refused)
		return REFUSED;
	if (!aged_survey(&aged)) {
		fprintf(trial.out, "HARM: the volume cannot be mounted\n");
		return HARMFUL;
	}
	for (unsigned i = 0; i < aged.nfiles; i++) {
		one = judge_file(&aged.files[i]);
		worst = MAX(worst, one);
		ATF_REQUIRE_EQ(0, fflush(trial.out));
	}
	return worst;
}

static enum verdict
try_seed(unsigned seed)
{
	static const char *const verdicts[] = { "unnoticed", "repaired",
		"admitted", "refused", "HARMFUL" };
	const char *image = getenv("REPAIR_IMAGE");
	enum verdict verdict;

	trial = (struct trial){ .rnd = { map_mix(seed) } };
	trial.out = open_memstream(&trial.text, &trial.len);
	ATF_REQUIRE(trial.out != NULL);
	printf("seed %u: ", seed);
	(void)fflush(stdout);
	for (unsigned n = 1 + rnd_below(&trial.rnd, 3); n > 0; n--)
		damage_volume();
	if (image != NULL)
		sh("cp --sparse=always /proc/%d/fd/%d %s", getpid(), aged.fd,
		    image);
	(void)aged_survey(&aged);
	for (unsigned i = 0; i < aged.nfiles; i++)
		trial.readable[i] = aged.files[i].placed;
	vol_run(repair_volume, NULL);
	verdict = judge_repair();
	ATF_REQUIRE_EQ(0, fclose(trial.out));
	printf("%s\n%s", verdicts[verdict],
	    verdict >= REFUSED || image != NULL ? trial.text : "");
	restore_disk();
	free(trial.text);
	map_free(&trial.hit);
	map_free(&trial.cut);
	return verdict;
}

/* The five kinds take turns, and some volumes have a second trait. */
static void
make_volume(unsigned number)
{
	static const char *const names[] = { ", grown", ", crashed", ", reused",
		", nested" };
	unsigned kind = number % (AGED_TRAITS + 1), traits = 0;

	if (kind < AGED_TRAITS)
		traits = 1u << kind | 1u << map_mix(number) % (2 * AGED_TRAITS);
	aged_make(&aged, number, traits % (1 << AGED_TRAITS));
	printf("volume %u: %u names, blocks of %u bytes", number, aged.nfiles,
	    aged.mkfs.sb.bsize);
	for (unsigned i = 0; i < AGED_TRAITS; i++)
		printf("%s", (traits >> i & 1) != 0 ? names[i] : "");
	printf("\n");
}

static void
try_seeds(unsigned first, unsigned last)
{
	const char *range = getenv("REPAIR_SEEDS");
	unsigned count[VERDICTS] = { 0 }, n;
	char *end;

	if (range != NULL) {
		first = (unsigned)strtoul(range, &end, 10);
		last =
		    *end == '-' ? (unsigned)strtoul(end + 1, &end, 10) : first;
		ATF_REQUIRE_MSG(*end == '\0' && first <= last,
		    "REPAIR_SEEDS is not FIRST-LAST");
	}
	for (unsigned seed = first; seed <= last; seed++) {
		if (seed == first || seed % SEEDS_PER_VOLUME == 0)
			make_volume(seed / SEEDS_PER_VOLUME);
		count[try_seed(seed)]++;
		if (seed == last || (seed + 1) % SEEDS_PER_VOLUME == 0)
			aged_free(&aged);
	}
	n = last - first + 1;
	printf(
	    "%u cases: %u without a finding, %u repaired, %u with a reported "
	    "loss of spared files, %u refused, %u harmful\n",
	    n, count[UNNOTICED], count[REPAIRED], count[ADMITTED],
	    count[REFUSED], count[HARMFUL]);
	ATF_REQUIRE_EQ(0, count[HARMFUL]);
	ATF_REQUIRE_MSG(count[REFUSED] <= (n + 19) / 20, "too many refusals");
}

ATF_TC_WITHOUT_HEAD(few);
ATF_TC_BODY(few, tc)
{
	try_seeds(0, 49);
}

ATF_TC(thousand);
ATF_TC_HEAD(thousand, tc)
{
	atf_tc_set_md_var(tc, "timeout", "3600");
}
ATF_TC_BODY(thousand, tc)
{
	try_seeds(0, 999);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, few);
	ATF_TP_ADD_TC(tp, thousand);
	return atf_no_error();
}
