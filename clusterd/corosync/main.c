/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The command line of clusterd-corosync. */

#include <err.h>
#include <unistd.h>

#include "base/usage.h"
#include "gateway.h"
#include "ipc/gateway_status.h"
#include "process/std_fds.h"

static void NORETURN
usage(void)
{
	errx(64,
	    "do not run this program by hand: clusterd(8) starts it if "
	    "cluster.yaml(5) has \"serve: corosync\"");
}

static void
parse_options(struct proc_opts *o, int argc, char **argv)
{
	int ch;

	while ((ch = getopt(argc, argv, "C:du:v")) != -1) {
		switch (ch) {
		case 'C':
			o->empty = optarg;
			break;
		case 'd':
			o->foreground = true;
			break;
		case 'u':
			o->user = optarg;
			break;
		case 'v':
			o->verbose = true;
			break;
		default:
			usage();
		}
	}
	if (o->empty == NULL || o->user == NULL || optind != argc)
		usage();
}

int
main(int argc, char **argv, char **envp)
{
	struct proc_opts o = { .foreground = false };

	std_fds();
	handle_version(GATEWAY_PROGRAM, argc, argv);
	handle_help("usage: none; clusterd starts clusterd-corosync if "
		    "cluster.yaml has \"serve: corosync\"\n",
	    GATEWAY_PROGRAM, argc, argv);
	setproctitle_init(argc, argv, envp);
	parse_options(&o, argc, argv);
	gateway_main(&o);
}
