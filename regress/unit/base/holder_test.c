/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests the engine's record of a program that holds locks: its first join is
 * deferred, and no request or reply makes its lock count too low.
 */

#include <sys/socket.h>

#include <atf-c.h>
#include <unistd.h>

#include "ipc/holder.h"
#include "ipc/proto.h"

static struct holder h;
static struct holder_slot slot;

static void
request_file(uint32_t type, uint32_t lsid, uint8_t what)
{
	struct msg m = { .type = type, .fd = -1 };
	struct wbuf w;

	wbuf_init(&w, 64);
	wbuf_u32(&w, lsid);
	wbuf_u8(&w, what);
	m.data = w.data;
	m.len = w.len;
	holder_request(&h, &m);
	wbuf_free(&w);
}

static void
request(uint32_t type, uint32_t lsid)
{
	request_file(type, lsid, 0);
}

static void
answer(uint32_t type, uint32_t lsid, uint8_t unlocked)
{
	struct wbuf w;

	wbuf_init(&w, 64);
	wbuf_u32(&w, lsid);
	if (type == M_AST) {
		wbuf_u32(&w, 1);
		wbuf_u32(&w, 0);
		wbuf_u8(&w, 0);
		wbuf_u8(&w, 0);
		wbuf_u8(&w, unlocked);
		wbuf_u8(&w, 0);
	}
	holder_reply(&h, type, w.data, w.len);
	wbuf_free(&w);
}

/* holder.1 */
ATF_TC_WITHOUT_HEAD(join_waits);
ATF_TC_BODY(join_waits, tc)
{
	static const uint8_t join[] = "join";
	struct msg m = { .type = M_LS_JOIN,
		.id = 7,
		.data = join,
		.len = sizeof(join) };
	struct msg other = { .type = M_GROUP_JOIN }, out;
	struct holder mount = { .state = HOLDER_MOUNT };

	ATF_CHECK(!holder_defer(&h, &other));
	ATF_CHECK(!holder_defer(&mount, &m));
	ATF_CHECK(holder_defer(&h, &m));
	holder_resume(&h, &slot, &out);
	ATF_CHECK_EQ(M_LS_JOIN, out.type);
	ATF_CHECK_EQ(7, out.id);
	ATF_CHECK_EQ(sizeof(join), out.len);
	ATF_CHECK_EQ(0, memcmp(join, out.data, sizeof(join)));
	ATF_CHECK_MSG(!holder_defer(&h, &m), "only the first one does");
}

/* holder.2 */
ATF_TC_WITHOUT_HEAD(locks);
ATF_TC_BODY(locks, tc)
{
	unsigned i;

	h.slot = &slot;
	request(M_LS_JOIN, 1);
	request(M_UNLOCK, 1);
	answer(M_AST, 1, true);
	answer(M_LS_LEFT, 1, false);
	ATF_CHECK_EQ(0, slot.locks);
	request(M_LOCK, 1);
	request(M_LOCK, 1);
	request(M_LOCK, 2);
	ATF_CHECK_EQ(3, slot.locks);
	answer(M_AST, 1, false);
	ATF_CHECK_EQ(3, slot.locks);
	answer(M_AST, 1, true);
	ATF_CHECK_EQ(2, slot.locks);
	/* Leaving drops all locks of the lockspace; a repeat has no effect. */
	answer(M_LS_LEFT, 1, false);
	answer(M_LS_LEFT, 1, false);
	ATF_CHECK_EQ(1, slot.locks);
	/* An unlock of a lock that had already failed does not count. */
	answer(M_AST, 2, AST_NONE);
	ATF_CHECK_EQ(1, slot.locks);
	answer(M_AST, 2, true);
	ATF_CHECK_EQ(0, slot.locks);
	/* Locks in lockspaces beyond HOLDER_SPACES stay counted forever. */
	for (i = 0; i <= HOLDER_SPACES; i++)
		request(M_LOCK, 10 + i);
	for (i = 0; i <= HOLDER_SPACES; i++)
		answer(M_AST, 10 + i, true);
	ATF_CHECK_EQ(1, slot.locks);
}

/* holder.2: only the core can count plocks, so they count until the leave. */
ATF_TC_WITHOUT_HEAD(files);
ATF_TC_BODY(files, tc)
{
	h.slot = &slot;
	request_file(M_PLOCK, 1, PL_TEST);
	request_file(M_PLOCK, 1, PL_UNLOCK);
	ATF_CHECK_EQ(0, slot.locks);
	request_file(M_PLOCK, 1, PL_LOCK);
	request_file(M_PLOCK, 1, PL_LOCK);
	ATF_CHECK_EQ(1, slot.locks);
	request_file(M_PLOCK, 1, PL_UNLOCK);
	request(M_LOCK, 1);
	answer(M_AST, 1, true);
	ATF_CHECK_EQ(1, slot.locks);
	request_file(M_PLOCK, 2, PL_LOCK);
	ATF_CHECK_EQ(2, slot.locks);
	answer(M_LS_LEFT, 1, false);
	answer(M_LS_LEFT, 2, false);
	ATF_CHECK_EQ(0, slot.locks);
	request_file(M_PLOCK, 1, PL_LOCK);
	ATF_CHECK_EQ(1, slot.locks);
}

/* holder.3: the program sees the close, though our socket has other copies. */
ATF_TC_WITHOUT_HEAD(closed);
ATF_TC_BODY(closed, tc)
{
	int pair[2], copy;
	char c;

	ATF_REQUIRE_EQ(0, socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair));
	copy = dup(pair[0]);
	ATF_CHECK(!holder_holds(&h, pair[0]));
	h.slot = &slot;
	slot.used = 1;
	ATF_CHECK(!holder_holds(&h, pair[0]));
	request(M_LOCK, 1);
	ATF_CHECK(holder_holds(&h, pair[0]));
	holder_close(&h, pair[0]);
	close(pair[0]);
	ATF_CHECK_EQ(0, slot.used);
	ATF_CHECK_EQ(0, read(pair[1], &c, 1));
	h.slot = &slot;
	ATF_CHECK(holder_holds(&h, copy));
	close(pair[1]);
	ATF_CHECK(!holder_holds(&h, copy));
	close(copy);

	/* Also if the parent has a copy and has not answered yet. */
	ATF_REQUIRE_EQ(0, socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair));
	h = (struct holder){ .state = HOLDER_ASKED };
	holder_close(&h, pair[0]);
	ATF_CHECK_EQ(0, recv(pair[1], &c, 1, MSG_DONTWAIT));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, join_waits);
	ATF_TP_ADD_TC(tp, locks);
	ATF_TP_ADD_TC(tp, files);
	ATF_TP_ADD_TC(tp, closed);
	return atf_no_error();
}
