/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * fsck.gfs(8): options, the decision to write a plan, and the exit status.
 * libgfs/check/ does the work.
 */

#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <getopt.h>
#include <inttypes.h>
#include <limits.h>
#include <locale.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "base/usage.h"
#include "libgfs/check/undo.h"
#include "libgfs/tools/bar.h"
#include "libgfs/tools/guard.h"
#include "libgfs/tools/sb_text.h"
#include "mkfs_probe.h"
#include "process/std_fds.h"
#include "volume_name.h"

#define UNDO_DIR "/var/lib/clusterd"

/* As in fsck(8). */
enum status {
	FSCK_CLEAN = 0,
	FSCK_REPAIRED = 1,
	FSCK_DAMAGED = 4,
	FSCK_FAILED = 8,
	FSCK_USAGE = 16,
	FSCK_CANCELED = 32
};

enum {
	MEMORY_MAX_MB = 1 << 20
};

struct fsck {
	struct guard_opts guard;
	struct check_opts check;
	int mode;	 /* 'n', 'p', 'y', or 0 to ask */
	bool unattended; /* mode is 'n' for lack of a terminal */
	bool force, quiet, bar, lose, undo, no_undo;
	struct dev *old; /* the state before an interrupted repair, or NULL */
	struct unwritable unwritable;
	const char *undo_file;
	char path[PATH_MAX];
	struct bar progress;
	struct tool *tool;
	struct guard *g;
	char why[GUARD_WHY];
};

static const char synopsis[] =
    "usage: fsck.gfs [-n | -p | -y] [-Cfq] [-m megabytes] [--alone] [--lose]\n"
    "                [--quota] [--salvage] [--socket path] [--table table]\n"
    "                [--group byte] [--no-undo | --undo-file file] device\n"
    "       fsck.gfs --undo [-n] [--alone] [--undo-file file] device\n";

static void
show_progress(void *arg, unsigned sweep, uint32_t done, uint32_t groups)
{
	struct fsck *f = arg;

	bar_show(&f->progress, "sweep", sweep, done, groups);
}

static void
show_line(void *arg, const char *line)
{
	struct fsck *f = arg;

	bar_clear(&f->progress);
	puts(line);
}

static enum status PRINTF_LIKE(3, 4)
    print_status(const struct fsck *f, enum status status, const char *fmt, ...)
{
	FILE *to = status == FSCK_FAILED ? stderr : stdout;
	va_list ap;

	if (f->quiet && status == FSCK_CLEAN)
		return status;
	(void)fflush(stdout);
	fprintf(to, "%s%s: ", to == stderr ? "fsck.gfs: " : "",
	    f->guard.device);
	va_start(ap, fmt);
	vfprintf(to, fmt, ap);
	va_end(ap);
	fputc('\n', to);
	return status;
}

static const char *
undo_path(struct fsck *f, const struct sb *sb)
{
	if (f->undo_file != NULL)
		return f->undo_file;
	(void)snprintf(f->path, sizeof(f->path), UNDO_DIR "/fsck-%s.undo",
	    sb_uuid_text(sb).s);
	return f->path;
}

static const char *
undo_strerror(int error)
{
	if (error == ESTALE)
		return "the volume has changed since that "
		       "repair, or is another one";
	return error == EBADMSG ? "the file is damaged" : strerror(error);
}

static enum status
write_failed(struct fsck *f, int error)
{
	return print_status(f, FSCK_FAILED,
	    "cannot write: %s; run fsck.gfs again before "
	    "the volume is mounted",
	    guard_strerror(f->g, error));
}

static enum status
restore_blocks(struct fsck *f, struct dev *old, bool unmark)
{
	int error = guard_begin(f->g, f->why, sizeof(f->why));

	if (error != 0)
		return print_status(f, FSCK_FAILED, "%s", f->why);
	error = undo_restore(guard_dev(f->g), old, unmark);
	return error != 0 ? write_failed(f, error) : FSCK_CLEAN;
}

static bool
read_superblock(struct dev *dev, struct sb *sb)
{
	uint8_t *p = dev_alloc(DEV_ALIGN);
	enum od_error e = OD_SHORT;

	if (p != NULL && dev_read(dev, OD_SB_OFFSET, p, DEV_ALIGN) == 0)
		e = sb_decode(sb, p, DEV_ALIGN);
	dev_free(p);
	return e == OD_OK || e == OD_ADDR;
}

static bool
blocks_mounts(const struct sb *sb)
{
	return strncmp(sb->lockproto, "fsck_", 5) == 0;
}

static enum status
undo_repairs(struct fsck *f)
{
	const struct sb *sb = guard_sb(f->g);
	enum status status;
	struct dev *old;
	struct sb restored;
	const char *path;
	int error;

	if (sb == NULL && f->undo_file == NULL)
		return print_status(f, FSCK_FAILED,
		    "no superblock names the undo file: "
		    "give --undo-file");
	path = undo_path(f, sb);
	error = undo_load(path, guard_dev(f->g), &old);
	if (error != 0)
		return print_status(f, FSCK_FAILED, "cannot undo %s: %s", path,
		    undo_strerror(error));
	status = f->mode == 'n' ? FSCK_CLEAN : restore_blocks(f, old, true);
	if (f->mode != 'n' && status == FSCK_CLEAN &&
	    read_superblock(old, &restored) && blocks_mounts(&restored))
		status = print_status(f, FSCK_DAMAGED,
		    "the repair is undone, but mounts stay blocked: a tool was "
		    "interrupted before that repair; run fsck.gfs -y");
	dev_close(old);
	if (status != FSCK_CLEAN)
		return status;
	return print_status(f, status,
	    f->mode == 'n' ? "the repair can be undone" :
			     "the repair is undone");
}

static enum status
commit_repairs(struct fsck *f, const struct check_result *res)
{
	struct dev *dev = guard_dev(f->g);
	const char *path = undo_path(f, &res->sb);
	/* A replay alone can be repeated, and must not replace an undo file. */
	bool save = !f->no_undo && (res->findings > 0 || res->recounted);
	unsigned known = f->unwritable.n;
	struct sb sb;
	int error;

	if (f->old != NULL && restore_blocks(f, f->old, false) != FSCK_CLEAN)
		return FSCK_FAILED;
	if (save && f->undo_file == NULL)
		(void)mkdir(UNDO_DIR, S_IRWXU);
	if (save &&
	    (error = undo_save(path, f->old != NULL ? f->old : dev, res)) != 0)
		return print_status(f, FSCK_FAILED,
		    "cannot save the undo file %s: %s; give "
		    "--undo-file or --no-undo",
		    path, strerror(error));
	if (f->old == NULL && guard_begin(f->g, f->why, sizeof(f->why)) != 0)
		return print_status(f, FSCK_FAILED, "%s", f->why);
	error = undo_commit(dev, res);
	if (f->unwritable.n > known)
		(void)print_status(f, FSCK_FAILED,
		    "medium error in block %" PRIu64 "; if the block is in a "
		    "journal, %s replaces that journal",
		    f->unwritable.blocks[known],
		    f->lose ? "the following check" : "-y --lose");
	if (f->unwritable.n > known && f->lose)
		return FSCK_FAILED;
	if (error != 0 && res->findings == 0 && read_superblock(dev, &sb) &&
	    !blocks_mounts(&sb))
		return print_status(f, FSCK_FAILED,
		    "cannot write: %s; there is no damage, and mount -o ro can "
		    "read the files; try again when the disk accepts writes",
		    guard_strerror(f->g, error));
	if (error != 0)
		return write_failed(f, error);
	if (res->findings == 0 && f->old == NULL)
		return print_status(f, FSCK_CLEAN, "no damage; %s",
		    res->recounted ? "the quota file is written" :
				     "the journals are replayed");
	if (!save)
		return print_status(f, FSCK_REPAIRED, "repaired");
	return print_status(f, FSCK_REPAIRED,
	    "repaired; until the next mount, --undo "
	    "restores it from %s",
	    path);
}

static bool
confirm_changes(void)
{
	char answer[16];

	(void)fflush(stdout);
	fputs("Write these changes? [y/n] ", stderr);
	return fgets(answer, sizeof(answer), stdin) != NULL &&
	    (strcasecmp(answer, "y\n") == 0 ||
		strcasecmp(answer, "yes\n") == 0);
}

static void
tell_losses(const struct fsck *f, const struct check_result *res)
{
	if (res->salvageable > 0)
		(void)print_status(f, FSCK_DAMAGED,
		    "%" PRIu64 " inodes have neither a name nor a "
		    "bitmap, and may be deleted files; --salvage keeps them",
		    res->salvageable);
	if (res->lost_inodes > 0)
		(void)print_status(f, FSCK_DAMAGED,
		    "the repair loses %" PRIu64 " of %" PRIu64 " inodes",
		    res->lost_inodes, res->lost_inodes + res->inodes);
	if (res->lost_bytes > 0)
		(void)print_status(f, FSCK_DAMAGED,
		    "the repair loses up to %" PRIu64 " bytes of files",
		    res->lost_bytes);
	if (res->lost_journal)
		(void)print_status(f, FSCK_DAMAGED,
		    "the repair loses a journal or a part of it, and may lose "
		    "changes of its node unless that node had unmounted, and "
		    "other nodes' changes of the files that are named");
}

static enum status
act_on_result(struct fsck *f, const struct check_result *res)
{
	bool loses = res->losses > 0 || res->lost_inodes > 0 ||
	    res->salvageable > 0 || res->lost_journal;
	/* Each plan writes the block behind each head, and so tests it. */
	bool writes =
	    res->replayed > 0 || res->recounted || (f->lose && f->mode == 'y');

	if (res->skipped)
		return print_status(f, FSCK_CLEAN,
		    "all journals are clean; -f checks anyway");
	if (f->unattended && f->check.quota && res->findings == 0 &&
	    f->old == NULL)
		return print_status(f, FSCK_FAILED,
		    "nothing was written, since there is no terminal to ask; "
		    "add -y to store the new count");
	if (res->findings == 0 && f->old == NULL &&
	    (!writes || f->mode == 'n' || (f->mode == 'p' && !res->recounted)))
		return print_status(f, FSCK_CLEAN,
		    "no damage; %" PRIu64 " inodes, %" PRIu64 " of %" PRIu64
		    " blocks in use%s",
		    res->inodes, res->blocks - res->free_blocks, res->blocks,
		    res->replayed > 0 || res->recounted ?
			"; nothing was written" :
			"");
	tell_losses(f, res);
	if (!res->sound)
		return print_status(f, FSCK_DAMAGED,
		    "damaged, and the repairs above do not make it "
		    "sound; nothing was changed; mount it "
		    "read-only and copy the files");
	if (f->mode == 'n' || (res->drastic && !f->lose) ||
	    (f->mode == 'p' && loses))
		return print_status(f, FSCK_DAMAGED,
		    "damaged; nothing was changed; fsck.gfs -y%s%s%s "
		    "makes the repairs above",
		    res->drastic ? " --lose" : "",
		    f->check.quota ? " --quota" : "",
		    f->check.salvage ? " --salvage" : "");
	if (f->mode == 0 && !confirm_changes())
		return print_status(f,
		    res->findings > 0 ? FSCK_CANCELED | FSCK_DAMAGED :
					FSCK_CANCELED,
		    "nothing was changed");
	return commit_repairs(f, res);
}

/* A device that now has other contents may still have remains of a volume. */
static bool
has_other_contents(struct fsck *f)
{
	struct probe p;

	if (probe_device(f->guard.device, guard_dev(f->g), &p) != 0 ||
	    !p.recognized || strcmp(p.contents, "gfs2") == 0)
		return false;
	if (probe_is_volume_with_empty_table(f->guard.device)) {
		warnx(EMPTY_TABLE_TEXT, f->guard.device);
		return false;
	}
	(void)print_status(f, FSCK_FAILED,
	    "it holds %s, which a repair would overwrite; if that signature is "
	    "stale, remove it alone with wipefs --offset",
	    p.contents);
	return true;
}

static enum status
check_and_repair(struct fsck *f, struct dev *dev)
{
	struct check_result res;
	enum status status;
	int error;

	if (has_other_contents(f))
		return FSCK_FAILED;
	error = check_volume(f->tool->env, dev, &f->check, &res);
	bar_clear(&f->progress);
	if (error == EMEDIUMTYPE)
		return print_status(f, FSCK_FAILED,
		    "%s; if it is a GFS2 volume, give its lock "
		    "table with --table CLUSTER:NAME, or --table none",
		    res.why);
	if (error != 0)
		return print_status(f, FSCK_FAILED, "%s; nothing was changed",
		    res.why);
	status = act_on_result(f, &res);
	dev_close(res.plan);
	return status;
}

/*
 * After an interrupted repair, the check sees the state before it.  Mounts stay
 * blocked until a new plan has been written.
 */
static enum status
resume_and_check(struct fsck *f)
{
	const struct sb *sb = guard_sb(f->g);
	enum status status;
	const char *path;
	int error;

	if (sb == NULL || !blocks_mounts(sb))
		return check_and_repair(f, guard_dev(f->g));
	path = undo_path(f, sb);
	error = undo_load(path, guard_dev(f->g), &f->old);
	if (error == ENOENT || error == ESTALE || error == EBADMSG) {
		(void)print_status(f, FSCK_DAMAGED,
		    "a tool was interrupted, and %s cannot undo its work: %s; "
		    "checking the volume as it is",
		    path, undo_strerror(error));
		return check_and_repair(f, guard_dev(f->g));
	}
	if (error != 0)
		return print_status(f, FSCK_FAILED,
		    "a repair was interrupted, and %s "
		    "cannot be compared with the device: %s",
		    path, strerror(error));
	/* The superblock that comes back may be the destroyed one. */
	if (f->check.table == NULL)
		f->check.table =
		    strcmp(sb->lockproto, "fsck_dlm") == 0 ? sb->locktable : "";
	f->check.quick = false;
	(void)print_status(f, FSCK_DAMAGED,
	    "a repair was interrupted; checking the state before it");
	status = check_and_repair(f, f->old);
	dev_close(f->old);
	f->old = NULL;
	return status;
}

/* At boot, other nodes may be using a shared volume. */
static bool
is_shared(struct env *env, const char *path, struct sb *sb)
{
	struct dev *dev = NULL;
	struct stat st;
	bool shared = stat(path, &st) == 0 &&
	    (S_ISREG(st.st_mode) || S_ISBLK(st.st_mode)) &&
	    dev_open(env, path, -1, true, &dev) == 0 &&
	    read_superblock(dev, sb) && strstr(sb->lockproto, "_dlm") != NULL;

	dev_close(dev);
	return shared;
}

static int
run_fsck(struct tool *tool, void *arg)
{
	struct fsck *f = arg;
	enum status status;
	const char *suffix;
	unsigned known;
	struct sb sb;

	f->tool = tool;
	if (f->undo_file != NULL && !f->undo && f->mode != 'n' &&
	    (suffix = undo_find_obstacle(f->undo_file)) != NULL)
		return print_status(f, FSCK_FAILED,
		    "%s%s exists and is not an undo file; give --undo-file "
		    "another file name, or use --no-undo",
		    f->undo_file, suffix);
	if (f->mode == 'p' && is_shared(tool->env, f->guard.device, &sb)) {
		/* Another node may be repairing, and the boot must go on. */
		if (blocks_mounts(&sb))
			(void)print_status(f, FSCK_DAMAGED,
			    "mounts are blocked: a tool is running or was "
			    "interrupted; if no node runs one, run "
			    "fsck.gfs -y");
		if (f->check.quota)
			return print_status(f, FSCK_FAILED,
			    "nothing was counted, since -p skips a shared volume; use -y");
		return print_status(f, FSCK_CLEAN,
		    "shared volume, not checked with -p");
	}
	f->check.unwritable = &f->unwritable;
	do {
		known = f->unwritable.n;
		if (guard_open(tool, &f->guard, &f->g, f->why,
			sizeof(f->why)) != 0)
			return print_status(f, FSCK_FAILED, "%s", f->why);
		status = f->undo ? undo_repairs(f) : resume_and_check(f);
		guard_close(f->g);
	} while (f->lose && f->unwritable.n > known);
	return status;
}

static NORETURN void
usage(void)
{
	fputs(synopsis, stderr);
	exit(FSCK_USAGE);
}

static void
set_table(struct fsck *f, const char *table)
{
	struct sb sb = { .lockproto = "lock_dlm" };
	const char *bad;

	f->check.table = "";
	if (strcmp(table, "none") == 0)
		return;
	if ((bad = sb_set_table(&sb, table)) != NULL)
		errx(FSCK_USAGE, "--table: %s", bad);
	f->check.table = f->guard.table = table;
}

static void
take_option(struct fsck *f, int ch)
{
	const char *bad;

	switch (ch) {
	case 'a':
	case 'n':
	case 'p':
	case 'y':
		ch = ch == 'a' ? 'p' : ch;
		if (f->mode != 0 && f->mode != ch)
			errx(FSCK_USAGE, "give only one of -n, -p and -y");
		f->mode = ch;
		break;
	case 'C':
		f->bar = true;
		break;
	case 'f':
		f->force = true;
		break;
	case 'm':
		f->check.memory =
		    (size_t)strtonum(optarg, 1,
			(long long)MIN((size_t)MEMORY_MAX_MB, SIZE_MAX >> 20),
			&bad)
		    << 20;
		if (bad != NULL)
			errx(FSCK_USAGE, "-m: the number of megabytes is %s",
			    bad);
		break;
	case 'q':
		f->quiet = true;
		break;
	case 'h':
		fputs(synopsis, stdout);
		exit(FSCK_CLEAN);
	case 'V':
		printf("fsck.gfs %s\n", build_version);
		exit(FSCK_CLEAN);
	case 'r': /* fsck(8): ask */
	case 'v': /* fsck.gfs2 */
		break;
	case 'A':
		f->guard.alone = true;
		break;
	case 'F':
		f->undo_file = optarg;
		break;
	case 'G':
		f->check.salvage = true;
		break;
	case 'H':
		f->check.group = (uint64_t)strtonum(optarg, 1, LLONG_MAX, &bad);
		if (bad != NULL)
			errx(FSCK_USAGE, "--group: the byte is %s", bad);
		break;
	case 'L':
		f->lose = true;
		break;
	case 'N':
		f->no_undo = true;
		break;
	case 'Q':
		f->check.quota = true;
		break;
	case 'S':
		f->guard.socket = optarg;
		break;
	case 'T':
		set_table(f, optarg);
		break;
	case 'U':
		f->undo = true;
		break;
	default:
		usage();
	}
}

int
main(int argc, char **argv)
{
	static const struct option options[] = {
		{ "alone", no_argument, NULL, 'A' },
		{ "group", required_argument, NULL, 'H' },
		{ "lose", no_argument, NULL, 'L' },
		{ "no-undo", no_argument, NULL, 'N' },
		{ "quota", no_argument, NULL, 'Q' },
		{ "salvage", no_argument, NULL, 'G' },
		{ "socket", required_argument, NULL, 'S' },
		{ "table", required_argument, NULL, 'T' },
		{ "undo", no_argument, NULL, 'U' },
		{ "undo-file", required_argument, NULL, 'F' },
		{ NULL, 0, NULL, 0 },
	};
	static struct fsck f = { .check = { .line = show_line, .arg = &f } };
	int ch, status;

	std_fds();
	(void)setlocale(LC_CTYPE, "");
	handle_version(getprogname(), argc, argv);
	handle_help(synopsis, "fsck.gfs", argc, argv);
	while ((ch = getopt_long(argc, argv, "aCfhm:npqrVvy", options, NULL)) !=
	    -1)
		take_option(&f, ch);
	if (argc - optind != 1 ||
	    (f.no_undo && (f.undo || f.undo_file != NULL)) ||
	    (f.undo && f.mode == 'p'))
		usage();
	f.unattended = f.mode == 0 && !f.undo && !isatty(STDIN_FILENO);
	if (f.unattended)
		f.mode = 'n';
	if (f.bar || (!f.quiet && f.mode != 'p' && isatty(STDERR_FILENO)))
		f.check.progress = show_progress;
	f.guard.device =
	    volume_device(argv[optind], VOLUME_TO_INSPECT, FSCK_FAILED);
	f.guard.readonly = f.mode == 'n';
	f.check.quick = f.mode == 'p' && !f.force && !f.check.quota;
	status = tool_run(run_fsck, &f, FSCK_FAILED);
	if (fflush(stdout) == EOF || ferror(stdout)) {
		warnx("cannot write the report");
		status |= FSCK_FAILED;
	}
	return status;
}
