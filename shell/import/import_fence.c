/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Converts the fencing of cluster.conf(5):
 *
 * 	<clusternode name="a"> <fence> <method name="1">
 * 	  <device name="pdu" port="1" delay="5"/> ...
 * 	<fencedevices> <fencedevice name="pdu" agent="fence_apc" ipaddr=".."/>
 *
 * A method becomes a level.  A <device> with per-node options other than the
 * plug becomes a separate device.  So does a node's second plug on one device
 * (for a second power supply).
 */

#include "import.h"
#include "process/metadata.h"

/* One <device> of a method, and the <fencedevice> that it refers to. */
struct use {
	struct conf_node *node;
	struct foreign *ref, *def;
};

/* The name, the plug and the action are not agent options. */
static bool
is_option(const char *name)
{
	static const char *const others[] = { "name", "agent", "port", "plug",
		"domain", "action", "option", "nodename" };
	size_t i;

	for (i = 0; i < NITEMS(others); i++)
		if (strcmp(others[i], name) == 0)
			return false;
	return true;
}

static const char *
get_attribute(const struct use *u, const char *name)
{
	const char *s = foreign_value(u->ref, name);
	const char *def = foreign_value(u->def, name);

	return s[0] != '\0' ? s : def;
}

/* The fencedevice's name, made safe for a device name and a path. */
static void
base_name(const struct use *u, char name[CONF_NAME_MAX + 1])
{
	char *s;

	(void)strlcpy(name, foreign_value(u->def, "name"), CONF_NAME_MAX + 1);
	for (s = name; *s != '\0'; s++)
		if (strchr(" .:/", *s) != NULL)
			*s = '-';
}

/* Devices made from one fencedevice share a secret file and a note. */
static void
take_secret(struct import *im, struct conf_option *o, const struct use *u,
    const struct foreign *f)
{
	char device[CONF_NAME_MAX + 1];
	const char *why = NULL;
	unsigned i, made = 0;

	base_name(u, device);
	o->file = true;
	(void)snprintf(o->value, sizeof(o->value), SECRETS "/%s%s%s.%s", device,
	    f->up == u->def ? "" : "-", f->up == u->def ? "" : u->node->name,
	    o->name);
	for (i = 0; i < im->c->ndevices; i++)
		made += im->made[i].def == u->def;
	if (f->up == u->def && made > 1)
		return;
	if (im->secrets)
		why = new_file(o->value, f->value, strlen(f->value));
	if (im->secrets && why == NULL)
		import_note(im, NOTE_TODO, f->line,
		    "%s of device %s is in %s now: copy it to every node",
		    f->name, device, o->value);
	else
		import_note(im, NOTE_TODO, f->line,
		    "%s of device %s is not copied%s%s: write it into %s, for "
		    "root only, on every node",
		    f->name, device,
		    why == NULL ? "" : " to its file: ", why == NULL ? "" : why,
		    o->value);
}

static void
take_option(struct import *im, struct conf_device *d, const struct use *u,
    const struct foreign *f)
{
	struct conf_option *o = &d->options[d->noptions];
	const char *name = metadata_current_name(f->name);
	unsigned i;

	/* Each node gets its own reservation key automatically. */
	if (!is_option(f->name) || f->value[0] == '\0' ||
	    (conf_agent_reserves(d) && strcmp(name, "key") == 0))
		return;
	for (i = 0; i < d->noptions; i++)
		if (strcmp(d->options[i].name, name) == 0)
			return;
	if (d->noptions == CONF_OPTIONS_MAX || !conf_name_ok(name) ||
	    !conf_text_ok(f->value) ||
	    strlcpy(o->value, f->value, sizeof(o->value)) >= sizeof(o->value)) {
		memset(o, 0, sizeof(*o));
		import_note(im, NOTE_TODO, f->line,
		    "option %s of device %s is left out: it is too long, or "
		    "not one line of text",
		    name, d->name);
		return;
	}
	(void)strlcpy(o->name, name, sizeof(o->name));
	if (conf_option_secret(name) || conf_option_secret(f->name))
		take_secret(im, o, u, f);
	d->noptions++;
}

/* Per-node options override those of the fencedevice. */
static void
take_options(struct import *im, struct conf_device *d, const struct use *u)
{
	struct foreign *const from[] = { u->ref, u->def };
	struct foreign *f;
	size_t i;

	for (i = 0; i < NITEMS(from); i++)
		STAILQ_FOREACH(f, &from[i]->items, entry)
			if (f->value != NULL)
				take_option(im, d, u, f);
}

static bool
has_options(const struct use *u)
{
	const struct foreign *f;

	STAILQ_FOREACH(f, &u->ref->items, entry)
		if (f->value != NULL && f->value[0] != '\0' &&
		    is_option(f->name))
			return true;
	return false;
}

static struct conf_device *
find_device(struct conf *c, const char *name)
{
	unsigned i;

	for (i = 0; i < c->ndevices; i++)
		if (strcmp(c->devices[i].name, name) == 0)
			return &c->devices[i];
	return NULL;
}

/* Finds a device to reuse.  Devices with per-node options are not shared. */
static struct conf_device *
find_shared_device(struct import *im, const struct use *u)
{
	struct conf *c = im->c;
	unsigned i;

	for (i = 0; i < c->ndevices && !has_options(u); i++)
		if (im->made[i].def == u->def && !im->made[i].own &&
		    conf_device_target(&c->devices[i], u->node->id) == -1)
			return &c->devices[i];
	return NULL;
}

/* DEVICE, or DEVICE-NODE, or DEVICE-NODE-2. */
static void
name_device(struct conf *c, const struct use *u, char name[CONF_NAME_MAX + 1])
{
	char base[CONF_NAME_MAX + 1];
	unsigned n = 1;

	base_name(u, base);
	(void)strlcpy(name, base, CONF_NAME_MAX + 1);
	if (find_device(c, name) != NULL)
		(void)snprintf(name, CONF_NAME_MAX + 1, "%.18s-%.9s", base,
		    u->node->name);
	while (find_device(c, name) != NULL)
		(void)snprintf(name, CONF_NAME_MAX + 1, "%.18s-%.9s-%u", base,
		    u->node->name, ++n);
}

static struct conf_device *
find_or_add_device(struct import *im, const struct use *u)
{
	struct conf *c = im->c;
	struct conf_device *d = find_shared_device(im, u);
	char name[CONF_NAME_MAX + 1];

	if (d != NULL)
		return d;
	if (c->ndevices == CONF_DEVICES_MAX)
		return NULL;
	name_device(c, u, name);
	d = &c->devices[c->ndevices];
	d->options = calloc(CONF_OPTIONS_MAX, sizeof(*d->options));
	if (d->options == NULL)
		return NULL;
	im->made[c->ndevices].def = u->def;
	im->made[c->ndevices].own = has_options(u);
	c->ndevices++;
	(void)strlcpy(d->name, name, sizeof(d->name));
	(void)strlcpy(d->agent, foreign_value(u->def, "agent"),
	    sizeof(d->agent));
	take_options(im, d, u);
	return d;
}

/* Agents that leave the fence to an operator, or to pacemaker. */
static bool
is_manual_or_pcmk(const char *agent)
{
	return strcmp(agent, "fence_manual") == 0 ||
	    strcmp(agent, "fence_pcmk") == 0;
}

/* Does this entry switch the node off? */
static bool
switches_off(struct import *im, const struct use *u)
{
	const char *action = get_attribute(u, "action");

	if (is_manual_or_pcmk(foreign_value(u->def, "agent")))
		return false;
	if (action[0] == '\0')
		action = get_attribute(u, "option");
	if (strcmp(action, "off") != 0)
		im->c->fence_power_on = true;
	return strcmp(action, "on") != 0;
}

/* Returns why the entry cannot be converted; NULL if converted or skipped. */
static const char *
take_use(struct import *im, const struct use *u)
{
	struct conf_level *l = &u->node->levels[u->node->nlevels];
	const char *plug = get_attribute(u, "port");
	char name[CONF_NAME_MAX + 1];
	struct conf_device *d;
	struct conf_target *t;

	if (!switches_off(im, u))
		return NULL;
	if (plug[0] == '\0')
		plug = get_attribute(u, "domain");
	base_name(u, name);
	if (!conf_agent_ok(foreign_value(u->def, "agent")))
		return "its fencedevice has no agent";
	if (!conf_name_ok(name))
		return "its name has more than letters, digits, _ and -";
	if (strlen(plug) > CONF_NAME_MAX || !conf_text_ok(plug))
		return "the name of its plug is too long";
	d = l->ndevices == CONF_LEVEL_DEVS_MAX ? NULL :
						 find_or_add_device(im, u);
	if (d == NULL)
		return "there are too many devices";
	t = &d->targets[d->ntargets++];
	t->node = u->node->id;
	(void)strlcpy(t->port, plug, sizeof(t->port));
	l->devices[l->ndevices++] = (uint16_t)(d - im->c->devices);
	return NULL;
}

static struct foreign *
find_definition(struct foreign *cluster, const char *name)
{
	struct foreign *list = foreign_section(cluster, "fencedevices", NULL),
		       *f = NULL;

	while (list != NULL &&
	    (f = foreign_section(list, "fencedevice", f)) != NULL)
		if (strcmp(foreign_value(f, "name"), name) == 0)
			break;
	return f;
}

/*
 * A method is all or nothing: a node with one of two supplies off still writes.
 */
static void
take_method(struct import *im, struct foreign *cluster, struct conf_node *n,
    struct foreign *method)
{
	struct conf_level *l = &n->levels[n->nlevels];
	struct use u = { .node = n };
	bool whole = true;
	const char *why;

	(void)foreign_key(method, "name");
	while ((u.ref = foreign_section(method, "device", u.ref)) != NULL) {
		foreign_take(u.ref);
		u.def = find_definition(cluster, foreign_value(u.ref, "name"));
		why = u.def == NULL ? "no fencedevice has this name" :
				      take_use(im, &u);
		if (why == NULL)
			continue;
		whole = false;
		import_note(im, NOTE_TODO, u.ref->line,
		    "node %s: this method is left out, as it needs all of its "
		    "devices, and this one cannot be converted: %s",
		    n->name, why);
	}
	if (!whole)
		l->ndevices = 0;
	if (l->ndevices > 0)
		n->nlevels++;
}

/* Reports and discards the devices that no node uses. */
static void
name_unused(struct import *im, struct foreign *cluster)
{
	struct foreign *list = foreign_section(cluster, "fencedevices", NULL),
		       *f = NULL;
	const char *agent;
	unsigned i;

	while (list != NULL &&
	    (f = foreign_section(list, "fencedevice", f)) != NULL) {
		foreign_take(f);
		for (i = 0; i < im->c->ndevices; i++)
			if (im->made[i].def == f)
				break;
		agent = foreign_value(f, "agent");
		if (strcmp(agent, "fence_pcmk") == 0)
			import_note(im, NOTE_TODO, f->line, PACEMAKER);
		else if (strcmp(agent, "fence_manual") == 0)
			import_note(im, NOTE_INFO, f->line,
			    "fence_manual is left out: an operator is always "
			    "the last resort");
		else if (i == im->c->ndevices)
			import_note(im, NOTE_INFO, f->line,
			    "this device is left out: no node is fenced by it");
	}
}

void
import_fences(struct import *im, struct foreign *cluster)
{
	struct foreign *list = foreign_section(cluster, "clusternodes", NULL),
		       *f = NULL, *fence, *method;
	struct conf *c = im->c;
	unsigned i;

	c->devices = calloc(CONF_DEVICES_MAX, sizeof(*c->devices));
	for (i = 0; c->devices != NULL && i < c->nnodes; i++) {
		f = foreign_section(list, "clusternode", f);
		fence = foreign_section(f, "fence", NULL);
		method = NULL;
		while (fence != NULL && c->nodes[i].nlevels < CONF_LEVELS_MAX &&
		    (method = foreign_section(fence, "method", method)) != NULL)
			take_method(im, cluster, &c->nodes[i], method);
	}
	name_unused(im, cluster);
	c->fence_manual = c->ndevices == 0;
	if (c->fence_manual)
		import_note(im, NOTE_TODO, im->line,
		    "no device fences a node: an operator confirms each loss, "
		    "until you write some below fencing, as in "
		    "clusterd-fencing(7)");
	for (i = 0; !c->fence_manual && i < c->nnodes; i++)
		if (c->nodes[i].nlevels == 0)
			import_note(im, NOTE_REQUIRED, im->line,
			    "node %s has no fence device: write one below "
			    "fencing.levels",
			    c->nodes[i].name);
}
