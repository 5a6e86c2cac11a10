/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The direct readers and writers of coherence_test.  While operations run and
 * mounts die, several fibers use one file outside the model, directly and
 * through the cache, on any mount.  Each sector has one writer, which stores
 * rising versions; neighbours share blocks.  A read must return a version
 * between the last one that had to survive and the last one attempted.
 */

#include <atf-c.h>
#include <errno.h>

#include "coherence.h"
#include "libgfs/common/fs.h"

enum {
	SECTOR = 512,
	WORDS = SECTOR / sizeof(uint32_t),
	USERS = 4,
	STRIPE = 3, /* consecutive sectors of one writer */
	STRIPES = 4 * USERS,
	SECTORS = STRIPES * STRIPE
};

struct version {
	uint32_t tried;
	uint32_t stored; /* on the disk */
	uint32_t done;	 /* perhaps only in the cache of */
	unsigned mount;
};

static struct version versions[STRIPES];
static unsigned users;

static int
write_stripe(struct mount *m, struct ginode *ip, unsigned i, uint32_t *buf)
{
	struct version *v = &versions[i];
	struct gfs_write w = { .buf = buf,
		.len = (size_t)STRIPE * SECTOR,
		.off = (uint64_t)i * STRIPE * SECTOR,
		.direct = rnd() % 4 != 0,
		.sync = rnd() % 8 == 0,
		.data_only = true };
	int error;

	v->tried++;
	for (unsigned k = 0; k < STRIPE * WORDS; k++)
		buf[k] = v->tried;
	error = gfs_write_as(ip, &w);
	if (error != 0 || !m->alive)
		return error;
	v->done = v->tried;
	v->mount = m->id;
	if (w.direct || w.sync)
		v->stored = v->tried;
	return 0;
}

static int
read_all(struct mount *m, struct ginode *ip, uint32_t *buf)
{
	const size_t len = (size_t)SECTORS * SECTOR;
	struct version before[STRIPES];
	const struct version *v;
	uint32_t least;
	size_t got;
	int error;

	memcpy(before, versions, sizeof(before));
	error = (rnd() % 2 ? gfs_read_direct : gfs_read)(ip, buf, len, 0, &got);
	if (error != 0 || !m->alive)
		return error;
	ATF_REQUIRE_EQ(len, got);
	for (unsigned i = 0; i < SECTORS; i++, buf += WORDS) {
		v = &before[i / STRIPE];
		least = t.died[v->mount] ? v->stored : v->done;
		ATF_REQUIRE_MSG(*buf >= least && *buf == buf[WORDS - 1] &&
			*buf <= versions[i / STRIPE].tried,
		    "mount %u: sector %u has version %u, not %u to %u", m->id,
		    i, *buf, least, versions[i / STRIPE].tried);
	}
	return 0;
}

/* A few calls on one mount, which may die meanwhile. */
static void
visit(unsigned me, uint32_t *buf)
{
	/* The users often meet on one mount. */
	struct mount *m = t.mounts[0].alive && !t.mounts[0].quiet && rnd() % 2 ?
	    &t.mounts[0] :
	    living();
	unsigned faults = m->path->errors;
	struct ginode *ip = NULL;
	int error;

	m->busy++;
	dev_set_traits(m->fs->dev, SECTOR, m->id % 2 == 0);
	error = gfs_lookup(m->fs->root, "disk", &ip);
	for (unsigned n = 0; n < 8 && error == 0 && m->alive; n++)
		error = rnd() % 3 == 0 ?
		    read_all(m, ip, buf) :
		    write_stripe(m, ip, me + rnd() % (STRIPES / USERS) * USERS,
			buf);
	if (ip != NULL)
		gfs_iput(ip);
	ATF_REQUIRE_MSG(error == 0 || !m->alive || m->path->errors > faults,
	    "mount %u: disk: error %d", m->id, error);
	m->busy--;
}

static void
user_fiber(void *arg)
{
	uint32_t *buf = dev_alloc((size_t)SECTORS * SECTOR);
	unsigned me = users++;

	ATF_REQUIRE(buf != NULL);
	while (!t.stop_noise) {
		visit(me, buf);
		env_sleep(t.env, rnd() % 20000);
	}
	dev_free(buf);
	t.noise--;
}

void
direct_start(struct gfs *fs)
{
	struct ginode *ip;

	memset(versions, 0, sizeof(versions));
	users = 0;
	ATF_REQUIRE_EQ(0,
	    gfs_create(fs->root, "disk", S_IFREG | 0600, 0, 0, NULL, NULL, true,
		&ip));
	ATF_REQUIRE_EQ(0, gfs_fallocate(ip, 0, 0, (uint64_t)SECTORS * SECTOR));
	ATF_REQUIRE_EQ(0, gfs_fsync(ip, false));
	gfs_iput(ip);
	for (unsigned i = 0; i < USERS; i++, t.noise++)
		ATF_REQUIRE(env_spawn(t.env, user_fiber, NULL, "disk") != NULL);
}
