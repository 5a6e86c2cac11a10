/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <errno.h>
#include <unistd.h>

#include "base/compat_linux.h"
#include "base/log.h"
#include "pidwatch.h"

/* io waits for the process to exit; timer reports one that did not exist. */
struct watched {
	LIST_ENTRY(watched) entry;
	struct pidwatch *watch;
	struct loop_io *io;
	struct loop_timer *timer;
	int pidfd;
	uint64_t client;
	uint32_t pid;
};

struct pidwatch {
	struct loop *loop;
	LIST_HEAD(, watched) list;
	void (*ended)(void *, uint64_t, uint32_t);
	void *arg;
};

struct pidwatch *
pidwatch_new(struct loop *loop, void (*ended)(void *, uint64_t, uint32_t),
    void *arg)
{
	struct pidwatch *pw = calloc(1, sizeof(*pw));

	if (pw == NULL)
		fatal("pidwatch");
	pw->loop = loop;
	pw->ended = ended;
	pw->arg = arg;
	LIST_INIT(&pw->list);
	return pw;
}

static void
drop_watch(struct watched *w)
{
	LIST_REMOVE(w, entry);
	loop_io_free(w->io);
	loop_timer_free(w->timer);
	if (w->pidfd != -1)
		close(w->pidfd);
	free(w);
}

void
pidwatch_free(struct pidwatch *pw)
{
	struct watched *w;

	while ((w = LIST_FIRST(&pw->list)) != NULL)
		drop_watch(w);
	free(pw);
}

static void
has_ended(void *arg)
{
	struct watched *w = arg;
	struct pidwatch *pw = w->watch;
	uint64_t client = w->client;
	uint32_t pid = w->pid;

	drop_watch(w);
	pw->ended(pw->arg, client, pid);
}

static void
on_pidfd_ready(void *arg, unsigned what)
{
	has_ended(arg);
}

int
pidwatch_add(struct pidwatch *pw, uint64_t client, uint32_t pid)
{
	int fd = pidfd_open((pid_t)pid, 0);
	struct watched *w;

	if (fd == -1 && errno != ESRCH)
		return -1;
	w = calloc(1, sizeof(*w));
	if (w == NULL)
		fatal("pidwatch");
	w->watch = pw;
	w->pidfd = fd;
	w->client = client;
	w->pid = pid;
	if (fd != -1) {
		w->io = loop_io_new(pw->loop, fd, LOOP_READ, on_pidfd_ready, w);
	} else {
		w->timer = loop_timer_new(pw->loop, has_ended, w);
		loop_timer_set(w->timer, 0);
	}
	LIST_INSERT_HEAD(&pw->list, w, entry);
	return 0;
}
