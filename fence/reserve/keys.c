/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The rules for the keys on the disks, and this node's registration.
 *
 * keys.1  Only the lists of keys are proof.  Each path that answers is reserved
 *         and lacks the victim's key.  One path has our key, and no foreign
 *         key, which the victim might hold.  A disk may report success for a
 *         command that did nothing.
 * keys.2  A fence never registers or reserves.  It takes the disks in one
 *         order, and stops at the first failure.  So of two nodes that fence
 *         each other, at most one succeeds.
 * keys.3  A registration replaces no node's key, and skips the disks on which
 *         this incarnation has registered (unfence.5).
 * keys.4  No node unregisters: with "registrants only" that can end the
 *         reservation.  A new reservation is for "all registrants".
 * keys.5  The proof waits if multipathd may have read the keys before their
 *         removal, and be about to register a path.  It also waits if the key
 *         was gone already: the disk may still be aborting the victim's writes.
 * keys.6  A node leaves its keys of earlier logins on the disk.  After their
 *         removal, LIO would refuse the writes of all its sessions.
 * keys.7  Some arrays let all sessions of an iSCSI name write if one has a key.
 *         So a node neither registers, mounts nor counts as fenced while the
 *         disk lists its name with another node's key.
 * keys.8  The first key and the reservation go through one path, and all paths
 *         must then agree.  Separate servers would look alike afterwards.
 * keys.9  A path that lists the victim's key after its removal through another
 *         path leads to another server.  Its later silence is no excuse.
 * keys.10 LIO gets a plain PREEMPT, and the proof waits from the last removal.
 *         LIO's abort hits the commands of no node, or those of all, which
 *         deadlocks our session.  We assume that an accepted write ends within
 *         the wait.  A reset is no barrier either, and can hang the array.
 * keys.11 A fence removes no key unless its wait ends before the attempt does.
 *         After a failed attempt, a node of a pair may yield to its victim, and
 *         both would be lost.  The fence decides once, for all disks.
 */

#include "reserve.h"

#define NO_RECORD "no file can be created in /run"

static bool
check_own_key(struct disk *d, uint64_t key)
{
	struct path *p;

	PATH_FOREACH(p, d)
		if (path_count_key(p, key) > 0)
			return true;
	return disk_fail(d,
	    "this node has no key, after a fence or a loss of keys: see "
	    "clusterd-fencing(7)");
}

bool
keys_check_control(struct disk *d, uint64_t key)
{
	return check_own_key(d, key) && survey_check_reserved(d);
}

bool
keys_probe(struct disk *d, enum pr_question question, uint64_t key)
{
	return survey_take(d, 1, question, key) && survey_check_users(d, key) &&
	    survey_check_agreement(d) &&
	    (!survey_has_key_per_path(d) || multipath_check(d));
}

static bool
check_no_twin(struct disk *d, unsigned twin)
{
	d->shared = twin != 0;
	return !d->shared ||
	    disk_fail(d,
		"node %u has this host's initiator name or host id: see "
		"\"remove\" and DIAGNOSTICS in clusterd-reserve(8)",
		twin);
}

/*
 * keys.3.  Gives the path the key `fresh` if it has none; 0 only tests that.
 * Both commands conflict if the initiator has another node's key.
 */
static enum pr_result
register_path(struct path *p, uint64_t key, uint64_t fresh)
{
	enum pr_result result;

	if (fresh != 0 && !outcome_open()) {
		strlcpy(p->error, NO_RECORD, sizeof(p->error));
		return PR_FAILED;
	}
	result = pr_send(p, PR_REGISTER, 0, fresh);
	if (fresh != 0)
		outcome_close(result != PR_FAILED || p->declined);
	return result == PR_CONFLICT ? pr_send(p, PR_REGISTER, key, key) :
				       result;
}

/* mpathpersist may use a silent path, and succeed without its answer. */
static bool
register_map(struct disk *d, uint64_t key, bool persist)
{
	unsigned up = survey_count_paths(d, false);
	bool done;

	for (const struct path *p = d->paths; p < d->paths + d->npaths; p++)
		up += p->silent && p->fd != -1;
	if (!outcome_open())
		return disk_fail(d, NO_RECORD);
	done = multipath_register(d, key, persist) &&
	    survey_take(d, 1, ASK_PROOF, key);
	outcome_close(done && survey_count_paths(d, true) >= up);
	return done;
}

/*
 * On a map only one path is registered here (keys.8).  mpathpersist does the
 * rest, so that multipathd learns the key for paths that return.
 */
bool
keys_register_probed(struct disk *d, uint64_t key)
{
	const bool per_path = survey_has_key_per_path(d);
	struct path *p, *first = NULL, *failed = d->paths;

	PATH_FOREACH(p, d) /* keys.7 */
		if (!check_no_twin(d, path_find_twin(p, key, p->initiator)))
			return false;
	PATH_FOREACH(p, d) {
		enum pr_result result =
		    register_path(p, key, per_path ? 0 : key);

		d->shared = result == PR_CONFLICT;
		if (d->shared)
			return disk_fail(d,
			    "another node has this host's initiator name or "
			    "host id: see clusterd-reserve(8)");
		if (result != PR_DONE)
			failed = p;
		else if (first == NULL)
			first = p;
	}
	if (first != NULL && per_path &&
	    register_path(first, key, key) != PR_DONE) {
		failed = first;
		first = NULL;
	}
	/* The list alone may show our key under an earlier initiator name. */
	if (first == NULL)
		return disk_fail(d,
		    "the disk has not accepted this node's key: %s: see "
		    "clusterd-reserve(8)",
		    failed->error);
	if (!survey_take(d, 1, ASK_KEYS, 0) || !survey_check_agreement(d))
		return false;
	if (!(per_path ? register_map(d, key, !first->no_persistence) :
			 survey_take(d, 1, ASK_PROOF, key)))
		return false;
	/* The test before a mount judges the flushes. */
	(void)proof_refresh_map(d);
	/* Two clones may have registered at the same time. */
	return check_own_key(d, key) &&
	    check_no_twin(d, survey_find_twin(d, key));
}

bool
keys_register(struct disk *d, uint64_t key)
{
	return keys_probe(d, ASK_NAMES, key) && keys_register_probed(d, key);
}

bool
keys_reserve(struct disk *d, uint64_t key)
{
	struct path *p;

	if (!survey_take(d, 1, ASK_KEYS, 0) || !survey_check_users(d, key) ||
	    !survey_check_agreement(d) || !check_own_key(d, key))
		return false;
	for (unsigned i = 0; i < d->nusers; i++) /* repair.2 */
		if (survey_find_key(d, d->users[i]) == NULL)
			return disk_fail(d,
			    "a reservation would cut off node %u, which has no key",
			    KEY_NODE(d->users[i]));
	/* keys.8.  A conflict means no key, or another node's reservation. */
	PATH_FOREACH(p, d) {
		const enum pr_result result = p->type != PR_NONE ?
		    PR_DONE :
		    pr_send(p, PR_RESERVE, key, 0);

		if (result == PR_DONE)
			break;
		if (result != PR_CONFLICT)
			return disk_fail(d,
			    "the reservation has failed: %s: check path %s and "
			    "dmesg",
			    p->error, p->name);
	}
	return survey_take(d, 1, ASK_KEYS, 0) && survey_check_agreement(d) &&
	    keys_check_control(d, key);
}

/* Paths that disagree are cleared one by one. */
bool
keys_clear(struct disk *d, uint64_t key)
{
	struct path *p;

	if (!survey_take(d, 1, ASK_KEYS, 0) || !survey_check_users(d, key))
		return false;
	PATH_FOREACH(p, d)
		if (p->nkeys > 0 && register_path(p, key, key) == PR_DONE &&
		    pr_send(p, PR_CLEAR, key, 0) == PR_DONE &&
		    !survey_take(d, 1, ASK_KEYS, 0))
			return false;
	PATH_FOREACH(p, d)
		if (p->nkeys > 0)
			return disk_fail(d,
			    "path %s keeps its keys: %s: check this host's id, "
			    "and dmesg",
			    p->name, p->error);
	return true;
}

bool
keys_unfence(struct disk *disks, unsigned n, uint64_t key)
{
	struct disk *d;

	for (d = disks; d < disks + n; d++)
		if (!(d->registered ? survey_take(d, 1, ASK_KEYS, 0) &&
				keys_check_control(d, key) :
				      keys_probe(d, ASK_NAMES, key)))
			return false;
	for (d = disks; d < disks + n; d++)
		if (!d->registered &&
		    !(keys_register_probed(d, key) && keys_reserve(d, key)))
			return false;
	return true;
}
