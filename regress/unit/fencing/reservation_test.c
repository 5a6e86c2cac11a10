/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests, with complete nodes, when driver: reservation registers, which volumes
 * its fence frees, which reloads it refuses, when a node proves its access or
 * starts over, and that a node that has lost a fence stays out.
 */

#include <errno.h>

#include "config/conf_reservation.h"
#include "core/common/version.h"
#include "core/show/show_row.h"
#include "ipc/standby.h"
#include "regress/rig/core/site.h"

#define VICTIM	 2
#define OTHERS	 (BIT(0) | BIT(1))
#define ALL	 (OTHERS | BIT(VICTIM))
#define PATIENCE (20 * SECOND)
#define PID	 100 /* of site_join()'s mounts */

/* Each letter of volumes is the name of one. */
static struct conf *
configure(struct site *s, unsigned machines, const char *volumes)
{
	struct conf *c = site_conf(s, machines);

	c->devices[0] = (struct conf_device){ .name = "disk",
		.driver = DRIVER_RESERVATION,
		.at_once = 1,
		.timeout_us = 2 * SECOND };
	c->ndevices = 1;
	for (unsigned i = 0; i < c->nnodes; i++) {
		c->devices->targets[c->devices->ntargets++].node =
		    c->nodes[i].id;
		c->nodes[i].levels[0].devices[0] = 0;
	}
	for (c->nfs = 0; volumes[c->nfs] != '\0'; c->nfs++) {
		c->fs[c->nfs].name[0] = volumes[c->nfs];
		snprintf(c->fs[c->nfs].device, CONF_PATH_LEN, "/dev/%c",
		    volumes[c->nfs]);
	}
	c->quorum.two_node = c->nnodes == 2;
	c->fence_on_join_delay_us = SECOND;
	conf_hash(c);
	return c;
}

static struct site *
start_site(unsigned machines, const char *volumes)
{
	struct site *s = site_new(1);

	(void)configure(s, machines, volumes);
	s->unfences = true;
	site_boot(s, machines);
	SITE_REQUIRE(s, site_settle(s, machines, PATIENCE));
	site_run(s, SECOND);
	return s;
}

static void
reload(struct site *s, unsigned machines, const char *volumes)
{
	(void)configure(s, machines, volumes);
	site_reload(s, machines);
}

/* The parent finds each volume covered, as it may before or after a reload. */
static void
mount(struct site *s, unsigned at, const char *name)
{
	struct event ev = { .type = EV_COVERAGE };
	struct wbuf w;

	site_join(s, at, name, true);
	wbuf_init(&w, 1024);
	coverage_put(&w, &(struct coverage){ .pid = PID, .fs = "a" });
	coverage_put(&w, &(struct coverage){ .pid = PID, .fs = "b" });
	ev.data = w.data;
	ev.len = w.len;
	site_event(s, at, &ev);
	wbuf_free(&w);
	site_run(s, 100 * MS);
}

static bool
runs(const struct site *s, const char *name)
{
	struct ls_info info;

	for (unsigned i = 0; lspace_info(s->m[0].node->lspace, i, &info); i++)
		if (strcmp(info.name, name) == 0)
			return info.joined && info.stage == LSS_RUN;
	return false;
}

static void
lose_victim(struct site *s)
{
	site_plug(s, BIT(VICTIM), false);
	SITE_REQUIRE(s, site_settle(s, OTHERS, PATIENCE));
	site_run(s, 3 * SECOND);
}

static bool
refuses(struct site *s, const struct conf *c, const char *text)
{
	char why[256];

	return !node_conf_applicable(s->m[0].node, c, why, sizeof(why)) &&
	    strstr(why, text) != NULL;
}

static void
fail_at_key(void *arg, const char *key)
{
	atf_tc_fail("%s needs a stop", key);
}

/* A reload changes the keys for LIO, once all members know them. */
ATF_TC_WITHOUT_HEAD(lio_keys);
ATF_TC_BODY(lio_keys, tc)
{
	for (unsigned old = 0; old < 2; old++) {
		struct site *s = site_new(1);
		const struct conf *before = configure(s, ALL, "a");
		struct conf *c;

		s->m[1].lacks = old ? FEATURE_0_5 : 0;
		s->unfences = true;
		site_boot(s, ALL);
		SITE_REQUIRE(s, site_settle(s, ALL, PATIENCE));
		c = configure(s, ALL, "a");
		ATF_CHECK(!refuses(s, c, ""));
		c->devices->lio = true;
		ATF_CHECK_EQ(old, refuses(s, c, "lio needs clusterd 0.5.0"));
		c->devices->wait_us = 90 * SECOND;
		c->devices->timeout_us = 150 * SECOND;
		ATF_CHECK_EQ(old, refuses(s, c, "wait needs clusterd 0.5.0"));
		node_conf_list_fixed(before, c, fail_at_key, NULL);
		site_free(s);
	}
}

/* unfence.7 */
ATF_TC_WITHOUT_HEAD(added_volume);
ATF_TC_BODY(added_volume, tc)
{
	struct site *s = start_site(ALL, "b");

	ATF_CHECK(s->m[0].registrations == 1 && s->m[0].unkeyed == 1);
	s->unfences_fail = true;
	reload(s, ALL, "ab");
	mount(s, 0, "a");
	mount(s, 0, "b");
	site_run(s, 2 * SECOND);
	ATF_CHECK(!runs(s, "a") && runs(s, "b"));
	ATF_CHECK(s->m[0].registrations > 2 && s->m[0].unkeyed == 1);
	s->unfences_fail = false;
	site_run(s, PATIENCE);
	ATF_CHECK(runs(s, "a"));
	/* Neither a fence nor a volume's removal registers. */
	s->m[0].registrations = 0;
	mount(s, VICTIM, "a");
	lose_victim(s);
	ATF_CHECK(s->m[VICTIM].keyless && runs(s, "a"));
	reload(s, OTHERS | BIT(VICTIM), "a");
	site_run(s, SECOND);
	ATF_CHECK_EQ(0, s->m[0].registrations);
	site_free(s);
}

/* Both nodes have mounted b.  Does a fence after the reload free it? */
static bool
frees(const char *before, const char *after, bool registers, uint64_t pause)
{
	struct site *s = start_site(ALL, before);
	bool freed;

	mount(s, 0, "b");
	mount(s, VICTIM, "b");
	s->unfences_fail = !registers;
	if (pause == 0)
		site_plug(s, BIT(VICTIM), false);
	reload(s, ALL, after);
	site_run(s, pause);
	lose_victim(s);
	SITE_REQUIRE(s, s->m[VICTIM].keyless);
	freed = runs(s, "b");
	site_free(s);
	return freed;
}

/* lspace_cover.6 */
ATF_TC_WITHOUT_HEAD(covered_volumes);
ATF_TC_BODY(covered_volumes, tc)
{
	ATF_CHECK(frees("ab", "ab", true, SECOND));
	ATF_CHECK(frees("a", "ab", true, SECOND));
	ATF_CHECK(!frees("a", "a", true, SECOND));
	ATF_CHECK(!frees("a", "ab", false, SECOND));
	ATF_CHECK(!frees("ab", "a", true, SECOND));
	ATF_CHECK(!frees("ab", "a", true, 0));
}

ATF_TC_WITHOUT_HEAD(refused_reloads);
ATF_TC_BODY(refused_reloads, tc)
{
	struct site *s = start_site(ALL, "a");
	struct conf *more = configure(s, ALL, "ab");
	struct conf *other = configure(s, ALL, "a");

	ATF_CHECK(!refuses(s, more, ""));
	strlcpy(other->fs->device, "/dev/alias", CONF_PATH_LEN);
	ATF_CHECK(refuses(s, other, "remove the volume with one reload"));
	mount(s, 1, KERNEL_SPACE "b");
	ATF_CHECK(refuses(s, more, "first unmount it"));
	site_free(s);
	s = start_site(ALL, "a");
	more = configure(s, ALL, "ab");
	other = configure(s, ALL, "a");
	mount(s, 1, "b");
	ATF_CHECK(refuses(s, more, "first unmount it"));
	mount(s, VICTIM, "a");
	s->fences_hang = true;
	lose_victim(s);
	other->nfs = 0;
	ATF_CHECK(refuses(s, other, "m2 awaits its fence"));
	site_free(s);
}

/* fencing_key.3 */
ATF_TC_WITHOUT_HEAD(no_registration_after_fence);
ATF_TC_BODY(no_registration_after_fence, tc)
{
	struct site *s = start_site(OTHERS, "a");

	mount(s, 0, "a");
	s->unfences_fail = true;
	reload(s, OTHERS, "ab");
	site_off(s, BIT(1));
	site_run(s, PATIENCE);
	ATF_CHECK(site_primary(s, 0) && s->m[0].fences == 0);
	s->unfences_fail = false;
	site_run(s, 4 * PATIENCE);
	ATF_CHECK(s->m[0].fences == 1 && runs(s, "a"));

	/* The same holds at a cold start. */
	site_off(s, BIT(0));
	s->m[0].fences = 0;
	s->unfences_fail = true;
	site_boot(s, BIT(0));
	site_run(s, 3 * SECOND);
	(void)site_command(s, 0, "quorum-unblock", "");
	site_run(s, PATIENCE);
	ATF_CHECK(site_primary(s, 0) && s->m[0].fences == 0);
	s->unfences_fail = false;
	mount(s, 0, "a");
	site_run(s, 4 * PATIENCE);
	ATF_CHECK(s->m[0].fences == 1 && runs(s, "a"));
	site_free(s);
}

/* Does the answer to "fence-devices" on that machine contain the text? */
static bool
shows(struct site *s, unsigned at, const char *text)
{
	struct node *n = s->m[at].node;
	struct show show = { .nd = n, .bus = &n->bus };
	struct action *act;
	struct actions out;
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

static void
test_devices(struct site *s, unsigned at)
{
	site_send_command(s, at, "fence-test", "");
	site_run(s, 3 * PATIENCE);
}

/* node_proof.1, on a node that cannot start over, because it has a mount. */
ATF_TC_WITHOUT_HEAD(proof_before_mount);
ATF_TC_BODY(proof_before_mount, tc)
{
	for (enum fence_plug p = PLUG_UNSAFE; p <= PLUG_FORGETS; p++) {
		struct site *s = start_site(ALL, "abc");
		bool blocks = p == PLUG_UNSAFE || p == PLUG_REFUSED;
		const char *device;

		mount(s, 0, "c");
		s->m[0].finding = p;
		s->m[0].sound = 1;
		mount(s, 0, "b");
		mount(s, 0, "a");
		ATF_CHECK(runs(s, "a") && runs(s, "b") != blocks);
		site_run(s, 3 * PATIENCE);
		ATF_CHECK(runs(s, "c") && runs(s, "b") != blocks);
		ATF_CHECK_EQ(blocks,
		    show_find_access_error(s->m[0].node, &device) != NULL);
		ATF_CHECK(shows(s, 1, "path sdx"));
		ATF_CHECK_EQ(p != PLUG_FORGETS, shows(s, 1, "m0: volume b"));
		ATF_CHECK_EQ(plug_lacks_key(p),
		    shows(s, 1, "clusterd-reserve register site 1 /dev/b"));
		ATF_CHECK_EQ(1, s->m[0].registrations);
		s->m[0].finding = PLUG_UNKNOWN;
		site_run(s, 3 * PATIENCE);
		ATF_CHECK(runs(s, "b"));
		ATF_CHECK(!blocks || !shows(s, 0, "path sdx"));
		site_free(s);
	}
}

/* An error is no proof, also for the kernel's mount. */
ATF_TC_WITHOUT_HEAD(failed_proof);
ATF_TC_BODY(failed_proof, tc)
{
	struct site *s = start_site(ALL, "ab");

	s->key_checks_fail = true;
	mount(s, 0, "a");
	site_join(s, 0, KERNEL_SPACE "b", false);
	site_join(s, 0, "program", false);
	site_run(s, PATIENCE);
	ATF_CHECK(!runs(s, "a") && !runs(s, KERNEL_SPACE "b"));
	ATF_CHECK(runs(s, "program"));
	s->key_checks_fail = false;
	site_run(s, 2 * PATIENCE);
	ATF_CHECK(runs(s, "a") && runs(s, KERNEL_SPACE "b"));
	site_free(s);
}

/* node_proof.2: before a mount of any volume, or after a device test. */
ATF_TC_WITHOUT_HEAD(starts_over);
ATF_TC_BODY(starts_over, tc)
{
	static const enum fence_plug plugs[] = { PLUG_CUT, PLUG_REFUSED,
		PLUG_PATH };

	for (unsigned i = 0; i < 4 * NITEMS(plugs); i++) {
		/* A pair has two_node. */
		struct site *s = start_site(i % 4 < 2 ? ALL : OTHERS, "ab");

		mount(s, 1, "a");
		s->m[0].keyless = plugs[i / 4] == PLUG_CUT;
		s->m[0].finding = s->m[0].keyless ? PLUG_REFUSED : plugs[i / 4];
		s->m[0].sound = 1;
		if (i % 2 == 0)
			mount(s, 0, "a");
		else
			test_devices(s, 1);
		site_run(s, PATIENCE);
		ATF_CHECK_EQ(1, s->m[0].start_overs);
		ATF_CHECK_EQ(2, s->m[0].registrations);
		ATF_CHECK_EQ(0,
		    s->m[0].deaths + s->m[1].fences + s->m[2].fences);
		mount(s, 0, "a");
		ATF_CHECK(runs(s, "a"));
		site_free(s);
	}
}

static void
announce_stop(struct site *s, unsigned at)
{
	struct event ev = { .type = EV_MAINT };
	struct wbuf w;

	wbuf_init(&w, 128);
	wbuf_u8(&w, MAINT_STATE);
	wbuf_u32(&w, 0);
	wbuf_u8(&w, false);
	for (unsigned i = 0; i < 4; i++)
		wbuf_str(&w, "");
	wbuf_u8(&w, STOP_FLAG_STOPS);
	wbuf_str(&w, "");
	ev.data = w.data;
	ev.len = w.len;
	site_event(s, at, &ev);
	wbuf_free(&w);
}

static void
join_group(struct site *s, unsigned at)
{
	struct event ev = { .type = EV_CLIENT_DATA, .msgtype = M_GROUP_JOIN };

	site_send_command(s, at, "fence-test", "");
	ev.client = s->now;
	site_event(s, at, &ev);
}

enum obstacle {
	OWN_MOUNT,
	OWN_JOB,
	GROUP,
	OLD_MEMBER,
	ALL_KEYS_LOST,
	STOP,
	PENDING_FENCE,
	NO_QUORUM,
	ALONE,
	PEER_JOB,	/* in a view that has no vote to spare */
	PEER_MOUNT_ONLY /* likewise; this one allows it */
};

static void
create_obstacle(struct site *s, enum obstacle o)
{
	if (o == OWN_MOUNT || o == OWN_JOB)
		site_join(s, 0, o == OWN_JOB ? JOB_SPACE : "b", o != OWN_JOB);
	else if (o == GROUP)
		join_group(s, 0);
	else if (o == OLD_MEMBER) {
		s->m[1].lacks = FEATURE_0_4;
		site_boot(s, BIT(1));
	} else if (o == ALL_KEYS_LOST) {
		mount(s, 1, "a");
		s->m[0].keyless = s->m[1].keyless = true;
	} else if (o == STOP)
		announce_stop(s, 0);
	else if (o == NO_QUORUM || o == ALONE)
		site_off(s, ALL & ~BIT(0));
	else {
		mount(s, VICTIM, "a");
		s->fences_hang = o == PENDING_FENCE;
		lose_victim(s);
		site_join(s, 1, o == PEER_JOB ? JOB_SPACE : "a", o != PEER_JOB);
	}
	site_run(s, PATIENCE);
}

/* node_proof.2 */
ATF_TC_WITHOUT_HEAD(stays);
ATF_TC_BODY(stays, tc)
{
	for (enum obstacle o = OWN_MOUNT; o <= PEER_MOUNT_ONLY; o++) {
		struct site *s = site_new(1);

		configure(s, ALL, "ab")->nodes[0].votes = o == ALONE ? 3 : 1;
		s->unfences = true;
		site_boot(s, ALL);
		SITE_REQUIRE(s, site_settle(s, ALL, PATIENCE));
		site_run(s, SECOND);
		create_obstacle(s, o);
		s->m[0].finding = PLUG_REFUSED;
		mount(s, 0, "a");
		test_devices(s, 0);
		ATF_CHECK_EQ_MSG(o == PEER_MOUNT_ONLY, s->m[0].start_overs,
		    "obstacle %d", o);
		site_free(s);
	}
}

/* node_proof.3 */
ATF_TC_WITHOUT_HEAD(bounded);
ATF_TC_BODY(bounded, tc)
{
	struct site *s = start_site(ALL, "a");

	s->m[0].finding = PLUG_PATH;
	s->m[0].incurable = true;
	for (unsigned i = 0; i < 4; i++) {
		mount(s, 0, "a");
		site_run(s, 3 * SECOND);
	}
	ATF_CHECK(s->m[0].registrations == 4 && runs(s, "a"));
	site_boot(s, BIT(0));
	site_run(s, 700 * SECOND);
	ATF_CHECK(s->m[0].registrations == 5 && shows(s, 0, "register"));
	s->m[0].finding = PLUG_UNKNOWN;
	test_devices(s, 0);
	s->m[0].finding = PLUG_REFUSED;
	mount(s, 0, "a");
	ATF_CHECK_EQ(1, s->m[0].start_overs);
	site_free(s);
}

/* unfence.4 and unfence.6 need only the list of keys. */
ATF_TC_WITHOUT_HEAD(findings_block_nothing);
ATF_TC_BODY(findings_block_nothing, tc)
{
	for (enum fence_plug p = PLUG_PATH; p <= PLUG_OLD_KEY; p++) {
		struct site *s = start_site(OTHERS, "a");

		mount(s, 0, "a");
		s->m[0].finding = s->m[1].finding = p;
		site_boot(s, BIT(1));
		site_run(s, PATIENCE);
		ATF_CHECK(s->m[1].registrations == 2 && runs(s, "a"));
		mount(s, 1, "a");
		s->fences_hang = true;
		site_off(s, BIT(1));
		site_run(s, PATIENCE);
		ATF_CHECK_EQ(0, site_command(s, 0, "fence-confirm", "m1"));
		site_run(s, PATIENCE);
		ATF_CHECK(runs(s, "a") && s->m[0].deaths == 0);
		site_free(s);
	}
}

/* unfence.6: the wait for a broken device is shown with that device. */
ATF_TC_WITHOUT_HEAD(doubt_is_shown);
ATF_TC_BODY(doubt_is_shown, tc)
{
	struct site *s = start_site(OTHERS, "a");

	mount(s, 0, "a");
	mount(s, 1, "a");
	site_run(s, PATIENCE);
	s->fences_hang = s->key_checks_fail = true;
	site_off(s, BIT(1));
	site_run(s, PATIENCE);
	ATF_CHECK_EQ(0, site_command(s, 0, "fence-confirm", "m1"));
	site_run(s, SECOND);
	ATF_CHECK(!runs(s, "a") && shows(s, 0, "its agent failed"));
	site_free(s);
}

/* A starting node, or a test, finds that m0 has no key; m0 then says so. */
ATF_TC_WITHOUT_HEAD(lost_key_is_reported);
ATF_TC_BODY(lost_key_is_reported, tc)
{
	for (unsigned restarts = 0; restarts < 2; restarts++) {
		struct site *s = start_site(ALL, "a");

		mount(s, 0, "a");
		site_run(s, PATIENCE);
		s->m[0].failing_job = FENCE_CHECK; /* the others must notice */
		s->m[0].keyless = true;
		if (restarts)
			site_boot(s, BIT(1));
		else
			devices_compare_access(s->m[1].node->devices,
			    PLUG_UNKNOWN, &s->m[1].node->bus);
		site_run(s, 2 * PATIENCE);
		ATF_CHECK(shows(s, 0, "on m0, while it is up"));
		ATF_CHECK(shows(s, 1, "the same with reserve"));
		ATF_CHECK(runs(s, "a") && s->m[0].registrations == 1);
		site_free(s);
	}
}

/* A reload that removes a node is followed by a test, which names its key. */
ATF_TC_WITHOUT_HEAD(removed_key);
ATF_TC_BODY(removed_key, tc)
{
	struct site *s = start_site(ALL, "a");
	struct conf *c = configure(s, OTHERS, "a");

	lose_victim(s);
	site_run(s, PATIENCE);
	c->quorum.two_node = false;
	c->fence_test_us = 0;
	s->m[0].finding = PLUG_OLD_KEY;
	site_reload(s, OTHERS);
	site_run(s, PATIENCE);
	ATF_CHECK(shows(s, 1, "path sdx") && !shows(s, 1, "m0: "));
	site_free(s);
}

static void
require_quorum(struct site *s, unsigned machine)
{
	const struct view *v = member_view(s->m[0].node->member);

	SITE_REQUIRE(s, v == NULL || v->primary);
}

/* node_proof.4: two idle nodes lack their keys, and the third runs a job. */
ATF_TC_WITHOUT_HEAD(one_at_a_time);
ATF_TC_BODY(one_at_a_time, tc)
{
	struct site *s = start_site(ALL, "a");

	site_join(s, 0, JOB_SPACE, false);
	site_run(s, PATIENCE);
	s->oracle = require_quorum;
	for (unsigned i = 1; i < 3; i++) {
		s->m[i].finding = PLUG_REFUSED;
		site_join(s, i, "a", true); /* both prove their access now */
	}
	site_run(s, 5 * SECOND);
	ATF_CHECK_EQ(1, s->m[1].start_overs + s->m[2].start_overs);
	site_run(s, 3 * PATIENCE);
	ATF_CHECK(s->m[1].start_overs == 1 && s->m[2].start_overs == 1);
	site_free(s);
}

/* After the array has forgotten all keys, each idle node gets its turn. */
ATF_TC_WITHOUT_HEAD(array_restart);
ATF_TC_BODY(array_restart, tc)
{
	struct site *s = start_site(ALL, "a");
	bool mounted[3] = { false };

	site_run(s, PATIENCE);
	for (unsigned i = 0; i < 3; i++) {
		s->m[i].keyless = true;
		s->m[i].finding = PLUG_REFUSED;
	}
	site_send_command(s, 0, "fence-test", "");
	for (unsigned step = 0; step < 3 * 80; step++) {
		const unsigned i = step % 3;

		site_run(s, SECOND / 3);
		if (s->m[i].registrations == 2 && !mounted[i])
			mount(s, i, "a");
		mounted[i] = s->m[i].registrations == 2;
	}
	ATF_CHECK(mounted[0] && mounted[1] && mounted[2] && runs(s, "a"));
	site_free(s);
}

ATF_TC_WITHOUT_HEAD(command_at_start_over);
ATF_TC_BODY(command_at_start_over, tc)
{
	static const char *const commands[][2] = { { "mount", "a" },
		{ "fence-test", "" } };

	for (unsigned i = 0; i < NITEMS(commands); i++) {
		struct site *s = start_site(ALL, "a");

		s->m[0].finding = PLUG_REFUSED;
		site_send_command(s, 0, commands[i][0], commands[i][1]);
		mount(s, 0, "a");
		ATF_CHECK(s->m[0].start_overs == 1 && s->m[0].error == EAGAIN);
		ATF_CHECK(strstr(s->m[0].answer, "starts over") != NULL);
		site_free(s);
	}
}

static bool
has_mount(const struct site *s, unsigned at)
{
	const struct client_layer *cl = s->m[at].node->client;
	const struct client_mount *m;

	return client_mounts(cl, &m) > 0 && client_known(cl, m->client);
}

enum sighting {
	BY_FENCE,
	BY_POLL,       /* while its own fence waits for the disk */
	BY_EARLY_TEST, /* before it misses the other node */
	BY_EARLY_PROOF
};

/* m1 fences m0, and an operator restores m0's key when m0 has seen that. */
static struct site *
lose_race(enum sighting by)
{
	struct site *s = start_site(OTHERS, "ab");

	mount(s, 0, "a");
	mount(s, 1, "a");
	site_run(s, PATIENCE);
	if (by == BY_EARLY_TEST) {
		devices_test_reservation(s->m[0].node->devices,
		    &s->m[0].node->bus);
		site_run(s, 900 * MS);
	}
	s->fences_hang = by == BY_POLL;
	s->m[0].keyless = true;
	site_plug(s, BIT(0), false);
	if (by == BY_EARLY_PROOF)
		mount(s, 0, "b");
	site_run(s,
	    by == BY_POLL      ? 4 * SECOND :
		by == BY_FENCE ? SECOND :
				 200 * MS);
	site_off(s, BIT(1));
	s->m[0].keyless = s->fences_hang = false;
	s->m[0].fences = 0;
	return s;
}

/* node_key.2, node_key.3, fencing_key.4 and unfence.8 */
ATF_TC_WITHOUT_HEAD(loser_of_pair);
ATF_TC_BODY(loser_of_pair, tc)
{
	for (enum sighting by = BY_FENCE; by <= BY_EARLY_PROOF; by++) {
		struct site *s = lose_race(by);

		ATF_CHECK_EQ(by == BY_POLL, s->m[0].cancels);
		site_run(s, 3 * PATIENCE);
		ATF_CHECK_MSG(!has_mount(s, 0), "sighting %d", by);
		(void)site_command(s, 0, "fence", "m1");
		mount(s, 0, "a");
		mount(s, 0, "b");
		site_run(s, PATIENCE);
		ATF_CHECK(!runs(s, "a") && !runs(s, "b"));
		ATF_CHECK(s->m[0].fences == 0 && s->m[0].deaths == 0);
		ATF_CHECK_EQ(0, site_command(s, 0, "fence-confirm", "m1"));
		ATF_CHECK(s->m[0].deaths == 1 && s->m[0].registrations == 1);
		site_free(s);
	}
}

/* The fenced one of three gets its key, an override and two confirmations. */
ATF_TC_WITHOUT_HEAD(loser_of_three);
ATF_TC_BODY(loser_of_three, tc)
{
	struct site *s = start_site(ALL, "a");

	mount(s, 0, "a");
	site_plug(s, BIT(0), false);
	site_run(s, PATIENCE);
	ATF_CHECK(s->m[0].keyless && !has_mount(s, 0));
	s->m[0].keyless = false;
	site_off(s, ALL & ~BIT(0));
	ATF_CHECK_EQ(0, site_command(s, 0, "quorum-override", ""));
	site_run(s, PATIENCE);
	ATF_CHECK_EQ(0, site_command(s, 0, "fence-confirm", "m1"));
	ATF_CHECK(s->m[0].fences == 0 && s->m[0].deaths == 0);
	ATF_CHECK_EQ(0, site_command(s, 0, "fence-confirm", "m2"));
	site_run(s, PATIENCE);
	mount(s, 0, "a");
	ATF_CHECK(s->m[0].deaths == 1 && runs(s, "a"));
	site_free(s);
}

/* Three nodes have lost their keys and their switch. */
static struct site *
forget_keys(void)
{
	struct site *s = start_site(ALL, "ab");

	for (unsigned i = 0; i < 3; i++)
		mount(s, i, "a");
	site_run(s, PATIENCE);
	s->m[0].keyless = s->m[1].keyless = s->m[2].keyless = true;
	site_plug(s, ALL, false);
	site_run(s, PATIENCE);
	return s;
}

/* Forgotten keys end no mount, unless the node may have a rival. */
ATF_TC_WITHOUT_HEAD(forgotten_keys);
ATF_TC_BODY(forgotten_keys, tc)
{
	struct site *s = start_site(OTHERS, "a");

	mount(s, 0, "a");
	s->m[0].keyless = true;
	test_devices(s, 0);
	s->m[0].keyless = false;
	site_off(s, BIT(1));
	site_run(s, PATIENCE);
	ATF_CHECK(s->m[1].keyless && has_mount(s, 0) && runs(s, "a"));
	site_free(s);

	s = forget_keys();
	for (unsigned i = 0; i < 3; i++)
		test_devices(s, i);
	site_run(s, PATIENCE);
	site_plug(s, ALL, true);
	site_run(s, PATIENCE);
	for (unsigned i = 0; i < 3; i++)
		ATF_CHECK(has_mount(s, i) && s->m[i].deaths == 0);
	ATF_CHECK(runs(s, "a"));
	site_free(s);
}

static void
sight_key(struct site *s)
{
	site_event(s, 0,
	    &(struct event){ .type = EV_FENCE_TESTED,
		.req = OWN_KEY_REQ,
		.ok = true,
		.plug = PLUG_CUT });
}

/* node_key.5.  An operator restores the key right after each sighting. */
ATF_TC_WITHOUT_HEAD(sighting_without_quorum);
ATF_TC_BODY(sighting_without_quorum, tc)
{
	enum {
		LISTED,
		ERROR,
		OVERRIDE
	};

	for (int then = LISTED; then <= OVERRIDE; then++) {
		struct site *s = forget_keys();

		s->m[0].keyless = false;
		s->m[2].keyless = then != LISTED;
		s->key_checks_fail = then == ERROR;
		sight_key(s);
		site_run(s, SECOND);
		ATF_CHECK_EQ(then == OVERRIDE, has_mount(s, 0));
		ATF_CHECK_EQ(0, site_command(s, 0, "quorum-override", ""));
		site_run(s, PATIENCE);
		ATF_CHECK(!has_mount(s, 0) && s->m[0].fences == 0);
		site_free(s);
	}
}

/* node_key.5, if the members have not yet vouched when the switch fails. */
ATF_TC_WITHOUT_HEAD(sighting_before_outage);
ATF_TC_BODY(sighting_before_outage, tc)
{
	for (unsigned forgotten = 0; forgotten < 2; forgotten++) {
		struct site *s = start_site(ALL, "a");

		mount(s, 0, "a");
		site_run(s, PATIENCE);
		s->m[1].keyless = s->m[2].keyless = forgotten;
		site_plug(s, ALL, false);
		sight_key(s);
		site_run(s, PATIENCE);
		ATF_CHECK_EQ(forgotten, has_mount(s, 0));
		site_free(s);
	}
}

/* node_key.5: one of two disks lists a winner, at once or after the excuse. */
ATF_TC_WITHOUT_HEAD(winner_on_one_disk);
ATF_TC_BODY(winner_on_one_disk, tc)
{
	for (unsigned i = 0; i < 4; i++) {
		struct site *s = forget_keys();

		s->m[0].keyless = false;
		sight_key(s);
		if (i >= 2)
			site_run(s, PATIENCE);
		ATF_CHECK(has_mount(s, 0));
		s->m[2].kept = BIT(i % 2);
		site_run(s, PATIENCE);
		ATF_CHECK_MSG(!has_mount(s, 0), "variant %u", i);
		site_free(s);
	}
}

/* node_key.5: a key on a disk where we never registered shows no winner. */
ATF_TC_WITHOUT_HEAD(key_on_added_disk);
ATF_TC_BODY(key_on_added_disk, tc)
{
	struct site *s = start_site(ALL, "a");

	mount(s, 0, "a");
	s->unfences_fail = true;
	reload(s, ALL, "ab");
	site_plug(s, ALL, false);
	site_run(s, PATIENCE);
	s->m[0].keyless = s->m[1].keyless = s->m[2].keyless = true;
	s->m[2].kept = BIT(1);
	site_event(s, 0,
	    &(struct event){ .type = EV_FENCE_TESTED,
		.req = OWN_KEY_REQ,
		.ok = true,
		.plug = PLUG_CUT });
	site_run(s, PATIENCE);
	ATF_CHECK(s->m[0].node->key.excused && has_mount(s, 0));
	site_free(s);
}

/* node_key.5: an interrupted query is repeated, and decides nothing. */
ATF_TC_WITHOUT_HEAD(interrupted_poll);
ATF_TC_BODY(interrupted_poll, tc)
{
	struct site *s = forget_keys();

	s->m[1].keyless = false;
	s->m[0].finding = PLUG_BUSY;
	s->key_checks_fail = true;
	sight_key(s);
	site_run(s, PATIENCE);
	ATF_CHECK(has_mount(s, 0));
	s->m[0].finding = PLUG_UNKNOWN;
	site_run(s, PATIENCE);
	ATF_CHECK(!has_mount(s, 0));
	site_free(s);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, lio_keys);
	ATF_TP_ADD_TC(tp, added_volume);
	ATF_TP_ADD_TC(tp, covered_volumes);
	ATF_TP_ADD_TC(tp, refused_reloads);
	ATF_TP_ADD_TC(tp, no_registration_after_fence);
	ATF_TP_ADD_TC(tp, proof_before_mount);
	ATF_TP_ADD_TC(tp, failed_proof);
	ATF_TP_ADD_TC(tp, starts_over);
	ATF_TP_ADD_TC(tp, stays);
	ATF_TP_ADD_TC(tp, bounded);
	ATF_TP_ADD_TC(tp, findings_block_nothing);
	ATF_TP_ADD_TC(tp, doubt_is_shown);
	ATF_TP_ADD_TC(tp, lost_key_is_reported);
	ATF_TP_ADD_TC(tp, removed_key);
	ATF_TP_ADD_TC(tp, one_at_a_time);
	ATF_TP_ADD_TC(tp, array_restart);
	ATF_TP_ADD_TC(tp, command_at_start_over);
	ATF_TP_ADD_TC(tp, loser_of_pair);
	ATF_TP_ADD_TC(tp, loser_of_three);
	ATF_TP_ADD_TC(tp, forgotten_keys);
	ATF_TP_ADD_TC(tp, sighting_without_quorum);
	ATF_TP_ADD_TC(tp, sighting_before_outage);
	ATF_TP_ADD_TC(tp, winner_on_one_disk);
	ATF_TP_ADD_TC(tp, key_on_added_disk);
	ATF_TP_ADD_TC(tp, interrupted_poll);
	return atf_no_error();
}
