/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * clusterd-reserve(8).  A function that returns false has printed one line with
 * the cause on standard error.
 */

#ifndef FENCE_RESERVE_H
#define FENCE_RESERVE_H

#include <limits.h>

#include "base/compat.h"

enum {
	DISK_PATHS_MAX = 32,
	DISK_KEYS_MAX = 1023
};

/* Both known types let every host read, and only hosts with a key write. */
enum pr_type { PR_NONE = 0, PR_REGISTRANTS_ONLY, PR_ALL_REGISTRANTS, PR_OTHER };
enum pr_action { PR_REGISTER, PR_RESERVE, PR_PREEMPT, PR_CLEAR };
enum pr_result { PR_DONE, PR_CONFLICT, PR_UNSUPPORTED, PR_FAILED };

struct disk {
	char	 name[128];		/* for messages */
	char	 path[PATH_MAX];
	bool	 map;			/* of multipathd */
	bool	 registered;		/* by this incarnation, earlier */
	bool	 forgets;		/* it has refused to store keys */
	bool	 shared;		/* its initiator has another key */
	bool	 foreign;		/* another cluster uses it */
	uint32_t nsid;			/* 0: SCSI */
	unsigned npaths;		/* those that are up */
	int	 paths[DISK_PATHS_MAX];
	/* From the last pr_read(). */
	enum pr_type type;
	unsigned nkeys;
	uint64_t keys[DISK_KEYS_MAX];
};

/* pr.c: SCSI and NVMe commands. */
bool	 disk_fail(const struct disk *, const char *, ...) PRINTF_LIKE(2, 3);
bool	 pr_read(struct disk *);
/* other is the new key, or the victim's. */
enum pr_result pr_send(struct disk *, unsigned path, enum pr_action,
	    uint64_t key, uint64_t other);

/* disk.c.  table is the lock table of the disk's volume; NULL: any contents. */
bool	 disk_open(struct disk *, const char *device, const char *table);

/* multipath.c */
bool	 multipath_check(const struct disk *);
bool	 multipath_register(const struct disk *, uint64_t key);

/* keys.c.  key is this node's. */
enum key_status { KEY_PRESENT = 0, KEY_UNKNOWN = 1, KEY_MISSING = 2 };

bool	 keys_probe(struct disk *, uint64_t key);
bool	 keys_register(struct disk *, uint64_t key);
bool	 keys_reserve(struct disk *, uint64_t key);
bool	 keys_clear(struct disk *, uint64_t key);
bool	 keys_unfence(struct disk *, unsigned n, uint64_t key);
bool	 keys_fence(struct disk *, unsigned n, uint64_t key, uint64_t victim);
enum key_status keys_find(struct disk *, unsigned n, uint64_t key,
	    uint64_t target);

#endif /* FENCE_RESERVE_H */
