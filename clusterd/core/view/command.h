/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * An operator's M_COMMAND, decoded.  The module that runs it gets it in
 * request.command of a NOTE_REQUEST.
 */

#ifndef CORE_COMMAND_H
#define CORE_COMMAND_H

#include "vote.h"

enum command_type {
	/* node */
	CMD_FENCE = 1, CMD_CONFIRM, CMD_LEAVE,
	/* name: a device, a node, or "" for all */
	CMD_FENCE_TEST,
	/* votes; node and votes; option and opt; nothing */
	CMD_EXPECTED, CMD_VOTES, CMD_OPTION, CMD_RESET,
	CMD_UNBLOCK, CMD_OVERRIDE,
	/* CMD_KEY_DROP: absent */
	CMD_KEY_ADD, CMD_KEY_USE, CMD_KEY_DROP, CMD_KEY_ABORT,
	/* node; CMD_STOP: nothing */
	CMD_STANDBY, CMD_STANDBY_CHECKED, CMD_RESUME, CMD_USERS, CMD_WITHOUT,
	CMD_DRAIN, CMD_STOP,
	/* node; like CMD_STANDBY_CHECKED, but only for quorum or for guests */
	CMD_STANDBY_COLD, CMD_STANDBY_VACANT,
	/* In the order of enum volume_command; three name a volume. */
	CMD_MOUNT, CMD_UMOUNT, CMD_UMOUNT_FORCE, CMD_JOBS_STOP, CMD_JOBS_START,
	CMD_RELOAD,
	CMD_ROLLBACK,
	/* name: the timeout; nothing */
	CMD_TRIAL, CMD_EDITED, CMD_KEEP, CMD_GATEWAY, CMD_ALERTS_TEST
};

struct command {
	enum command_type type;
	/*
	 * 0: unknown name.  May be unconfigured for CMD_FENCE, CMD_CONFIRM and
	 * CMD_LEAVE.
	 */
	uint16_t	 node;
	char		 name[64];	/* the node, as it was typed */
	uint32_t	 votes;
	enum vote_option option;
	struct vote_options opt;
	bool		 absent;	/* proceed although nodes are away */
};

/* Returns false, with a message in why, for a bad command or argument. */
bool	 command_get(const struct conf *, const void *data, size_t len,
	    struct command *, char *why, size_t size);

#endif /* CORE_COMMAND_H */
