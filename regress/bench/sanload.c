/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * sanload [-p PROCESSES] [-n COUNT] [-b BYTES] [-w PERCENT] [-i MS] [-rs]
 *     WORK PATH
 *
 * The workloads of bench-san.sh.  A final % in PATH becomes the number of the
 * process.  -r chooses random places, -s syncs after each step, and -w is the
 * share of writes.  -i is the pause between the writes of "watch".  The random
 * numbers are the same in each run.
 */

#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <err.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/aio_abi.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "libgfs/format/ondisk.h"

#define MUST(call) check_result((long)(call), #call)

enum {
	BLOCK = 4096,
	MIB = 1 << 20,
	GIB = 1 << 30,
	DEPTH = 32,
	MAIL = 6000
};

static _Alignas(BLOCK) uint8_t buf[MIB];
static char path[PATH_MAX];
static long process, count = 1, bytes = BLOCK, write_share, pause_ms;
static bool at_random, synced;

static long
check_result(long result, const char *call)
{
	if (result < 0)
		err(1, "%s: %s", path, call);
	return result;
}

static long
now_us(void)
{
	struct timespec t;

	(void)clock_gettime(CLOCK_MONOTONIC, &t);
	return t.tv_sec * 1000000 + t.tv_nsec / 1000;
}

/* PATH with a suffix; valid until the next call. */
static const char *__attribute__((format(printf, 1, 2)))
extend_path(const char *fmt, ...)
{
	static char name[2 * PATH_MAX];
	int n = snprintf(name, sizeof(name), "%s", path);
	va_list ap;

	va_start(ap, fmt);
	(void)vsnprintf(name + n, PATH_MAX, fmt, ap);
	va_end(ap);
	return name;
}

static int
open_file(const char *name, int flags)
{
	return (int)MUST(open(name, flags, 0644));
}

static void
write_bytes(int fd, long n)
{
	if (MUST(write(fd, buf, (size_t)n)) != n)
		errx(1, "%s: short write", path);
}

static void
create_file(const char *name, long size)
{
	int fd = open_file(name, O_WRONLY | O_CREAT | O_EXCL);

	write_bytes(fd, size);
	if (synced)
		MUST(fsync(fd));
	MUST(close(fd));
}

/* A source tree: 8 x 25 folders of 2 to 18 files, of 0.25 to 64 KiB. */
static void
make_tree(void)
{
	MUST(mkdir(path, 0755));
	for (int d = 0; d < 200; d++) {
		if (d % 25 == 0)
			MUST(mkdir(extend_path("/%d", d / 25), 0755));
		MUST(mkdir(extend_path("/%d/dir%d", d / 25, d), 0755));
		for (int n = 2 + d * 7 % 17; n > 0; n--) {
			long size = 256L << random() % 8;

			create_file(extend_path("/%d/dir%d/file%d.c", d / 25, d,
					n),
			    size + random() % size);
		}
	}
}

static void
create_files(void)
{
	for (long i = 0; i < count; i++)
		create_file(extend_path(".%ld", i), 0);
}

/* Further names for one file, as long as those in a mail folder. */
static void
link_names(void)
{
	create_file(path, 0);
	for (long i = 1; i < count; i++)
		MUST(link(path,
		    extend_path(
			".1700000000.M%06ld.mail.example.org,S=6000:2,S", i)));
}

static void
append_blocks(void)
{
	int fd = open_file(path, O_WRONLY | O_CREAT | O_APPEND);

	for (long i = 1; i <= count; i++) {
		write_bytes(fd, bytes);
		if (synced || i == count)
			MUST(fdatasync(fd));
	}
}

static void
grow_four_files(void)
{
	int fd[4];

	for (int i = 0; i < 4; i++)
		fd[i] = open_file(extend_path("%d", i), O_WRONLY | O_CREAT);
	for (long i = 0; i < 4 * count; i++)
		write_bytes(fd[i % 4], bytes);
}

/* Without -r, each process reads its own part in order. */
static void
read_blocks(void)
{
	int fd = open_file(path, O_RDONLY);
	long places = MAX(MUST(lseek(fd, 0, SEEK_END)) / bytes, 1L), at;

	for (long i = 0; i < count; i++) {
		at = (at_random ? random() : process * count + i) % places;
		if (MUST(pread(fd, buf, (size_t)bytes, at * bytes)) != bytes)
			errx(1, "%s: short read", path);
	}
}

static void
deliver_mails(void)
{
	long id = now_us();
	const char *tmp;
	int dir;

	(void)mkdir(path, 0755);
	(void)mkdir(extend_path("/tmp"), 0755);
	(void)mkdir(extend_path("/new"), 0755);
	dir = open_file(extend_path("/new"), O_RDONLY);
	synced = true;
	for (long i = 0; i < count; i++) {
		tmp = extend_path("/tmp/%ld.%ld.%ld", id, process, i);
		create_file(tmp, MAIL);
		MUST(renameat(AT_FDCWD, tmp, dir, strrchr(tmp, '/') + 1));
		MUST(fsync(dir));
	}
}

/* Writes go to new places in the second GiB; reads use the first 64 MiB. */
static void
submit_request(aio_context_t ctx, int fd, long i)
{
	bool writes = random() % 100 < write_share;
	struct iocb cb = { .aio_fildes = (uint32_t)fd,
		.aio_nbytes = (uint64_t)bytes,
		.aio_buf = (uintptr_t)buf + (writes ? 0 : MIB / 2),
		.aio_lio_opcode = writes ? IOCB_CMD_PWRITE : IOCB_CMD_PREAD,
		.aio_offset = writes ? GIB + (int64_t)i * 7919 * bytes % GIB :
				       random() % (64L * MIB / bytes) * bytes };

	MUST(syscall(SYS_io_submit, ctx, 1L, &(struct iocb *){ &cb }));
}

static void
transfer_direct(void)
{
	int fd = open_file(path, O_RDWR | O_DIRECT);
	struct io_event ev[DEPTH];
	aio_context_t ctx = 0;
	long sent = 0, n;

	MUST(syscall(SYS_io_setup, DEPTH, &ctx));
	for (long done = 0; done < count; done += n) {
		while (sent < MIN(count, done + DEPTH))
			submit_request(ctx, fd, sent++);
		n = MUST(
		    syscall(SYS_io_getevents, ctx, 1L, (long)DEPTH, ev, NULL));
		for (long i = 0; i < n; i++)
			if (ev[i].res != bytes)
				errx(1, "%s: a direct transfer failed", path);
	}
	if (write_share > 0)
		MUST(fsync(fd));
}

/*
 * Overwrites blocks until standard input ends, and prints the longest wait in
 * units of COUNT microseconds.
 */
static void
watch_waits(void)
{
	int fd = open_file(path, O_WRONLY | O_DIRECT);
	struct pollfd input = { .fd = STDIN_FILENO };
	long longest = 0, began, wait;

	do {
		began = now_us();
		MUST(pwrite(fd, buf, BLOCK, random() % 256 * BLOCK));
		if (synced)
			MUST(fdatasync(fd));
		wait = now_us() - began;
		longest = MAX(longest, wait);
	} while (poll(&input, 1, (int)pause_ms) == 0);
	printf("wait=%ld\n", longest / count);
}

/* Discards BYTES, and keeps as many, COUNT times. */
static void
punch_gaps(void)
{
	int fd = open_file(path, O_WRONLY);

	for (long i = 0; i < count; i++)
		MUST(fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
		    2 * i * bytes, bytes));
}

static void
seek_hole(void)
{
	MUST(lseek(open_file(path, O_RDONLY), 0, SEEK_HOLE));
}

/* FS_IOC_SHUTDOWN leaves ext4 and XFS with a dirty journal. */
static void
shut_down(void)
{
	MUST(ioctl(open_file(path, O_RDONLY), _IOR('X', 125, uint32_t),
	    &(uint32_t){ 1 }));
}

/* Marks all blocks in the first COUNT GiB of an unmounted volume as used. */
static void
fill_groups(void)
{
	int fd = open_file(path, O_RDWR | O_DIRECT);
	struct rgrp_hdr h;
	size_t len;

	for (off_t at = OD_SB_OFFSET + BLOCK; at < (off_t)count * GIB;
	     at += (off_t)h.skip * BLOCK) {
		MUST(pread(fd, buf, BLOCK, at));
		if (rgrp_decode(&h, buf) != OD_OK || h.skip == 0)
			errx(1, "%s: a resource group is missing", path);
		len = (size_t)(h.data0 * BLOCK - (uint64_t)at);
		MUST(pread(fd, buf, MIN(len, sizeof(buf)), at));
		for (size_t i = 0; i < len; i += BLOCK)
			for (size_t k = i == 0 ? OD_RGRP_SIZE : OD_META_SIZE;
			     k < BLOCK; k++)
				buf[i + k] |= 0x55;
		h.free = 0;
		rgrp_encode(&h, buf);
		MUST(pwrite(fd, buf, len, at));
	}
}

static const struct work {
	const char *name;
	void (*run)(void);
} works[] = {
	{ "age", fill_groups },
	{ "append", append_blocks },
	{ "crash", shut_down },
	{ "create", create_files },
	{ "direct", transfer_direct },
	{ "grow", grow_four_files },
	{ "link", link_names },
	{ "mail", deliver_mails },
	{ "punch", punch_gaps },
	{ "read", read_blocks },
	{ "seek", seek_hole },
	{ "tree", make_tree },
	{ "watch", watch_waits },
};

static int
run_processes(const struct work *work, const char *name, long processes)
{
	size_t len = strcspn(name, "%");
	int status, failed = 0;

	/* The array needs little memory for such blocks. */
	for (size_t i = 0; i < sizeof(buf); i += BLOCK)
		buf[i] = 'x';
	for (process = 0; process < processes; process++) {
		if (MUST(fork()) != 0)
			continue;
		(void)snprintf(path, sizeof(path), "%.*s%ld", (int)len, name,
		    process);
		if (name[len] == '\0' && len < sizeof(path))
			path[len] = '\0';
		srandom((unsigned)process + 1);
		work->run();
		return 0;
	}
	while (wait(&status) > 0)
		failed |= status != 0;
	return failed;
}

int
main(int argc, char **argv)
{
	long processes = 1;
	int c;

	while ((c = getopt(argc, argv, "b:i:n:p:rsw:")) != -1) {
		switch (c) {
		case 'b':
			bytes = strtol(optarg, NULL, 10);
			break;
		case 'i':
			pause_ms = strtol(optarg, NULL, 10);
			break;
		case 'n':
			count = strtol(optarg, NULL, 10);
			break;
		case 'p':
			processes = strtol(optarg, NULL, 10);
			break;
		case 'r':
			at_random = true;
			break;
		case 's':
			synced = true;
			break;
		case 'w':
			write_share = strtol(optarg, NULL, 10);
			break;
		default:
			return 2;
		}
	}
	if (count < 1 || bytes < 1 || bytes > MIB)
		errx(2, "COUNT must be positive, and BYTES 1 to %d", MIB);
	for (size_t i = 0; i < NITEMS(works) && optind + 2 == argc; i++)
		if (strcmp(works[i].name, argv[optind]) == 0)
			return run_processes(&works[i], argv[optind + 1],
			    processes);
	errx(2, "usage: see the head of sanload.c");
}
