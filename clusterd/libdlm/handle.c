/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The life of handles, waiting, and the delivery of callbacks: see handle.h. */

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/mman.h>

#include <errno.h>
#include <poll.h>
#include <stdatomic.h>
#include <syslog.h>
#include <time.h>
#include <unistd.h>

#include "handle.h"
#include "libclusterd/cl.h"

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static LIST_HEAD(, handle) handles;
static uintptr_t last_number;

/* ---- waiting -------------------------------------------------------- */

static void
set_readable(int fd, bool *is, bool readable)
{
	eventfd_t count;

	if (*is != readable)
		(void)(readable ? eventfd_write(fd, 1) :
				  eventfd_read(fd, &count));
	*is = readable;
}

void
handle_wake(struct handle *h)
{
	pthread_cond_broadcast(&h->changed);
	if (h->polling)
		set_readable(h->kick_fd, &h->kicked, true);
}

static void
send_packed(struct handle *h)
{
	if (h->packing && h->over == 0)
		cl_batch_end(h->cl);
	h->packing = false;
}

struct event *
handle_event(struct handle *h)
{
	struct event *e = calloc(1, sizeof(*e));

	if (e == NULL)
		h->over = ENOMEM;
	else
		STAILQ_INSERT_TAIL(&h->events, e, entry);
	return e;
}

/* The connection stays open (handle.4), but no longer wakes the program. */
void
handle_lose(struct handle *h, int error, const char *why)
{
	if (h->lost != 0)
		return;
	h->lost = error;
	if (error != ENOENT && error != EEXIST)
		syslog(LOG_ERR, "libdlm: lockspace %s: %s", h->name, why);
	(void)epoll_ctl(h->fd, EPOLL_CTL_DEL, cl_fd(h->cl), NULL);
	locks_fail(h);
}

void
handle_read(struct handle *h)
{
	if (h->lost == 0 && h->over == 0 && cl_dispatch(h->cl) != 0)
		handle_lose(h, ENOTCONN,
		    "clusterd has closed the connection; stop using the locks, "
		    "and open the lockspace again when clusterd runs");
	handle_wake(h);
}

/* Returns when the handle may have changed.  One thread polls for all. */
static void
wait_once(struct handle *h)
{
	struct pollfd fds[] = { { .fd = h->kick_fd, .events = POLLIN },
		{ .fd = cl_fd(h->cl), .events = POLLIN } };
	nfds_t n = h->lost == 0 ? 2 : 1;
	struct handle *each;

	LIST_FOREACH(each, &handles, entry)
		send_packed(each);
	if (h->polling) {
		pthread_cond_wait(&h->changed, &mutex);
		return;
	}
	h->polling = true;
	pthread_mutex_unlock(&mutex);
	(void)poll(fds, n, -1);
	pthread_mutex_lock(&mutex);
	h->polling = false;
	set_readable(h->kick_fd, &h->kicked, false);
	handle_read(h);
}

int
handle_await(struct handle *h, const bool *done)
{
	while (!*done && h->lost == 0 && h->over == 0)
		wait_once(h);
	return *done ? 0 : h->over != 0 ? h->over : h->lost;
}

/* ---- delivery ------------------------------------------------------- */

static void
fill_lksb(struct dlm_lksb *lksb, const struct event *e)
{
	if (e->has_lvb && lksb->sb_lvbptr != NULL)
		memcpy(lksb->sb_lvbptr, e->lvb, sizeof(e->lvb));
	lksb->sb_lkid = e->lkid;
	lksb->sb_flags = (char)e->sbflags;
	/* Some programs watch the status from another thread. */
	atomic_thread_fence(memory_order_release);
	lksb->sb_status = e->status;
}

static void
deliver_one(struct handle *h, const struct event *e)
{
	struct waiter *w;

	if (e->lksb != NULL)
		fill_lksb(e->lksb, e);
	for (w = e->waiters; w != NULL; w = w->next)
		if (w->lksb != e->lksb)
			fill_lksb(w->lksb, e);
	if (e->fn != NULL) {
		pthread_mutex_unlock(&mutex);
		e->fn(e->arg);
		pthread_mutex_lock(&mutex);
	}
	/* The waiters of a handle that is over may have returned. */
	if (h->over != 0 || e->waiters == NULL)
		return;
	for (w = e->waiters; w != NULL; w = w->next) {
		w->status = e->status;
		w->done = true;
	}
	handle_wake(h);
}

static bool
is_deliverer(const struct handle *h)
{
	return h->depth > 0 && pthread_equal(h->deliverer, pthread_self());
}

/* Delivers the queue, at most until *done; false if it delivered nothing. */
static bool
deliver_events(struct handle *h, const bool *done)
{
	struct event *e = STAILQ_FIRST(&h->events);

	if (e == NULL || h->over != 0 || (h->depth > 0 && !is_deliverer(h)))
		return false;
	h->deliverer = pthread_self();
	h->depth++;
	set_readable(h->ready_fd, &h->ready, false);
	if (!h->packing && STAILQ_NEXT(e, entry) != NULL) {
		h->packing = true;
		cl_batch_begin(h->cl);
	}
	do {
		STAILQ_REMOVE_HEAD(&h->events, entry);
		deliver_one(h, e);
		free(e);
		e = STAILQ_FIRST(&h->events);
	} while (e != NULL && h->over == 0 && (done == NULL || !*done));
	send_packed(h);
	h->depth--;
	if (e != NULL)
		handle_wake(h);
	return true;
}

int
handle_serve(struct handle *h, const bool *done)
{
	bool delivers = !h->has_thread || is_deliverer(h) ||
	    pthread_equal(h->thread, pthread_self());

	while (done == NULL || !*done) {
		if (h->over != 0)
			return h->over;
		if (!delivers || !deliver_events(h, done))
			wait_once(h);
	}
	return 0;
}

/* ---- calls ---------------------------------------------------------- */

static void
handle_free(struct handle *h)
{
	const int fds[] = { h->fd, h->ready_fd, h->kick_fd };
	struct event *e, *next;

	LIST_REMOVE(h, entry);
	STAILQ_FOREACH_SAFE(e, &h->events, entry, next)
		free(e);
	locks_free(h);
	cl_close(h->cl);
	for (size_t i = 0; i < NITEMS(fds); i++)
		if (fds[i] != -1)
			close(fds[i]);
	if (h->turns != MAP_FAILED)
		munmap(h->turns, sizeof(*h->turns));
	pthread_cond_destroy(&h->changed);
	free(h);
}

/* A thread that is cancelled inside the library would keep the mutex. */
static void
call_init(struct call *c)
{
	c->h = NULL;
	c->saved_errno = errno;
	pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &c->cancel_state);
}

/* Finds the handle with this number, or else with this descriptor. */
static int
call_find(struct call *c, dlm_lshandle_t number, int fd)
{
	struct handle *h;

	call_init(c);
	pthread_mutex_lock(&mutex);
	LIST_FOREACH(h, &handles, entry) {
		if (h->number != 0 &&
		    (h->number == (uintptr_t)number || h->fd == fd)) {
			h->users++;
			c->h = h;
			return 0;
		}
	}
	return EBADF;
}

/* handle.5 */
static int
take_turn(struct handle *h)
{
	unsigned turn = h->turn;

	if (h->over == 0 &&
	    !atomic_compare_exchange_strong(h->turns, &turn, turn + 1))
		h->over = ESTALE;
	h->turn++;
	h->forked = false;
	return h->over;
}

int
call_begin(struct call *c, dlm_lshandle_t number)
{
	if (call_find(c, number, -1) != 0)
		return number == NULL ? ENOTCONN : EBADF;
	return c->h->leaving ? EBADF : take_turn(c->h);
}

void
call_resume(struct call *c, struct handle *h)
{
	call_init(c);
	pthread_mutex_lock(&mutex);
	c->h = h;
}

int
call_end(struct call *c, int error)
{
	struct handle *h = c->h;

	if (h != NULL && !h->forked && !is_deliverer(h)) {
		/* handle.3 */
		send_packed(h);
		while (
		    h->lost == 0 && h->over == 0 && msg_pending(&h->cl->chan))
			wait_once(h);
		if (h->over == 0 && h->depth == 0 && !h->has_thread)
			set_readable(h->ready_fd, &h->ready,
			    !STAILQ_EMPTY(&h->events));
	}
	if (h != NULL && --h->users == 0 && h->number == 0)
		handle_free(h);
	pthread_mutex_unlock(&mutex);
	pthread_setcancelstate(c->cancel_state, NULL);
	errno = error != 0 ? error : c->saved_errno;
	return error != 0 ? -1 : 0;
}

int
dlm_ls_get_fd(dlm_lshandle_t ls)
{
	struct call c;
	int error = call_find(&c, ls, -1);
	int fd = error == 0 ? c.h->fd : -1;

	(void)call_end(&c, error);
	return fd;
}

int
dlm_dispatch(int fd)
{
	struct call c;
	int error = call_find(&c, NULL, fd);

	if (error != 0 || (error = take_turn(c.h)) != 0)
		return call_end(&c, error);
	do
		handle_read(c.h);
	while (deliver_events(c.h, NULL));
	/* The kernel's libdlm leaves the errno of its last read(2). */
	c.saved_errno = EAGAIN;
	return call_end(&c, c.h->lost);
}

/* ---- opening and closing -------------------------------------------- */

/* ENOENT would mean that the lockspace does not exist. */
int
handle_connect(struct cl **cl)
{
	int error = cl_open(secure_getenv("CLUSTERD_SOCKET"), cl);

	if (error == 0)
		return 0;
	errno = error;
	syslog(LOG_ERR, "libdlm: cannot connect to clusterd: %m; %s",
	    error == EACCES ? "see control.admin_group in cluster.yaml(5)" :
			      "check that it runs");
	return error == ENOENT || error == ECONNREFUSED ? ENOTCONN : error;
}

int
call_begin_new(struct call *c)
{
	struct epoll_event ev = { .events = EPOLLIN };
	struct handle *h;
	struct cl *cl;
	int error;

	call_init(c);
	error = handle_connect(&cl);
	pthread_mutex_lock(&mutex);
	if (error != 0)
		return error;
	c->h = h = calloc(1, sizeof(*h));
	if (h == NULL) {
		cl_close(cl);
		return ENOMEM;
	}
	h->cl = cl;
	h->users = 1;
	STAILQ_INIT(&h->events);
	pthread_cond_init(&h->changed, NULL);
	LIST_INSERT_HEAD(&handles, h, entry);
	h->turns = mmap(NULL, sizeof(*h->turns), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	h->fd = epoll_create1(EPOLL_CLOEXEC);
	h->ready_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	h->kick_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (h->turns == MAP_FAILED || h->fd == -1 || h->ready_fd == -1 ||
	    h->kick_fd == -1 ||
	    epoll_ctl(h->fd, EPOLL_CTL_ADD, cl_fd(cl), &ev) == -1 ||
	    epoll_ctl(h->fd, EPOLL_CTL_ADD, h->ready_fd, &ev) == -1)
		return errno;
	/* Unlike an address, the number of a closed handle is not reused. */
	h->number = ++last_number;
	return 0;
}

static bool
skip_row(void *arg, const struct cl_field *fields, unsigned n)
{
	return false;
}

/*
 * clusterd may drop the unread requests of a closed connection, such as the
 * unlock that writes a value block.  Its answer to a query proves that it has
 * read them.  After fork(2) the answer might reach the other process.
 */
static void
finish_requests(struct handle *h)
{
	if (h->over != 0 || h->lost != 0 || h->forked || !locks_busy(h))
		return;
	send_packed(h);
	(void)cl_show(h->cl, "quorum", "", skip_row, NULL);
	h->over = EBADF;
}

/* The last call that uses the handle frees it. */
int
handle_close(dlm_lshandle_t number)
{
	struct call c;
	struct handle *h;

	if (call_find(&c, number, -1) != 0)
		return call_end(&c, EBADF);
	h = c.h;
	finish_requests(h);
	h->number = 0;
	h->over = EBADF;
	handle_wake(h);
	if (h->has_thread && pthread_equal(h->thread, pthread_self())) {
		pthread_detach(h->thread);
	} else if (h->has_thread) {
		pthread_mutex_unlock(&mutex);
		pthread_join(h->thread, NULL);
		pthread_mutex_lock(&mutex);
	}
	return call_end(&c, 0);
}

/* ---- fork and exit -------------------------------------------------- */

static void
before_fork(void)
{
	pthread_mutex_lock(&mutex);
}

static void
after_fork(void)
{
	struct handle *h;

	LIST_FOREACH(h, &handles, entry)
		h->forked = h->users == 0;
	pthread_mutex_unlock(&mutex);
}

/* A handle that is in use stays with the parent, which has its threads. */
static void
after_fork_in_child(void)
{
	struct handle *h;

	after_fork();
	LIST_FOREACH(h, &handles, entry) {
		if (h->users == 0)
			continue;
		h->over = ESTALE;
		h->has_thread = h->polling = false;
		pthread_cond_init(&h->changed, NULL);
		if (!is_deliverer(h))
			h->users = 0;
	}
}

static void __attribute__((__constructor__)) at_load(void)
{
	pthread_atfork(before_fork, after_fork, after_fork_in_child);
}

/* A signal handler may call exit(3) while its thread has the mutex. */
static void __attribute__((__destructor__)) at_exit(void)
{
	struct timespec until = { .tv_sec = time(NULL) + 2 };
	struct handle *h;

	if (pthread_mutex_timedlock(&mutex, &until) != 0)
		return;
	LIST_FOREACH(h, &handles, entry)
		finish_requests(h);
	pthread_mutex_unlock(&mutex);
}
