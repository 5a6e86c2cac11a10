/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Runs the check of a service on its holder, and counts the failures. */

#include <stdio.h>

#include "base/log.h"
#include "runner_internal.h"

#define SILENCE_US UINT64_C(13000000) /* until a mount reports a wait */

enum {
	BUSY_SHARE = 200, /* a busy service uses 1/200 of a processor */
	CHECKS_MAX = 3	  /* failures in a row */
};

/* A unit may be active while its database still replays a long log. */
static bool
is_recovering(struct service *s, const char *failure)
{
	const uint64_t before = s->check.cpu_time;

	s->check.cpu_time = service_get_cpu_time(s->entry);
	if (s->check.answered || runner.now >= s->deadline ||
	    s->check.cpu_time <= before + s->entry->check_us / BUSY_SHARE)
		return false;
	if (!s->check.told_recovery)
		log_warnx(
		    "service %s: its check has failed: %s; the service is "
		    "busy, so it may recover until start_timeout",
		    s->entry->name, failure);
	s->check.told_recovery = true;
	return true;
}

/* Until the first success, the first interval has a check each second. */
void
check_start(struct service *s)
{
	s->check.is_early = !s->check.answered &&
	    runner.now - s->entered_at < s->entry->check_us;
	s->check.next_at = runner.now +
	    (s->check.is_early ? RUNNER_TICK_US : s->entry->check_us);
	task_start(&s->task, TASK_CHECK, s->entry);
}

/* runner.11 */
void
check_judge(struct service *s, const struct task_result *r)
{
	const bool timed_out = runner.now >= s->check.next_at;

	s->check.answered |= r->ok;
	if (r->ok && s->check.is_early)
		s->check.next_at = runner.now + s->entry->check_us;
	if (r->ok || s->check.is_early || is_recovering(s, r->text) ||
	    lock_is_blocked(s->entry)) {
		s->check.failures = 0;
		return;
	}
	log_warnx("service %s: its check has failed: %s%s%s", s->entry->name,
	    r->text, r->output[0] != '\0' ? ": " : "", r->output);
	if (s->check.failures++ == 0)
		s->check.sick_at = runner.now;
	if (s->check.failures < CHECKS_MAX ||
	    (timed_out && s->entry->nvolumes > 0 &&
		runner.now - s->check.sick_at < SILENCE_US))
		return;
	/* runner.7: the next probe makes this a failure. */
	(void)snprintf(s->check.sickness, SERVICE_TEXT,
	    SERVICE_CHECK_FAILED " %u times: %.150s", s->check.failures,
	    r->text);
	(void)strlcpy(s->report.output, r->output, SERVICE_BRIEF);
	s->task_at = 0;
}
