/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * An agent, and a heuristic, is somebody else's program: it may hang, flood,
 * ignore signals, and leave children behind.  One that is left behind may switch
 * off a node long after that has come back.
 *
 * So between us and the agent stands a keeper, a process of ours that inherits
 * whatever leaves the agent's session, and kills all of it when the agent has
 * ended, when it is told to, and when we are gone, however we went:
 *
 *	we --ASK_TERM, ASK_KILL, end of file--> keeper --signals--> agent, its own
 *	we <--struct reaper_status, then its end---- keeper
 *
 * Should somebody kill the keeper, we inherit the rest (run_end_strays()), and
 * where there are control groups the agent's is killed with all in it.  What
 * the kernel does not let go, as it waits for a disk, is killed, but not waited
 * for: it does nothing any more.
 */

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/compat_linux.h"
#include "host/cgroup.h"
#include "run.h"
#include "run_reaper.h"
#include "tail.h"

#define KILLED_US UINT64_C(250000)

enum {
	READ_TURN = 65536, /* bytes read before others have a turn */
	FREE_MS = 1000	   /* given to a keeper that has to end */
};

/* One of its descriptors for output. */
struct heard {
	int fd;
	struct loop_io *io;
	struct tail tail;
	void (*listener)(void *, const char *, size_t);
	void *arg;
};

struct run {
	struct loop *loop;
	pid_t pid; /* of its keeper */
	int pidfd, in, ctl;
	struct loop_io *end_io, *in_io, *status_io;
	struct loop_timer *limit;
	bool timeout, killed, ended;
	bool told; /* word is what it has said */
	struct reaper_status word;
	uint8_t *input; /* what the agent has not read yet */
	size_t len, off;
	bool held; /* ... and does not see the end of */
	struct group group;
	bool apart;
	struct heard out, err; /* err: only if they are apart */
	void (*done)(void *, const struct run_result *);
	void *arg;
};

static const char *const folders[] = { "/usr/sbin", "/usr/local/sbin",
	"/usr/libexec/clusterd" };

static bool
usable(const char *path, char *why, size_t whysize)
{
	struct stat st;

	if (stat(path, &st) == -1) {
		snprintf(why, whysize, "%s: %s", path, strerror(errno));
		return false;
	}
	if (!S_ISREG(st.st_mode)) {
		snprintf(why, whysize, "%s: not a regular file", path);
		return false;
	}
	if (st.st_uid != 0 || (st.st_mode & (S_IWGRP | S_IWOTH)) != 0) {
		snprintf(why, whysize,
		    "%s: must belong to root and be writable only by root",
		    path);
		return false;
	}
	if ((st.st_mode & S_IXUSR) == 0) {
		snprintf(why, whysize, "%s: not executable", path);
		return false;
	}
	return true;
}

bool
run_find(const char *agent, char *path, size_t size, char *why, size_t whysize)
{
	size_t i;

	if (agent[0] == '/') {
		if (strlcpy(path, agent, size) < size)
			return usable(path, why, whysize);
		snprintf(why, whysize, "the agent's path is too long");
		return false;
	}
	if (strchr(agent, '/') != NULL) {
		snprintf(why, whysize,
		    "%s: neither a name nor an absolute "
		    "path",
		    agent);
		return false;
	}
	for (i = 0; i < NITEMS(folders); i++) {
		snprintf(path, size, "%s/%s", folders[i], agent);
		if (access(path, F_OK) == 0)
			return usable(path, why, whysize);
	}
	snprintf(why, whysize, "%s: there is no such agent in %s", agent,
	    folders[0]);
	return false;
}

/* --- our side ---------------------------------------------------------------- */

static void
input_close(struct run *r)
{
	loop_io_free(r->in_io);
	r->in_io = NULL;
	/* Passwords were among these lines. */
	freezero(r->input, r->len);
	r->input = NULL;
	if (r->in != -1 && !r->held) {
		close(r->in);
		r->in = -1;
	}
}

static void
input_ready(void *arg, unsigned what)
{
	struct run *r = arg;
	ssize_t n;

	n = write(r->in, r->input + r->off, r->len - r->off);
	if (n == -1 && (errno == EAGAIN || errno == EINTR))
		return;
	if (n > 0)
		r->off += (size_t)n;
	/* An agent that does not read its input is free not to. */
	if (n == -1 || r->off == r->len)
		input_close(r);
}

static void
heard_close(struct heard *h)
{
	loop_io_free(h->io);
	h->io = NULL;
	if (h->fd != -1)
		close(h->fd);
	h->fd = -1;
}

/* Reads a bounded amount; a flood must not hold up the time limit. */
static void
output_ready(void *arg, unsigned what)
{
	struct heard *h = arg;
	char chunk[4096];
	size_t total = 0;
	ssize_t n;

	while (total < READ_TURN) {
		n = read(h->fd, chunk, sizeof(chunk));
		if (n == -1 && errno == EINTR)
			continue;
		if (n == -1 && errno == EAGAIN)
			return;
		if (n <= 0) {
			heard_close(h);
			return;
		}
		tail_add(&h->tail, chunk, (size_t)n);
		if (h->listener != NULL)
			h->listener(h->arg, chunk, (size_t)n);
		total += (size_t)n;
	}
}

/* What is in the pipe by now; a child may hold it open for ever. */
static void
heard_end(struct heard *h)
{
	if (h->fd != -1)
		output_ready(h, LOOP_READ);
	heard_close(h);
}

/* Has the agent ended, as far as its keeper has said? */
static bool
told(struct run *r)
{
	if (!r->told)
		r->told = recv(r->ctl, &r->word, sizeof(r->word),
			      MSG_DONTWAIT) == sizeof(r->word);
	return r->told;
}

static void
finish(struct run *r)
{
	struct run_result res = { .timeout = r->timeout };
	siginfo_t si;

	(void)waitid(P_PIDFD, (id_t)r->pidfd, &si, WEXITED | WNOHANG);
	/* Without a word the keeper itself was killed, or the agent cannot be. */
	if (!told(r)) {
		r->word.code = CLD_KILLED;
		r->word.status = SIGKILL;
	}
	r->ended = true;
	res.signaled = r->word.code != CLD_EXITED;
	res.code = r->word.status;
	heard_end(&r->out);
	heard_end(&r->err);
	r->held = false;
	input_close(r);
	cgroup_end(&r->group);
	loop_io_free(r->end_io);
	r->end_io = NULL;
	loop_timer_stop(r->limit);
	res.quiet = r->out.tail.len == 0;
	tail_line(r->apart ? &r->err.tail : &r->out.tail, res.last,
	    sizeof(res.last));
	res.out = r->out.tail.data;
	res.outlen = r->out.tail.len;
	res.cut = r->out.tail.cut;
	r->done(r->arg, &res);
}

static void
agent_ended(void *arg, unsigned what)
{
	finish(arg);
}

/* The keeper also waits for killed children, but the result need not. */
static void
status_ready(void *arg, unsigned what)
{
	struct run *r = arg;

	loop_io_free(r->status_io);
	r->status_io = NULL;
	if (told(r) && !r->timeout && !r->ended)
		loop_timer_set(r->limit, KILLED_US);
}

static void
ask(const struct run *r, enum reaper_request what)
{
	uint8_t byte = (uint8_t)what;

	(void)send(r->ctl, &byte, sizeof(byte), MSG_DONTWAIT | MSG_NOSIGNAL);
}

static void
limit_reached(void *arg)
{
	struct run *r = arg;

	/* It has ended in time, and only what it left behind does not. */
	if (r->killed || (!r->timeout && told(r))) {
		finish(r);
		return;
	}
	ask(r, r->timeout ? ASK_KILL : ASK_TERM);
	r->killed = r->timeout;
	r->timeout = true;
	/* What is killed and lives on waits for a disk: nobody waits for that. */
	loop_timer_set(r->limit, r->killed ? KILLED_US : RUN_GRACE_US);
}

static void
close_fd(int fd)
{
	if (fd != -1)
		close(fd);
}

static int
pipe_new(int fds[2], int ours)
{
	int flags;

	if (pipe2(fds, O_CLOEXEC) == -1)
		return -1;
	flags = fcntl(fds[ours], F_GETFL);
	if (flags != -1 && fcntl(fds[ours], F_SETFL, flags | O_NONBLOCK) != -1)
		return 0;
	close(fds[0]);
	close(fds[1]);
	fds[0] = fds[1] = -1;
	return -1;
}

/* 0, or -1 with errno: nothing is left running. */
static int
launch(struct run *r, const struct run_what *what)
{
	struct reaper_args k;
	int in[2] = { -1, -1 }, out[2] = { -1, -1 }, err[2] = { -1, -1 },
	    ctl[2] = { -1, -1 }, saved;

	if (pipe_new(in, 1) == -1 || pipe_new(out, 0) == -1 ||
	    (r->apart && pipe_new(err, 0) == -1) ||
	    socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ctl) == -1)
		r->pid = -1;
	else
		r->pid = fork();
	if (r->pid == 0) {
		k = (struct reaper_args){ what->argv, what->user, in[0], out[1],
			r->apart ? err[1] : out[1], ctl[1], r->group.procs,
			r->group.kill, what->urgent, what->detaches };
		run_reaper(&k);
	}
	saved = errno;
	close_fd(in[0]);
	close_fd(out[1]);
	close_fd(err[1]);
	close_fd(ctl[1]);
	r->in = in[1];
	r->out.fd = out[0];
	r->err.fd = err[0];
	r->ctl = ctl[0];
	if (r->pid != -1) {
		r->pidfd = pidfd_open(r->pid, 0);
		saved = errno;
	}
	errno = saved;
	return r->pidfd == -1 ? -1 : 0;
}

static bool
copy_input(struct run *r, const struct run_what *what)
{
	r->input = calloc(1, what->len + 1);
	if (r->input == NULL)
		return false;
	memcpy(r->input, what->input, what->len);
	r->len = what->len;
	return true;
}

struct run *
run_start(struct loop *loop, const struct run_what *what,
    void (*done)(void *, const struct run_result *), void *arg)
{
	struct run *r = calloc(1, sizeof(*r));
	int saved;

	if (r == NULL)
		return NULL;
	r->loop = loop;
	r->pid = -1;
	r->pidfd = r->in = r->out.fd = r->err.fd = r->ctl = -1;
	r->apart = what->apart;
	r->held = what->held;
	r->group = (struct group){ .procs = -1, .kill = -1 };
	if (what->group)
		cgroup_new(&r->group);
	r->done = done;
	r->arg = arg;
	r->limit = loop_timer_new(loop, limit_reached, r);
	if (!tail_init(&r->out.tail, what->keep == 0 ? RUN_TAIL : what->keep) ||
	    !tail_init(&r->err.tail, RUN_TAIL) || !copy_input(r, what) ||
	    launch(r, what) == -1)
		goto fail;
	r->end_io = loop_io_new(loop, r->pidfd, LOOP_READ, agent_ended, r);
	if (what->leaves_reads)
		r->status_io =
		    loop_io_new(loop, r->ctl, LOOP_READ, status_ready, r);
	r->in_io = loop_io_new(loop, r->in, LOOP_WRITE, input_ready, r);
	r->out.io =
	    loop_io_new(loop, r->out.fd, LOOP_READ, output_ready, &r->out);
	if (r->apart)
		r->err.io = loop_io_new(loop, r->err.fd, LOOP_READ,
		    output_ready, &r->err);
	if (!r->held)
		loop_timer_set(r->limit, what->timeout_us);
	return r;
fail:
	saved = errno;
	run_free(r);
	errno = saved;
	return NULL;
}

struct run *
run_new(struct loop *loop, const char *const *argv, const void *input,
    size_t len, uint64_t timeout_us,
    void (*done)(void *, const struct run_result *), void *arg)
{
	struct run_what what = { .argv = argv,
		.input = input,
		.len = len,
		.timeout_us = timeout_us };

	return run_start(loop, &what, done, arg);
}

bool
run_give(struct run *r, const void *input, size_t len,
    void (*done)(void *, const struct run_result *), void *arg)
{
	size_t left = r->input == NULL ? 0 : r->len - r->off;
	uint8_t *all = told(r) ? NULL : calloc(1, left + len + 1);

	if (all == NULL)
		return false;
	if (left > 0)
		memcpy(all, r->input + r->off, left);
	memcpy(all + left, input, len);
	/* That closes nothing, as the run is held. */
	input_close(r);
	r->input = all;
	r->len = left + len;
	r->off = 0;
	r->in_io = loop_io_new(r->loop, r->in, LOOP_WRITE, input_ready, r);
	r->done = done;
	r->arg = arg;
	return true;
}

void
run_listen(struct run *r, void (*fn)(void *, const char *, size_t), void *arg)
{
	r->out.listener = fn;
	r->out.arg = arg;
}

void
run_go(struct run *r, uint64_t timeout_us)
{
	r->held = false;
	if (r->input == NULL)
		input_close(r);
	loop_timer_set(r->limit, timeout_us);
}

void
run_stop(struct run *r)
{
	if (!r->timeout)
		loop_timer_set(r->limit, 0);
}

/* The end of the channel is the order to kill all. */
static void
end_keeper(struct run *r)
{
	struct pollfd p = { .fd = r->pidfd, .events = POLLIN };
	siginfo_t si;

	close_fd(r->ctl);
	if (r->pid == -1 || r->ended)
		return;
	if (r->pidfd == -1) {
		(void)waitpid(r->pid, NULL, 0);
		return;
	}
	/* What cannot be killed is not waited for. */
	(void)poll(&p, 1, FREE_MS);
	(void)waitid(P_PIDFD, (id_t)r->pidfd, &si, WEXITED | WNOHANG);
}

void
run_free(struct run *r)
{
	if (r == NULL)
		return;
	loop_io_free(r->status_io);
	end_keeper(r);
	cgroup_end(&r->group);
	loop_io_free(r->end_io);
	r->held = false;
	input_close(r);
	heard_close(&r->out);
	heard_close(&r->err);
	tail_free(&r->out.tail);
	tail_free(&r->err.tail);
	close_fd(r->pidfd);
	loop_timer_free(r->limit);
	free(r);
}

bool
run_is(const struct run *r, pid_t pid)
{
	return r != NULL && !r->ended && r->pid == pid;
}
