/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The mounts of this node, as processes: when the node leaves the cluster,
 * every one of them must be gone before it may come back.  That is what a
 * newer incarnation proves to the others.
 */

#ifndef MOUNTS_H
#define MOUNTS_H

#include "base/loop.h"

#define MOUNTS_PROGRAM	"mount.gfs"
#define MOUNTS_KEPT	256

struct mounts;
struct writes_page;

/* gone is called whenever the last one has ended. Never NULL. */
struct mounts *mounts_new(struct loop *, void (*gone)(void *arg), void *arg);
void	 mounts_free(struct mounts *);
/* mounts_tend() then spares a mount whose disk is stalled. */
void	 mounts_use_writes(struct mounts *, struct writes_page *const *);
/* ended is called for each one before. */
void	 mounts_watch(struct mounts *, void (*ended)(void *arg, pid_t,
	    const char *dir));
/*
 * Does the process run a MOUNTS_PROGRAM that only root, or a user who could
 * also replace clusterd, can write?  Returns 0 and its file, or -1 with errno.
 */
int	 mounts_program(pid_t, char *path, size_t size);
/*
 * Keeps a process.  It is refused (-1, errno) unless mounts_program() accepts
 * it, so that a broken engine cannot have others killed;
 * ESRCH: it has ended already.
 */
int	 mounts_add(struct mounts *, pid_t, const char *fs, const char *dir);
/* Joins the -o arguments of a mount.gfs command line; false if too long. */
bool	 mounts_options(char *args, size_t len, char *options, size_t size);
unsigned mounts_count(const struct mounts *);
void	 mounts_each(const struct mounts *, void (*)(void *arg, pid_t,
	    const char *fs), void *arg);
/*
 * While they are asked to end, every second or so: one that neither reads nor
 * writes for idle_us is killed, the others are waited for.  Says in text what
 * they are doing.
 */
void	 mounts_tend(struct mounts *, uint64_t idle_us, char *text, size_t size);
/*
 * Sends the signal to all; why is for the log.  The place of a killed mount is
 * left as it is: errors are better than writes to the folder underneath, and
 * the next mount.gfs clears it away.
 */
void	 mounts_signal(struct mounts *, int signo, const char *why);
/* Sends SIGTERM to this mount, once. */
void	 mounts_terminate(struct mounts *, pid_t, const char *why);

#endif /* MOUNTS_H */
