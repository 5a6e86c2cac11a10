/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves the rules of fence/reserve in single cases of the array model: the
 * results and messages, and several disks.  reserve_model_test enumerates the
 * model.  regress/interop/reserve_disk has real disks, and the partitions and
 * logical volumes.
 */

#include <sys/stat.h>

#include <atf-c.h>
#include <stdio.h>
#include <time.h>

#include "base/clock.h"
#include "regress/rig/fence/array_model.h"

#define SAYS(text)                                                             \
	ATF_CHECK_MSG(strstr(disk_error, text) != NULL, "it said: %s",         \
	    disk_error)

static struct lun *const first = array.luns[0], *const second = array.luns[1];

static bool
unfence(int host)
{
	return keys_unfence(array_open(host), 2, KEY(host));
}

static bool
fence(int host, int victim)
{
	return preempt_fence(array_open(host), 2, KEY(host), KEY(victim));
}

static enum proof_result
prove(int host, int target)
{
	return proof_run(array_open(host), 2, KEY(host), KEY(target), NULL);
}

static bool
probe(int host)
{
	return keys_probe(array_open(host), ASK_FEATURES, KEY(host));
}

static void
start_all(bool nvme, unsigned behaviours, unsigned sessions)
{
	array_reset(nvme, behaviours, sessions, 1);
	ATF_REQUIRE_MSG(unfence(A) && unfence(B) && unfence(C), "%s",
	    disk_error);
	array.seen = (struct observed){ .commands = 0 };
}

#define SCSI_ONLY(name)                                                        \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)

#define BOTH_PROTOCOLS(name)                                                   \
	static void check_##name(bool);                                        \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		check_##name(false);                                           \
		check_##name(true);                                            \
	}                                                                      \
	static void check_##name(bool nvme)

BOTH_PROTOCOLS(two_disks)
{
	start_all(nvme, 0, 1);
	ATF_CHECK(first->type == ALL_REGISTRANTS && first->persists);
	ATF_CHECK_EQ(PROOF_PASSED, prove(A, B));
	ATF_CHECK(fence(A, B));
	ATF_CHECK(
	    !array_accepts_write(B, 0, 0) && !array_accepts_write(B, 0, 1));
	ATF_CHECK(array_accepts_write(C, 0, 0) && array.seen.sleeps == 0);
	ATF_CHECK_EQ(PROOF_NO_KEY, prove(B, B));
	/* The fenced node can neither strike back nor register by a fence. */
	ATF_CHECK(!fence(B, A));
	ATF_CHECK(
	    array_accepts_write(A, 0, 0) && !array_accepts_write(B, 0, 0));
	ATF_CHECK(fence(C, B));
	ATF_CHECK_EQ(1, array.seen.sleeps);
}

BOTH_PROTOCOLS(disks_of_all_kinds)
{
	start_all(nvme, SHORT_HOST_IDS | NO_CACHE, 1);
	ATF_CHECK(unfence(B) && prove(A, B) == PROOF_PASSED && fence(A, B));
	array_reset(nvme, NO_RESERVATIONS, 1, 1);
	ATF_CHECK(!probe(A) && !unfence(A));
	SAYS(nvme ? "no persistent reservations: unknown command (status 0x1)" :
		    "illegal request, unknown command (sense 5/20/00)");
}

/* The disks of fence_scsi keep their keys and their type. */
BOTH_PROTOCOLS(present_type)
{
	start_all(nvme, 0, 1);
	first->type = REGISTRANTS_ONLY;
	ATF_CHECK(unfence(A) && prove(A, A) == PROOF_PASSED && fence(A, B));
	ATF_CHECK_EQ(REGISTRANTS_ONLY, first->type);
	/* The holder has unregistered by hand. */
	first->type = 0;
	ATF_CHECK(!fence(A, C));
	ATF_CHECK_EQ(PROOF_UNKNOWN, prove(A, A));
	ATF_CHECK_EQ(PROOF_UNSAFE, prove(B, C));
	first->type = 3;
	ATF_CHECK(!fence(A, C) && !probe(A));
}

BOTH_PROTOCOLS(shared_session)
{
	struct disk *d;

	start_all(nvme, NO_NAMES, 1);
	array.hosts[B] = array.hosts[A];
	d = array_open(B);
	ATF_CHECK(!keys_unfence(d, 2, KEY(B)) && d->shared);
	ATF_CHECK_EQ(KEY(A), array_get_key(A, 0, 0));
}

SCSI_ONLY(clone)
{
	struct disk *d;

	array_reset(false, GRANTS_BY_NAME, 1, 1);
	array.hosts[B].sessions->name = array.hosts[A].sessions->name;
	ATF_REQUIRE(unfence(A) && unfence(C));
	d = array_open(B);
	ATF_CHECK(!keys_unfence(d, 2, KEY(B)) && d->shared);
	SAYS("node 1 has this host's initiator name");
	ATF_CHECK_EQ(0, array_count_key(0, KEY(B)));
	ATF_CHECK_EQ(PROOF_PASSED, prove(A, A));
	/* A guest learns its name only from the disk. */
	array.hosts[B].hides_name = true;
	d = array_open(B);
	ATF_CHECK(!keys_unfence(d, 2, KEY(B)) && d->shared);
	ATF_CHECK_EQ(PROOF_UNSAFE, prove(A, A));
	ATF_CHECK(!fence(C, A));
	SAYS("the initiator name of node 2");
	ATF_CHECK(preempt_remove(array_open(C), KEY(C), KEY(B)) && fence(C, A));
}

/* The key under the former name stays until an operator removes it. */
SCSI_ONLY(renamed_clone)
{
	start_all(false, GRANTS_BY_NAME, 1);
	array.hosts[B].sessions->name = array.hosts[A].sessions->name;
	array_register(B, 0, 0, KEY(B));
	array.hosts[B].sessions->name = 9;
	ATF_CHECK(!unfence(B) && prove(A, A) == PROOF_UNSAFE);
	ATF_CHECK(preempt_remove(array_open(C), KEY(C), KEY(B)));
	ATF_CHECK(unfence(B) && prove(A, A) == PROOF_PASSED);
}

BOTH_PROTOCOLS(foreign_key)
{
	struct disk *d;

	start_all(nvme, 0, 1);
	array_register(B, 0, 1, 0x1234);
	d = array_open(A);
	ATF_CHECK(!keys_probe(d + 1, ASK_KEYS, KEY(A)) && d[1].foreign);
	ATF_CHECK(keys_probe(d, ASK_KEYS, KEY(A)) && !d->foreign);
	ATF_CHECK(!fence(A, B));
	SAYS("foreign key 0x1234");
	ATF_CHECK_EQ(PROOF_UNKNOWN, prove(A, C));
	ATF_CHECK(!keys_clear(array_open(A) + 1, KEY(A)));
}

BOTH_PROTOCOLS(only_the_list_is_proof)
{
	start_all(nvme, IGNORES_PREEMPT, 1);
	ATF_CHECK(!fence(A, B));
	SAYS("lists the key after its removal");
	array.behaviours = CUTS_LIST;
	ATF_CHECK(!fence(A, C));
	array.behaviours = 0;
	array.hosts[A].sessions->dead = true;
	ATF_CHECK(!fence(A, B));
	ATF_CHECK_EQ(PROOF_UNKNOWN, prove(A, B));
}

BOTH_PROTOCOLS(lost_keys)
{
	start_all(nvme, 0, 1);
	memset(second, 0, sizeof(*second));
	ATF_CHECK_EQ(PROOF_NO_KEY, prove(A, A));
	/* A disk that does not answer hides no loss on another. */
	array.fault = FAULT_ERROR;
	array.fault_at = array.seen.commands;
	ATF_CHECK_EQ(PROOF_NO_KEY, prove(A, A));
	ATF_CHECK(!fence(A, B));
	ATF_CHECK(second->type == 0 && array_accepts_write(B, 0, 0));
	/* A new incarnation registers, and can fence a node that is dead. */
	ATF_CHECK(unfence(A) && fence(A, B));
}

BOTH_PROTOCOLS(added_disk)
{
	struct disk *a, *b;

	start_all(nvme, 0, 1);
	memset(second, 0, sizeof(*second));
	a = array_open(A);
	b = array_open(B);
	a->registered = b->registered = true;
	ATF_CHECK(keys_unfence(a, 2, KEY(A)) && fence(A, B));
	ATF_CHECK(!keys_unfence(b, 2, KEY(B)));
	ATF_CHECK(array_count_key(0, KEY(B)) + array_count_key(1, KEY(B)) == 0);
}

static bool has_won;

static void
let_a_take_first_disk(void)
{
	has_won = preempt_fence(array_open(A), 1, KEY(A), KEY(B));
}

/* The loser of the first disk must leave the second one to the winner. */
BOTH_PROTOCOLS(race)
{
	for (unsigned at = 0; at < 16; at++) {
		start_all(nvme, 0, 1);
		array.fault = FAULT_INTERRUPT;
		array.fault_at = at;
		array.interrupt = let_a_take_first_disk;
		has_won = false;
		ATF_CHECK(fence(B, A) != has_won);
		array.fault = FAULT_NONE;
		ATF_CHECK(fence(A, B) == has_won);
	}
}

SCSI_ONLY(dead_path)
{
	start_all(false, 0, 2);
	array.hosts[A].sessions->dead = true;
	ATF_CHECK(unfence(A) && array_get_key(A, 0, 0) == KEY(A));
	ATF_CHECK_EQ(PROOF_PASSED, prove(A, A));
	/* Each disk asks it at the start, and once more while it waits. */
	array.seen.timeouts = 0;
	ATF_CHECK(fence(A, B));
	ATF_CHECK_EQ(4, array.seen.timeouts);
	array.hosts[A].stores_no_keys = true;
	ATF_CHECK(!probe(A) && prove(A, A) == PROOF_UNFIT);
}

static void
register_returned_path(void)
{
	array_register(C, 1, 0, KEY(C));
}

SCSI_ONLY(path_returns)
{
	start_all(false, 0, 2);
	array.while_asleep = register_returned_path;
	ATF_CHECK(!fence(A, C));
	array.while_asleep = NULL;
	ATF_CHECK(fence(A, C));
}

SCSI_ONLY(new_login)
{
	start_all(false, 0, 2);
	array_login(A, 0);
	ATF_CHECK_EQ(PROOF_PATH, prove(A, A));
	SAYS("path sdA0 lacks this node's key");
	ATF_CHECK(fence(A, C) && array_get_key(A, 0, 0) == 0);
	array_login(A, 1);
	ATF_CHECK_EQ(PROOF_REFUSED, prove(A, B));
	ATF_CHECK(!fence(A, B));
	SAYS("refuses this node's key, as after a new login");
	/* The operator's repair aborts no write of a working mount. */
	array.seen.removals = 0;
	ATF_CHECK(keys_register(array_open(A), KEY(A)));
	ATF_CHECK(array_get_key(A, 1, 0) == KEY(A) && array.seen.removals == 0);
}

/* keys.6 */
BOTH_PROTOCOLS(keys_of_earlier_logins)
{
	start_all(nvme, 0, 1);
	array.hosts[A].sessions->name = 9;
	array_login(A, 0);
	array.seen.removals = 0;
	ATF_CHECK(unfence(A) && array.seen.removals == 0);
	ATF_CHECK(array_count_key(0, KEY(A)) == 2 && fence(B, A));
	ATF_CHECK_EQ(0, array_count_key(0, KEY(A)));
}

SCSI_ONLY(no_room_for_keys)
{
	start_all(false, 0, 1);
	do
		array_login(A, 0);
	while (keys_register(array_open(A), KEY(A)));
	SAYS("illegal request, no room for more keys (sense 5/55/04)");
	ATF_CHECK(first->persists);
}

BOTH_PROTOCOLS(two_servers)
{
	array_reset(nvme, 0, 2, 2);
	ATF_CHECK(probe(A) && !unfence(A) && !unfence(B) && !probe(C));
	SAYS("paths sdC0 and sdC1 disagree");
	ATF_CHECK(keys_clear(array_open(A), KEY(A)) && probe(C));
}

static void
start_b(void)
{
	(void)unfence(B);
}

/* Each node might otherwise reserve another server. */
SCSI_ONLY(two_servers_at_once)
{
	for (unsigned at = 0; at < 40; at++) {
		array_reset(false, 0, 2, 2);
		array.fault = FAULT_INTERRUPT;
		array.fault_at = at;
		array.interrupt = start_b;
		ATF_CHECK(!unfence(A));
		ATF_CHECK(first[0].type == 0 && first[1].type == 0);
	}
}

/* A registration between the reads of two paths is no disagreement. */
SCSI_ONLY(start_at_once)
{
	for (unsigned at = 0; at < 100; at++) {
		array_reset(false, 0, 2, 1);
		array.fault = FAULT_INTERRUPT;
		array.fault_at = at;
		array.interrupt = start_b;
		ATF_CHECK_MSG(unfence(A), "%s", disk_error);
	}
}

SCSI_ONLY(write_cache)
{
	start_all(false, HIDES_CACHE, 2);
	array_login(A, 0);
	array_login(A, 1);
	array.hosts[A].cannot_rescan = true;
	ATF_CHECK(unfence(A) && prove(A, A) == PROOF_UNSAFE);
	SAYS("the kernel does not flush sdA0");
	array.hosts[A].cannot_rescan = false;
	array.hosts[A].sessions[1].down = true;
	ATF_CHECK(unfence(A) && array_gets_flush(A, 0));
	ATF_CHECK_EQ(PROOF_UNFIT, prove(A, A));
	SAYS("path sdA1 is down, and would not flush");
	array.hosts[A].sessions[1].down = false;
	array_register(A, 1, 1, KEY(A)); /* as multipathd does */
	ATF_CHECK(prove(A, A) == PROOF_PASSED && array_gets_flush(A, 1));
}

BOTH_PROTOCOLS(cannot_fence)
{
	struct disk *d;

	start_all(nvme, NO_ABORT, 1);
	d = array_open(A);
	ATF_CHECK(keys_probe(d, ASK_FEATURES, KEY(A)));
	/* NVMe has no list of actions, and no answer means unknown. */
	ATF_CHECK(proof_check_abort(d) == nvme && array.seen.removals == 0);
	array.behaviours |= NO_COMMAND_LIST;
	d = array_open(A);
	ATF_CHECK(keys_probe(d, ASK_FEATURES, KEY(A)) && proof_check_abort(d));
	ATF_CHECK_EQ(PROOF_UNFIT, prove(A, B));
	SAYS("lacks the command PREEMPT AND ABORT");
	ATF_CHECK(!fence(A, B));
	SAYS(nvme ? "PREEMPT AND ABORT: invalid field in the command" :
		    "PREEMPT AND ABORT: illegal request, invalid field in");
	ATF_CHECK(keys_clear(array_open(A), KEY(A)) && first->type == 0);
}

BOTH_PROTOCOLS(forgets_keys)
{
	struct disk *d;

	start_all(nvme, FORGETS, 2);
	d = array_open(A);
	ATF_CHECK(keys_probe(d, ASK_FEATURES, KEY(A)));
	ATF_CHECK(!proof_check_persistence(d));
	ATF_CHECK_EQ(PROOF_FORGETS, prove(A, A));
	SAYS("forgets its keys");
	ATF_CHECK(fence(A, B));
}

BOTH_PROTOCOLS(removed_node)
{
	static const bool nodes[UINT16_MAX + 1] = { false, true, false, true };

	start_all(nvme, FORGETS, 1);
	ATF_CHECK_EQ(PROOF_OLD_KEY,
	    proof_run(array_open(A), 1, KEY(A), KEY(A), nodes));
	SAYS("the removed node 2 keeps its key");
	ATF_CHECK(preempt_remove(array_open(A), KEY(A), KEY(B)));
	ATF_CHECK_EQ(PROOF_FORGETS,
	    proof_run(array_open(A), 1, KEY(A), KEY(A), nodes));
}

static long command_ms;

/* The wait includes a survey, so only commands may take time. */
int
clock_gettime(clockid_t id, struct timespec *t)
{
	const long ms = 1000 + command_ms * (long)array.seen.commands;

	*t = (struct timespec){ ms / 1000, ms % 1000 * 1000000 };
	return 0;
}

/* Fences B in an attempt that ends after so many seconds. */
static bool
fence_within(uint64_t seconds, unsigned wait)
{
	struct disk *d = array_open(A);

	for (unsigned i = 0; i < 2; i++) {
		preempt_configure(&d[i], wait, false);
		d[i].deadline =
		    clock_read_us(CLOCK_BOOTTIME) + seconds * 1000000;
	}
	return preempt_fence(d, 2, KEY(A), KEY(B));
}

/* keys.11 */
SCSI_ONLY(deadline)
{
	start_all(false, IS_LIO, 1);
	ATF_CHECK(!fence_within(0, 0) && !fence_within(5, 0));
	SAYS("no key was removed");
	ATF_CHECK(!fence_within(3000, 3000));
	ATF_CHECK(array_accepts_write(B, 0, 0) && array_accepts_write(B, 0, 1));
	ATF_CHECK_EQ(0, array.seen.sleeps);
	ATF_CHECK(fence_within(3600, 3000));
	ATF_CHECK(
	    !array_accepts_write(B, 0, 0) && !array_accepts_write(B, 0, 1));
	ATF_CHECK_EQ(3000000, array.seen.slept_ms);
}

/* keys.10 and 11.  The survey and the sleep add up to exactly the wait. */
SCSI_ONLY(slow_survey)
{
	for (command_ms = 10; command_ms < 3000; command_ms += 130) {
		uint64_t began, survey_ms;
		struct disk *d;

		start_all(false, IS_LIO, 1);
		d = array_open(A);
		began = clock_read_us(CLOCK_MONOTONIC);
		ATF_REQUIRE(survey_take(d, 2, ASK_KEYS, 0));
		survey_ms = (clock_read_us(CLOCK_MONOTONIC) - began) / 1000;
		ATF_REQUIRE(survey_ms > 0 && fence(A, B));
		ATF_CHECK_EQ(5000 - MIN(survey_ms, 5000), array.seen.slept_ms);
	}
}

/* keys.10.  The model itself refuses the wrong kind of preemption. */
SCSI_ONLY(lio)
{
	struct disk *d;

	start_all(false, IS_LIO, 1);
	d = array_open(A);
	ATF_CHECK_EQ(PROOF_PASSED, proof_run(d, 2, KEY(A), KEY(B), NULL));
	ATF_CHECK(preempt_get_lio_wait(d, 2) == 5 && array.seen.sleeps == 0);
	ATF_CHECK(fence(A, B) && array.seen.sleeps == 1);
	ATF_CHECK_EQ(5000, array.seen.slept_ms);
	/* A successor cannot know when the key has gone. */
	ATF_CHECK(fence(C, B) && array.seen.slept_ms == 10000);
	ATF_CHECK(preempt_remove(array_open(A), KEY(A), KEY(C)));
	ATF_CHECK_EQ(5000, array.seen.slept_ms);
}

SCSI_ONLY(lio_new_login)
{
	start_all(false, IS_LIO | GRANTS_BY_NAME, 1);
	array_login(A, 0);
	ATF_CHECK_EQ(PROOF_REFUSED, prove(A, A));
	ATF_CHECK_EQ(0, array_get_key(A, 0, 0));
}

SCSI_ONLY(lio_signs)
{
	for (unsigned hidden = 0; hidden < SIGNS; hidden++)
		for (unsigned at = 0; at < 20; at++) {
			start_all(false, IS_LIO, 1);
			array.hidden = hidden;
			array.fault = FAULT_ERROR;
			array.fault_at = at;
			ATF_CHECK(fence(A, B) || fence(C, B));
			ATF_CHECK(array.seen.slept_ms >= 5000);
		}
}

SCSI_ONLY(lio_short_page)
{
	for (unsigned i = 0; i < 2 * 53; i++) {
		start_all(false, i % 2 == 1 ? IS_LIO : 0, 1);
		array.page_cut = i / 2;
		array.lacks_page = array.page_cut == 0;
		ATF_CHECK(prove(A, B) == PROOF_PASSED && fence(A, B));
		ATF_CHECK_EQ(i % 2, array.seen.sleeps);
	}
}

static struct disk *
open_with(unsigned wait, bool lio)
{
	struct disk *d = array_open(A);

	preempt_configure(d, wait, lio);
	return d;
}

BOTH_PROTOCOLS(settings)
{
	/* A wait changes no command. */
	start_all(nvme, 0, 1);
	ATF_CHECK(preempt_fence(open_with(25, false), 1, KEY(A), KEY(B)));
	ATF_CHECK_EQ(25000, array.seen.slept_ms);
	/* Only the operator knows this array.  NVMe ignores the setting. */
	start_all(nvme, nvme ? 0 : IS_LIO, 1);
	array.hidden = SIGNS;
	ATF_CHECK_EQ(PROOF_PASSED,
	    proof_run(open_with(0, true), 1, KEY(A), KEY(B), NULL));
	ATF_CHECK(preempt_fence(open_with(0, true), 1, KEY(A), KEY(B)));
	ATF_CHECK_EQ(nvme ? 0 : 5000, array.seen.slept_ms);
	/* tgt stays refused, also if its list of commands fails once. */
	for (unsigned at = 0; at < 10; at++) {
		start_all(nvme, NO_ABORT, 1);
		ATF_CHECK_EQ(PROOF_UNFIT,
		    proof_run(open_with(0, true), 1, KEY(A), KEY(B), NULL));
		array.fault = FAULT_ERROR;
		array.fault_at = array.seen.commands + at;
		ATF_CHECK(
		    !preempt_fence(open_with(0, true), 1, KEY(A), KEY(B)));
	}
}

/* proof.4 */
SCSI_ONLY(protected_cache)
{
	struct host *a = &array.hosts[A];

	for (unsigned paths = 1; paths <= 2; paths++) {
		start_all(false, 0, paths);
		a->trusts_cache = true;
		for (unsigned i = 0; i < paths; i++)
			array_login(A, i);
		ATF_CHECK(unfence(A) && prove(A, A) == PROOF_FORGETS);
		SAYS("sdA0 is set to write through");
	}
	a->sessions[1].down = true;
	ATF_CHECK_EQ(PROOF_FORGETS, prove(A, A));
	a->sessions[1].down = a->trusts_cache = false;
	a->cannot_reload = true;
	ATF_CHECK(unfence(A) && prove(A, A) == PROOF_UNSAFE);
	SAYS("the kernel does not flush dmA0");
	a->cannot_reload = false;
	ATF_CHECK(unfence(A) && array_gets_flush(A, 0));
}

/* survey.2 */
SCSI_ONLY(behind_qemu)
{
	static const uint8_t types[] = { 0, REGISTRANTS_ONLY, ALL_REGISTRANTS };
	static const enum proof_result results[] = { PROOF_UNKNOWN, PROOF_UNFIT,
		PROOF_PASSED };

	for (size_t i = 0; i < NITEMS(types); i++) {
		start_all(false, 0, 1);
		array.behaviours = BEHIND_QEMU;
		first->type = types[i];
		ATF_CHECK_EQ(results[i], prove(A, A));
		ATF_CHECK(array_get_key(A, 0, 0) == KEY(A));
		ATF_CHECK_EQ(types[i], first->type);
	}
	array.hosts[B].sessions->name = array.hosts[C].sessions->name;
	array_register(B, 0, 0, KEY(B));
	ATF_CHECK(!fence(A, B));
	SAYS("the initiator name of node 3");
}

SCSI_ONLY(inactive_persistence)
{
	start_all(false, 0, 1);
	first->persists = false;
	ATF_CHECK_EQ(PROOF_FORGETS, prove(A, A));
	ATF_CHECK(unfence(B) && prove(A, A) == PROOF_PASSED);
	array.behaviours = NO_CAPABILITIES;
	ATF_CHECK_EQ(PROOF_PASSED, prove(A, A));
	array.behaviours |= FORGETS;
	ATF_CHECK_EQ(PROOF_FORGETS, prove(A, A));
}

static bool
register_again(int host)
{
	return repair_register(array_open(host), 2, KEY(host));
}

static bool
reserve_again(int host)
{
	struct disk *d = array_open(host);

	for (d->nusers = 0; d->nusers < ARRAY_HOSTS; d->nusers++)
		d->users[d->nusers] = KEY(d->nusers);
	return repair_reserve(d, 2, KEY(host));
}

/* repair.1 and repair.2.  Only the first disk forgets, and does so twice. */
BOTH_PROTOCOLS(repair)
{
	start_all(nvme, 0, 1);
	ATF_REQUIRE(fence(A, C));
	ATF_CHECK_EQ(PROOF_NO_KEY, repair_check(array_open(C), 2, KEY(C)));
	*first = (struct lun){ .type = 0 };
	ATF_CHECK_EQ(PROOF_UNSAFE, repair_check(array_open(A), 2, KEY(A)));
	ATF_CHECK(register_again(B));
	*first = (struct lun){ .type = 0 };
	ATF_CHECK(register_again(A) && register_again(C) && !reserve_again(A));
	ATF_CHECK(
	    array_accepts_write(B, 0, 0) && !array_accepts_write(C, 0, 1));
	ATF_CHECK(register_again(B) && reserve_again(A) && reserve_again(B));
	ATF_CHECK_EQ(PROOF_PASSED, repair_check(array_open(B), 2, KEY(B)));
}

static void
forget_first(void)
{
	*first = (struct lun){ .type = 0 };
}

/* repair.3: a path is late, or the disk forgets again before any command. */
SCSI_ONLY(repair_paths)
{
	start_all(false, 0, 2);
	forget_first();
	array.hosts[A].sessions[1].down = true;
	ATF_CHECK(!register_again(A) && array_count_key(0, KEY(A)) == 0);
	for (unsigned at = 0; at < 100; at++) {
		start_all(false, 0, 2);
		forget_first();
		array.fault = FAULT_INTERRUPT;
		array.interrupt = forget_first;
		array.fault_at = at;
		ATF_CHECK(
		    !register_again(A) || array_count_key(0, KEY(A)) != 1);
	}
}

/* outcome.1 to outcome.3.  Only the loss of one reply leaves a doubt. */
SCSI_ONLY(outcome)
{
	unsigned doubts = 0;
	char dir[16];

	for (unsigned at = 0; at < 40; at++) {
		start_all(false, 0, 1);
		forget_first();
		(void)snprintf(dir, sizeof(dir), "%u", at);
		ATF_REQUIRE(
		    mkdir(dir, 0700) == 0 && outcome_track(dir, KEY(A)));
		array.fault = FAULT_LOST_REPLY;
		array.fault_at = at;
		(void)register_again(A);
		array.fault = FAULT_NONE;
		ATF_CHECK(register_again(A));
		doubts += outcome_judge() == PROOF_UNSAFE;
	}
	ATF_CHECK_EQ(1, doubts);
	for (unsigned run = 0; run < 2; run++)
		ATF_REQUIRE(outcome_track(".", KEY(A)));
	ATF_CHECK_EQ(PROOF_UNKNOWN, outcome_judge());
}

/* A disk that is not ready has answered, and leaves no doubt. */
BOTH_PROTOCOLS(outcome_of_refusal)
{
	ATF_REQUIRE(outcome_track(".", KEY(nvme)));
	for (unsigned at = 0; at < 40; at++) {
		array_reset(nvme, 0, 1, 1);
		array.fault = FAULT_ERROR;
		array.fault_at = at;
		(void)unfence(A);
	}
	ATF_CHECK_EQ(PROOF_PASSED, outcome_judge());
}

/* mpathpersist sends nothing on a path that is down, unlike on a silent one. */
SCSI_ONLY(outcome_of_map)
{
	ATF_REQUIRE(outcome_track(".", KEY(A)));
	for (unsigned silent = 0; silent < 2; silent++) {
		array_reset(false, 0, 2, 1);
		array.hosts[A].sessions[1].down = !silent;
		array.hosts[A].sessions[1].dead = silent;
		ATF_CHECK(unfence(A));
		ATF_CHECK_EQ(silent ? PROOF_UNSAFE : PROOF_PASSED,
		    outcome_judge());
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, two_disks);
	ATF_TP_ADD_TC(tp, disks_of_all_kinds);
	ATF_TP_ADD_TC(tp, present_type);
	ATF_TP_ADD_TC(tp, shared_session);
	ATF_TP_ADD_TC(tp, clone);
	ATF_TP_ADD_TC(tp, renamed_clone);
	ATF_TP_ADD_TC(tp, foreign_key);
	ATF_TP_ADD_TC(tp, only_the_list_is_proof);
	ATF_TP_ADD_TC(tp, lost_keys);
	ATF_TP_ADD_TC(tp, added_disk);
	ATF_TP_ADD_TC(tp, race);
	ATF_TP_ADD_TC(tp, dead_path);
	ATF_TP_ADD_TC(tp, path_returns);
	ATF_TP_ADD_TC(tp, new_login);
	ATF_TP_ADD_TC(tp, keys_of_earlier_logins);
	ATF_TP_ADD_TC(tp, no_room_for_keys);
	ATF_TP_ADD_TC(tp, two_servers);
	ATF_TP_ADD_TC(tp, two_servers_at_once);
	ATF_TP_ADD_TC(tp, start_at_once);
	ATF_TP_ADD_TC(tp, write_cache);
	ATF_TP_ADD_TC(tp, cannot_fence);
	ATF_TP_ADD_TC(tp, forgets_keys);
	ATF_TP_ADD_TC(tp, removed_node);
	ATF_TP_ADD_TC(tp, deadline);
	ATF_TP_ADD_TC(tp, slow_survey);
	ATF_TP_ADD_TC(tp, lio);
	ATF_TP_ADD_TC(tp, lio_new_login);
	ATF_TP_ADD_TC(tp, lio_signs);
	ATF_TP_ADD_TC(tp, lio_short_page);
	ATF_TP_ADD_TC(tp, settings);
	ATF_TP_ADD_TC(tp, protected_cache);
	ATF_TP_ADD_TC(tp, behind_qemu);
	ATF_TP_ADD_TC(tp, inactive_persistence);
	ATF_TP_ADD_TC(tp, repair);
	ATF_TP_ADD_TC(tp, repair_paths);
	ATF_TP_ADD_TC(tp, outcome);
	ATF_TP_ADD_TC(tp, outcome_of_refusal);
	ATF_TP_ADD_TC(tp, outcome_of_map);
	return atf_no_error();
}
