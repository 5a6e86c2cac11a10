/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `why SUBJECT` shows the conditions that block the subject, and the related
 * events.  A volume waits for its locks, locks wait for a fence, and all wait
 * for quorum.
 */

#include <limits.h>
#include <ctype.h>
#include <errno.h>

#include "shell/health/health.h"
#include "load.h"

#define EVENTS 12 /* the last ones */
#define CAUSES 6

/*
 * A subject's causes: conditions with these prefixes, and events of these
 * kinds.
 */
static const struct subject {
	const char *name;
	const char *codes[CAUSES], *kinds[CAUSES];
} subjects[] = {
	{ "quorum", { "QUORUM_", "NODE_", "LINK_", "PROVIDER_" },
	    { "quorum", "view", "node", "link" } },
	{ "fence", { "FENCE_", "NODE_LOST" }, { "fence" } },
	{ "lock",
	    { "QUORUM_", "NODE_", "FENCE_", "LOCKSPACE_", "PROVIDER_WAIT" },
	    { "lockspace", "fence", "quorum" } },
	{ "fs",
	    { "QUORUM_", "NODE_", "FENCE_", "LOCKSPACE_", "FS_",
		"PROVIDER_WAIT" },
	    { "fs", "lockspace", "fence", "quorum" } },
	{ "service",
	    { "QUORUM_LOST", "QUORUM_WAIT_ALL", "NODE_LOST", "FENCE_FAILED",
		"FENCE_MANUAL", "FENCE_CUT_OFF" },
	    { NULL } },
	{ "gateway",
	    { "GATEWAY_", "QUORUM_LOST", "QUORUM_WAIT_ALL", "NODE_STALLED" },
	    { NULL } },
	{ "provider", { "PROVIDER_" }, { NULL } },
	{ "config", { "CONFIG_", "QUORUM_CHANGED" }, { NULL } },
};

/* Selects rows by a prefix of field, or by a node's name in their text. */
struct question {
	const char *const *begin;
	const char *field, *node;
	const char *word; /* or this, anywhere in the text */
};

/* Matches whole words: "n1" is not in "n10". */
static bool
names_node(const char *text, const char *node)
{
	size_t len = strlen(node);
	const char *p;

	for (p = text; (p = strstr(p, node)) != NULL; p++)
		if ((p == text ||
			!(isalnum((unsigned char)p[-1]) || p[-1] == '-')) &&
		    !isalnum((unsigned char)p[len]) && p[len] != '-')
			return true;
	return false;
}

static bool
is_relevant_row(const struct question *q, const struct cl_field *f, unsigned n)
{
	const char *text = field_str(f, n, q->field);
	unsigned i;

	if (q->word != NULL)
		return strstr(field_str(f, n, "text"), q->word) != NULL;
	if (q->begin == NULL)
		return names_node(field_str(f, n, "text"), q->node);
	for (i = 0; i < CAUSES && q->begin[i] != NULL; i++)
		if (strncmp(text, q->begin[i], strlen(q->begin[i])) == 0)
			return true;
	return false;
}

/* Returns the last matching rows. */
static struct table *
select_last_rows(const struct table *t, const struct question *q, unsigned last)
{
	struct table *found = table_new();
	const struct cl_field *f;
	unsigned i, n, all = 0;

	for (i = 0; i < table_rows(t); i++) {
		f = table_get(t, i, &n);
		all += is_relevant_row(q, f, n);
	}
	for (i = 0; found != NULL && i < table_rows(t); i++) {
		f = table_get(t, i, &n);
		if (is_relevant_row(q, f, n) && all-- <= last)
			(void)table_row(found, f, n);
	}
	return found;
}

static void
print_past(FILE *out, const struct table *past)
{
	const struct cl_field *f;
	char when[64];
	unsigned i, n;

	if (table_rows(past) > 0)
		text_line(out, "Earlier events:");
	for (i = 0; i < table_rows(past); i++) {
		f = table_get(past, i, &n);
		text_time(when, sizeof(when), field_num(f, n, "time_us"));
		text_line(out, "  %s  %s", when, field_str(f, n, "text"));
	}
}

static void
print_cause(FILE *out, const struct cl_field *f, unsigned n)
{
	const char *subject = field_str(f, n, "subject");

	(void)text_fit(out, field_str(f, n, "fs"), UINT_MAX);
	fprintf(out, ": %s%s", field_str(f, n, "cause"),
	    subject[0] == '\0' ? "" : " ");
	(void)text_fit(out, subject, UINT_MAX);
	text_line(out, " on %s: %s; see: top", field_str(f, n, "nodes"),
	    field_str(f, n, "text"));
}

/* Without a subject, no verdict. */
static void
print_explanation(FILE *out, const char *subject, const struct table *now,
    const struct table *past)
{
	const struct cl_field *f;
	unsigned i, n;

	if (subject != NULL && table_rows(now) == 0)
		text_line(out, "%s: nothing is wrong now", subject);
	for (i = 0; i < table_rows(now); i++) {
		f = table_get(now, i, &n);
		health_line(out, f, n);
	}
	print_past(out, past);
}

/* Prints the conditions that may block a volume, or the others; counts them. */
static unsigned
print_conditions(FILE *out, const struct table *now, bool blocking)
{
	const struct cl_field *f;
	unsigned n, count = 0;

	for (unsigned i = 0; i < table_rows(now); i++) {
		f = table_get(now, i, &n);
		if (blocking !=
		    (field_is(f, n, "severity", "error") ||
			strncmp(field_str(f, n, "code"), "FS_", 3) == 0))
			continue;
		health_line(out, f, n);
		count++;
	}
	return count;
}

/* Returns the number of lines. */
static unsigned
print_silent(FILE *out, const struct table *unknown)
{
	const struct cl_field *f;
	unsigned n, count = 0;

	for (unsigned i = 0; i < table_rows(unknown); i++) {
		f = table_get(unknown, i, &n);
		if (!field_is(f, n, "state", "silent") &&
		    !field_is(f, n, "state", "stalled"))
			continue;
		text_line(out, "fs: not checked on %s, which does not answer",
		    field_str(f, n, "node"));
		count++;
	}
	return count;
}

/* The answer comes first, and then the warnings that do not explain a wait. */
static void
print_fs(FILE *out, const struct table *now, const struct load *l,
    const struct table *past)
{
	unsigned n, lines = print_conditions(out, now, true);
	const struct cl_field *f;

	for (unsigned i = 0; i < table_rows(l->causes); i++, lines++) {
		f = table_get(l->causes, i, &n);
		print_cause(out, f, n);
	}
	if (print_silent(out, l->unknown) + lines == 0)
		text_line(out,
		    "fs: nothing blocks or slows a volume now; for a program "
		    "that waits in flock or fcntl, see: why lock");
	(void)print_conditions(out, now, false);
	print_past(out, past);
}

/* A node that has lost to others learns only here how to go on without them. */
static void
print_way_out(FILE *out, const struct table *advice)
{
	const struct cl_field *f;
	unsigned n;

	if (advice == NULL || table_rows(advice) == 0)
		return;
	f = table_get(advice, 0, &n);
	if (!field_is(f, n, "way_out", ""))
		text_line(out,
		    "A failed ping does not prove that a node is off; %s",
		    field_str(f, n, "way_out"));
}

static void
print_json(struct shell *sh, const struct table *now, const struct table *past,
    const struct table *advice)
{
	const struct json_member more[] = { { "events", past },
		{ "advice", advice } };

	json_members(sh->out, sh, "why", now, more, advice != NULL ? 2 : 1);
}

static int
why_fs(struct shell *sh, const struct table *now, const struct table *past)
{
	struct load l;
	int error = load_ask(sh, "", LOAD_TIMEOUT_MS, &l);
	const struct json_member more[] = { { "events", past },
		{ "slow", l.causes }, { "unknown", l.unknown } };

	if (error == 0 && sh->json)
		json_members(sh->out, sh, "why", now, more, NITEMS(more));
	else if (error == 0)
		print_fs(sh->out, now, &l, past);
	load_free(&l);
	return error == 0 ? EX_DONE : shell_cl_error(sh, error, "");
}

static void
print_lock(FILE *out, const struct table *now, const struct table *past,
    bool waits, bool unknown)
{
	const struct cl_field *f;
	bool error = false;
	unsigned i, n;

	if (!waits)
		text_line(out,
		    "lock: no program waits for flock, fcntl or a named lock%s; "
		    "for other calls, see: why fs; locks --waiting",
		    unknown ? " on the nodes that answer" : "");
	for (i = 0; i < table_rows(now); i++) {
		f = table_get(now, i, &n);
		health_line(out, f, n);
		error |= strcmp(field_str(f, n, "severity"), "error") == 0;
	}
	/* Events do not explain a wait for another program. */
	if (error)
		print_past(out, past);
}

static int
why_lock(struct shell *sh, const struct table *now, const struct table *past)
{
	struct table *waits = table_new(), *unknown = table_new();
	const struct json_member more[] = { { "events", past },
		{ "waits", waits }, { "unknown", unknown } };
	int error = ENOMEM;

	if (waits != NULL && unknown != NULL)
		error = lock_waits(sh, NULL, waits, unknown);
	if (error == 0 && sh->json)
		json_members(sh->out, sh, "why", now, more, NITEMS(more));
	else if (error == 0)
		print_lock(sh->out, now, past, table_rows(waits) > 0,
		    table_rows(unknown) > 0);
	table_free(waits);
	table_free(unknown);
	return error == 0 ? EX_DONE : shell_cl_error(sh, error, "");
}

static int
why_service(struct shell *sh, const char *name, const struct table *now,
    const struct table *past)
{
	struct table *service, *nodes = NULL;
	int ex = cmd_ask(sh, "services", name, &service);

	if (ex == EX_DONE)
		ex = cmd_ask(sh, "service-nodes", name, &nodes);
	if (ex == EX_DONE && sh->json) {
		const struct json_member more[] = { { "events", past },
			{ "services", service }, { "nodes", nodes } };

		json_members(sh->out, sh, "why", now, more, NITEMS(more));
	} else if (ex == EX_DONE && table_rows(service) > 0) {
		service_print_reasons(sh->out, service, nodes);
		print_explanation(sh->out, NULL, now, past);
	}
	table_free(nodes);
	table_free(service);
	return ex;
}

int
cmd_waiting(struct shell *sh, const struct command *cmd)
{
	struct table *waits = table_new(), *unknown = table_new();
	const struct json_member more = { "unknown", unknown };
	int error = ENOMEM;

	if (waits != NULL && unknown != NULL)
		error = lock_waits(sh, cmd->arg, waits, unknown);
	if (error == 0 && sh->json)
		json_members(sh->out, sh, "locks-waiting", waits, &more, 1);
	else if (error == 0 && table_rows(waits) == 0)
		text_line(sh->out, "no request waits%s",
		    table_rows(unknown) > 0 ? " on the nodes that answer" : "");
	table_free(waits);
	table_free(unknown);
	return error == 0 ? EX_DONE : shell_cl_error(sh, error, "");
}

int
cmd_why(struct shell *sh, const struct command *cmd)
{
	struct question codes = { .field = "code", .node = cmd->arg };
	struct question kinds = { .field = "kind", .node = cmd->arg };
	struct table *t, *now, *past;
	const bool service = strcmp(cmd->what, "service") == 0;
	struct health h;
	char word[64];
	unsigned i;
	int ex;

	for (i = 0; i < NITEMS(subjects); i++)
		if (strcmp(subjects[i].name, cmd->what) == 0) {
			codes.begin = subjects[i].codes;
			kinds.begin = subjects[i].kinds;
		}
	/* Events of these subjects have no kind of their own. */
	if (strcmp(cmd->what, "config") == 0)
		kinds.word = "cluster.yaml";
	if (strcmp(cmd->what, "gateway") == 0)
		kinds.word = "gateway: ";
	if (strcmp(cmd->what, "provider") == 0)
		kinds.word = "provider";
	(void)snprintf(word, sizeof(word), "service %.40s: ", cmd->arg);
	if (service)
		kinds.word = word;
	/* This reports an unknown node. */
	if (cmd->arg[0] != '\0' && !service) {
		ex = cmd_ask(sh, "nodes", cmd->arg, &t);
		if (ex != EX_DONE)
			return ex;
		table_free(t);
	}
	ex = cmd_ask(sh, "events", "", &t);
	if (ex != EX_DONE)
		return ex;
	past = select_last_rows(t, &kinds, EVENTS);
	table_free(t);
	(void)health_ask(sh, &h);
	now = h.found == NULL ? NULL :
				select_last_rows(h.found, &codes, UINT32_MAX);
	if (past == NULL || now == NULL)
		ex = shell_error(sh, EX_FAILED, "E_MEMORY", "out of memory");
	else if (strcmp(cmd->what, "lock") == 0)
		ex = why_lock(sh, now, past);
	else if (strcmp(cmd->what, "fs") == 0)
		ex = why_fs(sh, now, past);
	else if (service)
		ex = why_service(sh, cmd->arg, now, past);
	else if (sh->json)
		print_json(sh, now, past, h.a[A_ADVICE]);
	else
		print_explanation(sh->out,
		    cmd->arg[0] != '\0' ? cmd->arg : cmd->what, now, past);
	if (ex == EX_DONE && !sh->json)
		print_way_out(sh->out, h.a[A_ADVICE]);
	table_free(past);
	table_free(now);
	health_free(&h);
	return ex;
}
