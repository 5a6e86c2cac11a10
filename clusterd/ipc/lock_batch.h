/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Many lock messages in one packet: M_LOCK_BATCH from a client to the engine,
 * and M_AST_BATCH back.  The messages of a batch have the id 0.
 *
 * clusterd-protocol(7), section 11.
 */

#ifndef LOCK_BATCH_H
#define LOCK_BATCH_H

#include "msg.h"

/* Whether a message of this type may travel in that type of batch. */
bool	 lock_batch_takes(uint32_t batch, uint32_t type);
void	 lock_batch_put(struct wbuf *, uint32_t type, const void *data,
	    size_t len);
/*
 * Checks a whole batch, so that no part of a malformed one is used.  The reader
 * is then at the first message, or empty if the result is false.
 */
bool	 lock_batch_open(struct rbuf *, const struct msg *batch);
/* False at the end.  The message points into the batch. */
bool	 lock_batch_next(struct rbuf *, struct msg *);

#endif /* LOCK_BATCH_H */
