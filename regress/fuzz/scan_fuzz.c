/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The output of a fence agent's "off" and "list", as agent_scan.c searches it.
 *
 * Input: a line with the plugs, a line with the separator, then the output.
 * The results are the same whether the output arrives whole or byte by byte.  A
 * plug or a phrase is found only if the output has it, and an incomplete list
 * proves no absence.
 */

#include "base/buf.h"
#include "fence/agent_scan.h"
#include "fuzz.h"

struct output {
	const char *data;
	size_t len;
};

static void
take_line(struct rbuf *in, char *line, size_t size)
{
	size_t len = 0;
	char c;

	while (rbuf_left(in) > 0 && (c = (char)rbuf_u8(in)) != '\n')
		if (len < size - 1 && c != '?')
			line[len++] = c;
	line[len] = '\0';
}

static bool
has_text(const struct output *o, const char *text, size_t len)
{
	for (size_t at = 0; len > 0 && at + len <= o->len; at++)
		if (strncasecmp(o->data + at, text, len) == 0)
			return true;
	return false;
}

static void
feed_bytes(void (*scan)(void *, const char *, size_t), void *arg,
    const struct output *o)
{
	for (size_t i = 0; i < o->len; i++)
		scan(arg, o->data + i, 1);
}

static void
check_off(const struct output *o)
{
	static const char already[] = "already off";
	static const char switched[] = "Success: Powered OFF";
	struct off_scan whole = { 0 }, pieces = { 0 };

	scan_off(&whole, o->data, o->len);
	feed_bytes(scan_off, &pieces, o);
	ASSERT(whole.already == pieces.already);
	ASSERT(whole.switched == pieces.switched);
	ASSERT(whole.already == has_text(o, already, strlen(already)));
	ASSERT(whole.switched == has_text(o, switched, strlen(switched)));
}

static void
check_list(const struct output *o, const char *plugs, const char *separator,
    bool complete)
{
	struct list_scan whole = { .plug = plugs, .separator = separator };
	struct list_scan pieces = whole;
	enum list_result result;
	size_t len;

	scan_list(&whole, o->data, o->len);
	feed_bytes(scan_list, &pieces, o);
	result = scan_finish_list(&whole, complete);
	ASSERT(result == scan_finish_list(&pieces, complete));
	ASSERT(complete || result == LIST_FOUND || result == LIST_UNKNOWN);
	ASSERT(result != LIST_LACKS || whole.entries);
	for (const char *p = plugs; result == LIST_FOUND; p += len + 1) {
		len = strcspn(p, ",");
		ASSERT(has_text(o, p, len));
		if (p[len] == '\0')
			break;
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
	char plugs[64], separator[8];
	struct output o;
	struct rbuf in;

	rbuf_init(&in, data, len);
	take_line(&in, plugs, sizeof(plugs));
	take_line(&in, separator, sizeof(separator));
	o.len = rbuf_left(&in);
	o.data = (const char *)rbuf_take(&in, o.len);
	check_off(&o);
	check_list(&o, plugs, separator, true);
	check_list(&o, plugs, separator, false);
	return 0;
}
