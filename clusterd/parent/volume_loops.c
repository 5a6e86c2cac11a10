/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/ioctl.h>
#include <sys/sysmacros.h>

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/loop.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include "base/small_file.h"
#include "host/all_mounts.h"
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

static int
flush_file(const char *path, int (*flush)(int))
{
	int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC), error;

	if (fd == -1)
		return errno == ENOENT ? 0 : errno;
	error = flush(fd) == -1 ? errno : 0;
	close(fd);
	return error;
}

/* Is it the loop device, a partition of that, or a map on top of either? */
static bool
is_above(dev_t dev, const char *loop)
{
	char pattern[128], text[32], number[32];
	glob_t g = { 0 };
	bool found = false;
	int n;

	n = snprintf(number, sizeof(number), "%u:%u\n", major(dev), minor(dev));
	snprintf(pattern, sizeof(pattern),
	    "/sys/block/%s{,/loop*}{,/holders/*}/dev", loop);
	(void)glob(pattern, GLOB_BRACE, NULL, &g);
	for (size_t i = 0; i < g.gl_pathc && !found; i++)
		found = small_file_read(g.gl_pathv[i], 0, text, sizeof(text)) ==
			n &&
		    memcmp(text, number, (size_t)n) == 0;
	globfree(&g);
	return found;
}

static int
flush_loop(const struct loop_device *l)
{
	struct all_mounts all = { .n = 0 };
	char path[PATH_MAX + 32];
	int error = 0;

	while (all_mounts_next(&all)) {
		snprintf(path, sizeof(path), "/proc/%d/root%s", (int)all.m.pid,
		    all.m.dir);
		if (error == 0 && major(all.m.dev) != 0 &&
		    is_above(all.m.dev, l->node + strlen("/dev/")))
			error = flush_file(path, syncfs);
	}
	return error != 0 ? error : flush_file(l->node, fsync);
}

void
loops_flush(dev_t dev, const char *dir, char *error, size_t size)
{
	struct loop_device l = { .list = NULL };
	int failed;

	while (loops_next(&l))
		if (loop_is_on(&l, dev, dir) && (failed = flush_loop(&l)) != 0)
			snprintf(error, size, "cannot flush %s: %s", l.node,
			    strerror(failed));
}
