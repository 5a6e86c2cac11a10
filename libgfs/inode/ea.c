/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Reads extended attributes.  The dinode points to one attribute block, or to
 * an indirect block whose pointers to attribute blocks end at the first zero.
 */

#include <errno.h>

#include "libgfs/format/acl.h"
#include "libgfs/journal/cache.h"
#include "bmap.h"
#include "ea.h"
#include "ops.h"

static int
report_bad_record(struct ginode *ip, const struct bh *bh)
{
	return damage_found(ip->gl, bh->blkno, "impossible extended attribute");
}

/* Checks a pointer found in the block "in", and reads its target. */
static int
follow_pointer(struct ginode *ip, uint64_t in, uint64_t blkno, uint32_t type,
    struct bh **bh)
{
	int error = bmap_check_ptr(ip, in, blkno);

	return error != 0 ? error : cache_read_meta(ip->gl, blkno, type, bh);
}

int
ea_block(struct ginode *ip, unsigned i, struct bh **out)
{
	struct bh *bh;
	uint64_t ptr;
	int error;

	if ((ip->diskflags & GFS2_DIF_EA_INDIRECT) == 0)
		return ip->eattr == 0 || i > 0 ?
		    ENOENT :
		    follow_pointer(ip, ip->addr, ip->eattr, GFS2_METATYPE_EA,
			out);
	if (i >= ip->fs->inptrs)
		return ENOENT;
	error = follow_pointer(ip, ip->addr, ip->eattr, GFS2_METATYPE_IN, &bh);
	if (error != 0)
		return error;
	ptr = od_get64(bh->data + bmap_ptr_off(1, i));
	error = ptr == 0 ?
	    ENOENT :
	    follow_pointer(ip, bh->blkno, ptr, GFS2_METATYPE_EA, out);
	cache_put(bh);
	return error;
}

int
ea_each(struct ginode *ip,
    int (*fn)(struct ginode *, struct bh *, const struct ea_rec *, void *),
    void *arg)
{
	struct ea_rec r;
	struct bh *bh;
	int error = 0, more;

	for (unsigned i = 0; error == 0; i++) {
		error = ea_block(ip, i, &bh);
		if (error != 0)
			return error == ENOENT ? 0 : error;
		memset(&r, 0, sizeof(r));
		while (error == 0 &&
		    (more = ea_next(bh->data, ip->fs->bsize, &r)) != 0) {
			if (more < 0)
				error = report_bad_record(ip, bh);
			else if (r.type != GFS2_EATYPE_UNUSED)
				error = fn(ip, bh, &r, arg);
		}
		cache_put(bh);
	}
	return error;
}

struct search {
	const struct ea_name *name;
	struct bh *bh;
	struct ea_rec *r;
};

static int
match_record(struct ginode *ip, struct bh *bh, const struct ea_rec *r,
    void *arg)
{
	struct search *s = arg;

	if (!ea_is(bh->data, r, s->name))
		return 0;
	cache_hold(bh);
	s->bh = bh;
	*s->r = *r;
	return EEXIST;
}

int
ea_find(struct ginode *ip, const struct ea_name *name, struct bh **bh,
    struct ea_rec *r)
{
	struct search s = { .name = name, .r = r };
	int error = ea_each(ip, match_record, &s);

	*bh = s.bh;
	return s.bh != NULL ? 0 : error != 0 ? error : ENODATA;
}

int
ea_check_value_block(struct ginode *ip, const struct bh *bh, uint64_t blkno)
{
	struct bh *vbh;
	int error =
	    follow_pointer(ip, bh->blkno, blkno, GFS2_METATYPE_ED, &vbh);

	if (error == 0)
		cache_put(vbh);
	return error;
}

int
ea_check_value(struct ginode *ip, const struct bh *bh, const struct ea_rec *r)
{
	const uint8_t *ptrs = bh->data + ea_value_off(r);
	int error = 0;

	for (size_t i = 0; i < r->num_ptrs && error == 0; i++)
		error = ea_check_value_block(ip, bh, od_get64(ptrs + i * 8));
	return error;
}

/* Reads a value that is stored in separate blocks. */
static int
read_blocks(struct ginode *ip, struct bh *bh, const struct ea_rec *r,
    uint8_t *buf)
{
	const uint8_t *ptrs = bh->data + ea_value_off(r);
	uint32_t left = r->data_len, n;
	struct bh *vbh;
	int error;

	for (; left > 0; left -= n, buf += n, ptrs += 8) {
		error = follow_pointer(ip, bh->blkno, od_get64(ptrs),
		    GFS2_METATYPE_ED, &vbh);
		if (error != 0)
			return error;
		n = MIN(left, ip->fs->jbsize);
		memcpy(buf, vbh->data + OD_META_SIZE, n);
		cache_put(vbh);
	}
	return 0;
}

int
ea_get(struct ginode *ip, const struct ea_name *name, void *buf, size_t size,
    size_t *len)
{
	struct ea_rec r;
	struct bh *bh;
	int error = ea_find(ip, name, &bh, &r);

	if (error != 0)
		return error;
	*len = r.data_len;
	if (size > 0 && r.data_len > size)
		error = ERANGE;
	else if (size > 0 && r.num_ptrs > 0)
		error = read_blocks(ip, bh, &r, buf);
	else if (size > 0)
		memcpy(buf, bh->data + ea_value_off(&r), r.data_len);
	cache_put(bh);
	return error;
}

static int
get_acl(struct ginode *ip, const char *s, struct acl **acl)
{
	struct ea_name name = { GFS2_EATYPE_SYS, s, strlen(s) };
	uint8_t *buf;
	size_t len = 0;
	int error = ea_get(ip, &name, NULL, 0, &len);

	*acl = NULL;
	if (error != 0 || len == 0)
		return error == ENODATA ? 0 : error;
	buf = malloc(len);
	if (buf == NULL)
		return ENOMEM;
	error = ea_get(ip, &name, buf, len, &len);
	if (error == 0)
		error = acl_decode(buf, len, acl);
	free(buf);
	return error;
}

void
ea_cache_drop(struct ginode *ip)
{
	free(ip->ea.access);
	free(ip->ea.inherit);
	memset(&ip->ea, 0, sizeof(ip->ea));
}

int
ea_cache_load(struct ginode *ip)
{
	static const struct ea_name caps = { GFS2_EATYPE_SECURITY,
		EA_CAPABILITY, sizeof(EA_CAPABILITY) - 1 };
	struct ea_memo m;
	struct ea_rec r;
	struct bh *bh;
	int error;

	memset(&m, 0, sizeof(m));
	m.error = get_acl(ip, EA_ACL_ACCESS, &m.access);
	if (inode_is(ip, S_IFDIR))
		error = m.inherit_error =
		    get_acl(ip, EA_ACL_DEFAULT, &m.inherit);
	else if ((error = ea_find(ip, &caps, &bh, &r)) == 0) {
		m.caps = true;
		cache_put(bh);
	}
	/* damage.5 */
	m.known = m.error != EIO && error != EIO;
	if (env_quiet() && (m.error == EUCLEAN || error == EUCLEAN))
		m.known = false; /* damage.6 */
	m.caps |= !m.known;
	/* Another fiber may have loaded the same meanwhile. */
	ea_cache_drop(ip);
	ip->ea = m;
	return m.known ? 0 : EIO;
}
