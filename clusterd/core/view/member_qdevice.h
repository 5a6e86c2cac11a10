/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The quorum device's part of member_internal.h. */

#ifndef CORE_MEMBER_QDEVICE_H
#define CORE_MEMBER_QDEVICE_H

#include "member.h"

struct ballot;
struct device_memory;
struct round;

/* READY for a view, or in it: the device must know that view from now on. */
void	 device_ready(struct member *, const struct view *);
void	 device_entered(struct member *);
/* Has the device a vote on what comes after that view? (E5, E8) */
bool	 device_able(const struct round *, const struct prim_id *);
/* Do the device and a member agree that the base had that member alone? */
bool	 device_names_one(const struct round *, const struct prim_id *base);
/* Must the round wait until yield_until, so that our peers can ask first? */
bool	 device_yields(struct member *, struct bus *);
/* Everybody has answered: is the device to be waited for? */
bool	 device_awaited(struct member *, struct bus *);
/* Takes its answer, if it is there. */
void	 device_told(struct member *);
/* Fills in the record that the device must store for this view. */
void	 device_memorize(const struct round *, const struct ballot *,
	    const struct view *, struct device_memory *);
/* The view as decided, to be recorded by it. */
void	 device_view(struct member *, const struct ballot *,
	    const struct view *, struct bus *);
/* A view that it should have been asked about is formed once more. */
void	 device_missed(struct member *, struct bus *);
/* The configuration has another one now, or none. */
void	 device_other(struct member *, struct bus *);
/* It has answered, or time has gone by: the round goes on, or ends. */
void	 round_device(struct member *, struct bus *);

#endif /* CORE_MEMBER_QDEVICE_H */
