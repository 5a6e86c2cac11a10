/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests libgfs/env/aio_queue.c through the real host.  A full pipe stands for a
 * disk that blocks the submission of a write.
 */

#include <sys/wait.h>

#include <atf-c.h>
#include <errno.h>
#include <event2/event.h>
#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include "libgfs/env/aio_queue.h"
#include "libgfs/env/dev.h"
#include "libgfs/env/env_host.h"

static struct event_base *base;
static struct env *env;
static struct writes *record;
static int ends[2];
static char junk[1 << 16];
static size_t capacity;

static void
main_fiber(void *arg)
{
	void (**body)(void) = (void (**)(void))arg;

	ATF_REQUIRE_EQ(0, env_host_note(env, "./socket", false, &record));
	ATF_REQUIRE(record != NULL);
	(*body)();
	event_base_loopbreak(base);
}

static void
run(void (*body)(void), bool nowait)
{
	int fd = open(WRITES_FILE, O_RDWR | O_CREAT, 0600);

	if (access("/proc/sys/fs/aio-max-nr", F_OK) != 0)
		atf_tc_skip("the kernel has no io_submit");
	ATF_REQUIRE_EQ(0, ftruncate(fd, sizeof(struct writes_page)));
	close(fd);
	(void)signal(SIGPIPE, SIG_IGN);
	ATF_REQUIRE_EQ(0, pipe(ends));
	capacity = (size_t)fcntl(ends[1], F_SETPIPE_SZ, (int)sizeof(junk));
	ATF_REQUIRE_EQ(sizeof(junk), capacity);
	ATF_REQUIRE_EQ(capacity, (size_t)write(ends[1], junk, capacity));
	base = event_base_new();
	env = env_host_new(base, 1);
	ATF_REQUIRE(env != NULL);
	env_host_aio(env, nowait);
	ATF_REQUIRE(env_spawn(env, main_fiber, (void *)&body, "main") != NULL);
	env_host_loop(env, 0);
	env_free(env);
	event_base_free(base);
}

#define CASE(name)                                                             \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		run(name##_body, true);                                        \
		run(name##_body, false);                                       \
	}

static uint64_t
noted(void)
{
	return atomic_load(&record->since[WRITES_ASYNC]);
}

static void
submit(struct iobatch *b)
{
	iobatch_init(b);
	env_submit(env, ends[1], IO_WRITE, 0, junk, 1, b);
}

/* Returns when the submitter is blocked, while the loop keeps running. */
static void
submit_blocked(struct iobatch *b)
{
	submit(b);
	while (env_host_owed(env) < 20000)
		env_sleep(env, 1000);
	ATF_REQUIRE_EQ(1, b->pending);
}

static size_t
drain(void)
{
	return (size_t)read(ends[0], junk, capacity);
}

/* aio_queue.2: the oldest write counts, and EAGAIN is no failure. */
static void
notes_body(void)
{
	struct iobatch first, second;
	uint64_t since;

	submit_blocked(&first);
	since = noted();
	ATF_REQUIRE(since != 0);
	submit(&second);
	env_sleep(env, 1000);
	ATF_REQUIRE_EQ(since, noted());
	ATF_REQUIRE_EQ(capacity, drain());
	ATF_REQUIRE_EQ(0, env_io_wait(env, &first));
	ATF_REQUIRE_EQ(0, env_io_wait(env, &second));
	ATF_REQUIRE(noted() == 0 && env_host_owed(env) == 0);
	ATF_REQUIRE_EQ(0, atomic_load(&record->failed));

	close(ends[0]);
	submit(&first);
	ATF_REQUIRE_EQ(EPIPE, env_io_wait(env, &first));
	ATF_REQUIRE_EQ(1, atomic_load(&record->failed));
}
CASE(notes)

/* aio_queue.3 */
static void
permit_body(void)
{
	struct iobatch first, second;

	submit_blocked(&first);
	submit(&second);
	env_sleep(env, 1000);
	env_permit(env, ends[1], false);
	ATF_REQUIRE_EQ(capacity, drain());
	ATF_REQUIRE_EQ(0, env_io_wait(env, &first));
	ATF_REQUIRE_EQ(EIO, env_io_wait(env, &second));
	ATF_REQUIRE_EQ(1, drain());
	ATF_REQUIRE(noted() == 0 && atomic_load(&record->failed) == 0);
	/* H5 of env_host.c: the helpers check it too. */
	iobatch_init(&first);
	env_submit(env, ends[1], IO_DISCARD, 0, NULL, 512, &first);
	ATF_REQUIRE_EQ(EIO, env_io_wait(env, &first));
}
CASE(permit)

/* The failure of the last write is recorded before the process exits. */
static void
settle_body(void)
{
	static struct iobatch first, second;

	submit_blocked(&first);
	submit(&second);
	env_sleep(env, 1000);
	close(ends[0]);
	env_host_settle(env);
	ATF_REQUIRE(noted() == 0 && atomic_load(&record->failed) > 0);
}
CASE(settle)

static bool
is_locked(pid_t pid)
{
	struct flock lock = writes_lock((uint32_t)pid, F_WRLCK);
	int fd = open(WRITES_FILE, O_RDONLY);

	ATF_REQUIRE_EQ(0, fcntl(fd, F_OFD_GETLK, &lock));
	close(fd);
	return lock.l_type != F_UNLCK;
}

/* A mount with a child process, which stays until the pipe is closed. */
static void
mount_with_child(void)
{
	char byte;

	ATF_REQUIRE(is_locked(getpid()));
	if (fork() == 0)
		_exit((int)read(STDIN_FILENO, &byte, 1));
	_exit(0);
}

/* writes.5: the lock lasts exactly as long as the memory of the mount. */
ATF_TC_WITHOUT_HEAD(lock);
ATF_TC_BODY(lock, tc)
{
	int stay[2], status;
	pid_t pid;

	if (access("/proc/sys/fs/aio-max-nr", F_OK) != 0)
		atf_tc_skip("the kernel has no io_submit");
	ATF_REQUIRE(pipe(stay) == 0 && (pid = fork()) != -1);
	if (pid == 0) {
		dup2(stay[0], STDIN_FILENO);
		close(stay[1]);
		run(mount_with_child, false);
	}
	ATF_REQUIRE(waitpid(pid, &status, 0) == pid && status == 0);
	ATF_REQUIRE(!is_locked(pid));
}

/* More requests of both sizes than there are slots. */
static void
crowd_body(void)
{
	const size_t count = 600, large = 68 << 10;
	uint8_t *out = dev_alloc(count * large), *in = dev_alloc(count * large);
	int fd = open("disk", O_RDWR | O_CREAT | O_TRUNC, 0600);
	struct iobatch b;

	ATF_REQUIRE(out != NULL && in != NULL && fd != -1);
	for (unsigned pass = 0; pass < 2; pass++) {
		iobatch_init(&b);
		for (size_t i = 0; i < count; i++) {
			out[i * large] = (uint8_t)(1 + i % 255);
			env_submit(env, fd, pass == 0 ? IO_WRITE : IO_READ,
			    i * large, (pass == 0 ? out : in) + i * large,
			    i % 2 == 0 ? large : 512, &b);
		}
		ATF_REQUIRE_EQ(0, env_io_wait(env, &b));
	}
	ATF_REQUIRE(memcmp(out, in, count * large) == 0);
	/* A read that ends early is an error. */
	env_submit(env, fd, IO_READ, (count - 1) * large, in, large, &b);
	ATF_REQUIRE_EQ(EIO, env_io_wait(env, &b));
	ATF_REQUIRE(noted() == 0 && atomic_load(&record->failed) == 0);
	ATF_REQUIRE_EQ(0, unlink("disk"));
	close(fd);
	dev_free(out);
	dev_free(in);
}
CASE(crowd)

/* A flush beside other requests reaches the kernel, which refuses a pipe. */
static void
flush_body(void)
{
	int fd = open("disk", O_RDWR | O_CREAT | O_TRUNC, 0600);
	struct iobatch write, file, pipe;

	ATF_REQUIRE(fd != -1);
	iobatch_init(&write);
	iobatch_init(&file);
	iobatch_init(&pipe);
	env_submit(env, fd, IO_WRITE, 0, junk, 512, &write);
	env_submit(env, fd, IO_FLUSH, 0, NULL, 0, &file);
	env_submit(env, ends[1], IO_FLUSH, 0, NULL, 0, &pipe);
	ATF_REQUIRE_EQ(0, env_io_wait(env, &write));
	ATF_REQUIRE_EQ(0, env_io_wait(env, &file));
	ATF_REQUIRE_EQ(EINVAL, env_io_wait(env, &pipe));
	ATF_REQUIRE(noted() == 0 && atomic_load(&record->failed) == 0);
	close(fd);
}
CASE(flush)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, notes);
	ATF_TP_ADD_TC(tp, permit);
	ATF_TP_ADD_TC(tp, settle);
	ATF_TP_ADD_TC(tp, lock);
	ATF_TP_ADD_TC(tp, crowd);
	ATF_TP_ADD_TC(tp, flush);
	return atf_no_error();
}
