/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests that operations are atomic under any single fault.  Each kind of
 * operation runs repeatedly on the same volume, and its first, second, third
 * ... read, write, flush or allocation fails, once or from then on.  After an
 * error nothing has changed; after success all has; a mount that withdraws
 * leaves either state; and fsck.gfs2 finds no error.
 */

#include <errno.h>
#include <linux/falloc.h>
#include <linux/fs.h>
#include <stdio.h>
#include <string.h>

#include "libgfs/inode/ops.h"
#include "regress/rig/gfs/lock_sim.h"
#include "regress/rig/sh.h"
#include "regress/rig/gfs/volume.h"

#define BASE "base.img"
#define IMG  "vol.img"

enum {
	BSIZE = 1024,
	NAMES = 60,	 /* of the hashed directory */
	BIG = 400 * 1024 /* a file with indirect blocks */
};

enum fault {
	F_READ,
	F_WRITE,
	F_FLUSH,
	F_MEMORY,
	F_LIST, /* only arrays of pointers */
	FAULTS
};
/* One in `of` steps is tried, or all with FAULT_ALL in the environment. */
static const struct {
	const char *name;
	unsigned of;
} faults[FAULTS] = { { "read", 3 }, { "write", 3 }, { "flush", 1 },
	{ "allocation", 17 }, { "list", 1 } };

/* The fault of the running operation. */
static struct {
	enum fault kind;
	unsigned countdown;
	bool armed, lasting, struck;
} fault;

static bool
strikes(enum fault kind)
{
	if (!fault.armed || fault.kind != kind)
		return false;
	if (fault.struck)
		return fault.lasting;
	if (fault.countdown-- > 0)
		return false;
	fault.struck = true;
	return true;
}

static int
hook(void *arg, enum io_op op, uint64_t off, const void *data, size_t len)
{
	return strikes(op == IO_READ  ? F_READ :
		       op == IO_FLUSH ? F_FLUSH :
					F_WRITE) ?
	    EIO :
	    0;
}

/* The linker sends every allocation of the program here. */
void *__real_malloc(size_t);
void *__real_calloc(size_t, size_t);
void *__real_aligned_alloc(size_t, size_t);
void *__wrap_malloc(size_t);
void *__wrap_calloc(size_t, size_t);
void *__wrap_aligned_alloc(size_t, size_t);

void *
__wrap_malloc(size_t n)
{
	return strikes(F_MEMORY) ? NULL : __real_malloc(n);
}

void *
__wrap_calloc(size_t n, size_t size)
{
	if (strikes(F_MEMORY) || (size == sizeof(void *) && strikes(F_LIST)))
		return NULL;
	return __real_calloc(n, size);
}

void *
__wrap_aligned_alloc(size_t align, size_t n)
{
	return strikes(F_MEMORY) ? NULL : __real_aligned_alloc(align, n);
}

/* Fingerprints of the volume's contents. */

static uint64_t
mix(uint64_t h, const void *p, size_t n)
{
	const uint8_t *b = p;

	while (n-- > 0)
		h = (h ^ *b++) * 0x100000001b3u;
	return h;
}

struct print {
	struct ginode *dir;
	uint64_t sum;
};

static uint64_t print_inode(struct ginode *ip);

static bool
print_entry(void *arg, const struct gfs_dirent *de)
{
	struct print *p = arg;
	struct ginode *ip;
	uint64_t h;

	if (strcmp(de->name, ".") == 0 || strcmp(de->name, "..") == 0)
		return true;
	ATF_REQUIRE_EQ(0, gfs_lookup(p->dir, de->name, &ip));
	h = mix(print_inode(ip), de->name, strlen(de->name));
	gfs_iput(ip);
	p->sum += h; /* in any order */
	return true;
}

static uint64_t
print_attrs(struct ginode *ip, uint64_t h)
{
	static uint8_t buf[65536];
	char list[1024];
	size_t len, n;

	ATF_REQUIRE_EQ(0, gfs_listxattr(ip, list, sizeof(list), &len));
	for (const char *name = list; name < list + len;
	     name += strlen(name) + 1) {
		ATF_REQUIRE_EQ(0, gfs_getxattr(ip, name, buf, sizeof(buf), &n));
		h = mix(mix(h, name, strlen(name)), buf, n);
	}
	return h;
}

/* A hash of the names, attributes and data of this subtree. */
static uint64_t
print_inode(struct ginode *ip)
{
	static uint8_t buf[65536];
	struct print p = { ip, 0 };
	struct stat st;
	uint64_t h, off = 0;
	uint32_t flags;
	size_t n;

	ATF_REQUIRE_EQ(0, gfs_getattr(ip, &st));
	h = mix(1, &st.st_mode, sizeof(st.st_mode));
	h = mix(h, &st.st_nlink, sizeof(st.st_nlink));
	h = print_attrs(ip, h);
	if (S_ISDIR(st.st_mode)) {
		ATF_REQUIRE_EQ(0, gfs_readdir(ip, 0, print_entry, &p));
		return mix(h, &p.sum, sizeof(p.sum));
	}
	ATF_REQUIRE_EQ(0, gfs_getflags(ip, &flags));
	h = mix(h, &flags, sizeof(flags));
	h = mix(h, &st.st_size, sizeof(st.st_size));
	while (S_ISREG(st.st_mode)) {
		ATF_REQUIRE_EQ(0, gfs_read(ip, buf, sizeof(buf), off, &n));
		if (n == 0)
			break;
		h = mix(h, buf, n);
		off += n;
	}
	return h;
}

static uint64_t
print_tree(struct gfs *fs)
{
	struct ginode *root = gfs_root(fs);
	uint64_t h = print_inode(root);

	gfs_iput(root);
	return h;
}

/* Operations. */

static int
on_file(struct ginode *root, const char *name,
    int (*fn)(struct ginode *ip, const char *), const char *what)
{
	struct ginode *ip;
	int error = gfs_lookup(root, name, &ip);

	if (error != 0)
		return error;
	error = fn(ip, what);
	gfs_iput(ip);
	return error;
}

static int
put_at(struct ginode *ip, uint64_t off, size_t len, bool append)
{
	static uint8_t buf[BIG];
	size_t put = 0, n = 0;
	int error = 0;

	memset(buf, 'w', sizeof(buf));
	while (put < len && error == 0) {
		error = gfs_write(ip, buf, len - put, off + put, append, &n);
		put += n;
	}
	return error;
}

static int
write_middle(struct ginode *ip, const char *unused)
{
	return put_at(ip, 1500, 100, false);
}

static int
write_beyond(struct ginode *ip, const char *unused)
{
	return put_at(ip, 3u << 20, 1, false);
}

static int
append_some(struct ginode *ip, const char *unused)
{
	return put_at(ip, 0, 600, true);
}

/*
 * Truncates to whole blocks: a partial block is zeroed in place, which a crash
 * does not undo.
 */
static int
cut(struct ginode *ip, const char *unused)
{
	struct stat st = { .st_size = 5 * BSIZE };

	return gfs_setattr(ip, &st, GFS_SET_SIZE | GFS_SET_MTIME_NOW);
}

static int
grow(struct ginode *ip, const char *unused)
{
	struct stat st = { .st_size = 900000 };

	return gfs_setattr(ip, &st, GFS_SET_SIZE);
}

static int
chmod_it(struct ginode *ip, const char *unused)
{
	struct stat st = { .st_mode = 0600 };

	return gfs_setattr(ip, &st, GFS_SET_MODE);
}

static int
make(struct ginode *dir, const char *name, uint32_t mode)
{
	struct gfs_cred cred = { 0, 0 };
	struct ginode *ip;
	int error;

	error = gfs_create(dir, name, mode, 0, 0,
	    S_ISLNK(mode) ? "somewhere" : NULL, &cred, true, &ip);
	if (error == 0)
		gfs_iput(ip);
	return error;
}

static int
make_file(struct ginode *dir, const char *name)
{
	return make(dir, name, S_IFREG | 0644);
}

static int
make_dir(struct ginode *dir, const char *name)
{
	return make(dir, name, S_IFDIR | 0755);
}

static int
op_create(struct ginode *root)
{
	return on_file(root, "many", make_file, "new");
}

static int
op_mkdir(struct ginode *root)
{
	return make_dir(root, "new");
}

static int
op_symlink(struct ginode *root)
{
	return make(root, "new", S_IFLNK | 0777);
}

static int
op_unlink(struct ginode *root)
{
	return on_file(root, "many", gfs_unlink, "name 7");
}

static int
op_unlink_big(struct ginode *root)
{
	return gfs_unlink(root, "big");
}

static int
op_rmdir(struct ginode *root)
{
	return gfs_rmdir(root, "empty");
}

static int
op_rename(struct ginode *root)
{
	struct ginode *dir;
	int error = gfs_lookup(root, "many", &dir);

	if (error != 0)
		return error;
	error = gfs_rename(root, "tail", dir, "name 9", 0);
	gfs_iput(dir);
	return error;
}

static int
op_rename_dir(struct ginode *root)
{
	struct ginode *dir;
	int error = gfs_lookup(root, "many", &dir);

	if (error != 0)
		return error;
	error = gfs_rename(root, "empty", dir, "moved", 0);
	gfs_iput(dir);
	return error;
}

static int
op_link(struct ginode *root)
{
	struct ginode *ip;
	int error = gfs_lookup(root, "tail", &ip);

	if (error != 0)
		return error;
	error = gfs_link(ip, root, "second");
	gfs_iput(ip);
	return error;
}

static int
op_write_middle(struct ginode *root)
{
	return on_file(root, "big", write_middle, NULL);
}

/* The sector lies in one block, so that a fault cannot tear the write. */
static int
write_direct(struct ginode *ip, const char *unused)
{
	static _Alignas(DEV_ALIGN) uint8_t buf[BIG];
	struct gfs_write w = { buf + 1, 512, 1536, .direct = true };
	size_t got;
	int error;

	dev_set_traits(ip->fs->dev, 512, true);
	error = gfs_read_direct(ip, buf, BIG, 0, &got);
	return error != 0 ? error : gfs_write_as(ip, &w);
}

static int
op_write_direct(struct ginode *root)
{
	return on_file(root, "big", write_direct, NULL);
}

static int
op_write_beyond(struct ginode *root)
{
	return on_file(root, "tail", write_beyond, NULL);
}

static int
op_unstuff(struct ginode *root)
{
	return on_file(root, "small", append_some, NULL);
}

static int
op_append(struct ginode *root)
{
	return on_file(root, "big", append_some, NULL);
}

static int
op_cut(struct ginode *root)
{
	return on_file(root, "big", cut, NULL);
}

static int
op_grow(struct ginode *root)
{
	return on_file(root, "tail", grow, NULL);
}

static int
op_chmod(struct ginode *root)
{
	return on_file(root, "tail", chmod_it, NULL);
}

/*
 * Attributes: a file's first, an additional one, and one with its own blocks.
 */
static int
set_small(struct ginode *ip, const char *name)
{
	return gfs_setxattr(ip, name, "small", 5, 0);
}

static int
set_large(struct ginode *ip, const char *name)
{
	static uint8_t value[9000];

	memset(value, 'l', sizeof(value));
	return gfs_setxattr(ip, name, value, sizeof(value), 0);
}

static int
op_setxattr_first(struct ginode *root)
{
	return on_file(root, "tail", set_small, "user.first");
}

static int
op_setxattr(struct ginode *root)
{
	return on_file(root, "attrs", set_small, "user.third");
}

static int
op_setxattr_large(struct ginode *root)
{
	return on_file(root, "attrs", set_large, "user.third");
}

static int
op_setxattr_shrink(struct ginode *root)
{
	return on_file(root, "attrs", set_small, "user.large");
}

static int
op_removexattr(struct ginode *root)
{
	return on_file(root, "attrs", gfs_removexattr, "user.small");
}

static int
op_removexattr_large(struct ginode *root)
{
	return on_file(root, "attrs", gfs_removexattr, "user.large");
}

/* u::rw- u:7:rw- g::r-- m::rw- o::---, which changes the mode, too. */
static int
set_acl(struct ginode *ip, const char *name)
{
	static const uint8_t acl[] = { 2, 0, 0, 0, 1, 0, 6, 0, 255, 255, 255,
		255, 2, 0, 6, 0, 7, 0, 0, 0, 4, 0, 4, 0, 255, 255, 255, 255, 16,
		0, 6, 0, 255, 255, 255, 255, 32, 0, 0, 0, 255, 255, 255, 255 };

	return gfs_setxattr(ip, name, acl, sizeof(acl), 0);
}

static int
op_acl(struct ginode *root)
{
	return on_file(root, "tail", set_acl, "system.posix_acl_access");
}

static int
op_unlink_attrs(struct ginode *root)
{
	return gfs_unlink(root, "attrs");
}

static int
reserve(struct ginode *ip, const char *unused)
{
	return gfs_fallocate(ip, 0, 3000, 60000);
}

static int
punch(struct ginode *ip, const char *unused)
{
	return gfs_fallocate(ip, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
	    5 * BSIZE, 200 * BSIZE);
}

static int
op_reserve(struct ginode *root)
{
	return on_file(root, "tail", reserve, NULL);
}

static int
op_punch(struct ginode *root)
{
	return on_file(root, "big", punch, NULL);
}

static int
journal_data(struct ginode *ip, const char *unused)
{
	return gfs_setflags(ip, FS_JOURNAL_DATA_FL);
}

static int
op_chattr(struct ginode *root)
{
	return on_file(root, "big", journal_data, NULL);
}

static int
op_whiteout(struct ginode *root)
{
	return gfs_rename(root, "tail", root, "small", GFS_RENAME_WHITEOUT);
}

static int
op_name_it(struct ginode *root)
{
	struct gfs_cred cred = { 0, 0 };
	struct ginode *ip;
	int error = gfs_tmpfile(root, S_IFREG | 0600, &cred, &ip);

	if (error != 0)
		return error;
	error = gfs_link(ip, root, "new");
	gfs_closed(ip);
	gfs_iput(ip);
	return error;
}

static const struct {
	const char *name;
	int (*run)(struct ginode *root);
} ops[] = {
	{ "create", op_create },
	{ "mkdir", op_mkdir },
	{ "symlink", op_symlink },
	{ "unlink", op_unlink },
	{ "unlink a big file", op_unlink_big },
	{ "rmdir", op_rmdir },
	{ "rename over a file", op_rename },
	{ "rename a directory", op_rename_dir },
	{ "link", op_link },
	{ "write in the middle", op_write_middle },
	{ "write beyond the end", op_write_beyond },
	{ "append to a stuffed file", op_unstuff },
	{ "append", op_append },
	{ "truncate", op_cut },
	{ "truncate to more", op_grow },
	{ "chmod", op_chmod },
	{ "first attribute", op_setxattr_first },
	{ "another attribute", op_setxattr },
	{ "large attribute", op_setxattr_large },
	{ "attribute becomes small", op_setxattr_shrink },
	{ "remove an attribute", op_removexattr },
	{ "remove a large attribute", op_removexattr_large },
	{ "access control list", op_acl },
	{ "unlink with attributes", op_unlink_attrs },
	{ "fallocate", op_reserve },
	{ "punch a hole", op_punch },
	{ "rename with a whiteout", op_whiteout },
	{ "name a file that had none", op_name_it },
	{ "chattr +j", op_chattr },
	{ "direct read and write", op_write_direct },
};

/* The test. */

static void
prepare(void *arg)
{
	static uint8_t buf[BIG];
	struct gfs *fs = vol_mount(BASE);
	struct ginode *root = gfs_root(fs), *dir, *ip;
	static const struct {
		const char *name;
		size_t size;
	} files[] = { { "small", 300 }, { "tail", 5000 }, { "big", BIG } };
	char name[16];
	size_t n;

	for (size_t i = 0; i < sizeof(buf); i++)
		buf[i] = (uint8_t)(i / 512 + 1);
	for (unsigned i = 0; i < NITEMS(files); i++) {
		ATF_REQUIRE_EQ(0, make_file(root, files[i].name));
		ATF_REQUIRE_EQ(0, gfs_lookup(root, files[i].name, &ip));
		ATF_REQUIRE_EQ(0,
		    gfs_write(ip, buf, files[i].size, 0, false, &n));
		ATF_REQUIRE_EQ(files[i].size, n);
		gfs_iput(ip);
	}
	ATF_REQUIRE_EQ(0, make_file(root, "attrs"));
	ATF_REQUIRE_EQ(0, on_file(root, "attrs", set_small, "user.small"));
	ATF_REQUIRE_EQ(0, on_file(root, "attrs", set_large, "user.large"));
	ATF_REQUIRE_EQ(0, make_dir(root, "empty"));
	ATF_REQUIRE_EQ(0, make_dir(root, "many"));
	ATF_REQUIRE_EQ(0, gfs_lookup(root, "many", &dir));
	for (unsigned i = 0; i < NAMES; i++) {
		snprintf(name, sizeof(name), "name %u", i);
		ATF_REQUIRE_EQ(0, make_file(dir, name));
	}
	gfs_iput(dir);
	gfs_iput(root);
	vol_unmount(fs);
}

struct attempt {
	unsigned op;
	uint64_t before, after;
	int error;
	bool synced, withdrawn;
	uint64_t now;
};

static void
run_op(void *arg)
{
	struct attempt *tr = arg;
	struct gfs *fs = vol_mount(IMG);
	struct ginode *root = gfs_root(fs);

	dev_set_hook(fs->dev, hook, NULL);
	fault.armed = true;
	tr->error = ops[tr->op].run(root);
	tr->synced = gfs_sync(fs) == 0;
	fault.armed = false;
	dev_set_hook(fs->dev, NULL, NULL);
	/* Background work may have hit the fault, too. */
	env_sleep(vol_env(), 2000000);
	tr->withdrawn = gfs_withdrawn(fs, NULL);
	gfs_iput(root);
	if (!tr->withdrawn)
		tr->now = print_tree(fs);
	ATF_REQUIRE(gfs_unmount(fs) == 0 || tr->withdrawn);
}

/* The next search for free space frees unlinked inodes. */
static void
reap(struct gfs *fs)
{
	struct ginode *root = gfs_root(fs);

	ATF_REQUIRE_EQ(0, make_file(root, "a probe"));
	ATF_REQUIRE_EQ(0, gfs_unlink(root, "a probe"));
	gfs_iput(root);
}

static void
inspect(void *arg)
{
	struct attempt *tr = arg;
	struct gfs *fs = vol_mount(IMG);

	tr->now = print_tree(fs);
	reap(fs);
	vol_unmount(fs);
}

static const char *
judge(const struct attempt *tr, bool later)
{
	if (tr->now != tr->before && tr->now != tr->after)
		return "half of it";
	if (tr->withdrawn && !(later && tr->error == 0 && tr->synced))
		return NULL;
	if (tr->now != (tr->error == 0 ? tr->after : tr->before))
		return tr->error == 0 ? "nothing" : "all";
	return NULL;
}

/* False: the operation has no such step. */
static bool
try(struct attempt *tr, enum fault kind, unsigned k, bool lasting)
{
	const char *left;
	char out[4096];

	memset(&fault, 0, sizeof(fault));
	fault.kind = kind;
	fault.countdown = k;
	fault.lasting = lasting;
	vol_copy(BASE, IMG);
	vol_run(run_op, tr);
	if (!fault.struck)
		return false;
	left = tr->withdrawn ? NULL : judge(tr, false);
	if (left == NULL) {
		vol_run(inspect, tr);
		left = judge(tr, true);
	}
	printf("%s, %s %u fails%s: %s%s\n", ops[tr->op].name, faults[kind].name,
	    k, lasting ? " for good" : "", strerror(tr->error),
	    tr->withdrawn ? ", withdrawn" : "");
	if (left != NULL)
		atf_tc_fail_nonfatal("%s, %s %u fails%s: %s, but %s is there",
		    ops[tr->op].name, faults[kind].name, k,
		    lasting ? " for good" : "", strerror(tr->error), left);
	if (sh_status(out, sizeof(out), "fsck.gfs2 -n " IMG) != 0)
		atf_tc_fail_nonfatal("... and fsck.gfs2 says: %s", out);
	return true;
}

static void
every_step(enum fault kind)
{
	unsigned of = getenv("FAULT_ALL") != NULL ? 1 : faults[kind].of;
	struct attempt tr;

	vol_make(BASE, 20, BSIZE, 1);
	vol_run(prepare, NULL);
	for (unsigned i = 0; i < NITEMS(ops); i++) {
		memset(&tr, 0, sizeof(tr));
		fault.kind = FAULTS;
		tr.op = i;
		vol_copy(BASE, IMG);
		vol_run(inspect, &tr);
		tr.before = tr.now;
		vol_run(run_op, &tr);
		ATF_REQUIRE_EQ(0, tr.error);
		tr.after = tr.now;
		ATF_REQUIRE(tr.before != tr.after);
		for (unsigned k = i % of; try(&tr, kind, k, k / of % 2 == 1);
		     k += of)
			;
	}
}

ATF_TC_WITHOUT_HEAD(reads);
ATF_TC_BODY(reads, tc)
{
	every_step(F_READ);
}

ATF_TC_WITHOUT_HEAD(writes);
ATF_TC_BODY(writes, tc)
{
	every_step(F_WRITE);
}

ATF_TC_WITHOUT_HEAD(flushes);
ATF_TC_BODY(flushes, tc)
{
	every_step(F_FLUSH);
}

ATF_TC_WITHOUT_HEAD(allocations);
ATF_TC_BODY(allocations, tc)
{
	every_step(F_MEMORY);
}

/* Faults during unmount and replay. */

/* Two nodes, of which the first unmounts or dies. */
struct end {
	struct simlm *lm;
	struct simlm_opts opts[2];
	struct gfs *fs[2];
	bool ended[2];
};

/* Exits after a withdraw, as mount.gfs does. */
static void
log_line(void *arg, const char *line)
{
	struct end *e = arg;

	for (unsigned i = 0; i < 2; i++)
		if (e->fs[i] != NULL && gfs_withdrawn(e->fs[i], NULL) &&
		    !e->ended[i]) {
			e->ended[i] = true;
			simlm_end(e->lm, i + 1, SIMLM_EXIT, 1000);
		}
}

static void
end_up(struct end *e, unsigned i)
{
	struct gfs_mount gm = { .device = IMG, .fd = -1, .lm = &lm_sim };
	char why[256];

	e->opts[i] = (struct simlm_opts){ e->lm, i + 1 };
	gm.lm_opts = &e->opts[i];
	gm.log = log_line;
	gm.log_arg = e;
	ATF_REQUIRE_EQ_MSG(0,
	    gfs_mount(vol_env(), &gm, &e->fs[i], why, sizeof(why)), "mount: %s",
	    why);
}

/* Writes to f and syncs it. */
static void
write_synced(struct gfs *fs, const char *text)
{
	struct ginode *root = gfs_root(fs), *ip;
	size_t n;

	ATF_REQUIRE_EQ(0, gfs_lookup(root, "f", &ip));
	ATF_REQUIRE_EQ(0, gfs_write(ip, text, strlen(text), 0, false, &n));
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	gfs_iput(ip);
	gfs_iput(root);
}

static void
end_main(void *arg)
{
	struct end *e = arg;
	struct ginode *root, *ip;
	char text[8] = "";
	size_t n;

	e->lm = simlm_new(vol_env(), 1, 200);
	end_up(e, 0);
	end_up(e, 1);
	root = gfs_root(e->fs[0]);
	ATF_REQUIRE_EQ(0, make_file(root, "f"));
	gfs_iput(root);
	write_synced(e->fs[0], "first");
	fault.armed = true;
	(void)gfs_unmount(e->fs[0]);
	fault.armed = false;
	e->fs[0] = NULL;
	write_synced(e->fs[1], "then");
	/* The first mount replays any dirty journal. */
	vol_unmount(e->fs[1]);
	end_up(e, 1);
	root = gfs_root(e->fs[1]);
	ATF_REQUIRE_EQ(0, gfs_lookup(root, "f", &ip));
	ATF_REQUIRE_EQ(0, gfs_read(ip, text, sizeof(text) - 1, 0, &n));
	ATF_CHECK_STREQ("thent", text);
	gfs_iput(ip);
	gfs_iput(root);
	vol_unmount(e->fs[1]);
	simlm_free(e->lm);
}

ATF_TC_WITHOUT_HEAD(end_without_memory);
ATF_TC_BODY(end_without_memory, tc)
{
	struct end e;
	unsigned k = 0;

	do {
		memset(&fault, 0, sizeof(fault));
		fault.kind = F_LIST;
		fault.countdown = k++;
		memset(&e, 0, sizeof(e));
		sh("rm -f " IMG "; truncate -s 40M " IMG);
		sh("mkfs.gfs2 -O -q -p lock_dlm -t a:b -j 2 -J 8 " IMG);
		pin_journals(IMG, vol_seed(0));
		vol_run(end_main, &e);
		vol_fsck(IMG);
	} while (fault.struck);
	ATF_CHECK(k > 2);
}

/*
 * The first node dies, and the disk fails while the other replays its journal.
 */
static void
replay_main(void *arg)
{
	struct end *e = arg;
	struct ginode *root;

	e->lm = simlm_new(vol_env(), 1, 200);
	end_up(e, 0);
	end_up(e, 1);
	root = gfs_root(e->fs[0]);
	ATF_REQUIRE_EQ(0, make_file(root, "f"));
	gfs_iput(root);
	write_synced(e->fs[0], "first");
	dev_set_hook(e->fs[1]->dev, hook, NULL);
	fault.armed = true;
	gfs_abort(e->fs[0], "killed by the test");
	env_sleep(vol_env(), 5000000);
	fault.armed = false;
	/* The failed write may land later or be lost, so it must withdraw. */
	ATF_CHECK_EQ(fault.struck, gfs_withdrawn(e->fs[1], NULL));
	(void)gfs_unmount(e->fs[0]);
	(void)gfs_unmount(e->fs[1]);
	e->fs[0] = e->fs[1] = NULL;
	simlm_free(e->lm);
}

static void
replay_fails(enum fault kind)
{
	struct end e;
	unsigned k = 0;

	do {
		memset(&fault, 0, sizeof(fault));
		fault.kind = kind;
		fault.countdown = k++;
		memset(&e, 0, sizeof(e));
		sh("rm -f " IMG "; truncate -s 40M " IMG);
		sh("mkfs.gfs2 -O -q -p lock_dlm -t a:b -j 2 -J 8 " IMG);
		pin_journals(IMG, vol_seed(0));
		vol_run(replay_main, &e);
	} while (fault.struck);
	ATF_CHECK(k > 2);
}

ATF_TC_WITHOUT_HEAD(replay_does_not_write);
ATF_TC_BODY(replay_does_not_write, tc)
{
	replay_fails(F_WRITE);
}

ATF_TC_WITHOUT_HEAD(replay_does_not_flush);
ATF_TC_BODY(replay_does_not_flush, tc)
{
	replay_fails(F_FLUSH);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, replay_does_not_write);
	ATF_TP_ADD_TC(tp, replay_does_not_flush);
	ATF_TP_ADD_TC(tp, end_without_memory);
	ATF_TP_ADD_TC(tp, reads);
	ATF_TP_ADD_TC(tp, writes);
	ATF_TP_ADD_TC(tp, flushes);
	ATF_TP_ADD_TC(tp, allocations);
	return atf_no_error();
}
