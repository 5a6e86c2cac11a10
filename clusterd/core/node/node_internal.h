/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The inside of a node: for node.c, and for show.c, which reads only. */

#ifndef CORE_NODE_INTERNAL_H
#define CORE_NODE_INTERNAL_H

#include "ipc/alerts_status.h"
#include "ipc/gateway_status.h"
#include "core/service/barrier.h"
#include "core/show/show_remote.h"
#include "core/client/client.h"
#include "core/service/dgram.h"
#include "core/lock/dlm.h"
#include "core/service/evchan.h"
#include "core/client/events.h"
#include "core/fencing/devices.h"
#include "core/fencing/fencing.h"
#include "core/fencing/fence_history.h"
#include "core/fencing/unfence.h"
#include "core/service/group.h"
#include "core/service/keys.h"
#include "core/service/kv.h"
#include "core/view/lease.h"
#include "core/service/levels.h"
#include "core/link/link.h"
#include "core/lock/lspace.h"
#include "core/lock/plock.h"
#include "core/common/fanout.h"
#include "core/view/member.h"
#include "node.h"
#include "core/order/order.h"
#include "core/view/quorum.h"
#include "removal.h"
#include "core/view/conf_commit.h"
#include "core/common/rng.h"
#include "core/maintenance/maintenance.h"

enum node_state {
	NODE_NEW = 1,	/* until EV_START */
	NODE_RUNNING,
	NODE_LEAVING,	/* lockspaces are being left, then goodbye */
	NODE_STOPPED,	/* said goodbye; every event is ignored */
	NODE_DEAD	/* evicted; every event is ignored */
};

/* Those of the configuration, while others may still go by earlier ones. */
struct node_timers {
	bool both;
	uint64_t at; /* they are in force; UINT64_MAX: not all members are there */
	uint64_t heartbeat_us, failure_timeout_us, stall_timeout_us;
};

/* node_provider.c */
struct provider_log {
	uint64_t	 began;		/* the current window of events */
	unsigned	 count;		/* events in that window */
	uint64_t	 differs;	/* since then from the view; 0: it agrees */
};

/* node_proof.c.  The sets of volumes are those of conf_reservation.h. */
struct access_proof {
	uint32_t	 req, last;	/* req 0: no proof runs */
	bool		 whole;		/* the last request was for all disks */
	uint32_t	 scope;		/* the volumes of the last request */
	uint32_t	 blocked;	/* their last proof has failed */
	uint32_t	 singly;	/* each is to be proven alone */
	unsigned	 failed;	/* proofs in a row */
	uint64_t	 at;		/* us: the next attempt */
	uint64_t	 yields;	/* us: the end of another node's turn */
	bool		 was_idle;	/* at the last attempt */
	bool		 awaits_tests;	/* of the members' keys */
	bool		 passed;	/* this incarnation has had full access */
	bool		 leaves;	/* to start over */
	uint8_t		 start_overs;	/* in a row */
	char		 why[256];	/* the last failure */
};

/* node_key.c */
struct key_watch {
	uint64_t	 seen_at;	/* us: a sighting that is undecided, or 0 */
	bool		 excused;	/* that sighting, by node_key.5 */
	bool		 lost;		/* this incarnation has lost a fence */
	bool		 beaten;	/* a disk has an absent node's key, not ours */
	uint64_t	 at;		/* us: the next step */
	uint32_t	 req, last;	/* req 0: no poll runs */
	uint16_t	 device, peer;	/* its position in the configuration */
	uint32_t	 disks;		/* node_key.5: that peer's, still to be asked */
	bool		 own;		/* it asks for our key */
};

/* node_repair.c.  The values travel in FM_REPAIR. */
enum repair_step {
	REPAIR_IDLE = 0,	/* as a message, it begins a round */
	REPAIR_PREPARE,
	REPAIR_STORE,
	REPAIR_REGISTER,
	REPAIR_RESERVE,
	REPAIR_OUTCOME		/* only a message */
};

/* The sets have a bit for each index of the view. */
struct key_repair {
	struct view	 view;		/* the last primary one */
	bool		 synced, ended;
	enum repair_step step;
	bool		 due;		/* our part of the step has not begun */
	uint64_t	 reported;	/* the members that have done theirs */
	bool		 failed;	/* one of them has */
	uint64_t	 told;		/* those that have reported an outcome, */
	uint64_t	 unknown;	/* and do not know it */
	bool		 unsettled;	/* our registration may be in flight */
	bool		 asked;		/* FENCE_SETTLE, for node_repair.9 */
	bool		 keyless;	/* node_repair.8 */
	unsigned	 tries;		/* of FENCE_SETTLE, without a result */
	unsigned	 in_flight;	/* our reports in this view */
	bool		 recalled;	/* the state file has had a mark */
	uint32_t	 req, last;
	enum fence_action job;		/* that runs, or 0 */
	enum fence_plug	 found;		/* by the last check */
	uint64_t	 check_at, settle_at;	/* us */
	char		 why[256];	/* the last failure in the log */
};

/* node_guests.c.  Times are in microseconds. */
struct guest_keys {
	uint64_t	 safe_until;	/* node_guests.1 */
	uint64_t	 keyed_at;	/* start of the last good query */
	uint64_t	 asked_at;
	uint32_t	 req;		/* 0: no query runs */
	uint16_t	 last;
};

struct node {
	struct conf		*conf;		/* ours: it may change */
	struct node_timers	 timers;
	uint16_t		 self;
	uint64_t		 inc;
	uint32_t		 machine;
	enum node_state		 state;
	uint64_t		 leave_deadline;
	uint64_t		 started;	/* us */
	uint64_t		 conf_since;	/* conf is in force here */
	uint64_t		 now;		/* of the last step */
	uint64_t		 next;		/* deadline, as node_deadline() tells */
	uint64_t		 due;		/* the same, but never before now */
	bool			 put_off;	/* something may wait for a flush */
	bool			 mute;		/* what it says waits for its disk */
	uint8_t			 scarce;	/* memory, as the shell says */
	bool			 slow;		/* the shell wants the order held */
	bool			 held;		/* it is, for that or a program */
	uint64_t		 held_at;	/* ... or not any more, since then */
	uint64_t		 paced_at;	/* it looked who writes too much */
	struct rng		 rng;
	struct bus		 bus;
	struct link_layer	*link;
	struct member		*member;
	struct lease		*lease;
	struct order		*order;
	struct quorum		*quorum;
	struct conf_commit		*conf_commit;	/* of cluster.yaml */
	struct removal		*removal;
	struct fencing		*fencing;
	struct devices		*devices;
	struct history		*history;	/* of fences */
	struct unfence		*unfence;
	struct access_proof	 proof;
	struct key_watch	 key;
	struct guest_keys	 guests;
	struct key_repair	 repair;
	struct victim_links	*victim_links;	/* node_fence.c */
	struct lspace		*lspace;
	struct svc		*svc[SVC_MAX];	/* services; others are NULL */
	struct keys		*keys;		/* one of them */
	struct dgrams		*dgrams;
	struct remote_queries	*queries;	/* to and from other nodes */
	struct maint		*maint;
	struct gateway_status	 gateway;	/* from the parent */
	uint64_t		 gateway_since;
	struct alerts_status	 alerts;	/* from the parent */
	uint64_t		 alerts_since;	/* of its fault */
	uint64_t		 alerts_heard;
	struct provider_log	 provider_log;
	struct plock		*plock;
	struct dlm		*dlm;
	struct client_layer	*client;
	struct events		*events;	/* what happened here */
	struct fanout		*fanout;		/* what clients wait for */
	uint64_t		 stop;		/* the longest time without a look at
						   the links since stop_since, */
	uint64_t		 stop_since, stop_before; /* and before */
	void			(*trace)(void *arg, const char *line);
	void			*trace_arg;
};

/* backlog.c: too much waits; the client has been told so. */
bool	 backlog_refuses(struct node *, const struct note *);
/*
 * node_conf.c: goes by this one from here on, within a step and in a synced primary view.
 * It is in force until there is another one, with all that it points to.  Another quorum
 * device is none yet: that needs an EV_CONF, as ever, when there is a process for it.
 * NULL: all members of the view go by the last one.
 */
void	 node_conf(struct node *, const struct conf *);
/* Do we hear all members over a link whose addresses stay?  Else why names one. */
bool	 node_conf_reachable(const struct node *, const struct conf *, char *why,
	    size_t size);
/* The same, and can the members and their watchdogs follow as they are now? */
bool	 node_conf_applicable(const struct node *, const struct conf *, char *why,
	    size_t size);
/* Does it give the id of a node that awaits its fence to another node?  Then why. */
bool	 node_conf_reuses(const struct node *, const struct conf *, char *why,
	    size_t size);
/* node_fence.c: before a change, remembers the addresses of unfenced nodes. */
void	 node_fence_keep_links(struct node *);
/* Does the file give such a node only other addresses?  Then why. */
bool	 node_fence_readdresses(const struct node *, const struct conf *,
	    char *why, size_t size);
/* Does the file change a node's reserved disks unsafely?  Then why. */
bool	 node_fence_moves_disks(const struct node *, const struct conf *,
	    char *why, size_t size);
/* node_timers.c: after such a change; all members of the view go by it; then. */
void	 node_timers_both(struct node *, const struct conf *old);
void	 node_timers_all(struct node *);
void	 node_timers_due(struct node *);
uint64_t node_timers_deadline(const struct node *);
/* EV_CONF: votes, and the section quorum. */
void	 node_quorum_conf(struct node *, const struct conf *);
/* node_reload.c: has the shell do something with cluster.yaml: "", read it again,
   or a question; false: M_SHOW is about something else. */
void	 node_reload(struct node *, uint64_t client, uint32_t msgid,
	    const char *what, const char *arg);
bool	 node_reload_show(struct node *, const struct note *);
void	 node_reload_event(struct node *, const struct event *);
/* Its link and membership are there; base: epoch of its last primary view. */
void	 node_reload_begin(struct node *, const struct node_config *,
	    const struct member_stored *);
/* node_proof.c: EV_FENCE_TESTED; false if the request was another module's. */
bool	 node_proof_finish(struct node *, const struct event *, const char *text);
/* NOTE_ORDERED of SVC_FENCE */
void	 node_proof_take_claim(struct node *, const struct note *);
/* After a device test. */
void	 node_proof_observe(struct node *);
/* After a change of the fencing section. */
void	 node_proof_cancel(struct node *);
void	 node_proof_timer(struct node *);
uint64_t node_proof_deadline(const struct node *);
/* The failure for which a mount waits, or NULL. */
const char *node_proof_why(const struct node *);
/* node_key.c: EV_FENCE_DONE and EV_FENCE_TESTED, whichever module has asked. */
void	 node_key_observe(struct node *, const struct event *);
/* After a new view, or a change of the fencing section. */
void	 node_key_restart(struct node *);
void	 node_key_timer(struct node *);
uint64_t node_key_deadline(const struct node *);
/* node_repair.c: after fencing has had the note. */
void	 node_repair_note(struct node *, const struct note *);
/* EV_FENCE_TESTED, whichever module has asked. */
void	 node_repair_observe(struct node *, const struct event *, const char *text);
void	 node_repair_timer(struct node *);
uint64_t node_repair_deadline(const struct node *);
/* May a member be in the middle of its registration (node_repair.7)? */
bool	 node_repair_is_busy(const struct node *);
/* This node may have sent a registration outside a round. */
void	 node_repair_doubt_outcome(struct node *);
/* Could that registration still undo a fence of this node? */
bool	 node_repair_bars_mounts(const struct node *);
/* A member that does not know the outcome of its registration, or 0. */
uint16_t node_repair_find_unknown(const struct node *);
/* These read and write the state file's bit (node_repair.6). */
void	 node_repair_recall(struct node *);
void	 node_repair_store(const struct node *, struct member_stored *);
/* node_guests.c: at the end of each step. */
void	 node_guests_renew(struct node *);
/* False if the request was another module's. */
bool	 node_guests_finish(struct node *, const struct event *);
void	 node_guests_timer(struct node *);
uint64_t node_guests_deadline(const struct node *);
/* node_gateway.c: EV_GATEWAY */
void	 node_gateway_event(struct node *, const struct event *);
/* node_alerts.c: EV_ALERTS */
void	 node_note_alerts(struct node *, const struct event *);
/* node_provider.c: EV_PROVIDER */
void	 node_provider_event(struct node *, const struct event *);
/* NOTE_PEER_AWAITED, NOTE_PEER_DOWN, NOTE_LEASE */
void	 node_provider_note(struct node *, const struct note *);
/* node_route.c */
void	 node_store(struct node *);
void	 node_begin_leave(struct node *, const char *);

/* node_orphans.c */
void	 node_orphans_request(struct node *, const struct note *);
void	 node_device_done(struct node *, const struct event *);
void	 node_drain(struct node *);
/* node_fence.c: fencing, with the tests and the history */
/* After the lockspaces; false: out of memory. */
bool	 node_fence_new(struct node *, uint64_t watchdog_us);
/* Adds the pending victims, and what is known of watchdogs. */
void	 node_fence_stored(const struct node *, struct member_stored *);
void	 node_fence_note(struct node *, const struct note *);
void	 node_fence_event(struct node *, const struct event *);
/* Another configuration: before, and from then on. */
void	 node_fence_halt(struct node *);
void	 node_fence_conf(struct node *, const struct conf *old);
/* Between these, if nodes have come or gone. */
void	 node_fence_move(struct node *, const struct node_remap *);
/* node_grace.c: what programs own, and until when they may rely on that */
void	 node_grant_lease(struct node *, const struct note *request);
void	 node_grace_expire(struct node *);
uint64_t node_grace_deadline(const struct node *);
/* backpressure.c: programs that are slow, and the engine itself. */
void	 backpressure_step(struct node *);
uint64_t backpressure_deadline(const struct node *);
void	 backpressure_note(struct node *, const struct note *);	/* on CHAN_PACE */
void	 backpressure_stall(struct node *, uint64_t us);	/* the links were not looked at */
/* show.c: answers M_SHOW with rows and a result. */
void	 show_request(const struct node *, const struct note *, struct bus *);

#endif /* CORE_NODE_INTERNAL_H */
