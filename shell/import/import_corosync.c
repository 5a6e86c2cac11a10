/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Converts corosync.conf(5) and votequorum(5), which do not cover fencing. */

#include <sys/socket.h>

#include "config/conf_field.h"
#include "import.h"

/* The defaults of corosync 3.1. */
enum {
	TOKEN_MS = 3000,
	COEFFICIENT_MS = 650
};

static void
take_node(struct import *im, struct foreign *f)
{
	const char *name = foreign_value(f, "name"), *first, *id, *votes;
	char key[] = "ring0_addr";
	struct conf_node *n;
	unsigned i;

	first = foreign_value(f, key);
	id = foreign_value(f, "nodeid");
	votes = foreign_value(f, "quorum_votes");
	n = import_node(im, name, first, id, votes, f->line);
	for (i = 0; n != NULL && i < CONF_LINKS_MAX; i++) {
		key[4] = (char)('0' + i);
		import_link(im, n, i, foreign_value(f, key), f->line);
	}
}

/* Older files list the members in the interface section. */
static void
take_members(struct import *im, struct foreign *totem)
{
	struct foreign *interface = NULL, *f = NULL;
	struct conf_node *n;
	const char *addr;

	interface = foreign_section(totem, "interface", NULL);
	while (interface != NULL &&
	    (f = foreign_section(interface, "member", f)) != NULL) {
		addr = foreign_value(f, "memberaddr");
		n = import_node(im, "", addr, "", "", f->line);
		if (n != NULL)
			import_link(im, n, 0, addr, f->line);
	}
}

static bool
is_set(struct foreign *f, const char *name)
{
	return strcmp(foreign_value(f, name), "1") == 0;
}

/* The value is "lowest", "highest", or a space-separated list of ids. */
static void
take_tie(struct import *im, struct foreign *f)
{
	const char *which = foreign_value(f, "auto_tie_breaker_node"), *s;
	struct vote_options *q = &im->c->quorum;
	unsigned long id;
	char *end;

	if (!is_set(f, "auto_tie_breaker"))
		return;
	q->tie = strcmp(which, "highest") == 0 ? TIE_HIGHEST : TIE_LOWEST;
	for (s = im->renumbered ? "" : which; (id = strtoul(s, &end, 10)) != 0;
	     s = end)
		if (id <= UINT16_MAX && q->ntie < CONF_NODES_MAX &&
		    conf_node(im->c, (uint16_t)id) != NULL)
			q->tie_nodes[q->ntie++] = (uint16_t)id;
	if (q->ntie > 0)
		q->tie = TIE_LIST;
}

static void
take_device(struct import *im, struct foreign *f)
{
	struct foreign *net = foreign_section(f, "net", NULL);
	const char *host = net == NULL ? "" : foreign_value(net, "host");
	const char *votes = foreign_value(f, "votes");
	struct conf *c = im->c;

	(void)foreign_key(f, "model");
	if (!import_address(host, c->qdevice.address)) {
		import_note(im, NOTE_TODO, f->line,
		    "the quorum device is left out, as its host cannot be "
		    "resolved: write  quorum: {device: {witness: ADDRESS}}");
		return;
	}
	c->qdevice.kind = QDEVICE_WITNESS;
	import_device_votes(im, votes);
	import_note(im, NOTE_TODO, f->line,
	    "the machine of the quorum device needs a witness instead of "
	    "corosync-qnetd: clusterd -w");
}

static void
take_quorum(struct import *im, struct foreign *f)
{
	struct foreign *device = foreign_section(f, "device", NULL);
	struct vote_options *q = &im->c->quorum;

	q->two_node = is_set(f, "two_node");
	q->last_man_standing = is_set(f, "last_man_standing");
	q->downscale = is_set(f, "allow_downscale");
	if (strcmp(foreign_value(f, "wait_for_all"), "0") == 0)
		q->wait_for_all = false;
	else if (!q->two_node && !is_set(f, "wait_for_all"))
		import_note(im, NOTE_INFO, f->line,
		    "wait_for_all defaults to on in clusterd, but to off in "
		    "corosync: see quorum.wait_for_all in cluster.yaml(5)");
	take_tie(im, f);
	if (device != NULL && import_device_fits(im, device))
		take_device(im, device);
	import_quorum(im, f->line);
}

/* A section may be repeated; the last value wins. */
static const struct foreign *
totem_key(struct foreign *file, const char *name)
{
	const struct foreign *last = NULL, *k;
	struct foreign *f = NULL;

	while ((f = foreign_section(file, "totem", f)) != NULL)
		if ((k = foreign_key(f, name)) != NULL)
			last = k;
	return last;
}

/* Without ip_version, knet prefers IPv6 and corosync 2's transports IPv4. */
static void
take_families(struct import *im, struct foreign *file)
{
	static const struct {
		const char *word;
		int first, second;
	} versions[] = { { "ipv4", AF_INET, 0 }, { "ipv6", AF_INET6, 0 },
		{ "ipv4-6", AF_INET, AF_INET6 },
		{ "ipv6-4", AF_INET6, AF_INET } };
	const struct foreign *version = totem_key(file, "ip_version");
	const struct foreign *transport = totem_key(file, "transport");
	bool knet = transport == NULL || strcmp(transport->value, "knet") == 0;
	size_t i;

	im->families[0] = knet ? AF_INET6 : AF_INET;
	im->families[1] = knet ? AF_INET : AF_INET6;
	im->guessed = true;
	for (i = 0; version != NULL && i < NITEMS(versions); i++) {
		if (strcmp(version->value, versions[i].word) != 0)
			continue;
		im->families[0] = versions[i].first;
		im->families[1] = versions[i].second;
		im->guessed = false;
	}
}

/*
 * See config/conf_serve.h.  With a gap in the ids, a node that is added later
 * could come before the others.
 */
static void
keep_scsi_keys(struct import *im, const struct foreign *name)
{
	struct conf *c = im->c;
	bool counted = true;

	for (unsigned i = 0; i < c->nnodes; i++)
		counted &= c->nodes[i].id == i + 1;
	for (unsigned i = 0; !counted && i < c->nnodes; i++)
		c->nodes[i].position = (uint16_t)(i + 1);
	if (!counted)
		import_note(im, NOTE_INFO, im->line,
		    "each node keeps its position in the nodelist: pacemaker's "
		    "fence_scsi makes the node's key from it");
	if (name == NULL || strcmp(name->value, c->cluster) == 0 ||
	    !conf_line_shape.ok(name->value) ||
	    strlen(name->value) >= sizeof(c->serve_name))
		return;
	(void)strlcpy(c->serve_name, name->value, sizeof(c->serve_name));
	import_note(im, NOTE_INFO, name->line,
	    "serve_name keeps the old name for pacemaker: its fence_scsi makes "
	    "all keys from it");
}

void
import_corosync(struct import *im, struct foreign *file)
{
	struct foreign *f = NULL, *node;
	const struct foreign *name = totem_key(file, "cluster_name");
	bool listed, device = false;

	take_families(im, file);
	while ((f = foreign_section(file, "totem", f)) != NULL)
		import_totem(im, f);
	import_cluster(im, name == NULL ? "" : name->value,
	    name == NULL ? 1 : name->line);
	while ((f = foreign_section(file, "nodelist", f)) != NULL)
		for (node = NULL;
		     (node = foreign_section(f, "node", node)) != NULL;)
			take_node(im, node);
	listed = im->c->nnodes > 0;
	while (im->c->nnodes == 0 &&
	    (f = foreign_section(file, "totem", f)) != NULL)
		take_members(im, f);
	for (f = NULL; (f = foreign_section(file, "quorum", f)) != NULL;)
		device |= foreign_section(f, "device", NULL) != NULL;
	import_nodes(im, device);
	keep_scsi_keys(im, name);
	im->c->fence_manual = true;
	import_note(im, NOTE_TODO, im->line,
	    "the file has no fence devices, so an operator confirms each loss; "
	    "if pacemaker runs, use fence_pacemaker, as in "
	    "clusterd-pacemaker(7); else write devices, as in "
	    "clusterd-fencing(7)");
	import_timeout(im, totem_key(file, "token"), TOKEN_MS,
	    listed ? totem_key(file, "token_coefficient") : NULL,
	    listed ? COEFFICIENT_MS : 0);
	for (f = NULL; (f = foreign_section(file, "quorum", f)) != NULL;)
		take_quorum(im, f);
	while ((f = foreign_section(file, "logging", f)) != NULL)
		import_log(im, f);
}
