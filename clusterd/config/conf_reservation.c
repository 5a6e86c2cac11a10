/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * See conf_reservation.h.
 *
 * conf_reservation.1  The device is the only one that reserves disks, and every
 *     node is a target with a generated key: a node without a key cannot write.
 * conf_reservation.2  For each node that the device fences, another node has
 *     all of its disks.  So two nodes race for the same disks.
 */

#include "conf_finding.h"
#include "conf_reservation.h"

#define MARGIN_SECONDS RESERVE_MARGIN_SECONDS

const struct conf_device *
conf_reservation(const struct conf *c)
{
	for (unsigned i = 0; i < c->ndevices; i++)
		if (c->devices[i].driver == DRIVER_RESERVATION)
			return &c->devices[i];
	return NULL;
}

unsigned
conf_reservation_get_wait(const struct conf_device *d)
{
	return MAX((unsigned)((d->wait_us + 999999) / 1000000),
	    RESERVE_WAIT_SECONDS);
}

const char *
conf_reservation_find_key(const struct conf_device *d)
{
	if (d->wait_us != 0)
		return "wait";
	return d->lio ? "lio" : NULL;
}

uint32_t
conf_volumes_of(const struct conf *c, uint16_t node)
{
	uint32_t set = 0;

	for (unsigned i = 0; i < c->nfs; i++)
		if (conf_fs_on_node(&c->fs[i], node))
			set |= UINT32_C(1) << i;
	return conf_reservation(c) == NULL ? 0 : set;
}

uint32_t
conf_volume_bit(const struct conf *c, const char *name)
{
	const struct conf_fs *fs = conf_fs_byname(c, name);

	return fs == NULL ? 0 : UINT32_C(1) << (fs - c->fs);
}

uint32_t
conf_volumes_kept(const struct conf *now, const struct conf *old, uint32_t set)
{
	uint32_t kept = 0;

	for (unsigned i = 0; i < old->nfs; i++) {
		const struct conf_fs *fs = conf_fs_byname(now, old->fs[i].name);

		if ((set >> i & 1) != 0 && fs != NULL &&
		    strcmp(fs->device, old->fs[i].device) == 0)
			kept |= conf_volume_bit(now, fs->name);
	}
	return kept;
}

static void
put_node_ids(const struct conf *c, struct wbuf *w)
{
	char text[16];

	for (unsigned i = 0; i < c->nnodes; i++) {
		snprintf(text, sizeof(text), "%s%u", i == 0 ? "nodes=" : ",",
		    c->nodes[i].id);
		wbuf_bytes(w, text, strlen(text));
	}
	wbuf_bytes(w, "\n", 1);
}

/* The nodes that need a key on the disk of the previous line. */
static void
put_users(const struct conf *c, const struct conf_fs *fs, struct wbuf *w)
{
	char line[16];

	for (unsigned i = 0; i < c->nnodes; i++) {
		snprintf(line, sizeof(line), "user=%u\n", c->nodes[i].id);
		if (conf_fs_on_node(fs, c->nodes[i].id))
			wbuf_bytes(w, line, strlen(line));
	}
}

/* A program before 0.5.0 refuses these lines, so the defaults are not sent. */
static void
put_settings(const struct conf_device *d, struct wbuf *w)
{
	char line[32];

	snprintf(line, sizeof(line), "wait=%u\n", conf_reservation_get_wait(d));
	if (d->wait_us != 0)
		wbuf_bytes(w, line, strlen(line));
	if (d->lio)
		wbuf_bytes(w, "lio=1\n", 6);
}

void
conf_reservation_put(const struct conf *c, const struct reserve_request *r,
    struct wbuf *w)
{
	char line[2 * CONF_PATH_LEN];

	snprintf(line, sizeof(line),
	    "action=%s\ncluster=%s\nself=%u\ntarget=%u\ndelay=%u\n", r->action,
	    c->cluster, r->self, r->target, r->delay);
	wbuf_bytes(w, line, strlen(line));
	put_settings(conf_reservation(c), w);
	if (r->statedir != NULL) {
		wbuf_bytes(w, "statedir=", 9);
		wbuf_bytes(w, r->statedir, strlen(r->statedir));
		wbuf_bytes(w, "\n", 1);
	}
	/* A node's own test reports the keys of other ids. */
	if (strcmp(r->action, "prove") == 0 && r->self == r->target)
		put_node_ids(c, w);
	for (unsigned i = 0; i < c->nfs; i++) {
		snprintf(line, sizeof(line), "%s=%s %s\n",
		    (r->registered >> i & 1) != 0 ? "registered" : "disk",
		    c->fs[i].name, c->fs[i].device);
		if ((r->disks >> i & 1) == 0)
			continue;
		wbuf_bytes(w, line, strlen(line));
		if (strcmp(r->action, "reserve") == 0)
			put_users(c, &c->fs[i], w);
	}
	/* A program before 0.7.0 refuses a new line, but ignores this value. */
	snprintf(line, sizeof(line), "end=%llu\n",
	    (unsigned long long)r->deadline);
	wbuf_bytes(w, line, strlen(line));
}

static bool
is_fenced_by(const struct conf *c, const struct conf_node *n,
    const struct conf_device *d)
{
	for (unsigned i = 0; i < n->nlevels; i++)
		for (unsigned k = 0; k < n->levels[i].ndevices; k++)
			if (&c->devices[n->levels[i].devices[k]] == d)
				return true;
	return false;
}

/* conf_reservation.2 */
static void
check_executor(struct check *k, const struct conf_node *victim)
{
	const struct conf *c = k->c;
	const uint32_t disks = conf_volumes_of(c, victim->id);

	for (const struct conf_node *n = c->nodes; n < c->nodes + c->nnodes;
	     n++)
		if (c->nnodes == 1 ||
		    (n != victim && (disks & ~conf_volumes_of(c, n->id)) == 0))
			return;
	begin(k, "E068", "fencing.levels.%s", victim->name);
	text(k,
	    "no node can fence %s by driver: reservation, because no other "
	    "node has all of its volumes",
	    victim->name);
	fix(k, "add one node to the list \"nodes\" of each of those volumes");
	end(k);
}

static void
check_timeout(struct check *k, const struct conf_device *d)
{
	const unsigned wait = conf_reservation_get_wait(d);

	if (d->timeout_us / 1000000 >= wait + MARGIN_SECONDS)
		return;
	begin(k, "E067", "fencing.devices.%s.timeout", d->name);
	text(k,
	    "the timeout of %s is under %us, but a fence by driver: "
	    "reservation may have to wait for %us",
	    d->name, wait + MARGIN_SECONDS, wait + MARGIN_SECONDS / 2);
	fix(k, "write  timeout: %us", 60 + wait - RESERVE_WAIT_SECONDS);
	end(k);
}

void
conf_check_reservation(struct check *k)
{
	const struct conf *c = k->c;
	const struct conf_device *d = conf_reservation(c);

	if (d == NULL || k->partial)
		return;
	check_timeout(k, d);
	for (const struct conf_device *o = c->devices;
	     o < c->devices + c->ndevices; o++) {
		if (o == d || !conf_agent_reserves(o))
			continue;
		begin(k, "E067", "fencing.devices.%s", o->name);
		text(k,
		    "fencing.devices.%s reserves disks, but %s has driver: "
		    "reservation, and so has the disks of all volumes",
		    o->name, d->name);
		fix(k, "remove one of the two devices");
		end(k);
	}
	for (const struct conf_node *n = c->nodes; n < c->nodes + c->nnodes;
	     n++) {
		int t = conf_device_target(d, n->id);

		if (is_fenced_by(c, n, d))
			check_executor(k, n);
		if (t != -1 && d->targets[t].port[0] == '\0')
			continue;
		begin(k, "E067", "fencing.devices.%s.targets", d->name);
		text(k,
		    "%s must be a target of %s, without a port: driver: "
		    "reservation generates a key for every node",
		    n->name, d->name);
		fix(k, "write  %s: {}", n->name);
		end(k);
	}
}
