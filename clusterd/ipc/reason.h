/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Codes for the causes on which another process decides.  Released mounts,
 * daemons and peers send only a text, so one table gives its code.  The writer
 * of such a text uses the phrase below.  After a change of a phrase, the table
 * must keep the released one; regress/unit/base/reason_test.c has those.
 */

#ifndef REASON_H
#define REASON_H

#define SERVICE_CHECK_FAILED "its check has failed"
#define SERVICE_READY_FAILED "its ready program has failed"
#define SERVICE_VACATES	"the node prepares for standby"
#define SERVICE_ABORT_HANGS "the guest may be paused, because libvirt does " \
	"not end its migration; see the log there"
#define SERVICE_UNSETTLED "the new key failover takes effect when all members " \
	"have it, and each lost node is off or back; see: why fence"
#define WAIT_PEER_LOCK	"another node does not release"
#define WAIT_PEER_RECOVERY "locks wait for the recovery of another node's mount"
#define REPLAY_BAD_BLOCK "medium error in block"
#define REPLAY_MUST_WRITE "which it must write"
#define INEXACT_MOVED	"the mount has moved, or is covered"
#define INEXACT_DENIED	"it lacks a right"
#define INEXACT_SILENT	"it does not answer"
#define INEXACT_KERNEL	"the kernel does not"
#define USERS_PERSISTENT "persistent locks in "

enum reason_topic {
	TOPIC_SERVICE,		/* an obstacle or error of a service */
	TOPIC_WAIT,		/* a mount's fault "waits" */
	TOPIC_DISK,		/* its faults "unreadable" and "refused" */
	TOPIC_INEXACT,		/* its fault "inexact" */
	TOPIC_USERS		/* the obstacles to a standby */
};

/* These numbers are sent; add new ones at the end. */
enum reason {
	REASON_OTHER = 0,
	REASON_CHECK_FAILED, REASON_READY_FAILED, REASON_VACATES,
	REASON_ABORT_HANGS,
	REASON_PEER,		/* a move of the program would not help */
	REASON_REPLAY_READ, REASON_REPLAY_WRITE,
	REASON_MOUNT_MOVED, REASON_PROBER_DENIED, REASON_PROBER_SILENT,
	REASON_KERNEL,
	REASON_HELD_WRITES, REASON_PERSISTENT_LOCKS,
	REASON_UNSETTLED
};

enum reason reason_find(enum reason_topic, const char *text);

#endif /* REASON_H */
