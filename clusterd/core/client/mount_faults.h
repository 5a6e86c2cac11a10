/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Faults of this node's mounts, for `health`: those that a mount reports, and
 * those that the parent derives from the states of the volumes.
 */

#ifndef CORE_MOUNT_FAULTS_H
#define CORE_MOUNT_FAULTS_H

#include "core/common/bus.h"
#include "ipc/proto.h"

#define MOUNT_FAULTS_MAX	16	/* per mount */
#define MOUNT_FAULTS_DEAD	32	/* remembered withdrawals */

struct mount_fault {
	char	 kind[16];
	uint64_t inode;		/* or 0 */
	uint64_t since;		/* us */
	char	 cause[200];
};

/* The faults of one registered mount. */
struct mount_fault_list {
	uint64_t	 heard;		/* us; 0: no further list is due */
	struct mount_fault	 withdrawn;	/* kind "": not withdrawn */
	bool		 served;	/* it has reported its state */
	unsigned	 n;
	struct mount_fault	 list[MOUNT_FAULTS_MAX];
};

struct mount_fault_row {
	char		 fs[64], dir[256];
	struct mount_fault	 trouble;
	char		 next[200];	/* the remedy, or "" */
};

/* The parent's last report, and the reasons of mounts that have withdrawn. */
struct mount_fault_history {
	unsigned		 nrows, nwithdrawn;
	struct mount_fault_row	 rows[VOLUME_FAULTS_MAX];
	struct mount_fault_row	 withdrawn[MOUNT_FAULTS_DEAD]; /* a ring */
};

/* M_MOUNT_TROUBLES.  Returns false, and changes nothing, if malformed. */
bool	 mount_faults_read(struct mount_fault_list *, struct rbuf *,
	    uint64_t now);
/* M_MOUNT_SAYS: mounts of all versions report a withdrawal in this way. */
void	 mount_faults_parse_log(struct mount_fault_list *, const char *line,
	    uint64_t now);
/* The daemon ends the mount, which then cannot report that cause. */
void	 mount_faults_note_close(struct mount_fault_list *, const char *why,
	    uint64_t now);
/* The mount's *i-th fault; if there is none, subtracts their number from *i. */
bool	 mount_faults_at(const struct mount_fault_list *, size_t *i,
	    uint64_t now, struct mount_fault *);

/*
 * Removes the path of a file from the cause of a fault, or from the text of an
 * event, of this kind.  Only administrators may see paths on volumes.
 */
void	 mount_faults_hide_path(const char *kind, char *text);

/* The mount on dir has exited. */
void	 mount_faults_ended(struct mount_fault_history *, const char *dir,
	    const struct mount_fault_list *);
/* M_VOLUME_FAULTS.  Its new faults become events. */
void	 mount_faults_replace(struct mount_fault_history *, struct rbuf *,
	    struct bus *);
/* Row i of that report, with the reason if the mount has withdrawn. */
void	 mount_faults_get_row(const struct mount_fault_history *, unsigned i,
	    struct mount_fault_row *);
bool	 mount_faults_is_missing(const struct mount_fault_history *,
	    const char *dir);

#endif /* CORE_MOUNT_FAULTS_H */
