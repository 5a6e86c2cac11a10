/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Any bytes as the kernel's replies to tipc_bearers(): up to eight datagrams,
 * each after one byte with its length.  The call must return, and cannot find
 * more bearers than there are bytes.
 */

#include <sys/socket.h>

#include <unistd.h>

#include "fuzz.h"
#include "host/tipc_bearers.h"

static int pair[2];

/* Replaces libc's, so that the netlink socket is one end of the pair. */
int
socket(int domain, int type, int protocol)
{
	return dup(pair[0]);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	struct tipc_bearers found = { 0 };
	size_t at = 0, n;

	ASSERT(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair) == 0);
	for (unsigned i = 0; i < 8 && at < len; i++, at += n) {
		n = data[at++];
		n = MIN(n, len - at);
		ASSERT(send(pair[1], data + at, n, 0) == (ssize_t)n);
	}
	(void)tipc_bearers(&found);
	ASSERT(found.count <= len);
	close(pair[0]);
	close(pair[1]);
	return 0;
}
