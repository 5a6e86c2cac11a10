/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A history as text, with one line for each call.  clusterd-testing(7)
 * describes the form.
 */

#include <err.h>
#include <inttypes.h>

#include "linear.h"

/*
 * After the path: t is a second path, m a mode, v a number, l a length and c a
 * letter.  The flags come last.
 */
static const struct {
	const char *name, *arguments;
} forms[KINDS] = { [OPEN] = { "open", "" },
	[MKDIR] = { "mkdir", "" },
	[SYMLINK] = { "symlink", "t" },
	[LINK] = { "link", "t" },
	[UNLINK] = { "unlink", "" },
	[RMDIR] = { "rmdir", "" },
	[RENAME] = { "rename", "t" },
	[CHMOD] = { "chmod", "m" },
	[TRUNCATE] = { "truncate", "v" },
	[APPEND] = { "append", "lc" },
	[STAT] = { "stat", "" },
	[LIST] = { "list", "" },
	[READ] = { "read", "vl" },
	[SENDFILE] = { "sendfile", "vl" },
	[SPLICE] = { "splice", "vl" } };
static const char *const flag_names[] = { "write", "creat", "excl", "trunc",
	"directory", "nofollow", "noreplace", "exchange", "whiteout", "often",
	"late" };
static const char *const slot_names[SLOTS] = { ".", "DIR", "FILE" };

static unsigned line_number;

/* Without the descriptor. */
void
format_path(char *text, size_t size, const struct path *p)
{
	snprintf(text, size, "%c/%c", 'a' + p->name[0], 'a' + p->name[1]);
	text[p->len > 0 ? p->len * 2 - 1 : 0] = '\0';
}

static void
print_path(const struct path *p)
{
	char text[DEPTH * 2];

	format_path(text, sizeof(text), p);
	if (p->base == TOP_FD && p->len > 0)
		printf(" %s", text);
	else
		printf(" %s%s%s", slot_names[p->base], p->len > 0 ? "/" : "",
		    text);
}

static void
print_result(const struct call *c)
{
	const char *name = c->error != 0 ? strerrorname_np(c->error) : "ok";

	printf(" = %s", name != NULL ? name : "EUNKNOWN");
	if (c->error != 0)
		return;
	if (c->kind == STAT)
		printf(" %c %" PRIu64 " mode %o links %u size %u",
		    c->seen[0].type, c->seen[0].ino, c->mode, c->links,
		    c->size);
	for (int i = 0; i < NAMES && c->kind == LIST; i++)
		if (c->seen[i].type != 0)
			printf(" %c: %c %" PRIu64, 'a' + i, c->seen[i].type,
			    c->seen[i].ino);
	if (c->data[0] != '\0')
		printf(" %s", c->data);
}

void
print_call(const struct call *c, const char *remark)
{
	printf("%c%u %7" PRIu64 " %7" PRIu64 "  %s",
	    'A' + c->program / PER_NODE, 1 + c->program % PER_NODE, c->start,
	    c->end, forms[c->kind].name);
	print_path(&c->path);
	for (const char *a = forms[c->kind].arguments; *a != '\0'; a++)
		if (*a == 't')
			print_path(&c->to);
		else if (*a == 'm')
			printf(" %o", c->value);
		else if (*a == 'c')
			printf(" %c", c->value);
		else
			printf(" %u", *a == 'v' ? c->value : c->len);
	for (size_t i = 0; i < NITEMS(flag_names); i++)
		if (c->flags >> i & 1)
			printf(" %s", flag_names[i]);
	if (c->end != 0)
		print_result(c);
	printf("%s%s\n", remark != NULL ? "  # " : "",
	    remark != NULL ? remark : "");
}

static void
require_form(bool holds, const char *expected)
{
	if (!holds)
		errx(2, "line %u: expected %s; see clusterd-testing(7)",
		    line_number, expected);
}

/* Returns "" at the end of the line. */
static const char *
read_word(char **rest)
{
	char *word = *rest + strspn(*rest, " \t");

	*rest = word + strcspn(word, " \t");
	if (**rest != '\0')
		*(*rest)++ = '\0';
	return word;
}

static uint64_t
read_number(char **rest, int base, uint64_t most)
{
	const char *word = read_word(rest);
	char *end;
	uint64_t n = strtoull(word, &end, base);

	require_form(end != word && *end == '\0' && n <= most,
	    "a number within the limits");
	return n;
}

static void
read_path(char **rest, struct path *p)
{
	const char *word = read_word(rest);

	require_form(*word != '\0', "a path");
	for (size_t i = 0; i < SLOTS; i++)
		if (strncmp(word, slot_names[i], strlen(slot_names[i])) == 0) {
			p->base = i;
			word += strlen(slot_names[i]);
			break;
		}
	for (; *word != '\0'; word++) {
		if (*word == '/')
			continue;
		require_form(p->base != FILE_FD && p->len < DEPTH &&
			*word >= 'a' && *word < 'a' + NAMES,
		    "a path");
		p->name[p->len++] = *word - 'a';
	}
}

static void
read_arguments(char **rest, struct call *c)
{
	const char *word;
	size_t i;

	read_path(rest, &c->path);
	for (const char *a = forms[c->kind].arguments; *a != '\0'; a++)
		if (*a == 't')
			read_path(rest, &c->to);
		else if (*a == 'm')
			c->value = read_number(rest, 8, 0777);
		else if (*a == 'c')
			c->value = (unsigned char)*read_word(rest);
		else if (*a == 'v')
			c->value = read_number(rest, 10, CELLS);
		else
			c->len = read_number(rest, 10, CELLS - c->value);
	while (strcmp(word = read_word(rest), "=") != 0) {
		for (i = 0; i < NITEMS(flag_names); i++)
			if (strcmp(word, flag_names[i]) == 0)
				break;
		require_form(i < NITEMS(flag_names), "a flag or \"=\"");
		c->flags |= 1U << i;
	}
}

static void
read_seen(char **rest, struct seen *seen)
{
	seen->type = *read_word(rest);
	seen->ino = read_number(rest, 10, UINT64_MAX);
}

static unsigned
read_field(char **rest, const char *name, int base)
{
	require_form(strcmp(read_word(rest), name) == 0, name);
	return read_number(rest, base, UINT32_MAX);
}

static void
read_result(char **rest, struct call *c)
{
	const char *word = read_word(rest), *name = "ok";

	while (name == NULL || strcmp(word, name) != 0) {
		require_form(++c->error < 200, "\"ok\" or an error's name");
		name = strerrorname_np(c->error);
	}
	if (c->error == 0 && c->kind == STAT) {
		read_seen(rest, &c->seen[0]);
		c->mode = read_field(rest, "mode", 8);
		c->links = read_field(rest, "links", 10);
		c->size = read_field(rest, "size", 10);
	}
	while (c->kind == LIST && *(word = read_word(rest)) != '\0') {
		require_form(*word >= 'a' && *word < 'a' + NAMES, "a name");
		read_seen(rest, &c->seen[*word - 'a']);
	}
	if (c->kind >= READ)
		strlcpy(c->data, read_word(rest), sizeof(c->data));
	require_form(*read_word(rest) == '\0', "the end of the line");
}

static void
read_call(char *rest, struct call *c)
{
	const char *word = read_word(&rest);

	memset(c, 0, sizeof(*c));
	require_form(word[0] >= 'A' && word[0] < 'A' + NODES &&
		word[1] >= '1' && word[1] < '1' + PER_NODE,
	    "a program");
	c->program = (word[0] - 'A') * PER_NODE + word[1] - '1';
	c->start = read_number(&rest, 10, UINT64_MAX);
	c->end = read_number(&rest, 10, UINT64_MAX);
	require_form(c->start < c->end, "an end after the start");
	word = read_word(&rest);
	while (strcmp(word, forms[c->kind].name) != 0)
		require_form(++c->kind < KINDS, "a call");
	read_arguments(&rest, c);
	read_result(&rest, c);
}

void
read_history(struct history *h, FILE *in)
{
	char line[256];

	h->count = 0;
	while (fgets(line, sizeof(line), in) != NULL) {
		line_number++;
		line[strcspn(line, "#\n")] = '\0';
		if (line[strspn(line, " \t")] == '\0')
			continue;
		require_form(h->count < CALLS, "the end of the history");
		read_call(line, &h->calls[h->count++]);
	}
}
