/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Parses and encodes the reports of a membership provider. */

#include <stdio.h>

#include "provider_report.h"

struct token {
	char text[CONF_FULL_NAME_MAX + 2]; /* a longer one is truncated */
};

static bool
is_blank(char c)
{
	return c == ' ' || c == '\t' || c == '\r';
}

/*
 * Takes the next token from the line; false at its end.  A byte that is not
 * printable becomes "?", which no name contains.
 */
static bool
next_token(const char **line, const char *end, struct token *t)
{
	const char *p = *line;
	size_t n = 0;

	while (p < end && is_blank(*p))
		p++;
	for (; p < end && !is_blank(*p); p++)
		if (n < sizeof(t->text) - 1)
			t->text[n++] = (char)(*p > ' ' && *p <= '~' ? *p : '?');
	t->text[n] = '\0';
	*line = p;
	return n > 0;
}

static enum provider_verdict
verdict_of(const char *s)
{
	if (strcmp(s, "yes") == 0)
		return VERDICT_YES;
	if (strcmp(s, "no") == 0)
		return VERDICT_NO;
	return strcmp(s, "-") == 0 ? VERDICT_UNDECIDED : VERDICT_NONE;
}

/* No name of a node contains "=". */
static bool
take_timeout(const char *word, struct provider_report *r)
{
	size_t n = strlen(PROVIDER_TIMEOUT_WORD);
	uint64_t ms = 0;

	if (strncmp(word, PROVIDER_TIMEOUT_WORD, n) != 0)
		return false;
	for (word += n; *word >= '0' && *word <= '9' && ms <= INT32_MAX; word++)
		ms = 10 * ms + (uint64_t)(*word - '0');
	if (*word != '\0' || ms == 0 || ms > INT32_MAX)
		return false;
	r->timeout_ms = (uint32_t)ms;
	return true;
}

void
provider_report_parse(const struct conf *c, const char *line, size_t len,
    struct provider_report *r)
{
	bool listed[CONF_NODES_MAX] = { false };
	const char *end = line + len;
	const struct conf_node *node;
	struct token t = { .text = "" };

	memset(r, 0, sizeof(*r));
	(void)next_token(&line, end, &t);
	r->verdict = verdict_of(t.text);
	if (r->verdict == VERDICT_NONE) {
		(void)snprintf(r->fault, sizeof(r->fault),
		    "its line begins with \"%.40s\", not with yes, no or -",
		    t.text);
		return;
	}
	while (next_token(&line, end, &t)) {
		if (take_timeout(t.text, r))
			continue;
		node = conf_provider_node(c, t.text);
		if (node != NULL) {
			listed[node - c->nodes] = true;
		} else if (r->fault[0] == '\0') {
			r->verdict = VERDICT_UNDECIDED; /* provider_report.2 */
			(void)snprintf(r->fault, sizeof(r->fault),
			    "it lists \"%.80s\", which is no node of "
			    "cluster.yaml",
			    t.text);
		}
	}
	for (unsigned i = 0; i < c->nnodes; i++)
		if (listed[i])
			r->members[r->n++] = c->nodes[i].id;
}

void
provider_report_put(struct wbuf *w, const struct provider_report *r)
{
	wbuf_u8(w, (uint8_t)r->verdict);
	wbuf_u32(w, r->timeout_ms);
	wbuf_u32(w, r->n);
	for (unsigned i = 0; i < r->n; i++)
		wbuf_u16(w, r->members[i]);
	wbuf_str(w, r->fault);
}

bool
provider_report_get(struct rbuf *b, struct provider_report *r)
{
	uint8_t verdict = rbuf_u8(b);
	uint16_t last = 0;

	memset(r, 0, sizeof(*r));
	if (verdict > VERDICT_YES)
		return false;
	r->verdict = (enum provider_verdict)verdict;
	r->timeout_ms = rbuf_u32(b);
	r->n = rbuf_count(b, CONF_NODES_MAX);
	for (unsigned i = 0; i < r->n; i++) {
		r->members[i] = rbuf_u16(b);
		if (r->members[i] <= last)
			return false;
		last = r->members[i];
	}
	rbuf_str(b, r->fault, sizeof(r->fault));
	return rbuf_done(b);
}
