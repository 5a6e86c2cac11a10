/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A FUSE request does not name its system call, but /proc/TID/syscall does.
 * Reading that file needs the right to trace the task, which would open every
 * process's memory to the server.  So a thread of the server's root parent
 * reads it, and tells the server only whether the call creates a name.
 */

#include <sys/socket.h>
#include <sys/syscall.h>

#include <errno.h>
#include <unistd.h>

#include "fuse_caller.h"
#include "fuse_syscall.h"

enum {
	ASK_US = 2000000,
	POLL_US = 500
};

/* The parent. */

static int server = -1;

/* The calls that rename have other numbers, also in 32-bit programs. */
static bool
is_creating_call(long number)
{
	static const long calls[] = {
#ifdef SYS_mkdir
		SYS_mkdir, SYS_mknod, SYS_link, SYS_symlink,
#endif
		SYS_mkdirat, SYS_mknodat, SYS_linkat, SYS_symlinkat, SYS_bind
	};

	for (size_t i = 0; i < NITEMS(calls); i++)
		if (calls[i] == number)
			return true;
	return false;
}

static void *
reader_main(void *arg)
{
	struct notifier_answer a = { 0 };
	struct notifier_command o;
	int proc = fuse_caller_proc();
	long number;

	while (read(server, &o, sizeof(o)) == sizeof(o)) {
		a.tag = o.tag;
		a.status = fuse_task_syscall(proc, (uint32_t)o.id, &number);
		if (a.status == 0 && !is_creating_call(number))
			a.status = ESRCH;
		(void)send(server, &a, sizeof(a), MSG_NOSIGNAL);
	}
	return NULL;
}

void
syscall_start_reader(int fd)
{
	server = fd;
	notifier_start_thread(reader_main, fd);
}

/* The server. */

bool
syscall_creates_name(struct notifier *parent, uint32_t task)
{
	const struct notifier_command o = { .id = task };
	uint64_t deadline;
	int status;

	if (parent->ev == NULL || task == 0)
		return false;
	deadline = env_now(parent->env) + ASK_US;
	while ((status = notifier_run(parent, o, false, deadline).status) ==
		EAGAIN &&
	    env_now(parent->env) < deadline)
		env_sleep(parent->env, POLL_US);
	return status == 0;
}
