/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Health checks of quorum, peers, fencing, links, lockspaces and the key. */

#include "config/conf_storage.h"
#include "config/service_keys.h"
#include "health_check.h"
#include "ipc/proto.h"
#include "ipc/session_bits.h"

/* A normal recovery is shorter than this. */
#define RECOVERY_US UINT64_C(10000000)
/* Nodes test their fence devices at least weekly, unless tests are off. */
#define TESTED_US (UINT64_C(30) * 24 * 3600 * 1000000)
/* A reboot in standby is shorter than this. */
#define AWAY_US UINT64_C(3600000000)

/* Quorum. */

static void
report_no_quorum(struct health *h, bool waits_for_all)
{
	struct row q;

	if (!only_row(h, A_QUORUM, &q) || num(&q, "quorate") != 0 ||
	    (num(&q, "waits_for_all") != 0) != waits_for_all)
		return;
	health_report(h, "", num(&q, "since_us"),
	    str(&q, "restore")[0] != '\0' ? str(&q, "restore") : "links",
	    "no quorum: %s", str(&q, "why"));
}

void
quorum_lost(struct health *h)
{
	report_no_quorum(h, false);
}

void
quorum_wait_all(struct health *h)
{
	report_no_quorum(h, true);
}

static bool
only_standby_missing(const struct health *h)
{
	struct row r;
	bool any = false;
	unsigned i;

	for (i = 0; row_at(h, A_NODES, i, &r); i++) {
		if (is(&r, "standby", "away"))
			any = true;
		else if (num(&r, "incarnation") == 0 && num(&r, "votes") > 0 &&
		    !is(&r, "state", "standby"))
			return false;
	}
	return any;
}

/*
 * next holds the advice to start the node (NULL: any node); adds that a
 * firewall may block it.  Returns true if the node is known to run; next then
 * names only the firewall, after a wait: a node ignores our new daemon until it
 * has lost the old one.
 */
static bool
suggest_firewall(const struct health *h, const char *node, char *next,
    size_t size)
{
	unsigned long long port = 0;
	size_t len = strlen(next);
	struct row r;
	unsigned i;

	for (i = 0; row_at(h, A_NODES, i, &r); i++) {
		port = num(&r, "port");
		if (num(&r, "unreached") == 0 ||
		    (node != NULL && !is(&r, "node", node)))
			continue;
		snprintf(next, size,
		    "wait for the failure timeout, and if this lasts, open UDP port "
		    "%llu in the firewall of %s",
		    port, str(&r, "node"));
		return true;
	}
	if (port != 0)
		snprintf(next + len, size - len,
		    "; if it runs, open UDP port %llu in the firewalls", port);
	return false;
}

static bool
find_node_in_state(const struct health *h, const char *state, struct row *r)
{
	for (unsigned i = 0; row_at(h, A_NODES, i, r); i++)
		if (is(r, "state", state))
			return true;
	return false;
}

/* Only if votes are missing: two nodes that need each other are by design. */
void
quorum_fragile(struct health *h)
{
	struct row q, r;
	uint64_t left;
	char next[255];

	if (!only_row(h, A_QUORUM, &q) || num(&q, "quorate") == 0 ||
	    num(&q, "two_node") != 0 || str(&q, "missing")[0] == '\0' ||
	    num(&q, "votes") == 0 || only_standby_missing(h))
		return;
	left = num(&q, "votes") - 1;
	if (left >= num(&q, "needed") ||
	    (str(&q, "tie_breaker")[0] != '\0' &&
		left * 2 >= num(&q, "expected")))
		return;
	snprintf(next, sizeof(next), "start clusterd on %s",
	    str(&q, "missing"));
	if (!suggest_firewall(h, NULL, next, sizeof(next)) &&
	    find_node_in_state(h, "fenced", &r))
		snprintf(next, sizeof(next),
		    "switch %s on if it is off; if clusterd has stopped there "
		    "and does not start, reboot it",
		    str(&r, "node"));
	/* An operator may just be switching a lost node off. */
	health_report(h, "", 0,
	    find_node_in_state(h, "lost", &r) ? "why fence" : next,
	    "%llu of %llu votes are present, %llu are needed: one more lost "
	    "vote loses quorum",
	    (unsigned long long)num(&q, "votes"),
	    (unsigned long long)num(&q, "expected"),
	    (unsigned long long)num(&q, "needed"));
}

/* The view may have changed since the daemon sent the other tables. */
static bool
lacks_tolerance(const struct health *h)
{
	struct row t;

	return only_row(h, A_TOLERANCE, &t) && num(&t, "survives") == 0 &&
	    num(&t, "degraded") == 0;
}

/* Missing votes have conditions of their own, or belong to a standby. */
void
check_quorum_tolerance(struct health *h)
{
	struct row status, q;

	if (!lacks_tolerance(h) || !only_row(h, A_STATUS, &status) ||
	    num(&status, "nodes_up") < 2 || !only_row(h, A_QUORUM, &q) ||
	    num(&q, "quorate") == 0 || !is(&q, "missing", "") ||
	    !is(&q, "device_why", ""))
		return;
	health_report(h, "", 0,
	    "add a node, a witness or a quorum disk; see: explain QUORUM_NO_TOLERANCE",
	    "the failure of one node can end quorum, although all %llu votes are present",
	    (unsigned long long)num(&q, "votes"));
}

void
quorum_override(struct health *h)
{
	struct row q;

	if (only_row(h, A_QUORUM, &q) && is(&q, "rule", "override"))
		health_report(h, "", num(&q, "since_us"), "quorum",
		    "an operator has forced quorum without a majority");
}

void
quorum_device(struct health *h)
{
	struct row q;

	if (only_row(h, A_QUORUM, &q) && str(&q, "device_why")[0] != '\0')
		health_report(h, str(&q, "device"),
		    num(&q, "device_answered_us"), "quorum",
		    "the quorum device does not vote: %s",
		    str(&q, "device_why"));
}

void
quorum_changed(struct health *h)
{
	struct row q;

	if (only_row(h, A_QUORUM, &q) && str(&q, "differs")[0] != '\0')
		health_report(h, "", 0, "quorum options",
		    "quorum settings differ from cluster.yaml: %s",
		    str(&q, "differs"));
}

/* Nodes. */

/* Row i of the nodes; the local node's row is returned empty. */
static bool
get_peer_row(const struct health *h, unsigned i, struct row *r)
{
	if (!row_at(h, A_NODES, i, r))
		return false;
	if (num(r, "self") != 0)
		r->n = 0;
	return true;
}

static bool
is_node_up(const struct health *h, const char *name)
{
	struct row r;
	unsigned i;

	for (i = 0; row_at(h, A_NODES, i, &r); i++)
		if (is(&r, "node", name))
			return is(&r, "state", "up") ||
			    is(&r, "state", "stalled") ||
			    is(&r, "state", "leaving") ||
			    is(&r, "standby", "member");
	return false;
}

/* The named time field of the node's latest fence. */
static uint64_t
fence_time(const struct health *h, const char *node, const char *name)
{
	struct row r;
	uint64_t us = 0;
	unsigned i;

	for (i = 0; row_at(h, A_FENCE, i, &r); i++)
		if (is(&r, "node", node))
			us = num(&r, name);
	return us;
}

void
node_lost(struct health *h)
{
	struct row r;
	unsigned i;

	for (i = 0; get_peer_row(h, i, &r); i++)
		if (is(&r, "state", "lost"))
			health_report(h, str(&r, "node"),
			    fence_time(h, str(&r, "node"), "lost_us"),
			    "why fence", "%s is lost and not fenced yet%s%s",
			    str(&r, "node"),
			    str(&r, "admission")[0] != '\0' ? "; " : "",
			    str(&r, "admission"));
}

void
node_below_fenced(struct health *h)
{
	struct row r;
	char next[255];

	for (unsigned i = 0; row_at(h, A_NODES, i, &r); i++) {
		if (num(&r, "below_fenced") == 0)
			continue;
		snprintf(next, sizeof(next),
		    "node %s standby; then restart clusterd there, and resume the node",
		    str(&r, "node"));
		health_report(h, str(&r, "node"), 0,
		    health_guard_restart(h, next),
		    "%s would lose its locks without a fence", str(&r, "node"));
	}
}

void
node_stalled(struct health *h)
{
	struct row r;
	unsigned i;

	for (i = 0; row_at(h, A_NODES, i, &r); i++)
		if (is(&r, "state", "stalled"))
			health_report(h, str(&r, "node"), 0, "status",
			    "%s hangs, or waits for its disk, and the others "
			    "wait for it",
			    str(&r, "node"));
}

void
node_fenced(struct health *h)
{
	struct row r;
	unsigned i;

	for (i = 0; get_peer_row(h, i, &r); i++)
		if (is(&r, "state", "fenced"))
			health_report(h, str(&r, "node"),
			    fence_time(h, str(&r, "node"), "done_us"),
			    "fence history",
			    "%s was fenced, and has not rejoined",
			    str(&r, "node"));
}

void
node_held(struct health *h)
{
	struct row r;
	unsigned i;

	/* This node has an admission only while it is on probation. */
	for (i = 0; row_at(h, A_NODES, i, &r); i++)
		if (str(&r, "admission")[0] != '\0' &&
		    (is(&r, "state", "held") || num(&r, "self") != 0))
			health_report(h, str(&r, "node"), 0, "events", "%s",
			    str(&r, "admission"));
		else if (is(&r, "state", "held"))
			health_report(h, str(&r, "node"), 0, "events",
			    "%s was lost repeatedly or has bad links: the other "
			    "nodes delay its next join",
			    str(&r, "node"));
}

void
node_absent(struct health *h)
{
	struct row r;
	char next[255];
	unsigned i;

	for (i = 0; get_peer_row(h, i, &r); i++) {
		snprintf(next, sizeof(next), "on %s: systemctl status clusterd",
		    str(&r, "node"));
		if (is(&r, "state", "absent") &&
		    suggest_firewall(h, str(&r, "node"), next, sizeof(next)))
			health_report(h, str(&r, "node"), 0, next,
			    "%s runs, but receives nothing from this node",
			    str(&r, "node"));
		else if (is(&r, "state", "absent"))
			health_report(h, str(&r, "node"), 0, next,
			    "%s is absent", str(&r, "node"));
		else if (is(&r, "state", "joining"))
			health_report(h, str(&r, "node"), 0, next,
			    "%s is reachable, but not a member yet%s%s",
			    str(&r, "node"),
			    str(&r, "admission")[0] != '\0' ? ": " : "",
			    str(&r, "admission"));
	}
}

/* A node that was never heard has been away since this node has had quorum. */
static uint64_t
measure_silence(const struct health *h, const char *node)
{
	uint64_t us = UINT64_MAX;
	struct row r;

	for (unsigned i = 0; row_at(h, A_LINKS, i, &r); i++)
		if (is(&r, "peer", node) && num(&r, "heard_us") != 0)
			us = MIN(us, num(&r, "heard_us"));
	if (us != UINT64_MAX)
		return us;
	return only_row(h, A_QUORUM, &r) ? num(&r, "since_us") : 0;
}

void
check_node_away(struct health *h)
{
	char next[96];
	struct row r;
	uint64_t us;

	for (unsigned i = 0; get_peer_row(h, i, &r); i++) {
		if (!is(&r, "state", "standby") || num(&r, "incarnation") != 0)
			continue;
		us = measure_silence(h, str(&r, "node"));
		snprintf(next, sizeof(next), "on %s: systemctl status clusterd",
		    str(&r, "node"));
		if (us >= AWAY_US)
			health_report(h, str(&r, "node"), us, next,
			    "%s is in standby, and has been away for over an hour",
			    str(&r, "node"));
	}
}

/* A peer is older if its session lacks a feature of our views. */
void
peer_version(struct health *h)
{
	struct names older = { .n = 0 };
	struct row self = { .n = 0 }, r;
	unsigned i;

	for (i = 0; row_at(h, A_NODES, i, &r); i++)
		if (num(&r, "self") != 0)
			self = r;
	for (i = 0; get_peer_row(h, i, &r); i++)
		if (is(&r, "state", "up") &&
		    (num(&r, "protocol") < num(&self, "protocol") ||
			(num(&self, "features") & ~num(&r, "features") &
			    ~FEATURES_SESSION) != 0))
			health_name_add(&older, str(&r, "node"));
	health_names_end(&older);
	if (older.n > 0)
		health_report(h, "", 0, "nodes", "an older version runs on %s",
		    older.text);
	if (only_row(h, A_TOLERANCE, &r) && is(&r, "witness_version", "older"))
		health_report(h, "witness", 0,
		    health_guard_restart(h,
			"upgrade the witness, then there: systemctl restart clusterd-witness"),
		    "an older version runs on the witness");
}

/* `cluster upgrade' names the programs that a restart would harm. */
static const char *
choose_upgrade(const struct health *h)
{
	struct row r;

	if (only_row(h, A_GATEWAY, &r))
		return "upgrade node by node, as clusterd-pacemaker(7) says";
	if (lacks_tolerance(h))
		return "follow \"Stop and start the whole cluster\" in clusterd-admin(7)";
	return "cluster upgrade";
}

/* A daemon that shows no version is older than this program. */
void
restart_pending(struct health *h)
{
	const char *what, *next = health_guard_restart(h, choose_upgrade(h));
	struct row r;
	unsigned i;

	for (i = 0; row_at(h, A_NODES, i, &r); i++) {
		what = str(&r, "restart");
		if (h->local && num(&r, "self") != 0 &&
		    field_find(r.f, r.n, "version") == NULL)
			what = "clusterd";
		if (what[0] == '\0')
			continue;
		health_report(h, str(&r, "node"), 0, next,
		    "%s still runs programs that an upgrade has replaced: %s",
		    str(&r, "node"), what);
	}
}

void
standby_unsaved(struct health *h)
{
	struct row r;
	unsigned i;

	for (i = 0; row_at(h, A_NODES, i, &r); i++)
		if (str(&r, "standby_error")[0] != '\0')
			health_report(h, str(&r, "node"), 0,
			    "free space there, or repair that disk",
			    "%s cannot record standby: %s", str(&r, "node"),
			    str(&r, "standby_error"));
}

/* Fencing. */

/* The daemon decides the dangerous steps; an older one only in status. */
static const char *
get_step(const struct health *h, const struct row *r, const char *field,
    const char *fallback)
{
	struct row advice;

	if (!only_row(h, A_ADVICE, &advice))
		return "status";
	return is(r, field, "") ? fallback : str(r, field);
}

void
fence_manual(struct health *h)
{
	struct row r;

	for (unsigned i = 0; row_at(h, A_FENCE, i, &r); i++)
		if (is(&r, "state", "manual"))
			health_report(h, str(&r, "node"), num(&r, "lost_us"),
			    get_step(h, &r, "next", "why fence"),
			    "the fence of %s needs an operator: %s",
			    str(&r, "node"), str(&r, "now"));
}

void
fence_failed(struct health *h)
{
	struct row r;

	for (unsigned i = 0; row_at(h, A_FENCE, i, &r); i++) {
		if (!is(&r, "state", "pending") || num(&r, "attempt") == 0)
			continue;
		health_report(h, str(&r, "node"), num(&r, "lost_us"),
		    get_step(h, &r, "next", "why fence"),
		    "fencing %s has failed %llu time%s: %s", str(&r, "node"),
		    (unsigned long long)num(&r, "attempt"),
		    num(&r, "attempt") == 1 ? "" : "s", str(&r, "text"));
	}
}

void
fence_cut_off(struct health *h)
{
	struct row r;

	for (unsigned i = 0; row_at(h, A_FENCE, i, &r); i++) {
		if (!is(&r, "state", "cut off"))
			continue;
		health_report(h, str(&r, "node"), num(&r, "done_us"),
		    get_step(h, &r, "next", "why fence"),
		    "%s is cut off from the disks, but its programs may still "
		    "run: %s",
		    str(&r, "node"), str(&r, "now"));
	}
}

/* A truncated list of targets is assumed to include every node. */
static bool
is_target(const struct health *h, const char *node)
{
	char targets[256], *rest, *one;
	struct row r;
	unsigned i;

	for (i = 0; row_at(h, A_DEVICES, i, &r); i++) {
		strlcpy(targets, str(&r, "targets"), sizeof(targets));
		for (rest = targets; (one = strsep(&rest, " ")) != NULL;)
			if (strcmp(one, node) == 0 || strcmp(one, "...") == 0)
				return true;
	}
	return false;
}

void
fence_none(struct health *h)
{
	struct names l = { .n = 0 };
	struct row r;
	unsigned i;

	if (h->a[A_DEVICES] == NULL || !row_at(h, A_NODES, 1, &r))
		return;
	for (i = 0; row_at(h, A_NODES, i, &r); i++)
		if (!is_target(h, str(&r, "node")))
			health_name_add(&l, str(&r, "node"));
	health_names_end(&l);
	if (l.n > 0)
		health_report(h, "", 0, "man clusterd-fencing",
		    "no fence device can switch off %s: if such a node is "
		    "lost, recovery waits for an operator",
		    l.text);
}

static void
report_jobs(struct health *h, const char *nodes, const char *cause)
{
	struct row q;
	const bool pair = only_row(h, A_QUORUM, &q) && num(&q, "two_node") != 0;

	if (nodes[0] != '\0')
		health_report(h, "", 0, conf_advise_level(pair),
		    "jobs on %s will not move after a power loss, because %s",
		    nodes, cause);
}

void
check_job_failover(struct health *h)
{
	struct row r;

	for (unsigned i = 0; row_at(h, A_LOCKSPACES, i, &r); i++) {
		if (!is(&r, "lockspace", JOB_SPACE))
			continue;
		report_jobs(h, str(&r, "storage_fenced"),
		    "a storage fence does not prove that they have ended");
		report_jobs(h, str(&r, "request_fenced"),
		    "a dead node cannot acknowledge a fence request");
	}
}

/* One line for each device that has this field: "BEFORE DEVICE AFTER FIELD". */
static void
report_devices(struct health *h, const char *field, const char *before,
    const char *after)
{
	char test[64];
	struct row r;

	for (unsigned i = 0; row_at(h, A_DEVICES, i, &r); i++) {
		if (str(&r, field)[0] == '\0')
			continue;
		snprintf(test, sizeof(test), "fence test %s",
		    str(&r, "device"));
		health_report(h, str(&r, "device"), 0,
		    is(&r, "repair", "") ? test :
					   get_step(h, &r, "repair", test),
		    "%s %s%s %s", before, str(&r, "device"), after,
		    str(&r, field));
	}
}

void
check_fence_access(struct health *h)
{
	report_devices(h, "access_error", "volumes wait, because fence device",
	    " has not confirmed this node's access:");
}

void
check_fence_keys(struct health *h)
{
	report_devices(h, "key_error", "a fence by device",
	    " may fail, because");
}

void
fence_device(struct health *h)
{
	report_devices(h, "failed", "fence device", " cannot be used by");
}

static void
report_disk_warning(struct health *h, const char *field, const char *next)
{
	struct row r;

	for (unsigned i = 0; row_at(h, A_DEVICES, i, &r); i++)
		if (str(&r, field)[0] != '\0')
			health_report(h, str(&r, "device"), 0, next, "%s",
			    str(&r, field));
}

void
check_fence_forgets(struct health *h)
{
	report_disk_warning(h, "forgets", "explain FENCE_FORGETS");
}

void
check_fence_old_key(struct health *h)
{
	report_disk_warning(h, "old_key",
	    "on a member, for each disk: clusterd-reserve remove "
	    "CLUSTER OWN_ID DISK REMOVED_ID (append lio if "
	    "cluster.yaml has lio: true); then: fence test");
}

void
fence_untested(struct health *h)
{
	struct row r;
	char next[64];
	uint64_t proof;
	unsigned i;

	for (i = 0; row_at(h, A_DEVICES, i, &r); i++) {
		proof = num(&r, "proof_us");
		if (str(&r, "failed")[0] != '\0' ||
		    (num(&r, "tested_by") != 0 && proof < TESTED_US))
			continue;
		snprintf(next, sizeof(next), "fence test %s",
		    str(&r, "device"));
		health_report(h, str(&r, "device"), proof, next,
		    "fence device %s was not tested %s", str(&r, "device"),
		    proof == 0 ? "yet" : "for a long time");
	}
}

/* Links. */

/* The link's name, or its number if it has none. */
static void
link_name(const struct row *r, char *name, size_t size)
{
	if (str(r, "name")[0] != '\0')
		strlcpy(name, str(r, "name"), size);
	else
		snprintf(name, size, "%llu",
		    (unsigned long long)num(r, "link"));
}

/* One message per link, for all affected peers; a state only for members. */
static void
report_links(struct health *h, const char *field, const char *value,
    const char *what)
{
	struct names peers;
	struct row r;
	char name[64];
	uint64_t link, since;
	unsigned i;
	bool more = true, tipc = false, by_state = strcmp(field, "state") == 0;

	for (link = 0; more; link++) {
		memset(&peers, 0, sizeof(peers));
		more = false;
		since = 0;
		for (i = 0; row_at(h, A_LINKS, i, &r); i++) {
			more = more || num(&r, "link") > link;
			if (num(&r, "link") != link || !is(&r, field, value) ||
			    (by_state && !is_node_up(h, str(&r, "peer"))))
				continue;
			link_name(&r, name, sizeof(name));
			tipc = is(&r, "transport", "tipc");
			if (by_state)
				since = MAX(since, num(&r, "heard_us"));
			health_name_add(&peers, str(&r, "peer"));
		}
		health_names_end(&peers);
		if (peers.n > 0)
			health_report(h, name, since, "links",
			    "link %s%s %s %s", name, tipc ? " (TIPC)" : "",
			    what, peers.text);
	}
}

static bool
is_link_used(const struct health *h, uint64_t link)
{
	struct row r;

	for (unsigned i = 0; row_at(h, A_LINKS, i, &r); i++)
		if (!is(&r, "local", "") && num(&r, "link") == link &&
		    !is(&r, "state", "down"))
			return true;
	return false;
}

/*
 * The first peer's rows name each link once.  A link that works has its
 * address, also if this program runs in another network namespace.
 */
void
check_link_address(struct health *h)
{
	struct row r;
	char name[64];

	for (unsigned i = 0; h->has_address != NULL &&
	     row_at(h, A_LINKS, i, &r) && num(&r, "link") == i;
	     i++) {
		if (is(&r, "local", "") || is(&r, "transport", "tipc") ||
		    is_link_used(h, i) || h->has_address(str(&r, "local")))
			continue;
		link_name(&r, name, sizeof(name));
		health_report(h, name, 0,
		    "give the address back to this machine; see: ip address",
		    "this machine has lost %s, its address on link %s",
		    str(&r, "local"), name);
	}
}

void
link_down(struct health *h)
{
	report_links(h, "state", "down", "is down to");
}

void
link_narrow(struct health *h)
{
	report_links(h, "state", "narrow", "drops large datagrams to");
}

void
link_impaired(struct health *h)
{
	report_links(h, "quality", "poor",
	    "is too lossy or too slow to work with");
	report_links(h, "quality", "impaired",
	    "loses or delays datagrams from");
}

/* Lockspaces and the cluster key. */

/* Without quorum every lockspace is blocked; QUORUM_LOST covers that. */
void
lockspace_blocked(struct health *h)
{
	struct row r, q;
	const char *blocker;
	unsigned i;

	if (!only_row(h, A_QUORUM, &q) || num(&q, "quorate") == 0)
		return;
	for (i = 0; row_at(h, A_LOCKSPACES, i, &r); i++) {
		blocker = str(&r, "waits_for");
		if (num(&r, "joined") == 0 || is(&r, "state", "running") ||
		    (blocker[0] == '\0' && num(&r, "since_us") < RECOVERY_US))
			continue;
		if (num(&r, "early") != 0) {
			health_report(h, str(&r, "lockspace"),
			    num(&r, "since_us"), "why fence", "lockspace %s %s",
			    str(&r, "lockspace"), str(&r, "activity"));
			continue;
		}
		health_report(h, str(&r, "lockspace"), num(&r, "since_us"),
		    blocker[0] == '\0' ? "lockspaces" : "why fence",
		    "lockspace %s grants no locks: its recovery %s%s",
		    str(&r, "lockspace"),
		    blocker[0] == '\0' ? "does not finish, state: " :
					 "waits until writes have stopped on ",
		    blocker[0] == '\0' ? str(&r, "state") : blocker);
	}
}

/* The next service runner adopts the orphans of the services. */
void
lockspace_orphans(struct health *h)
{
	struct row r;

	for (unsigned i = 0; row_at(h, A_LOCKSPACES, i, &r); i++)
		if (num(&r, "orphans") > 0 &&
		    !service_is_space(str(&r, "lockspace")))
			health_report(h, str(&r, "lockspace"), 0,
			    "explain LOCKSPACE_ORPHANS",
			    "lockspace %s has %llu orphan%s on this node: "
			    "other locks and a stop of clusterd wait until "
			    "they are adopted or purged",
			    str(&r, "lockspace"),
			    (unsigned long long)num(&r, "orphans"),
			    num(&r, "orphans") == 1 ? "" : "s");
}

void
key_file(struct health *h)
{
	struct row r;
	unsigned i;

	for (i = 0; row_at(h, A_KEY, i, &r); i++)
		if (str(&r, "failed")[0] != '\0')
			health_report(h, str(&r, "node"), 0, "key",
			    "%s cannot write its key file: %s", str(&r, "node"),
			    str(&r, "failed"));
}

void
key_change(struct health *h)
{
	struct row r;

	if (only_row(h, A_KEY, &r) && !is(&r, "step", "steady"))
		health_report(h, "", 0,
		    is(&r, "step", "added") ? "key use" : "key drop",
		    "a change of the cluster's key is not finished: the new "
		    "key is %s",
		    str(&r, "step"));
}
