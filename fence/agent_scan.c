/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <ctype.h>

#include "agent_scan.h"

static bool
ends_with(const char *text, size_t len, const char *end)
{
	size_t n = strlen(end);

	return len >= n && strncasecmp(text + len - n, end, n) == 0;
}

void
scan_off(void *arg, const char *data, size_t len)
{
	struct off_scan *s = arg;
	const size_t n = sizeof(s->last);

	for (size_t i = 0; i < len; i++) {
		memmove(s->last, s->last + 1, n - 1);
		s->last[n - 1] = data[i];
		s->already |= ends_with(s->last, n, "already off");
		s->switched |= ends_with(s->last, n, "Success: Powered OFF");
	}
}

static bool
is_name(const char *name, const char *plug, size_t len)
{
	return len > 0 && strlen(name) == len &&
	    strncasecmp(name, plug, len) == 0;
}

/* Agents take a number as an id, even if another plug has it as its alias. */
static void
match_entry(struct list_scan *s, const char *id, const char *alias)
{
	const char *plug = s->plug;
	size_t len;

	for (uint64_t bit = 1; bit != 0; bit <<= 1, plug += len + 1) {
		len = strcspn(plug, ",");
		if (is_name(id, plug, len) ||
		    (is_name(alias, plug, len) &&
			strspn(plug, "0123456789") < len))
			s->found |= bit;
		s->ambiguous |= is_name(alias, plug, len);
		if (plug[len] == '\0')
			break;
	}
}

/*
 * An entry is "ID,ALIAS", only "ID", or "NAME UUID STATE" from fence_virt.
 * Only the first form cannot be any other text, and shows that this is a list.
 * whole: the end of the line is not missing.
 */
static void
scan_line(struct list_scan *s, bool whole)
{
	char *id = s->line, *rest;
	size_t len = s->len;

	s->len = 0;
	while (len > 0 && isspace((unsigned char)id[len - 1]))
		len--;
	id[len] = '\0';
	id += strspn(id, " \t");
	rest = strstr(id, s->separator);
	if (rest != NULL) {
		*rest = '\0';
		rest += strlen(s->separator);
		/* A comma with a blank may be part of a sentence. */
		s->entries |= *rest != ' ';
		match_entry(s, id, whole ? rest : "");
		return;
	}
	if (!whole)
		return;
	s->none |= strcmp(id, "N/A") == 0 ||
	    strstr(id, "List option is not working") != NULL;
	if (ends_with(s->line, len, " on") || ends_with(s->line, len, " off")) {
		*strrchr(s->line, ' ') = '\0';
		rest = strrchr(id, ' ');
		if (rest != NULL)
			match_entry(s, rest + 1, "");
		id[strcspn(id, " ")] = '\0';
	}
	match_entry(s, id, "");
}

void
scan_list(void *arg, const char *data, size_t len)
{
	struct list_scan *s = arg;
	const size_t most = sizeof(s->line) - 1;

	for (size_t i = 0; i < len; i++) {
		if (data[i] == '\n')
			scan_line(s, s->len < most);
		else if (s->len < most)
			s->line[s->len++] = data[i] == '\0' ? '?' : data[i];
	}
}

enum list_result
scan_finish_list(struct list_scan *s, bool complete)
{
	uint64_t all = 1;

	scan_line(s, complete && s->len < sizeof(s->line) - 1);
	for (const char *p = s->plug; *p != '\0'; p++)
		if (*p == ',')
			all = all << 1 | 1;
	if (s->found == all)
		return LIST_FOUND;
	if (!complete)
		return LIST_UNKNOWN;
	if (!s->entries)
		return s->none ? LIST_NONE : LIST_UNKNOWN;
	/* Some agents list a path, or a switch and its port, by other names. */
	return s->ambiguous || strpbrk(s->plug, ":/") != NULL ? LIST_UNKNOWN :
								LIST_LACKS;
}
