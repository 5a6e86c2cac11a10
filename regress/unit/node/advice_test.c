/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Brings complete nodes into each standing, and checks each dangerous step that
 * they advise there.
 */

#include "core/show/advice.h"
#include "core/show/show_row.h"
#include "regress/rig/core/site.h"

#define PAIR	     (BIT(0) | BIT(1))
#define THREE	     (PAIR | BIT(2))
#define PATIENCE     (20 * SECOND)
#define NOTHING_SAID "^$"
#define REGISTER     "^on m0, while it is up: "

static struct site *s;

static struct conf *
configure(unsigned machines, bool keys)
{
	struct conf *c;

	if (s != NULL)
		site_free(s);
	s = site_new(1);
	c = site_conf(s, machines);
	c->quorum.two_node = machines == PAIR;
	for (unsigned i = 0; keys && i < c->nnodes; i++) {
		c->devices->targets[i].node = c->nodes[i].id;
		c->nodes[i].levels[0].devices[0] = 0;
	}
	if (keys) {
		c->devices->driver = DRIVER_RESERVATION;
		c->devices->ntargets = c->nnodes;
		c->ndevices = c->nfs = 1;
		c->fs[0] = (struct conf_fs){ .name = "a", .device = "/dev/a" };
	}
	return c;
}

static void
start(struct conf *c)
{
	const unsigned machines = BIT(c->nnodes) - 1;

	conf_hash(c);
	s->unfences = s->fences_fail = true;
	site_boot(s, machines);
	SITE_REQUIRE(s, site_settle(s, machines, PATIENCE));
	site_run(s, 5 * SECOND);
	for (unsigned i = 0; i < c->nnodes; i++)
		site_join(s, i, "program", false);
}

static bool
shows(unsigned at, void (*question)(struct show *), const char *text)
{
	struct bus bus = { .work = 0 };
	struct wbuf rows;
	struct show show = { .nd = s->m[at].node, .bus = &bus, .sink = &rows };
	bool found;

	wbuf_init(&rows, SHOW_SINK_MAX);
	wbuf_init(&show.row, SHOW_SINK_MAX);
	question(&show);
	found = memmem(rows.data, rows.len, text, strlen(text)) != NULL;
	wbuf_free(&show.row);
	wbuf_free(&rows);
	return found;
}

/* The patterns are in the order of the steps; NULL repeats the first. */
#define EXPECT(at, victim, standing, ...)                                      \
	expect(at, victim, standing,                                           \
	    (const char * [STEP_WAY_OUT + 1]){ __VA_ARGS__ })

static void
expect(unsigned at, unsigned victim, enum node_standing standing,
    const char **patterns)
{
	const struct node *n;
	char text[LONG];

	site_run(s, PATIENCE);
	n = s->m[at].node;
	ATF_CHECK_EQ_MSG(standing, advice_get_standing(n), "%s", patterns[0]);
	for (unsigned k = STEP_FENCE; k <= STEP_WAY_OUT; k++) {
		advice_decide_step(n,
		    (struct next_step){ k,
			s->m[k == STEP_FENCE ? victim : 0].id, n->conf->devices,
			"/dev/a", false },
		    text, sizeof(text));
		ATF_CHECK_MATCH_MSG(patterns[patterns[k] != NULL ? k : 0], text,
		    "step %u", k);
		if (k == STEP_FENCE)
			ATF_CHECK_MSG(shows(at, show_status, text), "%s", text);
	}
}

/* advice.1, advice.4 and advice.5 */
ATF_TC_WITHOUT_HEAD(three);
ATF_TC_BODY(three, tc)
{
	start(configure(THREE, false));
	EXPECT(0, 2, STANDING_WHOLE, NOTHING_SAID, [STEP_REGISTER] = REGISTER);
	site_off(s, BIT(2));
	EXPECT(0, 2, STANDING_FENCING, "switch m2 off.*fence confirm m2$",
	    NOTHING_SAID, "^why fence$", "^why fence$", NOTHING_SAID);
	ATF_CHECK(shows(0, show_fence, "switch m2 off"));
	site_plug(s, BIT(0), false);
	EXPECT(0, 2, STANDING_NO_QUORUM,
	    "start m1, m2.*surely off: quorum override$",
	    [STEP_WAY_OUT] = NOTHING_SAID);
	ATF_CHECK(!shows(0, show_fence, "switch m2 off"));
	site_plug(s, BIT(0), true);
	s->fences_fail = false;
	site_run(s, 4 * PATIENCE);
	EXPECT(0, 2, STANDING_VOTER_MISSING,
	    NOTHING_SAID, [STEP_REGISTER] = REGISTER, "^first bring m2 back");
	site_free(s);
}

/* advice.3.  The preferred node may have rebooted, or lost its cables. */
#define UNLESS ", unless .* alone has quorum or clients;"
ATF_TC_WITHOUT_HEAD(race);
ATF_TC_BODY(race, tc)
{
	for (unsigned delays = 0; delays < 2; delays++) {
		struct conf *c = configure(PAIR, false);

		c->devices[1].noptions = delays;
		c->devices[1].options = calloc(1, sizeof(struct conf_option));
		ATF_REQUIRE(c->devices[1].options != NULL);
		c->devices[1].options[0] =
		    (struct conf_option){ .name = "delay", .value = "1" };
		start(c);
		site_plug(s, PAIR, false);
		for (unsigned i = 0; i < 2; i++)
			EXPECT(i, !i, STANDING_RIVAL,
			    delays ? "network, or switch only m0 off" UNLESS :
				     "network, or switch only m1 off" UNLESS,
			    NOTHING_SAID, "^why fence$", "^why fence$",
			    NOTHING_SAID);
	}
	site_free(s);
}

/* advice.3.  The peer may have booted again, and joined the lost node. */
ATF_TC_WITHOUT_HEAD(voteless);
ATF_TC_BODY(voteless, tc)
{
	struct conf *c = configure(THREE, false);

	c->quorum.two_node = true;
	c->nodes[2].votes = 0;
	start(c);
	site_plug(s, BIT(2), false);
	EXPECT(1, 2, STANDING_FENCING, "^repair its .*switch m2 off",
	    NOTHING_SAID, "^why fence$", "^why fence$", NOTHING_SAID);
	site_off(s, BIT(0));
	EXPECT(1, 2, STANDING_RIVAL, "switch only m1 off", NOTHING_SAID,
	    "^why fence$", "^why fence$", NOTHING_SAID);
	(void)site_command(s, 1, "fence-confirm", "m0");
	EXPECT(1, 2, STANDING_FENCING,
	    "^if m0 has quorum, .*otherwise.*switch m2 off.*confirm m2$",
	    NOTHING_SAID, "^why fence$", "^why fence$", NOTHING_SAID);
	(void)site_command(s, 1, "fence-confirm", "m2");
	EXPECT(1, 2, STANDING_VOTER_MISSING,
	    NOTHING_SAID, [STEP_REGISTER] = REGISTER, "^first bring m0 back");
	site_free(s);
}

/* advice.2, also after a reboot.  An array without any key shows no winner. */
ATF_TC_WITHOUT_HEAD(lost_key);
ATF_TC_BODY(lost_key, tc)
{
	start(configure(PAIR, true));
	s->m[0].keyless = true;
	site_plug(s, PAIR, false);
	EXPECT(0, 1, STANDING_LOSER,
	    "^m1 has fenced this node.*repair the network.*why quorum$",
	    [STEP_WAY_OUT] =
		"verified that m1 is off, type: fence confirm m1$");
	EXPECT(1, 0, STANDING_VOTER_MISSING, "^let it rejoin, or switch m0 off",
	    NOTHING_SAID, REGISTER, "^first bring m0", NOTHING_SAID);
	(void)site_command(s, 0, "fence-test", "");
	site_run(s, PATIENCE);
	ATF_CHECK(shows(0, show_fence_devices, "key is lost"));
	ATF_CHECK(!shows(0, show_fence_devices, "register"));
	site_boot(s, BIT(0));
	EXPECT(0, 1, STANDING_LOSER, "^m1 has probably fenced this node",
	    [STEP_WAY_OUT] = "verified that m1 is off, type: quorum unblock$");
	site_off(s, BIT(1));
	s->m[1].keyless = true;
	site_boot(s, BIT(0));
	EXPECT(0, 1, STANDING_NO_QUORUM,
	    "surely off: quorum unblock$", [STEP_WAY_OUT] = NOTHING_SAID);
	site_free(s);
}

/* advice.2 */
ATF_TC_WITHOUT_HEAD(lost_vote);
ATF_TC_BODY(lost_vote, tc)
{
	struct conf *c = configure(PAIR, false);
	unsigned loser;

	c->quorum.two_node = false;
	c->quorum.device_votes = 1;
	c->qdevice = (struct qdevice_conf){ .kind = QDEVICE_DISK,
		.path = "/dev/q",
		.timeout_us = SECOND };
	start(c);
	site_plug(s, PAIR, false);
	site_run(s, PATIENCE);
	loser = site_primary(s, 0);
	for (unsigned boots = 0; boots < 2; boots++) {
		site_boot(s, boots << loser);
		EXPECT(loser, !loser, STANDING_LOSER,
		    "^m. has won the vote.*why quorum$",
		    [STEP_WAY_OUT] = "is off, type: quorum override$");
		ATF_CHECK(!shows(loser, show_quorum, "not reach"));
	}
	site_free(s);
}

/* The site's power devices never answer a test. */
ATF_TC_WITHOUT_HEAD(test_beside_fence);
ATF_TC_BODY(test_beside_fence, tc)
{
	start(configure(THREE, false));
	site_off(s, BIT(2));
	site_run(s, PATIENCE);
	site_send_command(s, 0, "fence-test", "");
	site_run(s, PATIENCE + SECOND);
	ATF_CHECK_MATCH("a fence uses the devices", s->m[0].answer);
	site_free(s);
}

ATF_TC_WITHOUT_HEAD(each_disk);
ATF_TC_BODY(each_disk, tc)
{
	char text[LONG];

	start(configure(THREE, true));
	for (unsigned k = STEP_REGISTER; k <= STEP_RESERVE;
	     k += STEP_RESERVE - STEP_REGISTER) {
		advice_decide_step(s->m[0].node,
		    (struct next_step){ k, s->m[0].id,
			s->m[0].node->conf->devices, "DISK", true },
		    text, sizeof(text));
		ATF_CHECK_MATCH("for the disk of each volume.* DISK;", text);
	}
}

ATF_TC_WITHOUT_HEAD(paused_guests);
ATF_TC_BODY(paused_guests, tc)
{
	static const char note[] =
	    "guests with failover: reservation may be paused";

	for (unsigned pauses = 0; pauses < 2; pauses++) {
		struct conf *c = configure(THREE, true);

		ATF_REQUIRE(
		    (c->services = calloc(1, sizeof(*c->services))) != NULL);
		c->nservices = 1;
		c->services[0] = (struct conf_service){ .name = "web",
			.failover =
			    pauses ? FAILOVER_RESERVATION : FAILOVER_POWER };
		start(c);
		ATF_CHECK(!shows(0, show_status, note) &&
		    !shows(0, show_quorum, note));
		site_off(s, BIT(1) | BIT(2));
		site_run(s, PATIENCE);
		ATF_CHECK_EQ(pauses, shows(0, show_status, note));
		ATF_CHECK_EQ(pauses, shows(0, show_quorum, note));
		ATF_CHECK(shows(0, show_status, "quorum override"));
	}
}

static uint64_t
get_number(unsigned at, void (*question)(struct show *), const char *name)
{
	struct bus bus = { .work = 0 };
	struct wbuf rows;
	struct show show = { .nd = s->m[at].node, .bus = &bus, .sink = &rows };
	const uint8_t *field;
	struct rbuf r;
	uint64_t value;

	wbuf_init(&rows, SHOW_SINK_MAX);
	wbuf_init(&show.row, SHOW_SINK_MAX);
	question(&show);
	field = memmem(rows.data, rows.len, name, strlen(name));
	ATF_REQUIRE(field != NULL);
	field += strlen(name);
	rbuf_init(&r, field, rows.len - (size_t)(field - rows.data));
	ATF_REQUIRE(rbuf_u8(&r) != FIELD_NULL);
	value = rbuf_u64(&r);
	wbuf_free(&show.row);
	wbuf_free(&rows);
	return value;
}

/* Neither a lapsed lease nor a missing vote looks like a lasting state. */
ATF_TC_WITHOUT_HEAD(lease_lapses);
ATF_TC_BODY(lease_lapses, tc)
{
	uint64_t lost;

	start(configure(THREE, false));
	ATF_CHECK_EQ(0, get_number(0, show_tolerance, "degraded"));
	site_off(s, BIT(2));
	ATF_CHECK_EQ(1, get_number(0, show_tolerance, "survives"));
	site_run(s, PATIENCE);
	ATF_CHECK_EQ(0, get_number(0, show_tolerance, "survives"));
	ATF_CHECK_EQ(1, get_number(0, show_tolerance, "degraded"));
	ATF_CHECK(get_number(0, show_quorum, "since_us") > PATIENCE);

	start(configure(THREE, false));
	site_plug(s, BIT(0), false);
	for (lost = s->now; !shows(0, show_quorum, "lease expired");
	     site_run(s, MS))
		ATF_REQUIRE(s->now < lost + PATIENCE);
	ATF_CHECK(get_number(0, show_quorum, "since_us") <= s->now - lost);
	ATF_CHECK_EQ(1, get_number(0, show_tolerance, "degraded"));
	site_free(s);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, lease_lapses);
	ATF_TP_ADD_TC(tp, each_disk);
	ATF_TP_ADD_TC(tp, paused_guests);
	ATF_TP_ADD_TC(tp, three);
	ATF_TP_ADD_TC(tp, race);
	ATF_TP_ADD_TC(tp, voteless);
	ATF_TP_ADD_TC(tp, lost_key);
	ATF_TP_ADD_TC(tp, lost_vote);
	ATF_TP_ADD_TC(tp, test_beside_fence);
	return atf_no_error();
}
