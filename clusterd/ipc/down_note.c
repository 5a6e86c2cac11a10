/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/stat.h>

#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "down_note.h"

static const char *
sibling_path(char file[PATH_MAX], const char *path, const char *name)
{
	const char *slash = strrchr(path, '/');

	(void)snprintf(file, PATH_MAX, "%.*s%s",
	    slash == NULL ? 0 : (int)(slash + 1 - path), path, name);
	return file;
}

void
down_note_write(const char *path, const char *why, const char *next)
{
	char draft[PATH_MAX], file[PATH_MAX];
	FILE *f = fopen(sibling_path(draft, path, "down.new"), "we");

	if (f == NULL)
		return;
	(void)fchmod(fileno(f), 0644);
	(void)fprintf(f, "%.511s\n%s\n", why, next);
	if (fclose(f) == 0)
		(void)rename(draft, sibling_path(file, path, "down"));
}

void
down_note_remove(const char *path)
{
	char file[PATH_MAX];

	(void)unlink(sibling_path(file, path, "down"));
}

bool
down_note_read(const char *path, struct down_note *n)
{
	char file[PATH_MAX];
	FILE *f = fopen(sibling_path(file, path, "down"), "re");
	bool found;

	if (f == NULL)
		return false;
	found = fscanf(f, "%511[^\n] %63[^\n]", n->why, n->next) == 2;
	(void)fclose(f);
	return found;
}
