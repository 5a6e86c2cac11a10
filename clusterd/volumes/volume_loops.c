/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/sysmacros.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include "base/small_file.h"
#include "host/all_mounts.h"
#include "host/disk_stack.h"
#include "process/proc.h"
#include "volume_loops.h"

enum {
	ANSWER_MS = 1000
};

struct answer {
	uint64_t dev;
	int64_t error;
};

/* In a child, because the kernel asks a file system, which may hang. */
static void
ask_kernel(const void *node, int out)
{
	int fd = open(node, O_RDONLY | O_CLOEXEC);
	struct loop_info64 info = { 0 };
	struct answer a = { 0 };

	if (fd == -1 || ioctl(fd, LOOP_GET_STATUS64, &info) == -1)
		a.error = errno;
	a.dev = info.lo_device;
	_exit(write(out, &a, sizeof(a)) == -1);
}

static void
find_device(struct loop_device *l)
{
	struct answer a = { .error = ETIMEDOUT };
	struct pollfd p = { .events = POLLIN };
	pid_t pid = proc_fork(&p.fd, ask_kernel, l->node);

	if (pid != -1) {
		if (poll(&p, 1, ANSWER_MS) == 1)
			(void)!read(p.fd, &a, sizeof(a));
		else
			(void)kill(pid, SIGKILL);
		close(p.fd);
	}
	l->dev = (dev_t)a.dev;
	l->error = (int)a.error;
}

bool
loops_next(struct loop_device *l)
{
	const struct dirent *e;
	char path[80];
	ssize_t n;

	if (l->list == NULL && (l->list = opendir("/sys/block")) == NULL)
		return false;
	while ((e = readdir(l->list)) != NULL) {
		snprintf(path, sizeof(path),
		    "/sys/block/%.20s/loop/backing_file", e->d_name);
		n = small_file_read(path, 0, l->file, sizeof(l->file));
		if (n <= 0)
			continue;
		l->file[n - 1] = '\0';
		snprintf(l->node, sizeof(l->node), "/dev/%.20s", e->d_name);
		find_device(l);
		return true;
	}
	closedir(l->list);
	l->list = NULL;
	return false;
}

/* Without an answer, the path decides.  A dead mount has nothing to lose. */
bool
loop_is_on(const struct loop_device *l, dev_t dev, const char *dir)
{
	size_t len = strlen(dir);

	if (l->error == 0 || l->error == ENOTCONN)
		return l->dev == dev;
	return strncmp(l->file, dir, len) == 0 && l->file[len] == '/';
}

/* The mount's block device, or 0.  btrfs shows a number of its own. */
static dev_t
get_block_device(const struct procfs_mount *m)
{
	if (strcmp(m->type, "btrfs") == 0)
		return disk_stack_device(m->source);
	return major(m->dev) != 0 ? m->dev : 0;
}

/* Is it the loop device, or a partition or map at any height above that? */
static bool
is_above(dev_t dev, const char *loop)
{
	struct disk_stack s = { .sysfs = NULL };
	bool found = false;

	(void)disk_stack_add(&s, dev);
	for (unsigned i = 0; i < s.n; i++)
		found |= strcmp(s.disks[i].name, loop) == 0;
	disk_stack_free(&s);
	return found;
}

/* Returns -1 if the path leads elsewhere, as any user can arrange. */
static int
open_mount(const struct procfs_mount *m)
{
	char path[PATH_MAX + 32];
	int fd;

	snprintf(path, sizeof(path), "/proc/%d/root%s", (int)m->pid, m->dir);
	fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	snprintf(path, sizeof(path), "fdinfo/%d", fd);
	if (fd == -1 || procfs_number(0, path, "mnt_id:") == (int64_t)m->id)
		return fd;
	close(fd);
	return -1;
}

/* Closes the file, and keeps the cause of the first failure. */
static void
flush_file(int fd, int (*flush)(int), const char **cause)
{
	if (flush(fd) == -1 && *cause == NULL)
		*cause = strerror(errno);
	close(fd);
}

/*
 * BLKFLSBUF also writes back a file system that is covered or detached, but
 * may miss btrfs.  Only syncfs() reports the write errors of files.
 */
static void
flush_device(dev_t dev, const char *name, const char **cause)
{
	struct all_mounts all = { .n = 0 };
	bool flushed, synced = false, missed = false;
	char node[48];
	int fd;

	snprintf(node, sizeof(node), "/dev/%.32s", name);
	fd = open(node, O_RDONLY | O_CLOEXEC);
	flushed = fd != -1 && ioctl(fd, BLKFLSBUF) == 0;
	if (fd != -1)
		flush_file(fd, fsync, cause);
	while (all_mounts_next(&all)) {
		if (synced || get_block_device(&all.m) != dev)
			continue;
		synced = (fd = open_mount(&all.m)) != -1;
		if (synced)
			flush_file(fd, syncfs, cause);
		missed = !synced && (!flushed || major(all.m.dev) == 0);
	}
	if (missed && *cause == NULL)
		*cause = "no path leads to its file system; unmount that file "
			 "system before a stop";
}

/* Takes a name in /sys/class/block.  Returns 0 if there is no such device. */
static dev_t
read_device_number(const char *name)
{
	char path[64], text[32], *end;
	unsigned high;

	snprintf(path, sizeof(path), "/sys/class/block/%.32s/dev", name);
	if (small_file_text(path, text, sizeof(text)) <= 0)
		return 0;
	high = (unsigned)strtoul(text, &end, 10);
	return makedev(high, (unsigned)strtoul(end + (*end == ':'), NULL, 10));
}

/* Returns NULL, or the cause of a failure. */
static const char *
flush_loop(const struct loop_device *l)
{
	DIR *devices = opendir("/sys/class/block");
	const char *cause = NULL;
	const struct dirent *e;
	dev_t dev;
	int fd;

	if (devices == NULL)
		return strerror(errno);
	while ((e = readdir(devices)) != NULL)
		if ((dev = read_device_number(e->d_name)) != 0 &&
		    is_above(dev, l->node + strlen("/dev/")))
			flush_device(dev, e->d_name, &cause);
	closedir(devices);
	fd = open(l->node, O_RDONLY | O_CLOEXEC);
	if (fd == -1)
		return errno == ENOENT ? cause : strerror(errno);
	flush_file(fd, fsync, &cause);
	return cause;
}

void
loops_flush(dev_t dev, const char *dir, char *error, size_t size)
{
	struct loop_device l = { .list = NULL };
	const char *why;

	while (loops_next(&l))
		if (loop_is_on(&l, dev, dir) && (why = flush_loop(&l)) != NULL)
			snprintf(error, size, "cannot flush %s: %s", l.node,
			    why);
}
