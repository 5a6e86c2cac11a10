/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The inside of maintenance.h: for maintenance*.c only. */

#ifndef CORE_MAINTENANCE_INTERNAL_H
#define CORE_MAINTENANCE_INTERNAL_H

#include "core/node/node_internal.h"
#include "core/view/command.h"
#include "ipc/standby.h"

#define MAINT_WAITERS 8

/*
 * Messages of CHAN_CLIENT, beside those of dgram.c and show_remote.c: u8 type;
 * u64; then:
 */
enum maint_msg {
	/*
	 * u64: serial of the sender's own entry that it has completed; str
	 * version; str pending restarts; table; optionally u32 machine or 0,
	 * str missing volumes, u8 enum maint_device, and str why the table
	 * cannot be stored; with FEATURE_0_3, u8 enum stop_flag and str volumes
	 * whose stop has lost data; with FEATURE_0_4, u32 seconds of grace time
	 */
	UM_STATE = 16,
	/*
	 * Which programs use your volumes?  u64: query id; with FEATURE_0_3, u8
	 * movable jobs may be ended
	 */
	UM_USERS,
	UM_USED,	/* u64: that id; u8 enum users_result; str programs */
	/*
	 * u64: the receiver's incarnation if its report is stored, or 0; u8 the
	 * sender reports; u32 n; n x { u16 node; u64 inc }
	 */
	UM_STOP
};

/*
 * The ordered message, of SVC_QUORUM: u8 type; u64 number of the sender's
 * waiter; u64 epoch and u32 count, as in struct maint_decided; a table.
 */
#define MAINT_ORDERED_STANDBY 5

/* Does the quorum device answer a node?  These numbers are sent. */
enum maint_device {
	MD_UNKNOWN = 0,
	MD_WORKS,
	MD_FAILS
};

/* How many ordered standby requests have succeeded in a primary view. */
struct maint_decided {
	uint64_t epoch;
	uint32_t count;
};

/* A configured node, including this one. */
struct maint_peer {
	uint16_t node;		/* 0: the slot is free */
	bool	 supported;	/* its last session had FEATURE_UPKEEP */
	bool	 has_0_3;	/* ... and FEATURE_0_3 */
	bool	 has_0_4;	/* ... and FEATURE_0_4 */
	/* sent in this session, and unchanged */
	bool	 state_sent, stop_sent;
	uint64_t settled;
	uint32_t machine;
	enum maint_device device;
	char	 version[STANDBY_VERSION];
	char	 restart[STANDBY_TEXT];
	char	 missing[STANDBY_TEXT];	/* names of volumes, with commas */
	char	 unsaved[STANDBY_TEXT];	/* why it cannot store the table */
	char	 unwritten[STANDBY_NAMES]; /* volumes whose stop lost data */
	uint8_t	 flags;		/* enum stop_flag */
	uint64_t flags_inc;	/* the incarnation that sent them */
	uint64_t grace_until;	/* for its jobs and services; 0: unknown */
	/*
	 * Incarnations of that node, or 0: the one that must stop, the one that
	 * has reported its mounts stopped, and the one that has stored our
	 * report.
	 */
	uint64_t stops, ended, stored;
	uint64_t stopping;	/* incarnation that announced its stop */
};

struct maint_waiter {
	uint64_t client;	/* 0: the slot is free */
	uint32_t msgid;
	uint16_t node;		/* the queried node; 0: cluster stop */
	uint64_t number, until;
	enum command_type type;
	bool	 ordered;	/* it waits for MAINT_ORDERED_STANDBY */
};

enum maint_stop {
	US_NO = 0,
	US_MOUNTS,	/* the parent stops the mounts */
	US_SPACES,	/* the lockspaces are being left */
	US_REPORTED
};

struct maint {
	struct node		*n;
	struct maint_peer	 peers[CONF_NODES_MAX];
	bool			 due;		/* a peer needs an update */
	struct standby_table	 table;
	bool			 loaded;	/* the parent sent its table */
	struct maint_waiter	 waiters[MAINT_WAITERS];
	uint64_t		 numbers;
	struct maint_decided	 decided;
	struct fence_notice	 fence;
	enum maint_stop	 stop;
	bool			 sees_stop; /* a connected peer is stopping */
	bool			 late;		/* the last MAINT_LATE */
	bool			 hurry;	/* it stays only for vote_kept_for() */
	uint64_t		 hurry_at;
	bool			 leaves;	/* maint_report_leave() */
	uint8_t			 flags;		/* vote_get_flags() */
	uint16_t		 kept_for;	/* that member, or 0 */
	uint64_t		 kept_until;	/* its vote_get_limit() */
	uint64_t		 marked; /* epoch of the stored reports */
	uint64_t		 tick_at, quorum_at;
};

/* maintenance.c */
/* NULL: the node is not configured. */
struct maint_peer *maint_peer(struct maint *, uint16_t node);
const char *maint_name(const struct maint *, uint16_t node);
uint32_t maint_name_hash(const struct maint *, uint16_t node);
/* Refuses or accepts new mounts, as the state demands. */
void	 maint_mounts(struct maint *);
/* Do we have a session with the node, and does it know these messages? */
bool	 maint_supported(const struct maint *, uint16_t node);
void	 maint_begin(struct wbuf *, enum maint_msg, uint64_t);
/* Both free the buffer. */
void	 maint_send(struct maint *, uint16_t node, struct wbuf *);
void	 maint_to_parent(struct maint *, struct wbuf *);
void	 maint_merge(struct maint *, const struct standby_table *);

/* maintenance_cmd.c */
void	 maint_answer(struct maint *, struct maint_waiter *, int error,
	    const char *text);
void	 users_ask_parent(struct maint *, uint16_t asker, uint64_t number,
	    bool drain);
/* UM_USED after its header, or the same from our parent. */
void	 users_received(struct maint *, uint16_t node, uint64_t number,
	    struct rbuf *);
void	 users_expire(struct maint *);
void	 maint_take_volume_result(struct maint *, struct rbuf *);
bool	 maint_device_will_vote(struct maint *, const struct vote_nodes *);

/* maintenance_vote.c */
/* This node's STOP_FLAG_BUSY, _STOPS and _ENDED, for its peers. */
uint8_t	 vote_get_flags(struct maint *);
/* The member for which this stopping node keeps its vote now, or 0. */
uint16_t vote_kept_for(struct maint *);
/* Could this node soon take part in a fence race? */
bool	 vote_may_race(const struct maint *);
/* When the wait for this configured node ends at the latest. */
uint64_t vote_get_limit(struct maint *, uint16_t node);

/* maintenance_stop.c */
/* Returns 0, or an errno with a message. */
int	 stop_order(struct maint *, char *why, size_t size);
void	 stop_received(struct maint *, const struct note *, uint64_t stored,
	    struct rbuf *);
void	 stop_send(struct maint *, const struct maint_peer *);
void	 stop_mark(struct maint *);
/* That incarnation has left every lockspace for good. */
void	 stop_record(struct maint *, struct maint_peer *, uint64_t inc);
/* The same for this node, unless an earlier release would misread the mark. */
void	 stop_record_own(struct maint *);
bool	 stop_step(struct maint *);

#endif /* CORE_MAINTENANCE_INTERNAL_H */
