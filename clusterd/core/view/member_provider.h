/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The membership provider's part of member_internal.h. */

#ifndef CORE_MEMBER_PROVIDER_H
#define CORE_MEMBER_PROVIDER_H

#include "member.h"

struct ballot;
struct peer;
struct round;

struct provider {
	struct provider_report report;	/* the last one */
	uint64_t	 at, since;	/* as in struct provider_info */
	uint64_t	 awaits_since;	/* some peer has been awaited */
	uint64_t	 unleased_since; /* 0: this node has a lease */
	bool		 base_applies;	/* our base has FEATURE_PROVIDER */
	uint64_t	 epoch;		/* of the last view that we decided, */
	struct vote_nodes lost;		/* and of its ballot */
};

/* EV_PROVIDER */
void	 provider_take(struct member *, const void *report, struct bus *);
/* A view was entered. */
void	 provider_entered(struct member *, struct bus *);
/* NOTE_PEER_AWAITED */
void	 provider_awaited(struct member *, struct peer *, bool awaited);
/* Must the coordinator's proposal wait for an awaited peer? */
bool	 provider_defers(const struct member *, uint64_t now);
/* Does an await explain that the peer has not answered in this round? */
bool	 provider_excuses(const struct member *, const struct peer *,
	    uint64_t now);
/* How much longer a coordinator may take, us. */
uint64_t provider_delay(const struct member *);
/* We had quorum at least until then; a wait may have delayed this view. */
uint64_t provider_quorum_until(const struct member *);
/* Applies the report to a ballot.  here: the voters that were counted. */
void	 provider_advise(const struct member *, const struct round *,
	    const struct vote_nodes *here, struct ballot *);
/* We have decided the round's view with this ballot. */
void	 provider_decided(struct member *, const struct ballot *);
/* Would our view be primary if it were counted again? */
bool	 provider_outdated(const struct member *, uint64_t now);
uint64_t provider_deadline(const struct member *);

#endif /* CORE_MEMBER_PROVIDER_H */
