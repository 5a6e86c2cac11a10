/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Maps the texts of all releases to their codes; see reason.h. */

#include "reason.h"
#include "standby.h"

/* The first row that matches gives the code. */
static const struct {
	enum reason_topic topic;
	enum reason code;
	const char *phrase;
	bool begins; /* the text must begin with the phrase */
} phrases[] = {
	{ TOPIC_SERVICE, REASON_CHECK_FAILED, SERVICE_CHECK_FAILED, true },
	{ TOPIC_SERVICE, REASON_READY_FAILED, SERVICE_READY_FAILED, true },
	{ TOPIC_SERVICE, REASON_VACATES, SERVICE_VACATES, true },
	{ TOPIC_SERVICE, REASON_ABORT_HANGS, SERVICE_ABORT_HANGS, false },
	{ TOPIC_SERVICE, REASON_UNSETTLED, SERVICE_UNSETTLED, true },
	{ TOPIC_WAIT, REASON_PEER, WAIT_PEER_LOCK, true },
	{ TOPIC_WAIT, REASON_PEER, WAIT_PEER_RECOVERY, true },
	{ TOPIC_DISK, REASON_REPLAY_WRITE, ", " REPLAY_MUST_WRITE, false },
	{ TOPIC_DISK, REASON_REPLAY_READ, REPLAY_BAD_BLOCK, false },
	{ TOPIC_INEXACT, REASON_MOUNT_MOVED, INEXACT_MOVED, false },
	{ TOPIC_INEXACT, REASON_PROBER_DENIED, INEXACT_DENIED, false },
	{ TOPIC_INEXACT, REASON_PROBER_SILENT, INEXACT_SILENT, false },
	{ TOPIC_INEXACT, REASON_KERNEL, INEXACT_KERNEL, true },
	{ TOPIC_USERS, REASON_HELD_WRITES, USERS_HELD, false },
	{ TOPIC_USERS, REASON_PERSISTENT_LOCKS, USERS_PERSISTENT, false },
};

enum reason
reason_find(enum reason_topic topic, const char *text)
{
	for (size_t i = 0; i < NITEMS(phrases); i++) {
		const char *at = strstr(text, phrases[i].phrase);

		if (phrases[i].topic == topic && at != NULL &&
		    (at == text || !phrases[i].begins))
			return phrases[i].code;
	}
	return REASON_OTHER;
}
