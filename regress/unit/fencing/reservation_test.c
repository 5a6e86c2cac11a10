/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests, with complete nodes, when driver: reservation registers, which volumes
 * its fence frees, and which reloads it refuses.
 */

#include "config/conf_reservation.h"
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
	ATF_CHECK(refuses(s, other, "fence confirm m2"));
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

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, added_volume);
	ATF_TP_ADD_TC(tp, covered_volumes);
	ATF_TP_ADD_TC(tp, refused_reloads);
	ATF_TP_ADD_TC(tp, no_registration_after_fence);
	return atf_no_error();
}
