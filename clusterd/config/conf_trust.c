/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * An item must match as a whole: a mix of two trusted items is not trusted.
 */

#include <stdio.h>

#include "conf_alerts.h"
#include "conf_confirm.h"
#include "conf_same.h"
#include "conf_trust.h"

static bool
same_options(const struct conf_device *a, const struct conf_device *b)
{
	const struct conf_option *x, *y;
	unsigned i;

	for (i = 0; i < a->noptions && i < b->noptions; i++) {
		x = &a->options[i];
		y = &b->options[i];
		if (strcmp(x->name, y->name) != 0 || x->file != y->file ||
		    x->hidden != y->hidden || strcmp(x->value, y->value) != 0)
			return false;
	}
	return a->noptions == b->noptions;
}

bool
conf_same_program(const struct conf_device *a, const struct conf_device *b)
{
	unsigned i;

	for (i = 0; i < a->npaths && i < b->npaths; i++)
		if (strcmp(a->paths[i], b->paths[i]) != 0)
			return false;
	return a->driver == b->driver && a->npaths == b->npaths &&
	    strcmp(a->agent, b->agent) == 0 && strcmp(a->user, b->user) == 0 &&
	    strcmp(a->path, b->path) == 0 && same_options(a, b);
}

struct device {
	const struct conf *c;
	const struct conf_device *d;
};

/* A plug is passed to the agent like an option, so it must be trusted too. */
static bool
has_plugs(const struct conf *own, const struct conf_device *o,
    const struct device *now)
{
	const struct conf_node *n, *was;
	const char *plug, *before;

	if (now->d->driver != DRIVER_AGENT)
		return true;
	for (n = now->c->nodes; n < now->c->nodes + now->c->nnodes; n++) {
		plug = conf_device_plug(now->d, n);
		was = conf_node(own, n->id);
		before = was == NULL ? NULL : conf_device_plug(o, was);
		if (plug != NULL &&
		    (before == NULL || strcmp(plug, before) != 0))
			return false;
	}
	return true;
}

static bool
has_device(const struct conf *own, const void *item)
{
	const struct device *now = item;
	const struct conf_device *o;

	for (o = own->devices; o < own->devices + own->ndevices; o++)
		if (conf_same_program(o, now->d) && has_plugs(own, o, now))
			return true;
	return false;
}

static bool
has_fs(const struct conf *own, const void *item)
{
	const struct conf_fs *fs = item;
	unsigned i;

	for (i = 0; i < own->nfs; i++)
		if (own->fs[i].driver == fs->driver &&
		    (own->fs[i].kill_stale || !fs->kill_stale) &&
		    strcmp(own->fs[i].device, fs->device) == 0 &&
		    strcmp(own->fs[i].options, fs->options) == 0 &&
		    strcmp(own->fs[i].mount, fs->mount) == 0)
			return true;
	return false;
}

static bool
has_service(const struct conf *own, const void *item)
{
	const struct field entry = { "", .kind = F_MAP,
		.sub = conf_service_fields };

	for (unsigned i = 0; i < own->nservices; i++)
		if (same_field(&entry, &own->services[i], item))
			return true;
	return false;
}

static bool
has_heuristic(const struct conf *own, const void *item)
{
	const struct conf_heuristic *h = item, *o;
	unsigned i, k;

	for (i = 0; i < own->qdevice.nheuristics; i++) {
		o = &own->qdevice.heuristics[i];
		for (k = 0; k < h->nargs && k < o->nargs &&
		     strcmp(h->args[k], o->args[k]) == 0;
		     k++)
			;
		if (k == h->nargs && k == o->nargs)
			return true;
	}
	return false;
}

/* The parent runs the provider as root. */
static bool
has_provider(const struct conf *own, const void *item)
{
	return conf_provider_eq(&own->provider, item);
}

static bool
has_quorum_disk(const struct conf *own, const void *item)
{
	return strcmp(own->qdevice.path, item) == 0;
}

/*
 * With kernel lockspaces the parent runs a root helper that configures the DLM.
 */
static bool
has_kernel(const struct conf *own, const void *item)
{
	return own->lockspaces == SIDE_KERNEL;
}

static bool
has_key(const struct conf *own, const void *item)
{
	return strcmp(own->keyfile, item) == 0;
}

static bool
has_admins(const struct conf *own, const void *item)
{
	return strcmp(own->admin_group, item) == 0;
}

/* An empty group, which admits every user, must match too. */
static bool
has_observers(const struct conf *own, const void *item)
{
	return strcmp(own->observer_group, item) == 0;
}

/* Root opens this port or socket, and its clients bypass observer_group. */
static bool
has_metrics(const struct conf *own, const void *item)
{
	const struct conf *now = item;

	return strcmp(own->metrics_listen, now->metrics_listen) == 0 &&
	    own->metrics_remote == now->metrics_remote;
}

/* Root runs the program, and the recipients learn the state of the cluster. */
static bool
has_alerts(const struct conf *own, const void *item)
{
	return conf_same_destination(&own->alerts, item);
}

/* The parent binds this port as root, for the engine. */
static bool
has_port(const struct conf *own, const void *item)
{
	const uint16_t *port = item;

	return own->port == *port ||
	    (own->nbefore > 0 && own->port_before == *port);
}

struct address {
	uint16_t node;
	const char *text;
};

static bool
has_address(const struct conf *own, const void *item)
{
	const struct address *a = item;
	const struct conf_node *n = conf_node(own, a->node);

	for (unsigned i = 0; n != NULL && i < n->nlinks; i++)
		if (strcmp(n->links[i], a->text) == 0)
			return true;
	return false;
}

/* The qdevice process connects to it. */
static bool
has_witness(const struct conf *own, const void *item)
{
	const struct qdevice_conf *q = item;

	return own->qdevice.kind == QDEVICE_WITNESS &&
	    own->qdevice.port == q->port &&
	    strcmp(own->qdevice.address, q->address) == 0;
}

struct search {
	const struct conf *const *own;
	unsigned n;
	char *path;
	size_t size;
};

static bool
is_known(const struct search *s, bool (*has)(const struct conf *, const void *),
    const void *item, const char *section, const char *name)
{
	unsigned i;

	for (i = 0; i < s->n; i++)
		if (s->own[i] != NULL && has(s->own[i], item))
			return true;
	(void)snprintf(s->path, s->size, "%s%s", section, name);
	return false;
}

/*
 * A new node's addresses need no check, since the engine can send anywhere
 * already, unless the kernel's DLM would connect to them.
 */
static bool
has_known_links(const struct search *s, const struct conf *c)
{
	const struct conf_node *n;
	bool ok = true;

	for (unsigned i = 0; ok && i < c->nlinks; i++) {
		uint16_t port = conf_port(c, i);

		ok = is_known(s, has_port, &port, "transport.port", "");
		for (n = c->nodes; ok && n < c->nodes + c->nnodes; n++) {
			const struct address a = { n->id, n->links[i] };

			if (conf_node(s->own[0], n->id) != NULL ||
			    conf_needs_kernel(c))
				ok = is_known(s, has_address, &a,
				    "an address of nodes.", n->name);
		}
	}
	return ok;
}

bool
conf_trusted(const struct conf *c, const struct conf *const *own, unsigned n,
    char *path, size_t size)
{
	const struct search s = { own, n, path, size };
	struct device d = { .c = c };
	bool ok = true;
	unsigned i;

	for (i = 0; ok && i < c->ndevices; i++) {
		d.d = &c->devices[i];
		ok =
		    is_known(&s, has_device, &d, "fencing.devices.", d.d->name);
	}
	for (i = 0; ok && i < c->nfs; i++)
		ok = is_known(&s, has_fs, &c->fs[i], "filesystems.",
		    c->fs[i].name);
	for (i = 0; ok && i < c->nservices; i++)
		ok = is_known(&s, has_service, &c->services[i], "services.",
		    c->services[i].name);
	for (i = 0; ok && i < c->qdevice.nheuristics; i++)
		ok = is_known(&s, has_heuristic, &c->qdevice.heuristics[i],
		    "quorum.device.heuristics", "");
	return ok && has_known_links(&s, c) &&
	    (c->qdevice.kind != QDEVICE_WITNESS ||
		is_known(&s, has_witness, &c->qdevice, "quorum.device.witness",
		    "")) &&
	    (c->qdevice.path[0] == '\0' ||
		is_known(&s, has_quorum_disk, c->qdevice.path,
		    "quorum.device.path", "")) &&
	    (c->provider.kind == PROVIDER_NONE ||
		is_known(&s, has_provider, &c->provider, "membership.provider",
		    "")) &&
	    (c->lockspaces != SIDE_KERNEL ||
		is_known(&s, has_kernel, NULL, "lockspaces", "")) &&
	    (c->metrics_listen[0] == '\0' ||
		is_known(&s, has_metrics, c, "metrics.listen", "")) &&
	    (conf_find_mailer(&c->alerts) == NULL ||
		is_known(&s, has_alerts, &c->alerts, "alerts.",
		    c->alerts.nmail > 0 ? "mail" : "run")) &&
	    is_known(&s, has_key, c->keyfile, "transport.key", "") &&
	    is_known(&s, has_admins, c->admin_group, "control.admin_group",
		"") &&
	    is_known(&s, has_observers, c->observer_group,
		"control.observer_group", "");
}
