/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Compares the <backingStore> elements of a disk with the headers of its qcow2
 * images; see guest_disks.5.  libvirt trusts such an element, and reads an
 * image's header only below the last one.  The results are these facts:
 *
 *   skipping   The XML ends the chain at an image that has a base, or omits a
 *              base that exists, or names an image as its own base.
 *   extended   The XML gives a base to an image that has none.  That is
 *              harmless after a pull, but not after a copy.
 *   unread     A header cannot be read, so either may be true.
 *
 * The XML may name another file for a base that has been moved or copied.
 */

#include <sys/stat.h>

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "facts.h"

enum {
	HEADER_LEN = 20,
	BASE_MAX = 1024 /* by qcow2's specification */
};

/* Root may lack the rights of qemu's user, as on NFS. */
static bool
is_absent(int error)
{
	return error == ENOENT || error == ENOTDIR || error == EACCES;
}

/*
 * Sets the path of the image's base, or "".  Returns 1, or -1 after a read
 * error, or 0 if root finds no qcow2 image there; qemu then judges the file.
 */
static int
read_base(const char *image, char base[PATH_MAX + BASE_MAX])
{
	const int fd = open(image, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	struct {
		char magic[8];
		uint64_t offset;
		uint32_t len;
	} header;
	char name[BASE_MAX] = "";
	ssize_t n;
	bool known;

	if (fd == -1)
		return is_absent(errno) ? 0 : -1;
	n = pread(fd, &header, HEADER_LEN, 0);
	known = n == HEADER_LEN && memcmp(header.magic, "QFI\xfb", 4) == 0 &&
	    (header.offset == 0 || be32toh(header.len) < BASE_MAX);
	if (known && header.offset != 0)
		n = pread(fd, name, be32toh(header.len),
		    (off_t)be64toh(header.offset));
	close(fd);
	/* A relative name begins at the image's folder. */
	(void)snprintf(base, PATH_MAX + BASE_MAX, "%.*s%s",
	    name[0] == '\0' || name[0] == '/' ?
		0 :
		(int)(strrchr(image, '/') + 1 - image),
	    image, name);
	return n == -1 ? -1 : known;
}

static bool
has_same_name(const char *path, const char *other)
{
	return other[0] == '/' &&
	    strcmp(strrchr(path, '/'), strrchr(other, '/')) == 0;
}

/* May the file exist, although no lower layer names it, or a copy of it? */
static bool
is_omitted(const struct facts_chain *c, unsigned layer, const char *path)
{
	struct stat file, lower;

	if (stat(path, &file) == -1)
		return !is_absent(errno);
	while (++layer < c->n)
		if (stat(c->layers[layer].path, &lower) == 0 &&
		    lower.st_size == file.st_size &&
		    ((lower.st_dev == file.st_dev &&
			 lower.st_ino == file.st_ino) ||
			has_same_name(path, c->layers[layer].path)))
			return false;
	return true;
}

const char *
facts_judge_chain(const struct facts_chain *c)
{
	char base[PATH_MAX + BASE_MAX];
	const char *flaw = NULL;

	for (unsigned i = 0; i + 1 < c->n; i++) {
		const struct facts_layer *image = &c->layers[i];
		const bool is_last = c->layers[i + 1].is_end;
		int found;

		if (image->path[0] != '/')
			continue;
		if (strcmp(image->path, c->layers[i + 1].path) == 0)
			return "skipping";
		found = image->is_qcow2 ? read_base(image->path, base) : 0;
		if (found == -1)
			return "unread";
		if (found == 0)
			continue;
		if (base[0] != '\0' && (is_last || is_omitted(c, i, base)))
			return "skipping";
		if (base[0] == '\0' && !is_last)
			flaw = "extended";
	}
	return flaw;
}
