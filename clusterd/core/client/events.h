/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * This node's event history, for `events' and `why'.  It is also kept on disk,
 * so that the next incarnation knows why this one ended.
 */

#ifndef CORE_EVENTS_H
#define CORE_EVENTS_H

#include "core/common/bus.h"

#define EVENTS_KEPT	1024	/* the oldest are dropped */
#define EVENTS_BYTES	320	/* longest encoded event */

struct node_event {
	uint64_t	 seq;	/* from 1; continues across restarts */
	uint64_t	 inc;	/* this node's incarnation */
	uint64_t	 kind_seq; /* number within kind and incarnation */
	uint64_t	 epoch;	/* of the view it happened in */
	uint64_t	 wall;	/* us since 1970 */
	enum ev_kind	 kind;
	enum ev_level	 level;
	char		 text[240];
};

struct events;

struct events *events_new(uint64_t inc);
void	 events_free(struct events *);
/* Requests the stored events. */
void	 events_start(struct events *, struct bus *);
/* EV_PAST of PAST_EVENT: a stored event; no data marks the end. */
void	 events_loaded(struct events *, const void *, size_t);
/* Sets the view of later events. */
void	 events_epoch(struct events *, uint64_t epoch);
void	 events_add(struct events *, enum ev_kind, enum ev_level,
	    const char *text, struct bus *);
/* The i-th oldest event, or NULL. */
const struct node_event *events_at(const struct events *, unsigned i);
/* The oldest event after seq, or NULL. */
const struct node_event *events_after(const struct events *, uint64_t seq);
const char *ev_kind_name(enum ev_kind);

#endif /* CORE_EVENTS_H */
