/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The model's path walks (linear_model.1), and the end of its calls. */

#include "linear_model.h"

void
init_world(struct world *w, unsigned inodes)
{
	memset(w, 0, sizeof(*w));
	w->used = inodes;
	w->inodes[TOP_INODE].type = 'd';
	w->inodes[TOP_INODE].mode = 0700;
	w->inodes[TOP_INODE].links = 1;
	for (size_t i = 0; i < PROGRAMS; i++)
		w->programs[i].fd[TOP_FD] = TOP_INODE;
}

/* Ends the call with a step that changes nothing for other programs. */
enum step
end_call(struct world *w, const struct call *c, int error)
{
	struct program *p = &w->programs[c->program];

	if (c->error != error)
		return BLOCKED;
	if (c->kind == OPEN && error == 0) {
		p->fd[find_slot(c)] = p->task.at;
		if (find_slot(c) == FILE_FD)
			p->may_write = (c->flags & WRITE) != 0;
	}
	memset(&p->task, 0, sizeof(p->task));
	p->done++;
	return SURE;
}

/* Ends a successful call with a step that other programs can notice. */
enum step
end_change(struct world *w, const struct call *c)
{
	return end_call(w, c, 0) == BLOCKED ? BLOCKED : POSSIBLE;
}

static const struct path *
find_path(const struct task *t, const struct call *c)
{
	return t->second ? &c->to : &c->path;
}

static bool
is_last_name(const struct task *t, const struct call *c)
{
	return t->depth + 1 == find_path(t, c)->len;
}

/* Such a call looks up its last name under the directory's lock. */
static bool
stops_at_parent(const struct task *t, const struct call *c)
{
	return t->second || c->kind == MKDIR || c->kind == SYMLINK ||
	    c->kind == UNLINK || c->kind == RMDIR || c->kind == RENAME;
}

static bool
follows_last_name(const struct call *c)
{
	return c->kind != LINK && (c->flags & (NOFOLLOW | EXCL)) == 0;
}

static void
end_walk(struct task *t, const struct call *c)
{
	t->followed = 0;
	t->depth = 0;
	t->phase = DECIDE;
	if ((c->kind == LINK || c->kind == RENAME) && !t->second) {
		t->from = t->at;
		t->from_name = t->name;
		t->second = true;
		t->phase = BEGIN;
	}
}

static enum step
begin_walk(struct world *w, const struct call *c)
{
	struct task *t = find_task(w, c);
	const struct path *path = find_path(t, c);

	t->at = w->programs[c->program].fd[path->base];
	if (t->at == NO_INODE)
		return end_call(w, c, EBADF);
	t->name = path->name[0];
	t->phase = path->len > 0 ? SEARCH : DECIDE;
	return SURE;
}

static enum step
check_search(struct world *w, const struct call *c)
{
	struct task *t = find_task(w, c);

	if ((find_inode(w, c)->mode & MAY_SEARCH) == 0)
		return end_call(w, c, EACCES);
	if (is_last_name(t, c) && stops_at_parent(t, c))
		end_walk(t, c);
	else
		t->phase = LOOKUP;
	return pass_check(c);
}

static enum step
look_up_name(struct world *w, const struct call *c)
{
	struct task *t = find_task(w, c);
	enum step step = c->contended >> t->name & 1 ? POSSIBLE : SURE;
	uint8_t id = find_inode(w, c)->entry[t->name];
	const struct inode *found = &w->inodes[id];
	bool last = is_last_name(t, c);

	if (id == NO_INODE && last && (c->flags & CREAT) != 0)
		return create_inode(w, c);
	if (id == NO_INODE)
		return end_call(w, c, ENOENT);
	if (found->type == 'l' && (!last || follows_last_name(c))) {
		/* The model does not count the 40 turns of a loop. */
		if ((t->followed >> id & 1) != 0 && c->error == ELOOP)
			return end_call(w, c, ELOOP);
		t->followed |= UINT64_C(1) << id;
		t->name = found->up;
		t->phase = SEARCH;
		return POSSIBLE;
	}
	if (!last && found->type != 'd')
		return end_call(w, c, ENOTDIR);
	t->at = id;
	if (last) {
		end_walk(t, c);
		return step;
	}
	t->followed = 0;
	t->name = find_path(t, c)->name[++t->depth];
	t->phase = SEARCH;
	return step;
}

enum step
take_step(struct world *w, const struct call *c, unsigned choice)
{
	switch (find_task(w, c)->phase) {
	case BEGIN:
		return begin_walk(w, c);
	case SEARCH:
		return check_search(w, c);
	case LOOKUP:
		return look_up_name(w, c);
	default:
		break;
	}
	switch (c->kind) {
	case OPEN:
		return step_open(w, c);
	case MKDIR:
	case SYMLINK:
		return create_inode(w, c);
	case LINK:
		return step_link(w, c);
	case UNLINK:
	case RMDIR:
		return step_remove(w, c);
	case RENAME:
		return step_rename(w, c);
	case CHMOD:
		return step_chmod(w, c);
	case TRUNCATE:
		return step_truncate(w, c);
	case APPEND:
		return step_append(w, c);
	case STAT:
		return step_stat(w, c);
	case LIST:
		return step_list(w, c, choice);
	default:
		return step_read(w, c);
	}
}
