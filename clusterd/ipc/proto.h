/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Every message type of every local channel (msg.h), with its payload as
 * buf.h fields in order.
 * A receiver checks, in this order: allowed on this channel, allowed for
 * this peer, length, content.  Unknown types from a client are answered with
 * M_RESULT EPROTONOSUPPORT; from our own processes they are fatal.
 *
 * clusterd-protocol(7), section 11.
 */

#ifndef PROTO_H
#define PROTO_H


#define PROTO_VERSION	1	/* of the client protocol */

/*
 * A question of M_SHOW, for administrators; the engine passes it to the parent in an
 * M_RELOAD.  Its argument is "CLIENT", or "PID INODE LOCKSPACE" for the lock of a file.
 */
#define SHOW_PROGRAM	"lock-program"
/* A daemon that answers this question accepts M_MOUNT_LOAD. */
#define SHOW_LOAD	"fs-load"
/* The answer has paths only for administrators. */
#define SHOW_MOVES	"fs-moves"
/* A command, which the engine passes to the parent in an M_RELOAD. */
#define ALERTS_TEST	"alerts-test"

#define PARENT_QUEUE	(8 * 1024 * 1024)	/* bytes waiting for a child */
#define ENGINE_QUEUE	(4 * 1024 * 1024)	/* bytes waiting for the parent */

enum msg_type {
	/* parent -> engine, parent -> fence */
	M_CONF = 1,		/* conf_encode() bytes, one chunk of them:
				   u8 last, bytes... (several messages) */
	M_KEY,			/* keyring_put(): what the key file has (engine
				   only) */
	M_START,		/* u16 node id; u64 incarnation; blob stored state;
				   u64 us: its watchdog resets this machine; 0: none;
				   u8 the last count of M_STOPPED */
	M_LINK_FD,		/* u8 link; fd: bound UDP socket */
	M_CONTROL_FD,		/* fd: listening control socket */
	M_OBSERVE_FD,		/* fd: listening observe socket */
	M_STORED,		/* - : the last M_STORE is on the disk; from the
				   process of the state */
	M_PEER_FD,		/* fd: pair to the other child */
	M_GROUP_IDS,		/* u32 admin gid or ~0; u32 observer gid or ~0 */
	M_STOP,			/* leave cleanly, then exit */
	M_VERBOSE,		/* u8 */
	M_MOUNT_REFUSED,	/* u64 client; str why: it cannot be kept */
	M_PAGE_FD,		/* fd: struct beat_page, to engine and beat */
	M_KEYS_STORED,		/* u8 the last M_KEYS is in the key file; str why
				   not */
	M_QUORUM,		/* u8 the qdevice process is another one, or gone;
				   conf_encode_quorum() bytes; fd: pair to that
				   process, if it is new */
	M_RELOAD_ASKED,		/* - : by a signal; M_RELOAD follows */
	M_RELOADED,		/* u64 client; u32 msgid; u8 ok; str text: the
				   answer to M_RELOAD */
	M_VOLUME_FAULTS,	/* all of them: { str kind, fs, dir, cause, next } */
	M_PROGRAM_KEPT,		/* u64 client; u32 place in struct holders_page, or
				   ~0; str why not: the answer to M_PROGRAM */
	M_LET_GO,		/* u64 client: it relies on no lock any more */
	M_STATE_WRITER_FD,		/* fd: to the process of the state, for M_STORE */
	M_CONF_EDITED,	 /* struct conf_commit_file, as it is in memory */
	M_REVISE,	 /* pieces of a struct revision_msg (ipc_conf.h), each
				   u8 last, bytes; from the engine, too */
	M_RELOAD_ROW,	 /* u64 client; u32 msgid; bytes of M_ROW: a part of
				   the answer to M_RELOAD */
	M_JOBS_FD,		/* fd: listening socket for jobs */
	M_ANSWER,		/* u64 client; u32 msgid; str: its M_RESULT, of success */
	M_COVERAGE,		/* all volumes: { coverage_put() } */

	/* parent -> beat; M_CONF, M_LINK_FD, M_PAGE_FD as above */
	M_BEAT_START = 50,	/* u16 node id; u64 incarnation */
	M_ENGINE_ENDED,		/* u8 enum wire_end; u32 number: say so, exit */
	M_BEAT_KEYS,		/* u8 n; n x { u8 generation; 32 bytes: key }: its
				   own, in place of those before */
	M_ENGINE_FD,		/* fd: pidfd of the engine */

	/* parent -> qdevice; M_CONF, M_PEER_FD (to the engine) as above, and
	   M_KEY where the device is a witness */
	M_QDEVICE_START = 70,	/* u16 node id; fd: notes of a quorum disk */
	M_DISKFENCE_BEGIN,		/* u64 incarnation: an engine begins (diskfence.h) */
	M_DISKFENCE_ENDED,		/* u64 incarnation; u8 enum diskfence_verdict: it has ended */
	M_DISKFENCE_ANSWER,		/* u64 nonce; u8 enum diskfence_verdict: of M_DISKFENCE_REQUEST */

	/* parent -> witness; M_CONF, M_KEY as above; then M_READY */
	M_WITNESS_FD = 80,	/* fd: listening TCP socket */
	M_WITNESS_BLOCK,	/* u16 node; blob: one that is kept */
	M_WITNESS_START,	/* u8[16] uuid: those were all */
	M_WITNESS_STORED,	/* u8 the last M_WITNESS_STORE is on the disk; str
				   why not */

	/* parent <-> metrics */
	M_METRICS_FD = 90,	/* fd: listening socket, in the place of the last */
	M_OBSERVER,		/* - : it needs a connection to the engine; the answer
				   has it: fd, or none while there is no engine */

	/* engine -> parent */
	M_READY = 100,		/* - */
	M_STOPPED,		/* str why: left cleanly, will exit; optionally u8
				   start-overs in a row: start me anew */
	M_DYING,		/* str why; u64 incarnation: evicted; tear down,
				   start me anew as a later one than that */
	M_LEAVE,		/* str why: stop everything, as when asked to end */
	M_MOUNT_PID,		/* u32 pid; u64 client; str fs; str dir: stop it
				   with us, or M_MOUNT_REFUSED */
	M_STORE,		/* blob: replace the durable state, then M_STORED;
				   one at a time; to the process of the state */
	M_KEYS,			/* keyring_put(): replace the key file with this,
				   then M_KEYS_STORED; one at a time */

	M_RELOAD,  /* u64 client, 0: a signal; u32 msgid; u8 RELOAD_* of
				   event.h; str what; str argument; str who: "": read cluster.yaml again,
				   or a question about it; then M_RELOADED */
	M_PROGRAM,		/* u64 client; u32 id of its M_JOB, or 0; as M_JOB;
				   fd: its connection: it will have locks (holder.h) */
	M_FEED,			/* u64 lease; u64 clean: as in struct keepalives, by
				   CLOCK_BOOTTIME */

	/* engine <-> parent */
	M_MAINT = 150,		/* u8 enum maint_ipc; the rest as in standby.h */

	/* engine <-> fence */
	M_FENCE_START = 200,	/* u32 req; u16 node; u16 device; u8 action;
				   u64 timeout_us; u64 fail_time: the node was
				   heard last, s since 1970; u64 incarnation of
				   the node, 0: any; these two may be left out;
				   u64 fencing_revision(), 0 or nothing:
				   whichever; u8 outvoted, or nothing; u32 volumes
				   without our key yet, or nothing */
	M_FENCE_CANCEL,		/* u32 req */
	M_FENCE_DONE,		/* u32 req; u8 ok; u8 enum fence_proof; str text */
	M_FENCE_ASK,		/* - : are you there? */
	M_FENCE_HERE,		/* - : the answer */
	M_FENCE_SOON,		/* u16 node; u16 device: it is silent, and may have to
				   be switched off with that; no answer; u64 as
				   above */

	/* parent <-> fence */
	M_FENCE_IDLE = 220,	/* - : the engine has ended, and so does what it
				   wanted; the same back when no agent is left */
	M_FENCE_RESUME,		/* - : see revision_resume() */
	M_FENCE_STATEDIR,	/* str: the directory for facts_load(); u16 this
				   node, or nothing */

	/* parent <-> the process of the state (state_writer.c) */
	M_NEXT_LIFE = 250,	/* u64 others have met this incarnation; fd: to its
				   new engine */
	M_LIFE,			/* u64 incarnation, 0: not written; blob: the state */

	/* parent <-> the service runner */
	M_SERVICES = 260,	/* see services/runner.h */
	M_GUEST_LEASE,		/* from the engine: u64; u64; u8: struct guest_lease */

	/* engine <-> the process of the state */
	M_PAST = 270,		/* an entry of the history of fences, to be kept; from
				   the engine without bytes: give me all of them */

	/* engine <-> qdevice */
	M_QDEVICE_REQUEST = 300, /* u32 req; u64 timeout_us; blob of ACT_QDEVICE;
				   one at a time */
	M_QDEVICE_DONE,		/* u32 req; u8 last; u8 ok; bytes of EV_QDEVICE:
				   as many pieces as it takes */
	M_QDEVICE_CARRIER,	/* for each link: str our address; str a peer's.
				   The answer: u8 some link has a carrier */

	/* the same: fences through a quorum disk, with M_FENCE_CANCEL and
	   M_FENCE_DONE as above */
	M_DISKFENCE_START,		/* u32 req; u16 node; u8 action; u64 incarnation, 0:
				   whichever; u64 epoch; u64 timeout_us */
	M_DISKFENCE_EPOCH,		/* u64 epoch of the newest primary view; 0: none */

	/* qdevice -> parent */
	M_DISKFENCE_REQUEST = 310,	/* u64 incarnation; u8 no later one is there;
				   u64 nonce; u16 sender; u64 its epoch: end it, then
				   M_DISKFENCE_ANSWER */

	/* qdevice <-> its opener */
	M_QDISK_OPEN = 320,	/* u8 to be written, too */
	M_QDISK_FD,		/* u8 through a cache; str why not; fd if it is
				   open; the id of M_QDISK_OPEN */

	/* heuristics -> qdevice */
	M_HEURISTIC = 330,	/* u8 which; u8 ok; str why not: a run ended */

	/* witness -> parent */
	M_WITNESS_STORE = 340,	/* u16 node; blob: with this block in its place,
				   or, with node 0, as they are, the blocks go to
				   the disk, then M_WITNESS_STORED; one at a time */

	/* clusterd-kdlm -> parent */
	M_KERNEL_READY = 350,	/* fd: a "b" that is written there restarts the
				   machine; the kernel's lockspaces can be used */

	/* parent <-> clusterd-corosync; M_CONF as above, also after a reload */
	M_GATEWAY_START = 380,	/* u16 node id; fd: file that keeps the ring number */
	M_GATEWAY_ENGINE,	/* - : it needs a connection to control.sock; the
				   answer has the same id, and fd, or none */
	M_GATEWAY_PING,		/* - : answered by M_GATEWAY_STATUS */
	M_GATEWAY_STATUS,	/* gateway_status_put(); also when the phase or the
				   ring changes; from the parent to the engine, too */

	/* parent -> engine */
	M_PROVIDER = 390,	/* u64 us: when it was read, by CLOCK_BOOTTIME;
				   provider_report_put() */

	/* parent <-> clusterd-alerts */
	M_ALERTS_START = 400,	/* str run directory; str state directory; str
				   cluster; str node; u8 it is sendmail; u32 n;
				   n x str: the command */
	M_ALERTS_POLL,		/* u64 us: the daemon's start, by CLOCK_BOOTTIME;
				   u64 the same of its stop, or 0; fd:
				   connection to the engine, if one is needed.
				   The answer: u8 it needs one; u8 it is quiet */
	M_ALERTS_TEST,		/* - : the answer has alerts_put_status() */
	M_ALERTS_STATUS,	/* alerts_put_status(); from the parent to the
				   engine, too, at each poll */
	/* clusterd-alerts <-> its sender */
	M_ALERTS_SEND,		/* bytes: the command's input; none: only judge
				   the program.  The answer: as M_ALERTS_TEST's,
				   with id 1 if the state directory is full */

	/* client -> engine; msg.id is echoed in every answer */
	M_HELLO = 1000,		/* u32 version; str program; u32 pid; u32 options,
				   if any (hello.h) */
	M_SHOW,			/* str what; str arg              [observer] */
	M_COMMAND,		/* str cmd; str arg               [admin] */
	M_WATCH_VIEWS,		/* -                              [observer] */
	M_GROUP_JOIN,		/* u32 gid (client's number); str name;
				   u8 flags, if any (GROUP_STATE) */
	M_GROUP_SEND,		/* u32 gid; blob; u8 flags, if any (GROUP_SAFE) */
	M_GROUP_LEAVE,		/* u32 gid */
	M_LS_JOIN,		/* u32 lsid (client's number); u8 lvblen; str name;
				   u8 flags (LS_OPEN_*) and u16 mode, if any */
	M_LS_LEAVE,		/* u32 lsid */
	M_LOCK,			/* u32 lsid; u32 lkid (client's); u8 mode;
				   u32 flags; blob name */
	M_CONVERT,		/* u32 lsid; u32 lkid; u8 mode; u32 flags;
				   u8 haslvb; 32 bytes if so */
	M_UNLOCK,		/* u32 lsid; u32 lkid; u32 flags; u8 haslvb; .. */
	M_CANCEL,		/* u32 lsid; u32 lkid */
	M_MOUNT,		/* u32 pid; str fs; str dir       [root] */
	M_MOUNT_SAYS,		/* str text: an event of this client's mount;
				   no answer                      [root] */
	M_GROUP_GIVE,		/* u32 gid; u16 node; u64 client; u32 round;
				   u8 last; blob: a piece of the state; or an
				   empty one, u32 errno; str why there is none */
	M_EVENT_SUBSCRIBE,	/* u32 sid (client's number); u8 flags (SUB_*);
				   str channel; str prefix: no answer but
				   M_EVENT_READY */
	M_EVENT_UNSUBSCRIBE,	/* u32 sid; no answer */
	M_EVENT_PUBLISH,	/* u8 flags (EVENT_*); str channel; str topic;
				   blob */
	M_LEVEL_REGISTER,	/* u32 lid (client's number); u8 level; str name */
	M_LEVEL_UNREGISTER,	/* u32 lid; no answer */
	M_LEVEL_DONE,		/* u32 lid; u64 round; u8 enum level_step:
				   done with it; no answer */
	M_BARRIER_ENTER,	/* u16 parties; str name: answered when it opens */
	M_BARRIER_LEAVE,	/* str name: its M_BARRIER_ENTER is answered,
				   with ECANCELED */
	M_KV_PUT,		/* u8 flags (KV_*); u64 version; str key; blob:
				   M_KV_DONE */
	M_KV_DELETE,		/* u8 flags; u64 version; str key: M_KV_DONE */
	M_KV_GET,		/* u8 flags; str key: M_KV_DONE */
	M_KV_WATCH,		/* u32 wid (client's number); u8 flags;
				   str prefix: no answer but M_KV_READY */
	M_KV_UNWATCH,		/* u32 wid; no answer */
	M_DGRAM_OPEN,		/* u8 port */
	M_DGRAM_CLOSE,		/* u8 port */
	M_DGRAM_SEND,		/* u16 node, 0: all; u8 port; blob: answered by
				   whether somebody took it */
	M_LEASE_ASK,		/* - : M_LEASE, at once */
	M_PLOCK,		/* u32 lsid; u8 what (PL_LOCK ..); u8 enum
				   range_kind; u8 flags (PL_*); u64 file; u64 owner;
				   u32 pid; u64 start; u64 end: M_PLOCK_DONE */
	M_PLOCK_CANCEL,		/* u32 lsid; u32 id of M_PLOCK: it does not wait
				   any more; no answer of its own */
	M_MOUNT_STATE,		/* of this client's mount: str device; u64 bytes;
				   u64 free bytes; u32 journal; u32 calls that wait;
				   u64 us: the longest one; u64 us: for so long the
				   disk has not answered; u8 n; n x { u64 inode that
				   other nodes want, too; u32 hand-overs a second };
				   no answer                      [root] */
	M_MOUNT_STUCK,		/* str why: this client's mount cannot end, and may
				   still write; no answer         [root] */
	M_MOUNT_TROUBLES,	/* of this client's mount: u8 another list follows
				   soon; u8 n; n x { str kind; u64 inode; u64 us: its
				   age; str cause }; no answer    [root] */
	M_LS_OPTIONS,		/* u32 lsid; u32 options (LS_*); no answer */
	M_LOCK_BATCH,		/* n x { u32 type; blob request }; M_RESULT if
				   n is 0 (lock_batch.h) */
	M_LS_RELEASE,		/* u32 force; str name            [admin] */
	M_LS_PURGE,		/* u32 pid, 0: all; str name      [admin] */
	M_LS_OWNER,		/* u32 lsid; u64 owner of the requests that follow,
				   0: none; no answer */
	M_AWAIT_CLOSED,		/* - : what follows is read when the connections that
				   are closed by now have been handled; no answer */
	M_UNLOCK_ONLY,		/* - : from now on all but M_UNLOCK is refused */
	M_MOUNT_LOAD,		/* fs_load_put(), of this client's mount; no answer
				                                  [root] */
	M_JOB,			/* u32 ms of grace; u8 movable: before M_LS_JOIN; the
				   answer comes when the job has to end */
	M_JOB_FAILED,		/* str name; u8 exit status */

	/* engine -> client */
	M_WELCOME = 2000,	/* u32 version; u16 node; str cluster; u8 rights;
				   u64 client: the asker's number on this node */
	M_RESULT,		/* u32 errno (0: ok); str text: ends a request */
	M_ROW,			/* u8 n; n x { str name; u8 type; u64 | str } */
	M_VIEW,			/* u64 epoch; u16 leader; u8 quorate; u16 n;
				   n x { u16 node; u64 incarnation; str name } */
	M_GROUP_VIEW,		/* u32 gid; u16 n; n x { u16 node; u64 client } */
	M_GROUP_MSG,		/* u32 gid; u16 node; u64 client; blob */
	M_GROUP_LEFT,		/* u32 gid */
	M_LS_PREP,		/* u32 lsid */
	M_LS_SLOT,		/* u32 lsid; u16 node; u32 slot */
	M_LS_DONE,		/* u32 lsid; u32 our slot; u32 generation; u16 n;
				   n x { u16 node; u32 slot } */
	M_LS_FAILED,		/* u32 lsid; u32 errno; str why */
	M_LS_LEFT,		/* u32 lsid */
	M_AST,			/* u32 lsid; u32 lkid; u32 status; u8 mode;
				   u8 sbflags; u8 unlocked (AST_*); u8 haslvb;
				   32 bytes */
	M_BAST,			/* u32 lsid; u32 lkid; u8 mode */
	M_VIEW_CHANGE,		/* u64 epoch; u16 n; n x { u16 node;
				   u64 incarnation; str name } joined; u16 n;
				   n x { the same; u8 enum left_why; str cause }
				   left: just before the M_VIEW it is about */
	M_GROUP_CHANGE,		/* u32 gid; u16 n; n x { u16 node; u64 client }
				   joined; u16 n; n x { the same;
				   u8 enum group_why } left: just before the
				   M_GROUP_VIEW it is about */
	M_GROUP_WANTED,		/* u32 gid; u16 node; u64 client; u32 round:
				   give it the state as of here */
	M_GROUP_SYNC,		/* u32 gid; u32 round: a state as of here will
				   come */
	M_GROUP_PIECE,		/* u32 gid; u32 round; u8 last; blob; round 0:
				   there is no state, begin with a new one; or,
				   behind it, u32 errno; str why none comes */
	M_GROUP_TAKEN,		/* u32 gid; u32 bytes of a piece, or of that why,
				   ordered */
	M_GROUP_SYNCED,		/* u32 gid; u16 node; u64 client: has state */
	M_EVENT,		/* u32 sid; u64 position; u16 node; u64 client;
				   u8 flags (EVENT_RETAIN: of before the
				   subscription); str topic; blob */
	M_EVENT_READY,		/* u32 sid: what was retained has been told */
	M_LEVEL,		/* u32 lid; u8 enum level_step; u64 round */
	M_KV_DONE,		/* u32 errno; str text; u8 n, 0 or 1; n x ENTRY,
				   which is u64 version; u16 owner's node or 0;
				   u64 owner; str key; blob */
	M_KV_ENTRY,		/* u32 wid; u8 enum kv_what; ENTRY */
	M_KV_READY,		/* u32 wid: all that was there has been told */
	M_DGRAM,		/* u8 port; u16 node; u64 client; blob */
	M_CLOSED,		/* str why: clusterd ends this connection */
	M_LEASE,		/* u64 us: for so long after it asked the program may
				   rely on what it owns; u8 with 0: nor for as long as
				   it was told before; u64 us: it is never longer */
	M_PLOCK_DONE,		/* u32 errno; u8 0 or, of what is in the way,
				   1 shared, 2 exclusive; u16 node; u32 pid;
				   u64 start; u64 end */
	M_AST_BATCH		/* n x { u32 type; blob M_AST or M_BAST }; with
				   n 0 it accepts HELLO_BATCHES */
};

/* The group of clusterd-corosync; only root may join it. */
#define GATEWAY_GROUP	"clusterd.corosync"

/* Flags of M_GROUP_JOIN. */
#define GROUP_STATE	0x01	/* it takes, keeps and gives the state */

/* Of M_GROUP_SEND. */
#define GROUP_SAFE	0x01	/* delivered once every member's node holds it */

/* Why a member is not in its group any more. */
enum group_why { GROUP_LEAVES = 1, GROUP_CLIENT_DIED, GROUP_NODE_LOST };

/* Flags of M_EVENT_PUBLISH and M_EVENT, and of M_EVENT_SUBSCRIBE. */
#define EVENT_RETAIN	0x01	/* keep it as the last event of its topic */
#define SUB_EXACT	0x01	/* the topic itself, not a prefix */
#define SUB_NEWS	0x02	/* nothing that is retained */

/* What a registration at a recovery level is told, and says to be done with. */
enum level_step { LEVEL_STOP = 1, LEVEL_START, LEVEL_FINISH };

/* Flags of M_KV_*. */
#define KV_IF		0x01	/* only at this version; 0: only if absent */
#define KV_EPHEMERAL	0x02	/* it goes with the client that puts it */
#define KV_LOCAL	0x01	/* get: what this node knows, at once */
#define KV_ONCE		0x01	/* watch: it ends when it is ready */

/* What M_KV_ENTRY says of an entry. */
enum kv_what { KV_IS = 1, KV_WAS };

/* The action of M_FENCE_START. */
enum fence_action {
	FENCE_OFF = 1, FENCE_TEST, FENCE_ON,
	/*
	 * Lets the local node use the shared disks again.  The answer has
	 * FENCE_FABRIC if the device needs that.
	 */
	FENCE_UNFENCE,
	/*
	 * Jobs of driver: reservation for the local node (node_repair.c).  They
	 * are answered like FENCE_TEST, and only PLUG_ON is a success.
	 */
	FENCE_CHECK,	/* PLUG_UNSAFE: no reservation; PLUG_CUT: no key */
	FENCE_PREPARE,
	FENCE_REGISTER,
	FENCE_RESERVE,
	FENCE_SETTLE	/* PLUG_UNSAFE: a registration may still act */
};

/* In M_FENCE_DONE after FENCE_TEST, in place of enum fence_proof. */
enum fence_plug {
	PLUG_UNKNOWN = 0, PLUG_ON, PLUG_OFF,
	PLUG_BUSY,	/* the test was interrupted; never sent */
	/*
	 * The node may not write to the disks.  This is sent only for a node
	 * that needs that right; earlier versions read it as PLUG_UNKNOWN.
	 */
	PLUG_CUT,
	/*
	 * With driver: reservation.  The disks list the target's key, and the
	 * value is a finding about the tester's own access.
	 */
	PLUG_UNSAFE,	/* a fence or a flush could silently do nothing */
	PLUG_REFUSED,	/* no path accepts the tester's key */
	PLUG_PATH,	/* only some paths accept it */
	PLUG_UNFIT,	/* the tester can write, but a fence would fail */
	/* These are only warnings. */
	PLUG_FORGETS,	/* a power failure would erase the keys */
	PLUG_OLD_KEY	/* a removed node still has its key */
};

/* In M_FENCE_DONE: the evidence of a success. */
enum fence_proof {
	FENCE_UNPROVEN = 0,	/* the agent reports it, the device does not */
	FENCE_PROVEN,		/* the device reports that the node is off */
	FENCE_WORD,		/* the agent has no status, and is trusted */
	FENCE_FABRIC,		/* the node may run, but reaches no disk */
	FENCE_QUIET,		/* its parent reports that all has stopped */
	FENCE_RESET,		/* its watchdog must have reset it */
	FENCE_NO_KEY		/* of a failure: a disk lacks this node's key */
};

/* Of M_PLOCK, and in the order. */
#define PL_EXCLUSIVE	0x01
#define PL_WAITS	0x02	/* if it cannot be had now */

enum pl_type {
	PL_LOCK = 1,
	PL_UNLOCK,
	PL_TEST,	/* who would be in the way? */
	PL_CANCEL	/* a request: in the order only */
};

/* Prefix of the lockspace that has the same members as one of the kernel. */
#define KERNEL_SPACE "dlm:"

/* The lockspace of `clustershell lock`.  No volume can have this name. */
#define JOB_SPACE	"clustershell:lock"
/* Members of this group may use that lockspace, through this socket. */
#define JOB_GROUP	"cluster-jobs"
#define JOB_SOCKET	"jobs.sock"
#define JOB_GRACE_MAX	3600000	/* ms */

#define LOCK_BATCH_MAX	64	/* messages of M_LOCK_BATCH or M_AST_BATCH */

/* Options of M_LS_OPTIONS. */
#define LS_FAIL_ABSENT	0x01	/* EHOSTDOWN instead of waiting for a fence */
#define LS_PERSISTENT	0x80	/* persistent locks, and adoption */

/* Flags of M_LS_JOIN.  A lockspace exists while it is kept or bound here. */
#define LS_OPEN_KEEP	 0x01	/* the node is a member until M_LS_RELEASE */
#define LS_OPEN_EXCL	 0x02	/* only if it does not exist */
#define LS_OPEN_EXISTING 0x04	/* only if it exists */
#define LS_OPEN_MODE	 0x08	/* the mode restricts who may join */
#define LS_OPEN_FLAGS	 0x0f

/* Of M_LS_OWNER: an owner that no other connection can name. */
#define OWNER_CONNECTION UINT64_MAX

/* How M_AST says that there is no lock: it has ended, or was not there. */
#define AST_OVER	1
#define AST_NONE	2

/* Types of a field in M_ROW; libclusterd calls them CL_F_STR and so on. */
enum field_type { FIELD_STR = 1, FIELD_U64, FIELD_BOOL, FIELD_NULL, FIELD_ID };

#define VOLUME_FAULTS_MAX 80	/* in M_VOLUME_FAULTS */
#define ROW_FIELDS_MAX	24
#define ROW_TEXT_MAX	255	/* bytes of a text: programs have room for it */

/* M_MOUNT_TROUBLES has no field for a pid; it follows this text in the cause. */
#define FAULT_PID_MARK	" (process "

/* Rights of a client, from its socket and its credentials. */
#define RIGHT_OBSERVE	0x01	/* show, watch */
#define RIGHT_USE	0x02	/* groups, lockspaces, locks */
#define RIGHT_ADMIN	0x04	/* commands */
#define RIGHT_ROOT	0x08	/* mounts */
#define RIGHT_JOBS	0x10	/* locks of JOB_SPACE */

#define CONTROL_CLIENTS_MAX 512

#endif /* PROTO_H */
