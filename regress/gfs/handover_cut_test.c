/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Cuts the power at each write and flush of some hand-overs, with and without
 * the loss of the write cache.  No change may be lost that was synced, or that
 * another node has seen, whichever program replays the journals.  That also
 * holds if the last header is damaged after a round of the log (L13 of log.c).
 */

#include <errno.h>
#include <stdio.h>

#include "libgfs/journal/jindex.h"
#include "libgfs/journal/log_int.h"
#include "regress/rig/gfs/faulty_disk.h"
#include "regress/rig/gfs/pair.h"
#include "regress/rig/gfs/trio.h"
#include "regress/rig/sh.h"

#define BASE_IMG "base.img"

enum {
	FIRST = 5000, /* bytes of the file before the script */
	RECORD = 100,
	STEPS_MAX = 40,
	ROUNDS = 2, /* in the script */
	STATES_MAX = 64
};

/*
 * A letter from a to c selects the node.  w appends a record to the file and
 * creates a name in the directory, r reads both, o overwrites the first byte,
 * s syncs, p changes another file, t is a round of the log, and n turns sweeps
 * off or on.  The hand-overs go to SH, back to EX, from SH to UN by a header
 * and by revokes, and from EX to UN.  The first round writes an empty header,
 * and the second repeats revokes.
 */
static const char script[] = "awbrawbrbwsatnwpsbrapbwsatnwbrbosar";

/* What the volume must show, and may show, after the replay. */
struct promise {
	bool tried[STEPS_MAX], kept[STEPS_MAX];
	bool overwritten;
};

static struct {
	unsigned at;	 /* the request that fails */
	unsigned rounds; /* or the script ends after so many, */
	uint64_t head;	 /* and this is the block of a's last header */
	bool loses, all, reached, no_sweeps;
	struct promise promise;
} cut;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */
int __real_ail_sweep(struct logstate *);
int __wrap_ail_sweep(struct logstate *);

int
__wrap_ail_sweep(struct logstate *ls)
{
	return cut.no_sweeps ? 0 : __real_ail_sweep(ls);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static const char *
name_of(unsigned step)
{
	static char name[16];

	(void)snprintf(name, sizeof(name), "%u", step);
	return name;
}

static int
append(struct ginode *ip, unsigned step)
{
	uint8_t record[RECORD];
	size_t put;

	if (ip == NULL)
		return EIO;
	memset(record, (int)step, sizeof(record));
	return gfs_write(ip, record, sizeof(record), 0, true, &put);
}

/* The name comes first, so a record proves its name. */
static int
write_step(struct trio_node *n, unsigned step)
{
	struct ginode *dir = trio_find(n, "d"), *ip;
	int error = dir == NULL ? EIO :
				  gfs_create(dir, name_of(step), S_IFREG | 0600,
				      0, 0, NULL, NULL, true, &ip);

	cut.promise.tried[step] = true;
	if (error != 0)
		return error;
	gfs_iput(ip);
	return append(trio_find(n, "f"), step);
}

/* Compares the volume with the promise, and adds all that it sees. */
static int
read_steps(struct ginode *dir, struct ginode *file, struct promise *p)
{
	uint8_t buf[FIRST + STEPS_MAX * RECORD];
	size_t got, at = FIRST;
	struct ginode *ip;
	int error;

	if (dir == NULL || file == NULL)
		return EIO;
	if ((error = gfs_read(file, buf, sizeof(buf), 0, &got)) != 0)
		return error;
	ATF_REQUIRE_MSG(buf[0] == 2 || (buf[0] == 1 && !p->overwritten),
	    "the overwrite is lost");
	for (unsigned step = 0; step < STEPS_MAX; step++) {
		if (!p->tried[step] || at >= got || buf[at] != step) {
			ATF_REQUIRE_MSG(!p->kept[step], "step %u is lost",
			    step);
			continue;
		}
		ATF_REQUIRE(memcmp(buf + at, buf + at + 1, RECORD - 1) == 0);
		at += RECORD;
		p->kept[step] = true;
		error = gfs_lookup(dir, name_of(step), &ip);
		ATF_REQUIRE_MSG(error != ENOENT, "name %u is lost", step);
		if (error != 0)
			return error;
		gfs_iput(ip);
	}
	ATF_REQUIRE_EQ(got, at);
	return 0;
}

static void
play_round(struct logstate *ls)
{
	uint64_t blocks = ls->stats.blocks;

	log_kick(ls);
	env_sleep(vol_env(), 10000);
	if (cut.rounds > 0) /* no request fails */
		ATF_REQUIRE_EQ(blocks + 1 + cut.no_sweeps, ls->stats.blocks);
	if (cut.rounds == 0 || --cut.rounds > 0)
		return;
	cut.head =
	    jindex_map(ls->journal, (ls->head + ls->nblocks - 1) % ls->nblocks);
	trio_cut();
}

/* A node's own records are promised only by its sync. */
static int
play_step(struct trio_node *n, unsigned step, unsigned *unsynced)
{
	struct promise *p = &cut.promise;
	struct ginode *file = trio_find(n, "f");
	int error = EIO;

	switch (script[step]) {
	case 'w':
		error = write_step(n, step);
		*unsynced = error == 0 ? step : 0;
		return error;
	case 'r':
		return read_steps(trio_find(n, "d"), file, p);
	case 'o':
		return file == NULL ? EIO : pair_write(file, 1, 2);
	case 'p':
		return append(trio_find(n, "g"), step);
	case 't':
		play_round(n->fs->log);
		return 0;
	case 'n':
		cut.no_sweeps = !cut.no_sweeps;
		return 0;
	default:
		if (file != NULL && (error = gfs_sync(n->fs)) == 0) {
			p->kept[*unsynced] |= *unsynced != 0;
			p->overwritten |= script[step - 1] == 'o';
		}
		return error;
	}
}

/* Node a has the last journal, so no later replay hides a wrong one of a's. */
static void
play_script(void *arg)
{
	struct trio_node *n = NULL;
	unsigned unsynced[TRIO_NODES] = { 0 };

	trio_up(0);
	for (unsigned i = 0; i < TRIO_NODES; i++)
		trio.node[i].mortal = cut.all || i == TRIO_NODES - 1;
	trio.loses = cut.loses;
	trio.countdown = cut.at;
	for (unsigned step = 0; script[step] != '\0'; step++) {
		if (script[step] <= 'c')
			n = &trio.node['c' - script[step]];
		else if (!n->dead)
			ATF_REQUIRE(
			    play_step(n, step, &unsynced[n - trio.node]) == 0 ||
			    n->dead);
	}
	cut.reached = trio.countdown == 0;
	if (!cut.reached)
		trio_cut();
	env_sleep(vol_env(), 1000000);
	trio_down();
}

static void
make_files(void *arg)
{
	struct gfs *fs = vol_mount(TRIO_IMG);
	struct ginode *dir;

	gfs_iput(pair_file(fs->root, "f", FIRST, 1));
	gfs_iput(pair_file(fs->root, "g", FIRST, 1));
	ATF_REQUIRE_EQ(0,
	    gfs_create(fs->root, "d", S_IFDIR | 0700, 0, 0, NULL, NULL, true,
		&dir));
	gfs_iput(dir);
	vol_unmount(fs);
}

static void
make_base(void)
{
	ATF_REQUIRE(sizeof(script) <= STEPS_MAX);
	trio_make();
	vol_run(make_files, NULL);
	vol_copy(TRIO_IMG, BASE_IMG);
}

/* Returns false if the script has ended before this request. */
static bool
crash_at(unsigned at, bool loses, bool all)
{
	(void)fprintf(stderr, "cut at %u%s\n", at, loses ? ", cache lost" : "");
	memset(&cut, 0, sizeof(cut));
	cut.at = at;
	cut.loses = loses;
	cut.all = all;
	vol_copy(BASE_IMG, TRIO_IMG);
	vol_run(play_script, NULL);
	return cut.reached;
}

/* All nodes die after this round, and one bit of a's last header changes. */
static void
damage_head(unsigned round)
{
	uint8_t b[FAULTY_BSIZE];

	(void)fprintf(stderr, "damage after round %u\n", round);
	memset(&cut, 0, sizeof(cut));
	cut.rounds = round;
	cut.loses = cut.all = true;
	vol_copy(BASE_IMG, TRIO_IMG);
	vol_run(play_script, NULL);
	ATF_REQUIRE(cut.head != 0);
	faulty_open(TRIO_IMG);
	faulty_read(cut.head, b);
	b[offsetof(struct gfs2_log_header, lh_tail)] ^= 1;
	faulty_write(cut.head, b);
}

struct result {
	struct promise promise;
	bool replayed; /* by another program */
};

static void
note_replay(void *arg, const char *line)
{
	const struct result *r = arg;

	ATF_REQUIRE_MSG(!r->replayed || strstr(line, "replayed") == NULL, "%s",
	    line);
}

static void
read_result(void *arg)
{
	struct result *r = arg;
	struct gfs_mount gm = { .device = TRIO_IMG,
		.fd = -1,
		.lm = &lm_none,
		.log = note_replay,
		.log_arg = r };
	struct ginode *dir, *file;
	struct gfs *fs;
	char why[256];

	ATF_REQUIRE_EQ_MSG(0, gfs_mount(vol_env(), &gm, &fs, why, sizeof(why)),
	    "mount: %s", why);
	dir = pair_find(fs->root, "d");
	file = pair_find(fs->root, "f");
	ATF_REQUIRE_EQ(0, read_steps(dir, file, &r->promise));
	gfs_iput(dir);
	gfs_iput(file);
	vol_unmount(fs);
}

static void
check_result(struct result *r)
{
	vol_run(read_result, r);
	vol_check(TRIO_IMG);
}

static void
cut_everywhere(bool loses, bool all)
{
	struct result r = { .replayed = false };
	unsigned at = 0;
	bool reached;

	make_base();
	do {
		reached = crash_at(++at, loses, all);
		r.promise = cut.promise;
		check_result(&r);
	} while (reached);
	ATF_REQUIRE_MSG(at > 40, "%u cuts", at);
}

#define CASE(name, loses, all)                                                 \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		cut_everywhere(loses, all);                                    \
	}

/* The survivors replay a's journal, and go on with the script. */
CASE(one_node, false, false)
CASE(one_node_and_cache, true, false)
CASE(all_nodes, false, true)
CASE(all_nodes_and_cache, true, true)

/*
 * Leaves the next state on the image, or returns false.  A lost cache shows the
 * disk as the last flush left it, and the promise is largest at the next flush.
 */
static bool
reach_next_state(struct result *r)
{
	static unsigned damaged;

	if (cut.at > 0 && !cut.reached)
		return false;
	if (damaged < ROUNDS)
		damage_head(++damaged);
	else
		while (crash_at(cut.at + 1, true, true) &&
		    trio.fatal_op != IO_FLUSH)
			continue;
	*r = (struct result){ cut.promise, true };
	return true;
}

/* One guest replays all images, which lie behind a clean volume on its disk. */
ATF_TC_WITHOUT_HEAD(kernel);
ATF_TC_BODY(kernel, tc)
{
	static struct result v[STATES_MAX];
	char line[512], out[1024];
	unsigned n = 0;

	make_base();
	vol_copy(BASE_IMG, "all.img");
	while (reach_next_state(&v[n])) {
		ATF_REQUIRE(++n < STATES_MAX);
		sh("dd if=%s of=all.img bs=1M seek=%u conv=sparse", TRIO_IMG,
		    n * TRIO_MIB);
	}
	ATF_REQUIRE_MSG(n > 20, "%u states", n);
	(void)snprintf(line, sizeof(line),
	    "set -e; mount -t devtmpfs none /dev 2>&- || :; mkdir /run/cut; "
	    "insmod /usr/lib/uml/modules/$(uname -r)/kernel/drivers/block/"
	    "loop.ko; for i in $(seq %u); do mount -t gfs2 -o "
	    "loop,offset=$((i * %u))M,sizelimit=%uM /dev/ubdb /run/cut; "
	    "umount /run/cut; done",
	    n, TRIO_MIB, TRIO_MIB);
	sh_kernel(atf_tc_get_config_var(tc, "srcdir"), "all.img",
	    "UML_TIMEOUT=600", line, out, sizeof(out));
	for (unsigned i = 0; i < n; i++) {
		(void)fprintf(stderr, "state %u\n", i);
		sh("dd if=all.img of=%s bs=1M skip=%u count=%u conv=sparse",
		    TRIO_IMG, (i + 1) * TRIO_MIB, TRIO_MIB);
		check_result(&v[i]);
	}
}

/*
 * REPLAYER is a command that replays the image which its argument names.  It is
 * fsck.gfs2, unless net/compat/handover_test.sh sets it.
 */
ATF_TC_WITHOUT_HEAD(other_program);
ATF_TC_BODY(other_program, tc)
{
	const char *replayer = getenv("REPLAYER");
	struct result r;

	make_base();
	while (reach_next_state(&r)) {
		if (replayer != NULL)
			sh("%s %s", replayer, TRIO_IMG);
		else
			sh("fsck.gfs2 -y %s || [ $? = 1 ]", TRIO_IMG);
		check_result(&r);
	}
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, one_node);
	ATF_TP_ADD_TC(tp, one_node_and_cache);
	ATF_TP_ADD_TC(tp, all_nodes);
	ATF_TP_ADD_TC(tp, all_nodes_and_cache);
	ATF_TP_ADD_TC(tp, kernel);
	ATF_TP_ADD_TC(tp, other_program);
	return atf_no_error();
}
