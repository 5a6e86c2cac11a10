/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The `cluster` commands that use ssh run the script clusterd-setup(8).  That
 * script runs `cluster check-links` on the hosts, to test their ports.
 */

#include <sys/wait.h>

#include <linux/filter.h>
#include <netinet/in.h>
#include <netinet/udp.h>

#include <errno.h>
#include <poll.h>
#include <unistd.h>

#include "base/address.h"
#include "config/conf_limits.h"
#include "process/command.h"
#include "process/proc.h"
#include "shell/ui/shell.h"

enum {
	ROUND_MS = 20,
	ROUNDS = 1000,	 /* until a peer counts as silent */
	LAST_ROUNDS = 5, /* in which peers that listen get our datagram */
	TEXT_MAX = 48,	 /* clusterd drops so short a datagram silently */
	IP_HEADER_MAX = 60
};

/* Our end of a link. */
struct probe {
	int fd, family;
	uint16_t port;
	bool raw; /* the socket sends and receives UDP headers */
};

struct peer {
	struct sockaddr_storage address;
	socklen_t len;
	bool heard;
};

int
cmd_setup(struct shell *sh, const struct command *cmd)
{
	char path[PATH_MAX], verb[16], yes[] = "--yes";
	int error, status;
	unsigned k = 0;
	sigset_t mask;
	char **argv;

	if (sh->json)
		return shell_error(sh, EX_BAD_USAGE, "E_USAGE",
		    "this command prints only text: leave out --json");
	argv = calloc(cmd->nwords + 4, sizeof(*argv));
	if (argv == NULL)
		return shell_error(sh, EX_FAILED, "E_MEMORY", "out of memory");
	if (!proc_beside("../sbin/clusterd-setup", path))
		strlcpy(path, "clusterd-setup", sizeof(path));
	argv[k++] = path;
	strlcpy(verb, cmd->what, sizeof(verb));
	argv[k++] = verb;
	if (sh->yes)
		argv[k++] = yes;
	memcpy(argv + k, cmd->words, cmd->nwords * sizeof(*argv));
	fflush(sh->out);
	/* systemd ignores it, and a shell cannot undo that for its pipes. */
	(void)signal(SIGPIPE, SIG_DFL);
	error = command_run(path, argv, &status, &mask);
	sigprocmask(SIG_SETMASK, &mask, NULL);
	free(argv);
	if (error != 0)
		return shell_error(sh, EX_FAILED, "E_FAILED",
		    "clusterd-setup cannot be started: %s", strerror(error));
	return WIFEXITED(status) ? WEXITSTATUS(status) : EX_FAILED;
}

static int
bind_address(const char *text, uint16_t port, int type)
{
	struct sockaddr_storage own;
	socklen_t len;
	int fd, error, reuse = type == SOCK_STREAM;

	errno = EINVAL;
	if (!net_address(text, port, &own, &len))
		return -1;
	fd = socket(own.ss_family, type | SOCK_NONBLOCK,
	    type == SOCK_RAW ? IPPROTO_UDP : 0);
	/* Our closed connections must not keep the witness from its port. */
	if (fd != -1)
		(void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &reuse,
		    sizeof(reuse));
	if (fd == -1 || bind(fd, (struct sockaddr *)&own, len) == 0)
		return fd;
	error = errno;
	close(fd);
	errno = error;
	return -1;
}

/*
 * A running clusterd has the port.  A raw socket uses that port beside it, and
 * gets a copy of each datagram that has passed the firewall.  The filter keeps
 * the daemon's long datagrams from filling the socket's buffer.
 */
static bool
set_up_raw(const struct probe *p)
{
	struct sock_filter code[] = { BPF_STMT(BPF_LD | BPF_W | BPF_LEN, 0),
		BPF_JUMP(BPF_JMP | BPF_JGT | BPF_K,
		    IP_HEADER_MAX + sizeof(struct udphdr) + TEXT_MAX, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, 0),
		BPF_STMT(BPF_RET | BPF_K, UINT16_MAX) };
	const struct sock_fprog filter = { NITEMS(code), code };
	const int sum_at = offsetof(struct udphdr, uh_sum);

	return setsockopt(p->fd, SOL_SOCKET, SO_ATTACH_FILTER, &filter,
		   sizeof(filter)) == 0 &&
	    (p->family != AF_INET6 ||
		setsockopt(p->fd, IPPROTO_IPV6, IPV6_CHECKSUM, &sum_at,
		    sizeof(sum_at)) == 0);
}

/* Over IPv4, a checksum of 0 means none. */
static void
send_text(const struct probe *p, const char *text, const struct peer *to)
{
	size_t len = strnlen(text, TEXT_MAX);
	struct udphdr h = { .uh_sport = htons(p->port),
		.uh_dport = htons(p->port),
		.uh_ulen = htons((uint16_t)(sizeof(h) + len)) };
	size_t at = p->raw ? sizeof(h) : 0;
	uint8_t data[sizeof(h) + TEXT_MAX];

	memcpy(data, &h, at);
	memcpy(data + at, text, len);
	(void)sendto(p->fd, data, at + len, 0,
	    (const struct sockaddr *)&to->address, to->len);
}

/* False if none is left.  The text of a datagram for another port is empty. */
static bool
receive_text(const struct probe *p, char text[TEXT_MAX + 1])
{
	uint8_t data[IP_HEADER_MAX + sizeof(struct udphdr) + TEXT_MAX] = { 0 };
	ssize_t len = recv(p->fd, data, sizeof(data), 0);
	struct udphdr h = { .uh_dport = htons(p->port) };
	size_t at = 0;

	if (p->raw) {
		at = p->family == AF_INET ? (size_t)(data[0] & 0xf) * 4 : 0;
		memcpy(&h, data + at, sizeof(h));
		at += sizeof(h);
	}
	memcpy(text, data + at, TEXT_MAX);
	text[h.uh_dport == htons(p->port) ? TEXT_MAX : 0] = '\0';
	return len != -1;
}

/* A datagram holds its sender's address.  Returns the peers newly heard. */
static unsigned
hear_peers(const struct probe *p, struct peer *peers, char *const *names,
    unsigned n)
{
	char text[TEXT_MAX + 1];
	unsigned heard = 0;

	for (unsigned left = ROUNDS; left > 0 && receive_text(p, text); left--)
		for (unsigned i = 0; i < n; i++)
			if (!peers[i].heard && strcmp(text, names[i]) == 0) {
				peers[i].heard = true;
				heard++;
			}
	return heard;
}

/* Stands in for the witness, until that many nodes have connected. */
static int
accept_nodes(struct shell *sh, const char *text, uint16_t port, unsigned left)
{
	struct pollfd p = { .fd = bind_address(text, port, SOCK_STREAM),
		.events = POLLIN };

	if (p.fd == -1 || listen(p.fd, CONF_NODES_MAX) == -1)
		return shell_error(sh, EX_FAILED, "E_FAILED",
		    "%s, TCP port %u, cannot be used: %s", text, port,
		    strerror(errno));
	while (left > 0 && poll(&p, 1, ROUNDS * ROUND_MS) == 1)
		left -= close(accept(p.fd, NULL, NULL)) == 0;
	close(p.fd);
	return left == 0 ?
	    EX_DONE :
	    shell_error(sh, EX_FAILED, "E_FAILED",
		"not all nodes reach %s, TCP port %u", text, port);
}

/* A refusal is retried, since the other host may not listen yet. */
static int
call_witness(struct shell *sh, const char *text, uint16_t port,
    const char *node)
{
	const struct timeval limit = { .tv_sec = ROUNDS * ROUND_MS / 1000 };
	struct sockaddr_storage to;
	int fd, error = EINVAL;
	socklen_t len;

	for (unsigned i = 0; i < ROUNDS && net_address(text, port, &to, &len);
	     i++) {
		fd = socket(to.ss_family, SOCK_STREAM, 0);
		error = 0;
		if (fd == -1 ||
		    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &limit,
			sizeof(limit)) == -1 ||
		    connect(fd, (struct sockaddr *)&to, len) == -1)
			error = errno == EINPROGRESS ? ETIMEDOUT : errno;
		if (fd != -1)
			close(fd);
		if (error != ECONNREFUSED)
			break;
		(void)poll(NULL, 0, ROUND_MS);
	}
	return error == 0 ?
	    EX_DONE :
	    shell_error(sh, EX_FAILED, "E_FAILED",
		"%s does not reach the witness at %s, TCP port %u: %s; check the routes and firewalls",
		node, text, port, strerror(error));
}

/*
 * The words are: both, or beside if clusterd may have the port; the UDP port;
 * our address; the peers'.
 * Or: accept or connect; the witness's port and address; the number of nodes,
 * or our name.
 */
int
cmd_check_links(struct shell *sh, const struct command *cmd)
{
	char *const *words = cmd->words;
	unsigned n = cmd->nwords;
	struct peer peers[CONF_NODES_MAX] = { 0 };
	unsigned i, silent, last = LAST_ROUNDS;
	char *const *names = words + 3;
	uint16_t port = 0;
	struct probe p;
	bool valid;

	if (n > 3 && n - 3 <= NITEMS(peers))
		port = (uint16_t)strtonum(words[1], 1, UINT16_MAX, NULL);
	if (port != 0 && strcmp(words[0], "accept") == 0)
		return accept_nodes(sh, words[2], port,
		    (unsigned)strtonum(words[3], 1, CONF_NODES_MAX, NULL));
	if (port != 0 && strcmp(words[0], "connect") == 0)
		return call_witness(sh, words[2], port, words[3]);
	n -= 3;
	p = (struct probe){ .port = port,
		.raw = port != 0 && strcmp(words[0], "beside") == 0 };
	/* A raw socket takes a port for a protocol's number. */
	if (p.raw)
		port = 0;
	for (i = 0, valid = p.port != 0; valid && i < n; i++)
		valid = net_address(names[i], port, &peers[i].address,
		    &peers[i].len);
	if (!valid)
		return shell_error(sh, EX_BAD_USAGE, "E_USAGE",
		    "check-links needs a mode, a port and numeric addresses");
	p.family = peers[0].address.ss_family;
	p.fd = bind_address(words[2], port, p.raw ? SOCK_RAW : SOCK_DGRAM);
	if (p.fd == -1 || (p.raw && !set_up_raw(&p)))
		return shell_error(sh, EX_FAILED, "E_FAILED",
		    "%s, UDP port %u, cannot be used: %s", words[2], p.port,
		    strerror(errno));
	silent = n;
	for (unsigned round = 0; round < ROUNDS && last > 0; round++) {
		for (i = 0; i < n; i++)
			send_text(&p, words[2], &peers[i]);
		(void)poll(NULL, 0, ROUND_MS);
		if (silent > 0)
			silent -= hear_peers(&p, peers, names, n);
		else
			last--;
	}
	close(p.fd);
	for (i = 0; silent > 0 && i < n; i++)
		if (!peers[i].heard)
			(void)shell_error(sh, EX_FAILED, "E_FAILED",
			    "no datagram from %s reaches %s, UDP port %u",
			    names[i], words[2], p.port);
	return silent > 0 ? EX_FAILED : EX_DONE;
}
