/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <errno.h>
#include <unistd.h>

#include "base/log.h"
#include "config/conf_program.h"
#include "ipc/alerts_status.h"
#include "ipc/ipc.h"
#include "ipc/proto.h"
#include "process/run.h"
#include "shell/health/health.h"
#include "sender.h"

#define TIMEOUT_S 60

static struct {
	const struct sender_setup *set;
	struct loop *loop;
	struct ipc *ipc;
	struct run *run;
} sender;

static void
send_result(const struct alerts_status *s)
{
	struct wbuf w;

	wbuf_init(&w, MSG_MAX);
	alerts_put_status(&w, s);
	if (ipc_send(sender.ipc, M_ALERTS_SEND,
		health_is_full(sender.set->statedir), w.data, w.len, -1) == -1)
		_exit(0);
	wbuf_free(&w);
}

/* The cause may be in any line.  The log gets an output that does not fit. */
static void
copy_output(struct alerts_status *s, const struct run_result *r)
{
	static const char more[] = " ... (see the log)";
	char text[RUN_TAIL + 1];
	size_t n = 0;

	for (size_t i = 0; i < r->outlen && n < RUN_TAIL; i++)
		if ((uint8_t)r->out[i] > '~')
			text[n++] = '?';
		else if (r->out[i] > ' ')
			text[n++] = r->out[i];
		else if (n > 0 && text[n - 1] != ' ')
			text[n++] = ' ';
	text[n - (n > 0 && text[n - 1] == ' ')] = '\0';
	if (strlcpy(s->output, text, sizeof(s->output)) < sizeof(s->output))
		return;
	memcpy(s->output + sizeof(s->output) - sizeof(more), more,
	    sizeof(more));
	log_warnx("alerts: %s", text);
}

static void
end_run(void *arg, const struct run_result *r)
{
	const char *path = sender.set->argv[0];
	struct alerts_status s = { .fault = "" };

	if (r->timeout)
		(void)snprintf(s.fault, sizeof(s.fault),
		    "%s did not finish within %d s", path, TIMEOUT_S);
	else if (r->signaled || r->code != 0)
		(void)snprintf(s.fault, sizeof(s.fault), "%s %s %d", path,
		    r->signaled ? "was ended by signal" : "exited with status",
		    r->code);
	if (s.fault[0] != '\0')
		copy_output(&s, r);
	run_free(sender.run);
	sender.run = NULL;
	send_result(&s);
}

/* A program such as mail(1) would run a line that begins with "~!". */
static bool
is_json_line(const struct msg *m)
{
	for (size_t i = 0; i < m->len - 1; i++)
		if (m->data[i] < ' ')
			return false;
	return m->data[0] == '{';
}

static void
begin_run(void *arg, const struct msg *m)
{
	const struct run_what what = { .argv = sender.set->argv,
		.input = m->data,
		.len = m->len,
		.timeout_us = TIMEOUT_S * UINT64_C(1000000),
		.detaches = true };
	struct alerts_status s = { .fault = "" };
	char why[200];

	if (m->type != M_ALERTS_SEND || m->fd != -1 || sender.run != NULL ||
	    (!sender.set->mail && m->len > 0 && !is_json_line(m)))
		fatalx("sender: unexpected message %u", m->type);
	if (conf_judge_program(what.argv[0], "", why, sizeof(why)) ==
	    PROGRAM_TRUSTED) {
		if (m->len == 0) {
			send_result(&s);
			return;
		}
		sender.run = run_start(sender.loop, &what, end_run, NULL);
		if (sender.run != NULL)
			return;
		(void)strlcpy(why, strerror(errno), sizeof(why));
	}
	(void)snprintf(s.fault, sizeof(s.fault),
	    SENDER_CANNOT_RUN " %.70s: %.110s", what.argv[0], why);
	send_result(&s);
}

/* The keeper of a run then kills the program. */
static void
end_sender(void *arg, int error)
{
	_exit(0);
}

void
sender_run(struct loop *loop, int fd, const void *arg)
{
	static const struct ipc_ops ops = { .message = begin_run,
		.lost = end_sender };
	FILE *oom = fopen("/proc/self/oom_score_adj", "we");

	/* A mailer must not inherit the daemon's immunity. */
	if (oom != NULL) {
		(void)fputc('0', oom);
		(void)fclose(oom);
	}
	sender.set = arg;
	sender.loop = loop;
	sender.ipc = ipc_new(loop, fd, MSG_MAX, &ops, NULL);
	loop_run(loop, NULL, NULL);
	_exit(0);
}
