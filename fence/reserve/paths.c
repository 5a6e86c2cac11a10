/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Asks all paths at once.  A command to a dead path cannot be interrupted, so
 * each path gets a process.
 *
 * paths.1  Such a process may outlive the run.  It closes reserve.lock, and
 *          sends only commands that change no key (path_ask()).
 * paths.2  When each disk has answered on one path, the other paths get
 *          PATIENCE_MS.  A path that stays silent is not asked again, so that a
 *          run waits for it only once.
 */

#include <sys/mman.h>

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "base/clock.h"
#include "config/conf_reservation.h"
#include "reserve.h"

#define PATIENCE_MS (RESERVE_PATH_SECONDS * UINT64_C(1000))

/* The child leaves the answer in shared memory, and writes the path's index. */
static bool
start_child(struct path *answer, unsigned index, int done,
    enum pr_question question, uint64_t key)
{
	const int fd = answer->fd;
	const pid_t pid = fork();

	if (pid != 0)
		return pid != -1;
	if (dup2(fd, STDIN_FILENO) == -1 || dup2(done, STDOUT_FILENO) == -1)
		_exit(1);
	closefrom(STDERR_FILENO); /* paths.1 */
	answer->fd = STDIN_FILENO;
	path_ask(answer, question, key);
	answer->fd = fd;
	_exit(write(STDOUT_FILENO, &index, sizeof(index)) == -1);
}

static bool
have_all_answered(struct disk *disks, unsigned n)
{
	while (n > 0 && path_next(&disks[n - 1], NULL) != NULL)
		n--;
	return n == 0;
}

/* paths.2 */
static void
collect_answers(struct disk *disks, unsigned n, const struct path *answers,
    int fd)
{
	struct pollfd p = { .fd = fd, .events = POLLIN };
	uint64_t end = 0;
	unsigned i;

	for (;;) {
		const uint64_t now = clock_read_us(CLOCK_MONOTONIC) / 1000;
		int ready;

		if (end == 0 && have_all_answered(disks, n))
			end = now + PATIENCE_MS;
		ready = poll(&p, 1, end == 0 ? -1 : (int)(end - MIN(now, end)));
		if (ready == -1 && errno == EINTR)
			continue;
		if (ready != 1 || read(fd, &i, sizeof(i)) != sizeof(i))
			return;
		disks[i / DISK_PATHS_MAX].paths[i % DISK_PATHS_MAX] =
		    answers[i];
	}
}

void
paths_ask(struct disk *disks, unsigned n, enum pr_question question,
    uint64_t key)
{
	const size_t size = sizeof(disks->paths) * n;
	struct path *answers = mmap(NULL, size, PROT_READ | PROT_WRITE,
	    MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	int fds[2];
	const bool ready = answers != MAP_FAILED && pipe2(fds, O_CLOEXEC) == 0;

	for (unsigned i = 0; i < n * DISK_PATHS_MAX; i++) {
		struct disk *d = &disks[i / DISK_PATHS_MAX];
		struct path *p = &d->paths[i % DISK_PATHS_MAX];

		if (i % DISK_PATHS_MAX >= d->npaths || p->silent)
			continue;
		if (ready)
			answers[i] = *p;
		/* A lack of processes must not hide the answer of a path. */
		if (!ready ||
		    !start_child(&answers[i], i, fds[1], question, key)) {
			path_ask(p, question, key);
			continue;
		}
		/* The answer replaces this. */
		p->silent = true;
		p->read = PR_FAILED;
		p->nkeys = 0;
		strlcpy(p->error, "no answer", sizeof(p->error));
	}
	if (ready) {
		close(fds[1]);
		collect_answers(disks, n, answers, fds[0]);
		close(fds[0]);
	}
	if (answers != MAP_FAILED)
		(void)munmap(answers, size);
}
