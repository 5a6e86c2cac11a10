/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Gives an answer to another program: the pager, or a pipeline of the prompt. */

#include <sys/ioctl.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <unistd.h>

#include "shell.h"

/* Starts the program, which reads what is written to *in. */
static bool
start(char *const words[], pid_t *pid, FILE **in)
{
	posix_spawn_file_actions_t files;
	posix_spawnattr_t attr;
	sigset_t ours;
	int fds[2], error;

	if (pipe2(fds, O_CLOEXEC) == -1)
		return false;
	*in = fdopen(fds[1], "w");
	if (*in == NULL) {
		close(fds[0]);
		close(fds[1]);
		return false;
	}
	/* What we ignore meanwhile is for the program. */
	sigemptyset(&ours);
	sigaddset(&ours, SIGPIPE);
	sigaddset(&ours, SIGINT);
	posix_spawnattr_init(&attr);
	posix_spawnattr_setsigdefault(&attr, &ours);
	posix_spawnattr_setflags(&attr, POSIX_SPAWN_SETSIGDEF);
	posix_spawn_file_actions_init(&files);
	posix_spawn_file_actions_adddup2(&files, fds[0], STDIN_FILENO);
	error = posix_spawnp(pid, words[0], &files, &attr, words, environ);
	posix_spawn_file_actions_destroy(&files);
	posix_spawnattr_destroy(&attr);
	close(fds[0]);
	if (error != 0)
		fclose(*in);
	errno = error;
	return error == 0;
}

bool
pager_show(const char *command, const char *text, size_t len)
{
	struct sigaction ignore = { .sa_handler = SIG_IGN }, old_pipe, old_int;
	char *words[WORDS_MAX + 1] = { NULL }, *copy = strdup(command);
	bool started = false;
	unsigned n;
	pid_t pid;
	FILE *in;

	if (copy == NULL)
		return false;
	n = grammar_split(copy, words, WORDS_MAX);
	/* Its reader may quit before the end, and ^C is meant for it. */
	sigaction(SIGPIPE, &ignore, &old_pipe);
	sigaction(SIGINT, &ignore, &old_int);
	if (n > 0 && n <= WORDS_MAX)
		started = start(words, &pid, &in);
	if (started) {
		fwrite(text, 1, len, in);
		fclose(in);
		while (waitpid(pid, NULL, 0) == -1 && errno == EINTR)
			continue;
	}
	sigaction(SIGPIPE, &old_pipe, NULL);
	sigaction(SIGINT, &old_int, NULL);
	free(copy);
	return started;
}

void
pager_print(const char *text, size_t len)
{
	const char *pager = getenv("PAGER");
	struct winsize ws;
	size_t i, lines = 0;

	if (pager == NULL || *pager == '\0')
		pager = "less -FRX";
	for (i = 0; i < len; i++)
		lines += text[i] == '\n';
	fflush(stdout);
	if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &ws) == -1 || ws.ws_row == 0 ||
	    lines < ws.ws_row || !pager_show(pager, text, len))
		fwrite(text, 1, len, stdout);
}

/* The descriptor changes, so that the answer has the format of any pipe. */
bool
pipeline_open(struct pipeline *p, const char *line)
{
	char *words[] = { (char[]){ "/bin/sh" }, (char[]){ "-c" },
		(char[]){ "--" }, (char *)(uintptr_t)line, NULL };
	FILE *in;

	fflush(stdout);
	p->terminal = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
	if (p->terminal == -1)
		return false;
	if (!start(words, &p->pid, &in)) {
		close(p->terminal);
		return false;
	}
	p->on_pipe = signal(SIGPIPE, SIG_IGN);
	(void)dup2(fileno(in), STDOUT_FILENO);
	fclose(in);
	color_init();
	return true;
}

bool
pipeline_close(const struct pipeline *p)
{
	int status = 0;

	fflush(stdout);
	clearerr(stdout);
	(void)dup2(p->terminal, STDOUT_FILENO);
	close(p->terminal);
	color_init();
	(void)signal(SIGPIPE, p->on_pipe);
	while (waitpid(p->pid, &status, 0) == -1 && errno == EINTR)
		continue;
	return status == 0;
}

bool
pipeline_pause(int ms)
{
	struct pollfd out = { .fd = STDOUT_FILENO };

	return poll(&out, 1, ms) != 1;
}
