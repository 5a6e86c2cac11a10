/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <errno.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netinet/in.h>
#include <unistd.h>

#include "base/address.h"
#include "base/log.h"
#include "base/small_file.h"
#include "base/transport.h"
#include "sockets.h"

enum {
	RECEIVE_BYTES = 4 * 1024 * 1024, /* seconds of traffic while we wait */
	SEND_BYTES = 1024 * 1024,
	BACKLOG = 64
};

/* As large as asked for, or as the system's limit allows. */
static void
buffers(int fd)
{
	int in = RECEIVE_BYTES, out = SEND_BYTES;

	if (setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &in, sizeof(in)) == -1)
		(void)setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &in, sizeof(in));
	if (setsockopt(fd, SOL_SOCKET, SO_SNDBUFFORCE, &out, sizeof(out)) == -1)
		(void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &out, sizeof(out));
}

/* The two bits below are for ECN, which is not ours. */
void
sock_dscp(int fd, uint8_t dscp)
{
	int tos = dscp << 2, domain = AF_INET;
	socklen_t len = sizeof(domain);
	const struct transport *t;

	(void)getsockopt(fd, SOL_SOCKET, SO_DOMAIN, &domain, &len);
	t = transport_of_domain(domain);
	if (t != NULL && t->dscp.name != 0 &&
	    setsockopt(fd, t->dscp.level, t->dscp.name, &tos, sizeof(tos)) ==
		-1)
		log_warn("cannot set DSCP %u on packets", dscp);
}

/*
 * TIPC lets any number of sockets bind one address, and distributes datagrams
 * among them.  An empty datagram can be sent only if the address is bound.
 */
static int
bind_alone(int fd, const struct transport *t, const struct sockaddr *sa,
    socklen_t len)
{
	if (!t->ip && sendto(fd, "", 0, MSG_NOSIGNAL, sa, len) == 0) {
		errno = EADDRINUSE;
		return -1;
	}
	return bind(fd, sa, len);
}

int
sock_link(const char *addr, uint16_t port, uint8_t dscp)
{
	const struct transport *t = transport_of(addr);
	const struct transport_option *o;
	struct sockaddr_storage ss;
	socklen_t len;
	int fd, on = 1, saved;

	if (!t->address(addr, port, &ss, &len)) {
		errno = EINVAL;
		return -1;
	}
	fd = socket(t->domain, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd == -1)
		return -1;
	buffers(fd);
	for (o = t->options; o->name != 0; o++)
		(void)setsockopt(fd, o->level, o->name, &o->value,
		    sizeof(o->value));
	if (dscp != 0)
		sock_dscp(fd, dscp);
	/* A datagram may arrive long before the engine reads it. */
	(void)setsockopt(fd, SOL_SOCKET, SO_TIMESTAMPNS, &on, sizeof(on));
	if (bind_alone(fd, t, (const struct sockaddr *)&ss, len) == -1) {
		saved = errno;
		close(fd);
		errno = saved;
		return -1;
	}
	return fd;
}

/* A loopback interface has all IPv4 addresses of its networks. */
static bool
is_on_interface(const struct ifaddrs *i, const struct sockaddr_storage *ss)
{
	const struct sockaddr_in *a = (const void *)i->ifa_addr,
				 *mask = (const void *)i->ifa_netmask,
				 *b = (const void *)ss;
	const struct sockaddr_in6 *a6 = (const void *)a, *b6 = (const void *)b;
	in_addr_t differing;

	if (a == NULL || a->sin_family != ss->ss_family)
		return false;
	if (ss->ss_family == AF_INET6)
		return IN6_ARE_ADDR_EQUAL(&a6->sin6_addr, &b6->sin6_addr);
	differing = a->sin_addr.s_addr ^ b->sin_addr.s_addr;
	if ((i->ifa_flags & IFF_LOOPBACK) != 0 && mask != NULL)
		differing &= mask->sin_addr.s_addr;
	return differing == 0;
}

/* With ip_nonlocal_bind, as for keepalived, a bind proves nothing. */
static bool
is_bound_freely(const char *addr)
{
	struct sockaddr_storage ss;
	struct ifaddrs *all;
	bool found = false;
	char setting[4];
	socklen_t len;

	if (!net_address(addr, 0, &ss, &len) ||
	    small_file_text(ss.ss_family == AF_INET ?
		    "/proc/sys/net/ipv4/ip_nonlocal_bind" :
		    "/proc/sys/net/ipv6/ip_nonlocal_bind",
		setting, sizeof(setting)) <= 0 ||
	    setting[0] == '0')
		return false;
	if (getifaddrs(&all) == -1)
		return true;
	for (const struct ifaddrs *i = all; i != NULL; i = i->ifa_next)
		found = found || is_on_interface(i, &ss);
	freeifaddrs(all);
	return !found;
}

bool
sock_is_local(const char *addr)
{
	int fd;

	if (!transport_of(addr)->ip)
		return false;
	/* Port 0 is any free one: only the address decides. */
	fd = sock_link(addr, 0, 0);
	if (fd == -1)
		return false;
	close(fd);
	return !is_bound_freely(addr);
}

int
sock_serve(const char *addr, uint16_t port)
{
	struct sockaddr_storage ss;
	int fd, on = 1, saved;
	socklen_t len;

	if (!net_address(addr, port, &ss, &len)) {
		errno = EINVAL;
		return -1;
	}
	fd =
	    socket(ss.ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd == -1)
		return -1;
	(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
	if (ss.ss_family == AF_INET6) {
		(void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on,
		    sizeof(on));
		(void)setsockopt(fd, IPPROTO_IPV6, IPV6_FREEBIND, &on,
		    sizeof(on));
	} else
		(void)setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &on, sizeof(on));
	if (bind(fd, (const struct sockaddr *)&ss, len) == 0 &&
	    listen(fd, BACKLOG) == 0)
		return fd;
	saved = errno;
	close(fd);
	errno = saved;
	return -1;
}

static bool
name_socket(const char *path, struct sockaddr_un *sun)
{
	memset(sun, 0, sizeof(*sun));
	sun->sun_family = AF_UNIX;
	if (strlcpy(sun->sun_path, path, sizeof(sun->sun_path)) <
	    sizeof(sun->sun_path))
		return true;
	errno = ENAMETOOLONG;
	return false;
}

static int
connect_to(const char *path, int type)
{
	struct sockaddr_un sun;
	int fd, saved;

	if (!name_socket(path, &sun))
		return -1;
	fd = socket(AF_UNIX, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd == -1 ||
	    connect(fd, (const struct sockaddr *)&sun, sizeof(sun)) == 0)
		return fd;
	saved = errno;
	close(fd);
	errno = saved;
	return -1;
}

int
sock_ask(const char *path)
{
	return connect_to(path, SOCK_SEQPACKET);
}

/* A new name, which nobody can use before owner and mode are right. */
static int
listen_at(const char *path, int type, mode_t mode, gid_t gid)
{
	struct sockaddr_un sun;
	mode_t mask;
	int fd, rc, saved;

	if (!name_socket(path, &sun))
		return -1;
	fd = socket(AF_UNIX, type | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd == -1)
		return -1;
	/*
	 * Connections inherit it: nobody can send us a descriptor, which would
	 * take as long to be closed as he likes.
	 */
	(void)sock_refuse_fds(fd);
	mask = umask(0777);
	rc = bind(fd, (const struct sockaddr *)&sun, sizeof(sun));
	umask(mask);
	if (rc == 0 && chown(path, (uid_t)-1, gid) == 0 &&
	    chmod(path, mode) == 0 && listen(fd, BACKLOG) == 0)
		return fd;
	saved = errno;
	close(fd);
	errno = saved;
	return -1;
}

int
sock_listen(const char *path, mode_t mode, gid_t gid)
{
	if (unlink(path) == -1 && errno != ENOENT)
		return -1;
	return listen_at(path, SOCK_SEQPACKET, mode, gid);
}

/* False, with errno: it has to stay. */
static bool
clear_path(const char *path)
{
	struct stat st;
	int fd;

	if (lstat(path, &st) == -1)
		return errno == ENOENT;
	errno = EEXIST;
	if (!S_ISSOCK(st.st_mode))
		return false;
	fd = connect_to(path, SOCK_STREAM);
	if (fd == -1 && errno == ECONNREFUSED)
		return unlink(path) == 0;
	if (fd != -1)
		close(fd);
	errno = EADDRINUSE;
	return false;
}

int
sock_serve_path(const char *path, mode_t mode, gid_t gid)
{
	return clear_path(path) ? listen_at(path, SOCK_STREAM, mode, gid) : -1;
}
