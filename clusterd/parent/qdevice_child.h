/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The parent's side of the qdevice process: there is one where the
 * configuration has a quorum device, and it is started again when it ends.
 * Without it, or while it hangs, a node works without the device's vote.
 */

#ifndef QDEVICE_CHILD_H
#define QDEVICE_CHILD_H

#include "parent.h"
#include "process/supervise.h"

struct qdevice_child {
	struct supervised proc;
	const struct parent_setup *set;
	void	(*started)(void);		/* for each new process */
	void	(*order)(const struct msg *);	/* M_DISKFENCE_REQUEST */
};

void	 qdevice_child_init(struct qdevice_child *, struct loop *,
	    const struct parent_setup *, void (*started)(void),
	    void (*order)(const struct msg *));
/* It may write to the disk what it was told last, for a moment. */
void	 qdevice_child_free(struct qdevice_child *);
void	 qdevice_child_start(struct qdevice_child *);
/* The set has another configuration.  True: the process goes on, and knows its nodes. */
bool	 qdevice_child_follows(struct qdevice_child *, const struct conf *old);
/* If not: it goes, and one is started for the set's configuration, if that has a device. */
void	 qdevice_child_renew(struct qdevice_child *);
/* The keys that the set holds now, where a witness asks for them. */
bool	 qdevice_child_keys(struct qdevice_child *);

#endif /* QDEVICE_CHILD_H */
