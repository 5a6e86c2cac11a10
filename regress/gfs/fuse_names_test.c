/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Proves the rules of libgfs/fuse/fuse_names.c and fuse_retry.c in virtual
 * time.  The test sends the kernel's requests to the handlers of one mount, and
 * a second mount changes the names in between.  The work directory is /proc.
 */

#include <errno.h>
#include <fcntl.h>
#include <linux/fuse.h>
#include <stdio.h>

#include "libgfs/fuse/fuse_caller.h"
#include "libgfs/fuse/fuse_names.h"
#include "libgfs/fuse/fuse_syscall.h"
#include "regress/rig/gfs/pair.h"

enum {
	ROOT = FUSE_ROOT_ID,
	HIDDEN = 0, /* tasks */
	USER = 10,
	NFSD = 11,
	NEIGHBOUR = USER + 256, /* has the hash of USER */
	MOMENT_US = 50000,
	SECOND = 1000000
};

struct fuse_req {
	struct fuse_ctx ctx;
	struct fuse_entry_param entry;
	int error;
};

static struct fuse_host h;
static struct fuse_req last;
static uint32_t sender = USER;
static unsigned warnings;
static bool in_mkdir; /* the sender's system call */
static bool changed;  /* change_main() has finished */

/* Stubs. */

void *
fuse_req_userdata(fuse_req_t req)
{
	return &h;
}

const struct fuse_ctx *
fuse_req_ctx(fuse_req_t req)
{
	return &req->ctx;
}

int
fuse_reply_err(fuse_req_t req, int error)
{
	req->error = error;
	return 0;
}

int
fuse_reply_entry(fuse_req_t req, const struct fuse_entry_param *e)
{
	req->entry = *e;
	return fuse_reply_err(req, e->ino == 0 ? ENOENT : 0);
}

int
fuse_reply_attr(fuse_req_t req, const struct stat *st, double timeout)
{
	return 0;
}

int
fuse_lowlevel_notify_inval_inode(struct fuse_session *se, fuse_ino_t id,
    off_t off, off_t len)
{
	return 0;
}

bool stub_creates_name(struct notifier *, uint32_t) __asm__(
    "__wrap_syscall_creates_name");

bool
stub_creates_name(struct notifier *parent, uint32_t task)
{
	return in_mkdir;
}

/* The kernel. */

static void
show_task(uint32_t task, char state, unsigned cpu_ms)
{
	char path[32];

	(void)snprintf(path, sizeof(path), "%u", task);
	(void)mkdir(path, 0700);
	(void)snprintf(path, sizeof(path), "%u/status", task);
	atf_utils_create_file(path, "Name:\t%s\nState:\t%c\nUid:\t0\t0\n",
	    task == NFSD ? "nfsd" : "mv\nVmSize:\t1", state);
	(void)snprintf(path, sizeof(path), "%u/schedstat", task);
	atf_utils_create_file(path, "%u000000 0 0\n", cpu_ms);
}

/* The part of CREATE that precedes the open. */
static void
serve_create(uint64_t dir, const char *name)
{
	struct ginode *ip;
	bool existed;

	reply_error(&last,
	    fuse_retry_create(&last, inode(&last, dir), name, S_IFREG | 0600,
		false, &ip, &existed));
	if (last.error != 0)
		return;
	fuse_names_opened(ip);
	gfs_closed(ip);
	gfs_iput(ip);
}

/* Returns the error of the reply.  A RENAME has the target "b". */
static int
send_request(uint32_t opcode, uint64_t node, const char *name)
{
	const struct fuse_in_header in = { .opcode = opcode,
		.nodeid = node,
		.pid = sender };
	struct fuse_caller c;
	struct fuse_waiting w = { .caller = &c };

	last = (struct fuse_req){ .ctx.pid = (pid_t)sender };
	fuse_caller_init(&c, h.proc, &in, sizeof(in));
	env_set_caller(&c);
	fuse_waits_add(&h.waits, &w);
	fnode_requested(&h, &c);
	if (opcode == FUSE_LOOKUP)
		gfs_fuse_ops.lookup(&last, node, name);
	else if (opcode == FUSE_GETATTR)
		gfs_fuse_ops.getattr(&last, node, NULL);
	else if (opcode == FUSE_RMDIR)
		gfs_fuse_ops.rmdir(&last, node, name);
	else if (opcode == FUSE_UNLINK)
		gfs_fuse_ops.unlink(&last, node, name);
	else if (opcode == FUSE_RENAME)
		gfs_fuse_ops.rename(&last, node, name, node, "b", 0);
	else
		serve_create(node, name);
	fuse_waits_remove(&h.waits, &w);
	env_set_caller(NULL);
	fuse_caller_free(&c);
	return last.error;
}

#define EXPECT(error, opcode, name)                                            \
	ATF_REQUIRE_EQ(error, send_request(FUSE_##opcode, ROOT, name))

static uint64_t
find_node(uint64_t dir, const char *name)
{
	ATF_REQUIRE_EQ(0, send_request(FUSE_GETATTR, dir, NULL));
	ATF_REQUIRE_EQ(0, send_request(FUSE_LOOKUP, dir, name));
	return last.entry.ino;
}

/* The other node. */

static void
move_name(const char *from, const char *to)
{
	ATF_REQUIRE_EQ(0, gfs_rename(pair.root[1], from, pair.root[1], to, 0));
}

/* Gives the name a new inode. */
static void
put_name(const char *name, uint32_t type)
{
	struct ginode *ip;

	ATF_REQUIRE_EQ(0,
	    gfs_create(pair.root[1], "new", type | 0777, 0, 0, NULL, NULL, true,
		&ip));
	gfs_iput(ip);
	move_name("new", name);
}

static void
change_main(void *arg)
{
	put_name("other", S_IFREG);
	changed = true;
}

/* Test cases. */

/* The sender finds the file "a", which the other node then renames to "b". */
static void
lose_race(void)
{
	put_name("a", S_IFREG);
	(void)find_node(ROOT, "a");
	move_name("a", "b");
}

/* fuse_names.1, fuse_names.3 */
static void
check_claim(void)
{
	lose_race();
	EXPECT(ESTALE, LOOKUP, "b");
	EXPECT(ESTALE, LOOKUP, "b");
	EXPECT(0, GETATTR, NULL);
	EXPECT(ENOENT, LOOKUP, "a");

	/* The call was stat(2), and the kernel had no entry. */
	lose_race();
	EXPECT(ESTALE, LOOKUP, "b");
	(void)find_node(ROOT, "b");
}

/* fuse_names.2 */
static void
check_other_calls(void)
{
	struct ginode *ip;

	lose_race();
	(void)find_node(ROOT, "b");

	lose_race();
	in_mkdir = true;
	EXPECT(0, LOOKUP, "b");
	in_mkdir = false;

	put_name("a", S_IFREG);
	(void)find_node(ROOT, "a");
	ip = pair_find(pair.root[1], "a");
	ATF_REQUIRE_EQ(0, gfs_link(ip, pair.root[1], "link"));
	gfs_iput(ip);
	EXPECT(0, LOOKUP, "link");
}

/* fuse_names.2: the first name comes from another task's entry. */
static void
check_cached(void)
{
	put_name("a", S_IFREG);
	while (last.entry.entry_timeout == 0) {
		env_sleep(h.env, SECOND);
		(void)find_node(ROOT, "a");
	}
	move_name("a", "b");
	sender = NEIGHBOUR;
	EXPECT(ESTALE, LOOKUP, "b");
}

/* fuse_names.4 */
static void
check_replaced(void)
{
	static const uint32_t opcodes[] = { FUSE_RMDIR, FUSE_UNLINK,
		FUSE_RENAME };

	for (unsigned i = 0; i < NITEMS(opcodes); i++) {
		uint32_t type = opcodes[i] == FUSE_RMDIR ? S_IFDIR : S_IFREG;

		put_name("a", type);
		(void)find_node(ROOT, "a");
		put_name("a", type);
		ATF_REQUIRE_EQ(ESTALE, send_request(opcodes[i], ROOT, "a"));
		(void)find_node(ROOT, "a");
		ATF_REQUIRE_EQ(0, send_request(opcodes[i], ROOT, "a"));
	}
}

/* Leaves the retry of an rmdir(2) after its LOOKUP; the other node waits. */
static void
stall_retry(char state)
{
	put_name("a", S_IFDIR);
	(void)find_node(ROOT, "a");
	put_name("a", S_IFDIR);
	EXPECT(ESTALE, RMDIR, "a");
	show_task(USER, state, 1);
	(void)find_node(ROOT, "a");
	changed = false;
	ATF_REQUIRE(env_spawn(h.env, change_main, NULL, "change") != NULL);
	env_sleep(h.env, MOMENT_US);
	ATF_REQUIRE(!changed);
}

/* fuse_names.5 */
static void
check_kept(void)
{
	static const struct {
		uint32_t task;
		char state;
		unsigned cpu_ms;
		bool in_call;
	} rows[] = { { USER, 'R', 20, true }, { USER, 'D', 1, true },
		{ USER, 'R', 21, false }, { USER, 'S', 1, false },
		{ HIDDEN, 'R', 1, false } };

	stall_retry('R');
	EXPECT(0, RMDIR, "a");
	env_sleep(h.env, MOMENT_US);
	ATF_REQUIRE(changed);
	for (unsigned i = 0; i < NITEMS(rows); i++) {
		sender = rows[i].task;
		stall_retry(rows[i].state);
		show_task(USER, rows[i].state, rows[i].cpu_ms);
		env_sleep(h.env, SECOND);
		ATF_REQUIRE_MSG(changed != rows[i].in_call, "row %u", i);
		env_sleep(h.env, SECOND + MOMENT_US);
		ATF_REQUIRE(changed);
		EXPECT(0, RMDIR, "a");
	}
}

static void
move_main(void *arg)
{
	move_name("a", "b");
	changed = true;
}

/* The retry of a rename(2) sleeps between its LOOKUPs.  Returns the second. */
static int
sleep_in_retry(uint64_t us)
{
	int error;

	put_name("a", S_IFDIR);
	(void)find_node(ROOT, "a");
	put_name("a", S_IFDIR);
	EXPECT(ESTALE, RENAME, "a");
	show_task(USER, 'S', 1);
	(void)find_node(ROOT, "a");
	changed = false;
	ATF_REQUIRE(env_spawn(h.env, move_main, NULL, "move") != NULL);
	env_sleep(h.env, us);
	error = send_request(FUSE_LOOKUP, ROOT, "b");
	env_sleep(h.env, TASK_FORGET_US + SECOND);
	ATF_REQUIRE(changed);
	return error;
}

static void
count_warning(void *arg, const char *line)
{
	warnings += strstr(line, "thread 10 may get ESTALE") != NULL;
}

/* The limit under "Contended rename" in gfs(5). */
static void
check_slept(void)
{
	h.fs->logfn = count_warning;
	ATF_CHECK_EQ(ENOENT, sleep_in_retry(SECOND / 10 - 1000));
	ATF_CHECK_EQ(0, warnings);
	EXPECT(ENOENT, LOOKUP, "a"); /* that ends the call */
	ATF_CHECK_EQ(ESTALE, sleep_in_retry(SECOND / 5));
	ATF_CHECK_EQ(1, warnings);
}

/* fuse_names.8.  After a GETATTR, or a second ENOENT, it is a new call. */
static void
check_returned(void)
{
	for (unsigned way = 0; way < 3; way++) {
		lose_race();
		EXPECT(ESTALE, LOOKUP, "b");
		EXPECT(0, GETATTR, NULL);
		EXPECT(ENOENT, LOOKUP, "a");
		if (way == 1)
			EXPECT(0, GETATTR, NULL);
		if (way == 2)
			EXPECT(ENOENT, LOOKUP, "a");
		move_name("b", "a");
		EXPECT(0, LOOKUP, "a");
		changed = false;
		ATF_REQUIRE(env_spawn(h.env, move_main, NULL, "move") != NULL);
		env_sleep(h.env, MOMENT_US);
		EXPECT(way == 0 ? ENOENT : ESTALE, LOOKUP, "b");
		env_sleep(h.env, 10UL * SECOND);
		ATF_REQUIRE(changed);
	}
}

/* fuse_names.6: returns true if a moved directory keeps its FUSE node. */
static bool
is_offered(const char *name, bool retries)
{
	struct ginode *to = pair_find(pair.root[1], "to");
	uint64_t before;

	put_name(name, S_IFDIR);
	before = find_node(ROOT, name);
	ATF_REQUIRE_EQ(0, gfs_rename(pair.root[1], name, to, name, 0));
	gfs_iput(to);
	if (retries)
		EXPECT(ESTALE, CREATE, "to");
	return find_node(find_node(ROOT, "to"), name) == before;
}

static void
check_offers(void)
{
	put_name("to", S_IFDIR);
	ATF_REQUIRE(!is_offered("a", true));
	env_sleep(h.env, 10UL * SECOND); /* the refusal is forgotten */
	EXPECT(ENOENT, LOOKUP, "a");
	ATF_REQUIRE(is_offered("b", false));
}

/* fuse_names.7: a GETATTR between the names proves nothing. */
static void
check_doubted(void)
{
	sender = NFSD;
	lose_race();
	EXPECT(0, GETATTR, NULL);
	EXPECT(ETIMEDOUT, LOOKUP, "b");

	sender = HIDDEN;
	put_name("other", S_IFREG);
	lose_race();
	(void)find_node(ROOT, "other");
	EXPECT(ESTALE, LOOKUP, "b");
}

/* fuse_retry.2 */
static void
check_created(void)
{
	put_name("a", S_IFREG);
	EXPECT(ESTALE, CREATE, "a");
	sender = NEIGHBOUR;
	EXPECT(ESTALE, CREATE, "a");
	sender = USER;
	EXPECT(0, CREATE, "a");
	EXPECT(ESTALE, CREATE, "a");
}

static void
run_host(void (*check)(void))
{
	h = (struct fuse_host){ .env = vol_env(),
		.fs = pair.fs[0],
		.proc = AT_FDCWD };
	waitq_init(&h.wq);
	TAILQ_INIT(&h.inval_queue);
	h.ahead.ended = &h.wq;
	h.ahead.listings = &h.listings;
	gfs_on_loss(h.fs, &fuse_cache_loss, &h);
	ATF_REQUIRE_EQ(0, fuse_waits_start(&h.waits, h.env));
	ATF_REQUIRE_EQ(0, fnodes_start(&h));
	show_task(USER, 'S', 1);
	show_task(NFSD, 'S', 1);
	check();
	h.ended = true;
	env_sleep(h.env, SECOND);
	ATF_REQUIRE_EQ(0, h.parked);
	statahead_stop(&h.ahead, h.env);
	fuse_waits_stop(&h.waits);
	gfs_on_loss(h.fs, NULL, NULL);
	fnodes_stop(&h);
}

#define HOST_CASE(name)                                                        \
	static void name##_body(void)                                          \
	{                                                                      \
		run_host(check_##name);                                        \
	}                                                                      \
	PAIR_CASE(name)

HOST_CASE(claim)
HOST_CASE(other_calls)
HOST_CASE(cached)
HOST_CASE(replaced)
HOST_CASE(kept)
HOST_CASE(slept)
HOST_CASE(returned)
HOST_CASE(offers)
HOST_CASE(doubted)
HOST_CASE(created)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, claim);
	ATF_TP_ADD_TC(tp, other_calls);
	ATF_TP_ADD_TC(tp, cached);
	ATF_TP_ADD_TC(tp, replaced);
	ATF_TP_ADD_TC(tp, kept);
	ATF_TP_ADD_TC(tp, slept);
	ATF_TP_ADD_TC(tp, returned);
	ATF_TP_ADD_TC(tp, offers);
	ATF_TP_ADD_TC(tp, doubted);
	ATF_TP_ADD_TC(tp, created);
	return atf_no_error();
}
