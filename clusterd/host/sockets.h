/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The sockets that the parent opens, as root, for its children. */

#ifndef SOCKETS_H
#define SOCKETS_H

#include <sys/socket.h>

#include "base/compat.h"
#include "base/compat_linux.h"

/* Others can send no descriptors to it, nor to its connections; false: they can. */
static inline bool
sock_refuse_fds(int fd)
{
	int none = 0;

	return setsockopt(fd, SOL_SOCKET, SO_PASSRIGHTS, &none, sizeof(none)) ==
	    0;
}

/* A datagram socket bound to the address, its packets marked; -1 with errno. */
int	 sock_link(const char *addr, uint16_t port, uint8_t dscp);
/* What it sends from now on has that code point. */
void	 sock_dscp(int fd, uint8_t dscp);
/* Does this machine have the IP address now?  False for other transports. */
bool	 sock_is_local(const char *addr);
/*
 * A listening TCP socket at the address, which this machine may come to have
 * later; -1 with errno.
 */
int	 sock_serve(const char *addr, uint16_t port);
/*
 * A listening SOCK_SEQPACKET socket at path, which is replaced when it is
 * there (the caller holds the pid file: nobody else listens), with this mode
 * and group (-1: leave it).  -1 with errno.
 */
int	 sock_listen(const char *path, mode_t mode, gid_t gid);

/*
 * A listening stream socket at a path that somebody has chosen, for programs that
 * speak HTTP.  Of what is there only a socket is replaced at which nobody listens.
 */
int	 sock_serve_path(const char *path, mode_t mode, gid_t gid);
/* A connection to sock_listen(), at once or not at all; -1 with errno. */
int	 sock_ask(const char *path);

#endif /* SOCKETS_H */
