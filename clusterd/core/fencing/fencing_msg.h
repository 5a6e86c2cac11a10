/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Ordered messages of SVC_FENCE that are not about a victim.  They have the
 * header of enum fence_msg (u8 type; u16 node; u64 inc) with node and inc 0.
 * The first version ignores them.
 */

#ifndef CORE_FENCING_MSG_H
#define CORE_FENCING_MSG_H

#include "base/buf.h"
#include "config/conf.h"
#include "ipc/proto.h"

enum fence_more {
	FM_TEST = 32,	/* str what: all members test these devices */
	/*
	 * The sender's results: u16 n; n x { str device; u16 target; u8 ok; u8
	 * enum fence_plug; u32 age in s; u64 order position at the test's
	 * start; str text }
	 */
	FM_TESTED,
	FM_PAST, /* u8 enum history_part; u16 n; n x entry (fence_history.h) */
	FM_START_OVER, /* FEATURE_0_4: it claims a turn (node_proof.4) */
	FM_REPAIR	/* FEATURE_0_6: u64 epoch; u8 enum repair_step; u8 ok */
};

/* One result of FM_TESTED. */
struct fence_tested {
	char		 device[CONF_NAME_MAX + 1];
	uint16_t	 target;
	bool		 ok;
	enum fence_plug	 plug;
	uint32_t	 ago;	/* s */
	uint64_t	 began;
	char		 text[128];
};

struct bus;

/* In devices_report.c.  Orders FM_TEST. */
void	 report_request_test(const char *what, struct bus *);
/* Returns false if malformed. */
bool	 tested_get(struct rbuf *, struct fence_tested *);

#endif /* CORE_FENCING_MSG_H */
