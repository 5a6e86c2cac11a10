/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Removes all possible secrets from a configuration that will be printed. */

#ifndef CONF_WITHHOLD_H
#define CONF_WITHHOLD_H

#include "conf.h"

/*
 * Hides the arguments of programs, and the devices' options that are not known
 * to be harmless.  note may be NULL.  It gets each hidden text, and the path of
 * each password file.
 */
typedef void conf_withheld_fn(void *arg, const char *text, bool is_path);
void	 conf_withhold(struct conf *, conf_withheld_fn *note, void *arg);

#endif /* CONF_WITHHOLD_H */
