/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * How a mount stops itself.  From the first call on nothing reaches the disk
 * and no lock is asked for or given up: the journal is left dirty, and this
 * node's locks stay where they are until the others have replayed it.  The
 * process that hosts the mount ends soon after.
 */

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>

#include "libgfs/volume/recover_ctl.h"
#include "fs.h"

void
gfs_log(struct gfs *fs, const char *fmt, ...)
{
	char line[512];
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(line, sizeof(line), fmt, ap);
	va_end(ap);
	if (fs->logfn != NULL)
		fs->logfn(fs->logarg, line);
	if (fs->lm != NULL && fs->lmops->say != NULL)
		fs->lmops->say(fs->lm, line);
}

static void
stop_io(struct gfs *fs)
{
	fs->withdrawn = true;
	/* Before anything else: a write already queued must fail, too. */
	if (fs->dev != NULL)
		dev_permit(fs->dev, false);
	env_wake_all(fs->env, &fs->held.wq); /* held.2 */
	if (fs->lm != NULL && fs->lmops->withdraw != NULL)
		fs->lmops->withdraw(fs->lm);
}

static void
stop_all(struct gfs *fs, enum hold_end cause)
{
	fs->withdraw.cause = cause;
	stop_io(fs);
	gfs_log(fs, "withdrawn: %s", fs->withdraw_why);
	glock_fail_all(fs);
	recover_wake(fs);
}

void
gfs_desert(struct gfs *fs)
{
	stop_io(fs);
	glock_fail_all(fs);
	recover_wake(fs);
}

bool
gfs_inquorate(const struct gfs *fs)
{
	return fs->lm != NULL && fs->lmops->stands != NULL &&
	    fs->lmops->stands(fs->lm);
}

bool
gfs_stands(const struct gfs *fs)
{
	return fs->recovering || gfs_inquorate(fs);
}

void
gfs_withdraw(struct gfs *fs, const char *fmt, ...)
{
	va_list ap;

	if (fs->withdrawn)
		return;
	va_start(ap, fmt);
	vsnprintf(fs->withdraw_why, sizeof(fs->withdraw_why), fmt, ap);
	va_end(ap);
	stop_all(fs, HOLD_END_FAULT);
}

void
gfs_withdraw_for(struct gfs *fs, enum hold_end cause, const char *fmt, ...)
{
	va_list ap;

	if (fs->withdrawn)
		return;
	va_start(ap, fmt);
	vsnprintf(fs->withdraw_why, sizeof(fs->withdraw_why), fmt, ap);
	va_end(ap);
	stop_all(fs, cause);
}

void
gfs_disk_failed(struct gfs *fs, const char *what, int error)
{
	if (!fs->withdrawn)
		fs->withdraw.disk_error = error;
	gfs_withdraw_for(fs, error == EBADE ? HOLD_END_FENCED : HOLD_END_DISK,
	    "cannot %s: %s", what, disk_strerror(error));
}

const char *
disk_strerror(int error)
{
	if (error == ENODATA)
		return "medium error";
	if (error == ENOMEDIUM)
		return "the disk is gone, or has shrunk";
	if (error == EBADE)
		return "reservation conflict";
	return held_reason(error) != NULL ? held_reason(error) :
					    strerror(error);
}

const char *
disk_remedy(int error)
{
	if (error == EIO || error == ENODATA || error == EILSEQ ||
	    error == ENOLINK || error == ETIMEDOUT || error == ENOMEDIUM)
		return DISK_REMEDY;
	return held_reason(error) != NULL ? ARRAY_REMEDY : NULL;
}

void
gfs_abort(struct gfs *fs, const char *why)
{
	gfs_withdraw(fs, "%s", why);
}

enum hold_end
gfs_end_cause(const struct gfs *fs)
{
	return fs->withdraw.cause;
}

bool
gfs_withdrawn(const struct gfs *fs, const char **why)
{
	if (why != NULL)
		*why = fs->withdrawn ? fs->withdraw_why : NULL;
	return fs->withdrawn;
}
