/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The entries of the section services. */

#ifndef CONF_SERVICE_H
#define CONF_SERVICE_H

#include "conf_storage.h"

/* The longest name of a unit, without its suffix. */
#define CONF_UNIT_STEM_MAX (CONF_UNIT_LEN - sizeof(".service"))

#define CONF_STOP_US	UINT64_C(90000000)	/* the default stop_timeout */
#define CONF_MIGRATE_US	UINT64_C(600000000)	/* and migrate_timeout */

struct service_address {
	int		 family;	/* AF_INET or AF_INET6 */
	unsigned	 len;		/* of bytes: 4 or 16 */
	uint8_t		 bytes[16];
	unsigned	 prefix;	/* bits of the subnet */
};

/* Parses ADDRESS/PREFIX; false if the text is something else. */
bool	 conf_parse_address(const char *, struct service_address *);
/* The suffix of a unit's name, with its dot; "" if systemd has no such type. */
const char *conf_unit_suffix(const char *);
/* A unit that a service may have; the suffix .service is optional. */
bool	 conf_unit_ok(const char *);

const struct conf_service *conf_service_byname(const struct conf *,
	    const char *);
bool	 conf_service_has_unit(const struct conf_service *, const char *);
bool	 conf_service_has_address(const struct conf_service *, const char *);
bool	 conf_service_has_volume(const struct conf_service *, const char *);
/* The parser gives each entry with the key guest the unit that we ship. */
void	 conf_service_add_guest_unit(struct conf_service *);
/* Judges by that unit, so it also works for a held file. */
bool	 conf_service_is_guest(const struct conf_service *);
/* Is it a guest that at least two nodes may run? */
bool	 conf_service_migrates(const struct conf *,
	    const struct conf_service *);
/* Do both have the same units, addresses and interface? */
bool	 conf_service_same_parts(const struct conf_service *,
	    const struct conf_service *);
/* A lower rank is preferred; 0 if the node may not run the service. */
unsigned conf_service_rank(const struct conf *, const struct conf_service *,
	    uint16_t node);
/* Names a key for which 0.3.0 would refuse the entry; NULL: there is none. */
const char *conf_service_find_new_key(const struct conf_service *);
/* A hash of the entry, and of the mount points and nodes of its volumes. */
uint64_t conf_service_revision(const struct conf *,
	    const struct conf_service *);
/* Does the fence of a node, with this result, let the service fail over? */
bool	 conf_service_fails_over(const struct conf *,
	    const struct conf_service *, enum freed);
/* The step after which it would. */
const char *conf_service_advise_failover(const struct conf *,
	    const struct conf_service *, enum freed);

#endif /* CONF_SERVICE_H */
