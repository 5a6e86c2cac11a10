/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The gateway for corosync's clients in `status`, `wait` and before a stop. */

#include "shell/ui/shell.h"

void
gateway_line(FILE *out, const struct table *t)
{
	unsigned n;
	const struct cl_field *f = table_get(t, 0, &n);
	const char *state = field_str(f, n, "state");
	bool quorate = field_num(f, n, "quorate") != 0;

	if (strcmp(state, "down") == 0)
		text_colored(out, COLOR_ERROR, "  gateway     DOWN: %s",
		    field_str(f, n, "why"));
	else if (strcmp(state, "starting") == 0)
		text_colored(out, COLOR_WARNING, "  gateway     starting");
	else
		text_colored(out, quorate ? COLOR_NONE : COLOR_ERROR,
		    "  gateway     %s: ring %llu of %llu nodes, %s, %llu "
		    "connections%s",
		    field_str(f, n, "serve"),
		    (unsigned long long)field_num(f, n, "ring"),
		    (unsigned long long)field_num(f, n, "nodes"),
		    quorate ? "quorate" : "NO quorum",
		    (unsigned long long)field_num(f, n, "clients"),
		    strcmp(state, "forming") == 0 ? "; a new ring is forming" :
						    "");
}

bool
gateway_listens(struct shell *sh, char *why, size_t size)
{
	struct table *t = cmd_ask_rows(sh, "gateway");
	const struct cl_field *f;
	bool listens = false;
	unsigned n;

	if (t == NULL) {
		strlcpy(why, "cluster.yaml does not have  serve: corosync",
		    size);
		return false;
	}
	f = table_get(t, 0, &n);
	if (strcmp(field_str(f, n, "state"), "starting") == 0)
		strlcpy(why, "it is still starting", size);
	else if (strcmp(field_str(f, n, "state"), "down") == 0)
		strlcpy(why, field_str(f, n, "why"), size);
	else
		listens = true;
	table_free(t);
	return listens;
}

static bool
note_members(void *arg, const struct cl_field *f, unsigned n)
{
	*(bool *)arg = field_num(f, n, "members") > 0;
	return true;
}

/* A node that does not answer counts as unused. */
static int
refuse_used(struct shell *sh, const char *node)
{
	char question[128];
	bool used = false;

	snprintf(question, sizeof(question), "@%.64s gateway", node);
	(void)cl_show(sh->cl, question, "", note_members, &used);
	if (!used)
		return EX_DONE;
	return shell_error(sh, EX_FAILED, "E_BUSY",
	    "refused: programs on %s use its gateway, and pacemaker would fence "
	    "the node; first stop them there: systemctl stop corosync",
	    node);
}

int
gateway_refuses_stop(struct shell *sh, const char *node)
{
	struct table *t = cmd_ask_rows(sh, "gateway");
	const struct cl_field *f;
	int ex;
	unsigned n;

	if (t == NULL)
		return EX_DONE;
	table_free(t);
	ex = cmd_ask(sh, "nodes", "", &t);
	for (unsigned i = 0; ex == EX_DONE && i < table_rows(t); i++) {
		f = table_get(t, i, &n);
		if (node[0] == '\0' ||
		    strcmp(node, field_str(f, n, "node")) == 0 ||
		    strtonum(node, 1, UINT16_MAX, NULL) ==
			(long long)field_num(f, n, "id"))
			ex = refuse_used(sh, field_str(f, n, "node"));
	}
	table_free(t);
	return ex;
}
