/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The words of an alert; alerts.3.  A step of health is right only while its
 * state lasts.  So no alert has such a step: the code selects a command that
 * shows the present one.  Each alert passes alert_add_row().
 */

#include <fnmatch.h>

#include "alerts.h"

/* A remedy follows a semicolon.  These patterns find the few that do not. */
static bool
is_advice(const char *clause, size_t len)
{
	static const char *const steps[] = { "* switch* off *", "* confirm *",
		"* override *", "* unblock *", "* register *", "* restart *",
		"* reboot *", "* remove *", "* kill *", "* unmount *",
		"* umount *", "* fsck*", "* type *", "* clusterd-reserve *" };
	char words[300];

	(void)snprintf(words, sizeof(words), " %.*s ", (int)len, clause);
	for (char *p = words; (p = strpbrk(p, "\"'()")) != NULL;)
		*p = ' ';
	for (size_t i = 0; i < NITEMS(steps); i++)
		if (fnmatch(steps[i], words, FNM_CASEFOLD) == 0)
			return true;
	return false;
}

int
alert_measure_facts(const char *text)
{
	size_t kept = 0, len;

	for (size_t at = 0; text[kept] != '\0' && text[kept] != ';';
	     at = kept + 1) {
		len = strcspn(text + at, ",:;");
		if (is_advice(text + at, len))
			break;
		kept = at + len;
	}
	return (int)kept;
}

static bool
has_prefix(const char *s, const char *prefix)
{
	return strncmp(s, prefix, strlen(prefix)) == 0;
}

static void
choose_step(struct alert *a)
{
	const size_t size = sizeof(a->next);

	if (a->event == ALERT_ENDED)
		(void)strlcpy(a->next, "health, for the conditions that remain",
		    size);
	else if (has_prefix(a->code, "FENCE_") ||
	    has_prefix(a->code, "NODE_LOST"))
		(void)strlcpy(a->next, "why fence", size);
	else if (has_prefix(a->code, "QUORUM_"))
		(void)strlcpy(a->next, "why quorum", size);
	else if (has_prefix(a->code, "SERVICE_"))
		(void)snprintf(a->next, size, "why service %s", a->subject);
	else if (has_prefix(a->code, "ALERTS_FAILING"))
		(void)snprintf(a->next, size, "on %s: health", a->subject);
	else
		(void)strlcpy(a->next, "health", size);
}

/* If no fact remains, the first sentence of the code's meaning will do. */
static struct alert
reword_condition(struct alert a)
{
	const struct condition *c = health_find_code(a.code);
	const char *end;

	choose_step(&a);
	a.text[alert_measure_facts(a.text)] = '\0';
	if (a.text[0] == '\0' && c != NULL) {
		end = strstr(c->means, ". ");
		(void)snprintf(a.text, sizeof(a.text), "%.*s",
		    (int)(end != NULL ? end - c->means + 1 : 255), c->means);
	}
	return a;
}

/* Without control characters, the JSON of a batch fits into one message. */
static struct cl_field
clean_field(const char *name, const char *text)
{
	char clean[256];

	text_clean(clean, sizeof(clean), text);
	return text_field(name, clean);
}

void
alert_add_row(struct table *t, const struct alert *given)
{
	static const char *const events[] = { "appeared", "ended", "fence",
		"failover", "omitted", "test", "interruption", "reminder" };
	const struct alert a =
	    given->code[0] != '\0' ? reword_condition(*given) : *given;
	const struct cl_field f[] = { number_field("time_us", a.wall),
		text_field("event", events[a.event]),
		text_field("code", a.code), text_field("severity", a.severity),
		clean_field("subject", a.subject), clean_field("text", a.text),
		clean_field("next", a.next) };

	(void)table_row(t, f, NITEMS(f));
}
