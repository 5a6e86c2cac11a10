/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Label values are names from cluster.yaml(5) or come from a fixed set.
 * Programs choose their own lockspace names, so only those of volumes appear.
 */

#include "base/usage.h"
#include "answers.h"
#include "families.h"

#define PEER                                                                   \
	{                                                                      \
		"peer", "node", NULL                                           \
	}
#define LINK                                                                   \
	{ "peer", "peer", NULL },                                              \
	{                                                                      \
		"link", "link", NULL                                           \
	}
#define FIXED(name, value)                                                     \
	{                                                                      \
		(name), NULL, (value)                                          \
	}

#define VOTES(type_, field_)                                                   \
	{                                                                      \
		.name = "clusterd_votes",                                      \
		.help = "Votes by type: expected (all voters), total "         \
			"(present), needed (for quorum), device.",             \
		.from = A_QUORUM, .value = V_NUMBER, .field = (field_),        \
		.labels = {                                                    \
			FIXED("type", type_)                                   \
		}                                                              \
	}

#define MEMBER(state_)                                                         \
	{                                                                      \
		.name = "clusterd_member",                                     \
		.help = "1 for the peer's current state, else 0.",             \
		.from = A_NODES, .value = V_IS, .field = "state",              \
		.word = (state_), .labels = {                                  \
			PEER,                                                  \
			FIXED("state", state_)                                 \
		}                                                              \
	}

#define VOLUME(name_, from_, value_, field_, help_)                            \
	{                                                                      \
		.name = (name_), .help = (help_), .from = (from_),             \
		.value = (value_), .field = (field_), .labels = {              \
			{ "fs", "fs", NULL }                                   \
		}                                                              \
	}

#define SERVICE(name_, value_, field_, help_)                                  \
	{                                                                      \
		.name = (name_), .help = (help_), .from = A_SERVICES,          \
		.value = (value_), .field = (field_), .word = "", .labels = {  \
			{ "service", "service", NULL }                         \
		}                                                              \
	}

#define LATENCY(name_, part_, help_)                                           \
	{                                                                      \
		.name = (name_), .help = (help_), .from = Q_LATENCY,           \
		.value = V_HISTOGRAM, .field = "sum_us", .where = "part",      \
		.is = (part_), .labels = {                                     \
			{ "fs", "fs", NULL }                                   \
		}                                                              \
	}

static const struct family table[] = {
	{ .name = "clusterd_up",
	    .help = "1 if clusterd responds; if 0, only health is reported.",
	    .from = Q_SELF,
	    .value = V_NUMBER,
	    .field = "up" },
	{ .name = "clusterd_info",
	    .help = "Always 1: the version, the cluster and this node.",
	    .from = A_STATUS,
	    .value = V_ONE,
	    .labels = { FIXED("version", build_version),
		{ "cluster", "cluster", NULL }, { "node", "node", NULL } } },
	{ .name = "clusterd_health_status",
	    .help = "The most severe condition: 0 none, 1 warning, 2 error, 3 "
		    "unknown, as the exit status of health.",
	    .from = Q_SELF,
	    .value = V_NUMBER,
	    .field = "health" },
	{ .name = "clusterd_health",
	    .help = "1 for each active condition of clusterd-health(7).",
	    .from = Q_FOUND,
	    .value = V_ONE,
	    .labels = { { "code", "code", NULL },
		{ "severity", "severity", NULL } } },

	{ .name = "clusterd_quorate",
	    .help = "1 if this node has quorum.",
	    .from = A_QUORUM,
	    .value = V_NUMBER,
	    .field = "quorate" },
	VOTES("expected", "expected"),
	VOTES("total", "votes"),
	VOTES("needed", "needed"),
	VOTES("device", "device_votes"),
	{ .name = "clusterd_quorum_device_voting",
	    .help = "1 if the quorum device's vote currently counts.",
	    .from = A_QUORUM,
	    .value = V_NUMBER,
	    .field = "device_voting" },
	{ .name = "clusterd_epoch",
	    .help = "View number; grows with each membership change.",
	    .from = A_STATUS,
	    .value = V_NUMBER,
	    .field = "epoch" },
	{ .name = "clusterd_members",
	    .help = "Number of members, including this node.",
	    .from = A_STATUS,
	    .value = V_NUMBER,
	    .field = "nodes_up" },
	{ .name = "clusterd_nodes",
	    .help = "Number of configured nodes.",
	    .from = A_STATUS,
	    .value = V_NUMBER,
	    .field = "nodes_total" },
	MEMBER("up"),
	MEMBER("stalled"),
	MEMBER("leaving"),
	MEMBER("joining"),
	MEMBER("held"),
	MEMBER("lost"),
	MEMBER("fenced"),
	MEMBER("absent"),
	MEMBER("standby"),
	{ .name = "clusterd_member_votes",
	    .help = "The peer's votes.",
	    .from = A_NODES,
	    .value = V_NUMBER,
	    .field = "votes",
	    .labels = { PEER } },
	{ .name = "clusterd_member_silence_seconds",
	    .help =
		"Longest silence that the peer recovered from in the last 12 "
		"to 24 hours.",
	    .from = A_NODES,
	    .value = V_SECONDS,
	    .field = "silence_us",
	    .labels = { PEER } },
	{ .name = "clusterd_failure_timeout_seconds",
	    .help = "The silence after which a peer is lost.",
	    .from = A_TIMERS,
	    .value = V_SECONDS,
	    .field = "us",
	    .where = "timer",
	    .is = "failure_timeout" },
	{ .name = "clusterd_sched_delay_seconds",
	    .help =
		"Longest time in the last 5 to 10 minutes for which this node "
		"did not read its links.",
	    .from = A_STATUS,
	    .value = V_SECONDS,
	    .field = "stop_us" },

	{ .name = "clusterd_link_up",
	    .help = "1 if the peer is heard on the link.",
	    .from = A_LINKS,
	    .value = V_IS_NOT,
	    .field = "state",
	    .word = "down",
	    .labels = { LINK } },
	{ .name = "clusterd_link_rtt_seconds",
	    .help = "Smoothed round-trip time of heartbeats.",
	    .from = A_LINKS,
	    .value = V_SECONDS,
	    .field = "rtt_us",
	    .labels = { LINK } },
	{ .name = "clusterd_link_loss_ratio",
	    .help = "Fraction of recent heartbeats that were lost.",
	    .from = A_LINKS,
	    .value = V_PERMILLE,
	    .field = "loss_permille",
	    .labels = { LINK } },
	{ .name = "clusterd_link_flaps_total",
	    .help = "How often the link went down.",
	    .from = A_LINKS,
	    .value = V_COUNTER,
	    .field = "flaps",
	    .labels = { LINK } },
	{ .name = "clusterd_link_rejected_packets_total",
	    .help =
		"Refused datagrams by reason; see links in clustershell(8).",
	    .from = Q_REJECTED,
	    .value = V_COUNTER,
	    .field = "packets",
	    .labels = { { "peer", "peer", NULL },
		{ "reason", "reason", NULL } } },

	{ .name = "clusterd_fence_pending",
	    .help = "1 if a node is lost and not fenced yet.",
	    .from = A_NODES,
	    .value = V_IS,
	    .field = "state",
	    .word = "lost",
	    .labels = { { "target", "node", NULL } } },
	{ .name = "clusterd_fence_operations_total",
	    .help = "Node losses in the fence history, by outcome.",
	    .from = Q_FENCED,
	    .value = V_COUNTER,
	    .field = "times",
	    .labels = { { "target", "target", NULL },
		{ "result", "result", NULL } } },
	{ .name = "clusterd_fence_device_tested_nodes",
	    .help = "Nodes that have tested the fence device.",
	    .from = A_DEVICES,
	    .value = V_NUMBER,
	    .field = "tested_by",
	    .labels = { { "device", "device", NULL } } },
	{ .name = "clusterd_fence_device_usable_nodes",
	    .help = "Nodes whose last test of the fence device passed.",
	    .from = A_DEVICES,
	    .value = V_NUMBER,
	    .field = "usable_by",
	    .labels = { { "device", "device", NULL } } },
	{ .name = "clusterd_fence_device_proof_age_seconds",
	    .help = "Time since the device's last successful use or test.",
	    .from = A_DEVICES,
	    .value = V_SECONDS,
	    .field = "proof_us",
	    .labels = { { "device", "device", NULL } } },

	{ .name = "clusterd_service_state",
	    .help = "1 for the current state of each service.",
	    .from = A_SERVICES,
	    .value = V_ONE,
	    .labels = { { "service", "service", NULL },
		{ "state", "state", NULL } } },
	SERVICE("clusterd_service_wanted", V_NUMBER, "wanted",
	    "1 unless an operator has stopped or holds the service."),
	SERVICE("clusterd_service_runs_here", V_NUMBER, "runs_here",
	    "1 if the service runs on this node."),
	SERVICE("clusterd_service_starts_total", V_COUNTER, "starts",
	    "How often this node has started the service."),
	SERVICE("clusterd_service_no_failover", V_IS_NOT, "no_failover",
	    "1 if the service would not survive a failure of its node."),

	{ .name = "clusterd_fs_mounted",
	    .help = "1 for each volume that is mounted on this node.",
	    .from = Q_FS,
	    .value = V_ONE,
	    .labels = { { "fs", "fs", NULL } } },
	VOLUME("clusterd_fs_size_bytes", Q_FS, V_NUMBER, "size_bytes",
	    "The size of the volume."),
	VOLUME("clusterd_fs_free_bytes", Q_FS, V_NUMBER, "free_bytes",
	    "The free space of the volume."),
	VOLUME("clusterd_fs_read_bytes_total", Q_COUNTERS, V_COUNTER,
	    "read_bytes", "Bytes that programs have read."),
	VOLUME("clusterd_fs_written_bytes_total", Q_COUNTERS, V_COUNTER,
	    "written_bytes", "Bytes that programs have written."),
	VOLUME("clusterd_fs_blocked_calls", Q_FS, V_NUMBER, "waiting",
	    "Calls that have been waiting for a second or more."),
	VOLUME("clusterd_fs_blocked_seconds", Q_FS, V_SECONDS, "waits_us",
	    "The age of the oldest blocked call, or 0."),
	VOLUME("clusterd_fs_disk_requests_total", Q_COUNTERS, V_COUNTER,
	    "requests", "Requests that the mount has sent to the disk."),
	VOLUME("clusterd_fs_disk_request_seconds_total", Q_COUNTERS,
	    V_SECONDS_TOTAL, "request_us",
	    "The time of all disk requests, including pending ones."),
	VOLUME("clusterd_fs_moves_total", Q_COUNTERS, V_COUNTER, "moves",
	    "How often other nodes asked for a file that this node held."),
	LATENCY("clusterd_fs_call_seconds", "call",
	    "Histogram of the duration of finished calls."),
	LATENCY("clusterd_fs_call_disk_seconds", "disk",
	    "Histogram of each finished call's wait for the disk."),
	LATENCY("clusterd_fs_call_lock_seconds", "lock",
	    "Histogram of each finished call's wait for locks."),
	{ .name = "clusterd_lockspaces",
	    .help = "Lockspaces that programs and mounts of this node use.",
	    .from = A_STATUS,
	    .value = V_NUMBER,
	    .field = "lockspaces" },
	{ .name = "clusterd_lockspaces_blocked",
	    .help = "Lockspaces that recover, or wait for a fence.",
	    .from = A_STATUS,
	    .value = V_NUMBER,
	    .field = "lockspaces_blocked" },
	{ .name = "clusterd_locks",
	    .help = "Locks held or requested on this node.",
	    .from = A_STATUS,
	    .value = V_NUMBER,
	    .field = "locks" },
	{ .name = "clusterd_lockspace_locks",
	    .help = "The volume's locks held or requested on this node.",
	    .from = A_LOCKSPACES,
	    .value = V_NUMBER,
	    .field = "locks",
	    .labels = { { "lockspace", "lockspace", NULL } },
	    .volumes = true },
	{ .name = "clusterd_lockspace_waiting",
	    .help = "The volume's lock requests waiting on this node.",
	    .from = A_LOCKSPACES,
	    .value = V_NUMBER,
	    .field = "waiting",
	    .labels = { { "lockspace", "lockspace", NULL } },
	    .volumes = true },
	{ .name = "clusterd_lockspace_blocked",
	    .help = "1 if the volume recovers, or waits for a fence.",
	    .from = A_LOCKSPACES,
	    .value = V_IS_NOT,
	    .field = "state",
	    .word = "running",
	    .labels = { { "lockspace", "lockspace", NULL } },
	    .volumes = true },
	{ .name = "clusterd_lockspace_early",
	    .help = "1 if the volume grants locks while it waits for a fence.",
	    .from = A_LOCKSPACES,
	    .value = V_NUMBER,
	    .field = "early",
	    .labels = { { "lockspace", "lockspace", NULL } },
	    .volumes = true },
	{ .name = "clusterd_lockspace_waiting_for_lost",
	    .help = "The volume's requests here that wait for a lost node.",
	    .from = A_LOCKSPACES,
	    .value = V_NUMBER,
	    .field = "waiting_for_lost",
	    .labels = { { "lockspace", "lockspace", NULL } },
	    .volumes = true },
};

const struct family *
family_at(unsigned i)
{
	return i < NITEMS(table) ? &table[i] : NULL;
}
