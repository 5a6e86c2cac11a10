/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that the numbers in a device test's result keep the meanings that they
 * have in 0.4.0.  net/compat/stored_test has the release's real daemon.
 */

#include <atf-c.h>

#include "core/fencing/fencing_msg.h"

ATF_TC_WITHOUT_HEAD(sixth);
ATF_TC_BODY(sixth, tc)
{
	static const enum fence_plug meanings[] = { PLUG_UNKNOWN, PLUG_ON,
		PLUG_OFF, PLUG_UNKNOWN, PLUG_CUT, PLUG_UNSAFE, PLUG_REFUSED,
		PLUG_PATH, PLUG_UNFIT, PLUG_FORGETS, PLUG_OLD_KEY };
	uint8_t bytes[] = "\0\1d\0\2\1?\0\0\0\3\0\0\0\0\0\0\0\4\0\1t";
	struct fence_tested t;
	struct rbuf r;

	for (size_t value = 0; value < NITEMS(meanings); value++) {
		bytes[6] = (uint8_t)value;
		rbuf_init(&r, bytes, sizeof(bytes) - 1);
		ATF_REQUIRE(tested_get(&r, &t) && rbuf_done(&r));
		ATF_CHECK_EQ_MSG(meanings[value], t.plug, "value %zu", value);
		ATF_CHECK(t.target == 2 && t.ok && t.ago == 3 && t.began == 4);
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, sixth);
	return atf_no_error();
}
