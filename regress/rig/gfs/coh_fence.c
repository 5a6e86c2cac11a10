/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The fault mode "fence" of coherence_test: a lost node is fenced seconds
 * later.  The model's operations soon wait for it, so each mount also has a
 * bystander, which allocates and frees blocks in a directory of its own.
 *
 * The oracle "replay" applies to all modes: a replay writes no block that a
 * survivor has written since the last loss.  If a survivor has read the block,
 * the replay writes the very bytes that it got (glops.1).
 */

#include <atf-c.h>
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "coherence.h"
#include "libgfs/common/fs.h"
#include "libgfs/journal/log_int.h"
#include "libgfs/journal/log_sum.h"

enum {
	FENCE_US = 2000000,
	SECTOR = 512,
	SECTORS = (128 << 20) / SECTOR,
	FILE_MAX = 20000,
	NAMES = 4
};

/* By sector: the survivor that used it last, or 0. */
static uint8_t used_by[SECTORS];
/* The sum of the bytes that its reads got; 0 if they differ, or if written. */
static uint32_t seen[SECTORS];

static void
fence_fiber(void *arg)
{
	const struct path *p = arg;

	env_wait(t.env, NULL, p->until);
	printf("  mount %u is fenced\n", (unsigned)(p - t.paths));
	simlm_fence(t.lm, (unsigned)(p - t.paths));
	t.unfenced--;
}

void
fence_slowly(struct mount *m, uint64_t at_least_us)
{
	const char *seconds = getenv("FENCE_SECONDS");
	uint64_t us = at_least_us + rnd() % FENCE_US;

	if (seconds != NULL)
		us += strtoull(seconds, NULL, 10) * 1000000;
	m->path->until = env_now(t.env) + us;
	t.fences_us += us;
	t.unfenced++;
	simlm_lose(t.lm, m->id);
	ATF_REQUIRE(env_spawn(t.env, fence_fiber, m->path, "fence") != NULL);
}

void
replay_reset(void)
{
	memset(used_by, 0, sizeof(used_by));
}

static uint32_t
sum_sector(const uint8_t *p)
{
	return log_sum_finish(log_sum_add(0, p, SECTOR));
}

static void
note_read(const struct path *p, uint64_t sector, size_t n)
{
	uint8_t *buf = malloc(n * SECTOR);
	uint32_t sum;

	ATF_REQUIRE(buf != NULL &&
	    pread(p->fd, buf, n * SECTOR, (off_t)(sector * SECTOR)) ==
		(ssize_t)(n * SECTOR));
	for (size_t i = 0; i < n; i++, sector++) {
		sum = sum_sector(buf + i * SECTOR);
		seen[sector] =
		    used_by[sector] == 0 || seen[sector] == sum ? sum : 0;
	}
	free(buf);
}

/* Recovery itself reads system directories before their replay, uncached. */
void
replay_note(const struct path *p, enum io_op op, uint64_t off, size_t len)
{
	const struct mount *m = t.mounts;

	while (m < t.mounts + MOUNTS && m->path != p)
		m++;
	if (m == t.mounts + MOUNTS || !m->alive || m->fs->recovering ||
	    op == IO_FLUSH)
		return;
	ATF_REQUIRE((off + len) / SECTOR <= SECTORS);
	/* No replay comes before the first loss. */
	if (op == IO_READ && memchr(t.died, true, sizeof(t.died)) != NULL)
		note_read(p, off / SECTOR, len / SECTOR);
	else
		memset(seen + off / SECTOR, 0, len / SECTOR * sizeof(*seen));
	memset(used_by + off / SECTOR, (int)m->id, len / SECTOR);
}

/* The linker's names.  A replay calls cache_patch() for each block. */
/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
void __real_cache_patch(struct gfs *, uint64_t, const uint8_t *);
void __wrap_cache_patch(struct gfs *, uint64_t, const uint8_t *);
int __real_ail_sweep(struct logstate *);
int __wrap_ail_sweep(struct logstate *);

/* Sweeps leave few revokes to replay, so some mounts do without them. */
int
__wrap_ail_sweep(struct logstate *ls)
{
	return (t.seed + ls->fs->jid) % 2 == 0 ? 0 : __real_ail_sweep(ls);
}

void
__wrap_cache_patch(struct gfs *fs, uint64_t blkno, const uint8_t *image)
{
	uint64_t sector = (blkno << fs->bshift) / SECTOR;

	for (size_t at = 0; at < fs->bsize; at += SECTOR, sector++)
		ATF_REQUIRE_MSG(used_by[sector] == 0 || fs->withdrawn ||
			seen[sector] == sum_sector(image + at),
		    "replay: block %llu is overwritten, but mount %u has used it "
		    "since the loss",
		    (unsigned long long)blkno, used_by[sector]);
	__real_cache_patch(fs, blkno, image);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* Replaces one of the directory's files, and reads the new one back. */
static int
replace_file(struct ginode *dir, unsigned round)
{
	static uint8_t data[NODES_EVER][2][FILE_MAX];
	uint8_t(*buf)[FILE_MAX] = data[dir->fs->jid];
	size_t len = 1 + rnd() % FILE_MAX, put, got;
	char name[] = { (char)('a' + round % NAMES), '\0' };
	struct ginode *ip;
	int error;

	error = gfs_create(dir, "new", S_IFREG | 0600, 0, 0, NULL, NULL, false,
	    &ip);
	if (error != 0)
		return error;
	memset(buf[0], (int)(round % 256), len);
	error = gfs_write(ip, buf[0], len, 0, false, &put);
	if (error == 0 && round % 8 == 0)
		error = gfs_fsync(ip, false);
	if (error == 0)
		error = gfs_rename(dir, "new", dir, name, 0);
	if (error == 0)
		error = gfs_read(ip, buf[1], put, 0, &got);
	ATF_REQUIRE_MSG(error != 0 || dir->fs->withdrawn ||
		(got == put && memcmp(buf[0], buf[1], put) == 0),
	    "a bystander reads other data than it wrote");
	gfs_iput(ip);
	return error;
}

static void
bystander(void *arg)
{
	struct mount *m = arg;
	struct ginode *root = gfs_root(m->fs), *dir = NULL;
	struct statvfs st;
	char name[16];
	bool early;
	int error;

	(void)snprintf(name, sizeof(name), "own%u", m->id);
	for (unsigned round = 0; m->alive && !t.stop_noise; round++) {
		early = t.unfenced > 0;
		error = dir != NULL ? replace_file(dir, round) :
				      gfs_create(root, name, S_IFDIR | 0700, 0,
					  0, NULL, NULL, true, &dir);
		if (error == 0)
			error = gfs_statfs(m->fs, &st);
		ATF_REQUIRE_MSG(error == 0 || !m->alive ||
			m->path->errors > 0 ||
			(error == ENOSPC && space_varies()),
		    "the bystander of mount %u: error %d", m->id, error);
		t.early_rounds += early && t.unfenced > 0 && error == 0;
		env_sleep(t.env, rnd() % 100000);
	}
	if (dir != NULL)
		gfs_iput(dir);
	gfs_iput(root);
	m->busy--;
	t.noise--;
}

void
bystander_start(struct mount *m)
{
	m->busy++;
	t.noise++;
	ATF_REQUIRE(env_spawn(t.env, bystander, m, "bystander") != NULL);
}
