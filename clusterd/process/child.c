/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * How a role begins that speaks a protocol.
 */

#include <signal.h>
#include <sodium.h>
#include <unistd.h>

#include "base/log.h"
#include "base/log_retry.h"
#include "child.h"
#include "sandbox.h"

static struct loop *
new_loop(void)
{
	struct loop *loop = loop_new();

	if (loop == NULL)
		fatal("loop");
	log_retry(loop);
	return loop;
}

struct loop *
child_begin(enum proc_role role, const struct proc_opts *o)
{
	proc_child_init(role, o);
	if (sodium_init() == -1)
		fatalx("libsodium cannot be used");
	return new_loop();
}

struct loop *
child_forked(const char *title, int fd, int more)
{
	if (proc_keep(fd, log_fd(), more) == -1)
		_exit(127);
	log_take(PROC_LOG);
	signal(SIGINT, SIG_IGN);
	signal(SIGTERM, SIG_IGN);
	signal(SIGHUP, SIG_IGN);
	proc_die_with_parent();
	setproctitle("%s", title);
	return new_loop();
}

void
child_confine(enum proc_role role, const struct proc_opts *o)
{
	proc_drop(o->user, o->empty);
	if (role == ROLE_ENGINE)
		proc_die_with_parent();
	if (sandbox_engine() == -1)
		fatal("seccomp");
}
