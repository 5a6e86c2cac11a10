/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that this version reads each field of the wishes and reports of 0.4.0
 * to 0.6.0, and writes the same bytes.  Never change those bytes.  It also
 * reads the files that 0.5.0 and 0.6.0 leave in /run.
 * net/compat/services_test has the releases' real daemons.
 */

#include <sys/stat.h>

#include <atf-c.h>
#include <fcntl.h>
#include <sched.h>
#include <stdio.h>
#include <unistd.h>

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

/* The fields of a wish between its verb and the tail of 0.5.0. */
#define HOLD "\0\3\2\0\4\0\0\0\0\0\0\0\7\0\5\0\0\0\0\0\0\0\6"
#define RUN  "\0\3\0\0\0\0\0\0\0\0\0\0\7\0\0\0\0\0\0\0\0\0\0"

ATF_TC_WITHOUT_HEAD(wish_tail);
ATF_TC_BODY(wish_tail, tc)
{
	char held[] = "\0\0\0\0\0\0\0\11\1" HOLD "\1\0\0\0\0\0";
	const char moved[] = "\0\0\0\0\0\0\0\11\0" RUN "\0\0\2\1\0\10";
	struct service_wish wish;
	struct wbuf w;

	service_decode_wish(held, sizeof(held) - 1, &wish);
	check_wish(&wish, PAUSE_HOLD);
	ATF_CHECK_EQ(RESUME_ASKED, wish.resume);
	held[32] = 2;
	service_decode_wish(held, sizeof(held) - 1, &wish);
	ATF_CHECK_EQ(RESUME_FAILED, wish.resume);
	service_encode_wish(&w, &wish);
	check_bytes(&w, held, sizeof(held) - 1);

	service_decode_wish(moved, sizeof(moved) - 1, &wish);
	ATF_CHECK(wish.verb == WISH_START && wish.command == 7);
	ATF_CHECK(wish.target == 2 && wish.prefers && wish.origin == 8);
	service_encode_wish(&w, &wish);
	check_bytes(&w, moved, sizeof(moved) - 1);
}

/* In the order of their numbers, from 1 on. */
static const struct {
	enum move_phase phase;
	const char *word;
} phases[] = { { MOVE_QUEUED, "queued" }, { MOVE_OFFERED, "offered" },
	{ MOVE_SENDING, "sending" }, { MOVE_ABORTING, "aborting" },
	{ MOVE_COPIED, "copied" }, { MOVE_ASKING, "asking" },
	{ MOVE_RECEIVING, "receiving" }, { MOVE_ARRIVED, "arrived" },
	{ MOVE_SENT, "sent" }, { MOVE_FAILED, "failed" },
	{ MOVE_DONE, "done" } };

#define BEFORE_RESUMES BEFORE_FLAGS "\0\0\0\0\0\0\1c\0\1d\0\0\1\2"

ATF_TC_WITHOUT_HEAD(report_tail);
ATF_TC_BODY(report_tail, tc)
{
	for (unsigned i = 0; i < NITEMS(phases); i++) {
		char bytes[728] = BEFORE_RESUMES "\0\0\0\0\3\0\0\0\0\0\0\0\4\5";
		char *tail = bytes + sizeof(BEFORE_RESUMES) - 1;
		struct service_report r;
		struct wbuf w;

		tail[i % 2] = 1;
		tail[2] = (char)(i + 1);
		service_decode_report(bytes, sizeof(bytes), &r);
		ATF_CHECK_EQ(258, r.interruptions);
		ATF_CHECK_EQ(i % 2 == 0, r.resumes);
		ATF_CHECK_EQ(i % 2 == 1, r.unchecked);
		ATF_CHECK(r.move.phase == phases[i].phase && r.move.peer == 3);
		ATF_CHECK(r.move.serial == 4 && r.move.percent == 5);
		service_encode_report(&w, &r);
		check_bytes(&w, bytes, sizeof(bytes));
	}
}

/* In the order of their numbers, from 1 on, and of their bits. */
static const enum reason reasons[] = { REASON_CHECK_FAILED, REASON_READY_FAILED,
	REASON_VACATES, REASON_ABORT_HANGS, [13] = REASON_UNSETTLED };
static const enum guest_finding findings[] = { GUEST_KEEPS_RECORD,
	GUEST_IS_FLAWED, GUEST_IS_OUTDATED, GUEST_HAS_DOUBT, GUEST_LACKS_MEDIUM,
	GUEST_LACKS_MEMORY, GUEST_IS_UNRECORDED, GUEST_IS_DOWN };

/* The fields of a report before the tail of 0.6.0. */
#define BEFORE_REASON BEFORE_RESUMES "\0\0\0\0\3\0\0\0\0\0\0\0\4\5"

ATF_TC_WITHOUT_HEAD(report_findings);
ATF_TC_BODY(report_findings, tc)
{
	for (unsigned i = 0; i < NITEMS(reasons); i++) {
		char bytes[728] = BEFORE_REASON "\0\0\0\1e";
		char *tail = bytes + sizeof(BEFORE_REASON) - 1;
		struct service_report r;
		struct wbuf w;

		tail[0] = (char)(reasons[i] == REASON_OTHER ? 0 : i + 1);
		tail[1] = (char)(1 << i % 8);
		service_decode_report(bytes, sizeof(bytes), &r);
		ATF_CHECK_EQ(reasons[i], r.reason);
		ATF_CHECK_EQ(findings[i % 8], r.guest);
		ATF_CHECK_STREQ("e", r.detail);
		service_encode_report(&w, &r);
		check_bytes(&w, bytes, sizeof(bytes));
	}
}

ATF_TC_WITHOUT_HEAD(vacate_key);
ATF_TC_BODY(vacate_key, tc)
{
	char key[SERVICE_KEY_LEN], name[CONF_NAME_MAX + 1];
	uint16_t node;

	(void)snprintf(key, sizeof(key), SERVICE_VACATE_KEY, 12U);
	ATF_CHECK_STREQ("clusterd.service/.vacate/12", key);
	ATF_CHECK(!service_parse_key(key, name, &node));
	ATF_CHECK_STREQ("the node prepares for standby", SERVICE_VACATES);
}

static void
check_run_files(void)
{
	static struct service_list held;
	struct service_move m;

	for (unsigned i = 0; i < NITEMS(phases); i++) {
		atf_utils_create_file("run/clusterd/services/vm.held",
		    "1 vm 9 unit=clusterd-guest@vm.service volume=data "
		    "move=%s,2,3,5000000000\n",
		    phases[i].word);
		service_read_move("vm", &m);
		ATF_CHECK(m.phase == phases[i].phase && m.peer == 2);
		ATF_CHECK(m.serial == 3 && m.deadline == 5000000000);
	}
	ATF_CHECK(service_read_held(&held) && held.n == 1);
	ATF_CHECK_STREQ("clusterd-guest@vm.service", held.v[0].units[0]);
	ATF_CHECK_STREQ("data", held.v[0].volumes[0]);
	atf_utils_create_file("run/clusterd/services/vm.since", "6000000000\n");
	ATF_CHECK_EQ(6000000000, service_get_permit_time("vm"));
}

static void
check_failover_word(void)
{
	static const char line[] = "1 vm 9 unit=clusterd-guest@vm.service "
				   "volume=data failover=reservation\n";
	static struct service_list held;

	atf_utils_create_file("run/clusterd/services/vm.held", "%s", line);
	ATF_CHECK(service_read_held(&held) && held.n == 1);
	ATF_CHECK_EQ(FAILOVER_RESERVATION, held.v[0].failover);
	ATF_CHECK(service_remove_held("vm") && service_write_held(held.v));
	ATF_CHECK(
	    atf_utils_compare_file("run/clusterd/services/vm.held", line));
}

static void
check_started_file(void)
{
	atf_utils_create_file("run/clusterd/services/db.started", "13\n");
	ATF_CHECK_EQ(13, service_get_started("db"));
	ATF_CHECK(service_set_started("db", 26));
	ATF_CHECK(
	    atf_utils_compare_file("run/clusterd/services/db.started", "26\n"));
}

static void
run_in_chroot(void (*check)(void))
{
	const int root = open("/", O_RDONLY);

	ATF_REQUIRE(root != -1 && mkdir("run", 0700) == 0);
	ATF_REQUIRE_EQ(0, mkdir("run/clusterd", 0700));
	ATF_REQUIRE_EQ(0, mkdir("run/clusterd/services", 0700));
	if (geteuid() != 0)
		(void)unshare(CLONE_NEWUSER);
	if (chroot(".") == -1)
		atf_tc_skip("chroot(2) needs root or a user namespace");
	check();
	/* ATF writes the result outside the work directory. */
	ATF_REQUIRE(fchdir(root) == 0 && chroot(".") == 0);
}

ATF_TC_WITHOUT_HEAD(run_files);
ATF_TC_BODY(run_files, tc)
{
	run_in_chroot(check_run_files);
}

ATF_TC_WITHOUT_HEAD(failover_word);
ATF_TC_BODY(failover_word, tc)
{
	run_in_chroot(check_failover_word);
}

ATF_TC_WITHOUT_HEAD(started_file);
ATF_TC_BODY(started_file, tc)
{
	run_in_chroot(check_started_file);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, wish_file);
	ATF_TP_ADD_TC(tp, wish_key);
	ATF_TP_ADD_TC(tp, report_key);
	ATF_TP_ADD_TC(tp, wish_tail);
	ATF_TP_ADD_TC(tp, report_tail);
	ATF_TP_ADD_TC(tp, report_findings);
	ATF_TP_ADD_TC(tp, vacate_key);
	ATF_TP_ADD_TC(tp, run_files);
	ATF_TP_ADD_TC(tp, failover_word);
	ATF_TP_ADD_TC(tp, started_file);
	return atf_no_error();
}
