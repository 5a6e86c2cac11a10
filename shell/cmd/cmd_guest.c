/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Migrates the guests of a node before its standby, and back afterwards.  The
 * shell asks for one migration at a time, so none follows an interrupt.
 */

#include <errno.h>

#include "cmd_service.h"

enum {
	FORCED_MS = 60000 /* `standby --force` waits so long for a start */
};

int
guest_await_rest(struct shell *sh, struct answer *a, bool migration)
{
	char name[CONF_NAME_MAX + 1];
	struct patience p = { 0 };
	int ex = EX_DONE;

	(void)strlcpy(name, get(a, "service"), sizeof(name));
	while (ex == EX_DONE && !is_at_rest(a) && (migration || !is_serving(a)))
		ex = pause_poll(&p, a) &&
			(!sh->warns || is_serving(a) ||
			    p.total_ms < FORCED_MS) ?
		    ask_row(sh, name, NULL, a) :
		    report_timeout(sh, a, "the guest has not moved");
	return ex;
}

/* A failover may have booted the guest, also on the target. */
int
guest_judge_outcome(struct shell *sh, const struct command *cmd,
    const struct answer *a, const char *source)
{
	struct answer from, to;
	char text[TEXT];
	int ex;

	if ((ex = ask_row(sh, cmd->arg,
		 is(a, "node", "") ? source : get(a, "node"), &from)) !=
		EX_DONE ||
	    (ex = ask_row(sh, cmd->arg, cmd->node, &to)) != EX_DONE)
		return ex;
	if (is(a, "state", "running") && is(a, "node", get(&to, "node")) &&
	    (is(&to, "migration", "done") || is(a, "node", source)))
		return EX_DONE;
	describe_service(a, text);
	if (is(&from, "migration", "failed"))
		return shell_error(sh, EX_FAILED, "E_FAILED",
		    "%s, because its migration to %s has failed: %s", text,
		    get(&to, "node"),
		    is(&from, "error", "") ? "see the log there" :
					     get(&from, "error"));
	return shell_error(sh, EX_FAILED, "E_FAILED",
	    "the migration to %s has failed%s: %s; see: why service %s",
	    get(&to, "node"),
	    is(a, "state", "running") ?
		", and the guest may have booted again" :
		"",
	    text, cmd->arg);
}

/* Unlike `move`, this changes no preference. */
static int
migrate_guest(struct shell *sh, struct answer *a, const char *target,
    uint16_t origin)
{
	struct service_wish wish = { .verb = WISH_START, .origin = origin };
	struct command move = { .what = "service-move" };
	int ex;

	(void)strlcpy(move.arg, get(a, "service"), sizeof(move.arg));
	(void)strlcpy(move.node, target, sizeof(move.node));
	if (interrupt_seen())
		return shell_error(sh, EX_FAILED, "E_INTERRUPTED",
		    "no further guest moves; see: service");
	if ((ex = check_move(sh, &move, a, &wish.target)) != EX_DONE)
		return ex;
	return carry_out_wish(sh, &move, &wish, a);
}

static bool
add_guest(void *table, const struct cl_field *f, unsigned n)
{
	return field_num(f, n, "migrates") == 0 ||
	    strcmp(field_str(f, n, "state"), "unknown") == 0 ||
	    table_row(table, f, n);
}

/* Calls fn for each guest that can migrate, with its row for the node. */
static int
visit_guests(struct shell *sh, const char *node,
    int (*fn)(struct shell *, const struct answer *, void *), void *arg)
{
	struct table *t = table_new();
	const int error =
	    t == NULL ? ENOMEM : shell_show(sh, "services", "", add_guest, t);
	struct answer a, row;
	int ex = EX_DONE;

	/* An earlier daemon has no services. */
	if (error != 0 && error != ENOENT)
		ex = shell_cl_error(sh, error, "");
	for (unsigned i = 0; ex == EX_DONE && i < table_rows(t); i++) {
		load_row(t, i, &a);
		if ((ex = ask_row(sh, get(&a, "service"), node, &row)) ==
		    EX_DONE)
			ex = fn(sh, &row, arg);
	}
	table_free(t);
	return ex;
}

/* Standby. */

static int
set_closed(struct shell *sh, uint16_t node, bool closed, struct put *p)
{
	const struct wbuf empty = { .len = 0 };
	char key[SERVICE_KEY_LEN];

	(void)snprintf(key, sizeof(key), SERVICE_VACATE_KEY, node);
	*p = (struct put){ .version = 0 };
	return change_key(sh, key, closed ? &empty : NULL,
	    closed ? CL_KV_EPHEMERAL : 0, p);
}

static bool
is_receiving(const struct answer *row)
{
	return is(row, "migration", "asking") ||
	    is(row, "migration", "receiving") ||
	    is(row, "migration", "arrived");
}

/* The report proves that the node's runner has seen the key. */
static int
close_node(struct shell *sh, const struct answer *first, void *arg)
{
	const uint16_t id = (uint16_t)get_number(first, "id");
	struct patience patience = { 0 };
	struct evacuation *e = arg;
	struct answer row = *first;
	int error, ex = EX_DONE;
	struct put p;

	e->has_guests = true;
	if (e->closed == 0 && (error = set_closed(sh, id, true, &p)) != 0 &&
	    (!e->forced || sh->cl == NULL))
		return shell_cl_error(sh, error, p.why);
	e->closed = id;
	while (ex == EX_DONE && !e->forced && is(&row, "state", "idle") &&
	    is(&row, "obstacle", "") && pause_poll(&patience, &row))
		ex = ask_row(sh, get(first, "service"), get(first, "node"),
		    &row);
	if (ex != EX_DONE || e->forced || !is_receiving(&row))
		return ex;
	return shell_error(sh, EX_FAILED, "E_FAILED",
	    "refused: the guest %s is migrating to %s; repeat the command "
	    "afterwards; see: service",
	    get(&row, "service"), get(&row, "node"));
}

static bool
copy_next(void *name, const struct cl_field *f, unsigned n)
{
	if (field_num(f, n, "next") != 0)
		(void)strlcpy(name, field_str(f, n, "node"), CONF_NAME_MAX + 1);
	return true;
}

static int
send_guest(struct shell *sh, const struct answer *row, struct evacuation *e)
{
	const char *name = get(row, "service");
	char target[CONF_NAME_MAX + 1] = "";
	struct answer a;
	int error, ex;

	if ((ex = ask_row(sh, name, NULL, &a)) != EX_DONE ||
	    (ex = guest_await_rest(sh, &a, true)) != EX_DONE)
		return ex;
	if (!is_serving(&a) || !is(&a, "node", get(row, "node")))
		return EX_DONE;
	if ((error = shell_show(sh, "service-nodes", name, copy_next,
		 target)) != 0)
		return shell_cl_error(sh, error, "");
	if (target[0] == '\0')
		return shell_error(sh, EX_FAILED, "E_FAILED",
		    "refused: no other node is ready for the guest %s; see: "
		    "why service %s",
		    name, name);
	e->moved++;
	return migrate_guest(sh, &a, target, e->closed);
}

static int
vacate_guest(struct shell *sh, const struct answer *row, void *arg)
{
	struct evacuation *e = arg;
	int ex;

	if (!is(row, "state", "starting") && !is(row, "state", "running") &&
	    !is_receiving(row))
		return EX_DONE;
	if (!e->cold) {
		/* With --force, a failure is only a line on standard error. */
		sh->warns = e->forced;
		ex = send_guest(sh, row, e);
		sh->warns = false;
		if (ex == EX_DONE || !e->forced || interrupt_seen() ||
		    sh->cl == NULL)
			return ex;
	}
	text_line(sh->json ? stderr : sh->out,
	    "the guest %s is not migrated: it shuts down, and boots elsewhere",
	    get(row, "service"));
	(void)fflush(sh->out);
	return EX_DONE;
}

int
guests_vacate(struct shell *sh, const char *node, struct evacuation *e)
{
	int ex = visit_guests(sh, node, close_node, e);

	if (ex == EX_DONE && e->has_guests)
		ex = visit_guests(sh, node, vacate_guest, e);
	if (ex == EX_DONE && e->has_guests && interrupt_seen())
		return shell_error(sh, EX_FAILED, "E_INTERRUPTED",
		    "%s is not in standby; see: service", node);
	return ex;
}

void
guests_admit(struct shell *sh, const struct evacuation *e)
{
	struct put p;

	if (e->closed != 0 && sh->cl != NULL)
		(void)set_closed(sh, e->closed, false, &p);
}

/* The return. */

/* The node may still be mounting its volumes. */
static int
return_guest(struct shell *sh, const char *name, const char *node)
{
	struct patience p = { 0 };
	struct answer a, row;
	char text[TEXT];
	int ex;

	do {
		if ((ex = ask_row(sh, name, node, &row)) != EX_DONE ||
		    (ex = ask_row(sh, name, NULL, &a)) != EX_DONE ||
		    (ex = guest_await_rest(sh, &a, true)) != EX_DONE)
			return ex;
		if (!is_serving(&a) || get_number(&a, "migrates") == 0 ||
		    is(&a, "node", get(&row, "node")))
			return EX_DONE;
	} while (get_number(&row, "ready") == 0 && pause_poll(&p, &a));
	if ((ex = migrate_guest(sh, &a, node, 0)) != EX_DONE || sh->json)
		return ex;
	describe_service(&a, text);
	text_line(sh->out, "%s", text);
	return EX_DONE;
}

static int
return_home(struct shell *sh, const struct answer *row, void *arg)
{
	return get_number(row, "home") == 0 ?
	    EX_DONE :
	    return_guest(sh, get(row, "service"), get(row, "node"));
}

int
guests_return(struct shell *sh, const char *node)
{
	return visit_guests(sh, node, return_home, NULL);
}

int
cmd_guest_return(struct shell *sh, const struct command *cmd)
{
	return return_guest(sh, cmd->arg, cmd->node);
}
