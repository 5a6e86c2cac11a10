/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Splits an agent's output into printable lines, and hides secrets in it. */

#ifndef FENCE_AGENT_OUTPUT_H
#define FENCE_AGENT_OUTPUT_H

#include "config/conf.h"

#define SECRETS_MAX	16

/* Values that must never be shown. */
struct secrets {
	unsigned n;
	char	 value[SECRETS_MAX][CONF_PATH_LEN];
};

/*
 * Replaces each secret in text by asterisks, also where it is quoted for a URL
 * or a shell, or encoded in base64.  cut: the start of the output is missing.
 */
void	 agent_output_hide(const struct secrets *, char *text, size_t len,
	    bool cut);
/*
 * Calls line for each line that is not empty, with secrets hidden and only
 * printable ASCII.
 */
void	 agent_output_lines(const struct secrets *, const char *out, size_t len,
	    bool cut, void (*line)(void *arg, const char *), void *arg);
/*
 * Logs the last lines with the prefix about, unless there are fewer than least.
 */
void	 agent_output_log(const struct secrets *, const char *out, size_t len,
	    bool cut, unsigned least, const char *about);
/* Finds the line that names the cause of a failure, or "". */
void	 agent_output_cause(const struct secrets *, const char *out, size_t len,
	    bool cut, char *text, size_t size);

#endif /* FENCE_AGENT_OUTPUT_H */
