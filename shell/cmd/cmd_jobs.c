/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* `jobs` lists the commands that run or wait under `lock`, on all nodes. */

#include <errno.h>

#include "ipc/proto.h"
#include "shell/ui/shell.h"

enum {
	TEXT = ROW_TEXT_MAX + 1
};

struct job {
	char resource[TEXT];
	char name[TEXT]; /* "" if only earlier daemons have the job */
	char nodes[TEXT], waiting[TEXT], lost[TEXT];
	uint64_t since; /* us: of the oldest holder */
	/* The last nodes in the two lists. */
	const char *holder, *waiter;
};

struct jobs {
	struct job *v;
	size_t n;
	const char *node; /* that is being asked */
};

static const char *
get_name(const struct job *j)
{
	return j->name[0] != '\0' ? j->name : j->resource;
}

static struct job *
get_job(struct jobs *l, const char *resource, const char *name)
{
	struct job *j;

	for (size_t i = 0; i < l->n; i++)
		if (strcmp(l->v[i].resource, resource) == 0 &&
		    lock_names_match(l->v[i].name, name))
			return &l->v[i];
	if ((j = recallocarray(l->v, l->n, l->n + 1, sizeof(*j))) == NULL)
		return NULL;
	l->v = j;
	(void)strlcpy(j[l->n].resource, resource, TEXT);
	return &j[l->n++];
}

static void
append_word(char list[TEXT], const char *word)
{
	if (list[0] != '\0')
		(void)strlcat(list, " ", TEXT);
	if (strlcat(list, word, TEXT) >= TEXT)
		memcpy(list + TEXT - sizeof("..."), "...", sizeof("..."));
}

static bool
take_lock(void *arg, const struct cl_field *f, unsigned n)
{
	struct jobs *l = arg;
	const char *name = field_str(f, n, "name");
	struct job *j = get_job(l, field_str(f, n, "resource"), name);
	bool runs = strcmp(field_str(f, n, "granted"), "-") != 0;
	const char **last;

	if (j == NULL)
		return false;
	if (j->name[0] == '\0')
		(void)strlcpy(j->name, name, TEXT);
	last = runs ? &j->holder : &j->waiter;
	if (*last != l->node)
		append_word(runs ? j->nodes : j->waiting, l->node);
	*last = l->node;
	if (runs)
		j->since = MAX(j->since, field_num(f, n, "since_us"));
	if (j->lost[0] == '\0')
		(void)strlcpy(j->lost, field_str(f, n, "waits_for"), TEXT);
	return true;
}

static int
ask_jobs(struct shell *sh, const char *node, struct jobs *l)
{
	char question[128];

	l->node = node;
	snprintf(question, sizeof(question), "@%.64s locks", node);
	return cl_show(sh->cl, question, JOB_SPACE, take_lock, l);
}

void
jobs_list_names(struct shell *sh, const char *node, char *text, size_t size)
{
	struct jobs l = { .n = 0 };
	char names[TEXT] = "";

	(void)ask_jobs(sh, node, &l);
	for (size_t i = 0; i < l.n; i++)
		append_word(names, get_name(&l.v[i]));
	(void)strlcpy(text, names, size);
	free(l.v);
}

static int
compare_jobs(const void *a, const void *b)
{
	return strcmp(get_name(a), get_name(b));
}

static void
add_job_row(struct table *t, const struct job *j)
{
	const struct cl_field f[] = { text_field("job", get_name(j)),
		text_field("node", j->nodes),
		j->holder != NULL ? number_field("since_us", j->since) :
				    text_field("since_us", ""),
		text_field("waiting", j->waiting),
		text_field("waits_for", j->lost) };

	(void)table_row(t, f, NITEMS(f));
}

/* A node that has left or is fenced runs no job. */
static void
collect_jobs(struct shell *sh, const struct table *nodes, struct table *rows,
    struct table *unknown)
{
	struct jobs l = { .n = 0 };
	const struct cl_field *f;
	const char *state;
	unsigned n;

	for (unsigned i = 0; i < table_rows(nodes); i++) {
		f = table_get(nodes, i, &n);
		state = field_str(f, n, "state");
		if (ask_jobs(sh, field_str(f, n, "node"), &l) != 0 &&
		    (!sh->quorate ||
			(strcmp(state, "absent") != 0 &&
			    strcmp(state, "fenced") != 0)))
			(void)table_row(unknown, field_find(f, n, "node"), 1);
	}
	if (l.n > 0)
		qsort(l.v, l.n, sizeof(*l.v), compare_jobs);
	for (size_t i = 0; i < l.n; i++)
		add_job_row(rows, &l.v[i]);
	free(l.v);
}

static void
print_jobs(struct shell *sh, const struct table *rows,
    const struct table *unknown)
{
	unsigned n;

	if (sh->json) {
		json_tables(sh->out, sh, "jobs", rows, "unknown", unknown);
		return;
	}
	if (table_rows(rows) > 0)
		shell_table(sh, "jobs", rows);
	else if (table_rows(unknown) == 0)
		text_line(sh->out, "no job runs or waits");
	for (unsigned i = 0; i < table_rows(unknown); i++)
		text_colored(sh->out, COLOR_WARNING,
		    "the jobs of %s are unknown, because it does not answer; "
		    "see: nodes",
		    table_get(unknown, i, &n)->str);
}

int
cmd_jobs(struct shell *sh, const struct command *cmd)
{
	struct table *rows, *unknown, *nodes;
	int ex;

	shell_refresh(sh);
	if ((ex = cmd_ask(sh, "nodes", "", &nodes)) != EX_DONE)
		return ex;
	rows = table_new();
	unknown = table_new();
	if (rows == NULL || unknown == NULL) {
		ex = shell_cl_error(sh, ENOMEM, "");
	} else {
		collect_jobs(sh, nodes, rows, unknown);
		print_jobs(sh, rows, unknown);
	}
	table_free(nodes);
	table_free(rows);
	table_free(unknown);
	return ex;
}
