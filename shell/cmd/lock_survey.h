/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The locks that wait on all nodes, and those in their way. */

#ifndef LOCK_SURVEY_H
#define LOCK_SURVEY_H

#include <time.h>

#include "ipc/proto.h"
#include "shell/ui/shell.h"

enum {
	WAITERS_WHY = 50, /* the longest waiting */
	WAITERS_MAX = 1000,
	HOLDERS_MAX = 16, /* of each */
	MOUNT_WAIT_US = 1000000,
	SEARCH_S = 5,
	TEXT = ROW_TEXT_MAX + 1
};
#define UNKNOWN UINT64_MAX

struct site {
	char name[33];
	bool self;
	bool silent;   /* it failed, and is not asked again */
	bool nameless; /* it does not name programs */
	bool cut;      /* an answer was truncated */
	struct table *fs;
};

/* A lock on a file or resource that is held, requested, or both. */
struct lock {
	struct site *site;
	char space[72], resource[TEXT], call[8];
	char name[TEXT];	 /* of the resource, exactly; or "" */
	char held[8], wanted[8]; /* modes, or "" */
	char lost[33];		 /* it waits for this node's fence, or "" */
	uint64_t inode, start, end, pid, client, since;
	uint64_t file; /* the inode, also of a mount's lock; or UNKNOWN */
	bool orphan;   /* pid has left it */
	/* From survey_name_program(). */
	bool named;
	char command[32], path[TEXT], open_in[TEXT];
};

struct locks {
	struct lock *v;
	unsigned n;
	size_t room;
};

struct survey {
	struct shell *sh;
	struct site sites[CL_NODES_MAX];
	unsigned nsites;
	const char *only; /* `locks --waiting`: a lockspace or ""; else NULL */
	struct locks files, waiting;
	struct locks
	    resources; /* all locks on the resources asked for so far */
	struct table *waits, *unknown;
	FILE *out; /* NULL: no text */
	bool denied;
	time_t search_ends; /* deadline for path searches */
};

/* Fills files and waiting. */
void	 survey_ask_all(struct survey *);
void	 survey_ask_resource(struct survey *, const struct lock *);
void	 survey_name_program(struct survey *, struct lock *);
void	 survey_search_local(struct survey *, struct lock *);
void	 survey_note_unknown(struct survey *, const char *node,
	    const char *why);
bool	 lock_same_object(const struct lock *, const struct lock *);

#endif /* LOCK_SURVEY_H */
