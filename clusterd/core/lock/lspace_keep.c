/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Lockspaces that outlive their clients, and rights on lockspaces.
 *
 * lspace_keep.1  This node stays a member while the lockspace is kept
 *     (LS_OPEN_KEEP) or has persistent locks here.  A client that leaves then
 *     hands its join to a placeholder, so other nodes notice nothing.  The same
 *     holds for jobs while a fence is pending: a leave would block them all.
 * lspace_keep.2  The first rights in the order hold until the lockspace ends,
 *     except that root's replace those of another user.
 * lspace_keep.3  The joiner's own node checks the rights, when the client asks
 *     and again when its join is ordered.  Members are not checked again.
 * lspace_keep.4  A view with a node that lacks FEATURE_RIGHTS has no replicated
 *     rights.  Each member goes on checking those that it knew, and sends them
 *     again in the next view with the feature.
 * lspace_keep.5  A program gives a new lockspace up again if a configured
 *     volume, or the services, would find no room beside it.
 *
 * clusterd-protocol(7), section 8.3.
 */

#include <errno.h>
#include <stdio.h>

#include "config/service_keys.h"
#include "ipc/proto.h"
#include "lspace_int.h"

#define PLACEHOLDER UINT64_MAX /* its number as a client */
#define READ_WRITE  06U

/* ---- rights ----------------------------------------------------------- */

/* lspace_keep.2 */
static bool
has_precedence(const struct ls_rights *a, const struct ls_rights *b)
{
	return a->set && (!b->set || (a->uid == 0 && b->uid != 0));
}

const struct ls_rights *
rights_of(const struct space *sp)
{
	return has_precedence(&sp->known, &sp->rights) ? &sp->known :
							 &sp->rights;
}

static bool
is_permitted(const struct ls_rights *r, const struct attach *a)
{
	unsigned shift = 0;

	if (!r->set || a->uid == 0)
		return true;
	for (unsigned i = 0; i < a->ngroups; i++)
		if (a->groups[i] == r->gid)
			shift = 3;
	if (a->uid == r->uid)
		shift = 6;
	return (r->mode >> shift & READ_WRITE) == READ_WRITE;
}

/* lspace_keep.3 */
int
rights_check(const struct space *sp, const struct attach *a, char *why,
    size_t size)
{
	const struct ls_rights *r = sp == NULL ? NULL : rights_of(sp);

	if (r == NULL || is_permitted(r, a))
		return 0;
	(void)snprintf(why, size,
	    "user %u may not join this lockspace, which has owner %u, group %u "
	    "and mode %04o: choose another name, or run as a permitted user",
	    a->uid, r->uid, r->gid, r->mode);
	return EACCES;
}

static void
rights_send(const struct lspace *l, const struct space *sp, struct bus *b)
{
	const struct ls_order o = { .op = LO_RIGHTS,
		.lsid = sp->lsid,
		.rights = sp->known };

	if (l->shares_rights && has_precedence(&sp->known, &sp->rights))
		lspace_order_send(b, &o);
}

/* It may have been sent in an earlier view. */
void
rights_ordered(struct lspace *l, const struct ls_order *o)
{
	struct space *sp = space_find(l, o->lsid);

	if (sp != NULL && l->shares_rights &&
	    has_precedence(&o->rights, &sp->rights))
		sp->rights = o->rights;
}

/* lspace_keep.4 */
void
rights_view(struct lspace *l, struct bus *b)
{
	struct space *sp;

	TAILQ_FOREACH(sp, &l->spaces, entry) {
		if (!l->shares_rights) {
			sp->known = *rights_of(sp);
			sp->rights = (struct ls_rights){ .set = false };
		}
		if (space_self(l, sp) != NULL)
			rights_send(l, sp, b);
	}
}

/* ---- kept lockspaces -------------------------------------------------- */

/* lspace_keep.1.  A node that stops gives its NL orphans up. */
static bool
is_space_needed(const struct lspace *l, const struct space *sp)
{
	if (sp->kept > 0 || (sp->bound && !sp->only_null))
		return true;
	return !l->stopping &&
	    (sp->bound || (sp->early && space_runs_jobs(l, sp)));
}

/* A join with LS_OPEN_KEEP counts from its request on. */
static bool
exists_here(const struct lspace *l, const struct attach *asker)
{
	const struct space *sp = space_named(l, asker->name);
	const struct attach *a;

	TAILQ_FOREACH(a, &l->attached, entry)
		if (a != asker && a->state < AS_IN &&
		    (a->flags & LS_OPEN_KEEP) != 0 &&
		    strcmp(a->name, asker->name) == 0)
			return true;
	return sp != NULL && is_space_needed(l, sp);
}

int
keep_check(const struct lspace *l, const struct attach *a, bool admin,
    char *why, size_t size)
{
	if ((a->flags & LS_OPEN_KEEP) != 0 && !admin) {
		(void)strlcpy(why,
		    "only root and control.admin_group may keep a lockspace",
		    size);
		return EPERM;
	}
	if ((a->flags & LS_OPEN_EXCL) != 0 && exists_here(l, a)) {
		(void)strlcpy(why,
		    "this lockspace exists on this node: open or release it",
		    size);
		return EEXIST;
	}
	if ((a->flags & LS_OPEN_EXISTING) != 0 && !exists_here(l, a)) {
		(void)strlcpy(why,
		    "this lockspace does not exist on this node: create it",
		    size);
		return ENOENT;
	}
	return rights_check(space_named(l, a->name), a, why, size);
}

/* A volume of the kernel has two lockspaces. */
unsigned
lspace_count_needed(const struct lspace *l)
{
	const struct conf *c = l->conf;
	unsigned n = l->nspaces;
	bool has_guests = false;

	for (const struct conf_fs *fs = c->fs; fs < c->fs + c->nfs; fs++)
		if (space_named(l, fs->name) == NULL)
			n += fs->driver == SIDE_KERNEL ? 2 : 1;
	for (unsigned i = 0; i < c->nservices; i++)
		has_guests |= c->services[i].failover != FAILOVER_POWER;
	n += has_guests && space_named(l, GUEST_SPACE) == NULL;
	return n + (c->nservices > 0 && space_named(l, SERVICE_SPACE) == NULL);
}

int
keep_admit(const struct lspace *l, const struct space *sp,
    const struct attach *a, char *why, size_t size)
{
	const char *volume = sp->name;

	if (strncmp(volume, KERNEL_SPACE, strlen(KERNEL_SPACE)) == 0)
		volume += strlen(KERNEL_SPACE);
	if (sp->generation > 1 || sp->stage == LSS_RUN || a->pid != 0 ||
	    conf_fs_byname(l->conf, volume) != NULL ||
	    (l->conf->nservices > 0 && service_is_space(volume)) ||
	    lspace_count_needed(l) <= LS_MAX)
		return rights_check(sp, a, why, size);
	(void)snprintf(why, size, /* lspace_keep.5 */
	    "the cluster's %u lockspaces are in use, or reserved for its "
	    "volumes: release one; see: lockspaces",
	    LS_MAX);
	return ENOSPC;
}

void
keep_joined(struct lspace *l, struct space *sp, const struct attach *a,
    struct bus *b)
{
	const struct ls_rights wish = { .set = (a->flags & LS_OPEN_MODE) != 0,
		.uid = a->uid,
		.gid = a->ngroups > 0 ? a->groups[0] : UINT32_MAX,
		.mode = a->mode };

	if ((a->flags & LS_OPEN_KEEP) != 0 && sp->kept < UINT32_MAX)
		sp->kept++;
	if (!has_precedence(&wish, rights_of(sp)))
		return;
	sp->known = wish;
	rights_send(l, sp, b);
}

static struct attach *
find_placeholder(const struct lspace *l, const struct space *sp)
{
	struct attach *a;

	TAILQ_FOREACH(a, &l->attached, entry)
		if (a->state == AS_KEPT && a->lsid == sp->lsid)
			return a;
	return NULL;
}

bool
keep_needs(const struct lspace *l, const struct space *sp)
{
	return is_space_needed(l, sp) && find_placeholder(l, sp) == NULL;
}

/* lspace_keep.1.  An earlier placeholder may still be leaving. */
void
keep_take(struct lspace *l, struct attach *a)
{
	a->state = AS_KEPT;
	a->client = PLACEHOLDER;
	a->client_lsid = ++l->last_placeholder;
	a->gone = true;
}

void
keep_set(struct lspace *l, struct space *sp, uint32_t kept, bool bound,
    struct bus *b)
{
	struct attach *a = find_placeholder(l, sp);

	sp->kept = kept;
	sp->bound = bound;
	if (a != NULL && !is_space_needed(l, sp))
		lspace_client_leave(a, l, b);
}

void
lspace_release(struct lspace *l, uint32_t lsid, struct bus *b)
{
	struct space *sp = space_find(l, lsid);

	if (sp != NULL && sp->kept > 0)
		keep_set(l, sp, sp->kept - 1, sp->bound, b);
}

void
lspace_release_all(struct lspace *l, struct bus *b)
{
	struct space *sp;

	l->stopping = true;
	TAILQ_FOREACH(sp, &l->spaces, entry)
		keep_set(l, sp, 0, sp->bound, b);
}
