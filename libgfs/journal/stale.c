/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Detects a stale log.  If the newest part of a journal is destroyed, an older
 * header counts as the head, and its replay would overwrite newer blocks.
 *
 * stale.1  Take an image that the replay would write (R2 of recovery.c).  In a
 *          sound journal its home block has no later version.  This node writes
 *          a version home only after the header that commits it (L5 of log.c),
 *          so a torn commit has written nothing.  Another node changes the
 *          block only after a committed revoke or tail (L7); under SH it only
 *          reads.  An interrupted replay has written only images of this log.
 *          The kernel has the same rules.
 * stale.2  Only the header of a resource group tells a later version from an
 *          earlier one: its counter of inode generations never falls.  So a
 *          higher counter at home proves that the log is stale, and a mount
 *          refuses the log.  No file ever owns that block, so reused blocks and
 *          images of volumes cannot imitate it.  Journaled data is not
 *          compared.  Both headers need their checksum, which excludes flipped
 *          bits.
 * stale.3  All else can happen to a sound journal.  A new dinode's home may
 *          hold any bytes.  A change time may come from a clock that was ahead.
 *          The block behind the head may hold zeroes, as journaled data of the
 *          last lap or of a torn commit.  The checker uses these signs only as
 *          below.
 * stale.4  Two things break stale.1, and the checker allows for both.  An
 *          interrupted repair has written later versions before the clean
 *          header.  A damaged disk may show the group header of an earlier
 *          volume.  So the checker replays a log that has changes which are not
 *          home, unless a file's change time confirms stale.2.  After an
 *          interrupted repair it replays such a log in any case.
 * stale.5  If the lost part created no inode, there is no proof.  The checker
 *          leaves the decision to the user if three signs agree: the block
 *          behind the head is no metadata, a file has changed after the
 *          journal's last header, and no image is newer than its home.  A mount
 *          replays that log.  After L13 of log.c, the loss of one header
 *          undoes no change of another node.
 * stale.6  The block behind the head may also be torn, or of the last lap.  If
 *          a replay leaves a damaged volume, the checker also plans without it.
 *          Fewer findings, or files that the replay removes, then take the
 *          place of this sign.
 * stale.7  A log is spent if no image is newer than its home.  Its replay is in
 *          doubt if one of its files has changed after its last header, or any
 *          file after the last header of all journals.  Unless stale.5 applies,
 *          the checker replays it, but compares the result with the volume
 *          without that replay.
 */

#include <errno.h>

#include "recovery_int.h"

enum {
	BATCH = 64 /* home blocks in flight */
};

/* The signs that some home block shows. */
struct signs {
	bool overtaken; /* stale.2 */
	bool later;	/* a file has changed after the last header */
	bool needed;	/* an image is newer */
	bool absent;	/* another thing is in the place of an image */
};

static void
compare_home(const struct replay *r, const struct item *it, const uint8_t *p,
    struct signs *s)
{
	const struct version *image = &it->version;
	struct version home = replay_decode_version(r->fs, p, it->blkno);

	if (home.type != image->type || home.id != image->id)
		s->absent = true;
	else if (home.count < image->count)
		s->needed = true;
	else if (home.count > image->count && home.type == GFS2_METATYPE_RG)
		s->overtaken = true;
	else if (home.count > image->count)
		s->later |= r->latest != 0 && home.count > r->latest;
}

/* A bad sector shows nothing, and the replay may heal it. */
static int
compare_again(const struct replay *r, const struct item *it, uint8_t *p,
    struct signs *s)
{
	struct gfs *fs = r->fs;
	int error = dev_read(fs->dev, it->blkno << fs->bshift, p, fs->bsize);

	if (error == 0)
		compare_home(r, it, p, s);
	else
		s->needed = true;
	return is_medium_error(error) ? 0 : error;
}

static int
compare_homes(const struct replay *r, struct signs *s)
{
	struct gfs *fs = r->fs;
	const struct item *it, *batch[BATCH];
	uint8_t *buf = dev_alloc((size_t)BATCH << fs->bshift);
	struct iobatch io;
	size_t n;
	int error = 0;

	if (buf == NULL)
		return ENOMEM;
	for (uint32_t i = 0; i < r->nitems && error == 0;) {
		iobatch_init(&io);
		for (n = 0; n < BATCH && i < r->nitems; i++) {
			it = &r->items[i];
			if (it->skip || it->version.type == 0 ||
			    (it->version.type == GFS2_METATYPE_DI &&
				r->file == NULL))
				continue;
			dev_submit(fs->dev, IO_READ, it->blkno << fs->bshift,
			    buf + (n << fs->bshift), fs->bsize, &io);
			batch[n++] = it;
		}
		if (env_io_wait(fs->env, &io) != 0)
			for (size_t k = 0; k < n && error == 0; k++)
				error = compare_again(r, batch[k], buf, s);
		else
			for (size_t k = 0; k < n; k++)
				compare_home(r, batch[k],
				    buf + (k << fs->bshift), s);
	}
	dev_free(buf);
	return error;
}

/* stale.4, stale.5, stale.7 */
static int
judge_for_checker(struct replay *r, const struct signs *s)
{
	struct journal_file *f = r->file;
	const uint8_t *behind;
	int error;

	f->latest = r->latest;
	if (f->interrupted && (s->needed || s->absent))
		return 0;
	if (s->overtaken && (s->later || (!s->needed && !f->interrupted))) {
		f->fault = JOURNAL_FAULT_STALE;
		return EUCLEAN;
	}
	f->spent = !s->needed;
	if (f->spent && f->skip_spent) {
		f->fault = JOURNAL_FAULT_SUSPECT;
		return EUCLEAN;
	}
	if (!s->later || s->needed)
		return 0;
	error = replay_block(r, r->len + 1, &behind);
	f->doubtful = true;
	if (error != 0 || (od_get32(behind) == GFS2_MAGIC && !f->wary))
		return error;
	f->fault = JOURNAL_FAULT_SUSPECT;
	return EUCLEAN;
}

int
stale_check(struct replay *r)
{
	struct signs s = { 0 };
	int error = compare_homes(r, &s);

	if (error != 0)
		return error;
	if (r->file != NULL)
		return judge_for_checker(r, &s);
	if (!s.overtaken)
		return 0;
	gfs_log(r->fs,
	    "journal %u: the volume is newer than its log, so the end of the "
	    "log is lost; unmount the volume on all nodes and run fsck.gfs",
	    r->jid);
	return EUCLEAN;
}
