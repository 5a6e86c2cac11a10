/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Lowers the kernel's cached size of an open file that has shrunk.  With a size
 * that is too large, the kernel takes the zeroes after the end for data.  It
 * may ignore a short fill.  A task whose reply has another size waits for the
 * locked pages past that size, and then zeroes them, even if the file has grown
 * again.  So the mount makes that call itself, and reads the cached size back.
 *
 * mmap_lease_lower.1  While the cached size may be too large, no fill is
 *     answered, and no reply has attributes, except that to a truncation.
 * mmap_lease_lower.2  An attempt lends the glock, and keeps gates from closing,
 *     until each stat(2) has returned.  So no node writes meanwhile.  That call
 *     may wait for any page, so all fills pass.  Other changes wait for it
 *     too, but briefly if it may need them: a truncation holds writeback back,
 *     and a cached write may lock its tail.
 * mmap_lease_lower.3  A reply to WRITE, SETATTR, LINK or FALLOCATE can raise
 *     the cached size whenever its task runs.  The kernel's inode lock orders
 *     those calls, so an attempt waits for the task of the last one.  A task
 *     that stays blocked causes a second attempt.
 * mmap_lease_lower.4  The kernel discards the reply to stat(2) while it
 *     truncates or copies, and those calls may wait for a gate or another node.
 *     So between attempts nothing is held, and fills count as waiting.
 * mmap_lease_lower.5  A truncation lowers the cached size only when its task
 *     runs, so the fills of other tasks wait for a check too.  If pages are
 *     cached, so do the replies that show the new size.
 * mmap_lease_lower.6  If the file cannot be opened, or the size stays for
 *     GIVE_UP_US, mmap_lease.12 applies for that long.  The kernel also
 *     discards replies during a cached write past its size, which may wait,
 *     unseen, for the page of a fill.  So may a truncation that has outlasted
 *     the bounds of rule 8.  If either is possible, the waiting fills go on
 *     after STUCK_US without any write.
 * mmap_lease_lower.7  close(2) waits for our descriptor, which would make an
 *     unmount fail.
 * mmap_lease_lower.8  A truncation waits for all locked pages while the kernel
 *     still discards replies.  If the file shrank again meanwhile, that task
 *     and a fill would wait for each other.  So the glock stays lent from the
 *     reply's size until the task has finished.  A truncation first waits
 *     briefly for a running recall.  If the recall needs that call to go on, it
 *     is repeated, but only RECALL_ROUNDS times.
 * mmap_lease_lower.9  Linux 6.12 and 6.18 invalidate the written pages before
 *     they raise the size, so the writer may wait for a fill.  If that write
 *     ends past the true size, only the fills of its pages go on, with a
 *     lowered size.  Read-ahead is refused, since its other pages would stay
 *     valid.  All other fills wait until the writer has raised the size, and
 *     stat(2) waits for them.  A call that makes the kernel discard replies
 *     must not wait for that stat(2): a resize lets all fills pass, and
 *     the rule does not apply beside a cached writer.
 */

#include <errno.h>

#include "mmap_lease_int.h"

enum {
	POLL_US = 250,
	REPEAT_US =
	    400000, /* stat(2) waits for a page, but the size is wrong */
	GIVE_UP_US = 5000000,
	STUCK_US = 100000,
	BRIEF_US = 1000000,
	IDLE_POLLS = 3,
	WRITER_POLLS = STUCK_US / POLL_US /* a fill may be slow to arrive */
};

uint64_t
size_most(const struct mmap_lease *p)
{
	return MIN(p->lower.most, p->ip->told.most);
}

static bool
is_too_large(const struct mmap_lease *p)
{
	const struct ginode *ip = p->ip;

	return size_most(p) > ip->size ||
	    (ip->sized.shrunk && env_now(p->env) < ip->sized.said_until);
}

/* mmap_lease_lower.6 */
static bool
has_given_up(const struct mmap_lease *p)
{
	const struct lowering *l = &p->lower;
	uint64_t now = env_now(p->env);

	return l->give_up_at != 0 && now >= l->give_up_at &&
	    (l->running || now < l->give_up_at + GIVE_UP_US);
}

static void
give_up(struct mmap_lease *p)
{
	p->lower.give_up_at = env_now(p->env);
	env_wake_all(p->env, &p->wq);
}

static void
log_timeout(const struct mmap_lease *p)
{
	gfs_log(p->ip->fs,
	    "inode %llu: the kernel has kept an old size for 5 s, so sendfile(2) "
	    "may send zeroes: see whether gfs-prober is stopped",
	    (unsigned long long)p->ip->addr);
}

bool
lower_is_due(const struct mmap_lease *p)
{
	return p->kernel->open != NULL && p->ip->opens > 0 && is_too_large(p) &&
	    !has_given_up(p);
}

/* Has a write passed its gate, or is a raise in flight? */
static bool
is_changing(const struct mmap_lease *p)
{
	const struct span *gate;

	TAILQ_FOREACH(gate, &p->gates, entry)
		if (!gate->waits)
			return true;
	return p->raising > 0;
}

/* mmap_lease_lower.3.  True if the task is blocked. */
static bool
await_last_task(struct mmap_lease *p, uint64_t deadline)
{
	struct task_watch w = { .step = STEP_SET_SIZE };
	enum task_state state;

	/* A write that waits for us has the inode lock. */
	while (p->writes == 0 && env_now(p->env) < deadline) {
		if (w.task != p->ip->sized.task)
			w.ran = 0;
		w.task = p->ip->sized.task;
		w.since = p->lower.changed_at;
		if ((state = lease_poll_task(p, &w)) != TASK_RUNNABLE)
			return state == TASK_BUSY;
		env_sleep(p->env, POLL_US);
	}
	return false;
}

static void
stat_main(void *arg)
{
	struct mmap_lease *p = arg;
	struct stat st;

	(void)p->kernel->stat(p->arg, p->lower.fd, true, &st);
	p->lower.stats--;
	mmap_lease_done(p);
}

static bool
check_size(struct mmap_lease *p)
{
	struct ginode *ip = p->ip;
	uint64_t said_until = ip->sized.said_until;
	struct stat st;
	int error = p->kernel->stat(p->arg, p->lower.fd, false, &st);

	p->lower.orphaned = error == ENOTCONN;
	if (error != 0 || (uint64_t)st.st_size > ip->size ||
	    ip->sized.said_until != said_until)
		return false;
	p->lower.most = ip->size;
	ip->sized.shrunk = false;
	env_wake_all(p->env, &p->wq);
	return true;
}

/* Returns when the size is right, or the kernel has discarded all replies. */
static bool
stat_and_check(struct mmap_lease *p, uint64_t deadline)
{
	uint64_t pause = POLL_US, repeat_at = 0;
	bool pending;

	size_reported(p, p->ip->size);
	do {
		if (env_now(p->env) >= repeat_at) {
			p->lower.stats +=
			    mmap_lease_spawn(p, stat_main, "stat");
			repeat_at = env_now(p->env) + REPEAT_US;
			pause = POLL_US;
		}
		env_wait(p->env, &p->wq, env_now(p->env) + pause);
		pause += pause / 4;
		pending = p->lower.stats > 0;
		if (check_size(p))
			return true;
	} while (pending && env_now(p->env) < deadline);
	if (env_now(p->env) >= deadline) {
		log_timeout(p);
		give_up(p);
	}
	return false;
}

static struct span *
find_written_fill(const struct mmap_lease *p)
{
	struct span *s;

	TAILQ_FOREACH(s, &p->fills, entry)
		if (!s->blocks_write && spans_overlap(s, &p->lower.written))
			break;
	return s;
}

/* Lowers the cached size, while the fills keep waiting. */
static bool
stat_and_withhold(struct mmap_lease *p)
{
	uint64_t most = p->lower.most;

	if (!stat_and_check(p, env_now(p->env) + GIVE_UP_US))
		return false;
	p->lower.most = most;
	p->lower.withheld = true;
	return true;
}

/* mmap_lease_lower.9.  False if the size cannot be lowered. */
static bool
unblock_writer(struct mmap_lease *p, uint64_t deadline)
{
	unsigned polls = 0;
	struct span *s;

	while (p->lower.written.end > p->ip->size && p->cachers == 0 &&
	    polls++ < WRITER_POLLS && await_last_task(p, deadline)) {
		s = find_written_fill(p);
		if (s != NULL && s->end - s->off == p->kernel->page) {
			if (!stat_and_withhold(p))
				return false;
			s = find_written_fill(p);
		}
		if (s != NULL) {
			s->blocks_write = true;
			env_wake_all(p->env, &p->wq);
		}
		env_sleep(p->env, POLL_US);
	}
	p->lower.written.end = 0;
	return true;
}

bool
lower_lets_pass(const struct mmap_lease *p, const struct span *fill)
{
	return fill->blocks_write ||
	    (p->lower.withheld && p->lower.resizers > 0);
}

static void
unlend_if_unused(struct mmap_lease *p)
{
	if (!p->filled && TAILQ_EMPTY(&p->fills) && !p->lower.holding &&
	    !p->lower.unfinished && !p->recalling)
		gfs_unlend(p->ip);
}

/* mmap_lease_lower.2.  True if the size was lowered for a blocked task. */
static bool
make_attempt(struct mmap_lease *p)
{
	bool lowered = false, blocked = false;
	uint64_t deadline;
	size_t got;
	int error;

	p->lower.holding = true;
	p->passed++;
	env_wake_all(p->env, &p->wq);
	error = mmap_lease_lend(p, NULL, 0, 0, &got);
	deadline = env_now(p->env) + GIVE_UP_US;
	/* A write may wait for a thaw, and the freeze for this loan. */
	while (error == 0 && is_changing(p) && !gfs_frozen(p->ip->fs) &&
	    env_now(p->env) < deadline)
		env_wait(p->env, &p->wq, env_now(p->env) + STUCK_US);
	if (error == 0 && !is_changing(p) && is_too_large(p) &&
	    unblock_writer(p, deadline)) {
		blocked = await_last_task(p, deadline);
		lowered = stat_and_check(p, env_now(p->env) + GIVE_UP_US);
	}
	/* The waiters run while the glock is here. */
	env_wake_all(p->env, &p->wq);
	env_yield(p->env);
	while (p->lower.stats > 0)
		env_wait(p->env, &p->wq, UINT64_MAX);
	p->lower.holding = p->lower.withheld = false;
	unlend_if_unused(p);
	env_wake_all(p->env, &p->wq);
	return lowered && blocked;
}

/* A task that we cannot see may be only slow, so the fills wait for it. */
static bool
may_block_resize(const struct mmap_lease *p)
{
	struct task_watch w = { p->ip->sized.task, .step = STEP_SET_SIZE };

	return p->lower.resizes && lease_poll_task(p, &w) == TASK_BUSY;
}

/* mmap_lease_lower.6, after a failed attempt. */
static bool
may_block_writer(const struct mmap_lease *p, uint64_t pause)
{
	return p->writes + p->writing == 0 && pause >= STUCK_US &&
	    env_now(p->env) >= p->lower.changed_at + STUCK_US &&
	    (p->cachers > 0 || may_block_resize(p));
}

/* The time that an attempt waits for the glock or a write does not count. */
static void
repeat_attempts(struct mmap_lease *p)
{
	uint64_t pause = POLL_US, paused = 0, most;
	bool repeated = false;

	while (lower_is_due(p) && !p->lower.orphaned && !lease_awaits_thaw(p)) {
		most = size_most(p);
		if (make_attempt(p) && !repeated) {
			repeated = true; /* mmap_lease_lower.3 */
			p->lower.most = MAX(p->lower.most, most);
		} else if (lower_is_due(p) && paused >= GIVE_UP_US) {
			log_timeout(p);
			give_up(p);
		} else if (lower_is_due(p)) {
			if (may_block_writer(p, pause)) {
				p->lower.releases++;
				env_wake_all(p->env, &p->wq);
				pause = POLL_US;
			}
			env_sleep(p->env, pause);
			paused += pause;
			pause = MIN(2 * pause, (uint64_t)REPEAT_US);
		}
	}
}

/* Any other event that could change the cached size clears lower.raised. */
static void
read_raise_back(struct mmap_lease *p)
{
	struct raise_check *c = p->kernel->raise_check;
	struct stat st;

	if (c == NULL || c->due == UINT64_MAX || p->lower.raised == 0 ||
	    p->ip->told.least < p->lower.raised ||
	    p->kernel->stat(p->arg, p->lower.fd, false, &st) != 0 ||
	    p->lower.raised == 0)
		return;
	c->failed = (uint64_t)st.st_size < p->lower.raised;
	if (!c->failed)
		c->due = UINT64_MAX;
}

/* False if the file cannot be opened, or the prober has ended. */
static bool
probe_file(struct mmap_lease *p)
{
	p->lower.orphaned = false;
	p->lower.give_up_at = env_now(p->env) + GIVE_UP_US;
	if (p->kernel->open(p->arg, p->id, &p->lower.fd) != 0)
		return false;
	if (has_given_up(p))
		log_timeout(p);
	p->lower.give_up_at = 0;
	read_raise_back(p);
	if (p->lower.wanted)
		repeat_attempts(p);
	/* A waiter may arrive during the close. */
	if (p->lower.give_up_at == 0)
		p->lower.give_up_at = env_now(p->env) + GIVE_UP_US;
	env_wake_all(p->env, &p->wq);
	p->kernel->close(p->arg, p->lower.fd);
	if (!has_given_up(p))
		p->lower.give_up_at = 0;
	return !p->lower.orphaned;
}

static void
lower_main(void *arg)
{
	struct mmap_lease *p = arg;
	bool probed = probe_file(p);

	if (p->lower.orphaned)
		probed = probe_file(p);
	if (!probed)
		give_up(p);
	p->lower.running = p->lower.wanted = false;
	mmap_lease_done(p);
}

static bool
start_fiber(struct mmap_lease *p)
{
	if (!p->lower.running && mmap_lease_spawn(p, lower_main, "lower")) {
		p->lower.running = true;
		p->lower.give_up_at = env_now(p->env) + GIVE_UP_US;
	}
	return p->lower.running;
}

void
lower_check_raise(struct mmap_lease *p)
{
	struct raise_check *c = p->kernel->raise_check;

	if (c != NULL && env_now(p->env) >= c->due && p->lower.raised != 0 &&
	    p->ip->opens > 0 && start_fiber(p))
		c->due = env_now(p->env) + GIVE_UP_US;
}

int
lower_await(struct mmap_lease *p, const struct span *fill)
{
	struct lowering *l = &p->lower;
	unsigned releases = l->releases;

	if (!start_fiber(p))
		return ENOMEM;
	l->wanted = true;
	env_wake_all(p->env, &p->wq);
	while (l->running && lower_is_due(p) && releases == l->releases &&
	    (fill == NULL || !lower_lets_pass(p, fill))) {
		if (env_stopped())
			return EINTR;
		env_wait(p->env, &p->wq,
		    l->give_up_at != 0 ? l->give_up_at : UINT64_MAX);
	}
	return 0;
}

/* mmap_lease_lower.5: cached pages may outlast a truncation by this node. */
static bool
has_old_pages(const struct mmap_lease *p)
{
	return p->filled && lower_is_due(p) && !gfs_frozen(p->ip->fs);
}

void
mmap_lease_after_read(struct mmap_lease *p)
{
	if (has_old_pages(p))
		(void)lower_await(p, NULL);
	(void)mmap_lease_push_size(p, false);
}

/*
 * A frozen volume stays readable, and none of its files grows.  If a third
 * raise is due, a whole write has crossed the request, so the kernel discards
 * the reply.
 */
int
mmap_lease_getattr(struct ginode *ip, struct stat *st)
{
	struct mmap_lease *p;
	unsigned raises = 0;
	bool again = true;
	int error = 0;

	while (again && error == 0 && (error = gfs_getattr(ip, st)) == 0) {
		p = (struct mmap_lease *)ip->watch;
		if (p == NULL || gfs_frozen(ip->fs))
			break;
		p->kernel->pin(p->arg, p->id, true);
		if ((size_most(p) > ip->size && lower_is_due(p)) ||
		    has_old_pages(p))
			error = lower_await(p, NULL);
		else
			again = raises++ < 2 && size_before_reply(p);
		p->kernel->pin(p->arg, p->id, false);
	}
	return error;
}

void
mmap_lease_await_probe(struct mmap_lease *p)
{
	uint64_t deadline = p != NULL ? env_now(p->env) + BRIEF_US : 0;

	while (p != NULL && p->lower.running && env_now(p->env) < deadline)
		env_wait(p->env, &p->wq, deadline);
}

void
lower_begin_resize(struct mmap_lease *p)
{
	uint64_t began = env_now(p->env);

	lower_end_resize(p);
	/* mmap_lease_lower.8 */
	while (
	    p->recalling && !p->draining && env_now(p->env) < began + STUCK_US)
		env_wait(p->env, &p->wq, began + STUCK_US);
	p->lower.resizers++;
	if (p->lower.withheld)
		env_wake_all(p->env, &p->wq); /* mmap_lease_lower.9 */
	while (p->lower.stats > 0 && env_now(p->env) < began + BRIEF_US)
		env_wait(p->env, &p->wq, began + BRIEF_US);
	p->lower.resizers--;
}

void
lower_keep_glock(struct mmap_lease *p)
{
	size_t got;

	p->lower.resizes = true;
	if (lease_awaits_thaw(p) || mmap_lease_lend(p, NULL, 0, 0, &got) != 0)
		return;
	/* mmap_lease.1: the first open for writing may have come meanwhile. */
	if (p->writers > 0 && p->ip->gl->lent == GLS_SH)
		gfs_unlend(p->ip);
	else
		p->lower.unfinished = true;
}

void
lower_end_resize(struct mmap_lease *p)
{
	p->lower.resizes = false;
	p->lower.written.end = 0;
	if (!p->lower.unfinished)
		return;
	p->lower.unfinished = false;
	unlend_if_unused(p);
}

/*
 * A task that stays blocked without a fill waits for something else, or for a
 * page that a preempted task has locked.  The drop waits for such a page too,
 * so the recall looks again afterwards.
 */
void
lower_await_resize(struct mmap_lease *p)
{
	uint64_t deadline = env_now(p->env) + BRIEF_US;
	bool blocked = p->lower.unfinished;
	unsigned idle = 0;

	while (blocked && p->lower.unanswered && env_now(p->env) < deadline)
		env_sleep(p->env, POLL_US);
	p->lower.unfinished = false;
	while (blocked && idle < IDLE_POLLS && await_last_task(p, deadline)) {
		env_sleep(p->env, POLL_US);
		idle = TAILQ_EMPTY(&p->fills) ? idle + 1 : 0;
	}
	p->lower.unfinished |= idle == IDLE_POLLS && p->filled;
}
