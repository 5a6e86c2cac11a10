/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests, with complete nodes, that a storage fence frees no volume on a disk
 * that it misses, and that a reload cannot replace a node that awaits its fence
 * by another machine.
 */

#include "core/common/version.h"
#include "regress/rig/core/site.h"

#define VICTIM	 2 /* the machine; its name is m2 */
#define OTHERS	 (BIT(0) | BIT(1))
#define ALL	 (OTHERS | BIT(VICTIM))
#define PATIENCE (20 * SECOND)
#define PID	 100 /* of site_join()'s mounts */

/* A gap in the levels of the victim alone, or of the other nodes alone. */
enum finding {
	FULL,
	UNKNOWN,
	OTHERS_GAP,
	VICTIM_GAP,
	GAP
};

/* Level 1 closes a port of the storage, and level 2 is a broken switch. */
static struct site *
start_site(uint64_t lacks)
{
	struct site *s = site_new(1);
	struct conf *c = site_conf(s, ALL);
	struct conf_device *d = &c->devices[c->ndevices];

	*d = (struct conf_device){ .name = "san",
		.agent = "fence_port",
		.at_once = 1,
		.timeout_us = 2 * SECOND };
	for (unsigned i = 0; i < c->nnodes; i++) {
		d->targets[d->ntargets++].node = c->nodes[i].id;
		c->nodes[i].levels[1] = c->nodes[i].levels[0];
		c->nodes[i].levels[0].devices[0] = (uint16_t)c->ndevices;
		c->nodes[i].nlevels = 2;
	}
	/* The site cannot run this device, but mounts wait for a verdict. */
	*++d = (struct conf_device){ .name = "scsi",
		.agent = "fence_scsi",
		.noptions = 1,
		.options = calloc(1, sizeof(*d->options)) };
	ATF_REQUIRE(d->options != NULL);
	*d->options = (struct conf_option){ .name = "devices", .value = "/d" };
	c->ndevices += 2;
	c->fence_on_join_delay_us = SECOND;
	conf_hash(c);
	s->unfences = s->fences_fail = true;
	s->m[1].lacks = lacks;
	site_boot(s, ALL);
	SITE_REQUIRE(s, site_settle(s, ALL, PATIENCE));
	return s;
}

/* The volume "good" is always covered. */
static void
report(struct site *s, unsigned at, enum finding found)
{
	struct coverage row = { .pid = PID, .fs = "vol", .cause = "sdb" };
	uint64_t victim = coverage_bit(s->m[VICTIM].id);
	struct event ev = { .type = EV_COVERAGE };
	struct wbuf w;

	if (found >= OTHERS_GAP) {
		row.verdict = COVERAGE_GAP;
		row.nodes = (found != OTHERS_GAP ? victim : 0) |
		    (found != VICTIM_GAP ? ~victim : 0);
	} else if (found == UNKNOWN) {
		row.verdict = COVERAGE_UNKNOWN;
	}
	wbuf_init(&w, 1024);
	coverage_put(&w, &(struct coverage){ .pid = PID, .fs = "good" });
	coverage_put(&w, &row);
	ev.data = w.data;
	ev.len = w.len;
	site_event(s, at, &ev);
	wbuf_free(&w);
	site_run(s, 100 * MS);
}

static void
mount_both(struct site *s, unsigned at, enum finding found)
{
	site_join(s, at, "good", true);
	site_join(s, at, "vol", true);
	report(s, at, found);
}

static struct ls_info
find_space(const struct site *s, const char *name)
{
	struct ls_info info;

	for (unsigned i = 0; lspace_info(s->m[0].node->lspace, i, &info); i++)
		if (strcmp(info.name, name) == 0 && info.joined)
			return info;
	atf_tc_fail("machine 0 is not in the lockspace %s", name);
}

static bool
runs(const struct site *s, const char *name)
{
	return find_space(s, name).stage == LSS_RUN;
}

static void
lose_victim(struct site *s)
{
	site_plug(s, BIT(VICTIM), false);
	SITE_REQUIRE(s, site_settle(s, OTHERS, PATIENCE));
	site_run(s, 3 * SECOND);
}

static void
restart_others(struct site *s)
{
	site_off(s, OTHERS);
	site_boot(s, OTHERS);
	SITE_REQUIRE(s, site_settle(s, OTHERS, PATIENCE));
	site_run(s, 3 * SECOND);
}

/* The victim's mount gets two verdicts.  Does the fence free the volume? */
static bool
frees(uint64_t lacks, enum finding first, enum finding then)
{
	struct site *s = start_site(lacks);
	bool freed;

	mount_both(s, 0, FULL);
	mount_both(s, VICTIM, first);
	report(s, VICTIM, then);
	lose_victim(s);
	SITE_REQUIRE(s, s->port_fences > 0);
	SITE_REQUIRE(s, runs(s, "good") || (lacks & FEATURE_CUT) != 0);
	freed = runs(s, "vol");
	site_free(s);
	return freed;
}

ATF_TC_WITHOUT_HEAD(verdicts);
ATF_TC_BODY(verdicts, tc)
{
	ATF_CHECK(frees(0, FULL, FULL));
	ATF_CHECK(frees(0, UNKNOWN, UNKNOWN));
	ATF_CHECK(frees(0, FULL, OTHERS_GAP));
	ATF_CHECK(frees(0, GAP, FULL));
	ATF_CHECK(!frees(0, GAP, GAP));
	ATF_CHECK(!frees(0, FULL, GAP));
	ATF_CHECK(!frees(0, GAP, UNKNOWN));
}

ATF_TC_WITHOUT_HEAD(earlier_releases);
ATF_TC_BODY(earlier_releases, tc)
{
	static const uint64_t releases[] = { FEATURES_SECOND, FEATURES_THIRD,
		FEATURES_FOURTH };

	for (size_t i = 0; i < NITEMS(releases); i++) {
		uint64_t lacks = FEATURES & ~releases[i];

		ATF_CHECK(!frees(lacks, GAP, GAP));
		/* They would not understand LO_EXPOSED. */
		ATF_CHECK(frees(lacks, FULL, GAP));
	}
}

/* The name in "devices" leads to the volume's disk on the victim only. */
ATF_TC_WITHOUT_HEAD(survivor_sees_gap);
ATF_TC_BODY(survivor_sees_gap, tc)
{
	for (unsigned v = OTHERS_GAP; v <= GAP; v++) {
		struct site *s = start_site(0);

		mount_both(s, 0, v);
		mount_both(s, VICTIM, FULL);
		lose_victim(s);
		SITE_REQUIRE(s, runs(s, "good"));
		SITE_REQUIRE(s, runs(s, "vol") == (v == OTHERS_GAP));
		site_free(s);
	}
}

/* The victim's mount has not been checked, as on an earlier release. */
ATF_TC_WITHOUT_HEAD(earlier_victim);
ATF_TC_BODY(earlier_victim, tc)
{
	struct site *s = start_site(FEATURE_0_3);

	mount_both(s, 0, GAP);
	mount_both(s, VICTIM, FULL);
	report(s, 1, GAP);
	lose_victim(s);
	site_run(s, PATIENCE);
	SITE_REQUIRE(s, s->port_fences > 0 && !runs(s, "vol"));
	s->fences_fail = false;
	site_run(s, 2 * PATIENCE);
	SITE_REQUIRE(s, runs(s, "vol") && runs(s, "good"));
	site_free(s);
}

ATF_TC_WITHOUT_HEAD(ways_out);
ATF_TC_BODY(ways_out, tc)
{
	for (unsigned way = 0; way < 3; way++) {
		struct site *s = start_site(0);

		mount_both(s, 0, GAP);
		mount_both(s, VICTIM, GAP);
		lose_victim(s);
		SITE_REQUIRE(s, runs(s, "good") && !runs(s, "vol"));
		ATF_REQUIRE(find_space(s, "vol").gap != NULL);
		site_off(s, BIT(VICTIM));
		if (way == 0) {
			s->fences_fail = false;
		} else if (way == 1) {
			ATF_CHECK_EQ(0,
			    site_command(s, 0, "fence-confirm", "m2"));
		} else {
			site_plug(s, BIT(VICTIM), true);
			site_boot(s, BIT(VICTIM));
		}
		site_run(s, PATIENCE);
		SITE_REQUIRE(s, runs(s, "vol"));
		site_free(s);
	}
}

/* After a restart of the others, only their own verdicts are known. */
ATF_TC_WITHOUT_HEAD(cold_start);
ATF_TC_BODY(cold_start, tc)
{
	for (unsigned v = FULL; v <= GAP; v++) {
		struct site *s = start_site(0);

		mount_both(s, VICTIM, GAP);
		lose_victim(s);
		restart_others(s);
		site_join(s, 0, "good", true);
		site_join(s, 0, "vol", true);
		SITE_REQUIRE(s, !runs(s, "vol"));
		report(s, 0, v);
		SITE_REQUIRE(s, runs(s, "good"));
		SITE_REQUIRE(s, runs(s, "vol") == (v <= UNKNOWN));
		report(s, 0, GAP);
		SITE_REQUIRE(s, runs(s, "good") && !runs(s, "vol"));
		site_free(s);
	}
}

static bool
is_refused(const struct site *s, const struct conf *c)
{
	char why[256];

	return !node_conf_applicable(s->m[0].node, c, why, sizeof(why)) &&
	    strstr(why, "m2 awaits its fence") != NULL;
}

static struct site *
lose_unfenced(void)
{
	struct site *s = site_new(1);

	(void)site_conf(s, ALL);
	s->unfences = s->fences_fail = true;
	site_boot(s, ALL);
	SITE_REQUIRE(s, site_settle(s, ALL, PATIENCE));
	site_join(s, VICTIM, "jobs", false);
	lose_victim(s);
	return s;
}

ATF_TC_WITHOUT_HEAD(spare_machine);
ATF_TC_BODY(spare_machine, tc)
{
	struct site *s = lose_unfenced();
	struct conf *spare = site_conf(s, ALL);

	strlcpy(spare->nodes[VICTIM].links[0], "192.0.2.9", CONF_ADDR_LEN);
	ATF_CHECK(is_refused(s, spare));
	(void)site_conf(s, OTHERS);
	site_reload(s, OTHERS);
	ATF_CHECK(is_refused(s, spare));
	ATF_CHECK(!is_refused(s, s->confs[0]));
	restart_others(s);
	ATF_CHECK(is_refused(s, spare));
	site_off(s, BIT(VICTIM));
	ATF_CHECK_EQ(0, site_command(s, 0, "fence-confirm", "m2"));
	ATF_CHECK(!is_refused(s, spare));
	site_free(s);
}

/* The next configuration, with a second link. */
static struct conf *
add_link(struct site *s)
{
	struct conf *both = site_conf(s, ALL);

	both->nlinks = 2;
	for (unsigned i = 0; i < both->nnodes; i++)
		snprintf(both->nodes[i].links[1], CONF_ADDR_LEN, "192.0.2.%u",
		    i + 1);
	return both;
}

/* Would a reload that changes the victim's address on this link be refused? */
static bool
refuses_change(const struct site *s, const struct conf *both, unsigned link)
{
	struct conf spare = *both;

	strlcpy(spare.nodes[VICTIM].links[link], "192.0.2.9", CONF_ADDR_LEN);
	return is_refused(s, &spare);
}

/* The old address stays at first, beside the new one. */
ATF_TC_WITHOUT_HEAD(spare_in_two_steps);
ATF_TC_BODY(spare_in_two_steps, tc)
{
	struct site *s = lose_unfenced();
	struct conf *both = add_link(s);
	struct conf spare = *both;

	spare.nbefore = 1;
	strlcpy(spare.links[0].name, "before", sizeof(spare.links[0].name));
	ATF_CHECK(is_refused(s, &spare)); /* reload --confirm */
	ATF_CHECK(!is_refused(s, both));
	site_reload(s, OTHERS);
	ATF_CHECK(refuses_change(s, both, 0));
	ATF_CHECK(!refuses_change(s, both, 1));
	site_free(s);
}

/* Between the two steps the members restart, all at once or one by one. */
ATF_TC_WITHOUT_HEAD(spare_after_restarts);
ATF_TC_BODY(spare_after_restarts, tc)
{
	for (int together = 0; together < 2; together++) {
		struct site *s = lose_unfenced();
		struct conf *both = add_link(s);

		site_reload(s, OTHERS);
		for (unsigned i = 0; i < 2 && !together; i++) {
			site_off(s, BIT(i));
			site_boot(s, BIT(i));
			SITE_REQUIRE(s, site_settle(s, OTHERS, PATIENCE));
		}
		if (together)
			restart_others(s);
		ATF_CHECK(!is_refused(s, both));
		ATF_CHECK(refuses_change(s, both, 0));
		site_off(s, BIT(VICTIM));
		ATF_CHECK_EQ(0, site_command(s, 0, "fence-confirm", "m2"));
		ATF_CHECK(!refuses_change(s, both, 0));
		site_free(s);
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, verdicts);
	ATF_TP_ADD_TC(tp, earlier_releases);
	ATF_TP_ADD_TC(tp, survivor_sees_gap);
	ATF_TP_ADD_TC(tp, earlier_victim);
	ATF_TP_ADD_TC(tp, ways_out);
	ATF_TP_ADD_TC(tp, cold_start);
	ATF_TP_ADD_TC(tp, spare_machine);
	ATF_TP_ADD_TC(tp, spare_in_two_steps);
	ATF_TP_ADD_TC(tp, spare_after_restarts);
	return atf_no_error();
}
