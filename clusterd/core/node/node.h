/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * One node of a cluster as a pure state machine: owns one of each module and
 * routes what they say to each other.  N of them fit into one process.
 */

#ifndef CORE_NODE_H
#define CORE_NODE_H

#include "config/conf.h"
#include "ipc/watchdog_rules.h"
#include "ipc/guest_lease.h"
#include "ipc/keyring.h"
#include "core/common/event.h"
#include "core/view/vote.h"

struct node;

struct node_config {
	const struct conf *conf;	/* what it points to outlives the node */
	uint16_t	 self;		/* our node id */
	uint64_t	 incarnation;	/* larger than any earlier one of ours */
	struct keyring	 keys;		/* of the cluster, as in the key file */
	uint8_t		 secret[32];	/* random; new keys are made from it */
	uint64_t	 seed[4];	/* for the node's generator; secret */
	const uint8_t	*stored;	/* durable state of the last life, or NULL */
	size_t		 storedlen;
	/*
	 * cluster.yaml as it is in force here, and what ACT_REVISE said of it; number
	 * 0: a person has put it there.  NULL: it is not changed together.
	 */
	const uint8_t	*text;
	size_t		 textlen;
	const uint8_t	*text_sig;	/* or NULL */
	uint64_t	 text_epoch;
	uint32_t	 text_number;
	const struct conf_commit_file *file;	/* view/conf_commit.h; NULL: not pending */
	uint64_t	 watchdog_us;	/* one resets this machine; 0: none */
	uint8_t		 start_overs;	/* the last code of ACT_STOPPED */
	uint32_t	 machine;	/* machine_number() */
	struct deleg	*lend;		/* a client here may borrow; or NULL */
	bool		 has_past;	/* each ACT_PAST that asks is answered */
	uint64_t	 lacks;		/* features it does not use, for tests */
	/* Debug lines; NULL: none. */
	void		(*trace)(void *arg, const char *line);
	void		*trace_arg;
};

/* NULL when memory is out; malformed stored state counts as none. */
struct node *node_new(const struct node_config *);
void	 node_free(struct node *);

/*
 * Handles one event and appends what is to be done.  Time never goes back.
 * Datagrams that are waiting must be given before a due EV_TIMER: our own
 * lateness must not look like a peer's silence.
 */
void	 node_step(struct node *, const struct event *, struct actions *);
/*
 * When EV_TIMER is wanted next, us; UINT64_MAX: never.  At once after an event
 * that more were to follow: EV_FLUSH serves as well.
 */
uint64_t node_deadline(const struct node *);
/* Asserts every module's numbered invariants; cheap enough for each step of
   the simulator. */
void	 node_check(const struct node *);

/*
 * node_conf_check.c: calls found() for each key that differs but cannot change while
 * the cluster runs, such as "transport.port" or "nodes.alpha.links".
 */
void	 node_conf_list_fixed(const struct conf *old, const struct conf *now,
	    void (*found)(void *arg, const char *key), void *arg);
/* Has every node that is in both the same address there? */
bool	 node_link_stays(const struct conf *old, const struct conf *now,
	    unsigned link);

/*
 * What oracles look at, without reaching into modules.
 */
struct node_view {
	uint64_t	 epoch;		/* 0: none yet */
	uint16_t	 leader;
	uint64_t	 features;	/* of the view */
	uint64_t	 text;		/* names the cluster.yaml that is in force */
	bool		 primary;	/* quorate in this view */
	bool		 synced;
	uint64_t	 lease;		/* it may be acted in until then, by the
					   node's own clock; 0: it may not */
	unsigned	 n;
	uint16_t	 members[CONF_NODES_MAX];
	uint64_t	 incs[CONF_NODES_MAX];
	struct electorate elect;	/* of a primary view */
	bool		 device;	/* it has the votes of the quorum device */
	unsigned	 held;		/* nodes that are held back now */
	bool		 unsettled;	/* there will be another view */
	bool		 poor;		/* a peer may yet be found sick */
	uint64_t	 left;		/* it has stopped, and gave its vote up
					   in the view of this epoch; 0: no */
};
void	 node_get_view(const struct node *, struct node_view *);
/* Only its lease, which changes more often than the rest; local time, us. */
uint64_t node_lease(const struct node *);
/* What lets its parent feed the watchdog; by the node's own clock.  False: there is
   none. */
bool	 node_keepalives(const struct node *, struct keepalives *);
/* False without driver: reservation, or without services. */
bool	 node_get_guest_lease(const struct node *, struct guest_lease *);
/* The newest life of a node that counts as reset by its watchdog; 0: none. */
uint64_t node_knows_reset(const struct node *, uint16_t node);
/* Would it fill in the same, but for that?  Cheap: a view is known by its epoch and leader. */
bool	 node_view_is(const struct node *, const struct node_view *);
/* The same, also of one that is over: the last view it was in. */
void	 node_get_last_view(const struct node *, struct node_view *);
/* It is evicted or has left: every event is ignored. */
bool	 node_over(const struct node *);
/* What must stay bounded, whatever others do; bytes. */
struct node_load {
	size_t		 order_log;	/* sequenced, and not held by all yet */
	size_t		 order_own;	/* of our services, not delivered yet */
	size_t		 stream;	/* the longest queue towards a peer */
};
void	 node_get_load(const struct node *, struct node_load *);
/* Datagrams refused since the start, for whatever reason; for their key. */
uint64_t node_refused(const struct node *);
uint64_t node_refused_key(const struct node *, uint16_t from);
/* The keys in force here, and those that all have agreed on. */
const struct keyring *node_ring(const struct node *);
const struct keyring *node_agreed(const struct node *);
/* Frames of versions that it does not speak, passed over since the start. */
uint64_t node_skipped(const struct node *);

#endif /* CORE_NODE_H */
