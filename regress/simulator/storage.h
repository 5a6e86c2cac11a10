/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The world "storage"; see storage.c. */

#ifndef SIM_STORAGE_H
#define SIM_STORAGE_H

#include "sim.h"

/* Steps of SE_RESERVE from this number on belong to storage_event(). */
#define STORAGE_STEPS 100

/* Call after the profile is drawn. */
void	 storage_draw(struct sim *);
void	 storage_event(struct sim *, const struct sim_event *);
/* A fence has removed the node's key. */
void	 storage_cut(struct sim *, unsigned node);
void	 storage_restart_survivors(struct sim *, unsigned victim);

/* forget.c: does the array forget its keys again and again? */
bool	 forget_is_on(const struct sim *);
/* The node's machine has lost power. */
void	 forget_end_session(struct sim *, unsigned node);

/* guests.c */
void	 guests_draw(const struct sim *, struct conf *);
/* The second lockspace of the run. */
const char *guests_name_space(const struct sim *);
void	 guests_cut(struct sim *, unsigned node);
/* After each step. */
void	 guests_check(struct sim *, unsigned node);

/* reserve.c: new logins, and the nodes that start over. */
bool	 reserve_has_logins(const struct sim *);
/* The node closes a client. */
void	 reserve_check_close(struct sim *, unsigned node);
/* ACT_STOPPED, with its code. */
void	 reserve_start_over(struct sim *, unsigned node, uint8_t count);
uint8_t	 reserve_get_start_overs(const struct sim *, unsigned node);
/* The node has handled the event. */
void	 reserve_check_input(struct sim *, unsigned node, const struct event *);
/* Has a node outside its view removed the key of this incarnation? */
bool	 reserve_is_ousted(const struct sim *, unsigned node);
/* Has an operator undone a fence, and its victim then cut off the winner? */
bool	 reserve_is_undone(const struct sim *);
/* Has this incarnation been told that it has lost a fence? */
bool	 reserve_is_loser(const struct sim *, unsigned node);

#endif /* SIM_STORAGE_H */
