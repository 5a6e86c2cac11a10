/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The state of the cluster keys, as the core's modules pass it around. */

#ifndef KEYS_STATUS_H
#define KEYS_STATUS_H

#include "config/conf.h"
#include "ipc/keyring.h"

/* An incarnation that holds both keys, in memory and in its key file. */
struct keys_holder {
	uint16_t	 node;
	uint64_t	 inc;
	uint32_t	 quiet; /* round in which it stopped using the old */
};

/* NOTE_KEYS: the keys in use here, and the nodes known to have both. */
struct keys_status {
	struct keyring	 ring;
	unsigned	 n;
	struct keys_holder holders[CONF_NODES_MAX];
};

/* The witness's properties, from the connection of its last good answer. */
struct witness_info {
	bool		 known;		/* there was such an answer */
	bool		 outdated;	/* u8: it is of an older version */
	uint8_t		 gen;		/* u8: the newest key that we share */
};

#endif /* KEYS_STATUS_H */
