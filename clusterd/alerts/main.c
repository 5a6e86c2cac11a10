/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * clusterd-alerts evaluates `health` at each poll of the parent, and passes the
 * alerts to its sender, one delivery at a time.  Like clusterd-metrics, it has
 * an observer's connection, and cannot open files or connect.  Its state is a
 * mapped file, which outlives this process and the daemon, but not a reboot.
 */

#include <sys/mman.h>
#include <sys/stat.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "base/log.h"
#include "base/log_retry.h"
#include "base/usage.h"
#include "ipc/alerts_status.h"
#include "ipc/ipc.h"
#include "libclusterd/cl.h"
#include "process/helper.h"
#include "process/proc.h"
#include "process/sandbox.h"
#include "process/std_fds.h"
#include "sender.h"
#include "survey.h"

#define SLOW_S	      10
#define SENDMAIL_ARGS 3 /* before the recipients */
#define STATE_FORMAT  2 /* raise it with each change of struct alerts */

/* The sender's work. */
enum job {
	JOB_NONE = 0,
	JOB_CHECK,
	JOB_ALERTS,
	JOB_TEST
};

static struct {
	struct ipc *parent, *sender;
	struct cl *cl; /* NULL: not connected */
	struct alerts *alerts;
	struct survey survey;
	struct sender_setup set;
	struct alert_envelope envelope;
	char rundir[PATH_MAX], statedir[PATH_MAX];
	char args[CONF_ARGS_MAX][CONF_ARG_LEN];
	enum job job;
	uint64_t began;	 /* us: of the job */
	uint64_t polled; /* us: alerts.6 needs the time of the poll */
	bool wants_test, state_full;
	bool test_failed; /* so a mere check proves nothing */
} me;

static void
send_status(uint32_t type, const struct alerts_status *s)
{
	struct wbuf w;

	wbuf_init(&w, MSG_MAX);
	alerts_put_status(&w, s);
	(void)ipc_send(me.parent, type, 0, w.data, w.len, -1);
	wbuf_free(&w);
}

static void
begin_job(enum job job, const struct table *t)
{
	char *text = NULL;
	size_t len = 0;
	FILE *out = open_memstream(&text, &len);

	if (out != NULL && job != JOB_CHECK)
		alerts_format(out, &me.envelope, clock_wall_us(), t);
	if (out == NULL || fclose(out) == EOF ||
	    ipc_send(me.sender, M_ALERTS_SEND, 0, text, len, -1) == -1)
		fatal("cannot pass alerts to the sender");
	free(text);
	me.job = job;
	me.began = clock_boot_us();
}

/* A check finds a missing program before the first alert needs it. */
static void
choose_job(bool check)
{
	const struct alert test = { .event = ALERT_TEST,
		.wall = clock_wall_us(),
		.text = "an operator has typed \"alerts test\"",
		.next = "nothing; the alerts of this node arrive" };
	struct alert_queue *q = &me.alerts->queue;
	struct table *t;

	if (me.job != JOB_NONE)
		return;
	if ((t = table_new()) == NULL)
		fatalx("no memory");
	if (me.wants_test) {
		me.wants_test = false;
		alert_add_row(t, &test);
		begin_job(JOB_TEST, t);
	} else if (queue_begin(q, me.polled, test.wall, t))
		begin_job(JOB_ALERTS, t);
	else if (check && q->failures == 0)
		begin_job(JOB_CHECK, t);
	table_free(t);
}

static void
end_job(void *arg, const struct msg *m)
{
	struct alerts_status s;

	if (m->type != M_ALERTS_SEND || !alerts_get_status(m->data, m->len, &s))
		fatalx("sender: unexpected message %u", m->type);
	me.state_full = m->id != 0;
	if (me.job == JOB_ALERTS)
		queue_end(&me.alerts->queue, clock_boot_us(),
		    s.fault[0] == '\0');
	if (me.job != JOB_CHECK)
		me.test_failed = me.job == JOB_TEST && s.fault[0] != '\0' &&
		    strstr(s.fault, SENDER_CANNOT_RUN) != s.fault;
	if (me.job != JOB_CHECK || !me.test_failed)
		send_status(M_ALERTS_STATUS, &s);
	if (me.job == JOB_TEST) {
		send_status(M_ALERTS_TEST, &s);
		me.alerts->queue.retry = 0;
	}
	me.job = JOB_NONE;
	choose_job(false);
}

static void
take_poll(const struct msg *m)
{
	struct alert_poll p = { .now = clock_boot_us(),
		.wall = clock_wall_us(),
		.self = me.envelope.node };
	struct alerts_status slow = { .fault = "" };
	uint8_t answer[2];
	struct rbuf r;

	rbuf_init(&r, m->data, m->len);
	p.started = rbuf_u64(&r);
	p.stopping = rbuf_u64(&r);
	p.health.full_dir = me.state_full ? me.statedir : NULL;
	if (m->fd != -1) {
		cl_close(me.cl);
		(void)cl_adopt(m->fd, &me.cl);
	}
	if (!survey_fetch(&me.survey, me.cl, &p)) {
		cl_close(me.cl);
		me.cl = NULL;
	}
	answer[1] = !alerts_decide(me.alerts, &p);
	me.polled = p.now;
	survey_release(&p);
	if (me.job != JOB_NONE && p.now > me.began + SECONDS(SLOW_S)) {
		(void)snprintf(slow.fault, sizeof(slow.fault),
		    "%s has not finished after %d s", me.set.argv[0], SLOW_S);
		send_status(M_ALERTS_STATUS, &slow);
	}
	choose_job(true);
	answer[0] = me.cl == NULL;
	(void)ipc_send(me.parent, M_ALERTS_POLL, 0, answer, sizeof(answer), -1);
}

static void
take_message(void *arg, const struct msg *m)
{
	if (m->type == M_ALERTS_POLL) {
		take_poll(m);
	} else if (m->type == M_ALERTS_TEST) {
		me.wants_test = true;
		choose_job(false);
	} else
		fatalx("parent: unexpected message %u", m->type);
}

static void
end_process(void *arg, int error)
{
	_exit(0);
}

static void
read_setup(void)
{
	static struct msgchan chan;
	struct pollfd p = { .fd = PROC_FD, .events = POLLIN };
	struct rbuf r;
	struct msg m;
	unsigned n;

	msgchan_init(&chan, PROC_FD, MSG_MAX);
	if (poll(&p, 1, -1) == -1 || msg_recv(&chan, &m) != 1)
		_exit(0);
	rbuf_init(&r, m.data, m.len);
	rbuf_str(&r, me.rundir, sizeof(me.rundir));
	rbuf_str(&r, me.statedir, sizeof(me.statedir));
	rbuf_str(&r, me.envelope.cluster, sizeof(me.envelope.cluster));
	rbuf_str(&r, me.envelope.node, sizeof(me.envelope.node));
	me.set.mail = rbuf_u8(&r) != 0;
	n = rbuf_count(&r, CONF_ARGS_MAX);
	for (unsigned i = 0; i < n; i++) {
		rbuf_str(&r, me.args[i], sizeof(me.args[i]));
		me.set.argv[i] = me.args[i];
	}
	if (m.type != M_ALERTS_START || !rbuf_done(&r) ||
	    n <= (me.set.mail ? SENDMAIL_ARGS : 0))
		fatalx("parent: malformed M_ALERTS_START");
	me.set.statedir = me.statedir;
	me.envelope.to = me.set.argv + SENDMAIL_ARGS;
	me.envelope.nto = me.set.mail ? n - SENDMAIL_ARGS : 0;
}

/* The size of the file tells its format.  Without a file, memory will do. */
static struct alerts *
map_state(void)
{
	const off_t size = sizeof(struct alerts) + STATE_FORMAT;
	const off_t old_size = ALERTS_OLD_SIZE + 1;
	char path[PATH_MAX + sizeof(ALERTS_FILE)];
	void *p = MAP_FAILED;
	struct stat st;
	int fd;

	(void)snprintf(path, sizeof(path), "%s/" ALERTS_FILE, me.rundir);
	fd = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd != -1 && fstat(fd, &st) == 0 &&
	    (st.st_size == size || st.st_size == old_size ||
		ftruncate(fd, 0) == 0) &&
	    (errno = posix_fallocate(fd, 0, size)) == 0)
		p = mmap(NULL, (size_t)size, PROT_READ | PROT_WRITE, MAP_SHARED,
		    fd, 0);
	if (p == MAP_FAILED) {
		log_warn("a restart will repeat alerts: %s", path);
		p = calloc(1, sizeof(struct alerts));
	} else if (st.st_size == old_size)
		alerts_upgrade(p);
	if (p == NULL)
		fatalx("no memory");
	if (fd != -1)
		close(fd);
	return p;
}

int
main(int argc, char **argv, char **envp)
{
	static const struct ipc_ops parent_ops = { .message = take_message,
		.lost = end_process };
	static const struct ipc_ops sender_ops = { .message = end_job,
		.lost = end_process };
	struct proc_opts o;
	struct loop *loop;
	pid_t pid;
	int fd;

	std_fds();
	handle_version("clusterd-alerts", argc, argv);
	handle_help("usage: none; clusterd starts clusterd-alerts if "
		    "cluster.yaml has alerts\n",
	    "clusterd", argc, argv);
	setproctitle_init(argc, argv, envp);
	if (!proc_parse_options(&o, argc, argv))
		errx(64,
		    "do not run this program by hand: clusterd(8) starts it if "
		    "cluster.yaml(5) has alerts");
	proc_child_init(ROLE_ALERTS, &o);
	read_setup();
	if ((fd = helper_start("alerts: sender", sender_run, &me.set, &pid)) ==
		-1 ||
	    (loop = loop_new()) == NULL)
		fatal("cannot start");
	log_retry(loop);
	me.alerts = map_state();
	me.parent = ipc_new(loop, PROC_FD, MSG_MAX, &parent_ops, NULL);
	me.sender = ipc_new(loop, fd, 2 * MSG_MAX, &sender_ops, NULL);
	proc_drop(o.user, o.empty);
	if (sandbox_metrics() == -1)
		fatal("seccomp");
	me.alerts->queue.retry = 0; /* the recipient may be another one */
	loop_run(loop, NULL, NULL);
	fatalx("the loop ended");
}
