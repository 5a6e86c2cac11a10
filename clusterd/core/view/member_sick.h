/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Sick nodes; for member*.c only. */

#ifndef CORE_MEMBER_SICK_H
#define CORE_MEMBER_SICK_H

#include "member.h"

#define DISPUTE_TIMEOUTS 3 /* sick_disputes() */

struct node_set;

void	 sick_list_accused(const struct member *, struct vote_nodes *);
/* Decides which nodes are sick. */
void	 sick_update(struct member *, struct bus *);
/* True if the proposal omits a member that we hear; see member_sick.4. */
bool	 sick_disputes(struct member *, const struct node_set *, uint64_t now);

#endif /* CORE_MEMBER_SICK_H */
