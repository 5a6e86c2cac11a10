/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <stdio.h>

#include "advice.h"

/* Messages of fencing.py, without "Failed: ", and what to check for each. */
static const struct vague {
	const char *message, *fact, *check;
} all[] = {
	{ "nable to obtain correct plug status", "no status from",
	    "address, user, password and plug" },
	{ "Unable to connect/login to fencing device", "no login at",
	    "address, user and password" },
	{ "Connection timed out", "no answer from", "address and network" },
	{ "Connection lost", "no answer from", "address and network" },
};

static const struct vague *
find_vague_error(const char *cause)
{
	for (size_t i = 0; i < NITEMS(all); i++)
		if (strstr(cause, all[i].message) != NULL)
			return &all[i];
	return NULL;
}

bool
advice_vague(const char *cause)
{
	return find_vague_error(cause) != NULL;
}

const char *
advice_address(const struct conf_device *d)
{
	const struct conf_option *o;
	unsigned i;

	for (i = 0; i < d->noptions; i++) {
		o = &d->options[i];
		if (!o->file && !o->hidden &&
		    (strcmp(o->name, "ip") == 0 ||
			strcmp(o->name, "ipaddr") == 0))
			return o->value;
	}
	return "the device";
}

void
advice_put(const struct conf_device *d, bool verbose, char *text, size_t size)
{
	const struct vague *v = find_vague_error(text);

	if (v != NULL)
		snprintf(text, size, "%s %s: check %s; %s", v->fact,
		    advice_address(d), v->check,
		    verbose ? "the log of this node says more" :
			      "\"fence test\" logs the cause");
}

const char *
advice_meaning(const char *line)
{
	static const char *const known[][2] = {
		/* ipmitool */
		{ "HMAC is invalid", "the password is wrong" },
		{ "unauthorized name", "it does not know this user" },
		{ "nsufficient privilege", "this user may not do that" },
		/* ssh, telnet and HTTP */
		{ "Permission denied", "the user or the password is wrong" },
		{ "401 Unauthorized", "the user or the password is wrong" },
		{ "Connection refused", "nothing listens at this port" },
		{ "No route to host", "it is not reachable from this node" },
		{ "Network is unreachable",
		    "it is not reachable from this node" },
	};

	for (size_t i = 0; i < NITEMS(known); i++)
		if (strstr(line, known[i][0]) != NULL)
			return known[i][1];
	return NULL;
}
