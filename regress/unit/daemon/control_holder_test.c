/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that a program's first join, and all later requests, wait until the
 * parent has a copy of its connection (holder.1), and that the core learns
 * whether a disconnected program may still rely on locks, also if its lock
 * messages travel in batches.
 */

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <atf-c.h>
#include <errno.h>
#include <unistd.h>

#include "engine/control.h"
#include "ipc/hello.h"
#include "ipc/lock_batch.h"
#include "base/log.h"
#include "ipc/proto.h"

static struct loop *loop;
static struct control *control;
static char seen[256]; /* by the core */
static uint64_t client;
static int copy = -1;
static uint32_t options; /* of the greeting */

static void
input(void *arg, struct event *ev)
{
	if (ev->type == EV_FLUSH) {
		strlcat(seen, "flush ", sizeof(seen));
		return;
	}
	client = ev->client;
	if (ev->type == EV_CLIENT_DATA)
		strlcat(seen,
		    ev->msgtype == M_LS_JOIN  ? "join " :
			ev->msgtype == M_LOCK ? "lock " :
						"hello ",
		    sizeof(seen));
	else if (ev->type == EV_CLIENT_CLOSE)
		strlcat(seen, ev->closed.held ? "held " : "gone ",
		    sizeof(seen));
	else if (ev->type == EV_LET_GO)
		strlcat(seen, "let-go ", sizeof(seen));
}

static void
keep(void *arg, uint64_t id, int fd)
{
	strlcat(seen, "keep ", sizeof(seen));
	copy = dup(fd);
}

static void
tick(void *arg)
{
}

static void
run_loop(void)
{
	struct loop_timer *t = loop_timer_new(loop, tick, NULL);
	unsigned i;

	for (i = 0; i < 10; i++) {
		loop_timer_set(t, 1000);
		loop_once(loop);
		control_turn(control);
	}
	loop_timer_free(t);
}

#define SEEN(what)                                                             \
	do {                                                                   \
		run_loop();                                                    \
		ATF_CHECK_STREQ(what, seen);                                   \
		seen[0] = '\0';                                                \
	} while (0)

static void
packet(int fd, uint32_t type, const struct wbuf *body)
{
	struct wbuf w;

	wbuf_init(&w, 1024);
	wbuf_u32(&w, type);
	wbuf_u32(&w, 1);
	wbuf_u64(&w, 0);
	wbuf_bytes(&w, body->data, body->len);
	ATF_REQUIRE_EQ((ssize_t)w.len, send(fd, w.data, w.len, MSG_NOSIGNAL));
	wbuf_free(&w);
}

/* Connects a program that sends a join and a lock request back to back. */
static int
program(void)
{
	struct sockaddr_un sun = { .sun_family = AF_UNIX };
	int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	struct wbuf w;

	strlcpy(sun.sun_path, "control", sizeof(sun.sun_path));
	ATF_REQUIRE_EQ(0, connect(fd, (struct sockaddr *)&sun, sizeof(sun)));
	hello_put(&w, "test", 1);
	if (options != 0)
		wbuf_u32(&w, options);
	packet(fd, M_HELLO, &w);
	wbuf_free(&w);
	wbuf_init(&w, 256);
	wbuf_u32(&w, 1);
	packet(fd, M_LS_JOIN, &w);
	packet(fd, M_LOCK, &w);
	wbuf_free(&w);
	return fd;
}

static void
setup(void)
{
	struct sockaddr_un sun = { .sun_family = AF_UNIX };
	int fd;

	log_init("test", true, false);
	loop = loop_new();
	control = control_new(loop, input, NULL);
	ATF_REQUIRE(loop != NULL && control != NULL);
	control_keeper(control, keep);
	strlcpy(sun.sun_path, "control", sizeof(sun.sun_path));
	fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	ATF_REQUIRE_EQ(0, bind(fd, (struct sockaddr *)&sun, sizeof(sun)));
	ATF_REQUIRE_EQ(0, listen(fd, 8));
	control_listen(control, fd, SOCKET_CONTROL);
}

ATF_TC_WITHOUT_HEAD(holder);
ATF_TC_BODY(holder, tc)
{
	struct holder_slot slot = { .used = 1 };
	char buf[1024];
	int fd;

	setup();
	fd = program();
	SEEN("hello keep ");
	control_hold(control, true);
	control_hold(control, false);
	SEEN("");
	control_kept(control, client, &slot, "");
	SEEN("join lock ");
	ATF_CHECK_EQ(1, slot.locks);
	/*
	 * We disconnect it: it sees EOF despite the copy, but may keep running.
	 */
	control_drop(control, client, "the test wants it");
	control_reap(control);
	SEEN("held ");
	while (recv(fd, buf, sizeof(buf), 0) > 0)
		continue;
	ATF_CHECK_EQ(0, slot.used);
	close(fd);
	close(copy);

	/* The core disconnects a program that has no locks left. */
	fd = program();
	run_loop();
	control_kept(control, client, &slot, "");
	run_loop();
	slot.locks = 0;
	seen[0] = '\0';
	control_close(control, client, "the core wants it");
	control_reap(control);
	SEEN("let-go ");
	close(fd);
	close(copy);

	/* The program exits while it holds locks. */
	slot.used = 1;
	fd = program();
	run_loop();
	control_kept(control, client, &slot, "");
	run_loop();
	seen[0] = '\0';
	close(fd);
	SEEN("gone ");
	close(copy);
}

/* The parent refuses to keep a copy of the connection. */
ATF_TC_WITHOUT_HEAD(refused);
ATF_TC_BODY(refused, tc)
{
	uint8_t buf[1024];
	struct rbuf r;
	ssize_t n;
	int fd;

	setup();
	fd = program();
	SEEN("hello keep ");
	control_kept(control, client, NULL, "too many");
	n = recv(fd, buf, sizeof(buf), 0);
	ATF_REQUIRE(n > 16);
	rbuf_init(&r, buf, (size_t)n);
	ATF_CHECK_EQ(M_LS_FAILED, rbuf_u32(&r));
	/* The program stays connected; its lock request reaches the core. */
	SEEN("lock ");
	close(fd);
	SEEN("gone ");
}

/* The core sends a message; as an M_AST it ends a lock of lockspace 1. */
static void
tell(uint32_t type)
{
	static const uint8_t over[16] = { [3] = 1, [14] = AST_OVER };
	struct actions acts;
	struct action *act;

	actions_init(&acts);
	act = actions_add(&acts, ACT_CLIENT_SEND, over, sizeof(over));
	act->client = client;
	act->msgtype = type;
	control_send(control, act);
	actions_clear(&acts);
}

/* The next packet has this type and, if it is a batch, n messages. */
static void
expect(struct msgchan *chan, uint32_t type, unsigned n)
{
	struct rbuf r;
	struct msg m;

	ATF_REQUIRE_EQ(1, msg_recv(chan, &m));
	ATF_REQUIRE_EQ(type, m.type);
	if (type != M_AST_BATCH)
		return;
	ATF_REQUIRE(lock_batch_open(&r, &m));
	for (; n > 0; n--)
		ATF_REQUIRE(lock_batch_next(&r, &m));
	ATF_REQUIRE(rbuf_done(&r));
}

/* Returns a program that has requested one lock. */
static struct msgchan *
tracked(uint32_t offer, struct holder_slot *slot)
{
	static struct msgchan chan;

	setup();
	options = offer;
	msgchan_init(&chan, program(), 0);
	SEEN("hello keep ");
	control_kept(control, client, slot, "");
	SEEN("join lock ");
	return &chan;
}

ATF_TC_WITHOUT_HEAD(batches);
ATF_TC_BODY(batches, tc)
{
	struct holder_slot slot = { .used = 1 };
	struct msgchan *chan = tracked(HELLO_BATCHES, &slot);
	struct wbuf w;

	expect(chan, M_AST_BATCH, 0);
	wbuf_init(&w, 256);
	for (unsigned i = 0; i < 9; i++)
		lock_batch_put(&w, M_LOCK, "\0\0\0\1", 4);
	packet(chan->fd, M_LOCK_BATCH, &w);
	wbuf_free(&w);
	SEEN("lock lock lock lock lock lock lock lock flush lock ");
	ATF_REQUIRE_EQ(10, slot.locks);
	/* holder.2: a lock counts until the client was told of its end. */
	tell(M_AST);
	tell(M_AST);
	ATF_REQUIRE_EQ(10, slot.locks);
	control_flush(control);
	ATF_REQUIRE_EQ(8, slot.locks);
	expect(chan, M_AST_BATCH, 2);
	/* K9 */
	for (unsigned i = 0; i < LOCK_BATCH_MAX + 1; i++)
		tell(M_BAST);
	tell(M_LS_PREP);
	tell(M_AST);
	control_drop(control, client, "the test wants it");
	control_reap(control);
	SEEN("held ");
	expect(chan, M_AST_BATCH, LOCK_BATCH_MAX);
	expect(chan, M_AST_BATCH, 1);
	expect(chan, M_LS_PREP, 0);
	expect(chan, M_AST_BATCH, 1);
	expect(chan, M_CLOSED, 0);
}

ATF_TC_WITHOUT_HEAD(earlier_library);
ATF_TC_BODY(earlier_library, tc)
{
	struct holder_slot slot = { .used = 1 };
	struct msgchan *chan = tracked(0, &slot);

	tell(M_AST);
	expect(chan, M_AST, 0);
}

/* K4 holds for batches, and the loss is reported without a further event. */
ATF_TC_WITHOUT_HEAD(batches_unread);
ATF_TC_BODY(batches_unread, tc)
{
	struct holder_slot slot = { .used = 1 };

	(void)tracked(HELLO_BATCHES, &slot);
	for (unsigned n = 0; control_stats(control)->overflow == 0; n++) {
		ATF_REQUIRE(n < CONTROL_QUEUE_MAX / 16);
		tell(M_BAST);
		if (n % 10 == 0)
			control_flush(control);
	}
	SEEN("held ");
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, batches);
	ATF_TP_ADD_TC(tp, earlier_library);
	ATF_TP_ADD_TC(tp, batches_unread);
	ATF_TP_ADD_TC(tp, holder);
	ATF_TP_ADD_TC(tp, refused);
	return atf_no_error();
}
