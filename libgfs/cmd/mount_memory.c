/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The mounts of a machine divide an eighth of its memory among their caches.
 * Share 0 is half of that, share 1 a quarter, and so on.  A mount owns share N
 * while it has locked byte N of SHARES_FILE.
 */

#include <fcntl.h>
#include <unistd.h>

#include "host/memlimit.h"
#include "ipc/hold_file.h"
#include "libgfs/common/gfs.h"
#include "mount_gfs.h"
#include "mount_opts.h"

#define SHARES_FILE HOLD_DIR "/.cache"

static size_t
usable_memory(void)
{
	struct memlimit r = memlimit_get();

	return (size_t)MIN(MIN(r.size, r.data),
	    MIN(r.resident, (uint64_t)SIZE_MAX));
}

/* Inodes, locks and the copies for the disk need as much again. */
size_t
memory_base_cache(void)
{
	size_t eighth = usable_memory() / 8;

	return MAX(MIN(eighth, (size_t)GFS_CACHE),
	    (size_t)MOUNT_CACHE_MIN << 20);
}

size_t
memory_claim_cache(void)
{
	struct flock share = { .l_type = F_WRLCK, .l_len = 1 };
	int fd = open(SHARES_FILE, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC,
	    0600);

	if (fd == -1)
		return 0;
	for (size_t n = usable_memory() / 16; n > GFS_CACHE; n /= 2) {
		if (fcntl(fd, F_SETLK, &share) == 0)
			return n;
		share.l_start++;
	}
	close(fd);
	return 0;
}
