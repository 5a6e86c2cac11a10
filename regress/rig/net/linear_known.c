/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The differences that gfs(5) states under CORNER CASES.  The kernel derives
 * wrong errors from answers of different moments, so each needs a rival: a
 * successful change by another node.  A successful change, a listing, and the
 * bytes of sendfile(2) and splice(2) are never excused.
 */

#include <errno.h>

#include "linear.h"

static bool
overlaps(const struct call *a, const struct call *b)
{
	return a->start < b->end && b->start < a->end;
}

static bool
changes_names(const struct call *c)
{
	return c->kind == OPEN ? (c->flags & CREAT) != 0 : c->kind <= RENAME;
}

static bool
ends_in_same_name(const struct path *a, const struct path *b)
{
	return a->name[a->len - 1] == b->name[b->len - 1];
}

static bool
is_contended_rename(const struct call *c, const struct call *rival)
{
	const struct path *new = c->kind == LINK ? &c->to : &c->path;

	if (c->kind == RENAME)
		return (c->error == EEXIST || c->error == EISDIR ||
			   c->error == ENOTDIR) &&
		    changes_names(rival) && overlaps(c, rival);
	if (c->kind != LINK && c->kind != MKDIR && c->kind != SYMLINK)
		return false;
	return c->error == ESTALE && rival->kind == RENAME &&
	    (ends_in_same_name(new, &rival->to) ||
		((rival->flags & EXCHANGE) != 0 &&
		    ends_in_same_name(new, &rival->path)));
}

static bool
is_contended_mode(const struct call *c, const struct call *rival)
{
	return c->kind > OPEN && c->kind <= RENAME && c->error == EACCES &&
	    rival->kind == CHMOD && overlaps(c, rival);
}

static const struct {
	const char *title; /* in gfs(5) */
	bool (*applies)(const struct call *, const struct call *rival);
} cases[] = {
	{ "Contended rename", is_contended_rename },
	{ "Contended mode", is_contended_mode },
};

/*
 * Has the call seen a running change of a file, before that change's node sends
 * the file?  The sending call stays in the history, so its bytes are judged.
 */
static bool
is_ahead_of_sender(const struct history *h, const struct call *c,
    const struct call *change)
{
	if ((c->kind != STAT && c->kind != READ) || !overlaps(c, change))
		return false;
	if (change->kind != TRUNCATE && change->kind != APPEND &&
	    (change->flags & TRUNC) == 0)
		return false;
	for (const struct call *s = h->calls; s < h->calls + h->count; s++)
		if (s->kind >= SENDFILE && s->start > c->end &&
		    s->start < change->end &&
		    s->program / PER_NODE == change->program / PER_NODE)
			return true;
	return false;
}

static const char *
find_excuse(const struct history *h, const struct call *c)
{
	for (const struct call *r = h->calls; r < h->calls + h->count; r++) {
		if (r->error == 0 && is_ahead_of_sender(h, c, r))
			return "Unfinished write";
		if (r->error != 0 || r->start > c->end ||
		    r->program / PER_NODE == c->program / PER_NODE)
			continue;
		for (size_t i = 0; i < NITEMS(cases); i++)
			if (cases[i].applies(c, r))
				return cases[i].title;
	}
	return NULL;
}

/* Prints the calls that it drops, and returns their count. */
size_t
drop_excused_calls(struct history *h)
{
	size_t all = h->count;

	for (size_t i = h->count; i-- > 0;) {
		const char *title = find_excuse(h, &h->calls[i]);

		if (title == NULL)
			continue;
		printf("# not judged: ");
		print_call(&h->calls[i], title);
		h->calls[i] = h->calls[--h->count];
	}
	return all - h->count;
}
