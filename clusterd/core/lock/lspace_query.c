/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Read-only access to the lockspaces of lspace.c for other modules, and the
 * check of their invariants.
 */

#include "ipc/proto.h"
#include "lspace_int.h"

bool
lspace_used_by(const struct lspace *l, uint16_t node, uint64_t inc)
{
	struct space *sp;
	unsigned i;

	/* A join of ours may be in the order already. */
	if (node == l->self && inc == l->inc && l->nattached > 0)
		return true;
	for (i = 0; i < l->nsuspects; i++)
		if (l->suspects[i].node == node && l->suspects[i].inc == inc)
			return true;
	TAILQ_FOREACH(sp, &l->spaces, entry) {
		if (space_part(sp, node, inc) != NULL)
			return true;
		for (i = 0; i < sp->nlost; i++)
			if (sp->lost[i].who.node == node &&
			    sp->lost[i].who.inc == inc && !sp->lost[i].fenced)
				return true;
	}
	return false;
}

bool
lspace_holds(const struct lspace *l)
{
	const struct attach *a;

	TAILQ_FOREACH(a, &l->attached, entry)
		if (a->state >= AS_IN)
			return true;
	return false;
}

bool
lspace_is_joined(const struct lspace *l, const char *name)
{
	struct space *sp = space_named(l, name);

	return sp != NULL && space_self(l, sp) != NULL;
}

bool
lspace_is_idle(const struct lspace *l)
{
	const struct attach *a;
	const struct space *sp;

	TAILQ_FOREACH(a, &l->attached, entry)
		if (a->state != AS_KEPT &&
		    (a->state != AS_WAITING || a->pid == 0))
			return false;
	TAILQ_FOREACH(sp, &l->spaces, entry)
		if (sp->bound)
			return false;
	return true;
}

/*
 * Covers every lockspace that NOTE_FENCED of this incarnation would release.  A
 * suspect that is already cut off from the disks has to be switched off.
 */
const char *
lspace_relied_on(const struct lspace *l, uint16_t node, uint64_t inc)
{
	const struct suspect *s;
	const struct space *sp;
	const struct loss *lo;

	TAILQ_FOREACH(sp, &l->spaces, entry)
		for (lo = sp->lost; lo < &sp->lost[sp->nlost]; lo++)
			if (lo->who.node == node && lo->who.inc <= inc &&
			    !lo->fenced && !lo->mount)
				return sp->name;
	for (s = l->suspects; s < &l->suspects[l->nsuspects]; s++)
		if (s->node == node && s->inc <= inc && !l->told)
			return "any lockspace";
		else if (s->node == node && s->inc <= inc && s->cut)
			TAILQ_FOREACH(sp, &l->spaces, entry)
				if (!space_only_mounts(sp))
					return sp->name;
	return NULL;
}

bool
lspace_may_run(const struct lspace *l, uint16_t node, uint64_t inc)
{
	const struct suspect *s;

	for (s = l->suspects; s < &l->suspects[l->nsuspects]; s++)
		if (s->node == node && s->inc <= inc)
			return true;
	return lspace_relied_on(l, node, inc) != NULL;
}

bool
lspace_volume_waits(const struct lspace *l)
{
	const struct space *sp;
	bool volume;

	TAILQ_FOREACH(sp, &l->spaces, entry) {
		volume = lspace_has_mount(l, sp) ||
		    strncmp(sp->name, KERNEL_SPACE, strlen(KERNEL_SPACE)) == 0;
		for (unsigned i = 0; i < sp->nparts; i++)
			volume |= sp->parts[i].mount;
		if (volume && space_unfenced(l, sp))
			return true;
	}
	return false;
}

uint32_t
lspace_of_client(const struct lspace *l, uint64_t client, uint32_t lsid)
{
	const struct attach *a;

	TAILQ_FOREACH(a, &l->attached, entry)
		if (a->client == client && a->client_lsid == lsid &&
		    a->state == AS_IN && !a->gone)
			return a->lsid;
	return 0;
}

enum ls_stage
lspace_stage(const struct lspace *l, uint32_t lsid, uint64_t epoch)
{
	struct space *sp = space_find(l, lsid);

	if (sp == NULL || sp->epoch != epoch || space_self(l, sp) == NULL)
		return LSS_STOP;
	return sp->stage;
}

bool
lspace_frozen(const struct lspace *l)
{
	return l->frozen;
}

bool
lspace_info(const struct lspace *l, unsigned i, struct ls_info *info)
{
	struct space *sp;
	unsigned k;

	TAILQ_FOREACH(sp, &l->spaces, entry)
		if (i-- == 0)
			break;
	if (sp == NULL)
		return false;
	memset(info, 0, sizeof(*info));
	info->lsid = sp->lsid;
	strlcpy(info->name, sp->name, sizeof(info->name));
	info->stage = sp->early ? LSS_FENCE : sp->stage;
	info->early = sp->early && sp->stage == LSS_RUN;
	for (k = 0; k < sp->nlost; k++)
		if (!sp->lost[k].fenced)
			info->absent[info->nabsent++] = sp->lost[k].who.node;
	info->epoch = sp->epoch;
	info->generation = sp->generation;
	info->since = sp->since;
	info->joined = space_self(l, sp) != NULL;
	info->kept = sp->kept;
	info->rights = *rights_of(sp);
	info->waits_for = space_waits_for(l, sp, &info->cut);
	info->gap = info->cut ? cover_find_gap(l, sp->name) : NULL;
	info->nmembers = sp->nparts;
	for (k = 0; k < sp->nparts; k++)
		info->members[k] = sp->parts[k].who;
	return true;
}

/* L3, and the fields of each member. */
static void
check_slots(const struct space *sp)
{
	unsigned i, j;

	for (i = 0; i < sp->nparts; i++) {
		ASSERT(sp->parts[i].refs > 0 && sp->parts[i].who.slot > 0);
		for (j = 0; j < i; j++) {
			ASSERT(sp->parts[j].who.node < sp->parts[i].who.node);
			ASSERT(sp->parts[j].who.slot !=
			    sp->parts[i].who.slot); /* L3 */
		}
		for (j = 0; j < sp->nlost; j++)
			ASSERT(sp->lost[j].fenced ||
			    sp->lost[j].who.slot !=
				sp->parts[i].who.slot); /* L3 */
	}
}

void
lspace_check(const struct lspace *l)
{
	const struct attach *a;
	struct space *sp;
	unsigned n = 0;

	TAILQ_FOREACH(sp, &l->spaces, entry) {
		n++;
		ASSERT(sp->epoch <= l->last_epoch); /* L1 */
		ASSERT(space_stage_sound(l, sp));   /* L2, L6, L9 */
		check_slots(sp);
		ASSERT(sp->nparts > 0 || space_unfenced(l, sp)); /* L4 */
	}
	ASSERT(n == l->nspaces);
	n = 0;
	TAILQ_FOREACH(a, &l->attached, entry) {
		n++;
		sp = space_find(l, a->lsid);
		ASSERT(a->lsid == 0 ||
		    (sp != NULL && space_self(l, sp) != NULL)); /* L5 */
		if (a->lsid != 0 && a->pid != 0)
			ASSERT(space_self(l, sp)->refs == 1); /* L7 */
		ASSERT(!l->barred || a->state == AS_WAITING); /* L8 */
	}
	ASSERT(n == l->nattached);
}
