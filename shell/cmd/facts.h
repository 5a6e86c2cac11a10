/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `cluster facts`, for clusterd-setup(8): lines KEY=VALUE about a file, or
 * about the running cluster.  A value is one line of text, and never a secret.
 */

#ifndef FACTS_H
#define FACTS_H

#include <limits.h>

#include "config/conf.h"
#include "shell/ui/shell.h"

struct facts_file {
	struct conf	*conf;		/* NULL: it has errors */
	char		*text;		/* NULL: it cannot be read */
	size_t		 len;
	struct conf_errors errs;
};

/* cmd_facts.c.  Prints errors, and returns an exit code.  Always close f. */
int	 facts_load_file(struct facts_file *, const char *path);
void	 facts_close_file(struct facts_file *);
void	 facts_print_errors(const struct conf_errors *, const char *path,
	    const char *text, size_t len);
void	 facts_print(FILE *, const char *fmt, ...) PRINTF_LIKE(2, 3);
void	 facts_print_change(FILE *, const char *path, const char *from,
	    const char *to);
/* Returns the exit code, or a failure if the output is incomplete. */
int	 facts_flush(struct shell *, int ex);

/* cmd_config.c: rows for config_print_warnings(); none for an invalid file. */
struct table *facts_list_warnings(const struct facts_file *);

/* facts_chain.c */
enum { FACTS_LAYERS = 79 };

/* The images of one disk, from the top, as a guest's XML names them. */
struct facts_chain {
	unsigned	 n;
	struct facts_layer {
		char	 path[PATH_MAX];
		bool	 is_qcow2;
		bool	 is_end;	/* an empty <backingStore/> */
	}		 layers[FACTS_LAYERS];
};

/* Returns the name of the fact for a wrong chain, or NULL. */
const char *facts_judge_chain(const struct facts_chain *);

/* facts_guest.c */
int	 facts_print_guest(struct shell *, char *const *words, unsigned n);

/* facts_running.c */
int	 facts_print_running(struct shell *);

/* facts_work.c */
int	 facts_print_work(struct shell *, char *const *words, unsigned n);

#endif /* FACTS_H */
