/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Runs the agents of a job, and decides what their results prove.  Some agents
 * report "off" for a plug that does not exist.
 *
 * judge.1  An error, a timeout, silence or garbage is never evidence.
 * judge.2  On a device with plugs and a list, "off" counts only for a known
 *          plug (plug_state.h).  A complete list without the plug refutes that.
 * judge.3  A fence of a known plug runs only "off" and "status", unless the
 *          agent says "already off".
 * judge.4  Several plugs, such as "1,2", become known only by the list.
 * judge.5  Storage that was already off counts only if the victim was seen on,
 *          or cannot get quorum.  A missing key also needs a reservation on
 *          each disk.
 * judge.6  A query counts only if the agent's file has not changed meanwhile:
 *          the query's input and meaning depend on that file's metadata.
 */

#include <ctype.h>
#include <errno.h>
#include <stdio.h>

#include "advice.h"
#include "device.h"
#include "config/conf_reservation.h"
#include "job_internal.h"
#include "plug_state.h"
#include "prestart.h"

#define STATUS_LEAST_US UINT64_C(2000000)
#define STATUS_MOST_US	UINT64_C(10000000)
#define AGAIN_US	UINT64_C(1000000)  /* between status queries */
#define LEARN_US	UINT64_C(15000000) /* for metadata after off */
#define BETWEEN		", \t"		   /* the disks of "devices" */

/* Status queries after a successful off, and if they time out. */
enum {
	ASKS = 3,
	ASKS_HANGING = 2
};

static const char *const actions[] = { [PHASE_OFF] = "off",
	[PHASE_ON] = "on",
	[PHASE_MONITOR] = "monitor",
	[PHASE_STATUS] = "status",
	[PHASE_LIST] = "list",
	[PHASE_OWN] = "status",
	[PHASE_DISK] = "reservation" };

static void run_done(void *, const struct run_result *);
static void ahead_done(void *, const struct run_result *);

/*
 * Tests run the agent verbosely.  A second run to learn the cause would be
 * another failed login, and some devices block an address after a few.
 */
static bool
is_verbose(const struct job *j, enum phase phase)
{
	return j->r.action == FENCE_TEST &&
	    (phase == PHASE_MONITOR || phase == PHASE_STATUS) &&
	    device_talks(j->r.device, j->agent);
}

/* Starts the agent for this phase; on NULL, text has the reason. */
static struct run *
agent_run(struct job *j, enum phase phase, uint64_t timeout_us, bool held,
    struct secrets *secrets)
{
	struct device_ask ask = { j->r.device, j->agent,
		phase == PHASE_OWN ? plug_state_own_node(j->r.device) :
				     j->r.victim,
		j->r.cluster, actions[phase], j->r.fail_time,
		is_verbose(j, phase), timeout_us };
	const char *argv[] = { j->agent->path, NULL };
	struct run_what what = { .argv = argv,
		.timeout_us = timeout_us,
		.keep = AGENT_OUTPUT,
		.apart = phase == PHASE_LIST, /* an error is no entry */
		.group = true,
		.held = held,
		.leaves_reads = j->r.device->driver == DRIVER_RESERVATION,
		.urgent = j->r.action == FENCE_OFF,
		.user = j->r.device->user };
	struct run *run = NULL;
	struct wbuf w;

	wbuf_init(&w, DEVICE_INPUT_MAX);
	if (j->r.device->driver == DRIVER_RESERVATION ?
		job_reserve_input(j, ask.action, &w) :
		device_input(&ask, &w, secrets, j->text, sizeof(j->text))) {
		what.input = w.data;
		what.len = w.len;
		run = phase != PHASE_OFF ? NULL :
					   prestart_take(j->r.device, j->agent,
					       w.data, w.len, run_done, j);
		if (run != NULL)
			run_go(run, timeout_us);
		else
			run = run_start(j->loop, &what,
			    held ? ahead_done : run_done, j);
		if (run == NULL)
			snprintf(j->text, sizeof(j->text), "%s: %s",
			    j->agent->path, strerror(errno));
	}
	if (w.data != NULL)
		explicit_bzero(w.data, w.cap);
	wbuf_free(&w);
	return run;
}

/* Reads the reservation of the next disk with the agent's own tool. */
static struct run *
start_disk_query(struct job *j, uint64_t timeout_us)
{
	char path[CONF_PATH_LEN], disk[CONF_PATH_LEN];
	const char *argv[] = { path, "-i", "-r", "-d", disk, NULL };
	struct run_what what = { .argv = argv,
		.timeout_us = timeout_us,
		.group = true,
		.urgent = true };
	struct run *run;

	if (!run_find(device_get_tool(j->r.device), path, sizeof(path), j->text,
		sizeof(j->text)))
		return NULL;
	snprintf(disk, sizeof(disk), "%.*s", (int)strcspn(j->disks, BETWEEN),
	    j->disks);
	run = run_start(j->loop, &what, run_done, j);
	if (run == NULL)
		snprintf(j->text, sizeof(j->text), "%s: %s", path,
		    strerror(errno));
	return run;
}

/* Enters the phase and runs its agent; on false, text has the reason. */
bool
job_run(struct job *j, enum phase phase)
{
	uint64_t now = clock_boot_us(), left;

	j->phase = phase;
	left = j->deadline > now ? j->deadline - now : 0;
	/* The proof gets extra time, and leaves enough for a retry. */
	if (j->r.action == FENCE_OFF && phase != PHASE_OFF)
		left = MIN(MAX(left, STATUS_LEAST_US),
		    MAX(left / 2, STATUS_MOST_US));
	run_free(j->run);
	if (phase == PHASE_STATUS && j->ahead != NULL) {
		j->run = j->ahead;
		j->ahead = NULL;
		run_go(j->run, left);
	} else if (phase == PHASE_DISK)
		j->run = start_disk_query(j, left);
	else
		j->run = agent_run(j, phase, left, false, &j->secrets);
	j->runs = j->run != NULL;
	if (j->runs && phase == PHASE_OFF)
		run_listen(j->run, scan_off, &j->off);
	else if (j->runs && phase == PHASE_LIST)
		run_listen(j->run, scan_list, &j->list);
	return j->runs;
}

static void
find_meaning(void *arg, const char *line)
{
	const char **meaning = arg;

	if (*meaning == NULL)
		*meaning = advice_meaning(line);
}

/* Replaces a vague error of fencing.py. */
static void
explain_vague_error(struct job *j, const struct run_result *r)
{
	const char *meaning = NULL;
	bool verbose = is_verbose(j, j->phase);

	if (verbose)
		agent_output_lines(&j->secrets, r->out, r->outlen, r->cut,
		    find_meaning, &meaning);
	if (meaning == NULL)
		advice_put(j->r.device, verbose, j->text, sizeof(j->text));
	else
		snprintf(j->text, sizeof(j->text), "%s: %s",
		    advice_address(j->r.device), meaning);
}

static void
describe_failure(struct job *j, const struct run_result *r)
{
	char cause[400], how[128] = "";

	agent_output_cause(&j->secrets, r->out, r->outlen, r->cut, cause,
	    sizeof(cause));
	if (r->timeout && cause[0] == '\0' && j->agent->library)
		snprintf(how, sizeof(how),
		    "no answer in time from %s: check its power and network",
		    advice_address(j->r.device));
	else if (r->timeout)
		strlcpy(how, "no answer in time", sizeof(how));
	else if (r->signaled)
		snprintf(how, sizeof(how), "the agent died of signal %d",
		    r->code);
	else if (cause[0] == '\0')
		strlcpy(how,
		    r->code == 127 ? "the agent could not be executed" :
				     "the agent printed nothing",
		    sizeof(how));
	snprintf(j->text, sizeof(j->text), "%s%s", how,
	    how[0] != '\0' && cause[0] != '\0' ? "; it said: " : "");
	strlcat(j->text, cause, sizeof(j->text));
	if (!r->timeout && j->agent->library && advice_vague(cause))
		explain_vague_error(j, r);
}

static void
log_output(const struct job *j, const struct run_result *r)
{
	char about[256];

	if (j->phase == PHASE_LIST ||
	    (j->r.action == FENCE_TEST && r->code == 0))
		return;
	snprintf(about, sizeof(about), "node %s: device %s: %s",
	    j->r.victim->name, j->r.device->name, actions[j->phase]);
	/* A single line is part of the result, unless advice replaces it. */
	agent_output_log(&j->secrets, r->out, r->outlen, r->cut,
	    j->agent->library ? 1 : 2, about);
}

/* Judging the results. */

static bool
has_exit_code(const struct run_result *r, int code)
{
	return !r->timeout && !r->signaled && r->code == code;
}

bool
job_has(const struct job *j, enum metadata_action action)
{
	return agent_has(j->agent, action);
}

void
job_next(struct job *j, enum phase phase)
{
	if (job_run(j, phase))
		return;
	if (j->r.action == FENCE_OFF && !j->on)
		job_finish_fence(j, FENCE_UNPROVEN);
	else
		job_fail(j);
}

static void
ask_status(void *arg)
{
	struct job *j = arg;

	j->asked++;
	job_next(j, PHASE_STATUS);
}

/* Some devices are slow to notice, or busy just after they have switched. */
static void
ask_again(struct job *j, unsigned most)
{
	if (j->asked >= most && j->on) {
		job_fail(j);
		return;
	}
	if (j->asked >= most) {
		job_finish_fence(j,
		    j->r.device->trusted && j->agent->md == NULL &&
			    !j->agent->reserves ?
			FENCE_WORD :
			FENCE_UNPROVEN);
		return;
	}
	loop_timer_free(j->timer);
	j->timer = loop_timer_new(j->loop, ask_status, j);
	loop_timer_set(j->timer, AGAIN_US);
}

/*
 * Whether "off" found the plug on.  Only an agent of which we can learn nothing
 * more need not say so: one that has no list, and is not built on fencing.py.
 */
static bool
has_switched(const struct job *j)
{
	return !j->off.already &&
	    (j->off.switched ||
		(!j->agent->library && !job_has(j, ACTION_LIST)));
}

/* The agent reports such a group as on if any one of its plugs is on. */
static bool
has_several_plugs(const struct job *j)
{
	return strchr(device_get_plug(j->r.device, j->r.victim), ',') != NULL;
}

static void
note_plug_on(const struct job *j)
{
	if (!has_several_plugs(j) || !job_has(j, ACTION_LIST))
		plug_state_set_known(&j->r, true);
	if (agent_cuts_off(j->agent))
		plug_state_record_port(&j->r);
}

static void judge_off(struct job *);
static void list_done(struct job *, const struct run_result *);

void
job_no_metadata(struct job *j)
{
	snprintf(j->text, sizeof(j->text),
	    "%s did not print its metadata in time; is this machine too busy?",
	    conf_agent_name(j->r.device));
}

/* The metadata has arrived, or timed out. */
static void
end_metadata_wait(void *arg)
{
	struct job *j = arg;

	if (agent_kind_known(j->agent)) {
		judge_off(j);
		return;
	}
	job_no_metadata(j);
	job_finish_fence(j, FENCE_UNPROVEN);
}

static void
await_metadata(struct job *j)
{
	char why[256];

	if (agent_kind_known(j->agent)) {
		judge_off(j);
		return;
	}
	j->phase = PHASE_LEARN;
	/* An earlier query may have timed out. */
	(void)agents_get(j->r.device, why, sizeof(why));
	loop_timer_free(j->timer);
	j->timer = loop_timer_new(j->loop, end_metadata_wait, j);
	loop_timer_set(j->timer, j->agent->known ? 0 : LEARN_US);
}

static void
switch_off_done(struct job *j, const struct run_result *r)
{
	if (!has_exit_code(r, 0)) {
		describe_failure(j, r);
		job_fail(j);
		return;
	}
	await_metadata(j);
}

/* Decides what a successful "off" proves. */
static void
judge_off(struct job *j)
{
	if (has_switched(j))
		plug_state_set(&j->r, true);
	if (has_switched(j) && j->off.switched)
		note_plug_on(j);
	if (!agent_proves_nothing(j->agent))
		ask_status(j);
	else if (j->agent->permits)
		job_finish_fence(j, FENCE_UNPROVEN);
	else if (j->r.device->trusted)
		job_finish_fence(j, FENCE_WORD);
	else {
		snprintf(j->text, sizeof(j->text),
		    "%s cannot prove that a node is off; \"trusted: true\" at "
		    "the device accepts its report without proof",
		    conf_agent_name(j->r.device));
		job_finish_fence(j, FENCE_UNPROVEN);
	}
}

static void
find_on(void *arg, const char *line)
{
	const char *word = line + strlen(line);
	bool *found = arg;

	while (word > line && isalnum((unsigned char)word[-1]))
		word--;
	*found |= strcasecmp(word, "on") == 0;
}

/*
 * Whether a status shows that the plug exists and is on.  Status 0 with other
 * text than "Status: ON" or "power is on" may come from a broken agent.
 */
static bool
is_proven_on(const struct job *j, const struct run_result *r)
{
	bool found = !j->agent->library &&
	    (r->quiet || (j->agent->md != NULL && !job_has(j, ACTION_LIST)));

	agent_output_lines(&j->secrets, r->out, r->outlen, r->cut, find_on,
	    &found);
	return found && has_exit_code(r, 0);
}

/* Ends a storage fence without proof; text has the reason. */
static void
ask_operator(struct job *j)
{
	strlcat(j->text, "; see: why fence", sizeof(j->text));
	job_finish_fence(j, FENCE_UNPROVEN);
}

static void
find_holder(void *arg, const char *line)
{
	bool *found = arg;

	*found |=
	    strstr(line, "Key=0x") != NULL || strstr(line, "Key = 0x") != NULL;
}

static void
disk_done(struct job *j, const struct run_result *r)
{
	size_t len = strcspn(j->disks, BETWEEN);
	bool held = false;

	agent_output_lines(&j->secrets, r->out, r->outlen, r->cut, find_holder,
	    &held);
	if (!held || !has_exit_code(r, 0)) {
		snprintf(j->text, sizeof(j->text),
		    "found no reservation on %.*s, so the node may write "
		    "without a key",
		    (int)len, j->disks);
		ask_operator(j);
		return;
	}
	j->disks += len + strspn(j->disks + len, BETWEEN);
	if (j->disks[0] == '\0')
		job_finish_fence(j, FENCE_FABRIC);
	else
		job_next(j, PHASE_DISK);
}

/*
 * An agent that finds no key to remove does not look for a reservation, and its
 * status is "on" if any one disk has the key.  So we ask each disk (judge.5).
 */
static void
own_status_done(struct job *j, const struct run_result *r)
{
	j->disks = device_get_option(j->r.device, "devices", "");
	j->disks += strspn(j->disks, BETWEEN);
	if (r == NULL || !is_proven_on(j, r)) {
		strlcpy(j->text,
		    "it was off before, and this node has no key either: the "
		    "disks may have lost all keys, and let every node write",
		    sizeof(j->text));
		ask_operator(j);
	} else if (!j->agent->reserves)
		job_finish_fence(j, FENCE_FABRIC);
	else if (j->disks[0] == '\0') {
		strlcpy(j->text,
		    "without the option \"devices\", the reservation cannot be "
		    "checked",
		    sizeof(j->text));
		ask_operator(j);
	} else
		job_next(j, PHASE_DISK);
}

/*
 * Reservation agents report "off" for a node without a key, and do nothing.
 * But if no node has registered a key, all can write.  The same holds after the
 * disks lost all keys, as some do at a restart; then our key is gone too.
 */
static void
judge_fabric_fence(struct job *j)
{
	bool was_on = plug_state_was_on(&j->r);
	/* A silent "off" of a known plug counts as switched (judge.3). */
	bool known = job_has(j, ACTION_LIST) && plug_state_is_known(&j->r) &&
	    (j->r.outvoted || !j->off.already);

	if (has_switched(j) || (!j->agent->reserves && (was_on || known)))
		job_finish_fence(j, FENCE_FABRIC);
	else if (!was_on &&
	    (!j->r.outvoted || plug_state_has_new_port(&j->r))) {
		snprintf(j->text, sizeof(j->text),
		    "it was off before, and was not seen on, so it may %s",
		    j->r.outvoted ? "still use an earlier key or port" :
				    "still unfence itself");
		ask_operator(j);
	} else if (plug_state_own_node(j->r.device) == NULL)
		own_status_done(j, NULL);
	else
		job_next(j, PHASE_OWN);
}

static void
accept_off_status(struct job *j)
{
	if (j->r.action == FENCE_TEST) {
		plug_state_set(&j->r, false);
		/*
		 * A running node may lack write access; the plug is still its
		 * own.
		 */
		job_finish_test(j,
		    agent_cuts_off(j->agent) ? PLUG_CUT : PLUG_OFF);
	} else if (agent_cuts_off(j->agent))
		judge_fabric_fence(j);
	else
		job_finish_fence(j, FENCE_PROVEN);
}

static bool
needs_list(const struct job *j)
{
	if (j->r.action == FENCE_TEST)
		return job_has(j, ACTION_LIST);
	/* judge.3; a single plug that "off" has switched is known by now. */
	if (!j->off.already && plug_state_is_known(&j->r))
		return false;
	/* An agent whose metadata action has failed may still have a list. */
	return job_has(j, ACTION_LIST) ||
	    (j->agent->md == NULL && conf_agent_asked(j->r.device) &&
		!j->agent->reserves);
}

static void
ask_list(struct job *j)
{
	static const struct run_result not_started = { .signaled = true };

	j->list = (struct list_scan){ .plug = device_get_plug(j->r.device,
					  j->r.victim),
		.separator = device_get_option(j->r.device, "separator", ",") };
	if (!job_run(j, PHASE_LIST))
		list_done(j, &not_started);
}

static void
verify_off_status(struct job *j, const struct run_result *r)
{
	j->on = false;
	agent_output_cause(&j->secrets, r->out, r->outlen, r->cut, j->text,
	    sizeof(j->text));
	if (needs_list(j))
		ask_list(j);
	else
		accept_off_status(j);
}

static void
status_done(struct job *j, const struct run_result *r)
{
	if (has_exit_code(r, 2)) {
		verify_off_status(j, r);
		return;
	}
	j->on |= has_exit_code(r, 0);
	/* "On" after "already off" is a contradiction, and records nothing. */
	if (is_proven_on(j, r) && !j->off.already) {
		plug_state_set(&j->r, true);
		note_plug_on(j);
	}
	if (j->on && j->r.action == FENCE_OFF)
		snprintf(j->text, sizeof(j->text),
		    "the agent reported off, but the device reports that the "
		    "node is on");
	else
		describe_failure(j, r);
	if (j->r.action == FENCE_OFF)
		ask_again(j, r->timeout ? ASKS_HANGING : ASKS);
	else if (j->on && job_has(j, ACTION_LIST) &&
	    !plug_state_is_known(&j->r))
		ask_list(j);
	else if (j->on && (!j->agent->reserves || is_proven_on(j, r)))
		job_finish_test(j, PLUG_ON);
	else
		job_fail(j);
}

static void
find_refusal(void *arg, const char *line)
{
	static const char *const words[] = { "usage:", "unknown", "invalid",
		"unrecogni", "support", "implement", "already off" };
	bool *found = arg;

	for (size_t i = 0; i < NITEMS(words); i++)
		*found |= strcasestr(line, words[i]) != NULL;
}

/*
 * Whether the device lacks plugs or a list, so that judge.2 cannot apply.  A
 * script without metadata has no list if that action ends without an entry.
 * After "already off", any text must also be a refusal of the action.
 */
static bool
has_no_plug_list(const struct job *j, const struct run_result *r)
{
	const struct metadata *md = j->agent->md;
	bool refused = !j->off.already || (r->quiet && r->last[0] == '\0');

	if (md != NULL)
		return md->nparams > 0 && metadata_name(md, "plug") == NULL;
	if (r->timeout || r->signaled || j->list.entries)
		return false;
	find_refusal(&refused, r->last);
	agent_output_lines(&j->secrets, r->out, r->outlen, r->cut, find_refusal,
	    &refused);
	return refused;
}

static void
refuse_unknown_plug(struct job *j)
{
	snprintf(j->text, sizeof(j->text),
	    "plug \"%s\" of %s %s listed: check the port, and the agent's "
	    "\"-o list\"%s",
	    j->list.plug, j->r.victim->name,
	    j->on || has_several_plugs(j) ? "was never" :
					    "is off, and was never seen on or",
	    j->agent->md == NULL ? "; without a list it must print N/A" : "");
	if (j->r.action == FENCE_OFF)
		job_finish_fence(j, FENCE_UNPROVEN);
	else
		job_fail_test(j,
		    j->on || agent_cuts_off(j->agent) ? PLUG_UNKNOWN :
							PLUG_OFF);
}

/* judge.2 */
static void
list_done(struct job *j, const struct run_result *r)
{
	enum list_result result =
	    scan_finish_list(&j->list, has_exit_code(r, 0));

	if (result == LIST_LACKS) {
		plug_state_set_known(&j->r, false);
		snprintf(j->text, sizeof(j->text),
		    "the device has no plug \"%s\"; %s with \"-o list\" shows "
		    "those that it has",
		    j->list.plug, conf_agent_name(j->r.device));
		job_fail(j);
		return;
	}
	/* Without a real list, no later fence of a group can learn more. */
	if (result == LIST_FOUND || (result == LIST_NONE && j->on))
		plug_state_set_known(&j->r, true);
	if (result != LIST_NONE && !has_no_plug_list(j, r) &&
	    !plug_state_is_known(&j->r))
		refuse_unknown_plug(j);
	else if (j->on)
		job_finish_test(j, PLUG_ON);
	else
		accept_off_status(j);
}

static void
monitor_done(struct job *j, const struct run_result *r)
{
	/* On a device with one plug, monitor returns the status. */
	if (!has_exit_code(r, 0) && !has_exit_code(r, 2)) {
		describe_failure(j, r);
		job_fail(j);
	} else if (job_has(j, ACTION_STATUS))
		job_next(j, PHASE_STATUS);
	else
		job_finish_test(j, PLUG_UNKNOWN);
}

static void
switch_on_done(struct job *j, const struct run_result *r)
{
	bool ok = has_exit_code(r, 0);

	if (!ok)
		describe_failure(j, r);
	if (j->r.action == FENCE_UNFENCE) {
		if (ok)
			plug_state_own(&j->r);
		job_finish_unfence(j, ok ? UNFENCE_DONE : UNFENCE_RETRY);
	} else if (ok)
		job_finish_on(j);
	else
		job_fail(j);
}

/*
 * A Python agent takes longer to start than to query its device, and acts when
 * its input ends.  So the status run starts while the device switches, and its
 * input is closed afterwards.  If we die meanwhile, it only queries.
 */
void
job_prepare_status(struct job *j)
{
	struct secrets s;

	if (!j->agent->python || !job_has(j, ACTION_STATUS) ||
	    agent_proves_nothing(j->agent))
		return;
	j->ahead = agent_run(j, PHASE_STATUS, 0, true, &s);
	explicit_bzero(&s, sizeof(s));
	/* The normal start will report the error. */
	if (j->ahead == NULL)
		j->text[0] = '\0';
}

static void
ahead_done(void *arg, const struct run_result *r)
{
	struct job *j = arg;

	if (j->ahead == NULL) {
		run_done(j, r);
		return;
	}
	/* It exited before its input ended, so its result proves nothing. */
	run_free(j->ahead);
	j->ahead = NULL;
}

/* An upgrade may also remove the file for a moment. */
static bool
is_agent_replaced(const struct job *j)
{
	char why[256];

	return agents_get(j->r.device, why, sizeof(why)) == NULL ||
	    j->version != j->agent->version;
}

/*
 * judge.6.  A fence asks the new agent again, unless the old one has reported
 * "on".  The engine repeats a test, and a fence that has failed.
 */
static void
discard_query(struct job *j)
{
	j->version = j->agent->version;
	if (j->r.action == FENCE_OFF && !j->on && j->asked < ASKS) {
		await_metadata(j);
		return;
	}
	snprintf(j->text, sizeof(j->text),
	    "%s was replaced or removed while it ran; clusterd will retry",
	    conf_agent_name(j->r.device));
	if (j->r.action == FENCE_OFF)
		job_fail(j);
	else
		job_fail_test(j, PLUG_BUSY);
}

static void
run_done(void *arg, const struct run_result *r)
{
	static void (*const next_steps[])(struct job *,
	    const struct run_result *) = { [PHASE_OFF] = switch_off_done,
		[PHASE_ON] = switch_on_done,
		[PHASE_MONITOR] = monitor_done,
		[PHASE_STATUS] = status_done,
		[PHASE_LIST] = list_done,
		[PHASE_OWN] = own_status_done,
		[PHASE_DISK] = disk_done };
	struct job *j = arg;

	j->runs = false;
	if (j->phase == PHASE_ENDS) {
		job_free(j);
		jobs_serve();
		return;
	}
	log_output(j, r);
	if (j->r.device->driver == DRIVER_RESERVATION) {
		if (!has_exit_code(r, 0) && !(has_exit_code(r, 2) && r->quiet))
			describe_failure(j, r);
		else if (j->r.action == FENCE_TEST &&
		    strstr(r->last, RESERVE_ON_LIO) == r->last)
			strlcpy(j->text, r->last, sizeof(j->text));
		job_reserve_done(j, r->timeout || r->signaled ? -1 : r->code);
		return;
	}
	if (j->phase != PHASE_OFF && j->phase != PHASE_ON &&
	    is_agent_replaced(j)) {
		discard_query(j);
		return;
	}
	/* The next step may free the run, and r with it. */
	next_steps[j->phase](j, r);
}
