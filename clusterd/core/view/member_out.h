/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Is this life excluded (M5)?  For member*.c only. */

#ifndef CORE_MEMBER_OUT_H
#define CORE_MEMBER_OUT_H

#include "member_internal.h"

/* It is, by that view. */
void	 member_out(const struct prim_id *base, struct bus *);
/* Somebody remembers that primary view, which had an effect: were we in it? */
void	 member_see_base(const struct member *, const struct prim_id *,
	    const struct node_set *members, struct bus *);
/* The same by the status of each peer. */
void	 member_see_all(const struct member *, struct bus *);
/* Its coordinator has formed no view for too long. */
void	 member_in_vain(const struct member *, struct bus *);

#endif /* CORE_MEMBER_OUT_H */
