/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See mount_source.h. */

#include <sys/stat.h>

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "host/volume_id.h"
#include "ipc/shares.h"
#include "libclusterd/cl.h"
#include "libclusterd/cl_row.h"
#include "libgfs/env/env.h"
#include "mount_source.h"

#define SOURCE_DIR "/run/gfs"

enum {
	NAME_SIZE = 64,
	ANSWER_MS = 2000,
	PAUSE_US = 100000,
	PATIENCE_US = 60000000
};

struct survey {
	char members[CL_NODES_MAX][NAME_SIZE];
	unsigned nmembers;
	const char *volume, *link;
	char plain[PATH_MAX]; /* of another node, or "" */
	bool has_common;
	bool has_old; /* a member may not know SHOW_SOURCES */
};

static bool
note_member(void *arg, const struct cl_field *f, unsigned n)
{
	struct survey *s = arg;

	if (field_num(f, n, "incarnation") != 0 && s->nmembers < CL_NODES_MAX)
		strlcpy(s->members[s->nmembers++], field_str(f, n, "node"),
		    NAME_SIZE);
	return true;
}

/* A mount that has not chosen yet reports no device. */
static bool
note_mount(void *arg, const struct cl_field *f, unsigned n)
{
	const char *source = field_str(f, n, "device");
	struct survey *s = arg;

	if (strcmp(field_str(f, n, "fs"), s->volume) != 0 || source[0] == '\0')
		return true;
	if (strcmp(source, s->link) == 0)
		s->has_common = true;
	else
		strlcpy(s->plain, source, sizeof(s->plain));
	return true;
}

static int
ask_member(struct cl *cl, struct survey *s, unsigned i, const char *question)
{
	char what[2 * NAME_SIZE];

	snprintf(what, sizeof(what), "@%s %s", s->members[i], question);
	return cl_show_within(cl, ANSWER_MS, what, "", note_mount, s);
}

/* Returns 0, or the error of an answer that could change the choice. */
static int
survey_members(struct cl *cl, struct survey *s)
{
	int error;

	s->nmembers = 0;
	error = cl_show(cl, "nodes", "", note_member, s);
	for (unsigned i = 0; i < s->nmembers && error == 0; i++) {
		error = ask_member(cl, s, i, SHOW_SOURCES);
		/* The first release answers no other node at all. */
		s->has_old |= error == ENOENT || error == EOPNOTSUPP;
		if (error == ENOENT)
			error = ask_member(cl, s, i, "fs");
		if (error == ENOENT || error == EOPNOTSUPP)
			error = 0;
	}
	return s->plain[0] != '\0' ? 0 : error;
}

/* A silent member is soon removed from the view.  False: it was not. */
static bool
await_survey(const char *socket, struct survey *s)
{
	const uint64_t deadline = env_now(env_self()) + PATIENCE_US;
	struct cl *cl;
	int error;

	if (cl_open(socket[0] != '\0' ? socket : NULL, &cl) != 0)
		return false;
	while ((error = survey_members(cl, s)) != 0 && error != ENOTCONN &&
	    error != EPERM && error != EPROTO && env_now(env_self()) < deadline)
		env_sleep(env_self(), PAUSE_US);
	cl_close(cl);
	return error == 0;
}

/* The link outlives the mount, because the source of a dead mount is used. */
static bool
make_link(const char *link, const char *device)
{
	char dir[PATH_MAX];
	mode_t mask;

	if (volume_same_device(link, device))
		return true;
	strlcpy(dir, link, sizeof(dir));
	*strrchr(dir, '/') = '\0';
	mask = umask(022);
	(void)mkdir(SOURCE_DIR, 0755);
	(void)mkdir(dir, 0755);
	umask(mask);
	(void)unlink(link);
	return symlink(device, link) == 0;
}

const char *
source_choose(const struct mount_opts *o, const char *table, bool searched)
{
	static char link[sizeof(SOURCE_DIR) + NAME_SIZE];
	static struct survey s = { .link = link };
	const char *colon = strchr(table, ':');

	if (!searched && !o->configured)
		return o->device;
	/* The disk supplies the table, which must not leave the folder. */
	if (colon == NULL || strchr(table, '/') != NULL || table[0] == '.' ||
	    colon[1] == '.')
		return o->device;
	s.volume = colon + 1;
	snprintf(link, sizeof(link), SOURCE_DIR "/%.*s/%s",
	    (int)(colon - table), table, s.volume);
	if (!await_survey(o->socket, &s)) {
		log_warnx(
		    "%s: the sources of the other nodes are not all known, so this one may differ: see clustershell health",
		    o->dir);
		s.has_old = true;
	}
	if (s.plain[0] != '\0')
		return volume_same_device(s.plain, o->device) ? s.plain :
								o->device;
	if (!s.has_common && !(searched && !s.has_old))
		return o->device;
	if (make_link(link, o->device))
		return link;
	log_warn("%s: the source stays %s, which may differ from that of other "
		 "nodes, because the link %s cannot be made",
	    o->dir, o->device, link);
	return o->device;
}
