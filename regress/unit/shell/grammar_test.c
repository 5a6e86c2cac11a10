/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that the shell's tables accept every documented command, refuse the
 * rest with the words that were expected, and that shortened words work only
 * where they are allowed and unambiguous.
 */

#include <atf-c.h>

#include "shell/ui/shell.h"

static bool
parse(const char *line, bool prefixes, struct command *cmd, char *why)
{
	char copy[256], *words[16];
	unsigned n;

	strlcpy(copy, line, sizeof(copy));
	n = grammar_split(copy, words, 16);
	ATF_REQUIRE(n <= 16);
	return grammar_parse(words, n, prefixes, cmd, why, 512);
}

/* What each line is. */
static const struct {
	const char *line;
	int (*run)(struct shell *, const struct command *);
	const char *what, *arg;
	unsigned number;
	bool option;
} lines[] = {
	{ "status", cmd_status, "status", "", 0, false },
	{ "nodes", cmd_show, "nodes", "", 0, false },
	{ "node alpha", cmd_show, "nodes", "alpha", 0, false },
	{ "node alpha leave", cmd_act, "node-leave", "alpha", 0, false },
	{ "health", cmd_health, "health", "", 0, false },
	{ "explain", cmd_explain, NULL, "", 0, false },
	{ "locks --waiting", cmd_waiting, NULL, "", 0, false },
	{ "locks --waiting db", cmd_waiting, NULL, "db", 0, false },
	{ "why fs", cmd_why, "fs", "", 0, false },
	{ "top", cmd_top, NULL, "", 0, false },
	{ "top data", cmd_top, NULL, "data", 0, false },
	{ "why config", cmd_why, "config", "", 0, false },
	{ "watch nodes", cmd_show, "nodes", "", 0, false },
	{ "@beta nodes", cmd_show, "nodes", "", 0, false },
	{ "watch 9 @all status", cmd_status, "status", "", 0, false },
	{ "watch 9s status", cmd_status, "status", "", 0, false },
	{ "wait fs data 2m", cmd_wait, NULL, "data", 120, false },
	{ "fs data", cmd_fs, "fs", "data", 0, false },
	{ "watch 5 log 3", cmd_events, "log", "", 3, false },
	{ "why node beta", cmd_why, "node", "beta", 0, false },
	{ "explain NODE_LOST", cmd_explain, NULL, "NODE_LOST", 0, false },
	{ "links", cmd_show, "links", "", 0, false },
	{ "timers", cmd_show, "timers", "", 0, false },
	{ "quorum", cmd_show, "quorum", "", 0, false },
	{ "quorum expected 3", cmd_act, "quorum-expected", "3", 0, false },
	{ "quorum votes beta 0", cmd_act, "quorum-votes", "beta 0", 0, false },
	{ "quorum votes beta 255", cmd_act, "quorum-votes", "beta 255", 0,
	    false },
	{ "quorum options", cmd_show, "quorum-options", "", 0, false },
	{ "quorum set last_man_standing true", cmd_act, "quorum-set",
	    "last_man_standing true", 0, false },
	{ "quorum set tie_breaker lowest", cmd_act, "quorum-set",
	    "tie_breaker lowest", 0, false },
	{ "quorum set tie_breaker beta gamma alpha", cmd_act, "quorum-set",
	    "tie_breaker beta gamma alpha", 0, false },
	{ "quorum set device_votes 0", cmd_act, "quorum-set", "device_votes 0",
	    0, false },
	{ "quorum reset", cmd_act, "quorum-reset", "", 0, false },
	{ "reload", cmd_act, "reload", "", 0, false },
	{ "config history", cmd_config, "config-history", "", 0, false },
	{ "config diff", cmd_config, "config-diff", "", 0, false },
	{ "config diff 3 5", cmd_config, "config-diff", "3 5", 0, false },
	{ "config rollback 3", cmd_act, "config-rollback", "3", 0, false },
	{ "reload --check", cmd_config, "config-check", "", 0, false },
	{ "quorum unblock", cmd_act, "quorum-unblock", "", 0, false },
	{ "quorum override", cmd_act, "quorum-override", "", 0, false },
	{ "lockspaces", cmd_show, "lockspaces", "", 0, false },
	{ "locks", cmd_show, "locks", "", 0, false },
	{ "locks data", cmd_show, "locks", "data", 0, false },
	{ "plocks data", cmd_show, "plocks", "data", 0, false },
	{ "fence", cmd_fence, "fence", "", 0, false },
	{ "fence test", cmd_fence_test, "fence-tests", "", 0, false },
	{ "fence test ipmi-beta", cmd_fence_test, "fence-tests", "ipmi-beta", 0,
	    false },
	{ "fence plan beta", cmd_show, "fence-plan", "beta", 0, false },
	{ "fence history", cmd_fence_history, "fence-history", "", 0, false },
	{ "fence history 5", cmd_fence_history, "fence-history", "", 5, false },
	{ "fence beta", cmd_act, "fence", "beta", 0, false },
	{ "fence confirm beta", cmd_act, "fence-confirm", "beta", 0, false },
	{ "fs", cmd_fs, "fs", "", 0, false },
	{ "events", cmd_events, "events", "", 0, false },
	{ "events 20", cmd_events, "events", "", 20, false },
	{ "events 20 --follow", cmd_events, "events", "", 20, true },
	{ "log --follow", cmd_events, "log", "", 0, true },
	{ "groups", cmd_show, "groups", "", 0, false },
	{ "channels", cmd_show, "channels", "", 0, false },
	{ "levels", cmd_show, "levels", "", 0, false },
	{ "barriers", cmd_show, "barriers", "", 0, false },
	{ "kv", cmd_show, "kv", "", 0, false },
	{ "ports", cmd_show, "ports", "", 0, false },
	{ "key", cmd_show, "key", "", 0, false },
	{ "key status", cmd_show, "key", "", 0, false },
	{ "key add", cmd_act, "key-add", "", 0, false },
	{ "key use", cmd_act, "key-use", "", 0, false },
	{ "key drop", cmd_act, "key-drop", "", 0, false },
	{ "key drop absent", cmd_act, "key-drop", "absent", 0, false },
	{ "key abort", cmd_act, "key-abort", "", 0, false },
	{ "kv app.", cmd_show, "kv", "app.", 0, false },
	{ "wait quorum", cmd_wait, NULL, "", 0, false },
	{ "wait quorum 30", cmd_wait, NULL, "", 30, false },
	{ "wait service db 5m", cmd_wait, "service", "db", 300, false },
	{ "service", cmd_show, "services", "", 0, false },
	{ "watch services db", cmd_show, "services", "db", 0, false },
	{ "service stop", cmd_show, "services", "stop", 0, false },
	{ "service db move beta", cmd_service, "service-move", "db", 0, false },
	{ "service db stop", cmd_service, "service-stop", "db", 0, false },
	{ "service db start", cmd_service, "service-start", "db", 0, false },
	{ "why service db", cmd_why, "service", "db", 0, false },
	{ "help", cmd_help, NULL, "", 0, false },
	{ "help fence", cmd_help, NULL, "fence", 0, false },
	{ "quit", cmd_quit, NULL, "", 0, false },
	{ "exit", cmd_quit, NULL, "", 0, false },
	{ "version", cmd_version, NULL, "", 0, false },
};

ATF_TC_WITHOUT_HEAD(commands);
ATF_TC_BODY(commands, tc)
{
	struct command cmd;
	char why[512];
	unsigned i;

	for (i = 0; i < NITEMS(lines); i++) {
		ATF_REQUIRE_MSG(parse(lines[i].line, false, &cmd, why),
		    "%s: %s", lines[i].line, why);
		ATF_CHECK_EQ_MSG(lines[i].run, cmd.form->run, "%s",
		    lines[i].line);
		ATF_CHECK_STREQ(lines[i].arg, cmd.arg);
		ATF_CHECK_EQ(lines[i].number, cmd.number);
		ATF_CHECK_EQ(lines[i].option, cmd.option);
		if (lines[i].what != NULL)
			ATF_CHECK_STREQ(lines[i].what, cmd.what);
	}
}

ATF_TC_WITHOUT_HEAD(refused);
ATF_TC_BODY(refused, tc)
{
	static const struct {
		const char *line, *why;
	} table[] = {
		{ "stat", "unknown word \"stat\"" },
		{ "staus", "unknown word \"staus\"; did you mean \"status\"?" },
		{ "standby beta", "did you mean \"node NODE standby\"?" },
		{ "stop", "did you mean \"cluster stop\"?" },
		{ "dance", "unknown word \"dance\"; see: help" },
		{ "quorum vots beta 1", "did you mean \"votes\"?" },
		{ "node", "not complete; expected NODE" },
		{ "node alpha go", "expected the end, standby, resume, leave" },
		{ "fence confirm", "not complete" },
		{ "fence confirm beta now", "unknown word \"now\"" },
		{ "quorum expected", "not complete; expected TOTAL" },
		{ "quorum expected 0", "unknown word \"0\"" },
		{ "quorum votes beta 256", "unknown word \"256\"" },
		{ "quorum override now", "unknown word \"now\"" },
		{ "quorum set",
		    "not complete; expected wait_for_all, "
		    "two_node, last_man_standing, downscale, "
		    "tie_breaker, device_votes" },
		{ "quorum set downscale",
		    "not complete; expected true, false" },
		{ "quorum set downscale yes", "expected true, false" },
		{ "quorum set tie_breaker none beta", "unknown word \"beta\"" },
		{ "quorum set tie_breaker",
		    "expected none, lowest, highest, NODE" },
		{ "quorum set device_votes 256", "unknown word \"256\"" },
		{ "quorum set three_node true", "unknown word \"three_node\"" },
		{ "events many", "unknown word \"many\"" },
		{ "wait quorum 0", "unknown word \"0\"" },
		{ "nodes --all", "unknown word \"--all\"" },
	};
	struct command cmd;
	char why[512];
	unsigned i;

	for (i = 0; i < NITEMS(table); i++) {
		ATF_REQUIRE_MSG(!parse(table[i].line, false, &cmd, why), "%s",
		    table[i].line);
		ATF_CHECK_MSG(strstr(why, table[i].why) != NULL,
		    "\"%s\" says: %s", table[i].line, why);
	}
}

ATF_TC_WITHOUT_HEAD(prefixes);
ATF_TC_BODY(prefixes, tc)
{
	struct command cmd;
	char why[512];

	ATF_CHECK(parse("st", true, &cmd, why));
	ATF_CHECK_STREQ("status", cmd.what);
	ATF_CHECK(parse("watch s", true, &cmd, why));
	ATF_CHECK_STREQ("status", cmd.what);
	ATF_CHECK(parse("se s m s", true, &cmd, why));
	ATF_CHECK_STREQ("service-move", cmd.what);
	ATF_CHECK_STREQ("s", cmd.arg);
	ATF_CHECK_STREQ("s", cmd.node);
	ATF_CHECK(!parse("st", false, &cmd, why));
	ATF_CHECK(!parse("lo", true, &cmd, why));
	ATF_CHECK(strstr(why, "ambiguous") != NULL);
	/* "config e" was unambiguous before "config edit". */
	ATF_CHECK(parse("config e", true, &cmd, why));
	ATF_CHECK_EQ(cmd_export_corosync, cmd.form->run);
	ATF_CHECK(parse("config ed", true, &cmd, why));
	ATF_CHECK_EQ(cmd_config_edit, cmd.form->run);
	/* A whole word wins over the longer one that begins like it. */
	ATF_CHECK(parse("node alpha", true, &cmd, why));
	ATF_CHECK_STREQ("alpha", cmd.arg);
}

/* The first words of each release; a new release adds its list. */
static const char *const released[] = {
	"status nodes node links timers quorum key reload groups channels "
	"levels barriers kv ports lockspaces locks fence fs events log wait "
	"help version quit",
	"status health explain why nodes node links capture timers quorum key "
	"reload config groups channels levels barriers kv ports lockspaces "
	"locks plocks fence fs events log wait watch help version quit",
	"status health explain why report nodes node cluster links capture "
	"timers quorum provider key reload config groups channels levels "
	"barriers kv ports lockspaces locks purge lock plocks fence fs events "
	"log wait watch help version quit",
	"status health explain why report nodes node cluster links capture "
	"timers quorum provider key reload config groups channels levels "
	"barriers kv ports lockspaces locks purge lock jobs plocks fence fs "
	"top mount umount events log wait watch help version quit",
};

/* Each prefix that fits only this one of the words must still select it. */
static void
check_prefixes(const char *word, char *const *words, unsigned n)
{
	char prefix[32], first[32];
	struct choices c;
	const char *syntax;
	unsigned fits;

	for (size_t len = 1; len <= strlen(word); len++) {
		fits = 0;
		for (unsigned i = 0; i < n; i++)
			fits += strncmp(words[i], word, len) == 0;
		if (fits > 1 && word[len] != '\0')
			continue;
		strlcpy(prefix, word, len + 1);
		grammar_next((char *[]){ prefix }, 1, &c);
		syntax = c.n > 0 ? c.t[0].form->syntax : "";
		strlcpy(first, syntax, strcspn(syntax, " ") + 1);
		ATF_CHECK_MSG(strcmp(first, word) == 0,
		    "\"%s\" meant %s: add it to synonyms in grammar.c", prefix,
		    word);
	}
}

ATF_TC_WITHOUT_HEAD(released_prefixes);
ATF_TC_BODY(released_prefixes, tc)
{
	char copy[512], *words[64];
	unsigned n;

	for (unsigned i = 0; i < NITEMS(released); i++) {
		strlcpy(copy, released[i], sizeof(copy));
		n = grammar_split(copy, words, NITEMS(words));
		ATF_REQUIRE(n <= NITEMS(words));
		for (unsigned k = 0; k < n; k++)
			check_prefixes(words[k], words, n);
	}
}

/* An unset variable of a script gives an empty word, written as _ here. */
ATF_TC_WITHOUT_HEAD(empty_words);
ATF_TC_BODY(empty_words, tc)
{
	static const struct {
		const char *line;
		bool valid;
	} table[] = { { "service _ stop", false }, { "why node _", false },
		{ "service db move _", false }, { "quorum votes _ 3", false },
		{ "fence _", false }, { "wait fs _", false }, { "kv _", true },
		{ "locks _", true }, { "fence test _", true },
		{ "lock job -- echo _", true } };
	char copy[64], why[512], *words[WORDS_MAX];
	struct command cmd;
	unsigned n;

	for (unsigned i = 0; i < NITEMS(table); i++) {
		strlcpy(copy, table[i].line, sizeof(copy));
		n = grammar_split(copy, words, WORDS_MAX);
		copy[strcspn(table[i].line, "_")] = '\0';
		ATF_CHECK_EQ_MSG(table[i].valid,
		    grammar_parse(words, n, false, &cmd, why, sizeof(why)),
		    "%s", table[i].line);
	}
}

ATF_TC_WITHOUT_HEAD(watched_flags);
ATF_TC_BODY(watched_flags, tc)
{
	struct command cmd;
	char why[512];

	ATF_REQUIRE(parse("watch events --follow", false, &cmd, why));
	ATF_CHECK(shell_check(&cmd) != NULL);
	ATF_REQUIRE(parse("@beta log --follow", false, &cmd, why));
	ATF_CHECK(shell_check(&cmd) != NULL);
	/* A command with any other flag finishes by itself. */
	ATF_REQUIRE(parse("watch @beta links", false, &cmd, why));
	cmd.option = true;
	ATF_CHECK(shell_check(&cmd) == NULL);
}

ATF_TC_WITHOUT_HEAD(help_topics);
ATF_TC_BODY(help_topics, tc)
{
	static const char *const table[][2] = { { "exit", "  quit " },
		{ "services", "  service [SERVICE] " }, { "lev", "  levels " },
		{ "s", "  status " }, { "lo", "no command \"lo\"" } };
	struct shell sh = { .out = NULL };
	struct command cmd;
	char *text;
	size_t len;

	for (unsigned i = 0; i < NITEMS(table); i++) {
		strlcpy(cmd.arg, table[i][0], sizeof(cmd.arg));
		ATF_REQUIRE((sh.out = open_memstream(&text, &len)) != NULL);
		(void)cmd_help(&sh, &cmd);
		ATF_REQUIRE_EQ(0, fclose(sh.out));
		ATF_CHECK_MSG(strstr(text, table[i][1]) == text, "%s", text);
		free(text);
	}
}

ATF_TC_WITHOUT_HEAD(completion);
ATF_TC_BODY(completion, tc)
{
	char *words[] = { (char[]){ "fence" }, (char[]){ "confirm" } };
	struct choices c;

	grammar_next(words, 0, &c);
	ATF_CHECK_STREQ("status", c.t[0].word);
	grammar_next(words, 2, &c);
	ATF_REQUIRE_EQ(1, c.n);
	ATF_CHECK_EQ(T_LOST, c.t[0].type);
	words[1] = (char[]){ "--bogus" };
	grammar_next(words, 2, &c);
	ATF_CHECK_EQ(0, c.n);
}

/* Writes a command for the syntax, with or without its optional words. */
static void
fill_syntax(const char *syntax, bool optional, char *line, size_t size)
{
	char copy[128], *words[WORDS_MAX], *w;
	unsigned n;

	strlcpy(copy, syntax, sizeof(copy));
	n = grammar_split(copy, words, WORDS_MAX);
	line[0] = '\0';
	for (unsigned i = 0; i < n; i++) {
		if (*words[i] == '[' && !optional)
			continue;
		w = words[i] + (*words[i] == '[');
		w[strcspn(w, "|].")] = '\0';
		strlcat(line,
		    strcmp(w, "COMMAND") == 0  ? "status" :
			*w >= 'A' && *w <= 'Z' ? "5" :
						 w,
		    size);
		strlcat(line, " ", size);
	}
}

/* The parser would misread these rows. */
static void
check_syntax(const struct form *f)
{
	char copy[128], *words[WORDS_MAX];
	unsigned n, flags = 0;

	strlcpy(copy, f->syntax, sizeof(copy));
	n = grammar_split(copy, words, WORDS_MAX);
	for (unsigned i = 0; i < n && (f->flags & OWN_WORDS) == 0; i++) {
		ATF_CHECK_MSG(*words[i] != '[' || strchr(words[i], ']') != NULL,
		    "%s: brackets hold one word; write two rows", f->syntax);
		flags += strncmp(words[i], "[-", 2) == 0 &&
		    strcmp(words[i], "[--force]") != 0;
	}
	ATF_CHECK_MSG(flags <= 1, "%s: two flags would share command.option",
	    f->syntax);
}

static void
check_warning(const struct form *f)
{
	static const char *const dangerous[] = { "node NODE leave [--force]",
		"cluster stop [--force]", "key drop absent",
		"fence confirm LOST_NODE", "fence NODE", "quorum unblock",
		"quorum override", "purge LOCKSPACE [PID]" };
	const bool confirms = f->run == cmd_act || f->run == cmd_purge;
	bool listed = false;

	for (unsigned i = 0; i < NITEMS(dangerous); i++)
		listed |= strcmp(dangerous[i], f->syntax) == 0;
	ATF_CHECK_EQ_MSG(listed, f->warning != NULL,
	    "%s: exactly the rows in dangerous[] have a warning", f->syntax);
	ATF_CHECK_MSG(confirms || f->warning == NULL,
	    "%s: its function does not call shell_confirm()", f->syntax);
	ATF_CHECK_MSG(!confirms || (f->flags & READ_ONLY) == 0,
	    "%s: a request is not READ_ONLY", f->syntax);
}

/* No row hides another, and the help of each word has a valid example. */
ATF_TC_WITHOUT_HEAD(rows);
ATF_TC_BODY(rows, tc)
{
	char line[256], why[512], *text, *example;
	struct shell sh = { .out = NULL };
	struct command cmd;
	size_t len;
	bool yes;

	for (const struct form *f = forms; f < forms + nforms; f++) {
		ATF_REQUIRE(f->help != NULL);
		if (f->syntax == NULL)
			continue;
		check_syntax(f);
		check_warning(f);
		if ((f->flags & HIDDEN) != 0)
			continue;
		for (int optional = 0; optional < 2; optional++) {
			fill_syntax(f->syntax, optional, line, sizeof(line));
			ATF_REQUIRE_MSG(parse(line, false, &cmd, why), "%s: %s",
			    line, why);
			ATF_CHECK_MSG(cmd.form == f || f->run == NULL, "%s",
			    line);
		}
		strlcpy(cmd.arg, f->syntax, strcspn(f->syntax, " ") + 1);
		ATF_REQUIRE((sh.out = open_memstream(&text, &len)) != NULL);
		(void)cmd_help(&sh, &cmd);
		ATF_REQUIRE_EQ(0, fclose(sh.out));
		ATF_REQUIRE(strstr(text, "Example:\n  clustershell ") != NULL);
		for (char *rest = text;
		     (example = strsep(&rest, "\n")) != NULL;) {
			if (strncmp(example, "  clustershell ", 15) != 0)
				continue;
			yes = strncmp(example + 15, "--yes ", 6) == 0;
			ATF_REQUIRE_MSG(parse(example + (yes ? 21 : 15), false,
					    &cmd, why),
			    "%s: %s", example, why);
			ATF_CHECK_EQ_MSG(yes, cmd.form->warning != NULL, "%s",
			    example);
		}
		free(text);
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, commands);
	ATF_TP_ADD_TC(tp, refused);
	ATF_TP_ADD_TC(tp, prefixes);
	ATF_TP_ADD_TC(tp, released_prefixes);
	ATF_TP_ADD_TC(tp, empty_words);
	ATF_TP_ADD_TC(tp, watched_flags);
	ATF_TP_ADD_TC(tp, help_topics);
	ATF_TP_ADD_TC(tp, completion);
	ATF_TP_ADD_TC(tp, rows);
	return atf_no_error();
}
