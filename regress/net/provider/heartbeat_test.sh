#! /usr/bin/env atf-sh
# shellcheck shell=sh
# SPDX-License-Identifier: ISC
# Copyright (c) 2026 The clusterd authors
#
# Proves `provider: heartbeat` with the real heartbeat and its ccm.

SRC=@SRC@
O=@O@
# shellcheck disable=SC1091 # as installed
. "$SRC/regress/rig/net/labs.sh"
# shellcheck disable=SC1091
. "$SRC/regress/rig/net/provider.sh"

ha_cf() {
	printf '%s\n' "logfile $D/$1/ha.log" 'logfacility none' 'realtime off' \
	    'coredumps false' 'autojoin none' 'auto_failback off' \
	    'keepalive 500ms' 'deadtime 8' 'initdead 16' \
	    'apiauth ccm uid=hacluster' "respawn hacluster $HA/ccm"
	i=0
	for peer in $(lab nodes); do
		i=$((i + 1))
		printf '%s\n' "node $peer" "ucast eth0 10.99.0.$i"
	done
}

# heartbeat takes the node's name from the host name.
start_heartbeat() {
	atf_check cp -a /etc/ha.d "$D/$1/ha.d"
	ha_cf "$1" >"$D/$1/ha.d/ha.cf"
	(umask 077; printf 'auth 1\n1 sha1 lab\n' >"$D/$1/ha.d/authkeys")
	: >"$D/$1/ha.d/haresources"
	atf_check "$L" harmless "$1"
	atf_check "$L" sh "$1" -- sh -ec "
	    mount --bind $D/$1/ha.d /etc/ha.d
	    mount -t tmpfs lib /var/lib/heartbeat
	    mkdir -p /run/heartbeat/ccm /var/lib/heartbeat/cores/root \
	        /var/lib/heartbeat/cores/hacluster
	    chown hacluster:haclient /run/heartbeat/ccm
	    setsid -f unshare --uts setpriv --bounding-set -sys_boot sh -c \
	        'hostname $1 && $HA/heartbeat' >$D/$1/ha.out 2>&1 </dev/null"
}

# both_stacks LAB NODES: clusterd starts first; all mount the volume.
both_stacks() {
	on_request
	[ -x "$O/sbin/clusterd-provider-heartbeat" ] ||
	    atf_skip "built without the libraries of heartbeat"
	HA=$(find /usr/lib /usr/lib64 /usr/libexec -maxdepth 3 -type f \
	    -path '*/heartbeat/ccm' 2>/dev/null | sed 's|/ccm$||;q')
	[ -n "$HA" ] || atf_skip "heartbeat is not installed"
	provided "$1" "$2" 'detect: normal, provider: heartbeat' --size 200
	ALL=$(lab nodes | paste -sd' ')
	boot_all
	unwell alpha PROVIDER_SILENT 'heartbeat is not running'
	for n in $ALL; do
		start_heartbeat "$n"
	done
	has "$ALL" "yes $ALL"
	mount_all
}

atf_test_case three cleanup
three_head() { needs 600 mkfs.gfs2 setpriv; }
three_body() {
	both_stacks provhb1 3
	lab cut gamma
	unwell alpha PROVIDER_WAIT gamma
	lab heal gamma
	appends gamma
	no_loss

	lab cut gamma
	powered 'on on off'
	has 'alpha beta' 'yes alpha beta'
	appends alpha
	lab kill beta
	has alpha 'no alpha'

	# The report expires, since heartbeat answers no call.
	atf_check "$L" sh alpha -- pkill -STOP -x heartbeat
	unwell alpha PROVIDER_SILENT
}
three_cleanup() { cleanup; }

# The ccm gives quorum to the survivor of two nodes, which breaks our tie.
atf_test_case two cleanup
two_head() { needs 600 mkfs.gfs2 setpriv; }
two_body() {
	both_stacks provhb2 2
	lab stop alpha
	appends beta
	powered 'off on'
	has beta 'yes beta'
}
two_cleanup() { cleanup; }

atf_init_test_cases() {
	atf_add_test_case three
	atf_add_test_case two
}
