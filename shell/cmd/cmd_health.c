/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The commands `health` and `explain`. */

#include <ctype.h>
#include <errno.h>
#include <strings.h>

#include "base/spelling.h"
#include "host/sockets.h"
#include "libclusterd/cl.h"
#include "report.h"
#include "shell/health/health.h"

#define PEER_WAIT_MS 2000

/* A node that has just failed is still up, and must not delay the report. */
static void
fetch_peer_mounts(struct shell *sh, struct health *h, struct table *t)
{
	const struct table *nodes = h->a[A_NODES];
	struct health_peer p = { .mounts = t };
	const struct cl_field *f;
	char what[64];
	unsigned n;

	if (nodes == NULL || h->a[A_FS] == NULL || table_rows(h->a[A_FS]) == 0)
		return;
	for (unsigned i = 0; i < table_rows(nodes); i++) {
		f = table_get(nodes, i, &n);
		p.name = field_str(f, n, "node");
		snprintf(what, sizeof(what), "@%s fs", p.name);
		if (field_num(f, n, "self") == 0 &&
		    strcmp(field_str(f, n, "state"), "up") == 0 &&
		    cl_show_within(sh->cl, PEER_WAIT_MS, what, "",
			health_add_peer_mount, &p) == ETIMEDOUT)
			return;
	}
}

/*
 * Skips a query that this daemon or socket does not support.  Only a daemon
 * that has exited or is silent is an error.
 */
static int
fetch_table(struct shell *sh, struct health *h, enum answer a)
{
	struct table *t = table_new();
	int error;

	if (t == NULL)
		return ENOMEM;
	if (a == A_PEER_FS) {
		fetch_peer_mounts(sh, h, h->a[a] = t);
		return 0;
	}
	error = shell_show(sh, health_table_name(a), a == A_FILE ? "here" : "",
	    table_row, t);
	if (error == 0) {
		h->a[a] = a == A_FAULTS ? fs_with_users(sh, t) : t;
		if (a == A_FAULTS)
			table_free(t);
		return h->a[a] == NULL ? ENOMEM : 0;
	}
	table_free(t);
	if (a == A_FILE && error == EINVAL)
		h->file = cl_show_end(sh->cl);
	return error == ENOENT || error == EPERM || error == EINVAL ? 0 : error;
}

static void
fetch_tables(struct shell *sh, struct health *h)
{
	int a, error = 0;

	if (shell_connect(sh) != EX_DONE) {
		snprintf(h->why, sizeof(h->why), "cannot reach clusterd: %s",
		    shell_no_daemon(sh, sh->error));
		if (sh->down.next[0] != '\0')
			h->remedy = sh->down.next;
		h->down = h->why;
		return;
	}
	if (sh->json)
		shell_refresh(sh);
	for (a = 0; a < A_MAX && error == 0; a++)
		error = sh->cl == NULL ? ENOTCONN :
					 fetch_table(sh, h, (enum answer)a);
	if (error == 0)
		return;
	snprintf(h->why, sizeof(h->why), "clusterd does not answer: %s",
	    sh->at[0] != '\0' && sh->cl != NULL ? cl_show_end(sh->cl) :
						  strerror(error));
	h->down = h->why;
}

/* The engine's sandbox has no files, so the shell looks at the disk. */
static const char *
find_full_state_dir(const struct shell *sh)
{
	static struct places p;

	find_places(sh, &p);
	return health_is_full(p.state) ? p.state : NULL;
}

int
health_ask(struct shell *sh, struct health *h)
{
	memset(h, 0, sizeof(*h));
	h->found = table_new();
	if (h->found == NULL)
		return SEV_UNKNOWN;
	h->local = sh->at[0] == '\0';
	h->full_dir = h->local ? find_full_state_dir(sh) : NULL;
	h->has_address = h->local ? sock_is_local : NULL;
	fetch_tables(sh, h);
	return health_find(h);
}

void
health_free(struct health *h)
{
	int a;

	for (a = 0; a < A_MAX; a++)
		table_free(h->a[a]);
	table_free(h->found);
}

/*
 * Monitoring reads the first line of piped output, where "|" would end the
 * text.
 */
void
health_line(FILE *out, const struct cl_field *f, unsigned n)
{
	const char *severity = field_num(f, n, "accepted") != 0 ?
	    "accepted" :
	    field_str(f, n, "severity");
	enum color color = color_of("severity", severity);
	char since[32] = "", line[1024], *p;
	uint64_t us = field_num(f, n, "since_us");

	if (us != 0) {
		strlcpy(since, "for ", sizeof(since));
		text_duration(since + 4, sizeof(since) - 4, us);
	}
	if (shell_columns() != 0) {
		text_colored(out, color, "%-7s  %s  %s", severity,
		    field_str(f, n, "code"), since);
		text_line(out, "         %s", field_str(f, n, "text"));
		text_line(out, "         next: %s", field_str(f, n, "next"));
		return;
	}
	snprintf(line, sizeof(line), "%-7s  %-17s  %s%s%s; next: %s", severity,
	    field_str(f, n, "code"), since, us != 0 ? ": " : "",
	    field_str(f, n, "text"), field_str(f, n, "next"));
	for (p = line; (p = strchr(p, '|')) != NULL;)
		*p = '/';
	text_line(out, "%s", line);
}

int
cmd_health(struct shell *sh, const struct command *cmd)
{
	struct health h;
	const struct cl_field *f;
	unsigned i, n;
	int worst = health_ask(sh, &h);

	if (h.found == NULL)
		return shell_error(sh, worst, "E_MEMORY", "out of memory");
	if (sh->json)
		json_table(sh->out, sh, "health", h.found);
	else if (worst == 0)
		fputs("healthy\n", sh->out);
	for (unsigned accepted = 0; !sh->json && accepted <= 1; accepted++)
		for (i = 0; i < table_rows(h.found); i++) {
			f = table_get(h.found, i, &n);
			if (field_num(f, n, "accepted") == accepted)
				health_line(sh->out, f, n);
		}
	health_free(&h);
	return worst;
}

static void
add_part_row(struct table *t, const struct condition *c, const char *name,
    const char *text)
{
	struct cl_field f[] = { text_field("code", c->code),
		text_field("severity", health_severity(c->severity)),
		text_field("part", name), text_field("text", text) };

	(void)table_row(t, f, NITEMS(f));
}

static void
explain_condition(struct table *t, const struct condition *c)
{
	static const char *const senders[] = {
		[SCOPE_NODE] = "From each node that has the condition.",
		[SCOPE_MOUNT] = "From the node of the mount.",
		[SCOPE_CLUSTER] = "From the senders of the cluster.",
		[SCOPE_PLANNED] =
		    "From the senders of the cluster, after an hour.",
		[SCOPE_VOLUME] = "From the senders of the volume.",
		[SCOPE_SHELL] = "None.",
	};
	unsigned i;

	add_part_row(t, c, "meaning", c->means);
	for (i = 0; i < HEALTH_LINES && c->causes[i] != NULL; i++)
		add_part_row(t, c, "cause", c->causes[i]);
	for (i = 0; i < HEALTH_LINES && c->remedies[i] != NULL; i++)
		add_part_row(t, c, "remedy", c->remedies[i]);
	add_part_row(t, c, "alert", senders[c->scope]);
}

static int
refuse_unknown_code(struct shell *sh, const char *code)
{
	const struct condition *c;
	const char *near = NULL;
	unsigned i, best = spelling_limit(code);
	char upper[64];

	for (i = 0; i < sizeof(upper) - 1 && code[i] != '\0'; i++)
		upper[i] = (char)toupper((unsigned char)code[i]);
	upper[i] = '\0';
	for (i = 0; (c = health_condition(i)) != NULL; i++)
		if (spelling_closer(upper, c->code, &best))
			near = c->code;
	if (near == NULL)
		return shell_error(sh, EX_NO_OBJECT, "E_NO_OBJECT",
		    "there is no code \"%s\"; see: explain", code);
	return shell_error(sh, EX_NO_OBJECT, "E_NO_OBJECT",
	    "there is no code \"%s\"; did you mean \"%s\"?", code, near);
}

/* Without a code, lists the meaning of each. */
int
cmd_explain(struct shell *sh, const struct command *cmd)
{
	const char *code = cmd->arg;
	struct table *t = table_new();
	const struct condition *c;
	const struct cl_field *f;
	unsigned i, n;

	if (t == NULL)
		return shell_error(sh, EX_FAILED, "E_MEMORY", "out of memory");
	for (i = 0; (c = health_condition(i)) != NULL; i++) {
		if (code[0] == '\0')
			add_part_row(t, c, "meaning", c->means);
		else if (strcasecmp(code, c->code) == 0)
			explain_condition(t, c);
	}
	if (table_rows(t) == 0) {
		table_free(t);
		return refuse_unknown_code(sh, code);
	}
	if (sh->json)
		json_table(sh->out, sh, "explain", t);
	for (i = 0; !sh->json && i < table_rows(t); i++) {
		f = table_get(t, i, &n);
		if (strcmp(field_str(f, n, "part"), "meaning") == 0)
			text_line(sh->out, "%s (%s): %s",
			    field_str(f, n, "code"),
			    field_str(f, n, "severity"),
			    field_str(f, n, "text"));
		else
			text_line(sh->out, "  %-8s%s", field_str(f, n, "part"),
			    field_str(f, n, "text"));
	}
	table_free(t);
	return EX_DONE;
}
