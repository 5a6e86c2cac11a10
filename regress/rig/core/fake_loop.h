/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Replaces base/loop.c by timers in virtual time.  There are no descriptors and
 * no signals, and the argument "struct loop *" is ignored.
 */

#ifndef FAKE_LOOP_H
#define FAKE_LOOP_H

#include "base/loop.h"

/* Advances the clock to the first timer that is due by until, and fires it. */
bool	 fake_loop_fire(uint64_t until);
/* Advances the clock, and fires the timers that become due. */
void	 fake_loop_run(uint64_t us);
/* Advances the clock, and fires nothing: the process hangs. */
void	 fake_loop_skip(uint64_t us);

#endif /* FAKE_LOOP_H */
