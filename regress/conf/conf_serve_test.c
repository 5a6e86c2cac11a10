/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Proves the default positions of nodes, and which changes move a SCSI key. */

#include <atf-c.h>
#include <stdio.h>

#include "config/conf_serve.h"

#define SERVE	    "serve: corosync\n"
#define NODE(n, at) "n" #n ": {id: " #n ", links: [10.0.0." #n "]" at "}, "
#define N(n)	    NODE(n, "")
#define AT(n, p)    NODE(n, ", position: " #p)

static struct conf *
parse(const char *nodes, const char *rest)
{
	static struct conf_errors errors;
	struct conf *c;
	char text[1024];

	memset(&errors, 0, sizeof(errors));
	(void)snprintf(text, sizeof(text),
	    "cluster: demo\nfencing: manual\nnodes: {%s}\n%s", nodes, rest);
	c = conf_parse(text, strlen(text), &errors);
	ATF_REQUIRE_MSG(c != NULL, "%s", text);
	return c;
}

ATF_TC_WITHOUT_HEAD(defaults);
ATF_TC_BODY(defaults, tc)
{
	static const unsigned wanted[] = { 3, 2, 4, 1, 6, 5 };
	struct conf *c =
	    parse(N(9) AT(7, 1) N(1) AT(2, 2) N(5) AT(20, 5), SERVE);

	for (unsigned i = 0; i < NITEMS(wanted); i++)
		ATF_CHECK_EQ(wanted[i], conf_position(c, &c->nodes[i]));
	conf_free(c);
}

ATF_TC_WITHOUT_HEAD(changes);
ATF_TC_BODY(changes, tc)
{
	static const struct {
		const char *nodes, *rest, *remedy;
	} cases[] = {
		{ N(2) N(4) N(6) N(8), SERVE, NULL },
		{ N(2) N(4), SERVE, NULL },
		{ N(2) N(5) N(6), SERVE, NULL },
		{ N(2) AT(6, 3), SERVE, NULL },
		{ AT(1, 4) N(2) N(4) N(6), SERVE, NULL },
		{ N(4) N(6), "", NULL },
		{ N(2) N(4) N(6), SERVE "serve_name: demo\n", NULL },
		{ N(4) N(6), SERVE, "position: 2 for n4, 3 for n6" },
		{ N(2) N(4) N(5) N(6), SERVE, "position: 3 for n6" },
		{ N(2) N(4) AT(6, 9), SERVE, "position: 3 for n6" },
		{ N(2) N(4) N(6) AT(8, 3), SERVE, "position: 3 for n6" },
		{ N(2) N(4) N(6), SERVE "serve_name: X\n", "serve_name: demo" },
	};
	struct conf *old = parse(N(2) N(4) N(6), SERVE), *now;
	char why[256];

	for (size_t i = 0; i < NITEMS(cases); i++) {
		now = parse(cases[i].nodes, cases[i].rest);
		ATF_REQUIRE_EQ_MSG(cases[i].remedy != NULL,
		    conf_moves_keys(old, now, why, sizeof(why)), "case %zu", i);
		if (cases[i].remedy != NULL)
			ATF_CHECK_MSG(strstr(why, cases[i].remedy) != NULL,
			    "case %zu: %s", i, why);
		conf_free(now);
	}
	conf_free(old);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, defaults);
	ATF_TP_ADD_TC(tp, changes);
	return atf_no_error();
}
