/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* `help` lists the commands of grammar.c, by task. */

#include "shell.h"

/* Commands that are not named here appear under the last heading. */
static const struct task {
	const char *heading;
	const char *words[32]; /* ends with NULL */
} tasks[] = {
	{ "Show the cluster's state",
	    { "status", "health", "nodes", "links", "provider", "fs", "watch",
		"@NODE" } },
	{ "Find the cause of a fault",
	    { "why", "top", "explain", "events", "log", "report" } },
	{ "Maintain, stop and start",
	    { "service", "node", "cluster", "mount", "umount", "wait" } },
	{ "Change the configuration", { "reload", "config", "key" } },
	{ "Recover from the loss of nodes", { "fence", "quorum" } },
	{ "Inspect locks and the network",
	    { "lockspaces", "locks", "plocks", "timers", "capture" } },
	{ "Take and free locks", { "lock", "jobs", "purge" } },
	{ "Inspect programs that use libclusterd",
	    { "groups", "channels", "levels", "barriers", "kv", "ports" } },
	{ "Use this shell", { NULL } },
};

static const struct token *
find_command(const char *word)
{
	const struct token *t;

	for (t = grammar_next(NULL, 0); !grammar_last(t); t++)
		if (t->type != T_ALIAS && strcmp(t->word, word) == 0)
			return t;
	return NULL;
}

static bool
has_task(const char *word)
{
	const char *const *w;
	unsigned i;

	for (i = 0; i < NITEMS(tasks); i++)
		for (w = tasks[i].words; *w != NULL; w++)
			if (strcmp(*w, word) == 0)
				return true;
	return false;
}

static void
list_commands(FILE *out)
{
	const struct token *t;
	const char *const *w;
	unsigned i;

	for (i = 0; i < NITEMS(tasks); i++) {
		fprintf(out, "%s:\n", tasks[i].heading);
		for (w = tasks[i].words; *w != NULL; w++)
			if ((t = find_command(*w)) != NULL)
				text_line(out, "  %-12s %s", t->word, t->help);
	}
	for (t = grammar_next(NULL, 0); !grammar_last(t); t++)
		if (t->type != T_ALIAS && !has_task(t->word))
			text_line(out, "  %-12s %s", t->word, t->help);
}

static void
list_forms(FILE *out, const struct token *t, const char *words)
{
	const struct token *next;
	char more[128];

	text_line(out, "  %-28s  %s", words, t->help);
	for (next = t->next; next != NULL && !grammar_last(next); next++) {
		if (next->type == T_END || next->type == T_ALIAS ||
		    next->next == t->next)
			continue;
		snprintf(more, sizeof(more), "%s %s", words, next->word);
		list_forms(out, next, more);
	}
}

void
cmd_help(struct shell *sh, const char *topic)
{
	const struct token *t = find_command(topic);

	if (topic[0] == '\0')
		list_commands(sh->out);
	else if (t != NULL)
		list_forms(sh->out, t, t->word);
	else
		text_line(sh->out, "no command \"%s\"; try: help", topic);
}
