/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <err.h>
#include <stdio.h>
#include <unistd.h>

#include "ipc/keyfile.h"
#include "base/log.h"
#include "base/transport.h"
#include "config/conf_confirm.h"
#include "config/conf_serve.h"
#include "setup.h"
#include "revisions.h"
#include "signature.h"
#include "host/sockets.h"

#define PROBE_US       UINT64_C(1500000) /* at least */
#define PROBE_AFTER_US UINT64_C(3000000) /* doubles, four times */

/* Parses a stored revision; a trial also gets the old links. */
static bool
parse_revision(struct reload_file *f)
{
	struct trial trial;
	char why[512];

	return f->text != NULL &&
	    reload_load("revision", f, why, sizeof(why)) &&
	    (!trial_find(f->text, f->len, &trial) ||
		trial_links(&trial, f->conf));
}

/* Is the file still a revision whose successors could not be written to it? */
static bool
is_behind(const struct revisions *kept, const struct conf *file)
{
	struct reload_file f = { .text = NULL };
	bool behind = false;
	unsigned i;

	for (i = kept->n - 1; i > 0 && kept->v[i].begun && !behind; i--) {
		f.text = revisions_text(kept, &kept->v[i - 1], &f.len);
		behind = parse_revision(&f) && conf_same_meaning(f.conf, file);
		reload_forget(&f);
	}
	return behind;
}

static void
swap_conf(struct parent_setup *s, struct reload_file *f)
{
	struct reload_file was = { s->conf, s->conftext, s->conflen };

	s->conf = f->conf;
	s->conftext = f->text;
	s->conflen = f->len;
	*f = was;
}

/*
 * The bits, by index in a, of nodes that b lacks or, with named, has renamed.
 */
static uint64_t
find_missing(const struct conf *a, const struct conf *b, bool named)
{
	const struct conf_node *n;
	uint64_t places = 0;
	unsigned i;

	for (i = 0; i < a->nnodes; i++) {
		n = conf_node(b, a->nodes[i].id);
		if (n == NULL ||
		    (named && strcmp(n->name, a->nodes[i].name) != 0))
			places |= UINT64_C(1) << i;
	}
	return places;
}

/* Does a node with the file hear all nodes that run the revision? */
static bool
hears_all(const struct conf *file, const struct conf *old)
{
	bool link = false;
	unsigned i;

	for (i = 0; i < file->nlinks; i++)
		link |= conf_link_in(old, file, i) == (int)i;
	return link && find_missing(old, file, false) == 0 &&
	    strcmp(file->cluster, old->cluster) == 0 &&
	    strcmp(file->keyfile, old->keyfile) == 0;
}

/*
 * R3 of reload.c: a restart must not apply what every reload refuses.  If the
 * addresses have changed too, the revision may no longer find this machine.
 */
static bool
is_refused(const struct parent_setup *s)
{
	const struct conf *last = s->start.spare.conf;
	char why[RELOAD_WHY];

	if (!hears_all(s->conf, last) ||
	    !reload_renumbers(last, s->conf, why, sizeof(why)))
		return false;
	warnx("%s: %s; the last revision stays in force", s->conffile, why);
	return true;
}

void
conf_start_choose(struct parent_setup *s, const char *statedir)
{
	struct conf_start *c = &s->start;
	const struct revision_file *last;
	struct revisions kept;
	char state[512], why[512];

	/* Only a revision can be a trial; an editor may have kept its lines. */
	s->conflen = trial_len(s->conftext, s->conflen);
	(void)snprintf(state, sizeof(state), "%s/state", statedir);
	if (access(statedir, F_OK) == -1 ||
	    revisions_open(&kept, state) == -1 ||
	    (last = revisions_last(&kept)) == NULL)
		return;
	c->spare.text = revisions_text(&kept, last, &c->spare.len);
	if (!parse_revision(&c->spare)) {
		reload_forget(&c->spare);
		return;
	}
	if (!conf_same_meaning(s->conf, c->spare.conf) &&
	    !is_behind(&kept, s->conf) && !is_refused(s)) {
		if (conf_moves_keys(c->spare.conf, s->conf, why, sizeof(why)))
			warnx("%s: %s", s->conffile, why);
		c->tentative = true;
		c->last.epoch = last->epoch;
		c->last.number = last->agreed;
		trial_id(c->last.id, c->spare.text, c->spare.len);
		if (last->agreed == 0)
			memcpy(c->last.id, c->spare.conf->hash, REVISION_ID);
		return;
	}
	swap_conf(s, &c->spare);
	reload_forget(&c->spare);
	if (!last->begun)
		return;
	if (revisions_to_file(&kept, s->conffile, s->conftext, s->conflen,
		false) == -1) {
		warn("%s lacks the revision in force; fix that, and copy the "
		     "file from another node",
		    s->conffile);
		return;
	}
	warnx("%s: rewritten with the cluster's configuration", s->conffile);
	revisions_written(&kept);
}

bool
conf_start_switch(struct parent_setup *s, bool probe, struct reload_file *f)
{
	struct conf_start *c = &s->start;
	struct reload_file was = { .len = s->conflen };

	if (c->spare.conf == NULL || conf_node(c->spare.conf, s->self) == NULL)
		return false;
	was.text = malloc(was.len + 1);
	if (was.text != NULL)
		memcpy(was.text, s->conftext, was.len);
	if (!parse_revision(&was)) {
		reload_forget(&was);
		return false;
	}
	*f = c->spare;
	c->spare = was;
	c->probes = probe && c->tentative;
	c->nprobes += c->probes;
	c->tentative = !c->tentative;
	return true;
}

void
conf_start_end(struct parent_setup *s)
{
	reload_forget(&s->start.spare);
	memset(&s->start, 0, sizeof(s->start));
}

/* Any machine can use a TIPC address. */
static bool
has_address(const struct conf_node *n)
{
	unsigned i;

	for (i = 0; n != NULL && i < n->nlinks; i++)
		if (!transport_of(n->links[i])->ip ||
		    sock_is_local(n->links[i]))
			return true;
	return false;
}

/* Do the nodes that the file adds have half of its votes? */
static bool
adds_half(const struct conf *file, const struct conf *old)
{
	unsigned i, all = 0, added = 0;

	for (i = 0; i < file->nnodes; i++) {
		all += file->nodes[i].votes;
		if (conf_node(old, file->nodes[i].id) == NULL)
			added += file->nodes[i].votes;
	}
	return 2 * added >= all;
}

void
conf_start_report(const struct parent_setup *s, const uint8_t *meaning,
    struct conf_commit_file *f)
{
	const struct conf_start *c = &s->start;
	const struct conf *other = c->spare.conf;

	if (other == NULL)
		return;
	if (!c->tentative) {
		f->probes = c->probes;
		if (c->probes)
			f->switch_us =
			    MAX(PROBE_US, 2 * s->conf->failure_timeout_us);
		if (memcmp(meaning, other->meaning, REVISION_ID) == 0)
			memcpy(f->started, meaning, REVISION_ID);
		f->removes = find_missing(s->conf, other, false);
		return;
	}
	f->tentative = true;
	f->waits = !hears_all(s->conf, other) || adds_half(s->conf, other);
	f->adds = find_missing(s->conf, other, true);
	f->last = c->last;
	/* After a move to another network, no peer would hear this node. */
	if (!has_address(conf_node(other, s->self)))
		memset(f->last.id, 0, REVISION_ID);
	else if (!hears_all(s->conf, other))
		f->switch_us = PROBE_AFTER_US << MIN(c->nprobes, 4u);
}

void
conf_start_keys(struct parent_setup *s)
{
	char *path = s->keygiven ? NULL : realpath(s->conf->keyfile, NULL);
	struct keyring keys;
	char why[1024];

	if (path == NULL || strcmp(path, s->keyfile) == 0) {
		free(path);
		return;
	}
	if (keyfile_read(path, &keys, why, sizeof(why)) != KEYFILE_OK) {
		log_warnx("%s", why);
		free(path);
		return;
	}
	s->keys = keys;
	keyring_forget(&keys);
	free(s->keyfile);
	free(s->secretfile);
	s->keyfile = path;
	s->secretfile = sig_secret_path(s->conf->keyfile);
}
