/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * What cluster.yaml means, as one typed structure.  It is built aside by
 * conf_parse(), immutable once committed, and replaced whole.  A member has a
 * row in the table of conf_field.c, by which it is read, printed, sent and
 * checked.  What needs libyaml (CONF_SRCS) is linked by the programs that read
 * the file; all else is pure and part of libcore.a.
 */

#ifndef CONF_H
#define CONF_H

#include "base/buf.h"
#include "conf_limits.h"

/* Nodes that this machine's files have had; core/node/removal.c keeps them. */
struct conf_name {
	uint16_t	 id;
	char		 name[CONF_NAME_MAX + 1];
};

struct conf_known {
	unsigned	 n;
	const struct conf_name *v;
};

struct conf_node {
	char		 name[CONF_NAME_MAX + 1];
	char		 full_name[CONF_FULL_NAME_MAX + 1]; /* "": none */
	uint16_t	 id;		/* 1..65535, never 0 */
	uint8_t		 votes;		/* 0..255, default 1 */
	uint16_t	 position;	/* 0: see conf_position() */
	unsigned	 nlinks;
	char		 links[CONF_LINKS_MAX][CONF_ADDR_LEN]; /* numeric */
	/* Fence levels, tried in order; all devices of a level must succeed. */
	unsigned	 nlevels;
	struct conf_level {
		unsigned ndevices;
		uint16_t devices[CONF_LEVEL_DEVS_MAX]; /* into conf.devices */
	}		 levels[CONF_LEVELS_MAX];
};

/*
 * name: value.  A secret belongs in a file (name: {file: PATH}).  A secret
 * that was written inline is kept here for the agent, but the normal form
 * shows {hidden: true} instead, which reads back as an option whose value
 * nobody knows: such a device cannot be run.
 */
struct conf_option {
	char		 name[CONF_NAME_MAX + 1];
	char		 value[CONF_PATH_LEN];	/* or the path of the file */
	bool		 file;			/* value is {file: PATH} */
	bool		 hidden;		/* value is "", and unknown */
};

/* An agent that switches something; the quorum disk, by which a node that still runs
   ends all that could write; the watchdog of each machine, which resets it; or the
   reservations of the volumes' disks (conf_reservation.h). */
enum conf_driver {
	DRIVER_AGENT = 0, DRIVER_DISK, DRIVER_WATCHDOG, DRIVER_RESERVATION
};

/* A fence device, ascending by name: one agent with its options, or a driver. */
struct conf_device {
	char		 name[CONF_NAME_MAX + 1];
	enum conf_driver driver;
	/* Of an agent alone, up to its options. */
	char		 agent[CONF_PATH_LEN];	/* fence_ipmilan, or an absolute path */
	char		 user[CONF_NAME_MAX + 1]; /* runs it; "" = root */
	bool		 trusted;	/* its word is enough where it has no proof */
	unsigned	 at_once;	/* attempts at the same time; default 1 */
	/* The disks of DRIVER_DISK; none: the quorum disk. */
	unsigned	 npaths;
	char		 paths[CONF_FENCE_DISKS][CONF_PATH_LEN];
	uint64_t	 timeout_us;		/* one run; of a watchdog: its own */
	char		 path[CONF_PATH_LEN];	/* of a watchdog; "": /dev/watchdog */
	/* Of DRIVER_RESERVATION. */
	uint64_t	 wait_us;	/* after each removal; 0: not set */
	bool		 lio;		/* the array is LIO, whatever it says */
	unsigned	 noptions;
	struct conf_option *options;		/* owned */
	/* plug of each target; a node absent here is no target. */
	unsigned	 ntargets;
	struct conf_target {
		uint16_t node;			/* node id */
		char	 port[CONF_NAME_MAX + 1]; /* "" = conf_full_name() */
	}		 targets[CONF_NODES_MAX];
};

/* Whose locks and whose gfs2: clusterd's with mount.gfs, or the kernel's own. */
enum conf_side { SIDE_USER = 0, SIDE_KERNEL };

struct conf_fs {
	char		 name[CONF_FSNAME_MAX + 1]; /* lock table cluster:name */
	char		 device[CONF_PATH_LEN];
	char		 mount[CONF_PATH_LEN];
	enum conf_side	 driver;
	bool		 automatic;		/* mounted by the daemon */
	bool		 kill_stale;		/* volumes/volume_kill.c */
	char		 options[CONF_PATH_LEN]; /* of its mounts; "" = none */
	unsigned	 nnodes;		/* 0: all nodes may mount it */
	uint16_t	 nodes[CONF_NODES_MAX];	/* ids, ascending */
};

/* The response to a release that does not end. */
enum conf_on_stuck { ON_STUCK_WAIT = 0, ON_STUCK_FENCE };
/* The least fence after which another node may start the service. */
enum conf_failover { FAILOVER_POWER = 0, FAILOVER_RESERVATION };

/* Units of systemd and addresses that one node has at a time. */
struct conf_service {
	char		 name[CONF_NAME_MAX + 1];
	unsigned	 nunits;		/* 0: it has only addresses */
	char		 units[CONF_UNITS_MAX][CONF_UNIT_LEN]; /* with suffix */
	unsigned	 nvolumes;
	char		 volumes[CONF_FS_MAX][CONF_FSNAME_MAX + 1];
	unsigned	 naddresses;
	char		 addresses[CONF_ADDRESSES_MAX][CONF_ADDR_LEN];
	unsigned	 nnodes;		/* 0: all nodes may run it */
	uint16_t	 nodes[CONF_NODES_MAX];	/* ids, by preference */
	unsigned	 nargs;			/* of the check; 0: none */
	char		 args[CONF_ARGS_MAX][CONF_ARG_LEN];
	uint64_t	 check_us, start_us, stop_us;
	unsigned	 nready;		/* words of ready; 0: none */
	char		 ready[CONF_ARGS_MAX][CONF_ARG_LEN];
	char		 check_user[CONF_NAME_MAX + 1];	/* "": root */
	char		 interface[CONF_INTERFACE_LEN];	/* "": by subnet */
	bool		 ordered;		/* units start one by one */
	enum conf_on_stuck on_stuck;
	char		 guest[CONF_PATH_LEN];	/* libvirt's XML; "": none */
	uint64_t	 migrate_us;
	enum conf_failover failover;
};

/* Which links data goes over; the first is the default. */
enum conf_mode { MODE_DUPLICATE = 0, MODE_PASSIVE, MODE_ACTIVE };

struct conf_link {
	char		 name[CONF_NAME_MAX + 1];	/* "": none */
	uint8_t		 priority;	/* the highest carries data; default 0 */
};

enum conf_detect { DETECT_FAST = 0, DETECT_NORMAL, DETECT_WAN };

enum conf_tie { TIE_NONE = 0, TIE_LOWEST, TIE_HIGHEST, TIE_LIST };

enum conf_qdevice { QDEVICE_NONE = 0, QDEVICE_DISK, QDEVICE_WITNESS };

/* A periodic program; its score counts while its last run succeeded in time. */
struct conf_heuristic {
	unsigned	 nargs;
	char		 args[CONF_ARGS_MAX][CONF_ARG_LEN]; /* the first: a path */
	uint8_t		 score;		/* default 1 */
	uint64_t	 interval_us;	/* and time limit; default 2 s */
};

/*
 * The options of quorum: those of the file, and those in force, which a primary
 * view has for all its members.  Of the latter each is as the file has it or,
 * where its bit is in `given`, as an operator said.
 */
struct vote_options {
	bool		 known;		/* false: as the file has all of them */
	uint8_t		 given;		/* 1 << enum vote_option */
	bool		 wait_for_all;	/* default true */
	bool		 two_node;
	bool		 last_man_standing;
	bool		 downscale;
	enum conf_tie	 tie;
	unsigned	 ntie;		/* TIE_LIST: node ids, in order */
	uint16_t	 tie_nodes[CONF_NODES_MAX];
	uint8_t		 device_votes;	/* 0: no quorum device; default 1 */
};

struct qdevice_conf {
	enum conf_qdevice kind;
	uint64_t	 timeout_us;	/* waited for in a view change; default
					   10 s, witness 2 s */
	char		 path[CONF_PATH_LEN];	/* disk */
	char		 address[CONF_ADDR_LEN]; /* witness: numeric */
	uint16_t	 port;		/* witness: TCP; default 5601 */
	/* The device is asked only while their scores reach that. */
	unsigned	 nheuristics;
	struct conf_heuristic heuristics[CONF_HEURISTICS_MAX];
	uint16_t	 minimum;	/* default: all scores */
};

enum conf_provider_kind {
	PROVIDER_NONE = 0, PROVIDER_COROSYNC, PROVIDER_HEARTBEAT, PROVIDER_TIPC,
	PROVIDER_RUN
};

/* Another membership service, which advises ours (provider_report.h). */
struct conf_provider {
	enum conf_provider_kind kind;
	unsigned	 nargs;		/* of PROVIDER_RUN; else 0 */
	char		 args[CONF_ARGS_MAX][CONF_ARG_LEN]; /* the first: a path */
	uint64_t	 timeout_us;	/* how long a silent peer that it lists
					   stays a member; default 45 s */
};

/* The stack whose clients a gateway serves. */
enum conf_serve { SERVE_NONE = 0, SERVE_COROSYNC };

/* Alerts go to the recipients or to the program, never to both. */
struct conf_alerts {
	unsigned	 nmail;
	char		 mail[CONF_RECIPIENTS_MAX][CONF_ARG_LEN];
	unsigned	 nargs;
	char		 args[CONF_ARGS_MAX][CONF_ARG_LEN]; /* the first: a path */
	unsigned	 naccepted;	/* warnings of health */
	char		 accepted[CONF_ACCEPTED_MAX][CONF_CODE_LEN];
};

enum conf_loglevel { CONF_LOG_INFO = 0, CONF_LOG_DEBUG };

struct conf {
	char		 cluster[CONF_NAME_MAX + 1];
	unsigned	 nnodes;
	struct conf_node nodes[CONF_NODES_MAX];	/* ascending by id */
	const struct conf_known *known;		/* in the core's copy; else NULL */
	unsigned	 nlinks;		/* the same for every node */
	unsigned	 nbefore;		/* the first ones, of the file before, */
	uint16_t	 port_before;		/* with its port: conf_confirm.h */

	/* transport */
	uint16_t	 port;			/* UDP, every link; default 5600 */
	char		 keyfile[CONF_PATH_LEN]; /* default /etc/cluster/key */
	enum conf_mode	 mode;			/* default duplicate-on-loss */
	unsigned	 nlinkinfo;		/* as many as links, or none */
	struct conf_link links[CONF_LINKS_MAX];
	uint8_t		 dscp;			/* 0..63; 0: none, default */
	uint16_t	 mtu;			/* largest packet; 0: auto, default */
	bool		 relay;			/* over a third node; default true */

	/* membership */
	enum conf_detect detect;		/* sets the three below */
	uint64_t	 heartbeat_us;		/* between beats on a link */
	uint64_t	 failure_timeout_us;	/* silence before suspicion */
	/* The same while the peer's beat process says that it lives; under
	   failure_timeout_us it has no effect. */
	uint64_t	 stall_timeout_us;
	struct conf_provider provider;

	/* quorum */
	struct vote_options quorum;
	struct qdevice_conf qdevice;

	/* fencing */
	bool		 fence_manual;		/* `fencing: manual` */
	uint64_t	 fence_timeout_us;	/* default of one run: 60 s */
	unsigned	 fence_tries;		/* rounds per level: 2 */
	uint64_t	 fence_on_join_delay_us; /* after quorum; default 5 s */
	uint64_t	 fence_test_us;		/* between tests of a device; 0:
						   none; default 1 h */
	bool		 fence_power_on;	/* a fenced node, afterwards */
	unsigned	 ndevices;
	struct conf_device *devices;		/* owned; ascending by name */

	enum conf_serve	 serve;
	uint64_t	 serve_timeout_us;	/* 0: see conf_serve_timeout() */
	char		 serve_name[CONF_PATH_LEN]; /* "": the cluster's name */

	enum conf_side	 lockspaces;		/* of programs; user: no others */

	/* filesystems, ascending by name */
	unsigned	 nfs;
	struct conf_fs	 fs[CONF_FS_MAX];

	unsigned	 nservices;
	struct conf_service *services;		/* owned; ascending by name */

	/* control */
	char		 admin_group[CONF_NAME_MAX + 1];	/* "" = root only */
	char		 observer_group[CONF_NAME_MAX + 1];	/* "" = everyone */
	char		 metrics_listen[CONF_PATH_LEN];	/* conf_listen.h; "" = none */
	bool		 metrics_remote;	/* other machines may ask, too */
	struct conf_alerts alerts;

	enum conf_loglevel log_level;
	/* BLAKE2b of what all nodes must have alike: the normal form without
	   what decides on quorum. */
	uint8_t		 hash[32];
	/* The same of all that the file says, quorum and secrets included. */
	uint8_t		 meaning[32];
	/* The first line that clusterd 0.6.0 cannot read, or 0; in no hash. */
	uint32_t	 new_spelling;
};

/* Sets the timers of membership as the profile has them. */
void	 conf_profile(struct conf *, enum conf_detect);
/* The profile's stall_timeout, us. */
uint64_t conf_profile_stall(enum conf_detect);
/* The words of the file; NULL for a number outside the enum. */
const char *conf_detect_name(enum conf_detect);
const char *conf_mode_name(enum conf_mode);
const char *conf_tie_name(enum conf_tie);	/* NULL for a list, too */
const char *conf_qdevice_name(enum conf_qdevice);
/* "none", "corosync", ...; for PROVIDER_RUN the path of the program. */
const char *conf_provider_name(const struct conf_provider *);
/* Of all heuristics. */
unsigned conf_scores(const struct conf *);

/*
 * Is the text fit for its place?  Cluster: [a-z][a-z0-9_-]{0,31}.  Name (of a
 * node, device, option, group): [A-Za-z0-9_][A-Za-z0-9_-]{0,31}.  Text:
 * UTF-8 without line breaks and control characters.  Path: absolute text.
 * Agent: a path, or a file name.  Addr: only characters of a numeric address.
 */
bool	 conf_cluster_ok(const char *);
bool	 conf_name_ok(const char *);
bool	 conf_full_name_ok(const char *);	/* a name, also with dots */
bool	 conf_fsname_ok(const char *);
bool	 conf_text_ok(const char *);
/* A word that some YAML reader takes for a switch or for nothing. */
bool	 conf_word_special(const char *);
bool	 conf_path_ok(const char *);
bool	 conf_agent_ok(const char *);
bool	 conf_addr_ok(const char *);
/* The agent's name without its folder. */
const char *conf_agent_name(const struct conf_device *);
/* May it be asked for its metadata?  A program with another name may know two
   actions, off and status, and take each other one for the first. */
bool	 conf_agent_asked(const struct conf_device *);
/* It looks at something else and lets the others of its level go on, or not; it
   switches nothing off. */
bool	 conf_agent_permits(const struct conf_device *);
/* It fences by reservations of the shared disks, and each node has a key there. */
bool	 conf_agent_reserves(const struct conf_device *);
/* The fence process runs a program for it. */
bool	 conf_device_runs(const struct conf_device *);
/* True for names whose value is a secret: password, secret_key, apikey, ... */
bool	 conf_option_secret(const char *name);
/* A word in which one of these is found, also if it says where a secret lies. */
bool	 conf_sounds_secret(const char *word, size_t len);

/* Defaults everywhere; the caller owns it; conf_free() also frees it. */
struct conf *conf_new(void);
void	 conf_free(struct conf *);

/* By id, name or full name; NULL if there is none. Index of a node, or -1. */
const struct conf_node *conf_node(const struct conf *, uint16_t id);
const struct conf_node *conf_node_byname(const struct conf *, const char *);
int	 conf_node_index(const struct conf *, uint16_t id);
/* The watchdog that a level of this node names, or NULL. */
const struct conf_device *conf_watchdog(const struct conf *, uint16_t id);
/* For how long the loss of a node may leave the others without quorum, us: until they
   notice it, while they wait for the provider, and while the quorum device promises a
   view, and then records it. */
uint64_t conf_loss(const struct conf *);
/* The least timeout of one, us: see ipc/watchdog_rules.h.  Half of it is for such a loss, or for
   a stall that the others forgive. */
uint64_t conf_watchdog_least(const struct conf *);
/* Compares host names, which ignore case. */
bool	 conf_same_host(const char *, const char *);
/* The node that a provider means by a name, a full name or an address. */
const struct conf_node *conf_provider_node(const struct conf *, const char *);
/* Do both run the same program with the same arguments? */
bool	 conf_provider_eq(const struct conf_provider *,
	    const struct conf_provider *);
/* May the provider give quorum to a view with exactly half of the votes? */
bool	 conf_provider_ties(const struct conf *);
/* NULL if it may; else the key that decides ties instead, or the obstacle. */
const char *conf_provider_no_tie(const struct conf *);
/* The device's target entry for a node id, as an index, or -1. */
int	 conf_device_target(const struct conf_device *, uint16_t id);
/* The name of the node for pacemaker and fence agents. */
const char *conf_full_name(const struct conf_node *);
/* How the device calls the node; NULL: that is no target of it. */
const char *conf_device_plug(const struct conf_device *, const struct conf_node *);
/* Without quorum for this long, the gateway notifies its clients; us. */
uint64_t conf_serve_timeout(const struct conf *);
const struct conf_fs *conf_fs_byname(const struct conf *, const char *); /* or NULL */
/* May this node mount the volume? */
bool	 conf_fs_on_node(const struct conf_fs *, uint32_t node_id);
/* Is the kernel's DLM to be driven here? */
bool	 conf_needs_kernel(const struct conf *);
/* The disks through which nodes are fenced, and how many; 0: no device does that. */
unsigned conf_fence_disks(const struct conf *,
	    const char *paths[CONF_FENCE_DISKS]);

/*
 * An inconsistency found by conf_check.c.  Paths look like
 * "nodes.beta.links[1]"; other is the earlier key of a conflicting pair.
 */
struct conf_finding {
	char	 code[8];	/* "E023", "W071" */
	char	 path[128];
	char	 other[128];	/* "" = none */
	char	 text[256];
	char	 fix[192];	/* "" = none */
};

/*
 * Calls report for every finding.  With partial, the structure comes from a
 * file with errors: members left at zero are skipped, and so are the checks
 * that need the whole picture.
 */
void	 conf_check(const struct conf *, bool partial,
	    void (*report)(void *, const struct conf_finding *), void *);
/* Every member by itself is in its range (conf_check looks between them). */
bool	 conf_valid(const struct conf *);

/*
 * Errors of one file.  Printed as FILE:LINE:COL: error Ennn: text, the source
 * line, a marker and a fix.
 */
struct conf_error {
	char	 code[8];		/* "E004", "W071" */
	unsigned line, col, endcol;	/* from 1; 0 = the file as a whole */
	unsigned used;			/* line of the value's alias, or 0 */
	char	 text[512];
	char	 fix[256];		/* "" = none */
	bool	 hint;			/* short fix: print after marker */
	bool	 secret;		/* the source line is not shown */
};
#define CONF_ERRORS_MAX	20

struct conf_errors {
	unsigned	  n;
	unsigned	  nerrors;	/* n minus warnings */
	unsigned	  dropped;	/* found, but not kept */
	struct conf_error e[CONF_ERRORS_MAX];
};

/*
 * conf_yaml.c.  Parses text (len bytes, not NUL-terminated).  Returns a new
 * structure the caller frees, or NULL when there was at least one error;
 * errs holds errors and warnings, ordered by line, either way.
 */
struct conf *conf_parse(const char *text, size_t len, struct conf_errors *errs);
/* Reads and parses the file; a missing or unreadable file is an error E080. */
struct conf *conf_load(const char *path, struct conf_errors *errs,
	    char **text, size_t *len);
/* Formats every entry of errs into out, as struct conf_error describes. */
void	 conf_errors_print(const struct conf_errors *, const char *path,
	    const char *text, size_t len, struct wbuf *out);

/*
 * What `clusterd -n` does: reads the file, prints errors and warnings to
 * standard error, and with print the normal form to standard output.  more has
 * findings about a sound file; NULL: none.  Returns the exit status: 0, 65 (the
 * configuration has errors), 66 (no such file).
 */
int	 conf_check_main(const char *path, bool print,
	    void (*more)(const struct conf *, void (*report)(void *,
	    const struct conf_finding *), void *));

/* Above any normal form that can come from a file within its limits. */
#define CONF_PRINT_MAX	(16 * 1024 * 1024)

/* conf_print.c: the normal form, which conf_parse() accepts again. */
void	 conf_print(const struct conf *, struct wbuf *out);
/* What nodes have alike, to be hashed and compared, never shown: without what
   decides on quorum, and with the secrets that conf_option_unhashed() leaves. */
void	 conf_print_shared(const struct conf *, struct wbuf *out);
/* A new file: without defaults, and with secrets.  The structure may be
   incomplete, and must have the default membership.detect. */
void	 conf_print_brief(const struct conf *, struct wbuf *out);
/* conf.c: fills in hash and meaning from the normal form. */
void	 conf_hash(struct conf *);
bool	 conf_same_meaning(const struct conf *, const struct conf *);

/*
 * conf_msg.c: the structure as bytes, for our own processes.  With secrets
 * false, options that are secrets or name files are left out entirely; hash
 * travels as it is, so it stays that of the whole file.  The bytes of a large
 * file exceed MSG_MAX: pass them in a memfd.
 */
void	 conf_encode(const struct conf *, bool secrets, struct wbuf *);
struct conf *conf_decode(const void *, size_t);	/* NULL if malformed */

/*
 * What decides on quorum: the section of that name, and the votes of the nodes.
 * It is the one part of the file that may change while the daemon runs, and that
 * nodes need not have alike, since it is agreed with each view.
 */
void	 conf_encode_quorum(const struct conf *, struct wbuf *);
/* Into a configuration of the same nodes, whose rest stays; false: malformed,
   and what the structure has is good for nothing any more. */
bool	 conf_decode_quorum(const void *, size_t, struct conf *);
/* Also takes new_spelling, in which nodes may differ too. */
void	 conf_take_quorum(struct conf *to, const struct conf *from);
/* Do they say the same? */
bool	 conf_quorum_eq(const struct conf *, const struct conf *);
/* Both are members of a struct conf. */
bool	 conf_qdevice_eq(const struct qdevice_conf *, const struct qdevice_conf *);

#endif /* CONF_H */
