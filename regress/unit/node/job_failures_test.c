/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Tests when a job counts as failing, and that bad reports change nothing. */

#include <atf-c.h>
#include <stdio.h>

#include "core/node/node_internal.h"
#include "core/show/show_row.h"

#define SECOND UINT64_C(1000000)

static struct conf conf;
static struct node nd;
static const struct job_failure *all;

static void
create_node(void)
{
	nd.client = client_new(&conf, 1);
	nd.dlm = dlm_new(1, 1);
	ATF_REQUIRE(nd.client != NULL && nd.dlm != NULL);
	all = client_get_job_failures(nd.client);
}

static unsigned
count_shown(uint64_t seconds)
{
	struct wbuf rows;
	struct show s = { .nd = &nd, .bus = &nd.bus, .sink = &rows };

	nd.now = seconds * SECOND;
	wbuf_init(&rows, 16384);
	wbuf_init(&s.row, 16384);
	show_job_failures(&s);
	wbuf_free(&s.row);
	wbuf_free(&rows);
	return s.nrows;
}

static void
report(const char *name, uint8_t status, uint64_t seconds, size_t cut)
{
	static struct bus bus;
	struct actions out;
	struct note *note;
	struct wbuf w;

	bus_init(&bus);
	actions_init(&out);
	bus.out = &out;
	bus.now = seconds * SECOND;
	wbuf_init(&w, 256);
	wbuf_str(&w, name);
	wbuf_u8(&w, status);
	note = bus_note(&bus, NOTE_REQUEST, w.data, w.len - cut);
	note->msgtype = M_JOB_FAILED;
	client_note(nd.client, note, &bus);
	wbuf_free(&w);
	actions_clear(&out);
	bus_clear(&bus);
}

ATF_TC_WITHOUT_HEAD(series);
ATF_TC_BODY(series, tc)
{
	create_node();
	report("web", 1, 100, 0);
	report("web", 1, 105, 0);
	report("db", 1, 106, 0);
	ATF_CHECK_EQ(0, count_shown(106));
	report("web", 139, 110, 0);
	ATF_CHECK_EQ(135 * SECOND, all[0].until);
	ATF_CHECK_EQ(139, all[0].status);
	report("web", 1, 410, 0);
	ATF_CHECK_EQ(1025 * SECOND, all[0].until);
	ATF_CHECK_EQ(4, all[0].count);
	/* The job does not ask for its lock again, so it was stopped. */
	ATF_CHECK_EQ(1, count_shown(424));
	ATF_CHECK_EQ(0, count_shown(425));
	report("web", 1, 1311, 0);
	ATF_CHECK_EQ(0, all[0].until);
	ATF_CHECK_EQ(1, all[0].count);
}

ATF_TC_WITHOUT_HEAD(limits);
ATF_TC_BODY(limits, tc)
{
	char name[JOB_NAME_MAX + 2];

	create_node();
	snprintf(name, sizeof(name), "%0*d", JOB_NAME_MAX + 1, 0);
	report(name, 1, 1, 0);
	report("", 1, 1, 0);
	report("web", 1, 1, 1);
	ATF_CHECK_EQ(0, all[0].count);
	for (int i = 0; i <= JOB_FAILURES_MAX; i++) {
		snprintf(name, sizeof(name), "%0*d", JOB_NAME_MAX, i);
		report(name, 1, 1 + (uint64_t)i, 0);
	}
	ATF_CHECK_STREQ(name, all[0].name);
	ATF_CHECK_EQ(1, all[0].count);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, series);
	ATF_TP_ADD_TC(tp, limits);
	return atf_no_error();
}
