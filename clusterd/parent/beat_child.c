/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Invariants:
 *   K1  of the processes that have the keys of an incarnation each is told how many
 *       there were before it: its counters begin behind theirs (B1 of core/beat.c);
 *   K2  a process that was told the end of its engine is on its way out; it
 *       is waited for, but nothing waits for it.
 */

#include <sys/mman.h>

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "base/compat_linux.h"
#include "beat_child.h"
#include "core/link/seal.h"
#include "base/log.h"
#include "ipc/proto.h"
#include "process/supervise.h"

struct beat_child {
	struct supervised proc;
	const struct parent_setup *set;

	/* For the next process, if this one ends before the engine. */
	pid_t engine; /* 0: it has ended */
	uint64_t incarnation;
	int page, links[CONF_LINKS_MAX]; /* -1: none */
	uint32_t before;		 /* processes of this incarnation */
};

static void spawn(void *);

static void
exited(void *arg, const char *how)
{
	struct beat_child *b = arg;

	log_warnx("beat: %s: the process is started again", how);
	supervise_restart(&b->proc);
}

static const struct supervise_row row = { .name = "beat",
	.role = ROLE_BEAT,
	.start = spawn,
	.exited = exited };

struct beat_child *
beat_child_new(struct loop *loop, const struct parent_setup *set)
{
	struct beat_child *b = calloc(1, sizeof(*b));
	unsigned i;

	if (b == NULL)
		fatal("beat");
	b->set = set;
	b->page = -1;
	for (i = 0; i < CONF_LINKS_MAX; i++)
		b->links[i] = -1;
	supervise_init(&b->proc, loop, &row, b);
	return b;
}

static void
keep(int *kept, int fd)
{
	if (*kept != -1)
		close(*kept);
	*kept = fd;
}

/* The engine has ended, or another one begins. */
static void
forget(struct beat_child *b)
{
	unsigned i;

	loop_timer_stop(b->proc.timer);
	b->engine = 0;
	b->before = 0;
	keep(&b->page, -1);
	for (i = 0; i < CONF_LINKS_MAX; i++)
		keep(&b->links[i], -1);
}

void
beat_child_free(struct beat_child *b)
{
	forget(b);
	supervise_kill_wait(&b->proc);
	supervise_free(&b->proc);
	free(b);
}

/* One of our descriptors, which we keep. */
static bool
tell_copy(struct beat_child *b, uint32_t type, const void *data, size_t len,
    int fd)
{
	int copy = fcntl(fd, F_DUPFD_CLOEXEC, 0);

	if (copy == -1)
		log_warn("beat: cannot send message %u", type);
	return copy != -1 && supervise_send(&b->proc, type, data, len, copy);
}

static bool
tell_start(struct beat_child *b)
{
	struct wbuf w;

	wbuf_init(&w, 64);
	wbuf_u16(&w, b->set->self);
	wbuf_u64(&w, b->incarnation);
	wbuf_u32(&w, b->before++);
	return supervise_send_buf(&b->proc, M_BEAT_START, &w, -1);
}

bool
beat_child_keys(struct beat_child *b)
{
	const struct keyring *ring = &b->set->keys;
	struct seal_key key;
	struct wbuf w;
	unsigned i;

	wbuf_init(&w, KEYRING_ENCODED);
	wbuf_u8(&w, (uint8_t)ring->n);
	for (i = 0; i < ring->n; i++) {
		seal_derive(&key, ring->k[i].key, SEAL_BEAT, b->set->self,
		    b->incarnation);
		wbuf_u8(&w, ring->k[i].gen);
		wbuf_bytes(&w, key.key, sizeof(key.key));
	}
	seal_forget(&key);
	return supervise_send_buf(&b->proc, M_BEAT_KEYS, &w, -1);
}

/* Two descriptors of one page of shared memory. */
static int
make_page(int fds[2])
{
	fds[0] = memfd_create("beat", MFD_CLOEXEC);
	if (fds[0] == -1)
		return -1;
	fds[1] = -1;
	if (ftruncate(fds[0], sizeof(struct beat_page)) == 0)
		fds[1] = fcntl(fds[0], F_DUPFD_CLOEXEC, 0);
	if (fds[1] != -1)
		return 0;
	close(fds[0]);
	return -1;
}

static void
tell_link(struct beat_child *b, unsigned link)
{
	uint8_t number = (uint8_t)link;

	if (b->links[link] != -1)
		tell_copy(b, M_LINK_FD, &number, 1, b->links[link]);
}

/* A process for the engine that runs. */
static void
spawn(void *arg)
{
	struct beat_child *b = arg;
	unsigned link;
	int fd;

	if (!supervise_spawn(&b->proc, &b->set->opts))
		return;
	if (conf_deliver(b->proc.ipc, b->set->conf, false) == -1)
		log_warn("beat: the configuration cannot be sent");
	else if (tell_copy(b, M_PAGE_FD, NULL, 0, b->page) && tell_start(b))
		beat_child_keys(b);
	/* Without it the end of the parent looks like silence. */
	fd = pidfd_open(b->engine, 0);
	if (fd == -1 || !supervise_send(&b->proc, M_ENGINE_FD, NULL, 0, fd))
		log_warn("beat: the process cannot watch the engine");
	for (link = 0; link < CONF_LINKS_MAX; link++)
		tell_link(b, link);
}

void
beat_child_conf(struct beat_child *b, const struct conf *old)
{
	const struct conf *now = b->set->conf;
	unsigned i;

	if (memcmp(old->nodes, now->nodes, sizeof(now->nodes)) == 0 &&
	    old->heartbeat_us == now->heartbeat_us)
		return;
	for (i = now->nlinks; i < CONF_LINKS_MAX; i++)
		keep(&b->links[i], -1);
	if (b->proc.pid == 0)
		return;
	/* It must not take the end of its channel for that of the parent. */
	supervise_signal(&b->proc, SIGKILL);
	supervise_abandon(&b->proc);
	spawn(b);
}

int
beat_child_start(struct beat_child *b, uint64_t incarnation, pid_t engine)
{
	int page[2];

	supervise_abandon(&b->proc);
	forget(b);
	if (make_page(page) == -1) {
		log_warn("beat: no shared memory");
		return -1;
	}
	b->incarnation = incarnation;
	b->engine = engine;
	b->page = page[0];
	spawn(b);
	return page[1];
}

void
beat_child_link(struct beat_child *b, unsigned link, int fd)
{
	if (b->engine == 0)
		return;
	keep(&b->links[link], fcntl(fd, F_DUPFD_CLOEXEC, 0));
	tell_link(b, link);
}

void
beat_child_ended(struct beat_child *b, enum wire_end how, uint32_t number)
{
	struct wbuf w;

	forget(b);
	if (b->proc.ipc == NULL)
		return;
	wbuf_init(&w, 16);
	wbuf_u8(&w, (uint8_t)how);
	wbuf_u32(&w, number);
	supervise_send_buf(&b->proc, M_ENGINE_ENDED, &w, -1);
	ipc_drain(b->proc.ipc, 100);
	supervise_abandon(&b->proc);
}
