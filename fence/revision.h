/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Matches the engine's requests to configurations.  Engine and parent switch to
 * a new configuration at different moments, and requests name devices by index,
 * so each request carries its revision (fencing_revision()).
 *
 * revision.1  A request runs only under its own configuration.  One of an old
 *     revision is refused, and one of a future revision waits.
 * revision.2  No job of a new configuration starts while an agent of the old
 *     one runs, unless that agent cannot be killed.
 */

#ifndef FENCE_REVISION_H
#define FENCE_REVISION_H

#include "config/conf.h"
#include "ipc/proto.h"

struct loop;

/* A decoded M_FENCE_START. */
struct asked {
	uint32_t req;
	uint16_t node, device;
	enum fence_action action;
	uint64_t timeout_us, fail_time, inc;
	uint64_t revision; /* 0: not given */
	bool outvoted;
	uint32_t unkeyed;
};

void	 revision_init(struct loop *);
/* Takes over a configuration from the parent. */
void	 revision_conf(struct conf *);
void	 revision_ask(const struct asked *);
/* M_FENCE_SOON; ignored for another revision. */
void	 revision_soon(uint16_t node, uint16_t device, uint64_t revision);
/* Returns false if the request is not waiting here. */
bool	 revision_cancel(uint32_t req);
/* The engine has exited: drops all waiting requests. */
void	 revision_cancel_all(void);
/*
 * Switches on the recent victims of an engine that has exited.  It may not have
 * come to power_on, and the next quorum may need those nodes.
 */
void	 revision_resume(void);
/* A victim that was switched on again is no longer recent. */
void	 revision_note_success(uint32_t req);
/* Call at the end of each iteration of the event loop. */
void	 revision_turn(void);

#endif /* FENCE_REVISION_H */
