/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decides when failover: reservation takes effect.  Such a guest ignores
 * SERVICE_SPACE, where a lost node may still have its lock by an earlier entry.
 *
 * runner_failover.1  The key is settled on a node once all members have
 *     reported on the entry, this node has released all earlier entries, and no
 *     fence is incomplete.  Until then no member may lock (service_keys.10).
 * runner_failover.2  The node stores that, so a guest also boots after a full
 *     stop from which one node does not return.  A runner whose entry lacks the
 *     key deletes the record.  Each later quorum includes such a node,
 *     unless an operator vouches that the absent nodes are off.
 */

#include <limits.h>
#include <stdio.h>

#include "base/file.h"
#include "base/log.h"
#include "base/small_file.h"
#include "runner_internal.h"

#define RECORD "%s/failover"
#define FORMAT "1\n"

enum {
	LINE_LEN = CONF_NAME_MAX + 3,
	RECORD_LEN = CONF_SERVICES_MAX * LINE_LEN
};

/* runner_failover.2.  A missing record only makes the guests wait. */
static void
store_settled(const char *stored)
{
	char path[PATH_MAX], text[RECORD_LEN] = FORMAT;

	for (unsigned i = 0; i < runner.args.conf->nservices; i++) {
		const struct service *s = &runner.services[i];

		if (s->entry->failover == FAILOVER_POWER ||
		    s->guest.is_unsettled)
			continue;
		(void)strlcat(text, s->entry->name, sizeof(text));
		(void)strlcat(text, "\n", sizeof(text));
	}
	(void)snprintf(path, sizeof(path), RECORD, runner.args.statedir);
	if (strcmp(text, stored) == 0 ||
	    file_replace(path, text, strlen(text)) == 0)
		return;
	log_warn("services: cannot write %s", path);
	(void)unlink(path);
}

void
failover_load(void)
{
	char path[PATH_MAX], text[RECORD_LEN], line[LINE_LEN];

	(void)snprintf(path, sizeof(path), RECORD, runner.args.statedir);
	if (small_file_text(path, text, sizeof(text)) == -1)
		(void)strlcpy(text, errno == ENOENT ? FORMAT : "",
		    sizeof(text));
	for (unsigned i = 0; i < runner.args.conf->nservices; i++) {
		struct service *s = &runner.services[i];

		(void)snprintf(line, sizeof(line), "\n%s\n", s->entry->name);
		s->guest.is_unsettled = s->entry->failover != FAILOVER_POWER &&
		    strstr(text, line) == NULL;
	}
	store_settled(text);
}

/* runner_failover.1 */
void
failover_settle(struct service *s, const struct service_place *p)
{
	if (!s->guest.is_unsettled || !runner.view.quorate ||
	    p->silent != NULL || runner_has_obsolete() ||
	    !runner_is_due(s->guest.settle_at))
		return;
	s->guest.settle_at = runner.now + RUNNER_TICK_US;
	runner.wake_at = runner.now;
	if (lock_has_incomplete_fence())
		return;
	s->guest.is_unsettled = false;
	store_settled("");
}
