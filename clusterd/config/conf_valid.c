/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Every member of a configuration by itself: is it in its range, of the right
 * shape, in its order?  That is what the table of fields says, and here is what
 * a row cannot say.  The reader of the file cannot produce a structure that
 * fails here; a decoder of bytes can.
 */

#include "conf_field.h"

static bool
valid_value(const struct field *f, const void *obj)
{
	const char *text = (const char *)obj + f->off;
	uint64_t v;

	if (f->shape != NULL)
		return (f->optional && text[0] == '\0') || f->shape->ok(text);
	v = field_get(f, obj);
	return (f->optional && v == f->preset) ||
	    (v >= f->min && v <= f->max) || field_word(f, v) != NULL;
}

/* Ascending also means that no name or id is used twice (C1). */
static bool
valid(const struct field *f, const void *obj)
{
	unsigned i, n;

	for (; f->name != NULL; f++) {
		if (f->kind == F_NONE)
			continue;
		if (f->kind == F_MAP ? !valid(f->sub, obj) :
				       f->sub == NULL && !valid_value(f, obj))
			return false;
		if (f->kind != F_LIST && f->kind != F_NAMED)
			continue;
		n = field_count(f, obj);
		if (n < f->min || n > f->max)
			return false;
		for (i = 0; i < n; i++) {
			if (!valid(f->sub, field_item(f, obj, i)) ||
			    (f->order != NULL && i > 0 &&
				f->order(field_item(f, obj, i - 1),
				    field_item(f, obj, i)) >= 0))
				return false;
		}
	}
	return true;
}

static bool
distinct(const uint16_t *v, unsigned n)
{
	unsigned i, j;

	for (i = 0; i < n; i++) {
		for (j = 0; j < i; j++) {
			if (v[i] == v[j])
				return false;
		}
	}
	return true;
}

/*
 * Devices of a level are compared with each other, since running one agent
 * twice at a time for one node can undo what the first did.
 */
static bool
valid_node(const struct conf *c, const struct conf_node *n)
{
	const struct conf_node *m;
	unsigned i, l;

	if (n->nlinks != c->nlinks || (c->fence_manual && n->nlevels > 0))
		return false;
	for (m = c->nodes; m < n; m++) {
		if (strcmp(m->name, n->name) == 0)
			return false;
	}
	for (l = 0; l < n->nlevels; l++) {
		for (i = 0; i < n->levels[l].ndevices; i++) {
			if (n->levels[l].devices[i] >= c->ndevices)
				return false;
		}
		if (!distinct(n->levels[l].devices, n->levels[l].ndevices))
			return false;
	}
	return true;
}

static bool
valid_device(const struct conf *c, const struct conf_device *d)
{
	const struct conf_option *o;
	unsigned i;

	if ((d->agent[0] != '\0') != (d->driver == DRIVER_AGENT) ||
	    (d->npaths > 0 && d->driver != DRIVER_DISK) ||
	    (d->path[0] != '\0' && d->driver != DRIVER_WATCHDOG))
		return false;
	for (i = 0; i < d->noptions; i++) {
		o = &d->options[i];
		if ((o->file && !conf_path_ok(o->value)) ||
		    (o->hidden && (o->file || o->value[0] != '\0')))
			return false;
	}
	for (i = 0; i < d->ntargets; i++) {
		if (conf_node(c, d->targets[i].node) == NULL)
			return false;
	}
	return true;
}

/* Each id is a node's, and occurs once. */
static bool
valid_ids(const struct conf *c, const uint16_t *ids, unsigned n)
{
	for (unsigned i = 0; i < n; i++) {
		if (conf_node(c, ids[i]) == NULL)
			return false;
	}
	return distinct(ids, n);
}

static bool
valid_tie(const struct conf *c)
{
	return (c->quorum.tie == TIE_LIST) == (c->quorum.ntie > 0) &&
	    valid_ids(c, c->quorum.tie_nodes, c->quorum.ntie);
}

/* What belongs to another kind of device is not there. */
static bool
valid_qdevice(const struct conf *c)
{
	const struct qdevice_conf *q = &c->qdevice;
	bool any = q->kind != QDEVICE_NONE;
	bool witness = q->kind == QDEVICE_WITNESS;
	unsigned i;

	for (i = 0; i < q->nheuristics; i++) {
		if (!conf_path_ok(q->heuristics[i].args[0]))
			return false;
	}
	return (q->path[0] != '\0') == (q->kind == QDEVICE_DISK) &&
	    (q->address[0] != '\0') == witness && (q->port != 0) == witness &&
	    (c->quorum.device_votes != 0) == any &&
	    (q->timeout_us != 0) == any && (any || q->nheuristics == 0) &&
	    (q->minimum != 0) == (q->nheuristics != 0);
}

static bool
valid_provider(const struct conf_provider *p)
{
	if (p->kind != PROVIDER_RUN)
		return p->nargs == 0;
	return p->nargs > 0 && conf_path_ok(p->args[0]);
}

/* With manual fencing nothing else of its section can be there. */
bool
conf_valid(const struct conf *c)
{
	unsigned i;

	if (!valid(conf_fields, c) || !valid_tie(c) || !valid_qdevice(c) ||
	    !valid_provider(&c->provider) ||
	    (c->nlinkinfo != 0 && c->nlinkinfo != c->nlinks) ||
	    (c->fence_manual && c->ndevices > 0))
		return false;
	for (i = 0; i < c->nnodes; i++) {
		if (!valid_node(c, &c->nodes[i]))
			return false;
	}
	for (i = 0; i < c->nfs; i++) {
		if (!valid_ids(c, c->fs[i].nodes, c->fs[i].nnodes))
			return false;
	}
	for (i = 0; i < c->nservices; i++) {
		if (!valid_ids(c, c->services[i].nodes, c->services[i].nnodes))
			return false;
	}
	for (i = 0; i < c->ndevices; i++) {
		if (!valid_device(c, &c->devices[i]))
			return false;
	}
	return true;
}
