/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests fence request slots, with files as disks.  The slots lie beside the
 * quorum blocks, and are never written over foreign data or on a disk that is
 * too small.  A disk that hangs blocks nothing else.
 */

#include <atf-c.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "qdevice/qdisk.h"

#define LIMIT_US UINT64_C(20000000)

static const struct qdisk_header demo = { .uuid = { 1, 2, 3, 4 },
	.cluster = "demo" };

static struct {
	struct conf *conf;
	struct diskfence fence[4];
	char why[512];
	struct loop *loop;
} t;

static void
make_disk(off_t size)
{
	uint8_t block[QDISK_BLOCK];
	int fd = open("disk", O_RDWR | O_CREAT | O_TRUNC, 0600);

	ATF_REQUIRE(fd != -1 && ftruncate(fd, size) == 0);
	qdisk_put_header(&demo, block);
	ATF_REQUIRE_EQ(QDISK_BLOCK, pwrite(fd, block, QDISK_BLOCK, 0));
	close(fd);
}

static void
begin(off_t size)
{
	char cwd[CONF_PATH_LEN - 8];
	uint16_t i;

	memset(&t, 0, sizeof(t));
	make_disk(size);
	t.conf = conf_new();
	ATF_REQUIRE(t.conf != NULL && getcwd(cwd, sizeof(cwd)) != NULL);
	strlcpy(t.conf->cluster, "demo", sizeof(t.conf->cluster));
	t.conf->qdevice.kind = QDEVICE_DISK;
	snprintf(t.conf->qdevice.path, CONF_PATH_LEN, "%s/disk", cwd);
	t.conf->nnodes = 3;
	for (i = 1; i <= 3; i++) {
		t.conf->nodes[i - 1].id = i;
		diskfence_init(&t.fence[i], i, 1, true, 0);
		diskfence_begin(&t.fence[i], i, 0);
	}
}

/* Does all of this node's pending disk I/O. */
static bool
poll_disk(uint16_t node, uint64_t now)
{
	struct qdisk_slots b = { .conf = t.conf,
		.path = t.conf->qdevice.path,
		.self = node };
	struct diskfence *p = &t.fence[node];
	struct diskfence_slot slots[3];
	bool ok = true;
	unsigned i;
	int fd = open("disk", O_RDWR);

	ATF_REQUIRE(fd != -1);
	b.slot = slots;
	while (ok && diskfence_poll(p, 0, now, &b.put, &b.writes)) {
		ok = qdisk_slots(&b, fd);
		for (i = 0; ok && i < 3; i++)
			diskfence_seen(p, 0, (uint16_t)(i + 1), &slots[i]);
		diskfence_polled(p, 0, now, ok ? NULL : b.why);
	}
	(void)strlcpy(t.why, b.why, sizeof(t.why));
	close(fd);
	return ok;
}

ATF_TC_WITHOUT_HEAD(read_and_write);
ATF_TC_BODY(read_and_write, tc)
{
	struct diskfence_request o = { .node = 2,
		.inc = 2,
		.nonce = 9,
		.epoch = 5 };
	struct diskfence_job j;

	begin(QDISK_FULL_SIZE);
	ATF_REQUIRE_MSG(poll_disk(1, DISKFENCE_NEW_US), "%s", t.why);
	ATF_REQUIRE(
	    diskfence_request(&t.fence[1], 7, &o, DISKFENCE_NEW_US, LIMIT_US));
	ATF_REQUIRE(poll_disk(1, 2 * DISKFENCE_NEW_US));
	ATF_REQUIRE(poll_disk(2, 2 * DISKFENCE_NEW_US));
	ATF_REQUIRE(poll_disk(2, 3 * DISKFENCE_NEW_US));
	ATF_REQUIRE(diskfence_incoming(&t.fence[2], &o));
	diskfence_answer(&t.fence[2], &(struct diskfence_answer){ .nonce = 9 },
	    4 * DISKFENCE_NEW_US);
	ATF_REQUIRE(poll_disk(2, 4 * DISKFENCE_NEW_US));
	ATF_REQUIRE(poll_disk(1, 4 * DISKFENCE_NEW_US));
	ATF_REQUIRE(diskfence_result(&t.fence[1], 4 * DISKFENCE_NEW_US, &j));
	ATF_CHECK_EQ(j.step, DISKFENCE_DONE);
	conf_free(t.conf);
}

ATF_TC_WITHOUT_HEAD(too_small);
ATF_TC_BODY(too_small, tc)
{
	begin(QDISK_SIZE);
	ATF_CHECK(!poll_disk(1, 1));
	ATF_CHECK_MSG(strstr(t.why, "need 2048") != NULL, "%s", t.why);
	conf_free(t.conf);
}

ATF_TC_WITHOUT_HEAD(foreign);
ATF_TC_BODY(foreign, tc)
{
	static const char text[] = "somebody's data";
	char now[sizeof(text)];
	int fd;

	begin(QDISK_FULL_SIZE);
	fd = open("disk", O_RDWR);
	ATF_REQUIRE(fd != -1);
	ATF_REQUIRE_EQ(sizeof(text),
	    pwrite(fd, text, sizeof(text), QDISK_SLOTS_AT + QDISK_BLOCK));
	ATF_CHECK(!poll_disk(1, 1));
	ATF_CHECK_MSG(strstr(t.why, "other data") != NULL, "%s", t.why);
	ATF_REQUIRE_EQ(sizeof(now),
	    pread(fd, now, sizeof(now), QDISK_SLOTS_AT + QDISK_BLOCK));
	ATF_CHECK_STREQ(text, now);
	close(fd);
	/* Other nodes read the slot as empty. */
	ATF_CHECK(poll_disk(2, 1));
	conf_free(t.conf);
}

/* Disks that hang. */

static int pipes[2];
static unsigned works, done;

/* Blocks like a read that the disk does not answer. */
static void
hangs(void *arg, int fd)
{
	char c;

	ATF_REQUIRE_EQ(read(pipes[0], &c, 1), 1);
}

static void
reads(void *arg, int fd)
{
	static _Alignas(QDISK_BLOCK) uint8_t block[QDISK_BLOCK];

	works += pread(fd, block, sizeof(block), 0) == QDISK_BLOCK;
}

static void
over(void *arg, const char *why, bool cached)
{
	ATF_CHECK_STREQ(why, "");
	done += *(const unsigned *)arg;
}

ATF_TC_WITHOUT_HEAD(one_hangs);
ATF_TC_BODY(one_hangs, tc)
{
	unsigned i, first = 1000, second = 1;
	struct disk_io *a, *b;

	begin(QDISK_FULL_SIZE);
	ATF_REQUIRE_EQ(0, pipe(pipes));
	t.loop = loop_new();
	ATF_REQUIRE(t.loop != NULL);
	a = disk_io_new(t.loop, opener_start(t.conf->qdevice.path));
	b = disk_io_new(t.loop, opener_start(t.conf->qdevice.path));
	disk_io_begin(a, true, hangs, over, &first);
	/* Its opener is a process, which may run late. */
	while (disk_io_state(a) != DISK_WORKS)
		loop_once(t.loop);
	for (i = 1; i <= 50; i++) {
		disk_io_begin(b, i % 2 == 0, reads, over, &second);
		while (done < i)
			loop_once(t.loop);
	}
	ATF_CHECK_EQ(works, 50);
	ATF_CHECK_EQ(disk_io_state(a), DISK_WORKS);
	ATF_REQUIRE_EQ(write(pipes[1], "", 1), 1);
	while (done < 1050)
		loop_once(t.loop);
	ATF_CHECK_EQ(disk_io_state(a), DISK_IDLE);
	/* A request that is cancelled before the disk is open does not run. */
	disk_io_begin(a, true, hangs, over, &first);
	disk_io_cancel(a);
	while (disk_io_state(a) != DISK_IDLE)
		loop_once(t.loop);
	ATF_CHECK_EQ(done, 1050);
	disk_io_free(a);
	disk_io_free(b);
	loop_free(t.loop);
	conf_free(t.conf);
}

static void
refused(void *arg, const char *why, bool cached)
{
	(void)strlcpy(arg, why, 512);
}

ATF_TC_WITHOUT_HEAD(gone);
ATF_TC_BODY(gone, tc)
{
	struct disk_io *io;
	char why[512] = "";

	t.loop = loop_new();
	ATF_REQUIRE(t.loop != NULL);
	io = disk_io_new(t.loop, opener_start("/nowhere/disk"));
	disk_io_begin(io, true, hangs, refused, why);
	while (why[0] == '\0')
		loop_once(t.loop);
	ATF_CHECK_MSG(strstr(why, "/nowhere/disk: No such file") != NULL, "%s",
	    why);
	disk_io_free(io);
	loop_free(t.loop);
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, read_and_write);
	ATF_TP_ADD_TC(tp, too_small);
	ATF_TP_ADD_TC(tp, foreign);
	ATF_TP_ADD_TC(tp, one_hangs);
	ATF_TP_ADD_TC(tp, gone);
	return atf_no_error();
}
