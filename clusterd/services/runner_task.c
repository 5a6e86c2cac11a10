/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The children that do the runner's blocking work.  Each inherits the lock of
 * the files, so no later runner or release begins before it has exited.
 */

#include <sys/socket.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/file.h"
#include "base/log.h"
#include "runner_internal.h"
#include "service_release.h"

/* It exists from before a change of the record until the daemon-reload. */
#define RELOAD_DUE SERVICE_DIR "/reload"

struct task_args {
	enum task_kind kind;
	const struct conf_service *entry;
	pid_t runner;
};

static void
send_progress(const char *service, const char *remains)
{
	struct task_result r = { .final = false };

	(void)strlcpy(r.text, remains, sizeof(r.text));
	(void)send(PROC_FD, &r, sizeof(r), MSG_NOSIGNAL);
}

static bool
load_guards(const struct conf *c, char why[SERVICE_TEXT])
{
	struct units_probe p = { .unguarded = 0 };

	if (!service_is_recorded(c) &&
	    (file_replace(RELOAD_DUE, "", 0) == -1 ||
		!service_write_record(c))) {
		(void)snprintf(why, SERVICE_TEXT, SERVICE_RECORD ": %s",
		    strerror(errno));
		return false;
	}
	if (access(RELOAD_DUE, F_OK) == -1) {
		for (unsigned i = 0; i < c->nservices && p.unguarded == 0; i++)
			units_probe(&c->services[i], &p);
		if (p.unguarded == 0)
			return true;
	}
	if (!units_control(NULL, (const char *[]){ "daemon-reload", NULL }, 0,
		3 * SYSTEMCTL_US, why))
		return false;
	(void)unlink(RELOAD_DUE);
	return true;
}

static bool
run_check(const struct conf_service *s, char why[SERVICE_TEXT])
{
	const char *argv[CONF_ARGS_MAX + 1] = { NULL };

	for (unsigned i = 0; i < s->nargs; i++)
		argv[i] = s->args[i];
	return run_command(argv, s->check_us, why);
}

static void
run_task(const void *arg, int fd)
{
	const struct task_args *a = arg;
	struct task_result r = { .final = true, .ok = true };

	(void)child_forked("service task", fd, runner.files);
	if (getppid() != a->runner)
		_exit(1);
	switch (a->kind) {
	case TASK_GUARD:
		r.ok = load_guards(runner.args.conf, r.text);
		break;
	case TASK_PROBE:
		units_probe(a->entry, &r.probe);
		break;
	case TASK_START:
		units_start(a->entry, &r.probe);
		break;
	case TASK_CHECK:
		r.ok = run_check(a->entry, r.text);
		break;
	case TASK_RELEASE:
		service_release(a->entry, send_progress);
		break;
	}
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
