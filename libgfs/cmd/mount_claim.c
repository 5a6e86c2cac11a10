/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Two mounts of one volume on one node would be two writers with one journal.
 * Those of a shared volume the lock manager keeps apart, but the second would
 * wait for the end of the first without a word; those of a volume for one node
 * alone nobody keeps apart but this.
 */

#include <sys/file.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "host/fuse_abort.h"
#include "host/procfs.h"
#include "mount_claim.h"
#include "mount_locked.h"
#include "mount_tab.h"
#include "mount_users.h"

#define ENDING_MS 10000 /* a mount that ends writes what it has */
#define ANSWER_MS 3000	/* one that cannot go on answers nobody */
#define PAUSE_MS  20
#define LOOK_MS	  200 /* between two looks at all mounts */
#define LOCKED_MS 1000
#define TELL_MS	  5000

static void
pause_ms(long ms)
{
	const struct timespec t = { .tv_nsec = ms * 1000000 };

	nanosleep(&t, NULL);
}

/*
 * Who asks a mount that does not answer cannot be stopped, not even killed, until
 * it does.  So a child asks, and is left behind then.
 */
int
mount_dir_error(const char *dir)
{
	struct stat st;
	struct statfs fs;
	int status, waited;
	pid_t pid;

	pid = fork();
	if (pid == -1)
		return errno;
	if (pid == 0) {
		/*
		 * The kernel may know its attributes, but asks about its use.
		 * ECONNABORTED: it died while that question waited.
		 */
		if (stat(dir, &st) == -1 || statfs(dir, &fs) == -1)
			_exit(errno == ECONNABORTED ? ENOTCONN : errno);
		_exit(S_ISDIR(st.st_mode) ? 0 : ENOTDIR);
	}
	for (waited = 0; waitpid(pid, &status, WNOHANG) == 0; waited++) {
		if (waited == ANSWER_MS) {
			kill(pid, SIGKILL);
			return ETIMEDOUT;
		}
		pause_ms(1);
	}
	return WIFEXITED(status) ? WEXITSTATUS(status) : EIO;
}

void
mount_abort_killed(const char *dir)
{
	struct hold_record w;
	struct procfs_volume m;
	struct stat volume;
	struct hold h;

	if (!procfs_find_volume(dir, VOLUME_FUSE, &m) ||
	    stat(m.source, &volume) == -1)
		return;
	/* A keeper that outlives its mount removes the file. */
	hold_find(&h, &volume);
	if (hold_is_free(&h) && hold_read(&h, &w) && w.dev == m.dev)
		fuse_abort(m.dev, -1);
	hold_close(&h, false);
}

static bool
same_volume(const char *device, const struct stat *st)
{
	struct stat other;

	if (stat(device, &other) == -1)
		return false;
	return S_ISBLK(st->st_mode) ?
	    S_ISBLK(other.st_mode) && other.st_rdev == st->st_rdev :
	    other.st_dev == st->st_dev && other.st_ino == st->st_ino;
}

/* Where it is mounted already; a mount whose process died does not count. */
static bool
mounted_on(const struct stat *st, char *dir, size_t len)
{
	struct procfs_mount m = { 0 };
	bool found = false;

	while (procfs_next_mount(&m)) {
		if (found || m.volume == 0 || !same_volume(m.source, st) ||
		    mount_dir_error(m.dir) == ENOTCONN)
			continue;
		strlcpy(dir, m.dir, len);
		found = true;
	}
	return found;
}

/* False, and errno is EBUSY: somebody has it. */
static bool
take(int *fd, const char *device, const struct stat *st)
{
	int excl;

	if (!S_ISBLK(st->st_mode)) {
		if (flock(*fd, LOCK_EX | LOCK_NB) == 0)
			return true;
		if (errno == EWOULDBLOCK)
			errno = EBUSY;
		return false;
	}
	excl = open(device, fcntl(*fd, F_GETFL) | O_EXCL | O_CLOEXEC);
	if (excl == -1)
		return false;
	close(*fd);
	*fd = excl;
	return true;
}

/* Did clusterd(8) mount it on that folder, where we are asked to? */
static bool
there_again(const struct mount_opts *o, const struct stat *st, const char *dir)
{
	struct hold_record w = { 0 };
	struct hold h;

	if (strcmp(dir, o->dir) != 0)
		return false;
	if (o->again || o->configured)
		return true;
	hold_find(&h, st);
	(void)hold_read(&h, &w);
	hold_close(&h, false);
	if (w.again)
		warnx("%s: clusterd has already remounted it on %s with its "
		      "previous options",
		    o->device, dir);
	return w.again;
}

static const char *
doing(enum hold_state state)
{
	switch (state) {
	case HOLD_STARTS:
		return "is mounting it";
	case HOLD_LOCKED:
		return "has a file open that was locked on the previous mount: stop that process";
	default:
		return "is stopping the previous mount";
	}
}

/* The mount before is on no folder here, and goes on.  False: nobody was found. */
static bool
name_user(const char *device, dev_t mount, char *why, size_t len)
{
	bool elsewhere;
	int pid = users_any(mount, &elsewhere);

	snprintf(why, len,
	    "%s: waiting for process %d, which %s: stop that process", device,
	    pid,
	    elsewhere ? "has it mounted in another namespace, a container for "
			"example" :
			"still uses it after umount -l");
	return pid != 0;
}

/* False: the volume is not free; if known, *w has the process and the reason. */
static bool
try_hold(struct hold *hold, const struct stat *st, const char *dir, bool alone,
    struct hold_record *w)
{
	*w = (struct hold_record){ .pid = 0 };
	if (!hold_take(hold, st)) {
		(void)hold_read(hold, w);
		w->tool = hold_tool(hold);
	} else if (!alone && (w->pid = locked_user(hold, dir)) != 0)
		w->state = HOLD_LOCKED;
	else {
		hold_begin(hold);
		return true;
	}
	hold_close(hold, false);
	return false;
}

/*
 * The mount before may have much to write, and says so to nobody but us.  0, -1
 * or MOUNT_THERE.
 */
static int
await_hold(struct hold *hold, const struct stat *st, const struct mount_opts *o,
    bool alone, char *why, size_t len)
{
	const char *device = o->device;
	struct hold_record w = { .pid = 0 };
	char dir[4096];
	bool told = false;

	for (int waited = 0;; waited += PAUSE_MS) {
		if (waited % LOOK_MS == 0 && mounted_on(st, dir, sizeof(dir))) {
			if (there_again(o, st, dir))
				return MOUNT_THERE;
			snprintf(why, len,
			    "%s is mounted on %s already; for a second mount "
			    "point, use: mount --bind %s DIR",
			    device, dir, dir);
			return -1;
		}
		/* The search for a locked file reads all of /proc. */
		if ((w.state != HOLD_LOCKED || waited % LOCKED_MS == 0) &&
		    try_hold(hold, st, o->dir, alone, &w))
			return 0;
		if (w.tool != 0) {
			snprintf(why, len,
			    "%s: mkfs.gfs, gfs tune or fsck.gfs is working on "
			    "it, as process %d: let it finish",
			    device, w.tool);
			return -1;
		}
		/* clusterd(8) says so, and tries again. */
		if ((o->again || o->configured) && w.state == HOLD_LOCKED) {
			snprintf(why, len,
			    "process %d still has a file open that was locked "
			    "there, and has lost the lock: stop that process",
			    w.pid);
			return -1;
		}
		if (!told && waited % LOOK_MS == 0 && w.state == HOLD_SERVES &&
		    (told = name_user(device, w.dev, why, len))) {
			if (o->configured)
				return -1;
			warnx("%s", why);
		}
		if (!told && waited == TELL_MS && w.pid != 0)
			warnx("%s: still waiting for process %d, which %s",
			    device, w.pid, doing(w.state));
		pause_ms(PAUSE_MS);
	}
}

/* 0, -1 or MOUNT_THERE; *fd stays open, and it is the caller's to close. */
static int
claim(int *fd, const struct mount_opts *o, bool alone, struct hold *hold,
    char *why, size_t len)
{
	const char *device = o->device;
	struct stat st;
	int waited, rc;

	if (fstat(*fd, &st) == -1) {
		snprintf(why, len, "%s: %s", device, strerror(errno));
		return -1;
	}
	rc = await_hold(hold, &st, o, alone, why, len);
	if (rc != 0)
		return rc;
	for (waited = 0;; waited += PAUSE_MS) {
		/* Other nodes of a cluster may be containers of this machine. */
		if (take(fd, device, &st) || !alone)
			return 0;
		if (errno != EBUSY || waited >= ENDING_MS)
			break;
		pause_ms(PAUSE_MS);
	}
	snprintf(why, len, "%s cannot be claimed for this mount: %s%s", device,
	    strerror(errno),
	    errno != EBUSY ?
		"" :
		" (a tool is working on it, or it is mounted where this command "
		"cannot see it)");
	return -1;
}

int
mount_claim(int fd, const struct mount_opts *o, bool alone, struct hold *hold,
    char *why, size_t len)
{
	int rc = claim(&fd, o, alone, hold, why, len);

	if (rc == 0)
		return fd;
	close(fd);
	return rc;
}
