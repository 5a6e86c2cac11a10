/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Models how Linux caches the pages of a file:
 *
 * - A fault locks its page and the missing ones around it until the mount
 *   replies.  The task runs a moment later, and retries if the page is gone.
 * - Beyond the cached size there are no pages, and nothing is written back.
 * - Pages are invalidated in order: each is locked, written back if dirty, and
 *   waited for.
 * - Before Linux 6.16 writeback sends a copy, and invalidation waits only for
 *   the copy that it sent itself.  close(2) holds copies back while it has the
 *   inode lock.
 * - A large write(2) is sent in parts; an append begins at the cached size.
 * - read(2) and write(2) first write their pages back, and write(2) invalidates
 *   them.
 * - A cached write(2) copies into the pages, and then sends a request.  A page
 *   that is still invalid stays locked, and ends that request.  After a failure
 *   the valid pages keep the bytes, as in Linux 7.3.
 * - open(2) invalidates all pages when its task runs, unless it may keep them.
 * - The size in a SETATTR reply applies whenever its task runs, and truncates
 *   the pages.
 */

#include <errno.h>
#include <stdio.h>

#include "kernel.h"

enum {
	AHEAD = 4,	/* pages around a fault */
	WAY_US = 300,	/* latency to or from the mount */
	TASK_US = 1500, /* scheduling delay; sometimes tenfold */
	POLL_US = 1000,
	SLOW_US = 100000
};

struct request {
	struct kfile *f;
	unsigned first, n;
	size_t len;
	bool held;
	bool done; /* an invalidation */
	bool abandoned;
	unsigned releases;
	uint8_t bytes[2 * AHEAD * KERNEL_PAGE];
};

static void
lag(struct kernel *k, unsigned us)
{
	env_sleep(k->env,
	    rnd_below(k->rnd, rnd_below(k->rnd, 50) == 0 ? 10 * us : us));
}

static void
await(struct kernel *k)
{
	env_wait(k->env, &k->wq, UINT64_MAX);
}

static void
lock(struct kernel *k, bool *locked)
{
	while (*locked)
		await(k);
	*locked = true;
}

static void
unlock(struct kernel *k, bool *locked)
{
	*locked = false;
	env_wake_all(k->env, &k->wq);
}

static void
unpin(struct kfile *f)
{
	if (--f->pins == 0 && f->opens == 0) {
		mmap_lease_free(f->pages);
		f->pages = NULL;
	}
	env_wake_all(f->k->env, &f->k->wq);
}

/* A request keeps the file open. */
static struct request *
send(struct kfile *f, void (*fn)(void *), unsigned first, unsigned n)
{
	struct request *r = calloc(1, sizeof(*r));

	ATF_REQUIRE(
	    r != NULL && env_spawn(f->k->env, fn, r, "request") != NULL);
	r->f = f;
	r->first = first;
	r->n = n;
	f->pins++;
	f->k->requests++;
	return r;
}

static void
answered(struct request *r)
{
	r->f->k->requests--;
	unpin(r->f);
	free(r);
}

/* Writeback and invalidation. */

static void
write_back(void *arg)
{
	struct request *r = arg;
	struct kfile *f = r->f;

	while (r->held && f->releases == r->releases)
		await(f->k);
	lag(f->k, WAY_US);
	f->k->unread--;
	env_wake_all(f->k->env, &f->k->wq);
	ATF_REQUIRE_EQ(0,
	    mmap_lease_write_back(f->pages, r->bytes, r->len,
		(uint64_t)r->first * KERNEL_PAGE));
	f->page[r->first].writing--;
	answered(r);
}

static void
await_written(struct kfile *f, unsigned i)
{
	while (f->page[i].writing > 0)
		await(f->k);
}

/* The caller has locked the page. */
static void
write_page(struct kfile *f, unsigned i)
{
	struct kpage *p = &f->page[i];
	uint64_t off = (uint64_t)i * KERNEL_PAGE;
	struct request *r;

	await_written(f, i);
	p->dirty = false;
	if (off >= f->size)
		return;
	r = send(f, write_back, i, 1);
	r->len = (size_t)MIN(f->size - off, (uint64_t)KERNEL_PAGE);
	memcpy(r->bytes, p->bytes, r->len);
	p->writing++;
	r->held = f->holds;
	r->releases = f->releases;
	if (r->held)
		f->held++;
	else
		f->k->unread++;
}

static void
flush_range(struct kfile *f, unsigned first, unsigned end, bool wait)
{
	for (unsigned i = first; i < end; i++) {
		if (f->page[i].dirty) {
			lock(f->k, &f->page[i].locked);
			if (f->page[i].dirty)
				write_page(f, i);
			unlock(f->k, &f->page[i].locked);
		}
		if (wait)
			await_written(f, i);
	}
}

static void
drop_range(struct kfile *f, unsigned first, unsigned end)
{
	for (unsigned i = first; i < end; i++) {
		struct kpage *p = &f->page[i];

		if (!p->there)
			continue;
		lock(f->k, &p->locked);
		p->mapped = false;
		if (p->dirty) {
			write_page(f, i);
			await_written(f, i);
		} else if (!f->k->copies)
			await_written(f, i);
		p->there = p->filled = false;
		unlock(f->k, &p->locked);
		lag(f->k, 20);
	}
}

static unsigned
page_end(uint64_t end)
{
	return end >= (uint64_t)KERNEL_PAGES * KERNEL_PAGE ?
	    KERNEL_PAGES :
	    (unsigned)((end + KERNEL_PAGE - 1) / KERNEL_PAGE);
}

/* Notifications from the mount. */

static int
drop(void *arg, uint64_t id, uint64_t off, uint64_t end)
{
	struct kernel *k = arg;

	if (k->drop_delay > 0)
		env_sleep(k->env, k->drop_delay);
	lag(k, WAY_US);
	drop_range(&k->file[id], page_end(off), page_end(end));
	lag(k, WAY_US);
	return 0;
}

static void
drop_main(void *arg)
{
	struct request *r = arg;

	drop_range(r->f, r->first, r->first + r->n);
	r->done = true;
	while (!r->abandoned)
		await(r->f->k);
	answered(r);
}

static bool
is_blocked(const struct request *r)
{
	for (unsigned i = r->first; i < r->first + r->n; i++)
		if (r->f->page[i].there)
			return r->f->page[i].locked;
	return false;
}

static int
drop_unlocked(void *arg, uint64_t id, uint64_t off, uint64_t end)
{
	struct kernel *k = arg;
	struct request *r;
	unsigned polls = 0;

	lag(k, WAY_US);
	r = send(&k->file[id], drop_main, page_end(off),
	    page_end(end) - page_end(off));
	while (!r->done && polls < 2) {
		env_sleep(k->env, POLL_US);
		polls = is_blocked(r) ? polls + 1 : 0;
	}
	r->abandoned = true;
	env_wake_all(k->env, &k->wq);
	return r->done ? 0 : EAGAIN;
}

static int
grow(void *arg, uint64_t id, uint64_t size, unsigned flags)
{
	struct kernel *k = arg;
	struct kfile *f = &k->file[id];

	lag(k, WAY_US);
	f->size = MAX(f->size, size);
	lag(k, WAY_US);
	return 0;
}

static int
barrier(void *arg, uint64_t id)
{
	struct kernel *k = arg;

	lag(k, WAY_US);
	lock(k, &k->file[id].busy);
	unlock(k, &k->file[id].busy);
	return 0;
}

/* No call of these programs waits for a second file. */
static bool
call_waits(void *arg)
{
	return false;
}

/* One task at a time writes to a file, so the task id is the file number. */
static enum task_state
task(void *arg, uint32_t file, uint64_t *ran)
{
	const struct kernel *k = arg;

	return k->file[file].in_write ? TASK_BUSY : TASK_ASLEEP;
}

static void
settle(void *arg)
{
	struct kernel *k = arg;

	while (k->unread > 0)
		await(k);
}

static void
pin(void *arg, uint64_t id, bool begins)
{
	struct kernel *k = arg;

	if (begins)
		k->file[id].pins++;
	else
		unpin(&k->file[id]);
}

static void
ignore(void *arg, struct ginode *ip)
{
}

static bool
recall(void *arg, struct ginode *ip)
{
	struct kernel *k = arg;
	struct kfile *f = k->file;

	while (f->ip != ip)
		f++;
	return mmap_lease_recall(f->pages);
}

/* Mappings. */

static void
fill(void *arg)
{
	struct request *r = arg;
	struct kfile *f = r->f;
	struct span span;
	size_t got;
	int error;

	f->fills++;
	lag(f->k, f->k->caches ? TASK_US : WAY_US);
	error = mmap_lease_fill(f->pages, &span, 0, r->bytes,
	    (size_t)r->n * KERNEL_PAGE, (uint64_t)r->first * KERNEL_PAGE, &got);
	ATF_REQUIRE(error == 0 || (error == EAGAIN && r->n > 1));
	for (unsigned i = 0; i < r->n; i++) {
		struct kpage *p = &f->page[r->first + i];

		memcpy(p->bytes, r->bytes + (size_t)i * KERNEL_PAGE,
		    KERNEL_PAGE);
		p->there = p->filled = error == 0;
		unlock(f->k, &p->locked);
	}
	mmap_lease_filled(f->pages, &span);
	answered(r);
}

static bool
missing(const struct kfile *f, unsigned i)
{
	return i < page_end(f->size) && !f->page[i].there &&
	    !f->page[i].locked && f->page[i].writing == 0;
}

static void
read_around(struct kfile *f, unsigned i)
{
	unsigned first = i, end = i + 1, ahead = rnd_below(f->k->rnd, AHEAD);

	while (first > 0 && i - first < ahead && missing(f, first - 1))
		first--;
	while (end - i <= ahead && missing(f, end))
		end++;
	for (i = first; i < end; i++)
		f->page[i].there = f->page[i].locked = true;
	(void)send(f, fill, first, end - first);
}

/* NULL: SIGBUS. */
static struct kpage *
fault(struct kfile *f, uint64_t off, bool store)
{
	unsigned i = (unsigned)(off / KERNEL_PAGE), fills = 0;
	struct kpage *p = &f->page[i];

	while (!p->mapped || (store && !p->dirty)) {
		if (i >= page_end(f->size))
			return NULL;
		if (missing(f, i)) {
			read_around(f, i);
			f->k->refilled = MAX(f->k->refilled, fills + 1);
			fills++;
		}
		if (p->locked || (p->writing > 0 && (!p->there || store))) {
			while (p->locked ||
			    (p->writing > 0 && (!p->there || store)))
				await(f->k);
			lag(f->k, TASK_US);
		} else if (p->filled) {
			p->mapped = true;
			p->dirty |= store;
		}
	}
	return p;
}

bool
kernel_load(struct kfile *f, uint64_t off, uint32_t *v)
{
	const struct kpage *p = fault(f, off, false);

	if (p != NULL)
		memcpy(v, p->bytes + off % KERNEL_PAGE, sizeof(*v));
	return p != NULL;
}

bool
kernel_store(struct kfile *f, uint64_t off, uint32_t v)
{
	struct kpage *p = fault(f, off, true);

	if (p != NULL)
		memcpy(p->bytes + off % KERNEL_PAGE, &v, sizeof(v));
	return p != NULL;
}

/* System calls. */

uint32_t
kernel_read(struct kfile *f, uint64_t off)
{
	uint32_t v = 0;
	size_t got;

	flush_range(f, (unsigned)(off / KERNEL_PAGE), page_end(off + sizeof(v)),
	    true);
	lag(f->k, WAY_US);
	ATF_REQUIRE_EQ(0, gfs_read(f->ip, &v, sizeof(v), off, &got));
	return v;
}

static void
write_part(struct kfile *f, uint64_t off, const void *bytes, size_t len,
    bool append)
{
	struct mmap_lease_write pw = {
		.task = (uint32_t)(f - f->k->file),
		.w = { .buf = bytes, .len = len, .off = off, .append = append }
	};

	lag(f->k, TASK_US);
	ATF_REQUIRE_EQ(0, mmap_lease_write(f->pages, &pw));
	mmap_lease_replied(f->pages, &pw);
	lag(f->k, WAY_US);
}

void
kernel_write(struct kfile *f, uint64_t off, const void *bytes, size_t len,
    unsigned how)
{
	lock(f->k, &f->busy);
	f->in_write = true;
	if (how & KERNEL_AT_END)
		off = f->size;
	flush_range(f, (unsigned)(off / KERNEL_PAGE), page_end(off + len),
	    true);
	drop_range(f, (unsigned)(off / KERNEL_PAGE), page_end(off + len));
	for (size_t done = 0; done < len; done += KERNEL_PART)
		write_part(f, off + done, (const uint8_t *)bytes + done,
		    MIN(len - done, (size_t)KERNEL_PART),
		    (how & KERNEL_O_APPEND) != 0);
	f->size = MAX(f->size, off + len);
	f->in_write = false;
	unlock(f->k, &f->busy);
}

/* Returns the bytes of one request.  Sets *locked if the last page stays so. */
static size_t
copy_into_pages(struct kfile *f, uint64_t off, const uint8_t *bytes, size_t len,
    struct kpage **locked)
{
	struct kpage *p;
	size_t n, done;

	for (done = 0; done < len && *locked == NULL; done += n, off += n) {
		p = &f->page[off / KERNEL_PAGE];
		n = MIN(len - done, (size_t)(KERNEL_PAGE - off % KERNEL_PAGE));
		lock(f->k, &p->locked);
		memcpy(p->bytes + off % KERNEL_PAGE, bytes + done, n);
		p->there = true;
		p->filled |= n == KERNEL_PAGE;
		if (p->filled)
			unlock(f->k, &p->locked);
		else
			*locked = p;
	}
	return done;
}

static int
write_pages(struct kfile *f, struct mmap_lease_write *pw)
{
	struct gfs_write *w = &pw->w;
	struct kpage *locked = NULL;
	int error;

	w->len = copy_into_pages(f, w->off, w->buf, w->len, &locked);
	for (unsigned i = w->off / KERNEL_PAGE; i < page_end(w->off + w->len);
	     i++)
		await_written(f, i);
	lag(f->k, rnd_below(f->k->rnd, 8) == 0 ? 10 * TASK_US : WAY_US);
	error = mmap_lease_write(f->pages, pw);
	mmap_lease_replied(f->pages, pw);
	lag(f->k, WAY_US);
	if (locked != NULL) {
		locked->there = false;
		unlock(f->k, &locked->locked);
	}
	return error;
}

int
kernel_write_cached(struct kfile *f, uint64_t off, const void *bytes,
    size_t len, bool append)
{
	struct mmap_lease_write pw = { .cached = true };
	size_t done = 0;
	int error = 0;

	env_yield(f->k->env); /* the lock of a page is fair */
	lock(f->k, &f->busy);
	if (append)
		off = f->size;
	for (; error == 0 && done < len; done += pw.w.put) {
		pw.w = (struct gfs_write){ .buf = (const uint8_t *)bytes + done,
			.len = len - done,
			.off = off + done,
			.append = append };
		error = write_pages(f, &pw);
	}
	if (done > 0)
		f->size = MAX(f->size, off + done);
	unlock(f->k, &f->busy);
	return error;
}

void
kernel_map_direct(struct kfile *f)
{
	drop_range(f, 0, KERNEL_PAGES);
}

void
kernel_hold_copies(struct kfile *f)
{
	lock(f->k, &f->busy);
	f->holds = f->k->copies;
	env_sleep(f->k->env, rnd_below(f->k->rnd, SLOW_US / 4));
	f->holds = false;
	f->k->unread += f->held;
	f->held = 0;
	f->releases++;
	unlock(f->k, &f->busy);
}

void
kernel_flush(struct kfile *f)
{
	flush_range(f, rnd_below(f->k->rnd, 4), KERNEL_PAGES, false);
}

void
kernel_touch(struct kfile *f)
{
	struct stat st = { 0 };

	lock(f->k, &f->busy);
	ATF_REQUIRE_EQ(0, gfs_setattr(f->ip, &st, GFS_SET_MTIME_NOW));
	ATF_REQUIRE_EQ(0, gfs_getattr(f->ip, &st));
	mmap_lease_size_replied(f->ip, false);
	env_sleep(f->k->env, rnd_below(f->k->rnd, SLOW_US));
	for (uint64_t off = (uint64_t)st.st_size; off < f->size; off++)
		f->page[off / KERNEL_PAGE].bytes[off % KERNEL_PAGE] = 0;
	f->size = (uint64_t)st.st_size;
	unlock(f->k, &f->busy);
}

uint64_t
kernel_end(struct kfile *f)
{
	struct stat st;
	uint64_t size;

	lock(f->k, &f->busy);
	ATF_REQUIRE_EQ(0, gfs_getattr(f->ip, &st));
	(void)mmap_lease_size(f->pages);
	size = f->size;
	unlock(f->k, &f->busy);
	return size;
}

void
kernel_open(struct kfile *f, bool writer)
{
	struct kernel *k = f->k;
	bool keeps;

	ATF_REQUIRE_EQ(0, gfs_opened(f->ip));
	f->opens++;
	if (f->pages == NULL)
		f->pages = mmap_lease_new(k->env, f->ip, &k->ops, k,
		    (uint64_t)(f - k->file));
	ATF_REQUIRE(f->pages != NULL);
	ATF_REQUIRE_EQ(0, mmap_lease_opened(f->pages));
	if (writer)
		ATF_REQUIRE_EQ(0,
		    mmap_lease_open_writer(f->pages,
			k->caches ? WRITER_CACHED : WRITER_MAPS));
	keeps = mmap_lease_keep(f->pages, 0);
	lag(k, TASK_US);
	if (!keeps)
		drop_range(f, 0, KERNEL_PAGES);
}

/* Also unmaps the file. */
void
kernel_close(struct kfile *f, bool writer)
{
	if (writer) {
		flush_range(f, 0, KERNEL_PAGES, true);
		mmap_lease_close_writer(f->pages,
		    f->k->caches ? WRITER_CACHED : WRITER_MAPS);
	}
	gfs_closed(f->ip);
	f->opens--;
	f->pins++;
	unpin(f);
}

void
kernel_start(struct kernel *k, struct gfs *fs, struct rnd *rnd, bool copies)
{
	static const struct gfs_loss loss = { ignore, ignore, recall };
	struct ginode *root = gfs_root(fs);
	struct stat st;
	char name[8];

	*k = (struct kernel){ .env = vol_env(),
		.rnd = rnd,
		.copies = copies,
		.ops = { drop, grow, settle, copies ? barrier : NULL,
		    call_waits, task, pin, .page = KERNEL_PAGE,
		    .drop_unlocked = drop_unlocked } };
	waitq_init(&k->wq);
	gfs_on_loss(fs, &loss, k);
	for (unsigned i = 0; i < KERNEL_FILES; i++) {
		(void)snprintf(name, sizeof(name), "%u", i);
		k->file[i].k = k;
		ATF_REQUIRE_EQ(0, gfs_lookup(root, name, &k->file[i].ip));
		ATF_REQUIRE_EQ(0, gfs_getattr(k->file[i].ip, &st));
		k->file[i].size = (uint64_t)st.st_size;
	}
	gfs_iput(root);
}

void
kernel_stop(struct kernel *k, struct gfs *fs)
{
	for (unsigned i = 0; i < KERNEL_FILES; i++) {
		while (k->file[i].pins > 0)
			await(k);
		gfs_iput(k->file[i].ip);
	}
	gfs_on_loss(fs, NULL, NULL);
}
