/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Creates journals for nodes that have none.  Such a node joins the lockspace
 * and waits (mount.c).  A mounted member creates the new node's files in
 * per_node, then its journal.
 *
 * jindex_add.1  The member with the lowest slot creates them.  Any survivor has
 *     a higher slot, so it knows the creator's journal (J2 of jindex.c), and
 *     has that replayed before it searches for new journals (R6 of
 *     recover_ctl.c).
 * jindex_add.2  A journal gets its name only when all its blocks and directory
 *     entries are in place on the disk, and in no log or cache.  So a named
 *     journal is complete even if the creator crashes, and its owner, which
 *     bypasses the cache, is its only writer.
 * jindex_add.3  GLN_JOURNALS admits one creator at a time.
 * jindex_add.4  No journal is created while any member would assume that an
 *     unknown journal is clean.
 * jindex_add.5  A joining node holds a lock for its slot until it has verified
 *     that its device is not a copy of ours.  Earlier versions have no such
 *     lock, and the slot is visible before the lock is taken.  So the lock must
 *     have been free for GRACE_US, not counting a recovery, during which a
 *     joining node waits without it.
 * jindex_add.6  The files of a failed attempt are removed by the creator or, if
 *     its mount has stopped, by the next member with the lowest slot.
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/inode/inode.h"
#include "libgfs/inode/ops.h"
#include "libgfs/journal/jindex.h"
#include "libgfs/journal/log.h"
#include "jindex_add.h"

#define CHUNK	   (256u << 10)
#define QUOTA_SIZE (1u << 20) /* as in mkfs.gfs2 */
#define GRACE_US   2000000
#define POLL_US	   100000

/* A journal's files in per_node, in order of creation. */
enum {
	F_INUM,
	F_STATFS,
	F_QUOTA,
	FILES
};
static const char *const stems[FILES] = { "inum_range", "statfs_change",
	"quota_change" };

struct jindex_add {
	bool recheck; /* a journal may be missing */
	bool stop, running;
	struct fiber *fiber;
	struct waitq wq, idle;
};

/* Fills one block of a new file. */
typedef void (*fill_fn)(const struct gfs *, uint8_t *, uint32_t blkno);

static void
fill_quota(const struct gfs *fs, uint8_t *p, uint32_t blkno)
{
	memset(p, 0, fs->bsize);
	meta_encode(p, GFS2_METATYPE_QC, 0);
}

/* Each block is a clean log header; the last one is the newest. */
static void
fill_journal(const struct gfs *fs, uint8_t *p, uint32_t blkno)
{
	struct log_header h = { .seq = (uint64_t)blkno + 1,
		.flags = GFS2_LOG_HEAD_UNMOUNT,
		.tail = blkno,
		.blkno = blkno };

	lh_encode(&h, p, fs->bsize, 0);
}

static int
write_blocks(struct ginode *ip, uint64_t size, fill_fn fill)
{
	struct gfs *fs = ip->fs;
	uint8_t *buf = malloc(CHUNK);
	uint64_t off;
	size_t i, len, put = 0;
	int error = 0;

	if (buf == NULL)
		return ENOMEM;
	for (off = 0; off < size && error == 0; off += put) {
		len = (size_t)MIN((uint64_t)CHUNK, size - off);
		for (i = 0; i < len; i += fs->bsize)
			fill(fs, buf + i, (uint32_t)((off + i) >> fs->bshift));
		error = fs->adder->stop ?
		    EINTR :
		    gfs_write(ip, buf, len, off, false, &put);
		if (error == 0 && put < len)
			error = ENOSPC;
	}
	free(buf);
	return error;
}

/* Writes a small file of zeroes with journaled data. */
static int
write_logged(struct ginode *ip, size_t size)
{
	static const uint8_t zero[OD_STATFS_SIZE];
	struct gholder gh;
	size_t put;
	int error;

	error = inode_lock(ip, GLS_EX, 0, &gh);
	if (error != 0)
		return error;
	error = trans_begin(ip->fs, TR_DINODE, 0);
	if (error == 0) {
		ip->diskflags |= GFS2_DIF_JDATA;
		error = trans_close(ip->fs, inode_update(ip));
	}
	glock_release(&gh);
	return error != 0 ? error : gfs_write(ip, zero, size, 0, false, &put);
}

/* jindex_add.2 */
static int
sync_and_release(struct ginode *ip)
{
	struct gholder gh;
	int error;

	error = inode_lock(ip, GLS_EX, GLF_NOCACHE, &gh);
	if (error != 0)
		return error;
	error = ip->gl->ops->sync(ip->gl);
	glock_release(&gh);
	return error;
}

static int
make_file(struct ginode *dir, const char *name, uint64_t size, fill_fn fill)
{
	struct ginode *ip;
	int error;

	error = gfs_create(dir, name, S_IFREG | S_IRUSR | S_IWUSR, 0, 0, NULL,
	    NULL, false, &ip);
	if (error != 0)
		return error;
	error = fill != NULL ? write_blocks(ip, size, fill) :
			       write_logged(ip, (size_t)size);
	if (error == 0)
		error = sync_and_release(ip);
	gfs_iput(ip);
	return error;
}

struct name {
	char s[32];
};

/* A file name for the next journal. */
static struct name
next_file_name(const struct gfs *fs, const char *stem)
{
	struct name n;

	snprintf(n.s, sizeof(n.s), "%s%u", stem, fs->njournals);
	return n;
}

static uint64_t
journal_size(const struct gfs *fs)
{
	return (uint64_t)jindex_blocks(fs->journals[0]) << fs->bshift;
}

static int
make_journal(struct gfs *fs)
{
	int error;

	error = make_file(fs->per_node, next_file_name(fs, stems[F_INUM]).s,
	    OD_INUM_RANGE_SIZE, NULL);
	if (error == 0)
		error = make_file(fs->per_node,
		    next_file_name(fs, stems[F_STATFS]).s, OD_STATFS_SIZE,
		    NULL);
	if (error == 0)
		error = make_file(fs->per_node,
		    next_file_name(fs, stems[F_QUOTA]).s, QUOTA_SIZE,
		    fill_quota);
	if (error == 0)
		error = make_file(fs->master, JOURNAL_UNNAMED, journal_size(fs),
		    fill_journal);
	if (error == 0)
		error = sync_and_release(fs->per_node);
	if (error != 0)
		return error;
	return gfs_rename(fs->master, JOURNAL_UNNAMED, fs->jindex,
	    next_file_name(fs, "journal").s, GFS_RENAME_NOREPLACE);
}

/*
 * jindex_add.6.  Call under jindex_add.3 and after jindex_load(), since the
 * per-node files of an existing journal must stay.  The file that
 * has_leftovers() checks is removed last.
 */
static int
remove_leftovers(struct gfs *fs)
{
	int error = gfs_unlink(fs->master, JOURNAL_UNNAMED);

	for (unsigned i = FILES; i-- > 0 && (error == 0 || error == ENOENT);)
		error =
		    gfs_unlink(fs->per_node, next_file_name(fs, stems[i]).s);
	return error == ENOENT ? 0 : error;
}

/* Only a hint: the files may be those of a journal that is not loaded yet. */
static bool
has_leftovers(struct gfs *fs)
{
	struct ginode *ip;

	if (gfs_lookup(fs->per_node, next_file_name(fs, stems[F_INUM]).s,
		&ip) != 0)
		return false;
	gfs_iput(ip);
	return true;
}

/* jindex_add.1 */
static bool
is_creator(const struct gfs *fs)
{
	return !fs->withdrawn &&
	    (fs->slots & -fs->slots) == (uint64_t)1 << fs->jid;
}

/* Does any member lack a journal? */
static bool
is_journal_missing(const struct gfs *fs)
{
	return fs->njournals < LM_SLOTS_MAX && fs->slots >> fs->njournals != 0;
}

/* jindex_add.5: is the slot lock of a member without a journal free now? */
static bool
joiner_ready(struct gfs *fs)
{
	struct gholder gh;

	gholder_init(&gh);
	for (unsigned jid = fs->njournals; jid < LM_SLOTS_MAX; jid++)
		if ((fs->slots >> jid & 1) != 0 &&
		    glock_lock(fs, GL_NONDISK, GLN_UNCHECKED + jid, GLS_EX,
			GLF_TRY | GLF_NOCACHE, &gh) == 0) {
			glock_release(&gh);
			return true;
		}
	return false;
}

/* In bytes; 0 on error. */
static uint64_t
free_space(struct gfs *fs)
{
	struct statvfs st;

	return gfs_statfs(fs, &st) == 0 ? (uint64_t)st.f_bfree << fs->bshift :
					  0;
}

/* Under jindex_add.3.  Other nodes may have added journals meanwhile. */
static int
refresh_and_tidy(struct gfs *fs, char *why, size_t whylen)
{
	int error = jindex_load(fs, why, whylen);

	return error != 0 ? error : remove_leftovers(fs);
}

/* Removes leftovers; if make is set, also adds a missing journal. */
static int
attempt_add(struct gfs *fs, bool make, char *why, size_t whylen)
{
	struct gholder gh;
	int made, error = gate_enter(fs, NULL);

	if (error != 0)
		return error;
	gholder_init(&gh);
	error = glock_lock(fs, GL_NONDISK, GLN_JOURNALS, GLS_EX, 0, &gh);
	if (error == 0)
		error = refresh_and_tidy(fs, why, whylen);
	if (error == 0 && make && !fs->adder->recheck &&
	    is_journal_missing(fs)) {
		made = make_journal(fs);
		if (made == 0)
			gfs_log(fs,
			    "journal %u: created for a node that had none",
			    fs->njournals);
		error = refresh_and_tidy(fs, why, whylen);
		if (made != 0)
			error = made;
	}
	env_halfway(false);
	glock_release(&gh);
	gate_leave(fs);
	return error;
}

/*
 * A hopeless attempt would cause ENOSPC in other programs while it runs.  The
 * free space is an estimate, so a failure raises *need above it.
 */
static int
attempt_if_space(struct gfs *fs, uint64_t *need, char *why, size_t whylen)
{
	uint64_t space = free_space(fs);
	int error;

	if (space >= *need) {
		error = attempt_add(fs, true, why, whylen);
		if (error != ENOSPC)
			return error;
		space = free_space(fs);
		*need = MAX(*need, space + QUOTA_SIZE);
	}
	snprintf(why, whylen,
	    "it needs %llu MB, and %llu MB are free: remove files, or grow "
	    "the volume",
	    (unsigned long long)(*need >> 20),
	    (unsigned long long)(space >> 20));
	return ENOSPC;
}

/* Runs until no journal is missing, or membership changes. */
static void
add_missing_journals(struct gfs *fs)
{
	struct jindex_add *a = fs->adder;
	uint64_t from, need = journal_size(fs) + QUOTA_SIZE;
	char why[256];
	bool logged = false;
	int error;

	/* If this fails, the next attempt removes the leftovers. */
	if (is_creator(fs) && has_leftovers(fs))
		(void)attempt_add(fs, false, why, sizeof(why));
	from = env_now(fs->env) + GRACE_US;
	while (!a->stop && !a->recheck && is_creator(fs) &&
	    is_journal_missing(fs)) {
		if (fs->recovering || !joiner_ready(fs))
			from = env_now(fs->env) + GRACE_US;
		if (env_now(fs->env) < from) {
			env_wait(fs->env, &a->wq, env_now(fs->env) + POLL_US);
			continue;
		}
		/* jindex_add.4 */
		if (fs->lmops->all_look != NULL && !fs->lmops->all_look(fs->lm))
			return;
		why[0] = '\0';
		error = attempt_if_space(fs, &need, why, sizeof(why));
		if (error == 0)
			continue;
		if (!logged && !a->stop && !fs->withdrawn)
			gfs_log(fs,
			    "cannot create a journal for a new node: %s; "
			    "retrying while that node's mount waits",
			    why[0] != '\0' ? why : strerror(error));
		/* Space or the disk may come back while the new node waits. */
		logged = true;
		from = env_now(fs->env) + GRACE_US;
	}
}

static void
add_main(void *arg)
{
	struct gfs *fs = arg;
	struct jindex_add *a = fs->adder;

	while (!a->stop) {
		if (!a->recheck) {
			env_wait(fs->env, &a->wq, UINT64_MAX);
			continue;
		}
		a->recheck = false;
		add_missing_journals(fs);
	}
	a->running = false;
	env_wake_all(fs->env, &a->idle);
}

int
jindex_add_start(struct gfs *fs)
{
	struct jindex_add *a;

	if (!fs->lmops->clustered(fs->lm))
		return 0;
	a = calloc(1, sizeof(*a));
	if (a == NULL)
		return ENOMEM;
	waitq_init(&a->wq);
	waitq_init(&a->idle);
	a->recheck = a->running = true;
	fs->adder = a;
	a->fiber = env_spawn(fs->env, add_main, fs, "journals");
	if (a->fiber != NULL)
		return 0;
	fs->adder = NULL;
	free(a);
	return ENOMEM;
}

void
jindex_add_wake(struct gfs *fs)
{
	if (fs->adder == NULL)
		return;
	fs->adder->recheck = true;
	env_wake_all(fs->env, &fs->adder->wq);
}

void
jindex_add_stop(struct gfs *fs)
{
	struct jindex_add *a = fs->adder;

	if (a == NULL)
		return;
	a->stop = true;
	env_stop(fs->env, a->fiber);
	while (a->running)
		env_wait(fs->env, &a->idle, UINT64_MAX);
	fs->adder = NULL;
	free(a);
}
