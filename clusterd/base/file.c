/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/stat.h>
#include <sys/xattr.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "file.h"
#include "small_file.h"

int
file_write_all(int fd, const void *data, size_t len, off_t off)
{
	const uint8_t *p = data;
	ssize_t n;

	while (len > 0) {
		n = pwrite(fd, p, len, off);
		if (n == -1 && errno == EINTR)
			continue;
		if (n == -1)
			return -1;
		p += n;
		len -= (size_t)n;
		off += n;
	}
	return 0;
}

int
file_sync_entry(const char *path)
{
	char dir[512], *slash;
	int fd, rc;

	if (strlcpy(dir, path, sizeof(dir)) >= sizeof(dir)) {
		errno = ENAMETOOLONG;
		return -1;
	}
	slash = strrchr(dir, '/');
	if (slash == NULL)
		strlcpy(dir, ".", sizeof(dir));
	else
		slash[slash == dir] = '\0';
	fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd == -1)
		return -1;
	rc = fsync(fd);
	close(fd);
	return rc;
}

/* The kernel computes these from the contents and from the other attributes. */
static bool
is_checksum(const char *name)
{
	return strcmp(name, "security.ima") == 0 ||
	    strcmp(name, "security.evm") == 0;
}

static int
copy_xattr(const char *path, int fd, const char *name, char *value)
{
	ssize_t len = getxattr(path, name, value, XATTR_SIZE_MAX);

	if (len == -1)
		return errno == ENODATA ? 0 : -1;
	if (fsetxattr(fd, name, value, (size_t)len, 0) == 0)
		return 0;
	/* A security module may insist on the label that it has given the new file. */
	return strncmp(name, "security.", 9) == 0 &&
		(errno == ENOTSUP || errno == EPERM || errno == EACCES) ?
	    0 :
	    -1;
}

/* The ACL is one of them, and the folder's default ACL must not come in addition. */
static int
copy_xattrs(const char *path, int fd)
{
	char *names = malloc(XATTR_LIST_MAX + XATTR_SIZE_MAX);
	ssize_t len =
	    names == NULL ? -1 : listxattr(path, names, XATTR_LIST_MAX);
	int rc = len != -1 || errno == ENOTSUP ? 0 : -1, saved;

	(void)fremovexattr(fd, "system.posix_acl_access");
	for (ssize_t at = 0; rc == 0 && at < len;
	     at += (ssize_t)strlen(names + at) + 1)
		if (!is_checksum(names + at))
			rc = copy_xattr(path, fd, names + at,
			    names + XATTR_LIST_MAX);
	saved = errno;
	free(names);
	errno = saved;
	return rc;
}

/* The text that a file must still have, to be replaced. */
struct expected {
	const void *data;
	size_t len;
};

static int
check_expected(const char *path, const struct expected *old)
{
	char *text = malloc(old->len + 1);
	ssize_t n =
	    text == NULL ? -1 : small_file_read(path, 0, text, old->len + 1);
	int error = n == -1 ? errno : ESTALE;
	bool same = n != -1 && (size_t)n == old->len &&
	    memcmp(text, old->data, old->len) == 0;

	freezero(text, old->len + 1);
	errno = error;
	return same ? 0 : -1;
}

/* The new file is complete, under its final name, and so on the disk. */
static int
replace(const char *path, const char *next, const struct stat *like,
    const struct expected *old, const void *data, size_t len)
{
	int fd, saved;

	(void)unlink(next);
	fd = open(next, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC,
	    0600);
	if (fd == -1)
		return -1;
	if (file_write_all(fd, data, len, 0) == 0 &&
	    (like == NULL ||
		(fchown(fd, like->st_uid, like->st_gid) == 0 &&
		    copy_xattrs(path, fd) == 0 &&
		    fchmod(fd, like->st_mode & 07777) == 0)) &&
	    fsync(fd) == 0 && (old == NULL || check_expected(path, old) == 0) &&
	    rename(next, path) == 0) {
		close(fd);
		return file_sync_entry(path);
	}
	saved = errno;
	close(fd);
	(void)unlink(next);
	errno = saved;
	return -1;
}

/* A writer that expects a text has rivals, and needs a name of its own. */
static int
beside(const char *path, const struct stat *like, const struct expected *old,
    const void *data, size_t len)
{
	char next[PATH_MAX];
	int n;

	n = old == NULL ?
	    snprintf(next, sizeof(next), "%s.new", path) :
	    snprintf(next, sizeof(next), "%s.new%d", path, (int)getpid());
	if (n < 0 || (size_t)n >= sizeof(next)) {
		errno = ENAMETOOLONG;
		return -1;
	}
	return replace(path, next, like, old, data, len);
}

int
file_replace(const char *path, const void *data, size_t len)
{
	return beside(path, NULL, NULL, data, len);
}

static int
replace_like(const char *path, const struct expected *old, const void *data,
    size_t len)
{
	char *real = realpath(path, NULL);
	struct stat st;
	int rc, saved;

	if (real == NULL && errno == ENOENT && old == NULL)
		return file_replace(path, data, len);
	rc = real == NULL ? -1 : stat(real, &st);
	if (rc == 0)
		rc = beside(real, &st, old, data, len);
	saved = errno;
	free(real);
	errno = saved;
	return rc;
}

int
file_replace_like(const char *path, const void *data, size_t len)
{
	return replace_like(path, NULL, data, len);
}

int
file_replace_unchanged(const char *path, const void *old, size_t oldlen,
    const void *data, size_t len)
{
	return replace_like(path, &(struct expected){ old, oldlen }, data, len);
}
