/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `service NAME move`, `stop`, `start`, `hold` and `resume` write a wish, and
 * wait for the service runners to carry it out (config/service_keys.h).  This
 * file also has the services' part of standby, `status` and `why`.
 */

#include <errno.h>
#include <poll.h>
#include <time.h>

#include "cmd_service.h"
#include "ipc/session_bits.h"

enum {
	PUT_MS = 15000,
	PUT_TRIES = 100,
	IDLE_MS = 60000, /* exceeds the wait for a preferred node's volumes */
	PAUSE_MAX_MS = 100,
	PROGRESS_MS = 5000,
	NAMED_MAX = 8
};

#define FEATURE_HOLD FEATURE_BIT(36) /* FEATURE_0_4 of the view */

#define KILLED                                                                 \
	"%s has killed service %s, because it had not stopped in time; "       \
	"check the service's data, and raise its stop_timeout"

static bool
copy_row(void *arg, const struct cl_field *f, unsigned n)
{
	struct answer *a = arg;
	char id[24];

	(void)snprintf(id, sizeof(id), "%llu",
	    (unsigned long long)field_num(f, n, "id"));
	if (a->node == NULL || strcmp(a->node, id) == 0 ||
	    strcmp(a->node, field_str(f, n, "node")) == 0) {
		memcpy(a->f, f, n * sizeof(*f));
		a->n = n;
	}
	return true;
}

void
load_row(const struct table *t, unsigned i, struct answer *a)
{
	const struct cl_field *f = table_get(t, i, &a->n);

	memcpy(a->f, f, a->n * sizeof(*f));
}

int
ask_row(struct shell *sh, const char *name, const char *node, struct answer *a)
{
	int error;

	a->n = 0;
	a->node = node;
	error = shell_show(sh, node == NULL ? "services" : "service-nodes",
	    name, copy_row, a);
	if (error == ENOENT || (error == 0 && a->n == 0))
		return shell_error(sh, EX_NO_OBJECT, "E_NO_OBJECT",
		    "there is no \"%s\"; see: %s", error != 0 ? name : node,
		    error != 0 ? "service" : "nodes");
	return error == 0 ? EX_DONE : shell_cl_error(sh, error, "");
}

void
describe_service(const struct answer *a, char text[TEXT])
{
	const bool failed = is(a, "state", "failed");
	const char *cause =
	    get(a, failed || is(a, "state", "stuck") ? "error" : "obstacle");

	if (is(a, "why", ""))
		(void)snprintf(text, TEXT, "service %s is %s on %s",
		    get(a, "service"), get(a, "state"), get(a, "node"));
	else
		(void)snprintf(text, TEXT, "service %s %s %s: %s%s%s",
		    get(a, "service"), failed ? "has" : "is", get(a, "state"),
		    cause, cause[0] != '\0' ? "; " : "", get(a, "why"));
}

/* Waiting. */

static bool
is_changing(const struct answer *a)
{
	return is(a, "state", "starting") || is(a, "state", "stopping") ||
	    (is(a, "state", "migrating") &&
		reason_find(TOPIC_SERVICE, get(a, "obstacle")) !=
		    REASON_ABORT_HANGS);
}

bool
is_serving(const struct answer *a)
{
	return is(a, "state", "running") || is(a, "state", "migrating");
}

bool
is_at_rest(const struct answer *a)
{
	return !is_changing(a) && !is(a, "state", "waiting") &&
	    !is(a, "state", "unknown");
}

bool
pause_poll(struct patience *p, const struct answer *a)
{
	const unsigned ms = MIN(p->total_ms / 20 + 2, (unsigned)PAUSE_MAX_MS);
	const struct timespec pause = { .tv_nsec = (long)ms * 1000000 };

	p->total_ms += ms;
	p->idle_ms = is_changing(a) && (is(a, "silent", "") || is_serving(a)) ?
	    0 :
	    p->idle_ms + ms;
	(void)nanosleep(&pause, NULL);
	return p->idle_ms < IDLE_MS && !interrupt_seen();
}

int
report_timeout(struct shell *sh, const struct answer *a, const char *effect)
{
	char text[TEXT];

	if (interrupt_seen())
		return EX_FAILED;
	if (is(a, "silent", "") || is(a, "state", "unknown"))
		describe_service(a, text);
	else
		(void)snprintf(text, TEXT,
		    "%s does not report on service %s; see the log there",
		    get(a, "silent"), get(a, "service"));
	return shell_error(sh, EX_TIMEOUT, "E_TIMEOUT", "%s: %s", effect, text);
}

/* The wish. */

static void
note_put(void *arg, int error, const char *why, const struct cl_kv_entry *e)
{
	struct put *p = arg;

	*p = (struct put){ .done = true, .error = error };
	(void)strlcpy(p->why, why, sizeof(p->why));
	if (e != NULL) {
		p->version = e->version;
		service_decode_wish(e->data, e->len, &p->wish);
	}
}

int
change_key(struct shell *sh, const char *key, const struct wbuf *w,
    unsigned flags, struct put *p)
{
	struct pollfd pfd = { .fd = cl_fd(sh->cl), .events = POLLIN };
	int error;

	*p = (struct put){ .version = p->version };
	error = w == NULL ?
	    cl_kv_delete(sh->cl, key, flags, p->version, note_put, p) :
	    cl_kv_put(sh->cl, key, w->data, w->len, flags, p->version, note_put,
		p);
	while (error == 0 && !p->done)
		error = poll(&pfd, 1, PUT_MS) == 0 ? ETIMEDOUT :
						     cl_dispatch(sh->cl);
	if (p->done)
		return p->error;
	/* A late answer must not reach p. */
	shell_disconnect(sh);
	return error;
}

/* Replaces the wish that p describes, if the key still has that version. */
static int
replace_wish(struct shell *sh, const struct command *cmd,
    struct service_wish *wish, struct put *p)
{
	char key[SERVICE_KEY_LEN];
	struct timespec now;
	struct wbuf w;
	int error;

	(void)clock_gettime(CLOCK_REALTIME, &now);
	wish->serial = MAX(p->wish.serial + 1,
	    (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000);
	if (wish->node == 0)
		wish->node = p->wish.node;
	if (wish->verb != WISH_MOVE && wish->target == 0)
		wish->origin = p->wish.origin;
	wish->command = wish->serial;
	if (!cmd_is(cmd, "service-start") && !cmd_is(cmd, "service-stop")) {
		wish->fenced = p->wish.fenced;
		wish->fenced_inc = p->wish.fenced_inc;
	}
	service_name_key(key, cmd->arg, 0);
	service_encode_wish(&w, wish);
	error = change_key(sh, key, &w, CL_KV_IF, p);
	wbuf_free(&w);
	return error;
}

static int
refuse_held(struct shell *sh, const char *name)
{
	return shell_error(sh, EX_FAILED, "E_FAILED",
	    "refused: an operator holds service %s; first type: service %s resume",
	    name, name);
}

static bool
copy_resumer(void *arg, const struct cl_field *f, unsigned n)
{
	return field_num(f, n, "resumes") == 0 || copy_row(arg, f, n);
}

/*
 * Finds the holder, if it can end a pause by itself.  The node of a hold may
 * first have to take the lock again, unless its volume does not come back.
 */
static int
await_resumer(struct shell *sh, const char *name, struct answer *a,
    uint16_t *id)
{
	struct answer row = { .node = NULL };
	struct patience p = { 0 };
	int error, ex;

	do {
		row.n = 0;
		if ((ex = ask_row(sh, name, NULL, a)) != EX_DONE)
			return ex;
		error =
		    shell_show(sh, "service-nodes", name, copy_resumer, &row);
		if (error != 0)
			return shell_cl_error(sh, error, "");
		if (row.n == 0 || is(&row, "state", "starting") ||
		    is(&row, "state", "running") ||
		    is(&row, "state", "halted")) {
			*id = (uint16_t)field_num(row.f, row.n, "id");
			return EX_DONE;
		}
	} while (pause_poll(&p, a));
	if (is(&row, "state", "idle") && !is(&row, "obstacle", "") &&
	    !interrupt_seen())
		return EX_DONE;
	return interrupt_seen() ?
	    EX_FAILED :
	    shell_error(sh, EX_TIMEOUT, "E_TIMEOUT",
		"nothing was changed: %s has not taken the lock of its hold "
		"again; see: why service %s",
		get(&row, "node"), name);
}

/*
 * With a holder, a start keeps the pause until the units are active.  Without
 * one, it prefers the node of a hold, which may have an upgraded program.
 */
static void
adapt_start(struct service_wish *wish, const struct service_wish *was,
    bool has_holder)
{
	if (was->pause != PAUSE_NONE && wish->keeper != 0) {
		wish->verb = WISH_STOP;
		wish->pause = was->pause;
		wish->resume = RESUME_ASKED;
	} else if (was->pause == PAUSE_HOLD && !has_holder)
		wish->node = was->keeper;
}

/* A refused put returns the present wish, so no get is needed. */
static int
write_wish(struct shell *sh, const struct command *cmd,
    struct service_wish *wish, bool has_holder)
{
	const struct service_wish typed = *wish;
	struct put p = { .version = 0 };
	int error = ESTALE;

	for (int i = 0; i < PUT_TRIES && error == ESTALE; i++) {
		*wish = typed;
		if (p.wish.pause == PAUSE_HOLD && wish->verb != WISH_STOP &&
		    !cmd_is(cmd, "service-resume"))
			return refuse_held(sh, cmd->arg);
		if (wish->target != 0 && p.wish.verb == WISH_STOP)
			return shell_error(sh, EX_FAILED, "E_FAILED",
			    "refused: an operator has just stopped service %s; see: service",
			    cmd->arg);
		if (wish->verb == WISH_START ||
		    (wish->verb == WISH_MOVE && wish->node == wish->keeper))
			adapt_start(wish, &p.wish, has_holder);
		error = replace_wish(sh, cmd, wish, &p);
	}
	return error == 0 ? EX_DONE : shell_cl_error(sh, error, p.why);
}

/* A member with version 0.3.0 would take a hold for a stop. */
static int
check_hold(struct shell *sh, const struct command *cmd, const struct answer *a,
    uint16_t *keeper)
{
	struct answer row = { .node = NULL };
	char text[TEXT];
	int ex, error = shell_show(sh, "status", "", copy_row, &row);

	if (error != 0)
		return shell_cl_error(sh, error, "");
	/* A resume ends in a plain start, which 0.3.0 understands. */
	if (cmd_is(cmd, "service-resume") && is(a, "wish", "held"))
		return EX_DONE;
	if ((field_num(row.f, row.n, "features") & FEATURE_HOLD) == 0)
		return shell_error(sh, EX_FAILED, "E_FAILED",
		    "refused: a member runs version 0.3.0, which has no hold; "
		    "upgrade all nodes first; see: nodes");
	describe_service(a, text);
	if (cmd_is(cmd, "service-resume"))
		return shell_error(sh, EX_FAILED, "E_FAILED",
		    "refused: no operator holds it; %s", text);
	if (is(a, "node", "") || is(a, "state", "stopping") ||
	    is(a, "state", "stuck"))
		return shell_error(sh, EX_FAILED, "E_FAILED",
		    "refused: a hold needs a node that has the service; %s",
		    text);
	if ((ex = ask_row(sh, cmd->arg, get(a, "node"), &row)) == EX_DONE)
		*keeper = (uint16_t)field_num(row.f, row.n, "id");
	return ex;
}

int
check_move(struct shell *sh, const struct command *cmd, struct answer *a,
    uint16_t *id)
{
	struct patience p = { 0 };
	struct answer target;
	char text[TEXT];
	int ex;

	while (!is(a, "silent", "") && is(a, "waits_for", "")) {
		if (!pause_poll(&p, a))
			return report_timeout(sh, a, "nothing was changed");
		if ((ex = ask_row(sh, cmd->arg, NULL, a)) != EX_DONE)
			return ex;
	}
	if ((ex = ask_row(sh, cmd->arg, cmd->node, &target)) != EX_DONE)
		return ex;
	*id = (uint16_t)field_num(target.f, target.n, "id");
	if (field_num(target.f, target.n, "ready") == 0)
		return shell_error(sh, EX_FAILED, "E_FAILED",
		    "refused: %s is not ready for service %s: %s",
		    get(&target, "node"), cmd->arg, get(&target, "obstacle"));
	if (!is(a, "waits_for", ""))
		return shell_error(sh, EX_TRY_AGAIN, "E_TRY_AGAIN",
		    "refused: no service can start until %s is known to be "
		    "off, or has rejoined; see: fence",
		    get(a, "waits_for"));
	if (!is(a, "state", "stuck"))
		return EX_DONE;
	describe_service(a, text);
	return shell_error(sh, EX_FAILED, "E_FAILED", "refused: %s", text);
}

/*
 * Judges a service at rest whose members all have the wish.  Returns -1 if the
 * holder has yet to act, as when it saw the wish before the target was ready.
 */
static int
judge_outcome(struct shell *sh, const struct command *cmd,
    const struct answer *a)
{
	struct answer target;
	char text[TEXT];
	bool failed;
	int ex;

	if (cmd_is(cmd, "service-stop") && !is(a, "state", "stuck"))
		return is(a, "state", "stopped") ? EX_DONE : -1;
	describe_service(a, text);
	if (cmd_is(cmd, "service-hold") && is(a, "state", "held") &&
	    !is(a, "node", ""))
		return EX_DONE;
	if (!is(a, "state", "running"))
		return shell_error(sh, EX_FAILED, "E_FAILED", "%s", text);
	if (!cmd_is(cmd, "service-move"))
		return EX_DONE;
	if ((ex = ask_row(sh, cmd->arg, cmd->node, &target)) != EX_DONE ||
	    is(a, "node", get(&target, "node")))
		return ex;
	failed = field_num(target.f, target.n, "failed") != 0;
	if (!failed && is(&target, "obstacle", ""))
		return -1;
	return shell_error(sh, EX_FAILED, "E_FAILED", "%s, because %s %s: %s",
	    text, get(&target, "node"), failed ? "has failed" : "is not ready",
	    get(&target, failed ? "error" : "obstacle"));
}

static void
print_progress(struct shell *sh, const struct answer *a,
    const struct patience *p, unsigned *due_ms)
{
	char text[TEXT];

	if (sh->json || !is(a, "state", "migrating") || p->total_ms < *due_ms)
		return;
	*due_ms = p->total_ms + PROGRESS_MS;
	describe_service(a, text);
	text_line(sh->out, "%s", text);
	(void)fflush(sh->out);
}

static int
await_wish(struct shell *sh, const struct command *cmd,
    const struct service_wish *wish, struct answer *a)
{
	const uint64_t serial = wish->serial;
	char source[CONF_NAME_MAX + 1];
	struct patience p = { 0 };
	unsigned due_ms = 0;
	int ex;

	(void)strlcpy(source, get(a, "node"), sizeof(source));
	do {
		if ((ex = ask_row(sh, cmd->arg, NULL, a)) != EX_DONE)
			return ex;
		if (field_num(a->f, a->n, "serial") > serial)
			return shell_error(sh, EX_FAILED, "E_FAILED",
			    "a later command has replaced this one; see: "
			    "service %s",
			    cmd->arg);
		if (field_num(a->f, a->n, "serial") < serial ||
		    !is(a, "silent", ""))
			continue;
		/* A migration has at most its preference to store. */
		if (!is(a, "unsaved_on", "") &&
		    (wish->target == 0 || (wish->prefers && is_at_rest(a))))
			return shell_error(sh, EX_FAILED, "E_FAILED",
			    "the cluster carries out the command, but %s cannot "
			    "record it for the next start; free space in the "
			    "state directory there, or repair that disk",
			    get(a, "unsaved_on"));
		print_progress(sh, a, &p, &due_ms);
		if (is_at_rest(a) && wish->target != 0)
			return guest_judge_outcome(sh, cmd, a, source);
		if (is_at_rest(a) && (ex = judge_outcome(sh, cmd, a)) != -1)
			return ex;
	} while (pause_poll(&p, a));
	return report_timeout(sh, a, "the command stays in force");
}

int
carry_out_wish(struct shell *sh, const struct command *cmd,
    struct service_wish *wish, struct answer *a)
{
	int ex = write_wish(sh, cmd, wish, !is(a, "node", ""));

	if (ex == EX_DONE)
		ex = await_wish(sh, cmd, wish, a);
	if (ex != EX_DONE && interrupt_seen())
		return shell_error(sh, EX_FAILED, "E_INTERRUPTED",
		    "the cluster may still do it; see: service");
	return ex;
}

/* Call it before a command stops the service; it renews the answer. */
static int
await_thaw(struct shell *sh, const struct command *cmd, struct answer *a)
{
	bool waited = false;
	int ex = EX_DONE;

	if (!is(a, "node", "") && !is(a, "node", cmd->node) &&
	    (cmd_is(cmd, "service-stop") || !is(a, "wish", "held")))
		ex = services_await_thaw(sh, get(a, "node"), cmd->arg, &waited);
	return ex == EX_DONE && waited ? ask_row(sh, cmd->arg, NULL, a) : ex;
}

int
cmd_service(struct shell *sh, const struct command *cmd)
{
	const bool holds = cmd_is(cmd, "service-hold");
	struct service_wish wish = { .pause = holds ? PAUSE_HOLD : PAUSE_NONE,
		.verb = cmd_is(cmd, "service-move")	 ? WISH_MOVE :
		    cmd_is(cmd, "service-stop") || holds ? WISH_STOP :
							   WISH_START };
	struct answer a;
	char text[TEXT];
	int ex = ask_row(sh, cmd->arg, NULL, &a);
	const bool migrates = wish.verb == WISH_MOVE && !cmd->cold &&
	    get_number(&a, "migrates") != 0;

	if (ex == EX_DONE && is(&a, "state", "unknown"))
		return shell_cl_error(sh, ENONET, "");
	if (ex == EX_DONE && wish.verb != WISH_START && !holds &&
	    !(migrates && is_serving(&a)))
		ex = await_thaw(sh, cmd, &a);
	if (ex == EX_DONE && wish.verb == WISH_MOVE)
		ex = check_move(sh, cmd, &a, &wish.node);
	if (ex == EX_DONE && migrates)
		ex = guest_await_rest(sh, &a, false);
	if (ex == EX_DONE && (holds || cmd_is(cmd, "service-resume")))
		ex = check_hold(sh, cmd, &a, &wish.keeper);
	if (ex == EX_DONE &&
	    (wish.verb == WISH_START ||
		(wish.verb == WISH_MOVE && is(&a, "state", "halted"))))
		ex = await_resumer(sh, cmd->arg, &a, &wish.keeper);
	if (ex != EX_DONE)
		return ex;
	if (migrates && is_serving(&a))
		wish = (struct service_wish){ .target = wish.node,
			.prefers = true };
	if ((ex = carry_out_wish(sh, cmd, &wish, &a)) != EX_DONE)
		return ex;
	if (cmd_is(cmd, "service-stop"))
		(void)snprintf(text, TEXT, "service %s is stopped", cmd->arg);
	else if (holds)
		(void)snprintf(text, TEXT, "service %s is held on %s", cmd->arg,
		    get(&a, "node"));
	else
		describe_service(&a, text);
	if (!is(&a, "killed_on", ""))
		return shell_error(sh, EX_FAILED, "E_FAILED", "%s, but " KILLED,
		    text, get(&a, "killed_on"), cmd->arg);
	if (!sh->json) {
		text_line(sh->out, "%s", text);
		return EX_DONE;
	}
	(void)fprintf(sh->out,
	    "{\"api\":1,\"command\":\"%s\",\"result\":", cmd->what);
	json_string(sh->out, text);
	(void)fputs(",\"runs_on\":", sh->out);
	json_string(sh->out, get(&a, "node"));
	(void)fputs("}\n", sh->out);
	return EX_DONE;
}

int
service_check_running(struct shell *sh, const char *name, char *why,
    size_t size)
{
	struct answer a = { .node = NULL };
	char text[TEXT];
	int error = shell_show(sh, "services", name, copy_row, &a);

	if (error != 0)
		return error;
	describe_service(&a, text);
	(void)strlcpy(why, text, size);
	return is_serving(&a) ? 0 : EAGAIN;
}

/* Standby. */

int
services_check_standby(struct shell *sh, const struct command *cmd,
    struct table *held)
{
	struct answer a, node = { .node = cmd->arg };
	struct table *t = table_new();
	int ex = EX_DONE, error = ENOMEM;

	if (t != NULL)
		error = shell_show(sh, "services", "", table_row, t);
	if (error == 0 && table_rows(t) > 0)
		error = shell_show(sh, "nodes", "", copy_row, &node);
	/* An earlier daemon has no services. */
	if (error != 0 && error != ENOENT)
		ex = shell_cl_error(sh, error, "");
	for (unsigned i = 0; node.n > 0 && ex == EX_DONE && i < table_rows(t);
	     i++) {
		load_row(t, i, &a);
		if (!is(&a, "node", get(&node, "node")) ||
		    is(&a, "wish", "stopped"))
			continue;
		if (is(&a, "wish", "held"))
			ex = refuse_held(sh, get(&a, "service"));
		else if (!cmd->force && !is(&a, "state", "unknown") &&
		    !is(&a, "state", "halted") &&
		    (is(&a, "spares", "") || !is(&a, "waits_for", "")))
			ex = shell_error(sh, EX_UNCONFIRMED, "E_UNCONFIRMED",
			    "refused: no other node can take over service %s; "
			    "see: why service %s; stop the service, or type: "
			    "node %s standby --force",
			    get(&a, "service"), get(&a, "service"), cmd->arg);
		else if (held != NULL && !table_row(held, a.f, a.n))
			ex = shell_cl_error(sh, ENOMEM, "");
	}
	table_free(t);
	return ex;
}

int
services_await_standby(struct shell *sh, const struct table *held,
    struct table *moved)
{
	struct patience p = { 0 };
	struct answer was, a;
	int ex;

	for (unsigned i = 0; i < table_rows(held); i++) {
		load_row(held, i, &was);
		while ((ex = ask_row(sh, get(&was, "service"), NULL, &a)) ==
			EX_DONE &&
		    !is(&a, "state", "stuck") &&
		    (!is_at_rest(&a) || is(&a, "node", get(&was, "node"))))
			if (!pause_poll(&p, &a))
				return report_timeout(sh, &a,
				    "the standby stays in force");
		if (ex != EX_DONE)
			return ex;
		if (!table_row(moved, a.f, a.n))
			return shell_cl_error(sh, ENOMEM, "");
	}
	return EX_DONE;
}

bool
is_listed(const char *list, const char *name)
{
	size_t len;

	for (; (len = strcspn(list, ", ")) > 0;
	     list += len + strspn(list + len, ", "))
		if (len == strlen(name) && strncmp(list, name, len) == 0)
			return true;
	return false;
}

int
services_report_standby(struct shell *sh, const struct command *cmd,
    const struct table *moved)
{
	char text[TEXT], bad[TEXT] = "";
	struct answer a, node;

	for (unsigned i = 0; i < table_rows(moved); i++) {
		load_row(moved, i, &a);
		describe_service(&a, text);
		if (!sh->json)
			text_line(sh->out, "%s", text);
		/* Another node's kill is older than this command. */
		if (!is(&a, "killed_on", "") &&
		    ask_row(sh, get(&a, "service"), cmd->arg, &node) ==
			EX_DONE &&
		    is_listed(get(&a, "killed_on"), get(&node, "node")))
			(void)snprintf(bad, TEXT, KILLED, get(&node, "node"),
			    get(&a, "service"));
		if (is(&a, "state", "stuck") ||
		    !(cmd->force || is(&a, "state", "running") ||
			is(&a, "state", "stopped") ||
			is(&a, "state", "halted")))
			(void)strlcpy(bad, text, TEXT);
	}
	if (bad[0] == '\0')
		return EX_DONE;
	return shell_error(sh, EX_FAILED, "E_FAILED",
	    "%s is in standby, but %s", cmd->arg, bad);
}

/* `status` and `why`. */

void
services_print_line(FILE *out, const struct table *t)
{
	const unsigned all = table_rows(t);
	unsigned named = 0, running = 0;
	enum color color = COLOR_NONE;
	char list[TEXT] = "";
	struct answer a;
	size_t len;

	/* The first pass names the services that do not run. */
	for (unsigned i = 0; i < 2 * all; i++) {
		load_row(t, i < all ? i : i - all, &a);
		if (is(&a, "state", "running") != (i >= all))
			continue;
		running += is_serving(&a);
		if (i < all && !is_changing(&a) && !is(&a, "state", "stopped"))
			color = COLOR_ERROR;
		len = strlen(list);
		if (named++ < NAMED_MAX)
			(void)snprintf(list + len, TEXT - len, "%s%s%s%s%s%s",
			    len > 0 ? ", " : "", get(&a, "service"),
			    i < all ? " " : "", i < all ? get(&a, "state") : "",
			    is(&a, "node", "") ? "" : " on ", get(&a, "node"));
	}
	text_colored(out, color, "  services    %u/%u running: %s%s", running,
	    all, list, named > NAMED_MAX ? ", and more; see: service" : "");
}

void
service_print_reasons(FILE *out, const struct table *service,
    const struct table *nodes)
{
	struct answer a;
	char text[TEXT];
	bool failed;

	load_row(service, 0, &a);
	describe_service(&a, text);
	text_line(out, "%s", text);
	if (!is(&a, "no_failover", ""))
		text_line(out, "it would not fail over: %s",
		    get(&a, "no_failover"));
	if (is(&a, "why", "") && !is(&a, "obstacle", ""))
		text_line(out, "it is down: %s", get(&a, "obstacle"));
	if (!is(&a, "unguarded_on", ""))
		text_line(out, "these nodes lack its guard: %s",
		    get(&a, "unguarded_on"));
	if (!is(&a, "unproven", ""))
		text_line(out, "it is not supervised: %s", get(&a, "unproven"));
	if (!is(&a, "untrusted", ""))
		text_line(out, "%s", get(&a, "untrusted"));
	if (field_num(a.f, a.n, "outside") != 0)
		text_line(out, "a unit's main process is outside its slice");
	(void)snprintf(text, TEXT, "waits for the service's lock%s%s%s",
	    is(&a, "waits_for", "") ? "" : " until ", get(&a, "waits_for"),
	    is(&a, "waits_for", "") ? "" : " is known to be off");
	for (unsigned i = 0; i < table_rows(nodes); i++) {
		load_row(nodes, i, &a);
		failed = field_num(a.f, a.n, "failed") != 0;
		text_line(out, "  %s: %s%s%s", get(&a, "node"),
		    !is(&a, "obstacle", "")		 ? get(&a, "obstacle") :
			is(&a, "migration", "receiving") ? "receives its copy" :
			is(&a, "state", "waiting")	 ? text :
			!is(&a, "state", "idle")	 ? get(&a, "state") :
			failed				 ? "failed" :
							   "ready",
		    is(&a, "error", "") ? "" : "; last error: ",
		    get(&a, "error"));
		if (!is(&a, "doubt", ""))
			text_line(out, "    it ranks last: %s",
			    get(&a, "doubt"));
	}
}
