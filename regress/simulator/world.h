/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Worlds: what may be amiss for a whole run, besides the faults that come and
 * go.  With -W any a seed draws none, one or a few of them; -W with their names
 * is for exactly those.  Each has a number for -x, behind those of the faults.
 */

#ifndef SIM_WORLD_H
#define SIM_WORLD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct event;
struct sim;
struct sim_client;
struct sim_event;

/* New ones at the end: what a seed draws stays as it was. */
enum world {
	WORLD_PROGRAMS = 0, WORLD_CHRONY, WORLD_STOPCLOCK, WORLD_SLOWNODE,
	WORLD_STALEREAD, WORLD_HOT, WORLD_SPLITSTEP, WORLD_CLIENTLAG,
	WORLD_HOLD, WORLD_SLOWSTORE, WORLD_MASS, WORLD_LATEPKT, WORLD_OLDDISK,
	WORLD_CLONE, WORLD_LIESYNC, WORLD_LOSEANY, WORLD_DISKBACK, WORLD_FLAP,
	WORLD_APART, WORLD_LONG, WORLD_SMALLBUF, WORLD_TWOSPACES,
	WORLD_LATEWRITE, WORLD_DISKFENCE, WORLD_FABRIC,
	WORLD_WATCHDOG, WORLD_FILES, WORLD_RESERVE, WORLD_REVISE,
	WORLD_ASK, WORLD_KERNEL,
	WORLDS
};

/* -W; false: it names one that there is not. */
bool	 worlds_named(const char *list);
/* The names of those that are drawn, or of the others. */
void	 worlds_print(bool on);
/* Those of the run, a bit for each; -x counts. */
unsigned worlds_of(const struct sim *);
const char *world_name(enum world);
void	 worlds_draw(struct sim *);

/* Clocks. */
void	 world_boot(struct sim *, unsigned node);
void	 world_pauses(struct sim *, unsigned node);
void	 world_resumes(struct sim *, unsigned node);
/* A timer that is due at that true time goes off then. */
uint64_t world_timer(const struct sim *, unsigned node, uint64_t at);
/* A datagram that has waited is read: when does it seem to have come? */
void	 world_stamp(const struct sim *, unsigned node, struct event *);
/* It has handled a datagram. */
void	 world_heard(struct sim *, const struct sim_event *);

/* Steps. */
void	 world_stepped(struct sim *, unsigned node);
bool	 world_splits(struct sim *, unsigned node); /* no further action now? */
void	 world_traced(struct sim *, unsigned node, const char *line);
void	 world_hits(struct sim *, const struct sim_event *);
/* Do its clients begin, or cease, to read slowly?  Then that is in the event. */
bool	 world_holds(struct sim *, unsigned node, struct event *);

/* Networks: more delay, us; do datagrams that way come and go; is this one lost? */
bool	 world_flaps(const struct sim *, unsigned from, unsigned to);
uint64_t world_delay(struct sim *);
bool	 world_drops(const struct sim *, unsigned from, unsigned to);
void	 world_apart(struct sim *);

/* Disks with a node's state: more delay, us; what a write, a crash, and the
   loss of a part of the disk do to it. */
uint64_t world_store_delay(struct sim *);
bool	 world_keeps_older(struct sim *);
void	 world_forgets_last(struct sim *, unsigned node);
void	 world_clones(struct sim *, unsigned node);

/* Does this fence cut its victim off from the disks only? */
bool	 world_cuts_off(struct sim *);
/* Programs begin when they see that another node is gone. */
bool	 world_takes_over(const struct sim *, unsigned node);
/* A power failure of several; false: this one is of a single node. */
bool	 world_mass(struct sim *);
/* A message about locks, to a client or from it: does it wait in the socket?
   client_lagged() comes later. */
bool	 world_lag(struct sim *, unsigned node, struct sim_client *,
	    bool to_client, const struct event *);

#endif /* SIM_WORLD_H */
