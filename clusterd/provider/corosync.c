/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * clusterd-provider-corosync reports corosync's membership and quorum.
 *
 * corosync.1  Members and verdict come from one callback of libquorum.  The
 *     callbacks of libvotequorum would report new members before a quorum
 *     device has voted on them.
 * corosync.2  A report is repeated only after corosync has answered a call.
 * corosync.3  Only with -t does a report have a timeout.  A daemon that has run
 *     since before an upgrade would take that word for a member.
 */

#include <corosync/cmap.h>
#include <corosync/quorum.h>
#include <err.h>
#include <stdio.h>

#include "base/usage.h"
#include "output.h"

enum {
	SYNC_TIMEOUT_MS = 30000, /* the default of corosync-qdevice */
	MARGIN_MS = 2000	 /* to install the new ring, and to report it */
};

static cmap_handle_t cmap;
static struct output report;

static void
exit_on_error(cs_error_t error, const char *call)
{
	if (error == CS_ERR_LIBRARY)
		errx(1, "corosync is not running: systemctl start corosync");
	if (error != CS_OK)
		errx(1, "%s: %s: see the log of corosync", call,
		    cs_strerror(error));
}

/* Returns false if the node at this index of the nodelist lacks the key. */
static bool
node_key(unsigned index, const char *key, char *value, size_t size)
{
	char path[64], *text;
	cs_error_t error;

	(void)snprintf(path, sizeof(path), "nodelist.node.%u.%s", index, key);
	error = cmap_get_string(cmap, path, &text);
	if (error == CS_ERR_NOT_EXIST)
		return false;
	exit_on_error(error, "cmap_get_string");
	(void)strlcpy(value, text, size);
	free(text);
	return true;
}

/*
 * corosync's ids need not be ours, so a node is reported by its name, or else
 * by its first address.  A reload of corosync may change the nodelist.
 */
static void
add_member(uint32_t id)
{
	char path[64], name[CONF_FULL_NAME_MAX + 1];
	uint32_t found;

	for (unsigned i = 0; node_key(i, "name", name, sizeof(name)) ||
	     node_key(i, "ring0_addr", name, sizeof(name));
	     i++) {
		(void)snprintf(path, sizeof(path), "nodelist.node.%u.nodeid",
		    i);
		if (cmap_get_uint32(cmap, path, &found) == CS_OK &&
		    found == id) {
			output_member(&report, name);
			return;
		}
	}
	(void)snprintf(name, sizeof(name), "nodeid=%u", id);
	output_member(&report, name);
}

/*
 * Returns the time in which corosync decides after a failure, or 0 if that is
 * unknown.  A reload of corosync may change it.
 */
static uint32_t
read_timeout(void)
{
	uint32_t token, consensus, sync = 0;
	char *model;

	if (cmap_get_uint32(cmap, "runtime.config.totem.token", &token) !=
		CS_OK ||
	    cmap_get_uint32(cmap, "runtime.config.totem.consensus",
		&consensus) != CS_OK)
		return 0;
	if (cmap_get_string(cmap, "quorum.device.model", &model) == CS_OK) {
		free(model);
		if (cmap_get_uint32(cmap, "quorum.device.sync_timeout",
			&sync) != CS_OK)
			sync = SYNC_TIMEOUT_MS;
	}
	return (uint32_t)MIN((uint64_t)token + consensus + sync + MARGIN_MS,
	    INT32_MAX);
}

/* corosync.1 */
static void
on_quorum_change(quorum_handle_t quorum, uint32_t quorate, uint64_t ring,
    uint32_t n,
    uint32_t *ids) /* NOLINT(readability-non-const-parameter): their type */
{
	output_begin(&report, quorate != 0 ? VERDICT_YES : VERDICT_NO);
	for (uint32_t i = 0; i < n; i++)
		add_member(ids[i]);
}

int
main(int argc, char *argv[])
{
	quorum_callbacks_t callbacks = { .quorum_notify_fn = on_quorum_change };
	quorum_handle_t quorum;
	cs_error_t error;
	uint32_t type;
	int fd, quorate;

	handle_version("clusterd-provider-corosync", argc, argv);
	handle_help(OUTPUT_USAGE, "clusterd-interfaces", argc, argv);
	exit_on_error(cmap_initialize(&cmap), "cmap_initialize");
	exit_on_error(quorum_initialize(&quorum, &callbacks, &type),
	    "quorum_initialize");
	if (type != QUORUM_SET)
		errx(1,
		    "corosync counts no votes: add  quorum { provider: "
		    "corosync_votequorum }  to corosync.conf");
	exit_on_error(quorum_fd_get(quorum, &fd), "quorum_fd_get");
	exit_on_error(quorum_trackstart(quorum, CS_TRACK_CHANGES),
	    "quorum_trackstart");
	for (;;) {
		if (argc > 1 && strcmp(argv[1], "-t") == 0) /* corosync.3 */
			report.timeout_ms = read_timeout();
		exit_on_error(quorum_dispatch(quorum, CS_DISPATCH_ALL),
		    "quorum_dispatch");
		output_print(&report);
		if (output_wait(fd))
			continue;
		/* corosync.2.  "Try again" is an answer, too. */
		error = quorum_getquorate(quorum, &quorate);
		if (error != CS_ERR_TRY_AGAIN)
			exit_on_error(error, "quorum_getquorate");
	}
}
