/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/stat.h>

#include <dirent.h>
#include <fcntl.h>
#include <time.h>
#include <unistd.h>

#include "base/compat.h"
#include "hold_file.h"

enum {
	FRESH_S = 5
};

/* The numbers of the line. */
enum {
	WORD_STATE,
	WORD_AGAIN,
	WORD_PID,
	WORD_DEV,
	WORD_END,
	WORDS
};

struct found {
	enum hold_end end;
	bool fresh;
	int fd;
};

static enum hold_writes
read_line(int fd, unsigned long long word[WORDS])
{
	char line[HOLD_WRITES_AT + 2] = "", *p = line;

	(void)!pread(fd, line, sizeof(line) - 1, 0);
	for (unsigned i = 0; i < WORDS; i++)
		word[i] = strtoull(p, &p, 10);
	return (enum hold_writes)line[HOLD_WRITES_AT];
}

static void
read_file(int dir, const char *name, pid_t worker, struct found *found)
{
	int fd = openat(dir, name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
	unsigned long long word[WORDS];
	struct stat st = { 0 };

	if (fd == -1)
		return;
	(void)read_line(fd, word);
	(void)fstat(fd, &st);
	if ((pid_t)word[WORD_PID] == worker && name[0] != '.' &&
	    found->fd == -1)
		found->fd = fd;
	else
		close(fd);
	if ((pid_t)word[WORD_PID] != worker ||
	    word[WORD_END] > HOLD_END_FOREIGN)
		return;
	found->end = MAX(found->end, (enum hold_end)word[WORD_END]);
	found->fresh |= llabs(time(NULL) - st.st_mtime) < FRESH_S;
}

static struct found
find_worker(pid_t worker, bool keep_open)
{
	struct found found = { .end = HOLD_END_ASKED, .fd = -1 };
	DIR *dir = opendir(HOLD_DIR);
	const struct dirent *e;

	if (dir == NULL)
		return found;
	/* One pass can miss a file that the worker's parent renames. */
	for (unsigned pass = 0; pass < 2; pass++) {
		rewinddir(dir);
		while ((e = readdir(dir)) != NULL)
			read_file(dirfd(dir), e->d_name, worker, &found);
	}
	closedir(dir);
	if (!keep_open && found.fd != -1)
		close(found.fd);
	return found;
}

enum hold_end
hold_end_of(pid_t worker)
{
	return find_worker(worker, false).end;
}

bool
hold_is_fresh(pid_t worker)
{
	return find_worker(worker, false).fresh;
}

int
hold_open(pid_t worker)
{
	return find_worker(worker, true).fd;
}

dev_t
hold_get_device(int fd)
{
	unsigned long long word[WORDS];

	(void)read_line(fd, word);
	return (dev_t)word[WORD_DEV];
}

bool
hold_has_held_writes(int fd)
{
	unsigned long long word[WORDS];

	return read_line(fd, word) == HOLD_WRITES_HELD;
}

bool
hold_has_lost_writes(int fd)
{
	unsigned long long word[WORDS];

	return read_line(fd, word) == HOLD_WRITES_LOST ||
	    word[WORD_STATE] == HOLD_SERVES || word[WORD_STATE] == HOLD_ENDS;
}
