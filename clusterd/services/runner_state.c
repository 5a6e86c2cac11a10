/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The runner's state, and the questions about it that all its files share. */

#include "runner_internal.h"

struct runner runner;

bool
runner_is_due(uint64_t at)
{
	if (at > runner.now)
		runner.wake_at = MIN(runner.wake_at, at);
	return at <= runner.now;
}

struct service_report *
runner_find_report(const struct service *s, uint32_t node)
{
	int i = conf_node_index(runner.args.conf, (uint16_t)node);

	return i == -1 ? NULL :
			 &runner.services[s - runner.services].reports[i];
}

const struct service_member *
runner_list_members(const struct service *s,
    struct service_member members[CONF_NODES_MAX])
{
	const struct service_member *self = NULL;
	const struct service_report *report;

	for (unsigned i = 0; i < runner.view.nmembers; i++) {
		const struct cl_member *m = &runner.view.members[i];

		members[i] = (struct service_member){ .node = (uint16_t)m->node,
			.incarnation = m->incarnation };
		report = runner_find_report(s, m->node);
		if (m->node == runner.args.self) {
			self = &members[i];
			report = &s->report;
		}
		if (report != NULL)
			members[i].report = *report;
	}
	return self;
}

bool
runner_has_obsolete(void)
{
	for (unsigned i = runner.args.conf->nservices; i < runner.n; i++)
		if (runner.services[i].state != SERVICE_IDLE)
			return true;
	return false;
}

bool
service_is_clean(const struct service *s)
{
	return s->probed && s->probe.state != UNITS_UNKNOWN &&
	    (s->held || s->report.state <= SERVICE_LOCKING);
}
