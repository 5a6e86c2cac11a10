/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See wreck.h. */

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "regress/rig/sh.h"
#include "wreck.h"

struct wreck wreck;

struct job {
	uint64_t inode;
	const char *name;    /* to look up, */
	enum walk_kind kind; /* or the kind of block to find */
	unsigned n;
	uint64_t result;
	bool write;
	int error;
};

static void
find_block(struct walk *w, struct walk_ref *ref)
{
	struct job *j = w->arg;

	for (uint32_t i = 0; i < ref->len; i++) {
		*map_add(&wreck.owners, ref->blkno + i) = j->inode;
		if (j->name == NULL && ref->kind == j->kind && j->n-- == 0)
			j->result = ref->blkno + i;
	}
}

static void
find_entry(struct walk *w, uint64_t in, const struct dent *d)
{
	struct job *j = w->arg;

	if (j->name != NULL && strlen(j->name) == d->h.name_len &&
	    memcmp(j->name, d->name, d->h.name_len) == 0)
		j->result = d->h.num.addr;
}

static void
walk_base(void *arg)
{
	static const struct walk_ops ops = { find_block, find_entry, NULL };
	struct walk_volume vol;
	struct walk w = { &vol, &ops, .arg = arg };
	struct job *j = arg;
	struct dev *dev;

	ATF_REQUIRE_EQ(0, dev_open(vol_env(), WRECK_BASE, -1, true, &dev));
	walk_volume_init(&vol, vol_env(), dev, wreck.sb.bsize);
	*map_add(&wreck.owners, j->inode) = j->inode;
	ATF_REQUIRE_EQ(0, walk_inode(&w, j->inode, NULL));
	ATF_REQUIRE_EQ(0, w.damaged);
	walk_free(&w);
	dev_close(dev);
}

uint64_t
wreck_system(const char *dir, const char *name)
{
	struct job j = { dir != NULL ? wreck_system(NULL, dir) :
				       wreck.sb.master.addr,
		.name = name };

	vol_run(walk_base, &j);
	ATF_REQUIRE(j.result != 0);
	return j.result;
}

uint64_t
wreck_block(uint64_t inode, enum walk_kind kind, unsigned n)
{
	struct job j = { inode, .kind = kind, .n = n };

	vol_run(walk_base, &j);
	return j.result;
}

const struct rindex *
wreck_group(uint64_t blkno)
{
	unsigned g = wreck.ngroups - 1;

	while (wreck.groups[g].addr > blkno)
		g--;
	return &wreck.groups[g];
}

void
wreck_read(uint64_t blkno, uint8_t *p)
{
	ATF_REQUIRE(
	    pread(wreck.fd, p, wreck.sb.bsize,
		(off_t)(blkno * wreck.sb.bsize)) == (ssize_t)wreck.sb.bsize);
}

void
wreck_write(uint64_t blkno, const uint8_t *p)
{
	ATF_REQUIRE(blkno != 0);
	ATF_REQUIRE(
	    pwrite(wreck.fd, p, wreck.sb.bsize,
		(off_t)(blkno * wreck.sb.bsize)) == (ssize_t)wreck.sb.bsize);
}

void
wreck_set(uint64_t blkno, size_t off, size_t size, uint64_t value)
{
	uint8_t b[OD_BSIZE_MAX];

	wreck_read(blkno, b);
	for (; size-- > 0; value >>= 8)
		b[off + size] = (uint8_t)value;
	wreck_write(blkno, b);
}

void
wreck_hit(uint64_t inode)
{
	*map_add(&wreck.hit, inode) = 1;
}

void
wreck_destroy(enum wreck_way way, uint64_t blkno, uint64_t n, uint64_t from)
{
	uint8_t b[OD_BSIZE_MAX] = { 0 };
	const uint64_t *owner;

	for (uint64_t i = 0; i < n; i++) {
		if (way == WRECK_MISPLACE)
			wreck_read(from + i, b);
		for (size_t k = 0; way == WRECK_SCRAMBLE && k < sizeof(b);
		     k += 4)
			od_put32(b + k, rnd_u32(&wreck.rnd));
		wreck_write(blkno + i, b);
		if ((owner = map_find(&wreck.owners, blkno + i)) != NULL)
			wreck_hit(*owner);
	}
}

static void
take_line(void *arg, const char *line)
{
	fprintf(stderr, "  %.300s\n", line);
	strlcat(wreck.report, line, sizeof(wreck.report));
	strlcat(wreck.report, "\n", sizeof(wreck.report));
}

void
wreck_reset(const char *from)
{
	if (wreck.fd > 0)
		close(wreck.fd);
	vol_copy(from, WRECK_IMG);
	wreck.fd = open(WRECK_IMG, O_RDWR);
	ATF_REQUIRE(wreck.fd != -1);
	map_free(&wreck.hit);
	wreck.names_hit = false;
	wreck.opts = (struct check_opts){ .line = take_line };
}

static void
fill(void *arg)
{
	const unsigned *how = arg;
	struct gfs *fs;

	vol_options = true;
	fs = vol_mount(WRECK_BASE);
	vol_options = false;
	sample_make(&wreck.sample, fs, how[0], how[1], how[2]);
	vol_unmount(fs);
}

void
wreck_make(unsigned bsize, unsigned files, unsigned bits)
{
	uint8_t b[OD_BSIZE_MAX];
	struct rgrp_hdr h;
	uint64_t addr = OD_SB_OFFSET / bsize + 1;
	char options[64];

	(void)snprintf(options, sizeof(options), "-p lock_nolock -r 32 -J %u",
	    MAX(wreck.journal_mb, 8u));
	make_empty_volume(WRECK_BASE, 120, bsize, 2, options);
	if (wreck.journal_mb == 0)
		pin_journals(WRECK_BASE, vol_seed(0));
	vol_run(fill, (unsigned[]){ bsize, files, bits });
	wreck.rnd.s = vol_seed(0);
	wreck_reset(WRECK_BASE);
	ATF_REQUIRE(pread(wreck.fd, b, sizeof(b), OD_SB_OFFSET) == sizeof(b));
	ATF_REQUIRE_EQ(OD_OK, sb_decode(&wreck.sb, b, sizeof(b)));
	wreck.ngroups = 0;
	do {
		wreck_read(addr, b);
		ATF_REQUIRE_EQ(OD_OK, rgrp_decode(&h, b));
		ATF_REQUIRE(wreck.ngroups < NITEMS(wreck.groups));
		wreck.groups[wreck.ngroups++] =
		    (struct rindex){ addr, (uint32_t)(h.data0 - addr), h.data0,
			    h.data, h.bitbytes };
		addr += h.skip;
	} while (h.skip != 0);
	map_free(&wreck.owners);
	for (unsigned i = 0; i < wreck.sample.n; i++)
		(void)wreck_block(wreck.sample.files[i].ino, WALK_DATA, 0);
}

static void
run_check(void *arg)
{
	struct job *j = arg;
	struct dev *dev;

	wreck.report[0] = '\0';
	ATF_REQUIRE_EQ(0, dev_open(vol_env(), NULL, wreck.fd, !j->write, &dev));
	j->error = check_volume(vol_env(), dev, &wreck.opts, &wreck.res);
	if (j->write) {
		ATF_REQUIRE_MSG(j->error == 0, "%s", wreck.res.why);
		ATF_REQUIRE(wreck.res.sound);
		ATF_REQUIRE_EQ(0, undo_save(WRECK_UNDO, dev, &wreck.res));
		ATF_REQUIRE_EQ(0, undo_commit(dev, &wreck.res));
	}
	dev_close(wreck.res.plan);
	wreck.res.plan = NULL;
	dev_close(dev);
}

int
wreck_check(void)
{
	struct job j = { .write = false };

	vol_run(run_check, &j);
	return j.error;
}

void
wreck_repair(void)
{
	vol_run(run_check, &(struct job){ .write = true });
}

static void
survey(void *arg)
{
	struct gfs_mount m = { WRECK_IMG, -1, .readonly = true,
		.lm = &lm_none };
	struct job *j = arg;
	struct gfs *fs;
	char why[256];

	if (gfs_mount(vol_env(), &m, &fs, why, sizeof(why)) != 0) {
		fprintf(stderr, "mount: %s\n", why);
		return;
	}
	j->n = sample_survey(&wreck.sample, fs);
	(void)gfs_unmount(fs);
}

unsigned
wreck_survey(void)
{
	struct job j = { .n = 0 };

	vol_run(survey, &j);
	return j.n;
}

unsigned
wreck_judge(void)
{
	unsigned whole = wreck_survey();

	ATF_REQUIRE(whole > 0);
	for (unsigned i = 0; i < wreck.sample.n; i++) {
		const struct sample_file *f = &wreck.sample.files[i];

		if (map_find(&wreck.hit, f->ino) == NULL)
			ATF_REQUIRE_MSG(f->whole &&
				(f->placed || wreck.names_hit),
			    "%s: %s", f->whole ? "moved" : "lost", f->path);
	}
	if (wreck.alone)
		vol_check(WRECK_IMG);
	else
		vol_fsck(WRECK_IMG);
	return whole;
}

void
wreck_expect(const char *text)
{
	ATF_REQUIRE_MSG(strstr(wreck.report, text) != NULL, "not reported: %s",
	    text);
}
