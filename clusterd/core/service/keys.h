/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The change of the cluster key while the cluster runs, in three steps that an
 * operator orders: add a new key, use it, drop the old one.  Which keys there
 * are is replicated; each node has them in its key file before it confirms.
 */

#ifndef CORE_KEYS_H
#define CORE_KEYS_H

#include "core/common/keys_status.h"
#include "core/order/svc.h"

enum keys_step {
	KEYS_STEADY = 0,	/* one key */
	KEYS_ADDED,		/* a new one is being given to all */
	KEYS_USED		/* all send with the new one */
};

struct keys;

/*
 * A service, which begins with a struct svc; NULL when memory is out.  The ring
 * is that of the key file.  old_heard says when an engine was heard with another
 * generation than the one in use.
 */
struct keys *keys_new(const struct conf *, uint16_t self, uint64_t inc,
	    const struct keyring *, const uint8_t secret[32],
	    uint64_t (*old_heard)(const void *), const void *arg);
/* The operator's CMD_KEY_*, in note->request.command (command.h) */
void	 keys_request(struct keys *, const struct note *,
	    const struct witness_info *, struct bus *);
/* EV_KEYS_STORED */
void	 keys_stored(struct keys *, bool ok, const char *why, struct bus *);
void	 keys_timer(struct keys *, struct bus *);
uint64_t keys_deadline(const struct keys *);

/* What is in force here, and what all have agreed on. */
const struct keyring *keys_ring(const struct keys *);
const struct keyring *keys_agreed(const struct keys *);

/* For SHOW rows. */
struct keys_info {
	enum keys_step	 step;
	uint8_t		 use;		/* generation that is in use */
	uint8_t		 other;		/* the other one, unless steady */
	bool		 member;
	bool		 holds;		/* it has confirmed that it has both */
	bool		 done;		/* ... and is done with the old one */
	const char	*failed;	/* us: why the file is not written; "" */
};
const char *keys_step_name(enum keys_step);
void	 keys_get(const struct keys *, uint16_t node, struct keys_info *);

#endif /* CORE_KEYS_H */
