/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/file.h>
#include <sys/sysmacros.h>

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "mount_lockfile.h"

#define LINE_SIZE 64

static void
set_path(struct hold *h, const struct stat *volume)
{
	if (S_ISBLK(volume->st_mode))
		snprintf(h->path, sizeof(h->path), HOLD_DIR "/%u:%u",
		    major(volume->st_rdev), minor(volume->st_rdev));
	else
		snprintf(h->path, sizeof(h->path), HOLD_DIR "/%u:%u-%llu",
		    major(volume->st_dev), minor(volume->st_dev),
		    (unsigned long long)volume->st_ino);
}

/* Has an exiting mount unlinked the file that we just locked? */
static bool
is_unlinked(const struct hold *h)
{
	struct stat mine, there;

	return fstat(h->fd, &mine) == 0 &&
	    (stat(h->path, &there) == -1 || there.st_ino != mine.st_ino);
}

bool
hold_take(struct hold *h, const struct stat *volume)
{
	set_path(h, volume);
	/* Root only: any process that can open the file can lock it. */
	if (mkdir(HOLD_DIR, 0700) == -1 && errno != EEXIST) {
		h->fd = -1;
		return true;
	}
	for (;;) {
		h->fd = open(h->path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC,
		    0600);
		if (h->fd == -1)
			return true;
		if (flock(h->fd, LOCK_EX | LOCK_NB) == -1)
			return false;
		if (!is_unlinked(h))
			return true;
		close(h->fd);
	}
}

/* A record lock is independent of flock(2), and names its process. */
void
hold_as_tool(const struct hold *h)
{
	struct flock fl = { .l_type = F_WRLCK };

	if (h->fd != -1)
		(void)fcntl(h->fd, F_SETLK, &fl);
}

int
hold_tool(const struct hold *h)
{
	struct flock fl = { .l_type = F_WRLCK };

	if (h->fd == -1 || fcntl(h->fd, F_GETLK, &fl) == -1 ||
	    fl.l_type == F_UNLCK)
		return 0;
	return fl.l_pid;
}

void
hold_begin(const struct hold *h)
{
	if (h->fd != -1 && ftruncate(h->fd, 0) == 0)
		hold_write(h, HOLD_STARTS, false);
}

void
hold_find(struct hold *h, const struct stat *volume)
{
	set_path(h, volume);
	h->fd = open(h->path, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
}

bool
hold_is_free(const struct hold *h)
{
	if (h->fd == -1)
		return true;
	if (flock(h->fd, LOCK_SH | LOCK_NB) == -1)
		return false;
	flock(h->fd, LOCK_UN);
	return true;
}

static void
write_line(const struct hold *h, enum hold_state state, bool again, dev_t dev,
    enum hold_end end)
{
	char line[LINE_SIZE];
	int n;

	if (h->fd == -1)
		return;
	/* Fixed width, so that each line overwrites the previous one. */
	n = snprintf(line, sizeof(line), "%d %d %-10d %-20llu %d\n", (int)state,
	    again, (int)getpid(), (unsigned long long)dev, (int)end);
	if (pwrite(h->fd, line, (size_t)n, 0) != n)
		return; /* /run is full: waiters see a stale state */
}

void
hold_write(const struct hold *h, enum hold_state state, bool again)
{
	struct hold_record was = { .dev = 0 };

	if (state != HOLD_STARTS)
		(void)hold_read(h, &was);
	write_line(h, state, again, was.dev, was.end);
}

void
hold_serves(const struct hold *h, bool again, dev_t dev)
{
	write_line(h, HOLD_SERVES, again, dev, HOLD_END_KILLED);
}

void
hold_ends(const struct hold *h, enum hold_end end)
{
	struct hold_record was;

	if (hold_read(h, &was) && was.end == HOLD_END_KILLED)
		write_line(h, was.state, was.again, was.dev, end);
}

bool
hold_read(const struct hold *h, struct hold_record *w)
{
	unsigned long long dev = 0;
	char line[LINE_SIZE];
	int state, again, end = HOLD_END_ASKED;
	ssize_t n;

	if (h->fd == -1)
		return false;
	n = pread(h->fd, line, sizeof(line) - 1, 0);
	if (n <= 0)
		return false;
	line[n] = '\0';
	if (sscanf(line, "%d %d %d %llu %d", &state, &again, &w->pid, &dev,
		&end) < 3)
		return false;
	w->dev = (dev_t)dev;
	w->end = (enum hold_end)end;
	w->state = (enum hold_state)state;
	w->again = again != 0;
	return true;
}

/* Removes the file, but keeps the line of a failed mount: hold_file.h. */
static void
retire_file(const struct hold *h)
{
	struct hold_record w = { .dev = 0 };
	char kept[sizeof(h->path) + 1];

	snprintf(kept, sizeof(kept), HOLD_DIR "/.%s",
	    h->path + sizeof(HOLD_DIR));
	if (hold_read(h, &w) && w.dev != 0)
		(void)unlink(kept);
	if (w.end == HOLD_END_ASKED || ftruncate(h->fd, LINE_SIZE) == -1 ||
	    rename(h->path, kept) == -1)
		(void)unlink(h->path);
}

void
hold_close(struct hold *h, bool ended)
{
	if (h->fd == -1)
		return;
	/* Unlink under the lock, so that no new mount owns the file. */
	if (ended)
		retire_file(h);
	close(h->fd);
	h->fd = -1;
}
