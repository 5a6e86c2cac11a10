/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Compares the quota file with the usage that pass 1 has counted, or writes it
 * anew.  The kernel does not count what root writes, so a difference is no
 * damage.  The maps are indexed by the number of the record plus 1.
 */

#include "check_int.h"

/* A record has three numbers of 8 bytes, so none spans two blocks. */
enum field {
	LIMIT,
	WARN,
	VALUE,
	FIELDS
};

enum {
	SLOT = 16,	/* in a change file: change, flags, id */
	RECORDS_MIN = 3 /* with more than root's two, mounts count */
};

#define RECORDS_MAX ((uint64_t)2 << 32)

struct records {
	struct map field[FIELDS];
};

static void
read_records(struct check *c, uint64_t lblk, uint64_t blkno, const uint8_t *p,
    void *arg)
{
	struct records *r = arg;
	uint64_t off, field;

	for (unsigned i = 0; i < c->vol.bsize; i += 8) {
		off = (lblk << c->vol.bshift) + i;
		field = off % BUILD_QUOTA_SIZE / 8;
		if (field < FIELDS && od_get64(p + i) != 0 &&
		    off / BUILD_QUOTA_SIZE < RECORDS_MAX)
			*check_slot(c, &r->field[field],
			    off / BUILD_QUOTA_SIZE + 1) = od_get64(p + i);
	}
}

static void
read_changes(struct check *c, uint64_t lblk, uint64_t blkno, const uint8_t *p,
    void *arg)
{
	struct records *r = arg;
	struct block b = { 0 };
	bool any = false;

	for (unsigned i = OD_META_SIZE; i + SLOT <= c->vol.bsize; i += SLOT) {
		if (od_get64(p + i) == 0)
			continue;
		*check_slot(c, &r->field[VALUE],
		    2 * (uint64_t)od_get32(p + i + 12) +
			((od_get32(p + i + 8) & GFS2_QCF_USER) != 0 ? 1 : 2)) +=
		    od_get64(p + i);
		any = true;
	}
	if (any && c->recount) {
		meta_encode(b.b, GFS2_METATYPE_QC, 0);
		check_write(c, blkno, &b);
	}
}

static void
fill_records(const struct builder *b, const void *arg, uint64_t lblk,
    uint64_t addr, uint8_t *p)
{
	const struct records *r = arg;
	const uint64_t *value;
	uint64_t off, field;

	for (unsigned i = 0;
	     i < (addr != 0 ? b->bsize : b->bsize - OD_DINODE_SIZE); i += 8) {
		off = lblk * b->bsize + i;
		field = off % BUILD_QUOTA_SIZE / 8;
		value = field < FIELDS ?
		    map_find(&r->field[field], off / BUILD_QUOTA_SIZE + 1) :
		    NULL;
		if (value != NULL)
			od_put64(p + i, *value);
	}
}

static void
write_records(struct check *c, const struct records *r)
{
	struct map blocks = { 0 };
	struct addrs lblks;
	struct dinode old, di;
	uint64_t end;

	if (!check_dinode(c, c->sys.v[SYS_QUOTA].num.addr, &old))
		return;
	build_dinode(&c->builder, &di, &old.num, old.mode,
	    GFS2_DIF_SYSTEM | GFS2_DIF_JDATA);
	di.payload_format = GFS2_FORMAT_QU;
	di.size = (uint64_t)RECORDS_MIN * BUILD_QUOTA_SIZE;
	(void)check_slot(c, &blocks, 1);
	for (const struct map *m = r->field; m < r->field + FIELDS; m++)
		for (size_t i = 0; i < m->size; i++) {
			end = m->slots[i].key * BUILD_QUOTA_SIZE;
			if (end == 0)
				continue;
			di.size = MAX(di.size, end);
			(void)check_slot(c, &blocks,
			    ((end - BUILD_QUOTA_SIZE) >> c->vol.bshift) + 1);
			(void)check_slot(c, &blocks,
			    ((end - 1) >> c->vol.bshift) + 1);
		}
	lblks = check_keys(c, &blocks);
	for (size_t i = 0; i < lblks.n; i++)
		lblks.v[i]--;
	if (c->error == 0)
		(void)check_ok(c,
		    build_tree(&c->builder, &di, lblks.v, lblks.n, fill_records,
			r));
	c->changes++;
	free(lblks.v);
	map_free(&blocks);
}

/* Counts the records of "a" that differ in "b"; missing: only absent ones. */
static size_t
count_differences(const struct map *a, const struct map *b, bool missing)
{
	const uint64_t *other;
	size_t n = 0;

	for (size_t i = 0; i < a->size; i++) {
		const struct map_slot *s = &a->slots[i];

		other = s->key != 0 ? map_find(b, s->key) : NULL;
		n += other == NULL ? s->value != 0 :
				     !missing && *other != s->value;
	}
	return n;
}

void
check_quota(struct check *c)
{
	struct check_result *res = c->run->res;
	struct records r = { 0 };
	size_t wrong;

	/* Only the last round compares. */
	if (!c->recount &&
	    (!c->count_usage || c->recounted ||
		res->findings != c->found_before))
		return;
	(void)check_data(c, c->sys.v[SYS_QUOTA].num.addr, read_records, &r);
	for (size_t i = SYS_QUOTA_CHANGE; i < c->sys.n; i += JOURNAL_FILES)
		(void)check_data(c, c->sys.v[i].num.addr, read_changes, &r);
	wrong = count_differences(&c->usage, &r.field[VALUE], false) +
	    count_differences(&r.field[VALUE], &c->usage, true);
	if (c->recount) {
		check_note(c,
		    "quota: the usage of %zu users and groups "
		    "was wrong; count it anew",
		    wrong);
		map_free(&r.field[VALUE]);
		r.field[VALUE] = c->usage;
		c->usage = (struct map){ 0 };
		write_records(c, &r);
		c->recount = false;
		c->recounted = res->recounted = true;
	} else if (wrong > 0) {
		check_note(c,
		    "quota: the usage of %zu users and "
		    "groups is wrong, which is "
		    "no damage; -y --quota counts it anew",
		    wrong);
	}
	for (size_t i = 0; i < FIELDS; i++)
		map_free(&r.field[i]);
}
