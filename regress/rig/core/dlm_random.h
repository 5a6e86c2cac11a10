/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Random runs of lock managers (dlm_fixture.h), with oracles for exclusion,
 * value blocks and progress.  The variables SEED and COUNT select other runs,
 * and TRACE prints each step.
 */

#ifndef DLM_RANDOM_H
#define DLM_RANDOM_H

#include "dlm_fixture.h"

enum random_kind {
	RANDOM_CHANGES,	/* nodes die, leave, join and pause */
	RANDOM_NAPS,	/* nodes only pause */
	RANDOM_LEAVES,	/* nodes only leave and join */
	RANDOM_EARLY	/* nodes are also cut off, and fences are slow */
};

/* One action in `changes` is a change of the cluster; 0: none is. */
void	 random_runs(unsigned changes, uint64_t count, enum random_kind);

#endif /* DLM_RANDOM_H */
