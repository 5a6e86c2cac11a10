/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Invariants:
 *   R1  nothing is in force of a file that has an error, or that differs from
 *       the one before in what cannot change while the cluster runs, which is all
 *       but quorum where not all members can change over together;
 *   R2  a device whose vote the node has quorum by is not taken from it;
 *   R3  a running daemon keeps its id, and a fence finds the machine by the name
 *       of that id.  So no reload moves a name or a machine to another id,
 *       unless it removes the old id and adds the new one.
 */

#include <stdio.h>

#include "privsep/clusterd.h"
#include "config/conf_confirm.h"
#include "config/conf_same.h"
#include "config/conf_serve.h"
#include "config/conf_service.h"
#include "core/node/node.h"
#include "reload.h"

/* The first error; `clusterd -n` tells all of them. */
static void
say_error(const struct conf_errors *errs, const char *path, char *text,
    size_t size)
{
	const struct conf_error *e = errs->e;
	unsigned i;

	for (i = 0; i < errs->n; i++) {
		e = &errs->e[i];
		if (e->code[0] == 'E')
			break;
	}
	if (errs->n == 0)
		snprintf(text, size, "%s: cannot be read", path);
	else if (e->line == 0)
		snprintf(text, size, "%s: error %s: %s", path, e->code,
		    e->text);
	else
		snprintf(text, size, "%s:%u:%u: error %s: %s", path, e->line,
		    e->col, e->code, e->text);
	strlcat(text, "; nothing was changed; see: clusterd -n", size);
}

bool
reload_load(const char *path, struct reload_file *f, char *why, size_t size)
{
	struct conf_errors *errs = calloc(1, sizeof(*errs));
	bool parse = f->text != NULL;

	f->conf = NULL;
	if (errs == NULL) {
		strlcpy(why, "no memory to read the configuration", size);
		return false;
	}
	f->conf = parse ? conf_parse(f->text, f->len, errs) :
			  conf_load(path, errs, &f->text, &f->len);
	if (f->conf == NULL)
		say_error(errs, path, why, size);
	free(errs);
	return f->conf != NULL;
}

void
reload_forget(struct reload_file *f)
{
	conf_free(f->conf);
	if (f->text != NULL)
		freezero(f->text, f->len);
	memset(f, 0, sizeof(*f));
}

static bool
shares_address(const struct conf_node *a, const struct conf_node *b)
{
	for (unsigned i = 0; a != NULL && b != NULL && i < a->nlinks; i++)
		for (unsigned k = 0; k < b->nlinks; k++)
			if (strcmp(a->links[i], b->links[k]) == 0)
				return true;
	return false;
}

/*
 * R3.  Does n, of the new file, stand for the node that had another id?  A
 * single address may move between nodes that other addresses still identify.
 */
static bool
is_renumbered(const struct conf *old, const struct conf_node *was,
    const struct conf *now, const struct conf_node *n)
{
	const struct conf_node *heir = conf_node(now, was->id);
	const struct conf_node *owner = conf_node(old, n->id);

	if (was->id == n->id || (heir == NULL && owner == NULL))
		return false;
	return conf_node_byname(old, n->name) == was ||
	    conf_node_byname(old, conf_full_name(n)) == was ||
	    (shares_address(was, n) && !shares_address(was, heir) &&
		!shares_address(owner, n));
}

/* Returns the old entry of such a node, or NULL. */
static const struct conf_node *
find_renumbered(const struct conf *old, const struct conf *now,
    const struct conf_node *n)
{
	for (unsigned i = 0; n != NULL && i < old->nnodes; i++)
		if (is_renumbered(old, &old->nodes[i], now, n))
			return &old->nodes[i];
	return NULL;
}

bool
reload_renumbers(const struct conf *old, const struct conf *now, char *why,
    size_t size)
{
	for (const struct conf_node *n = now->nodes;
	     n < now->nodes + now->nnodes; n++) {
		const struct conf_node *was = find_renumbered(old, now, n);

		if (was == NULL)
			continue;
		snprintf(why, size,
		    "%s's name or address moves from id %u to %u, so a fence "
		    "could hit the wrong machine: keep the ids; to renumber an "
		    "absent node, remove and add it in two reloads",
		    was->name, was->id, n->id);
		return true;
	}
	return false;
}

unsigned
reload_sum(const char *text, size_t len)
{
	uint8_t id[TRIAL_ID];
	unsigned sum;

	trial_id(id, text, len);
	memcpy(&sum, id, sizeof(sum));
	return sum;
}

const char *
reload_cost_text(enum reload_cost cost)
{
	static const char *const texts[] = {
		[COST_NONE] = "nothing stops",
		[COST_OPTIONS] = "nothing stops; applies at the next mount",
		[COST_MOVE] = "the service stops if it is on a dropped node",
		[COST_UNMOUNTED] =
		    "the service stops if a new volume is not mounted",
		[COST_NODE] = "the node must leave first",
		[COST_CLIENTS] = "corosync's clients must stop first",
		[COST_SERVE] = "refused while serve is set",
		[COST_DROPPED] = "dropped nodes must unmount the volume first",
		[COST_DISK] = "unmount the volume first, if the disk differs",
		[COST_VOLUME] = "unmount the volume first",
		[COST_SERVICE] = "stop the service first",
		[COST_TRIAL] = "nothing stops, with reload --confirm",
		[COST_APART] = "needs a reload --confirm of its own",
		[COST_STOP] = "a stop of clusterd on all nodes",
		[COST_REFUSED] = "refused: a node would get another id",
	};

	return texts[cost];
}

struct search {
	const char *path; /* NULL matches any key */
	bool found;
};

/* A key covers all paths below it. */
static void
match_key(void *arg, const char *key)
{
	struct search *s = arg;
	size_t n = strlen(key);

	s->found |= s->path == NULL ||
	    (strncmp(key, s->path, n) == 0 && strchr(".[", s->path[n]) != NULL);
}

static bool
is_fixed(const struct conf *old, const struct conf *now, unsigned how,
    const char *path)
{
	struct search s = { path, (how & RELOAD_TOGETHER) == 0 };

	node_conf_list_fixed(old, now, match_key, &s);
	return s.found;
}

/* The parts of a path, SECTION.NAME.KEY; those that it lacks are empty. */
struct place {
	char section[CONF_NAME_MAX + 1], name[CONF_NAME_MAX + 1];
	char key[CONF_NAME_MAX + 1];
};

static bool
has_key(const struct place *p, const char *key)
{
	return strcmp(p->key, key) == 0;
}

static bool
is_same_section(const struct conf *old, const struct conf *now,
    const char *name)
{
	const struct field *f = conf_fields;

	while (strcmp(f->name, name) != 0)
		f++;
	return same_field(f, old, now);
}

/* The cost of a key that no plain reload changes. */
static enum reload_cost
find_fixed_cost(const struct conf *old, const struct conf *now,
    const struct place *p)
{
	const struct conf_node *n = conf_node_byname(now, p->name);
	char obstacle[64];
	bool moves;

	if (strcmp(p->section, "transport") == 0)
		moves = strcmp(p->name, "port") == 0;
	else
		moves = has_key(p, "links") && n != NULL &&
		    conf_node(old, n->id) != NULL;
	if (!moves || conf_needs_kernel(old) || conf_needs_kernel(now))
		return COST_STOP;
	return trial_reversible(old, now, obstacle, sizeof(obstacle)) &&
		is_same_section(old, now, "services") ?
	    COST_TRIAL :
	    COST_APART;
}

/* As check_mounts() in conf_prepare.c decides. */
static enum reload_cost
find_volume_cost(const struct conf *old, const struct conf *now,
    const struct place *p)
{
	const struct conf_fs *was = conf_fs_byname(old, p->name);
	const struct conf_fs *fs = conf_fs_byname(now, p->name);

	if (was == NULL)
		return COST_NONE;
	if (fs == NULL || has_key(p, "mount") || has_key(p, "driver"))
		return COST_VOLUME;
	if (has_key(p, "device"))
		return COST_DISK;
	for (unsigned i = 0; has_key(p, "nodes") && i < now->nnodes; i++)
		if (conf_node(old, now->nodes[i].id) != NULL &&
		    conf_fs_on_node(was, now->nodes[i].id) &&
		    !conf_fs_on_node(fs, now->nodes[i].id))
			return COST_DROPPED;
	return has_key(p, "options") ? COST_OPTIONS : COST_NONE;
}

/* As services_may_change(), and find_loss() in runner_service.c, decide. */
static enum reload_cost
find_service_cost(const struct conf *old, const struct conf *now,
    const struct place *p)
{
	const struct conf_service *was = conf_service_byname(old, p->name);
	const struct conf_service *s = conf_service_byname(now, p->name);

	if (was == NULL)
		return COST_NONE;
	if (s == NULL || has_key(p, "unit") || has_key(p, "address") ||
	    has_key(p, "interface") || has_key(p, "failover") ||
	    (has_key(p, "guest") && !conf_service_same_parts(was, s)))
		return COST_SERVICE;
	for (unsigned i = 0; has_key(p, "volumes") && i < s->nvolumes; i++)
		if (!conf_service_has_volume(was, s->volumes[i]))
			return COST_UNMOUNTED;
	for (unsigned i = 0; has_key(p, "nodes") && i < now->nnodes; i++)
		if (conf_node(old, now->nodes[i].id) != NULL &&
		    conf_service_rank(old, was, now->nodes[i].id) != 0 &&
		    conf_service_rank(now, s, now->nodes[i].id) == 0)
			return COST_MOVE;
	return COST_NONE;
}

static enum reload_cost
find_serve_cost(const struct conf *old, const struct conf *now,
    const struct place *p)
{
	char why[200];

	if (strcmp(p->section, "serve") == 0 && now->serve == SERVE_NONE)
		return COST_CLIENTS;
	return (strcmp(p->section, "serve_name") == 0 || has_key(p, "id") ||
		   has_key(p, "position")) &&
		conf_moves_keys(old, now, why, sizeof(why)) ?
	    COST_SERVE :
	    COST_NONE;
}

enum reload_cost
reload_cost(const struct conf *old, const struct conf *now, unsigned how,
    const struct conf_change *c)
{
	const struct conf_node *was = NULL, *n = NULL;
	struct place p = { .section = "" };

	(void)sscanf(c->path, "%32[^.].%32[^.].%32s", p.section, p.name, p.key);
	if (strcmp(p.section, "nodes") == 0) {
		was = conf_node_byname(old, p.name);
		n = conf_node_byname(now, p.name);
	}
	if (find_renumbered(old, now, n) != NULL)
		return COST_REFUSED;
	if (!c->quorum && is_fixed(old, now, how, c->path))
		return (how & RELOAD_TOGETHER) == 0 ?
		    COST_STOP :
		    find_fixed_cost(old, now, &p);
	if (was != NULL && conf_node(now, was->id) == NULL)
		return COST_NODE;
	if (strcmp(p.section, "filesystems") == 0)
		return find_volume_cost(old, now, &p);
	if (strcmp(p.section, "services") == 0)
		return find_service_cost(old, now, &p);
	return find_serve_cost(old, now, &p);
}

/* The changes that need more than a reload, as far as there is room. */
struct list {
	const struct conf *old, *now;
	unsigned how;
	enum reload_cost cost; /* of all */
	char text[300];
	unsigned more;
};

static void
add_change(void *arg, const struct conf_change *c)
{
	struct list *l = arg;
	enum reload_cost cost = reload_cost(l->old, l->now, l->how, c);
	char one[sizeof(l->text)];
	int n;

	if (cost < COST_TRIAL)
		return;
	l->cost = MAX(l->cost, cost);
	n = snprintf(one, sizeof(one), "%s%s: %s -> %s",
	    l->text[0] == '\0' ? "" : ", ", c->path,
	    c->from[0] == '\0' ? "nothing" : c->from,
	    c->to[0] == '\0' ? "nothing" : c->to);
	if (l->more > 0 || (size_t)n + strlen(l->text) >= sizeof(one))
		l->more++;
	else
		strlcat(l->text, one, sizeof(l->text));
}

enum reload_cost
reload_needs(const struct conf *old, const struct conf *now)
{
	struct list list = { .old = old, .now = now, .how = RELOAD_TOGETHER };
	char why[RELOAD_WHY];

	if (reload_renumbers(old, now, why, sizeof(why)))
		return COST_REFUSED;
	if (is_fixed(old, now, list.how, NULL))
		conf_diff(old, now, add_change, &list);
	return list.cost;
}

/* Secrets, too, which the normal form does not show. */
static bool
same_but_quorum(const struct conf *a, const struct conf *b)
{
	struct conf *x = malloc(sizeof(*x));
	struct wbuf wa, wb;

	if (x == NULL)
		return false;
	*x = *b; /* what it points to stays theirs */
	conf_take_quorum(x, a);
	memcpy(x->meaning, a->meaning, sizeof(x->meaning));
	wbuf_init(&wa, CONF_PIPE_MAX);
	wbuf_init(&wb, CONF_PIPE_MAX);
	conf_encode(a, true, &wa);
	conf_encode(x, true, &wb);
	free(x);
	return same_bytes(&wa, &wb);
}

/* Other options of the same device, or other votes, take nothing from it. */
static bool
same_place(const struct qdevice_conf *a, const struct qdevice_conf *b)
{
	return a->kind == b->kind && a->port == b->port &&
	    strcmp(a->path, b->path) == 0 &&
	    strcmp(a->address, b->address) == 0;
}

static bool
same_rules(const struct conf *a, const struct conf *b)
{
	struct conf *x = malloc(sizeof(*x));
	bool same;

	if (x == NULL)
		return false;
	*x = *b;
	x->qdevice = a->qdevice;
	x->quorum.device_votes = a->quorum.device_votes;
	same = conf_quorum_eq(a, x);
	free(x);
	return same;
}

static void
say_changes(const struct conf *old, const struct conf *now, char *text,
    size_t size)
{
	const struct qdevice_conf *q = &now->qdevice;
	char device[CONF_PATH_LEN + 100] = "";

	if (!conf_qdevice_eq(&old->qdevice, q) && q->kind == QDEVICE_NONE)
		strlcpy(device, "this node has no quorum device any more; ",
		    sizeof(device));
	else if (!conf_qdevice_eq(&old->qdevice, q))
		snprintf(device, sizeof(device),
		    "the quorum device of this node is the %s %s now, with %u "
		    "vote%s; ",
		    conf_qdevice_name(q->kind),
		    q->kind == QDEVICE_DISK ? q->path : q->address,
		    now->quorum.device_votes,
		    now->quorum.device_votes == 1 ? "" : "s");
	snprintf(text, size, "%s%sreload on the other nodes as well", device,
	    same_rules(old, now) ? "" :
				   "votes and options of quorum are in force "
				   "when the leader of the view has them; ");
}

static const char *
name_need(const struct list *l)
{
	if (l->cost == COST_TRIAL)
		return "reload --confirm 60s, which keeps the old links until "
		       "all nodes hear each other over the new ones";
	if (l->cost == COST_APART)
		return "a reload --confirm 60s without changes of volumes, "
		       "services, quorum or the set of nodes: reload those apart";
	if ((l->how & (RELOAD_TOGETHER | RELOAD_QUORATE)) == 0 &&
	    reload_needs(l->old, l->now) != COST_STOP)
		return "quorum (see status), or a stop of clusterd on all nodes";
	return "a stop of clusterd on all nodes";
}

/* R1, R2, R3 */
enum reload
reload_judge(const char *path, const struct conf *old, const struct conf *now,
    unsigned how, char *text, size_t size)
{
	struct list list = { .old = old, .now = now, .how = how };
	char more[60] = "", why[RELOAD_WHY];

	if (reload_renumbers(old, now, why, sizeof(why))) {
		snprintf(text, size, "%s: %s; nothing was changed", path, why);
		return RELOAD_REFUSED;
	}
	if (!same_but_quorum(old, now) && is_fixed(old, now, how, NULL)) {
		conf_diff(old, now, add_change, &list);
		if (list.more > 0)
			snprintf(more, sizeof(more),
			    "%s%u more (see: reload --check)",
			    list.text[0] == '\0' ? "" : " and ", list.more);
		snprintf(text, size,
		    "%s: %s%s: this needs %s; nothing was changed", path,
		    list.text, more, name_need(&list));
		return RELOAD_REFUSED;
	}
	if (same_but_quorum(old, now) && conf_quorum_eq(old, now)) {
		snprintf(text, size, "%s: nothing in it has changed", path);
		return RELOAD_SAME;
	}
	if ((how & RELOAD_NEEDS_DEVICE) != 0 &&
	    !same_place(&old->qdevice, &now->qdevice)) {
		strlcpy(text,
		    "this node has quorum by the vote of its quorum device, "
		    "which cannot be changed now: have another node back "
		    "first; nothing was changed",
		    size);
		return RELOAD_REFUSED;
	}
	say_changes(old, now, text, size);
	return RELOAD_OTHER;
}
