/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * gfs scrub: checks mounted volumes.  A signal simply ends the program: the
 * mount ends the scrub when its directory is closed.
 */

#include <sys/random.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#include <err.h>
#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "host/procfs.h"
#include "libgfs/check/scrub.h"
#include "libgfs/fuse/ctl.h"
#include "libgfs/tools/bar.h"
#include "libgfs/tools/tool.h"
#include "gfs_cmd.h"

enum {
	EXIT_DAMAGED = 4, /* as in fsck(8) */
	PERCENT = 20,
	MEMORY_MB = 256,
	PART = 16384
};

struct job {
	struct scrub_options o;
	const char *name;
	char *device;
	int fd;
	bool verbose;
	struct bar bar;
	uint64_t inodes; /* of the volume, when the scrub began */
};

static int
call_mount(void *arg, struct scrub_call *c)
{
	const struct job *j = arg;

	return ioctl(j->fd, GFS_CTL_SCRUB, c) == -1 ? errno : 0;
}

static void
print_damage(void *arg, const struct scrub_damage *d)
{
	struct job *j = arg;

	bar_clear(&j->bar);
	printf("%s: ", j->name);
	if (d->inode != 0)
		printf("inode %llu: ", (unsigned long long)d->inode);
	printf("block %llu: %s\n", (unsigned long long)d->blkno, d->what);
	(void)fflush(stdout);
}

static void
print_progress(void *arg, const struct scrub_result *r)
{
	struct job *j = arg;

	if (!j->verbose)
		return;
	bar_clear(&j->bar);
	printf("%s: pass %u: %llu inodes, %llu skipped, %u groups undecided\n",
	    j->name, r->passes, (unsigned long long)r->inodes,
	    (unsigned long long)r->skipped, r->undecided);
	(void)fflush(stdout);
}

/* Inodes count too, because a few groups may hold all of them. */
static void
show_bar(void *arg, const struct scrub_result *r, uint32_t done,
    uint32_t groups)
{
	struct job *j = arg;

	bar_show(&j->bar, "pass", r->passes, r->inodes + done,
	    j->inodes + groups);
}

static const char *
explain_error(int error)
{
	switch (error) {
	case ENOTTY:
	case EINVAL:
		return "not mounted with this version of mount.gfs";
	case EPERM:
		return "only root may do this";
	case EBUSY:
		return "another scrub is checking the volume, on this node or "
		       "another: wait for it, or stop it";
	case EMEDIUMTYPE:
		return "its journals were replayed in memory only: check the "
		       "device with fsck.gfs -n";
	case ENXIO:
		return "the name of its device now leads to another disk or "
		       "file: mount the volume again";
	case ETIMEDOUT:
		return "another node does not release the index of resource "
		       "groups: see clustershell -c health on every node";
	case EIO:
	case ENODATA:
	case EILSEQ:
	case ENOLINK:
	case EREMOTEIO:
		return "the device cannot be read, or the mount has withdrawn; "
		       "the scrub is incomplete: see the system's log";
	default:
		return strerror(error);
	}
}

/* Prints the verdict, and has the mount log it. */
static int
report_verdict(struct job *j, const struct scrub_result *r)
{
	struct scrub_call c = { .op = SCRUB_LOG };

	if (r->damaged > 0)
		(void)snprintf(c.text, sizeof(c.text),
		    "damaged in %llu or more places: unmount the volume on all "
		    "nodes, then run fsck.gfs",
		    (unsigned long long)r->damaged);
	else if (r->undecided > 0)
		(void)snprintf(c.text, sizeof(c.text),
		    "no damage found in %llu inodes; %u resource groups are "
		    "undecided: scrub again when the volume is quieter",
		    (unsigned long long)(r->inodes -
			MIN(r->inodes, r->skipped)),
		    r->undecided);
	else
		(void)snprintf(c.text, sizeof(c.text),
		    "no damage in %llu inodes", (unsigned long long)r->inodes);
	printf("%s: %s\n", j->name, c.text);
	(void)call_mount(j, &c);
	return r->damaged > 0 ? EXIT_DAMAGED : 0;
}

static int
scrub_main(struct tool *tool, void *arg)
{
	struct job *j = arg;
	struct scrub_result r;
	int error = dev_open(tool->env, j->device, -1, true, &j->o.dev);

	if (error != 0) {
		warnx("%s: %s: %s", j->name, j->device,
		    error == EACCES ? explain_error(EPERM) : strerror(error));
		return 1;
	}
	j->o.env = tool->env;
	error = scrub_run(&j->o, &r);
	bar_clear(&j->bar);
	dev_close(j->o.dev);
	if (r.unreadable != 0)
		warnx(
		    "%s: block %llu cannot be read, so the scrub is incomplete: "
		    "see \"Disk errors\" in gfs(5)",
		    j->name, (unsigned long long)r.unreadable);
	else if (error != 0)
		warnx("%s: %s", j->name, explain_error(error));
	return error == 0 || r.damaged > 0 ? report_verdict(j, &r) : 1;
}

/* dev_identify() later confirms that the name still leads to that device. */
static char *
device_of(const struct job *j)
{
	struct procfs_mount m = { 0 };
	char *device = NULL;
	struct stat st;

	if (fstat(j->fd, &st) == -1)
		err(1, "%s", j->name);
	while (procfs_next_mount(&m))
		if (device == NULL && (m.volume & VOLUME_FUSE) != 0 &&
		    m.dev == st.st_dev)
			device = strdup(m.source);
	if (device == NULL)
		errx(1, "%s: not mounted with mount.gfs", j->name);
	return device;
}

static unsigned
parse_number(const char *text, const char *what, unsigned min, unsigned max)
{
	char *end;
	unsigned long n = strtoul(text, &end, 10);

	if (end == text || *end != '\0' || n < min || n > max)
		errx(1, "%s must be a number from %u to %u", what, min, max);
	return (unsigned)n;
}

int
cmd_scrub(int argc, char **argv)
{
	struct scrub_ops ops = { call_mount, print_damage, print_progress,
		NULL };
	struct job j = { .o = { .ops = &ops,
			     .arg = &j,
			     .percent = PERCENT,
			     .memory = (size_t)MEMORY_MB << 20,
			     .part = PART } };
	struct statvfs st;
	int ch, code;

	while ((ch = getopt(argc, argv, "m:p:v")) != -1) {
		if (ch == 'm')
			j.o.memory =
			    (size_t)parse_number(optarg, "-m", 16, 4095) << 20;
		else if (ch == 'p')
			j.o.percent = parse_number(optarg, "-p", 1, 100);
		else if (ch == 'v')
			j.verbose = true;
		else
			cmd_usage();
	}
	if (argc - optind != 1)
		cmd_usage();
	if (getrandom(&j.o.seed, sizeof(j.o.seed), 0) != sizeof(j.o.seed))
		err(1, "getrandom");
	j.name = argv[optind];
	j.fd = cmd_open_mounted(j.name, "scrub");
	j.device = device_of(&j);
	if (isatty(STDERR_FILENO) && fstatvfs(j.fd, &st) == 0) {
		j.inodes = st.f_files - st.f_ffree;
		ops.advance = show_bar;
	}
	code = tool_run(scrub_main, &j, 1);
	free(j.device);
	return code;
}
