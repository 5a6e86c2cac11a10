/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Dispatches each operator command to the module that runs it. */

#include <errno.h>

#include "core/view/command.h"
#include "node_internal.h"

void
node_command(struct node *n, const struct note *note)
{
	struct note order = *note;
	struct command c;
	char why[512];

	if (!command_get(n->conf, note->data, note->len, &c, why,
		sizeof(why))) {
		bus_client_result(&n->bus, note->client, note->msgid, EINVAL,
		    "%s", why);
		return;
	}
	order.request.command = &c;
	switch (c.type) {
	case CMD_FENCE:
	case CMD_CONFIRM:
	case CMD_LEAVE:
		fencing_note(n->fencing, &order, &n->bus);
		break;
	case CMD_FENCE_TEST:
		devices_note(n->devices, &order, &n->bus);
		break;
	case CMD_EXPECTED:
	case CMD_VOTES:
	case CMD_OPTION:
	case CMD_RESET:
		quorum_note(n->quorum, &order, &n->bus);
		break;
	case CMD_UNBLOCK:
	case CMD_OVERRIDE:
		member_note(n->member, &order, &n->bus);
		break;
	case CMD_KEY_ADD:
	case CMD_KEY_USE:
	case CMD_KEY_DROP:
	case CMD_KEY_ABORT:
		keys_request(n->keys, &order, &n->bus);
		break;
	case CMD_STANDBY:
	case CMD_STANDBY_CHECKED:
	case CMD_RESUME:
	case CMD_USERS:
	case CMD_WITHOUT:
	case CMD_STOP:
	case CMD_MOUNT:
	case CMD_UMOUNT:
	case CMD_UMOUNT_FORCE:
	case CMD_JOBS_STOP:
	case CMD_JOBS_START:
		maint_command(n->maint, note, &c);
		break;
	case CMD_ROLLBACK:
		node_reload(n, note->client, note->msgid, "config-rollback",
		    c.name);
		break;
	case CMD_TRIAL:
		node_reload(n, note->client, note->msgid, "reload-confirm",
		    c.name);
		break;
	case CMD_KEEP:
		node_reload(n, note->client, note->msgid, "config-confirm", "");
		break;
	case CMD_GATEWAY:
		node_reload(n, note->client, note->msgid, GATEWAY_UNIT, c.name);
		break;
	case CMD_RELOAD:
		node_reload(n, note->client, note->msgid, "", "");
		break;
	}
}
