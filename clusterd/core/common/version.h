/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What this build speaks.  A session uses the highest version and the
 * features that both of its ends have; a view has the features that all of
 * its members have, agreed when it is formed, and none is switched on or off
 * before the next view.  What two peers alone must understand asks for the
 * session's; what is ordered or replicated asks for the view's.
 *
 * Each release adds one bit, for all its changes to messages and replicated
 * state.  No view has the bits of FEATURES_SESSION.
 *
 * A view without a feature may follow one with it.  So what a feature puts
 * into replicated state or on the disk must have a form without it, which is
 * written from the next view on.
 *
 * WIRE_NEXT builds the version after this one, for tests of mixed clusters
 * only: it pads, with a frame in version 2 and with a record of the order in
 * views that have the feature.  And a node can be told to lack features, as the
 * first version does (node_config.lacks).
 *
 * clusterd-protocol(7), section 1.3.
 */

#ifndef CORE_VERSION_H
#define CORE_VERSION_H

#include "ipc/session_bits.h"

#define WIRE_HEADER_VERSION 1		/* of header and preamble; it stays */
#define WIRE_VERSION_MIN 1		/* oldest we still speak */
/* Bits 0 and 2 to 5.  Every version has them; the first one looks for them, and
   leaves out what they stand for where one is missing. */
#define FEATURES_FIRST	UINT64_C(0x3d)
/* A master that leaves a lockspace tells the values of its resources; and who
   only joins moves no large directory. */
#define FEATURE_BEQUEST	FEATURE_BIT(6)
/* Results of fences, and the fence table, have all classes of evidence; members
   say which lockspaces they are in for a mount. */
#define FEATURE_EVIDENCE FEATURE_BIT(7)
/* Who comes late is waited for at its recovery level, and told why it cannot be given
   the state of its group. */
#define FEATURE_LATE	FEATURE_BIT(8)
/* What a program of a lost node owned passes on only when that program has been told,
   and members keep it until then. */
#define FEATURE_HEIRS	FEATURE_BIT(9)
/* Members ask each other to hold programs back that write more than others read. */
#define FEATURE_PACE	FEATURE_BIT(10)
/* Programs have locks on files of shared volumes (plock.h). */
#define FEATURE_PLOCK	FEATURE_BIT(11)
/* Members change over to another cluster.yaml together, and give it to those who were
   away (conf_commit.h). */
#define FEATURE_REVISE	FEATURE_BIT(12)
/* Nodes answer questions of each other's clients (show_remote.h). */
#define FEATURE_ASK	FEATURE_BIT(13)
/* A cluster.yaml travels with its signature (clusterd/reload/signature.h). */
#define FEATURE_SIGNED	FEATURE_BIT(14)
/* A reload may change fences through disks and watchdogs, and nodes beside a quorum disk. */
#define FEATURE_REFIT	FEATURE_BIT(15)
/* Nodes tell each other their versions, standby, and the stop of all (maintenance.h). */
#define FEATURE_UPKEEP	FEATURE_BIT(16)
/* Lockspaces grant locks while a lost member is not fenced yet (dlm_absent.c). */
#define FEATURE_EARLY	FEATURE_BIT(17)
/* Members follow a membership provider's advice (member_provider.c). */
#define FEATURE_PROVIDER FEATURE_BIT(18)
/* Lockspaces have an owner, a group and a mode (lspace_keep.c). */
#define FEATURE_RIGHTS	FEATURE_BIT(19)
/* Nodes search for deadlocks among the owners of locks (dlm_deadlock.c). */
#define FEATURE_DEADLOCK FEATURE_BIT(20)
/* Bit 21 is never set: a node that has it would prune without FEATURE_AGREE. */
/* Links may have TIPC addresses (base/transport.h). */
#define FEATURE_TIPC	FEATURE_BIT(22)
/* Members compare their plans of a recovery (dlm_plan.c), and may prune the directory.
   A new master keeps a resource for the requests that waited for it. */
#define FEATURE_AGREE	FEATURE_BIT(23)
/* A victim that is only cut off from the disks stays on record (fencing_cut.c). */
#define FEATURE_CUT	FEATURE_BIT(24)
/* The device of a volume may be UUID= or LABEL= (host/volume_id.h). */
#define FEATURE_TAGS	FEATURE_BIT(25)
/* Orders the cancellation of a fence request (fencing_cancel.3). */
#define FEATURE_CANCEL	FEATURE_BIT(26)
/* An entry of filesystems may name its nodes. */
#define FEATURE_FS_NODES FEATURE_BIT(27)
/* Nodes rate their paths, and members omit a sick node (member_sick.c). */
#define FEATURE_SICK	FEATURE_BIT(28)
/* Standby is ordered (maintenance_cmd.c); the leader takes unblock and override. */
#define FEATURE_COMMANDS FEATURE_BIT(29)
/* Members admit no node while a device runs against it (fencing_successor.c). */
#define FEATURE_ADMIT	FEATURE_BIT(30)
/* Jobs start while a fence is pending (lspace.c, E4), and a coordinator reports that
   the quorum device has chosen other nodes (member_qdevice.4). */
#define FEATURE_FAILOVER FEATURE_BIT(31)
/* Every change of version 0.3. */
#define FEATURE_0_3	FEATURE_BIT(35)
/* Every change of version 0.4. */
#define FEATURE_0_4	FEATURE_BIT(36)
/* Every change of version 0.5. */
#define FEATURE_0_5	FEATURE_BIT(37)
/* Every change of version 0.6. */
#define FEATURE_0_6	FEATURE_BIT(38)
/* Every change of version 0.7. */
#define FEATURE_0_7	FEATURE_BIT(39)

/* The features of a view with a node of each release in regress/release-list. */
#define FEATURES_SECOND	(FEATURES_FIRST | FEATURE_BEQUEST | FEATURE_EVIDENCE | \
			    FEATURE_LATE | FEATURE_HEIRS | FEATURE_PACE | \
			    FEATURE_PLOCK | FEATURE_REVISE | FEATURE_ASK)
#define FEATURES_THIRD	(FEATURES_SECOND | FEATURE_SIGNED | FEATURE_REFIT | \
			    FEATURE_UPKEEP | FEATURE_EARLY | FEATURE_PROVIDER | \
			    FEATURE_RIGHTS | FEATURE_DEADLOCK | FEATURE_TIPC)
#define FEATURES_FOURTH	(FEATURES_THIRD | FEATURE_AGREE | FEATURE_CUT | \
			    FEATURE_TAGS | FEATURE_CANCEL | FEATURE_FS_NODES | \
			    FEATURE_SICK | FEATURE_COMMANDS | FEATURE_ADMIT | \
			    FEATURE_FAILOVER)
#define FEATURES_FIFTH	(FEATURES_FOURTH | FEATURE_0_3)
#define FEATURES_SIXTH	(FEATURES_FIFTH | FEATURE_0_4)
#define FEATURES_SEVENTH (FEATURES_SIXTH | FEATURE_0_5)
#define FEATURES_EIGHTH	(FEATURES_SEVENTH | FEATURE_0_6)
/* ... and of this build. */
#define FEATURES	(FEATURES_EIGHTH | FEATURE_0_7)
#ifdef WIRE_NEXT
#define WIRE_VERSION	2
#define FEATURE_PAD	FEATURE_BIT(1)
#define WIRE_FEATURES	(FEATURES | FEATURE_PAD)
#else
#define WIRE_VERSION	1		/* newest we speak */
#define WIRE_FEATURES	FEATURES
#endif

_Static_assert((WIRE_FEATURES & FEATURES_SESSION) == 0, "a view has a session's bit");

#endif /* CORE_VERSION_H */
