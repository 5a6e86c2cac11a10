/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * mount.clusterd writes systemd units for the volumes and services of
 * cluster.yaml, protects the volumes' folders early in the boot, and is the
 * mount command of their units.  That command only waits: the daemon mounts,
 * and retries.
 */

#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "base/usage.h"
#include "host/fuse_abort.h"
#include "ipc/hold_file.h"
#include "process/std_fds.h"
#include "privsep/clusterd.h"
#include "volumes/cover.h"
#include "volumes/mount_points.h"
#include "service_guard.h"
#include "services/service_files.h"
#include "services/service_freeze.h"
#include "services/service_release.h"
#include "volumes/volume_unit.h"
#include "volumes/volumes.h"

#define ORDER_UNIT	"clusterd-volume-%.64s"
#define COVER_UNIT	"clusterd-cover.service"
#define ENABLED		"/etc/systemd/system/multi-user.target.wants/"
#define DAEMON_ENABLED	ENABLED "clusterd.service"
#define WITNESS_ENABLED ENABLED "clusterd-witness.service"

enum {
	EX_FAIL = 32 /* as mount(8) */
};

static const char synopsis[] =
    "usage: mount.clusterd cluster:name dir\n"
    "       mount.clusterd [-f file] -c | -r | -s | -u | -g unitdir";

static void NORETURN
usage(void)
{
	fprintf(stderr, "%s\n", synopsis);
	exit(1);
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

/*
 * By default a mount inside the volume would precede local-fs.target, although
 * the volume follows the daemon.  systemd would break that cycle by dropping
 * any stop job.  The drop-in applies to all mount units with this prefix.
 * A mount by hand cannot restart with the volume; its failed unit is dropped.
 */
static void
write_inner_order(const char *mount)
{
	char name[PATH_MAX];
	FILE *f;

	snprintf(name, sizeof(name), "%.*s-.mount.d",
	    (int)(strrchr(mount, '.') - mount), mount);
	(void)mkdir(name, 0755);
	(void)strlcat(name, "/clusterd.conf", sizeof(name));
	if ((f = fopen(name, "we")) == NULL) {
		warn("%s", name);
		return;
	}
	fputs("[Unit]\nDefaultDependencies=no\n"
	      "Before=umount.target\nConflicts=umount.target\n"
	      "CollectMode=inactive-or-failed\n",
	    f);
	unit_end(f, name);
}

static void
write_units(const struct mount_points *points, const struct conf_fs *fs)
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
	write_inner_order(name);
	f = unit_begin(name, fs);
	/*
	 * The daemon restarts this unit when it stops.  An earlier version,
	 * which has no record of mount points, needs PartOf= instead.
	 * Requires= would let a service start a daemon that the operator
	 * has stopped.
	 */
	fprintf(f,
	    "DefaultDependencies=no\nStartLimitIntervalSec=0\n"
	    "%sAfter=clusterd.service\n"
	    "Wants=" ORDER_UNIT
	    ".service\nBefore=umount.target\nConflicts=umount.target\n\n"
	    "[Mount]\nWhat=%s:%s\nType=clusterd\nTimeoutSec=infinity\n"
	    "LazyUnmount=%s\nWhere=",
	    points->node == 0 && cover_outlasts_unmount(dir) ?
		"PartOf=clusterd.service\n" :
		"",
	    fs->name, points->cluster, fs->name,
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

static bool
is_witness(void)
{
	struct stat st;

	return lstat(WITNESS_ENABLED, &st) == 0 &&
	    lstat(DAEMON_ENABLED, &st) == -1;
}

/*
 * Gets the mount points of the revision in force.  Those of the file count too
 * while no daemon runs, because the next one starts with the file; then the
 * file is returned.  "serve" counts from either.
 */
static struct conf *
find_mount_points(struct mount_points *points, const char *file, int action)
{
	static struct conf_errors errs;
	bool absent = access(file, F_OK) == -1 && errno == ENOENT, recorded;
	char *text = NULL;
	struct conf *c;
	size_t len = 0;

	if (action != 'u' && (absent || is_witness()))
		return NULL;
	recorded = mount_points_read(points, file);
	if (absent ||
	    (recorded && action != 's' &&
		access(RUN_DIR "/clusterd.pid", F_OK) == 0))
		return NULL;
	if (sodium_init() == -1)
		errx(EX_FAIL, "libsodium cannot be used");
	c = conf_load(file, &errs, &text, &len);
	freezero(text, len);
	if (c != NULL)
		mount_points_add(points, c);
	else if (!recorded)
		errx(EX_FAIL, "%s cannot be used: clusterd -n says why", file);
	return c;
}

/* Until the runner replaces a deleted record, the file stands in for it. */
static struct conf *
load_unrecorded(const char *file)
{
	static struct conf_errors errs;
	char *text = NULL;
	struct conf *c;
	size_t len = 0;

	if (access(SERVICE_RECORD, F_OK) == 0 ||
	    access(SERVICE_IN_FORCE, F_OK) == -1 || sodium_init() == -1)
		return NULL;
	c = conf_load(file, &errs, &text, &len);
	freezero(text, len);
	return c;
}

/* The recorded services come first, so their guards win.  c may be NULL. */
static bool
write_guards(const struct mount_points *points, const struct conf *c)
{
	static struct service_list recorded;
	bool ok = service_read_record(&recorded);

	for (unsigned i = 0; i < recorded.n; i++)
		ok = guard_write(&recorded.v[i], points) && ok;
	for (unsigned i = 0; c != NULL && i < c->nservices; i++)
		ok = guard_write(&c->services[i], points) && ok;
	if (!ok)
		warn("a service has no guard");
	return ok;
}

static int
each_volume(const char *file, int action, const char *unitdir)
{
	static struct mount_points points;
	const struct conf_fs *fs;
	char dir[PATH_MAX];
	struct conf *c = find_mount_points(&points, file, action);
	int status = 0;

	if (action == 'g' && c == NULL)
		c = load_unrecorded(file);
	if (action == 'g' &&
	    (points.cluster[0] != '\0' || c != NULL ||
		access(SERVICE_RECORD, F_OK) == 0) &&
	    chdir(unitdir) == -1)
		err(EX_FAIL, "%s", unitdir);
	if (action == 'g' && !write_guards(&points, c))
		status = EX_FAIL;
	conf_free(c);
	if (action == 's')
		return !points.serves;
	for (fs = points.fs; fs < points.fs + points.n; fs++) {
		cover_resolve(fs->mount, dir);
		if (action == 'g') {
			write_units(&points, fs);
			want_cover_unit();
		} else if (action == 'u') {
			(void)unit_cancel(dir);
			cover_remove(dir, true);
		} else if (action == 'r') {
			if (cover_top(dir) == TOP_VOLUME &&
			    !unit_restart(dir, 0, false))
				status = EX_FAIL;
		} else if (cover_put(fs, true) == COVER_FAILED) {
			warn("%s cannot be protected from writes", fs->mount);
			status = EX_FAIL;
		}
	}
	if (action == 'u')
		mount_points_remove(file);
	if (action == 'u' && strcmp(file, CONF_FILE) == 0)
		(void)unlink(SERVICE_RECORD);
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
	snprintf(request, sizeof(request), VOLUME_REQUEST, RUN_DIR, name + 1);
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

	setproctitle_init(argc, argv, environ);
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
	while ((ch = getopt(argc, argv, "cf:g:rsu")) != -1) {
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
	/* A service that waits for a killed mount cannot be stopped. */
	if (action == 'r') {
		freezer_kill_guests(NULL);
		fuse_abort_killed(HOLD_DIR);
		service_cut_all();
	}
	return each_volume(file, action, unitdir);
}
