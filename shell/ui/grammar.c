/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The commands as tables of words.  Parsing, help and completion all read
 * these tables, so none can say what another does not know.
 */

#include <errno.h>

#include "base/duration.h"
#include "base/spelling.h"
#include "shell.h"

#define SECONDS_MAX 1000000

#define END(v, q)                                                              \
	{                                                                      \
		T_END, NULL, NULL, NULL, v, q                                  \
	}
#define LAST                                                                   \
	{                                                                      \
		T_END, NULL, NULL, NULL, V_NONE, NULL                          \
	}

static const struct token t_status[] = { END(V_STATUS, "status"), LAST };
static const struct token t_links[] = { END(V_SHOW, "links"), LAST };
static const struct token t_timers[] = { END(V_SHOW, "timers"), LAST };
static const struct token t_provider[] = { END(V_SHOW, "provider"), LAST };
static const struct token t_expected_end[] = { END(V_EXPECTED, NULL), LAST };
static const struct token t_expected[] = {
	{ T_NUMBER, "VOTES", "the new total of expected votes", t_expected_end,
	    V_EXPECTED, NULL },
	LAST
};
static const struct token t_votes_end[] = { END(V_VOTES, NULL), LAST };
static const struct token t_votes_node[] = {
	{ T_VOTES, "VOTES", "the new number of votes, 0 to 255", t_votes_end,
	    V_VOTES, NULL },
	LAST
};
static const struct token t_votes[] = { { T_NODE, "NODE",
					    "the node whose votes change",
					    t_votes_node, V_VOTES, NULL },
	LAST };
static const struct token t_set_end[] = { END(V_SET, NULL), LAST };
static const struct token t_set_truth[] = {
	{ T_VALUE, "true", "turn the option on", t_set_end, V_SET, NULL },
	{ T_VALUE, "false", "turn the option off", t_set_end, V_SET, NULL },
	LAST
};
static const struct token t_set_nodes[] = { END(V_SET, NULL),
	{ T_NODES, "NODE", "the next node in the list", t_set_nodes, V_SET,
	    NULL },
	LAST };
static const struct token t_set_tie[] = {
	{ T_VALUE, "none", "no tie breaker: half of the votes are not enough",
	    t_set_end, V_SET, NULL },
	{ T_VALUE, "lowest", "the half with the lowest node id wins", t_set_end,
	    V_SET, NULL },
	{ T_VALUE, "highest", "the half with the highest node id wins",
	    t_set_end, V_SET, NULL },
	{ T_NODES, "NODE", "the half with the first of these nodes wins",
	    t_set_nodes, V_SET, NULL },
	LAST
};
static const struct token t_set_device[] = { { T_VOTES, "VOTES",
						 "0 to 255; 0: the device does "
						 "not count",
						 t_set_end, V_SET, NULL },
	LAST };
static const struct token t_set[] = { { T_VALUE, "wait_for_all",
					  "a cold start waits for every voter",
					  t_set_truth, V_SET, NULL },
	{ T_VALUE, "two_node", "one of two nodes is enough: fencing decides",
	    t_set_truth, V_SET, NULL },
	{ T_VALUE, "last_man_standing", "count only the votes of the last view",
	    t_set_truth, V_SET, NULL },
	{ T_VALUE, "downscale", "a node that left cleanly does not count",
	    t_set_truth, V_SET, NULL },
	{ T_VALUE, "tie_breaker", "choose the node that decides an even split",
	    t_set_tie, V_SET, NULL },
	{ T_VALUE, "device_votes", "the votes of the quorum device",
	    t_set_device, V_SET, NULL },
	LAST };
static const struct token t_options[] = { END(V_SHOW, "quorum-options"), LAST };
static const struct token t_reset[] = { END(V_RESET, NULL), LAST };
static const struct token t_check[] = { END(V_CONFIG, "config-check"), LAST };
static const struct token t_history[] = { END(V_CONFIG, "config-history"),
	LAST };
static const struct token t_diff_end[] = { END(V_CONFIG, "config-diff"), LAST };
static const struct token t_diff_to[] = { END(V_CONFIG, "config-diff"),
	{ T_NUMBER, "REVISION",
	    "compare with this revision, not the active one", t_diff_end,
	    V_CONFIG, "config-diff" },
	LAST };
static const struct token t_diff[] = { END(V_CONFIG, "config-diff"),
	{ T_NUMBER, "REVISION", "show the changes since this revision",
	    t_diff_to, V_CONFIG, "config-diff" },
	LAST };
static const struct token t_back_end[] = { END(V_ROLLBACK, NULL), LAST };
static const struct token t_back[] = { { T_NUMBER, "REVISION",
					   "a number from \"config history\"",
					   t_back_end, V_ROLLBACK, NULL },
	LAST };
static const struct token t_import_end[] = { END(V_IMPORT, NULL), LAST };
static const struct token t_import_file[] = { END(V_IMPORT, NULL),
	{ T_FLAG, "--secrets", "write its passwords to /etc/cluster/secrets",
	    t_import_end, V_IMPORT, NULL },
	LAST };
static const struct token t_import[] = {
	{ T_FILE, "FILE", "a corosync.conf, or a cluster.conf of cman",
	    t_import_file, V_IMPORT, NULL },
	LAST
};
static const struct token t_new_end[] = { END(V_NEW, NULL), LAST };
static const struct token t_new[] = { END(V_NEW, NULL),
	{ T_FILE, "FOLDER", "write the files here, not to /etc/cluster",
	    t_new_end, V_NEW, NULL },
	LAST };
static const struct token t_export_end[] = { END(V_COROSYNC, NULL), LAST };
static const struct token t_export[] = { END(V_COROSYNC, NULL),
	{ T_FILE, "FILE", "from this cluster.yaml", t_export_end, V_COROSYNC,
	    NULL },
	LAST };
static const struct token t_keep[] = { END(V_KEEP, NULL), LAST };
static const struct token t_config[] = {
	{ T_WORD, "history", "list the last 50 revisions", t_history, V_CONFIG,
	    "config-history" },
	{ T_WORD, "diff", "compare the file with the active configuration",
	    t_diff, V_CONFIG, "config-diff" },
	{ T_WORD, "rollback", "apply an earlier revision", t_back, V_ROLLBACK,
	    NULL },
	{ T_WORD, "confirm", "keep the change made by \"reload --confirm\"",
	    t_keep, V_KEEP, NULL },
	{ T_WORD, "import", "convert a corosync or cman configuration",
	    t_import, V_NONE, NULL },
	{ T_WORD, "export", "print a corosync.conf, for pcs and crmsh",
	    t_export, V_COROSYNC, NULL },
	{ T_WORD, "new", "ask a few questions, write cluster.yaml and key",
	    t_new, V_NEW, NULL },
	LAST
};
static const struct token t_trial_end[] = { END(V_TRIAL, NULL), LAST };
static const struct token t_trial[] = { { T_NAME, "TIME", "such as 60s or 10m",
					    t_trial_end, V_TRIAL, NULL },
	LAST };
static const struct token t_reload[] = { END(V_RELOAD, NULL),
	{ T_FLAG, "--confirm",
	    "roll back after TIME without \"config confirm\"", t_trial, V_TRIAL,
	    NULL },
	{ T_FLAG, "--check", "show the changes without applying them", t_check,
	    V_CONFIG, "config-check" },
	LAST };
static const struct token t_unblock[] = { END(V_UNBLOCK, NULL), LAST };
static const struct token t_override[] = { END(V_OVERRIDE, NULL), LAST };
static const struct token t_quorum[] = { END(V_SHOW, "quorum"),
	{ T_WORD, "expected", "change the expected votes", t_expected,
	    V_EXPECTED, NULL },
	{ T_WORD, "votes", "change the votes of a node", t_votes, V_VOTES,
	    NULL },
	{ T_WORD, "set", "change a quorum option", t_set, V_SET, NULL },
	{ T_WORD, "options", "show the active options and those of the file",
	    t_options, V_SHOW, "quorum-options" },
	{ T_WORD, "reset", "restore the file's votes and options", t_reset,
	    V_RESET, NULL },
	{ T_WORD, "unblock", "stop waiting for nodes that are off", t_unblock,
	    V_UNBLOCK, NULL },
	{ T_WORD, "override", "force quorum; all other nodes must be off",
	    t_override, V_OVERRIDE, NULL },
	LAST };
static const struct token t_groups[] = { END(V_SHOW, "groups"), LAST };
static const struct token t_channels[] = { END(V_SHOW, "channels"), LAST };
static const struct token t_levels[] = { END(V_SHOW, "levels"), LAST };
static const struct token t_barriers[] = { END(V_SHOW, "barriers"), LAST };
static const struct token t_ports[] = { END(V_SHOW, "ports"), LAST };
static const struct token t_kv_of[] = { END(V_SHOW, "kv"), LAST };
static const struct token t_kv[] = { END(V_SHOW, "kv"),
	{ T_NAME, "PREFIX", "only keys with this prefix", t_kv_of, V_SHOW,
	    "kv" },
	LAST };
static const struct token t_key_status[] = { END(V_SHOW, "key"), LAST };
static const struct token t_key_add[] = { END(V_KEY_ADD, NULL), LAST };
static const struct token t_key_use[] = { END(V_KEY_USE, NULL), LAST };
static const struct token t_key_abort[] = { END(V_KEY_ABORT, NULL), LAST };
static const struct token t_key_absent[] = { END(V_KEY_ABSENT, NULL), LAST };
static const struct token t_key_drop[] = { END(V_KEY_DROP, NULL),
	{ T_WORD, "absent", "even if absent nodes have only the old key",
	    t_key_absent, V_KEY_ABSENT, NULL },
	LAST };
static const struct token t_key[] = { END(V_SHOW, "key"),
	{ T_WORD, "status", "show the state of the key", t_key_status, V_SHOW,
	    "key" },
	{ T_WORD, "add", "1: give every node a new key", t_key_add, V_KEY_ADD,
	    NULL },
	{ T_WORD, "use", "2: send with the new key, once all nodes have it",
	    t_key_use, V_KEY_USE, NULL },
	{ T_WORD, "drop", "3: drop the old key, once no node needs it",
	    t_key_drop, V_KEY_DROP, NULL },
	{ T_WORD, "abort", "discard the new key, before it is used",
	    t_key_abort, V_KEY_ABORT, NULL },
	LAST };
static const struct token t_lockspaces[] = { END(V_SHOW, "lockspaces"), LAST };
static const struct token t_nodes[] = { END(V_SHOW, "nodes"), LAST };
static const struct token t_fs_of[] = { END(V_FS, "fs"), LAST };
static const struct token t_fs[] = { END(V_FS, "fs"),
	{ T_FS, "NAME", "only this volume", t_fs_of, V_FS, "fs" }, LAST };
static const struct token t_top_of[] = { END(V_TOP, NULL), LAST };
static const struct token t_top[] = { END(V_TOP, NULL),
	{ T_FS, "NAME", "only this volume", t_top_of, V_TOP, NULL }, LAST };
static const struct token t_mount_end[] = { END(V_MOUNT, NULL), LAST };
static const struct token t_mount[] = {
	{ T_FS, "NAME", "the volume's name", t_mount_end, V_MOUNT, NULL }, LAST
};
static const struct token t_umount_end[] = { END(V_UMOUNT_FORCE, NULL), LAST };
static const struct token t_umount_how[] = { END(V_UMOUNT, NULL),
	{ T_FLAG, "--force", "even if programs use it or writes are held",
	    t_umount_end, V_UMOUNT_FORCE, NULL },
	LAST };
static const struct token t_umount[] = { { T_FS, "NAME", "the volume's name",
					     t_umount_how, V_UMOUNT, NULL },
	LAST };
static const struct token t_quit[] = { END(V_QUIT, NULL), LAST };
static const struct token t_version[] = { END(V_VERSION, NULL), LAST };

static const struct token t_waiting_in[] = { END(V_WAITING, NULL), LAST };
static const struct token t_waiting[] = { END(V_WAITING, NULL),
	{ T_SPACE, "LOCKSPACE", "only the waits in this lockspace",
	    t_waiting_in, V_WAITING, NULL },
	LAST };
static const struct token t_locks_of[] = { END(V_SHOW, "locks"), LAST };
static const struct token t_locks[] = { END(V_SHOW, "locks"),
	{ T_FLAG, "--waiting", "which program waits for which, on all nodes",
	    t_waiting, V_WAITING, NULL },
	{ T_SPACE, "LOCKSPACE", "only the locks of this lockspace", t_locks_of,
	    V_SHOW, "locks" },
	LAST };

static const struct token t_purge_end[] = { END(V_PURGE, NULL), LAST };
static const struct token t_purge_of[] = { END(V_PURGE, NULL),
	{ T_PID, "PID", "only the orphans that this process left", t_purge_end,
	    V_PURGE, NULL },
	LAST };
static const struct token t_purge[] = { { T_SPACE, "LOCKSPACE",
					    "the lockspace with the orphans",
					    t_purge_of, V_PURGE, NULL },
	LAST };

static const struct token t_lock[] = { END(V_LOCK, NULL),
	{ T_REST, "NAME -- COMMAND",
	    "options first, such as --try, --wait TIME, --movable", t_lock,
	    V_LOCK, NULL },
	LAST };

static const struct token t_jobs_stop[] = { END(V_JOBS_STOP, NULL), LAST };
static const struct token t_jobs_start[] = { END(V_JOBS_START, NULL), LAST };
static const struct token t_jobs[] = { END(V_JOBS, NULL),
	{ T_WORD, "stop", "end this node's jobs, and refuse new ones",
	    t_jobs_stop, V_JOBS_STOP, NULL },
	{ T_WORD, "start", "allow jobs on this node again", t_jobs_start,
	    V_JOBS_START, NULL },
	LAST };

static const struct token t_move_end[] = { END(V_SERVICE_MOVE, NULL), LAST };
static const struct token t_move[] = {
	{ T_NODE, "NODE", "a node that is ready for it", t_move_end,
	    V_SERVICE_MOVE, "service-move" },
	LAST
};
static const struct token t_service_stop[] = { END(V_SERVICE_STOP, NULL),
	LAST };
static const struct token t_service_start[] = { END(V_SERVICE_START, NULL),
	LAST };
static const struct token t_service_what[] = { END(V_SHOW, "services"),
	{ T_WORD, "move", "run it on another node", t_move, V_NONE, NULL },
	{ T_WORD, "stop", "stop it, until start or move", t_service_stop,
	    V_SERVICE_STOP, "service-stop" },
	{ T_WORD, "start", "start it, also on nodes where it has failed",
	    t_service_start, V_SERVICE_START, "service-start" },
	LAST };
static const struct token t_service[] = { END(V_SHOW, "services"),
	{ T_SERVICE, "NAME", "only this service", t_service_what, V_SHOW,
	    "services" },
	LAST };

static const struct token t_gateway[] = { END(V_GATEWAY, NULL), LAST };

static const struct token t_plocks_of[] = { END(V_SHOW, "plocks"), LAST };
static const struct token t_plocks[] = { END(V_SHOW, "plocks"),
	{ T_SPACE, "LOCKSPACE", "only the locks of this lockspace", t_plocks_of,
	    V_SHOW, "plocks" },
	LAST };

static const struct token t_leave_end[] = { END(V_LEAVE, NULL), LAST };
static const struct token t_leave[] = { END(V_LEAVE, NULL),
	{ T_FLAG, "--force", "even if held writes are lost", t_leave_end,
	    V_LEAVE, NULL },
	LAST };
static const struct token t_force[] = { END(V_STANDBY_FORCE, NULL), LAST };
static const struct token t_standby[] = { END(V_STANDBY, NULL),
	{ T_FLAG, "--force", "even if volumes are busy or quorum would be lost",
	    t_force, V_STANDBY_FORCE, NULL },
	LAST };
static const struct token t_resume[] = { END(V_RESUME, NULL), LAST };
static const struct token t_stop_end[] = { END(V_STOP, NULL), LAST };
static const struct token t_stop[] = { END(V_STOP, NULL),
	{ T_FLAG, "--force", "even if held writes are lost", t_stop_end, V_STOP,
	    NULL },
	LAST };
static const struct token t_create[] = { END(V_CREATE, NULL),
	{ T_REST, "NAME DISK HOST", "options: see clusterd-setup(8)", t_create,
	    V_CREATE, NULL },
	LAST };
static const struct token t_add[] = { END(V_ADD, NULL),
	{ T_REST, "HOST", "the new node", t_add, V_ADD, NULL }, LAST };
static const struct token t_check_links[] = { END(V_CHECK_LINKS, NULL),
	{ T_REST, "ADDRESS", "", t_check_links, V_CHECK_LINKS, NULL }, LAST };
static const struct token t_cluster[] = {
	{ T_WORD, "create", "NAME DISK HOST...: set up a cluster over ssh",
	    t_create, V_CREATE, NULL },
	{ T_WORD, "add", "HOST: add a node over ssh", t_add, V_ADD, NULL },
	{ T_ALIAS, "check-links", "for clusterd-setup", t_check_links,
	    V_CHECK_LINKS, NULL },
	{ T_WORD, "stop", "unmount and stop clusterd on every node", t_stop,
	    V_STOP, NULL },
	LAST
};
static const struct token t_node_what[] = { END(V_SHOW, "nodes"),
	{ T_WORD, "standby",
	    "unmount its volumes for maintenance, until resume", t_standby,
	    V_STANDBY, NULL },
	{ T_WORD, "resume", "leave standby, and mount again", t_resume,
	    V_RESUME, NULL },
	{ T_WORD, "leave", "stop clusterd there cleanly", t_leave, V_LEAVE,
	    NULL },
	LAST };
static const struct token t_node[] = {
	{ T_NODE, "NODE", "one node", t_node_what, V_SHOW, "nodes" }, LAST
};

static const struct token t_fence_node[] = { END(V_FENCE, NULL), LAST };
static const struct token t_confirm_node[] = { END(V_CONFIRM, NULL), LAST };
static const struct token t_confirm[] = {
	{ T_LOST, "NODE", "the node that you have verified to be off",
	    t_confirm_node, V_CONFIRM, NULL },
	LAST
};
static const struct token t_test_of[] = { END(V_FENCE_TEST, "fence-tests"),
	LAST };
static const struct token t_test[] = { END(V_FENCE_TEST, "fence-tests"),
	{ T_NODE, "NAME", "only this device, or this node's devices", t_test_of,
	    V_FENCE_TEST, "fence-tests" },
	LAST };
static const struct token t_plan_of[] = { END(V_SHOW, "fence-plan"), LAST };
static const struct token t_plan[] = { { T_NODE, "NODE",
					   "if the named node were lost now",
					   t_plan_of, V_SHOW, "fence-plan" },
	LAST };
static const struct token t_past_end[] = { END(V_FENCE_PAST, "fence-history"),
	LAST };
static const struct token t_past[] = { END(V_FENCE_PAST, "fence-history"),
	{ T_NUMBER, "COUNT", "only the last COUNT", t_past_end, V_FENCE_PAST,
	    "fence-history" },
	LAST };
static const struct token t_fence[] = { END(V_FENCES, "fence"),
	{ T_WORD, "test", "test the fence devices; switches nothing off",
	    t_test, V_FENCE_TEST, "fence-tests" },
	{ T_WORD, "plan", "show the steps, executor and duration of a fence",
	    t_plan, V_NONE, NULL },
	{ T_WORD, "history",
	    "list past fences, including those before a restart", t_past,
	    V_FENCE_PAST, "fence-history" },
	{ T_WORD, "confirm", "confirm that a lost node is off; verify it first",
	    t_confirm, V_CONFIRM, NULL },
	{ T_NODE, "NODE", "switch the named node off, now", t_fence_node,
	    V_FENCE, NULL },
	LAST };

static const struct token t_events_end[] = { END(V_EVENTS, "events"),
	{ T_FLAG, "--follow", "continue with new events as they happen",
	    t_events_end, V_EVENTS, "events" },
	LAST };
static const struct token t_events[] = { END(V_EVENTS, "events"),
	{ T_FLAG, "--follow", "continue with new events as they happen",
	    t_events_end, V_EVENTS, "events" },
	{ T_NUMBER, "COUNT", "only the last COUNT", t_events_end, V_EVENTS,
	    "events" },
	LAST };
static const struct token t_log_end[] = { END(V_LOG, "events"),
	{ T_FLAG, "--follow", "continue with new events as they happen",
	    t_log_end, V_LOG, "events" },
	LAST };
static const struct token t_log[] = { END(V_LOG, "events"),
	{ T_FLAG, "--follow", "continue with new events as they happen",
	    t_log_end, V_LOG, "events" },
	{ T_NUMBER, "COUNT", "only the last COUNT", t_log_end, V_LOG,
	    "events" },
	LAST };

static const struct token t_wait_end[] = { END(V_WAIT, NULL), LAST };
static const struct token t_wait_quorum[] = { END(V_WAIT, NULL),
	{ T_SECONDS, "SECONDS", "give up after this many seconds (60)",
	    t_wait_end, V_WAIT, NULL },
	LAST };
static const struct token t_wait_fs[] = {
	{ T_FS, "NAME", "the volume's name", t_wait_quorum, V_WAIT, NULL }, LAST
};
static const struct token t_wait_served[] = { END(V_WAIT, "gateway"), LAST };
static const struct token t_wait_gateway[] = { END(V_WAIT, "gateway"),
	{ T_SECONDS, "SECONDS", "give up after this many seconds (60)",
	    t_wait_served, V_WAIT, "gateway" },
	LAST };
static const struct token t_wait_ran[] = { END(V_WAIT, "service"), LAST };
static const struct token t_wait_runs[] = { END(V_WAIT, "service"),
	{ T_SECONDS, "SECONDS", "give up after this many seconds (60)",
	    t_wait_ran, V_WAIT, "service" },
	LAST };
static const struct token t_wait_service[] = {
	{ T_SERVICE, "NAME", "the service's name", t_wait_runs, V_WAIT,
	    "service" },
	LAST
};
static const struct token t_wait[] = { { T_WORD, "quorum",
					   "until this node is quorate",
					   t_wait_quorum, V_WAIT, NULL },
	{ T_WORD, "fs", "until a volume is mounted on this node", t_wait_fs,
	    V_WAIT, NULL },
	{ T_WORD, "gateway", "until corosync's clients can connect",
	    t_wait_gateway, V_WAIT, "gateway" },
	{ T_WORD, "service", "until a service runs on any node", t_wait_service,
	    V_WAIT, "service" },
	LAST };

static const struct token t_help_end[] = { END(V_HELP, NULL), LAST };
static const struct token t_help[] = { END(V_HELP, NULL),
	{ T_NAME, "COMMAND", "one command", t_help_end, V_HELP, NULL }, LAST };

static const struct token t_health[] = { END(V_HEALTH, "health"), LAST };
static const struct token t_explain_end[] = { END(V_EXPLAIN, NULL), LAST };
static const struct token t_explain[] = { END(V_EXPLAIN, NULL),
	{ T_CODE, "CODE", "a code that \"health\" prints", t_explain_end,
	    V_EXPLAIN, NULL },
	LAST };

static const struct token t_why_quorum[] = { END(V_WHY, "quorum"), LAST };
static const struct token t_why_fence[] = { END(V_WHY, "fence"), LAST };
static const struct token t_why_lock[] = { END(V_WHY, "lock"), LAST };
static const struct token t_why_fs[] = { END(V_WHY, "fs"), LAST };
static const struct token t_why_config[] = { END(V_WHY, "config"), LAST };
static const struct token t_why_gateway[] = { END(V_WHY, "gateway"), LAST };
static const struct token t_why_provider[] = { END(V_WHY, "provider"), LAST };
static const struct token t_why_node_end[] = { END(V_WHY, "node"), LAST };
static const struct token t_why_node[] = { { T_NODE, "NODE",
					       "the node that is missing",
					       t_why_node_end, V_WHY, "node" },
	LAST };
static const struct token t_why_service_end[] = { END(V_WHY, "service"), LAST };
static const struct token t_why_service[] = {
	{ T_SERVICE, "NAME", "the service's name", t_why_service_end, V_WHY,
	    "service" },
	LAST
};
static const struct token t_why[] = { { T_WORD, "quorum",
					  "quorum is lost or at risk",
					  t_why_quorum, V_WHY, "quorum" },
	{ T_WORD, "node", "a node is missing", t_why_node, V_WHY, "node" },
	{ T_WORD, "fence", "fencing does not finish", t_why_fence, V_WHY,
	    "fence" },
	{ T_WORD, "lock", "which program waits for a lock, and which holds it",
	    t_why_lock, V_WHY, "lock" },
	{ T_WORD, "fs", "a volume is blocked or slow", t_why_fs, V_WHY, "fs" },
	{ T_WORD, "service", "a service does not run", t_why_service, V_WHY,
	    "service" },
	{ T_WORD, "gateway", "corosync's clients have no ring or no quorum",
	    t_why_gateway, V_WHY, "gateway" },
	{ T_WORD, "provider", "the membership provider is silent or disagrees",
	    t_why_provider, V_WHY, "provider" },
	{ T_WORD, "config", "cluster.yaml is not applied", t_why_config, V_WHY,
	    "config" },
	LAST };

static const struct token t_at[] = {
	{ T_COMMAND, "COMMAND", "a read-only command", NULL, V_NONE, NULL },
	LAST
};
static const struct token t_watch_what[] = {
	{ T_COMMAND, "COMMAND", "a read-only command", NULL, V_WATCH, NULL },
	LAST
};
static const struct token t_watch[] = {
	{ T_COMMAND, "COMMAND", "a read-only command, run every 2 s", NULL,
	    V_WATCH, NULL },
	{ T_SECONDS, "SECONDS", "the interval between runs", t_watch_what,
	    V_WATCH, NULL },
	LAST
};

static const struct token t_capture[] = { END(V_CAPTURE, NULL),
	{ T_REST, "OPTION", "see clusterd-capture(8)", t_capture, V_CAPTURE,
	    NULL },
	LAST };

static const struct token t_report[] = { END(V_REPORT, NULL),
	{ T_REST, "FILE", "the archive; -f FILE: another cluster.yaml",
	    t_report, V_REPORT, NULL },
	LAST };

static const struct token t_main[] = { { T_WORD, "status",
					   "show a summary of the cluster",
					   t_status, V_STATUS, "status" },
	{ T_WORD, "health", "list current problems; exit status for monitoring",
	    t_health, V_HEALTH, "health" },
	{ T_WORD, "explain", "explain a health code, its causes and remedies",
	    t_explain, V_EXPLAIN, NULL },
	{ T_WORD, "why", "show why something is blocked, and related events",
	    t_why, V_NONE, NULL },
	{ T_WORD, "report", "collect logs and all nodes' state in an archive",
	    t_report, V_REPORT, NULL },
	{ T_WORD, "nodes", "list the configured nodes", t_nodes, V_SHOW,
	    "nodes" },
	{ T_WORD, "node", "show a node, put it in standby, or make it leave",
	    t_node, V_NONE, NULL },
	{ T_WORD, "service", "list services, or move, stop or start one",
	    t_service, V_SHOW, "services" },
	{ T_WORD, "cluster", "create a cluster, add a node, or stop all nodes",
	    t_cluster, V_NONE, NULL },
	{ T_WORD, "links", "show the links to each peer: state, latency, loss",
	    t_links, V_SHOW, "links" },
	{ T_WORD, "capture", "capture and decode the traffic between nodes",
	    t_capture, V_CAPTURE, NULL },
	{ T_WORD, "timers", "show the timeouts and their effects", t_timers,
	    V_SHOW, "timers" },
	{ T_WORD, "quorum", "show or change votes and quorum options", t_quorum,
	    V_SHOW, "quorum" },
	{ T_WORD, "provider", "show the report of the membership provider",
	    t_provider, V_SHOW, "provider" },
	{ T_WORD, "key", "show or rotate the cluster key", t_key, V_SHOW,
	    "key" },
	{ T_WORD, "reload", "apply this node's cluster.yaml to the cluster",
	    t_reload, V_RELOAD, NULL },
	{ T_WORD, "config", "create, import, compare or roll back cluster.yaml",
	    t_config, V_NONE, NULL },
	{ T_WORD, "groups", "list process groups and their members", t_groups,
	    V_SHOW, "groups" },
	{ T_WORD, "channels", "list event channels and their retained events",
	    t_channels, V_SHOW, "channels" },
	{ T_WORD, "levels", "list programs at recovery levels, and their state",
	    t_levels, V_SHOW, "levels" },
	{ T_WORD, "barriers", "list barriers and their arrivals", t_barriers,
	    V_SHOW, "barriers" },
	{ T_WORD, "kv", "list the keys of the key-value store", t_kv, V_SHOW,
	    "kv" },
	{ T_WORD, "ports", "list this node's open datagram ports", t_ports,
	    V_SHOW, "ports" },
	{ T_WORD, "lockspaces",
	    "list lockspaces, their members and recovery state", t_lockspaces,
	    V_SHOW, "lockspaces" },
	{ T_WORD, "locks", "list this node's locks", t_locks, V_SHOW, "locks" },
	{ T_WORD, "purge", "unlock the orphans of a lockspace on this node",
	    t_purge, V_NONE, NULL },
	{ T_WORD, "lock", "run a command under a cluster-wide lock", t_lock,
	    V_LOCK, NULL },
	{ T_WORD, "jobs", "list the commands under locks, on all nodes", t_jobs,
	    V_JOBS, NULL },
	{ T_WORD, "plocks", "list file locks, by process", t_plocks, V_SHOW,
	    "plocks" },
	{ T_WORD, "fence", "show pending and finished fences, or fence a node",
	    t_fence, V_FENCES, "fence" },
	{ T_WORD, "fs", "list the file systems mounted on this node", t_fs,
	    V_FS, "fs" },
	{ T_WORD, "top", "show the volumes' load, latency and contended files",
	    t_top, V_TOP, NULL },
	{ T_WORD, "mount", "mount a volume of cluster.yaml on this node",
	    t_mount, V_NONE, NULL },
	{ T_WORD, "umount", "unmount a volume on this node", t_umount, V_NONE,
	    NULL },
	{ T_WORD, "events", "show recent events and their causes, as a table",
	    t_events, V_EVENTS, "events" },
	{ T_WORD, "log", "show recent events as log lines", t_log, V_LOG,
	    "events" },
	{ T_WORD, "wait", "wait for a state, for scripts", t_wait, V_NONE,
	    NULL },
	{ T_WORD, "watch", "repeat a command on one screen", t_watch, V_WATCH,
	    NULL },
	{ T_WORD, "help", "show this list, or the forms of one command", t_help,
	    V_HELP, NULL },
	{ T_WORD, "version", "show the version of this shell", t_version,
	    V_VERSION, NULL },
	{ T_WORD, "quit", "leave the shell", t_quit, V_QUIT, NULL },
	{ T_AT, "@NODE", "run a read-only command on NODE; @all: on each", t_at,
	    V_NONE, NULL },
	{ T_ALIAS, "run-gateway", "for corosync.service", t_gateway, V_GATEWAY,
	    NULL },
	{ T_ALIAS, "services", "list services", t_service, V_SHOW, "services" },
	{ T_ALIAS, "exit", "leave the shell", t_quit, V_QUIT, NULL }, LAST };

/* The table's real end, as opposed to "the command may end here". */
bool
grammar_last(const struct token *t)
{
	return t->type == T_END && t->verb == V_NONE;
}

unsigned
grammar_split(char *line, char **words, unsigned max)
{
	unsigned n = 0;
	char *word;

	while ((word = strsep(&line, " \t\r\n")) != NULL) {
		if (*word == '\0')
			continue;
		if (n == max)
			return max + 1;
		words[n++] = word;
	}
	return n;
}

static bool
is_word(const struct token *t)
{
	return t->type == T_WORD || t->type == T_FLAG || t->type == T_VALUE ||
	    t->type == T_ALIAS;
}

/* Every word of a table that begins like this; two are too many. */
static const struct token *
match_word(const struct token *table, const char *word, bool prefixes,
    bool *ambiguous)
{
	const struct token *t, *found = NULL;

	*ambiguous = false;
	/* Earlier releases had no other command with this prefix. */
	if (prefixes && table == t_main && strcmp(word, "s") == 0)
		word = "status";
	for (t = table; !grammar_last(t); t++) {
		if (!is_word(t))
			continue;
		if (strcmp(t->word, word) == 0)
			return t;
		if (prefixes && t->type != T_ALIAS &&
		    strncmp(t->word, word, strlen(word)) == 0) {
			*ambiguous = found != NULL;
			found = t;
		}
	}
	return *ambiguous ? NULL : found;
}

/* Does the name of something stand there, and not a word of ours? */
static bool
is_name(const struct token *t)
{
	return t->type == T_NODE || t->type == T_NAME || t->type == T_NODES ||
	    t->type == T_LOST || t->type == T_SPACE || t->type == T_CODE ||
	    t->type == T_FS || t->type == T_FILE || t->type == T_SERVICE;
}

/* Where any command may follow, its words may. */
static const struct token *
words_at(const struct token *table)
{
	const struct token *t;

	for (t = table; !grammar_last(t); t++)
		if (t->type == T_COMMAND)
			return t_main;
	return table;
}

static const struct token *
match_value(const struct token *table, const char *word)
{
	const struct token *t;
	const char *error;

	for (t = table; !grammar_last(t); t++) {
		if (t->type == T_REST)
			return t;
		if (t->type == T_AT && word[0] == '@' && word[1] != '\0')
			return t;
		if (is_name(t))
			return word[0] == '-' ? NULL : t;
		if (t->type == T_SECONDS &&
		    duration_parse_seconds(word, SECONDS_MAX) != 0)
			return t;
		if (t->type == T_VOTES)
			(void)strtonum(word, 0, 255, &error);
		else if (t->type == T_NUMBER || t->type == T_PID)
			(void)strtonum(word, 1,
			    t->type == T_PID ? INT32_MAX : 1000000, &error);
		else
			continue;
		if (error == NULL)
			return t;
	}
	return NULL;
}

static const struct token *
match(const struct token *table, const char *word, bool prefixes,
    bool *ambiguous)
{
	const struct token *t = match_word(table, word, prefixes, ambiguous);

	if (t == NULL && !*ambiguous)
		t = match_value(table, word);
	if (t == NULL && !*ambiguous && words_at(table) != table)
		t = match(words_at(table), word, prefixes, ambiguous);
	return t;
}

static void
take(const struct token *t, const char *word, struct command *cmd)
{
	if (t->verb == V_WATCH) {
		cmd->every = t->type == T_SECONDS ?
		    duration_parse_seconds(word, SECONDS_MAX) :
		    2;
		return;
	}
	if (t->type == T_AT) {
		strlcpy(cmd->at, word + 1, sizeof(cmd->at));
		return;
	}
	cmd->verb = t->verb;
	cmd->what = t->what;
	if (t->type == T_VALUE || t->type == T_NODES ||
	    (t->type == T_VOTES && t->verb == V_SET) ||
	    (t->type == T_NUMBER &&
		(t->verb == V_CONFIG || t->verb == V_ROLLBACK))) {
		if (cmd->arg[0] != '\0')
			strlcat(cmd->arg, " ", sizeof(cmd->arg));
		strlcat(cmd->arg, t->type == T_VALUE ? t->word : word,
		    sizeof(cmd->arg));
	} else if (t->verb == V_SERVICE_MOVE)
		strlcpy(cmd->node, word, sizeof(cmd->node));
	else if (is_name(t))
		strlcpy(cmd->arg, word, sizeof(cmd->arg));
	else if (t->type == T_NUMBER || t->type == T_VOTES || t->type == T_PID)
		cmd->number = (unsigned)strtonum(word, 0, INT32_MAX, NULL);
	else if (t->type == T_SECONDS)
		cmd->number = duration_parse_seconds(word, SECONDS_MAX);
	else if (t->type == T_FLAG && strcmp(t->word, "--force") == 0)
		cmd->force = true;
	else if (t->type == T_FLAG)
		cmd->follow = true;
}

static const char *
nearest(const struct token *table, const char *word)
{
	const struct token *t;
	const char *near = NULL;
	unsigned best = spelling_limit(word);

	for (t = table; !grammar_last(t); t++)
		if (is_word(t) && spelling_closer(word, t->word, &best))
			near = t->word;
	return near;
}

/* What could stand there, if it begins like this. */
static void
expected(const struct token *table, const char *begins, char *why,
    size_t whylen)
{
	const struct token *t;
	const char *before = "; expected ";

	for (t = table; !grammar_last(t); t++) {
		if (t->type == T_ALIAS)
			continue;
		if (*begins != '\0' &&
		    (!is_word(t) ||
			strncmp(t->word, begins, strlen(begins)) != 0))
			continue;
		strlcat(why, before, whylen);
		strlcat(why, t->type == T_END ? "the end" : t->word, whylen);
		before = ", ";
	}
}

/* Finds the first command with this word behind its first one: "node NODE standby". */
static bool
command_with(const char *word, char *text, size_t size)
{
	const struct token *first, *t, *table;
	const char *node;

	for (first = t_main; !grammar_last(first); first++) {
		if (first->type != T_WORD)
			continue;
		table = first->next;
		node = table->type == T_NODE ? " NODE" : "";
		if (table->type == T_NODE)
			table = table->next;
		for (t = table; !grammar_last(t); t++)
			if (t->type == T_WORD && strcmp(t->word, word) == 0) {
				snprintf(text, size, "%s%s %s", first->word,
				    node, word);
				return true;
			}
	}
	return false;
}

static void
refuse(const struct token *table, const char *word, bool ambiguous, char *why,
    size_t whylen)
{
	const char *near = ambiguous ? NULL : nearest(table, word);
	char longer[64];

	if (!ambiguous && table == t_main &&
	    command_with(word, longer, sizeof(longer)))
		near = longer;
	snprintf(why, whylen, "%s \"%s\"",
	    ambiguous ? "ambiguous word" : "unknown word", word);
	if (near != NULL) {
		strlcat(why, "; did you mean \"", whylen);
		strlcat(why, near, whylen);
		strlcat(why, "\"?", whylen);
	} else if (ambiguous || table != t_main)
		expected(table, ambiguous ? word : "", why, whylen);
	else
		strlcat(why, "; see: help", whylen);
}

bool
grammar_parse(char *const *words, unsigned n, bool prefixes,
    struct command *cmd, char *why, size_t whylen)
{
	const struct token *t, *table = t_main;
	bool ambiguous;
	unsigned i;

	memset(cmd, 0, sizeof(*cmd));
	for (i = 0; i < n; i++) {
		t = match(table, words[i], prefixes, &ambiguous);
		if (t == NULL) {
			refuse(words_at(table), words[i], ambiguous, why,
			    whylen);
			return false;
		}
		take(t, words[i], cmd);
		table = t->next;
	}
	for (t = table; !grammar_last(t); t++) {
		if (t->type == T_END)
			return true;
	}
	snprintf(why, whylen, "the command is not complete");
	expected(table, "", why, whylen);
	return false;
}

const struct token *
grammar_next(char *const *words, unsigned n)
{
	const struct token *t, *table = t_main;
	bool ambiguous;
	unsigned i;

	for (i = 0; i < n; i++) {
		t = match(table, words[i], true, &ambiguous);
		if (t == NULL)
			return NULL;
		table = t->next;
	}
	return table;
}
