/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Runs the rules of diskfence.h in the qdevice process, with real disks and a
 * clock.
 */

#ifndef DISKFENCE_RUN_H
#define DISKFENCE_RUN_H

#include "base/loop.h"
#include "ipc/ipc.h"
#include "qdisk.h"

struct diskfence_run;

/* Takes the n disks of the configuration; with none, every request fails. */
struct diskfence_run *diskfence_run_new(struct loop *, const struct conf *,
	    uint16_t self, struct disk_io *const io[DISKFENCE_DISKS],
	    unsigned n, struct ipc *parent);
/* Copies the node list after a reload. */
void	 diskfence_run_nodes(struct diskfence_run *, const struct conf *);
/* Sets the channel to a new engine, or NULL. */
void	 diskfence_run_engine(struct diskfence_run *, struct ipc *);
/* Handles a message of the engine or parent; false if it is not for us. */
bool	 diskfence_run_message(struct diskfence_run *, const struct msg *);
/* Whether the parent's answers are on all working disks. */
bool	 diskfence_run_idle(const struct diskfence_run *);

#endif /* DISKFENCE_RUN_H */
