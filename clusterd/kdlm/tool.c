/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * One request and one reply per connection.  Both are native C structs, with
 * the layout and constants of dlm_controld 4.
 */

#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "kernel.h"
#include "libclusterd/clusterd.h"
#include "tool.h"

#define MAGIC	    0xD13CD13Cu
#define PROTOCOL    0x00010001u
#define MAJOR	    0xFFFF0000u
#define CLIENTS_MAX 16
#define LOG_BYTES   32768 /* fits in one send(2) */

enum query {
	Q_LOG = 1,
	Q_PLOCKS,
	Q_SPACE,
	Q_NODE,
	Q_SPACES,
	Q_NODES,
	Q_PLOCK_LOG = 11,
	Q_STATUS = 13,
	Q_CONFIG,
	Q_RUN = 17
};

struct head {
	uint32_t magic, version, command, option, len;
	int32_t data, flags, unused;
	char name[KD_NAME_MAX]; /* no NUL at full length */
};
_Static_assert(sizeof(struct head) == 96, "head");

enum {
	WAIT_FENCING = 3
};

struct change {
	int32_t members, joined, removed, failed, condition, messages;
	uint32_t seq, last;
};

enum {
	SPACE_JOINS = 1,
	SPACE_LEAVES = 2,
	SPACE_STOPPED = 4
};

struct space_row {
	struct change now, next;
	uint32_t flags, id;
	char name[KD_NAME_MAX + 1];
};
_Static_assert(sizeof(struct space_row) == 140, "space");

enum {
	NODES_ALL = 1,
	NODES_NOW,
	NODES_NEXT
};
enum {
	NODE_MEMBER = 1,
	NODE_STARTS = 2,
	NODE_NEEDS_FENCE = 8
};

struct node_row {
	int32_t node;
	uint32_t flags, added, removed;
	int32_t reason;
	uint64_t wall, mono;
};
/* i386 aligns the 64-bit fields to 4 bytes, in dlm_tool too. */
_Static_assert(sizeof(struct node_row) == 32 + _Alignof(struct node_row),
    "node");

enum {
	STATE_DAEMON = 1,
	STATE_NODE
};

struct state_row {
	uint32_t type, flags;
	int32_t node;
	uint32_t data32, data64, text, bytes;
};

/* A node's history since this process started. */
struct node {
	uint32_t node; /* 0: none */
	bool member, lost;
	long added, removed, fenced; /* s, monotonic */
	long lost_at, fenced_at;     /* s, wall clock */
};

static struct {
	int epoll, socket;
	int clients[CLIENTS_MAX]; /* 0: none */
	unsigned next;
	uint32_t self;
	const struct kd *kd;
	struct node nodes[CL_NODES_MAX];
	uint64_t epoch;
	bool quorate;
	char log[LOG_BYTES];
	size_t used;
} tool = { .epoll = -1, .socket = -1 };

static long
read_seconds(clockid_t clock)
{
	return (long)(clock_read_us(clock) / 1000000);
}

/* Drops the older half of the log when it is full. */
static void
keep_line(const char *text)
{
	char line[1100];
	size_t len, old;

	snprintf(line, sizeof(line), "%ld %s\n", read_seconds(CLOCK_MONOTONIC),
	    text);
	len = strlen(line);
	if (tool.used + len > sizeof(tool.log)) {
		old = tool.used / 2;
		while (tool.log[old - 1] != '\n')
			old++;
		tool.used -= old;
		memmove(tool.log, tool.log + old, tool.used);
	}
	memcpy(tool.log + tool.used, line, len);
	tool.used += len;
}

/* NULL if the node was never in a view. */
static struct node *
find_node(uint32_t number)
{
	struct node *n;

	for (n = tool.nodes; n < tool.nodes + NITEMS(tool.nodes); n++)
		if (n->node == number && number != 0)
			return n;
	return NULL;
}

void
tool_view(const struct cl_view *v)
{
	struct node *n, *free, *last = &tool.nodes[NITEMS(tool.nodes) - 1];
	unsigned i;

	tool.epoch = v->epoch;
	tool.quorate = v->quorate;
	for (i = 0; i < v->nleft; i++) {
		n = find_node(v->left[i].member.node);
		if (n == NULL)
			continue;
		n->member = false;
		n->lost = v->left[i].why != CL_WHY_CLEAN;
		n->removed = read_seconds(CLOCK_MONOTONIC);
		n->lost_at = n->lost ? read_seconds(CLOCK_REALTIME) : 0;
	}
	for (i = 0; i < v->nmembers; i++) {
		n = find_node(v->members[i].node);
		for (free = tool.nodes; n == NULL && free <= last; free++)
			if (free->node == 0)
				n = free;
		if (n == NULL || n->member)
			continue;
		n->node = v->members[i].node;
		n->member = true;
		n->lost = false;
		n->added = read_seconds(CLOCK_MONOTONIC);
	}
}

void
tool_fenced(uint32_t node)
{
	struct node *n = find_node(node);

	if (n == NULL)
		return;
	n->fenced = read_seconds(CLOCK_MONOTONIC);
	n->fenced_at = read_seconds(CLOCK_REALTIME);
}

/* True if the node is lost but still a member of a kernel lockspace. */
static bool
needs_fence(uint32_t node)
{
	const struct node *n = find_node(node);
	struct kd_info info;
	unsigned i, j;

	if (n == NULL || n->member || !n->lost)
		return false;
	for (i = 0; kd_info(tool.kd, i, &info); i++)
		for (j = 0; j < info.nmembers; j++)
			if (info.members[j].node == node &&
			    !info.members[j].gone)
				return true;
	return false;
}

static void
put_head(FILE *out, const struct head *q, int data, size_t len)
{
	struct head h = { .magic = MAGIC,
		.version = PROTOCOL,
		.command = q->command,
		.data = data,
		.len = (uint32_t)(sizeof(h) + len) };

	memcpy(h.name, q->name, sizeof(h.name));
	fwrite(&h, sizeof(h), 1, out);
}

static void
put_text(FILE *out, const struct head *q, int data, const char *text,
    size_t len)
{
	put_head(out, q, data, len);
	fwrite(text, len, 1, out);
}

static struct space_row
space_row(const struct kd_info *info)
{
	struct space_row r = { .id = kernel_global_id(info->name),
		.now = { .members = (int)info->nmembers,
		    .joined = (int)info->joined,
		    .removed = (int)info->removed,
		    .failed = (int)info->failed,
		    .seq = info->runs_since,
		    .last = info->runs_since } };
	unsigned i;

	(void)strlcpy(r.name, info->name, sizeof(r.name));
	if (info->joins)
		r.flags |= SPACE_JOINS;
	if (info->leaves)
		r.flags |= SPACE_LEAVES;
	if (!info->runs)
		r.flags |= SPACE_STOPPED;
	if (info->runs || info->generation == 0)
		return r;
	r.next.members = (int)info->npeers;
	r.next.seq = r.next.last = info->generation;
	r.next.condition = (int)info->silent;
	r.next.messages = info->silent > 0;
	for (i = 0; i < info->nmembers && info->silent == 0; i++)
		if (needs_fence(info->members[i].node))
			r.next.condition = WAIT_FENCING;
	return r;
}

static bool
find_space(const struct head *q, struct kd_info *info)
{
	unsigned i;

	for (i = 0; kd_info(tool.kd, i, info); i++)
		if (strncmp(info->name, q->name, sizeof(q->name)) == 0)
			return true;
	return false;
}

static void
reply_spaces(FILE *out, const struct head *q)
{
	struct space_row r;
	struct kd_info info;
	unsigned i, n = 0;

	while (kd_info(tool.kd, n, &info))
		n++;
	put_head(out, q, (int)n, n * sizeof(r));
	for (i = 0; kd_info(tool.kd, i, &info); i++) {
		r = space_row(&info);
		fwrite(&r, sizeof(r), 1, out);
	}
}

static void
reply_space(FILE *out, const struct head *q)
{
	struct space_row r = { 0 };
	struct kd_info info;
	bool found = find_space(q, &info);

	if (found)
		r = space_row(&info);
	put_text(out, q, found ? 0 : -ENOENT, (const char *)&r, sizeof(r));
}

/* For a member of the current or the next generation. */
static struct node_row
node_row(const struct kd_info *info, uint32_t node)
{
	const struct node *n = find_node(node);
	struct node_row r = { .node = (int32_t)node };
	unsigned i;

	for (i = 0; i < info->nmembers; i++) {
		if (info->members[i].node != node)
			continue;
		r.flags = NODE_MEMBER | NODE_STARTS;
		r.added = info->members[i].since;
	}
	for (i = 0; i < info->npeers; i++)
		if (info->peers[i] == node)
			r.flags |= NODE_MEMBER;
	if (needs_fence(node))
		r.flags |= NODE_NEEDS_FENCE;
	if (n != NULL && n->lost) {
		r.wall = (uint64_t)n->lost_at;
		r.mono = (uint64_t)n->removed;
	}
	return r;
}

static void
reply_node(FILE *out, const struct head *q)
{
	struct node_row r = { 0 };
	struct kd_info info;
	bool found = find_space(q, &info);

	if (found)
		r = node_row(&info, (uint32_t)q->data);
	put_text(out, q, found ? 0 : -ENOENT, (const char *)&r, sizeof(r));
}

static void
reply_nodes(FILE *out, const struct head *q)
{
	bool next = q->option == NODES_NEXT;
	struct kd_info info;
	struct node_row r;
	unsigned i, n, max = q->data < 0 ? 0 : (unsigned)q->data;

	if (!find_space(q, &info)) {
		put_head(out, q, -ENOENT, 0);
		return;
	}
	n = next ? info.npeers : info.nmembers;
	put_head(out, q, n > max ? -E2BIG : (int)n, MIN(n, max) * sizeof(r));
	for (i = 0; i < MIN(n, max); i++) {
		r = node_row(&info,
		    next ? info.peers[i] : info.members[i].node);
		fwrite(&r, sizeof(r), 1, out);
	}
}

static void
put_state(FILE *out, uint32_t type, uint32_t node, const char *text)
{
	const struct state_row r = { .type = type,
		.node = (int32_t)node,
		.text = (uint32_t)strlen(text) + 1 };

	fwrite(&r, sizeof(r), 1, out);
	fwrite(text, r.text, 1, out);
}

/* This reply has no header, and ends with the connection. */
static void
reply_status(FILE *out)
{
	const struct node *n;
	char text[512];
	unsigned members = 0;

	for (n = tool.nodes; n < tool.nodes + NITEMS(tool.nodes); n++)
		members += n->member;
	snprintf(text, sizeof(text),
	    "member_count=%u daemon_ringid=%llu cluster_ringid=%llu quorate=%d "
	    "monotime=%ld ",
	    members, (unsigned long long)tool.epoch,
	    (unsigned long long)tool.epoch, tool.quorate,
	    read_seconds(CLOCK_MONOTONIC));
	put_state(out, STATE_DAEMON, tool.self, text);
	for (n = tool.nodes; n < tool.nodes + NITEMS(tool.nodes); n++) {
		if (n->node == 0)
			break;
		snprintf(text, sizeof(text),
		    "member=%d left_reason=%s need_fencing=%d add_time=%ld "
		    "rem_time=%ld fail_walltime=%ld fail_monotime=%ld "
		    "fence_walltime=%ld fence_monotime=%ld ",
		    n->member, n->lost ? "lost" : "none", needs_fence(n->node),
		    n->added, n->removed, n->lost_at, n->lost ? n->removed : 0,
		    n->fenced_at, n->fenced);
		put_state(out, STATE_NODE, n->node, text);
	}
}

#define REPLY_TEXT(text) put_text(out, q, 0, text, sizeof(text) - 1)

static void
reply_query(FILE *out, const struct head *q)
{
	switch (q->command) {
	case Q_LOG:
		put_text(out, q, 0, tool.log, tool.used);
		break;
	case Q_PLOCKS:
	case Q_PLOCK_LOG:
		REPLY_TEXT("use clustershell -c plocks to list POSIX locks\n");
		break;
	case Q_SPACE:
		reply_space(out, q);
		break;
	case Q_NODE:
		reply_node(out, q);
		break;
	case Q_SPACES:
		reply_spaces(out, q);
		break;
	case Q_NODES:
		reply_nodes(out, q);
		break;
	case Q_STATUS:
		reply_status(out);
		break;
	case Q_CONFIG:
		REPLY_TEXT(
		    "this is clusterd-kdlm: its configuration is that of "
		    "clusterd, see cluster.yaml(5)\n");
		break;
	case Q_RUN:
		put_head(out, q, 0, 0);
		break;
	default:
		log_debug("dlm_tool: query %u is not supported", q->command);
		break;
	}
}

int
tool_begin(const char *socket_name)
{
	struct sockaddr_un sun = { .sun_family = AF_UNIX };
	struct epoll_event ev = { .events = EPOLLIN };
	size_t len = strlen(socket_name);

	log_copy(keep_line);
	ASSERT(len < sizeof(sun.sun_path));
	memcpy(sun.sun_path + 1, socket_name, len);
	len += offsetof(struct sockaddr_un, sun_path) + 1;
	tool.epoll = epoll_create1(EPOLL_CLOEXEC);
	tool.socket =
	    socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	ev.data.fd = tool.socket;
	if (tool.epoll != -1 && tool.socket != -1 &&
	    bind(tool.socket, (struct sockaddr *)&sun, (socklen_t)len) == 0 &&
	    listen(tool.socket, 5) == 0 &&
	    epoll_ctl(tool.epoll, EPOLL_CTL_ADD, tool.socket, &ev) == 0)
		return 0;
	return errno;
}

int
tool_fd(void)
{
	return tool.epoll;
}

static void
hang_up(int fd)
{
	unsigned i;

	for (i = 0; i < CLIENTS_MAX; i++)
		if (tool.clients[i] == fd)
			tool.clients[i] = 0;
	close(fd);
}

/*
 * Evicts the oldest client if necessary.  Any user can connect to an abstract
 * socket, so check the uid: the log is for root.
 */
static void
accept_client(void)
{
	struct epoll_event ev = { .events = EPOLLIN };
	struct ucred cred = { .uid = UINT32_MAX };
	socklen_t len = sizeof(cred);
	int *slot = &tool.clients[tool.next % CLIENTS_MAX];
	int fd = accept4(tool.socket, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);

	if (fd == -1)
		return;
	ev.data.fd = fd;
	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &cred, &len) == -1 ||
	    (cred.uid != 0 && cred.uid != geteuid()) ||
	    epoll_ctl(tool.epoll, EPOLL_CTL_ADD, fd, &ev) == -1) {
		close(fd);
		return;
	}
	if (*slot != 0)
		close(*slot);
	*slot = fd;
	tool.next++;
}

static void
serve_client(int fd)
{
	char *text = NULL;
	struct head q;
	size_t len;
	FILE *out;

	if (recv(fd, &q, sizeof(q), 0) == (ssize_t)sizeof(q) &&
	    q.magic == MAGIC && (q.version & MAJOR) == (PROTOCOL & MAJOR)) {
		out = open_memstream(&text, &len);
		if (out == NULL)
			fatal("dlm_tool");
		reply_query(out, &q);
		if (fclose(out) == 0 &&
		    send(fd, text, len, MSG_NOSIGNAL) != (ssize_t)len)
			log_debug("dlm_tool: cannot send the reply");
		free(text);
	}
	hang_up(fd);
}

void
tool_dispatch(const struct kd *kd, uint32_t self)
{
	struct epoll_event ev[CLIENTS_MAX + 1];
	int i, n;

	tool.kd = kd;
	tool.self = self;
	n = epoll_wait(tool.epoll, ev, NITEMS(ev), 0);
	for (i = 0; i < n; i++)
		if (ev[i].data.fd != tool.socket)
			serve_client(ev[i].data.fd);
	for (i = 0; i < n; i++)
		if (ev[i].data.fd == tool.socket)
			accept_client();
}
