/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

/* The command line of clusterd-corosync. */

#include <err.h>

#include "base/usage.h"
#include "gateway.h"
#include "ipc/gateway_status.h"
#include "process/std_fds.h"

int
main(int argc, char **argv, char **envp)
{
	struct proc_opts o;

	std_fds();
	handle_version(GATEWAY_PROGRAM, argc, argv);
	handle_help("usage: none; clusterd starts clusterd-corosync if "
		    "cluster.yaml has \"serve: corosync\"\n",
	    GATEWAY_PROGRAM, argc, argv);
	setproctitle_init(argc, argv, envp);
	if (!proc_parse_options(&o, argc, argv))
		errx(64,
		    "do not run this program by hand: clusterd(8) starts it if "
		    "cluster.yaml(5) has \"serve: corosync\"");
	gateway_main(&o);
}
