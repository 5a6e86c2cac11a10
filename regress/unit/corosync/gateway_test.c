/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * Tests the process clusterd-corosync from outside: its privileges, whom it
 * admits, its limits, and bad input.  The test is its parent, sometimes its
 * engine, and a client of libqb that builds requests at explicit offsets.  Each
 * case has its own network namespace and /run.
 */

#include <atf-c.h>

#if __has_include(<qb/qbrb.h>)

#include <sys/mount.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <poll.h>
#include <qb/qbipcc.h>
#include <sched.h>
#include <stdio.h>
#include <unistd.h>

#include "config/conf_pipe.h"
#include "corosync/gateway.h"
#include "corosync/service.h"
#include "ipc/gateway_status.h"
#include "ipc/proto.h"

#define MIB	((size_t)1 << 20)
#define WAIT_MS 20000
#define USER	54321
#define DATA_AT 184 /* in the event of a message */
#define PAYLOAD (MIB / 4)

enum {
	OK = 1,
	INVALID = 7,
	BAD_HANDLE = 9,
	BUSY = 10,
	ACCESS = 11,
	INTERRUPT = 16,
	NO_RESOURCES = 18,
	UNSUPPORTED = 19
};

static const char yaml[] = "cluster: demo\n"
			   "nodes:\n"
			   "  alpha: {id: 1, links: [10.99.0.1]}\n"
			   "  beta: {id: 2, links: [10.99.0.2]}\n"
			   "fencing: manual\n"
			   "serve: corosync\n"
			   "serve_timeout: 60s\n";

static pid_t gateway_pid;
static struct msgchan parent, engine;
static uint8_t out[MIB], in[MIB];

static void
child(const void *arg, int fd)
{
	struct proc_opts o = { .foreground = true,
		.user = "nobody",
		.empty = "." };
	int log = open("log", O_WRONLY | O_CREAT | O_APPEND, 0644);

	if (dup2(log, STDERR_FILENO) != -1 && proc_keep(fd, log, -1) == 0)
		gateway_main(&o);
}

static void
receive(struct msgchan *from, uint32_t type, struct msg *m)
{
	struct pollfd p = { .fd = from->fd, .events = POLLIN };

	do {
		ATF_REQUIRE(poll(&p, 1, WAIT_MS) == 1);
		ATF_REQUIRE(msg_recv(from, m) == 1);
	} while (m->type != type);
}

static void
isolate(void)
{
	if (unshare(CLONE_NEWNET | CLONE_NEWNS) == -1)
		atf_tc_skip("needs root, for namespaces");
	ATF_REQUIRE(mount("", "/", "", MS_REC | MS_PRIVATE, NULL) == 0);
	ATF_REQUIRE(mount("shm", "/run", "tmpfs", 0, NULL) == 0);
}

static void
spawn(void)
{
	static const uint8_t self[] = { 0, 1 };
	struct conf_errors errors;
	struct conf *conf = conf_parse(yaml, strlen(yaml), &errors);
	struct wbuf w;
	struct msg m;
	int fd;

	ATF_REQUIRE(conf != NULL);
	gateway_pid = proc_fork(&fd, child, NULL);
	msgchan_init(&parent, fd, MIB);
	wbuf_init(&w, CONF_CHUNK);
	wbuf_u8(&w, 1);
	conf_encode(conf, false, &w);
	ATF_REQUIRE(msg_send(&parent, M_CONF, 0, w.data, w.len, -1) == 0);
	ATF_REQUIRE(msg_send(&parent, M_GATEWAY_START, 0, self, 2, -1) == 0);
	wbuf_free(&w);
	conf_free(conf);
	receive(&parent, M_GATEWAY_STATUS, &m);
}

static void
start(void)
{
	isolate();
	spawn();
}

static int
exit_status(pid_t pid)
{
	int status;

	ATF_REQUIRE(waitpid(pid, &status, 0) == pid && WIFEXITED(status));
	return WEXITSTATUS(status);
}

/* NULL, with errno, if the gateway refuses.  The group is the user's number. */
static qb_ipcc_connection_t *
connect_as(const char *service, uid_t uid)
{
	qb_ipcc_connection_t *c;
	int error;

	ATF_REQUIRE(setegid(uid) == 0 && seteuid(uid) == 0);
	c = qb_ipcc_connect(service, MIB);
	error = errno;
	ATF_REQUIRE(seteuid(0) == 0 && setegid(0) == 0);
	errno = error;
	return c;
}

static qb_ipcc_connection_t *
client(const char *service)
{
	qb_ipcc_connection_t *c = connect_as(service, 0);

	ATF_REQUIRE(c != NULL);
	return c;
}

static void
put32(size_t at, uint32_t v)
{
	memcpy(out + at, &v, sizeof(v));
}

static uint32_t
get32(size_t at)
{
	uint32_t v;

	memcpy(&v, in + at, sizeof(v));
	return v;
}

static void
begin(uint32_t id)
{
	memset(out, 0, 1024);
	put32(0, id);
}

/* The reply's result, or 0 if the gateway has closed the connection. */
static uint32_t
reply(qb_ipcc_connection_t *c)
{
	ssize_t n = -ETIMEDOUT;

	for (int ms = 0; n == -ETIMEDOUT && ms < WAIT_MS; ms += 10)
		n = qb_ipcc_recv(c, in, sizeof(in), 10);
	ATF_REQUIRE(n != -ETIMEDOUT);
	return n < 0 ? 0 : get32(16);
}

static uint32_t
call(qb_ipcc_connection_t *c, size_t len)
{
	put32(8, (uint32_t)len);
	return qb_ipcc_send(c, out, len) < 0 ? 0 : reply(c);
}

/* A request with one field. */
static uint32_t
call32(qb_ipcc_connection_t *c, uint32_t id, uint32_t field)
{
	begin(id);
	put32(16, field);
	return call(c, 32);
}

static void
begin_key(uint32_t id, const char *name)
{
	uint16_t len = (uint16_t)strlen(name);

	begin(id);
	memcpy(out + 16, &len, sizeof(len));
	memcpy(out + 24, name, len + 1);
}

static uint32_t
set_u8(qb_ipcc_connection_t *c, const char *name, uint8_t value)
{
	const uint64_t len = 1;

	begin_key(0, name);
	memcpy(out + 280, &len, sizeof(len));
	out[288] = 2;
	out[296] = value;
	return call(c, 297);
}

static void
expect_event(qb_ipcc_connection_t *c, uint32_t id)
{
	ATF_REQUIRE(qb_ipcc_event_recv(c, in, sizeof(in), WAIT_MS) > 0);
	ATF_REQUIRE_EQ(id, get32(0));
}

static uint32_t
join(qb_ipcc_connection_t *c, uint32_t pid)
{
	begin(0);
	put32(16, 1);
	out[24] = 'g';
	put32(152, pid);
	return call(c, 168);
}

static qb_ipcc_connection_t *
member(uint32_t pid)
{
	qb_ipcc_connection_t *c = client("cpg");

	ATF_REQUIRE_EQ(OK, join(c, pid));
	expect_event(c, 4);
	return c;
}

/* As cpg_mcast_joined(3).  Returns libqb's result. */
static ssize_t
send_numbered(qb_ipcc_connection_t *c, uint32_t number, size_t len)
{
	ssize_t n;

	begin(2);
	put32(32, (uint32_t)len);
	put32(40, number);
	qb_ipcc_fc_enable_max_set(c, 2);
	n = qb_ipcc_send(c, out, 40 + len);
	qb_ipcc_fc_enable_max_set(c, 1);
	return n;
}

/* Skips the events of groups and rings. */
static void
expect_numbered(qb_ipcc_connection_t *c, uint32_t number)
{
	do
		ATF_REQUIRE(qb_ipcc_event_recv(c, in, sizeof(in), WAIT_MS) > 0);
	while (get32(0) != 5);
	ATF_REQUIRE_EQ(number, get32(DATA_AT));
}

static void
logged(const char *pattern)
{
	ATF_REQUIRE_MSG(atf_utils_grep_file("%s", "log", pattern), "%s",
	    pattern);
}

static size_t
count_files(const char *pattern)
{
	glob_t g;
	size_t n = glob(pattern, 0, NULL, &g) == 0 ? g.gl_pathc : 0;

	globfree(&g);
	return n;
}

ATF_TC_WITHOUT_HEAD(confined);
ATF_TC_BODY(confined, tc)
{
	qb_ipcc_connection_t *c;
	struct ucred cred;
	socklen_t len = sizeof(cred);
	char path[64];
	glob_t g;
	int fd;

	start();
	c = client("cpg");
	ATF_REQUIRE(qb_ipcc_fd_get(c, &fd) == 0);
	ATF_REQUIRE(getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &cred, &len) == 0);
	ATF_REQUIRE(cred.uid == 0 && cred.gid == 0);

	(void)snprintf(path, sizeof(path), "/proc/%d/status", gateway_pid);
	atf_utils_copy_file(path, "status");
	ATF_REQUIRE(!atf_utils_grep_file("^Uid:.*\t0\t", "status"));
	ATF_REQUIRE(atf_utils_grep_file("^CapPrm:\t0*$", "status"));
	ATF_REQUIRE(atf_utils_grep_file("^Seccomp:\t2", "status"));
	(void)snprintf(path, sizeof(path), "/proc/%d/root/etc", gateway_pid);
	ATF_REQUIRE(access(path, F_OK) == -1);

	/* Other users cannot find the buffers, which soon lose their names. */
	ATF_REQUIRE_EQ(6, count_files("/run/*/*-[012]-*"));
	ATF_REQUIRE(glob("/run/*", 0, NULL, &g) == 0 && seteuid(USER) == 0);
	ATF_REQUIRE(opendir(g.gl_pathv[0]) == NULL && seteuid(0) == 0);
	ATF_REQUIRE_EQ(OK, call32(c, 4, 0));
	ATF_REQUIRE_EQ(0, count_files("/run/*/*-[012]-*"));

	/* The next gateway removes the folder. */
	msgchan_close(&parent);
	ATF_REQUIRE_EQ(0, exit_status(gateway_pid));
	spawn();
	ATF_REQUIRE(access(g.gl_pathv[0], F_OK) == -1);
	globfree(&g);
}

ATF_TC_WITHOUT_HEAD(admission);
ATF_TC_BODY(admission, tc)
{
	qb_ipcc_connection_t *root, *user;
	char name[32];
	unsigned n = 0;

	start();
	root = client("cmap");
	for (unsigned i = 0; i < 10 * NSERVICES; i++)
		ATF_REQUIRE_ERRNO(EACCES,
		    connect_as(service_name(i % NSERVICES), USER) == NULL);
	logged("user 54321 is not admitted.*uidgid.uid.54321");
	ATF_REQUIRE_EQ(OK, set_u8(root, "uidgid.uid.54321", 0));
	ATF_REQUIRE(connect_as("cmap", USER) == NULL);
	ATF_REQUIRE_EQ(OK, set_u8(root, "uidgid.gid.54321", 1));
	ATF_REQUIRE((user = connect_as("cmap", USER)) != NULL);

	ATF_REQUIRE_EQ(ACCESS, set_u8(user, "uidgid.uid.7", 1));
	begin_key(3, "uidgid.uid.54321");
	put32(280, 1);
	ATF_REQUIRE_EQ(ACCESS, call(user, 288));
	begin_key(1, "uidgid.gid.54321");
	ATF_REQUIRE_EQ(ACCESS, call(user, 280));
	ATF_REQUIRE_EQ(ACCESS, set_u8(root, "quorum.two_node", 1));

	/* The user cannot take the space for root's keys. */
	do
		(void)snprintf(name, sizeof(name), "key.%u", n++);
	while (set_u8(user, name, 1) == OK && n < 10000);
	ATF_REQUIRE_EQ(NO_RESOURCES, get32(16));
	ATF_REQUIRE_EQ(OK, set_u8(root, "uidgid.uid.7", 1));

	ATF_REQUIRE((user = connect_as("cfg", 7)) != NULL);
	ATF_REQUIRE_EQ(OK, call32(user, 6, 0));
	ATF_REQUIRE_EQ(ACCESS, call32(user, 2, 1)); /* kill */
	ATF_REQUIRE_EQ(ACCESS, call32(user, 3, 2)); /* shut down */
	ATF_REQUIRE_EQ(ACCESS, call32(user, 7, 0)); /* reload */

	/* Nor can it take root's connections. */
	for (n = 3; connect_as("quorum", USER) != NULL;)
		ATF_REQUIRE(++n <= SERVICE_CLIENTS_USERS);
	while (connect_as("quorum", 0) != NULL)
		ATF_REQUIRE(++n <= SERVICE_CLIENTS_MAX);
	ATF_REQUIRE_EQ(SERVICE_CLIENTS_MAX, n);
}

ATF_TC_WITHOUT_HEAD(votes_without_quorum);
ATF_TC_BODY(votes_without_quorum, tc)
{
	qb_ipcc_connection_t *c;

	start();
	c = client("votequorum");
	ATF_REQUIRE_EQ(ACCESS, call32(c, 1, 1)); /* expected votes */
	ATF_REQUIRE_EQ(ACCESS, call32(c, 2, 5)); /* this node's votes */
	logged("no quorum.*clustershell status");
	ATF_REQUIRE_EQ(UNSUPPORTED, call32(c, 5, 0)); /* a quorum device */
	logged("quorum.device of cluster.yaml");
	ATF_REQUIRE_EQ(OK, call32(c, 0, 0));
	ATF_REQUIRE_EQ(2, get32(36));	  /* expected */
	ATF_REQUIRE_EQ(1, get32(44));	  /* present */
	ATF_REQUIRE_EQ(0, get32(52) & 2); /* quorate */
}

static int
raw_connect(const char *service)
{
	struct sockaddr_un sun = { .sun_family = AF_UNIX };
	int fd = socket(AF_UNIX, SOCK_STREAM, 0);

	memcpy(sun.sun_path + 1, service, strlen(service));
	ATF_REQUIRE(connect(fd, (struct sockaddr *)&sun, sizeof(sun)) == 0);
	return fd;
}

ATF_TC_WITHOUT_HEAD(bad_input);
ATF_TC_BODY(bad_input, tc)
{
	qb_ipcc_connection_t *c, *witness;
	int fd;

	start();
	witness = member(1);
	/* A hello that asks for buffers of 4 GiB. */
	fd = raw_connect("cpg");
	begin(UINT32_MAX);
	put32(16, UINT32_MAX);
	ATF_REQUIRE(write(fd, out, 24) == 24 && read(fd, in, 32) == 32);
	ATF_REQUIRE_EQ(MIB, get32(28));

	/* A member that shuts its socket down for events is removed. */
	c = member(3);
	ATF_REQUIRE(qb_ipcc_fd_get(c, &fd) == 0 && shutdown(fd, SHUT_RD) == 0);
	ATF_REQUIRE(send_numbered(witness, 6, 4) > 0);
	expect_numbered(witness, 6);
	expect_event(witness, 4);

	/* A message that is shorter than its fields claim. */
	c = member(2);
	begin(2);
	put32(32, 1000);
	ATF_REQUIRE_EQ(0, call(c, 41));
	logged("it has sent a malformed request");

	c = client("cmap");
	ATF_REQUIRE_EQ(BAD_HANDLE, call32(c, 5, 1));
	ATF_REQUIRE_EQ(BAD_HANDLE, call32(c, 8, 1000));
	begin_key(0, "no.type");
	ATF_REQUIRE_EQ(INVALID, call(c, 296));

	/* Bytes without requests, then replies that are never read. */
	ATF_REQUIRE(qb_ipcc_fd_get(c, &fd) == 0 && write(fd, out, 9000) > 0);
	ATF_REQUIRE_EQ(OK, call32(c, 9, 0));
	for (ssize_t n = 0; n >= 0 || n == -EAGAIN;)
		n = qb_ipcc_send(c, out, 32);
	logged("it does not read its replies");

	for (unsigned i = 0; i < NSERVICES; i++) {
		fd = raw_connect(service_name(i));
		memset(out, 'x', 24);
		ATF_REQUIRE(write(fd, out, 24) == 24 && read(fd, in, 1) == 0);
		close(fd);
		/* This one stays silent in the middle of its hello. */
		ATF_REQUIRE(write(raw_connect(service_name(i)), out, 5) == 5);
		c = client(service_name(i));
		ATF_REQUIRE_EQ(UNSUPPORTED, call32(c, 1000, 0));
		ATF_REQUIRE_EQ(UNSUPPORTED, call32(c, UINT32_MAX, 0));
		ATF_REQUIRE_EQ(0, call(c, 15));
	}
	logged("does not use the protocol of libqb");
	logged("request 1000 to cpg, which is not supported");

	ATF_REQUIRE(send_numbered(witness, 7, 4) > 0);
	expect_numbered(witness, 7);
}

static uint32_t
send_part(qb_ipcc_connection_t *c, uint32_t part, uint32_t len, uint32_t whole)
{
	begin(12);
	put32(32, whole);
	put32(40, len);
	put32(48, part);
	return call(c, 56 + len);
}

ATF_TC_WITHOUT_HEAD(parts);
ATF_TC_BODY(parts, tc)
{
	qb_ipcc_connection_t *c;

	start();
	c = member(1);
	ATF_REQUIRE_EQ(INVALID, send_part(c, 2, 5, 10));
	ATF_REQUIRE_EQ(INVALID, send_part(c, 1, 11, 10));
	ATF_REQUIRE_EQ(OK, send_part(c, 1, 4, 10));
	ATF_REQUIRE_EQ(INVALID, send_part(c, 2, 7, 10));
	ATF_REQUIRE_EQ(INVALID, send_part(c, 2, 1, 1000));
	ATF_REQUIRE_EQ(INVALID, send_part(c, 3, 5, 10));
	ATF_REQUIRE_EQ(OK, send_part(c, 3, 6, 10));
	ATF_REQUIRE_EQ(INVALID, send_part(c, 3, 0, 10));
	ATF_REQUIRE_EQ(OK, send_part(c, 1, 4, 10));
	(void)member(2);
	ATF_REQUIRE_EQ(INTERRUPT, send_part(c, 3, 6, 10));
}

ATF_TC_WITHOUT_HEAD(slow_reader);
ATF_TC_BODY(slow_reader, tc)
{
	qb_ipcc_connection_t *sender, *late, *never;
	uint32_t i;

	start();
	never = member(1);
	late = member(2);
	sender = member(3);
	for (i = 0; i < 60 * MIB / PAYLOAD; i++) {
		ATF_REQUIRE(send_numbered(sender, i, PAYLOAD) > 0);
		expect_numbered(sender, i);
		/* A short message must not overtake a long one. */
		ATF_REQUIRE(send_numbered(sender, ~i, 4) > 0);
		expect_numbered(sender, ~i);
	}
	for (uint32_t k = 0; k < i; k++) {
		expect_numbered(late, k);
		expect_numbered(late, ~k);
	}
	ATF_REQUIRE_EQ(OK, call32(never, 4, 0));
	for (; i < 68 * MIB / PAYLOAD; i++) {
		ATF_REQUIRE(send_numbered(sender, i, PAYLOAD) > 0);
		expect_numbered(sender, i);
		expect_numbered(late, i);
	}
	ATF_REQUIRE_EQ(0, call32(never, 4, 0));
	logged("it has not read 64 MiB of events");
}

ATF_TC_WITHOUT_HEAD(many_slow_readers);
ATF_TC_BODY(many_slow_readers, tc)
{
	qb_ipcc_connection_t *sender, *never[5];
	unsigned open = 0;

	start();
	for (unsigned i = 0; i < NITEMS(never); i++)
		never[i] = member(10 + i);
	sender = member(1);
	for (uint32_t i = 0; i < 54 * MIB / PAYLOAD; i++) {
		ATF_REQUIRE(send_numbered(sender, i, PAYLOAD) > 0);
		expect_numbered(sender, i);
	}
	for (unsigned i = 0; i < NITEMS(never); i++)
		open += call32(never[i], 4, 0) == OK;
	ATF_REQUIRE_EQ(4, open);
	logged("the most of 256 MiB");
}

/* Frees w. */
static void
engine_sends(uint32_t type, struct wbuf *w)
{
	ATF_REQUIRE(msg_send(&engine, type, 0, w->data, w->len, -1) == 0);
	wbuf_free(w);
}

/* Plays an engine whose group has alpha's gateway, and then orders nothing. */
static void
begin_change(void)
{
	struct wbuf w;
	struct msg m;
	int fds[2];

	ATF_REQUIRE(proc_pair(fds) == 0);
	msgchan_init(&engine, fds[0], MIB);
	ATF_REQUIRE(
	    msg_send(&parent, M_GATEWAY_ENGINE, 1, NULL, 0, fds[1]) == 0);
	wbuf_init(&w, 256);
	wbuf_u32(&w, PROTO_VERSION);
	wbuf_u16(&w, 1);
	wbuf_str(&w, "demo");
	wbuf_u8(&w, 0);
	wbuf_u64(&w, 9);
	engine_sends(M_WELCOME, &w);
	wbuf_u64(&w, 1);
	wbuf_u16(&w, 1);
	wbuf_u8(&w, 1);
	wbuf_u16(&w, 1);
	wbuf_u16(&w, 1);
	wbuf_u64(&w, 1);
	wbuf_str(&w, "alpha");
	engine_sends(M_VIEW, &w);
	receive(&engine, M_LEASE_ASK, &m);
	wbuf_u64(&w, 60000000);
	wbuf_u8(&w, 1);
	wbuf_u64(&w, 60000000);
	engine_sends(M_LEASE, &w);
	receive(&engine, M_GROUP_JOIN, &m);
	wbuf_bytes(&w, m.data, 4);
	wbuf_u16(&w, 1);
	wbuf_u16(&w, 1);
	wbuf_u64(&w, 9);
	engine_sends(M_GROUP_VIEW, &w);
	receive(&engine, M_GROUP_SEND, &m);
}

ATF_TC_WITHOUT_HEAD(during_a_change);
ATF_TC_BODY(during_a_change, tc)
{
	qb_ipcc_connection_t *sender, *first, *second;
	uint32_t sent = 0;

	start();
	sender = member(1);
	begin_change();

	/* A process joins, closes and joins again; its second join waits. */
	first = client("cpg");
	second = client("cpg");
	ATF_REQUIRE_EQ(OK, join(first, 2));
	ATF_REQUIRE_EQ(OK, call32(first, 8, 0));
	begin(0);
	put32(16, 1);
	out[24] = 'g';
	put32(152, 2);
	ATF_REQUIRE(qb_ipcc_send(second, out, 168) > 0);

	/* Sends are queued up to 4 MiB, while other calls go on working. */
	while (send_numbered(sender, sent, PAYLOAD) > 0) {
		ATF_REQUIRE(++sent * PAYLOAD <= 5 * MIB);
		ATF_REQUIRE_EQ(OK, call32(sender, 4, 0));
	}
	ATF_REQUIRE(sent * PAYLOAD >= 4 * MIB);

	msgchan_close(&engine);
	ATF_REQUIRE_EQ(OK, reply(second));
	for (uint32_t i = 0; i < sent; i++)
		expect_numbered(sender, i);
	ATF_REQUIRE(send_numbered(sender, sent, 4) > 0);
	expect_numbered(sender, sent);
	expect_numbered(second, sent);
}

/* The join is ordered after the first part, and before the last one. */
ATF_TC_WITHOUT_HEAD(join_between_parts);
ATF_TC_BODY(join_between_parts, tc)
{
	qb_ipcc_connection_t *sender, *joiner;

	start();
	sender = member(1);
	ATF_REQUIRE_EQ(OK, send_part(sender, 1, 4, 10));
	expect_event(sender, 17);
	begin_change();
	joiner = client("cpg");
	ATF_REQUIRE_EQ(OK, join(joiner, 2));
	begin(12);
	put32(8, 62);
	put32(32, 10);
	put32(40, 6);
	put32(48, 3);
	ATF_REQUIRE(qb_ipcc_send(sender, out, 62) > 0);
	ATF_REQUIRE_EQ(OK, call32(joiner, 4, 0));
	msgchan_close(&engine);
	ATF_REQUIRE_EQ(INTERRUPT, reply(sender));

	/* No member gets the last part. */
	ATF_REQUIRE(send_numbered(sender, 7, 4) > 0);
	do {
		ATF_REQUIRE(
		    qb_ipcc_event_recv(sender, in, sizeof(in), WAIT_MS) > 0);
		ATF_REQUIRE(get32(0) != 17);
	} while (get32(0) != 5);
	ATF_REQUIRE_EQ(OK, send_part(sender, 1, 4, 10));
	ATF_REQUIRE_EQ(OK, send_part(sender, 3, 6, 10));
}

ATF_TC_WITHOUT_HEAD(veto);
ATF_TC_BODY(veto, tc)
{
	qb_ipcc_connection_t *tool, *yes, *no;

	start();
	tool = client("cfg");
	yes = client("cfg");
	no = client("cfg");
	ATF_REQUIRE_EQ(OK, call32(yes, 10, 0));
	ATF_REQUIRE_EQ(OK, call32(no, 10, 0));
	for (unsigned round = 0; round < 2; round++) {
		begin(3);
		ATF_REQUIRE(qb_ipcc_send(tool, out, 24) > 0);
		expect_event(yes, 10);
		expect_event(no, 10);
		ATF_REQUIRE_EQ(OK, call32(yes, 4, 1));
		if (round == 0)
			ATF_REQUIRE_EQ(OK, call32(no, 4, 0));
		else
			qb_ipcc_disconnect(no);
		ATF_REQUIRE_EQ(round == 0 ? BUSY : OK, reply(tool));
	}
	ATF_REQUIRE_EQ(GATEWAY_EXIT_ASKED, exit_status(gateway_pid));
}

ATF_TC_WITHOUT_HEAD(socket_in_use);
ATF_TC_BODY(socket_in_use, tc)
{
	int fd;

	start();
	ATF_REQUIRE_EQ(GATEWAY_EXIT_BUSY,
	    exit_status(proc_fork(&fd, child, NULL)));
	logged("socket @cpg is in use, probably by corosync");
	ATF_REQUIRE_EQ(OK, call32(client("cpg"), 4, 0));
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, confined);
	ATF_TP_ADD_TC(tp, admission);
	ATF_TP_ADD_TC(tp, votes_without_quorum);
	ATF_TP_ADD_TC(tp, bad_input);
	ATF_TP_ADD_TC(tp, parts);
	ATF_TP_ADD_TC(tp, slow_reader);
	ATF_TP_ADD_TC(tp, many_slow_readers);
	ATF_TP_ADD_TC(tp, during_a_change);
	ATF_TP_ADD_TC(tp, join_between_parts);
	ATF_TP_ADD_TC(tp, veto);
	ATF_TP_ADD_TC(tp, socket_in_use);
	return atf_no_error();
}

#else

ATF_TC_WITHOUT_HEAD(libqb);
ATF_TC_BODY(libqb, tc)
{
	atf_tc_skip("built without libqb");
}

ATF_TP_ADD_TCS(tp)
{
	ATF_TP_ADD_TC(tp, libqb);
	return atf_no_error();
}

#endif
