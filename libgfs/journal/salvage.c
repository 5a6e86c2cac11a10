/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Chooses the images that the checker replays from a log that has lost a needed
 * block.  The commits before that block are not replayed alone: later commits
 * have written blocks home, and have revoked images.
 *
 * salvage.1  A lost image is at home if the home block makes the checksum of
 *            its group right.  Otherwise the block's previous image takes its
 *            place.
 * salvage.2  The images of a lost descriptor have no known home, except
 *            dinodes, which contain their address.  All files of that commit
 *            are named.
 * salvage.3  So an image before a loss may be outdated.  It does not replace a
 *            later version of its dinode or group header, or one of those
 *            images.
 * salvage.4  A lost revoke leaves all earlier images in doubt: their blocks may
 *            have been reused, or changed by another node.  So does a lost
 *            head, which may have moved the tail.  Such an image replaces only
 *            an earlier version, or is metadata and replaces a block that is
 *            none.
 * salvage.5  If only the head is lost, another node can have changed a block
 *            only together with a dinode or group header of this log.  If no
 *            home is later, of another type, or data, all images are written.
 * salvage.6  An image in doubt never stays in another file's data: the checker
 *            begins again without it.
 * salvage.7  The blocks before a lost head may be torn, or of the last lap.
 *            They are not replayed.
 */

#include <errno.h>

#include "log_sum.h"
#include "recovery_int.h"

/* Negative if the image is earlier than its home; 0 if that is unknown. */
static int
compare_versions(const struct replay *r, const struct item *it,
    const uint8_t *p)
{
	const struct version *image = &it->version;
	struct version home = replay_decode_version(r->fs, p, it->blkno);

	if (image->type == 0 || home.type != image->type)
		return 0;
	if (home.id == image->id)
		return (image->count > home.count) -
		    (image->count < home.count);
	/* The home of a sure image may be a dinode of an earlier volume. */
	if (it->pos >= r->doubt_end)
		return 0;
	return image->id > home.id ? 1 : -1;
}

/* salvage.5 */
static bool
has_moved_on(const struct replay *r, const struct item *it, const uint8_t *home)
{
	const struct journal_file *f = r->file;

	if (it->pos >= r->doubt_end)
		return false;
	return compare_versions(r, it, home) < 0 ||
	    (od_get32(home) == GFS2_MAGIC && od_get32(home + 4) != it->type) ||
	    !f->may_guess(f->arg, it->blkno, it->jdata);
}

/* salvage.3 */
static bool
is_homeless_image(const struct replay *r, const uint8_t *p)
{
	uint64_t sum = log_sum_add(0, p, r->fs->bsize);

	for (size_t i = 0; i < r->nhomeless; i++)
		if (r->homeless[i] == sum)
			return true;
	return false;
}

static int
judge_image(struct replay *r, struct item *it, const uint8_t *home, bool moved)
{
	const struct journal_file *f = r->file;
	int order = compare_versions(r, it, home);
	bool doubt = it->pos < r->doubt_end;
	bool metadata = od_get32(home) == GFS2_MAGIC;
	const uint8_t *image;
	int error = replay_block(r, it->pos, &image);

	if (error != 0 || memcmp(image, home, r->fs->bsize) == 0)
		return error;
	it->skip = order < 0 || (order == 0 && is_homeless_image(r, home)) ||
	    (doubt && order == 0 && moved && (metadata || it->jdata));
	/* A change time may come from a wrong clock. */
	if (it->skip || (doubt && order > 0 && moved))
		f->lost(f->arg, it->blkno);
	if (!it->skip && doubt)
		it->skip = !f->may_guess(f->arg, it->blkno, it->jdata);
	return 0;
}

int
salvage_choose(struct replay *r)
{
	struct gfs *fs = r->fs;
	uint8_t *home = dev_alloc(fs->bsize);
	bool moved = r->revokes_lost;
	int error = home == NULL ? ENOMEM : 0;

	/* The first pass looks for the sign of salvage.5. */
	for (unsigned pass = 0; pass < 2; pass++)
		for (uint32_t i = 0; i < r->nitems && error == 0; i++) {
			struct item *it = &r->items[i];

			if (it->skip || it->pos >= r->loss_end)
				continue;
			error = dev_read(fs->dev, it->blkno << fs->bshift, home,
			    fs->bsize);
			if (error == 0 && pass == 0)
				moved |= has_moved_on(r, it, home);
			else if (error == 0)
				error = judge_image(r, it, home, moved);
		}
	dev_free(home);
	return error;
}
