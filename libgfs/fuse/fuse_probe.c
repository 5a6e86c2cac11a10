/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The prober: a child process that calls stat(2) on files of its own mount.  No
 * notification makes the kernel ask for attributes, or shows the cached ones.
 *
 * A file may have no name, so the prober opens it by its handle.  That needs
 * CAP_DAC_READ_SEARCH and the path of the mount point, which neither the server
 * nor the teller should have.  The prober has no channel, disk or lock, so
 * nothing waits for its exit.  It refers to the mount only from probe_open() to
 * probe_close().  The root process replaces a prober that has ended
 * (mount_prober.c), and `health` reports one that cannot work.
 */

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <sched.h>
#include <unistd.h>

#include "ipc/reason.h"
#include "libgfs/common/withdraw.h"
#include "libgfs/glock/fault_report.h"
#include "fuse_probe.h"

enum {
	HANDLE_TYPE = 0x81, /* FILEID_INO64_GEN */
	NO_TYPE = 0xff,	    /* FILEID_INVALID */
	FD_BITS = 20,	    /* a descriptor's higher bits name its prober */
	FD_MASK = (1 << FD_BITS) - 1,
	ANSWER_S = 5
};

enum probe_kind {
	PROBE_OPEN,  /* id: the node; off: its generation */
	PROBE_STAT,  /* id: the descriptor; off: sync */
	PROBE_CLOSE, /* id: the descriptor */
	PROBE_CHECK, /* off: also try the path */
};

static int
tag_descriptor(int fd, uint64_t incarnation)
{
	return (fd & FD_MASK) | (int)(incarnation << FD_BITS & INT32_MAX);
}

/* The prober process. */

static struct {
	const char *dir;
	dev_t dev;
} own_mount;

void
probe_set_mount(const char *dir, dev_t dev)
{
	own_mount.dir = dir;
	own_mount.dev = dev;
}

static int
stat_descriptor(int fd, bool sync, struct statx *st)
{
	int flags = sync ? AT_STATX_FORCE_SYNC : AT_STATX_DONT_SYNC;

	if (statx(fd, "", AT_EMPTY_PATH | flags, STATX_BASIC_STATS, st) == -1)
		return errno;
	return 0;
}

/* open_by_handle_at(2) accepts the working directory, but not O_PATH. */
static int
find_mount(bool enters)
{
	int fd = open(own_mount.dir, O_PATH | O_CLOEXEC), error;
	struct statx st = { 0 };

	if (fd == -1)
		return errno == ENOENT ? EXDEV : errno;
	error = stat_descriptor(fd, false, &st);
	if (error == 0 &&
	    makedev(st.stx_dev_major, st.stx_dev_minor) != own_mount.dev)
		error = EXDEV;
	if (error == 0 && enters && fchdir(fd) == -1)
		error = errno;
	close(fd);
	return error;
}

static int
open_node(int type, uint64_t id, uint32_t generation, int32_t *fd)
{
	const uint32_t words[] = { (uint32_t)(id >> 32), (uint32_t)id,
		generation };
	union {
		struct file_handle head;
		char space[sizeof(struct file_handle) + sizeof(words)];
	} handle = { .head.handle_bytes = sizeof(words),
		.head.handle_type = type };
	int error = unshare(CLONE_FS) == -1 ? errno : 0;

	if (error == 0 && type != NO_TYPE)
		error = find_mount(true);
	if (error != 0)
		return error;
	memcpy(handle.space + sizeof(handle.head), words, sizeof(words));
	*fd = open_by_handle_at(AT_FDCWD, &handle.head, O_PATH | O_CLOEXEC);
	error = *fd == -1 ? errno : 0;
	(void)!chdir("/");
	return error;
}

/* A handle that names no file tries the rights, and leaves the mount idle. */
static int
check_self(bool looks)
{
	int fd = -1, error = open_node(NO_TYPE, 0, 0, &fd);

	if (fd != -1)
		close(fd);
	if (error == EPERM || error == ENOSYS)
		return EPERM;
	return looks && find_mount(false) != 0 ? EXDEV : 0;
}

static struct notifier_answer
run_probe(const struct notifier_command *o)
{
	struct notifier_answer a = { 0 };
	struct statx st = { 0 };

	notifier_begin(o);
	if (o->kind == PROBE_OPEN)
		a.status =
		    open_node(HANDLE_TYPE, o->id, (uint32_t)o->off, &a.fd);
	else if (o->kind == PROBE_STAT)
		a.status = stat_descriptor((int)o->id, o->off != 0, &st);
	else if (o->kind == PROBE_CHECK)
		a.status = check_self(o->off != 0);
	else
		close((int)o->id);
	a.fd = tag_descriptor(a.fd, o->incarnation);
	a.size = st.stx_size;
	a.mode = st.stx_mode;
	a.uid = st.stx_uid;
	a.gid = st.stx_gid;
	return a;
}

const struct notifier_role notifier_prober = { PROBER_NAME, run_probe };

/* The mount's side. */

static struct notifier_answer
ask_prober(struct fuse_host *h, enum probe_kind kind, uint64_t id, uint64_t off,
    bool bounded)
{
	const struct notifier_command o = { .kind = kind,
		.id = id,
		.off = off };

	if (h->prober.ev == NULL)
		return (struct notifier_answer){ .status = ENOTCONN };
	return notifier_run(&h->prober, o, false,
	    bounded ? env_now(h->env) + ANSWER_S * UINT64_C(1000000) :
		      UINT64_MAX);
}

static struct notifier_answer
use_descriptor(struct fuse_host *h, enum probe_kind kind, int fd, bool sync)
{
	if (fd != tag_descriptor(fd, h->prober.incarnation))
		return (struct notifier_answer){ .status = ENOTCONN };
	return ask_prober(h, kind, fd & FD_MASK, sync ? 1 : 0,
	    kind == PROBE_STAT);
}

int
probe_start(struct fuse_host *h, int fd, dev_t dev)
{
	int error = notifier_attach(&h->prober, h->env, h->base, fd);

	if (error == 0 && write(fd, &dev, sizeof(dev)) == sizeof(dev))
		h->prober_error =
		    ask_prober(h, PROBE_CHECK, 0, false, true).status;
	return error;
}

static bool
is_absent(const struct fuse_host *h)
{
	return h->prober_error == ENOTCONN || h->prober_error == ETIMEDOUT;
}

/* Only a successful open disproves a refusal. */
static void
check_main(void *arg)
{
	struct fuse_host *h = arg;
	int error =
	    ask_prober(h, PROBE_CHECK, 0, h->prober_looks, false).status;

	if (error != 0 ||
	    (h->prober_error != EPERM && h->prober_error != EACCES &&
		(h->prober_error != EXDEV || h->prober_looks)))
		h->prober_error = error;
	h->prober_ticks = 0;
	h->parked--;
	env_wake_all(h->env, &h->wq);
}

/* fs_inexact() of clustershell chooses the remedy by these words. */
static const char *
describe_error(int error)
{
	switch (error) {
	case ENOTCONN:
		return "it has ended";
	case ETIMEDOUT:
		return INEXACT_SILENT;
	case EXDEV:
		return INEXACT_MOVED;
	case EACCES:
	case EPERM:
		return INEXACT_DENIED;
	default:
		return strerror(error);
	}
}

void
probe_watch(struct fuse_host *h, bool displaced)
{
	static uint64_t logged; /* a process serves one mount */

	if (logged != h->prober.incarnation)
		gfs_log(h->fs, PROBER_NAME " has ended, and is restarted");
	logged = h->prober.incarnation;
	if (h->prober_ticks > 0 && h->prober_ticks++ == ANSWER_S &&
	    !is_absent(h))
		h->prober_error = ETIMEDOUT;
	if (h->prober_error != 0)
		fault_report(h->fs, LM_INEXACT, 0,
		    PROBER_NAME " cannot open files (%s)",
		    describe_error(h->prober_error));
	else if (h->raise_check.failed)
		fault_report(h->fs, LM_INEXACT, 0,
		    INEXACT_KERNEL " take a file's size from a notification");
	else if (h->nuniques > h->last_unique / 2) /* F5 of fuse_host.c */
		fault_report(h->fs, LM_INEXACT, 0,
		    INEXACT_KERNEL " number its requests in steps of two");
	if (h->prober_ticks == 0 &&
	    env_spawn(h->env, check_main, h, "check") != NULL) {
		/* A look makes the mount on that directory busy. */
		h->prober_looks = displaced != (h->prober_error == EXDEV);
		h->prober_ticks = 1;
		h->parked++;
	}
}

/* The callers bound their wait: a descriptor must not be abandoned. */
int
probe_open(struct fuse_host *h, const struct fnode *n, int *fd)
{
	uint64_t id = fnode_id(h, n), gen = id == FUSE_ROOT_ID ? 0 : n->gen;
	struct notifier_answer a;

	if (is_absent(h))
		return h->prober_error;
	a = ask_prober(h, PROBE_OPEN, id, gen, false);
	if (a.status == ENOTCONN) /* the next prober answers */
		a = ask_prober(h, PROBE_OPEN, id, gen, false);
	if (a.status != ESTALE)
		h->prober_error = a.status;
	*fd = a.fd;
	return a.status;
}

void
probe_close(struct fuse_host *h, int fd)
{
	(void)use_descriptor(h, PROBE_CLOSE, fd, false);
}

int
probe_stat(struct fuse_host *h, int fd, bool sync, struct stat *st)
{
	struct notifier_answer a = use_descriptor(h, PROBE_STAT, fd, sync);

	*st = (struct stat){ .st_size = (off_t)a.size,
		.st_mode = a.mode,
		.st_uid = a.uid,
		.st_gid = a.gid };
	return a.status;
}

bool
probe_sent(struct fuse_host *h, uint32_t task)
{
	return notifier_find_command(&h->prober, task) != NULL;
}

bool
probe_passes(struct fuse_host *h, uint64_t id, uint32_t task)
{
	const struct notifier_command *o =
	    id == FUSE_ROOT_ID ? notifier_find_command(&h->prober, task) : NULL;

	return o != NULL && o->kind == PROBE_OPEN;
}
