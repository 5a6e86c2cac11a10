/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The test of the fence device, and of this node's access before a mount.  It
 * looks for the target's key, and then reports the worst finding of all disks.
 *
 * proof.1  The test passes only if a fence would work, and if each path that
 *          answers accepts our key.  The list of keys does not show that: it
 *          keeps the key of an earlier login.  A disk that cannot test a key
 *          fails the test, but may be mounted.
 * proof.2  A key is lost only if no path lists it.
 * proof.3  The test changes no key (survey.2).  It only reports the keys of
 *          unknown ids: a paused run would not know a node added meanwhile.
 * proof.4  A path that omits flushes after a rescan has the operator's setting
 *          for a protected cache, and only gets a warning.
 */

#include "reserve.h"

struct test {
	uint64_t key, target;
	const bool *nodes;
};

/*
 * A map takes the cache mode of its paths when it is loaded.  Returns false if
 * the map still omits flushes that a path requires.
 */
bool
proof_refresh_map(struct disk *d)
{
	bool required = false;
	struct path *p;

	PATH_FOREACH(p, d)
		required |= p->caches && !disk_omits_flushes(p->name);
	if (!required || !d->map || !disk_omits_flushes(d->kernel_name))
		return true;
	multipath_reload(d);
	return !disk_omits_flushes(d->kernel_name);
}

static const char *
find_unflushed_path(struct disk *d, bool rescanned)
{
	struct path *p;

	PATH_FOREACH(p, d)
		if (p->caches && p->rescanned == rescanned &&
		    disk_omits_flushes(p->name))
			return p->name;
	return NULL;
}

static bool
check_flushes(struct disk *d)
{
	const char *name = proof_refresh_map(d) ?
	    find_unflushed_path(d, false) :
	    d->kernel_name;

	return name == NULL ||
	    disk_fail(d,
		"the disk has a write cache, but the kernel does not flush %s: "
		"see clusterd-reserve(8)",
		name);
}

bool
proof_check_abort(struct disk *d)
{
	struct path *p;

	PATH_FOREACH(p, d)
		if (p->cannot_abort)
			return disk_fail(d,
			    "the disk lacks the command PREEMPT AND ABORT, so it "
			    "cannot fence: use another fence device");
	return true;
}

bool
proof_check_persistence(struct disk *d)
{
	struct path *p;

	PATH_FOREACH(p, d)
		if (p->forgets)
			return disk_fail(d,
			    "the disk forgets its keys when the array restarts "
			    "(no %s): see clusterd-reserve(8)",
			    p->nsid == 0 ? "APTPL" : "PTPL");
	return true;
}

static struct path *
find_proof(struct disk *d, enum pr_result result)
{
	struct path *p;

	PATH_FOREACH(p, d)
		if (p->proof == result)
			return p;
	return NULL;
}

/* A path that returns gets its key from multipathd, but no rescan. */
static bool
check_absent_paths(struct disk *d)
{
	const struct path *proven = find_proof(d, PR_DONE);

	if (proven == NULL || disk_omits_flushes(proven->name))
		return true;
	for (const struct path *p = d->paths; p < d->paths + d->npaths; p++)
		if (p->proof != PR_DONE && disk_omits_flushes(p->name))
			return disk_fail(d,
			    "path %s is down, and would not flush the disk's "
			    "cache: restore it, and type \"fence test\"",
			    p->name);
	return true;
}

/* The steps of the test, from the worst result to the mildest. */

/* proof.2 */
static enum proof_result
judge_target(struct disk *d, const struct test *t)
{
	if (path_next(d, NULL) == NULL || survey_find_key(d, t->target) != NULL)
		return PROOF_PASSED;
	disk_error[0] = '\0';
	return PROOF_NO_KEY;
}

/* One of two servers may have seen a fence of the target. */
static bool
is_disputed(struct disk *d, uint64_t target)
{
	struct path *p;

	PATH_FOREACH(p, d)
		if (path_count_key(p, target) == 0)
			return true;
	return path_next(d, NULL) == NULL;
}

/*
 * A node that starts asks for the members' keys, and then restores a missing
 * reservation.  So only the question for our own key needs a reservation.
 */
static enum proof_result
judge_lists(struct disk *d, const struct test *t)
{
	const bool disputed = is_disputed(d, t->target);

	if (!survey_check_answered(d) || !survey_check_users(d, t->key))
		return PROOF_UNKNOWN;
	if (!survey_check_agreement(d))
		return disputed || is_disputed(d, t->target) ? PROOF_UNKNOWN :
							       PROOF_PASSED;
	/* That check may have taken a new survey. */
	if (judge_target(d, t) != PROOF_PASSED)
		return PROOF_NO_KEY;
	return t->target != t->key || survey_check_reserved(d) ? PROOF_PASSED :
								 PROOF_UNKNOWN;
}

static enum proof_result
judge_safety(struct disk *d, const struct test *t)
{
	unsigned twin;

	if (!survey_check_agreement(d) || !survey_check_reserved(d))
		return PROOF_UNSAFE;
	if ((twin = survey_find_twin(d, t->key)) != 0) { /* keys.7 */
		(void)disk_fail(d,
		    "node %u has this host's initiator name: see \"remove\" and "
		    "DIAGNOSTICS in clusterd-reserve(8)",
		    twin);
		return PROOF_UNSAFE;
	}
	return check_flushes(d) ? PROOF_PASSED : PROOF_UNSAFE;
}

/* proof.1 */
static enum proof_result
judge_access(struct disk *d, const struct test *t)
{
	const struct path *p = find_proof(d, PR_CONFLICT);

	if (find_proof(d, PR_DONE) != NULL ||
	    find_proof(d, PR_UNSUPPORTED) != NULL)
		return PROOF_PASSED;
	if (p != NULL && survey_find_key(d, t->key) == NULL) {
		(void)disk_fail(d,
		    "this node has no key, after a fence or a loss of keys");
		return PROOF_REFUSED;
	}
	if (p != NULL) {
		(void)disk_fail(d,
		    "path %s refuses this node's key, as after a new login, and "
		    "no other path accepts it",
		    p->name);
		return PROOF_REFUSED;
	}
	(void)disk_fail(d,
	    "the test of this node's key has failed: %s: check the disk's paths "
	    "and dmesg",
	    path_next(d, NULL)->error);
	return PROOF_UNSAFE;
}

static enum proof_result
judge_paths(struct disk *d, const struct test *t)
{
	const struct path *p = find_proof(d, PR_CONFLICT);

	if (p == NULL)
		return PROOF_PASSED;
	(void)disk_fail(d,
	    "path %s lacks this node's key, so a failover to it would end the "
	    "mount",
	    p->name);
	return PROOF_PATH;
}

/* An error is no proof that the disk has the command. */
static bool
check_trial(struct disk *d)
{
	struct path *p, *failed = path_next(d, NULL);

	PATH_FOREACH(p, d) {
		if (p->trial != PR_FAILED)
			return true;
		if (p->proof == PR_DONE)
			failed = p;
	}
	return disk_fail(d,
	    "the trial of a fence has failed: %s: check path %s and dmesg",
	    failed->error, failed->name);
}

static enum proof_result
judge_fence(struct disk *d, const struct test *t)
{
	const unsigned twin = survey_find_twin(d, t->target);

	return proof_check_abort(d) && check_trial(d) &&
		(twin == 0 ||
		    disk_fail(d,
			"nodes %u and %u have one initiator name: see "
			"clusterd-reserve(8)",
			KEY_NODE(t->target), twin)) &&
		(!survey_has_key_per_path(d) || multipath_check(d)) &&
		check_absent_paths(d) ?
	    PROOF_PASSED :
	    PROOF_UNFIT;
}

/* proof.3 */
static enum proof_result
judge_ids(struct disk *d, const struct test *t)
{
	const struct path *p = path_next(d, NULL);

	for (unsigned i = 0; t->nodes != NULL && i < p->nkeys; i++) {
		const unsigned id = KEY_NODE(p->keys[i]);

		if (t->nodes[id])
			continue;
		(void)disk_fail(d,
		    "the removed node %u keeps its key, and can write: see "
		    "\"remove\" in clusterd-reserve(8)",
		    id);
		return PROOF_OLD_KEY;
	}
	return PROOF_PASSED;
}

static enum proof_result
judge_persistence(struct disk *d, const struct test *t)
{
	return proof_check_persistence(d) ? PROOF_PASSED : PROOF_FORGETS;
}

/* proof.4 */
static enum proof_result
judge_cache(struct disk *d, const struct test *t)
{
	const char *name = find_unflushed_path(d, true);

	if (name == NULL)
		return PROOF_PASSED;
	(void)disk_fail(d,
	    "%s is set to write through, so synced data is lost unless the "
	    "array's cache survives a power failure",
	    name);
	return PROOF_FORGETS;
}

enum proof_result
proof_run(struct disk *disks, unsigned n, uint64_t key, uint64_t target,
    const bool *nodes)
{
	static enum proof_result (*const steps[])(struct disk *,
	    const struct test *) = { judge_target, judge_lists, judge_safety,
		judge_access, judge_paths, judge_fence, judge_ids, judge_cache,
		judge_persistence };
	const struct test t = { key, target, nodes };
	enum proof_result result = PROOF_PASSED;

	paths_ask(disks, n, ASK_PROOF, key);
	for (size_t i = 0; i < NITEMS(steps); i++)
		for (unsigned k = 0; k < n && result == PROOF_PASSED; k++)
			result = steps[i](&disks[k], &t);
	return result;
}
