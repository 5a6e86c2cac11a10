/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `top` prints one sample of load.c; on a terminal, `watch` repeats it.  Lines
 * have at most 79 columns, because erasing the rest of a full line would erase
 * its last character.
 */

#include <errno.h>
#include <limits.h>

#include "load.h"

enum {
	LINE_COLUMNS = 79,
	NODE_COLUMNS = 12,
	PATH_AT = 9, /* in the list of files */
	PATH_COLUMNS = 45,
	FRAME_LINES = 6, /* of a volume, beside its nodes and files */
	FILES_SHOWN = 8
};

/* A state of a node or a mount that has no figures. */
static const char *
explain_state(const char *state)
{
	static const char *const texts[][2] = {
		{ "earlier", "runs an earlier release" },
		{ "silent", "does not answer" },
		{ "unresponsive", "mount.gfs does not respond" },
		{ "unreported", "is mounting, or runs an earlier release" },
		{ "kernel", "uses the kernel's gfs2" },
	};

	for (unsigned i = 0; i < NITEMS(texts); i++)
		if (strcmp(texts[i][0], state) == 0)
			return texts[i][1];
	return state;
}

static void
put_padded(FILE *out, const char *text, unsigned columns)
{
	fprintf(out, "%*s", (int)(columns - text_fit(out, text, columns)), "");
}

static void
put_state(FILE *out, const struct cl_field *f, unsigned n)
{
	put_padded(out, field_str(f, n, "node"), NODE_COLUMNS);
	text_colored(out, COLOR_WARNING, " no figures: %.50s",
	    explain_state(field_str(f, n, "state")));
}

/* In milliseconds throughout, so that rows can be compared at a glance. */
static void
put_ms(FILE *out, uint64_t us)
{
	fprintf(out, " %7.*f", (us < 10000) + (us < 100000),
	    MIN((double)us / 1000, 9999999.0));
}

static void
put_mount(FILE *out, const struct cl_field *f, unsigned n)
{
	const char *what = field_str(f, n, "waits_for");
	enum color color =
	    strcmp(what, "disk") == 0 ? COLOR_NONE : COLOR_WARNING;
	uint64_t waiting = field_num(f, n, "waiting");
	char read[16], written[16], longest[32];

	if (!field_is(f, n, "state", "ok")) {
		put_state(out, f, n);
		return;
	}
	text_bytes(read, sizeof(read), field_num(f, n, "read_bytes_per_s"));
	text_bytes(written, sizeof(written),
	    field_num(f, n, "written_bytes_per_s"));
	put_padded(out, field_str(f, n, "node"), NODE_COLUMNS);
	fprintf(out, " %7llu %7s %7s",
	    (unsigned long long)field_num(f, n, "calls_per_s"), read, written);
	put_ms(out, field_num(f, n, "latency_us"));
	put_ms(out, field_num(f, n, "disk_us"));
	put_ms(out, field_num(f, n, "lock_us"));
	put_ms(out, field_num(f, n, "request_us"));
	if (what[0] != '\0')
		fprintf(out, "  %s%s%s", color_begin(color), what,
		    color_end(color));
	fputc('\n', out);
	text_duration(longest, sizeof(longest), field_num(f, n, "waits_us"));
	if (waiting > 0)
		text_colored(out, COLOR_ERROR,
		    "%*s %7llu still waiting, for up to %s", NODE_COLUMNS, "",
		    (unsigned long long)waiting, longest);
}

static void
put_file(FILE *out, const struct cl_field *f, unsigned n)
{
	const char *nodes = field_str(f, n, "nodes");
	const char *path = field_str(f, n, "path");
	char inode[32];

	snprintf(inode, sizeof(inode), "inode %llu",
	    (unsigned long long)field_num(f, n, "inode"));
	fprintf(out, "%7llu  ",
	    (unsigned long long)field_num(f, n, "moves_per_s"));
	put_padded(out, path[0] == '\0' ? inode : path, PATH_COLUMNS);
	if (PATH_AT + PATH_COLUMNS + 2 + strlen(nodes) > LINE_COLUMNS)
		fprintf(out, "\n%*s", PATH_AT, "");
	fputs("  ", out);
	(void)text_fit(out, nodes, LINE_COLUMNS - PATH_AT - 2);
	fputc('\n', out);
}

/* Iterates over the rows of a volume; *i starts at 0. */
static const struct cl_field *
next_volume_row(const struct table *t, const char *fs, unsigned *i, unsigned *n)
{
	const struct cl_field *f;

	while (*i < table_rows(t)) {
		f = table_get(t, (*i)++, n);
		if (field_is(f, *n, "fs", fs))
			return f;
	}
	return NULL;
}

static uint64_t
rate_urgency(const struct cl_field *f, unsigned n)
{
	return field_is(f, n, "state", "ok") ?
	    field_num(f, n, "wait_permille") :
	    UINT64_MAX;
}

/* The number of the volume's mounts that a small screen prefers to this row. */
static unsigned
rank_mount(const struct table *t, const char *fs, unsigned row)
{
	unsigned n, before = 0;
	const struct cl_field *f = table_get(t, row, &n);
	uint64_t own = rate_urgency(f, n);

	for (unsigned i = 0; (f = next_volume_row(t, fs, &i, &n)) != NULL;)
		before += rate_urgency(f, n) > own ||
		    (rate_urgency(f, n) == own && i <= row);
	return before;
}

static void
put_title(FILE *out, const struct table *mounts, const char *fs)
{
	const struct cl_field *f;
	char left[16], size[16];
	unsigned i = 0, n;

	(void)text_fit(out, fs, LINE_COLUMNS / 2);
	while ((f = next_volume_row(mounts, fs, &i, &n)) != NULL &&
	    !field_is(f, n, "state", "ok"))
		continue;
	if (f != NULL) {
		text_bytes(left, sizeof(left), field_num(f, n, "free_bytes"));
		text_bytes(size, sizeof(size), field_num(f, n, "size_bytes"));
		fprintf(out, ": %s free of %s", left, size);
	}
	fputs(
	    "\n"
	    "               ---- per second -----   ---- ms per call ----  ms per\n"
	    "NODE           CALLS    READ WRITTEN   TOTAL    DISK   LOCKS     I/O  WAITS FOR\n",
	    out);
}

/* room: the lines for nodes and files. */
static void
put_volume(FILE *out, const struct load *l, const char *fs, unsigned room)
{
	unsigned i, n, files = 0, hidden = 0;
	const struct cl_field *f;

	for (i = 0; next_volume_row(l->files, fs, &i, &n) != NULL;)
		files++;
	files = MIN(files, MIN(room / 3, (unsigned)FILES_SHOWN));
	put_title(out, l->mounts, fs);
	for (i = 0; (f = next_volume_row(l->mounts, fs, &i, &n)) != NULL;)
		if (rank_mount(l->mounts, fs, i - 1) < room - files)
			put_mount(out, f, n);
		else
			hidden++;
	if (hidden > 0)
		fprintf(out, "and %u more with shorter waits\n", hidden);
	if (files > 0)
		fprintf(out, "\nMOVES/S  %-*s  BETWEEN\n", PATH_COLUMNS,
		    "FILE");
	for (i = 0; files > 0; files--) {
		f = next_volume_row(l->files, fs, &i, &n);
		put_file(out, f, n);
	}
}

/* The name that follows in the alphabet, or NULL. */
static const char *
next_volume(const struct table *mounts, const char *after)
{
	const char *next = NULL, *fs;
	const struct cl_field *f;
	unsigned n;

	for (unsigned i = 0; i < table_rows(mounts); i++) {
		f = table_get(mounts, i, &n);
		fs = field_str(f, n, "fs");
		if (strcmp(fs, after) > 0 &&
		    (next == NULL || strcmp(fs, next) < 0))
			next = fs;
	}
	return next;
}

static void
put_sample(FILE *out, const struct load *l, const char *name, unsigned lines)
{
	unsigned n, volumes = 0, above = table_rows(l->unknown);
	const struct cl_field *f;
	const char *fs;

	for (unsigned i = 0; i < above; i++) {
		f = table_get(l->unknown, i, &n);
		put_state(out, f, n);
	}
	for (fs = ""; (fs = next_volume(l->mounts, fs)) != NULL;)
		volumes++;
	if (volumes == 0) {
		text_line(out, "no node reports a mount%s%s",
		    name[0] == '\0' ? "" : " of ", name);
		return;
	}
	lines = MAX((lines - MIN(lines, above)) / volumes, FRAME_LINES + 4U);
	for (fs = ""; (fs = next_volume(l->mounts, fs)) != NULL;) {
		if (above++ > 0)
			fputc('\n', out);
		put_volume(out, l, fs, lines - FRAME_LINES);
	}
}

int
cmd_top(struct shell *sh, const struct command *cmd)
{
	unsigned lines = cmd->every == 0 ? 0 : watch_lines();
	struct load l;
	int error = load_ask(sh, cmd->arg,
	    lines > 0 ? LOAD_LIVE_TIMEOUT_MS : LOAD_TIMEOUT_MS, &l);
	const struct json_member more[] = { { "files", l.files },
		{ "unknown", l.unknown } };

	if (error == 0 && sh->json)
		json_members(sh->out, sh, "top", l.mounts, more, NITEMS(more));
	else if (error == 0)
		put_sample(sh->out, &l, cmd->arg, lines > 0 ? lines : UINT_MAX);
	load_free(&l);
	if (error == ENOENT)
		return shell_error(sh, EX_NO_OBJECT, "E_NO_OBJECT",
		    "there is no node \"%s\"; see: nodes", sh->at);
	return error == 0 ? EX_DONE : shell_cl_error(sh, error, "");
}
