/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Runs the agents of a job, and decides what their results prove. */

#include <errno.h>
#include <stdio.h>

#include "advice.h"
#include "device.h"
#include "job_internal.h"
#include "plug_state.h"
#include "prestart.h"

#define STATUS_LEAST_US UINT64_C(2000000)
#define STATUS_MOST_US	UINT64_C(10000000)
#define AGAIN_US	UINT64_C(1000000)  /* between status queries */
#define LEARN_US	UINT64_C(15000000) /* for metadata after off */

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
	[PHASE_OWN] = "status" };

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
		.group = true,
		.held = held,
		.urgent = j->r.action == FENCE_OFF,
		.user = j->r.device->user };
	struct run *run = NULL;
	struct wbuf w;

	wbuf_init(&w, DEVICE_INPUT_MAX);
	if (device_input(&ask, &w, secrets, j->text, sizeof(j->text))) {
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
	} else
		j->run = agent_run(j, phase, left, false, &j->secrets);
	j->runs = j->run != NULL;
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
		    j->r.device->trusted && agent_kind_known(j->agent) &&
			    j->agent->md == NULL ?
			FENCE_WORD :
			FENCE_UNPROVEN);
		return;
	}
	loop_timer_free(j->timer);
	j->timer = loop_timer_new(j->loop, ask_status, j);
	loop_timer_set(j->timer, AGAIN_US);
}

static void
note_already_off(void *arg, const char *line)
{
	struct job *j = arg;

	j->already |= strcasestr(line, "already off") != NULL;
}

static void judge_off(struct job *);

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
	agent_output_lines(&j->secrets, r->out, r->outlen, r->cut,
	    note_already_off, j);
	if (!j->already)
		plug_state_set(&j->r, true);
	await_metadata(j);
}

/* Decides what a successful "off" proves. */
static void
judge_off(struct job *j)
{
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
own_status_done(struct job *j, const struct run_result *r)
{
	if (r != NULL && has_exit_code(r, 0)) {
		job_finish_fence(j, FENCE_FABRIC);
		return;
	}
	snprintf(j->text, sizeof(j->text),
	    "it was off before, and this node has no key either: the disks may "
	    "have lost all keys, and let every node write: switch it off, and "
	    "type \"fence confirm %s\"",
	    j->r.victim->name);
	job_finish_fence(j, FENCE_UNPROVEN);
}

/*
 * Reservation agents report "off" for a node without a key, and do nothing.
 * But if no node has registered a key, all can write.  The same holds after the
 * disks lost all keys, as some do at a restart; then our key is gone too.
 */
static void
judge_fabric_fence(struct job *j)
{
	if (!j->already || j->listed ||
	    (plug_state_was_on(&j->r) && !j->agent->reserves)) {
		job_finish_fence(j, FENCE_FABRIC);
		return;
	}
	if (plug_state_was_on(&j->r)) {
		if (plug_state_own_node(j->r.device) == NULL)
			own_status_done(j, NULL);
		else
			job_next(j, PHASE_OWN);
		return;
	}
	snprintf(j->text, sizeof(j->text),
	    "it was off before, and was not seen on, so it is not known "
	    "whether %s can cut it off: switch it off, and type \"fence "
	    "confirm %s\"",
	    conf_agent_name(j->r.device), j->r.victim->name);
	job_finish_fence(j, FENCE_UNPROVEN);
}

static void
accept_off_status(struct job *j)
{
	/* The agent's file was replaced, and its new metadata is pending. */
	if (!agent_kind_known(j->agent) && j->r.action == FENCE_OFF) {
		await_metadata(j);
		return;
	}
	if (!agent_kind_known(j->agent)) {
		job_no_metadata(j);
		job_fail(j);
	} else if (j->r.action == FENCE_TEST) {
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

/*
 * Some agents report "off" for a plug that does not exist.  So the device must
 * list a plug that we have not seen on.
 */
static void
verify_off_status(struct job *j, const struct run_result *r)
{
	j->on = false;
	agent_output_cause(&j->secrets, r->out, r->outlen, r->cut, j->text,
	    sizeof(j->text));
	if (job_has(j, ACTION_LIST) &&
	    (j->already || j->r.action == FENCE_TEST))
		job_next(j, PHASE_LIST);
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
	j->on = has_exit_code(r, 0);
	if (j->on)
		plug_state_set(&j->r, true);
	if (j->on && j->r.action == FENCE_OFF)
		snprintf(j->text, sizeof(j->text),
		    "the agent reported off, but the device reports that the "
		    "node is on");
	else
		describe_failure(j, r);
	if (j->r.action == FENCE_OFF)
		ask_again(j, r->timeout ? ASKS_HANGING : ASKS);
	else if (j->on)
		job_finish_test(j, PLUG_ON);
	else
		job_fail(j);
}

/*
 * Some agents have no real list, or other names: only plain names are checked.
 */
static void
list_done(struct job *j, const struct run_result *r)
{
	const char *plug = conf_device_plug(j->r.device, j->r.victim);
	unsigned lines = 0;

	if (has_exit_code(r, 0) && !r->cut && strpbrk(plug, ",:/") == NULL)
		lines = agent_output_list(&j->secrets, r->out, r->outlen, plug,
		    &j->listed);
	if (lines == 0 || j->listed) {
		accept_off_status(j);
		return;
	}
	snprintf(j->text, sizeof(j->text),
	    "the device has no plug \"%s\"; %s with \"-o list\" shows those "
	    "that it has",
	    plug, conf_agent_name(j->r.device));
	job_fail(j);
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

static void
run_done(void *arg, const struct run_result *r)
{
	static void (*const next_steps[])(struct job *,
	    const struct run_result *) = { [PHASE_OFF] = switch_off_done,
		[PHASE_ON] = switch_on_done,
		[PHASE_MONITOR] = monitor_done,
		[PHASE_STATUS] = status_done,
		[PHASE_LIST] = list_done,
		[PHASE_OWN] = own_status_done };
	struct job *j = arg;

	j->runs = false;
	if (j->phase == PHASE_ENDS) {
		job_free(j);
		jobs_serve();
		return;
	}
	log_output(j, r);
	/* The next step may free the run, and r with it. */
	next_steps[j->phase](j, r);
}
