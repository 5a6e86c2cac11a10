/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Caches the fence agents and their metadata.  An agent is asked for its
 * metadata when its file is new or has changed.
 */

#ifndef FENCE_AGENTS_H
#define FENCE_AGENTS_H

#include "config/conf.h"
#include "process/metadata.h"

#define AGENT_OUTPUT	16384	/* bytes of output that are kept */

struct loop;

struct agent {
	LIST_ENTRY(agent) entry;
	char	 name[CONF_PATH_LEN];		/* as in the configuration */
	char	 user[CONF_NAME_MAX + 1];	/* runs as this user */
	char	 path[CONF_PATH_LEN];
	unsigned version;	   /* counts the changes of its file */
	bool	 known;		   /* the metadata query has finished */
	struct metadata *md;	   /* NULL: it has none */
	bool	 python;	   /* a Python script */
	bool	 library;	   /* built on fencing.py */
	bool	 mailbox;	   /* its status only echoes the last write */
	bool	 permits;	   /* only lets the rest of its level run */
	bool	 reserves;	   /* removes SCSI reservation keys */
	struct agent_asked *asked; /* private to agents.c */
};

/* told is called when a metadata query has finished. */
void	 agents_init(struct loop *, void (*on_known)(void));
/*
 * Finds the device's agent, and queries its metadata if needed.  Returns NULL
 * with the reason in why.  The struct is valid until agents_stop(), but a later
 * call frees its metadata if the file has changed.
 */
const struct agent *agents_get(const struct conf_device *, char *why,
	    size_t whysize);
/*
 * Whether the agent's kind is known.  It is not while the metadata query times
 * out; for reservation agents the name is enough.
 */
bool	 agent_kind_known(const struct agent *);
/* Whether the metadata query has timed out so often that we give up. */
bool	 agent_gave_up(const struct agent *);
/* Whether its metadata lists the action. */
bool	 agent_has(const struct agent *, enum metadata_action);
/* Whether it revokes write access, so that the node needs unfencing. */
bool	 agent_cuts_off(const struct agent *);
/* Whether it is known that no status can prove its effect. */
bool	 agent_proves_nothing(const struct agent *);
/* Queries all configured agents in advance. */
void	 agents_learn(const struct conf *);
/* Whether this process is a metadata query. */
bool	 agents_runs(pid_t);
/* Stops the running queries, and frees all agents. */
void	 agents_stop(void);

#endif /* FENCE_AGENTS_H */
