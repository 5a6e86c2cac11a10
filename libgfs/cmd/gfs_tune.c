/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* gfs tune: shows and changes the superblock, with the options of tunegfs2. */

#include <err.h>
#include <errno.h>
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <sysexits.h>

#include "base/usage.h"
#include "libgfs/format/layout.h"
#include "libgfs/tools/guard.h"
#include "libgfs/tools/sb_text.h"
#include "gfs_cmd.h"

/* NULL: unchanged. */
struct tune {
	struct guard_opts guard;
	const char *proto, *table, *uuid, *format;
};

static char why[GUARD_WHY];

/* NULL, or what is wrong. */
static const char *
change_superblock(const struct tune *t, struct sb *sb)
{
	uint32_t format = sb->fs_format;
	const char *wrong = NULL;

	/* Only a complete check may remove the mark. */
	if (strncmp(sb->lockproto, "fsck_", 5) == 0)
		return SB_MARKED_TEXT;
	if (t->proto != NULL)
		wrong = sb_set_proto(sb, t->proto);
	else if (strncmp(sb->lockproto, "lock_", 5) != 0)
		wrong =
		    "the lock protocol is damaged: set it with -o lockproto=";
	if (wrong == NULL && (t->proto != NULL || t->table != NULL))
		wrong = sb_set_table(sb,
		    t->table != NULL ? t->table : sb->locktable);
	if (wrong == NULL && t->uuid != NULL)
		wrong = sb_set_uuid(sb, t->uuid);
	if (wrong == NULL && t->format != NULL)
		wrong = sb_set_format(sb, t->format);
	if (wrong == NULL && sb->fs_format < format)
		wrong =
		    "the format cannot go back: the volume may hold trusted.* "
		    "attributes";
	return wrong;
}

static int
tune_volume(struct tool *tool, void *arg)
{
	const struct tune *t = arg;
	const char *wrong = NULL;
	int status = EX_IOERR;
	struct guard *g;
	struct sb sb;
	sigset_t all;

	if (guard_open(tool, &t->guard, &g, why, sizeof(why)) != 0)
		wrong = why;
	else if (guard_sb(g) == NULL)
		wrong = "not a GFS2 volume, or its superblock is damaged";
	else {
		sb = *guard_sb(g);
		if ((wrong = change_superblock(t, &sb)) != NULL)
			status = EX_DATAERR;
	}
	/* An interruption from here on would leave the volume marked. */
	sigfillset(&all);
	sigprocmask(SIG_BLOCK, &all, NULL);
	if (wrong == NULL &&
	    (guard_begin(g, why, sizeof(why)) != 0 ||
		guard_end(g, &sb, why, sizeof(why)) != 0))
		wrong = why;
	if (wrong != NULL)
		warnx("%s: %s", t->guard.device, wrong);
	guard_close(g);
	return wrong != NULL ? status : 0;
}

static void
mount_options(struct tune *t, char *list)
{
	char *value, *key;

	while ((value = strsep(&list, ",")) != NULL) {
		key = strsep(&value, "=");
		if (value != NULL && strcmp(key, "lockproto") == 0)
			t->proto = value;
		else if (value != NULL && strcmp(key, "locktable") == 0)
			t->table = value;
		else
			errx(1,
			    "\"%s\": -o takes lockproto= and locktable=", key);
	}
}

/* Scripts that call tunegfs2 expect its statuses; gfs(8) has only 1. */
static int
map_status(int status)
{
	return strcmp(getprogname(), "tunegfs2") == 0 ? status : 1;
}

int
cmd_tune(int argc, char **argv)
{
	static const struct option longs[] = { { "alone", no_argument, NULL,
						   'A' },
		{ "socket", required_argument, NULL, 'S' }, { 0 } };
	struct tune t = { .proto = NULL };
	bool list = false, changes = false;
	int ch, status;

	while (
	    (ch = getopt_long(argc, argv, "hL:lo:r:U:V", longs, NULL)) != -1) {
		changes |= strchr("LorU", ch) != NULL;
		switch (ch) {
		case 'L':
			t.table = optarg;
			break;
		case 'l':
			list = true;
			break;
		case 'o':
			mount_options(&t, optarg);
			break;
		case 'r':
			t.format = optarg;
			break;
		case 'U':
			t.uuid = optarg;
			break;
		case 'V':
			printf("%s %s\n", getprogname(), build_version);
			return 0;
		case 'A':
			t.guard.alone = true;
			break;
		case 'S':
			t.guard.socket = optarg;
			break;
		case 'h':
			cmd_help();
		default:
			cmd_usage();
		}
	}
	if (argc - optind != 1 || (!list && !changes))
		cmd_usage();
	t.guard.device = cmd_resolve(argv[optind]);
	t.guard.fresh =
	    true; /* tune_volume() refuses a device without a superblock */
	if (changes && (status = tool_run(tune_volume, &t, 1)) != 0)
		return map_status(status);
	return list ? cmd_show(t.guard.device, false) : 0;
}
