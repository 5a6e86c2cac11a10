/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Parses the names and arguments of the operator's commands.  The module that
 * runs a command decides whether it is possible now.
 */

#include <stdio.h>

#include "command.h"
#include "core/common/names.h"
#include "ipc/gateway_status.h"
#include "ipc/proto.h"

static const char key_orders[] =
    "keys are changed with add, use, drop and abort";

/* Looks a node up by name or number; 0 if it is neither. */
static uint16_t
node_id(const struct conf *conf, const char *name)
{
	uint32_t id = names_id(conf, name);

	if (id != 0)
		return (uint16_t)id;
	return vote_number(name, UINT16_MAX, &id) ? (uint16_t)id : 0;
}

static bool
get_node(const struct conf *conf, const char *arg, struct command *c, char *why,
    size_t size)
{
	if (strlcpy(c->name, arg, sizeof(c->name)) >= sizeof(c->name)) {
		strlcpy(why, "malformed command", size);
		return false;
	}
	c->node = node_id(conf, arg);
	return true;
}

static bool
get_name(UNUSED const struct conf *conf, const char *arg, struct command *c,
    char *why, size_t size)
{
	if (strlcpy(c->name, arg, sizeof(c->name)) <= CONF_NAME_MAX)
		return true;
	strlcpy(why, "that name is too long for a device, a node or a volume",
	    size);
	return false;
}

static bool
get_expected(UNUSED const struct conf *conf, const char *arg, struct command *c,
    char *why, size_t size)
{
	if (vote_number(arg, EXPECTED_MAX, &c->votes) && c->votes > 0)
		return true;
	strlcpy(why, "expected votes need a number", size);
	return false;
}

/* "NODE VOTES" */
static bool
get_votes(const struct conf *conf, const char *arg, struct command *c,
    char *why, size_t size)
{
	size_t len = strcspn(arg, " ");

	if (arg[len] == '\0' || len >= sizeof(c->name) ||
	    !vote_number(arg + len + 1, UINT8_MAX, &c->votes)) {
		strlcpy(why, "votes need a node and 0 to 255", size);
		return false;
	}
	memcpy(c->name, arg, len);
	c->node = node_id(conf, c->name);
	if (conf_node(conf, c->node) != NULL)
		return true;
	strlcpy(why, "no such node is configured", size);
	return false;
}

static bool
get_option(const struct conf *conf, const char *arg, struct command *c,
    char *why, size_t size)
{
	return option_parse(conf, arg, &c->opt, &c->option, why, size);
}

static bool
get_absent(UNUSED const struct conf *conf, const char *arg, struct command *c,
    char *why, size_t size)
{
	c->absent = c->type == CMD_KEY_DROP && strcmp(arg, "absent") == 0;
	if (c->absent || arg[0] == '\0')
		return true;
	strlcpy(why, key_orders, size);
	return false;
}

static const struct {
	const char *name;
	enum command_type type;
	/* NULL: the argument is ignored. */
	bool (*get)(const struct conf *, const char *, struct command *, char *,
	    size_t);
} commands[] = {
	{ "fence", CMD_FENCE, get_node },
	{ "fence-confirm", CMD_CONFIRM, get_node },
	{ "fence-test", CMD_FENCE_TEST, get_name },
	{ "node-leave", CMD_LEAVE, get_node },
	{ "node-standby", CMD_STANDBY, get_node },
	{ "node-standby-checked", CMD_STANDBY_CHECKED, get_node },
	{ "node-standby-cold", CMD_STANDBY_COLD, get_node },
	{ "node-standby-vacant", CMD_STANDBY_VACANT, get_node },
	{ "node-resume", CMD_RESUME, get_node },
	{ "node-users", CMD_USERS, get_node },
	{ "node-drain", CMD_DRAIN, get_node },
	{ "node-without", CMD_WITHOUT, get_node },
	{ "cluster-stop", CMD_STOP, NULL },
	{ "mount", CMD_MOUNT, get_name },
	{ "umount", CMD_UMOUNT, get_name },
	{ "umount-force", CMD_UMOUNT_FORCE, get_name },
	{ "jobs-stop", CMD_JOBS_STOP, NULL },
	{ "jobs-start", CMD_JOBS_START, NULL },
	{ "quorum-expected", CMD_EXPECTED, get_expected },
	{ "quorum-votes", CMD_VOTES, get_votes },
	{ "quorum-set", CMD_OPTION, get_option },
	{ "quorum-reset", CMD_RESET, NULL },
	{ "quorum-unblock", CMD_UNBLOCK, NULL },
	{ "quorum-override", CMD_OVERRIDE, NULL },
	{ "key-add", CMD_KEY_ADD, get_absent },
	{ "key-use", CMD_KEY_USE, get_absent },
	{ "key-drop", CMD_KEY_DROP, get_absent },
	{ "key-abort", CMD_KEY_ABORT, get_absent },
	{ "reload", CMD_RELOAD, NULL },
	{ "config-rollback", CMD_ROLLBACK, get_name },
	{ "reload-confirm", CMD_TRIAL, get_name },
	{ "reload-edited", CMD_EDITED, get_node },
	{ "config-confirm", CMD_KEEP, NULL },
	{ GATEWAY_UNIT, CMD_GATEWAY, get_name },
	{ ALERTS_TEST, CMD_ALERTS_TEST, NULL },
};

bool
command_get(const struct conf *conf, const void *data, size_t len,
    struct command *c, char *why, size_t size)
{
	char name[32], arg[512];
	struct rbuf r;
	unsigned i;

	memset(c, 0, sizeof(*c));
	rbuf_init(&r, data, len);
	rbuf_str(&r, name, sizeof(name));
	rbuf_str(&r, arg, sizeof(arg));
	if (!rbuf_done(&r)) {
		strlcpy(why, "malformed command", size);
		return false;
	}
	for (i = 0; i < NITEMS(commands); i++) {
		if (strcmp(commands[i].name, name) != 0)
			continue;
		c->type = commands[i].type;
		return commands[i].get == NULL ||
		    commands[i].get(conf, arg, c, why, size);
	}
	if (strncmp(name, "key-", 4) == 0)
		strlcpy(why, key_orders, size);
	else
		snprintf(why, size, "unknown command \"%s\"", name);
	return false;
}
