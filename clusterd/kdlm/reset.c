/* SPDX-License-Identifier: ISC */
/* Copyright (c) 2026 The clusterd authors */

#include <unistd.h>

#include "base/log.h"
#include "host/reboot.h"
#include "ipc/kernel_spaces.h"
#include "reset.h"

static int trigger = -1;

int
reset_open(void)
{
	trigger = reboot_open("");
	return trigger;
}

void
reset_if_bound(const char *why)
{
	char names[256];

	if (kspaces_names(names, sizeof(names)) == 0)
		return;
	log_warnx("this machine is restarted, because %s, while its kernel "
		  "uses the lockspaces %s",
	    why, names);
	(void)reboot_now(trigger, false);
	for (;;) {
		(void)reboot_now(-1, true);
		sleep(1);
	}
}
