/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See scrubber.h. */

#include <unistd.h>

#include "scrubber.h"
#include "volume.h"

static int
call(void *arg, struct scrub_call *c)
{
	struct scrubber *t = arg;

	if (t->on_call != NULL)
		t->on_call(c);
	return scrub_serve(t->fs, (uintptr_t)t, c);
}

static void
damage(void *arg, const struct scrub_damage *d)
{
	struct scrubber *t = arg;

	if (t->classes == 0)
		t->first = *d;
	t->classes |= 1U << d->class;
}

static void
progress(void *arg, const struct scrub_result *r)
{
	struct scrubber *t = arg;

	if (t->on_pass != NULL)
		t->on_pass();
}

int
scrubber_run(struct scrubber *t)
{
	static const struct scrub_ops ops = { call, damage, progress, NULL };
	struct scrub_options o = { .env = vol_env(),
		.ops = &ops,
		.arg = t,
		.percent = t->percent != 0 ? t->percent : 100,
		.memory = t->memory != 0 ? t->memory : SIZE_MAX,
		.part = t->part != 0 ? t->part : 16384,
		.seed = t->seed };
	int error;

	t->classes = 0;
	ATF_REQUIRE_EQ(0, dev_open(o.env, NULL, t->fd, true, &o.dev));
	error = scrub_run(&o, &t->result);
	scrub_leave(t->fs, (uintptr_t)t);
	dev_close(o.dev);
	return error;
}
