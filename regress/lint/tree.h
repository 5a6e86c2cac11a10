/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Included before each file that clang-tidy checks.  It hides libbsd's tree
 * functions, whose paths took most of the analysis time.
 */

#ifndef LINT_TREE_H
#define LINT_TREE_H

#include <sys/tree.h>

#include <stdarg.h>

/* The analyzer does not recognise the va_start() of C23. */
#undef va_start
#define va_start(ap, last) __builtin_va_start(ap, last)

#undef RB_GENERATE_INTERNAL
#define RB_GENERATE_INTERNAL(name, type, field, cmp, attr) \
	RB_PROTOTYPE_INTERNAL(name, type, field, cmp, attr)

#endif /* LINT_TREE_H */
