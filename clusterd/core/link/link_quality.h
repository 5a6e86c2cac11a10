/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The ratings of paths; for link*.c only. */

#ifndef CORE_LINK_QUALITY_H
#define CORE_LINK_QUALITY_H

#include "link.h"
#include "wire.h"

struct path;
struct peer;

/* Misses against successes. */
struct score {
	unsigned	 level;
	unsigned	 streak;	/* successes in a row */
	bool		 poor;
};

struct path_quality {
	struct score	 beats, tests;
	uint64_t	 clean_from;	/* us; link_quality.4 */
	unsigned	 trouble;	/* lost or slow beats, in 1/65536 */
	uint64_t	 test_at;	/* us; of the unanswered test; or 0 */
	uint8_t		 rated;		/* the flags of the peer's last beat */
};

/* lost: the number of beats before this one that did not arrive. */
void	 quality_take_beat(struct link_layer *, struct peer *, struct path *,
	    const struct wire_beat *, unsigned lost);
uint8_t	 quality_get_flags(const struct link_layer *, const struct peer *,
	    const struct path *);
/* Called before each beat of a session. */
void	 quality_send_test(struct link_layer *, struct peer *, unsigned link,
	    struct bus *);
void	 quality_take_answer(struct link_layer *, struct path *,
	    const struct wire_probed *);
/* The peer has a new incarnation. */
void	 quality_restart(const struct link_layer *, struct path *);
/* For link_info.quality. */
const char *quality_get_name(const struct path *);
/* As either end rates it. */
bool	 quality_is_poor(const struct path *);
void	 quality_update(struct link_layer *, struct peer *, struct bus *);

#endif /* CORE_LINK_QUALITY_H */
