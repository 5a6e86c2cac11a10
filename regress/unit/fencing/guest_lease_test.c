/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Tests node_guests.c and U11 of lspace.c with complete nodes. */

#include "config/service_keys.h"
#include "core/node/node_internal.h"
#include "regress/rig/core/site.h"

#define PAIR   (BIT(0) | BIT(1))
#define ALL    (PAIR | BIT(2))
#define PERIOD (10 * SECOND)

#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)

/* Machine 0 has the guest. */
static struct site *
start_site(unsigned machines)
{
	struct site *s = site_new(1);
	struct conf *c = site_conf(s, machines);

	c->devices[0] = (struct conf_device){ .name = "disk",
		.driver = DRIVER_RESERVATION,
		.at_once = 1,
		.timeout_us = 2 * SECOND };
	c->ndevices = c->nfs = c->nservices = 1;
	c->fs[0] = (struct conf_fs){ .name = "a", .device = "/dev/a" };
	c->services = malloc(sizeof(*c->services));
	ASSERT(c->services != NULL);
	*c->services = (struct conf_service){ .name = "web",
		.nvolumes = 1,
		.volumes = { "a" },
		.failover = FAILOVER_RESERVATION };
	for (unsigned i = 0; i < c->nnodes; i++) {
		c->devices->targets[c->devices->ntargets++].node =
		    c->nodes[i].id;
		c->nodes[i].levels[0].devices[0] = 0;
	}
	c->quorum.two_node = c->nnodes == 2;
	conf_hash(c);
	s->unfences = true;
	site_boot(s, machines);
	SITE_REQUIRE(s, site_settle(s, machines, PERIOD));
	site_join(s, 0, GUEST_SPACE, false);
	site_run(s, SECOND);
	return s;
}

static struct guest_lease
get_lease(const struct site *s)
{
	struct guest_lease l;

	ATF_REQUIRE(node_get_guest_lease(s->m[0].node, &l));
	return l;
}

/* As after a restart of the runner. */
CASE(second_join)
{
	struct site *s = start_site(ALL);
	struct ls_info ls;

	site_join(s, 0, GUEST_SPACE, false);
	site_join(s, 0, SERVICE_SPACE, false);
	site_run(s, SECOND);
	site_off(s, BIT(0));
	site_run(s, PERIOD);
	ATF_REQUIRE(lspace_info(s->m[1].node->lspace, 0, &ls) && ls.cut);
	ATF_CHECK_STREQ(SERVICE_SPACE, ls.name);
	site_free(s);
}

/* The node has quorum and its lease all the time. */
CASE(pair)
{
	struct site *s = start_site(PAIR);
	const uint64_t end = s->now + s->m[0].conf->failure_timeout_us;

	s->fences_hang = true;
	site_off(s, BIT(1));
	while (s->now < end + SECOND) {
		site_run(s, 10 * MS);
		SITE_REQUIRE(s, get_lease(s).resume_until < end);
	}
	site_finish_fence(s, 0);
	site_run(s, SECOND);
	SITE_REQUIRE(s, get_lease(s).resume_until > s->now);
	site_free(s);
}

/* The switch reboots, and meanwhile the array forgets its keys. */
CASE(queries)
{
	struct site *s = start_site(ALL);
	const uint64_t end = s->now + s->m[0].conf->failure_timeout_us;

	site_plug(s, ALL, false);
	site_run(s, PERIOD);
	SITE_REQUIRE(s, get_lease(s).run_until > s->now);
	SITE_REQUIRE(s, get_lease(s).resume_until < end);
	s->unreserved = s->m[0].keyless = s->m[1].keyless = s->m[2].keyless =
	    true;
	site_run(s, GUEST_GRACE_US);
	SITE_REQUIRE(s, get_lease(s).run_until <= s->now);
	site_plug(s, ALL, true);
	site_run(s, PERIOD);
	SITE_REQUIRE(s,
	    get_lease(s).resume_until > s->now && !get_lease(s).is_lost);
	site_free(s);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, second_join);
	ATF_TP_ADD_TC(tp, pair);
	ATF_TP_ADD_TC(tp, queries);
	return atf_no_error();
}
