/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The show queries about fencing: victims, devices, tests, plan and history.
 */

#include <stdio.h>

#include "advice.h"
#include "config/conf_reservation.h"
#include "core/common/names.h"
#include "core/fencing/plan.h"
#include "core/node/node_internal.h"
#include "show_row.h"

void
show_fence(struct show *s)
{
	const struct node *nd = s->nd;
	struct fencing_info f;
	const char *evidence;
	char number[8], now[LONG], next[LONG], asked[64];
	unsigned i;
	bool done;

	for (i = 0; fencing_info(nd->fencing, i, &f); i++) {
		strlcpy(asked, f.requested ? "an operator" : "it was lost",
		    sizeof(asked));
		if (f.asked_by != 0)
			snprintf(asked, sizeof(asked), "an operator on %s",
			    show_name(nd, f.asked_by));
		done = f.state == FS_DONE;
		evidence =
		    f.harmless ? "used nothing" : evidence_name(f.evidence);
		now[0] = '\0';
		if (!done) {
			plan_now(nd->fencing, i, nd->now, now, sizeof(now));
			advice_decide_step(nd,
			    (struct next_step){ .kind = STEP_FENCE,
				.node = f.node },
			    next, sizeof(next));
		}
		ROW(s,
		    {
			{ "node", STR(show_victim(nd, f.node, number)) },
			{ "incarnation", ID(f.inc) },
			{ "state", STR(f.state_name) },
			{ "evidence", STR(done || f.cut ? evidence : NULL) },
			{ "attempt", NUM(f.attempt) },
			{ "level", NUM(f.level) },
			{ "executor", STR(show_node_or(nd, f.executor, NULL)) },
			{ "lost_us", NUM(ago(s, f.since)) },
			{ "done_us", NUM(ago(s, done || f.cut ? f.done : 0)) },
			{ "text", STR(f.text) },
			{ "now", STR(done ? NULL : now) },
			{ "asked", STR(asked) },
			{ "next", STR(done ? NULL : next) },
		    });
	}
}

/* Devices. */

static void
test_row(struct show *s, const struct device_test *t)
{
	const struct node *nd = s->nd;

	ROW(s,
	    {
		{ "node", STR(show_name(nd, t->by)) },
		{ "device", STR(nd->conf->devices[t->device].name) },
		{ "target", STR(show_name(nd, t->target)) },
		{ "ok", FIELD_BOOL, .num = t->known ? t->ok : NONE },
		{ "plug", STR(t->known ? plug_name(t->plug) : NULL) },
		{ "tested_us", NUM(ago(s, t->known ? t->when : 0)) },
		{ "text", STR(t->text) },
	    });
}

enum tests {
	TESTS_ALL,
	TESTS_OK,
	TESTS_FAILED
};

/* Calls fn for each matching test, and returns their number. */
static unsigned
each_test(struct show *s, enum tests which,
    void (*fn)(struct show *, const struct device_test *))
{
	const struct node *nd = s->nd;
	struct device_test t;
	unsigned who, i, n = 0;

	for (who = 0; who < nd->conf->nnodes; who++)
		for (i = 0; devices_get(nd->devices, who, i, nd->now, &t);
		     i++) {
			if (!devices_match(nd->conf, &t, s->arg) ||
			    (which != TESTS_ALL &&
				(which == TESTS_OK) != (t.known && t.ok)))
				continue;
			n++;
			if (fn != NULL)
				fn(s, &t);
		}
	return n;
}

/* A large cluster has more tests than an answer holds: failures go first. */
void
show_fence_tests(struct show *s)
{
	if (each_test(s, TESTS_ALL, NULL) <= SHOW_ROWS_MAX) {
		(void)each_test(s, TESTS_ALL, test_row);
		return;
	}
	(void)each_test(s, TESTS_FAILED, test_row);
	(void)each_test(s, TESTS_OK, test_row);
}

/* The summary of all nodes' tests of one device. */
struct device_sum {
	uint64_t testers, users; /* a bit for each node, by conf index */
	uint64_t proof;		 /* us: the last success; 0: none */
	char failed[LONG];
	struct device_test keyless;    /* by 0: no member lacks its key */
	struct device_test loss;       /* by 0: no key or reservation is gone */
	const char *forgets, *old_key; /* the texts of these warnings */
};

static unsigned
count_bits(uint64_t set)
{
	unsigned n;

	for (n = 0; set != 0; set &= set - 1)
		n++;
	return n;
}

/* A node gives one reason, so it names the plugs if several tests fail. */
static void
add_failing_plugs(const struct node *nd, unsigned who, unsigned first,
    uint16_t device, char *text, size_t size)
{
	const struct conf_device *d = &nd->conf->devices[device];
	char plugs[64] = "";
	struct device_test t;
	unsigned i, n = 0;

	for (i = first; d->driver == DRIVER_AGENT &&
	     devices_get(nd->devices, who, i, nd->now, &t) &&
	     t.device == device;
	     i++) {
		if (!t.known || t.ok)
			continue;
		strlcat(plugs, n++ == 0 ? " for the plugs " : ", ",
		    sizeof(plugs));
		if (strlcat(plugs,
			conf_device_plug(d, conf_node(nd->conf, t.target)),
			sizeof(plugs)) >= sizeof(plugs))
			memcpy(plugs + sizeof(plugs) - 4, "...", 4);
	}
	if (n > 1)
		strlcat(text, plugs, size);
}

/* Adds one node's results to the summaries, in one pass. */
static void
sum_results(const struct node *nd, unsigned who, struct device_sum *sums)
{
	uint64_t bit = UINT64_C(1) << who;
	struct device_sum *sum;
	struct device_test t;
	unsigned i;

	for (i = 0; devices_get(nd->devices, who, i, nd->now, &t); i++) {
		sum = &sums[t.device];
		if (!t.known)
			continue;
		if ((sum->testers & bit) == 0)
			sum->users |= bit;
		sum->testers |= bit;
		if (plug_lacks_key(t.plug) &&
		    (sum->keyless.by == 0 || t.by == nd->self))
			sum->keyless = t;
		if (t.target == t.by && sum->loss.plug != PLUG_CUT &&
		    plug_shows_loss(t.plug, t.text))
			sum->loss = t;
		if (t.plug == PLUG_FORGETS)
			sum->forgets = t.text;
		if (t.plug == PLUG_OLD_KEY)
			sum->old_key = t.text;
		if (t.ok) {
			sum->proof = MAX(sum->proof, t.when);
			continue;
		}
		/* One reason per node is enough here. */
		if ((sum->users & bit) != 0) {
			strlcat(sum->failed, sum->failed[0] == '\0' ? "" : "; ",
			    sizeof(sum->failed));
			strlcat(sum->failed, show_name(nd, t.by),
			    sizeof(sum->failed));
			add_failing_plugs(nd, who, i, t.device, sum->failed,
			    sizeof(sum->failed));
			strlcat(sum->failed, ": ", sizeof(sum->failed));
			strlcat(sum->failed, t.text, sizeof(sum->failed));
		}
		sum->users &= ~bit;
	}
}

/* The text of clusterd-reserve begins with the volume that it is about. */
static const char *
find_disk(const struct conf *c, const char *text)
{
	char start[sizeof(c->fs[0].name) + 16];

	for (unsigned i = 0; i < c->nfs; i++) {
		(void)snprintf(start, sizeof(start),
		    "volume %s:", c->fs[i].name);
		if (c->nfs == 1 || strncmp(text, start, strlen(start)) == 0)
			return c->fs[i].device;
	}
	return "DISK";
}

static uint16_t
find_unknown(const struct node *nd, const struct conf_device *d)
{
	return d->driver == DRIVER_RESERVATION ? node_repair_find_unknown(nd) :
						 0;
}

static void
describe_repair(const struct node *nd, const struct conf_device *d,
    const struct device_sum *sum, char *text, size_t size)
{
	const struct device_test *t = &sum->keyless;

	text[0] = '\0';
	if (t->by != 0)
		advice_decide_step(nd,
		    (struct next_step){ STEP_REGISTER, t->by, d,
			find_disk(nd->conf, t->text), t->plug == PLUG_CUT },
		    text, size);
	else if (sum->loss.by != 0)
		advice_decide_step(nd,
		    (struct next_step){ STEP_RESERVE, sum->loss.by, d,
			find_disk(nd->conf, sum->loss.text), true },
		    text, size);
	else if (find_unknown(nd, d) != 0)
		advice_decide_step(nd,
		    (struct next_step){ .kind = STEP_REBOOT,
			.node = find_unknown(nd, d) },
		    text, size);
}

static void
describe_loss(const struct node *nd, const struct conf_device *d,
    const struct device_test *t, char *text, size_t size)
{
	text[0] = '\0';
	if (t->plug == PLUG_CUT)
		(void)snprintf(text, size, "the disks have lost the key of %s",
		    show_name(nd, t->by));
	else if (t->by != 0)
		(void)strlcpy(text, "a disk has lost its reservation", size);
	else if (find_unknown(nd, d) != 0)
		(void)snprintf(text, size,
		    "a registration of %s got no answer, and could undo a fence "
		    "of that node",
		    show_name(nd, find_unknown(nd, d)));
}

const char *
show_find_access_error(const struct node *nd, const char **device)
{
	const char *why = unfence_why(nd->unfence, device);

	if (why == NULL && (why = node_proof_why(nd)) != NULL)
		*device = conf_reservation(nd->conf)->name;
	return why;
}

static void
device_row(struct show *s, const struct conf_device *d,
    const struct device_sum *sum)
{
	const char *device, *why = show_find_access_error(s->nd, &device);
	char targets[LIST], repair[LONG], loss[LONG];
	unsigned k;

	if (why != NULL && strcmp(device, d->name) != 0)
		why = NULL;
	describe_repair(s->nd, d, sum, repair, sizeof(repair));
	describe_loss(s->nd, d, &sum->loss, loss, sizeof(loss));
	targets[0] = '\0';
	for (k = 0; k < d->ntargets; k++) {
		strlcat(targets, k == 0 ? "" : " ", sizeof(targets));
		strlcat(targets, show_name(s->nd, d->targets[k].node),
		    sizeof(targets));
	}
	ROW(s,
	    {
		{ "device", STR(d->name) },
		{ "targets", STR(targets) },
		{ "tested_by", NUM(count_bits(sum->testers)) },
		{ "usable_by", NUM(count_bits(sum->users)) },
		{ "proof_us", NUM(ago(s, sum->proof)) },
		{ "failed", STR(sum->failed) },
		{ "forgets", STR(sum->forgets) },
		{ "old_key", STR(sum->old_key) },
		{ "access_error", STR(why) },
		{ "repair", STR(repair) },
		{ "key_error", STR(loss) },
	    });
}

void
show_fence_devices(struct show *s)
{
	const struct conf *c = s->nd->conf;
	struct device_sum *sums = calloc(MAX(c->ndevices, 1u), sizeof(*sums));
	unsigned i;

	ASSERT(sums != NULL);
	for (i = 0; i < c->nnodes; i++)
		sum_results(s->nd, i, sums);
	for (i = 0; i < c->ndevices; i++)
		device_row(s, &c->devices[i], &sums[i]);
	free(sums);
}

/* The plan. */

/* One node's result for that device and target. */
static void
test_of(const struct node *nd, uint16_t by, uint16_t device, uint16_t target,
    struct device_test *t)
{
	int who = conf_node_index(nd->conf, by);
	unsigned i;

	for (i = 0;
	     who >= 0 && devices_get(nd->devices, (unsigned)who, i, nd->now, t);
	     i++)
		if (t->device == device && t->target == target)
			return;
	memset(t, 0, sizeof(*t));
	t->text = "";
}

static void
plan_row(struct show *s, uint16_t node, unsigned attempt,
    const struct plan_step *step, unsigned i, uint64_t at)
{
	const struct node *nd = s->nd;
	const struct conf_device *d = &nd->conf->devices[step->devices[i]];
	char text[LONG];
	struct device_test t;

	test_of(nd, step->by, step->devices[i], node, &t);
	/* Only a test without findings tells whether the array is LIO. */
	if (d->driver == DRIVER_RESERVATION && t.plug != PLUG_ON &&
	    (t.ok || !t.known)) {
		(void)snprintf(text, sizeof(text), "%s%s" RESERVE_ASSUMPTION,
		    t.text, t.text[0] == '\0' ? "" : "; ",
		    conf_reservation_get_wait(d));
		t.text = text;
	}
	if (step->beside)
		at = 0;
	if (step->beside && t.text[0] == '\0')
		t.text = "its time runs beside the earlier levels";
	ROW(s,
	    {
		{ "step", NUM(attempt + 1) },
		{ "level", NUM(step->level) },
		{ "device", STR(d->name) },
		{ "asked_by", STR(show_node_or(nd, step->by, NULL)) },
		{ "after_us", NUM(at) },
		{ "takes_us", NUM(step->most_us) },
		{ "tested",
		    STR(!t.known ? "not yet" :
			    t.ok ? "ok" :
				   "FAILED") },
		{ "text", STR(t.text) },
	    });
}

enum freed
show_fence_frees(const struct node *nd, const struct conf_node *cn)
{
	return conf_fence_frees(nd->conf, cn,
	    unfence_get_storage_agent(nd->unfence));
}

/* Shows the worst case: each device fails after its whole timeout. */
void
show_fence_plan(struct show *s)
{
	static const char *const needs[] = {
		[FREES_NOTHING] =
		    "; a dead node's volumes, services and jobs need this step",
		[FREES_VOLUMES] =
		    "; a dead node's services and jobs need this step",
		[FREES_ALL] = "",
	};
	const struct node *nd = s->nd;
	const struct conf_node *cn = conf_node_byname(nd->conf, s->arg);
	char text[LONG];
	struct plan_step step;
	unsigned i, k, n;
	uint64_t at = 0;

	if (cn == NULL)
		return;
	n = plan_steps(nd->fencing, cn->id);
	for (i = 0; i < n; i++) {
		plan_step(nd->fencing, cn->id, i, &step);
		for (k = 0; k < step.ndevices; k++)
			plan_row(s, cn->id, i, &step, k, at);
		at += step.most_us;
	}
	snprintf(text, sizeof(text),
	    "switch %s off by hand, make sure that it is off, then type: fence "
	    "confirm %s%s%s",
	    cn->name, cn->name,
	    n == 0 ? "" : "; the devices are tried again meanwhile",
	    n == 0 ? "" : needs[show_fence_frees(nd, cn)]);
	ROW(s,
	    {
		{ "step", NUM(n + 1) },
		{ "level", NOTHING },
		{ "device", STR("the operator") },
		{ "asked_by", NOTHING },
		{ "after_us", NUM(at) },
		{ "takes_us", NOTHING },
		{ "tested", NOTHING },
		{ "text", STR(text) },
	    });
}

void
show_list_fenced(const struct node *nd, const struct ls_info *ls,
    enum freed freed, char *text, size_t size)
{
	uint16_t ids[LS_MEMBERS_MAX];
	const struct conf_node *cn;
	unsigned n = 0;

	for (unsigned i = 0; i < ls->nmembers; i++) {
		cn = conf_node(nd->conf, ls->members[i].node);
		if (cn != NULL && cn->nlevels > 0 &&
		    show_fence_frees(nd, cn) == freed)
			ids[n++] = cn->id;
	}
	names_list(nd->conf, ids, n, ", ", text, size);
}

/* The history. */

static const char *
result_of(const struct fence_record *p)
{
	return p->evidence == EVID_REJOIN ? "came back" :
	    p->evidence == EVID_MANUAL	  ? "confirmed" :
					    "fenced";
}

/* A numeric argument selects the last n entries. */
void
show_fence_history(struct show *s)
{
	const struct history *h = s->nd->history;
	uint32_t last = 0;
	unsigned i = 0, n = history_count(h);
	const struct fence_record *p;

	if (vote_number(s->arg, FENCE_HISTORY_MAX, &last) && last < n)
		i = n - last;
	for (; (p = history_at(h, i)) != NULL; i++) {
		ROW(s,
		    {
			{ "time_us", NUM(p->wall) },
			{ "node", STR(p->name) },
			{ "incarnation", ID(p->inc) },
			{ "asked", STR(p->asked) },
			{ "result", STR(result_of(p)) },
			{ "evidence",
			    STR(evidence_name((enum evidence)p->evidence)) },
			{ "device",
			    STR(p->devices[0] == '\0' ? NULL : p->devices) },
			{ "executor", STR(p->by[0] == '\0' ? NULL : p->by) },
			{ "took_us", NUM(p->took_us) },
			{ "failed", NUM(p->failed) },
			{ "text", STR(p->text) },
		    });
	}
}
