/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Shared by the five services.
 *
 * Requests, replies and events are C structures in this machine's byte order.
 * Most of their fields are aligned to 8 bytes.  The layouts are those of
 * corosync 3.1.
 */

#ifndef SERVICE_INTERNAL_H
#define SERVICE_INTERNAL_H

#include <sys/socket.h>

#include "service.h"

#define WIDE	_Alignas(8)

/* The values of cs_error_t. */
enum cs_error {
	CS_OK = 1,
	CS_ERR_TIMEOUT = 5,
	CS_ERR_TRY_AGAIN = 6,
	CS_ERR_INVALID_PARAM = 7,
	CS_ERR_BAD_HANDLE = 9,
	CS_ERR_BUSY = 10,
	CS_ERR_ACCESS = 11,
	CS_ERR_NOT_EXIST = 12,
	CS_ERR_NAME_TOO_LONG = 13,
	CS_ERR_EXIST = 14,
	CS_ERR_INTERRUPT = 16,
	CS_ERR_NO_RESOURCES = 18,
	CS_ERR_NOT_SUPPORTED = 19,
	CS_ERR_FAILED_OPERATION = 21,
	CS_ERR_NO_SECTIONS = 27,	/* the end of an iteration */

	/* These results of a handler are not sent. */
	REPLY_NONE = -1,	/* the handler replies, if at all */
	REPLY_HOLD = -2,	/* the request is offered again later */
	REPLY_SHORT = -3	/* the request is truncated */
};

enum { TRACK_CURRENT = 1, TRACK_CHANGES = 2, TRACK_CHANGES_ONLY = 4 };

struct request_header {
	WIDE int32_t	 id;
	WIDE int32_t	 size;
};

/* Of replies and events. */
struct header {
	WIDE int32_t	 id;
	WIDE int32_t	 size;
	WIDE int32_t	 error;
};

enum { ITERATORS_MAX = 16, TRACKS_MAX = 64 };	/* of one client */

enum shutdown_vote { VOTE_UNASKED = 0, VOTE_AWAITED, VOTE_YES, VOTE_NO,
	VOTE_REQUESTER };

struct client {
	LIST_ENTRY(client) entry;
	struct channel	*channel;
	enum service	 service;
	struct ucred	 cred;
	int32_t		 reply_id;	/* of the current request */
	struct query	*query;		/* it waits for the engine */
	void		*iterators[ITERATORS_MAX];	/* from malloc(3) */
	bool		 tracks;	/* quorum, votequorum, cfg */
	bool		 model_v1;	/* quorum */
	uint64_t	 context;	/* votequorum */
	enum shutdown_vote vote;	/* cfg */
	struct node_status *status;	/* cfg: being collected */
	struct membership *membership;	/* cpg */
	struct track	*key_tracks[TRACKS_MAX];	/* cmap */
};

/* A row of a service's table, whose index is the request's number. */
struct handler {
	/* The reader is positioned after the header. */
	enum cs_error	(*run)(struct client *, struct rbuf *);
	int32_t		 reply_id;
	bool		 root_only;
};

struct service_ops {
	const char	*name;
	const struct handler *handlers;
	size_t		 nhandlers;
	void		(*close)(struct client *);	/* optional */
};

extern const struct service_ops cpg_service, quorum_service,
    votequorum_service, cfg_service, cmap_service;

/* The votes in force.  They are the file's until the engine has answered. */
struct votes {
	uint32_t	 expected, needed;
	uint32_t	 flags;		/* of votequorum_getinfo(3) */
	bool		 two_node, waits_for_all, device_casts;
	uint32_t	 device;	/* votes of the quorum device */
	unsigned	 nnodes;
	struct {
		uint32_t id, votes;
	}		 nodes[CONF_NODES_MAX];
};

struct gateway {
	const struct conf *conf;
	uint64_t	 conf_version;	/* counts the different files */
	uint32_t	 self;
	struct rings	*rings;
	struct votes	 votes;
	struct loop_timer *shutdown_timer;
	void		(*stop)(void);
	LIST_HEAD(, client) clients[NSERVICES];
};

extern struct gateway gateway;

/* service.c */
/* Copies the next bytes to a variable.  False: the request is too short. */
#define TAKE(r, v)	(rbuf_bytes(r, &(v), sizeof(v)), !(r)->err)
/* Zeroes the padding, too. */
#define CLEAR(v)	memset(&(v), 0, sizeof(v))
/* Both fill in the header with which head begins. */
enum cs_error send_reply(struct client *, void *head, size_t,
	    const void *tail, size_t);	/* returns REPLY_NONE */
void	 send_event(struct client *, int32_t id, void *head, size_t,
	    const void *tail, size_t);
/* A reply that is only a header. */
void	 send_result(struct client *, enum cs_error);
/* A reply with one field. */
enum cs_error send_reply_u32(struct client *, uint32_t);
enum cs_error send_reply_u64(struct client *, uint64_t);
/* Replies with the handle of a copy of the state. */
enum cs_error iterator_new(struct client *, const void *state, size_t);
/* Reads a handle.  NULL: it is invalid. */
void	*iterator_take(struct client *, struct rbuf *);
enum cs_error iterator_finalize(struct client *, struct rbuf *);
/* Ends the wait for a command: logs a refusal, and replies. */
void	 finish_command(struct client *, const char *what, int error,
	    const char *text);
/* The n-th IP address of a node, as text, or NULL. */
const char *node_address(const struct conf_node *, unsigned n,
	    struct sockaddr_storage *);

/* cpg.c */
void	 cpg_changed(void *, const struct ring_member *, unsigned,
	    enum ring_reason);
void	 cpg_message(void *, const struct ring_message *);
void	 cpg_ring(void);
void	 cpg_free(void);

/* quorum.c */
void	 quorum_send_nodes(const struct ring_nodes *joined,
	    const struct ring_nodes *left);
void	 quorum_send_state(void);

/* votequorum.c */
void	 votes_from_conf(void);
/* Asks the engine, and then replies to the client, which may be NULL. */
void	 votes_refresh(struct client *);
/* Ends the wait for all nodes, and then replies to the client. */
enum cs_error votes_unblock(struct client *);
uint32_t votes_of(const struct conf_node *);
void	 votequorum_send_nodes(void);
void	 votequorum_send_state(void);

/* cfg.c */
void	 cfg_shutdown_timeout(void *);

/* cmap.c */
/* Updates the keys that describe the configuration and the ring. */
void	 cmap_publish(void);
/* NULL: the last reload has succeeded. */
void	 cmap_reload_error(const char *);
bool	 cmap_admits(const struct ucred *);
void	 cmap_free(void);

#endif /* SERVICE_INTERNAL_H */
