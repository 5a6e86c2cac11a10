/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * An attacker who compromises the server with a crafted volume gains only that
 * volume.  The server runs as a dedicated user, chrooted to a /proc, under a
 * system call filter that forbids opening files for writing, creating sockets
 * and sending signals.
 */

#include <sys/prctl.h>
#include <sys/syscall.h>

#include <grp.h>
#include <linux/capability.h>
#include <pwd.h>
#include <unistd.h>

#include "base/log.h"
#include "mount_gfs.h"
#include "process/sandbox.h"

#define ENGINE_USER "_clusterd"

/* NULL if the user does not exist; the process then stays root. */
static const struct passwd *
user_of(const struct mount_opts *o, bool warn)
{
	const struct passwd *pw = getpwnam(o->user);

	if (pw == NULL && strcmp(o->user, MOUNT_USER) == 0) {
		pw = getpwnam(ENGINE_USER);
		if (pw != NULL && warn)
			log_warnx("%s: user " MOUNT_USER " does not exist, so "
				  "the mount runs as " ENGINE_USER
				  ", like the engine: useradd --system "
				  "--user-group --no-create-home " MOUNT_USER,
			    o->dir);
	}
	if (pw == NULL && warn)
		log_warnx("user %s does not exist: the mount of %s stays root",
		    o->user, o->dir);
	return pw;
}

static bool
become_user(const struct passwd *pw)
{
	return pw == NULL ||
	    (setgroups(1, &pw->pw_gid) == 0 &&
		setresgid(pw->pw_gid, pw->pw_gid, pw->pw_gid) == 0 &&
		setresuid(pw->pw_uid, pw->pw_uid, pw->pw_uid) == 0);
}

bool
mount_privdrop(const struct mount_opts *o, int proc, bool worker)
{
	const struct passwd *pw = geteuid() == 0 ? user_of(o, worker) : NULL;

	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == -1) {
		log_warn("%s: giving up privileges", o->dir);
		return false;
	}
	if (geteuid() == 0 && (fchdir(proc) == -1 || chroot(".") == -1)) {
		log_warn("%s: chroot", o->dir);
		return false;
	}
	if (!become_user(pw)) {
		log_warn("%s: dropping root", o->dir);
		return false;
	}
	if ((worker ? sandbox_mount() : sandbox_mount_threads()) == -1) {
		log_warn("%s: limiting system calls", o->dir);
		return false;
	}
	return true;
}

/* A container may lack the capability: the process then keeps none. */
static bool
keep_only_search(void)
{
	struct __user_cap_header_struct head = { _LINUX_CAPABILITY_VERSION_3,
		0 };
	struct __user_cap_data_struct had[2] = { 0 }, keep[2] = { 0 };

	if (syscall(SYS_capget, &head, had) == -1)
		return false;
	keep[0].permitted = had[0].permitted & 1U << CAP_DAC_READ_SEARCH;
	keep[0].effective = keep[0].permitted;
	return syscall(SYS_capset, &head, keep) == 0;
}

const struct passwd *
mount_find_user(const struct mount_opts *o)
{
	const struct passwd *pw = geteuid() == 0 ? user_of(o, false) : NULL;
	static struct passwd ids;

	if (pw == NULL)
		return NULL;
	ids = (struct passwd){ .pw_uid = pw->pw_uid, .pw_gid = pw->pw_gid };
	return &ids;
}

/* A process that is not dumpable hides its root directory from the server. */
bool
mount_privdrop_prober(const struct mount_opts *o, const struct passwd *pw)
{
	(void)prctl(PR_SET_KEEPCAPS, 1, 0, 0, 0);
	if (chdir("/") == 0 && prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
	    become_user(pw) && keep_only_search() &&
	    prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) == 0 && sandbox_prober() == 0)
		return true;
	log_warn("%s: giving up the prober's privileges", o->dir);
	return false;
}
