/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* gfs quota get, set and list. */

#include <ctype.h>
#include <err.h>
#include <errno.h>
#include <grp.h>
#include <pwd.h>
#include <stdio.h>
#include <unistd.h>

#include "gfs_cmd.h"
#include "libgfs/fuse/ctl.h"

struct args {
	struct gfs_ctl_quota q;
	bool named;	 /* -u or -g */
	bool numeric;	 /* -n */
	bool miscounted; /* one of the printed rows */
	const char *dir;
	int fd;
};

static const char *
kind_of(const struct gfs_ctl_quota *q)
{
	return (q->flags & CTL_QUOTA_GROUP) != 0 ? "group" : "user";
}

/* A name goes before a number, as in chown(1). */
static void
parse_id(struct gfs_ctl_quota *q, const char *text, bool group)
{
	const struct passwd *pw = group ? NULL : getpwnam(text);
	const struct group *gr = group ? getgrnam(text) : NULL;
	const char *error = NULL;

	q->flags |= group ? CTL_QUOTA_GROUP : 0;
	if (pw != NULL)
		q->id = pw->pw_uid;
	else if (gr != NULL)
		q->id = gr->gr_gid;
	else
		q->id = (uint32_t)strtonum(text, 0, UINT32_MAX - 1, &error);
	if (error != NULL)
		errx(1, "there is no %s \"%s\": give a name or a number",
		    kind_of(q), text);
}

/* A bare number is refused: other tools take it as bytes, KB or blocks. */
static uint64_t
parse_size(const char *text)
{
	static const char units[] = "KMGTP";
	const char *unit;
	unsigned shift;
	uint64_t n;
	char *end;

	if (strcmp(text, "0") == 0 || strcmp(text, "none") == 0)
		return 0;
	n = strtoull(text, &end, 10);
	unit =
	    *end != '\0' ? strchr(units, toupper((unsigned char)*end)) : NULL;
	if (!isdigit((unsigned char)*text) || unit == NULL || end[1] != '\0')
		errx(1,
		    "\"%s\" is not a size: write it like 500M or 20G, or none",
		    text);
	shift = 10 * (unsigned)(unit - units + 1);
	return n > UINT64_MAX >> shift ? UINT64_MAX : n << shift;
}

static void
parse_arguments(struct args *a, int argc, char **argv, const char *options)
{
	int ch;

	while ((ch = getopt(argc, argv, options)) != -1) {
		if ((ch == 'u' || ch == 'g') && !a->named) {
			parse_id(&a->q, optarg, ch == 'g');
			a->named = true;
		} else if (ch == 'l') {
			a->q.limit = parse_size(optarg);
			a->q.flags |= CTL_QUOTA_LIMIT;
		} else if (ch == 'w') {
			a->q.warn = parse_size(optarg);
			a->q.flags |= CTL_QUOTA_WARN;
		} else if (ch == 'n')
			a->numeric = true;
		else
			cmd_usage();
	}
	if (argc - optind != 1)
		cmd_usage();
	a->dir = argv[optind];
	a->fd = cmd_open_mounted(a->dir, "see or set quotas on");
}

/* False if there is no further quota. */
static bool
ask_mount(struct args *a, unsigned long request)
{
	cmd_ioctl(a->fd, a->dir, request, &a->q);
	if (a->q.error == EPERM && request == GFS_CTL_QUOTA_GET)
		errx(1, "%s: only root may see the quota of another %s", a->dir,
		    kind_of(&a->q));
	if (a->q.error == EPERM)
		errx(1, "%s: only root may do this", a->dir);
	if (a->q.error == ESRCH)
		errx(1,
		    "%s: this mount does not count usage: unmount the volume "
		    "on all nodes, run fsck.gfs -y --quota, and mount it with "
		    "quota=on",
		    a->dir);
	if (a->q.error == ERANGE)
		errx(1, "%s: the size is too large: for no limit, write none",
		    a->dir);
	if (a->q.error == ENOENT && request == GFS_CTL_QUOTA_NEXT)
		return false;
	if (a->q.error != 0)
		errx(1, "%s: %s", a->dir, strerror(a->q.error));
	return true;
}

static void
print_header(void)
{
	printf("%-5s  %-16s %12s %12s %12s  %s\n", "KIND", "NAME", "USED_KB",
	    "WARN_KB", "LIMIT_KB", "STATE");
}

static unsigned long long
to_kilobytes(uint64_t bytes)
{
	return (bytes + 1023) / 1024;
}

static void
print_row(struct args *a)
{
	const struct gfs_ctl_quota *q = &a->q;
	bool group = (q->flags & CTL_QUOTA_GROUP) != 0;
	const struct passwd *pw = a->numeric || group ? NULL : getpwuid(q->id);
	const struct group *gr = a->numeric || !group ? NULL : getgrgid(q->id);
	const char *state = "ok";
	char number[16];

	(void)snprintf(number, sizeof(number), "%u", (unsigned)q->id);
	if ((q->flags & CTL_QUOTA_MISCOUNTED) != 0) {
		a->miscounted = true;
		state = "recount";
	}
	if (q->warn != 0 && q->used > q->warn)
		state = "warning";
	if (q->limit != 0 && q->used >= q->limit)
		state = "full";
	printf("%-5s  %-16s %12llu %12llu %12llu  %s\n", kind_of(q),
	    pw != NULL	   ? pw->pw_name :
		gr != NULL ? gr->gr_name :
			     number,
	    to_kilobytes(q->used), to_kilobytes(q->warn),
	    to_kilobytes(q->limit), state);
}

static void
show_quota(struct args *a)
{
	if (!a->named)
		a->q.id = getuid();
	(void)ask_mount(a, GFS_CTL_QUOTA_GET);
	print_header();
	print_row(a);
	if (a->named)
		return;
	a->q =
	    (struct gfs_ctl_quota){ .id = getgid(), .flags = CTL_QUOTA_GROUP };
	(void)ask_mount(a, GFS_CTL_QUOTA_GET);
	print_row(a);
}

static void
set_quota(struct args *a)
{
	if (!a->named || (a->q.flags & (CTL_QUOTA_LIMIT | CTL_QUOTA_WARN)) == 0)
		cmd_usage();
	(void)ask_mount(a, GFS_CTL_QUOTA_SET);
}

static void
list_quotas(struct args *a)
{
	bool more = ask_mount(a, GFS_CTL_QUOTA_NEXT);

	print_header();
	for (; more; a->q.id++, more = ask_mount(a, GFS_CTL_QUOTA_NEXT))
		print_row(a);
	a->q = (struct gfs_ctl_quota){ .flags = CTL_QUOTA_GROUP };
	for (; ask_mount(a, GFS_CTL_QUOTA_NEXT); a->q.id++)
		print_row(a);
}

int
cmd_quota(int argc, char **argv)
{
	static const struct {
		const char *name, *options;
		void (*run)(struct args *);
	} verbs[] = { { "get", "g:nu:", show_quota },
		{ "set", "g:l:u:w:", set_quota },
		{ "list", "n", list_quotas } };
	struct args a = { .named = false };

	for (size_t i = 0; argc > 1 && i < NITEMS(verbs); i++) {
		if (strcmp(argv[1], verbs[i].name) != 0)
			continue;
		parse_arguments(&a, argc - 1, argv + 1, verbs[i].options);
		verbs[i].run(&a);
		if (a.miscounted)
			warnx("%s: usage has been negative, because files were "
			      "not counted: unmount the volume on all nodes, "
			      "and recount with fsck.gfs -y --quota",
			    a.dir);
		if (a.q.enforced == 0)
			warnx("%s: this mount does not enforce limits; the "
			      "mount option quota=on does that",
			    a.dir);
		return 0;
	}
	cmd_usage();
}
