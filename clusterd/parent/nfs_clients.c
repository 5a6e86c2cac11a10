/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See nfs_clients.h. */

#include <sys/sysmacros.h>

#include "base/small_file.h"
#include "host/procfs.h"
#include "nfs_clients.h"

#define CLIENT_FILE "/proc/fs/nfsd/clients/%s/%s"

/* The client chooses its name, so only the first status counts. */
static bool
is_courtesy(const char *client)
{
	static const char courtesy[] = "\nstatus: courtesy\n";
	char path[PATH_MAX], info[512];
	const char *status;

	snprintf(path, sizeof(path), CLIENT_FILE, client, "info");
	(void)small_file_text(path, info, sizeof(info));
	status = strstr(info, "\nstatus: ");
	return status != NULL &&
	    strncmp(status, courtesy, sizeof(courtesy) - 1) == 0;
}

static bool
has_lock(const char *client, dev_t dev, uint64_t inode)
{
	char path[PATH_MAX], wanted[96], line[1024];
	bool found = false;
	FILE *states;

	snprintf(wanted, sizeof(wanted),
	    "{ type: lock, superblock: \"%02x:%02x:%llu\"", major(dev),
	    minor(dev), (unsigned long long)inode);
	snprintf(path, sizeof(path), CLIENT_FILE, client, "states");
	if ((states = fopen(path, "re")) == NULL)
		return false;
	while (!found && fgets(line, sizeof(line), states) != NULL)
		found = strstr(line, wanted) != NULL;
	(void)fclose(states);
	return found;
}

/* The client may have returned while its states were read. */
static bool
expire_client(const char *client)
{
	static const char command[] = "expire\n";
	char path[PATH_MAX];
	bool expired;
	int ctl;

	snprintf(path, sizeof(path), CLIENT_FILE, client, "ctl");
	if ((ctl = open(path, O_WRONLY | O_CLOEXEC)) == -1)
		return false;
	expired =
	    is_courtesy(client) && write(ctl, command, sizeof(command) - 1) > 0;
	close(ctl);
	return expired;
}

bool
nfs_expire_holder(dev_t dev, uint64_t inode)
{
	DIR *clients = opendir("/proc/fs/nfsd/clients");
	const struct dirent *e;
	bool expired = false;

	if (clients == NULL)
		return false;
	while (!expired && (e = readdir(clients)) != NULL)
		expired = is_courtesy(e->d_name) &&
		    has_lock(e->d_name, dev, inode) && expire_client(e->d_name);
	closedir(clients);
	return expired;
}
