/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decides which alerts this node sends, and when.  rules.c and queue.c are
 * pure: the caller supplies the times and the daemon's answers.
 *
 * alerts.1  A node reports its own conditions.  It reports the cluster's
 *     conditions and events unless two lower members have answered that they
 *     watch them.  One is not enough: its mail server may only queue the mails.
 * alerts.2  The node that has reported a condition also reports its end, and
 *     only with quorum, all answers and the mount: else it may be unknown.
 * alerts.3  An alert may be read late, so its step only shows the present.
 * alerts.4  An alert leaves the queue only after a successful delivery.
 * alerts.5  Deliveries are limited to a burst, and then to one per REFILL_US.
 *     A new error passes that limit.
 * alerts.6  When one alert is due, its delivery takes all waiting alerts and
 *     the young conditions along, so that an incident costs one mail.
 * alerts.7  A service that is down after an operator's step has GRACE_US to
 *     run again.  That grace ends when the service runs, or has a fault.
 */

#ifndef ALERTS_H
#define ALERTS_H

#include "config/conf_limits.h"
#include "shell/health/health.h"

#define SECONDS(n)	((n) * UINT64_C(1000000))

enum {
	ALERTS_BATCH = 40,	/* in one delivery; they fit into a message */
	ALERTS_QUEUE = 160,
	ALERTS_CONDITIONS = 512,
	ALERTS_FENCES = 64	/* the newest entries of the history */
};

enum alert_event {
	ALERT_APPEARED = 0, ALERT_ENDED, ALERT_FENCE, ALERT_FAILOVER,
	ALERT_OMITTED, ALERT_TEST, ALERT_INTERRUPTION, ALERT_REMINDER
};

struct alert {
	enum alert_event event;
	uint64_t	 wall;		/* us since 1970 */
	uint64_t	 due;		/* us */
	bool		 sending;
	char		 code[CONF_CODE_LEN];	/* of a condition, or "" */
	char		 severity[8];
	char		 subject[64];
	char		 text[256];
	char		 next[256];	/* empty for a condition */
};

struct alert_queue {
	unsigned	 n;
	struct alert	 v[ALERTS_QUEUE];	/* oldest first */
	unsigned	 omitted;	/* events that found no room */
	unsigned	 failures;	/* in a row */
	uint64_t	 retry;		/* us: the next attempt */
	uint64_t	 refilled;	/* us: when a whole burst is allowed */
};

struct alert_condition {
	char		 code[CONF_CODE_LEN];	/* "": unused */
	char		 severity[8];
	char		 subject[64];
	char		 text[256];
	bool		 reported;
	unsigned	 ends;		/* reported, at short intervals */
	uint64_t	 seen;		/* us: the last poll that had it */
	uint64_t	 held_us, absent_us;
};

struct alert_service {
	char		 name[CONF_NAME_MAX + 1];
	char		 node[CONF_NAME_MAX + 1]; /* where it ran last, or "" */
	uint64_t	 noted;		/* us: an unreported fault; or 0 */
	char		 faulty[CONF_NAME_MAX + 1];	/* its node */
	char		 cause[160];
	bool		 ours;		/* this node reports it */
	bool		 planned;	/* alerts.7 */
	uint64_t	 serial;	/* of the operator's last command */
	uint64_t	 due;		/* us: of the service's last alert */
	struct alert_count {
		uint32_t	 id, interruptions;
	}		 counts[CONF_NODES_MAX];
};

struct alert_fence {
	uint64_t	 hash, wall;
};

/* It has no pointers, so that a file can keep it.  All zeros is a new state. */
struct alerts {
	uint64_t	 first, last;	/* us: of the polls */
	uint64_t	 settled;	/* the start whose grace is over */
	uint64_t	 reminded;	/* us: or had nothing to remind of */
	struct alert_fence fences[ALERTS_FENCES];	/* a ring */
	unsigned	 nfences;
	struct alert_condition conditions[ALERTS_CONDITIONS];
	struct alert_queue queue;
	struct alert_service services[CONF_SERVICES_MAX];
};

/* The state of 0.4.0 has these services before its queue, and none after it. */
struct alert_old_services {
	struct {
		char	 names[2][CONF_NAME_MAX + 1];
		uint64_t fenced;
	}		 v[CONF_SERVICES_MAX];
};
#define ALERTS_OLD_SIZE \
	(offsetof(struct alerts, services) + sizeof(struct alert_old_services))

/* Times other than wall are in us of one monotonic clock. */
struct alert_poll {
	uint64_t	 now, wall;
	uint64_t	 started;	/* the daemon */
	uint64_t	 stopping;	/* since then, or 0 */
	const char	*self;
	bool		 partial;	/* a member has not answered */
	/* After health_find().  A_ALERTS also has the members' rows. */
	struct health	 health;
	/* "fence-history" and "service-nodes", read last; they may be NULL. */
	struct table	*history, *reports;
};

/* rules.c: queues the due alerts.  False: conditions do not count now. */
bool	 alerts_decide(struct alerts *, const struct alert_poll *);
/* Converts the state of 0.4.0 in place. */
void	 alerts_upgrade(struct alerts *);

/* queue.c.  False: the queue is full. */
bool	 queue_add(struct alert_queue *, const struct alert *);
bool	 queue_is_due(const struct alert_queue *, uint64_t now);
/* Adds the alerts of the next delivery to the table; false: none is due. */
bool	 queue_begin(struct alert_queue *, uint64_t now, uint64_t wall,
	    struct table *);
void	 queue_end(struct alert_queue *, uint64_t now, bool delivered);

/* wording.c: adds a row with the fields of the JSON; alerts.3. */
void	 alert_add_row(struct table *, const struct alert *);
/* The length of the text without its advice. */
int	 alert_measure_facts(const char *);

/* format.c: the input of sendmail or, without recipients, of the program. */
struct alert_envelope {
	char		 cluster[CONF_NAME_MAX + 1], node[CONF_NAME_MAX + 1];
	unsigned	 nto;
	const char *const *to;
};
void	 alerts_format(FILE *, const struct alert_envelope *, uint64_t wall,
	    const struct table *);

#endif /* ALERTS_H */
