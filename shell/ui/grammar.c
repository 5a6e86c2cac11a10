/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Matches words against the rows of commands.c.  The syntax of a row has:
 *
 *   word, --flag  typed as they are; abbreviated only at the prompt
 *   NAME          a value; placeholders[] gives its type
 *   a|b           either; such a word is a value, too
 *   [x]           optional; x is one word
 *   X...          one or more
 *   COMMAND       any other command, to the end of the line
 *
 * A flag with a value needs a row of its own, like "reload --confirm TIME".  A
 * row has at most one optional flag besides --force and --cold.
 *
 * The parser keeps a list of the tokens that may come next in any row.  Each
 * word selects the rows that go on.  A word of a row wins over a value.
 */

#include "base/duration.h"
#include "base/spelling.h"
#include "shell.h"

#define SECONDS_MAX   1000000
#define WATCH_SECONDS 2

/* Any other word in capitals is a T_NAME, which has no completion. */
static const struct placeholder {
	const char *word;
	enum token_type type;
	long long min, max; /* of a number */
} placeholders[] = {
	{ "NODE", T_NODE, 0, 0 },
	{ "TARGET", T_TARGET, 0, 0 },
	{ "LOST_NODE", T_LOST, 0, 0 },
	{ "@NODE", T_AT, 0, 0 },
	{ "VOLUME", T_FS, 0, 0 },
	{ "LOCKSPACE", T_SPACE, 0, 0 },
	{ "SERVICE", T_SERVICE, 0, 0 },
	{ "CODE", T_CODE, 0, 0 },
	{ "FILE", T_FILE, 0, 0 },
	{ "FOLDER", T_FILE, 0, 0 },
	{ "COMMAND", T_COMMAND, 0, 0 },
	{ "SECONDS", T_SECONDS, 0, 0 },
	{ "COUNT", T_COUNT, 1, 1000000 },
	{ "PID", T_COUNT, 1, INT32_MAX },
	{ "REVISION", T_NUMBER, 1, 1000000 },
	{ "TOTAL", T_NUMBER, 1, 1000000 },
	{ "VOTES", T_NUMBER, 0, 255 },
};

/* Other first words, and prefixes that were unambiguous in earlier releases. */
static const struct {
	const char *word, *means;
	bool is_prefix;
} synonyms[] = {
	{ "exit", "quit", false },
	{ "services", "service", false },
	{ "c", "channels", true },
	{ "e", "events", true },
	{ "h", "help", true },
	{ "he", "help", true },
	{ "p", "ports", true },
	{ "r", "reload", true },
	{ "re", "reload", true },
	{ "s", "status", true },
	{ "t", "timers", true },
	{ "w", "wait", true },
	{ "wa", "wait", true },
};

unsigned
grammar_split(char *line, char **words, unsigned max)
{
	unsigned n = 0;
	char *word;

	while ((word = strsep(&line, " \t\r\n")) != NULL) {
		if (*word == '\0')
			continue;
		if (n == max)
			return max + 1;
		words[n++] = word;
	}
	return n;
}

static const struct placeholder *
find_placeholder(const char *word)
{
	for (unsigned i = 0; i < NITEMS(placeholders); i++)
		if (strcmp(placeholders[i].word, word) == 0)
			return &placeholders[i];
	return NULL;
}

static bool
is_word(const struct token *t)
{
	return t->type == T_WORD || t->type == T_VALUE;
}

static struct token *
add_token(struct choices *c, const struct form *form, enum token_type type)
{
	ASSERT(c->n < NITEMS(c->t));
	c->t[c->n] = (struct token){ .type = type, .form = form };
	return &c->t[c->n++];
}

/* Adds the alternatives of the element at s, which has len bytes. */
static void
add_element(struct choices *c, const struct form *form, const char *s,
    size_t len)
{
	const struct placeholder *p;
	char copy[64], *list = copy, *word;
	struct token *t;
	bool several = memchr(s, '|', len) != NULL;

	snprintf(copy, sizeof(copy), "%.*s", (int)len, s + (*s == '['));
	copy[strcspn(copy, " ].")] = '\0';
	while ((word = strsep(&list, "|")) != NULL) {
		t = add_token(c, form, several ? T_VALUE : T_WORD);
		if (*word == '@' || (*word >= 'A' && *word <= 'Z')) {
			p = find_placeholder(word);
			t->type = p != NULL ? p->type : T_NAME;
		}
		strlcpy(t->word, word, sizeof(t->word));
		t->optional = *s == '[';
		t->repeats = memchr(s, '.', len) != NULL;
		t->rest = s + len + (s[len] == ' ');
	}
}

/* Adds the tokens with which the rest of a row's syntax may begin. */
static void
add_rest(struct choices *c, const struct form *form, const char *rest)
{
	struct token *t;

	if ((form->flags & OWN_WORDS) != 0 && (*rest < 'a' || *rest > 'z')) {
		t = add_token(c, form, T_REST);
		strlcpy(t->word, rest, sizeof(t->word));
		rest = "";
	}
	while (*rest != '\0') {
		add_element(c, form, rest, strcspn(rest, " "));
		if (*rest != '[')
			return;
		rest = c->t[c->n - 1].rest;
	}
	(void)add_token(c, form, T_END);
}

static void
list_first_words(struct choices *c)
{
	c->n = 0;
	c->is_start = true;
	for (unsigned i = 0; i < nforms; i++)
		if (forms[i].syntax != NULL)
			add_rest(c, &forms[i], forms[i].syntax);
}

static const struct token *
find_type(const struct choices *c, enum token_type type)
{
	for (const struct token *t = c->t; t < c->t + c->n; t++)
		if (t->type == type)
			return t;
	return NULL;
}

bool
grammar_shows(const struct choices *c, const struct token *t)
{
	for (const struct token *u = c->t; u <= t; u++)
		if ((u->form->flags & HIDDEN) == 0 &&
		    strcmp(u->word, t->word) == 0)
			return u == t;
	return false;
}

/* In earlier releases "standby --" and "config e" were unambiguous. */
static size_t
shortest_prefix(const struct token *t)
{
	if (strcmp(t->word, "--cold") == 0)
		return 3;
	return strcmp(t->word, "edit") == 0 ? 2 : 0;
}

/* Finds the word, or the only one that begins like it. */
static const struct token *
match_word(const struct choices *c, const char *word, bool prefixes,
    bool *ambiguous)
{
	const struct token *t, *found = NULL;

	*ambiguous = false;
	for (unsigned i = 0; c->is_start && i < NITEMS(synonyms); i++)
		if ((prefixes || !synonyms[i].is_prefix) &&
		    strcmp(word, synonyms[i].word) == 0)
			word = synonyms[i].means;
	for (t = c->t; t < c->t + c->n; t++)
		if (is_word(t) && strcmp(t->word, word) == 0)
			return t;
	for (t = c->t; prefixes && t < c->t + c->n; t++)
		if (is_word(t) && strncmp(t->word, word, strlen(word)) == 0 &&
		    grammar_shows(c, t) && strlen(word) >= shortest_prefix(t)) {
			*ambiguous = found != NULL;
			found = t;
		}
	return *ambiguous ? NULL : found;
}

static bool
accepts_value(const struct token *t, const char *word)
{
	const struct placeholder *p = find_placeholder(t->word);
	const char *error;

	switch (t->type) {
	case T_END:
	case T_WORD:
	case T_VALUE:
	case T_COMMAND:
		return false;
	case T_REST:
		return true;
	case T_AT:
		return word[0] == '@' && word[1] != '\0';
	case T_SECONDS:
		return duration_parse_seconds(word, SECONDS_MAX) != 0;
	case T_COUNT:
	case T_NUMBER:
		(void)strtonum(word, p->min, p->max, &error);
		return error == NULL;
	default:
		/*
		 * An empty word stands for an omitted value.  The rows that
		 * change a service share their SERVICE with an optional one.
		 */
		if (word[0] == '\0')
			return t->optional && t->type != T_SERVICE;
		return word[0] != '-';
	}
}

/* Where any command may follow, c may become the list of first words. */
static const struct token *
match(struct choices *c, const char *word, bool prefixes, bool *ambiguous)
{
	const struct token *t = match_word(c, word, prefixes, ambiguous);

	if (t != NULL || *ambiguous)
		return t;
	for (t = c->t; t < c->t + c->n; t++)
		if (accepts_value(t, word))
			return t;
	if (find_type(c, T_COMMAND) == NULL)
		return NULL;
	list_first_words(c);
	return match(c, word, prefixes, ambiguous);
}

/* Replaces the choices by those that follow the matched token in any row. */
static void
advance(struct choices *c, const struct token *matched)
{
	struct choices next = { .n = 0 };

	if (matched->type == T_REST)
		return;
	for (const struct token *t = c->t; t < c->t + c->n; t++) {
		if (t->type != matched->type ||
		    strcmp(t->word, matched->word) != 0)
			continue;
		add_rest(&next, t->form, t->rest);
		if (t->repeats)
			*add_token(&next, t->form, t->type) = *t;
	}
	*c = next;
}

static void
append_value(char *text, size_t size, const char *value)
{
	if (text[0] != '\0' && value[0] != '\0')
		strlcat(text, " ", size);
	strlcat(text, value, size);
}

static void
take(const struct token *t, const char *word, struct command *cmd)
{
	char number[16];

	if (t->type == T_AT)
		strlcpy(cmd->at, word + 1, sizeof(cmd->at));
	else if (t->form->run == NULL) /* watch */
		cmd->every = t->type == T_SECONDS ?
		    duration_parse_seconds(word, SECONDS_MAX) :
		    WATCH_SECONDS;
	else if (t->type == T_SECONDS)
		cmd->number = duration_parse_seconds(word, SECONDS_MAX);
	else if (t->type == T_COUNT)
		cmd->number = (unsigned)strtonum(word, 0, INT32_MAX, NULL);
	else if (t->type == T_NUMBER) {
		snprintf(number, sizeof(number), "%lld",
		    strtonum(word, 0, INT32_MAX, NULL));
		append_value(cmd->arg, sizeof(cmd->arg), number);
	} else if (t->type == T_TARGET)
		strlcpy(cmd->node, word, sizeof(cmd->node));
	else if (t->type == T_REST)
		cmd->nwords++;
	else if (t->type != T_WORD)
		append_value(cmd->arg, sizeof(cmd->arg),
		    t->type == T_VALUE ? t->word : word);
	else if (strcmp(t->word, "--force") == 0)
		cmd->force = true;
	else if (strcmp(t->word, "--cold") == 0)
		cmd->cold = true;
	else if (t->optional && t->word[0] == '-') {
		cmd->option = true;
		cmd->follow |= strcmp(t->word, "--follow") == 0;
	}
}

static const char *
nearest(const struct choices *c, const char *word)
{
	const char *near = NULL;
	unsigned best = spelling_limit(word);

	for (const struct token *t = c->t; t < c->t + c->n; t++)
		if (is_word(t) && spelling_closer(word, t->word, &best))
			near = t->word;
	return near;
}

/* What could stand there, if it begins like this. */
static void
expected(const struct choices *c, const char *begins, char *why, size_t whylen)
{
	const char *before = "; expected ";

	for (const struct token *t = c->t; t < c->t + c->n; t++) {
		if (!grammar_shows(c, t))
			continue;
		if (*begins != '\0' &&
		    (!is_word(t) ||
			strncmp(t->word, begins, strlen(begins)) != 0))
			continue;
		strlcat(why, before, whylen);
		strlcat(why, t->type == T_END ? "the end" : t->word, whylen);
		before = ", ";
	}
}

/* Finds a command with this word as its second or third: "node NODE standby". */
static bool
command_with(const char *word, char *text, size_t size)
{
	char copy[128], *w[WORDS_MAX];

	for (unsigned at = 1; at <= 2; at++)
		for (const struct form *f = forms; f < forms + nforms; f++) {
			if (f->syntax == NULL || (f->flags & HIDDEN) != 0)
				continue;
			strlcpy(copy, f->syntax, sizeof(copy));
			if (grammar_split(copy, w, WORDS_MAX) <= at ||
			    *word < 'a' || strcmp(w[at], word) != 0)
				continue;
			snprintf(text, size, "%.*s%s", (int)(w[at] - copy),
			    f->syntax, word);
			return true;
		}
	return false;
}

static void
refuse(const struct choices *c, const char *word, bool ambiguous, char *why,
    size_t whylen)
{
	const char *near = ambiguous ? NULL : nearest(c, word);
	char longer[64];

	if (!ambiguous && c->is_start &&
	    command_with(word, longer, sizeof(longer)))
		near = longer;
	snprintf(why, whylen, "%s \"%s\"",
	    ambiguous ? "ambiguous word" : "unknown word", word);
	if (near != NULL) {
		strlcat(why, "; did you mean \"", whylen);
		strlcat(why, near, whylen);
		strlcat(why, "\"?", whylen);
	} else if (ambiguous || !c->is_start)
		expected(c, ambiguous ? word : "", why, whylen);
	else
		strlcat(why, "; see: help", whylen);
}

/* An optional flag may be repeated. */
static bool
repeats_flag(const struct token *last, const char *word, bool prefixes)
{
	return last->optional && last->word[0] == '-' &&
	    strncmp(last->word, word, strlen(word) + !prefixes) == 0;
}

/* Takes the words into cmd, and leaves in c what may follow them. */
static bool
take_words(char *const *words, unsigned n, bool prefixes, struct choices *c,
    struct command *cmd, char *why, size_t whylen)
{
	struct token last = { .optional = false };
	const struct token *t;
	bool ambiguous;

	memset(cmd, 0, sizeof(*cmd));
	list_first_words(c);
	for (unsigned i = 0; i < n; i++) {
		t = match(c, words[i], prefixes, &ambiguous);
		if (t == NULL && repeats_flag(&last, words[i], prefixes))
			continue;
		if (t == NULL) {
			refuse(c, words[i], ambiguous, why, whylen);
			return false;
		}
		last = *t;
		take(t, words[i], cmd);
		advance(c, t);
	}
	return true;
}

bool
grammar_parse(char *const *words, unsigned n, bool prefixes,
    struct command *cmd, char *why, size_t whylen)
{
	char arg[sizeof(cmd->arg)];
	const struct token *end;
	struct choices c;

	if (!take_words(words, n, prefixes, &c, cmd, why, whylen))
		return false;
	end = find_type(&c, T_END);
	if (end == NULL) {
		snprintf(why, whylen, "the command is not complete");
		expected(&c, "", why, whylen);
		return false;
	}
	cmd->form = end->form;
	cmd->what = end->form->what;
	cmd->words = words + n - cmd->nwords;
	strlcpy(arg, end->form->arg != NULL ? end->form->arg : "", sizeof(arg));
	append_value(arg, sizeof(arg), cmd->arg);
	strlcpy(cmd->arg, arg, sizeof(cmd->arg));
	return true;
}

void
grammar_next(char *const *words, unsigned n, struct choices *c)
{
	struct command cmd;
	char why[8];

	if (!take_words(words, n, true, c, &cmd, why, sizeof(why)))
		c->n = 0;
}
