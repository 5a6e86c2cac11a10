/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * fuse_listed.3: clusterd frees the locks of a mount when its process has
 * exited and its socket is closed.  A descriptor in an unread message keeps the
 * socket open.
 */

#include <sys/socket.h>

#include <errno.h>

#include "libclusterd/cl.h"
#include "libgfs/common/fs.h"
#include "libgfs/lm/lock_cluster.h"
#include "mount_gfs.h"

int
socket_deposit(struct gfs *fs, int fd)
{
	const struct cl_lockspace *ls = lm_get_lockspace(fs->lm);
	struct iovec iov = { (char[]){ 0 }, 1 };
	union {
		struct cmsghdr head;
		char space[CMSG_SPACE(sizeof(int))];
	} control = { .head = { .cmsg_len = CMSG_LEN(sizeof(int)),
			  .cmsg_level = SOL_SOCKET,
			  .cmsg_type = SCM_RIGHTS } };
	const struct msghdr msg = { .msg_iov = &iov,
		.msg_iovlen = 1,
		.msg_control = &control,
		.msg_controllen = sizeof(control) };

	if (ls == NULL)
		return ENOTCONN;
	memcpy(CMSG_DATA(&control.head), &ls->cl->chan.fd, sizeof(int));
	return sendmsg(fd, &msg, MSG_NOSIGNAL) == -1 ? errno : 0;
}
