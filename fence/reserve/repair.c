/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The daemon's jobs for disks that have forgotten their keys (node_repair.c).
 *
 * repair.1  A repair changes no disk that is reserved on any path: a key may be
 *           missing there because of a fence.
 * repair.2  A disk is reserved only if it has just listed the keys of all of
 *           its nodes.  If it forgets them after that, it refuses the command.
 * repair.3  All paths must answer before a registration, and accept the key
 *           after it.  multipathd may use a late path without giving it a key.
 */

#include "reserve.h"

static bool
is_unreserved(struct disk *d)
{
	struct path *p;

	PATH_FOREACH(p, d)
		if (p->type != PR_NONE)
			return false;
	return path_next(d, NULL) != NULL;
}

enum proof_result
repair_check(struct disk *disks, unsigned n, uint64_t key)
{
	enum proof_result result =
	    survey_take(disks, n, ASK_KEYS, 0) ? PROOF_PASSED : PROOF_UNKNOWN;

	for (struct disk *d = disks; d < disks + n; d++) {
		if (!survey_check_reserved(d))
			return PROOF_UNSAFE;
		if (path_next(d, NULL) != NULL &&
		    survey_find_key(d, key) == NULL)
			result = PROOF_NO_KEY;
	}
	return result;
}

bool
repair_prepare(struct disk *disks, unsigned n, uint64_t key)
{
	for (struct disk *d = disks; d < disks + n; d++) {
		if (!keys_probe(d, ASK_NAMES, key))
			return false;
		for (struct path *p = d->paths; p < d->paths + d->npaths; p++)
			if (p->read != PR_DONE && is_unreserved(d))
				return disk_fail(d,
				    "path %s is down: restore it", p->name);
	}
	return true;
}

bool
repair_register(struct disk *disks, unsigned n, uint64_t key)
{
	for (struct disk *d = disks; d < disks + n; d++) {
		if (!repair_prepare(d, 1, key))
			return false;
		if (!is_unreserved(d)) /* repair.1 */
			continue;
		if (!keys_register_probed(d, key))
			return false;
		if (survey_count_paths(d, true) < d->npaths) /* repair.3 */
			return disk_fail(d,
			    "a path has not accepted this node's key");
	}
	return true;
}

bool
repair_reserve(struct disk *disks, unsigned n, uint64_t key)
{
	if (!survey_take(disks, n, ASK_KEYS, 0))
		return false;
	for (struct disk *d = disks; d < disks + n; d++)
		if (is_unreserved(d) && !keys_reserve(d, key))
			return false;
	return true;
}
