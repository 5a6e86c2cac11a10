/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The inside of group.h: for group*.c only. */

#ifndef CORE_GROUP_INTERNAL_H
#define CORE_GROUP_INTERNAL_H

#include "ipc/proto.h"
#include "group.h"
#include "core/common/fanout.h"

#define LOCAL_MAX 64 /* groups of one client, and as many that it leaves */
#define GROUP_GIVE_HEAD 19 /* bytes of GM_GIVE between its name and its data */
#define GROUP_REFUSE_HEAD 20 /* the same of GM_REFUSE, before its reason */
#define GROUP_WHY_MAX 255  /* bytes of the reason in GM_REFUSE */

/* Ordered messages of SVC_GROUP: u8 type, u64 client, then: */
enum group_msg {
	GM_JOIN = 1, /* str name; u8 flags, if any */
	GM_LEAVE,    /* str name */
	GM_SEND,     /* str name; blob */
	GM_GONE,     /* - : the client left every group */
	GM_GIVE,     /* str name; u16 node; u64 client; u32 round; u8 last; blob */
	GM_REFUSE    /* str name; u16 node; u64 client; u32 round; u32 errno;
			str why */
};

enum gstate {
	GS_NONE = 0, /* it has nothing to do with the group's state */
	GS_WANTS,    /* its giver was told, and has not given all of it */
	GS_HAS
};

struct gmember {
	struct svc_client who;
	enum gstate state;
	uint32_t round;	  /* while it wants: of the transfer */
	struct svc_client giver;
	bool started;	  /* in this step: its transfer, or its state */
};

/* What happened to a group, for its members. */
struct gchange {
	const struct gmember *joined; /* or NULL */
	enum group_why why;
	unsigned nleft;
	struct gmember left[GROUP_MEMBERS_MAX];
};

struct group {
	RB_ENTRY(group) entry;
	char name[GROUP_NAME_MAX + 1];
	uint64_t messages;
	uint32_t rounds; /* transfers of state so far */
	unsigned n;
	struct gmember m[GROUP_MEMBERS_MAX]; /* in the order of joining */
};

enum local_state {
	LOCAL_JOINING = 1,
	LOCAL_IN,
	LOCAL_LEAVING
};

/* A local client's place in a group. */
struct local {
	RB_ENTRY(local) entry;
	uint64_t client;
	uint32_t gid; /* the client's number of it */
	uint64_t asked; /* counts joins: the first of a name is in the order first */
	char name[GROUP_NAME_MAX + 1];
	enum local_state state;
	size_t inflight; /* bytes sent, not yet ordered */
	struct listener *ear; /* from its own join on */
};

RB_HEAD(group_tree, group);
RB_HEAD(local_tree, local);

struct group_layer {
	struct svc svc;
	struct group_tree groups;
	unsigned ngroups;
	struct local_tree locals;
	uint64_t joins; /* of local clients so far */
};

/* group.c */
struct local *local_find(struct group_layer *, uint64_t client, uint32_t gid);
/* The first local entry of a client, and the one after. */
struct local *local_first(struct group_layer *, uint64_t client);
struct local *local_next(struct group_layer *, struct local *);
void	 local_insert(struct group_layer *, struct local *);
void	 local_free(struct group_layer *, struct local *);
void	 local_say_left(const struct local *, struct bus *);
/* Its client has room again for len bytes more of a state. */
void	 local_say_taken(struct local *, size_t len, struct bus *);
/* The local entry a member's news go to, or NULL. */
struct local *local_of(struct group_layer *, const struct svc_client *,
	    const char *name);
int	 member_index(const struct group *, const struct svc_client *);

/* group_state.c */
/* Members changed: who wants state and from whom, then the view to all. */
void	 group_changed(struct group_layer *, struct group *,
	    const struct gchange *, struct bus *);
/* A piece of the state, in the order; from is its sender. */
void	 group_given(struct group_layer *, struct group *,
	    const struct svc_client *from, struct rbuf *, struct bus *);
/* There is no state for who waits: it is told so. */
void	 group_refused(struct group_layer *, struct group *,
	    const struct svc_client *from, struct rbuf *, struct bus *);
/* The part of the snapshot that is about states. */
void	 group_state_put(const struct group *, struct wbuf *);
void	 group_state_get(struct group *, struct rbuf *);
void	 group_state_check(const struct group *);

/* group_client.c; functions of struct svc_ops are given a void *. */
extern const struct svc_request group_requests[];
void	 group_client_gone(void *, uint64_t client, struct bus *);

#endif /* CORE_GROUP_INTERNAL_H */
