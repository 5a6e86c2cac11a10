/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * See guard.h.  An idle mount writes nothing and a reader leaves no mark, so
 * watching the disk proves nothing: the guard asks this machine and the
 * cluster.
 *
 * guard.1  The tool claims the device on this machine, as a mount does, and
 *     also the loop devices and the file that have the same blocks.
 * guard.2  The volume's lock space must have no other member, unless the device
 *     is proved to be a copy of the one that the members use.  The tool then
 *     holds the lock space to its end, and writes no more if it loses it.  The
 *     marks in the journals show a mount under another lock table.
 * guard.3  Writing to a shared volume needs --alone if its cluster cannot be
 *     asked, if the journals show a user that the cluster may not know, or if
 *     damage hides them.  A volume without a superblock may be a shared one.
 *     --alone overrides no other rule.
 * guard.4  Before the first write, "lock_" becomes "fsck_" in the superblock,
 *     which stops every later mount.  If the superblock or a journal's head has
 *     changed since the other checks, the tool undoes that and stops.
 * guard.5  A journal that was written in the last seconds is watched, and the
 *     volume is in use if its head moves.
 * guard.6  A writable mount with lock_nolock, or under other locks than the
 *     superblock's, passes guard.2 for each lock table but its own, unless the
 *     superblock and the journals show a local volume.  It holds none of those
 *     lock spaces, because a copy must not keep the cluster from the original;
 *     see mmp.12.  It joins its own first, so that its node knows the members.
 * guard.7  Under another lock table, an open journal may belong to an idle
 *     mount of another cluster.  That is ruled out only if the journal has this
 *     mount's table (mmp.1), or if a member wrote it and the members with its
 *     table have proved a copy.  Otherwise a writable mount warns, and a
 *     read-only one gets no replay on the device.  Nor does it get one if no
 *     journal is open any more, because that cluster may mount again.
 */

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>

#include "base/sanitize.h"
#include "libgfs/format/layout.h"
#include "libgfs/journal/journal_file.h"
#include "libgfs/journal/log.h"
#include "libgfs/journal/mmp.h"
#include "libgfs/volume/in_memory.h"
#include "guard_int.h"
#include "sb_text.h"

#define PROTO_AT offsetof(struct gfs2_sb, sb_lockproto)
#define TABLE_AT offsetof(struct gfs2_sb, sb_locktable)
#define ALONE	 "if no machine has the volume mounted, add --alone"
#define OVERRIDDEN                                                             \
	"warning: the journals were open, and no member has proved that the "  \
	"device is a copy. If it is another cluster's live disk, that "        \
	"cluster can lose synced data: unmount it here, and scrub it there. "  \
	"To read a copy, use the option ro"

enum {
	PREFIX_LEN = 5, /* of "lock_" and "fsck_" */
	RECENT_S = 10,	/* as for mmp.3 */
	WATCH_US = 2200000
};

int
guard_say(struct guard *g, int error, const char *fmt, ...)
{
	char text[GUARD_WHY]; /* an argument may be g->why */
	va_list ap;

	va_start(ap, fmt);
	vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	sanitize_text(text);
	strlcpy(g->why, text, g->whylen);
	return error;
}

/* A device that is too short has none; one without its root is still valid. */
static int
read_sb(struct dev *dev, uint8_t *p, struct sb *sb)
{
	enum od_error e;
	int error = 0;

	if (dev_size(dev) >= OD_SB_OFFSET + DEV_ALIGN)
		error = dev_read(dev, OD_SB_OFFSET, p, DEV_ALIGN);
	e = sb_decode(sb, p, DEV_ALIGN);
	if (error != 0 || (e != OD_OK && e != OD_ADDR))
		memset(sb, 0, sizeof(*sb));
	return error;
}

/* Writes only the superblock's own block: a group header may follow it. */
static int
write_sb(struct dev *dev, uint8_t *p, uint32_t bsize, const char *prefix)
{
	int error;

	memcpy(p + PROTO_AT, prefix, PREFIX_LEN);
	error = dev_write(dev, OD_SB_OFFSET, p, MAX(bsize, dev_sector(dev)));
	return error != 0 ? error : dev_flush(dev);
}

static bool
has_prefix(const struct sb *sb, const char *prefix)
{
	return strncmp(sb->lockproto, prefix, PREFIX_LEN) == 0;
}

int
guard_inspect(struct env *env, struct dev *dev, struct sb *sb, struct gfs **fs,
    char *why, size_t whylen)
{
	uint8_t *p = dev_alloc(DEV_ALIGN);
	struct dev *overlay = NULL;
	int error;

	*fs = NULL;
	sb->bsize = 0;
	error = p == NULL ? ENOMEM : read_sb(dev, p, sb);
	if (error == 0)
		error = dev_overlay(dev, DEV_ALIGN, &overlay);
	if (error == 0 && has_prefix(sb, "fsck_"))
		error = write_sb(overlay, p, sb->bsize, "lock_");
	if (error == 0)
		error = mount_inspect(env, overlay, fs, why, whylen);
	else
		snprintf(why, whylen, "cannot read the superblock: %s",
		    strerror(error));
	dev_close(overlay);
	dev_free(p);
	return error;
}

/* Damage hides heads; guard.1 and guard.2 do not depend on them. */
static int
read_heads(struct guard *g, struct log_header **heads, unsigned *n)
{
	char why[GUARD_WHY];
	struct gfs *fs;
	struct sb sb;

	*heads = NULL;
	*n = 0;
	(void)guard_inspect(g->tool->env, g->dev, &sb, &fs, why, sizeof(why));
	if (fs == NULL)
		return 0;
	*heads = calloc(fs->njournals, sizeof(**heads));
	for (; *heads != NULL && *n < fs->njournals; (*n)++) {
		struct log_header *h = &(*heads)[*n];
		int error = recovery_head(fs, fs->journals[*n], h);

		/* The last readable header still shows who uses the journal. */
		if (error != 0 && (!is_medium_error(error) || h->seq == 0))
			*h = (struct log_header){ .flags = LHF_UNMOUNT };
	}
	(void)gfs_unmount(fs);
	return *heads == NULL ? guard_say(g, ENOMEM, "out of memory") : 0;
}

/* guard.4, guard.5 */
static int
check_unmoved(struct guard *g)
{
	struct log_header *now;
	unsigned n;
	int error = read_heads(g, &now, &n);

	for (unsigned i = 0; error == 0 && i < MIN(n, g->nheads); i++)
		if (now[i].seq != g->heads[i].seq)
			error = guard_say(g, EBUSY,
			    "the volume is in use: journal %u has just been "
			    "written by %s; unmount the volume there",
			    i, sb_writer_text(&now[i]).s);
	free(now);
	return error;
}

/* The journal of a frozen volume is clean, but in use. */
static bool
is_dirty(const struct log_header *h)
{
	return (h->flags & GFS2_LOG_HEAD_UNMOUNT) == 0 ||
	    (h->flags & GFS2_LOG_HEAD_FLUSH_FREEZE) != 0;
}

/* guard.5 */
static int
watch_heads(struct guard *g)
{
	uint64_t wall = env_wall_ns(g->tool->env) / 1000000000;

	for (unsigned i = 0; i < g->nheads; i++) {
		if (!is_dirty(&g->heads[i]) ||
		    g->heads[i].sec + RECENT_S <= wall)
			continue;
		env_sleep(g->tool->env, WATCH_US);
		return check_unmoved(g);
	}
	return 0;
}

/* NULL if no journal was ever used. */
static const struct log_header *
find_newest_head(const struct guard *g)
{
	const struct log_header *last = NULL;

	for (const struct log_header *h = g->heads; h < g->heads + g->nheads;
	     h++)
		if (h->sec > (last != NULL ? last->sec : 0))
			last = h;
	return last;
}

/* guard.3.  Adds the users of all open journals to the reason in g->why. */
static int
offer_alone(struct guard *g)
{
	char hosts[GUARD_WHY / 3] = "";
	unsigned n = 0;

	for (const struct log_header *h = g->heads; h < g->heads + g->nheads;
	     h++) {
		if (!is_dirty(h))
			continue;
		strlcat(hosts, n++ > 0 ? ", " : "", sizeof(hosts));
		strlcat(hosts,
		    h->mark.session != 0 ? h->mark.host : "an unknown machine",
		    sizeof(hosts));
	}
	if (n == 0)
		return guard_say(g, ENOTCONN, "%s; " ALONE, g->why);
	return guard_say(g, ENOTCONN,
	    "%s; %u %s open, by %s%s, and an idle mount looks like a crashed "
	    "one; " ALONE,
	    g->why, n, n == 1 ? "journal is" : "journals are", hosts,
	    strlen(hosts) == sizeof(hosts) - 1 ? "... (gfs info lists all)" :
						 "");
}

/* guard.3.  g->why says why the cluster cannot be asked. */
static int
refuse_unasked(struct guard *g)
{
	const struct log_header *h = find_newest_head(g);

	return guard_say(g, ENOTCONN,
	    "other machines may have the volume mounted%s%s%s, and %s",
	    h != NULL ? " (its last writer was " : "",
	    h != NULL ? sb_writer_text(h).s : "", h != NULL ? ")" : "", g->why);
}

/* guard.3.  The kernel's gfs2 writes no marks, and may use another manager. */
static int
check_strangers(struct guard *g, const char *table, uint64_t group)
{
	const struct log_header *h = mmp_foreign(g->heads, g->nheads, table,
	    mmp_known_group(g->heads, g->nheads, table, group,
		guard_has_machine, g));

	if (h != NULL)
		return guard_say(g, ENOTCONN,
		    "another cluster with the lock table %s has the volume in "
		    "use, or crashed with it: its last writer was %s",
		    table, sb_writer_text(h).s);
	for (h = g->heads; h < g->heads + g->nheads; h++)
		if (h->mark.session != 0 && is_dirty(h) &&
		    h->mark.table != od_crc32(table, strlen(table)))
			return guard_say(g, ENOTCONN,
			    "the volume is in use under another lock table, or "
			    "such a mount crashed: its last writer was %s",
			    sb_writer_text(h).s);
	for (h = g->heads; h < g->heads + g->nheads; h++)
		if (h->mark.session == 0 &&
		    (is_dirty(h) || h == find_newest_head(g)))
			return guard_say(g, ENOTCONN,
			    "journal %u was last written by the kernel's gfs2, "
			    "an old mount.gfs or a lock_nolock mount (%s), which "
			    "clusterd may not know of",
			    (unsigned)(h - g->heads), sb_writer_text(h).s);
	return 0;
}

/* guard.2, for the tables that the journals and the superblock name. */
static int
check_other_tables(struct guard *g, const char *table)
{
	const char *left = (const char *)g->sb_bytes + TABLE_AT;
	uint32_t own = od_crc32(table, strlen(table)), sum;
	size_t len = strnlen(left, GFS2_LOCKNAME_LEN);
	int error = 0;

	sum = od_crc32(left, len);
	if (sum != own && memchr(left, ':', len) != NULL)
		error = guard_other_table(g, sum);
	for (unsigned i = 0; error == 0 && i < g->nheads; i++) {
		const struct log_header *h = &g->heads[i];

		if (is_dirty(h) && h->mark.session != 0 &&
		    h->mark.table != own && h->mark.table != sum) {
			sum = h->mark.table;
			error = guard_other_table(g, sum);
		}
	}
	return error;
}

/* guard.2, guard.3, guard.5 */
static int
check_others(struct guard *g)
{
	const struct guard_opts *o = &g->opts;
	bool valid = g->sb.bsize != 0;
	const char *table = valid ? g->sb.locktable : o->table;
	bool shared =
	    valid ? strstr(g->sb.lockproto, "_nolock") == NULL : !o->fresh;
	uint64_t group = 0;
	int asked, error;

	if (table == NULL)
		table = "";
	asked = guard_hold(g, table, &group);
	if (asked != 0 && asked != ENOTCONN)
		return asked;
	error = read_heads(g, &g->heads, &g->nheads);
	if (error == 0)
		error = check_other_tables(g, table);
	if (error == 0)
		error = watch_heads(g);
	if (error == 0 && g->unclaimed[0] != '\0')
		error = guard_say(g, EBUSY, "%s", g->unclaimed);
	if (error != 0 || !shared || o->readonly || o->alone)
		return error;
	if (!valid || (asked == 0 && g->nheads == 0))
		return guard_say(g, ENOTCONN,
		    "%s, so the volume's users cannot be found; " ALONE,
		    valid ? "damage hides the journals" :
			    "there is no valid GFS2 superblock");
	error =
	    asked != 0 ? refuse_unasked(g) : check_strangers(g, table, group);
	return error != 0 ? offer_alone(g) : 0;
}

/* guard.6.  The mount watches the journals of a shared volume (mmp.11). */
static int
check_mount(struct guard *g, const char *own)
{
	bool local = strcmp(g->sb.lockproto, "lock_nolock") == 0,
	     marked = false;
	int error = read_heads(g, &g->heads, &g->nheads);

	for (unsigned i = 0; i < g->nheads; i++)
		marked |=
		    g->heads[i].mark.session != 0 && is_dirty(&g->heads[i]);
	if (error != 0 || (local && !marked))
		return error;
	error = check_other_tables(g, own);
	return error == 0 && local ? watch_heads(g) : error;
}

static int
open_device(struct guard *g)
{
	int flags = (g->opts.readonly ? O_RDONLY : O_RDWR) | O_CLOEXEC;
	struct stat st;
	int error;

	/* Opening a FIFO, a tape or a watchdog has effects. */
	if (stat(g->opts.device, &st) == 0 && !S_ISREG(st.st_mode) &&
	    !S_ISBLK(st.st_mode))
		return guard_say(g, ENOTBLK, "not a block device or a file");
	g->fd = open(g->opts.device, flags | O_DIRECT);
	if (g->fd == -1 && errno == EINVAL)
		g->fd = open(g->opts.device, flags);
	error = g->fd == -1 ?
	    errno :
	    dev_open(g->tool->env, NULL, g->fd, g->opts.readonly, &g->dev);
	if (error != 0)
		return guard_say(g, error, "%s", strerror(error));
	dev_permit(g->dev, false);
	return 0;
}

static struct guard *
new_guard(struct tool *tool, const struct guard_opts *opts, char *why,
    size_t whylen)
{
	struct guard *g = calloc(1, sizeof(*g));

	if (g == NULL || (g->sb_bytes = dev_alloc(DEV_ALIGN)) == NULL) {
		free(g);
		snprintf(why, whylen, "out of memory");
		return NULL;
	}
	why[0] = '\0';
	g->tool = tool;
	g->opts = *opts;
	g->fd = -1;
	g->why = why;
	g->whylen = whylen;
	return g;
}

/* guard.7 */
static int
check_owners(struct guard *g, const char *own)
{
	bool is_open = false;

	for (const struct log_header *h = g->heads; h < g->heads + g->nheads;
	     h++) {
		const struct log_mark *m = &h->mark;
		const uint32_t writer = mmp_find_writer(m);

		if (!is_dirty(h))
			continue;
		is_open = true;
		g->overrides |= m->session == 0 ||
		    (m->table != od_crc32(own, strlen(own)) &&
			(g->copy_of == 0 || m->table != g->copy_of ||
			    writer == 0 || !guard_has_machine(g, writer)));
	}
	if (!g->only_replays || (is_open && !g->overrides))
		return 0;
	return guard_say(g, ENOTUNIQ,
	    "another cluster may use this device, so its journals are replayed "
	    "only in memory");
}

/* guard.6 */
static int
admit_mount(void *arg, const struct gfs *fs)
{
	struct guard *g = arg;
	const bool shared = fs->lmops->clustered(fs->lm);
	int error;

	if (fs->readonly ||
	    (shared && strcmp(fs->table, fs->sb.locktable) == 0 &&
		strcmp(fs->sb.lockproto, "lock_nolock") != 0))
		return 0;
	g->dev = fs->dev;
	g->sb = fs->sb;
	sb_encode(&g->sb, g->sb_bytes);
	error = check_mount(g, shared ? fs->table : "");
	g->dev = NULL;
	if (error == 0)
		return shared ? check_owners(g, fs->table) : 0;
	return guard_say(g, g->live ? EBUSY : ENOTUNIQ,
	    "%s%s is refused, because %s. %s", shared ? "the lock table " : "",
	    shared ? fs->table : "lock_nolock", g->why,
	    g->live ?
		"Name the device of the copy, or mount this one with the locks of those nodes" :
		"To read a copy, add the option ro");
}

static int
mount_with_guard(struct tool *tool, const struct gfs_mount *gm,
    const char *socket, bool only_replays, struct gfs **out, char *why,
    size_t whylen)
{
	const struct guard_opts opts = { .socket = socket };
	struct guard *g = new_guard(tool, &opts, why, whylen);
	int error;

	if (g == NULL)
		return ENOMEM;
	g->mounts = true;
	g->only_replays = only_replays;
	error = mount_guarded(tool->env, gm, admit_mount, g, out, why, whylen);
	if (error == 0)
		strlcpy(why, g->overrides ? OVERRIDDEN : "", whylen);
	guard_close(g);
	return error;
}

int
guard_mount(struct tool *tool, const struct gfs_mount *gm, const char *socket,
    struct gfs **out, char *why, size_t whylen)
{
	return mount_with_guard(tool, gm, socket, false, out, why, whylen);
}

int
guard_replay(struct tool *tool, const struct gfs_mount *gm, const char *socket,
    struct gfs **out, char *why, size_t whylen)
{
	return mount_with_guard(tool, gm, socket, true, out, why, whylen);
}

int
guard_open(struct tool *tool, const struct guard_opts *opts, struct guard **out,
    char *why, size_t whylen)
{
	struct guard *g = new_guard(tool, opts, why, whylen);
	int error;

	*out = NULL;
	if (g == NULL)
		return ENOMEM;
	error = open_device(g);
	if (error == 0)
		error = guard_claim(g);
	if (error == 0 && (error = read_sb(g->dev, g->sb_bytes, &g->sb)) != 0)
		guard_say(g, error, "cannot read the superblock: %s",
		    strerror(error));
	if (error == 0)
		error = check_others(g);
	if (error == 0)
		*out = g;
	else
		guard_close(g);
	return error;
}

struct dev *
guard_dev(const struct guard *g)
{
	return g->dev;
}

const struct sb *
guard_sb(const struct guard *g)
{
	return g->sb.bsize != 0 ? &g->sb : NULL;
}

const char *
guard_strerror(const struct guard *g, int error)
{
	if (g->lost[0] != '\0')
		return g->lost;
	if (error == EBADE)
		return "reservation conflict: the disk is reserved, and this "
		       "host has no key; see clusterd-reserve(8)";
	return strerror(error);
}

/* guard.4 */
static int
mark_superblock(struct guard *g, uint8_t *p)
{
	struct sb sb;
	int error = read_sb(g->dev, p, &sb);

	if (error != 0)
		return error;
	if (memcmp(p, g->sb_bytes, OD_SB_SIZE) != 0)
		return guard_say(g, EBUSY,
		    "another program has just changed the superblock: try again");
	guard_poll(g);
	if (g->lost[0] != '\0')
		return ENOTCONN;
	dev_permit(g->dev, true);
	if (!has_prefix(&sb, "lock_"))
		return check_unmoved(g);
	error = write_sb(g->dev, p, sb.bsize, "fsck_");
	if (error == 0 && (error = check_unmoved(g)) != 0)
		(void)write_sb(g->dev, p, sb.bsize, "lock_");
	return error;
}

int
guard_begin(struct guard *g, char *why, size_t whylen)
{
	uint8_t *p = dev_alloc(DEV_ALIGN);
	int error;

	g->why = why;
	g->whylen = whylen;
	why[0] = '\0';
	error = p == NULL ? ENOMEM : mark_superblock(g, p);
	dev_free(p);
	if (error == 0)
		return 0;
	dev_permit(g->dev, false);
	if (why[0] != '\0')
		return error;
	return guard_say(g, error, "cannot begin to write: %s",
	    guard_strerror(g, error));
}

int
guard_end(struct guard *g, const struct sb *new, char *why, size_t whylen)
{
	uint8_t *p = dev_alloc(DEV_ALIGN);
	struct sb sb;
	int error = p == NULL ? ENOMEM : dev_flush(g->dev);

	g->why = why;
	g->whylen = whylen;
	if (error == 0)
		error = read_sb(g->dev, p, &sb);
	if (error == 0 && new != NULL) {
		sb = *new;
		memset(p, 0, sb.bsize);
		sb_encode(&sb, p);
	}
	guard_poll(g);
	if (error == 0)
		error = sb.bsize == 0 ? EUCLEAN :
					write_sb(g->dev, p, sb.bsize, "lock_");
	dev_free(p);
	dev_permit(g->dev, false);
	if (error == 0)
		return 0;
	return guard_say(g, error, "cannot write the superblock: %s",
	    guard_strerror(g, error));
}

void
guard_close(struct guard *g)
{
	if (g == NULL)
		return;
	guard_leave(g);
	dev_close(g->dev);
	if (g->fd != -1)
		close(g->fd);
	guard_unclaim(g);
	dev_free(g->sb_bytes);
	free(g->heads);
	free(g);
}
