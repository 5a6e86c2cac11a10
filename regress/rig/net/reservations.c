/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Preloaded into clusterd-reserve, this gives the lab's mock array SCSI
 * reservations.  The folder KEYS has these files, where N is the minor number
 * of a path:
 *
 *   key.N     the path's key
 *   type      exists while the disk is reserved
 *   silent.N  commands wait while it exists
 *   late.N    a registration times out, and leaves its key in that file
 *   enforce   a program that makes the array refuse the paths without a key
 */

#include <sys/file.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>

#include <endian.h>
#include <glob.h>
#include <limits.h>
#include <scsi/sg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
	GOOD = 0,
	ILLEGAL = 2,
	CONFLICT = 0x18
};
enum {
	RESERVE_IN = 0x5e,
	RESERVE_OUT
};
enum {
	READ_KEYS,
	READ_RESERVATION,
	REPORT_CAPABILITIES
};
enum {
	REGISTER,
	RESERVE,
	PREEMPT = 4,
	PREEMPT_AND_ABORT
};

int mock_ioctl(int, unsigned long, sg_io_hdr_t *) __asm__("ioctl")
    __attribute__((visibility("default")));

static uint64_t
read_number(const char *path)
{
	const int fd = open(path, O_RDONLY);
	uint64_t value = 0;

	(void)!read(fd, &value, sizeof(value));
	close(fd);
	return value;
}

/* 0 removes the file. */
static void
write_number(const char *path, uint64_t value)
{
	const int fd = open(path, O_WRONLY | O_CREAT, 0600);

	(void)!write(fd, &value, sizeof(value));
	close(fd);
	if (value == 0)
		(void)unlink(path);
}

static uint8_t
answer_query(const sg_io_hdr_t *h, const glob_t *keys)
{
	uint64_t *words = h->dxferp;
	uint8_t *bytes = h->dxferp;

	memset(bytes, 0, h->dxfer_len);
	switch (h->cmdp[1]) {
	case READ_KEYS:
		words[0] = htobe64(8 * keys->gl_pathc);
		for (size_t i = 0; i < keys->gl_pathc; i++)
			words[1 + i] = read_number(keys->gl_pathv[i]);
		return GOOD;
	case READ_RESERVATION:
		bytes[21] = (uint8_t)read_number("type");
		bytes[7] = bytes[21] != 0 ? 16 : 0;
		return GOOD;
	case REPORT_CAPABILITIES: /* the keys survive a power loss */
		bytes[1] = 8;
		bytes[2] = bytes[3] = 1;
		return GOOD;
	default:
		return ILLEGAL;
	}
}

static uint8_t
change_keys(const sg_io_hdr_t *h, const glob_t *keys, const char *own)
{
	const uint64_t *words = h->dxferp, key = read_number(own);
	const int action = h->cmdp[1];
	uint8_t status = GOOD;
	pid_t pid;

	if (words[0] != key || (action != REGISTER && key == 0))
		return CONFLICT;
	if (action == REGISTER)
		write_number(own, words[1]);
	else if (action == RESERVE)
		write_number("type", h->cmdp[2]);
	else if (action == PREEMPT || action == PREEMPT_AND_ABORT) {
		status = CONFLICT;
		for (size_t i = 0; i < keys->gl_pathc; i++)
			if (read_number(keys->gl_pathv[i]) == words[1] &&
			    unlink(keys->gl_pathv[i]) == 0)
				status = GOOD;
	} else
		return ILLEGAL;
	if ((pid = fork()) == 0)
		_exit(execle("enforce", "enforce", NULL, (char *[]){ NULL }));
	(void)waitpid(pid, NULL, 0);
	return status;
}

int
mock_ioctl(int fd, unsigned long request, sg_io_hdr_t *h)
{
	const char *folder = getenv("KEYS");
	glob_t keys = { .gl_pathc = 0 };
	char name[NAME_MAX];
	struct stat st;
	int lock;

	if (request != SG_IO || fstat(fd, &st) == -1 || folder == NULL ||
	    chdir(folder) == -1)
		return (int)syscall(SYS_ioctl, fd, request, h);
	(void)snprintf(name, sizeof(name), "silent.%u", minor(st.st_rdev));
	while (access(name, F_OK) == 0)
		(void)usleep(100000);
	(void)snprintf(name, sizeof(name), "late.%u", minor(st.st_rdev));
	if (h->cmdp[0] == RESERVE_OUT && h->cmdp[1] == REGISTER &&
	    ((uint64_t *)h->dxferp)[1] != 0 && access(name, F_OK) == 0) {
		write_number(name, ((uint64_t *)h->dxferp)[1]);
		h->info = 1;
		h->host_status = 3; /* DID_TIME_OUT */
		return 0;
	}
	lock = open(".", O_RDONLY | O_CLOEXEC);
	(void)flock(lock, LOCK_EX);
	(void)snprintf(name, sizeof(name), "key.%u", minor(st.st_rdev));
	(void)glob("key.*", 0, NULL, &keys);
	h->status = ILLEGAL;
	if (h->cmdp[0] == RESERVE_IN)
		h->status = answer_query(h, &keys);
	if (h->cmdp[0] == RESERVE_OUT)
		h->status = change_keys(h, &keys, name);
	h->info = h->status != GOOD;
	if (h->status == ILLEGAL) { /* an invalid field in the command */
		h->sbp[0] = 0x70;
		h->sbp[2] = 5;
		h->sbp[12] = 0x24;
	}
	globfree(&keys);
	close(lock);
	return 0;
}
