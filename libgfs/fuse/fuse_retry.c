/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Makes the second attempt of an open(2) succeed.  The call consists of several
 * requests, and between them another node can create the name, or free the file
 * that the name had.  The reply is then ESTALE, after which the kernel repeats
 * the call, but only once.  So a task that got ESTALE counts as retrying, until
 * it opens a file or has used up its credit of requests.
 *
 * fuse_retry.1  A file that a retrying task looks up stays open for KEEP_US, so
 *     that no node frees it before the task's OPEN.
 * fuse_retry.2  The CREATE of a retrying task opens a regular file that has the
 *     name by now.  The first attempt leaves that to the kernel, which can also
 *     open other types, and checks more before it truncates.
 * fuse_retry.3  A LOOKUP or CREATE that loses its file meanwhile starts again.
 */

#include <errno.h>

#include "fuse_caller.h"
#include "fuse_req.h"
#include "fuse_task.h"

enum {
	KEEP_US = 5000000,
	POLL_US = 100000
};

/* fuse_retry.1 */
struct kept {
	struct fuse_host *host;
	struct ginode *ip;
};

/* False if the caller is not retrying. */
static bool
spend_credit(fuse_req_t req)
{
	struct fuse_task *t = task_find((uint32_t)fuse_req_ctx(req)->pid);

	if (t == NULL || t->credit == 0)
		return false;
	t->credit--;
	return true;
}

/* Opens the inode, and proves that it exists.  An error drops the reference. */
static int
open_inode(struct ginode *dir, struct ginode *ip)
{
	struct fuse_caller *c = env_caller();
	uint32_t epoch = gfs_names_epoch(dir);
	int error = gfs_opened(ip);

	if (error == 0 && (error = gfs_access(ip, 0)) != 0)
		gfs_closed(ip);
	if (error != 0)
		gfs_iput(ip);
	c->renamed = gfs_names_epoch(dir) != epoch; /* dentry_lease.1 */
	return error;
}

static void
keep_main(void *arg)
{
	struct kept *k = arg;
	struct fuse_host *h = k->host;
	uint64_t until = env_now(h->env) + KEEP_US;

	while (!h->ended && env_now(h->env) < until)
		env_sleep(h->env, POLL_US);
	gfs_closed(k->ip);
	gfs_iput(k->ip);
	free(k);
	h->parked--;
	env_wake_all(h->env, &h->wq);
}

/* fuse_retry.1: closes the inode later, or now if there is no memory. */
static void
close_later(struct fuse_host *h, struct ginode *ip)
{
	struct kept *k = malloc(sizeof(*k));

	if (k == NULL || env_spawn(h->env, keep_main, k, "keep") == NULL) {
		free(k);
		gfs_closed(ip);
		return;
	}
	*k = (struct kept){ h, gfs_ihold(ip) };
	h->parked++;
}

int
fuse_retry_lookup(fuse_req_t req, struct ginode *dir, const char *name,
    struct ginode **ip)
{
	int error = gfs_lookup(dir, name, ip);

	if (error != 0 || gfs_is_dir(*ip) || !spend_credit(req))
		return error;
	error = open_inode(dir, *ip);
	for (unsigned i = 1; error == ESTALE && i < FUSE_RETRY_TRIES; i++) {
		error = gfs_lookup(dir, name, ip); /* fuse_retry.3 */
		if (error == 0)
			error = open_inode(dir, *ip);
	}
	if (error == 0)
		close_later(host(req), *ip);
	return error;
}

/* fuse_retry.2.  ESTALE: the name has gone again. */
static int
open_existing(struct ginode *dir, const char *name, struct ginode **ip)
{
	int error = gfs_lookup(dir, name, ip);

	if (error == 0)
		return open_inode(dir, *ip);
	return error == ENOENT ? ESTALE : error;
}

int
fuse_retry_create(fuse_req_t req, struct ginode *dir, const char *name,
    uint32_t mode, bool exclusive, struct ginode **ip, bool *existed)
{
	const struct fuse_ctx *ctx = fuse_req_ctx(req);
	const struct gfs_cred cred = { ctx->uid, ctx->gid };
	bool retrying = !exclusive && spend_credit(req);
	int error = ESTALE;

	for (unsigned i = 0; error == ESTALE && i < FUSE_RETRY_TRIES; i++) {
		error =
		    gfs_create(dir, name, mode, 0, 0, NULL, &cred, true, ip);
		*existed = error == EEXIST && !exclusive;
		if (*existed && !retrying)
			return ESTALE;
		if (*existed)
			error = open_existing(dir, name, ip);
		else if (error == 0)
			error = open_inode(dir, *ip);
		else
			return error;
	}
	return error;
}
