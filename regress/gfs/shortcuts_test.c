/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that the shortcuts of the rig hide nothing: vol_copy() and vol_same()
 * agree with cmp(1) on sparse images, and the simulated disk refuses the
 * unaligned requests that O_DIRECT refuses.
 */

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "libgfs/env/dev.h"
#include "regress/rig/gfs/volume.h"
#include "regress/rig/sh.h"

/* Writes one byte at a random offset. */
static void
poke(const char *path, struct rnd *r)
{
	int fd = open(path, O_RDWR | O_CLOEXEC);
	uint32_t size = (uint32_t)lseek(fd, 0, SEEK_END);
	off_t at = rnd_below(r, 4) == 0 ? size - 1 : rnd_below(r, size);
	uint8_t byte = (uint8_t)rnd_below(r, 3);

	ATF_REQUIRE_EQ(1, pwrite(fd, &byte, 1, at));
	close(fd);
}

ATF_TC_WITHOUT_HEAD(copies);
ATF_TC_BODY(copies, tc)
{
	struct rnd r = { vol_seed(1) };

	for (unsigned i = 0; i < 24; i++) {
		if (i % 8 == 0)
			sh("rm -f a; truncate -s %u a",
			    1 + rnd_below(&r, 1 << 20));
		vol_copy("a", "b");
		sh("cmp a b");
		ATF_REQUIRE(vol_same("a", "b"));
		poke(i % 2 == 0 ? "a" : "b", &r);
		ATF_REQUIRE_EQ(sh_status(NULL, 0, "cmp a b") == 0,
		    vol_same("a", "b"));
	}
}

static void
read_unaligned(void *arg)
{
	uint8_t *p = dev_alloc(DEV_ALIGN);
	struct dev *dev;

	ATF_REQUIRE_EQ(0, dev_open(vol_env(), "a", -1, false, &dev));
	ATF_CHECK_EQ(0, dev_write(dev, 0, p, 512));
	ATF_CHECK_EQ(EINVAL, dev_read(dev, 0, p + 8, 512));
	ATF_CHECK_EQ(EINVAL, dev_write(dev, 0, p + 8, 512));
	dev_close(dev);
	dev_free(p);
}

ATF_TC_WITHOUT_HEAD(alignment);
ATF_TC_BODY(alignment, tc)
{
	int fd;

	sh("truncate -s 1M a");
	fd = open("a", O_RDONLY | O_DIRECT | O_CLOEXEC);
	if (fd == -1)
		atf_tc_skip("this file system has no O_DIRECT");
	close(fd);
	vol_run(read_unaligned, NULL);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, copies);
	ATF_TP_ADD_TC(tp, alignment);
	return atf_no_error();
}
