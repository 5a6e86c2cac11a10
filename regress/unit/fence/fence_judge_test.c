/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Enumerates the judge: each kind of device, each wiring, each history, and
 * each behaviour of each step of the agent.  It proves that a fenced machine is
 * off or cut off, that a working device fences without an operator, and that a
 * machine which is on needs only "off" and "status".
 *
 * The code of fence/ is real.  This file replaces the agents' processes, the
 * timers and the stored facts; fence_plugs_test has the real ones.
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
	WIRINGS
};

enum history {
	UNTESTED,
	TESTED,
	COLD_START, /* tested, and then all nodes were restarted */
	BAD_TEST,   /* the same; test and fence have one fault each */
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
	GARBAGE, /* does nothing, and exits with 0 */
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
	bool answered;
	struct job_answer answer;
	char trace[512];
} w;

static bool
has_trait(unsigned traits)
{
	return (w.kind->traits & traits) != 0;
}

/* The choices of a scenario are the digits of a counter. */

static int choices[32];
static unsigned nchoices, chosen;

static enum behaviour
choose_behaviour(enum step step)
{
	if (w.behaviours[step] != -1)
		return (enum behaviour)w.behaviours[step];
	w.behaviours[step] = WORKS;
	if (w.faults > 0) {
		if (chosen == nchoices)
			choices[nchoices++] = WORKS;
		w.behaviours[step] = choices[chosen++];
		w.faults -= w.behaviours[step] != WORKS;
	}
	return (enum behaviour)w.behaviours[step];
}

static bool
advance_choices(void)
{
	while (nchoices > 0 && ++choices[nchoices - 1] == BEHAVIOURS)
		nchoices--;
	chosen = 0;
	return nchoices > 0;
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
print_metadata(char *out)
{
	if (has_trait(NO_METADATA))
		return 1;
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
		return 1;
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
		"status", "status", "list", "own status", "on" };
	static const char *const words[] = { "works", "works noisily",
		"fails late", "fails", "hangs", "dies", "prints garbage" };
	static const char garbage[] = "\x01\xff<html> 7 %s \x1b[0m\n";
	enum behaviour b = choose_behaviour(step);
	size_t len = strlen(w.trace);

	snprintf(w.trace + len, sizeof(w.trace) - len, " %s %s;", steps[step],
	    words[b]);
	if (b == GARBAGE || (b == WORKS_NOISILY && !has_trait(TERSE)))
		strlcpy(out, garbage, 1024);
	if (b <= FAILS_LATE)
		r->code = do_step(step, out);
	if (b == FAILS || b == FAILS_LATE)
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
	bool held, ended;
	char out[1024];
	void (*done)(void *, const struct run_result *);
	void (*listener)(void *, const char *, size_t);
	void *arg, *listener_arg;
};

static TAILQ_HEAD(, run) runs = TAILQ_HEAD_INITIALIZER(runs);

static bool
has_input(const struct run_what *what, const char *line)
{
	return memmem(what->input, what->len, line, strlen(line)) != NULL;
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
	return strlcpy(path, agent, size) < size;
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

/* The replacement of loop.c: time passes only when no agent runs. */

struct loop_timer {
	LIST_ENTRY(loop_timer) entry;
	uint64_t due; /* 0: not set */
	void (*fn)(void *);
	void *arg;
};

static LIST_HEAD(, loop_timer) timers = LIST_HEAD_INITIALIZER(timers);
static uint64_t now = 1;

uint64_t
clock_boot_us(void)
{
	return now;
}

struct loop_timer *
loop_timer_new(struct loop *loop, void (*fn)(void *), void *arg)
{
	struct loop_timer *t = calloc(1, sizeof(*t));

	ATF_REQUIRE(t != NULL);
	t->fn = fn;
	t->arg = arg;
	LIST_INSERT_HEAD(&timers, t, entry);
	return t;
}

void
loop_timer_set(struct loop_timer *t, uint64_t after_us)
{
	t->due = now + after_us;
}

void
loop_timer_free(struct loop_timer *t)
{
	if (t != NULL)
		LIST_REMOVE(t, entry);
	free(t);
}

static void
fire_next_timer(void)
{
	struct loop_timer *t, *first = NULL;

	LIST_FOREACH(t, &timers, entry)
		if (t->due != 0 && (first == NULL || t->due < first->due))
			first = t;
	ATF_REQUIRE_MSG(first != NULL, "no answer:%s", w.trace);
	now = first->due;
	first->due = 0;
	first->fn(first->arg);
}

struct loop *
loop_new(void)
{
	return NULL;
}

void
loop_run(struct loop *loop, void (*after)(void *), void *arg)
{
}

void
loop_stop(struct loop *loop)
{
}

void
loop_free(struct loop *loop)
{
}

/* The replacement of facts.c; it survives a cold start. */

static struct wbuf facts[4];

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
}

static void
run_job(enum fence_action action, uint64_t inc, unsigned faults)
{
	struct job_request r = { .action = action,
		.victim = &conf->nodes[action != FENCE_UNFENCE],
		.device = conf->devices,
		.cluster = conf->cluster,
		.inc = inc,
		.outvoted = w.history >= COLD_START };

	memset(w.behaviours, -1, sizeof(w.behaviours));
	w.faults = faults;
	w.nruns = 0;
	w.answered = false;
	strlcat(w.trace, " |", sizeof(w.trace));
	jobs_engine();
	jobs_new(&r);
	while (!w.answered)
		if (!end_one_run())
			fire_next_timer();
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
	if (w.history != UNTESTED)
		run_job(FENCE_TEST, 1, w.history == BAD_TEST ? 1 : 0);
	if (w.history >= COLD_START)
		start_node();
	w.on = w.wiring == RIGHT || w.wiring == STAYS_ON;
	w.runs = w.wiring != RIGHT_OFF;
	w.own_on = w.wiring != MISSING || !has_trait(KEYS);
	run_job(FENCE_OFF, w.history >= COLD_START ? 0 : 1,
	    w.history == BAD_TEST ? 1 : STEPS);
}

/* The claims. */

/*
 * A program that has never printed metadata looks like a script that has none.
 * Only a list after "already off" can tell more.
 */
static bool
looks_like_script(void)
{
	return !has_trait(LIBRARY) && !w.had_metadata &&
	    !(w.said_already && has_worked(LIST));
}

static bool
may_be_wrong(void)
{
	return has_trait(TRUSTED) ||
	    (w.wiring == MISSING && !has_trait(KEYS) &&
		(!has_trait(LISTS) || looks_like_script()));
}

static bool
must_be_fenced(void)
{
	bool seen = w.history == TESTED || w.history == COLD_START;

	if (w.wiring > RIGHT_OFF ||
	    (has_trait(NO_STATUS | ECHOES) && !has_trait(TRUSTED)))
		return false;
	/* A known plug needs no list. */
	for (unsigned step = 0; step < STEPS; step++)
		if (!has_worked((enum step)step) && (step != LIST || !seen))
			return false;
	/* Storage without a list may never have restricted any node. */
	return w.wiring == RIGHT || seen || !has_trait(STORAGE) ||
	    has_trait(LISTS);
}

static void
require_claim(bool holds, const char *otherwise)
{
	static const char *const wirings[] = { "right plug", "plug that is off",
		"missing plug", "plug that stays on" };
	static const char *const histories[] = { "untested", "tested",
		"cold start", "bad test" };

	ATF_REQUIRE_MSG(holds, "%s: %s, %s, %s:%s", otherwise, w.kind->agent,
	    wirings[w.wiring], histories[w.history], w.trace);
}

static void
check_claims(void)
{
	bool fenced = w.answer.ok && w.answer.verdict != FENCE_UNPROVEN;

	require_claim(!fenced || !w.runs || may_be_wrong(),
	    "a running machine is fenced");
	require_claim(!fenced ||
		(w.answer.verdict == FENCE_FABRIC) == has_trait(STORAGE),
	    "storage and power are confused");
	if (!must_be_fenced())
		return;
	require_claim(fenced, "the fence needs an operator");
	/* With a terse agent, an unknown plug looks like a missing one. */
	require_claim(w.nruns <= 2 || w.wiring != RIGHT ||
		(has_trait(TERSE) &&
		    (w.history == UNTESTED || w.history == BAD_TEST)),
	    "the fence runs the agent too often");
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
	    "    d: {agent: %s/%s, trusted: %s, targets: {alpha: {port: \"1\"},"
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
			do {
				run_scenario();
				check_claims();
				scenarios++;
			} while (advance_choices());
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
