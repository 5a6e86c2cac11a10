/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Health checks of the local node: its daemon, mounts and cluster.yaml. */

#include "health_check.h"

#define STUCK_US UINT64_C(10000000) /* as in libgfs/glock/fault_report.c */

void
daemon_down(struct health *h)
{
	if (h->down != NULL)
		health_report(h, "", 0,
		    h->remedy != NULL ? h->remedy : "systemctl status clusterd",
		    "%s", h->down);
}

void
node_removed(struct health *h)
{
	struct row r, q;
	unsigned i;

	for (i = 0; row_at(h, A_NODES, i, &r); i++)
		if (num(&r, "self") != 0 && is(&r, "state", "removed") &&
		    only_row(h, A_QUORUM, &q))
			health_report(h, str(&r, "node"), 0, str(&q, "restore"),
			    "%s", str(&q, "why"));
}

void
engine_late(struct health *h)
{
	struct row s, t;
	uint64_t late, limit = 0;
	unsigned i;

	for (i = 0; row_at(h, A_TIMERS, i, &t); i++)
		if (is(&t, "timer", "failure_timeout"))
			limit = num(&t, "us");
	if (!only_row(h, A_STATUS, &s) || limit == 0)
		return;
	late = num(&s, "stop_us");
	if (late >= limit / 3)
		health_report(h, "", 0, "timers",
		    "clusterd did not poll its links for %llu ms; the other "
		    "nodes declare this node lost after %llu ms",
		    (unsigned long long)late / 1000,
		    (unsigned long long)limit / 1000);
}

/* The failover of a path looks the same, and a fence can end quorum. */
void
fs_silent(struct health *h)
{
	char next[255] = "fs";
	struct row r;
	unsigned i;

	if (health_guard_restart(h, "")[0] == '\0' &&
	    only_row(h, A_STATUS, &r) && num(&r, "nodes_up") > 1)
		(void)snprintf(next, sizeof(next),
		    "if this lasts, and another node can still write to the "
		    "volume, type there: fence %s",
		    str(&r, "node"));
	for (i = 0; row_at(h, A_FS, i, &r); i++)
		if (num(&r, "disk_silent_us") != 0)
			health_report(h, str(&r, "fs"),
			    num(&r, "disk_silent_us"), next,
			    "disk %s of %s does not answer", str(&r, "device"),
			    str(&r, "mount"));
}

/* The next fault of this kind, from row *i on. */
bool
next_fault(const struct health *h, const char *kind, unsigned *i, struct row *r)
{
	while (row_at(h, A_FAULTS, (*i)++, r))
		if (is(r, "kind", kind))
			return true;
	return false;
}

/* The file's path if known, else its inode.  Long paths are cut in front. */
void
file_name(const struct row *r, char *name, size_t size)
{
	const char *path = str(r, "path");
	size_t len = strlen(path);

	if (len >= size)
		snprintf(name, size, "...%s", path + len - (size - 4));
	else if (len > 0)
		strlcpy(name, path, size);
	else if (num(r, "inode") != 0)
		snprintf(name, size, "inode %llu of %.64s",
		    (unsigned long long)num(r, "inode"), str(r, "mount"));
	else
		strlcpy(name, str(r, "mount"), size);
}

/* One line for each fault of the kind: "FILE FACT: CAUSE". */
static void
report_faults(struct health *h, const char *kind, const char *fact,
    const char *next)
{
	char name[100];
	struct row r;
	unsigned i = 0;

	while (next_fault(h, kind, &i, &r)) {
		file_name(&r, name, sizeof(name));
		health_report(h, str(&r, "fs"), num(&r, "since_us"),
		    str(&r, "next")[0] != '\0' ? str(&r, "next") : next,
		    "%s %s%s%s", name, fact,
		    str(&r, "cause")[0] != '\0' ? ": " : "", str(&r, "cause"));
	}
}

/* An earlier daemon reports only the first one, in its status. */
void
fs_missing(struct health *h)
{
	bool reported = false;
	unsigned i = 0;
	struct row r;

	for (; next_fault(h, "missing", &i, &r); reported = true)
		health_report(h, str(&r, "fs"), num(&r, "since_us"), "events",
		    "%s is not mounted on %s yet%s%s", str(&r, "fs"),
		    str(&r, "mount"), str(&r, "cause")[0] != '\0' ? ": " : "",
		    str(&r, "cause"));
	if (!reported && only_row(h, A_STATUS, &r) &&
	    str(&r, "mounts_text")[0] != '\0')
		health_report(h, "", 0, "events", "%s", str(&r, "mounts_text"));
}

void
fs_peer_missing(struct health *h)
{
	char names[256], next[128], *rest;
	const char *name;
	struct row r;

	for (unsigned i = 0; row_at(h, A_NODES, i, &r); i++) {
		strlcpy(names, str(&r, "missing_fs"), sizeof(names));
		snprintf(next, sizeof(next), "@%s health", str(&r, "node"));
		rest = num(&r, "self") == 0 && names[0] != '\0' ? names : NULL;
		while ((name = strsep(&rest, ",")) != NULL)
			health_report(h, name, 0, next, "%s has not mounted %s",
			    str(&r, "node"), name);
	}
}

void
fs_unmounted(struct health *h)
{
	report_faults(h, "unmounted", "was unmounted on this node", "");
}

void
fs_remounted(struct health *h)
{
	report_faults(h, "remounted",
	    "has lost its mount and its unsynced data",
	    "why fs; if that shows no cause, check the kernel log "
	    "and the disk");
}

void
fs_units(struct health *h)
{
	report_faults(h, "units",
	    "has units that systemd refused to start again",
	    "systemctl start prints the cause for each unit");
}

void
fs_options(struct health *h)
{
	report_faults(h, "options", "is mounted without its configured options",
	    "");
}

void
fs_stale(struct health *h)
{
	report_faults(h, "stale", "has programs with files of an earlier mount",
	    "restart these programs");
}

void
fs_withdrawn(struct health *h)
{
	report_faults(h, "withdrawn", "has withdrawn",
	    "remove the cause (for damage: unmount on all nodes, run "
	    "fsck.gfs), then mount it again");
}

void
fs_hidden(struct health *h)
{
	report_faults(h, "hidden",
	    "hides files on this node's own disk: an old copy, or files that were "
	    "written while the volume was not mounted",
	    "mount --bind the parent directory on /mnt, move the files from there "
	    "to a new local directory, umount /mnt; then compare them with the "
	    "volume's files, which may be newer");
}

void
fs_dead(struct health *h)
{
	report_faults(h, "dead",
	    "is a dead mount point: the mount.gfs that served it has exited",
	    "");
}

void
fs_unresponsive(struct health *h)
{
	report_faults(h, "unresponsive",
	    "does not answer: its mount.gfs is stopped, or hangs",
	    "\"fs\" names the process; continue it, or kill it and mount "
	    "again");
}

void
fs_recovery(struct health *h)
{
	report_faults(h, "recovery", "gets no locks", "why fence");
}

void
fs_frozen(struct health *h)
{
	report_faults(h, "frozen", "is frozen",
	    "wait, or run gfs thaw on that node");
}

/* A mount of an earlier version reports only how long calls have waited. */
void
fs_stuck(struct health *h)
{
	static const char next[] = "health, here and on the other nodes";
	struct row fs, r;
	unsigned i, k;
	bool reported;

	report_faults(h, "waits", "has a blocked call", next);
	for (i = 0; row_at(h, A_FS, i, &fs); i++) {
		reported = str(&fs, "frozen")[0] != '\0';
		for (k = 0; !reported && next_fault(h, "waits", &k, &r);)
			reported = is(&r, "mount", str(&fs, "mount"));
		if (!reported && num(&fs, "waits_us") >= STUCK_US)
			health_report(h, str(&fs, "fs"), num(&fs, "waits_us"),
			    next, "%s has a blocked call", str(&fs, "mount"));
	}
}

void
fs_damaged(struct health *h)
{
	report_faults(h, "damaged", "is damaged",
	    "unmount the volume on all nodes, then run fsck.gfs");
}

void
fs_stores_lost(struct health *h)
{
	report_faults(h, "lost", "has lost writes to its shared mapping",
	    "remove the cause, then write the file again or restore it");
}

void
check_limits(struct health *h)
{
	struct row r;

	for (unsigned i = 0; row_at(h, A_LIMITS, i, &r); i++)
		if (4 * num(&r, "used") > 3 * num(&r, "limit"))
			health_report(h, str(&r, "resource"), 0,
			    "explain LIMIT_NEAR", "%llu of %llu %s are taken",
			    (unsigned long long)num(&r, "used"),
			    (unsigned long long)num(&r, "limit"),
			    str(&r, "resource"));
}

void
check_job_failures(struct health *h)
{
	struct row r;

	for (unsigned i = 0; row_at(h, A_JOB_FAILURES, i, &r); i++)
		health_report(h, str(&r, "job"), num(&r, "since_us"),
		    "journalctl -u 'clusterd-job@*'",
		    "job %s has failed %llu times on this node, last with "
		    "status %llu",
		    str(&r, "job"), (unsigned long long)num(&r, "failures"),
		    (unsigned long long)num(&r, "status"));
}

void
gateway_down(struct health *h)
{
	struct row g;

	if (only_row(h, A_GATEWAY, &g) && is(&g, "state", "down"))
		health_report(h, "", num(&g, "since_us"), "why gateway",
		    "the gateway is down: %s", str(&g, "why"));
}

/* Without quorum, QUORUM_LOST explains a ring of one. */
void
gateway_ring(struct health *h)
{
	struct row g, s;

	if (!only_row(h, A_GATEWAY, &g) || is(&g, "state", "down") ||
	    is(&g, "state", "off") || !only_row(h, A_STATUS, &s) ||
	    num(&s, "quorate") == 0)
		return;
	if (!is(&g, "state", "ring"))
		health_report(h, "", num(&g, "since_us"), "@all why gateway",
		    "the gateway is %s, and has no complete ring",
		    str(&g, "state"));
	else if (num(&g, "nodes") < num(&s, "nodes_up") ||
	    num(&g, "quorate") == 0)
		health_report(h, "", num(&g, "since_us"), "@all why gateway",
		    "the gateways' ring has %llu of the %llu members, %s quorum",
		    (unsigned long long)num(&g, "nodes"),
		    (unsigned long long)num(&s, "nodes_up"),
		    num(&g, "quorate") != 0 ? "with" : "without");
}

void
check_state_space(struct health *h)
{
	if (h->full_dir != NULL)
		health_report(h, "", 0, "free space on that file system",
		    "the file system of %s is full, so clusterd cannot save "
		    "events or a new cluster.yaml",
		    h->full_dir);
}

void
config_error(struct health *h)
{
	if (h->file != NULL)
		health_report(h, "", 0, "clusterd -n",
		    "clusterd would fail to restart with its file: %s",
		    h->file);
}

void
config_drift(struct health *h)
{
	struct names keys = { .n = 0 };
	struct row r;
	unsigned i;

	for (i = 0; row_at(h, A_FILE, i, &r); i++)
		health_name_add(&keys, str(&r, "key"));
	health_names_end(&keys);
	if (keys.n > 0)
		health_report(h, "", 0, "reload --check",
		    "cluster.yaml was changed, but not reloaded: %s",
		    keys.text);
}
