/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * guarded DEVICE SOCKET: a volume tool that a test can stop between its steps.
 * It prints "open", waits for the file "begin", prints "begun", waits for the
 * file "write", and rewrites the device's first block.
 */

#include <err.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/tools/guard.h"

static void
pause_until(struct tool *t, const char *said, const char *file)
{
	puts(said);
	fflush(stdout);
	while (access(file, F_OK) == -1)
		env_sleep(t->env, 20000);
}

static int
run(struct tool *t, void *opts)
{
	uint8_t *p = dev_alloc(DEV_ALIGN);
	char why[GUARD_WHY];
	struct guard *g;
	int error;

	if (guard_open(t, opts, &g, why, sizeof(why)) != 0)
		errx(1, "%s", why);
	pause_until(t, "open", "begin");
	if (guard_begin(g, why, sizeof(why)) != 0)
		errx(1, "%s", why);
	pause_until(t, "begun", "write");
	error = dev_write(guard_dev(g), 0, p, DEV_ALIGN);
	if (error != 0)
		errx(1, "%s", guard_strerror(g, error));
	if (guard_end(g, NULL, why, sizeof(why)) != 0)
		errx(1, "%s", why);
	guard_close(g);
	dev_free(p);
	return 0;
}

int
main(int argc, char **argv)
{
	struct guard_opts opts = { .device = NULL };

	if (argc != 3)
		errx(2, "usage: guarded device socket");
	opts.device = argv[1];
	opts.socket = argv[2];
	return tool_run(run, &opts, 1);
}
