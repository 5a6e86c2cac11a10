/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include "device.h"
#include "facts.h"
#include "plug_state.h"
#include "base/log.h"
#include "config/conf_same.h"

struct plug {
	LIST_ENTRY(plug) entry;
	const struct conf_device *device;
	const struct conf_node *node;
	uint64_t inc; /* in which it was on, or 0 */
	bool own;     /* this node, with a key on the device */
};

static LIST_HEAD(, plug) plugs = LIST_HEAD_INITIALIZER(plugs);

static struct plug *
find_or_add_plug(const struct job_request *r)
{
	struct plug *s;

	LIST_FOREACH(s, &plugs, entry)
		if (s->device == r->device && s->node == r->victim)
			return s;
	s = calloc(1, sizeof(*s));
	if (s == NULL)
		fatal("plug");
	s->device = r->device;
	s->node = r->victim;
	LIST_INSERT_HEAD(&plugs, s, entry);
	return s;
}

void
plug_state_set(const struct job_request *r, bool on)
{
	if (r->inc != 0)
		find_or_add_plug(r)->inc = on ? r->inc : 0;
}

bool
plug_state_was_on(const struct job_request *r)
{
	uint64_t seen = find_or_add_plug(r)->inc;

	return seen != 0 && (r->inc == 0 || r->inc == seen);
}

/* Describes all that selects the plug; timeouts and other targets do not. */
static struct wbuf *
describe_plug(const struct job_request *r, struct wbuf *w)
{
	const struct conf_device *d = r->device;

	wbuf_init(w, sizeof(*d) + d->noptions * 2 * sizeof(*d->options));
	wbuf_str(w, "plug");
	wbuf_str(w, r->cluster);
	wbuf_str(w, d->name);
	wbuf_str(w, d->agent);
	wbuf_str(w, d->user);
	wbuf_u16(w, r->victim->id);
	wbuf_str(w, conf_full_name(r->victim));
	wbuf_str(w, device_get_plug(d, r->victim));
	device_put_options(d, w);
	return w;
}

void
plug_state_set_known(const struct job_request *r, bool known)
{
	struct wbuf w;

	facts_set(describe_plug(r, &w), known);
}

bool
plug_state_is_known(const struct job_request *r)
{
	struct wbuf w;

	return facts_has(describe_plug(r, &w));
}

/* Describes the fact that the node was on, with any port or with this one. */
static struct wbuf *
describe_port(const struct job_request *r, bool any, struct wbuf *w)
{
	wbuf_init(w, sizeof(*r->device) + CONF_PATH_LEN);
	wbuf_str(w, "port");
	wbuf_str(w, r->device->name);
	wbuf_u16(w, r->victim->id);
	if (any)
		return w;
	wbuf_str(w, r->cluster);
	wbuf_str(w, device_get_plug(r->device, r->victim));
	return w;
}

void
plug_state_record_port(const struct job_request *r)
{
	struct wbuf w;

	facts_set(describe_port(r, false, &w), true);
	facts_set(describe_port(r, true, &w), true);
}

bool
plug_state_has_new_port(const struct job_request *r)
{
	struct wbuf w;

	return facts_has(describe_port(r, true, &w)) &&
	    !facts_has(describe_port(r, false, &w));
}

void
plug_state_own(const struct job_request *r)
{
	find_or_add_plug(r)->own = true;
}

const struct conf_node *
plug_state_own_node(const struct conf_device *d)
{
	const struct plug *s;

	LIST_FOREACH(s, &plugs, entry)
		if (s->device == d && s->own)
			return s->node;
	return NULL;
}

/*
 * The node's name matters, since it is the default name of the plug.  A reload
 * changes no reservation key, though it may add or remove targets.
 */
static bool
same_plug(struct plug *s, const struct conf *c)
{
	const struct conf_node *n = conf_node(c, s->node->id);
	unsigned i;

	for (i = 0; i < c->ndevices; i++)
		if (strcmp(c->devices[i].name, s->device->name) == 0)
			break;
	if (n == NULL || i == c->ndevices ||
	    strcmp(n->name, s->node->name) != 0 ||
	    (!conf_agent_reserves(s->device) &&
		!same_device(s->device, &c->devices[i])))
		return false;
	s->device = &c->devices[i];
	s->node = n;
	return true;
}

void
plug_state_revised(const struct conf *c)
{
	struct plug *s, *next;

	LIST_FOREACH_SAFE(s, &plugs, entry, next) {
		if (same_plug(s, c))
			continue;
		LIST_REMOVE(s, entry);
		free(s);
	}
}
