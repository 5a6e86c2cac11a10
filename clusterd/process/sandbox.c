/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The seccomp filters.  libseccomp ignores a call that the processor lacks, so
 * each list has all the names that glibc uses for a function on any processor.
 */

#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <linux/if_packet.h>
#include <sched.h>
#include <seccomp.h>
#include <unistd.h>

#include "sandbox.h"

/* Bytes over any descriptor that we hold. */
static const int says[] = { SCMP_SYS(write), SCMP_SYS(writev), SCMP_SYS(send),
	SCMP_SYS(sendto), SCMP_SYS(sendmsg) };

/* Allowed with any arguments, to each of the processes. */
static const int all[] = {
	/* bytes from descriptors we hold */
	SCMP_SYS(read), SCMP_SYS(readv), SCMP_SYS(recv), SCMP_SYS(recvfrom),
	SCMP_SYS(recvmsg), SCMP_SYS(close), SCMP_SYS(fstat), SCMP_SYS(lseek),
	SCMP_SYS(_llseek),
	/* waiting */
	SCMP_SYS(epoll_wait), SCMP_SYS(epoll_pwait), SYS_epoll_pwait2,
	SCMP_SYS(epoll_ctl), SCMP_SYS(poll), SCMP_SYS(ppoll),
	SCMP_SYS(timerfd_settime), SCMP_SYS(restart_syscall),
	SCMP_SYS(nanosleep), SCMP_SYS(clock_nanosleep), SCMP_SYS(futex),
	/* time and chance, where the vDSO does not answer */
	SCMP_SYS(clock_gettime), SCMP_SYS(gettimeofday), SCMP_SYS(time),
	SCMP_SYS(getrandom),
	/* memory; see below for mmap and mprotect */
	SCMP_SYS(brk), SCMP_SYS(munmap), SCMP_SYS(mremap), SCMP_SYS(madvise),
	/* ourselves */
	SCMP_SYS(getpid), SCMP_SYS(gettid), SCMP_SYS(rt_sigaction),
	SCMP_SYS(rt_sigprocmask), SCMP_SYS(rt_sigreturn), SCMP_SYS(sigreturn),
	SCMP_SYS(sigaltstack), SCMP_SYS(exit), SCMP_SYS(exit_group),
	/* 32-bit processors' names for some of the above */
	SCMP_SYS(fstat64), SCMP_SYS(ppoll_time64), SCMP_SYS(timerfd_settime64),
	SCMP_SYS(clock_nanosleep_time64), SCMP_SYS(futex_time64),
	SCMP_SYS(clock_gettime64)
};

static const int engine[] = { SCMP_SYS(recvmmsg), SCMP_SYS(recvmmsg_time64),
	SCMP_SYS(sendmmsg), SCMP_SYS(accept4), SCMP_SYS(shutdown),
	SCMP_SYS(dup), SCMP_SYS(mlockall), SCMP_SYS(munlockall) };

static const int disk[] = { SCMP_SYS(pread64), SCMP_SYS(pwrite64),
	SCMP_SYS(msync) };

/* What a client of UDP or TCP asks for, with any of its options. */
static const int network[] = { SCMP_SYS(bind), SCMP_SYS(connect),
	SCMP_SYS(setsockopt), SCMP_SYS(getsockname) };

static const int volume[] = { SCMP_SYS(pread64), SCMP_SYS(preadv),
	SCMP_SYS(preadv2), SCMP_SYS(pwrite64), SCMP_SYS(pwritev),
	SCMP_SYS(pwritev2), SCMP_SYS(fdatasync), SCMP_SYS(newfstatat),
	SCMP_SYS(fallocate), SCMP_SYS(sched_yield), SCMP_SYS(io_submit),
	SCMP_SYS(io_getevents), SCMP_SYS(io_destroy), SCMP_SYS(fadvise64),
	SCMP_SYS(fadvise64_64), SCMP_SYS(arm_fadvise64_64) };

/* Of configfs, in the ways in which C libraries ask for that. */
static const int folders[] = { SCMP_SYS(mkdir), SCMP_SYS(mkdirat),
	SCMP_SYS(rmdir), SCMP_SYS(getdents), SCMP_SYS(getdents64),
	SCMP_SYS(newfstatat), SCMP_SYS(statx) };

/* The rules so far, and the first error. */
struct box {
	scmp_filter_ctx ctx;
	int rc;
};

/* The bits of an argument that are in mask have this value. */
static struct scmp_arg_cmp
masked(unsigned arg, uint64_t mask, uint64_t value)
{
	struct scmp_arg_cmp c = { .arg = arg,
		.op = SCMP_CMP_MASKED_EQ,
		.datum_a = mask,
		.datum_b = value };

	return c;
}

/* An int argument with this value; its upper half is noise. */
static struct scmp_arg_cmp
equals(unsigned arg, int value)
{
	return masked(arg, UINT32_MAX, (uint32_t)value);
}

static void
rule(struct box *b, uint32_t action, int call, struct scmp_arg_cmp arg)
{
	if (b->rc == 0)
		b->rc = seccomp_rule_add(b->ctx, action, call, 1, arg);
}

static void
rule2(struct box *b, uint32_t action, int call, struct scmp_arg_cmp arg,
    struct scmp_arg_cmp arg2)
{
	if (b->rc == 0)
		b->rc = seccomp_rule_add(b->ctx, action, call, 2, arg, arg2);
}

/* With any arguments. */
static void
allow(struct box *b, const int *calls, size_t n)
{
	size_t i;

	for (i = 0; i < n && b->rc == 0; i++)
		b->rc = seccomp_rule_add(b->ctx, SCMP_ACT_ALLOW, calls[i], 0);
}

static bool
is_s390(void)
{
	const uint32_t arch = seccomp_arch_native();

	return arch == SCMP_ARCH_S390X || arch == SCMP_ARCH_S390;
}

/*
 * Here glibc makes socket calls through socketcall(2).  Their arguments are
 * then in memory, which a filter cannot read.
 */
static bool
uses_socketcall(void)
{
	return is_s390() || seccomp_arch_native() == SCMP_ARCH_X86;
}

static bool
has_socketcall(void)
{
	return seccomp_syscall_resolve_name_arch(seccomp_arch_native(),
		   "socketcall") >= 0;
}

static void
allow_getsockopt(struct box *b, int level, int option)
{
	static const int call[] = { SCMP_SYS(getsockopt) };

	if (uses_socketcall())
		allow(b, call, NITEMS(call));
	else
		rule2(b, SCMP_ACT_ALLOW, call[0], equals(1, level),
		    equals(2, option));
}

static void
allow_fcntl(struct box *b, int command)
{
	rule(b, SCMP_ACT_ALLOW, SCMP_SYS(fcntl), equals(1, command));
	rule(b, SCMP_ACT_ALLOW, SCMP_SYS(fcntl64), equals(1, command));
}

/*
 * Memory is never made executable, except by mmap(2) on s390x: that call takes
 * its arguments in memory.
 */
static void
allow_mappings(struct box *b)
{
	static const int map[] = { SCMP_SYS(mmap) };
	const struct scmp_arg_cmp no_exec = masked(2, PROT_EXEC, 0);

	if (is_s390())
		allow(b, map, NITEMS(map));
	else if (seccomp_arch_native() != SCMP_ARCH_X86) /* it uses mmap2 */
		rule(b, SCMP_ACT_ALLOW, SCMP_SYS(mmap), no_exec);
	rule(b, SCMP_ACT_ALLOW, SCMP_SYS(mmap2), no_exec);
	rule(b, SCMP_ACT_ALLOW, SCMP_SYS(mprotect), no_exec);
}

/* What every process may do; otherwise: what any other call leads to. */
static struct box
begin_silent(uint32_t otherwise)
{
	static const int fcntls[] = { F_GETFL, F_SETFL, F_GETFD, F_SETFD };
	struct box b = { .ctx = seccomp_init(otherwise) };
	size_t i;

	if (b.ctx == NULL)
		b.rc = -ENOMEM;
	allow(&b, all, NITEMS(all));
	for (i = 0; i < NITEMS(fcntls); i++)
		allow_fcntl(&b, fcntls[i]);
	allow_mappings(&b);
	/* abort() signals this very process. */
	rule(&b, SCMP_ACT_ALLOW, SCMP_SYS(tgkill), equals(0, getpid()));
	return b;
}

static struct box
begin(uint32_t otherwise)
{
	struct box b = begin_silent(otherwise);

	allow(&b, says, NITEMS(says));
	return b;
}

static int
enter(struct box *b)
{
	if (b->rc == 0)
		b->rc = seccomp_load(b->ctx);
	if (b->ctx != NULL)
		seccomp_release(b->ctx);
	errno = -b->rc;
	return b->rc == 0 ? 0 : -1;
}

/*
 * What the C library tries by itself is refused, not punished: syslog()
 * wants a new socket when the log daemon is restarted, and naming memory
 * areas is a courtesy.  libseccomp copies each rule for socket(2) to
 * socketcall(2), where all sockets look alike: a process that may make network
 * sockets cannot be refused others there.
 */
static void
refuse_some(struct box *b, bool net)
{
	const uint32_t action =
	    net && has_socketcall() ? SCMP_ACT_ALLOW : SCMP_ACT_ERRNO(EPERM);

	if (uses_socketcall())
		rule(b, action, SCMP_SYS(socket), equals(0, AF_UNIX));
	else
		rule2(b, action, SCMP_SYS(socket), equals(0, AF_UNIX),
		    equals(1, SOCK_DGRAM | SOCK_CLOEXEC));
	rule(b, SCMP_ACT_ERRNO(EINVAL), SCMP_SYS(prctl), equals(0, PR_SET_VMA));
}

/*
 * A sanitizer that has found something looks for a terminal and for names
 * while it says so, and tries by a pipe what can be read: it may, or is
 * refused, or nobody would read what it has found.
 */
static void
allow_sanitizer(struct box *b)
{
#ifdef SANITIZED
	static const int asked[] = { SCMP_SYS(ioctl), SCMP_SYS(open),
		SCMP_SYS(openat), SCMP_SYS(readlink) };
	static const int pipes[] = { SCMP_SYS(pipe), SCMP_SYS(pipe2) };
	size_t i;

	for (i = 0; i < NITEMS(asked) && b->rc == 0; i++)
		b->rc = seccomp_rule_add(b->ctx, SCMP_ACT_ERRNO(EPERM),
		    asked[i], 0);
	allow(b, pipes, NITEMS(pipes));
#else
	(void)b;
#endif
}

/* Clients come, and say who they are. */
static void
allow_clients(struct box *b)
{
	static const int sockopts[] = { SO_PEERCRED, SO_PEERGROUPS, SO_ERROR,
		SO_TYPE };
	size_t i;

	allow(b, engine, NITEMS(engine));
	for (i = 0; i < NITEMS(sockopts); i++)
		allow_getsockopt(b, SOL_SOCKET, sockopts[i]);
}

/* The engine, and what is beside it: any other call ends them. */
static struct box
begin_engine(bool net)
{
	struct box b = begin(SCMP_ACT_KILL_PROCESS);

	allow_clients(&b);
	refuse_some(&b, net);
	allow_sanitizer(&b);
	return b;
}

int
sandbox_engine(void)
{
	/* To see when a process ends; it is good for nothing else here. */
	static const int watch[] = { SCMP_SYS(pidfd_open) };
	struct box b = begin_engine(false);

	allow(&b, watch, NITEMS(watch));
	allow_fcntl(&b, F_OFD_GETLK); /* writes.5 */
	return enter(&b);
}

int
sandbox_qdevice(bool net)
{
	struct box b = begin_engine(net);

	if (net) {
		allow(&b, network, NITEMS(network));
		rule(&b, SCMP_ACT_ALLOW, SCMP_SYS(socket), equals(0, AF_INET));
		rule(&b, SCMP_ACT_ALLOW, SCMP_SYS(socket), equals(0, AF_INET6));
	} else {
		allow(&b, disk, NITEMS(disk));
		allow_fcntl(&b, F_OFD_SETLK);
		/* Its threads are there already. */
		if (b.rc == 0)
			b.rc =
			    seccomp_attr_set(b.ctx, SCMP_FLTATR_CTL_TSYNC, 1);
	}
	return enter(&b);
}

int
sandbox_metrics(void)
{
	static const int waits[] = { SCMP_SYS(epoll_create1),
		SCMP_SYS(eventfd2) };
	struct box b = begin_engine(false);

	allow(&b, waits, NITEMS(waits));
	rule(&b, SCMP_ACT_ALLOW, SCMP_SYS(ioctl), equals(1, FIONREAD));
	return enter(&b);
}

int
sandbox_pipe(int out)
{
	struct box b = begin_silent(SCMP_ACT_ERRNO(EPERM));

	rule(&b, SCMP_ACT_ALLOW, SCMP_SYS(write), equals(0, out));
	return enter(&b);
}

int
sandbox_store(void)
{
	static const int files[] = { SCMP_SYS(pread64), SCMP_SYS(pwrite64),
		SCMP_SYS(fdatasync), SCMP_SYS(shutdown) };
	struct box b = begin(SCMP_ACT_ERRNO(EPERM));

	allow(&b, files, NITEMS(files));
	return enter(&b);
}

static struct box
begin_mount(void)
{
	struct box b = begin(SCMP_ACT_ERRNO(EPERM));

	if (b.rc == 0)
		b.rc = seccomp_attr_set(b.ctx, SCMP_FLTATR_CTL_TSYNC, 1);
	allow(&b, volume, NITEMS(volume));
	rule(&b, SCMP_ACT_ALLOW, SCMP_SYS(ioctl), equals(1, BLKDISCARD));
	/* What is known of callers: fuse_caller.c. */
	rule(&b, SCMP_ACT_ALLOW, SCMP_SYS(openat),
	    equals(2, O_RDONLY | O_CLOEXEC | O_LARGEFILE));
	/* fstat(3) of a 32-bit glibc. */
	if (sizeof(long) == 4)
		allow(&b, (const int[]){ SCMP_SYS(statx) }, 1);
	return b;
}

int
sandbox_mount(void)
{
	struct box b = begin_mount();

	return enter(&b);
}

static void
allow_threads(struct box *b)
{
	static const int threads[] = { SCMP_SYS(set_robust_list),
		SCMP_SYS(rseq) };
	const unsigned flags = is_s390() ? 1 : 0;

	allow(b, threads, NITEMS(threads));
#ifdef SANITIZED
	/* Each new thread calls pthread_getattr_np(3). */
	allow(b, (const int[]){ SCMP_SYS(sched_getaffinity) }, 1);
#endif
	rule(b, SCMP_ACT_ALLOW, SCMP_SYS(clone),
	    masked(flags, CLONE_THREAD, CLONE_THREAD));
	/* Its flags are in memory; the C library falls back on clone(2). */
	if (b->rc == 0)
		b->rc = seccomp_rule_add(b->ctx, SCMP_ACT_ERRNO(ENOSYS),
		    SCMP_SYS(clone3), 0);
}

int
sandbox_mount_threads(void)
{
	struct box b = begin_mount();

	allow_threads(&b);
	return enter(&b);
}

int
sandbox_prober(void)
{
	static const int paths[] = { SCMP_SYS(statx), SCMP_SYS(chdir),
		SCMP_SYS(fchdir) };
	const struct scmp_arg_cmp only_path = masked(2, O_PATH, O_PATH);
	struct box b = begin(SCMP_ACT_ERRNO(EPERM));

	allow_threads(&b);
	allow(&b, paths, NITEMS(paths));
	rule(&b, SCMP_ACT_ALLOW, SCMP_SYS(openat), only_path);
	rule(&b, SCMP_ACT_ALLOW, SCMP_SYS(open_by_handle_at), only_path);
	rule(&b, SCMP_ACT_ALLOW, SCMP_SYS(unshare), equals(0, CLONE_FS));
	return enter(&b);
}

int
sandbox_kdlm(void)
{
	struct box b = begin(SCMP_ACT_ERRNO(ENOSYS));

	allow_clients(&b);
	allow(&b, folders, NITEMS(folders));
	/* The kernel makes the files of a folder. */
	rule(&b, SCMP_ACT_ALLOW, SCMP_SYS(open), masked(1, O_CREAT, 0));
	rule(&b, SCMP_ACT_ALLOW, SCMP_SYS(openat), masked(2, O_CREAT, 0));
	rule(&b, SCMP_ACT_ALLOW, SCMP_SYS(unlinkat), equals(2, AT_REMOVEDIR));
	return enter(&b);
}

int
sandbox_gateway(void)
{
	/* libqb creates and removes its buffers with these. */
	static const int files[] = { SCMP_SYS(open), SCMP_SYS(openat),
		SCMP_SYS(ftruncate), SCMP_SYS(ftruncate64), SCMP_SYS(fallocate),
		SCMP_SYS(chmod), SCMP_SYS(fchmodat), SCMP_SYS(unlink),
		SCMP_SYS(unlinkat), SCMP_SYS(pread64), SCMP_SYS(pwrite64) };
	struct box b = begin(SCMP_ACT_ERRNO(ENOSYS));

	allow_clients(&b);
	allow(&b, files, NITEMS(files));
	return enter(&b);
}

int
sandbox_capture(const int *out, size_t n)
{
	static const int devices[] = { SCMP_SYS(getsockname) };
	struct box b = begin_silent(SCMP_ACT_ERRNO(EPERM));
	size_t i;

	/* Not to the devices: that would be a packet from this machine. */
	for (i = 0; i < n; i++)
		rule(&b, SCMP_ACT_ALLOW, SCMP_SYS(write), equals(0, out[i]));
	/* Is a device still there, and what was dropped? */
	allow(&b, devices, NITEMS(devices));
	rule(&b, SCMP_ACT_ALLOW, SCMP_SYS(ioctl), equals(1, SIOCGIFFLAGS));
	allow_getsockopt(&b, SOL_SOCKET, SO_ERROR);
	allow_getsockopt(&b, SOL_PACKET, PACKET_STATISTICS);
	return enter(&b);
}
