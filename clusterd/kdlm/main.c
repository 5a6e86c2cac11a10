/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* Starts clusterd-kdlm: options, node addresses, and the wait for a kernel. */

#include <sys/prctl.h>

#include <arpa/inet.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/log.h"
#include "base/usage.h"
#include "config/conf_links.h"
#include "kdlm.h"
#include "kernel.h"
#include "libclusterd/cl.h"
#include "process/proc.h"
#include "process/std_fds.h"

#define EXIT_UNIT 69 /* EX_UNAVAILABLE */

static struct {
	uint32_t node;
	struct sockaddr_storage addr;
} nodes[CL_NODES_MAX];
static unsigned nnodes;
static volatile sig_atomic_t stop_requested;

static const struct sockaddr_storage *
find_address(uint32_t node)
{
	unsigned i;

	for (i = 0; i < nnodes; i++)
		if (nodes[i].node == node)
			return &nodes[i].addr;
	return NULL;
}

static void
read_conf(const char *path, int link)
{
	struct conf_errors errs;
	const struct conf_node *n;
	struct sockaddr_storage *ss;
	struct conf *conf;
	size_t len;
	char *text;

	conf = conf_load(path, &errs, &text, &len);
	if (conf == NULL)
		fatalx("%s is invalid; run clusterd -n -f %s for details", path,
		    path);
	if (link == -1)
		link = MAX(conf_ip_link(conf), 0);
	if (link >= (int)conf->nlinks)
		fatalx("there is no link %d: the nodes have %u", link,
		    conf->nlinks);
	for (n = conf->nodes; n < conf->nodes + conf->nnodes; n++) {
		nodes[nnodes].node = n->id;
		ss = &nodes[nnodes++].addr;
		if (inet_pton(AF_INET, n->links[link],
			&((struct sockaddr_in *)ss)->sin_addr) == 1)
			ss->ss_family = AF_INET;
		else if (inet_pton(AF_INET6, n->links[link],
			     &((struct sockaddr_in6 *)ss)->sin6_addr) == 1)
			ss->ss_family = AF_INET6;
		else
			fatalx(
			    "node %s: %s is not an IP address, which the kernel's DLM needs",
			    n->name, n->links[link]);
	}
	conf_free(conf);
	free(text);
}

static void
on_signal(int signo)
{
	stop_requested = 1;
}

/* As clusterd's child: waits for a usable kernel; logs each obstacle once. */
static void
await_kernel(void)
{
	struct pollfd parent = { .fd = PROC_FD };
	char why[512], logged[512] = "";

	/* Under this name kernel_usable() does not count us as running. */
	(void)prctl(PR_SET_NAME, "kdlm: waits");
	while (!kernel_usable("/sys", "/proc", why, sizeof(why)) ||
	    !kernel_exclude("/run", why, sizeof(why))) {
		if (strcmp(why, logged) != 0)
			log_warnx("the kernel's lockspaces cannot be used yet: "
				  "%s",
			    why);
		(void)strlcpy(logged, why, sizeof(logged));
		if (poll(&parent, 1, IDLE_MS) > 0 || stop_requested)
			exit(0);
	}
	(void)prctl(PR_SET_NAME, "clusterd-kdlm");
}

static const char synopsis[] =
    "usage: clusterd-kdlm [-nv] [-f file] [-l link] [-s socket]\n";

static NORETURN void
usage(void)
{
	fputs(synopsis, stderr);
	exit(64);
}

struct options {
	const char *file, *socket;
	bool verbose, only;
	bool child, foreground; /* child of clusterd; log to stderr */
	int link;		/* -1: the first one over IP */
};

static void
parse_options(struct options *o, int argc, char *argv[])
{
	const char *error = NULL;
	int c;

	while ((c = getopt(argc, argv, "df:l:nps:v")) != -1) {
		switch (c) {
		case 'd':
			o->foreground = true;
			break;
		case 'f':
			o->file = optarg;
			break;
		case 'l':
			o->link = (int)strtonum(optarg, 0, 7, &error);
			break;
		case 'n':
			o->only = true;
			break;
		case 'p':
			o->child = true;
			break;
		case 's':
			o->socket = optarg;
			break;
		case 'v':
			o->verbose = true;
			break;
		default:
			usage();
		}
	}
	if (argc != optind || error != NULL)
		usage();
}

int
main(int argc, char *argv[])
{
	struct options o = { .file = "/etc/cluster/cluster.yaml", .link = -1 };
	struct msgchan *parent = NULL;
	char why[512];

	std_fds();
	handle_version("clusterd-kdlm", argc, argv);
	handle_help(synopsis, "clusterd-kdlm", argc, argv);
	parse_options(&o, argc, argv);
	(void)signal(SIGPIPE, SIG_IGN);
	(void)signal(SIGTERM, on_signal);
	(void)signal(SIGINT, on_signal);
	if (o.child) {
		parent = malloc(sizeof(*parent));
		if (parent == NULL)
			fatal("parent");
		msgchan_init(parent, PROC_FD, MSG_MAX);
		log_inherit("clusterd-kdlm", o.foreground, o.verbose, PROC_LOG);
		await_kernel();
	} else if (!kernel_usable("/sys", "/proc", why, sizeof(why)) ||
	    (o.only && !kernel_no_corosync("/proc", why, sizeof(why))) ||
	    (!o.only && !kernel_exclude("/run", why, sizeof(why)))) {
		puts(why);
		return EXIT_UNIT;
	}
	if (o.only)
		return 0;
	if (!o.child)
		log_init("clusterd-kdlm", true, o.verbose);
	read_conf(o.file, o.link);
	proc_prompt(); /* the parent kills a late clusterd-kdlm */
	kdlm_begin(o.socket, parent, find_address);
	for (;;) {
		kdlm_poll();
		if (!stop_requested)
			continue;
		stop_requested = 0;
		kdlm_stop();
	}
}
