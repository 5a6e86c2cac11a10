/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * An inode's mode mirrors its ACL: the bits for owner and others are the same
 * in both, and the mode's group bits equal the ACL's mask, if it has one.
 */

#include <errno.h>

#include "acl.h"

enum {
	ACL_VERSION = 2,
	HEADER = 4,
	ENTRY = 8,
	RWX = 7
};

static uint32_t
get_le(const uint8_t *p, unsigned bytes)
{
	uint32_t v = 0;

	while (bytes-- > 0)
		v = v << 8 | p[bytes];
	return v;
}

static void
put_le(uint8_t *p, unsigned bytes, uint32_t v)
{
	for (unsigned i = 0; i < bytes; i++, v >>= 8)
		p[i] = (uint8_t)v;
}

static bool
is_named(const struct acl_entry *e)
{
	return e->tag == ACL_T_USER || e->tag == ACL_T_GROUP;
}

/*
 * Requires sorted entries, each class once, and a mask if any entry is named.
 */
static bool
is_valid_acl(const struct acl *acl)
{
	unsigned seen = 0, before = 0;
	const struct acl_entry *e;

	for (e = acl->e; e < acl->e + acl->n; e++) {
		if (e->tag == 0 || (e->tag & (e->tag - 1)) != 0 ||
		    e->tag > ACL_T_OTHERS || e->perm > RWX || e->tag < before ||
		    (e->tag == before && !is_named(e)) ||
		    (is_named(e) && e->id == UINT32_MAX))
			return false;
		before = e->tag;
		seen |= e->tag;
	}
	return (seen & ACL_T_OWNER) != 0 && (seen & ACL_T_OWNING_GROUP) != 0 &&
	    (seen & ACL_T_OTHERS) != 0 &&
	    ((seen & ACL_T_MASK) != 0 ||
		(seen & (ACL_T_USER | ACL_T_GROUP)) == 0);
}

int
acl_decode(const uint8_t *p, size_t len, struct acl **out)
{
	struct acl *acl;
	size_t n;

	*out = NULL;
	if (len < HEADER)
		return EINVAL;
	if (get_le(p, 4) != ACL_VERSION)
		return EOPNOTSUPP;
	n = (len - HEADER) / ENTRY;
	if (len != ACL_SIZE(n))
		return EINVAL;
	if (n == 0)
		return 0;
	acl = malloc(sizeof(*acl) + n * sizeof(acl->e[0]));
	if (acl == NULL)
		return ENOMEM;
	acl->n = n;
	p += HEADER;
	for (size_t i = 0; i < n; i++, p += ENTRY) {
		acl->e[i].tag = (uint16_t)get_le(p, 2);
		acl->e[i].perm = (uint16_t)get_le(p + 2, 2);
		acl->e[i].id = get_le(p + 4, 4);
	}
	if (!is_valid_acl(acl)) {
		free(acl);
		return EINVAL;
	}
	*out = acl;
	return 0;
}

void
acl_encode(const struct acl *acl, uint8_t *p)
{
	const struct acl_entry *e;

	put_le(p, 4, ACL_VERSION);
	p += HEADER;
	for (e = acl->e; e < acl->e + acl->n; e++, p += ENTRY) {
		put_le(p, 2, e->tag);
		put_le(p + 2, 2, e->perm);
		put_le(p + 4, 4, is_named(e) ? e->id : UINT32_MAX);
	}
}

struct acl *
acl_copy(const struct acl *acl)
{
	size_t size = sizeof(*acl) + acl->n * sizeof(acl->e[0]);
	struct acl *copy = malloc(size);

	if (copy != NULL)
		memcpy(copy, acl, size);
	return copy;
}

static struct acl_entry *
find_entry(struct acl *acl, unsigned tag)
{
	for (size_t i = 0; i < acl->n; i++)
		if (acl->e[i].tag == tag)
			return &acl->e[i];
	return NULL;
}

/* The entry that corresponds to the mode's group bits. */
static struct acl_entry *
group_class(struct acl *acl)
{
	struct acl_entry *mask = find_entry(acl, ACL_T_MASK);

	return mask != NULL ? mask : find_entry(acl, ACL_T_OWNING_GROUP);
}

bool
acl_is_mode(const struct acl *acl, uint32_t *mode)
{
	const struct acl_entry *e;
	uint32_t bits = 0, mask = UINT32_MAX;

	for (e = acl->e; e < acl->e + acl->n; e++) {
		if (e->tag == ACL_T_OWNER)
			bits |= (uint32_t)e->perm << 6;
		else if (e->tag == ACL_T_OWNING_GROUP)
			bits |= (uint32_t)e->perm << 3;
		else if (e->tag == ACL_T_OTHERS)
			bits |= e->perm;
		else if (e->tag == ACL_T_MASK)
			mask = (uint32_t)e->perm << 3;
	}
	if (mask != UINT32_MAX)
		bits = (bits & ~(uint32_t)(RWX << 3)) | mask;
	*mode = (*mode & ~(uint32_t)0777) | bits;
	return acl->n == 3;
}

void
acl_chmod(struct acl *acl, uint32_t mode)
{
	find_entry(acl, ACL_T_OWNER)->perm = mode >> 6 & RWX;
	group_class(acl)->perm = mode >> 3 & RWX;
	find_entry(acl, ACL_T_OTHERS)->perm = mode & RWX;
}

void
acl_inherit(struct acl *acl, uint32_t *mode)
{
	uint32_t had = *mode;

	acl_is_mode(acl, mode);
	*mode = had & (*mode | ~(uint32_t)0777);
	acl_chmod(acl, *mode);
}
