/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The schema tables (conf_field.h): each member with its range, default and
 * keywords.  Keys are parsed and printed in this order, so a section may refer
 * to earlier ones.
 */

#include "conf_alerts.h"
#include "conf_field.h"
#include "conf_reservation.h"
#include "provider_report.h"
#include "conf_links.h"
#include "conf_listen.h"
#include "conf_service.h"

#define WORDS(w) .words = (w), .nwords = NITEMS(w)
/* These have no numeric range: only the keywords are valid. */
#define BOOL(s, m)    .kind = F_BOOL, MEMBER(s, m), .min = 1, WORDS(truths)
#define WORD(s, m, w) .kind = F_WORD, MEMBER(s, m), .min = 1, WORDS(w)

#define RANGE(lo, hi)	   .min = (lo), .max = (hi)
#define UINT(s, m, lo, hi) .kind = F_UINT, MEMBER(s, m), RANGE(lo, hi)
#define TIME(s, m, lo, hi) .kind = F_TIME, MEMBER(s, m), RANGE(lo, hi)

#define NAME(s, m, like) .kind = F_NAME, MEMBER(s, m), .shape = &(like)
#define TEXT(s, m, like) .kind = F_TEXT, MEMBER(s, m), .shape = &(like)

/* n is the member that holds the list's length. */
#define ITEMS(s, m, n, lo, hi)                                                 \
	.off = offsetof(struct s, m),                                          \
	.size = sizeof(((struct s *)NULL)->m[0]),                              \
	.count = offsetof(struct s, n), RANGE(lo, hi)
#define LIST(s, m, n, lo, hi, rows)                                            \
	.kind = F_LIST, ITEMS(s, m, n, lo, hi), .sub = (rows)
#define NAMED(s, m, n, lo, hi, rows, by)                                       \
	.kind = F_NAMED, ITEMS(s, m, n, lo, hi), .sub = (rows), .order = (by)

#define MAP(rows) .kind = F_MAP, .sub = (rows)

static const char *const truths[] = { "false", "true" };
static const char *const modes[] = { "duplicate-on-loss", "passive", "active" };
static const char *const detects[] = { "fast", "normal", "wan" };
static const char *const providers[] = { "none", "corosync", "heartbeat",
	"tipc" };
static const char *const ties[] = { "none", "lowest", "highest" };
static const char *const qdevices[] = { "none", "disk", "witness" };
static const char *const drivers[] = { "agent", "disk", "watchdog",
	"reservation" };
static const char *const sides[] = { "user", "kernel" };
static const char *const stacks[] = { "none", "corosync" };
static const char *const loglevels[] = { "info", "debug" };
static const char *const responses[] = { "wait", "fence" };
static const char *const failovers[] = { "power", "reservation" };
static const char *const mtus[] = { "auto" };

/* RFC 2474, 2597, 3246, 5865. */
static const char *const dscps[] = {
	[0] = "cs0",
	[8] = "cs1",
	[10] = "af11",
	[12] = "af12",
	[14] = "af13",
	[16] = "cs2",
	[18] = "af21",
	[20] = "af22",
	[22] = "af23",
	[24] = "cs3",
	[26] = "af31",
	[28] = "af32",
	[30] = "af33",
	[32] = "cs4",
	[34] = "af41",
	[36] = "af42",
	[38] = "af43",
	[40] = "cs5",
	[44] = "va",
	[46] = "ef",
	[48] = "cs6",
	[56] = "cs7",
};

/* Not empty: "" stands for the name of the node. */
static bool
plug_ok(const char *s)
{
	return s[0] != '\0' && conf_text_ok(s);
}

#define NAME_RULE "1 to 32 letters, digits, _ and -, not starting with -"

/* Refuses options that would bypass cluster locking or the daemon's control. */
static bool
mount_options_ok(const char *s)
{
	static const char *const refused[] = { "lockproto", "locktable",
		"socket", "foreground", "remount", "bind", "rbind", "move" };
	char name[16];
	size_t len;

	for (const char *p = s; *p != '\0'; p += *p == ',') {
		/* mount.gfs drops double quotes, wherever they are. */
		for (len = 0; *p != '\0' && *p != ',' && *p != '='; p++)
			if (*p != '"' && len < sizeof(name) - 1)
				name[len++] = *p;
		name[len] = '\0';
		for (size_t i = 0; i < NITEMS(refused); i++)
			if (strcmp(name, refused[i]) == 0)
				return false;
		p += strcspn(p, ",");
	}
	return conf_text_ok(s) && strchr(s, ' ') == NULL;
}

static bool
volume_device_ok(const char *s)
{
	static const char form[] = "01234567-0123-0123-0123-0123456789ab";

	if (strncmp(s, "LABEL=", 6) == 0)
		return s[6] != '\0' && conf_text_ok(s);
	if (strncmp(s, "UUID=", 5) != 0)
		return conf_path_ok(s);
	s += 5;
	for (const char *p = form; *p != '\0'; p++, s++)
		if (*s == '\0' ||
		    strchr(*p == '-' ? "-" : "0123456789abcdefABCDEF", *s) ==
			NULL)
			return false;
	return *s == '\0';
}

static bool
prefixed_address_ok(const char *s)
{
	struct service_address a;

	return conf_parse_address(s, &a);
}

/* The kernel's rule, without blanks and with ASCII only. */
static bool
interface_ok(const char *s)
{
	for (const char *p = s; *p != '\0'; p++)
		if (*p <= ' ' || *p > '~' || *p == '/' || *p == ':')
			return false;
	return s[0] != '\0';
}

static const struct shape interface_shape = { interface_ok, "E008",
	"the name of a network interface, as in bond0", NULL };
static const struct shape prefixed_shape = { prefixed_address_ok, "E028",
	"a numeric address with the length of its subnet, as in 10.0.0.50/24",
	NULL };
static const struct shape unit_shape = { conf_unit_ok, "E008",
	"the name of a service, socket, timer or path unit of systemd; not a "
	"template, a target or a unit of clusterd",
	NULL };
static const struct shape volume_device_shape = { volume_device_ok, "E008",
	"an absolute path, or UUID= or LABEL= with a value that blkid shows",
	NULL };
static const struct shape mount_shape = { mount_options_ok, "E008",
	"mount options with commas and no blanks; not lockproto, locktable, "
	"socket, foreground, remount, bind or move",
	NULL };
const struct shape conf_path_shape = { conf_path_ok, "E008", "an absolute path",
	NULL };
const struct shape conf_line_shape = { conf_text_ok, "E008",
	"one line of text without control characters", NULL };
static const struct shape cluster_shape = { conf_cluster_ok, "E020",
	"1 to 32 of a-z, 0-9, _ and -, starting with a letter", NULL };
static const struct shape name_shape = { conf_name_ok, "E020", NAME_RULE,
	"a name" };
const struct shape conf_node_shape = { conf_name_ok, "E020", NAME_RULE,
	"a name" };
static const struct shape full_name_shape = { conf_full_name_ok, "E020",
	"1 to 253 letters, digits, _, - and dots, as in node1.example.com",
	NULL };
static const struct shape fsname_shape = { conf_fsname_ok, "E021",
	"1 to 30 letters, digits, _ and -, as in its lock table CLUSTER:NAME",
	"the name of a filesystem" };
static const struct shape link_shape = { conf_name_ok, "E020",
	"1 to 32 letters, digits, _ and -", NULL };
static const struct shape group_shape = { conf_name_ok, "E020", "a group name",
	NULL };
static const struct shape user_shape = { conf_name_ok, "E020", "a user name",
	NULL };
static const struct shape agent_shape = { conf_agent_ok, "E008",
	"the name of a fence agent, or its absolute path", NULL };
static const struct shape plug_shape = { plug_ok, "E008",
	"the node's plug name on the device", NULL };
static const struct shape listen_shape = { conf_listen_ok, "E008",
	"ADDRESS:PORT, with an IPv6 address in [], or the absolute path of a "
	"socket",
	NULL };
static const struct shape recipient_shape = { conf_recipient_ok, "E008",
	"a mail address without a name, as in ops@example.org, or a local "
	"user; write several as [A, B]",
	NULL };
static const struct shape code_shape = { conf_code_ok, "E008",
	"the code of a warning of health, as in FENCE_NONE", NULL };
static const struct shape addr_shape = { conf_addr_ok, NULL, NULL, NULL };
static const struct shape link_addr_shape = { conf_link_ok, NULL, NULL, NULL };

/* For structures whose first member is their name. */
static int
by_name(const void *a, const void *b)
{
	return strcmp(a, b);
}

/* Nodes whose id was refused have id 0; their names keep the order stable. */
static int
by_id(const void *pa, const void *pb)
{
	const struct conf_node *a = pa, *b = pb;

	if (a->id != b->id)
		return a->id < b->id ? -1 : 1;
	return strcmp(a->name, b->name);
}

static int
by_target(const void *pa, const void *pb)
{
	const struct conf_target *a = pa, *b = pb;

	return a->node < b->node ? -1 : a->node > b->node;
}

/* A table with one unnamed row describes a list of scalars. */
static const struct field address[] = {
	{ "", .kind = F_ADDR, .size = CONF_ADDR_LEN,
	    .shape = &link_addr_shape },
	{ .name = NULL },
};
static const struct field argument[] = {
	{ "", .kind = F_TEXT, .size = CONF_ARG_LEN, .shape = &conf_line_shape },
	{ .name = NULL },
};
static const struct field disk[] = {
	{ "", .kind = F_TEXT, .size = CONF_PATH_LEN,
	    .shape = &conf_path_shape },
	{ .name = NULL },
};
/* A node by its id, or a device by its index. */
static const struct field number[] = {
	{ "", .kind = F_UINT, .size = sizeof(uint16_t), .max = UINT16_MAX },
	{ .name = NULL },
};

const struct field conf_level_fields[] = {
	{ "",
	    LIST(conf_level, devices, ndevices, 1, CONF_LEVEL_DEVS_MAX,
		number) },
	{ .name = NULL },
};

static const struct field node_fields[] = {
	{ "", NAME(conf_node, name, conf_node_shape) },
	{ "id", UINT(conf_node, id, 1, 65535),
	    .example = "id: 1 (a number of its own for every node, never "
		       "changed)" },
	{ "links", LIST(conf_node, links, nlinks, 1, CONF_LINKS_MAX, address),
	    .needs = "a list of addresses: [ADDRESS, ...]",
	    .empty = "at least one link is required", .fill = "write [ADDRESS]",
	    .example = "links: [10.0.0.1] (one address per link)" },
	{ "votes", UINT(conf_node, votes, 0, 255), .preset = 1,
	    .quorum = true },
	{ "full_name", TEXT(conf_node, full_name, full_name_shape),
	    .optional = true },
	{ "position", UINT(conf_node, position, 1, 9999), .optional = true },
	{ "",
	    LIST(conf_node, levels, nlevels, 0, CONF_LEVELS_MAX,
		conf_level_fields) },
	{ .name = NULL },
};

static const struct field link_fields[] = {
	{ "name", TEXT(conf_link, name, link_shape), .optional = true },
	{ "priority", UINT(conf_link, priority, 0, 255) },
	{ .name = NULL },
};

static const struct field transport_fields[] = {
	{ "port", UINT(conf, port, 1, 65535), .preset = 5600 },
	{ "key", .kind = F_FILE, MEMBER(conf, keyfile),
	    .shape = &conf_path_shape },
	{ "mode", WORD(conf, mode, modes) },
	{ "links", LIST(conf, links, nlinkinfo, 0, CONF_LINKS_MAX, link_fields),
	    .form = FORM_LINKS,
	    .needs = "a list of {name: NAME, priority: 0}" },
	{ "dscp", UINT(conf, dscp, 0, 63), WORDS(dscps), .form = FORM_DSCP },
	{ "mtu", UINT(conf, mtu, CONF_MTU_MIN, CONF_MTU_MAX), WORDS(mtus),
	    .form = FORM_MTU },
	{ "relay", BOOL(conf, relay), .preset = true },
	{ .name = NULL },
};

/* The map form of membership.provider. */
const struct field conf_provider_fields[] = {
	{ "run",
	    LIST(conf, provider.args, provider.nargs, 0, CONF_ARGS_MAX,
		argument),
	    .form = FORM_RUN, .needs = "a list: [PROGRAM, ARGUMENT, ...]",
	    .example = "run: [/usr/local/sbin/PROGRAM]" },
	{ .name = NULL },
};

/* detect comes first: it sets the others. */
static const struct field membership_fields[] = {
	{ "detect", WORD(conf, detect, detects), .form = FORM_DETECT },
	{ "heartbeat", TIME(conf, heartbeat_us, 10000, 60000000) },
	/* conf_check() reports values below CONF_FAILURE_MIN as E041. */
	{ "failure_timeout",
	    TIME(conf, failure_timeout_us, 1000, CONF_FAILURE_MAX) },
	{ "stall_timeout",
	    TIME(conf, stall_timeout_us, 1000, CONF_FAILURE_MAX) },
	{ "provider", UINT(conf, provider.kind, PROVIDER_RUN, PROVIDER_RUN),
	    WORDS(providers), .form = FORM_PROVIDER, .optional = true },
	{ "", MAP(conf_provider_fields) },
	/* Twice the maximum is still a valid timeout of a watchdog. */
	{ "provider_timeout",
	    TIME(conf, provider.timeout_us, 1000000, 240000000),
	    .preset = CONF_PROVIDER_US, .optional = true },
	{ .name = NULL },
};

static const struct field heuristic_fields[] = {
	{ "run", LIST(conf_heuristic, args, nargs, 1, CONF_ARGS_MAX, argument),
	    .form = FORM_RUN, .needs = "a list: [PROGRAM, ARGUMENT, ...]",
	    .empty = "there is nothing to run",
	    .fill = "write [PROGRAM, ARGUMENT, ...]",
	    .example = "run: [/usr/bin/ping, -c1, -w1, ADDRESS]" },
	{ "score", UINT(conf_heuristic, score, 1, 255), .preset = 1 },
	{ "interval",
	    TIME(conf_heuristic, interval_us, CONF_HEURISTIC_MIN, 60000000),
	    .preset = 2000000 },
	{ .name = NULL },
};

/* The valid keys depend on the kind of device; see conf_qdevice.c. */
const struct field conf_qdevice_fields[] = {
	{ "", WORD(conf, qdevice.kind, qdevices) },
	{ "path", TEXT(conf, qdevice.path, conf_path_shape), .optional = true },
	{ "witness", .kind = F_ADDR, MEMBER(conf, qdevice.address),
	    .shape = &addr_shape, .optional = true },
	{ "port", UINT(conf, qdevice.port, 1, 65535), .optional = true },
	{ "votes", UINT(conf, quorum.device_votes, 1, 255), .optional = true },
	{ "timeout", TIME(conf, qdevice.timeout_us, 100000, 120000000),
	    .optional = true },
	{ "heuristics",
	    LIST(conf, qdevice.heuristics, qdevice.nheuristics, 0,
		CONF_HEURISTICS_MAX, heuristic_fields),
	    .needs = "a list of {run: [PROGRAM, ...]}" },
	{ "minimum", UINT(conf, qdevice.minimum, 1, CONF_HEURISTICS_MAX * 255),
	    .optional = true },
	{ .name = NULL },
};

const struct field conf_quorum_fields[] = {
	{ "wait_for_all", BOOL(conf, quorum.wait_for_all), .preset = true },
	{ "two_node", BOOL(conf, quorum.two_node) },
	{ "last_man_standing", BOOL(conf, quorum.last_man_standing) },
	{ "downscale", BOOL(conf, quorum.downscale) },
	{ "tie_breaker", UINT(conf, quorum.tie, TIE_LIST, TIE_LIST),
	    WORDS(ties), .form = FORM_TIE },
	{ "",
	    LIST(conf, quorum.tie_nodes, quorum.ntie, 0, CONF_NODES_MAX,
		number) },
	{ "device", MAP(conf_qdevice_fields), .form = FORM_QDEVICE },
	{ .name = NULL },
};

static const struct field option_fields[] = {
	{ "", NAME(conf_option, name, name_shape) },
	{ "", TEXT(conf_option, value, conf_line_shape) },
	{ "", BOOL(conf_option, file) },
	{ "", BOOL(conf_option, hidden) },
	{ .name = NULL },
};

static const struct field target_fields[] = {
	{ "", UINT(conf_target, node, 1, UINT16_MAX) },
	{ "port", TEXT(conf_target, port, plug_shape), .optional = true },
	{ .name = NULL },
};

const struct field conf_device_fields[] = {
	{ "", NAME(conf_device, name, name_shape) },
	{ "driver", WORD(conf_device, driver, drivers), .optional = true },
	{ "agent", TEXT(conf_device, agent, agent_shape), .optional = true,
	    .example = "agent: fence_ipmilan", .unless = "driver" },
	{ "user", NAME(conf_device, user, user_shape), .optional = true },
	{ "trusted", BOOL(conf_device, trusted), .optional = true },
	{ "at_once", UINT(conf_device, at_once, 1, CONF_NODES_MAX), .preset = 1,
	    .optional = true },
	{ "paths", LIST(conf_device, paths, npaths, 0, CONF_FENCE_DISKS, disk),
	    .optional = true, .needs = "a list of one to three disks: [DISK]" },
	{ "path", TEXT(conf_device, path, conf_path_shape), .optional = true },
	{ "timeout",
	    TIME(conf_device, timeout_us, CONF_FENCE_MIN, CONF_FENCE_MAX) },
	{ "wait",
	    TIME(conf_device, wait_us, RESERVE_WAIT_SECONDS *UINT64_C(1000000),
		CONF_FENCE_MAX / 2),
	    .optional = true },
	{ "lio", BOOL(conf_device, lio), .optional = true },
	{ "options",
	    NAMED(conf_device, options, noptions, 0, CONF_OPTIONS_MAX,
		option_fields, by_name),
	    .owned = true, .form = FORM_OPTIONS,
	    .needs = "a map of OPTION: VALUE" },
	{ "targets",
	    NAMED(conf_device, targets, ntargets, 1, CONF_NODES_MAX,
		target_fields, by_target),
	    .form = FORM_TARGETS,
	    .needs = "a map of NODE: {} or NODE: {port: PLUG}",
	    .empty = "at least one node is required", .fill = "add  NODE: {}",
	    .example = "targets: {NODE: {}} (the nodes it can switch off)" },
	{ .name = NULL },
};

/* timeout comes before devices: it is their default. */
static const struct field fencing_fields[] = {
	{ "", BOOL(conf, fence_manual) },
	{ "timeout",
	    TIME(conf, fence_timeout_us, CONF_FENCE_MIN, CONF_FENCE_MAX),
	    .preset = 60000000 },
	{ "tries", UINT(conf, fence_tries, 1, 10), .preset = 2 },
	{ "on_join_delay", TIME(conf, fence_on_join_delay_us, 0, 3600000000),
	    .preset = 5000000 },
	{ "test_interval", TIME(conf, fence_test_us, 0, CONF_TEST_MAX),
	    .preset = 3600000000, .optional = true },
	{ "power_on", BOOL(conf, fence_power_on), .optional = true },
	{ "devices",
	    NAMED(conf, devices, ndevices, 0, CONF_DEVICES_MAX,
		conf_device_fields, by_name),
	    .owned = true,
	    .needs = "a map of NAME: {agent: ..., targets: {...}}" },
	{ "levels", .form = FORM_LEVELS },
	{ .name = NULL },
};

static const struct field fs_fields[] = {
	{ "", NAME(conf_fs, name, fsname_shape) },
	{ "device", TEXT(conf_fs, device, volume_device_shape),
	    .example = "device: /dev/DISK" },
	{ "mount", TEXT(conf_fs, mount, conf_path_shape),
	    .example = "mount: /srv/data" },
	{ "driver", WORD(conf_fs, driver, sides), .optional = true },
	{ "auto", BOOL(conf_fs, automatic), .optional = true },
	{ "options", TEXT(conf_fs, options, mount_shape), .optional = true },
	{ "nodes", LIST(conf_fs, nodes, nnodes, 0, CONF_NODES_MAX, number),
	    .form = FORM_FS_NODES, .optional = true },
	{ "kill_stale", BOOL(conf_fs, kill_stale), .optional = true },
	{ .name = NULL },
};

static const struct field unit[] = {
	{ "", .kind = F_TEXT, .size = CONF_UNIT_LEN, .shape = &unit_shape,
	    .form = FORM_UNIT },
	{ .name = NULL },
};
static const struct field volume[] = {
	{ "", .kind = F_NAME, .size = CONF_FSNAME_MAX + 1,
	    .shape = &fsname_shape },
	{ .name = NULL },
};
static const struct field prefixed[] = {
	{ "", .kind = F_ADDR, .size = CONF_ADDR_LEN, .shape = &prefixed_shape,
	    .form = FORM_PREFIXED },
	{ .name = NULL },
};

/* Append new keys: conf_service_revision() relies on this order. */
const struct field conf_service_fields[] = {
	{ "", NAME(conf_service, name, name_shape) },
	{ "unit", LIST(conf_service, units, nunits, 0, CONF_UNITS_MAX, unit),
	    .form = FORM_ONE_OR_MORE, .optional = true,
	    .needs = "a unit, or a list of units" },
	{ "volumes",
	    LIST(conf_service, volumes, nvolumes, 0, CONF_FS_MAX, volume),
	    .form = FORM_ONE_OR_MORE, .optional = true,
	    .needs = "a list: [VOLUME, ...]" },
	{ "address",
	    LIST(conf_service, addresses, naddresses, 0, CONF_ADDRESSES_MAX,
		prefixed),
	    .form = FORM_ONE_OR_MORE, .optional = true,
	    .needs = "an address, or a list of addresses" },
	{ "nodes", LIST(conf_service, nodes, nnodes, 0, CONF_NODES_MAX, number),
	    .form = FORM_PREFERRED, .optional = true },
	{ "check", LIST(conf_service, args, nargs, 0, CONF_ARGS_MAX, argument),
	    .form = FORM_RUN, .optional = true,
	    .needs = "a list: [PROGRAM, ARGUMENT, ...]" },
	{ "check_interval", TIME(conf_service, check_us, 1000000, 3600000000),
	    .preset = 10000000 },
	{ "start_timeout", TIME(conf_service, start_us, 1000000, 86400000000),
	    .preset = 600000000 },
	{ "stop_timeout", TIME(conf_service, stop_us, 1000000, 86400000000),
	    .preset = CONF_STOP_US },
	{ "ready",
	    LIST(conf_service, ready, nready, 0, CONF_ARGS_MAX, argument),
	    .form = FORM_RUN, .optional = true,
	    .needs = "a list: [PROGRAM, ARGUMENT, ...]" },
	{ "check_user", NAME(conf_service, check_user, user_shape),
	    .optional = true },
	{ "interface", TEXT(conf_service, interface, interface_shape),
	    .optional = true },
	{ "ordered", BOOL(conf_service, ordered), .optional = true },
	{ "on_stuck", WORD(conf_service, on_stuck, responses),
	    .optional = true },
	{ "guest", TEXT(conf_service, guest, conf_path_shape),
	    .optional = true },
	{ "migrate_timeout",
	    TIME(conf_service, migrate_us, 1000000, 86400000000),
	    .optional = true, .preset = CONF_MIGRATE_US },
	{ "failover", WORD(conf_service, failover, failovers),
	    .optional = true },
	{ .name = NULL },
};

static const struct field log_fields[] = {
	{ "level", WORD(conf, log_level, loglevels) },
	{ .name = NULL },
};

static const struct field control_fields[] = {
	{ "admin_group", NAME(conf, admin_group, group_shape),
	    .optional = true },
	{ "observer_group", NAME(conf, observer_group, group_shape),
	    .optional = true },
	{ .name = NULL },
};

static const struct field metrics_fields[] = {
	{ "listen", TEXT(conf, metrics_listen, listen_shape),
	    .optional = true },
	{ "allow_remote", BOOL(conf, metrics_remote), .optional = true },
	{ .name = NULL },
};

static const struct field recipient[] = {
	{ "", .kind = F_TEXT, .size = CONF_ARG_LEN, .shape = &recipient_shape },
	{ .name = NULL },
};
static const struct field code[] = {
	{ "", .kind = F_TEXT, .size = CONF_CODE_LEN, .shape = &code_shape },
	{ .name = NULL },
};

static const struct field alerts_fields[] = {
	{ "mail",
	    LIST(conf, alerts.mail, alerts.nmail, 0, CONF_RECIPIENTS_MAX,
		recipient),
	    .form = FORM_ONE_OR_MORE, .optional = true,
	    .needs = "a mail address, or a list of addresses" },
	{ "run",
	    LIST(conf, alerts.args, alerts.nargs, 0, CONF_ARGS_MAX, argument),
	    .form = FORM_RUN, .optional = true,
	    .needs = "a list: [PROGRAM, ARGUMENT, ...]" },
	{ "accept",
	    LIST(conf, alerts.accepted, alerts.naccepted, 0, CONF_ACCEPTED_MAX,
		code),
	    .form = FORM_ONE_OR_MORE, .optional = true,
	    .needs = "a list: [CODE, ...]" },
	{ .name = NULL },
};

const struct field conf_fields[] = {
	{ "schema", .form = FORM_SCHEMA },
	{ "cluster", NAME(conf, cluster, cluster_shape),
	    .example = "cluster: NAME" },
	{ "nodes",
	    NAMED(conf, nodes, nnodes, 1, CONF_NODES_MAX, node_fields, by_id),
	    .needs = "a map of NAME: {id: ..., links: [...]}",
	    .empty = "at least one node is required",
	    .fill = "add  NAME: {id: 1, links: [ADDRESS]}",
	    .example = "nodes: {NAME: {id: 1, links: [ADDRESS]}}" },
	{ "", UINT(conf, nlinks, 1, CONF_LINKS_MAX) },
	{ "", UINT(conf, nbefore, 0, CONF_LINKS_MAX) },
	{ "", UINT(conf, port_before, 0, 65535) },
	{ "transport", MAP(transport_fields) },
	{ "membership", MAP(membership_fields) },
	{ "quorum", MAP(conf_quorum_fields), .quorum = true },
	{ "fencing", MAP(fencing_fields), .form = FORM_FENCING,
	    .example = "fencing: manual (an operator confirms every lost "
		       "node), or a map with devices and levels" },
	{ "serve", WORD(conf, serve, stacks), .optional = true },
	{ "serve_timeout",
	    TIME(conf, serve_timeout_us, CONF_FAILURE_MIN, CONF_FAILURE_MAX),
	    .optional = true },
	{ "serve_name", TEXT(conf, serve_name, conf_line_shape),
	    .optional = true },
	{ "lockspaces", WORD(conf, lockspaces, sides), .optional = true },
	{ "filesystems",
	    NAMED(conf, fs, nfs, 0, CONF_FS_MAX, fs_fields, by_name),
	    .needs = "a map of NAME: {device: ..., mount: ...}" },
	{ "services",
	    NAMED(conf, services, nservices, 0, CONF_SERVICES_MAX,
		conf_service_fields, by_name),
	    .owned = true, .needs = "a map of NAME: {unit: ...}" },
	{ "log", MAP(log_fields) },
	{ "control", MAP(control_fields) },
	{ "metrics", MAP(metrics_fields) },
	{ "alerts", MAP(alerts_fields) },
	{ .name = NULL },
};

uint64_t
field_get(const struct field *f, const void *obj)
{
	const uint8_t *p = (const uint8_t *)obj + f->off;

	switch (f->size) {
	case sizeof(uint8_t):
		return *p;
	case sizeof(uint16_t):
		return *(const uint16_t *)(const void *)p;
	case sizeof(uint32_t):
		return *(const uint32_t *)(const void *)p;
	default:
		ASSERT(f->size == sizeof(uint64_t));
		return *(const uint64_t *)(const void *)p;
	}
}

void
field_set(const struct field *f, void *obj, uint64_t v)
{
	void *p = (uint8_t *)obj + f->off;

	switch (f->size) {
	case sizeof(uint8_t):
		*(uint8_t *)p = (uint8_t)v;
		break;
	case sizeof(uint16_t):
		*(uint16_t *)p = (uint16_t)v;
		break;
	case sizeof(uint32_t):
		*(uint32_t *)p = (uint32_t)v;
		break;
	default:
		ASSERT(f->size == sizeof(uint64_t));
		*(uint64_t *)p = v;
		break;
	}
}

const char *
field_word(const struct field *f, uint64_t v)
{
	return v < f->nwords ? f->words[v] : NULL;
}

unsigned
field_count(const struct field *f, const void *obj)
{
	return *(const unsigned *)(const void *)((const char *)obj + f->count);
}

const void *
field_item(const struct field *f, const void *obj, unsigned i)
{
	const void *p = (const char *)obj + f->off;

	return (const char *)(f->owned ? *(void *const *)p : p) + i * f->size;
}

bool
field_reserve(const struct field *f, void *obj, unsigned n)
{
	void *p = (char *)obj + f->off;

	*(unsigned *)(void *)((char *)obj + f->count) = 0;
	if (!f->owned || n == 0)
		return true;
	*(void **)p = calloc(n, f->size);
	return *(void **)p != NULL;
}

void *
field_first(const struct field *f, void *obj)
{
	void *p = (char *)obj + f->off;

	return f->owned ? *(void **)p : p;
}

void *
field_add(const struct field *f, void *obj)
{
	unsigned i = (*(unsigned *)(void *)((char *)obj + f->count))++;

	return (char *)field_first(f, obj) + i * f->size;
}

void
field_preset(const struct field *f, void *obj)
{
	for (; f->name != NULL; f++) {
		if (f->kind == F_MAP)
			field_preset(f->sub, obj);
		else if (f->preset != 0)
			field_set(f, obj, f->preset);
	}
}

#define NAME_OF(words, v) ((size_t)(v) < NITEMS(words) ? (words)[v] : NULL)

const char *
conf_detect_name(enum conf_detect detect)
{
	return NAME_OF(detects, detect);
}

const char *
conf_mode_name(enum conf_mode mode)
{
	return NAME_OF(modes, mode);
}

const char *
conf_tie_name(enum conf_tie tie)
{
	return NAME_OF(ties, tie);
}

const char *
conf_qdevice_name(enum conf_qdevice kind)
{
	return NAME_OF(qdevices, kind);
}

const char *
conf_provider_name(const struct conf_provider *p)
{
	return p->kind == PROVIDER_RUN ? p->args[0] :
					 NAME_OF(providers, p->kind);
}
