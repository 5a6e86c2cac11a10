/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Replay of a journal, ours at mount or a dead node's.  It works on the
 * device and bypasses the block cache: the locks that protect the blocks are
 * free, frozen or in SH.  A mount in progress may have some of the blocks
 * cached, clean, and those copies are brought up to date.  Under SH any node
 * may read them meanwhile: the replay writes the bytes that are there
 * (glops.1).
 *
 * Invariants
 *	R1  nothing is written before the whole active log has been read and
 *	    found sound;
 *	R2  an image at position w is replayed unless a revoke of its block
 *	    stands at r with w < r, or the log has a later image of it;
 *	    positions count from the tail.  An earlier image must not be
 *	    written even for a moment, because of those readers;
 *	R3  the clean header is written only after every home block is stable,
 *	    so a crash during replay leaves it to be done again, with the same
 *	    outcome;
 *	R4  numbers from the journal are checked before they are used, and
 *	    memory is bounded by the size of the journal;
 *	R5  a mount whose replay could not write or flush goes no further: the
 *	    write may land when another node has replayed the journal and gone
 *	    on, and the flush may have lost what this mount itself had written.
 *	    Only a write that the disk itself has refused may be repeated;
 *	R6  every writer numbers its headers consecutively, so a gap in the
 *	    active log means that the disk shows older contents there;
 *	R7  the numbers in a sound journal rise up to the head, fall once, and
 *	    stay below the first one.  In any other journal the highest number
 *	    is the head only if no header has a later time.  A writer that
 *	    overtakes the search also causes disorder, so two searches must agree;
 *	R8  a log that is older than the volume is not replayed (stale.c);
 *	R9  images with a wrong checksum (log_sum.h) are reported and replayed:
 *	    most of them are right, and the rest of the log depends on them;
 *	R10 a search may begin at any header.  In a large journal it begins at
 *	    the highest of some samples, if these are in the order of R7;
 *	R11 the device is flushed before anything relies on the head: its writer
 *	    may have ended between that header and the flush;
 *	R12 a header stands where the descriptors behind the previous one end.
 *	    So an unreadable block can be the head only if the descriptors
 *	    behind the highest readable header lead to it.  A replay leaves no
 *	    such block;
 *	R13 a replay passes an unreadable block only if R2 skips its image, or
 *	    if the numbers of R6 prove that it is a header.  Any other stops a
 *	    mount, and is a loss for the checker (salvage.c).  The same proof
 *	    passes a damaged header;
 *	R14 the clean header passes no readable block that refuses the write.
 *	    The kernel's search ends at an old header there, and would repeat
 *	    the replay.  Only the checker goes on, and it replaces the journal;
 *	R15 a mount's replay hands the node's locks over, so it writes two clean
 *	    headers (L13 of log.c), and succeeds even if the disk refuses the
 *	    second.  The checker writes one: its plan keeps no order of headers.
 *
 * Transitions: find head -> flush -> (clean: done) -> scan tail..head
 *	-> resolve -> compare with home -> write home -> flush -> clean headers
 */

#include <errno.h>

#include "ipc/reason.h"
#include "jindex.h"
#include "log.h"
#include "mmp.h"
#include "recovery_int.h"

enum {
	WINDOW_REQUESTS = 16, /* in flight */
	SAMPLE_BYTES = 64 * 1024,
	BEHIND_BYTES = 64 * 1024 /* the least that a search reads past a fall */
};

/* The headers that a search has seen. */
struct search {
	struct log_header head; /* with the highest number */
	uint64_t first, last;	/* numbers */
	uint64_t latest;	/* time */
	bool found, fallen;
	bool disordered;     /* R7 */
	uint32_t unreadable; /* blocks */
	uint32_t hidden; /* R12: from the head to a possible later one, or 0 */
};

/* The blocks that are read, or written home, at one time. */
static uint32_t
window_blocks(const struct gfs *fs, const struct journal *j)
{
	uint32_t request = REQUEST_BYTES >> fs->bshift;

	return MIN(MAX(jindex_blocks(j) / 16, request),
	    WINDOW_REQUESTS * request);
}

static uint64_t
header_time(const struct log_header *h)
{
	return h->sec * 1000000000 + h->nsec;
}

static void
note_header(struct search *s, const struct log_header *h)
{
	if (!s->found)
		s->first = h->seq;
	if (s->fallen && (h->seq < s->last || h->seq > s->first))
		s->disordered = true;
	s->fallen |= h->seq < s->last;
	if (h->seq >= s->head.seq)
		s->head = *h;
	s->last = h->seq;
	s->latest = MAX(s->latest, header_time(h));
	s->found = true;
}

/* R10: one sample for each 8 MiB.  Returns the block at which to begin. */
static uint32_t
estimate_head(struct gfs *fs, const struct journal *j)
{
	uint32_t step = 8 * REQUEST_BYTES >> fs->bshift;
	uint32_t n = jindex_blocks(j) / step, len = SAMPLE_BYTES >> fs->bshift;
	uint8_t *buf = n > 2 ? dev_alloc((size_t)n * SAMPLE_BYTES) : NULL;
	struct search s = { .found = false };
	struct iobatch batch;
	struct log_header h;

	if (buf == NULL)
		return 0;
	iobatch_init(&batch);
	for (uint32_t i = 0; i < n; i++)
		journal_submit_reads(fs, j, i * step, len,
		    buf + (size_t)i * SAMPLE_BYTES, &batch);
	if (env_io_wait(fs->env, &batch) != 0)
		n = 0;
	for (uint32_t i = 0; i < n * len; i++)
		if (lh_peek(&h, buf + ((size_t)i << fs->bshift),
			i / len * step + i % len) == OD_OK)
			note_header(&s, &h);
	dev_free(buf);
	return s.disordered || s.latest > header_time(&s.head) ? 0 :
								 s.head.blkno;
}

/*
 * The head is the header with the highest sequence number.  Sequence numbers
 * grow along the log, so the first smaller one marks the wrap, unless it is a
 * stale sector.  The quick search ends soon after that header, and leaves out
 * the long checksum; the full search reads the whole journal.
 */
static int
search_head(struct gfs *fs, const struct journal *j, uint32_t from, bool full,
    struct search *s)
{
	uint32_t n = jindex_blocks(j), window = window_blocks(fs, j);
	uint32_t seen, first, i, got, behind = 0;
	struct log_header h;
	uint8_t *buf, *p;
	enum od_error e;
	int error = 0;

	memset(s, 0, sizeof(*s));
	buf = dev_alloc((size_t)window << fs->bshift);
	if (buf == NULL)
		return ENOMEM;
	for (seen = 0; seen < n && (full || behind < BEHIND_BYTES);
	     seen += got) {
		first = (from + seen) % n;
		/* The head is mostly near, so the reads begin small. */
		got = MIN(window, seen + (REQUEST_BYTES >> fs->bshift));
		got = MIN(got, n - MAX(first, seen));
		error = journal_read(fs, j, first, got, buf);
		/* The search may end before the bad sector. */
		if (error != 0 && got << fs->bshift > REQUEST_BYTES) {
			got = window = REQUEST_BYTES >> fs->bshift;
			error = journal_read(fs, j, first, got, buf);
		}
		if (error != 0)
			break;
		for (i = 0; i < got; i++) {
			p = buf + ((size_t)i << fs->bshift);
			e = full ? lh_decode(&h, p, fs->bsize, first + i) :
				   lh_peek(&h, p, first + i);
			if (e == OD_OK)
				note_header(s, &h);
			s->unreadable += journal_is_unreadable(p);
			behind += s->fallen ? fs->bsize : 0;
		}
	}
	dev_free(buf);
	return error;
}

/* The block of a header that the quick search took for the head. */
static bool
confirmed(struct gfs *fs, const struct journal *j, struct log_header *h)
{
	uint32_t at = h->blkno;
	uint8_t *p = dev_alloc(fs->bsize);
	bool good;

	good = p != NULL && journal_read(fs, j, at, 1, p) == 0 &&
	    lh_decode(h, p, fs->bsize, at) == OD_OK;
	dev_free(p);
	return good;
}

int
recovery_head(struct gfs *fs, const struct journal *j, struct log_header *out)
{
	return recovery_head_from(fs, j, estimate_head(fs, j), out);
}

/* R7 */
static bool
has_rivals(const struct search *s)
{
	return s->disordered && s->latest > header_time(&s->head);
}

/* With sure set, a dirty head comes from the full search. */
static int
find_highest(struct gfs *fs, const struct journal *j, uint32_t from, bool sure,
    struct search *s)
{
	uint64_t seq;
	int error;

	error = search_head(fs, j, from, false, s);
	if (error != 0)
		return error;
	if (s->found && !s->disordered &&
	    (!sure || (s->head.flags & GFS2_LOG_HEAD_UNMOUNT) != 0) &&
	    confirmed(fs, j, &s->head))
		return 0;
	/* A torn header, most likely the last one: look at all of them. */
	error = search_head(fs, j, from, true, s);
	seq = s->head.seq;
	if (error == 0 && has_rivals(s))
		error = search_head(fs, j, from, true, s);
	if (error == 0 && !s->found) {
		gfs_log(fs, "journal at inode %llu holds no valid log header",
		    (unsigned long long)jindex_inode(j));
		return EUCLEAN;
	}
	if (error == 0 && has_rivals(s) && s->head.seq == seq) {
		gfs_log(fs,
		    "journal at inode %llu has two heads, one by number and one "
		    "by time; unmount the volume on all nodes and run fsck.gfs",
		    (unsigned long long)jindex_inode(j));
		return EUCLEAN;
	}
	return error;
}

static int
find_head(struct gfs *fs, const struct journal *j, uint32_t from, bool sure,
    struct search *s)
{
	int error = find_highest(fs, j, from, sure, s);

	if (error != 0 || s->unreadable == 0)
		return error;
	return journal_follow_chain(fs, j, s->head.blkno, NULL, &s->hidden);
}

int
recovery_head_from(struct gfs *fs, const struct journal *j, uint32_t from,
    struct log_header *out)
{
	struct search s;
	int error = find_head(fs, j, from, false, &s);

	*out = s.head;
	if (error != 0 || s.hidden == 0)
		return error;
	gfs_log(fs,
	    "journal at inode %llu: block %llu of the disk is unreadable, and "
	    "may be its head",
	    (unsigned long long)jindex_inode(j),
	    (unsigned long long)jindex_map(j,
		(s.head.blkno + s.hidden) % jindex_blocks(j)));
	return ENODATA;
}

/* The number of the header in this block; 0 if the block is no header. */
static int
seq_at(struct gfs *fs, const struct journal *j, uint32_t at, uint64_t *seq)
{
	uint8_t *p = dev_alloc(fs->bsize);
	struct log_header h;
	int error = p == NULL ? ENOMEM : journal_read(fs, j, at, 1, p);

	if (error == 0 && journal_is_unreadable(p))
		error = ENODATA;
	*seq =
	    error == 0 && lh_decode(&h, p, fs->bsize, at) == OD_OK ? h.seq : 0;
	dev_free(p);
	return error;
}

/*
 * A replay writes its header behind the head.  A later log that wraps overwrites
 * the old head before that header, so two blocks are enough, read in this order.
 */
bool
recovery_passed(struct gfs *fs, const struct journal *j,
    const struct log_header *head)
{
	uint64_t next, same;

	return seq_at(fs, j, (head->blkno + 1) % jindex_blocks(j), &next) ==
	    0 &&
	    seq_at(fs, j, head->blkno, &same) == 0 &&
	    (next > head->seq || same != head->seq);
}

/* Block n of the active log, through a window over the journal. */
int
replay_block(struct replay *r, uint32_t pos, const uint8_t **out)
{
	struct gfs *fs = r->fs;
	uint32_t n = jindex_blocks(r->j), blk = (r->tail + pos) % n, len;
	int error;

	if (r->win_len == 0 || blk < r->win_first ||
	    blk >= r->win_first + r->win_len) {
		r->win_len = 0;
		r->win_first = blk;
		len = MIN(window_blocks(fs, r->j), n - blk);
		len = MIN(len, pos < r->len ? r->len - pos : 1);
		error = journal_read(fs, r->j, blk, len, r->win);
		if (error != 0) {
			gfs_log(fs, "journal %u: cannot read block %u: %s",
			    r->jid, blk, strerror(error));
			return error;
		}
		r->win_len = len;
	}
	*out = r->win + ((size_t)(blk - r->win_first) << fs->bshift);
	return 0;
}

/* R5.  The disk may accept a refused write later (held.1). */
static int
replay_wrote(struct replay *r, uint64_t blkno, int error)
{
	if (is_medium_error(error))
		*r->bad = (struct bad_block){ blkno, REPLAY_MUST_WRITE, true };
	else if (error != 0 && held_reason(error) == NULL)
		gfs_disk_failed(r->fs, "write to the device", error);
	return error;
}

static int
replay_flush(struct gfs *fs)
{
	/* W4: a flush beside this one could hide its failure. */
	int error =
	    fs->cache != NULL ? cache_flush_all(fs) : dev_flush(fs->dev);

	if (error != 0)
		gfs_disk_failed(fs, "flush the device", error);
	return error;
}

static int
compare_blocks(const void *va, const void *vb)
{
	const uint64_t *a = va, *b = vb;

	return (*a > *b) - (*a < *b);
}

/* Images on their way home, in address order. */
struct images {
	uint64_t *homes;
	uint8_t *data;
	size_t n;
};

static int
copy_image(struct replay *r, const struct item *it, struct images *v)
{
	struct gfs *fs = r->fs;
	const uint64_t *home =
	    bsearch(&it->blkno, v->homes, v->n, sizeof(*home), compare_blocks);
	uint8_t *q = v->data + ((size_t)(home - v->homes) << fs->bshift);
	const uint8_t *p;
	int error = replay_block(r, it->pos, &p);

	if (error != 0)
		return error;
	memcpy(q, p, fs->bsize);
	if (it->escaped)
		od_put32(q, GFS2_MAGIC);
	if (it->garbled && r->file != NULL && r->file->garbled != NULL)
		r->file->garbled(r->file->arg, it->blkno);
	r->written++;
	return 0;
}

/* Neighbours on the disk go out in one request. */
static int
write_images(struct replay *r, const struct images *v)
{
	struct gfs *fs = r->fs;
	struct iobatch batch;
	size_t i, k;
	int error;

	iobatch_init(&batch);
	for (i = 0; i < v->n; i += k) {
		for (k = 1; i + k < v->n && k << fs->bshift < REQUEST_BYTES;
		     k++)
			if (v->homes[i + k] != v->homes[i] + k)
				break;
		dev_submit(fs->dev, IO_WRITE, v->homes[i] << fs->bshift,
		    v->data + (i << fs->bshift), k << fs->bshift, &batch);
	}
	error = env_io_wait(fs->env, &batch);
	for (i = 0; i < v->n; i++)
		cache_patch(fs, v->homes[i], v->data + (i << fs->bshift));
	if (!is_medium_error(error))
		return replay_wrote(r, 0, error);
	/* Single writes show which block is bad. */
	for (i = 0, error = 0; i < v->n && error == 0; i++)
		error = replay_wrote(r, v->homes[i],
		    dev_write(fs->dev, v->homes[i] << fs->bshift,
			v->data + (i << fs->bshift), fs->bsize));
	return error;
}

/* Writes the images that count, a window at a time; each block has one (R2). */
static int
write_home(struct replay *r)
{
	struct gfs *fs = r->fs;
	size_t max = window_blocks(fs, r->j), i = 0, end;
	struct images v = { .homes = calloc(max, sizeof(*v.homes)),
		.data = dev_alloc(max << fs->bshift) };
	int error = v.homes == NULL || v.data == NULL ? ENOMEM : 0;

	while (i < r->nitems && error == 0) {
		for (v.n = 0, end = i; v.n < max && end < r->nitems; end++)
			if (!r->items[end].skip)
				v.homes[v.n++] = r->items[end].blkno;
		qsort(v.homes, v.n, sizeof(*v.homes), compare_blocks);
		for (; i < end && error == 0; i++)
			if (!r->items[i].skip)
				error = copy_image(r, &r->items[i], &v);
		if (error == 0)
			error = write_images(r, &v);
	}
	free(v.homes);
	dev_free(v.data);
	return error;
}

static int
clean_header(struct replay *r, const struct log_header *head)
{
	struct gfs *fs = r->fs;
	const struct journal *j = r->j;
	struct log_header h;
	uint64_t wall = env_wall_ns(fs->env);
	bool fua = held_allows_fua(fs);
	uint8_t *p;
	int error;

	p = dev_alloc(fs->bsize);
	if (p == NULL)
		return ENOMEM;
	memset(&h, 0, sizeof(h));
	h.seq = head->seq + 1;
	h.flags = GFS2_LOG_HEAD_UNMOUNT | GFS2_LOG_HEAD_RECOVERY;
	h.blkno = (head->blkno + 1) % jindex_blocks(j);
	h.nsec = (uint32_t)(wall % 1000000000);
	h.sec = wall / 1000000000;
	h.addr = jindex_map(j, h.blkno);
	/* Who belongs together is still to be known (mmp.4). */
	h.mark = head->mark;
	if (h.mark.session != 0)
		h.mark.session = OD_MARK_NOBODY;
	lh_encode(&h, p, fs->bsize, r->jid);
	error = replay_wrote(r, h.addr,
	    (fua ? dev_write_fua : dev_write)(fs->dev, h.addr << fs->bshift, p,
		fs->bsize));
	if (is_medium_error(error))
		r->bad->role = "which fsck.gfs -y --lose can replace"; /* R14 */
	if (error == 0 && !fua)
		error = replay_flush(fs);
	dev_free(p);
	return error;
}

/*
 * R12: writes a clean header into each readable block behind the head, until no
 * unreadable block can be a later head.  Mostly one header is enough for that.
 */
static int
close_log(struct replay *r, const struct search *s)
{
	bool twice = r->file == NULL && (s->head.flags & LHF_UNMOUNT) == 0;
	bool closed = false;
	uint32_t n = jindex_blocks(r->j), next, hidden;
	struct log_header last = s->head;
	uint64_t seq;
	int error;

	if (r->file != NULL && r->file->unwritable)
		return 0;
	/* R3: stable before anything says that it is. */
	if ((error = replay_flush(r->fs)) != 0)
		return error;
	for (uint32_t i = 1; i < n; i++, last.seq++, last.blkno = next) {
		next = (last.blkno + 1) % n;
		if ((i > 1 || s->hidden != 0) &&
		    seq_at(r->fs, r->j, next, &seq) == ENODATA)
			continue;
		error = clean_header(r, &last);
		/* R15.  Any other error than a refusal has withdrawn (R5). */
		if (error != 0)
			return closed && !r->fs->withdrawn ? 0 : error;
		if (r->file != NULL)
			r->file->closed = i;
		/* The journal is clean, so a failed read fails nothing. */
		(void)journal_follow_chain(r->fs, r->j, next, NULL, &hidden);
		closed = i > s->hidden && hidden == 0;
		if (closed && !twice) /* R15 */
			break;
		twice = false;
	}
	return 0;
}

static int
replay_dirty(struct replay *r, const struct search *s)
{
	const struct log_header *head = &s->head;
	struct gfs *fs = r->fs;
	uint64_t seq, began = env_now(fs->env);
	int error;

	if (!dev_permitted(fs->dev)) {
		gfs_log(fs,
		    "journal %u is dirty and cannot be replayed on a "
		    "read-only device",
		    r->jid);
		return EROFS;
	}
	if (head->tail >= jindex_blocks(r->j)) {
		gfs_log(fs, "journal %u: the tail %u is not in the journal",
		    r->jid, head->tail);
		return EUCLEAN;
	}
	/* R11: the disk may have lost its cache before the flush. */
	if ((error = seq_at(fs, r->j, head->blkno, &seq)) != 0 || seq != r->seq)
		return error != 0 ? error : EIO;
	RB_INIT(&r->blocks);
	r->win = dev_alloc((size_t)window_blocks(fs, r->j) << fs->bshift);
	error = r->win == NULL ? ENOMEM : replay_scan(r);
	if (error == 0)
		error = replay_resolve(r);
	if (error == 0 && r->loss_end != 0)
		error = salvage_choose(r);
	if (error == 0)
		error = stale_check(r);
	if (error == 0 && r->file == NULL)
		replay_report_garbled(r);
	if (error == 0)
		error = write_home(r);
	if (error == 0)
		error = close_log(r, s);
	if (error == 0)
		gfs_log(fs,
		    "journal %u: replayed in %llu ms (%u of %u blocks, %u revokes)",
		    r->jid,
		    (unsigned long long)(env_now(fs->env) - began) / 1000,
		    r->written, r->nitems, r->nrevokes);
	replay_free(r);
	return error;
}

/* salvage.4, salvage.7 */
static int
lose_head(struct replay *r, const struct search *s)
{
	uint32_t hidden;
	int error = replay_lose(r, r->len + s->hidden, "which may be its head");

	if (error != 0)
		return error;
	r->doubt_end = r->first_doubt = r->loss_end;
	r->revokes_lost = s->unreadable > 1;
	return journal_follow_chain(r->fs, r->j, s->head.blkno, r->file,
	    &hidden);
}

static int
replay_found(struct replay *r, const struct search *s, bool *replayed)
{
	struct gfs *fs = r->fs;
	uint32_t n = jindex_blocks(r->j);
	int error = 0;

	r->seq = s->head.seq;
	r->latest = s->latest;
	r->tail = s->head.tail % n;
	r->len = (s->head.blkno + n - r->tail) % n;
	if (s->hidden != 0)
		error = lose_head(r, s);
	if (error == 0 && dev_permitted(fs->dev))
		error = replay_flush(fs); /* R11 */
	if (error != 0)
		return error;
	/*
	 * The head of a mount that died frozen counts as in use (mmp.9).  If this
	 * mount is frozen too, it comes back after the thaw (freeze.8).
	 */
	if ((s->head.flags & (LHF_UNMOUNT | LHF_FREEZE)) ==
		(LHF_UNMOUNT | LHF_FREEZE) &&
	    gate_try(fs)) {
		error = close_log(r, s);
		gate_leave(fs);
		return error;
	}
	if (s->head.flags & GFS2_LOG_HEAD_UNMOUNT)
		return s->hidden != 0 ? close_log(r, s) : 0;
	error = replay_dirty(r, s);
	if (error != 0) {
		gfs_log(fs, "journal %u: not replayed: %s", r->jid,
		    strerror(error));
		return error;
	}
	*replayed = true;
	return 0;
}

int
recovery_replay_open(struct gfs *fs, struct journal *j, unsigned jid,
    bool *replayed)
{
	struct replay r = { fs, j, jid, .bad = jindex_bad_block(j) };
	struct search s = { .found = false };
	int error = 0;

	*replayed = false;
	r.bad->addr = 0;
	if (!jindex_take_head(j, &s.head))
		error = find_head(fs, j, estimate_head(fs, j), false, &s);
	return error != 0 ? error : replay_found(&r, &s, replayed);
}

int
recovery_read_file(struct gfs *fs, const struct journal *j,
    struct journal_file *f, bool replay)
{
	struct replay r = { fs, j, f->jid, .file = f, .bad = &f->bad };
	struct search s;
	bool replayed;
	int error = find_head(fs, j, 0, true, &s);

	f->head = s.head;
	f->written = s.latest;
	f->disordered = s.disordered;
	f->fault = error != 0 && s.disordered ? JOURNAL_FAULT_RIVALS :
						JOURNAL_FAULT_DAMAGED;
	if (error != 0 || !replay)
		return error;
	return replay_found(&r, &s, &replayed);
}

int
recovery_replay(struct gfs *fs, unsigned jid, bool *replayed)
{
	*replayed = false;
	if (jid >= fs->njournals)
		return ENOENT;
	return recovery_replay_open(fs, fs->journals[jid], jid, replayed);
}
