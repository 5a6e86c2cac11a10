/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A helper process reads /proc for each request, because that can block.  It
 * reports paths only on cluster volumes, whatever the engine asks for.
 */

#include <sys/wait.h>

#include <signal.h>
#include <unistd.h>

#include "base/log.h"
#include "process/helper.h"
#include "core/common/cell.h"
#include "host/procfs.h"
#include "ipc/shares.h"
#include "lock_program.h"
#include "nfs_clients.h"

enum {
	HELPERS_MAX = 4, /* for each question */
	TIMEOUT_S = 3,
	ROW_BYTES = 2048,
	COMMAND_SIZE = 32
};

struct lookup {
	struct ipc *helper; /* NULL: this entry is free */
	pid_t helper_pid;
	struct ipc *(*engine)(void);
	uint64_t client;
	uint32_t msgid;
	bool expires; /* SHOW_EXPIRE */
	bool answered;
	unsigned long long pid, inode; /* inode 0: no file */
	char dir[256];		       /* of the volume */
};

static struct lookup lookups[HELPERS_MAX], expiries[HELPERS_MAX];

/* The helper. */

struct search {
	dev_t dev;
	uint64_t inode;
	char path[PATH_MAX]; /* of the open file */
};

static bool
is_file(void *arg, const struct procfs_file *f)
{
	struct search *s = arg;
	ssize_t n;

	if (f->dev != s->dev || f->ino != s->inode ||
	    (n = readlink(f->link, s->path, sizeof(s->path) - 1)) == -1)
		return false;
	s->path[n] = '\0';
	return true;
}

/* A lock outlives its process in those that inherited the descriptor. */
static void
find_openers(struct search *s, char *openers, size_t size)
{
	char command[COMMAND_SIZE], one[64];
	DIR *d = opendir("/proc");
	pid_t pid;

	while ((pid = procfs_next_pid(d)) != 0) {
		if (!procfs_uses(pid, USES_FDS, is_file, s))
			continue;
		(void)procfs_command(pid, command, sizeof(command));
		snprintf(one, sizeof(one), "%s%s (pid %d)",
		    openers[0] == '\0' ? "" : ", ", command, (int)pid);
		if (strlen(openers) + strlen(one) >= size)
			break;
		strlcat(openers, one, size);
	}
	if (d != NULL)
		closedir(d);
}

/* Cuts a long path at the front, because its end matters more. */
static const char *
shorten_path(char *path)
{
	size_t len = strlen(path);

	return len <= ROW_TEXT_MAX ? path :
				     memset(path + len - ROW_TEXT_MAX, '.', 3);
}

static void
run_lookup(struct loop *loop, int fd, const void *arg)
{
	static const struct ipc_ops no_ops;
	const struct lookup *l = arg;
	const pid_t pid = l->pid == 0 || l->pid > INT_MAX ? -1 : (pid_t)l->pid;
	char command[COMMAND_SIZE], openers[ROW_TEXT_MAX + 1] = "";
	struct ipc *parent = ipc_new(loop, fd, ROW_BYTES, &no_ops, NULL);
	struct search s = { .inode = l->inode };
	struct procfs_volume v;
	struct wbuf w;

	signal(SIGALRM, SIG_DFL);
	alarm(TIMEOUT_S);
	(void)procfs_command(pid, command, sizeof(command));
	if (l->inode != 0 &&
	    procfs_find_volume(l->dir, VOLUME_FUSE | VOLUME_KERNEL, &v)) {
		s.dev = v.dev;
		if (!procfs_uses(pid, USES_FDS, is_file, &s)) {
			/* The pid may have been reused. */
			command[0] = '\0';
			find_openers(&s, openers, sizeof(openers));
		}
	}
	const char *path = shorten_path(s.path);
	const struct cell row[] = { { "pid", NUM(l->pid) },
		{ "command", STR_OR_NULL(command) },
		{ "path", STR_OR_NULL(path) },
		{ "open_in", STR_OR_NULL(openers) } };

	wbuf_init(&w, ROW_BYTES);
	cell_put_reload_row(&w, l->client, l->msgid, row, NITEMS(row));
	_exit(w.err ||
	    ipc_send(parent, M_RELOAD_ROW, 0, w.data, w.len, -1) == -1);
}

/* Sends a row only if a client was expired. */
static void
run_expiry(struct loop *loop, int fd, const void *arg)
{
	static const struct ipc_ops no_ops;
	const struct lookup *l = arg;
	const struct cell row[] = { { "inode", NUM(l->inode) } };
	struct ipc *parent = ipc_new(loop, fd, ROW_BYTES, &no_ops, NULL);
	struct procfs_volume v;
	struct wbuf w;

	signal(SIGALRM, SIG_DFL);
	alarm(TIMEOUT_S);
	if (!procfs_find_volume(l->dir, VOLUME_GFS, &v) ||
	    !nfs_expire_holder(v.dev, l->inode))
		_exit(0);
	wbuf_init(&w, ROW_BYTES);
	cell_put_reload_row(&w, l->client, l->msgid, row, NITEMS(row));
	_exit(w.err ||
	    ipc_send(parent, M_RELOAD_ROW, 0, w.data, w.len, -1) == -1);
}

/* The parent. */

static void
send_engine(const struct lookup *l, uint32_t type, const void *data, size_t len)
{
	if (l->engine() != NULL)
		(void)ipc_send(l->engine(), type, 0, data, len, -1);
}

static void
finish_lookup(const struct lookup *l, const char *why_not)
{
	struct wbuf w;

	wbuf_init(&w, 256);
	wbuf_u64(&w, l->client);
	wbuf_u32(&w, l->msgid);
	wbuf_u8(&w, l->answered);
	wbuf_str(&w, l->answered ? "1 rows" : why_not);
	send_engine(l, M_RELOADED, w.data, w.len);
	wbuf_free(&w);
}

static void
helper_message(void *arg, const struct msg *m)
{
	struct lookup *l = arg;

	l->answered = true;
	send_engine(l, M_RELOAD_ROW, m->data, m->len);
}

/* The channel closes only when the helper exits. */
static void
helper_ended(void *arg, int error)
{
	struct lookup *l = arg;

	(void)error;
	kill(l->helper_pid, SIGKILL);
	(void)waitpid(l->helper_pid, NULL, 0);
	if (l->expires && l->answered)
		log_info("%s: an NFS client was expired, because its lease had "
			 "run out and its lock on inode %llu was wanted",
		    l->dir, l->inode);
	finish_lookup(l,
	    l->expires ? "no NFS client was expired" :
			 "reading /proc took too long");
	ipc_free(l->helper);
	l->helper = NULL;
}

/* "PID INODE DIR" */
static bool
parse_lookup(char *arg, struct lookup *l)
{
	char *rest;

	l->pid = strtoull(arg, &rest, 10);
	l->inode = strtoull(rest, &rest, 10);
	return *rest == ' ' &&
	    strlcpy(l->dir, rest + 1, sizeof(l->dir)) < sizeof(l->dir);
}

bool
lock_program_message(struct loop *loop, struct ipc *(*engine)(void),
    const struct msg *m)
{
	static const struct ipc_ops ops = { .message = helper_message,
		.lost = helper_ended };
	struct lookup asked = { .engine = engine }, *l, *end;
	char what[32], arg[512];
	struct rbuf r;
	int fd = -1;

	if (m->type != M_RELOAD)
		return false;
	rbuf_init(&r, m->data, m->len);
	asked.client = rbuf_u64(&r);
	asked.msgid = rbuf_u32(&r);
	(void)rbuf_u8(&r);
	rbuf_str(&r, what, sizeof(what));
	rbuf_str(&r, arg, sizeof(arg));
	asked.expires = !r.err && strcmp(what, SHOW_EXPIRE) == 0;
	if (r.err || (!asked.expires && strcmp(what, SHOW_PROGRAM) != 0))
		return false;
	l = asked.expires ? expiries : lookups;
	end = l + HELPERS_MAX;
	while (l < end && l->helper != NULL)
		l++;
	if (l < end && parse_lookup(arg, &asked))
		fd = helper_start("lock program",
		    asked.expires ? run_expiry : run_lookup, &asked,
		    &asked.helper_pid);
	if (fd == -1) {
		finish_lookup(&asked,
		    "too many lookups in /proc are running: try again later");
		return true;
	}
	*l = asked;
	l->helper = ipc_new(loop, fd, ROW_BYTES, &ops, l);
	return true;
}
