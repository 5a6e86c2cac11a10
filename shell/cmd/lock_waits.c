/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Lists, for `why lock` and `locks --waiting`, the programs that wait for locks
 * and those that block them.
 */

#include "config/service_keys.h"
#include "lock_survey.h"

static struct cl_field
number_cell(const char *name, uint64_t n)
{
	return n == UNKNOWN ? text_field(name, "") : number_field(name, n);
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
is_blocker(const struct lock *h, const struct lock *w, enum cause cause)
{
	bool own = h->site == w->site && h->pid == w->pid;

	if (!lock_same_object(h, w) || !lock_names_match(h->name, w->name))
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
	bool job = l->name[0] != '\0' && strcmp(l->space, JOB_SPACE) == 0;

	if (l->file == UNKNOWN) {
		snprintf(text, size, "%s of lockspace %s in mode %s",
		    job ? l->name : l->resource, l->space, mode);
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
	if (l->orphan && !service_is_space(l->space))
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
		text_field("lockspace", w->space), text_field("call", w->call),
		text_field("resource", w->resource),
		number_cell("inode", w->file), text_field("path", path),
		text_field("waiter_node", w->site->name),
		number_cell("waiter_pid", w->pid),
		text_field("waiter_command", w->command),
		text_field("waiter_mode", w->wanted),
		number_cell("waiter_since_us", w->since),
		text_field("holder_node", h == NULL ? "" : h->site->name),
		number_cell("holder_pid", o->pid),
		text_field("holder_command", o->command),
		text_field("holder_mode", o->held),
		number_cell("holder_since_us", o->since),
		text_field("open_in", o->open_in),
		text_field("waits_for", w->lost),
		text_field("waiter_open_in", w->open_in),
		text_field("name", w->name),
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
			if (!is_blocker(&others->v[i], w, (enum cause)cause))
				continue;
			if (n < HOLDERS_MAX)
				holders[n++] = &others->v[i];
			else
				more++;
		}
	survey_name_program(s, w);
	if (w->file != UNKNOWN && w->path[0] == '\0')
		survey_search_local(s, w);
	path = w->path;
	for (i = 0; i < n; i++) {
		survey_name_program(s, holders[i]);
		if (w->inode != UNKNOWN && holders[i]->path[0] == '\0' &&
		    holders[i]->site->self)
			survey_search_local(s, holders[i]);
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
compare_wait_times(const void *a, const void *b)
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
		qsort(s->waiting.v, s->waiting.n, sizeof(*w),
		    compare_wait_times);
	for (i = 0; i < MIN(s->waiting.n, most) && !interrupt_seen(); i++) {
		w = &s->waiting.v[i];
		if (w->inode == UNKNOWN)
			survey_ask_resource(s, w);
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
		survey_note_unknown(s, "", rest);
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
		survey_ask_all(&s);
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
