/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Compares a plan with the volume before the repair (check.8).  That state has
 * its journals replayed, and no resource groups: a wrong layout must not hide a
 * file.  An inode reads as before unless the plan has changed one of its
 * blocks, and can only be lost through a name in a changed directory.  So one
 * sweep finds all inodes that need a comparison.
 */

#include "libgfs/journal/journal_file.h"
#include "check_int.h"

#define NO_LEFTOVER UINT64_MAX /* in check_run.leftovers */

/* Data blocks of a file. */
struct run {
	uint64_t lblk, blkno, len;
};

struct runs {
	struct check *c;
	VEC(struct run) list;
};

/* A directory that the plan loses; its path begins at comparison.top. */
struct gone {
	uint64_t addr;
	char *path;
};

struct comparison {
	struct dev *dev; /* below both */
	struct check *old, *plan;
	struct map changed; /* the plan's inodes with a changed block */
	struct map garbled; /* by inode: bytes from a damaged part of a log */
	struct map lost;    /* inodes with a block that may lack a change */
	struct map names;   /* hashes of the plan's entries in top */
	struct map seen;    /* lost inodes */
	uint64_t top;	    /* the plan's directory that is being compared */
	VEC(struct gone) gone;
	const char *path;   /* of the directory that is being walked, or NULL */
	uint64_t sound;	    /* its sound entries, without the dots */
	bool names_missing; /* a directory has fewer entries than it counted */
};

/* The plan also writes blocks with their old contents, as the replay does. */
static bool
same_contents(const struct comparison *m, uint64_t was, uint64_t is)
{
	struct block a, b;

	check_read(m->old, was, &a);
	check_read(m->plan, is, &b);
	return memcmp(a.b, b.b, m->plan->vol.bsize) == 0;
}

/* Counts the blocks of a range that the plan has changed. */
static uint64_t
count_changed(const struct comparison *m, uint64_t blkno, uint64_t len)
{
	const struct walk_volume *v = &m->plan->vol;
	uint64_t off = blkno << v->bshift, n = 0, at;
	size_t size;

	while (dev_next_change(v->dev, &off, &size, v->bsize) &&
	    (at = off >> v->bshift) < blkno + len) {
		n += !same_contents(m, at, at);
		off = (at + 1) << v->bshift;
	}
	return n;
}

bool
check_logs_data(struct dev *overlay, const struct walk *w,
    const struct walk_ref *ref)
{
	uint64_t off = ref->blkno << w->vol->bshift;
	size_t len;

	return ref->kind == WALK_DATA &&
	    (w->di.flags & (GFS2_DIF_JDATA | GFS2_DIF_SYSTEM)) == 0 &&
	    dev_next_change(overlay, &off, &len, w->vol->bsize) &&
	    off >> w->vol->bshift < ref->blkno + ref->len;
}

/* The log is stale, or one of its addresses is wrong. */
static void
compare_logged_data(struct comparison *m, const struct walk *w,
    const struct walk_ref *ref)
{
	const struct walk_volume *v = w->vol;
	struct block was, is;

	for (uint64_t i = 0; i < ref->len; i++) {
		check_read(m->old, ref->blkno + i, &is);
		if (od_get32(is.b) != GFS2_MAGIC ||
		    !check_ok(m->plan,
			dev_read(m->dev, (ref->blkno + i) << v->bshift, was.b,
			    v->bsize)) ||
		    memcmp(was.b, is.b, v->bsize) == 0)
			continue;
		m->plan->run->res->findings++;
		check_lose(m->plan, w->di.num.addr, NULL, v->bsize,
		    "the log puts metadata into its data; the replay loses %u bytes from byte %" PRIu64
		    " on",
		    v->bsize, (ref->lblk + i) << v->bshift);
	}
}

void
check_note_garbled(void *check, uint64_t blkno)
{
	struct check *c = check;

	(void)check_slot(c, &c->run->garbled, blkno);
}

void
check_note_lost(void *check, uint64_t blkno)
{
	struct check *c = check;

	if (blkno != 0)
		(void)check_slot(c, &c->run->lost, blkno);
}

/* salvage.11 */
static bool
is_quota(const struct check *c, uint64_t addr)
{
	return addr == c->sys.v[SYS_QUOTA].num.addr;
}

bool
check_may_guess(void *check, uint64_t blkno, unsigned flags)
{
	struct check *c = check;
	uint64_t *guess = check_slot(c, &c->run->guesses, blkno);

	c->guessed_image |= (flags & (GUESS_METADATA | GUESS_JDATA)) != 0;
	if (*guess != GUESS_WRONG)
		*guess = is_quota(c, blkno) ? GUESS_WRONG : flags;
	return *guess != GUESS_WRONG;
}

void
check_protect_replayed(struct check *c)
{
	const struct walk_volume *v = &c->vol;
	size_t len;

	for (uint64_t off = 0; dev_next_change(v->dev, &off, &len, v->bsize);
	     off += len)
		*check_slot(c, &c->run->guesses, off >> v->bshift) =
		    GUESS_WRONG;
}

void
check_guesses(struct check *c, const struct walk *w, struct walk_ref *ref)
{
	uint64_t *guess = map_find(&c->run->guesses, w->di.num.addr);
	bool user = (w->di.flags & GFS2_DIF_SYSTEM) == 0;
	bool owner = user && guess != NULL && (*guess & GUESS_OWNER) != 0;
	unsigned wrong = owner ? 0 : GUESS_CONTESTED;

	if (user && ref->kind == WALK_DATA && S_ISREG(w->di.mode))
		wrong |= GUESS_METADATA |
		    ((w->di.flags & GFS2_DIF_JDATA) == 0 ? GUESS_JDATA : 0);
	if (is_quota(c, w->di.num.addr))
		wrong |= GUESS_METADATA | GUESS_JDATA;
	for (uint64_t i = 0; i < ref->len && c->run->guesses.used > 0; i++) {
		guess = map_find(&c->run->guesses, ref->blkno + i);
		if (guess == NULL || (*guess & wrong) == 0)
			continue;
		*guess = GUESS_WRONG;
		c->misguessed = ref->skip = true;
	}
}

void
check_drop_leftover(void *check, uint64_t blkno)
{
	struct check *c = check;
	const uint64_t *known = map_find(&c->run->leftovers, blkno);
	struct dinode di;

	if (blkno == c->sb.root.addr || check_is_system(c, blkno) ||
	    !check_dinode(c, blkno, &di) ||
	    (c->run->opts->salvage && di.nlink > 0) ||
	    (known != NULL ? *known != di.num.formal :
			     di.ctime > check_mkfs_time(c)) ||
	    !check_may_guess(c, blkno, GUESS_METADATA))
		return;
	*check_slot(c, &c->run->leftovers, blkno) = di.num.formal;
	check_write(c, blkno, &(struct block){ 0 });
}

void
check_suspect_leftover(struct check *c, const struct inum *num)
{
	if (map_find(&c->run->lost, num->addr) == NULL ||
	    map_find(&c->run->leftovers, num->addr) != NULL)
		return;
	*check_slot(c, &c->run->leftovers, num->addr) = num->formal;
	c->misjudged = true;
}

void
check_keep_leftover(struct check *c, const struct inum *num)
{
	uint64_t *formal = map_find(&c->run->leftovers, num->addr);

	if (formal == NULL || *formal != num->formal || *formal == NO_LEFTOVER)
		return;
	*formal = NO_LEFTOVER;
	c->misjudged = true;
}

static void
note_lost_changes(struct comparison *m, uint64_t inode, uint64_t blkno,
    uint64_t len)
{
	struct check *c = m->plan;

	for (; len > 0 && c->run->lost.used > 0; len--, blkno++)
		if (map_find(&c->run->lost, blkno) != NULL &&
		    (*check_slot(c, &m->lost, inode))++ == 0)
			check_lose(c, inode, NULL, 0,
			    "a part of the log is unreadable, so the repair "
			    "may lose its last changes");
}

/* An image that equals its home is right, whatever the checksum says. */
static void
count_garbled(struct comparison *m, uint64_t inode, uint64_t blkno,
    uint64_t len)
{
	struct check *c = m->plan;
	struct block was, is;

	for (; len > 0 && c->run->garbled.used > 0; len--, blkno++) {
		if (map_find(&c->run->garbled, blkno) == NULL)
			continue;
		check_read(c, blkno, &is);
		if (check_ok(c,
			dev_read(m->dev, blkno << c->vol.bshift, was.b,
			    c->vol.bsize)) &&
		    memcmp(was.b, is.b, c->vol.bsize) != 0)
			*check_slot(c, &m->garbled, inode) += c->vol.bsize;
	}
}

static void
report_garbled(struct comparison *m)
{
	struct addrs inodes = check_keys(m->plan, &m->garbled);

	for (size_t i = 0; i < inodes.n; i++) {
		uint64_t bytes = *check_slot(m->plan, &m->garbled, inodes.v[i]);

		check_lose(m->plan, inodes.v[i], NULL, bytes,
		    "a damaged part of the log overwrites %" PRIu64
		    " bytes of its blocks, which may then be wrong",
		    bytes);
	}
	free(inodes.v);
	map_free(&m->garbled);
}

static void
note_changed_blocks(struct walk *w, struct walk_ref *ref)
{
	struct comparison *m = sweep_arg(w);

	count_garbled(m, w->di.num.addr, ref->blkno, ref->len);
	note_lost_changes(m, w->di.num.addr, ref->blkno, ref->len);
	if (check_logs_data(m->old->vol.dev, w, ref))
		compare_logged_data(m, w, ref);
	if (map_find(&m->changed, w->di.num.addr) == NULL &&
	    count_changed(m, ref->blkno, ref->len) > 0)
		(void)check_slot(m->plan, &m->changed, w->di.num.addr);
}

static void
note_lost_limits(struct walk *w, struct walk_ref *ref)
{
	note_lost_changes(w->arg, w->di.num.addr, ref->blkno, ref->len);
}

static void
note_changed_inode(struct walk *w, uint64_t addr, const uint8_t *p,
    unsigned state)
{
	static const struct walk_ops quota = { .blocks = note_lost_limits };
	struct comparison *m = sweep_arg(w);

	if (is_quota(m->plan, addr)) {
		note_lost_changes(m, addr, addr, 1);
		(void)check_walk(m->plan, addr, &quota, m);
	}
	if (check_is_system(m->plan, addr))
		return;
	count_garbled(m, addr, addr, 1);
	note_lost_changes(m, addr, addr, 1);
	if (count_changed(m, addr, 1) > 0)
		(void)check_slot(m->plan, &m->changed, addr);
	(void)check_ok(m->plan, walk_inode(w, addr, p));
}

static void
add_run(struct walk *w, struct walk_ref *ref)
{
	struct runs *r = w->arg;
	uint64_t end = (w->di.size + w->vol->bsize - 1) >> w->vol->bshift;

	if (ref->kind == WALK_DATA && ref->lblk < end)
		PUSH(r->c, r->list,
		    (struct run){ ref->lblk, ref->blkno,
			MIN(ref->len, end - ref->lblk) });
}

/* Counts the blocks of the old runs that read the same in the plan. */
static uint64_t
count_kept(const struct comparison *m, const struct runs *old,
    const struct runs *plan)
{
	uint64_t kept = 0, from, to, was, is;

	for (size_t i = 0, k = 0; i < old->list.n && k < plan->list.n;) {
		const struct run *a = &old->list.v[i], *b = &plan->list.v[k];

		from = MAX(a->lblk, b->lblk);
		to = MIN(a->lblk + a->len, b->lblk + b->len);
		was = a->blkno + (from - a->lblk);
		is = b->blkno + (from - b->lblk);
		if (from < to && was == is)
			kept += to - from - count_changed(m, is, to - from);
		for (; from < to && was != is; from++)
			kept += same_contents(m, was++, is++);
		i += a->lblk + a->len == to;
		k += b->lblk + b->len == to;
	}
	return kept;
}

/*
 * Damage may have taken pointers before the plan did; the old count of blocks
 * still includes their blocks.
 */
static void
compare_file(struct comparison *m, const struct dinode *was,
    const struct dinode *is)
{
	static const struct walk_ops ops = { .blocks = add_run };
	struct runs old = { .c = m->old }, plan = { .c = m->plan };
	uint64_t addr = is->num.addr, mapped = 0, kept, found, lost;
	unsigned shift = m->plan->vol.bshift;

	if (was->height != is->height)
		check_set_height(m->old, addr, is->height);
	found = check_walk(m->old, addr, &ops, &old).blocks;
	(void)check_walk(m->plan, addr, &ops, &plan);
	for (size_t i = 0; i < old.list.n; i++)
		mapped += old.list.v[i].len;
	kept = count_kept(m, &old, &plan);
	lost = mapped - kept + (was->blocks - MIN(was->blocks, found));
	lost = MIN(MIN(lost, (was->size >> shift) + 1) << shift,
	    was->size - MIN(was->size, kept << shift));
	if (lost > 0 && is->height > 0)
		check_lose(m->plan, addr, NULL, lost,
		    "the repair loses up to %" PRIu64 " of its %" PRIu64
		    " bytes",
		    lost, was->size);
	if (is->nlink < was->nlink && m->names_missing)
		check_lose(m->plan, addr, NULL, 0,
		    "the repair loses %u of its %u names",
		    was->nlink - is->nlink, was->nlink);
	free(old.list.v);
	free(plan.list.v);
}

static uint64_t
hash_entry(const struct dent *d)
{
	return map_mix(map_mix(d->h.num.addr) ^ d->h.hash) | 1;
}

static void
note_name(struct walk *w, uint64_t in, const struct dent *d)
{
	struct comparison *m = w->arg;

	(void)check_slot(m->plan, &m->names, hash_entry(d));
}

static bool
inode_survives(struct check *plan, const struct inum *num)
{
	struct dinode di;

	return check_dinode(plan, num->addr, &di) &&
	    di.num.formal == num->formal &&
	    check_state(plan, num->addr) == GFS2_BLKST_DINODE;
}

/* Returns true if the entries of a directory are lost with it. */
static bool
lose_name(struct comparison *m, const char *path, const struct dinode *di)
{
	bool first;

	if (inode_survives(m->plan, &di->num)) {
		check_lose(m->plan, m->top, path, 0,
		    "the repair loses this name, but keeps inode %" PRIu64,
		    di->num.addr);
		return false;
	}
	m->plan->run->files_lost = true;
	first = (*check_slot(m->plan, &m->seen, di->num.addr))++ == 0;
	(void)check_slot(m->plan, &m->plan->run->unnamed, di->num.addr);
	check_lose(m->plan, m->top, path, first ? check_stored(m->plan, di) : 0,
	    "the repair loses this %s of %" PRIu64 " bytes",
	    S_ISDIR(di->mode) ? "directory" : "file", di->size);
	return first && S_ISDIR(di->mode);
}

/* A name that led to no sound inode is a finding already. */
static void
compare_entry(struct walk *w, uint64_t in, const struct dent *d)
{
	struct comparison *m = w->arg;
	size_t n = m->gone.n;
	struct dinode di;
	char *path;

	m->sound++;
	if ((m->path == NULL && map_find(&m->names, hash_entry(d)) != NULL) ||
	    !check_dinode(m->old, d->h.num.addr, &di) ||
	    di.num.formal != d->h.num.formal || di.nlink == 0 ||
	    (path = check_path(m->plan, m->path, d)) == NULL)
		return;
	if (lose_name(m, path, &di))
		PUSH(m->plan, m->gone, (struct gone){ di.num.addr, path });
	if (m->gone.n == n)
		free(path);
}

static void
compare_directory(struct comparison *m, uint64_t was, uint64_t is)
{
	static const struct walk_ops note = { .entry = note_name };
	static const struct walk_ops compare = { .entry = compare_entry };
	struct gone g = { .addr = was };
	struct walk w;

	m->top = is;
	(void)check_walk(m->plan, is, &note, m);
	for (;; g = m->gone.v[--m->gone.n]) {
		m->path = g.path;
		m->sound = 0;
		w = check_walk(m->old, g.addr, &compare, m);
		m->names_missing |= m->sound + 2 < w.di.entries;
		free(g.path);
		if (m->gone.n == 0)
			break;
	}
	map_free(&m->names);
}

static void
compare_inodes(struct comparison *m, const struct addrs *inodes, bool dirs)
{
	struct dinode was, is;

	for (size_t i = 0; i < inodes->n; i++) {
		if (!check_dinode(m->plan, inodes->v[i], &is) ||
		    S_ISDIR(is.mode) != dirs ||
		    !check_dinode(m->old, inodes->v[i], &was) ||
		    was.num.formal != is.num.formal || was.nlink == 0)
			continue;
		if (dirs)
			compare_directory(m, inodes->v[i], inodes->v[i]);
		else
			compare_file(m, &was, &is);
	}
}

/*
 * Only the replay of a sound journal is no loss.  A clock may have been wrong,
 * so an overwritten dinode that is newer than the log does not prevent the
 * replay.
 */
static void
compare_replay(struct dev *dev, struct check *plan)
{
	const struct walk_volume *v = &plan->vol;
	struct dinode was, is;
	struct block b;
	char number[32];
	uint64_t addr;
	size_t len;
	bool kept;

	for (uint64_t off = 0; plan->run->latest != 0 &&
	     dev_next_change(v->dev, &off, &len, v->bsize);
	     off += len) {
		addr = off >> v->bshift;
		if (!check_ok(plan,
			dev_read(dev, addr << v->bshift, b.b, v->bsize)))
			return;
		if (dinode_decode(&was, b.b, v->bsize, addr, v->max_height) !=
			OD_OK ||
		    was.nlink == 0 || (was.flags & GFS2_DIF_SYSTEM) != 0 ||
		    check_change_time(&was) <= plan->run->latest ||
		    (check_dinode(plan, addr, &is) &&
			check_change_time(&is) >= check_change_time(&was)))
			continue;
		kept = inode_survives(plan, &was.num);
		(void)snprintf(number, sizeof(number),
		    "(inode %" PRIu64 "): ", addr);
		check_lose(plan, kept ? addr : 0, NULL,
		    check_stored(plan, &was),
		    "%sit has changed after the last header of the "
		    "log; the replay loses this version of %" PRIu64 " bytes",
		    kept ? "" : number, was.size);
	}
}

/* salvage.8.  The clock of a node of this volume may have been behind. */
static void
report_leftovers(struct dev *dev, struct check *plan)
{
	struct addrs erased = check_keys(plan, &plan->run->leftovers);
	const struct walk_volume *v = &plan->vol;
	struct dinode was;
	struct block b;

	for (size_t i = 0; i < erased.n; i++)
		if (check_ok(plan,
			dev_read(dev, erased.v[i] << v->bshift, b.b,
			    v->bsize)) &&
		    dinode_decode(&was, b.b, v->bsize, erased.v[i],
			v->max_height) == OD_OK &&
		    was.nlink > 0 && !inode_survives(plan, &was.num))
			check_lose(plan, 0, NULL, 0,
			    "(inode %" PRIu64 "): it has no name, and seems to "
			    "be of an earlier volume; the repair loses its "
			    "%" PRIu64 " bytes, unless --salvage is given",
			    erased.v[i], was.size);
	free(erased.v);
}

void
check_compare(struct dev *dev, struct check *old, struct check *plan)
{
	static const struct sweep_ops ops = { NULL, note_changed_inode,
		.walk = { .blocks = note_changed_blocks } };
	struct comparison m = { .dev = dev, .old = old, .plan = plan };
	struct addrs changed;
	struct dinode root;

	compare_replay(dev, plan);
	report_leftovers(dev, plan);
	check_sweep(plan, &ops, &m);
	report_garbled(&m);
	changed = check_keys(plan, &m.changed);
	if (check_dinode(old, old->sb.root.addr, &root) && S_ISDIR(root.mode) &&
	    !inode_survives(plan, &root.num))
		compare_directory(&m, root.num.addr, plan->sb.root.addr);
	compare_inodes(&m, &changed, true);
	compare_inodes(&m, &changed, false);
	free(changed.v);
	free(m.gone.v);
	map_free(&m.changed);
	map_free(&m.lost);
	map_free(&m.seen);
}
