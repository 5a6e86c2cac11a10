#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves with real systemd that the drop-in of "Watchdogs" in clusterd-fencing(7) runs
# before the unit's check, and that its failure does not prevent the start.  modprobe
# is a mock, and a damaged file stands for the missing watchdog.

SRC=@SRC@ O=@O@
# shellcheck source=/dev/null
. "$SRC/regress/rig/net/service_lab.sh"

atf_test_case modprobe cleanup
modprobe_head() { needs 600 /lib/systemd/systemd; }
modprobe_body() {
	line=$(sed -n 's/^\.Ql \(ExecCondition=.*\)DRIVER$/\1mock_wdt/p' "$SRC/man/clusterd-fencing.7")
	up_service_lab dropin -n 1
	printf '#!/bin/sh\n[ "$*" != mock_wdt ] || cp /run/good.yaml %s\nexit 1\n' "$FILE" >"$D/modprobe"
	install_product
	must alpha "install -D $D/modprobe /usr/local/sbin/modprobe && cp $FILE /run/good.yaml &&
	    echo '[' >>$FILE && ! systemctl start clusterd"
	must alpha "cd /etc/systemd/system && mkdir -p clusterd.service.d &&
	    printf '[Service]\n%s\n' '$line' >clusterd.service.d/watchdog.conf &&
	    systemctl daemon-reload && systemctl start clusterd && systemctl is-active clusterd"
}
modprobe_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case modprobe
}
