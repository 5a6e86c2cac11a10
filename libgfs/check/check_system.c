/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Finds the system files, replays the journals, and makes what is missing.  A
 * file is found by its name or, if a directory is damaged, by its contents.
 * Only the state after all replays is judged.
 */

#include "libgfs/inode/bmap.h"
#include "libgfs/inode/statfs.h"
#include "libgfs/journal/journal_file.h"
#include "check_int.h"

#define MB	    ((uint64_t)1 << 20)
#define JOURNAL_MIN (8 * MB)
#define CHANGES_MAX (64 * MB)

enum {
	BEHIND_RINDEX = 4,   /* blocks: the quota file and the root */
	JOURNALS_MAX = 1024, /* as in jindex.c */
	ORPHANS_AT = OD_DINODE_SIZE + OD_STATFS_SIZE /* see statfs.c */
};

static const struct {
	const char *name;
	enum role dir;
	uint32_t size;	    /* if it is fixed */
	uint32_t format;    /* the payload format that identifies the file */
	const char *member; /* the entry that identifies the directory */
} roles[SYS_ROLES] = {
	[SYS_MASTER] = { "master directory", .member = "jindex" },
	[SYS_JINDEX] = { "jindex", .member = "journal0" },
	[SYS_PER_NODE] = { "per_node", .member = "statfs_change0" },
	[SYS_RINDEX] = { "rindex", .format = GFS2_FORMAT_RI },
	[SYS_STATFS] = { "statfs", .size = OD_STATFS_SIZE },
	[SYS_INUM] = { "inum", .size = BUILD_INUM_SIZE },
	[SYS_QUOTA] = { "quota", .format = GFS2_FORMAT_QU },
	[SYS_JOURNAL] = { "journal", .dir = SYS_JINDEX },
	[SYS_INUM_RANGE] = { "inum_range", SYS_PER_NODE,
	    .size = OD_INUM_RANGE_SIZE },
	[SYS_STATFS_CHANGE] = { "statfs_change", SYS_PER_NODE,
	    .size = OD_STATFS_SIZE },
	[SYS_QUOTA_CHANGE] = { "quota_change", .dir = SYS_PER_NODE },
};

struct finder {
	struct check *c;
	bool searched;
	struct addrs found; /* system dinodes, ascending */
	size_t listed;	    /* the later ones are from lost bitmaps */
	struct map used;
};

static bool
is_system(struct check *c, uint64_t addr, const uint8_t *p, void *arg)
{
	struct finder *f = arg;
	struct dinode di;

	if (dinode_decode(&di, p, c->vol.bsize, addr, c->vol.max_height) ==
		OD_OK &&
	    (di.flags & GFS2_DIF_SYSTEM) != 0 && di.nlink > 0)
		PUSH(c, f->found, addr);
	return false;
}

static void
note_system(struct walk *w, uint64_t addr, const uint8_t *p, unsigned state)
{
	(void)is_system(w->arg, addr, p, sweep_arg(w));
}

static void
note_lost(struct check *c, uint32_t index, const struct walk_group *g)
{
	c->tally[index].lost = g->lost_to > 0;
}

/*
 * A header or a rindex of another layout shows that the lost bitmaps cover an
 * earlier volume.  Then only those files are ours that mkfs has put around a
 * rindex which fits.
 */
static void
drop_remains(struct finder *f)
{
	struct check *c = f->c;
	struct dinode di;

	for (size_t i = f->listed; i < f->found.n; i++) {
		if ((!check_lookup(c, f->found.v[i], "rindex", &di) &&
			!check_dinode(c, f->found.v[i], &di)) ||
		    di.payload_format != GFS2_FORMAT_RI)
			continue;
		if (!check_rindex_fits(c, &di))
			c->remains = true;
		else if (c->ours_end == 0)
			c->ours_end = di.num.addr + di.blocks + BEHIND_RINDEX;
	}
	while (
	    f->found.n > f->listed && f->found.v[f->found.n - 1] >= c->ours_end)
		f->found.n--;
}

static void
search_system_files(struct finder *f)
{
	static const struct sweep_ops ops = { note_lost, note_system,
		.walk = { 0 } };
	struct check *c = f->c;
	const struct walk_group *g;

	if (f->searched)
		return;
	f->searched = true;
	check_survey_early(c);
	check_sweep(c, &ops, f);
	SORT(f->found, check_by_addr);
	f->listed = f->found.n;
	for (uint32_t i = 0; i < c->vol.ngroups; i++)
		if (c->tally[i].lost && (g = check_group(c, i)) != NULL)
			(void)check_scan(c, g->ri.data0 + g->lost_from,
			    g->lost_to - g->lost_from, is_system, f);
	drop_remains(f);
	/* These groups are only a guess, made without the rindex. */
	c->vol.ngroups = 0;
}

static bool
has_role(struct finder *f, enum role role, const struct dinode *di)
{
	struct check *c = f->c;
	struct dinode other;

	if (role == SYS_MASTER)
		return S_ISDIR(di->mode) &&
		    check_walk(c, di->num.addr, NULL, NULL).parent.addr ==
		    di->num.addr;
	if (roles[role].member != NULL)
		return check_lookup(c, di->num.addr, roles[role].member,
		    &other);
	if (role != SYS_JOURNAL)
		return S_ISREG(di->mode) &&
		    di->payload_format == roles[role].format;
	return S_ISREG(di->mode) && di->size >= JOURNAL_MIN &&
	    (di->flags & GFS2_DIF_JDATA) == 0 &&
	    !(check_lookup(c, c->sys.v[SYS_MASTER].num.addr, "new_inode",
		  &other) &&
		other.num.addr == di->num.addr);
}

static bool
assign_dinode(struct finder *f, struct sysfile *s, const struct dinode *di)
{
	if ((s->role <= SYS_PER_NODE ? !S_ISDIR(di->mode) :
				       !S_ISREG(di->mode)) ||
	    (di->num.addr == f->c->sb.root.addr &&
		(di->flags & GFS2_DIF_SYSTEM) == 0) ||
	    (*check_slot(f->c, &f->used, di->num.addr))++ > 0)
		return false;
	s->num = di->num;
	s->size = di->size;
	return true;
}

/* A journal in a lost bitmap may be older than the volume: never replay it. */
static bool
find_by_role(struct finder *f, struct sysfile *s)
{
	struct dinode di;

	search_system_files(f);
	for (size_t i = 0;
	     i < (s->role == SYS_JOURNAL ? f->listed : f->found.n); i++)
		if (check_dinode(f->c, f->found.v[i], &di) &&
		    has_role(f, s->role, &di) && assign_dinode(f, s, &di))
			return true;
	return false;
}

static void
find_by_name(struct finder *f, enum role role, size_t jid)
{
	struct check *c = f->c;
	struct sysfile s = { .role = role };
	struct dinode di, member;

	if (role < SYS_JOURNAL)
		strlcpy(s.name, roles[role].name, sizeof(s.name));
	else
		(void)snprintf(s.name, sizeof(s.name), "%s%zu",
		    roles[role].name, jid);
	/* The kernel needs neither the master directory's flag nor its "..". */
	if (role == SYS_MASTER)
		s.named = check_dinode(c, c->sb.master.addr, &di) &&
		    ((check_lookup(c, di.num.addr, roles[role].member,
			  &member) &&
			 (member.flags & GFS2_DIF_SYSTEM) != 0) ||
			((di.flags & GFS2_DIF_SYSTEM) != 0 &&
			    has_role(f, role, &di)));
	else
		s.named = check_lookup(c, c->sys.v[roles[role].dir].num.addr,
		    s.name, &di);
	s.named = s.named && assign_dinode(f, &s, &di);
	if (!s.named && (roles[role].member != NULL || roles[role].format != 0))
		(void)find_by_role(f, &s);
	PUSH(c, c->sys, s);
}

struct highest {
	const char *stem;
	size_t count;
};

static void
note_number(struct walk *w, uint64_t in, const struct dent *d)
{
	struct highest *h = w->arg;
	size_t stem = strlen(h->stem);
	char digits[8] = "";
	const char *bad;
	long long n;

	if (d->h.name_len <= stem || d->h.name_len - stem >= sizeof(digits) ||
	    memcmp(d->name, h->stem, stem) != 0)
		return;
	memcpy(digits, d->name + stem, d->h.name_len - stem);
	n = strtonum(digits, 0, JOURNALS_MAX - 1, &bad);
	if (bad == NULL)
		h->count = MAX(h->count, (size_t)n + 1);
}

/* The files of a journal that was never finished may be in per_node. */
static void
find_journals(struct finder *f)
{
	static const struct walk_ops ops = { .entry = note_number };
	struct check *c = f->c;
	struct highest h = { roles[SYS_JOURNAL].name, 0 };
	struct sysfile extra = { .role = SYS_JOURNAL }, *s;
	bool unsure =
	    (check_walk(c, c->sys.v[SYS_JINDEX].num.addr, &ops, &h).damaged &
		(DAMAGED_TREE | 1 << WALK_BAD_DINODE)) != 0;
	size_t jid;

	h.stem = roles[SYS_QUOTA_CHANGE].name;
	if (unsure || h.count == 0)
		(void)check_walk(c, c->sys.v[SYS_PER_NODE].num.addr, &ops, &h);
	for (jid = 0; jid < MAX(h.count, 1u); jid++)
		for (enum role r = SYS_JOURNAL; r < SYS_ROLES; r++)
			find_by_name(f, r, jid);
	for (size_t i = SYS_JOURNAL; i < c->sys.n; i += JOURNAL_FILES)
		if (!c->sys.v[i].named)
			(void)find_by_role(f, &c->sys.v[i]);
	for (; unsure && jid < JOURNALS_MAX && find_by_role(f, &extra); jid++) {
		for (enum role r = SYS_JOURNAL; r < SYS_ROLES; r++)
			find_by_name(f, r, jid);
		s = &c->sys.v[c->sys.n - JOURNAL_FILES];
		s->num = extra.num;
		s->size = extra.size;
	}
}

static void
find_system_files(struct check *c)
{
	struct finder f = { .c = c };

	c->sys.n = 0;
	for (enum role r = SYS_MASTER; r < SYS_JOURNAL && c->error == 0; r++)
		find_by_name(&f, r, 0);
	if (c->error == 0)
		find_journals(&f);
	free(f.found.v);
	map_free(&f.used);
}

/* No mount writes this file. */
int64_t
check_mkfs_time(struct check *c)
{
	struct dinode di;

	return check_dinode(c, c->sys.v[SYS_INUM].num.addr, &di) ? di.mtime : 0;
}

struct journal_map {
	struct check *c;
	VEC(struct extent) extents;
	uint64_t blocks; /* before the first hole */
	bool hole;
	bool longer;	 /* a log header lies past the end of the file */
	uint64_t origin; /* of is_log_header(): block number minus position */
};

static bool
is_log_header(struct check *c, uint64_t blkno, const uint8_t *p, void *arg)
{
	const struct journal_map *m = arg;
	struct log_header h;

	return lh_decode(&h, p, c->vol.bsize, (uint32_t)(blkno - m->origin)) ==
	    OD_OK;
}

static void
add_extent(struct walk *w, struct walk_ref *ref)
{
	struct journal_map *m = w->arg;
	uint64_t from = MAX(ref->lblk, w->di.size >> w->vol->bshift);
	struct extent *v = m->extents.v;
	size_t n = m->extents.n;

	if (ref->kind != WALK_DATA)
		return;
	m->origin = ref->blkno - ref->lblk;
	if (!m->longer && from < ref->lblk + ref->len)
		m->longer =
		    check_scan(m->c, m->origin + from,
			ref->lblk + ref->len - from, is_log_header, m) != 0;
	m->hole |= ref->lblk != m->blocks;
	if (m->hole)
		return;
	m->blocks += ref->len;
	if (n > 0 && v[n - 1].blkno + v[n - 1].len == ref->blkno)
		v[n - 1].len += ref->len;
	else
		PUSH(m->c, m->extents,
		    (struct extent){ ref->blkno, ref->len, false });
}

static int
read_journal(const struct journal_map *m, struct journal_file *f, bool replay)
{
	f->extents = m->extents.v;
	f->nextents = m->extents.n;
	return journal_file_read(f, replay);
}

/*
 * Maps a journal; returns false if its length is unknown.  The tree outranks
 * the size only if the count of blocks confirms it: a lost last pointer leaves
 * no hole.  Blocks past a possible size belong to the log only if one is a
 * header, or if the active log wraps and so leads through them.
 */
static bool
map_journal(struct journal_map *m, struct journal_file *f)
{
	static const struct walk_ops ops = { .blocks = add_extent };
	struct walk w = check_walk(m->c, f->inode, &ops, m);
	uint64_t blocks = w.di.size >> f->bshift;
	bool whole = !m->hole && w.blocks == w.di.blocks;
	int error;

	if (w.damaged != 0 && check_repair_height(m->c, f->inode, w.damaged)) {
		free(m->extents.v);
		*m = (struct journal_map){ .c = m->c };
		return map_journal(m, f);
	}
	if ((w.damaged & DAMAGED_TREE) != 0 || m->c->error != 0)
		return false;
	if (m->longer || blocks > m->blocks || w.di.size < JOURNAL_MIN ||
	    blocks << f->bshift != w.di.size)
		return whole;
	if (whole && blocks < m->blocks) {
		error = read_journal(m, f, false);
		if (error != EUCLEAN && check_ok(m->c, error) &&
		    (f->head.flags & GFS2_LOG_HEAD_UNMOUNT) == 0 &&
		    f->head.tail > f->head.blkno)
			return true;
	}
	for (; m->blocks > blocks; m->blocks--)
		if (--m->extents.v[m->extents.n - 1].len == 0)
			m->extents.n--;
	return true;
}

static void
correct_size(struct check *c, struct sysfile *s, uint64_t size)
{
	struct dinode di;

	if (!check_dinode(c, s->num.addr, &di) || di.size == size)
		return;
	check_found(c, 0,
	    "%s: its size is %" PRIu64 " bytes, but its blocks hold %" PRIu64
	    "; correct it",
	    s->name, di.size, size);
	s->size = di.size = size;
	check_put_dinode(c, &di);
}

/* The block behind the head shows a later mount, so undo.c must get it. */
static void
touch_next(struct check *c, const struct journal_map *m, uint64_t lblk)
{
	const struct extent *e = m->extents.v;
	struct block b;

	for (lblk %= m->blocks; lblk >= e->len; e++)
		lblk -= e->len;
	check_read(c, e->blkno + lblk, &b);
	check_write(c, e->blkno + lblk, &b);
}

/* R14 of recovery.c */
static bool
report_unwritable(struct check *c, const struct sysfile *s,
    const struct journal_map *m)
{
	const struct unwritable *u = c->run->opts->unwritable;
	uint64_t before = c->run->res->findings;

	for (unsigned i = 0; u != NULL && i < u->n; i++)
		for (size_t k = 0; k < m->extents.n; k++)
			if (u->blocks[i] - m->extents.v[k].blkno <
			    m->extents.v[k].len)
				check_found(c, 0,
				    "%s: block %" PRIu64 " of the disk is "
				    "unwritable; make a new journal, and keep "
				    "the old one as a file that holds the block",
				    s->name, u->blocks[i]);
	return c->run->res->findings > before;
}

static unsigned
replay_system_journal(struct check *c, struct sysfile *s, unsigned jid)
{
	struct journal_map m = { .c = c };
	struct journal_file f = { c->vol.env, c->vol.dev, c->vol.bshift, jid,
		.inode = s->num.addr, .interrupted = c->interrupted,
		.wary = c->run->wary, .skip_spent = c->run->skip_spent,
		.made = check_mkfs_time(c), .garbled = check_note_garbled,
		.lost = check_note_lost, .may_guess = check_may_guess,
		.drop_leftover = check_drop_leftover, .arg = c };
	bool dirty;
	int error = EUCLEAN;

	if (map_journal(&m, &f) &&
	    (c->found_before > 0 ||
		map_find(&c->run->distrusted, s->num.addr) == NULL) &&
	    c->error == 0) {
		f.unwritable = report_unwritable(c, s, &m);
		error = read_journal(&m, &f, true);
	}
	if (error != EUCLEAN && check_ok(c, error)) {
		correct_size(c, s, m.blocks << c->vol.bshift);
		/* The replay also puts a clean header behind a frozen one. */
		dirty = (f.head.flags & GFS2_LOG_HEAD_UNMOUNT) == 0 ||
		    (f.head.flags & GFS2_LOG_HEAD_FLUSH_FREEZE) != 0;
		c->run->res->replayed += dirty;
		c->run->doubtful |= f.doubtful;
		c->run->spent |= f.spent;
		c->run->written = MAX(c->run->written, f.written);
		c->run->latest = MAX(c->run->latest, f.latest);
		if (dirty)
			check_note(c,
			    "%s: its node has not unmounted; replay it%s",
			    s->name,
			    f.doubtful ?
				", which undoes later changes of files unless a clock was wrong" :
				"");
		if (f.bad.addr != 0)
			check_found(c, 0,
			    "%s: block %" PRIu64
			    " of the disk, %s, is unreadable "
			    "or blank; save the rest, and mark the journal clean",
			    s->name, f.bad.addr, f.bad.role);
		c->run->res->lost_journal |= f.bad.addr != 0;
		if (!f.unwritable)
			touch_next(c, &m,
			    (uint64_t)f.head.blkno + 1 + f.closed);
	}
	if (c->run->trial && f.fault == JOURNAL_FAULT_SUSPECT)
		error = 0;
	free(m.extents.v);
	if (f.unwritable && error == 0)
		return JOURNAL_UNWRITABLE;
	return error != 0   ? JOURNAL_UNSOUND + (unsigned)f.fault :
	    m.extents.n > 1 ? JOURNAL_SCATTERED :
	    f.disordered    ? JOURNAL_DISORDERED :
			      JOURNAL_CONTIGUOUS;
}

void
check_unsound(struct check *c, struct sysfile *s, const char *damage)
{
	if (s->damage != NULL)
		return;
	s->damage = damage;
	check_found(c, 0, "%s: %s; make it anew%s", s->name, damage,
	    s->role == SYS_JOURNAL ? ", without the changes that it may hold" :
		s->role == SYS_QUOTA ? ", without its limits" :
				       "");
	c->run->res->lost_journal |= s->role == SYS_JOURNAL;
	c->run->res->losses += s->role == SYS_QUOTA;
}

static void
report_journal(struct check *c, struct sysfile *s, uint64_t state)
{
	static const char *const faults[] = {
		[JOURNAL_FAULT_DAMAGED] = "it cannot be replayed",
		[JOURNAL_FAULT_RIVALS] =
		    "it has two heads, one by number and one by time",
		[JOURNAL_FAULT_STALE] = "the volume is newer than its log, "
					"so the end of the log is lost",
		[JOURNAL_FAULT_SUSPECT] =
		    "files have changed after its last "
		    "header, so the end of the log is lost (if instead a clock "
		    "was wrong, mount the volume to replay the log)",
	};
	struct dinode di;

	/* check_anchor() frees only system files; this one gets a new name. */
	if (state == JOURNAL_UNWRITABLE && check_dinode(c, s->num.addr, &di)) {
		di.flags = GFS2_DIF_IMMUTABLE;
		check_put_dinode(c, &di);
		s->damage = "it is unwritable";
		return;
	}
	if (state >= JOURNAL_UNSOUND) {
		check_unsound(c, s, faults[state - JOURNAL_UNSOUND]);
		return;
	}
	s->damage = "its headers are out of order";
	check_found(c, 0, "%s: %s; make it anew", s->name, s->damage);
}

/* A replay may change the directories, and add a journal. */
static void
replay_journals(struct check *c, bool guessing)
{
	struct sysfile *s;
	uint64_t state;
	unsigned before;

	do {
		before = c->run->res->replayed;
		find_system_files(c);
		for (size_t i = SYS_JOURNAL; i < c->sys.n; i += JOURNAL_FILES) {
			s = &c->sys.v[i];
			if (s->num.addr == 0 ||
			    map_find(&c->journals, s->num.addr) != NULL ||
			    (!guessing &&
				map_find(&c->run->guessing, s->num.addr) !=
				    NULL))
				continue;
			state = replay_system_journal(c, s,
			    (unsigned)(i - SYS_JOURNAL) / JOURNAL_FILES);
			*check_slot(c, &c->journals, s->num.addr) = state;
			if (guessing || !c->guessed_image)
				continue;
			(void)check_slot(c, &c->run->guessing, s->num.addr);
			check_fail(c, ERESTART, "a log has become unreadable");
			return;
		}
	} while (c->run->res->replayed != before && c->error == 0);
}

void
check_journals(struct check *c)
{
	struct sysfile *s;
	uint64_t state;

	replay_journals(c, c->found_before > 0);
	/* salvage.10 */
	if (c->found_before == 0 && c->run->guessing.used > 0 &&
	    c->error == 0) {
		check_protect_replayed(c);
		replay_journals(c, true);
	}
	for (size_t i = 0; i < c->sys.n && c->error == 0; i++) {
		s = &c->sys.v[i];
		if (s->num.addr == 0)
			check_unsound(c, s, "it is missing or destroyed");
		else if (s->role == SYS_JOURNAL &&
		    (state = *check_slot(c, &c->journals, s->num.addr)) >=
			JOURNAL_DISORDERED)
			report_journal(c, s, state);
		else if (!s->named && s->role == SYS_MASTER)
			check_found(c, 0,
			    "superblock: it does not lead to the master "
			    "directory; use inode %" PRIu64,
			    s->num.addr);
		else if (!s->named)
			check_found(c, 0,
			    "%s: no name leads to it; link inode %" PRIu64,
			    s->name, s->num.addr);
	}
}

static void
add_statfs(struct check *c, uint64_t lblk, uint64_t blkno, const uint8_t *p,
    void *arg)
{
	struct statfs_change *sum = arg;

	/* Damaged numbers may overflow. */
	sum->total = (int64_t)((uint64_t)sum->total + od_get64(p));
	sum->free = (int64_t)((uint64_t)sum->free + od_get64(p + 8));
	sum->dinodes = (int64_t)((uint64_t)sum->dinodes + od_get64(p + 16));
}

static void
count_changes(struct check *c, uint64_t lblk, uint64_t blkno, const uint8_t *p,
    void *arg)
{
	*(uint64_t *)arg +=
	    blkno != 0 && meta_check(p, GFS2_METATYPE_QC) == OD_OK;
}

static bool
is_sound(struct check *c, const struct sysfile *s)
{
	struct dinode di;
	uint64_t n = 0;

	if (roles[s->role].size != 0)
		return check_dinode(c, s->num.addr, &di) && di.height == 0 &&
		    di.size == roles[s->role].size;
	return s->role != SYS_QUOTA_CHANGE ||
	    (s->size > 0 && s->size <= CHANGES_MAX &&
		(check_data(c, s->num.addr, count_changes, &n) &
		    DAMAGED_TREE) == 0 &&
		n << c->vol.bshift == s->size);
}

void
check_system_files(struct check *c)
{
	struct sysfile *s;

	for (s = c->sys.v; s < c->sys.v + c->sys.n; s++) {
		if (s->damage == NULL && !is_sound(c, s))
			check_unsound(c, s,
			    "its size or its contents are impossible");
		if (s->damage == NULL && s->role == SYS_STATFS)
			(void)check_data(c, s->num.addr, add_statfs,
			    &c->settled);
		if (s->damage == NULL &&
		    (s->role == SYS_STATFS || s->role == SYS_STATFS_CHANGE))
			(void)check_data(c, s->num.addr, add_statfs,
			    &c->statfs);
	}
	if (c->sys.v[SYS_STATFS].damage != NULL)
		c->statfs = (struct statfs_change){ 0 };
	else if (c->run->expected < 0)
		c->run->expected = c->statfs.dinodes;
	s = &c->sys.v[SYS_QUOTA];
	c->recount = (c->run->opts->quota && !c->run->res->recounted) ||
	    s->damage != NULL;
	c->count_usage = c->recount || s->size > (uint64_t)2 * BUILD_QUOTA_SIZE;
}

static bool
is_root(struct check *c, uint64_t addr, bool own_parent)
{
	struct walk w = check_walk(c, addr, NULL, NULL);

	return S_ISDIR(w.di.mode) && (w.di.flags & GFS2_DIF_SYSTEM) == 0 &&
	    (!own_parent || w.parent.addr == addr);
}

/* The root is its own parent; a root that is not loses to one that is. */
static uint64_t
find_root(struct check *c)
{
	uint64_t addr = c->sb.root.addr;
	struct dinode di;

	if (is_root(c, addr, true))
		return addr;
	for (size_t i = 0; i < c->dirs.n; i++)
		if (c->dirs.v[i].parent.addr == c->dirs.v[i].addr &&
		    is_root(c, c->dirs.v[i].addr, true))
			return c->dirs.v[i].addr;
	for (size_t i = 0; addr == 0 && i < c->unlisted.n; i++)
		if ((!c->remains || c->unlisted.v[i] < c->ours_end) &&
		    is_root(c, c->unlisted.v[i], true))
			return c->unlisted.v[i];
	for (size_t i = 0; i < c->sys.n; i++)
		if (c->sys.v[i].num.addr == addr)
			return 0;
	return check_dinode(c, addr, &di) && S_ISDIR(di.mode) ? addr : 0;
}

void
check_anchor(struct check *c)
{
	struct dinode di;
	uint64_t root;

	if (c->anchored)
		return;
	c->anchored = true;
	for (struct sysfile *s = c->sys.v; s < c->sys.v + c->sys.n; s++) {
		if (s->num.addr != 0 && !check_dinode(c, s->num.addr, &di))
			check_unsound(c, s, "it is in no resource group");
		if (s->damage == NULL)
			check_adopt(c, s->num.addr);
		else if (check_dinode(c, s->num.addr, &di) &&
		    (di.flags & GFS2_DIF_SYSTEM) != 0)
			check_drop(c, s->num.addr);
	}
	if (!c->sys.v[SYS_MASTER].named ||
	    c->sys.v[SYS_MASTER].damage != NULL) {
		c->sb.master = c->sys.v[SYS_MASTER].num;
		c->sb_changed = true;
	}
	root = find_root(c);
	if (root == 0) {
		check_found(c, 0,
		    "the root directory is destroyed; make a "
		    "new one, with mode 0700");
		c->run->res->losses++;
		c->old_root = c->sb.root.addr;
		c->sb.root = (struct inum){ 0 };
		return;
	}
	check_adopt(c, root);
	if (root != c->sb.root.addr && check_dinode(c, root, &di)) {
		check_found(c, 0,
		    "superblock: it does not lead to the root directory; "
		    "use inode %" PRIu64,
		    root);
		c->sb.root = di.num;
		c->sb_changed = true;
		c->changes++; /* the sums count the root differently */
	}
}

static int
make_rindex(struct check *c, const struct inum *num)
{
	size_t len = (size_t)c->vol.ngroups * OD_RINDEX_SIZE;
	uint8_t *p = malloc(len);
	int error;

	if (p == NULL)
		return ENOMEM;
	for (size_t g = 0; g < c->vol.ngroups; g++)
		rindex_encode(&c->vol.groups[g], p + g * OD_RINDEX_SIZE);
	error = build_file(&c->builder, num, GFS2_FORMAT_RI, p, len);
	free(p);
	return error;
}

/* Like the other journals, if there is room. */
static uint64_t
journal_size(struct check *c)
{
	uint64_t room = check_free_blocks(c), size = JOURNAL_MIN;

	while (size < 128 * MB && size * 64 < room << c->vol.bshift)
		size *= 2;
	for (size_t i = SYS_JOURNAL; i < c->sys.n; i += JOURNAL_FILES)
		if (c->sys.v[i].damage == NULL)
			size = c->sys.v[i].size;
	return build_journal_blocks(c->vol.bsize, size) <= room ? size :
								  JOURNAL_MIN;
}

static void
make_system_file(struct check *c, struct sysfile *s)
{
	const struct builder *b = &c->builder;

	if (s->role <= SYS_PER_NODE) {
		s->num =
		    check_mkdir(c, s->role == SYS_MASTER ? NULL : &c->sb.master,
			0700, GFS2_DIF_SYSTEM);
		return;
	}
	s->size =
	    s->role == SYS_JOURNAL ? journal_size(c) : roles[s->role].size;
	s->num = check_new_inode(c);
	if (c->error != 0)
		return;
	if (s->role == SYS_JOURNAL)
		(void)check_ok(c, build_journal(b, &s->num, s->size));
	else if (s->role == SYS_QUOTA_CHANGE)
		(void)check_ok(c, build_quota_change(b, &s->num, MB));
	else if (s->role == SYS_RINDEX)
		(void)check_ok(c, make_rindex(c, &s->num));
	else
		(void)check_ok(c,
		    build_file(b, &s->num, roles[s->role].format, NULL,
			s->size));
}

static void
move_entries(struct check *c, uint64_t from, uint64_t to)
{
	for (size_t i = 0; i < c->pending.n; i++)
		if (c->pending.v[i].dir == from)
			c->pending.v[i].dir = to;
}

void
check_make_system(struct check *c)
{
	struct sysfile *s, *end = c->sys.v + c->sys.n;

	/* Journals first, so that each may get its old resource group. */
	for (int journals = 1; journals >= 0; journals--)
		for (s = c->sys.v; s < end && c->error == 0; s++) {
			if (s->damage == NULL ||
			    (s->role == SYS_JOURNAL) != journals)
				continue;
			make_system_file(c, s);
			s->damage = NULL;
			s->named = false;
			if (s->role == SYS_MASTER)
				c->sb.master = s->num;
		}
	for (s = c->sys.v + 1; s < end; s++) {
		if (!s->named)
			check_add_entry(c,
			    c->sys.v[roles[s->role].dir].num.addr,
			    &(struct build_entry){ s->name,
				(unsigned)strlen(s->name),
				s->role <= SYS_PER_NODE ? DT_DIR : DT_REG,
				s->num },
			    RANK_SYSTEM);
		s->named = true;
	}
	if (c->sb.root.addr == 0) {
		c->sb.root = check_mkdir(c, NULL, 0700, 0);
		c->sb_changed = true;
		move_entries(c, c->old_root, c->sb.root.addr);
	}
}

static bool
same_sums(const struct statfs_change *a, const struct statfs_change *b)
{
	return a->total == b->total && a->free == b->free &&
	    a->dinodes == b->dinodes;
}

/* fsck.gfs2 keeps the changes beside a new total: either sum may be right. */
void
check_statfs(struct check *c)
{
	const struct check_result *res = c->run->res;
	const struct statfs_change right = { (int64_t)res->blocks,
		(int64_t)res->free_blocks, (int64_t)res->inodes };
	bool orphans = false;
	struct block b;

	if (res->findings == c->found_before && !c->recounted &&
	    !same_sums(&right, &c->statfs) && !same_sums(&right, &c->settled))
		check_found(c, 0,
		    "statfs: it counts %" PRId64 " free blocks and %" PRId64
		    " inodes; make that %" PRId64 " and %" PRId64,
		    c->statfs.free, c->statfs.dinodes, right.free,
		    right.dinodes);
	if (res->findings == 0 && res->replayed == 0 && !res->recounted)
		return;
	for (uint32_t g = 0; g < c->vol.ngroups; g++)
		orphans |= c->tally[g].unlinked > 0;
	for (struct sysfile *s = c->sys.v; s < c->sys.v + c->sys.n; s++) {
		if ((s->role != SYS_STATFS && s->role != SYS_STATFS_CHANGE) ||
		    s->damage != NULL)
			continue;
		check_read(c, s->num.addr, &b);
		memset(b.b + OD_DINODE_SIZE, 0, OD_STATFS_SIZE);
		if (s->role == SYS_STATFS)
			statfs_encode(&right, b.b + OD_DINODE_SIZE);
		else if (s - c->sys.v == SYS_STATFS_CHANGE)
			b.b[ORPHANS_AT] = orphans;
		check_write(c, s->num.addr, &b);
	}
}
