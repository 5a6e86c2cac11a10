/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The runner's questions to the daemon about freezes, fences and disks. */

#include "libclusterd/cl_row.h"
#include "runner_internal.h"

struct question {
	const struct conf_service *entry;
	bool with_volumes;
	bool blocked, awaits_fence, frozen;
};

static bool
note_lockspace(void *arg, const struct cl_field *f, unsigned n)
{
	const char *name = field_str(f, n, "lockspace");
	struct question *q = arg;

	if (service_needs_space(q->entry, name) ||
	    (q->with_volumes && conf_service_has_volume(q->entry, name))) {
		q->blocked |= strcmp(field_str(f, n, "state"), "running") != 0;
		q->awaits_fence |= field_str(f, n, "waits_for")[0] != '\0';
	}
	return true;
}

static bool
note_mount(void *arg, const struct cl_field *f, unsigned n)
{
	struct question *q = arg;
	const bool matters =
	    conf_service_has_volume(q->entry, field_str(f, n, "fs"));
	const bool silent = field_num(f, n, "disk_silent_us") != 0;

	q->blocked |= matters && silent;
	return true;
}

/* A move may cure a call that waits for this node's own mount. */
static bool
note_trouble(void *arg, const struct cl_field *f, unsigned n)
{
	const char *fs = field_str(f, n, "fs");
	const char *kind = field_str(f, n, "kind");
	const char *cause = field_str(f, n, "cause");
	struct question *q = arg;

	q->frozen |= conf_service_has_volume(q->entry, fs) &&
	    strcmp(kind, "frozen") == 0;
	q->blocked |= conf_service_has_volume(q->entry, fs) &&
	    (strcmp(kind, "frozen") == 0 || strcmp(kind, "held") == 0 ||
		strcmp(kind, "recovery") == 0 ||
		(strcmp(kind, "waits") == 0 &&
		    reason_find(TOPIC_WAIT, cause) == REASON_PEER));
	return true;
}

/* Returns true without an answer. */
static bool
has_blocked_space(struct question *q)
{
	/* The library keeps the events that arrive during the call. */
	runner.wake_at = runner.now;
	return !runner.view.quorate ||
	    cl_show(runner.cl, "lockspaces", "", note_lockspace, q) != 0 ||
	    q->blocked;
}

bool
lock_bars_start(const struct conf_service *entry)
{
	return has_blocked_space(&(struct question){ .entry = entry });
}

bool
lock_is_blocked(const struct conf_service *entry)
{
	struct question q = { .entry = entry, .with_volumes = true };

	return has_blocked_space(&q) ||
	    (entry->nvolumes > 0 &&
		(cl_show(runner.cl, "fs", "", note_mount, &q) != 0 ||
		    cl_show(runner.cl, "fs-troubles", "", note_trouble, &q) !=
			0)) ||
	    q.blocked;
}

bool
lock_has_silent_mount(const struct conf_service *entry)
{
	struct question q = { .entry = entry };

	runner.wake_at = runner.now;
	(void)cl_show(runner.cl, "fs", "", note_mount, &q);
	return q.blocked;
}

bool
lock_is_frozen(const struct conf_service *entry)
{
	struct question q = { .entry = entry };

	runner.wake_at = runner.now;
	(void)cl_show(runner.cl, "fs-troubles", "", note_trouble, &q);
	return q.frozen;
}

bool
lock_awaits_fence(const struct conf_service *entry)
{
	struct question q = { .entry = entry };

	runner.wake_at = runner.now;
	return cl_show(runner.cl, "lockspaces", "", note_lockspace, &q) != 0 ||
	    q.awaits_fence;
}

static bool
note_evidence(void *is_pending, const struct cl_field *f, unsigned n)
{
	*(bool *)is_pending |= field_str(f, n, "evidence")[0] == '\0';
	return true;
}

bool
lock_has_pending_fence(void)
{
	bool is_pending = false;

	return cl_show(runner.cl, "fence", "", note_evidence, &is_pending) !=
	    0 ||
	    is_pending;
}

/* fencing_cut.2 */
static bool
note_fence_state(void *is_incomplete, const struct cl_field *f, unsigned n)
{
	*(bool *)is_incomplete |= strcmp(field_str(f, n, "state"), "done") != 0;
	return true;
}

bool
lock_has_incomplete_fence(void)
{
	bool is_incomplete = false;

	return cl_show(runner.cl, "fence", "", note_fence_state,
		   &is_incomplete) != 0 ||
	    is_incomplete;
}
