/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A mount's side of delegations (ipc/deleg.h): it decides the locks of the
 * files that only it uses, without a message to the engine.
 *
 * cl_deleg.1  A mount claims table i with a lock on byte i of the file.  Only
 *     its mapping keeps that lock, so the claim lasts as long as the mount can
 *     write (deleg.5).  It maps no other part of the file afterwards.
 * cl_deleg.2  A mount decides only within TRUST_US of sending a request that
 *     the engine has answered.  An engine that hangs revokes nothing, and a
 *     fence through the disk leaves this machine running.
 */

#include <sys/mman.h>
#include <sys/stat.h>

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "cl.h"
#include "ipc/deleg.h"

#define TRUST_US 100000

struct cl_deleg {
	struct deleg_table *table;
	uint64_t trusted_until;	       /* cl_deleg.2 */
	unsigned pending[DELEG_SLOTS]; /* deleg.4: requests without a reply */
};

static void *
map_part(int fd, size_t offset, size_t size)
{
	void *p = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd,
	    (off_t)offset);

	return p == MAP_FAILED ? NULL : p;
}

/* cl_deleg.1.  Returns NULL with errno. */
static struct deleg_table *
claim_table(int fd, uint64_t client)
{
	const size_t head = offsetof(struct deleg, table);
	struct flock lock = { .l_type = F_WRLCK, .l_len = 1 };
	struct deleg *page;
	struct deleg_table *table;
	struct stat st;
	size_t i;

	if (fstat(fd, &st) == -1 || st.st_size != (off_t)sizeof(*page)) {
		errno = EPROTO;
		return NULL;
	}
	for (i = DELEG_KERNEL + 1; i < DELEG_TABLES; i++) {
		lock.l_start = (off_t)i;
		if (fcntl(fd, F_OFD_SETLK, &lock) == 0)
			break;
	}
	if (i == DELEG_TABLES || (page = map_part(fd, 0, head)) == NULL)
		return NULL;
	table = map_part(fd, head + i * sizeof(*table), sizeof(*table));
	if (table != NULL) {
		/* A child process would keep the table from the next mount. */
		(void)madvise(table, sizeof(*table), MADV_DONTFORK);
		atomic_store(&page->client[i], client);
	}
	munmap(page, head);
	return table;
}

int
cl_mount_delegate(struct cl *cl, const char *socket)
{
	const char *slash = strrchr(socket, '/');
	char path[PATH_MAX];
	struct cl_deleg *d;
	int fd, error;

	/* Earlier requests would be missing from the count of deleg.4. */
	if (cl->deleg != NULL || !LIST_EMPTY(&cl->lockspaces))
		return EINVAL;
	snprintf(path, sizeof(path), "%.*s" DELEG_FILE,
	    slash == NULL ? 0 : (int)(slash - socket) + 1, socket);
	fd = open(path, O_RDWR | O_CLOEXEC | O_NOFOLLOW);
	if (fd == -1)
		return errno;
	d = calloc(1, sizeof(*d));
	if (d != NULL && (d->table = claim_table(fd, cl->client)) != NULL) {
		cl->deleg = d;
		error = 0;
	} else {
		error = errno;
		free(d);
	}
	close(fd);
	return error;
}

void
cl_deleg_free(struct cl *cl)
{
	if (cl->deleg != NULL)
		munmap(cl->deleg->table, sizeof(*cl->deleg->table));
	free(cl->deleg);
}

/* As clock_steady_us(): the engine shows the ages of our locks. */
static uint64_t
read_engine_clock(void)
{
	uint64_t boot = clock_read_us(CLOCK_BOOTTIME);
	uint64_t awake = clock_read_us(CLOCK_MONOTONIC);

	return clock_read_us(CLOCK_MONOTONIC_RAW) + boot - MIN(awake, boot);
}

static struct deleg_key
make_key(const struct cl_lockspace *ls, const struct cl_plock *pl)
{
	return (struct deleg_key){ .client = ls->cl->client,
		.space = ls->lsid,
		.whole = pl->whole,
		.file = pl->file };
}

void
cl_deleg_begin(struct cl_lockspace *ls, const struct cl_plock *pl,
    struct cl_plock_ask *a)
{
	const struct deleg_key key = make_key(ls, pl);

	if (ls->cl->deleg == NULL)
		return;
	a->slot = deleg_slot(&key);
	a->sent = read_engine_clock();
	ls->cl->deleg->pending[a->slot]++;
}

void
cl_deleg_end(struct cl *cl, const struct cl_plock_ask *a, bool answered)
{
	struct cl_deleg *d = cl->deleg;

	if (d == NULL)
		return;
	d->pending[a->slot]--;
	if (answered)
		d->trusted_until = MAX(d->trusted_until, a->sent + TRUST_US);
}

bool
cl_mount_decide(struct cl_lockspace *ls, enum cl_plock_what what,
    const struct cl_plock *pl, cl_plock_fn done, void *arg)
{
	static const enum deleg_op ops[] = { [CL_PLOCK_TRY] = DELEG_LOCK,
		[CL_PLOCK_WAIT] = DELEG_LOCK,
		[CL_PLOCK_UNLOCK] = DELEG_UNLOCK,
		[CL_PLOCK_TEST] = DELEG_TEST };
	const struct deleg_key key = make_key(ls, pl);
	const struct deleg_range want = { .owner = pl->owner,
		.start = pl->start,
		.end = pl->end,
		.since = read_engine_clock(),
		.pid = pl->pid,
		.exclusive = pl->exclusive };
	const struct cl_deleg *d = ls->cl->deleg;
	struct cl_plock found = { .node = ls->cl->node };
	enum deleg_result result;
	struct deleg_range has;

	if (d == NULL || ls->cl->dead || ls->ending ||
	    (unsigned)what >= NITEMS(ops) || pl->start > pl->end)
		return false;
	if (d->pending[deleg_slot(&key)] > 0) /* deleg.4 */
		return false;
	if (want.since >= d->trusted_until) /* cl_deleg.2 */
		return false;
	result = deleg_apply(d->table, &key, ops[what], &want, &has);
	if (result == DELEG_ASK ||
	    (result == DELEG_BUSY && what == CL_PLOCK_WAIT))
		return false;
	if (result == DELEG_DONE || what == CL_PLOCK_TRY) {
		done(arg, result == DELEG_DONE ? 0 : EAGAIN, NULL);
		return true;
	}
	found.exclusive = has.exclusive;
	found.pid = has.pid;
	found.start = has.start;
	found.end = has.end;
	done(arg, 0, &found);
	return true;
}
