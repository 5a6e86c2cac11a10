/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* What an agent is told about its device and its victim. */

#ifndef FENCE_DEVICE_H
#define FENCE_DEVICE_H

#include "agents.h"
#include "agent_output.h"

#define DEVICE_INPUT_MAX 65536

/* One run of an agent. */
struct device_ask {
	const struct conf_device *device;
	const struct agent *agent;
	const struct conf_node *victim;
	const char	*cluster;	/* its name */
	const char	*action;	/* "off", "status", ... */
	uint64_t	 fail_time;	/* victim was heard last, s since 1970; 0:
					   nobody is lost, or nobody knows */
	bool		 talks;		/* it tells all it can, and only then;
					   device_talks() */
	uint64_t	 timeout_us;	/* of this run */
};

/*
 * Appends the lines for it: action, victim, plug, options, by the names that the
 * agent has for them; secrets in files are read now.  Returns false with the
 * reason in why; secrets is filled in as far as they are known either way.
 */
bool	 device_input(const struct device_ask *, struct wbuf *,
	    struct secrets *, char *why, size_t whysize);
/* The value of the device's option, or fallback if it has none. */
const char *device_get_option(const struct conf_device *, const char *name,
	    const char *fallback);
/* The plug that the agent gets; an option overrides the target's port. */
const char *device_get_plug(const struct conf_device *,
	    const struct conf_node *);
/* The program with which fence_scsi or fence_mpath reads reservations. */
const char *device_get_tool(const struct conf_device *);
/* Appends the options as the agent gets them, except passwords. */
void	 device_put_options(const struct conf_device *, struct wbuf *);
/* Can it tell more than its result, with no secret in it that we do not know? */
bool	 device_talks(const struct conf_device *, const struct agent *);

#endif /* FENCE_DEVICE_H */
