/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves the rules for local clients: nothing before a greeting, rights by
 * socket for every type, unknown and malformed requests answered without a
 * change of state, a disappearance told exactly once, and each view once.
 */

#include <atf-c.h>
#include <errno.h>

#include "core/client/client.h"
#include "core/common/rng.h"
#include "ipc/hello.h"
#include "ipc/proto.h"

static struct conf *conf;
static struct client_layer *cl;
static struct actions out;
static struct bus bus;

static void
setup(void)
{
	conf = conf_new();
	ATF_REQUIRE(conf != NULL);
	strlcpy(conf->cluster, "demo", sizeof(conf->cluster));
	conf->nnodes = 1;
	conf->nodes[0].id = 1;
	strlcpy(conf->nodes[0].name, "alpha", sizeof(conf->nodes[0].name));
	cl = client_new(conf, 1);
	ATF_REQUIRE(cl != NULL);
	actions_init(&out);
	bus_init(&bus);
	bus.out = &out;
	bus.now = 1000000;
}

static void
teardown(void)
{
	client_check(cl);
	client_free(cl);
	conf_free(conf);
	actions_clear(&out);
	bus_clear(&bus);
}

static void
give(enum event_type type, uint64_t client, unsigned rights, uint32_t msgtype,
    const struct wbuf *w)
{
	struct event ev = { .type = type,
		.now = 1000000,
		.client = client,
		.rights = rights,
		.uid = 1000,
		.pid = 42,
		.msgtype = msgtype,
		.msgid = 7 };

	if (w != NULL) {
		ev.data = w->data;
		ev.len = w->len;
	}
	client_event(cl, &ev, &bus);
}

static void
hello(uint64_t client, unsigned rights)
{
	struct wbuf w;

	hello_put(&w, "test", 42);
	give(EV_CLIENT_OPEN, client, rights, 0, NULL);
	give(EV_CLIENT_DATA, client, 0, M_HELLO, &w);
	wbuf_free(&w);
}

/* Takes the next action, which must be of this type and for this client. */
static struct action *
expect(enum action_type type, uint64_t client, uint32_t msgtype)
{
	struct action *act = actions_take(&out);

	ATF_REQUIRE(act != NULL);
	ATF_REQUIRE_EQ(type, act->type);
	ATF_REQUIRE_EQ(client, act->client);
	ATF_REQUIRE_EQ(msgtype, act->msgtype);
	return act;
}

static uint32_t
expect_result(uint64_t client)
{
	struct action *act = expect(ACT_CLIENT_SEND, client, M_RESULT);
	struct rbuf r;
	uint32_t error;

	ATF_REQUIRE_EQ(7, act->msgid);
	rbuf_init(&r, act->data, act->len);
	error = rbuf_u32(&r);
	free(act);
	return error;
}

ATF_TC_WITHOUT_HEAD(greeting);
ATF_TC_BODY(greeting, tc)
{
	struct action *act;
	char cluster[64];
	struct rbuf r;

	setup();
	hello(5, RIGHT_OBSERVE);
	act = expect(ACT_CLIENT_SEND, 5, M_WELCOME);
	rbuf_init(&r, act->data, act->len);
	ATF_CHECK_EQ(PROTO_VERSION, rbuf_u32(&r));
	ATF_CHECK_EQ(1, rbuf_u16(&r));
	rbuf_str(&r, cluster, sizeof(cluster));
	ATF_CHECK_STREQ("demo", cluster);
	ATF_CHECK_EQ(RIGHT_OBSERVE, rbuf_u8(&r));
	ATF_CHECK_EQ(5, rbuf_u64(&r));
	ATF_CHECK(rbuf_done(&r));
	free(act);
	teardown();
}

ATF_TC_WITHOUT_HEAD(nothing_before_greeting);
ATF_TC_BODY(nothing_before_greeting, tc)
{
	struct note *n;

	setup();
	give(EV_CLIENT_OPEN, 5, ~0u, 0, NULL);
	give(EV_CLIENT_DATA, 5, 0, M_SHOW, NULL);
	free(expect(ACT_CLIENT_CLOSE, 5, 0));
	/* The one note is its disappearance, not its request. */
	n = bus_take(&bus);
	ATF_REQUIRE(n != NULL);
	ATF_CHECK_EQ(NOTE_CLIENT_GONE, n->type);
	free(n);
	ATF_CHECK(bus_take(&bus) == NULL);
	ATF_CHECK_EQ(0, client_count(cl));
	teardown();
}

/* Every type with every right: forwarded if and only if the table says so. */
ATF_TC_WITHOUT_HEAD(rights);
ATF_TC_BODY(rights, tc)
{
	static const struct {
		uint32_t type;
		unsigned right;
	} table[] = {
		{ M_SHOW, RIGHT_OBSERVE },
		{ M_WATCH_VIEWS, RIGHT_OBSERVE },
		{ M_COMMAND, RIGHT_ADMIN },
		{ M_GROUP_JOIN, RIGHT_USE },
		{ M_GROUP_SEND, RIGHT_USE },
		{ M_GROUP_LEAVE, RIGHT_USE },
		{ M_LS_JOIN, RIGHT_USE },
		{ M_LS_LEAVE, RIGHT_USE },
		{ M_LS_OPTIONS, RIGHT_USE },
		{ M_LOCK, RIGHT_USE },
		{ M_CONVERT, RIGHT_USE },
		{ M_UNLOCK, RIGHT_USE },
		{ M_CANCEL, RIGHT_USE },
		{ M_MOUNT, RIGHT_ROOT },
		{ M_MOUNT_SAYS, RIGHT_ROOT },
		{ M_MOUNT_STATE, RIGHT_ROOT },
		{ M_MOUNT_STUCK, RIGHT_ROOT },
		{ M_MOUNT_TROUBLES, RIGHT_ROOT },
		{ M_MOUNT_LOAD, RIGHT_ROOT },
	};
	struct note *n;
	unsigned i, r;
	uint64_t id = 1;

	setup();
	for (i = 0; i < NITEMS(table); i++) {
		for (r = RIGHT_OBSERVE; r <= RIGHT_ROOT; r <<= 1) {
			hello(++id, r);
			free(expect(ACT_CLIENT_SEND, id, M_WELCOME));
			give(EV_CLIENT_DATA, id, 0, table[i].type, NULL);
			n = bus_take(&bus);
			if (r == table[i].right) {
				ATF_REQUIRE(n != NULL);
				ATF_CHECK_EQ(NOTE_REQUEST, n->type);
				ATF_CHECK_EQ(table[i].type, n->msgtype);
				ATF_CHECK_EQ(id, n->client);
				free(n);
			} else {
				ATF_REQUIRE(n == NULL);
				ATF_CHECK_EQ(1, expect_result(id));
			}
			give(EV_CLIENT_CLOSE, id, 0, 0, NULL);
			free(bus_take(&bus));
		}
	}
	ATF_CHECK_EQ(0, client_count(cl));
	teardown();
}

/* What a refused request began, or was to end, is over: the library frees it then. */
ATF_TC_WITHOUT_HEAD(refused_is_over);
ATF_TC_BODY(refused_is_over, tc)
{
	static const struct {
		uint32_t type, answer[3];
	} table[] = {
		{ M_GROUP_JOIN, { M_RESULT, M_GROUP_LEFT } },
		{ M_GROUP_LEAVE, { M_GROUP_LEFT } },
		{ M_LS_JOIN, { M_LS_FAILED } },
		{ M_LS_LEAVE, { M_LS_LEFT } },
		{ M_LOCK, { M_AST } },
		{ M_KV_PUT, { M_RESULT } },
	};
	struct action *act;
	struct rbuf r;
	struct wbuf w;
	unsigned i, k;

	setup();
	hello(5, RIGHT_OBSERVE);
	free(expect(ACT_CLIENT_SEND, 5, M_WELCOME));
	wbuf_init(&w, 16);
	wbuf_u32(&w, 11);
	wbuf_u32(&w, 12);
	for (i = 0; i < NITEMS(table); i++) {
		give(EV_CLIENT_DATA, 5, 0, table[i].type, &w);
		for (k = 0; table[i].answer[k] != 0; k++) {
			act = expect(ACT_CLIENT_SEND, 5, table[i].answer[k]);
			rbuf_init(&r, act->data, act->len);
			ATF_CHECK_EQ(table[i].answer[k] == M_RESULT ? EPERM :
								      11,
			    rbuf_u32(&r));
			free(act);
		}
		ATF_CHECK(actions_take(&out) == NULL);
	}
	wbuf_free(&w);
	teardown();
}

ATF_TC_WITHOUT_HEAD(gateways_group);
ATF_TC_BODY(gateways_group, tc)
{
	static const struct {
		const char *name;
		unsigned rights;
		bool state, admitted;
	} table[] = {
		{ GATEWAY_GROUP, RIGHT_USE, false, false },
		{ GATEWAY_GROUP, RIGHT_USE | RIGHT_ADMIN, true, false },
		{ GATEWAY_GROUP, RIGHT_USE | RIGHT_ROOT, false, true },
		{ GATEWAY_GROUP "2", RIGHT_USE, false, true },
		{ "corosync", RIGHT_USE, false, true },
	};
	struct note *n;
	struct wbuf w;
	unsigned i;

	setup();
	for (i = 0; i < NITEMS(table); i++) {
		hello(i + 1, table[i].rights);
		free(expect(ACT_CLIENT_SEND, i + 1, M_WELCOME));
		wbuf_init(&w, 128);
		wbuf_u32(&w, 1);
		wbuf_str(&w, table[i].name);
		if (table[i].state)
			wbuf_u8(&w, GROUP_STATE);
		give(EV_CLIENT_DATA, i + 1, 0, M_GROUP_JOIN, &w);
		wbuf_free(&w);
		n = bus_take(&bus);
		ATF_REQUIRE_EQ(table[i].admitted, n != NULL);
		free(n);
		if (table[i].admitted)
			continue;
		ATF_CHECK_EQ(EPERM, expect_result(i + 1));
		free(expect(ACT_CLIENT_SEND, i + 1, M_GROUP_LEFT));
	}
	teardown();
}

/* Is the request about the lockspace of services passed on? */
static bool
ask_for_services(uint64_t client, uint32_t type)
{
	struct note *n;
	struct wbuf w;
	bool passed;

	wbuf_init(&w, 128);
	wbuf_u32(&w, 1);
	if (type == M_LS_JOIN)
		wbuf_u8(&w, 0);
	wbuf_str(&w, "clusterd:services");
	give(EV_CLIENT_DATA, client, 0, type, &w);
	wbuf_free(&w);
	n = bus_take(&bus);
	passed = n != NULL;
	free(n);
	return passed;
}

ATF_TC_WITHOUT_HEAD(lockspace_of_services);
ATF_TC_BODY(lockspace_of_services, tc)
{
	setup();
	hello(1, RIGHT_USE | RIGHT_ADMIN);
	hello(2, RIGHT_USE | RIGHT_ADMIN | RIGHT_ROOT);
	for (uint64_t client = 1; client <= 2; client++) {
		ATF_CHECK(!ask_for_services(client, M_LS_PURGE));
		ATF_CHECK(!ask_for_services(client, M_LS_RELEASE));
		ATF_CHECK_EQ(client == 2, ask_for_services(client, M_LS_JOIN));
		ATF_CHECK_EQ(client == 2, ask_for_services(client, M_LS_PURGE));
	}
	teardown();
}

ATF_TC_WITHOUT_HEAD(unknown_type);
ATF_TC_BODY(unknown_type, tc)
{
	setup();
	hello(5, ~0u);
	free(expect(ACT_CLIENT_SEND, 5, M_WELCOME));
	give(EV_CLIENT_DATA, 5, 0, 4711, NULL);
	ATF_CHECK_EQ(93, expect_result(5));
	ATF_CHECK(bus_take(&bus) == NULL);
	teardown();
}

ATF_TC_WITHOUT_HEAD(gone_once);
ATF_TC_BODY(gone_once, tc)
{
	unsigned gone = 0;
	struct note *n;

	setup();
	hello(5, ~0u);
	give(EV_CLIENT_CLOSE, 5, 0, 0, NULL);
	give(EV_CLIENT_CLOSE, 5, 0, 0, NULL);
	while ((n = bus_take(&bus)) != NULL) {
		gone += n->type == NOTE_CLIENT_GONE;
		free(n);
	}
	ATF_CHECK_EQ(1, gone);
	teardown();
}

/* Who has closed its connection owns nothing any more; who was closed may not know. */
ATF_TC_WITHOUT_HEAD(who_was_closed_is_unaware);
ATF_TC_BODY(who_was_closed_is_unaware, tc)
{
	struct event ev = { .type = EV_CLIENT_CLOSE, .client = 5 };
	struct note *n;
	int i;

	setup();
	for (i = 0; i < 2; i++) {
		hello(5, ~0u);
		ev.closed.unaware = i == 1;
		client_event(cl, &ev, &bus);
		n = bus_take(&bus);
		ATF_REQUIRE(n != NULL && n->type == NOTE_CLIENT_GONE);
		ATF_CHECK_EQ(i != 0, n->client_gone.unaware);
		/* It had no locks. */
		ATF_CHECK(!n->client_gone.may_use_locks);
		free(n);
	}
	teardown();
}

ATF_TC_WITHOUT_HEAD(mounts);
ATF_TC_BODY(mounts, tc)
{
	const struct client_mount *m;
	struct action *act;
	struct note *n;
	struct wbuf w;

	setup();
	hello(5, RIGHT_ROOT);
	free(expect(ACT_CLIENT_SEND, 5, M_WELCOME));
	wbuf_init(&w, 256);
	wbuf_u32(&w, 4242);
	wbuf_str(&w, "data");
	wbuf_str(&w, "/srv/data");
	give(EV_CLIENT_DATA, 5, 0, M_MOUNT, &w);
	n = bus_take(&bus);
	ATF_REQUIRE(n != NULL && n->type == NOTE_REQUEST);
	client_note(cl, n, &bus);
	free(n);
	act = expect(ACT_MOUNT_PID, 5, 0);
	ATF_CHECK_EQ(4242, act->pid);
	free(act);
	ATF_CHECK_EQ(0, expect_result(5));
	ATF_REQUIRE_EQ(1, client_mounts(cl, &m));
	ATF_CHECK_STREQ("data", m[0].fs);
	/* Cut short, the same request registers nothing. */
	w.len--;
	give(EV_CLIENT_DATA, 5, 0, M_MOUNT, &w);
	while ((n = bus_take(&bus)) != NULL) {
		if (n->type == NOTE_REQUEST)
			client_note(cl, n, &bus);
		free(n);
	}
	ATF_CHECK_EQ(22, expect_result(5));
	ATF_CHECK_EQ(1, client_mounts(cl, &m));
	/* The mount goes with its client. */
	give(EV_CLIENT_CLOSE, 5, 0, 0, NULL);
	ATF_CHECK_EQ(0, client_mounts(cl, &m));
	wbuf_free(&w);
	teardown();
}

/* The member layer's view, the only node's. */
static void
install(uint64_t epoch, bool primary)
{
	struct view v = { .epoch = epoch, .leader = 1, .primary = primary };
	struct note n = { .type = NOTE_VIEW, .view = &v };

	v.n = 1;
	v.members[0].node = 1;
	v.members[0].inc = 11;
	client_note(cl, &n, &bus);
}

/* What is known of its quorum a moment later. */
static void
decided(bool primary)
{
	struct note n = { .type = primary ? NOTE_LEASE : NOTE_QUORUM };

	if (primary)
		n.lease.held = true;
	client_note(cl, &n, &bus);
}

static void
new_view(uint64_t epoch, bool primary)
{
	install(epoch, primary);
	decided(primary);
}

static void
watch(uint64_t client)
{
	struct note *n;

	hello(client, RIGHT_OBSERVE);
	free(expect(ACT_CLIENT_SEND, client, M_WELCOME));
	give(EV_CLIENT_DATA, client, 0, M_WATCH_VIEWS, NULL);
	n = bus_take(&bus);
	ATF_REQUIRE(n != NULL && n->type == NOTE_REQUEST);
	client_note(cl, n, &bus);
	free(n);
}

static void
expect_view(uint64_t client, uint64_t epoch, bool quorate)
{
	struct action *act = expect(ACT_CLIENT_SEND, client, M_VIEW);
	struct rbuf r;

	rbuf_init(&r, act->data, act->len);
	ATF_CHECK_EQ(epoch, rbuf_u64(&r));
	ATF_CHECK_EQ(1, rbuf_u16(&r));
	ATF_CHECK_EQ(quorate, rbuf_u8(&r));
	free(act);
}

/* Each view is told once, and never with the quorum of the one before. */
ATF_TC_WITHOUT_HEAD(quorate);
ATF_TC_BODY(quorate, tc)
{
	setup();
	watch(5);
	new_view(1, true);
	expect_view(5, 1, true);
	new_view(2, false);
	free(expect(ACT_CLIENT_SEND, 5, M_VIEW_CHANGE));
	expect_view(5, 2, false);
	new_view(3, true);
	free(expect(ACT_CLIENT_SEND, 5, M_VIEW_CHANGE));
	expect_view(5, 3, true);
	ATF_CHECK(actions_take(&out) == NULL);
	teardown();
}

/* Who begins to watch before the quorum of a view is known waits for it, too. */
ATF_TC_WITHOUT_HEAD(watch_early);
ATF_TC_BODY(watch_early, tc)
{
	setup();
	install(1, true);
	watch(5);
	ATF_CHECK(actions_take(&out) == NULL);
	decided(true);
	expect_view(5, 1, true);
	watch(6);
	expect_view(6, 1, true);
	ATF_CHECK(actions_take(&out) == NULL);
	teardown();
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, greeting);
	ATF_TP_ADD_TC(tp, nothing_before_greeting);
	ATF_TP_ADD_TC(tp, rights);
	ATF_TP_ADD_TC(tp, refused_is_over);
	ATF_TP_ADD_TC(tp, gateways_group);
	ATF_TP_ADD_TC(tp, lockspace_of_services);
	ATF_TP_ADD_TC(tp, unknown_type);
	ATF_TP_ADD_TC(tp, gone_once);
	ATF_TP_ADD_TC(tp, who_was_closed_is_unaware);
	ATF_TP_ADD_TC(tp, mounts);
	ATF_TP_ADD_TC(tp, quorate);
	ATF_TP_ADD_TC(tp, watch_early);
	return atf_no_error();
}
