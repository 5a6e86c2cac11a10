/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that this version reads each field of the wishes and reports of 0.4.0,
 * and writes the same bytes.  Never change those bytes.
 * net/compat/services_test has the release's real daemon.
 */

#include <atf-c.h>

#include "config/service_keys.h"
#include "services/service_files.h"

static void
check_wish(const struct service_wish *wish, enum wish_pause pause)
{
	ATF_CHECK(wish->serial == 9 && wish->verb == WISH_STOP);
	ATF_CHECK(wish->node == 3 && wish->pause == pause);
	ATF_CHECK(wish->keeper == 4 && wish->command == 7);
	ATF_CHECK(wish->fenced == 5 && wish->fenced_inc == 6);
}

/* A later version may append fields. */
static void
check_bytes(struct wbuf *w, const void *bytes, size_t len)
{
	ATF_CHECK(w->len >= len && memcmp(w->data, bytes, len) == 0);
	wbuf_free(w);
}

ATF_TC_WITHOUT_HEAD(wish_file);
ATF_TC_BODY(wish_file, tc)
{
	static const char text[] = "1 9 1 3\n2 4 7 5 6\n";
	struct service_wish wish;

	atf_utils_create_file("service.db", "%s", text);
	ATF_REQUIRE(service_read_wish(".", "db", &wish));
	check_wish(&wish, PAUSE_HOLD);
	ATF_REQUIRE(service_write_wish(".", "copy", &wish));
	ATF_CHECK(atf_utils_compare_file("service.copy", text));
}

ATF_TC_WITHOUT_HEAD(wish_key);
ATF_TC_BODY(wish_key, tc)
{
	static const char bytes[] =
	    "\0\0\0\0\0\0\0\11\1\0\3" /* the part that 0.3.0 has */
	    "\1\0\4\0\0\0\0\0\0\0\7\0\5\0\0\0\0\0\0\0\6";
	struct service_wish wish;
	struct wbuf w;

	service_decode_wish(bytes, sizeof(bytes) - 1, &wish);
	check_wish(&wish, PAUSE_HALT);
	service_encode_wish(&w, &wish);
	check_bytes(&w, bytes, sizeof(bytes) - 1);
}

#define BEFORE_FLAGS                                                           \
	"\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0\2\0\0\0\0\0\0\0\3"                     \
	"\0\0\0\4\0\0\0\5\3\0\0\0\0\1a\0\1b\7\2\6"

ATF_TC_WITHOUT_HEAD(report_key);
ATF_TC_BODY(report_key, tc)
{
	for (unsigned flag = 0; flag < 5; flag++) {
		char bytes[728] = BEFORE_FLAGS "\0\0\0\0\0\0\1c\0\1d";
		struct service_report r;
		struct wbuf w;

		bytes[sizeof(BEFORE_FLAGS) - 1 + flag] = 1;
		service_decode_report(bytes, sizeof(bytes), &r);
		ATF_CHECK(r.incarnation == 1 && r.revision == 2);
		ATF_CHECK(r.serial == 3 && r.round == 4 && r.starts == 5);
		ATF_CHECK(r.state == SERVICE_RUNNING && r.extended);
		ATF_CHECK(r.beat == 7 && r.outcome == STOP_FAILED);
		ATF_CHECK_EQ(6, r.crashes);
		ATF_CHECK_EQ(flag == 0, r.retries);
		ATF_CHECK_EQ(flag == 1, r.stale);
		ATF_CHECK_EQ(flag == 2, r.outside);
		ATF_CHECK_EQ(flag == 3, r.fenceable);
		ATF_CHECK_EQ(flag == 4, r.unguarded);
		ATF_CHECK_STREQ("a", r.obstacle);
		ATF_CHECK_STREQ("b", r.error);
		ATF_CHECK_STREQ("c", r.distrust);
		ATF_CHECK_STREQ("d", r.output);
		service_encode_report(&w, &r);
		check_bytes(&w, bytes, sizeof(bytes));
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, wish_file);
	ATF_TP_ADD_TC(tp, wish_key);
	ATF_TP_ADD_TC(tp, report_key);
	return atf_no_error();
}
