/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Enumerates the judge: each kind of device, each wiring, each history, and
 * each behaviour of each step of the agent.  It proves that a fenced machine is
 * off or cut off, that a working device fences without an operator, and that a
 * machine which is on needs only "off" and "status".
 *
 * The code of fence/ is real.  This file replaces the agents' processes, the
 * timers and the stored facts; fence_plugs_test has the real ones.  The other
 * drivers are enumerated by diskfence_judge_test and watchdog_judge_test.
 */

#include <atf-c.h>
#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "fence/agents.h"
#include "fence/facts.h"
#include "fence/job.h"
#include "fence/plug_state.h"
#include "process/run.h"
#include "regress/rig/core/choices.h"
#include "regress/rig/core/fake_loop.h"

#define SECOND	 UINT64_C(1000000)
#define RESERVED "Reservation follows:\n    Key=0x1\n"

enum trait {
	LIBRARY = 1 << 0,   /* built on fencing.py */
	TERSE = 1 << 1,	    /* answers only with its exit status */
	PLUGS = 1 << 2,	    /* has a parameter for the plug */
	LISTS = 1 << 3,	    /* has a real list */
	FAKE_LIST = 1 << 4, /* its list is "N/A" */
	STORAGE = 1 << 5,   /* cuts off the disks */
	KEYS = 1 << 6,	    /* ... by removing a reservation key */
	NO_METADATA = 1 << 7,
	NO_STATUS = 1 << 8,
	ECHOES = 1 << 9, /* its status repeats the last request */
	TRUSTED = 1 << 10,
	PERMITS = 1 << 11 /* switches nothing */
};

static const struct kind {
	const char *agent;
	unsigned traits;
} kinds[] = { { "fence_bmc", LIBRARY },
	{ "fence_strip", LIBRARY | PLUGS | LISTS },
	{ "fence_shell_strip", PLUGS | LISTS },
	{ "fence_terse_strip", TERSE | PLUGS | LISTS },
	{ "fence_unlisted", LIBRARY | PLUGS | FAKE_LIST },
	{ "fence_script", PLUGS | NO_METADATA },
	{ "fence_terse_script", TERSE | PLUGS | NO_METADATA },
	{ "fence_script_strip", PLUGS | LISTS | NO_METADATA },
	{ "script", TERSE | PLUGS | NO_METADATA },
	{ "fence_kdump", TERSE | NO_STATUS },
	{ "fence_trusted", TERSE | NO_STATUS | TRUSTED },
	{ "fence_sbd", PLUGS | ECHOES },
	{ "fence_heuristics_ping", LIBRARY | NO_STATUS | PERMITS },
	{ "fence_switch", LIBRARY | PLUGS | LISTS | STORAGE },
	{ "fence_terse_switch", TERSE | PLUGS | LISTS | STORAGE },
	{ "fence_port", PLUGS | STORAGE },
	{ "fence_scsi", LIBRARY | PLUGS | STORAGE | KEYS } };

enum wiring {
	RIGHT,
	RIGHT_OFF, /* the plug goes off before the fence */
	MISSING,   /* with KEYS: the disks lose all keys before the fence */
	STAYS_ON,
	UNRESERVED, /* only KEYS: we have a key, but one disk is not reserved */
	WIRINGS
};

enum history {
	UNTESTED,
	TESTED,
	COLD_START,  /* tested, and then all nodes were restarted */
	BAD_TEST,    /* the same; test and fence have one fault each */
	FIRST_START, /* the victim has never run */
	FORKED,	     /* untested, and the victim may have quorum too */
	NEW_PORT, /* a cold start, before which the victim's port was edited */
	HISTORIES
};

enum step {
	METADATA,
	MONITOR,
	OFF,
	STATUS,
	STATUS_AGAIN,
	LIST,
	OWN_STATUS,
	RESERVATION, /* of the second disk; the first one always has one */
	ON,
	STEPS
};

enum behaviour {
	WORKS,
	WORKS_NOISILY,
	FAILS_LATE, /* works, and then exits with an error */
	FAILS,
	HANGS, /* exits with 0 or 2 when it is stopped */
	DIES,
	GARBAGE,      /* does nothing, and exits with 0 */
	FAILS_LOUDLY, /* only the list: prints an error message */
	BEHAVIOURS
};

static struct world {
	const struct kind *kind;
	enum wiring wiring;
	enum history history;
	bool exists, on, own_on; /* the victim's plug, and ours */
	bool runs;		 /* the victim can write */
	bool had_metadata, said_already;
	int behaviours[STEPS]; /* of the current job; -1: not chosen */
	unsigned faults;       /* how many more may be chosen */
	unsigned nruns;	       /* of the current job, without metadata */
	uint64_t status_us;    /* the time limit of its last status */
	bool answered, names_remedy;
	struct job_answer answer;
	char trace[512];
} w;

static bool
has_trait(unsigned traits)
{
	return (w.kind->traits & traits) != 0;
}

static enum behaviour
choose_behaviour(enum step step)
{
	/* A terse agent makes no noise. */
	unsigned skip = has_trait(TERSE) ? 1 : 0, b = WORKS;

	if (w.behaviours[step] != -1)
		return (enum behaviour)w.behaviours[step];
	if (w.faults > 0)
		b = choices_take(
		    (step == LIST ? BEHAVIOURS : FAILS_LOUDLY) - skip);
	if (b != WORKS) {
		b += skip;
		w.faults--;
	}
	w.behaviours[step] = (int)b;
	return (enum behaviour)b;
}

static bool
has_worked(enum step step)
{
	return w.behaviours[step] <= WORKS_NOISILY;
}

/* The model of agent, device and machine. */

static void
add_text(char *out, const char *text)
{
	if (!has_trait(TERSE))
		strlcat(out, text, 1024);
}

static int
refuse_action(char *out)
{
	add_text(out, "Unknown action, use off or status\n");
	return 1;
}

static int
print_metadata(char *out)
{
	if (has_trait(NO_METADATA))
		return refuse_action(out);
	snprintf(out + strlen(out), 900,
	    "<resource-agent name='%s'><parameters><parameter name='%s'/>"
	    "</parameters><actions><action name='off'/><action name='monitor'/>"
	    "<action name='on' automatic='%d'/><action name='%s'/>"
	    "<action name='%s'/></actions></resource-agent>\n",
	    w.kind->agent, has_trait(PLUGS) ? "plug" : "ip", has_trait(STORAGE),
	    has_trait(NO_STATUS) ? "other" : "status",
	    has_trait(LISTS | FAKE_LIST) ? "list" : "other");
	return 0;
}

static int
switch_off(char *out)
{
	if (has_trait(PERMITS))
		return 0;
	if (!w.on) {
		add_text(out, "Success: Already OFF\n");
		w.said_already = !has_trait(TERSE);
		return 0;
	}
	add_text(out, "Success: Powered OFF\n");
	w.runs = w.wiring == STAYS_ON;
	w.on = w.runs && !has_trait(ECHOES);
	return 0;
}

static int
print_list(char *out)
{
	if (!has_trait(LISTS | FAKE_LIST))
		return refuse_action(out);
	strlcat(out,
	    !has_trait(LISTS) ? "N/A\n" :
		w.exists      ? "1,one\n7,seven\n71,more\n" :
				"1,one\n71,more\n",
	    1024);
	return 0;
}

/* Does the step's work, and returns the exit status. */
static int
do_step(enum step step, char *out)
{
	bool on = step == OWN_STATUS ? w.own_on : w.on;

	switch (step) {
	case METADATA:
		return print_metadata(out);
	case OFF:
		return switch_off(out);
	case LIST:
		return print_list(out);
	case RESERVATION:
		add_text(out,
		    w.wiring == UNRESERVED ? "there is NO reservation held\n" :
					     RESERVED);
		return 0;
	case ON:
	case MONITOR:
		return 0;
	default:
		if (has_trait(NO_STATUS))
			return 1;
		add_text(out, on ? "Status: ON\n" : "Status: OFF\n");
		return on ? 0 : 2;
	}
}

static void
act_as_agent(enum step step, char *out, struct run_result *r)
{
	static const char *const steps[] = { "metadata", "monitor", "off",
		"status", "status", "list", "own status", "reservation", "on" };
	static const char *const words[] = { "works", "works noisily",
		"fails late", "fails", "hangs", "dies", "prints garbage",
		"fails loudly" };
	static const char garbage[] = "\x01\xff<html> 7 %s \x1b[0m\n";
	enum behaviour b = choose_behaviour(step);
	size_t len = strlen(w.trace);

	snprintf(w.trace + len, sizeof(w.trace) - len, " %s %s;", steps[step],
	    words[b]);
	if (b == GARBAGE || b == WORKS_NOISILY)
		strlcpy(out, garbage, 1024);
	if (b <= FAILS_LATE)
		r->code = do_step(step, out);
	if (b == FAILS_LOUDLY)
		strlcpy(r->last, "Timeout: No Response", sizeof(r->last));
	if (b == FAILS || b == FAILS_LATE || b == FAILS_LOUDLY)
		r->code = 1;
	if (b == DIES ||
	    (b == HANGS && (step == STATUS || step == STATUS_AGAIN)))
		r->code = 2;
	r->timeout = b == HANGS;
	r->signaled = b == DIES;
	w.had_metadata |= step == METADATA && has_worked(step) && r->code == 0;
	w.nruns += step != METADATA;
}

/* The replacement of run.c. */

struct run {
	TAILQ_ENTRY(run) entry;
	enum step step;
	bool held, ended, first_disk;
	char out[1024];
	void (*done)(void *, const struct run_result *);
	void (*listener)(void *, const char *, size_t);
	void *arg, *listener_arg;
};

static TAILQ_HEAD(, run) runs = TAILQ_HEAD_INITIALIZER(runs);

static bool
has_input(const struct run_what *what, const char *line)
{
	return what->input != NULL &&
	    memmem(what->input, what->len, line, strlen(line)) != NULL;
}

struct run *
run_start(struct loop *loop, const struct run_what *what,
    void (*done)(void *, const struct run_result *), void *arg)
{
	static const char *const actions[STEPS] = { "action=metadata\n",
		"action=monitor\n", "action=off\n", "action=status\n",
		[LIST] = "action=list\n", [ON] = "action=on\n" };
	struct run *r = calloc(1, sizeof(*r));

	ATF_REQUIRE(r != NULL);
	for (unsigned i = 0; i < STEPS; i++)
		if (actions[i] != NULL && has_input(what, actions[i]))
			r->step = (enum step)i;
	if (r->step == STATUS && has_input(what, "nodename=alpha\n"))
		r->step = OWN_STATUS;
	if (r->step == STATUS)
		w.status_us = what->timeout_us;
	for (const char *const *a = what->argv + 1; *a != NULL; a++) {
		r->step = RESERVATION;
		r->first_disk = strcmp(*a, "/dev/b") != 0;
	}
	r->held = what->held;
	r->done = done;
	r->arg = arg;
	TAILQ_INSERT_TAIL(&runs, r, entry);
	return r;
}

static bool
end_one_run(void)
{
	struct run_result result = { 0 };
	struct run *r;

	TAILQ_FOREACH(r, &runs, entry)
		if (!r->held && !r->ended)
			break;
	if (r == NULL)
		return false;
	if (r->step == STATUS && w.behaviours[STATUS] != -1)
		r->step = STATUS_AGAIN;
	if (r->first_disk)
		add_text(r->out, RESERVED);
	else
		act_as_agent(r->step, r->out, &result);
	result.out = r->out;
	result.outlen = strlen(r->out);
	result.quiet = result.outlen == 0;
	for (size_t i = 0; r->listener != NULL && i < result.outlen; i++)
		r->listener(r->listener_arg, r->out + i, 1);
	r->ended = true;
	r->done(r->arg, &result);
	return true;
}

void
run_listen(struct run *r, void (*fn)(void *, const char *, size_t), void *arg)
{
	r->listener = fn;
	r->listener_arg = arg;
}

void
run_go(struct run *r, uint64_t timeout_us)
{
	if (r->step == STATUS)
		w.status_us = timeout_us;
	r->held = false;
}

void
run_free(struct run *r)
{
	if (r != NULL)
		TAILQ_REMOVE(&runs, r, entry);
	free(r);
}

bool
run_find(const char *agent, char *path, size_t size, char *why, size_t whysize)
{
	/* A relative path makes the many opens and stats cheaper. */
	return strlcpy(path, w.kind->agent, size) < size;
}

bool
run_give(struct run *r, const void *input, size_t len,
    void (*done)(void *, const struct run_result *), void *arg)
{
	return false;
}

bool
run_is(const struct run *r, pid_t pid)
{
	return false;
}

void
run_stop(struct run *r)
{
}

void
run_end_strays(bool (*ours)(pid_t))
{
}

/* The replacement of facts.c; it survives a cold start. */

static struct wbuf facts[8];

/* Returns the fact's slot, or an empty one. */
static struct wbuf *
find_fact(const struct wbuf *b)
{
	struct wbuf *empty = NULL;

	ATF_REQUIRE(!b->err);
	for (struct wbuf *f = facts; f < facts + NITEMS(facts); f++) {
		if (f->len == b->len && memcmp(f->data, b->data, b->len) == 0)
			return f;
		if (f->len == 0)
			empty = f;
	}
	ATF_REQUIRE(empty != NULL);
	return empty;
}

bool
facts_has(struct wbuf *b)
{
	bool found = find_fact(b)->len != 0;

	wbuf_free(b);
	return found;
}

void
facts_set(struct wbuf *b, bool holds)
{
	struct wbuf *f = find_fact(b);

	wbuf_free(f);
	if (holds)
		*f = *b;
	else
		wbuf_free(b);
}

pid_t
facts_get_writer(void)
{
	return 0;
}

/* The scenarios.  This node is alpha, and the victim is beta. */

static struct conf *conf;

static void
take_answer(const struct job_answer *a)
{
	w.answered = true;
	w.answer = *a;
	w.names_remedy = strstr(a->text, "see: why fence") != NULL;
}

static void
run_job(enum fence_action action, uint64_t inc, unsigned faults)
{
	struct job_request r = { .action = action,
		.victim = &conf->nodes[action != FENCE_UNFENCE],
		.device = conf->devices,
		.cluster = conf->cluster,
		.timeout_us = 60 * SECOND,
		.inc = inc,
		.outvoted = w.history != FORKED && w.history != TESTED };

	memset(w.behaviours, -1, sizeof(w.behaviours));
	w.faults = faults;
	w.nruns = 0;
	w.answered = false;
	strlcat(w.trace, " |", sizeof(w.trace));
	jobs_engine();
	jobs_new(&r);
	while (!w.answered)
		ATF_REQUIRE_MSG(end_one_run() || fake_loop_fire(UINT64_MAX),
		    "no answer:%s", w.trace);
}

static void
restart_process(void)
{
	static const struct conf empty;

	jobs_drop();
	plug_state_revised(&empty);
}

/* Unfences this node; the fence asks for the metadata again. */
static void
start_node(void)
{
	restart_process();
	if (has_trait(STORAGE)) {
		run_job(FENCE_UNFENCE, 1, 0);
		jobs_drop();
	}
}

/* Tests the victim's plug while the configuration has another port. */
static void
test_old_port(void)
{
	char *port = conf->devices->targets[1].port;

	strlcpy(port, "9", 2);
	w.on = true;
	run_job(FENCE_TEST, 1, 0);
	strlcpy(port, "7", 2);
	start_node();
}

/* Other histories already combine all faults of the steps that these share. */
static unsigned
get_fault_limit(void)
{
	if (w.history == BAD_TEST)
		return 1;
	return w.history >= FORKED || w.wiring == UNRESERVED ? 2 : STEPS;
}

static void
run_scenario(void)
{
	for (size_t i = 0; i < NITEMS(facts); i++)
		wbuf_free(&facts[i]);
	w = (struct world){ .kind = w.kind,
		.wiring = w.wiring,
		.history = w.history,
		.own_on = true,
		.runs = true };
	w.exists = w.on = w.wiring != MISSING || has_trait(KEYS);
	start_node();
	if (w.history == NEW_PORT)
		test_old_port();
	else if (w.history != UNTESTED && w.history < FIRST_START)
		run_job(FENCE_TEST, 1, w.history == BAD_TEST ? 1 : 0);
	if (w.history == COLD_START || w.history == BAD_TEST)
		start_node();
	w.on = w.wiring == RIGHT || w.wiring == STAYS_ON;
	w.runs = w.wiring != RIGHT_OFF;
	/* With a new port, the victim still has its old key. */
	w.own_on =
	    w.wiring != MISSING || !has_trait(KEYS) || w.history == NEW_PORT;
	run_job(FENCE_OFF,
	    w.history >= COLD_START && w.history != FORKED ? 0 : 1,
	    get_fault_limit());
}

/* The claims. */

/* Whether the step ran, and exited by itself without an answer. */
static bool
looks_refused(enum step step)
{
	return w.behaviours[step] == FAILS || w.behaviours[step] == GARBAGE ||
	    w.behaviours[step] == FAILS_LOUDLY;
}

/*
 * A script has no metadata and no list, and the dead node behind it must be
 * fenced.  An agent whose metadata and list both fail with the script's exit
 * status and text gives the same answers for a missing plug, so no judge can
 * tell the two apart.  Only "already off" followed by an error message differs
 * from the scripts that must keep working.
 */
static bool
answers_like_script(void)
{
	bool no_metadata = has_trait(NO_METADATA) ?
	    w.behaviours[METADATA] != HANGS && w.behaviours[METADATA] != DIES :
	    looks_refused(METADATA) || w.behaviours[METADATA] == FAILS_LATE;

	return !has_trait(LIBRARY) && !w.had_metadata && no_metadata &&
	    (w.said_already ? w.behaviours[LIST] == FAILS :
			      looks_refused(LIST));
}

static bool
may_be_wrong(void)
{
	return has_trait(TRUSTED) ||
	    (w.wiring == MISSING && !has_trait(KEYS) &&
		(w.history != NEW_PORT || !w.said_already) &&
		(!has_trait(LISTS) || answers_like_script()));
}

/*
 * Whether a dead node gives the same answers as a node that can write.  The
 * fence must then ask for an operator.
 *
 * FORKED: a member lost its power before it had unfenced itself.  Or it lost
 * only its links at that moment, goes on alone, unfences itself and writes.
 *
 * NEW_PORT: the node is dead, and its new key is not registered.  Or it has
 * hung since before the edit, and can write with its old key.
 */
static bool
looks_like_writer(void)
{
	return w.wiring == RIGHT_OFF &&
	    ((w.history == FORKED && !has_trait(TERSE)) ||
		(w.history == NEW_PORT && !has_trait(LISTS)));
}

/* Whether the device works, and the plug is the right one. */
static bool
can_be_fenced(void)
{
	bool seen = w.history == TESTED || w.history == COLD_START;

	if (w.wiring > RIGHT_OFF ||
	    (has_trait(NO_STATUS | ECHOES) && !has_trait(TRUSTED)))
		return false;
	/* A known plug needs no list. */
	for (unsigned step = 0; step < STEPS; step++)
		if (!has_worked((enum step)step) && (step != LIST || !seen))
			return false;
	return true;
}

static void
require_claim(bool holds, const char *otherwise)
{
	static const char *const wirings[] = { "right plug", "plug that is off",
		"missing plug", "plug that stays on", "no reservation" };
	static const char *const histories[] = { "untested", "tested",
		"cold start", "bad test", "first start", "forked", "new port" };

	ATF_REQUIRE_MSG(holds, "%s: %s, %s, %s:%s", otherwise, w.kind->agent,
	    wirings[w.wiring], histories[w.history], w.trace);
}

static void
check_claims(void)
{
	bool fenced = w.answer.ok && w.answer.verdict != FENCE_UNPROVEN;

	require_claim(!fenced || !w.runs || may_be_wrong(),
	    "a running machine is fenced");
	/* Garbage from "off" hides that the plug was already off. */
	require_claim(!fenced || !looks_like_writer() || !w.said_already,
	    "a machine that may write is fenced");
	require_claim(!fenced ||
		(w.answer.verdict == FENCE_FABRIC) == has_trait(STORAGE),
	    "storage and power are confused");
	if (!can_be_fenced())
		return;
	require_claim(fenced || (looks_like_writer() && w.names_remedy),
	    "the fence needs an operator");
	require_claim(has_trait(NO_STATUS) || w.status_us >= 30 * SECOND,
	    "the status does not get the device's long timeout");
	/* With a terse agent, an unknown plug looks like a missing one. */
	require_claim(w.nruns <= 2 || w.wiring != RIGHT ||
		(has_trait(TERSE) && w.history != TESTED &&
		    w.history != COLD_START),
	    "the fence runs the agent too often");
}

/* Formatting and writing the log would take much of this test's time. */
void __wrap_log_info(const char *, ...);

void
__wrap_log_info(const char *format, ...)
{
}

static void
set_up_device(void)
{
	static struct conf_errors errors;
	char cwd[200], text[1024];
	FILE *f = fopen(w.kind->agent, "w");

	ATF_REQUIRE(f != NULL && getcwd(cwd, sizeof(cwd)) != NULL);
	fputs(has_trait(LIBRARY) ?
		"#!/usr/bin/python3\nfrom fencing import *\n" :
		"#!/bin/sh\n",
	    f);
	ATF_REQUIRE_EQ(0, fclose(f));
	snprintf(text, sizeof(text),
	    "cluster: test\nnodes:\n"
	    "  alpha: {id: 1, links: [10.0.0.1]}\n"
	    "  beta: {id: 2, links: [10.0.0.2]}\n"
	    "  gamma: {id: 3, links: [10.0.0.3]}\n"
	    "fencing:\n  devices:\n"
	    "    d: {agent: %s/%s, trusted: %s, options: {devices: \"/dev/a,"
	    " /dev/b\"}, targets: {alpha: {port: \"1\"},"
	    " beta: {port: \"7\"}, gamma: {port: \"71\"}}}\n"
	    "  levels: {alpha: [[d]], beta: [[d]], gamma: [[d]]}\n",
	    cwd, w.kind->agent, has_trait(TRUSTED) ? "true" : "false");
	conf = conf_parse(text, strlen(text), &errors);
	ATF_REQUIRE_MSG(conf != NULL, "%s", errors.e[0].text);
}

ATF_TC_WITHOUT_HEAD(all);
ATF_TC_BODY(all, tc)
{
	unsigned scenarios = 0;

	ATF_REQUIRE(freopen("/dev/null", "w", stderr) != NULL);
	log_init("fence", true, false);
	jobs_init(NULL, take_answer);
	for (w.kind = kinds; w.kind < kinds + NITEMS(kinds); w.kind++) {
		set_up_device();
		for (unsigned i = 0; i < WIRINGS * HISTORIES; i++) {
			w.wiring = (enum wiring)(i / HISTORIES);
			w.history = (enum history)(i % HISTORIES);
			/* Only storage tells these cases from others. */
			if ((w.history >= FIRST_START && !has_trait(STORAGE)) ||
			    (w.wiring == UNRESERVED && !has_trait(KEYS)))
				continue;
			do {
				run_scenario();
				check_claims();
				scenarios++;
			} while (choices_advance());
		}
		restart_process();
		conf_free(conf);
	}
	printf("%u scenarios\n", scenarios);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, all);
	return atf_no_error();
}
