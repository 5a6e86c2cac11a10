/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The table of transports.  A transport carries a link's datagrams, and may
 * lose, delay or repeat them; encryption, streams and heartbeats are the same
 * over all transports.  The text of a link's address selects the row.
 */

#ifndef TRANSPORT_H
#define TRANSPORT_H

#include <sys/socket.h>

#include "compat.h"

#if !defined(WITHOUT_TIPC) && !__has_include(<linux/tipc.h>)
#define WITHOUT_TIPC
#endif

#define TIPC_PREFIX	"tipc:"

enum transport_id { TRANSPORT_UDP4, TRANSPORT_UDP6, TRANSPORT_TIPC };

struct transport_option {
	int		 level, name, value;
};

struct transport {
	enum transport_id id;
	const char	*name;		/* in "links" and "status" */
	const char	*family;	/* in messages about addresses */
	int		 domain;	/* AF_UNSPEC: not in this build */
	/*
	 * An address belongs to one machine, and datagrams name it as their
	 * source.  Otherwise any number of machines can bind the address.
	 */
	bool		 ip;
	bool		 runs;		/* the kernel has UDP_SEGMENT for it */
	uint16_t	 port_min;
	int		 unbound;	/* errno of a send to a stopped peer */
	/* Returns false if the text is not an address of this transport. */
	bool		(*address)(const char *, uint16_t port,
			    struct sockaddr_storage *, socklen_t *);
	struct transport_option options[4];	/* up to a name of 0 */
	struct transport_option dscp;		/* name 0: none */
};

/* Looks only at the form of the text, and never returns NULL. */
const struct transport *transport_of(const char *address);
/* The transport of sockets of this domain, or NULL. */
const struct transport *transport_of_domain(int);
/* Is the text a valid address of some transport? */
bool	 transport_address_ok(const char *);

#endif /* TRANSPORT_H */
