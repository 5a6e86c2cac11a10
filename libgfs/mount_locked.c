/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/mman.h>

#include <errno.h>
#include <fcntl.h>
#include <unistd.h>

#include "clusterd/base/log.h"
#include "mount_claim.h"
#include "mount_locked.h"
#include "mount_users.h"

enum {
	FILES_MAX = 4096
};

struct locked {
	unsigned more;		  /* files without a place here */
	uint64_t file[FILES_MAX]; /* 0: free */
};

struct locked *
locked_new(void)
{
	void *p = mmap(NULL, sizeof(struct locked), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	return p == MAP_FAILED ? NULL : p;
}

static uint64_t *
find(struct locked *l, uint64_t ino)
{
	unsigned i;

	for (i = 0; i < FILES_MAX; i++)
		if (l->file[i] == ino)
			return &l->file[i];
	return NULL;
}

void
locked_add(struct locked *l, uint64_t ino)
{
	uint64_t *place = l == NULL ? NULL : find(l, 0);

	if (place != NULL)
		*place = ino;
	else if (l != NULL)
		l->more++;
}

void
locked_remove(struct locked *l, uint64_t ino)
{
	uint64_t *place = l == NULL ? NULL : find(l, ino);

	if (place != NULL)
		*place = 0;
	else if (l != NULL && l->more > 0)
		l->more--;
}

static bool
was_locked(const void *arg, uint64_t ino)
{
	const struct locked *l = arg;
	unsigned i;

	for (i = 0; i < FILES_MAX; i++)
		if (l->file[i] == ino)
			return true;
	return l->more > 0;
}

static bool
any(const struct locked *l)
{
	unsigned i;

	for (i = 0; i < FILES_MAX; i++)
		if (l->file[i] != 0)
			return true;
	return l->more > 0;
}

void
locked_wait(const struct locked *l, const char *dir, const struct hold *h,
    const volatile sig_atomic_t *stop)
{
	int pid, told = 0;

	if (l == NULL || !any(l))
		return;
	while (!*stop && mount_dir_error(dir) == ENOTCONN &&
	    (pid = users_file(users_device(AT_FDCWD, dir), was_locked, l)) !=
		0) {
		if (pid != told)
			log_warnx("%s: the mount has ended, and process %d "
				  "still has a file open that was locked "
				  "there: the volume is not mounted again "
				  "before that process ends",
			    dir, pid);
		told = pid;
		hold_name(h, pid);
		sleep(1);
	}
}
