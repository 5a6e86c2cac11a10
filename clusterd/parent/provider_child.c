/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A provider may be any program: it may hang, flood, and leave processes
 * behind.  The supervised child is therefore a reaper (run_reaper.h), which
 * kills the program and its descendants when we close its channel.
 *
 * provider_child.1  The parent never waits for the provider, and reads its
 *     output at most once in PAUSE_US, into buffers of a fixed size.
 * provider_child.2  Only the newest line of a read counts, and no report is
 *     queued for an engine that does not read.
 * provider_child.3  When the program stops, for any reason, its report is
 *     withdrawn.  The parent never repeats a report.
 */

#include <sys/socket.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "config/conf_host.h"
#include "config/provider_report.h"
#include "ipc/proto.h"
#include "process/run.h"
#include "process/run_reaper.h"
#include "process/tail.h"
#include "provider_child.h"

#define PAUSE_US  UINT64_C(20000)
#define SILENT_US UINT64_C(10000000) /* then the program is restarted */
#define RETRY_US  UINT64_C(2000000)  /* after a run without a report */
#define SECOND_US UINT64_C(1000000)

enum {
	FLOOD = 1000,	   /* lines in a second */
	PIPE_SIZE = 65536, /* bytes that a program can leave unread */
	COMMAND_MAX = 8192,
	ARGS_MAX = 3 + CONF_NODES_MAX
};

/* The reading end of a pipe. */
struct stream {
	int fd; /* -1: closed */
	struct loop_io *io;
};

struct provider_child {
	struct supervised proc;
	struct supervised *engine;
	const struct parent_setup *set;
	struct wbuf command; /* the arguments, each with its NUL */
	struct loop_timer *resume, *silent;
	struct provider_report report; /* the last one */

	/* Of the current run. */
	int reaper; /* its channel, or -1 */
	struct stream out, err;
	struct tail errors;
	bool reported;
	unsigned lines; /* since counted */
	uint64_t counted;
	size_t len;
	char line[PROVIDER_LINE_MAX];
};

/* provider_child.2 */
static void
forward_report(struct provider_child *p)
{
	struct wbuf w;

	if (p->engine->ipc == NULL ||
	    (p->report.verdict != VERDICT_NONE &&
		ipc_queued(p->engine->ipc) > 0))
		return;
	wbuf_init(&w, MSG_MAX);
	wbuf_u64(&w, clock_boot_us());
	provider_report_put(&w, &p->report);
	supervise_send_buf(p->engine, M_PROVIDER, &w, -1);
}

/* Sends a withdrawal only once, however often its cause recurs. */
static void
set_report(struct provider_child *p, const struct provider_report *r)
{
	bool same_fault = strcmp(r->fault, p->report.fault) == 0;

	if (same_fault && r->verdict == VERDICT_NONE &&
	    p->report.verdict == VERDICT_NONE)
		return;
	p->report = *r;
	forward_report(p);
}

static void
close_fd(int *fd)
{
	if (*fd != -1)
		close(*fd);
	*fd = -1;
}

static void
close_stream(struct stream *s)
{
	loop_io_free(s->io);
	s->io = NULL;
	close_fd(&s->fd);
}

static void
close_run(struct provider_child *p)
{
	close_fd(&p->reaper);
	close_stream(&p->out);
	close_stream(&p->err);
	loop_timer_stop(p->resume);
	loop_timer_stop(p->silent);
	supervise_abandon(&p->proc);
}

/*
 * provider_child.3.  A program that has never reported probably waits for its
 * service, so its restarts are not delayed more and more.
 */
static void
fail_provider(struct provider_child *p, const char *cause)
{
	struct provider_report r = { .verdict = VERDICT_NONE };

	close_run(p);
	(void)strlcpy(r.fault, cause, sizeof(r.fault));
	set_report(p, &r);
	loop_timer_set(p->proc.timer,
	    p->reported ? supervise_backoff(&p->proc) : RETRY_US);
}

/* Returns the number of bytes read, 0 if there are none. */
static size_t
read_stream(struct stream *s, char *buf, size_t size)
{
	ssize_t n = s->fd == -1 ? 0 : read(s->fd, buf, size);

	if (n == 0 || (n == -1 && errno != EAGAIN && errno != EINTR))
		close_stream(s);
	return n > 0 ? (size_t)n : 0;
}

static void
read_errors(struct provider_child *p)
{
	char buf[PIPE_SIZE];

	tail_add(&p->errors, buf, read_stream(&p->err, buf, sizeof(buf)));
}

/* Takes the complete lines from the buffer; returns a fault, or NULL. */
static const char *
take_lines(struct provider_child *p)
{
	uint64_t now = clock_boot_us();
	struct provider_report r;
	size_t begin = 0, next = 0;

	if (now - p->counted > SECOND_US) {
		p->counted = now;
		p->lines = 0;
	}
	for (size_t i = 0; i < p->len; i++) {
		if (p->line[i] != '\n')
			continue;
		begin = next;
		next = i + 1;
		p->lines++;
	}
	if (next == 0)
		return p->len < sizeof(p->line) ?
		    NULL :
		    "it prints a line of more than 16 KiB";
	p->reported = true;
	if (p->lines > FLOOD)
		return "it prints more than 1000 lines a second";
	provider_report_parse(p->set->conf, p->line + begin, next - begin - 1,
	    &r);
	set_report(p, &r);
	p->len -= next;
	memmove(p->line, p->line + next, p->len);
	loop_timer_set(p->silent, SILENT_US);
	return NULL;
}

static void
watch_streams(struct provider_child *p, unsigned want)
{
	if (p->out.io != NULL)
		loop_io_want(p->out.io, want);
	if (p->err.io != NULL)
		loop_io_want(p->err.io, want);
}

/* provider_child.1 */
static void
read_provider(void *arg, unsigned what)
{
	struct provider_child *p = arg;
	const char *fault;

	read_errors(p);
	p->len +=
	    read_stream(&p->out, p->line + p->len, sizeof(p->line) - p->len);
	fault = take_lines(p);
	if (fault != NULL) {
		fail_provider(p, fault);
		return;
	}
	watch_streams(p, 0);
	loop_timer_set(p->resume, PAUSE_US);
}

static void
resume_reading(void *arg)
{
	watch_streams(arg, LOOP_READ);
}

static void
on_silence(void *arg)
{
	fail_provider(arg,
	    "it has printed no line for 10 s, and was restarted");
}

/* The cause is the exit status and the last line of standard error. */
static void
on_provider_exit(void *arg, const char *how)
{
	struct provider_child *p = arg;
	char cause[sizeof(p->report.fault)], last[sizeof(cause)];
	struct reaper_status s;

	read_errors(p);
	tail_line(&p->errors, last, sizeof(last));
	if (recv(p->reaper, &s, sizeof(s), MSG_DONTWAIT) != sizeof(s)) {
		/* The program was not found, or the reaper was killed. */
		fail_provider(p, last[0] != '\0' ? last : how);
		return;
	}
	proc_ended(s.code == CLD_EXITED ? W_EXITCODE(s.status, 0) :
					  W_EXITCODE(0, s.status),
	    cause, sizeof(cause));
	if (last[0] == '\0' && s.code == CLD_EXITED && s.status == 127)
		(void)strlcpy(last, "check its format and its #! line",
		    sizeof(last));
	if (last[0] != '\0') {
		(void)strlcat(cause, ": ", sizeof(cause));
		(void)strlcat(cause, last, sizeof(cause));
	}
	fail_provider(p, cause);
}

struct launch {
	const struct provider_child *p;
	int out, err;
};

/* The daemon may be exempt from the OOM killer; a provider must not be. */
static void
allow_oom_kill(void)
{
	int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

	if (fd == -1)
		return;
	(void)!write(fd, "0", 1);
	close(fd);
}

/*
 * The search for the program may block on a disk, so the child does it, after
 * it has closed the parent's descriptors.
 */
static void
run_provider(const void *arg, int channel)
{
	const struct launch *l = arg;
	const struct wbuf *command = &l->p->command;
	const char *argv[ARGS_MAX + 1] = { NULL };
	struct reaper_args reaper = { .argv = argv,
		.ctl = PROC_FD,
		.err = PROC_LOG,
		.out = PROC_MORE,
		.procs = -1,
		.kill = -1,
		.urgent = true };
	char path[PATH_MAX], why[256];
	size_t at = 0;

	/* The handlers of the parent would write to its event loop. */
	for (int sig = 1; sig < NSIG; sig++)
		(void)signal(sig, SIG_DFL);
	if (proc_keep(channel, l->err, l->out) == -1)
		_exit(127);
	allow_oom_kill();
	reaper.in = open("/dev/null", O_RDONLY | O_CLOEXEC);
	if (!conf_host_provider(&l->p->set->conf->provider, path, why,
		sizeof(why))) {
		(void)dprintf(reaper.err, "%s\n", why);
		_exit(127);
	}
	for (unsigned i = 0; at < command->len; i++) {
		argv[i] = (const char *)command->data + at;
		at += strlen(argv[i]) + 1;
	}
	argv[0] = path;
	run_reaper(&reaper);
}

/* Returns the writing end, or -1. */
static int
open_stream(struct provider_child *p, struct stream *s)
{
	int fds[2];

	if (pipe2(fds, O_CLOEXEC) == -1)
		return -1;
	s->fd = fds[0];
	s->io = loop_io_new(p->proc.loop, s->fd, LOOP_READ, read_provider, p);
	if (fcntl(s->fd, F_SETFL, O_NONBLOCK) == -1)
		close_fd(&fds[1]);
	return fds[1];
}

static void
start_provider(void *arg)
{
	struct provider_child *p = arg;
	struct launch l = { .p = p, .out = -1, .err = -1 };
	char cause[128];
	pid_t pid = -1;

	p->reported = false;
	p->lines = 0;
	p->len = p->errors.len = 0;
	l.out = open_stream(p, &p->out);
	if (l.out != -1)
		l.err = open_stream(p, &p->err);
	if (l.err != -1)
		pid = proc_fork(&p->reaper, run_provider, &l);
	if (pid == -1) {
		(void)snprintf(cause, sizeof(cause), "it cannot be started: %s",
		    strerror(errno));
		fail_provider(p, cause);
	} else {
		(void)supervise_adopt(&p->proc, pid, -1);
		loop_timer_set(p->silent, SILENT_US);
	}
	close_fd(&l.out);
	close_fd(&l.err);
}

static void
add_argument(struct wbuf *w, const char *s)
{
	wbuf_bytes(w, s, strlen(s) + 1);
}

/* The provider for TIPC has no other source of the nodes. */
static void
make_command(const struct parent_setup *set, struct wbuf *w)
{
	const struct conf *c = set->conf;
	char text[CONF_NAME_MAX + 16];

	wbuf_init(w, COMMAND_MAX);
	if (c->provider.kind == PROVIDER_NONE)
		return;
	add_argument(w, conf_provider_name(&c->provider));
	for (unsigned i = 1; i < c->provider.nargs; i++)
		add_argument(w, c->provider.args[i]);
	if (c->provider.kind == PROVIDER_COROSYNC)
		add_argument(w, "-t");
	if (c->provider.kind != PROVIDER_TIPC)
		return;
	(void)snprintf(text, sizeof(text), "%u", c->port);
	add_argument(w, text);
	(void)snprintf(text, sizeof(text), "%u", set->self);
	add_argument(w, text);
	for (unsigned i = 0; i < c->nnodes; i++) {
		(void)snprintf(text, sizeof(text), "%u=%s", c->nodes[i].id,
		    c->nodes[i].name);
		add_argument(w, text);
	}
}

void
provider_child_conf(struct provider_child *p)
{
	struct wbuf command;

	make_command(p->set, &command);
	if (command.err)
		fatalx("provider: no memory for its arguments");
	if (command.len == p->command.len &&
	    (command.len == 0 ||
		memcmp(command.data, p->command.data, command.len) == 0)) {
		wbuf_free(&command);
		return;
	}
	wbuf_free(&p->command);
	p->command = command;
	close_run(p);
	loop_timer_stop(p->proc.timer);
	p->proc.crashes = 0;
	set_report(p, &(struct provider_report){ .verdict = VERDICT_NONE });
	if (command.len > 0)
		start_provider(p);
}

void
provider_child_engine(struct provider_child *p)
{
	if (p->report.verdict == VERDICT_NONE && p->report.fault[0] != '\0')
		forward_report(p);
}

static const struct supervise_row row = { .name = "provider",
	.start = start_provider,
	.exited = on_provider_exit };

struct provider_child *
provider_child_new(struct loop *loop, const struct parent_setup *set,
    struct supervised *engine)
{
	struct provider_child *p = calloc(1, sizeof(*p));

	if (p == NULL || !tail_init(&p->errors, RUN_TAIL))
		fatal("provider");
	p->set = set;
	p->engine = engine;
	p->reaper = p->out.fd = p->err.fd = -1;
	p->resume = loop_timer_new(loop, resume_reading, p);
	p->silent = loop_timer_new(loop, on_silence, p);
	wbuf_init(&p->command, COMMAND_MAX);
	supervise_init(&p->proc, loop, &row, p);
	return p;
}

void
provider_child_free(struct provider_child *p)
{
	close_run(p);
	supervise_free(&p->proc);
	loop_timer_free(p->resume);
	loop_timer_free(p->silent);
	tail_free(&p->errors);
	wbuf_free(&p->command);
	free(p);
}
