/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Removes the keys of other nodes.  keys.c has the rules; a fence follows
 * keys.1, 2, 5, 7 and 9 to 11.
 */

#include <errno.h>

#include "base/clock.h"
#include "config/conf_reservation.h"
#include "reserve.h"

void
preempt_configure(struct disk *d, unsigned wait, bool lio)
{
	d->wait = wait;
	for (struct path *p = d->paths; p < d->paths + d->npaths; p++)
		p->declared_lio = lio;
}

static unsigned
get_wait(const struct disk *d)
{
	return MAX(d->wait, RESERVE_WAIT_SECONDS);
}

unsigned
preempt_get_lio_wait(struct disk *disks, unsigned n)
{
	struct path *p;

	for (struct disk *d = disks; d < disks + n; d++)
		PATH_FOREACH(p, d)
			if (p->removal == REMOVAL_PLAIN)
				return get_wait(d);
	return 0;
}

/* keys.9.  Notes the paths that list the key, after a removal. */
static void
mark_victim(struct disk *d, uint64_t victim)
{
	for (struct path *p = d->paths; p < d->paths + d->npaths; p++)
		p->keeps_victim = path_count_key(p, victim) > 0 ||
		    (p->keeps_victim && p->read != PR_DONE);
}

static bool
watch_victim(struct disk *disks, unsigned n, uint64_t victim)
{
	const bool answered = survey_take(disks, n, ASK_KEYS, 0);

	for (struct disk *d = disks; d < disks + n; d++)
		mark_victim(d, victim);
	return answered;
}

static bool
check_removed(struct disk *d)
{
	for (struct path *p = d->paths; p < d->paths + d->npaths; p++)
		if (p->keeps_victim)
			return disk_fail(d,
			    "path %s lists the key after its removal: if that "
			    "lasts, use another fence device",
			    p->name);
	return true;
}

static bool
explain_refusal(struct disk *d, const struct path *p, enum pr_result result,
    const char *error, uint64_t key)
{
	if (result == PR_UNSUPPORTED)
		return disk_fail(d,
		    "the disk refuses PREEMPT%s: %s: use another fence device",
		    p->removal == REMOVAL_PLAIN ? "" : " AND ABORT", error);
	if (result == PR_FAILED)
		return disk_fail(d,
		    "the removal of the key has failed: %s: check path %s and "
		    "dmesg",
		    error, p->name);
	if (path_count_key(p, key) == 0)
		return disk_fail(d,
		    "path %s no longer lists this node's key: another node may "
		    "have fenced this one",
		    p->name);
	return disk_fail(d,
	    "path %s refuses this node's key, as after a new "
	    "login; see: health",
	    p->name);
}

/*
 * A path that has just returned may lack our key, so each path is tried.  Sets
 * settles if the key may have gone while the disk still has its writes.
 */
static bool
remove_key(struct disk *d, uint64_t key, uint64_t victim, bool *settles)
{
	enum pr_result worst = PR_DONE;
	char error[sizeof(d->paths->error)];
	bool removed = false;
	struct path *p, *failed = NULL;

	/* An earlier attempt may have reached only one of two servers. */
	PATH_FOREACH(p, d)
		removed |= path_count_key(p, victim) == 0;
	if (removed)
		mark_victim(d, victim);
	PATH_FOREACH(p, d) {
		enum pr_result result;

		if (path_count_key(p, victim) == 0)
			continue;
		result = pr_send(p, PR_PREEMPT, key, victim);
		*settles |= result != PR_DONE;
		*settles |= p->removal == REMOVAL_PLAIN; /* keys.10 */
		removed |= result == PR_DONE;
		if (result != PR_DONE &&
		    (failed == NULL || result != PR_CONFLICT)) {
			failed = p;
			worst = result;
			strlcpy(error, p->error, sizeof(error));
		}
		if (!(removed ? watch_victim(d, 1, victim) :
				survey_take(d, 1, ASK_KEYS, 0)))
			return false;
	}
	if (failed != NULL && survey_find_key(d, victim) != NULL)
		return explain_refusal(d, failed, worst, error, key);
	return check_removed(d);
}

/* keys.5.  Meanwhile the paths that were silent get another chance. */
static void
settle(struct disk *disks, unsigned n, uint64_t victim)
{
	struct timespec end;

	(void)clock_gettime(CLOCK_MONOTONIC, &end);
	end.tv_sec += get_wait(disks);
	for (struct disk *d = disks; d < disks + n; d++)
		for (struct path *p = d->paths; p < d->paths + d->npaths; p++)
			p->silent = p->fd == -1;
	(void)watch_victim(disks, n, victim);
	while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &end, NULL) ==
	    EINTR)
		;
}

/* keys.1, for all but the victim's key. */
static bool
check_proof(struct disk *d, uint64_t key)
{
	struct path *p;

	if (!keys_check_control(d, key))
		return false;
	PATH_FOREACH(p, d)
		if (path_count_key(p, key) > 0 &&
		    survey_check_path_users(d, p, key))
			return true;
	return false;
}

/* keys.11.  Any removal may turn out to need the wait. */
static bool
check_time(const struct disk *d)
{
	const uint64_t seconds = get_wait(d) + RESERVE_REMOVAL_SECONDS;

	if (d->deadline == 0 ||
	    clock_read_us(CLOCK_BOOTTIME) + seconds * 1000000 <= d->deadline)
		return true;
	return disk_fail(d,
	    "no key was removed, because the disks answered too late for a "
	    "wait of %u s: if that repeats, raise the device's timeout",
	    get_wait(d));
}

static bool
remove_victim(struct disk *disks, unsigned n, uint64_t key, uint64_t victim)
{
	bool settles = false;
	struct disk *d;

	for (d = disks; d < disks + n; d++) {
		if (!keys_check_control(d, key) || !check_time(d))
			return false;
		settles |= d->wait > 0 || survey_has_key_per_path(d) ||
		    survey_find_key(d, victim) == NULL;
	}
	for (d = disks; d < disks + n; d++) /* keys.2 */
		if (!remove_key(d, key, victim, &settles))
			return false;
	if (settles)
		settle(disks, n, victim);
	if (!watch_victim(disks, n, victim))
		return false;
	for (d = disks; d < disks + n; d++) /* keys.1 */
		if (!check_removed(d) || !check_proof(d, key))
			return false;
	return true;
}

/* keys.7.  After the removal, the disk would no longer show the name. */
bool
preempt_fence(struct disk *disks, unsigned n, uint64_t key, uint64_t victim)
{
	unsigned twin;

	if (!survey_take(disks, n, ASK_NAMES, 0))
		return false;
	for (struct disk *d = disks; d < disks + n; d++)
		if ((twin = survey_find_twin(d, victim)) != 0)
			return disk_fail(d,
			    "that node has the initiator name of node %u, and "
			    "could still write: see \"remove\" and DIAGNOSTICS in "
			    "clusterd-reserve(8)",
			    twin);
	return remove_victim(disks, n, key, victim);
}

bool
preempt_remove(struct disk *d, uint64_t key, uint64_t victim)
{
	return survey_take(d, 1, ASK_KEYS, 0) &&
	    remove_victim(d, 1, key, victim);
}
