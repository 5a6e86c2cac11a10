/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The inside of devices.h: for devices*.c only. */

#ifndef CORE_DEVICES_INTERNAL_H
#define CORE_DEVICES_INTERNAL_H

#include "devices.h"
#include "fencing_msg.h"

#define DEVICES_AT_ONCE	4	/* concurrent tests on this node */
#define DEVICES_WAITERS	8	/* commands in progress */
/* Time for all members to report their results in a new view. */
#define DEVICES_FIRST_US UINT64_C(1000000)
#define DEVICES_POLL_US	UINT64_C(100000)	/* poll for our turn */

struct pair {
	uint16_t	 device;
	uint16_t	 target;	/* node id */
};

struct result {
	bool		 known, ok;
	enum fence_plug	 plug;
	uint64_t	 when;		/* us: time of the test */
	uint64_t	 heard;		/* us: time of its report */
	char		*text;		/* why it failed, a warning, or NULL */
};

/* This node's schedule and result for one pair. */
struct schedule {
	uint64_t	 due;		/* UINT64_MAX: running, or never */
	uint64_t	 asked;		/* when an operator requested a test */
	bool		 failed_once; /* failed once, not yet reported */
	uint64_t	 off_inc;	/* the member last reported off, or 0 */
	bool		 silent;	/* the target is not heard */
	bool		 must_report;		/* report even if unchanged */
	bool		 sent;		/* our report is not yet delivered */
	struct result	 r;
	uint64_t	 began;		/* order position at the test's start */
};

struct test_run {
	uint32_t	 req;		/* 0: none */
	unsigned	 pair;
	uint64_t	 inc;		/* of the target at its start, or 0 */
	uint64_t	 began;		/* order position at its start */
};

/* A client that waits for its command to complete. */
struct test_waiter {
	uint64_t	 client;
	uint32_t	 msgid;
	uint64_t	 began, asked;
	char		 arg[CONF_NAME_MAX + 1];
};

struct devices {
	const struct conf *conf;
	uint16_t	 self;
	uint64_t	 inc;
	uint64_t	(*armed)(const void *, uint16_t, uint64_t);
	const void	*armed_arg;
	bool		(*has_access)(const void *, unsigned);
	const void	*access_arg;
	bool		(*is_fencing)(const void *);
	const void	*fencing_arg;

	struct view	 view;
	bool		 synced;
	bool		 has_joiners; /* new members need all results */
	uint64_t	 began;		/* us: when the view was synced */
	uint64_t	 pos;		/* order position of SVC_FENCE */

	unsigned	 npairs;
	struct pair	*pairs;		/* sorted by device */
	struct schedule	*schedules;	/* one per pair */
	/* Reported results, by the tester's conf index; NULL: none. */
	struct result	*reported[CONF_NODES_MAX];

	char		 no_ack[DEVICES_TEXT]; /* devices.5: why, or "" */
	struct test_run	 runs[DEVICES_AT_ONCE];
	uint32_t	 req;
	uint64_t	 next;		/* us: next check of the schedule */
	unsigned	 nwaiters;
	struct test_waiter waiters[DEVICES_WAITERS];
};

/* devices.c */
/* Builds the pairs, without results.  Returns false if out of memory. */
bool	 devices_pairs(struct devices *);
/* Frees the pairs and all results. */
void	 devices_drop(struct devices *);
/* Schedules the tests; the members' turns begin now. */
void	 devices_plan(struct devices *, struct bus *);
void	 devices_wake_at(struct devices *, uint64_t when);
bool	 devices_pair_matches(const struct conf *, const struct pair *,
	    const char *arg);

bool	 devices_runs(const struct devices *, unsigned pair);

/* devices_report.c: messages between members */
void	 report_result(struct devices *, unsigned pair, struct bus *);
void	 report_all(struct devices *, struct bus *);
void	 report_ordered(struct devices *, const struct note *, struct bus *);
void	 report_drop(struct devices *, unsigned tester);
/* Allocates empty results for a new tester. */
struct result *report_new_results(const struct devices *);
void	 result_set(struct result *, bool ok, enum fence_plug, uint64_t when,
	    const char *text);
void	 result_clear(struct result *);

/* devices_request.c: the operator's command */
void	 test_cmd_request(struct devices *, const struct note *, struct bus *);
/* FM_TEST: every member must test the matching pairs. */
void	 test_cmd_ordered(struct devices *, const char *what, bool ours,
	    struct bus *);
void	 test_cmd_client_gone(struct devices *, uint64_t client);
/* Answers the finished commands.  Returns when to call again, or UINT64_MAX. */
uint64_t test_cmd_poll(struct devices *, struct bus *);

#endif /* CORE_DEVICES_INTERNAL_H */
