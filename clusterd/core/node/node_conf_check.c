/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decides which settings may change while the cluster runs.  Other changes are
 * refused before the vote.  A new key is refused until node_conf() handles it.
 */

#include <stdio.h>

#include "config/conf_alerts.h"
#include "config/conf_reservation.h"
#include "config/conf_same.h"
#include "config/conf_confirm.h"
#include "config/conf_links.h"
#include "config/conf_serve.h"
#include "config/conf_service.h"
#include "core/common/names.h"
#include "core/common/version.h"
#include "node_internal.h"

#define KEYS_TEXT 96

struct paths {
	void (*found)(void *, const char *);
	void *arg;
	bool older; /* also list those that need FEATURE_REFIT */
};

static void
add_path(const struct paths *p, const char *path, const char *name)
{
	char key[128];

	strlcpy(key, path, sizeof(key));
	strlcat(key, name, sizeof(key));
	p->found(p->arg, key);
}

/* Appends to a list for a message, of KEYS_TEXT bytes. */
static void
append_key(void *keys, const char *key)
{
	strlcat(keys, *(char *)keys == '\0' ? "" : ", ", KEYS_TEXT);
	strlcat(keys, key, KEYS_TEXT);
}

/* Sections and keys that are checked in detail below, or may always change. */
static bool
is_live(const char *path)
{
	static const char *const live[] = { "nodes", "transport.mode",
		"transport.links", "transport.mtu", "transport.relay",
		"transport.dscp", "membership", "fencing", "filesystems",
		"services", "log", "control", "metrics", "serve", "serve_name",
		"serve_timeout", "alerts" };
	unsigned i;

	for (i = 0; i < NITEMS(live); i++)
		if (strcmp(path, live[i]) == 0)
			return true;
	return false;
}

/* The kernel's lock manager learns of the nodes only at startup. */
static bool
has_kernel_dlm(const struct conf *old, const struct conf *now)
{
	return conf_needs_kernel(old) || conf_needs_kernel(now);
}

/* A file that awaits confirmation keeps the old links, with their port. */
static bool
is_port_move(const char *path, const struct conf *old, const struct conf *now)
{
	return now->nbefore > 0 && !has_kernel_dlm(old, now) &&
	    strcmp(path, "transport.port") == 0;
}

static void
check_keys(const struct field *f, const char *section, const struct conf *old,
    const struct conf *now, const struct paths *p)
{
	char path[64];

	for (; f->name != NULL; f++) {
		snprintf(path, sizeof(path), "%s%s%s", section,
		    section[0] == '\0' ? "" : ".", f->name);
		if (f->kind == F_NONE || f->quorum || f->name[0] == '\0' ||
		    is_live(path) || is_port_move(path, old, now) ||
		    same_field(f, old, now))
			continue;
		if (f->kind == F_MAP)
			check_keys(f->sub, path, old, now, p);
		else
			add_path(p, path, "");
	}
}

bool
node_link_stays(const struct conf *old, const struct conf *now, unsigned link)
{
	int at = link >= old->nlinks ? -1 : conf_link_in(now, old, link);

	/* Links are renumbered only after --confirm: see link_moved(). */
	return at != -1 && (old->nbefore > 0 || (unsigned)at == link);
}

/*
 * Addresses may change only while one link between all remaining nodes stays as
 * it is: the new addresses may not work, and an unreachable node is fenced.  A
 * file that awaits confirmation keeps the old links for this.
 */
static void
check_links(const struct conf *old, const struct conf *now,
    const struct paths *p)
{
	const struct conf_node *n, *o;
	char key[CONF_NAME_MAX + sizeof(".links")];
	bool one = false;
	unsigned i;

	for (i = 0; i < now->nlinks && !has_kernel_dlm(old, now); i++)
		one |= node_link_stays(old, now, i);
	for (n = now->nodes; n < now->nodes + now->nnodes && !one; n++) {
		o = conf_node(old, n->id);
		if (o == NULL ||
		    memcmp(o->links, n->links, sizeof(n->links)) == 0)
			continue;
		strlcpy(key, n->name, sizeof(key));
		strlcat(key, ".links", sizeof(key));
		add_path(p, "nodes.", key);
	}
}

static bool
node_is_fixed(uint16_t id, const struct conf *old, const struct conf *now,
    const struct paths *p)
{
	bool disk = old->qdevice.kind == QDEVICE_DISK ||
	    now->qdevice.kind == QDEVICE_DISK;

	return conf_node_needs_stop(old, now, id) != NULL || (disk && p->older);
}

static void
check_nodes(const struct conf *old, const struct conf *now,
    const struct paths *p)
{
	const struct conf_node *n;

	for (n = now->nodes; n < now->nodes + now->nnodes; n++)
		if (conf_node(old, n->id) == NULL &&
		    node_is_fixed(n->id, old, now, p))
			add_path(p, "nodes.", n->name);
	for (n = old->nodes; n < old->nodes + old->nnodes; n++)
		if (conf_node(now, n->id) == NULL &&
		    node_is_fixed(n->id, old, now, p))
			add_path(p, "nodes.", n->name);
}

/*
 * A reservation cuts off, in mid-write, every node that has no key yet.  A disk
 * or watchdog device that a node does not use yet merely fails: its proof is
 * that node's own acknowledgement or FM_ARMED.
 */
static bool
is_bound(const struct conf_device *d, const struct paths *p)
{
	return conf_device_runs(d) ? conf_agent_reserves(d) : p->older;
}

static const struct conf_device *
find_device(const struct conf *c, const char *name)
{
	unsigned i;

	for (i = 0; i < c->ndevices; i++)
		if (strcmp(c->devices[i].name, name) == 0)
			return &c->devices[i];
	return NULL;
}

/* Copies the device, with only the targets that are nodes in both files. */
static void
copy_common_targets(const struct conf_device *d, const struct conf *a,
    const struct conf *b, struct conf_device *out)
{
	unsigned i;

	*out = *d;
	out->ntargets = 0;
	for (i = 0; i < d->ntargets; i++)
		if (conf_node(a, d->targets[i].node) != NULL &&
		    conf_node(b, d->targets[i].node) != NULL)
			out->targets[out->ntargets++] = d->targets[i];
}

/* An added node may be a target: it gets its key when it joins. */
static bool
same_but_nodes(const struct conf_device *a, const struct conf_device *b,
    const struct conf *old, const struct conf *now)
{
	struct conf_device x, y;

	copy_common_targets(a, old, now, &x);
	copy_common_targets(b, old, now, &y);
	/* These keys only shape the next fence, and change no registration. */
	if (x.driver == DRIVER_RESERVATION) {
		x.wait_us = y.wait_us;
		x.lio = y.lio;
		x.timeout_us = y.timeout_us;
	}
	return same_device(&x, &y);
}

static void
check_devices(const struct conf *old, const struct conf *now,
    const struct paths *p)
{
	const struct conf_device *d, *o;

	for (d = now->devices; d < now->devices + now->ndevices; d++) {
		o = find_device(old, d->name);
		if ((is_bound(d, p) || (o != NULL && is_bound(o, p))) &&
		    (o == NULL || !same_but_nodes(d, o, old, now)))
			add_path(p, "fencing.devices.", d->name);
	}
	for (d = old->devices; d < old->devices + old->ndevices; d++)
		if (is_bound(d, p) && find_device(now, d->name) == NULL)
			add_path(p, "fencing.devices.", d->name);
}

static bool
has_watchdog(const struct conf *c)
{
	const struct conf_device *d;

	for (d = c->devices; d < c->devices + c->ndevices; d++)
		if (d->driver == DRIVER_WATCHDOG)
			return true;
	return false;
}

/*
 * The wait for a watchdog must use the lost incarnation's timers
 * (ipc/watchdog_rules.h).
 */
static void
check_timers(const struct conf *old, const struct conf *now,
    const struct paths *p)
{
	if (old->heartbeat_us != now->heartbeat_us)
		add_path(p, "membership.heartbeat", "");
	if (old->failure_timeout_us != now->failure_timeout_us)
		add_path(p, "membership.failure_timeout", "");
	if (old->stall_timeout_us != now->stall_timeout_us)
		add_path(p, "membership.stall_timeout", "");
}

void
node_conf_list_fixed(const struct conf *old, const struct conf *now,
    void (*found)(void *, const char *), void *arg)
{
	const struct paths p = { found, arg, false };

	check_keys(conf_fields, "", old, now, &p);
	check_nodes(old, now, &p);
	check_links(old, now, &p);
	check_devices(old, now, &p);
	if (has_watchdog(old) || has_watchdog(now))
		check_timers(old, now, &p);
}

static bool
has_tag(const struct conf *c)
{
	for (unsigned i = 0; i < c->nfs; i++)
		if (c->fs[i].device[0] != '/')
			return true;
	return false;
}

static bool
has_fs_nodes(const struct conf *c)
{
	for (unsigned i = 0; i < c->nfs; i++)
		if (c->fs[i].nnodes > 0)
			return true;
	return false;
}

/* A half would lose quorum in its next view (member_provider.10). */
static bool
ends_half(const struct node *n, const struct conf *now, char *why, size_t size)
{
	const struct view *v = member_view(n->member);
	const char *obstacle = conf_provider_no_tie(now);
	struct node_remap places;

	if (v == NULL || !view_tied(v))
		return false;
	if (obstacle == NULL && !node_remap_changed(&places, n->conf, now) &&
	    conf_quorum_eq(n->conf, now))
		return false;
	snprintf(why, size,
	    "half of the votes have quorum by the provider, and "
	    "would lose it (%s): first start another node, or see "
	    "override in clustershell(8)",
	    obstacle != NULL ? obstacle : "nodes or votes change");
	return true;
}

static bool
has_new_key(const struct conf *c, char *why, size_t size)
{
	const char *key;

	if (conf_find_mailer(&c->alerts) != NULL || c->alerts.naccepted > 0) {
		(void)strlcpy(why,
		    "alerts needs clusterd 0.4.0, and a member runs an older "
		    "version: upgrade all nodes first",
		    size);
		return true;
	}
	for (unsigned i = 0; i < c->nservices; i++) {
		if ((key = conf_service_find_new_key(&c->services[i])) == NULL)
			continue;
		(void)snprintf(why, size,
		    "services.%s: %s needs clusterd 0.4.0, and a member runs an "
		    "older version: upgrade all nodes first",
		    c->services[i].name, key);
		return true;
	}
	return false;
}

static bool
has_new_device_key(const struct conf *c, char *why, size_t size)
{
	const struct conf_device *d = conf_reservation(c);
	const char *key = d == NULL ? NULL : conf_reservation_find_key(d);

	if (key != NULL)
		(void)snprintf(why, size,
		    "fencing.devices.%s.%s needs clusterd 0.5.0, and a member "
		    "runs an older version: upgrade all nodes first",
		    d->name, key);
	return key != NULL;
}

static bool
has_new_service_key(const struct conf *c, uint64_t features, char *why,
    size_t size)
{
	for (unsigned i = 0; i < c->nservices; i++) {
		const struct conf_service *s = &c->services[i];
		const char *need;

		if ((features & FEATURE_0_5) == 0 && conf_service_is_guest(s))
			need = "guest needs clusterd 0.5.0";
		else if ((features & FEATURE_0_6) == 0 &&
		    s->failover != FAILOVER_POWER)
			need = "failover needs clusterd 0.6.0";
		else
			continue;
		(void)snprintf(why, size,
		    "services.%s: %s, and a member runs an older version: "
		    "upgrade all nodes first",
		    s->name, need);
		return true;
	}
	return false;
}

/* Each member parses the text itself, so its spelling matters. */
static bool
has_new_spelling(const struct node *n, const struct view *v,
    const struct conf *c, char *why, size_t size)
{
	uint16_t older = 0;
	uint64_t features;
	unsigned version;

	if (c->new_spelling == 0 || (v->features & FEATURE_0_7) != 0)
		return false;
	for (unsigned i = v->n; i-- > 0;)
		if (v->members[i].node != n->self &&
		    link_speaks(n->link, v->members[i].node, &version,
			&features) &&
		    (features & FEATURE_0_7) == 0)
			older = v->members[i].node;
	(void)snprintf(why, size,
	    "line %u has a spelling that needs clusterd 0.7.0, and %s runs an "
	    "older version: upgrade all nodes first, or use the basic "
	    "spellings of cluster.yaml(5)",
	    c->new_spelling,
	    older == 0 ? "a member" : node_name(n->conf, older));
	return true;
}

bool
node_conf_applicable(const struct node *n, const struct conf *now, char *why,
    size_t size)
{
	const struct view *v = member_view(n->member);
	char keys[KEYS_TEXT] = "";
	const struct paths p = { append_key, keys, true };
	uint64_t armed = fencing_least_armed(n->fencing);
	struct node_remap places;

	if (v != NULL && has_new_spelling(n, v, now, why, size))
		return false;
	if (v != NULL && (v->features & FEATURE_0_4) == 0 &&
	    has_new_key(now, why, size))
		return false;
	if (v != NULL && (v->features & FEATURE_0_5) == 0 &&
	    has_new_device_key(now, why, size))
		return false;
	if (v != NULL && has_new_service_key(now, v->features, why, size))
		return false;
	if (v != NULL && (v->features & FEATURE_PROVIDER) == 0 &&
	    n->conf->provider.kind == PROVIDER_NONE &&
	    now->provider.kind != PROVIDER_NONE)
		add_path(&p, "membership.provider", "");
	if (v != NULL && (v->features & FEATURE_REFIT) == 0) {
		check_nodes(n->conf, now, &p);
		check_devices(n->conf, now, &p);
	}
	if (v != NULL && (v->features & FEATURE_TIPC) == 0 &&
	    conf_tipc_link(now) != -1)
		add_path(&p, "links over TIPC", "");
	if (v != NULL && (v->features & FEATURE_TAGS) == 0 && has_tag(now))
		add_path(&p, "UUID= or LABEL= as a device", "");
	if (v != NULL && (v->features & FEATURE_FS_NODES) == 0 &&
	    has_fs_nodes(now))
		add_path(&p, "the nodes of a volume", "");
	if (keys[0] != '\0') {
		snprintf(why, size,
		    "%s: a member runs a version of clusterd that cannot "
		    "change this while it runs: upgrade all nodes first",
		    keys);
		return false;
	}
	if (fencing_any_armed(n->fencing))
		check_timers(n->conf, now, &p);
	/*
	 * A survivor must regain quorum before its watchdog kills its mounts.
	 */
	if (armed != 0 &&
	    conf_watchdog_least(now) > MAX(armed, conf_watchdog_least(n->conf)))
		add_path(&p,
		    now->provider.kind != PROVIDER_NONE ?
			"membership.provider_timeout" :
			"quorum.device.timeout",
		    "");
	if (armed != 0 && now->quorum.two_node && !n->conf->quorum.two_node)
		add_path(&p, "quorum.two_node", "");
	if (keys[0] != '\0') {
		snprintf(why, size,
		    "%s: a node still has its watchdog armed: first "
		    "restart clusterd on each node, one after the other, "
		    "while all are up",
		    keys);
		return false;
	}
	/*
	 * New disks restart the qdevice process; new votes form a view at once.
	 */
	if (member_needs_device(n->member) && !same_fence_disks(n->conf, now) &&
	    (node_remap_changed(&places, n->conf, now) ||
		!conf_quorum_eq(n->conf, now))) {
		strlcpy(why,
		    "quorum needs the vote of the disk, which is missing for "
		    "a moment when driver: disk changes: reload that, and "
		    "then the nodes or votes",
		    size);
		return false;
	}
	return !conf_moves_keys(n->conf, now, why, size) &&
	    !ends_half(n, now, why, size) &&
	    !node_conf_reuses(n, now, why, size) &&
	    !node_fence_readdresses(n, now, why, size) &&
	    !node_fence_moves_disks(n, now, why, size) &&
	    node_conf_reachable(n, now, why, size);
}
