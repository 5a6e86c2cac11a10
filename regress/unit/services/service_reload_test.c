/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves in virtual time that a reload spends at most 8 seconds on the tests of
 * all new guests, and that a test without an answer refuses nothing.
 */

#include <atf-c.h>

#include "base/loop.h"
#include "process/proc.h"
#include "process/run_wait.h"
#include "services/service_guest.h"
#include "services/service_net.h"
#include "services/service_program.h"
#include "services/service_release.h"
#include "services/service_reload.h"
#include "services/service_unit.h"

#define SECOND UINT64_C(1000000)
#define CLUSTER                                                                \
	"cluster: demo\n"                                                      \
	"nodes: {alpha: {id: 1, links: [10.0.0.1]}}\n"                         \
	"fencing: manual\n"                                                    \
	"filesystems: {data: {device: /dev/sdb, mount: /srv, auto: true}}\n"
#define GUEST(name) "  " name ": {guest: /srv/" name ".xml, volumes: data}\n"

static uint64_t now, test_us;
static unsigned tests, flawed_test;

uint64_t
clock_boot_us(void)
{
	return now;
}

bool
proc_beside(const char *program, char path[PATH_MAX])
{
	(void)strlcpy(path, program, PATH_MAX);
	return true;
}

/* Stands in for clusterd-guest(8). */
bool
run_and_wait(const struct run_what *what, struct run_result *r, char *out)
{
	*r = (struct run_result){ .timeout = test_us > what->timeout_us,
		.code = ++tests == flawed_test ? GUEST_FLAWED : GUEST_OK };
	(void)strlcpy(r->last, r->code == GUEST_OK ? "1024" : "a flaw",
	    sizeof(r->last));
	now += MIN(test_us, what->timeout_us);
	return !r->timeout && r->code == GUEST_OK;
}

/* The machine has no other obstacle. */

const char *
service_check_machine(const char *rundir)
{
	return NULL;
}

void
units_probe(const struct conf_service *s, struct units_probe *p)
{
}

void
programs_examine(const struct conf_service *s, char obstacle[SERVICE_TEXT],
    char distrust[SERVICE_BRIEF])
{
}

void
net_survey(const struct conf *c, const struct conf_service *s,
    struct net_survey *net)
{
	*net = (struct net_survey){ .known = true };
}

static struct conf *
parse_text(const char *text)
{
	static struct conf_errors errors;
	struct conf *c = conf_parse(text, strlen(text), &errors);

	ATF_REQUIRE_MSG(c != NULL, "%s", errors.e[0].text);
	return c;
}

static void
add_guests(const char *refusal)
{
	struct conf *before = parse_text(CLUSTER);
	struct conf *after = parse_text(
	    CLUSTER "services:\n" GUEST("a") GUEST("b") GUEST("c") GUEST("d"));
	char why[SERVICE_TEXT];

	ATF_CHECK_EQ(refusal[0] == '\0',
	    services_may_change(before, after, 1, ".", ".", why, sizeof(why)));
	ATF_CHECK_STREQ(refusal, why);
	conf_free(before);
	conf_free(after);
}

ATF_TC_WITHOUT_HEAD(slow_guests);
ATF_TC_BODY(slow_guests, tc)
{
	test_us = 3 * SECOND;
	add_guests("");
	ATF_CHECK_EQ(8 * SECOND, now);
	ATF_CHECK_EQ(3, tests);
}

ATF_TC_WITHOUT_HEAD(hanging_guest);
ATF_TC_BODY(hanging_guest, tc)
{
	test_us = UINT64_MAX;
	add_guests("");
	ATF_CHECK_EQ(8 * SECOND, now);
}

ATF_TC_WITHOUT_HEAD(late_flaw);
ATF_TC_BODY(late_flaw, tc)
{
	test_us = 3 * SECOND;
	flawed_test = 2;
	add_guests("services.b: a flaw");
}

ATF_TC_WITHOUT_HEAD(failover_needs_stop);
ATF_TC_BODY(failover_needs_stop, tc)
{
	struct conf *c[2];
	char why[SERVICE_TEXT];

	for (int i = 0; i < 2; i++)
		c[i] = parse_text(CLUSTER "services:\n" GUEST("a"));
	c[1]->services[0].failover = FAILOVER_RESERVATION;
	for (int i = 0; i < 2; i++) {
		ATF_REQUIRE(!services_may_change(c[i], c[!i], 1, ".", ".", why,
		    sizeof(why)));
		ATF_CHECK_MATCH("service a stop", why);
	}
	conf_free(c[0]);
	conf_free(c[1]);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, failover_needs_stop);
	ATF_TP_ADD_TC(tp, slow_guests);
	ATF_TP_ADD_TC(tp, hanging_guest);
	ATF_TP_ADD_TC(tp, late_flaw);
	return atf_no_error();
}
