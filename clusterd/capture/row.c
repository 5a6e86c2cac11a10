/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Formats without printf(3): there may be 100,000 rows a second. */

#include <time.h>

#include "base/sanitize.h"
#include "row.h"

#define LINE_MAX_BYTES (64 * 1024)

static const char *const kinds[] = { [ROW_HELLO] = "hello",
	[ROW_HEARTBEAT] = "heartbeat",
	[ROW_DATA] = "data",
	[ROW_ACK] = "ack",
	[ROW_GOODBYE] = "goodbye",
	[ROW_STALLED] = "stalled",
	[ROW_ENDED] = "ended",
	[ROW_RELAY] = "relay",
	[ROW_PROBE] = "probe",
	[ROW_VIEW] = "view",
	[ROW_ORDER] = "order",
	[ROW_LOCK] = "lock",
	[ROW_DATAGRAM] = "datagram",
	[ROW_PACE] = "pace",
	[ROW_CONFIG] = "config",
	[ROW_UNKNOWN] = "unknown",
	[ROW_UNREADABLE] = "unreadable" };

_Static_assert(NITEMS(kinds) == ROW_KINDS, "each has a name");

const char *
row_kind_name(enum row_kind kind)
{
	return kinds[kind];
}

enum row_kind
row_kind_named(const char *name)
{
	unsigned i;

	for (i = 0; i < ROW_KINDS && strcmp(kinds[i], name) != 0; i++)
		;
	return (enum row_kind)i;
}

void
rows_init(struct rows *r, FILE *out, bool json, enum row_kind want)
{
	memset(r, 0, sizeof(*r));
	r->out = out;
	r->json = json;
	r->want = want;
	wbuf_init(&r->line, LINE_MAX_BYTES);
}

void
rows_free(struct rows *r)
{
	wbuf_free(&r->line);
}

void
rows_packet(struct rows *r, uint64_t time)
{
	r->time = time;
	r->link = r->from = r->to = "?";
	r->n = 0;
}

static void
put_text(struct rows *r, const char *s)
{
	wbuf_bytes(&r->line, s, strlen(s));
}

/* Pads with zeros to at least `least` digits. */
static void
put_digits(struct rows *r, uint64_t v, unsigned least)
{
	char digits[20];
	size_t i = sizeof(digits);

	do {
		digits[--i] = (char)('0' + v % 10);
		v /= 10;
	} while (v > 0 || sizeof(digits) - i < least);
	wbuf_bytes(&r->line, digits + i, sizeof(digits) - i);
}

static void
put_time(struct rows *r)
{
	time_t t = (time_t)(r->time / 1000000);
	struct tm tm;

	if (r->second != r->time / 1000000 || r->date[0] == '\0') {
		r->second = r->time / 1000000;
		if (gmtime_r(&t, &tm) == NULL ||
		    strftime(r->date, sizeof(r->date), "%Y-%m-%dT%H:%M:%S",
			&tm) == 0)
			strlcpy(r->date, "0000-00-00T00:00:00",
			    sizeof(r->date));
	}
	/* Text output omits the date. */
	put_text(r, r->json ? r->date : strchr(r->date, 'T') + 1);
	put_text(r, ".");
	put_digits(r, r->time % 1000000, 6);
	put_text(r, r->json ? "Z" : "");
}

static void
put_quoted(struct rows *r, const char *s)
{
	size_t n;

	put_text(r, "\"");
	while (*s != '\0') {
		n = strcspn(s, "\"\\");
		wbuf_bytes(&r->line, s, n);
		s += n;
		if (*s != '\0') {
			put_text(r, "\\");
			wbuf_bytes(&r->line, s++, 1);
		}
	}
	put_text(r, "\"");
}

static void
put_name(struct rows *r, const char *name)
{
	if (r->json) {
		put_text(r, r->fields++ == 0 ? "{\"" : ",\"");
		put_text(r, name);
		put_text(r, "\":");
		return;
	}
	put_text(r, r->fields++ == 0 ? ": " : ", ");
	put_text(r, name);
	put_text(r, " ");
}

static void
put_json_head(struct rows *r)
{
	put_name(r, "time");
	put_text(r, "\"");
	put_time(r);
	put_text(r, "\"");
	rows_word(r, "link", r->link);
	rows_word(r, "from", r->from);
	rows_word(r, "to", r->to);
}

static void
put_text_head(struct rows *r)
{
	put_time(r);
	put_text(r, " ");
	put_text(r, r->link);
	put_text(r, " ");
	put_text(r, r->from);
	put_text(r, " > ");
	put_text(r, r->to);
	put_text(r, " ");
}

void
rows_begin(struct rows *r, enum row_kind kind, const char *message)
{
	r->skip = r->want != ROW_KINDS && r->want != kind;
	r->n += !r->skip;
	r->skip = r->skip || r->out == NULL;
	if (r->skip)
		return;
	wbuf_reset(&r->line);
	r->fields = 0;
	if (r->json) {
		put_json_head(r);
		rows_word(r, "kind", kinds[kind]);
		if (message != NULL)
			rows_word(r, "message", message);
		return;
	}
	put_text_head(r);
	put_text(r, kinds[kind]);
	if (message != NULL) {
		put_text(r, " ");
		put_text(r, message);
	}
}

void
rows_num(struct rows *r, const char *name, uint64_t v)
{
	if (r->skip)
		return;
	put_name(r, name);
	put_digits(r, v, 1);
}

void
rows_id(struct rows *r, const char *name, uint64_t v)
{
	if (r->skip)
		return;
	put_name(r, name);
	put_text(r, r->json ? "\"" : "");
	put_digits(r, v, 1);
	put_text(r, r->json ? "\"" : "");
}

void
rows_flag(struct rows *r, const char *name, bool on)
{
	if (r->skip || !on)
		return;
	if (r->json) {
		put_name(r, name);
		put_text(r, "true");
		return;
	}
	put_text(r, r->fields++ == 0 ? ": " : ", ");
	put_text(r, name);
}

void
rows_word(struct rows *r, const char *name, const char *word)
{
	if (r->skip)
		return;
	put_name(r, name);
	if (r->json)
		put_quoted(r, word);
	else
		put_text(r, word);
}

void
rows_text(struct rows *r, const char *name, const void *text, size_t len)
{
	char copy[ROWS_TEXT_MAX + 1];
	size_t i;

	if (r->skip)
		return;
	len = MIN(len, (size_t)ROWS_TEXT_MAX);
	memcpy(copy, text, len);
	copy[len] = '\0';
	for (i = 0; i < len; i++)
		if (copy[i] == '\0')
			copy[i] = '?';
	sanitize_text(copy);
	put_name(r, name);
	put_quoted(r, copy);
}

void
rows_end(struct rows *r)
{
	if (r->skip)
		return;
	put_text(r, r->json ? "}\n" : "\n");
	ASSERT(!r->line.err);
	fwrite(r->line.data, 1, r->line.len, r->out);
}
