/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See conf_serve.h. */

#include <stdio.h>

#include "conf_serve.h"

#define MOVES "the reservation keys of pacemaker's fence_scsi would change: "

const char *
conf_serve_name(const struct conf *c)
{
	return c->serve_name[0] != '\0' ? c->serve_name : c->cluster;
}

static bool
is_taken(const struct conf *c, unsigned position)
{
	for (unsigned i = 0; i < c->nnodes; i++)
		if (c->nodes[i].position == position)
			return true;
	return false;
}

unsigned
conf_position(const struct conf *c, const struct conf_node *node)
{
	unsigned position = 0;

	if (node->position != 0)
		return node->position;
	for (const struct conf_node *n = c->nodes; n <= node; n++)
		while (n->position == 0 && is_taken(c, ++position))
			continue;
	return position;
}

bool
conf_moves_keys(const struct conf *old, const struct conf *now, char *why,
    size_t size)
{
	const struct conf_node *n, *was;
	char item[CONF_NAME_MAX + 64];
	bool moves = false;

	if (old->serve == SERVE_NONE || now->serve == SERVE_NONE)
		return false;
	if (strcmp(conf_serve_name(old), conf_serve_name(now)) != 0) {
		(void)snprintf(why, size, MOVES "write serve_name: %s",
		    conf_serve_name(old));
		return true;
	}
	for (n = now->nodes; n < now->nodes + now->nnodes; n++) {
		was = conf_node(old, n->id);
		if (was == NULL ||
		    conf_position(old, was) == conf_position(now, n))
			continue;
		if (!moves)
			(void)strlcpy(why, MOVES "write position:", size);
		(void)snprintf(item, sizeof(item), "%s %u for %.32s",
		    moves ? "," : "", conf_position(old, was), n->name);
		moves = true;
		if (strlen(why) + strlen(item) >= size)
			break;
		(void)strlcat(why, item, size);
	}
	return moves;
}
