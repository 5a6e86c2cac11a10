/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The commands that only look. */

#include <errno.h>
#include <unistd.h>

#include "libclusterd/cl.h"
#include "shell/ui/shell.h"

#define TRIAL_ASK_MS 1000 /* a member that hangs must not delay status */

int
cmd_ask(struct shell *sh, const char *what, const char *arg, struct table **t)
{
	const char *left;
	int error;

	*t = table_new();
	if (*t == NULL)
		return shell_error(sh, EX_FAILED, "E_MEMORY", "out of memory");
	error = shell_show(sh, what, arg, table_row, *t);
	if (error == 0) {
		left = strchr(cl_show_end(sh->cl), ';');
		if (left != NULL)
			text_line(stderr, "%s: %s", what, left + 2);
		return EX_DONE;
	}
	table_free(*t);
	*t = NULL;
	if (sh->at[0] != '\0') {
		left = sh->cl == NULL ? "" : cl_show_end(sh->cl);
		return error == ENOENT || error == ENODEV ?
		    shell_error(sh, EX_NO_OBJECT, "E_NO_OBJECT", "%s", left) :
		    shell_cl_error(sh, error, left);
	}
	if (error == ENOENT && arg[0] == '\0')
		return shell_error(sh, EX_NO_OBJECT, "E_NO_OBJECT",
		    "this clusterd is an earlier version, which has no %s",
		    what);
	if (error == ENOENT)
		return shell_error(sh, EX_NO_OBJECT, "E_NO_OBJECT",
		    "there is no \"%s\"; see: %s", arg,
		    strncmp(what, "fence-", 6) == 0 ? "fence" : what);
	return shell_cl_error(sh, error, "");
}

struct table *
cmd_ask_rows(struct shell *sh, const char *what)
{
	struct table *t = table_new();

	if (t != NULL && shell_show(sh, what, "", table_row, t) == 0 &&
	    table_rows(t) > 0)
		return t;
	table_free(t);
	return NULL;
}

int
cmd_show(struct shell *sh, const struct command *cmd)
{
	struct table *t;
	int ex;

	ex = cmd_ask(sh, cmd->what, cmd->arg, &t);
	if (ex != EX_DONE)
		return ex;
	if (sh->json)
		json_table(sh->out, sh, cmd->what, t);
	else
		shell_table(sh, cmd->what, t);
	table_free(t);
	return EX_DONE;
}

/* What nobody may be left to guess: why everything stands still, and since when. */
static void
quorum_text(struct shell *sh)
{
	const struct cl_field *f;
	struct table *t;
	char since[16];
	unsigned n;

	if (cmd_ask(sh, "quorum", "", &t) != EX_DONE)
		return;
	if (table_rows(t) > 0) {
		f = table_get(t, 0, &n);
		text_duration(since, sizeof(since),
		    field_num(f, n, "since_us"));
		text_colored(sh->out, COLOR_ERROR,
		    "              for %s: %s; locks and volumes wait for it",
		    since, field_str(f, n, "why"));
	}
	table_free(t);
}

/* A view keeps the votes of a device that has failed since. */
static void
print_device_fault(struct shell *sh)
{
	struct table *t = cmd_ask_rows(sh, "quorum");
	const struct cl_field *f;
	unsigned n;

	if (t == NULL)
		return;
	f = table_get(t, 0, &n);
	if (field_str(f, n, "device_why")[0] != '\0')
		text_colored(sh->out, COLOR_WARNING, "              %s %s",
		    field_num(f, n, "device_voting") != 0 ?
			"but" :
			"without the quorum device:",
		    field_str(f, n, "device_why"));
	table_free(t);
}

/* True unless each recovering lockspace grants locks before the fence. */
static bool
lockspace_stopped(struct shell *sh)
{
	const struct cl_field *f;
	struct table *t;
	bool stopped = false;
	unsigned n;

	if (cmd_ask(sh, "lockspaces", "", &t) != EX_DONE)
		return true;
	for (unsigned i = 0; i < table_rows(t); i++) {
		f = table_get(t, i, &n);
		stopped |= field_num(f, n, "joined") != 0 &&
		    field_num(f, n, "early") == 0 &&
		    strcmp(field_str(f, n, "state"), "running") != 0;
	}
	table_free(t);
	return stopped;
}

static void
provider_line(FILE *out, const struct table *t)
{
	unsigned n;
	const struct cl_field *f = table_get(t, 0, &n);
	const char *name = field_str(f, n, "provider");
	const char *why = field_str(f, n, "why");
	const char *awaited = field_str(f, n, "waits_for");

	if (strcmp(field_str(f, n, "state"), "reporting") != 0)
		text_colored(out, COLOR_WARNING,
		    "  provider    %s: no report: %s", name, why);
	else
		text_colored(out,
		    awaited[0] != '\0' ? COLOR_ERROR :
			why[0] != '\0' ? COLOR_WARNING :
					 COLOR_NONE,
		    "  provider    %s: %s %s%s%s%s%s", name,
		    field_str(f, n, "verdict"), field_str(f, n, "members"),
		    awaited[0] != '\0' ? "; WAITING for " : "", awaited,
		    why[0] != '\0' ? "; " : "", why);
}

static void
links_line(struct shell *sh, unsigned long long up, unsigned long long total)
{
	struct table *t = cmd_ask_rows(sh, "links");
	unsigned i, n, tipc = 0, tipc_up = 0;
	const struct cl_field *f;
	char detail[48] = "";

	for (i = 0; t != NULL && i < table_rows(t); i++) {
		f = table_get(t, i, &n);
		if (strcmp(field_str(f, n, "transport"), "tipc") != 0)
			continue;
		tipc++;
		tipc_up += strcmp(field_str(f, n, "state"), "down") != 0;
	}
	table_free(t);
	if (tipc > 0)
		snprintf(detail, sizeof(detail), "    over TIPC: %u/%u",
		    tipc_up, tipc);
	text_colored(sh->out, up < total ? COLOR_WARNING : COLOR_NONE,
	    "  links       %llu/%llu up%s", up, total, detail);
}

static void
persistent_lines(FILE *out, const struct table *t)
{
	const struct cl_field *f;
	uint64_t orphans;
	unsigned n;

	for (unsigned i = 0; i < table_rows(t); i++) {
		f = table_get(t, i, &n);
		orphans = field_num(f, n, "orphans");
		text_colored(out, orphans > 0 ? COLOR_WARNING : COLOR_NONE,
		    "  %-10s  %s: %llu lock%s, %llu orphaned%s%s",
		    i == 0 ? "persistent" : "", field_str(f, n, "lockspace"),
		    (unsigned long long)field_num(f, n, "persistent"),
		    field_num(f, n, "persistent") == 1 ? "" : "s",
		    (unsigned long long)orphans,
		    orphans > 0 ? "; to free them: purge " : "",
		    orphans > 0 ? field_str(f, n, "lockspace") : "");
	}
	text_line(out,
	    "              a stop of clusterd waits for them; its failure "
	    "restarts this machine");
}

static void
print_standby_line(struct shell *sh)
{
	struct table *t = cmd_ask_rows(sh, "nodes");
	const struct cl_field *f;
	char names[2048] = "";
	const char *step;
	unsigned n;

	for (unsigned i = 0; t != NULL && i < table_rows(t); i++) {
		f = table_get(t, i, &n);
		step = field_str(f, n, "standby");
		if (step[0] != '\0')
			snprintf(names + strlen(names),
			    sizeof(names) - strlen(names),
			    strcmp(step, "member") == 0 ? " %s" : " %s (%s)",
			    field_str(f, n, "node"), step);
	}
	table_free(t);
	if (names[0] != '\0')
		text_colored(sh->out, COLOR_WARNING, "  standby    %s", names);
}

static bool
begins_with_word(const char *text, const char *word)
{
	size_t len = strlen(word);

	return strncmp(text, word, len) == 0 &&
	    (text[len] == ' ' || text[len] == ':');
}

static bool
has_volume(const struct table *mounts, const char *name)
{
	const struct cl_field *f;
	unsigned n;

	for (unsigned i = 0; mounts != NULL && i < table_rows(mounts); i++) {
		f = table_get(mounts, i, &n);
		if (strcmp(field_str(f, n, "fs"), name) == 0)
			return true;
	}
	return false;
}

/* missing: the daemon's sentence about a volume that it cannot mount yet. */
static void
print_volume_lines(struct shell *sh, const char *missing)
{
	struct table *mounts = cmd_ask_rows(sh, "fs");
	struct table *configured = cmd_ask_rows(sh, "fs-nodes");
	const char *label = "fs", *name;
	const struct cl_field *f;
	char size[16], left[16];
	unsigned i, n;

	for (i = 0; mounts != NULL && i < table_rows(mounts); i++) {
		f = table_get(mounts, i, &n);
		name = field_str(f, n, "fs");
		text_bytes(size, sizeof(size), field_num(f, n, "size_bytes"));
		text_bytes(left, sizeof(left), field_num(f, n, "free_bytes"));
		if (field_num(f, n, "size_bytes") != 0)
			text_line(sh->out, "  %-10s  %s on %s: %s of %s free",
			    label, name, field_str(f, n, "mount"), left, size);
		else if (begins_with_word(missing, name))
			continue;
		else
			text_line(sh->out, "  %-10s  %s on %s: %s", label, name,
			    field_str(f, n, "mount"),
			    strcmp(field_str(f, n, "driver"), "kernel") == 0 ?
				"mounted by the kernel" :
				"the mount has reported no size yet");
		label = "";
	}
	for (i = 0; configured != NULL && i < table_rows(configured); i++) {
		f = table_get(configured, i, &n);
		name = field_str(f, n, "fs");
		if (field_num(f, n, "self") == 0 || has_volume(mounts, name) ||
		    begins_with_word(missing, name))
			continue;
		text_line(sh->out, "  %-10s  %s is not mounted here", label,
		    name);
		label = "";
	}
	if (missing[0] != '\0' || label[0] != '\0')
		text_line(sh->out, "  %-10s  %s", label,
		    missing[0] != '\0' ? missing : "none mounted here");
	table_free(configured);
	table_free(mounts);
}

static bool
note_time_left(void *arg, const struct cl_field *f, unsigned n)
{
	uint64_t *left = arg;

	*left = MIN(*left, field_num(f, n, "left_us"));
	return true;
}

/*
 * NULL without a trial.  A restart resets a node's timer, so the earliest timer
 * of the members counts.
 */
static struct table *
ask_trial(struct shell *sh)
{
	uint64_t left = UINT64_MAX;
	const struct cl_field *f;
	struct table *t;
	char what[96];
	unsigned n;

	(void)shell_show(sh, "trial", "", note_time_left, &left);
	if (left == UINT64_MAX)
		return NULL;
	t = cmd_ask_rows(sh, "nodes");
	for (unsigned i = 0; t != NULL && i < table_rows(t); i++) {
		f = table_get(t, i, &n);
		snprintf(what, sizeof(what), "@%s trial",
		    field_str(f, n, "node"));
		if (strcmp(field_str(f, n, "state"), "up") == 0 ||
		    strcmp(field_str(f, n, "standby"), "member") == 0)
			(void)cl_show_within(sh->cl, TRIAL_ASK_MS, what, "",
			    note_time_left, &left);
	}
	table_free(t);
	if ((t = table_new()) != NULL)
		(void)table_row(t,
		    (struct cl_field[]){ number_field("left_us", left) }, 1);
	return t;
}

static void
print_trial_line(FILE *out, const struct table *t)
{
	unsigned n;
	const struct cl_field *f = table_get(t, 0, &n);
	unsigned long long left = field_num(f, n, "left_us") / 1000000;

	text_colored(out, COLOR_WARNING, "  trial       %llu s left%s", left,
	    left > 0 ?
		" until the rollback" :
		"; the rollback follows when the members can agree on it");
}

static void
status_text(struct shell *sh, const struct cl_field *f, unsigned n,
    const struct table *gateway, const struct table *provider,
    const struct table *persistent, const struct table *services,
    const struct table *trial)
{
	FILE *out = sh->out;
	uint64_t pending = field_num(f, n, "fence_pending");
	uint64_t blocked = field_num(f, n, "lockspaces_blocked");
	bool stopped = blocked != 0 && lockspace_stopped(sh);

	text_line(out, "%s on %s", field_str(f, n, "cluster"),
	    field_str(f, n, "node"));
	text_colored(out,
	    field_num(f, n, "nodes_up") < field_num(f, n, "nodes_total") ?
		COLOR_WARNING :
		COLOR_NONE,
	    "  nodes       %llu/%llu up    %s",
	    (unsigned long long)field_num(f, n, "nodes_up"),
	    (unsigned long long)field_num(f, n, "nodes_total"),
	    field_str(f, n, "members"));
	print_standby_line(sh);
	text_colored(out,
	    field_num(f, n, "quorate") != 0 ? COLOR_NONE : COLOR_ERROR,
	    "  quorum      %-9s votes %llu of %llu, need %llu",
	    field_num(f, n, "quorate") != 0 ? "yes" : "NO",
	    (unsigned long long)field_num(f, n, "votes"),
	    (unsigned long long)field_num(f, n, "votes_total"),
	    (unsigned long long)field_num(f, n, "votes_needed"));
	if (field_num(f, n, "quorate") == 0)
		quorum_text(sh);
	else
		print_device_fault(sh);
	if (provider != NULL)
		provider_line(out, provider);
	links_line(sh, field_num(f, n, "links_up"),
	    field_num(f, n, "links_total"));
	text_colored(out, pending != 0 ? COLOR_ERROR : COLOR_NONE,
	    "  fencing     %s",
	    field_str(f, n, "fence_text")[0] != '\0' ?
		field_str(f, n, "fence_text") :
		"nothing pending");
	text_colored(out, blocked != 0 ? COLOR_ERROR : COLOR_NONE,
	    "  lockspaces  %llu joined here%s%s%s",
	    (unsigned long long)field_num(f, n, "lockspaces"),
	    blocked != 0 ? "; " : "", stopped ? "BLOCKED: " : "",
	    field_str(f, n, "blocked_text"));
	if (persistent != NULL)
		persistent_lines(out, persistent);
	print_volume_lines(sh, field_str(f, n, "mounts_text"));
	if (services != NULL)
		services_print_line(out, services);
	if (gateway != NULL)
		gateway_line(out, gateway);
	if (trial != NULL)
		print_trial_line(out, trial);
	/* A part of what others wait for before they give a node up. */
	if (field_num(f, n, "stop_us") >= 100000)
		text_line(out,
		    "  engine      did not poll its links for %llu ms",
		    (unsigned long long)field_num(f, n, "stop_us") / 1000);
	if (field_str(f, n, "next")[0] != '\0')
		text_colored(out, COLOR_WARNING, "  next        %s",
		    field_str(f, n, "next"));
}

int
cmd_status(struct shell *sh, const struct command *cmd)
{
	const struct cl_field *f;
	struct json_member more[5];
	struct table *t, *gateway, *provider, *persistent, *services, *trial;
	unsigned n, nmore = 0;
	int ex;

	ex = cmd_ask(sh, "status", "", &t);
	if (ex != EX_DONE)
		return ex;
	gateway = cmd_ask_rows(sh, "gateway");
	if (gateway != NULL)
		more[nmore++] = (struct json_member){ "gateway", gateway };
	provider = cmd_ask_rows(sh, "provider");
	if (provider != NULL)
		more[nmore++] = (struct json_member){ "provider", provider };
	persistent = cmd_ask_rows(sh, "persistent");
	if (persistent != NULL)
		more[nmore++] =
		    (struct json_member){ "persistent", persistent };
	services = cmd_ask_rows(sh, "services");
	if (services != NULL)
		more[nmore++] = (struct json_member){ "services", services };
	trial = ask_trial(sh);
	if (trial != NULL)
		more[nmore++] = (struct json_member){ "trial", trial };
	if (sh->json)
		json_members(sh->out, sh, "status", t, more, nmore);
	else if (table_rows(t) == 1) {
		f = table_get(t, 0, &n);
		status_text(sh, f, n, gateway, provider, persistent, services,
		    trial);
	}
	table_free(trial);
	table_free(services);
	table_free(persistent);
	table_free(provider);
	table_free(gateway);
	table_free(t);
	return EX_DONE;
}

static void
log_line(FILE *out, const struct cl_field *f, unsigned n)
{
	const char *kind = field_str(f, n, "kind");
	const char *text = field_str(f, n, "text");
	bool repeats = begins_with_word(text, kind);
	char when[64], raw[1024], line[1024];

	text_time(when, sizeof(when), field_num(f, n, "time_us"));
	snprintf(raw, sizeof(raw), "%s %s %s%s%s", when,
	    field_str(f, n, "level"), repeats ? "" : kind, repeats ? "" : ": ",
	    text);
	/* One line, however narrow the terminal is. */
	text_clean(line, sizeof(line), raw);
	fprintf(out, "%s\n", line);
}

/* Prints the events after *last; the table's own order is by number. */
static int
print_events(struct shell *sh, const struct command *cmd, unsigned limit,
    uint64_t *last)
{
	struct table *t, *some;
	const struct cl_field *f;
	unsigned i, n, first = 0;
	int ex;

	ex = cmd_ask(sh, "events", "", &t);
	if (ex != EX_DONE)
		return ex;
	some = table_new();
	if (limit != 0 && table_rows(t) > limit)
		first = table_rows(t) - limit;
	for (i = first; some != NULL && i < table_rows(t); i++) {
		f = table_get(t, i, &n);
		if (field_num(f, n, "seq") <= *last)
			continue;
		*last = field_num(f, n, "seq");
		if (cmd_is(cmd, "log") && !sh->json)
			log_line(sh->out, f, n);
		else
			table_row(some, f,
			    sh->json ? n : field_until(f, n, "text"));
	}
	if (some != NULL && sh->json && (table_rows(some) > 0 || !cmd->follow))
		json_table(sh->out, sh, "events", some);
	else if (some != NULL && cmd_is(cmd, "events") && !sh->json &&
	    (table_rows(some) > 0 || !cmd->follow))
		shell_table(sh, "events", some);
	fflush(sh->out);
	table_free(some);
	table_free(t);
	return EX_DONE;
}

int
cmd_events(struct shell *sh, const struct command *cmd)
{
	uint64_t last = 0;
	int ex;

	ex = print_events(sh, cmd, cmd->number, &last);
	if (!cmd->follow || ex != EX_DONE)
		return ex;
	interrupt_catch();
	while (ex == EX_DONE && !interrupt_seen() && pipeline_pause(200))
		ex = print_events(sh, cmd, 0, &last);
	interrupt_leave();
	return ex;
}
