/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Signals for the processes of a job.
 *
 * The shell forwards a signal only if the command has not got it too, because
 * many servers take a second SIGTERM as an order to abort.  The kernel does not
 * say whether a signal went to a whole process group or systemd unit.  So the
 * shell asks the probe, an idle process beside the command.
 */

#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "base/array.h"
#include "host/procfs.h"
#include "lock_run.h"

/* systemd signals the processes of a unit one after the other. */
#define PROBE_NS 50000000

struct pids {
	pid_t *v;
	size_t n, room;
};

/* pkill(1) must not take the probe for the shell. */
static void
rename_probe(const struct lock_job *job)
{
	static const char name[] = "lock-probe";
	char *const *last = job->argv, *line = program_invocation_name;
	size_t size;

	while (last[1] != NULL)
		last++;
	size = (size_t)(*last + strlen(*last) - line);
	memset(line, 0, size);
	(void)strlcpy(line, name, size);
	(void)prctl(PR_SET_NAME, name, 0, 0, 0);
}

static void NORETURN
run_probe(int fd)
{
	static const struct timespec patience = { .tv_nsec = PROBE_NS };
	sigset_t set;
	uint8_t sig;
	bool got;

	(void)dup2(fd, STDIN_FILENO);
	closefrom(STDIN_FILENO + 1);
	while (read(STDIN_FILENO, &sig, 1) == 1) {
		sigemptyset(&set);
		sigaddset(&set, sig);
		got = sigtimedwait(&set, NULL, &patience) == sig;
		(void)send(STDIN_FILENO, &got, 1, MSG_NOSIGNAL);
	}
	_exit(0);
}

void
probe_start(struct group_probe *p, const struct lock_job *job)
{
	int fd[2];

	*p = (struct group_probe){ .pid = -1, .fd = -1 };
	if (socketpair(AF_UNIX, SOCK_STREAM, 0, fd) == -1)
		return;
	p->pid = fork();
	if (p->pid == 0) {
		rename_probe(job);
		run_probe(fd[1]);
	}
	close(fd[1]);
	p->fd = fd[0];
}

bool
probe_has_signal(const struct group_probe *p, int sig)
{
	uint8_t byte = (uint8_t)sig;

	return p->pid != -1 && kill(p->pid, SIGCONT) == 0 &&
	    send(p->fd, &byte, 1, MSG_NOSIGNAL) == 1 &&
	    read(p->fd, &byte, 1) == 1 && byte != 0;
}

void
probe_stop(struct group_probe *p)
{
	if (p->pid != -1 && kill(p->pid, SIGKILL) == 0)
		(void)waitpid(p->pid, NULL, 0);
}

/* Without memory a process is missed, and later gets only SIGKILL. */
static void
add_pid(struct pids *l, pid_t pid)
{
	if (ARRAY_GROW(l->v, l->room, l->n))
		l->v[l->n++] = pid;
}

static void
add_children(struct pids *l, pid_t parent)
{
	DIR *threads = procfs_opendir(parent, "task");
	char name[48], word[16];
	pid_t thread;
	FILE *f;

	while ((thread = procfs_next_pid(threads)) != 0) {
		snprintf(name, sizeof(name), "task/%d/children", (int)thread);
		if ((f = procfs_open(parent, name)) == NULL)
			continue;
		while (fscanf(f, "%15s", word) == 1)
			add_pid(l, (pid_t)strtol(word, NULL, 10));
		(void)fclose(f);
	}
	if (threads != NULL)
		closedir(threads);
}

void
signal_process(pid_t pid, int sig, pid_t signalled)
{
	if (signalled != ALL_GROUPS && getpgid(pid) != signalled)
		(void)kill(pid, sig);
}

void
signal_children(int sig, pid_t signalled)
{
	struct pids l = { .n = 0 };

	add_children(&l, 0);
	for (size_t i = 0; i < l.n; i++)
		signal_process(l.v[i], sig, signalled);
	free(l.v);
}

/* The list comes first: a process that exits passes its children on. */
void
terminate_descendants(pid_t signalled)
{
	struct pids l = { .n = 0 };

	add_children(&l, 0);
	for (size_t i = 0; i < l.n; i++)
		add_children(&l, l.v[i]);
	for (size_t i = 0; i < l.n; i++) {
		signal_process(l.v[i], SIGTERM, signalled);
		(void)kill(l.v[i], SIGCONT);
	}
	free(l.v);
}
