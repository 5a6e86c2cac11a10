/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Lists, for `why lock` and `locks --waiting`, the programs that wait for locks
 * and those that block them.  Each node is asked for its own locks.  The file
 * locks of a node that does not answer come from the copies on other nodes.
 */

#include <errno.h>
#include <time.h>

#include "base/proto.h"
#include "shell/ui/shell.h"

enum {
	WAITERS_WHY = 50, /* the longest waiting */
	WAITERS_MAX = 1000,
	HOLDERS_MAX = 16, /* of each */
	MOUNT_WAIT_US = 1000000,
	SEARCH_S = 5,
	TEXT = ROW_TEXT_MAX + 1
};
#define UNKNOWN UINT64_MAX

struct site {
	char name[33];
	bool self;
	bool silent;   /* it failed, and is not asked again */
	bool nameless; /* it does not name programs */
	bool cut;      /* an answer was truncated */
	struct table *fs;
};

/* A lock on a file or resource that is held, requested, or both. */
struct lock {
	struct site *site;
	char space[72], resource[TEXT], call[8];
	char held[8], wanted[8]; /* modes, or "" */
	char lost[33];		 /* it waits for this node's fence, or "" */
	uint64_t inode, start, end, pid, client, since;
	uint64_t file; /* the inode, also of a mount's lock; or UNKNOWN */
	bool orphan;   /* pid has left it */
	/* From name_program(). */
	bool named;
	char command[32], path[TEXT], open_in[TEXT];
};

struct locks {
	struct lock *v;
	unsigned n, room;
};

struct survey {
	struct shell *sh;
	struct site sites[CL_NODES_MAX];
	unsigned nsites;
	const char *only; /* `locks --waiting`: a lockspace or ""; else NULL */
	struct locks files, waiting;
	struct locks
	    resources; /* all locks on the resources asked for so far */
	struct table *waits, *unknown;
	FILE *out; /* NULL: no text */
	bool denied;
	time_t search_ends; /* deadline for path searches */
};

static struct cl_field
text_cell(const char *name, const char *text)
{
	struct cl_field f = { .type = text[0] == '\0' ? CL_F_NULL : CL_F_STR };

	strlcpy(f.name, name, sizeof(f.name));
	strlcpy(f.str, text, sizeof(f.str));
	return f;
}

static struct cl_field
number_cell(const char *name, uint64_t n)
{
	struct cl_field f = { .type = n == UNKNOWN ? CL_F_NULL : CL_F_U64,
		.num = n };

	strlcpy(f.name, name, sizeof(f.name));
	return f;
}

static uint64_t
number(const struct cl_field *f, unsigned n, const char *name)
{
	const struct cl_field *x = field(f, n, name);

	return x == NULL || x->type == CL_F_NULL ? UNKNOWN : x->num;
}

/* Queries. */

static void
note_unknown(struct survey *s, const char *node, const char *why)
{
	const struct cl_field f[] = { text_cell("node", node),
		text_cell("text", why) };

	(void)table_row(s->unknown, f, NITEMS(f));
}

static int
ask(struct survey *s, const struct site *at, const char *what, const char *arg,
    struct table *t)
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
reason(const struct survey *s, int error)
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
list(struct survey *s, struct site *at, const char *what, const char *arg,
    const char *whole, const char *whole_arg)
{
	struct table *t = table_new();
	int error = ask(s, at, what, arg, t);

	if (error == ENOENT)
		error = ask(s, at, whole, whole_arg, t);
	if (error == 0) {
		if (!at->cut && strchr(cl_show_end(s->sh->cl), ';') != NULL) {
			at->cut = true;
			note_unknown(s, at->name,
			    "it has more locks than fit in one reply");
		}
		return t;
	}
	if (!at->silent)
		note_unknown(s, at->name, reason(s, error));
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
lock_of(struct site *at, const struct cl_field *f, unsigned n)
{
	struct lock l = { .site = at,
		.inode = number(f, n, "inode"),
		.start = number(f, n, "start"),
		.end = number(f, n, "end"),
		.pid = number(f, n, "pid"),
		.client = number(f, n, "client"),
		.since = number(f, n, "since_us") };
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
		take_mode(l.held, field_str(f, n, "granted"));
		take_mode(l.wanted, field_str(f, n, "requested"));
	} else {
		strlcpy(l.call, field_str(f, n, "call"), sizeof(l.call));
		take_mode(field_num(f, n, "waits") != 0 ? l.wanted : l.held,
		    field_str(f, n, "mode"));
	}
	l.file = l.inode == UNKNOWN ? glock_inode(&l) : l.inode;
	return l;
}

static void
add(struct locks *ls, const struct lock *l)
{
	struct lock *more;

	if (ls->n == ls->room) {
		more = reallocarray(ls->v, 2 * ls->room + 16, sizeof(*more));
		if (more == NULL)
			return;
		ls->v = more;
		ls->room = 2 * ls->room + 16;
	}
	ls->v[ls->n++] = *l;
}

static bool
same_object(const struct lock *a, const struct lock *b)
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
	    strcmp(a->wanted, b->wanted) == 0 && same_object(a, b);
}

static bool
has(const struct locks *ls, const struct lock *l)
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
		l = lock_of(at, f, n);
		if (at != from && has(&s->files, &l))
			continue;
		add(&s->files, &l);
		if (is_listed(s, &l))
			add(&s->waiting, &l);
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
		l = lock_of(at, f, n);
		if (is_listed(s, &l))
			add(&s->waiting, &l);
	}
}

static void
ask_all(struct survey *s)
{
	struct table *files[CL_NODES_MAX], *t;
	struct site *at;
	unsigned i, n = s->nsites;

	for (i = 0; i < n; i++) {
		at = &s->sites[i];
		at->fs = list(s, at, "fs", "", "fs", "");
		t = list(s, at, "locks-waiting", "", "locks", "");
		take_waiting(s, at, t);
		table_free(t);
		files[i] = list(s, at, "plocks-wanted", "", "plocks", "");
	}
	for (i = 0; i < n; i++) {
		take_files(s, &s->sites[i], files[i]);
		table_free(files[i]);
	}
}

/* Fetches the locks on w's resource, unless an earlier waiter has done so. */
static void
ask_resource(struct survey *s, const struct lock *w)
{
	const struct cl_field *f;
	struct table *t;
	struct lock l;
	char arg[128];
	unsigned n;

	for (const struct lock *before = s->waiting.v; before < w; before++)
		if (same_object(before, w))
			return;
	strlcpy(arg, w->space, sizeof(arg));
	strlcat(arg, " ", sizeof(arg));
	strlcat(arg, w->resource, sizeof(arg));
	for (struct site *at = s->sites; at < s->sites + s->nsites; at++) {
		t = list(s, at, "locks-on", arg, "locks", w->space);
		for (unsigned i = 0; t != NULL && i < table_rows(t); i++) {
			f = table_get(t, i, &n);
			l = lock_of(at, f, n);
			if (same_object(&l, w))
				add(&s->resources, &l);
		}
		table_free(t);
	}
}

/* Names of programs and files. */

/* Searches on this node with the user's privileges, as `fs` does. */
static void
search_local(struct survey *s, struct lock *l)
{
	struct table *file = table_new(), *found = NULL;
	const struct cl_field *f;
	const char *dir = NULL;
	char programs[TEXT], pid[32], *at;
	unsigned n;

	for (unsigned i = 0; i < s->nsites; i++)
		if (s->sites[i].self)
			dir = mount_point(&s->sites[i], l->space);
	if (s->search_ends == 0)
		s->search_ends = time(NULL) + SEARCH_S;
	if (file != NULL && dir != NULL && time(NULL) < s->search_ends) {
		const struct cl_field row[] = { text_cell("mount", dir),
			number_cell("inode", l->file) };

		if (table_row(file, row, NITEMS(row)))
			found = fs_with_users(s->sh, file);
	}
	if (found != NULL && table_rows(found) == 1) {
		f = table_get(found, 0, &n);
		strlcpy(l->path, field_str(f, n, "path"), sizeof(l->path));
		strlcpy(programs, field_str(f, n, "programs"),
		    sizeof(programs));
		snprintf(pid, sizeof(pid), " (%llu)",
		    (unsigned long long)l->pid);
		if (l->site->self && (at = strstr(programs, pid)) != NULL) {
			*at = '\0';
			at = strrchr(programs, ',');
			strlcpy(l->command,
			    at == NULL || at[1] == '\0' ? programs : at + 2,
			    sizeof(l->command));
		}
	}
	table_free(found);
	table_free(file);
}

/* Asks by the lock's client, or else by its process and file. */
static void
ask_program(struct survey *s, struct lock *l, bool by_client)
{
	struct table *t = table_new();
	const struct cl_field *f;
	char arg[128];
	unsigned n;
	int error;

	if (by_client)
		snprintf(arg, sizeof(arg), "%llu",
		    (unsigned long long)l->client);
	else
		snprintf(arg, sizeof(arg), "%llu %llu %s",
		    (unsigned long long)l->pid, (unsigned long long)l->file,
		    l->space);
	error = ask(s, l->site, SHOW_PROGRAM, arg, t);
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
		note_unknown(s, l->site->name,
		    error == ENOENT ?
			"the names of its programs, because that node or this "
			"one runs an earlier clusterd" :
			reason(s, error));
	}
	table_free(t);
}

static bool
names_programs(const struct survey *s, const struct site *at)
{
	return !s->denied && !at->nameless && !at->silent;
}

/* A mount's lock on an inode has both a client and a file. */
static void
name_program(struct survey *s, struct lock *l)
{
	if (l->named)
		return;
	l->named = true;
	if (l->inode == UNKNOWN && names_programs(s, l->site))
		ask_program(s, l, true);
	if (l->file != UNKNOWN && names_programs(s, l->site))
		ask_program(s, l, false);
}

/* Conflicts. */

static bool
modes_conflict(const char *a, const char *b)
{
	static const char *const pairs[] = { "CR EX", "CW PR", "CW PW", "CW EX",
		"PR PW", "PR EX", "PW PW", "PW EX", "EX EX", "read write",
		"write write" };
	char ab[20], ba[20];

	snprintf(ab, sizeof(ab), "%.8s %.8s", a, b);
	snprintf(ba, sizeof(ba), "%.8s %.8s", b, a);
	for (unsigned i = 0; i < NITEMS(pairs); i++)
		if (strcmp(pairs[i], ab) == 0 || strcmp(pairs[i], ba) == 0)
			return true;
	return false;
}

/*
 * Causes by likelihood; each is tried only if no lock matches an earlier one.
 */
enum cause {
	BY_HOLDER,
	BY_OWN_PROCESS, /* through another open file, or another request */
	BY_QUEUE,	/* requests for a resource are granted in order */
	CAUSES
};

static bool
in_the_way(const struct lock *h, const struct lock *w, enum cause cause)
{
	bool own = h->site == w->site && h->pid == w->pid;

	if (!same_object(h, w))
		return false;
	if (w->inode != UNKNOWN) {
		own = own && strcmp(w->call, "fcntl") == 0;
		return cause == (own ? BY_OWN_PROCESS : BY_HOLDER) &&
		    h->start <= w->end && w->start <= h->end &&
		    modes_conflict(h->held, w->wanted);
	}
	own = h->site == w->site && h->client == w->client &&
	    strcmp(h->held, w->held) == 0 && strcmp(h->wanted, w->wanted) == 0;
	if (own)
		return false; /* the waiter itself */
	if (cause == BY_QUEUE)
		return h->wanted[0] != '\0' &&
		    (h->held[0] != '\0' || h->since > w->since);
	return cause == BY_HOLDER && modes_conflict(h->held, w->wanted);
}

/* Output. */

static void
format_program(char *text, size_t size, const struct lock *l)
{
	if (l->orphan)
		snprintf(text, size, "an orphan of pid %llu on %s",
		    (unsigned long long)l->pid, l->site->name);
	else if (l->command[0] != '\0')
		snprintf(text, size, "%s (pid %llu) on %s", l->command,
		    (unsigned long long)l->pid, l->site->name);
	else if (l->pid != UNKNOWN)
		snprintf(text, size, "pid %llu on %s",
		    (unsigned long long)l->pid, l->site->name);
	else
		snprintf(text, size, "client %llu on %s",
		    (unsigned long long)l->client, l->site->name);
}

static void
format_object(char *text, size_t size, const struct lock *l, const char *mode,
    const char *path)
{
	char bytes[80] = "", file[TEXT];

	if (l->file == UNKNOWN) {
		snprintf(text, size, "%s of lockspace %s in mode %s",
		    l->resource, l->space, mode);
		return;
	}
	if (l->inode == UNKNOWN)
		snprintf(bytes, sizeof(bytes), ", %.40s", l->resource);
	else if (l->end < INT64_MAX)
		snprintf(bytes, sizeof(bytes), ", bytes %llu-%llu",
		    (unsigned long long)l->start, (unsigned long long)l->end);
	else if (l->start > 0)
		snprintf(bytes, sizeof(bytes), ", bytes from %llu",
		    (unsigned long long)l->start);
	if (strlcpy(file, path, sizeof(file)) == 0)
		snprintf(file, sizeof(file), "inode %llu of %s",
		    (unsigned long long)l->file, l->space);
	snprintf(text, size, "%s (%s, %s%s)", file, l->call, mode, bytes);
}

static void
print_lock_line(const struct survey *s, const struct lock *l, bool waiter,
    const char *path)
{
	bool holds = !waiter && l->held[0] != '\0';
	char who[128], what[512], time[32], since[96] = "";

	if (s->out == NULL)
		return;
	format_program(who, sizeof(who), l);
	format_object(what, sizeof(what), l, holds ? l->held : l->wanted, path);
	text_duration(time, sizeof(time), l->since);
	if (l->since == UNKNOWN)
		strlcpy(since, ", since an unknown time", sizeof(since));
	else if (holds && l->wanted[0] != '\0')
		snprintf(since, sizeof(since),
		    ", and has waited %s for mode %s", time, l->wanted);
	else
		snprintf(since, sizeof(since), ", for %s%s",
		    holds && strcmp(l->call, "fcntl") == 0 ? "at least " : "",
		    time);
	text_colored(s->out, waiter ? COLOR_WARNING : COLOR_NONE,
	    "%s%s %s %s%s", waiter ? "" : "  ", who,
	    waiter    ? "waits for" :
		holds ? "holds" :
			"is ahead in the queue for",
	    what, since);
	if (l->orphan)
		text_line(s->out, "    to free it, on %s: purge %s %llu",
		    l->site->name, l->space, (unsigned long long)l->pid);
	if (l->open_in[0] != '\0')
		text_line(s->out, "    %son %s the file is open in: %s",
		    l->inode == UNKNOWN ?
			"" :
			"that process has ended or closed the file; ",
		    l->site->name, l->open_in);
}

/* h is NULL if the holder is unknown. */
static void
add_pair(struct survey *s, const struct lock *w, const struct lock *h,
    const char *path)
{
	static const struct lock no_holder = { .pid = UNKNOWN,
		.since = UNKNOWN };
	const struct lock *o = h == NULL ? &no_holder : h;
	const struct cl_field f[] = {
		text_cell("lockspace", w->space), text_cell("call", w->call),
		text_cell("resource", w->resource),
		number_cell("inode", w->file), text_cell("path", path),
		text_cell("waiter_node", w->site->name),
		number_cell("waiter_pid", w->pid),
		text_cell("waiter_command", w->command),
		text_cell("waiter_mode", w->wanted),
		number_cell("waiter_since_us", w->since),
		text_cell("holder_node", h == NULL ? "" : h->site->name),
		number_cell("holder_pid", o->pid),
		text_cell("holder_command", o->command),
		text_cell("holder_mode", o->held),
		number_cell("holder_since_us", o->since),
		text_cell("open_in", o->open_in),
		text_cell("waits_for", w->lost),
		text_cell("waiter_open_in", w->open_in),
		{ .name = "holder_orphan", .type = CL_F_BOOL, .num = o->orphan }
	};

	(void)table_row(s->waits, f, NITEMS(f));
}

static void
explain_wait(struct survey *s, struct lock *w, const struct locks *others)
{
	struct lock *holders[HOLDERS_MAX];
	const char *path;
	unsigned i, n = 0, more = 0;

	for (int cause = 0; cause < CAUSES && n == 0; cause++)
		for (i = 0; i < others->n; i++) {
			if (!in_the_way(&others->v[i], w, (enum cause)cause))
				continue;
			if (n < HOLDERS_MAX)
				holders[n++] = &others->v[i];
			else
				more++;
		}
	name_program(s, w);
	if (w->file != UNKNOWN && w->path[0] == '\0')
		search_local(s, w);
	path = w->path;
	for (i = 0; i < n; i++) {
		name_program(s, holders[i]);
		if (w->inode != UNKNOWN && holders[i]->path[0] == '\0' &&
		    holders[i]->site->self)
			search_local(s, holders[i]);
		if (path[0] == '\0')
			path = holders[i]->path;
	}
	print_lock_line(s, w, true, path);
	for (i = 0; i < n; i++) {
		print_lock_line(s, holders[i], false,
		    holders[i]->path[0] != '\0' ? holders[i]->path : path);
		add_pair(s, w, holders[i], path);
	}
	if (n == 0)
		add_pair(s, w, NULL, path);
	if (s->out != NULL && w->lost[0] != '\0')
		text_line(s->out,
		    "  %s is lost, and the request waits for its fence",
		    w->lost);
	else if (s->out != NULL && n == 0)
		text_line(s->out,
		    "  the holder is unknown: its node does not answer, or the "
		    "lockspace is blocked");
	if (s->out != NULL && more > 0)
		text_line(s->out, "  and %u more locks; see: @all %s", more,
		    w->inode == UNKNOWN ? "locks" : "plocks");
}

static int
longest_first(const void *a, const void *b)
{
	const struct lock *x = a, *y = b;

	return x->since > y->since ? -1 : x->since < y->since;
}

static void
explain_all(struct survey *s)
{
	unsigned i, most = s->only == NULL ? WAITERS_WHY : WAITERS_MAX;
	struct lock *w;
	char rest[80];

	if (s->waiting.n > 0)
		qsort(s->waiting.v, s->waiting.n, sizeof(*w), longest_first);
	for (i = 0; i < MIN(s->waiting.n, most) && !interrupt_seen(); i++) {
		w = &s->waiting.v[i];
		if (w->inode == UNKNOWN)
			ask_resource(s, w);
		explain_wait(s, w,
		    w->inode == UNKNOWN ? &s->resources : &s->files);
	}
	if (i == s->waiting.n)
		return;
	snprintf(rest, sizeof(rest),
	    "%u more requests wait; see: @all plocks, @all locks",
	    s->waiting.n - i);
	if (s->out != NULL)
		text_line(s->out, "%s", rest);
	else
		note_unknown(s, "", rest);
}

static void
print_unknown(const struct survey *s)
{
	const struct cl_field *f;
	unsigned n;

	for (unsigned i = 0; i < table_rows(s->unknown); i++) {
		f = table_get(s->unknown, i, &n);
		text_colored(s->out, COLOR_WARNING, "unknown on %s: %s",
		    field_str(f, n, "node"), field_str(f, n, "text"));
	}
	if (s->denied)
		text_line(s->out,
		    "only administrators see the commands and paths of other "
		    "users and nodes");
}

static bool
take_site(void *arg, const struct cl_field *f, unsigned n)
{
	struct survey *s = arg;

	if (s->nsites == CL_NODES_MAX)
		return false;
	strlcpy(s->sites[s->nsites].name, field_str(f, n, "node"),
	    sizeof(s->sites[0].name));
	s->sites[s->nsites++].self = field_num(f, n, "self") != 0;
	return true;
}

int
lock_waits(struct shell *sh, const char *only, struct table *waits,
    struct table *unknown)
{
	struct survey s = { .sh = sh,
		.only = only,
		.waits = waits,
		.unknown = unknown,
		.out = sh->json ? NULL : sh->out };
	char at[sizeof(sh->at)];
	int error;

	/* The answer is the same on every node. */
	strlcpy(at, sh->at, sizeof(at));
	sh->at[0] = '\0';
	error = shell_show(sh, "nodes", "", take_site, &s);
	if (error == 0) {
		ask_all(&s);
		explain_all(&s);
		if (s.out != NULL)
			print_unknown(&s);
	}
	strlcpy(sh->at, at, sizeof(sh->at));
	for (unsigned i = 0; i < s.nsites; i++)
		table_free(s.sites[i].fs);
	free(s.files.v);
	free(s.waiting.v);
	free(s.resources.v);
	return error;
}
