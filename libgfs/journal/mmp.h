/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Verifies that the device is the right disk, using the marks in our log
 * headers (ondisk.h).  mmp.c detects another cluster on the volume;
 * device_check.c detects a device that differs from the other members'.
 */

#ifndef GFS_MMP_H
#define GFS_MMP_H

#include "libgfs/common/fs.h"

/* This machine's id; 0 until it is computed.  Tests set it. */
extern uint32_t mmp_machine_id;

/*
 * For the first mounter of a shared volume, before any write.  Returns 0, or
 * EBUSY and a message if another cluster uses the volume.
 */
int	 mmp_first(struct gfs *, char *why, size_t whylen);
/*
 * mmp.1: the head, of n, that shows another cluster; or NULL.  stored is the
 * group that our cluster knows.
 */
const struct log_header *mmp_foreign(struct log_header *, unsigned n,
	    const char *table, uint64_t stored);
/* mmp.10: the machine that wrote the mark; 0 if the mark names none. */
uint32_t mmp_find_writer(const struct log_mark *);
/* mmp.10: the group of a member's crashed mount, or else stored. */
uint64_t mmp_known_group(struct log_header *, unsigned n, const char *table,
	    uint64_t stored, bool (*is_member)(void *, uint32_t), void *);
/* Is the journal being written, regardless of its lock?  May take seconds. */
bool	 mmp_journal_active(struct gfs *, unsigned jid);
/* For later mounters.  theirs is the result of device_check_join(). */
int	 mmp_join(struct gfs *, const struct log_mark *theirs);

/*
 * Call before writing; rate-limited.  Withdraws the mount and returns EIO if
 * another mount has written to its journal.
 */
int	 mmp_check_journal(struct gfs *);

/* jindex.c: the mark for a journal's headers; session is 0 if there is none. */
struct log_mark *jindex_mark(struct journal *);
/* The time of the last mmp_check_journal(); 0 before our first header. */
uint64_t *jindex_checked_at(struct journal *);
/* Caches a journal's head for one use, after which the head changes. */
void	 jindex_keep_head(struct journal *, const struct log_header *);
bool	 jindex_take_head(struct journal *, struct log_header *);

/*
 * device_check.c, for later mounters.  Returns 0 and a member's mark if that
 * member's newest header is on our device; 0 with theirs->session 0 if no
 * member can answer; or ENXIO and a message if the device differs.
 */
int	 device_check_join(struct gfs *, struct log_mark *theirs, char *why,
	    size_t whylen);
/* Call after log_start(): answers the checks of other nodes from now on. */
int	 device_check_start(struct gfs *);
void	 device_check_stop(struct gfs *);	/* before the log stops */
/* Fails with a message if the device is smaller on any node that answers. */
int	 device_check_sizes(struct gfs *, uint64_t size, char *why,
	    size_t whylen);
/* For glops.c: answers another node's check. */
int	 device_check_answer(struct glock *);

/* The same answer, of LM_LVB_LEN bytes, for a tool on this node. */
int	 device_check_sign(struct gfs *, uint8_t *answer);
/*
 * For such a tool, after mount_inspect().  0: the mount with this journal uses
 * our device; ENXIO: its header is not there; else there is no verdict.
 */
int	 device_check_verify(struct gfs *, unsigned jid, const uint8_t *answer);

/* log.c: forces out a log header, and returns its position. */
int	 log_sign(struct gfs *, uint64_t *seq, uint32_t *blkno);

#endif /* GFS_MMP_H */
