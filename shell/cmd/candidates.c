/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Finds completions for Tab, here and in bash: words of the grammar, and names
 * that clusterd currently knows.
 */

#include <signal.h>
#include <unistd.h>

#include "shell/health/health.h"

/* The longest wait for a daemon that hangs, in seconds. */
#define TIMEOUT_S 1

struct candidate {
	struct shell *sh;
	const char *begin;
	void (*fn)(void *, const char *);
	void *arg;
	const char *column; /* of the answer that has the names */
};

static void
offer_word(const struct candidate *o, const char *word)
{
	char clean[300];

	text_clean(clean, sizeof(clean), word);
	if (strncmp(clean, o->begin, strlen(o->begin)) == 0)
		o->fn(o->arg, clean);
}

static bool
offer_row(void *arg, const struct cl_field *f, unsigned n)
{
	const struct candidate *o = arg;

	offer_word(o, field_str(f, n, o->column));
	return true;
}

static void
offer_names(struct candidate *o, const char *what, const char *column)
{
	o->column = column;
	if (o->sh->cl != NULL)
		(void)cl_show(o->sh->cl, what, "", offer_row, o);
}

static void
add_nodes(const struct candidate *o, enum token_type type)
{
	struct shell *sh = o->sh;
	char there[40];
	unsigned i;

	for (i = 0; i < sh->nnodes; i++) {
		snprintf(there, sizeof(there), "%s%s", type == T_AT ? "@" : "",
		    sh->nodes[i].name);
		if (type != T_LOST || !sh->nodes[i].up)
			offer_word(o, there);
	}
	if (type == T_AT)
		offer_word(o, "@all");
}

static void
add_codes(const struct candidate *o)
{
	const struct condition *c;
	unsigned i;

	for (i = 0; (c = health_condition(i)) != NULL; i++)
		offer_word(o, c->code);
}

static void
add_token(struct candidate *o, const struct token *t)
{
	switch (t->type) {
	case T_WORD:
	case T_VALUE:
		offer_word(o, t->word);
		break;
	case T_NODE:
	case T_TARGET:
	case T_LOST:
	case T_AT:
		add_nodes(o, t->type);
		break;
	case T_SPACE:
		offer_names(o, "lockspaces", "lockspace");
		break;
	case T_FS:
		offer_names(o, "fs", "fs");
		offer_names(o, "fs-troubles", "fs");
		break;
	case T_SERVICE:
		offer_names(o, "services", "service");
		break;
	case T_CODE:
		add_codes(o);
		break;
	default:
		break;
	}
}

void
candidates_at(const char *line, size_t end, struct choices *c)
{
	char copy[1024], *words[WORDS_MAX], *begin;
	unsigned n;

	strlcpy(copy, line, MIN(sizeof(copy), end + 1));
	begin = strrchr(copy, ';');
	n = grammar_split(begin == NULL ? copy : begin + 1, words, WORDS_MAX);
	c->n = 0;
	if (n <= WORDS_MAX)
		grammar_next(words, n, c);
}

bool
candidates_list(struct shell *sh, const struct choices *c, const char *begin,
    void (*fn)(void *, const char *), void *arg)
{
	struct candidate o = { .sh = sh, .begin = begin, .fn = fn, .arg = arg };
	struct choices first;
	bool file = false;

	for (const struct token *t = c->t; t < c->t + c->n; t++) {
		if (!grammar_shows(c, t))
			continue;
		if (t->type == T_COMMAND) {
			grammar_next(NULL, 0, &first);
			file |= candidates_list(sh, &first, begin, fn, arg);
		}
		add_token(&o, t);
		file |= t->type == T_FILE;
	}
	return file;
}

/* Completion for bash. */

static void
exit_on_alarm(int sig)
{
	(void)sig;
	_exit(EX_DONE);
}

static void
print_candidate(void *arg, const char *word)
{
	fprintf(arg, "%s\n", word);
	/* The next query may block. */
	fflush(arg);
}

static void
add_options(const struct candidate *o)
{
	static const char *const options[] = { "--json", "--yes",
		"--keep-going", "--version", "-c", "-f", "-s" };
	unsigned i;

	for (i = 0; i < NITEMS(options); i++)
		offer_word(o, options[i]);
}

/* Skips options; returns false if an option's value is being typed. */
static bool
pass_options(struct shell *sh, char *const *words, unsigned n, unsigned *at)
{
	const char *option;

	for (*at = 1; *at < n && words[*at][0] == '-'; ++*at) {
		option = words[*at];
		if (strcmp(option, "-s") != 0 && strcmp(option, "-f") != 0)
			continue;
		if (++*at >= n)
			return false;
		if (option[1] == 's')
			sh->socket = words[*at];
	}
	return true;
}

int
candidates_print(struct shell *sh, const char *line)
{
	struct sigaction sa = { .sa_handler = exit_on_alarm };
	struct candidate o = { .sh = sh,
		.begin = "",
		.fn = print_candidate,
		.arg = sh->out };
	struct choices next;
	char copy[1024], *words[WORDS_MAX];
	size_t len = strlcpy(copy, line, sizeof(copy));
	unsigned i, n = grammar_split(copy, words, WORDS_MAX);

	if (n == 0 || n > WORDS_MAX || len >= sizeof(copy))
		return EX_DONE;
	if (strchr(" \t", line[len - 1]) == NULL)
		o.begin = words[--n];
	if (!pass_options(sh, words, n, &i))
		return EX_NO_FILE;
	if (n == 0 || (i >= n && o.begin[0] == '-')) {
		add_options(&o);
		return EX_DONE;
	}
	(void)sigaction(SIGALRM, &sa, NULL);
	(void)alarm(TIMEOUT_S);
	sh->interactive = true;
	if (shell_connect(sh) == EX_DONE)
		shell_refresh(sh);
	grammar_next(words + i, n - i, &next);
	return candidates_list(sh, &next, o.begin, print_candidate, sh->out) ?
	    EX_NO_FILE :
	    EX_DONE;
}
