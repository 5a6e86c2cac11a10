/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The system calls for extended attributes: namespaces, permissions, ACLs and
 * file capabilities.
 *
 * xattr.1  The kernel has checked the caller's permission.  We check again if
 *          the kernel may have used a stale owner or mode (A1 of attr.c).
 * xattr.2  The ACL and the mode change together.  An ACL that is equivalent to
 *          the mode is not stored.
 * xattr.3  A new inode gets its ACLs in the transaction that creates it.
 * xattr.4  File capabilities are removed when the contents or the owner change.
 * xattr.5  Before such a change the kernel removes them itself, in the caller's
 *          name.  So a caller that may make the change, or may have the file
 *          open, needs no CAP_SETFCAP.
 * xattr.6  The reply to a change of the ACL has no mode, so the kernel may keep
 *          the old one.  That needs a proof (A2 of attr.c), unless the old mode
 *          grants nothing more, with any ACL.
 */

#include <linux/capability.h>

#include <errno.h>

#include "libgfs/format/acl.h"
#include "libgfs/inode/inode.h"
#include "libgfs/inode/ops.h"
#include "libgfs/journal/log.h"
#include "attr.h"
#include "xattr.h"

/* The limit of the kernel's gfs2; the format allows more. */
#define ENTRIES_MAX(bsize) MAX(300u * (bsize) / 4096, 4u)

static const struct {
	const char *s;
	unsigned type;
} prefixes[] = {
	{ "user.", GFS2_EATYPE_USR },
	{ "system.", GFS2_EATYPE_SYS },
	{ "security.", GFS2_EATYPE_SECURITY },
	{ "trusted.", GFS2_EATYPE_TRUSTED },
};

static const struct ea_name access_name = { GFS2_EATYPE_SYS, EA_ACL_ACCESS,
	sizeof(EA_ACL_ACCESS) - 1 };
static const struct ea_name default_name = { GFS2_EATYPE_SYS, EA_ACL_DEFAULT,
	sizeof(EA_ACL_DEFAULT) - 1 };
static const struct ea_name caps_name = { GFS2_EATYPE_SECURITY, EA_CAPABILITY,
	sizeof(EA_CAPABILITY) - 1 };

static bool
same_name(const struct ea_name *a, const struct ea_name *b)
{
	return a->type == b->type && a->len == b->len &&
	    memcmp(a->s, b->s, a->len) == 0;
}

static int
parse_name(const struct gfs *fs, const char *name, struct ea_name *n)
{
	size_t len = 0;

	memset(n, 0, sizeof(*n));
	for (unsigned i = 0; i < NITEMS(prefixes) && n->s == NULL; i++) {
		len = strlen(prefixes[i].s);
		if (strncmp(name, prefixes[i].s, len) == 0) {
			n->type = prefixes[i].type;
			n->s = name + len;
			n->len = strlen(n->s);
		}
	}
	/* trusted.* needs format 1802. */
	if (n->s == NULL ||
	    (n->type == GFS2_EATYPE_TRUSTED && fs->sb.fs_format < 1802))
		return EOPNOTSUPP;
	if (n->len == 0)
		return EINVAL;
	if (n->len > GFS2_EA_MAX_NAME_LEN)
		return ERANGE;
	if (n->type == GFS2_EATYPE_SYS && !same_name(n, &access_name) &&
	    !same_name(n, &default_name))
		return EOPNOTSUPP;
	return 0;
}

/* xattr.1 */
static int
may_get(const struct ginode *ip, const struct ea_name *n)
{
	return n->type == GFS2_EATYPE_USR ? attr_may(ip, MAY_READ) : 0;
}

/* xattr.5 */
static bool
may_clear_caps(const struct ginode *ip)
{
	struct rights_cred *w = attr_in_doubt(ip, CHECK_OWNER);
	struct perms p = perms_of(ip);

	if (ip->diskflags & GFS2_DIF_IMMUTABLE)
		return false;
	if (ip->opens > 0)
		return true;
	return (ip->diskflags & GFS2_DIF_APPENDONLY) == 0 &&
	    (w == NULL || rights_is_owner(w, &p) ||
		rights_access(w, &p, MAY_WRITE) == 0 ||
		rights_capable(w, &p, CAP_CHOWN));
}

/* For a sticky directory, the kernel's check may have used a stale owner. */
static enum attr_check
classify_check(const struct ginode *ip, const struct ea_name *n)
{
	if (n->type == GFS2_EATYPE_SYS)
		return CHECK_CHANGE;
	if (n->type == GFS2_EATYPE_USR && (ip->mode & S_ISVTX) == 0)
		return CHECK_ACCESS;
	return CHECK_OWNER;
}

/* xattr.1 */
static int
may_set(const struct ginode *ip, const struct ea_name *n)
{
	struct rights_cred *w = attr_in_doubt(ip, classify_check(ip, n));
	struct perms p = perms_of(ip);

	if (ip->diskflags & (GFS2_DIF_IMMUTABLE | GFS2_DIF_APPENDONLY))
		return EPERM;
	if (w == NULL)
		return 0;
	switch (n->type) {
	case GFS2_EATYPE_USR:
		return rights_user_attr(w, &p);
	case GFS2_EATYPE_SYS:
		return rights_is_owner(w, &p) ? 0 : EPERM;
	case GFS2_EATYPE_SECURITY:
		/* The others need CAP_SYS_ADMIN, regardless of the owner. */
		return !same_name(n, &caps_name) ||
			rights_capable(w, &p, CAP_SETFCAP) ?
		    0 :
		    EPERM;
	default:
		return 0;
	}
}

int
gfs_getxattr(struct ginode *ip, const char *name, void *buf, size_t size,
    size_t *len)
{
	struct gholder gh;
	struct ea_name n;
	int error;

	error = parse_name(ip->fs, name, &n);
	if (error == 0)
		error = inode_lock(ip, GLS_SH, GLF_ANY, &gh);
	if (error != 0)
		return error;
	error = may_get(ip, &n);
	if (error == 0)
		error = ea_get(ip, &n, buf, size, len);
	glock_release(&gh);
	return error;
}

struct list {
	char *buf;
	size_t size, len;
	bool trusted; /* the caller may see trusted.* */
};

static int
add_name(struct ginode *ip, struct bh *bh, const struct ea_rec *r, void *arg)
{
	struct list *l = arg;
	const char *prefix = NULL;
	size_t n;

	for (unsigned i = 0; i < NITEMS(prefixes); i++)
		if (prefixes[i].type == r->type)
			prefix = prefixes[i].s;
	if (prefix == NULL || (r->type == GFS2_EATYPE_TRUSTED && !l->trusted) ||
	    memchr(bh->data + ea_name_off(r), 0, r->name_len) != NULL)
		return 0;
	n = strlen(prefix);
	if (l->size > 0) {
		if (l->size - l->len < n + r->name_len + 1)
			return ERANGE;
		memcpy(l->buf + l->len, prefix, n);
		memcpy(l->buf + l->len + n, bh->data + ea_name_off(r),
		    r->name_len);
		l->buf[l->len + n + r->name_len] = '\0';
	}
	l->len += n + r->name_len + 1;
	return 0;
}

int
gfs_listxattr(struct ginode *ip, char *buf, size_t size, size_t *len)
{
	struct rights_cred *w = env_caller();
	struct list l = { buf, size, 0, false };
	struct gholder gh;
	int error;

	error = inode_lock(ip, GLS_SH, GLF_ANY, &gh);
	if (error != 0)
		return error;
	if (ip->eattr != 0) {
		l.trusted = w == NULL || rights_capable(w, NULL, CAP_SYS_ADMIN);
		error = ea_each(ip, add_name, &l);
	}
	*len = l.len;
	glock_release(&gh);
	return error;
}

static void
set_mode(struct ginode *ip, void *arg)
{
	const uint32_t *mode = arg;

	ip->mode = *mode;
}

static int
set_mode_alone(struct ginode *ip, uint32_t mode)
{
	int error = trans_begin(ip->fs, TR_DINODE, 0);

	if (error != 0)
		return error;
	ip->mode = mode;
	inode_touch(ip, false);
	return trans_close(ip->fs, inode_update(ip));
}

/* Removes an attribute; ENODATA if it does not exist. */
static int
remove_attribute(struct ginode *ip, const struct ea_name *n,
    void (*also)(struct ginode *, void *), void *arg)
{
	struct ea_item it = { .name = *n };

	return ea_set(ip, &it, also, arg);
}

/* xattr.2 */
static int
set_access(struct ginode *ip, const struct ea_item *it, const struct acl *acl)
{
	struct rights_cred *w = env_caller();
	struct perms p = perms_of(ip);
	struct stat st;
	uint32_t mode = ip->mode;
	bool plain;
	int error;

	if (acl == NULL) {
		error = remove_attribute(ip, &access_name, NULL, NULL);
		return error == ENODATA ? 0 : error;
	}
	plain = acl_is_mode(acl, &mode);
	if (w != NULL &&
	    (!w->keeps_setgid ||
		attr_in_doubt(ip, S_ISDIR(mode) ? CHECK_CHANGE : CHECK_OWNER) !=
		    NULL)) {
		memset(&st, 0, sizeof(st));
		st.st_mode = mode;
		mode = (mode & S_IFMT) | rights_mode(w, &p, GFS_SET_MODE, &st);
	}
	if (!plain)
		return ea_set(ip, it, set_mode, &mode);
	error = remove_attribute(ip, &access_name, set_mode, &mode);
	return error == ENODATA ? set_mode_alone(ip, mode) : error;
}

/* xattr.6.  The kernel ignores the ACL of a mode without group bits. */
static bool
grants_no_more(uint32_t old, uint32_t mode)
{
	return (old & ~mode) == 0 &&
	    ((old & S_IRWXG) != 0 || (old & S_IRWXO) == 0);
}

static int
set_acl(struct ginode *ip, const struct ea_item *it)
{
	bool access = same_name(&it->name, &access_name);
	struct acl *acl = NULL;
	uint32_t old = ip->mode;
	int error = 0;

	if (inode_is(ip, S_IFLNK))
		return EOPNOTSUPP;
	if (it->value != NULL)
		error = acl_decode(it->value, it->size, &acl);
	if (error != 0)
		return error;
	if (acl != NULL && acl->n > ENTRIES_MAX(ip->fs->bsize)) {
		error = EINVAL;
	} else if (access) {
		attr_note_mode(ip);
		error = set_access(ip, it, acl);
		if (grants_no_more(old, ip->mode))
			attr_adopt_mode(ip);
		else
			attr_note_mode(ip);
	} else if (acl == NULL) {
		error = remove_attribute(ip, &default_name, NULL, NULL);
		error = error == ENODATA ? 0 : error;
	} else {
		error =
		    inode_is(ip, S_IFDIR) ? ea_set(ip, it, NULL, NULL) : EACCES;
	}
	free(acl);
	return error;
}

static int
check_flags(struct ginode *ip, const struct ea_name *n, unsigned flags)
{
	struct ea_rec r;
	struct bh *bh;
	int error;

	if (flags == 0)
		return 0;
	error = ea_find(ip, n, &bh, &r);
	cache_put(bh);
	if (error == 0)
		return flags & GFS_XATTR_CREATE ? EEXIST : 0;
	return error == ENODATA && (flags & GFS_XATTR_REPLACE) == 0 ? 0 : error;
}

static int
set_once(struct ginode *ip, const char *name, const void *value, size_t size,
    unsigned flags)
{
	struct ea_item it = { .value = value, .size = size };
	struct gholder gh;
	int error;

	error = fs_writable(ip->fs);
	if (error == 0)
		error = parse_name(ip->fs, name, &it.name);
	if (error == 0 && value != NULL &&
	    ea_value_blocks(ip->fs->bsize, &it) < 0)
		error = ERANGE;
	if (error == 0)
		error = inode_begin(ip, &gh);
	if (error != 0)
		return error;
	if (value != NULL || !same_name(&it.name, &caps_name) ||
	    !may_clear_caps(ip))
		error = may_set(ip, &it.name);
	if (error == 0)
		error = check_flags(ip, &it.name, flags);
	if (error == 0 && it.name.type == GFS2_EATYPE_SYS)
		error = set_acl(ip, &it);
	else if (error == 0)
		error = ea_set(ip, &it, NULL, NULL);
	inode_end(ip, &gh);
	return error;
}

static int
set_attribute(struct ginode *ip, const char *name, const void *value,
    size_t size, unsigned flags)
{
	int error;

	do
		error = set_once(ip, name, value, size, flags);
	while (gate_restart(ip->fs, ip, &error));
	return error;
}

int
gfs_setxattr(struct ginode *ip, const char *name, const void *value,
    size_t size, unsigned flags)
{
	if (flags & ~(unsigned)(GFS_XATTR_CREATE | GFS_XATTR_REPLACE))
		return EINVAL;
	/* An empty value is valid; NULL would remove the attribute. */
	return set_attribute(ip, name, value == NULL ? "" : value, size, flags);
}

int
gfs_removexattr(struct ginode *ip, const char *name)
{
	/* Removing an absent ACL succeeds, as in the kernel. */
	return set_attribute(ip, name, NULL, 0, 0);
}

/* Encodes an ACL as an item.  The caller frees *bytes. */
static int
encode_acl_item(const struct acl *acl, const struct ea_name *n,
    struct ea_item *it, uint8_t **bytes)
{
	*bytes = malloc(ACL_SIZE(acl->n));
	if (*bytes == NULL)
		return ENOMEM;
	acl_encode(acl, *bytes);
	it->name = *n;
	it->value = *bytes;
	it->size = ACL_SIZE(acl->n);
	return 0;
}

/* xattr.2 */
int
xattr_chmod(struct ginode *ip, uint32_t mode,
    void (*also)(struct ginode *, void *), void *arg)
{
	struct ea_item it;
	struct acl *acl;
	uint8_t *bytes = NULL;
	int error;

	if (ip->ea.access == NULL)
		return ip->ea.error;
	acl = acl_copy(ip->ea.access);
	if (acl == NULL)
		return ENOMEM;
	acl_chmod(acl, mode);
	error = encode_acl_item(acl, &access_name, &it, &bytes);
	if (error == 0)
		error = ea_set(ip, &it, also, arg);
	free(bytes);
	free(acl);
	return error;
}

/* xattr.4 */
int
xattr_clear_caps(struct ginode *ip)
{
	int error =
	    ip->ea.caps ? remove_attribute(ip, &caps_name, NULL, NULL) : 0;

	return error == ENODATA ? 0 : error;
}

/* xattr.3 */
int
xattr_inherit(struct ginode *dir, uint32_t mode, struct xattr_new *x)
{
	struct acl *acl;
	uint32_t perms = mode & ACCESSPERMS;
	int error = 0;

	memset(x, 0, sizeof(*x));
	x->perms = perms;
	if (S_ISLNK(mode & UINT16_MAX))
		return 0;
	if (dir->ea.inherit == NULL) {
		x->perms = perms & ~(mode >> 16);
		return dir->ea.inherit_error;
	}
	acl = acl_copy(dir->ea.inherit);
	if (acl == NULL)
		return ENOMEM;
	acl_inherit(acl, &x->perms);
	perms = 0;
	if (!acl_is_mode(acl, &perms)) {
		error = encode_acl_item(acl, &access_name, &x->items[x->n],
		    &x->bytes[x->n]);
		x->n++;
	}
	if (error == 0 && S_ISDIR(mode & UINT16_MAX)) {
		error = encode_acl_item(dir->ea.inherit, &default_name,
		    &x->items[x->n], &x->bytes[x->n]);
		x->n++;
	}
	free(acl);
	return error;
}

void
xattr_new_free(struct xattr_new *x)
{
	for (unsigned i = 0; i < NITEMS(x->items); i++)
		free(x->bytes[i]);
}
