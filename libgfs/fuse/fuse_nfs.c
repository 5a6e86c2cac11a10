/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* See fuse_nfs.h.  A process serves one mount, so the tables are static. */

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "ipc/shares.h"
#include "libclusterd/cl.h"
#include "libgfs/common/fs.h"
#include "libgfs/lm/lock_cluster.h"
#include "fuse_host.h"
#include "fuse_nfs.h"

enum {
	PIDS = 64,
	PROBES = 64,
	VALID_US = 1000000, /* of a pid's mark, and of a probe's failure */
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

/* Any user can name a program nfsd.  The real uid of the server stays 0. */
static bool
is_nfs_server(int proc, uint32_t pid)
{
	static const char name[] = "Name:\tnfsd\n";
	char path[32], status[512];
	ssize_t n;
	int fd;

	snprintf(path, sizeof(path), "%u/status", pid);
	if ((fd = openat(proc, path, O_RDONLY | O_CLOEXEC)) == -1)
		return false;
	n = read(fd, status, sizeof(status) - 1);
	close(fd);
	status[MAX(n, 0)] = '\0';
	return strncmp(status, name, sizeof(name) - 1) == 0 &&
	    strstr(status, "\nUid:\t0\t") != NULL;
}

uint32_t
fuse_nfs_mark_pid(const struct fuse_host *h, uint32_t pid)
{
	static struct {
		uint32_t marked;
		uint64_t until;
	} known[PIDS];
	const unsigned i = pid % PIDS;

	if (pid == 0)
		return 0;
	if ((known[i].marked & ~PID_NFS_CLIENT) != pid ||
	    env_now(h->env) >= known[i].until) {
		known[i].marked =
		    pid | (is_nfs_server(h->proc, pid) ? PID_NFS_CLIENT : 0);
		known[i].until = env_now(h->env) + VALID_US;
	}
	return known[i].marked;
}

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
