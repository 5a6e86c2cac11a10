/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * FUSE requests that read directories.
 *
 * A reply to READDIRPLUS counts as a lookup of each entry, which saves ls -l a
 * request per file.  Shared volumes need more care: see fuse_dirplus.c.
 */

#include <errno.h>
#include <fcntl.h>

#include "fuse_dirplus.h"
#include "libgfs/common/rights.h"

struct dirbuf {
	fuse_req_t req;
	struct ginode *dir;
	char *buf;
	size_t size, used;
};

static bool
add_entry(void *arg, const struct gfs_dirent *de)
{
	struct dirbuf *b = arg;
	struct stat st;
	size_t len;

	memset(&st, 0, sizeof(st));
	st.st_ino = de->ino;
	st.st_mode = (mode_t)de->type << 12;
	len = fuse_add_direntry(b->req, b->buf + b->used, b->size - b->used,
	    de->name, &st, (off_t)de->next);
	if (len > b->size - b->used)
		return false;
	b->used += len;
	statahead_add(&host(b->req)->ahead, b->dir, de);
	return true;
}

void
fuse_op_readdir(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off,
    struct fuse_file_info *fi)
{
	struct dirbuf b = { req, inode(req, ino), NULL,
		MIN(size, (size_t)READ_MAX), 0 };
	int error = 0;

	if (fi->fh & FH_UNCHECKED)
		error = gfs_access(inode(req, ino), MAY_READ);
	if (error != 0) {
		reply_error(req, error);
		return;
	}
	b.buf = malloc(MAX(b.size, (size_t)1));
	if (b.buf == NULL) {
		fuse_reply_err(req, ENOMEM);
		return;
	}
	if (!host(req)->alone)
		statahead_list(&host(req)->ahead, b.dir, off == 0);
	error = listing_read(&host(req)->listings, fi->fh, b.dir, (uint64_t)off,
	    add_entry, &b);
	if (error != 0 && b.used == 0)
		reply_error(req, error);
	else
		fuse_reply_buf(req, b.buf, b.used);
	free(b.buf);
}

/* An entry of a READDIRPLUS reply. */
struct found {
	char *name;
	struct gfs_dirent de;
	struct ginode *ip;  /* held until the reply */
	struct fnode *node; /* NULL: reply with the name only */
};

enum {
	READERS = 32 /* inodes read concurrently */
};

struct plusbuf {
	fuse_req_t req;
	size_t size, used;
	struct found *v;
	size_t n, max;
	bool failed;
	size_t next; /* to be read */
	unsigned readers;
};

static bool
keep_entry(void *arg, const struct gfs_dirent *de)
{
	struct plusbuf *b = arg;
	struct found *more, *f;
	size_t len;

	len = fuse_add_direntry_plus(b->req, NULL, 0, de->name, NULL, 0);
	if (len > b->size - b->used)
		return false;
	if (b->n == b->max) {
		more = reallocarray(b->v, 2 * b->max + 32, sizeof(*more));
		b->failed = more == NULL;
		if (more == NULL)
			return false;
		b->v = more;
		b->max = 2 * b->max + 32;
	}
	f = &b->v[b->n];
	f->de = *de;
	f->ip = NULL;
	f->node = NULL;
	f->name = strdup(de->name);
	b->failed = f->name == NULL;
	if (f->name == NULL)
		return false;
	b->n++;
	b->used += len;
	return true;
}

/* Skips unreadable or removed inodes; the kernel looks those up on demand. */
static void
read_inodes(void *arg)
{
	struct plusbuf *b = arg;
	struct fuse_host *h = host(b->req);
	struct found *f;
	struct stat st;

	while (b->next < b->n) {
		f = &b->v[b->next++];
		if (strcmp(f->name, ".") == 0 || strcmp(f->name, "..") == 0)
			continue;
		if (gfs_iget(h->fs, f->de.ino, f->de.gen, &f->ip) != 0)
			f->ip = NULL;
		else
			(void)gfs_getattr(f->ip, &st);
	}
	b->readers--;
	env_wake_all(h->env, &h->wq);
}

static void
describe(struct plusbuf *b, fuse_ino_t dir, struct found *f,
    struct fuse_entry_param *e)
{
	int error;

	memset(e, 0, sizeof(*e));
	if (f->ip != NULL)
		f->node =
		    fuse_found(b->req, dir, f->name, f->ip, true, e, &error);
	if (f->node == NULL)
		memset(e, 0, sizeof(*e));
	e->attr.st_ino = f->de.ino;
	if (f->node == NULL)
		e->attr.st_mode = (mode_t)f->de.type << 12;
}

static void
answer(struct plusbuf *b, fuse_ino_t dir)
{
	struct fuse_host *h = host(b->req);
	struct fuse_entry_param e;
	size_t used = 0;
	char *buf;

	b->readers = 1;
	for (size_t i = 1; i < MIN(b->n, (size_t)READERS); i++)
		b->readers +=
		    env_spawn(h->env, read_inodes, b, "inodes") != NULL;
	read_inodes(b);
	while (b->readers > 0)
		env_wait(h->env, &h->wq, UINT64_MAX);
	buf = malloc(MAX(b->size, (size_t)1));
	if (buf == NULL) {
		for (size_t i = 0; i < b->n; i++)
			if (b->v[i].ip != NULL)
				gfs_iput(b->v[i].ip);
		reply_error(b->req, ENOMEM);
		return;
	}
	for (size_t i = 0; i < b->n; i++) {
		describe(b, dir, &b->v[i], &e);
		used += fuse_add_direntry_plus(b->req, buf + used,
		    b->size - used, b->v[i].name, &e, (off_t)b->v[i].de.next);
	}
	/* The kernel does not count the lookups if the caller was killed. */
	if (fuse_reply_buf(b->req, buf, used) != 0)
		for (size_t i = 0; i < b->n; i++)
			if (b->v[i].node != NULL)
				fnode_forget(host(b->req), b->v[i].node, 1);
	free(buf);
}

void
fuse_op_readdirplus(fuse_req_t req, fuse_ino_t ino, size_t size, off_t off,
    struct fuse_file_info *fi)
{
	struct plusbuf b = { .req = req, .size = MIN(size, (size_t)READ_MAX) };
	int error = 0;

	if (fi->fh & FH_UNCHECKED)
		error = gfs_access(inode(req, ino), MAY_READ);
	if (error == 0 && !host(req)->alone) {
		fuse_dirplus_shared(req, ino, size, off, fi->fh);
		return;
	}
	if (error == 0)
		error =
		    gfs_readdir(inode(req, ino), (uint64_t)off, keep_entry, &b);
	if (error == 0 && b.failed)
		error = ENOMEM;
	if (error != 0 && b.n == 0)
		reply_error(req, error);
	else
		answer(&b, ino);
	for (size_t i = 0; i < b.n; i++)
		free(b.v[i].name);
	free(b.v);
}
