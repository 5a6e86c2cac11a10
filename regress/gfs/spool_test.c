/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves that tasks which deliver to one directory share commits, and that a
 * directory's fsync still saves what spool.c promises.
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/journal/log.h"
#include "libgfs/ops/spool.h"
#include "regress/rig/gfs/env_sim.h"
#include "regress/rig/gfs/pair.h"

enum {
	TRIP_US = 2000,
	CALL_US = 100, /* the longest time between two calls of a task */
	TASKS = 32,
	MAILS = 5,
	SECOND_US = 1000000
};

static struct spool spool;
static struct waitq woken;
static struct ginode *tmp, *box;
static struct rnd rnd;
static unsigned running, tickets, served, nmails;
static pid_t last_task;

static struct ginode *
make_dir(const char *name)
{
	struct ginode *ip;

	ATF_REQUIRE_EQ(0,
	    gfs_create(pair.root[0], name, S_IFDIR | 0700, 0, 0, NULL, NULL,
		true, &ip));
	return ip;
}

static uint64_t
count_commits(unsigned node)
{
	struct log_stats stats;

	log_stats(pair.fs[node], &stats);
	return stats.flushes;
}

static void
pause_task(void)
{
	env_sleep(vol_env(), 1 + rnd_below(&rnd, CALL_US));
}

/* The kernel's lock of the directory, which serves tasks in order. */
static void
lock_box(void)
{
	unsigned ticket;

	pause_task();
	ticket = tickets++;
	while (served != ticket)
		(void)env_wait(vol_env(), &woken, UINT64_MAX);
}

static void
unlock_box(void)
{
	served++;
	env_wake_all(vol_env(), &woken);
}

static void
move_mail(pid_t task)
{
	struct ginode *ip;
	char name[16];

	(void)snprintf(name, sizeof(name), "%u", nmails++);
	spool_forget_task(&spool, task);
	ip = pair_file(tmp, name, 6000, 1);
	ATF_REQUIRE_EQ(0, spool_fsync(&spool, task, ip, false));
	gfs_iput(ip);
	lock_box();
	ATF_REQUIRE_EQ(0, gfs_rename(tmp, name, box, name, 0));
	spool_note_rename(&spool, task, box);
	unlock_box();
	pause_task();
}

static void
sync_box(pid_t task)
{
	lock_box();
	ATF_REQUIRE_EQ(0, spool_fsync(&spool, task, box, true));
	ATF_REQUIRE_EQ(0, box->gl->nlog);
	unlock_box();
}

static void
deliver_mails(void *arg)
{
	pid_t task = ++last_task;

	for (unsigned i = 0; i < MAILS; i++) {
		move_mail(task);
		spool_open_dir(&spool, task, box);
		sync_box(task);
	}
	running--;
	env_wake_all(vol_env(), &woken);
}

/* Returns the commits. */
static uint64_t
run_tasks(unsigned n)
{
	uint64_t before = count_commits(0);

	for (running = 0; running < n; running++)
		ATF_REQUIRE(
		    env_spawn(vol_env(), deliver_mails, NULL, "mail") != NULL);
	while (running > 0)
		(void)env_wait(vol_env(), &woken, UINT64_MAX);
	return count_commits(0) - before;
}

static void
start_spool(void)
{
	uint64_t commits;

	rnd.s = vol_seed(1);
	waitq_init(&woken);
	spool.wq = &woken;
	env_sim_fixed(vol_env(), TRIP_US);
	tmp = make_dir("tmp");
	box = make_dir("new");
	commits = run_tasks(TASKS);
	printf("%u commits for %u mails\n", (unsigned)commits, nmails);
	ATF_REQUIRE(commits <= TASKS * MAILS / 4);
}

static void
stop_spool(void)
{
	gfs_iput(tmp);
	gfs_iput(box);
}

static void
change_elsewhere(void)
{
	char name[16];

	(void)snprintf(name, sizeof(name), "%u", nmails++);
	gfs_iput(pair_file(pair.root[0], name, 9, 1));
}

/* The task's open commits; then another task changes another directory. */
static void
open_early(pid_t task)
{
	spool_forget_task(&spool, task);
	(void)run_tasks(TASKS / 4);
	move_mail(task);
	spool_open_dir(&spool, task, box);
	ATF_REQUIRE_EQ(0, box->gl->nlog);
	change_elsewhere();
}

static bool
saves_everything(pid_t task)
{
	sync_box(task);
	return !log_has_changes(pair.fs[0]);
}

/* spool.2 */
static void
promise_body(void)
{
	const pid_t task = 1000;

	start_spool();
	open_early(task);
	ATF_REQUIRE(!saves_everything(task));
	ATF_REQUIRE_MSG(saves_everything(task), "a second fsync");

	open_early(task);
	ATF_REQUIRE_MSG(saves_everything(task + NITEMS(spool.tasks)),
	    "another task in the same slot");

	open_early(task);
	spool_forget_task(&spool, task);
	ATF_REQUIRE_MSG(saves_everything(task), "the task's own change");

	open_early(task);
	env_sleep(vol_env(), SECOND_US / 3);
	change_elsewhere();
	ATF_REQUIRE_MSG(saves_everything(task), "a late fsync");

	open_early(task);
	ATF_REQUIRE_EQ(0, spool_fsync(&spool, task, tmp, false));
	ATF_REQUIRE_MSG(!log_has_changes(pair.fs[0]), "another directory");

	move_mail(0);
	spool_open_dir(&spool, 0, box);
	change_elsewhere();
	ATF_REQUIRE_MSG(saves_everything(0), "a task without a number");
	stop_spool();
}
PAIR_CASE(promise)

/* spool.3 */
static void
changed_body(void)
{
	const pid_t task = 1000;
	struct ginode *there;
	char name[16];

	start_spool();
	open_early(task);
	gfs_iput(pair_file(box, "here", 9, 1));
	ATF_REQUIRE_MSG(saves_everything(task), "another task's entry");

	there = pair_find(pair.root[1], "new");
	open_early(task);
	gfs_iput(pair_file(there, "there", 9, 1));
	change_elsewhere();
	/* The hand-over took time, which alone would cause a commit. */
	spool.tasks[task % NITEMS(spool.tasks)].until = UINT64_MAX;
	ATF_REQUIRE_MSG(saves_everything(task), "a new grant");
	ATF_REQUIRE_MSG(there->gl->nlog == 0, "another node's entry");
	gfs_iput(there);

	open_early(task);
	(void)snprintf(name, sizeof(name), "%u", nmails - 2);
	pair_kill(0);
	ATF_REQUIRE(spool_fsync(&spool, task, box, true) != 0);
	stop_spool();
	pair_bury(0);
	/* The other node replays the journal, and has the task's mail. */
	there = pair_find(pair.root[1], "new");
	gfs_iput(pair_find(there, name));
	gfs_iput(there);
}
PAIR_CASE(changed)

/* Returns the trips of an fsync of the file, after a change. */
static uint64_t
count_sync_trips(struct ginode *ip)
{
	uint64_t began;

	change_elsewhere();
	began = env_now(vol_env());
	ATF_REQUIRE_EQ(0, spool_fsync(&spool, 2000, ip, false));
	return (env_now(vol_env()) - began) / TRIP_US;
}

/* spool.1 and spool.4: other programs pay little for a spool. */
static void
bystander_body(void)
{
	const pid_t task = 1000;
	struct ginode *old, *young;

	start_spool();
	old = pair_file(tmp, "old", 9, 1);
	young = pair_file(tmp, "young", 9, 1);
	ATF_REQUIRE_EQ(0, gfs_fsync(old, false));
	open_early(task); /* this task never syncs */
	ATF_REQUIRE(count_sync_trips(old) <= 4);
	ATF_REQUIRE(count_sync_trips(young) <= 4 + 3 * 4 + 5);
	gfs_iput(old);
	gfs_iput(young);

	/* After a listing, and after a single task, opens commit no more. */
	for (int single = 0; single < 2; single++) {
		open_early(task);
		if (!single)
			spool_forget_task(&spool, task);
		for (int i = 0; i < 4 * single; i++)
			ATF_REQUIRE_EQ(2UL * MAILS, run_tasks(1));
		move_mail(task + 1);
		spool_open_dir(&spool, task + 1, box);
		ATF_REQUIRE(box->gl->nlog > 0);
		sync_box(task + 1);
	}
	stop_spool();
}
PAIR_CASE(bystander)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, promise);
	ATF_TP_ADD_TC(tp, changed);
	ATF_TP_ADD_TC(tp, bystander);
	return atf_no_error();
}
