/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Runs one program to its end, for a caller that may block. */

#ifndef RUN_WAIT_H
#define RUN_WAIT_H

#include "run.h"

/*
 * Returns whether the program has exited with 0 in time.  Unless out is NULL,
 * it has room for what->keep bytes, and gets the output.  If the program cannot
 * start, the result has the code -1, and the reason in last.
 */
bool	 run_and_wait(const struct run_what *, struct run_result *, char *out);

#endif /* RUN_WAIT_H */
