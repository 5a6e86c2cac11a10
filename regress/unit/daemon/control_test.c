/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that clients get the rights of their socket and credentials, that
 * each is opened and closed once under a number of its own, and that one
 * that sends garbage, floods, or does not read harms nobody but itself.
 */

#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>

#include <atf-c.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "engine/control.h"
#include "ipc/hello.h"
#include "base/log.h"
#include "ipc/msg.h"
#include "ipc/proto.h"

#define SECOND UINT64_C(1000000)
#define SEEN   2048

struct seen {
	enum event_type type;
	uint64_t client;
	unsigned rights;
	uint32_t uid, pid, msgtype;
	bool unaware;
};

static struct loop *loop;
static struct control *control;
static struct seen seen[SEEN];
static unsigned nseen, ndata, nopen, nclose;
/* What the "core" does with a request. */
static void (*react)(const struct event *);

static void
input(void *arg, struct event *ev)
{
	if (nseen < SEEN) {
		seen[nseen].type = ev->type;
		seen[nseen].client = ev->client;
		seen[nseen].rights = ev->rights;
		seen[nseen].uid = ev->uid;
		seen[nseen].pid = ev->pid;
		seen[nseen].msgtype = ev->msgtype;
		seen[nseen].unaware = ev->closed.unaware;
		nseen++;
	}
	nopen += ev->type == EV_CLIENT_OPEN;
	ndata += ev->type == EV_CLIENT_DATA;
	nclose += ev->type == EV_CLIENT_CLOSE;
	if (react != NULL)
		react(ev);
}

/* As the core does it. */
static void
tell(uint64_t client, uint32_t type, const void *data, size_t len)
{
	struct actions acts;
	struct action *act;

	actions_init(&acts);
	act = actions_add(&acts, ACT_CLIENT_SEND, data, len);
	act->client = client;
	act->msgtype = type;
	control_send(control, act);
	actions_clear(&acts);
}

static int
listener(const char *path)
{
	struct sockaddr_un sun = { .sun_family = AF_UNIX };
	int fd;

	strlcpy(sun.sun_path, path, sizeof(sun.sun_path));
	fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	ATF_REQUIRE(fd != -1);
	ATF_REQUIRE_EQ(0, bind(fd, (struct sockaddr *)&sun, sizeof(sun)));
	ATF_REQUIRE_EQ(0, chmod(path, 0666));
	ATF_REQUIRE_EQ(0, listen(fd, 128));
	return fd;
}

static void
setup(void)
{
	log_init("test", true, false);
	signal(SIGPIPE, SIG_IGN);
	loop = loop_new();
	ATF_REQUIRE(loop != NULL);
	control = control_new(loop, input, NULL);
	ATF_REQUIRE(control != NULL);
	control_listen(control, listener("control"), SOCKET_CONTROL);
	control_listen(control, listener("observe"), SOCKET_OBSERVE);
}

static int
dial(const char *path)
{
	struct sockaddr_un sun = { .sun_family = AF_UNIX };
	int fd;

	strlcpy(sun.sun_path, path, sizeof(sun.sun_path));
	fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	ATF_REQUIRE(fd != -1);
	ATF_REQUIRE_EQ(0, connect(fd, (struct sockaddr *)&sun, sizeof(sun)));
	return fd;
}

static void
tick(void *arg)
{
}

/* Turns the loop until *n reaches want; fails after a long time. */
static void
until(const unsigned *n, unsigned want)
{
	uint64_t end = clock_boot_us() + 30 * SECOND;
	struct loop_timer *t = loop_timer_new(loop, tick, NULL);

	while (*n < want) {
		ATF_REQUIRE_MSG(clock_boot_us() < end, "%u of %u", *n, want);
		loop_timer_set(t, 10000);
		loop_once(loop);
		control_turn(control);
	}
	loop_timer_free(t);
}

/* A few turns in which nothing is expected to happen. */
static void
turns(unsigned n)
{
	struct loop_timer *t = loop_timer_new(loop, tick, NULL);

	while (n-- > 0) {
		loop_timer_set(t, 1000);
		loop_once(loop);
	}
	loop_timer_free(t);
}

static void
packet(int fd, uint32_t type, const void *data, size_t len)
{
	struct wbuf w;

	wbuf_init(&w, MSG_MAX);
	wbuf_u32(&w, type);
	wbuf_u32(&w, 1);
	wbuf_u64(&w, 0);
	wbuf_bytes(&w, data, len);
	ATF_REQUIRE_EQ((ssize_t)w.len, send(fd, w.data, w.len, MSG_NOSIGNAL));
	wbuf_free(&w);
}

static void
hello(int fd)
{
	struct wbuf w;

	hello_put(&w, "test", (uint32_t)getpid());
	packet(fd, M_HELLO, w.data, w.len);
	wbuf_free(&w);
}

/* Whatever it was told before. */
static bool
is_closed(int fd)
{
	ssize_t n;
	char c;

	while ((n = recv(fd, &c, 1, MSG_DONTWAIT)) > 0)
		;
	return n == 0 || errno == ECONNRESET;
}

ATF_TC(rights_of_root);
ATF_TC_HEAD(rights_of_root, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(rights_of_root, tc)
{
	int a, b;

	setup();
	a = dial("control");
	until(&nopen, 1);
	b = dial("observe");
	until(&nopen, 2);
	ATF_CHECK_EQ(RIGHT_OBSERVE | RIGHT_USE | RIGHT_ADMIN | RIGHT_ROOT,
	    seen[0].rights);
	ATF_CHECK_EQ(getpid(), (pid_t)seen[0].pid);
	ATF_CHECK_EQ(0, seen[0].uid);
	/* Root, too, may only look through the observe socket. */
	ATF_CHECK_EQ(RIGHT_OBSERVE, seen[1].rights);
	ATF_CHECK(seen[0].client != seen[1].client);
	close(a);
	close(b);
	until(&nclose, 2);
	ATF_CHECK_EQ(0, control_stats(control)->clients);
}

/* Rights of a child with these ids that connects to path. */
static unsigned
rights_as(const char *path, uid_t uid, gid_t gid, gid_t extra)
{
	unsigned before = nopen, rights;
	int hold[2], status;
	pid_t pid;
	char c;

	ATF_REQUIRE_EQ(0, pipe(hold));
	pid = fork();
	ATF_REQUIRE(pid != -1);
	if (pid == 0) {
		close(hold[1]);
		if (setgroups(extra != 0, &extra) == -1 ||
		    setresgid(gid, gid, gid) == -1 ||
		    setresuid(uid, uid, uid) == -1)
			_exit(1);
		dial(path);
		(void)!read(hold[0], &c, 1);
		_exit(0);
	}
	close(hold[0]);
	until(&nopen, before + 1);
	rights = seen[nseen - 1].rights;
	ATF_CHECK_EQ(uid, seen[nseen - 1].uid);
	ATF_CHECK_EQ(pid, (pid_t)seen[nseen - 1].pid);
	close(hold[1]);
	ATF_REQUIRE_EQ(pid, waitpid(pid, &status, 0));
	ATF_CHECK_EQ(0, status);
	until(&nclose, before + 1);
	return rights;
}

ATF_TC(rights_of_groups);
ATF_TC_HEAD(rights_of_groups, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(rights_of_groups, tc)
{
	const unsigned use = RIGHT_OBSERVE | RIGHT_USE;

	ATF_REQUIRE_EQ(0, chmod(".", 0777));
	setup();
	/* No group administers until one is named. */
	ATF_CHECK_EQ(use, rights_as("control", 4242, 777, 0));
	control_groups(control, 777, UINT32_MAX);
	ATF_CHECK_EQ(use | RIGHT_ADMIN, rights_as("control", 4242, 777, 0));
	ATF_CHECK_EQ(use | RIGHT_ADMIN, rights_as("control", 4242, 5, 777));
	ATF_CHECK_EQ(use, rights_as("control", 4242, 5, 778));
	ATF_CHECK_EQ(RIGHT_OBSERVE, rights_as("observe", 4242, 777, 0));
}

/* The kernel notes the effective ids at connect(2). */
static int
dial_as(const char *path, gid_t gid)
{
	int fd;

	ATF_REQUIRE(setegid(gid) == 0 && seteuid(4242) == 0);
	fd = dial(path);
	ATF_REQUIRE(seteuid(0) == 0 && setegid(0) == 0);
	return fd;
}

ATF_TC(rights_end);
ATF_TC_HEAD(rights_end, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(rights_end, tc)
{
	int root, admin, waiting, observer, other;

	ATF_REQUIRE_EQ(0, chmod(".", 0777));
	setup();
	control_groups(control, 777, UINT32_MAX);
	root = dial("control");
	admin = dial_as("control", 777);
	observer = dial_as("observe", 778);
	other = dial_as("observe", 5);
	until(&nopen, 4);
	control_groups(control, 777, 778);
	ATF_CHECK(
	    is_closed(other) && !is_closed(observer) && !is_closed(admin));
	waiting = dial_as("control", 777);
	control_groups(control, UINT32_MAX, 778);
	ATF_CHECK(
	    is_closed(admin) && is_closed(waiting) && !is_closed(observer));
	control_groups(control, UINT32_MAX, UINT32_MAX);
	ATF_CHECK(!is_closed(observer) && !is_closed(root));
	ATF_CHECK_EQ(3, nclose);
}

ATF_TC_WITHOUT_HEAD(numbers_are_not_reused);
ATF_TC_BODY(numbers_are_not_reused, tc)
{
	const uint64_t life = UINT64_C(1790000000000) << 16;
	uint64_t last;
	unsigned i;
	int fd;

	setup();
	/* Nor by another life, which began a millisecond before. */
	control_number(control, life - (1 << 16));
	last = 1000 + ((life - (1 << 16)) >> 5);
	control_number(control, life);
	for (i = 1; i <= 50; i++) {
		fd = dial("control");
		until(&nopen, i);
		close(fd);
		until(&nclose, i);
		ATF_REQUIRE_EQ(EV_CLIENT_OPEN, seen[nseen - 2].type);
		ATF_REQUIRE_EQ(EV_CLIENT_CLOSE, seen[nseen - 1].type);
		ATF_REQUIRE(!seen[nseen - 1].unaware);
		ATF_REQUIRE_EQ(seen[nseen - 2].client, seen[nseen - 1].client);
		ATF_REQUIRE(seen[nseen - 1].client > last);
		last = seen[nseen - 1].client;
	}
	ATF_CHECK_MSG(last < UINT64_C(1) << 53, "JSON has no room for it");
}

static void
garbage_short(int fd)
{
	ATF_REQUIRE_EQ(3, send(fd, "abc", 3, MSG_NOSIGNAL));
}

static void
garbage_no_hello(int fd)
{
	packet(fd, M_SHOW, "x", 1);
}

static void
garbage_bad_hello(int fd)
{
	packet(fd, M_HELLO, "\0\0\0\1\xff\xff", 6);
}

static void
garbage_large(int fd)
{
	static char big[MSG_MAX + 1];

	ATF_REQUIRE_EQ(sizeof(big), send(fd, big, sizeof(big), MSG_NOSIGNAL));
}

static void
garbage_late(int fd)
{
	hello(fd);
	ATF_REQUIRE_EQ(1, send(fd, "x", 1, MSG_NOSIGNAL));
}

static void
garbage_descriptor(int fd)
{
	struct msgchan c;

	hello(fd);
	msgchan_init(&c, dup(fd), 1000);
	ATF_REQUIRE_EQ(0, msg_send(&c, M_SHOW, 1, "", 0, dup(fd)));
	msgchan_close(&c);
}

ATF_TC_WITHOUT_HEAD(garbage);
ATF_TC_BODY(garbage, tc)
{
	static void (*const kinds[])(int) = { garbage_short, garbage_no_hello,
		garbage_bad_hello, garbage_large, garbage_late,
		garbage_descriptor };
	unsigned i, data;
	int good, bad;

	setup();
	good = dial("control");
	hello(good);
	until(&ndata, 1);
	for (i = 0; i < NITEMS(kinds); i++) {
		data = ndata;
		bad = dial("control");
		kinds[i](bad);
		until(&nclose, i + 1);
		ATF_CHECK_MSG(is_closed(bad), "kind %u", i);
		ATF_CHECK_EQ(i + 1, control_stats(control)->malformed);
		/* At most its greeting was heard. */
		ATF_CHECK(ndata - data <= 1);
		close(bad);
		/* The others notice nothing. */
		data = ndata;
		packet(good, M_SHOW, "x", 1);
		until(&ndata, data + 1);
		ATF_CHECK_EQ(M_SHOW, seen[nseen - 1].msgtype);
	}
	ATF_CHECK(!is_closed(good));
	ATF_CHECK_EQ(1, control_stats(control)->clients);
}

static uint64_t flooder;

ATF_TC_WITHOUT_HEAD(flood_is_fair);
ATF_TC_BODY(flood_is_fair, tc)
{
	char bytes[100] = { 0 };
	unsigned i, quiet_seen = 0;
	int loud, quiet;

	setup();
	loud = dial("control");
	hello(loud);
	until(&ndata, 1);
	flooder = seen[nseen - 1].client;
	quiet = dial("control");
	hello(quiet);
	until(&ndata, 2);
	for (i = 0; i < 500; i++) {
		if (send(loud, bytes, sizeof(bytes),
			MSG_DONTWAIT | MSG_NOSIGNAL) == -1)
			break;
	}
	ATF_REQUIRE(i > 100);
	packet(quiet, M_SHOW, "x", 1);
	nseen = 0;
	until(&ndata, 2 + i + 1);
	for (i = 0; i < nseen; i++)
		if (seen[i].client != flooder)
			break;
	quiet_seen = i;
	/* The quiet one was served in the flooder's first pauses. */
	ATF_CHECK_MSG(quiet_seen <= 64, "after %u", quiet_seen);
	close(loud);
	close(quiet);
}

static void
answer_much(const struct event *ev)
{
	static uint8_t much[60000];

	if (ev->type == EV_CLIENT_DATA && ev->msgtype == M_SHOW)
		tell(ev->client, M_ROW, much, sizeof(much));
}

/* Who asks and does not read is not asked on, and not closed for it. */
ATF_TC_WITHOUT_HEAD(not_reading_is_throttled);
ATF_TC_BODY(not_reading_is_throttled, tc)
{
	static char big[MSG_MAX];
	unsigned asked = 0, got = 0;
	ssize_t n;
	int fd;

	setup();
	react = answer_much;
	fd = dial("control");
	hello(fd);
	until(&ndata, 1);
	for (asked = 0; asked < 100; asked++)
		packet(fd, M_SHOW, "x", 1);
	turns(200);
	ATF_CHECK(ndata - 1 < asked);
	ATF_CHECK_EQ(0, nclose);
	ATF_CHECK_EQ(0, control_stats(control)->overflow);
	/* It reads at last, and gets every answer. */
	while (got < asked) {
		n = recv(fd, big, sizeof(big), MSG_DONTWAIT);
		if (n == -1) {
			ATF_REQUIRE_EQ(EAGAIN, errno);
			turns(1);
			continue;
		}
		ATF_REQUIRE_EQ(60000 + MSG_HDR_LEN, n);
		got++;
	}
	ATF_CHECK_EQ(asked, ndata - 1);
	close(fd);
	until(&nclose, 1);
}

ATF_TC_WITHOUT_HEAD(overflow_is_closed);
ATF_TC_BODY(overflow_is_closed, tc)
{
	static uint8_t much[60000];
	uint64_t id;
	unsigned i;
	int fd;

	setup();
	fd = dial("control");
	hello(fd);
	until(&ndata, 1);
	id = seen[nseen - 1].client;
	for (i = 0; i < CONTROL_QUEUE_MAX / sizeof(much) + 10; i++)
		tell(id, M_VIEW, much, sizeof(much));
	ATF_CHECK_EQ(1, control_stats(control)->overflow);
	ATF_CHECK_EQ(0, nclose);
	control_reap(control);
	ATF_CHECK_EQ(1, nclose);
	ATF_CHECK_EQ(id, seen[nseen - 1].client);
	/* It may act as the owner of a key until it looks. */
	ATF_CHECK(seen[nseen - 1].unaware);
	ATF_CHECK_EQ(0, control_stats(control)->clients);
	/* Nothing is left of it. */
	tell(id, M_VIEW, much, 10);
	control_close(control, id, "again");
	control_reap(control);
	ATF_CHECK_EQ(1, nclose);
	close(fd);
}

static unsigned rooms, full;

static void
count_rooms(const struct event *ev)
{
	if (ev->type == EV_CLIENT_ROOM && ev->writable)
		rooms++;
	else if (ev->type == EV_CLIENT_ROOM)
		full++;
}

/*
 * Who does not read is told to the core, so that it is given no more of what can
 * wait; and stays, for as long as it likes.
 */
ATF_TC_WITHOUT_HEAD(room_is_told);
ATF_TC_BODY(room_is_told, tc)
{
	static uint8_t much[60000];
	static char big[MSG_MAX];
	unsigned got = 0, i;
	uint64_t id;
	int fd;

	setup();
	react = count_rooms;
	fd = dial("control");
	hello(fd);
	until(&ndata, 1);
	id = seen[nseen - 1].client;
	for (i = 0; i < 20; i++)
		tell(id, M_VIEW, much, sizeof(much));
	ATF_CHECK_EQ(0, full);
	control_reap(control);
	ATF_CHECK_EQ(1, full);
	turns(20);
	ATF_CHECK_EQ(0, rooms);
	while (got < 20) {
		if (recv(fd, big, sizeof(big), MSG_DONTWAIT) > 0)
			got++;
		else
			turns(1);
	}
	until(&rooms, 1);
	ATF_CHECK_EQ(0, nclose);
	close(fd);
	until(&nclose, 1);
}

/*
 * Who writes more to many than they read waits behind each such message, with all
 * that it says, for as long as its bytes take; and not for other messages.
 */
ATF_TC_WITHOUT_HEAD(slowed_down);
ATF_TC_BODY(slowed_down, tc)
{
	static const uint8_t bytes[60000];
	uint64_t id, now;
	int fd, i;

	setup();
	fd = dial("control");
	hello(fd);
	until(&ndata, 1);
	id = seen[nseen - 1].client;
	control_wait(control, id, 30 * SECOND);
	for (i = 0; i < 3; i++)
		packet(fd, M_UNLOCK, bytes, 10);
	until(&ndata, 4);
	for (i = 0; i < 4; i++) {
		packet(fd, i % 2 == 0 ? M_GROUP_SEND : M_EVENT_PUBLISH, bytes,
		    5000);
		packet(fd, M_UNLOCK, bytes, 10);
	}
	now = clock_boot_us();
	until(&ndata, 12);
	now = clock_boot_us() - now;
	ATF_CHECK_MSG(now >= 4 * 5000 * SECOND / CONTROL_PACE,
	    "it took %llu us", (unsigned long long)now);
	/* It ends by itself, also in the middle of a long message's time. */
	control_wait(control, id, SECOND / 10);
	now = clock_boot_us();
	for (i = 0; i < 3; i++)
		packet(fd, M_KV_PUT, bytes, sizeof(bytes));
	until(&ndata, 15);
	ATF_CHECK(
	    clock_boot_us() - now < 2 * sizeof(bytes) * SECOND / CONTROL_PACE);
	/* One that goes meanwhile is gone. */
	control_wait(control, id, 30 * SECOND);
	packet(fd, M_GROUP_SEND, bytes, sizeof(bytes));
	until(&ndata, 16);
	close(fd);
	until(&nclose, 1);
}

/* The type of the next message that has come. */
static uint32_t
next_type(int fd, char *text, size_t size)
{
	uint8_t in[1024];
	struct rbuf r;
	uint32_t type;
	ssize_t n;

	n = recv(fd, in, sizeof(in), MSG_DONTWAIT);
	if (n < MSG_HDR_LEN)
		return 0;
	rbuf_init(&r, in, (size_t)n);
	type = rbuf_u32(&r);
	(void)rbuf_take(&r, MSG_HDR_LEN - 4);
	if (type == M_RESULT)
		ATF_CHECK_EQ(EUSERS, rbuf_u32(&r));
	rbuf_str(&r, text, size);
	return type;
}

/*
 * With all places taken by idle clients an administrator still gets his answer,
 * and a mount its locks; a program is told why it gets nothing.
 */
ATF_TC(places_are_kept);
ATF_TC_HEAD(places_are_kept, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(places_are_kept, tc)
{
	struct rlimit rl = { .rlim_cur = 4096, .rlim_max = 4096 };
	unsigned i, was;
	char text[256];
	int fd, mount, old;

	ATF_REQUIRE_EQ(0, setrlimit(RLIMIT_NOFILE, &rl));
	setup();
	for (i = 0; i < CONTROL_CLIENTS_MAX; i++) {
		dial("control");
		until(&nopen, i + 1);
	}
	mount = dial("control");
	hello(mount);
	until(&ndata, 1);
	packet(mount, M_MOUNT, "x", 1);
	packet(mount, M_LOCK, "x", 1);
	until(&ndata, 3);
	fd = dial("control");
	hello(fd);
	packet(fd, M_SHOW, "x", 1);
	until(&ndata, 5);
	packet(fd, M_LOCK, "x", 1);
	until(&nclose, 1);
	ATF_CHECK_EQ(5, ndata);
	ATF_CHECK_EQ(M_RESULT, next_type(fd, text, sizeof(text)));
	ATF_CHECK_EQ(M_CLOSED, next_type(fd, text, sizeof(text)));
	ATF_CHECK_MATCH("reserved for administrators", text);
	/* They make room for each other, and mounts stay. */
	old = dial("control");
	was = nopen;
	until(&nopen, was + 1);
	for (i = 0; i < CONTROL_KEPT; i++) {
		fd = dial("control");
		hello(fd);
		until(&ndata, 6 + i);
	}
	ATF_CHECK_EQ(2, nclose);
	ATF_CHECK_EQ(M_CLOSED, next_type(old, text, sizeof(text)));
	packet(mount, M_LOCK, "x", 1);
	until(&ndata, 6 + CONTROL_KEPT);
}

/* However many look, a turn of the loop is for others. */
ATF_TC_WITHOUT_HEAD(who_looks_waits);
ATF_TC_BODY(who_looks_waits, tc)
{
	unsigned i, k, was;
	int fd;

	setup();
	for (i = 0; i < 40; i++) {
		fd = dial("observe");
		hello(fd);
		for (k = 0; k < 5; k++)
			packet(fd, M_SHOW, "x", 1);
	}
	until(&nopen, 40);
	for (i = 0; i < 20; i++) {
		was = ndata;
		turns(1);
		ATF_CHECK_EQ(was, ndata);
		control_turn(control);
		ATF_CHECK(ndata - was <= CONTROL_LOOKS);
	}
	ATF_CHECK(ndata > 10 * CONTROL_LOOKS);
}

static void
close_asker(const struct event *ev)
{
	if (ev->type == EV_CLIENT_DATA) {
		tell(ev->client, M_RESULT, "bye", 3);
		control_close(control, ev->client, "as the core wants it");
	}
}

ATF_TC_WITHOUT_HEAD(closed_by_core);
ATF_TC_BODY(closed_by_core, tc)
{
	char in[64];
	int fd;

	setup();
	react = close_asker;
	fd = dial("control");
	hello(fd);
	until(&ndata, 1);
	turns(5);
	ATF_CHECK_EQ(0, nclose);
	ATF_CHECK_EQ(0, control_stats(control)->clients);
	/* The last answer still arrives. */
	ATF_CHECK_EQ(MSG_HDR_LEN + 3, recv(fd, in, sizeof(in), MSG_DONTWAIT));
	ATF_CHECK(is_closed(fd));
	close(fd);
}

ATF_TC(limits);
ATF_TC_HEAD(limits, tc)
{
	atf_tc_set_md_var(tc, "require.user", "root");
}
ATF_TC_BODY(limits, tc)
{
	unsigned i, want = CONTROL_PER_USER_MAX;
	int hold[2], status;
	pid_t pid;
	char c;

	ATF_REQUIRE_EQ(0, chmod(".", 0777));
	setup();
	ATF_REQUIRE_EQ(0, pipe(hold));
	pid = fork();
	ATF_REQUIRE(pid != -1);
	if (pid == 0) {
		close(hold[1]);
		if (setresuid(4242, 4242, 4242) == -1)
			_exit(1);
		for (i = 0; i < want + 10; i++)
			dial("observe");
		(void)!read(hold[0], &c, 1);
		_exit(0);
	}
	until(&nopen, want);
	while (control_stats(control)->refused < 10)
		turns(1);
	ATF_CHECK_EQ(want, nopen);
	ATF_CHECK_EQ(want, control_stats(control)->clients);
	/* Others still come in. */
	dial("observe");
	until(&nopen, want + 1);
	ATF_CHECK_EQ(0, seen[nseen - 1].uid);
	close(hold[1]);
	ATF_REQUIRE_EQ(pid, waitpid(pid, &status, 0));
	ATF_CHECK_EQ(0, status);
	until(&nclose, want);
	ATF_CHECK_EQ(1, control_stats(control)->clients);
}

ATF_TC_WITHOUT_HEAD(no_descriptors_left);
ATF_TC_BODY(no_descriptors_left, tc)
{
	struct rlimit rl = { .rlim_cur = 200, .rlim_max = 200 };
	int fds[1024], n = 0, client;

	ATF_REQUIRE_EQ(0, setrlimit(RLIMIT_NOFILE, &rl));
	setup();
	client = dial("control");
	while (n < 1024 && (fds[n] = dup(0)) != -1)
		n++;
	ATF_REQUIRE(n < 1024);
	/* Accepting pauses: the loop does not spin on the backlog. */
	turns(3);
	ATF_CHECK_EQ(0, nopen);
	while (n > 0)
		close(fds[--n]);
	until(&nopen, 1);
	close(client);
	until(&nclose, 1);
}

static void
batch(int fd, unsigned n, uint32_t last_type, size_t cut)
{
	struct wbuf w;

	wbuf_init(&w, MSG_MAX);
	while (n-- > 0) {
		wbuf_u32(&w, n == 0 ? last_type : M_LOCK);
		wbuf_blob(&w, "lock", 4);
	}
	packet(fd, M_LOCK_BATCH, w.data, w.len - cut);
	wbuf_free(&w);
}

static int
new_mount(void)
{
	int fd = dial("control");

	hello(fd);
	until(&ndata, ndata + 1);
	control_mount(control, seen[nseen - 1].client);
	return fd;
}

static void
close_at_request(const struct event *ev)
{
	if (ev->type == EV_CLIENT_DATA)
		control_close(control, ev->client, "by the test");
}

ATF_TC_WITHOUT_HEAD(batches);
ATF_TC_BODY(batches, tc)
{
	unsigned before;
	int fd;

	setup();
	fd = new_mount();
	batch(fd, LOCK_BATCH_MAX, M_UNLOCK, 0);
	until(&ndata, 1 + LOCK_BATCH_MAX);
	ATF_REQUIRE_EQ(M_LOCK, seen[nseen - 2].msgtype);
	ATF_REQUIRE_EQ(M_UNLOCK, seen[nseen - 1].msgtype);
	/* Too many requests, a wrong type, and a truncated request. */
	for (unsigned i = 0; i < 3; i++) {
		fd = new_mount();
		before = ndata;
		batch(fd, i == 0 ? LOCK_BATCH_MAX + 1 : 2,
		    i == 1 ? M_COMMAND : M_LOCK, i == 2);
		until(&nclose, i + 1);
		ATF_REQUIRE_EQ(before, ndata);
	}
	fd = new_mount();
	before = ndata;
	react = close_at_request;
	batch(fd, 3, M_LOCK, 0);
	until(&ndata, before + 1);
	ATF_REQUIRE(ndata == before + 1 && is_closed(fd));
	react = NULL;
	/* This program has not offered batches; the core refuses the type. */
	fd = dial("control");
	hello(fd);
	batch(fd, 3, M_LOCK, 0);
	until(&ndata, ndata + 2);
	ATF_REQUIRE_EQ(M_LOCK_BATCH, seen[nseen - 1].msgtype);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, batches);
	ATF_TP_ADD_TC(tp, rights_of_root);
	ATF_TP_ADD_TC(tp, rights_of_groups);
	ATF_TP_ADD_TC(tp, rights_end);
	ATF_TP_ADD_TC(tp, numbers_are_not_reused);
	ATF_TP_ADD_TC(tp, garbage);
	ATF_TP_ADD_TC(tp, flood_is_fair);
	ATF_TP_ADD_TC(tp, not_reading_is_throttled);
	ATF_TP_ADD_TC(tp, overflow_is_closed);
	ATF_TP_ADD_TC(tp, room_is_told);
	ATF_TP_ADD_TC(tp, slowed_down);
	ATF_TP_ADD_TC(tp, places_are_kept);
	ATF_TP_ADD_TC(tp, who_looks_waits);
	ATF_TP_ADD_TC(tp, closed_by_core);
	ATF_TP_ADD_TC(tp, limits);
	ATF_TP_ADD_TC(tp, no_descriptors_left);
	return atf_no_error();
}
