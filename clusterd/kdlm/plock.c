/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Invariants:
 * kdlm_plock.1  The kernel matches a reply to a blocking request by its
 *     fields, but gives any other reply to the lockspace's oldest non-blocking
 *     request.  So non-blocking requests are answered in the order read.
 * kdlm_plock.2  A cancelled request gets only the reply to the cancellation;
 *     if that came too late, both get a reply.
 * kdlm_plock.3  An unlock by close(2) takes no reply.  Up to Linux 6.5 it also
 *     signals that a waiting process was killed.
 * kdlm_plock.4  Non-blocked requests for delegated files are decided here,
 *     unless a request for the file is outstanding at clusterd (deleg.4).
 */

#include <errno.h>
#include <unistd.h>

#include <linux/dlm_plock.h>

#include "base/log.h"
#include "ipc/deleg.h"
#include "libclusterd/clusterd.h"
#include "plock.h"

#define OP_CANCEL 4 /* DLM_PLOCK_OP_CANCEL, since Linux 6.6 */

struct request {
	TAILQ_ENTRY(request) entry;
	struct dlm_plock_info i; /* the request, later the reply */
	struct cl_lockspace *ls;
	uint32_t id; /* clusterd's */
	bool done, closed;
	struct request *cancel; /* its pending cancellation */
};

TAILQ_HEAD(requests, request);

static struct {
	int fd;
	bool cancels;
	struct cl_lockspace *(*space)(uint32_t, uint32_t *);
	struct deleg_table *deleg; /* NULL: no delegations */
	uint64_t client;
	uint32_t self;
	struct requests ordered, waits; /* kdlm_plock.1 */
	struct requests closes;		/* kdlm_plock.3 */
	struct dlm_plock_info next;	/* the last request read */
	bool stuck;			/* ... and could not be sent yet */
} pl = { .fd = -1,
	.ordered = TAILQ_HEAD_INITIALIZER(pl.ordered),
	.waits = TAILQ_HEAD_INITIALIZER(pl.waits),
	.closes = TAILQ_HEAD_INITIALIZER(pl.closes) };

void
plock_begin(int fd, bool cancels,
    struct cl_lockspace *(*space)(uint32_t, uint32_t *))
{
	pl.fd = fd;
	pl.cancels = cancels;
	pl.space = space;
}

void
plock_use_deleg(struct deleg *page, uint64_t client, uint32_t self)
{
	atomic_store(&page->client[DELEG_KERNEL], client);
	pl.deleg = &page->table[DELEG_KERNEL];
	pl.client = client;
	pl.self = self;
}

int
plock_fd(void)
{
	return pl.stuck ? -1 : pl.fd;
}

static void
answer_kernel(const struct dlm_plock_info *i)
{
	if (write(pl.fd, i, sizeof(*i)) != (ssize_t)sizeof(*i))
		log_warn("process %u: its request for a lock of file %llu "
			 "cannot be answered, so it hangs",
		    i->pid, (unsigned long long)i->number);
}

/* kdlm_plock.1 */
static void
end_ordered(struct request *done, int rv)
{
	uint32_t fsid = done->i.fsid;
	struct request *a, *next;

	done->i.rv = rv;
	done->done = true;
	TAILQ_FOREACH_SAFE(a, &pl.ordered, entry, next) {
		if (a->i.fsid != fsid)
			continue;
		if (!a->done)
			break;
		answer_kernel(&a->i);
		TAILQ_REMOVE(&pl.ordered, a, entry);
		free(a);
	}
}

/* kdlm_plock.2 */
static void
end_wait(struct request *a, int error)
{
	struct request *cancel = a->cancel;
	bool gone = error == ECANCELED && cancel != NULL;

	TAILQ_REMOVE(&pl.waits, a, entry);
	a->i.rv = error == ECANCELED ? -EINTR : -error;
	if (!gone)
		answer_kernel(&a->i);
	free(a);
	if (cancel != NULL)
		end_ordered(cancel, gone ? 0 : -ENOENT);
}

/* The kernel negates the pid of a process on another node. */
static void
set_conflict(struct dlm_plock_info *i, const struct cl_plock *found)
{
	i->ex = found->exclusive;
	i->pid = found->pid;
	i->start = found->start;
	i->end = found->end;
	i->nodeid = (int32_t)found->node;
}

static void
on_plock_done(void *arg, int error, const struct cl_plock *found)
{
	struct request *a = arg;

	if (a->i.wait != 0) {
		end_wait(a, error);
		return;
	}
	if (error == 0 && found != NULL)
		set_conflict(&a->i, found);
	end_ordered(a, error == 0 && found != NULL ? 1 : -error);
}

/* kdlm_plock.3 */
static void
on_close_done(void *arg, int error, const struct cl_plock *found)
{
	struct request *a = arg;

	TAILQ_REMOVE(&pl.closes, a, entry);
	free(a);
	if (error != 0)
		log_warnx("cannot release a lock of a closed file: %s",
		    strerror(error));
}

static bool
is_close(const struct dlm_plock_info *i)
{
	return i->optype == DLM_PLOCK_OP_UNLOCK &&
	    (i->flags & DLM_PLOCK_FL_CLOSE) != 0;
}

static struct requests *
choose_queue(const struct dlm_plock_info *i)
{
	return is_close(i) ? &pl.closes :
	    i->wait != 0   ? &pl.waits :
			     &pl.ordered;
}

static struct request *
request_new(const struct dlm_plock_info *i, struct cl_lockspace *ls)
{
	struct request *a = calloc(1, sizeof(*a));

	if (a == NULL)
		fatal("lock");
	a->i = *i;
	a->ls = ls;
	TAILQ_INSERT_TAIL(choose_queue(i), a, entry);
	return a;
}

static void
cancel_wait(const struct dlm_plock_info *i)
{
	struct request *c = request_new(i, NULL), *a;

	TAILQ_FOREACH(a, &pl.waits, entry)
		if (a->cancel == NULL && a->i.fsid == i->fsid &&
		    a->i.number == i->number && a->i.owner == i->owner &&
		    a->i.pid == i->pid && a->i.start == i->start &&
		    a->i.end == i->end && a->i.ex == i->ex)
			break;
	if (a == NULL) {
		end_ordered(c, -ENOENT);
		return;
	}
	a->cancel = c;
	(void)cl_plock_cancel(a->ls, a->id);
}

/*
 * kdlm_plock.3.  If another thread closed the file instead, the waiter gets
 * EINTR.
 */
static void
end_killed(const struct dlm_plock_info *i)
{
	struct request *a;

	TAILQ_FOREACH(a, &pl.waits, entry) {
		if (a->closed || a->i.fsid != i->fsid ||
		    a->i.number != i->number || a->i.owner != i->owner)
			continue;
		a->closed = true;
		(void)cl_plock_cancel(a->ls, a->id);
	}
}

static int
send_request(struct cl_lockspace *ls, const struct dlm_plock_info *i,
    cl_plock_fn done, void *arg, uint32_t *id)
{
	const struct cl_plock want = { .file = i->number,
		.owner = i->owner,
		.pid = i->pid,
		.exclusive = i->ex != 0,
		.start = i->start,
		.end = i->end };
	enum cl_plock_what what = i->optype == DLM_PLOCK_OP_UNLOCK ?
	    CL_PLOCK_UNLOCK :
	    i->optype == DLM_PLOCK_OP_GET ? CL_PLOCK_TEST :
	    i->wait != 0		  ? CL_PLOCK_WAIT :
					    CL_PLOCK_TRY;

	return cl_plock(ls, what, &want, done, arg, id);
}

/* Every request gets a reply, even if the lockspace is gone. */
static void
refuse_request(const struct dlm_plock_info *i, int error)
{
	struct request *a = request_new(i, NULL);

	if (i->wait != 0)
		end_wait(a, error);
	else
		end_ordered(a, i->optype == DLM_PLOCK_OP_UNLOCK ? 0 : -error);
}

static bool
has_request(const struct requests *requests, const struct dlm_plock_info *i)
{
	const struct request *a;

	TAILQ_FOREACH(a, requests, entry)
		if (!a->done && a->i.number == i->number &&
		    a->i.fsid == i->fsid)
			return true;
	return false;
}

/* kdlm_plock.4; false: clusterd has to decide. */
static bool
decide_locally(const struct dlm_plock_info *i, uint32_t lsid)
{
	const struct deleg_key key = { .client = pl.client,
		.space = lsid,
		.file = i->number };
	const struct deleg_range want = { .owner = i->owner,
		.pid = i->pid,
		.exclusive = i->ex != 0,
		.start = i->start,
		.end = i->end };
	bool test = i->optype == DLM_PLOCK_OP_GET;
	struct cl_plock found = { .node = pl.self };
	struct deleg_range has;
	enum deleg_result lr;
	struct request *a;

	if (pl.deleg == NULL || i->start > i->end ||
	    has_request(&pl.ordered, i) || has_request(&pl.waits, i) ||
	    has_request(&pl.closes, i))
		return false;
	lr = deleg_apply(pl.deleg, &key,
	    test				 ? DELEG_TEST :
		i->optype == DLM_PLOCK_OP_UNLOCK ? DELEG_UNLOCK :
						   DELEG_LOCK,
	    &want, &has);
	if (lr == DELEG_ASK || (lr == DELEG_BUSY && !test && i->wait != 0))
		return false;
	if (is_close(i))
		return true;
	a = request_new(i, NULL);
	if (i->wait != 0) {
		end_wait(a, 0);
	} else if (lr == DELEG_BUSY && test) {
		found.exclusive = has.exclusive;
		found.pid = has.pid;
		found.start = has.start;
		found.end = has.end;
		set_conflict(&a->i, &found);
		end_ordered(a, 1);
	} else {
		end_ordered(a, lr == DELEG_BUSY ? -EAGAIN : 0);
	}
	return true;
}

/* False: the connection's queue is full. */
static bool
handle_request(const struct dlm_plock_info *i)
{
	uint32_t lsid = 0;
	struct cl_lockspace *ls = pl.space(i->fsid, &lsid);
	bool close = is_close(i);
	struct request *a;
	int error;

	if (i->optype == OP_CANCEL && i->wait == 0) {
		cancel_wait(i);
		return true;
	}
	if (ls == NULL || i->optype < DLM_PLOCK_OP_LOCK ||
	    i->optype > DLM_PLOCK_OP_GET) {
		if (!close)
			refuse_request(i, ls == NULL ? ENOLCK : EOPNOTSUPP);
		return true;
	}
	if (close && !pl.cancels)
		end_killed(i);
	if (decide_locally(i, lsid))
		return true;
	a = request_new(i, ls);
	error = send_request(ls, i, close ? on_close_done : on_plock_done, a,
	    &a->id);
	if (error == 0)
		return true;
	TAILQ_REMOVE(choose_queue(i), a, entry);
	free(a);
	if (error != EAGAIN && !close)
		refuse_request(i, error);
	return error != EAGAIN;
}

/* Handles one request; poll(2) reports the next. */
void
plock_dispatch(void)
{
	if (pl.stuck ||
	    read(pl.fd, &pl.next, sizeof(pl.next)) == (ssize_t)sizeof(pl.next))
		pl.stuck = !handle_request(&pl.next);
}

void
plock_left(uint32_t number)
{
	struct request *a, *next;

	TAILQ_FOREACH_SAFE(a, &pl.closes, entry, next)
		if (a->i.fsid == number)
			on_close_done(a, 0, NULL);
	TAILQ_FOREACH_SAFE(a, &pl.waits, entry, next)
		if (a->i.fsid == number)
			end_wait(a, ENOLCK);
	do {
		TAILQ_FOREACH(a, &pl.ordered, entry)
			if (a->i.fsid == number)
				break;
		if (a != NULL)
			end_ordered(a, -ENOLCK);
	} while (a != NULL);
}
