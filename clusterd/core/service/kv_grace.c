/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The grace period for key-value entries whose owner's node is lost, or whose
 * owner was disconnected by the daemon.  The program may act as the owner until
 * it is notified or its lease expires (see the end of the proof in lease.c).
 * So the entry is kept, orphaned, and once a member has seen it orphaned for
 * long enough, that member orders its release.
 *
 * Where votes cannot prevent a split, the lost node renews its programs' leases
 * for as long as it runs.  There the grace period begins when the node is
 * fenced.
 *
 * kv_grace.1  If all members have FEATURE_HEIRS, only an ordered message
 *     releases an orphaned entry.  Otherwise the entry is released at once, as
 *     in the first version.
 * kv_grace.2  No member orders a release until a program's lease time has
 *     passed since it saw the entry orphaned and any required fence done.
 *
 * clusterd-protocol(7), section 8.8.
 */

#include "core/common/version.h"
#include "kv_internal.h"

bool
kv_grace_enabled(const struct kv *kv)
{
	return (kv->svc.view.features & FEATURE_HEIRS) != 0;
}

static void
start_grace(struct kv *kv, struct kv_entry *e, uint64_t now)
{
	e->since = now;
	kv->oldest = kv->nleft == 0 ? now : MIN(kv->oldest, now);
}

void
kv_orphan(struct kv *kv, struct kv_entry *e, bool fence, struct bus *bus)
{
	if (e->left)
		return;
	start_grace(kv, e, bus->now);
	e->left = true;
	e->fence = fence;
	kv->nleft++;
}

void
kv_unorphan(struct kv *kv, struct kv_entry *e)
{
	kv->nleft -= e->left;
	e->left = e->fence = false;
}

/* Did the owner's node leave cleanly? */
static bool
has_left_cleanly(const struct view *v, const struct svc_client *owner)
{
	unsigned i;

	for (i = 0; i < v->nlost; i++) {
		if (v->lost[i].node == owner->node &&
		    v->lost[i].inc == owner->inc)
			return v->lost[i].clean;
	}
	return false;
}

void
kv_lost(struct kv *kv, struct kv_entry *e, struct bus *bus)
{
	const struct view *v = &kv->svc.view;

	if (!kv_grace_enabled(kv)) /* kv_grace.1 */
		kv_delete(kv, e, bus);
	else
		kv_orphan(kv, e,
		    view_forks(v) && !has_left_cleanly(v, &e->owner), bus);
}

void
kv_release_orphans(struct kv *kv, struct rbuf *r, struct bus *bus)
{
	struct kv_entry *e, *next;
	struct svc_client owner;

	svc_get_client(r, &owner);
	if (!rbuf_done(r))
		return;
	RB_FOREACH_SAFE(e, kv_tree, &kv->entries, next) {
		if (e->left && svc_same(&e->owner, &owner))
			kv_delete(kv, e, bus);
	}
}

void
kv_grace_restart(struct kv *kv, struct bus *bus)
{
	struct kv_entry *e;

	kv->oldest = bus->now;
	RB_FOREACH(e, kv_tree, &kv->entries)
		e->since = bus->now;
}

static void
order_release(struct kv *kv, const struct svc_client *owner, struct bus *bus)
{
	struct wbuf w;

	svc_put(&w, KM_PASS, 0, 0);
	svc_put_client(&w, owner);
	svc_say(&kv->svc, &w, ORDER_SAFE, bus);
}

/*
 * The grace period is over.  If the leader's message is lost with the leader,
 * the next leader repeats it.
 */
static void
release_entry(struct kv *kv, struct kv_entry *e, struct svc_client *released,
    struct bus *bus)
{
	if (kv->svc.view.leader == kv->svc.self) {
		/* One owner per step: there may be thousands. */
		if (released->node == 0) {
			*released = e->owner;
			order_release(kv, released, bus);
		}
		if (!svc_same(released, &e->owner))
			return;
	}
	e->since = bus->now;
}

void
kv_grace_expire(struct svc *s, uint64_t wait,
    bool (*awaits)(const void *, const struct svc_client *), const void *arg,
    struct bus *bus)
{
	struct kv *kv = (struct kv *)(void *)s;
	struct svc_client released = { .node = 0 };
	uint64_t oldest = bus->now;
	struct kv_entry *e;

	if (kv_grace_deadline(s, wait) > bus->now)
		return;
	RB_FOREACH(e, kv_tree, &kv->entries) {
		if (!e->left)
			continue;
		if (e->since + wait <= bus->now && e->fence) {
			e->fence = awaits(arg, &e->owner);
			e->since = bus->now; /* kv_grace.2 */
		} else if (e->since + wait <= bus->now)
			release_entry(kv, e, &released, bus);
		oldest = MIN(oldest, e->since);
	}
	kv->oldest = oldest;
}

uint64_t
kv_grace_deadline(const struct svc *s, uint64_t wait)
{
	const struct kv *kv = (const struct kv *)(const void *)s;

	return kv->nleft == 0 || !s->primary || !s->has_state ?
	    UINT64_MAX :
	    kv->oldest + wait;
}
