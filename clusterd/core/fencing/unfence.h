/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Unfencing: restores this node's write access to the shared disks.  SCSI
 * reservations and storage switches fence by removing that access, and it does
 * not return by itself.  So each incarnation requests it before it uses a disk.
 */

#ifndef CORE_UNFENCE_H
#define CORE_UNFENCE_H

#include "core/common/bus.h"
#include "ipc/proto.h"

struct unfence;

/*
 * used(arg, node, inc): has that incarnation used a lockspace?
 * fence_pending(arg, node): does a device still have to fence that node, does a
 * repair run, or is a member silent?  For node 0: can a lost node still write?
 */
struct unfence *unfence_new(const struct conf *, uint16_t self,
    bool (*used)(const void *, uint16_t, uint64_t),
    bool (*fence_pending)(const void *, uint16_t), const void *arg);
void	 unfence_free(struct unfence *);
/* NOTE_VIEW, NOTE_WEDGE, NOTE_SYNCED, NOTE_FENCED; posts NOTE_UNFENCED once,
   NOTE_KEY_DOUBTED and NOTE_KEYS_DUE. */
void	 unfence_note(struct unfence *, const struct note *, struct bus *);
/* EV_UNFENCED */
void	 unfence_finished(struct unfence *, uint32_t req, bool ok,
	    enum fence_proof, const char *text, struct bus *);
/* EV_FENCE_TESTED.  Returns false if the request was not ours. */
bool	 unfence_key_checked(struct unfence *, uint32_t req, bool ok,
	    enum fence_plug, const char *text, struct bus *);
/* As fencing_revised(); old is the previous configuration. */
void	 unfence_revised(struct unfence *, const struct conf *old,
	    struct bus *);
/* This incarnation has lost a fence (unfence.8). */
void	 unfence_concede(struct unfence *, struct bus *);
/* May a lost node have removed our key (unfence.6)? */
bool	 unfence_doubts_key(const struct unfence *);
void	 unfence_timer(struct unfence *, struct bus *);
uint64_t unfence_deadline(const struct unfence *);
/* The node may use lockspaces, and with them the disks. */
bool	 unfence_done(const struct unfence *);
/* The same, and no key of this node is in doubt, or still to be registered. */
bool	 unfence_is_idle(const struct unfence *);
/* As in NOTE_KEYS_DUE. */
uint32_t unfence_list_unkeyed(const struct unfence *);
/* Has this device unfenced us, or does it need no unfencing? */
bool	 unfence_has(const struct unfence *, unsigned device);
/* The last agent whose metadata has shown a storage fence, or NULL. */
const char *unfence_get_storage_agent(const struct unfence *);
/* The last failure and its device; NULL if there is none. */
const char *unfence_why(const struct unfence *, const char **device);

#endif /* CORE_UNFENCE_H */
