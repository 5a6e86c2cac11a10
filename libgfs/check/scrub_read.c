/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Reads groups and inodes under lent locks.  The rules are those of scrub.c. */

#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "libgfs/format/bitmap.h"
#include "scrub_int.h"

enum {
	TRIES = 6,
	KEEP_FROM = 2, /* S7 */
	PART_MIN = 32,
	FACTS_MAX = 1 << 20,
	RINDEX_MAX = 64 << 20, /* bytes; over a petabyte in groups of 2 GB */
	WORK_US = 10000,       /* between two pauses */
	PAUSE_MAX_US = 5000000,
	RECOVERY_US = 200000
};

int
scrub_ask(struct scrub *s, enum scrub_op op, uint64_t number)
{
	s->call.op = op;
	s->call.n = 1;
	s->call.number[0] = number;
	return s->o->ops->call(s->o->arg, &s->call);
}

int
scrub_ask_patiently(struct scrub *s, enum scrub_op op, uint64_t number)
{
	int error;

	while ((error = scrub_ask(s, op, number)) == EAGAIN)
		env_sleep(s->o->env, RECOVERY_US);
	return error;
}

static int
borrow_lock(struct scrub *s, enum scrub_op op, uint64_t number, bool keep)
{
	s->nloans++;
	s->call.keep = keep;
	return scrub_ask(s, op, number);
}

/* Never with a loan. */
void
scrub_rest(struct scrub *s)
{
	uint64_t worked = env_now(s->o->env) - s->rested;

	if (worked < WORK_US || s->o->percent == 100)
		return;
	env_sleep(s->o->env,
	    MIN(worked * (100 - s->o->percent) / s->o->percent,
		(uint64_t)PAUSE_MAX_US));
	s->rested = env_now(s->o->env);
}

void
scrub_found(struct scrub *s, enum scrub_class class, uint64_t inode,
    uint64_t blkno, const char *fmt, ...)
{
	va_list ap;

	if (s->found)
		return;
	s->found = true;
	s->damage = (struct scrub_damage){ class, inode, blkno, "" };
	va_start(ap, fmt);
	(void)vsnprintf(s->damage.what, sizeof(s->damage.what), fmt, ap);
	va_end(ap);
}

static int
report_damage(struct scrub *s, const struct scrub_damage *d)
{
	s->result->damaged++;
	s->o->ops->damage(s->o->arg, d);
	(void)snprintf(s->call.text, sizeof(s->call.text), "block %llu: %s",
	    (unsigned long long)d->blkno, d->what);
	return scrub_ask(s, SCRUB_DAMAGED, d->inode);
}

/* S7.  *held: no loan has broken. */
static int
attempt_once(struct scrub *s, int (*step)(struct scrub *, void *), void *arg,
    bool *held)
{
	int error, returned;

	s->nloans = 0;
	s->found = false;
	error = step(s, arg);
	returned = scrub_ask(s, SCRUB_RETURN, 0);
	*held = error == 0 && s->call.result == (1ULL << s->nloans) - 1;
	scrub_rest(s);
	return returned != 0 ? returned : error == RETRY ? 0 : error;
}

static int
attempt_often(struct scrub *s, int (*step)(struct scrub *, void *), void *arg)
{
	bool held = false;
	int error;

	for (unsigned tries = 0; tries < TRIES;) {
		s->keep = tries >= KEEP_FROM;
		error = attempt_once(s, step, arg, &held);
		if (error == EAGAIN) {
			env_sleep(s->o->env, RECOVERY_US);
			continue;
		}
		if (error != 0 || held)
			return error;
		s->limit =
		    MAX(s->limit / 16, MIN(s->limit, (unsigned)PART_MIN));
		tries++;
	}
	return ETIMEDOUT;
}

int
scrub_attempt(struct scrub *s, int (*step)(struct scrub *, void *), void *arg)
{
	struct scrub_damage damage;
	uint32_t ngroups;
	int error;

	/* A pointer into a group that was added meanwhile is no damage. */
	do {
		ngroups = s->vol.ngroups;
		error = attempt_often(s, step, arg);
		if (error != 0 || !s->found)
			return error;
		damage = s->damage;
		error = scrub_read_rindex(s);
	} while (error == 0 && s->vol.ngroups != ngroups);
	s->found = true;
	return error != 0 ? error : report_damage(s, &damage);
}

int
scrub_read_group(struct scrub *s, uint32_t g, bool keep, struct walk_group *out)
{
	const struct rindex *ri = &s->vol.groups[g];
	int error = borrow_lock(s, SCRUB_LEND_GROUPS, ri->addr, keep);

	if (error == 0)
		error = walk_group_read(&s->vol, ri, out);
	return error;
}

/* Keeps the group's lock at once: this is one read, after a walk of many. */
int
scrub_state(struct scrub *s, uint64_t blkno, unsigned *state)
{
	uint32_t g = walk_group_of(&s->vol, blkno);
	int error = scrub_read_group(s, g, true, &s->bitmap);

	if (error != 0)
		return error;
	*state = bm_get(s->bitmap.bits, (uint32_t)(blkno - s->bitmap.ri.data0));
	return s->bitmap.damage != NULL ? RETRY : 0;
}

static void
add_fact(struct scrub *s, struct fact f)
{
	size_t size = MAX(s->facts_size * 2, (size_t)256);
	struct fact *more;

	if (s->nfacts == s->facts_size) {
		more = size > FACTS_MAX ?
		    NULL :
		    reallocarray(s->facts, size, sizeof(*more));
		if (more == NULL) {
			s->walk.error = size > FACTS_MAX ? RETRY : ENOMEM;
			return;
		}
		s->facts = more;
		s->facts_size = size;
	}
	s->facts[s->nfacts++] = f;
}

/* An odd number on which an inode and each of its entries must agree. */
static uint64_t
hash_identity(const struct scrub *s, struct inum num, unsigned type,
    uint64_t parent)
{
	uint64_t x = map_mix(map_mix(num.addr ^ s->key) + num.formal);

	return map_mix(map_mix(x + type) + (type == DT_DIR ? parent : 0)) | 1;
}

static void
saw_blocks(struct walk *w, struct walk_ref *ref)
{
	add_fact(w->arg,
	    (struct fact){ ref->blkno, (ref->in << w->vol->bshift) + ref->off,
		ref->len, FACT_BLOCKS });
}

static void
saw_entry(struct walk *w, uint64_t in, const struct dent *d)
{
	add_fact(w->arg,
	    (struct fact){ d->h.num.addr,
		hash_identity(w->arg, d->h.num, d->h.type, w->di.num.addr), 1,
		FACT_ENTRY });
}

static void
saw_damage(struct walk *w, const struct walk_damage *d)
{
	scrub_found(w->arg, SCRUB_BAD_INODE, w->di.num.addr, d->blkno, "%s%s",
	    d->class == WALK_BAD_DINODE ? "dinode: " : "", d->what);
}

int
scrub_walk(struct scrub *s, struct claim c, const uint8_t *dinode)
{
	static const struct walk_ops ops = { saw_blocks, saw_entry,
		saw_damage };
	struct walk *w = &s->walk;
	const struct dinode *di = &w->di;
	bool dir;

	w->vol = &s->vol;
	w->ops = &ops;
	w->arg = s;
	w->limit = s->limit;
	w->from = c.from;
	if (walk_inode(w, c.inode, dinode) != 0)
		return w->error;
	dir = S_ISDIR(di->mode);
	/* The root and the master directory have no name. */
	if (di->nlink > 0 && c.inode != s->root && c.inode != s->master &&
	    (dir ? w->parent.addr != 0 : c.from == 0))
		add_fact(s,
		    (struct fact){ c.inode,
			hash_identity(s, di->num, IFTODT(di->mode),
			    w->parent.addr),
			dir ? 1 : di->nlink, FACT_LINKS });
	return w->error;
}

static void
forget_walk(struct scrub *s)
{
	s->found = s->found && s->damage.inode != s->walk.di.num.addr;
	s->nfacts = 0;
	s->walk.next = 0;
}

int
scrub_examine(struct scrub *s, struct claim c)
{
	int error = borrow_lock(s, SCRUB_LEND_INODES, c.inode, s->keep);

	s->nfacts = 0;
	if (error == 0)
		error = scrub_walk(s, c, NULL);
	if (error == 0 && !claim_fits(&c, &s->walk.di))
		forget_walk(s);
	return error;
}

/* No node can allocate or free a dinode while its lock is lent. */
int
scrub_confirm(struct scrub *s)
{
	const struct dinode *di = &s->walk.di;
	unsigned state = GFS2_BLKST_FREE;
	int error = scrub_state(s, di->num.addr, &state);

	if (state != GFS2_BLKST_DINODE && state != GFS2_BLKST_UNLINKED) {
		forget_walk(s);
	} else if ((state == GFS2_BLKST_UNLINKED) != (di->nlink == 0)) {
		scrub_found(s, SCRUB_BAD_STATE, di->num.addr, di->num.addr,
		    "the inode has %u links, but the bitmap calls it %s",
		    di->nlink, di->nlink == 0 ? "linked" : "unlinked");
	}
	return error;
}

struct contents {
	uint8_t *bytes;
	size_t size;
};

static void
read_contents(struct walk *w, struct walk_ref *ref)
{
	const struct contents *c = w->arg;
	const unsigned shift = w->vol->bshift;
	uint64_t blocks = (c->size + w->vol->bsize - 1) >> shift;

	if (ref->kind == WALK_DATA && ref->lblk < blocks)
		w->error = walk_read(w->vol, ref->blkno,
		    c->bytes + (ref->lblk << shift),
		    (size_t)MIN((uint64_t)ref->len, blocks - ref->lblk));
}

/* Leaves the size 0 if the file is damaged. */
static int
rindex_step(struct scrub *s, void *arg)
{
	static const struct walk_ops ops = { .blocks = read_contents };
	struct walk_volume anywhere = s->vol;
	struct contents *c = arg;
	struct walk w = { .vol = &anywhere, .ops = &ops, .arg = c };
	uint8_t *block = dev_alloc(s->vol.bsize);
	struct dinode di;
	int error = borrow_lock(s, SCRUB_LEND_INODES, s->rindex, s->keep);

	anywhere.ngroups = 0;
	(void)dev_measure(s->vol.dev);
	dev_free(c->bytes);
	*c = (struct contents){ NULL, 0 };
	if (error == 0)
		error = block == NULL ? ENOMEM :
					walk_read(&s->vol, s->rindex, block, 1);
	if (error == 0 &&
	    dinode_decode(&di, block, s->vol.bsize, s->rindex,
		s->vol.max_height) == OD_OK &&
	    di.size <= RINDEX_MAX) {
		*c = (struct contents){ dev_alloc(di.size), di.size };
		error = c->bytes == NULL ? ENOMEM :
					   walk_inode(&w, s->rindex, block);
		if (error == 0 && di.height == 0)
			memcpy(c->bytes, block + OD_DINODE_SIZE,
			    MIN(c->size,
				(size_t)s->vol.bsize - OD_DINODE_SIZE));
	}
	walk_free(&w);
	dev_free(block);
	return error;
}

/* EUCLEAN: the entries are damaged. */
static int
take_groups(struct scrub *s, const struct contents *c)
{
	struct walk_volume *v = &s->vol;
	size_t n = c->size / OD_RINDEX_SIZE;
	struct scrub_group *groups;
	struct rindex *ri;

	if (n == 0 || n < v->ngroups || c->size % OD_RINDEX_SIZE != 0)
		return EUCLEAN;
	ri = reallocarray(v->groups, n, sizeof(*ri));
	if (ri == NULL)
		return ENOMEM;
	v->groups = ri;
	groups = reallocarray(s->groups, n, sizeof(*groups));
	if (groups == NULL)
		return ENOMEM;
	s->groups = groups;
	for (size_t g = v->ngroups; g < n; g++) {
		if (rindex_decode(&ri[g], c->bytes + g * OD_RINDEX_SIZE,
			OD_RINDEX_SIZE, v->bsize) != OD_OK ||
		    (g > 0 && ri[g].addr < ri[g - 1].data0 + ri[g - 1].data))
			return EUCLEAN;
		groups[v->ngroups++] = (struct scrub_group){ .sound = false };
	}
	return 0;
}

int
scrub_read_rindex(struct scrub *s)
{
	const struct scrub_damage d = { SCRUB_BAD_GROUP, 0, s->rindex,
		"the index of resource groups is damaged" };
	struct contents c = { NULL, 0 };
	int error = attempt_often(s, rindex_step, &c);

	if (error == 0)
		error = take_groups(s, &c);
	dev_free(c.bytes);
	if (error == EUCLEAN)
		(void)report_damage(s, &d);
	return error;
}

/* EUCLEAN: the superblock is damaged.  No mount writes it. */
int
scrub_start(struct scrub *s)
{
	struct scrub_damage d = { SCRUB_BAD_GROUP, 0, 0,
		"the superblock is damaged" };
	uint64_t id[2];
	struct sb sb;
	uint8_t *block;
	int error = scrub_ask_patiently(s, SCRUB_BEGIN, 0);

	if (error != 0)
		return error;
	if (!dev_identify(s->o->dev, id) ||
	    memcmp(id, &s->call.number[BEGIN_DEVICE], sizeof(id)) != 0)
		return ENXIO;
	s->rindex = s->call.number[BEGIN_RINDEX];
	d.blkno = OD_SB_OFFSET / s->call.number[BEGIN_BSIZE];
	block = dev_alloc(OD_BSIZE_MAX);
	error = block == NULL ?
	    ENOMEM :
	    dev_read(s->o->dev, OD_SB_OFFSET, block, OD_BSIZE_MAX);
	if (error == 0 &&
	    (sb_decode(&sb, block, OD_BSIZE_MAX) != OD_OK ||
		sb.bsize != s->call.number[BEGIN_BSIZE] ||
		sb.root.addr != s->call.number[BEGIN_ROOT] ||
		sb.master.addr != s->call.number[BEGIN_MASTER])) {
		(void)report_damage(s, &d);
		error = EUCLEAN;
	}
	dev_free(block);
	if (error != 0)
		return error;
	walk_volume_init(&s->vol, s->o->env, s->o->dev, sb.bsize);
	s->vol.unreadable = &s->result->unreadable;
	s->root = sb.root.addr;
	s->master = sb.master.addr;
	return 0;
}
