/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Decides which node replays a journal, by the kernel's control and mounted
 * locks.
 */

#ifndef GFS_RECOVER_CTL_H
#define GFS_RECOVER_CTL_H

#include "libgfs/common/fs.h"

int	 recover_init(struct gfs *);
void	 recover_exit(struct gfs *);	/* after the backend is gone */
/*
 * Waits until the backend told our slot, then for our turn to mount.
 * *first: nobody else has the volume mounted, we replay every journal.
 */
int	 recover_enter(struct gfs *, bool *first, char *why, size_t whylen);
/* The first mounter has replayed everything: others may come. */
int	 recover_first_done(struct gfs *);
/* From here on we replay the journals of those who die. */
int	 recover_start(struct gfs *);
/*
 * Waits until no journal awaits its replay; *dirty: one did.  An error: journal
 * *jid cannot be replayed here, and no other node does it.
 */
int	 recover_await(struct gfs *, bool *dirty, unsigned *jid);
void	 recover_stop(struct gfs *);
void	 recover_wake(struct gfs *);	/* fs->withdrawn changed */
/*
 * Replays one journal under its locks. EAGAIN: another node is at it.
 * EROFS: it is dirty, and we may not write.
 */
int	 recover_journal(struct gfs *, unsigned jid, bool *replayed);
/* Has that replayed a journal, perhaps before the mount could walk (U4)? */
bool	 recover_has_replayed(const struct gfs *);

#endif /* GFS_RECOVER_CTL_H */
