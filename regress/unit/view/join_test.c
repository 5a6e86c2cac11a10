/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests, with complete nodes in virtual time, how long a join stops the locks
 * of the running nodes, also while further nodes boot.
 */

#include "ipc/hello.h"
#include "ipc/proto.h"
#include "regress/rig/core/site.h"

#define SEEDS	40
#define ALL	(BIT(SITE_MACHINES) - 1)
#define RUNNING (BIT(SITE_MACHINES / 2 + 1) - 1)

/* Since when each running machine grants no locks; 0: it grants them. */
static uint64_t stopped_at[SITE_MACHINES];
static uint64_t longest_stop;

static void
request(struct site *s, unsigned at, uint32_t type, struct wbuf *w)
{
	struct event ev = { .type = EV_CLIENT_DATA,
		.client = 1,
		.msgtype = type,
		.data = w->data,
		.len = w->len };

	site_event(s, at, &ev);
	wbuf_free(w);
}

static void
join_lockspace(struct site *s, unsigned at)
{
	struct event ev = { .type = EV_CLIENT_OPEN,
		.client = 1,
		.pid = 1,
		.rights = RIGHT_OBSERVE | RIGHT_USE | RIGHT_ROOT };
	struct wbuf w;

	site_event(s, at, &ev);
	hello_put(&w, "test", 1);
	request(s, at, M_HELLO, &w);
	wbuf_init(&w, 256);
	wbuf_u32(&w, 1);
	wbuf_u8(&w, 32);
	wbuf_str(&w, "jobs");
	request(s, at, M_LS_JOIN, &w);
}

static bool
grants_locks(const struct node *n)
{
	struct ls_info info;

	return lease_held(n->lease) && !member_unsettled(n->member) &&
	    !lspace_frozen(n->lspace) && lspace_info(n->lspace, 0, &info) &&
	    info.stage == LSS_RUN;
}

static void
measure_stop(struct site *s, unsigned i)
{
	if ((RUNNING & BIT(i)) == 0)
		return;
	if (stopped_at[i] != 0)
		longest_stop = MAX(longest_stop, s->now - stopped_at[i]);
	if (grants_locks(s->m[i].node))
		stopped_at[i] = 0;
	else if (stopped_at[i] == 0)
		stopped_at[i] = s->now;
}

/* The other machines boot one after another, least to most heartbeats apart. */
static void
boot_rest(uint64_t seed, unsigned least, unsigned most)
{
	struct site *s = site_new(seed);
	struct conf *c = site_conf(s, ALL);
	unsigned i;

	conf_profile(c, seed % 2 == 0 ? DETECT_WAN : DETECT_NORMAL);
	conf_hash(c);
	s->unfences = true;
	site_boot(s, RUNNING);
	SITE_REQUIRE(s, site_settle(s, RUNNING, 20 * SECOND));
	EACH(i, RUNNING)
	join_lockspace(s, i);
	site_run(s, c->failure_timeout_us);
	longest_stop = 0;
	s->oracle = measure_stop;
	EACH(i, ALL & ~RUNNING)
	{
		site_boot(s, BIT(i));
		site_run(s,
		    least * c->heartbeat_us +
			site_draw(s,
			    (most - least) * c->heartbeat_us + 8 * MS));
	}
	SITE_REQUIRE(s, site_settle(s, ALL, 60 * SECOND));
	site_run(s, 200 * MS);
	EACH(i, ALL)
	SITE_REQUIRE(s, stopped_at[i] == 0 && s->m[i].deaths == 0);
	ATF_CHECK_MSG(longest_stop > 0 && longest_stop <= 100 * MS,
	    "seed %llu: locks stood still for %llu ms",
	    (unsigned long long)seed, (unsigned long long)(longest_stop / MS));
	site_free(s);
}

ATF_TC_WITHOUT_HEAD(nodes_boot_in_turn);
ATF_TC_BODY(nodes_boot_in_turn, tc)
{
	for (uint64_t seed = 1; seed <= SEEDS; seed++)
		boot_rest(seed, 0, 1 + (unsigned)(seed / 2 % 6));
}

/* A view is proposed two heartbeats after a node is heard. */
ATF_TC_WITHOUT_HEAD(node_boots_as_view_forms);
ATF_TC_BODY(node_boots_as_view_forms, tc)
{
	for (uint64_t seed = 1; seed <= SEEDS; seed++)
		boot_rest(seed, 2, 2);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, nodes_boot_in_turn);
	ATF_TP_ADD_TC(tp, node_boots_as_view_forms);
	return atf_no_error();
}
