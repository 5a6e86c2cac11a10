/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See sample.h. */

#include <dirent.h>
#include <stdio.h>

#include "libgfs/format/ondisk.h"
#include "sample.h"

enum {
	PIECE_MAX = 3 * OD_BSIZE_MAX,
	CLASH_BITS = 5, /* 32 names */
	DEPTH_MAX = 8,
	NAMES_MAX = 2 * SAMPLE_MAX
};

/* Piece k of file i, which begins with i; returns 0 behind the last piece. */
static size_t
piece(const struct sample *s, unsigned i, unsigned k, uint64_t *off, uint8_t *p)
{
	bool big = i == SAMPLE_BIG || i == SAMPLE_BIG2;
	size_t len = big || i == SAMPLE_MID ? 3 * s->bsize :
	    i % 8 == 7			    ? s->bsize :
					      100;

	/* Each piece has an indirect block of its own. */
	*off = (uint64_t)k * s->bsize * (s->bsize / 8);
	for (size_t b = 0; b < len; b++)
		p[b] = (uint8_t)(i * 131 + k * 17 + b + b / 251);
	od_put32(p, i);
	return k < (big ? 3u : 1u) ? len : 0;
}

/* The size of attribute k: a list has two blocks, and a value with its own. */
static size_t
attribute(const struct sample *s, unsigned i, unsigned k)
{
	if (i == SAMPLE_ATTR || i == SAMPLE_ATTR2)
		return k == 0 ? 20 : 0;
	if ((i != SAMPLE_LIST && i != SAMPLE_LIST2) || k > 2)
		return 0;
	return k == 0 ? 2 * s->bsize : s->bsize * 2 / 3;
}

static struct ginode *
create(struct ginode *dir, const char *path, uint32_t mode, unsigned owner)
{
	const char *slash = strrchr(path, '/');
	struct gfs_cred cred = { owner, owner };
	struct ginode *ip;

	ASSERT(gfs_create(dir, slash != NULL ? slash + 1 : path, mode, 0, 0,
		   S_ISLNK(mode) ? "top" : NULL, &cred, true, &ip) == 0);
	return ip;
}

static void
add_file(struct sample *s, struct ginode *dir, const char *path)
{
	static uint8_t buf[PIECE_MAX];
	unsigned i = s->n++;
	struct ginode *ip = create(dir, path, S_IFREG | 0644, i % 3 * 1000);
	char name[] = "user.0";
	uint64_t off;
	size_t len, put;

	strlcpy(s->files[i].path, path, sizeof(s->files[i].path));
	s->files[i].ino = gfs_ino(ip);
	for (unsigned k = 0; (len = piece(s, i, k, &off, buf)) > 0; k++)
		ASSERT(gfs_write(ip, buf, len, off, false, &put) == 0 &&
		    put == len);
	memset(buf, (int)i, sizeof(buf));
	for (unsigned k = 0; (len = attribute(s, i, k)) > 0; k++, name[5]++)
		ASSERT(gfs_setxattr(ip, name, buf, len, 0) == 0);
	gfs_iput(ip);
}

static void
flip(uint8_t tail[8], uint32_t delta)
{
	for (unsigned i = 0; i < 8; i++)
		tail[i] ^= delta >> 4 * i & 15;
}

/* A CRC is linear: changes that each keep its top bits can be combined. */
static void
add_clashes(struct sample *s, struct ginode *dir, unsigned bits)
{
	static const uint8_t zero[8];
	uint32_t deltas[CLASH_BITS], d = 1;
	char path[6 + GFS2_FNAMESIZE + 1] = "clash/";

	for (unsigned n = 0; n < CLASH_BITS; d++) {
		uint8_t tail[8] = { 0 };

		flip(tail, d);
		if ((od_crc32(tail, 8) ^ od_crc32(zero, 8)) >> (32 - bits) != 0)
			continue;
		deltas[n++] = d;
		d = UINT32_MAX >> __builtin_clz(d);
	}
	for (unsigned set = 0; set < 1 << CLASH_BITS; set++) {
		memset(path + 6, '@', GFS2_FNAMESIZE);
		for (unsigned n = 0; n < CLASH_BITS; n++)
			if ((set >> n & 1) != 0)
				flip((uint8_t *)path + sizeof(path) - 9,
				    deltas[n]);
		add_file(s, dir, path);
	}
}

void
sample_make(struct sample *s, struct gfs *fs, unsigned bsize, unsigned n,
    unsigned bits)
{
	static const char *const dirs[] = { "dir", "sub", "deep", "many",
		"clash" };
	static const char *const first[] = { "top", "dir/mid",
		"dir/sub/deep/file", "big", "big2", "attr", "attr2", "list",
		"list2" };
	struct ginode *root = gfs_root(fs), *d[SAMPLE_DIRS], *ip;
	char path[sizeof(s->files[0].path)];

	s->bsize = bsize;
	s->n = 0;
	for (unsigned i = 0; i < SAMPLE_DIRS; i++) {
		d[i] =
		    create(i == SAMPLE_D_SUB || i == SAMPLE_D_DEEP ? d[i - 1] :
								     root,
			dirs[i], S_IFDIR | 0755, 0);
		s->dirs[i] = gfs_ino(d[i]);
	}
	for (unsigned i = 0; i < NITEMS(first); i++)
		add_file(s,
		    i == SAMPLE_MID	 ? d[SAMPLE_D_DIR] :
			i == SAMPLE_DEEP ? d[SAMPLE_D_DEEP] :
					   root,
		    first[i]);
	ASSERT(gfs_lookup(root, "top", &ip) == 0);
	ASSERT(gfs_link(ip, d[SAMPLE_D_DIR], "link") == 0);
	gfs_iput(ip);
	gfs_iput(create(root, "symlink", S_IFLNK | 0777, 0));
	add_clashes(s, d[SAMPLE_D_CLASH], bits);
	while (s->n < n) {
		(void)snprintf(path, sizeof(path), "many/%0200u", s->n);
		add_file(s, d[SAMPLE_D_MANY], path);
	}
	for (unsigned i = 0; i < SAMPLE_DIRS; i++)
		gfs_iput(d[i]);
	gfs_iput(root);
}

static void
recognize(struct sample *s, struct ginode *ip, const char *path)
{
	static uint8_t want[PIECE_MAX], got[PIECE_MAX];
	char name[] = "user.0";
	uint64_t off, end = 0;
	size_t len, n;
	struct stat st;
	unsigned i;

	if (gfs_read(ip, got, 4, 0, &n) != 0 || n != 4 ||
	    (i = od_get32(got)) >= s->n)
		return;
	for (unsigned k = 0; (len = piece(s, i, k, &off, want)) > 0; k++) {
		if (gfs_read(ip, got, len, off, &n) != 0 || n != len ||
		    memcmp(got, want, len) != 0)
			return;
		end = off + len;
	}
	memset(want, (int)i, sizeof(want));
	for (unsigned k = 0; (len = attribute(s, i, k)) > 0; k++, name[5]++)
		if (gfs_getxattr(ip, name, got, sizeof(got), &n) != 0 ||
		    n != len || memcmp(got, want, len) != 0)
			return;
	if (gfs_getattr(ip, &st) != 0 || (uint64_t)st.st_size != end ||
	    st.st_mode != (S_IFREG | 0644))
		return;
	s->files[i].whole = true;
	s->files[i].placed |= strcmp(path, s->files[i].path) == 0;
}

struct listing {
	char *names[NAMES_MAX];
	unsigned n;
};

static bool
list_name(void *arg, const struct gfs_dirent *d)
{
	struct listing *l = arg;

	if (strcmp(d->name, ".") != 0 && strcmp(d->name, "..") != 0)
		ASSERT((l->names[l->n++] = strdup(d->name)) != NULL);
	return l->n < NAMES_MAX;
}

static void
search(struct sample *s, struct ginode *dir, const char *prefix, unsigned depth)
{
	struct listing *l = calloc(1, sizeof(*l));
	struct ginode *ip;
	struct stat st;
	char path[1024];

	ASSERT(l != NULL);
	(void)gfs_readdir(dir, 0, list_name, l);
	for (unsigned i = 0; i < l->n; free(l->names[i++])) {
		if (gfs_lookup(dir, l->names[i], &ip) != 0)
			continue;
		if (gfs_getattr(ip, &st) != 0)
			st.st_mode = 0;
		(void)snprintf(path, sizeof(path), "%s%s%s", prefix,
		    l->names[i], S_ISDIR(st.st_mode) ? "/" : "");
		if (S_ISDIR(st.st_mode) && depth < DEPTH_MAX)
			search(s, ip, path, depth + 1);
		else if (S_ISREG(st.st_mode))
			recognize(s, ip, path);
		gfs_iput(ip);
	}
	free(l);
}

unsigned
sample_survey(struct sample *s, struct gfs *fs)
{
	struct ginode *root = gfs_root(fs);
	unsigned n = 0;

	for (unsigned i = 0; i < s->n; i++)
		s->files[i].whole = s->files[i].placed = false;
	search(s, root, "", 0);
	gfs_iput(root);
	for (unsigned i = 0; i < s->n; i++)
		n += s->files[i].whole;
	return n;
}
