/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Opens standard descriptors that the caller left closed.  Otherwise the next
 * files would get their numbers, and messages would overwrite those files.
 * Every main() calls this first.
 */

#ifndef STD_FDS_H
#define STD_FDS_H

#include <fcntl.h>
#include <unistd.h>

static inline void
std_fds(void)
{
	int fd;

	do {
		fd = open("/dev/null", O_RDWR);
		if (fd == -1)
			fd = open("/", O_PATH); /* writes to it fail */
	} while (fd != -1 && fd <= STDERR_FILENO);
	if (fd != -1)
		close(fd);
}

#endif /* STD_FDS_H */
