/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <libutil.h>
#include <stdio.h>
#include <sysexits.h>
#include <unistd.h>

#include "ipc/kernel_spaces.h"
#include "ipc/holder.h"
#include "ipc/deleg.h"
#include "base/log.h"
#include "rundir.h"
#include "ipc/writes.h"

static struct {
	char dir[256], empty[264], pid[256];
	struct pidfh *file;
	bool fails; /* the failure was logged */
} run;

void
make_dir(const char *path, mode_t mode)
{
	struct stat st;

	if (mkdir(path, mode) == -1 && errno != EEXIST)
		err(EX_CANTCREAT, "%s", path);
	if (stat(path, &st) == -1)
		err(EX_CANTCREAT, "%s", path);
	if (!S_ISDIR(st.st_mode))
		errx(EX_CANTCREAT, "%s: not a directory", path);
}

void
rundir_open(const char *dir, const char *path, const char *name)
{
	pid_t other;
	int n;

	if (strlcpy(run.dir, dir, sizeof(run.dir)) >= sizeof(run.dir))
		errx(EX_USAGE, "-R %s: too long", dir);
	snprintf(run.empty, sizeof(run.empty), "%s/empty", dir);
	n = path != NULL ?
	    snprintf(run.pid, sizeof(run.pid), "%s", path) :
	    snprintf(run.pid, sizeof(run.pid), "%s/%s.pid", dir, name);
	if (n < 0 || (size_t)n >= sizeof(run.pid))
		errx(EX_USAGE, "the name of the pid file is too long");
	run.file = pidfile_open(run.pid, 0644, &other);
	if (run.file == NULL && errno == EEXIST)
		errx(EX_TEMPFAIL, "already running (pid %d, %s)", (int)other,
		    run.pid);
	if (run.file == NULL)
		err(EX_CANTCREAT, "%s", run.pid);
	/* Confined processes must not be able to write there. */
	make_dir(run.empty, 0755);
	if (chown(run.empty, 0, 0) == -1 || chmod(run.empty, 0755) == -1)
		err(EX_CANTCREAT, "%s", run.empty);
}

const char *
rundir_empty(void)
{
	return run.empty;
}

void
rundir_write_pid(void)
{
	pidfile_write(run.file);
}

/* A second daemon that failed to start may have replaced the pid file. */
static bool
is_intact(void)
{
	struct stat st, ours;

	if (access(run.empty, F_OK) == -1)
		return false;
	return run.file != NULL &&
	    fstat(pidfile_fileno(run.file), &ours) == 0 &&
	    stat(run.pid, &st) == 0 && st.st_ino == ours.st_ino &&
	    st.st_dev == ours.st_dev;
}

static bool
ensure_dir(const char *path)
{
	return mkdir(path, 0755) == 0 ? chmod(path, 0755) == 0 :
					errno == EEXIST;
}

static void
recreate_rundir(void)
{
	bool ok;

	ok = ensure_dir(run.dir) && ensure_dir(run.empty);
	if (ok) {
		if (run.file != NULL)
			pidfile_close(run.file);
		run.file = pidfile_open(run.pid, 0644, NULL);
		ok = run.file != NULL && pidfile_write(run.file) == 0;
	}
	if (ok)
		log_warnx("%s: deleted while clusterd was running, and created "
			  "again",
		    run.dir);
	else if (errno != EEXIST && !run.fails) /* a second daemon is exiting */
		log_warn("%s: deleted while clusterd was running, and cannot "
			 "be created again",
		    run.dir);
	run.fails = !ok;
}

void
rundir_repair(void)
{
	if (!is_intact())
		recreate_rundir();
	(void)page_keep(run.empty, WRITES_FILE);
	(void)page_keep(run.empty, HOLDERS_FILE);
	(void)page_keep(run.empty, KSPACES_FILE);
	(void)page_keep(run.empty, DELEG_FILE);
}

void
rundir_close(void)
{
	if (run.file != NULL)
		pidfile_remove(run.file);
}
