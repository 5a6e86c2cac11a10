/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Delays a planned stop while a volume is frozen, since no server could save
 * its data within stop_timeout.
 */

#include <errno.h>

#include "cmd_service.h"

struct search {
	const struct answer
	    *row; /* of service-nodes; NULL: each volume counts */
	char text[TEXT];
};

/* A daemon before 0.6.0 does not list the volumes of a service. */
static bool
note_freeze(void *arg, const struct cl_field *f, unsigned n)
{
	const char *fs = field_str(f, n, "fs");
	struct search *s = arg;
	const struct answer *a = s->row;

	if (strcmp(field_str(f, n, "kind"), "frozen") == 0 &&
	    (a == NULL || field_find(a->f, a->n, "volumes") == NULL ||
		is_listed(get(a, "volumes"), fs)))
		(void)snprintf(s->text, TEXT,
		    "%s%s could not save data, because the volume %s is frozen %s",
		    a == NULL ? "the node's units" : "service ",
		    a == NULL ? "" : get(a, "service"), fs,
		    field_str(f, n, "cause"));
	return true;
}

static bool
has_units_on(const struct answer *row, const char *node)
{
	char id[24];

	(void)snprintf(id, sizeof(id), "%llu",
	    (unsigned long long)get_number(row, "id"));
	return (is(row, "node", node) || strcmp(id, node) == 0) &&
	    (is(row, "state", "starting") || is(row, "state", "running") ||
		is(row, "state", "halted"));
}

/* A node that does not answer must not prevent a stop. */
static bool
find_freeze(struct shell *sh, const char *node, const char *service,
    struct search *s)
{
	struct table *t = table_new();
	char question[128];
	struct answer row;
	int error = t == NULL ? ENOMEM : 0;

	(void)snprintf(question, sizeof(question), "@%.64s fs-troubles", node);
	*s = (struct search){ .row = NULL };
	(void)shell_show(sh, question, "", note_freeze, s);
	if (error == 0 && s->text[0] != '\0' && service != NULL) {
		*s = (struct search){ .row = &row };
		error = shell_show(sh, "service-nodes", service, table_row, t);
	}
	for (unsigned i = 0;
	     error == 0 && s->text[0] == '\0' && i < table_rows(t); i++) {
		load_row(t, i, &row);
		if (has_units_on(&row, node))
			error = shell_show(sh, question, "", note_freeze, s);
	}
	s->row = NULL;
	table_free(t);
	return s->text[0] != '\0';
}

int
services_await_thaw(struct shell *sh, const char *node, const char *service,
    bool *waited)
{
	const struct answer none = { .n = 0 };
	struct patience p = { 0 };
	struct search s;

	while (find_freeze(sh, node, service, &s)) {
		if (p.total_ms == 0 && !sh->json) {
			text_line(sh->out, "waiting up to a minute: %s",
			    s.text);
			(void)fflush(sh->out);
		}
		*waited = true;
		if (pause_poll(&p, &none))
			continue;
		if (interrupt_seen())
			return shell_error(sh, EX_FAILED, "E_INTERRUPTED",
			    "no service was stopped");
		return shell_error(sh, EX_TRY_AGAIN, "E_TRY_AGAIN",
		    "refused: %s; repeat the command after the thaw", s.text);
	}
	return EX_DONE;
}
