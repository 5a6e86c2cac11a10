/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The model's calls on one inode: linear_model.3, 4 and 6 to 8. */

#include "linear_model.h"

/* The facts of STAT, and those of a read beside one bit for each cell. */
enum {
	HAS_MODE = 1,
	HAS_LINKS = 2,
	HAS_SIZE = 4
};
enum {
	HAS_LENGTH = 1 << CELLS,
	HAS_END = 2 << CELLS
};

static enum step
change_size(struct world *w, const struct call *c, unsigned size)
{
	struct task *t = find_task(w, c);
	struct inode *ip = find_inode(w, c);

	if (t->phase == PUBLISH) {
		memset(ip->cell + size, 0, CELLS - size);
		ip->lock = UNLOCKED;
		return end_change(w, c);
	}
	if (ip->lock != UNLOCKED || c->error != 0)
		return BLOCKED;
	ip->size = size;
	ip->lock = TRUNCATING;
	t->phase = PUBLISH;
	return POSSIBLE;
}

static int
check_open(const struct inode *ip, unsigned flags)
{
	unsigned needs = MAY_READ | (flags & (WRITE | TRUNC) ? MAY_WRITE : 0);

	if ((flags & EXCL) != 0)
		return EEXIST;
	if (ip->type == 'd' && (flags & (CREAT | WRITE | TRUNC)) != 0)
		return EISDIR;
	if (ip->type != 'd' && (flags & DIRECTORY) != 0)
		return ENOTDIR;
	if (ip->type == 'l')
		return ELOOP;
	return ip->type == 'c' || (ip->mode & needs) != needs ? EACCES : 0;
}

/* The file has existed; see look_up_name() for a new one. */
enum step
step_open(struct world *w, const struct call *c)
{
	struct task *t = find_task(w, c);
	int error;

	if (t->phase != DECIDE)
		return change_size(w, c, 0);
	error = check_open(find_inode(w, c), c->flags);
	if (error != 0 || c->error != 0 || (c->flags & TRUNC) == 0)
		return end_call(w, c, error);
	t->phase = CHANGE;
	return SURE;
}

enum step
step_truncate(struct world *w, const struct call *c)
{
	struct task *t = find_task(w, c);
	const struct inode *ip = find_inode(w, c);
	int error = 0;

	if (t->phase != DECIDE)
		return change_size(w, c, c->value);
	if (c->path.len == 0)
		error = w->programs[c->program].may_write ? 0 : EINVAL;
	else if (ip->type != 'f')
		error = ip->type == 'd' ? EISDIR : EINVAL;
	else if ((ip->mode & MAY_WRITE) == 0)
		error = EACCES;
	if (error != 0 || c->error != 0)
		return end_call(w, c, error);
	t->phase = CHANGE;
	return SURE;
}

enum step
step_append(struct world *w, const struct call *c)
{
	struct task *t = find_task(w, c);
	struct inode *ip = find_inode(w, c);

	if (t->phase == PUBLISH) {
		ip->size =
		    MIN(t->goal, (ip->size / PAGE_CELLS + 1) * PAGE_CELLS);
		if (ip->size < t->goal)
			return POSSIBLE;
		ip->lock = UNLOCKED;
		return end_change(w, c);
	}
	if (!w->programs[c->program].may_write)
		return end_call(w, c, EBADF);
	if (ip->lock != UNLOCKED || c->error != 0)
		return BLOCKED;
	t->goal = ip->size + c->len;
	for (unsigned i = ip->size; i < t->goal && i < CELLS; i++)
		ip->cell[i] = (char)c->value;
	ip->lock = LOCKED;
	t->phase = PUBLISH;
	return POSSIBLE;
}

enum step
step_chmod(struct world *w, const struct call *c)
{
	struct inode *ip = find_inode(w, c);

	if (ip->lock != UNLOCKED)
		return BLOCKED;
	ip->mode = c->value;
	return end_change(w, c);
}

/* File systems differ in the links and sizes of directories. */
enum step
step_stat(struct world *w, const struct call *c)
{
	struct task *t = find_task(w, c);
	const struct inode *ip = find_inode(w, c);
	uint32_t before = t->facts;

	if (c->error != 0 || !identify_inode(w, t->at, &c->seen[0]))
		return BLOCKED;
	if (c->mode == ip->mode)
		t->facts |= HAS_MODE;
	if (c->links == ip->links || ip->type == 'd')
		t->facts |= HAS_LINKS;
	if (c->size == ip->size || ip->type != 'f')
		t->facts |= HAS_SIZE;
	if (t->facts == (HAS_MODE | HAS_LINKS | HAS_SIZE))
		return end_call(w, c, 0);
	return t->facts != before ? SURE : BLOCKED;
}

static bool
is_in_last_hole(const struct inode *ip, unsigned cell)
{
	unsigned first = cell - cell % PAGE_CELLS;

	for (unsigned i = first; i < ip->size; i++)
		if (ip->cell[i] != 0)
			return false;
	return first < ip->size;
}

/* Notes a truncation in the task, for linear_model.8. */
static bool
explain_cell(struct task *t, const struct inode *ip, unsigned cell, char seen)
{
	if (seen != CELL_NULS && seen != CELL_MIXED)
		return ip->cell[cell] == seen;
	if (cell < ip->size)
		return (t->cut >> cell & 1) != 0 ||
		    (seen == CELL_NULS && ip->cell[cell] == 0);
	if (ip->lock != TRUNCATING)
		return seen == CELL_NULS && is_in_last_hole(ip, cell);
	t->cut |= 1U << cell;
	return ip->size > 0;
}

enum step
step_read(struct world *w, const struct call *c)
{
	struct task *t = find_task(w, c), before = *t;
	const struct inode *ip = find_inode(w, c);
	unsigned count = strlen(c->data), end = c->value + count;
	uint32_t all = HAS_LENGTH | HAS_END;

	if (ip->type == 'd')
		return end_call(w, c, c->kind == READ ? EISDIR : EINVAL);
	if (c->error != 0 || count > c->len)
		return BLOCKED;
	for (unsigned i = c->value; i < end; i++) {
		all |= 1U << i;
		if ((t->facts >> i & 1) == 0 &&
		    explain_cell(t, ip, i, c->data[i - c->value]))
			t->facts |= 1U << i;
	}
	if (count == 0 || ip->size >= end)
		t->facts |= HAS_LENGTH;
	/* A read looks at the size again before each page. */
	if (count == c->len || ip->size == end ||
	    (ip->size < end && (count == 0 || end % PAGE_CELLS == 0)))
		t->facts |= HAS_END;
	if (t->facts == all)
		return end_call(w, c, 0);
	return t->facts != before.facts || t->cut != before.cut ? SURE :
								  BLOCKED;
}
