/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Finds the resource groups.  Three witnesses say where a group is: its entry
 * in the rindex, its own header, and rg_skip in the header before.  A sound
 * volume needs only the first; the survey uses all three.
 *
 * layout.1  A header may be of an earlier volume.  It overrules a possible
 *           entry only if the names confirm it; check_chain.c judges those
 *           behind a gap.
 * layout.2  Lost groups get the size of their neighbours.  A header that no
 *           witness has placed goes only on zeroes or bitmaps that no named
 *           inode owns.
 * layout.3  A layout that leaves out a sound inode with a name is wrong.
 */

#include "check_layout.h"

enum {
	GROUPS_MAX = 1 << 22
};

struct survey {
	struct check *c;
	struct reach reach;
	VEC(struct rindex) groups;
	size_t entry;	 /* the next one of the rindex */
	uint64_t end;	 /* of the last group */
	uint64_t hint;	 /* the next group by rg_skip, or 0 */
	uint64_t blocks; /* of data so far */
	bool open;	 /* no header says that the last group is the last */
	bool grown;	 /* the headers lead beyond the rindex and statfs */
};

static uint64_t
device_blocks(const struct check *c)
{
	return dev_size(c->vol.dev) >> c->vol.bshift;
}

/* check.5 */
static void
need_blocks(struct check *c, uint64_t n)
{
	if (n > device_blocks(c))
		check_fail(c, ENXIO,
		    "the device has %" PRIu64 " bytes, but the volume "
		    "needs at least %" PRIu64
		    ": if it was grown on another node, "
		    "rescan the device here",
		    dev_size(c->vol.dev), n << c->vol.bshift);
}

static void
append_group(struct survey *s, const struct rindex *ri)
{
	PUSH(s->c, s->groups, *ri);
	s->end = ri->data0 + ri->data;
	s->blocks += ri->data;
	s->hint = 0;
	s->open = true;
	need_blocks(s->c, s->end);
}

static bool
take_header(struct survey *s, uint64_t addr)
{
	struct rindex ri;
	uint32_t skip;

	if (!check_header(s->c, addr, &ri, &skip))
		return false;
	append_group(s, &ri);
	s->open = skip != 0;
	s->hint = addr + skip >= s->end ? addr + skip : 0;
	return true;
}

static bool
is_bitmap(struct check *c, uint64_t blkno, const uint8_t *p, void *arg)
{
	return (meta_check(p, GFS2_METATYPE_RB) == OD_OK) == *(bool *)arg;
}

static bool
is_dinode(struct check *c, uint64_t blkno, const uint8_t *p, void *arg)
{
	struct dinode di;

	return dinode_decode(&di, p, c->vol.bsize, blkno, c->vol.max_height) ==
	    OD_OK &&
	    di.nlink > 0;
}

void
check_guess(struct check *c, uint64_t blkno)
{
	for (size_t i = 0; i < c->guessed.n; i++)
		if (blkno - c->guessed.v[i].addr < c->guessed.v[i].length)
			check_fail(c, EINVAL,
			    "a resource group is lost, and block %" PRIu64
			    ", where its header should be, "
			    "belongs to a file: " CHECK_NO_LAYOUT,
			    blkno);
}

static uint64_t
last_size(const struct survey *s)
{
	return s->groups.n > 0 ? s->end - s->groups.v[s->groups.n - 1].addr : 0;
}

static bool
is_written(struct check *c, uint64_t blkno, const uint8_t *p, void *arg)
{
	return meta_check(p, GFS2_METATYPE_RB) != OD_OK &&
	    (p[0] != 0 || memcmp(p, p + 1, c->vol.bsize - 1) != 0);
}

/* layout.2.  A place for a header, at most slack blocks from wish; or 0. */
static uint64_t
place_header(struct survey *s, uint64_t wish, uint64_t slack, uint32_t length)
{
	struct check *c = s->c;
	uint64_t at =
	    check_scan(c, wish - slack, 2 * slack, is_bitmap, &(bool){ true });

	if (at != 0 && !check_reaches(&s->reach, at - 1, at + 1))
		return at - 1;
	for (uint64_t i = 0; i < 2 * slack; i++) {
		at = i < slack ? wish - i : wish + i - slack + 1;
		if (!check_reaches(&s->reach, at, at + length) &&
		    check_scan(c, at, length, is_written, NULL) == 0)
			return at;
	}
	return 0;
}

/*
 * The end of a lost group.  mkfs begins with groups that just hold a journal,
 * so the groups of the usual size are counted from the end of the gap.
 */
static uint64_t
guess_end(struct survey *s, uint64_t from, uint64_t to, uint64_t usual)
{
	struct check *c = s->c;
	uint64_t padding = CHECK_PADDING >> c->vol.bshift, at;
	struct rindex ri;
	struct dinode di;

	layout_rgrp(&ri, c->vol.bsize, 0, usual);
	at = check_scan(c, from, MIN(padding / 4, to - from), is_dinode, NULL);
	if (check_dinode(c, at, &di) && (di.flags & GFS2_DIF_SYSTEM) != 0 &&
	    di.blocks > padding && di.blocks < to - at &&
	    to - at - di.blocks > padding &&
	    (at = place_header(s, at + (di.blocks + 3) / GFS2_NBBY * GFS2_NBBY,
		 GFS2_NBBY, 1)) != 0)
		return at;
	for (uint64_t n = (to - MIN(to, from + padding)) / usual; n > 0; n--) {
		at = place_header(s, to - n * usual,
		    MIN((n + 1) * GFS2_NBBY, padding / 4), ri.length);
		if (at != 0)
			return at;
		if (to - (n - 1) * usual - from > CHECK_GROUP_MAX >>
		    c->vol.bshift)
			return to - n * usual;
	}
	return to;
}

/* Makes up one group.  Surviving bitmaps show where its data began. */
static void
guess_group(struct survey *s, uint64_t from, uint64_t to)
{
	struct check *c = s->c;
	uint64_t first, end = 0;
	struct rindex ri;

	layout_rgrp(&ri, c->vol.bsize, from, to - from);
	first = check_scan(c, MAX(s->end, from - GFS2_NBBY) + 1,
	    MIN(ri.length + 2 * (uint64_t)GFS2_NBBY, to - from - 1), is_bitmap,
	    &(bool){ true });
	if (first != 0)
		end = check_scan(c, first, MIN(ri.length + 1u, to - first),
		    is_bitmap, &(bool){ false });
	/* After growing, rg_skip may be wrong by a few blocks. */
	if (first != 0 && first <= from + GFS2_NBBY && end != ri.data0 &&
	    s->groups.n > 0)
		layout_rgrp(&ri, c->vol.bsize, first - 1, to - first + 1);
	if (end == ri.data0 + 1) {
		ri.length++;
		ri.data0++;
		ri.bitbytes = (uint32_t)(to - ri.data0) / GFS2_NBBY;
		ri.data = ri.bitbytes * GFS2_NBBY;
	}
	PUSH(c, c->guessed, ri);
	check_guess(c, check_scan(c, ri.addr, ri.length, is_dinode, NULL));
	append_group(s, &ri);
}

/* Fills a gap with groups; next is the size of the group behind it, or 0. */
static void
guess_groups(struct survey *s, uint64_t from, uint64_t to, uint64_t next)
{
	struct check *c = s->c;
	uint64_t usual = MAX(next, last_size(s)), end;

	usual = MAX(usual, CHECK_PADDING >> c->vol.bshift);
	for (; to - from > 2 * (uint64_t)GFS2_NBBY && c->error == 0;
	     from = end) {
		end = guess_end(s, from, to, usual);
		guess_group(s, from, end);
	}
	s->end = to;
	s->hint = 0;
}

/*
 * Neither the rindex nor rg_skip leads to a header.  False: no group is left.
 */
static bool
search_next_group(struct survey *s, const struct rindex *entry, uint64_t total)
{
	struct check *c = s->c;
	uint64_t padding = CHECK_PADDING >> c->vol.bshift, next;
	uint64_t from = s->hint != 0 ? s->hint : s->end;
	uint64_t to = entry != NULL ? entry->addr : device_blocks(c);
	uint64_t left = total - s->blocks, end = to;
	bool last =
	    entry == NULL && s->hint == 0 && (!s->open || c->rindex_whole);
	struct rindex ri = { 0 };
	uint32_t skip = 0;

	need_blocks(c, s->hint != 0 ? MAX(to, from + 1) : to);
	if (c->error != 0 || from >= to)
		return false;
	if (entry == NULL && total > s->blocks && left < to - from)
		end =
		    MIN(to, from + left + left / c->vol.bsize / 3 + GFS2_NBBY);
	/* Growing may leave rg_skip 0 in the group that was the last. */
	next = check_choose(&s->reach,
	    &(struct gap){ from, last_size(s), s->end,
		MIN(to,
		    s->end +
			(last ? padding : CHECK_SEARCH_MAX >> c->vol.bshift)),
		end });
	if (next == 0 && last)
		return false;
	to = next != 0 ? next : end;
	if (!check_header(c, next, &ri, &skip) && entry != NULL)
		ri = *entry;
	if (to > from && to - from >= (s->hint != 0 ? padding / 4 : padding))
		guess_groups(s, from, to,
		    skip != 0 ? skip : ri.length + ri.data);
	s->end = to;
	return next != 0 ? take_header(s, next) : entry != NULL;
}

/* layout.1 */
static void
take_entry(struct survey *s, const struct rindex *e)
{
	bool possible = e->data0 == e->addr + e->length;
	struct rindex ri;
	uint32_t skip;

	s->entry++;
	if (possible && check_header(s->c, e->addr, &ri, &skip) &&
	    (ri.data0 != e->data0 || ri.data != e->data)) {
		if (check_score(&s->reach, &ri) <= 0) {
			append_group(s, e);
			return;
		}
		s->entry = s->c->rindex.n;
		s->grown = true;
	}
	if (!take_header(s, e->addr) && !take_header(s, s->hint) && possible)
		append_group(s, e);
}

/* Has growing put a group behind this end of a volume? */
static bool
has_successor(struct check *c, uint64_t end)
{
	struct rindex ri;
	uint32_t skip;

	if (device_blocks(c) - MIN(end, device_blocks(c)) < CHECK_PADDING >>
	    c->vol.bshift)
		return false;
	for (uint64_t at = end; at < end + GFS2_NBBY; at++)
		if (check_header(c, at, &ri, &skip))
			return true;
	return false;
}

static bool
next_group(struct survey *s)
{
	struct check *c = s->c;
	uint64_t total = (uint64_t)MAX(c->statfs.total, 0);
	const struct rindex *e;

	while (s->entry < c->rindex.n && c->rindex.v[s->entry].addr < s->end)
		s->entry++;
	e = s->entry < c->rindex.n ? &c->rindex.v[s->entry] : NULL;
	/* An unfinished growth leaves headers behind the end, but no file. */
	if (e == NULL && s->groups.n > 0 && !s->grown &&
	    (c->rindex_whole ? s->blocks >= total : s->blocks == total)) {
		s->grown = has_successor(c, s->end) &&
		    check_reaches(&s->reach, s->end, UINT64_MAX);
		if (!s->grown)
			return false;
	}
	if (e != NULL &&
	    (c->rindex_whole || e->addr <= s->hint ||
		e->addr - s->end < CHECK_PADDING >> c->vol.bshift)) {
		take_entry(s, e);
		return true;
	}
	return take_header(s, s->hint) || search_next_group(s, e, total);
}

static void
set_groups(struct check *c, const struct rindex *groups, size_t n)
{
	free(c->vol.groups);
	free(c->tally);
	c->vol.groups = calloc(n + 1, sizeof(*groups));
	c->tally = calloc(n + 1, sizeof(*c->tally));
	c->vol.ngroups = c->loaded = 0;
	if (c->vol.groups == NULL || c->tally == NULL) {
		(void)check_ok(c, ENOMEM);
	} else if (n == 0) {
		check_fail(c, EINVAL,
		    "not a GFS2 volume: it has no resource group");
	} else if (c->error == 0) {
		memcpy(c->vol.groups, groups, n * sizeof(*groups));
		c->vol.ngroups = (uint32_t)n;
	}
}

/* layout.3 */
static void
verify_layout(struct check *c, const struct reach *r)
{
	for (size_t i = 0; i < r->inodes.n; i++)
		if (!walk_in_volume(&c->vol, r->inodes.v[i]))
			check_fail(c, EINVAL,
			    "the resource groups that were found leave out the "
			    "sound inode %" PRIu64 ": " CHECK_NO_LAYOUT,
			    r->inodes.v[i]);
}

/* Sets the groups; returns true if they are those of the rindex. */
static bool
survey_groups(struct check *c, bool final)
{
	struct survey s = { .c = c,
		.reach = { .c = c },
		.open = true,
		.end = (OD_SB_OFFSET >> c->vol.bshift) + 1 };
	bool same;

	c->guessed.n = 0;
	c->vol.ngroups = 0;
	while (c->error == 0 && s.groups.n < GROUPS_MAX && next_group(&s))
		continue;
	same = c->rindex_whole && s.groups.n == c->rindex.n;
	for (size_t i = 0; same && i < s.groups.n; i++)
		same = s.groups.v[i].addr == c->rindex.v[i].addr &&
		    s.groups.v[i].data0 == c->rindex.v[i].data0 &&
		    s.groups.v[i].data == c->rindex.v[i].data;
	/* Groups that add up to the total of statfs need no further proof. */
	if (final && !same && s.blocks != (uint64_t)c->statfs.total)
		check_reach(&s.reach);
	set_groups(c, same ? c->rindex.v : s.groups.v, s.groups.n);
	if (final && !same)
		verify_layout(c, &s.reach);
	check_reach_free(&s.reach);
	free(s.groups.v);
	return same;
}

void
check_survey(struct check *c)
{
	if (!survey_groups(c, true) && c->rindex_whole)
		check_unsound(c, &c->sys.v[SYS_RINDEX],
		    "it contradicts the resource groups");
	c->surveyed = true;
}

struct bytes {
	uint8_t *p;
	size_t len;
};

static void
copy_block(struct check *c, uint64_t lblk, uint64_t blkno, const uint8_t *p,
    void *arg)
{
	struct bytes *to = arg;
	uint64_t off = lblk << c->vol.bshift;

	if (off < to->len)
		memcpy(to->p + off, p, MIN(to->len - off, c->vol.bsize));
}

/* Keeps the entries that are possible and ascending. */
static void
load_rindex(struct check *c, uint64_t addr, uint64_t size)
{
	uint64_t end = (OD_SB_OFFSET >> c->vol.bshift) + 1;
	struct bytes file = { NULL,
		MIN(size,
		    MIN(device_blocks(c) / GFS2_NBBY, (uint64_t)GROUPS_MAX) *
			OD_RINDEX_SIZE) };
	struct rindex ri;

	file.p = calloc(file.len + 1, 1);
	if (!check_ok(c, file.p == NULL ? ENOMEM : 0)) {
		free(file.p);
		return;
	}
	(void)check_data(c, addr, copy_block, &file);
	for (size_t off = 0; off < file.len; off += OD_RINDEX_SIZE)
		if (rindex_decode(&ri, file.p + off, file.len - off,
			c->vol.bsize) == OD_OK &&
		    ri.addr >= end) {
			PUSH(c, c->rindex, ri);
			end = ri.data0 + ri.data;
		}
	free(file.p);
	c->rindex_whole =
	    c->rindex.n > 0 && c->rindex.n * OD_RINDEX_SIZE == size;
}

static void
forget_rindex(struct check *c)
{
	c->rindex.n = 0;
	c->rindex_whole = false;
}

void
check_survey_early(struct check *c)
{
	struct dinode di;

	if (check_lookup(c, c->sb.master.addr, "rindex", &di))
		load_rindex(c, di.num.addr, di.size);
	(void)survey_groups(c, false);
	forget_rindex(c);
}

bool
check_rindex_fits(struct check *c, const struct dinode *di)
{
	const struct rindex *e, *g;
	bool fits = true;
	uint32_t index;

	load_rindex(c, di->num.addr, di->size);
	for (size_t i = 0; i < c->rindex.n; i++) {
		e = &c->rindex.v[i];
		index = walk_group_of(&c->vol, e->data0);
		if (index == WALK_NO_GROUP || c->tally[index].lost)
			continue;
		g = &c->vol.groups[index];
		fits &= g->addr == e->addr && g->data == e->data;
	}
	forget_rindex(c);
	return fits;
}

void
check_rindex(struct check *c)
{
	struct sysfile *f = &c->sys.v[SYS_RINDEX];
	const struct rindex *last;
	int64_t blocks = 0;

	if (c->error != 0)
		return;
	c->vol.ngroups = 0;
	c->surveyed = false;
	c->guessed.n = 0;
	if (f->num.addr != 0)
		load_rindex(c, f->num.addr, f->size);
	if (!c->rindex_whole)
		check_unsound(c, f, "it has impossible entries");
	for (size_t i = 0; i < c->rindex.n; i++)
		blocks += c->rindex.v[i].data;
	last = c->rindex_whole ? &c->rindex.v[c->rindex.n - 1] : NULL;
	if (last == NULL || blocks < c->statfs.total ||
	    last->data0 + last->data > device_blocks(c) ||
	    has_successor(c, last->data0 + last->data))
		check_survey(c);
	else
		set_groups(c, c->rindex.v, c->rindex.n);
}
