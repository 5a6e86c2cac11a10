/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests the rules of node_repair.c with complete nodes: when forgotten keys
 * return, and that no reservation fences a node whose registration may follow.
 */

#include "core/common/version.h"
#include "core/fencing/fencing_internal.h"
#include "core/show/show_row.h"
#include "regress/rig/core/site.h"

#define VICTIM 2
#define OTHERS (BIT(0) | BIT(1))
#define ALL    (OTHERS | BIT(VICTIM))
#define PERIOD (30 * SECOND)

#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)

static void
restart(struct site *s, unsigned machines, unsigned members)
{
	site_off(s, machines);
	site_boot(s, machines);
	SITE_REQUIRE(s, site_settle(s, members, PERIOD));
	site_run(s, SECOND);
}

/* Each machine has a mount. */
static struct site *
start_site(unsigned machines)
{
	struct site *s = site_new(1);
	struct conf *c = site_conf(s, machines);
	unsigned i;

	c->devices[0] = (struct conf_device){ .name = "disk",
		.driver = DRIVER_RESERVATION,
		.at_once = 1,
		.timeout_us = 2 * SECOND };
	c->ndevices = c->nfs = 1;
	c->fs[0] = (struct conf_fs){ .name = "a", .device = "/dev/a" };
	for (i = 0; i < c->nnodes; i++) {
		c->devices->targets[c->devices->ntargets++].node =
		    c->nodes[i].id;
		c->nodes[i].levels[0].devices[0] = 0;
	}
	c->quorum.two_node = c->nnodes == 2;
	c->fence_on_join_delay_us = SECOND;
	conf_hash(c);
	s->unfences = true;
	restart(s, machines, machines);
	EACH(i, machines)
	site_join(s, i, "a", true);
	site_run(s, SECOND);
	return s;
}

static void
forget_keys(struct site *s)
{
	unsigned i;

	s->unreserved = true;
	EACH(i, ALL)
	s->m[i].keyless = true;
	site_run(s, PERIOD);
}

static bool
shows(const struct site *s, const char *text)
{
	struct node *n = s->m[0].node;
	struct show show = { .nd = n, .bus = &n->bus, .arg = "" };
	struct actions out;
	struct action *act;
	bool found = false;

	actions_init(&out);
	n->bus.out = &out;
	wbuf_init(&show.row, 16384);
	show_fence_devices(&show);
	wbuf_free(&show.row);
	for (; (act = actions_take(&out)) != NULL; free(act))
		found |=
		    memmem(act->data, act->len, text, strlen(text)) != NULL;
	return found;
}

/* Isolates the victim.  Is the device used against it? */
static bool
fences_victim(struct site *s)
{
	site_plug(s, BIT(VICTIM), false);
	site_run(s, PERIOD);
	for (unsigned i = 0; i < VICTIM; i++)
		if (s->m[i].fence != NULL &&
		    s->m[i].fence->node == s->m[VICTIM].id)
			return true;
	return false;
}

static bool
has_mounted(const struct site *s)
{
	const struct node *victim = s->m[VICTIM].node;

	return lspace_used_by(s->m[0].node->lspace, victim->self, victim->inc);
}

static void
check_unharmed(const struct site *s)
{
	for (const struct machine *m = s->m; m <= s->m + VICTIM; m++)
		ATF_CHECK(m->deaths + m->fences + m->start_overs == 0 &&
		    !m->node->key.lost);
}

CASE(keys_return)
{
	struct site *s = start_site(ALL);

	for (unsigned i = 0; i < 2; i++) {
		forget_keys(s);
		ATF_CHECK(!s->unreserved && !s->m[VICTIM].keyless);
		ATF_CHECK(!shows(s, "lost"));
	}
	check_unharmed(s);
	site_plug(s, BIT(VICTIM), false);
	restart(s, OTHERS, OTHERS);
	ATF_CHECK(fences_victim(s));
	site_free(s);
}

/* The steps lead to the end. */
CASE(absent_node)
{
	struct site *s = start_site(ALL);

	restart(s, BIT(VICTIM), ALL); /* without a mount, it needs no fence */
	site_event(s, VICTIM, &(struct event){ .type = EV_STOP });
	SITE_REQUIRE(s, site_settle(s, OTHERS, PERIOD));
	forget_keys(s);
	ATF_CHECK(s->m[0].keyless && shows(s, "have lost the key of m0"));
	ATF_CHECK(shows(s, "clusterd-reserve register site 1 /dev/a"));
	s->m[0].keyless = false;
	site_send_command(s, 0, "fence-test", "");
	site_run(s, PERIOD);
	ATF_CHECK(shows(s, "clusterd-reserve register site 2 /dev/a"));
	s->m[1].keyless = false;
	site_send_command(s, 0, "fence-test", "");
	site_run(s, PERIOD);
	ATF_CHECK(shows(s, "clusterd-reserve reserve site"));
	s->unreserved = false;
	site_run(s, PERIOD);
	ATF_CHECK(!shows(s, "lost"));
	site_free(s);
}

CASE(older_member)
{
	struct site *s = start_site(ALL);

	s->m[1].lacks = FEATURE_0_6;
	restart(s, BIT(1), ALL);
	forget_keys(s);
	ATF_CHECK(s->m[0].keyless && shows(s, "have lost the key"));
	site_free(s);
}

/* An operator's request outlasts the return of its victim. */
CASE(pending_fence)
{
	struct site *s = start_site(ALL);

	s->fences_hang = true;
	site_send_command(s, 0, "fence", "m2");
	site_run(s, PERIOD);
	SITE_REQUIRE(s, site_settle(s, ALL, PERIOD));
	forget_keys(s);
	ATF_CHECK(s->m[0].keyless && s->m[VICTIM].keyless);
	site_free(s);
}

/* The peer is back, and may have fenced this node meanwhile. */
CASE(exposed_node)
{
	struct site *s = start_site(OTHERS);

	s->key_checks_fail = true;
	site_off(s, BIT(1));
	restart(s, BIT(1), OTHERS);
	/* Only the peer's queries are answered from now on. */
	s->key_checks_fail = false;
	s->m[0].failing_job = FENCE_TEST;
	site_run(s, PERIOD);
	SITE_REQUIRE(s, unfence_doubts_key(s->m[0].node->unfence));
	forget_keys(s);
	ATF_CHECK(s->m[0].keyless);
	site_free(s);
}

CASE(failed_step)
{
	for (int job = FENCE_PREPARE; job <= FENCE_REGISTER; job++) {
		struct site *s = start_site(ALL);

		s->m[VICTIM].failing_job = job;
		forget_keys(s);
		ATF_CHECK(s->unreserved && shows(s, "have lost the key"));
		ATF_CHECK_EQ(job == FENCE_PREPARE, s->m[0].keyless);
		s->m[VICTIM].failing_job = 0;
		site_run(s, PERIOD);
		ATF_CHECK(!s->unreserved && !shows(s, "lost"));
		check_unharmed(s);
		site_free(s);
	}
}

/* The survivors restart: none, one as an earlier release, or both, twice. */
CASE(delayed_registration)
{
	for (unsigned way = 0; way < 3; way++) {
		struct site *s = start_site(ALL);

		s->m[VICTIM].hanging_job = FENCE_REGISTER;
		forget_keys(s);
		ATF_CHECK(s->unreserved && !s->m[0].keyless);
		s->unreserved = false; /* by hand */
		ATF_CHECK(!fences_victim(s));
		s->m[1].lacks = way == 1 ? FEATURE_0_6 : 0;
		for (unsigned i = 0; i < way; i++)
			restart(s, way == 1 ? BIT(1) : OTHERS, OTHERS);
		ATF_CHECK(!fences_victim(s));
		site_free(s);
	}
}

/* The others lose power before they store anything else. */
CASE(stored_first)
{
	struct site *s = start_site(ALL);
	unsigned i;

	EACH(i, ALL)
	s->m[i].hanging_job = FENCE_REGISTER;
	forget_keys(s);
	site_plug(s, BIT(VICTIM), false);
	restart(s, OTHERS, OTHERS);
	ATF_CHECK(!fences_victim(s));
	site_free(s);
}

/* Neither a later success nor a new daemon clears the mark; a reboot does. */
CASE(unanswered)
{
	for (unsigned way = 0; way < 3; way++) {
		struct site *s = start_site(ALL);

		s->m[VICTIM].unanswered = true;
		forget_keys(s);
		ATF_CHECK(!s->unreserved && shows(s, "m2 standby; reboot"));
		s->m[VICTIM].unanswered = way != 2;
		if (way == 1) {
			site_off(s, ALL);
			site_wipe(s, ALL);
		}
		restart(s, way == 1 ? ALL : BIT(VICTIM), ALL);
		site_join(s, VICTIM, "a", true);
		site_run(s, SECOND);
		ATF_CHECK_EQ(way == 2, fences_victim(s));
		site_free(s);
	}
}

/* The report about one registration arrives just before the next one. */
CASE(old_outcome)
{
	struct site *s = start_site(ALL);
	struct machine *victim = &s->m[VICTIM];

	victim->unanswered = true;
	forget_keys(s);
	s->m[0].hanging_job = FENCE_PREPARE;
	forget_keys(s);
	victim->hanging_job = FENCE_SETTLE;
	site_run(s, PERIOD);
	victim->unanswered = false;
	victim->hanging_job = FENCE_REGISTER;
	site_finish_job(s, 0);
	site_finish_job(s, VICTIM);
	site_run(s, SECOND);
	ATF_CHECK(victim->job == FENCE_REGISTER && !fences_victim(s));
	site_free(s);
}

/* The registration still runs, or has failed after the first path. */
CASE(starting_node)
{
	for (unsigned fails = 0; fails < 2; fails++) {
		struct site *s = start_site(ALL);
		unsigned before;

		s->m[1].unanswered = fails;
		if (fails)
			s->m[1].failing_job = FENCE_REGISTER;
		else {
			restart(s, ALL, ALL); /* without mounts */
			s->m[1].hanging_job = FENCE_REGISTER;
		}
		forget_keys(s);
		s->m[1].keyless = false;
		before = s->m[VICTIM].registrations;
		restart(s, BIT(VICTIM), ALL);
		site_run(s, PERIOD);
		ATF_CHECK_EQ(before, s->m[VICTIM].registrations);
		s->m[1].failing_job = s->m[1].hanging_job = 0;
		site_finish_job(s, 1);
		site_run(s, 2 * PERIOD);
		ATF_CHECK(!s->unreserved);
		ATF_CHECK_EQ(before + 1, s->m[VICTIM].registrations);
		site_free(s);
	}
}

/* One node's registration hangs, or fails again and again. */
CASE(switch_reboots)
{
	for (unsigned fails = 0; fails < 2; fails++) {
		struct site *s = start_site(ALL);
		int *job = fails ? &s->m[VICTIM].failing_job :
				   &s->m[VICTIM].hanging_job;

		*job = FENCE_REGISTER;
		forget_keys(s);
		site_plug(s, ALL, false);
		site_run(s, PERIOD);
		*job = 0;
		if (!fails)
			site_finish_job(s, VICTIM);
		site_plug(s, ALL, true);
		site_run(s, PERIOD);
		ATF_CHECK(!s->unreserved);
		check_unharmed(s);
		site_free(s);
	}
}

/* A node that ignores sightings stays marked, until a repair by hand. */
CASE(failed_registration)
{
	for (unsigned repaired = 0; repaired < 2; repaired++) {
		struct site *s = start_site(ALL);

		s->m[VICTIM].failing_job = FENCE_REGISTER;
		forget_keys(s);
		s->unreserved = s->m[VICTIM].keyless = !repaired;
		site_run(s, PERIOD);
		ATF_CHECK_EQ(repaired, fences_victim(s));
		site_free(s);
	}
}

CASE(unanswered_by_hand)
{
	struct site *s = start_site(ALL);

	s->m[VICTIM].unanswered = true;
	site_run(s, PERIOD);
	ATF_CHECK(!fences_victim(s));
	site_free(s);
}

/* The first attempt times out.  The driver then answers at once, or late. */
CASE(unanswered_at_start)
{
	for (unsigned late = 0; late < 2; late++) {
		struct site *s = start_site(ALL);
		struct machine *victim = &s->m[VICTIM];

		s->unfences_fail = true;
		restart(s, BIT(VICTIM), ALL);
		site_join(s, VICTIM, "a", true);
		victim->unanswered = true;
		victim->hanging_job = late ? FENCE_SETTLE : 0;
		s->unfences_fail = false;
		site_run(s, 5 * SECOND);
		SITE_REQUIRE(s, unfence_done(victim->node->unfence));
		ATF_CHECK_EQ(!late, has_mounted(s));
		victim->hanging_job = 0;
		if (late)
			site_finish_job(s, VICTIM);
		site_run(s, SECOND);
		ATF_CHECK(has_mounted(s) && !fences_victim(s));
		site_free(s);
	}
}

/* The answer to a query from before the registration is no proof. */
CASE(early_query)
{
	struct site *s = start_site(ALL);
	struct machine *victim = &s->m[VICTIM];
	struct event early = { .type = EV_FENCE_TESTED,
		.ok = true,
		.plug = PLUG_ON };

	s->unfences_fail = true;
	victim->hanging_job = FENCE_SETTLE;
	restart(s, BIT(VICTIM), ALL);
	site_join(s, VICTIM, "a", true);
	early.req = victim->job_req;
	s->unfences_fail = false;
	site_run(s, 5 * SECOND);
	victim->hanging_job = FENCE_CHECK;
	site_event(s, VICTIM, &early);
	site_run(s, SECOND);
	ATF_CHECK(unfence_done(victim->node->unfence) && !has_mounted(s));
	site_free(s);
}

/* The network delays two reports: the first clears the mark again. */
CASE(clearing_in_flight)
{
	struct site *s = start_site(ALL);
	struct machine *victim = &s->m[VICTIM];

	victim->unanswered = true;
	site_run(s, PERIOD);
	site_plug(s, BIT(VICTIM), false);
	for (unsigned i = 0; i < 2; i++) {
		victim->unanswered = i == 1;
		site_event(s, VICTIM, &(struct event){ .type = EV_UNFENCED });
		site_run(s, 10 * MS);
	}
	ATF_CHECK(node_repair_bars_mounts(victim->node));
	site_plug(s, BIT(VICTIM), true);
	site_run(s, SECOND);
	ATF_CHECK(!node_repair_bars_mounts(victim->node));
	site_free(s);
}

/* An operator's command that never ends delays a mount only for a while. */
CASE(endless_registration)
{
	struct site *s = start_site(ALL);

	s->m[VICTIM].failing_job = FENCE_SETTLE;
	restart(s, BIT(VICTIM), ALL);
	site_join(s, VICTIM, "a", true);
	site_run(s, 2 * PERIOD);
	ATF_CHECK(has_mounted(s) && !fences_victim(s));
	site_free(s);
}

/* The stored length of a lease is odd with some timeouts, and is no mark. */
CASE(odd_lease)
{
	struct site *s = start_site(ALL);

	for (uint32_t ms = 1001; ms < 1300; ms++) {
		struct member_stored stored = { .words = ms * 875 };

		node_repair_store(s->m[0].node, &stored);
		ATF_REQUIRE_EQ(ms * 875, stored.words);
	}
	site_free(s);
}

/* The state that 0.6.0 has stored with a mark.  Never change these bytes. */
static const char marked_state[] =
    "\0\6\0\0\0\0\0\0\0\13\0\0\0\0\0\0\0\1\0\1\0\0\0\3"
    "\0\1\0\0\0\0\0\17\102\101\0\0\2\0\0\0\0\0\17\102\102\0\0\3"
    "\0\0\0\0\0\17\102\103\0\1\0\0\0\0\0\0\3\0\0\0\0\0\0\0"
    "\0\0\0\0\3\0\1\1\1\0\2\1\1\0\3\1\1\0\0\0\0\0\0\0"
    "\0\0\0\0\1\0\1\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
    "\0\0\0\0\0\11\130\225";

static void
plant_state(struct machine *m, bool marked)
{
	const size_t len = sizeof(marked_state) - 1;

	free(m->state);
	ATF_REQUIRE((m->state = calloc(1, sizeof(*m->state) + len)) != NULL);
	m->state->len = len;
	memcpy(m->state->data, marked_state, len);
	m->state->data[len - 1] -= !marked;
}

CASE(stored_mark)
{
	for (unsigned marked = 0; marked < 2; marked++) {
		struct site *s = start_site(ALL);

		site_off(s, ALL);
		plant_state(&s->m[0], marked);
		plant_state(&s->m[1], marked);
		restart(s, OTHERS, OTHERS);
		ATF_CHECK_EQ(!marked, fences_victim(s));
		site_free(s);
	}
}

/* The wrong plugs in a snapshot of 0.6.0.  Never change these bytes. */
CASE(sent_mark)
{
	static const char bytes[] = "\0\0\0\1\0\4disk\0\3\1"
				    "\377\377\377\377\377\377\377\377";
	struct site *s = start_site(ALL);
	struct fencing *f = s->m[0].node->fencing;
	struct rbuf r;
	struct wbuf w;

	rbuf_init(&r, bytes, sizeof(bytes) - 1);
	plug_get(f, &r);
	ATF_CHECK(rbuf_done(&r) && fencing_has_mark(f, 3));
	ATF_CHECK(fencing_set_mark(f, 3, false) && !fencing_has_mark(f, 3));
	ATF_CHECK(fencing_set_mark(f, 3, true));
	wbuf_init(&w, sizeof(bytes));
	plug_put(f, &w);
	ATF_CHECK(
	    w.len == sizeof(bytes) - 1 && memcmp(w.data, bytes, w.len) == 0);
	wbuf_free(&w);
	site_free(s);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, keys_return);
	ATF_TP_ADD_TC(tp, absent_node);
	ATF_TP_ADD_TC(tp, older_member);
	ATF_TP_ADD_TC(tp, pending_fence);
	ATF_TP_ADD_TC(tp, exposed_node);
	ATF_TP_ADD_TC(tp, failed_step);
	ATF_TP_ADD_TC(tp, delayed_registration);
	ATF_TP_ADD_TC(tp, stored_first);
	ATF_TP_ADD_TC(tp, unanswered);
	ATF_TP_ADD_TC(tp, old_outcome);
	ATF_TP_ADD_TC(tp, starting_node);
	ATF_TP_ADD_TC(tp, switch_reboots);
	ATF_TP_ADD_TC(tp, failed_registration);
	ATF_TP_ADD_TC(tp, unanswered_by_hand);
	ATF_TP_ADD_TC(tp, unanswered_at_start);
	ATF_TP_ADD_TC(tp, early_query);
	ATF_TP_ADD_TC(tp, clearing_in_flight);
	ATF_TP_ADD_TC(tp, endless_registration);
	ATF_TP_ADD_TC(tp, odd_lease);
	ATF_TP_ADD_TC(tp, stored_mark);
	ATF_TP_ADD_TC(tp, sent_mark);
	return atf_no_error();
}
