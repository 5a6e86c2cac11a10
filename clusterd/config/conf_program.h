/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Decides by conf_path.h whether a program of services or alerts may run. */

#ifndef CONF_PROGRAM_H
#define CONF_PROGRAM_H

#include <stddef.h>

enum program_verdict {
	PROGRAM_TRUSTED = 0,
	PROGRAM_MISSING,	/* or its user is */
	PROGRAM_UNTRUSTED
};

/* The user "" is root.  Unless it is trusted, why names the file at fault. */
enum program_verdict conf_judge_program(const char *path, const char *user,
	    char *why, size_t size);

#endif /* CONF_PROGRAM_H */
