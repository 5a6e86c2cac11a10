/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The options of mount.gfs: its own, the generic ones, and the rest. */

#include <err.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/usage.h"
#include "host/volume_id.h"
#include "ipc/hold_file.h"
#include "ipc/mount_check.h"
#include "mount_opts.h"

/* Options that mount(8) and fstab(5) use and that need nothing from us. */
static const char *const ignored[] = { "defaults", "auto", "noauto", "nouser",
	"nousers", "noowner", "nogroup", "_netdev", "nofail", "lazytime",
	"nolazytime", "mand", "nomand", "iversion", "noiversion", "silent",
	"loud", "seclabel", "data=ordered", "acl", "noacl", "localcaching",
	"errors=withdraw" };

/* Options of the kernel's gfs2.  Those without a sentence change nothing here. */
static const struct {
	const char *word; /* with "=" at its end: and any value */
	const char *why;  /* it is refused */
} gfs2[] = {
	{ "barrier", NULL },
	{ "nobarrier", NULL },
	{ "rgrplvb", NULL },
	{ "norgrplvb", NULL },
	{ "loccookie", NULL },
	{ "noloccookie", NULL },
	{ "data=writeback", NULL },
	{ "debug", NULL },
	{ "nodebug", NULL },
	{ "nosuiddir", NULL },
	{ "upgrade", NULL },
	{ "ignore_local_fs", NULL },
	{ "hostdata=", NULL },
	{ "statfs_quantum=", NULL },
	{ "statfs_percent=", NULL },
	{ "quota_quantum=", NULL },
	{ "quota=", "the value must be on, quiet, account or off" },
	{ "data=", "the value must be ordered or writeback" },
	{ "errors=", "an error stops only this mount, never the machine" },
	{ "suiddir", "a new file is always owned by its creator" },
	{ "meta",
	    "the meta file system cannot be mounted; gfs2_edit shows them" },
};

/* ... and those that the kernel enforces. */
static const char *const kernel[] = { "exec", "noexec", "suid", "nosuid", "dev",
	"nodev", "symfollow", "nosymfollow", "sync", "async", "dirsync" };

/* Those that let users mount, and what they imply for mount(8). */
static const struct {
	const char *word, *implies;
} for_users[] = {
	{ "user", "noexec,nosuid,nodev" },
	{ "users", "noexec,nosuid,nodev" },
	{ "owner", "nosuid,nodev" },
	{ "group", "nosuid,nodev" },
};

const char *const mount_label_keys[MOUNT_LABELS] = {
	[MOUNT_CONTEXT] = "context",
	[MOUNT_FSCONTEXT] = "fscontext",
	[MOUNT_DEFCONTEXT] = "defcontext",
	[MOUNT_ROOTCONTEXT] = "rootcontext",
};

static bool
listed(const char *word, const char *const *list, size_t n)
{
	for (size_t i = 0; i < n; i++)
		if (strcmp(word, list[i]) == 0)
			return true;
	return false;
}

static bool
store(char *dst, size_t size, const char *key, const char *value)
{
	memset(dst, 0, size); /* a remount compares all bytes */
	if (*value != '\0' && strlcpy(dst, value, size) < size)
		return true;
	warnx("option %s: its value is %s", key,
	    *value == '\0' ? "missing" : "too long");
	return false;
}

static bool
seconds(uint64_t *us, const char *key, const char *value, int least)
{
	const char *error;

	*us = (uint64_t)strtonum(value, least, 3600, &error) * 1000000;
	if (error != NULL)
		warnx("option %s: \"%s\" is not a number of seconds from %d to "
		      "3600",
		    key, value, least);
	return error == NULL;
}

static bool
megabytes(size_t *bytes, const char *key, const char *value)
{
	const char *error;

	*bytes =
	    (size_t)strtonum(value, MOUNT_CACHE_MIN, MOUNT_CACHE_MAX, &error)
	    << 20;
	if (error != NULL)
		warnx("option %s: \"%s\" is not a number of megabytes from %d "
		      "to %d",
		    key, value, MOUNT_CACHE_MIN, MOUNT_CACHE_MAX);
	return error == NULL;
}

static bool
one_value(struct mount_opts *o, const char *key, const char *value)
{
	for (size_t i = 0; i < MOUNT_LABELS; i++)
		if (strcmp(key, mount_label_keys[i]) == 0)
			return store(o->label[i], sizeof(o->label[i]), key,
			    value);
	if (strcmp(key, "lockproto") == 0) {
		if (strcmp(value, "lock_nolock") == 0 ||
		    strcmp(value, "lock_dlm") == 0)
			return store(o->lockproto, sizeof(o->lockproto), key,
			    value);
		warnx("option lockproto: \"%s\" is neither lock_nolock nor "
		      "lock_dlm",
		    value);
		return false;
	}
	if (strcmp(key, "lookupcache") == 0) {
		o->no_names = strcmp(value, "none") == 0;
		if (o->no_names || strcmp(value, "all") == 0)
			return true;
		warnx("option lookupcache: \"%s\" is neither all nor none",
		    value);
		return false;
	}
	if (strcmp(key, "pagecache") == 0) {
		o->caches_writes = strcmp(value, "all") == 0;
		o->caches_reads =
		    o->caches_writes || strcmp(value, "read") == 0;
		if (o->caches_reads || strcmp(value, "none") == 0)
			return true;
		warnx("option pagecache: \"%s\" is not none, read or all",
		    value);
		return false;
	}
	if (strcmp(key, "announce") == 0) {
		o->background = strcmp(value, "background") == 0;
		if (o->background || strcmp(value, "wait") == 0)
			return true;
		warnx("option announce: \"%s\" is neither wait nor background",
		    value);
		return false;
	}
	if (strcmp(key, "syncfs") == 0) {
		o->fuseblk = strcmp(value, "fuseblk") == 0;
		o->no_syncfs = strcmp(value, "off") == 0;
		if (o->fuseblk || o->no_syncfs || strcmp(value, "auto") == 0)
			return true;
		warnx("option syncfs: \"%s\" is not auto, fuseblk or off",
		    value);
		return false;
	}
	if (strcmp(key, "locktable") == 0)
		return store(o->locktable, sizeof(o->locktable), key, value);
	if (strcmp(key, "socket") == 0)
		return store(o->socket, sizeof(o->socket), key, value);
	if (strcmp(key, "user") == 0)
		return store(o->user, sizeof(o->user), key, value);
	if (strcmp(key, "commit") == 0)
		return seconds(&o->commit_us, key, value, 1);
	if (strcmp(key, "cache") == 0)
		return megabytes(&o->cache, key, value);
	if (strcmp(key, "disk_timeout") == 0)
		return seconds(&o->disk_us, key, value, 5);
	if (strncasecmp(key, "x-", 2) == 0 || strcmp(key, "comment") == 0 ||
	    strcmp(key, "uhelper") == 0)
		return true;
	warnx("option %s is not known; see mount.gfs(8)", key);
	return false;
}

/* Those that mount(8) would note for umount(8), did we not do it. */
static void
note_for_umount(struct mount_opts *o, const char *word)
{
	size_t len = strlen(o->tab);

	if ((strcmp(word, "_netdev") == 0 || strncmp(word, "x-", 2) == 0) &&
	    strchr(word, ',') == NULL &&
	    len + strlen(word) + 2 <= sizeof(o->tab))
		snprintf(o->tab + len, sizeof(o->tab) - len, ",%s", word);
}

/* The last one counts, as for mount(8). */
static bool
time_option(struct mount_opts *o, const char *word)
{
	static const struct {
		const char *word;
		bool none, strict;
	} files[] = { { "noatime", true, false }, { "atime", false, false },
		{ "relatime", false, false }, { "norelatime", false, false },
		{ "strictatime", false, true },
		{ "nostrictatime", false, false } };

	for (size_t i = 0; i < NITEMS(files); i++)
		if (strcmp(word, files[i].word) == 0) {
			o->noatime = files[i].none;
			o->strictatime = files[i].strict;
			return true;
		}
	if (strcmp(word, "nodiratime") != 0 && strcmp(word, "diratime") != 0)
		return false;
	o->nodiratime = word[0] == 'n';
	return true;
}

static bool
quota_option(struct mount_opts *o, const char *word)
{
	static const struct {
		const char *word;
		enum gfs_quota how;
	} words[] = { { "quota", GFS_QUOTA_ON }, { "quota=on", GFS_QUOTA_ON },
		{ "quota=quiet", GFS_QUOTA_QUIET },
		{ "quota=account", GFS_QUOTA_ACCOUNT },
		{ "quota=off", GFS_QUOTA_OFF }, { "noquota", GFS_QUOTA_OFF } };

	for (size_t i = 0; i < NITEMS(words); i++)
		if (strcmp(word, words[i].word) == 0) {
			o->quota = words[i].how;
			return true;
		}
	return false;
}

/* Whether it is an option of gfs2; *ok: and does no harm. */
static bool
gfs2_option(const char *word, bool *ok)
{
	for (size_t i = 0; i < NITEMS(gfs2); i++) {
		size_t len = strlen(gfs2[i].word);

		if (gfs2[i].word[len - 1] == '=' ?
			strncmp(word, gfs2[i].word, len) != 0 :
			strcmp(word, gfs2[i].word) != 0)
			continue;
		*ok = gfs2[i].why == NULL;
		if (!*ok)
			warnx("option %s: %s", word, gfs2[i].why);
		return true;
	}
	return false;
}

static bool
to_kernel(struct mount_opts *o, const char *words)
{
	if (strlcat(o->fuse, ",", sizeof(o->fuse)) < sizeof(o->fuse) &&
	    strlcat(o->fuse, words, sizeof(o->fuse)) < sizeof(o->fuse))
		return true;
	warnx("too many options");
	return false;
}

/* Whether it is one of for_users; *ok: and the caller is root all the same. */
static bool
users_option(struct mount_opts *o, const char *word, bool *ok)
{
	for (size_t i = 0; i < NITEMS(for_users); i++) {
		if (strcmp(word, for_users[i].word) != 0)
			continue;
		if (geteuid() != 0)
			warnx("option %s: only root can mount a volume", word);
		*ok = geteuid() == 0 && to_kernel(o, for_users[i].implies);
		return true;
	}
	return false;
}

static bool
one_option(struct mount_opts *o, char *word)
{
	bool ok = true;
	char *eq;

	note_for_umount(o, word);
	if (strcmp(word, "sync") == 0 || strcmp(word, "async") == 0)
		o->sync = word[0] == 's';
	o->dirsync |= strcmp(word, "dirsync") == 0;
	if (strcmp(word, "ro") == 0 || strcmp(word, "rw") == 0)
		o->readonly = word[1] == 'o' || o->spectator;
	else if (strcmp(word, "spectator") == 0 ||
	    strcmp(word, "norecovery") == 0)
		o->readonly = o->spectator = true;
	else if (strcmp(word, "localflocks") == 0)
		o->localflocks = true;
	else if (strcmp(word, "poll") == 0 || strcmp(word, "nopoll") == 0)
		o->no_poll = word[0] == 'n';
	else if (strcmp(word, "spool") == 0 || strcmp(word, "nospool") == 0)
		o->spool = word[0] == 's';
	else if (strcmp(word, "discard") == 0)
		o->discard = true;
	else if (strcmp(word, "nodiscard") == 0)
		o->discard = false;
	else if (strcmp(word, MOUNT_CONFIGURED) == 0)
		o->configured = true;
	else if (strcmp(word, "foreground") == 0)
		o->foreground = true;
	else if (time_option(o, word) || quota_option(o, word))
		return true;
	else if (listed(word, kernel, NITEMS(kernel)))
		return to_kernel(o, word);
	else if (!listed(word, ignored, NITEMS(ignored)) &&
	    !users_option(o, word, &ok) && !gfs2_option(word, &ok)) {
		eq = strchr(word, '=');
		if (eq != NULL)
			*eq++ = '\0';
		return one_value(o, word, eq == NULL ? "" : eq);
	}
	return ok;
}

/*
 * As strsep(3) with commas, but those between double quotes belong to the word, which
 * loses the quotes.  NULL and a sentence: one is missing.
 */
static char *
next_word(char **list)
{
	char *word = *list, *from = word, *to = word;
	bool quoted = false;

	for (; *from != '\0' && (quoted || *from != ','); from++)
		if (*from == '"')
			quoted = !quoted;
		else
			*to++ = *from;
	*list = *from == '\0' ? NULL : from + 1;
	*to = '\0';
	if (!quoted)
		return word;
	warnx("option %s: the closing quote is missing", word);
	return NULL;
}

bool
mount_opts_add(struct mount_opts *o, const char *text)
{
	char *copy, *list, *word;
	bool ok = true;

	/* The original is what ps(1) shows. */
	copy = list = strdup(text);
	if (copy == NULL) {
		warnx("out of memory");
		return false;
	}
	while (ok && list != NULL) {
		word = next_word(&list);
		ok = word != NULL && (*word == '\0' || one_option(o, word));
	}
	free(copy);
	return ok;
}

static const char synopsis[] =
    "usage: mount.gfs [-dfnrsv] [-o options] device dir\n"
    "       mount.gfs [-dfnrsv] [-o options] name [dir]\n";

static void
usage(void)
{
	fputs(synopsis, stderr);
}

void
mount_opts_init(struct mount_opts *o)
{
	memset(o, 0, sizeof(*o));
	strlcpy(o->user, MOUNT_USER, sizeof(o->user));
	o->commit_us = 1000000;
	/* The default of a local file system; nosuid, nodev take it back. */
	strlcpy(o->fuse, "allow_other,default_permissions,suid,dev",
	    sizeof(o->fuse));
}

bool
mount_opts_parse(struct mount_opts *o, int argc, char **argv)
{
	static char device[PATH_MAX];
	int ch;

	handle_help(synopsis, "mount.gfs", argc, argv);
	mount_opts_init(o);
	if (argc == 2 &&
	    strncmp(argv[1], MOUNT_CHECK, strlen(MOUNT_CHECK)) == 0)
		exit(mount_opts_add(o, argv[1] + strlen(MOUNT_CHECK)) ?
			0 :
			MOUNT_CHECK_BAD);
	/* mount(8) puts the two names before the options. */
	while ((ch = getopt(argc, argv, MOUNT_GFS_FLAGS)) != -1) {
		switch (ch) {
		case 'd':
			o->foreground = true;
			break;
		case 'f':
			o->fake = true;
			break;
		case 'r':
			o->again = true;
			break;
		case 'n':
		case 's':
		case 't':
			break;
		case 'v':
			o->verbose = true;
			break;
		case 'o':
			if (!mount_opts_add(o, optarg))
				return false;
			break;
		default:
			usage();
			return false;
		}
	}
	if (argc - optind != 2) {
		usage();
		return false;
	}
	/* Whoever mounts again waits for the command. */
	if (o->again)
		o->foreground = false;
	/* What begins with / stays: /dev/mapper has better names than /dev. */
	o->device = argv[optind][0] == '/' || volume_is_tag(argv[optind]) ?
	    NULL :
	    realpath(argv[optind], device);
	if (o->device == NULL)
		o->device = argv[optind];
	if (realpath(argv[optind + 1], o->dir) == NULL &&
	    strlcpy(o->dir, argv[optind + 1], sizeof(o->dir)) >=
		sizeof(o->dir)) {
		warnx("%s: too long", argv[optind + 1]);
		return false;
	}
	return true;
}
