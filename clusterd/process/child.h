/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The entry points and common setup of clusterd's child processes. */

#ifndef CHILD_H
#define CHILD_H

#include "base/loop.h"
#include "proc.h"

/* The roles (-E, -F, -B, -Q, -W); they do not return. */
void	 engine_main(const struct proc_opts *) NORETURN;
void	 fence_main(const struct proc_opts *) NORETURN;
void	 beat_main(const struct proc_opts *) NORETURN;
void	 qdevice_main(const struct proc_opts *) NORETURN;
void	 witness_server_main(const struct proc_opts *) NORETURN;

/* A fence process that does not answer for this long counts as hung. */
#define FENCE_HANGS_US	UINT64_C(6000000)

/* Common setup; returns the loop.  Fatal on failure. */
struct loop *child_begin(enum proc_role, const struct proc_opts *);
/* The same after a fork without exec.  Keeps only fd, more and the log open. */
struct loop *child_forked(const char *title, int fd, int more);
/* Drops privileges and enters the sandbox.  An engine dies with its parent. */
void	 child_confine(enum proc_role, const struct proc_opts *);

#endif /* CHILD_H */
