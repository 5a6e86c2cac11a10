/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests which writes of an exited mount may still be in flight: a failed write
 * and one that began long before the exit, but not one that had just begun, nor
 * any from before a reboot.
 */

#include <sys/stat.h>

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include <atf-c.h>

#include "ipc/writes.h"

#define SEC UINT64_C(1000000)
#define NOW (1000 * SEC)

static char why[256];

static bool
over(struct writes_page *p, uint32_t pid)
{
	return writes_over(p, pid, NOW, why, sizeof(why));
}

/* Claims a slot as a mount does. */
static struct writes *
claim(struct writes_page *p, uint32_t pid)
{
	unsigned i;

	for (i = 0; i < WRITES_MOUNTS; i++) {
		if (atomic_load(&p->mount[i].pid) != 0)
			continue;
		atomic_store(&p->mount[i].pid, pid);
		return &p->mount[i];
	}
	return NULL;
}

ATF_TC_WITHOUT_HEAD(one_mount);
ATF_TC_BODY(one_mount, tc)
{
	struct writes_page *p = writes_open("./control.sock"), *mine;
	struct writes *w;
	unsigned i;

	ATF_REQUIRE(p != NULL);
	mine = writes_open("./control.sock");
	ATF_REQUIRE(mine != NULL);
	ATF_CHECK_MSG(over(p, 7), "it never wrote");
	w = claim(mine, 7);
	ATF_REQUIRE(w != NULL);
	ATF_CHECK(claim(mine, 8) != w);
	atomic_store(&w->since[3], NOW - SEC);
	ATF_CHECK_MSG(over(p, 7), "the disk answered before it could end");
	ATF_CHECK_EQ_MSG(0, atomic_load(&w->pid), "its slot is free");
	ATF_CHECK_EQ(0, atomic_load(&w->since[3]));

	ATF_CHECK_EQ(w, claim(mine, 9));
	atomic_store(&w->since[63], NOW - 4 * SEC);
	ATF_CHECK(!over(p, 9));
	ATF_CHECK_MSG(strstr(why, "process 9") != NULL, "%s", why);
	ATF_CHECK_MSG(!over(p, 9), "the verdict must persist");
	ATF_CHECK_MSG(!writes_all_over(p, NOW + SEC, why, sizeof(why)),
	    "nor with the next engine");
	atomic_store(&w->since[63], 0);
	atomic_store(&w->failed, 1);
	ATF_CHECK(!over(p, 9));
	ATF_CHECK_MSG(over(p, 8), "another mount is not affected");

	for (i = 1; i < WRITES_MOUNTS; i++)
		ATF_REQUIRE(claim(mine, 100 + i) != NULL);
	ATF_CHECK(claim(mine, 99) == NULL);
	writes_close(mine);
	writes_close(p);
}

/* The parent's verdict on an exited engine's mounts holds for the next one. */
ATF_TC_WITHOUT_HEAD(verdict_persists);
ATF_TC_BODY(verdict_persists, tc)
{
	struct writes_page *p = writes_open("empty");
	struct writes *w;

	ATF_REQUIRE(p != NULL);
	w = claim(p, INT32_MAX);
	ATF_REQUIRE(w != NULL);
	atomic_store(&w->since[1], NOW - SEC);
	ATF_CHECK(over(p, INT32_MAX));
	ATF_CHECK_MSG(writes_all_over(p, NOW + 3600 * SEC, why, sizeof(why)),
	    "a safe verdict must hold for the next engine");
	ATF_REQUIRE_EQ(w, claim(p, INT32_MAX));
	atomic_store(&w->since[1], NOW - 20 * SEC);
	ATF_CHECK(!over(p, INT32_MAX));
	ATF_CHECK_MSG(!writes_all_over(p, NOW + SEC, why, sizeof(why)),
	    "an unsafe verdict must hold for the next engine");
	writes_close(p);
}

/* The state that the next engine finds. */
ATF_TC_WITHOUT_HEAD(next_engine);
ATF_TC_BODY(next_engine, tc)
{
	struct writes_page *p = writes_open("empty");
	struct writes *w;

	ATF_REQUIRE(p != NULL);
	/* No process has this number. */
	w = claim(p, INT32_MAX);
	ATF_REQUIRE(w != NULL);
	atomic_store(&w->since[0], NOW - 30 * SEC);
	ATF_CHECK(writes_all_over(p, NOW, why, sizeof(why)));
	ATF_CHECK_EQ(0, atomic_load(&w->pid));
	ATF_REQUIRE_EQ(w, claim(p, INT32_MAX));
	atomic_store(&w->failed, 1);
	writes_close(p);

	p = writes_open("empty");
	ATF_REQUIRE(p != NULL);
	ATF_CHECK(!writes_all_over(p, NOW, why, sizeof(why)));
	p->boot[0] ^= 1;
	writes_close(p);
	p = writes_open("empty");
	ATF_REQUIRE(p != NULL);
	ATF_CHECK_MSG(writes_all_over(p, NOW, why, sizeof(why)),
	    "the machine was restarted");
	ATF_CHECK(claim(p, 1) == &p->mount[0]);
	writes_close(p);
}

/* writes.5: the descriptor stands for the memory of an exited mount. */
ATF_TC_WITHOUT_HEAD(memory_in_use);
ATF_TC_BODY(memory_in_use, tc)
{
	const uint32_t pid = INT32_MAX - 1;
	struct writes_page *p = writes_open("empty");
	struct flock lock = writes_lock(pid, F_RDLCK);
	int fd = open(WRITES_FILE, O_RDONLY);

	ATF_REQUIRE(p != NULL && fcntl(fd, F_OFD_SETLK, &lock) == 0);
	claim(p, pid);
	ATF_CHECK_MSG(over(p, pid), "no write was in flight");
	atomic_store(&claim(p, pid - 1)->since[WRITES_ASYNC], NOW);
	ATF_CHECK_MSG(over(p, pid - 1), "the lock is another mount's");
	atomic_store(&claim(p, pid)->since[WRITES_ASYNC], NOW);
	ATF_CHECK(!writes_all_over(p, NOW, why, sizeof(why)));
	ATF_CHECK(!over(p, pid));
	ATF_CHECK_MSG(strstr(why, "exited before") != NULL, "%s", why);
	close(fd);
	ATF_CHECK_MSG(!over(p, pid), "the verdict must persist");
	writes_close(p);
}

/* The run directory is removed while a mount and the daemon use the page. */
ATF_TC_WITHOUT_HEAD(run_dir_removed);
ATF_TC_BODY(run_dir_removed, tc)
{
	static const char path[] = "run/empty";
	struct writes_page *old, *next;

	ATF_REQUIRE_EQ(0, mkdir("run", 0700));
	old = writes_open(path);
	ATF_REQUIRE(old != NULL);
	ATF_REQUIRE_EQ(0, unlink("run/" WRITES_FILE));
	ATF_REQUIRE_EQ(0, rmdir("run"));
	ATF_CHECK(!page_keep(path, WRITES_FILE));
	ATF_REQUIRE_EQ(0, mkdir("run", 0700));
	ATF_CHECK(page_keep(path, WRITES_FILE));
	ATF_CHECK_EQ_MSG(0, access("run/" WRITES_FILE, F_OK),
	    "a new mount has nowhere to note its writes");
	/* The next engine may open the page before the file is restored. */
	ATF_CHECK_EQ(0, unlink("run/" WRITES_FILE));
	next = writes_open(path);
	ATF_REQUIRE(next != NULL);
	atomic_store(&old->mount[3].failed, 1);
	ATF_CHECK_EQ(1, atomic_load(&next->mount[3].failed));
	writes_close(next);
	writes_close(old);
}

/*
 * A lost path leaves a write's outcome open; a reservation conflict does not.
 */
ATF_TC_WITHOUT_HEAD(errors);
ATF_TC_BODY(errors, tc)
{
	ATF_CHECK(write_is_over(EBADE));
	ATF_CHECK(write_is_over(ENOSPC));
	ATF_CHECK(!write_is_over(EIO));
	ATF_CHECK(!write_is_over(ENOLINK));
	ATF_CHECK(!write_is_over(ETIMEDOUT));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, one_mount);
	ATF_TP_ADD_TC(tp, verdict_persists);
	ATF_TP_ADD_TC(tp, next_engine);
	ATF_TP_ADD_TC(tp, run_dir_removed);
	ATF_TP_ADD_TC(tp, memory_in_use);
	ATF_TP_ADD_TC(tp, errors);
	return atf_no_error();
}
