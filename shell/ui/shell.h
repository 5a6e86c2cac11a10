/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* What the sources of clustershell share. */

#ifndef SHELL_H
#define SHELL_H

#include <sys/types.h>

#include <stdio.h>

#include "ipc/down_note.h"
#include "base/compat.h"
#include "libclusterd/cl_row.h"

/* Exit codes (clustershell(8)); those from 64 on follow sysexits. */
enum {
	EX_DONE = 0, EX_FAILED = 1, EX_BAD_USAGE = 64, EX_BAD_FILE = 65,
	EX_NO_FILE = 66, EX_NO_DAEMON = 69,
	EX_TRY_AGAIN = 75, EX_DENIED = 77, EX_NO_OBJECT = 105,
	EX_NO_QUORUM = 106, EX_UNCONFIRMED = 107, EX_TIMEOUT = 124
};

struct command;
struct table;

struct shell {
	struct cl	*cl;		/* NULL: not connected */
	const char	*socket;	/* path in use */
	int		 error;		/* why it could not be connected */
	struct down_note down;		/* the daemon's explanation of it */
	bool		 json;
	bool		 wide;		/* all fields, on a terminal too */
	bool		 yes;		/* dangerous commands need no typing */
	bool		 keep_going;
	bool		 interactive;
	bool		 verbatim;	/* the command is in argv */
	bool		 in_place;	/* errors are a part of the answer */
	bool		 warns;		/* the command survives its errors */
	char		 at[64];	/* the node that is asked; "": this one */
	bool		 quit;
	FILE		*out;
	const struct table *changes;	/* of a refused check, for its JSON error */
	/* For the prompt and for completion; refreshed by shell_refresh(). */
	char		 node[33];
	uint64_t	 epoch, up, total;
	bool		 quorate;
	unsigned	 nnodes;
	struct {
		char	 name[33];
		bool	 up;
	} nodes[CL_NODES_MAX];
};

/* session.c: connects unless connected; EX_DONE or EX_NO_DAEMON. */
int	 shell_connect(struct shell *);
void	 shell_disconnect(struct shell *);
/* Drops a connection that the daemon has closed, so that the next use reconnects. */
void	 shell_check_connection(struct shell *);
void	 shell_refresh(struct shell *);
/* Says an error as text on stderr, or as a JSON object; returns exit. */
int	 shell_error(struct shell *, int exit, const char *code,
	    const char *fmt, ...) PRINTF_LIKE(4, 5);
/* Reports that shell_connect() has failed; returns EX_NO_DAEMON. */
int	 shell_unreachable(struct shell *);
/* Why there is no connection, and what to do about it. */
const char *shell_no_daemon(const struct shell *, int error);
/* The same for an errno of libclusterd, with the daemon's sentence if any. */
int	 shell_cl_error(struct shell *, int error, const char *text);

/* run.c: one command, once. */
int	 shell_do(struct shell *, const struct command *);
/* Runs "a; b" or several lines; returns the first failure's exit code. */
int	 shell_run(struct shell *, const char *line);

/* Why the command cannot be watched or sent to another node, or NULL. */
const char *shell_check(const struct command *);
/* One command, as the arguments of the program; they end with NULL. */
int	 shell_run_words(struct shell *, char *const *words, unsigned n);
int	 cmd_version(struct shell *, const struct command *);
int	 cmd_quit(struct shell *, const struct command *);

/* help.c: all commands, or the forms of one. */
int	 cmd_help(struct shell *, const struct command *);
struct choices;
/* For "?": the rows whose next word may begin like this. */
void	 help_print_choices(FILE *, const struct choices *, const char *begin);

/* interact.c: asks for one command after the other; the last one's exit code. */
int	 shell_interact(struct shell *);
/* From now on ^C ends what runs, not the shell, until interrupt_leave(). */
void	 interrupt_catch(void);
void	 interrupt_leave(void);
bool	 interrupt_seen(void);
/* A line from the terminal, without its newline; false: ^C, or the end. */
bool	 interrupt_or_line(char *line, size_t size);

enum form_flag {
	READ_ONLY	= 1 << 0,	/* `watch` and `@NODE` may run it */
	LOCAL		= 1 << 1,	/* but not `@NODE`: it reads files */
	LIVE		= 1 << 2,	/* a terminal watches it by default */
	NO_DAEMON	= 1 << 3,	/* it connects by itself, if at all */
	OWN_WORDS	= 1 << 4,	/* it checks the words behind its name */
	ANY_LENGTH	= 1 << 5,	/* ... and gets them all, also --wide */
	SHOWS_CHANGES	= 1 << 6,	/* the prompt shows them, and asks */
	HIDDEN		= 1 << 7	/* no help, completion or prefix */
};

/* A row of commands.c.  A row with only a help text is a heading. */
struct form {
	const char	*syntax;	/* see grammar.c */
	int		(*run)(struct shell *, const struct command *);
	const char	*what;		/* the query or request for the daemon */
	unsigned	 flags;
	const char	*arg;		/* precedes the values in command.arg */
	const char	*help;
	const char	*options;	/* lines of an option, two spaces, a text */
	const char	*warning;	/* if run calls shell_confirm() */
	const char	*example;	/* the arguments of clustershell */
};

extern const struct form forms[];
extern const unsigned nforms;

struct command {
	const struct form *form;
	const char	*what;		/* of the form */
	char		 arg[512];	/* the values, with spaces between */
	char		 node[64];	/* TARGET */
	unsigned	 number;	/* COUNT, PID or SECONDS; 0: none */
	bool		 force;		/* --force */
	bool		 cold;		/* --cold */
	bool		 option;	/* any other optional flag */
	bool		 follow;	/* that flag is --follow */
	bool		 wide;		/* the last word is --wide */
	char *const	*words;		/* for OWN_WORDS */
	unsigned	 nwords;
	unsigned	 every;		/* seconds: watched; 0: done once */
	char		 at[64];	/* the node to be asked, "all", or "" */
};

static inline bool
cmd_is(const struct command *cmd, const char *what)
{
	return strcmp(cmd->what, what) == 0;
}

/* grammar.c */
enum token_type {
	T_END = 0,	/* the command may end here */
	T_WORD,		/* a word or flag of the syntax */
	T_VALUE,	/* one of several words */
	T_NAME,		/* any name */
	T_NODE,
	T_TARGET,	/* a second node */
	T_LOST,		/* a node that is not up */
	T_AT,		/* @ and a node, or @all */
	T_SPACE,	/* the name of a lockspace */
	T_FS,		/* of a mounted volume */
	T_SERVICE,	/* of a service */
	T_FILE,		/* of a file or folder */
	T_CODE,		/* of a condition */
	T_NUMBER,	/* goes into command.arg */
	T_COUNT,	/* goes into command.number */
	T_SECONDS,	/* a duration of whole seconds */
	T_COMMAND,	/* any command follows, from its first word on */
	T_REST		/* any words, which the command checks itself */
};

struct token {
	enum token_type	 type;
	char		 word[24];	/* as in the syntax */
	bool		 optional, repeats;
	const struct form *form;
	const char	*rest;		/* of its syntax */
};

/* The tokens that may come next, in all rows that match so far. */
struct choices {
	bool		 is_start;	/* of a command */
	unsigned	 n;
	struct token	 t[256];
};

/*
 * Parses words. prefixes: unambiguous beginnings count as the word.  Returns
 * true, or false with a sentence in why.
 */
bool	 grammar_parse(char *const *words, unsigned n, bool prefixes,
	    struct command *, char *why, size_t whylen);
/* The tokens that may follow these words; none if the words are wrong. */
void	 grammar_next(char *const *words, unsigned n, struct choices *);
/* False for a hidden token, and for the repetition of a word in the list. */
bool	 grammar_shows(const struct choices *, const struct token *);
#define WORDS_MAX 16 /* of a command */
/* Splits a line in place; returns the number of words, or max + 1: too many. */
unsigned grammar_split(char *line, char **words, unsigned max);

/* candidates.c: what may stand at that place of a line. */
void	 candidates_at(const char *line, size_t end, struct choices *);
/* Calls fn for each word there that begins so; true: or the name of a file. */
bool	 candidates_list(struct shell *, const struct choices *,
	    const char *begin, void (*fn)(void *, const char *), void *arg);
/* For the end of a line of another shell; EX_NO_FILE: or the name of a file. */
int	 candidates_print(struct shell *, const char *line);
/* complete.c */
void	 complete_init(struct shell *);

/*
 * pager.c: the text through a program and its arguments, until that ends.  False:
 * it could not be started, and has shown nothing.
 */
bool	 pager_show(const char *command, const char *text, size_t len);
/* Prints the text, through $PAGER if it is longer than the screen. */
void	 pager_print(const char *text, size_t len);
struct pipeline {
	pid_t	 pid;
	int	 terminal;	/* the earlier standard output */
	void	(*on_pipe)(int);
};
/* Sends the standard output to a line of sh(1); false with errno. */
bool	 pipeline_open(struct pipeline *, const char *line);
/* Waits for that line to end; true if it has succeeded. */
bool	 pipeline_close(const struct pipeline *);
/* Sleeps until a signal or the timeout; false if the output has lost its reader. */
bool	 pipeline_pause(int ms);

/* cmd_remote.c: a question to clusterd, or through it to the node of sh->at. */
int	 shell_show(struct shell *, const char *what, const char *arg,
	    bool (*row)(void *, const struct cl_field *, unsigned), void *rowarg);
int	 cmd_at(struct shell *, const struct command *);
/* watch.c: until ^C */
int	 cmd_watch(struct shell *, const struct command *);
/* The lines that `watch` has for an answer; 0: it cannot move the cursor. */
unsigned watch_lines(void);

/* cmd_show.c, cmd_act.c, cmd_config.c, cmd_fence.c: exit codes. */
int	 cmd_show(struct shell *, const struct command *);
/* Asks the daemon; *t is the answer, also when it is empty. */
int	 cmd_ask(struct shell *, const char *what, const char *arg,
	    struct table **t);
int	 cmd_fence(struct shell *, const struct command *);
int	 cmd_fence_test(struct shell *, const struct command *);
int	 cmd_fence_history(struct shell *, const struct command *);
int	 cmd_fs(struct shell *, const struct command *);
int	 cmd_top(struct shell *, const struct command *);
struct file_users {
	char	 path[256];	/* as the last program opened it */
	char	 programs[256];	/* "name (pid), ..." */
	uint64_t pid;		/* set by the caller, to learn ... */
	char	 command[32];	/* its name, if it is one of them */
};
/* On this node only.  A timeout clears *patient, and then no path is searched. */
void	 fs_find_users(const struct shell *, const char *mount, uint64_t inode,
	    struct file_users *, bool *patient);
/* Copies rows that have a mount and an inode, and adds path and programs if known. */
struct table *fs_with_users(const struct shell *, const struct table *);
int	 cmd_config(struct shell *, const struct command *);
/* The warnings of the daemon's file.  NULL counts as none. */
struct table *config_read_warnings(struct shell *);
void	 config_print_warnings(FILE *, const struct table *);
bool	 config_agreed(struct shell *, const struct command *);
/* config_edit.c, config_show.c */
int	 cmd_config_edit(struct shell *, const struct command *);
int	 cmd_config_show(struct shell *, const struct command *);
/* import.c, export_corosync.c, cmd_new.c: without the daemon. */
int	 cmd_export_corosync(struct shell *, const struct command *);
int	 cmd_import(struct shell *, const struct command *);
int	 cmd_new(struct shell *, const struct command *);
/* Reports a name that is no node, before a question about it; an exit code. */
int	 cmd_check_node(struct shell *, const struct command *);
/* Is it `fence NODE` with a node that has the name of a later word? */
bool	 cmd_names_node(struct shell *, char *const *words, unsigned n,
	    struct command *);
int	 cmd_status(struct shell *, const struct command *);
int	 cmd_events(struct shell *, const struct command *);
int	 cmd_act(struct shell *, const struct command *);
/*
 * A row with a warning needs --yes, or its value typed again.  Returns EX_DONE,
 * or reports the refusal.
 */
int	 shell_confirm(struct shell *, const struct command *);
int	 cmd_wait(struct shell *, const struct command *);
/* Asks without reporting an error; NULL: there is no row. */
struct table *cmd_ask_rows(struct shell *, const char *what);
/* cmd_lock.c */
int	 cmd_lock(struct shell *, const struct command *);
int	 cmd_purge(struct shell *, const struct command *);
/* cmd_jobs.c */
int	 cmd_jobs(struct shell *, const struct command *);
/* The jobs that run or wait on that node, with blanks between. */
void	 jobs_list_names(struct shell *, const char *node, char *text, size_t);
/* cmd_guest.c */
/*
 * Migrates the guests of a node before its standby.  The node then accepts no
 * guest until guests_admit(), or until the shell ends.
 */
struct evacuation {
	bool		 cold, forced;	/* the caller sets these */
	bool		 has_guests;	/* the cluster */
	unsigned	 moved;
	uint16_t	 closed;	/* the node's id, or 0 */
};
int	 guests_vacate(struct shell *, const char *node, struct evacuation *);
void	 guests_admit(struct shell *, const struct evacuation *);
/* Migrates the node's own guests back to it. */
int	 guests_return(struct shell *, const char *node);
int	 cmd_guest_return(struct shell *, const struct command *);

/* cmd_service.c */
int	 cmd_service(struct shell *, const struct command *);
/* 0 if it runs on any node, EAGAIN with its state in why, or another error. */
int	 service_check_running(struct shell *, const char *name, char *why,
	    size_t);
/* Adds the node's services to held, if any; refuses one that cannot move. */
int	 services_check_standby(struct shell *, const struct command *,
	    struct table *held);
/* Waits for those services, and adds their new rows to moved. */
int	 services_await_standby(struct shell *, const struct table *held,
	    struct table *moved);
int	 services_report_standby(struct shell *, const struct command *,
	    const struct table *moved);
void	 services_print_line(FILE *, const struct table *);
void	 service_print_reasons(FILE *, const struct table *service,
	    const struct table *nodes);
/* cmd_gateway.c */
int	 cmd_gateway_run(struct shell *, const struct command *);
void	 gateway_line(FILE *, const struct table *);
bool	 gateway_listens(struct shell *, char *why, size_t);
/* Fails if programs use the gateway of that node; "": of any node. */
int	 gateway_refuses_stop(struct shell *, const char *node);
/* cmd_maintenance.c */
int	 cmd_standby(struct shell *, const struct command *);
/* True: the text names the programs on that node's volumes, or a timeout. */
bool	 node_has_users(struct shell *, const char *node, char *text, size_t);
bool	 cluster_has_users(struct shell *, char *text, size_t size);
/* cmd_health.c: neither needs a daemon, and health has exit codes of its own. */
int	 cmd_health(struct shell *, const struct command *);
int	 cmd_explain(struct shell *, const struct command *);
int	 cmd_why(struct shell *, const struct command *);
int	 cmd_waiting(struct shell *, const struct command *);
/*
 * lock_waits.c: a row in waits for each waiter and holder, and one in unknown for what a
 * node does not tell; without --json it prints them, too.  0, or an error of libclusterd.
 * only: a lockspace, or "" for all; NULL: the short list of `why lock`, without mounts.
 */
int	 lock_waits(struct shell *, const char *only, struct table *waits,
	    struct table *unknown);
/* cmd_capture.c, cmd_report.c: with their own words. */
int	 cmd_report(struct shell *, const struct command *);
int	 cmd_capture(struct shell *, const struct command *);
/* cmd_setup.c */
int	 cmd_setup(struct shell *, const struct command *);
int	 cmd_check_links(struct shell *, const struct command *);
/* cmd_facts.c, cmd_edit.c */
int	 cmd_facts(struct shell *, const struct command *);
int	 cmd_edit(struct shell *, const struct command *);

/* out_text.c, out_json.c: an answer as a table, or as one JSON line. */
struct table *table_new(void);
void	 table_free(struct table *);
bool	 table_row(void *table, const struct cl_field *, unsigned n);
unsigned table_rows(const struct table *);
const struct cl_field *table_get(const struct table *, unsigned row,
	    unsigned *n);
/* New fields; an empty text is null. */
struct cl_field text_field(const char *name, const char *text);
struct cl_field number_field(const char *name, uint64_t);
/* Fields up to that one: what follows is for programs. */
unsigned field_until(const struct cl_field *, unsigned n, const char *name);

/* color.c: escape sequences around what is wrong, or "". */
enum color { COLOR_NONE = 0, COLOR_WARNING, COLOR_ERROR };
void	 color_init(void);
/* Of the terminal that the answers go to; 0: they do not. */
unsigned shell_columns(void);
const char *color_begin(enum color);
const char *color_end(enum color);
/* What a word in a column of that name is. */
enum color color_of(const char *field, const char *text);

/* columns: of the terminal; 0: as many as it takes. */
void	 text_table(FILE *, const struct table *, unsigned columns);
/*
 * Only the named columns, NULL: all.  One with "?" before its name is left out if no row
 * has a value.  A cell without room in its line stands below that line.
 */
void	 text_short_table(FILE *, const struct table *, const char *names,
	    unsigned columns);
/* columns.c: the answer to a question; short on a terminal, unless --wide. */
void	 shell_table(const struct shell *, const char *what, const struct table *);
/*
 * The next character of UTF-8: its length, or 0 when it is malformed or a
 * control character.  Text from elsewhere is never trusted with a terminal.
 */
unsigned text_rune(const char *);
/* Copies with '?' for each byte that text_rune() refuses. */
void	 text_clean(char *dst, size_t size, const char *src);
/*
 * fit.c: writes clean text of at most so many columns; a longer one loses its
 * beginning.  Returns the columns used.
 */
unsigned text_fit(FILE *, const char *, unsigned columns);
/* Formats, cleans, and writes one line; several where a terminal is too narrow. */
void	 text_line(FILE *, const char *fmt, ...) PRINTF_LIKE(2, 3);
/* The same with a tint. */
void	 text_colored(FILE *, enum color, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* "12.4s", "0.21ms"; size of dst 16 at least. */
void	 text_duration(char *dst, size_t size, uint64_t us);
/* As df -h. */
void	 text_bytes(char *dst, size_t size, uint64_t bytes);
void	 text_time(char *dst, size_t size, uint64_t wall_us);

void	 json_table(FILE *, const struct shell *, const char *command,
	    const struct table *);
/* ... with more rows under a name of their own; NULL: none. */
void	 json_tables(FILE *, const struct shell *, const char *command,
	    const struct table *, const char *name, const struct table *more);
struct json_member {
	const char	*name;
	const struct table *rows;
};
void	 json_members(FILE *, const struct shell *, const char *command,
	    const struct table *, const struct json_member *, unsigned n);
/* The start of an answer, up to the value of "data". */
void	 json_begin(FILE *, const struct shell *, const char *command);
void	 json_rows(FILE *, const struct table *);
void	 json_string(FILE *, const char *);

/*
 * Compares the field "name" of two locks with the same "resource".  An earlier
 * daemon lacks that field.
 */
static inline bool
lock_names_match(const char *a, const char *b)
{
	return a[0] == '\0' || b[0] == '\0' || strcmp(a, b) == 0;
}

#endif /* SHELL_H */
