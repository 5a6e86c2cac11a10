/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The node's side of the local protocol (proto.h): who is connected, what
 * each may ask, and the mounts they registered.
 * Requests that belong to a module are passed on as NOTE_REQUEST.
 */

#ifndef CORE_CLIENT_H
#define CORE_CLIENT_H

#include "core/common/node_remap.h"
#include "core/view/member.h"
#include "ipc/fs_load.h"
#include "job_failures.h"
#include "mount_faults.h"

#define CLIENTS_MAX	1024
#define MOUNTS_MAX	64

struct client_layer;

struct client_layer *client_new(const struct conf *, uint16_t self);
void	 client_free(struct client_layer *);
/* EV_CLIENT_OPEN, EV_CLIENT_DATA, EV_CLIENT_CLOSE, EV_MOUNT_ENDED. */
void	 client_event(struct client_layer *, const struct event *,
	    struct bus *);
/* NOTE_VIEW, NOTE_QUORUM, NOTE_LEASE (told to watchers), NOTE_PEER_* (the reasons of
   later views), and NOTE_REQUEST for M_WATCH_VIEWS and M_MOUNT*. */
void	 client_note(struct client_layer *, const struct note *, struct bus *);
/* Before a close, fails the last commands with EAGAIN.  libclusterd ignores a
   second result. */
void	 client_defer_commands(struct client_layer *, const char *why,
	    struct bus *);
/* The node leaves: every client is closed and gone. */
void	 client_close_all(struct client_layer *, const char *why, struct bus *);
/* Has a connected program joined a group or a level, or put a key that it owns? */
bool	 client_any_shares(struct client_layer *);
void	 client_close_gateways(struct client_layer *, struct bus *);
void	 client_close(struct client_layer *, uint64_t client, const char *why,
	    struct bus *);
/* Closes every client that uses a service, now or later; questions and commands go
   on.  why is a constant. */
void	 client_retire(struct client_layer *, const char *why, struct bus *);
/* New mounts are refused with this reason; with "" they are accepted again. */
void	 client_no_mounts(struct client_layer *, const char *why);
/* Nodes have come or gone in the configuration. */
void	 client_move(struct client_layer *, const struct node_remap *);
bool	 client_known(const struct client_layer *, uint64_t client);
/* Whose program it is; false: there is no such client. */
bool	 client_user(const struct client_layer *, uint64_t client, uint32_t *uid);
/* 0: there is no such client. */
uint32_t client_pid(const struct client_layer *, uint64_t client);
void	 client_check(const struct client_layer *);

/* The state that a mount reports every second. */
struct client_mount_state {
	uint64_t told;		/* us; 0: nothing, it is of before */
	char	 device[128];
	uint64_t size, free;	/* bytes */
	uint32_t journal;
	uint32_t waiting;	/* calls of programs */
	uint64_t waits;		/* us: the longest of them */
	uint64_t silent;	/* us: its disk does not answer */
	unsigned nturns;
	struct {
		uint64_t inode;	/* other nodes want it, too */
		uint32_t rate;	/* hand-overs a second */
	} turns[8];
};

/* For SHOW rows. */
struct client_mount {
	uint64_t client;
	uint32_t pid;
	char	 fs[64];
	char	 dir[256];
	uint64_t since;		/* us */
	bool	 ended;		/* the process; its last words may still come */
	struct client_mount_state state;
	struct mount_fault_list troubles;
	bool	 has_load;	/* an earlier mount.gfs reports none */
	struct fs_load load;
};
unsigned client_mounts(const struct client_layer *,
	    const struct client_mount **);

/* Does the parent still try to mount a volume there? */
bool	 client_is_missing(const struct client_layer *, const char *dir);

/* The faults of all mounts, one by one from 0 on; false: there are no more. */
bool	 client_fault(const struct client_layer *, size_t i, uint64_t now,
	    struct mount_fault_row *);

/* A node without a fence device whose fence clusterd-kdlm keeps requesting, or 0. */
uint16_t client_get_unfenceable(const struct client_layer *, uint64_t now);

/* JOB_FAILURES_MAX records; unused ones are zeroed. */
const struct job_failure *client_get_job_failures(const struct client_layer *);

unsigned client_count(const struct client_layer *);

#endif /* CORE_CLIENT_H */
