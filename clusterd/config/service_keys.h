/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The keys through which the service runners of all members choose a node for
 * each service.  The keys only choose; the service's lock protects.
 *
 * service_keys.1  A report counts only for the incarnation that wrote it.
 * service_keys.2  No node may lock until each member has reported on the
 *     present entry.  So each has loaded the guards, has released what an
 *     earlier entry had, and has offered its stored wish.
 * service_keys.3  No node may lock while a member holds the service or is stuck
 *     with a part of it, or while the wish is "stop" or is being replaced.
 * service_keys.4  The best spare is chosen once all members have the same wish.
 *     If it does not ask for the lock within 30 seconds, all spares do.
 * service_keys.5  A failed node is no spare until an operator's wish, or until
 *     the service has run, or has had no spare, for 15 minutes.  If the service
 *     had been running there, the node waits only 2 seconds without a spare,
 *     and twice as long after each further failure.
 * service_keys.6  A halt and a hold are "stop" to each node but the holder.
 *     Only the keeper of a hold may lock meanwhile.
 * service_keys.7  Both values have a fixed size, so a full store accepts each
 *     change.  Version 0.3.0 writes them without their tails.
 * service_keys.8  No spare locks while a member has the copy of a guest.
 * service_keys.9  A spare with a doubt about a guest ranks after the others,
 *     and one without the memory last, unless a cold move names it.  Version
 *     0.5.0 would choose another node, so such a member suspends this rule.
 * service_keys.10  No node may lock while a member reports that the key
 *     failover has not taken effect there (runner_failover.c).
 *
 * clusterd-protocol(7), section 8.8.
 */

#ifndef SERVICE_KEYS_H
#define SERVICE_KEYS_H

#include "ipc/reason.h"
#include "conf_service.h"

/* The lockspaces.  The second has the guests with failover: reservation. */
#define SERVICE_SPACE	"clusterd:services"
#define GUEST_SPACE	"clusterd:guests"
/* The wish is PREFIX NAME, and a report PREFIX NAME/NODE-ID. */
#define SERVICE_PREFIX	"clusterd.service/"
/* An ephemeral key of `standby`: the node with this id accepts no guest. */
#define SERVICE_VACATE_KEY SERVICE_PREFIX ".vacate/%u"
#define SERVICE_KEY_LEN	64
#define SERVICE_TEXT	200
#define SERVICE_BRIEF	128
#define SERVICE_VALUE_MAX 768
#define SERVICE_REPORT_LEN 728
#define SERVICE_ROUND_US UINT64_C(900000000)
/* So many starts or stops begin at once; the next wait at most this long. */
#define SERVICE_TASKS_MAX 8
#define SERVICE_TURN_US	UINT64_C(2000000)
/* A runner that has shown no progress for so long proves nothing. */
#define SERVICE_PROOF_US UINT64_C(60000000)

/* These numbers are sent and stored. */
enum wish_verb { WISH_START = 0, WISH_STOP, WISH_MOVE };
enum wish_pause { PAUSE_NONE = 0, PAUSE_HALT, PAUSE_HOLD };
/* These are only sent, so a full stop leaves the pause as it was. */
enum wish_resume { RESUME_NONE = 0, RESUME_ASKED, RESUME_FAILED };

/* The last command of an operator, or note of a runner.  All zero: none. */
struct service_wish {
	uint64_t	 serial;
	enum wish_verb	 verb;
	uint16_t	 node;		/* of the last move; 0: none */
	enum wish_pause	 pause;		/* only with WISH_STOP */
	uint16_t	 keeper;	/* the holder when the pause began */
	uint64_t	 command;	/* the serial of the last command */
	uint16_t	 fenced;	/* the victim of on_stuck; 0: none */
	uint64_t	 fenced_inc;	/* its incarnation */
	enum wish_resume resume;	/* the keeper's try to end the pause */
	/* These are for guests, and are only sent. */
	uint16_t	 target;	/* of a migration, until it has ended */
	bool		 prefers;	/* its success sets node */
	uint16_t	 origin;	/* a standby has moved it from there */
};

/* A node's part in a migration; see services/runner_move.c.  They are sent. */
enum move_phase {
	MOVE_NONE = 0,
	MOVE_QUEUED, MOVE_OFFERED, MOVE_SENDING, MOVE_ABORTING, MOVE_COPIED,
	MOVE_ASKING, MOVE_RECEIVING, MOVE_ARRIVED,	/* on the target */
	MOVE_SENT, MOVE_FAILED, MOVE_DONE		/* the results */
};

/* Sets of phases.  The order of the numbers is not that of the steps. */
#define PHASE(name)	(1U << MOVE_##name)
#define PHASES_SOURCE	(PHASE(OFFERED) | PHASE(SENDING) | PHASE(ABORTING) | \
			    PHASE(COPIED))
#define PHASES_TARGET	(PHASE(ASKING) | PHASE(RECEIVING) | PHASE(ARRIVED))
#define PHASES_AT_REST (PHASE(NONE) | PHASE(SENT) | PHASE(FAILED) | PHASE(DONE))
#define IS_IN(value, set) (((set) >> (value) & 1) != 0)

struct service_move {
	enum move_phase	 phase;
	uint16_t	 peer;
	uint64_t	 serial;	/* of the command */
	uint8_t		 percent;	/* of the copy */
	uint64_t	 deadline;	/* of the phase; it is not sent */
};

/* These numbers are sent.  From SERVICE_STARTING on a node is the holder. */
enum service_state {
	SERVICE_IDLE = 0,
	SERVICE_LOCKING,
	SERVICE_STARTING,
	SERVICE_RUNNING,
	SERVICE_HALTED,		/* another program has stopped a unit */
	SERVICE_STOPPING,
	SERVICE_STUCK
};

/* These numbers are sent. */
enum stop_outcome {
	STOP_CLEAN = 0,
	STOP_KILLED,		/* a process has outlasted its timeout */
	STOP_FAILED		/* the work of a unit may go on */
};

/* A node's findings about a guest.  These bits are sent. */
enum guest_finding {
	GUEST_KEEPS_RECORD = 1 << 0,	/* each node from 0.6.0 on */
	GUEST_IS_FLAWED = 1 << 1,	/* its obstacle applies to all nodes */
	GUEST_IS_OUTDATED = 1 << 2,	/* ... and is guest_disks.1 */
	/* The detail explains the last of these. */
	GUEST_HAS_DOUBT = 1 << 3,	/* also with the next two */
	GUEST_LACKS_MEDIUM = 1 << 4,
	GUEST_LACKS_MEMORY = 1 << 5,
	GUEST_IS_UNRECORDED = 1 << 6,
	GUEST_IS_DOWN = 1 << 7
};

struct service_report {
	uint64_t	 incarnation;
	uint64_t	 revision;	/* conf_service_revision() */
	uint64_t	 serial;	/* of the node's wish */
	uint32_t	 round;		/* a higher one clears "failed" */
	uint32_t	 starts;
	enum service_state state;
	bool		 failed;	/* the service has failed here */
	bool		 mounting;	/* it awaits only a volume, or ready */
	bool		 unsaved;	/* the wish is not on its disk */
	char		 obstacle[SERVICE_TEXT];	/* "": the node is ready */
	char		 error[SERVICE_TEXT];		/* the last one */

	bool		 extended;	/* decoded: it has the fields below */
	uint8_t		 beat;		/* changes while the runner lives */
	enum stop_outcome outcome;	/* of the node's last release */
	uint8_t		 crashes;	/* recent failures while running */
	bool		 retries;	/* the last failure was one of those */
	bool		 stale;		/* systemd does not answer */
	bool		 outside;	/* a main process left the slice */
	bool		 fenceable;	/* on_stuck may fence this node */
	bool		 unguarded;	/* a unit needs no lock to start */
	char		 distrust[SERVICE_BRIEF]; /* why a program is not run */
	/* The last line of a failed check; only administrators may see it. */
	char		 output[SERVICE_BRIEF];
	/* Releases and restarts without a command; error has the cause. */
	uint32_t	 interruptions;
	bool		 resumes;	/* the runner obeys RESUME_ASKED */
	bool		 unchecked;	/* running, but no check has passed */
	struct service_move move;
	enum reason	 reason;	/* of the obstacle */
	uint8_t		 guest;		/* enum guest_finding */
	char		 detail[SERVICE_TEXT];	/* cut to fit */
};

struct service_member {
	uint16_t	 node;
	uint64_t	 incarnation;
	struct service_report report;	/* all zero: there is none */
};

/* Each pointer is to a member, or NULL. */
struct service_place {
	const struct service_member *holder;
	const struct service_member *stuck;
	const struct service_member *receiver;	/* service_keys.8 */
	const struct service_member *silent;	/* on the entry or the wish */
	const struct service_member *best;	/* the first of the spares */
	/* Preferred to best, and perhaps ready in a moment. */
	const struct service_member *mounting;
	const struct service_member *old;	/* runs version 0.3.0 */
	const struct service_member *unaware;	/* of enum guest_finding */
	const struct service_member *unsettled;	/* service_keys.10 */
	bool		 open;			/* a spare may lock */
	uint32_t	 round;			/* the highest */
};

/* A runner's own timers for one service, in microseconds; they start zeroed. */
struct service_timers {
	uint64_t	 open_since;
	uint64_t	 steady_since;	/* it runs, or no node can run it */
	bool		 runs;
};

const char *service_name_space(enum conf_failover);
/* Is this one of those two lockspaces? */
bool	 service_is_space(const char *name);
/* Must a start wait while this lockspace waits for a fence?  See runner.4. */
bool	 service_needs_space(const struct conf_service *, const char *name);
/* With node 0, the key of the wish. */
void	 service_name_key(char key[SERVICE_KEY_LEN], const char *service,
	    uint16_t node);
/* The reverse; false for any other key. */
bool	 service_parse_key(const char *key, char service[CONF_NAME_MAX + 1],
	    uint16_t *node);
/* The encoders initialize the buffer.  A malformed value decodes as zeros. */
void	 service_encode_wish(struct wbuf *, const struct service_wish *);
void	 service_decode_wish(const void *, size_t, struct service_wish *);
void	 service_encode_report(struct wbuf *, const struct service_report *);
void	 service_decode_report(const void *, size_t, struct service_report *);

/* The higher serial wins; at a tie, "stop", and then the one with a pause. */
bool	 service_is_newer(const struct service_wish *,
	    const struct service_wish *than);
const char *service_name_state(enum service_state);
const char *service_name_phase(enum move_phase);
/* Does the node take part in a migration that has no result yet? */
bool	 service_is_moving(const struct service_report *);
/* The same, as the target. */
bool	 service_is_receiving(const struct service_report *);
/* The place of an allowed node in the order of preference; lower is earlier. */
unsigned service_rank_node(const struct conf *, const struct conf_service *,
	    const struct service_wish *, uint16_t node);
/* The state for users: a service is starting until its check has passed. */
enum service_state service_get_shown_state(const struct service_report *);
/* service_keys.1 */
bool	 service_has_report(const struct service_member *);
/* Is the member ready, and neither the holder nor failed? */
bool	 service_is_spare(const struct service_member *);
void	 service_find_place(const struct conf *, const struct conf_service *,
	    const struct service_wish *, const struct service_member *,
	    unsigned n, struct service_place *);
/* Shall this member take the lock?  age is the time since its first quorum. */
bool	 service_is_chosen(const struct service_member *,
	    const struct service_place *, struct service_timers *, uint64_t now,
	    uint64_t age);
/* Clears "failed" in the node's own report: service_keys.5. */
void	 service_expire_failure(struct service_report *,
	    const struct service_place *, struct service_timers *,
	    uint64_t now);

#endif /* SERVICE_KEYS_H */
