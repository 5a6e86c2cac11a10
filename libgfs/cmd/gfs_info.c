/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * gfs info: shows a volume as it is on the device.  It takes no lock and writes
 * nothing, so the volume may be mounted.
 */

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "host/procfs.h"
#include "base/sanitize.h"
#include "libgfs/common/fs.h"
#include "libgfs/inode/inode.h"
#include "libgfs/journal/jindex.h"
#include "libgfs/journal/log.h"
#include "libgfs/tools/guard.h"
#include "libgfs/tools/sb_text.h"
#include "gfs_cmd.h"
#include "volume_name.h"

struct show {
	const char *device;
	bool all;
	bool facts; /* lines KEY=VALUE, for clusterd-setup(8) */
};

/* Scripts read these lines of tunegfs2 -l. */
static void
print_sb(const struct sb *sb)
{
	printf("File system volume name: %s\n", sb_safe_text(sb->locktable).s);
	printf("File system UUID: %s\n", sb_uuid_text(sb).s);
	printf("File system magic number: 0x%X\n", GFS2_MAGIC);
	printf("File system format version: %u\n", sb->fs_format);
	printf("Block size: %u\nBlock shift: %u\n", sb->bsize, sb->bshift);
	printf("Root inode: %llu\nMaster inode: %llu\n",
	    (unsigned long long)sb->root.addr,
	    (unsigned long long)sb->master.addr);
	printf("Lock protocol: %s\n", sb_safe_text(sb->lockproto).s);
	printf("Lock table: %s\n", sb_safe_text(sb->locktable).s);
}

/* From JOURNAL_DIRTY on, a journal may have a user, or something to replay. */
enum journal_use {
	JOURNAL_UNUSED,
	JOURNAL_CLEAN,
	JOURNAL_REPLAYED,
	JOURNAL_DIRTY,
	JOURNAL_FROZEN,
	JOURNAL_DAMAGED
};

static const char *const use_names[] = { "unused", "clean", "replayed", "dirty",
	"frozen", "damaged" };

static enum journal_use
judge_head(const struct log_header *h)
{
	if (h->flags & GFS2_LOG_HEAD_FLUSH_FREEZE)
		return JOURNAL_FROZEN;
	if ((h->flags & GFS2_LOG_HEAD_UNMOUNT) == 0)
		return JOURNAL_DIRTY;
	if (h->sec == 0)
		return JOURNAL_UNUSED;
	return h->flags & GFS2_LOG_HEAD_RECOVERY ? JOURNAL_REPLAYED :
						   JOURNAL_CLEAN;
}

static int
print_journal(struct gfs *fs, unsigned jid)
{
	const struct journal *j = fs->journals[jid];
	enum journal_use use;
	struct log_header h;
	int error = recovery_head(fs, j, &h);

	printf("Journal %u: %u MB, ", jid,
	    jindex_blocks(j) >> (20 - fs->bshift));
	if (error != 0) {
		printf("%s\n", error == EUCLEAN ? "damaged" : strerror(error));
		return error;
	}
	use = judge_head(&h);
	if (use == JOURNAL_UNUSED)
		printf("never used\n");
	else
		printf("%s; last used by %s\n",
		    use == JOURNAL_DIRTY ? "in use, or awaits replay" :
					   use_names[use],
		    sb_writer_text(&h).s);
	return 0;
}

/* Returns true if the journal has nothing to replay, and no user. */
static bool
print_journal_facts(struct gfs *fs, unsigned jid)
{
	struct log_header h;
	bool read = recovery_head(fs, fs->journals[jid], &h) == 0;
	enum journal_use use = read ? judge_head(&h) : JOURNAL_DAMAGED;

	printf("journal.%u.state=%s\njournal.%u.writer=%s\n", jid,
	    use_names[use], jid,
	    read && use != JOURNAL_UNUSED ? sb_writer_text(&h).s : "");
	if (read)
		printf("journal.%u.host=%s\njournal.%u.sequence=%llu\n", jid,
		    sb_safe_text(h.mark.session != 0 ? h.mark.host : "").s, jid,
		    (unsigned long long)h.seq);
	return use < JOURNAL_DIRTY;
}

/* The kernel refuses an exclusive open of a device that it has mounted. */
static bool
is_busy(const char *device)
{
	int fd = open(device, O_RDONLY | O_EXCL | O_CLOEXEC);

	if (fd == -1)
		return errno == EBUSY;
	close(fd);
	return false;
}

/* fs is NULL if the system files cannot be read. */
static void
print_facts(const char *device, const struct sb *sb, struct gfs *fs)
{
	unsigned unclean = 0;

	printf("uuid=%s\n", sb_uuid_text(sb).s);
	printf("locktable=%s\n", sb_safe_text(sb->locktable).s);
	printf("lockproto=%s\n", sb_safe_text(sb->lockproto).s);
	printf("busy=%s\n", is_busy(device) ? "true" : "false");
	if (fs == NULL)
		return;
	for (unsigned jid = 0; jid < fs->njournals; jid++)
		unclean += !print_journal_facts(fs, jid);
	if (fs->njournals > 0)
		printf("journal_mb=%u\n",
		    jindex_blocks(fs->journals[0]) >> (20 - fs->bshift));
	printf("journals=%u\nunclean=%u\n", fs->njournals, unclean);
}

static int
print_groups(struct gfs *fs)
{
	struct gholder gh;
	int error = gfs_lookup(fs->master, "rindex", &fs->rindex);

	if (error == 0)
		error = inode_lock(fs->rindex, GLS_SH, 0, &gh);
	if (error != 0)
		return error;
	printf("Resource groups: %llu\n",
	    (unsigned long long)(fs->rindex->size / OD_RINDEX_SIZE));
	glock_release(&gh);
	return 0;
}

static int
print_rest(struct gfs *fs)
{
	int error = print_groups(fs), failed;

	printf("Device size: %llu MB\n",
	    (unsigned long long)(dev_size(fs->dev) >> 20));
	for (unsigned jid = 0; jid < fs->njournals; jid++)
		if ((failed = print_journal(fs, jid)) != 0)
			error = failed;
	return error;
}

static int
show_volume(struct tool *t, void *arg)
{
	const struct show *s = arg;
	char why[GUARD_WHY] = "";
	struct dev *dev;
	struct gfs *fs;
	struct sb sb;
	int rest, error = dev_open(t->env, s->device, -1, true, &dev);

	if (error != 0) {
		warnx("%s: %s", s->device, strerror(error));
		return 1;
	}
	error = guard_inspect(t->env, dev, &sb, &fs, why, sizeof(why));
	if (sb.bsize != 0 && s->facts) {
		print_facts(s->device, &sb, error == 0 ? fs : NULL);
	} else if (sb.bsize != 0) {
		print_sb(&sb);
		error = s->all ? error : 0;
	}
	if (s->all && fs != NULL && (rest = print_rest(fs)) != 0 &&
	    error == 0) {
		error = rest;
		snprintf(why, sizeof(why), "cannot read a system file: %s",
		    strerror(error));
	}
	if (fs != NULL)
		(void)gfs_unmount(fs);
	dev_close(dev);
	sanitize_text(why);
	if (error != 0)
		warnx("%s: %s%s", s->device, why,
		    sb.bsize != 0 ? "; run fsck.gfs" : "");
	return error != 0;
}

static int
show_device(struct show s)
{
	struct stat st;

	if (stat(s.device, &st) == 0 && !S_ISBLK(st.st_mode) &&
	    !S_ISREG(st.st_mode))
		errx(1, "%s: not a block device or a file", s.device);
	return tool_run(show_volume, &s, 1);
}

int
cmd_show(const char *device, bool all)
{
	return show_device((struct show){ .device = device, .all = all });
}

int
cmd_info(int argc, char **argv)
{
	struct procfs_mount m = { 0 };
	static char source[PATH_MAX];
	struct procfs_file f;

	if (argc == 3 && strcmp(argv[1], "--facts") == 0)
		return show_device(
		    (struct show){ .device = argv[2], .facts = true });
	if (argc != 2 || argv[1][0] == '-')
		cmd_usage();
	if (!procfs_stat(AT_FDCWD, argv[1], &f) || !f.is_dir ||
	    volume_named(argv[1], true) != NULL)
		return cmd_show(cmd_resolve(argv[1]), true);
	while (procfs_next_mount(&m))
		if (m.volume != 0 && m.dev == f.dev)
			strlcpy(source, m.source, sizeof(source));
	if (source[0] == '\0')
		errx(1, "%s: not a directory of a GFS2 volume", argv[1]);
	return cmd_show(source, true);
}
