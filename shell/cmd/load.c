/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Each mount computes its own rates, so a sample needs one round of queries.
 * A mount knows how often other nodes ask for a file, but not which nodes ask.
 * The nodes that share a file are those that report the same inode.
 */

#include <errno.h>

#include "libclusterd/cl.h"
#include "load.h"

enum {
	WAIT_PERMILLE = 200, /* of the time; below it a mount is not slow */
	SLOW_REQUEST_US = 20000,
	FILES_MAX = 1024
};

struct file {
	char fs[64], path[256], nodes[256];
	uint64_t inode, rate, path_age;
	bool delays; /* it moves most on a node that waits for locks */
};

struct survey {
	struct load *load;
	const char *fs;
	const char *node;
	unsigned nfiles;
	struct file files[FILES_MAX];
	struct table *mounts, *moves; /* the answers of this node */
};

static bool
is_waiting(const struct cl_field *f, unsigned n)
{
	return field_num(f, n, "wait_permille") >= WAIT_PERMILLE;
}

static bool
has_slow_disk(const struct cl_field *f, unsigned n)
{
	return is_waiting(f, n) &&
	    field_num(f, n, "request_us") >= SLOW_REQUEST_US;
}

static const char *
name_bottleneck(const struct cl_field *f, unsigned n)
{
	if (!is_waiting(f, n))
		return "";
	if (field_num(f, n, "lock_us") > field_num(f, n, "disk_us"))
		return "locks";
	return has_slow_disk(f, n) ? "slow disk" : "disk";
}

static void
add_cause(struct survey *s, const char *cause, const char *fs,
    const char *nodes, const char *subject, const char *text)
{
	const struct cl_field row[] = { text_field("cause", cause),
		text_field("fs", fs), text_field("nodes", nodes),
		text_field("subject", subject), text_field("text", text) };

	(void)table_row(s->load->causes, row, NITEMS(row));
}

/* Returns the file's entry, or NULL if there are too many files. */
static struct file *
merge_file(struct survey *s, const struct cl_field *f, unsigned n)
{
	uint64_t inode = field_num(f, n, "inode");
	uint64_t age = field_num(f, n, "path_age_us");
	struct file *x = s->files;

	while (x < s->files + s->nfiles &&
	    (x->inode != inode || !field_is(f, n, "fs", x->fs)))
		x++;
	if (x == s->files + FILES_MAX)
		return NULL;
	if (x == s->files + s->nfiles) {
		s->nfiles++;
		x->inode = inode;
		strlcpy(x->fs, field_str(f, n, "fs"), sizeof(x->fs));
	} else
		strlcat(x->nodes, " ", sizeof(x->nodes));
	strlcat(x->nodes, s->node, sizeof(x->nodes));
	x->rate += field_num(f, n, "moves_per_s");
	/* After a rename, the other nodes still know the old path. */
	if (!field_is(f, n, "path", "") &&
	    (x->path[0] == '\0' || age < x->path_age)) {
		strlcpy(x->path, field_str(f, n, "path"), sizeof(x->path));
		x->path_age = age;
	}
	return x;
}

/* Returns the volume's file that this node hands over most often, or NULL. */
static struct file *
merge_files(struct survey *s, const char *fs)
{
	struct file *first = NULL, *x;
	const struct cl_field *f;
	unsigned n;

	for (unsigned i = 0; i < table_rows(s->moves); i++) {
		f = table_get(s->moves, i, &n);
		x = field_is(f, n, "fs", fs) ? merge_file(s, f, n) : NULL;
		if (first == NULL)
			first = x;
	}
	return first;
}

static void
add_mount(struct survey *s, const struct cl_field *f, unsigned n)
{
	const char *fs = field_str(f, n, "fs"), *what = name_bottleneck(f, n);
	struct file *file = merge_files(s, fs);
	struct cl_field row[CL_FIELDS_MAX + 2];
	char time[32], text[256];

	row[0] = text_field("node", s->node);
	memcpy(row + 1, f, n * sizeof(*f));
	row[n + 1] = text_field("waits_for", what);
	(void)table_row(s->load->mounts, row, n + 2);

	if (field_is(f, n, "state", "unresponsive"))
		add_cause(s, "no figures", fs, s->node, "",
		    "mount.gfs does not respond");
	/* A slow disk also delays each handover of a lock. */
	if (has_slow_disk(f, n) || strcmp(what, "disk") == 0) {
		text_duration(time, sizeof(time),
		    field_num(f, n, "request_us"));
		snprintf(text, sizeof(text), "a request takes %s", time);
		add_cause(s, has_slow_disk(f, n) ? "slow disk" : "busy disk",
		    fs, s->node, field_str(f, n, "device"), text);
	}
	if (strcmp(what, "locks") != 0)
		return;
	if (file != NULL) {
		file->delays = true;
		return;
	}
	text_duration(time, sizeof(time), field_num(f, n, "lock_us"));
	snprintf(text, sizeof(text),
	    "%s for each call, and no single file moves often", time);
	add_cause(s, "lock waits", fs, s->node, "", text);
}

static int
ask_node(struct shell *sh, struct survey *s, bool self, int timeout_ms)
{
	static const char *const questions[] = { SHOW_LOAD, SHOW_MOVES };
	struct table *answers[] = { s->mounts = table_new(),
		s->moves = table_new() };
	int error = s->mounts == NULL || s->moves == NULL ? ENOMEM : 0;
	const struct cl_field *f;
	char remote[128];
	unsigned n;

	for (unsigned i = 0; error == 0 && i < NITEMS(questions); i++) {
		snprintf(remote, sizeof(remote), "@%s %s", s->node,
		    questions[i]);
		error = cl_show_within(sh->cl, timeout_ms,
		    self ? questions[i] : remote, "", table_row, answers[i]);
	}
	for (unsigned i = 0; error == 0 && i < table_rows(s->mounts); i++) {
		f = table_get(s->mounts, i, &n);
		if (s->fs[0] == '\0' || field_is(f, n, "fs", s->fs))
			add_mount(s, f, n);
	}
	table_free(s->mounts);
	table_free(s->moves);
	return error;
}

/* Asks the node of a row of `nodes`, or notes why it has no figures. */
static void
survey_node(struct shell *sh, struct survey *s, const struct cl_field *f,
    unsigned n, int timeout_ms)
{
	const char *state = field_str(f, n, "state");
	struct cl_field row[2];
	int error = EHOSTUNREACH;

	s->node = field_str(f, n, "node");
	/* The daemon refuses at once for a node that it does not hear. */
	if (strcmp(state, "stalled") != 0)
		error =
		    ask_node(sh, s, field_num(f, n, "self") != 0, timeout_ms);
	if (error == 0)
		return;
	if (error == ENOENT || error == EOPNOTSUPP)
		state = "earlier";
	else if (strcmp(state, "up") == 0)
		state = "silent";
	row[0] = text_field("node", s->node);
	row[1] = text_field("state", state);
	(void)table_row(s->load->unknown, row, NITEMS(row));
}

static int
compare_rates(const void *a, const void *b)
{
	const struct file *x = a, *y = b;

	if (x->rate != y->rate)
		return x->rate > y->rate ? -1 : 1;
	return (x->inode > y->inode) - (x->inode < y->inode);
}

static void
add_file(struct survey *s, const struct file *x)
{
	const struct cl_field row[] = { text_field("fs", x->fs),
		number_field("inode", x->inode), text_field("path", x->path),
		number_field("moves_per_s", x->rate),
		text_field("nodes", x->nodes) };
	char inode[32], text[128];

	(void)table_row(s->load->files, row, NITEMS(row));
	if (!x->delays)
		return;
	snprintf(inode, sizeof(inode), "inode %llu",
	    (unsigned long long)x->inode);
	snprintf(text, sizeof(text),
	    "%llu moves a second; use it on one node, or give each node its own",
	    (unsigned long long)x->rate);
	add_cause(s, "contended file", x->fs, x->nodes,
	    x->path[0] == '\0' ? inode : x->path, text);
}

int
load_ask(struct shell *sh, const char *fs, int timeout_ms, struct load *l)
{
	struct survey *s = calloc(1, sizeof(*s));
	struct table *nodes = table_new();
	const struct cl_field *f;
	int error = sh->cl == NULL ? ENOTCONN : ENOMEM;
	unsigned n;

	*l =
	    (struct load){ table_new(), table_new(), table_new(), table_new() };
	if (sh->cl != NULL && s != NULL && nodes != NULL && l->mounts != NULL &&
	    l->files != NULL && l->unknown != NULL && l->causes != NULL)
		error = cl_show(sh->cl, "nodes", sh->at, table_row, nodes);
	if (error == 0) {
		s->load = l;
		s->fs = fs;
		for (unsigned i = 0; i < table_rows(nodes); i++) {
			f = table_get(nodes, i, &n);
			survey_node(sh, s, f, n, timeout_ms);
		}
		qsort(s->files, s->nfiles, sizeof(*s->files), compare_rates);
		for (unsigned i = 0; i < s->nfiles; i++)
			add_file(s, &s->files[i]);
		/* This discards late answers, and notices a lost connection. */
		error = cl_dispatch(sh->cl);
	}
	table_free(nodes);
	free(s);
	return error;
}

void
load_free(struct load *l)
{
	table_free(l->mounts);
	table_free(l->files);
	table_free(l->unknown);
	table_free(l->causes);
}
