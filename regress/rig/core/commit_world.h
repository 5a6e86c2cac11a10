/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Runs three instances of conf_commit*.c with a total order and streams that a
 * test can stop.
 */

#ifndef COMMIT_WORLD_H
#define COMMIT_WORLD_H

#include <atf-c.h>

#include "core/common/version.h"
#include "core/view/conf_commit_internal.h"
#include "ipc/proto.h"

#define N	 3
#define EPOCH	 7
#define CLIENT	 9
#define MESSAGES 64

struct part {
	struct conf_commit *r;
	struct conf conf;
	struct bus bus;
	struct actions out;
	unsigned heard; /* ordered messages delivered */
	bool up;	/* receives ordered and peer messages */
	bool mute;	/* its parent does not answer */
	bool late;	/* its messages are ordered in a later view */
	const char *no; /* its parent's reason to refuse, or NULL */
	/* Observed results. */
	unsigned checks, drops, taken, named, reloads, confs, all;
	enum revise_how how;
	uint32_t number, req;
	size_t len;
	bool died, last;
};

struct world {
	struct part p[N + 1]; /* by node */
	unsigned n;
	struct note *order[MESSAGES], *late[MESSAGES];
	unsigned nlate;
	struct view view;
	unsigned answers;
	uint32_t error;
	char text[1024];
};

extern const struct conf next_conf;
extern const struct conf *parsed;	/* the parsed form of each new text */

/* Orders the messages that were resubmitted to a new leader. */
void	 world_submit_again(struct world *w);
void	 world_drain(struct world *w);
void	 world_meet(struct world *w, unsigned a, unsigned b);
void	 world_start(struct world *w, unsigned i, const char *text,
	    const struct revision *rev, uint64_t base);
/* The nodes in mask enter the next view, with the text that coord picks. */
void	 world_enter(struct world *w, unsigned mask, unsigned coord);
struct world *world_begin(void);
void	 world_end(struct world *w);
/* Proposes a text that must follow the text `after`; NULL: any. */
void	 world_ask_after(struct world *w, unsigned i, const char *text,
	    size_t len, bool only, const char *after);
void	 world_ask(struct world *w, unsigned i, const char *text, size_t len,
	    bool only);
bool	 world_all_same(const struct world *w);

#endif /* COMMIT_WORLD_H */
