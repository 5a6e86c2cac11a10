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
 *            none, or falls under salvage.9.
 * salvage.5  If only the head is lost, another node can have changed a block
 *            only together with a dinode or group header of this log.  If no
 *            home is later, of another type, or data, all images are written.
 * salvage.6  An image in doubt never stays in another file's data: the checker
 *            begins again without it.
 * salvage.7  The blocks before a lost head may be torn, or of the last lap.
 *            They are not replayed.
 * salvage.8  The home of a new block may be a leftover, such as a dinode of an
 *            earlier volume.  So the home of an image that is lost or in doubt
 *            is erased if it is a dinode from before mkfs, or has a generation
 *            that its group has not issued.  Clocks and counters may be wrong:
 *            if a name has that generation, the checker begins again and keeps
 *            the dinode.  Otherwise the report names the dinode, and --salvage
 *            keeps it.
 * salvage.9  Indirect blocks, leaves and journaled data have no version.  Their
 *            images are right if no other node has changed their inode: its
 *            dinode has never gone home, or equals an image before the first
 *            loss of salvage.4.  If another inode has the block, the checker
 *            begins again without the image.
 * salvage.10 A change of another node may be only in that node's log.  So the
 *            checker replays the logs without doubt first, and no image in
 *            doubt replaces one of their blocks.
 * salvage.11 The quota file changes without a new version of its dinode.  So no
 *            image in doubt replaces one of its blocks.
 * salvage.12 A change time may come from a wrong clock, so another node's
 *            change can look like an earlier version.  The report names each
 *            file whose home block differs from an image in doubt.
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

static bool
guess_image(const struct replay *r, const struct item *it, unsigned guess)
{
	if (it->pos < r->doubt_end)
		guess |= it->jdata ? GUESS_JDATA : GUESS_METADATA;
	return r->file->may_guess(r->file->arg, it->blkno, guess) ||
	    it->pos >= r->doubt_end;
}

/* salvage.8, then salvage.5 */
static int
survey_home(const struct replay *r, const struct item *it, uint8_t *home,
    bool *moved)
{
	struct gfs *fs = r->fs;
	struct version v = replay_decode_version(fs, home, it->blkno);
	int error = 0;

	if (v.type == GFS2_METATYPE_DI &&
	    (it->type != v.type || v.id > it->version.id)) {
		r->file->drop_leftover(r->file->arg, it->blkno);
		error =
		    dev_read(fs->dev, it->blkno << fs->bshift, home, fs->bsize);
	}
	*moved |= !guess_image(r, it, 0) || compare_versions(r, it, home) < 0 ||
	    (od_get32(home) == GFS2_MAGIC && od_get32(home + 4) != it->type);
	return error;
}

/* salvage.9.  An earlier volume may have had the same generation there. */
static bool
is_owner(const struct replay *r, const struct item *it, const uint8_t *home,
    bool same)
{
	struct version v = replay_decode_version(r->fs, home, it->blkno);

	if (it->type != GFS2_METATYPE_DI)
		return false;
	return v.type != it->type || v.id != it->version.id ||
	    (it->pos < r->first_doubt &&
		(same || (int64_t)(v.count / 1000000000) <= r->file->made));
}

/* salvage.9: no pointer of an inode shows that such a home is in use. */
static bool
is_standalone(const uint8_t *home)
{
	return meta_check(home, GFS2_METATYPE_RG) == OD_OK ||
	    meta_check(home, GFS2_METATYPE_RB) == OD_OK ||
	    (meta_check(home, GFS2_METATYPE_DI) == OD_OK &&
		od_get32(home + offsetof(struct gfs2_dinode, di_nlink)) != 0);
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
	int order = compare_versions(r, it, home);
	bool doubt = it->pos < r->doubt_end, same, contested, named;
	const uint8_t *image;
	int error = replay_block(r, it->pos, &image);

	if (error != 0)
		return error;
	same = memcmp(image, home, r->fs->bsize) == 0;
	contested = doubt && moved && !same && order == 0 &&
	    (od_get32(home) == GFS2_MAGIC || it->jdata);
	it->skip = it->pos < r->loss_end && !same &&
	    (order < 0 || (order == 0 && is_homeless_image(r, home)) ||
		(contested && is_standalone(home)));
	named = it->skip || (doubt && !same); /* salvage.12 */
	if (!it->skip)
		it->skip = !guess_image(r, it,
		    (contested ? GUESS_CONTESTED : 0) |
			(is_owner(r, it, home, same) ? GUESS_OWNER : 0));
	if (named)
		r->file->lost(r->file->arg, it->blkno);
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

			if (it->skip ||
			    (pass == 0 && it->pos >= r->doubt_end) ||
			    (it->pos >= r->loss_end &&
				it->type != GFS2_METATYPE_DI))
				continue;
			error = dev_read(fs->dev, it->blkno << fs->bshift, home,
			    fs->bsize);
			if (error == 0 && pass == 0)
				error = survey_home(r, it, home, &moved);
			else if (error == 0)
				error = judge_image(r, it, home, moved);
		}
	dev_free(home);
	return error;
}
