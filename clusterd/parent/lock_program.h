/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Answers SHOW_PROGRAM for the engine, which cannot read /proc: the name of a
 * lock's holder or waiter, and the path of the locked file.  Also performs
 * SHOW_EXPIRE.
 */

#ifndef LOCK_PROGRAM_H
#define LOCK_PROGRAM_H

#include "ipc/ipc.h"

/* False: m is another message.  Answers later to engine(), unless NULL. */
bool	 lock_program_message(struct loop *, struct ipc *(*engine)(void),
	    const struct msg *);

#endif /* LOCK_PROGRAM_H */
