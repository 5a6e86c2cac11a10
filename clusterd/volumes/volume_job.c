/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The children that do the work of volumes.c which may block. */

#include <sys/socket.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "base/log.h"
#include "config/conf_volume.h"
#include "process/proc.h"
#include "volume_loops.h"
#include "volume_unit.h"
#include "volume_users.h"
#include "volumes_internal.h"

struct job_args {
	enum job_kind kind;
	const struct volumes *vs;
	const struct volume *v;
};

static void NORETURN
exit_job(const char *error)
{
	dprintf(STDERR_FILENO, "%s\n", error);
	_exit(error[0] != '\0');
}

static void NORETURN
run_program(const char *program, const char *const *argv)
{
	execv(program, (char *const *)(uintptr_t)argv);
	dprintf(STDERR_FILENO, "%s: %s\n", program, strerror(errno));
	_exit(127);
}

static void NORETURN
mount_entry(const struct volumes *vs, const struct volume *v)
{
	char device[PATH_MAX], program[PATH_MAX], why[VOLUME_WHY];
	char options[sizeof(v->options)];

	if (cover_untrusted(v->entry.mount))
		exit_job("the path has a symbolic link that root does not own: "
			 "name the real directory in cluster.yaml");
	if (!conf_volume_find(vs->set->conf, &v->entry, vs->set->statedir,
		VOLUME_TO_MOUNT, device, why))
		exit_job(why);
	if (cover_top(v->dir) == TOP_OTHER)
		cover_make_folders(v->dir);
	snprintf(options, sizeof(options), "%s%s%s",
	    v->kernel ? "defaults" : vs->own,
	    v->entry.options[0] != '\0' ? "," : "", v->entry.options);
	/* -i: skip the helper mount.gfs2, which may be mount.gfs. */
	if (v->kernel)
		run_program("/bin/mount",
		    (const char *[]){ "mount", "-i", "-t", "gfs2", "-o",
			options, device, v->dir, NULL });
	if (!proc_beside(MOUNTS_PROGRAM, program))
		exit_job(MOUNTS_PROGRAM " is missing: install clusterd again");
	/*
	 * With -r, a concurrent mount by hand succeeds too.  The source depends
	 * on the entry's own words (mount_source.3).
	 */
	run_program(program,
	    (const char *[]){ MOUNTS_PROGRAM,
		volume_is_attached(v) ? "-ro" : "-o", options, v->entry.device,
		v->dir, NULL });
}

/* A disk that was attached again may have the name of another. */
static void NORETURN
restore_mount(const struct volume *v)
{
	struct procfs_volume dead;
	struct volume_id id;
	char why[VOLUME_WHY];
	const char *name;

	if (!procfs_find_volume(v->dir, VOLUME_GFS, &dead))
		exit_job("it was unmounted");
	if (strstr(v->options, "locktable=") != NULL ||
	    volume_read_id(dead.source, &id) != 0 ||
	    (name = strchr(id.label, ':')) == NULL ||
	    strcmp(name + 1, v->fs) == 0)
		run_program(v->program,
		    (const char *[]){ MOUNTS_PROGRAM, "-r", "-o", v->options,
			dead.source, v->dir, NULL });
	snprintf(why, sizeof(why),
	    "%.128s now holds the volume %s, so the disks have changed names: "
	    "mount the right one by hand",
	    dead.source, id.label);
	exit_job(why);
}

static void
prepare_child(int fd)
{
	int null = open("/dev/null", O_RDWR);
	sigset_t none;

	if (null == -1 || dup2(null, 0) == -1 || dup2(null, 1) == -1 ||
	    dup2(fd, 2) == -1 || clearenv() != 0 ||
	    setenv("PATH", "/usr/sbin:/usr/bin:/sbin:/bin", 1) == -1)
		_exit(127);
	closefrom(3);
	for (int signo = 1; signo < NSIG; signo++)
		(void)signal(signo, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
}

static void
run_job(const void *arg, int fd)
{
	const struct job_args *a = arg;
	const struct volume *v = a->v;
	char users[VOLUME_TEXT] = "", path[PATH_MAX];
	bool failed = false;

	prepare_child(fd);
	switch (a->kind) {
	case JOB_MOUNT:
		if (volume_uses_entry(a->vs, v))
			mount_entry(a->vs, v);
		restore_mount(v);
	case JOB_UNMOUNT_KERNEL:
		run_program("/bin/umount",
		    (const char *[]){ "umount", v->dir, NULL });
	case JOB_RESTART_UNIT:
		_exit(!unit_restart(v->dir, clock_boot_us() - v->lost, true));
	case JOB_RELOAD_UNITS:
		for (unsigned i = 0; i < a->vs->loaded.n; i++) {
			cover_resolve(a->vs->loaded.fs[i].mount, path);
			if (!mount_points_has(&a->vs->points, path))
				failed |= !unit_cancel(path);
		}
		_exit(!unit_reload_all() || failed);
	case JOB_FLUSH_LOOPS:
		loops_flush(v->dev, v->dir, users, sizeof(users));
		break;
	case JOB_KILL_STALE:
		volume_kill(a->vs->set->rundir, v->dir, v->live, v->stage);
		_exit(0);
	case JOB_FIND_USERS:
		volume_users_of(v->dir, users, sizeof(users));
		break;
	case JOB_FIND_STALE:
		snprintf(path, sizeof(path), "%s/devices.%s",
		    a->vs->set->rundir, v->fs);
		if (conf_fsname_ok(v->fs))
			volume_stale_users(v->dir, path, users, sizeof(users));
		break;
	}
	exit_job(users);
}

bool
job_start(struct job *j, enum job_kind kind, const struct volumes *vs,
    const struct volume *v)
{
	const struct job_args args = { kind, vs, v };
	sigset_t all, before;
	pid_t pid;

	/* In the child, our handlers would pass job_cancel() to our loop. */
	sigfillset(&all);
	sigprocmask(SIG_BLOCK, &all, &before);
	pid = proc_fork(&j->out, run_job, &args);
	sigprocmask(SIG_SETMASK, &before, NULL);
	j->pid = MAX(pid, 0);
	j->kind = kind;
	j->cancelled = false;
	return pid != -1;
}

/* This also terminates an incomplete mount. */
void
job_cancel(struct job *j)
{
	if (j->pid != 0)
		kill(j->pid, SIGTERM);
	j->cancelled = true;
}

void
job_log_kills(const struct job *j)
{
	char text[2 * VOLUME_TEXT];
	ssize_t n;

	while (j->pid != 0 && j->kind == JOB_KILL_STALE &&
	    (n = recv(j->out, text, sizeof(text), MSG_DONTWAIT)) > 0)
		log_warnx("%.*s", (int)n, text);
}

bool
job_reap(struct job *j, char error[VOLUME_TEXT])
{
	char text[1024];
	bool continues = false;
	ssize_t n;
	int status;

	if (j->pid == 0 || waitpid(j->pid, &status, WNOHANG) != j->pid)
		return false;
	job_log_kills(j);
	(void)strlcpy(error, status == 0 ? "" : "it printed no error",
	    VOLUME_TEXT);
	while (status != 0 &&
	    (n = recv(j->out, text, sizeof(text) - 1, MSG_DONTWAIT)) > 0) {
		text[n] = '\0';
		text[strcspn(text, "\n")] = '\0';
		if (continues)
			(void)strlcat(error, text, VOLUME_TEXT);
		else if (text[0] != '\0')
			(void)strlcpy(error, text, VOLUME_TEXT);
		/*
		 * warnx(3) writes the program's name apart, which we omit.
		 * From glibc 2.37 on, the rest comes in pieces of 128 bytes.
		 */
		continues = strlen(text) == (size_t)n &&
		    (continues || strchr(text, ' ') != text + n - 1);
	}
	close(j->out);
	j->pid = 0;
	return true;
}
