/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The rules for the keys on the disks.
 *
 * keys.1  Only the list of keys is proof: the disk is reserved, has our key,
 *         lacks the victim's, and has no foreign key, which the victim might
 *         hold.  A disk may report success for a command that did nothing.
 * keys.2  A fence never registers or reserves.  It takes the disks in one
 *         order, and stops at the first failure.  So of two nodes that fence
 *         each other, at most one succeeds.
 * keys.3  A registration replaces no key, and skips the disks on which this
 *         incarnation has registered (unfence.5).
 * keys.4  No node unregisters: with "registrants only" that can end the
 *         reservation.  A new reservation is for "all registrants".
 * keys.5  The proof waits if multipathd may have read the keys before their
 *         removal, and be about to register a path.  It also waits if the key
 *         was gone already: the disk may still be aborting the victim's writes.
 */

#include <inttypes.h>
#include <unistd.h>

#include "reserve.h"

#define SETTLE_SECONDS 5

static bool
has_key(const struct disk *d, uint64_t key)
{
	for (unsigned i = 0; i < d->nkeys; i++)
		if (d->keys[i] == key)
			return true;
	return false;
}

/* The keys of a cluster differ only in the node id (conf_key.h). */
static bool
check_users(struct disk *d, uint64_t key)
{
	d->foreign = true;
	for (unsigned i = 0; i < d->nkeys; i++)
		if (d->keys[i] >> 16 != key >> 16)
			return disk_fail(d,
			    "the disk has the foreign key 0x%" PRIx64
			    ": see clusterd-reserve(8)",
			    d->keys[i]);
	d->foreign = d->type == PR_OTHER;
	return !d->foreign ||
	    disk_fail(d,
		"the disk has a foreign type of reservation: see "
		"clusterd-reserve(8)");
}

static bool
check_own_key(const struct disk *d, uint64_t key)
{
	return has_key(d, key) ||
	    disk_fail(d,
		"this node has no key, after a fence or a loss of keys: see "
		"clusterd-fencing(7)");
}

static bool
check_reserved(const struct disk *d)
{
	return d->type != PR_NONE ||
	    disk_fail(d,
		"the disk is not reserved, so every host can write: see "
		"\"reserve\" in clusterd-reserve(8)");
}

/* Reads the disk, and checks that it obeys this node. */
static bool
verify_control(struct disk *d, uint64_t key)
{
	return pr_read(d) && check_own_key(d, key) && check_reserved(d);
}

/* A path that has just returned may lack our key, so each path is tried. */
static enum pr_result
send_on_any_path(struct disk *d, enum pr_action action, uint64_t key,
    uint64_t other)
{
	enum pr_result result = PR_FAILED;

	for (unsigned i = 0; i < d->npaths && result != PR_DONE; i++)
		result = pr_send(d, i, action, key, other);
	return result;
}

/* On NVMe a key belongs to the host, and on SCSI to one path. */
static bool
has_key_per_path(const struct disk *d)
{
	return d->map && d->nsid == 0;
}

bool
keys_probe(struct disk *d, uint64_t key)
{
	return pr_read(d) && check_users(d, key) &&
	    (!has_key_per_path(d) || multipath_check(d));
}

/*
 * keys.3.  Both commands conflict if the initiator has another node's key.  On
 * a map they only test that: mpathpersist registers, so that multipathd learns
 * the key for paths that return.
 */
bool
keys_register(struct disk *d, uint64_t key)
{
	enum pr_result first, result;
	bool accepted = false;

	for (unsigned i = 0; i < d->npaths; i++) {
		result = first = pr_send(d, i, PR_REGISTER, 0,
		    has_key_per_path(d) ? 0 : key);
		if (first != PR_DONE)
			result = pr_send(d, i, PR_REGISTER, key, key);
		d->shared = first == PR_CONFLICT && result == PR_CONFLICT;
		if (d->shared)
			return disk_fail(d,
			    "another node has this host's initiator name or "
			    "host id: see clusterd-reserve(8)");
		accepted |= result == PR_DONE;
	}
	/* The list alone may show our key under an earlier initiator name. */
	if (accepted && has_key_per_path(d) && !multipath_register(d, key))
		return false;
	return pr_read(d) &&
	    ((accepted && has_key(d, key)) ||
		disk_fail(d,
		    "the disk has not accepted this node's key: check its "
		    "paths and dmesg"));
}

bool
keys_reserve(struct disk *d, uint64_t key)
{
	if (!pr_read(d) || !check_users(d, key) || !check_own_key(d, key))
		return false;
	/* Another node may reserve at the same time. */
	if (d->type == PR_NONE)
		(void)send_on_any_path(d, PR_RESERVE, key, 0);
	return verify_control(d, key);
}

bool
keys_clear(struct disk *d, uint64_t key)
{
	return send_on_any_path(d, PR_CLEAR, key, 0) == PR_DONE ||
	    disk_fail(d, "the disk keeps its keys: check its paths and dmesg");
}

bool
keys_unfence(struct disk *disks, unsigned n, uint64_t key)
{
	struct disk *d;

	for (d = disks; d < disks + n; d++)
		if (!(d->registered ? verify_control(d, key) :
				      keys_probe(d, key)))
			return false;
	for (d = disks; d < disks + n; d++)
		if (!d->registered &&
		    !(keys_register(d, key) && keys_reserve(d, key)))
			return false;
	return true;
}

bool
keys_fence(struct disk *disks, unsigned n, uint64_t key, uint64_t victim)
{
	bool settles = false;
	struct disk *d;

	for (d = disks; d < disks + n; d++) {
		if (!verify_control(d, key))
			return false;
		settles |= has_key_per_path(d) || !has_key(d, victim);
	}
	for (d = disks; d < disks + n; d++) /* keys.2 */
		if (has_key(d, victim) &&
		    send_on_any_path(d, PR_PREEMPT, key, victim) != PR_DONE)
			return disk_fail(d,
			    "the disk has refused to remove the key: another "
			    "node may have fenced this one");
	if (settles) /* keys.5 */
		(void)sleep(SETTLE_SECONDS);
	for (d = disks; d < disks + n; d++) { /* keys.1 */
		if (!verify_control(d, key) || !check_users(d, key))
			return false;
		if (has_key(d, victim))
			return disk_fail(d,
			    "the disk lists the key after its removal: if that "
			    "lasts, use another fence device");
	}
	return true;
}

/*
 * A node that starts asks for the members' keys, and then restores a missing
 * reservation.  So only the question for our own key needs a reservation.
 */
enum key_status
keys_find(struct disk *disks, unsigned n, uint64_t key, uint64_t target)
{
	struct disk *d;

	for (d = disks; d < disks + n; d++) {
		if (!pr_read(d))
			return KEY_UNKNOWN;
		if (!has_key(d, target))
			return KEY_MISSING;
	}
	for (d = disks; d < disks + n; d++)
		if (!check_users(d, key) ||
		    (target == key && !check_reserved(d)))
			return KEY_UNKNOWN;
	return KEY_PRESENT;
}
