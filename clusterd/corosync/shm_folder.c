/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * libqb stores a buffer's path in the buffer, so client and server must use
 * the same path.  Each component of that path is a link to "." in the folder.
 *
 * A process cannot remove its own root directory, so the next gateway does.
 * A running gateway holds a lock on its folder.
 */

#include <sys/file.h>
#include <sys/stat.h>

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include "base/log.h"
#include "shm_folder.h"

#define SHM	   "/run/" /* users clean /dev/shm out */
#define PREFIX	   "clusterd-corosync."
#define OPEN_FLAGS (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)

static void
remove_if_stale(int shm, const char *name, uid_t uid)
{
	int fd = openat(shm, name, OPEN_FLAGS);
	const struct dirent *entry;
	struct stat st;
	DIR *dir;

	if (fd == -1)
		return;
	if (fstat(fd, &st) == -1 || st.st_uid != uid ||
	    flock(fd, LOCK_EX | LOCK_NB) == -1 ||
	    (dir = fdopendir(fd)) == NULL) {
		close(fd);
		return;
	}
	while ((entry = readdir(dir)) != NULL)
		(void)unlinkat(fd, entry->d_name, 0);
	(void)unlinkat(shm, name, AT_REMOVEDIR);
	closedir(dir);
}

void
shm_folder_create(uid_t uid, char path[SHM_FOLDER_LEN])
{
	DIR *shm = opendir(SHM);
	const struct dirent *entry;
	int fd;

	if (shm == NULL)
		fatal("gateway: %s", SHM);
	while ((entry = readdir(shm)) != NULL)
		if (strncmp(entry->d_name, PREFIX, strlen(PREFIX)) == 0)
			remove_if_stale(dirfd(shm), entry->d_name, uid);
	closedir(shm);
	(void)strlcpy(path, SHM PREFIX "XXXXXX", SHM_FOLDER_LEN);
	/* fd stays open for its lock.  Others cannot list the folder. */
	if (mkdtemp(path) == NULL || (fd = open(path, OPEN_FLAGS)) == -1 ||
	    flock(fd, LOCK_EX) == -1 || symlinkat(".", fd, "run") == -1 ||
	    symlinkat(".", fd, path + strlen(SHM)) == -1 ||
	    fchmod(fd, 0711) == -1 || fchown(fd, uid, (gid_t)-1) == -1)
		fatal("gateway: cannot create %s", path);
}
