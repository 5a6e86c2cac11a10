/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Judges a program for the user who runs it; see conf_program.h. */

#include <errno.h>
#include <pwd.h>
#include <stdio.h>
#include <unistd.h>

#include "conf.h"
#include "conf_path.h"
#include "conf_program.h"

enum program_verdict
conf_judge_program(const char *path, const char *user, char *why, size_t size)
{
	const struct passwd *account = user[0] == '\0' ? NULL : getpwnam(user);
	const uid_t uid = account == NULL ? 0 : account->pw_uid;
	struct path_flaws flaws;
	bool found;

	if (user[0] != '\0' && account == NULL) {
		(void)snprintf(why, size, "there is no user %s", user);
		return PROGRAM_MISSING;
	}
	found = path_find_flaws(path, uid, &flaws);
	if (path_describe_flaw(&flaws, why, size))
		return PROGRAM_UNTRUSTED;
	if (found && access(path, X_OK) == 0)
		return PROGRAM_TRUSTED;
	(void)strlcpy(why, strerror(errno), size);
	return PROGRAM_MISSING;
}
