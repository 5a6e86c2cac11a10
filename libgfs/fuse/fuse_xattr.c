/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* FUSE requests for extended attributes. */

#include <sys/xattr.h>

#include <errno.h>
#include <linux/fuse.h>

#include "fuse_probe.h"
#include "fuse_req.h"

enum {
	ANSWER_MAX = 65536, /* XATTR_SIZE_MAX and XATTR_LIST_MAX */
	SHORT_SETXATTR = 8, /* FUSE_COMPAT_SETXATTR_IN_SIZE of Linux 5.13 */
	KILL_SGID = 1	    /* FUSE_SETXATTR_ACL_KILL_SGID */
};

#define ACL_PREFIX "system.posix_acl_"

/* A NULL name lists all names. */
static void
reply_get_or_list(fuse_req_t req, fuse_ino_t ino, const char *name, size_t size)
{
	struct ginode *ip = inode(req, ino);
	char *buf = NULL;
	size_t len = 0;
	int error = 0;

	size = MIN(size, (size_t)ANSWER_MAX);
	if (size > 0) {
		buf = malloc(size);
		if (buf == NULL)
			error = ENOMEM;
	}
	if (error == 0)
		error = name != NULL ? gfs_getxattr(ip, name, buf, size, &len) :
				       gfs_listxattr(ip, buf, size, &len);
	/* attr_lease.6; the glock has been held since the read. */
	if (name != NULL && strncmp(name, ACL_PREFIX, strlen(ACL_PREFIX)) == 0)
		attr_lease_acl(&fnode_of(host(req), ino)->lease);
	if (error != 0)
		reply_error(req, error);
	else if (size == 0)
		fuse_reply_xattr(req, len);
	else
		fuse_reply_buf(req, buf, len);
	free(buf);
}

void
fuse_op_getxattr(fuse_req_t req, fuse_ino_t ino, const char *name, size_t size)
{
	/* The kernel caches no error, and then uses the prober's capability. */
	if (strcmp(name, ACL_PREFIX "access") == 0 &&
	    probe_passes(host(req), ino, (uint32_t)fuse_req_ctx(req)->pid))
		fuse_reply_err(req, EACCES);
	else
		reply_get_or_list(req, ino, name, size);
}

void
fuse_op_listxattr(fuse_req_t req, fuse_ino_t ino, size_t size)
{
	reply_get_or_list(req, ino, NULL, size);
}

/* libfuse before 3.15 knows only the short form of the request. */
bool
fuse_shorten_setxattr(void *msg, size_t len)
{
	const size_t at = sizeof(struct fuse_in_header) + SHORT_SETXATTR;
	uint32_t more[2]; /* flags and padding */
	char *p = msg;

	if (len < at + sizeof(more))
		return false;
	memcpy(more, p + at, sizeof(more));
	memmove(p + at, p + at + sizeof(more), len - at - sizeof(more));
	return (more[0] & KILL_SGID) == 0;
}

static void
reply_set(fuse_req_t req, fuse_ino_t ino, int error)
{
	struct fnode *n = fnode_of(host(req), ino);

	/* xattr.6: a late reply could give the previous mode a timeout. */
	if (!fuse_mode_is_proven(n))
		fuse_cache_changed(host(req), n);
	fuse_cache_set(host(req), n);
	reply_error(req, error);
}

void
fuse_op_setxattr(fuse_req_t req, fuse_ino_t ino, const char *name,
    const char *value, size_t size, int flags)
{
	unsigned f = 0;

	if (flags & XATTR_CREATE)
		f |= GFS_XATTR_CREATE;
	if (flags & XATTR_REPLACE)
		f |= GFS_XATTR_REPLACE;
	reply_set(req, ino,
	    gfs_setxattr(inode(req, ino), name, value, size, f));
}

void
fuse_op_removexattr(fuse_req_t req, fuse_ino_t ino, const char *name)
{
	reply_set(req, ino, gfs_removexattr(inode(req, ino), name));
}
