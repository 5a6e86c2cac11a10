/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Writes alerts as a mail or as JSON.  The headers have only ASCII that no mail
 * program interprets; sendmail adds the sender and the date.
 */

#include <ctype.h>

#include "shell/health/health_check.h"
#include "alerts.h"

/* "NODE_LOST gamma", "NODE_LOST gamma ended", "fence gamma" */
static void
put_title(FILE *out, const struct row *r)
{
	const char *s = str(r, "subject");

	fputs(str(r, is(r, "code", "") ? "event" : "code"), out);
	if (*s != '\0')
		fputc(' ', out);
	for (; *s != '\0'; s++)
		fputc(isalnum((uint8_t)*s) || strchr("./- ", *s) != NULL ? *s :
									   '_',
		    out);
	if (is(r, "event", "ended"))
		fputs(" ended", out);
	if (is(r, "event", "reminder"))
		fputs(" continues", out);
}

static const char *
name_severity(const struct row *r)
{
	if (is(r, "event", "ended"))
		return "ended";
	return is(r, "code", "") ? "warning" : str(r, "severity");
}

/*
 * The lowest rank gives the subject: errors, events, warnings, then ends.  A
 * fence that needs an operator says more than the loss of its node.
 */
static unsigned
rank_alert(const struct row *r)
{
	const bool lost = is(r, "code", "NODE_LOST");
	const struct condition *c;
	unsigned i = 0;

	while ((c = health_condition(i)) != NULL &&
	    strcmp(c->code, lost ? "FENCE_MANUAL" : str(r, "code")) != 0 &&
	    (c->severity != SEV_WARNING || !is(r, "code", "")))
		i++;
	return (is(r, "event", "ended") ? UINT16_MAX : 0) + 3 * i +
	    !is(r, "code", "") + lost;
}

static struct row
find_worst(const struct table *t)
{
	struct row r, worst = { .n = 0 };

	for (unsigned i = 0; i < table_rows(t); i++) {
		r.f = table_get(t, i, &r.n);
		if (i == 0 || rank_alert(&r) < rank_alert(&worst))
			worst = r;
	}
	return worst;
}

static void
put_headers(FILE *out, const struct alert_envelope *e, const struct table *t)
{
	const struct row r = find_worst(t);

	for (unsigned i = 0; i < e->nto; i++)
		fprintf(out, "%s %s", i == 0 ? "To:" : ",\n", e->to[i]);
	fputs("\nSubject: ", out);
	if (!is(&r, "event", "test"))
		fprintf(out, "%s: ", name_severity(&r));
	fprintf(out, "[%s] %s: ", e->cluster, e->node);
	put_title(out, &r);
	if (table_rows(t) > 1)
		fprintf(out, ", and %u more", table_rows(t) - 1);
	fputs("\nAuto-Submitted: auto-generated\n"
	      "MIME-Version: 1.0\n"
	      "Content-Type: text/plain; charset=UTF-8\n"
	      "Content-Transfer-Encoding: 8bit\n\n",
	    out);
}

static bool
is_present(const struct row *r)
{
	return is(r, "event", "appeared") || is(r, "event", "reminder");
}

static void
put_codes(FILE *out, const struct table *t)
{
	const char *heading = "For the causes and remedies, type:\n";
	const struct condition *c;
	struct row r;

	for (unsigned k = 0; (c = health_condition(k)) != NULL; k++)
		for (unsigned i = 0; i < table_rows(t); i++) {
			r.f = table_get(t, i, &r.n);
			if (is_present(&r) && is(&r, "code", c->code)) {
				fprintf(out, "%s  explain %s\n", heading,
				    c->code);
				heading = "";
				break;
			}
		}
}

static void
put_mail(FILE *out, const struct alert_envelope *e, const struct table *t)
{
	char when[64];
	struct row r = find_worst(t);

	put_headers(out, e, t);
	if (is_present(&r))
		fprintf(out,
		    "An operator %s.  This mail may be out of date: the commands\n"
		    "below show the present state, and the step to take now.\n\n",
		    is(&r, "severity", "warning") ? "should look" :
						    "is needed");
	for (unsigned i = 0; i < table_rows(t); i++) {
		r.f = table_get(t, i, &r.n);
		text_time(when, sizeof(when), num(&r, "time_us"));
		fprintf(out, "%s  ", when);
		if (is_present(&r))
			fprintf(out, "%s ", str(&r, "severity"));
		put_title(out, &r);
		fprintf(out, "\n  %s%s\n  next: %s\n\n",
		    is(&r, "event", "ended") ? "health no longer lists: " : "",
		    str(&r, "text"), str(&r, "next"));
	}
	fprintf(out,
	    "Node %s of cluster %s has sent this mail.  Commands without the\n"
	    "name of a program are those of clustershell(8) on that node.\n",
	    e->node, e->cluster);
	put_codes(out, t);
}

void
alerts_format(FILE *out, const struct alert_envelope *e, uint64_t wall,
    const struct table *t)
{
	char when[64];

	if (e->nto > 0) {
		put_mail(out, e, t);
		return;
	}
	text_time(when, sizeof(when), wall);
	fprintf(out,
	    "{\"api\":1,\"cluster\":\"%s\",\"node\":\"%s\",\"time\":\"%s\","
	    "\"command\":\"alerts\",\"data\":",
	    e->cluster, e->node, when);
	json_rows(out, t);
	fputs("}\n", out);
}
