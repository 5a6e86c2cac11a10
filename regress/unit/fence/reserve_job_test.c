/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves what the daemon asks of clusterd-reserve, and which mounts the parent
 * takes to be covered by driver: reservation.
 */

#include <sys/sysmacros.h>

#include <atf-c.h>

#include "config/conf_same.h"
#include "fence/job_internal.h"
#include "fence/reserve/reserve.h"
#include "fence/revision.h"
#include "reload/fence_disks.h"

/* No interface has an address of 192.0.2.0/24, which is for documentation. */
static struct conf *
configure(void)
{
	static const char text[] =
	    "cluster: demo\n"
	    "nodes:\n"
	    "  a: {id: 1, links: [192.0.2.201]}\n"
	    "  b: {id: 2, links: [192.0.2.202]}\n"
	    "  c: {id: 3, links: [192.0.2.203]}\n"
	    "  d: {id: 4, links: [192.0.2.204]}\n"
	    "fencing:\n"
	    "  devices:\n"
	    "    disk: {driver: reservation,\n"
	    "      targets: {a: {}, b: {}, c: {}, d: {}}}\n"
	    "  levels: {a: [[disk]], b: [[disk]], c: [[disk]], d: [[disk]]}\n"
	    "filesystems:\n"
	    "  one: {device: /none/one, mount: /one, nodes: [a, b, c]}\n"
	    "  two: {device: 'LABEL=demo:two', mount: /two, nodes: [a, b]}\n";
	static struct conf_errors errors;
	struct conf *c = conf_parse(text, sizeof(text) - 1, &errors);

	ATF_REQUIRE_MSG(c != NULL, "%s", errors.e[0].text);
	return c;
}

/* Does the input have the text?  NULL stands for a refusal of the job. */
static bool
asks(uint16_t self, uint16_t victim, struct job_request r, const char *text)
{
	struct job j = { .r = r, .deadline = 123456789012 };
	struct wbuf w;
	bool found;

	jobs_set_node("/state", self);
	j.r.victim = conf_node(r.conf, victim);
	j.r.timeout_us = r.conf->devices->timeout_us;
	wbuf_init(&w, 4096);
	if (job_reserve_input(&j, "any", &w))
		found = text != NULL &&
		    memmem(w.data, w.len, text, strlen(text)) != NULL;
	else
		found = text == NULL;
	wbuf_free(&w);
	return found;
}

ATF_TC_WITHOUT_HEAD(disks);
ATF_TC_BODY(disks, tc)
{
	struct conf *c = configure();
	struct job_request r = { .conf = c,
		.action = FENCE_OFF,
		.outvoted = true };

	ATF_CHECK(asks(1, 2, r, "one\ndisk=two LABEL=demo:two\nend="));
	ATF_CHECK(asks(1, 3, r, "/state\ndisk=one /none/one\nend="));
	ATF_CHECK(asks(3, 1, r, NULL));
	ATF_CHECK(asks(1, 4, r, "/state\nend="));
	r.outvoted = false;
	ATF_CHECK(asks(1, 4, r, NULL));
	r.unkeyed = 2;
	r.action = FENCE_UNFENCE;
	ATF_CHECK(asks(1, 1, r, "registered=one /none/one\ndisk=two "));
	r.action = FENCE_TEST;
	ATF_CHECK(asks(1, 1, r, "disk=one /none/one\nend="));
	ATF_CHECK(asks(1, 1, r, "action=prove\n"));
	ATF_CHECK(asks(1, 1, r, "/state\nnodes=1,2,3,4\ndisk="));
	ATF_CHECK(asks(1, 2, r, "/state\ndisk="));
	r.unkeyed = 0;
	r.task = FENCE_RESERVE;
	ATF_CHECK(asks(1, 1, r,
	    "user=3\ndisk=two LABEL=demo:two\nuser=1\nuser=2\nend="));
	conf_free(c);
}

/* An older program refuses unknown lines, so the defaults must add none. */
ATF_TC_WITHOUT_HEAD(settings);
ATF_TC_BODY(settings, tc)
{
	struct conf *c = configure();
	const struct job_request r = { .conf = c, .action = FENCE_OFF };

	ATF_CHECK(asks(1, 2, r, "target=2\ndelay=5\nstatedir=/state\ndisk="));
	c->devices->wait_us = 24001000;
	ATF_CHECK(asks(1, 2, r, "\nwait=25\nstatedir="));
	c->devices->lio = true;
	ATF_CHECK(asks(1, 2, r, "\nwait=25\nlio=1\n"));
	conf_free(c);
}

static int verdict;

void __wrap_job_fail(struct job *);
void __wrap_job_finish_test(struct job *, enum fence_plug);

void
__wrap_job_fail(struct job *j)
{
	verdict = -1;
}

void
__wrap_job_finish_test(struct job *j, enum fence_plug plug)
{
	verdict = (int)plug;
}

ATF_TC_WITHOUT_HEAD(findings);
ATF_TC_BODY(findings, tc)
{
	static const int verdicts[] = { [PROOF_PASSED] = PLUG_ON,
		[PROOF_UNKNOWN] = -1,
		[PROOF_NO_KEY] = PLUG_CUT,
		[PROOF_UNSAFE] = PLUG_UNSAFE,
		[PROOF_REFUSED] = PLUG_REFUSED,
		[PROOF_PATH] = PLUG_PATH,
		[PROOF_UNFIT] = PLUG_UNFIT,
		[PROOF_FORGETS] = PLUG_FORGETS,
		[PROOF_OLD_KEY] = PLUG_OLD_KEY,
		-1 };
	struct job j = { .r.action = FENCE_TEST };

	for (int code = 0; code < (int)NITEMS(verdicts); code++) {
		job_reserve_done(&j, code);
		ATF_CHECK_EQ(verdicts[code], verdict);
	}
}

ATF_TC_WITHOUT_HEAD(carrier);
ATF_TC_BODY(carrier, tc)
{
	struct conf *c = configure();
	struct job_request r = { .conf = c, .action = FENCE_OFF };

	ATF_CHECK(asks(1, 2, r, "delay=5\n"));
	r.outvoted = true;
	ATF_CHECK(asks(1, 2, r, "delay=0\n"));
	r.outvoted = false;
	strlcpy(c->nodes[0].links[0], "127.0.0.1", CONF_ADDR_LEN);
	strlcpy(c->nodes[1].links[0], "127.0.0.2", CONF_ADDR_LEN);
	ATF_CHECK(asks(1, 2, r, "delay=0\n"));
	conf_free(c);
}

/* Only a fence has a deadline.  An older driver would refuse a new line. */
ATF_TC_WITHOUT_HEAD(deadline);
ATF_TC_BODY(deadline, tc)
{
	struct conf *c = configure();
	struct job_request r = { .conf = c, .action = FENCE_OFF };

	/* The driver allows for a silent path, as far as E067 leaves time. */
	ATF_CHECK(asks(1, 3, r, "/none/one\nend=123453789012\n"));
	c->devices->timeout_us = 16000000;
	ATF_CHECK(asks(1, 3, r, "\nend=123455789012\n"));
	c->devices->wait_us = 6000000;
	ATF_CHECK(asks(1, 3, r, "\nend=123456789012\n"));
	r.action = FENCE_UNFENCE;
	ATF_CHECK(asks(1, 1, r, "\nend=0\n"));
	conf_free(c);
}

/* The fence process must get a file whose volumes have changed. */
ATF_TC_WITHOUT_HEAD(revision);
ATF_TC_BODY(revision, tc)
{
	struct conf *old = configure(), *now = configure();

	now->fs[0].automatic = !old->fs[0].automatic;
	ATF_CHECK(same_fencing(old, now));
	now->fs[0].nnodes = 0;
	ATF_CHECK(!same_fencing(old, now));
	conf_free(old);
	conf_free(now);
}

/* The fence process follows new links, although its revision stays. */
ATF_TC_WITHOUT_HEAD(links);
ATF_TC_BODY(links, tc)
{
	struct conf *kept = configure(), *now = configure();
	const struct job_request r = { .conf = kept, .action = FENCE_OFF };

	revision_conf(kept);
	ATF_CHECK(asks(1, 2, r, "delay=5\n"));
	strlcpy(now->nodes[0].links[1], "127.0.0.1", CONF_ADDR_LEN);
	strlcpy(now->nodes[1].links[1], "127.0.0.2", CONF_ADDR_LEN);
	now->nodes[0].nlinks = now->nodes[1].nlinks = 2;
	ATF_REQUIRE_EQ(fencing_revision(kept), fencing_revision(now));
	revision_conf(now);
	ATF_CHECK(asks(1, 2, r, "delay=0\n"));
	revision_conf(configure());
	ATF_CHECK(asks(1, 2, r, "delay=5\n"));
}

static enum coverage_verdict
judge(const struct fence_disks *f, const char *name)
{
	struct coverage row = { .pid = 1 };

	strlcpy(row.fs, name, sizeof(row.fs));
	fence_disks_judge(f, makedev(8, 0), &row);
	ATF_CHECK_EQ(row.verdict == COVERAGE_GAP, row.nodes != 0);
	return row.verdict;
}

ATF_TC_WITHOUT_HEAD(coverage);
ATF_TC_BODY(coverage, tc)
{
	struct conf *c = configure();
	struct fence_disks *f = fence_disks_new(c);

	ATF_CHECK_EQ(COVERAGE_GAP, judge(f, "one"));
	ATF_CHECK_EQ(COVERAGE_FULL, judge(f, "two"));
	ATF_CHECK_EQ(COVERAGE_GAP, judge(f, "three"));
	fence_disks_free(f);
	conf_free(c);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, disks);
	ATF_TP_ADD_TC(tp, settings);
	ATF_TP_ADD_TC(tp, findings);
	ATF_TP_ADD_TC(tp, carrier);
	ATF_TP_ADD_TC(tp, deadline);
	ATF_TP_ADD_TC(tp, revision);
	ATF_TP_ADD_TC(tp, links);
	ATF_TP_ADD_TC(tp, coverage);
	return atf_no_error();
}
