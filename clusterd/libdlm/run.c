/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * clusterd-libdlm: runs a program with our libdlm in place of the system's, in
 * a mount namespace that has the copy of the kernel's tree (configfs.h).  The
 * program replaces this process, so a service manager sees only the program.
 */

#include <sys/mount.h>
#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <limits.h>
#include <sched.h>
#include <sysexits.h>
#include <unistd.h>

#include "base/compat.h"
#include "base/usage.h"
#include "configfs.h"
#include "libclusterd/cl_row.h"

#define USAGE	 "usage: clusterd-libdlm command [argument ...]"
#define KERNEL	 "/sys/kernel"
#define CONFIGFS KERNEL "/config"
#define TREE	 CONFIGFS "/dlm/cluster"

static void
set_variable(const char *name, const char *value)
{
	if (setenv(name, value, 1) == -1)
		err(EX_OSERR, "%s", name);
}

/* The libraries are beside this program; sbin has a link to it. */
static void
prefer_our_libraries(void)
{
	const char *others = getenv("LD_LIBRARY_PATH");
	char dir[PATH_MAX], *text;

	if (realpath("/proc/self/exe", dir) == NULL)
		err(EX_OSERR, "/proc/self/exe");
	*strrchr(dir, '/') = '\0';
	if (asprintf(&text, "%s/libdlm_lt.so.3", dir) == -1)
		err(EX_OSERR, NULL);
	if (access(text, R_OK) == -1)
		errx(EX_OSFILE, "%s is missing; install clusterd-libdlm again",
		    text);
	free(text);
	/* An empty element would mean the current directory. */
	if (others == NULL)
		others = "";
	if (asprintf(&text, "%s%s%s", dir, others[0] != '\0' ? ":" : "",
		others) == -1)
		err(EX_OSERR, NULL);
	set_variable("LD_LIBRARY_PATH", text);
	free(text);
}

static void
make_dir(const char *path)
{
	if (mkdir(path, 0755) == -1 && errno != EEXIST)
		err(EX_CANTCREAT, "%s", path);
}

static void
make_file(const char *dir, const char *name, const char *line)
{
	char path[PATH_MAX];
	FILE *f;

	make_dir(dir);
	snprintf(path, sizeof(path), "%s/%s", dir, name);
	f = fopen(path, "we");
	if (f == NULL || fprintf(f, "%s\n", line) < 0 || fclose(f) != 0)
		err(EX_CANTCREAT, "%s", path);
}

/* Without the module configfs, sysfs lacks the mount point. */
static void
mount_private(void)
{
	const char *place = access(CONFIGFS, F_OK) == 0 ? CONFIGFS : KERNEL;

	if (unshare(CLONE_NEWNS) == -1 ||
	    mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) == -1 ||
	    mount("clusterd-libdlm", place, "tmpfs",
		MS_NOSUID | MS_NODEV | MS_NOEXEC, "mode=755") == -1)
		err(EX_OSERR, "cannot mount a private %s", place);
	make_dir(CONFIGFS);
	make_dir(CONFIGFS "/dlm");
}

/* lvmlockd --adopt opens the lockspaces that it finds in the tree. */
static bool
add_lockspace(void *arg, const struct cl_field *f, unsigned n)
{
	const struct cl_field *name = field_find(f, n, "lockspace");

	if (name != NULL &&
	    (field_num(f, n, "kept") > 0 || field_num(f, n, "orphans") > 0))
		configfs_members(name->str, NULL, 0);
	return true;
}

static void
make_tree(void)
{
	const char *path = getenv("CLUSTERD_SOCKET");
	char node[16], comm[sizeof(TREE) + 32];
	struct cl *cl;
	int error;

	if ((error = cl_open(path, &cl)) != 0)
		errx(EX_UNAVAILABLE,
		    "cannot connect to %s: %s; start clusterd first",
		    path != NULL ? path : CL_SOCKET, strerror(error));
	mount_private();
	set_variable(CONFIGFS_VARIABLE, TREE);
	make_file(TREE, "cluster_name", cl_cluster(cl));
	make_dir(TREE "/spaces");
	make_dir(TREE "/comms");
	snprintf(node, sizeof(node), "%u", cl_node(cl));
	snprintf(comm, sizeof(comm), TREE "/comms/%s", node);
	make_file(comm, "nodeid", node);
	make_file(comm, "local", "1");
	if ((error = cl_show(cl, "lockspaces", "", add_lockspace, NULL)) != 0)
		errx(EX_UNAVAILABLE,
		    "cannot list the lockspaces: %s; see clustershell -c status",
		    strerror(error));
	cl_close(cl);
}

int
main(int argc, char **argv)
{
	handle_version("clusterd-libdlm", argc, argv);
	handle_help(USAGE, "clusterd-libdlm", argc, argv);
	if (argc < 2 || argv[1][0] == '-') {
		fprintf(stderr, "%s\n", USAGE);
		return EX_USAGE;
	}
	prefer_our_libraries();
	/* Other users cannot make a mount namespace, nor run lvmlockd. */
	if (geteuid() == 0)
		make_tree();
	execvp(argv[1], argv + 1);
	err(errno == ENOENT ? 127 : 126, "cannot run %s", argv[1]);
}
