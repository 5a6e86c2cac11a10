/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* FUSE nodes, by which the kernel names inodes.  See fuse_node.c. */

#ifndef GFS_FUSE_NODE_H
#define GFS_FUSE_NODE_H

#include "attr_lease.h"
#include "fuse_mode.h"
#include "libgfs/ops/mmap_lease.h"

struct fuse_caller;
struct fuse_host;

/* A possible owner of file locks; see fuse_locks.c. */
struct locker {
	SLIST_ENTRY(locker) entry;
	uint64_t	 number;	/* the kernel's */
	uint64_t	 owner;	/* the lock manager's: number, or its alias */
	uint64_t	 fh;
	uint64_t	 start, end;	/* covers all its requests */
	bool		 whole;
	unsigned	 had;		/* the modes that it was granted */
	bool		 released;	/* unlock in flight, or abandoned */
	bool		 abandoned;	/* its unlock waits for writes */
};

struct fnode {
	RB_ENTRY(fnode)	 entry;		/* by key */
	TAILQ_ENTRY(fnode) lru;		/* awake or asleep, by last use */
	uint64_t	 key;		/* the node id, except for the root */
	uint64_t	 gen;
	struct ginode	*ip;		/* referenced; NULL while asleep */
	struct gfs_told	 told;		/* saved while asleep */
	uint64_t	 nlookup;	/* FORGET counts down */
	uint64_t	 place; /* parent's key; 0: none; own: unknown */
	RB_ENTRY(fnode)	 by_name;
	uint64_t	 name;		/* hash of its last name, or 0 */
	uint64_t	 calm;		/* us: earliest time for an offer */
	uint32_t	 nagain;	/* length of again */
	uint32_t	 task;		/* target of an open offer, or 0 */
	uint32_t	 asker;		/* task of the last request */
	unsigned	 pins;		/* requests that refer to it */
	unsigned	 opens;		/* open files and directories */
	unsigned	 writers;	/* those open for writing */
	LIST_ENTRY(fnode) writable;	/* while it has writers */
	uint32_t	 changer;	/* last task to resize it, or 0 */
	unsigned	 mappable;	/* open files with FH_MAPPABLE */
	unsigned	 users;		/* opens before fuse_cache_close() */
	unsigned	 cached_writers; /* mappable, with FH_CACHED */
	uint32_t	 cancelled;	/* the host's, at their last check */
	unsigned	 collectors;	/* fibers that await its writeback */
	unsigned	 writing;	/* writebacks in flight */
	unsigned	 written;	/* writebacks finished */
	int		 lost;		/* errno of a failed writeback */
	uint64_t	 lost_upto;	/* affects handles up to this one */
	uint64_t	 filled_upto;	/* the newest open file with a fill */
	bool		 had_fill;	/* on a local volume */
	bool		 listed;	/* fuse_listed.1 */
	bool		 inval_queue;
	struct attr_lease	 lease;		/* on shared volumes */
	struct fuse_mode	 mode;
	struct mmap_lease	*pages; /* on shared volumes, while open */
	TAILQ_ENTRY(fnode) inval_entry;	/* in fuse_host.inval_queue */
	SLIST_HEAD(, locker) lockers;	/* fuse_locks.c */
	uint32_t	*again;		/* tasks that retry execve(2) */
	struct fnode_link *link;	/* fuse_path.c; or NULL */
};

TAILQ_HEAD(fnode_list, fnode);

/* fuse_node.4 */
struct fnode_offer {
	uint32_t	 task;		/* 0: the offer is decided */
	uint64_t	 key, place;
	uint64_t	 left; /* old place, if the task may be inside */
	uint64_t	 until;		/* us: no offer before; 0: accepted */
};

struct fuse_nodes {
	RB_HEAD(fnode_tree, fnode) tree;
	struct fnode		*root;
	struct fnode		*last;		/* cache for fnode_of() */
	struct fnode_list	 awake, asleep;
	LIST_HEAD(, fnode)	 writable;	/* open for writing */
	RB_HEAD(fnode_names, fnode) names;	/* directories, if shared */
	struct fnode_offer	 offers[256];	/* hashed by task */
	uint64_t		 found[64];	/* fuse_path.c: last keys */
	unsigned		 nfound;
	size_t			 nawake, nasleep;
	size_t			 freed;		/* since the last trim */
	struct waitq		 wq;		/* wakes the reclaim fiber */
	bool			 tidying;	/* that fiber runs */
	bool			 prunes;	/* NOTIFY_PRUNE is supported */
};

/* Start returns 0 or ENOMEM.  Stop runs in a fiber after the last request. */
int	 fnodes_start(struct fuse_host *);
void	 fnodes_stop(struct fuse_host *);

/* NULL for an unknown id, but never for the nodes of the running request. */
struct fnode *fnode_of(struct fuse_host *, uint64_t id);
uint64_t fnode_id(const struct fuse_host *, const struct fnode *);
/* A key for fnode_next_twin(), which stays valid after the inode is freed. */
uint64_t fnode_key(const struct ginode *);
/* Iterates over the twins of key.  Starts from NULL, and ends with NULL. */
struct fnode *fnode_next_twin(struct fuse_host *, uint64_t key, struct fnode *);
bool	 fnode_has_twin(struct fuse_host *, uint64_t key);

/* fuse_mode.1: may a reply for this awake node have a cache timeout? */
static inline bool
fuse_mode_is_proven(const struct fnode *n)
{
	return n->mode.proven == gfs_told(n->ip).changes;
}

/* In a fiber: wakes the node, and pins it.  0 or an errno. */
int	 fnode_pin(struct fuse_host *, uint64_t id, struct fnode **);
void	 fnode_unpin(struct fuse_host *, struct fnode *); /* accepts NULL */

/*
 * Returns the inode's node and counts a lookup; consumes the reference.  in is
 * the directory where the task found the name, or NULL.  Returns NULL if out of
 * memory.
 */
struct fnode *fnode_get(struct fuse_host *, struct ginode *,
	    const struct fnode *in, const char *name, uint32_t task);
/* fuse_node.4: call in a fiber before fnode_get().  True if it slept. */
bool	 fnode_await_offer(struct fuse_host *, struct ginode *,
	    const struct fnode *in, uint32_t task);
/* In a fiber: finds the inode for an id from any mount, or returns ESTALE. */
int	 fnode_recall(struct fuse_host *, uint64_t id, struct ginode **);
/* Like fnode_get(), with exactly this id.  NULL if that is impossible. */
struct fnode *fnode_get_as(struct fuse_host *, struct ginode *, uint64_t id);
void	 fnode_forget(struct fuse_host *, struct fnode *, uint64_t n);

/* Records that the kernel renames an entry. */
void	 fnode_moved(struct fuse_host *, const struct fnode *from, const char *,
	    const struct fnode *to, const char *, bool exchange);
/* fuse_node.4: call in the fiber of each new request. */
void	 fnode_requested(struct fuse_host *, const struct fuse_caller *);

#endif /* GFS_FUSE_NODE_H */
