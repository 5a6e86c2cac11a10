/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * With -R the operator edits cluster.yaml while the nodes run, and has it read
 * again by one after the other, in any order, or never: other votes and options
 * of quorum, another quorum disk, or none.  There are a few versions of the file,
 * which all name the same nodes.  When all is to be well every node has the first
 * one again.
 *
 * As with other votes at a start (edit.c), a node that remembers no primary view
 * has the file of the beginning.
 */

#include "sim.h"

enum {
	VERSIONS = 4
};

struct reloads {
	struct rng rng;
	struct conf *version[VERSIONS]; /* the first is the run's */
	unsigned file[SIM_NODES_MAX];	/* in force */
	unsigned edited[SIM_NODES_MAX]; /* as it is, and is read at a start */
};

static uint64_t
draw(struct sim *s, uint64_t n)
{
	return rng_below(&s->reload->rng, n);
}

static bool
second(const struct conf *c)
{
	return strcmp(c->qdevice.path, "/second") == 0;
}

static struct conf *
draw_version(struct sim *s)
{
	struct conf *c = malloc(sizeof(*c));
	unsigned i, votes = 0;

	ASSERT(c != NULL);
	*c = *s->conf; /* what it points to is shared */
	if (draw(s, 2) == 0)
		edit_quorum(&s->reload->rng, c);
	if (c->quorum.device_votes == 0)
		return c;
	if (draw(s, 3) == 0) {
		memset(&c->qdevice, 0, sizeof(c->qdevice));
		c->quorum.device_votes = 0;
		return c;
	}
	if (draw(s, 2) == 0)
		strlcpy(c->qdevice.path, "/second", CONF_PATH_LEN);
	for (i = 0; i < c->nnodes; i++)
		votes += c->nodes[i].votes;
	c->quorum.device_votes = (uint8_t)(1 + draw(s, MAX(votes, 2u) - 1));
	return c;
}

static void
next_edit(struct sim *s)
{
	heap_add(&s->heap, s->now + 100 * MS + draw(s, 2 * SEC), SE_RELOAD);
}

void
reload_draw(struct sim *s)
{
	unsigned k;

	if (!s->reloads || s->edited != NULL || world_is(s, WORLD_REVISE))
		return;
	s->reload = calloc(1, sizeof(*s->reload));
	ASSERT(s->reload != NULL);
	sim_generator(s, 4, 0, 22, &s->reload->rng);
	if (s->conf->quorum.device_votes > 0) {
		s->conf->qdevice.kind = QDEVICE_DISK;
		strlcpy(s->conf->qdevice.path, "/first", CONF_PATH_LEN);
	}
	s->reload->version[0] = s->conf;
	for (k = 1; k < VERSIONS; k++)
		s->reload->version[k] = draw_version(s);
	next_edit(s);
}

void
reload_free(struct sim *s)
{
	unsigned k;

	for (k = 1; s->reload != NULL && k < VERSIONS; k++)
		free(s->reload->version[k]);
	free(s->reload);
}

const struct conf *
sim_version(const struct sim *s, unsigned k)
{
	if (k == 0)
		return s->conf;
	if (s->reload != NULL)
		return k < VERSIONS ? s->reload->version[k] : NULL;
	return k == 1 ? s->edited : NULL;
}

const struct conf *
reload_boot(struct sim *s, unsigned i, const struct conf *c)
{
	struct reloads *r = s->reload;

	if (r == NULL)
		return c;
	if (!s->nodes[i].remembers)
		r->edited[i] = 0;
	r->file[i] = r->edited[i];
	c = r->version[r->file[i]];
	(void)disk_switch(s, i, second(c));
	return c;
}

/* Is the disk in the file of any node? */
static bool
in_use(const struct sim *s, bool which)
{
	const struct reloads *r = s->reload;
	const struct conf *c;
	unsigned i;

	for (i = 0; i < s->n; i++) {
		c = r->version[r->file[i]];
		if (c->quorum.device_votes > 0 && second(c) == which)
			return true;
	}
	return false;
}

/* ACT_RELOAD: the parent reads the file in a moment. */
void
reload_asked(struct sim *s, unsigned i, bool needed)
{
	struct sim_event *e;

	e = heap_add(&s->heap, s->now + 100 + draw(s, 5 * MS), SE_RELOAD);
	e->node = i;
	e->life = s->nodes[i].life;
	e->what = needed ? 2 : 1;
}

/* The process that asked the old disk is killed, and its request with it. */
static void
read_again(struct sim *s, unsigned i, bool needed)
{
	struct event ev = { .type = EV_CONF };
	struct reloads *r = s->reload;
	const struct conf *old = r->version[r->file[i]];
	const struct conf *now = r->version[r->edited[i]];
	bool asked = false;

	/* As the parent does: a node keeps the vote that it has quorum by. */
	if (old == now ||
	    (needed &&
		(strcmp(old->qdevice.path, now->qdevice.path) != 0 ||
		    now->quorum.device_votes == 0)))
		return;
	sim_trace(s, "n%u has version %u of the file now", s->nodes[i].id,
	    r->edited[i]);
	r->file[i] = r->edited[i];
	if (!conf_qdevice_eq(&old->qdevice, &now->qdevice))
		asked = disk_switch(s, i, second(now));
	ev.conf = now;
	node_input(s, i, &ev);
	if (asked && node_on(s, i))
		disk_lost(s, i);
}

static void
edit(struct sim *s, unsigned i, unsigned version)
{
	struct event ev = { .type = EV_RELOAD };

	s->reload->edited[i] = version;
	if (node_on(s, i) && !s->nodes[i].paused)
		node_input(s, i, &ev);
}

/* The fault ends: all nodes get the first file.  Nobody repairs the disk. */
static void
put_right(struct sim *s)
{
	bool all = true;
	unsigned i;

	for (i = 0; i < s->n; i++) {
		all &= s->reload->file[i] == 0;
		edit(s, i, 0);
	}
	if (!all || !chk_view_settled(s))
		heap_add(&s->heap, s->now + 200 * MS, SE_RELOAD);
}

static void
edit_some(struct sim *s)
{
	unsigned i = (unsigned)draw(s, s->n);
	unsigned version = (unsigned)draw(s, VERSIONS);
	const struct conf *c = s->reload->version[version];

	next_edit(s);
	/* He makes the disk anew for that, as he should, or forgets to. */
	if (c->quorum.device_votes > 0 && !in_use(s, second(c)) &&
	    draw(s, 4) > 0)
		disk_renew(s, second(c));
	if (s->nodes[i].remembers)
		edit(s, i, version);
}

void
reload_event(struct sim *s, const struct sim_event *e)
{
	if (e->what == 0 && s->calm)
		put_right(s);
	else if (e->what == 0)
		edit_some(s);
	else if (node_on(s, e->node) && s->nodes[e->node].life == e->life)
		read_again(s, e->node, e->what == 2);
}
