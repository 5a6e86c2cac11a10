/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See replayable.h. */

#include <atf-c.h>
#include <fcntl.h>
#include <unistd.h>

#include "libgfs/journal/jindex.h"
#include "replayable.h"

enum {
	JOURNALS = 16,
	BSIZE_MAX = 4096
};

/* The last image of a block in a journal. */
struct image {
	uint64_t seq; /* of its commit; 0: none, or revoked */
	uint32_t pos;
	uint8_t jid;
	bool escaped;
};

struct watched {
	uint64_t *map; /* the journal's blocks on the device */
	uint32_t n;
	struct log_header head; /* seq 0: none yet */
	uint64_t oldest;	/* the first commit that a replay writes */
	uint64_t *begins;	/* by position: the commit that begins there */
	uint32_t tried[2];	/* positions of the last headers submitted */
	uint64_t tried_seq;
};

static struct watched journals[JOURNALS];
static struct image *images; /* by block */
static uint64_t nblocks;
static uint32_t bsize;
static int fd = -1;

void
replayable_open(const char *path)
{
	for (unsigned i = 0; i < JOURNALS; i++) {
		free(journals[i].map);
		free(journals[i].begins);
	}
	memset(journals, 0, sizeof(journals));
	free(images);
	images = NULL;
	if (fd != -1)
		(void)close(fd);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	ATF_REQUIRE(fd != -1);
}

void
replayable_learn(const struct gfs *fs)
{
	struct watched *j;

	if (images == NULL) {
		bsize = fs->bsize;
		/* The volume may grow. */
		nblocks = 4 * (uint64_t)lseek(fd, 0, SEEK_END) / bsize;
		images = calloc(nblocks, sizeof(*images));
	}
	ATF_REQUIRE(images != NULL && fs->njournals <= JOURNALS);
	for (unsigned i = 0; i < fs->njournals; i++) {
		j = &journals[i];
		if (j->map != NULL)
			continue;
		j->n = jindex_blocks(fs->journals[i]);
		j->map = calloc(j->n, sizeof(*j->map));
		j->begins = calloc(j->n, sizeof(*j->begins));
		ATF_REQUIRE(j->map != NULL && j->begins != NULL);
		for (uint32_t k = 0; k < j->n; k++)
			j->map[k] = jindex_map(fs->journals[i], k);
	}
}

static void
read_block(uint64_t blkno, uint8_t *p)
{
	ATF_REQUIRE(
	    pread(fd, p, bsize, (off_t)(blkno * bsize)) == (ssize_t)bsize);
}

static const struct image *
find_image(uint64_t blkno)
{
	const struct image *im = &images[blkno];

	ATF_REQUIRE(blkno < nblocks);
	return im->seq != 0 && im->seq >= journals[im->jid].oldest ? im : NULL;
}

static void
note_images(struct watched *j, uint32_t pos, const struct log_desc *d,
    const uint8_t *desc, uint64_t seq)
{
	size_t size = d->type == GFS2_LOG_DESC_JDATA ? 16 : 8;
	uint8_t jid = (uint8_t)(j - journals);
	const uint8_t *item = desc + OD_LD_SIZE;
	const struct image *other;

	for (uint32_t i = 0; i < d->items; i++, item += size) {
		other = find_image(od_get64(item));
		ATF_REQUIRE_MSG(other == NULL || other->jid == jid,
		    "journals %u and %u would both replay block %llu", jid,
		    other->jid, (unsigned long long)od_get64(item));
		images[od_get64(item)] =
		    (struct image){ seq, (pos + 1 + i) % j->n, jid,
			    size == 16 && od_get64(item + 8) != 0 };
	}
}

static void
note_revokes(struct watched *j, uint32_t pos, const struct log_desc *d,
    uint8_t *p)
{
	size_t off = OD_LD_SIZE;

	for (uint32_t i = 0; i < d->items; i++, off += 8) {
		if (off + 8 > bsize) {
			read_block(j->map[++pos % j->n], p);
			off = OD_META_SIZE;
		}
		ATF_REQUIRE(od_get64(p + off) < nblocks);
		if (images[od_get64(p + off)].jid == j - journals)
			images[od_get64(p + off)].seq = 0;
	}
}

/* Takes in the commit that begins at pos and ends with this header. */
static void
note_commit(struct watched *j, uint32_t pos, const struct log_header *h)
{
	uint8_t p[BSIZE_MAX];
	struct log_desc d;

	j->begins[pos] = h->seq;
	for (; pos != h->blkno; pos = (pos + d.length) % j->n) {
		read_block(j->map[pos], p);
		ATF_REQUIRE_EQ(OD_OK, ld_decode(&d, p, bsize));
		if (d.type == GFS2_LOG_DESC_REVOKE)
			note_revokes(j, pos, &d, p);
		else
			note_images(j, pos, &d, p, h->seq);
	}
}

/* Reads the log from the tail on, or only the commit behind the known head. */
static void
move_head(struct watched *j, const struct log_header *head)
{
	uint32_t pos = (j->head.blkno + 1) % j->n, first;
	uint8_t p[BSIZE_MAX];
	struct log_header h;
	struct log_desc d;

	if (head->flags & GFS2_LOG_HEAD_UNMOUNT) {
		j->head = *head;
		j->oldest = head->seq + 1;
		return;
	}
	if (j->head.seq == 0 || head->seq != j->head.seq + 1)
		pos = head->tail;
	j->head = *head;
	for (first = pos; pos != (head->blkno + 1) % j->n;) {
		read_block(j->map[pos], p);
		if (ld_decode(&d, p, bsize) == OD_OK) {
			pos = (pos + d.length) % j->n;
			continue;
		}
		ATF_REQUIRE_EQ(OD_OK, lh_peek(&h, p, pos));
		note_commit(j, first, &h);
		first = pos = (pos + 1) % j->n;
	}
	j->oldest = j->begins[head->tail];
}

/* A header that was submitted may land at any time, or never. */
static void
find_head(struct watched *j)
{
	uint8_t p[BSIZE_MAX];
	struct log_header h;

	for (unsigned i = 0; i < 2 && j->tried_seq > j->head.seq; i++) {
		read_block(j->map[j->tried[i]], p);
		if (lh_peek(&h, p, j->tried[i]) == OD_OK &&
		    h.seq > j->head.seq && h.seq + 1 >= j->tried_seq &&
		    lh_decode(&h, p, bsize, j->tried[i]) == OD_OK) {
			move_head(j, &h);
			return;
		}
	}
}

static void
find_heads(void)
{
	for (struct watched *j = journals; j < journals + JOURNALS; j++)
		find_head(j);
}

/* Each log is read alone, since it may revoke an image that another one has. */
void
replayable_reread(void)
{
	struct image *all = calloc(nblocks, sizeof(*all));

	ATF_REQUIRE(all != NULL);
	for (unsigned i = 0; i < JOURNALS && journals[i].map != NULL; i++) {
		memset(images, 0, nblocks * sizeof(*images));
		journals[i].head.seq = 0;
		find_head(&journals[i]);
		for (uint64_t b = 0; b < nblocks; b++) {
			if (images[b].seq == 0 || find_image(b) == NULL)
				continue;
			ATF_REQUIRE_MSG(all[b].seq == 0,
			    "journals %u and %u would both replay block %llu",
			    i, all[b].jid, (unsigned long long)b);
			all[b] = images[b];
		}
	}
	free(images);
	images = all;
}

static bool
matches_image(const struct image *im, const uint8_t *data)
{
	uint8_t p[BSIZE_MAX];

	read_block(journals[im->jid].map[im->pos], p);
	if (im->escaped)
		od_put32(p, GFS2_MAGIC);
	return memcmp(p, data, bsize) == 0;
}

bool
replayable_has(uint64_t blkno)
{
	find_heads();
	return find_image(blkno) != NULL;
}

bool
replayable_differs(uint64_t blkno)
{
	uint8_t home[BSIZE_MAX];

	read_block(blkno, home);
	return replayable_has(blkno) && !matches_image(&images[blkno], home);
}

static void
note_header(uint64_t blkno, const uint8_t *p)
{
	uint32_t pos = od_get32(p + offsetof(struct gfs2_log_header, lh_blkno));
	struct log_header h;

	if (lh_peek(&h, p, pos) != OD_OK)
		return;
	for (struct watched *j = journals; j < journals + JOURNALS; j++) {
		if (pos >= j->n || j->map[pos] != blkno)
			continue;
		/* A replay may take the place of a header that has failed. */
		if (h.seq != j->tried_seq)
			j->tried[1] = j->tried[0];
		j->tried[0] = pos;
		j->tried_seq = h.seq;
	}
}

void
replayable_trace(void *arg, uint64_t id, bool ended, enum io_op op,
    uint64_t off, const void *data, size_t len)
{
	bool writes = op == IO_WRITE || op == IO_WRITE_FUA, whole;
	const struct image *im;

	if (ended || op == IO_READ || op == IO_FLUSH || images == NULL)
		return;
	find_heads();
	whole = writes && off % bsize == 0 && len % bsize == 0;
	for (uint64_t b = off / bsize; b * bsize < off + len; b++) {
		if ((im = find_image(b)) == NULL)
			continue;
		ATF_REQUIRE_MSG(whole &&
			matches_image(im,
			    (const uint8_t *)data + (b * bsize - off)),
		    "block %llu is changed, but journal %u would replay it",
		    (unsigned long long)b, im->jid);
	}
	if (whole && len == bsize)
		note_header(off / bsize, data);
}
