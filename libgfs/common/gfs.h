/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * libgfs: one mounted GFS2 volume in user space.  Every call below runs inside
 * a fiber of the mount's env (env.h) and may block there.  Functions return 0
 * or a positive errno.  No FUSE types here.
 */

#ifndef GFS_H
#define GFS_H

#include <sys/stat.h>
#include <sys/statvfs.h>

#include "ipc/hold_file.h"
#include "libgfs/env/env.h"
#include "libgfs/lm/lockops.h"

struct gfs;
struct ginode;

/* Is the usage of users and groups counted, and are their limits enforced? */
enum gfs_quota {
	GFS_QUOTA_AS_BEFORE = 0, GFS_QUOTA_ACCOUNT, GFS_QUOTA_OFF,
	GFS_QUOTA_ON, GFS_QUOTA_QUIET	/* enforced; quiet: nothing is logged */
};

#define GFS_CACHE	(256 * 1024 * 1024UL)

struct gfs_mount {
	const char	*device;	/* path; or fd >= 0 */
	int		 fd;		/* -1, or the device, opened O_DIRECT */
	bool		 readonly;
	bool		 noatime, nodiratime, strictatime; /* else relatime */
	bool		 discard;	/* tell the device what is freed */
	enum gfs_quota	 quota;
	const char	*table;		/* NULL: from the superblock */
	const struct lm_ops *lm;	/* lm_none, lm_cluster, ... */
	void		*lm_opts;	/* the backend's own */
	size_t		 cache_bytes;	/* of blocks; 0: GFS_CACHE */
	uint64_t	 commit_us;	/* log flush timer; 0: 1 s */
	/* A line for the operator (recovery, withdraw); may be NULL. */
	void		(*log)(void *arg, const char *line);
	void		*log_arg;
	/* Each change, or each of a name, is on the disk when its call returns. */
	bool		 sync, dirsync;
};

/*
 * Mounts: joins the lockspace, recovers what is dirty, starts the log.  On
 * failure why holds a sentence that names the thing and the way out.
 */
int	 gfs_mount(struct env *, const struct gfs_mount *, struct gfs **,
	    char *why, size_t whylen);
/*
 * Lets the cache grow to this size, and returns its limit.  The limits for dirty
 * data and for locks still follow from cache_bytes.
 */
size_t	 gfs_grow_cache(struct gfs *, size_t bytes);
/* Flushes, leaves a clean journal, leaves the lockspace, frees. */
int	 gfs_unmount(struct gfs *);
/* Stops all I/O at once, without a clean journal; frees nothing. */
void	 gfs_abort(struct gfs *, const char *why);

struct ginode *gfs_root(struct gfs *);	/* a new reference */
/*
 * An inode by number, which may be any (NFS); gen 0: whichever is there.  ESTALE: it is
 * gone, or none of a user.
 */
int	 gfs_iget(struct gfs *, uint64_t ino, uint64_t gen, struct ginode **);
struct ginode *gfs_ihold(struct ginode *);	/* one more reference */
void	 gfs_iput(struct ginode *);
/* So many should have references at most: each has its locks. */
size_t	 gfs_inodes_max(const struct gfs *);
/* Nothing is lost if it has none while programs, which have not opened it, know it. */
bool	 gfs_can_leave(const struct ginode *);
bool	 gfs_is_dir(const struct ginode *);
uint64_t gfs_ino(const struct ginode *);
uint64_t gfs_gen(const struct ginode *);
int	 gfs_opened(struct ginode *);	/* a user has it open; ESTALE: gone */
void	 gfs_closed(struct ginode *);	/* the last close of an unlinked one deletes */

int	 gfs_lookup(struct ginode *dir, const char *name, struct ginode **);
int	 gfs_getattr(struct ginode *, struct stat *);
/*
 * May the caller open it?  want: read 4, write 2, execute 1, 8: what he writes goes to
 * the end.  0, EACCES or EPERM.
 */
int	 gfs_access(struct ginode *, unsigned want);
/* ... or ETIMEDOUT, for the root while the cluster stands still. */
int	 gfs_access_soon(struct ginode *, unsigned want);
/* The permissions and size that gfs_getattr() returned; the kernel may cache them. */
struct gfs_told {
	uint32_t	 mode, uid, gid;	/* the latest */
	uint32_t	 changes;	/* of these, that it has not made itself */
	uint32_t	 proven;	/* changes, when it last had the values */
	uint32_t	 former;	/* A6 of attr.c; 0: none; ~0: several */
	bool		 any;		/* the values are known */
	bool		 changed;	/* they have changed, through any node */
	bool		 other;		/* it may use other values, for good */
	bool		 guessed;	/* the last reply had no glock */
	bool		 chowned;	/* A4 of attr.c */
	bool		 new_owner;	/* A5 of attr.c */
	bool		 setid;		/* set-id bits, at any time */
	uint64_t	 least, most;	/* bound the size that it has cached */
};
struct gfs_told gfs_told(const struct ginode *);
/* That was said before it had this reference. */
void	 gfs_told_also(struct ginode *, const struct gfs_told *);
/* Might the kernel start it by set-id bits, or an owner, that are over? */
bool	 gfs_setid_doubt(const struct ginode *);
struct gfs_loss {
	/*
	 * In a fiber: this node is about to let go of what it knows of an inode, and
	 * others may change it then.
	 */
	void	(*lost)(void *arg, struct ginode *);
	/*
	 * An operation on a name has changed the inode behind it, which may not be the
	 * one that the caller has seen there.  Must not block.
	 */
	void	(*named)(void *arg, struct ginode *);
	/*
	 * Its lock is wanted, and gfs_unlend() is waited for; said again and again.  Must
	 * not block.  False: ask later.
	 */
	bool	(*recall)(void *arg, struct ginode *);
};
/* NULL: nobody wants to know any more. */
void	 gfs_on_loss(struct gfs *, const struct gfs_loss *, void *arg);
/* What was just read of it is true for a while: no other node wants its lock. */
bool	 gfs_steady(const struct ginode *);
/* Its attributes as they were read last, without a lock. */
void	 gfs_peek(const struct ginode *, struct stat *);
/* As long as the inode is here. */
struct gfs_sized {
	uint64_t	 said, said_until;	/* mmap_lease_size.3 */
	bool		 grew;		/* set when another node has made it longer */
	bool		 shrunk;	/* mmap_lease_lower.5 */
	uint32_t	 task;		/* mmap_lease_lower.3 */
};
struct gfs_sized *gfs_sized(struct ginode *);
/* Just after an operation on names in it; for gfs_name_life(). */
uint32_t gfs_names_epoch(const struct ginode *dir);
/* us: what was found then may be remembered so long, from now on.  dentry_lease.c */
uint64_t gfs_name_life(struct ginode *dir, uint32_t epoch);
/* By then all of them are forgotten. */
uint64_t gfs_names_end(const struct ginode *dir);
/* Has a write ended set-id bits since this was last asked? */
bool	 gfs_setid_ended(struct ginode *);
/*
 * chown(2) with neither owner nor group: the owner's call ends set-id bits.  may_write:
 * it may be a write instead, which leaves them to a caller with CAP_FSETID.
 */
int	 gfs_end_setid(struct ginode *, bool may_write);

/* FS_..._FL of linux/fs.h.  EOPNOTSUPP: gfs2 has no such flag. */
int	 gfs_getflags(struct ginode *, uint32_t *);
int	 gfs_setflags(struct ginode *, uint32_t);

#define GFS_SET_MODE	0x01
#define GFS_SET_UID	0x02
#define GFS_SET_GID	0x04
#define GFS_SET_SIZE	0x08
#define GFS_SET_ATIME	0x10
#define GFS_SET_MTIME	0x20
#define GFS_SET_ATIME_NOW 0x40
#define GFS_SET_MTIME_NOW 0x80
#define GFS_SET_OPEN	0x100	/* SIZE: of a file that is open for writing */
#define GFS_SET_GROW	0x200	/* SIZE: nothing is taken away by it */
int	 gfs_setattr(struct ginode *, const struct stat *, unsigned mask);

struct gfs_cred { uint32_t uid, gid; };
/*
 * A umask as part of a mode: it counts where the directory has no default
 * access control list.
 */
#define GFS_UMASK(mask)	((uint32_t)((mask) & 0777) << 16)
/* mode's type says what is made; target for symlinks, rdev for devices. */
int	 gfs_create(struct ginode *dir, const char *name, uint32_t mode,
	    uint32_t rdev_major, uint32_t rdev_minor, const char *target,
	    const struct gfs_cred *, bool excl, struct ginode **);
/*
 * A file without a name, or a device of number 0, open already: gfs_closed()
 * ends that, and frees it, unless gfs_link() or a rename has given it one.
 */
int	 gfs_tmpfile(struct ginode *dir, uint32_t mode, const struct gfs_cred *,
	    struct ginode **);
int	 gfs_link(struct ginode *, struct ginode *dir, const char *name);
int	 gfs_unlink(struct ginode *dir, const char *name);
int	 gfs_rmdir(struct ginode *dir, const char *name);
#define GFS_RENAME_NOREPLACE	1
#define GFS_RENAME_EXCHANGE	2
#define GFS_RENAME_WHITEOUT	4	/* the old name hides what is below it */
int	 gfs_rename(struct ginode *odir, const char *oname, struct ginode *ndir,
	    const char *nname, unsigned flags);
int	 gfs_readlink(struct ginode *, char *buf, size_t bufsize);

/*
 * Extended attributes, by their full names.  len: how long it is; buf is filled
 * unless size is 0, and ERANGE says that it is too small.  ENODATA: not there.
 */
int	 gfs_getxattr(struct ginode *, const char *name, void *buf, size_t size,
	    size_t *len);
/* The names, each with a zero behind it. */
int	 gfs_listxattr(struct ginode *, char *buf, size_t size, size_t *len);
#define GFS_XATTR_CREATE	1	/* EEXIST if it is there */
#define GFS_XATTR_REPLACE	2	/* ENODATA if it is not */
int	 gfs_setxattr(struct ginode *, const char *name, const void *value,
	    size_t size, unsigned flags);
int	 gfs_removexattr(struct ginode *, const char *name);

int	 gfs_read(struct ginode *, void *buf, size_t len, uint64_t off,
	    size_t *got);
/* The same for O_DIRECT: whole sectors bypass the cache if buf begins a page. */
int	 gfs_read_direct(struct ginode *, void *buf, size_t len, uint64_t off,
	    size_t *got);
/* Waits for the direct writes that have begun, before a read for a cache. */
int	 gfs_await_direct(struct ginode *);
/* Has gfs_getattr() run during a direct write since this was last asked? */
bool	 gfs_times_overtaken(struct ginode *);
/* If it has no name: nobody will wait for the gfs_iput() that frees it. */
void	 gfs_unhurried(struct ginode *);

/*
 * gfs_read() without a copy: fn is shown the bytes, once, with the file locked.  It is
 * not called after an error; EAGAIN: this is a case for gfs_read().
 */
struct iovec;
int	 gfs_show(struct ginode *, size_t len, uint64_t off,
	    void (*fn)(void *, const struct iovec *, int), void *);
/*
 * gfs_read() for somebody who keeps it, and may change it if writable: the lock stays here
 * until gfs_unlend().  Of an open file; not writable while it is lent otherwise.
 */
int	 gfs_lend(struct ginode *, bool writable, void *buf, size_t len,
	    uint64_t off, size_t *got);
void	 gfs_unlend(struct ginode *);
bool	 gfs_lent(const struct ginode *);
/* What he has changed, as far as it is in the file. */
int	 gfs_write_back(struct ginode *, const void *buf, size_t len, uint64_t off);
/* The next gfs_read() will set the time of access. */
bool	 gfs_atime_due(const struct ginode *);
/* append: off is ignored, the data goes to the end, atomically. */
int	 gfs_write(struct ginode *, const void *buf, size_t len, uint64_t off,
	    bool append, size_t *put);
/* The same with more choices. */
struct gfs_write {
	const void	*buf;
	size_t		 len;
	uint64_t	 off;
	bool		 append;
	bool		 direct;	/* the device has the bytes afterwards */
	bool		 sync;		/* ... on stable storage */
	bool		 data_only;	/* sync need not include the times */
	/*
	 * The volume has room for a part of it.  False: ENOSPC, and the file is as it
	 * was.  NULL is true.  Must not block.
	 */
	bool		(*may_be_short)(const struct gfs_write *, bool extends);
	size_t		 put;		/* the result */
};
int	 gfs_write_as(struct ginode *, struct gfs_write *);
/* The modes of fallocate(2) that keep the rest of the file in its place. */
int	 gfs_fallocate(struct ginode *, int mode, uint64_t off, uint64_t len);
/* Where data, or a hole, begins from off on; the end counts as a hole. */
int	 gfs_seek(struct ginode *, uint64_t off, bool data, uint64_t *out);
/* The same, but holes beyond about 50 batches of reads count as data. */
int	 gfs_seek_briefly(struct ginode *, uint64_t off, bool data,
	    uint64_t *out);
int	 gfs_fsync(struct ginode *, bool datasync);
int	 gfs_sync(struct gfs *);

/* One request for a lock of a program. */
struct gfs_plock {
	struct lm_range	 range;		/* file is filled in; TEST: what is found */
	bool		 found;
	/* plock.c */
	struct gfs	*fs;
	uint32_t	 id;
	bool		 signalled;
};
/* 0, or an errno as of fcntl(2). */
int	 gfs_plock(struct ginode *, enum lm_plock, struct gfs_plock *);
/* A signal came for whoever waits for it: EINTR, if it has to wait. */
void	 gfs_plock_signal(struct gfs_plock *);

struct gfs_dirent {
	const char	*name;
	uint64_t	 ino;
	uint64_t	 gen;
	unsigned	 type;		/* DT_* */
	uint64_t	 next;		/* cookie that continues after this one */
};
/* Calls fn from cookie (0: start) on until it returns false or the end. */
int	 gfs_readdir(struct ginode *dir, uint64_t cookie,
	    bool (*fn)(void *arg, const struct gfs_dirent *), void *arg);
int	 gfs_statfs(struct gfs *, struct statvfs *);
/*
 * Takes in what the device has grown by, on all nodes.  added: bytes for files; 0 if
 * there was nothing.  On failure why holds a sentence.
 */
int	 gfs_grow(struct gfs *, uint64_t *added, char *why, size_t whylen);

/*
 * Once a second, in a fiber: for those who ask clusterd about this
 * mount.  waiting: calls that take long, the longest for waits_us; disk_us: the oldest
 * request that the disk has not answered.
 */
void	 gfs_tell(struct gfs *, const char *device, unsigned waiting,
	    uint64_t waits_us, uint64_t disk_us);
/*
 * The disk has owed an answer for too long.  What it does with those requests nobody knows:
 * so the mount stops, and its node goes out of service, to be fenced.
 */
void	 gfs_give_up(struct gfs *, const char *device, uint64_t disk_us);

/*
 * Tells the device which blocks are free, between start and start + len: runs of
 * minlen bytes or more.  *trimmed: how much.  EOPNOTSUPP: it does not want to know.
 */
int	 gfs_trim(struct gfs *, uint64_t start, uint64_t len, uint64_t minlen,
	    uint64_t *trimmed);

/* The quota of a user or group, in bytes.  A limit of 0 is none. */
struct gfs_usage {
	uint32_t	 id;
	bool		 group;
	bool		 miscounted;	/* used is too low until a recount */
	uint64_t	 used, warn, limit;
};
/* For the id and kind in *u.  EPERM: the caller may not see that quota. */
int	 gfs_quota_get(struct gfs *, struct gfs_usage *u);
/* The first of that kind from the id on that has usage or a limit; or ENOENT. */
int	 gfs_quota_next(struct gfs *, struct gfs_usage *);
#define GFS_QUOTA_WARN	1
#define GFS_QUOTA_LIMIT	2
/* Sets the fields that mask names.  ESRCH: this mount does not count usage. */
int	 gfs_quota_set(struct gfs *, const struct gfs_usage *, unsigned mask);
bool	 gfs_quota_enforced(const struct gfs *);
/* EDQUOT if the range has a hole, and the file's owner has no room to fill it. */
int	 gfs_quota_may_map(struct ginode *, uint64_t off, size_t len);

/*
 * Stops all writes to the device on all nodes, for limit_us from this call at
 * most.  *id identifies the freeze.  On failure why holds a sentence.
 */
int	 gfs_freeze(struct gfs *, uint64_t limit_us, uint64_t *id, char *why,
	    size_t whylen);
/* Ends this mount's freeze (id 0: any).  0 only if no node wrote since it began. */
int	 gfs_thaw(struct gfs *, uint64_t id, char *why, size_t whylen);
/* Do changes wait for the end of a freeze? */
bool	 gfs_frozen(const struct gfs *);

/* For status: a line of text per fact ("journal", "locks", ...). */
bool	 gfs_withdrawn(const struct gfs *, const char **why);
enum hold_end gfs_end_cause(const struct gfs *);	/* once it has withdrawn */

#endif /* GFS_H */
