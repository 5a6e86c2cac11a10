/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A test rig that runs only the fencing modules of a few nodes.  Ordered
 * messages are delivered to all of them at once, and the test answers for the
 * fence devices.
 */

#ifndef EVIDENCE_RIG_H
#define EVIDENCE_RIG_H

#include "core/common/version.h"
#include "core/fencing/fencing.h"
#include "core/view/command.h"
#include "ipc/proto.h"

#define NODES  4
#define SECOND UINT64_C(1000000)
#define WALL   UINT64_C(1700000000) /* wall clock when now was 0 */
#define OLD    (FEATURES & ~(FEATURE_EVIDENCE | FEATURE_REVISE | FEATURE_CUT))

/* A request to a fence device, and the node that sent it. */
struct asked {
	uint16_t by;
	struct action *act;
};

struct rig {
	struct conf *conf;
	struct fencing *f[NODES + 1]; /* by node id */
	struct view view;
	enum vote_rule rule; /* of the next view */
	uint64_t incarnations[NODES + 1]; /* restarts of each node */
	uint64_t now;
	unsigned nasked;
	struct asked asked[32];
	uint32_t cancelled; /* the last cancelled request */
	char events[16384]; /* of all nodes */
	struct note_list order;
	uint64_t pos;
	struct note *snap; /* the last snapshot */
	uint16_t late;	   /* this node gets no NOTE_SYNCED; 0: none */
	uint32_t result;   /* of the last command that was answered */
	unsigned results;
	/* a lockspace that a program on the lost node uses */
	const char *relied_on;
	bool suspect; /* its programs may use any lockspace */
};

/* Creates a rig with a first view of all nodes. */
struct rig *rig_new(uint64_t features);
void	 rig_free(struct rig *);
/* Installs a view of the nodes in mask (a bit per id); node fresh joins. */
void	 view(struct rig *, unsigned mask, uint16_t fresh, uint64_t features);

/* Passes a note to one module, or runs its timer if NULL; see deliver(). */
void	 send_note(struct rig *, uint16_t self, const struct note *);
void	 deliver(struct rig *);		/* ordered messages, to all members */
void	 send_members(struct rig *, const struct note *);
void	 advance(struct rig *, uint64_t us);
/* Sets whether one node receives packets from another node's machine. */
void	 set_heard(struct rig *, uint16_t self, uint16_t peer, bool);
/* Answers the most recent request to a device. */
void	 answer(struct rig *, bool ok, enum fence_proof);
/* Runs an operator's command on a node. */
void	 command(struct rig *, uint16_t at, enum command_type, uint16_t node);
/* Returns the last entry of a node's fence table. */
struct fencing_info last(const struct rig *, uint16_t at);

#endif /* EVIDENCE_RIG_H */
