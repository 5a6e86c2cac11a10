/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "agents.h"
#include "facts.h"
#include "base/log.h"
#include "config/conf_reservation.h"
#include "process/proc.h"
#include "process/run.h"

#define ASK_US UINT64_C(15000000)
#define MUTE   3 /* timeouts in a row until we give up */

struct agent_asked {
	struct stat st; /* of the file that was run */
	struct run *run;
	bool again;	 /* it timed out, and may answer later */
	unsigned silent; /* timeouts in a row */
};

static struct loop *loop;
static void (*on_known)(void);
static LIST_HEAD(, agent) agents = LIST_HEAD_INITIALIZER(agents);

void
agents_init(struct loop *l, void (*fn)(void))
{
	loop = l;
	on_known = fn;
}

static bool
same_file(const struct stat *a, const struct stat *b)
{
	return a->st_dev == b->st_dev && a->st_ino == b->st_ino &&
	    a->st_size == b->st_size &&
	    a->st_mtim.tv_sec == b->st_mtim.tv_sec &&
	    a->st_mtim.tv_nsec == b->st_mtim.tv_nsec;
}

/*
 * Detects Python, and fencing.py, on which all stock Python agents are built.
 */
static void
detect_python(struct agent *a)
{
	char text[4096];
	ssize_t n;
	int fd;

	fd = open(a->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	n = fd == -1 ? -1 : read(fd, text, sizeof(text) - 1);
	if (fd != -1)
		close(fd);
	text[MAX(n, 0)] = '\0';
	a->library = strstr(text, "\nfrom fencing import ") != NULL;
	text[strcspn(text, "\n")] = '\0';
	a->python =
	    strncmp(text, "#!", 2) == 0 && strstr(text, "python") != NULL;
	a->library &= a->python;
}

/* Describes the fact that the agent, or this version, has printed metadata. */
static struct wbuf *
describe_metadata(const struct agent *a, bool any_version, struct wbuf *w)
{
	wbuf_init(w, sizeof(a->path) + 64);
	wbuf_str(w, "metadata");
	wbuf_str(w, a->path);
	if (any_version)
		return w;
	wbuf_u64(w, (uint64_t)a->asked->st.st_size);
	wbuf_u64(w, (uint64_t)a->asked->st.st_mtim.tv_sec);
	wbuf_u64(w, (uint64_t)a->asked->st.st_mtim.tv_nsec);
	return w;
}

static void
on_metadata(void *arg, const struct run_result *r)
{
	struct agent *a = arg;
	char why[256];
	/* It could not be executed, as in the middle of an upgrade. */
	bool broken = r->code == 126 || r->code == 127;
	struct wbuf w;

	a->md = metadata_result(r, why, sizeof(why));
	a->mailbox |= a->md != NULL && strcmp(a->md->name, "fence_sbd") == 0;
	if (a->md != NULL) {
		facts_set(describe_metadata(a, false, &w), true);
		facts_set(describe_metadata(a, true, &w), true);
	}
	a->known = true;
	/*
	 * A script may have no metadata.  But an agent has metadata if it is
	 * built on fencing.py, or has printed some before.
	 */
	a->asked->again = a->md == NULL &&
	    (r->timeout || r->signaled || a->library ||
		facts_has(describe_metadata(a, broken, &w)));
	a->asked->silent = a->asked->again ? a->asked->silent + 1 : 0;
	if (a->md == NULL)
		log_info("%s: %s", a->name, why);
	run_free(a->asked->run);
	a->asked->run = NULL;
	on_known();
}

static void
request_metadata(struct agent *a, const struct conf_device *d)
{
	metadata_free(a->md);
	a->md = NULL;
	a->mailbox = strcmp(conf_agent_name(d), "fence_sbd") == 0;
	detect_python(a);
	a->known = true;
	if (!conf_agent_asked(d))
		return;
	a->asked->run =
	    metadata_run(loop, a->path, a->user, ASK_US, on_metadata, a);
	a->known = a->asked->run == NULL;
	a->asked->again = a->known;
	if (a->known)
		log_warn("%s", a->path);
}

static struct agent *
find_or_add_agent(const struct conf_device *d)
{
	struct agent *a;

	LIST_FOREACH(a, &agents, entry)
		if (strcmp(a->name, d->agent) == 0 &&
		    strcmp(a->user, d->user) == 0)
			return a;
	a = calloc(1, sizeof(*a));
	if (a != NULL)
		a->asked = calloc(1, sizeof(*a->asked));
	if (a == NULL || a->asked == NULL)
		fatal("agent");
	(void)strlcpy(a->name, d->agent, sizeof(a->name));
	(void)strlcpy(a->user, d->user, sizeof(a->user));
	a->permits = conf_agent_permits(d);
	a->reserves = conf_agent_reserves(d);
	LIST_INSERT_HEAD(&agents, a, entry);
	return a;
}

static bool
find_program(const struct conf_device *d, struct agent *a, char *why,
    size_t whysize)
{
	char path[PATH_MAX];

	/* Running jobs use a->path, so a failed search must not change it. */
	if (d->driver != DRIVER_RESERVATION) {
		if (!run_find(d->agent, path, sizeof(a->path), why, whysize))
			return false;
	} else if (!proc_beside(RESERVE_PROGRAM, path)) {
		snprintf(why, whysize, "%.200s is not installed", path);
		return false;
	}
	return strlcpy(a->path, path, sizeof(a->path)) < sizeof(a->path);
}

const struct agent *
agents_get(const struct conf_device *d, char *why, size_t whysize)
{
	struct agent *a = find_or_add_agent(d);
	struct stat st;

	if (!find_program(d, a, why, whysize))
		return NULL;
	if (a->asked->run != NULL)
		return a;
	if (stat(a->path, &st) == -1)
		memset(&st, 0, sizeof(st));
	if (!same_file(&st, &a->asked->st))
		a->version++;
	else if (a->known && !a->asked->again)
		return a;
	a->asked->st = st;
	request_metadata(a, d);
	return a;
}

void
agents_learn(const struct conf *c)
{
	char why[256];
	unsigned i;

	for (i = 0; i < c->ndevices; i++)
		if (c->devices[i].driver == DRIVER_AGENT)
			(void)agents_get(&c->devices[i], why, sizeof(why));
}

bool
agent_kind_known(const struct agent *a)
{
	return a->reserves || (a->known && !a->asked->again);
}

bool
agent_has(const struct agent *a, enum metadata_action action)
{
	return a->md != NULL && (a->md->actions & action) != 0;
}

bool
agent_cuts_off(const struct agent *a)
{
	return a->reserves || (a->md != NULL && metadata_fabric(a->md));
}

bool
agent_proves_nothing(const struct agent *a)
{
	return a->mailbox || a->permits ||
	    (agent_has(a, ACTION_OFF) && !agent_has(a, ACTION_STATUS));
}

bool
agent_gave_up(const struct agent *a)
{
	return a->asked->silent >= MUTE;
}

bool
agents_runs(pid_t pid)
{
	const struct agent *a;

	LIST_FOREACH(a, &agents, entry)
		if (run_is(a->asked->run, pid))
			return true;
	return false;
}

void
agents_stop(void)
{
	struct agent *a;

	while ((a = LIST_FIRST(&agents)) != NULL) {
		LIST_REMOVE(a, entry);
		run_free(a->asked->run);
		metadata_free(a->md);
		free(a->asked);
		free(a);
	}
}
