/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Formats the members' reasons for refusing a text as one answer.  Members with
 * the same reason share a sentence, and all that need a copy of the file share
 * one command.  A reason or a command is shown whole or not at all.
 */

#include <stdio.h>

#include "conf_commit_internal.h"
#include "core/common/names.h"

#define COPY_ONE   ": first type  scp "
#define NAMES_ROOM 60 /* bytes for the names before a reason */

struct line {
	char *text;
	size_t size, len;
	const struct conf_commit *r;
};

void
refusals_add(struct refusals *all, unsigned member, const char *why)
{
	const char *copy = strstr(why, SIG_UNTRUSTED);
	size_t len = strlen(why);
	unsigned i;

	all->members |= UINT64_C(1) << member;
	if (copy != NULL) {
		all->copy |= UINT64_C(1) << member;
		len = (size_t)(copy - why) + strcspn(copy, ":");
	}
	for (i = 0; i < all->n; i++)
		if (strncmp(all->v[i].why, why, len) == 0 &&
		    all->v[i].why[len] == '\0')
			break;
	if (i == NITEMS(all->v))
		return;
	if (i == all->n)
		(void)snprintf(all->v[all->n++].why, CONF_COMMIT_WHY, "%.*s",
		    (int)len, why);
	all->v[i].members |= UINT64_C(1) << member;
}

static void
put_text(struct line *l, const char *text)
{
	(void)strlcat(l->text, text, l->size);
	l->len = strlen(l->text);
}

/*
 * Appends as many names as fit, at least one.  Returns the remaining members.
 */
static uint64_t
put_names(struct line *l, uint64_t members, const char *between, size_t room)
{
	size_t begin = l->len;

	for (unsigned i = 0; i < l->r->view.n; i++) {
		uint16_t id = l->r->view.members[i].node;
		const struct node_label name = names_get_label(l->r->conf, id);

		if ((members >> i & 1) == 0)
			continue;
		if (l->len > begin &&
		    l->len - begin + strlen(between) + strlen(name.text) > room)
			break;
		put_text(l, l->len > begin ? between : "");
		put_text(l, name.text);
		members &= ~(UINT64_C(1) << i);
	}
	return members;
}

static void
put_count(struct line *l, const char *before, uint64_t members,
    const char *after)
{
	char number[12];
	unsigned n = 0;

	if (members == 0)
		return;
	for (; members != 0; members >>= 1)
		n += members & 1;
	(void)snprintf(number, sizeof(number), "%u", n);
	put_text(l, before);
	put_text(l, number);
	put_text(l, after);
}

static void
put_command(struct line *l, uint64_t members)
{
	static const char more[] = " more nodes, which the next try names)";
	const char *file = l->r->q.file;
	bool one = (members & (members - 1)) == 0;
	size_t rest =
	    2 * strlen(file) + strlen(l->r->q.advice) + sizeof(more) + 64;

	if (one) {
		put_text(l, COPY_ONE);
		put_text(l, file);
		put_text(l, " ");
		(void)put_names(l, members, "", 0);
		put_text(l, ":");
		put_text(l, file);
		return;
	}
	put_text(l, ": first type  for n in ");
	members = put_names(l, members, " ", l->size - l->len - rest);
	put_text(l, "; do scp ");
	put_text(l, file);
	put_text(l, " $n:");
	put_text(l, file);
	put_text(l, "; done");
	put_count(l, "  (and so for ", members, more);
}

/* Appends the reasons of the members in `of', up to limit bytes. */
static uint64_t
put_reasons(struct line *l, const struct refusals *all, uint64_t of,
    size_t begin, size_t limit)
{
	uint64_t shown = 0;

	for (unsigned i = 0; i < all->n; i++) {
		if ((all->v[i].members & of) == 0 ||
		    (l->len > begin &&
			l->len + NAMES_ROOM + 20 + strlen(all->v[i].why) >
			    limit))
			continue;
		put_text(l, l->len > begin ? "; " : "");
		put_count(l, " and ",
		    put_names(l, all->v[i].members, ", ", NAMES_ROOM), " more");
		put_text(l, ": ");
		put_text(l, all->v[i].why);
		shown |= all->v[i].members;
	}
	return shown;
}

void
refusals_put(const struct conf_commit *r, char text[CONF_COMMIT_ANSWER])
{
	const struct refusals *all = &r->p.noes;
	struct line l = { text, CONF_COMMIT_ANSWER, strlen(text), r };
	size_t begin = l.len;
	uint64_t shown;

	if (all->copy == 0 || (all->members & ~all->copy) != 0) {
		/* A copy does not help while these reasons remain. */
		shown = put_reasons(&l, all, ~all->copy, begin, 700);
		put_count(&l, l.len > begin ? "; " : "", all->members & ~shown,
		    " more nodes have other reasons, which the next try shows");
		return;
	}
	(void)put_reasons(&l, all, all->copy, begin, 350);
	if (r->q.file[0] != '\0')
		put_command(&l, all->copy);
	if (r->q.advice[0] != '\0') {
		put_text(&l, r->q.file[0] != '\0' ? "  " : ": ");
		put_text(&l, r->q.advice);
	}
}
