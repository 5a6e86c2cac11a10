/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <linux/sockios.h>
#include <linux/unix_diag.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <stdio.h>
#include <unistd.h>

#include "base/compat_linux.h"
#include "conn_peer.h"
#include "base/log.h"
#include "host/procfs.h"

static bool
same_file(int a, int b)
{
	struct stat sa, sb;

	return fstat(a, &sa) == 0 && fstat(b, &sb) == 0 &&
	    sa.st_dev == sb.st_dev && sa.st_ino == sb.st_ino;
}

/* Opens the socket in the client's network namespace. */
static int
diag_socket(int fd)
{
	int home = open("/proc/self/ns/net", O_RDONLY | O_CLOEXEC);
	int there = ioctl(fd, SIOCGSKNS), nl;
	bool away = home != -1 && there != -1 && !same_file(home, there) &&
	    setns(there, CLONE_NEWNET) == 0;

	nl = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
	if (away && setns(home, CLONE_NEWNET) == -1)
		fatal("cannot return to the daemon's network namespace");
	if (there != -1)
		close(there);
	if (home != -1)
		close(home);
	return nl;
}

static uint64_t
find_peer(struct nlmsghdr *h, size_t len)
{
	struct unix_diag_msg *m;
	struct rtattr *a;
	uint32_t ino;
	int left;

	if (!NLMSG_OK(h, len) || h->nlmsg_type != SOCK_DIAG_BY_FAMILY ||
	    h->nlmsg_len < NLMSG_LENGTH(sizeof(*m)))
		return 0;
	m = NLMSG_DATA(h);
	left = (int)(h->nlmsg_len - NLMSG_LENGTH(sizeof(*m)));
	for (a = (struct rtattr *)(m + 1); RTA_OK(a, left);
	     a = RTA_NEXT(a, left)) {
		if (a->rta_type != UNIX_DIAG_PEER ||
		    RTA_PAYLOAD(a) < sizeof(ino))
			continue;
		memcpy(&ino, RTA_DATA(a), sizeof(ino));
		return ino;
	}
	return 0;
}

uint64_t
conn_peer(int fd)
{
	struct {
		struct nlmsghdr head;
		struct unix_diag_req req;
	} q = { .head = { .nlmsg_len = sizeof(q),
		    .nlmsg_type = SOCK_DIAG_BY_FAMILY,
		    .nlmsg_flags = NLM_F_REQUEST },
		.req = { .sdiag_family = AF_UNIX,
		    .udiag_states = UINT32_MAX,
		    .udiag_show = UDIAG_SHOW_PEER,
		    .udiag_cookie = { UINT32_MAX, UINT32_MAX } } };
	union {
		struct nlmsghdr head;
		char space[4096];
	} answer;
	uint64_t peer = 0;
	struct stat st;
	ssize_t n;
	int nl;

	if (fstat(fd, &st) == -1)
		return 0;
	q.req.udiag_ino = (uint32_t)st.st_ino;
	nl = diag_socket(fd);
	if (nl == -1)
		return 0;
	/* The kernel has answered when send() returns. */
	if (send(nl, &q, sizeof(q), 0) == sizeof(q) &&
	    (n = recv(nl, &answer, sizeof(answer), MSG_DONTWAIT)) > 0)
		peer = find_peer(&answer.head, (size_t)n);
	close(nl);
	return peer;
}

/* After these errors the result is unknown, so callers assume a match. */
static bool
out_of_resources(int error)
{
	return error == EMFILE || error == ENFILE || error == ENOMEM;
}

/* Sets *any if the thread has descriptors. */
static bool
thread_has(pid_t pid, pid_t thread, const char *name, bool *any)
{
	char path[64], link[64];
	struct dirent *e;
	bool found = false;
	ssize_t n;
	DIR *d;

	snprintf(path, sizeof(path), "/proc/%d/task/%d/fd", (int)pid,
	    (int)thread);
	d = opendir(path);
	if (d == NULL)
		return out_of_resources(errno);
	while (!found && (e = readdir(d)) != NULL) {
		n = readlinkat(dirfd(d), e->d_name, link, sizeof(link) - 1);
		if (n == -1)
			continue;
		*any = true;
		link[n] = '\0';
		found = strcmp(link, name) == 0;
	}
	closedir(d);
	return found;
}

/* Threads share their descriptors, but the main thread may have exited. */
static bool
has_socket(pid_t pid, const char *name)
{
	bool any = false, found = thread_has(pid, pid, name, &any);
	pid_t thread;
	DIR *d;

	if (found || any)
		return found;
	d = procfs_opendir(pid, "task");
	if (d == NULL)
		return out_of_resources(errno);
	while (!found && !any && (thread = procfs_next_pid(d)) != 0)
		found = thread_has(pid, thread, name, &any);
	closedir(d);
	return found;
}

static unsigned
check_process(pid_t pid, const char *name, void (*fn)(void *, pid_t, int),
    void *arg)
{
	unsigned found = 0;
	int pidfd;

	if (!has_socket(pid, name))
		return 0;
	pidfd = pidfd_open(pid, 0);
	if (pidfd == -1)
		return out_of_resources(errno);
	/* The pid may have been reused before pidfd_open(). */
	if (has_socket(pid, name)) {
		found = 1;
		fn(arg, pid, pidfd);
	}
	close(pidfd);
	return found;
}

unsigned
conn_owners(uint64_t number, pid_t only, void (*fn)(void *, pid_t, int),
    void *arg)
{
	unsigned found = 0;
	char name[64];
	pid_t pid;
	DIR *d;

	snprintf(name, sizeof(name), "socket:[%llu]",
	    (unsigned long long)number);
	if (only != 0)
		return check_process(only, name, fn, arg);
	d = opendir("/proc");
	if (d == NULL)
		return out_of_resources(errno);
	while ((pid = procfs_next_pid(d)) != 0)
		found += check_process(pid, name, fn, arg);
	closedir(d);
	return found;
}
