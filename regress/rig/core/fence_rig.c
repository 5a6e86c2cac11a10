/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <sys/stat.h>
#include <sys/wait.h>

#include <atf-c.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "config/conf_pipe.h"
#include "config/conf_same.h"
#include "fence_rig.h"
#include "process/child.h"

#define HEARD UINT64_C(1234567890) /* when the victim was last heard */

struct msgchan parent, engine;
pid_t fence;
uint64_t incarnation = 1;
uint64_t revision;
bool outvoted;
const char *more_options = "";
const char *statedir;

/* Only agents named fence_* are asked for their metadata. */
static const char *
prefix(const char *name)
{
	return strncmp(name, "own", 3) == 0 ? "" : "fence_";
}

void
script(const char *name, const char *text)
{
	char path[256];
	FILE *f;

	snprintf(path, sizeof(path), "%s%s", prefix(name), name);
	f = fopen(path, "w");
	ATF_REQUIRE(f != NULL);
	fprintf(f,
	    "#!/bin/sh\ncd \"$(dirname \"$0\")\"\n"
	    "action=; plug=; key=\n"
	    "while IFS== read -r k v; do case $k in\n"
	    "action) action=$v;; plug) plug=$v;; key) key=$v;;\n"
	    "fail_time) heard=$v;; esac; done\n%s%s\n",
	    strstr(text, "metadata") == NULL ?
		"[ $action = metadata ] && exit 1\n" :
		"",
	    text);
	fclose(f);
	ATF_REQUIRE_EQ(0, chmod(path, 0755));
}

/* Returns the configuration that setup() describes. */
static struct conf *
make_conf(const char *const *agents, unsigned n)
{
	static struct conf_errors errs;
	static char text[16384];
	char cwd[1024];
	struct conf *conf;
	size_t len;
	unsigned i;

	ATF_REQUIRE(getcwd(cwd, sizeof(cwd)) != NULL);
	len = (size_t)snprintf(text, sizeof(text),
	    "cluster: test\nnodes:\n"
	    "  alpha: {id: 1, links: [10.0.0.1]}\n"
	    "  beta: {id: 2, links: [10.0.0.2]}\n"
	    "  gamma: {id: 3, links: [10.0.0.3]}\n"
	    "fencing:\n  devices:\n");
	for (i = 0; i < n; i++)
		len += (size_t)snprintf(text + len, sizeof(text) - len,
		    "    d%u:\n      agent: %s/%s%.*s\n      timeout: 60s\n"
		    "     %s\n"
		    "      options: {password: {file: %s/secret}%s}\n"
		    "      targets: {alpha: {}, beta: {}, gamma: {}}\n",
		    i, cwd, prefix(agents[i]), (int)strcspn(agents[i], " "),
		    agents[i], agents[i] + strcspn(agents[i], " "), cwd,
		    i + 1 == n ? more_options : "");
	len += (size_t)snprintf(text + len, sizeof(text) - len,
	    "  levels:\n    alpha: [[d0]]\n    beta: [[d0]]\n"
	    "    gamma: [[d0]]\n");
	conf = conf_parse(text, len, &errs);
	ATF_REQUIRE_MSG(conf != NULL, "%s: %s\n%s", errs.e[0].code,
	    errs.e[0].text, text);
	return conf;
}

static void
secret(void)
{
	int fd;

	fd = open("secret", O_WRONLY | O_CREAT | O_TRUNC, 0600);
	ATF_REQUIRE(fd != -1);
	ATF_REQUIRE_EQ(8, write(fd, "hunter2\n", 8));
	close(fd);
}

void
connect_engine(void)
{
	int pair[2];

	ATF_REQUIRE_EQ(0, proc_pair(pair));
	if (engine.fd > 0)
		msgchan_close(&engine);
	msgchan_init(&engine, pair[0], 1 << 20);
	ATF_REQUIRE_EQ(0, msg_send(&parent, M_PEER_FD, 0, NULL, 0, pair[1]));
}

static struct conf *made; /* not delivered yet */

uint64_t
make(const char *const *agents, unsigned n)
{
	conf_free(made);
	made = make_conf(agents, n);
	return fencing_revision(made);
}

void
deliver(void)
{
	uint8_t piece[CONF_CHUNK + 1];
	struct wbuf w;

	wbuf_init(&w, CONF_CHUNK);
	conf_encode(made, true, &w);
	ATF_REQUIRE(!w.err);
	piece[0] = 1;
	memcpy(piece + 1, w.data, w.len);
	ATF_REQUIRE_EQ(0, msg_send(&parent, M_CONF, 0, piece, w.len + 1, -1));
	wbuf_free(&w);
	conf_free(made);
	made = NULL;
}

static void
send_statedir(void)
{
	struct wbuf w;

	wbuf_init(&w, 1024);
	wbuf_str(&w, statedir);
	ATF_REQUIRE_EQ(0,
	    msg_send(&parent, M_FENCE_STATEDIR, 0, w.data, w.len, -1));
	wbuf_free(&w);
}

void
setup(const char *const *agents, unsigned n)
{
	struct proc_opts o = { .foreground = true, .user = "x", .empty = "x" };
	int pair[2];

	secret();
	(void)make(agents, n);
	ATF_REQUIRE_EQ(0, proc_pair(pair));
	fflush(NULL);
	fence = fork();
	ATF_REQUIRE(fence != -1);
	if (fence == 0) {
		close(pair[0]);
		conf_free(made);
		ATF_REQUIRE_EQ(PROC_FD, dup2(pair[1], PROC_FD));
		closefrom(PROC_FD + 1);
		fence_main(&o);
	}
	close(pair[1]);
	msgchan_init(&parent, pair[0], 1 << 20);
	if (statedir != NULL)
		send_statedir();
	deliver();
	connect_engine();
}

void
request(enum fence_action action, uint32_t req, uint16_t node, uint16_t device,
    uint64_t timeout_us)
{
	struct wbuf w;

	wbuf_init(&w, 64);
	wbuf_u32(&w, req);
	wbuf_u16(&w, node);
	wbuf_u16(&w, device);
	wbuf_u8(&w, (uint8_t)action);
	wbuf_u64(&w, timeout_us);
	wbuf_u64(&w, action == FENCE_OFF ? HEARD : 0);
	wbuf_u64(&w, incarnation);
	wbuf_u64(&w, revision);
	wbuf_u8(&w, outvoted);
	ATF_REQUIRE_EQ(0,
	    msg_send(&engine, M_FENCE_START, 0, w.data, w.len, -1));
	wbuf_free(&w);
}

void
ask(uint32_t req, uint16_t node, uint16_t device, uint64_t timeout_us)
{
	request(FENCE_OFF, req, node, device, timeout_us);
}

void
cancel(uint32_t req)
{
	struct wbuf w;

	wbuf_init(&w, 16);
	wbuf_u32(&w, req);
	ATF_REQUIRE_EQ(0,
	    msg_send(&engine, M_FENCE_CANCEL, 0, w.data, w.len, -1));
	wbuf_free(&w);
}

void
soon(uint16_t node, uint16_t device)
{
	struct wbuf w;

	wbuf_init(&w, 16);
	wbuf_u16(&w, node);
	wbuf_u16(&w, device);
	ATF_REQUIRE_EQ(0,
	    msg_send(&engine, M_FENCE_SOON, 0, w.data, w.len, -1));
	wbuf_free(&w);
}

/* Returns false if the message is only a keepalive. */
static bool
take(const struct msg *m, struct answer *a)
{
	struct rbuf r;

	if (m->type == M_FENCE_HERE)
		return false;
	ATF_REQUIRE_EQ(M_FENCE_DONE, m->type);
	rbuf_init(&r, m->data, m->len);
	a->req = rbuf_u32(&r);
	a->ok = rbuf_u8(&r);
	a->verified = rbuf_u8(&r);
	rbuf_str(&r, a->text, sizeof(a->text));
	ATF_REQUIRE(rbuf_done(&r));
	return true;
}

struct answer
answer(void)
{
	struct pollfd pfd = { .fd = engine.fd, .events = POLLIN };
	uint64_t next = 0, end = clock_boot_us() + 60 * SECOND, now;
	struct answer a;
	struct msg m;

	while ((now = clock_boot_us()) < end) {
		if (now >= next) {
			ATF_REQUIRE_EQ(0,
			    msg_send(&engine, M_FENCE_ASK, 0, NULL, 0, -1));
			next = now + SECOND / 2;
		}
		if (poll(&pfd, 1, 100) != 1)
			continue;
		ATF_REQUIRE_EQ(1, msg_recv(&engine, &m));
		if (take(&m, &a))
			return a;
	}
	atf_tc_fail("no answer");
}

void
finish(void)
{
	int status;

	ATF_REQUIRE_EQ(0, msg_send(&parent, M_STOP, 0, NULL, 0, -1));
	ATF_REQUIRE_EQ(fence, waitpid(fence, &status, 0));
	ATF_CHECK(WIFEXITED(status) && WEXITSTATUS(status) == 0);
}

pid_t
pid_in(const char *name)
{
	char text[32];
	ssize_t n;
	int fd;

	fd = open(name, O_RDONLY);
	if (fd == -1)
		return 0;
	n = read(fd, text, sizeof(text) - 1);
	close(fd);
	text[n > 0 ? n : 0] = '\0';
	return strchr(text, '\n') == NULL ? 0 : (pid_t)strtol(text, NULL, 10);
}

pid_t
wait_pid(const char *name)
{
	uint64_t end = clock_boot_us() + 30 * SECOND;
	pid_t pid;

	while ((pid = pid_in(name)) == 0) {
		ATF_REQUIRE(clock_boot_us() < end);
		usleep(2000);
	}
	return pid;
}

bool
goes_away(pid_t pid)
{
	uint64_t end = clock_boot_us() + 30 * SECOND;

	while (clock_boot_us() < end) {
		if (kill(pid, 0) == -1 && errno == ESRCH)
			return true;
		usleep(2000);
	}
	return false;
}
