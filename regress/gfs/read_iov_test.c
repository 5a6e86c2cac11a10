/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that a zero-copy read (libgfs/ops/read_iov.c) returns the written data.
 */

#include <sys/uio.h>

#include <errno.h>

#include "libgfs/journal/cache_int.h"
#include "regress/rig/gfs/volume.h"

#define IMG "vol.img"

enum {
	SIZE = (3 << 20) + 777,
	HOLE_AT = 2 << 20,
	HOLE = 64 << 10,
	READ = 1 << 20,
	PIECE = 20000
};

static uint8_t bytes[SIZE];

struct seen {
	uint64_t off;
	size_t len;
	unsigned calls;
};

static void
compare(void *arg, const struct iovec *iov, int n)
{
	struct seen *s = arg;

	s->calls++;
	for (int i = 0; i < n; i++) {
		ATF_REQUIRE(s->off + s->len + iov[i].iov_len <= SIZE);
		ATF_REQUIRE(memcmp(iov[i].iov_base, bytes + s->off + s->len,
				iov[i].iov_len) == 0);
		s->len += iov[i].iov_len;
	}
}

/* Writes backwards, so that neither blocks nor buffers form long runs. */
static void
fill(struct ginode *ip, struct rnd *r)
{
	size_t n, put;

	for (size_t end = SIZE; end > 0; end -= n) {
		n = MIN(end, (size_t)PIECE);
		if (end > HOLE_AT && end - n < HOLE_AT + HOLE)
			continue;
		for (size_t i = end - n; i < end; i++)
			bytes[i] = (uint8_t)rnd_u32(r);
		ATF_REQUIRE_EQ(0,
		    gfs_write(ip, bytes + end - n, n, end - n, false, &put));
	}
}

static void
anywhere(void *arg)
{
	struct gfs *fs = vol_mount(IMG);
	struct ginode *root = gfs_root(fs), *ip;
	struct rnd r = { 1 };
	unsigned shown = 0, at_end = 0, refused = 0;

	fs->opts.noatime = true;
	fs->cache->maxbufs = 64; /* fewer than a read holds */
	ATF_REQUIRE_EQ(0,
	    gfs_create(root, "f", S_IFREG | 0600, 0, 0, NULL, NULL, true, &ip));
	fill(ip, &r);
	for (unsigned i = 0; i < 200; i++) {
		struct seen s = { .off = rnd_u32(&r) % (SIZE + PIECE) };
		size_t len = rnd_u32(&r) % READ;
		int error = gfs_show(ip, len, s.off, compare, &s);

		ATF_REQUIRE(error == 0 || error == EAGAIN);
		ATF_REQUIRE_EQ(error == 0, s.calls);
		if (error == 0)
			ATF_REQUIRE_EQ(MIN(len, SIZE - s.off), s.len);
		shown += error == 0;
		refused += error != 0;
		at_end += error == 0 && s.len < len;
	}
	ATF_CHECK(shown > 20 && at_end > 0 && refused > 0);
	gfs_iput(ip);
	gfs_iput(root);
	vol_unmount(fs);
}

ATF_TC_WITHOUT_HEAD(usual_blocks);
ATF_TC_BODY(usual_blocks, tc)
{
	vol_make(IMG, 64, 4096, 1);
	vol_run(anywhere, NULL);
}

ATF_TC_WITHOUT_HEAD(small_blocks);
ATF_TC_BODY(small_blocks, tc)
{
	vol_make(IMG, 64, 1024, 1);
	vol_run(anywhere, NULL);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, usual_blocks);
	ATF_TP_ADD_TC(tp, small_blocks);
	return atf_no_error();
}
