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
}

static void
put_headers(FILE *out, const struct alert_envelope *e, const struct table *t)
{
	struct row r = { .n = 0 };

	for (unsigned i = 0; i < e->nto; i++)
		fprintf(out, "%s %s", i == 0 ? "To:" : ",\n", e->to[i]);
	fprintf(out, "\nSubject: [%s] %s: ", e->cluster, e->node);
	/* The first alert that is no end. */
	for (unsigned i = 0; i < table_rows(t); i++) {
		r.f = table_get(t, i, &r.n);
		if (!is(&r, "event", "ended"))
			break;
	}
	put_title(out, &r);
	if (table_rows(t) > 1)
		fprintf(out, ", and %u more", table_rows(t) - 1);
	fputs("\nAuto-Submitted: auto-generated\n"
	      "MIME-Version: 1.0\n"
	      "Content-Type: text/plain; charset=UTF-8\n"
	      "Content-Transfer-Encoding: 8bit\n\n",
	    out);
}

static void
put_mail(FILE *out, const struct alert_envelope *e, const struct table *t)
{
	char when[64];
	struct row r;

	put_headers(out, e, t);
	for (unsigned i = 0; i < table_rows(t); i++) {
		r.f = table_get(t, i, &r.n);
		text_time(when, sizeof(when), num(&r, "time_us"));
		fprintf(out, "%s  ", when);
		if (is(&r, "event", "appeared"))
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
