/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Links and sessions: several UDP paths per peer, heartbeats, sealed
 * datagrams, and over them one session per pair of incarnations that carries
 * ordered reliable messages (stream.h).  The only module that sees datagrams.
 */

#ifndef CORE_LINK_H
#define CORE_LINK_H

#include "config/conf.h"
#include "ipc/keyring.h"
#include "core/common/bus.h"

/* A clock gains or loses at most one part in so many. */
#define LEASE_DRIFT 100

struct link_layer;

struct link_layer *link_new(const struct conf *, uint16_t self, uint64_t inc,
	    const struct keyring *);
void	 link_free(struct link_layer *);
/* EV_PACKET; at as there. */
void	 link_packet(struct link_layer *, unsigned link, uint64_t at,
	    const uint8_t *, size_t len, struct bus *);
/*
 * NOTE_SEND, NOTE_PEER_RESET, NOTE_KEYS.  A reset that names a life is for that
 * life only, and what it has sent until then begins no session any more.
 */
void	 link_note(struct link_layer *, const struct note *, struct bus *);
void	 link_timer(struct link_layer *, struct bus *);
uint64_t link_deadline(const struct link_layer *);
/* Says goodbye to every peer: a clean leave is complete. */
void	 link_goodbye(struct link_layer *, struct bus *);
/* Writes out what is queued; node.c calls it at the end of each step. */
void	 link_flush(struct link_layer *, struct bus *);
/* It has changed: which links carry data, and how much. */
void	 link_conf(struct link_layer *);
/*
 * Behind a file on trial links have other numbers than in that one.  Members change over
 * one after the other: until link_settled(), what comes by an unexpected number counts.
 */
void	 link_moved(struct link_layer *, const struct conf *old);
void	 link_settled(struct link_layer *);
/* We beat as often as others expect it, if that is more often than the configuration
   says.  UINT64_MAX: they go by that, too. */
void	 link_pace(struct link_layer *, uint64_t heartbeat);
/* Nodes have come or gone in the configuration. */
void	 link_nodes(struct link_layer *, struct bus *);
/* The notice for nodes that are not configured; without it, they get none. */
struct standing {
	uint64_t	 base;		/* epoch of its last primary view */
	bool		 leased;
	bool		 outside;	/* without a lease: a peer has quorum */
};
void	 link_standing(struct link_layer *,
	    void (*ask)(const void *arg, struct standing *), const void *arg);
/* Sets the source of a node's highest incarnation in the records of fences (L12). */
void	 link_watch_records(struct link_layer *,
	    uint64_t (*ask)(const void *arg, uint16_t node), const void *arg);
void	 link_check(const struct link_layer *);

struct link_view {
	uint64_t	 epoch;
	unsigned	 n;
	struct {
		uint16_t node;
		uint64_t inc;
	}		 members[CONF_NODES_MAX];
};
/*
 * For leases (lease.c).  From now on our beats to its members vouch for that view
 * (NULL: for none), and ask for an answer at once; one goes out when there is news.
 */
void	 link_vouch(struct link_layer *, const struct link_view *, bool ask,
	    uint64_t now);
/*
 * When we sent the newest beat that the incarnation had when it vouched for
 * that view; 0: it has not.
 */
uint64_t link_vouched(const struct link_layer *, uint16_t node, uint64_t inc,
	    uint64_t epoch);
/*
 * Our clock stood still before then, by itself, as the clocks of peers prove: what
 * was said to beats from before is worth nothing.  0: never.
 */
uint64_t link_paused_at(const struct link_layer *);
/* It said goodbye, its beat process said that it ended, or a later life came. */
bool	 link_gone(const struct link_layer *, uint16_t node, uint64_t inc);
/* When we read the newest beat of the node, in that incarnation, to which we
   vouched for a view; 0: never, or it is known to be gone. */
uint64_t link_promised(const struct link_layer *, uint16_t node, uint64_t *inc);

/* For SHOW rows: the path to a peer over a link. */
struct link_info {
	bool		 up;
	bool		 narrow;	/* heartbeats pass, data does not */
	uint64_t	 rtt_us;	/* smoothed; 0: unknown */
	unsigned	 loss_permille;	/* of heartbeats, recent */
	const char	*quality;	/* good, impaired, poor; NULL if down */
	uint64_t	 last_heard;	/* us; 0: never */
	uint64_t	 flaps;
	bool		 deaf;		/* the peer calls, and has no answer of ours */
	bool		 other_conf;	/* ... and is refused for its cluster.yaml */
	bool		 carries;	/* data goes this way */
	size_t		 datagram;	/* longest that is sent, bytes */
};
void	 link_get(const struct link_layer *, uint16_t node, unsigned link,
	    struct link_info *);
bool	 link_session(const struct link_layer *, uint16_t node, uint64_t *inc);
/* A node without a session that sends with a key that we lack, or 0. */
uint16_t link_find_other_key(const struct link_layer *, uint64_t now);
/* The longest silence of the last 12 to 24 hours that the node came back from, us. */
uint64_t link_silence(const struct link_layer *, uint16_t node);
/* The node that relays for us and this one; 0: a link of our own carries. */
uint16_t link_relay(const struct link_layer *, uint16_t node);
/* Features that it does not say it has, for tests. */
void	 link_lack(struct link_layer *, uint64_t features);
/* What both ends speak in that session; false: there is none. */
bool	 link_speaks(const struct link_layer *, uint16_t node,
	    unsigned *version, uint64_t *features);
/* Frames that were passed over because a later version has sent them. */
uint64_t link_skipped(const struct link_layer *);
/*
 * Its engine hangs or waits for its disk, says its beat process; it was heard last
 * then, us.  0: it is not so.
 */
uint64_t link_stalled(const struct link_layer *, uint16_t node);
/* For so long that is borne, us: the longer one of two timeouts. */
uint64_t link_stall_limit(const struct conf *);
/*
 * What we say is held back until our state is on the disk, or is no more: who
 * could not hear us could not answer.
 */
void	 link_mute(struct link_layer *, bool mute, uint64_t now);
/* Silence after which a link counts as down, us. */
uint64_t link_patience(const struct link_layer *);
/* The longest queue towards a peer, bytes. */
size_t	 link_queued(const struct link_layer *);
/* When an engine that holds all our keys was heard last with another one than
   is in use, us; 0: never since that changed. */
uint64_t link_old_heard(const struct link_layer *);
/* Datagrams refused, by reason; names by link_reject_name(). */
enum link_reject {
	LR_SHORT = 0, LR_VERSION, LR_CLUSTER, LR_UNKNOWN_NODE, LR_SELF,
	LR_KEY, LR_REPLAY, LR_OLD_INCARNATION, LR_MALFORMED, LR_CONF,
	LR_RELAY, LR_MAX
};
const char *link_reject_name(enum link_reject);
/* 0: of all, known or not. */
uint64_t link_rejects(const struct link_layer *, uint16_t node_or_0,
	    enum link_reject);

#endif /* CORE_LINK_H */
