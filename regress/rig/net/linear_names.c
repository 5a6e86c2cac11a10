/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The model's calls on directories (linear_model.2 and linear_model.5).  The
 * checks are in the order of Linux, which decides between two possible errors.
 */

#include "linear_model.h"

static int
check_directory(const struct inode *dir)
{
	if (dir->links == 0)
		return ENOENT;
	if ((dir->mode & MAY_WRITE) == 0 || (dir->mode & MAY_SEARCH) == 0)
		return EACCES;
	return 0;
}

static int
check_new_name(const struct inode *dir, unsigned name)
{
	return dir->entry[name] != NO_INODE ? EEXIST : check_directory(dir);
}

static uint8_t
add_inode(struct world *w, const struct call *c, char type, uint16_t mode)
{
	struct inode *ip = &w->inodes[c->inode];

	ip->type = type;
	ip->mode = mode;
	ip->links = 1;
	return c->inode;
}

enum step
create_inode(struct world *w, const struct call *c)
{
	struct task *t = find_task(w, c);
	struct inode *dir = find_inode(w, c);
	int error = check_new_name(dir, t->name);

	if (dir->lock != UNLOCKED)
		return BLOCKED;
	if (error != 0 || c->error != 0)
		return end_call(w, c, error);
	if (c->kind == MKDIR)
		w->inodes[add_inode(w, c, 'd', 0700)].up = t->at;
	else if (c->kind == SYMLINK)
		w->inodes[add_inode(w, c, 'l', 0777)].up = c->to.name[0];
	else
		t->at = add_inode(w, c, 'f', 0600);
	dir->entry[t->name] = c->inode;
	return end_change(w, c);
}

enum step
step_link(struct world *w, const struct call *c)
{
	struct task *t = find_task(w, c);
	struct inode *dir = find_inode(w, c), *ip = &w->inodes[t->from];
	int error;

	if (t->phase == PUBLISH) {
		dir->entry[t->name] = t->from;
		dir->lock = UNLOCKED;
		return end_change(w, c);
	}
	if (dir->lock != UNLOCKED)
		return BLOCKED;
	error = check_new_name(dir, t->name);
	/* The kernel refuses a directory before it asks the mount. */
	if (ip->type == 'd' && (error == 0 || c->error == EPERM))
		error = EPERM;
	if (error == 0 && ip->links == 0)
		error = ENOENT;
	if (error != 0 || c->error != 0)
		return end_call(w, c, error);
	ip->links++;
	dir->lock = LOCKED;
	t->phase = PUBLISH;
	return POSSIBLE;
}

static int
check_type(const struct inode *victim, bool wants_directory)
{
	if (wants_directory == (victim->type == 'd'))
		return 0;
	return wants_directory ? ENOTDIR : EISDIR;
}

static bool
has_entries(const struct inode *ip)
{
	for (size_t i = 0; i < NAMES && ip->type == 'd'; i++)
		if (ip->entry[i] != NO_INODE)
			return true;
	return false;
}

enum step
step_remove(struct world *w, const struct call *c)
{
	struct task *t = find_task(w, c);
	struct inode *dir = find_inode(w, c);
	struct inode *victim = &w->inodes[dir->entry[t->name]];
	int error;

	if (t->phase == PUBLISH) {
		dir->entry[t->name] = NO_INODE;
		dir->lock = UNLOCKED;
		return end_change(w, c);
	}
	if (dir->lock != UNLOCKED || victim->lock != UNLOCKED)
		return BLOCKED;
	error = dir->entry[t->name] == NO_INODE ? ENOENT : check_directory(dir);
	if (error == 0)
		error = check_type(victim, c->kind == RMDIR);
	if (error == 0 && has_entries(victim))
		error = ENOTEMPTY;
	if (error != 0 || c->error != 0)
		return end_call(w, c, error);
	victim->links--;
	dir->lock = LOCKED;
	t->phase = PUBLISH;
	return POSSIBLE;
}

static bool
is_within(const struct world *w, uint8_t dir, uint8_t top)
{
	for (; dir != NO_INODE; dir = w->inodes[dir].up)
		if (dir == top)
			return true;
	return false;
}

/* A directory that changes its parent must be writable, for its "..". */
static bool
may_move(const struct inode *ip)
{
	return ip->type != 'd' || (ip->mode & MAY_WRITE) != 0;
}

static int
check_rename(const struct world *w, const struct task *t, unsigned flags)
{
	const struct inode *from = &w->inodes[t->from], *to = &w->inodes[t->at];
	uint8_t source = from->entry[t->from_name], target = to->entry[t->name];
	bool exchange = (flags & EXCHANGE) != 0;
	int error;

	if (source == NO_INODE || to->links == 0 ||
	    (exchange && target == NO_INODE))
		return ENOENT;
	if ((flags & NOREPLACE) != 0 && target != NO_INODE)
		return EEXIST;
	if (is_within(w, t->at, source))
		return EINVAL;
	if (is_within(w, t->from, target))
		return exchange ? EINVAL : ENOTEMPTY;
	if (source == target)
		return 0;
	if (check_directory(from) != 0 || check_directory(to) != 0)
		return EACCES;
	if (target != NO_INODE && !exchange) {
		error = check_type(&w->inodes[target],
		    w->inodes[source].type == 'd');
		if (error != 0)
			return error;
	}
	if (from != to && !may_move(&w->inodes[source]))
		return EACCES;
	if (from != to && exchange && !may_move(&w->inodes[target]))
		return EACCES;
	return 0;
}

static void
set_rename_locks(struct world *w, const struct task *t, enum lock lock)
{
	w->inodes[t->from].lock = w->inodes[t->at].lock = lock;
	if (t->from != t->at)
		w->moving = lock;
}

static void
set_entry(struct world *w, uint8_t dir, unsigned name, uint8_t id)
{
	w->inodes[dir].entry[name] = id;
	if (w->inodes[id].type == 'd')
		w->inodes[id].up = dir;
}

static enum step
publish_rename(struct world *w, const struct call *c)
{
	struct task *t = find_task(w, c);
	uint8_t source = w->inodes[t->from].entry[t->from_name];
	uint8_t left = NO_INODE;

	if ((c->flags & EXCHANGE) != 0)
		left = w->inodes[t->at].entry[t->name];
	if ((c->flags & WHITEOUT) != 0)
		left = add_inode(w, c, 'c', 0);
	set_entry(w, t->at, t->name, source);
	set_entry(w, t->from, t->from_name, left);
	set_rename_locks(w, t, UNLOCKED);
	return end_change(w, c);
}

static enum step
replace_target(struct world *w, const struct call *c)
{
	struct task *t = find_task(w, c);
	struct inode *victim = &w->inodes[w->inodes[t->at].entry[t->name]];

	if (victim->lock != UNLOCKED)
		return BLOCKED;
	if (has_entries(victim)) {
		set_rename_locks(w, t, UNLOCKED);
		return end_call(w, c, ENOTEMPTY);
	}
	victim->links--;
	t->phase = PUBLISH;
	return c->error == 0 ? POSSIBLE : BLOCKED;
}

enum step
step_rename(struct world *w, const struct call *c)
{
	struct task *t = find_task(w, c);
	struct inode *from = &w->inodes[t->from], *to = &w->inodes[t->at];
	uint8_t source = from->entry[t->from_name], target = to->entry[t->name];
	int error;

	if (t->phase == PUBLISH)
		return publish_rename(w, c);
	if (t->phase == CHANGE)
		return replace_target(w, c);
	if (from->lock != UNLOCKED || to->lock != UNLOCKED ||
	    (from != to && w->moving != UNLOCKED))
		return BLOCKED;
	error = check_rename(w, t, c->flags);
	if (error != 0)
		return end_call(w, c, error);
	/* This is not sure: at a later moment, the success has an effect. */
	if (source == target)
		return end_change(w, c);
	if (c->error != 0 && c->error != ENOTEMPTY)
		return BLOCKED;
	set_rename_locks(w, t, LOCKED);
	if (target == NO_INODE || (c->flags & EXCHANGE) != 0)
		return c->error == 0 ? publish_rename(w, c) : BLOCKED;
	t->phase = CHANGE;
	return POSSIBLE;
}

/*
 * The first call that sees an inode tells its number.  A number can be used
 * again, but two inodes that have names never share one.
 */
bool
identify_inode(struct world *w, uint8_t id, const struct seen *seen)
{
	struct inode *ip = &w->inodes[id];

	if (ip->type != seen->type)
		return false;
	if (id == NO_INODE || ip->number != 0)
		return ip->number == seen->number;
	for (size_t i = 0; i < w->used && ip->links > 0; i++)
		if (w->inodes[i].number == seen->number &&
		    w->inodes[i].links > 0)
			return false;
	ip->number = seen->number;
	return true;
}

/* readdir(3) turns the ENOENT of a removed directory into an empty listing. */
enum step
step_list(struct world *w, const struct call *c, unsigned name)
{
	struct task *t = find_task(w, c);
	const struct inode *dir = find_inode(w, c);
	uint32_t before = t->facts;

	if (dir->lock != UNLOCKED)
		return BLOCKED;
	if (c->error != 0)
		return end_call(w, c, dir->links == 0 ? ENOENT : 0);
	for (unsigned i = 0; i < NAMES; i++) {
		uint8_t id = dir->entry[i];
		bool guesses = id != NO_INODE && w->inodes[id].number == 0 &&
		    (c->contended >> i & 1) != 0;

		if (!guesses && (t->facts >> i & 1) == 0 &&
		    identify_inode(w, id, &c->seen[i]))
			t->facts |= 1U << i;
	}
	if (t->facts == (1U << NAMES) - 1)
		return end_call(w, c, 0);
	if (t->facts != before)
		return SURE;
	/* The number may also belong to a later inode of this name. */
	if ((t->facts >> name & 1) != 0 ||
	    !identify_inode(w, dir->entry[name], &c->seen[name]))
		return BLOCKED;
	t->facts |= 1U << name;
	return POSSIBLE;
}
