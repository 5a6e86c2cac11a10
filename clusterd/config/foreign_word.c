/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Keys of corosync.conf(5), votequorum(5), cluster.conf(5) and pacemaker, with
 * their cluster.yaml equivalents.  The table is consulted only for keys that
 * are invalid where they appear.
 */

#include "foreign.h"

#define KEYS   "everything is encrypted, with the key in /etc/cluster/key"
#define FINDS  "nodes find each other by their addresses"
#define TIMERS "the membership timers replace it"
#define LOGS   "the log goes to syslog, or to standard error"
#define SERVICES                                                               \
	"write  services: {NAME: {unit: UNIT}}, as in clusterd-services(7)"
#define KNET "links are probed and selected automatically"

static const struct foreign_word words[] = {
	/* Nodes. */
	{ "cluster_name", false, "write  cluster: NAME" },
	{ "nodelist", false,
	    "write  nodes: {NAME: {id: 1, links: [ADDRESS]}}" },
	{ "clusternodes", false,
	    "write  nodes: {NAME: {id: 1, links: [ADDRESS]}}" },
	{ "clusternode", false,
	    "write  nodes: {NAME: {id: 1, links: [ADDRESS]}}" },
	{ "nodeid", false, "write  id: 1 (its old number)" },
	{ "ring0_addr", false, "write  links: [ADDRESS]" },
	{ "ring1_addr", false, "write  links: [ADDRESS, ADDRESS]" },
	{ "altname", false, "write  links: [ADDRESS, ADDRESS]" },
	{ "quorum_votes", false, "write  votes: 1" },
	{ "alias", true, "one name is enough" },
	{ "config_version", true, "nodes compare the file itself" },
	{ "version", true, "there is one protocol" },
	{ "weight", true, "locks are spread evenly" },
	/* Transport. */
	{ "totem", false,
	    "timers are in membership, the other keys in transport" },
	{ "interface", false, "write  links: [ADDRESS], for each node" },
	{ "member", true, FINDS },
	{ "multicast", true, FINDS },
	{ "linknumber", true, "links are numbered by their order" },
	{ "ringnumber", true, "links are numbered by their order" },
	{ "bindnetaddr", true, FINDS },
	{ "broadcast", true, FINDS },
	{ "mcastaddr", true, FINDS },
	{ "mcastport", true, "the port is 5600, or transport.port" },
	{ "ttl", true, FINDS },
	{ "transport", true, "datagrams go from node to node, encrypted" },
	{ "ip_version", true, "links have numeric addresses" },
	{ "netmtu", true, KNET },
	{ "knet_mtu", true, KNET },
	{ "knet_transport", true, KNET },
	{ "knet_link_priority", false,
	    "write  transport: {links: [{priority: 1}, ...]}" },
	{ "knet_ping_interval", true, KNET },
	{ "knet_ping_timeout", true, KNET },
	{ "knet_ping_precision", true, KNET },
	{ "knet_pong_count", true, KNET },
	{ "knet_pmtud_interval", true, KNET },
	{ "knet_compression_model", true, "nothing is compressed" },
	{ "knet_compression_threshold", true, "nothing is compressed" },
	{ "knet_compression_level", true, "nothing is compressed" },
	{ "block_unlisted_ips", true,
	    "only the nodes of this file are accepted" },
	{ "link_mode", false, "write  transport: {mode: passive} or active" },
	{ "rrp_mode", false, "write  transport: {mode: passive} or active" },
	{ "secauth", true, KEYS },
	{ "crypto_model", true, KEYS },
	{ "crypto_cipher", true, KEYS },
	{ "crypto_hash", true, KEYS },
	{ "crypto_type", true, KEYS },
	{ "keyfile", true, KEYS },
	{ "key", true, KEYS },
	{ "tls", true, KEYS },
	{ "threads", true, "clusterd needs no threads" },
	{ "cluster_id", true, "clusters differ by name and key" },
	{ "clear_node_high_bit", true, "ids are written in the file" },
	/* Failure detection. */
	{ "token", false,
	    "write  membership: {failure_timeout: 3s}, with a unit" },
	{ "token_coefficient", true, TIMERS },
	{ "token_warning", true, TIMERS },
	{ "token_retransmit", true, TIMERS },
	{ "token_retransmits_before_loss_const", true, TIMERS },
	{ "consensus", true, TIMERS },
	{ "join", true, TIMERS },
	{ "send_join", true, TIMERS },
	{ "merge", true, TIMERS },
	{ "hold", true, TIMERS },
	{ "downcheck", true, TIMERS },
	{ "fail_recv_const", true, TIMERS },
	{ "seqno_unchanged_const", true, TIMERS },
	{ "heartbeat_failures_allowed", true, TIMERS },
	{ "max_network_delay", true, TIMERS },
	{ "window_size", true, TIMERS },
	{ "max_messages", true, TIMERS },
	{ "miss_count_const", true, TIMERS },
	{ "vsftype", true, TIMERS },
	{ "quorum_dev_poll", true, TIMERS },
	/* Quorum. */
	{ "expected_votes", true, "the votes of all nodes are added up" },
	{ "provider", true, "quorum is built in" },
	{ "auto_tie_breaker", false, "write  tie_breaker: lowest" },
	{ "auto_tie_breaker_node", false,
	    "write  tie_breaker: lowest, highest or [NODE, ...]" },
	{ "allow_downscale", false, "write  downscale: true" },
	{ "last_man_standing_window", true, "each new view decides at once" },
	{ "expected_votes_tracking", true, "each view remembers its votes" },
	{ "quorumd", false,
	    "write  quorum: {device: {path: DISK}}, and initialize the disk "
	    "with clusterd -q init" },
	{ "heuristic", false,
	    "write  heuristics: [{run: [/usr/bin/ping, -c1, -w1, ADDRESS]}], "
	    "in quorum.device" },
	{ "heuristics", false,
	    "write  heuristics: [{run: [/usr/bin/ping, -c1, -w1, ADDRESS]}], "
	    "in quorum.device" },
	{ "algorithm", true,
	    "the device votes for one side, and stays with it" },
	{ "timeout", false, "write  quorum: {device: {timeout: 10s}}" },
	{ "interval", true, "the write interval is automatic" },
	{ "sync_timeout", true, TIMERS },
	{ "tko", true, "quorum.device.timeout sets the disk's timeout" },
	{ "no-quorum-policy", true,
	    "without quorum the shared disk is not written" },
	/* Fencing. */
	{ "fencedevices", false,
	    "write  fencing: {devices: ..., levels: ...}, as in "
	    "clusterd-fencing(7)" },
	{ "fencedevice", false,
	    "write  agent, options and targets below the device's name" },
	{ "method", false, "write  levels: {NODE: [[DEVICE], ...]}" },
	{ "fence_daemon", false, "write  fencing: {on_join_delay: 5s}" },
	{ "post_join_delay", false, "write  fencing: {on_join_delay: 5s}" },
	{ "post_fail_delay", false,
	    "a longer membership.failure_timeout gives a node as much time" },
	{ "clean_start", true,
	    "absent nodes are always fenced, as they may still write" },
	{ "skip_undefined", false, "every node needs a fence" },
	{ "unfence", true, "nodes are unfenced automatically" },
	{ "stonith", false,
	    "write  fencing: {devices: ..., levels: ...}, as in "
	    "clusterd-fencing(7)" },
	{ "stonith-enabled", true, "fencing is always on" },
	/* Other keys. */
	{ "dlm", true, "the lock manager is built in" },
	{ "gfs_controld", true, "recovery of journals is built in" },
	{ "group", true, "groups are built in" },
	{ "logging", true, LOGS },
	{ "logger_subsys", true, LOGS },
	{ "logging_daemon", true, LOGS },
	{ "to_stderr", true, LOGS },
	{ "to_logfile", true, LOGS },
	{ "to_syslog", true, LOGS },
	{ "logfile", true, LOGS },
	{ "syslog_facility", true, LOGS },
	{ "debug", false, "write  log: {level: debug}" },
	{ "uidgid", false, "write  control: {admin_group: GROUP}" },
	{ "aisexec", true, "the engine has a user of its own" },
	{ "system", true, "priorities are chosen by clusterd" },
	{ "nozzle", false,
	    "programs have groups and datagrams: cl_connect(3)" },
	{ "resources", false,
	    "write  a fence device with  driver: watchdog, as in "
	    "clusterd-fencing(7)" },
	{ "rm", false, SERVICES },
	{ "service", false, SERVICES },
	{ "clvmd", true, "a volume needs no logical volume manager" },
};

const struct foreign_word *
foreign_word(const char *word)
{
	size_t i;

	for (i = 0; i < NITEMS(words); i++)
		if (strcmp(words[i].word, word) == 0)
			return &words[i];
	return NULL;
}
