/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Makes one call of a history as system calls, and records the result. */

#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>

#include <dirent.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "linear.h"

/* More than HOT of dentry_lease.4. */
enum {
	REPEATS = 20
};

static char bytes[CELLS * CELL];

static int
translate_flags(unsigned flags)
{
	static const struct {
		unsigned ours;
		int theirs;
	} map[] = { { WRITE, O_RDWR | O_APPEND }, { CREAT, O_CREAT },
		{ EXCL, O_EXCL }, { TRUNC, O_TRUNC },
		{ DIRECTORY, O_DIRECTORY }, { NOFOLLOW, O_NOFOLLOW },
		{ NOREPLACE, RENAME_NOREPLACE }, { EXCHANGE, RENAME_EXCHANGE },
		{ WHITEOUT, RENAME_WHITEOUT } };
	int result = 0;

	for (size_t i = 0; i < NITEMS(map); i++)
		if (flags & map[i].ours)
			result |= map[i].theirs;
	return result;
}

static char
name_type(mode_t mode)
{
	switch (mode & S_IFMT) {
	case S_IFREG:
		return 'f';
	case S_IFDIR:
		return 'd';
	case S_IFLNK:
		return 'l';
	case S_IFCHR:
		return 'c';
	default:
		return '?';
	}
}

static int
fail_call(int error)
{
	errno = error;
	return -1;
}

static int
call_open(const struct call *c, int fds[SLOTS], const char *path)
{
	int late = (c->flags & LATE) != 0 ? O_APPEND : 0;
	int fd = openat(fds[c->path.base], path,
	    translate_flags(c->flags) & ~late, 0600);

	/* A whiteout gives either error, by the mount option nodev. */
	if (fd == -1)
		return fail_call(errno == ENXIO ? EACCES : errno);
	if (late != 0 && fcntl(fd, F_SETFL, late) != 0)
		err(2, "fcntl");
	if (fds[find_slot(c)] != -1)
		close(fds[find_slot(c)]);
	fds[find_slot(c)] = fd;
	return 0;
}

static int
call_stat(struct call *c, int fd, const char *path)
{
	int flags = c->flags & NOFOLLOW ? AT_SYMLINK_NOFOLLOW : 0;
	struct stat st;

	for (int i = 0; i < REPEATS && (c->flags & OFTEN) != 0; i++)
		(void)fstatat(fd, path, &st, flags);
	if ((*path != '\0' ? fstatat(fd, path, &st, flags) : fstat(fd, &st)) !=
	    0)
		return -1;
	c->seen[0].type = name_type(st.st_mode);
	c->seen[0].ino = st.st_ino;
	c->mode = st.st_mode & ALLPERMS;
	c->links = st.st_nlink;
	if (S_ISREG(st.st_mode))
		c->size = st.st_size % CELL == 0 ? st.st_size / CELL : ODD_SIZE;
	return 0;
}

/* EPROTO stands for a name that no program has made. */
static int
note_entries(struct call *c, const char *entries, size_t len)
{
	const struct dirent64 *d;

	for (size_t at = 0; at < len; at += d->d_reclen) {
		d = (const void *)(entries + at);
		if (strcmp(d->d_name, ".") == 0 || strcmp(d->d_name, "..") == 0)
			continue;
		if (d->d_name[0] < 'a' || d->d_name[0] >= 'a' + NAMES ||
		    d->d_name[1] != '\0')
			return fail_call(EPROTO);
		c->seen[d->d_name[0] - 'a'].type = name_type(DTTOIF(d->d_type));
		c->seen[d->d_name[0] - 'a'].ino = d->d_ino;
	}
	return 0;
}

static int
call_list(struct call *c, int fd)
{
	static struct dirent64 entries[16];
	ssize_t len;

	if (lseek(fd, 0, SEEK_SET) != 0)
		return -1;
	while ((len = getdents64(fd, entries, sizeof(entries))) > 0)
		if (note_entries(c, (const char *)entries, len) != 0)
			return -1;
	return (int)len;
}

/* truncate(2) has no variant with a descriptor of a directory. */
static int
call_truncate(const struct call *c, int fd, const char *path)
{
	off_t size = c->value * CELL;
	int error;

	if (*path == '\0')
		return ftruncate(fd, size);
	error = fchdir(fd) == 0 && truncate(path, size) == 0 ? 0 : errno;
	if (chdir("/") != 0)
		err(2, "chdir");
	return error != 0 ? fail_call(error) : 0;
}

/* EPROTO stands for a short write. */
static int
call_append(const struct call *c, int fd)
{
	ssize_t len = c->len * CELL, written;

	memset(bytes, (int)c->value, len);
	written = write(fd, bytes, len);
	return written == len ? 0 : fail_call(written < 0 ? errno : EPROTO);
}

static ssize_t
fetch_bytes(const struct call *c, int fd)
{
	static int copy = -1, ends[2];
	off_t offset = c->value * CELL;
	size_t len = c->len * CELL;
	ssize_t got;

	if (c->kind == READ)
		return pread(fd, bytes, len, offset);
	if (copy == -1 &&
	    ((copy = memfd_create("copy", 0)) == -1 || pipe(ends) != 0))
		err(2, "cannot make a file and a pipe to copy into");
	if (c->kind == SPLICE) {
		size_t left = len;

		/* Some kernels stop at the size that they had cached before. */
		do
			got = splice(fd, &offset, ends[1], NULL, left, 0);
		while (got > 0 && (left -= got) > 0);
		if (left < len && read(ends[0], bytes, len - left) == -1)
			err(2, "read");
		return got < 0 ? got : (ssize_t)(len - left);
	}
	if (lseek(copy, 0, SEEK_SET) != 0)
		err(2, "lseek");
	got = sendfile(copy, fd, &offset, len);
	return got <= 0 ? got : pread(copy, bytes, got, 0);
}

static char
name_cell(const char *cell)
{
	if (memcmp(cell, cell + 1, CELL - 1) != 0)
		return CELL_MIXED;
	if (*cell == '\0')
		return CELL_NULS;
	return *cell >= 'A' && *cell < 'A' + APPENDS ? *cell : CELL_MIXED;
}

static int
call_read(struct call *c, int fd)
{
	ssize_t got = fetch_bytes(c, fd);

	if (got < 0)
		return -1;
	for (ssize_t i = 0; i < got / CELL; i++)
		c->data[i] = name_cell(bytes + i * CELL);
	if (got % CELL != 0)
		c->data[got / CELL] = CELL_PARTIAL;
	return 0;
}

static int
dispatch_call(struct call *c, int fds[SLOTS])
{
	int fd = fds[c->path.base], to_fd = fds[c->to.base];
	char path[DEPTH * 2], to[DEPTH * 2];

	format_path(path, sizeof(path), &c->path);
	format_path(to, sizeof(to), &c->to);
	switch (c->kind) {
	case OPEN:
		return call_open(c, fds, path);
	case MKDIR:
		return mkdirat(fd, path, 0700);
	case SYMLINK:
		return symlinkat(to, fd, path);
	case LINK:
		return linkat(fd, path, to_fd, to, 0);
	case UNLINK:
		return unlinkat(fd, path, 0);
	case RMDIR:
		return unlinkat(fd, path, AT_REMOVEDIR);
	case RENAME:
		return renameat2(fd, path, to_fd, to,
		    translate_flags(c->flags));
	case CHMOD:
		return *path != '\0' ? fchmodat(fd, path, c->value, 0) :
				       fchmod(fd, c->value);
	case TRUNCATE:
		return call_truncate(c, fd, path);
	case APPEND:
		return call_append(c, fd);
	case STAT:
		return call_stat(c, fd, path);
	case LIST:
		return call_list(c, fd);
	default:
		return call_read(c, fd);
	}
}

void
make_call(struct call *c, int fds[SLOTS])
{
	c->error = dispatch_call(c, fds) == 0 ? 0 : errno;
}
