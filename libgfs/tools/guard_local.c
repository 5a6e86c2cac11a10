/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * guard.1: the users of a volume on this machine.  The mount table names a
 * mount that we can see, and the hold file one in another namespace.  O_EXCL on
 * a block device and flock(2) on a file exclude all others, such as the kernel.
 */

#include <sys/file.h>
#include <sys/statfs.h>

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <signal.h>
#include <unistd.h>

#include "guard_int.h"
#include "host/procfs.h"

enum {
	TRIES = 20, /* udev opens a device briefly after each change */
	ENDING_TRIES = 600,
	PAUSE_US = 50000
};

static bool
is_same_volume(const struct stat *a, const struct stat *b)
{
	if (S_ISBLK(a->st_mode))
		return S_ISBLK(b->st_mode) && a->st_rdev == b->st_rdev;
	return a->st_dev == b->st_dev && a->st_ino == b->st_ino;
}

/* A mount without a server stays to protect its folder, as in standby. */
static bool
is_dead(const struct procfs_mount *m)
{
	struct statfs sf;

	return (m->volume & VOLUME_FUSE) != 0 && statfs(m->dir, &sf) == -1 &&
	    errno == ENOTCONN;
}

/* held: we have the hold file, which mounts of the first version ignore. */
static int
check_mounts(struct guard *g, const struct stat *volume, const char *subject,
    bool held)
{
	struct procfs_mount m = { 0 };
	struct stat st;
	int error = 0;

	while (procfs_next_mount(&m))
		if (error == 0 && m.source[0] == '/' &&
		    stat(m.source, &st) == 0 && is_same_volume(volume, &st) &&
		    !(held && is_dead(&m)))
			error = guard_say(g, EBUSY,
			    "%s is mounted on this machine, on %s: unmount it",
			    subject, m.dir);
	return error;
}

/* The parent of a mount's server closes the hold file after the server. */
static bool
is_ending(const struct hold_record *w)
{
	return w->tool == 0 && w->pid > 0 &&
	    (w->state == HOLD_ENDS || w->state == HOLD_CLEAN ||
		(kill(w->pid, 0) == -1 && errno == ESRCH));
}

static int
take_hold(struct guard *g, struct hold *h, const struct stat *st,
    const char *subject)
{
	struct hold_record w;

	for (int i = 1;; i++) {
		if (hold_take(h, st)) {
			hold_as_tool(h);
			return 0;
		}
		w = (struct hold_record){ .tool = hold_tool(h) };
		(void)hold_read(h, &w);
		hold_close(h, false);
		if (!is_ending(&w) || i == ENDING_TRIES)
			break;
		env_sleep(g->tool->env, PAUSE_US);
	}
	if (w.tool != 0)
		return guard_say(g, EBUSY,
		    "%s is in use by mkfs.gfs, gfs tune or fsck.gfs on this "
		    "machine, as process %d: let it finish",
		    subject, w.tool);
	if (w.pid == 0)
		return guard_say(g, EBUSY,
		    "%s is being mounted on this machine, or a tool in a "
		    "container has it: try again",
		    subject);
	return guard_say(g, EBUSY,
	    "%s is mounted on this machine by process %d, in another mount "
	    "namespace or after umount -l: unmount it there, or stop its users",
	    subject, w.pid);
}

static int
open_exclusive(const char *path, const struct stat *st)
{
	bool device = S_ISBLK(st->st_mode);
	int fd = open(path, O_RDONLY | O_CLOEXEC | (device ? O_EXCL : 0));

	if (fd == -1 || device || flock(fd, LOCK_EX | LOCK_NB) == 0 ||
	    errno != EWOULDBLOCK)
		return fd;
	close(fd);
	errno = EBUSY;
	return -1;
}

/* alias: path is another way to the blocks of the device. */
static int
claim_path(struct guard *g, const char *path, const struct stat *st, bool alias)
{
	struct claim *c = &g->claims[g->nclaims];
	char subject[PATH_MAX + 32] = "the volume";
	int error;

	if (alias)
		snprintf(subject, sizeof(subject), "the volume, as %s,", path);
	if (g->nclaims == GUARD_PATHS)
		return guard_say(g, EBUSY,
		    "the file has too many loop devices: detach them");
	error = take_hold(g, &c->hold, st, subject);
	c->fd = -1;
	g->nclaims += error == 0;
	/* The mount table gives the better message. */
	if (check_mounts(g, st, subject, error == 0) != 0 || error != 0)
		return EBUSY;
	for (int i = 1; (c->fd = open_exclusive(path, st)) == -1; i++) {
		if (errno != EBUSY)
			return alias ?
			    0 :
			    guard_say(g, errno, "%s", strerror(errno));
		if (i == TRIES || g->unclaimed[0] != '\0')
			break;
		env_sleep(g->tool->env, PAUSE_US);
	}
	/* The cluster may know more: containers can be its nodes. */
	if (c->fd == -1 && g->unclaimed[0] == '\0')
		snprintf(g->unclaimed, sizeof(g->unclaimed),
		    "%.256s is in use on this machine, by a mount in another "
		    "namespace, a partition, multipath, LVM or another program: "
		    "lsblk and fuser show which",
		    subject);
	return 0;
}

struct loop {
	char device[32], file[PATH_MAX], offset[32];
	struct stat device_st, file_st;
};

static bool
read_line(const char *dir, const char *name, char *line, int size)
{
	char path[PATH_MAX];
	FILE *f;
	bool ok;

	snprintf(path, sizeof(path), "%s/%s", dir, name);
	f = fopen(path, "re");
	if (f == NULL)
		return false;
	ok = fgets(line, size, f) != NULL;
	fclose(f);
	if (ok)
		line[strcspn(line, "\n")] = '\0';
	return ok;
}

/* From sysfs, since opening a loop device would delay its release. */
static bool
read_loop(const char *dir, struct loop *l)
{
	const char *name = dir + strlen("/sys/block/");

	snprintf(l->device, sizeof(l->device), "/dev/%.*s",
	    (int)strcspn(name, "/"), name);
	return read_line(dir, "backing_file", l->file, sizeof(l->file)) &&
	    read_line(dir, "offset", l->offset, sizeof(l->offset)) &&
	    stat(l->device, &l->device_st) == 0 &&
	    stat(l->file, &l->file_st) == 0;
}

static int
claim_aliases(struct guard *g, const struct stat *st, const glob_t *loops)
{
	struct loop own = { .offset = "0", .file_st = *st }, l;
	int error = 0;

	for (size_t i = 0; i < loops->gl_pathc; i++)
		if (read_loop(loops->gl_pathv[i], &l) &&
		    is_same_volume(st, &l.device_st))
			own = l;
	if (own.file[0] != '\0' && strcmp(own.offset, "0") == 0)
		error = claim_path(g, own.file, &own.file_st, true);
	for (size_t i = 0; error == 0 && i < loops->gl_pathc; i++)
		if (read_loop(loops->gl_pathv[i], &l) &&
		    is_same_volume(&own.file_st, &l.file_st) &&
		    !is_same_volume(st, &l.device_st) &&
		    strcmp(own.offset, l.offset) == 0)
			error = claim_path(g, l.device, &l.device_st, true);
	return error;
}

int
guard_claim(struct guard *g)
{
	struct stat st;
	glob_t loops;
	int error;

	if (fstat(g->fd, &st) == -1)
		return guard_say(g, errno, "%s", strerror(errno));
	error = claim_path(g, g->opts.device, &st, false);
	if (error != 0 || glob("/sys/block/loop*/loop", 0, NULL, &loops) != 0)
		return error;
	error = claim_aliases(g, &st, &loops);
	globfree(&loops);
	return error;
}

/* The record of a mount that has died stays for the next mount. */
void
guard_unclaim(struct guard *g)
{
	struct hold_record w;

	for (struct claim *c = g->claims; c < g->claims + g->nclaims; c++) {
		if (c->fd != -1)
			close(c->fd);
		hold_close(&c->hold, !hold_read(&c->hold, &w));
	}
}
