/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves report.2 and report.3 for each list of the schema whose items are free
 * text: the archive has no argument of a program.
 */

#include <atf-c.h>
#include <fcntl.h>

#include "config/conf_field.h"
#include "shell/cmd/report.h"

/* Each such list has one secret. */
static const char yaml[] =
    "cluster: demo\n"
    "nodes: {a: {id: 1, links: [10.0.0.1]}, b: {id: 2, links: [10.0.0.2]}}\n"
    "fencing: manual\n"
    "membership: {provider: {run: [/bin/p, Geheim1]}}\n"
    "quorum: {device: {path: /dev/q, heuristics: [{run: [/bin/p, Geheim2]}]}}\n"
    "alerts: {run: [/bin/p, -d, 'https://chat.invalid/Geheim3']}\n"
    "services:\n"
    "  cache: {unit: redis, check: [/bin/p, -a, Geheim4, ping]}\n"
    "  db: {address: 10.0.0.50/24, ready: [/bin/p, -pGeheim5]}\n";

static unsigned
count_lists(const struct field *f)
{
	unsigned n = 0;

	for (; f != NULL && f->name != NULL; f++)
		n += count_lists(f->sub) +
		    (f->kind == F_LIST && f->sub->shape == &conf_line_shape);
	return n;
}

static unsigned
count_text(const struct wbuf *w, const char *text)
{
	unsigned n = 0;

	for (size_t i = 0; i + strlen(text) <= w->len; i++)
		n += memcmp(w->data + i, text, strlen(text)) == 0;
	return n;
}

ATF_TC_WITHOUT_HEAD(arguments);
ATF_TC_BODY(arguments, tc)
{
	struct archive_out a = { .fd = creat("tar", 0600),
		.missing = table_new() };
	struct wbuf w;

	atf_utils_create_file("yaml", "%s", yaml);
	wbuf_init(&a.secrets, REPORT_MEMBER_MAX);
	report_conf(&a, "cluster.yaml", "yaml");
	ATF_REQUIRE_EQ(0, table_rows(a.missing));
	ATF_CHECK_EQ(count_lists(conf_fields),
	    count_text(&a.secrets, "Geheim"));
	wbuf_init(&w, REPORT_MEMBER_MAX);
	report_printf(&w, "%s", yaml);
	report_put_scrubbed(&a, "log", &w);
	ATF_REQUIRE_EQ(0, report_close(&a));
	wbuf_init(&w, REPORT_MEMBER_MAX);
	ATF_REQUIRE_EQ(0, report_read("tar", REPORT_MEMBER_MAX, &w));
	ATF_CHECK_EQ(0, count_text(&w, "Geheim"));
	ATF_CHECK_EQ(2 * count_lists(conf_fields), count_text(&w, "/bin/p"));
	wbuf_free(&w);
	wbuf_free(&a.secrets);
	table_free(a.missing);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, arguments);
	return atf_no_error();
}
