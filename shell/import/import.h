/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Imports the configuration of other cluster software.  A parser turns the file
 * into a tree (config/foreign.h), a converter consumes the items that have an
 * equivalent, and the remaining items are reported with advice.
 */

#ifndef IMPORT_H
#define IMPORT_H

#include <stdio.h>

#include "base/compat.h"
#include "config/conf.h"
#include "config/foreign.h"

#define SECRETS "/etc/cluster/secrets"
#define PACEMAKER                                                              \
	"pacemaker does the fencing: while it runs, use fence_pacemaker, as "  \
	"in clusterd-pacemaker(7); without it, write the devices that  pcs "   \
	"stonith config  shows"

enum note {
	NOTE_REQUIRED,	/* clusterd refuses the file until this is done */
	NOTE_TODO,
	NOTE_INFO	/* for information only */
};

struct import {
	struct conf	*c;		/* devices are in the source's order */
	bool		 secrets;	/* write secrets to files */
	bool		 renumbered;	/* node ids were changed */
	bool		 shortened;	/* a note explains full_name */
	unsigned	 links;		/* most links of any node */
	unsigned	 line;		/* source line of the first node */
	int		 families[2];	/* for name resolution; 0: none */
	bool		 guessed;	/* the source names no family */
	struct {
		const struct foreign *def;	/* its source */
		bool		 own;		/* has per-node options */
	}		 made[CONF_DEVICES_MAX]; /* parallel to c->devices */
	unsigned	 nnotes;
	struct note_of {
		enum note	 kind;
		unsigned	 line;
		char		*text;
	}		*notes;
};

/* import.c */
void	 import_note(struct import *, enum note, unsigned line,
	    const char *fmt, ...) PRINTF_LIKE(4, 5);

/* import_nodes.c: the parts that both formats share. */
void	 import_cluster(struct import *, const char *name, unsigned line);
/* Adds a node; without a name, it is named after its host.  NULL: too many. */
struct conf_node *import_node(struct import *, const char *name,
	    const char *host, const char *id, const char *votes, unsigned line);
/* Sets the node's address on a link from an address or host name; "": none. */
void	 import_link(struct import *, struct conf_node *, unsigned link,
	    const char *host, unsigned line);
/* After the last node: ensures unique ids and equal numbers of links. */
void	 import_nodes(struct import *, bool quorum_device);
void	 import_totem(struct import *, struct foreign *totem);
/*
 * Sets the failure timeout, after the last node.  token and coefficient are
 * totem keys; if one is NULL, the default in ms that follows it is used.
 */
void	 import_timeout(struct import *, const struct foreign *token,
	    unsigned token_ms, const struct foreign *coefficient,
	    unsigned coefficient_ms);
void	 import_log(struct import *, struct foreign *logging);
/* Resolves host to a numeric address; false on failure. */
bool	 import_address(const char *host, char addr[CONF_ADDR_LEN]);
/* Copies a path; false if it is invalid or too long. */
bool	 import_path(const char *path, char copy[CONF_PATH_LEN]);
/* False, with a note, if the cluster has too few votes for a quorum device. */
bool	 import_device_fits(struct import *, struct foreign *device);
/* "" selects the maximum. */
void	 import_device_votes(struct import *, const char *votes);
/* Call last: resolves quorum options that conflict in clusterd. */
void	 import_quorum(struct import *, unsigned line);

/* import_corosync.c, import_cman.c, import_fence.c: convert a whole tree. */
void	 import_corosync(struct import *, struct foreign *file);
void	 import_cman(struct import *, struct foreign *file);
void	 import_fences(struct import *, struct foreign *cluster);
/*
 * Parses cluster.conf(5) into a tree; on error returns NULL and sets why.
 * code, unless NULL, overrides the declared encoding.
 */
struct foreign *import_xml(const char *text, size_t len, const char *code,
	    char *why, size_t size);

/*
 * cmd_new.c: creates a file of mode 0600, and never overwrites one.  Returns an
 * error message, or NULL.
 */
const char *new_file(const char *path, const void *, size_t len);

#endif /* IMPORT_H */
