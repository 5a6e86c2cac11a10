/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Runs clusterd-guest(8), which talks to libvirt.  All functions may block. */

#ifndef SERVICE_GUEST_H
#define SERVICE_GUEST_H

#include "config/service_keys.h"

/* The exit status of the script.  Any other value is an error. */
enum guest_status {
	GUEST_UNKNOWN = -1,	/* it has not ended in time */
	GUEST_OK = 0,		/* of send and abort: virsh has succeeded */
	GUEST_ERROR = 1,
	GUEST_ABORTED = 10,	/* the guest runs here again, or is gone */
	GUEST_COPYING = 11,	/* the text is the percentage */
	GUEST_UNMOUNTED = 12
};

/* Could this node run the guest?  text gets the script's last line. */
enum guest_status guest_examine(const struct conf *,
	    const struct conf_service *, char text[SERVICE_TEXT]);
/* Writes the file from which the unit learns the entry. */
bool	 guest_write_entry(const struct conf *, const struct conf_service *);
/* Both can be repeated.  A migration starts at most once for each serial. */
enum guest_status guest_send(const struct conf *, const struct conf_service *,
	    const struct service_move *, char text[SERVICE_TEXT]);
enum guest_status guest_abort(const struct conf_service *,
	    const struct service_move *, char text[SERVICE_TEXT]);

#endif /* SERVICE_GUEST_H */
