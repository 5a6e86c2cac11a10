/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/*
 * The membership provider for TIPC's topology service.
 *
 *	clusterd-provider-tipc port own-id id=name ...
 *
 * Each provider binds a service address whose instance is its node's id, and
 * subscribes to all addresses of that type.  The kernel withdraws an address
 * when it loses the last link to the machine.  TIPC has no quorum, so the
 * verdict is always "-".
 */

#include <sys/socket.h>

#include <err.h>
#include <errno.h>
#include <linux/tipc.h>

#include "base/usage.h"
#include "config/conf.h"
#include "output.h"

/* Added to the port, since the links use the port itself as their type. */
#define TYPE_BASE 65536U

struct node {
	const char *name;
	uint32_t id;
	bool up;
};

static struct node nodes[CONF_NODES_MAX];
static unsigned nnodes;

static void NORETURN
usage(void)
{
	errx(64, "usage: clusterd-provider-tipc port own-id id=name ...");
}

static uint32_t
parse_number(const char *text)
{
	const char *error;
	long long n = strtonum(text, 1, UINT16_MAX, &error);

	if (error != NULL)
		usage();
	return (uint32_t)n;
}

static void
parse_nodes(char **args)
{
	struct node *n;

	for (; *args != NULL; args++) {
		if (nnodes == NITEMS(nodes) || strchr(*args, '=') == NULL)
			usage();
		n = &nodes[nnodes++];
		n->id = parse_number(strsep(args, "="));
		n->name = *args;
	}
}

static int
open_socket(int kind, uint32_t type, uint32_t instance)
{
	const struct sockaddr_tipc sa = { .family = AF_TIPC,
		.addrtype = TIPC_ADDR_NAME,
		.scope = TIPC_CLUSTER_SCOPE,
		.addr.name.name = { type, instance } };
	const struct sockaddr *to = (const struct sockaddr *)&sa;
	int fd = socket(AF_TIPC, kind, 0);

	if (fd == -1 && errno == EAFNOSUPPORT)
		errx(1, "the kernel has no TIPC: load it with  modprobe tipc");
	if (fd == -1)
		err(1, "cannot open a TIPC socket");
	if (kind == SOCK_SEQPACKET && connect(fd, to, sizeof(sa)) == -1)
		err(1, "cannot connect to TIPC's topology service");
	if (kind != SOCK_SEQPACKET && bind(fd, to, sizeof(sa)) == -1)
		err(1, "cannot bind the TIPC address %u:%u", type, instance);
	return fd;
}

static void
subscribe_service(int fd, uint32_t type, uint32_t upper, uint32_t timeout)
{
	const struct tipc_subscr s = { .seq = { type, 0, upper },
		.timeout = timeout,
		.filter = TIPC_SUB_SERVICE };

	if (send(fd, &s, sizeof(s), MSG_NOSIGNAL) == -1)
		err(1, "cannot subscribe to TIPC's topology service");
}

static void
take_event(int fd)
{
	struct output o = { .verdict = VERDICT_NONE };
	struct tipc_event e;
	struct node *n;

	if (recv(fd, &e, sizeof(e), 0) != (ssize_t)sizeof(e))
		errx(1, "TIPC's topology service has closed the connection");
	output_begin(&o, VERDICT_UNDECIDED);
	for (n = nodes; n < nodes + nnodes; n++) {
		if (e.event != TIPC_SUBSCR_TIMEOUT && e.found_lower == n->id &&
		    e.found_upper == n->id)
			n->up = e.event == TIPC_PUBLISHED;
		if (n->up)
			output_member(&o, n->name);
	}
	output_print(&o);
}

int
main(int argc, char *argv[])
{
	uint32_t type;
	int fd;

	handle_version("clusterd-provider-tipc", argc, argv);
	handle_help(OUTPUT_USAGE, "clusterd-interfaces", argc, argv);
	if (argc < 4)
		usage();
	type = TYPE_BASE + parse_number(argv[1]);
	parse_nodes(argv + 3);
	(void)open_socket(SOCK_RDM, type, parse_number(argv[2]));
	fd = open_socket(SOCK_SEQPACKET, TIPC_TOP_SRV, TIPC_TOP_SRV);
	subscribe_service(fd, type, UINT16_MAX, (uint32_t)TIPC_WAIT_FOREVER);
	for (;;) {
		/*
		 * A report is repeated only when the service answers: this
		 * subscription matches no node, and expires at once.
		 */
		if (!output_wait(fd))
			subscribe_service(fd, type, 0, 0);
		take_event(fd);
	}
}
