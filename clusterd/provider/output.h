/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The output of the providers that we ship: one line for each report, as
 * clusterd-interfaces(7) describes it.  A provider that fails exits with
 * errx(3); the parent shows that message in `health`, and restarts it.
 */

#ifndef PROVIDER_OUTPUT_H
#define PROVIDER_OUTPUT_H

#include "config/provider_report.h"

#define OUTPUT_USAGE \
	"usage: none; clusterd starts the program that membership.provider names\n"

struct output {
	enum provider_verdict verdict;	/* VERDICT_NONE: nothing to print */
	uint32_t	 timeout_ms;	/* 0: not printed */
	char		 members[PROVIDER_LINE_MAX -
			    sizeof("yes " PROVIDER_TIMEOUT_WORD "2147483647\n")];
};

/* Starts a new report, without members. */
void	 output_begin(struct output *, enum provider_verdict);
void	 output_member(struct output *, const char *name);
/* Prints the report, if there is one; exits if that fails. */
void	 output_print(const struct output *);
/* Waits until fd is readable (true) or the report must be repeated (false). */
bool	 output_wait(int fd);

#endif /* PROVIDER_OUTPUT_H */
