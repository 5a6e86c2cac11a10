/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/stat.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/sanitize.h"
#include "base/file.h"
#include "base/log.h"
#include "config/conf_pipe.h"
#include "config/conf_confirm.h"
#include "reload.h"
#include "revisions.h"

#define BY    "# wanted by "
#define BEGUN ".begun"

static void
revision_path(const struct revisions *r, const struct revision_file *v,
    bool begun, char *path, size_t size)
{
	(void)snprintf(path, size, "%s/%u.%llu.%u%s", r->dir, v->number,
	    (unsigned long long)v->epoch, v->agreed, begun ? BEGUN : "");
}

static void
pending_path(const struct revisions *r, char *path, size_t size)
{
	(void)snprintf(path, size, "%s/pending", r->dir);
}

/* Returns the text after the first line, which names the requester. */
static char *
read_text(const char *path, char *who, size_t size, size_t *len)
{
	FILE *f = fopen(path, "re");
	char *text = malloc(CONF_PIPE_MAX), line[128] = "";
	int error;

	if (f == NULL || text == NULL || fgets(line, sizeof(line), f) == NULL ||
	    strncmp(line, BY, strlen(BY)) != 0) {
		error = errno;
		if (f != NULL)
			(void)fclose(f);
		free(text);
		errno = error;
		return NULL;
	}
	line[strcspn(line, "\n")] = '\0';
	strlcpy(who, line + strlen(BY), size);
	sanitize_text(who);
	*len = fread(text, 1, CONF_PIPE_MAX, f);
	/* A truncated text might still parse. */
	if (ferror(f)) {
		error = errno;
		freezero(text, CONF_PIPE_MAX);
		text = NULL;
		errno = error;
	}
	(void)fclose(f);
	return text;
}

/* Reads a revision's details; false if the file is not a revision. */
static bool
read_entry(const struct revisions *r, const char *name, struct revision_file *v)
{
	unsigned long long epoch;
	char path[600], rest[16] = "";
	struct stat st;
	size_t len;

	memset(v, 0, sizeof(*v));
	if (sscanf(name, "%u.%llu.%u%15s", &v->number, &epoch, &v->agreed,
		rest) < 3)
		return false;
	v->epoch = epoch;
	v->begun = strcmp(rest, BEGUN) == 0;
	revision_path(r, v, v->begun, path, sizeof(path));
	if (strcmp(strrchr(path, '/') + 1, name) != 0 || stat(path, &st) == -1)
		return false;
	v->when = (uint64_t)st.st_mtime;
	free(read_text(path, v->who, sizeof(v->who), &len));
	return true;
}

/* Inserts in order, and deletes the oldest revision if there are too many. */
static void
insert_revision(struct revisions *r, const struct revision_file *v)
{
	char path[600];
	unsigned i = r->n++;

	for (; i > 0 && r->v[i - 1].number > v->number; i--)
		r->v[i] = r->v[i - 1];
	r->v[i] = *v;
	if (r->n <= REVISIONS_KEPT)
		return;
	revision_path(r, &r->v[0], r->v[0].begun, path, sizeof(path));
	(void)unlink(path);
	r->n--;
	memmove(r->v, r->v + 1, r->n * sizeof(*r->v));
}

int
revisions_open(struct revisions *r, const char *state)
{
	const char *slash = strrchr(state, '/');
	struct revision_file v;
	struct dirent *e;
	DIR *d;
	int n;

	memset(r, 0, sizeof(*r));
	n = snprintf(r->dir, sizeof(r->dir), "%.*sconfig",
	    slash == NULL ? 0 : (int)(slash - state + 1), state);
	if (n < 0 || (size_t)n >= sizeof(r->dir)) {
		errno = ENAMETOOLONG;
		return -1;
	}
	/* Sync only a new folder: later calls must not wait for the disk. */
	if (mkdir(r->dir, 0700) == 0 ? file_sync_entry(r->dir) == -1 :
				       errno != EEXIST)
		return -1;
	d = opendir(r->dir);
	if (d == NULL)
		return -1;
	while ((e = readdir(d)) != NULL)
		if (read_entry(r, e->d_name, &v))
			insert_revision(r, &v);
	(void)closedir(d);
	return 0;
}

int
revisions_pend(struct revisions *r, const char *who, const void *text,
    size_t len)
{
	char path[600], line[128];
	struct wbuf w;
	int rc = -1;

	/* The name comes from the engine; a newline in it would inject text. */
	(void)snprintf(line, sizeof(line), BY "%.79s", who);
	sanitize_text(line);
	strlcat(line, "\n", sizeof(line));
	pending_path(r, path, sizeof(path));
	wbuf_init(&w, CONF_PIPE_MAX);
	wbuf_bytes(&w, line, strlen(line));
	wbuf_bytes(&w, text, len);
	if (w.err)
		errno = ENOMEM;
	else
		rc = file_replace(path, w.data, w.len);
	if (w.data != NULL)
		explicit_bzero(w.data, w.cap);
	wbuf_free(&w);
	return rc;
}

void
revisions_drop(struct revisions *r)
{
	char path[600];

	pending_path(r, path, sizeof(path));
	(void)unlink(path);
}

int
revisions_take(struct revisions *r, uint64_t epoch, uint32_t agreed)
{
	const struct revision_file *last = revisions_last(r);
	struct revision_file v = { .number =
				       last == NULL ? 1 : last->number + 1,
		.epoch = epoch,
		.agreed = agreed };
	char from[600], to[600];

	pending_path(r, from, sizeof(from));
	revision_path(r, &v, true, to, sizeof(to));
	if (rename(from, to) == -1 || file_sync_entry(to) == -1)
		return -1;
	if (read_entry(r, strrchr(to, '/') + 1, &v))
		insert_revision(r, &v);
	return 0;
}

int
revisions_name(struct revisions *r, uint64_t epoch, uint32_t agreed)
{
	struct revision_file *v = &r->v[r->n - 1];
	char from[600], to[600];

	revision_path(r, v, v->begun, from, sizeof(from));
	v->epoch = epoch;
	v->agreed = agreed;
	revision_path(r, v, v->begun, to, sizeof(to));
	return rename(from, to) == -1 ? -1 : file_sync_entry(to);
}

void
revisions_written(struct revisions *r)
{
	struct revision_file *v = r->n == 0 ? NULL : &r->v[r->n - 1];
	char from[600], to[600];

	if (v == NULL || !v->begun)
		return;
	revision_path(r, v, true, from, sizeof(from));
	revision_path(r, v, false, to, sizeof(to));
	if (rename(from, to) == -1)
		return;
	v->begun = false;
	/*
	 * Otherwise a start after a power failure could overwrite a later edit.
	 */
	(void)file_sync_entry(to);
}

const struct revision_file *
revisions_find(const struct revisions *r, unsigned number)
{
	unsigned i;

	for (i = 0; i < r->n; i++)
		if (r->v[i].number == number)
			return &r->v[i];
	return NULL;
}

const struct revision_file *
revisions_last(const struct revisions *r)
{
	return r->n == 0 ? NULL : &r->v[r->n - 1];
}

char *
revisions_text(const struct revisions *r, const struct revision_file *v,
    size_t *len)
{
	char path[600], who[sizeof(v->who)];

	revision_path(r, v, v->begun, path, sizeof(path));
	return read_text(path, who, sizeof(who), len);
}

bool
revisions_has(const struct revisions *r, const struct revision_file *v,
    const char *text, size_t len)
{
	size_t n = 0;
	char *own = v == NULL ? NULL : revisions_text(r, v, &n);
	bool same;

	if (own == NULL)
		return false;
	same = n == len && memcmp(own, text, len) == 0;
	freezero(own, n);
	return same;
}

static int
keep_edit(const char *path, const struct reload_file *f)
{
	char copy[PATH_MAX], older[PATH_MAX + 16];
	unsigned n = 1;

	(void)snprintf(copy, sizeof(copy), "%s.edited", path);
	do
		(void)snprintf(older, sizeof(older), "%s.%u", copy, n++);
	while (access(older, F_OK) == 0);
	if ((rename(copy, older) == -1 && errno != ENOENT) ||
	    file_replace(copy, f->text, f->len) == -1)
		return -1;
	log_warnx(
	    "%s: replaced by the cluster's configuration; your edits are saved "
	    "in %s",
	    path, copy);
	return 0;
}

int
revisions_to_file(const struct revisions *r, const char *path, const char *text,
    size_t len, bool always)
{
	struct reload_file f = { .text = NULL };
	size_t plain = trial_len(text, len);
	bool known;
	char why[512];
	int rc = 0, saved;

	(void)reload_load(path, &f, why, sizeof(why));
	if (f.text == NULL || f.len != len || memcmp(f.text, text, len) != 0) {
		/*
		 * The node that began a trial has the text without its lines.
		 */
		known = f.text == NULL ||
		    (trial_len(f.text, f.len) == plain &&
			memcmp(f.text, text, plain) == 0) ||
		    (!always &&
			(revisions_has(r, revisions_last(r), f.text, f.len) ||
			    (r->n > 1 &&
				revisions_has(r, &r->v[r->n - 2], f.text,
				    f.len))));
		if (!known)
			rc = keep_edit(path, &f);
		if (rc == 0)
			rc = file_replace_like(path, text, len);
	}
	saved = errno;
	reload_forget(&f);
	errno = saved;
	return rc;
}
