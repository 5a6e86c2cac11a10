/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/mman.h>
#include <sys/wait.h>

#include <atf-c.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/gfs2_ondisk.h>
#include <spawn.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "sh.h"

extern char **environ;

/* Starts it with both outputs in fd. */
static pid_t
start(char *line, int fd)
{
	char name[] = "sh", c[] = "-c";
	char *argv[] = { name, c, line, NULL };
	posix_spawn_file_actions_t fa;
	pid_t pid;
	int error;

	ATF_REQUIRE_EQ(0, posix_spawn_file_actions_init(&fa));
	ATF_REQUIRE_EQ(0, posix_spawn_file_actions_adddup2(&fa, fd, 1));
	ATF_REQUIRE_EQ(0, posix_spawn_file_actions_adddup2(&fa, fd, 2));
	error = posix_spawn(&pid, "/bin/sh", &fa, NULL, argv, environ);
	if (error != 0)
		atf_tc_fail("/bin/sh is not started: %s", strerror(error));
	posix_spawn_file_actions_destroy(&fa);
	return pid;
}

static int
run(char *line, char *out, size_t size)
{
	char buf[4096];
	size_t used = 0, n;
	int fd[2], status;
	pid_t pid;
	ssize_t got;

	ATF_REQUIRE_EQ(0, pipe2(fd, O_CLOEXEC));
	pid = start(line, fd[1]);
	close(fd[1]);
	while ((got = read(fd[0], buf, sizeof(buf))) > 0 ||
	    (got == -1 && errno == EINTR)) {
		if (got == -1 || out == NULL)
			continue;
		n = MIN((size_t)got, size - 1 - used);
		memcpy(out + used, buf, n);
		used += n;
	}
	ATF_REQUIRE_EQ(0, got);
	close(fd[0]);
	if (out != NULL)
		out[used] = '\0';
	while (waitpid(pid, &status, 0) == -1)
		ATF_REQUIRE_EQ(EINTR, errno);
	return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

static char *PRINTF_LIKE(1, 0) make_line(const char *fmt, va_list ap)
{
	char *line;

	ATF_REQUIRE(vasprintf(&line, fmt, ap) != -1);
	return line;
}

int
sh_status(char *out, size_t size, const char *fmt, ...)
{
	char *line;
	va_list ap;
	int status;

	va_start(ap, fmt);
	line = make_line(fmt, ap);
	va_end(ap);
	status = run(line, out, size);
	free(line);
	return status;
}

void
sh(const char *fmt, ...)
{
	static char out[1 << 20];
	char *line;
	va_list ap;
	int status;

	va_start(ap, fmt);
	line = make_line(fmt, ap);
	va_end(ap);
	status = run(line, out, sizeof(out));
	if (status == 0) {
		free(line);
		return;
	}
	fprintf(stderr, "%s\n", out);
	if (status > 128)
		atf_tc_fail("killed by signal %d: %s", status - 128, line);
	atf_tc_fail("exit status %d: %s", status, line);
}

void
need_program(const char *name)
{
	if (sh_status(NULL, 0, "command -v %s", name) != 0)
		atf_tc_skip("%s is not installed", name);
}

/* Some users of this file do not link libgfs. */
static uint32_t
crc32(const void *data, size_t len)
{
	static uint32_t table[256];
	const uint8_t *p = data;
	uint32_t crc;

	for (uint32_t byte = 0; table[255] == 0; byte++) {
		crc = byte;
		for (unsigned bit = 0; bit < 8; bit++)
			crc = crc >> 1 ^ (0xedb88320u & -(crc & 1));
		table[byte] = crc;
	}
	for (crc = ~0u; len > 0; len--)
		crc = crc >> 8 ^ table[(crc ^ *p++) & 0xff];
	return ~crc;
}

/* The second checksum, lh_crc, does not cover the sequence number. */
static void
pin_header(struct gfs2_log_header *h, uint32_t blocks, uint64_t seed)
{
	uint64_t start = (seed + be64toh(h->lh_jinode)) * 0x9e3779b97f4a7c15u;
	uint32_t blkno = be32toh(h->lh_blkno);

	ATF_REQUIRE(blkno < blocks);
	h->lh_sequence = htobe64(((start >> 32) + blkno) % blocks);
	h->lh_hash = 0;
	h->lh_hash =
	    htobe32(crc32(h, offsetof(struct gfs2_log_header, lh_crc)));
}

void
make_empty_volume(const char *image, unsigned mib, unsigned bsize,
    unsigned journals, const char *options)
{
	const char *cache = getenv("IMAGE_CACHE");

	need_program("mkfs.gfs2");
	/* ext4 would write a truncated file to the disk when it is closed. */
	(void)unlink(image);
	sh("o='-b %u -j %u %s'; f=\"%s/fresh %u $o\"; [ -e \"$f\" ] || "
	   "{ truncate -s %uM \"$f.$$\" && mkfs.gfs2 -O -q -J 8 $o \"$f.$$\" && "
	   "mv \"$f.$$\" \"$f\"; } && cp \"$f\" %s",
	    bsize, journals, options,
	    cache != NULL && access(cache, W_OK) == 0 ? cache : ".", mib, mib,
	    image);
}

void
pin_journals(const char *image, uint64_t seed)
{
	int fd = open(image, O_RDWR | O_CLOEXEC);
	off_t size = lseek(fd, 0, SEEK_END), at = 0;
	struct gfs2_log_header *h;
	const struct gfs2_sb *sb;
	uint32_t bsize;
	uint8_t *map;

	map =
	    mmap(NULL, (size_t)size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	ATF_REQUIRE_MSG(map != MAP_FAILED, "%s: %s", image, strerror(errno));
	sb = (void *)(map + (size_t)GFS2_SB_ADDR * GFS2_BASIC_BLOCK);
	bsize = be32toh(sb->sb_bsize);
	while ((at = lseek(fd, at, SEEK_DATA)) != -1)
		for (off_t end = lseek(fd, at, SEEK_HOLE); at < end;
		     at += bsize) {
			h = (void *)(map + at);
			if (be32toh(h->lh_header.mh_magic) == GFS2_MAGIC &&
			    be32toh(h->lh_header.mh_type) == GFS2_METATYPE_LH)
				pin_header(h, (8u << 20) / bsize, seed);
		}
	munmap(map, (size_t)size);
	close(fd);
}

void
sh_kernel(const char *srcdir, const char *image, const char *env,
    const char *line, char *out, size_t size)
{
	FILE *f;
	int status;

	/* It may have quotes of every kind. */
	f = fopen("kernel.cmd", "w");
	ATF_REQUIRE(f != NULL);
	fprintf(f, "%s\n", line);
	ATF_REQUIRE_EQ(0, fclose(f));
	status = sh_status(out, size,
	    "%s sh %s/../interop/kernel-gfs2 %s \"$(cat kernel.cmd)\" "
	    "2>kernel.err",
	    env, srcdir, image);
	if (status == 77)
		atf_tc_skip("user-mode Linux is not installed");
	if (status == 125 &&
	    sh_status(NULL, 0, "grep -qi gfs2 kernel.err") != 0)
		atf_tc_skip("user-mode Linux does not run here");
	if (status == 0)
		return;
	fprintf(stderr, "%s\n", out);
	sh_status(out, size, "cat kernel.err");
	fprintf(stderr, "%s\n", out);
	atf_tc_fail("exit status %d: %s", status, line);
}
