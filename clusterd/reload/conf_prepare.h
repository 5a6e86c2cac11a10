/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The parent's part in a cluster-wide reload (core/view/conf_commit.h): it
 * validates the new text, syncs it to disk, and activates it when the members
 * have agreed.
 */

#ifndef CONF_PREPARE_H
#define CONF_PREPARE_H

#include "privsep/ipc_conf.h"
#include "setup.h"
#include "reload.h"
#include "revisions.h"

struct conf_prepare;

struct conf_prepare_ops {
	/* Sends to the engine. */
	void (*send_engine)(void *, const struct revision_msg *);
	/*
	 * Activates the text; the receiver takes over the parts that it needs.
	 */
	void (*take)(void *, struct reload_file *);
	/* The next engine runs the other text of conf_start.h. */
	void (*exchange)(void *, bool probe);
	/* The revision and the file are written, or that has failed. */
	void (*written)(void *);
};

struct conf_prepare *conf_prepare_new(struct loop *, struct parent_setup *,
    struct revisions *, const struct conf_prepare_ops *, void *arg);
void	 conf_prepare_free(struct conf_prepare *);
/* Names the requester of this node's next proposal. */
void	 conf_prepare_by(struct conf_prepare *, const char *who);
/*
 * Fills in signature, file and why of an RW_PROPOSE or RW_TEXT whose ok is set.
 * The text is signed if it is this machine's file and not active yet; any other
 * text gets its stored signature, or none.
 */
void	 conf_prepare_sig(const struct conf_prepare *, const char *text,
	    size_t len, struct revision_msg *w);
/*
 * A rollback wrote this text to the file, so it is no edit and is not signed.
 */
void	 conf_prepare_wrote(struct conf_prepare *, const char *text,
	    size_t len);
/* Handle M_REVISE from the engine, and the engine's exit. */
void	 conf_prepare_message(struct conf_prepare *, const struct msg *);
void	 conf_prepare_end(struct conf_prepare *);
/* Whether the active text is still being written to the file. */
bool	 conf_prepare_writes(const struct conf_prepare *);
/* Fills in id and number of the active text, as in RW_TEXT. */
void	 conf_prepare_name(const struct conf_prepare *, struct revision_msg *);
/* After SIGCHLD. */
void	 conf_prepare_reap(struct conf_prepare *);

#endif /* CONF_PREPARE_H */
