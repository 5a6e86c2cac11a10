/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * counter flock|fcntl|ofd|none FILE DIARY MS [TURNS]
 *
 * In each turn the program locks FILE, reads its number, waits for MS, writes
 * the next number, and unlocks.  It appends each number that fsync has
 * acknowledged to DIARY.  So a number appears twice in the diaries of all
 * programs only if two held the lock at once, or if a synced write was lost.
 * With "none" the caller provides the lock.  An empty FILE counts as 0.
 */

#include <sys/file.h>

#include <err.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	WIDTH = 20
};

static void
set_lock(int fd, const char *kind, bool held)
{
	struct flock range = { .l_type = held ? F_WRLCK : F_UNLCK,
		.l_whence = SEEK_SET,
		.l_len = WIDTH };
	int result = 0;

	if (strcmp(kind, "flock") == 0)
		result = flock(fd, held ? LOCK_EX : LOCK_UN);
	else if (strcmp(kind, "fcntl") == 0)
		result = fcntl(fd, F_SETLKW, &range);
	else if (strcmp(kind, "ofd") == 0)
		result = fcntl(fd, F_OFD_SETLKW, &range);
	else if (strcmp(kind, "none") != 0)
		errx(64, "%s is no kind of lock", kind);
	if (result == -1)
		err(1, "%s", kind);
}

static unsigned long long
increment(int fd, useconds_t hold)
{
	char text[WIDTH + 2] = "";
	unsigned long long number;

	if (pread(fd, text, WIDTH, 0) == -1)
		err(1, "read");
	number = strtoull(text, NULL, 10) + 1;
	(void)usleep(hold);
	(void)snprintf(text, sizeof(text), "%*llu\n", WIDTH - 1, number);
	if (pwrite(fd, text, WIDTH, 0) != WIDTH || fsync(fd) == -1)
		err(1, "write");
	return number;
}

int
main(int argc, char **argv)
{
	unsigned long turns = argc == 6 ? strtoul(argv[5], NULL, 10) : 0;
	useconds_t hold;
	int fd, diary;

	if (argc != 5 && argc != 6)
		errx(64, "usage: flock|fcntl|ofd|none FILE DIARY MS [TURNS]");
	hold = (useconds_t)strtoul(argv[4], NULL, 10) * 1000;
	if ((fd = open(argv[2], O_RDWR)) == -1)
		err(1, "%s", argv[2]);
	if ((diary = open(argv[3], O_WRONLY | O_CREAT | O_APPEND, 0644)) == -1)
		err(1, "%s", argv[3]);
	for (unsigned long turn = 1;; turn++) {
		set_lock(fd, argv[1], true);
		if (dprintf(diary, "%llu\n", increment(fd, hold)) < 0)
			err(1, "%s", argv[3]);
		set_lock(fd, argv[1], false);
		if (turn == turns)
			return 0;
		(void)usleep(hold);
	}
}
