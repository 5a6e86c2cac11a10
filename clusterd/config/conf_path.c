/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Follows a path as the kernel does; see conf_path.h. */

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "conf.h"
#include "conf_path.h"

enum {
	LINKS_MAX = 40 /* as the kernel */
};

struct path_walk {
	char done[PATH_MAX]; /* without links; "" is the root */
	char rest[PATH_MAX];
	unsigned links;
	bool shared; /* the last step was a sticky directory */
};

/* Moves the next component from rest to done; false if that is too long. */
static bool
enter_component(struct path_walk *w)
{
	const char *p = w->rest + strspn(w->rest, "/");
	const size_t len = strcspn(p, "/"), at = strlen(w->done);

	if (at + len + 2 > sizeof(w->done))
		return false;
	(void)snprintf(w->done + at, len + 2, "/%s", p);
	memmove(w->rest, p + len, strlen(p + len) + 1);
	return true;
}

/* Puts the target of the link at done in front of rest. */
static bool
follow_link(struct path_walk *w)
{
	char target[PATH_MAX];
	const ssize_t n = readlink(w->done, target, sizeof(target) - 1);

	if (n <= 0 || ++w->links > LINKS_MAX)
		return false;
	target[n] = '\0';
	*(target[0] == '/' ? w->done : strrchr(w->done, '/')) = '\0';
	return strlcat(target, w->rest, sizeof(target)) < sizeof(target) &&
	    strlcpy(w->rest, target, sizeof(w->rest)) < sizeof(w->rest);
}

static void
keep_first(struct path_flaw *flaw, const char *path, const struct stat *st)
{
	if (flaw->path[0] != '\0')
		return;
	(void)strlcpy(flaw->path, path, sizeof(flaw->path));
	flaw->st = *st;
}

bool
path_find_flaws(const char *path, uid_t user, struct path_flaws *f)
{
	struct path_walk w = { .done = "" };
	struct stat st;

	memset(f, 0, sizeof(*f));
	(void)strlcpy(w.rest, path, sizeof(w.rest));
	do {
		const char *at = w.done[0] == '\0' ? "/" : w.done;
		bool writable;

		if (lstat(at, &st) == -1)
			return false;
		/* With an ACL, the group's bits are its mask. */
		writable = !S_ISLNK(st.st_mode) &&
		    (st.st_mode & (S_IWGRP | S_IWOTH)) != 0;
		if (st.st_uid != 0 && st.st_uid != user)
			keep_first(&f->foreign, at, &st);
		if (w.shared && !S_ISDIR(st.st_mode))
			keep_first(&f->shared, at, &st);
		w.shared = writable && S_ISDIR(st.st_mode) &&
		    (st.st_mode & S_ISVTX) != 0;
		if (writable && !w.shared)
			keep_first(&f->writable, at, &st);
		if (!S_ISLNK(st.st_mode) && w.rest[0] == '\0')
			return true;
		errno = ELOOP;
	} while (
	    (!S_ISLNK(st.st_mode) || follow_link(&w)) && enter_component(&w));
	return false;
}

bool
path_describe_flaw(const struct path_flaws *f, char *why, size_t size)
{
	if (f->foreign.path[0] != '\0')
		(void)snprintf(why, size, "%s belongs to user %u",
		    f->foreign.path, (unsigned)f->foreign.st.st_uid);
	else if (f->writable.path[0] != '\0')
		(void)snprintf(why, size, "%s is writable by others (mode %o)",
		    f->writable.path,
		    (unsigned)(f->writable.st.st_mode & 07777));
	else if (f->shared.path[0] != '\0')
		(void)snprintf(why, size,
		    "%s is in a directory that all users can write to",
		    f->shared.path);
	else
		return false;
	return true;
}
