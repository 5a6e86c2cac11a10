/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Builds each sandbox's filter for each supported processor, and runs the BPF
 * program on system calls in the form that glibc gives them on that processor.
 * No filter is loaded; regress/systems/cross.sh loads them in guests.
 */

#include <atf-c.h>
#include <endian.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/net.h>
#include <linux/seccomp.h>
#include <seccomp.h>
#include <signal.h>

static uint32_t target;
static scmp_filter_ctx init_for_target(uint32_t);
static int export_filter(scmp_filter_ctx);

#define seccomp_arch_native() target
#define seccomp_init	      init_for_target
#define seccomp_load	      export_filter
#include "process/sandbox.c" /* NOLINT(bugprone-suspicious-include) */
#undef seccomp_arch_native
#undef seccomp_init

enum cpu {
	X86_64 = 1 << 0,
	ARM64 = 1 << 1,
	PPC64LE = 1 << 2,
	S390X = 1 << 3,
	ANY_CPU = (1 << 4) - 1,
	DIRECT = ANY_CPU & ~S390X /* glibc does not use socketcall(2) */
};

enum process {
	ENGINE = 1 << 0,
	QDISK = 1 << 1,
	QNET = 1 << 2,
	METRICS = 1 << 3,
	PIPE = 1 << 4,
	STORE = 1 << 5,
	MOUNT = 1 << 6,
	THREADS = 1 << 7,
	KDLM = 1 << 8,
	CAPTURE = 1 << 9,
	EVERY = (1 << 10) - 1,
	KILLED = ENGINE | QDISK | QNET | METRICS, /* by a forbidden call */
	SERVERS = KILLED | KDLM,
	SENDERS = EVERY & ~(PIPE | CAPTURE),
	MOUNTS = MOUNT | THREADS
};

enum {
	OUT_FD = 7,
	ADDRESS = 0x7ffd1234 /* stands for a pointer, or a stale register */
};

static const char *const processes[] = { "engine", "quorum disk",
	"witness client", "metrics", "pipe", "store", "mount", "mount threads",
	"kdlm", "capture" };

/*
 * allowed: the processes that may make the call.  refused: those of KILLED that
 * get an error.  Every other process meets its filter's default action.
 */
static const struct sample {
	unsigned cpus;
	const char *call;
	uint64_t args[3];
	unsigned allowed, refused;
} samples[] = {
	{ ANY_CPU, "read", { 3 }, EVERY, 0 },
	{ ANY_CPU, "write", { OUT_FD }, EVERY, 0 },
	{ ANY_CPU, "write", { OUT_FD + 1 }, SENDERS, 0 },
	{ ANY_CPU, "lseek", { 3 }, EVERY, 0 },
	{ PPC64LE, "_llseek", { 3 }, EVERY, 0 },
	{ ANY_CPU, "ppoll", { 0 }, EVERY, 0 },
	{ ANY_CPU, "epoll_pwait", { 3 }, EVERY, 0 },
	{ ANY_CPU, "rt_sigreturn", { 0 }, EVERY, 0 },
	{ S390X, "sigreturn", { 0 }, EVERY, 0 },
	{ ANY_CPU, "fcntl", { 3, F_SETFL }, EVERY, 0 },
	{ ANY_CPU, "fcntl", { 3, F_OFD_SETLK }, QDISK, 0 },
	{ ANY_CPU, "fcntl", { 3, F_SETOWN }, 0, 0 },
	{ ANY_CPU, "pwrite64", { 3 }, QDISK | STORE | MOUNTS, 0 },
	{ ANY_CPU, "pidfd_open", { 1 }, ENGINE, 0 },
	{ ANY_CPU, "io_submit", { 0 }, MOUNTS, 0 },
	{ ANY_CPU, "mkdirat", { 3 }, KDLM, 0 },
	{ ANY_CPU, "unlinkat", { 3, ADDRESS, AT_REMOVEDIR }, KDLM, 0 },
	{ ANY_CPU, "unlinkat", { 3, ADDRESS, 0 }, 0, 0 },
#ifndef SANITIZED /* a sanitizer's attempts are refused */
	{ ANY_CPU, "openat", { 3, ADDRESS, O_RDONLY | O_CLOEXEC },
	    MOUNTS | KDLM, 0 },
	{ ANY_CPU, "openat", { 3, ADDRESS, O_RDWR | O_CREAT }, 0, 0 },
#endif
	{ ANY_CPU, "execve", { ADDRESS }, 0, 0 },
	{ ANY_CPU, "kill", { 1 }, 0, 0 },
	{ ANY_CPU, "tgkill", { 0 }, 0, 0 },
	{ ANY_CPU, "ptrace", { 0 }, 0, 0 },
	{ ANY_CPU, "prctl", { PR_SET_VMA }, 0, KILLED },
	{ ANY_CPU, "prctl", { PR_SET_DUMPABLE }, 0, 0 },

	{ DIRECT, "mmap", { 0, 4096, PROT_WRITE }, EVERY, 0 },
	{ DIRECT, "mmap", { 0, 4096, PROT_EXEC }, 0, 0 },
	{ S390X, "mmap", { ADDRESS, ADDRESS, UINT64_MAX }, EVERY, 0 },
	{ ANY_CPU, "mprotect", { ADDRESS, 4096, PROT_NONE }, EVERY, 0 },
	{ ANY_CPU, "mprotect", { ADDRESS, 4096, PROT_EXEC }, 0, 0 },
	{ DIRECT, "clone", { CLONE_THREAD, 0 }, THREADS, 0 },
	{ DIRECT, "clone", { SIGCHLD, CLONE_THREAD }, 0, 0 },
	{ S390X, "clone", { 0, CLONE_THREAD }, THREADS, 0 },
	{ S390X, "clone", { CLONE_THREAD, SIGCHLD }, 0, 0 },

	{ PPC64LE, "send", { 3 }, SENDERS, 0 },
	{ PPC64LE, "recv", { 3 }, EVERY, 0 },
	{ DIRECT, "sendmsg", { 3 }, SENDERS, 0 },
	{ DIRECT, "recvmmsg", { 3 }, SERVERS, 0 },
	{ DIRECT, "accept4", { 3 }, SERVERS, 0 },
	{ DIRECT, "connect", { 3 }, QNET, 0 },
	{ DIRECT, "listen", { 3 }, 0, 0 },
	{ DIRECT, "socket", { AF_INET6, SOCK_STREAM }, QNET, 0 },
	{ DIRECT, "socket", { AF_PACKET, SOCK_RAW }, 0, 0 },
	{ DIRECT, "socket", { AF_UNIX, SOCK_STREAM }, 0, 0 },
	{ X86_64 | ARM64, "socket", { AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC }, 0,
	    KILLED },
	{ PPC64LE, "socket", { AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC }, QNET,
	    KILLED },
	{ DIRECT, "getsockopt", { 3, SOL_SOCKET, SO_PEERCRED }, SERVERS, 0 },
	{ DIRECT, "getsockopt", { 3, SOL_SOCKET, SO_MARK }, 0, 0 },
	{ DIRECT, "getsockopt", { 3, SOL_PACKET, PACKET_STATISTICS }, CAPTURE,
	    0 },

	{ S390X, "socketcall", { SYS_SEND, ADDRESS }, SENDERS, 0 },
	{ S390X, "socketcall", { SYS_RECV, ADDRESS }, EVERY, 0 },
	{ S390X, "socketcall", { SYS_SENDMSG, ADDRESS }, SENDERS, 0 },
	{ S390X, "socketcall", { SYS_RECVMSG, ADDRESS }, EVERY, 0 },
	{ S390X, "socketcall", { SYS_SENDMMSG, ADDRESS }, SERVERS, 0 },
	{ S390X, "socketcall", { SYS_RECVMMSG, ADDRESS }, SERVERS, 0 },
	{ S390X, "socketcall", { SYS_ACCEPT4, ADDRESS }, SERVERS, 0 },
	{ S390X, "socketcall", { SYS_GETSOCKOPT, ADDRESS }, SERVERS | CAPTURE,
	    0 },
	{ S390X, "socketcall", { SYS_SOCKET, ADDRESS }, QNET, KILLED },
	{ S390X | PPC64LE, "socketcall", { SYS_CONNECT, ADDRESS }, QNET, 0 },
	{ S390X | PPC64LE, "socketcall", { SYS_LISTEN, ADDRESS }, 0, 0 },
	{ S390X | PPC64LE, "socketcall", { SYS_SOCKETPAIR, ADDRESS }, 0, 0 },
};

static struct sock_filter program[BPF_MAXINSNS];
static size_t program_len;

static scmp_filter_ctx
init_for_target(uint32_t otherwise)
{
	scmp_filter_ctx ctx = seccomp_init(otherwise);

	ATF_REQUIRE(ctx != NULL);
	ATF_REQUIRE_EQ(0, seccomp_arch_remove(ctx, SCMP_ARCH_NATIVE));
	ATF_REQUIRE_EQ(0, seccomp_arch_add(ctx, target));
	return ctx;
}

/* libseccomp writes the instructions in the target's byte order. */
static int
export_filter(scmp_filter_ctx ctx)
{
	const bool little = (target & __AUDIT_ARCH_LE) != 0;
	int fd = memfd_create("filter", 0);
	ssize_t n;

	ATF_REQUIRE_EQ(0, seccomp_export_bpf(ctx, fd));
	n = pread(fd, program, sizeof(program), 0);
	ATF_REQUIRE(n > 0);
	close(fd);
	program_len = (size_t)n / sizeof(program[0]);
	for (size_t i = 0; i < program_len; i++) {
		struct sock_filter *f = &program[i];

		f->code = little ? le16toh(f->code) : be16toh(f->code);
		f->k = little ? le32toh(f->k) : be32toh(f->k);
	}
	return 0;
}

static int
make_filter(enum process process)
{
	static const int out[] = { OUT_FD };

	switch (process) {
	case ENGINE:
		return sandbox_engine();
	case QDISK:
	case QNET:
		return sandbox_qdevice(process == QNET);
	case METRICS:
		return sandbox_metrics();
	case PIPE:
		return sandbox_pipe(OUT_FD);
	case STORE:
		return sandbox_store();
	case MOUNT:
		return sandbox_mount();
	case THREADS:
		return sandbox_mount_threads();
	case KDLM:
		return sandbox_kdlm();
	default:
		return sandbox_capture(out, NITEMS(out));
	}
}

/* A search by name would give libseccomp's own numbers for socket calls. */
static uint32_t
call_number(const char *call)
{
	for (int nr = 0; nr < 1024; nr++) {
		char *name = seccomp_syscall_resolve_num_arch(target, nr);
		bool found = name != NULL && strcmp(name, call) == 0;

		free(name);
		if (found)
			return (uint32_t)nr;
	}
	atf_tc_fail("the processor has no call %s", call);
}

/* The filter's action for a call that is made with the ABI arch. */
static uint32_t
evaluate(uint32_t arch, const struct sample *s)
{
	const unsigned low = (target & __AUDIT_ARCH_LE) != 0 ? 0 : 1;
	/* struct seccomp_data, as 32-bit words */
	uint32_t data[16] = { call_number(s->call), arch }, a = 0;

	for (size_t i = 0; i < NITEMS(s->args); i++) {
		data[4 + 2 * i + low] = (uint32_t)s->args[i];
		data[5 + 2 * i - low] = (uint32_t)(s->args[i] >> 32);
	}
	for (size_t pc = 0; pc < program_len; pc++) {
		const struct sock_filter *f = &program[pc];

		switch (f->code) {
		case BPF_LD | BPF_W | BPF_ABS:
			ATF_REQUIRE(f->k < sizeof(data));
			a = data[f->k / 4];
			break;
		case BPF_ALU | BPF_AND:
			a &= f->k;
			break;
		case BPF_JMP | BPF_JA:
			pc += f->k;
			break;
		case BPF_JMP | BPF_JEQ:
			pc += a == f->k ? f->jt : f->jf;
			break;
		case BPF_JMP | BPF_JGE:
			pc += a >= f->k ? f->jt : f->jf;
			break;
		case BPF_RET:
			return f->k;
		default:
			atf_tc_fail("unknown instruction %#x", f->code);
		}
	}
	atf_tc_fail("the filter returns nothing");
}

static uint32_t
expected(const struct sample *s, unsigned process)
{
	if ((s->allowed & process) != 0)
		return SECCOMP_RET_ALLOW;
	return (KILLED & ~s->refused & process) != 0 ?
	    SECCOMP_RET_KILL_PROCESS :
	    SECCOMP_RET_ERRNO;
}

static void
check_cpu(enum cpu cpu, uint32_t arch)
{
	target = arch;
	for (size_t p = 0; p < NITEMS(processes); p++) {
		ATF_REQUIRE_MSG(make_filter(1 << p) == 0, "%s: %s",
		    processes[p], strerror(errno));
		for (size_t i = 0; i < NITEMS(samples); i++) {
			const struct sample *s = &samples[i];
			uint32_t action;

			if ((s->cpus & cpu) == 0)
				continue;
			action = evaluate(arch, s) & SECCOMP_RET_ACTION_FULL;
			ATF_CHECK_MSG(action == expected(s, 1U << p),
			    "%s: %s, sample %zu: action %#x", processes[p],
			    s->call, i, action);
		}
		/* Another ABI has other numbers, so it may call nothing. */
		ATF_CHECK(
		    evaluate(SCMP_ARCH_X86, &samples[0]) != SECCOMP_RET_ALLOW);
	}
}

#define CPU_CASE(name, cpu, arch)                                              \
	ATF_TC_WITHOUT_HEAD(name);                                             \
	ATF_TC_BODY(name, tc)                                                  \
	{                                                                      \
		check_cpu(cpu, arch);                                          \
	}

CPU_CASE(x86_64, X86_64, SCMP_ARCH_X86_64)
CPU_CASE(arm64, ARM64, SCMP_ARCH_AARCH64)
CPU_CASE(ppc64le, PPC64LE, SCMP_ARCH_PPC64LE)
CPU_CASE(s390x, S390X, SCMP_ARCH_S390X)

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, x86_64);
	ATF_TP_ADD_TC(tp, arm64);
	ATF_TP_ADD_TC(tp, ppc64le);
	ATF_TP_ADD_TC(tp, s390x);
	return atf_no_error();
}
