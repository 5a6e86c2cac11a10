/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See aged.h. */

#include <sys/mman.h>

#include <linux/fs.h>

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "aged.h"
#include "libgfs/check/check.h"
#include "libgfs/common/fs.h"

#define MB	 ((uint64_t)1 << 20)
#define OK(call) ATF_REQUIRE_EQ(0, (call))

enum {
	CHUNK = 256 << 10,
	DIRS = 10,
	NAMES = 120, /* in each directory */
	DEPTH_MAX = 16
};

static struct rnd rnd;
static uint64_t chunk[CHUNK / 8];

static int
new_disk(uint64_t bytes)
{
	int fd = memfd_create("disk", MFD_CLOEXEC);

	ATF_REQUIRE(fd != -1 && ftruncate(fd, (off_t)bytes) == 0);
	return fd;
}

/* Reads the next piece that is no hole into the chunk; returns its length. */
static size_t
read_piece(int fd, off_t *at)
{
	size_t len;

	if ((*at = lseek(fd, *at, SEEK_DATA)) == -1)
		return 0;
	len = (size_t)MIN(lseek(fd, *at, SEEK_HOLE) - *at, (off_t)CHUNK);
	ATF_REQUIRE(pread(fd, chunk, len, *at) == (ssize_t)len);
	return len;
}

static int
copy_disk(int from, uint64_t bytes)
{
	int fd = new_disk(bytes);
	size_t len;

	for (off_t at = 0; (len = read_piece(from, &at)) > 0; at += (off_t)len)
		ATF_REQUIRE(pwrite(fd, chunk, len, at) == (ssize_t)len);
	return fd;
}

/* Each of these layouts is one that mkfs.gfs can make. */
static struct mkfs
choose_layout(uint64_t bytes)
{
	static const unsigned shifts[] = { 12, 12, 12, 12, 12, 11, 10, 9 };
	unsigned shift = shifts[rnd_below(&rnd, NITEMS(shifts))];

	return (struct mkfs){ .sb = { 1802, GFS2_FORMAT_MULTI, 1u << shift,
				  shift, .lockproto = "lock_nolock" },
		.blocks = bytes >> shift,
		.journals = 1 + rnd_below(&rnd, 2),
		.journal_bytes = (8 + rnd_below(&rnd, 2)) * MB,
		.quota_bytes = MB,
		.group_bytes = (32 + 8 * rnd_below(&rnd, 3)) * MB };
}

static void
format_disk(int fd, struct mkfs *m)
{
	static const uint8_t zero[OD_SB_OFFSET];
	uint8_t sb[OD_BSIZE_MAX] = { 0 };
	struct dev *dev;

	for (size_t i = 0; i < sizeof(m->sb.uuid); i++)
		m->sb.uuid[i] = (uint8_t)rnd_u32(&rnd);
	OK(dev_open(vol_env(), NULL, fd, false, &dev));
	OK(dev_write(dev, 0, zero, sizeof(zero)));
	OK(mkfs_plan(m));
	OK(mkfs_write(m, vol_env(), dev));
	sb_encode(&m->sb, sb);
	OK(dev_write(dev, OD_SB_OFFSET, sb, m->sb.bsize));
	dev_close(dev);
	free(m->groups);
	m->groups = NULL;
}

static struct gfs *
mount_disk(int fd, bool readonly)
{
	struct gfs_mount m = { .fd = fd,
		.readonly = readonly,
		.noatime = true,
		.lm = &lm_none };
	struct gfs *fs;
	char why[512];

	if (gfs_mount(vol_env(), &m, &fs, why, sizeof(why)) == 0)
		return fs;
	ATF_REQUIRE_MSG(readonly, "mount: %s", why);
	return NULL;
}

static void
write_random(struct ginode *ip, uint64_t off, uint64_t len)
{
	uint64_t x = rnd_u32(&rnd);
	size_t n, put;

	for (; len > 0; len -= n, off += n) {
		n = (size_t)MIN(len, (uint64_t)CHUNK);
		for (size_t i = 0; i * 8 < n; i++)
			chunk[i] = x = x * 6364136223846793005u + 1;
		OK(gfs_write(ip, chunk, n, off, false, &put));
	}
}

static struct ginode *
open_name(struct ginode *dir, const char *name, uint32_t mode)
{
	struct ginode *ip;

	if (gfs_lookup(dir, name, &ip) != 0)
		OK(gfs_create(dir, name, mode, 0, 0, NULL, NULL, true, &ip));
	return ip;
}

/* Half of the names are in one directory, which so gets a hash table. */
static unsigned
choose_name(char name[NAME_MAX])
{
	unsigned n = rnd_below(&rnd, NAMES);

	(void)snprintf(name, NAME_MAX, "f%0*u", (int)(n % 4 * 20), n);
	return rnd_below(&rnd, 2) == 0 ? 1 : rnd_below(&rnd, DIRS);
}

static void
change_file(struct ginode *ip)
{
	unsigned how = rnd_below(&rnd, 100);

	if (how < 5)
		(void)gfs_setflags(ip, FS_JOURNAL_DATA_FL);
	write_random(ip, 0, 1 + rnd_below(&rnd, how % 2 == 0 ? 250 : 20000));
	if (how >= 97)
		write_random(ip, 0, 1 + rnd_below(&rnd, 3 * MB));
	else if (how >= 90)
		write_random(ip, rnd_below(&rnd, 40 * MB), 9000);
	else if (how >= 80)
		OK(gfs_setxattr(ip, "user.a", chunk, 1 + rnd_below(&rnd, 6000),
		    0));
	else if (how >= 77)
		OK(gfs_setattr(ip, &(struct stat){ .st_size = 100 },
		    GFS_SET_SIZE));
}

/* Random changes in several transactions; the last one is committed. */
static void
work(struct gfs *fs, unsigned steps)
{
	struct ginode *dirs[DIRS] = { gfs_root(fs) }, *dir, *to, *ip;
	char name[NAME_MAX], other[NAME_MAX];

	for (unsigned i = 1; i < DIRS; i++) {
		(void)snprintf(name, sizeof(name), "d%u", i);
		dirs[i] = open_name(dirs[(i - 1) / 3], name, S_IFDIR | 0755);
	}
	for (unsigned how; steps > 0; steps--) {
		/* The simulated clock moves only while all fibers wait. */
		env_sleep(vol_env(), 1000);
		dir = dirs[choose_name(name)];
		to = dirs[choose_name(other)];
		if ((how = rnd_below(&rnd, 20)) < 3) {
			(void)gfs_unlink(dir, name);
		} else if (how < 6) {
			(void)gfs_rename(dir, name, to, other, 0);
		} else {
			ip = open_name(dir, name, S_IFREG | 0644);
			change_file(ip);
			if (how == 6)
				(void)gfs_link(ip, to, other);
			if (how == 7)
				OK(gfs_fsync(ip, false));
			gfs_iput(ip);
		}
	}
	OK(gfs_sync(fs));
	for (unsigned i = 0; i < DIRS; i++)
		gfs_iput(dirs[i]);
}

/* Another volume; with the same layout, its inodes have the same numbers. */
static void
make_other(const struct aged *a, int fd)
{
	struct mkfs m =
	    rnd_below(&rnd, 3) == 0 ? a->mkfs : choose_layout(a->bytes);
	struct gfs *fs;

	format_disk(fd, &m);
	fs = mount_disk(fd, false);
	work(fs, 200);
	vol_unmount(fs);
}

static void
store_image(const struct aged *a, struct gfs *fs)
{
	struct ginode *root = gfs_root(fs);
	struct ginode *ip = open_name(root, "image", S_IFREG | 0600);
	int fd = new_disk(a->bytes);
	size_t len, put;

	make_other(a, fd);
	for (off_t at = 0; (len = read_piece(fd, &at)) > 0; at += (off_t)len)
		OK(gfs_write(ip, chunk, len, (uint64_t)at, false, &put));
	close(fd);
	gfs_iput(ip);
	gfs_iput(root);
}

static uint64_t
add_to_sum(uint64_t sum, size_t len)
{
	memset((uint8_t *)chunk + len, 0, -len % 8);
	for (size_t i = 0; i * 8 < len; i++)
		sum = (sum ^ sum >> 29 ^ chunk[i]) * 0x9e3779b97f4a7c15u;
	return sum + len;
}

/* 0 if the file cannot be read. */
static uint64_t
sum_file(struct ginode *ip, uint64_t size)
{
	uint64_t sum = 1, off = 0, end;
	size_t n;

	if (gfs_getxattr(ip, "user.a", chunk, CHUNK, &n) == 0)
		sum = add_to_sum(sum, n);
	while (off < size && gfs_seek(ip, off, true, &off) == 0) {
		if (gfs_seek(ip, off, false, &end) != 0)
			return 0;
		for (; off < end; off += n) {
			if (gfs_read(ip, chunk,
				(size_t)MIN(end - off, (uint64_t)CHUNK), off,
				&n) != 0 ||
			    n == 0)
				return 0;
			sum = add_to_sum(sum + off, n);
		}
	}
	return sum;
}

struct listing {
	char *names[AGED_FILES];
	unsigned n;
};

static bool
list_name(void *arg, const struct gfs_dirent *d)
{
	struct listing *l = arg;

	if (strcmp(d->name, ".") != 0 && strcmp(d->name, "..") != 0)
		ATF_REQUIRE((l->names[l->n++] = strdup(d->name)) != NULL);
	return l->n < AGED_FILES;
}

static void
recognize_file(struct aged *a, const struct aged_file *now)
{
	for (struct aged_file *f = a->files; f < a->files + a->nfiles; f++) {
		if (f->ino != now->ino || f->mode != now->mode ||
		    f->size != now->size || f->sum != now->sum)
			continue;
		f->whole = true;
		f->placed |= strcmp(f->path, now->path) == 0;
	}
}

/* Records or recognizes a file whose path is set, and the tree below it. */
static void
visit_tree(struct aged *a, struct ginode *ip, struct aged_file *f, bool record,
    unsigned depth)
{
	struct aged_file child = { .parent = a->nfiles };
	struct listing *l;
	struct ginode *next;
	struct stat st;

	if (depth > DEPTH_MAX || gfs_getattr(ip, &st) != 0)
		return;
	f->ino = gfs_ino(ip);
	f->mode = st.st_mode;
	f->size = S_ISREG(st.st_mode) ? (uint64_t)st.st_size : 0;
	f->sum = sum_file(ip, f->size);
	ATF_REQUIRE(a->nfiles < AGED_FILES);
	if (record)
		a->files[a->nfiles++] = *f;
	else
		recognize_file(a, f);
	if (!S_ISDIR(st.st_mode))
		return;
	ATF_REQUIRE((l = calloc(1, sizeof(*l))) != NULL);
	(void)gfs_readdir(ip, 0, list_name, l);
	for (unsigned i = 0; i < l->n; free(l->names[i++])) {
		if (gfs_lookup(ip, l->names[i], &next) != 0)
			continue;
		(void)snprintf(child.path, sizeof(child.path), "%.150s/%.100s",
		    f->path, l->names[i]);
		visit_tree(a, next, &child, record, depth + 1);
		gfs_iput(next);
	}
	free(l);
}

static void
visit_volume(struct aged *a, struct gfs *fs, bool record)
{
	struct ginode *root = gfs_root(fs);

	visit_tree(a, root, &(struct aged_file){ 0 }, record, 0);
	gfs_iput(root);
}

static void
add_target(struct aged *a, enum aged_target target, uint64_t blkno)
{
	struct aged_blocks *t = &a->targets[target];

	if ((t->n & (t->n - 1)) == 0)
		t->v = reallocarray(t->v, 2 * t->n + 1, sizeof(*t->v));
	ATF_REQUIRE(t->v != NULL);
	t->v[t->n++] = blkno;
}

struct mapper {
	struct aged *a;
	struct walk_volume vol; /* after the replay */
	bool first_journal;
};

static bool
differs_on_disk(const struct aged *a, int fd, const void *p, uint64_t blkno)
{
	uint8_t b[OD_BSIZE_MAX];
	uint32_t bsize = a->mkfs.sb.bsize;

	ATF_REQUIRE(pread(fd, b, bsize, (off_t)(blkno * bsize)) == bsize);
	return memcmp(b, p, bsize) != 0;
}

static void
map_block(struct walk *w, uint64_t blkno, enum aged_target target)
{
	struct mapper *m = w->arg;
	struct aged *a = m->a;
	uint64_t off = blkno << m->vol.bshift, next = off;
	size_t len;

	if ((w->di.flags & GFS2_DIF_SYSTEM) != 0) {
		if (target == AGED_DATA && m->first_journal)
			(void)map_add(&a->journal, blkno);
		add_target(a,
		    target == AGED_DATA	    ? AGED_JOURNAL :
			target == AGED_TREE ? AGED_TREE :
					      AGED_SYSTEM,
		    blkno);
		return;
	}
	add_target(a, S_ISDIR(w->di.mode) ? AGED_DIRECTORY : target, blkno);
	*map_add(&a->owners, blkno) = w->di.num.addr;
	if (dev_next_change(m->vol.dev, &next, &len, m->vol.bsize) &&
	    next < off + m->vol.bsize) {
		OK(dev_read(m->vol.dev, off, chunk, m->vol.bsize));
		if (differs_on_disk(a, a->fd, chunk, blkno))
			(void)map_add(&a->logged, w->di.num.addr);
	}
}

static void
map_blocks(struct walk *w, struct walk_ref *ref)
{
	struct mapper *m = w->arg;

	for (uint32_t i = 0; i < ref->len; i++)
		map_block(w, ref->blkno + i,
		    ref->kind == WALK_DATA ? AGED_DATA : AGED_TREE);
	if (ref->kind == WALK_DATA || ref->kind == WALK_INDIRECT)
		(void)map_add(&m->a->pointers, ref->in);
}

static void map_inode(struct mapper *, uint64_t addr);

static void
map_entry(struct walk *w, uint64_t in, const struct dent *d)
{
	struct mapper m = *(struct mapper *)w->arg;

	m.first_journal =
	    d->h.name_len == 8 && memcmp(d->name, "journal0", 8) == 0;
	map_inode(&m, d->h.num.addr);
}

static void
map_inode(struct mapper *m, uint64_t addr)
{
	static const struct walk_ops ops = { map_blocks, map_entry, NULL };
	struct walk w = { &m->vol, &ops, .arg = m };

	OK(walk_inode(&w, addr, NULL));
	OK(w.damaged);
	map_block(&w, addr, AGED_DINODE);
	/* Few files are large, but their dinodes have the most to lose. */
	if (w.di.height > 1 && (w.di.flags & GFS2_DIF_SYSTEM) == 0)
		add_target(m->a, AGED_TREE, addr);
	walk_free(&w);
}

/* The headers and bitmaps, and the blocks that the last mount has changed. */
static void
map_disk(struct aged *a)
{
	uint32_t bsize = a->mkfs.sb.bsize;
	uint64_t first = OD_SB_OFFSET / bsize, blkno;
	struct rgrp_hdr h;
	size_t len;

	add_target(a, AGED_START, first);
	for (off_t at = 0; (len = read_piece(a->fd, &at)) > 0; at += (off_t)len)
		for (size_t i = 0; i < len; i += bsize) {
			const uint8_t *p = (uint8_t *)chunk + i;

			blkno = ((uint64_t)at + i) / bsize;
			if (differs_on_disk(a, a->earlier, p, blkno))
				add_target(a,
				    map_find(&a->journal, blkno) != NULL ?
					AGED_LOG :
					AGED_CHANGED,
				    blkno);
			if (map_find(&a->owners, blkno) != NULL ||
			    rgrp_decode(&h, p) != OD_OK || h.data0 <= blkno ||
			    h.data0 - blkno > 100)
				continue;
			add_target(a, AGED_GROUP, blkno);
			add_target(a, AGED_GROUP, MIN(blkno + 1, h.data0 - 1));
		}
}

static void
map_volume(struct aged *a)
{
	struct mapper m = { .a = a };
	struct check_result res;
	struct dev *dev;

	OK(dev_open(vol_env(), NULL, a->fd, true, &dev));
	OK(check_volume(vol_env(), dev, &(struct check_opts){ 0 }, &res));
	OK(res.findings);
	ATF_REQUIRE_EQ(a->traits >> AGED_CRASHED & 1, res.replayed);
	walk_volume_init(&m.vol, vol_env(), res.plan, res.sb.bsize);
	map_inode(&m, res.sb.master.addr);
	map_inode(&m, res.sb.root.addr);
	dev_close(res.plan);
	dev_close(dev);
	map_disk(a);
}

/* Moves the head, so that the log of the later mounts may wrap. */
static void
fill_log(struct gfs *fs, uint64_t bytes)
{
	struct ginode *root = gfs_root(fs);
	struct ginode *ip = open_name(root, "logged", S_IFREG | 0600);

	OK(gfs_setflags(ip, FS_JOURNAL_DATA_FL));
	for (uint64_t done = 0; done < bytes; done += CHUNK) {
		write_random(ip, 0, CHUNK);
		OK(gfs_fsync(ip, false));
	}
	gfs_iput(ip);
	gfs_iput(root);
}

static void
make_history(void *arg)
{
	struct aged *a = arg;
	int fd = new_disk(a->bytes);
	uint64_t added;
	struct gfs *fs;
	char why[256];

	a->mkfs = choose_layout(a->bytes);
	if ((a->traits & 1 << AGED_REUSED) != 0)
		make_other(a, fd);
	if ((a->traits & 1 << AGED_GROWN) != 0)
		a->mkfs.blocks /= 2;
	format_disk(fd, &a->mkfs);
	fs = mount_disk(fd, false);
	if (rnd_below(&rnd, 2) == 0)
		fill_log(fs, 5 * MB + rnd_below(&rnd, 4 * MB));
	work(fs, 150);
	vol_unmount(fs);
	a->earlier = copy_disk(fd, a->bytes);

	fs = mount_disk(fd, false);
	if ((a->traits & 1 << AGED_GROWN) != 0)
		ATF_REQUIRE_MSG(gfs_grow(fs, &added, why, sizeof(why)) == 0 &&
			added > 0,
		    "%s", why);
	if ((a->traits & 1 << AGED_NESTED) != 0)
		store_image(a, fs);
	work(fs, 150);
	visit_volume(a, fs, true);
	a->fd =
	    (a->traits & 1 << AGED_CRASHED) != 0 ? copy_disk(fd, a->bytes) : fd;
	vol_unmount(fs);
	if (a->fd != fd)
		close(fd);
	map_volume(a);
}

void
aged_make(struct aged *a, uint64_t seed, unsigned traits)
{
	memset(a, 0, sizeof(*a));
	rnd.s = seed;
	a->traits = traits;
	a->bytes = (150 + rnd_below(&rnd, 100)) * MB;
	vol_run(make_history, a);
}

void
aged_free(struct aged *a)
{
	close(a->fd);
	close(a->earlier);
	map_free(&a->owners);
	map_free(&a->pointers);
	map_free(&a->journal);
	map_free(&a->logged);
	for (size_t i = 0; i < NITEMS(a->targets); i++)
		free(a->targets[i].v);
}

struct survey {
	struct aged *a;
	bool mounted;
};

static void
survey_volume(void *arg)
{
	struct survey *s = arg;
	struct gfs *fs;
	char path[64];
	int fd;

	/* Without the right to write, the mount replays in memory. */
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", s->a->fd);
	ATF_REQUIRE((fd = open(path, O_RDONLY | O_CLOEXEC)) != -1);
	if ((fs = mount_disk(fd, true)) != NULL) {
		s->mounted = true;
		visit_volume(s->a, fs, false);
		(void)gfs_unmount(fs);
	}
	close(fd);
}

bool
aged_survey(struct aged *a)
{
	struct survey s = { .a = a };

	for (unsigned i = 0; i < a->nfiles; i++)
		a->files[i].whole = a->files[i].placed = false;
	vol_run(survey_volume, &s);
	return s.mounted;
}
