/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Multi-mount protection.  Two clusters with the same name may reach one disk,
 * for example a test cluster with a copied configuration.  Neither sees the
 * other's locks, so the first mounter of a cluster checks the journals before
 * it writes.
 *
 * The mounts that share a volume form a group with a random number.  Each log
 * header carries a mark (struct log_mark) with that number and the machines
 * that have ever been in the group.  A mount writes an unclean header as soon
 * as it has its journal (device_check_start()), so an idle mount is visible.
 *
 * mmp.1  The first mounter refuses if an unclean journal belongs to a group
 *        that this machine was never in, and that its cluster does not know.
 * mmp.2  Clean journals, and unmarked ones (from the kernel or an earlier
 *        version), never block a mount.
 * mmp.3  If this machine was in the group, the group has crashed, since our
 *        cluster reports no mount.  To rule out a live writer, a recent header
 *        is watched for the longest gap between a busy mount's headers.
 * mmp.4  A joining mount lists the group's machines, its own, and those that
 *        its journal's previous user listed.  So no machine is lost when
 *        journals change owners.
 * mmp.5  A mount without a machine id skips the check of mmp.1.
 * mmp.6  Marks with another lock table block a mount only while they are being
 *        written, because a copy of a mounted volume is mounted under another
 *        table.
 * mmp.7  A mount withdraws before it writes if it finds a foreign header in the
 *        place of its last or its next header.  This stops two simultaneous
 *        first mounters, and a mount that was wrongly assumed dead.
 * mmp.8  A mount stores its group in the cluster before it writes a header, so
 *        any node can follow the only mount of a volume.  The number must stand
 *        for this cluster alone: a group gets a new one when all its journals
 *        are clean, and a joiner stores none that it found in use.
 * mmp.9  The clean header of a frozen mount counts as unclean.
 * mmp.10 A cluster also knows a group if present members wrote all of its
 *        unclean journals: those members have no mount.  A mark names its
 *        writer by listing it last, twice; earlier versions name none.  Its
 *        other machines prove nothing here: one may have left a live cluster.
 * mmp.11 A lock_nolock mount of a shared volume watches recent journals as in
 *        mmp.3, also unmarked ones.  It cannot tell an idle mount from a
 *        crashed one, so mount.gfs also asks the cluster (guard.6).
 * mmp.12 Such a mount is a group of its own, whose number is its session, so
 *        that mmp.1 keeps the cluster out.  Its mark names no writer, because
 *        its machine may be a member.  Its last header has no mark.
 */

#include <sys/random.h>

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "host/machine.h"
#include "jindex.h"
#include "journal_file.h"
#include "log_int.h"
#include "mmp.h"

enum {
	RECENT_S = 10,		 /* allows for clock skew */
	HEADER_GAP_US = 2200000, /* longest gap between busy headers */
	CHECK_US = 1000000	 /* mmp.7: least time between checks */
};

#define REPLAY_STEPS                                                           \
	"mount it once with -o lockproto=lock_nolock, unmount, and mount again"

uint32_t mmp_machine_id;

/* Two machines with the same id would take each other for group members. */
static uint32_t
own_machine_id(void)
{
	if (mmp_machine_id == 0)
		mmp_machine_id = machine_number(); /* 0: mmp.5 */
	return mmp_machine_id;
}

static uint64_t
random_id(void)
{
	uint64_t n = 0;

	while (n <= OD_MARK_NOBODY)
		if (getrandom(&n, sizeof(n), 0) != sizeof(n))
			n = 0;
	return n;
}

static uint32_t
table_sum(const struct gfs *fs)
{
	return od_crc32(fs->table, strlen(fs->table));
}

static bool
has_machine(const struct log_mark *m, uint32_t id)
{
	uint32_t i;

	for (i = 0; i < m->nmachines; i++)
		if (m->machines[i] == id)
			return true;
	return false;
}

/*
 * Evicts the oldest entry if full; there are as many entries as nodes can be.
 */
static void
add_machine(struct log_mark *m, uint32_t id)
{
	if (id == 0 || has_machine(m, id))
		return;
	if (m->nmachines == OD_MARK_MACHINES) {
		m->nmachines--;
		memmove(m->machines, m->machines + 1,
		    m->nmachines * sizeof(m->machines[0]));
	}
	m->machines[m->nmachines++] = id;
}

/* mmp.4 */
static void
add_group(struct log_mark *m, const struct log_mark *other)
{
	uint32_t i;

	if (other->session != 0 && other->group == m->group)
		for (i = 0; i < other->nmachines; i++)
			add_machine(m, other->machines[i]);
}

/* Sets the mark for this mount's headers. */
static void
set_mark(struct gfs *fs, struct log_mark *m)
{
	const struct log_mark was = *m;

	m->nmachines = 0;
	for (uint32_t i = 0; i < was.nmachines; i++)
		if (was.machines[i] != own_machine_id())
			add_machine(m, was.machines[i]);
	add_machine(m, own_machine_id());
	if (own_machine_id() != 0 && m->nmachines < OD_MARK_MACHINES)
		m->machines[m->nmachines++] = own_machine_id(); /* mmp.10 */
	m->session = random_id();
	m->table = table_sum(fs);
	if (gethostname(m->host, sizeof(m->host)) == -1)
		m->host[0] = '\0';
	m->host[sizeof(m->host) - 1] = '\0';
	*jindex_mark(fs->journals[fs->jid]) = *m;
}

/* mmp.8.  Stores the number, or with 0 returns the stored one. */
static uint64_t
cluster_group(struct gfs *fs, uint64_t number)
{
	return fs->lmops->group != NULL ? fs->lmops->group(fs->lm, number) : 0;
}

/* The newest header of each journal. */
struct heads {
	struct log_header *h;
	unsigned n;
};

/* mmp.9 */
static bool
is_unclean(const struct log_header *h)
{
	return (h->flags & (LHF_UNMOUNT | LHF_FREEZE)) != LHF_UNMOUNT;
}

static bool
in_use(const struct log_header *h)
{
	return h->mark.session != 0 && is_unclean(h);
}

/* Whether this machine was ever in the group. */
static bool
machine_was_in_group(const struct heads *v, uint64_t group)
{
	unsigned i;

	for (i = 0; i < v->n; i++)
		if (v->h[i].mark.session != 0 && v->h[i].mark.group == group &&
		    has_machine(&v->h[i].mark, own_machine_id()))
			return true;
	return false;
}

const struct log_header *
mmp_foreign(struct log_header *heads, unsigned n, const char *table,
    uint64_t stored)
{
	const struct heads v = { heads, n };

	if (own_machine_id() == 0) /* mmp.5 */
		return NULL;
	for (const struct log_header *h = heads; h < heads + n; h++)
		if (in_use(h) &&
		    h->mark.table ==
			od_crc32(table, strlen(table)) && /* mmp.6 */
		    h->mark.group != stored &&
		    !machine_was_in_group(&v, h->mark.group))
			return h;
	return NULL;
}

uint32_t
mmp_find_writer(const struct log_mark *m)
{
	const uint32_t *end = m->machines + m->nmachines;

	return m->nmachines >= 2 && end[-1] == end[-2] ? end[-1] : 0;
}

uint64_t
mmp_known_group(struct log_header *heads, unsigned n, const char *table,
    uint64_t stored, bool (*is_member)(void *, uint32_t), void *arg)
{
	const struct log_header *foreign = mmp_foreign(heads, n, table, stored);

	if (foreign == NULL || is_member == NULL)
		return stored;
	for (const struct log_header *h = heads; h < heads + n; h++)
		if (in_use(h) && h->mark.group == foreign->mark.group &&
		    (mmp_find_writer(&h->mark) == 0 ||
			!is_member(arg, mmp_find_writer(&h->mark))))
			return stored;
	return foreign->mark.group;
}

/* Sanitizes text from the disk for terminals and logs. */
static void
copy_printable(char *dst, size_t size, const char *src)
{
	size_t i;

	for (i = 0; src[i] != '\0' && i < size - 1; i++)
		dst[i] = (char)(isgraph((unsigned char)src[i]) ? src[i] : '?');
	dst[i] = '\0';
	if (i == 0)
		strlcpy(dst, "(unknown)", size);
}

static int
refuse_mount(struct gfs *fs, const struct log_header *h, bool now, char *why,
    size_t whylen)
{
	time_t sec = (time_t)h->sec;
	char host[32], when[32];
	struct tm tm;

	copy_printable(host, sizeof(host), h->mark.host);
	if (localtime_r(&sec, &tm) == NULL ||
	    strftime(when, sizeof(when), "%Y-%m-%d %H:%M:%S", &tm) == 0)
		strlcpy(when, "(no time)", sizeof(when));
	if (now)
		snprintf(why, whylen,
		    "the volume is in use under other locks: machine %s wrote to "
		    "it at %s, and is still writing%s, or mount "
		    "it as a node of that machine's cluster, without lockproto "
		    "and locktable",
		    host, when,
		    strcmp(fs->table, fs->sb.locktable) == 0 ?
			". Unmount it there" :
			", so this is the live disk. Name the device of its copy");
	else if (h->mark.group == h->mark.session) /* mmp.12 */
		snprintf(why, whylen,
		    "machine %s has the volume mounted with lock_nolock, or "
		    "crashed with it; it wrote last at %s. Unmount it there. "
		    "Only if that mount has crashed: " REPLAY_STEPS,
		    host, when);
	else
		snprintf(why, whylen,
		    "another cluster with the lock table %s has the volume in use, "
		    "or crashed with it: machine %s wrote to it last, at %s. If "
		    "that is a machine of this cluster, mount the volume there "
		    "first; if not, unmount it there. Only if that cluster is "
		    "permanently off: " REPLAY_STEPS,
		    fs->table, host, when);
	return EBUSY;
}

/* mmp.3 */
static int
watch_heads(struct gfs *fs, const struct heads *v,
    bool (*is_open)(const struct log_header *), char *why, size_t whylen)
{
	uint64_t wall = env_wall_ns(fs->env) / 1000000000;
	struct log_header now;
	bool recent = false;
	unsigned i;

	for (i = 0; i < v->n; i++)
		recent |= is_open(&v->h[i]) && v->h[i].sec + RECENT_S > wall;
	if (!recent)
		return 0;
	env_sleep(fs->env, HEADER_GAP_US);
	for (i = 0; i < v->n; i++)
		if (is_open(&v->h[i]) &&
		    recovery_head(fs, fs->journals[i], &now) == 0 &&
		    now.seq != v->h[i].seq)
			return refuse_mount(fs, &now, true, why, whylen);
	return 0;
}

/* mmp.3 */
bool
mmp_journal_active(struct gfs *fs, unsigned jid)
{
	uint64_t wall = env_wall_ns(fs->env) / 1000000000;
	struct log_header was, now;

	if (recovery_head(fs, fs->journals[jid], &was) != 0 || !in_use(&was) ||
	    was.sec + RECENT_S <= wall)
		return false;
	env_sleep(fs->env, HEADER_GAP_US);
	return recovery_head(fs, fs->journals[jid], &now) == 0 &&
	    now.seq != was.seq;
}

/* Applies mmp.1, then continues this machine's last group or starts one. */
static int
check_groups(struct gfs *fs, const struct heads *v, char *why, size_t whylen)
{
	const struct log_header *last = NULL, *h;
	uint64_t stored = cluster_group(fs, 0);
	uint64_t known = mmp_known_group(v->h, v->n, fs->table, stored,
	    fs->lmops->has_machine, fs->lm);
	bool crashed = false;
	struct log_mark m;
	unsigned i;
	int error;

	h = mmp_foreign(v->h, v->n, fs->table, known);
	if (h != NULL)
		return refuse_mount(fs, h, false, why, whylen);
	for (i = 0; i < v->n; i++) {
		h = &v->h[i];
		if (h->mark.session == 0 || own_machine_id() == 0 ||
		    h->mark.table != table_sum(fs) ||
		    (h->mark.group != known &&
			!machine_was_in_group(v, h->mark.group)))
			continue;
		if (last == NULL || h->sec > last->sec)
			last = h;
		crashed |= in_use(h);
	}
	error = watch_heads(fs, v, in_use, why, whylen);
	if (error != 0)
		return error;
	memset(&m, 0, sizeof(m));
	m.group = last != NULL ? last->mark.group : random_id();
	for (i = 0; i < v->n; i++)
		add_group(&m, &v->h[i].mark);
	if (!crashed)
		m.group = random_id(); /* mmp.8 */
	set_mark(fs, &m);
	if (m.group != stored)
		(void)cluster_group(fs, m.group);
	return 0;
}

/* mmp.11, mmp.12 */
static int
check_nolock(struct gfs *fs, const struct heads *v, char *why, size_t whylen)
{
	struct log_mark *m = jindex_mark(fs->journals[fs->jid]);

	set_mark(fs, m);
	m->group = m->session;
	m->nmachines = MIN(m->nmachines, 1U);
	m->table = od_crc32(fs->sb.locktable, strlen(fs->sb.locktable));
	return watch_heads(fs, v, is_unclean, why, whylen);
}

int
mmp_first(struct gfs *fs, char *why, size_t whylen)
{
	struct heads v = { .n = fs->njournals };
	bool readable = true;
	unsigned i;
	int error = 0;

	v.h = calloc(v.n, sizeof(*v.h));
	if (v.h == NULL)
		return ENOMEM;
	for (i = 0; i < v.n && error == 0; i++) {
		error = recovery_head(fs, fs->journals[i], &v.h[i]);
		/* Treat it as unmarked; replay will report the damage. */
		if (error == EUCLEAN) {
			memset(&v.h[i], 0, sizeof(v.h[i]));
			v.h[i].flags = GFS2_LOG_HEAD_UNMOUNT;
			error = 0;
		}
		/* The last readable header counts; replay names the block. */
		if (is_medium_error(error)) {
			readable = false;
			error = 0;
		}
	}
	if (error == 0 && fs->lmops->clustered(fs->lm))
		error = check_groups(fs, &v, why, whylen);
	else if (error == 0)
		error = check_nolock(fs, &v, why, whylen);
	/* Saves replay a second search for the heads. */
	for (i = 0; i < v.n && error == 0; i++)
		if (v.h[i].seq != 0 && readable)
			jindex_keep_head(fs->journals[i], &v.h[i]);
	free(v.h);
	return error;
}

int
mmp_join(struct gfs *fs, const struct log_mark *theirs)
{
	struct log_header h;
	struct log_mark m;
	int error;

	memset(&m, 0, sizeof(m));
	error = recovery_head(fs, fs->journals[fs->jid], &h);
	if (error != 0)
		memset(&h, 0, sizeof(h));
	if (theirs->session != 0)
		m.group = theirs->group;
	else if (h.mark.session != 0 && h.mark.table == table_sum(fs) &&
	    (in_use(&h) || has_machine(&h.mark, own_machine_id())))
		m.group = h.mark.group; /* in use: by a dead member */
	else
		m.group = random_id();
	add_group(&m, theirs);
	add_group(&m, &h.mark);
	set_mark(fs, &m);
	if (theirs->session == 0 && !fs->readonly && !in_use(&h))
		(void)cluster_group(fs, m.group);
	return 0;
}

/* A read error returns false too: it is no evidence of another writer. */
static bool
header_at(struct gfs *fs, uint32_t blkno, struct log_header *h)
{
	const struct journal *j = fs->journals[fs->jid];
	uint8_t *p = dev_alloc(fs->bsize);
	bool valid;

	valid = p != NULL &&
	    dev_read(fs->dev, jindex_map(j, blkno) << fs->bshift, p,
		fs->bsize) == 0 &&
	    lh_decode(h, p, fs->bsize, blkno) == OD_OK;
	dev_free(p);
	return valid;
}

/* A group keeps its machines when it gets a new number (mmp.8). */
static bool
is_own_cluster(struct gfs *fs, const struct log_mark *m)
{
	return m->session != 0 && m->group != m->session &&
	    (m->group == jindex_mark(fs->journals[fs->jid])->group ||
		has_machine(m, own_machine_id()));
}

/*
 * Has our own cluster written this header into our journal?  A replay copies
 * our mark, whichever mount makes it.  But a foreign mount is a first mounter,
 * and so goes on to write journal 0.
 */
static bool
is_fenced_by_peer(struct gfs *fs, const struct log_header *found)
{
	struct log_header first;

	return is_own_cluster(fs, &found->mark) &&
	    (recovery_head(fs, fs->journals[0], &first) != 0 ||
		first.sec < found->sec || is_own_cluster(fs, &first.mark));
}

/* Quorum disproves no fence: the loser of a pair has it, or a paused node. */
static void
withdraw_for_header(struct gfs *fs, const struct log_header *found)
{
	if (gfs_inquorate(fs) ||
	    (fs->lmops->clustered(fs->lm) && is_fenced_by_peer(fs, found)))
		gfs_withdraw_for(fs, HOLD_END_FENCED,
		    "another mount has written to journal %u: another node has "
		    "probably fenced this node; repair the network between them",
		    fs->jid);
	else
		gfs_withdraw_for(fs, HOLD_END_FOREIGN,
		    "another mount is writing to journal %u: another cluster "
		    "uses the volume, see \"THE RIGHT DISK\" in gfs(5)",
		    fs->jid);
}

/* mmp.7.  A commit has made its check, and needs another only for held.6. */
int
mmp_check_journal(struct gfs *fs)
{
	struct logstate *ls = fs->log;
	uint64_t now = env_now(fs->env), seq, session, *checked_at;
	struct log_header last, next = { 0 };
	const struct log_header *found = NULL;
	uint32_t at;

	if (ls == NULL || (ls->sealed != NULL && fs->held.n == 0))
		return 0;
	/* No write may overtake the check of another fiber. */
	if (ls->checking) {
		while (ls->checking)
			env_wait(fs->env, &ls->wq_check, UINT64_MAX);
		return fs->withdrawn ? EIO : 0;
	}
	checked_at = jindex_checked_at(fs->journals[fs->jid]);
	session = jindex_mark(fs->journals[fs->jid])->session;
	if (session == 0 || *checked_at == 0 || now < *checked_at + CHECK_US)
		return 0;
	*checked_at = now;
	seq = ls->seq;
	at = ls->sealed != NULL ? ls->sealed->first : ls->head;
	ls->checking = true;
	if (!header_at(fs, (at + ls->nblocks - 1) % ls->nblocks, &last))
		last.seq = 0;
	if (!header_at(fs, at, &next))
		next.seq = 0;
	if (last.seq != 0 &&
	    (last.seq != seq - 1 || last.mark.session != session))
		found = &last;
	else if (next.seq >= seq && next.mark.session != session)
		found = &next;
	if (ls->seq != seq)
		found = NULL;
	if (found != NULL)
		withdraw_for_header(fs, found);
	ls->checking = false;
	env_wake_all(fs->env, &ls->wq_check);
	return found != NULL ? EIO : 0;
}
