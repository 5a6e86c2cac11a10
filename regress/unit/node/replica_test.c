/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests with whole nodes that the survivors of a loss see the end of its fence
 * at the same position of the order, although one of them delivers the
 * operator's confirmation only after a view without quorum.
 */

#include "core/fencing/fencing_internal.h"
#include "regress/rig/core/advised.h"

#define NAMES 12

static bool cut;

static bool
is_fenced(const struct site *s, unsigned machine)
{
	const struct fencing *f = s->m[machine].node->fencing;

	return f->n > 0 && f->v[0].state == FS_DONE;
}

/* The other survivor does not learn that the confirmation is stable. */
static void
cut_at_fence(struct site *s, unsigned machine)
{
	if (cut || !is_fenced(s, machine))
		return;
	cut = true;
	site_drop(s, 1 - machine);
	site_plug(s, BIT(machine), false);
}

static void
lock_names(struct site *s, unsigned first)
{
	char name[8];

	for (unsigned i = 0; i < NAMES; i++) {
		snprintf(name, sizeof(name), "r%u", i);
		advised_lock(s, (first + i) % 2, name);
	}
	site_run(s, SECOND);
}

ATF_TC_WITHOUT_HEAD(confirm_across_views);
ATF_TC_BODY(confirm_across_views, tc)
{
	struct site *s = site_new(1);

	(void)site_conf(s, 7);
	s->unfences = s->fences_hang = true;
	site_boot(s, 7);
	SITE_REQUIRE(s, site_settle(s, 7, 10 * SECOND));
	advised_join(s, 7);
	lock_names(s, 0);
	SITE_REQUIRE(s, s->m[0].answers + s->m[1].answers == NAMES);
	site_off(s, BIT(2));
	SITE_REQUIRE(s, site_settle(s, 3, 10 * SECOND));
	site_run(s, 200 * MS);

	s->oracle = cut_at_fence;
	(void)site_command(s, 0, "fence-confirm", "m2");
	site_run(s, 3 * SECOND);
	SITE_REQUIRE(s, cut && is_fenced(s, 0) != is_fenced(s, 1));
	SITE_REQUIRE(s, !site_primary(s, 0) && !site_primary(s, 1));
	site_plug(s, 3, true);
	SITE_REQUIRE(s, site_settle(s, 3, 10 * SECOND));
	SITE_REQUIRE(s, is_fenced(s, 0) && is_fenced(s, 1));

	/* The lockspace runs, and each name still has its one holder. */
	lock_names(s, 1);
	advised_lock(s, 0, "new");
	site_run(s, SECOND);
	SITE_REQUIRE(s, s->m[0].answers + s->m[1].answers == NAMES + 1);
	site_free(s);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, confirm_across_views);
	return atf_no_error();
}
