/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests when libgfs/common/rights.c is applied: an operation is checked against
 * the current modes and owners if they differ from those sent to the kernel;
 * otherwise, and after a proof, the kernel's verdict stands.
 */

#include <errno.h>
#include <limits.h>

#include "libgfs/common/fs.h"
#include "libgfs/common/rights.h"
#include "regress/rig/gfs/volume.h"

#define IMG "vol.img"

static struct rights_cred bob = { .uid = 1001, .gid = 1001 };

/* The kernel has been sent the attributes of these. */
static struct ginode *dir, *sub, *file, *hers;

static struct ginode *
make(struct ginode *in, const char *name, uint32_t mode, uint32_t uid)
{
	struct gfs_cred c = { uid, uid };
	struct ginode *ip;
	struct stat st;

	ATF_REQUIRE_EQ(0,
	    gfs_create(in, name, mode, 0, 0, NULL, &c, true, &ip));
	ATF_REQUIRE_EQ(0, gfs_getattr(ip, &st));
	return ip;
}

/* Another node sets the mode, and this kernel's copy is stale. */
static void
elsewhere(struct ginode *ip, uint32_t mode)
{
	struct stat st = { .st_mode = mode };

	env_set_caller(NULL);
	ATF_REQUIRE_EQ(0, gfs_setattr(ip, &st, GFS_SET_MODE));
	env_set_caller(&bob);
}

static int
lookup(void)
{
	struct ginode *ip;
	int error = gfs_lookup(dir, "file", &ip);

	if (error == 0)
		gfs_iput(ip);
	return error;
}

static int
create(const char *name, uint32_t mode)
{
	struct gfs_cred c = { bob.uid, bob.gid };
	struct ginode *ip;
	int error = gfs_create(dir, name, mode, 0, 0, NULL, &c, true, &ip);

	if (error == 0)
		gfs_iput(ip);
	return error;
}

/* Tries every change of names in dir, and undoes those that succeed. */
static void
names(int error)
{
	ATF_CHECK_EQ(error, create("new", S_IFREG | 0600));
	ATF_CHECK_EQ(error, create("newdir", S_IFDIR | 0700));
	ATF_CHECK_EQ(error, gfs_link(file, dir, "link"));
	ATF_CHECK_EQ(error, gfs_rename(dir, "file", dir, "moved", 0));
	ATF_CHECK_EQ(error,
	    gfs_rename(dir, error == 0 ? "moved" : "file", sub, "file", 0));
	ATF_CHECK_EQ(error,
	    gfs_rename(sub, error == 0 ? "file" : "other", dir, "file", 0));
	ATF_CHECK_EQ(error, gfs_unlink(dir, error == 0 ? "link" : "file"));
	ATF_CHECK_EQ(error, gfs_rmdir(dir, error == 0 ? "newdir" : "empty"));
	if (error == 0)
		ATF_CHECK_EQ(0, gfs_unlink(dir, "new"));
}

static void
judged(void *arg)
{
	struct gfs *fs = vol_mount(IMG);
	struct ginode *root = gfs_root(fs);
	struct ginode *other, *empty, *ip;
	struct stat st;
	size_t put;

	dir = make(root, "dir", S_IFDIR | 0777, 1000);
	sub = make(dir, "sub", S_IFDIR | 0777, 1000);
	file = make(dir, "file", S_IFREG | 0666, 1000);
	hers = make(sub, "other", S_IFREG | 0644, 1000);
	empty = make(dir, "empty", S_IFDIR | 0777, 1000);
	other = make(root, "o", S_IFREG | 0600, 1000);
	env_set_caller(&bob);

	names(0);
	/*
	 * The mode denies all access, but is current: the kernel has decided.
	 */
	ATF_CHECK_EQ(0, gfs_access(other, MAY_READ | MAY_WRITE));

	elsewhere(dir, 0755);
	names(EACCES);
	ATF_CHECK_EQ(0, lookup());
	/* open(2) of an existing name needs only the right to search. */
	ATF_CHECK_EQ(EEXIST, create("file", S_IFREG | 0600));
	elsewhere(dir, 0766);
	ATF_CHECK_EQ(EACCES, create("file", S_IFREG | 0600));
	names(EACCES);
	ATF_CHECK_EQ(EACCES, lookup());
	ATF_CHECK_EQ(0, gfs_access(dir, MAY_READ));

	/* The sticky bit: the caller owns neither file nor directory. */
	elsewhere(dir, 01777);
	ATF_CHECK_EQ(EPERM, gfs_unlink(dir, "file"));
	ATF_CHECK_EQ(EPERM, gfs_rmdir(dir, "empty"));
	ATF_CHECK_EQ(EPERM, gfs_rename(dir, "file", dir, "moved", 0));
	ATF_CHECK_EQ(EPERM, gfs_rename(sub, "other", dir, "file", 0));
	ATF_CHECK_EQ(EPERM,
	    gfs_rename(sub, "other", dir, "file", GFS_RENAME_EXCHANGE));
	ATF_CHECK_EQ(0, create("new", S_IFREG | 0600));
	ATF_CHECK_EQ(0, gfs_unlink(dir, "new"));

	/* Moving a directory needs write permission on it. */
	elsewhere(dir, 0777);
	elsewhere(empty, 0755);
	ATF_CHECK_EQ(EACCES, gfs_rename(dir, "empty", sub, "empty", 0));
	ATF_CHECK_EQ(0, gfs_rename(dir, "empty", dir, "same", 0));

	/* No set-group-id program for a group that the caller is not in. */
	elsewhere(dir, 02777);
	ATF_CHECK_EQ(0, create("new", S_IFREG | 06755));
	ATF_CHECK_EQ(0, gfs_lookup(dir, "new", &ip));
	ATF_CHECK_EQ(0, gfs_getattr(ip, &st));
	ATF_CHECK_EQ(04755, st.st_mode & ALLPERMS);
	ATF_CHECK_EQ(1000, st.st_gid);
	gfs_iput(ip);

	/* Files: open, truncate and link. */
	elsewhere(file, 0640);
	ATF_CHECK_EQ(EACCES, gfs_access(file, MAY_READ));
	ATF_CHECK_EQ(EPERM, gfs_link(file, dir, "link"));
	memset(&st, 0, sizeof(st));
	ATF_CHECK_EQ(EACCES, gfs_setattr(file, &st, GFS_SET_SIZE));
	ATF_CHECK_EQ(0, gfs_setattr(file, &st, GFS_SET_SIZE | GFS_SET_OPEN));
	elsewhere(file, 0644);
	ATF_CHECK_EQ(0, gfs_access(file, MAY_READ));
	ATF_CHECK_EQ(EACCES, gfs_access(file, MAY_READ | MAY_WRITE));

	/* A write clears the set-id bits, and nothing else. */
	elsewhere(file, 06755);
	ATF_CHECK_EQ(0, gfs_write(file, "x", 1, 0, false, &put));
	ATF_CHECK_EQ(0, gfs_getattr(file, &st));
	ATF_CHECK_EQ(0755, st.st_mode & ALLPERMS);
	/* Replies may race, so a reply is no proof. */
	elsewhere(file, 0666);
	ATF_CHECK_EQ(0, gfs_getattr(file, &st));
	elsewhere(file, 0600);
	ATF_CHECK_EQ(0, gfs_getattr(file, &st));
	ATF_CHECK_EQ(EACCES, gfs_access(file, MAY_READ));

	env_set_caller(NULL);
	gfs_iput(other);
	gfs_iput(empty);
	gfs_iput(hers);
	gfs_iput(file);
	gfs_iput(sub);
	gfs_iput(dir);
	gfs_iput(root);
	vol_unmount(fs);
}

/* As fuse_mode.c does when the prober has read the values back. */
static void
prove(struct ginode *ip)
{
	struct stat st;

	ATF_REQUIRE_EQ(0, gfs_getattr(ip, &st));
	ip->told.proven = ip->told.changes;
}

static int
give(struct ginode *ip, uint32_t uid, uint32_t gid)
{
	const struct stat st = { .st_uid = uid, .st_gid = gid };

	return gfs_setattr(ip, &st, GFS_SET_UID | GFS_SET_GID);
}

static void
give_elsewhere(struct ginode *ip, uint32_t uid, uint32_t gid)
{
	env_set_caller(NULL);
	ATF_REQUIRE_EQ(0, give(ip, uid, gid));
	env_set_caller(&bob);
}

/* Returns the mode that is stored, or a negative errno. */
static int
change_mode(struct ginode *ip, uint32_t mode)
{
	const struct stat st = { .st_mode = mode };
	int error = gfs_setattr(ip, &st, GFS_SET_MODE);

	return error != 0 ? -error : (int)(ip->mode & ALLPERMS);
}

/* Sets the mode by an ACL without further entries. */
static void
set_plain_acl(struct ginode *ip, uint8_t group, uint8_t other)
{
	const uint8_t acl[] = { 2, 0, 0, 0, 1, 0, 6, 0, 255, 255, 255, 255, 4,
		0, group, 0, 255, 255, 255, 255, 32, 0, other, 0, 255, 255, 255,
		255 };

	ATF_REQUIRE_EQ(0,
	    gfs_setxattr(ip, "system.posix_acl_access", acl, sizeof(acl), 0));
}

/* No mode lets bob execute a file, so a refusal shows a second check. */
static bool
is_rechecked(struct ginode *ip)
{
	return gfs_access(ip, MAY_EXEC) == EACCES;
}

static void
check_access(struct ginode *ip)
{
	ATF_CHECK_EQ(0, give(ip, bob.uid, 50));
	ATF_CHECK_EQ(02640, change_mode(ip, 02640));
	ATF_CHECK(!is_rechecked(ip));
	prove(ip);
	ATF_CHECK(gfs_setid_doubt(ip));
	ATF_CHECK_EQ(0640, change_mode(ip, 0640));

	/* xattr.6 */
	set_plain_acl(ip, 6, 4);
	ATF_CHECK(!is_rechecked(ip));
	set_plain_acl(ip, 6, 0);
	ATF_CHECK(is_rechecked(ip));
	prove(ip);
	ATF_CHECK(!is_rechecked(ip));

	/* A2 */
	elsewhere(ip, 0600);
	ATF_CHECK(is_rechecked(ip));
	bob.origin = CRED_NFSD;
	ATF_CHECK(!is_rechecked(ip));

	/* A6 */
	give_elsewhere(ip, 0, 50);
	prove(ip);
	ATF_CHECK(is_rechecked(ip));
	bob.uid++;
	ATF_CHECK(!is_rechecked(ip));
	ip->told.other = true; /* a proof has failed */
	ATF_CHECK(is_rechecked(ip));
	bob.uid--;
}

static void
check_ownership(void)
{
	/* A5 */
	bob.origin = CRED_NFSD;
	give_elsewhere(sub, bob.uid, 50);
	ATF_CHECK_EQ(0770, change_mode(sub, 02770));
	prove(sub);
	ATF_CHECK_EQ(02770, change_mode(sub, 02770));

	/* A4: the kernel has checked before the proof. */
	give_elsewhere(file, bob.uid, 50);
	prove(file);
	ATF_CHECK_EQ(0755, change_mode(file, 02755));
	bob.origin = CRED_BORROWED;
	give_elsewhere(file, 0, 0);
	elsewhere(dir, 01777);
	prove(file);
	prove(dir);
	ATF_CHECK_EQ(-EPERM, change_mode(file, 0777));
	ATF_CHECK_EQ(EPERM, gfs_link(file, dir, "link"));
	ATF_CHECK_EQ(EPERM, gfs_unlink(dir, "file"));
	ATF_CHECK_EQ(EPERM, gfs_setxattr(dir, "user.x", "x", 1, 0));
}

static void
check_proven(void *arg)
{
	struct gfs *fs = vol_mount(IMG);
	struct ginode *root = gfs_root(fs);

	dir = make(root, "dir", S_IFDIR | 0777, 1000);
	sub = make(dir, "sub", S_IFDIR | 0777, bob.uid);
	file = make(dir, "file", S_IFREG | 0644, bob.uid);
	hers = make(dir, "other", S_IFREG | 0644, bob.uid);
	env_set_caller(&bob);
	check_access(hers);
	check_ownership();
	env_set_caller(NULL);
	gfs_iput(hers);
	gfs_iput(file);
	gfs_iput(sub);
	gfs_iput(dir);
	gfs_iput(root);
	vol_unmount(fs);
}

ATF_TC(proven);
ATF_TC_HEAD(proven, tc)
{
	atf_tc_set_md_var(tc, "require.progs", "mkfs.gfs2");
}
ATF_TC_BODY(proven, tc)
{
	vol_make(IMG, 64, 4096, 1);
	vol_run(check_proven, NULL);
}

ATF_TC(judged_again);
ATF_TC_HEAD(judged_again, tc)
{
	atf_tc_set_md_var(tc, "require.progs", "mkfs.gfs2 fsck.gfs2");
}
ATF_TC_BODY(judged_again, tc)
{
	vol_make(IMG, 64, 4096, 1);
	vol_run(judged, NULL);
	vol_fsck(IMG);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, judged_again);
	ATF_TP_ADD_TC(tp, proven);
	return atf_no_error();
}
