/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/mman.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "mount_claim.h"
#include "mount_locked.h"
#include "mount_users.h"

struct locked *
locked_new(const struct hold *h, dev_t mount, const char *dir)
{
	struct locked *l;

	/*
	 * Preallocate: a store into a hole on a full /run would raise SIGBUS.
	 */
	if (h->fd == -1 || posix_fallocate(h->fd, 0, sizeof(*l)) != 0)
		return NULL;
	l = mmap(NULL, sizeof(*l), PROT_READ | PROT_WRITE, MAP_SHARED, h->fd,
	    0);
	if (l == MAP_FAILED)
		return NULL;
	/* In the notifier, the mapping would hold the lock after we exit. */
	(void)madvise(l, sizeof(*l), MADV_DONTFORK);
	strlcpy(l->dir, dir, sizeof(l->dir));
	l->dev = mount;
	return l;
}

static bool
is_listed(const struct locked *l, uint64_t ino)
{
	for (unsigned i = 0; i < LOCKED_MAX; i++)
		if (l->file[i] == ino)
			return true;
	return l->more > 0;
}

/* Only the kernel knows locks on directories, and any with localflocks. */
static bool
kernel_has_lock(const struct procfs_file *f)
{
	char line[256];
	bool found = false;
	FILE *info = f->info != NULL ? fopen(f->info, "re") : NULL;

	if (info == NULL)
		return false;
	while (!found && fgets(line, sizeof(line), info) != NULL)
		found = strncmp(line, "lock:", 5) == 0;
	(void)fclose(info);
	return found;
}

static bool
was_locked(void *arg, const struct procfs_file *f)
{
	int error;

	if (!is_listed(arg, f->ino) && !kernel_has_lock(f))
		return false;
	/*
	 * After the last close, another file system can get the device number.
	 */
	error = mount_dir_error(f->link);
	return error != 0 && error != ENOTDIR && error != ENOENT;
}

static bool
has_locked_files(const struct locked *l)
{
	for (unsigned i = 0; i < LOCKED_MAX; i++)
		if (l->file[i] != 0)
			return true;
	return l->more > 0;
}

static int
own_user(const struct hold *h, const char *dir)
{
	static struct locked l;
	struct hold_record w;

	if (pread(h->fd, &l, sizeof(l), 0) != sizeof(l) || l.dev == 0) {
		if (!hold_read(h, &w) || w.state == HOLD_STARTS)
			return 0;
		/*
		 * Earlier versions kept the list in memory, and may name no
		 * device.
		 */
		l.more = 1;
		l.dev = w.dev;
		if (l.dev == 0 && mount_dir_error(dir) == ENOTCONN)
			l.dev = users_device(AT_FDCWD, dir);
	}
	return users_file((dev_t)l.dev, has_locked_files(&l), was_locked, &l);
}

/* The disk may have returned with another number, and so another hold file. */
static int
other_user(const char *dir)
{
	static struct locked l;
	DIR *holds = opendir(HOLD_DIR);
	const struct dirent *e;
	struct hold h;
	int pid = 0;

	if (holds == NULL)
		return 0;
	while (pid == 0 && (e = readdir(holds)) != NULL) {
		h.fd = openat(dirfd(holds), e->d_name,
		    O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
		if (h.fd == -1)
			continue;
		if (pread(h.fd, &l, sizeof(l), 0) == sizeof(l) &&
		    strncmp(l.dir, dir, sizeof(l.dir) - 1) == 0 &&
		    hold_is_free(&h))
			pid = users_file((dev_t)l.dev, has_locked_files(&l),
			    was_locked, &l);
		close(h.fd);
	}
	closedir(holds);
	return pid;
}

int
locked_user(const struct hold *h, const char *dir)
{
	int pid = own_user(h, dir);

	return pid != 0 ? pid : other_user(dir);
}
