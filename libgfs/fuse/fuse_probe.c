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
 * probe_close().
 */

#include <sys/stat.h>
#include <sys/sysmacros.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <sched.h>
#include <unistd.h>

#include "libgfs/common/withdraw.h"
#include "fuse_probe.h"

enum {
	HANDLE_TYPE = 0x81, /* FILEID_INO64_GEN */
	STAT_US = 5000000
};

enum probe_kind {
	PROBE_OPEN,  /* id: the node; off: its generation */
	PROBE_STAT,  /* id: the descriptor; off: sync */
	PROBE_CLOSE, /* id: the descriptor */
};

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
enter_mount(void)
{
	int fd = open(own_mount.dir, O_PATH | O_DIRECTORY | O_CLOEXEC), error;
	struct statx st = { 0 };

	if (fd == -1)
		return errno;
	error = stat_descriptor(fd, false, &st);
	if (error == 0 &&
	    makedev(st.stx_dev_major, st.stx_dev_minor) != own_mount.dev)
		error = EXDEV;
	if (error == 0 && (unshare(CLONE_FS) == -1 || fchdir(fd) == -1))
		error = errno;
	close(fd);
	return error;
}

static int
open_node(uint64_t id, uint32_t generation, int32_t *fd)
{
	const uint32_t words[] = { (uint32_t)(id >> 32), (uint32_t)id,
		generation };
	union {
		struct file_handle head;
		char space[sizeof(struct file_handle) + sizeof(words)];
	} handle = { .head = { sizeof(words), HANDLE_TYPE } };
	int error = enter_mount();

	if (error != 0)
		return error;
	memcpy(handle.space + sizeof(handle.head), words, sizeof(words));
	*fd = open_by_handle_at(AT_FDCWD, &handle.head, O_PATH | O_CLOEXEC);
	error = *fd == -1 ? errno : 0;
	(void)!chdir("/");
	return error;
}

static struct notifier_answer
run_probe(const struct notifier_command *o)
{
	struct notifier_answer a = { 0 };
	struct statx st = { 0 };

	notifier_begin(o);
	if (o->kind == PROBE_OPEN)
		a.status = open_node(o->id, (uint32_t)o->off, &a.fd);
	else if (o->kind == PROBE_STAT)
		a.status = stat_descriptor((int)o->id, o->off != 0, &st);
	else
		close((int)o->id);
	a.size = st.stx_size;
	a.mode = st.stx_mode;
	a.uid = st.stx_uid;
	a.gid = st.stx_gid;
	return a;
}

const struct notifier_role notifier_prober = { PROBER_NAME, run_probe };

/* The mount's side. */

static struct notifier_answer
ask_prober(struct fuse_host *h, enum probe_kind kind, uint64_t id, uint64_t off)
{
	const struct notifier_command o = { .kind = kind,
		.id = id,
		.off = off };

	if (h->prober.ev == NULL)
		return (struct notifier_answer){ .status = ENOTCONN };
	/* A descriptor must not be abandoned. */
	return notifier_run(&h->prober, o, false,
	    kind == PROBE_STAT ? env_now(h->env) + STAT_US : UINT64_MAX);
}

void
probe_report(struct fuse_host *h, const char *cause, const char *remedy)
{
	if (!h->unreachable && !h->ended)
		gfs_log(h->fs,
		    "sendfile(2) and mappings may show zeroes after another "
		    "node's truncation, because " PROBER_NAME
		    " cannot open files (%s): %s",
		    cause, remedy);
	h->unreachable = true;
}

int
probe_open(struct fuse_host *h, const struct fnode *n, int *fd)
{
	uint64_t id = fnode_id(h, n);
	struct notifier_answer a =
	    ask_prober(h, PROBE_OPEN, id, id == FUSE_ROOT_ID ? 0 : n->gen);

	if (a.status == 0)
		h->unreachable = false;
	else if (a.status == EXDEV || a.status == ENOENT)
		probe_report(h, "the mount has moved, or is covered",
		    "mount the volume directly on its directory");
	else if (a.status == EPERM)
		probe_report(h, "it lacks a right",
		    "allow CAP_DAC_READ_SEARCH, unshare and open_by_handle_at");
	else if (a.status != ENOTCONN && a.status != ESTALE)
		probe_report(h, strerror(a.status), "mount the volume again");
	*fd = a.fd;
	return a.status;
}

void
probe_close(struct fuse_host *h, int fd)
{
	(void)ask_prober(h, PROBE_CLOSE, (uint64_t)fd, 0);
}

int
probe_stat(struct fuse_host *h, int fd, bool sync, struct stat *st)
{
	struct notifier_answer a =
	    ask_prober(h, PROBE_STAT, (uint64_t)fd, sync);

	*st = (struct stat){ .st_size = (off_t)a.size,
		.st_mode = a.mode,
		.st_uid = a.uid,
		.st_gid = a.gid };
	return a.status;
}

bool
probe_sent(struct fuse_host *h, uint32_t task)
{
	return notifier_has_thread(&h->prober, task);
}
