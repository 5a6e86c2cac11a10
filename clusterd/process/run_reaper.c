/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/compat_linux.h"
#include "base/small_file.h"
#include "run.h"
#include "run_reaper.h"

enum {
	REAPER_FD = 3, /* the channel to run.c */
	PROCS_FD,      /* the program's cgroup, if it has one */
	KILL_FD,
	CHILDREN = 256, /* killed in one pass */
	URGENT = -10,	/* nice value */
	CHECK_MS = 500	/* between checks of the starter's keepalive */
};

/* Lists up to max of our children. */
static size_t
list_children(pid_t *pids, size_t max)
{
	char text[4096], *p, *next;
	size_t n = 0;
	long pid;

	(void)small_file_text("/proc/thread-self/children", text, sizeof(text));
	/* A number without a following space may be truncated. */
	for (p = text; n < max && (pid = strtol(p, &next, 10)) > 0; p = next) {
		if (*next != ' ')
			break;
		pids[n++] = (pid_t)pid;
	}
	return n;
}

static void
reaper_signal_children(int sig)
{
	pid_t pids[CHILDREN];
	size_t i, n = list_children(pids, CHILDREN);

	for (i = 0; i < n; i++)
		kill(pids[i], sig);
}

/* We are their subreaper, so orphans become children. */
void
reaper_end_children(void)
{
	int wait_ms = 1;
	siginfo_t si;

	for (;;) {
		do {
			si.si_pid = 0;
			if (waitid(P_ALL, 0, &si, WEXITED | WNOHANG) == -1 &&
			    errno != EINTR)
				return;
		} while (si.si_pid != 0);
		reaper_signal_children(SIGKILL);
		(void)poll(NULL, 0, wait_ms);
		wait_ms = MIN(2 * wait_ms, 100);
	}
}

/* Switches to the user; on failure prints the reason and returns false. */
static bool
become_user(const char *user)
{
	const struct passwd *pw;

	errno = 0;
	pw = getpwnam(user);
	if (pw == NULL) {
		(void)dprintf(STDERR_FILENO, "user %s: %s\n", user,
		    errno == 0 ? "no such user" : strerror(errno));
		return false;
	}
	if (initgroups(user, pw->pw_gid) == -1 ||
	    setresgid(pw->pw_gid, pw->pw_gid, pw->pw_gid) == -1 ||
	    setresuid(pw->pw_uid, pw->pw_uid, pw->pw_uid) == -1 ||
	    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == -1) {
		(void)dprintf(STDERR_FILENO, "user %s: %s\n", user,
		    strerror(errno));
		return false;
	}
	return true;
}

/*
 * Raises our priority, if permitted.  With autogroups the kernel divides time
 * among sessions first, and each setsid() has started a new one.
 */
static void
raise_priority(void)
{
	int fd = open("/proc/self/autogroup", O_WRONLY | O_CLOEXEC);

	(void)setpriority(PRIO_PROCESS, 0, URGENT);
	if (fd == -1)
		return;
	(void)dprintf(fd, "%d", URGENT);
	close(fd);
}

/* Between fork and exec. */
static void NORETURN
exec_program(const struct reaper_args *k)
{
	static const struct rlimit no_core = { 0, 0 };
	char lang[] = "LC_ALL=C";
	char search[] = "PATH=/usr/sbin:/usr/bin:/sbin:/bin";
	char *env[] = { lang, search, NULL };
	sigset_t none;
	int sig;

	setsid();
	for (sig = 1; sig < NSIG; sig++)
		signal(sig, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	if (k->procs != -1)
		(void)!write(PROCS_FD, "0", 1);
	closefrom(STDERR_FILENO + 1);
	if (k->urgent)
		raise_priority();
	(void)setrlimit(RLIMIT_CORE, &no_core); /* its input may be secret */
	umask(077);
	if (chdir("/") == -1 ||
	    (k->user != NULL && k->user[0] != '\0' && !become_user(k->user)))
		_exit(127);
	/*
	 * In case the reaper is killed.  A change of user clears this, so it
	 * comes last.
	 */
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0);
	execve(k->argv[0], (char *const *)(uintptr_t)k->argv, env);
	_exit(127);
}

/* Closes all but the agent's descriptors and the channel; false on failure. */
static bool
take_fds(const struct reaper_args *k)
{
	int from[] = { k->in, k->out, k->err, k->ctl, k->procs, k->kill };
	int n = k->procs == -1 ? PROCS_FD : KILL_FD + 1, i;

	/* Move them above the targets first. */
	for (i = 0; i < n; i++)
		from[i] = fcntl(from[i], F_DUPFD, KILL_FD + 1);
	for (i = 0; i < n; i++)
		if (from[i] == -1 || dup2(from[i], i) == -1)
			return false;
	closefrom(n);
	return true;
}

/*
 * A keepalive counter that the starting process shares with reapers, or NULL.
 */
static _Atomic uint32_t *alive;

void
run_alive(void)
{
	void *p;

	if (alive == NULL) {
		p = mmap(NULL, sizeof(*alive), PROT_READ | PROT_WRITE,
		    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
		if (p == MAP_FAILED)
			return;
		alive = p;
	}
	(*alive)++;
}

/* Whether the keepalive counter has not moved for RUN_STILL_MS. */
static bool
starter_stalled(uint32_t *seen, unsigned *still)
{
	uint32_t now = *alive;

	*still = now == *seen ? *still + 1 : 0;
	*seen = now;
	return *still >= RUN_STILL_MS / CHECK_MS;
}

/* Waits for the agent to exit; returns false if it must be killed. */
static bool
await_agent(pid_t agent, int pidfd)
{
	struct pollfd p[2] = { { .fd = REAPER_FD, .events = POLLIN },
		{ .fd = pidfd, .events = POLLIN } };
	unsigned still = 0;
	uint32_t seen = 0;
	uint8_t ask;
	int n;

	for (;;) {
		n = poll(p, 2, alive == NULL ? -1 : CHECK_MS);
		if (n == -1 && errno == EINTR)
			continue;
		if (n == -1 ||
		    (n == 0 && alive != NULL && starter_stalled(&seen, &still)))
			return false;
		if (n == 0)
			continue;
		if (p[1].revents != 0)
			return true;
		if (p[0].revents == 0)
			continue;
		if (recv(REAPER_FD, &ask, sizeof(ask), 0) != sizeof(ask) ||
		    ask != ASK_TERM)
			return false;
		kill(-agent, SIGTERM);
	}
}

void
run_reaper(const struct reaper_args *k)
{
	struct reaper_status result = { .code = CLD_EXITED, .status = 127 };
	siginfo_t si = { .si_pid = 0 };
	bool spares = false;
	pid_t agent;
	int pidfd;

	setsid();
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0);
	(void)prctl(PR_SET_NAME, "agent-keeper", 0, 0, 0);
	if (!take_fds(k))
		_exit(127);
	if (k->urgent)
		raise_priority();
	agent = fork();
	if (agent == 0)
		exec_program(k);
	/*
	 * Our copies would hide the agent's exit from the other ends of its
	 * pipes.
	 */
	close(STDIN_FILENO);
	close(STDOUT_FILENO);
	close(STDERR_FILENO);
	/* Killing the fence process by name must not hit the reaper. */
	setproctitle("-agent-keeper");
	pidfd = agent == -1 ? -1 : pidfd_open(agent, 0);
	if (pidfd != -1 && !await_agent(agent, pidfd)) {
		kill(agent, SIGKILL);
		kill(-agent, SIGKILL);
	}
	if (pidfd != -1 &&
	    waitid(P_PIDFD, (id_t)pidfd, &si, WEXITED | WNOWAIT) == 0) {
		result.code = si.si_code;
		result.status = si.si_status;
		spares = k->detaches && si.si_code == CLD_EXITED &&
		    si.si_status == 0;
		/* Until the agent is reaped, its pid cannot be reused. */
		if (!spares)
			kill(-agent, SIGKILL);
	}
	(void)send(REAPER_FD, &result, sizeof(result), MSG_NOSIGNAL);
	if (spares)
		_exit(0);
	/* cgroup.kill is atomic, so forking does not escape it. */
	if (k->kill != -1)
		(void)!write(KILL_FD, "1", 1);
	reaper_end_children();
	_exit(0);
}

void
run_end_strays(bool (*ours)(pid_t))
{
	pid_t pids[CHILDREN];
	siginfo_t si;
	size_t i, n;

	n = list_children(pids, CHILDREN);
	for (i = 0; i < n; i++) {
		if (ours(pids[i]))
			continue;
		kill(pids[i], SIGKILL);
		/* SIGCHLD follows if the process is not dead yet. */
		(void)waitid(P_PID, (id_t)pids[i], &si, WEXITED | WNOHANG);
	}
}
