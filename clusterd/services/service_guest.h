/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Runs clusterd-guest(8), which talks to libvirt.  Those calls may block. */

#ifndef SERVICE_GUEST_H
#define SERVICE_GUEST_H

#include "config/service_keys.h"

/* The exit status of the script.  Any other value is an error. */
enum guest_status {
	GUEST_UNKNOWN = -1,	/* it has not ended in time */
	GUEST_OK = 0,		/* of send and abort: the copy is complete */
	GUEST_ERROR = 1,
	GUEST_ABORTED = 10,	/* the guest stays here, or is gone */
	GUEST_COPYING = 11,	/* the text is the percentage */
	GUEST_UNMOUNTED = 12,
	GUEST_NO_MEDIUM = 13,	/* the node is ready, but lacks a CD-ROM */
	GUEST_FLAWED = 14,	/* the XML, or a file on the volumes */
	GUEST_OUTDATED = 15,	/* the XML, by the record of disks */
	GUEST_DOWN = 16,	/* qemu exists, but serves no client */
	GUEST_IO_ERROR = 17,	/* ... because of a pause for that */
	GUEST_NO_BASE = 18,	/* like GUEST_NO_MEDIUM, for a base image */
	GUEST_REFUSED = 19,	/* of send: libvirt has given no cause */
	GUEST_USAGE = 64
};

/* It selects the files that a test examines; see guest_ready.sh. */
enum guest_role { GUEST_STOPPED, GUEST_SPARE, GUEST_HOLDER };

/* Files in /run, of libvirt and of the script. */
enum guest_file { GUEST_STATUS, GUEST_DISKS, GUEST_UNWRITTEN, GUEST_FAILURE,
	GUEST_UNCOPIED };

#define GUEST_SCRIPT_US UINT64_C(60000000)

/*
 * Could this node run the guest?  text gets the obstacle.  On a ready node it
 * gets the reason to rank last, or "", and mib the guest's memory.
 */
enum guest_status guest_examine(const struct conf *,
	    const struct conf_service *, enum guest_role, uint64_t timeout_us,
	    char text[SERVICE_TEXT], uint64_t *mib);
bool	 guest_is_ready(enum guest_status);
/* See guest_watch.sh. */
enum guest_status guest_watch(const struct conf_service *, const char *volumes,
	    char text[SERVICE_TEXT]);
enum guest_status guest_resume(const struct conf_service *,
	    char text[SERVICE_TEXT]);
/* A number that changes when the file is replaced. */
uint64_t guest_stamp_file(enum guest_file, const struct conf_service *);
/* Gets the first line; false, and text stays, if there is none. */
bool	 guest_read_file(enum guest_file, const struct conf_service *,
	    char text[SERVICE_TEXT]);
/* Writes the file from which the unit learns the entry. */
bool	 guest_write_entry(const struct conf *, const struct conf_service *);
/* Both can be repeated.  A migration starts at most once for each serial. */
enum guest_status guest_send(const struct conf *, const struct conf_service *,
	    const struct service_move *, char text[SERVICE_TEXT]);
enum guest_status guest_abort(const struct conf_service *,
	    const struct service_move *, char text[SERVICE_TEXT]);

#endif /* SERVICE_GUEST_H */
