/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/stat.h>

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/compat_linux.h"
#include "base/log.h"
#include "host/procfs.h"
#include "ipc/hold_file.h"
#include "ipc/writes.h"
#include "mounts.h"

#define STALL_US UINT64_C(6000000)
#define TOLD_US	 UINT64_C(10000000) /* between two lines of the log */

struct mount {
	LIST_ENTRY(mount) entry;
	struct mounts *mounts;
	struct loop_io *io;
	int pidfd;
	pid_t pid;
	uint64_t moved; /* bytes, read and written, when it was last seen */
	uint64_t first; /* ... and when it was asked to end */
	uint64_t alive; /* us: when that number has last changed */
	uint64_t told;
	bool stalled;
	char fs[64];
	char dir[PATH_MAX];
};

struct mounts {
	struct loop *loop;
	LIST_HEAD(, mount) list;
	unsigned n;
	void (*gone)(void *);
	void (*ended)(void *, pid_t, const char *);
	void *arg;
	struct writes_page *const *writes;
};

struct mounts *
mounts_new(struct loop *loop, void (*gone)(void *), void *arg)
{
	struct mounts *ms = calloc(1, sizeof(*ms));

	if (ms == NULL)
		fatal("mounts");
	ms->loop = loop;
	ms->gone = gone;
	ms->arg = arg;
	LIST_INIT(&ms->list);
	return ms;
}

void
mounts_watch(struct mounts *ms, void (*ended)(void *, pid_t, const char *))
{
	ms->ended = ended;
}

void
mounts_use_writes(struct mounts *ms, struct writes_page *const *writes)
{
	ms->writes = writes;
}

static void
drop(struct mount *m)
{
	LIST_REMOVE(m, entry);
	m->mounts->n--;
	loop_io_free(m->io);
	close(m->pidfd);
	free(m);
}

void
mounts_free(struct mounts *ms)
{
	struct mount *m;

	while ((m = LIST_FIRST(&ms->list)) != NULL)
		drop(m);
	free(ms);
}

static void
ended(void *arg, unsigned what)
{
	struct mount *m = arg;
	struct mounts *ms = m->mounts;

	log_info("fs %s: process %d of the mount %s has ended", m->fs,
	    (int)m->pid, m->dir);
	if (ms->ended != NULL)
		ms->ended(ms->arg, m->pid, m->dir);
	drop(m);
	if (ms->n == 0)
		ms->gone(ms->arg);
}

/*
 * Can only root, and users that could replace this program as well, write the
 * file?  In a build folder, both programs may belong to a user and its group.
 */
static bool
trusted(const struct stat *file)
{
	bool owner = file->st_uid == 0, group = (file->st_mode & S_IWGRP) == 0;
	char path[PATH_MAX], *slash;
	struct stat own[2] = { 0 };
	ssize_t n = readlink("/proc/self/exe", path, sizeof(path));
	size_t i;

	(void)stat("/proc/self/exe", &own[0]);
	if (n > 0 && (slash = memrchr(path, '/', (size_t)n)) != NULL) {
		*slash = '\0';
		(void)stat(path, &own[1]);
	}
	for (i = 0; i < NITEMS(own); i++) {
		if (own[i].st_uid == file->st_uid)
			owner = true;
		if (own[i].st_gid == file->st_gid &&
		    (own[i].st_mode & (S_IWGRP | S_ISVTX)) == S_IWGRP)
			group = true;
	}
	return owner && group && (file->st_mode & S_IWOTH) == 0;
}

int
mounts_program(pid_t pid, char *path, size_t size)
{
	static const char deleted[] = " (deleted)";
	char link[64], *base;
	struct stat st;
	ssize_t n;

	snprintf(link, sizeof(link), "/proc/%d/exe", (int)pid);
	n = readlink(link, path, size - 1);
	if (n == -1)
		return -1;
	path[n] = '\0';
	/* A package was upgraded under a running mount. */
	if ((size_t)n >= sizeof(deleted) &&
	    strcmp(path + n - (sizeof(deleted) - 1), deleted) == 0)
		path[n - (ssize_t)(sizeof(deleted) - 1)] = '\0';
	base = strrchr(path, '/');
	if (base == NULL || stat(link, &st) == -1)
		return -1;
	if (strcmp(base + 1, MOUNTS_PROGRAM) != 0 || !trusted(&st)) {
		errno = EPERM;
		return -1;
	}
	return 0;
}

static bool
has_ended(int pidfd)
{
	struct pollfd pfd = { .fd = pidfd, .events = POLLIN };

	return poll(&pfd, 1, 0) == 1;
}

int
mounts_add(struct mounts *ms, pid_t pid, const char *fs, const char *dir)
{
	char path[PATH_MAX];
	struct mount *m;
	int fd, saved;

	if (ms->n >= MOUNTS_KEPT) {
		errno = ENOSPC;
		return -1;
	}
	fd = pidfd_open(pid, 0);
	if (fd == -1)
		return -1;
	if (mounts_program(pid, path, sizeof(path)) == -1)
		goto fail;
	/* Checked after: the number may have changed hands in between. */
	if (has_ended(fd)) {
		errno = ESRCH;
		goto fail;
	}
	m = calloc(1, sizeof(*m));
	if (m == NULL)
		goto fail;
	m->mounts = ms;
	m->pid = pid;
	m->pidfd = fd;
	(void)strlcpy(m->fs, fs, sizeof(m->fs));
	(void)strlcpy(m->dir, dir, sizeof(m->dir));
	m->io = loop_io_new(ms->loop, fd, LOOP_READ, ended, m);
	LIST_INSERT_HEAD(&ms->list, m, entry);
	ms->n++;
	return 0;
fail:
	saved = errno;
	close(fd);
	errno = saved;
	return -1;
}

/* What its process has read from disks and written to them, in bytes. */
static uint64_t
bytes_moved(pid_t pid)
{
	int64_t in = procfs_number(pid, "io", "read_bytes:");
	int64_t out = procfs_number(pid, "io", "write_bytes:");

	return in == -1 || out == -1 ? 0 : (uint64_t)(in + out);
}

/*
 * A kill could not end it sooner (writes.2), and would lose data.  During a
 * write it would also cost a reboot, so those count even if the worker hangs.
 */
static bool
waits_for_disk(const struct mount *m, uint64_t now)
{
	const struct writes *w;
	uint64_t since;

	for (unsigned i = 0; m->mounts->writes != NULL && i < WRITES_MOUNTS;
	     i++) {
		w = &(*m->mounts->writes)->mount[i];
		if (atomic_load(&w->pid) != (uint32_t)m->pid)
			continue;
		for (unsigned k = 0; k < WRITES_THREADS; k++)
			if ((since = atomic_load(&w->since[k])) != 0 &&
			    since + STALL_US < now)
				return true;
	}
	return hold_is_fresh(m->pid);
}

static void
tend(struct mount *m, uint64_t now, uint64_t idle_us)
{
	uint64_t moved = bytes_moved(m->pid);

	/* Its services are still stopping. */
	if (m->alive == 0)
		return;
	m->stalled =
	    (m->stalled || now - m->alive > STALL_US) && waits_for_disk(m, now);
	if (moved != m->moved || m->stalled) {
		m->moved = moved;
		m->alive = now;
	}
	if (now - m->alive >= idle_us) {
		log_warnx("fs %s: killing the mount %s (process %d): it did "
			  "not end, and has neither read nor written for %llu "
			  "s: unwritten data is lost",
		    m->fs, m->dir, (int)m->pid,
		    (unsigned long long)(idle_us / 1000000));
		(void)pidfd_send_signal(m->pidfd, SIGKILL, NULL, 0);
		m->alive = now;
	} else if (m->stalled && now - m->told >= TOLD_US) {
		log_warnx("fs %s: waiting for the disk of %s, which does not "
			  "answer: restore its path, or fence this node",
		    m->fs, m->dir);
		m->told = now;
	} else if (now - m->told >= TOLD_US) {
		log_info("fs %s: waiting for the mount %s (process %d), which "
			 "writes what is left: %llu MB so far",
		    m->fs, m->dir, (int)m->pid,
		    (unsigned long long)((moved - m->first) / 1000000));
		m->told = now;
	}
}

void
mounts_tend(struct mounts *ms, uint64_t idle_us, char *text, size_t size)
{
	uint64_t now = clock_boot_us(), left = 0;
	const char *dir = "", *stalled = NULL;
	struct mount *m;

	LIST_FOREACH(m, &ms->list, entry) {
		tend(m, now, idle_us);
		left += m->moved - m->first;
		dir = m->dir;
		if (m->stalled)
			stalled = m->dir;
	}
	if (stalled != NULL) {
		snprintf(text, size,
		    "waiting for the disk of %s, which does not answer",
		    stalled);
		return;
	}
	snprintf(text, size,
	    "waiting for %u mount%s (%s) to write what is "
	    "left: %llu MB so far",
	    ms->n, ms->n == 1 ? "" : "s", dir,
	    (unsigned long long)(left / 1000000));
}

unsigned
mounts_count(const struct mounts *ms)
{
	return ms->n;
}

void
mounts_each(const struct mounts *ms, void (*fn)(void *, pid_t, const char *),
    void *arg)
{
	const struct mount *m;

	LIST_FOREACH(m, &ms->list, entry)
		fn(arg, m->pid, m->fs);
}

static void
signal_mount(struct mount *m, int signo, const char *why)
{
	log_warnx("fs %s: stopping the mount %s (process %d): %s", m->fs,
	    m->dir, (int)m->pid, why);
	if (pidfd_send_signal(m->pidfd, signo, NULL, 0) == -1 && errno != ESRCH)
		log_warn("fs %s: process %d", m->fs, (int)m->pid);
	m->first = m->moved = bytes_moved(m->pid);
	m->alive = m->told = clock_boot_us();
}

void
mounts_signal(struct mounts *ms, int signo, const char *why)
{
	struct mount *m;

	LIST_FOREACH(m, &ms->list, entry)
		signal_mount(m, signo, why);
}

void
mounts_terminate(struct mounts *ms, pid_t pid, const char *why)
{
	struct mount *m;

	LIST_FOREACH(m, &ms->list, entry)
		if (m->pid == pid && m->alive == 0)
			signal_mount(m, SIGTERM, why);
}

bool
mounts_options(char *args, size_t len, char *options, size_t size)
{
	char *argv[64], *p;
	int argc = 0, ch;

	for (p = args; p < args + len && argc < (int)NITEMS(argv) - 1;
	     p += strlen(p) + 1)
		argv[argc++] = p;
	argv[argc] = NULL;
	options[0] = '\0';
	optind = 0;
	opterr = 0;
	while ((ch = getopt(argc, argv, MOUNT_GFS_FLAGS)) != -1) {
		if (ch != 'o')
			continue;
		if (options[0] != '\0')
			(void)strlcat(options, ",", size);
		if (strlcat(options, optarg, size) >= size)
			return false;
	}
	return true;
}
