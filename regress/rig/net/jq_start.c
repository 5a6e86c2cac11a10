/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A library that suite.sh preloads into jq 1.6.  At each start that version
 * compiles its hundred built-in definitions in quadratic time, which is 40 % of
 * the processor time of a typical lab test.  This library hides the definitions
 * that the filter cannot reach, so jq produces the same bytecode with less
 * work.  A definition that is hidden wrongly gives a compile error.
 */

#include <ctype.h>
#include <dlfcn.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BUILTINS_START	"def halt_error:"
#define NEXT_DEFINITION "\ndef "

enum {
	/* The polling loops of tests rely on jq's usual time for their rate. */
	PAUSE_US = 25000
};

void *jq_yy_scan_bytes(const char *, int, void *);

/* The text whose words are in use.  The parser itself calls the first ones. */
static char reached[1 << 16] = " _assign _modify error recurse ";

/* Returns false if there is no room. */
static bool
add_reached(const char *text, size_t len)
{
	size_t used = strlen(reached);

	if (len + 2 > sizeof(reached) - used)
		return false;
	memcpy(reached + used, text, len);
	reached[used + len] = ' ';
	return true;
}

static bool
is_letter(char c)
{
	return isalpha((unsigned char)c) || c == '_';
}

static bool
is_reached(const char *name)
{
	const char *p = reached, *end = reached + strlen(reached);
	size_t len = 0;

	while (is_letter(name[len]) || isdigit((unsigned char)name[len]))
		len++;
	for (; (p = memmem(p, (size_t)(end - p), name, len)) != NULL; p++)
		if (!is_letter(p[-1]) && !is_letter(p[len]))
			return true;
	return false;
}

/* Copies each reached definition to its place in "kept", which is blank. */
static bool
copy_reached(const char *all, size_t len, char *kept)
{
	const size_t prefix = strlen(NEXT_DEFINITION);
	const char *next;
	size_t end;

	for (bool more = true; more;) {
		more = false;
		for (size_t at = 0; at < len; at = end) {
			next =
			    memmem(all + at, len - at, NEXT_DEFINITION, prefix);
			end = next == NULL ? len : (size_t)(next - all) + 1;
			if (kept[at] != ' ' ||
			    !is_reached(all + at + prefix - 1))
				continue;
			if (!add_reached(all + at, end - at))
				return false;
			memcpy(kept + at, all + at, end - at);
			more = true;
		}
	}
	return true;
}

/* jq passes the filter to its scanner first, and then the definitions. */
void *
jq_yy_scan_bytes(const char *text, int length, void *scanner)
{
	static bool overflow;
	void *(*scan)(const char *, int, void *), *buffer;
	size_t len = (size_t)length, start = strlen(BUILTINS_START);
	char *kept;

	*(void **)&scan = dlsym(RTLD_NEXT, "jq_yy_scan_bytes");
	if (len < start || memcmp(text, BUILTINS_START, start) != 0) {
		overflow |= !add_reached(text, len);
		return scan(text, length, scanner);
	}
	if (overflow || (kept = malloc(len)) == NULL)
		return scan(text, length, scanner);
	memset(kept, ' ', len);
	buffer =
	    scan(copy_reached(text, len, kept) ? kept : text, length, scanner);
	free(kept);
	(void)usleep(PAUSE_US);
	return buffer;
}
