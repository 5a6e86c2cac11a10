/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that each health condition is detected from a daemon's rows, with its
 * subject and remedy, and that a healthy daemon raises none.  Also checks that
 * each explanation fits into a reply.
 */

#include <atf-c.h>
#include <ctype.h>
#include <stdio.h>

#include "shell/health/health.h"

/* Adds a row such as "node=beta|self=0"; values of digits become numbers. */
static void
add_row(struct table **t, const char *text)
{
	struct cl_field f[CL_FIELDS_MAX];
	char copy[1024], *rest = copy, *value;
	unsigned n = 0;

	if (*t == NULL)
		*t = table_new();
	ATF_REQUIRE(strlcpy(copy, text, sizeof(copy)) < sizeof(copy));
	memset(f, 0, sizeof(f));
	while ((value = strsep(&rest, "|")) != NULL) {
		strlcpy(f[n].name, strsep(&value, "="), sizeof(f[n].name));
		ATF_REQUIRE(value != NULL && n + 1 < CL_FIELDS_MAX);
		f[n].type = CL_F_STR;
		if (*value != '\0' &&
		    value[strspn(value, "0123456789")] == '\0') {
			f[n].type = CL_F_U64;
			f[n].num = strtoull(value, NULL, 10);
		} else
			strlcpy(f[n].str, value, sizeof(f[n].str));
		n++;
	}
	ATF_REQUIRE(table_row(*t, f, n));
}

#define SELF	      "node=alpha|self=1|state=up|protocol=1|features=7"
#define BETA	      "node=beta|self=0|state=up|protocol=1|features=7"
#define ABSENT(state) "node=beta|self=0|state=" state "|protocol=0|features=0"
#define QUORATE	      "quorate=1|votes=3|expected=3|needed=2|missing=|rule=majority"
#define DEVICE	      "device=power|targets=alpha beta|tested_by=2|failed="

/* The rows of a healthy cluster of three nodes. */
static const char *const healthy_rows[A_MAX] = {
	[A_STATUS] = "node=alpha|stop_us=20000|mounts_text=|nodes_up=3",
	[A_TOLERANCE] = "survives=1|witness_version=current",
	[A_ADVICE] = "standing=whole|before_restart=|way_out=",
	[A_NODES] = SELF,
	[A_QUORUM] = QUORATE,
	[A_LINKS] = "peer=beta|link=0|state=up",
	[A_TIMERS] = "timer=failure_timeout|us=3000000",
	[A_FENCE] = "node=beta|state=done|attempt=1|lost_us=9000000",
	[A_DEVICES] =
	    "device=power|targets=alpha beta|tested_by=2|failed=|proof_us=9",
	[A_LOCKSPACES] =
	    "lockspace=data|joined=1|state=running|since_us=99|storage_fenced=beta",
	[A_KEY] = "node=alpha|step=steady|failed=",
	[A_FS] = "fs=data|mount=/srv/data|device=/dev/sdb|disk_silent_us=0",
	[A_PEER_FS] = "node=beta|fs=data|device=/dev/sdb",
};

struct change {
	enum answer a;
	const char *row; /* replaces the healthy row; NULL: none */
};

static bool
has_address(const char *address)
{
	return strcmp(address, "fd00::dead") != 0;
}

static int
check(struct health *h, const struct change *c, unsigned n, const char *beta)
{
	unsigned a, i;

	for (a = 0; a < A_MAX; a++) {
		for (i = 0; i < n && c[i].row != NULL; i++)
			if (c[i].a == (enum answer)a)
				break;
		if (i < n && c[i].row != NULL)
			add_row(&h->a[a], c[i].row);
		else if (healthy_rows[a] != NULL)
			add_row(&h->a[a], healthy_rows[a]);
	}
	add_row(&h->a[A_NODES], beta);
	h->has_address = has_address;
	h->found = table_new();
	return health_find(h);
}

static void
reset(struct health *h)
{
	unsigned a;

	for (a = 0; a < A_MAX; a++)
		table_free(h->a[a]);
	table_free(h->found);
	memset(h, 0, sizeof(*h));
}

/* Returns the finding with this code, which must occur exactly once. */
static const struct cl_field *
finding(const struct health *h, const char *code, unsigned *n)
{
	const struct cl_field *f, *found = NULL;
	unsigned i;

	for (i = 0; i < table_rows(h->found); i++) {
		f = table_get(h->found, i, n);
		if (strcmp(field_str(f, *n, "code"), code) != 0)
			continue;
		ATF_CHECK_MSG(found == NULL, "%s is found twice", code);
		found = f;
	}
	ATF_REQUIRE_MSG(found != NULL, "%s is not found", code);
	return found;
}

static const char *
finding_field(const struct health *h, const char *code, const char *name)
{
	const struct cl_field *f;
	unsigned n;

	f = finding(h, code, &n);
	return field_str(f, n, name);
}

static const struct {
	const char *code, *beta;
	struct change c[3];
	const char *text, *next;
	uint64_t since;
} cases[] = {
	{ "QUORUM_LOST", ABSENT("absent"),
	    { { A_QUORUM,
		"quorate=0|since_us=5000000|why=only 1 of 3|restore=start "
		"beta" } },
	    "only 1 of 3", "start beta", 5000000 },
	{ "QUORUM_WAIT_ALL", ABSENT("absent"),
	    { { A_QUORUM,
		"quorate=0|waits_for_all=1|why=a cold start|restore=start "
		"beta" } },
	    "a cold start", "start beta", 0 },
	{ "NODE_REMOVED", ABSENT("absent"),
	    { { A_NODES, "node=alpha|self=1|state=removed" },
		{ A_QUORUM,
		    "quorate=0|why=it was removed|restore=stop clusterd" } },
	    "was removed", "stop clusterd", 0 },
	{ "NODE_BELOW_FENCED", BETA "|below_fenced=1", { { .row = NULL } },
	    "beta would lose its locks", "node beta standby", 0 },
	{ "NODE_STALLED", ABSENT("stalled"), { { .row = NULL } }, "beta hangs",
	    "status", 0 },
	{ "NODE_LOST", ABSENT("lost"),
	    { { A_FENCE, "node=beta|state=pending|lost_us=7000000" } },
	    "beta is lost", "why fence", 7000000 },
	{ "FENCE_FAILED", ABSENT("lost"),
	    { { A_FENCE,
		""
		"node=beta|state=pending|attempt=2|lost_us=8|text=login "
		"refused|next=the step" } },
	    "fencing beta has failed 2 times: login refused", "the step", 8 },
	{ "FENCE_CUT_OFF", ABSENT("fenced"),
	    { { A_FENCE,
		"node=beta|state=cut off|done_us=6|now=no "
		"device|next=fence confirm beta" } },
	    "beta is cut off from the disks, but its programs may still run",
	    "fence confirm beta", 6 },
	{ "FENCE_MANUAL", ABSENT("lost"),
	    { { A_FENCE,
		"node=beta|state=manual|now=it has no "
		"device|next=fence confirm beta" } },
	    "it has no device", "fence confirm beta", 0 },
	{ "LOCKSPACE_BLOCKED", ABSENT("lost"),
	    { { A_LOCKSPACES,
		"lockspace=data|joined=1|state=waits for fencing|waits_for="
		"beta|since_us=3" } },
	    "lockspace data grants no locks", "why fence", 3 },
	{ "LOCKSPACE_BLOCKED", ABSENT("lost"),
	    { { A_LOCKSPACES,
		"lockspace=data|joined=1|state=waits for fencing|waits_for="
		"beta|since_us=3|early=1|activity=runs, 3 wait for beta" } },
	    "lockspace data runs, 3 wait for beta", "why fence", 3 },
	{ "FS_MISSING", BETA,
	    { { A_STATUS, "mounts_text=data is not mounted: no such disk" } },
	    "no such disk", "events", 0 },
	{ "LOCKSPACE_ORPHANS", BETA,
	    { { A_LOCKSPACES,
		"lockspace=vg|joined=1|state=running|orphans=2" } },
	    "lockspace vg has 2 orphans", "explain LOCKSPACE_ORPHANS", 0 },
	{ "NODE_FENCED", ABSENT("fenced"),
	    { { A_FENCE, "node=beta|state=done|done_us=60000000" } },
	    "beta was fenced", "fence history", 60000000 },
	{ "NODE_HELD", ABSENT("held"), { { .row = NULL } }, "beta", "events",
	    0 },
	{ "NODE_ABSENT", ABSENT("absent") "|unreached=1|port=5600",
	    { { .row = NULL } }, "receives nothing",
	    "wait for the failure timeout, and if this lasts, open UDP port 5600",
	    0 },
	{ "NODE_ABSENT", ABSENT("joining"), { { .row = NULL } }, "not a member",
	    "on beta: systemctl status clusterd", 0 },
	{ "QUORUM_FRAGILE", ABSENT("absent"),
	    { { A_QUORUM,
		"quorate=1|votes=2|expected=3|needed=2|missing=beta" } },
	    "2 of 3 votes", "start clusterd on beta", 0 },
	{ "QUORUM_FRAGILE", ABSENT("fenced"),
	    { { A_QUORUM,
		"quorate=1|votes=2|expected=3|needed=2|missing=beta" } },
	    "2 of 3 votes",
	    "switch beta on if it is off; if clusterd has stopped there and "
	    "does not start, reboot it",
	    0 },
	{ "QUORUM_FRAGILE", ABSENT("lost"),
	    { { A_QUORUM,
		"quorate=1|votes=2|expected=3|needed=2|missing=beta" } },
	    "2 of 3 votes", "why fence", 0 },
	{ "QUORUM_NO_TOLERANCE", BETA, { { A_TOLERANCE, "survives=0" } },
	    "one node can end quorum", "a witness", 0 },
	{ "PEER_VERSION", BETA,
	    { { A_TOLERANCE, "survives=1|witness_version=older" } },
	    "runs on the witness", "restart clusterd-witness", 0 },
	{ "LINK_ADDRESS", BETA,
	    { { A_LINKS, "peer=beta|link=0|state=down|local=fd00::dead" } },
	    "has lost fd00::dead", "ip address", 0 },
	{ "QUORUM_OVERRIDE", ABSENT("absent"),
	    { { A_QUORUM, "quorate=1|votes=1|needed=1|rule=override" } },
	    "without a majority", "quorum", 0 },
	{ "QUORUM_DEVICE", BETA,
	    { { A_QUORUM, QUORATE "|device=/dev/q|device_why=no answer" } },
	    "no answer", "quorum", 0 },
	{ "QUORUM_CHANGED", BETA,
	    { { A_QUORUM, QUORATE "|differs=two_node: true" } }, "two_node",
	    "quorum options", 0 },
	{ "FENCE_NONE", BETA,
	    { { A_DEVICES,
		"device=power|targets=alpha|tested_by=2|proof_us=1" } },
	    "switch off beta", "man clusterd-fencing", 0 },
	{ "JOB_NO_FAILOVER", BETA,
	    { { A_LOCKSPACES,
		"lockspace=clustershell:lock|storage_fenced=beta" } },
	    "jobs on beta will not move", "watchdog", 0 },
	{ "JOB_NO_FAILOVER", BETA,
	    { { A_LOCKSPACES,
		"lockspace=clustershell:lock|request_fenced=beta" } },
	    "cannot acknowledge a fence request", "watchdog", 0 },
	{ "JOB_NO_FAILOVER", BETA,
	    { { A_LOCKSPACES,
		  "lockspace=clustershell:lock|storage_fenced=beta" },
		{ A_QUORUM, "quorate=1|two_node=1" } },
	    "jobs on beta will not move", "replace two_node", 0 },
	{ "FENCE_ACCESS", BETA,
	    { { A_DEVICES, DEVICE "|proof_us=1|access_error=no pexpect" } },
	    "device power has not confirmed this node's access: no pexpect",
	    "fence test power", 0 },
	{ "FENCE_KEYS", BETA,
	    { { A_DEVICES,
		DEVICE "|proof_us=1|key_error=no key|repair=do it" } },
	    "may fail, because no key", "do it", 0 },
	{ "FENCE_FORGETS", BETA,
	    { { A_DEVICES, DEVICE "|proof_us=1|forgets=it forgets" } },
	    "it forgets", "explain FENCE_FORGETS", 0 },
	{ "FENCE_OLD_KEY", BETA,
	    { { A_DEVICES, DEVICE "|proof_us=1|old_key=node 3" } }, "node 3",
	    "clusterd-reserve remove", 0 },
	{ "FENCE_DEVICE", BETA,
	    { { A_DEVICES, DEVICE "alpha: path sdx|repair=register it" } },
	    "path sdx", "register it", 0 },
	{ "FENCE_DEVICE", BETA,
	    { { A_DEVICES, DEVICE "alpha: login refused|proof_us=1" } },
	    "power cannot be used by alpha: login refused", "fence test power",
	    0 },
	{ "FENCE_UNTESTED", BETA,
	    { { A_DEVICES, DEVICE "|proof_us=2600000000000" } },
	    "for a long time", "fence test power", 2600000000000 },
	{ "LINK_DOWN", BETA,
	    { { A_LINKS,
		"peer=beta|link=1|name=storage|state=down|heard_us=4" } },
	    "link storage is down to beta", "links", 4 },
	{ "LINK_NARROW", BETA, { { A_LINKS, "peer=beta|link=0|state=narrow" } },
	    "link 0", "links", 0 },
	{ "LINK_IMPAIRED", BETA,
	    { { A_LINKS, "peer=beta|link=0|quality=impaired|heard_us=4" } },
	    "link 0 loses or delays datagrams from beta", "links", 0 },
	{ "FS_SILENT", BETA,
	    { { A_FS,
		"fs=data|mount=/srv/data|device=/dev/sdb|"
		"disk_silent_us=9000000" } },
	    "disk /dev/sdb of /srv/data",
	    "can still write to the volume, type there: fence alpha", 9000000 },
	{ "FS_SILENT", BETA,
	    { { A_FS, "fs=data|device=/dev/sdb|disk_silent_us=9000000" },
		{ A_ADVICE, "before_restart=first bring gamma back" } },
	    "disk /dev/sdb", "fs", 9000000 },
	{ "FS_WITHDRAWN", BETA,
	    { { A_FAULTS,
		"fs=data|mount=/srv/data|since_us=7|"
		"kind=withdrawn|cause=bad block" } },
	    "/srv/data has withdrawn: bad block", "fsck.gfs", 7 },
	{ "FS_DEAD", BETA,
	    { { A_FAULTS,
		"fs=data|mount=/srv/data|since_us=7|"
		"kind=dead|next=mount.gfs a b" } },
	    "/srv/data is a dead", "mount.gfs a b", 7 },
	{ "FS_HIDDEN", BETA,
	    { { A_FAULTS, "fs=data|mount=/srv/data|since_us=7|kind=hidden" } },
	    "/srv/data hides files",
	    "new local directory, umount /mnt; then compare", 7 },
	{ "FS_UNMOUNTED", BETA,
	    { { A_FAULTS, "fs=data|mount=/d|kind=unmounted|next=mount data" } },
	    "/d was unmounted", "mount data", 0 },
	{ "FS_PEER_MISSING", BETA "|missing_fs=data", { { .row = NULL } },
	    "beta has not mounted data", "@beta health", 0 },
	{ "STANDBY_UNSAVED", BETA "|standby_error=full", { { .row = NULL } },
	    "beta cannot record standby: full", "free space", 0 },
	{ "FS_REMOUNTED", BETA,
	    { { A_FAULTS, "fs=data|mount=/d|kind=remounted|cause=EROFS" } },
	    "unsynced data: EROFS", "kernel log", 0 },
	{ "FS_UNITS", BETA,
	    { { A_FAULTS, "fs=data|mount=/d|kind=units|cause=db.service" } },
	    "start again: db.service", "systemctl start", 0 },
	{ "FS_STALE", BETA,
	    { { A_FAULTS, "fs=data|mount=/d|kind=stale|cause=sh (7)" } },
	    "earlier mount: sh", "restart", 0 },
	{ "FS_OPTIONS", BETA,
	    { { A_FAULTS, "fs=data|mount=/d|kind=options|cause=ro|next=x" } },
	    "options: ro", "x", 0 },
	{ "FS_UNRESPONSIVE", BETA,
	    { { A_FAULTS,
		"fs=data|mount=/srv/data|since_us=7|"
		"kind=unresponsive" } },
	    "/srv/data does not answer", "kill", 7 },
	{ "FS_RECOVERY", BETA,
	    { { A_FAULTS,
		"fs=data|mount=/srv/data|since_us=7|"
		"kind=recovery|cause=not fenced" } },
	    "gets no locks: not fenced", "why fence", 7 },
	{ "FS_STUCK", BETA,
	    { { A_FAULTS,
		"fs=data|mount=/srv/data|since_us=7|"
		"kind=waits|inode=9|path=/srv/data/f|cause=a lock" } },
	    "/srv/data/f has a blocked call: a lock", "other nodes", 7 },
	{ "FS_STUCK", BETA,
	    { { A_FS, "fs=data|mount=/srv/data|waits_us=10000000" } },
	    "/srv/data has a blocked call", "other nodes", 10000000 },
	{ "FS_FROZEN", BETA,
	    { { A_FAULTS,
		  "fs=data|mount=/srv/data|since_us=7|"
		  "kind=frozen|cause=by alpha" },
		{ A_FS,
		    "fs=data|mount=/srv/data|waits_us=10000000|frozen=by alpha" } },
	    "/srv/data is frozen: by alpha", "gfs thaw", 7 },
	{ "FS_DAMAGED", BETA,
	    { { A_FAULTS,
		"fs=data|mount=/srv/data|since_us=7|"
		"kind=damaged|inode=9|cause=height" } },
	    "inode 9 of /srv/data is damaged: height", "fsck.gfs", 7 },
	{ "FS_READ_ERROR", BETA,
	    { { A_FAULTS,
		"fs=data|mount=/srv/data|since_us=7|"
		"kind=unreadable|inode=9|cause=why" } },
	    "/dev/sdb has failed reads of inode 9 of /srv/data: why",
	    "kernel log", 7 },
	{ "FS_WRITE_ERROR", BETA,
	    { { A_FAULTS,
		"fs=data|mount=/srv/data|since_us=7|"
		"kind=refused|cause=why" } },
	    "/dev/sdb has refused writes", "add space", 7 },
	{ "FS_WRITES_HELD", BETA,
	    { { A_FAULTS,
		"fs=data|mount=/srv/data|since_us=7|"
		"kind=held|cause=why" } },
	    "/dev/sdb blocks writes", "add space", 7 },
	{ "FS_INEXACT", BETA,
	    { { A_FAULTS,
		"fs=data|mount=/srv/data|since_us=7|"
		"kind=inexact|cause=it lacks a right" } },
	    "/srv/data may show zeroes", "allow CAP_DAC_READ_SEARCH", 7 },
	{ "FS_NO_QUEUE", BETA,
	    { { A_FAULTS,
		"fs=data|mount=/srv/data|since_us=7|"
		"kind=unqueued|cause=why" } },
	    "/dev/sdb does not wait", "no_path_retry queue", 7 },
	{ "FS_NO_QUEUE", BETA,
	    { { A_FAULTS,
		"fs=data|mount=/srv/data|since_us=7|kind=unqueued|"
		"cause=iSCSI session3 of disk 2:0:0:1 gives up" } },
	    "/dev/sdb does not wait", "session3/recovery_tmo", 7 },
	{ "FS_ONE_PATH", BETA,
	    { { A_FAULTS,
		"fs=data|mount=/srv/data|since_us=7|"
		"kind=onepath|cause=/dev/sdb" } },
	    "/dev/sdb, a single path", "run multipath", 7 },
	{ "FS_SOURCE", BETA,
	    { { A_PEER_FS, "node=beta|fs=data|device=/dev/sdc" } },
	    "/dev/sdb here, but /dev/sdc on beta", "explain FS_SOURCE", 0 },
	{ "FENCE_MISSES_DISK", BETA,
	    { { A_FAULTS, "fs=data|since_us=7|kind=uncovered|cause=why" } },
	    "does not free volume data: why", "add the disk", 7 },
	{ "FENCE_DISKS_UNKNOWN", BETA,
	    { { A_FAULTS, "fs=data|since_us=7|kind=cover-unknown|cause=why" } },
	    "may not cover volume data: why", "explain", 7 },
	{ "FS_FULL", BETA,
	    { { A_FS,
		"fs=data|mount=/srv/data|size_bytes=100000000|"
		"free_bytes=999999" } },
	    "is full: 0 of 100 MB", "gfs grow /srv/data", 0 },
	{ "FS_NEARLY_FULL", BETA,
	    { { A_FS,
		"fs=data|mount=/srv/data|size_bytes=100000000|"
		"free_bytes=9999999" } },
	    "is nearly full: 9 of 100 MB", "gfs grow /srv/data", 0 },
	{ "FS_STORES_LOST", BETA,
	    { { A_FAULTS,
		"fs=data|mount=/srv/data|since_us=7|"
		"kind=lost|inode=9|cause=full" } },
	    "inode 9 of /srv/data has lost writes", "write the file again", 7 },
	{ "LIMIT_NEAR", BETA,
	    { { A_LIMITS, "resource=lockspaces|used=49|limit=64" } },
	    "49 of 64 lockspaces", "explain LIMIT_NEAR", 0 },
	{ "SERVICE_DOWN", BETA,
	    { { A_SERVICES,
		"service=db|wanted=1|state=down|obstacle=no systemd" } },
	    "service db is down: no systemd", "why service db", 0 },
	{ "SERVICE_FAILED", BETA,
	    { { A_SERVICES,
		"service=db|state=failed|failed_on=beta|error=oops" } },
	    "failed on beta, and runs nowhere: oops", "why service db", 0 },
	{ "SERVICE_FAILED_OVER", BETA,
	    { { A_SERVICES,
		"service=db|state=running|node=alpha|failed_on=beta" } },
	    "failed on beta, and runs on alpha", "why service db", 0 },
	{ "SERVICE_STUCK", BETA,
	    { { A_SERVICES,
		"service=db|state=stuck|error=pid 7|why=fence beta" } },
	    "db is stuck: pid 7", "fence beta", 0 },
	{ "SERVICE_NO_FAILOVER", BETA,
	    { { A_SERVICES, "service=db|state=running|no_failover=no unit" } },
	    "would not fail over: no unit", "why service db", 0 },
	{ "SERVICE_UNREADY", BETA,
	    { { A_SERVICES, "service=db|state=running|unready=no unit" } },
	    "lacks a node: no unit", "why service db", 0 },
	{ "NODE_AWAY", ABSENT("standby"),
	    { { A_LINKS, "peer=beta|link=0|state=down|heard_us=3600000000" } },
	    "away for over an hour", "systemctl status", 3600000000 },
	{ "NODE_AWAY", ABSENT("standby"),
	    { { A_QUORUM, QUORATE "|since_us=3700000000" } },
	    "away for over an hour", "systemctl status", 3700000000 },
	{ "SERVICE_UNGUARDED", BETA,
	    { { A_SERVICES, "service=db|state=running|unguarded_on=beta" } },
	    "lack its guard: beta", "why service db", 0 },
	{ "SERVICE_UNPROVEN", BETA,
	    { { A_SERVICES, "service=db|state=running|unproven=no report" } },
	    "not supervised: no report", "why service db", 0 },
	{ "SERVICE_UNTRUSTED", BETA,
	    { { A_SERVICES, "service=db|state=running|untrusted=/opt" } },
	    "is not run: /opt", "why service db", 0 },
	{ "SERVICE_KILLED", BETA,
	    { { A_SERVICES, "service=db|state=running|killed_on=beta" } },
	    "killed on these nodes: beta", "why service db", 0 },
	{ "SERVICE_HELD", BETA,
	    { { A_SERVICES, "service=db|state=held|why=resume" } },
	    "not supervised: resume", "why service db", 0 },
	{ "SERVICE_OUTSIDE", BETA,
	    { { A_SERVICES, "service=db|state=running|outside=1" } },
	    "outside its slice", "why service db", 0 },
	{ "ALERTS_FAILING", BETA,
	    { { A_ALERTS,
		"node=alpha|state=failing|since_us=7|fault=status 1|output=no" } },
	    "its own alerts are waiting: status 1: no", "on alpha: health", 7 },
	{ "ALERTS_ACCEPT", BETA, { { A_ACCEPTED, "code=NODE_LOST" } },
	    "only a warning can be accepted", "reload", 0 },
	{ "JOB_FAILING", BETA,
	    { { A_JOB_FAILURES, "job=web|failures=4|status=139|since_us=7" } },
	    "web has failed 4 times on this node, last with status 139",
	    "journalctl", 7 },
	{ "GATEWAY_DOWN", BETA,
	    { { A_GATEWAY, "state=down|since_us=7|why=corosync runs" } },
	    "corosync runs", "why gateway", 7 },
	{ "GATEWAY_RING", BETA,
	    { { A_GATEWAY, "state=ring|nodes=2|quorate=1|since_us=7" },
		{ A_STATUS, "quorate=1|nodes_up=3" } },
	    "2 of the 3 members, with quorum", "@all why gateway", 7 },
	{ "GATEWAY_RING", BETA,
	    { { A_GATEWAY, "state=forming|nodes=3|quorate=1|since_us=7" },
		{ A_STATUS, "quorate=1|nodes_up=3" } },
	    "is forming", "@all why gateway", 7 },
	{ "PROVIDER_WAIT", BETA,
	    { { A_PROVIDER, "waits_for=beta|timeout_us=45000000" } },
	    "lists beta, which is silent", "links", 0 },
	{ "PROVIDER_SILENT", BETA,
	    { { A_PROVIDER, "state=silent|since_us=7|why=it exited" } },
	    "it exited", "why provider", 7 },
	{ "PROVIDER_UNKNOWN", BETA,
	    { { A_PROVIDER, "state=reporting|since_us=7|why=it lists x" } },
	    "it lists x", "full_name", 7 },
	{ "PROVIDER_DIFFERS", BETA,
	    { { A_PROVIDER,
		"verdict=no|members=alpha|differs_us=7|timeout_us=6" } },
	    "\"no alpha\"", "@all provider", 7 },
	{ "ENGINE_LATE", BETA, { { A_STATUS, "stop_us=1000000|mounts_text=" } },
	    "for 1000 ms", "timers", 0 },
	{ "CONFIG_DRIFT", BETA,
	    { { A_FILE, "key=log.level|from=info|to=debug" } }, "log.level",
	    "reload --check", 0 },
	{ "KEY_FILE", BETA,
	    { { A_KEY, "node=alpha|step=steady|failed=disk full" } },
	    "disk full", "key", 0 },
	{ "KEY_CHANGE", BETA, { { A_KEY, "node=alpha|step=added|failed=" } },
	    "added", "key use", 0 },
	{ "RESTART_PENDING", BETA "|restart=clusterd", { { .row = NULL } },
	    "beta", "cluster upgrade", 0 },
	{ "RESTART_PENDING", BETA "|restart=clusterd",
	    { { A_ADVICE, "before_restart=first bring gamma back" } }, "beta",
	    "first bring gamma back", 0 },
	{ "RESTART_PENDING", BETA "|restart=clusterd",
	    { { A_TOLERANCE, "survives=0" } }, "beta",
	    "Stop and start the whole cluster", 0 },
	{ "RESTART_PENDING", BETA "|restart=clusterd",
	    { { A_GATEWAY, "serve=corosync|state=ring" } }, "beta",
	    "clusterd-pacemaker", 0 },
	{ "PEER_VERSION", "node=beta|self=0|state=up|protocol=1|features=3",
	    { { .row = NULL } }, "beta", "nodes", 0 },
};

ATF_TC_WITHOUT_HEAD(healthy);
ATF_TC_BODY(healthy, tc)
{
	struct health h = { .down = NULL };
	unsigned n;

	ATF_CHECK_EQ(0, check(&h, NULL, 0, BETA));
	ATF_CHECK_EQ_MSG(0, table_rows(h.found), "%s",
	    field_str(table_get(h.found, 0, &n), 1, "code"));
	reset(&h);
}

/* Advice that begins like a command of the shell must be one. */
static void
check_next(const char *next)
{
	const char *typed = strstr(next, "type: ");
	char copy[256], why[512], *rest = copy, *clause, *words[WORDS_MAX];
	struct command cmd;
	struct choices first;
	unsigned n;

	(void)strlcpy(copy, typed != NULL ? typed + 6 : next, sizeof(copy));
	while ((clause = strsep(&rest, ";")) != NULL) {
		/* These are a sentence, and mount(8). */
		if (strchr(clause, ',') != NULL ||
		    strstr(clause, "mount -") != NULL)
			continue;
		n = grammar_split(clause, words, WORDS_MAX);
		grammar_next(words, 1, &first);
		if (first.n > 0 || typed != NULL)
			ATF_CHECK_MSG(grammar_parse(words, n, false, &cmd, why,
					  sizeof(why)) &&
				shell_check(&cmd) == NULL,
			    "%s", next);
	}
}

ATF_TC_WITHOUT_HEAD(each);
ATF_TC_BODY(each, tc)
{
	struct health h = { .down = NULL };
	const struct cl_field *f;
	unsigned i, n;
	int worst;

	for (i = 0; i < NITEMS(cases); i++) {
		worst =
		    check(&h, cases[i].c, NITEMS(cases[i].c), cases[i].beta);
		f = finding(&h, cases[i].code, &n);
		ATF_CHECK_MSG(strstr(field_str(f, n, "text"), cases[i].text) !=
			NULL,
		    "%s: %s", cases[i].code, field_str(f, n, "text"));
		ATF_CHECK_MSG(strstr(field_str(f, n, "next"), cases[i].next) !=
			NULL,
		    "%s: %s", cases[i].code, field_str(f, n, "next"));
		check_next(field_str(f, n, "next"));
		ATF_CHECK_EQ_MSG(cases[i].since, field_num(f, n, "since_us"),
		    "%s", cases[i].code);
		ATF_CHECK(worst >=
		    (strcmp(field_str(f, n, "severity"), "error") == 0 ?
			    SEV_ERROR :
			    SEV_WARNING));
		reset(&h);
	}
}

/* Conditions that come from no row; and every condition must have a test. */
ATF_TC_WITHOUT_HEAD(all);
ATF_TC_BODY(all, tc)
{
	struct health h = { .file = "line 3: no such key" };
	const struct condition *c;
	unsigned i, k;

	ATF_CHECK_EQ(SEV_WARNING, check(&h, NULL, 0, BETA));
	ATF_CHECK(strstr(finding_field(&h, "CONFIG_ERROR", "text"), "line 3") !=
	    NULL);
	reset(&h);
	h.full_dir = "/var/lib/clusterd";
	ATF_CHECK_EQ(SEV_WARNING, check(&h, NULL, 0, BETA));
	ATF_CHECK(strstr(finding_field(&h, "STATE_FULL", "text"), "/var/lib") !=
	    NULL);
	reset(&h);
	h.down = "is it running?";
	h.found = table_new();
	ATF_CHECK_EQ(SEV_UNKNOWN, health_find(&h));
	ATF_CHECK_EQ(1, table_rows(h.found));
	ATF_CHECK_STREQ("is it running?",
	    finding_field(&h, "DAEMON_DOWN", "text"));
	reset(&h);
	for (i = 0; (c = health_condition(i)) != NULL; i++) {
		for (k = 0; k < NITEMS(cases); k++)
			if (strcmp(cases[k].code, c->code) == 0)
				break;
		ATF_CHECK_MSG(k < NITEMS(cases) ||
			strcmp(c->code, "CONFIG_ERROR") == 0 ||
			strcmp(c->code, "STATE_FULL") == 0 ||
			strcmp(c->code, "DAEMON_DOWN") == 0,
		    "nothing here raises %s", c->code);
	}
}

/* The remedy must never be to switch off a member by hand. */
ATF_TC_WITHOUT_HEAD(member_stays_on);
ATF_TC_BODY(member_stays_on, tc)
{
	static const struct change c[] = { { A_FENCE,
	    "node=beta|state=pending|attempt=2|text=no" } };
	struct health h = { .down = NULL };

	(void)check(&h, c, NITEMS(c), BETA);
	ATF_CHECK_STREQ("why fence", finding_field(&h, "FENCE_FAILED", "next"));
	reset(&h);
}

ATF_TC_WITHOUT_HEAD(short_standby);
ATF_TC_BODY(short_standby, tc)
{
	static const struct change c[] = {
		{ A_LINKS, "peer=beta|link=0|state=down|heard_us=3500000000" },
		{ A_QUORUM, QUORATE "|since_us=9000000000" },
	};
	struct health h = { .down = NULL };

	ATF_CHECK_EQ(0, check(&h, c, NITEMS(c), ABSENT("standby")));
	reset(&h);
}

/* A daemon of 0.4.0 does not know the question "advice". */
ATF_TC_WITHOUT_HEAD(older_daemon);
ATF_TC_BODY(older_daemon, tc)
{
	for (unsigned whole = 0; whole < 2; whole++) {
		struct health h = { .found = table_new() };

		add_row(&h.a[A_QUORUM],
		    whole ? QUORATE : "quorate=1|votes=1|expected=2");
		add_row(&h.a[A_NODES], SELF "|restart=clusterd");
		add_row(&h.a[A_FENCE], "node=beta|state=manual");
		add_row(&h.a[A_DEVICES],
		    DEVICE "alpha: no key|repair=register");
		(void)health_find(&h);
		ATF_CHECK_STREQ("status",
		    finding_field(&h, "FENCE_MANUAL", "next"));
		ATF_CHECK_STREQ("status",
		    finding_field(&h, "FENCE_DEVICE", "next"));
		ATF_CHECK_MATCH(whole ? "^cluster upgrade" : "^first bring",
		    finding_field(&h, "RESTART_PENDING", "next"));
		reset(&h);
	}
}

/* Bit 32 is AES, which beta's processor lacks. */
ATF_TC_WITHOUT_HEAD(other_processor);
ATF_TC_BODY(other_processor, tc)
{
	static const struct change c[] = { { A_NODES,
	    "node=alpha|self=1|state=up|protocol=1|features=4294967303" } };
	struct health h = { .down = NULL };

	ATF_CHECK_EQ(0, check(&h, c, NITEMS(c), BETA));
	reset(&h);
}

ATF_TC_WITHOUT_HEAD(service_orphans);
ATF_TC_BODY(service_orphans, tc)
{
	static const struct change c[] = { { A_LOCKSPACES,
	    "lockspace=clusterd:services|joined=1|state=running|orphans=1|"
	    "storage_fenced=beta" } };
	struct health h = { .down = NULL };

	ATF_CHECK_EQ(0, check(&h, c, NITEMS(c), BETA));
	reset(&h);
}

/* Another condition tells more, or nothing is wrong. */
ATF_TC_WITHOUT_HEAD(quiet);
ATF_TC_BODY(quiet, tc)
{
	static const struct change c[][2] = {
		{ { A_TOLERANCE, "survives=0" }, { A_STATUS, "nodes_up=1" } },
		{ { A_TOLERANCE, "survives=0" }, { A_QUORUM, "quorate=0" } },
		{ { A_TOLERANCE, "survives=0|degraded=1" } },
		{ { A_TOLERANCE, "survives=0" },
		    { A_QUORUM, "quorate=1|missing=gamma" } },
		{ { A_TOLERANCE, "survives=0" },
		    { A_QUORUM, "quorate=1|device_why=off" } },
		{ { A_LINKS, "peer=beta|link=0|state=up|local=fd00::dead" } },
		{ { A_LINKS, "peer=beta|link=0|state=down|local=fd00::1" } },
	};
	struct health h = { .down = NULL };
	const struct cl_field *f;
	const char *code;
	unsigned n;

	for (size_t i = 0; i < NITEMS(c); i++) {
		(void)check(&h, c[i], NITEMS(c[i]), BETA);
		for (unsigned k = 0; k < table_rows(h.found); k++) {
			f = table_get(h.found, k, &n);
			code = field_str(f, n, "code");
			ATF_CHECK_MSG(strcmp(code, "QUORUM_NO_TOLERANCE") !=
				    0 &&
				strcmp(code, "LINK_ADDRESS") != 0,
			    "%zu: %s", i, code);
		}
		reset(&h);
	}
}

/* Quorum that survives one more loss is not fragile. */
ATF_TC_WITHOUT_HEAD(spare_votes);
ATF_TC_BODY(spare_votes, tc)
{
	static const char *const rows[] = {
		"quorate=1|votes=4|expected=5|needed=3|missing=beta",
		("quorate=1|votes=3|expected=4|needed=3|missing=beta|"
		 "tie_breaker=alpha"),
		"quorate=1|votes=1|expected=2|needed=1|missing=beta|two_node=1",
		"quorate=1|votes=2|expected=2|needed=2|missing=",
	};
	struct change c = { A_QUORUM, NULL };
	struct health h = { .down = NULL };
	unsigned i;

	for (i = 0; i < NITEMS(rows); i++) {
		c.row = rows[i];
		ATF_CHECK_EQ_MSG(0, check(&h, &c, 1, BETA), "row %u", i);
		reset(&h);
	}
}

static void
check_text(const char *code, const char *text)
{
	ATF_CHECK_MSG(strlen(text) < sizeof(((struct cl_field *)NULL)->str),
	    "%s: too long: %s", code, text);
	ATF_CHECK_MSG(text[strlen(text) - 1] == '.', "%s: %s", code, text);
}

ATF_TC_WITHOUT_HEAD(explained);
ATF_TC_BODY(explained, tc)
{
	const struct condition *c;
	enum severity last = SEV_UNKNOWN;
	unsigned i, k;

	for (i = 0; (c = health_condition(i)) != NULL; i++) {
		ATF_CHECK(c->severity <= last);
		last = c->severity;
		for (k = 0; c->code[k] != '\0'; k++)
			ATF_CHECK(isupper((unsigned char)c->code[k]) ||
			    c->code[k] == '_');
		check_text(c->code, c->means);
		ATF_CHECK(c->causes[0] != NULL && c->remedies[0] != NULL);
		for (k = 0; k < HEALTH_LINES; k++) {
			if (c->causes[k] != NULL)
				check_text(c->code, c->causes[k]);
			if (c->remedies[k] != NULL)
				check_text(c->code, c->remedies[k]);
		}
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, healthy);
	ATF_TP_ADD_TC(tp, each);
	ATF_TP_ADD_TC(tp, all);
	ATF_TP_ADD_TC(tp, member_stays_on);
	ATF_TP_ADD_TC(tp, short_standby);
	ATF_TP_ADD_TC(tp, other_processor);
	ATF_TP_ADD_TC(tp, service_orphans);
	ATF_TP_ADD_TC(tp, quiet);
	ATF_TP_ADD_TC(tp, spare_votes);
	ATF_TP_ADD_TC(tp, explained);
	ATF_TP_ADD_TC(tp, older_daemon);
	return atf_no_error();
}
