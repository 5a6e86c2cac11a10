/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * mount(8) repeats the options of fstab(5) or of the mount table before those
 * of the user.  So an option of the server is accepted if the server's own
 * command line has the same effect.
 */

#include <sys/mount.h>

#include <err.h>
#include <errno.h>
#include <libmount/libmount.h>
#include <stddef.h>
#include <unistd.h>

#include "host/procfs.h"
#include "libgfs/tools/mount_lockfile.h"
#include "mount_flags.h"
#include "mount_opts.h"
#include "mount_gfs.h"

enum {
	EX_USAGE_MOUNT = 1,
	EX_FAIL = 32,
	ARGS_MAX = 16384
};

/* These flags stand for options of the server, and never change. */
#define SERVER_FLAGS                                                           \
	(MS_NOATIME | MS_NODIRATIME | MS_RELATIME | MS_STRICTATIME |           \
	    MS_SYNCHRONOUS)

#define FIELD(f)                                                               \
	offsetof(struct mount_opts, f), sizeof(((struct mount_opts *)0)->f)

static const struct {
	const char *name;
	size_t at, size;
} fixed[] = {
	{ "spectator", FIELD(spectator) },
	{ "sync", FIELD(sync) },
	{ "dirsync", FIELD(dirsync) },
	{ "noatime", FIELD(noatime) },
	{ "nodiratime", FIELD(nodiratime) },
	{ "strictatime", FIELD(strictatime) },
	{ "discard", FIELD(discard) },
	{ "quota", FIELD(quota) },
	{ "syncfs", FIELD(fuseblk) },
	{ "syncfs", FIELD(no_syncfs) },
	{ "poll", FIELD(no_poll) },
	{ "lookupcache", FIELD(no_names) },
	{ "pagecache", FIELD(caches_reads) },
	{ "pagecache", FIELD(caches_writes) },
	{ "announce", FIELD(background) },
	{ "spool", FIELD(spool) },
	{ "localflocks", FIELD(localflocks) },
	{ "lockproto", FIELD(lockproto) },
	{ "locktable", FIELD(locktable) },
	{ "socket", FIELD(socket) },
	{ "user", FIELD(user) },
	{ "commit", FIELD(commit_us) },
	{ "cache", FIELD(cache) },
	{ "disk_timeout", FIELD(disk_us) },
	{ "context", FIELD(label) },
};

struct arguments {
	char options[ARGS_MAX]; /* all of -o, with a comma before each */
	bool fake, wrong;
};

/* Leaves optind at the first operand. */
static void
parse_arguments(struct arguments *a, int argc, char **argv)
{
	int ch;

	memset(a, 0, sizeof(*a));
	optind = opterr = 0;
	while ((ch = getopt(argc, argv, MOUNT_GFS_FLAGS)) != -1) {
		a->fake |= ch == 'f';
		a->wrong |= ch == '?';
		if (ch != 'o')
			continue;
		(void)strlcat(a->options, ",", ARGS_MAX);
		a->wrong |= strlcat(a->options, optarg, ARGS_MAX) >= ARGS_MAX;
	}
	opterr = 1;
}

/* The defaults stand in if the server's command line cannot be read. */
static void
read_server_options(const struct procfs_volume *m, struct mount_opts *o)
{
	static struct arguments a;
	static char text[ARGS_MAX];
	struct hold_record w = { 0 };
	struct hold h = { .fd = -1 };
	char *argv[64] = { NULL };
	struct stat st;
	FILE *f = NULL;
	int argc = 0;
	size_t n;

	mount_opts_init(o);
	if (stat(m->source, &st) == 0)
		hold_find(&h, &st);
	if (!hold_is_free(&h) && hold_read(&h, &w) && w.dev == m->dev)
		f = procfs_open(w.pid, "cmdline");
	hold_close(&h, false);
	if (f == NULL)
		return;
	n = fread(text, 1, sizeof(text) - 1, f);
	(void)fclose(f);
	for (char *p = text; p < text + n && argc < (int)NITEMS(argv) - 1;
	     p += strlen(p) + 1)
		argv[argc++] = p;
	parse_arguments(&a, argc, argv);
	(void)mount_opts_add(o, a.options);
}

/* Adds all but the words that the mount table has, or that are mount(8)'s. */
static bool
add_new_options(struct mount_opts *o, char *options, const char *shown)
{
	char known[ARGS_MAX], word[ARGS_MAX], *name, *value;
	size_t len, value_len;

	snprintf(known, sizeof(known), ",%s,remount,bind,helper=gfs,", shown);
	while (mnt_optstr_next_option(&options, &name, &len, &value,
		   &value_len) == 0) {
		if (value != NULL)
			len += 1 + value_len;
		snprintf(word, sizeof(word), ",%.*s,", (int)len, name);
		if (strstr(known, word) == NULL && !mount_opts_add(o, word))
			return false;
	}
	return true;
}

static int
refuse_option(const char *dir, const char *option)
{
	warnx("%s: a remount cannot change the option %s: unmount the volume, "
	      "and mount it again",
	    dir, option);
	return EX_FAIL;
}

static int
remount_volume(const char *dir, const struct procfs_volume *m,
    struct arguments *a, const char *shown)
{
	static struct mount_opts was, now;
	unsigned long flags = mount_parse_flags(a->options),
		      before = mount_parse_flags(shown);

	read_server_options(m, &was);
	now = was;
	if (!add_new_options(&now, a->options, shown))
		return EX_USAGE_MOUNT;
	for (size_t i = 0; i < NITEMS(fixed); i++)
		if (memcmp((char *)&was + fixed[i].at,
			(char *)&now + fixed[i].at, fixed[i].size) != 0)
			return refuse_option(dir, fixed[i].name);
	/* mount(8) passes rw with spectator, as it does for the first mount. */
	if (mnt_optstr_get_option(a->options, "spectator", NULL, NULL) == 0 ||
	    mnt_optstr_get_option(a->options, "norecovery", NULL, NULL) == 0)
		flags |= MS_RDONLY;
	if ((before & ~flags & MS_RDONLY) != 0 &&
	    (was.readonly || mount_commit(dir) == EROFS))
		return refuse_option(dir, "ro of the first mount");
	/* Without a flag for access times the kernel keeps the present ones. */
	flags =
	    (flags & ~(unsigned long)SERVER_FLAGS) | (before & MS_SYNCHRONOUS);
	return a->fake || mount_set_flags(dir, flags) ? 0 : EX_FAIL;
}

int
mount_remount(int argc, char **argv)
{
	static struct arguments a;
	static char real[PATH_MAX];
	char *dir, *shown = NULL;
	struct procfs_volume m;
	int code;

	parse_arguments(&a, argc, argv);
	dir = argc - optind == 2 ? argv[optind + 1] : NULL;
	optind = 0;
	/* mount_opts_parse() reports a wrong command line. */
	if (dir == NULL || a.wrong ||
	    (mount_parse_flags(a.options) & MS_REMOUNT) == 0)
		return -1;
	/* Try the name as given first: realpath(3) blocks on a hung mount. */
	if (!procfs_find_volume(dir, VOLUME_FUSE, NULL) &&
	    realpath(dir, real) != NULL)
		dir = real;
	if (!procfs_find_volume(dir, VOLUME_FUSE, &m) ||
	    (shown = mount_shown_options(dir)) == NULL) {
		warnx("%s: no volume is mounted there", dir);
		return EX_FAIL;
	}
	code = remount_volume(dir, &m, &a, shown);
	free(shown);
	return code;
}
