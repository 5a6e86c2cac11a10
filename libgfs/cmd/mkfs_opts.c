/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See mkfs_opts.h.  The short options and their limits are mkfs.gfs2's. */

#include <err.h>
#include <getopt.h>
#include <limits.h>
#include <sodium.h>
#include <unistd.h>

#include "base/usage.h"
#include "libgfs/tools/sb_text.h"
#include "mkfs_opts.h"
#include "volume_name.h"

static const char synopsis[] =
    "usage: mkfs.gfs [-DKOq] [-b bytes] [-c MB] [-J MB] [-j journals] [-o options]\n"
    "                [-p lock_dlm | lock_nolock] [-r MB] [-t cluster:name] [-U uuid]\n"
    "                [--alone] [--config file] [--socket path]\n"
    "                device | name [blocks]\n"
    "options of -o: align=0|1, format=1801|1802, root_inherit_jdata,\n"
    "               sunit=bytes, swidth=bytes\n";

static void NORETURN
usage(bool asked)
{
	fputs(synopsis, asked ? stdout : stderr);
	exit(asked && fflush(stdout) == 0 ? 0 : MKFS_FAILED);
}

static void
exit_if_wrong(const char *text, const char *wrong)
{
	if (wrong != NULL)
		errx(MKFS_FAILED, "\"%s\": %s", text, wrong);
}

static uint64_t
parse_number(const char *what, const char *text, long long min, long long max)
{
	const char *wrong;
	long long n = strtonum(text, min, max, &wrong);

	if (wrong != NULL)
		errx(MKFS_FAILED,
		    "\"%s\": %s must be a number from %lld to %lld", text, what,
		    min, max);
	return (uint64_t)n;
}

static void
parse_extended(struct mkfs_opts *o, char *list)
{
	char *value, *key;

	while ((value = strsep(&list, ",")) != NULL) {
		key = strsep(&value, "=");
		if (strcmp(key, "help") == 0)
			usage(true);
		if (strcmp(key, "align") == 0)
			o->align = value == NULL ||
			    parse_number(key, value, 0, 1) != 0;
		else if (strcmp(key, "root_inherit_jdata") == 0)
			o->m.root_jdata = value == NULL ||
			    parse_number(key, value, 0, 1) != 0;
		else if (value != NULL && strcmp(key, "format") == 0)
			exit_if_wrong(value, sb_set_format(&o->m.sb, value));
		else if (value != NULL && strcmp(key, "sunit") == 0)
			o->unit = parse_number(key, value, 0, 1 << 28);
		else if (value != NULL && strcmp(key, "swidth") == 0)
			o->width = parse_number(key, value, 0, 1 << 28);
		else
			exit_if_wrong(key,
			    "-o takes align=, format=, root_inherit_jdata, sunit= and swidth=");
	}
}

/* The new volume keeps the tag by which its entry finds it. */
static void
keep_tag(struct sb *sb, const char *tag)
{
	if (strncmp(tag, "UUID=", 5) == 0)
		exit_if_wrong(tag, sb_set_uuid(sb, tag + 5));
	else if (strncmp(tag, "LABEL=", 6) == 0)
		exit_if_wrong(tag, sb_set_table(sb, tag + 6));
}

/* The operand is a volume's name or its device. */
static void
from_config(struct mkfs_opts *o, const char *file, bool uuid_given)
{
	static struct conf_errors errs;
	static char device[PATH_MAX], why[VOLUME_WHY];
	const char *operand = o->guard.device;
	const struct conf_fs *fs = NULL;
	char *text = NULL;
	struct conf *c;
	size_t len = 0;

	if (sodium_init() == -1)
		errx(MKFS_FAILED, "libsodium cannot be used");
	c = conf_load(file, &errs, &text, &len);
	freezero(text, len);
	for (unsigned i = 0; c != NULL && i < c->nfs; i++)
		if (strcmp(c->fs[i].name, operand) == 0 ||
		    (fs == NULL && access(operand, F_OK) == 0 &&
			volume_names_device(c->fs[i].device, operand)))
			fs = &c->fs[i];
	if (fs == NULL)
		errx(MKFS_FAILED,
		    "%s: no lock table is given, and %s %s: use -t CLUSTER:NAME, "
		    "or -p lock_nolock for a local volume",
		    operand, file,
		    c == NULL ? "cannot be used (see clusterd -n)" :
				"has no such volume");
	if (strchr(operand, '/') == NULL &&
	    !volume_names_device(fs->device, operand) &&
	    access(operand, F_OK) == 0 &&
	    !volume_same_device(fs->mount, operand))
		errx(MKFS_FAILED,
		    "%s is both a volume of %s and a file here: name the device",
		    operand, file);
	if (!conf_volume_find(c, fs, STATE_DIR, VOLUME_TO_FORMAT, device, why))
		errx(MKFS_FAILED,
		    "%s\nTo choose the disk yourself: mkfs.gfs -t %s:%s -j %u DEVICE",
		    why, c->cluster, fs->name, c->nnodes);
	o->guard.device = device;
	snprintf(o->m.sb.locktable, sizeof(o->m.sb.locktable), "%.32s:%.30s",
	    c->cluster, fs->name);
	if (!uuid_given || strncmp(fs->device, "UUID=", 5) != 0)
		keep_tag(&o->m.sb, fs->device);
	if (o->m.journals == 0)
		o->m.journals = fs->nnodes > 0 ? fs->nnodes : c->nnodes;
	conf_free(c);
}

/* Version 4, with random bits. */
static void
new_uuid(uint8_t uuid[16])
{
	arc4random_buf(uuid, 16);
	uuid[6] = (uuid[6] & 0x0f) | 0x40;
	uuid[8] = (uuid[8] & 0x3f) | 0x80;
}

static void
parse_option(struct mkfs_opts *o, int ch)
{
	struct mkfs *m = &o->m;

	switch (ch) {
	case 'b':
		m->sb.bsize = (uint32_t)parse_number("the block size", optarg,
		    OD_BSIZE_MIN, OD_BSIZE_MAX);
		if ((m->sb.bsize & (m->sb.bsize - 1)) != 0)
			exit_if_wrong(optarg,
			    "the block size must be a power of two");
		break;
	case 'c':
		m->quota_bytes = parse_number("-c, in MB,", optarg, 1, 64)
		    << 20;
		break;
	case 'D':
		o->debug = true;
		break;
	case 'J':
		m->journal_bytes = parse_number("-J, in MB,", optarg, 8, 1024)
		    << 20;
		break;
	case 'j':
		m->journals = (unsigned)parse_number("-j", optarg, 1, 1024);
		break;
	case 'K':
		o->discard = false;
		break;
	case 'O':
		o->confirm = false;
		break;
	case 'o':
		parse_extended(o, optarg);
		break;
	case 'p':
		exit_if_wrong(optarg, sb_set_proto(&m->sb, optarg));
		break;
	case 'q':
		o->quiet = true;
		break;
	case 'r':
		m->group_bytes = parse_number("-r, in MB,", optarg, 32, 2048)
		    << 20;
		break;
	case 'U':
		exit_if_wrong(optarg, sb_set_uuid(&m->sb, optarg));
		break;
	case 'V':
		printf("%s %s\n", getprogname(), build_version);
		exit(fflush(stdout) == 0 ? 0 : MKFS_FAILED);
	case 'A':
		o->guard.alone = true;
		break;
	case 'S':
		o->guard.socket = optarg;
		break;
	default:
		usage(ch == 'h');
	}
}

void
mkfs_opts_parse(struct mkfs_opts *o, int argc, char **argv)
{
	static const struct option longs[] = { { "alone", no_argument, NULL,
						   'A' },
		{ "config", required_argument, NULL, 'C' },
		{ "socket", required_argument, NULL, 'S' }, { 0 } };
	static char device[PATH_MAX], why[VOLUME_WHY];
	const char *table = NULL, *config = CONF_FILE;
	struct sb *sb = &o->m.sb;
	bool uuid_given = false;
	int ch;

	handle_version(getprogname(), argc, argv);
	handle_help(synopsis, "mkfs.gfs", argc, argv);
	*o = (struct mkfs_opts){ .align = true,
		.discard = true,
		.confirm = true };
	*sb = (struct sb){ .fs_format = 1802,
		.multihost = GFS2_FORMAT_MULTI,
		.lockproto = "lock_dlm" };
	o->m.quota_bytes = 1 << 20;
	o->m.group_bytes = 256 << 20;
	new_uuid(sb->uuid);
	while ((ch = getopt_long(argc, argv, "b:c:DhJ:j:KOo:p:qr:t:U:V", longs,
		    NULL)) != -1) {
		uuid_given |= ch == 'U';
		if (ch == 't')
			table = optarg;
		else if (ch == 'C')
			config = optarg;
		else
			parse_option(o, ch);
	}
	if (argc - optind < 1 || argc - optind > 2)
		usage(false);
	if (volume_resolve(argv[optind], device, why) != 0)
		errx(MKFS_FAILED, "%s", why);
	o->guard.device = device;
	if (argc - optind == 2)
		o->m.blocks = parse_number("the number of blocks",
		    argv[optind + 1], 1, LLONG_MAX);
	if ((o->unit == 0) != (o->width == 0) ||
	    (o->unit != 0 && o->width % o->unit != 0))
		errx(MKFS_FAILED,
		    "-o needs both sunit= and swidth=, a multiple of sunit");
	if (table == NULL && strcmp(sb->lockproto, "lock_dlm") == 0)
		from_config(o, config, uuid_given);
	if (table == NULL)
		table = sb->locktable;
	exit_if_wrong(table, sb_set_table(sb, table));
	o->m.journals = MAX(o->m.journals, 1u);
	o->guard.table = sb->locktable;
	o->guard.fresh = true;
}
