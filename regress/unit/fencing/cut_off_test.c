/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests, with complete nodes and their state files, that "cut off from the
 * disks" and "off" are two durable states.  The volume recovers after the first
 * state, and the lockspace of programs after the second.  No restart, power cut
 * or member of an earlier release makes the cluster forget the victim.
 */

#include <errno.h>

#include "core/common/version.h"
#include "ipc/hello.h"
#include "ipc/proto.h"
#include "regress/rig/core/site.h"

#define VICTIM	 2 /* the machine; its name is m2 */
#define OTHERS	 (BIT(0) | BIT(1))
#define PATIENCE (20 * SECOND)

/* Level 1 closes a port of the storage; level 2, if any, is a broken switch. */
static struct conf *
configure(struct site *s, unsigned machines, bool switches)
{
	struct conf *c = site_conf(s, machines);
	struct conf_device *d = &c->devices[c->ndevices];

	strlcpy(d->name, "san", sizeof(d->name));
	strlcpy(d->agent, "fence_port", sizeof(d->agent));
	d->at_once = 1;
	d->timeout_us = 2 * SECOND;
	for (unsigned i = 0; i < c->nnodes; i++) {
		d->targets[d->ntargets++].node = c->nodes[i].id;
		c->nodes[i].levels[1] = c->nodes[i].levels[0];
		c->nodes[i].levels[0].devices[0] = (uint16_t)c->ndevices;
		c->nodes[i].nlevels = switches ? 2 : 1;
	}
	c->ndevices++;
	c->fence_tries = 2;
	c->fence_on_join_delay_us = SECOND;
	s->unfences = s->fences_fail = true;
	conf_hash(c);
	return c;
}

static void
join_both(struct site *s, unsigned at)
{
	site_join(s, at, "vol", true);
	site_join(s, at, "jobs", false);
}

/* Has the lockspace recovered, so that it grants the victim's locks? */
static bool
runs(const struct site *s, unsigned at, const char *name)
{
	struct ls_info info;

	for (unsigned i = 0; lspace_info(s->m[at].node->lspace, i, &info); i++)
		if (strcmp(info.name, name) == 0 && info.joined)
			return info.stage == LSS_RUN;
	atf_tc_fail("machine %u is not in the lockspace %s", at, name);
}

#define EXPECT(s, at, vol, jobs)                                               \
	do {                                                                   \
		SITE_REQUIRE(s, runs(s, at, "vol") == (vol));                  \
		SITE_REQUIRE(s, runs(s, at, "jobs") == (jobs));                \
	} while (0)

/* The victim's last entry; its state is 0 if there is none. */
static struct fencing_info
entry(const struct site *s, unsigned at)
{
	struct fencing_info fi, found = { .node = 0 };

	for (unsigned i = 0; fencing_info(s->m[at].node->fencing, i, &fi); i++)
		if (fi.node == s->m[VICTIM].id)
			found = fi;
	return found;
}

static bool
is_cut(const struct site *s, unsigned at)
{
	return entry(s, at).state != FS_DONE &&
	    entry(s, at).evidence == EVID_FABRIC;
}

static void
start(struct site *s, unsigned machines, unsigned members)
{
	site_boot(s, machines);
	SITE_REQUIRE(s, site_settle(s, members, PATIENCE));
}

/* The members restart together, and the first one uses both lockspaces. */
static void
restart(struct site *s, unsigned members)
{
	site_off(s, members);
	start(s, members, members);
	join_both(s, (unsigned)__builtin_ctz(members));
	site_run(s, 3 * SECOND);
}

/* The victim loses its network with a mount and a program, and runs on. */
static void
lose_victim(struct site *s, unsigned others)
{
	start(s, others | BIT(VICTIM), others | BIT(VICTIM));
	join_both(s, 0);
	join_both(s, VICTIM);
	EXPECT(s, 0, true, true);
	site_plug(s, BIT(VICTIM), false);
	SITE_REQUIRE(s, site_settle(s, others, PATIENCE));
	site_run(s, 500 * MS);
}

static struct site *
three_nodes(bool switches)
{
	struct site *s = site_new(1);

	(void)configure(s, OTHERS | BIT(VICTIM), switches);
	return s;
}

ATF_TC_WITHOUT_HEAD(later_level);
ATF_TC_BODY(later_level, tc)
{
	struct site *s = three_nodes(true);

	lose_victim(s, OTHERS);
	EXPECT(s, 0, true, false);
	ATF_CHECK(is_cut(s, 0) && is_cut(s, 1));
	/* One try of the storage level, and both of the switch. */
	ATF_CHECK_EQ(1, s->port_fences);
	ATF_CHECK_EQ(3, s->m[0].fences + s->m[1].fences);
	site_run(s, 10 * SECOND);
	EXPECT(s, 0, true, false);
	s->fences_fail = false;
	site_run(s, PATIENCE);
	ATF_CHECK(s->m[VICTIM].node == NULL);
	ATF_CHECK_EQ(EVID_POWER, entry(s, 1).evidence);
	EXPECT(s, 0, true, true);
	site_free(s);
}

/* Without a later level, the operator or the victim's return ends the wait. */
ATF_TC_WITHOUT_HEAD(storage_only);
ATF_TC_BODY(storage_only, tc)
{
	for (unsigned confirm = 0; confirm < 2; confirm++) {
		struct site *s = three_nodes(false);

		lose_victim(s, OTHERS);
		site_run(s, PATIENCE);
		EXPECT(s, 0, true, false);
		ATF_CHECK_EQ(1, s->port_fences);
		ATF_CHECK_EQ(EIO, site_command(s, 1, "fence", "m2"));
		site_run(s, 3 * SECOND);
		ATF_CHECK_EQ(2, s->port_fences);
		site_off(s, BIT(VICTIM));
		if (confirm) {
			ATF_CHECK_EQ(0,
			    site_command(s, 1, "fence-confirm", "m2"));
		} else {
			site_plug(s, BIT(VICTIM), true);
			start(s, BIT(VICTIM), OTHERS | BIT(VICTIM));
		}
		site_run(s, SECOND);
		EXPECT(s, 0, true, true);
		ATF_CHECK_EQ(2, s->port_fences);
		site_free(s);
	}
}

/* A victim without quorum and without programs needs no second state. */
ATF_TC_WITHOUT_HEAD(mounts_only);
ATF_TC_BODY(mounts_only, tc)
{
	struct site *s = three_nodes(true);

	start(s, OTHERS | BIT(VICTIM), OTHERS | BIT(VICTIM));
	join_both(s, 0);
	site_join(s, VICTIM, "vol", true);
	site_plug(s, BIT(VICTIM), false);
	site_run(s, 5 * SECOND);
	ATF_CHECK_EQ(FS_DONE, entry(s, 0).state);
	ATF_CHECK_EQ(1, s->m[0].fences + s->m[1].fences);
	restart(s, OTHERS);
	EXPECT(s, 0, true, true);
	site_free(s);
}

/* No device works after the first fence, so only the state files can tell. */
ATF_TC_WITHOUT_HEAD(both_states_are_durable);
ATF_TC_BODY(both_states_are_durable, tc)
{
	struct site *s = three_nodes(false);

	lose_victim(s, OTHERS);
	s->ports_fail = true;
	for (unsigned i = 0; i < 4; i++) {
		/* A start without quorum rewrites the file, too. */
		site_off(s, OTHERS);
		site_boot(s, BIT(i % 2));
		site_run(s, 5 * SECOND);
		restart(s, OTHERS);
		ATF_CHECK(is_cut(s, 0) && is_cut(s, 1));
		EXPECT(s, 0, true, false);
	}
	site_off(s, BIT(VICTIM));
	ATF_CHECK_EQ(0, site_command(s, 0, "fence-confirm", "m2"));
	for (unsigned i = 0; i < 2; i++) {
		restart(s, OTHERS);
		ATF_CHECK_EQ(0, entry(s, 0).state);
		EXPECT(s, 0, true, true);
	}
	site_free(s);
}

/* A restart does not turn a pending fence into "cut off". */
ATF_TC_WITHOUT_HEAD(pending_stays_pending);
ATF_TC_BODY(pending_stays_pending, tc)
{
	struct site *s = three_nodes(false);

	s->ports_fail = true;
	lose_victim(s, OTHERS);
	for (unsigned i = 0; i < 2; i++) {
		restart(s, OTHERS);
		EXPECT(s, 0, false, false);
	}
	s->ports_fail = false;
	site_run(s, PATIENCE);
	EXPECT(s, 0, true, false);
	restart(s, OTHERS);
	EXPECT(s, 0, true, false);
	site_free(s);
}

/* Mounts can write their data as soon as the victim is cut off. */
ATF_TC_WITHOUT_HEAD(cluster_stop);
ATF_TC_BODY(cluster_stop, tc)
{
	struct site *s = three_nodes(false);

	s->ports_fail = true;
	lose_victim(s, OTHERS);
	ATF_CHECK_EQ(EBUSY, site_command(s, 0, "cluster-stop", ""));
	s->ports_fail = false;
	site_run(s, PATIENCE);
	/* The reply comes only when the mounts have ended. */
	ATF_CHECK_EQ(UINT32_MAX, site_command(s, 0, "cluster-stop", ""));
	restart(s, OTHERS);
	EXPECT(s, 0, true, false);
	site_free(s);
}

/* The victim may have had a quorum override while the last node was off. */
ATF_TC_WITHOUT_HEAD(last_node_fences_again);
ATF_TC_BODY(last_node_fences_again, tc)
{
	struct site *s = site_new(1);
	struct conf *c = configure(s, BIT(0) | BIT(VICTIM), false);

	c->quorum.device_votes = 1;
	c->qdevice.timeout_us = SECOND;
	conf_hash(c);
	lose_victim(s, BIT(0));
	EXPECT(s, 0, true, false);
	for (unsigned i = 0; i < 4; i++) {
		s->ports_fail = i % 2 == 0;
		restart(s, BIT(0));
		EXPECT(s, 0, !s->ports_fail, false);
	}
	site_free(s);
}

/* With two_node the victim may join any lockspace later. */
ATF_TC_WITHOUT_HEAD(two_node);
ATF_TC_BODY(two_node, tc)
{
	struct site *s = site_new(1);
	struct conf *c = configure(s, BIT(0) | BIT(VICTIM), false);

	c->quorum.two_node = true;
	conf_hash(c);
	start(s, BIT(0) | BIT(VICTIM), BIT(0) | BIT(VICTIM));
	site_join(s, 0, "vol", true);
	site_off(s, BIT(VICTIM));
	site_run(s, 5 * SECOND);
	ATF_CHECK(is_cut(s, 0) && runs(s, 0, "vol"));
	/* No lockspace waits, so the operator's fence succeeds. */
	(void)site_command(s, 0, "fence", "m2");
	site_run(s, 5 * SECOND);
	ATF_CHECK_EQ(0, s->m[0].error);
	site_join(s, 0, "jobs", false);
	EXPECT(s, 0, true, false);
	ATF_CHECK_EQ(0, site_command(s, 0, "fence-confirm", "m2"));
	EXPECT(s, 0, true, true);
	site_free(s);
}

/* Beside an earlier release the storage fence fails, until the upgrade. */
ATF_TC_WITHOUT_HEAD(earlier_member);
ATF_TC_BODY(earlier_member, tc)
{
	struct site *s = three_nodes(false);

	s->m[1].lacks = FEATURE_CUT;
	lose_victim(s, OTHERS);
	site_run(s, 5 * SECOND);
	ATF_CHECK(entry(s, 0).state == FS_PENDING && !is_cut(s, 0));
	EXPECT(s, 0, false, false);
	s->m[1].lacks = 0;
	start(s, BIT(1), OTHERS);
	site_run(s, PATIENCE);
	EXPECT(s, 0, true, false);
	site_free(s);
}

/* Only the first version, which knows no mounts, also stops the volume. */
ATF_TC_WITHOUT_HEAD(earlier_release_joins);
ATF_TC_BODY(earlier_release_joins, tc)
{
	static const uint64_t lacks[] = { FEATURE_CUT, ~FEATURES_FIRST };

	for (unsigned i = 0; i < NITEMS(lacks); i++) {
		struct site *s = three_nodes(false);

		lose_victim(s, OTHERS);
		restart(s, OTHERS);
		s->m[1].lacks = lacks[i];
		start(s, BIT(1), OTHERS);
		site_run(s, PATIENCE);
		EXPECT(s, 0, i == 0, false);
		s->m[1].lacks = 0;
		start(s, BIT(1), OTHERS);
		site_run(s, PATIENCE);
		ATF_CHECK(is_cut(s, 0) && is_cut(s, 1));
		EXPECT(s, 0, true, false);
		site_free(s);
	}
}

/* An earlier release completes the fence of a suspect, and stores no victim. */
static void
forget_victim(struct site *s, unsigned at)
{
	struct action *file = s->m[at].state;
	struct member_stored st;
	unsigned n = 0;
	struct wbuf w;

	ATF_REQUIRE(member_stored_decode(&st, file->data, file->len));
	for (unsigned i = 0; i < st.n; i++)
		if (!st.members[i].victim)
			st.members[n++] = st.members[i];
	st.n = n;
	wbuf_init(&w, file->len);
	member_stored_encode(&st, &w);
	memcpy(file->data, w.data, w.len);
	file->len = w.len;
	wbuf_free(&w);
}

ATF_TC_WITHOUT_HEAD(earlier_leader_forgets);
ATF_TC_BODY(earlier_leader_forgets, tc)
{
	struct site *s = three_nodes(false);

	s->m[0].lacks = FEATURE_CUT;
	lose_victim(s, OTHERS);
	site_off(s, OTHERS);
	start(s, OTHERS, OTHERS);
	site_run(s, 3 * SECOND);
	ATF_CHECK_EQ(FS_DONE, entry(s, 1).state);
	site_off(s, OTHERS);
	forget_victim(s, 0);
	s->m[0].lacks = 0;
	restart(s, OTHERS);
	EXPECT(s, 0, true, false);
	site_free(s);
}

/* After the upgrade such a fence continues, unless its victim is back. */
ATF_TC_WITHOUT_HEAD(upgrade_reopens);
ATF_TC_BODY(upgrade_reopens, tc)
{
	struct site *s = three_nodes(true);

	s->m[1].lacks = FEATURE_CUT;
	lose_victim(s, OTHERS);
	restart(s, OTHERS);
	ATF_CHECK_EQ(FS_DONE, entry(s, 0).state);
	EXPECT(s, 0, true, false);
	s->fences_fail = false;
	s->m[1].lacks = 0;
	start(s, BIT(1), OTHERS);
	site_run(s, 5 * SECOND);
	ATF_CHECK_EQ(EVID_POWER, entry(s, 0).evidence);
	EXPECT(s, 0, true, true);
	site_free(s);
}

static unsigned watched; /* the machine whose state file is watched */
static uint64_t old_base;

/* Unplugs all machines when the watched one has entered a new view. */
static void
unplug_at_entry(struct site *s, unsigned machine)
{
	if (machine == watched &&
	    member_get_stored(s->m[machine].node->member)->prim_epoch >
		old_base)
		site_plug(s, BIT(SITE_MACHINES) - 1, false);
}

/* Machine 1 enters a view, and receives no fence table. */
static void
enter_without_table(struct site *s, unsigned machines)
{
	site_boot(s, machines);
	watched = 1;
	old_base = member_get_stored(s->m[1].node->member)->prim_epoch;
	s->oracle = unplug_at_entry;
	while (!s->m[1].unplugged) {
		SITE_REQUIRE(s, s->now < 10 * PATIENCE);
		site_run(s, 10);
	}
	s->oracle = NULL;
	ATF_REQUIRE(!member_get_stored(s->m[1].node->member)->whole);
	site_off(s, ~BIT(VICTIM));
	site_plug(s, (BIT(SITE_MACHINES) - 1) & ~BIT(VICTIM), true);
}

/* Machine 1 has never met the victim, and leads after the power cut. */
ATF_TC_WITHOUT_HEAD(survivor_missed_the_fence);
ATF_TC_BODY(survivor_missed_the_fence, tc)
{
	const unsigned rest = BIT(3) | BIT(4);
	struct site *s = site_new(1);
	struct member_stored st;
	struct action *file;

	(void)configure(s, OTHERS | BIT(VICTIM) | rest, false);
	start(s, OTHERS | rest, OTHERS | rest);
	site_off(s, BIT(1));
	SITE_REQUIRE(s, site_settle(s, BIT(0) | rest, PATIENCE));
	lose_victim(s, BIT(0) | rest);
	enter_without_table(s, OTHERS | rest);
	/* Its own file suffices, although only others knew of the victim. */
	file = s->m[1].state;
	ATF_REQUIRE(member_stored_decode(&st, file->data, file->len));
	ATF_CHECK(st.n == 5 && st.members[4].node == s->m[VICTIM].id);
	restart(s, BIT(1) | rest);
	ATF_CHECK_EQ(0, site_command(s, 1, "fence-confirm", "m0"));
	EXPECT(s, 1, true, false);
	site_free(s);
}

/* Only the quorum disk can tell machine 1 of the victim. */
ATF_TC_WITHOUT_HEAD(device_knows_the_victim);
ATF_TC_BODY(device_knows_the_victim, tc)
{
	struct site *s = site_new(1);
	struct conf *c = configure(s, OTHERS | BIT(VICTIM), false);

	c->quorum.device_votes = 2;
	c->qdevice.timeout_us = SECOND;
	conf_hash(c);
	start(s, OTHERS | BIT(VICTIM), OTHERS | BIT(VICTIM));
	site_event(s, VICTIM, &(struct event){ .type = EV_STOP });
	SITE_REQUIRE(s, site_settle(s, OTHERS, PATIENCE));
	site_run(s, SECOND);
	site_off(s, BIT(1));
	SITE_REQUIRE(s, site_settle(s, BIT(0), PATIENCE));
	start(s, BIT(VICTIM), BIT(0) | BIT(VICTIM));
	join_both(s, VICTIM);
	site_plug(s, BIT(VICTIM), false);
	s->m[VICTIM].no_disk = true;
	SITE_REQUIRE(s, site_settle(s, BIT(0), PATIENCE));
	site_run(s, SECOND);
	enter_without_table(s, BIT(1));
	restart(s, BIT(1));
	ATF_CHECK_EQ(0, site_command(s, 1, "fence-confirm", "m0"));
	EXPECT(s, 1, true, false);
	site_free(s);
}

/* The byte that earlier releases read as a flag counts the cut victims. */
ATF_TC_WITHOUT_HEAD(state_file);
ATF_TC_BODY(state_file, tc)
{
	/* Version, epochs, leader, count, and 11 bytes for each entry. */
	const size_t whole = 2 + 8 + 8 + 2 + 4 + 3 * 11;
	struct site *s = three_nodes(false);
	struct member_stored st;
	struct action *file;

	lose_victim(s, OTHERS);
	site_off(s, OTHERS);
	for (unsigned i = 0; i < 2; i++) {
		file = s->m[i].state;
		ATF_CHECK_EQ(2, file->data[whole]);
		file->data[whole] = 1;
		ATF_REQUIRE(member_stored_decode(&st, file->data, file->len));
		ATF_CHECK(st.whole && st.members[2].victim);
	}
	s->ports_fail = true;
	restart(s, OTHERS);
	EXPECT(s, 0, false, false);
	site_free(s);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, later_level);
	ATF_TP_ADD_TC(tp, storage_only);
	ATF_TP_ADD_TC(tp, mounts_only);
	ATF_TP_ADD_TC(tp, both_states_are_durable);
	ATF_TP_ADD_TC(tp, pending_stays_pending);
	ATF_TP_ADD_TC(tp, cluster_stop);
	ATF_TP_ADD_TC(tp, last_node_fences_again);
	ATF_TP_ADD_TC(tp, two_node);
	ATF_TP_ADD_TC(tp, earlier_member);
	ATF_TP_ADD_TC(tp, earlier_release_joins);
	ATF_TP_ADD_TC(tp, earlier_leader_forgets);
	ATF_TP_ADD_TC(tp, upgrade_reopens);
	ATF_TP_ADD_TC(tp, survivor_missed_the_fence);
	ATF_TP_ADD_TC(tp, device_knows_the_victim);
	ATF_TP_ADD_TC(tp, state_file);
	return atf_no_error();
}
