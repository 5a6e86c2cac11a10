/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Everything that differs between the supported versions of glibc (2.34 and
 * later), the kernel's headers (5.14) and libfuse (3.10).
 *
 * The headers of the build do not decide which kernel features a program uses.
 * This file supplies the missing numbers, and each caller finds out at run time
 * whether the kernel has the feature.
 */

#ifndef COMPAT_LINUX_H
#define COMPAT_LINUX_H

#include <sys/mount.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#include <unistd.h>

#ifndef FSOPEN_CLOEXEC		/* in sys/mount.h since glibc 2.36 */
#include <linux/mount.h>
#endif

#ifndef P_PIDFD			/* glibc 2.36 */
#define P_PIDFD ((idtype_t)3)
#endif
#ifndef MADV_DONTNEED_LOCKED	/* Linux 5.18 */
#define MADV_DONTNEED_LOCKED 24
#endif
#ifndef MOVE_MOUNT_BENEATH	/* Linux 6.5 */
#define MOVE_MOUNT_BENEATH 0x200
#endif
#ifndef SO_PASSRIGHTS		/* Linux 6.16 */
#define SO_PASSRIGHTS 83
#endif

/*
 * glibc 2.36 added functions for these system calls.  A version test would miss
 * backports, so every build uses the macros.
 */
#define LINUX_CALL(name, ...)	((int)syscall(SYS_##name, __VA_ARGS__))

#define fsconfig(...)		LINUX_CALL(fsconfig, __VA_ARGS__)
#define fsmount(...)		LINUX_CALL(fsmount, __VA_ARGS__)
#define fsopen(...)		LINUX_CALL(fsopen, __VA_ARGS__)
#define move_mount(...)		LINUX_CALL(move_mount, __VA_ARGS__)
#define open_tree(...)		LINUX_CALL(open_tree, __VA_ARGS__)
#define pidfd_open(...)		LINUX_CALL(pidfd_open, __VA_ARGS__)
#define pidfd_send_signal(...)	LINUX_CALL(pidfd_send_signal, __VA_ARGS__)

/* For the files that have included libfuse's header before this one. */
#ifdef FUSE_MAJOR_VERSION
#include <linux/fuse.h>

/* The second word of flags in the INIT request and in its reply: Linux 5.17. */
#ifdef FUSE_INIT_EXT
#define FUSE_REPLY_FLAGS2(out)	((out)->flags2)
#else
#define FUSE_INIT_EXT		(1 << 30)
#define FUSE_REPLY_FLAGS2(out)	((out)->unused[0])
#endif
#define FUSE_REQUEST_FLAGS2_AT	(offsetof(struct fuse_init_in, flags) + 4)
#define FUSE_FLAGS2_ALLOW_MMAP	(1U << 4)	/* Linux 6.6 */
#define FUSE_FLAGS2_HAS_SYNCFS	(1U << 12)	/* FUSE 7.47 */

#if FUSE_KERNEL_MINOR_VERSION < 37		/* Linux 6.1 */
#define FUSE_TMPFILE 51
#endif

#ifndef FOPEN_PARALLEL_DIRECT_WRITES		/* Linux 6.2 */
#define FOPEN_PARALLEL_DIRECT_WRITES (1 << 6)
#endif

/* Before libfuse 3.11 every close(2) costs a FLUSH request. */
#if FUSE_MAJOR_VERSION > 3 || FUSE_MINOR_VERSION >= 11
#define FUSE_SET_NOFLUSH(fi, on)	((fi)->noflush = (on))
#else
#define FUSE_SET_NOFLUSH(fi, on)	((void)(on))
#endif
#endif /* FUSE_MAJOR_VERSION */

#endif /* COMPAT_LINUX_H */
