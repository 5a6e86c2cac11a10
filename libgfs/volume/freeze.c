/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Freezes a volume on all nodes, for a snapshot of its disk.  Every mount holds
 * GLN_WRITING in SH, and one mount, the asker, requests it in EX.  Each mount
 * then closes its gate (gate.c), leaves a clean journal, releases the lock, and
 * requests it again.  The asker does so last.  One fiber plays both parts.
 *
 * freeze.1  The asker holds GLN_FREEZER, which excludes other askers.  Its
 *     value block gives the others the time limit.
 * freeze.2  The asker holds the mount lock.  So no node is mounting, which
 *     would make the members write (device_check.c).
 * freeze.3  Earlier versions cannot freeze.  They hold the kernel's GLN_FREEZE,
 *     which this version does not, so the asker detects them and refuses.
 * freeze.4  The grant of EX is parked until the journal of a dead node has been
 *     replayed, which a frozen mount may do.  The freeze begins only if the
 *     heads of all journals are then clean.
 * freeze.5  The asker keeps the time limit.  If it dies, its locks go.  If it
 *     hangs, the others thaw GRACE_US after the limit, without the lock.
 * freeze.6  A mount's first write after a thaw is a log header.  So if no head
 *     has moved when the asker thaws, no node has written.  No clock decides.
 * freeze.7  An unmount waits for the end of another node's freeze.  It ends a
 *     freeze of its own mount, whose result nobody could ask for afterwards.
 * freeze.8  The head of a mount that dies frozen needs no replay, but counts as
 *     in use (mmp.9).  The survivors replace it after the thaw.
 * freeze.9  The mount's descriptor keeps the device's page cache, whose old
 *     blocks would get into a copy.  So each frozen mount has GLN_CACHED in SH,
 *     and drops that cache when it loses the lock.  The asker requests the lock
 *     in EX after the last write.
 * freeze.10 A mount that holds writes (held.c) refuses: its commit would
 *     outlast the time limit.
 */

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "base/sanitize.h"
#include "libgfs/glock/glock_work.h"
#include "libgfs/inode/ops.h"
#include "libgfs/inode/statfs.h"
#include "libgfs/inode/unlinked.h"
#include "libgfs/journal/jindex.h"
#include "libgfs/journal/log.h"
#include "freeze.h"
#include "recover_ctl.h"

enum {
	GRACE_US = 5000000,   /* freeze.5 */
	SETTLED_US = 1000000, /* a thaw has reached this node by then */
	SLICE_US = 100000,    /* between two looks at the time and the flags */
	POLL_US = 10000,
	TRIES = 30,   /* of a lock that may be just on its way back */
	LVB_HOST = 12 /* the value block: id, limit in ms, host name */
};

/* A caller of gfs_freeze() or gfs_thaw() that waits for the fiber. */
struct request {
	char *why;
	size_t whylen;
	int error;
	bool done;
};

struct freeze {
	struct gfs *fs;
	struct glock *writing; /* the fiber waits in its queue wq */
	struct glock *terms;   /* freeze.1 */
	struct glock *cached;  /* freeze.9 */
	struct waitq wq;       /* other fibers wait here */
	char host[256];	       /* read before the sandbox forbids that */
	bool stop, running;
	bool yields;   /* to another node's freeze, */
	uint64_t seen; /* which has this id */
	/* A freeze of this mount. */
	bool asked, held;
	bool end;     /* it is to end */
	bool expired; /* the last one has ended at its limit */
	uint64_t id, until;
	struct request *request; /* or NULL */
	struct gholder gh_terms, gh_mount;
	unsigned nheads;
	struct {
		uint64_t seq;
		uint32_t blkno;
	} heads[LM_SLOTS_MAX];
};

/* freeze.9 */
static void
drop_cache(struct glock *gl, bool data_only)
{
	int error = dev_uncache(gl->fs->dev);

	if (error != 0)
		gfs_log(gl->fs,
		    "cannot drop the device's page cache (%s): copy the frozen "
		    "disk with direct I/O",
		    strerror(error));
}

static const struct glock_ops glops_terms = { .lvb = true };
static const struct glock_ops glops_cached = { .inval = drop_cache };

static uint64_t
read_clock(const struct freeze *fz)
{
	return env_now(fz->fs->env);
}

/* Why a wait with this deadline must end, or 0. */
static int
check_interrupt(const struct freeze *fz, uint64_t until)
{
	if (fz->fs->withdrawn)
		return EIO;
	if (fz->end || fz->stop)
		return ECANCELED;
	return read_clock(fz) < until ? 0 : ETIMEDOUT;
}

/* A request that stayed in the queue would block other nodes. */
static void
give_up(struct glock *gl, unsigned flags)
{
	struct gfs *fs = gl->fs;

	if (!fs->withdrawn && gl->busy && gl->target != GLS_UN)
		(void)fs->lmops->cancel(fs->lm, &gl->lm);
	if ((flags & GLF_NOCACHE) != 0) {
		glock_demand(gl, GLS_UN);
		glock_run(gl);
	}
}

/* Outlasts recoveries.  EAGAIN: with GLF_TRY, another node keeps the lock. */
static int
take_lock(struct freeze *fz, unsigned number, enum glock_state state,
    unsigned flags, uint64_t until, struct gholder *gh)
{
	struct gfs *fs = fz->fs;
	unsigned tries = 0;
	struct glock *gl;
	int error = glock_get(fs, GL_NONDISK, number, &gl);

	if (error != 0)
		return error;
	while ((error = glock_acquire_until(gl, state, flags,
		    MIN(until, read_clock(fz) + SLICE_US), gh)) != 0) {
		tries += error == EAGAIN && !gl->busy && !fs->recovering;
		if (error == EHOSTDOWN || (error == EAGAIN && tries < TRIES))
			env_sleep(fs->env, POLL_US);
		else if (error != ETIMEDOUT)
			break;
		error = check_interrupt(fz, until);
		if (error != 0)
			break;
	}
	if (error != 0)
		give_up(gl, flags);
	glock_put(gl);
	return error;
}

/* freeze.9.  The drop here serves the asker, and askers of earlier versions. */
static int
pass_cached(struct freeze *fz, enum glock_state state)
{
	struct gholder gh;
	int error;

	gholder_init(&gh);
	error = take_lock(fz, GLN_CACHED, state,
	    GLF_NOEXP | GLF_EXACT | (state == GLS_EX ? GLF_NOCACHE : 0),
	    fz->fs->gate.until, &gh);
	if (error == 0)
		drop_cache(fz->cached, false);
	glock_release(&gh);
	return error;
}

/* This mount's gate and journal. */

/* gate.3.  Returns whether any file still has writable pages. */
static bool
recall_pages(struct gfs *fs)
{
	struct glock *gl;
	bool any = false;

	RB_FOREACH(gl, glock_tree, &fs->glocks.tree)
		if (gl->type == GL_INODE && gl->lent == GLS_EX) {
			(void)gl->ops->recall(gl);
			any = true;
		}
	if (any)
		env_wake_all(fs->env, &fs->gate.wq);
	return any;
}

/* Waits until this fiber is alone inside the gate. */
static int
await_changes(struct freeze *fz)
{
	struct gfs *fs = fz->fs;
	int error;

	while ((error = check_interrupt(fz, fs->gate.until)) == 0 &&
	    (recall_pages(fs) || fs->gate.inside > 1))
		env_sleep(fs->env, POLL_US);
	return error;
}

static int
finish_changes(struct freeze *fz)
{
	struct gfs *fs = fz->fs;
	int error = await_changes(fz);

	if (error != 0)
		return error;
	fs->gate.state = GATE_CLOSED;
	/* No replay will start the walk for open, unlinked files. */
	statfs_note_orphans(fs, true);
	statfs_settle(fs);
	return check_interrupt(fz, fs->gate.until); /* gate.5 */
}

/* gate.6.  Small removed files are freed now, while programs can write. */
static void
prepare_freeze(struct gfs *fs)
{
	fs->gate.wanted = true;
	(void)unlinked_drain(fs);
}

/* The caller has set gate.until, and calls thaw_here() in any case. */
static int
freeze_here(struct freeze *fz)
{
	struct gfs *fs = fz->fs;
	int error = 0;

	if (!fs->gate.wanted)
		prepare_freeze(fs);
	if (fs->held.n > 0) /* freeze.10 */
		return EBUSY;
	fs->gate.state = GATE_CLOSING;
	fs->gate.since = read_clock(fz);
	fault_update_frozen(fs);
	if (gate_try(fs)) {
		error = finish_changes(fz);
		gate_leave(fs);
	}
	if (error != 0)
		return error;
	fs->gate.state = GATE_FROZEN;
	env_wake_all(fs->env, &fs->gate.wq); /* mmap_lease.11 */
	return log_freeze(fs);
}

static void
thaw_here(struct gfs *fs)
{
	fs->gate.wanted = false;
	if (fs->gate.state == GATE_OPEN)
		return;
	/* freeze.6; a failure withdraws the mount. */
	if (fs->gate.state == GATE_FROZEN)
		(void)log_thaw(fs);
	fs->gate.state = GATE_OPEN;
	fault_update_frozen(fs);
	env_wake_all(fs->env, &fs->gate.wq);
	statfs_note_orphans(fs, false);
}

/* Another node's freeze. */

/* freeze.1.  Returns whether the time of that freeze is still running. */
static bool
read_terms(struct freeze *fz, uint64_t until)
{
	const uint8_t *lvb = fz->terms->lm.lvb;
	struct gate *g = &fz->fs->gate;
	struct gholder gh;

	gholder_init(&gh);
	if (take_lock(fz, GLN_FREEZER, GLS_SH, GLF_NOEXP | GLF_NOCACHE, until,
		&gh) != 0)
		return false;
	if (od_get64(lvb) != 0 && od_get64(lvb) != fz->seen) {
		fz->seen = od_get64(lvb);
		g->until = read_clock(fz) + od_get32(lvb + 8) * UINT64_C(1000) +
		    GRACE_US;
		snprintf(g->asker, sizeof(g->asker), "%.*s",
		    LM_LVB_LEN - LVB_HOST, (const char *)lvb + LVB_HOST);
		sanitize_text(g->asker);
	}
	glock_release(&gh);
	return read_clock(fz) < g->until;
}

/* Waits for GLN_WRITING in SH, and thaws then or by freeze.5. */
static void
regain_writing_lock(struct freeze *fz)
{
	struct gfs *fs = fz->fs;
	uint64_t look = read_clock(fz) + SETTLED_US;
	int error;

	while (!fs->withdrawn &&
	    (error = glock_acquire_until(fz->writing, GLS_SH,
		 GLF_NOEXP | GLF_EXACT, read_clock(fz) + SLICE_US,
		 &fs->locks.freeze)) != 0) {
		if (error != ETIMEDOUT)
			env_sleep(fs->env, SLICE_US);
		/* The next freeze may have begun before the lock came back. */
		if (gfs_frozen(fs) && fz->cached->state == GLS_UN)
			glock_ask(fs, GL_NONDISK, GLN_CACHED, GLS_SH,
			    GLF_NOEXP);
		if (gfs_frozen(fs) &&
		    read_clock(fz) >= MIN(look, fs->gate.until)) {
			(void)read_terms(fz, read_clock(fz) + SLICE_US);
			look = read_clock(fz) + SETTLED_US;
		}
		if (gfs_frozen(fs) && read_clock(fz) >= fs->gate.until) {
			gfs_log(fs,
			    "thawed, because %s has not ended its freeze at "
			    "the time limit: see clustershell -c health there",
			    fs->gate.asker);
			thaw_here(fs);
		}
		if (fz->stop && !gfs_frozen(fs)) {
			give_up(fz->writing, 0);
			break;
		}
	}
	thaw_here(fs);
}

/* A mount that cannot freeze releases the lock too; freeze.4 notices. */
static void
yield_to_freeze(struct freeze *fz)
{
	struct gfs *fs = fz->fs;

	fz->yields = true;
	if (read_terms(fz, UINT64_MAX) &&
	    (pass_cached(fz, GLS_SH) != 0 || freeze_here(fz) != 0))
		thaw_here(fs);
	/* An unmount that came first keeps the lock to its end. */
	if (!fz->stop || gfs_frozen(fs)) {
		glock_release(&fs->locks.freeze);
		regain_writing_lock(fz);
	}
	fz->yields = false;
}

/* This mount's freeze. */

static int PRINTF_LIKE(3, 4)
    explain_error(struct request *r, int error, const char *fmt, ...)
{
	va_list ap;

	if (r == NULL || r->why[0] != '\0')
		return error;
	va_start(ap, fmt);
	vsnprintf(r->why, r->whylen, fmt, ap);
	va_end(ap);
	return error;
}

static const char *
cause_of(const struct gfs *fs, int error)
{
	if (fs->withdrawn)
		return fs->withdraw_why;
	if (error == ECANCELED)
		return "the mount is stopping";
	if (error != ETIMEDOUT && error != EHOSTDOWN)
		return strerror(error);
	if (gfs_inquorate(fs))
		return "this node has no quorum: see clustershell -c status";
	if (fs->recovering || gfs_absent(fs))
		return "a lost node awaits its fence or recovery: see "
		       "clustershell -c status";
	return "a mount has not finished its changes within the time limit: "
	       "raise the limit, or see clustershell -c health on every node";
}

static void
answer_request(struct freeze *fz, int error)
{
	struct request *r = fz->request;

	if (r == NULL)
		return;
	if (error != 0)
		r->error =
		    explain_error(r, error, "%s", cause_of(fz->fs, error));
	r->done = true;
	fz->request = NULL;
	env_wake_all(fz->fs->env, &fz->wq);
}

enum heads {
	HEADS_FIND,  /* before the freeze, which shortens the search in it */
	HEADS_CLEAN, /* freeze.4 */
	HEADS_SAME   /* freeze.6 */
};

static int
read_heads(struct freeze *fz, enum heads want)
{
	struct gfs *fs = fz->fs;
	struct log_header h;
	char why[256];
	int error = 0;

	if (want != HEADS_SAME) {
		error = jindex_load(fs, why, sizeof(why));
		fz->nheads = MIN(fs->njournals, (unsigned)LM_SLOTS_MAX);
	}
	for (unsigned i = 0; error == 0 && i < fz->nheads; i++) {
		error = recovery_head_from(fs, fs->journals[i],
		    fz->heads[i].blkno, &h);
		if (error != 0)
			return explain_error(fz->request, error,
			    "journal %u cannot be read: %s", i,
			    strerror(error));
		if (want == HEADS_CLEAN && (h.flags & LHF_UNMOUNT) == 0)
			return explain_error(fz->request, EBUSY,
			    "journal %u is not clean, because its mount could "
			    "not freeze: see that mount's log, and try again",
			    i);
		if (want == HEADS_SAME && h.seq != fz->heads[i].seq)
			return explain_error(fz->request, ETIME,
			    "the node with journal %u has thawed early, at the "
			    "time limit",
			    i);
		fz->heads[i].seq = h.seq;
		fz->heads[i].blkno = h.blkno;
	}
	return error;
}

/* freeze.1, freeze.2, freeze.3 */
static int
exclude_others(struct freeze *fz)
{
	const unsigned try = GLF_TRY | GLF_NOCACHE;
	struct gholder gh;
	int error;

	error = take_lock(fz, GLN_FREEZER, GLS_EX, try | GLF_NOEXP, fz->until,
	    &fz->gh_terms);
	if (error == EAGAIN)
		return explain_error(fz->request, EBUSY,
		    "another node is freezing the volume: try again later");
	if (error == 0)
		error = read_heads(fz, HEADS_FIND);
	if (error == 0)
		error = take_lock(fz, GLN_MOUNT, GLS_EX,
		    GLF_NOEXP | GLF_NOCACHE, fz->until, &fz->gh_mount);
	gholder_init(&gh);
	if (error == 0)
		error = take_lock(fz, GLN_FREEZE, GLS_EX, try, fz->until, &gh);
	glock_release(&gh);
	if (error == EAGAIN)
		return explain_error(fz->request, EOPNOTSUPP,
		    "a node has the volume mounted with a version of mount.gfs "
		    "that cannot freeze: upgrade that node, or unmount it there");
	return error;
}

/* freeze.1.  The conversion to SH publishes the value block. */
static int
write_terms(struct freeze *fz)
{
	uint8_t *lvb = fz->terms->lm.lvb;
	struct gate *g = &fz->fs->gate;

	strlcpy(g->asker, fz->host, sizeof(g->asker));
	g->until = fz->until;
	od_put64(lvb, fz->id);
	od_put32(lvb + 8,
	    (uint32_t)((fz->until - MIN(read_clock(fz), fz->until)) / 1000));
	memcpy(lvb + LVB_HOST, fz->host, LM_LVB_LEN - LVB_HOST);
	fz->gh_terms.flags &= ~(unsigned)GLF_NOCACHE;
	glock_release(&fz->gh_terms);
	return take_lock(fz, GLN_FREEZER, GLS_SH,
	    GLF_NOEXP | GLF_EXACT | GLF_NOCACHE, fz->until, &fz->gh_terms);
}

static int
freeze_all(struct freeze *fz)
{
	struct gfs *fs = fz->fs;
	int error = exclude_others(fz);

	if (error == 0)
		error = check_interrupt(fz, fz->until);
	if (error == 0)
		error = write_terms(fz);
	if (error != 0)
		return error;
	prepare_freeze(fs);
	glock_release(&fs->locks.freeze);
	error =
	    take_lock(fz, GLN_WRITING, GLS_EX, 0, fz->until, &fs->locks.freeze);
	if (error == 0)
		error = freeze_here(fz);
	if (error == 0)
		error = read_heads(fz, HEADS_CLEAN);
	if (error == 0)
		error = pass_cached(fz, GLS_EX);
	return error != 0 ? error : check_interrupt(fz, fz->until);
}

/* Keeps the volume frozen.  Returns the result for gfs_thaw(). */
static int
hold_frozen(struct freeze *fz)
{
	struct gfs *fs = fz->fs;
	int error;

	gfs_log(fs, "frozen on all nodes");
	fz->held = true;
	answer_request(fz, 0);
	while ((error = check_interrupt(fz, fz->until)) == 0)
		(void)env_wait(fs->env, &fz->writing->wq, fz->until);
	fz->held = false;
	fz->expired = error == ETIMEDOUT;
	if (fz->request != NULL && !fs->withdrawn)
		error = read_heads(fz, HEADS_SAME);
	gfs_log(fs, "thawed%s", fz->expired ? " at the time limit" : "");
	return fs->withdrawn ? EIO : error;
}

static void
lead_freeze(struct freeze *fz)
{
	struct gfs *fs = fz->fs;
	int error = freeze_all(fz);

	if (error == 0)
		error = hold_frozen(fz);
	if (fs->locks.freeze.state == GLS_EX)
		glock_release(&fs->locks.freeze);
	thaw_here(fs);
	glock_release(&fz->gh_mount);
	glock_release(&fz->gh_terms);
	fz->asked = fz->end = false;
	answer_request(fz, error);
	if (fs->locks.freeze.gl == NULL)
		regain_writing_lock(fz);
}

/* Takes part in one freeze, and applies freeze.8. */
static void
take_part(struct freeze *fz)
{
	struct gfs *fs = fz->fs;
	uint32_t generation = fs->generation;
	uint64_t slots = fs->slots;
	bool replayed;

	if (fz->asked)
		lead_freeze(fz);
	else
		yield_to_freeze(fz);
	if (fs->generation == generation || fs->readonly)
		return;
	/* The journal of a living mount is locked. */
	for (unsigned jid = 0; jid < LM_SLOTS_MAX && !fs->withdrawn; jid++)
		if ((slots >> jid & 1) != 0 && jid != fs->jid)
			(void)recover_journal(fs, jid, &replayed);
}

static void
freeze_main(void *arg)
{
	struct freeze *fz = arg;
	struct gfs *fs = fz->fs;

	(void)env_set_refusable(true);
	while (!fz->stop && !fs->withdrawn) {
		if (fz->asked || fz->writing->demand)
			take_part(fz);
		else
			(void)env_wait(fs->env, &fz->writing->wq, UINT64_MAX);
	}
	answer_request(fz, ECANCELED);
	fz->running = false;
	env_wake_all(fs->env, &fz->wq);
}

/* The callers' side. */

/* Hands a request to the fiber.  A caller that leaves early ends the freeze. */
static int
submit_request(struct freeze *fz, struct request *r, uint64_t until)
{
	struct gfs *fs = fz->fs;
	int error = 0;

	fz->request = r;
	env_wake_all(fs->env, &fz->writing->wq);
	while (!r->done && error == 0)
		error =
		    env_stopped() ? EINTR : env_wait(fs->env, &fz->wq, until);
	if (r->done)
		return r->error;
	fz->request = NULL;
	freeze_cancel(fs);
	return explain_error(r, error, "%s", cause_of(fs, error));
}

int
gfs_freeze(struct gfs *fs, uint64_t limit_us, uint64_t *id, char *why,
    size_t whylen)
{
	struct request r = { .why = why, .whylen = whylen };
	struct freeze *fz = fs->freeze;
	uint64_t began = env_now(fs->env);

	why[0] = '\0';
	if (limit_us == 0 || limit_us / 1000 > UINT32_MAX)
		return explain_error(&r, EINVAL,
		    "the time limit is out of range");
	/* Its journals may have been replayed in memory only. */
	if (fs->readonly && !fs->lmops->clustered(fs->lm))
		return explain_error(&r, EROFS,
		    "this read-only mount takes no cluster locks, so it cannot "
		    "stop a writer: freeze the volume where it is written");
	while (fz->yields && read_clock(fz) < began + SETTLED_US)
		env_sleep(fs->env, POLL_US);
	if (!fz->running || fz->stop)
		return explain_error(&r, EIO, "%s", cause_of(fs, ECANCELED));
	if (fz->yields || fz->asked)
		return explain_error(&r, EBUSY,
		    "%s has a freeze in progress: wait for its end",
		    fz->asked ? "this node" : fs->gate.asker);
	if (fs->held.n > 0) /* freeze.10 */
		return explain_error(&r, EBUSY,
		    "writes wait, because %s: " ARRAY_REMEDY,
		    held_reason(fs->held.error));
	fz->asked = true;
	fz->expired = false;
	fz->until = began + limit_us;
	*id = fz->id = MAX(env_wall_ns(fs->env) / 1000 * LM_SLOTS_MAX + fs->jid,
	    fz->id + LM_SLOTS_MAX);
	return submit_request(fz, &r, fz->until + SETTLED_US);
}

int
gfs_thaw(struct gfs *fs, uint64_t id, char *why, size_t whylen)
{
	struct request r = { .why = why, .whylen = whylen };
	struct freeze *fz = fs->freeze;

	why[0] = '\0';
	if (fs->withdrawn)
		return explain_error(&r, EIO, "%s", cause_of(fs, EIO));
	if (fz->held && !fz->end && (id == 0 || id == fz->id)) {
		fz->end = true;
		return submit_request(fz, &r, UINT64_MAX);
	}
	if (id == 0 && fz->yields && gfs_frozen(fs))
		return explain_error(&r, EBUSY,
		    "%s has frozen the volume: run gfs thaw there",
		    fs->gate.asker);
	if (fz->expired && (id == 0 || id == fz->id))
		return explain_error(&r, ETIME,
		    "the freeze has ended at its time limit");
	return explain_error(&r, ENOENT, "%s",
	    id == 0 ? "this node has not frozen the volume" :
		      "the freeze has ended already");
}

void
freeze_cancel(struct gfs *fs)
{
	struct freeze *fz = fs->freeze;

	if (fz == NULL || !fz->asked)
		return;
	fz->end = true;
	env_wake_all(fs->env, &fz->writing->wq);
}

int
freeze_start(struct gfs *fs)
{
	struct freeze *fz = calloc(1, sizeof(*fz));
	int error;

	if (fz == NULL)
		return ENOMEM;
	fs->freeze = fz;
	fz->fs = fs;
	(void)gethostname(fz->host, sizeof(fz->host) - 1);
	fz->host[strcspn(fz->host, ".")] = '\0';
	waitq_init(&fz->wq);
	waitq_init(&fs->gate.wq);
	error = glock_get(fs, GL_NONDISK, GLN_FREEZER, &fz->terms);
	if (error == 0) {
		fz->terms->ops = &glops_terms;
		error = glock_get(fs, GL_NONDISK, GLN_CACHED, &fz->cached);
	}
	if (error == 0) {
		fz->cached->ops = &glops_cached;
		error = glock_get(fs, GL_NONDISK, GLN_WRITING, &fz->writing);
	}
	if (error == 0)
		error = glock_acquire(fz->writing, GLS_SH,
		    GLF_NOEXP | GLF_EXACT, &fs->locks.freeze);
	if (error != 0)
		return error;
	fz->running = env_spawn(fs->env, freeze_main, fz, "freeze") != NULL;
	return fz->running ? 0 : ENOMEM;
}

/* freeze.7 */
void
freeze_stop(struct gfs *fs)
{
	struct freeze *fz = fs->freeze;

	if (fz == NULL)
		return;
	fz->stop = true;
	if (gfs_frozen(fs) && fz->yields && !fs->withdrawn)
		gfs_log(fs, "the unmount waits until %s thaws the volume",
		    fs->gate.asker);
	while (fz->running) {
		env_wake_all(fs->env, &fz->writing->wq);
		(void)env_wait(fs->env, &fz->wq, UINT64_MAX);
	}
	glock_put(fz->writing);
	glock_put(fz->cached);
	glock_put(fz->terms);
	fs->freeze = NULL;
	free(fz);
}
