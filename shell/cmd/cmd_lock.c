/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * `lock` gets a lock and has lock_run.c run a command under it; it works with
 * every version of clusterd.  `purge` unlocks orphans.
 */

#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <unistd.h>

#include "base/duration.h"
#include "libclusterd/cl.h"
#include "lock_run.h"
#include "process/proc.h"

enum {
	ANSWER_MS =
	    5000, /* for --try and purge: a cluster that works answers */
	GRACE_MS = 10000
};

static const char synopsis[] = "lock [--shared] [--try | --wait TIME] "
			       "[--at-least TIME] [--movable] [--grace TIME] "
			       "[--signal-main] NAME -- COMMAND ...";

/* Dispatches once; 0, ENOTCONN, or ETIMEDOUT.  A deadline of -1 is none. */
static int
dispatch_once(struct cl *cl, int64_t deadline_ms)
{
	struct pollfd p = { .fd = cl_fd(cl), .events = POLLIN };
	int64_t left =
	    deadline_ms == -1 ? INT32_MAX : deadline_ms - cl_now_ms();

	if (left <= 0)
		return ETIMEDOUT;
	(void)poll(&p, 1, (int)MIN(left, INT32_MAX));
	return cl_dispatch(cl);
}

static bool
parse_time(const char *text, int64_t *ms)
{
	uint64_t us;

	if (text == NULL || !duration_parse(text, &us) || us > INT64_MAX)
		return false;
	*ms = (int64_t)((us + 999) / 1000);
	return true;
}

/* Returns NULL, or the fault.  The words end with NULL. */
static const char *
parse_arguments(struct lock_job *job, char *const *w)
{
	unsigned limits = 0;
	bool valid = true;

	for (; *w != NULL && w[0][0] == '-' && strcmp(*w, "--") != 0; w++) {
		if (strcmp(*w, "--shared") == 0) {
			job->mode = CL_PR;
		} else if (strcmp(*w, "--try") == 0) {
			job->wait_ms = 0;
			limits++;
		} else if (strcmp(*w, "--wait") == 0) {
			valid = parse_time(*++w, &job->wait_ms);
			limits++;
		} else if (strcmp(*w, "--at-least") == 0) {
			valid = parse_time(*++w, &job->hold_ms);
		} else if (strcmp(*w, "--grace") == 0) {
			valid = parse_time(*++w, &job->grace_ms);
		} else if (strcmp(*w, "--movable") == 0) {
			job->movable = true;
		} else if (strcmp(*w, "--signal-main") == 0) {
			job->signal_main = true;
		} else {
			return "unknown option";
		}
		if (!valid)
			return "TIME is a whole number, such as 500ms, 30s, "
			       "10m or 2h";
	}
	if (job->grace_ms > JOB_GRACE_MAX)
		return "--grace is at most 1h";
	if (limits > 1)
		return "give only one --try or --wait";
	if (*w == NULL || strcmp(*w, "--") == 0)
		return "NAME is missing";
	if (w[0][0] == '\0' || strlen(*w) > CL_NAME_MAX)
		return "NAME must have 1 to 64 bytes";
	if (w[1] == NULL || strcmp(w[1], "--") != 0 || w[2] == NULL)
		return "-- and a command must follow NAME";
	job->name = *w;
	job->argv = w + 2;
	return NULL;
}

static void
on_lock_result(void *arg, const struct cl_ast *ast)
{
	struct lock_job *job = arg;

	job->error = ast->status;
	job->granted = !ast->unlocked;
	if (ast->unlocked)
		job->lock = NULL;
}

/* Also called after each recovery. */
static void
on_space_joined(void *arg, uint32_t slot, uint32_t generation,
    const struct cl_slot *slots, unsigned n)
{
	struct lock_job *job = arg;

	if (job->joined)
		return;
	job->joined = true;
	job->error = cl_lock(job->space, job->name, strlen(job->name),
	    job->mode, job->wait_ms == 0 ? CL_LKF_NOQUEUE : 0, on_lock_result,
	    NULL, job, &job->lock);
}

static void
on_space_failed(void *arg, int error, const char *why)
{
	struct lock_job *job = arg;

	job->error = error;
	if (!job->must_end)
		(void)strlcpy(job->why, why, sizeof(job->why));
}

static void
on_daemon_lost(void *arg, const char *why)
{
	on_space_failed(arg, ENOTCONN, why);
}

/* clusterd kills after half a failure timeout, but only a part of the job. */
static bool
note_grace(void *arg, const struct cl_field *f, unsigned n)
{
	struct lock_job *job = arg;

	if (strcmp(field_str(f, n, "timer"), "failure_timeout") == 0)
		job->hurry_ms = (int64_t)(field_num(f, n, "us") / 4000);
	return true;
}

/* An earlier daemon refuses M_JOB, and ends a job by closing its socket. */
static void
note_end(void *arg, int error, const char *why)
{
	struct lock_job *job = arg;

	if (error != 0)
		return;
	job->must_end = true;
	(void)strlcpy(job->why, why, sizeof(job->why));
}

static int
describe_job(struct lock_job *job)
{
	struct wbuf w;

	wbuf_init(&w, 8);
	wbuf_u32(&w, (uint32_t)job->grace_ms);
	wbuf_u8(&w, job->movable);
	return cl_ask(job->sh->cl, M_JOB, &w, note_end, job);
}

/* For systemctl status. */
static void
show_state(const struct lock_job *job, const char *state, const char *detail)
{
	char text[640];

	snprintf(text, sizeof(text), "STATUS=%s%s", state, detail);
	if (job->movable)
		proc_notify(text);
}

static void
acquire_lock(struct lock_job *job)
{
	static const struct cl_lockspace_ops ops = { .done = on_space_joined,
		.failed = on_space_failed };
	struct cl *cl = job->sh->cl;
	int64_t deadline = -1;

	if (job->wait_ms != -1)
		deadline = cl_now_ms() +
		    (job->wait_ms == 0 ? ANSWER_MS : job->wait_ms);
	cl_on_lost(cl, on_daemon_lost, job);
	(void)cl_show(cl, "timers", "", note_grace, job);
	job->error = describe_job(job);
	if (job->error == 0)
		job->error =
		    cl_lockspace_join(cl, JOB_SPACE, 0, &ops, job, &job->space);
	show_state(job, "waiting: ", "for the lock; see: clustershell jobs");
	while (job->error == 0 && !job->granted && !job->must_end)
		if (dispatch_once(cl, deadline) == ETIMEDOUT)
			job->error = ETIMEDOUT;
}

static void
note_answer(void *arg, int error, const char *text)
{
	*(bool *)arg = true;
}

/*
 * The command inherits the connection, and may run as another user.  An earlier
 * daemon refuses the request, and the lock needs the descriptor all the same.
 */
static void
give_up_rights(struct lock_job *job)
{
	static bool came;
	struct wbuf w;

	came = false;
	wbuf_init(&w, 1);
	job->error = cl_ask(job->sh->cl, M_UNLOCK_ONLY, &w, note_answer, &came);
	while (job->error == 0 && !came)
		(void)dispatch_once(job->sh->cl, -1);
}

static int
report_no_lock(struct lock_job *job)
{
	struct shell *sh = job->sh;
	bool busy = job->error == EAGAIN && job->why[0] == '\0';
	const char *cause = "another command holds it; see: why lock";

	if (job->must_end && !job->movable)
		return shell_cl_error(sh, ENOTCONN, job->why);
	if (job->must_end) {
		busy = true;
		cause = job->why;
	}
	if (!busy && job->error != ETIMEDOUT)
		return shell_cl_error(sh, job->error, job->why);
	/* cron would mail the normal outcome on all nodes but one. */
	if (busy && !sh->json && !isatty(STDERR_FILENO))
		return EX_TRY_AGAIN;
	if (!busy) {
		shell_refresh(sh);
		cause = !sh->quorate ?
		    "this node has no quorum; see: quorum" :
		    "the timeout expired: the lock is held, or a fence is "
		    "pending; see: why lock";
	}
	return shell_error(sh, EX_TRY_AGAIN, "E_TRY_AGAIN",
	    "lock %s: the command was not started, because %s", job->name,
	    cause);
}

/* A user who may not open the control socket tries the one for jobs. */
static int
connect_job(struct shell *sh)
{
	const char *path = sh->socket != NULL ? sh->socket : CL_SOCKET;
	const char *slash = strrchr(path, '/');
	char jobs[PATH_MAX];

	if (access(path, W_OK) == 0 || errno != EACCES)
		return shell_connect(sh);
	snprintf(jobs, sizeof(jobs), "%.*s" JOB_SOCKET,
	    slash == NULL ? 0 : (int)(slash + 1 - path), path);
	sh->error = cl_open(jobs, &sh->cl);
	if (sh->error != EACCES && sh->error != ENOENT)
		return sh->error == 0 ? EX_DONE : EX_NO_DAEMON;
	return shell_error(sh, EX_DENIED, "E_DENIED",
	    "lock: not permitted for user %u: add the user to the group " JOB_GROUP,
	    (unsigned)getuid());
}

/*
 * For `health`.  The job's own connection has no rights left.  An earlier
 * daemon refuses the request.
 */
static void
report_failure(const struct lock_job *job, int status)
{
	int64_t deadline = cl_now_ms() + ANSWER_MS;
	static bool came;
	struct wbuf w;
	int error;

	cl_close(job->sh->cl);
	job->sh->cl = NULL;
	if (connect_job(job->sh) != EX_DONE)
		return;
	wbuf_init(&w, CL_NAME_MAX + 8);
	wbuf_str(&w, job->name);
	wbuf_u8(&w, (uint8_t)status);
	error = cl_ask(job->sh->cl, M_JOB_FAILED, &w, note_answer, &came);
	while (error == 0 && !came)
		error = dispatch_once(job->sh->cl, deadline);
}

/* Returns the exit code, or -1 if a service has to try again later. */
static int
try_job(struct lock_job *job)
{
	bool persists = job->movable && job->wait_ms == -1;
	int ex = connect_job(job->sh);

	if (ex == EX_NO_DAEMON && persists) {
		show_state(job, "waiting: ", "clusterd does not answer");
		return -1;
	}
	if (ex != EX_DONE)
		return ex == EX_NO_DAEMON ? shell_unreachable(job->sh) : ex;
	acquire_lock(job);
	if (job->error == 0 && !job->must_end)
		give_up_rights(job);
	if (job->error == 0 && !job->must_end) {
		show_state(job, "running on this node", "");
		ex = lock_run(job);
		show_state(job, "ended on this node", "");
		/* A job from cron or a terminal has no NOTIFY_SOCKET. */
		if (job->failed && getenv("NOTIFY_SOCKET") != NULL)
			report_failure(job, ex);
		return ex;
	}
	if (!persists || (!job->must_end && job->error != ENOTCONN))
		return report_no_lock(job);
	show_state(job, "waiting: ", job->why);
	cl_close(job->sh->cl);
	job->sh->cl = NULL;
	return -1;
}

int
cmd_lock(struct shell *sh, const struct command *cmd)
{
	struct lock_job job = { .sh = sh,
		.mode = CL_EX,
		.wait_ms = -1,
		.grace_ms = GRACE_MS };
	struct lock_job attempt;
	int ex;
	const char *fault = !sh->verbatim ?
	    "give it as the arguments of clustershell, so that the words of "
	    "its command stay as they are" :
	    parse_arguments(&job, cmd->words);

	if (fault != NULL)
		return shell_error(sh, EX_BAD_USAGE, "E_USAGE",
		    "lock: %s; usage: %s", fault, synopsis);
	for (attempt = job; (ex = try_job(&attempt)) == -1; attempt = job)
		(void)sleep(1);
	return ex;
}

struct answer {
	bool came;
	int error;
	char text[512];
};

static void
on_answer(void *arg, int error, const char *text)
{
	struct answer *a = arg;

	a->came = true;
	a->error = error;
	(void)strlcpy(a->text, text, sizeof(a->text));
}

int
cmd_purge(struct shell *sh, const struct command *cmd)
{
	/* Static: a late answer may come during another command. */
	static struct answer a;
	int64_t deadline;
	int error;

	error = shell_confirm(sh, cmd);
	if (error != EX_DONE)
		return error;
	a = (struct answer){ .came = false };
	deadline = cl_now_ms() + ANSWER_MS;
	error =
	    cl_lockspace_purge(sh->cl, cmd->arg, cmd->number, on_answer, &a);
	while (error == 0 && !a.came)
		error = dispatch_once(sh->cl, deadline);
	if (a.came)
		error = a.error;
	if (error == ENOENT || error == EINVAL)
		return shell_error(sh, EX_NO_OBJECT, "E_NO_OBJECT",
		    "this node is in no lockspace \"%s\"; see: lockspaces",
		    cmd->arg);
	if (error != 0)
		return shell_cl_error(sh, error,
		    error != EPROTONOSUPPORT ?
			a.text :
			"this clusterd is an earlier version, which has no "
			"orphans");
	if (!sh->json) {
		text_line(sh->out, "%s", a.text);
		return EX_DONE;
	}
	(void)fputs("{\"api\":1,\"command\":\"purge\",\"result\":", sh->out);
	json_string(sh->out, a.text);
	(void)fputs("}\n", sh->out);
	return EX_DONE;
}
