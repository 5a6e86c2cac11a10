/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The credentials of a FUSE request's caller.  The request names a user, a
 * group and a task.  The supplementary groups, capabilities and user namespace
 * are read from /proc when a check needs them, while the task waits for its
 * reply.
 *
 * fuse_caller.1  /proc is trusted only if it shows the request's user and
 *     group.  Otherwise the task acts with other credentials, as an NFS server
 *     does, and the caller counts as unknown.
 * fuse_caller.2  An unknown caller has no supplementary groups.  It has all
 *     capabilities if it is root, and none otherwise.  attr.c leaves its
 *     checks to the kernel where that is safe.
 * fuse_caller.3  The server is not root, and hidepid may hide other processes
 *     from it.  So it uses its own detached /proc.
 */

#include <linux/fuse.h>

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "clusterd/base/compat_linux.h"
#include "fuse_caller.h"

enum {
	CHUNK = 4096,
	TEXT_MAX = 1 << 20 /* enough for 65536 groups */
};

int
fuse_caller_proc(void)
{
	int ctx, fd = -1;

	/* fuse_caller.3 */
	ctx = fsopen("proc", FSOPEN_CLOEXEC);
	if (ctx != -1) {
		if (fsconfig(ctx, FSCONFIG_CMD_CREATE, NULL, NULL, 0) == 0)
			fd = fsmount(ctx, FSMOUNT_CLOEXEC,
			    MOUNT_ATTR_NOSUID | MOUNT_ATTR_NODEV |
				MOUNT_ATTR_NOEXEC | MOUNT_ATTR_RDONLY);
		close(ctx);
	}
	if (fd == -1)
		fd = open("/proc", O_PATH | O_DIRECTORY | O_CLOEXEC);
	return fd;
}

/* Reads one of the task's files in /proc; NULL on error. */
static char *
read_task_file(int proc, uint32_t task, const char *name)
{
	char path[64], *buf = NULL, *more;
	size_t size = 0, len = 0;
	ssize_t n = -1;
	int fd;

	snprintf(path, sizeof(path), "%u/%s", task, name);
	fd = openat(proc, path, O_RDONLY | O_CLOEXEC);
	if (fd == -1)
		return NULL;
	do {
		if (size - len < CHUNK) {
			size = MAX(2 * size, (size_t)2 * CHUNK);
			more = size > TEXT_MAX ? NULL : realloc(buf, size);
			if (more == NULL) {
				n = -1;
				break;
			}
			buf = more;
		}
		n = read(fd, buf + len, size - len - 1);
		len += n > 0 ? (size_t)n : 0;
	} while (n > 0 || (n == -1 && errno == EINTR));
	close(fd);
	if (n == -1) {
		free(buf);
		return NULL;
	}
	buf[len] = '\0';
	return buf;
}

/* The next number of a line; false at its end. */
static bool
parse_number(const char **p, int base, uint64_t *v)
{
	char *end;

	*p += strspn(*p, " \t");
	if (**p == '\0' || **p == '\n')
		return false;
	errno = 0;
	*v = strtoull(*p, &end, base);
	if (errno != 0 || end == *p)
		return false;
	*p = end;
	return true;
}

/* The text after "\nNAME:". */
static const char *
find_field(const char *text, const char *name)
{
	const char *p = strstr(text, name);

	return p == NULL ? "" : p + strlen(name);
}

/* fuse_caller.1: the last number of the line is the fsuid or fsgid. */
static bool
acts_as(const char *line, uint32_t id)
{
	uint64_t v, last = UINT64_MAX;

	while (parse_number(&line, 10, &v))
		last = v;
	return last == id;
}

static void
read_groups(struct rights_cred *w, const char *line)
{
	const char *p = line;
	size_t n = 0;
	uint64_t v;

	while (parse_number(&p, 10, &v))
		n++;
	w->groups = calloc(MAX(n, (size_t)1), sizeof(*w->groups));
	if (w->groups == NULL)
		return;
	for (p = line; w->ngroups < n && parse_number(&p, 10, &v);)
		w->groups[w->ngroups++] = (uint32_t)v;
}

/* Each line has the first id inside, the first id outside, and a count. */
static void
read_ids(const struct fuse_caller *c, const char *name, struct id_range **r,
    size_t *n)
{
	char *text = read_task_file(c->proc, c->task, name);
	const char *p;
	uint64_t inside, first, count;
	size_t lines = 1;

	*r = NULL;
	*n = 0;
	if (text == NULL)
		return;
	for (p = text; *p != '\0'; p++)
		lines += *p == '\n';
	*r = calloc(lines, sizeof(**r));
	for (p = text; *r != NULL && *n < lines &&
	     parse_number(&p, 10, &inside) && parse_number(&p, 10, &first) &&
	     parse_number(&p, 10, &count);) {
		(*r)[*n].first = (uint32_t)first;
		(*r)[(*n)++].count = (uint32_t)count;
		p += strspn(p, " \t\n");
	}
	free(text);
}

/* fuse_caller.2 */
static void
assume_credentials(struct rights_cred *w)
{
	if (w->uid != 0)
		return;
	w->uids = calloc(1, sizeof(*w->uids));
	w->gids = calloc(1, sizeof(*w->gids));
	if (w->uids == NULL || w->gids == NULL)
		return;
	w->uids[0].count = w->gids[0].count = UINT32_MAX;
	w->nuids = w->ngids = 1;
	w->caps = UINT64_MAX;
}

/*
 * Any program can take the name nfsd, and has no memory once its first thread
 * has exited.  The real uid of the kernel's server stays 0.
 */
static enum cred_origin
classify_hidden(const char *status)
{
	if (status == NULL)
		return CRED_UNSEEN;
	if (strstr(status, "\nVmSize:") != NULL)
		return CRED_BORROWED;
	return strstr(status, "Name:\tnfsd\n") == status &&
		strstr(status, "\nUid:\t0\t") != NULL ?
	    CRED_NFSD :
	    CRED_UNSEEN;
}

static void
load_credentials(struct rights_cred *w)
{
	struct fuse_caller *c = (struct fuse_caller *)w;
	char *text =
	    c->task == 0 ? NULL : read_task_file(c->proc, c->task, "status");
	const char *p;

	if (text == NULL || !acts_as(find_field(text, "\nUid:"), w->uid) ||
	    !acts_as(find_field(text, "\nGid:"), w->gid)) {
		w->origin = classify_hidden(text);
		free(text);
		assume_credentials(w);
		return;
	}
	read_groups(w, find_field(text, "\nGroups:"));
	p = find_field(text, "\nCapEff:");
	if (!parse_number(&p, 16, &w->caps))
		w->caps = 0;
	free(text);
	if (w->caps == 0)
		return;
	read_ids(c, "uid_map", &w->uids, &w->nuids);
	read_ids(c, "gid_map", &w->gids, &w->ngids);
}

/* Parses a signal mask. */
static uint64_t
parse_signal_mask(const char *text, const char *name)
{
	const char *p = find_field(text, name);
	uint64_t v;

	return parse_number(&p, 16, &v) ? v : 0;
}

bool
fuse_caller_killed(const struct fuse_caller *c)
{
	static const int harmless[] = { SIGCHLD, SIGCONT, SIGURG, SIGWINCH,
		SIGSTOP, SIGTSTP, SIGTTIN, SIGTTOU };
	char *text =
	    c->task == 0 ? NULL : read_task_file(c->proc, c->task, "status");
	uint64_t own, all;

	if (text == NULL)
		return false;
	own = parse_signal_mask(text, "\nSigPnd:");
	all = own | parse_signal_mask(text, "\nShdPnd:");
	all &= ~(parse_signal_mask(text, "\nSigBlk:") |
	    parse_signal_mask(text, "\nSigIgn:") |
	    parse_signal_mask(text, "\nSigCgt:"));
	for (unsigned i = 0; i < NITEMS(harmless); i++)
		all &= ~((uint64_t)1 << (harmless[i] - 1));
	free(text);
	/* The kernel turns a fatal signal into SIGKILL for each thread. */
	return all != 0 || (own >> (SIGKILL - 1) & 1) != 0;
}

/* Avoids "stat", which blocks on a task in execve(2) that may wait for us. */
char
fuse_task_state(int proc, uint32_t task)
{
	char *text = task == 0 ? NULL : read_task_file(proc, task, "status");
	char state;

	if (text == NULL)
		return task != 0 && errno == ENOENT ? 'X' : '\0';
	state = *find_field(text, "\nState:\t");
	free(text);
	return state;
}

/* 0 if the task or the field is missing, or the task is a kernel's worker. */
static uint64_t
read_status_number(int proc, uint32_t task, const char *name)
{
	char *text = task == 0 ? NULL : read_task_file(proc, task, "status");
	const char *p = text == NULL ? "" : find_field(text, name);
	uint64_t v;

	/* Before Linux 5.12 io_uring's workers are no threads of a process. */
	if (text == NULL || !parse_number(&p, 10, &v) ||
	    strstr(text, "Name:\tio_wqe_worker") == text ||
	    strstr(text, "Name:\tio_uring-sq") == text)
		v = 0;
	free(text);
	return v;
}

uint32_t
fuse_task_process(int proc, uint32_t task)
{
	return (uint32_t)read_status_number(proc, task, "\nTgid:");
}

/* An exiting task detaches its table of descriptors before it closes them. */
bool
fuse_task_may_be_exiting(int proc, uint32_t task)
{
	return read_status_number(proc, task, "\nFDSize:") == 0;
}

bool
fuse_task_is_nfsd(int proc, uint32_t task)
{
	char *text = task == 0 ? NULL : read_task_file(proc, task, "status");
	bool is = classify_hidden(text) == CRED_NFSD;

	free(text);
	return is;
}

/* A kernel's worker has its creator's call, but the program counter 0. */
int
fuse_task_syscall(int proc, uint32_t task, long *number)
{
	char *text = read_task_file(proc, task, "syscall");
	const char *counter = text == NULL ? NULL : strrchr(text, ' ');
	int error = ESRCH;

	if (text != NULL && strcmp(text, "running\n") == 0) {
		error = EAGAIN;
	} else if (counter != NULL && strtoull(counter, NULL, 16) != 0) {
		*number = strtol(text, NULL, 10);
		error = 0;
	}
	free(text);
	return error;
}

uint64_t
fuse_task_cpu_us(int proc, uint32_t task)
{
	char *text = read_task_file(proc, task, "schedstat");
	const char *p = text;
	uint64_t ns = 0;

	if (text == NULL || !parse_number(&p, 10, &ns))
		ns = 0;
	free(text);
	return ns / 1000;
}

/* Any task may trigger writeback, which carries the stores of all tasks. */
static bool
is_write_back(const void *msg, size_t len)
{
	struct {
		struct fuse_in_header h;
		struct fuse_write_in write;
	} in;

	if (len < sizeof(in))
		return false;
	memcpy(&in, msg, sizeof(in));
	return in.h.opcode == FUSE_WRITE &&
	    (in.write.write_flags & FUSE_WRITE_CACHE) != 0;
}

/*
 * Each read carries the file's present flags, also the fill of a page.  libfuse
 * does not pass them on for directories.
 */
static bool
has_noatime(const void *msg, size_t len)
{
	struct {
		struct fuse_in_header h;
		struct fuse_read_in read;
	} in;

	if (len < sizeof(in))
		return false;
	memcpy(&in, msg, sizeof(in));
	return (in.h.opcode == FUSE_READ || in.h.opcode == FUSE_READDIR ||
		   in.h.opcode == FUSE_READDIRPLUS) &&
	    (in.read.flags & O_NOATIME) != 0;
}

void
fuse_caller_init(struct fuse_caller *c, int proc, const void *msg, size_t len)
{
	struct fuse_in_header h;

	memset(c, 0, sizeof(*c));
	memset(&h, 0, sizeof(h));
	memcpy(&h, msg, MIN(len, sizeof(h)));
	c->who.uid = h.uid;
	c->who.gid = h.gid;
	c->who.noatime = has_noatime(msg, len);
	c->who.load = load_credentials;
	c->proc = proc;
	c->task = is_write_back(msg, len) ? 0 : h.pid;
	c->node = h.nodeid;
	c->unique = h.unique;
	c->opcode = h.opcode;
}

void
fuse_caller_free(struct fuse_caller *c)
{
	free(c->who.groups);
	free(c->who.uids);
	free(c->who.gids);
}
