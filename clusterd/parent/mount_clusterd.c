/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * mount.clusterd writes systemd units for the volumes of cluster.yaml, protects
 * their folders early in the boot, and is the mount command of those units.
 * That command only waits: the daemon mounts, and retries.
 */

#include <sys/stat.h>

#include <ctype.h>
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "base/usage.h"
#include "base/std_fds.h"
#include "shared/clusterd.h"
#include "cover.h"
#include "remount.h"

#define ORDER_UNIT "clusterd-volume-%.64s"
#define COVER_UNIT "clusterd-cover.service"

enum {
	UNIT_MAX = 256,
	EX_FAIL = 32 /* as mount(8) */
};

static const char synopsis[] =
    "usage: mount.clusterd cluster:name dir\n"
    "       mount.clusterd [-f file] -c | -u | -g unitdir";

static void NORETURN
usage(void)
{
	fprintf(stderr, "%s\n", synopsis);
	exit(1);
}

/* As systemd-escape --path --suffix=mount.  False: the name is too long. */
static bool
unit_name(const char *dir, char name[UNIT_MAX])
{
	char one[8];

	name[0] = '\0';
	for (const char *p = dir + 1; *p != '\0'; p++) {
		if (isalnum((unsigned char)*p) || *p == ':' || *p == '_' ||
		    *p == '/' || (*p == '.' && p != dir + 1))
			snprintf(one, sizeof(one), "%c", *p == '/' ? '-' : *p);
		else
			snprintf(one, sizeof(one), "\\x%02x",
			    (unsigned char)*p);
		(void)strlcat(name, one, UNIT_MAX);
	}
	return name[0] != '\0' && strlcat(name, ".mount", UNIT_MAX) < UNIT_MAX;
}

static FILE *
unit_begin(const char *name, const struct conf_fs *fs)
{
	FILE *f = fopen(name, "we");

	if (f == NULL)
		err(EX_FAIL, "%s", name);
	fprintf(f,
	    "# Written by mount.clusterd.\n[Unit]\n"
	    "Description=Cluster volume %s\n"
	    "Documentation=man:mount.clusterd(8)\n",
	    fs->name);
	return f;
}

static void
unit_end(FILE *f, const char *name)
{
	if (fclose(f) != 0)
		err(EX_FAIL, "%s", name);
}

/*
 * At shutdown the volume must outlast the services after remote-fs.target.  But
 * that target must not wait for the volume, or logins would wait for quorum.
 * So the ordering target starts after the mount, in a transaction of its own.
 */
static void
write_order(const struct conf_fs *fs, const char *mount)
{
	char name[UNIT_MAX];
	FILE *f;

	snprintf(name, sizeof(name), ORDER_UNIT ".target", fs->name);
	f = unit_begin(name, fs);
	fprintf(f, "After=%s\nBefore=remote-fs.target\n", mount);
	unit_end(f, name);

	snprintf(name, sizeof(name), ORDER_UNIT ".service", fs->name);
	f = unit_begin(name, fs);
	fprintf(f,
	    "After=%s\n\n[Service]\nType=oneshot\n"
	    "ExecStart=systemctl --no-block start " ORDER_UNIT ".target\n",
	    mount, fs->name);
	unit_end(f, name);
}

static void
write_units(const struct conf *c, const struct conf_fs *fs)
{
	char dir[PATH_MAX], name[UNIT_MAX];
	FILE *f;

	cover_resolve(fs->mount, dir);
	/* A unit file drops a final blank, and joins lines at a backslash. */
	if (!conf_text_ok(dir) || !unit_name(dir, name) ||
	    strchr(" \\", dir[strlen(dir) - 1]) != NULL) {
		warnx("filesystems.%s.mount: systemd cannot name this path, so "
		      "the volume has no unit: choose a shorter, plain one",
		    fs->name);
		return;
	}
	write_order(fs, name);
	f = unit_begin(name, fs);
	/*
	 * PartOf= has systemd unmount the volume before the daemon stops.
	 * Requires= would also let a service start a daemon that the operator
	 * has stopped.
	 */
	fprintf(f,
	    "DefaultDependencies=no\n"
	    "%sAfter=clusterd.service\n"
	    "Wants=" ORDER_UNIT
	    ".service\nBefore=umount.target\nConflicts=umount.target\n\n"
	    "[Mount]\nWhat=%s:%s\nType=clusterd\nTimeoutSec=infinity\n"
	    "LazyUnmount=%s\nWhere=",
	    cover_outlasts_unmount(dir) ? "PartOf=clusterd.service\n" : "",
	    fs->name, c->cluster, fs->name,
	    fs->driver == SIDE_KERNEL ? "no" : "yes");
	for (const char *p = dir; *p != '\0'; p++)
		fprintf(f, *p == '%' ? "%%%c" : "%c", *p);
	fputc('\n', f);
	unit_end(f, name);
}

/* In the current directory. */
static void
want_cover_unit(void)
{
	if ((mkdir("sysinit.target.wants", 0755) == -1 ||
		symlink("../" COVER_UNIT, "sysinit.target.wants/" COVER_UNIT) ==
		    -1) &&
	    errno != EEXIST)
		err(EX_FAIL, "sysinit.target.wants");
}

static int
each_volume(const char *file, int action, const char *unitdir)
{
	static struct conf_errors errs;
	char dir[PATH_MAX], *text = NULL;
	struct conf *c;
	size_t len = 0;
	bool rewrite = false;
	int status = 0;

	if (access(file, F_OK) == -1 && errno == ENOENT)
		return 0;
	if (sodium_init() == -1)
		errx(EX_FAIL, "libsodium cannot be used");
	c = conf_load(file, &errs, &text, &len);
	freezero(text, len);
	if (c == NULL)
		errx(EX_FAIL, "%s cannot be used: clusterd -n says why", file);
	if (action == 'g' && chdir(unitdir) == -1)
		err(EX_FAIL, "%s", unitdir);
	for (const struct conf_fs *fs = c->fs; fs < c->fs + c->nfs; fs++) {
		if (!cover_wanted(fs))
			continue;
		if (action == 'g') {
			write_units(c, fs);
			want_cover_unit();
		} else if (action == 'u') {
			cover_resolve(fs->mount, dir);
			cover_remove(dir, true);
		} else if (cover_put(fs, true) == -1) {
			warn("%s cannot be protected from writes", fs->mount);
			status = EX_FAIL;
		} else {
			cover_resolve(fs->mount, dir);
			rewrite |= !cover_outlasts_unmount(dir);
		}
	}
	conf_free(c);
	/* The generator ran before the folder's file system was mounted. */
	if (rewrite && status == 0) {
		execlp("systemctl", "systemctl", "daemon-reload", (char *)NULL);
		err(EX_FAIL, "systemctl");
	}
	return status;
}

static int
await_volume(const char *source, const char *mount)
{
	const struct timespec pause = { .tv_nsec = 200000000 };
	const char *name = strchr(source, ':');
	char dir[PATH_MAX], request[PATH_MAX];
	int fd;

	if (name == NULL || !conf_fsname_ok(name + 1))
		usage();
	snprintf(request, sizeof(request), REMOUNT_REQUEST, RUN_DIR, name + 1);
	cover_resolve(mount, dir);
	/* The daemon may never have run. */
	(void)mkdir(RUN_DIR, 0755);
	while (cover_top(dir) != TOP_VOLUME) {
		fd = open(request, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC,
		    0600);
		if (fd == -1)
			err(EX_FAIL, "cannot ask clusterd for the volume: %s",
			    request);
		close(fd);
		nanosleep(&pause, NULL);
	}
	(void)unlink(request);
	return 0;
}

/* The daemon mounts, so only the options for mount(8) itself are harmless. */
static void
refuse_options(char *list)
{
	static const char harmless[] =
	    ",,rw,defaults,auto,noauto,nofail,_netdev,";
	char word[32];

	for (const char *p; (p = strsep(&list, ",")) != NULL;) {
		snprintf(word, sizeof(word), ",%s,", p);
		if (strstr(harmless, word) == NULL &&
		    strncasecmp(p, "x-", 2) != 0)
			errx(EX_FAIL,
			    "option %s has no effect with the type clusterd: "
			    "write options in cluster.yaml, and remount with "
			    "mount -o remount DIR",
			    p);
	}
}

int
main(int argc, char **argv)
{
	const char *file = CONF_FILE, *unitdir = NULL;
	int ch, action = 0;

	std_fds();
	handle_version("mount.clusterd", argc, argv);
	handle_help(synopsis, "mount.clusterd", argc, argv);
	/* mount(8) passes source and folder first. */
	if (argc >= 3 && argv[1][0] != '-') {
		for (int i = 3; i + 1 < argc; i++)
			if (strcmp(argv[i], "-o") == 0)
				refuse_options(argv[i + 1]);
		return await_volume(argv[1], argv[2]);
	}
	while ((ch = getopt(argc, argv, "cf:g:u")) != -1) {
		if (ch == '?' || (ch != 'f' && action != 0))
			usage();
		if (ch == 'f')
			file = optarg;
		else {
			action = ch;
			unitdir = optarg;
		}
	}
	if (action == 0 || optind != argc)
		usage();
	return each_volume(file, action, unitdir);
}
