/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Asks each node for its own locks, and for their programs.  The file locks of
 * a node that does not answer come from the copies on other nodes.
 */

#include <errno.h>

#include "base/array.h"
#include "lock_survey.h"

static uint64_t
read_number(const struct cl_field *f, unsigned n, const char *name)
{
	const struct cl_field *x = field_find(f, n, name);

	return x == NULL || x->type == CL_F_NULL ? UNKNOWN : x->num;
}

/* Queries. */

void
survey_note_unknown(struct survey *s, const char *node, const char *why)
{
	const struct cl_field f[] = { text_field("node", node),
		text_field("text", why) };

	(void)table_row(s->unknown, f, NITEMS(f));
}

static int
query_site(struct survey *s, const struct site *at, const char *what,
    const char *arg, struct table *t)
{
	int error;

	if (at->silent)
		return EHOSTUNREACH;
	if (t == NULL)
		return ENOMEM;
	strlcpy(s->sh->at, at->self ? "" : at->name, sizeof(s->sh->at));
	error = shell_show(s->sh, what, arg, table_row, t);
	s->sh->at[0] = '\0';
	return error;
}

static const char *
describe_error(const struct survey *s, int error)
{
	const char *said = s->sh->cl == NULL ? "" : cl_show_end(s->sh->cl);

	return said[0] != '\0' ? said :
	    error == ETIMEDOUT ? "it did not answer in time" :
				 strerror(error);
}

/*
 * Falls back to the whole list for an older daemon; NULL if there is no answer.
 */
static struct table *
fetch_list(struct survey *s, struct site *at, const char *what, const char *arg,
    const char *whole, const char *whole_arg)
{
	struct table *t = table_new();
	int error = query_site(s, at, what, arg, t);

	if (error == ENOENT)
		error = query_site(s, at, whole, whole_arg, t);
	if (error == 0) {
		if (!at->cut && strchr(cl_show_end(s->sh->cl), ';') != NULL) {
			at->cut = true;
			survey_note_unknown(s, at->name,
			    "it has more locks than fit in one reply");
		}
		return t;
	}
	if (!at->silent)
		survey_note_unknown(s, at->name, describe_error(s, error));
	at->silent = true;
	table_free(t);
	return NULL;
}

static struct site *
site_named(struct survey *s, const char *name)
{
	for (unsigned i = 0; i < s->nsites; i++)
		if (strcmp(s->sites[i].name, name) == 0)
			return &s->sites[i];
	return NULL;
}

/* NULL if the lockspace is not a volume mounted on that node. */
static const char *
mount_point(const struct site *at, const char *space)
{
	const struct cl_field *f;
	unsigned n;

	for (unsigned i = 0; at->fs != NULL && i < table_rows(at->fs); i++) {
		f = table_get(at->fs, i, &n);
		if (strcmp(field_str(f, n, "fs"), space) == 0)
			return field_str(f, n, "mount");
	}
	return NULL;
}

static void
take_mode(char mode[8], const char *text)
{
	strlcpy(mode, strcmp(text, "-") == 0 ? "" : text, 8);
}

/* A mount's locks of the types 2 and 5 are named after an inode. */
static uint64_t
glock_inode(const struct lock *l)
{
	if (mount_point(l->site, l->space) == NULL ||
	    (l->resource[0] != '2' && l->resource[0] != '5') ||
	    l->resource[1] != ':')
		return UNKNOWN;
	return strtoull(l->resource + 2, NULL, 16);
}

/* Decodes a row of "locks" or "plocks". */
static struct lock
decode_lock(struct site *at, const struct cl_field *f, unsigned n)
{
	struct lock l = { .site = at,
		.inode = read_number(f, n, "inode"),
		.start = read_number(f, n, "start"),
		.end = read_number(f, n, "end"),
		.pid = read_number(f, n, "pid"),
		.client = read_number(f, n, "client"),
		.since = read_number(f, n, "since_us") };
	static const char orphan[] = "orphan of ";
	const char *persistent = field_str(f, n, "persistent");

	if (strncmp(persistent, orphan, strlen(orphan)) == 0) {
		l.orphan = l.named = true;
		l.pid = strtoull(persistent + strlen(orphan), NULL, 10);
	}
	strlcpy(l.space, field_str(f, n, "lockspace"), sizeof(l.space));
	strlcpy(l.lost, field_str(f, n, "waits_for"), sizeof(l.lost));
	if (l.inode == UNKNOWN) {
		strlcpy(l.call, "cl_lock", sizeof(l.call));
		strlcpy(l.resource, field_str(f, n, "resource"),
		    sizeof(l.resource));
		strlcpy(l.name, field_str(f, n, "name"), sizeof(l.name));
		take_mode(l.held, field_str(f, n, "granted"));
		take_mode(l.wanted, field_str(f, n, "requested"));
	} else {
		strlcpy(l.call, field_str(f, n, "call"), sizeof(l.call));
		take_mode(field_num(f, n, "waits") != 0 ? l.wanted : l.held,
		    field_str(f, n, "mode"));
		/* The pid of an NFS client's lock is any thread of nfsd. */
		l.named = strlcpy(l.command, field_str(f, n, "holder"),
			      sizeof(l.command)) > 0;
	}
	l.file = l.inode == UNKNOWN ? glock_inode(&l) : l.inode;
	return l;
}

static void
append_lock(struct locks *ls, const struct lock *l)
{
	if (ARRAY_GROW(ls->v, ls->room, ls->n))
		ls->v[ls->n++] = *l;
}

bool
lock_same_object(const struct lock *a, const struct lock *b)
{
	return a->inode == b->inode && strcmp(a->call, b->call) == 0 &&
	    strcmp(a->space, b->space) == 0 &&
	    strcmp(a->resource, b->resource) == 0;
}

/* Compares the fields that a row has. */
static bool
same_lock(const struct lock *a, const struct lock *b)
{
	return a->site == b->site && a->pid == b->pid &&
	    a->client == b->client && a->start == b->start &&
	    a->end == b->end && strcmp(a->held, b->held) == 0 &&
	    strcmp(a->wanted, b->wanted) == 0 && lock_same_object(a, b);
}

static bool
has_lock(const struct locks *ls, const struct lock *l)
{
	for (unsigned i = 0; i < ls->n; i++)
		if (same_lock(&ls->v[i], l))
			return true;
	return false;
}

/* Mounts wait all the time, so only their long waits are worth a line. */
static bool
is_listed(const struct survey *s, const struct lock *l)
{
	if (l->wanted[0] == '\0' ||
	    (s->only != NULL && s->only[0] != '\0' &&
		strcmp(s->only, l->space) != 0))
		return false;
	if (l->inode != UNKNOWN || mount_point(l->site, l->space) == NULL)
		return true;
	return s->only != NULL && l->since >= MOUNT_WAIT_US;
}

static void
take_files(struct survey *s, const struct site *from, const struct table *t)
{
	const struct cl_field *f;
	struct site *at;
	struct lock l;
	unsigned n;

	for (unsigned i = 0; t != NULL && i < table_rows(t); i++) {
		f = table_get(t, i, &n);
		at = site_named(s, field_str(f, n, "node"));
		if (at == NULL || (at != from && !at->silent))
			continue;
		l = decode_lock(at, f, n);
		if (at != from && has_lock(&s->files, &l))
			continue;
		append_lock(&s->files, &l);
		if (is_listed(s, &l))
			append_lock(&s->waiting, &l);
	}
}

static void
take_waiting(struct survey *s, struct site *at, const struct table *t)
{
	const struct cl_field *f;
	struct lock l;
	unsigned n;

	for (unsigned i = 0; t != NULL && i < table_rows(t); i++) {
		f = table_get(t, i, &n);
		l = decode_lock(at, f, n);
		if (is_listed(s, &l))
			append_lock(&s->waiting, &l);
	}
}

/* The row with that text in that column, or else a row without fields. */
static const struct cl_field *
find_row(const struct table *t, const char *column, const char *text,
    unsigned *n)
{
	const struct cl_field *f;

	for (unsigned i = 0; t != NULL && i < table_rows(t); i++) {
		f = table_get(t, i, n);
		if (strcmp(field_str(f, *n, column), text) == 0)
			return f;
	}
	*n = 0;
	return NULL;
}

/*
 * A call that needs a lost node's lock waits in its mount, without a request.
 * After ten seconds the mount names the file and process of its oldest call.
 */
static void
take_fence_wait(struct survey *s, struct site *at, unsigned volume)
{
	struct lock l = { .site = at,
		.call = "access",
		.wanted = "any",
		.end = UNKNOWN };
	unsigned n;
	const struct cl_field *f = table_get(at->fs, volume, &n);
	struct table *t;
	const char *pid;

	strlcpy(l.space, field_str(f, n, "fs"), sizeof(l.space));
	strlcpy(l.resource, "a file", sizeof(l.resource));
	l.since = field_num(f, n, "waits_us");
	l.pid = read_number(f, n, "pid");
	l.inode = l.file = UNKNOWN;
	if (field_num(f, n, "waiting") == 0 || !is_listed(s, &l))
		return;
	t = fetch_list(s, at, "lockspaces", "", "lockspaces", "");
	f = find_row(t, "lockspace", l.space, &n);
	strlcpy(l.lost, field_str(f, n, "waits_for"), sizeof(l.lost));
	table_free(t);
	t = fetch_list(s, at, "fs-troubles", l.space, "fs", "");
	f = find_row(t, "kind", "waits", &n);
	if ((pid = strstr(field_str(f, n, "cause"), FAULT_PID_MARK)) != NULL) {
		l.pid = strtoull(pid + strlen(FAULT_PID_MARK), NULL, 10);
		l.inode = l.file = field_num(f, n, "inode");
		l.resource[0] = '\0';
	} else {
		strlcpy(l.command, "mount.gfs", sizeof(l.command));
		l.named = true;
	}
	table_free(t);
	if (l.lost[0] != '\0')
		append_lock(&s->waiting, &l);
}

void
survey_ask_all(struct survey *s)
{
	struct table *files[CL_NODES_MAX], *t;
	struct site *at;
	unsigned i, n = s->nsites;

	for (i = 0; i < n; i++) {
		at = &s->sites[i];
		at->fs = fetch_list(s, at, "fs", "", "fs", "");
		t = fetch_list(s, at, "locks-waiting", "", "locks", "");
		take_waiting(s, at, t);
		table_free(t);
		for (unsigned k = 0; at->fs != NULL && k < table_rows(at->fs);
		     k++)
			take_fence_wait(s, at, k);
		files[i] = fetch_list(s, at, "plocks-wanted", "", "plocks", "");
	}
	for (i = 0; i < n; i++) {
		take_files(s, &s->sites[i], files[i]);
		table_free(files[i]);
	}
}

/* Fetches the locks on w's resource, unless an earlier waiter has done so. */
void
survey_ask_resource(struct survey *s, const struct lock *w)
{
	const struct cl_field *f;
	struct table *t;
	struct lock l;
	char arg[128];
	unsigned n;

	for (const struct lock *before = s->waiting.v; before < w; before++)
		if (lock_same_object(before, w))
			return;
	strlcpy(arg, w->space, sizeof(arg));
	strlcat(arg, " ", sizeof(arg));
	strlcat(arg, w->resource, sizeof(arg));
	for (struct site *at = s->sites; at < s->sites + s->nsites; at++) {
		t = fetch_list(s, at, "locks-on", arg, "locks", w->space);
		for (unsigned i = 0; t != NULL && i < table_rows(t); i++) {
			f = table_get(t, i, &n);
			l = decode_lock(at, f, n);
			if (lock_same_object(&l, w))
				append_lock(&s->resources, &l);
		}
		table_free(t);
	}
}

/* Names of programs and files. */

/* Searches on this node with the user's privileges, as `fs` does. */
void
survey_search_local(struct survey *s, struct lock *l)
{
	struct file_users u = { .pid = l->pid };
	const char *dir = NULL;
	bool patient = true;

	for (unsigned i = 0; i < s->nsites; i++)
		if (s->sites[i].self)
			dir = mount_point(&s->sites[i], l->space);
	if (s->search_ends == 0)
		s->search_ends = time(NULL) + SEARCH_S;
	if (dir == NULL || time(NULL) >= s->search_ends)
		return;
	fs_find_users(s->sh, dir, l->file, &u, &patient);
	strlcpy(l->path, u.path, sizeof(l->path));
	if (l->site->self && u.command[0] != '\0')
		strlcpy(l->command, u.command, sizeof(l->command));
}

/* Asks by process and file; with "" by process alone; with NULL by client. */
static void
ask_program(struct survey *s, struct lock *l, const char *volume)
{
	struct table *t = table_new();
	const struct cl_field *f;
	char arg[128];
	unsigned n;
	int error;

	if (volume == NULL)
		snprintf(arg, sizeof(arg), "%llu",
		    (unsigned long long)l->client);
	else
		snprintf(arg, sizeof(arg), "%llu %llu %s",
		    (unsigned long long)l->pid, (unsigned long long)l->file,
		    volume);
	error = query_site(s, l->site, SHOW_PROGRAM, arg, t);
	if (error == 0 && table_rows(t) == 1) {
		f = table_get(t, 0, &n);
		l->pid = field_num(f, n, "pid");
		if (l->command[0] == '\0')
			strlcpy(l->command, field_str(f, n, "command"),
			    sizeof(l->command));
		strlcpy(l->path, field_str(f, n, "path"), sizeof(l->path));
		strlcpy(l->open_in, field_str(f, n, "open_in"),
		    sizeof(l->open_in));
	} else if (error == EPERM) {
		s->denied = true;
	} else {
		l->site->nameless = true;
		survey_note_unknown(s, l->site->name,
		    error == ENOENT ?
			"the names of its programs, because that node or this "
			"one runs an earlier clusterd" :
			describe_error(s, error));
	}
	table_free(t);
}

static bool
names_programs(const struct survey *s, const struct site *at)
{
	return !s->denied && !at->nameless && !at->silent;
}

/* A mount's lock on an inode has both a client and a file. */
void
survey_name_program(struct survey *s, struct lock *l)
{
	if (l->named)
		return;
	l->named = true;
	if (l->inode == UNKNOWN && names_programs(s, l->site))
		ask_program(s, l, NULL);
	/* A blocked call proves the pid, though it has no open file yet. */
	if (strcmp(l->call, "access") == 0 && names_programs(s, l->site))
		ask_program(s, l, "");
	if (l->file != UNKNOWN && names_programs(s, l->site))
		ask_program(s, l, l->space);
}
