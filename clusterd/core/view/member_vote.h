/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The operator's commands unblock and override: for member*.c only. */

#ifndef CORE_MEMBER_VOTE_H
#define CORE_MEMBER_VOTE_H

#include "member.h"

/* The operator's confirmation in a view without quorum. */
enum vote_force {
	FORCE_NONE = 0,
	FORCE_UNBLOCK,	/* not to wait for all: those who are missing are off */
	FORCE_OVERRIDE	/* to go on without a majority: the same */
};

/* An unblock or override that awaits the coordinator's result. */
struct passed_command {
	uint16_t	 node;		/* the coordinator; 0: none waits */
	uint64_t	 client;
	uint32_t	 msgid;
};

/* M_COMMAND quorum-unblock, quorum-override. */
void	 vote_command(struct member *, const struct note *, struct bus *);
/* MM_FORCE, and MM_FORCED. */
void	 vote_take_command(struct member *, const struct note *, struct rbuf *,
	    struct bus *);
void	 vote_take_result(struct member *, const struct note *, struct rbuf *,
	    struct bus *);
/* Fails the command that waits for this node, whose session has ended. */
void	 vote_fail_command(struct member *, uint16_t node, struct bus *);

#endif /* CORE_MEMBER_VOTE_H */
