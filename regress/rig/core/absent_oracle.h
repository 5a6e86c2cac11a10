/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Decides which requests may wait for a fence; for the oracle live-early. */

#ifndef ABSENT_ORACLE_H
#define ABSENT_ORACLE_H

#include "core/lock/dlm_int.h"

/*
 * May a request for this name and mode wait for the fence?  spaces are the
 * lockspace on each present member of one early epoch.
 */
bool	 oracle_needs_absent(const struct dlm_ls *const *spaces, unsigned n,
	    const char *name, int mode);

#endif /* ABSENT_ORACLE_H */
