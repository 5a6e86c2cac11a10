/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The process is asked to exit only when the kernel uses no lockspace.  The
 * next one starts after that exit, with a back-off after crashes.
 *
 * Other nodes wait for its acknowledgements, so it is killed if it does not
 * answer pings.  The kernel may block its exit for ever, so the machine reboots
 * without waiting for that.  The services of other nodes cannot see that they
 * wait for it, so the timeout must stay below SILENCE_US of runner_check.c.
 */

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "config/conf_finding.h"
#include "config/service_keys.h"
#include "host/reboot.h"
#include "ipc/kernel_spaces.h"
#include "ipc/proto.h"
#include "kdlm_child.h"
#include "process/run_wait.h"
#include "process/supervise.h"
#include "selffence/watchdog.h"

#define CHECK_US  UINT64_C(5000000)
#define LOG_US	  UINT64_C(10000000) /* between two log lines */
#define PING_US	  UINT64_C(1000000)
#define PINGS_MAX 10 /* ping periods without an answer */

struct kdlm_child {
	struct supervised proc;
	const struct parent_setup *set;
	struct volumes *volumes;
	struct watchdog_feed *watchdog;
	void (*ended)(void *);
	void *arg;
	struct loop_timer *ping;
	bool wanted; /* the engine is in service */
	int trigger; /* from M_KERNEL_READY; -1: none yet */
	/* Counts timer runs, not time: the parent may have been stalled. */
	unsigned unanswered;
	uint64_t logged;
	bool lost; /* the reboot has been attempted */
};

struct command {
	char path[PATH_MAX], socket[512], journal[128];
	const struct parent_setup *set;
	int log;
};

static void
exec_kdlm(const void *arg, int fd)
{
	const struct command *c = arg;
	const char *argv[10], *envp[3];
	size_t n = 0, e = 0;
	sigset_t none;

	argv[n++] = KDLM_PROGRAM;
	argv[n++] = "-p";
	if (c->set->opts.foreground)
		argv[n++] = "-d";
	if (c->set->opts.verbose)
		argv[n++] = "-v";
	argv[n++] = "-f";
	argv[n++] = c->set->conffile;
	argv[n++] = "-s";
	argv[n++] = c->socket;
	argv[n] = NULL;
	envp[e++] = "PATH=/usr/sbin:/usr/bin:/sbin:/bin";
	if (c->journal[0] != '\0')
		envp[e++] = c->journal;
	envp[e] = NULL;
	if (proc_keep(fd, c->log, -1) == -1)
		_exit(127);
	signal(SIGPIPE, SIG_DFL);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	execve(c->path, (char *const *)(uintptr_t)argv,
	    (char *const *)(uintptr_t)envp);
	_exit(127);
}

/* kernel_spaces.4.  Only once: the reboot may take a moment. */
static void
reset_machine(struct kdlm_child *k, bool ours)
{
	k->lost = true;
	/* An engine that has not noticed still sends valid keepalives. */
	watchdog_feed_starve(k->watchdog);
	/* For the lockspaces of an earlier daemon, the operator decides. */
	if (reboot_now(k->trigger, ours))
		return;
	log_warnx("kernel: this machine cannot restart itself: restart it, or "
		  "have it fenced");
}

static void
reboot_machine(struct kdlm_child *k, const char *why)
{
	char names[256];

	if (k->lost || kspaces_names(names, sizeof(names)) == 0)
		return;
	log_warnx("kernel: this machine is restarted, because %s while the "
		  "kernel uses the lockspaces %s",
	    why, names);
	reset_machine(k, k->proc.started != 0);
}

/* Runs from M_KERNEL_READY on. */
static void
ping_kdlm(void *arg)
{
	struct kdlm_child *k = arg;

	if (k->proc.pid == 0 || k->proc.ipc == NULL)
		return;
	loop_timer_set(k->ping, PING_US);
	if (k->unanswered++ == 0)
		(void)ipc_send(k->proc.ipc, M_FENCE_ASK, 0, NULL, 0, -1);
	if (k->unanswered != PINGS_MAX + 1)
		return;
	log_warnx("kernel: %s (process %d) hangs: it is killed", KDLM_PROGRAM,
	    (int)k->proc.pid);
	reboot_machine(k, KDLM_PROGRAM " hangs");
	supervise_signal(&k->proc, SIGKILL);
}

static bool
on_kdlm_message(void *arg, const struct msg *m)
{
	struct kdlm_child *k = arg;

	if (m->type == M_FENCE_HERE && m->fd == -1) {
		k->unanswered = 0;
		return true;
	}
	if (m->type != M_KERNEL_READY || m->fd == -1)
		return false;
	if (k->trigger != -1)
		close(k->trigger);
	k->trigger = m->fd;
	k->unanswered = 0;
	ping_kdlm(k);
	if (k->wanted)
		volumes_allow_kernel(k->volumes);
	return true;
}

static void
start_kdlm(void *arg)
{
	struct kdlm_child *k = arg;
	struct command c = { .set = k->set, .log = log_fd() };
	const char *journal = getenv("JOURNAL_STREAM");
	int fd = -1;
	pid_t pid;

	if (!k->wanted || k->proc.pid != 0)
		return;
	if (journal != NULL)
		snprintf(c.journal, sizeof(c.journal), "JOURNAL_STREAM=%s",
		    journal);
	snprintf(c.socket, sizeof(c.socket), "%s/control.sock", k->set->rundir);
	if (!proc_beside(KDLM_PROGRAM, c.path)) {
		log_warnx("kernel: there is no program %s: the kernel's "
			  "lockspaces cannot be used; install clusterd again",
		    c.path);
		return;
	}
	pid = proc_fork(&fd, exec_kdlm, &c);
	supervise_adopt(&k->proc, pid, fd);
}

void
kdlm_child_begin(struct kdlm_child *k)
{
	if (!conf_needs_kernel(k->set->conf))
		return;
	k->wanted = true;
	start_kdlm(k);
}

/* kernel_spaces.5 */
static void
stop_kdlm(struct kdlm_child *k)
{
	k->wanted = false;
	loop_timer_stop(k->proc.timer);
	if (k->proc.pid != 0 && kspaces_count() == 0)
		supervise_signal(&k->proc, SIGTERM);
}

void
kdlm_child_stop(struct kdlm_child *k)
{
	stop_kdlm(k);
}

void
kdlm_child_progress(struct kdlm_child *k, char *text, size_t size)
{
	uint64_t now = clock_boot_us();
	char names[256];

	if (!kdlm_child_busy(k))
		return;
	kdlm_child_stop(k);
	if (kspaces_names(names, sizeof(names)) == 0)
		return;
	snprintf(text, size,
	    "waiting until the kernel has left the lockspaces %s: unmount "
	    "their volumes, and end the programs that use them",
	    names);
	if (now - k->logged < LOG_US)
		return;
	k->logged = now;
	log_info("kernel: %s", text);
}

void
kdlm_child_lost(struct kdlm_child *k, bool served)
{
	char names[256];

	stop_kdlm(k);
	reboot_machine(k, "the engine has ended");
	if (k->lost || !served ||
	    kspaces_other_persistent(service_is_space, names, sizeof(names)) ==
		0)
		return;
	log_warnx("this machine is restarted, because the engine has ended "
		  "with persistent locks in %s",
	    names);
	if (k->trigger == -1)
		k->trigger = reboot_open(watchdog_system()->root);
	reset_machine(k, true);
}

bool
kdlm_child_busy(const struct kdlm_child *k)
{
	return !k->wanted && k->proc.running;
}

static void
on_kdlm_exit(void *arg, const char *how)
{
	struct kdlm_child *k = arg;

	/* It may have recorded a lockspace after the engine's exit. */
	reboot_machine(k, KDLM_PROGRAM " has ended");
	if (!k->wanted) {
		k->ended(k->arg);
		return;
	}
	log_warnx("kernel: %s: %s", KDLM_PROGRAM, how);
	supervise_restart(&k->proc);
}

/* The exit of this process can reboot the machine. */
static const struct supervise_row row = { .name = "kernel: " KDLM_PROGRAM,
	.channel = CHANNEL_OPTIONAL,
	.fd_type = M_KERNEL_READY,
	.start = start_kdlm,
	.message = on_kdlm_message,
	.exited = on_kdlm_exit };

struct kdlm_child *
kdlm_child_new(struct loop *loop, const struct parent_setup *set,
    struct volumes *volumes, struct watchdog_feed *watchdog,
    void (*ended)(void *), void *arg)
{
	struct kdlm_child *k = calloc(1, sizeof(*k));

	if (k == NULL)
		fatal("kdlm");
	k->set = set;
	k->volumes = volumes;
	k->watchdog = watchdog;
	k->trigger = -1;
	if (!kspaces_open(set->opts.empty))
		fatal("cannot open the record of kernel lockspaces");
	k->ended = ended;
	k->arg = arg;
	supervise_init(&k->proc, loop, &row, k);
	k->ping = loop_timer_new(loop, ping_kdlm, k);
	return k;
}

void
kdlm_child_free(struct kdlm_child *k)
{
	supervise_free(&k->proc);
	if (k->trigger != -1)
		close(k->trigger);
	loop_timer_free(k->ping);
	free(k);
}

/* The check of clusterd -n. */
void
kdlm_check(const struct conf *c,
    void (*report)(void *, const struct conf_finding *), void *arg)
{
	struct check k = { .c = c, .report = report, .arg = arg };
	char path[PATH_MAX];
	const char *argv[] = { path, "-n", NULL };
	const struct run_what what = { .argv = argv, .timeout_us = CHECK_US };
	struct run_result r;

	if (!conf_needs_kernel(c))
		return;
	if (!proc_beside(KDLM_PROGRAM, path)) {
		begin(&k, "W098", "lockspaces");
		text(&k, "there is no program %s", path);
		fix(&k, "install clusterd again");
		end(&k);
		return;
	}
	if (run_and_wait(&what, &r, NULL))
		return;
	begin(&k, "W098", "%s",
	    c->lockspaces == SIDE_KERNEL ? "lockspaces" : "filesystems");
	text(&k, "%s",
	    r.last[0] != '\0' ? r.last : KDLM_PROGRAM " does not work here");
	end(&k);
}
