/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that a passed descriptor whose close(2) lingers blocks neither reading
 * nor closing the connection.  If either blocks, the test hangs.
 */

#include <sys/socket.h>

#include <atf-c.h>
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <unistd.h>

#include "process/closer.h"
#include "ipc/msg.h"

enum {
	MANY = 50
};

/* Returns a socket whose close(2) blocks, because its peer never reads. */
static int
lingers(void)
{
	struct sockaddr_in sin = { .sin_family = AF_INET,
		.sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
	struct sockaddr *sa = (struct sockaddr *)&sin;
	struct linger linger = { .l_onoff = 1, .l_linger = 1000 };
	socklen_t len = sizeof(sin);
	static char data[65536];
	int server, fd;

	server = socket(AF_INET, SOCK_STREAM, 0);
	fd = socket(AF_INET, SOCK_STREAM, 0);
	ATF_REQUIRE_EQ(0, bind(server, sa, sizeof(sin)));
	ATF_REQUIRE_EQ(0, listen(server, 1));
	ATF_REQUIRE_EQ(0, getsockname(server, sa, &len));
	ATF_REQUIRE_EQ(0, connect(fd, sa, sizeof(sin)));
	ATF_REQUIRE(accept(server, NULL, NULL) != -1);
	while (send(fd, data, sizeof(data), MSG_DONTWAIT) > 0)
		;
	ATF_REQUIRE_EQ(0,
	    setsockopt(fd, SOL_SOCKET, SO_LINGER, &linger, sizeof(linger)));
	close(server);
	return fd;
}

ATF_TC(descriptors);
ATF_TC_HEAD(descriptors, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(descriptors, tc)
{
	struct msgchan theirs;
	int pair[2], i;
	char c;

	ATF_REQUIRE_EQ(0, closer_start("nobody", ".", true));
	for (i = 0; i < MANY; i++) {
		ATF_REQUIRE_EQ(0, socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair));
		msgchan_init(&theirs, pair[0], 65536);
		/* No message, then a message without a descriptor. */
		ATF_CHECK(!closer_has_fd(pair[1]));
		ATF_REQUIRE_EQ(0, msg_send(&theirs, 1, 1, "x", 1, -1));
		ATF_CHECK(!closer_has_fd(pair[1]));
		if (i % 2 == 0)
			ATF_REQUIRE(recv(pair[1], &c, 1, 0) == 1);
		/* This message carries the descriptor's last reference. */
		ATF_REQUIRE_EQ(0, msg_send(&theirs, 1, 1, "x", 1, lingers()));
		ATF_CHECK_EQ(i % 2 == 0, closer_has_fd(pair[1]));
		closer_close(pair[1]);
		ATF_CHECK(recv(pair[0], &c, 1, 0) <= 0);
		msgchan_close(&theirs);
	}
}

/* A holder of a copy waits for the peer's close, so ours must not wake it. */
ATF_TC(copied);
ATF_TC_HEAD(copied, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(copied, tc)
{
	struct pollfd pfd = { .events = 0 };
	int pair[2];
	char c;

	ATF_REQUIRE_EQ(0, closer_start("nobody", ".", true));
	ATF_REQUIRE_EQ(0, socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair));
	pfd.fd = dup(pair[0]);
	closer_close(pair[0]);
	ATF_CHECK_EQ(0, recv(pair[1], &c, 1, 0));
	ATF_CHECK_EQ_MSG(0, poll(&pfd, 1, 0), "the peer is still open");
	close(pair[1]);
	ATF_CHECK_EQ(1, poll(&pfd, 1, 0));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, descriptors);
	ATF_TP_ADD_TC(tp, copied);
	return atf_no_error();
}
