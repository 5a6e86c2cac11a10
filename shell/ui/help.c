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

/* The table in DESCRIPTION of clustershell(8). */
static void
print_usual_tasks(FILE *out)
{
	static const char *const tasks[][2] = {
		{ "status, health", "check the cluster" },
		{ "why", "find out why something waits" },
		{ "top", "find out why a volume is slow" },
		{ "node beta standby", "take a node out for maintenance" },
		{ "config edit, reload", "change cluster.yaml" },
		{ "fence confirm gamma", "confirm that a lost node is off" },
		{ "help", "list all commands" },
	};

	for (unsigned i = 0; i < NITEMS(tasks); i++)
		print_pair(out, tasks[i][0], (int)strlen(tasks[i][0]),
		    tasks[i][1]);
}

static bool
begins_with(const struct token *t, const char *begin)
{
	return (t->form->flags & HIDDEN) == 0 &&
	    (t->type == T_WORD || t->type == T_VALUE ||
		(t->type == T_AT && begin[0] == '@')) &&
	    strncmp(t->word, begin, t->type == T_AT ? 1 : strlen(begin)) == 0;
}

/* The rows of a first word; those that go on with a word share one line. */
static void
print_group(FILE *out, const char *first)
{
	char word[32], words[256] = "";
	struct choices next;

	(void)strlcpy(word, first, sizeof(word));
	grammar_next((char *[]){ word }, 1, &next);
	for (const struct token *t = next.t; t < next.t + next.n; t++)
		if (t->type == T_WORD && !t->optional) {
			if (grammar_shows(&next, t))
				(void)snprintf(words + strlen(words),
				    sizeof(words) - strlen(words), ", %s",
				    t->word);
		} else if ((t->form->flags & HIDDEN) == 0 &&
		    (t == next.t || t->form != t[-1].form))
			print_pair(out, t->form->syntax,
			    (int)strlen(t->form->syntax), t->form->help);
	if (words[0] != '\0')
		print_pair(out, word, (int)strlcat(word, " ...", sizeof(word)),
		    words + 2);
}

void
help_print_choices(FILE *out, const struct choices *c, const char *begin)
{
	const struct form *last = NULL;
	struct choices first;
	bool has_word = false;

	if (c->is_start && c->n > 0 && begin[0] == '\0') {
		print_usual_tasks(out);
		return;
	}
	for (const struct token *t = c->t; t < c->t + c->n; t++) {
		has_word |= begins_with(t, begin);
		if (t->type == T_COMMAND && begin[0] >= '@') {
			grammar_next(NULL, 0, &first);
			help_print_choices(out, &first, begin);
			return;
		}
	}
	for (const struct token *t = c->t; t < c->t + c->n; t++) {
		/* As in the parser, a word of a row wins over a value. */
		bool fits = begin[0] == '\0' ||
		    (has_word ? begins_with(t, begin) :
				!c->is_start && t->type > T_VALUE);

		if (!fits || t->form == last ||
		    (t->form->flags & HIDDEN) != 0 ||
		    (c->is_start && !grammar_shows(c, t)))
			continue;
		last = t->form;
		if (c->is_start)
			print_group(out, t->word);
		else
			print_pair(out, last->syntax, (int)strlen(last->syntax),
			    last->help);
		if (!c->is_start && last->options != NULL)
			print_options(out, last->options);
	}
	if (last == NULL)
		text_line(out, "  no command fits this line; see: help");
}
