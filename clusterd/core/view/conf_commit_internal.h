/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The inside of conf_commit.h: for conf_commit*.c only. */

#ifndef CORE_CONF_COMMIT_INTERNAL_H
#define CORE_CONF_COMMIT_INTERNAL_H

#include "conf_commit.h"

/* A node's configuration status, as it sends it to its peers. */
struct conf_status {
	uint64_t	 base;		/* epoch of its last primary view */
	bool		 primary;	/* it is in that view now */
	struct revision	 now;
	/* It has voted for `next', and applies it if the next view does. */
	bool		 ready;
	uint8_t		 next[REVISION_ID];
	uint8_t		 pending;	/* enum pending */
	bool		 has_sig;	/* it has its text's signature */
	/* Zeros from an older version. */
	bool		 tentative, waits, probes; /* struct conf_commit_file */
	uint8_t		 started[REVISION_ID];
	uint8_t		 meaning[REVISION_ID];	/* of a text with number 0 */
};

/* Ordered messages, beside those of quorum_internal.h: u8 type, then: */
enum conf_commit_msg {
	/*
	 * u32 request; u8 dry run; id that it follows; u32 number, length,
	 * offset; blob; with FEATURE_SIGNED, the signature if there is one
	 */
	RM_TEXT = 0x40,
	RM_VOTE,	/* u64 epoch, seq; u8 state; u8 yes; str why not */
	RM_END
};

struct conf_commit_peer {
	uint16_t	 node;		/* 0: free */
	uint64_t	 inc;
	bool		 up;
	bool		 supported;		/* it has FEATURE_REVISE */
	bool		 sigs;		/* it has FEATURE_SIGNED */
	bool		 is_0_7;	/* it has FEATURE_0_7 */
	bool		 has_ours;		/* it has our current status */
	bool		 known;		/* we have its status */
	bool		 compatible;		/* as of conf_commit_settle() */
	bool		 warned;		/* the mismatch is logged */
	struct conf_status	 st;
};

enum proposal_state {
	PR_NONE = 0,
	PR_RECEIVING,	/* its pieces are arriving */
	PR_VOTING,	/* the members validate it */
	PR_APPLIED	/* applied; the members store it */
};

#define CONF_COMMIT_WHY	200	/* bytes of a member's reason */
#define CONF_COMMIT_ANSWER	1000 /* longest answer that all clients take */

/* Sets of members have one bit per index in the view. */
struct refusals {
	uint64_t	 members;	/* all that voted no */
	uint64_t	 copy;		/* those that need a copy of the file */
	unsigned	 n;
	struct {
		uint64_t members;
		char	 why[CONF_COMMIT_WHY];
	}		 v[8];
};

struct proposal {
	enum proposal_state state;
	uint16_t	 node;		/* the proposer */
	uint64_t	 inc;
	uint32_t	 ask;		/* the proposer's request number */
	uint64_t	 epoch, seq;	/* of its first piece: its identity */
	bool		 dry;		/* dry run: validate only */
	bool		 leaves_keys;	/* of a removed node, on the disks */
	uint32_t	 number;	/* its revision number */
	uint8_t		*text;		/* owned */
	size_t		 len, total;
	uint8_t		 id[REVISION_ID];
	uint8_t		 sig[SIG_LEN];
	uint32_t	 req;		/* our request to the parent */
	const struct conf *conf;	/* parsed, if we can use it */
	bool		 sent;		/* we have voted in this state */
	uint64_t	 deadline;	/* we vote no after this */
	uint64_t	 answers;	/* members that have voted */
	struct refusals	 noes;
	uint16_t	 warner;	/* the first yes with a text; 0: none */
	char		 warning[CONF_COMMIT_WHY];
};

enum join_state {
	JOIN_NONE = 0,
	JOIN_FETCH,	/* a peer was asked for its text */
	JOIN_CHECK	/* the parent validates that text */
};

/* Fetching the cluster's text after this node was away. */
struct join {
	enum join_state	 state;
	uint16_t	 node;
	uint64_t	 inc;
	uint64_t	 base;
	struct revision	 rev;
	uint8_t		*text;		/* owned */
	size_t		 len;
	uint32_t	 req;
	uint64_t	 deadline;
	uint64_t	 retry_at;	/* after a refusal */
};

/* A change that a local client, or the parent, has requested. */
struct request {
	uint8_t		*text;		/* owned; NULL: there is no request */
	size_t		 len;
	uint8_t		 id[REVISION_ID], meaning[REVISION_ID], sig[SIG_LEN];
	uint8_t		 after[REVISION_ID];	/* conf_commit.10, or 0 */
	struct revision	 found;		/* in force when it arrived */
	bool		 dry;
	bool		 timed;		/* a rollback after the timeout */
	bool		 proposed;	/* submitted to the order */
	uint32_t	 number;	/* counts the proposals of this node */
	uint32_t	 msgid;
	uint64_t	 client;
	char		 file[REVISE_FILE], advice[REVISE_ADVICE];
};

struct conf_commit {
	const struct conf	*conf;
	uint64_t		 inc;
	uint8_t			*text;		/* owned; in force */
	size_t			 len;
	uint8_t			 hash[REVISION_ID]; /* of the text */
	uint8_t			 sig[SIG_LEN];	/* opaque to the core */
	struct conf_status		 st, sent; /* ours, and as last sent */
	struct view		 view;		/* the last primary one */
	struct proposal		 p;
	struct join		 join;
	uint32_t		 req;		/* last request to the parent */
	uint16_t		 self;
	bool			 on;
	bool			 was_primary; /* was in a primary view */
	bool			 synced;
	bool			 wedged;	/* the view is ending */
	bool			 storing;	/* the parent stores a name */
	bool			 start_void; /* see conf_commit_join.2 */
	uint64_t		 tried;		/* view of the last such try */
	struct conf_commit_file	 file;
	uint64_t		 switch_at; /* 0: not set; UINT64_MAX: never */
	bool			 reuses;	/* see conf_commit_join.4 */
	bool			 switched;	/* this incarnation exits */
	uint16_t		 refused;	/* node with an unusable text */
	char			 why[400];
	struct request		 q;
	struct conf_commit_peer	 peers[CONF_NODES_MAX];
};

/* conf_commit.c */
void	 conf_commit_hash(uint8_t id[REVISION_ID], const void *text,
	    size_t len);
bool	 conf_commit_same(const uint8_t a[REVISION_ID],
	    const uint8_t b[REVISION_ID]);
bool	 conf_commit_none(const uint8_t id[REVISION_ID]);	/* all zeros */
uint8_t	*conf_commit_copy(const void *, size_t);
void	 conf_commit_order(const struct wbuf *, struct bus *);
/* Makes the running text a revision with this epoch and number. */
void	 conf_commit_name(struct conf_commit *, const struct revision *,
	    struct bus *);
/* Asks the parent to validate a text.  Returns the request's number. */
uint32_t conf_commit_validate(struct conf_commit *, uint16_t from,
	    const void *text, size_t len, const uint8_t sig[SIG_LEN],
	    struct bus *);

/* conf_commit_request.c */
void	 request_new(struct conf_commit *, const struct event *, struct bus *);
void	 request_poll(struct conf_commit *, struct bus *);
/* Completes the request, if there is one. */
void	 request_answer(struct conf_commit *, int error, const char *,
	    struct bus *);

/* conf_commit_refusal.c */
void	 refusals_add(struct refusals *, unsigned member, const char *why);
/* Appends the refusals of the proposal to text, which has at most 150 bytes. */
void	 refusals_put(const struct conf_commit *,
	    char text[CONF_COMMIT_ANSWER]);

/* conf_commit_peer.c */
void	 conf_commit_peer_note(struct conf_commit *, const struct note *,
	    struct bus *);
/* Our status or a peer's; NULL if unknown. */
const struct conf_status *conf_commit_status(const struct conf_commit *,
	    uint16_t node);
/* Acts on a change of our status or a peer's. */
void	 conf_commit_settle(struct conf_commit *, struct bus *);
void	 conf_commit_get_revision(struct rbuf *, struct revision *);
void	 conf_commit_fetch(uint16_t node, struct bus *); /* requests its text */
/* Our file has changed, so old-version peers must repeat the handshake. */
void	 conf_commit_reset_old(const struct conf_commit *, struct bus *);

/* conf_commit_join.c */
void	 conf_commit_join_poll(struct conf_commit *, struct bus *);
void	 conf_commit_join_text(struct conf_commit *, const struct note *,
	    struct rbuf *, struct bus *);
void	 conf_commit_join_checked(struct conf_commit *, const struct event *,
	    struct bus *);
void	 conf_commit_join_lost(struct conf_commit *, uint16_t node);
/* Would a adopt the text of b? */
bool	 conf_commit_follows(const struct conf_status *a,
	    const struct conf_status *b);

#endif /* CORE_CONF_COMMIT_INTERNAL_H */
