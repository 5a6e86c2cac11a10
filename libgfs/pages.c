/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Pages of a shared volume that live in the kernel.  read(2) and write(2) pass them by;
 * the kernel fills them for mappings, and never says when a program stores into one.
 * regress/gfs/kernel.c has a kernel with the habits that the rules are made for.
 *
 *  P1  From the first page that is filled until the kernel has dropped all of them, the
 *      file's lock stays here (S7 of glock_state.c): in EX if the file is open for writing,
 *      else in SH.  Meanwhile it serves every request, also when another node wants it.
 *  P2  So the first to open it for writing has the pages dropped.
 *  P3  Pages are dropped behind a gate, at which new fills wait, and after the fills that
 *      have passed.  The kernel would wait for the pages of those that wait: they hold
 *      nothing yet, and are left out.
 *  P4  A fill that comes later may be in the kernel's way all the same.  If dropping stands
 *      still it is let through, and all is done again.  So dropping never waits for
 *      another node, and it ends, since each time it is given longer.
 *  P5  A kernel before Linux 6.16 drops a page while a copy of it is on its way here.  So
 *      it is over only when nothing has come for a moment.
 *  P6  write(2) has its pages dropped first, behind a gate that stays until it has written.
 *  P7  The kernel cuts what it writes, and refuses pages, at the size that it remembers.
 *      When another node has made the file longer it is told, before it gets a page.  That
 *      waits for the last page, which passes gates meanwhile, and the lock stays.
 *  P8  What it writes never makes the file longer: that size may be too large, too.
 *  P9  Pages stay for HOLD_US at least, or two nodes could take them from each other
 *      before any program has used them.
 *  P10 The kernel believes the size in some answers however late their task runs, and throws
 *      away what was stored behind it.  So after those a larger size is told only
 *      when LATE_US have passed, and pages wait for that.
 *
 * The size of P7 also counts for lseek(2), and during fallocate(2) for stat(2), whenever
 * the kernel drops the attributes that it has asked for.  So it is told before those, too.
 */

#include <errno.h>

#include "pages.h"

enum {
	HOLD_US = 3000,
	GRACE_US = 1000, /* P4, at first */
	GRACE_DOUBLED = 12,
	QUIET_US = 2000,  /* P5 */
	MOMENT_US = 2000, /* of pages_kernel.grow */
	LATE_US = 400000,
	LOOK_US = 500
};

TAILQ_HEAD(spans, span);

struct pages {
	struct env *env;
	struct ginode *ip;
	const struct pages_kernel *kernel;
	void *arg;
	uint64_t id;
	unsigned writers;
	struct waitq wq;
	struct spans fills, gates;
	bool filled;	    /* the kernel may have pages */
	uint64_t filled_at; /* us: the first one */
	bool mapped;	    /* it has had some, at any time */
	bool recalling;

	/* Whoever has the turn. */
	bool taken;
	struct span dropping; /* the kernel is at it, if it is not empty */
	uint64_t drops;	      /* counted */
	uint64_t grace;	      /* us */
	unsigned passed;      /* P4 */
	unsigned writing;     /* write-backs */
	uint64_t written;     /* ... that have begun or ended */

	/* P7 */
	struct gfs_sized *sized;
	bool growing;
	uint64_t size;
	uint64_t begun;	  /* us; 0: not yet */
	struct stat last; /* of pages_size() */
};

static bool
overlap(const struct span *a, const struct span *b)
{
	return a->off < b->end && b->off < a->end;
}

static bool
meets(const struct spans *list, const struct span *s, bool waiting_too)
{
	const struct span *other;

	TAILQ_FOREACH(other, list, entry)
		if (overlap(other, s) && (waiting_too || !other->waits))
			return true;
	return false;
}

/* Whole pages. */
static struct span
span_of(const struct pages *p, uint64_t off, uint64_t len)
{
	uint64_t mask = p->kernel->page - 1;
	struct span s = { .off = off & ~mask, .end = PAGES_END };

	if (off < PAGES_END - mask && len < PAGES_END - mask - off)
		s.end = (off + len + mask) & ~mask;
	return s;
}

static uint64_t
size_of(const struct pages *p)
{
	struct stat st;

	gfs_peek(p->ip, &st);
	return (uint64_t)st.st_size;
}

/* In a fiber of its own, which ends with done(). */
static bool
start(struct pages *p, void (*fn)(void *), const char *name)
{
	if (env_spawn(p->env, fn, p, name) == NULL)
		return false;
	p->kernel->works(p->arg, p->id, true);
	return true;
}

static void
done(struct pages *p)
{
	env_wake_all(p->env, &p->wq);
	p->kernel->works(p->arg, p->id, false);
}

/* --- dropping --------------------------------------------------------------------------- */

/* P3: the first stretch of the gate, from off on, in which no fill waits. */
static struct span
next_gap(const struct pages *p, const struct span *gate, uint64_t off)
{
	struct span gap = { .off = off, .end = gate->end };
	const struct span *f = TAILQ_FIRST(&p->fills);

	while (f != NULL && gap.off < gate->end) {
		if (f->waits && f->off <= gap.off && gap.off < f->end) {
			gap.off = f->end;
			gap.end = gate->end;
			f = TAILQ_FIRST(&p->fills);
			continue;
		}
		if (f->waits && f->off > gap.off)
			gap.end = MIN(gap.end, f->off);
		f = TAILQ_NEXT(f, entry);
	}
	return gap;
}

static int
drop_gaps(struct pages *p, const struct span *gate)
{
	struct span gap = next_gap(p, gate, gate->off);
	int error = 0;

	for (; error == 0 && gap.off < gate->end;
	     gap = next_gap(p, gate, gap.end)) {
		p->dropping = gap;
		p->drops++;
		error = p->kernel->drop(p->arg, p->id, gap.off, gap.end);
		p->dropping.end = 0;
	}
	env_wake_all(p->env, &p->wq);
	return error;
}

/* P5 */
static void
await_copies(struct pages *p, uint64_t quiet)
{
	uint64_t seen;

	do {
		while (p->writing > 0)
			env_wait(p->env, &p->wq, UINT64_MAX);
		seen = p->written;
		env_sleep(p->env, quiet);
		p->kernel->settle(p->arg);
	} while (p->written != seen);
}

/* Whoever is killed while a fill waits for another node gives up: EINTR. */
static int
await(struct pages *p, const struct span *gate, bool turn)
{
	while (turn ? p->taken : p->growing || meets(&p->fills, gate, false)) {
		if (env_stopped())
			return EINTR;
		env_wait(p->env, &p->wq, UINT64_MAX);
	}
	return 0;
}

/* P9 */
static void
await_use(struct pages *p)
{
	while (p->recalling && p->filled &&
	    env_now(p->env) < p->filled_at + HOLD_US)
		env_wait(p->env, NULL, p->filled_at + HOLD_US);
}

static int
drop_all(struct pages *p, const struct span *gate, uint64_t quiet)
{
	unsigned round = 0;
	int error;

	do {
		error = await(p, gate, false);
		if (error != 0 || !p->filled)
			return error;
		p->passed = 0;
		await_use(p);
		p->grace = (uint64_t)GRACE_US
		    << MIN(round, (unsigned)GRACE_DOUBLED);
		round++;
		if (!p->growing && p->passed == 0)
			error = drop_gaps(p, gate);
		else
			p->passed++;
		if (error == 0 && p->passed == 0 && p->kernel->settle != NULL &&
		    p->writers > 0)
			await_copies(p, quiet);
	} while (error == 0 && p->passed > 0);
	return error;
}

/* The kernel has no pages in the gate from now on, until give(); that follows any result. */
static int
take(struct pages *p, struct span *gate, uint64_t quiet)
{
	int error;

	TAILQ_INSERT_TAIL(&p->gates, gate, entry);
	if (!p->filled && !p->growing && !meets(&p->fills, gate, false))
		return 0;
	gate->waits = true;
	error = await(p, gate, true);
	if (error != 0)
		return error;
	p->taken = true;
	error = drop_all(p, gate, quiet);
	p->taken = gate->waits = false;
	env_wake_all(p->env, &p->wq);
	return error;
}

static void
give(struct pages *p, struct span *gate)
{
	TAILQ_REMOVE(&p->gates, gate, entry);
	env_wake_all(p->env, &p->wq);
}

/* Nothing else has run when this returns. */
static int
take_all(struct pages *p)
{
	struct span gate = span_of(p, 0, PAGES_END);
	int error = take(p, &gate, QUIET_US);

	if (error == 0) {
		p->filled = false;
		gfs_unlend(p->ip);
	}
	give(p, &gate);
	return error;
}

int
pages_collect(struct pages *p)
{
	return p->writers > 0 ? take_all(p) : 0;
}

/* If the kernel cannot be told the mount ends, and the lock stays until then. */
static void
recall(void *arg)
{
	struct pages *p = arg;

	await_use(p);
	if (take_all(p) == 0)
		p->recalling = false;
	done(p);
}

bool
pages_recall(struct pages *p)
{
	if (!p->recalling)
		p->recalling = start(p, recall, "recall");
	return p->recalling;
}

/* --- the size --------------------------------------------------------------------------- */

static void
grow(void *arg)
{
	struct pages *p = arg;

	p->kernel->grow(p->arg, p->id, p->size, &p->begun);
	p->growing = false;
	done(p);
}

static struct span
last_page(const struct pages *p)
{
	return span_of(p, p->size - 1, 1);
}

/* P10 */
static bool
in_doubt(const struct pages *p)
{
	return env_now(p->env) < p->sized->said_until &&
	    size_of(p) > p->sized->said;
}

/* P7, while the lock stays.  The last page may be one that waits for this. */
static int
tell_size(struct pages *p, bool anyway)
{
	struct span last;

	while (p->sized->grew && in_doubt(p))
		env_wait(p->env, NULL, p->sized->said_until);
	/* The kernel is told one thing after the other, and fills wait for this one. */
	while (anyway && (p->growing || p->dropping.end != 0))
		env_wait(p->env, &p->wq, UINT64_MAX);
	if ((anyway || p->sized->grew) && size_of(p) > 0) {
		p->size = size_of(p);
		p->begun = 0;
		p->growing = start(p, grow, "size");
		if (!p->growing)
			return ENOMEM;
		env_wake_all(p->env, &p->wq);
	}
	p->sized->grew = false;
	while (p->growing) {
		last = last_page(p);
		if (p->begun != 0 && env_now(p->env) >= p->begun + MOMENT_US &&
		    meets(&p->fills, &last, true))
			break;
		env_wait(p->env, &p->wq, env_now(p->env) + LOOK_US);
	}
	return 0;
}

/* --- what the kernel asks for ----------------------------------------------------------- */

/* P4: since *seen, which is a grace ago. */
static bool
stands_still(const struct pages *p, uint64_t *seen)
{
	bool still = p->writing == 0 && p->written == *seen;

	*seen = p->written;
	return still;
}

/* P3.  A gate whose pages have gone is passed by nobody: it is about to open. */
static int
pass_gates(struct pages *p, struct span *s)
{
	uint64_t drop = p->drops, seen = p->written, deadline = UINT64_MAX;
	struct span last;
	bool pass = false;

	if (overlap(s, &p->dropping))
		deadline = env_now(p->env) + p->grace;
	while (meets(&p->gates, s, true)) {
		last = last_page(p);
		pass |= p->growing && overlap(s, &last); /* P7 */
		if (pass && !meets(&p->gates, s, false)) {
			p->passed++;
			break;
		}
		if (env_stopped())
			return EINTR;
		pass = false;
		if (env_wait(p->env, &p->wq, deadline) != ETIMEDOUT)
			continue;
		deadline = env_now(p->env) + p->grace;
		if (p->drops != drop || p->dropping.end == 0)
			deadline = UINT64_MAX;
		else
			pass = stands_still(p, &seen); /* P4 */
	}
	return 0;
}

/* Until pages_filled(), also after an error. */
static int
lend(struct pages *p, struct span *s, void *buf, size_t len, uint64_t off,
    size_t *got)
{
	int error;

	s->waits = true;
	TAILQ_INSERT_TAIL(&p->fills, s, entry);
	error = pass_gates(p, s);
	s->waits = false;
	return error != 0 ?
	    error :
	    gfs_lend(p->ip, p->writers > 0, buf, len, off, got); /* P1 */
}

int
pages_fill(struct pages *p, struct span *s, void *buf, size_t len, uint64_t off,
    size_t *got)
{
	int error;

	*s = span_of(p, off, len);
	error = lend(p, s, buf, len, off, got);
	if (error == 0)
		error = tell_size(p, false);
	if (error == 0 && !p->filled) {
		p->filled = p->mapped = true;
		p->filled_at = env_now(p->env);
	}
	return error;
}

static int
size_alone(struct pages *p, bool anyway)
{
	/* As if it were a page that no file has. */
	struct span s = span_of(p, PAGES_END - 1, 1);
	size_t got;
	int error;

	error = lend(p, &s, NULL, 0, 0, &got);
	if (error == 0)
		error = tell_size(p, anyway);
	pages_filled(p, &s);
	return error;
}

int
pages_tell_size(struct pages *p, uint64_t *size)
{
	int error = size_alone(p, true);

	*size = MIN(p->size, size_of(p));
	return error;
}

/* Permissions are judged by what is remembered then: new ones go first. */
bool
pages_size(struct pages *p)
{
	struct stat was = p->last;

	gfs_peek(p->ip, &p->last);
	if ((!p->sized->grew && !p->growing) || in_doubt(p) ||
	    was.st_mode != p->last.st_mode || was.st_uid != p->last.st_uid ||
	    was.st_gid != p->last.st_gid)
		return false;
	(void)size_alone(p, false);
	return true;
}

void
pages_filled(struct pages *p, struct span *s)
{
	TAILQ_REMOVE(&p->fills, s, entry);
	env_wake_all(p->env, &p->wq);
}

int
pages_write_back(struct pages *p, const void *buf, size_t len, uint64_t off)
{
	int error;

	p->writing++;
	p->written++;
	error = gfs_write_back(p->ip, buf, len, off); /* P8 */
	p->writing--;
	p->written++;
	env_wake_all(p->env, &p->wq);
	return error;
}

/* Where it may begin: while the lock is not here, the end of the file may be anywhere. */
static uint64_t
append_from(const struct pages *p, uint64_t off)
{
	return p->filled ? MIN(off, size_of(p)) : 0;
}

int
pages_write(struct pages *p, const void *buf, size_t len, uint64_t off,
    bool append, size_t *put)
{
	struct span gate;
	int error;

	*put = 0;
	for (;;) {
		gate = append ? span_of(p, append_from(p, off), PAGES_END) :
				span_of(p, off, len);
		error = take(p, &gate, 0); /* P6 */
		if (error != 0 || !append || gate.off <= append_from(p, off))
			break;
		give(p, &gate);
	}
	if (error == 0)
		error = gfs_write(p->ip, buf, len, off, append, put);
	give(p, &gate);
	/* P7: the kernel goes by where it thought the end to be. */
	if (!append || *put == 0 || size_of(p) <= off + *put)
		return error;
	if (gfs_lent(p->ip))
		(void)size_alone(p, true);
	else
		p->sized->grew = true;
	return error;
}

bool
pages_stored_to(const struct pages *p)
{
	return p != NULL && p->mapped && p->writers > 0;
}

void
pages_believed(struct env *env, struct ginode *ip)
{
	struct stat st;

	/* The task of the one before has run: both need the inode's lock. */
	gfs_peek(ip, &st);
	gfs_sized(ip)->said = (uint64_t)st.st_size;
	gfs_sized(ip)->said_until = env_now(env) + LATE_US;
}

int
pages_open_writer(struct pages *p)
{
	int error = p->writers == 0 ? take_all(p) : 0; /* P2 */

	p->writers += error == 0;
	return error;
}

void
pages_close_writer(struct pages *p)
{
	p->writers--;
}

struct pages *
pages_new(struct env *env, struct ginode *ip, const struct pages_kernel *kernel,
    void *arg, uint64_t id)
{
	struct pages *p = calloc(1, sizeof(*p));

	if (p == NULL)
		return NULL;
	p->env = env;
	p->ip = ip;
	p->sized = gfs_sized(ip);
	p->kernel = kernel;
	p->arg = arg;
	p->id = id;
	gfs_peek(ip, &p->last);
	waitq_init(&p->wq);
	TAILQ_INIT(&p->fills);
	TAILQ_INIT(&p->gates);
	return p;
}

/* The kernel drops the pages of a file when it is opened, and uses none before. */
void
pages_free(struct pages *p)
{
	if (p != NULL)
		gfs_unlend(p->ip);
	free(p);
}
