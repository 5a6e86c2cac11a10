/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Highlights faults on terminals.  Colour never carries information alone.
 */

#include <sys/ioctl.h>

#include <unistd.h>

#include "shell.h"

static bool shows;

/* A serial console reports no width. */
unsigned
shell_columns(void)
{
	struct winsize ws;

	if (!isatty(STDOUT_FILENO))
		return 0;
	if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &ws) == -1 || ws.ws_col == 0)
		return 80;
	return ws.ws_col;
}

void
color_init(void)
{
	const char *no = getenv("NO_COLOR"), *term = getenv("TERM");

	shows = isatty(STDOUT_FILENO) && (no == NULL || *no == '\0') &&
	    term != NULL && *term != '\0' && strcmp(term, "dumb") != 0;
}

const char *
color_begin(enum color color)
{
	if (!shows || color == COLOR_NONE)
		return "";
	return color == COLOR_ERROR ? "\033[1;31m" : "\033[33m";
}

const char *
color_end(enum color color)
{
	return !shows || color == COLOR_NONE ? "" : "\033[0m";
}

enum color
color_of(const char *field, const char *text)
{
	static const struct {
		const char *field, *text;
		enum color color;
	} words[] = {
		{ "state", "lost", COLOR_ERROR },
		{ "state", "stalled", COLOR_ERROR },
		{ "state", "down", COLOR_ERROR },
		{ "state", "halted", COLOR_ERROR },
		{ "state", "stuck", COLOR_ERROR },
		{ "state", "failed", COLOR_ERROR },
		{ "state", "pending", COLOR_ERROR },
		{ "state", "manual", COLOR_ERROR },
		{ "state", "waits for fencing", COLOR_ERROR },
		{ "state", "absent", COLOR_WARNING },
		{ "state", "fenced", COLOR_WARNING },
		{ "state", "cut off", COLOR_WARNING },
		{ "state", "held", COLOR_WARNING },
		{ "state", "narrow", COLOR_WARNING },
		{ "quorate", "no", COLOR_ERROR },
		{ "ok", "no", COLOR_ERROR },
		{ "level", "warning", COLOR_WARNING },
		{ "severity", "warning", COLOR_WARNING },
		{ "severity", "error", COLOR_ERROR },
		{ "severity", "unknown", COLOR_ERROR },
	};
	unsigned i;

	for (i = 0; i < NITEMS(words); i++)
		if (strcmp(words[i].field, field) == 0 &&
		    strcmp(words[i].text, text) == 0)
			return words[i].color;
	return COLOR_NONE;
}
