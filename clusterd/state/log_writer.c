/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <errno.h>
#include <linux/sockios.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include "base/log.h"
#include "log_writer.h"
#include "process/sandbox.h"

#define LAST_MS 1000 /* at exit, for the last lines */

/*
 * Runs until all senders have exited.  Lines that cannot be written are lost.
 */
static void NORETURN
copy_lines(int in)
{
	static char text[65536];
	ssize_t n, done, off;

	while ((n = recv(in, text, sizeof(text), MSG_PEEK)) != 0) {
		if (n == -1 && errno != EINTR)
			break;
		for (off = 0; off < n; off += done) {
			done =
			    write(STDERR_FILENO, text + off, (size_t)(n - off));
			if (done == -1)
				break;
		}
		/* Consume only now: drain_log() waits for an empty queue. */
		if (n > 0)
			(void)recv(in, text, (size_t)n, 0);
	}
	_exit(0);
}

static void
drain_log(void)
{
	int ms, left;

	for (ms = 0; ms < LAST_MS; ms++) {
		if (ioctl(STDERR_FILENO, SIOCOUTQ, &left) == -1 || left == 0)
			return;
		(void)poll(NULL, 0, 1);
	}
}

void
log_writer_start(const struct proc_opts *opts)
{
	struct stat st;
	int pair[2];
	pid_t pid;

	if (fstat(STDERR_FILENO, &st) == -1 || !S_ISREG(st.st_mode) ||
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) == -1)
		return;
	pid = fork();
	if (pid == 0) {
		/* It exits after the processes that log. */
		signal(SIGINT, SIG_IGN);
		signal(SIGTERM, SIG_IGN);
		signal(SIGHUP, SIG_IGN);
		setproctitle("log");
		(void)dup2(pair[0], STDIN_FILENO);
		closefrom(STDERR_FILENO + 1);
		proc_confine(opts);
		if (sandbox_pipe(STDERR_FILENO) == -1)
			fatal("log: sandbox");
		copy_lines(STDIN_FILENO);
	}
	if (pid != -1 && dup2(pair[1], STDERR_FILENO) != -1)
		(void)atexit(drain_log);
	close(pair[0]);
	close(pair[1]);
}
