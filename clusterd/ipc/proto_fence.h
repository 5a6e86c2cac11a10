/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The values in the fence messages of proto.h. */

#ifndef PROTO_FENCE_H
#define PROTO_FENCE_H

/* The action of M_FENCE_START. */
enum fence_action {
	FENCE_OFF = 1, FENCE_TEST, FENCE_ON,
	/*
	 * Lets the local node use the shared disks again.  The answer has
	 * FENCE_FABRIC if the device needs that.
	 */
	FENCE_UNFENCE
};

/* In M_FENCE_DONE after FENCE_TEST, in place of enum fence_proof. */
enum fence_plug {
	PLUG_UNKNOWN = 0, PLUG_ON, PLUG_OFF,
	PLUG_BUSY,	/* a fence has interrupted the test; never sent */
	/*
	 * The node may not write to the disks.  This is sent only for a node
	 * that needs that right; earlier versions read it as PLUG_UNKNOWN.
	 */
	PLUG_CUT
};

/* In M_FENCE_DONE: the evidence of a success. */
enum fence_proof {
	FENCE_UNPROVEN = 0,	/* the agent reports it, the device does not */
	FENCE_PROVEN,		/* the device reports that the node is off */
	FENCE_WORD,		/* the agent has no status, and is trusted */
	FENCE_FABRIC,		/* the node may run, but reaches no disk */
	FENCE_QUIET,		/* its parent reports that all has stopped */
	FENCE_RESET		/* its watchdog must have reset it */
};

#endif /* PROTO_FENCE_H */
