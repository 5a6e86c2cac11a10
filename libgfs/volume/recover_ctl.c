/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Who replays whose journal.  The protocol is the kernel's: two locks of the
 * lock manager, "control" and "mounted", and control's value block, which
 * holds the lock space's generation and a bit per journal that awaits replay
 * (little-endian: u32 generation, u32 unused, bits from byte 8 on).
 *
 * Invariants:
 *  R1  Only who holds control in EX reads the bits and changes them.
 *  R2  A bit is cleared only by a node that replayed that journal, or found
 *      it clean, after the bit was set.
 *  R3  Ordinary grants are parked (fs->recovering) from prep until this node
 *      has seen, under control, its own generation with no bit set.
 *  R4  A node mounts when mounted is free (it is the first and replays every
 *      journal), or when R3 would let it thaw, or by R7.
 *
 *  R5  Between R4 and recover_start() this node reads only directories of
 *      the system, which are whole without any journal's replay (A2 of
 *      jindex_add.c), and it drops them afterwards (mount.c); a death in that
 *      time parks grants from recover_start() on.
 *
 *  R6  A journal that is new to this node is looked for when all that it knows
 *      are clean: only their owners made others (jindex_add.1).
 *
 *  R7  Read-only members cannot replay.  If bits stay set, a newcomer enters as
 *      if the death had come just after R4, and replays the journals itself.
 *      That is safe at any time; it waits STUCK_US only to leave the work to
 *      members that have the volume mounted.
 *
 *  R8  Read-only members cannot refuse a newcomer that has a copy of the volume
 *      (device_check.3), and its replay clears the bits too.  So a read-only member
 *      thaws only when the dirty heads that it saw are gone from its own device,
 *      and a newcomer that meets no writer checks every unowned journal (mount.c).
 *
 * Transitions: joining -> first mounter -> mounted, or joining -> mounted;
 * mounted -> preparing (prep) -> recovering (done) -> mounted (no bits).
 *
 * Nothing here waits a fixed time for others: upcalls wake it, and where the
 * other side has no way to tell, it looks again after some milliseconds.
 */

#include <errno.h>
#include <stdio.h>

#include "ipc/reason.h"
#include "libgfs/inode/unlinked.h"
#include "libgfs/journal/jindex.h"
#include "libgfs/journal/journal_file.h"
#include "libgfs/journal/log.h"
#include "libgfs/ops/size_watch.h"
#include "jindex_add.h"
#include "recover_ctl.h"

#define GEN_DISABLED   UINT32_MAX /* set by tools/guard_cluster.c */
#define ENTER_PAUSE_US 15000
#define BUSY_PAUSE_US  20000
#define FAIL_PAUSE_US  1000000
#define STUCK_US       2000000
#define STUCK_ROUNDS   3 /* of FAIL_PAUSE_US, before a mount gives up */
#define LVB_BITS_OFF   8

struct ctl_lock {
	struct lm_lock lm;
	bool busy;
	int error;
};

struct recover {
	struct gfs *fs;
	struct waitq wq;
	struct ctl_lock control, mounted;
	bool joined;	/* the slot is known */
	bool preparing; /* between prep and done */
	bool first;	/* first mounter, still replaying */
	bool serving;	/* the journals are known: we take part */
	bool missed;	/* a member died before that */
	bool work, stop, running;
	uint32_t mount_gen, start_gen, block_gen;
	uint32_t submit[LM_SLOTS_MAX]; /* generation of the failure, or 0 */
	uint64_t replayed;	       /* bits to clear, R2 */
	uint64_t pending;	       /* bits seen last */
	uint64_t said;		       /* failures told to the operator */
	bool dirty;		       /* bits were set since prep */
	bool has_replayed;	       /* any journal of another node */
	uint64_t enter_at;	       /* R7; 0: no bit is set */
	unsigned failures;   /* rounds in a row in which a replay failed, */
	unsigned failed_jid; /* of this journal, */
	int failed_error;    /* with this */
	uint64_t unreplayed; /* R8: the journals that have an entry in heads */
	struct log_header heads[LM_SLOTS_MAX];
	uint32_t cleared_in; /* the generation in which a copy was reported */
};

static uint64_t
bit(unsigned jid)
{
	return (uint64_t)1 << jid;
}

static uint32_t
lvb_read(const struct recover *r, uint64_t *bits)
{
	const uint8_t *p = r->control.lm.lvb;

	*bits = 0;
	for (unsigned i = 0; i < LM_SLOTS_MAX; i++)
		if (p[LVB_BITS_OFF + i / 8] & 1u << i % 8)
			*bits |= bit(i);
	return (uint32_t)p[0] | (uint32_t)p[1] << 8 | (uint32_t)p[2] << 16 |
	    (uint32_t)p[3] << 24;
}

static void
lvb_write(struct recover *r, uint32_t gen, uint64_t bits)
{
	uint8_t *p = r->control.lm.lvb;

	memset(p, 0, LM_LVB_LEN);
	for (unsigned i = 0; i < 4; i++)
		p[i] = (uint8_t)(gen >> 8 * i);
	for (unsigned i = 0; i < LM_SLOTS_MAX; i++)
		if (bits & bit(i))
			p[LVB_BITS_OFF + i / 8] |= (uint8_t)(1u << i % 8);
}

/* Until something happens, or this long. */
static void
pause_us(struct recover *r, uint64_t us)
{
	env_wait(r->fs->env, &r->wq, env_now(r->fs->env) + us);
}

static int
ask_once(struct recover *r, struct ctl_lock *cl, enum lm_mode mode,
    unsigned flags)
{
	struct gfs *fs = r->fs;
	int error;

	ASSERT(!cl->busy);
	cl->busy = true;
	error = fs->lmops->lock(fs->lm, &cl->lm, mode, flags | LM_NOEXP);
	if (error != 0) {
		cl->busy = false;
		return error;
	}
	while (cl->busy) {
		if (fs->withdrawn)
			return EIO;
		env_wait(fs->env, &r->wq, UINT64_MAX);
	}
	return cl->error;
}

/* One request for a control lock, waited for, also until a lost node's fence. */
static int
ask(struct recover *r, struct ctl_lock *cl, enum lm_mode mode, unsigned flags)
{
	int error;

	while ((error = ask_once(r, cl, mode, flags)) == EHOSTDOWN &&
	    !r->stop && !r->fs->withdrawn)
		pause_us(r, FAIL_PAUSE_US);
	return error;
}

static void
ctl_ast(struct recover *r, struct ctl_lock *cl, int error)
{
	cl->busy = false;
	cl->error = error;
	env_wake_all(r->fs->env, &r->wq);
}

static struct ctl_lock *
ctl_of(struct recover *r, struct lm_lock *lml)
{
	if (r != NULL && lml == &r->control.lm)
		return &r->control;
	if (r != NULL && lml == &r->mounted.lm)
		return &r->mounted;
	return NULL;
}

static void
up_ast(void *arg, struct lm_lock *lml, int error)
{
	struct gfs *fs = arg;
	struct ctl_lock *cl = ctl_of(fs->recover, lml);

	if (cl != NULL)
		ctl_ast(fs->recover, cl, error);
	else
		glock_ast(fs, lml, error);
}

static void
up_bast(void *arg, struct lm_lock *lml, enum lm_mode wanted)
{
	struct gfs *fs = arg;

	/* Whoever wants control waits the moment it is held. */
	if (ctl_of(fs->recover, lml) == NULL)
		glock_bast(fs, lml, wanted);
}

static void
up_unlocked(void *arg, struct lm_lock *lml)
{
	struct gfs *fs = arg;

	if (ctl_of(fs->recover, lml) == NULL)
		glock_unlocked(fs, lml);
}

static void
up_prep(void *arg)
{
	struct gfs *fs = arg;
	struct recover *r = fs->recover;

	r->preparing = true;
	r->block_gen = r->start_gen;
	if (r->serving)
		fs->recovering = true;
	else
		r->missed = true;
}

static void
up_slot(void *arg, unsigned slot)
{
	struct gfs *fs = arg;
	struct recover *r = fs->recover;

	if (slot == 0 || slot > LM_SLOTS_MAX)
		return;
	r->submit[slot - 1] = MAX(r->block_gen, 1);
	r->replayed &= ~bit(slot - 1);
}

static void
up_slots(void *arg, uint64_t taken)
{
	struct gfs *fs = arg;

	fs->slots = taken;
}

static void
up_done(void *arg, unsigned slot, uint32_t generation)
{
	struct gfs *fs = arg;
	struct recover *r = fs->recover;

	r->preparing = false;
	r->said = 0;
	r->start_gen = generation;
	fs->generation = generation;
	if (!r->joined) {
		r->joined = true;
		r->mount_gen = generation;
		fs->slot = slot;
		fs->jid = slot - 1;
	}
	r->work = true;
	env_wake_all(fs->env, &r->wq);
	glock_recovered(fs);
	size_watch_recovered(fs);
	jindex_add_wake(fs);
}

static void
up_lost(void *arg, const char *why)
{
	struct gfs *fs = arg;

	gfs_abort(fs, why);
}

const struct lm_up glock_upcalls = {
	.ast = up_ast,
	.bast = up_bast,
	.unlocked = up_unlocked,
	.recover_prep = up_prep,
	.recover_slot = up_slot,
	.slots = up_slots,
	.recover_done = up_done,
	.lost = up_lost,
};

int
recover_init(struct gfs *fs)
{
	struct recover *r;

	r = calloc(1, sizeof(*r));
	if (r == NULL)
		return ENOMEM;
	r->fs = fs;
	waitq_init(&r->wq);
	glock_name(r->control.lm.name, GL_NONDISK, GLN_CONTROL);
	glock_name(r->mounted.lm.name, GL_NONDISK, GLN_MOUNTED);
	fs->recover = r;
	return 0;
}

void
recover_exit(struct gfs *fs)
{
	free(fs->recover);
	fs->recover = NULL;
}

void
recover_wake(struct gfs *fs)
{
	if (fs->recover != NULL)
		env_wake_all(fs->env, &fs->recover->wq);
}

/* R4, one attempt. EAGAIN: not yet. */
static int
try_enter(struct recover *r)
{
	uint64_t bits;
	uint32_t gen;
	int error;

	error = ask(r, &r->mounted, LM_NL, 0);
	if (error == 0)
		error = ask(r, &r->control, LM_NL, LM_VALBLK);
	if (error == 0)
		error = ask(r, &r->control, LM_EX, LM_NOQUEUE | LM_VALBLK);
	if (error != 0)
		return error;
	error = ask(r, &r->mounted, LM_EX, LM_NOQUEUE);
	if (error == 0) {
		r->first = true;
		return 0;
	}
	if (error == EAGAIN)
		error = ask(r, &r->mounted, LM_PR, LM_NOQUEUE);
	gen = lvb_read(r, &bits);
	if (ask(r, &r->control, LM_NL, 0) != 0)
		return EIO;
	if (error != 0)
		return error;
	if (gen == GEN_DISABLED)
		return EPERM;
	if (bits == 0)
		r->enter_at = 0;
	else if (r->enter_at == 0)
		r->enter_at = env_now(r->fs->env) + STUCK_US;
	if (env_now(r->fs->env) < r->enter_at || gen < r->mount_gen ||
	    gen != r->start_gen || r->preparing)
		return EAGAIN;
	/* R7 */
	r->pending = bits;
	r->missed |= bits != 0;
	return 0;
}

int
recover_enter(struct gfs *fs, bool *first, char *why, size_t whylen)
{
	struct recover *r = fs->recover;
	int error;

	while (!r->joined && !fs->withdrawn)
		env_wait(fs->env, &r->wq, UINT64_MAX);
	if (!fs->lmops->clustered(fs->lm)) {
		*first = true;
		return 0;
	}
	do {
		r->missed = false;
		error = fs->withdrawn ? EIO : try_enter(r);
		if (error == EAGAIN)
			pause_us(r, ENTER_PAUSE_US);
	} while (error == EAGAIN);
	if (error == EPERM) {
		snprintf(why, whylen,
		    "mkfs.gfs, gfs tune or fsck.gfs is working on the volume: "
		    "let it finish; clustershell -c lockspaces names its node");
		return error;
	}
	if (error != 0) {
		snprintf(why, whylen, "joining the mounted nodes: %s",
		    fs->withdrawn ? fs->withdraw_why : strerror(error));
		return error;
	}
	memset(r->submit, 0, sizeof(r->submit));
	*first = r->first;
	return 0;
}

int
recover_first_done(struct gfs *fs)
{
	struct recover *r = fs->recover;
	uint32_t gen;
	int error;

	if (!r->first)
		return 0;
	/* Nodes that died meanwhile had not mounted: we were alone. */
	while (r->preparing && !fs->withdrawn)
		env_wait(fs->env, &r->wq, UINT64_MAX);
	if (fs->withdrawn)
		return EIO;
	r->first = false;
	r->missed = false;
	memset(r->submit, 0, sizeof(r->submit));
	r->replayed = 0;
	gen = r->start_gen;
	lvb_write(r, gen, 0);
	error = ask(r, &r->mounted, LM_PR, 0);
	if (error == 0)
		error = ask(r, &r->control, LM_NL, LM_VALBLK);
	return error;
}

/* R8; with the journal's lock. */
static int
remember_head(struct recover *r, unsigned jid)
{
	struct log_header h;
	int error = recovery_head(r->fs, r->fs->journals[jid], &h);

	if (error != 0)
		return error;
	r->heads[jid] = h;
	r->unreplayed |= bit(jid);
	return EROFS;
}

bool
recover_has_replayed(const struct gfs *fs)
{
	return fs->recover->has_replayed;
}

int
recover_journal(struct gfs *fs, unsigned jid, bool *replayed)
{
	struct gholder jgh, igh;
	char why[256];
	int error;

	*replayed = false;
	/* R6 */
	if (jid >= fs->njournals) {
		error = jindex_load(fs, why, sizeof(why));
		if (error != 0)
			return error;
	}
	/* It waited for a journal in vain, so it cannot have left one. */
	if (jid >= fs->njournals)
		return 0;
	gholder_init(&jgh);
	gholder_init(&igh);
	error = glock_lock(fs, GL_JOURNAL, jid, GLS_EX,
	    GLF_NOEXP | GLF_TRY | GLF_NOCACHE, &jgh);
	if (error != 0)
		return error;
	/* No mount is replaying it, and a read-only one need not read it again. */
	if (jid < LM_SLOTS_MAX && (fs->recover->said & bit(jid)) != 0 &&
	    fs->recover->failed_error == EROFS) {
		glock_release(&jgh);
		return EROFS;
	}
	error = glock_lock(fs, GL_INODE, jindex_inode(fs->journals[jid]),
	    GLS_SH, GLF_NOEXP | GLF_NOCACHE | GLF_EXACT | GLF_SKIP, &igh);
	if (error == 0)
		error = recovery_replay(fs, jid, replayed);
	if (error == EROFS && jid < LM_SLOTS_MAX)
		error = remember_head(fs->recover, jid);
	if (error == 0 && *replayed) {
		/* What its node was deleting has nobody else to finish it. */
		fs->recover->has_replayed = true;
		unlinked_scan(fs);
	}
	glock_release(&igh);
	glock_release(&jgh);
	return error;
}

/* R1, R2: brings the bits up to date; called with control in EX. */
static bool
merge_bits(struct recover *r, uint32_t start, uint64_t *bits)
{
	uint32_t gen;
	bool write = false;

	gen = lvb_read(r, bits);
	/* A value block that died with its writer: what we saw last counts. */
	if (r->control.lm.sbflags & LM_VALNOTVALID) {
		*bits |= r->pending;
		write = true;
	}
	if (gen <= start && (*bits & r->replayed) != 0) {
		*bits &= ~r->replayed;
		write = true;
	}
	if (gen <= start)
		r->replayed = 0;
	for (unsigned i = 0; i < LM_SLOTS_MAX; i++) {
		if (r->submit[i] == 0 || r->submit[i] >= start || gen > start)
			continue;
		/* In the generation's first round the failure is news. */
		if (gen < start || (r->control.lm.sbflags & LM_VALNOTVALID))
			*bits |= bit(i);
		r->submit[i] = 0;
	}
	if (gen < start)
		write = true;
	if (write)
		lvb_write(r, start, *bits);
	return write;
}

/* False if no single block has stopped the replay. */
static bool
report_bad_block(struct gfs *fs, unsigned jid, int error)
{
	const struct bad_block *bad = jindex_find_bad_block(fs, jid, error);

	if (bad != NULL)
		fault_report(fs, bad->write ? LM_REFUSED : LM_UNREADABLE,
		    jindex_inode(fs->journals[jid]),
		    "all nodes wait for the replay of journal %u: " REPLAY_BAD_BLOCK
		    " %llu, %s",
		    jid, (unsigned long long)bad->addr, bad->role);
	return bad != NULL;
}

static void
replay_failed(struct recover *r, unsigned jid, int error)
{
	r->failed_jid = jid;
	r->failed_error = error;
	if (error == EBADE)
		gfs_disk_failed(r->fs, "replay a journal", error);
	if (!r->fs->withdrawn && !report_bad_block(r->fs, jid, error) &&
	    disk_remedy(error) != NULL)
		fault_report(r->fs,
		    held_reason(error) != NULL ? LM_REFUSED : LM_UNREADABLE, 0,
		    "all nodes wait for the replay of journal %u: %s", jid,
		    disk_strerror(error));
	if ((r->said & bit(jid)) != 0)
		return;
	r->said |= bit(jid);
	gfs_log(r->fs, "journal %u: cannot be replayed here: %s%s", jid,
	    strerror(error),
	    error == EUCLEAN ?
		"; programs wait: unmount the volume on all nodes and run fsck.gfs" :
		error != EROFS ?
		"" :
		"; programs wait until a node that has the volume mounted "
		"read-write replays it: if there is none, mount it on another node");
}

/* Replays what it can. Returns how long to pause, 0: look again at once. */
static uint64_t
replay_bits(struct recover *r, uint64_t bits)
{
	struct gfs *fs = r->fs;
	uint64_t us = FAIL_PAUSE_US;
	uint32_t start = r->start_gen;
	bool replayed, clean = true, failed = false;
	int error;

	for (unsigned i = 0; i < LM_SLOTS_MAX && !fs->withdrawn; i++) {
		if ((bits & bit(i)) == 0)
			continue;
		if (i >= fs->njournals && !clean) /* R6 */
			break;
		/* R7: ours was replayed before recover_start(). */
		error = i == fs->jid ? 0 : recover_journal(fs, i, &replayed);
		clean &= error == 0;
		if (error == 0) {
			/* R2: a later failure of the same slot is another. */
			if (start == r->start_gen && !r->preparing)
				r->replayed |= bit(i);
			r->said &= ~bit(i);
			us = 0;
		} else if (error == EAGAIN) {
			us = MIN(us, BUSY_PAUSE_US);
		} else {
			replay_failed(r, i, error);
			failed = true;
		}
	}
	if (!failed)
		r->failures = 0;
	else if (us == FAIL_PAUSE_US)
		r->failures++;
	return us;
}

/* R8; called when no bit is set. */
static bool
replayed_here(struct recover *r)
{
	struct gfs *fs = r->fs;

	for (unsigned i = 0; i < LM_SLOTS_MAX; i++) {
		if ((r->unreplayed & bit(i)) == 0)
			continue;
		if (recovery_passed(fs, fs->journals[i], &r->heads[i])) {
			r->unreplayed &= ~bit(i);
			continue;
		}
		if (r->cleared_in != r->start_gen)
			gfs_log(fs,
			    "journal %u: still dirty on this device, so another "
			    "node has replayed it on a copy of the volume; programs "
			    "wait: unmount the copy, and mount the volume read-write",
			    i);
		r->cleared_in = r->start_gen;
		r->failed_jid = i;
		r->failed_error = EROFS;
		r->failures++;
		return false;
	}
	return true;
}

/* One look at the control lock. Returns the pause, UINT64_MAX: an event. */
static uint64_t
control_round(struct recover *r)
{
	struct gfs *fs = r->fs;
	uint32_t start = r->start_gen;
	uint64_t bits;
	bool write;

	if (r->preparing)
		return UINT64_MAX;
	if (ask(r, &r->control, LM_EX, LM_VALBLK) != 0)
		return BUSY_PAUSE_US;
	if (start != r->start_gen || r->preparing) {
		ask(r, &r->control, LM_NL, 0);
		return 0;
	}
	write = merge_bits(r, start, &bits);
	r->pending = bits;
	r->dirty |= bits != 0;
	if (ask(r, &r->control, LM_NL, write ? LM_VALBLK : 0) != 0)
		return BUSY_PAUSE_US;
	if (bits != 0)
		return replay_bits(r, bits);
	if (!replayed_here(r))
		return FAIL_PAUSE_US;
	if (start != r->start_gen || r->preparing)
		return 0;
	/* R3 */
	r->failures = 0;
	if (fs->recovering) {
		fs->recovering = false;
		if (r->dirty)
			gfs_log(fs,
			    "every journal is clean (generation %u): locking "
			    "resumes",
			    (unsigned)start);
		r->dirty = false;
		glock_thaw(fs);
	}
	return UINT64_MAX;
}

static void
recover_fiber(void *arg)
{
	struct gfs *fs = arg;
	struct recover *r = fs->recover;
	uint64_t us;

	while (!r->stop && !fs->withdrawn) {
		r->work = false;
		us = control_round(r);
		if (us == 0 || r->work || r->stop || fs->withdrawn)
			continue;
		if (us == UINT64_MAX)
			env_wait(fs->env, &r->wq, UINT64_MAX);
		else
			pause_us(r, us);
	}
	r->running = false;
	env_wake_all(fs->env, &r->wq);
}

int
recover_start(struct gfs *fs)
{
	struct recover *r = fs->recover;

	if (!fs->lmops->clustered(fs->lm))
		return 0;
	/* R5 */
	r->serving = true;
	if (r->missed || r->preparing)
		fs->recovering = true;
	r->running = true;
	if (env_spawn(fs->env, recover_fiber, fs, "recover") == NULL) {
		r->running = false;
		return ENOMEM;
	}
	return 0;
}

int
recover_await(struct gfs *fs, bool *dirty, unsigned *jid)
{
	struct recover *r = fs->recover;

	*dirty = false;
	while (fs->recovering && !fs->withdrawn) {
		*dirty |= r->pending != 0;
		if (r->failures >= STUCK_ROUNDS) {
			*jid = r->failed_jid;
			return r->failed_error;
		}
		pause_us(r, BUSY_PAUSE_US);
	}
	return 0;
}

void
recover_stop(struct gfs *fs)
{
	struct recover *r = fs->recover;

	if (r == NULL)
		return;
	r->stop = true;
	env_wake_all(fs->env, &r->wq);
	while (r->running)
		env_wait(fs->env, &r->wq, UINT64_MAX);
}
