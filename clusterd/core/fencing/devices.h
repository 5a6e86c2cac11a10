/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests of fence devices: can each node use each device against each of its
 * targets, before it has to?  A test logs in and queries the plug's state; it
 * switches nothing.  Every member knows all results.
 */

#ifndef CORE_DEVICES_H
#define CORE_DEVICES_H

#include "core/common/node_remap.h"
#include "core/view/member.h"
#include "ipc/proto.h"

#define DEVICES_PAIRS_MAX 4096	/* further pairs are not tested */
#define DEVICES_TEXT	  128
/* In the number of any test that looks for a key that we have registered. */
#define OWN_KEY_REQ	  (UINT32_C(1) << 28)

struct devices;

struct devices *devices_new(const struct conf *, uint16_t self, uint64_t inc);
void	 devices_free(struct devices *);
/* armed(arg, node, inc): the incarnation's announced watchdog timeout, or 0. */
void	 devices_watchdogs(struct devices *,
	    uint64_t (*armed)(const void *, uint16_t, uint64_t),
	    const void *arg);
/* has(arg, device): has the device unfenced our incarnation? */
void	 devices_write_access(struct devices *, bool (*has)(const void *,
	    unsigned), const void *arg);
/* is_fencing(arg): do devices still have to fence a node? */
void	 devices_watch_fences(struct devices *,
	    bool (*is_fencing)(const void *), const void *arg);
/* The result of this node's last test of that target by driver: reservation. */
enum fence_plug devices_get_access(const struct devices *, uint16_t target);
/* Has this node's last test of itself found its key or a reservation gone? */
bool	 devices_know_loss(const struct devices *);
/* Tests the device with driver: reservation soon, if there is one. */
void	 devices_test_reservation(struct devices *, struct bus *);
/* Repeats those tests soon, unless this node's has the result of a proof. */
void	 devices_compare_access(struct devices *, enum fence_plug,
	    struct bus *);
/*
 * NOTE_VIEW, NOTE_WEDGE, NOTE_SYNCED, NOTE_ORDERED of SVC_FENCE, NOTE_REQUEST
 * (CMD_FENCE_TEST), NOTE_CLIENT_GONE.
 */
void	 devices_note(struct devices *, const struct note *, struct bus *);
/* EV_FENCE_TESTED */
void	 devices_tested(struct devices *, uint32_t req, bool ok,
	    enum fence_plug, const char *text, struct bus *);
/* EV_FENCE_TESTED with req 0: this node cannot acknowledge a fence request. */
void	 devices_cannot_ack(struct devices *, const char *why, struct bus *);
/* As fencing_move(). */
void	 devices_move(struct devices *, const struct node_remap *);
/* As fencing_revised().  The results of unchanged pairs are kept. */
void	 devices_revised(struct devices *, const struct conf *old,
	    struct bus *);
void	 devices_timer(struct devices *, struct bus *);
uint64_t devices_deadline(const struct devices *);
void	 devices_check(const struct devices *);

/* One node's result for one device and target. */
struct device_test {
	uint16_t	 by;		/* the node that tested */
	uint16_t	 device;	/* index into conf.devices */
	uint16_t	 target;	/* node id */
	bool		 known;		/* it was tested */
	bool		 ok;
	enum fence_plug	 plug;
	uint64_t	 when;		/* us; for other nodes a lower bound */
	const char	*text;		/* why it failed, or a warning */
};
/*
 * The result of a node, by conf index, for the i-th pair.  Returns false after
 * the last pair, or if the node is not in the view.
 */
bool	 devices_get(const struct devices *, unsigned who, unsigned i,
	    uint64_t now, struct device_test *);
/* The first failed test of any member; false if none is known. */
bool	 devices_broken(const struct devices *, uint64_t now,
	    struct device_test *);
/* Does arg match the test?  arg is "", a device name or a target name. */
bool	 devices_match(const struct conf *, const struct device_test *,
	    const char *arg);
/* Would a new registration of the tester's key cure this result? */
bool	 plug_lacks_key(enum fence_plug);
/* Does a node's test of itself show its key or a reservation gone? */
bool	 plug_shows_loss(enum fence_plug, const char *text);
const char *plug_name(enum fence_plug);

#endif /* CORE_DEVICES_H */
