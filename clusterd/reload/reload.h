/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Reads cluster.yaml while the daemon runs, and judges what a change costs. */

#ifndef RELOAD_H
#define RELOAD_H

#include "config/conf_diff.h"

enum reload {
	RELOAD_REFUSED = 0,	/* nothing may change; the text says why */
	RELOAD_SAME,		/* the file says what is in force */
	RELOAD_OTHER	    /* it may be in force */
};

struct reload_file {
	struct conf *conf;
	char *text; /* as it was written */
	size_t len;
};

/*
 * Reads and checks the file, or the text that is there already, for which path is a
 * name.  False: why says what is wrong with it.  The caller forgets it either way.
 */
bool	 reload_load(const char *path, struct reload_file *, char *why,
    size_t size);
void	 reload_forget(struct reload_file *);
/* Identifies a text in "reload-edited", against accidents only. */
unsigned reload_sum(const char *text, size_t len);
/* May this be in force behind that?  how: RELOAD_* of event.h.  text is for people. */
enum reload reload_judge(const char *path, const struct conf *old,
    const struct conf *now, unsigned how, char *text, size_t size);

#define RELOAD_WHY 200
/* Would a name or a machine move to another id?  Then why has the refusal. */
bool	 reload_renumbers(const struct conf *old, const struct conf *now,
    char *why, size_t size);

/* What a change costs those who use the cluster. */
enum reload_cost {
	COST_NONE = 0,	/* nothing stops */
	COST_OPTIONS,	/* the same, but a mount keeps the old value */
	/* The reload may stop a service: */
	COST_MOVE,	/* on a node that may no longer run it */
	COST_UNMOUNTED,	/* on a node that lacks its new volume */
	/* The members refuse the file while these are in use: */
	COST_NODE,	/* a removed node */
	COST_CLIENTS,	/* the gateway */
	COST_SERVE,	/* the key serve */
	COST_DROPPED,	/* the volume, on a node that may no longer mount it */
	COST_DISK,	/* the volume, unless both devices are one disk */
	COST_VOLUME,
	COST_SERVICE,
	/* reload_judge() refuses a plain reload: */
	COST_TRIAL,	/* the old links have to stay until it is confirmed */
	COST_APART,	/* the same, but other changes cannot be on trial */
	COST_STOP,	/* clusterd is to be stopped on all nodes */
	COST_REFUSED	/* reload_renumbers() */
};
const char *reload_cost_text(enum reload_cost);
/* The cost of one change between the two files.  how: RELOAD_TOGETHER and the like. */
enum reload_cost reload_cost(const struct conf *old, const struct conf *now,
    unsigned how, const struct conf_change *);
/* COST_TRIAL or more, if a reload with quorum is not enough; else COST_NONE. */
enum reload_cost reload_needs(const struct conf *old, const struct conf *now);

#endif /* RELOAD_H */
