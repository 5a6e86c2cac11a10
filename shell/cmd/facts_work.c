/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `cluster facts` about the work that a standby would end.  The daemon may be
 * of an earlier release, and its list of users has room for only a few.  So
 * this file repeats the daemon's search, without the units that will stop.
 */

#include <errno.h>
#include <fcntl.h>

#include "base/small_file.h"
#include "facts.h"
#include "host/procfs.h"
#include "ipc/proto.h"
#include "ipc/reason.h"
#include "volumes/cover.h"
#include "volumes/volume_users.h"

enum {
	ASK_MS = 15000,
	TEXT = 1024,
	LIST_MAX = 1 << 18
};

/* Prints "job.NODE=NAME" for each job that runs or waits on a member. */
static int
print_jobs(struct shell *sh)
{
	struct table *nodes, *locks;
	const struct cl_field *f;
	const char *node, *name;
	char question[128];
	unsigned n;
	int ex = cmd_ask(sh, "nodes", "", &nodes);

	if (ex != EX_DONE)
		return ex;
	for (unsigned i = 0; i < table_rows(nodes); i++) {
		f = table_get(nodes, i, &n);
		node = field_str(f, n, "node");
		snprintf(question, sizeof(question), "@%.64s locks", node);
		if ((locks = table_new()) == NULL)
			break;
		(void)cl_show(sh->cl, question, JOB_SPACE, table_row, locks);
		for (unsigned k = 0; k < table_rows(locks); k++) {
			f = table_get(locks, k, &n);
			name = field_str(f, n, "name");
			facts_print(sh->out, "job.%s=%s", node,
			    name[0] != '\0' ? name :
					      field_str(f, n, "resource"));
		}
		table_free(locks);
	}
	table_free(nodes);
	return EX_DONE;
}

/* Prints a mount point whose units the daemon may restart. */
static bool
print_folder(void *out, const struct cl_field *f, unsigned n)
{
	if (cover_outlasts_unmount(field_str(f, n, "mount")))
		facts_print(out, "%s", field_str(f, n, "mount"));
	return true;
}

static bool
print_volume(void *out, const struct cl_field *f, unsigned n)
{
	facts_print(out, "%s=%s", field_str(f, n, "fs"),
	    field_str(f, n, "mount"));
	return true;
}

static int
print_mounts(struct shell *sh,
    bool (*print)(void *, const struct cl_field *, unsigned))
{
	int error = shell_show(sh, "fs", "", print, sh->out);

	return error == 0 ? EX_DONE : shell_cl_error(sh, error, "");
}

static bool
is_movable_job(pid_t pid)
{
	static const char flag[] = "\0--movable";
	char path[32], text[TEXT];
	ssize_t len;

	if (!procfs_command(pid, text, TEXT) ||
	    strcmp(text, "clustershell") != 0)
		return false;
	snprintf(path, sizeof(path), "/proc/%d/cmdline", (int)pid);
	len = small_file_read(path, 0, text, TEXT);
	return len > 0 && memmem(text, (size_t)len, flag, sizeof(flag)) != NULL;
}

/* The list has control groups and pids, each between two newlines. */
static bool
will_end(const void *list, pid_t pid, bool ancestor)
{
	char name[32], groups[PATH_MAX], *group, *end;

	if (is_movable_job(pid))
		return true;
	if (ancestor)
		return false;
	snprintf(name, sizeof(name), "\n%d\n", (int)pid);
	if (strstr(list, name) != NULL)
		return true;
	snprintf(name, sizeof(name), "/proc/%d/cgroup", (int)pid);
	if (small_file_text(name, groups, sizeof(groups) - 1) <= 0 ||
	    (group = strstr(groups, "::/")) == NULL)
		return false;
	end = group + strcspn(group, "\n");
	for (*++group = '\n'; end > group + 1; end = strrchr(group, '/')) {
		(void)strlcpy(end, "\n", 2);
		if (strstr(list, group) != NULL)
			return true;
	}
	return false;
}

static bool
add_folder(void *folders, const struct cl_field *f, unsigned n)
{
	wbuf_str(folders, field_str(f, n, "mount"));
	return true;
}

/* Prints the obstacle to the standby of this node, if there is one. */
static int
print_users(struct shell *sh, const char *node, const char *path)
{
	static char list[LIST_MAX] = "\n";
	char text[TEXT] = "";
	struct wbuf folders;
	struct rbuf r;
	int error;

	(void)small_file_read(path, 0, list + 1, sizeof(list) - 2);
	wbuf_init(&folders, LIST_MAX);
	if ((error = shell_show(sh, "fs", "", add_folder, &folders)) == 0)
		error =
		    cl_command(sh->cl, "node-users", node, text, TEXT, ASK_MS);
	rbuf_init(&r, folders.data, folders.len);
	if (error == EBUSY && !folders.err &&
	    reason_find(TOPIC_USERS, text) == REASON_OTHER)
		facts_print(sh->out, "%s=%s",
		    volume_users(&r, will_end, list, text, TEXT) ? "programs" :
								   "devices",
		    text);
	else if (error != 0)
		facts_print(sh->out, "refusal=%s",
		    text[0] != '\0' ? text : strerror(error));
	wbuf_free(&folders);
	if (sh->cl != NULL &&
	    cl_command(sh->cl, "node-without", node, text, TEXT, ASK_MS) != 0)
		facts_print(sh->out, "quorum=%s", text);
	return EX_DONE;
}

int
facts_print_work(struct shell *sh, char *const *words, unsigned n)
{
	if (shell_connect(sh) != EX_DONE)
		return shell_unreachable(sh);
	if (n == 1 && strcmp(words[0], "jobs") == 0)
		return print_jobs(sh);
	if (n == 1 && strcmp(words[0], "folders") == 0)
		return print_mounts(sh, print_folder);
	if (n == 1 && strcmp(words[0], "volumes") == 0)
		return print_mounts(sh, print_volume);
	if (n == 3 && strcmp(words[0], "users") == 0)
		return print_users(sh, words[1], words[2]);
	return shell_error(sh, EX_BAD_USAGE, "E_USAGE",
	    "--work needs jobs, folders, volumes, or users NODE FILE");
}
