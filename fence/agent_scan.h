/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Searches an agent's output as it arrives.  The output that a run keeps is
 * unfit for that: its start may be cut off, and hiding a secret can change it.
 */

#ifndef FENCE_AGENT_SCAN_H
#define FENCE_AGENT_SCAN_H

#include "base/compat.h"

struct off_scan {
	char	 last[32];	/* the latest bytes */
	bool	 switched;	/* the agent found the plug on */
	bool	 already;	/* the agent found the plug off */
};

/* The caller sets plug and separator, and zeroes the rest. */
struct list_scan {
	const char *plug;	/* several are separated by commas */
	const char *separator;	/* between the id and the alias of an entry */
	char	 line[512];
	size_t	 len;
	uint64_t found;		/* a bit for each of the plugs */
	bool	 entries;	/* the list has at least one */
	bool	 ambiguous;	/* the plug is a number, and an entry's alias */
	bool	 none;		/* the agent says that it cannot list */
};

enum list_result {
	LIST_UNKNOWN,		/* no evidence: an error, silence or garbage */
	LIST_FOUND,
	LIST_LACKS,		/* a complete list does not have the plug */
	LIST_NONE		/* the device has no real list */
};

/* Both are callbacks for run_listen(). */
void	 scan_off(void *off_scan, const char *data, size_t len);
void	 scan_list(void *list_scan, const char *data, size_t len);
/* complete: the agent has exited with status 0 in time. */
enum list_result scan_finish_list(struct list_scan *, bool complete);

#endif /* FENCE_AGENT_SCAN_H */
