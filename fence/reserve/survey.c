/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A survey is the answers of all paths to one question.  Two paths may lead to
 * servers that share the data but not the keys, so no path speaks for another.
 *
 * survey.1  A path that fails or is silent says nothing.
 * survey.2  A question changes no key, and reserves no disk.  On SCSI it does
 *           not even register our key in place of itself: a hypervisor may pass
 *           that to libmpathpersist, which after a conflict on one of the
 *           host's paths unregisters the others.
 * survey.3  Other nodes change keys between two reads.  So paths disagree only
 *           if they do so in READS surveys in a row, or if one of them stops
 *           answering before they agree.
 */

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "config/conf_reservation.h"
#include "reserve.h"

#define READS 5
/* The key of a node has 32 bits. */
#define KEY_OF_NOBODY(key) ((key) | UINT64_C(0xffffffff00000000))

char disk_error[512];

bool
disk_fail(const struct disk *d, const char *fmt, ...)
{
	int len = snprintf(disk_error, sizeof(disk_error), "%s: ", d->name);
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(disk_error + len, sizeof(disk_error) - (size_t)len, fmt,
	    ap);
	va_end(ap);
	return false;
}

unsigned
path_count_key(const struct path *p, uint64_t key)
{
	unsigned n = 0;

	for (unsigned i = 0; i < p->nkeys; i++)
		n += p->keys[i] == key;
	return n;
}

/* Linux assumes no cache if the disk hides it from a host without a key. */
static bool
refresh_cache_mode(struct path *p)
{
	enum pr_result result;

	p->caches = !disk_omits_flushes(p->name);
	if (p->caches)
		return true;
	result = pr_read_cache(p);
	p->rescanned = p->caches && disk_rescan(p->name);
	return result == PR_DONE || result == PR_UNSUPPORTED;
}

/* survey.2.  Returns PR_DONE if the path has the key, and else a conflict. */
static enum pr_result
try_key(struct path *p, uint64_t key)
{
	enum pr_result repeated = PR_UNSUPPORTED;

	if (p->nsid != 0)
		return pr_send(p, PR_REGISTER, key, key);
	/* Each registrant holds such a reservation, and may repeat it. */
	if (p->type == PR_ALL_REGISTRANTS) {
		repeated = pr_send(p, PR_RESERVE, key, 0);
		/* LIO answers a new session of a known name with an error. */
		if (repeated == PR_DONE || repeated == PR_CONFLICT)
			return repeated;
	}
	/* A change from no key to no key conflicts if the path has a key. */
	for (unsigned i = 0; i < 2; i++) {
		const enum pr_result result = pr_send(p, PR_REGISTER, 0, 0);

		if (result == PR_DONE || result == PR_CONFLICT)
			return result == PR_DONE ? PR_CONFLICT : PR_DONE;
	}
	/* libmpathpersist rejects that command on a path that works. */
	pr_read_keys(p);
	return p->read == PR_DONE ? repeated : PR_FAILED;
}

/* A disk that reports no capabilities may still refuse the bit APTPL. */
static bool
lacks_persistence(struct path *p)
{
	if (p->has_capabilities)
		return !p->stores_keys;
	if (p->nsid == 0)
		(void)pr_send(p, PR_REGISTER, 0, 0);
	return p->no_persistence;
}

static void
prove_path(struct path *p, uint64_t key)
{
	p->proof = path_count_key(p, key) == 0 ? PR_CONFLICT : try_key(p, key);
	if ((p->proof == PR_DONE || p->proof == PR_UNSUPPORTED) &&
	    !refresh_cache_mode(p))
		p->proof = PR_FAILED;
	if (p->proof != PR_DONE)
		return;
	p->forgets |= lacks_persistence(p);
	/* A disk that has the command reports a conflict for an absent key. */
	if (p->type != PR_NONE)
		p->trial = pr_send(p, PR_PREEMPT, key, KEY_OF_NOBODY(key));
	p->cannot_abort |= p->trial == PR_UNSUPPORTED;
}

void
path_ask(struct path *p, enum pr_question question, uint64_t key)
{
	pr_read_keys(p);
	if (p->read != PR_DONE)
		return;
	if (question >= ASK_NAMES)
		pr_read_names(p);
	if (question >= ASK_FEATURES)
		pr_read_features(p);
	if (question >= ASK_PROOF)
		prove_path(p, key);
}

/* survey.1 */
struct path *
path_next(struct disk *d, struct path *p)
{
	for (p = p == NULL ? d->paths : p + 1; p < d->paths + d->npaths; p++)
		if (p->read == PR_DONE)
			return p;
	return NULL;
}

bool
survey_check_answered(struct disk *d)
{
	if (path_next(d, NULL) != NULL)
		return true;
	if (d->paths->read == PR_UNSUPPORTED)
		return disk_fail(d,
		    "the disk has no persistent reservations: %s: enable them on "
		    "the array, or use another fence device",
		    d->paths->error);
	return disk_fail(d,
	    "the disk does not list its keys: %s: check its paths and dmesg",
	    d->paths->error);
}

bool
survey_take(struct disk *disks, unsigned n, enum pr_question question,
    uint64_t key)
{
	paths_ask(disks, n, question, key);
	for (struct disk *d = disks; d < disks + n; d++)
		if (!survey_check_answered(d))
			return false;
	return true;
}

/* A list counts even if the read of the reservation has then failed. */
struct path *
survey_find_key(struct disk *d, uint64_t key)
{
	for (struct path *p = d->paths; p < d->paths + d->npaths; p++)
		if (path_count_key(p, key) > 0)
			return p;
	return NULL;
}

unsigned
survey_count_paths(struct disk *d, bool accepting)
{
	unsigned n = 0;
	struct path *p;

	PATH_FOREACH(p, d)
		n += !accepting || p->proof == PR_DONE ||
		    p->proof == PR_UNSUPPORTED;
	return n;
}

/* On NVMe a key belongs to the host, and on SCSI to one path. */
bool
survey_has_key_per_path(const struct disk *d)
{
	return d->map && d->paths->nsid == 0;
}

static struct path *
find_difference(struct disk *d)
{
	struct path *first = path_next(d, NULL), *p;

	PATH_FOREACH(p, d)
		if (p->type != first->type || p->nkeys != first->nkeys ||
		    memcmp(p->keys, first->keys, p->nkeys * sizeof(*p->keys)) !=
			0)
			return p;
	return NULL;
}

/* survey.3.  A disagreement lasts for the rest of the run. */
bool
survey_check_agreement(struct disk *d)
{
	const struct path *one, *other;

	for (unsigned i = 1; d->split[0] == NULL; i++) {
		one = path_next(d, NULL);
		if ((other = find_difference(d)) == NULL)
			return true;
		if (i < READS)
			paths_ask(d, 1, ASK_KEYS, 0);
		if (i == READS || one->read != PR_DONE ||
		    other->read != PR_DONE) {
			d->split[0] = one->name;
			d->split[1] = other->name;
		}
	}
	return disk_fail(d,
	    "paths %s and %s disagree on the keys or the reservation: use only "
	    "the paths to one server",
	    d->split[0], d->split[1]);
}

bool
survey_check_reserved(struct disk *d)
{
	struct path *p;

	PATH_FOREACH(p, d)
		if (p->type == PR_NONE)
			return disk_fail(d,
			    RESERVE_MISSING
			    " on path %s, so every host "
			    "can write: see \"reserve\" in clusterd-reserve(8)",
			    p->name);
	return true;
}

bool
survey_check_path_users(struct disk *d, const struct path *p, uint64_t key)
{
	d->foreign = true;
	for (unsigned i = 0; i < p->nkeys; i++)
		if (KEY_CLUSTER(p->keys[i]) != KEY_CLUSTER(key))
			return disk_fail(d,
			    "the disk has the foreign key 0x%" PRIx64
			    ": see clusterd-reserve(8)",
			    p->keys[i]);
	d->foreign = p->type == PR_OTHER;
	return !d->foreign ||
	    disk_fail(d,
		"the disk has a foreign type of reservation: see "
		"clusterd-reserve(8)");
}

bool
survey_check_users(struct disk *d, uint64_t key)
{
	struct path *p;

	PATH_FOREACH(p, d)
		if (!survey_check_path_users(d, p, key))
			return false;
	return true;
}

unsigned
path_find_twin(const struct path *p, uint64_t key, uint64_t initiator)
{
	for (unsigned i = 0; i < p->nnames; i++)
		if (p->names[i].initiator == initiator &&
		    p->names[i].key != key)
			return KEY_NODE(p->names[i].key);
	return 0;
}

unsigned
survey_find_twin(struct disk *d, uint64_t key)
{
	struct path *p;
	unsigned id = 0;

	PATH_FOREACH(p, d)
		for (unsigned i = 0; i < p->nnames && id == 0; i++)
			if (p->names[i].key == key)
				id = path_find_twin(p, key,
				    p->names[i].initiator);
	return id;
}
