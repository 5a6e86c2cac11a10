/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Recognizes Linux's SCSI target (keys.10).  A miss risks a deadlock, and a
 * false match only trades the abort for a wait, so one sign is enough.
 */

#include "reserve.h"

enum {
	DESIGNATOR_VENDOR = 1,
	DESIGNATOR_NAA = 3,
	DESIGNATOR_PORT = 4,
	VENDOR_LEN = 8,
	LIO_NAA = 0x6001405 /* the format 6, and the company id */
};

static bool
has_vendor(const uint8_t *id, size_t len)
{
	return len >= VENDOR_LEN && memcmp(id, "LIO-ORG", 7) == 0;
}

static bool
has_company(const uint8_t *id, size_t len)
{
	struct rbuf r;

	rbuf_init(&r, id, len);
	return rbuf_u32(&r) >> 4 == LIO_NAA;
}

/* The vendor is followed by "MODEL:SERIAL" and one NUL. */
static bool
has_form(const uint8_t *id, size_t len)
{
	return len > VENDOR_LEN + 1 && id[len - 1] == 0 && id[len - 2] != 0 &&
	    memchr(id + VENDOR_LEN, ':', len - VENDOR_LEN) != NULL;
}

/*
 * Reads VPD page 0x83.  A NAS may change the vendor and the company id.  No
 * setting changes the form of the vendor's designator, or that the port's
 * designator follows it.
 */
bool
lio_matches_designators(struct rbuf *r)
{
	bool follows_form = false;

	(void)rbuf_u32(r);
	for (;;) {
		const unsigned type = rbuf_u16(r) & 0x0f;
		const size_t len = rbuf_u16(r) & 0xff;
		const uint8_t *id = rbuf_take(r, len);

		if (r->err)
			return false;
		if ((type == DESIGNATOR_NAA && has_company(id, len)) ||
		    (type == DESIGNATOR_VENDOR && has_vendor(id, len)) ||
		    (type == DESIGNATOR_PORT && follows_form))
			return true;
		follows_form = type == DESIGNATOR_VENDOR && has_form(id, len);
	}
}

/* Reads the standard data, for a disk whose page 0x83 is hidden or cut. */
bool
lio_matches_vendor(struct rbuf *r)
{
	const uint8_t *id;

	(void)rbuf_u64(r);
	id = rbuf_take(r, VENDOR_LEN);
	return !r->err && has_vendor(id, VENDOR_LEN);
}
