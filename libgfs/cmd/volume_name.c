/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <unistd.h>

#include "host/procfs.h"
#include "volume_name.h"

static const struct conf *
load_conf_once(void)
{
	static struct conf_errors errs;
	static struct conf *c;
	static bool tried;
	char *text = NULL;
	size_t len = 0;

	if (tried || access(CONF_FILE, F_OK) == -1 || sodium_init() == -1)
		return c;
	tried = true;
	c = conf_load(CONF_FILE, &errs, &text, &len);
	freezero(text, len);
	if (c == NULL)
		warnx("the names of volumes are unknown, because " CONF_FILE
		      " cannot be used: see clusterd -n");
	return c;
}

static bool
is_path(const char *operand, bool takes_dir)
{
	struct procfs_mount m = { 0 };
	struct procfs_file f;
	bool on_volume = false;

	if (!procfs_stat(AT_FDCWD, operand, &f))
		return errno != ENOENT && errno != EACCES; /* a dead mount */
	while (takes_dir && procfs_next_mount(&m))
		on_volume |= m.volume != 0 && m.dev == f.dev;
	return !f.is_dir || on_volume;
}

const struct conf_fs *
volume_named(const char *operand, bool takes_dir)
{
	if (!conf_fsname_ok(operand) || is_path(operand, takes_dir) ||
	    load_conf_once() == NULL)
		return NULL;
	return conf_fs_byname(load_conf_once(), operand);
}

const char *
volume_device(const char *operand, enum volume_use use, int status)
{
	static char path[PATH_MAX];
	const struct conf_fs *fs = volume_named(operand, false);
	char why[VOLUME_WHY];

	if (fs == NULL ? volume_resolve(operand, path, why) != 0 :
			 !conf_volume_find(load_conf_once(), fs, STATE_DIR, use,
			     path, why))
		errx(status, "%s", why);
	return path;
}
