/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Verifies that our device is the one that the other members use.  A copy of a
 * volume, such as a snapshot, has the same lock table.  A node that mounted the
 * copy would share locks with the users of the original, and replay their
 * journals on the copy.
 *
 * Each writable mount holds its own GL_SIGN lock in EX, and a joining node
 * requests that lock.  The member then writes a header to its journal, puts the
 * header's position and sequence number into the value block, and releases the
 * lock.  The joining node must find that header, or a later one from the same
 * mount, on its own device.
 *
 * device_check.1  The header is written after the request, so no earlier copy
 *     has it.  Its mark identifies one mount, so no later write to a copy can
 *     match, not even a replay's header with the same position and number.
 * device_check.2  One answer is enough: the members were compared with each
 *     other when they joined.
 * device_check.3  The lack of any answer is no reason to refuse.  Earlier
 *     versions and the kernel's gfs2 have no such lock, a read-only member has
 *     no journal, and a dead member's value block is invalid.
 * device_check.4  Between answer and check, the member may leave or its journal
 *     may be reassigned, and a mirror may lag.  So the mount is refused only
 *     after several mismatches in a row.  After the first mismatch, a missing
 *     answer no longer passes.
 * device_check.5  The member retakes its lock at once.  A refused node waits
 *     for that, so that the next joining node does not find the lock free.
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/glock/glock_work.h"
#include "libgfs/journal/jindex.h"
#include "libgfs/journal/log.h"
#include "libgfs/journal/mmp.h"

enum {
	SIGN_MAGIC = 0x7369676e,
	TRIES = 4,
	ANSWER_TIMEOUT_US = 2000000,
	PAUSE_US = 150000,
	RETAKE_US = 5000000, /* device_check.5: then the member is dead */
	POLL_US = 1000000    /* the fiber's check for stop */
};

/* The value block holds: magic, blkno, seq, session, device size. */
struct answer {
	uint64_t seq, session, size;
	uint32_t blkno;
};

struct sign {
	struct gfs *fs;
	struct glock *gl;
	bool stop, running;
	struct waitq wq;
};

static void
answer_encode(uint8_t lvb[LM_LVB_LEN], const struct answer *a)
{
	memset(lvb, 0, LM_LVB_LEN);
	od_put32(lvb, SIGN_MAGIC);
	od_put32(lvb + 4, a->blkno);
	od_put64(lvb + 8, a->seq);
	od_put64(lvb + 16, a->session);
	od_put64(lvb + 24, a->size);
}

static bool
answer_decode(struct answer *a, const uint8_t lvb[LM_LVB_LEN])
{
	a->blkno = od_get32(lvb + 4);
	a->seq = od_get64(lvb + 8);
	a->session = od_get64(lvb + 16);
	a->size = od_get64(lvb + 24);
	return od_get32(lvb) == SIGN_MAGIC && a->session != 0;
}

/*
 * The answer stays empty if the mount has no journal, because it is stopping or
 * still joining.  A frozen mount answers after the thaw.
 */
int
device_check_sign(struct gfs *fs, uint8_t *answer)
{
	struct answer a;
	int error;

	memset(answer, 0, LM_LVB_LEN);
	error = fs->log == NULL ? ESHUTDOWN : gate_enter(fs, NULL);
	if (error == 0) {
		error = log_sign(fs, &a.seq, &a.blkno);
		gate_leave(fs);
	}
	if (error != 0)
		return error == ESHUTDOWN ? 0 : error;
	a.session = jindex_mark(fs->journals[fs->jid])->session;
	a.size = dev_measure(fs->dev);
	answer_encode(answer, &a);
	return 0;
}

/* Runs before the lock leaves this node. */
int
device_check_answer(struct glock *gl)
{
	int error;

	memset(gl->lm.lvb, 0, sizeof(gl->lm.lvb));
	if (gl->number != gl->fs->jid)
		return 0;
	glock_work_waits(gl->fs, true);
	error = device_check_sign(gl->fs, gl->lm.lvb);
	glock_work_waits(gl->fs, false);
	return error;
}

/* device_check.5: requests the lock again as soon as it is contended. */
static void
sign_main(void *arg)
{
	struct sign *s = arg;
	struct env *env = s->fs->env;
	struct gholder gh;
	int error = 0;

	gholder_init(&gh);
	while (!s->stop && (error == 0 || error == ETIMEDOUT)) {
		error = glock_acquire_until(s->gl, GLS_EX, GLF_NOEXP,
		    env_now(env) + POLL_US, &gh);
		glock_release(&gh);
		while (error == 0 && !s->stop && !s->fs->withdrawn &&
		    s->gl->state == GLS_EX && !s->gl->demand)
			env_wait(env, &s->gl->wq, UINT64_MAX);
	}
	s->running = false;
	env_wake_all(env, &s->wq);
}

int
device_check_start(struct gfs *fs)
{
	struct gholder gh;
	struct sign *s;
	uint64_t seq;
	uint32_t blkno;
	int error;

	if (jindex_mark(fs->journals[fs->jid])->session == 0)
		return 0;
	/* mmp.1: shows the volume as in use, even if the mount stays idle. */
	error = log_sign(fs, &seq, &blkno);
	if (error != 0 || !fs->lmops->clustered(fs->lm))
		return error;
	s = calloc(1, sizeof(*s));
	if (s == NULL)
		return ENOMEM;
	s->fs = fs;
	waitq_init(&s->wq);
	error = glock_get(fs, GL_SIGN, fs->jid, &s->gl);
	if (error != 0) {
		free(s);
		return error;
	}
	/* The lock must be held before any other node mounts. */
	gholder_init(&gh);
	error = glock_acquire(s->gl, GLS_EX, GLF_NOEXP, &gh);
	glock_release(&gh);
	if (error == 0 && env_spawn(fs->env, sign_main, s, "sign") == NULL)
		error = ENOMEM;
	if (error != 0) {
		glock_put(s->gl);
		free(s);
		return error;
	}
	s->running = true;
	s->gl->object = s;
	return 0;
}

void
device_check_stop(struct gfs *fs)
{
	struct glock *gl;
	struct sign *s;

	if (fs->lm == NULL || !fs->lmops->clustered(fs->lm) ||
	    glock_get(fs, GL_SIGN, fs->jid, &gl) != 0)
		return;
	s = gl->object;
	if (s != NULL) {
		s->stop = true;
		env_wake_all(fs->env, &gl->wq);
		while (s->running)
			env_wait(fs->env, &s->wq, UINT64_MAX);
		gl->object = NULL;
		glock_put(gl);
		free(s);
	}
	glock_put(gl);
}

enum reply {
	NO_ANSWER, /* device_check.3 */
	ANSWERED,
	TIMED_OUT
};

static enum reply
query_member(struct gfs *fs, unsigned jid, struct answer *a)
{
	struct answer got;
	struct gholder gh;
	struct glock *gl;
	bool answered = false;
	int error;

	if (glock_get(fs, GL_SIGN, jid, &gl) != 0)
		return NO_ANSWER;
	gholder_init(&gh);
	error = glock_acquire_until(gl, GLS_EX, GLF_NOEXP | GLF_NOCACHE,
	    env_now(fs->env) + ANSWER_TIMEOUT_US, &gh);
	if (error == 0)
		answered = answer_decode(&got, gl->lm.lvb);
	glock_release(&gh);
	glock_put(gl);
	if (answered)
		*a = got;
	return error == ETIMEDOUT ? TIMED_OUT : answered ? ANSWERED : NO_ANSWER;
}

/*
 * The first answer is enough (device_check.2), so a hung member blocks the
 * joining node only if it is the only member.  False if no member can answer.
 */
static bool
query_all(struct gfs *fs, struct answer *a, unsigned *member)
{
	bool wait = true;
	unsigned jid;

	while (wait) {
		wait = false;
		for (jid = 0; jid < LM_SLOTS_MAX && !fs->withdrawn; jid++) {
			if (jid == fs->jid)
				continue;
			switch (query_member(fs, jid, a)) {
			case ANSWERED:
				*member = jid;
				return true;
			case TIMED_OUT:
				wait = true;
				break;
			case NO_ANSWER:
				break;
			}
		}
	}
	return false;
}

/* device_check.1: finds the header, or a later one of that mount; or ENXIO. */
static int
find_header(struct gfs *fs, unsigned jid, const struct answer *a,
    struct log_header *h)
{
	const struct journal *j;
	uint8_t *p;
	int error;

	if (jid >= fs->njournals)
		return ENXIO;
	j = fs->journals[jid];
	if (a->blkno >= jindex_blocks(j))
		return ENXIO;
	p = dev_alloc(fs->bsize);
	if (p == NULL)
		return ENOMEM;
	error = dev_read(fs->dev, jindex_map(j, a->blkno) << fs->bshift, p,
	    fs->bsize);
	if (error == 0 && lh_decode(h, p, fs->bsize, a->blkno) == OD_OK &&
	    h->seq == a->seq && h->mark.session == a->session) {
		dev_free(p);
		return 0;
	}
	dev_free(p);
	if (error == 0)
		error = recovery_head(fs, j, h);
	if (error == EUCLEAN ||
	    (error == 0 && (h->seq <= a->seq || h->mark.session != a->session)))
		error = ENXIO;
	return error;
}

/* A journal that is missing or has no header may be damaged. */
int
device_check_verify(struct gfs *fs, unsigned jid, const uint8_t *answer)
{
	struct log_header h;
	struct answer a;
	int error;

	if (!answer_decode(&a, answer) || jid >= fs->njournals)
		return ENODATA;
	error = recovery_head(fs, fs->journals[jid], &h);
	return error != 0 ? error : find_header(fs, jid, &a, &h);
}

/* device_check.5 */
static void
wait_taken(struct gfs *fs, unsigned jid)
{
	uint64_t end = env_now(fs->env) + RETAKE_US;
	struct gholder gh;

	gholder_init(&gh);
	do {
		env_sleep(fs->env, PAUSE_US);
		if (glock_lock(fs, GL_SIGN, jid, GLS_EX,
			GLF_NOEXP | GLF_NOCACHE | GLF_TRY, &gh) != 0)
			return;
		glock_release(&gh);
	} while (env_now(fs->env) < end);
}

int
device_check_join(struct gfs *fs, struct log_mark *theirs, char *why,
    size_t whylen)
{
	const char *colon = strchr(fs->table, ':');
	unsigned member = 0, tries;
	struct log_header h;
	struct answer a;
	int error = 0;

	memset(theirs, 0, sizeof(*theirs));
	for (tries = 0; tries < TRIES; tries++) {
		if (!query_all(fs, &a, &member) && tries == 0)
			return fs->withdrawn ? EIO : 0; /* device_check.3 */
		/*
		 * Without a new answer, the old header may have arrived by now.
		 */
		error = find_header(fs, member, &a, &h);
		if (error == 0) {
			*theirs = h.mark;
			return 0;
		}
		if (error != ENXIO)
			return error;
		env_sleep(fs->env, PAUSE_US); /* device_check.4 */
	}
	wait_taken(fs, member);
	snprintf(why, whylen,
	    "this device is not the one that the other nodes have mounted as "
	    "%s: their writes do not appear on it. If it is a copy, such as a "
	    "snapshot, mount it under another name: -o locktable=%.*s:snap",
	    fs->table, (int)(colon == NULL ? 0 : colon - fs->table), fs->table);
	return ENXIO;
}

int
device_check_sizes(struct gfs *fs, uint64_t size, char *why, size_t whylen)
{
	struct log_header h;
	struct answer a;
	unsigned jid;

	if (!fs->lmops->clustered(fs->lm))
		return 0;
	for (jid = 0; jid < LM_SLOTS_MAX; jid++) {
		if (jid == fs->jid || (fs->slots >> jid & 1) == 0)
			continue;
		switch (query_member(fs, jid, &a)) {
		case NO_ANSWER: /* device_check.3 */
			continue;
		case TIMED_OUT:
			snprintf(why, whylen,
			    "the node with journal %u does not answer: try "
			    "again",
			    jid);
			return EAGAIN;
		case ANSWERED:
			break;
		}
		if (a.size >= size)
			continue;
		if (jid >= fs->njournals ||
		    recovery_head(fs, fs->journals[jid], &h) != 0)
			h.mark.host[0] = '\0';
		snprintf(why, whylen,
		    "the device has %llu MB here, and %llu MB on the node "
		    "with journal %u%s%s: rescan the device on that node",
		    (unsigned long long)(size >> 20),
		    (unsigned long long)(a.size >> 20), jid,
		    h.mark.host[0] == '\0' ? "" : ", ", h.mark.host);
		return ENOSPC;
	}
	return 0;
}
