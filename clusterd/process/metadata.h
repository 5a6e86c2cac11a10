/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Parses the metadata of a fence agent: its actions and its parameters.
 */

#ifndef METADATA_H
#define METADATA_H

#include "base/compat.h"

#define METADATA_MAX	(256 * 1024)	/* bytes of the XML */

/* The actions that we use; others are ignored. */
enum metadata_action {
	ACTION_OFF = 1 << 0,
	ACTION_ON = 1 << 1,
	ACTION_REBOOT = 1 << 2,
	ACTION_STATUS = 1 << 3,
	ACTION_MONITOR = 1 << 4,
	ACTION_LIST = 1 << 5
};

enum metadata_type {
	PARAM_ANY = 0,		/* no type, or an unknown one */
	PARAM_STRING,
	PARAM_BOOLEAN,		/* 1, yes, on, true; 0, no, off, false */
	PARAM_INTEGER,
	PARAM_SECOND,
	PARAM_SELECT		/* one of `options` */
};

struct metadata_param {
	char	*name;
	enum metadata_type type;
	bool	 required, deprecated;
	char	*obsoletes;	/* its old name, or NULL */
	char	*value;		/* its default, or NULL */
	unsigned noptions;
	char   **options;
};

struct metadata {
	char	*name;			/* of the agent; may be "" */
	unsigned actions;		/* of enum metadata_action */
	bool	 automatic, on_target;	/* of its `on` */
	unsigned nparams;
	struct metadata_param *params;
};

/*
 * Parses the XML, skipping leading text such as warnings.  Returns NULL with
 * the reason in why, or a result for metadata_free().
 */
struct metadata *metadata_parse(const char *text, size_t len, char *why,
	    size_t whysize);
void	 metadata_free(struct metadata *);
/* Finds a parameter, or returns NULL; "-" and "_" compare equal. */
const struct metadata_param *metadata_param(const struct metadata *,
	    const char *name);
/*
 * Returns the agent's name for a configured option, which may be its old or new
 * alias (ipaddr and ip, port and plug); NULL if the agent has no such option.
 */
const char *metadata_name(const struct metadata *, const char *written);
/* Maps an old option name to the current one: ipaddr to ip. */
const char *metadata_current_name(const char *written);
/* Whether the agent blocks storage access and leaves the power on. */
bool	 metadata_fabric(const struct metadata *);

struct loop;
struct run;
struct run_result;

/*
 * Starts the agent at path (see run_find()) with action=metadata, as user ("":
 * as the caller).  done passes its result to metadata_result().
 */
struct run *metadata_run(struct loop *, const char *path, const char *user,
	    uint64_t timeout_us,
	    void (*done)(void *arg, const struct run_result *), void *arg);
struct metadata *metadata_result(const struct run_result *, char *why,
	    size_t whysize);
/*
 * The blocking form of the two.  It runs an event loop of its own, so a process
 * that serves requests must not call it.
 */
struct metadata *metadata_ask(const char *path, const char *user,
	    uint64_t timeout_us, char *why, size_t whysize);

#endif /* METADATA_H */
