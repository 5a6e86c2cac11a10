/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Runs a command so that it never outlives its lock.  The lock lasts while any
 * process has the connection open, and three kinds of process have:
 *
 *	the shell	forwards signals, and waits for the guardian
 *	the guardian	waits for all descendants, then unlocks
 *	the command	inherits it without rights (K10), and may close it
 *
 * lock_run.1  The shell and the guardian are subreapers, and exit only when
 *     they have no descendant.  Each covers the death of the other.
 * lock_run.2  If both are killed, the kernel kills the command, and descendants
 *     that have the connection keep the lock.
 * lock_run.3  When clusterd goes, the guardian ends all descendants before it
 *     closes the connection; clusterd waits for that (holder.4).
 * lock_run.4  The command stays in the shell's process group, so the terminal
 *     and job control treat them alike.  The guardian has a session of its own:
 *     a job that is stopped or killed as a whole leaves the guardian running.
 *     In the caller's session, the command's exit could orphan the caller's
 *     process group, and the kernel would send SIGHUP to that group.
 * lock_run.5  A job is ended once: by SIGTERM, and after its grace time by
 *     SIGKILL.  A failure of clusterd shortens that time.
 * lock_run.6  The probe (lock_signal.c) starts between the fork and the exec of
 *     the command, so it gets no signal that the command has missed.
 * lock_run.7  A movable job is ended when its command fails.  A SIGTERM to the
 *     whole process group may have caused the failure, and must not be sent
 *     twice.  So the guardian sends SIGRTMIN to the shell, which returns it
 *     after all earlier signals.  The grace time runs even if the shell is
 *     stopped.
 */

#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

#include "ipc/holder.h"
#include "libclusterd/cl.h"
#include "lock_run.h"
#include "process/run_reaper.h"

enum {
	UNLOCK_MS = 2000, /* without quorum no answer comes */
	HIGH_FD = 10,	  /* scripts redirect lower ones */
	EX_NOT_RUN = 126,
	EX_NOT_FOUND = 127,
	EX_SIGNAL = 128
};

struct guardian {
	struct lock_job *job;
	sigset_t mask;	    /* the caller's, for the command */
	int signals;	    /* a signalfd */
	pid_t command;	    /* 0 after its exit */
	int status;	    /* its exit code */
	pid_t shell, group; /* and its process group */
	int gate[2];	    /* lock_run.6: the ends of shell and command */
	sigset_t direct;    /* received, and not forwarded by the shell yet */
	int64_t hold_until;
	int64_t kill_at; /* -1: the job is not being ended */
	bool terminated; /* SIGTERM was sent */
	bool failed;	 /* lock_run.7 */
};

static int
exit_code(int status)
{
	return WIFEXITED(status) ? WEXITSTATUS(status) :
				   EX_SIGNAL + WTERMSIG(status);
}

static int
report_start_error(const struct lock_job *job, int ex, int error)
{
	return shell_error(job->sh, ex, "E_FAILED",
	    "lock %s: %s cannot be started: %s", job->name, job->argv[0],
	    strerror(error));
}

/* An errno goes to report, which exec closes. */
static void NORETURN
exec_command(const struct guardian *g, pid_t guardian, int report)
{
	int error;

	(void)prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0); /* lock_run.2 */
	if (getppid() != guardian)
		_exit(EX_NOT_RUN);
	(void)!read(g->gate[1], &error, 1);
	if (g->job->movable)
		(void)unsetenv("NOTIFY_SOCKET");
	(void)sigprocmask(SIG_SETMASK, &g->mask, NULL);
	if (fcntl(g->job->sh->cl->chan.fd, F_DUPFD, HIGH_FD) != -1)
		execvp(g->job->argv[0], g->job->argv);
	error = errno;
	(void)!write(report, &error, sizeof(error));
	_exit(error == ENOENT ? EX_NOT_FOUND : EX_NOT_RUN);
}

/* Does not wait for the exec: the child may be stopped before it. */
static int
start_command(struct guardian *g)
{
	pid_t self = getpid();
	int report[2];

	if (pipe2(report, O_CLOEXEC | O_NONBLOCK) == -1)
		return -1;
	g->command = fork();
	if (g->command == 0)
		exec_command(g, self, report[1]);
	return g->command == -1 ? -1 : report[0];
}

/* Returns false when no descendant is left. */
static bool
reap_children(struct guardian *g)
{
	int status;
	pid_t pid;

	while ((pid = waitpid(-1, &status, WNOHANG)) > 0) {
		if (pid != g->command)
			continue;
		g->status = exit_code(status);
		g->command = 0;
		if (g->job->signal_main && g->terminated)
			terminate_descendants(NO_GROUP);
		if (!g->job->movable || g->status == 0 || g->terminated)
			continue;
		g->failed = true;
		g->kill_at = cl_now_ms() + g->job->grace_ms;
		if (getppid() == g->shell)
			(void)kill(g->shell, SIGRTMIN);
	}
	return pid == 0;
}

/* lock_run.5 */
static void
end_job(struct guardian *g, int64_t grace_ms, pid_t signalled)
{
	int64_t deadline = cl_now_ms() + grace_ms;

	g->kill_at = g->kill_at != -1 ? MIN(g->kill_at, deadline) : deadline;
	if (g->terminated)
		return;
	g->terminated = true;
	if (!g->job->signal_main || g->command == 0)
		terminate_descendants(signalled);
	else
		signal_process(g->command, SIGTERM, signalled);
}

/*
 * The shell forwards a signal as the value of SIGRTMIN, negated if its process
 * group has got the signal too.  If the guardian has also got it, it went to
 * all processes of a systemd unit.
 */
static void
take_signal(struct guardian *g)
{
	struct signalfd_siginfo si;
	pid_t signalled = NO_GROUP;
	int sig;

	if (read(g->signals, &si, sizeof(si)) != sizeof(si) ||
	    si.ssi_signo == SIGCHLD)
		return;
	sig = (int)si.ssi_signo;
	if (sig == SIGRTMIN) {
		sig = abs(si.ssi_int);
	} else if (getppid() == g->shell) {
		sigaddset(&g->direct, sig);
		return;
	}
	if (sig == SIGRTMIN) { /* lock_run.7 */
		end_job(g, g->job->grace_ms, NO_GROUP);
		return;
	}
	g->failed &= sig != SIGTERM;
	if (si.ssi_int < 0)
		signalled =
		    sigismember(&g->direct, sig) ? ALL_GROUPS : g->group;
	sigdelset(&g->direct, sig);
	if (sig != SIGUSR1 && sig != SIGUSR2)
		g->hold_until = 0;
	if (sig == SIGTERM && g->job->movable)
		end_job(g, g->job->grace_ms, signalled);
	else if (g->command == 0)
		signal_children(sig, signalled);
	else
		signal_process(g->command, sig, signalled);
}

/* Waits for one event, or until the deadline; -1 is none. */
static void
await_event(struct guardian *g, int64_t deadline)
{
	struct cl *cl = g->job->sh->cl;
	struct pollfd p[] = { { .fd = g->signals, .events = POLLIN },
		{ .fd = g->job->error == 0 ? cl_fd(cl) : -1,
		    .events = POLLIN } };
	int64_t left = deadline == -1 ? INT32_MAX : deadline - cl_now_ms();

	if (poll(p, NITEMS(p), (int)MAX(0, MIN(left, INT32_MAX))) <= 0)
		return;
	if (p[0].revents != 0)
		take_signal(g);
	if (p[1].revents != 0)
		(void)cl_dispatch(cl);
}

/* Returns true if clusterd has caused the end (lock_run.3). */
static bool
await_descendants(struct guardian *g)
{
	const struct lock_job *job = g->job;
	bool ended = false;

	while (reap_children(g)) {
		ended = job->error != 0 || job->must_end;
		if (ended)
			end_job(g,
			    job->error != 0 ? job->hurry_ms : job->grace_ms,
			    NO_GROUP);
		if (g->kill_at == -1 || cl_now_ms() < g->kill_at) {
			await_event(g, g->kill_at);
			continue;
		}
		reaper_end_children();
		if (job->error == 0)
			g->status = shell_error(job->sh,
			    g->failed ? g->status : EX_SIGNAL + SIGKILL,
			    "E_FAILED",
			    "lock %s: the job was killed, because it did not end "
			    "within %lld ms of SIGTERM; --grace sets that time",
			    job->name, (long long)job->grace_ms);
		g->command = 0;
	}
	return ended;
}

/* Waiting for the answer lets a --try that follows succeed on any node. */
static void
release_lock(struct guardian *g)
{
	struct lock_job *job = g->job;
	int64_t deadline = cl_now_ms() + UNLOCK_MS;

	if (job->error != 0 || cl_unlock(job->lock, 0, NULL) != 0)
		return;
	while (job->error == 0 && job->granted && cl_now_ms() < deadline)
		await_event(g, deadline);
}

static int
supervise_command(struct guardian *g)
{
	struct lock_job *job = g->job;
	int report, error;

	g->hold_until = cl_now_ms() + job->hold_ms;
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0);
	/* clusterd spares this name (holder.4). */
	(void)prctl(PR_SET_NAME, HOLDER_GUARDIAN, 0, 0, 0);
	close(g->gate[0]);
	/* Otherwise a service would run on beyond the reach of its unit. */
	if (job->movable)
		(void)prctl(PR_SET_PDEATHSIG, SIGTERM, 0, 0, 0);
	report = start_command(g);
	if (report == -1)
		return report_start_error(job, EX_NOT_RUN, errno);
	(void)setsid(); /* lock_run.4 */
	(void)shutdown(g->gate[1], SHUT_WR);
	if (await_descendants(g))
		g->status = shell_error(job->sh, EX_NO_DAEMON, "E_NO_DAEMON",
		    "lock %s: the command was terminated, because its lock ends: %s",
		    job->name, job->why);
	/* Another node may be able to run it. */
	if (read(report, &error, sizeof(error)) == sizeof(error)) {
		g->hold_until = 0;
		(void)report_start_error(job, g->status, error);
	}
	while (job->error == 0 && !job->must_end && cl_now_ms() < g->hold_until)
		await_event(g, g->hold_until);
	release_lock(g);
	return g->status;
}

/* A calling script stops at ^C only if its child dies of that signal. */
static void
die_of_interrupt(void)
{
	sigset_t set;

	sigemptyset(&set);
	sigaddset(&set, SIGINT);
	(void)raise(SIGINT);
	(void)sigprocmask(SIG_UNBLOCK, &set, NULL);
}

static int
await_guardian(const struct guardian *g, pid_t guardian, const sigset_t *set)
{
	struct lock_job *job = g->job;
	struct group_probe probe;
	sigset_t seen, pending;
	union sigval value;
	siginfo_t si;
	int status = 0;

	sigemptyset(&seen);
	close(g->gate[1]);
	(void)!read(g->gate[0], &status, 1);
	probe_start(&probe, job);
	close(g->gate[0]);
	while (waitpid(guardian, &status, WNOHANG) == 0) {
		if (sigwaitinfo(set, &si) == -1 || si.si_signo == SIGCHLD ||
		    (si.si_signo == SIGRTMIN && si.si_pid != guardian))
			continue;
		sigaddset(&seen, si.si_signo);
		value.sival_int = si.si_signo;
		if (si.si_signo != SIGRTMIN &&
		    probe_has_signal(&probe, si.si_signo))
			value.sival_int = -si.si_signo;
		(void)sigqueue(guardian, SIGRTMIN, value);
	}
	probe_stop(&probe);
	(void)sigpending(&pending);
	(void)sigorset(&seen, &seen, &pending);
	job->failed = !sigismember(&seen, SIGTERM) &&
	    (sigismember(&seen, SIGRTMIN) || WIFSIGNALED(status));
	if (WIFSIGNALED(status)) {
		reaper_end_children(); /* lock_run.1 */
		return shell_error(job->sh, exit_code(status), "E_FAILED",
		    "lock %s: the command was killed, because the process that "
		    "kept its lock got signal %d",
		    job->name, WTERMSIG(status));
	}
	if (sigismember(&seen, SIGINT) &&
	    exit_code(status) == EX_SIGNAL + SIGINT)
		die_of_interrupt();
	return exit_code(status);
}

/* Those to forward, unless they are ignored, as under nohup(1). */
static void
handled_signals(sigset_t *set)
{
	static const int forwarded[] = { SIGHUP, SIGINT, SIGQUIT, SIGTERM,
		SIGUSR1, SIGUSR2 };
	struct sigaction sa;

	sigemptyset(set);
	sigaddset(set, SIGCHLD);
	sigaddset(set, SIGRTMIN);
	for (unsigned i = 0; i < NITEMS(forwarded); i++)
		if (sigaction(forwarded[i], NULL, &sa) == 0 &&
		    sa.sa_handler != SIG_IGN)
			sigaddset(set, forwarded[i]);
}

int
lock_run(struct lock_job *job)
{
	struct guardian g = { .job = job,
		.shell = getpid(),
		.group = getpgrp(),
		.kill_at = -1 };
	sigset_t set, all;
	pid_t guardian;
	int ex;

	(void)signal(SIGCHLD, SIG_DFL);
	handled_signals(&set);
	(void)sigprocmask(SIG_BLOCK, &set, &g.mask);
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0);
	(void)fflush(NULL);
	g.signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	if (g.signals == -1 ||
	    socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, g.gate) == -1 ||
	    (guardian = fork()) == -1)
		return report_start_error(job, EX_NOT_RUN, errno);
	if (guardian != 0)
		return await_guardian(&g, guardian, &set);
	/* No terminal and no closed pipe may stop or end the guardian. */
	sigfillset(&all);
	(void)sigprocmask(SIG_BLOCK, &all, NULL);
	ex = supervise_command(&g);
	(void)fflush(NULL);
	_exit(ex);
}
