/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `cluster facts --running`; see facts.h.  A question that the daemon does not
 * know yields no facts, so the daemon may be of an earlier release.
 */

#include "config/conf_same.h"
#include "facts.h"
#include "libclusterd/cl.h"
#include "report.h"
#include "shell/health/health_check.h"

#define PEER_WAIT_MS 10000

/* The last name of each id that a node has had. */
struct used_ids {
	char names[UINT16_MAX + 1][CONF_NAME_MAX + 1];
};

/* Prints PREFIX.FIELD, or PREFIX.NAME.FIELD if a field is named like PREFIX. */
static void
print_row(FILE *out, const char *prefix, const struct row *r)
{
	const char *name = str(r, prefix);
	char key[64];

	snprintf(key, sizeof(key), "%s%s%.32s", prefix,
	    name[0] != '\0' ? "." : "", name);
	if (name[0] != '\0')
		facts_print(out, "%s=", key);
	for (const struct cl_field *f = r->f; f < r->f + r->n; f++)
		if (f->type == CL_F_U64 || f->type == CL_F_ID)
			facts_print(out, "%s.%s=%llu", key, f->name,
			    (unsigned long long)f->num);
		else if (f->type == CL_F_BOOL)
			facts_print(out, "%s.%s=%s", key, f->name,
			    f->num != 0 ? "true" : "false");
		else
			facts_print(out, "%s.%s=%s", key, f->name,
			    str(r, f->name));
}

static void
print_table(FILE *out, const struct health *h, enum answer a,
    const char *prefix)
{
	struct row r;

	for (unsigned i = 0; row_at(h, a, i, &r); i++)
		print_row(out, prefix, &r);
}

/* A mount has a row before it serves, but no size yet. */
static bool
add_mounted(void *list, const struct cl_field *f, unsigned n)
{
	if (field_num(f, n, "size_bytes") != 0 ||
	    strcmp(field_str(f, n, "driver"), "kernel") == 0)
		report_printf(list, ",%s", field_str(f, n, "fs"));
	return true;
}

static void
print_mounted(struct shell *sh, const struct row *node)
{
	char what[64] = "fs";
	struct wbuf list;

	if (num(node, "self") == 0 && num(node, "incarnation") == 0)
		return;
	if (num(node, "self") == 0)
		snprintf(what, sizeof(what), "@%.32s fs", str(node, "node"));
	wbuf_init(&list, PATH_MAX);
	if (cl_show_within(sh->cl, PEER_WAIT_MS, what, "", add_mounted,
		&list) == 0)
		facts_print(sh->out, "node.%s.mounted=%.*s", str(node, "node"),
		    (int)MAX(list.len, 1u) - 1,
		    list.len > 0 ? (const char *)list.data + 1 : "");
	wbuf_free(&list);
}

/* The last row about a node is its newest fence. */
static void
print_evidence(FILE *out, const struct health *h, const char *node)
{
	const char *evidence = "";
	struct row r;

	for (unsigned i = 0; row_at(h, A_FENCE, i, &r); i++)
		if (is(&r, "node", node))
			evidence = str(&r, "evidence");
	facts_print(out, "node.%s.evidence=%s", node, evidence);
}

static void
print_conditions(FILE *out, const struct health *h)
{
	struct row r;

	for (unsigned i = 0; i < table_rows(h->found); i++) {
		r.f = table_get(h->found, i, &r.n);
		facts_print(out, "health=%s %s %s: %s; next: %s",
		    str(&r, "severity"), str(&r, "code"),
		    is(&r, "subject", "") ? "-" : str(&r, "subject"),
		    str(&r, "text"), str(&r, "next"));
	}
}

static void
print_drift(FILE *out, const struct health *h)
{
	struct row r;
	unsigned i;

	for (i = 0; row_at(h, A_FILE, i, &r); i++)
		facts_print_change(out, str(&r, "key"), str(&r, "from"),
		    str(&r, "to"));
	if (h->a[A_FILE] != NULL || h->file != NULL)
		facts_print(out, "drift=%s",
		    i > 0 || h->file != NULL ? "true" : "false");
}

/* Ids. */

static bool
note_row(void *arg, const struct cl_field *f, unsigned n)
{
	struct used_ids *u = arg;

	strlcpy(u->names[(uint16_t)field_num(f, n, "id")],
	    field_str(f, n, "node"), sizeof(u->names[0]));
	return true;
}

static void
note_file(void *arg, const char *path)
{
	struct used_ids *u = arg;
	struct facts_file f;

	f.conf = conf_load(path, &f.errs, &f.text, &f.len);
	for (unsigned i = 0; f.conf != NULL && i < f.conf->nnodes; i++)
		strlcpy(u->names[f.conf->nodes[i].id], f.conf->nodes[i].name,
		    sizeof(u->names[0]));
	facts_close_file(&f);
}

/*
 * A node that has joined late may not know the low ids, so the next id is above
 * all others unless that exceeds the limit.
 */
static void
print_next_id(FILE *out, const struct used_ids *u, unsigned limit)
{
	unsigned id = UINT16_MAX;

	while (id > 0 && u->names[id][0] == '\0')
		id--;
	for (id = id < limit ? id + 1 : 1; id <= limit; id++)
		if (u->names[id][0] == '\0') {
			fprintf(out, "next_id=%u\n", id);
			return;
		}
}

/* The highest id that a reload can add. */
static unsigned
find_id_limit(const struct health *h)
{
	struct row q;

	if (!only_row(h, A_QUORUM, &q) || is(&q, "device", ""))
		return UINT16_MAX;
	return str(&q, "device")[0] == '/' ? CONF_OWN_PLACE_MAX :
					     CONF_QDEVICE_ID_MAX;
}

static void
print_history(struct shell *sh, const struct health *h, struct used_ids *u)
{
	static struct places p;
	char last[2 * PATH_MAX];
	struct row r;

	find_places(sh, &p);
	facts_print(sh->out, "file=%s", p.conf);
	note_file(u, p.conf);
	if (walk_revisions(p.state, note_file, u, last, sizeof(last)) > 0)
		facts_print(sh->out, "in_force=%s", last);
	(void)shell_show(sh, "known-nodes", "", note_row, u);
	for (unsigned i = 0; row_at(h, A_NODES, i, &r); i++)
		(void)note_row(u, r.f, r.n);
	print_next_id(sh->out, u, find_id_limit(h));
	for (unsigned i = 0; row_at(h, A_NODES, i, &r); i++)
		u->names[(uint16_t)num(&r, "id")][0] = '\0';
	for (unsigned id = UINT16_MAX; id > 0; id--)
		if (u->names[id][0] != '\0')
			facts_print(sh->out, "former=%s %u", u->names[id], id);
}

int
facts_print_running(struct shell *sh)
{
	struct used_ids *u = calloc(1, sizeof(*u));
	struct health h;
	struct row r;
	int ex = EX_DONE;

	(void)health_ask(sh, &h);
	if (u == NULL || h.found == NULL) {
		ex = shell_error(sh, EX_FAILED, "E_MEMORY", "out of memory");
	} else if (h.down != NULL || !only_row(&h, A_STATUS, &r)) {
		ex = shell_error(sh, EX_NO_DAEMON, "E_NO_DAEMON", "%s", h.why);
	} else {
		facts_print(sh->out, "self=%s", str(&r, "node"));
		print_table(sh->out, &h, A_STATUS, "status");
		print_table(sh->out, &h, A_QUORUM, "quorum");
		print_table(sh->out, &h, A_TOLERANCE, "quorum");
		print_table(sh->out, &h, A_NODES, "node");
		print_table(sh->out, &h, A_SERVICES, "service");
		print_conditions(sh->out, &h);
		print_drift(sh->out, &h);
		print_history(sh, &h, u);
		for (unsigned i = 0; row_at(&h, A_NODES, i, &r); i++) {
			print_evidence(sh->out, &h, str(&r, "node"));
			print_mounted(sh, &r);
		}
	}
	health_free(&h);
	free(u);
	return ex;
}
