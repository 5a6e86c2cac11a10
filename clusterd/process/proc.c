/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "base/log.h"
#include "proc.h"

enum {
	PRIORITY = -15, /* as nice(1) counts */
	RR_PRIORITY = 2 /* low: other real-time tasks know why they are */
};

const char *
proc_role_name(enum proc_role role)
{
	switch (role) {
	case ROLE_PARENT:
		return "clusterd";
	case ROLE_ENGINE:
		return "engine";
	case ROLE_FENCE:
		return "fence";
	case ROLE_BEAT:
		return "beat";
	case ROLE_QDEVICE:
		return "qdevice";
	case ROLE_WITNESS:
		return "witness";
	case ROLE_METRICS:
		return "metrics";
	case ROLE_GATEWAY:
		return "gateway";
	case ROLE_ALERTS:
		return "alerts";
	}
	return "unknown";
}

static const char *
proc_role_flag(enum proc_role role)
{
	static const char *const flags[] = { [ROLE_ENGINE] = "-E",
		[ROLE_FENCE] = "-F",
		[ROLE_BEAT] = "-B",
		[ROLE_QDEVICE] = "-Q",
		[ROLE_WITNESS] = "-W" };

	return flags[role];
}

int
proc_pair(int fds[2])
{
	return socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds);
}

struct program {
	const char *path;
	const char *flag; /* its role; NULL: it has but one */
	const struct proc_opts *opts;
	int log;
};

static void
place(int fd, int number)
{
	if (fd == -1 || dup2(fd, number) == -1)
		close(number);
}

int
proc_keep(int fd, int log, int more)
{
	/* First out of each other's way. */
	fd = fcntl(fd, F_DUPFD, PROC_MORE + 1);
	log = fcntl(log, F_DUPFD, PROC_MORE + 1);
	more = fcntl(more, F_DUPFD, PROC_MORE + 1);
	place(fd, PROC_FD);
	place(log, PROC_LOG);
	place(more, PROC_MORE);
	closefrom(PROC_MORE + 1);
	return fd == -1 ? -1 : 0;
}

/* Between fork and exec: only calls that are safe there. */
static void
child_exec(const void *arg, int fd)
{
	const struct program *p = arg;
	const struct proc_opts *o = p->opts;
	const char *argv[12], *envp[4];
	char *journal;
	size_t n = 0, e = 0;
	sigset_t none;
	char var[128];

	argv[n++] = "clusterd";
	if (p->flag != NULL)
		argv[n++] = p->flag;
	if (o->foreground)
		argv[n++] = "-d";
	if (o->verbose)
		argv[n++] = "-v";
	argv[n++] = "-u";
	argv[n++] = o->user;
	argv[n++] = "-C";
	argv[n++] = o->empty;
	argv[n] = NULL;

	envp[e++] = "PATH=/usr/sbin:/usr/bin:/sbin:/bin";
	journal = getenv("JOURNAL_STREAM");
	if (journal != NULL) {
		snprintf(var, sizeof(var), "JOURNAL_STREAM=%s", journal);
		envp[e++] = var;
	}
	envp[e] = NULL;

	if (proc_keep(fd, p->log, -1) == -1)
		_exit(127);
	sigemptyset(&none);
	sigprocmask(SIG_SETMASK, &none, NULL);
	execve(p->path, (char *const *)(uintptr_t)argv,
	    (char *const *)(uintptr_t)envp);
	_exit(127);
}

pid_t
proc_fork(int *fd, void (*child)(const void *, int), const void *arg)
{
	int pair[2], saved;
	pid_t pid;

	if (proc_pair(pair) == -1)
		return -1;
	pid = fork();
	if (pid == 0) {
		child(arg, pair[1]);
		_exit(1);
	}
	saved = errno;
	close(pair[1]);
	if (pid == -1) {
		close(pair[0]);
		errno = saved;
		return -1;
	}
	*fd = pair[0];
	return pid;
}

bool
proc_beside(const char *program, char path[PATH_MAX])
{
	ssize_t n = readlink("/proc/self/exe", path, PATH_MAX - 1);
	char *slash;
	size_t left;

	path[MAX(n, 0)] = '\0';
	slash = strrchr(path, '/');
	if (slash == NULL)
		return false;
	left = (size_t)(path + PATH_MAX - slash - 1);
	return strlcpy(slash + 1, program, left) < left &&
	    access(path, X_OK) == 0;
}

pid_t
proc_spawn(enum proc_role role, const struct proc_opts *o, int *fd)
{
	struct program p = { "/proc/self/exe", proc_role_flag(role), o,
		log_fd() };

	return proc_fork(fd, child_exec, &p);
}

pid_t
proc_spawn_program(const char *path, const struct proc_opts *o, int *fd)
{
	struct program p = { path, NULL, o, log_fd() };

	return proc_fork(fd, child_exec, &p);
}

bool
proc_parse_options(struct proc_opts *o, int argc, char **argv)
{
	int ch;

	memset(o, 0, sizeof(*o));
	while ((ch = getopt(argc, argv, "C:du:v")) != -1) {
		switch (ch) {
		case 'C':
			o->empty = optarg;
			break;
		case 'd':
			o->foreground = true;
			break;
		case 'u':
			o->user = optarg;
			break;
		case 'v':
			o->verbose = true;
			break;
		default:
			return false;
		}
	}
	return o->empty != NULL && o->user != NULL && optind == argc;
}

void
proc_child_init(enum proc_role role, const struct proc_opts *o)
{
	char name[32];
	struct stat st;
	bool by_hand = fstat(PROC_FD, &st) == -1 || !S_ISSOCK(st.st_mode);

	snprintf(name, sizeof(name), "clusterd: %s", proc_role_name(role));
	log_inherit(name, o->foreground, o->verbose, by_hand ? -1 : PROC_LOG);
	if (by_hand)
		fatalx("%s: started by hand: this role is for the daemon's own "
		       "use",
		    name);
	(void)fcntl(PROC_FD, F_SETFD, FD_CLOEXEC);
	/*
	 * A terminal sends SIGINT to all of us; the parent alone decides, and
	 * its end shows as the end of the channel.
	 */
	signal(SIGINT, SIG_IGN);
	signal(SIGTERM, SIG_IGN);
	signal(SIGHUP, SIG_IGN);
	signal(SIGPIPE, SIG_IGN);
	setproctitle("%s", proc_role_name(role));
	/* Without it a short list of processes has the name of a link in /proc. */
	snprintf(name, sizeof(name), "clusterd-%s", proc_role_name(role));
	(void)prctl(PR_SET_NAME, name);
	/* The time zone is read now, while files can still be opened. */
	tzset();
}

void
proc_ended(int status, char *text, size_t size)
{
	if (WIFSIGNALED(status) && WTERMSIG(status) == SIGSYS)
		snprintf(text, size, "it made a forbidden system call");
	else if (WIFSIGNALED(status))
		snprintf(text, size, "it was ended by signal %d (%s)",
		    WTERMSIG(status), strsignal(WTERMSIG(status)));
	else
		snprintf(text, size, "it exited with status %d",
		    WEXITSTATUS(status));
}

void
proc_become(uid_t uid, gid_t gid)
{
	if (setgroups(1, &gid) == -1 || setresgid(gid, gid, gid) == -1 ||
	    setresuid(uid, uid, uid) == -1)
		fatal("cannot become user %u", (unsigned)uid);
	/* A user id that still can go back to root has dropped nothing. */
	if (uid != 0 && setuid(0) != -1)
		fatalx("user %u can become root again", (unsigned)uid);
	proc_no_new_privs();
}

void
proc_drop(const char *user, const char *dir)
{
	uid_t uid;
	gid_t gid;

	if (proc_user(user, &uid, &gid) == -1)
		fatalx("user %s does not exist: useradd --system %s", user,
		    user);
	if (chroot(dir) == -1 || chdir("/") == -1)
		fatal("chroot %s", dir);
	proc_become(uid, gid);
}

void
proc_confine(const struct proc_opts *o)
{
	tzset(); /* while files can be opened */
	if (geteuid() == 0)
		proc_drop(o->user, o->empty);
}

void
proc_prompt(void)
{
	struct rlimit rl = { .rlim_cur = RLIM_INFINITY,
		.rlim_max = RLIM_INFINITY };
	struct sched_param sp = { .sched_priority = RR_PRIORITY };

	/*
	 * The limit is that of the user we are about to become.  Memory is
	 * locked only without one: under a limit a later allocation fails,
	 * and a client could bring that about.
	 */
	if (setrlimit(RLIMIT_MEMLOCK, &rl) == -1)
		log_debug("cannot lock memory: not allowed to raise the limit");
	else if (mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) == -1)
		log_debug("mlockall: %s", strerror(errno));
	/* The kernel leaves the others a share, whatever we do. */
	if (sched_setscheduler(0, SCHED_RR | SCHED_RESET_ON_FORK, &sp) == 0)
		return;
	log_debug("round-robin scheduling: %s", strerror(errno));
	proc_raise_priority();
}

void
proc_raise_priority(void)
{
	if (setpriority(PRIO_PROCESS, 0, PRIORITY) == -1)
		log_debug("setpriority: %s", strerror(errno));
}

void
proc_no_new_privs(void)
{
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == -1)
		fatal("prctl(PR_SET_NO_NEW_PRIVS)");
}

void
proc_die_with_parent(void)
{
	if (prctl(PR_SET_PDEATHSIG, SIGKILL, 0, 0, 0) == -1)
		fatal("prctl(PR_SET_PDEATHSIG)");
}

int
proc_user(const char *user, uid_t *uid, gid_t *gid)
{
	const struct passwd *pw;

	pw = getpwnam(user);
	if (pw == NULL)
		return -1;
	*uid = pw->pw_uid;
	*gid = pw->pw_gid;
	return 0;
}

bool
proc_under_journal(void)
{
	const char *var = getenv("JOURNAL_STREAM");
	char mine[64];
	struct stat st;

	if (var == NULL || fstat(STDERR_FILENO, &st) == -1)
		return false;
	snprintf(mine, sizeof(mine), "%llu:%llu", (unsigned long long)st.st_dev,
	    (unsigned long long)st.st_ino);
	return strcmp(var, mine) == 0;
}

void
proc_notify(const char *state)
{
	struct sockaddr_un sun = { .sun_family = AF_UNIX };
	const struct timeval patience = { .tv_sec = 1 };
	const char *path = getenv("NOTIFY_SOCKET");
	size_t len;
	int fd;

	if (path == NULL || (path[0] != '/' && path[0] != '@'))
		return;
	len = strlen(path);
	if (len >= sizeof(sun.sun_path))
		return;
	memcpy(sun.sun_path, path, len);
	if (path[0] == '@')
		sun.sun_path[0] = '\0';
	fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	if (fd == -1)
		return;
	/* It may have something better to do than to read that. */
	(void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience,
	    sizeof(patience));
	if (sendto(fd, state, strlen(state), MSG_NOSIGNAL,
		(const struct sockaddr *)&sun,
		(socklen_t)(offsetof(struct sockaddr_un, sun_path) + len)) ==
	    -1)
		log_warn("systemd's socket: %s", path);
	close(fd);
}
