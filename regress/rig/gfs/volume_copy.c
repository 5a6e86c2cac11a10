/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See volume_copy.h. */

#include <sys/mman.h>

#include <atf-c.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/compat.h"
#include "volume_copy.h"

enum {
	CHUNK = 128 * 1024 /* bytes that are compared and copied at a time */
};

struct image {
	int fd;
	off_t size;
	uint8_t *map;
};

static struct image
map_image(int fd)
{
	struct image im = { .fd = fd, .size = lseek(fd, 0, SEEK_END) };

	ATF_REQUIRE_MSG(im.size > 0, "the image is missing or empty");
	im.map = mmap(NULL, (size_t)im.size, PROT_READ, MAP_SHARED, fd, 0);
	ATF_REQUIRE(im.map != MAP_FAILED);
	(void)madvise(im.map, (size_t)im.size, MADV_RANDOM);
	return im;
}

static void
unmap_image(const struct image *im)
{
	ATF_REQUIRE(munmap(im->map, (size_t)im->size) == 0);
	close(im->fd);
}

/* Returns the start of the next data or hole, or the size of the image. */
static off_t
seek_image(const struct image *im, off_t at, int whence)
{
	at = lseek(im->fd, at, whence);
	ATF_REQUIRE(at != -1 || errno == ENXIO);
	return at == -1 ? im->size : at;
}

/*
 * Compares two images of one size, except where both have a hole.  With "copy",
 * each chunk that differs is written from a to b.  Returns true if no chunk
 * differed.
 */
static bool
compare_images(const struct image *a, const struct image *b, bool copy)
{
	off_t at = 0, in_a, in_b, end;
	bool same = true;
	size_t len;

	while (at < a->size) {
		in_a = seek_image(a, at, SEEK_DATA);
		in_b = seek_image(b, at, SEEK_DATA);
		at = MIN(in_a, in_b);
		end = seek_image(in_a == at ? a : b, at, SEEK_HOLE);
		for (; at < end; at += (off_t)len) {
			len = (size_t)MIN(end - at, (off_t)CHUNK);
			/* A chunk in a hole of b is written unread. */
			if ((!copy || at + (off_t)len > in_b) &&
			    memcmp(a->map + at, b->map + at, len) == 0)
				continue;
			same = false;
			ATF_REQUIRE(!copy ||
			    pwrite(b->fd, a->map + at, len, at) ==
				(ssize_t)len);
		}
	}
	return same;
}

void
vol_copy(const char *from, const char *to)
{
	struct image a = map_image(open(from, O_RDONLY | O_CLOEXEC)), b;
	int fd = open(to, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	ATF_REQUIRE(fd != -1 && ftruncate(fd, a.size) == 0);
	b = map_image(fd);
	(void)compare_images(&a, &b, true);
	unmap_image(&a);
	unmap_image(&b);
}

bool
vol_same(const char *path, const char *other)
{
	struct image a = map_image(open(path, O_RDONLY | O_CLOEXEC));
	struct image b = map_image(open(other, O_RDONLY | O_CLOEXEC));
	bool same = a.size == b.size && compare_images(&a, &b, false);

	unmap_image(&a);
	unmap_image(&b);
	return same;
}
