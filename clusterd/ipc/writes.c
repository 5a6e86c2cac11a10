/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/mman.h>
#include <sys/stat.h>

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/small_file.h"
#include "writes.h"

/* The file of the last writes_open(), for writes.5. */
static int locks_fd = -1;

bool
read_boot_id(char name[BOOT_LEN])
{
	memset(name, 0, BOOT_LEN);
	return small_file_text("/proc/sys/kernel/random/boot_id", name,
		   BOOT_LEN) > 0;
}

/* Clears a page that was written before the last reboot. */
static void
forget_older(void *p, size_t size)
{
	char boot[BOOT_LEN];

	if (read_boot_id(boot) && memcmp(boot, p, sizeof(boot)) != 0) {
		/* A new file has no boot id, and need not be paged in. */
		if (*(char *)p != '\0')
			memset(p, 0, size);
		memcpy(p, boot, sizeof(boot));
	}
}

struct names {
	char file[PATH_MAX], second[PATH_MAX];
};

/* "/run/clusterd/control.sock": "/run/clusterd/NAME", "/run/clusterd.NAME" */
static void
find_names(struct names *n, const char *path, const char *name)
{
	const char *slash = strrchr(path, '/');
	int len = slash == NULL ? 0 : (int)(slash - path);

	snprintf(n->file, sizeof(n->file), "%.*s%s%s", len, path,
	    slash == NULL ? "" : "/", name);
	snprintf(n->second, sizeof(n->second), "%.*s.%s", len, path, name);
}

static bool
link_name(const char *old, const char *new)
{
	return link(old, new) == 0;
}

bool
page_keep(const char *path, const char *name)
{
	struct names n;

	find_names(&n, path, name);
	return link_name(n.second, n.file);
}

void *
page_open(const char *path, const char *name, size_t size)
{
	struct names n;
	struct stat st;
	void *p = MAP_FAILED;
	int fd, error = 0;

	(void)page_keep(path, name);
	find_names(&n, path, name);
	fd = open(n.file, O_RDWR | O_CLOEXEC | O_NOFOLLOW | O_CREAT, 0600);
	if (fd == -1)
		return NULL;
	/* This fails if the folder is a file system of its own. */
	(void)link_name(n.file, n.second);
	/* Never shrink the file: other mappings would fault. */
	if (fstat(fd, &st) == -1)
		error = errno;
	else if (st.st_size < (off_t)size)
		error = posix_fallocate(fd, 0, (off_t)size);
	if (error == 0) {
		p = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
		error = errno;
	}
	close(fd);
	if (p == MAP_FAILED) {
		errno = error;
		return NULL;
	}
	forget_older(p, size);
	return p;
}

void
page_close(void *p, size_t size)
{
	if (p != NULL)
		munmap(p, size);
}

struct writes_page *
writes_open(const char *path)
{
	struct writes_page *p = page_open(path, WRITES_FILE, sizeof(*p));
	struct names n;

	if (p == NULL)
		return NULL;
	find_names(&n, path, WRITES_FILE);
	if (locks_fd != -1)
		close(locks_fd);
	locks_fd = open(n.file, O_RDONLY | O_CLOEXEC | O_NOFOLLOW);
	return p;
}

void
writes_close(struct writes_page *p)
{
	page_close(p, sizeof(*p));
}

bool
writes_renew(struct writes_page **p, const char *path)
{
	struct writes_page *now = writes_open(path);
	uint32_t n;
	bool same;

	if (now == NULL)
		return false;
	n = atomic_fetch_add(&(*p)->renewed, 1) + 1;
	same = atomic_load(&now->renewed) == n;
	writes_close(*p);
	*p = now;
	return same;
}

/* The pid is cleared last.  A dropped record leaves WRITES_CUT (writes.4). */
static void
release_record(struct writes_page *p, struct writes *w)
{
	unsigned i;

	atomic_store(&w->failed, 0);
	for (i = 0; i < WRITES_THREADS; i++)
		if (atomic_exchange(&w->since[i], 0) != 0)
			atomic_fetch_or(&p->doubt, WRITES_CUT);
	atomic_store(&w->pid, 0);
}

/* writes.1, writes.2 */
static bool
is_over(struct writes *w, uint64_t now, uint64_t moment, char *why, size_t size)
{
	uint64_t since;
	unsigned i;

	if (atomic_load(&w->failed) != 0) {
		snprintf(why, size,
		    "a write of the mount with process %u failed, and may "
		    "still reach the disk",
		    (unsigned)w->pid);
		return false;
	}
	for (i = 0; i < WRITES_THREADS; i++) {
		since = atomic_load(&w->since[i]);
		if (since == 0 || now < since || now - since < moment)
			continue;
		snprintf(why, size,
		    "the mount with process %u ended during a write that the "
		    "disk had not answered for %llu s; that write may still "
		    "reach the disk",
		    (unsigned)w->pid,
		    (unsigned long long)((now - since) / 1000000));
		return false;
	}
	return true;
}

/* writes.5, for a process that has exited. */
static bool
was_awaited(struct writes *w, char *why, size_t size)
{
	struct flock lock = writes_lock(w->pid, F_WRLCK);

	if (atomic_load(&w->since[WRITES_ASYNC]) == 0 ||
	    (fcntl(locks_fd, F_OFD_GETLK, &lock) == 0 &&
		lock.l_type == F_UNLCK))
		return true;
	snprintf(why, size,
	    "the mount with process %u exited before the kernel had the result "
	    "of a write; that write may still reach the disk",
	    (unsigned)w->pid);
	return false;
}

bool
writes_over(struct writes_page *p, uint32_t pid, uint64_t now, char *why,
    size_t size)
{
	unsigned i;

	for (i = 0; i < WRITES_MOUNTS; i++) {
		if (atomic_load(&p->mount[i].pid) != pid)
			continue;
		if (!is_over(&p->mount[i], now, WRITES_MOMENT_US, why, size) ||
		    !was_awaited(&p->mount[i], why, size)) {
			atomic_store(&p->mount[i].failed, 1); /* writes.3 */
			return false;
		}
		release_record(p, &p->mount[i]);
	}
	return true;
}

unsigned
writes_doubt(const struct writes_page *p)
{
	unsigned i, doubt = atomic_load(&p->doubt);

	for (i = 0; i < WRITES_MOUNTS; i++)
		if (atomic_load(&p->mount[i].failed) != 0)
			doubt |= WRITES_FAILED;
		else if (atomic_load(&p->mount[i].pid) != 0)
			doubt |= WRITES_LEFT;
	return doubt;
}

bool
writes_noted(const struct writes_page *p, uint32_t pid)
{
	unsigned i;

	for (i = 0; i < WRITES_MOUNTS; i++)
		if (atomic_load(&p->noted[i]) == pid)
			return true;
	return false;
}

bool
writes_all_over(struct writes_page *p, uint64_t now, char *why, size_t size)
{
	struct writes *w;
	unsigned i;

	for (i = 0; i < WRITES_MOUNTS; i++) {
		w = &p->mount[i];
		if (atomic_load(&w->pid) == 0)
			continue;
		if (!is_over(w, now, WRITES_EARLIER_US, why, size))
			return false;
		if (kill((pid_t)w->pid, 0) == 0 || errno != ESRCH)
			continue;
		if (!was_awaited(w, why, size))
			return false;
		release_record(p, w);
	}
	return true;
}
