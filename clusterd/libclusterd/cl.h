/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* What the sources of libclusterd share; not installed. */

#ifndef CL_H
#define CL_H

#include "clusterd.h"
#include "ipc/msg.h"
#include "ipc/proto.h"

/* A message kept while a synchronous call waited for its own answer. */
struct cl_deferred {
	STAILQ_ENTRY(cl_deferred)	 entry;
	uint32_t			 type, id;
	size_t				 len;
	uint8_t				 data[];
};

struct cl_lock {
	RB_ENTRY(cl_lock)	 node;		/* in ls->locks, by lkid */
	struct cl_lockspace	*ls;
	uint32_t		 lkid;		/* our number */
	bool			 busy;		/* a request is in flight */
	bool			 unlocking;	/* ... which is an unlock */
	bool			 granted;	/* it has been */
	bool			 adopting;	/* the request is for an orphan */
	bool			 timed_out;	/* the request in flight */
	bool			 abandoned;	/* ... was its first: no more callbacks */
	uint64_t		 deadline;	/* of that request, us; or 0 */
	RB_ENTRY(cl_lock)	 by_deadline;
	void			(*ast)(void *, const struct cl_ast *);
	void			(*bast)(void *, enum cl_mode);
	void			*arg;
};

RB_HEAD(cl_lock_tree, cl_lock);
RB_HEAD(cl_deadlines, cl_lock);

/* cl_timeout.c */
struct cl_timeouts {
	int			 timer;		/* or -1: not needed yet */
	uint64_t		 armed;		/* or 0 */
	struct cl_deadlines	 locks;
};

struct cl_lockspace {
	LIST_ENTRY(cl_lockspace) entry;
	struct cl		*cl;
	uint32_t		 lsid;		/* our number */
	unsigned		 lvblen;
	unsigned		 options;
	bool			 flagged;	/* its join had flags */
	bool			 joined;	/* done() was called */
	bool			 ending;	/* leaving, or failed */
	uint32_t		 next_lkid;
	uint64_t		 owner;		/* as last sent */
	struct cl_lock_tree	 locks;
	LIST_HEAD(, cl_plock_ask) plocks;
	struct cl_lockspace_ops	 ops;
	void			*arg;
};

/* A state that is being given to a member, or the reason why it is not. */
struct cl_giving {
	STAILQ_ENTRY(cl_giving)	 entry;
	struct cl_group_request	 to;
	int			 error;		/* 0: data is a state */
	size_t			 len, off;	/* sent up to off */
	uint8_t			 data[];
};

struct cl_group {
	LIST_ENTRY(cl_group)	 entry;
	struct cl		*cl;
	uint32_t		 gid;
	size_t			 inflight;	/* sent and not seen in the order */
	size_t			 given;		/* ... of states */
	struct wbuf		 change;	/* of the view that comes next */
	/* Until the state is here, what comes after it is held. */
	bool			 syncing;
	bool			 given_up;	/* it leaves, and hears no more */
	uint32_t		 round;
	struct wbuf		 state;
	STAILQ_HEAD(, cl_deferred) held;
	size_t			 heldbytes;
	STAILQ_HEAD(, cl_giving) giving;
	struct cl_group_ops	 ops;
	void			*arg;
};

/* A request that will be answered by one message that carries its id. */
struct cl_ask {
	LIST_ENTRY(cl_ask)	 entry;
	uint32_t		 id;
	size_t			 bytes;		/* in cl->asked */
	cl_done_fn		 done;		/* one of them, or NULL */
	cl_kv_fn		 kv;
	void			*arg;
};

struct cl_plock_ask {
	LIST_ENTRY(cl_plock_ask) entry;
	uint32_t		 id;
	cl_plock_fn		 done;
	void			*arg;
	unsigned		 slot;		/* these two: cl_deleg.c */
	uint64_t		 sent;
};

struct cl_subscription {
	LIST_ENTRY(cl_subscription) entry;
	struct cl		*cl;
	uint32_t		 sid;
	struct cl_event_ops	 ops;
	void			*arg;
};

struct cl_level {
	LIST_ENTRY(cl_level)	 entry;
	struct cl		*cl;
	uint32_t		 lid;
	uint64_t		 round;		/* told last */
	unsigned		 step;		/* 0: done with it */
	bool			 owed;		/* that it is, when there is room */
	struct cl_level_ops	 ops;
	void			*arg;
};

struct cl_watch {
	LIST_ENTRY(cl_watch)	 entry;
	struct cl		*cl;
	uint32_t		 wid;
	bool			 once;
	struct cl_kv_ops	 ops;
	void			*arg;
};

struct cl_port {
	LIST_ENTRY(cl_port)	 entry;
	unsigned		 port;
	bool			 opening;	/* not answered yet */
	bool			 closed;	/* ... and not wanted any more */
	cl_dgram_fn		 fn;
	cl_done_fn		 done;
	void			*arg;
};

/* cl_lease.c; times of its own clock, us */
struct cl_lease {
	int			 timer;		/* or -1: nobody wants to know */
	uint32_t		 id;		/* of the question under way, or 0 */
	uint64_t		 asked;		/* ... or of the last one */
	uint64_t		 ask_at;	/* the next one; UINT64_MAX: never */
	uint64_t		 until;		/* 0: not held */
	uint64_t		 armed;
	bool			 told, held;	/* fn was, and what */
	void			(*fn)(void *, bool);
	void			*arg;
};

struct cl {
	struct msgchan		 chan;
	int			 epoll;		/* what cl_fd() returns */
	int			 wake;		/* eventfd: messages are deferred */
	bool			 woken;		/* ... since the last look */
	bool			 wants_write;
	bool			 dead;
	bool			 told;		/* ... by lost() */
	char			 why[200];	/* dead */
	char			 bye[200];	/* the daemon's reason to close */
	char			 said[1024];	/* the end of the last answer */
	uint32_t		 node;
	uint64_t		 client;
	char			 cluster[64];
	uint32_t		 next_id;
	uint32_t		 used_id;	/* the next one to skip */
	STAILQ_HEAD(, cl_deferred) deferred;
	LIST_HEAD(, cl_lockspace) lockspaces;
	LIST_HEAD(, cl_group)	 groups;
	unsigned		 giving;	/* states, and reasons, not sent yet */
	LIST_HEAD(, cl_subscription) subscriptions;
	LIST_HEAD(, cl_level)	 levels;
	LIST_HEAD(, cl_watch)	 watches;
	LIST_HEAD(, cl_port)	 ports;
	LIST_HEAD(, cl_ask)	 asks;
	size_t			 asked;		/* bytes of what is not answered */
	void			(*lost)(void *, const char *);
	void			*lost_arg;
	struct cl_view		*change;	/* its lists; or NULL */
	void			(*views)(void *, const struct cl_view *);
	void			*views_arg;
	struct cl_lease		 lease;
	struct cl_timeouts	 timeouts;
	struct wbuf		 batch;		/* of M_LOCK_BATCH, not sent yet */
	unsigned		 batched;	/* requests in it */
	bool			 batches;	/* the daemon has accepted HELLO_BATCHES */
	unsigned		 batch_depth;	/* of cl_batch_begin() */
	struct rbuf		 asts;		/* the rest of an M_AST_BATCH in chan.in */
	void			(*batch_begun)(void *);	/* of a mount, or NULL */
	void			*batch_arg;
	struct cl_deleg		*deleg;		/* of a mount, or NULL */
};

/* cl_open() with a socket that somebody else has connected, which it owns. */
int	 cl_adopt(int fd, struct cl **);
/* Sends; 0 or EAGAIN, ENOTCONN, EMSGSIZE. Frees w. */
int	 cl_send(struct cl *, uint32_t type, uint32_t id, struct wbuf *w);
/*
 * The same for the end of an object that is freed here: there is always room, since
 * nobody could ask for it again.
 */
int	 cl_send_end(struct cl *, uint32_t type, struct wbuf *w);
/*
 * Receives until a message that answers id comes, at most until the deadline
 * (ms, monotonic).  Others are deferred.  0, ETIMEDOUT or ENOTCONN.
 */
int	 cl_await(struct cl *, uint32_t id, int64_t deadline_ms,
	    struct msg *);
/*
 * What an M_RESULT says: its error (0: none), or EPROTO when it is malformed.
 * text may be NULL.
 */
int	 cl_result(const struct msg *, char *text, size_t textlen);
int64_t	 cl_now_ms(void);
/* cl_show() with another timeout.  cl_dispatch() discards a late answer. */
int	 cl_show_within(struct cl *, int timeout_ms, const char *what,
	    const char *arg,
	    bool (*row)(void *, const struct cl_field *, unsigned), void *);
/*
 * cl_ask.c: sends a request, frees w, and has done called with its result.
 * EAGAIN when more than the daemon would take is under way.
 */
int	 cl_ask(struct cl *, uint32_t type, struct wbuf *w, cl_done_fn,
	    void *arg);
/* The same for one that is answered by M_KV_DONE. */
int	 cl_ask_kv(struct cl *, uint32_t type, struct wbuf *w, cl_kv_fn,
	    void *arg);
bool	 cl_ask_message(struct cl *, const struct msg *);
void	 cl_ask_free_all(struct cl *);
/* Never 0, and never the id of an object or of an unanswered request. */
uint32_t cl_new_id(struct cl *);

/* One message from the daemon, by part; true if it was theirs. */
bool	 cl_member_message(struct cl *, const struct msg *);
bool	 cl_lease_message(struct cl *, const struct msg *);
/* What is due; and the connection has ended. */
void	 cl_lease_go_on(struct cl *);
void	 cl_lease_end(struct cl *);
/* Ends the lock requests whose time-out has come. */
void	 cl_timeout_go_on(struct cl *);
void	 cl_timeout_stop(struct cl_lock *);
/* There may be room again: what could not be sent goes now. */
void	 cl_group_go_on(struct cl *);
void	 cl_level_go_on(struct cl *);
bool	 cl_group_message(struct cl *, const struct msg *);
bool	 cl_lock_message(struct cl *, const struct msg *);
void	 cl_group_free_all(struct cl *);
bool	 cl_event_message(struct cl *, const struct msg *);
void	 cl_event_free_all(struct cl *);
bool	 cl_dgram_message(struct cl *, const struct msg *);
void	 cl_dgram_free_all(struct cl *);
bool	 cl_kv_message(struct cl *, const struct msg *);
void	 cl_kv_free_all(struct cl *);
/* Reads an entry; key has room for CL_KEY_MAX and a NUL. */
void	 cl_kv_get_entry(struct rbuf *, struct cl_kv_entry *, char *key);
bool	 cl_level_message(struct cl *, const struct msg *);
void	 cl_level_free_all(struct cl *);

/* cl_group.c: a message about a group, when its turn has come. */
void	 cl_group_handle(struct cl_group *, uint32_t type, struct rbuf *);
/* Above this the daemon refuses what a client sends to one group. */
#define CL_GROUP_INFLIGHT_MAX (512 * 1024)
/* What whole pieces of a state leave of that: for messages while one is given. */
#define CL_GROUP_BESIDE_MAX (CL_GROUP_INFLIGHT_MAX % (CL_MSG_MAX + 1))

/* cl_state.c: true: it was about the state, or it has been put aside. */
bool	 cl_state_message(struct cl_group *, const struct msg *, struct rbuf *);
/* The members now: nobody else is given a state any more. */
void	 cl_state_view(struct cl_group *, const struct cl_group_member *,
	    unsigned n);
void	 cl_state_free(struct cl_group *);
void	 cl_lock_free_all(struct cl *);
bool	 cl_plock_message(struct cl *, const struct msg *);
void	 cl_plock_free_all(struct cl_lockspace *);

/* cl_deleg.c: counts each file lock request from before it is sent. */
void	 cl_deleg_begin(struct cl_lockspace *, const struct cl_plock *,
	    struct cl_plock_ask *);
void	 cl_deleg_end(struct cl *, const struct cl_plock_ask *, bool answered);
void	 cl_deleg_free(struct cl *);

#endif /* CL_H */
