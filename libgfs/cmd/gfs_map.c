/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* gfs map: lists the extents of a file, since filefrag(8) cannot reach FUSE. */

#include <sys/stat.h>

#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "libgfs/fuse/ctl.h"
#include "gfs_cmd.h"

static void
print_extent(const struct gfs_ctl_extent *e, uint64_t *count)
{
	if (e->length == 0)
		return;
	printf("%16llu %16llu %16llu\n", (unsigned long long)e->offset,
	    (unsigned long long)e->length, (unsigned long long)e->address);
	(*count)++;
}

int
cmd_map(int argc, char **argv)
{
	struct gfs_ctl_extent last = { 0 }, *e;
	struct gfs_ctl_map m = { 0 };
	uint64_t count = 0;
	struct stat st;
	int fd;

	if (argc != 2 || argv[1][0] == '-')
		cmd_usage();
	if (stat(argv[1], &st) == 0 && !S_ISREG(st.st_mode))
		errx(1, "%s: not a regular file", argv[1]);
	fd = open(argv[1], O_RDONLY | O_CLOEXEC);
	if (fd == -1)
		err(1, "%s", argv[1]);
	cmd_ioctl(fd, argv[1], GFS_CTL_MAP, &m);
	printf("%16s %16s %16s\n", "OFFSET", "LENGTH", "ADDRESS");
	for (;;) {
		for (size_t i = 0; i < MIN(m.n, NITEMS(m.extents)); i++) {
			e = &m.extents[i];
			if (e->offset == last.offset + last.length &&
			    e->address == last.address + last.length) {
				last.length += e->length;
				continue;
			}
			print_extent(&last, &count);
			last = *e;
		}
		if (m.next == 0)
			break;
		cmd_ioctl(fd, argv[1], GFS_CTL_MAP, &m);
	}
	close(fd);
	print_extent(&last, &count);
	printf("%llu extent%s%s\n", (unsigned long long)count,
	    count == 1 ? "" : "s",
	    m.stuffed ? ", inside the inode's block" : "");
	return 0;
}
