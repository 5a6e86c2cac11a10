/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * See mkfs.h.  Each journal gets a resource group that just holds it; the rest
 * of the device is divided evenly.  All other files fill the first free blocks,
 * so the used blocks of a group are a prefix of it.
 */

#include <dirent.h>
#include <errno.h>
#include <stdio.h>

#include "libgfs/format/bitmap.h"
#include "mkfs.h"

#define MB ((uint64_t)1 << 20)

enum {
	IN_FLIGHT = 32, /* groups */
	GROUP_MIN = 64, /* blocks */
	NAME_SIZE = 24,
	MASTER_FILES = 6
};

/* The state of one run, which is dry if b.dev is NULL. */
struct run {
	const struct mkfs *m;
	struct builder b;
	uint32_t *used;	   /* blocks, by group */
	size_t group;	   /* the search for free blocks starts here */
	uint64_t *dinodes; /* addresses, by formal number - 1 */
	uint64_t ndinodes;
	char (*names)[NAME_SIZE]; /* likewise */
	struct inum master, root;
};

static uint64_t
round_up(uint64_t n, uint64_t unit)
{
	return (n + unit - 1) / unit * unit;
}

uint64_t
mkfs_journal_bytes(const struct mkfs *m)
{
	/* By the number of blocks for each journal. */
	static const struct {
		uint64_t from, blocks;
	} sizes[] = { { 2560 * MB, 262144 }, { 256 * MB, 131072 },
		{ 4 * MB, 32768 }, { 2 * MB, 16384 }, { MB / 2, 8192 },
		{ MB / 8, 4096 } };

	for (size_t i = 0; i < NITEMS(sizes); i++)
		if (m->blocks / m->journals >= sizes[i].from)
			return MAX(sizes[i].blocks * m->sb.bsize, 8 * MB);
	return 8 * MB;
}

static int
allocate_blocks(void *arg, uint64_t *n, uint64_t *blkno)
{
	struct run *r = arg;
	const struct rindex *ri;

	for (; r->group < r->m->ngroups; r->group++) {
		ri = &r->m->groups[r->group];
		if (r->used[r->group] == ri->data)
			continue;
		*n = MIN(*n, (uint64_t)ri->data - r->used[r->group]);
		*blkno = ri->data0 + r->used[r->group];
		r->used[r->group] += (uint32_t)*n;
		return 0;
	}
	return ENOSPC;
}

/* Allocates a dinode, and makes its entry.  A number below 0 is left out. */
static int
new_entry(struct run *r, struct build_entry *e, unsigned type, const char *stem,
    int number)
{
	char *name = r->names[r->ndinodes];
	uint64_t n = 1;
	int error = allocate_blocks(r, &n, &e->num.addr);

	if (error != 0)
		return error;
	if (number < 0)
		strlcpy(name, stem, NAME_SIZE);
	else
		snprintf(name, NAME_SIZE, "%s%d", stem, number);
	e->name = name;
	e->len = (unsigned)strlen(name);
	e->type = type;
	r->dinodes[r->ndinodes++] = e->num.addr;
	e->num.formal = r->ndinodes;
	return 0;
}

static int
new_file(struct run *r, struct build_entry *e, const char *stem, int number,
    uint32_t format, const void *data, size_t len)
{
	int error = new_entry(r, e, DT_REG, stem, number);

	return error != 0 ? error :
			    build_file(&r->b, &e->num, format, data, len);
}

/* Makes the journals, the master directory's dinode, and jindex. */
static int
make_jindex(struct run *r, struct build_entry *dir, struct build_entry *files)
{
	struct build_entry master = { 0 };
	int error = 0;

	for (unsigned j = 0; error == 0 && j < r->m->journals; j++) {
		r->group = j;
		error = new_entry(r, &files[j], DT_REG, "journal", (int)j);
		if (error == 0)
			error = build_journal(&r->b, &files[j].num,
			    r->m->journal_bytes);
	}
	r->group = 0;
	if (error == 0)
		error = new_entry(r, &master, DT_DIR, "", -1);
	r->master = master.num;
	if (error == 0)
		error = new_entry(r, dir, DT_DIR, "jindex", -1);
	if (error != 0)
		return error;
	return build_dir(&r->b, &dir->num, &r->master, true, files,
	    r->m->journals);
}

static int
make_per_node(struct run *r, struct build_entry *dir, struct build_entry *files)
{
	struct build_entry *e = files;
	int error = new_entry(r, dir, DT_DIR, "per_node", -1);

	for (int j = 0; error == 0 && j < (int)r->m->journals; j++, e += 3) {
		error = new_file(r, &e[0], "inum_range", j, 0, NULL,
		    OD_INUM_RANGE_SIZE);
		if (error == 0)
			error = new_file(r, &e[1], "statfs_change", j, 0, NULL,
			    OD_STATFS_SIZE);
		if (error == 0)
			error = new_entry(r, &e[2], DT_REG, "quota_change", j);
		if (error == 0)
			error = build_quota_change(&r->b, &e[2].num,
			    r->m->quota_bytes);
	}
	if (error != 0)
		return error;
	return build_dir(&r->b, &dir->num, &r->master, true, files,
	    (size_t)(e - files));
}

static int
make_rindex(struct run *r, struct build_entry *e)
{
	const struct mkfs *m = r->m;
	uint8_t *p = calloc(m->ngroups, OD_RINDEX_SIZE);
	int error;

	if (p == NULL)
		return ENOMEM;
	for (size_t i = 0; i < m->ngroups; i++)
		rindex_encode(&m->groups[i], p + i * OD_RINDEX_SIZE);
	error = new_file(r, e, "rindex", -1, GFS2_FORMAT_RI, p,
	    m->ngroups * OD_RINDEX_SIZE);
	free(p);
	return error;
}

/* The root directory's block counts for user 0 and group 0. */
static int
make_quota(struct run *r, struct build_entry *e)
{
	const size_t value = offsetof(struct gfs2_quota, qu_value);
	uint8_t p[2 * BUILD_QUOTA_SIZE] = { 0 };

	od_put64(p + value, 1);
	od_put64(p + BUILD_QUOTA_SIZE + value, 1);
	return new_file(r, e, "quota", -1, GFS2_FORMAT_QU, p, sizeof(p));
}

/* After the last allocation; these two files take no more blocks. */
static int
write_counters(struct run *r, const struct inum *inum,
    const struct inum *statfs)
{
	struct statfs_change s = { .dinodes = (int64_t)r->ndinodes };
	uint8_t p[OD_STATFS_SIZE];
	int error;

	for (size_t i = 0; i < r->m->ngroups; i++) {
		s.total += r->m->groups[i].data;
		s.free += r->m->groups[i].data - r->used[i];
	}
	od_put64(p, r->ndinodes + 1);
	error = build_file(&r->b, inum, 0, p, BUILD_INUM_SIZE);
	statfs_encode(&s, p);
	return error != 0 ? error : build_file(&r->b, statfs, 0, p, sizeof(p));
}

static int
make_root(struct run *r)
{
	const struct build_entry dots[] = { { ".", 1, DT_DIR, r->root },
		{ "..", 2, DT_DIR, r->root } };
	struct dinode d;

	build_dinode(&r->b, &d, &r->root, S_IFDIR | 0755,
	    r->m->root_jdata ? GFS2_DIF_INHERIT_JDATA : 0);
	return build_entries(&r->b, &d, dots, NITEMS(dots));
}

static int
make_files(struct run *r)
{
	struct build_entry e[MASTER_FILES], root = { 0 };
	struct build_entry *files = calloc(r->m->journals, 3 * sizeof(*files));
	int error = files == NULL ? ENOMEM : make_jindex(r, &e[0], files);

	if (error == 0)
		error = make_per_node(r, &e[1], files);
	free(files);
	if (error == 0)
		error = new_entry(r, &e[2], DT_REG, "inum", -1);
	if (error == 0)
		error = new_entry(r, &e[3], DT_REG, "statfs", -1);
	if (error == 0)
		error = make_rindex(r, &e[4]);
	if (error == 0)
		error = make_quota(r, &e[5]);
	if (error == 0)
		error = new_entry(r, &root, DT_DIR, "", -1);
	r->root = root.num;
	if (error == 0)
		error = make_root(r);
	if (error == 0)
		error = build_dir(&r->b, &r->master, &r->master, true, e,
		    NITEMS(e));
	return error != 0 ? error : write_counters(r, &e[2].num, &e[3].num);
}

static void
set_state(uint8_t *p, uint32_t bsize, uint32_t i, unsigned state)
{
	uint32_t first = (bsize - OD_RGRP_SIZE) * GFS2_NBBY;
	uint32_t each = (bsize - OD_META_SIZE) * GFS2_NBBY;

	if (i < first)
		bm_set(p + OD_RGRP_SIZE, i, state);
	else
		bm_set(p + (size_t)(1 + (i - first) / each) * bsize +
			OD_META_SIZE,
		    (i - first) % each, state);
}

static void
fill_group(const struct run *r, size_t g, uint8_t *p)
{
	const struct rindex *ri = &r->m->groups[g];
	uint64_t skip = g + 1 < r->m->ngroups ? ri[1].addr - ri->addr : 0;
	uint32_t bsize = r->b.bsize;
	struct rgrp_hdr h;

	layout_empty_rgrp(ri, bsize, (uint32_t)skip, p);
	if (r->used[g] == 0 || rgrp_decode(&h, p) != OD_OK)
		return;
	for (uint32_t i = 0; i < r->used[g]; i++)
		set_state(p, bsize, i, GFS2_BLKST_USED);
	for (uint64_t i = 0; i < r->ndinodes; i++) {
		if (r->dinodes[i] - ri->data0 >= ri->data)
			continue;
		set_state(p, bsize, (uint32_t)(r->dinodes[i] - ri->data0),
		    GFS2_BLKST_DINODE);
		h.dinodes++;
	}
	h.free -= r->used[g];
	rgrp_encode(&h, p);
}

/* One request for each group. */
static int
write_groups(const struct run *r, struct env *env)
{
	const struct mkfs *m = r->m;
	struct iobatch batch;
	size_t each = 0;
	uint8_t *buf, *p;
	int error = 0;

	for (size_t g = 0; g < m->ngroups; g++)
		each = MAX(each, (size_t)m->groups[g].length * m->sb.bsize);
	each = (size_t)round_up(each, DEV_ALIGN);
	buf = dev_alloc(each * MIN(m->ngroups, (size_t)IN_FLIGHT));
	if (buf == NULL)
		return ENOMEM;
	for (size_t g = 0; error == 0 && g < m->ngroups;) {
		iobatch_init(&batch);
		for (size_t i = 0; i < IN_FLIGHT && g < m->ngroups; i++, g++) {
			p = buf + i * each;
			fill_group(r, g, p);
			dev_submit(r->b.dev, IO_WRITE,
			    m->groups[g].addr * m->sb.bsize, p,
			    (size_t)m->groups[g].length * m->sb.bsize, &batch);
		}
		error = env_io_wait(env, &batch);
	}
	dev_free(buf);
	return error;
}

int
mkfs_write(struct mkfs *m, struct env *env, struct dev *dev)
{
	/* Four for each journal, the master with its files, and the root. */
	size_t dinodes = (size_t)4 * m->journals + MASTER_FILES + 2;
	struct run r = { .m = m,
		.b = { dev, m->sb.bsize, 0, allocate_blocks, &r },
		.used = calloc(m->ngroups, sizeof(*r.used)),
		.dinodes = calloc(dinodes, sizeof(*r.dinodes)),
		.names = calloc(dinodes, sizeof(*r.names)) };
	int error = ENOMEM;

	ASSERT(m->journals > 0);
	if (dev != NULL)
		r.b.now = (int64_t)(env_wall_ns(env) / 1000000000);
	if (r.used != NULL && r.dinodes != NULL && r.names != NULL)
		error = make_files(&r);
	if (error == 0 && dev != NULL)
		error = write_groups(&r, env);
	m->sb.master = r.master;
	m->sb.root = r.root;
	free(r.names);
	free(r.dinodes);
	free(r.used);
	return error;
}

/*
 * On a striped device a group is one unit longer than a number of stripes, so
 * the headers are spread over all disks.
 */
static uint64_t
align_to_stripes(const struct mkfs *m, uint64_t len)
{
	return m->width == 0 ? len : round_up(len, m->width) + m->unit;
}

/* The smallest group that holds a journal. */
static uint64_t
journal_group(const struct mkfs *m)
{
	uint64_t need = build_journal_blocks(m->sb.bsize, m->journal_bytes);
	struct rindex ri;

	for (uint64_t len = need + 1;; len++) {
		layout_rgrp(&ri, m->sb.bsize, 0, len);
		if (ri.data >= need)
			return align_to_stripes(m, len);
	}
}

int
mkfs_plan(struct mkfs *m)
{
	uint64_t at = OD_SB_OFFSET / m->sb.bsize + 1, jlen = journal_group(m);
	uint64_t stripe = MAX(m->width, (uint64_t)1), space, stripes, n, len;
	uint64_t most = align_to_stripes(m, m->group_bytes / m->sb.bsize);

	if (m->unit != 0)
		at = round_up(at, m->unit);
	if (m->blocks <=
	    at + m->journals * jlen + align_to_stripes(m, GROUP_MIN))
		return ENOSPC;
	while (most > 2048 * MB / m->sb.bsize)
		most -= stripe;
	/* The last block stays unused, as with mkfs.gfs2. */
	space = m->blocks - at - m->journals * jlen - 1;
	/* Each group needs one stripe at least. */
	n = MIN((space + most - 1) / most, space / (stripe + m->unit));
	stripes = (space - n * m->unit) / stripe;
	m->ngroups = (size_t)(m->journals + n);
	m->groups = calloc(m->ngroups, sizeof(*m->groups));
	if (m->groups == NULL)
		return ENOMEM;
	for (size_t g = 0; g < m->ngroups; g++, at += len) {
		len = jlen;
		if (g >= m->journals)
			len = m->unit +
			    stripe *
				(stripes / n + (g - m->journals < stripes % n));
		layout_rgrp(&m->groups[g], m->sb.bsize, at, len);
	}
	return mkfs_write(m, NULL, NULL);
}
