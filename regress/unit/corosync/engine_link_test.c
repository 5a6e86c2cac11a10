/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves the I/O of the rings: the ring number survives in its file, and the
 * link connects again after a failure, a refusal or the engine's exit.
 */

#include <sys/socket.h>

#include <fcntl.h>
#include <unistd.h>

#include <atf-c.h>

#include "corosync/engine_link.h"
#include "ipc/msg.h"
#include "ipc/proto.h"

static const struct rings_conf conf = { 1, 1000000, 1, { { 1, 1 } }, 0 };
static const struct rings_ops ops; /* no ring forms here */
static unsigned connects;

static void
count(void *arg)
{
	connects++;
}

static uint64_t
number_at_start(struct loop *loop, int fd)
{
	struct engine_link *l =
	    engine_link_new(loop, &conf, fd, &ops, count, NULL);
	uint64_t number = rings_ring(engine_link_rings(l))->number;

	engine_link_free(l);
	return number;
}

ATF_TC_WITHOUT_HEAD(number_file);
ATF_TC_BODY(number_file, tc)
{
	struct loop *loop = loop_new();
	int fd = open("ring", O_RDWR | O_CREAT | O_TRUNC, 0600);
	uint64_t first = number_at_start(loop, fd);

	ATF_CHECK(number_at_start(loop, fd) > first);
	ATF_CHECK_EQ(first, number_at_start(loop, -1));
	ATF_REQUIRE_EQ(5, pwrite(fd, "5000\n", 5, 0));
	ATF_CHECK_EQ(5003, number_at_start(loop, fd));
	ATF_REQUIRE_EQ(30, pwrite(fd, "no number, and longer than one", 30, 0));
	ATF_CHECK_EQ(first, number_at_start(loop, fd));
	ATF_CHECK(number_at_start(loop, fd) > first);
	close(fd);
	loop_free(loop);
}

static void
await_connect(struct loop *loop, struct engine_link *l)
{
	for (connects = 0; connects == 0; engine_link_flush(l))
		loop_once(loop);
}

ATF_TC_WITHOUT_HEAD(reconnects);
ATF_TC_BODY(reconnects, tc)
{
	static const uint8_t refusal[] = { 0, 0, 0, 1, 0, 2, 'n', 'o' };
	struct loop *loop = loop_new();
	struct engine_link *l =
	    engine_link_new(loop, &conf, -1, &ops, count, NULL);
	struct msgchan engine;
	struct msg m;
	int fds[2];

	await_connect(loop, l);
	engine_link_adopt(l, -1);
	await_connect(loop, l);

	/* The engine has gone before the greeting. */
	ATF_REQUIRE_EQ(0, socketpair(AF_UNIX, SOCK_SEQPACKET, 0, fds));
	close(fds[1]);
	engine_link_adopt(l, fds[0]);
	await_connect(loop, l);

	ATF_REQUIRE_EQ(0, socketpair(AF_UNIX, SOCK_SEQPACKET, 0, fds));
	msgchan_init(&engine, fds[1], 4096);
	engine_link_adopt(l, fds[0]);
	ATF_REQUIRE_EQ(1, msg_recv(&engine, &m));
	ATF_CHECK_EQ(M_HELLO, m.type);
	ATF_REQUIRE(msg_send(&engine, M_RESULT, m.id, refusal, sizeof(refusal),
			-1) != -1);
	await_connect(loop, l);
	ATF_CHECK_EQ(0, msg_recv(&engine, &m));
	msgchan_close(&engine);
	engine_link_free(l);
	loop_free(loop);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, number_file);
	ATF_TP_ADD_TC(tp, reconnects);
	return atf_no_error();
}
