/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A client of libdlm for tests, on ours or on the distribution's.  It runs the
 * commands of its arguments, and prints a line with the result of each:
 *
 *   create NAME MODE | excl NAME | open NAME | release | purge PID | thread
 *   lock NAME MODE FLAGS    waits; the flags are a number
 *   try NAME                the same without a queue; ignores the status block
 *   timeout NAME CS         requests EX for so many centiseconds
 *   owned NAME XID          requests EX for that transaction
 *   count THREADS ROUNDS    adds 1 to a value block, each time under EX
 *   value                   prints that number
 *   flood N                 requests N locks before it dispatches
 *   default                 uses the default lockspace
 *   user UID | await FILE
 */

#include <err.h>
#include <errno.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <unistd.h>

#include "core/lock/dlm_mode.h"
#include "libdlm/abi.h"

#define THREADS_MAX 16

static dlm_lshandle_t ls;
static char **args;
static long pending;

static const char *
word(void)
{
	if (*args == NULL)
		errx(64, "an argument is missing");
	return *args++;
}

static long
number(void)
{
	return strtol(word(), NULL, 0);
}

/* These return 0 or an error number. */
static int
result(int returned, const struct dlm_lksb *lksb)
{
	if (returned == -1)
		return errno;
	return lksb == NULL || lksb->sb_status == EUNLOCK ? 0 : lksb->sb_status;
}

static int
opened(dlm_lshandle_t handle)
{
	ls = handle;
	return handle == NULL ? errno : 0;
}

static int
lock_wait(struct dlm_lksb *lksb, const char *name, long mode, long flags)
{
	return result(dlm_ls_lock_wait(ls, mode, lksb, flags, name,
			  strlen(name), 0, NULL, NULL, NULL),
	    lksb);
}

static void
on_ast(void *arg)
{
	pending--;
}

static int
dispatch_all(void)
{
	struct pollfd pfd = { .fd = dlm_ls_get_fd(ls), .events = POLLIN };

	while (pending > 0)
		if (poll(&pfd, 1, -1) == -1 || dlm_dispatch(pfd.fd) == -1)
			return errno;
	return 0;
}

static int
lock_extended(bool timed)
{
	static struct dlm_lksb lksb;
	const char *name = word();
	uint64_t value = number();

	pending = 1;
	if (dlm_ls_lockx(ls, DLM_EX, &lksb, timed ? LKF_TIMEOUT : 0, name,
		strlen(name), 0, on_ast, NULL, NULL, timed ? NULL : &value,
		timed ? &value : NULL) == -1)
		return errno;
	return dispatch_all() != 0 ? errno : lksb.sb_status;
}

static int
flood(long n)
{
	struct dlm_lksb *lksb = calloc(n, sizeof(*lksb));
	int error = lksb == NULL ? ENOMEM : 0;

	for (pending = 0; error == 0 && pending < n; pending++)
		error =
		    result(dlm_ls_lock(ls, DLM_EX, &lksb[pending], 0, &pending,
			       sizeof(pending), 0, on_ast, NULL, NULL, NULL),
			NULL);
	if (error == 0)
		error = dispatch_all();
	for (long i = 0; error == 0 && i < n; i++)
		error = lksb[i].sb_status;
	free(lksb);
	return error;
}

static unsigned
add(unsigned amount)
{
	unsigned value[DLM_LVB_LEN / sizeof(unsigned)] = { 0 };
	struct dlm_lksb lksb = { .sb_lvbptr = (char *)value };

	errno = lock_wait(&lksb, "counter", DLM_EX, LKF_VALBLK);
	value[0] += amount;
	if (errno != 0 ||
	    dlm_ls_unlock_wait(ls, lksb.sb_lkid, LKF_VALBLK, &lksb) == -1)
		err(1, "counter");
	return value[0];
}

static void *
count_thread(void *rounds)
{
	for (long i = 0; i < *(long *)rounds; i++)
		add(1);
	return NULL;
}

static int
count(void)
{
	pthread_t threads[THREADS_MAX];
	long n = number(), rounds = number();

	for (long i = 0; i < n; i++)
		if (i == THREADS_MAX ||
		    pthread_create(&threads[i], NULL, count_thread, &rounds))
			errx(1, "too many threads");
	for (long i = 0; i < n; i++)
		pthread_join(threads[i], NULL);
	return 0;
}

static int
use_default(void)
{
	struct dlm_lksb lksb = { 0 };
	int first, second;

	if (lock_resource("r", DLM_PR, 0, &first) == -1 ||
	    lock_resource("r", DLM_EX, LKF_CONVERT, &first) == -1)
		return errno;
	if (lock_resource("r", DLM_PR, DLM_F_NOQUEUE, &second) == 0 ||
	    errno != EAGAIN || dlm_pthread_init() == 0 || errno != EEXIST)
		errx(1, "a second lock or thread was not refused");
	if (unlock_resource(first) == -1 || dlm_get_fd() == -1 ||
	    dlm_lock_wait(DLM_EX, &lksb, 0, "r", 1, 0, NULL, NULL, NULL) ||
	    dlm_unlock_wait(lksb.sb_lkid, 0, &lksb) == -1)
		return errno;
	return result(dlm_pthread_cleanup(), &lksb);
}

static int
run(const char *command)
{
	static struct dlm_lksb lksb;
	static const char *space;
	const char *name;
	long mode;

	if (strcmp(command, "create") == 0) {
		space = word();
		return opened(dlm_create_lockspace(space, number()));
	}
	if (strcmp(command, "excl") == 0)
		return opened(
		    dlm_new_lockspace(space = word(), 0600, DLM_LSFL_NEWEXCL));
	if (strcmp(command, "open") == 0)
		return opened(dlm_open_lockspace(space = word()));
	if (strcmp(command, "release") == 0)
		return result(dlm_release_lockspace(space, ls, 1), NULL);
	if (strcmp(command, "purge") == 0) {
		mode = number();
		return result(dlm_ls_purge(ls, 0, mode < 0 ? getpid() : mode),
		    NULL);
	}
	if (strcmp(command, "thread") == 0)
		return result(dlm_ls_pthread_init(ls), NULL);
	if (strcmp(command, "lock") == 0) {
		name = word();
		mode = number();
		return lock_wait(&lksb, name, mode, number());
	}
	if (strcmp(command, "try") == 0) {
		name = word();
		return result(dlm_ls_lock_wait(ls, DLM_EX, &lksb, DLM_F_NOQUEUE,
				  name, strlen(name), 0, NULL, NULL, NULL),
		    NULL);
	}
	if (strcmp(command, "timeout") == 0 || strcmp(command, "owned") == 0)
		return lock_extended(command[0] == 't');
	if (strcmp(command, "count") == 0)
		return count();
	if (strcmp(command, "value") == 0)
		return result(printf("%u ", add(0)), NULL);
	if (strcmp(command, "flood") == 0)
		return flood(number());
	if (strcmp(command, "default") == 0)
		return use_default();
	if (strcmp(command, "user") == 0) {
		mode = number();
		return result(setgid(mode) == -1 ? -1 : setuid(mode), NULL);
	}
	if (strcmp(command, "await") != 0)
		errx(64, "unknown command %s", command);
	for (name = word(); access(name, F_OK) == -1;)
		usleep(20000);
	return 0;
}

int
main(int argc, char **argv)
{
	setvbuf(stdout, NULL, _IOLBF, 0);
	for (args = argv + 1; *args != NULL;) {
		const char *command = word();
		int error = run(command);

		printf("%s: %s\n", command,
		    error == 0 ? "ok" : strerrorname_np(error));
	}
	return 0;
}
