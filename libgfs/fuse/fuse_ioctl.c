/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * ioctl(2) requests.  The kernel forwards any request whose number encodes the
 * size of its argument.
 */

#include <linux/capability.h>
#include <linux/fs.h>

#include <errno.h>

#include "libgfs/common/rights.h"
#include "libgfs/inode/bmap.h"
#include "libgfs/inode/inode.h"
#include "libgfs/journal/mmp.h"
#include "libgfs/volume/scrub_lend.h"
#include "ctl.h"
#include "fuse_req.h"

struct request {
	fuse_req_t req;
	struct fnode *n;
	const void *in;
	size_t in_size, out_size;
	uint64_t fh;
	unsigned cmd;
};

static bool
is_admin(void)
{
	struct rights_cred *w = env_caller();

	return w == NULL || rights_capable(w, NULL, CAP_SYS_ADMIN);
}

static int
ioctl_grow(const struct request *r)
{
	struct gfs_ctl_grow g = { 0 };

	if (r->out_size < sizeof(g))
		return EINVAL;
	if (!is_admin())
		return EPERM;
	g.error = gfs_grow(host(r->req)->fs, &g.added, g.why, sizeof(g.why));
	fuse_reply_ioctl(r->req, 0, &g, sizeof(g));
	return 0;
}

static int
ioctl_sign(const struct request *r)
{
	struct gfs *fs = host(r->req)->fs;
	struct gfs_ctl_sign s = { .journal = fs->jid };
	int error;

	if (r->out_size < sizeof(s))
		return EINVAL;
	if (!is_admin())
		return EPERM;
	strlcpy(s.table, fs->table, sizeof(s.table));
	error = gfs_frozen(fs) ? EBUSY : device_check_sign(fs, s.answer);
	if (error == 0)
		fuse_reply_ioctl(r->req, 0, &s, sizeof(s));
	return error;
}

/* Holes count as steps too, so one call holds the lock only briefly. */
static int
map_locked(struct ginode *ip, uint64_t from, struct gfs_ctl_map *m)
{
	unsigned shift = ip->fs->bshift;
	uint64_t lblk = from >> shift, end = (uint64_t)INT64_MAX >> shift;
	struct extent e;
	int error;

	if (ip->height == 0) {
		m->n = m->stuffed = from == 0 && ip->size > 0;
		m->extents[0].address = (ip->addr << shift) + OD_DINODE_SIZE;
		m->extents[0].length = ip->size;
		return 0;
	}
	for (size_t i = 0; i < NITEMS(m->extents) && lblk < end; i++) {
		error = bmap_map(ip, lblk, end - lblk, false, &e);
		if (error != 0)
			return error;
		if (e.blkno != 0)
			m->extents[m->n++] =
			    (struct gfs_ctl_extent){ lblk << shift,
				    e.blkno << shift, e.len << shift };
		lblk += e.len;
	}
	m->next = lblk < end ? lblk << shift : 0;
	return 0;
}

static int
ioctl_map(const struct request *r)
{
	struct gfs_ctl_map m = { 0 };
	struct ginode *ip = r->n->ip;
	struct gholder gh;
	uint64_t from;
	int error;

	if (r->in_size < sizeof(m) || r->out_size < sizeof(m))
		return EINVAL;
	memcpy(&from, r->in, sizeof(from));
	error = inode_lock(ip, GLS_SH, 0, &gh);
	if (error != 0)
		return error;
	error = S_ISREG(ip->mode) ? map_locked(ip, from, &m) : EISDIR;
	glock_release(&gh);
	if (error == 0)
		fuse_reply_ioctl(r->req, 0, &m, sizeof(m));
	return error;
}

static int
ioctl_scrub(const struct request *r)
{
	struct scrub_call c;
	int error;

	if (r->in_size < sizeof(c) || r->out_size < sizeof(c))
		return EINVAL;
	if (!is_admin())
		return EPERM;
	memcpy(&c, r->in, sizeof(c));
	error = scrub_serve(host(r->req)->fs, r->fh, &c);
	if (error == 0)
		fuse_reply_ioctl(r->req, 0, &c, sizeof(c));
	return error;
}

/* quota_limit.c checks the caller's rights. */
static int
ioctl_quota(const struct request *r)
{
	struct gfs *fs = host(r->req)->fs;
	struct gfs_ctl_quota q;
	struct gfs_usage u;

	if (r->in_size < sizeof(q) || r->out_size < sizeof(q))
		return EINVAL;
	memcpy(&q, r->in, sizeof(q));
	u = (struct gfs_usage){ .id = q.id,
		.group = (q.flags & CTL_QUOTA_GROUP) != 0,
		.warn = q.warn,
		.limit = q.limit };
	if (r->cmd == GFS_CTL_QUOTA_GET)
		q.error = gfs_quota_get(fs, &u);
	else if (r->cmd == GFS_CTL_QUOTA_NEXT)
		q.error = gfs_quota_next(fs, &u);
	else
		q.error = gfs_quota_set(fs, &u,
		    ((q.flags & CTL_QUOTA_WARN) != 0 ? GFS_QUOTA_WARN : 0) |
			((q.flags & CTL_QUOTA_LIMIT) != 0 ? GFS_QUOTA_LIMIT :
							    0));
	q.id = u.id;
	q.flags &= ~(uint32_t)CTL_QUOTA_MISCOUNTED;
	q.flags |= u.miscounted ? CTL_QUOTA_MISCOUNTED : 0;
	q.used = u.used;
	q.warn = u.warn;
	q.limit = u.limit;
	q.enforced = gfs_quota_enforced(fs);
	fuse_reply_ioctl(r->req, 0, &q, sizeof(q));
	return 0;
}

static int
ioctl_freeze(const struct request *r)
{
	struct fuse_host *h = host(r->req);
	struct gfs_ctl_freeze f;

	if (r->in_size < sizeof(f) || r->out_size < sizeof(f))
		return EINVAL;
	if (!is_admin())
		return EPERM;
	memcpy(&f, r->in, sizeof(f));
	if (r->cmd == GFS_CTL_THAW) {
		f.error = gfs_thaw(h->fs, f.id, f.why, sizeof(f.why));
	} else {
		uint64_t until =
		    env_now(h->env) + f.seconds * UINT64_C(1000000);

		/* gate.3 sees only the pages of a shared volume. */
		if (h->alone && !gfs_frozen(h->fs))
			fuse_pages_save(h);
		f.error =
		    gfs_freeze(h->fs, until - MIN(env_now(h->env), until - 1),
			&f.id, f.why, sizeof(f.why));
	}
	fuse_reply_ioctl(r->req, 0, &f, sizeof(f));
	return 0;
}

static int
sync_volume(const struct request *r)
{
	struct fuse_host *h = host(r->req);
	int error = h->fs->readonly ? EROFS : fuse_host_sync(h);

	if (error == 0)
		fuse_reply_ioctl(r->req, 0, NULL, 0);
	return error;
}

/* fstrim(8) */
static int
ioctl_trim(const struct request *r)
{
	struct fstrim_range t;
	uint64_t trimmed;
	int error;

	if (r->in_size < sizeof(t) || r->out_size < sizeof(t))
		return EINVAL;
	if (!is_admin())
		return EPERM;
	memcpy(&t, r->in, sizeof(t));
	error = gfs_trim(host(r->req)->fs, t.start, t.len, t.minlen, &trimmed);
	if (error != 0)
		return error;
	t.len = trimmed;
	fuse_reply_ioctl(r->req, 0, &t, sizeof(t));
	return 0;
}

/* lsattr(1).  Some kernels expect 4 bytes, others accept up to 8. */
static int
get_flags(const struct request *r)
{
	uint32_t fsflags;
	int error = gfs_getflags(r->n->ip, &fsflags);

	if (error == 0 && r->out_size < sizeof(fsflags))
		error = EINVAL;
	if (error == 0)
		fuse_reply_ioctl(r->req, 0, &fsflags, sizeof(fsflags));
	return error;
}

/* Changes ctime and permissions too, so the attributes are invalidated. */
static int
change_flags(const struct request *r, uint32_t fsflags)
{
	int error;

	/* Writeback is refused afterwards. */
	if ((fsflags & (FS_IMMUTABLE_FL | FS_APPEND_FL)) != 0)
		fuse_pages_collect(host(r->req), r->n, true);
	error = gfs_setflags(r->n->ip, fsflags);
	if (error != 0)
		return error;
	fuse_cache_changed(host(r->req), r->n);
	fuse_reply_ioctl(r->req, 0, NULL, 0);
	return 0;
}

/* chattr(1) */
static int
set_flags(const struct request *r)
{
	uint32_t fsflags;

	if (r->in_size < sizeof(fsflags))
		return EINVAL;
	memcpy(&fsflags, r->in, sizeof(fsflags));
	return change_flags(r, fsflags);
}

/* The same flags in the XFS interface. */
static const struct {
	uint32_t fsflag, x;
} xflags[] = {
	{ FS_SYNC_FL, FS_XFLAG_SYNC },
	{ FS_IMMUTABLE_FL, FS_XFLAG_IMMUTABLE },
	{ FS_APPEND_FL, FS_XFLAG_APPEND },
	{ FS_NOATIME_FL, FS_XFLAG_NOATIME },
};

static int
get_xflags(const struct request *r)
{
	struct fsxattr x = { 0 };
	uint32_t fsflags;
	int error = gfs_getflags(r->n->ip, &fsflags);

	if (error == 0 && r->out_size < sizeof(x))
		error = EINVAL;
	if (error != 0)
		return error;
	for (size_t i = 0; i < NITEMS(xflags); i++)
		if (fsflags & xflags[i].fsflag)
			x.fsx_xflags |= xflags[i].x;
	fuse_reply_ioctl(r->req, 0, &x, sizeof(x));
	return 0;
}

/* Project ids and extent size hints are not supported. */
static int
set_xflags(const struct request *r)
{
	struct fsxattr x;
	uint32_t fsflags;
	int error;

	if (r->in_size < sizeof(x))
		return EINVAL;
	memcpy(&x, r->in, sizeof(x));
	error = gfs_getflags(r->n->ip, &fsflags);
	if (error != 0)
		return error;
	for (size_t i = 0; i < NITEMS(xflags); i++) {
		fsflags &= ~xflags[i].fsflag;
		if (x.fsx_xflags & xflags[i].x)
			fsflags |= xflags[i].fsflag;
		x.fsx_xflags &= ~xflags[i].x;
	}
	if (x.fsx_xflags != 0 || x.fsx_extsize != 0 || x.fsx_projid != 0 ||
	    x.fsx_cowextsize != 0)
		return EOPNOTSUPP;
	return change_flags(r, fsflags);
}

/* Each handler sends its own reply, or returns an error. */
static const struct {
	unsigned cmd;
	int (*fn)(const struct request *);
} calls[] = {
	{ GFS_CTL_GROW, ioctl_grow },
	{ GFS_CTL_SIGN, ioctl_sign },
	{ GFS_CTL_MAP, ioctl_map },
	{ GFS_CTL_SCRUB, ioctl_scrub },
	{ GFS_CTL_QUOTA_GET, ioctl_quota },
	{ GFS_CTL_QUOTA_NEXT, ioctl_quota },
	{ GFS_CTL_QUOTA_SET, ioctl_quota },
	{ GFS_CTL_FREEZE, ioctl_freeze },
	{ GFS_CTL_THAW, ioctl_freeze },
	{ GFS_CTL_SYNC, sync_volume },
	{ FITRIM, ioctl_trim },
	{ FS_IOC_GETFLAGS, get_flags },
	{ FS_IOC_SETFLAGS, set_flags },
	{ FS_IOC_FSGETXATTR, get_xflags },
	{ FS_IOC_FSSETXATTR, set_xflags },
};

void
fuse_op_ioctl(fuse_req_t req, fuse_ino_t ino, int cmd, void *arg,
    struct fuse_file_info *fi, unsigned flags, const void *in, size_t in_size,
    size_t out_size)
{
	const struct request r = { req, fnode_of(host(req), ino), in, in_size,
		out_size, fi->fh, (unsigned)cmd };
	int error = ENOTTY;

	for (size_t i = 0; i < NITEMS(calls); i++)
		if (calls[i].cmd == (unsigned)cmd)
			error = calls[i].fn(&r);
	if (error != 0)
		reply_error(req, error);
}
