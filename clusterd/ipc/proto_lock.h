/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The values in the lock messages of proto.h. */

#ifndef PROTO_LOCK_H
#define PROTO_LOCK_H

/* Of M_PLOCK, and in the order. */
#define PL_EXCLUSIVE	0x01
#define PL_WAITS	0x02	/* if it cannot be had now */

enum pl_type {
	PL_LOCK = 1,
	PL_UNLOCK,
	PL_TEST,	/* who would be in the way? */
	PL_CANCEL	/* a request: in the order only */
};

/* Prefix of the lockspace that has the same members as one of the kernel. */
#define KERNEL_SPACE "dlm:"

/* The lockspace of `clustershell lock`.  No volume can have this name. */
#define JOB_SPACE	"clustershell:lock"
/* Members of this group may use that lockspace, through this socket. */
#define JOB_GROUP	"cluster-jobs"
#define JOB_SOCKET	"jobs.sock"
#define JOB_GRACE_MAX	3600000	/* ms */

#define LOCK_BATCH_MAX	64	/* messages of M_LOCK_BATCH or M_AST_BATCH */

/* Options of M_LS_OPTIONS. */
#define LS_FAIL_ABSENT	0x01	/* EHOSTDOWN instead of waiting for a fence */
#define LS_PERSISTENT	0x80	/* persistent locks, and adoption */

/* Flags of M_LS_JOIN.  A lockspace exists while it is kept or bound here. */
#define LS_OPEN_KEEP	 0x01	/* the node is a member until M_LS_RELEASE */
#define LS_OPEN_EXCL	 0x02	/* only if it does not exist */
#define LS_OPEN_EXISTING 0x04	/* only if it exists */
#define LS_OPEN_MODE	 0x08	/* the mode restricts who may join */
#define LS_OPEN_FLAGS	 0x0f

/* Of M_LS_OWNER: an owner that no other connection can name. */
#define OWNER_CONNECTION UINT64_MAX

/* How M_AST says that there is no lock: it has ended, or was not there. */
#define AST_OVER	1
#define AST_NONE	2

#endif /* PROTO_LOCK_H */
