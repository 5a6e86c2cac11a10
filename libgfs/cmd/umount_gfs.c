/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * umount.gfs, the helper that umount(8) calls.  The server writes its remaining
 * data only after umount(2) has returned.  This program waits for that, so that
 * the disk can be removed afterwards.
 */

#include <sys/mount.h>
#include <sys/utsname.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/compat_linux.h"
#include "base/usage.h"
#include "process/std_fds.h"
#include "host/fuse_abort.h"
#include "host/procfs.h"
#include "mount_claim.h"
#include "mount_flags.h"
#include "libgfs/tools/mount_lockfile.h"
#include "mount_tab.h"
#include "volume_name.h"

/* Exit codes of umount(8). */
enum {
	EX_USAGE_UMOUNT = 1,
	EX_FAIL = 32
};

#define PAUSE_MS   10
#define REPORT_MS  5000
#define STALLS_MAX 6 /* consecutive reports without progress */
/* How long the server may take to notice the unmount. */
#define NOTICE_MS      10000
#define NOTICE_LAZY_MS 1000

struct options {
	bool lazy, force, keep_tab, readonly;
	const char *namespace;
};

static volatile sig_atomic_t interrupted;

static void
on_signal(int sig)
{
	interrupted = 1;
}

static const char synopsis[] =
    "usage: umount.gfs [-flnrv] [-N namespace] dir\n";

static void NORETURN
usage(void)
{
	fputs(synopsis, stderr);
	exit(EX_USAGE_UMOUNT);
}

/* A counter of the mount's process in /proc/PID/io. */
static unsigned long long
read_counter(int pid, const char *name)
{
	int64_t bytes = pid > 0 ? procfs_number(pid, "io", name) : 0;

	return (unsigned long long)MAX(bytes, 0);
}

static unsigned long long
written_mb(int pid)
{
	return read_counter(pid, "write_bytes:") / 1000000;
}

static enum hold_writes
read_writes(const struct hold *h)
{
	uint8_t writes = HOLD_WRITES_FINE;

	(void)!pread(h->fd, &writes, 1, HOLD_WRITES_AT);
	return (enum hold_writes)writes;
}

/* Reports progress.  False if the wait should be abandoned. */
static bool
report_progress(int pid, const char *source, unsigned long long mb)
{
	static unsigned long long before = -1ULL;
	static unsigned stalls;
	unsigned long long moved = mb + read_counter(pid, "read_bytes:");

	warnx("waiting for process %d, which is writing the remaining data to "
	      "%s: %llu MB so far%s",
	    pid, source, mb,
	    moved != before ?
		"" :
		"; no progress: clustershell -c status shows whether its "
		"cluster is blocked");
	stalls = moved == before ? stalls + 1 : 0;
	before = moved;
	if (stalls < STALLS_MAX)
		return true;
	warnx(
	    "%s: gave up waiting: unmounted, but process %d still uses the "
	    "disk: keep disk and power connected until that process has ended",
	    source, pid);
	return false;
}

/* One step of the wait.  False when it is over, with the exit code in *code. */
static bool
keep_waiting(const struct hold *h, const char *source, bool lazy, long waited,
    unsigned long long first, int *code)
{
	struct hold_record w = { 0 };
	bool ended = hold_is_free(h), known = hold_read(h, &w);

	*code = 0;
	if (ended && known &&
	    (w.state == HOLD_ENDS || read_writes(h) == HOLD_WRITES_LOST)) {
		warnx("%s: its process ended before it had written everything: "
		      "the log says why; what was synced is in the journal, "
		      "which the next mount replays",
		    source);
		*code = EX_FAIL;
	}
	if (ended)
		return false;
	if (interrupted) {
		warnx("%s: interrupted: process %d still writes to the volume: "
		      "keep disk and power connected until that process has "
		      "ended",
		    source, w.pid);
		*code = EX_FAIL;
		return false;
	}
	if (known && w.state == HOLD_SERVES &&
	    waited >= (lazy ? NOTICE_LAZY_MS : NOTICE_MS)) {
		if (!lazy)
			warnx("%s: still in use in another mount namespace, a "
			      "container for example: process %d keeps running",
			    source, w.pid);
		return false;
	}
	if (waited == 0 || waited % REPORT_MS != 0 ||
	    report_progress(w.pid, source, written_mb(w.pid) - first))
		return true;
	*code = EX_FAIL;
	return false;
}

static int
await_end(const struct hold *h, const char *source, bool lazy)
{
	const struct timespec pause = { .tv_nsec = PAUSE_MS * 1000000 };
	struct hold_record w = { 0 };
	unsigned long long first;
	long waited;
	int code;

	(void)hold_read(h, &w);
	first = written_mb(w.pid);
	for (waited = 0; keep_waiting(h, source, lazy, waited, first, &code);
	     waited += PAUSE_MS)
		nanosleep(&pause, NULL);
	return code;
}

/*
 * Before Linux 6.16, munmap(2) does not wait for its writeback, and umount(2)
 * discards unread requests.  So send a request that queues behind those pages.
 */
static void
await_pages(const char *dir)
{
	const struct timespec pause = { .tv_nsec = 500000000 };
	struct utsname u;

	if (uname(&u) == 0 && strverscmp(u.release, "6.16") >= 0)
		return;
	if (mount_dir_error(dir) != ETIMEDOUT)
		return;
	warnx("%s: the mount does not answer, so writes to recently unmapped "
	      "files may be lost; call msync(2) before munmap(2)",
	    dir);
	/* The probing child keeps the mount busy until it has exited. */
	nanosleep(&pause, NULL);
}

/* Keeps the other flags, such as nosuid.  Returns an exit code. */
static int
make_readonly(const char *dir)
{
	char *shown = mount_shown_options(dir);
	bool ok = mount_set_flags(dir, mount_parse_flags(shown) | MS_RDONLY);

	free(shown);
	if (ok)
		warnx("%s: in use: read-only now", dir);
	return ok ? 0 : EX_FAIL;
}

/* Returns an exit code, and sets *there if dir is still mounted. */
static int
detach_mount(const char *dir, const struct options *o, bool *there)
{
	struct procfs_volume below;
	/* Programs that wait for a hung mount keep it busy until the abort. */
	bool lazy = o->lazy || (o->force && mount_dir_error(dir) == ETIMEDOUT);

	*there = true;
	if (umount2(dir, (lazy ? MNT_DETACH : 0) | UMOUNT_NOFOLLOW) == -1) {
		if (errno == EBUSY && o->readonly)
			return make_readonly(dir);
		warnx("%s: %s%s", dir,
		    errno == EBUSY ? "target is busy" : strerror(errno),
		    errno == EBUSY ?
			": fuser -vm lists the programs that use it" :
			"");
		return EX_FAIL;
	}
	*there = false;
	/* Removes dead mounts that could not be replaced (mount_attach.h). */
	while (procfs_find_volume(dir, VOLUME_FUSE, &below) &&
	    mount_dir_error(dir) == ENOTCONN &&
	    umount2(dir, MNT_DETACH | UMOUNT_NOFOLLOW) == 0)
		continue;
	if (!o->keep_tab)
		tab_remove(dir);
	return 0;
}

static void
enter_namespace(const char *namespace)
{
	int fd = open(namespace, O_RDONLY | O_CLOEXEC);

	if (fd == -1 || setns(fd, CLONE_NEWNS) == -1)
		err(EX_FAIL, "%s", namespace);
	close(fd);
}

static unsigned
count_mounts(dev_t dev)
{
	struct procfs_mount m = { 0 };
	unsigned n = 0;

	while (procfs_next_mount(&m))
		n += m.dev == dev;
	return n;
}

static int
unmount_volume(const char *dir, const struct options *o)
{
	struct hold h = { .fd = -1 };
	struct procfs_volume m;
	char other[4096];
	struct stat volume;
	bool there;
	int code, copy = -1;

	if (!procfs_find_volume(dir, VOLUME_FUSE, &m)) {
		warnx("%s: no volume is mounted there", dir);
		return EX_FAIL;
	}
	mount_abort_killed(dir);
	if (stat(m.source, &volume) == 0)
		hold_find(&h, &volume);
	/* A mount whose server has exited has nothing left to write. */
	if (hold_is_free(&h))
		h.fd = -1;
	if (!o->force && !o->lazy && read_writes(&h) == HOLD_WRITES_HELD &&
	    count_mounts(m.dev) == 1) {
		warnx("%s: not unmounted: the array is full or read-only, and "
		      "the held writes would be lost; make the array accept "
		      "writes, or drop them with umount -f",
		    dir);
		return EX_FAIL;
	}
	/*
	 * MNT_FORCE would abort all mount points, even if this one then stays.
	 * So the abort comes last.  The copy keeps the device number in use,
	 * and keeps the unmount from waiting for the server.
	 */
	if (o->force)
		copy = open_tree(AT_FDCWD, dir,
		    AT_SYMLINK_NOFOLLOW | OPEN_TREE_CLONE | OPEN_TREE_CLOEXEC);
	else
		await_pages(dir);
	code = detach_mount(dir, o, &there);
	if (copy != -1 && count_mounts(m.dev) == 0)
		fuse_abort(m.dev, -1);
	if (copy != -1)
		close(copy);
	if (there || h.fd == -1)
		return code;
	if (tab_has(m.dev, other)) {
		/* The unmount of the last mount point must do the waiting. */
		if (!o->keep_tab && !tab_known(other))
			tab_add(m.source, other, "");
		return code;
	}
	return await_end(&h, m.source, o->lazy);
}

int
main(int argc, char **argv)
{
	struct sigaction sa = { .sa_handler = on_signal };
	struct options o = { 0 };
	struct procfs_volume m;
	const struct conf_fs *fs;
	const char *dir;
	char resolved[PATH_MAX];
	int ch;

	std_fds();
	handle_version(getprogname(), argc, argv);
	handle_help(synopsis, "mount.gfs", argc, argv);
	/* umount(8) passes the directory before the options. */
	while ((ch = getopt(argc, argv, "flnrt:vN:")) != -1) {
		switch (ch) {
		case 'f':
			o.force = true;
			break;
		case 'l':
			o.lazy = true;
			break;
		case 'n':
			o.keep_tab = true;
			break;
		case 'r':
			o.readonly = true;
			break;
		case 't':
		case 'v':
			break;
		case 'N':
			o.namespace = optarg;
			break;
		default:
			usage();
		}
	}
	if (argc - optind != 1)
		usage();
	if (o.namespace != NULL)
		enter_namespace(o.namespace);
	sigaction(SIGINT, &sa, NULL);
	sigaction(SIGTERM, &sa, NULL);
	/* Try the name as given first: realpath(3) blocks on a hung mount. */
	fs = volume_named(argv[optind], true);
	dir = fs != NULL ? fs->mount : argv[optind];
	if (!procfs_find_volume(dir, VOLUME_FUSE, &m) &&
	    (dir = realpath(dir, resolved)) == NULL)
		err(EX_FAIL, "%s", argv[optind]);
	return unmount_volume(dir, &o);
}
