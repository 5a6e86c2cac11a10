/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decides which alerts this node sends, and when.  rules.c and queue.c are
 * pure: the caller supplies the times and the daemon's answers.
 *
 * alerts.1  A node reports its own conditions.  It reports the cluster's unless
 *     a lower member has answered that it watches them, and can send.
 * alerts.2  The node that has reported a condition also reports its end, and
 *     only with quorum and all answers: else conditions may be unknown.
 * alerts.3  Every node records each fence and failover.  It sends those of the
 *     last HANDOVER_US when it becomes responsible.
 * alerts.4  An alert leaves the queue only after a successful delivery.
 * alerts.5  Deliveries are limited to a burst, and then to one per REFILL_US.
 */

#ifndef ALERTS_H
#define ALERTS_H

#include "config/conf_limits.h"
#include "shell/health/health.h"

#define SECONDS(n)	((n) * UINT64_C(1000000))
#define HANDOVER_US	SECONDS(600)

enum {
	ALERTS_BATCH = 40,	/* in one delivery; they fit into a message */
	ALERTS_QUEUE = 160,
	ALERTS_CONDITIONS = 512,
	ALERTS_FENCES = 64	/* the newest entries of the history */
};

enum alert_event {
	ALERT_APPEARED = 0, ALERT_ENDED, ALERT_FENCE, ALERT_FAILOVER,
	ALERT_OMITTED, ALERT_TEST
};

struct alert {
	enum alert_event event;
	uint64_t	 wall;		/* us since 1970 */
	uint64_t	 expires;	/* us; 0: this node sends it */
	bool		 sending;
	char		 code[CONF_CODE_LEN];	/* of a condition, or "" */
	char		 severity[8];
	char		 subject[64];
	char		 text[256];
	char		 next[256];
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
	uint64_t	 fenced;	/* us: that node was, since; or 0 */
};

/* It has no pointers, so that a file can keep it.  All zeros is a new state. */
struct alerts {
	uint64_t	 first, last;	/* us: of the polls */
	uint64_t	 settled;	/* the start whose grace is over */
	uint64_t	 leads_until;	/* us: as the lowest member, lately */
	uint64_t	 fences[2 * ALERTS_FENCES];	/* hashes; a ring */
	unsigned	 nfences;
	struct alert_condition conditions[ALERTS_CONDITIONS];
	struct alert_service services[CONF_SERVICES_MAX];
	struct alert_queue queue;
};

/* Times other than wall are in us of one monotonic clock. */
struct alert_poll {
	uint64_t	 now, wall;
	uint64_t	 started;	/* the daemon */
	uint64_t	 stopping;	/* since then, or 0 */
	const char	*self;
	bool		 partial;	/* a member has not answered */
	/* After health_find().  A_ALERTS also has the members' rows. */
	struct health	 health;
	struct table	*history;	/* read after A_SERVICES; may be NULL */
};

/* rules.c: queues the due alerts.  False: conditions do not count now. */
bool	 alerts_decide(struct alerts *, const struct alert_poll *);

/* queue.c.  False: the queue is full. */
bool	 queue_add(struct alert_queue *, const struct alert *);
/* Drops the expired events of other nodes, and takes over the rest if asked. */
void	 queue_review(struct alert_queue *, uint64_t now, bool take_over);
/* Adds the alerts of the next delivery to the table; false: none is due. */
bool	 queue_begin(struct alert_queue *, uint64_t now, uint64_t wall,
	    struct table *);
void	 queue_end(struct alert_queue *, uint64_t now, bool delivered);
/* Adds a row with the fields of the JSON. */
void	 alert_add_row(struct table *, const struct alert *);

/* format.c: the input of sendmail or, without recipients, of the program. */
struct alert_envelope {
	char		 cluster[CONF_NAME_MAX + 1], node[CONF_NAME_MAX + 1];
	unsigned	 nto;
	const char *const *to;
};
void	 alerts_format(FILE *, const struct alert_envelope *, uint64_t wall,
	    const struct table *);

#endif /* ALERTS_H */
