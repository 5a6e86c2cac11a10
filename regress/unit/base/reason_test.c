/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Proves that the texts of released versions keep their codes. */

#include <atf-c.h>

#include "base/buf.h"
#include "ipc/reason.h"

ATF_TC_WITHOUT_HEAD(released);
ATF_TC_BODY(released, tc)
{
	static const struct {
		enum reason_topic topic;
		enum reason code;
		const char *text;
	} rows[] = {
		{ TOPIC_SERVICE, REASON_CHECK_FAILED,
		    "its check has failed 3 times: status 1" },
		{ TOPIC_SERVICE, REASON_READY_FAILED,
		    "its ready program has failed: status 1; see the log there" },
		{ TOPIC_SERVICE, REASON_VACATES,
		    "the node prepares for standby" },
		{ TOPIC_SERVICE, REASON_ABORT_HANGS,
		    "the guest may be paused, because libvirt does not end "
		    "its migration; see the log there" },
		{ TOPIC_SERVICE, REASON_OTHER,
		    "systemctl start: its check has failed" },
		{ TOPIC_SERVICE, REASON_OTHER,
		    "another node does not release a lock" },
		{ TOPIC_WAIT, REASON_PEER,
		    "another node does not release a lock that it needs (process 7)" },
		{ TOPIC_WAIT, REASON_PEER,
		    "another node does not release the lock of a resource group" },
		{ TOPIC_WAIT, REASON_PEER,
		    "locks wait for the recovery of another node's mount" },
		{ TOPIC_WAIT, REASON_OTHER,
		    "the lock that it needs is busy on this node" },
		{ TOPIC_DISK, REASON_REPLAY_WRITE,
		    "journal 1: medium error in block 9, which it must write" },
		{ TOPIC_DISK, REASON_REPLAY_READ,
		    "journal 1: medium error in block 9" },
		{ TOPIC_DISK, REASON_OTHER, "/must write: Input/output error" },
		{ TOPIC_INEXACT, REASON_MOUNT_MOVED,
		    "cannot open files (the mount has moved, or is covered)" },
		{ TOPIC_INEXACT, REASON_PROBER_DENIED,
		    "cannot open files (it lacks a right)" },
		{ TOPIC_INEXACT, REASON_PROBER_SILENT,
		    "cannot open files (it does not answer)" },
		{ TOPIC_INEXACT, REASON_KERNEL,
		    "the kernel does not number its requests in steps of two" },
		{ TOPIC_USERS, REASON_HELD_WRITES,
		    "held writes of the volume data" },
		{ TOPIC_USERS, REASON_PERSISTENT_LOCKS,
		    "persistent locks in lvm (a stop waits for them" },
	};

	for (size_t i = 0; i < NITEMS(rows); i++)
		ATF_CHECK_EQ_MSG(rows[i].code,
		    reason_find(rows[i].topic, rows[i].text), "%s",
		    rows[i].text);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, released);
	return atf_no_error();
}
