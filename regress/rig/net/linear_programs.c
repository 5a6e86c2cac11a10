/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The programs: PER_NODE processes for each node, which get their calls and
 * record the results in shared memory.  They run as a user without privileges,
 * who owns all files.  Each round has a new directory.
 */

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/wait.h>

#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <grp.h>
#include <limits.h>
#include <sched.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <time.h>
#include <unistd.h>

#include "linear.h"

enum {
	USER = 65534,
	TIMEOUT_S = 120,
	SPIN_US = 50
};
enum order {
	ENTER_ROUND,
	PLAY_WAVE,
	LEAVE_ROUND
};

static struct {
	sem_t go[PROGRAMS], done;
	enum order order;
	unsigned wave;
	char round[16];
	uint64_t began_us;
	bool spins;
	atomic_uint clock, arrivals;
	struct history history;
} * shared;
static char homes[NODES][PATH_MAX];
static pid_t pids[PROGRAMS];

static uint64_t
read_clock_us(void)
{
	struct timespec now;

	clock_gettime(CLOCK_MONOTONIC, &now);
	return (uint64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

/* The shared counter orders the events; the clock only helps a reader. */
static unsigned
stamp_event(void)
{
	unsigned now = read_clock_us() - shared->began_us;
	unsigned last = atomic_load(&shared->clock), next;

	do
		next = MAX(now, last + 1);
	while (!atomic_compare_exchange_weak(&shared->clock, &last, next));
	return next;
}

/* Calls of a few microseconds overlap only if they start in pairs. */
static void
await_partner(void)
{
	unsigned pair = atomic_fetch_add(&shared->arrivals, 1) / 2;
	uint64_t deadline = read_clock_us() + SPIN_US;

	while (atomic_load(&shared->arrivals) / 2 == pair &&
	    read_clock_us() < deadline)
		continue;
}

static void
play_wave(unsigned program, int fds[SLOTS])
{
	struct history *h = &shared->history;

	for (struct call *c = h->calls; c < h->calls + h->count; c++) {
		if (c->program != program || c->wave != shared->wave)
			continue;
		if (shared->spins)
			await_partner();
		else if (c->pause_us > 0)
			usleep(c->pause_us);
		c->start = stamp_event();
		make_call(c, fds);
		c->end = stamp_event();
	}
}

static NORETURN void
run_program(unsigned program)
{
	const char *path = homes[program / PER_NODE];
	int home = open(path, O_PATH), fds[SLOTS] = { -1, -1, -1 };

	if (home == -1)
		err(2, "%s", path);
	/* A change of the user resets both settings of prctl(2). */
	if (setgroups(0, NULL) != 0 || setgid(USER) != 0 || setuid(USER) != 0 ||
	    prctl(PR_SET_DUMPABLE, 1) != 0 ||
	    prctl(PR_SET_PDEATHSIG, SIGKILL) != 0)
		err(2, "cannot become user %d", USER);
	for (;; sem_post(&shared->done)) {
		while (sem_wait(&shared->go[program]) != 0)
			continue;
		if (shared->order == PLAY_WAVE) {
			play_wave(program, fds);
			continue;
		}
		for (size_t i = 0; i < SLOTS; i++) {
			if (fds[i] != -1)
				close(fds[i]);
			fds[i] = -1;
		}
		if (shared->order == ENTER_ROUND &&
		    (fds[TOP_FD] = openat(home, shared->round, O_RDONLY)) == -1)
			err(2, "%s/%s", path, shared->round);
	}
}

/* A mount treats callers differently if it cannot see them in its /proc. */
static void
choose_namespace(const char *dir, bool outside)
{
	const char *root = strstr(dir, "/root/");
	char path[PATH_MAX] = "/proc/self/ns/pid";
	int fd;

	if (!outside && strncmp(dir, "/proc/", 6) == 0 && root != NULL)
		snprintf(path, sizeof(path), "%.*s/ns/pid", (int)(root - dir),
		    dir);
	fd = open(path, O_RDONLY);
	if (fd == -1 || setns(fd, CLONE_NEWPID) != 0)
		err(2, "cannot enter %s", path);
	close(fd);
}

static void
make_directory(const char *path)
{
	if (mkdir(path, 0700) != 0 || chown(path, USER, USER) != 0)
		err(2, "cannot make %s", path);
}

void
start_programs(char *const dirs[], size_t count, bool outside)
{
	shared = mmap(NULL, sizeof(*shared), PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	if (shared == MAP_FAILED)
		err(2, "mmap");
	sem_init(&shared->done, 1, 0);
	umask(0);
	for (size_t i = 0; i < NODES; i++)
		snprintf(homes[i], sizeof(homes[i]), "%s/linear.%d",
		    dirs[i % count], (int)getpid());
	make_directory(homes[0]);
	for (unsigned i = 0; i < PROGRAMS; i++) {
		sem_init(&shared->go[i], 1, 0);
		choose_namespace(dirs[i / PER_NODE % count], outside);
		pids[i] = fork();
		if (pids[i] == -1)
			err(2, "fork");
		if (pids[i] == 0)
			run_program(i);
	}
}

static bool
await_program(void)
{
	struct timespec deadline;

	for (int waited = 0; waited < TIMEOUT_S; waited++) {
		clock_gettime(CLOCK_MONOTONIC, &deadline);
		deadline.tv_sec++;
		if (sem_clockwait(&shared->done, CLOCK_MONOTONIC, &deadline) ==
		    0)
			return true;
		if (waitpid(-1, NULL, WNOHANG) > 0)
			errx(2, "a program has exited");
	}
	return false;
}

/* Wakes the programs that the order concerns; returns false if one hangs. */
static bool
give_order(enum order order, unsigned wave)
{
	const struct history *h = &shared->history;
	unsigned woken = 0;

	shared->order = order;
	shared->wave = wave;
	atomic_store(&shared->arrivals, 0);
	for (const struct call *c = h->calls; c < h->calls + h->count; c++)
		if ((order != PLAY_WAVE || c->wave == wave) &&
		    (woken >> c->program & 1) == 0) {
			woken |= 1U << c->program;
			sem_post(&shared->go[c->program]);
		}
	for (; woken != 0; woken &= woken - 1)
		if (!await_program())
			return false;
	return true;
}

static const char *
name_round(unsigned seed)
{
	static char path[PATH_MAX + 16];

	snprintf(path, sizeof(path), "%s/%u", homes[seed % NODES], seed);
	return path;
}

/* Returns false if a call hangs; that call has a start, but no end. */
bool
play_round(struct history *h, unsigned seed, bool spins)
{
	unsigned waves = h->calls[h->count - 1].wave + 1;
	bool ended;

	make_directory(name_round(seed));
	snprintf(shared->round, sizeof(shared->round), "%u", seed);
	shared->history = *h;
	shared->spins = spins;
	shared->began_us = read_clock_us();
	atomic_store(&shared->clock, 0);
	ended = give_order(ENTER_ROUND, 0);
	for (unsigned wave = 0; wave < waves && ended; wave++)
		ended = give_order(PLAY_WAVE, wave);
	*h = shared->history;
	return ended && give_order(LEAVE_ROUND, 0);
}

static int
remove_entry(const char *path, const struct stat *st, int type, struct FTW *at)
{
	return type == FTW_DP ? rmdir(path) : unlink(path);
}

void
remove_round(unsigned seed)
{
	if (nftw(name_round(seed), remove_entry, 16, FTW_DEPTH | FTW_PHYS) != 0)
		err(2, "cannot remove %s", name_round(seed));
}

/* The directories of rejected rounds stay. */
void
stop_programs(void)
{
	for (size_t i = 0; i < PROGRAMS; i++) {
		kill(pids[i], SIGKILL);
		waitpid(pids[i], NULL, 0);
	}
	if (rmdir(homes[0]) != 0 && errno != ENOTEMPTY)
		err(2, "cannot remove %s", homes[0]);
}
