/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Compares the configuration with the machine's corosync.conf(5), if any.
 * After a split both clusters must choose the same side, or each fences the
 * nodes that the other needs (clusterd-pacemaker(7)).  Only these keys are
 * read, and differences are warnings:
 *
 * 	nodelist { node { name  nodeid  ringN_addr  quorum_votes } .. }
 * 	quorum { two_node  device { votes } }
 *
 * A file with a single node is the package's default, and is ignored.
 */

#include <stdio.h>

#include "base/address.h"
#include "conf_finding.h"
#include "conf_serve.h"
#include "foreign.h"

enum {
	WORD = 256,
	RINGS = 8,
	FILE_MAX = 1024 * 1024
};

struct peer {
	char name[WORD];
	char addr[RINGS][WORD]; /* "": no such ring */
	unsigned votes;
	unsigned long id;
};

struct corosync {
	struct peer nodes[CONF_NODES_MAX];
	unsigned nnodes;
	bool two_node;
	bool device;
};

/* False if there are too many nodes. */
static bool
take_nodes(struct corosync *o, struct foreign *list)
{
	struct foreign *node = NULL;
	const char *votes;
	struct peer *p;
	char key[16];

	while ((node = foreign_section(list, "node", node)) != NULL) {
		if (o->nnodes == CONF_NODES_MAX)
			return false;
		p = &o->nodes[o->nnodes++];
		(void)strlcpy(p->name, foreign_value(node, "name"), WORD);
		for (unsigned i = 0; i < RINGS; i++) {
			(void)snprintf(key, sizeof(key), "ring%u_addr", i);
			(void)strlcpy(p->addr[i], foreign_value(node, key),
			    WORD);
		}
		p->id = strtoul(foreign_value(node, "nodeid"), NULL, 10);
		votes = foreign_value(node, "quorum_votes");
		p->votes =
		    *votes == '\0' ? 1 : (unsigned)strtoul(votes, NULL, 10);
	}
	return true;
}

static bool
take_file(struct corosync *o, struct foreign *file)
{
	struct foreign *f = NULL;
	bool ok = true;

	while (ok && (f = foreign_section(file, "nodelist", f)) != NULL)
		ok = take_nodes(o, f);
	while ((f = foreign_section(file, "quorum", f)) != NULL) {
		o->two_node |= strcmp(foreign_value(f, "two_node"), "1") == 0;
		o->device |= foreign_section(f, "device", NULL) != NULL;
	}
	return ok && o->nnodes > 1;
}

static bool
read_file(struct corosync *o, const char *path)
{
	FILE *f = fopen(path, "re");
	char *text = f == NULL ? NULL : malloc(FILE_MAX), why[1];
	struct foreign *file = NULL;
	size_t len;
	bool ok;

	if (text != NULL) {
		len = fread(text, 1, FILE_MAX - 1, f);
		text[len] = '\0';
		file = foreign_corosync(text, why, sizeof(why));
		freezero(text, FILE_MAX);
	}
	if (f != NULL)
		(void)fclose(f);
	ok = file != NULL && take_file(o, file);
	foreign_free(file);
	return ok;
}

static const char *
peer_name(const struct peer *p)
{
	return p->name[0] != '\0' ? p->name : p->addr[0];
}

/* Nodes match by name or by address. */
static bool
is_same_node(const struct conf_node *n, const struct peer *p)
{
	unsigned i;

	if (strcmp(conf_full_name(n), peer_name(p)) == 0)
		return true;
	for (i = 0; i < n->nlinks; i++) {
		if (strcmp(n->links[i], p->addr[0]) == 0)
			return true;
	}
	return false;
}

static const struct peer *
peer_of(const struct corosync *o, const struct conf_node *n)
{
	unsigned i;

	for (i = 0; i < o->nnodes; i++) {
		if (is_same_node(n, &o->nodes[i]))
			return &o->nodes[i];
	}
	return NULL;
}

static void
report_missing(struct check *k, const char *name, const char *has,
    const char *lacks)
{
	begin(k, "W100", "nodes");
	text(k, "node %s is in %s, but not in %s", name, has, lacks);
	fix(k,
	    "give both clusters the same nodes, or after a split they may "
	    "decide for different sides");
	end(k);
}

static void
check_nodes(struct check *k, const struct corosync *o, const char *path)
{
	const struct conf *c = k->c;
	unsigned i, j;

	for (i = 0; i < c->nnodes; i++) {
		if (peer_of(o, &c->nodes[i]) == NULL)
			report_missing(k, c->nodes[i].name, "this file", path);
	}
	for (i = 0; i < o->nnodes; i++) {
		for (j = 0; j < c->nnodes; j++) {
			if (is_same_node(&c->nodes[j], &o->nodes[i]))
				break;
		}
		if (j == c->nnodes)
			report_missing(k, peer_name(&o->nodes[i]), path,
			    "this file");
	}
}

static void
check_votes(struct check *k, const struct corosync *o, const char *path)
{
	const struct conf *c = k->c;
	const struct peer *p;
	unsigned i;

	for (i = 0; i < c->nnodes; i++) {
		p = peer_of(o, &c->nodes[i]);
		if (p == NULL || p->votes == c->nodes[i].votes)
			continue;
		begin(k, "W101", "nodes.%s", c->nodes[i].name);
		text(k, "the votes of node %s are %u here, and %u in %s",
		    c->nodes[i].name, c->nodes[i].votes, p->votes, path);
		fix(k, "write  votes: %u", p->votes);
		end(k);
	}
}

/* The provider reports a node by corosync's name for it. */
static void
check_names(struct check *k, const struct corosync *o, const char *path)
{
	const struct conf_node *n;
	const struct peer *p;

	for (n = k->c->nodes; n < k->c->nodes + k->c->nnodes; n++) {
		p = peer_of(o, n);
		if (p == NULL || conf_provider_node(k->c, peer_name(p)) == n)
			continue;
		begin(k, "W100", "nodes.%s", n->name);
		text(k,
		    "node %s is called %.64s in %s: the provider's reports "
		    "would not match this cluster",
		    n->name, peer_name(p), path);
		fix(k, "write  full_name: %.200s", peer_name(p));
		end(k);
	}
}

/* A host name may stand for any link.  IPv6 has several spellings. */
static bool
may_be_link(const struct conf_node *n, const char *addr)
{
	struct sockaddr_storage theirs, ours;
	socklen_t len;

	if (!net_address(addr, 0, &theirs, &len))
		return true;
	for (unsigned i = 0; i < n->nlinks; i++)
		if (net_address(n->links[i], 0, &ours, &len) &&
		    memcmp(&ours, &theirs, len) == 0)
			return true;
	return false;
}

/* Returns an address that corosync has for the node and we lack, or NULL. */
static const char *
find_other_network(const struct conf_node *n, const struct peer *p)
{
	const char *last = NULL;
	unsigned rings = 0;

	for (unsigned i = 0; i < RINGS; i++) {
		if (p->addr[i][0] == '\0')
			continue;
		last = p->addr[i];
		rings++;
		if (!may_be_link(n, last))
			return last;
	}
	return rings > n->nlinks ? last : NULL;
}

/* corosync gives no verdict on a split that it does not see. */
static void
check_networks(struct check *k, const struct corosync *o, const char *path)
{
	const struct conf_node *n;
	const struct peer *p;
	const char *addr;

	if (k->c->qdevice.kind != QDEVICE_NONE)
		return;
	for (n = k->c->nodes; n < k->c->nodes + k->c->nnodes; n++) {
		p = peer_of(o, n);
		addr = p == NULL ? NULL : find_other_network(n, p);
		if (addr == NULL)
			continue;
		begin(k, "W109", "nodes.%s", n->name);
		text(k,
		    "%s has a network that this file lacks (%.64s): if only "
		    "our links fail, the provider cannot choose a side",
		    path, addr);
		fix(k,
		    "add that network to the links of each node, or add a "
		    "witness as quorum.device");
		end(k);
		return;
	}
}

/* Names the mechanism that decides an even split. */
static const char *
name_tie_rule(bool two_node, bool device)
{
	return device ? "a quorum device" : two_node ? "two_node" : "none";
}

static void
check_halves(struct check *k, const struct corosync *o, const char *path)
{
	const struct vote_options *q = &k->c->quorum;
	const char *here = name_tie_rule(q->two_node, q->device_votes != 0);
	const char *there = name_tie_rule(o->two_node, o->device);

	/* The provider then makes both clusters choose the same side. */
	if (strcmp(here, there) == 0 ||
	    (k->c->provider.kind == PROVIDER_COROSYNC && !o->two_node &&
		(conf_provider_ties(k->c) || q->device_votes != 0)))
		return;
	begin(k, "W101", "quorum");
	text(k, "tie breaking differs: %s here, but %s in %s", here, there,
	    path);
	fix(k,
	    "see QUORUM in clusterd-pacemaker(7): after a split the two "
	    "clusters may decide for different sides");
	end(k);
}

/* pacemaker has stored the ids and names of the corosync that it ran on. */
static void
check_ids(struct check *k, const struct corosync *o, const char *path)
{
	const struct conf_node *n;
	const struct peer *p;

	for (n = k->c->nodes; n < k->c->nodes + k->c->nnodes; n++) {
		p = peer_of(o, n);
		if (p == NULL ||
		    ((p->id == 0 || p->id == n->id) &&
			(p->name[0] == '\0' ||
			    strcmp(p->name, conf_full_name(n)) == 0)))
			continue;
		begin(k, "W111", "nodes.%s", n->name);
		text(k,
		    "node %.64s has the id %u here, but is %.64s with the id "
		    "%lu in %s: pacemaker would see two nodes",
		    conf_full_name(n), n->id, peer_name(p), p->id, path);
		fix(k,
		    "set id and full_name as in that file, or remove the file "
		    "if pacemaker has never used it");
		end(k);
	}
}

/* See conf_serve.h. */
static void
check_order(struct check *k, const struct corosync *o, const char *path)
{
	const struct conf_node *n;
	const struct peer *p;

	for (n = k->c->nodes; n < k->c->nodes + k->c->nnodes; n++) {
		p = peer_of(o, n);
		if (p == NULL || n->position != 0 ||
		    conf_position(k->c, n) == (unsigned)(p - o->nodes) + 1)
			continue;
		begin(k, "W111", "nodes.%s", n->name);
		text(k,
		    "node %s has another position in %s: fence_scsi would give "
		    "it another key",
		    n->name, path);
		fix(k,
		    "write  position: %td, or remove that file if pacemaker "
		    "has left corosync already",
		    p - o->nodes + 1);
		end(k);
	}
}

void
conf_corosync(struct check *k, const char *path)
{
	struct corosync *o = calloc(1, sizeof(*o));

	if (o == NULL || !read_file(o, path)) {
		free(o);
		return;
	}
	if (k->c->serve == SERVE_COROSYNC) {
		check_ids(k, o, path);
		check_order(k, o, path);
	} else {
		check_nodes(k, o, path);
		check_votes(k, o, path);
		check_halves(k, o, path);
	}
	if (k->c->provider.kind == PROVIDER_COROSYNC) {
		check_names(k, o, path);
		check_networks(k, o, path);
	}
	free(o);
}
