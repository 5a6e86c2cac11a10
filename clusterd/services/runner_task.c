/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The children that do the runner's blocking work.  Each inherits the lock of
 * the files, so no later runner or release begins before it has exited.  A test
 * of readiness changes nothing, and so does without that lock.
 */

#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "base/log.h"
#include "runner_internal.h"

struct task_args {
	enum task_kind kind;
	const struct conf_service *entry;
	pid_t runner;
};

static void
send_progress(const char *service, const char *remains,
    enum stop_outcome outcome)
{
	struct task_result r = { .outcome = outcome };

	(void)strlcpy(r.text, remains, sizeof(r.text));
	(void)send(PROC_FD, &r, sizeof(r), MSG_NOSIGNAL);
}

static void
run_task(const void *arg, int fd)
{
	const struct task_args *a = arg;
	const bool tests = a->kind == TASK_READY || a->kind == TASK_EXAMINE ||
	    a->kind == TASK_DISK || a->kind == TASK_WATCH;
	struct task_result r = { .final = true, .ok = true };

	(void)child_forked("service task", fd, tests ? -1 : runner.files);
	if (getppid() != a->runner)
		_exit(1);
	if (tests)
		(void)prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0);
	task_work(a->kind, a->entry, send_progress, &r);
	while (tests && (wait(NULL) != -1 || errno == EINTR))
		continue; /* runner_ready.1 */
	_exit(send(PROC_FD, &r, sizeof(r), MSG_NOSIGNAL) == -1);
}

static void
read_result(void *arg, unsigned what)
{
	struct task *t = arg;
	struct task_result r;
	ssize_t n = recv(t->fd, &r, sizeof(r), MSG_DONTWAIT);

	if (n == sizeof(r))
		t->result = r;
	if (n > 0 || (n == -1 && errno == EAGAIN))
		return;
	loop_io_free(t->io);
	close(t->fd);
	(void)kill(t->pid, SIGKILL);
	while (waitpid(t->pid, NULL, 0) == -1 && errno == EINTR)
		continue;
	t->pid = 0;
	t->ended = !t->cancelled && t->result.final;
}

/* If the fork fails or the child is killed, the caller gets no result. */
void
task_start(struct task *t, enum task_kind kind, const struct conf_service *s)
{
	ASSERT(t->pid == 0);
	*t = (struct task){ .kind = kind };
	t->pid = proc_fork(&t->fd, run_task,
	    &(struct task_args){ kind, s, getpid() });
	if (t->pid == -1) {
		log_warn("services: fork");
		t->pid = 0;
	} else
		t->io =
		    loop_io_new(runner.loop, t->fd, LOOP_READ, read_result, t);
}

void
task_cancel(struct task *t)
{
	if (t->pid != 0)
		(void)kill(t->pid, SIGKILL);
	t->cancelled = true;
	t->ended = false;
}

bool
task_take(struct task *t)
{
	const bool ended = t->ended;

	/* A stopped child would block its service for ever. */
	if (t->pid != 0 && runner.ticks)
		(void)kill(t->pid, SIGCONT);
	t->ended = false;
	return ended;
}
