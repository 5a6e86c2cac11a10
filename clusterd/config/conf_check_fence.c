/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Checks the fencing section.  Warns of devices that would fail together with
 * their node, or for all nodes at once.
 *
 * conf_check_fence.1  Every node can be fenced, by levels or by an operator.
 * conf_check_fence.2  A fence request needs a quorum disk and has no agent.
 *     Its disks are distinct and hold no file system.
 * conf_check_fence.3  With two_node, one node has a head start, and no level
 *     has only fence_scsi.
 * conf_check_fence.4  Each node's reservation key is unique.
 * conf_check_fence.5  A watchdog is evidence only if votes allow a single
 *     quorate partition, and if its timeout meets watchdog_rules.h.
 */

#include "conf_finding.h"
#include "conf_reservation.h"
#include "conf_storage.h"
#include "ipc/watchdog_rules.h"

/* Each device in a node's levels must have that node as a target. */
static void
check_levels(struct check *k, const struct conf_node *n)
{
	unsigned i, j;

	for (i = 0; i < n->nlevels; i++) {
		for (j = 0; j < n->levels[i].ndevices; j++) {
			const struct conf_device *d;

			if (n->levels[i].devices[j] >= k->c->ndevices)
				continue;
			d = &k->c->devices[n->levels[i].devices[j]];
			/* An id of zero already has its own error. */
			if (n->id == 0 || conf_device_target(d, n->id) != -1)
				continue;
			begin(k, "E061", "fencing.levels.%s[%u][%u]", n->name,
			    i, j);
			text(k,
			    "fencing.levels.%s uses \"%s\", which has no "
			    "target \"%s\"",
			    n->name, d->name, n->name);
			fix(k, "add %s to fencing.devices.%s.targets", n->name,
			    d->name);
			end(k);
		}
	}
}

/* Warnings only: a test cluster may keep passwords in the file. */
static void
check_secrets(struct check *k, const struct conf_device *d)
{
	unsigned i;

	for (i = 0; i < d->noptions; i++) {
		const struct conf_option *o = &d->options[i];

		if (o->file || (!o->hidden && !conf_option_secret(o->name)))
			continue;
		begin(k, o->hidden ? "W086" : "W084",
		    "fencing.devices.%s.options.%s", d->name, o->name);
		if (o->hidden)
			text(k,
			    "the value of fencing.devices.%s.options.%s is "
			    "hidden: the device cannot work",
			    d->name, o->name);
		else
			text(k,
			    "fencing.devices.%s.options.%s is a secret in "
			    "plain text",
			    d->name, o->name);
		fix(k,
		    "write it to a file that only root reads, and here  "
		    "%s: {file: /etc/cluster/secrets/%s}",
		    o->name, d->name);
		end(k);
	}
}

/* Rejects keys that only apply to agents. */
static void
check_agent_keys(struct check *k, const struct conf_device *d,
    const char *driver)
{
	const char *key = d->agent[0] != '\0' ? "agent" :
	    d->noptions > 0		      ? "options" :
	    d->user[0] != '\0'		      ? "user" :
	    d->trusted			      ? "trusted" :
	    d->at_once != 1		      ? "at_once" :
						NULL;

	if (key == NULL)
		return;
	begin(k, "E063", "fencing.devices.%s.%s", d->name, key);
	text(k,
	    "fencing.devices.%s.%s is for an agent, but driver: %s runs none",
	    d->name, key, driver);
	fix(k, "remove %s, or remove driver: %s", key, driver);
	end(k);
}

/* conf_check_fence.5 */
static void
check_watchdog(struct check *k, const struct conf_device *d)
{
	const struct conf *c = k->c;
	uint64_t least = conf_watchdog_least(c);
	const char *cause = "a short pause", *shorter = "";
	char why[100] = "the other nodes wait for it";

	check_agent_keys(k, d, "watchdog");
	if (k->partial)
		return;
	if (c->quorum.two_node) {
		begin(k, "E088", "fencing.devices.%s.driver", d->name);
		text(k,
		    "fencing.devices.%s has driver: watchdog, but with "
		    "two_node an isolated node keeps running and feeds its "
		    "watchdog",
		    d->name);
		fix(k, "use a quorum.device instead of two_node");
		end(k);
	}
	if (d->timeout_us >= least && d->timeout_us <= WDRULE_MAX_TIMEOUT)
		return;
	if (c->provider.kind != PROVIDER_NONE) {
		cause = "the wait for the provider";
		shorter = ", or a shorter membership.provider_timeout";
	} else if (c->qdevice.kind != QDEVICE_NONE) {
		cause = "a short pause, or a slow quorum device,";
		shorter = ", or a shorter quorum.device.timeout";
	}
	if (d->timeout_us <= WDRULE_MAX_TIMEOUT)
		(void)snprintf(why, sizeof(why),
		    "else %s stops the mounts of a healthy node", cause);
	begin(k, "E089", "fencing.devices.%s.timeout", d->name);
	text(k,
	    "fencing.devices.%s.timeout is %ums, but must be %us to %us: %s",
	    d->name, ms(d->timeout_us), ms(least) / 1000,
	    ms(WDRULE_MAX_TIMEOUT) / 1000, why);
	fix(k, "write  timeout: %us%s", ms(MAX(least, CONF_WATCHDOG_US)) / 1000,
	    d->timeout_us < least ? shorter : "");
	end(k);
}

/* A disk listed twice fakes a majority; a file system would overwrite it. */
static void
check_disk(struct check *k, const struct conf_device *d, unsigned i)
{
	const char *path = d->paths[i];
	unsigned j;

	for (j = 0; j < i && strcmp(d->paths[j], path) != 0; j++)
		;
	if (j < i) {
		begin(k, "E065", "fencing.devices.%s.paths[%u]", d->name, i);
		other(k, "fencing.devices.%s.paths[%u]", d->name, j);
		text(k, "fencing.devices.%s.paths has %s twice", d->name, path);
		fix(k, "use separate disks, so that one may fail");
		end(k);
	}
	for (j = 0; j < k->c->nfs; j++) {
		if (strcmp(k->c->fs[j].device, path) != 0)
			continue;
		begin(k, "E065", "fencing.devices.%s.paths[%u]", d->name, i);
		other(k, "filesystems.%s.device", k->c->fs[j].name);
		text(k, "%s is the disk of filesystem %s", path,
		    k->c->fs[j].name);
		fix(k,
		    "each would overwrite the other: write a disk or partition "
		    "of its own, of 2 MiB or more");
		end(k);
	}
}

static bool
same_disks(const struct conf_device *a, const struct conf_device *b)
{
	unsigned i;

	for (i = 0; i < a->npaths && i < b->npaths; i++)
		if (strcmp(a->paths[i], b->paths[i]) != 0)
			return false;
	return a->npaths == b->npaths;
}

/* All devices with driver: disk must list the same disks in the same order. */
static void
check_disks(struct check *k, const struct conf_device *d)
{
	const struct conf_device *first = k->c->devices;
	unsigned i;

	for (i = 0; i < d->npaths; i++)
		check_disk(k, d, i);
	while (first->driver != DRIVER_DISK)
		first++;
	if (!same_disks(first, d)) {
		begin(k, "E066", "fencing.devices.%s", d->name);
		other(k, "fencing.devices.%s", first->name);
		text(k,
		    "fencing.devices.%s and %s have driver: disk, and not the "
		    "same paths",
		    d->name, first->name);
		fix(k, "keep one of them: it can have all nodes as targets");
		end(k);
	}
	if (d->npaths == 2) {
		begin(k, "W087", "fencing.devices.%s.paths", d->name);
		text(k,
		    "fencing.devices.%s has two disks: if either fails, no "
		    "node can be fenced by it",
		    d->name);
		fix(k, "add a third one, such as the quorum disk; or keep one");
		end(k);
	}
}

/* conf_check_fence.2: nodes exchange fence requests on the quorum disk. */
static void
check_driver(struct check *k, const struct conf_device *d)
{
	const struct conf *c = k->c;
	const char *key = conf_reservation_find_key(d);

	if (key != NULL && d->driver != DRIVER_RESERVATION) {
		begin(k, "E063", "fencing.devices.%s.%s", d->name, key);
		text(k, "fencing.devices.%s.%s is only for driver: reservation",
		    d->name, key);
		fix(k, "remove %s", key);
		end(k);
	}
	if (d->path[0] != '\0' && d->driver != DRIVER_WATCHDOG) {
		begin(k, "E063", "fencing.devices.%s.path", d->name);
		text(k, "fencing.devices.%s.path is only for driver: watchdog",
		    d->name);
		fix(k, "remove path, or write  driver: watchdog");
		end(k);
	}
	if (d->driver == DRIVER_WATCHDOG) {
		check_watchdog(k, d);
	} else if (d->driver == DRIVER_RESERVATION) {
		check_agent_keys(k, d, "reservation");
	} else if (d->driver == DRIVER_DISK) {
		check_agent_keys(k, d, "disk");
		check_disks(k, d);
		if (k->partial || c->qdevice.kind == QDEVICE_DISK)
			return;
		begin(k, "E064", "fencing.devices.%s.driver", d->name);
		text(k,
		    "fencing.devices.%s has driver: disk, and there is no "
		    "quorum disk%s",
		    d->name,
		    c->quorum.two_node ?
			": with two_node alone both halves would have quorum" :
			"");
		fix(k, "%sadd  quorum: {device: {path: /dev/disk/by-id/DISK}}",
		    c->quorum.two_node ? "remove two_node, and " : "");
		end(k);
		return;
	}
	if (d->npaths > 0) {
		begin(k, "E063", "fencing.devices.%s.paths", d->name);
		text(k, "fencing.devices.%s.paths is only for driver: disk",
		    d->name);
		fix(k, "remove paths, or write  driver: disk");
		end(k);
	}
	if (!k->partial && d->driver == DRIVER_AGENT && d->agent[0] == '\0') {
		begin(k, "E009", "fencing.devices.%s", d->name);
		text(k, "fencing.devices.%s.agent is required", d->name);
		fix(k, "add  agent: fence_ipmilan");
		end(k);
	}
}

/* Each test logs in to the device. */
static void
check_interval(struct check *k)
{
	if (k->c->fence_test_us == 0 || k->c->fence_test_us >= CONF_TEST_MIN)
		return;
	begin(k, "E007", "fencing.test_interval");
	text(k, "fencing.test_interval is %ums, under %us",
	    ms(k->c->fence_test_us), ms(CONF_TEST_MIN) / 1000);
	fix(k, "write %us to %uh, or 0s for no tests", ms(CONF_TEST_MIN) / 1000,
	    (unsigned)(CONF_TEST_MAX / 3600000000));
	end(k);
}

/* Warnings about valid setups that would fail to fence. */

/* The option's value; NULL if it is unset or comes from a file. */
static const char *
find_option(const struct conf_device *d, const char *name)
{
	unsigned i;

	for (i = 0; i < d->noptions; i++) {
		if (strcmp(d->options[i].name, name) == 0)
			return d->options[i].file ? NULL : d->options[i].value;
	}
	return NULL;
}

const char *
conf_storage_disks(const struct conf_device *d)
{
	return conf_agent_reserves(d) ? find_option(d, "devices") : NULL;
}

bool
conf_is_storage_level(const struct conf *c, const struct conf_level *level)
{
	bool any = false;

	for (unsigned i = 0; i < level->ndevices; i++) {
		const struct conf_device *d = &c->devices[level->devices[i]];

		if (conf_agent_reserves(d))
			any = true;
		else if (!conf_agent_permits(d))
			return false;
	}
	return any;
}

/*
 * All devices of a level must succeed, and a dead node acknowledges no fence
 * request.  A watchdog proves no more than a storage fence in its level.
 */
static enum freed
rate_level(const struct conf *c, const struct conf_level *level,
    const char *storage_agent)
{
	bool storage = false, power = false, watchdog = false;

	for (unsigned i = 0; i < level->ndevices; i++) {
		const struct conf_device *d = &c->devices[level->devices[i]];

		if (d->driver == DRIVER_DISK)
			return FREES_NOTHING;
		if (d->driver == DRIVER_WATCHDOG)
			watchdog = true;
		else if (conf_agent_reserves(d) ||
		    (storage_agent != NULL &&
			strcmp(d->agent, storage_agent) == 0))
			storage = true;
		else if (!conf_agent_permits(d))
			power = true;
	}
	if (power || (watchdog && !storage))
		return FREES_ALL;
	return storage ? FREES_VOLUMES : FREES_NOTHING;
}

enum freed
conf_fence_frees(const struct conf *c, const struct conf_node *n,
    const char *storage_agent)
{
	enum freed best = FREES_NOTHING;

	for (unsigned i = 0; i < n->nlevels; i++) {
		enum freed freed = rate_level(c, &n->levels[i], storage_agent);

		best = MAX(best, freed);
	}
	return best;
}

const char *
conf_explain_freed(enum freed freed)
{
	return freed == FREES_VOLUMES ?
	    "a storage fence stops no process and no address" :
	    "no device can fence a machine that hangs or has no power";
}

/*
 * two_node rules out a watchdog (E088), and the loser of the race for the disk
 * would use a power switch against the winner.
 */
const char *
conf_advise_level(bool two_node)
{
	return two_node ?
	    "replace two_node by a witness or a quorum disk, then add a later "
	    "fence level with a watchdog or a power switch" :
	    "add a later fence level with a watchdog or a power switch";
}

/*
 * True for a BMC, which loses power together with its machine.  A controller
 * with several targets is assumed to belong to a chassis.
 */
static bool
is_bmc(const struct conf_device *d)
{
	static const char *const agents[] = { "fence_ipmilan",
		"fence_ipmilanplus", "fence_idrac", "fence_ilo", "fence_ilo2",
		"fence_ilo3", "fence_ilo4", "fence_ilo5", "fence_ilo_mp",
		"fence_ilo_ssh", "fence_ilo3_ssh", "fence_ilo4_ssh",
		"fence_ilo5_ssh", "fence_imm", "fence_redfish", "fence_drac",
		"fence_drac5", "fence_amt", "fence_rsa", "fence_rsb",
		"fence_alom" };
	const char *agent = conf_agent_name(d);
	size_t i;

	if (d->ntargets > 1 && find_option(d, "port_as_ip") == NULL)
		return false;
	for (i = 0; i < NITEMS(agents); i++) {
		if (strcmp(agent, agents[i]) == 0)
			return true;
	}
	return false;
}

static bool
is_disk_fence(const struct conf_device *d)
{
	return d->driver == DRIVER_DISK;
}

/* Does each of the node's levels depend on a device that satisfies match()? */
static bool
all_levels_use(const struct conf *c, const struct conf_node *n,
    bool (*match)(const struct conf_device *))
{
	unsigned i, j;

	for (i = 0; i < n->nlevels; i++) {
		for (j = 0; j < n->levels[i].ndevices; j++) {
			if (match(&c->devices[n->levels[i].devices[j]]))
				break;
		}
		if (j == n->levels[i].ndevices)
			return false;
	}
	return n->nlevels > 0;
}

/* Lists the matching nodes as "alpha, beta"; returns the first, or NULL. */
static const struct conf_node *
list_nodes(const struct conf *c, bool (*match)(const struct conf_device *),
    unsigned levels, char *names, size_t size)
{
	const struct conf_node *n, *first = NULL;

	names[0] = '\0';
	for (n = c->nodes; n < c->nodes + c->nnodes; n++) {
		if (n->nlevels > levels || !all_levels_use(c, n, match))
			continue;
		if (first != NULL && strlcat(names, ", ", size) >= size - 40) {
			strlcat(names, "...", size);
			break;
		}
		strlcat(names, n->name, size);
		if (first == NULL)
			first = n;
	}
	return first;
}

/* Warns of nodes that cannot be fenced after they have lost power. */
static void
check_power_loss(struct check *k)
{
	const struct conf_node *n;
	char names[120];

	n = list_nodes(k->c, is_bmc, 1, names, sizeof(names));
	if (n != NULL) {
		begin(k, "W072", "fencing.levels.%s", n->name);
		text(k,
		    "%s: the only fence is the machine's own controller, which "
		    "has no power when the machine has none",
		    names);
		fix(k,
		    "add a second level, such as a switched power strip; "
		    "else an operator has to confirm such a loss");
		end(k);
	}
	n = list_nodes(k->c, is_disk_fence, CONF_LEVELS_MAX, names,
	    sizeof(names));
	if (n != NULL) {
		begin(k, "W073", "fencing.levels.%s", n->name);
		text(k,
		    "%s: the only fence is driver: disk, and a machine that "
		    "hangs or has no power cannot acknowledge it",
		    names);
		fix(k,
		    "add a level that switches the machine off; else an "
		    "operator has to confirm such a loss");
		end(k);
	}
}

static bool
is_key(const char *s)
{
	return s[0] != '\0' && s[0] != '0' &&
	    s[strspn(s, "0123456789abcdef")] == '\0' && strlen(s) <= 16;
}

/* conf_check_fence.4.  The agent compares the key as text with the disk's. */
static void
check_key(struct check *k, const struct conf_device *d, const char *key,
    const char *where)
{
	if (is_key(key))
		return;
	begin(k, "W079", "fencing.devices.%s.%s", d->name, where);
	text(k,
	    "\"%s\" is not a valid key for %s: up to 16 digits 0-9 and a-f, "
	    "without a leading 0",
	    key, conf_agent_name(d));
	fix(k, "remove it: each node gets a key of its own");
	end(k);
}

/* Is the quorum disk one of these disks, or a partition of one? */
static bool
has_quorum(const struct conf *c, const char *disks)
{
	const char *path = c->qdevice.path;
	size_t n;

	for (; c->qdevice.kind == QDEVICE_DISK; disks += n + 1) {
		n = strcspn(disks, ", ");
		if (n > 0 && strncmp(path, disks, n) == 0 &&
		    (path[n] == '\0' || strncmp(path + n, "-part", 5) == 0 ||
			(path[n] >= '1' && path[n] <= '9')))
			return true;
		if (disks[n] == '\0')
			return false;
	}
	return false;
}

/* Without a key option each target gets its own key (fence/device.c). */
static void
check_keys(struct check *k, const struct conf_device *d)
{
	const char *key = find_option(d, "key"),
		   *disks = find_option(d, "devices");
	unsigned i;

	if (!conf_agent_reserves(d) || d->driver != DRIVER_AGENT)
		return;
	if (disks != NULL && has_quorum(k->c, disks)) {
		begin(k, "W078", "fencing.devices.%s.options.devices", d->name);
		text(k,
		    "the quorum disk is on a disk of %s: a fenced node cannot "
		    "vote on it, and may be unable to rejoin alone",
		    d->name);
		fix(k, "use another disk for quorum.device");
		end(k);
	}
	if (disks == NULL) {
		begin(k, "W078", "fencing.devices.%s", d->name);
		text(k, "%s has no list of the shared disks",
		    conf_agent_name(d));
		fix(k,
		    "add  devices: /dev/disk/by-id/DISK  to "
		    "fencing.devices.%s.options; more than one with commas",
		    d->name);
		end(k);
	}
	if (key != NULL && d->ntargets < 2)
		check_key(k, d, key, "options.key");
	for (i = 0; key == NULL && i < d->ntargets; i++)
		if (d->targets[i].port[0] != '\0')
			check_key(k, d, d->targets[i].port, "targets");
	if (key == NULL || d->ntargets < 2)
		return;
	begin(k, "W079", "fencing.devices.%s.options.key", d->name);
	text(k,
	    "device %s gives all its nodes the same key: when one node is "
	    "fenced, all of them lose the disk",
	    d->name);
	fix(k, "remove the key: each node gets one of its own");
	end(k);
}

/* Is the device in every level of every node? */
static bool
in_all_levels(const struct conf *c, unsigned device)
{
	unsigned i, l, j;

	for (i = 0; i < c->nnodes; i++) {
		for (l = 0; l < c->nodes[i].nlevels; l++) {
			const struct conf_level *level = &c->nodes[i].levels[l];

			for (j = 0; j < level->ndevices; j++) {
				if (level->devices[j] == device)
					break;
			}
			if (j == level->ndevices)
				return false;
		}
	}
	return true;
}

/* A device with an address is a single point of failure; a cloud API is not. */
static void
check_single_point(struct check *k)
{
	const struct conf *c = k->c;
	const struct conf_device *d;
	unsigned i;

	for (i = 0; i < c->ndevices && c->nnodes > 1; i++) {
		d = &c->devices[i];
		if ((find_option(d, "ip") == NULL &&
			find_option(d, "ipaddr") == NULL) ||
		    !in_all_levels(c, i))
			continue;
		begin(k, "W074", "fencing.devices.%s", d->name);
		text(k,
		    "all nodes depend on %s: when it fails, no node can be "
		    "fenced",
		    d->name);
		fix(k,
		    "add a second level with another device; else an operator "
		    "has to confirm every loss meanwhile");
		end(k);
	}
}

/* The delay option in seconds.  The agent itself rejects invalid values. */
static unsigned
delay_of(const struct conf_device *d)
{
	const char *s = find_option(d, "delay");
	unsigned v = 0;

	for (; s != NULL && *s >= '0' && *s <= '9' && v < 100000; s++)
		v = v * 10 + (unsigned)(*s - '0');
	return v;
}

static void
check_delay(struct check *k, const struct conf_device *d)
{
	unsigned delay = delay_of(d);

	if (delay == 0 || delay * UINT64_C(1000000) < d->timeout_us)
		return;
	begin(k, "W075", "fencing.devices.%s.options.delay", d->name);
	text(k,
	    "%s waits %u s before it does anything, and is stopped after %u s",
	    d->name, delay, ms(d->timeout_us) / 1000);
	fix(k, "write a shorter delay, or  timeout: %us", delay + 60);
	end(k);
}

unsigned
conf_head_start(const struct conf *c, const struct conf_node *n)
{
	unsigned j, delay = 0;

	for (j = 0; n->nlevels > 0 && j < n->levels[0].ndevices; j++)
		delay =
		    MAX(delay, delay_of(&c->devices[n->levels[0].devices[j]]));
	return delay;
}

/*
 * Since fence-agents 4.13, fence_scsi registers its caller's key before it
 * removes another, so a node that has lost the race still cuts off the winner.
 * A delay does not help: the winner's fence does not stop the loser's agent.
 */
static bool
can_strike_back(const struct conf *c, const struct conf_node *victim)
{
	const struct conf_level *l;

	for (l = victim->levels; l < victim->levels + victim->nlevels; l++)
		for (unsigned i = 0; i < l->ndevices; i++)
			if (conf_is_storage_level(c, l) &&
			    strcmp(conf_agent_name(&c->devices[l->devices[i]]),
				"fence_scsi") == 0)
				return true;
	return false;
}

/* conf_check_fence.3.  Both halves have quorum, so they fence each other. */
static void
check_race(struct check *k)
{
	const struct conf *c = k->c;
	const struct conf_node *n, *voters[2];
	/* heartbeat gives quorum to each of two nodes. */
	bool ccm =
	    c->provider.kind == PROVIDER_HEARTBEAT && conf_provider_ties(c);
	const char *rule = ccm ? "heartbeat" : "two_node";
	unsigned v = 0;

	for (n = c->nodes; n < c->nodes + c->nnodes; n++) {
		if (n->votes > 0 && v++ < NITEMS(voters))
			voters[v - 1] = n;
	}
	if ((!c->quorum.two_node && !ccm) || c->qdevice.kind != QDEVICE_NONE ||
	    v != 2)
		return;
	begin(k, "W076", "%s", ccm ? "membership.provider" : "quorum.two_node");
	if (can_strike_back(c, voters[0]) || can_strike_back(c, voters[1])) {
		text(k,
		    "%s with fence_scsi: when the link breaks, both nodes can "
		    "win, because since version 4.13 that agent registers a "
		    "fenced node's key again",
		    rule);
		fix(k,
		    "use a quorum.device instead of %s; a delay does not help",
		    rule);
		end(k);
		return;
	}
	/* With fence_mpath, a node without its key can remove no other. */
	if ((all_levels_use(c, voters[0], conf_agent_reserves) &&
		all_levels_use(c, voters[1], conf_agent_reserves)) ||
	    conf_head_start(c, voters[0]) != conf_head_start(c, voters[1]))
		return;
	text(k,
	    "%s, and fencing waits equally long for both nodes (%u s): "
	    "when the link breaks, %s and %s switch each other off",
	    rule, conf_head_start(c, voters[0]), voters[0]->name,
	    voters[1]->name);
	fix(k,
	    "use a quorum.device instead of %s; or add  delay: %u  to "
	    "the options of the device that fences %s, which then survives",
	    rule, conf_head_start(c, voters[0]) + 15, voters[0]->name);
	end(k);
}

/* conf_check_fence.1.  An unfenceable node would block recovery forever. */
void
conf_check_fencing(struct check *k)
{
	const struct conf *c = k->c;
	unsigned i;

	if (c->fence_manual) {
		begin(k, "W071", "fencing");
		text(k,
		    "fencing is manual: an operator must confirm every "
		    "lost node by hand");
		end(k);
		return;
	}
	check_interval(k);
	conf_check_reservation(k);
	for (i = 0; i < c->ndevices; i++) {
		check_driver(k, &c->devices[i]);
		check_secrets(k, &c->devices[i]);
		check_delay(k, &c->devices[i]);
		check_keys(k, &c->devices[i]);
	}
	for (i = 0; i < c->nnodes; i++) {
		check_levels(k, &c->nodes[i]);
		if (k->partial || c->nodes[i].nlevels > 0)
			continue;
		begin(k, "E062", "fencing");
		text(k,
		    "node \"%s\" has no fencing level: its locks could "
		    "never be recovered",
		    c->nodes[i].name);
		fix(k, "add  %s: [[DEVICE]]  to fencing.levels",
		    c->nodes[i].name);
		end(k);
	}
	if (k->partial)
		return;
	check_power_loss(k);
	check_single_point(k);
	check_race(k);
}
