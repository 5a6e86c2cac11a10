/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* A coordinator's contest for the quorum device, for chk_view.c. */

#ifndef OUTBID_H
#define OUTBID_H

#include <stdbool.h>

struct node;

/* Has the quorum device refused its rounds repeatedly, for those of a rival? */
bool	 is_outbid(const struct node *);

#endif /* OUTBID_H */
