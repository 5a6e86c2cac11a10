/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves the rules of libgfs/fuse/fuse_mode.c that need a task to be late.
 * Stubs replace the prober and /proc, and model the kernel's cached mode.
 */

#include <errno.h>
#include <linux/fuse.h>

#include "libgfs/common/fs.h"
#include "libgfs/fuse/fuse_cache.h"
#include "libgfs/fuse/fuse_caller.h"
#include "libgfs/fuse/fuse_pages.h"
#include "libgfs/fuse/fuse_probe.h"
#include "regress/rig/gfs/volume.h"

#define IMG "vol.img"

enum {
	PARENT = 5, /* a node id */
	USER = 10,  /* tasks */
	LATE = 11,
	BUSY = 12, /* computes */
	UNSEEN = 0,
	SECOND = 1000000
};

static struct fuse_host h;
static struct fnode node;
static struct fuse_caller caller;
static struct {
	struct stat cached;
	struct stat late; /* a reply that task LATE has yet to apply */
	unsigned polls;	  /* of that task, until it runs */
	char state;	  /* of that task, until then */
	bool writing;	  /* discards replies, unless it pauses */
	bool allocating;  /* discards all replies */
	unsigned proofs, invalidations;
} kernel;

int fuse_lowlevel_notify_inval_inode(struct fuse_session *, uint64_t, off_t,
    off_t);

int
fuse_lowlevel_notify_inval_inode(struct fuse_session *se, uint64_t id,
    off_t off, off_t len)
{
	kernel.invalidations++;
	return 0;
}

int
probe_open(struct fuse_host *host, const struct fnode *n, int *fd)
{
	kernel.proofs++;
	*fd = 0;
	return 0;
}

void
probe_close(struct fuse_host *host, int fd)
{
}

int
probe_stat(struct fuse_host *host, int fd, bool sync, struct stat *st)
{
	ATF_CHECK_EQ(kernel.proofs, kernel.invalidations);
	if (sync && !kernel.allocating &&
	    (!kernel.writing || node.mode.quiet_until != 0))
		gfs_peek(node.ip, &kernel.cached);
	*st = kernel.cached;
	return 0;
}

bool
probe_sent(struct fuse_host *host, uint32_t task)
{
	return false;
}

char
fuse_task_state(int proc, uint32_t task)
{
	if (task == BUSY)
		return 'R';
	if (task != LATE || kernel.polls == 0)
		return task == UNSEEN ? '\0' : 'S';
	if (--kernel.polls == 0)
		kernel.cached = kernel.late;
	return kernel.state;
}

uint64_t
fuse_task_cpu_us(int proc, uint32_t task)
{
	return task == BUSY ? env_now(h.env) : 1;
}

uint32_t
fuse_task_process(int proc, uint32_t task)
{
	return task;
}

bool
fuse_task_is_nfsd(int proc, uint32_t task)
{
	return false;
}

bool
fnode_has_twin(struct fuse_host *host, uint64_t key)
{
	return false;
}

uint64_t
fnode_id(const struct fuse_host *host, const struct fnode *n)
{
	return n->key;
}

void
fuse_cache_changed(struct fuse_host *host, struct fnode *n)
{
}

int
fuse_pages_getattr(struct fuse_host *host, struct ginode *ip, struct stat *st)
{
	return gfs_getattr(ip, st);
}

static void
pin_node(void *arg, uint64_t id, bool begins)
{
	env_wake_all(h.env, &h.wq);
}

static void
set_caller(uint32_t opcode, uint32_t task, uint64_t id)
{
	caller.opcode = opcode;
	caller.task = task;
	caller.node = id;
	env_set_caller(&caller.who);
}

static void
begin_request(uint32_t opcode, uint32_t task)
{
	set_caller(opcode, task, node.key);
	fuse_mode_note_request(&h, &node, &caller);
}

static void
answer_request(struct stat *st)
{
	ATF_REQUIRE_EQ(0,
	    fuse_mode_prepare_reply(&h, &node, gfs_getattr(node.ip, st), st));
}

static void
change_elsewhere(uint32_t mode, uint32_t gid)
{
	const struct stat st = { .st_mode = mode, .st_gid = gid };

	env_set_caller(NULL);
	ATF_REQUIRE_EQ(0,
	    gfs_setattr(node.ip, &st, GFS_SET_MODE | GFS_SET_GID));
}

static void
delay_task(char state)
{
	kernel.polls = 3;
	kernel.state = state;
}

/* The mode by which a check can go, if the kernel discards its own reply. */
static uint32_t
check_permission(void)
{
	struct stat st;

	begin_request(FUSE_GETATTR, USER);
	answer_request(&st);
	ATF_CHECK(fuse_mode_is_proven(&node));
	return (kernel.polls > 0 ? kernel.late : kernel.cached).st_mode &
	    ALLPERMS;
}

/* fuse_mode.3: the directory is found in another parent after its creation. */
static void
check_creator(void)
{
	ATF_REQUIRE_EQ(0, gfs_getattr(node.ip, &kernel.late));
	set_caller(FUSE_MKDIR, LATE, PARENT);
	fuse_mode_note_entry(&h, &node, true);
	delay_task('D');
	change_elsewhere(0700, 0);
	set_caller(FUSE_LOOKUP, USER, PARENT + 1);
	fuse_mode_note_entry(&h, &node, false);
	ATF_CHECK(!fuse_mode_is_proven(&node));
	ATF_CHECK_EQ(0700, check_permission());
}

/* fuse_mode.3: one proof runs while the SETATTR waits for its reply. */
static void
check_setter(void)
{
	change_elsewhere(0777, 0);
	begin_request(FUSE_SETATTR, LATE);
	ATF_CHECK_EQ(0777, check_permission());
	set_caller(FUSE_SETATTR, LATE, node.key);
	answer_request(&kernel.late);
	delay_task('R');
	begin_request(FUSE_WRITE, LATE); /* submitted long ago */
	change_elsewhere(0700, 0);
	ATF_CHECK_EQ(0700, check_permission());
}

static struct mode_reply
set_times(uint32_t task)
{
	struct stat st;

	begin_request(FUSE_SETATTR, task);
	answer_request(&st);
	return node.mode.set;
}

/* The node plays the file that got this reply.  True if its proof waits. */
static bool
is_awaited(struct mode_reply reply)
{
	uint64_t began;

	change_elsewhere((node.ip->mode & ALLPERMS) ^ S_IROTH, 0);
	node.mode.set = reply;
	began = env_now(h.env);
	(void)check_permission();
	return env_now(h.env) > began;
}

/* fuse_mode.3: a later call or one wait settles all earlier replies. */
static void
check_busy_setter(void)
{
	struct mode_reply first = set_times(BUSY), last = set_times(BUSY);

	ATF_CHECK(!is_awaited(first));
	ATF_CHECK(is_awaited(last));

	/* A task with the same hash evicts the record. */
	env_sleep(h.env, 10UL * SECOND);
	begin_request(FUSE_OPEN, BUSY + 256);
	ATF_CHECK(is_awaited(first));
	ATF_CHECK(!is_awaited(last));
	ATF_CHECK(is_awaited(set_times(BUSY)));
}

/* A task that is blocked, or still waits for a reply, settles no other node. */
static void
check_unsettled(void)
{
	const struct fuse_caller link = { .task = LATE, .opcode = FUSE_LINK };
	struct fuse_waiting w = { .caller = &link };
	struct mode_reply reply = set_times(LATE);

	TAILQ_INSERT_TAIL(&h.waits.all, &w, entry);
	ATF_CHECK(!is_awaited(reply));
	TAILQ_REMOVE(&h.waits.all, &w, entry);
	delay_task('D');
	ATF_CHECK(!is_awaited(reply));
	delay_task('R');
	ATF_CHECK(is_awaited(reply));
}

static void
allocate_main(void *us)
{
	kernel.allocating = true;
	fuse_mode_note_allocation(&h, &node, true);
	env_sleep(h.env, *(uint64_t *)us);
	fuse_mode_note_allocation(&h, &node, false);
	env_sleep(h.env, 1000);
	kernel.allocating = false;
}

/* fuse_mode.6: a check waits for a short allocation, and not for a long one. */
static void
check_allocation(void)
{
	uint64_t us = SECOND / 2, began;
	struct stat st;

	change_elsewhere(0750, 50);
	ATF_REQUIRE(env_spawn(h.env, allocate_main, &us, "short") != NULL);
	ATF_CHECK_EQ(0750, check_permission());
	ATF_CHECK(!node.ip->told.other);

	us = 60UL * SECOND;
	change_elsewhere(0700, 50);
	ATF_REQUIRE(env_spawn(h.env, allocate_main, &us, "long") != NULL);
	began = env_now(h.env);
	for (unsigned i = 0; i < 3; i++) {
		begin_request(FUSE_GETATTR, USER);
		answer_request(&st);
	}
	ATF_CHECK(env_now(h.env) < began + 2UL * SECOND);
	ATF_CHECK(!fuse_mode_is_proven(&node) && node.ip->told.other);
	node.ip->told.other = false;
	env_sleep(h.env, us);
	ATF_CHECK_EQ(0700, check_permission());
}

/* A5 of attr.c */
static void
check_new_owner(void)
{
	change_elsewhere(0700, 50);
	begin_request(FUSE_SETATTR, USER);
	(void)check_permission();
	begin_request(FUSE_SETATTR, USER);
	ATF_CHECK(node.ip->told.new_owner);
	begin_request(FUSE_SETATTR, USER);
	ATF_CHECK(!node.ip->told.new_owner);
}

static void
check_rules(void *arg)
{
	const struct gfs_cred cred = { 0, 0 };
	struct gfs *fs = vol_mount(IMG);
	struct ginode *root = gfs_root(fs);
	unsigned proofs;
	struct stat st;

	h = (struct fuse_host){ .env = fs->env, .fs = fs };
	h.kernel.pin = pin_node;
	TAILQ_INIT(&h.waits.all);
	waitq_init(&h.wq);
	ATF_REQUIRE_EQ(0,
	    gfs_create(root, "d", S_IFDIR | 0777, 0, 0, NULL, &cred, true,
		&node.ip));
	check_creator();
	check_setter();
	check_busy_setter();
	check_unsettled();
	check_new_owner();
	check_allocation();

	/* fuse_mode.6 */
	kernel.writing = true;
	change_elsewhere(0500, 50);
	ATF_CHECK_EQ(0500, check_permission());

	/* Only a change needs a proof, and fuse_mode.4 counts as one. */
	proofs = kernel.proofs;
	(void)check_permission();
	ATF_CHECK_EQ(proofs, kernel.proofs);
	fuse_mode_note_forget(&h, &node);
	(void)check_permission();
	ATF_CHECK_EQ(proofs + 1, kernel.proofs);

	/* fuse_mode.5 */
	ATF_CHECK(!node.ip->told.other);
	begin_request(FUSE_SETATTR, UNSEEN);
	answer_request(&st);
	begin_request(FUSE_OPEN, UNSEEN); /* perhaps by another task */
	change_elsewhere(0700, 50);
	(void)check_permission();
	ATF_CHECK(node.ip->told.other);

	env_set_caller(NULL);
	gfs_iput(node.ip);
	gfs_iput(root);
	vol_unmount(fs);
}

ATF_TC(late_tasks);
ATF_TC_HEAD(late_tasks, tc)
{
	atf_tc_set_md_var(tc, "require.progs", "mkfs.gfs2");
}
ATF_TC_BODY(late_tasks, tc)
{
	vol_make(IMG, 64, 4096, 1);
	vol_run(check_rules, NULL);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, late_tasks);
	return atf_no_error();
}
