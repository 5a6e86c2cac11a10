/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The operator.  While faults happen, it is one of them: it confirms that a
 * machine is off although nothing asked for that, rarely orders a fence or a
 * leave, or sets an option of quorum.  Its node may die before it answers.
 *
 * Afterwards it does only what `status` asks for, and so do the repairs in
 * chk_keys.c, edit.c and reserve.c.  Any other repair would hide a fault of the
 * product.
 */

#include "core/common/version.h"
#include "core/show/show_row.h"
#include "ipc/hello.h"
#include "ipc/proto.h"
#include "orphans.h"
#include "shutdown.h"
#include "stagger.h"

static void
tell(struct sim *s, unsigned node, uint32_t type, struct wbuf *w)
{
	struct event ev = { .type = EV_CLIENT_DATA,
		.client = s->op_client,
		.msgtype = type,
		.msgid = 1,
		.data = w->data,
		.len = w->len };

	node_input(s, node, &ev);
	wbuf_free(w);
}

/* The last command is given up when no answer came until now. */
static void
hang_up(struct sim *s)
{
	struct event ev = { .type = EV_CLIENT_CLOSE, .client = s->op_client };

	if (s->op_client != 0 && node_on(s, s->op_node) &&
	    s->nodes[s->op_node].life == s->op_life)
		node_input(s, s->op_node, &ev);
	s->op_client = 0;
}

void
operator_orders(struct sim *s, unsigned node, const char *cmd, const char *arg)
{
	struct event ev = { .type = EV_CLIENT_OPEN,
		.pid = 1,
		.rights = RIGHT_OBSERVE | RIGHT_USE | RIGHT_ADMIN };
	struct wbuf w;

	hang_up(s);
	s->op_client = ev.client = ++s->next_client;
	s->op_node = node;
	s->op_life = s->nodes[node].life;
	node_input(s, node, &ev);
	hello_put(&w, "operator", 1);
	tell(s, node, M_HELLO, &w);
	wbuf_init(&w, 256);
	wbuf_str(&w, cmd);
	wbuf_str(&w, arg);
	sim_trace(s, "operator on n%u: %s %s", s->nodes[node].id, cmd, arg);
	tell(s, node, M_COMMAND, &w);
}

static void
command(struct sim *s, unsigned node, const char *cmd, unsigned target)
{
	operator_orders(s, node, cmd, s->conf->nodes[target].name);
}

void
operator_ask(const struct sim_node *n, void (*question)(struct show *),
    struct wbuf *rows)
{
	struct bus bus = { .work = 0 };
	struct show show = { .nd = n->core, .bus = &bus, .sink = rows };

	wbuf_init(&show.row, SHOW_SINK_MAX);
	question(&show);
	wbuf_free(&show.row);
}

/* On a loser, the status refers to `why'. */
static bool
shows_text(const struct sim_node *n, const char *text)
{
	struct wbuf rows;
	bool found;

	wbuf_init(&rows, SHOW_SINK_MAX);
	operator_ask(n, show_status, &rows);
	operator_ask(n, show_advice, &rows);
	found = memmem(rows.data, rows.len, text, strlen(text)) != NULL;
	wbuf_free(&rows);
	return found;
}

/* Reading the status is no step, so that it does not change the run. */
bool
operator_is_advised(const struct sim *s, unsigned node, const char *text)
{
	for (unsigned i = 0; i < s->n; i++)
		if ((node == i || node == SIM_NODES_MAX) && node_on(s, i) &&
		    !s->nodes[i].paused && shows_text(&s->nodes[i], text))
			return true;
	return false;
}

static bool
wants_confirmation(const struct sim *s, unsigned at, unsigned victim)
{
	static const char *const steps[] = { "off by hand",
		"is surely off, type: fence confirm",
		"is off, type: fence confirm" };
	char text[CONF_NAME_MAX + 64];

	for (unsigned i = 0; i < NITEMS(steps); i++) {
		snprintf(text, sizeof(text), " %s %s",
		    s->conf->nodes[victim].name, steps[i]);
		if (operator_is_advised(s, at, text))
			return true;
	}
	return false;
}

/* An earlier release has completed the fence of a node that is only cut off. */
static bool
wants_fence(const struct sim *s, unsigned at, unsigned victim)
{
	char text[CONF_NAME_MAX + 64];

	snprintf(text, sizeof(text), "waits until %s is back, or off",
	    s->conf->nodes[victim].name);
	return (s->nodes[at].view.features & FEATURE_CUT) == 0 &&
	    operator_is_advised(s, at, text);
}

/* The kernels' DLM waits for a node that has no fence device. */
static void
reboot_advised(struct sim *s)
{
	char text[CONF_NAME_MAX + 64];

	for (unsigned i = 0; s->kernels != NULL && i < s->n; i++) {
		snprintf(text, sizeof(text), "reboot %s by hand",
		    s->conf->nodes[i].name);
		if (!node_on(s, i) || s->nodes[i].leaving ||
		    !operator_is_advised(s, SIM_NODES_MAX, text))
			continue;
		sim_trace(s, "operator: %s", text);
		node_stop(s, i);
	}
}

/* The operator has switched the machine off: programs outlive an engine. */
void
operator_confirms(struct sim *s, unsigned node, unsigned victim)
{
	clients_dead(s, victim);
	own_off(s, victim);
	kernels_power_off(s, victim);
	orphans_power_off(s, victim);
	command(s, node, "fence-confirm", victim);
}

void
operator_next(struct sim *s)
{
	heap_add(&s->heap, s->now + sim_between(s, 200 * MS, 1500 * MS),
	    SE_OPERATOR);
}

void
operator_acts(struct sim *s)
{
	unsigned at = (unsigned)sim_between(s, 0, s->n - 1);
	unsigned target = (unsigned)sim_between(s, 0, s->n - 1), i;
	bool needed;

	operator_next(s);
	chk_advice(s);
	if (shutdown_has_operator(s) || stagger_is_running(s))
		return;
	hang_up(s);
	reboot_advised(s);
	edit_repair(s);
	/* A command that waits in a frozen machine is none yet. */
	if (!node_on(s, at) || s->nodes[at].paused)
		return;
	if (stop_ordered(s, at))
		return;
	for (i = 0; i < s->n; i++) {
		target = (target + 1) % s->n;
		needed = s->conf->nodes[target].nlevels == 0;
		if (node_on(s, target))
			continue;
		if (s->phase != PH_FAULTS && wants_fence(s, at, target) &&
		    !wants_confirmation(s, at, target)) {
			s->op_fenced[target] = true;
			command(s, at, "fence", target);
			return;
		}
		if (s->phase != PH_FAULTS ? wants_confirmation(s, at, target) :
					    needed || sim_chance(s, 300)) {
			operator_confirms(s, at, target);
			return;
		}
	}
	if (s->phase == PH_FAULTS && chk_options_order(s, at))
		return;
	if (s->phase != PH_FAULTS || !sim_chance(s, s->profile.commands))
		return;
	if (sim_chance(s, 500)) {
		s->op_fenced[target] = true;
		command(s, at, "fence", target);
	} else
		command(s, at, "node-leave", target);
}
