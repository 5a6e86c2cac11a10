/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A library to preload into mount.gfs, also of an earlier release.  It counts
 * FUSE requests in the file $FUSE_COUNT, in one 64-bit word for each opcode.
 */

#include <sys/mman.h>
#include <sys/syscall.h>

#include <fcntl.h>
#include <linux/fuse.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	OPCODES = 128,
	MIN_BUFFER = 1 << 20 /* of a read from /dev/fuse */
};

static _Atomic uint64_t *counts;

__attribute__((constructor)) static void
map_counts(void)
{
	const size_t size = OPCODES * sizeof(*counts);
	const char *path = getenv("FUSE_COUNT");
	void *map = MAP_FAILED;
	int fd;

	if (path == NULL || (fd = open(path, O_RDWR | O_CREAT, 0644)) == -1)
		return;
	if (ftruncate(fd, (off_t)size) == 0)
		map =
		    mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	close(fd);
	if (map != MAP_FAILED)
		counts = map;
}

/* A request is a message that begins with its own length. */
ssize_t
read(int fd, void *buf, size_t nbytes)
{
	ssize_t n = syscall(SYS_read, fd, buf, nbytes);
	struct fuse_in_header in;

	if (counts == NULL || n < (ssize_t)sizeof(in) || nbytes < MIN_BUFFER)
		return n;
	memcpy(&in, buf, sizeof(in));
	if (in.len == n && in.opcode < OPCODES)
		counts[in.opcode]++;
	return n;
}
