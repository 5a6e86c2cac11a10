/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <fcntl.h>
#include <unistd.h>

#include "base/log.h"
#include "base/log_retry.h"
#include "helper.h"
#include "proc.h"

struct task {
	const char *title;
	void (*run)(struct loop *, int, const void *);
	const void *arg;
	bool brief;
};

static void
helper(const void *arg, int fd)
{
	const struct task *t = arg;
	struct loop *loop;

	if (proc_keep(fd, log_fd(), -1) == -1)
		fatal("%s", t->title);
	(void)fcntl(PROC_FD, F_SETFD, FD_CLOEXEC);
	log_take(PROC_LOG);
	setproctitle("%s", t->title);
	if (!t->brief)
		proc_prompt();
	loop = loop_new();
	if (loop == NULL)
		fatal("loop");
	log_retry(loop);
	t->run(loop, PROC_FD, t->arg);
}

int
helper_start(const char *title, void (*run)(struct loop *, int, const void *),
    const void *arg, pid_t *pid)
{
	struct task t = { title, run, arg, pid != NULL };
	pid_t child;
	int fd;

	child = proc_fork(&fd, helper, &t);
	if (pid != NULL)
		*pid = child;
	return child == -1 ? -1 : fd;
}
