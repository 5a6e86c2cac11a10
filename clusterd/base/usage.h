/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Handles --version and --help for all installed programs. */

#ifndef USAGE_H
#define USAGE_H

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

extern const char build_version[];	/* see conf/version.mk */

static inline void
handle_version(const char *program, int argc, char **argv)
{
	if (argc != 2 || strcmp(argv[1], "--version") != 0)
		return;
	printf("%s %s\n", program, build_version);
	exit(fflush(stdout) == 0 ? 0 : 1);
}

static inline void
handle_help(const char *synopsis, const char *manual, int argc, char **argv)
{
	if (argc < 2 || strcmp(argv[1], "--help") != 0)
		return;
	printf("%s\nFor details, type: man %s\n", synopsis, manual);
	exit(fflush(stdout) == 0 ? 0 : 1);
}

#endif /* USAGE_H */
