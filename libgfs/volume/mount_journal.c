/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The steps of a mount that concern journals: it finds and locks its own,
 * compares its device with that of the other members, and replays the dirty
 * journals that no member looks after.
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/journal/jindex.h"
#include "libgfs/journal/journal_file.h"
#include "libgfs/journal/log.h"
#include "libgfs/journal/mmp.h"
#include "mounting.h"
#include "recover_ctl.h"

#define JOURNAL_US 60000000 /* another mount makes a journal */
#define LOOK_US	   50000
#define WAY_US	   1000000 /* a writer may take our journal's lock */

/* Other mounts may have added journals meanwhile; device_check.c reads them. */
static int
lock_again(struct mounting *m)
{
	int error = mount_lock(m->fs);

	return error != 0 ? error : jindex_load(m->fs, m->why, m->whylen);
}

/*
 * Another member makes it (jindex_add.c).  That member may still be mounting,
 * so the mount lock is free meanwhile.
 */
static int
await_journal(struct mounting *m)
{
	struct gfs *fs = m->fs;
	uint64_t end = env_now(fs->env) + JOURNAL_US;
	struct log_mark theirs;
	int error;

	/* On a copy of the volume the journal would never appear. */
	error = device_check_join(fs, &theirs, m->why, m->whylen);
	if (error != 0)
		return error;
	gfs_log(fs,
	    "no journal is free: waiting until another node creates one");
	glock_release(&m->unchecked);
	glock_release(&fs->locks.mount);
	while (
	    error == 0 && fs->jid >= fs->njournals && env_now(fs->env) < end) {
		env_sleep(fs->env, LOOK_US);
		error = jindex_load(fs, m->why, m->whylen);
	}
	return error != 0 ? error : lock_again(m);
}

int
mount_find_journal(struct mounting *m)
{
	struct gfs *fs = m->fs;
	int error;

	error = jindex_load(fs, m->why, m->whylen);
	if (error == 0 && !m->first && fs->jid >= fs->njournals)
		error = await_journal(m);
	if (error != 0)
		return mount_say(m, error, "jindex");
	if (fs->jid < fs->njournals)
		return 0;
	snprintf(m->why, m->whylen,
	    m->first ?
		"the volume has %u journals, and none for this node: mount "
		"it on another node first, which then creates one" :
		"the volume has %u journals, and none for this node; the "
		"mount of another node should have created one: its log says "
		"why not (all nodes need this version of clusterd, and the "
		"volume %u MB)",
	    fs->njournals,
	    (unsigned)(((uint64_t)jindex_blocks(fs->journals[0])
			   << fs->bshift) >>
		20));
	return EUSERS;
}

int
mount_own_journal(struct mounting *m)
{
	struct gfs *fs = m->fs;
	int error;

	error = glock_lock(fs, GL_JOURNAL, fs->jid, GLS_EX,
	    GLF_NOEXP | (fs->readonly ? GLF_NOCACHE : 0), &fs->locks.journal);
	if (error == 0)
		error = glock_lock(fs, GL_INODE,
		    jindex_inode(fs->journals[fs->jid]), GLS_SH,
		    GLF_NOEXP | GLF_EXACT | GLF_NOCACHE | GLF_SKIP,
		    &fs->locks.jinode);
	return mount_say(m, error, "our journal");
}

/*
 * Checks before the first write that no other cluster uses the volume, and that
 * the mounts which share our locks have the same device.
 */
int
mount_check_disk(struct mounting *m)
{
	struct gfs *fs = m->fs;
	struct log_mark theirs;
	int error;

	/* The second pass of mount_in_memory() writes only to the overlay. */
	if (!fs->lmops->clustered(fs->lm) &&
	    (strcmp(fs->sb.lockproto, "lock_nolock") == 0 ||
		(m->dev != NULL && m->overlay == NULL)))
		return 0;
	if (m->first)
		return mount_say(m, mmp_first(fs, m->why, m->whylen),
		    "journals");
	error = device_check_join(fs, &theirs, m->why, m->whylen);
	m->writer = theirs.session != 0;
	if (error == 0)
		error = mmp_join(fs, &theirs);
	return mount_say(m, error, "comparing the device with that of others");
}

static int
explain_replay(struct mounting *m, unsigned jid, int error)
{
	struct gfs *fs = m->fs;
	const struct bad_block *bad = jindex_find_bad_block(fs, jid, error);

	m->advised |= bad != NULL;
	if (bad != NULL)
		snprintf(m->why, m->whylen,
		    "journal %u cannot be replayed: medium error in block %llu, "
		    "%s; %s",
		    jid, (unsigned long long)bad->addr, bad->role,
		    bad->write ?
			"repair the disk, or copy it to another one" :
			"unmount the volume on all nodes and run fsck.gfs, which names the loss");
	else if (error == EROFS)
		snprintf(m->why, m->whylen,
		    "journal %u is dirty and the mount is read-only, like "
		    "those of the other nodes: mount the volume read-write "
		    "on one node, or unmount it on the others",
		    jid);
	else if (disk_remedy(error) != NULL && m->why[0] == '\0')
		snprintf(m->why, m->whylen, "journal %u cannot be replayed: %s",
		    jid,
		    fs->withdrawn ? fs->withdraw_why : disk_strerror(error));
	else if (error != 0 && m->why[0] == '\0') {
		snprintf(m->why, m->whylen,
		    "journal %u cannot be replayed: "
		    "%s; run fsck.gfs on the unmounted volume",
		    jid, fs->withdrawn ? fs->withdraw_why : strerror(error));
		m->advised = true;
	}
	return error;
}

/* One journal at mount. */
static int
replay_one(struct mounting *m, unsigned jid)
{
	struct gfs *fs = m->fs;
	bool replayed = false;
	int error;

	if (jid == fs->jid)
		error = recovery_replay(fs, jid, &replayed);
	else
		error = recover_journal(fs, jid, &replayed);
	m->replayed |= replayed;
	return explain_replay(m, jid, error);
}

static int
replay_own(struct mounting *m)
{
	return replay_one(m, m->fs->jid);
}

static int
replay_dead(struct mounting *m)
{
	unsigned jid = 0;
	bool dirty;
	int error = recover_await(m->fs, &dirty, &jid);

	m->replayed |= dirty;
	return explain_replay(m, jid, error);
}

/*
 * A read-only mount repeats the step while a writer lives, which will replay.
 * The writer needs our journal's lock for that, and other mounts need the mount
 * lock.
 */
static int
retry_step(struct mounting *m, int (*step)(struct mounting *))
{
	struct gfs *fs = m->fs;
	uint64_t end = env_now(fs->env) + JOURNAL_US;
	int error;

	while ((error = step(m)) == EROFS && fs->readonly && m->writer &&
	    env_now(fs->env) < end) {
		m->why[0] = '\0';
		glock_release(&fs->locks.jinode);
		glock_release(&fs->locks.journal);
		glock_release(&fs->locks.mount);
		env_sleep(fs->env, WAY_US);
		error = mount_say(m, lock_again(m), "mount locks");
		if (error == 0)
			error = mount_own_journal(m);
		if (error == 0)
			error = mount_check_disk(m);
		if (error != 0)
			break;
	}
	return error;
}

/*
 * EAGAIN: another node has the lock, and the journal is dirty with the mark of
 * a mount that would have answered device_check_join().  Earlier versions write
 * no marks.
 */
static int
replay_unowned(struct mounting *m, unsigned jid)
{
	struct log_header h;
	int error;

	/* Its writer is ending, or belongs to another cluster. */
	if (jid < m->fs->njournals && mmp_journal_active(m->fs, jid))
		return 0;
	error = replay_one(m, jid);
	if (error != EAGAIN)
		return error;
	m->why[0] = '\0';
	if (jid >= m->fs->njournals)
		return EAGAIN;
	error = recovery_head(m->fs, m->fs->journals[jid], &h);
	if (error != 0)
		return explain_replay(m, jid, error);
	return h.mark.session != 0 && (h.flags & GFS2_LOG_HEAD_UNMOUNT) == 0 ?
	    EAGAIN :
	    0;
}

/* R8 of recover_ctl.c.  The number after the last finds new journals (R6). */
static int
replay_others(struct mounting *m)
{
	struct gfs *fs = m->fs;
	uint64_t end = env_now(fs->env) + JOURNAL_US;
	unsigned jid = 0;
	int error = 0;

	while (error == 0 && !m->writer && jid <= fs->njournals) {
		error = jid == fs->jid ? 0 : replay_unowned(m, jid);
		if (error != EAGAIN) {
			jid++;
		} else if (env_now(fs->env) < end) {
			env_sleep(fs->env, WAY_US);
			error = mount_check_disk(m);
		} else {
			snprintf(m->why, m->whylen,
			    "journal %u is dirty, and its lock is held by a "
			    "node that does not write to it: unmount any copy "
			    "of the volume that is mounted as %s",
			    jid, fs->table);
			error = EBUSY;
		}
	}
	return error;
}

/* Our own journal, then those of dead members (R7 of recover_ctl.c). */
static int
replay_joining(struct mounting *m)
{
	int error = retry_step(m, replay_own);

	if (error == 0)
		error = mount_say(m, recover_start(m->fs), "starting");
	if (error == 0)
		error = retry_step(m, replay_dead);
	return error != 0 ? error : replay_others(m);
}

/*
 * A node that writes to the volume must first replay this dirty journal, which
 * changes one of the two blocks of recovery_passed().
 */
static int
watch_head(struct mounting *m, unsigned jid)
{
	struct gfs *fs = m->fs;
	const struct journal *j = fs->journals[jid];
	struct log_header h;
	int error;

	m->why[0] = '\0';
	error = recovery_head(fs, j, &h);
	if (error == 0)
		error = dev_watch(m->overlay,
		    jindex_map(j, (h.blkno + 1) % jindex_blocks(j))
			<< fs->bshift,
		    fs->bsize);
	if (error == 0)
		error = dev_watch(m->overlay,
		    jindex_map(j, h.blkno) << fs->bshift, fs->bsize);
	return error != 0 ? mount_say(m, error, "journals") : EROFS;
}

int
mount_replay(struct mounting *m)
{
	struct gfs *fs = m->fs;
	int error = 0;

	if (!m->first)
		return replay_joining(m);
	for (unsigned i = 0; i < fs->njournals && error == 0; i++) {
		error = replay_one(m, i);
		if (error == EROFS && m->overlay != NULL)
			error = watch_head(m, i);
	}
	if (error == 0)
		error = mount_say(m, recover_first_done(fs), "first mounter");
	if (error == 0)
		error = mount_say(m, recover_start(fs), "starting");
	return error;
}
