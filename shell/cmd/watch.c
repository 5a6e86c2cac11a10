/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `watch` repeats a command.  On a terminal each answer overwrites the last,
 * which avoids flicker; otherwise the answers follow each other.
 */

#include <sys/ioctl.h>

#include <time.h>
#include <unistd.h>

#include "shell/ui/shell.h"

#define ESC "\033["

/* Gets the terminal's size; false if it cannot move the cursor. */
static bool
get_screen_size(struct winsize *ws)
{
	const char *term = getenv("TERM");

	return isatty(STDOUT_FILENO) && term != NULL && *term != '\0' &&
	    strcmp(term, "dumb") != 0 &&
	    ioctl(STDOUT_FILENO, TIOCGWINSZ, ws) != -1 && ws->ws_row > 2 &&
	    ws->ws_col > 0;
}

unsigned
watch_lines(void)
{
	struct winsize ws;

	/* The heading takes two lines, and draw_screen() keeps two free. */
	return get_screen_size(&ws) ? (unsigned)MAX(ws.ws_row - 4, 1) : 0;
}

/* The width of the first len bytes, without colour sequences. */
static size_t
count_columns(const char *line, size_t len)
{
	size_t i, n = 0;

	for (i = 0; i < len; i++) {
		if (line[i] == '\033')
			while (i < len && line[i] != 'm')
				i++;
		else
			n += ((unsigned char)line[i] & 0xc0) != 0x80;
	}
	return n;
}

/* As many lines as fit, each with the rest of its row cleared. */
static void
draw_screen(const char *text, const struct winsize *ws)
{
	unsigned rows = ws->ws_row - 2U, takes;
	size_t len;

	for (; *text != '\0'; text += len + (text[len] != '\0')) {
		len = strcspn(text, "\n");
		takes = 1 +
		    (unsigned)(MAX(count_columns(text, len), (size_t)1) - 1) /
			ws->ws_col;
		if (takes > rows) {
			fputs("..." ESC "K\n", stdout);
			break;
		}
		rows -= takes;
		fwrite(text, 1, len, stdout);
		fputs(ESC "K\n", stdout);
	}
	fputs(ESC "J", stdout);
}

/* Runs the command once; false if out of memory. */
static bool
show_command_once(struct shell *sh, const struct command *cmd, bool first)
{
	char *text = NULL, now[64];
	struct timespec ts;
	struct winsize ws;
	size_t len;
	FILE *out;

	out = open_memstream(&text, &len);
	if (out == NULL)
		return false;
	clock_gettime(CLOCK_REALTIME, &ts);
	text_time(now, sizeof(now), (uint64_t)ts.tv_sec * 1000000);
	sh->out = out;
	if (!sh->json)
		fprintf(out,
		    "%s  every %u s; Ctrl-C stops it\n"
		    "\n",
		    now, cmd->every);
	(void)shell_do(sh, cmd);
	sh->out = stdout;
	fclose(out);
	if (interrupt_seen())
		; /* The interrupted query has no answer. */
	else if (!sh->json && get_screen_size(&ws)) {
		fputs(first ? ESC "H" ESC "2J" : ESC "H", stdout);
		draw_screen(text, &ws);
	} else
		fputs(text, stdout);
	fflush(stdout);
	free(text);
	return true;
}

int
cmd_watch(struct shell *sh, const struct command *cmd)
{
	FILE *out = sh->out;
	bool first = true;

	fflush(out);
	interrupt_catch();
	sh->in_place = true;
	while (!interrupt_seen() && show_command_once(sh, cmd, first)) {
		first = false;
		if (!interrupt_seen() &&
		    !pipeline_pause((int)cmd->every * 1000))
			break;
	}
	sh->in_place = false;
	interrupt_leave();
	sh->out = out;
	return EX_DONE;
}
