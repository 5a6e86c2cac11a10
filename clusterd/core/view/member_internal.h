/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The inside of member.h: for member*.c only. */

#ifndef CORE_MEMBER_INTERNAL_H
#define CORE_MEMBER_INTERNAL_H

#include "conf_commit.h"
#include "core/common/rng.h"
#include "core/common/version.h"
#include "member.h"
#include "member_msg.h"
#include "qdevice.h"

#define MEMBER_MSG_MAX	(1000 * 1024)
#define EPOCH_BLOCK	10		/* reserved on disk at a time */
#define EPOCH_MAX	(UINT64_C(1) << 48)
#define CAUSE_LEN	160

/* The membership provider's reports. */
struct provider {
	struct provider_report report;	/* the last one */
	uint64_t	 at, since;	/* as in struct provider_info */
	uint64_t	 awaits_since;	/* some peer has been awaited */
	uint64_t	 unleased_since; /* 0: this node has a lease */
	bool		 base_applies;	/* our base has FEATURE_PROVIDER */
	uint64_t	 epoch;		/* of the last view that we decided, */
	struct vote_nodes lost;		/* and of its ballot */
};

#define DISPUTE_TIMEOUTS 3 /* sick_disputes() */

/* The operator's confirmation in a view without quorum. */
enum vote_force {
	FORCE_NONE = 0,
	FORCE_UNBLOCK,	/* not to wait for all: those who are missing are off */
	FORCE_OVERRIDE	/* to go on without a majority: the same */
};

/* An unblock or override that awaits the coordinator's result. */
struct passed_command {
	uint16_t	 node;		/* the coordinator; 0: none waits */
	uint64_t	 client;
	uint32_t	 msgid;
};

#define CHAIN_MAX 8

/* Installs that a node could have made, oldest first. */
struct prim_list {
	unsigned	 n;
	struct prim_id	 v[CHAIN_MAX];
};

struct node_inc {
	uint16_t	 node;
	uint64_t	 inc;
	bool		 clean;		/* it left with goodbye */
	bool		 victim;	/* listed for its fence: no member */
	bool		 left;		/* it votes for no successor any more */
};

struct node_set {
	unsigned	 n;
	struct node_inc	 v[CONF_NODES_MAX];	/* ascending by node */
};

/* Why a node is not in our next view; the numbers up to ADMIT_FLAPS are sent. */
enum admission {
	ADMIT_YES = 0,
	ADMIT_PROBATION,	/* yes, but only to end its fence */
	/* We hold the peer back. */
	ADMIT_LOST_RACE,
	ADMIT_RACE,
	ADMIT_FENCE_RUNS,
	ADMIT_BAD_LINKS,
	ADMIT_FLAPS,
	/* The peer cannot take part. */
	ADMIT_NO_SESSION,
	ADMIT_NO_STATUS,
	ADMIT_LEAVES,
	ADMIT_OTHER_FILE,
	ADMIT_SICK,
	ADMIT_DELAYED_VIEW,
	ADMIT_REFUSES,
	ADMIT_UNHEARD,
	ADMIT_AWAITED,
	ADMIT_UNCONNECTED,
	/* The round waits. */
	ADMIT_OLD_LEASE,
	ADMIT_DISCOVERY,
	ADMIT_STRAGGLER,
	ADMIT_PROVIDER,
	ADMIT_DEVICE,
	ADMIT_END
};

/* How our primary view compares with the base of a peer; member_out.c. */
enum fork_verdict {
	FORK_NONE = 0,	/* no conflict, or the peer finds its view earlier */
	FORK_WON,	/* its view is later, but we have fenced its side */
	FORK_WAIT,	/* its view is later, but our attempt still runs */
	FORK_EARLIER,	/* we yield: its view is later */
	FORK_FENCED	/* we yield: it has fenced our side */
};

struct status {
	uint64_t	 epoch;		/* of its view, 0: none */
	uint16_t	 leader;
	uint64_t	 promised;
	bool		 primary;
	bool		 need;		/* wedged: it wants a new view */
	bool		 leaving;
	bool		 left;		/* it votes for no successor of base */
	bool		 synced;
	uint64_t	 joined;
	struct prim_id	 prim;		/* last primary view of this life */
	struct prim_list pends;		/* later ones it could have installed */
	uint32_t	 votes;		/* of those it would form a view with */
	uint16_t	 coord;		/* their coordinator */
	struct node_set	 hears;		/* sessions that never broke */
	struct prim_id	 base;		/* last primary view, also of past lives */
	struct node_set	 members;	/* of base */
	struct vote_nodes accused;	/* member_sick.c */
	bool		 outvoted;	/* member_qdevice.4 */
	/* Only for a peer that is not in prim; see out_gets_fences(). */
	enum admission	 admission;	/* of the receiver */
	struct node_set	 fenced;
	uint32_t	 hold_ms;	/* member_sick.7 */
};

struct peer {
	uint16_t	 node;
	uint8_t		 votes;
	bool		 up;
	bool		 known;		/* st is of this session */
	bool		 hears_us;	/* as st says: in our incarnation */
	bool		 told;		/* it has our present status */
	uint64_t	 inc, features;	/* of the session, or the last one */
	bool		 torn;		/* our session broke since we are in prim
					   together: a new view is due */
	uint64_t	 avoid_until;
	unsigned	 losses;	/* in a row, without a goodbye */
	uint64_t	 lost_inc;	/* of the last one; 0: none */
	uint64_t	 up_at;		/* its last session */
	uint64_t	 held_until;
	enum admission	 held_for;
	bool		 joining;	/* a proposal that we accepted admits it */
	unsigned	 failed_joins;	/* in a row; H4 of member_hold.c */
	uint64_t	 join_after;	/* the end of the hold for them */
	uint64_t	 fence_until, fence_inc; /* NOTE_FENCE_RUNS */
	uint64_t	 fence_result_by;
	uint64_t	 fenced_inc;	/* the last one that was fenced, or 0 */
	enum fork_verdict fork;
	bool		 probation;	/* member_sick.6 */
	bool		 excused;	/* member_sick.7 */
	enum admission	 told_admission;
	enum peer_quality quality;
	bool		 sick;
	bool		 suspect;	/* sick, or not known to have recovered */
	bool		 disputed;	/* we refused to omit it */
	uint64_t	 sick_at;	/* it last was; 0: never */
	unsigned	 expulsions;	/* for that reason, in a row */
	uint64_t	 expelled_inc;	/* of the last one */
	bool		 stalled;	/* its machine is heard, its engine not */
	uint64_t	 runs_at;	/* ... and since when it is again */
	uint64_t	 listed_until;	/* as last sent in NOTE_PEER_LISTED */
	bool		 awaited;	/* silent, but the provider lists it */
	uint64_t	 awaited_at;	/* that last changed; 0: never */
	unsigned	 refusals;	/* in a row */
	uint64_t	 refused_until;	/* after too many: it is left out */
	struct status	 st;
};

/* A member's answer to a proposal. */
struct flush {
	struct prim_id	 prim;
	struct prim_list pends;
	bool		 synced;
	bool		 has_sync;	/* its log holds the SYNC of prim */
	bool		 whole;		/* it had the state of base */
	uint64_t	 joined;
	uint64_t	 held;
	struct prim_id	 base;		/* last primary view, also of past lives */
	struct node_set	 basemembers;
	struct electorate elect;	/* of base; n 0: not recorded */
	struct attempt_list attempts;	/* later than base */
	struct prim_id	 since;		/* its memory begins with this view */
	uint64_t	 features;	/* of its build */
	struct prim_id	 log;		/* whose log held and blob are of: prim,
					   or what it is fresh to (kept_log) */
	const uint8_t	*blob;		/* of the order; into the message */
	size_t		 bloblen;
};

struct install {
	STAILQ_ENTRY(install) entry;
	struct view	 view;
	struct prim_id	 prev;		/* state comes from; 0: scratch */
	uint64_t	 cut;
	char		 cause[CAUSE_LEN];
	size_t		 bloblen;
	uint8_t		*blob;		/* owned */
};

STAILQ_HEAD(install_list, install);

enum round_state { ROUND_NONE = 0, ROUND_FLUSH, ROUND_READY };

/* What the quorum device remembers: a member's answer, but for its state. */
struct device_memory {
	struct prim_id	 base;		/* newest primary view it knows of */
	struct node_set	 basemembers;
	struct electorate elect;	/* of base */
	struct attempt_list attempts;	/* later than base; the last one is */
	struct vote_nodes named;	/* ... of these nodes */
	struct prim_id	 since;		/* its memory begins with this view */
};

/* One attempt of the coordinator. */
struct round {
	enum round_state state;
	uint64_t	 epoch;
	struct node_set	 members;
	bool		 answered[CONF_NODES_MAX];
	struct flush	 flush[CONF_NODES_MAX];
	uint8_t		*blobs[CONF_NODES_MAX];	/* owned */
	bool		 told;		/* the device has answered, too */
	bool		 records;	/* ... and must remember the view */
	struct device_memory memory;
	uint64_t	 device_until;	/* all else is there; UINT64_MAX */
	uint64_t	 deadline;
	uint64_t	 limit;		/* ... for an engine that is stalled */
	uint64_t	 join_until;	/* ... for a joiner; or UINT64_MAX */
	unsigned	 attempt;
	unsigned	 outbid;	/* attempts that the device refused */
	const struct conf *revised;	/* the view's new file, or NULL */
	char		 cause[CAUSE_LEN];
};

/* What the answers to a proposal say about votes. */
struct ballot {
	struct electorate elect;	/* to be won */
	struct vote_nodes members, left;
	struct vote_nodes blank;	/* members without a vote here (E5) */
	struct tally	 tally;
	bool		 waits;
	bool		 contested;
	bool		 disputed;	/* attempts are known, blocked or not */
	bool		 device;	/* it has answered, and is to record */
	bool		 counted;	/* its votes are in the tally */
	struct prim_id	 base;		/* whose electorate that is */
	struct vote_nodes lost;		/* of base: absent without a goodbye */
	enum view_advice advice;
	bool		 primary;
};

enum phase {
	PH_NONE = 0,	/* no view yet, nothing promised */
	PH_STEADY,	/* in a view */
	PH_WEDGED,	/* promised: the old view has ended */
	PH_READY,	/* an install is pending */
	PH_APPLY	/* installing, within one step */
};

/* What the last survey was made from, but for the statuses. */
struct survey {
	bool		 valid;		/* and those are as they were */
	uint64_t	 fit;		/* eligible peers, by index */
	struct prim_id	 prim;		/* ours, as the next two */
	bool		 synced;
	uint64_t	 joined;
};

struct member {
	const struct conf	*conf;
	uint16_t		 self;
	uint64_t		 inc;
	uint8_t			 votes;
	uint64_t		 features;	/* that we use */
	const struct conf_commit	*conf_commit;	/* or NULL */
	bool			 started, stopped;
	bool			 barred;	/* member_bar() */
	bool			 sick;		/* most members accuse us */
	bool			 distrusted;	/* admitted on probation */
	uint64_t		 probation_until; /* 0: not begun, or over */
	uint64_t		 held_until;	/* member_sick.7 */
	bool			 may_work;	/* NOTE_ADMITTED was posted */
	uint64_t		 sick_view;	/* that was last reported in it */
	uint64_t		 proposed_at;	/* first in this view; or 0 */
	bool			(*ends_fence)(const void *, uint16_t, uint64_t);
	const void		*ends_fence_arg;
	uint64_t		 quiet_until;	/* in no view before */
	uint64_t		 start_at;	/* discovery ends, */
	uint64_t		 defer_until;	/* or by member_defer() */

	unsigned		 npeers;
	struct peer		 peers[CONF_NODES_MAX];

	/* Participant. */
	enum phase		 phase;
	uint64_t		 promised;
	uint16_t		 coord;		/* of what is promised */
	struct install_list	 chain;		/* READY was said; the last one is
						   what PH_READY waits for */
	unsigned		 nchain;
	struct install_list	 todo;		/* being applied */
	struct install		*next;		/* NULL, or to be READY for then */
	bool			 have_view;
	struct view		 view;
	uint64_t		 stored_floor;	/* epochs up to here are used */
	uint64_t		 settled_at;	/* others may lag until then */
	struct prim_id		 prim;
	bool			 synced;	/* we have the state of prim */
	uint64_t		 sync_epoch;	/* view in which all have it */
	uint64_t		 joined;
	uint64_t		 now;		/* of the last step here */
	uint64_t		 mute;		/* member_mute() since then; 0: not */

	/* What we would like, as last evaluated. */
	struct survey		 seen;
	uint64_t		 hears[CONF_NODES_MAX];	/* peers whom each one
						   hears, by index; M7 */
	struct node_set		 want;		/* with ourselves */
	uint16_t		 want_coord;
	uint32_t		 want_votes;
	uint64_t		 need_since;	/* UINT64_MAX: content */
	uint64_t		 act_at;	/* UINT64_MAX: nothing to do */
	enum admission		 delay;		/* why no round starts */
	uint64_t		 retry_at;
	uint64_t		 quorum_until;	/* our lease ended then, or later */
	uint64_t		 armed;		/* member_armed() */
	uint64_t		 return_until;	/* hold_awaits(); 0: it has not yet */
	bool			 return_guessed; /* that wait needed a silent device */
	bool			 device_was_away; /* when quorum was lost */
	bool			 looked;	/* and told; since the last change */
	uint64_t		 look_at;	/* no need to before; member.c M7 */
	unsigned		 nheld;		/* held back now */
	char			 cause[CAUSE_LEN];

	struct round		 round;
	struct device		 device;
	uint64_t		 device_epoch;	/* of the last view that it knows */
	uint64_t		 device_view;	/* it is missed in this one, and so */
	bool			 device_due;	/* the next view is for its sake,
						   unless somebody is lost */
	uint64_t		 device_since;	/* since then, us */
	uint64_t		 device_at;	/* asked again then */
	uint64_t		 device_pause;
	uint64_t		 unplugged_until; /* no link has a carrier */
	uint64_t		 yield_view;	/* device_yields() in this one, */
	uint64_t		 yield_until;	/* until then */
	uint64_t	 outvoted_epoch; /* member_qdevice.4 */
	bool			 reelect;	/* the electorate should change */
	struct vote_wish	 wish;		/* to be in the next view */
	enum vote_force		 force;
	struct passed_command	 passed;
	struct provider		 provider;
	struct wbuf		 said;		/* last status sent */
	struct member_stored	 stored;
	struct node_set		 victims;	/* member_victims() */
};

/* member_wire.c */
int	 prim_cmp(const struct prim_id *, const struct prim_id *);
bool	 prim_eq(const struct prim_id *, const struct prim_id *);
bool	 set_has(const struct node_set *, uint16_t node, uint64_t inc);
/* A new entry, neither clean nor victim. */
struct node_inc *set_add(struct node_set *, uint16_t node, uint64_t inc);
void	 set_add_victims(struct node_set *, const struct node_set *);
bool	 set_eq(const struct node_set *, const struct node_set *);
bool	 prims_have(const struct prim_list *, const struct prim_id *);
void	 put_status(struct wbuf *, const struct status *);
/* The end of a status, in sessions with FEATURE_SICK. */
void	 put_accused(struct wbuf *, const struct vote_nodes *);
/* The whole end of a status, in place of put_accused(). */
void	 put_fences(struct wbuf *, const struct status *);
bool	 get_status(struct rbuf *, struct status *);
void	 put_set(struct wbuf *, const struct node_set *);
void	 get_set(struct rbuf *, struct node_set *);
void	 put_flush(struct wbuf *, const struct flush *);
bool	 get_flush(struct rbuf *, struct flush *);
void	 put_memory(struct wbuf *, const struct device_memory *);
bool	 get_memory(struct rbuf *, struct device_memory *);
void	 put_install(struct wbuf *, const struct install *);
/* features: that we have.  NULL: malformed. */
struct install *get_install(struct rbuf *, uint64_t features);
void	 install_free(struct install *);

/* member_graph.c: whom to form a view with, and who should do it */
void	 member_survey(struct member *, uint64_t now);
/* Takes the peer's status: the next survey looks at what it changes. */
void	 member_learn(struct member *, struct peer *, const struct status *);
/* Another incarnation, or none, of a peer is known: who hears whom changes. */
void	 member_heard(struct member *);
void	 graph_check(const struct member *);
/* Has a session within the primary view we are in broken? */
bool	 member_torn(const struct member *);
bool	 member_needs(const struct member *, uint64_t now);

/* member_hold.c: who comes and goes.  clean: it said goodbye. */
void	 hold_lost(const struct member *, struct peer *, bool clean);
void	 hold_heard(struct member *, struct peer *, struct bus *);
/* It is sick, or has been.  needed: its return would end a fence. */
void	 hold_sick(const struct member *, struct peer *, bool needed);
/* A member has passed on the rest of our own hold. */
void	 hold_take_rest(struct member *, uint32_t ms);
/* This node has accepted a proposal with these members. */
void	 hold_note_proposal(struct member *, const struct node_set *);
/* A view was entered. */
void	 hold_entered(struct member *, bool was_primary, struct bus *);
/* Quorum returns: is the view put off for members of the last primary one? */
bool	 hold_awaits(struct member *, struct bus *);

/* member_status.c */
void	 member_publish(struct member *, struct bus *);

/* member_admit.c */
enum admission admit_peer(const struct member *, const struct peer *,
	    uint64_t now);
/* The peer has a session, but our status does not list it as heard. */
bool	 admit_holds_back(enum admission);
uint64_t admit_get_deadline(const struct member *, const struct peer *);
unsigned admit_count_held(const struct member *);
/* Could the peer be in a view with us at all? */
bool	 member_is_eligible(const struct member *, const struct peer *,
	    uint64_t now);
/* Can it be in a view with us, as far as cluster.yaml goes? */
bool	 member_fits(const struct member *, const struct peer *);

/* member.c: what is stored of the last primary view, as a set. */
void	 member_base(const struct member *, struct node_set *);

/* member_vote.c */
/* ever: one of them was in a primary view since it started. */
void	 vote_count(const struct member *, const struct round *, bool ever,
	    struct ballot *);
/* Completes the view: its electorate, and why it is (not) primary. */
void	 vote_fill(const struct member *, const struct ballot *, struct view *);
/* Would the view's own members now have another electorate? */
bool	 vote_outdated(const struct member *);
/* One more attempt.  When the list is full, two become one. */
void	 vote_add_attempt(struct attempt_list *, const struct view *);
/* On disk before READY, where it must be (E1). */
void	 vote_attempt(struct member *, const struct view *, struct bus *);
/* It is in that primary view now, and forgets attempts. */
void	 vote_enter(struct member *, const struct view *);
void	 vote_status(struct member *, uint16_t node, uint64_t inc,
	    const struct status *);

/* Does its memory reach back to that view?  since: where it begins (E5). */
bool	 vote_remembers(const struct prim_id *since, const struct prim_id *);

/* member_part.c */
void	 part_pends(const struct member *, struct prim_list *);
void	 part_propose(struct member *, const struct note *, struct rbuf *,
	    struct bus *);
void	 part_flushed(struct member *, const struct note *, struct bus *);
void	 part_install(struct member *, const struct note *, struct rbuf *,
	    struct bus *);
void	 part_commit(struct member *, const struct note *, struct rbuf *,
	    struct bus *);
void	 part_clear(struct member *, const struct note *, struct bus *);
void	 part_trimmed(struct member *, const struct note *, struct bus *);
void	 part_quorum(struct member *, const struct note *, struct bus *);
/* The fence table has seen our primary view: it says who waits for a fence. */
void	 part_table_says(struct member *, struct bus *);

/* member_round.c */
void	 round_start(struct member *, struct bus *);
void	 round_abort(struct member *, uint64_t retry_after, struct bus *);
/* What it asks for has been held back, and goes out now. */
void	 round_asks(struct member *, uint64_t now);
void	 round_flush(struct member *, const struct note *, struct rbuf *,
	    struct bus *);
void	 round_nack(struct member *, const struct note *, struct rbuf *,
	    struct bus *);
void	 round_ready(struct member *, const struct note *, struct rbuf *,
	    struct bus *);
/* The peer has promised that epoch. */
void	 round_peer_promised(struct member *, uint16_t node, uint64_t epoch,
	    struct bus *);
void	 round_peer_lost(struct member *, uint16_t node, struct bus *);
/* Everybody has answered to the proposal, and the device need not. */
void	 round_flushed(struct member *, struct bus *);
bool	 round_all_answered(const struct round *);
/* Everybody is ready, and the device where it must. */
void	 round_commit(struct member *, struct bus *);
void	 round_timer(struct member *, struct bus *);

/* member.c */
struct peer *member_peer(struct member *, uint16_t node);
/* Is that incarnation a member of this incarnation's last primary view? */
bool	 member_shares_primary(const struct member *, uint16_t node,
	    uint64_t inc);
void	 member_send(struct bus *, uint16_t node, const struct wbuf *);
void	 member_use_epoch(struct member *, uint64_t epoch, struct bus *);
void	 member_set_cause(struct member *, const char *, ...)
	    PRINTF_LIKE(2, 3);

/* member_provider.c: EV_PROVIDER */
void	 provider_take(struct member *, const void *report, struct bus *);
/* A view was entered. */
void	 provider_entered(struct member *, struct bus *);
/* NOTE_PEER_AWAITED */
void	 provider_awaited(struct member *, struct peer *, bool awaited);
/* Must the coordinator's proposal wait for an awaited peer? */
bool	 provider_defers(const struct member *, uint64_t now);
/* Does an await explain that the peer has not answered in this round? */
bool	 provider_excuses(const struct member *, const struct peer *,
	    uint64_t now);
/* How much longer a coordinator may take, us. */
uint64_t provider_delay(const struct member *);
/* We had quorum at least until then; a wait may have delayed this view. */
uint64_t provider_quorum_until(const struct member *);
/* Applies the report to a ballot.  here: the voters that were counted. */
void	 provider_advise(const struct member *, const struct round *,
	    const struct vote_nodes *here, struct ballot *);
/* We have decided the round's view with this ballot. */
void	 provider_decided(struct member *, const struct ballot *);
/* Would our view be primary if it were counted again? */
bool	 provider_outdated(const struct member *, uint64_t now);
uint64_t provider_deadline(const struct member *);

/* member_qdevice.c */
/* READY for a view, or in it: the device must know that view from now on. */
void	 device_ready(struct member *, const struct view *);
void	 device_entered(struct member *);
void	 device_end_pause(struct member *);
/* Has the device a vote on what comes after that view? (E5, E8) */
bool	 device_able(const struct round *, const struct prim_id *);
/* Do the device and a member agree that the base had that member alone? */
bool	 device_names_one(const struct round *, const struct prim_id *base);
/* Must the round wait until yield_until, so that our peers can ask first? */
bool	 device_yields(struct member *, struct bus *);
/* Everybody has answered: is the device to be waited for? */
bool	 device_awaited(struct member *, struct bus *);
/* Takes its answer, if it is there. */
void	 device_told(struct member *);
/* Fills in the record that the device must store for this view. */
void	 device_memorize(const struct round *, const struct ballot *,
	    const struct view *, struct device_memory *);
/* The view as decided, to be recorded by it. */
void	 device_view(struct member *, const struct ballot *,
	    const struct view *, struct bus *);
/* A view that it should have been asked about is formed once more. */
void	 device_missed(struct member *, struct bus *);
/* The configuration has another one now, or none. */
void	 device_other(struct member *, struct bus *);
/* It has answered, or time has gone by: the round goes on, or ends. */
void	 round_device(struct member *, struct bus *);

/* member_sick.c */
void	 sick_list_accused(const struct member *, struct vote_nodes *);
/* Does a hold delay only the peer's lockspaces?  See member_sick.7. */
bool	 sick_excuses_hold(const struct member *, const struct peer *);
/* Decides which nodes are sick. */
void	 sick_update(struct member *, struct bus *);
/* True while the time of member_sick.4 runs. */
bool	 sick_awaits_verdict(const struct member *, uint64_t now);
/* True if the proposal omits a member that we hear; see member_sick.4. */
bool	 sick_disputes(struct member *, const struct node_set *, uint64_t now);
/* Avoids the joiners that the proposal omits; see member_sick.8. */
void	 sick_omit_joiners(struct member *, const struct node_set *,
	    uint64_t now);

/* member_vote.c: M_COMMAND quorum-unblock, quorum-override. */
void	 vote_command(struct member *, const struct note *, struct bus *);
/* MM_FORCE, and MM_FORCED. */
void	 vote_take_command(struct member *, const struct note *, struct rbuf *,
	    struct bus *);
void	 vote_take_result(struct member *, const struct note *, struct rbuf *,
	    struct bus *);
/* Fails the command that waits for this node, whose session has ended. */
void	 vote_fail_command(struct member *, uint16_t node, struct bus *);

/* member_out.c: this incarnation is excluded */

/* That view excludes us: exit. */
void	 member_out(const struct prim_id *base, struct bus *);
/* A peer remembers that primary view, which had an effect: were we in it? */
void	 member_check_base(const struct member *, const struct prim_id *,
	    const struct node_set *members, struct bus *);
/* The same check with a peer's status, which also names its fences. */
void	 member_check_peer(struct member *, struct peer *, struct bus *);
void	 member_check_peers(struct member *, struct bus *);
void	 member_check_races(struct member *, struct bus *);
bool	 out_gets_fences(const struct member *, const struct peer *);
void	 out_list_fenced(const struct member *, struct node_set *);
/* Have we fenced one of these members? */
bool	 out_has_fenced(const struct member *, const struct node_set *);
uint64_t out_get_race_end(const struct member *, const struct peer *rival);
/* Our coordinator has formed no view for too long. */
void	 member_wait_expired(const struct member *, struct bus *);

#endif /* CORE_MEMBER_INTERNAL_H */
