/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See faulty_disk.h. */

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/array.h"
#include "env_sim.h"
#include "faulty_disk.h"
#include "libgfs/lm/lockops.h"

/* A block before a write. */
struct change {
	uint64_t blkno, request;
	bool stays;
	uint8_t old[FAULTY_BSIZE];
};

struct faulty_disk faulty;

static struct change *changes;
static size_t nchanges, room;
static size_t flushed; /* changes */

void
faulty_read(uint64_t blkno, uint8_t *p)
{
	ATF_REQUIRE(pread(faulty.fd, p, FAULTY_BSIZE,
			(off_t)(blkno * FAULTY_BSIZE)) == FAULTY_BSIZE);
}

static void
put_block(uint64_t blkno, const uint8_t *p)
{
	ATF_REQUIRE(pwrite(faulty.fd, p, FAULTY_BSIZE,
			(off_t)(blkno * FAULTY_BSIZE)) == FAULTY_BSIZE);
}

static void
note_change(uint64_t blkno, bool stable)
{
	struct change *c;

	ATF_REQUIRE(ARRAY_GROW(changes, room, nchanges));
	c = &changes[nchanges++];
	c->blkno = blkno;
	c->request = faulty.requests;
	c->stays = stable;
	faulty_read(blkno, c->old);
}

void
faulty_write(uint64_t blkno, const uint8_t *p)
{
	note_change(blkno, true);
	put_block(blkno, p);
}

static struct sim_fate
judge_request(void *arg, int fd, enum io_op op, uint64_t off, size_t len)
{
	uint64_t first = off / FAULTY_BSIZE;
	uint64_t end = (off + len + FAULTY_BSIZE - 1) / FAULTY_BSIZE;
	struct sim_fate f = { .error = 0 };

	if (op == IO_READ) {
		if (first < faulty.bad + faulty.nbad && faulty.bad < end)
			f.error = ENODATA;
		return f;
	}
	if (faulty.countdown == 0) {
		faulty.stopped = true;
		f.error = EIO;
		return f;
	}
	faulty.countdown -= faulty.countdown != FAULTY_NEVER;
	faulty.requests++;
	if (op == IO_FLUSH)
		flushed = nchanges;
	else if (first <= faulty.unwritable && faulty.unwritable < end)
		f.error = faulty.write_error;
	else
		for (; first < end; first++)
			note_change(first, op == IO_WRITE_FUA);
	return f;
}

void
faulty_attach(void)
{
	env_sim_disk(vol_env(), judge_request, NULL);
}

void
faulty_rewind(void)
{
	while (nchanges > 0) {
		nchanges--;
		put_block(changes[nchanges].blkno, changes[nchanges].old);
	}
	flushed = 0;
	faulty =
	    (struct faulty_disk){ .fd = faulty.fd, .countdown = FAULTY_NEVER };
}

void
faulty_open(const char *path)
{
	if (faulty.fd > 0)
		close(faulty.fd);
	/* Not O_DIRECT, which is slow. */
	faulty.fd = open(path, O_RDWR | O_CLOEXEC);
	ATF_REQUIRE(faulty.fd != -1);
	env_sim_map(faulty.fd);
	nchanges = 0;
	faulty_rewind();
}

void
faulty_cut(uint64_t request, struct rnd *r, unsigned percent)
{
	for (size_t i = nchanges; i-- > flushed;) {
		struct change *c = &changes[i];

		c->stays |=
		    c->request > request && rnd_below(r, 100) >= percent;
		for (size_t k = i + 1; k < nchanges; k++)
			c->stays |=
			    changes[k].stays && changes[k].blkno == c->blkno;
		if (!c->stays)
			put_block(c->blkno, c->old);
	}
	flushed = nchanges;
	faulty.countdown = FAULTY_NEVER;
	faulty.stopped = false;
}

int
faulty_mount(struct gfs **fs, char *why, size_t whylen)
{
	struct gfs_mount m = { .device = "faulty",
		.fd = faulty.fd,
		.lm = &lm_none };

	return gfs_mount(vol_env(), &m, fs, why, whylen);
}

static void
take_line(void *arg, const char *line)
{
	strlcat(faulty.report, line, sizeof(faulty.report));
	strlcat(faulty.report, "\n", sizeof(faulty.report));
}

int
faulty_check(bool write)
{
	const struct check_opts opts = { .line = take_line };
	struct check_result *res = &faulty.res;
	struct dev *dev;
	int error = 0;

	faulty.report[0] = '\0';
	ATF_REQUIRE_EQ(0, dev_open(vol_env(), NULL, faulty.fd, false, &dev));
	ATF_REQUIRE_MSG(check_volume(vol_env(), dev, &opts, res) == 0, "%s",
	    res->why);
	ATF_REQUIRE_MSG(res->sound, "%s", faulty.report);
	if (write && res->findings > 0)
		ATF_REQUIRE_EQ(0, undo_save("faulty.undo", dev, res));
	if (write)
		error = undo_commit(dev, res);
	dev_close(res->plan);
	res->plan = NULL;
	dev_close(dev);
	return error;
}
