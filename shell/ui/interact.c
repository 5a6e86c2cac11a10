/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The interactive shell: prompt and history.  ^C cancels the current line or
 * command, never the shell.
 */

#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <termios.h>
#include <unistd.h>

#include <readline/history.h>
#include <readline/readline.h>

#include "shell.h"

#define HISTORY_MAX 1000

static volatile sig_atomic_t interrupted, resized, suspended, continued;
/* The shell whose command is running; ^C interrupts its request. */
static const struct shell *volatile at_work;
static struct sigaction before;

static void
on_interrupt(int sig)
{
	int saved = errno;

	(void)sig;
	interrupted = 1;
	if (at_work != NULL) {
		/* Start a new line after the "^C". */
		(void)!write(STDERR_FILENO, "\n", 1);
		if (at_work->cl != NULL)
			cl_interrupt(at_work->cl);
	}
	errno = saved;
}

static void
on_terminal_signal(int sig)
{
	resized |= sig == SIGWINCH;
	suspended |= sig == SIGTSTP;
	continued |= sig == SIGCONT;
}

void
interrupt_catch(void)
{
	struct sigaction sa = { .sa_handler = on_interrupt };

	interrupted = 0;
	(void)sigaction(SIGINT, &sa, &before);
}

void
interrupt_leave(void)
{
	(void)sigaction(SIGINT, &before, NULL);
}

bool
interrupt_seen(void)
{
	return interrupted != 0;
}

/* It reads single bytes, so that it takes the whole line and nothing more. */
bool
interrupt_or_line(char *line, size_t size)
{
	struct pollfd pfd = { .fd = STDIN_FILENO, .events = POLLIN };
	sigset_t ours, theirs;
	size_t len = 0;
	char c = '\0';

	fflush(stdout);
	/* SIGINT may arrive before we wait. */
	sigemptyset(&ours);
	sigaddset(&ours, SIGINT);
	(void)sigprocmask(SIG_BLOCK, &ours, &theirs);
	while (c != '\n' && !interrupted) {
		if (ppoll(&pfd, 1, NULL, &theirs) <= 0)
			continue;
		if (read(STDIN_FILENO, &c, 1) != 1)
			break;
		if (c != '\n' && c != '\r' && len + 1 < size)
			line[len++] = c;
	}
	line[len] = '\0';
	(void)sigprocmask(SIG_SETMASK, &theirs, NULL);
	return c == '\n';
}

static int
run_line(struct shell *sh, const char *line)
{
	int ex;

	interrupted = 0;
	at_work = sh;
	ex = shell_run(sh, line);
	at_work = NULL;
	/* ^C or ^D may have been the answer to a question. */
	clearerr(stdin);
	return ex;
}

/* Creates the history's folder, and returns the file's path or "". */
static void
history_path(char *path, size_t size)
{
	const char *state = getenv("XDG_STATE_HOME");
	const char *home = getenv("HOME");
	char *p;

	path[0] = '\0';
	if (state != NULL && *state == '/')
		snprintf(path, size, "%s/", state);
	else if (home != NULL && *home == '/')
		snprintf(path, size, "%s/.local/state/", home);
	else
		return;
	for (p = path + 1; (p = strchr(p, '/')) != NULL; p++) {
		*p = '\0';
		(void)mkdir(path, 0700);
		*p = '/';
	}
	strlcat(path, "clustershell_history", size);
}

/* Saves each line at once, since the shell may be killed. */
static void
history_keep(const char *path, const char *line)
{
	int fd;

	add_history(line);
	if (path[0] == '\0')
		return;
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	if (fd != -1)
		close(fd);
	(void)append_history(1, path);
}

static void
format_prompt(struct shell *sh, char *text, size_t size)
{
	enum color color;

	shell_refresh(sh);
	/* It was interrupted, or the daemon has started again. */
	if (sh->cl == NULL && shell_connect(sh) == EX_DONE)
		shell_refresh(sh);
	if (sh->cl == NULL) {
		strlcpy(text, "(no clusterd)> ", size);
		return;
	}
	color = sh->quorate ? COLOR_NONE : COLOR_ERROR;
	/* \001 and \002 enclose characters without width. */
	snprintf(text, size, "%s@%s %llu/%llu \001%s\002%s\001%s\002> ",
	    cl_cluster(sh->cl), sh->node, (unsigned long long)sh->up,
	    (unsigned long long)sh->total, color_begin(color),
	    sh->quorate ? "Q" : "NOQUORUM", color_end(color));
}

/* Global, because readline's callback has no argument. */
static struct {
	char *line;
	bool done;
} typed;

static void
on_line(char *line)
{
	rl_callback_handler_remove();
	typed.line = line;
	typed.done = true;
}

static void
catch_stops(void (*handler)(int))
{
	(void)signal(SIGTSTP, handler);
	(void)signal(SIGCONT, handler);
}

/* During a stop, another shell may leave the terminal in any mode. */
static void
redraw_after_stop(void)
{
	sigset_t stops;

	sigemptyset(&stops);
	sigaddset(&stops, SIGTSTP);
	sigaddset(&stops, SIGCONT);
	catch_stops(SIG_DFL);
	(void)sigprocmask(SIG_UNBLOCK, &stops, NULL);
	fputs(suspended ? "^Z\n" : "", stdout);
	rl_deprep_terminal();
	if (suspended)
		(void)raise(SIGTSTP);
	/* In the background, this stops the shell again until "fg". */
	(void)tcdrain(STDIN_FILENO);
	rl_prep_terminal(1);
	(void)sigprocmask(SIG_BLOCK, &stops, NULL);
	catch_stops(on_terminal_signal);
	suspended = continued = 0;
	putchar('\r');
	rl_forced_update_display();
}

/* Reads a line; returns "" after ^C, and NULL at end of file. */
static char *
ask_line(const char *text)
{
	struct pollfd pfd = { .fd = STDIN_FILENO, .events = POLLIN };
	sigset_t ours, theirs;

	/* Accept these signals only inside ppoll(2), to avoid a race. */
	sigemptyset(&ours);
	sigaddset(&ours, SIGINT);
	sigaddset(&ours, SIGWINCH);
	sigaddset(&ours, SIGTSTP);
	sigaddset(&ours, SIGCONT);
	(void)sigprocmask(SIG_BLOCK, &ours, &theirs);
	interrupted = 0;
	typed.done = false;
	catch_stops(on_terminal_signal);
	rl_callback_handler_install(text, on_line);
	while (!typed.done) {
		if (ppoll(&pfd, 1, NULL, &theirs) > 0)
			rl_callback_read_char();
		else if (interrupted) {
			fputs("^C\n", stdout);
			rl_callback_sigcleanup();
			rl_free_line_state();
			on_line(strdup(""));
		} else if (suspended || continued)
			redraw_after_stop();
		else if (resized) {
			resized = 0;
			rl_resize_terminal();
		}
	}
	catch_stops(SIG_DFL);
	(void)sigprocmask(SIG_SETMASK, &theirs, NULL);
	return typed.line;
}

int
shell_interact(struct shell *sh)
{
	struct sigaction sa = { .sa_handler = on_terminal_signal };
	char history[512], text[128], *line;
	int ex = EX_DONE;

	sh->interactive = true;
	complete_init(sh);
	history_path(history, sizeof(history));
	using_history();
	stifle_history(HISTORY_MAX);
	if (history[0] != '\0') {
		(void)read_history(history);
		(void)history_truncate_file(history, HISTORY_MAX);
	}
	interrupt_catch();
	/* Let less(1) show colours. */
	(void)setenv("LESS", "FRX", 0);
	(void)sigaction(SIGWINCH, &sa, NULL);
	while (!sh->quit) {
		(void)shell_connect(sh);
		format_prompt(sh, text, sizeof(text));
		line = ask_line(text);
		if (line == NULL) {
			putchar('\n');
			break;
		}
		if (*line != '\0') {
			history_keep(history, line);
			ex = run_line(sh, line);
		}
		free(line);
	}
	return ex;
}
