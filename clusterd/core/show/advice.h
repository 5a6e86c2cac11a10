/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The dangerous next steps that status, health and why may print. */

#ifndef CORE_ADVICE_H
#define CORE_ADVICE_H

#include "config/conf.h"

struct node;

/* This node's position in the cluster, from the best to the worst. */
enum node_standing {
	STANDING_WHOLE,
	STANDING_VOTER_MISSING,
	STANDING_FENCING,	/* a lost node may still write */
	STANDING_RIVAL,		/* ... and may have quorum too */
	STANDING_NO_QUORUM,
	STANDING_LOSER		/* the disks or the device chose other nodes */
};

struct next_step {
	enum {
		STEP_FENCE,	/* switch the node off, and confirm that */
		STEP_QUORUM,	/* override or unblock */
		STEP_REGISTER,	/* the node's key */
		STEP_RESTART,	/* of any node; the caller has the text */
		STEP_WAY_OUT,	/* of a loser whose winner is off */
		STEP_RESERVE,	/* no member is known to lack its key */
		STEP_REBOOT	/* the node, to end its registration */
	}		 kind;
	uint16_t	 node;
	/* For STEP_REGISTER and STEP_RESERVE. */
	const struct conf_device *device;
	const char	*disk;
	bool		 reserves;	/* the reservation may be gone too */
};

enum node_standing advice_get_standing(const struct node *);
/* Writes the step, or the safe step that replaces it; "" if there is neither. */
void	 advice_decide_step(const struct node *, struct next_step, char *text,
	    size_t size);

#define ADVICE_PAUSED "guests with failover: reservation may be paused"
/* Can the loss of quorum pause a guest of this cluster? */
bool	 advice_pauses_guests(const struct node *);

#endif /* CORE_ADVICE_H */
