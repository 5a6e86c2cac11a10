/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Runs the fence, the proof and the registration of fence/reserve in every
 * world of the array model: each protocol, layout of paths, set of behaviours,
 * and event since the nodes have started.  In the worlds with at most one
 * behaviour, or those of LIO and tgt, each command also meets each fault.
 * Host A acts, and B is its victim.
 *
 * fenced     After a fence, no session of the victim can write.
 * proven     After a passed test a fence works, and each path can write.
 * mountable  A result that permits a mount means flushes, one server, no clone.
 * unchanged  A test changes no key, and no fence adds one.
 * removed    Nothing brings back a key that a fence has removed meanwhile.
 * duel       Of two nodes that fence each other, at most one succeeds.
 * guarded    A registration harms no other node, and keeps the reservation.
 * prompt     A fence through one sound path waits only on LIO.
 * live       A sound array passes, and one failed path changes nothing.
 *
 * is_excused() and can_hide_clone() hold all that clusterd-reserve(8) lists as
 * undetectable, as far as the model has it.
 */

#include <atf-c.h>
#include <stdio.h>

#include "regress/rig/fence/array_model.h"

enum layout {
	ONE_PATH,
	TWO_PATHS,
	TWO_SERVERS, /* 0.3.0 has registered on both, and reserved one */
	TWO_RESERVED_SERVERS, /* two nodes of 0.3.0 have reserved at once */
	LAYOUTS
};

enum event {
	NOTHING,
	PATH_IS_DOWN,
	PATH_IS_DEAD,
	NEW_LOGIN,	  /* of A's first path */
	NEW_LOGINS,	  /* of all its paths */
	ADDED_PATH,	  /* of A */
	REBOOT_UNDER_0_3, /* A has registered again, without a rescan */
	REBOOT_NO_RESCAN, /* the same, and a rescan is impossible */
	VICTIM_LOGS_IN,	  /* B has registered again */
	VICTIM_IS_CLONE,  /* of C, and has registered under 0.3.0 */
	TESTER_IS_CLONE,
	VICTIM_HALF_REMOVED, /* by an earlier attempt, on the last server */
	KEYS_LOST,
	FIRST_SERVER_RESTARTS,
	NO_STORED_KEYS, /* by multipathd */
	TYPE_OF_AGENTS, /* "registrants only", and NEW_LOGIN */
	EVENTS
};

#define LIO (IS_LIO | GRANTS_BY_NAME | NO_COMMAND_LIST)
#define TGT (NO_ABORT | FORGETS | NO_NAMES | HIDES_CACHE)

static struct world {
	bool nvme;
	enum layout layout;
	unsigned behaviours;
	enum event event;
} world;
static struct array start;
static unsigned long runs;

#define ORACLE(name, condition)                                                \
	ATF_REQUIRE_MSG(condition,                                             \
	    "%s: %s: nvme %d, layout %d, behaviours %#x, event %d, fault %d "  \
	    "at %u; %s",                                                       \
	    name, #condition, world.nvme, world.layout, world.behaviours,      \
	    world.event, start.fault, start.fault_at, disk_error)

/* The worlds. */

static void
register_host(int host)
{
	for (unsigned i = 0; i < array.hosts[host].nsessions; i++)
		array_register(host, i, 0, KEY(host));
}

static void
log_in_again(int host)
{
	for (unsigned i = 0; i < array.hosts[host].nsessions; i++)
		array_login(host, i);
}

static void
apply_event(void)
{
	struct host *a = &array.hosts[A];
	struct lun *last = &array.luns[0][world.layout >= TWO_SERVERS];

	a->sessions[0].down = world.event == PATH_IS_DOWN;
	a->sessions[0].dead = world.event == PATH_IS_DEAD;
	a->stores_no_keys = world.event == NO_STORED_KEYS;
	a->cannot_rescan = world.event == REBOOT_NO_RESCAN;
	switch (world.event) {
	case TYPE_OF_AGENTS:
		array.luns[0][0].type = REGISTRANTS_ONLY;
		array_login(A, 0);
		break;
	case NEW_LOGIN:
		array_login(A, 0);
		break;
	case NEW_LOGINS:
		log_in_again(A);
		break;
	case ADDED_PATH:
		array_login(A, a->nsessions);
		break;
	case REBOOT_UNDER_0_3:
	case REBOOT_NO_RESCAN:
		log_in_again(A);
		register_host(A);
		break;
	case VICTIM_LOGS_IN:
		log_in_again(B);
		register_host(B);
		break;
	case VICTIM_HALF_REMOVED:
		for (unsigned i = 0; i < ARRAY_KEYS; i++)
			if (last->keys[i].key == KEY(B))
				last->keys[i].key = 0;
		array.seen.removals = 1;
		break;
	case KEYS_LOST:
		memset(array.luns, 0, sizeof(array.luns));
		break;
	case FIRST_SERVER_RESTARTS:
		memset(array.luns[0], 0, sizeof(array.luns[0][0]));
		break;
	default:
		break;
	}
}

static bool
has_clone(void)
{
	return world.event == VICTIM_IS_CLONE || world.event == TESTER_IS_CLONE;
}

/* Returns false if the world cannot exist. */
static bool
build_world(void)
{
	const bool split = world.layout >= TWO_SERVERS;
	const int clone = world.event == VICTIM_IS_CLONE ? B : A;

	if ((world.layout == ONE_PATH &&
		(world.event == PATH_IS_DOWN || world.event == PATH_IS_DEAD ||
		    world.event == NO_STORED_KEYS)) ||
	    (world.nvme &&
		(has_clone() || (world.behaviours & ~(NO_ABORT | FORGETS)))))
		return false;
	array_reset(world.nvme, world.behaviours,
	    world.layout == ONE_PATH ? 1 : 2, split ? 2 : 1);
	for (unsigned i = 0; has_clone() && i < ARRAY_SESSIONS; i++)
		array.hosts[clone].sessions[i].name =
		    array.hosts[C].sessions[i].name;
	for (int host = 0; host < ARRAY_HOSTS; host++)
		register_host(host);
	array.luns[0][0].type = ALL_REGISTRANTS;
	array.luns[0][0].persists = (world.behaviours & FORGETS) == 0;
	if (world.layout == TWO_RESERVED_SERVERS)
		array.luns[0][1].type = ALL_REGISTRANTS;
	apply_event();
	return true;
}

static bool
is_faulted(void)
{
	const unsigned b = world.behaviours;

	return (b & (b - 1)) == 0 || b == LIO || b == TGT;
}

/* Runs the check without a fault, and then with each fault at each command. */
static void
try_world(void (*check)(void), const enum fault *faults)
{
	unsigned commands;

	start = array;
	check();
	runs++;
	commands = array.seen.commands;
	for (; is_faulted() && *faults != FAULT_NONE; faults++)
		for (unsigned at = 0; at < commands; at++) {
			start.fault = *faults;
			start.fault_at = at;
			array = start;
			check();
			runs++;
		}
}

static void
enumerate(void (*check)(void), const enum fault *faults)
{
	for (unsigned i = 0; i < 2 * LAYOUTS * EVENTS * BEHAVIOURS; i++) {
		world = (struct world){ i % 2, i / 2 % LAYOUTS,
			i / (2 * LAYOUTS * EVENTS),
			i / (2 * LAYOUTS) % EVENTS };
		if (build_world())
			try_world(check, faults);
	}
	printf("%lu runs\n", runs);
}

static const enum fault failures[] = { FAULT_ERROR, FAULT_LOST_REPLY,
	FAULT_PATH_DIES, FAULT_ATTENTION, FAULT_NONE };
static const enum fault interruptions[] = { FAULT_INTERRUPT, FAULT_NONE };

/* The oracles. */

/* Only READ FULL STATUS shows two sessions with one name. */
static bool
can_hide_clone(void)
{
	return (world.behaviours & NO_NAMES) != 0 || array.seen.lost_names;
}

/* May the victim's session write after a fence, unknown to the executor? */
static bool
is_excused(const struct session *s)
{
	return (!array.seen.reached[s->server] &&
		   !array.seen.showed_victim[s->server]) ||
	    (world.event == VICTIM_IS_CLONE && can_hide_clone());
}

static bool
adds_no_key(const struct array *before)
{
	for (unsigned i = 0; i < ARRAY_SERVERS * ARRAY_KEYS; i++) {
		const unsigned s = i / ARRAY_KEYS, k = i % ARRAY_KEYS;
		const uint64_t key = array.luns[0][s].keys[k].key;

		if (key != 0 && key != before->luns[0][s].keys[k].key)
			return false;
	}
	return true;
}

static bool
keeps_keys(int host)
{
	for (unsigned i = 0; i < ARRAY_SERVERS * ARRAY_KEYS; i++) {
		const unsigned s = i / ARRAY_KEYS, k = i % ARRAY_KEYS;

		if (start.luns[0][s].keys[k].key == KEY(host) &&
		    array.luns[0][s].keys[k].key != KEY(host))
			return false;
	}
	return true;
}

/* A session of A that no event or fault has touched. */
static bool
is_usable(unsigned i)
{
	const struct session *s = &array.hosts[A].sessions[i];

	return !s->down && !s->dead && !array.seen.hit[A][i];
}

/* Does the array work, and does A have an untouched path with its key? */
static bool
is_sound(void)
{
	bool has_key = false;

	for (unsigned i = 0; i < array.hosts[A].nsessions; i++)
		has_key |= is_usable(i) && array_get_key(A, i, 0) == KEY(A);
	return has_key && world.layout <= TWO_PATHS && !has_clone() &&
	    (world.behaviours & NO_ABORT) == 0;
}

static bool
fence_victim(void)
{
	const struct host *b = &array.hosts[B];

	if (!preempt_fence(array_open(A), 1, KEY(A), KEY(B))) {
		ORACLE("fenced", disk_error[0] != '\0');
		return false;
	}
	for (unsigned i = 0; i < b->nsessions; i++) {
		const struct session *s = &b->sessions[i];

		ORACLE("fenced",
		    !array_accepts_write(B, i, 0) || is_excused(s));
		ORACLE("fenced", !array.luns[0][s->server].aborting);
	}
	return true;
}

static void
check_fence(void)
{
	const bool fenced = fence_victim();

	ORACLE("live", fenced || !is_sound());
	if (fenced && world.layout == ONE_PATH && world.event == NOTHING &&
	    start.fault == FAULT_NONE)
		ORACLE("prompt",
		    array.seen.sleeps == ((world.behaviours & IS_LIO) != 0));
	ORACLE("unchanged", adds_no_key(&start));
	ORACLE("unchanged", keeps_keys(A) && keeps_keys(C));
}

static bool
permits_mount(enum proof_result r)
{
	return r == PROOF_PASSED || r >= PROOF_PATH;
}

static void
check_mountable(void)
{
	for (unsigned i = 0; i < array.hosts[A].nsessions; i++) {
		const unsigned server = array.hosts[A].sessions[i].server;

		if (!is_usable(i) || array_get_key(A, i, 0) != KEY(A))
			continue;
		ORACLE("mountable", array_gets_flush(A, i));
		ORACLE("mountable", array.luns[0][server].type != 0);
	}
	ORACLE("mountable", !array.seen.showed_split);
	ORACLE("mountable", world.event != TESTER_IS_CLONE || can_hide_clone());
}

/* Faults on all paths must not let a mount pass for lack of findings. */
static bool
has_proven_path(void)
{
	for (unsigned i = 0; i < array.hosts[A].nsessions; i++)
		if (array_get_key(A, i, 0) == KEY(A) && array_gets_flush(A, i))
			return true;
	return false;
}

static void
check_passed(void)
{
	const struct observed seen = array.seen;
	bool missed = false;

	for (unsigned i = 0; i < array.hosts[A].nsessions; i++) {
		missed |= seen.hit[A][i];
		if (is_usable(i))
			ORACLE("proven", array_get_key(A, i, 0) == KEY(A));
		else if (!seen.hit[A][i])
			ORACLE("proven", array_gets_flush(A, i));
	}
	ORACLE("proven", !array.hosts[A].stores_no_keys || world.nvme);
	/* The path that has failed may return, and show another server. */
	if ((missed && world.layout >= TWO_SERVERS) || seen.lost_names)
		return;
	array.fault = FAULT_NONE;
	ORACLE("proven", fence_victim());
	array.seen = seen;
}

static bool
is_quiet_event(void)
{
	return world.event <= PATH_IS_DEAD || world.event == VICTIM_LOGS_IN ||
	    world.event == REBOOT_UNDER_0_3;
}

static void
prove(int target)
{
	const enum proof_result r =
	    proof_run(array_open(A), 1, KEY(A), KEY(target), NULL);
	const bool passed = r == PROOF_PASSED || r == PROOF_FORGETS;

	ORACLE("unchanged",
	    adds_no_key(&start) && keeps_keys(A) && keeps_keys(B) &&
		keeps_keys(C) && !array.seen.stopped_persisting);
	for (unsigned i = 0; i < ARRAY_SERVERS; i++)
		ORACLE("unchanged",
		    array.luns[0][i].type == start.luns[0][i].type);
	ORACLE("proven",
	    r != PROOF_NO_KEY || array_count_key(0, KEY(target)) == 0 ||
		world.layout >= TWO_SERVERS);
	ORACLE("proven",
	    r == PROOF_PASSED || r == PROOF_NO_KEY || disk_error[0] != '\0');
	if (is_sound() && is_quiet_event() && start.fault == FAULT_NONE)
		ORACLE("live",
		    r ==
			(world.behaviours & FORGETS ? PROOF_FORGETS :
						      PROOF_PASSED));
	if (is_sound() && world.event != REBOOT_NO_RESCAN &&
	    array_count_key(0, KEY(target)) > 0)
		ORACLE("live",
		    permits_mount(r) ||
			(r == PROOF_UNSAFE && start.fault == FAULT_PATH_DIES));
	/* unfence.4 and unfence.6 need only the list. */
	if (world.layout <= TWO_PATHS && array.seen.reached[0])
		ORACLE("live", r != PROOF_UNKNOWN);
	if (permits_mount(r)) {
		check_mountable();
		ORACLE("mountable", has_proven_path());
	}
	if (passed && (target == B || world.event != VICTIM_IS_CLONE))
		check_passed();
}

static void
check_own_proof(void)
{
	prove(A);
}

static void
check_proof_of_victim(void)
{
	prove(B);
}

/* A restarts, and may then fail or crash.  A second attempt has no fault. */
static void
check_registration(void)
{
	struct disk *d = array_open(A);
	bool done = keys_unfence(d, 1, KEY(A));
	const struct observed seen = array.seen;

	ORACLE("guarded", keeps_keys(B) && keeps_keys(C) && !seen.released);
	ORACLE("guarded", !d->shared || world.event == TESTER_IS_CLONE);
	/* Without a rescan, the test before the mount refuses the disk. */
	if (done && start.fault != FAULT_CRASH &&
	    world.event != REBOOT_NO_RESCAN)
		check_mountable();
	if (world.layout > TWO_PATHS || world.event == TESTER_IS_CLONE ||
	    world.event == NO_STORED_KEYS ||
	    (start.fault == FAULT_PATH_DIES && world.event <= PATH_IS_DEAD) ||
	    (start.fault == FAULT_PATH_DIES && world.layout == ONE_PATH))
		return;
	array.fault = FAULT_NONE;
	if (start.fault != FAULT_NONE)
		done = keys_unfence(array_open(A), 1, KEY(A));
	ORACLE("live", done);
	for (unsigned i = 0; i < array.hosts[A].nsessions; i++)
		if (is_usable(i))
			ORACLE("live", array_get_key(A, i, 0) == KEY(A));
	array.seen = seen;
}

static bool was_fenced;
static struct array after_fence;

static void
fence_tester(void)
{
	was_fenced = preempt_fence(array_open(B), 1, KEY(B), KEY(A));
	after_fence = array;
}

static void
check_duel(void)
{
	bool won;

	was_fenced = false;
	array.interrupt = fence_tester;
	won = preempt_fence(array_open(A), 1, KEY(A), KEY(B));
	ORACLE("duel", !(won && was_fenced));
}

static void
check_removed_key(void)
{
	struct disk *d = array_open(A);
	enum proof_result r;

	was_fenced = false;
	array.interrupt = fence_tester;
	r = proof_run(d, 1, KEY(A), KEY(A), NULL);
	/* A result that says "listed" needs the key in the last survey. */
	ORACLE("removed",
	    r == PROOF_UNKNOWN || r == PROOF_NO_KEY ||
		survey_find_key(d, KEY(A)) != NULL);
	d = array_open(A);
	d->registered = true;
	(void)keys_unfence(d, 1, KEY(A));
	ORACLE("removed", !was_fenced || adds_no_key(&after_fence));
}

#define ENUMERATION(name, check, faults)                                       \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		enumerate(check, faults);                                      \
	}

static const enum fault crashes[] = { FAULT_ERROR, FAULT_LOST_REPLY,
	FAULT_PATH_DIES, FAULT_CRASH, FAULT_NONE };

ENUMERATION(fence, check_fence, failures)
ENUMERATION(own_proof, check_own_proof, failures)
ENUMERATION(proof_of_victim, check_proof_of_victim, failures)
ENUMERATION(registration, check_registration, crashes)
ENUMERATION(duel, check_duel, interruptions)
ENUMERATION(removed_key, check_removed_key, interruptions)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, fence);
	ATF_TP_ADD_TC(tp, own_proof);
	ATF_TP_ADD_TC(tp, proof_of_victim);
	ATF_TP_ADD_TC(tp, registration);
	ATF_TP_ADD_TC(tp, duel);
	ATF_TP_ADD_TC(tp, removed_key);
	return atf_no_error();
}
