/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * clusterd-reserve(8).  A function that returns false has left the cause in
 * disk_error.
 */

#ifndef FENCE_RESERVE_H
#define FENCE_RESERVE_H

#include <limits.h>

#include "base/buf.h"
#include "base/compat.h"
#include "config/conf_limits.h"

enum {
	DISK_PATHS_MAX = 32,
	DISK_KEYS_MAX = 1023
};

/* The keys of a cluster differ only in the node id (conf_key.h). */
#define KEY_NODE(key)	((unsigned)((key) & 0xffff))
#define KEY_CLUSTER(key) ((key) & ~UINT64_C(0xffff))

/* Both known types let every host read, and only hosts with a key write. */
enum pr_type { PR_NONE = 0, PR_REGISTRANTS_ONLY, PR_ALL_REGISTRANTS, PR_OTHER };
enum pr_action { PR_REGISTER, PR_RESERVE, PR_PREEMPT, PR_CLEAR };
enum pr_result { PR_FAILED = 0, PR_DONE, PR_CONFLICT, PR_UNSUPPORTED };
/* Each question includes those before it. */
enum pr_question { ASK_KEYS, ASK_NAMES, ASK_FEATURES, ASK_PROOF };
/* The command that removes a key (keys.10). */
enum pr_removal { REMOVAL_UNKNOWN = 0, REMOVAL_ABORTS, REMOVAL_PLAIN };

struct path {
	char	 name[32];		/* the kernel's, such as sdb */
	int	 fd;			/* -1: it is down */
	uint32_t nsid;			/* 0: SCSI */
	uint64_t initiator;		/* pr_hash_name(); 0: unknown */
	bool	 silent;		/* it is not asked again (paths.2) */
	bool	 keeps_victim;		/* after a removal (keys.9) */
	bool	 no_persistence;	/* it has refused to store keys */
	bool	 declined;		/* the disk itself gave PR_FAILED */
	bool	 declared_lio;		/* by the operator */
	enum pr_removal removal;
	char	 error[96];		/* of its last command that failed */
	/* ASK_KEYS */
	enum pr_result read;
	enum pr_type type;
	unsigned nkeys;
	uint64_t keys[DISK_KEYS_MAX];	/* sorted */
	/* ASK_NAMES: the registrations of iSCSI initiators. */
	unsigned nnames;
	struct {
		uint64_t key, initiator;
	}	 names[DISK_KEYS_MAX];
	/* ASK_FEATURES; false if unknown. */
	bool	 forgets;		/* its keys in a power failure */
	bool	 has_capabilities;	/* it has answered that question */
	bool	 stores_keys;		/* APTPL is in force */
	bool	 cannot_abort;
	/* ASK_PROOF */
	enum pr_result proof;		/* of a command that needs our key */
	enum pr_result trial;		/* of a preemption of nobody's key */
	bool	 caches;		/* the disk has a write cache */
	bool	 rescanned;		/* the kernel has read that again */
};

struct disk {
	char	 name[128];		/* for messages */
	char	 path[PATH_MAX];
	char	 kernel_name[32];
	const char *split[2];		/* two paths that disagree, or NULL */
	uint64_t users[CONF_NODES_MAX];	/* a reservation needs these keys */
	bool	 map;			/* of multipathd */
	bool	 registered;		/* by this incarnation, earlier */
	bool	 shared;		/* its initiator has another key */
	bool	 foreign;		/* another cluster uses it */
	unsigned wait;			/* seconds, if the device sets them */
	uint64_t deadline;		/* us of CLOCK_BOOTTIME; 0: none */
	unsigned nusers;
	unsigned npaths;		/* those that are up come first */
	struct path paths[DISK_PATHS_MAX];
};

/* Loops over the paths that have answered the last survey. */
#define PATH_FOREACH(p, d) \
	for ((p) = path_next(d, NULL); (p) != NULL; (p) = path_next(d, p))

/* pr.c: SCSI and NVMe commands.  other is the new key, or the victim's. */
enum pr_result pr_send(struct path *, enum pr_action, uint64_t key,
	    uint64_t other);
void	 pr_read_keys(struct path *);
void	 pr_read_names(struct path *);
void	 pr_read_features(struct path *);
enum pr_result pr_read_cache(struct path *);
uint64_t pr_hash_name(const char *, size_t);

/* lio.c: does that answer to an INQUIRY come from Linux's SCSI target? */
bool	 lio_matches_designators(struct rbuf *);
bool	 lio_matches_vendor(struct rbuf *);

/* sense.c: the errors of a disk in words. */
void	 sense_describe_scsi(struct path *, unsigned key, unsigned code);
void	 sense_describe_nvme(struct path *, unsigned status);

/* disk.c.  table is the lock table of the disk's volume; NULL: any contents. */
bool	 disk_open(struct disk *, const char *device, const char *table);
bool	 disk_is_down(const char *name);
/* Does the kernel take that device for one without a write cache? */
bool	 disk_omits_flushes(const char *kernel_name);
bool	 disk_rescan(const char *kernel_name);

/* multipath.c */
bool	 multipath_check(const struct disk *);
bool	 multipath_register(const struct disk *, uint64_t key, bool persist);
void	 multipath_reload(const struct disk *);

/* paths.c: calls path_ask() for all paths at once. */
void	 paths_ask(struct disk *, unsigned n, enum pr_question, uint64_t key);

/* survey.c.  key is this node's. */
extern char disk_error[512];

bool	 disk_fail(const struct disk *, const char *, ...) PRINTF_LIKE(2, 3);
void	 path_ask(struct path *, enum pr_question, uint64_t key);
struct path *path_next(struct disk *, struct path *);
unsigned path_count_key(const struct path *, uint64_t);
bool	 survey_check_answered(struct disk *);
/* Fails if a disk has no path that answers. */
bool	 survey_take(struct disk *, unsigned n, enum pr_question, uint64_t key);
/* The first path that lists the key, or NULL. */
struct path *survey_find_key(struct disk *, uint64_t);
/* The paths that have answered, or those of them that accept our key. */
unsigned survey_count_paths(struct disk *, bool accepting);
bool	 survey_has_key_per_path(const struct disk *);
bool	 survey_check_agreement(struct disk *);
bool	 survey_check_reserved(struct disk *);
bool	 survey_check_path_users(struct disk *, const struct path *,
	    uint64_t key);
bool	 survey_check_users(struct disk *, uint64_t key);
/* The id of another node with a key under that initiator, or 0. */
unsigned path_find_twin(const struct path *, uint64_t key, uint64_t initiator);
/* The same for the initiators under which any path lists the key. */
unsigned survey_find_twin(struct disk *, uint64_t key);

/* proof.c.  The values are exit codes; from UNSAFE on, the key is listed. */
enum proof_result {
	PROOF_PASSED = 0,
	PROOF_UNKNOWN,
	PROOF_NO_KEY,	/* no path lists the target's key */
	PROOF_UNSAFE,	/* a mount could lose data, or its test has failed */
	PROOF_REFUSED,	/* no path accepts our key */
	PROOF_PATH,	/* some path does not */
	PROOF_UNFIT,	/* a fence or a failover would fail */
	PROOF_FORGETS,	/* a restart of the array would lose keys or writes */
	PROOF_OLD_KEY	/* a removed node can write */
};

/* nodes says for each id whether the cluster has it; NULL: unknown. */
enum proof_result proof_run(struct disk *, unsigned n, uint64_t key,
	    uint64_t target, const bool *nodes);
/* These judge the last survey. */
bool	 proof_refresh_map(struct disk *);
bool	 proof_check_abort(struct disk *);
bool	 proof_check_persistence(struct disk *);

/* keys.c */
/* Does the last survey show our key, and a reservation on each path? */
bool	 keys_check_control(struct disk *, uint64_t key);
bool	 keys_probe(struct disk *, enum pr_question, uint64_t key);
bool	 keys_register(struct disk *, uint64_t key);
/* The same, after keys_probe() with ASK_NAMES. */
bool	 keys_register_probed(struct disk *, uint64_t key);
bool	 keys_reserve(struct disk *, uint64_t key);
bool	 keys_clear(struct disk *, uint64_t key);
bool	 keys_unfence(struct disk *, unsigned n, uint64_t key);

/* outcome.c.  Until outcome_track(), the next two functions do nothing. */
bool	 outcome_track(const char *dir, uint64_t key);
/* Before a command that can add a key; on false it must not be sent. */
bool	 outcome_open(void);
void	 outcome_close(bool answered);
/* PROOF_UNSAFE: outcome.2.  PROOF_UNKNOWN: another run has not ended. */
enum proof_result outcome_judge(void);

/* repair.c */
/* PROOF_UNSAFE: a disk is not reserved.  Otherwise as far as PROOF_NO_KEY. */
enum proof_result repair_check(struct disk *, unsigned n, uint64_t key);
bool	 repair_prepare(struct disk *, unsigned n, uint64_t key);
bool	 repair_register(struct disk *, unsigned n, uint64_t key);
bool	 repair_reserve(struct disk *, unsigned n, uint64_t key);

/* preempt.c */
/* Applies the device's keys "wait" and "lio" to an open disk. */
void	 preempt_configure(struct disk *, unsigned wait, bool lio);
/* The seconds that replace an abort, by the last survey; 0 without LIO. */
unsigned preempt_get_lio_wait(struct disk *, unsigned n);
bool	 preempt_fence(struct disk *, unsigned n, uint64_t key,
	    uint64_t victim);
/* As a fence, but also if the victim shares its initiator. */
bool	 preempt_remove(struct disk *, uint64_t key, uint64_t victim);

#endif /* FENCE_RESERVE_H */
