/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * How the modules of one node talk.  Modules never call each other: each is
 * given notes and appends notes to the node's bus; node.c pops them one by
 * one, in order, and hands each to its receivers in one fixed order, until
 * none is left.  That router is the page to read first.
 *
 * clusterd-protocol(7), sections 5.1 and 8.1.
 */

#ifndef CORE_BUS_H
#define CORE_BUS_H

#include "base/buf.h"
#include "event.h"
#include "names.h"
#include "note.h"

STAILQ_HEAD(note_list, note);

struct fanout;
struct rng;

/*
 * What one step may do of what can wait for the next: about so many
 * microseconds, counted by what is done.  A message costs 2, and 1 for each KiB:
 * the kernel copies it into new memory.
 */
#define WORK_STEP	4000

/* Given to every module function: where notes and actions go, and the time. */
struct bus {
	struct note_list	 notes;
	struct note_list	 next;	/* they come before the others */
	unsigned		 n;
	struct actions		*out;	/* actions of the running step */
	uint64_t		 now;	/* of the running step, us */
	uint64_t		 wall;
	struct rng		*rng;	/* the node's only randomness */
	const struct conf	*conf;	/* for the names of nodes; may be NULL */
	struct fanout		*fanout;	/* of the node; NULL: nobody listens */
	unsigned		 work;	/* done in the running step */
};

void	 bus_init(struct bus *);
void	 bus_clear(struct bus *);
/* Appends a note with a copy of data; the caller fills in other fields. */
struct note *bus_note(struct bus *, enum note_type, const void *data,
	    size_t len);
/* The same, before all that waits already: what one ordered message leads to in
   several modules is over when the next one comes, however many came at once. */
struct note *bus_note_next(struct bus *, enum note_type);
struct note *bus_take(struct bus *);	/* first, or NULL; free() it */
/* A NOTE_EVENT with formatted text: "subject: what happened, because ...". */
void	 bus_event(struct bus *, enum ev_kind, enum ev_level, const char *fmt,
	    ...) PRINTF_LIKE(4, 5);
#define bus_name(bus, node) node_name((bus)->conf, node)

static inline void
bus_work(struct bus *b, size_t units)
{
	b->work += (unsigned)units;
}

/* What can wait has to. */
static inline bool
bus_tired(const struct bus *b)
{
	return b->work >= WORK_STEP;
}

/* An ACT_CLIENT_SEND; behind what the client still waits for (fanout.h). */
void	 bus_client_send(struct bus *, uint64_t client, uint32_t msgtype,
	    uint32_t msgid, const struct wbuf *);
/* The same at once, with bytes that others are sent, too: id, and they. */
void	 bus_client_share(struct bus *, uint64_t client, uint32_t msgtype,
	    uint32_t id, struct share *);
/* ... and without an id before them. */
void	 bus_client_body(struct bus *, uint64_t client, uint32_t msgtype,
	    uint32_t msgid, struct share *);
/* M_RESULT to a client: error 0 or errno, and a sentence. */
void	 bus_client_result(struct bus *, uint64_t client, uint32_t msgid,
	    int error, const char *fmt, ...) PRINTF_LIKE(5, 6);

/* refuse.c: a request that no module sees; what it began or ended is over. */
struct refused {
	uint64_t	 client;
	uint32_t	 type, id;
	const uint8_t	*data;
	size_t		 len;
};

void	 bus_client_refuse(struct bus *, const struct refused *, int error,
	    const char *why);

#endif /* CORE_BUS_H */
