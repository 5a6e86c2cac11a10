/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/wait.h>

#include <errno.h>
#include <signal.h>
#include <unistd.h>

#include "base/log.h"
#include "ipc/proto.h"
#include "supervise.h"

#define BACKOFF_FIRST_US UINT64_C(1000000)
#define BACKOFF_LAST_US	 UINT64_C(30000000)
#define STEADY_US	 UINT64_C(60000000) /* a longer run resets crashes */
#define ABANDONED_MAX	 8		    /* older ones are killed */

struct abandoned {
	LIST_ENTRY(abandoned) entry;
	pid_t pid;
};

static TAILQ_HEAD(, supervised) children = TAILQ_HEAD_INITIALIZER(children);

void
supervise_init(struct supervised *s, struct loop *loop,
    const struct supervise_row *row, void *arg)
{
	*s = (struct supervised){ .row = row, .arg = arg, .loop = loop };
	s->timer = loop_timer_new(loop, row->start, arg);
	TAILQ_INSERT_TAIL(&children, s, entry);
}

static void
reap_abandoned(struct supervised *s, int flags)
{
	struct abandoned *a, *next;

	LIST_FOREACH_SAFE(a, &s->abandoned, entry, next) {
		if (waitpid(a->pid, NULL, flags) == 0)
			continue;
		LIST_REMOVE(a, entry);
		free(a);
	}
}

void
supervise_free(struct supervised *s)
{
	struct abandoned *a, *next;

	LIST_FOREACH_SAFE(a, &s->abandoned, entry, next)
		free(a);
	supervise_close(s);
	loop_timer_free(s->timer);
	TAILQ_REMOVE(&children, s, entry);
}

/*
 * The first restart is immediate: a new engine shows the other nodes that its
 * mounts are gone, before they time out and power off the machine.
 */
uint64_t
supervise_backoff(struct supervised *s)
{
	uint64_t wait = BACKOFF_FIRST_US, i;

	if (clock_boot_us() - s->started > STEADY_US)
		s->crashes = 0;
	if (++s->crashes == 1)
		return 0;
	for (i = 2; i < s->crashes && wait < BACKOFF_LAST_US; i++)
		wait *= 2;
	return MIN(wait, BACKOFF_LAST_US);
}

void
supervise_restart(struct supervised *s)
{
	loop_timer_set(s->timer, supervise_backoff(s));
}

static void
report_exit(struct supervised *s)
{
	char how[128];

	if (!s->running || s->pid != 0 ||
	    (s->row->channel == CHANNEL_VITAL && s->ipc != NULL))
		return;
	s->running = false;
	supervise_close(s);
	proc_ended(s->status, how, sizeof(how));
	if (s->row->exited != NULL) {
		s->row->exited(s->arg, how);
		return;
	}
	log_warnx("%s: %s", s->row->name, how);
	supervise_restart(s);
}

/* Callbacks run last, so that each of them sees all exits. */
void
supervise_reap(void)
{
	struct supervised *s;

	TAILQ_FOREACH(s, &children, entry) {
		reap_abandoned(s, WNOHANG);
		if (s->pid != 0 &&
		    waitpid(s->pid, &s->status, WNOHANG) == s->pid)
			s->pid = 0;
	}
	TAILQ_FOREACH(s, &children, entry)
		report_exit(s);
}

static void
on_child_message(void *arg, const struct msg *m)
{
	struct supervised *s = arg;
	const struct supervise_row *row = s->row;

	if (m->fd != -1 && (row->fd_type == 0 || m->type != row->fd_type))
		close(m->fd);
	if (row->message == NULL || !row->message(s->arg, m))
		log_warnx("%s: unexpected message %u", row->name, m->type);
}

static void
on_channel_lost(void *arg, int error)
{
	struct supervised *s = arg;

	if (error != 0 && s->row->channel != CHANNEL_OPTIONAL)
		supervise_signal(s, SIGKILL);
	if (s->row->channel != CHANNEL_VITAL)
		return;
	if (error != 0)
		log_warnx("%s: its channel is broken", s->row->name);
	supervise_close(s);
	report_exit(s);
}

static const struct ipc_ops ops = { .message = on_child_message,
	.lost = on_channel_lost };

bool
supervise_adopt(struct supervised *s, pid_t pid, int fd)
{
	if (pid == -1) {
		log_warn("%s: cannot be started", s->row->name);
		loop_timer_set(s->timer, SUPERVISE_RETRY_US);
		return false;
	}
	s->pid = pid;
	s->running = true;
	s->started = clock_boot_us();
	if (fd != -1)
		s->ipc = ipc_new(s->loop, fd, PARENT_QUEUE, &ops, s);
	return true;
}

bool
supervise_spawn(struct supervised *s, const struct proc_opts *opts)
{
	int fd = -1;
	pid_t pid = proc_spawn(s->row->role, opts, &fd);

	return supervise_adopt(s, pid, fd);
}

void
supervise_signal(struct supervised *s, int signo)
{
	if (s->pid != 0)
		kill(s->pid, signo);
}

void
supervise_close(struct supervised *s)
{
	ipc_free(s->ipc);
	s->ipc = NULL;
}

/* Kills all but the newest few. */
static void
kill_abandoned(struct supervised *s, unsigned spared)
{
	struct abandoned *a;
	unsigned n = 0;

	LIST_FOREACH(a, &s->abandoned, entry)
		if (++n > spared)
			kill(a->pid, SIGKILL);
}

void
supervise_abandon(struct supervised *s)
{
	struct abandoned *a;

	supervise_close(s);
	s->running = false;
	if (s->pid == 0)
		return;
	a = calloc(1, sizeof(*a));
	if (a == NULL)
		fatal("%s", s->row->name);
	a->pid = s->pid;
	s->pid = 0;
	LIST_INSERT_HEAD(&s->abandoned, a, entry);
	kill_abandoned(s, ABANDONED_MAX);
}

void
supervise_kill_wait(struct supervised *s)
{
	supervise_abandon(s);
	kill_abandoned(s, 0);
	reap_abandoned(s, 0);
}

bool
supervise_send(struct supervised *s, uint32_t type, const void *data,
    size_t len, int fd)
{
	if (s->ipc == NULL) {
		if (fd != -1)
			close(fd);
		return false;
	}
	if (ipc_send(s->ipc, type, 0, data, len, fd) == 0)
		return true;
	if (errno == EPIPE) /* the exit is logged instead */
		return false;
	log_warn("%s: cannot send message %u", s->row->name, type);
	if (s->row->channel == CHANNEL_VITAL)
		supervise_signal(s, SIGKILL);
	return false;
}

bool
supervise_send_buf(struct supervised *s, uint32_t type, struct wbuf *w, int fd)
{
	bool sent = supervise_send(s, type, w->data, w->len, fd);

	if (w->len > 0)
		explicit_bzero(w->data, w->len);
	wbuf_free(w);
	return sent;
}

bool
supervise_send_keys(struct supervised *s, const struct keyring *keys)
{
	struct wbuf w;

	wbuf_init(&w, KEYRING_ENCODED);
	keyring_put(&w, keys);
	return supervise_send_buf(s, M_KEY, &w, -1);
}
