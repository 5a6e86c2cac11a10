/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The sender stays root, and runs sendmail or the site's program.  Its command
 * is fixed when it is forked; M_ALERTS_SEND brings only the standard input.
 */

#ifndef ALERTS_SENDER_H
#define ALERTS_SENDER_H

#include "base/loop.h"
#include "config/conf_limits.h"

/* Begins each fault that a check finds, too. */
#define SENDER_CANNOT_RUN "cannot run"

struct sender_setup {
	const char	*argv[CONF_ARGS_MAX + 1];
	const char	*statedir;
	bool		 mail;		/* the command is sendmail */
};

/* For helper_start(), with a struct sender_setup. */
void	 sender_run(struct loop *, int fd, const void *);

#endif /* ALERTS_SENDER_H */
