/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Worlds: adverse conditions that last for a whole run, unlike transient
 * faults.  With -W any a seed draws none, one or a few; -W with names selects
 * exactly those, and -W any,NAME adds to the drawn ones.
 * Each has a number for -x, after those of the faults.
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

/* Add new worlds at the end, so that each seed draws as before. */
enum world {
	WORLD_PROGRAMS = 0, WORLD_CHRONY, WORLD_STOPCLOCK, WORLD_SLOWNODE,
	WORLD_STALEREAD, WORLD_HOT, WORLD_SPLITSTEP, WORLD_CLIENTLAG,
	WORLD_HOLD, WORLD_SLOWSTORE, WORLD_MASS, WORLD_LATEPKT, WORLD_OLDDISK,
	WORLD_CLONE, WORLD_LIESYNC, WORLD_LOSEANY, WORLD_DISKBACK, WORLD_FLAP,
	WORLD_APART, WORLD_LONG, WORLD_SMALLBUF, WORLD_TWOSPACES,
	WORLD_LATEWRITE, WORLD_DISKFENCE, WORLD_FABRIC,
	WORLD_WATCHDOG, WORLD_FILES, WORLD_RESERVE, WORLD_REVISE,
	WORLD_ASK, WORLD_KERNEL, WORLD_EARLY,
	WORLD_PROVIDER, WORLD_OWNERS,
	WORLD_ORPHANS, WORLD_STORAGE, WORLD_INTERRUPT, WORLD_CARRIER,
	WORLD_SICK,
	WORLD_JOBS, WORLD_DRIVER, WORLD_SHUTDOWN, WORLD_REGISTER,
	WORLD_FORGET,
	WORLD_GUESTS, WORLD_STAGGER,
	WORLDS
};

/* Checks the argument of -W; false if it names an unknown world. */
bool	 worlds_named(const char *list);
/* Prints the worlds that are drawn at random, or the others. */
void	 worlds_print(bool on);
/* The run's worlds as a bit set, without those excluded by -x. */
uint64_t worlds_of(const struct sim *);
const char *world_name(enum world);
void	 worlds_draw(struct sim *);

/* Clocks. */
void	 world_boot(struct sim *, unsigned node);
void	 world_pauses(struct sim *, unsigned node);
void	 world_resumes(struct sim *, unsigned node);
/* When a timer that is due at that true time really fires. */
uint64_t world_timer(const struct sim *, unsigned node, uint64_t at);
/* Skews the receive time of a queued datagram by the clock's slew. */
void	 world_stamp(const struct sim *, unsigned node, struct event *);
/* The node has handled a datagram. */
void	 world_heard(struct sim *, const struct sim_event *);

/* Steps. */
void	 world_stepped(struct sim *, unsigned node);
bool	 world_splits(struct sim *, unsigned node); /* pause mid-step? */
void	 world_traced(struct sim *, unsigned node, const char *line);
void	 world_hits(struct sim *, const struct sim_event *);
/* True if the node's clients start or stop reading slowly; fills the event. */
bool	 world_holds(struct sim *, unsigned node, struct event *);

/*
 * Networks: does this direction flap; extra delay in us; is this datagram lost?
 */
bool	 world_flaps(const struct sim *, unsigned from, unsigned to);
uint64_t world_delay(struct sim *);
bool	 world_drops(const struct sim *, unsigned from, unsigned to);
void	 world_apart(struct sim *);
/* Does the node find no carrier on its links? */
bool	 world_unplugs(const struct sim *, unsigned node);

/*
 * Disks with a node's state: extra delay in us; the effects of a write, a crash
 * and a rollback.
 */
uint64_t world_store_delay(struct sim *);
bool	 world_keeps_older(struct sim *);
void	 world_forgets_last(struct sim *, unsigned node);
void	 world_clones(struct sim *, unsigned node);

/* Does this fence cut its victim off from the disks only? */
bool	 world_cuts_off(struct sim *);
/* Programs begin when they see that another node is gone. */
bool	 world_takes_over(const struct sim *, unsigned node);
/* Cuts the power of several nodes; false if this world is off. */
bool	 world_mass(struct sim *);
/*
 * True if a lock message to or from a client is delayed in the socket;
 * client_lagged() is called later.
 */
bool	 world_lag(struct sim *, unsigned node, struct sim_client *,
	    bool to_client, const struct event *);

#endif /* SIM_WORLD_H */
