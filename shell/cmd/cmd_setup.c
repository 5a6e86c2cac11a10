/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The `cluster` commands that use ssh run the script clusterd-setup(8).  That
 * script runs `cluster check-links` on the hosts, to test their ports.
 */

#include <sys/wait.h>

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
	ROUNDS = 1000,	/* until a peer counts as silent */
	LAST_ROUNDS = 5 /* in which peers that listen get our datagram */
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
	fd = socket(own.ss_family, type | SOCK_NONBLOCK, 0);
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

/* A datagram holds its sender's address.  Returns the peers newly heard. */
static unsigned
hear_peers(int fd, struct peer *peers, char *const *names, unsigned n)
{
	char text[CONF_ADDR_LEN + 1];
	unsigned heard = 0;
	ssize_t len;

	for (unsigned left = ROUNDS; left > 0; left--) {
		len = recv(fd, text, sizeof(text) - 1, 0);
		if (len == -1)
			break;
		text[len] = '\0';
		for (unsigned i = 0; i < n; i++)
			if (!peers[i].heard && strcmp(text, names[i]) == 0) {
				peers[i].heard = true;
				heard++;
			}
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
 * The words are: both, send or listen; the UDP port; our address; the peers'.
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
	bool sends, listens, valid;
	uint16_t port = 0;
	int fd;

	if (n > 3 && n - 3 <= NITEMS(peers))
		port = (uint16_t)strtonum(words[1], 1, UINT16_MAX, NULL);
	if (port != 0 && strcmp(words[0], "accept") == 0)
		return accept_nodes(sh, words[2], port,
		    (unsigned)strtonum(words[3], 1, CONF_NODES_MAX, NULL));
	if (port != 0 && strcmp(words[0], "connect") == 0)
		return call_witness(sh, words[2], port, words[3]);
	n -= 3;
	for (i = 0, valid = port != 0; valid && i < n; i++)
		valid = net_address(names[i], port, &peers[i].address,
		    &peers[i].len);
	if (!valid)
		return shell_error(sh, EX_BAD_USAGE, "E_USAGE",
		    "check-links needs a mode, a port and numeric addresses");
	sends = strcmp(words[0], "listen") != 0;
	listens = strcmp(words[0], "send") != 0;
	fd = bind_address(words[2], listens ? port : 0, SOCK_DGRAM);
	if (fd == -1)
		return shell_error(sh, EX_FAILED, "E_FAILED",
		    "%s, UDP port %u, cannot be used: %s", words[2], port,
		    strerror(errno));
	silent = listens ? n : 0;
	for (unsigned round = 0; round < ROUNDS && last > 0; round++) {
		for (i = 0; sends && i < n; i++)
			(void)sendto(fd, words[2], strlen(words[2]), 0,
			    (struct sockaddr *)&peers[i].address, peers[i].len);
		(void)poll(NULL, 0, ROUND_MS);
		if (silent > 0)
			silent -= hear_peers(fd, peers, names, n);
		else
			last--;
	}
	close(fd);
	for (i = 0; silent > 0 && i < n; i++)
		if (!peers[i].heard)
			(void)shell_error(sh, EX_FAILED, "E_FAILED",
			    "no datagram from %s reaches %s, UDP port %u",
			    names[i], words[2], port);
	return silent > 0 ? EX_FAILED : EX_DONE;
}
