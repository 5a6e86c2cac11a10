/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* `help`, and `?` at the prompt, print the rows of commands.c. */

#include "shell.h"

#define SYNTAX_COLUMNS 28

static bool
has_topic(const struct form *f, const char *topic)
{
	size_t len = strlen(topic);

	return f->syntax != NULL && (f->flags & HIDDEN) == 0 &&
	    (len == 0 ||
		(strcspn(f->syntax, " ") == len &&
		    strncmp(f->syntax, topic, len) == 0));
}

/* A text that has no room beside its label gets the next line. */
static void
print_pair(FILE *out, const char *label, int len, const char *text)
{
	if (len > SYNTAX_COLUMNS) {
		text_line(out, "  %.*s", len, label);
		len = 0;
	}
	text_line(out, "  %-*.*s  %s", SYNTAX_COLUMNS, len, label, text);
}

static void
print_options(FILE *out, const char *options)
{
	char copy[1024], label[64], *rest = copy, *line, *text;

	(void)strlcpy(copy, options, sizeof(copy));
	while ((line = strsep(&rest, "\n")) != NULL) {
		text = strstr(line, "  ");
		ASSERT(text != NULL);
		*text = '\0';
		(void)snprintf(label, sizeof(label), "    %.56s", line);
		print_pair(out, label, (int)strlen(label), text + 2);
	}
}

static void
print_examples(FILE *out, const char *topic)
{
	bool any = false;

	text_line(out, "Example:");
	for (const struct form *f = forms; f < forms + nforms; f++)
		if (has_topic(f, topic) && f->example != NULL) {
			text_line(out, "  clustershell %s", f->example);
			any = true;
		}
	if (!any)
		text_line(out, "  clustershell %s", topic);
}

int
cmd_help(struct shell *sh, const struct command *cmd)
{
	char topic[sizeof(cmd->arg)];
	bool all = cmd->arg[0] == '\0', found = false;
	struct choices c;

	/* The parser resolves a synonym or a prefix. */
	(void)strlcpy(topic, cmd->arg, sizeof(topic));
	if (strcmp(topic, "guest") == 0 || strcmp(topic, "migrate") == 0)
		(void)strlcpy(topic, "service", sizeof(topic));
	grammar_next((char *[]){ topic }, 1, &c);
	if (!all && c.n > 0)
		(void)strlcpy(topic, c.t[0].form->syntax,
		    strcspn(c.t[0].form->syntax, " ") + 1);
	for (const struct form *f = forms; f < forms + nforms; f++) {
		if (f->syntax == NULL && all)
			text_line(sh->out, "%s:", f->help);
		if (!has_topic(f, topic))
			continue;
		found = true;
		print_pair(sh->out, f->syntax, (int)strlen(f->syntax), f->help);
		if (!all && f->options != NULL)
			print_options(sh->out, f->options);
		if (!all && f->warning != NULL)
			text_line(sh->out,
			    "      Needs a confirmation, or --yes: %s",
			    f->warning);
	}
	if (!found)
		text_line(sh->out, "no command \"%s\"; try: help", topic);
	else if (!all)
		print_examples(sh->out, topic);
	return EX_DONE;
}

void
help_print_choices(FILE *out, const struct choices *c)
{
	const struct form *last = NULL;

	for (const struct token *t = c->t; t < c->t + c->n; t++) {
		/* At the start of a line, one row stands for each word. */
		if (t->form == last || (t->form->flags & HIDDEN) != 0 ||
		    (c->is_start && !grammar_shows(c, t)))
			continue;
		last = t->form;
		print_pair(out, last->syntax, (int)strlen(last->syntax),
		    last->help);
		if (!c->is_start && last->options != NULL)
			print_options(out, last->options);
	}
}
