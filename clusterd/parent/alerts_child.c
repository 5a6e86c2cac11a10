/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The parent's polls drive the process, and their answers prove that it works.
 * Its faults go to the engine, for `health`.
 */

#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "alerts_child.h"
#include "base/log.h"
#include "config/conf_alerts.h"
#include "host/sockets.h"
#include "ipc/alerts_status.h"
#include "ipc/proto.h"
#include "parent_internal.h"

#define PROGRAM "clusterd-alerts"
#define POLL_US UINT64_C(2000000)
#define LATE	5  /* polls without an answer: other members take over */
#define HUNG	30 /* ... and the process is killed */

struct alerts_child {
	struct supervised proc;
	struct loop_timer *poll;
	struct conf_alerts conf; /* of the process */
	struct alerts_status status;
	uint64_t started, stopping; /* us: of the daemon */
	unsigned unanswered;
	bool unconnected, quiet;
	bool replaced;	 /* we have killed it: its exit is no crash */
	uint64_t client; /* waits for a test, or 0 */
	uint32_t msgid;
};

static void
tell_engine(struct alerts_child *c)
{
	struct wbuf w;

	if (parent.state != CHILD_UP)
		return;
	c->status.active =
	    c->proc.ipc != NULL && !c->quiet && c->unanswered <= LATE;
	wbuf_init(&w, MSG_MAX);
	alerts_put_status(&w, &c->status);
	supervise_send_buf(&parent.engine, M_ALERTS_STATUS, &w, -1);
}

static void
set_status(struct alerts_child *c, const struct alerts_status *s)
{
	if (strcmp(s->fault, c->status.fault) == 0 &&
	    strcmp(s->output, c->status.output) == 0)
		return;
	if (s->fault[0] != '\0')
		log_warnx("alerts: %s%s%s", s->fault,
		    s->output[0] != '\0' ? ": " : "", s->output);
	else if (conf_find_mailer(&c->conf) != NULL)
		log_info("alerts: they work again");
	c->status = *s;
	tell_engine(c);
}

static void
answer_client(uint64_t client, uint32_t msgid, bool ok, const char *text)
{
	struct wbuf w;

	if (client == 0 || parent.state != CHILD_UP)
		return;
	wbuf_init(&w, MSG_MAX);
	wbuf_u64(&w, client);
	wbuf_u32(&w, msgid);
	wbuf_u8(&w, ok);
	wbuf_str(&w, text);
	supervise_send_buf(&parent.engine, M_RELOADED, &w, -1);
}

static void
end_test(struct alerts_child *c, const struct alerts_status *s)
{
	char text[512];

	if (s->fault[0] != '\0')
		(void)snprintf(text, sizeof(text), "the test has failed: %s%s",
		    s->fault, s->output[0] != '\0' ? ": " : "");
	else
		(void)snprintf(text, sizeof(text),
		    "%s has accepted the test on this node; check that it arrives, and repeat the test on each node",
		    conf_find_mailer(&c->conf));
	(void)strlcat(text, s->output, sizeof(text));
	answer_client(c->client, c->msgid, s->fault[0] == '\0', text);
	c->client = 0;
}

void
alerts_child_test(struct alerts_child *c, uint64_t client, uint32_t msgid)
{
	if (conf_find_mailer(&c->conf) == NULL)
		answer_client(client, msgid, false,
		    "alerts are off: add  alerts: {mail: ADDRESS}  to "
		    "cluster.yaml, and reload");
	else if (c->client != 0)
		answer_client(client, msgid, false,
		    "another test has not finished: try again in a minute");
	else if (!supervise_send(&c->proc, M_ALERTS_TEST, NULL, 0, -1))
		answer_client(client, msgid, false,
		    PROGRAM " does not run; see: health");
	else {
		c->client = client;
		c->msgid = msgid;
	}
}

static bool
take_message(void *arg, const struct msg *m)
{
	struct alerts_child *c = arg;
	struct alerts_status s;

	if (m->type == M_ALERTS_POLL && m->len == 2) {
		c->unanswered = 0;
		c->unconnected = m->data[0] != 0;
		c->quiet = m->data[1] != 0;
		return true;
	}
	if (!alerts_get_status(m->data, m->len, &s))
		return false;
	if (m->type == M_ALERTS_TEST)
		end_test(c, &s);
	else if (m->type == M_ALERTS_STATUS)
		set_status(c, &s);
	return m->type == M_ALERTS_TEST || m->type == M_ALERTS_STATUS;
}

static void
send_poll(void *arg)
{
	struct alerts_child *c = arg;
	char path[PATH_MAX];
	struct wbuf w;

	loop_timer_set(c->poll, POLL_US);
	tell_engine(c);
	if (parent.stopping != STOP_NO && c->stopping == 0)
		c->stopping = clock_boot_us();
	if (c->unanswered == HUNG)
		supervise_signal(&c->proc, SIGKILL);
	if (c->proc.ipc == NULL || c->unanswered++ > 0)
		return;
	(void)snprintf(path, sizeof(path), "%s/observe.sock",
	    parent.set->rundir);
	wbuf_init(&w, 16);
	wbuf_u64(&w, c->started);
	wbuf_u64(&w, c->stopping);
	supervise_send_buf(&c->proc, M_ALERTS_POLL, &w,
	    c->unconnected ? sock_ask(path) : -1);
}

/* Every sendmail knows -oi: a line with a dot does not end the mail. */
static void
send_setup(struct alerts_child *c)
{
	static const char *const sendmail[] = { SENDMAIL, "-oi", "--" };
	const struct parent_setup *s = parent.set;
	const struct conf_alerts *a = &c->conf;
	const unsigned before = a->nmail > 0 ? NITEMS(sendmail) : 0;
	struct wbuf w;

	wbuf_init(&w, MSG_MAX);
	wbuf_str(&w, s->rundir);
	wbuf_str(&w, s->statedir);
	wbuf_str(&w, s->conf->cluster);
	wbuf_str(&w, conf_node(s->conf, s->self)->name);
	wbuf_u8(&w, a->nmail > 0);
	wbuf_u32(&w, before + a->nmail + a->nargs);
	for (unsigned i = 0; i < before; i++)
		wbuf_str(&w, sendmail[i]);
	for (unsigned i = 0; i < a->nmail + a->nargs; i++)
		wbuf_str(&w, a->nmail > 0 ? a->mail[i] : a->args[i]);
	supervise_send_buf(&c->proc, M_ALERTS_START, &w, -1);
}

static void
remove_state(void)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof(path), "%s/" ALERTS_FILE,
	    parent.set->rundir);
	(void)unlink(path);
}

static void
start_process(void *arg)
{
	static const struct alerts_status missing = { .fault = PROGRAM
		" is not installed beside clusterd" };
	struct alerts_child *c = arg;
	char path[PATH_MAX];
	int fd = -1;
	pid_t pid;

	if (c->proc.running)
		return;
	if (conf_find_mailer(&c->conf) == NULL) {
		remove_state();
		return;
	}
	if (!proc_beside(PROGRAM, path)) {
		set_status(c, &missing);
		loop_timer_set(c->proc.timer, POLL_US);
		return;
	}
	c->unanswered = 0;
	c->unconnected = c->quiet = true;
	pid = proc_spawn_program(path, &parent.set->opts, &fd);
	if (supervise_adopt(&c->proc, pid, fd))
		send_setup(c);
}

static void
note_exit(void *arg, const char *how)
{
	struct alerts_child *c = arg;
	struct alerts_status s = { .fault = "" };

	(void)snprintf(s.fault, sizeof(s.fault), PROGRAM " has ended: %s",
	    c->replaced		     ? "a reload has changed the alerts" :
		c->unanswered > HUNG ? "it did not answer" :
				       how);
	end_test(c, &s);
	if (c->replaced) {
		c->replaced = false;
		start_process(c);
		return;
	}
	set_status(c, &s);
	supervise_restart(&c->proc);
	if (c->proc.crashes > 1) /* the state may be the cause */
		remove_state();
}

void
alerts_child_conf(struct alerts_child *c)
{
	static const struct alerts_status none;
	const struct conf_alerts *now = &parent.set->conf->alerts;
	const bool same = conf_same_destination(&c->conf, now);

	c->conf = *now;
	if (!same) {
		c->replaced = c->proc.running;
		supervise_close(&c->proc);
		supervise_signal(&c->proc, SIGKILL);
	}
	if (conf_find_mailer(now) == NULL) {
		loop_timer_stop(c->poll);
		set_status(c, &none);
	} else
		loop_timer_set(c->poll, POLL_US);
	start_process(c);
}

struct alerts_child *
alerts_child_new(struct loop *loop)
{
	static const struct supervise_row row = { .name = "alerts",
		.start = start_process,
		.message = take_message,
		.exited = note_exit };
	struct alerts_child *c = calloc(1, sizeof(*c));

	if (c == NULL)
		fatal("alerts");
	c->started = clock_boot_us();
	c->poll = loop_timer_new(loop, send_poll, c);
	supervise_init(&c->proc, loop, &row, c);
	return c;
}

void
alerts_child_free(struct alerts_child *c)
{
	supervise_kill_wait(&c->proc);
	supervise_free(&c->proc);
	loop_timer_free(c->poll);
	free(c);
}
