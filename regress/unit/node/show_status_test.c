/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that `status` asks for two repairs that only an operator can do, and
 * only while they are needed.
 */

#include "core/common/version.h"
#include "core/node/node_internal.h"
#include "core/show/show_row.h"
#include "ipc/hello.h"
#include "ipc/proto.h"
#include "regress/rig/core/site.h"

#define CLIENT 1

static bool
shows_text(const struct site *s, unsigned machine, const char *text)
{
	struct bus bus = { .work = 0 };
	struct wbuf rows;
	struct show show = { .nd = s->m[machine].node,
		.bus = &bus,
		.sink = &rows };
	bool found;

	wbuf_init(&rows, SHOW_SINK_MAX);
	wbuf_init(&show.row, SHOW_SINK_MAX);
	show_status(&show);
	found = memmem(rows.data, rows.len, text, strlen(text)) != NULL;
	wbuf_free(&show.row);
	wbuf_free(&rows);
	return found;
}

static void
send_request(struct site *s, uint32_t type, struct wbuf *w)
{
	struct event ev = { .type = EV_CLIENT_DATA,
		.client = CLIENT,
		.msgtype = type,
		.msgid = 1,
		.data = w->data,
		.len = w->len };

	site_event(s, 0, &ev);
	wbuf_free(w);
}

static void
join_lockspace(struct site *s, uint32_t lsid, const char *name)
{
	struct wbuf w;

	wbuf_init(&w, 64);
	wbuf_u32(&w, lsid);
	wbuf_u8(&w, 0);
	wbuf_str(&w, name);
	send_request(s, M_LS_JOIN, &w);
}

static void
request_fence(struct site *s, const char *node)
{
	struct wbuf w;

	wbuf_init(&w, 64);
	wbuf_str(&w, "fence");
	wbuf_str(&w, node);
	send_request(s, M_COMMAND, &w);
}

ATF_TC_WITHOUT_HEAD(kernel_without_device);
ATF_TC_BODY(kernel_without_device, tc)
{
	struct site *s = site_new(1);
	struct event ev = { .type = EV_CLIENT_OPEN,
		.client = CLIENT,
		.pid = 1,
		.rights = RIGHT_OBSERVE | RIGHT_USE | RIGHT_ADMIN };
	struct wbuf w;

	site_conf(s, 07)->nodes[2].nlevels = 0;
	site_boot(s, 07);
	SITE_REQUIRE(s, site_settle(s, 07, 10 * SECOND));
	site_event(s, 0, &ev);
	hello_put(&w, "test", 1);
	send_request(s, M_HELLO, &w);

	/* Other programs get their refusal, and nothing waits. */
	join_lockspace(s, 1, "a");
	request_fence(s, "3");
	ATF_CHECK(!shows_text(s, 0, "by hand"));

	join_lockspace(s, 2, KERNEL_SPACE "a");
	request_fence(s, "3");
	site_run(s, SECOND);
	ATF_CHECK(shows_text(s, 0, "reboot m2 by hand"));

	/* clusterd-kdlm has stopped asking. */
	site_run(s, 5 * SECOND);
	ATF_CHECK(!shows_text(s, 0, "by hand"));

	request_fence(s, "3");
	site_off(s, BIT(2));
	site_boot(s, BIT(2));
	site_run(s, SECOND);
	SITE_REQUIRE(s, site_settle(s, 07, SECOND));
	ATF_CHECK(!shows_text(s, 0, "by hand"));

	request_fence(s, "2");
	ATF_CHECK(!shows_text(s, 0, "by hand"));
	site_free(s);
}

/* The first release can neither fetch nor supply a cluster.yaml. */
ATF_TC_WITHOUT_HEAD(other_file_of_first_release);
ATF_TC_BODY(other_file_of_first_release, tc)
{
	struct site *s = site_new(1);
	const struct conf *right = site_conf(s, 07);
	struct conf *other = site_conf(s, 07);

	conf_profile(other, DETECT_WAN);
	conf_hash(other);
	s->m[0].conf = s->m[1].conf = right;
	s->m[2].lacks = ~FEATURES_FIRST;
	site_boot(s, 07);
	SITE_REQUIRE(s, site_settle(s, 03, 30 * SECOND));
	site_run(s, 30 * SECOND);
	ATF_CHECK(shows_text(s, 0, "m2 has another cluster.yaml: copy"));
	ATF_CHECK(shows_text(s, 2, "m0 has another cluster.yaml: copy"));

	site_off(s, BIT(2));
	s->m[2].conf = right;
	site_boot(s, BIT(2));
	SITE_REQUIRE(s, site_settle(s, 07, 30 * SECOND));
	ATF_CHECK(!shows_text(s, 0, "cluster.yaml"));
	site_free(s);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, kernel_without_device);
	ATF_TP_ADD_TC(tp, other_file_of_first_release);
	return atf_no_error();
}
