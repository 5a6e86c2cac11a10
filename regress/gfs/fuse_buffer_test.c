/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Tests libgfs/fuse/fuse_buffer.c: large transfers get a few huge pages. */

#include <atf-c.h>

#include "libgfs/env/slab.h"
#include "libgfs/fuse/fuse_buffer.h"

static void
use_all(struct fuse_buffers *pool, size_t bytes)
{
	char *data[BUFFERS_KEPT];

	for (size_t i = 0; i < NITEMS(data); i++) {
		data[i] = fuse_buffer_get(pool);
		ATF_REQUIRE(data[i] != NULL);
		/* Like the largest request, with its header. */
		memset(data[i] - 80, 0xff, 80 + BUFFER_DATA + BUFFER_HEAD);
	}
	for (size_t i = 0; i < NITEMS(data); i++)
		fuse_buffer_put(pool, data[i], bytes);
}

ATF_TC_WITHOUT_HEAD(huge);
ATF_TC_BODY(huge, tc)
{
	struct fuse_buffers pool = { .max = 32 };
	char *data;

	use_all(&pool, BUFFER_LARGE - 1);
	ATF_REQUIRE_EQ(0, pool.nhuge);
	fuse_buffer_put(&pool, fuse_buffer_get(&pool), BUFFER_LARGE);
	data = fuse_buffer_get(&pool);
	ATF_REQUIRE_EQ(BUFFER_HEAD, (uintptr_t)data % SLAB_SIZE);
	fuse_buffer_put(&pool, data, BUFFER_DATA);
	ATF_REQUIRE_EQ(1, pool.nhuge);
	use_all(&pool, BUFFER_DATA);
	use_all(&pool, BUFFER_DATA);
	ATF_REQUIRE_EQ(4, pool.nhuge);
	fuse_buffers_free(&pool);
	ATF_REQUIRE(pool.nhuge == 0 && pool.nidle == 0 && pool.nlent == 0);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, huge);
	return atf_no_error();
}
