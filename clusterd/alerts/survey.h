/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Asks the engine, as an observer, for the tables of a poll. */

#ifndef ALERTS_SURVEY_H
#define ALERTS_SURVEY_H

#include "alerts.h"

/* The other members' answers, which are kept between polls. */
struct survey {
	struct table	*alerts, *mounts;
	uint64_t	 epoch;		/* of the view that was asked */
	uint64_t	 due;		/* us */
	bool		 partial;	/* a member has not answered */
};

/*
 * Fills the tables of the poll, and evaluates the conditions.  cl may be NULL.
 * False: the connection must be closed.
 */
bool	 survey_fetch(struct survey *, struct cl *, struct alert_poll *);
void	 survey_release(struct alert_poll *);

#endif /* ALERTS_SURVEY_H */
