/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Compares the configuration with the machine's corosync.conf(5), if any.
 * After a split both clusters must choose the same side, or each fences the
 * nodes that the other needs (clusterd-pacemaker(7)).  Only these keys are
 * read, and differences are warnings:
 *
 * 	nodelist { node { name  nodeid  ring0_addr  quorum_votes } .. }
 * 	quorum { two_node  device { votes } }
 *
 * A file with a single node is the package's default, and is ignored.
 */

#include <stdio.h>

#include "conf_finding.h"
#include "conf_serve.h"
#include "foreign.h"

enum {
	WORD = 256,
	FILE_MAX = 1024 * 1024
};

struct peer {
	char name[WORD];
	char addr[WORD];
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

	while ((node = foreign_section(list, "node", node)) != NULL) {
		if (o->nnodes == CONF_NODES_MAX)
			return false;
		p = &o->nodes[o->nnodes++];
		(void)strlcpy(p->name, foreign_value(node, "name"), WORD);
		(void)strlcpy(p->addr, foreign_value(node, "ring0_addr"), WORD);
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
called(const struct peer *p)
{
	return p->name[0] != '\0' ? p->name : p->addr;
}

/* Nodes match by name or by address. */
static bool
same(const struct conf_node *n, const struct peer *p)
{
	unsigned i;

	if (strcmp(conf_full_name(n), called(p)) == 0)
		return true;
	for (i = 0; i < n->nlinks; i++) {
		if (strcmp(n->links[i], p->addr) == 0)
			return true;
	}
	return false;
}

static const struct peer *
peer_of(const struct corosync *o, const struct conf_node *n)
{
	unsigned i;

	for (i = 0; i < o->nnodes; i++) {
		if (same(n, &o->nodes[i]))
			return &o->nodes[i];
	}
	return NULL;
}

static void
missing(struct check *k, const char *name, const char *has, const char *lacks)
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
			missing(k, c->nodes[i].name, "this file", path);
	}
	for (i = 0; i < o->nnodes; i++) {
		for (j = 0; j < c->nnodes; j++) {
			if (same(&c->nodes[j], &o->nodes[i]))
				break;
		}
		if (j == c->nnodes)
			missing(k, called(&o->nodes[i]), path, "this file");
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
		if (p == NULL || conf_provider_node(k->c, called(p)) == n)
			continue;
		begin(k, "W100", "nodes.%s", n->name);
		text(k,
		    "node %s is called %.64s in %s: the provider's reports "
		    "would not match this cluster",
		    n->name, called(p), path);
		fix(k, "write  full_name: %.200s", called(p));
		end(k);
	}
}

/* Names the mechanism that decides an even split. */
static const char *
decides(bool two_node, bool device)
{
	return device ? "a quorum device" : two_node ? "two_node" : "none";
}

static void
check_halves(struct check *k, const struct corosync *o, const char *path)
{
	const struct vote_options *q = &k->c->quorum;
	const char *here = decides(q->two_node, q->device_votes != 0);
	const char *there = decides(o->two_node, o->device);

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
		    conf_full_name(n), n->id, called(p), p->id, path);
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
	if (k->c->provider.kind == PROVIDER_COROSYNC)
		check_names(k, o, path);
	free(o);
}
