/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <libgen.h>
#include <link.h>
#include <unistd.h>

#include "host/procfs.h"
#include "libraries.h"
#include "process/proc.h"

bool
libraries_compare_files(const char *a, const char *b)
{
	FILE *f = fopen(a, "re"), *g = fopen(b, "re");
	bool same = f != NULL && g != NULL;
	char x[8192], y[8192];
	size_t n = sizeof(x);

	while (same && n == sizeof(x)) {
		n = fread(x, 1, sizeof(x), f);
		same = fread(y, 1, sizeof(y), g) == n && memcmp(x, y, n) == 0;
	}
	if (f != NULL)
		(void)fclose(f);
	if (g != NULL)
		(void)fclose(g);
	return same;
}

/* A new version may have another file name, so a missing file counts too. */
static bool
is_replaced(void *arg, const struct procfs_file *f)
{
	char path[PATH_MAX] = "", *end;

	if (readlink(f->link, path, sizeof(path) - 1) == -1 ||
	    strstr(path, ".so") == NULL ||
	    (end = strstr(path, " (deleted)")) == NULL)
		return false;
	*end = '\0';
	return !libraries_compare_files(f->link, path);
}

static void
check_process(void *arg, pid_t pid, const char *fs)
{
	pid_t *found = arg;

	if (!procfs_uses(pid, USES_MAPS, is_replaced, NULL))
		return;
	for (int i = 1; i < OUTDATED_MAX && *found != 0; i++)
		found++;
	*found = pid;
}

static void
run_search(const void *mounts, int fd)
{
	pid_t found[OUTDATED_MAX] = { 0 };

	if (proc_keep(fd, fd, -1) == -1)
		_exit(1);
	check_process(found, getppid(), NULL);
	mounts_each(mounts, check_process, found);
	_exit(write(PROC_FD, found, sizeof(found)) == -1);
}

static int
add_stamp(struct dl_phdr_info *object, size_t size, void *arg)
{
	uint64_t *stamp = arg;
	char path[PATH_MAX];
	struct stat st;

	(void)strlcpy(path, object->dlpi_name, sizeof(path));
	if (path[0] == '/' && stat(dirname(path), &st) == 0)
		*stamp += (uint64_t)st.st_ctim.tv_sec * 1000000000 +
		    (uint64_t)st.st_ctim.tv_nsec;
	return 0;
}

void
libraries_poll(struct libraries *l, const struct mounts *mounts)
{
	uint64_t stamp = 0;

	if (l->child > 0) {
		if (waitpid(l->child, NULL, WNOHANG) == 0)
			return;
		(void)recv(l->fd, l->outdated, sizeof(l->outdated),
		    MSG_DONTWAIT);
		close(l->fd);
	}
	(void)dl_iterate_phdr(add_stamp, &stamp);
	l->child = 0;
	if (l->stamp != 0 && l->stamp != stamp)
		l->child = proc_fork(&l->fd, run_search, mounts);
	if (l->child != -1)
		l->stamp = stamp;
}

bool
libraries_are_replaced(const struct libraries *l, pid_t pid)
{
	for (int i = 0; i < OUTDATED_MAX; i++)
		if (l->outdated[i] == pid)
			return true;
	return false;
}
