/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See fuse_nfs.h.  A process serves one mount, so the tables are static. */

#include <errno.h>
#include <stdio.h>

#include "ipc/shares.h"
#include "libclusterd/cl.h"
#include "libgfs/common/fs.h"
#include "libgfs/lm/lock_cluster.h"
#include "fuse_host.h"
#include "fuse_nfs.h"

enum {
	PROBES = 64,
	VALID_US = 1000000, /* of a probe's failure */
	PATIENCE_US = 4000000
};

/* A test for the conflicting lock; then, if that is marked, SHOW_EXPIRE. */
struct probe {
	struct fuse_host *host;
	struct waitq wq;
	uint64_t file, start;
	uint64_t quiet_until; /* after a failure */
	unsigned successes;
	unsigned holder; /* its node, once the test has found it */
	bool running;
};

static struct probe probes[PROBES];
static bool asking, waiting; /* fuse_nfs.3 */

static void
end_probe(struct probe *p, bool expired)
{
	p->running = false;
	p->holder = 0;
	p->successes += expired;
	p->quiet_until = expired ? 0 : env_now(p->host->env) + VALID_US;
	env_wake_all(p->host->env, &p->wq);
}

static void on_expiry(void *, int, const char *);

static void
ask_holder(struct probe *p)
{
	const struct gfs *fs = p->host->fs;
	struct cl_lockspace *ls = lm_get_lockspace(fs->lm);
	char text[128];
	struct wbuf w;

	if (ls != NULL) {
		snprintf(text, sizeof(text), "%u %llu %s", p->holder,
		    (unsigned long long)p->file, strchr(fs->table, ':') + 1);
		wbuf_init(&w, 256);
		wbuf_str(&w, SHOW_EXPIRE);
		wbuf_str(&w, text);
		asking = cl_ask(ls->cl, M_SHOW, &w, on_expiry, p) == 0;
	}
	if (!asking)
		end_probe(p, false);
}

/* The probes that have found a holder take turns (fuse_nfs.3). */
static void
on_expiry(void *arg, int error, const char *why)
{
	struct probe *p = arg;

	asking = false;
	end_probe(p, error == 0);
	for (unsigned i = 0; i < PROBES && !asking; i++) {
		p = &probes[(p - probes + 1) % PROBES];
		if (p->holder != 0)
			ask_holder(p);
	}
}

static void
on_test(void *arg, int error, const struct cl_plock *found)
{
	struct probe *p = arg;

	if (error != 0 || found == NULL || (found->pid & PID_NFS_CLIENT) == 0) {
		end_probe(p, false);
		return;
	}
	p->holder = found->node;
	if (!asking)
		ask_holder(p);
}

/* Returns the running probe for this range, or NULL. */
static struct probe *
start_probe(struct fuse_host *h, const struct lm_range *r)
{
	const struct cl_plock test = { .file = r->file,
		.owner = r->owner,
		.exclusive = r->exclusive,
		.start = r->start,
		.end = r->end };
	struct probe *p, *unused = NULL;
	struct cl_lockspace *ls;

	/* The server takes no flock(2) locks. */
	if (r->whole || h->fs->lmops != &lm_cluster ||
	    (ls = lm_get_lockspace(h->fs->lm)) == NULL)
		return NULL;
	for (p = probes; p < probes + PROBES; p++) {
		if (!p->running && env_now(h->env) >= p->quiet_until)
			unused = p;
		else if (p->file == r->file && p->start == r->start)
			return p->running ? p : NULL;
	}
	if ((p = unused) == NULL)
		return NULL;
	if (p->host == NULL)
		waitq_init(&p->wq);
	p->host = h;
	p->file = r->file;
	p->start = r->start;
	p->running = cl_plock(ls, CL_PLOCK_TEST, &test, on_test, p, NULL) == 0;
	return p->running ? p : NULL;
}

void
fuse_nfs_start_probe(struct fuse_host *h, const struct lm_range *r)
{
	(void)start_probe(h, r);
}

bool
fuse_nfs_expire_holder(struct fuse_host *h, const struct lm_range *r)
{
	const uint64_t deadline = env_now(h->env) + PATIENCE_US;
	struct probe *p = start_probe(h, r);
	unsigned before;

	if (p == NULL || waiting)
		return false;
	before = p->successes;
	waiting = true;
	while (p->running && p->successes == before && !env_stopped() &&
	    env_wait(h->env, &p->wq, deadline) != ETIMEDOUT)
		continue;
	waiting = false;
	return p->successes != before;
}
