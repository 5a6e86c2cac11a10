/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Mounting and unmounting, in the kernel's order.  Locks that say "we are
 * here" (live, our journal, our per-node files, freeze) are held from mount
 * to unmount; the mount lock only while mounting, so that one node mounts at
 * a time.
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/common/sb.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/quota.h"
#include "libgfs/inode/rgrp.h"
#include "libgfs/inode/statfs.h"
#include "libgfs/inode/unlinked.h"
#include "libgfs/journal/jindex.h"
#include "libgfs/journal/log.h"
#include "libgfs/journal/mmp.h"
#include "libgfs/ops/trim.h"
#include "freeze.h"
#include "glops.h"
#include "in_memory.h"
#include "jindex_add.h"
#include "mounting.h"
#include "recover_ctl.h"
#include "scrub_lend.h"

enum {
	OVERLAY_BYTES = 64 * 1024 * 1024 /* more goes to a scratch file */
};

int
mount_say(struct mounting *m, int error, const char *what)
{
	if (error != 0 && m->why[0] == '\0')
		snprintf(m->why, m->whylen, "%s: %s", what,
		    m->fs->withdrawn ? m->fs->withdraw_why :
				       disk_strerror(error));
	return error;
}

static int
open_device(struct mounting *m)
{
	struct gfs *fs = m->fs;
	const struct gfs_mount *o = m->opts;
	int error = 0;

	if (m->dev != NULL)
		fs->dev = dev_hold(m->dev);
	else
		error =
		    dev_open(fs->env, o->device, o->fd, o->readonly, &fs->dev);
	if (error != 0)
		return mount_say(m, error,
		    o->device == NULL ? "device" : o->device);
	error = sb_read(fs, m->why, m->whylen);
	if (error != 0)
		return mount_say(m, error, "superblock");
	if (o->table != NULL && o->table[0] != '\0')
		strlcpy(fs->table, o->table, sizeof(fs->table));
	else
		strlcpy(fs->table, fs->sb.locktable, sizeof(fs->table));
	return 0;
}

/* Joins the lock space and waits for our turn. */
static int
join(struct mounting *m)
{
	struct gfs *fs = m->fs;
	int error;

	error = glock_init(fs, glops_for_type);
	if (error == 0)
		error = recover_init(fs);
	if (error == 0)
		error = cache_init(fs, m->opts->cache_bytes);
	if (error != 0)
		return mount_say(m, error, "starting");
	error = fs->lmops->mount(&fs->lm, fs->table, &glock_upcalls, fs,
	    m->opts->lm_opts, m->why, m->whylen);
	if (error != 0)
		return mount_say(m, error, "joining the lock space");
	/* The daemon's proof of access precedes the join, and may rescan. */
	dev_read_cache_mode(fs->dev);
	return recover_enter(fs, &m->first, m->why, m->whylen);
}

int
mount_lock(struct gfs *fs)
{
	return glock_lock(fs, GL_NONDISK, GLN_MOUNT, GLS_EX,
	    GLF_NOEXP | GLF_NOCACHE, &fs->locks.mount);
}

static int
first_locks(struct mounting *m)
{
	struct gfs *fs = m->fs;
	const struct sb was = fs->sb;
	int error;

	error = glock_lock(fs, GL_NONDISK, GLN_UNCHECKED + fs->jid, GLS_SH,
	    GLF_NOEXP | GLF_NOCACHE, &m->unchecked);
	if (error == 0)
		error = mount_lock(fs);
	if (error == 0)
		error = glock_lock(fs, GL_NONDISK, GLN_LIVE, GLS_SH,
		    GLF_NOEXP | GLF_EXACT, &fs->locks.live);
	if (error == 0)
		error = glock_lock(fs, GL_META, 0, GLS_SH, 0, &fs->locks.sb);
	if (error != 0)
		return mount_say(m, error, "mount locks");
	/* A tool may have changed it, so that this is the wrong lock space. */
	error = mount_say(m, sb_read(fs, m->why, m->whylen), "superblock");
	if (error != 0 ||
	    (strcmp(was.locktable, fs->sb.locktable) == 0 &&
		strcmp(was.lockproto, fs->sb.lockproto) == 0 &&
		was.bsize == fs->sb.bsize))
		return error;
	snprintf(m->why, m->whylen,
	    "the superblock has changed while this mount waited: mount again");
	return ESTALE;
}

static int
find(struct mounting *m, struct ginode *dir, const char *name,
    struct ginode **ip)
{
	return mount_say(m, gfs_lookup(dir, name, ip), name);
}

static int
find_numbered(struct mounting *m, const char *stem, struct ginode **ip)
{
	char name[32];

	snprintf(name, sizeof(name), "%s%u", stem, m->fs->jid);
	return find(m, m->fs->per_node, name, ip);
}

/* The hidden tree below the master directory. */
static int
system_files(struct mounting *m)
{
	struct gfs *fs = m->fs;
	int error;

	/* After fsck.gfs2 the superblock's formal numbers may be stale. */
	error = mount_say(m, inode_get(fs, fs->sb.master.addr, 0, &fs->master),
	    "master directory");
	if (error == 0)
		error =
		    mount_say(m, inode_get(fs, fs->sb.root.addr, 0, &fs->root),
			"root directory");
	if (error == 0)
		error = find(m, fs->master, "jindex", &fs->jindex);
	if (error == 0)
		error = find(m, fs->master, "rindex", &fs->rindex);
	if (error == 0)
		error = find(m, fs->master, "per_node", &fs->per_node);
	if (error == 0)
		error = find(m, fs->master, "statfs", &fs->statfs_master);
	return error != 0 ? error : mount_find_journal(m);
}

/* Whoever has two names here would be waited for by himself. */
static int
check_uses(struct mounting *m)
{
	const struct gfs *fs = m->fs;
	const uint64_t own[] = { fs->statfs_master->addr,
		fs->statfs_local->addr, fs->quota_change->addr,
		jindex_inode(fs->journals[fs->jid]) };

	for (unsigned i = 0; i < NITEMS(own); i++)
		if (mount_count_uses(fs, own[i]) > 1) {
			snprintf(m->why, m->whylen,
			    "the volume is damaged: inode %llu serves as two "
			    "system files: run fsck.gfs",
			    (unsigned long long)own[i]);
			m->advised = true;
			return EUCLEAN;
		}
	return 0;
}

static int
own_files(struct mounting *m)
{
	struct gfs *fs = m->fs;
	int error;

	error = find_numbered(m, "statfs_change", &fs->statfs_local);
	if (error == 0)
		error = find_numbered(m, "quota_change", &fs->quota_change);
	if (error == 0)
		error = find(m, fs->master, "quota", &fs->quota_file);
	if (error == 0)
		error = check_uses(m);
	if (error != 0 || fs->readonly)
		return error;
	error =
	    glock_acquire(fs->statfs_local->gl, GLS_EX, 0, &fs->locks.statfs);
	if (error == 0)
		error = glock_acquire(fs->quota_change->gl, GLS_EX, 0,
		    &fs->locks.quota);
	return mount_say(m, error, "our per-node files");
}

/*
 * The master directory and the jindex were read before the replay, which may
 * have changed them.  Giving up a lock drops all that was read under it.
 */
static int
read_again(struct mounting *m)
{
	struct gfs *fs = m->fs;
	struct gholder gh;
	int error;

	error = inode_lock(fs->master, GLS_SH, GLF_NOCACHE, &gh);
	glock_release(&gh);
	if (error == 0)
		error = jindex_load(fs, m->why, m->whylen);
	return mount_say(m, error, "master directory");
}

static int
start(struct mounting *m)
{
	struct gfs *fs = m->fs;
	struct statvfs st;
	int error;

	error = rgrp_init(fs);
	if (error != 0)
		return mount_say(m, error, "resource groups");
	if (!fs->readonly) {
		error = mount_say(m, log_start(fs), "starting the journal");
		if (error == 0)
			error = mount_say(m, device_check_start(fs),
			    "starting the journal");
		if (error == 0)
			error = mount_say(m, quota_start(fs, m->opts->quota),
			    "quota");
		if (error == 0)
			error = mount_say(m, statfs_start(fs), "statfs");
		if (error == 0)
			error = mount_say(m, unlinked_start(fs), "starting");
		if (error == 0)
			error = mount_say(m, jindex_add_start(fs), "starting");
		if (error == 0)
			error = mount_say(m, trim_start(fs), "starting");
		if (error == 0 && (m->replayed || recover_has_replayed(fs)))
			unlinked_scan(fs);
	} else {
		/* df(1) needs numbers, in case a lost node keeps their lock. */
		(void)gfs_statfs(fs, &st);
	}
	return error;
}

/* Callers identify the root by its formal number before they lock it. */
static int
read_root(struct mounting *m)
{
	struct gholder gh;
	int error = inode_lock(m->fs->root, GLS_SH, GLF_NOCACHE, &gh);

	glock_release(&gh);
	return mount_say(m, error, "root directory");
}

static void
put_inode(struct ginode **ip)
{
	if (*ip != NULL)
		inode_put(*ip);
	*ip = NULL;
}

/* Undoes whatever part of the mount exists. */
static void
tear_down(struct gfs *fs)
{
	recover_stop(fs);
	rgrp_destroy(fs);
	glock_release(&fs->locks.quota);
	glock_release(&fs->locks.statfs);
	put_inode(&fs->quota_file);
	put_inode(&fs->quota_change);
	put_inode(&fs->statfs_local);
	put_inode(&fs->statfs_master);
	glock_release(&fs->locks.jinode);
	jindex_free(fs);
	put_inode(&fs->rindex);
	put_inode(&fs->per_node);
	put_inode(&fs->jindex);
	put_inode(&fs->root);
	put_inode(&fs->master);
	glock_release(&fs->locks.freeze);
	glock_release(&fs->locks.journal);
	glock_release(&fs->locks.sb);
	glock_release(&fs->locks.live);
	glock_release(&fs->locks.mount);
	if (fs->lm != NULL) {
		glock_drop_all(fs);
		shutdown_stop(fs);
		fs->lmops->unmount(fs->lm);
	}
	if (fs->cache != NULL)
		cache_destroy(fs);
	glock_exit(fs);
	recover_exit(fs);
	if (fs->dev != NULL)
		dev_close(fs->dev);
	free(fs);
}

static void
init_holders(struct gfs *fs)
{
	gholder_init(&fs->locks.mount);
	gholder_init(&fs->locks.live);
	gholder_init(&fs->locks.sb);
	gholder_init(&fs->locks.journal);
	gholder_init(&fs->locks.jinode);
	gholder_init(&fs->locks.statfs);
	gholder_init(&fs->locks.quota);
	gholder_init(&fs->locks.freeze);
}

/* What was started last stops first, while locks can still be had. */
static int
stop(struct gfs *fs)
{
	int error;

	freeze_stop(fs);
	atime_stop(fs);
	if (fs->log == NULL)
		return 0;
	device_check_stop(fs);
	jindex_add_stop(fs);
	unlinked_stop(fs);
	statfs_stop(fs);
	glock_pause(fs);
	error = log_stop(fs);
	trim_stop(fs);
	quota_stop(fs);
	glock_resume(fs);
	return error == 0 && fs->withdrawn ? EIO : error; /* trim.4 */
}

static int
new_fs(struct mounting *m, struct env *env)
{
	const struct gfs_mount *opts = m->opts;
	struct gfs *fs = calloc(1, sizeof(*fs));

	m->why[0] = '\0';
	if (fs == NULL) {
		snprintf(m->why, m->whylen, "out of memory");
		return ENOMEM;
	}
	m->fs = fs;
	fs->env = env;
	fs->readonly = opts->readonly;
	fs->opts.noatime = opts->noatime;
	fs->opts.nodiratime = opts->nodiratime;
	fs->opts.strictatime = opts->strictatime;
	fs->opts.discard = opts->discard;
	fs->opts.cache_bytes =
	    opts->cache_bytes != 0 ? opts->cache_bytes : GFS_CACHE;
	fs->opts.sync = opts->sync;
	fs->opts.dirsync = opts->dirsync;
	fs->lmops = opts->lm;
	fs->logfn = opts->log;
	fs->logarg = opts->log_arg;
	fs->opts.commit_us = opts->commit_us != 0 ? opts->commit_us : 1000000;
	waitq_init(&fs->verdicts);
	waitq_init(&fs->ending.wq);
	atime_init(fs);
	init_holders(fs);
	gholder_init(&m->unchecked);
	return 0;
}

/* A step that has met damage may report only its errno. */
static void
name_next_step(struct mounting *m, int error)
{
	const struct gfs *fs = m->fs;

	if (m->advised)
		return;
	if (fs->withdrawn && fs->withdraw.cause == HOLD_END_DAMAGE)
		strlcpy(m->why, fs->withdraw_why, m->whylen);
	else if (fs->master != NULL && (error == EUCLEAN || error == ENOENT))
		strlcat(m->why, "; run fsck.gfs", m->whylen);
	else if (fs->master != NULL && error != ETIMEDOUT &&
	    disk_remedy(error) != NULL &&
	    (!fs->withdrawn || fs->withdraw.cause == HOLD_END_DISK)) {
		strlcat(m->why, "; ", m->whylen);
		strlcat(m->why, disk_remedy(error), m->whylen);
	}
}

static int
pass_guard(struct mounting *m)
{
	int error = m->guard != NULL ? m->guard(m->guard_arg, m->fs) : 0;

	m->advised |= error != 0;
	return error;
}

static int
mount_steps(struct mounting *m, struct env *env, struct gfs **out)
{
	struct gfs *fs;
	int error;

	*out = NULL;
	error = new_fs(m, env);
	if (error != 0)
		return error;
	fs = m->fs;
	error = open_device(m);
	if (error == 0)
		error = join(m);
	if (error == 0)
		error = first_locks(m);
	if (error == 0)
		error = system_files(m);
	glock_release(&m->unchecked);
	if (error == 0)
		error = mount_own_journal(m);
	if (error == 0 && m->first)
		error = pass_guard(m);
	if (error == 0)
		error = mount_check_disk(m);
	if (error == 0 && !m->first && !m->writer)
		error = pass_guard(m);
	if (error == 0)
		error = mount_replay(m);
	if (error == 0)
		error = read_again(m);
	if (error == 0)
		error = own_files(m);
	if (error == 0)
		error = start(m);
	if (error == 0)
		error = read_root(m);
	if (error == 0)
		error = mount_say(m, freeze_start(fs), "starting");
	if (error != 0) {
		if (held_reason(fs->withdraw.disk_error) != NULL)
			error = fs->withdraw.disk_error;
		name_next_step(m, error);
		stop(fs);
		tear_down(fs);
		return error;
	}
	glock_release(&fs->locks.mount);
	quota_notice(fs);
	*out = fs;
	return 0;
}

static int
mount_dev(struct env *env, struct dev *dev, const struct gfs_mount *opts,
    struct gfs **out, char *why, size_t whylen)
{
	struct mounting m = { .opts = opts, .dev = dev, .whylen = whylen };

	m.why = why;
	return mount_steps(&m, env, out);
}

int
gfs_mount(struct env *env, const struct gfs_mount *opts, struct gfs **out,
    char *why, size_t whylen)
{
	return mount_dev(env, NULL, opts, out, why, whylen);
}

int
mount_guarded(struct env *env, const struct gfs_mount *opts,
    int (*guard)(void *, const struct gfs *), void *arg, struct gfs **out,
    char *why, size_t whylen)
{
	struct mounting m = { .opts = opts, .guard = guard, .guard_arg = arg };

	m.why = why;
	m.whylen = whylen;
	return mount_steps(&m, env, out);
}

static void
outdated(void *arg)
{
	gfs_withdraw(arg,
	    "another mount has written to the volume, so the replay in memory "
	    "is out of date: unmount the volume here, and mount it again");
}

/*
 * A member that hid its replay would let a writer in without one.  So the mount
 * leaves the lock space, and relies on watch_head() instead.
 */
int
mount_in_memory(struct env *env, const struct gfs_mount *opts, struct gfs **out,
    char *why, size_t whylen)
{
	struct gfs_mount o = *opts;
	struct mounting m = { .opts = &o, .why = why, .whylen = whylen };
	int error;

	*out = NULL;
	o.readonly = true;
	error = dev_open(env, o.device, o.fd, true, &m.dev);
	if (error == 0)
		error = dev_overlay(m.dev, OVERLAY_BYTES, &m.overlay);
	if (error != 0)
		snprintf(why, whylen, "opening the device: %s",
		    strerror(error));
	else
		error = mount_steps(&m, env, out);
	if (error == EROFS && m.first) {
		o.lm = &lm_none;
		error = mount_dev(env, m.overlay, &o, out, why, whylen);
		if (error == 0) {
			dev_on_change(m.overlay, outdated, *out);
			gfs_log(*out,
			    "the journals were replayed in memory only; the "
			    "device is unchanged");
		}
	}
	dev_close(m.overlay);
	dev_close(m.dev);
	return error;
}

bool
mount_is_shared(struct gfs *fs)
{
	return fs->lmops->clustered(fs->lm);
}

static int
open_jindex(struct mounting *m)
{
	struct gfs *fs = m->fs;
	int error;

	error = open_device(m);
	if (error == 0)
		error = join(m);
	if (error == 0)
		error = mount_say(m,
		    inode_get(fs, fs->sb.master.addr, 0, &fs->master),
		    "master directory");
	if (error == 0)
		error = find(m, fs->master, "jindex", &fs->jindex);
	return error;
}

int
mount_inspect(struct env *env, struct dev *dev, struct gfs **out, char *why,
    size_t whylen)
{
	const struct gfs_mount opts = { .readonly = true,
		.lm = &lm_none,
		.cache_bytes = 1 };
	struct mounting m = { .opts = &opts, .dev = dev, .whylen = whylen };
	int error;

	m.why = why;
	*out = NULL;
	error = new_fs(&m, env);
	if (error != 0)
		return error;
	error = open_jindex(&m);
	if (error == 0)
		error = jindex_load(m.fs, why, whylen);
	if (m.fs->njournals > 0)
		*out = m.fs;
	else
		tear_down(m.fs);
	return error;
}

int
gfs_unmount(struct gfs *fs)
{
	int error;

	gfs_ending(fs);
	scrub_leave(fs, 0);
	shutdown_await_recovery(fs);
	error = stop(fs);
	shutdown_leave(fs, error == 0);
	tear_down(fs);
	return error;
}

struct ginode *
gfs_root(struct gfs *fs)
{
	inode_hold(fs->root);
	return fs->root;
}
