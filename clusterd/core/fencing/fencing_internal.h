/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The inside of fencing.h: for fencing*.c only. */

#ifndef CORE_FENCING_INTERNAL_H
#define CORE_FENCING_INTERNAL_H

#include "fencing.h"
#include "fencing_msg.h"

#define FENCING_TEXT	128
#define FENCING_NAG_US	UINT64_C(60000000) /* between two reminders */
#define FENCING_WAITERS	64	/* commands that await their end */
#define FENCING_DOUBTS	32	/* devices that are not believed */
#define FENCING_PLUGS	64	/* that were wrong once */

/* A later incarnation of a victim, not yet a member.  Not replicated. */
struct fence_successor {
	uint64_t delay_until;	/* no claim before then; 0: not set yet */
	bool	 claimed;	/* the attempt counts as started */
	uint64_t runs_until;	/* ... and its agents time out then */
	uint64_t result_by;	/* its result is overdue then; 0: none runs */
	struct note_fence_runs told;	/* the last one */
	bool	 reported;	/* an event has named the wait for them */
};

/* Ordered messages of SVC_FENCE: u8 type, u16 node, u64 inc, then: */
enum fence_msg {
	FM_RESULT = 1,	/* u32 attempt; u8 ok; u8 evidence; str text */
	FM_REQUEST,	/* the operator wants this node fenced */
	FM_CONFIRM,	/* the operator says it is off */
	FM_LEAVE,	/* the operator wants it to leave */
	FM_CLAIM,	/* u32 attempt: its executor is about to start it */
	FM_LIVES,	/* it has answered what was sent to it after its fence; about
			   the sender itself, see fencing_key.1 */
	FM_HEARD,	/* u8 enum hears_word, by who says so; u64 epoch, in a
			   view with FEATURE_EVIDENCE */
	FM_DOUBT,	/* str device; str why: it has lied about the victim; u64
			   when, us since 1970.  About no victim: what was said
			   then; "": it is believed again */
	FM_ARMED,	/* u64 us: a watchdog resets the machine of who says so */
	FM_CANCELLED,	/* the sender has cancelled the operator's request */
	FM_IDLE		/* u32 attempt: its executor has claimed it, but runs no
			   device; in a view with FEATURE_ADMIT */
};

/*
 * The evidence of an FM_RESULT that is not ok: the storage is fenced, but a lockspace
 * waits for the victim's programs.  Earlier releases read a failed attempt.
 */
#define RESULT_CUT_ONLY	(0x80 | EVID_FABRIC)

/* What a member hears of the machine of a victim. */
enum hears_word {
	HEARS_NOTHING = 0,
	HEARS_IT,
	HEARS_LATER	/* ... a later life, which proves that the victim is over */
};

/* One round at the devices of a level; the executor's own. */
struct fence_run {
	bool		 on;
	unsigned	 n;
	uint32_t	 req[CONF_LEVEL_DEVS_MAX];	/* 0: answered */
	uint16_t	 device[CONF_LEVEL_DEVS_MAX];
	bool		 off;		/* one of them can switch off, and did */
	uint16_t	 claims;	/* a bit for each that says: it is off */
	enum evidence	 evidence;	/* of all of them; 0: none yet */
	uint64_t	 held_until;	/* all say off, and it may be heard; 0: no */
	uint64_t	 seen_at;	/* ... and was looked at last */
	bool		 told;		/* who hears it */
	char		 text[FENCING_TEXT];
};

struct victim {
	/* Replicated. */
	uint16_t	 node;
	uint64_t	 inc;		/* 0: whichever it had */
	enum fencing_state state;
	enum evidence	 evidence;
	bool requested; /* by the operator: no rejoin averts it */
	bool startup;	/* not there when quorum came (back) */
	bool told;	/* its last NOTE_FENCED was said */
	bool lives;	/* it was heard again after that */
	bool rejoined;	/* its node has been a member since it was done */
	bool vague;	/* a view without the feature had it done */
	/* Of this configuration: its attempts have numbers from there on. */
	unsigned earlier;
	bool outdated;	 /* it is done, by a configuration that is over */
	bool		 out;		/* a primary view is without it, */
	uint64_t	 resets;	/* and its watchdog resets it: us; 0: unproven */
	unsigned	 attempt;
	uint16_t	 executor;	/* 0: none */
	uint64_t	 exec_inc;
	char		 text[FENCING_TEXT];
	/* Of this view: a bit for each member, by index, that hears its machine. */
	uint64_t	 heard_by;
	uint64_t	 lives_by;	/* ... and no later life of it */
	uint64_t	 answered;	/* ... and each that has said what it hears */
	/* This node's own. */
	uint16_t	 asked_by;	/* its operator wanted it; 0: not known */
	const char	*why;		/* ... or why it must be; NULL: not known */
	bool		 witnessed;	/* we saw its loss */
	bool		 had_key;	/* we had, before its loss (fencing_key.1) */
	uint8_t		 said;		/* 1 + our last word in this view; 0: none */
	bool		 heard;		/* it lives, by us: the others are to be told */
	uint64_t	 spared_in;	/* the view in which we said that it is spared, */
	unsigned	 spared_at;	/* and the attempt */
	uint64_t	 since, done;
	uint64_t	 out_since;	/* ... that, or later */
	uint64_t	 start_at;	/* if we are the executor */
	uint64_t	 nag_at;	/* remind the operator */
	struct fence_run run;
	struct fence_successor successor;
	uint32_t	 on_req[CONF_LEVEL_DEVS_MAX]; /* it is switched on again */
};

/* A device that reported a machine off that was heard afterwards; replicated. */
struct fence_doubt {
	char		 device[CONF_NAME_MAX + 1];
	char		 why[FENCING_TEXT];	/* "": it is believed again */
	uint64_t	 at;	/* us since 1970, and later than what was said before */
	/* An operator wants it tested: where in the order that was said; 0: no. */
	uint64_t	 asked;
};

struct fence_doubts {
	unsigned		 n;
	struct fence_doubt	 d[FENCING_DOUBTS];
};

/* The newest test of a plug that was wrong once; replicated. */
struct fence_plug_test {
	char		 device[CONF_NAME_MAX + 1];
	uint16_t	 target;
	bool		 off;		/* ... although the node was here */
	uint64_t	 began;		/* position of the order */
};

/* A member that has said that its watchdog is armed; replicated. */
struct fence_armed {
	uint64_t	 inc;
	uint64_t	 us;		/* 0: it has not */
};

/* A life of the state file, until the first primary view. */
struct fence_recalled {
	uint16_t	 node;
	uint64_t	 inc;
	uint8_t		 code;		/* fencing_reset_code() */
	bool		 cut;
};

/* A client that waits for the end of its command. */
struct fence_waiter {
	uint64_t	 client;
	uint32_t	 msgid;
	enum fence_msg	 cmd;
	uint16_t	 node;
};

struct fencing {
	const struct conf	*conf;
	uint16_t		 self;
	uint64_t		 inc;
	bool			(*used)(const void *, uint16_t, uint64_t);
	const char		*(*relied_on)(const void *, uint16_t, uint64_t);
	bool			(*may_run)(const void *, uint16_t, uint64_t);
	const char		*(*misses)(const void *, uint16_t); /* or NULL */
	const char		*(*stuck)(const void *, uint16_t, uint64_t);
	const void		*used_arg;

	bool			 has_state;
	bool			 primary;
	bool			 wedged;	/* the view is ending */
	bool			 synced;
	bool			 leased;	/* the view may be acted in */
	bool revised;	/* since the last primary view began */
	unsigned first; /* number of the first attempt of new entries; replicated */
	struct view		 view;
	/* Members of the last view, if it had no quorum; by conf index. */
	uint64_t		 near[CONF_NODES_MAX];
	uint64_t		 session[CONF_NODES_MAX]; /* by conf index */
	bool			 hears[CONF_NODES_MAX];	/* its machine; the same */
	uint16_t		 strangers[CONF_NODES_MAX]; /* heard, and not
						   configured; 0: free */
	uint64_t		 last_heard[CONF_NODES_MAX]; /* wall clock, us */
	uint64_t		 newest[CONF_NODES_MAX]; /* life that was reached, */
	uint64_t		 met[CONF_NODES_MAX];	/* and when: wall clock, us */
	/* Its engine has ended, and its daemon starts another; also by index. */
	uint64_t		 restarts[CONF_NODES_MAX];
	/* Until then a later incarnation without a session counts as heard. */
	uint64_t		 successor_until[CONF_NODES_MAX];

	unsigned		 n;
	struct victim		 v[FENCING_VICTIMS_MAX];	/* oldest first */
	uint32_t		 req;
	struct fence_doubts	 doubts;
	bool			 doubts_due;	/* a joiner has not heard of them */
	struct fence_doubts	 saved;		/* what our disk has */
	bool			 saved_read;	/* ... and has told */
	bool			 saved_due;	/* it may know more than the others */
	unsigned		 nplugs;
	struct fence_plug_test	 plugs[FENCING_PLUGS];
	struct fence_armed	 armed[CONF_NODES_MAX];	/* by conf index */
	unsigned		 nrecalled;
	struct fence_recalled	 recalled[CONF_NODES_MAX];
	uint64_t		 watchdog;	/* us: ours; 0: none */
	bool			 armed_reported;	/* in this view */
	bool			 sure;	/* this life was in a view that cannot fork, */
	bool			 torn;	/* and came into one that can, with locks */
	bool			 conceded;	/* fencing_key.4 */
	bool			 unfenced;	/* NOTE_UNFENCED has come, */
	bool			 keyed;		/* and then our own FM_LIVES */
	uint32_t		 unkeyed;	/* NOTE_KEYS_DUE */
	uint64_t		 keyed_in;	/* view in which we last sent it */
	unsigned		 nwaiters;
	struct fence_waiter	 waiters[FENCING_WAITERS];
};

/* They say that the machine is off, or was: so it is not heard. */
static inline bool
evidence_is_off(enum evidence e)
{
	return e == EVID_POWER || e == EVID_AGENT || e == EVID_WATCHDOG;
}

/* See fencing_cut.c. */
static inline bool
victim_is_cut(const struct victim *v)
{
	return v->state != FS_DONE && v->evidence == EVID_FABRIC;
}

#define FENCING_NAME	(CONF_NAME_MAX + 1)

/* fencing.c */
/* In buf; of a node whose name is not known any more, its number. */
const char *fencing_name(const struct fencing *, uint16_t node,
	    char buf[FENCING_NAME]);
struct victim *fencing_find(struct fencing *, uint16_t node, uint64_t inc);
void	 fencing_finish(struct fencing *, struct victim *, enum evidence,
	    const char *text, struct bus *);
void	 fencing_order(struct bus *, const struct wbuf *);
/* NOTE_FENCED */
void	 fencing_tell(const struct victim *, enum evidence, struct bus *);
/* A later life of its node is in the view. */
bool	 fencing_is_back(const struct fencing *, const struct victim *);
/* Who runs the devices for this attempt: the members but the victim's node, in
   turn.  NULL: there is no other. */
const struct view_member *fencing_turn(const struct fencing *,
	    uint16_t victim, unsigned attempt);
/* Its executor, from now on; false: there is none. */
bool	 fencing_appoint(const struct fencing *, struct victim *);
/* ... and when that begins. */
void	 fencing_assign(struct fencing *, struct victim *, struct bus *);
void	 fencing_may_be_late(const struct fencing *, struct victim *,
	    struct bus *);
void	 fencing_outlived(const struct fencing *, const struct victim *,
	    struct bus *);
struct victim *fencing_add(struct fencing *, uint16_t node, uint64_t inc,
	    struct bus *);
/* Builds the history entry of a completed fence. */
void	 fencing_record_result(const struct fencing *, const struct victim *,
	    struct bus *);

/* fencing_conf.c */
/* The attempt, as members call it among themselves: no two of a victim have one number. */
static inline unsigned
fencing_number(const struct victim *v)
{
	return v->earlier + v->attempt;
}
/* The first primary view after a change: all of it have the same table. */
void	 fencing_agree(struct fencing *, struct bus *);
/* In a view without REVISE the first attempt is 0 for all entries. */
void	 fencing_count_all(struct fencing *, struct bus *);
/* Of a snapshot, behind all else. */
void	 numbers_put(const struct fencing *, struct wbuf *);
void	 numbers_get(struct fencing *, struct rbuf *);

/* fencing_cancel.c: an order to fence that nobody could carry out */
/* Its node is back, and no device is asked any more. */
bool	 fence_cancel_due(const struct fencing *, const struct victim *);
/* At a place of the order where that may have come about.  True: it is done. */
bool	 fence_cancel_now(struct fencing *, struct victim *, struct bus *);
void	 fence_cancel_send(struct fencing *, struct bus *);
void	 fence_cancel(struct fencing *, struct victim *, struct bus *);
/* FM_RESULT with the class REJOIN */
void	 fence_cancel_received(struct fencing *, struct victim *, unsigned attempt,
	    struct bus *);

/* fencing_cut.c: victims that have lost their disks, and may run */
/* Has the view FEATURE_CUT? */
bool	 cut_known(const struct fencing *);
/* May programs of the victim rely on locks while its machine runs? */
bool	 cut_may_run(const struct fencing *, const struct victim *);
/* A storage level has succeeded, and both of the above are true. */
void	 cut_received(struct fencing *, struct victim *, const char *text,
	    struct bus *);
/* Starts the devices again, if the entry has some and waits for the operator. */
void	 cut_resume(struct fencing *, struct victim *, struct bus *);
/* A primary view begins: adapts the entries to its features. */
void	 cut_view(struct fencing *, struct bus *);
/* For each new entry of a view. */
void	 cut_recall(const struct fencing *, struct victim *, struct bus *);

/* fencing_key.c */
void	 key_announce(struct fencing *, struct bus *);
void	 key_received(struct fencing *, uint16_t node, uint64_t inc);
/* Must this node leave the attempt's level alone?  Writes the run's text. */
bool	 key_is_late(const struct fencing *, struct victim *);

/* fencing_table.c */
void	 fencing_give_snapshot(const struct fencing *, struct bus *);
void	 fencing_load_snapshot(struct fencing *, const struct note *,
	    struct bus *);

/* fencing_alarm.c: who is heard after its fence */
void	 alarm_reset_session(const struct victim *, struct bus *);
void	 alarm_heard(struct fencing *, uint16_t node, uint64_t inc,
	    const struct bus *);
void	 alarm_send(struct fencing *, struct bus *);
void	 alarm_received(const struct fencing *, struct victim *, uint16_t by,
	    struct bus *);
void	 alarm_loaded(const struct fencing *, struct bus *);
/* A view without FEATURE_EVIDENCE: all read the same classes from then on. */
void	 alarm_downgrade(struct fencing *);

/* fencing_distrust.c: devices that are not believed */
/* In a view without FEATURE_EVIDENCE a snapshot has no doubts; and after a restart
   of all only disks have. */
void	 distrust_resend(struct fencing *, struct bus *);
/* Tells all that the device is not to be believed. */
void	 distrust_send(const struct fencing *, const struct victim *,
	    unsigned device, const char *why, struct bus *);
void	 distrust_received(struct fencing *, uint16_t node, struct rbuf *,
	    struct bus *);
/* FM_TEST, behind its head; and its position */
void	 distrust_test_requested(struct fencing *, struct rbuf *, uint64_t pos);
void	 distrust_tested(struct fencing *, const struct fence_tested *,
	    struct bus *);
void	 distrust_put(const struct fencing *, struct wbuf *);
void	 distrust_get(struct fencing *, struct rbuf *, struct bus *);

/* fencing_tested.c: what tests of devices tell */
void	 tested_received(struct fencing *, struct rbuf *, struct bus *);
/* It said off of this node, and the node was here. */
bool	 plug_wrong(const struct fencing *, unsigned device, uint16_t target);
void	 plug_put(const struct fencing *, struct wbuf *);
void	 plug_get(struct fencing *, struct rbuf *);

/* fencing_reset.c: machines that are reset by their own watchdog */
/* After the entries of a primary view are made. */
void	 reset_view(struct fencing *, const struct bus *);
void	 reset_announce(struct fencing *, struct bus *);
/* FM_ARMED, behind its head */
void	 reset_received(struct fencing *, const struct note *, struct rbuf *,
	    struct bus *);
/* Index of the node's first level that has watchdogs alone; -1: there is none. */
int	 reset_level(const struct fencing *, uint16_t node);
/* When that level ends the attempt of another one; UINT64_MAX: not as things are. */
uint64_t reset_parallel_due(const struct fencing *, const struct victim *);
void	 reset_text(const struct victim *, char *, size_t);
/* A device of a level: when it is done, and whether it is. */
uint64_t reset_due(const struct fencing *, const struct victim *);
void	 reset_poll(struct fencing *, struct victim *, struct bus *);
void	 reset_put(const struct fencing *, struct wbuf *);
void	 reset_get(struct fencing *, struct rbuf *, uint64_t now);

/* fencing_alive.c: whose machine is not off */
void	 alive_set_peer(struct fencing *, int node, bool, const struct bus *);
void	 alive_set_unknown(struct fencing *, uint16_t node, bool);
/* A fence that ended in a later second has hit this life; s since 1970. */
uint64_t alive_last_heard(const struct fencing *, const struct victim *,
	    const struct bus *);
void	 alive_new_view(struct fencing *, const struct bus *);
void	 alive_send(struct fencing *, struct bus *);
/* FM_HEARD, behind its head */
void	 alive_received(const struct fencing *, struct victim *, uint16_t who,
	    struct rbuf *);
/* A member that hears it, or 0. */
uint16_t alive_any_listener(const struct fencing *, const struct victim *);
/* The same, if what it hears says that the victim may live. */
uint16_t alive_victim_listener(const struct fencing *, const struct victim *);
/* The same by what was ordered alone, where all members know that; else 0. */
uint16_t alive_agreed_listener(const struct fencing *, const struct victim *);
/* Has every member said what it hears, as far as it ever does? */
bool	 alive_all_reported(const struct fencing *, const struct victim *);
/* After this time nobody hears a machine that is off. */
uint64_t alive_timeout(const struct fencing *);

/* fencing_run.c: the executor */
void	 run_claimed(struct fencing *, struct victim *, unsigned attempt,
	    struct bus *);
/* Orders the result of its attempt; flag: the evidence, as it travels. */
void	 run_result(const struct victim *, bool ok, uint8_t flag, const char *text,
	    struct bus *);
/* Orders FM_CLAIM or FM_IDLE for its attempt. */
void	 run_announce(const struct victim *, enum fence_msg, struct bus *);
void	 run_start_due(struct fencing *, struct bus *);
/* That node is not heard any more, and may be lost soon. */
void	 run_soon(const struct fencing *, uint16_t node, struct bus *);
void	 run_cancel(struct fencing *, struct victim *, struct bus *);
/* It is done: switches the machine on again, if that is wanted. */
void	 run_switch_on(struct fencing *, struct victim *, struct bus *);
/* ... not any more; false: nobody did. */
bool	 run_stay_off(struct fencing *, uint16_t node, struct bus *);
/* Index of the level that the attempt uses; the node must have one. */
unsigned fencing_level(const struct fencing *, const struct victim *);
unsigned fencing_rounds(const struct fencing *, const struct victim *);
uint64_t fencing_backoff(const struct fencing *, const struct victim *);
const struct conf_node *fencing_conf(const struct fencing *,
	    const struct victim *);

/* fencing_cmd.c: the operator */
void	 cmd_request(struct fencing *, const struct note *, struct bus *);
void	 cmd_client_gone(struct fencing *, uint64_t client);
void	 cmd_answer(struct fencing *, uint16_t node, enum fence_msg, int error,
	    const char *text, struct bus *);

/* fencing_successor.c */
/* FM_CLAIM of the current attempt was delivered. */
void	 successor_start_attempt(const struct fencing *, struct victim *,
	    const struct bus *);
void	 successor_end_attempt(struct victim *);
/* After each change: begins the delay, and tells the membership. */
void	 successor_update(const struct fencing *, struct victim *,
	    struct bus *);
/* When the executor may claim the attempt. */
uint64_t successor_start_at(const struct victim *);

#endif /* CORE_FENCING_INTERNAL_H */
