/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Invariant: the last close of a connection happens in an exiting process,
 * where the kernel does not linger.
 * 	we --connection--> worker	then we close our copy
 * 	we --one byte----> worker	it exits; the next one is forked
 */

#include <sys/socket.h>
#include <sys/wait.h>

#include <errno.h>
#include <unistd.h>

#include "closer.h"
#include "helper.h"
#include "proc.h"
#include "host/sockets.h"

enum {
	WAITING_MAX = 1024 /* more than the client limit */
};

struct home {
	const char *user, *dir;
};

union one_fd {
	struct cmsghdr hdr;
	char space[CMSG_SPACE(sizeof(int))];
};

static struct {
	int fd;	       /* to the workers; -1: not needed */
	bool byte_due; /* the byte after a connection is unsent */
	unsigned nwaiting;
	int waiting[WAITING_MAX]; /* not yet passed to a worker */
} closer = { .fd = -1 };

/* Receives one connection, and exits holding it. */
static void NORETURN
run_worker(int fd)
{
	char c;
	struct iovec iov = { &c, 1 };
	union one_fd ctl;
	struct msghdr mh = { .msg_iov = &iov,
		.msg_iovlen = 1,
		.msg_control = &ctl,
		.msg_controllen = sizeof(ctl) };

	_exit(recvmsg(fd, &mh, 0) == 1 && recv(fd, &c, 1, 0) == 1 ? 0 : 1);
}

static void NORETURN
run_closer(struct loop *loop, int fd, const void *arg)
{
	const struct home *home = arg;
	int status = 0;

	proc_drop(home->user, home->dir);
	while (status == 0) {
		if (fork() == 0)
			run_worker(fd);
		if (wait(&status) == -1)
			break;
	}
	_exit(0);
}

static bool
can_refuse_fds(void)
{
	int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	bool ok = fd != -1 && sock_refuse_fds(fd);

	if (fd != -1)
		close(fd);
	return ok;
}

int
closer_start(const char *user, const char *dir, bool always)
{
	struct home home = { user, dir };

	if (!always && can_refuse_fds())
		return 0;
	closer.fd = helper_start("closer", run_closer, &home, NULL);
	return closer.fd == -1 ? -1 : 0;
}

bool
closer_has_fd(int fd)
{
	struct msghdr mh = { .msg_iovlen = 0 };

	return closer.fd != -1 &&
	    recvmsg(fd, &mh, MSG_PEEK | MSG_DONTWAIT) != -1 &&
	    (mh.msg_flags & MSG_CTRUNC) != 0;
}

static bool
send_byte(void)
{
	closer.byte_due = closer.byte_due &&
	    send(closer.fd, "", 1, MSG_DONTWAIT | MSG_NOSIGNAL) != 1;
	return !closer.byte_due;
}

static bool
pass_fd(int fd)
{
	struct iovec iov = { (char[]){ 0 }, 1 };
	union one_fd ctl = { .space = { 0 } };
	struct msghdr mh = { .msg_iov = &iov,
		.msg_iovlen = 1,
		.msg_control = &ctl,
		.msg_controllen = sizeof(ctl) };
	struct cmsghdr *cm = CMSG_FIRSTHDR(&mh);

	cm->cmsg_level = SOL_SOCKET;
	cm->cmsg_type = SCM_RIGHTS;
	cm->cmsg_len = CMSG_LEN(sizeof(int));
	memcpy(CMSG_DATA(cm), &fd, sizeof(fd));
	if (!send_byte() ||
	    sendmsg(closer.fd, &mh, MSG_DONTWAIT | MSG_NOSIGNAL) != 1)
		return false;
	close(fd);
	closer.byte_due = true;
	(void)send_byte();
	return true;
}

void
closer_close(int fd)
{
	if (closer.fd == -1) {
		close(fd);
		return;
	}
	/*
	 * The peer sees EOF at once.  Not SHUT_RDWR: a process with a copy
	 * would conclude that the peer has exited (holder.3).
	 */
	(void)shutdown(fd, SHUT_WR);
	while (
	    closer.nwaiting > 0 && pass_fd(closer.waiting[closer.nwaiting - 1]))
		closer.nwaiting--;
	if (closer.nwaiting == 0 && pass_fd(fd))
		return;
	if (closer.nwaiting < WAITING_MAX)
		closer.waiting[closer.nwaiting++] = fd;
}

const struct msg_guard *
closer_guard(void)
{
	static const struct msg_guard guard = { closer_has_fd, closer_close };

	return closer.fd == -1 ? NULL : &guard;
}
