/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * A library that a test preloads into mount.gfs, to stop a system call between
 * two of its FUSE requests.  The mount goes on, so other nodes get its locks.
 * The commands are names for getxattr(2) on the volume:
 *
 *   trusted.stall OPCODE NAME  holds back the next such request
 *   trusted.stall go           passes it on
 *   trusted.stall              does nothing
 *
 * NAME is the last name of the request.  The value has three numbers: the
 * requests held back, and all LOOKUPs and replies with ESTALE so far.
 */

#undef _FORTIFY_SOURCE /* its read() is an inline function */

#include <sys/syscall.h>
#include <sys/uio.h>

#include <errno.h>
#include <linux/fuse.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define COMMAND "trusted.stall"

enum {
	NAME_AT =
	    sizeof(struct fuse_in_header) + sizeof(struct fuse_getxattr_in)
};

ssize_t stall_read(int, void *, size_t) __asm__("read");
ssize_t stall_writev(int, const struct iovec *, int) __asm__("writev");

static int channel = -1; /* known from the first command on */
static unsigned long opcode;
static char name[256], held[4096];
static size_t held_len;
static unsigned lookups, refusals;

static bool
is_awaited(const struct fuse_in_header *in)
{
	size_t len = strlen(name) + 1;

	return in->opcode == opcode && in->len <= sizeof(held) &&
	    memcmp((const char *)in + in->len - len, name, len) == 0;
}

static void
send_state(uint64_t unique)
{
	struct {
		struct fuse_out_header h;
		char text[64];
	} out = { .h.unique = unique };

	out.h.len = (uint32_t)sizeof(out.h) +
	    (uint32_t)snprintf(out.text, sizeof(out.text), "%d %u %u",
		held_len > 0, lookups, refusals);
	(void)syscall(SYS_write, channel, &out, out.h.len);
}

/* Returns the length of the request that replaces the command, or 0. */
static size_t
run_command(char *buf)
{
	const struct fuse_in_header *in = (const void *)buf;
	char *arg = buf + NAME_AT + strlen(COMMAND);
	size_t len = strcmp(arg, " go") == 0 ? held_len : 0;
	unsigned long number = strtoul(arg, &arg, 10);

	if (number != 0 && *arg == ' ') {
		opcode = number;
		(void)snprintf(name, sizeof(name), "%s", arg + 1);
	}
	held_len -= len;
	send_state(in->unique);
	memcpy(buf, held, len);
	return len;
}

ssize_t
stall_read(int fd, void *buf, size_t size)
{
	const struct fuse_in_header *in = buf;
	ssize_t n = syscall(SYS_read, fd, buf, size);

	if (size < FUSE_MIN_READ_BUFFER || n < (ssize_t)sizeof(*in) ||
	    in->len != (size_t)n)
		return n;
	lookups += fd == channel && in->opcode == FUSE_LOOKUP;
	if (in->opcode == FUSE_GETXATTR && n > NAME_AT &&
	    strncmp((char *)buf + NAME_AT, COMMAND, strlen(COMMAND)) == 0) {
		channel = fd;
		n = (ssize_t)run_command(buf);
	} else if (fd == channel && held_len == 0 && is_awaited(in)) {
		held_len = (size_t)n;
		memcpy(held, buf, held_len);
		opcode = 0;
		n = 0;
	}
	if (n > 0)
		return n;
	errno = EAGAIN;
	return -1;
}

ssize_t
stall_writev(int fd, const struct iovec *iov, int count)
{
	const struct fuse_out_header *out = iov[0].iov_base;

	if (fd == channel && out->error == -ESTALE)
		refusals++;
	return syscall(SYS_writev, fd, iov, count);
}
