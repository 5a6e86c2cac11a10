/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Collects findings, and prints them at the end with the paths that their
 * inodes have in the repaired volume.
 */

#include <limits.h>
#include <stdarg.h>
#include <wchar.h>
#include <wctype.h>

#include "check_int.h"

enum {
	FINDINGS_MAX = 100000,
	LINES_MAX =
	    2 * FINDINGS_MAX, /* so that findings never hide all losses */
	TEXT_MAX = 256,
	ESCAPED_MAX = 4 * GFS2_FNAMESIZE + 1
};

/* Names are users' bytes: only what the locale can print stays as it is. */
static char *
escape_name(const struct dent *d)
{
	char out[ESCAPED_MAX], *p = out;
	size_t len = d->h.name_len, n;
	mbstate_t state;
	wchar_t wc;

	for (size_t i = 0; i < len; i += n) {
		memset(&state, 0, sizeof(state));
		n = mbrtowc(&wc, d->name + i, len - i, &state);
		if (n >= 1 && n <= len - i && wc != L'\\' &&
		    iswprint((wint_t)wc)) {
			p = mempcpy(p, d->name + i, n);
		} else {
			n = 1;
			p +=
			    snprintf(p, 5, "\\%03o", (unsigned char)d->name[i]);
		}
	}
	return strndup(out, (size_t)(p - out));
}

char *
check_path(struct check *c, const char *dir, const struct dent *d)
{
	char *name = escape_name(d), *path = name;
	size_t len = dir != NULL ? strlen(dir) : 0;

	/* A path that is too long loses its start. */
	if (name != NULL && dir != NULL) {
		if (asprintf(&path, "%s%s/%s", len > PATH_MAX ? "..." : "",
			dir + (len - MIN(len, (size_t)PATH_MAX)), name) == -1)
			path = NULL;
		free(name);
	}
	(void)check_ok(c, path == NULL ? ENOMEM : 0);
	return path;
}

static void PRINTF_LIKE(5, 0) add_finding(struct check *c, size_t limit,
    uint64_t inode, const char *name, const char *fmt, va_list ap)
{
	struct check_run *run = c->run;
	struct finding f = { .inode = inode };
	size_t n = run->findings.n;
	char text[TEXT_MAX];

	if (c->error != 0)
		return; /* it may rest on a failed read */
	if (n >= limit || run->opts->line == NULL) {
		run->unlisted++;
		return;
	}
	(void)vsnprintf(text, sizeof(text), fmt, ap);
	f.text = strdup(text);
	f.name = name != NULL ? strdup(name) : NULL;
	if (f.text != NULL && (name == NULL || f.name != NULL))
		PUSH(c, run->findings, f);
	if (run->findings.n == n) {
		free(f.text);
		free(f.name);
		(void)check_ok(c, ENOMEM);
	}
}

void
check_found(struct check *c, uint64_t inode, const char *fmt, ...)
{
	va_list ap;

	c->run->res->findings++;
	va_start(ap, fmt);
	add_finding(c, FINDINGS_MAX, inode, NULL, fmt, ap);
	va_end(ap);
}

void
check_found_entry(struct check *c, uint64_t dir, const struct dent *d,
    const char *fmt, ...)
{
	char *name = check_path(c, NULL, d);
	va_list ap;

	c->run->res->findings++;
	va_start(ap, fmt);
	add_finding(c, FINDINGS_MAX, dir, name, fmt, ap);
	va_end(ap);
	free(name);
}

void
check_lose(struct check *c, uint64_t inode, const char *path, uint64_t bytes,
    const char *fmt, ...)
{
	struct check_result *res = c->run->res;
	va_list ap;

	res->losses++;
	res->lost_bytes += MIN(bytes, dev_size(c->vol.dev) - res->lost_bytes);
	va_start(ap, fmt);
	add_finding(c, LINES_MAX, inode, path, fmt, ap);
	va_end(ap);
}

void
check_note(struct check *c, const char *fmt, ...)
{
	va_list ap;

	va_start(ap, fmt);
	add_finding(c, FINDINGS_MAX, 0, NULL, fmt, ap);
	va_end(ap);
}

struct link {
	uint64_t dir;
	char *name;
};

struct paths {
	struct check *c;
	struct map wanted; /* by inode: index of its link + 1, or 0 */
	VEC(struct link) links;
};

static void
note_link(struct walk *w, uint64_t in, const struct dent *d)
{
	struct paths *p = w->arg;
	uint64_t *index = map_find(&p->wanted, d->h.num.addr);

	if (index == NULL || *index != 0)
		return;
	PUSH(p->c, p->links, (struct link){ w->di.num.addr, escape_name(d) });
	*index = p->links.n;
}

/* The first search finds the inodes' names, the second their ancestors'. */
static void
find_paths(struct check *c, struct paths *p)
{
	static const struct walk_ops ops = { .entry = note_link };
	const struct dirinfo *dir;
	struct map ancestors = { 0 };

	for (size_t i = 0; i < c->run->findings.n; i++)
		if (c->run->findings.v[i].inode != 0)
			(void)check_slot(c, &p->wanted,
			    c->run->findings.v[i].inode);
	for (size_t i = 0; p->wanted.used > 0 && i < c->dirs.n; i++)
		(void)check_walk(c, c->dirs.v[i].addr, &ops, p);
	for (size_t i = 0; i < p->links.n; i++)
		for (dir = check_dir(c, p->links.v[i].dir);
		     dir != NULL && c->error == 0 &&
		     (*check_slot(c, &ancestors, dir->addr))++ == 0;
		     dir = check_dir(c, dir->parent.addr))
			(void)check_slot(c, &p->wanted, dir->addr);
	for (size_t i = 0; i < ancestors.size; i++)
		if (ancestors.slots[i].key != 0)
			(void)check_walk(c, ancestors.slots[i].key, &ops, p);
	map_free(&ancestors);
}

/* Fills the buffer from its end.  The top that is unknown becomes a number. */
static const char *
path_of(const struct paths *p, uint64_t inode, char buf[PATH_MAX])
{
	const struct sb *sb = &p->c->sb;
	char *at = buf + PATH_MAX - 1, top[32] = "";
	const struct link *link;
	const uint64_t *index;
	size_t len;

	*at = '\0';
	while (inode != sb->root.addr &&
	    (index = map_find(&p->wanted, inode)) != NULL && *index != 0) {
		link = &p->links.v[*index - 1];
		if (link->name == NULL)
			break;
		len = strlen(link->name);
		if (len + 1 + sizeof(top) > (size_t)(at - buf))
			break;
		at = memcpy(at - len, link->name, len);
		*--at = '/';
		inode = link->dir;
	}
	if (inode == sb->master.addr)
		(void)snprintf(top, sizeof(top), "(system)");
	else if (inode != sb->root.addr)
		(void)snprintf(top, sizeof(top), "(inode %" PRIu64 ")", inode);
	for (len = strlen(top); len > 0; len--)
		*--at = top[len - 1];
	return at;
}

void
check_report(struct check *c)
{
	const struct check_run *run = c->run;
	char path[PATH_MAX], line[2 * PATH_MAX + ESCAPED_MAX + TEXT_MAX + 16];
	struct paths p = { .c = c };
	const char *where;

	if (run->opts->line == NULL)
		return;
	find_paths(c, &p);
	for (size_t i = 0; i < run->findings.n; i++) {
		const struct finding *f = &run->findings.v[i];

		where = f->inode != 0 ? path_of(&p, f->inode, path) : "";
		(void)snprintf(line, sizeof(line), "%s%s%s%s%s", where,
		    f->name != NULL || (f->inode != 0 && *where == '\0') ? "/" :
									   "",
		    f->name != NULL ? f->name : "", f->inode != 0 ? ": " : "",
		    f->text);
		run->opts->line(run->opts->arg, line);
	}
	(void)snprintf(line, sizeof(line),
	    "%" PRIu64 " more findings are not listed", run->unlisted);
	if (run->unlisted > 0)
		run->opts->line(run->opts->arg, line);
	for (size_t i = 0; i < p.links.n; i++)
		free(p.links.v[i].name);
	free(p.links.v);
	map_free(&p.wanted);
}

void
check_forget(struct check_run *run)
{
	for (size_t i = 0; i < run->findings.n; i++) {
		free(run->findings.v[i].name);
		free(run->findings.v[i].text);
	}
	free(run->findings.v);
	memset(&run->findings, 0, sizeof(run->findings));
	run->unlisted = 0;
	map_free(&run->unnamed);
	map_free(&run->garbled);
	map_free(&run->lost);
}
